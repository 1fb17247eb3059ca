/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nft - the transactions of nft.h */
#include "lib/firewall/nft/nft.h"

#include <arpa/inet.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <libnftnl/expr.h>
#include <libnftnl/rule.h>
#include <libnftnl/udata.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft-message.h"
#include "lib/kernel/nl.h"

/*
 * A stale generation means that another transaction succeeded, so the system makes progress.  The
 * limit only prevents an endless loop.
 */
#define TRANSACTION_TRIES 1000

#define ELEM_ROOM 512 /* one element with its key, data, comment and attribute headers */

static bool is_verdict_map(const struct nft_set *set)
{
	return set->data[0] == NFT_TYPE_VERDICT || set->data[0] == NFT_TYPE_GOTO;
}

const char *nft_family_name(uint8_t family)
{
	switch (family) {
	case NFPROTO_INET:
		return "inet";
	case NFPROTO_IPV4:
		return "ip";
	case NFPROTO_IPV6:
		return "ip6";
	case NFPROTO_BRIDGE:
		return "bridge";
	case NFPROTO_NETDEV:
		return "netdev";
	default:
		return "unknown family";
	}
}

/* ---- comments -------------------------------------------------------------- */

/* Quotes and control characters become '?': nft could not load its own listing with them. */
static uint8_t *write_comment_udata(uint8_t *to, uint8_t type, const char *comment)
{
	char text[NFT_COMMENT_SIZE];
	int len = snprintf(text, sizeof(text), "%s", comment);

	len = len < NFT_COMMENT_SIZE ? len : NFT_COMMENT_SIZE - 1;
	for (int i = 0; i < len; i++)
		if (text[i] == '"' || (unsigned char)text[i] < ' ' || text[i] == 0x7f)
			text[i] = '?';

	return nft_append_udata(to, type, text, (size_t)len + 1);
}

static void nft_put_comment(struct nlmsghdr *nlh, uint16_t attr, uint8_t type, const char *comment)
{
	uint8_t buf[NFT_UDATA_HEADER + NFT_COMMENT_SIZE];

	if (comment)
		mnl_attr_put(nlh, attr, (size_t)(write_comment_udata(buf, type, comment) - buf),
			     buf);
}

/* ---- transactions ---------------------------------------------------------- */

void nft_begin_batch(struct nft_batch *b, struct nl *nl, uint32_t genid)
{
	struct nlmsghdr *nlh = nl_put_raw(nl, NFNL_MSG_BATCH_BEGIN, 0);

	*b = (struct nft_batch){ .nl = nl };
	nft_put_nfgenmsg(nlh, AF_UNSPEC, NFNL_SUBSYS_NFTABLES);
	if (genid)
		mnl_attr_put_u32(nlh, NFNL_BATCH_GENID, htonl(genid));
}

void nft_begin_counting_rules(struct nft_batch *b, struct nft_use *uses, size_t n)
{
	*b = (struct nft_batch){ .chain_uses = uses, .n_chain_uses = n };
}

static void count_chain_use(struct nft_batch *b, const char *chain)
{
	for (size_t i = 0; i < b->n_chain_uses; i++)
		b->chain_uses[i].count += strcmp(b->chain_uses[i].chain, chain) == 0;
}

static int nft_count_jump(struct nftnl_expr *expr, void *data)
{
	if (strcmp(nftnl_expr_get_str(expr, NFTNL_EXPR_NAME), "immediate") == 0 &&
	    nftnl_expr_is_set(expr, NFTNL_EXPR_IMM_CHAIN))
		count_chain_use(data, nftnl_expr_get_str(expr, NFTNL_EXPR_IMM_CHAIN));

	return 0;
}

static void close_nft_element_message(struct nft_batch *b)
{
	if (b->elem_msg)
		mnl_attr_nest_end(b->elem_msg, b->elem_list);
	b->elem_msg = NULL;
}

static void put_batch_end(struct nft_batch *b)
{
	nft_put_nfgenmsg(nl_put_raw(b->nl, NFNL_MSG_BATCH_END, 0), AF_UNSPEC, NFNL_SUBSYS_NFTABLES);
}

int nft_commit(struct nft_batch *b, struct err *e)
{
	close_nft_element_message(b);
	if (b->n_messages == 0) {
		nl_discard_queue(b->nl);
		return 0;
	}
	put_batch_end(b);

	return nl_commit(b->nl, e);
}

void nft_begin_part(struct nft_batch *b, struct nl *nl, struct nft_parts *parts)
{
	parts->end = MIN(parts->begin + (parts->max_items ?: parts->count), parts->count);
	nft_begin_batch(b, nl, parts->genid);
}

int nft_commit_part(struct nft_batch *b, struct nft_parts *parts, struct err *e)
{
	const int r = nft_commit(b, e);

	if (r == -EMSGSIZE && parts->end - parts->begin > 1) {
		parts->max_items = (parts->end - parts->begin) / 2;
		return 1;
	}
	if (r < 0)
		return r;
	/* Each transaction starts the next generation, and none has the number 0. */
	if (parts->genid && b->n_messages > 0)
		parts->genid = parts->genid + 1 ?: 1;
	parts->begin = parts->end;

	return parts->begin < parts->count;
}

int nft_confirm_genid(struct nl *nl, uint32_t genid, struct err *e)
{
	struct nft_batch b;
	uint32_t current;
	int r;

	/* An empty batch waits for the kernel's commit mutex, and starts no new generation. */
	nft_begin_batch(&b, nl, 0);
	put_batch_end(&b);
	r = nl_commit_without_reply(nl, e);
	if (r < 0)
		return r;
	r = nft_get_genid(nl, &current, e);
	if (r < 0)
		return r;

	return current == genid ? 0 : -ERESTART;
}

bool nft_should_retry(int *r, int *tries, struct err *e)
{
	if ((*r != -ERESTART && *r != -EINTR) || ++*tries <= TRANSACTION_TRIES)
		return *r == -ERESTART || *r == -EINTR;
	*r = nft_report_busy(e);

	return false;
}

int nft_report_busy(struct err *e)
{
	int r;

	r = err_cni(e, CNI_E_AGAIN, "the nftables ruleset kept changing while it was being read");

	return err_advise(e, r, ": ", "try again");
}

/* Start a message about @name in @table, or about the table.  @action begins its error message. */
static struct nlmsghdr *put_nft_object_message(struct nft_batch *b, uint16_t type, uint16_t flags,
					       const struct nft_table *table, const char *action,
					       const char *name)
{
	struct nlmsghdr *nlh;

	close_nft_element_message(b);
	b->n_messages++;
	nlh = nl_put(b->nl, NFT_MESSAGE(type), flags, "%s %s%snftables table %s %s", action, name,
		     *name ? " of " : "", nft_family_name(table->family), table->name);
	nft_put_nfgenmsg(nlh, table->family, 0);

	return nlh;
}

void nft_add_table(struct nft_batch *b, const struct nft_table *table, const char *comment)
{
	struct nlmsghdr *nlh =
		put_nft_object_message(b, NFT_MSG_NEWTABLE, NLM_F_CREATE, table, "add", "");

	mnl_attr_put_strz(nlh, NFTA_TABLE_NAME, table->name);
	nft_put_comment(nlh, NFTA_TABLE_USERDATA, NFTNL_UDATA_TABLE_COMMENT, comment);
}

void nft_wake_table(struct nft_batch *b, const struct nft_table *table)
{
	struct nlmsghdr *nlh = put_nft_object_message(b, NFT_MSG_NEWTABLE, 0, table, "wake", "");

	mnl_attr_put_strz(nlh, NFTA_TABLE_NAME, table->name);
	mnl_attr_put_u32(nlh, NFTA_TABLE_FLAGS, 0);
}

void nft_add_owned_table(struct nft_batch *b, const struct nft_table *table)
{
	struct nlmsghdr *nlh =
		put_nft_object_message(b, NFT_MSG_NEWTABLE, NLM_F_CREATE, table, "add", "");

	mnl_attr_put_strz(nlh, NFTA_TABLE_NAME, table->name);
	mnl_attr_put_u32(nlh, NFTA_TABLE_FLAGS, htonl(NFT_TABLE_F_OWNER));
}

void nft_del_table(struct nft_batch *b, const struct nft_table *table)
{
	struct nlmsghdr *nlh = put_nft_object_message(b, NFT_MSG_DELTABLE, 0, table, "delete", "");

	mnl_attr_put_strz(nlh, NFTA_TABLE_NAME, table->name);
}

/* The length of each field: without it the kernel takes the key for a single value. */
static void put_concat_field_lengths(struct nlmsghdr *nlh, const struct nft_set *set)
{
	struct nlattr *desc = mnl_attr_nest_start(nlh, NFTA_SET_DESC);
	struct nlattr *fields = mnl_attr_nest_start(nlh, NFTA_SET_DESC_CONCAT);

	for (int i = 0; i < NFT_FIELDS && set->key[i] != NFT_TYPE_NONE; i++) {
		struct nlattr *field = mnl_attr_nest_start(nlh, NFTA_LIST_ELEM);

		mnl_attr_put_u32(nlh, NFTA_SET_FIELD_LEN, htonl(nft_field_size(set->key[i])));
		mnl_attr_nest_end(nlh, field);
	}
	mnl_attr_nest_end(nlh, fields);
	mnl_attr_nest_end(nlh, desc);
}

void nft_add_set(struct nft_batch *b, const struct nft_set *set)
{
	bool is_map = set->data[0] != NFT_TYPE_NONE;
	uint32_t flags = (is_map ? NFT_SET_MAP : 0) |
			 (set->is_interval ? NFT_SET_INTERVAL | NFT_SET_CONCAT : 0) |
			 (set->timeout_s ? NFT_SET_TIMEOUT : 0) |
			 (set->timeout_s && !set->filled_by_netlink ? NFT_SET_EVAL : 0);
	struct nlmsghdr *nlh = put_nft_object_message(b, NFT_MSG_NEWSET, NLM_F_CREATE, set->table,
						      "add set", set->name);
	uint8_t udata[NFT_USERDATA_MAXLEN], *end = nft_put_set_types(udata, set);
	struct nlattr *desc;

	mnl_attr_put_strz(nlh, NFTA_SET_TABLE, set->table->name);
	mnl_attr_put_strz(nlh, NFTA_SET_NAME, set->name);
	mnl_attr_put_u32(nlh, NFTA_SET_ID, htonl((uint32_t)b->n_messages));
	mnl_attr_put_u32(nlh, NFTA_SET_FLAGS, htonl(flags));
	mnl_attr_put_u32(nlh, NFTA_SET_KEY_TYPE, htonl(nft_fields_type(set->key)));
	mnl_attr_put_u32(nlh, NFTA_SET_KEY_LEN, htonl(nft_fields_size(set->key)));
	if (is_map) {
		mnl_attr_put_u32(nlh, NFTA_SET_DATA_TYPE,
				 htonl(is_verdict_map(set) ? NFT_DATA_VERDICT
							   : nft_fields_type(set->data)));
		mnl_attr_put_u32(nlh, NFTA_SET_DATA_LEN, htonl(nft_fields_size(set->data)));
	}
	if (set->is_interval)
		put_concat_field_lengths(nlh, set);
	/* The kernel allocates a hash table for this size at once: 1 MiB for 65,535 elements. */
	if (set->max_elems) {
		desc = mnl_attr_nest_start(nlh, NFTA_SET_DESC);
		mnl_attr_put_u32(nlh, NFTA_SET_DESC_SIZE, htonl(set->max_elems));
		mnl_attr_nest_end(nlh, desc);
	}
	if (set->timeout_s)
		mnl_attr_put_u64(nlh, NFTA_SET_TIMEOUT, htobe64(1000ull * set->timeout_s));

	if (set->comment)
		end = write_comment_udata(end, NFTNL_UDATA_SET_COMMENT, set->comment);
	if (end > udata)
		mnl_attr_put(nlh, NFTA_SET_USERDATA, (size_t)(end - udata), udata);
}

static void nft_put_chain(struct nft_batch *b, const struct nft_chain *chain, uint16_t flags,
			  const char *comment)
{
	struct nlmsghdr *nlh = put_nft_object_message(b, NFT_MSG_NEWCHAIN, NLM_F_CREATE | flags,
						      chain->table, "add chain", chain->name);
	struct nlattr *hook;

	mnl_attr_put_strz(nlh, NFTA_CHAIN_TABLE, chain->table->name);
	mnl_attr_put_strz(nlh, NFTA_CHAIN_NAME, chain->name);
	if (chain->type) {
		hook = mnl_attr_nest_start(nlh, NFTA_CHAIN_HOOK);
		mnl_attr_put_u32(nlh, NFTA_HOOK_HOOKNUM, htonl(chain->hook));
		mnl_attr_put_u32(nlh, NFTA_HOOK_PRIORITY, htonl((uint32_t)chain->priority));
		if (chain->device)
			mnl_attr_put_strz(nlh, NFTA_HOOK_DEV, chain->device);
		mnl_attr_nest_end(nlh, hook);
		mnl_attr_put_u32(nlh, NFTA_CHAIN_POLICY, htonl(NF_ACCEPT));
		mnl_attr_put_strz(nlh, NFTA_CHAIN_TYPE, chain->type);
	}
	nft_put_comment(nlh, NFTA_CHAIN_USERDATA, NFTNL_UDATA_CHAIN_COMMENT, comment);
}

void nft_add_chain(struct nft_batch *b, const struct nft_chain *chain, const char *comment)
{
	nft_put_chain(b, chain, NLM_F_EXCL, comment);
}

void nft_ensure_chain(struct nft_batch *b, const struct nft_chain *chain, const char *comment)
{
	nft_put_chain(b, chain, 0, comment);
}

void nft_flush_chain(struct nft_batch *b, const struct nft_chain *chain)
{
	struct nlmsghdr *nlh = put_nft_object_message(b, NFT_MSG_DELRULE, 0, chain->table,
						      "flush chain", chain->name);

	mnl_attr_put_strz(nlh, NFTA_RULE_TABLE, chain->table->name);
	mnl_attr_put_strz(nlh, NFTA_RULE_CHAIN, chain->name);
}

void nft_del_rule(struct nft_batch *b, const struct nft_chain *chain, uint64_t handle)
{
	struct nlmsghdr *nlh = put_nft_object_message(b, NFT_MSG_DELRULE, 0, chain->table,
						      "delete a rule of chain", chain->name);

	mnl_attr_put_strz(nlh, NFTA_RULE_TABLE, chain->table->name);
	mnl_attr_put_strz(nlh, NFTA_RULE_CHAIN, chain->name);
	mnl_attr_put_u64(nlh, NFTA_RULE_HANDLE, htobe64(handle));
}

/* After other tools' ingress chains. */
#define FLOWTABLE_PRIORITY 10

void nft_add_flowtable(struct nft_batch *b, const struct nft_table *table, const char *name,
		       const char *const devices[], size_t n)
{
	struct nlmsghdr *nlh = put_nft_object_message(b, NFT_MSG_NEWFLOWTABLE,
						      NLM_F_CREATE | NLM_F_EXCL, table,
						      "add flowtable", name);
	struct nlattr *hook, *list;

	mnl_attr_put_strz(nlh, NFTA_FLOWTABLE_TABLE, table->name);
	mnl_attr_put_strz(nlh, NFTA_FLOWTABLE_NAME, name);
	mnl_attr_put_u32(nlh, NFTA_FLOWTABLE_FLAGS, htonl(NFT_FLOWTABLE_COUNTER));
	hook = mnl_attr_nest_start(nlh, NFTA_FLOWTABLE_HOOK);
	mnl_attr_put_u32(nlh, NFTA_FLOWTABLE_HOOK_NUM, htonl(NF_NETDEV_INGRESS));
	mnl_attr_put_u32(nlh, NFTA_FLOWTABLE_HOOK_PRIORITY, htonl(FLOWTABLE_PRIORITY));
	list = mnl_attr_nest_start(nlh, NFTA_FLOWTABLE_HOOK_DEVS);
	for (size_t i = 0; i < n; i++)
		mnl_attr_put_strz(nlh, NFTA_DEVICE_NAME, devices[i]);
	mnl_attr_nest_end(nlh, list);
	mnl_attr_nest_end(nlh, hook);
}

void nft_flush_set(struct nft_batch *b, const struct nft_set *set)
{
	struct nlmsghdr *nlh = put_nft_object_message(b, NFT_MSG_DELSETELEM, 0, set->table,
						      "flush set", set->name);

	nft_put_set_names(nlh, set);
}

void nft_del_set(struct nft_batch *b, const struct nft_set *set)
{
	struct nlmsghdr *nlh =
		put_nft_object_message(b, NFT_MSG_DELSET, 0, set->table, "delete set", set->name);

	mnl_attr_put_strz(nlh, NFTA_SET_TABLE, set->table->name);
	mnl_attr_put_strz(nlh, NFTA_SET_NAME, set->name);
}

void nft_del_chain(struct nft_batch *b, const struct nft_chain *chain)
{
	struct nlmsghdr *nlh = put_nft_object_message(b, NFT_MSG_DELCHAIN, 0, chain->table,
						      "delete chain", chain->name);

	mnl_attr_put_strz(nlh, NFTA_CHAIN_TABLE, chain->table->name);
	mnl_attr_put_strz(nlh, NFTA_CHAIN_NAME, chain->name);
}

void nft_put_rule(struct nft_batch *b, const struct nft_chain *chain, const char *comment,
		  struct nftnl_rule *rule)
{
	/* A rule with a position goes before the rule of that handle. */
	const uint16_t append = nftnl_rule_is_set(rule, NFTNL_RULE_POSITION) ? 0 : NLM_F_APPEND;
	struct nlmsghdr *nlh;

	if (b->chain_uses) {
		count_chain_use(b, chain->name);
		nftnl_expr_foreach(rule, nft_count_jump, b);
		nftnl_rule_free(rule);
		return;
	}
	nlh = put_nft_object_message(b, NFT_MSG_NEWRULE, NLM_F_CREATE | append, chain->table,
				     "add a rule to chain", chain->name);
	mnl_attr_put_strz(nlh, NFTA_RULE_TABLE, chain->table->name);
	mnl_attr_put_strz(nlh, NFTA_RULE_CHAIN, chain->name);
	nftnl_rule_nlmsg_build_payload(nlh, rule);
	nft_put_comment(nlh, NFTA_RULE_USERDATA, NFTNL_UDATA_RULE_COMMENT, comment);
	nftnl_rule_free(rule);
}

/*
 * Elements of one set share a message while they fit: the list's length has 16 bits, and nl_put()
 * guarantees only NL_MSG_SPACE bytes.
 */
static struct nlattr *start_nft_element_attr(struct nft_batch *b, uint16_t type,
					     const struct nft_set *set)
{
	bool add = type == NFT_MSG_NEWSETELEM;

	if (b->elem_msg && (b->elem_msg_type != type || b->elem_set != set ||
			    b->elem_msg->nlmsg_len + ELEM_ROOM > NL_MSG_SPACE))
		close_nft_element_message(b);
	if (!b->elem_msg) {
		b->elem_msg = put_nft_object_message(b, type, add ? NLM_F_CREATE | NLM_F_EXCL : 0,
						     set->table,
						     add ? "add to set" : "delete from set",
						     set->name);
		b->elem_msg_type = type;
		b->elem_set = set;
		nft_put_set_names(b->elem_msg, set);
		b->elem_list = mnl_attr_nest_start(b->elem_msg, NFTA_SET_ELEM_LIST_ELEMENTS);
	}

	return mnl_attr_nest_start(b->elem_msg, NFTA_LIST_ELEM);
}

/* The data of a verdict map is the name of a chain. */
static void nft_put_map_data(struct nlmsghdr *nlh, const struct nft_set *set,
			     const struct nft_value *data)
{
	const int code = set->data[0] == NFT_TYPE_GOTO ? NFT_GOTO : NFT_JUMP;
	struct nlattr *nest, *verdict;

	if (!is_verdict_map(set)) {
		nft_put_value(nlh, NFTA_SET_ELEM_DATA, data->bytes, nft_fields_size(set->data));
		return;
	}
	nest = mnl_attr_nest_start(nlh, NFTA_SET_ELEM_DATA);
	verdict = mnl_attr_nest_start(nlh, NFTA_DATA_VERDICT);
	mnl_attr_put_u32(nlh, NFTA_VERDICT_CODE, htonl((uint32_t)code));
	mnl_attr_put_strz(nlh, NFTA_VERDICT_CHAIN, (const char *)data->bytes);
	mnl_attr_nest_end(nlh, verdict);
	mnl_attr_nest_end(nlh, nest);
}

void nft_add_elem(struct nft_batch *b, const struct nft_set *set, const struct nft_value *key,
		  const struct nft_value *data, const char *comment)
{
	struct nlattr *elem = start_nft_element_attr(b, NFT_MSG_NEWSETELEM, set);

	nft_put_element_key(b->elem_msg, set, key);
	if (data)
		nft_put_map_data(b->elem_msg, set, data);
	nft_put_comment(b->elem_msg, NFTA_SET_ELEM_USERDATA, NFTNL_UDATA_SET_ELEM_COMMENT, comment);
	mnl_attr_nest_end(b->elem_msg, elem);
}

void nft_add_elem_fields(struct nft_batch *b, const struct nft_set *set, const char *comment, ...)
{
	struct nft_pair p;
	va_list args;

	va_start(args, comment);
	p = nft_pair_from_args(set, &args);
	va_end(args);
	nft_add_elem(b, set, &p.key, p.data.len ? &p.data : NULL, comment);
}

void nft_add_expiring_elem(struct nft_batch *b, const struct nft_set *set,
			   const struct nft_value *key, uint32_t remaining_s)
{
	struct nlattr *elem = start_nft_element_attr(b, NFT_MSG_NEWSETELEM, set);

	nft_put_element_key(b->elem_msg, set, key);
	mnl_attr_put_u64(b->elem_msg, NFTA_SET_ELEM_EXPIRATION, htobe64(1000ull * remaining_s));
	mnl_attr_nest_end(b->elem_msg, elem);
}

void nft_del_elem(struct nft_batch *b, const struct nft_set *set, const struct nft_value *key)
{
	struct nlattr *elem = start_nft_element_attr(b, NFT_MSG_DELSETELEM, set);

	nft_put_element_key(b->elem_msg, set, key);
	mnl_attr_nest_end(b->elem_msg, elem);
}
