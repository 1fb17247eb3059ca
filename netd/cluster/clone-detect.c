/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * clone-detect - clone detection: two hosts with the same disk image, such as a VM and its clone
 *
 * Both have this node's key, and members follow whichever process started last.  So a node whose
 * address has changed since its disk was last in use checks with the others before it comes up:
 * they know whether the original host is alive.  If it is, it remains the member and the clone
 * stays down.  A host that has only moved is accepted as soon as its previous process is declared
 * dead.  Until MOVE_GRACE_MS have passed the two cannot be told apart, so neither is called a copy.
 */
#define LOG_AREA "cluster"

#include <errno.h>
#include <stdio.h>

#include "lib/base/err.h"
#include "netd/loop/sockaddr.h"
#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

#define CHECK_TIMEOUT_MS 5000	/* timeout for members that do not respond */
#define MOVE_GRACE_MS	 15000	/* how long a moved host's previous process may still seem alive */
#define HOLD_DOWN_MS	 600000 /* the original may be down this long for a reboot */
#define REPORT_MS	 600000 /* a clone is reported this long after its last attempt */

/* ---- on the clone ---------------------------------------------------------- */

static void record_check_result(struct clone_check *check, int errnum, ms_t now)
{
	check->state = errnum == EADDRINUSE ? CLONE_FOUND : CLONE_NONE;
	if (check->state != CLONE_FOUND)
		return;
	check->first_found_at = check->first_found_at ?: now;
	check->last_found_at = now;
}

static bool has_outlasted_grace(const struct clone_check *check)
{
	return check->last_found_at - check->first_found_at > MOVE_GRACE_MS;
}

static void on_clone_check_done(void *ctx, int r, const struct join_handshake_result *,
				const struct err *e)
{
	struct cluster *c = ctx;
	ms_t now = cluster_now_ms(c);

	record_check_result(&c->clone_check, r < 0 ? e->errnum : 0, now);
	if (!c->gossip && c->start_retry_at != MS_NEVER)
		c->start_retry_at = now;
}

/* Say why this node stays down: it is a copy, or that is not known yet.  Return: -EAGAIN. */
static int report_check_state(const struct cluster *c, const struct ip_addr *old_ip, struct err *e)
{
	const char *key = c->daemon->self.is_admitter
				  ? ", which also deletes this host's copy of the cluster key"
				  : "";
	char original_text[IP_STRLEN], own_text[IP_STRLEN];
	int r;

	if (!has_outlasted_grace(&c->clone_check))
		return err_msg(e, EAGAIN,
			       "this host's address has changed: asking the other nodes "
			       "whether an earlier host with this node's key still runs");
	r = err_msg(e, EAGAIN,
		    "another host runs with this node's key: the one at %s was there first, and "
		    "this one, at %s, has a copy of its disk",
		    ip_str(old_ip, original_text), ip_str(&c->gossip_source_ip, own_text));

	return err_advise_interrupting(
		e, r, LEAVES_CLUSTER, ". ",
		"Join this host as a new node, after removing /var/lib/heddle/netd%s", key);
}

int cluster_detect_clone(struct cluster *c, const struct ip_addr *old_ip,
			 const struct node_addr *members, size_t n, struct err *e)
{
	struct clone_check *check = &c->clone_check;
	ms_t now = cluster_now_ms(c);
	bool in_hold_down = has_outlasted_grace(check) && now - check->last_found_at < HOLD_DOWN_MS;

	if (check->state == CLONE_CHECKING && now >= check->deadline)
		record_check_result(check, join_refusal_errno(c->handshaker), now);
	if (check->state == CLONE_NONE && !in_hold_down) {
		join_handshake_cancel(c->handshaker);
		*check = (struct clone_check){ .started_at_new_address = true };
		return 0;
	}
	if (check->state != CLONE_CHECKING && check->state != CLONE_UNKNOWN) {
		check->state = CLONE_UNKNOWN; /* check again on the next retry */
		/* The engines wait for the verdict, so the retries do not back off before it. */
		if (!has_outlasted_grace(check))
			c->n_start_retries = 0;
		return report_check_state(c, old_ip, e);
	}
	if (check->state == CLONE_UNKNOWN &&
	    join_request_gossip_keys(c->handshaker, &c->daemon->self.keyring, members, n,
				     &c->gossip_source_ip, on_clone_check_done, e) == 0) {
		check->state = CLONE_CHECKING;
		check->deadline = now + CHECK_TIMEOUT_MS;
	}

	return report_check_state(c, old_ip, e);
}

const struct ip_addr *cluster_clone_original_address(const struct cluster *c)
{
	return has_outlasted_grace(&c->clone_check) ? &c->clone_check.old_address : NULL;
}

/* ---- on other members ------------------------------------------------------ */

void cluster_report_clone(struct cluster *c, const char *name, const struct node_addr *original,
			  const struct node_addr *clone)
{
	ms_t now = cluster_now_ms(c);
	struct clone_report *slot = &c->clone_reports[0];
	char original_text[IP_STRLEN], clone_text[IP_STRLEN];

	for (size_t i = 0; i < CLUSTER_CLONES; i++) {
		struct clone_report *report = &c->clone_reports[i];

		if (report->reported_at && ip_equal(&report->clone_ip, &clone->ip)) {
			slot = report;
			break;
		}
		if (report->reported_at < slot->reported_at)
			slot = report;
	}
	if (!slot->reported_at || !ip_equal(&slot->clone_ip, &clone->ip) ||
	    now - slot->reported_at > REPORT_MS)
		log_warning(
			"another host, at %s, runs with the key of node %s at %s, which was there "
			"first and stays a member: the other host has a copy of the node's disk, "
			"unless the node has just moved there",
			ip_str(&clone->ip, clone_text), name, ip_str(&original->ip, original_text));
	*slot = (struct clone_report){ .reported_at = now,
				       .original_ip = original->ip,
				       .clone_ip = clone->ip };
	snprintf(slot->name, sizeof(slot->name), "%s", name);
}

const struct profile *cluster_find_member_at_address(const struct cluster *c,
						     const struct ip_addr *ip,
						     const struct node_id *except)
{
	const struct members *members = gossip_members(c->gossip);

	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && m->state <= MEMBER_SUSPECT &&
		    ip_equal(&m->profile->addr.ip, ip) &&
		    !(except && node_id_equal(&m->profile->id, except)))
			return m->profile;
	}

	return nullptr;
}

json_t *cluster_cloned_nodes_json(const struct cluster *c)
{
	json_t *list = json_array();
	char original_text[IP_STRLEN], clone_text[IP_STRLEN];

	for (size_t i = 0; i < CLUSTER_CLONES; i++) {
		const struct clone_report *report = &c->clone_reports[i];

		if (report->reported_at && cluster_now_ms(c) - report->reported_at <= REPORT_MS &&
		    !cluster_find_member_at_address(c, &report->clone_ip, nullptr))
			json_array_append_new(
				list, json_pack("{s:s, s:s, s:s}", "name", report->name, "address",
						ip_str(&report->original_ip, original_text), "copy",
						ip_str(&report->clone_ip, clone_text)));
	}

	return list;
}
