/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nft - see nft.h. */
#include "lib/firewall/nft/nft.h"

#include <arpa/inet.h>
#include <assert.h>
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

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/base/key-set.h"
#include "lib/base/memory.h"
#include "lib/kernel/nl.h"

/*
 * A stale generation means that another transaction succeeded, so the system makes progress.  The
 * limit only prevents an endless loop.
 */
#define TRANSACTION_TRIES 1000

#define MSG(type) (NFNL_SUBSYS_NFTABLES << 8 | (type))
#define ELEM_ROOM 512 /* one element with its key, data, comment and attribute headers */

#define MAX_DUMPS 64 /* of a set that keeps changing; then the partial result is used */

#define LEARNED_MAX 65535 /* elements that rules may add to a set; nft's own default */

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

/* Extract the comment from user data, which any program may have written; "" if there is none. */
static void read_comment_udata(const struct nlattr *attr, uint8_t type, char ret[NFT_COMMENT_SIZE])
{
	const uint8_t *at = mnl_attr_get_payload(attr);
	size_t left = mnl_attr_get_payload_len(attr);

	ret[0] = '\0';
	while (left >= NFT_UDATA_HEADER && left - NFT_UDATA_HEADER >= at[1]) {
		size_t len = at[1];

		if (at[0] == type) {
			if (len > NFT_COMMENT_SIZE - 1)
				len = NFT_COMMENT_SIZE - 1;
			memcpy(ret, at + NFT_UDATA_HEADER, len);
			ret[len] = '\0';
			return;
		}
		at += NFT_UDATA_HEADER + len;
		left -= NFT_UDATA_HEADER + len;
	}
}

/* ---- transactions ---------------------------------------------------------- */

static void put_nfgenmsg(struct nlmsghdr *nlh, uint8_t family, uint16_t resource)
{
	struct nfgenmsg *nfg = mnl_nlmsg_put_extra_header(nlh, sizeof(*nfg));

	nfg->nfgen_family = family;
	nfg->version = NFNETLINK_V0;
	nfg->res_id = htons(resource);
}

void nft_begin_batch(struct nft_batch *b, struct nl *nl, uint32_t genid)
{
	struct nlmsghdr *nlh = nl_put_raw(nl, NFNL_MSG_BATCH_BEGIN, 0);

	*b = (struct nft_batch){ .nl = nl };
	put_nfgenmsg(nlh, AF_UNSPEC, NFNL_SUBSYS_NFTABLES);
	if (genid)
		mnl_attr_put_u32(nlh, NFNL_BATCH_GENID, htonl(genid));
}

void nft_begin_counting_rules(struct nft_batch *b, struct nft_use *uses, size_t n)
{
	*b = (struct nft_batch){ .uses = uses, .n_uses = n };
}

static void count_chain_use(struct nft_batch *b, const char *chain)
{
	for (size_t i = 0; i < b->n_uses; i++)
		b->uses[i].n += strcmp(b->uses[i].chain, chain) == 0;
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
	if (b->open)
		mnl_attr_nest_end(b->open, b->list);
	b->open = NULL;
}

int nft_commit(struct nft_batch *b, struct err *e)
{
	close_nft_element_message(b);
	if (b->n == 0) {
		nl_discard_queue(b->nl);
		return 0;
	}
	put_nfgenmsg(nl_put_raw(b->nl, NFNL_MSG_BATCH_END, 0), AF_UNSPEC, NFNL_SUBSYS_NFTABLES);

	return nl_commit(b->nl, e);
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
	return err_cni(e, CNI_E_AGAIN,
		       "the nftables ruleset kept changing while it was being read: try again");
}

/* Start a message about @name in @table, or about the table.  @what begins its error message. */
static struct nlmsghdr *put_nft_object_message(struct nft_batch *b, uint16_t type, uint16_t flags,
					       const struct nft_table *table, const char *what,
					       const char *name)
{
	struct nlmsghdr *nlh;

	close_nft_element_message(b);
	b->n++;
	nlh = nl_put(b->nl, MSG(type), flags, "%s %s%snftables table %s %s", what, name,
		     *name ? " of " : "", nft_family_name(table->family), table->name);
	put_nfgenmsg(nlh, table->family, 0);

	return nlh;
}

void nft_add_table(struct nft_batch *b, const struct nft_table *table, const char *comment)
{
	struct nlmsghdr *nlh =
		put_nft_object_message(b, NFT_MSG_NEWTABLE, NLM_F_CREATE, table, "add", "");

	mnl_attr_put_strz(nlh, NFTA_TABLE_NAME, table->name);
	mnl_attr_put_u32(nlh, NFTA_TABLE_FLAGS, 0);
	nft_put_comment(nlh, NFTA_TABLE_USERDATA, NFTNL_UDATA_TABLE_COMMENT, comment);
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
			 (set->ranges ? NFT_SET_INTERVAL | NFT_SET_CONCAT : 0) |
			 (set->timeout_s ? NFT_SET_TIMEOUT : 0) |
			 (set->timeout_s && !set->filled_by_netlink ? NFT_SET_EVAL : 0);
	struct nlmsghdr *nlh = put_nft_object_message(b, NFT_MSG_NEWSET, NLM_F_CREATE, set->table,
						      "add set", set->name);
	uint8_t udata[NFT_USERDATA_MAXLEN], *end = nft_put_set_types(udata, set);
	struct nlattr *desc;

	mnl_attr_put_strz(nlh, NFTA_SET_TABLE, set->table->name);
	mnl_attr_put_strz(nlh, NFTA_SET_NAME, set->name);
	mnl_attr_put_u32(nlh, NFTA_SET_ID, htonl((uint32_t)b->n));
	mnl_attr_put_u32(nlh, NFTA_SET_FLAGS, htonl(flags));
	mnl_attr_put_u32(nlh, NFTA_SET_KEY_TYPE, htonl(nft_fields_type(set->key)));
	mnl_attr_put_u32(nlh, NFTA_SET_KEY_LEN, htonl(nft_fields_size(set->key)));
	if (is_map) {
		mnl_attr_put_u32(nlh, NFTA_SET_DATA_TYPE,
				 htonl(is_verdict_map(set) ? NFT_DATA_VERDICT
							   : nft_fields_type(set->data)));
		mnl_attr_put_u32(nlh, NFTA_SET_DATA_LEN, htonl(nft_fields_size(set->data)));
	}
	if (set->ranges)
		put_concat_field_lengths(nlh, set);
	if (set->timeout_s) {
		desc = mnl_attr_nest_start(nlh, NFTA_SET_DESC);
		mnl_attr_put_u32(nlh, NFTA_SET_DESC_SIZE, htonl(set->size ?: LEARNED_MAX));
		mnl_attr_nest_end(nlh, desc);
		mnl_attr_put_u64(nlh, NFTA_SET_TIMEOUT, htobe64(1000ull * set->timeout_s));
	}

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

void nft_del_flowtable(struct nft_batch *b, const struct nft_table *table, const char *name)
{
	struct nlmsghdr *nlh =
		put_nft_object_message(b, NFT_MSG_DELFLOWTABLE, 0, table, "delete flowtable", name);

	mnl_attr_put_strz(nlh, NFTA_FLOWTABLE_TABLE, table->name);
	mnl_attr_put_strz(nlh, NFTA_FLOWTABLE_NAME, name);
}

static void nft_put_set_names(struct nlmsghdr *nlh, const struct nft_set *set)
{
	mnl_attr_put_strz(nlh, NFTA_SET_ELEM_LIST_TABLE, set->table->name);
	mnl_attr_put_strz(nlh, NFTA_SET_ELEM_LIST_SET, set->name);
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
	struct nlmsghdr *nlh;

	if (b->uses) {
		count_chain_use(b, chain->name);
		nftnl_expr_foreach(rule, nft_count_jump, b);
		nftnl_rule_free(rule);
		return;
	}
	nlh = put_nft_object_message(b, NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND, chain->table,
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

	if (b->open &&
	    (b->type != type || b->set != set || b->open->nlmsg_len + ELEM_ROOM > NL_MSG_SPACE))
		close_nft_element_message(b);
	if (!b->open) {
		b->open = put_nft_object_message(b, type, add ? NLM_F_CREATE | NLM_F_EXCL : 0,
						 set->table, add ? "add to set" : "delete from set",
						 set->name);
		b->type = type;
		b->set = set;
		nft_put_set_names(b->open, set);
		b->list = mnl_attr_nest_start(b->open, NFTA_SET_ELEM_LIST_ELEMENTS);
	}

	return mnl_attr_nest_start(b->open, NFTA_LIST_ELEM);
}

static void nft_put_value(struct nlmsghdr *nlh, uint16_t attr, const void *value, uint32_t len)
{
	struct nlattr *nest = mnl_attr_nest_start(nlh, attr);

	mnl_attr_put(nlh, NFTA_DATA_VALUE, len, value);
	mnl_attr_nest_end(nlh, nest);
}

/* The data of a verdict map is the name of a chain. */
static void nft_put_map_data(struct nlmsghdr *nlh, const struct nft_set *set,
			     const struct nft_value *data)
{
	const int code = set->data[0] == NFT_TYPE_GOTO ? NFT_GOTO : NFT_JUMP;
	struct nlattr *nest, *verdict;

	if (!is_verdict_map(set)) {
		nft_put_value(nlh, NFTA_SET_ELEM_DATA, data->b, nft_fields_size(set->data));
		return;
	}
	nest = mnl_attr_nest_start(nlh, NFTA_SET_ELEM_DATA);
	verdict = mnl_attr_nest_start(nlh, NFTA_DATA_VERDICT);
	mnl_attr_put_u32(nlh, NFTA_VERDICT_CODE, htonl((uint32_t)code));
	mnl_attr_put_strz(nlh, NFTA_VERDICT_CHAIN, (const char *)data->b);
	mnl_attr_nest_end(nlh, verdict);
	mnl_attr_nest_end(nlh, nest);
}

static void nft_put_element_key(struct nlmsghdr *nlh, const struct nft_set *set,
				const struct nft_value *key)
{
	uint32_t len = nft_fields_size(set->key);

	nft_put_value(nlh, NFTA_SET_ELEM_KEY, key->b, len);
	if (set->ranges)
		nft_put_value(nlh, NFTA_SET_ELEM_KEY_END, key->b + len, len);
}

void nft_add_elem(struct nft_batch *b, const struct nft_set *set, const struct nft_value *key,
		  const struct nft_value *data, const char *comment)
{
	struct nlattr *elem = start_nft_element_attr(b, NFT_MSG_NEWSETELEM, set);

	nft_put_element_key(b->open, set, key);
	if (data)
		nft_put_map_data(b->open, set, data);
	nft_put_comment(b->open, NFTA_SET_ELEM_USERDATA, NFTNL_UDATA_SET_ELEM_COMMENT, comment);
	mnl_attr_nest_end(b->open, elem);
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
			   const struct nft_value *key, uint32_t left_s)
{
	struct nlattr *elem = start_nft_element_attr(b, NFT_MSG_NEWSETELEM, set);

	nft_put_element_key(b->open, set, key);
	mnl_attr_put_u64(b->open, NFTA_SET_ELEM_EXPIRATION, htobe64(1000ull * left_s));
	mnl_attr_nest_end(b->open, elem);
}

void nft_del_elem(struct nft_batch *b, const struct nft_set *set, const struct nft_value *key)
{
	struct nlattr *elem = start_nft_element_attr(b, NFT_MSG_DELSETELEM, set);

	nft_put_element_key(b->open, set, key);
	mnl_attr_nest_end(b->open, elem);
}

/* ---- queries --------------------------------------------------------------- */

/*
 * A missing object is no error.  Return: 1, 0 for -ENOENT, or the errno, with @cause copied to @e.
 */
static int enoent_to_zero(int r, const struct err *cause, struct err *e)
{
	if (r == -ENOENT)
		return 0;
	if (r < 0 && e)
		*e = *cause;

	return r < 0 ? r : 1;
}

int nft_get_genid(struct nl *nl, uint32_t *ret, struct err *e)
{
	return nft_lookup_elems(nl, NULL, 0, ret, e);
}

static void parse_chain_message(const struct nlmsghdr *nlh, struct nft_chain_state *state,
				const char **ret_name)
{
	const struct nlattr *attr;

	mnl_attr_for_each(attr, nlh, sizeof(struct nfgenmsg)) {
		switch (mnl_attr_get_type(attr)) {
		case NFTA_CHAIN_NAME:
			*ret_name = mnl_attr_get_str(attr);
			break;
		case NFTA_CHAIN_USE:
			if (mnl_attr_get_payload_len(attr) >= sizeof(uint32_t))
				state->n_rules = ntohl(mnl_attr_get_u32(attr));
			break;
		case NFTA_CHAIN_POLICY:
			if (mnl_attr_get_payload_len(attr) >= sizeof(uint32_t))
				state->policy = ntohl(mnl_attr_get_u32(attr));
			break;
		case NFTA_CHAIN_USERDATA:
			read_comment_udata(attr, NFTNL_UDATA_CHAIN_COMMENT, state->comment);
			break;
		default:
			break;
		}
	}
}

static void store_nft_chain_reply(size_t at, const struct nlmsghdr *nlh, void *data)
{
	struct nft_chain_lookup *look = (struct nft_chain_lookup *)data + at;
	const char *name;

	look->found = true;
	parse_chain_message(nlh, &look->state, &name);
}

int nft_get_chains(struct nl *nl, struct nft_chain_lookup looks[], size_t n, struct err *e)
{
	for (size_t i = 0; i < n; i++) {
		const struct nft_chain *chain = looks[i].chain;
		struct nlmsghdr *nlh =
			nl_put(nl, MSG(NFT_MSG_GETCHAIN), 0, "read nftables chain %s", chain->name);

		put_nfgenmsg(nlh, chain->table->family, 0);
		mnl_attr_put_strz(nlh, NFTA_CHAIN_TABLE, chain->table->name);
		mnl_attr_put_strz(nlh, NFTA_CHAIN_NAME, chain->name);
		looks[i] = (struct nft_chain_lookup){ .chain = chain, .state.policy = NF_ACCEPT };
	}

	return n > 0 ? nl_query_batch(nl, store_nft_chain_reply, looks, e) : 0;
}

int nft_get_chain(struct nl *nl, const struct nft_chain *chain, struct nft_chain_state *ret,
		  struct err *e)
{
	struct nft_chain_lookup look = { .chain = chain };
	const int r = nft_get_chains(nl, &look, 1, e);

	if (r == 0 && look.found)
		*ret = look.state;

	return r < 0 ? r : look.found;
}

struct chain_dump {
	struct key_set *seen; /* names: a retried dump repeats chains */
	const struct nft_table *table;
	int (*cb)(const char *name, const struct nft_chain_state *state, void *data);
	void *data;
};

/* Kernels before 5.15 list the chains of every table. */
static bool message_is_for_nft_table(const struct nlmsghdr *nlh, const struct nft_table *table)
{
	const struct nlattr *attr;

	mnl_attr_for_each(attr, nlh, sizeof(struct nfgenmsg))
		if (mnl_attr_get_type(attr) == NFTA_CHAIN_TABLE)
			return strcmp(mnl_attr_get_str(attr), table->name) == 0;

	return false;
}

static int nft_chain_dump_cb(const struct nlmsghdr *nlh, void *data)
{
	struct nft_chain_state state = { .policy = NF_ACCEPT };
	const struct chain_dump *d = data;
	const char *name = NULL;

	parse_chain_message(nlh, &state, &name);
	if (!name || !message_is_for_nft_table(nlh, d->table) ||
	    !key_set_add(d->seen, name, strlen(name)))
		return 0;

	return d->cb(name, &state, d->data);
}

int nft_each_chain(struct nl *nl, const struct nft_table *table,
		   int (*cb)(const char *name, const struct nft_chain_state *state, void *data),
		   void *data, struct err *e)
{
	AUTO(key_set_clear) struct key_set seen = { 0 };
	struct chain_dump d = { .seen = &seen, .table = table, .cb = cb, .data = data };
	struct nlmsghdr *nlh = nl_put(nl, MSG(NFT_MSG_GETCHAIN), NLM_F_DUMP,
				      "list the chains of nftables table %s", table->name);

	put_nfgenmsg(nlh, table->family, 0);
	mnl_attr_put_strz(nlh, NFTA_CHAIN_TABLE, table->name);

	return nl_query(nl, nft_chain_dump_cb, &d, e);
}

struct set_dump {
	struct key_set *seen; /* names: a retried dump repeats sets */
	const struct nft_table *table;
	int (*cb)(const char *name, void *data);
	void *data;
};

/* The table attribute has the same number in messages about chains and about sets. */
static int nft_set_dump_cb(const struct nlmsghdr *nlh, void *data)
{
	const struct set_dump *d = data;
	const struct nlattr *attr;
	const char *name = NULL;

	mnl_attr_for_each(attr, nlh, sizeof(struct nfgenmsg))
		if (mnl_attr_get_type(attr) == NFTA_SET_NAME)
			name = mnl_attr_get_str(attr);
	if (!name || !message_is_for_nft_table(nlh, d->table) ||
	    !key_set_add(d->seen, name, strlen(name)))
		return 0;

	return d->cb(name, d->data);
}

int nft_each_set(struct nl *nl, const struct nft_table *table,
		 int (*cb)(const char *name, void *data), void *data, struct err *e)
{
	AUTO(key_set_clear) struct key_set seen = { 0 };
	struct set_dump d = { .seen = &seen, .table = table, .cb = cb, .data = data };
	struct nlmsghdr *nlh = nl_put(nl, MSG(NFT_MSG_GETSET), NLM_F_DUMP,
				      "list the sets of nftables table %s", table->name);
	struct err cause;
	int r;

	put_nfgenmsg(nlh, table->family, 0);
	mnl_attr_put_strz(nlh, NFTA_SET_TABLE, table->name);
	r = enoent_to_zero(nl_query(nl, nft_set_dump_cb, &d, &cause), &cause, e);

	return r < 0 ? r : 0;
}

struct rule_counter {
	uint64_t first; /* handle of the first rule, 0: none yet */
	int n;
};

/* The dump restarts from the first rule if the ruleset changes meanwhile. */
static int count_dumped_rule(const struct nlmsghdr *nlh, void *data)
{
	struct rule_counter *c = data;
	const struct nlattr *attr;
	uint64_t handle = 0;

	mnl_attr_for_each(attr, nlh, sizeof(struct nfgenmsg))
		if (mnl_attr_get_type(attr) == NFTA_RULE_HANDLE)
			handle = mnl_attr_get_u64(attr);
	if (c->n == 0)
		c->first = handle;
	c->n = handle == c->first ? 1 : c->n + 1;

	return 0;
}

static int nft_query_rules(struct nl *nl, const struct nft_chain *chain,
			   int (*cb)(const struct nlmsghdr *nlh, void *data), void *data,
			   struct err *e)
{
	struct nlmsghdr *nlh = nl_put(nl, MSG(NFT_MSG_GETRULE), NLM_F_DUMP,
				      "list the rules of nftables chain %s", chain->name);

	put_nfgenmsg(nlh, chain->table->family, 0);
	mnl_attr_put_strz(nlh, NFTA_RULE_TABLE, chain->table->name);
	mnl_attr_put_strz(nlh, NFTA_RULE_CHAIN, chain->name);

	return nl_query(nl, cb, data, e);
}

struct rule_dump {
	int (*cb)(const struct nft_dumped_rule *rule, void *data);
	void *data;
};

static int parse_dumped_rule(const struct nlmsghdr *nlh, void *data)
{
	struct nftnl_rule *rule = xcheck_alloc(nftnl_rule_alloc());
	const struct rule_dump *d = data;
	struct nftnl_expr_iter *iter = NULL;
	const struct nftnl_expr *expr;
	struct nft_dumped_rule words = { 0 };
	int r;

	if (nftnl_rule_nlmsg_parse(nlh, rule) == 0) {
		words.handle = nftnl_rule_get_u64(rule, NFTNL_RULE_HANDLE);
		iter = xcheck_alloc(nftnl_expr_iter_create(rule));
	}
	while (iter && (expr = nftnl_expr_iter_next(iter))) {
		if (nft_expr_is(expr, "counter")) {
			words.count.packets += nftnl_expr_get_u64(expr, NFTNL_EXPR_CTR_PACKETS);
			words.count.bytes += nftnl_expr_get_u64(expr, NFTNL_EXPR_CTR_BYTES);
			continue;
		}
		if (words.n < NFT_MAX_EXPRS)
			words.list[words.n] = expr;
		words.n++;
	}
	r = d->cb(&words, d->data);
	if (iter)
		nftnl_expr_iter_destroy(iter);
	nftnl_rule_free(rule);

	return r;
}

int nft_each_rule(struct nl *nl, const struct nft_chain *chain,
		  int (*cb)(const struct nft_dumped_rule *rule, void *data), void *data,
		  struct err *e)
{
	struct rule_dump d = { cb, data };

	return nft_query_rules(nl, chain, parse_dumped_rule, &d, e);
}

bool nft_expr_is(const struct nftnl_expr *word, const char *name)
{
	return strcmp(nftnl_expr_get_str(word, NFTNL_EXPR_NAME), name) == 0;
}

int nft_count_rules(struct nl *nl, const struct nft_chain *chain, struct err *e)
{
	struct rule_counter c = { .n = 0 };
	int r = nft_query_rules(nl, chain, count_dumped_rule, &c, e);

	return r < 0 ? r : c.n;
}

struct counter_sum {
	struct key_set *seen; /* handles: a retried dump repeats rules */
	struct nft_count count;
};

static int sum_rule_counters(const struct nft_dumped_rule *rule, void *data)
{
	struct counter_sum *sum = data;

	if (!key_set_add(sum->seen, &rule->handle, sizeof(rule->handle)))
		return 0;
	sum->count.packets += rule->count.packets;
	sum->count.bytes += rule->count.bytes;

	return 0;
}

int nft_count(struct nl *nl, const struct nft_chain *chain, struct nft_count *ret, struct err *e)
{
	AUTO(key_set_clear) struct key_set seen = { 0 };
	struct counter_sum sum = { .seen = &seen };
	int r = nft_each_rule(nl, chain, sum_rule_counters, &sum, e);

	if (r == 0)
		*ret = sum.count;

	return r;
}

/* Appends to @ret, since an interval key's upper bound follows its lower bound. */
static void parse_nft_value_attr(const struct nlattr *nest, struct nft_value *ret)
{
	const struct nlattr *attr;

	mnl_attr_for_each_nested(attr, nest) {
		uint16_t len = mnl_attr_get_payload_len(attr);

		if (mnl_attr_get_type(attr) != NFTA_DATA_VALUE || len > sizeof(ret->b) - ret->len)
			continue;
		memcpy(ret->b + ret->len, mnl_attr_get_payload(attr), len);
		ret->len = (uint8_t)(ret->len + len);
	}
}

/* Stores the chain's name in the format of nft_value_append_ifname(). */
static void parse_verdict_attr(const struct nlattr *nest, struct nft_value *ret)
{
	const struct nlattr *attr, *word;

	mnl_attr_for_each_nested(attr, nest) {
		if (mnl_attr_get_type(attr) != NFTA_DATA_VERDICT)
			continue;
		mnl_attr_for_each_nested(word, attr)
			if (mnl_attr_get_type(word) == NFTA_VERDICT_CHAIN)
				nft_value_append_ifname(ret, mnl_attr_get_str(word));
	}
}

static void parse_nft_element_attr(const struct nlattr *nest, struct nft_elem *ret)
{
	const struct nlattr *attr;

	mnl_attr_for_each_nested(attr, nest) {
		switch (mnl_attr_get_type(attr)) {
		case NFTA_SET_ELEM_KEY:
		case NFTA_SET_ELEM_KEY_END:
			parse_nft_value_attr(attr, &ret->key);
			break;
		case NFTA_SET_ELEM_DATA:
			parse_nft_value_attr(attr, &ret->data);
			parse_verdict_attr(attr, &ret->data);
			break;
		case NFTA_SET_ELEM_USERDATA:
			read_comment_udata(attr, NFTNL_UDATA_SET_ELEM_COMMENT, ret->comment);
			break;
		case NFTA_SET_ELEM_EXPIRATION:
			ret->expires_s = (uint32_t)(be64toh(mnl_attr_get_u64(attr)) / 1000);
			break;
		default:
			break;
		}
	}
}

int nft_parse_elem_message(const struct nlmsghdr *nlh,
			   int (*cb)(const struct nft_elem *elem, void *data), void *data)
{
	const struct nlattr *attr, *item;
	int r;

	mnl_attr_for_each(attr, nlh, sizeof(struct nfgenmsg)) {
		if (mnl_attr_get_type(attr) != NFTA_SET_ELEM_LIST_ELEMENTS)
			continue;
		mnl_attr_for_each_nested(item, attr) {
			struct nft_elem elem = { .key.len = 0 };

			parse_nft_element_attr(item, &elem);
			r = cb(&elem, data);
			if (r < 0)
				return r;
		}
	}

	return 0;
}

static int nft_copy_elem(const struct nft_elem *elem, void *data)
{
	*(struct nft_elem *)data = *elem;

	return 0;
}

static_assert(NFT_MAX_LOOKUPS < NL_GET_BATCH_SIZE, "no room for the generation");

struct element_lookup {
	struct nft_lookup *lookups;
	uint32_t genid;
	bool has_genid; /* the first request is for the generation */
};

static void store_nft_element_reply(size_t at, const struct nlmsghdr *nlh, void *data)
{
	struct element_lookup *l = data;
	const struct nlattr *attr;

	if (at > 0 || !l->has_genid) {
		struct nft_lookup *look = &l->lookups[at - l->has_genid];

		(void)nft_parse_elem_message(nlh, nft_copy_elem, &look->elem);
		look->found = true;
		return;
	}
	mnl_attr_for_each(attr, nlh, sizeof(struct nfgenmsg))
		if (mnl_attr_get_type(attr) == NFTA_GEN_ID &&
		    mnl_attr_get_payload_len(attr) >= sizeof(uint32_t))
			l->genid = ntohl(mnl_attr_get_u32(attr));
}

int nft_lookup_elems(struct nl *nl, struct nft_lookup looks[], size_t n, uint32_t *genid,
		     struct err *e)
{
	struct element_lookup l = { .lookups = looks, .has_genid = genid };
	int r;

	if (genid)
		put_nfgenmsg(nl_put(nl, MSG(NFT_MSG_GETGEN), 0, "read the nftables generation"),
			     AF_UNSPEC, 0);
	for (size_t i = 0; i < n; i++) {
		const struct nft_set *set = looks[i].set;
		struct nlmsghdr *nlh =
			nl_put(nl, MSG(NFT_MSG_GETSETELEM), 0, "read nftables set %s", set->name);
		struct nlattr *list, *item;

		put_nfgenmsg(nlh, set->table->family, 0);
		nft_put_set_names(nlh, set);
		list = mnl_attr_nest_start(nlh, NFTA_SET_ELEM_LIST_ELEMENTS);
		item = mnl_attr_nest_start(nlh, NFTA_LIST_ELEM);
		nft_put_element_key(nlh, set, looks[i].key);
		mnl_attr_nest_end(nlh, item);
		mnl_attr_nest_end(nlh, list);
		looks[i].found = false;
	}
	r = n > 0 || genid ? nl_query_batch(nl, store_nft_element_reply, &l, e) : 0;
	/* nfnetlink answers every request for a missing subsystem with EINVAL. */
	if (genid && r == -EINVAL && l.genid == 0)
		return err_sys(e, EOPNOTSUPP, "this kernel has no nftables (CONFIG_NF_TABLES)");
	if (genid && r == 0 && l.genid == 0)
		return err_sys(e, EBADMSG, "read the nftables generation");
	if (genid && r == 0)
		*genid = l.genid;

	return r;
}

int nft_get_elem(struct nl *nl, const struct nft_set *set, const struct nft_value *key,
		 struct nft_elem *ret, struct err *e)
{
	struct nft_lookup look = { .set = set, .key = key };
	int r = nft_lookup_elems(nl, &look, 1, NULL, e);

	if (r < 0 || !look.found)
		return r;
	*ret = look.elem;

	return 1;
}

struct dump {
	int (*cb)(const struct nft_elem *elem, void *data);
	void *data;
	unsigned int n;	     /* messages */
	uint16_t generation; /* low 16 bits, from the last message */
	uint64_t changed;    /* bit n % 64: the generation changed before message n */
};

/*
 * The kernel does not set NLM_F_DUMP_INTR for elements, but each message carries its generation.
 * After a change the dump continues, and may skip an element.
 *
 * Source: nf_tables_dump_set() in net/netfilter/nf_tables_api.c.
 */
static int parse_set_dump_message(const struct nlmsghdr *nlh, void *data)
{
	const struct nfgenmsg *nfg = mnl_nlmsg_get_payload(nlh);
	struct dump *d = data;

	if (nlh->nlmsg_len < mnl_nlmsg_size(sizeof(*nfg)))
		return -EBADMSG;
	if (d->n > 0 && d->generation != nfg->res_id)
		d->changed |= 1ull << d->n % 64;
	d->n++;
	d->generation = nfg->res_id;

	return nft_parse_elem_message(nlh, d->cb, d->data);
}

static int dump_nft_set_once(struct nl *nl, const struct nft_set *set, struct dump *d,
			     struct err *e)
{
	struct nlmsghdr *nlh =
		nl_put(nl, MSG(NFT_MSG_GETSETELEM), NLM_F_DUMP, "list nftables set %s", set->name);
	struct err cause = { .sys = 0 };
	int r;

	put_nfgenmsg(nlh, set->table->family, 0);
	nft_put_set_names(nlh, set);
	r = enoent_to_zero(nl_query(nl, parse_set_dump_message, d, &cause), &cause, e);
	if (r < 0 && cause.sys == 0)
		return err_sys(e, -r, "list nftables set %s", set->name);

	return r < 0 ? r : 0;
}

int nft_dump_elems(struct nl *nl, const struct nft_set *set,
		   int (*cb)(const struct nft_elem *elem, void *data), void *data, struct err *e)
{
	struct dump d = { .cb = cb, .data = data };
	int r = dump_nft_set_once(nl, set, &d, e);

	return r == 0 && d.changed ? err_sys(e, EINTR, "list nftables set %s", set->name) : r;
}

/*
 * The kernel resumes a dump by skipping as many elements as it has sent.  If one of those is
 * deleted between two messages, the element at that boundary is missed.  The order is the same in
 * each dump, so the result is complete once every boundary has been crossed without a change.
 */
int nft_dump_elems_complete(struct nl *nl, const struct nft_set *set,
			    int (*cb)(const struct nft_elem *elem, void *data), void *data,
			    struct err *e)
{
	uint64_t unverified = UINT64_MAX;
	int r = 0, n = 0;

	for (; r == 0 && unverified && n < MAX_DUMPS; n++) {
		struct dump d = { .cb = cb, .data = data };

		r = dump_nft_set_once(nl, set, &d, e);
		unverified &= d.changed;
	}

	return r < 0 ? r : n;
}
