/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cache-entry-netns - record and verify a cached attachment's namespace; see result-cache.h */
#include "host/attachments/result-cache.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "ipam/lease.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/cni/attach-record.h"
#include "lib/cni/del-marker.h"
#include "lib/cni/result.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

/* Only the plugin "host" leaves a container in the host's namespace. */
static bool may_use_host_netns(const struct cache_entry *entry)
{
	const json_t *plugin = json_array_get(json_object_get(entry->add_conflist, "plugins"), 0);
	const char *type = json_text_or(plugin, "type", NULL);

	return !type || strcmp(type, "host") == 0;
}

bool cache_entry_has_earlier_boot_id(const struct cache_entry *entry)
{
	const char *boot = json_text(entry->heddle_metadata, "boot");
	struct lease_host host;

	if (!*boot)
		return false;
	lease_read_host_ids(&host);

	return *host.boot_id && strcmp(host.boot_id, boot) != 0;
}

static bool predates_boot(const struct cache_entry *entry)
{
	struct timespec uptime = { 0 };

	(void)clock_gettime(CLOCK_BOOTTIME, &uptime);

	return cache_entry_attach_time(entry) < time(NULL) - uptime.tv_sec;
}

bool cache_entry_is_before_boot(const struct cache_entry *entry)
{
	return cache_entry_has_earlier_boot_id(entry) || predates_boot(entry);
}

/* An engine creates a rootless container's namespace before the container's first process. */
static bool netns_awaits_first_process(const struct cache_entry *entry)
{
	AUTO(nl_closep) struct nl *nl = NULL;

	return cache_entry_owner_uid(entry) != 0 &&
	       strcmp(entry->netns_path, NETNS_PATH_NONE) == 0 &&
	       nl_open(NETLINK_ROUTE, &nl, NULL) == 0 &&
	       netns_nsid_exists(nl, cache_entry_nsid(entry), NULL) == 1;
}

static struct netns_identity get_netns_identity(const struct cache_entry *entry)
{
	return (struct netns_identity){
		.inode = (uint64_t)json_int(entry->heddle_metadata, "netns"),
		.cookie = (uint64_t)json_int(entry->heddle_metadata, "cookie"),
	};
}

enum liveness_state cache_entry_check_liveness(const struct cache_entry *entry,
					       const struct liveness_query *base_query,
					       struct liveness *ret)
{
	const struct netns_identity identity = get_netns_identity(entry);
	struct liveness_query q =
		base_query ? *base_query : (struct liveness_query){ .scope = LIVENESS_ONE_NETNS };
	AUTO(cni_result_clear) struct cni_result res = { 0 };
	const char *path = cache_entry_netns(entry);
	struct liveness details = { 0 };
	struct owner owner;

	cache_entry_init_owner(entry, &owner);
	q.owner_tag = owner.tag;
	q.netns_path = *path ? path : NULL;
	q.container_ifname = cache_entry_container_ifname(entry);
	if (cache_entry_parse_result(entry, &res) == 0)
		q.result = &res;
	q.netns_identity = identity.inode ? &identity : NULL;
	q.is_result_unknown_to_runtime = cache_entry_is_rebuilt(entry);
	q.may_use_host_netns = may_use_host_netns(entry);
	q.has_old_boot_id |= cache_entry_has_earlier_boot_id(entry);
	q.predates_boot_time = predates_boot(entry);
	if (!*path)
		q.inconclusive_reason = "its cached result has no namespace";
	else if (netns_awaits_first_process(entry))
		q.inconclusive_reason = "no process is in its namespace now";
	else
		q.inconclusive_reason = NULL;

	ret = ret ?: &details;
	if (liveness_check(&q, ret) == LIVENESS_ALIVE && !ret->has_tagged_interface &&
	    del_marker_is_lasting(owner.host_ifname)) {
		ret->state = LIVENESS_DEAD;
		snprintf(ret->reason, sizeof(ret->reason), "its detach has failed halfway");
	}

	return ret->state;
}

bool cache_entry_has_unreachable_netns(const struct cache_entry *entry)
{
	const struct liveness_query everywhere = { .scope = LIVENESS_ALL_NETNS };
	AUTO_FD int fd = netns_open(cache_entry_netns(entry), NULL);

	return fd < 0 && netns_is_gone(fd) && entry->result && *cache_entry_netns(entry) &&
	       cache_entry_owner_uid(entry) == 0 &&
	       cache_entry_check_liveness(entry, &everywhere, NULL) == LIVENESS_ALIVE;
}

int cache_entry_open_netns(const struct cache_entry *entry, struct err *e)
{
	const char *path = cache_entry_netns(entry);
	AUTO_FD int fd = netns_open(path, e);
	struct liveness l;

	if (fd < 0 && netns_awaits_first_process(entry))
		return err_msg(e, EBUSY, "no process is in the network namespace of %s now",
			       entry->container_id);
	if (fd < 0)
		return fd;
	/* Docker's entry has the host's namespace until the container has one of its own. */
	(void)cache_entry_check_liveness(entry, NULL, &l);
	if (l.netns_state == LIVENESS_NETNS_OTHER && strcmp(path, CACHE_NETNS_PENDING) != 0)
		return err_msg(e, ENOENT, "%s now refers to a different network namespace", path);

	return MOVE_FD(fd);
}

bool cache_entry_is_in_netns(const struct cache_entry *entry, int netns)
{
	const struct netns_identity identity = get_netns_identity(entry);
	AUTO_FD int path_netns = -1, entry_netns = -1;

	if (identity.inode && netns_identity_matches(&identity, netns) <= 0)
		return false;
	if (identity.inode && identity.cookie)
		return !cache_entry_has_earlier_boot_id(entry);
	/* This comparison is much cheaper than the check that follows it. */
	path_netns = netns_open(cache_entry_netns(entry), NULL);
	if (path_netns < 0 || !netns_same(path_netns, netns))
		return false;
	entry_netns = cache_entry_open_netns(entry, NULL);

	return entry_netns >= 0;
}

json_t *cache_make_metadata(const char *name, int netns, struct err *e)
{
	return cache_make_metadata_by_socket(name, netns, -1, e);
}

json_t *cache_make_metadata_by_socket(const char *name, int netns, int socket_in_netns,
				      struct err *e)
{
	struct lease_host host;
	uint64_t cookie = 0;
	struct stat st;
	json_t *ret;

	if (socket_in_netns >= 0)
		(void)netns_cookie_of_socket(socket_in_netns, &cookie, NULL);
	if (cookie == 0 && netns_cookie(netns, &cookie, e) < 0)
		return NULL;
	lease_read_host_ids(&host);
	if (fstat(netns, &st) < 0) {
		(void)err_sys(e, errno, "record the network namespace of %s", name);
		return NULL;
	}
	ret = json_pack("{s:i, s:s, s:I, s:I, s:s}", "version", 1, "name", name, "netns",
			(json_int_t)st.st_ino, "cookie", (json_int_t)cookie, "boot", host.boot_id);
	if (!ret)
		(void)err_msg(e, EINVAL, "the container's name %s is not UTF-8", name);

	return ret;
}
