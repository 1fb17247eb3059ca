/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tap - CNI plugin: an interface whose other end is a program in the container
 *
 * For virtual machines: the interface stays while no program has it open.  Its owner and
 * group may open it without privileges.
 *
 * Source: CNI specification; keys and defaults follow the upstream tap plugin 1.9;
 * Documentation/networking/tuntap.rst of the kernel.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/subprocess.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "plugins/common/container-only-link.h"

#define NOBODY UINT32_MAX

struct tap {
	struct container_link container_link;
	bool multi_queue;
	uint32_t owner, group;				   /* NOBODY: no owner, no group */
	const char *selinux_context, *bridge_in_container; /* "" for none */
};

static const struct jn_key conf_keys[] = {
	{ "multiQueue", JN_BOOL, offsetof(struct tap, multi_queue) },
	{ "mtu", JN_U32, offsetof(struct iface_plugin_conf, mtu) },
	{ "mac", JN_CALL, 0, .parse = iface_plugin_parse_mac_key },
	{ "owner", JN_U32, offsetof(struct tap, owner), 0, NOBODY - 1 },
	{ "group", JN_U32, offsetof(struct tap, group), 0, NOBODY - 1 },
	{ "selinuxContext", JN_STR, offsetof(struct tap, selinux_context) },
	{ "bridge", JN_STR, offsetof(struct tap, bridge_in_container) },
	{ 0 },
};

/* ---- creation ------------------------------------------------------------ */

struct tap_job {
	const struct tap *conf;
	const char *name;
};

/* rtnetlink cannot create a tap: /dev/net/tun does, in the namespace of the caller. */
static int create_tap_by_ioctl(void *data, struct err *e)
{
	const struct tap_job *job = data;
	const struct tap *conf = job->conf;
	struct ifreq ifr = { .ifr_flags = IFF_TAP | IFF_NO_PI };
	AUTO_FD int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC);
	int r;

	if (fd < 0 && (errno == ENOENT || errno == ENODEV || errno == ENXIO)) {
		r = err_msg(e, EOPNOTSUPP, "cannot open /dev/net/tun, which needs CONFIG_TUN");
		return err_advise(e, r, ": ", "modprobe tun, or boot a kernel that has it");
	}
	if (fd < 0)
		return err_sys(e, errno, "open /dev/net/tun");
	if (conf->multi_queue)
		ifr.ifr_flags |= IFF_MULTI_QUEUE;
	snprintf(ifr.ifr_name, sizeof(ifr.ifr_name), "%s", job->name);
	if (ioctl(fd, TUNSETIFF, &ifr) < 0 ||
	    (conf->owner != NOBODY && ioctl(fd, TUNSETOWNER, (unsigned long)conf->owner) < 0) ||
	    (conf->group != NOBODY && ioctl(fd, TUNSETGROUP, (unsigned long)conf->group) < 0) ||
	    ioctl(fd, TUNSETPERSIST, 1UL) < 0)
		return err_sys(e, errno, "create the tap");

	return 0;
}

/* Set the SELinux label of programs that this thread executes; "\n" restores the default. */
static int set_selinux_exec_label(const char *label, struct err *e)
{
	AUTO_FD int fd = open("/proc/thread-self/attr/exec", O_WRONLY | O_CLOEXEC);
	int r;

	if (fd < 0)
		r = -errno;
	else
		r = file_write(fd, label, strlen(label));
	if (r < 0)
		return err_sys(e, -r, "selinuxContext: use the label \"%s\"", label);
	return 0;
}

/* SELinux gives a tap the label of the process that makes it, so that process needs the label. */
static int create_tap_with_selinux_label(void *data, struct err *e)
{
	const struct tap_job *job = data;
	const struct tap *conf = job->conf;
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	char owner[16], group[16];
	const char *argv[14] = { "ip", "tuntap", "add", "mode", "tap", "name", job->name };
	size_t n = 7;
	int r = set_selinux_exec_label(conf->selinux_context, e);

	if (r < 0)
		return r;
	if (conf->multi_queue)
		argv[n++] = "multi_queue";
	if (conf->owner != NOBODY) {
		snprintf(owner, sizeof(owner), "%u", conf->owner);
		argv[n++] = "user";
		argv[n++] = owner;
	}
	if (conf->group != NOBODY) {
		snprintf(group, sizeof(group), "%u", conf->group);
		argv[n++] = "group";
		argv[n++] = group;
	}
	r = subprocess_run(argv, "", &result, e);
	if (r == 0 && result.status != 0)
		r = err_msg(e, EIO, "ip tuntap add: %s", result.stderr_text);
	if (r < 0)
		return r;
	/* Reset the label: with it, an IPAM plugin executed next could not write its leases. */
	return set_selinux_exec_label("\n", e);
}

static int tap_create(struct plugin_call *call, struct err *e)
{
	const struct tap *t = call->priv;
	struct tap_job job = { .conf = t, .name = call->rq->owner.host_ifname };
	struct link tap = { 0 }, bridge = { 0 };
	int r;

	if (*t->bridge_in_container) {
		r = link_get(call->container_nl, t->bridge_in_container, &bridge, e);
		if (r == -ENODEV)
			return err_cni(e, CNI_E_CONFIG, "bridge: there is no %s in the container",
				       t->bridge_in_container);
		if (r < 0)
			return r;
	}
	r = netns_run_inside(call->rq->netns_fd,
			     *t->selinux_context ? create_tap_with_selinux_label
						 : create_tap_by_ioctl,
			     &job, e);
	if (r == 0)
		r = link_get(call->container_nl, job.name, &tap, e);
	if (r < 0)
		return r;
	link_put_group(call->container_nl, tap.index, call->rq->owner.link_group);
	if (call->conf->mtu)
		link_put_mtu(call->container_nl, tap.index, call->conf->mtu);
	if (call->conf->has_mac)
		link_put_mac(call->container_nl, tap.index, call->conf->mac);
	if (bridge.index)
		link_put_master(call->container_nl, tap.index, bridge.index);

	return nl_commit(call->container_nl, e);
}

int main(void)
{
	static const struct tap defaults = { .container_link = { .kind = "tun",
								 .create = tap_create },
					     .owner = NOBODY,
					     .group = NOBODY,
					     .selinux_context = "",
					     .bridge_in_container = "" };
	static const struct iface_plugin tap = {
		.name = "tap",
		.conf_keys = conf_keys,
		.priv_size = sizeof(defaults),
		.defaults = &defaults,
		.container_link_kind = "tun",
		.read_conf = iface_plugin_read_runtime_mac,
		.gc = container_link_gc,
		.steps = { CONTAINER_LINK_STEPS },
	};

	return iface_plugin_main(&tap);
}
