/* SPDX-License-Identifier: GPL-2.0-or-later */
/* address-policy - see address-policy.h */
#include "libexec/users/address-policy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "host/attachments/result-cache.h"
#include "host/attachments/endpoint-spec.h"
#include "host/users/users-acl.h"
#include "host/users/recent-addresses.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/network/network.h"

/* ---- recently used addresses ----------------------------------------------- */

/*
 * `podman network reload` detaches a container and immediately requests the same addresses.
 * Containers that request none get recent ones, too, so that a user who attaches and detaches in a
 * loop cannot cycle through to another user's former address.
 */

/* @what: a line of format_recent_address(). */
static int append_recent_address(uid_t uid, const char *what, struct err *e)
{
	AUTO_FREE char *path = xasprintf(RECENT_ADDRESSES_PREFIX "%u", uid);
	AUTO_FREE char *temp = xasprintf("%s.%d", path, getpid());
	AUTO_FREE char *old = recent_addresses_read(path), *text = NULL;
	char *rest = old, *line;
	size_t len;
	FILE *new = open_memstream(&text, &len);
	int r;

	if (!new)
		return err_sys(e, errno, "write %s", path);
	while ((line = strsep(&rest, "\n")))
		if (recent_addresses_parse_line(line))
			fprintf(new, "%s\n", line);
	fprintf(new, "%lld %s\n", recent_addresses_boot_seconds(), what);
	if (fclose(new) != 0)
		return err_sys(e, errno, "write %s", path);
	r = file_replace(AT_FDCWD, &(struct file_new){ .name = path,
						       .temp_name = temp,
						       .bytes = text,
						       .len = len,
						       .mode = 0600 });
	if (r < 0)
		return err_sys(e, -r, "write %s", path);
	return 0;
}

/* Return: the lines of the last ten minutes, oldest first; owned by the caller. */
static char *list_recent_addresses(uid_t uid)
{
	AUTO_FREE char *path = xasprintf(RECENT_ADDRESSES_PREFIX "%u", uid);
	AUTO_FREE char *old = recent_addresses_read(path);
	char *rest = old, *line, *text = NULL;
	size_t len;
	FILE *f = xcheck_alloc(open_memstream(&text, &len));

	while ((line = strsep(&rest, "\n"))) {
		const char *record = recent_addresses_parse_line(line);

		if (record)
			fprintf(f, "%s\n", record);
	}

	return xcheck_alloc(fclose(f) == 0 ? text : NULL);
}

/* ---- authorization --------------------------------------------------------- */

/* Return: the part of @s from which addresses are allocated automatically, borrowed from @s. */
static const struct ip_net *get_dynamic_range(const struct network_subnet *s)
{
	return ip_is_set(&s->ip_range_cidr.addr) ? &s->ip_range_cidr : &s->subnet;
}

static bool is_dynamic_address(const struct network *net, const struct ip_addr *ip)
{
	const struct network_subnet *s = network_find_subnet(net, ip);

	return s && ip_net_contains(get_dynamic_range(s), ip);
}

/*
 * Whether an addresses= of the user's line grants @ip.  One that encloses the IP range grants only
 * that range: on a LAN, the rest of the subnet belongs to other machines.
 */
static bool is_granted_address(const struct address_rules *rules, const struct ip_addr *ip)
{
	const struct network_subnet *s = network_find_subnet(rules->net, ip);

	for (size_t i = 0; s && i < USERS_ACL_MAX_ADDRESSES; i++) {
		const struct ip_net *granted = &rules->acl_grant->allowed_addresses[i];
		const struct ip_net *range = get_dynamic_range(s);

		if (ip_net_contains(granted, ip) &&
		    (ip_net_contains(range, ip) || !ip_net_contains(granted, &range->addr)))
			return true;
	}

	return false;
}

/* Return: a line for the recent-addresses file, without its time; owned by the caller. */
static char *format_recent_address(const char *network, const char *container,
				   const struct ip_addr *ip)
{
	char text[IP_STRLEN];

	return xasprintf("%s %s %s", network, container, ip_str(ip, text));
}

static bool may_request_address(const struct address_rules *rules, const struct ip_addr *ip)
{
	AUTO_FREE char *record = format_recent_address(rules->net->name, rules->container_id, ip);
	AUTO_FREE char *all = list_recent_addresses(rules->uid);
	char *rest = all, *line;

	if (is_granted_address(rules, ip))
		return true;
	while ((line = strsep(&rest, "\n")))
		if (strcmp(line, record) == 0)
			return is_dynamic_address(rules->net, ip);

	return false;
}

int address_authorize_for_user(const struct address_rules *rules, const struct ip_addr *ip,
			       struct err *e)
{
	const struct network *net = rules->net;
	const struct network_subnet *s = network_find_subnet(net, ip);
	char text[IP_STRLEN];
	int r;

	ip_str(ip, text);
	if (!s || network_subnet_is_reserved(s, ip))
		return err_msg(e, EPERM, "address %s is not available to containers on network %s",
			       text, net->name);
	if (!may_request_address(rules, ip)) {
		r = err_msg(e, EPERM, "you may not choose the address %s in network %s", text,
			    net->name);
		return err_advise(e, r, ": ",
				  "ask the administrator to add addresses=%s/%d to your line in %s",
				  text, ip_bits(ip->family), USERS_ACL_FILE);
	}

	return 0;
}

/* ---- addresses in use ------------------------------------------------------ */

void parse_cached_result(const struct cache_entry *entry, struct cni_result *ret)
{
	const char *version = json_text_or(entry->result, "cniVersion", NULL);
	const struct jnode root = jn_root(entry->result);
	enum cni_version v = CNI_1_0_0;

	if (!entry->result)
		return;
	(void)cni_version_parse(version, &v);
	(void)cni_result_from_json(&root, v, ret, NULL);
}

static bool is_address_in_use(const struct cache *cache, const struct ip_addr *ip)
{
	for (size_t i = 0; i < cache->count; i++) {
		AUTO(cni_result_clear) struct cni_result res = { 0 };

		parse_cached_result(&cache->entries[i], &res);
		for (size_t j = 0; j < res.n_ips; j++)
			if (ip_equal(&res.ips[j].address.addr, ip))
				return true;
	}

	return false;
}

bool address_reuse_recent(const struct host_conf *host_conf, const struct address_rules *rules,
			  struct endpoint_spec *spec)
{
	AUTO_FREE char *all = list_recent_addresses(rules->uid);
	AUTO(cache_clear) struct cache cache = { 0 };
	bool has_own_address[2] = { false, false };
	char *rest = all, *line;

	if (!*all || cache_load_attachments(host_conf, rules->net->name, NULL, &cache, NULL) < 0)
		return false;
	/*
	 * Prefer this container's latest address, else the latest of any of the user's containers.
	 */
	while ((line = strsep(&rest, "\n"))) {
		char *at = line, *network = strsep(&at, " "), *container = strsep(&at, " ");
		const bool is_own = container && strcmp(container, rules->container_id) == 0;
		struct ip_addr ip;

		if (!at || strcmp(network, rules->net->name) != 0 || ip_parse(at, &ip) < 0 ||
		    (has_own_address[ip.family == AF_INET6] && !is_own) ||
		    is_address_in_use(&cache, &ip))
			continue;
		/* A granted address may be the fixed one of a container that is only stopped. */
		if (!is_dynamic_address(rules->net, &ip) ||
		    (!is_own && is_granted_address(rules, &ip)))
			continue;
		*(ip.family == AF_INET ? &spec->ip4 : &spec->ip6) = ip;
		has_own_address[ip.family == AF_INET6] = is_own;
	}

	return ip_is_set(&spec->ip4) || ip_is_set(&spec->ip6);
}

int address_check_unused(const struct host_conf *host_conf, const char *container,
			 const struct endpoint_spec *spec, struct err *e)
{
	AUTO(cache_clear) struct cache cache = { 0 };
	int r = 0;

	if (ip_is_set(&spec->ip4) || ip_is_set(&spec->ip6))
		r = cache_load_attachments(host_conf, spec->network, NULL, &cache, e);
	for (size_t i = 0; r == 0 && i < cache.count; i++) {
		const struct cache_entry *entry = &cache.entries[i];
		AUTO(cni_result_clear) struct cni_result res = { 0 };

		if (strcmp(entry->container_id, container) == 0)
			continue;
		parse_cached_result(entry, &res);
		for (size_t j = 0; j < res.n_ips; j++)
			if (ip_equal(&res.ips[j].address.addr, &spec->ip4) ||
			    ip_equal(&res.ips[j].address.addr, &spec->ip6))
				r = err_msg(e, EEXIST, "the address is in use by container %s",
					    entry->container_id);
	}

	return r;
}

int address_record_recent(uid_t uid, const struct cache_entry *entry, struct err *e)
{
	AUTO(cni_result_clear) struct cni_result res = { 0 };
	int r = 0;

	parse_cached_result(entry, &res);
	for (size_t i = 0; r == 0 && i < res.n_ips; i++) {
		AUTO_FREE char *line = format_recent_address(entry->network, entry->container_id,
							     &res.ips[i].address.addr);

		r = append_recent_address(uid, line, e);
	}

	return r;
}
