/* SPDX-License-Identifier: GPL-2.0-or-later */
/* install-plugins - copy the CNI plugins to the host and write netd's configuration; see install_plugins_and_netd_conf() */
#include "kubernetes/overlay-agent.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "kubernetes/node-cache.h"
#include "kubernetes/pod-network-config.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/cni/config-dir.h"

#define LOG_AREA "install"
#include "netd/loop/log.h"

#define PLUGIN_MAX (64 * 1024 * 1024)
#define CONF_FILE  "netd.conf"
#define BOOT_FILE  "heddle-kubernetes.conf"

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

/* ---- after a reboot ---------------------------------------------------------------------- */

/* Whether the runtime would fall back to another network if our conflist were missing. */
static bool has_other_cni_configs(const char *dir)
{
	DIR *d = opendir(dir);
	const struct dirent *entry;
	bool found = false;

	while (d && !found && (entry = readdir(d)))
		found = strcmp(entry->d_name, CNI_PODS_FILE) != 0 &&
			is_cni_config_name(entry->d_name);
	if (d)
		closedir(d);

	return found;
}

/*
 * containerd 1 reports a node as ready as soon as a conflist exists, so systemd-tmpfiles removes
 * ours early at boot. Without systemd, install_plugins_and_netd_conf() does it later. The paths are the default
 * directory and that of k3s.
 */
static const char tmpfiles_text[] = "# heddle's agent writes them when pods can have a network.\n"
				    "r! /etc/cni/net.d/" CNI_PODS_FILE "\n"
				    "r! /var/lib/rancher/*/agent/etc/cni/net.d/" CNI_PODS_FILE "\n";

/* Best effort: the node works without it. */
static void install_tmpfiles_rule(const struct settings *s)
{
	AUTO_FREE char *systemd = xasprintf("%s/systemd", s->etc_dir);
	AUTO_FREE char *dir = xasprintf("%s/tmpfiles.d", s->etc_dir);
	AUTO_FREE char *path = xasprintf("%s/" BOOT_FILE, dir);
	struct err e;

	if (access(systemd, F_OK) < 0)
		return;
	if (has_other_cni_configs(s->cni_conf_dir)) {
		(void)unlink(path);
		return;
	}
	(void)mkdir(dir, 0755);
	if (replace_host_file(dir, BOOT_FILE, tmpfiles_text, strlen(tmpfiles_text), 0644, &e) < 0)
		log_warning("%s; after a reboot this node may be ready before heddle is", e.msg);
}

int install_plugins_and_netd_conf(const struct settings *s, struct err *e)
{
	AUTO_FREE char *loopback = xasprintf("%s/loopback", s->cni_bin_dir);
	AUTO_FREE char *conf = xasprintf("%s/" CONF_FILE, s->run_dir);
	AUTO_FREE char *conflist = xasprintf("%s/" CNI_PODS_FILE, s->cni_conf_dir);
	int r;

	/*
	 * A conflist from before a reboot would let pods be scheduled here before netd has rejoined
	 * its cluster. The agent writes it again. run-dir is empty only after a reboot.
	 */
	if (access(conf, F_OK) < 0 && !has_other_cni_configs(s->cni_conf_dir))
		(void)unlink(conflist);
	install_tmpfiles_rule(s);
	r = install_cni_plugin(s, "overlay", "overlay", e);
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
