/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tuning - CNI plugin: sysctls of the container's namespace, and MAC address,
 * MTU, queue length, promisc and allmulti of its interface
 *
 * A chained plugin: it changes the interface of an earlier plugin, and returns
 * that plugin's result.  ADD saves the values that it replaces in a file
 * (tuning-backup.h); DEL restores them.  Values that already match are left alone;
 * if all do, no file is written.
 *
 * Source: CNI specification; keys, their precedence and the file follow the
 * upstream tuning plugin 1.9.
 */
#include <errno.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/interface/sysctl-allowlist.h"
#include "lib/cni/attachment.h"
#include "lib/interface/tuning-backup.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/cni/gc.h"
#include "lib/cni/plugin-env.h"
#include "lib/firewall/forward/antispoof.h"
#include "lib/interface/iface.h"
#include "lib/kernel/async-close.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/sysctl.h"
#include "lib/kernel/nl.h"
#include "lib/interface/link-tuning.h"
#include "plugins/chained/chained.h"

/* ---- config -------------------------------------------------------------- */

struct setting {
	const char *key; /* as the config spells it; borrowed, like the value */
	const char *value;
	char path[NETSYSCTL_PATH_SIZE];
};

struct tuning_conf {
	const char *ifname;  /* replaces IFNAME in keys */
	bool keeps_ipv6_off; /* the container's owner has disabled IPv6 */
	struct tune want;
	struct setting *settings; /* owned */
	size_t n_settings;
};

static void tuning_conf_clear(struct tuning_conf *conf)
{
	free(conf->settings);
}

static struct setting *find_sysctl(const struct tuning_conf *conf, size_t n, const char *path)
{
	for (size_t i = 0; i < n; i++) {
		if (strcmp(conf->settings[i].path, path) == 0)
			return &conf->settings[i];
	}

	return NULL;
}

/* Whether @s would enable IPv6 in a container whose owner has disabled it. */
static bool would_reopen_ipv6(const struct tuning_conf *conf, const struct setting *s)
{
	return conf->keeps_ipv6_off && strcmp(strrchr(s->path, '/'), "/disable_ipv6") == 0 &&
	       netsysctl_values_equal(s->value, "0");
}

/* Reads the config, or its args.cni, which override it. */
static int parse_tuning_keys(const struct jnode *obj, struct tuning_conf *conf, struct err *e)
{
	const size_t n_before = conf->n_settings; /* they have a lower priority */
	struct jnode sysctls;
	int r = link_tuning_from_json(obj, &conf->want, e);

	if (r < 0 || !jn_get(obj, "sysctl", &sysctls))
		return r;
	r = jn_object(&sysctls, e);
	if (r < 0)
		return r;
	conf->settings = xreallocarray(conf->settings,
				       n_before + json_object_size(sysctls.json) + 1,
				       sizeof(*conf->settings));
	JSON_EACH_MEMBER(key, value, sysctls.json) {
		const struct jnode item = { .json = value, .parent = &sysctls, .key = key };
		struct setting s = { .key = key }, *duplicate;

		r = jn_str(&item, &s.value, e);
		if (r < 0)
			return r;
		if (netsysctl_key_to_path(s.key, conf->ifname, s.path) < 0)
			return jn_error(&item, e, "not a sysctl under /proc/sys/net");
		if (would_reopen_ipv6(conf, &s))
			continue;
		duplicate = find_sysctl(conf, conf->n_settings, s.path);
		if (duplicate && duplicate - conf->settings >= (ptrdiff_t)n_before) {
			r = jn_error(&item, e, "\"%s\" names the same setting", duplicate->key);
			return err_advise(e, r, "; ", "keep one of them");
		}
		if (!duplicate)
			duplicate = &conf->settings[conf->n_settings++];
		*duplicate = s;
	}

	return 0;
}

/* MAC address precedence, lowest first: mac, CNI_ARGS, runtimeConfig.mac, args.cni.mac. */
static int tuning_conf_read(const struct cni_request *rq, struct tuning_conf *ret, struct err *e)
{
	/* STATUS has no interface, so IFNAME is not replaced. */
	struct tuning_conf conf = { .ifname = *rq->ifname ? rq->ifname : "IFNAME",
				    .keeps_ipv6_off = cni_skips_family(rq, AF_INET6) };
	int r;
	struct jnode args, cni;
	bool given = false;

	r = parse_tuning_keys(&rq->conf, &conf, e);
	if (r == 0)
		r = cni_get_requested_mac(rq, conf.want.mac, &given, e);
	if (given)
		conf.want.valid_mask |= TUNE_MAC;
	if (r == 0 && cni_get_config_args(rq, &args, &cni))
		r = parse_tuning_keys(&cni, &conf, e);
	/* In the config, promisc false and mtu 0 mean no change. */
	if (!conf.want.promisc)
		conf.want.valid_mask &= ~(unsigned int)TUNE_PROMISC;
	if (!conf.want.mtu)
		conf.want.valid_mask &= ~(unsigned int)TUNE_MTU;
	if (r < 0)
		tuning_conf_clear(&conf);
	else
		*ret = conf;

	return r;
}

bool tuning_changes_mac(const struct cni_request *rq, const uint8_t *mac)
{
	AUTO(tuning_conf_clear) struct tuning_conf conf = { 0 };

	return tuning_conf_read(rq, &conf, NULL) == 0 && conf.want.valid_mask & TUNE_MAC &&
	       memcmp(conf.want.mac, mac, MAC_LEN) != 0;
}

/* DEL and GC read nothing else: an invalid config must not block them. */
static const char *tuning_data_dir(const struct cni_request *rq)
{
	const char *dir = NULL;
	struct jnode value;

	if (jn_get(&rq->conf, "dataDir", &value))
		(void)jn_str(&value, &dir, NULL);

	return dir && *dir ? dir : BACKUP_DIR;
}

static struct backup_location tuning_backup_location(const struct cni_request *rq)
{
	return (struct backup_location){
		.dir = tuning_data_dir(rq),
		.container_id = rq->container_id,
		.ifname = rq->ifname,
		.owner = &rq->owner,
	};
}

static int check_sysctl_allowlist(const struct tuning_conf *conf, struct err *e)
{
	AUTO_FREE char *list = NULL;
	int r;

	if (conf->n_settings == 0)
		return 0;
	r = allowlist_read_sysctl_file(ALLOWLIST_PATH, &list, e);
	if (r < 0 || !list)
		return r;
	for (size_t i = 0; i < conf->n_settings; i++) {
		r = allowlist_permits_sysctl(list, conf->settings[i].key, e);
		if (r == 0)
			return err_cni(
				e, CNI_E_CONFIG,
				"sysctl.%s: no line of %s allows it; the host's administrator "
				"can add one",
				conf->settings[i].key, ALLOWLIST_PATH);
		if (r < 0)
			return r;
	}

	return 0;
}

/* ---- reading, setting and restoring values --------------------------------- */

struct tuning_add {
	const struct cni_request *rq;
	struct tuning_conf conf;
	struct nl *container_nl; /* opened if the interface is to be changed */
	struct link link;
	struct tune changes;  /* settings to change */
	struct backup backup; /* their current values */
	bool force;	      /* restore even sysctls that changed after ADD */
};

static void tuning_plan_clear(struct tuning_add *a)
{
	nl_close(a->container_nl);
	tuning_conf_clear(&a->conf);
	tuning_backup_clear(&a->backup);
}

/* Report a missing sysctl, or a value that the kernel rejects, as a config error. */
static int report_sysctl_error(int r, const struct setting *s, struct err *e)
{
	if (e && (r == -ENOENT || r == -EINVAL))
		e->cni_code = CNI_E_CONFIG;

	return err_wrap(e, r, "sysctl.%s", s->key);
}

/* Runs inside the container. */
static int plan_sysctl_changes(void *data, struct err *e)
{
	struct tuning_add *a = data;

	for (size_t i = 0; i < a->conf.n_settings; i++) {
		const struct setting *s = &a->conf.settings[i];
		AUTO_FREE char *current = NULL;
		int r = netsysctl_read(s->path, &current, e);

		/* EACCES is a write-only sysctl, such as net.ipv4.route.flush. */
		if (r < 0 && r != -EACCES)
			return report_sysctl_error(r, s, e);
		if (current && netsysctl_values_equal(current, s->value))
			continue;
		tuning_backup_add_sysctl(&a->backup, s->path, current, s->value);
	}

	return 0;
}

static int plan_link_changes(struct tuning_add *a, struct err *e)
{
	const struct cni_request *rq = a->rq;
	struct tune have;
	int r;

	if (!a->conf.want.valid_mask)
		return 0;
	r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &a->container_nl, e);
	if (r == 0)
		r = link_get(a->container_nl, rq->ifname, &a->link, e);
	if (r < 0)
		return r;
	have = link_tuning_from_link(&a->link, a->conf.want.valid_mask);
	a->changes = a->conf.want;
	a->changes.valid_mask = link_tuning_diff(&a->conf.want, &have);
	a->backup.link_settings = link_tuning_from_link(&a->link, a->changes.valid_mask);

	return 0;
}

/* Runs inside the container. */
static int write_sysctls(void *data, struct err *e)
{
	struct tuning_add *a = data;

	for (size_t i = 0; i < a->backup.n_sysctls; i++) {
		const struct backup_sysctl *s = &a->backup.sysctls[i];
		int r = netsysctl_write(s->path, s->new_value, e);

		if (r < 0)
			return report_sysctl_error(
				r, find_sysctl(&a->conf, a->conf.n_settings, s->path), e);
	}

	return 0;
}

/*
 * Runs inside the container.  A value that was changed after ADD stays: another
 * network of the container may have set it.
 */
static int restore_sysctls(void *data, struct err *e)
{
	struct tuning_add *a = data;
	struct err step_error = { 0 };
	int first = 0;

	for (size_t i = 0; i < a->backup.n_sysctls; i++) {
		const struct backup_sysctl *s = &a->backup.sysctls[i];
		AUTO_FREE char *current = NULL;
		int r = netsysctl_read(s->path, &current, &step_error);

		if (r == 0 && s->old_value &&
		    (a->force || netsysctl_values_equal(current, s->new_value)))
			r = netsysctl_write(s->path, s->old_value, &step_error);
		/* Per-interface sysctls vanish with their interface. */
		if (r < 0 && r != -ENOENT && s->old_value)
			first = err_keep_first(first, e, r, &step_error);
	}

	return first;
}

static int tuning_restore_from_backup(struct tuning_add *a, struct err *e)
{
	struct err step_error = { 0 };
	int r = 0;

	if (a->backup.link_settings.valid_mask) {
		if (!a->container_nl)
			r = netns_nl_open(a->rq->netns_fd, NETLINK_ROUTE, &a->container_nl, e);
		if (r == 0)
			r = link_get(a->container_nl, a->rq->ifname, &a->link, e);
		if (r == 0) {
			link_tuning_put(a->container_nl, a->link.index, &a->backup.link_settings);
			r = nl_commit(a->container_nl, e);
		} else if (r == -ENODEV) {
			r = 0;
		}
	}
	if (a->backup.n_sysctls == 0)
		return r;

	return err_keep_first(r, e,
			      netns_run_inside(a->rq->netns_fd, restore_sysctls, a, &step_error),
			      &step_error);
}

/* ---- ADD ----------------------------------------------------------------- */

static const char *const notify_keys[] = {
	"net/ipv4/conf/IFNAME/arp_notify",
	"net/ipv6/conf/IFNAME/ndisc_notify",
};

struct notify {
	const char *ifname, *from, *to;
	bool switched[ARRAY_SIZE(notify_keys)];
};

/* Runs inside the container: turn on arp_notify and ndisc_notify, or undo that. */
static int toggle_arp_notify(void *data, struct err *e)
{
	struct notify *n = data;
	char path[NETSYSCTL_PATH_SIZE];

	for (size_t i = 0; i < ARRAY_SIZE(notify_keys); i++) {
		AUTO_FREE char *current = NULL;

		if (netsysctl_key_to_path(notify_keys[i], n->ifname, path) == 0 &&
		    netsysctl_read(path, &current, NULL) == 0 && strcmp(current, n->from) == 0 &&
		    (strcmp(n->to, "1") == 0 || n->switched[i]))
			n->switched[i] = netsysctl_write(path, n->to, e) == 0;
	}

	return 0;
}

static int tuning_set_link(struct tuning_add *a, struct err *e)
{
	struct notify n = { .ifname = a->rq->ifname, .from = "0", .to = "1" };
	const struct cni_request *rq = a->rq;
	const struct macspoof spoof = { &rq->owner, rq->owner.host_ifname, a->changes.mac };
	int r = 0;

	if (!a->changes.valid_mask)
		return 0;
	/* Update the interface plugin's macspoofchk and spoofchk rules for the new MAC address. */
	if (a->changes.valid_mask & TUNE_MAC) {
		AUTO(async_close_netlinkp) struct nl *nft = NULL;

		r = nl_open(NETLINK_NETFILTER, &nft, e);
		if (r == 0)
			r = macspoof_update_mac(nft, &spoof, e);
		if (r == 0)
			r = antispoof_update_mac(nft, rq, a->changes.mac, e);
	}
	if (r < 0 && r != -EPROTONOSUPPORT)
		return r;
	link_tuning_put(a->container_nl, a->link.index, &a->changes);
	r = nl_commit(a->container_nl, e);
	if (r < 0)
		return err_wrap(e, r, "tune %s", rq->ifname);
	if (!(a->changes.valid_mask & TUNE_MAC))
		return 0;
	/*
	 * Announce the new MAC address.  Errors are ignored: neighbours detect the change a little
	 * later anyway, and a third-party plugin's interface may not support this.
	 */
	(void)netns_run_inside(rq->netns_fd, toggle_arp_notify, &n, NULL);
	(void)iface_announce_addresses(a->container_nl, a->link.index, a->conf.want.mac, NULL);
	n.from = "1";
	n.to = "0";
	(void)netns_run_inside(rq->netns_fd, toggle_arp_notify, &n, NULL);

	return 0;
}

/* Updates the interface in the result. */
static void update_result_iface(const struct tuning_add *a, struct cni_result *res)
{
	const struct tune *want = &a->conf.want;
	char mac[MAC_STRLEN];

	for (size_t i = 0; i < res->n_ifaces; i++) {
		struct cni_iface *iface = &res->ifaces[i];

		if (!iface->sandbox || strcmp(iface->name, a->rq->ifname) != 0)
			continue;
		if (want->valid_mask & TUNE_MTU && iface->mtu)
			iface->mtu = want->mtu;
		if (!(want->valid_mask & TUNE_MAC))
			continue;
		free(iface->mac);
		iface->mac = xstrdup(mac_str(want->mac, mac));
	}
}

static int plan_tuning(struct tuning_add *a, struct err *e)
{
	int r;

	r = tuning_conf_read(a->rq, &a->conf, e);
	if (r < 0)
		return r;
	r = check_sysctl_allowlist(&a->conf, e);
	if (r < 0)
		return r;
	r = plan_link_changes(a, e);
	if (r < 0 || a->conf.n_settings == 0)
		return r;

	return netns_run_inside(a->rq->netns_fd, plan_sysctl_changes, a, e);
}

static int apply_tuning(struct tuning_add *a, struct err *e)
{
	const struct backup_location location = tuning_backup_location(a->rq);
	int r;

	if (!a->changes.valid_mask && a->backup.n_sysctls == 0)
		return 0;
	r = tuning_backup_save(&location, &a->backup, e);
	if (r < 0)
		return r;
	if (a->backup.n_sysctls > 0)
		r = netns_run_inside(a->rq->netns_fd, write_sysctls, a, e);
	else
		r = 0;
	if (r == 0)
		r = tuning_set_link(a, e);
	if (r < 0) {
		a->force = true;
		(void)tuning_restore_from_backup(a, NULL);
		(void)tuning_backup_remove(&location, NULL);
	}

	return r;
}

static int tuning_add(const struct cni_request *rq, struct cni_result *res, struct err *e)
{
	struct tuning_add a = { .rq = rq };
	int r;

	r = plan_tuning(&a, e);
	if (r == 0) {
		update_result_iface(&a, res);
		r = apply_tuning(&a, e);
	}
	tuning_plan_clear(&a);

	return r;
}

/* ---- DEL ----------------------------------------------------------------- */

/*
 * DEL succeeds even if a value cannot be restored: after an error an engine would keep the
 * container and retry DEL forever.
 */
static int tuning_del(const struct cni_request *rq, struct err *e)
{
	const struct backup_location location = tuning_backup_location(rq);
	struct tuning_add a = { .rq = rq };
	struct err why = { 0 };
	int r = tuning_backup_load(&location, &a.backup, e);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	if (r > 0 && rq->netns_fd >= 0 && tuning_restore_from_backup(&a, &why) < 0)
		escape_print_line(stderr, "tuning: %s in %s: %s", rq->ifname, rq->netns_path,
				  why.msg);
	tuning_plan_clear(&a);

	return tuning_backup_remove(&location, e);
}

/* ---- CHECK --------------------------------------------------------------- */

/* Runs inside the container. */
static int check_sysctls(void *data, struct err *e)
{
	const struct tuning_conf *conf = data;
	int first = 0;

	for (size_t i = 0; i < conf->n_settings; i++) {
		const struct setting *s = &conf->settings[i];
		AUTO_FREE char *current = NULL;
		struct err step = { 0 };
		int r = netsysctl_read(s->path, &current, &step);

		if (r == -EACCES || (r == 0 && netsysctl_values_equal(current, s->value)))
			continue;
		if (r == -ENOENT)
			r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						      "sysctl %s is missing", s->key);
		else if (r < 0)
			r = cni_check_merge_error(e, r, &step);
		else
			r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						      "sysctl %s is \"%s\", not \"%s\"", s->key,
						      current, s->value);
		CNI_CHECK_STEP(first, r);
	}

	return first;
}

static int tuning_check_link(const struct cni_request *rq, const struct tuning_conf *conf,
			     struct err *e)
{
	AUTO(nl_closep) struct nl *container_nl = NULL;
	struct err step = { 0 };
	struct link link;
	int r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &container_nl, &step);

	if (r < 0)
		return cni_check_merge_error(e, r, &step);
	r = attachment_check_link(container_nl, rq->ifname, SIDE_CONTAINER, &link, e);
	if (r < 0)
		return r;
	return link_tuning_check(&link, &conf->want, e);
}

static int tuning_check(const struct cni_request *rq, struct err *e)
{
	AUTO(tuning_conf_clear) struct tuning_conf conf = { 0 };
	int r;

	r = tuning_conf_read(rq, &conf, e);
	if (r < 0)
		return r;
	r = 0;
	/* A container may change these settings, and still has its network. */
	if (conf.n_settings > 0 && cni_check_is_strict(rq))
		CNI_CHECK_STEP(r, netns_run_inside(rq->netns_fd, check_sysctls, &conf, e));
	if (conf.want.valid_mask && cni_check_is_strict(rq))
		CNI_CHECK_STEP(r, tuning_check_link(rq, &conf, e));

	return r;
}

/* ---- REPAIR -------------------------------------------------------------- */

/* The backup file keeps the values from before ADD; the current ones are not saved. */
static int tuning_repair(const struct cni_request *rq, struct err *e)
{
	struct tuning_add a = { .rq = rq };
	int r = plan_tuning(&a, e);

	if (r == 0 && a.backup.n_sysctls > 0)
		r = netns_run_inside(rq->netns_fd, write_sysctls, &a, e);
	if (r == 0)
		r = tuning_set_link(&a, e);
	tuning_plan_clear(&a);

	return r;
}

/* ---- GC and STATUS ------------------------------------------------------- */

static int tuning_gc(const struct cni_request *rq, struct err *e)
{
	AUTO(gc_clear_valid_attachments) struct gc gc = { 0 };

	gc_init_valid_attachments(&gc, rq->network, rq->valid_attachments, rq->n_valid_attachments);

	return tuning_backup_gc(tuning_data_dir(rq), &gc, e);
}

static int tuning_status(const struct cni_request *rq, struct err *e)
{
	struct tuning_conf conf;
	int r = tuning_conf_read(rq, &conf, e);

	if (r < 0)
		return r;
	r = check_sysctl_allowlist(&conf, e);
	tuning_conf_clear(&conf);

	return r;
}

const struct cni_plugin tuning_plugin = {
	.name = "tuning",
	.has_no_host_state = true,
	.chained = true,
	.add = tuning_add,
	.del = tuning_del,
	.check = tuning_check,
	.gc = tuning_gc,
	.status = tuning_status,
	.repair = tuning_repair,
};
