/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nft_test - encoding and decoding of nftables messages, checked against nft and the kernel */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <stdio.h>

#include <cmocka.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>

#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/nft.h"
#include "tests/unit/lab.h"

static const struct nft_table table = { .family = NFPROTO_INET, .name = "t" };

static const struct nft_set ports = {
	.table = &table,
	.name = "ports",
	.comment = "protocol . host port : where it leads",
	.key = { NFT_TYPE_PROTO, NFT_TYPE_PORT },
	.data = { NFT_TYPE_IPV4, NFT_TYPE_PORT },
};

static const struct nft_set everything = {
	.table = &table,
	.name = "everything",
	.key = { NFT_TYPE_IPV6, NFT_TYPE_IFNAME, NFT_TYPE_MAC, NFT_TYPE_PROTO },
};

static const struct nft_set names = {
	.table = &table,
	.name = "names",
	.comment = "a lone interface name",
	.key = { NFT_TYPE_IFNAME },
};

static const struct nft_set services = {
	.table = &table,
	.name = "services",
	.key = { NFT_TYPE_IPV4, NFT_TYPE_PORT },
	.is_interval = true,
};

static const struct nft_set leads = {
	.table = &table,
	.name = "leads",
	.key = { NFT_TYPE_IPV4 },
	.data = { NFT_TYPE_IFNAME },
};

static const struct nft_chain prerouting = {
	.table = &table,
	.name = "prerouting",
	.type = "nat",
	.hook = NF_INET_PRE_ROUTING,
	.priority = -101,
};

static struct ip_addr ip(const char *text)
{
	struct ip_addr ret;

	assert_int_equal(ip_parse(text, &ret), 0);

	return ret;
}

static struct nft_value port_key(uint16_t port)
{
	struct nft_value v = { .len = 0 };

	nft_value_append_proto(&v, 6);
	nft_value_append_port(&v, port);

	return v;
}

static struct nft_value port_data(const char *addr, uint16_t port)
{
	struct nft_value v = { .len = 0 };
	struct ip_addr a = ip(addr);

	nft_value_append_ip(&v, &a);
	nft_value_append_port(&v, port);

	return v;
}

/* ---- values ---------------------------------------------------------------- */

static void fields_of_a_key_are_padded_to_four_bytes(void **state)
{
	static const uint8_t expected[] = { 6, 0, 0, 0, 0x1f, 0x90, 0, 0 };
	struct nft_value key = port_key(8080);

	(void)state;
	assert_int_equal(key.len, sizeof(expected));
	assert_memory_equal(key.bytes, expected, sizeof(expected));
}

static void a_key_is_written_as_nft_writes_it(void **state)
{
	struct nft_value key = { .len = 0 };
	struct ip_addr a = ip("fd00::5");
	char text[NFT_KEY_STRLEN];

	(void)state;
	nft_value_append_ip(&key, &a);
	nft_value_append_ifname(&key, "a-bridge-name15");
	nft_value_append_mac(&key, (const uint8_t[]){ 2, 0, 0, 0, 0xab, 0xff });
	nft_value_append_proto(&key, 17);
	assert_string_equal(nft_key_str(&everything, &key, text),
			    "fd00::5 . a-bridge-name15 . 02:00:00:00:ab:ff . udp");
	key.len = 20;
	assert_string_equal(nft_key_str(&everything, &key, text), "fd00::5");
}

/* 10.1.0.0-10.1.0.255 and two ports. */
static struct nft_value service(uint16_t from, uint16_t to)
{
	struct ip_addr first = ip("10.1.0.0"), last = ip("10.1.0.255");
	struct nft_value v = { .len = 0 };

	nft_value_append_ip(&v, &first);
	nft_value_append_port(&v, from);
	nft_value_append_ip(&v, &last);
	nft_value_append_port(&v, to);

	return v;
}

static void a_range_is_formatted_with_both_bounds(void **state)
{
	struct nft_value box = service(80, 90), half = service(80, 80);
	char text[NFT_KEY_STRLEN];

	(void)state;
	assert_string_equal(nft_key_str(&services, &box, text), "10.1.0.0-10.1.0.255 . 80-90");
	assert_string_equal(nft_key_str(&services, &half, text), "10.1.0.0-10.1.0.255 . 80");
	half.len /= 2;
	assert_string_equal(nft_key_str(&services, &half, text), "");
}

static void a_value_never_exceeds_its_buffer(void **state)
{
	struct nft_value v = { .len = 0 };

	(void)state;
	for (int i = 0; i < 20; i++)
		nft_value_append_ifname(&v, "eth0");
	assert_int_equal(v.len, NFT_VALUE_SIZE);
}

/* ---- elements -------------------------------------------------------------- */

static int keep_last(const struct nft_elem *elem, void *data)
{
	*(struct nft_elem *)data = *elem;

	return 0;
}

static void an_element_is_read_as_it_was_written(void **state)
{
	struct nft_value key = port_key(8080), data = port_data("10.1.0.5", 80);
	struct nl *nl = lab_nl(state);
	struct nft_elem elem = { .comment = "" };
	struct nft_batch b;

	nft_begin_batch(&b, nl, 1);
	nft_add_elem(&b, &ports, &key, &data, "h1:tag words");
	mnl_attr_nest_end(b.elem_msg, b.elem_list);
	assert_int_equal(nft_parse_elem_message(b.elem_msg, keep_last, &elem), 0);
	nl_discard_queue(nl);

	assert_true(nft_value_equal(&elem.key, &key));
	assert_true(nft_value_equal(&elem.data, &data));
	assert_string_equal(elem.comment, "h1:tag words");
}

static void a_comment_is_truncated_to_128_characters(void **state)
{
	struct nft_value key = port_key(1), data = port_data("10.1.0.5", 1);
	struct nl *nl = lab_nl(state);
	struct nft_elem elem = { .comment = "" };
	char comment[201];
	struct nft_batch b;

	memset(comment, 'x', sizeof(comment) - 1);
	comment[sizeof(comment) - 1] = '\0';
	nft_begin_batch(&b, nl, 1);
	nft_add_elem(&b, &ports, &key, &data, comment);
	mnl_attr_nest_end(b.elem_msg, b.elem_list);
	nft_parse_elem_message(b.elem_msg, keep_last, &elem);
	nl_discard_queue(nl);
	assert_int_equal(strlen(elem.comment), 128);
}

static int refuse(const struct nft_elem *elem, void *data)
{
	(void)elem;
	(void)data;

	return -ENOSPC;
}

static void a_callback_error_stops_reading(void **state)
{
	struct nft_value key = port_key(1), data = port_data("10.1.0.5", 1);
	struct nl *nl = lab_nl(state);
	struct nft_batch b;

	nft_begin_batch(&b, nl, 1);
	nft_add_elem(&b, &ports, &key, &data, "tag");
	mnl_attr_nest_end(b.elem_msg, b.elem_list);
	assert_int_equal(nft_parse_elem_message(b.elem_msg, refuse, NULL), -ENOSPC);
	nl_discard_queue(nl);
}

/* Third-party user data: no TLV, a truncated one, one of another type, an empty comment. */
static void malformed_user_data_is_not_a_comment(void **state)
{
	static const struct {
		uint8_t bytes[6];
		uint16_t len;
		const char *comment;
	} cases[] = {
		{ { 0 }, 0, "" },
		{ { 0 }, 1, "" },
		{ { 0, 200, 'a', 'b' }, 4, "" },
		{ { 9, 2, 'a', 0 }, 4, "" },
		{ { 9, 1, 7, 0, 1, 'a' }, 6, "a" },
		{ { 0, 0 }, 2, "" },
		{ { 0, 4, 'a', 'b', 'c', 'd' }, 6, "abcd" },
	};
	struct nl *nl = lab_nl(state);

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct nft_elem elem = { .comment = "?" };
		struct nlmsghdr *nlh = nl_put(nl, 0, 0, "test");
		struct nlattr *list, *item;

		mnl_nlmsg_put_extra_header(nlh, 4);
		list = mnl_attr_nest_start(nlh, NFTA_SET_ELEM_LIST_ELEMENTS);
		item = mnl_attr_nest_start(nlh, NFTA_LIST_ELEM);
		mnl_attr_put(nlh, NFTA_SET_ELEM_USERDATA, cases[i].len, cases[i].bytes);
		mnl_attr_nest_end(nlh, item);
		mnl_attr_nest_end(nlh, list);
		nft_parse_elem_message(nlh, keep_last, &elem);
		nl_discard_queue(nl);
		assert_string_equal(elem.comment, cases[i].comment);
	}
}

static int count(const struct nft_elem *elem, void *data)
{
	(void)elem;
	++*(size_t *)data;

	return 0;
}

static void many_elements_are_split_into_bounded_messages(void **state)
{
	struct nl *nl = lab_nl(state);
	struct nft_batch b;

	nft_begin_batch(&b, nl, 1);
	for (int i = 0; i < 1000; i++) {
		struct nft_value key = port_key((uint16_t)(i + 1));
		struct nft_value data = port_data("10.1.0.5", 80);

		nft_add_elem(&b, &ports, &key, &data, "a comment of some length, as tags have");
		assert_in_range(b.elem_msg->nlmsg_len, 1, NL_MSG_SPACE);
	}
	assert_in_range(b.n_messages, 2, 20);
	nl_discard_queue(nl);
}

/* ---- the kernel ------------------------------------------------------------ */

static int commit_ports(struct nl *nl, uint32_t genid, int first, int n, struct err *e)
{
	struct nft_batch b;

	nft_begin_batch(&b, nl, genid);
	for (int i = first; i < first + n; i++) {
		struct nft_value key = port_key((uint16_t)i), data = port_data("10.1.0.5", 80);

		nft_add_elem(&b, &ports, &key, &data, "owner");
	}

	return nft_commit(&b, e);
}

/* Create a table with the same shape as the one for port mappings. */
static void make_table(struct nl *nl)
{
	struct nft_batch b;

	nft_begin_batch(&b, nl, 0);
	nft_add_table(&b, &table, "a table");
	nft_add_set(&b, &ports);
	nft_add_set(&b, &names);
	nft_add_chain(&b, &prerouting, "a chain");
	nft_add_rule(&b, &prerouting, "a mapping",
		     "meta nfproto ipv4 dnat ip addr . port to meta l4proto . th dport map @%s",
		     ports.name);
	assert_done(nft_commit(&b, &lab_err));
}

static void nft_lists_the_table_that_we_write(void **state)
{
	struct nft_value key = port_key(8080), data = port_data("10.1.0.5", 80);
	struct nft_value name = { .len = 0 };
	struct nl *nl = lab_nl(state);
	struct nft_batch b;

	make_table(nl);
	nft_value_append_ifname(&name, "hvabcdefghijklm");
	nft_begin_batch(&b, nl, 0);
	nft_add_elem(&b, &ports, &key, &data, "owner");
	nft_add_elem(&b, &names, &name, NULL, "owner");
	assert_done(nft_commit(&b, &lab_err));
	lab_expect("nft list ruleset",
		   "table inet t {\n"
		   "\tcomment \"a table\"\n"
		   "\tmap ports {\n"
		   "\t\ttype inet_proto . inet_service : ipv4_addr . inet_service\n"
		   "\t\tcomment \"protocol . host port : where it leads\"\n"
		   "\t\telements = { tcp . 8080 comment \"owner\" : 10.1.0.5 . 80 }\n"
		   "\t}\n\n"
		   "\tset names {\n"
		   "\t\ttype ifname\n"
		   "\t\tcomment \"a lone interface name\"\n"
		   "\t\telements = { \"hvabcdefghijklm\" comment \"owner\" }\n"
		   "\t}\n\n"
		   "\tchain prerouting {\n"
		   "\t\tcomment \"a chain\"\n"
		   "\t\ttype nat hook prerouting priority dstnat - 1; policy accept;\n"
		   "\t\tmeta nfproto ipv4 dnat ip to meta l4proto . th dport map @ports comment "
		   "\"a mapping\"\n"
		   "\t}\n"
		   "}\n");
}

static void nft_lists_boxes_as_interval_sets(void **state)
{
	struct nft_value box = service(80, 90), next = service(91, 91), name = { .len = 0 };
	struct nft_value key = { .len = 0 };
	struct ip_addr from = ip("10.1.0.5");
	struct nl *nl = lab_nl(state);
	struct nft_elem elem;
	struct nft_batch b;

	nft_value_append_ip(&key, &from);
	nft_value_append_ifname(&name, "list");
	nft_begin_batch(&b, nl, 0);
	nft_add_table(&b, &table, NULL);
	nft_add_set(&b, &services);
	nft_add_set(&b, &leads);
	nft_add_elem(&b, &services, &box, NULL, "owner");
	nft_add_elem(&b, &services, &next, NULL, "owner");
	nft_add_elem(&b, &leads, &key, &name, "owner");
	assert_done(nft_commit(&b, &lab_err));
	assert_int_equal(nft_get_elem(nl, &services, &box, &elem, &lab_err), 1);
	assert_true(nft_value_equal(&elem.key, &box));

	nft_begin_batch(&b, nl, 0);
	nft_del_elem(&b, &services, &next);
	assert_done(nft_commit(&b, &lab_err));
	lab_expect("nft list ruleset", "table inet t {\n"
				       "\tset services {\n"
				       "\t\ttype ipv4_addr . inet_service\n"
				       "\t\tflags interval\n"
				       "\t\telements = { 10.1.0.0/24 . 80-90 comment \"owner\" }\n"
				       "\t}\n\n"
				       "\tmap leads {\n"
				       "\t\ttype ipv4_addr : ifname\n"
				       "\t\telements = { 10.1.0.5 comment \"owner\" : \"list\" }\n"
				       "\t}\n"
				       "}\n");
}

static void nft_can_load_a_saved_ruleset(void **state)
{
	struct nl *nl = lab_nl(state);

	make_table(nl);
	assert_done(commit_ports(nl, 0, 1, 3, &lab_err));
	lab_expect("a=$(nft list ruleset) && nft flush ruleset && echo \"$a\" | nft -f - && "
		   "[ \"$a\" = \"$(nft list ruleset)\" ] && echo same",
		   "same\n");
}

static void a_missing_element_or_chain_is_no_error(void **state)
{
	struct nl *nl = lab_nl(state);
	struct nft_value key = port_key(1);
	struct nft_chain_state chain;
	struct nft_elem elem;
	size_t n = 0;

	assert_int_equal(nft_get_elem(nl, &ports, &key, &elem, &lab_err), 0);
	assert_int_equal(nft_get_chain(nl, &prerouting, &chain, &lab_err), 0);
	assert_int_equal(nft_dump_elems(nl, &ports, count, &n, &lab_err), 0);
	make_table(nl);
	assert_int_equal(nft_get_elem(nl, &ports, &key, &elem, &lab_err), 0);
	assert_int_equal(nft_dump_elems(nl, &ports, count, &n, &lab_err), 0);
	assert_int_equal(n, 0);
}

static void an_element_and_a_chain_are_read_with_their_contents(void **state)
{
	struct nl *nl = lab_nl(state);
	struct nft_value key = port_key(2), data = port_data("10.1.0.5", 80);
	struct nft_chain_state chain;
	struct nft_elem elem;

	make_table(nl);
	assert_done(commit_ports(nl, 0, 1, 3, &lab_err));
	assert_int_equal(nft_get_elem(nl, &ports, &key, &elem, &lab_err), 1);
	assert_true(nft_value_equal(&elem.key, &key));
	assert_true(nft_value_equal(&elem.data, &data));
	assert_string_equal(elem.comment, "owner");
	assert_int_equal(nft_get_chain(nl, &prerouting, &chain, &lab_err), 1);
	assert_string_equal(chain.comment, "a chain");
	assert_int_equal(chain.n_rules_and_jumps, 1);
}

static void a_stale_generation_is_refused_and_changes_nothing(void **state)
{
	struct nl *nl = lab_nl(state);
	uint32_t genid = 0;
	size_t n = 0;

	make_table(nl);
	assert_done(nft_get_genid(nl, &genid, &lab_err));
	assert_done(commit_ports(nl, genid, 1, 1, &lab_err));
	assert_int_equal(commit_ports(nl, genid, 2, 1, &lab_err), -ERESTART);
	/* The socket remains usable afterwards. */
	assert_done(nft_dump_elems(nl, &ports, count, &n, &lab_err));
	assert_int_equal(n, 1);
}

static void an_error_names_the_message_and_aborts_the_batch(void **state)
{
	struct nl *nl = lab_nl(state);
	struct nft_value key = port_key(7);
	struct nft_value data = port_data("10.1.0.5", 80);
	struct nft_batch b;
	size_t n = 0;

	make_table(nl);
	nft_begin_batch(&b, nl, 0);
	nft_add_elem(&b, &ports, &key, &data, "owner");
	nft_del_elem(&b, &names, &key);
	nft_add_set(&b, &names);
	assert_int_equal(nft_commit(&b, &lab_err), -ENOENT);
	assert_non_null(strstr(lab_err.msg, "delete from set names of nftables table inet t"));
	assert_done(nft_dump_elems(nl, &ports, count, &n, &lab_err));
	assert_int_equal(n, 0);
}

static void an_existing_key_is_an_error_even_for_its_owner(void **state)
{
	struct nl *nl = lab_nl(state);

	make_table(nl);
	assert_done(commit_ports(nl, 0, 1, 1, &lab_err));
	assert_int_equal(commit_ports(nl, 0, 1, 1, &lab_err), -EEXIST);
}

static void a_batch_larger_than_the_send_buffer_goes_through(void **state)
{
	struct nl *nl = lab_nl(state);
	size_t n = 0;

	make_table(nl);
	assert_done(commit_ports(nl, 0, 1, 20000, &lab_err));
	assert_done(nft_dump_elems(nl, &ports, count, &n, &lab_err));
	assert_int_equal(n, 20000);
}

static int change_meanwhile(const struct nft_elem *elem, void *data)
{
	AUTO(nl_closep) struct nl *nl = NULL; /* the other socket is busy with the dump */

	(void)elem;
	if (++*(size_t *)data == 1) {
		assert_done(nl_open(NETLINK_NETFILTER, &nl, &lab_err));
		assert_done(commit_ports(nl, 0, 60000, 1, &lab_err));
	}

	return 0;
}

static void a_change_during_a_listing_is_an_error(void **state)
{
	struct nl *nl = lab_nl(state);
	size_t n = 0;

	make_table(nl);
	assert_done(commit_ports(nl, 0, 1, 5000, &lab_err));
	assert_int_equal(nft_dump_elems(nl, &ports, change_meanwhile, &n, &lab_err), -EINTR);
}

static void an_empty_batch_is_not_sent(void **state)
{
	struct nl *nl = lab_nl(state);
	uint32_t before = 0, after = 0;
	struct nft_batch b;

	assert_done(nft_get_genid(nl, &before, &lab_err));
	nft_begin_batch(&b, nl, 0);
	assert_done(nft_commit(&b, &lab_err));
	assert_done(nft_get_genid(nl, &after, &lab_err));
	assert_int_equal(before, after);
}

#define IN_LAB(test) cmocka_unit_test_setup_teardown(test, lab_setup, lab_teardown)

static void retries_end_if_the_ruleset_keeps_changing(void **state)
{
	int r = -ERESTART, tries = 0;

	(void)state;
	while (nft_should_retry(&r, &tries, &lab_err))
		assert_true(tries < 100000);
	assert_true(tries > 1);
	assert_int_equal(r, -EAGAIN);
	assert_non_null(strstr(lab_err.msg, "kept changing"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(fields_of_a_key_are_padded_to_four_bytes),
		cmocka_unit_test(a_key_is_written_as_nft_writes_it),
		cmocka_unit_test(a_range_is_formatted_with_both_bounds),
		cmocka_unit_test(a_value_never_exceeds_its_buffer),
		IN_LAB(an_element_is_read_as_it_was_written),
		IN_LAB(a_comment_is_truncated_to_128_characters),
		IN_LAB(a_callback_error_stops_reading),
		IN_LAB(malformed_user_data_is_not_a_comment),
		IN_LAB(many_elements_are_split_into_bounded_messages),
		IN_LAB(nft_lists_the_table_that_we_write),
		IN_LAB(nft_lists_boxes_as_interval_sets),
		IN_LAB(nft_can_load_a_saved_ruleset),
		IN_LAB(a_missing_element_or_chain_is_no_error),
		IN_LAB(an_element_and_a_chain_are_read_with_their_contents),
		IN_LAB(a_stale_generation_is_refused_and_changes_nothing),
		IN_LAB(an_error_names_the_message_and_aborts_the_batch),
		IN_LAB(an_existing_key_is_an_error_even_for_its_owner),
		IN_LAB(a_batch_larger_than_the_send_buffer_goes_through),
		IN_LAB(a_change_during_a_listing_is_an_error),
		IN_LAB(an_empty_batch_is_not_sent),
		cmocka_unit_test(retries_end_if_the_ruleset_keeps_changing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
