/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conntrack_filter_test - a flush deletes the same entries whether the kernel applies, ignores or
 * refuses its filters, and on a busy host it does not receive the other entries
 */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/conntrack/conntrack.h"
#include "lib/firewall/ports/conntrack-port-flush.h"
#include "lib/firewall/ports/dnat.h"
#include "netd/plane/services/private.h"
#include "tests/unit/lab.h"

#define HOST4	"127.0.0.1"
#define HOST6	"::1"
#define CLIENT4 "192.0.2.1"
#define CLIENT6 "2001:db8::1"
#define OWN4	"10.48.0.3"
#define OWN6	"fd00::3"
#define OTHER4	"10.48.0.2"
#define OTHER6	"fd00::2"
#define VIP4	"10.48.0.50"
#define VIP6	"fd00::50"

#define FIRST_FILLER_PORT 1024
#define FEW_BYTES	  16384

enum zone { ZONE_NONE, ZONE_BOTH, ZONE_ORIG, ZONE_REPLY };

/* A flow's source port is its index. */
static const struct flow {
	const char *src, *dst, *dnat;
	uint8_t proto;
	uint16_t dport;
	enum zone zone;
} flows[] = {
	[1] = { OWN4, CLIENT4, NULL, IPPROTO_UDP, 9, ZONE_NONE },
	[2] = { OTHER4, OWN4, NULL, IPPROTO_TCP, 9, ZONE_NONE },
	[3] = { OWN4, HOST4, OWN4, IPPROTO_UDP, 53, ZONE_NONE },
	[4] = { OWN4, CLIENT4, NULL, IPPROTO_UDP, 9, ZONE_BOTH },
	[5] = { OWN4, CLIENT4, NULL, IPPROTO_UDP, 9, ZONE_ORIG },
	[6] = { OTHER4, OWN4, NULL, IPPROTO_UDP, 9, ZONE_REPLY },
	[7] = { OWN6, CLIENT6, NULL, IPPROTO_UDP, 9, ZONE_NONE },
	[8] = { CLIENT6, HOST6, OWN6, IPPROTO_UDP, 53, ZONE_NONE },
	[9] = { "a30:3::", CLIENT6, NULL, IPPROTO_UDP, 9, ZONE_NONE }, /* begins like OWN4 */
	[10] = { CLIENT4, HOST4, NULL, IPPROTO_UDP, 53, ZONE_NONE },
	[11] = { CLIENT4, HOST4, OTHER4, IPPROTO_UDP, 53, ZONE_ORIG },
	[12] = { CLIENT4, HOST4, NULL, IPPROTO_UDP, 53, ZONE_BOTH },
	[13] = { CLIENT6, HOST6, OTHER6, IPPROTO_UDP, 53, ZONE_NONE },
	[14] = { CLIENT6, HOST6, NULL, IPPROTO_UDP, 53, ZONE_REPLY },
	[15] = { CLIENT4, HOST4, NULL, IPPROTO_TCP, 53, ZONE_NONE },
	[16] = { CLIENT4, HOST4, NULL, IPPROTO_UDP, 54, ZONE_NONE },
	[17] = { CLIENT4, HOST4, NULL, IPPROTO_SCTP, 53, ZONE_NONE },
	[18] = { OTHER4, CLIENT4, NULL, IPPROTO_UDP, 53, ZONE_NONE },
	[19] = { CLIENT4, VIP4, OWN4, IPPROTO_UDP, 80, ZONE_NONE },
	[20] = { CLIENT4, VIP4, OWN4, IPPROTO_TCP, 80, ZONE_ORIG },
	[21] = { CLIENT4, VIP4, OWN4, IPPROTO_UDP, 80, ZONE_BOTH },
	[22] = { CLIENT4, VIP4, OTHER4, IPPROTO_UDP, 80, ZONE_NONE },
	[23] = { CLIENT6, VIP6, OWN6, IPPROTO_UDP, 80, ZONE_NONE },
	[24] = { CLIENT6, VIP6, OTHER6, IPPROTO_UDP, 80, ZONE_ORIG },
};

/* ---- the kernel's treatment of filters ------------------------------------- */

static enum treatment { APPLIES, IGNORES, REFUSES, REFUSES_SECOND } treatment;
static size_t n_dumps, n_received_bytes;

ssize_t __real_mnl_socket_sendto(const struct mnl_socket *nl, const void *buf, size_t n);
ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, void *buf, size_t n);
ssize_t __real_mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t n);
ssize_t __wrap_mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t n);

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, void *buf, size_t n)
{
	struct nlmsghdr *req = buf;
	struct nlattr *attr;

	if (NFNL_MSG_TYPE(req->nlmsg_type) != IPCTNL_MSG_CT_GET)
		return __real_mnl_socket_sendto(nl, buf, n);
	n_dumps++;
	mnl_attr_for_each(attr, req, sizeof(struct nfgenmsg)) {
		if (treatment == IGNORES)
			attr->nla_type = CTA_UNSPEC;
		/* The kernel refuses flags that it does not know. */
		if (mnl_attr_get_type(attr) == CTA_FILTER &&
		    (treatment == REFUSES || (treatment == REFUSES_SECOND && n_dumps == 2)))
			memset(mnl_attr_get_payload(mnl_attr_get_payload(attr)), 0xff, 4);
	}

	return __real_mnl_socket_sendto(nl, buf, n);
}

ssize_t __wrap_mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t n)
{
	const ssize_t len = __real_mnl_socket_recvfrom(nl, buf, n);

	n_received_bytes += len > 0 ? (size_t)len : 0;

	return len;
}

/* ---- the table ------------------------------------------------------------- */

static struct ip_addr parse_ip(const char *text)
{
	struct ip_addr ip = { 0 };

	if (text)
		assert_int_equal(ip_parse(text, &ip), 0);

	return ip;
}

static void put_tuple(struct nlmsghdr *req, const struct flow *f, uint16_t sport, bool is_reply)
{
	const struct ip_addr src = parse_ip(is_reply ? f->dst : f->src);
	const struct ip_addr dst = parse_ip(is_reply ? f->src : f->dst);
	const bool is4 = src.family == AF_INET;
	struct nlattr *tuple =
		mnl_attr_nest_start(req, is_reply ? CTA_TUPLE_REPLY : CTA_TUPLE_ORIG);
	struct nlattr *nest = mnl_attr_nest_start(req, CTA_TUPLE_IP);

	mnl_attr_put(req, is4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC, ip_size(src.family), src.bytes);
	mnl_attr_put(req, is4 ? CTA_IP_V4_DST : CTA_IP_V6_DST, ip_size(dst.family), dst.bytes);
	mnl_attr_nest_end(req, nest);
	nest = mnl_attr_nest_start(req, CTA_TUPLE_PROTO);
	mnl_attr_put_u8(req, CTA_PROTO_NUM, f->proto);
	mnl_attr_put_u16(req, CTA_PROTO_SRC_PORT, htons(is_reply ? f->dport : sport));
	mnl_attr_put_u16(req, CTA_PROTO_DST_PORT, htons(is_reply ? sport : f->dport));
	mnl_attr_nest_end(req, nest);
	if (f->zone == (is_reply ? ZONE_REPLY : ZONE_ORIG))
		mnl_attr_put_u16(req, CTA_TUPLE_ZONE, htons(7));
	mnl_attr_nest_end(req, tuple);
}

static void put_entry(struct nl *nl, const struct flow *f, uint16_t sport)
{
	const struct ip_addr dnat = parse_ip(f->dnat);
	struct nlmsghdr *req = nl_put(nl, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_NEW,
				      NLM_F_CREATE, "add the flow from port %u", sport);
	struct nfgenmsg *nfg = mnl_nlmsg_put_extra_header(req, sizeof(*nfg));

	nfg->nfgen_family = parse_ip(f->src).family;
	put_tuple(req, f, sport, false);
	put_tuple(req, f, sport, true);
	mnl_attr_put_u32(req, CTA_TIMEOUT, htonl(3600));
	if (f->zone == ZONE_BOTH)
		mnl_attr_put_u16(req, CTA_ZONE, htons(7));
	if (f->dnat) {
		struct nlattr *nest = mnl_attr_nest_start(req, CTA_NAT_DST);

		mnl_attr_put(req, dnat.family == AF_INET ? CTA_NAT_V4_MINIP : CTA_NAT_V6_MINIP,
			     ip_size(dnat.family), dnat.bytes);
		mnl_attr_nest_end(req, nest);
	}
}

/* Add as many unrelated connections as make two filters pay off. */
static void make_host_busy(struct nl *nl)
{
	const long n = lab_number("cat /proc/sys/net/netfilter/nf_conntrack_buckets") / 64 + 200;

	for (long i = 0; i < n; i++) {
		const struct flow f = {
			OTHER4, CLIENT4, NULL, IPPROTO_TCP, (uint16_t)(1 + i / 1000), ZONE_NONE
		};

		put_entry(nl, &f, (uint16_t)(FIRST_FILLER_PORT + i % 1000));
	}
	assert_done(nl_commit(nl, &lab_err));
}

struct census {
	bool has_flow[ARRAY_SIZE(flows)];
	size_t n_fillers;
};

static int count_entry(const struct nlmsghdr *nlh, void *data)
{
	struct census *c = data;
	struct conntrack_entry entry;

	conntrack_parse_entry(nlh, &entry);
	if (entry.orig.sport < ARRAY_SIZE(flows))
		c->has_flow[entry.orig.sport] = true;
	else
		c->n_fillers++;

	return 0;
}

static struct census take_census(struct nl *nl)
{
	struct census c = { .n_fillers = 0 };

	conntrack_put_dump(nl);
	assert_done(nl_query(nl, count_entry, &c, &lab_err));

	return c;
}

/* ---- the flushes ----------------------------------------------------------- */

struct flush_case {
	void (*flush)(struct nl *nl, const struct flush_case *c);
	const char *ips[2];
	struct {
		uint8_t proto;
		uint16_t number;
		const char *ip;
	} ports[3];
	const char *deleted;
	size_t n_busy_dumps;
	bool is_narrow; /* on every supported kernel */
};

static void queue_delete_once(const struct conntrack_entry *entry, void *data)
{
	struct conntrack_delete_queue *queue = data;
	static bool is_queued[ARRAY_SIZE(flows)];

	if (queue->count == 0)
		memset(is_queued, 0, sizeof(is_queued));
	assert_true(entry->orig.sport < ARRAY_SIZE(flows) && !is_queued[entry->orig.sport]);
	is_queued[entry->orig.sport] = true;
	conntrack_queue_delete(queue, entry);
}

/* With the filters of the Docker driver. */
static void flush_address(struct nl *nl, const struct flush_case *c)
{
	struct conntrack_delete_queue queue = { .list = NULL };
	struct conntrack_filter filters[4];
	size_t n = 0;

	for (size_t i = 0; i < 2 && c->ips[i]; i++) {
		const struct ip_addr ip = parse_ip(c->ips[i]);

		filters[n++] = (struct conntrack_filter){ .family = ip.family, .orig_src = ip };
		filters[n++] = (struct conntrack_filter){ .family = ip.family, .reply_src = ip };
	}
	assert_done(conntrack_dump_matching(nl, filters, n, queue_delete_once, &queue, &lab_err));
	assert_done(conntrack_delete_queued(nl, &queue, &lab_err));
}

static struct publish make_publish(const struct flush_case *c)
{
	static struct port_mapping ports[ARRAY_SIZE(c->ports)];
	struct publish p = { .container_ip4 = parse_ip(OWN4),
			     .container_ip6 = parse_ip(OWN6),
			     .ports = ports };

	for (size_t i = 0; i < ARRAY_SIZE(ports) && c->ports[i].proto; i++)
		ports[p.n_ports++] = (struct port_mapping){ .proto = c->ports[i].proto,
							    .host_port = c->ports[i].number,
							    .host_ip = parse_ip(c->ports[i].ip) };

	return p;
}

static void flush_after_add(struct nl *nl, const struct flush_case *c)
{
	const struct publish p = make_publish(c);

	assert_done(conntrack_flush_stale_ports(nl, &p, &lab_err));
}

static void flush_after_del(struct nl *nl, const struct flush_case *c)
{
	const struct publish p = make_publish(c);

	assert_done(conntrack_flush_container(nl, &p, &lab_err));
}

static void flush_removed_tasks(struct nl *, const struct flush_case *c)
{
	struct backend_retention tasks[2] = { { parse_ip(c->ips[0]), LB_KEEPS_ALL },
					      { parse_ip(c->ips[1]), LB_KEEPS_ALL } };
	const struct kernel_service desired = { .vip_addrs = { parse_ip(VIP4), parse_ip(VIP6) } };
	struct kernel_service current = desired;
	struct load_balancer lb = { .loop = ev_loop_new(0) };

	current.tasks = tasks;
	current.n_tasks = c->ips[1] ? 2 : 1;
	lb_queue_conntrack_flushes(&lb, &current, &desired);
	lb_schedule_conntrack_flush(&lb);
	ev_run(lb.loop, 0);
	ev_loop_destroy(lb.loop);
}

/* clang-format off */
#define UDP(port, ip) { IPPROTO_UDP, port, ip }
static const struct flush_case cases[] = {
	{ flush_address, { OWN4 }, { }, " 1 2 3 5 6 19 20", 2, true },
	{ flush_address, { OWN6 }, { }, " 7 8 23", 1, false },
	{ flush_address, { OWN4, OWN6 }, { }, " 1 2 3 5 6 7 8 19 20 23", 1, false },
	{ flush_after_add, { }, { UDP(53, "0.0.0.0"), UDP(53, "::") }, " 10 11 13 14", 2, true },
	{ flush_after_add, { }, { UDP(53, HOST6) }, " 13 14", 1, true },
	{ flush_after_add, { }, { { IPPROTO_TCP, 53, "::" }, UDP(53, HOST4), UDP(54, HOST4) }, " 10 11 16", 1, true },
	{ flush_after_add, { }, { UDP(53, "::"), UDP(54, "0.0.0.0"), UDP(55, "::") }, " 13 14 16", 1, false },
	{ flush_after_add, { }, { UDP(54, HOST4), { IPPROTO_SCTP, 53, HOST4 } }, " 16 17", 1, false },
	{ flush_after_del, { }, { UDP(53, "0.0.0.0"), UDP(53, "::") }, " 3 8", 2, true },
	{ flush_after_del, { }, { }, " 3 8 19 23", 1, false },
	{ flush_removed_tasks, { OWN4 }, { }, " 19 20", 1, true },
	{ flush_removed_tasks, { OTHER6 }, { }, " 24", 1, true },
	{ flush_removed_tasks, { OWN4, OWN6 }, { }, " 19 20 23", 1, false },
	{ flush_removed_tasks, { OWN4, OTHER4 }, { }, " 19 20 22", 1, false },
};
/* clang-format on */

static void check_case(struct nl *nl, const struct flush_case *c, struct census *census)
{
	const size_t n_fillers = census->n_fillers;
	char deleted[128] = "";

	for (size_t i = 1; i < ARRAY_SIZE(flows); i++)
		if (!census->has_flow[i])
			put_entry(nl, &flows[i], (uint16_t)i);
	assert_done(nl_commit(nl, &lab_err));
	n_dumps = n_received_bytes = 0;
	c->flush(nl, c);
	if (treatment == APPLIES) {
		assert_int_equal(n_dumps, n_fillers ? c->n_busy_dumps : 1);
		assert_true(!c->is_narrow || n_received_bytes < FEW_BYTES);
	}
	*census = take_census(nl);
	for (size_t i = 1; i < ARRAY_SIZE(flows); i++)
		if (!census->has_flow[i])
			snprintf(strchr(deleted, '\0'), 4, " %zu", i);
	if (strcmp(deleted, c->deleted) != 0)
		fail_msg("case %td, treatment %d: deleted%s, not%s", c - cases, treatment, deleted,
			 c->deleted);
	assert_int_equal(census->n_fillers, n_fillers);
}

static void check_all_cases(struct nl *nl, enum treatment last)
{
	struct census census = take_census(nl);

	lab_expect("ip link set lo up", "");
	for (treatment = APPLIES; treatment <= last; treatment++)
		for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
			check_case(nl, &cases[i], &census);
}

static void a_quiet_host_is_walked_once(void **state)
{
	check_all_cases(lab_nl(state), APPLIES);
}

static void a_busy_host_loses_the_same_entries(void **state)
{
	make_host_busy(lab_nl(state));
	check_all_cases(lab_nl(state), REFUSES_SECOND);
}

/* A kernel before 6.12 must refuse the request, and not take it for one to delete everything. */
static void a_filtered_delete_spares_all_other_entries(void **state)
{
	const struct ip_addr own = parse_ip(OWN4), own6 = parse_ip(OWN6), none = { 0 };
	struct nl *nl = lab_nl(state);
	struct census census;
	int r;

	treatment = APPLIES;
	for (size_t i = 1; i < ARRAY_SIZE(flows); i++)
		put_entry(nl, &flows[i], (uint16_t)i);
	assert_done(nl_commit(nl, &lab_err));
	assert_true(conntrack_delete_by_source(nl, &own6) < 0);
	assert_true(conntrack_delete_by_source(nl, &none) < 0);
	r = conntrack_delete_by_source(nl, &own);
	print_message("the kernel's response: %s\n", strerror(-r));
	assert_true(r == 0 || conntrack_is_filter_refused(r));
	census = take_census(nl);
	for (size_t i = 1; i < ARRAY_SIZE(flows); i++)
		if (census.has_flow[i] == (r == 0 && (i <= 3 || i == 19)))
			fail_msg("flow %zu is %s", i, census.has_flow[i] ? "left" : "gone");
}

static int store_entry(const struct nlmsghdr *nlh, void *entry)
{
	conntrack_parse_entry(nlh, entry);

	return 0;
}

static void a_lookup_finds_only_its_entry(void **state)
{
	const struct ip_addr own = parse_ip(OWN4);
	struct conntrack_tuple tuple = { own, parse_ip(HOST4), 3, 53, IPPROTO_UDP };
	struct nl *nl = lab_nl(state);
	struct conntrack_entry entry = { .id = 0 };

	treatment = APPLIES;
	put_entry(nl, &flows[3], 3);
	assert_done(nl_commit(nl, &lab_err));
	conntrack_put_lookup(nl, &tuple);
	assert_done(nl_query(nl, store_entry, &entry, &lab_err));
	assert_true(ip_equal(&entry.reply.src, &own));
	tuple.sport++;
	conntrack_put_lookup(nl, &tuple);
	assert_int_equal(nl_query(nl, store_entry, &entry, NULL), -ENOENT);
}

static int queue_entry_twice(const struct nlmsghdr *nlh, void *queue)
{
	struct conntrack_entry entry;

	conntrack_parse_entry(nlh, &entry);
	conntrack_queue_delete(queue, &entry);
	conntrack_queue_delete(queue, &entry);

	return 0;
}

static void entries_that_are_gone_are_no_error(void **state)
{
	struct conntrack_delete_queue queue = { 0 };
	struct nl *nl = lab_nl(state);

	make_host_busy(nl);
	conntrack_put_dump(nl);
	assert_done(nl_query(nl, queue_entry_twice, &queue, &lab_err));
	assert_done(conntrack_delete_queued(nl, &queue, &lab_err));
	assert_int_equal(take_census(nl).n_fillers, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_quiet_host_is_walked_once, lab_setup,
						lab_teardown),
		cmocka_unit_test_setup_teardown(a_busy_host_loses_the_same_entries, lab_setup,
						lab_teardown),
		cmocka_unit_test_setup_teardown(a_filtered_delete_spares_all_other_entries,
						lab_setup, lab_teardown),
		cmocka_unit_test_setup_teardown(a_lookup_finds_only_its_entry, lab_setup,
						lab_teardown),
		cmocka_unit_test_setup_teardown(entries_that_are_gone_are_no_error, lab_setup,
						lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
