/* SPDX-License-Identifier: GPL-2.0-or-later */
/* attachment-liveness - see attachment-liveness.h */
#include "lib/cni/attachment-liveness.h"

#include <ctype.h>
#include <errno.h>
#include <linux/netlink.h>
#include <net/if.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/base/memory.h"
#include "lib/base/lock.h"
#include "lib/cni/attach-record.h"
#include "lib/cni/owner-tag.h"
#include "lib/cni/result.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

#define EARLIER_BOOT "it was made before this boot, and no interface has its owner tag"

/* The state of one liveness_check(). */
struct probe {
	const struct liveness_query *query;
	struct liveness verdict;
	struct owner owner; /* only the key of its tag, and host_ifname */
	struct nl *host_nl; /* opened when it is needed */
	int host_netns;
	struct link host_veth; /* the host end of its veth pair; index 0: there is none */
	bool has_address;      /* an interface that may be its own has @query->ip */
};

static void liveness_probe_clear(struct probe *p)
{
	nl_close(p->host_nl);
	cleanup_fd(&p->host_netns);
}

__attribute__((format(printf, 2, 3))) static void set_liveness_reason(struct probe *p,
								      const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(p->verdict.reason, sizeof(p->verdict.reason), fmt, ap);
	va_end(ap);
}

static int open_host_netlink(struct probe *p)
{
	if (p->host_nl)
		return 0;
	return nl_open(NETLINK_ROUTE, &p->host_nl, NULL);
}

static bool has_any_owner_tag(const struct link *link)
{
	char name[IFNAMSIZ];

	return owner_tag_to_ifname(link->alias, strlen(link->alias), name);
}

/* Host ends of pairs do not count: a namespace may be a nested host with containers of its own. */
static bool has_own_owner_tag(const struct probe *p, const struct link *link)
{
	return strcmp(link->name, p->owner.host_ifname) != 0 &&
	       owner_tag_matches(&p->owner, link->alias, strlen(link->alias));
}

static bool link_has_mac(const struct link *link, const char *text)
{
	uint8_t mac[MAC_LEN];

	return mac_parse(text, mac) == 0 && memcmp(mac, link->mac, MAC_LEN) == 0;
}

/* ---- the host end of a veth pair ---------------------------------------------------------- */

/* The kernel removes a pair a moment after the namespace of either end has gone. */
static bool is_veth_being_removed(struct nl *host_nl, const struct link *link)
{
	struct link peer;
	int r;

	if (strcmp(link->kind, "veth") != 0)
		return false;
	if (link->peer_netns_id >= 0)
		return netns_nsid_exists(host_nl, link->peer_netns_id, NULL) == 0;
	r = link_get_by_index(host_nl, link->iflink, &peer, NULL);

	return r == -ENODEV || (r == 0 && peer.iflink != link->index);
}

/* Return: 0, with @p->host_veth if there is one; or a negative errno. */
static int find_host_veth(struct probe *p)
{
	struct link link;
	int r = open_host_netlink(p);

	if (r == 0)
		r = link_find(p->host_nl, p->owner.host_ifname, &link, NULL);
	if (r > 0 && !is_veth_being_removed(p->host_nl, &link)) {
		p->host_veth = link;
		p->verdict.has_tagged_interface = true;
	}

	return r < 0 ? r : 0;
}

/* ---- the namespace at the recorded path ------------------------------------ */

/* Whether @link has the MAC and an address that the result reports for it. */
static bool link_matches_result(const struct probe *p, struct nl *container_nl,
				const struct link *link)
{
	const struct cni_result *res = p->query->result;
	AUTO(addr_list_clear) struct addr_list addrs = { 0 };
	bool same_mac = false;

	for (size_t i = 0; i < res->n_ifaces; i++) {
		const struct cni_iface *iface = &res->ifaces[i];

		if (!iface->sandbox || !iface->mac || strcmp(iface->name, link->name) != 0)
			continue;
		if (!link_has_mac(link, iface->mac))
			return false;
		same_mac = true;
	}
	if (same_mac || addr_list_all(container_nl, link->index, &addrs, NULL) < 0)
		return same_mac;
	for (size_t i = 0; i < addrs.count; i++)
		for (size_t k = 0; k < res->n_ips; k++)
			if (ip_equal(&addrs.list[i].net.addr, &res->ips[k].address.addr))
				return true;

	return false;
}

/* Whether the interface of the attachment is in the namespace @fd.  Return: 1, 0 or an errno. */
static int find_attachment_interface(struct probe *p, int fd)
{
	const struct liveness_query *q = p->query;
	const char *host_mac = q->result ? attach_record_find_host_mac(q->owner_tag, q->result)
					 : NULL;
	AUTO(link_list_clear) struct link_list all = { 0 };
	AUTO(nl_closep) struct nl *container_nl = NULL;
	int id, r;

	/* A veth with a different MAC comes from a later ADD. */
	if (p->host_veth.index) {
		r = netns_get_nsid(p->host_nl, fd, &id, NULL);
		if (r < 0)
			return r;
		return id >= 0 && id == p->host_veth.peer_netns_id &&
		       (!host_mac || link_has_mac(&p->host_veth, host_mac));
	}
	if (host_mac)
		return 0;
	r = netns_nl_open(fd, NETLINK_ROUTE, &container_nl, NULL);
	if (r < 0)
		return r;
	r = link_list_all(container_nl, &all, NULL);
	if (r < 0)
		return r;
	for (const struct link *link = all.list; link < all.list + all.count; link++) {
		if (has_own_owner_tag(p, link)) {
			p->verdict.has_tagged_interface = true;
			return 1;
		}
		if (q->result && q->container_ifname &&
		    strcmp(link->name, q->container_ifname) == 0 && !has_any_owner_tag(link) &&
		    link_matches_result(p, container_nl, link))
			r = 1;
	}

	return r;
}

static enum liveness_netns report_netns_error(struct probe *p, int r)
{
	set_liveness_reason(p, "its namespace %s: %s", p->query->netns_path, strerror(-r));

	return LIVENESS_NETNS_UNPROVEN;
}

static enum liveness_netns set_netns_replaced_reason(struct probe *p, const char *why)
{
	if (why)
		set_liveness_reason(p, "%s", why);
	else
		set_liveness_reason(p,
				    "its namespace is gone, and %s now refers to a different one",
				    p->query->netns_path);

	return LIVENESS_NETNS_OTHER;
}

/* Identify @fd, which is not the host's namespace and does not contradict the caller's identity. */
static enum liveness_netns identify_attachment_netns(struct probe *p, int fd)
{
	const struct liveness_query *q = p->query;
	AUTO(attach_record_clear) struct attach_record record = { 0 };
	const bool has_record = attach_record_read(q->owner_tag, &record);
	int matches_record = 0, r;

	if (record.netns_identity.inode)
		matches_record = netns_identity_matches(&record.netns_identity, fd);
	if (matches_record < 0)
		return report_netns_error(p, matches_record);
	if (has_record && q->result && (matches_record || p->host_veth.index) &&
	    !attach_record_has_result(&record, q->result))
		return set_netns_replaced_reason(
			p, "it was attached again after this result was cached");
	if (q->netns_identity && !q->is_result_unknown_to_runtime)
		return LIVENESS_NETNS_SAME;
	r = find_attachment_interface(p, fd);
	if (matches_record || r > 0)
		return LIVENESS_NETNS_SAME;
	if (r < 0)
		return report_netns_error(p, r);
	if (p->host_veth.index || record.netns_identity.inode)
		return set_netns_replaced_reason(p, NULL);
	if (q->is_result_unknown_to_runtime)
		return set_netns_replaced_reason(p, "it was detached");
	if (q->predates_boot_time && !has_record)
		return set_netns_replaced_reason(p, EARLIER_BOOT);
	set_liveness_reason(
		p, "its interface is missing, and %s may now refer to a different namespace",
		q->netns_path);

	return LIVENESS_NETNS_UNPROVEN;
}

static enum liveness_netns check_liveness_by_netns(struct probe *p)
{
	const struct liveness_query *q = p->query;
	AUTO_FD int fd = netns_open(q->netns_path, NULL);
	struct stat st;
	int r;

	if (fd < 0 && !netns_is_gone(fd))
		return report_netns_error(p, fd);
	if (fd < 0) {
		set_liveness_reason(p, "its namespace %s is gone", q->netns_path);
		return LIVENESS_NETNS_GONE;
	}
	if (q->has_old_boot_id)
		return set_netns_replaced_reason(p, EARLIER_BOOT);
	if (fstat(fd, &st) < 0)
		return report_netns_error(p, -errno);
	if (q->netns_identity) {
		r = netns_identity_matches(q->netns_identity, fd);
		if (r < 0)
			return report_netns_error(p, r);
		if (r == 0)
			return set_netns_replaced_reason(p, NULL);
	}
	if (st.st_ino != own_netns())
		return identify_attachment_netns(p, fd);
	if (q->may_use_host_netns)
		return LIVENESS_NETNS_SAME;
	set_liveness_reason(p, "its namespace path %s now refers to the host's namespace",
			    q->netns_path);

	return LIVENESS_NETNS_OTHER;
}

/*
 * netd cannot always see what is mounted at the path, and cannot access /proc/PID.  An existing
 * attach record at least shows that there has been no DEL and no reboot.
 */
static enum liveness_netns check_liveness_by_netns_path(struct probe *p)
{
	if (access(p->query->netns_path, F_OK) < 0 && errno != EACCES) {
		set_liveness_reason(p, "its namespace %s is gone", p->query->netns_path);
		return LIVENESS_NETNS_GONE;
	}
	set_liveness_reason(p, "no ADD is recorded for it");

	if (attach_record_exists(p->query->owner_tag))
		return LIVENESS_NETNS_SAME;
	return LIVENESS_NETNS_UNPROVEN;
}

/* ---- all other namespaces ------------------------------------------------------------------ */

/*
 * Whether a tag may refer to container @id.  Tags can be truncated, and a rootless container's has
 * only the UID.
 */
static bool tag_may_match_container(const char *tag_text, const char *id)
{
	const char *tag_id = strchr(owner_tag_description(tag_text), ' ');
	size_t len = 0;

	if (tag_id)
		len = strcspn(++tag_id, " ");
	if (len == 0 || (*tag_id == 'u' && isdigit((unsigned char)tag_id[1])))
		return true;

	return strncmp(tag_id, id, len) == 0 && (!id[len] || !tag_id[len]);
}

/* An interface with another attachment's tag belongs to that one, whatever its address. */
static bool is_another_attachment(const struct probe *p, const struct link *link)
{
	const struct liveness_query *q = p->query;

	return has_any_owner_tag(link) &&
	       (q->owner_tag ||
		(q->container_id && !tag_may_match_container(link->alias, q->container_id)));
}

/* Whether an interface may be the attachment's.  Return: 1, 0 or a negative errno. */
static int link_may_be_attachment(struct probe *p, struct nl *container_nl, int index)
{
	struct link link, outside;
	int host_id = -1, r = link_get_by_index(container_nl, index, &link, NULL);

	if (r >= 0)
		r = netns_get_nsid(container_nl, p->host_netns, &host_id, NULL);
	if (r < 0)
		return r == -ENODEV ? 0 : r;
	if (is_another_attachment(p, &link))
		return 0;

	/* An interface whose peer is in a third namespace belongs to a nested host's container. */
	return link.peer_netns_id < 0 ||
	       (link.peer_netns_id == host_id &&
		(link_get_by_index(p->host_nl, link.iflink, &outside, NULL) < 0 ||
		 !is_another_attachment(p, &outside)));
}

static int find_attachment_by_address(struct probe *p, struct nl *container_nl)
{
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	struct liveness_scan *scan = p->query->shared_netns_scan;
	int r = addr_list_all(container_nl, 0, &all, NULL);

	for (size_t i = 0; r >= 0 && i < all.count; i++) {
		const struct ip_addr *ip = &all.list[i].net.addr;

		if (scan ? ip_is_link_local(ip) : !ip_equal(ip, p->query->ip))
			continue;
		r = link_may_be_attachment(p, container_nl, all.list[i].ifindex);
		if (r > 0 && !scan)
			p->has_address = true;
		if (r <= 0 || !scan)
			continue;
		scan->untagged_addrs = array_grow(scan->untagged_addrs, scan->n_untagged_addrs,
						  &scan->capacity, sizeof(*ip));
		scan->untagged_addrs[scan->n_untagged_addrs++] = *ip;
	}

	return r < 0 ? r : 0;
}

static int find_attachment_in_netns(int fd, const char *, void *data, struct err *)
{
	AUTO(link_list_clear) struct link_list all = { 0 };
	AUTO(nl_closep) struct nl *container_nl = NULL;
	struct probe *p = data;
	const struct liveness_query *q = p->query;
	int r;

	if (p->verdict.has_tagged_interface ||
	    (q->skipped_netns_fd > 0 && netns_same(fd, q->skipped_netns_fd)))
		return 0;
	r = netns_nl_open(fd, NETLINK_ROUTE, &container_nl, NULL);
	if (r == 0 && q->owner_tag && !q->shared_netns_scan)
		r = link_list_all(container_nl, &all, NULL);
	for (size_t i = 0; i < all.count; i++)
		p->verdict.has_tagged_interface |= has_own_owner_tag(p, &all.list[i]);

	if (r == 0 && q->ip)
		return find_attachment_by_address(p, container_nl);
	return r;
}

static int visit_all_netns(struct probe *p)
{
	int r = open_host_netlink(p);

	if (r == 0)
		r = p->host_netns = netns_open_self(NULL);
	if (r < 0)
		return r;
	return netns_each_incl_processes(find_attachment_in_netns, p, NULL);
}

static int find_attachment_in_any_netns(struct probe *p)
{
	struct liveness_scan *scan = p->query->shared_netns_scan;

	if (!scan)
		return visit_all_netns(p);
	if (!p->query->ip)
		return 0;
	if (!scan->has_read_addrs) {
		const int r = visit_all_netns(p);

		/*
		 * The caller has already scanned for tags, and tolerates namespaces that cannot be
		 * entered.
		 */
		scan->has_failed = r < 0 && r != -EPERM && r != -EACCES;
		scan->has_read_addrs = true;
	}
	for (size_t i = 0; i < scan->n_untagged_addrs; i++)
		p->has_address |= ip_equal(&scan->untagged_addrs[i], p->query->ip);

	return scan->has_failed ? -EIO : 0;
}

void liveness_scan_clear(struct liveness_scan *scan)
{
	free(scan->untagged_addrs);
	*scan = (struct liveness_scan){ 0 };
}

/* ---- the decision --------------------------------------------------------------------------- */

/*
 * Whether @tag names one attachment.  A tag shared by a whole network ends after the network name.  If
 * that name fills the tag, only an attachment has a record.
 */
static bool is_attachment_tag(const char *tag, char ret_link[IFNAMSIZ])
{
	const char *id = strchr(owner_tag_description(tag), ' ');

	return owner_tag_to_ifname(tag, strlen(tag), ret_link) &&
	       (strlen(tag) == OWNER_KEY_LEN || (id && id[1] && id[1] != ' ') ||
		(owner_tag_is_cut(tag) && attach_record_exists(tag)));
}

static enum liveness_state return_liveness_with_reason(struct probe *p, enum liveness_state state,
						       const char *why)
{
	set_liveness_reason(p, "%s", why);

	return state;
}

static enum liveness_netns check_netns_within_scope(struct probe *p)
{
	if (p->query->scope == LIVENESS_HOST_ONLY)
		return check_liveness_by_netns_path(p);
	return check_liveness_by_netns(p);
}

static enum liveness_state decide_liveness(struct probe *p)
{
	const struct liveness_query *q = p->query;
	struct liveness *verdict = &p->verdict;
	int r = 0;

	if (q->shared_netns_scan && q->shared_netns_scan->has_tagged_link) {
		verdict->has_tagged_interface = true;
		return return_liveness_with_reason(p, LIVENESS_ALIVE, "its interface exists");
	}
	if (q->owner_tag && !is_attachment_tag(q->owner_tag, p->owner.host_ifname))
		return return_liveness_with_reason(p, LIVENESS_UNKNOWN,
						   "its owner tag names no container");
	if (q->owner_tag)
		memcpy(p->owner.tag, q->owner_tag, OWNER_KEY_LEN);
	if (q->owner_tag && !q->shared_netns_scan && find_host_veth(p) < 0)
		return return_liveness_with_reason(p, LIVENESS_UNKNOWN,
						   "the host's interfaces cannot be read");
	if (q->owner_tag && q->netns_path)
		verdict->netns_state = check_netns_within_scope(p);
	if (verdict->netns_state == LIVENESS_NETNS_SAME) {
		set_liveness_reason(p, "its namespace %s exists", q->netns_path);
		return LIVENESS_ALIVE;
	}
	/* An unprivileged user cannot scan namespaces, but can see the host-side veth. */
	if (q->shared_netns_scan && q->netns_path &&
	    verdict->netns_state == LIVENESS_NETNS_UNPROVEN && find_host_veth(p) == 0 &&
	    verdict->has_tagged_interface)
		return return_liveness_with_reason(p, LIVENESS_ALIVE, "its interface exists");
	if (!verdict->has_tagged_interface && q->scope == LIVENESS_ALL_NETNS)
		r = find_attachment_in_any_netns(p);

	/* If there is a path, keep the reason why it is not the attachment's namespace. */
	if (verdict->has_tagged_interface && q->netns_path)
		return LIVENESS_ALIVE;
	if (verdict->has_tagged_interface)
		return return_liveness_with_reason(p, LIVENESS_ALIVE, "its interface exists");
	if (q->netns_path && verdict->netns_state == LIVENESS_NETNS_UNPROVEN)
		return LIVENESS_UNKNOWN;
	if (q->has_old_boot_id) {
		if (q->netns_path)
			return LIVENESS_DEAD;
		return return_liveness_with_reason(p, LIVENESS_DEAD, EARLIER_BOOT);
	}
	if (q->inconclusive_reason)
		return return_liveness_with_reason(p, LIVENESS_UNKNOWN, q->inconclusive_reason);
	if (r < 0)
		return return_liveness_with_reason(p, LIVENESS_UNKNOWN,
						   "not all namespaces can be searched");
	/* If the result shows one of our veth pairs, an interface without a tag is not its own. */
	if (p->has_address && !(q->result && attach_record_find_host_mac(q->owner_tag, q->result)))
		return return_liveness_with_reason(
			p, LIVENESS_UNKNOWN,
			"an interface created by a third-party plugin has its address");

	if (q->netns_path)
		return LIVENESS_DEAD;
	return return_liveness_with_reason(
		p, LIVENESS_DEAD, "no result is cached for it, and no interface has its owner tag");
}

enum liveness_state liveness_check(const struct liveness_query *q, struct liveness *ret)
{
	AUTO(liveness_probe_clear) struct probe p = { .query = q, .host_netns = -1 };

	p.verdict.state = decide_liveness(&p);
	if (ret)
		*ret = p.verdict;

	return p.verdict.state;
}

void liveness_remove_dead_record(const char *key, enum liveness_scope scope)
{
	AUTO(attach_record_clear) struct attach_record record = { 0 };
	struct liveness_query q = { .scope = scope, .owner_tag = key, .may_use_host_netns = true };

	if (!attach_record_read(key, &record))
		return;
	q.netns_path = record.netns;
	if (liveness_check(&q, NULL) == LIVENESS_DEAD)
		attach_record_remove(key);
}
