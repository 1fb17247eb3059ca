/* SPDX-License-Identifier: GPL-2.0-or-later */
/* zones - the in-memory DNS zones of all networks, kept in sync with their files; see server.h */
#include "libexec/names/server.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <syslog.h>
#include <unistd.h>

#include "lib/base/err.h"
#include "lib/base/file-broker.h"
#include "lib/base/hash-table.h"
#include "lib/base/memory.h"
#include "lib/kernel/nl.h"

/* ---- interface cache ------------------------------------------------------- */

/* The messages are not parsed, so that an overrun also invalidates the cache. */
static void invalidate_link_cache(struct ev_loop *, ev_io *io, int)
{
	struct link_cache *links = io->data;

	(void)nl_drain_events(io->fd, NULL, NULL);
	links->generation++;
}

/* Watch the interfaces of this network namespace.  Return: 0 or an errno. */
static int open_link_cache(struct link_cache *links, struct ev_loop *loop, struct err *e)
{
	const int fd = nl_subscribe(NETLINK_ROUTE, RTMGRP_LINK);

	links->ioctl_fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	links->generation = 1;
	if (fd < 0 || links->ioctl_fd < 0)
		return err_sys(e, fd < 0 ? -fd : errno, "watch the host's interfaces");
	ev_io_init(&links->link_events_io, invalidate_link_cache, fd, EV_READ);
	links->link_events_io.data = links;
	ev_set_priority(&links->link_events_io, EV_MAXPRI);
	ev_io_start(loop, &links->link_events_io);

	return 0;
}

/* Return: 0 if there is no such interface. */
static int cached_ifindex(struct link_cache *links, const char *name)
{
	struct link_cache_slot *slot =
		&links->by_name[hash_table_fnv1a(name, strlen(name)) % LINK_CACHE_SLOTS];
	struct ifreq ifr = { .ifr_ifindex = 0 };

	if (slot->generation == links->generation && strcmp(slot->name, name) == 0)
		return slot->index;
	if (strlen(name) >= sizeof(ifr.ifr_name))
		return 0;
	strcpy(ifr.ifr_name, name);
	slot->index = ioctl(links->ioctl_fd, SIOCGIFINDEX, &ifr) == 0 ? ifr.ifr_ifindex : 0;
	slot->generation = links->generation;
	strcpy(slot->name, name);

	return slot->index;
}

/* Return: NULL if there is no such interface; valid until the next call. */
static const char *cached_ifname(struct link_cache *links, int index)
{
	struct link_cache_slot *slot = &links->by_index[(unsigned int)index % LINK_CACHE_SLOTS];
	struct ifreq ifr = { .ifr_ifindex = index };

	if (slot->generation == links->generation && slot->index == index)
		return slot->name;
	if (ioctl(links->ioctl_fd, SIOCGIFNAME, &ifr) < 0)
		return NULL;
	slot->index = index;
	slot->generation = links->generation;
	memcpy(slot->name, ifr.ifr_name, sizeof(slot->name));

	return slot->name;
}

/* ---- zones ----------------------------------------------------------------- */

#define LOOPBACK_INDEX 1
#define RETRY_S	       1.0 /* after a zone file could not be read */

static size_t find_dns_zone(const struct dns_zones *zones, const char *name)
{
	size_t i = 0;

	while (i < zones->count && strcmp(zones->items[i].name, name) != 0)
		i++;

	return i;
}

static void unload_dns_zone(struct dns_zones *zones, size_t i)
{
	if (i == zones->count)
		return;
	zone_clear(&zones->items[i]);
	zones->items[i] = zones->items[--zones->count];
}

/* @why: logged only for the first of consecutive failures */
static void schedule_zone_reload(struct dns_zones *zones, const char *why)
{
	if (!zones->has_reload_failed)
		syslog(LOG_WARNING, "%s: retrying every second", why);
	zones->has_reload_failed = true;
	if (ev_is_active(&zones->reload_timer))
		return;
	ev_timer_set(&zones->reload_timer, RETRY_S, 0.);
	ev_timer_start(zones->loop, &zones->reload_timer);
}

/* If a file cannot be read, its known names stay; if it is gone, they are removed. */
static void load_dns_zone(struct dns_zones *zones, const char *name)
{
	struct dns_zone zone;
	struct err e = { 0 };
	int r;

	if (*name == '.')
		return;
	r = zone_read(zones->dir, name, &zone, &e);
	if (r == 0 || r == -ENOENT)
		unload_dns_zone(zones, find_dns_zone(zones, name));
	if (r == 0) {
		zones->items = xreallocarray(zones->items, zones->count + 1, sizeof(*zones->items));
		zones->items[zones->count++] = zone;
	}
	/* Retrying cannot fix these. */
	if (r == -EINVAL || r == -EFBIG || r == -ELOOP || r == -EISDIR)
		syslog(LOG_WARNING, "%s", e.msg);
	else if (r < 0 && r != -ENOENT)
		schedule_zone_reload(zones, e.msg);
}

static void load_dns_zone_changes(struct dns_zones *zones, const char *name)
{
	size_t i = find_dns_zone(zones, name);

	if (i == zones->count || zone_read_changes(zones->dir, &zones->items[i]) < 0)
		load_dns_zone(zones, name);
}

int zones_reload_files(struct dns_zones *zones)
{
	DIR *d = file_broker_opendir(zones->dir);
	int r = d ? 0 : -errno;
	const struct dirent *item;
	char path[PATH_MAX];

	if (r < 0 && r != -ENOENT) {
		schedule_zone_reload(zones, "cannot read the directory of DNS zone files");
		return r;
	}
	while (d && (item = readdir(d)))
		load_dns_zone(zones, item->d_name);
	if (d)
		closedir(d);
	for (size_t i = zones->count; i-- > 0;) {
		snprintf(path, sizeof(path), "%s/%s", zones->dir, zones->items[i].name);
		if (access(path, F_OK) < 0 && errno == ENOENT)
			unload_dns_zone(zones, i);
	}

	return r;
}

static void on_zone_reload_timer(struct ev_loop *, ev_timer *timer, int)
{
	struct dns_zones *zones = timer->data;

	(void)zones_reload_files(zones);
	zones->has_reload_failed = ev_is_active(timer);
	if (zones->on_change)
		zones->on_change(zones->on_change_data);
}

void zones_delete_files(const struct dns_zones *zones)
{
	char path[PATH_MAX];

	for (size_t i = 0; i < zones->count; i++) {
		snprintf(path, sizeof(path), "%s/%s", zones->dir, zones->items[i].name);
		file_broker_unlink(path);
	}
}

static void on_zone_dir_change(struct ev_loop *, ev_io *io, int)
{
	struct dns_zones *zones = io->data;
	const struct inotify_event *change;

	while ((change = file_watch_next_event(&zones->dir_watch))) {
		if (change->mask & IN_Q_OVERFLOW)
			(void)zones_reload_files(zones);
		else if (change->mask & IN_IGNORED)
			zones->was_dir_deleted = true;
		else if (change->len > 0 && change->mask & IN_MODIFY)
			load_dns_zone_changes(zones, change->name);
		else if (change->len > 0)
			load_dns_zone(zones, change->name);
	}
	if (zones->on_change)
		zones->on_change(zones->on_change_data);
}

/* Without inotify, a container that has just started must not wait for the next regular poll. */
static void poll_zone_dir_before_queries(struct ev_loop *loop, ev_check *check, int)
{
	struct dns_zones *zones = check->data;

	if (file_watch_poll_now(&zones->dir_watch))
		on_zone_dir_change(loop, &zones->dir_io, 0);
}

int zones_load_and_watch(struct dns_zones *zones, struct ev_loop *loop, struct err *e)
{
	int r = file_watch_open(&zones->dir_watch, e);

	if (r < 0)
		return r;
	if (file_watch_add(&zones->dir_watch, zones->dir,
			   IN_MOVE | IN_DELETE | IN_MODIFY | IN_ONLYDIR) > 0)
		syslog(LOG_NOTICE, "cannot watch %s with inotify: polling it", zones->dir);
	zones->loop = loop;
	ev_init(&zones->reload_timer, on_zone_reload_timer);
	zones->reload_timer.data = zones;
	r = zones_reload_files(zones);
	if (r < 0)
		return err_sys(e, -r, "read %s", zones->dir);
	r = open_link_cache(&zones->link_cache, loop, e);
	if (r < 0)
		return r;
	ev_io_init(&zones->dir_io, on_zone_dir_change, zones->dir_watch.epoll_fd, EV_READ);
	ev_check_init(&zones->dir_poll, poll_zone_dir_before_queries);
	zones->dir_io.data = zones->dir_poll.data = zones;
	ev_set_priority(&zones->dir_io, EV_MAXPRI);
	ev_set_priority(&zones->dir_poll, EV_MAXPRI);
	ev_io_start(loop, &zones->dir_io);
	ev_check_start(loop, &zones->dir_poll);

	return aardvark_watch_config_dir(&zones->aardvark, loop, e);
}

/* The host's interface disappears with the container's namespace. */
static bool is_container_alive(const struct zone_entry *entry, void *data)
{
	struct dns_zones *zones = data;

	return cached_ifindex(&zones->link_cache, entry->host_ifname) > 0;
}

bool zones_have_live_container(struct dns_zones *zones)
{
	if (zones->has_reload_failed)
		return true;
	for (size_t i = 0; i < zones->count; i++)
		for (size_t k = 0; k < zones->items[i].n_entries; k++)
			if (strcmp(zones->items[i].entries[k].query_arrival_ifname, "-") != 0 &&
			    is_container_alive(&zones->items[i].entries[k], zones))
				return true;

	return false;
}

bool zones_have_listed_names(const struct dns_zones *zones)
{
	for (size_t i = 0; i < zones->count; i++)
		if (zones->items[i].has_allow_list_names)
			return true;

	return false;
}

/* Append shallow copies of Podman's networks to ours. Return: the total count. */
static size_t append_podman_networks(struct dns_zones *zones)
{
	const struct aardvark *a = &zones->aardvark;

	aardvark_refresh_zones(&zones->aardvark);
	if (a->n_zones > 0) {
		zones->items = xreallocarray(zones->items, zones->count + a->n_zones,
					     sizeof(*zones->items));
		memcpy(zones->items + zones->count, a->zones, a->n_zones * sizeof(*a->zones));
	}

	return zones->count + a->n_zones;
}

/*
 * Where br_netfilter DNATs an IPv6 packet to a local address, the kernel reports lo as its incoming
 * interface.  The rule for NAMES_BLOCK6 has checked the reverse path, so the address is enough.
 */
static const char *find_ingress_device(struct dns_zones *zones, const struct ip_addr *client,
				       int ifindex)
{
	const struct zone_entry *entry;

	if (client->family != AF_INET6 || ifindex != LOOPBACK_INDEX)
		return cached_ifname(&zones->link_cache, ifindex);
	for (size_t i = 0; i < zones->count; i++) {
		size_t cursor = 0;

		while ((entry = zone_find_entry(&zones->items[i], NAMES_IP, client, &cursor)))
			if (strcmp(entry->query_arrival_ifname, "-") != 0 &&
			    is_container_alive(entry, zones))
				return entry->query_arrival_ifname;
	}

	return NULL;
}

enum dns_action zones_answer_dns_query(struct dns_zones *zones, const struct ip_addr *client_ip,
				       int ifindex, bool by_tcp, const uint8_t *packet, size_t len,
				       uint8_t *ret, size_t *ret_len, struct dns_route *route)
{
	const struct dns_client from = { .ip = *client_ip,
					 .query_ifname =
						 find_ingress_device(zones, client_ip, ifindex),
					 .by_tcp = by_tcp };
	const size_t n = append_podman_networks(zones);
	const struct dns_zone_view view = {
		.zones = zones->items, .n_zones = n, .is_alive = is_container_alive, .data = zones
	};
	enum dns_action action;

	if (!from.query_ifname)
		return DNS_DROP;
	action = dns_respond_and_route(&view, &from, packet, len, ret, ret_len, route);
	if (action == DNS_RESPOND)
		forwarder_log_refusal(route, packet);

	return action;
}
