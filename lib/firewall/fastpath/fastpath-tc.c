/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fastpath-tc - see fastpath-tc.h. */
#include "lib/firewall/fastpath/fastpath-tc.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/rtnetlink.h>
#include <net/if_arp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/hash-table.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/base/build-id.h"
#include "lib/cni/exec.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/tc.h"

#define FOREIGN_QDISC "-foreign-qdisc"
#define BUILD_SIZE    sizeof("01234567")
#define NAME_SIZE     (sizeof(FASTPATH_LOADER FOREIGN_QDISC) + BUILD_SIZE)
#define PRIORITY      0xfff0u
#define STORAGE_CHAIN 104

/* A filter's handle is its slot + 1.  The slot is the program's number, + HELD on a bridge. */
#define HELD  FASTPATH_PROGRAMS
#define SLOTS (2 * FASTPATH_PROGRAMS)

/* ---- one interface's filters --------------------------------------------------------------- */

struct filters {
	uint32_t prog_ids[SLOTS]; /* of programs; 0: none */
	char build[BUILD_SIZE];	  /* of the held programs; "" if it is not known */
	bool has_own_filter, has_foreign_qdisc;
	bool has_any; /* of any tool */
};

static struct nlmsghdr *put_tc_request(struct nl *nl, uint16_t type, uint16_t flags, int index,
				       uint32_t parent)
{
	struct nlmsghdr *req = nl_put(nl, type, flags, "tc filters of interface number %d", index);
	struct tcmsg *tcm = mnl_nlmsg_put_extra_header(req, sizeof(*tcm));

	*tcm = (struct tcmsg){ .tcm_ifindex = index, .tcm_parent = TC_H_MAKE(TC_H_CLSACT, parent) };

	return req;
}

static int commit_clsact_qdisc(struct nl *nl, uint16_t type, uint16_t flags, int index,
			       struct err *e)
{
	struct nlmsghdr *req = put_tc_request(nl, type, flags, index, TC_H_CLSACT);

	((struct tcmsg *)mnl_nlmsg_get_payload(req))->tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0);
	mnl_attr_put_strz(req, TCA_KIND, "clsact");

	return nl_commit(nl, e);
}

/* Add or replace a filter; with a negative @fd, delete it. */
static void put_tc_bpf_filter(struct nl *nl, int index, unsigned int slot, int fd, const char *name)
{
	struct nlmsghdr *req =
		put_tc_request(nl, fd < 0 ? RTM_DELTFILTER : RTM_NEWTFILTER,
			       fd < 0 ? 0 : NLM_F_CREATE, index,
			       slot < HELD && slot % 2 ? TC_H_MIN_EGRESS : TC_H_MIN_INGRESS);
	struct tcmsg *tcm = mnl_nlmsg_get_payload(req);
	struct nlattr *options;

	tcm->tcm_handle = slot + 1;
	tcm->tcm_info = TC_H_MAKE(PRIORITY << 16, htons(ETH_P_ALL));
	mnl_attr_put_strz(req, TCA_KIND, "bpf");
	mnl_attr_put_u32(req, TCA_CHAIN, slot < HELD ? 0 : STORAGE_CHAIN);
	if (fd < 0)
		return;
	options = mnl_attr_nest_start(req, TCA_OPTIONS);
	mnl_attr_put_u32(req, TCA_BPF_FD, (uint32_t)fd);
	mnl_attr_put_strz(req, TCA_BPF_NAME, name);
	mnl_attr_put_u32(req, TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
	mnl_attr_put_u32(req, TCA_BPF_FLAGS_GEN, TCA_CLS_FLAGS_SKIP_HW);
	mnl_attr_nest_end(req, options);
}

static int parse_tc_bpf_filter(const struct nlmsghdr *nlh, void *data)
{
	const struct tcmsg *tcm = mnl_nlmsg_get_payload(nlh);
	struct bpf_options {
		char name[NAME_SIZE];
		uint32_t id;
	} bpf = { "", 0 };
	static const struct nl_field fields[] = {
		NL_FIELD(TCA_BPF_NAME, NL_STR, struct bpf_options, name),
		NL_FIELD(TCA_BPF_ID, NL_NUMBER, struct bpf_options, id),
		{ 0 },
	};
	const struct nlattr *attr;
	struct filters *f = data;

	f->has_any = true;
	mnl_attr_for_each(attr, nlh, sizeof(*tcm))
		if (mnl_attr_get_type(attr) == TCA_OPTIONS)
			nl_nest_store_fields(attr, fields, &bpf);
	if (strncmp(bpf.name, FASTPATH_LOADER, strlen(FASTPATH_LOADER)) != 0 ||
	    tcm->tcm_handle - 1 >= SLOTS)
		return 0;
	f->prog_ids[tcm->tcm_handle - 1] = bpf.id;
	f->has_own_filter = true;
	f->has_foreign_qdisc |= strstr(bpf.name, FOREIGN_QDISC) != NULL;
	if (tcm->tcm_handle - 1 >= HELD &&
	    sscanf(bpf.name, FASTPATH_LOADER "-%8[0-9a-f]", f->build) != 1)
		*f->build = '\0';

	return 0;
}

static struct filters get_filters(struct nl *nl, int index)
{
	static const uint32_t parents[] = { TC_H_MIN_INGRESS, TC_H_MIN_EGRESS };
	struct filters f = { .has_any = false };

	for (size_t i = 0; i < ARRAY_SIZE(parents); i++) {
		(void)put_tc_request(nl, RTM_GETTFILTER, NLM_F_DUMP, index, parents[i]);
		if (nl_query(nl, parse_tc_bpf_filter, &f, NULL) < 0)
			f.has_any = true;
	}

	return f;
}

/*
 * Add or replace the filters in @n slots from @first.  Another tool's ingress qdisc is left alone: it
 * would run egress filters on incoming packets.
 */
static int set_filters(struct nl *nl, int index, unsigned int first, unsigned int n,
		       const int fds[], const char *build, struct err *e)
{
	int r = commit_clsact_qdisc(nl, RTM_NEWQDISC, NLM_F_CREATE | NLM_F_EXCL, index, e);
	bool is_foreign = false;
	char name[NAME_SIZE];

	if (r == -EEXIST && tc_get_ingress(nl, index, NULL) == TC_CLSACT) {
		const struct filters old = get_filters(nl, index);

		is_foreign = !old.has_own_filter || old.has_foreign_qdisc;
	} else if (r < 0) {
		return r;
	}
	snprintf(name, sizeof(name), FASTPATH_LOADER "-%.8s%s", build,
		 is_foreign ? FOREIGN_QDISC : "");
	for (unsigned int i = 0; i < n; i++)
		put_tc_bpf_filter(nl, index, first + i, fds[i], name);

	return nl_commit(nl, e);
}

/* As set_filters(), with the programs that a bridge holds.  Return: whether that succeeded. */
static bool copy_filters(struct nl *nl, int index, unsigned int first, unsigned int n,
			 const struct filters *bridge_filters)
{
	int fds[FASTPATH_PROGRAMS];
	unsigned int opened = 0;
	bool is_done;

	for (; opened < n; opened++) {
		union bpf_attr attr = {
			.prog_id = bridge_filters->prog_ids[HELD + first % HELD + opened]
		};

		fds[opened] = (int)syscall(SYS_bpf, BPF_PROG_GET_FD_BY_ID, &attr,
					   offsetof(union bpf_attr, next_id));
		if (fds[opened] < 0)
			break;
	}
	is_done = opened == n &&
		  set_filters(nl, index, first, n, fds, bridge_filters->build, NULL) == 0;
	while (opened > 0)
		close(fds[--opened]);

	return is_done;
}

static bool has_same_programs(const struct filters *f, unsigned int first, unsigned int n,
			      const struct filters *bridge_filters)
{
	return memcmp(f->prog_ids + first, bridge_filters->prog_ids + HELD + first % HELD,
		      n * sizeof(*f->prog_ids)) == 0;
}

static unsigned int count_programs(const struct filters *f, unsigned int first, unsigned int n)
{
	unsigned int count = 0;

	for (unsigned int slot = first; slot < first + n; slot++)
		count += f->prog_ids[slot] != 0;

	return count;
}

/* A clsact qdisc that heddle has added is deleted with its last filter. */
static void remove_filters(struct nl *nl, int index, unsigned int first, unsigned int n,
			   const struct filters *f)
{
	for (unsigned int slot = first; slot < first + n; slot++)
		if (f->prog_ids[slot])
			put_tc_bpf_filter(nl, index, slot, -1, NULL);
	(void)nl_commit(nl, NULL);
	if (!f->has_foreign_qdisc && !get_filters(nl, index).has_any)
		(void)commit_clsact_qdisc(nl, RTM_DELQDISC, 0, index, NULL);
}

int fastpath_tc_attach_to_bridge(struct nl *route_nl, int bridge, const char *build,
				 const int fds[FASTPATH_PROGRAMS], struct err *e)
{
	return set_filters(route_nl, bridge, HELD, HELD, fds, build, e);
}

/* ---- the loader ---------------------------------------------------------------------------- */

/* The first page of a program has its build ID.  @ret is "" without a loader. */
static void read_loader_build(const char *loader, char ret[BUILD_SIZE])
{
	AUTO_FD int fd = -1;
	char page[4096];
	ssize_t len = 0;

	if (loader)
		fd = open(loader, O_RDONLY | O_CLOEXEC);
	if (fd >= 0)
		len = read(fd, page, sizeof(page));
	*ret = '\0';
	if (len > 0)
		snprintf(ret, BUILD_SIZE, "%08x", hash_table_fnv1a(page, (size_t)len));
}

static enum fastpath_programs classify_programs(const struct filters *f, const char *build)
{
	const unsigned int n = count_programs(f, HELD, HELD);

	if (n == 0)
		return PROGRAMS_NONE;

	if (n == HELD && (!*build || strcmp(f->build, build) == 0))
		return PROGRAMS_CURRENT;
	return PROGRAMS_OUTDATED;
}

enum fastpath_programs fastpath_tc_get_programs(struct nl *route_nl, int bridge, const char *loader)
{
	const struct filters f = get_filters(route_nl, bridge);
	char build[BUILD_SIZE];

	read_loader_build(f.has_own_filter ? loader : NULL, build);

	return classify_programs(&f, build);
}

static bool has_loader_failed(const char *loader)
{
	struct stat error, program;

	return stat(FASTPATH_ERROR_FILE, &error) == 0 &&
	       (stat(loader, &program) < 0 || program.st_ctime <= error.st_mtime);
}

static void run_loader(const char *loader, const char *bridge, const char *build)
{
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	const int r = subprocess_run((const char *const[]){ loader, bridge, build, NULL }, "",
				     &result, NULL);
	AUTO_FD int fd = -1;

	if (r == -ENOENT || (r == 0 && result.status == 1))
		fd = open(FASTPATH_ERROR_FILE, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
	else if (r == 0 && result.status == 0)
		(void)unlink(FASTPATH_ERROR_FILE);
	if (fd >= 0)
		dprintf(fd, "%s",
			r == 0 ? result.stderr_text
			       : "heddle-fastpath is not installed: building it needs clang and "
				 "libbpf\n");
}

bool fastpath_tc_has_conflicting_plugin(const char *cni_path, char ret[PATH_MAX])
{
	AUTO_FD int fd = -1;

	if (!cni_path || exec_find_plugin(cni_path, "bandwidth", ret) < 0)
		return false;
	fd = open(ret, O_RDONLY | O_CLOEXEC);

	return fd < 0 || !is_heddle_binary(fd);
}

/* ---- qdiscs -------------------------------------------------------------------------------- */

enum qdisc_kind { QDISC_CLSACT = 1, QDISC_INGRESS = 2, QDISC_ROOT = 4 };

/* All qdiscs but noqueue.  One dump tells which interfaces can have filters at all. */
struct qdisc_list {
	struct qdisc {
		int index;
		enum qdisc_kind kind;
	} *list;
	size_t count, capacity;
};

static void qdisc_list_clear(struct qdisc_list *q)
{
	free(q->list);
}

static int parse_qdisc(const struct nlmsghdr *nlh, void *data)
{
	const struct tcmsg *tcm = mnl_nlmsg_get_payload(nlh);
	struct qdisc_list *q = data;
	const struct nlattr *attr;
	const char *kind = "";

	mnl_attr_for_each(attr, nlh, sizeof(*tcm))
		if (mnl_attr_get_type(attr) == TCA_KIND)
			kind = mnl_attr_get_str(attr);
	if (strcmp(kind, "noqueue") == 0)
		return 0;
	q->list = array_grow(q->list, q->count, &q->capacity, sizeof(*q->list));
	if (strcmp(kind, "clsact") == 0)
		q->list[q->count++] = (struct qdisc){ tcm->tcm_ifindex, QDISC_CLSACT };
	else if (tcm->tcm_parent == TC_H_INGRESS)
		q->list[q->count++] = (struct qdisc){ tcm->tcm_ifindex, QDISC_INGRESS };
	else
		q->list[q->count++] = (struct qdisc){ tcm->tcm_ifindex, QDISC_ROOT };

	return 0;
}

static int list_qdiscs(struct nl *nl, struct qdisc_list *ret, struct err *e)
{
	(void)mnl_nlmsg_put_extra_header(nl_put(nl, RTM_GETQDISC, NLM_F_DUMP, "list the qdiscs"),
					 sizeof(struct tcmsg));

	return nl_query(nl, parse_qdisc, ret, e);
}

/* Whether the interface @index, or any interface for 0, has one of the qdiscs in @kinds. */
static bool has_qdisc(const struct qdisc_list *q, int index, unsigned int kinds)
{
	for (size_t i = 0; i < q->count; i++)
		if ((!index || q->list[i].index == index) && q->list[i].kind & kinds)
			return true;

	return false;
}

bool fastpath_tc_has_any_clsact(struct nl *route_nl)
{
	AUTO(qdisc_list_clear) struct qdisc_list q = { 0 };

	return list_qdiscs(route_nl, &q, NULL) < 0 || has_qdisc(&q, 0, QDISC_CLSACT);
}

/* ---- reconciliation ------------------------------------------------------------------------ */

struct tc_sync {
	struct nl *nl;
	const struct link_list *links;
	struct fastpath_tc_request *rq;
	struct qdisc_list qdiscs;
	char build[BUILD_SIZE];
	/* All bridges share one set of programs, since they share the uplink. */
	struct filters bridge_filters;
};

static void tc_sync_clear(struct tc_sync *sync)
{
	qdisc_list_clear(&sync->qdiscs);
}

static bool is_bridge(const struct link *l)
{
	return strcmp(l->kind, "bridge") == 0;
}

static bool is_container_port(const struct link *l)
{
	return strcmp(l->kind, "veth") == 0 && is_heddle_ifname(l->name);
}

bool fastpath_tc_port_lacks_programs(struct nl *route_nl, const struct link *port)
{
	struct filters bridge_filters, f;

	if (!is_container_port(port) || !port->master)
		return false;
	bridge_filters = get_filters(route_nl, port->master);
	f = get_filters(route_nl, port->index);

	return bridge_filters.has_own_filter &&
	       !has_same_programs(&f, PORT_INGRESS, 2, &bridge_filters) &&
	       tc_get_ingress(route_nl, port->index, NULL) != TC_INGRESS;
}

static struct filters get_link_filters(const struct tc_sync *sync, const struct link *l)
{
	if (!has_qdisc(&sync->qdiscs, l->index, QDISC_CLSACT))
		return (struct filters){ .has_any = false };
	return get_filters(sync->nl, l->index);
}

static void record_change(struct tc_sync *sync, const struct link *l, const char *what)
{
	if (!*sync->rq->first_difference_text)
		snprintf(sync->rq->first_difference_text, sizeof(sync->rq->first_difference_text),
			 "%s %s", l->name, what);
}

static void record_attachment(struct tc_sync *sync, const struct link *l, const struct filters *old)
{
	record_change(sync, l,
		      old->has_own_filter ? "has outdated BPF programs" : "lacks the BPF programs");
}

static void detach_link(struct tc_sync *sync, const struct link *l, unsigned int first,
			unsigned int n)
{
	const struct filters f = get_link_filters(sync, l);

	if (count_programs(&f, first, n) == 0)
		return;
	record_change(sync, l, "has BPF programs that must be off");
	if (!sync->rq->dry_run)
		remove_filters(sync->nl, l->index, first, n, &f);
}

/* For a port or an uplink. */
static void attach_link(struct tc_sync *sync, const struct link *l, unsigned int first)
{
	const struct filters f = get_link_filters(sync, l);

	if (!has_same_programs(&f, first, 2, &sync->bridge_filters) &&
	    !has_qdisc(&sync->qdiscs, l->index, QDISC_INGRESS) &&
	    (sync->rq->dry_run ||
	     copy_filters(sync->nl, l->index, first, 2, &sync->bridge_filters)))
		record_attachment(sync, l, &f);
}

/* Return: whether @bridge holds the current programs afterwards. */
static bool load_or_share_programs(struct tc_sync *sync, const struct link *bridge)
{
	struct filters f;

	if (has_qdisc(&sync->qdiscs, bridge->index, QDISC_INGRESS))
		return false;
	if (sync->bridge_filters.has_own_filter)
		return sync->rq->dry_run ||
		       copy_filters(sync->nl, bridge->index, HELD, HELD, &sync->bridge_filters);
	if (has_loader_failed(sync->rq->loader_path))
		return false;
	if (sync->rq->dry_run)
		return true;
	run_loader(sync->rq->loader_path, bridge->name, sync->build);
	f = get_filters(sync->nl, bridge->index);
	if (classify_programs(&f, sync->build) == PROGRAMS_CURRENT)
		sync->bridge_filters = f;

	return sync->bridge_filters.has_own_filter;
}

static struct fastpath_tc_bridge *find_requested_bridge(const struct tc_sync *sync, int index)
{
	for (size_t i = 0; i < sync->rq->n_bridges; i++)
		if (sync->rq->bridges[i].link->index == index)
			return &sync->rq->bridges[i];

	return NULL;
}

static void reconcile_bridge(struct tc_sync *sync, const struct link *bridge)
{
	struct fastpath_tc_bridge *want = find_requested_bridge(sync, bridge->index);
	const bool attaches = want && want->may_get_new_tc_filters && sync->rq->loader_path;
	const struct filters f = get_link_filters(sync, bridge);
	const enum fastpath_programs old_programs = classify_programs(&f, sync->build);
	bool is_active = want && old_programs == PROGRAMS_CURRENT;
	bool has_changed = old_programs != PROGRAMS_NONE && !is_active;

	if (attaches && !(is_active && has_same_programs(&f, HELD, HELD, &sync->bridge_filters))) {
		is_active = load_or_share_programs(sync, bridge);
		has_changed = is_active || old_programs != PROGRAMS_NONE;
		if (is_active)
			record_attachment(sync, bridge, &f);
	}
	for (const struct link *l = sync->links->list; l < sync->links->list + sync->links->count;
	     l++) {
		if (l->master != bridge->index || !is_container_port(l) ||
		    (!has_changed && sync->rq->only_port &&
		     strcmp(l->name, sync->rq->only_port) != 0))
			continue;
		if (!is_active)
			detach_link(sync, l, PORT_INGRESS, 2);
		else if (attaches)
			attach_link(sync, l, PORT_INGRESS);
	}
	if (!is_active && old_programs != PROGRAMS_NONE)
		detach_link(sync, bridge, HELD, HELD);
	if (want)
		want->has_programs = is_active;
}

/* The Ethernet interface with the VXLAN device's IPv4 address, or 0. */
static int find_vxlan_uplink(struct nl *nl, const struct link_list *links, const struct link *vxlan)
{
	AUTO(addr_list_clear) struct addr_list addrs = { 0 };

	if (vxlan->vxlan.local.family != AF_INET || addr_list_all(nl, 0, &addrs, NULL) < 0)
		return 0;
	for (const struct addr *a = addrs.list; a < addrs.list + addrs.count; a++)
		for (size_t i = 0; ip_equal(&a->net.addr, &vxlan->vxlan.local) && i < links->count;
		     i++)
			if (links->list[i].index == a->ifindex &&
			    links->list[i].type == ARPHRD_ETHER)
				return a->ifindex;

	return 0;
}

/* What the overlays on an interface ask for; the highest value wins. */
enum uplink_vote { UPLINK_UNUSED, UPLINK_KEEP, UPLINK_ATTACH, UPLINK_DETACH };

static enum uplink_vote get_uplink_vote(const struct tc_sync *sync, const struct link *vxlan)
{
	const struct fastpath_tc_bridge *bridge = find_requested_bridge(sync, vxlan->master);

	if (!bridge || !bridge->has_programs)
		return UPLINK_UNUSED;
	/* Redirected packets would skip the VXLAN device's qdiscs and filters, such as a rate limit. */
	if (!bridge->may_bypass_uplink_rules || has_qdisc(&sync->qdiscs, vxlan->index, ~0u))
		return UPLINK_DETACH;

	if (bridge->may_get_new_tc_filters && sync->rq->loader_path)
		return UPLINK_ATTACH;
	return UPLINK_KEEP;
}

static void reconcile_uplinks(struct tc_sync *sync)
{
	const struct link *links = sync->links->list;
	AUTO_FREE enum uplink_vote *votes = xcalloc(sync->links->count + 1, sizeof(*votes));

	for (const struct link *l = links; l < links + sync->links->count; l++) {
		const enum uplink_vote vote =
			strcmp(l->kind, "vxlan") == 0 ? get_uplink_vote(sync, l) : UPLINK_UNUSED;
		const int uplink =
			vote == UPLINK_UNUSED ? 0 : find_vxlan_uplink(sync->nl, sync->links, l);

		for (size_t i = 0; uplink && i < sync->links->count; i++)
			if (links[i].index == uplink && vote > votes[i])
				votes[i] = vote;
	}
	for (size_t i = 0; i < sync->links->count; i++) {
		if (is_container_port(&links[i]))
			continue;
		if (votes[i] == UPLINK_ATTACH)
			attach_link(sync, &links[i], UPLINK_INGRESS);
		else if (votes[i] != UPLINK_KEEP)
			detach_link(sync, &links[i], UPLINK_INGRESS, 2);
	}
}

int fastpath_tc_reconcile(struct nl *route_nl, const struct link_list *links,
			  struct fastpath_tc_request *rq, struct err *e)
{
	AUTO(tc_sync_clear) struct tc_sync sync = { .nl = route_nl, .links = links, .rq = rq };
	int r = list_qdiscs(route_nl, &sync.qdiscs, e);

	if (r < 0)
		return r;
	read_loader_build(rq->loader_path, sync.build);
	for (size_t i = 0; i < rq->n_bridges && !sync.bridge_filters.has_own_filter; i++) {
		const struct filters f = get_link_filters(&sync, rq->bridges[i].link);

		if (classify_programs(&f, sync.build) == PROGRAMS_CURRENT)
			sync.bridge_filters = f;
	}
	for (const struct link *l = links->list; l < links->list + links->count; l++)
		if (is_bridge(l))
			reconcile_bridge(&sync, l);
	reconcile_uplinks(&sync);

	return 0;
}
