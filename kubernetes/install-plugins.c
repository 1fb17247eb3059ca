/* SPDX-License-Identifier: GPL-2.0-or-later */
/* install-plugins - copy the CNI plugins to the host and write netd's configuration; see install_plugins_and_netd_conf() */
#include "kubernetes/overlay-agent.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kubernetes/node-cache.h"
#include "kubernetes/pod-network-config.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"

#define PLUGIN_MAX (64 * 1024 * 1024)
#define CONF_FILE  "netd.conf"

static int install_cni_plugin(const struct settings *s, const char *name, const char *as,
			      struct err *e)
{
	AUTO_FREE char *from = xasprintf("%s/%s", s->image_plugin_dir, name), *bytes = NULL;
	AUTO_FD int fd = open(from, O_RDONLY | O_CLOEXEC);
	size_t len;
	int r;

	if (fd < 0)
		return err_sys(e, errno, "open %s", from);
	r = file_read(fd, PLUGIN_MAX, &bytes, &len);
	if (r < 0)
		return err_sys(e, -r, "read %s", from);

	return replace_host_file(s->cni_bin_dir, as, bytes, len, 0755, e);
}

/*
 * netd's own conflists go to a private directory, since the agent writes the runtime's. always-in:
 * the host must reach pods and Services even without local pods, for the API server's webhooks and
 * for NodePorts. unguarded: NetworkPolicies, not published ports, decide who reaches pods.
 */
static int write_netd_conf(const struct settings *s, struct err *e)
{
	AUTO_FREE char *text = NULL;
	char name[NODES_NAME_LEN];

	node_to_member_name(s->node_name, name);
	text = xasprintf("name = %s\nadvertise = %s\nrun-dir = %s\ncni-conf-dir = %s/networks\n"
			 "docker-socket = off\nalways-in = " PODS_NETWORK
			 "\nunguarded = " PODS_NETWORK "\n%s\n",
			 name, s->node_ip, s->run_dir, s->run_dir, s->extra_netd_conf);

	return replace_host_file(s->run_dir, CONF_FILE, text, strlen(text), 0644, e);
}

int install_plugins_and_netd_conf(const struct settings *s, struct err *e)
{
	AUTO_FREE char *loopback = xasprintf("%s/loopback", s->cni_bin_dir);
	int r = install_cni_plugin(s, "overlay", "overlay", e);

	if (r == 0)
		r = install_cni_plugin(s, "bridge", PODS_BRIDGE, e);
	if (r == 0)
		r = install_cni_plugin(s, "host-local", PODS_HOST_LOCAL, e);
	if (r == 0 && access(loopback, X_OK) < 0)
		r = install_cni_plugin(s, "loopback", "loopback", e);
	if (r < 0)
		return r;
	return write_netd_conf(s, e);
}
