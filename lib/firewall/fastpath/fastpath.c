/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fastpath - see fastpath.h. */
#include "lib/firewall/fastpath/fastpath.h"

#include <errno.h>
#include <linux/netlink.h>
#include <net/if_arp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/fastpath/fastpath-filters.h"
#include "lib/firewall/fastpath/fastpath-table.h"
#include "lib/firewall/fastpath/fastpath-tc.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sysctl.h"

#define BE_LIBERAL	   "net/netfilter/nf_conntrack_tcp_be_liberal"
#define IGNORE_INVALID_RST "net/netfilter/nf_conntrack_tcp_ignore_invalid_rst"

/* The lock's holder may be loading the programs.  netd, which only detaches them, cannot wait. */
#define LOAD_WAIT_MS   30000
#define DETACH_WAIT_MS 200

enum operation { RECONCILE_ALL, FLUSH_FLOWTABLE, PAUSE_FLOWTABLE };

struct fastpath_state {
	struct fastpath_table actual, wanted;
	struct nl *rtnl;
	struct link_list links;
	struct fastpath_filters filters;
};

static void fastpath_state_clear(struct fastpath_state *state)
{
	fastpath_table_clear(&state->actual);
	fastpath_table_clear(&state->wanted);
	nl_close(state->rtnl);
	link_list_clear(&state->links);
}

/* ---- conntrack ----------------------------------------------------------------------------- */

static bool is_sysctl_on(const char *name)
{
	char value[8];

	return sysctl_get(value, sizeof(value), "%s", name) == 0 && *value != '0';
}

/* Whether conntrack sees connections within @bridge.  ACLs turn that on for their bridge. */
static bool is_tracked(const struct link *bridge)
{
	return bridge->nf_call_iptables || is_sysctl_on("net/bridge/bridge-nf-call-iptables") ||
	       is_sysctl_on("net/bridge/bridge-nf-call-ip6tables");
}

enum fastpath_conntrack fastpath_check_conntrack(const struct link *bridge)
{
	if (is_tracked(bridge) && !is_sysctl_on(BE_LIBERAL))
		return CONNTRACK_CHECKS_WINDOWS;

	if (bridge->nf_call_iptables && !is_sysctl_on(IGNORE_INVALID_RST))
		return CONNTRACK_CHECKS_RST;
	return CONNTRACK_ALLOWS;
}

/* These sysctls relax conntrack for the whole host, so only "force" sets them. */
static void relax_conntrack(void)
{
	if (!is_sysctl_on(IGNORE_INVALID_RST))
		(void)host_setting_set(SETTING_TCP_IGNORE_INVALID_RST, NULL, "1", NULL);
	if (!is_sysctl_on(BE_LIBERAL))
		(void)host_setting_set(SETTING_TCP_BE_LIBERAL, NULL, "1", NULL);
}

/* ---- desired state ------------------------------------------------------------------------- */

static bool is_requested(const struct fastpath_request *req, const char *name)
{
	for (size_t i = 0; i < req->n_bridges; i++)
		if (strcmp(req->bridges[i], name) == 0)
			return true;

	return false;
}

static enum fastpath_mode get_mode(const struct fastpath_table *t, const char *name)
{
	if (ifname_list_contains(&t->forced_bridges, name))
		return FASTPATH_FORCED;
	if (ifname_list_contains(&t->bridges, name))
		return FASTPATH_ENABLED;
	return FASTPATH_DISABLED;
}

static void derive_modes_and_devices(struct fastpath_state *state,
				     const struct fastpath_request *req)
{
	for (struct link *l = state->links.list; l < state->links.list + state->links.count; l++) {
		const bool requested = is_requested(req, l->name);
		const enum fastpath_mode mode = requested ? req->mode
							  : get_mode(&state->actual, l->name);

		l->nf_call_iptables |= requested && req->has_acls;
		if (mode != FASTPATH_DISABLED)
			ifname_list_add(&state->wanted.bridges, l->name);
		if (mode == FASTPATH_FORCED)
			ifname_list_add(&state->wanted.forced_bridges, l->name);
		if (!l->master && l->flags & IFF_UP && l->type == ARPHRD_ETHER &&
		    strcmp(l->name, RULESET_MESH) != 0)
			ifname_list_add(&state->wanted.flowtable_devices, l->name);
	}
}

/*
 * Offloaded connections never pass a rule again, so even "force" leaves the flowtable off beside
 * NetworkPolicies and the chain admin.
 */
static void derive_flowtable(struct fastpath_state *state, struct fastpath_request *req)
{
	struct fastpath_table *t = &state->wanted;
	const struct ifname_list *users;

	req->kernel_lacks_flowtables |= state->actual.kernel_lacks_flowtables;
	t->kernel_lacks_flowtables = req->kernel_lacks_flowtables && t->bridges.count > 0;
	t->flowtable_only_if_forced = state->filters.kinds & FILTERS_FLOWTABLE;
	if (t->flowtable_only_if_forced)
		snprintf(req->flowtable_off_reason, sizeof(req->flowtable_off_reason),
			 "%s may need to see every packet", state->filters.chain_name);
	else if (req->kernel_lacks_flowtables)
		snprintf(req->flowtable_off_reason, sizeof(req->flowtable_off_reason),
			 "this kernel has no flowtables");
	if (req->kernel_lacks_flowtables || state->filters.kinds & FILTER_OWN)
		return;
	users = t->flowtable_only_if_forced ? &t->forced_bridges : &t->bridges;
	for (size_t i = 0; i < users->count && t->flowtable_mode == FLOWTABLE_OFF; i++)
		if (ifname_list_contains(&t->flowtable_devices, users->list[i]))
			t->flowtable_mode = is_sysctl_on(IGNORE_INVALID_RST)
						    ? FLOWTABLE_ON
						    : FLOWTABLE_WITHOUT_TCP;
}

/* Return: 1, 0 if there is nothing to do, or a negative errno. */
static int read_fastpath_state(struct nl *nft, struct fastpath_request *req, enum operation op,
			       struct fastpath_state *state, struct err *e)
{
	int r = fastpath_table_read(nft, &state->actual, e);

	if (r < 0 || (op != RECONCILE_ALL && state->actual.flowtable_mode == FLOWTABLE_OFF))
		return r;
	r = nl_open(NETLINK_ROUTE, &state->rtnl, e);
	if (r < 0)
		return r;
	/* After `nft flush ruleset` there are programs without a table. */
	if (req->mode == FASTPATH_DISABLED &&
	    fastpath_table_matches(&state->actual, &state->wanted) &&
	    !fastpath_tc_has_any_clsact(state->rtnl))
		return 0;
	r = fastpath_find_packet_filters(nft, &state->filters, e);
	if (r < 0)
		return r;
	r = link_list_all(state->rtnl, &state->links, e);
	if (r < 0)
		return r;
	derive_modes_and_devices(state, req);
	if (op != PAUSE_FLOWTABLE)
		derive_flowtable(state, req);

	return 1;
}

/* ---- changes ------------------------------------------------------------------------------- */

static int reconcile_programs(const struct fastpath_state *state, struct fastpath_request *req,
			      struct err *e)
{
	AUTO_FREE struct fastpath_tc_bridge *list =
		xcalloc(state->wanted.bridges.count + 1, sizeof(*list));
	struct fastpath_tc_request rq = { .bridges = list,
					  .loader_path = req->loader_path,
					  .only_port = req->new_bridge_port,
					  .dry_run = req->dry_run };
	char plugin[PATH_MAX];
	int r;

	for (const struct link *l = state->links.list; l < state->links.list + state->links.count;
	     l++) {
		const enum fastpath_mode mode = strcmp(l->kind, "bridge") == 0
							? get_mode(&state->wanted, l->name)
							: FASTPATH_DISABLED;

		if (mode == FASTPATH_FORCED)
			list[rq.n_bridges++] = (struct fastpath_tc_bridge){ l, true, true };
		else if (mode == FASTPATH_ENABLED && !(state->filters.kinds & FILTERS_NEIGHBOURS) &&
			 fastpath_check_conntrack(l) == CONNTRACK_ALLOWS)
			list[rq.n_bridges++] = (struct fastpath_tc_bridge){
				l, !fastpath_tc_has_conflicting_plugin(req->cni_path, plugin),
				!(state->filters.kinds & FILTER_LOCAL)
			};
	}
	r = fastpath_tc_reconcile(state->rtnl, &state->links, &rq, e);
	if (!*req->first_difference_text)
		memcpy(req->first_difference_text, rq.first_difference_text,
		       sizeof(req->first_difference_text));
	for (size_t i = 0; i < rq.n_bridges && !req->dry_run; i++)
		if (list[i].has_programs && is_tracked(list[i].link) &&
		    get_mode(&state->wanted, list[i].link->name) == FASTPATH_FORCED)
			relax_conntrack();

	return r;
}

static int reconcile_table(struct nl *nft, uint32_t genid, const struct fastpath_state *state,
			   struct fastpath_request *req, enum operation op, struct err *e)
{
	const bool differs = !fastpath_table_matches(&state->actual, &state->wanted);
	int r = 0;

	if (differs && !*req->first_difference_text)
		snprintf(req->first_difference_text, sizeof(req->first_difference_text), "%s",
			 state->wanted.flowtable_mode == FLOWTABLE_OFF &&
					 state->actual.flowtable_mode != FLOWTABLE_OFF
				 ? "the flowtable is on, and must be off"
				 : "the table " FASTPATH_TABLE " is outdated");
	if (req->dry_run)
		return 0;
	if (differs || op != RECONCILE_ALL)
		r = fastpath_table_replace(nft, genid, &state->wanted, e);
	/* Only now is it known that the kernel has flowtables, and so that the sysctl is of use. */
	if (r == 0 && state->wanted.flowtable_mode == FLOWTABLE_WITHOUT_TCP &&
	    state->wanted.forced_bridges.count > 0 &&
	    host_setting_set(SETTING_TCP_IGNORE_INVALID_RST, NULL, "1", NULL) == 0 &&
	    is_sysctl_on(IGNORE_INVALID_RST))
		return -ERESTART;

	return r;
}

/* Return: the flowtable's new state; for PAUSE_FLOWTABLE, whether there was one; or an errno. */
static int try_reconcile(struct nl *nft, struct fastpath_request *req, enum operation op,
			 struct err *e)
{
	AUTO(fastpath_state_clear) struct fastpath_state state = { 0 };
	uint32_t genid;
	int r;

	snprintf(req->flowtable_off_reason, sizeof(req->flowtable_off_reason), "no network has it");
	r = nft_get_genid(nft, &genid, e);
	if (r < 0)
		return r;
	r = read_fastpath_state(nft, req, op, &state, e);
	if (r <= 0)
		return r;
	r = reconcile_table(nft, genid, &state, req, op, e);
	if (r < 0)
		return r;
	if (op == RECONCILE_ALL) {
		r = reconcile_programs(&state, req, e);
		if (r < 0)
			return r;
	}

	return op == PAUSE_FLOWTABLE ? 1 : (int)state.wanted.flowtable_mode;
}

static int reconcile_with_retries(struct nl *nft, struct fastpath_request *req, enum operation op,
				  struct err *e)
{
	int r = -ERESTART, tries = 0, n_unsupported_errors = 0;

	while (nft_should_retry(&r, &tries, e) || n_unsupported_errors) {
		r = try_reconcile(nft, req, op, e);
		/* An interface that was deleted since it was listed gives ENOENT, too. */
		n_unsupported_errors = (r == -ENOENT || r == -EOPNOTSUPP) &&
						       !req->kernel_lacks_flowtables
					       ? n_unsupported_errors + 1
					       : 0;
		req->kernel_lacks_flowtables |= n_unsupported_errors > 2;
	}

	return r;
}

/* tc has no transactions, hence the lock.  Without it, the next reconciliation corrects a race. */
int fastpath_reconcile(struct nl *nft, struct fastpath_request *req, struct err *e)
{
	const int wait_ms = req->loader_path ? LOAD_WAIT_MS : DETACH_WAIT_MS;
	int lock = -1, r;

	if (!req->dry_run)
		lock = lock_acquire(FASTPATH_LOADER, wait_ms);
	r = reconcile_with_retries(nft, req, RECONCILE_ALL, e);

	cleanup_fd(&lock);

	return r;
}

int fastpath_unset_mode(struct nl *nft, const char *bridge, struct err *e)
{
	struct fastpath_request req = { .bridges = &bridge,
					.n_bridges = 1,
					.mode = FASTPATH_DISABLED };
	int r = fastpath_reconcile(nft, &req, e);

	return r < 0 ? r : 0;
}

int fastpath_flush_flowtable(struct nl *nft, struct err *e)
{
	int r = reconcile_with_retries(nft, &(struct fastpath_request){ .n_bridges = 0 },
				       FLUSH_FLOWTABLE, e);

	return r < 0 ? r : 0;
}

int fastpath_pause_flowtable(struct nl *nft, struct err *e)
{
	return reconcile_with_retries(nft, &(struct fastpath_request){ .n_bridges = 0 },
				      PAUSE_FLOWTABLE, e);
}

/* ---- queries ------------------------------------------------------------------------------- */

bool fastpath_is_in_use(void)
{
	AUTO(fastpath_table_clear) struct fastpath_table t = { 0 };
	AUTO(nl_closep) struct nl *nft = NULL;

	return nl_open(NETLINK_NETFILTER, &nft, NULL) == 0 &&
	       (fastpath_table_read(nft, &t, NULL) == -EINTR || t.bridges.count > 0);
}

static int check_programs(const struct fastpath_request *req, struct err *e)
{
	AUTO(nl_closep) struct nl *route_nl = NULL;
	enum fastpath_programs programs;
	char plugin[PATH_MAX];
	struct link link;
	int r;

	r = nl_open(NETLINK_ROUTE, &route_nl, e);
	if (r < 0)
		return r;
	r = link_find(route_nl, req->bridges[0], &link, e);
	if (r <= 0)
		return r;
	programs = fastpath_tc_get_programs(route_nl, link.index, req->loader_path);
	if (programs == PROGRAMS_NONE)
		return 0;
	if (req->mode == FASTPATH_DISABLED)
		return err_difference(e, ERR_CHECK_ATTACHMENT,
				      "%s has the BPF programs of fastpath, which is off",
				      link.name);
	if (programs == PROGRAMS_OUTDATED)
		return err_difference(e, ERR_CHECK_ATTACHMENT,
				      "%s has the BPF programs of another build of heddle",
				      link.name);
	if (req->new_bridge_port && *req->new_bridge_port &&
	    link_find(route_nl, req->new_bridge_port, &link, NULL) > 0 &&
	    fastpath_tc_port_lacks_programs(route_nl, &link) &&
	    (req->mode == FASTPATH_FORCED ||
	     !fastpath_tc_has_conflicting_plugin(req->cni_path, plugin)))
		return err_difference(e, ERR_CHECK_ATTACHMENT,
				      "%s lacks the BPF programs of fastpath", link.name);

	return 0;
}

int fastpath_check(struct nl *nft, const struct fastpath_request *req, struct err *e)
{
	static const char *const mode_names[] = { [FASTPATH_DISABLED] = "false",
						  [FASTPATH_ENABLED] = "true",
						  [FASTPATH_FORCED] = "force" };
	const int mode = fastpath_table_get_mode(nft, req->bridges[0], e);

	/* The iptables backend works on a kernel without nftables. */
	if (mode < 0)
		return req->mode == FASTPATH_DISABLED ? 0 : mode;
	if (mode != (int)req->mode)
		return err_difference(e, ERR_CHECK_ATTACHMENT,
				      "fastpath is %s for %s, and should be %s", mode_names[mode],
				      req->bridges[0], mode_names[req->mode]);

	return check_programs(req, e);
}
