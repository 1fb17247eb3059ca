/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-forward - see port-forward.h */
#include "libexec/users/port-forward.h"

#include <errno.h>
#include <linux/netlink.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <time.h>

#include "host/attachments/result-cache.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/attachment.h"
#include "lib/cni/cni.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/ports/reply-routing.h"
#include "lib/firewall/ports/conntrack-port-flush.h"
#include "lib/firewall/nft/nft-probe.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/ports/rootless-rules.h"
#include "lib/kernel/nl.h"
#include "libexec/users/address-policy.h"
#include "libexec/users/host-listeners.h"

#define FAST_POLL_MS 50	  /* poll interval while a new proxy is expected to listen */
#define FAST_POLL_S  60	  /* how long Podman waits for its proxy */
#define SLOW_POLL_MS 1000 /* poll interval for listeners that have gone */

static int wake_fd = -1;

/* ---- containers with ports ------------------------------------------------- */

struct forward {
	struct publish p; /* borrows from the members below */
	struct owner owner;
	char gateway_ifname[IFNAMSIZ];
	uid_t uid;
	struct publish_port ports[];
};

struct forward_list {
	struct forward **v;
	size_t n, capacity;
};

static void port_forward_list_clear(struct forward_list *all)
{
	for (size_t i = 0; i < all->n; i++)
		free(all->v[i]);
	free(all->v);
	*all = (struct forward_list){ 0 };
}

/* Append a copy of @of with capacity for @n_ports and no ports yet. Return: owned by @all. */
static struct forward *port_forward_list_add(struct forward_list *all, const struct forward *of,
					     size_t n_ports)
{
	struct forward *l = xcalloc(1, sizeof(*l) + n_ports * sizeof(l->ports[0]));

	*l = *of;
	l->p.owner = &l->owner;
	l->p.ifname = l->gateway_ifname;
	l->p.ports = l->ports;
	l->p.n_ports = 0;
	all->v = array_grow(all->v, all->n, &all->capacity, sizeof(struct forward *));
	all->v[all->n++] = l;

	return l;
}

static void read_container_addresses(const struct cache_entry *entry, struct forward *ret)
{
	AUTO(cni_result_clear) struct cni_result res = { 0 };

	parse_cached_result(entry, &res);
	snprintf(ret->gateway_ifname, sizeof(ret->gateway_ifname), "%s",
		 attachment_host_ifname(&res));
	for (size_t i = res.n_ips; i-- > 0;)
		*(res.ips[i].address.addr.family == AF_INET ? &ret->p.ip4 : &ret->p.ip6) =
			res.ips[i].address.addr;
}

static int load_requested_port_forwards(const struct host_paths *env, struct forward_list *ret,
					struct err *e)
{
	AUTO(cache_clear) struct cache cache = { 0 };
	int r = cache_load_attachments(env, NULL, NULL, &cache, e);

	if (r < 0)
		return r;
	port_forward_list_clear(ret);
	for (size_t i = 0; i < cache.n; i++) {
		const struct cache_entry *entry = &cache.entries[i];
		const struct jnode ports = jn_root(json_object_get(entry->heddle, "ports"));
		const struct ip_addr every = { 0 };
		struct forward l = { .uid = cache_entry_owner_uid(entry) }, *added;
		AUTO_FREE struct publish_port *list = NULL;
		size_t n;

		if (l.uid == 0)
			continue;
		if (json_array_size(ports.json) == 0 ||
		    portmappings_parse(&ports, &every, &list, &n, NULL) < 0)
			n = 0;
		cache_entry_init_owner(entry, &l.owner);
		read_container_addresses(entry, &l);
		added = port_forward_list_add(ret, &l, n);
		if (n > 0)
			memcpy(added->ports, list, n * sizeof(*list));
		added->p.n_ports = n;
	}
	/* An open descriptor would keep a namespace alive after its container exits. */
	netns_path_close_all();

	return 0;
}

/* ---- ports that users listen on -------------------------------------------- */

/* @ret: @all, reduced to the ports that only their own user listens on. Return: 0 or an errno. */
static int select_ports_with_listener(const struct forward_list *all, struct forward_list *ret,
				      struct err *e)
{
	AUTO_FREE struct listened_port *ports = NULL;
	size_t n = 0;
	int r;

	for (size_t i = 0; i < all->n; i++)
		n += all->v[i]->p.n_ports;
	ports = xcalloc(n + 1, sizeof(*ports));
	n = 0;
	for (size_t i = 0; i < all->n; i++)
		for (size_t k = 0; k < all->v[i]->p.n_ports; k++)
			ports[n++] = (struct listened_port){ .port = &all->v[i]->ports[k],
							     .uid = all->v[i]->uid };
	r = n > 0 ? mark_ports_with_listeners(ports, n, e) : 0;
	n = 0;
	for (size_t i = 0; r == 0 && i < all->n; i++) {
		struct forward *l = NULL;

		for (size_t k = 0; k < all->v[i]->p.n_ports; k++, n++) {
			if (!ports[n].own || ports[n].other || ports[n].is_duplicate)
				continue;
			if (!l)
				l = port_forward_list_add(ret, all->v[i], all->v[i]->p.n_ports);
			l->ports[l->p.n_ports++] = *ports[n].port;
		}
	}

	return r;
}

/* ---- nftables -------------------------------------------------------------- */

static bool port_forward_list_contains(const struct forward *l, const struct forward_list *all)
{
	for (size_t i = 0; i < all->n; i++) {
		const struct forward *other = all->v[i];
		size_t same = 0;

		if (strcmp(l->owner.tag, other->owner.tag) != 0 ||
		    !ip_equal(&l->p.ip4, &other->p.ip4) || !ip_equal(&l->p.ip6, &other->p.ip6) ||
		    l->p.n_ports != other->p.n_ports)
			continue;
		while (same < l->p.n_ports &&
		       portmappings_compare_host_side(&l->ports[same], &other->ports[same]) == 0 &&
		       l->ports[same].port == other->ports[same].port)
			same++;
		return same == l->p.n_ports;
	}

	return false;
}

static bool port_forward_lists_equal(const struct forward_list *a, const struct forward_list *b)
{
	size_t i = 0;

	while (i < a->n && port_forward_list_contains(a->v[i], b))
		i++;

	return i == a->n && a->n == b->n;
}

struct forward_state {
	struct nl *nl; /* owns the tables; NULL: there are none */
	struct forward_list written;
	bool l2_filter_written; /* rootless_l2_filter_write() covers all containers */
};

/* Without this, an ongoing UDP flow would keep its old NAT destination. */
static void flush_changed_conntrack(struct forward_state *t, const struct forward_list *now)
{
	for (size_t i = 0; i < t->written.n; i++)
		if (!port_forward_list_contains(t->written.v[i], now))
			(void)conntrack_flush_container(t->nl, &t->written.v[i]->p, NULL);
	for (size_t i = 0; i < now->n; i++)
		if (!port_forward_list_contains(now->v[i], &t->written)) {
			(void)conntrack_flush_stale_ports(t->nl, &now->v[i]->p, NULL);
			(void)reply_routing_ensure(t->nl, now->v[i]->gateway_ifname, NULL);
		}
}

static int write_l2_filter(struct forward_state *t, const struct forward_list *all, struct err *e)
{
	AUTO_FREE char(*names)[IFNAMSIZ] = xcalloc(all->n + 1, sizeof(*names));
	int r;

	for (size_t i = 0; i < all->n; i++)
		memcpy(names[i], all->v[i]->owner.host_ifname, IFNAMSIZ);
	r = rootless_l2_filter_write(t->nl, names, all->n, e);
	t->l2_filter_written = r == 0;

	return nft_explain_missing_feature(t->nl, FEATURE_TABLE_OWNER, r, e);
}

static int write_dnat_ports(struct forward_state *t, struct forward_list *now, struct err *e)
{
	AUTO_FREE struct publish *list = xcalloc(now->n + 1, sizeof(*list));
	int r;

	for (size_t i = 0; i < now->n; i++)
		list[i] = now->v[i]->p;
	r = rootless_ports_write(t->nl, list, now->n, e);
	if (r < 0)
		return nft_explain_missing_feature(t->nl, FEATURE_TABLE_OWNER, r, e);
	flush_changed_conntrack(t, now);
	port_forward_list_clear(&t->written);
	t->written = *now;
	*now = (struct forward_list){ 0 };

	return 0;
}

/* On failure, closing the socket removes the tables, and traffic goes to the users' proxies. */
static int reconcile_port_forwards(struct forward_state *t, const struct forward_list *all,
				   struct forward_list *now, struct err *e)
{
	int r = t->nl ? 0 : nl_open(NETLINK_NETFILTER, &t->nl, e);

	if (r == 0 && !t->l2_filter_written)
		r = write_l2_filter(t, all, e);
	if (r == 0 && !port_forward_lists_equal(now, &t->written))
		r = write_dnat_ports(t, now, e);
	if (r < 0) {
		nl_close(t->nl);
		t->nl = NULL;
		t->l2_filter_written = false;
		port_forward_list_clear(&t->written);
	}

	return r;
}

/* ---- the loop ------------------------------------------------------------------ */

int port_forward_create_eventfd(struct err *e)
{
	wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

	return wake_fd < 0 ? err_sys(e, errno, "create an eventfd") : 0;
}

void port_forward_wake_reconciler(void)
{
	(void)eventfd_write(wake_fd, 1);
}

static time_t monotonic_seconds(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);

	return now.tv_sec;
}

/* Return: whether the cache has changed. This also catches attachments by root's commands. */
static bool poll_cache_dir_mtime(const struct host_paths *env, struct timespec *seen)
{
	AUTO_FREE char *path = xasprintf("%s/" CNI_RESULTS_SUBDIR, env->cache_dir);
	const struct timespec before = *seen;
	struct stat st = { 0 };

	(void)stat(path, &st);
	*seen = st.st_mtim;

	return before.tv_sec != seen->tv_sec || before.tv_nsec != seen->tv_nsec;
}

static size_t count_containers_with_ports(const struct forward_list *all)
{
	size_t n = 0;

	for (size_t i = 0; i < all->n; i++)
		n += all->v[i]->p.n_ports > 0;

	return n;
}

void port_forward_run_reconciler(const struct host_paths *env)
{
	struct pollfd event = { .fd = wake_fd, .events = POLLIN };
	struct forward_state table = { 0 };
	struct forward_list all = { 0 };
	struct timespec seen = { 0 };
	time_t woken = monotonic_seconds();
	bool loaded = false;
	int failed = 0;
	eventfd_t count;

	for (;;) {
		AUTO(port_forward_list_clear) struct forward_list now = { 0 };
		struct err e = { 0 };
		bool soon;
		int r = 0;

		if (poll_cache_dir_mtime(env, &seen) || !loaded) {
			table.l2_filter_written = false;
			r = load_requested_port_forwards(env, &all, &e);
			loaded = r == 0;
		}
		if (r == 0)
			r = select_ports_with_listener(&all, &now, &e);
		soon = now.n < count_containers_with_ports(&all);
		if (r == 0)
			r = reconcile_port_forwards(&table, &all, &now, &e);
		/* During a restart, the previous process still owns the tables. */
		soon = (soon || r < 0) && monotonic_seconds() - woken < FAST_POLL_S;
		failed = r < 0 ? failed + 1 : 0;
		if (failed == 2)
			fprintf(stderr, "heddle-users: cannot forward published ports: %s\n",
				e.msg);
		if (poll(&event, 1,
			 r == 0 && all.n == 0 ? -1
			 : soon		      ? FAST_POLL_MS
					      : SLOW_POLL_MS) <= 0)
			continue;
		(void)eventfd_read(wake_fd, &count);
		woken = monotonic_seconds();
		loaded = false;
	}
}
