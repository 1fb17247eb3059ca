/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-device - CNI plugin: moves a host interface into the container
 *
 *	container          host
 *	  eth0 ◄────────── ens3, by its name, MAC address, or place in sysfs
 *
 * DEL moves it back with its old name, and down, as the kernel leaves moved interfaces.
 * lib/interface/host-device-move.h describes how it is found.  A device with a userspace
 * driver (DPDK) has no interface: the result has the name and addresses for that
 * program, and no link is changed.
 *
 * Source: CNI specification; keys and defaults follow the upstream host-device
 * plugin 1.9.
 */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/cni/attachment.h"
#include "lib/cni/plugin-env.h"
#include "lib/interface/host-device-move.h"
#include "lib/kernel/nl.h"
#include "plugins/common/container-only-link.h"

/* ---- finding a device's network interface in sysfs ------------------------- */

/* Find a device's sysfs directory.  Return: 0; -EINVAL if @id is malformed; -ENODEV. */
static int find_sysfs_device_dir(const char *bus, const char *id, char ret[PATH_MAX])
{
	char dir[PATH_MAX];

	if (!*id || *id == '.' || strchr(id, '/'))
		return -EINVAL;
	if (snprintf(dir, sizeof(dir), "/sys/bus/%s/devices/%s", bus, id) >= PATH_MAX)
		return -EINVAL;
	if (access(dir, F_OK) < 0)
		return -ENODEV;
	memcpy(ret, dir, sizeof(dir));

	return 0;
}

/* The first entry of DIR/SUB that begins with @prefix. */
static int find_dir_entry_by_prefix(const char *dir, const char *sub, const char *prefix,
				    char ret[NAME_MAX + 1])
{
	char path[PATH_MAX + NAME_MAX];
	AUTO_DIR DIR *list = NULL;
	const struct dirent *entry;

	snprintf(path, sizeof(path), "%s/%s", dir, sub);
	list = opendir(path);
	while (list && (entry = readdir(list))) {
		if (*entry->d_name != '.' && strncmp(entry->d_name, prefix, strlen(prefix)) == 0) {
			snprintf(ret, NAME_MAX + 1, "%s", entry->d_name);
			return 0;
		}
	}

	return -ENODEV;
}

/* Find a device's interface name; for virtio it is one directory deeper.  Return: 0 or -ENODEV. */
static int find_device_ifname(const char *dir, char ret[IFNAMSIZ], struct err *e)
{
	char virtio[NAME_MAX + 1], sub[NAME_MAX + 8], name[NAME_MAX + 1];
	int r = find_dir_entry_by_prefix(dir, "net", "", name);

	if (r < 0 && find_dir_entry_by_prefix(dir, ".", "virtio", virtio) == 0) {
		snprintf(sub, sizeof(sub), "%s/net", virtio);
		r = find_dir_entry_by_prefix(dir, sub, "", name);
	}
	if (r < 0)
		return err_sys(e, ENODEV, "%s has no network interface on this host", dir);
	snprintf(ret, IFNAMSIZ, "%.*s", IFNAMSIZ - 1, name);

	return 0;
}

/* Whether the device is bound to a userspace driver (DPDK), and so has no interface. */
static bool has_userspace_driver(const char *dir)
{
	static const char *const drivers[] = { "vfio-pci", "uio_pci_generic", "igb_uio" };
	char path[PATH_MAX + 8], target[PATH_MAX];
	const char *driver;
	ssize_t n;

	snprintf(path, sizeof(path), "%s/driver", dir);
	n = readlink(path, target, sizeof(target) - 1);
	if (n < 0)
		return false;
	target[n] = '\0';
	driver = strrchr(target, '/') ? strrchr(target, '/') + 1 : target;
	for (size_t i = 0; i < ARRAY_SIZE(drivers); i++) {
		if (strcmp(driver, drivers[i]) == 0)
			return true;
	}

	return false;
}

/* ---- config -------------------------------------------------------------- */

/* The device's location in sysfs. */
struct sysfs_location {
	char dir[PATH_MAX]; /* "" if not selected by sysfs path or ID */
	const char *pci_id; /* borrowed; NULL if not selected by PCI ID */
};

/* The strings are borrowed from the config; NULL or "" means unset.  The first one set is used. */
struct host_device {
	struct container_link container_link; /* its master is the device as it was on the host */
	const char *device;
	const char *hwaddr;
	uint8_t mac[MAC_LEN]; /* of hwaddr */
	const char *kernelpath;
	const char *pci_id;
	const char *device_id;	     /* chosen by a device manager, replaces pci_id */
	bool uses_interface_network; /* upstream's key, which ADD refuses */
	struct sysfs_location sysfs;
};

static bool is_nonempty(const char *text)
{
	return text && *text;
}

static int parse_host_device_name(const struct jnode *n, void *data, struct err *e)
{
	struct host_device *conf = data;
	int r = jn_str(n, &conf->device, e);

	if (r == 0 && *conf->device)
		return attachment_read_existing_ifname(n, &conf->device, e);
	return r;
}

static int device_read_hwaddr(const struct jnode *n, void *data, struct err *e)
{
	struct host_device *conf = data;
	int r = jn_str(n, &conf->hwaddr, e);

	if (r == 0 && *conf->hwaddr)
		return jn_mac(n, conf->mac, e);
	return r;
}

static int device_read_kernelpath(const struct jnode *n, void *data, struct err *e)
{
	static const char top[] = "/sys/devices/";
	struct host_device *conf = data;
	int r = jn_str(n, &conf->kernelpath, e);

	if (r < 0 || !*conf->kernelpath)
		return r;
	if (strncmp(conf->kernelpath, top, strlen(top)) != 0 ||
	    strlen(conf->kernelpath) >= PATH_MAX)
		return jn_error(n, e, "\"%.128s\" is not a path below %s", conf->kernelpath, top);

	return 0;
}

static const struct jn_key conf_keys[] = {
	{ "device", JN_CALL, 0, .parse = parse_host_device_name },
	{ "hwaddr", JN_CALL, 0, .parse = device_read_hwaddr },
	{ "kernelpath", JN_CALL, 0, .parse = device_read_kernelpath },
	{ "pciBusID", JN_STR, offsetof(struct host_device, pci_id) },
	{ "useInterfaceNetwork", JN_BOOL, offsetof(struct host_device, uses_interface_network) },
	{ 0 },
};

/* ---- the device ---------------------------------------------------------- */

static int find_device_by_pci_address(const char *id, struct sysfs_location *sysfs, struct err *e)
{
	if (find_sysfs_device_dir("pci", id, sysfs->dir) < 0)
		return err_cni(e, CNI_E_CONFIG, "pciBusID: there is no PCI device \"%.64s\"", id);
	sysfs->pci_id = id;

	return 0;
}

static int find_pci_or_auxiliary_device(const char *id, struct sysfs_location *sysfs, struct err *e)
{
	if (find_sysfs_device_dir("pci", id, sysfs->dir) == 0)
		sysfs->pci_id = id;
	else if (find_sysfs_device_dir("auxiliary", id, sysfs->dir) < 0)
		return err_cni(e, CNI_E_CONFIG,
			       "runtimeConfig.deviceID: there is no PCI or auxiliary device "
			       "\"%.64s\"",
			       id);

	return 0;
}

/* A device with a userspace driver (DPDK) is not moved. */
static int host_device_read_conf(struct plugin_call *call, struct err *e)
{
	struct host_device *d = call->priv;
	struct jnode parent, value;
	int r = 0;

	if (cni_get_runtime_config(call->rq, "deviceID", &parent, &value))
		r = jn_str(&value, &d->device_id, e);
	if (r < 0 || call->rq->command == CNI_STATUS)
		return r;
	/* Only ADD: a running container with this key must still be checked and repaired. */
	if (d->uses_interface_network && call->rq->command == CNI_ADD) {
		r = err_cni(e, CNI_E_FIELD,
			    "useInterfaceNetwork: heddle cannot copy the device's addresses and "
			    "routes into the container");
		return err_advise(e, r, ": ",
				  "remove the key, and list them in an ipam of type static");
	}
	if (is_nonempty(d->device_id))
		r = find_pci_or_auxiliary_device(d->device_id, &d->sysfs, e);
	else if (is_nonempty(d->pci_id))
		r = find_device_by_pci_address(d->pci_id, &d->sysfs, e);
	if (r < 0)
		return r;
	call->has_userspace_driver = *d->sysfs.dir && has_userspace_driver(d->sysfs.dir);
	if (is_nonempty(d->kernelpath)) {
		snprintf(d->sysfs.dir, sizeof(d->sysfs.dir), "%s", d->kernelpath);
		d->sysfs.pci_id = NULL;
	}

	return 0;
}

static int device_find_by_mac(struct nl *host_nl, const struct host_device *conf, struct link *ret,
			      struct err *e)
{
	AUTO(link_list_clear) struct link_list all = { 0 };
	int r = link_list_all(host_nl, &all, e);

	if (r < 0)
		return r;
	/* Take the first: a VLAN on top of it has the same MAC address, and a higher index. */
	for (size_t i = 0; i < all.count; i++)
		if (all.list[i].has_mac && memcmp(all.list[i].mac, conf->mac, MAC_LEN) == 0) {
			*ret = all.list[i];
			return 0;
		}

	return err_cni(e, CNI_E_CONFIG,
		       "hwaddr: no interface of this host has the MAC address %s; is it in another "
		       "container?",
		       conf->hwaddr);
}

static int device_find_by_name(struct nl *host_nl, const char *name, struct link *ret,
			       struct err *e)
{
	int r = link_get(host_nl, name, ret, e);

	if (r != -ENODEV)
		return r;

	return err_cni(e, CNI_E_CONFIG,
		       "device: there is no interface %s on this host; is it in another container?",
		       name);
}

static int host_device_find(struct plugin_call *call, struct err *e)
{
	struct host_device *d = call->priv;
	char name[IFNAMSIZ];
	int r;

	if (call->has_userspace_driver)
		return 0;
	if (is_nonempty(d->device))
		return device_find_by_name(call->host_nl, d->device, &d->container_link.master, e);
	if (is_nonempty(d->hwaddr))
		return device_find_by_mac(call->host_nl, d, &d->container_link.master, e);
	if (!*d->sysfs.dir) {
		r = err_cni(e, CNI_E_CONFIG, "the device is missing");
		return err_advise(
			e, r, ": ",
			"set device, hwaddr, kernelpath, pciBusID or runtimeConfig.deviceID");
	}
	r = find_device_ifname(d->sysfs.dir, name, e);
	if (r < 0)
		return r;
	return device_find_by_name(call->host_nl, name, &d->container_link.master, e);
}

/* ---- step: the device is in the container ------------------------------------- */

static int host_device_move_in(struct plugin_call *call, struct err *e)
{
	struct container_link *conf = call->priv;
	int r;

	if (call->has_userspace_driver)
		return 0;
	r = hostdev_move_into_container(call->host_nl, &conf->master, call->rq, e);
	if (r < 0)
		return err_wrap(e, r, "move %s into the container", conf->master.name);

	return link_get(call->container_nl, call->rq->ifname, &conf->link, e);
}

static int host_device_check_alias(struct plugin_call *call, struct err *e)
{
	struct link link;

	/* iface_plugin_check_link() reports a missing interface. */
	if (call->has_userspace_driver || !cni_check_is_strict(call->rq) ||
	    call->rq->env.skips_container_side ||
	    link_get(call->container_nl, call->rq->ifname, &link, NULL) < 0 ||
	    hostdev_is_moved(call->rq, &link))
		return 0;

	return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
					 "%s in the container has lost its alias, and DEL needs it "
					 "to return the device to the host",
					 call->rq->ifname);
}

/* Move the device in again if it has returned to the host. */
static int host_device_repair(struct plugin_call *call, struct err *e)
{
	struct link link;
	int r;

	if (call->has_userspace_driver || call->rq->env.skips_container_side)
		return 0;
	r = link_find(call->container_nl, call->rq->ifname, &link, e);
	if (r == 0)
		r = host_device_find(call, e);
	if (r == 0)
		r = host_device_move_in(call, e);
	if (r < 0 || call->has_userspace_driver)
		return r;
	return lan_disable_ra_if_ipv4_only(call->rq, call->result, e);
}

/*
 * Return the device to the host.  After a failed ADD, also restore its alias and up state; its
 * addresses are lost, because the kernel flushes them on a namespace change.
 */
static int host_device_move_out(struct plugin_call *call, struct err *e)
{
	const struct host_device *d = call->priv;
	const struct link *original = &d->container_link.master;
	AUTO(nl_closep) struct nl *host_nl = NULL;
	struct link link;
	int r;

	if (call->has_userspace_driver)
		return 0;
	r = nl_open(NETLINK_ROUTE, &host_nl, e);
	if (r < 0)
		return r;
	r = hostdev_move_back_to_host(host_nl, call->rq, e);
	if (r < 0 || !call->add_result || link_get(host_nl, original->name, &link, NULL) < 0)
		return r;
	link_put_alias(host_nl, link.index, original->alias);
	link_put_flags(host_nl, link.index, original->flags, IFF_UP);

	return nl_commit(host_nl, e);
}

static int host_device_gc(struct plugin_call *call, struct err *e)
{
	AUTO(nl_closep) struct nl *host_nl = NULL;
	int r = nl_open(NETLINK_ROUTE, &host_nl, e);

	if (r < 0)
		return r;
	return hostdev_gc(host_nl, call->rq, e);
}

/* ---- step: the addresses -------------------------------------------------------- */

/*
 * An IPAM that does not need the interface has already run, so that an exhausted pool does not take
 * the device down.  Other hosts share the device's LAN, so probe for address conflicts.
 */
static int host_device_get_addresses(struct plugin_call *call, struct err *e)
{
	const struct host_device *d = call->priv;
	const struct link *link = &d->container_link.link;
	int r = 0;

	if (call->ipam_needs_link) {
		r = iface_plugin_run_ipam(call, e);
	} else if (!call->has_userspace_driver && call->add_result->n_ips > 0) {
		r = lan_replace_conflicting_addresses(call, e);
		if (r == 0)
			r = attachment_set_dns(call->rq, call->add_result, e);
	}
	if (r < 0)
		return r;
	/* A device with a userspace driver is reported without a MAC address. */
	attachment_add_to_result(call->add_result, call->rq->ifname,
				 link->has_mac ? link->mac : NULL, call->rq->netns_path)
		->pci_id = d->sysfs.pci_id ? xstrdup(d->sysfs.pci_id) : NULL;

	return 0;
}

int main(void)
{
	static const struct iface_plugin host_device = {
		.name = "host-device",
		.conf_keys = conf_keys,
		.priv_size = sizeof(struct host_device),
		.read_conf = host_device_read_conf,
		.prepare = host_device_find,
		.clean_up_on_del = host_device_move_out,
		.gc = host_device_gc,
		.steps = {
			{ .add = host_device_move_in, .repair = host_device_repair },
			{ .add = host_device_get_addresses },
			{ .add = iface_plugin_configure_link,
			  .check = iface_plugin_check_link,
			  .repair = iface_plugin_repair_link },
			{ .add = container_link_announce_addresses,
			  .check = host_device_check_alias },
		},
	};

	return iface_plugin_main(&host_device);
}
