/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-rules - see allow-rules.h. */
#include "lib/firewall/lists/allow-rules.h"

#include <netinet/in.h>
#include <linux/netfilter_ipv4.h>
#include <linux/netlink.h>
#include <sha256.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/engine-bridges.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/lists/allow-logger.h"
#include "lib/firewall/lists/gatewayless-routes.h"
#include "lib/firewall/ruleset/mesh-addresses.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/nl.h"

/* Raise it when the rules change, so that a repair replaces those of an earlier release. */
#define RULES_VERSION 7

#define MATCH_STRLEN 160

static const uint8_t families[] = { AF_INET, AF_INET6 };

#define LAN_BRIDGES_MAX 32 /* a rule has at most 128 expressions */

const struct nft_set *const allow_container_link_sets[] = { &ruleset_separated_bridges,
							    RULESET_BOTH_FAMILIES(docker_bridges),
							    NULL };

/*
 * nft cannot match the length of a name.  So the prefix is closed, which covers Docker's later
 * networks, except for the present links that are not Docker's, such as br-lan.
 */
static char *format_engine_bridge_match(const struct strlist *links)
{
	char *match = xstrdup("oifname \"" HASHED_BRIDGE_PREFIX "*\"");

	for (size_t i = 0, n = 0; i < links->count && n < LAN_BRIDGES_MAX; i++) {
		const char *name = links->items[i];
		AUTO_FREE char *before = NULL;

		if (strncmp(name, HASHED_BRIDGE_PREFIX, strlen(HASHED_BRIDGE_PREFIX)) != 0 ||
		    engine_bridge_is_hashed(name) || strpbrk(name, "\"*"))
			continue;
		before = match;
		match = xasprintf("%s oifname != \"%s\"", before, name);
		n++;
	}

	return match;
}

/* ---- config ------------------------------------------------------------------------------------ */

static int parse_keyword_list(const struct jnode *n, enum allow_direction direction,
			      struct allow_list *ret, struct err *e)
{
	struct err why = { 0 };
	int r;

	if (allow_list_from_json(n->json, direction, ret, &why) < 0) {
		r = jn_error(n, e, "%s", why.msg);
		return err_inherit(e, r, &why);
	}
	return 0;
}

static int parse_mode(const struct jnode *n, struct allow_lists *l, struct err *e)
{
	const char *mode = json_string_value(n->json) ?: "";

	l->audit = strcmp(mode, "audit") == 0;

	if (!l->audit && strcmp(mode, "enforce") != 0)
		return jn_error(n, e, "must be \"enforce\" or \"audit\"");
	return 0;
}

int allow_lists_parse(const struct jnode *firewall, const char *network, struct allow_lists *ret,
		      struct err *e)
{
	AUTO(allow_lists_clear) struct allow_lists l = { .network = network };
	struct jnode n;
	int r = 0;

	if (jn_get(firewall, "egress", &n)) {
		if (allow_json_has_keywords(n.json))
			r = parse_keyword_list(&n, ALLOW_EGRESS, &l.egress, e);
		else
			r = acl_parse(&n, network, ACL_EGRESS, &l.plain_egress_acl, e);
	}
	if (r == 0 && jn_get(firewall, "ingress", &n) && allow_json_has_keywords(n.json))
		r = parse_keyword_list(&n, ALLOW_INGRESS, &l.ingress, e);
	if (r == 0 && jn_get(firewall, "allowMode", &n))
		r = parse_mode(&n, &l, e);
	if (r < 0)
		return r;
	l.audit &= allow_lists_have_keywords(&l);
	*ret = l;
	l = (struct allow_lists){ 0 };

	return 0;
}

void allow_lists_clear(struct allow_lists *l)
{
	allow_list_clear(&l->egress);
	allow_list_clear(&l->ingress);
	acl_clear(&l->plain_egress_acl);
}

/* ---- names and sets ---------------------------------------------------------------------------- */

static const char *get_ip_word(uint8_t family)
{
	return family == AF_INET ? "ip" : "ip6";
}

static enum nft_type get_ip_type(uint8_t family)
{
	return family == AF_INET ? NFT_TYPE_IPV4 : NFT_TYPE_IPV6;
}

static const char *format_set_name(const char *network, const char *stem, const char *variant,
				   uint8_t family, char buf[ALLOW_OBJECT_STRLEN])
{
	char suffix[ALLOW_OBJECT_STRLEN];

	snprintf(suffix, sizeof(suffix), "%s%s_%c", stem, variant, family == AF_INET ? '4' : '6');

	return allow_object_name(network, suffix, buf);
}

void allow_init_refused_set(struct allow_set *ret, const char *network,
			    enum allow_direction direction, uint8_t family, bool has_port)
{
	*ret = (struct allow_set){
		.set = { .table = &ruleset_inet_table,
			 .name = ret->name,
			 .comment = "not on the list: client . server . protocol, and the port",
			 .key = { get_ip_type(family), get_ip_type(family), NFT_TYPE_PROTO,
				  has_port ? NFT_TYPE_PORT : NFT_TYPE_NONE },
			 .timeout_s = ALLOW_REFUSED_TIMEOUT_S,
			 .max_elems = ALLOW_REFUSED_MAX },
	};
	format_set_name(network, direction == ALLOW_EGRESS ? "refused_out" : "refused_in",
			has_port ? "" : "_other", family, ret->name);
}

void allow_init_dialled_set(struct allow_set *ret, const char *network, uint8_t family)
{
	*ret = (struct allow_set){
		.set = { .table = &ruleset_inet_table,
			 .name = ret->name,
			 .comment = "for the log, before DNAT: client . port . server . port",
			 .key = { get_ip_type(family), NFT_TYPE_PORT, get_ip_type(family),
				  NFT_TYPE_PORT },
			 .timeout_s = 60,
			 .max_elems = 4096 },
	};
	format_set_name(network, "dialled", "", family, ret->name);
}

void allow_init_name_set(struct allow_set *ret, const char *network,
			 const struct allow_entry *entry, uint8_t family)
{
	*ret = (struct allow_set){ .set = { .table = &ruleset_inet_table,
					    .name = ret->name,
					    .comment = entry->name,
					    .key = { get_ip_type(family) },
					    .timeout_s = ALLOW_NAME_SET_TIMEOUT_S,
					    .max_elems = ALLOW_NAME_SET_SIZE,
					    .filled_by_netlink = true },
				   .dns_name_entry = entry };
	allow_name_set(network, entry, family, ret->name);
}

static struct allow_set *append_set(struct allow_rules *rules, struct nft_set set)
{
	struct allow_set *s = &rules->sets[rules->n_sets++];

	s->set = set;
	s->set.table = &ruleset_inet_table;
	s->set.name = s->name;

	return s;
}

static void append_box_set(struct allow_rules *rules, enum allow_direction direction,
			   uint8_t family, const struct acl *interval_acl)
{
	struct allow_set *s = append_set(
		rules, (struct nft_set){
			       .comment = "address of the other side . protocol . destination port",
			       .key = { get_ip_type(family), NFT_TYPE_PROTO, NFT_TYPE_PORT },
			       .is_interval = true });

	format_set_name(rules->lists->network, direction == ALLOW_EGRESS ? "out_" : "in_",
			rules->rules_hash, family, s->name);
	s->interval_acl = interval_acl;
}

static void append_list_sets(struct allow_rules *rules, enum allow_direction direction,
			     uint8_t family)
{
	append_box_set(rules, direction, family, &rules->interval_acls[direction]);
	for (int has_port = 0; has_port < 2; has_port++)
		allow_init_refused_set(&rules->sets[rules->n_sets++], rules->lists->network,
				       direction, family, has_port);
}

static bool needs_scope(const struct allow_list *egress)
{
	return allow_list_has_kind(egress, ALLOW_INTERNET) ||
	       allow_list_has_kind(egress, ALLOW_LAN) || allow_list_has_kind(egress, ALLOW_NAME);
}

static void append_scope_sets(struct allow_rules *rules, uint8_t family)
{
	const struct allow_lists *l = rules->lists;
	const enum nft_type ip = get_ip_type(family);
	struct allow_set *s = append_set(
		rules,
		(struct nft_set){
			.comment = "recent destinations twice, to compare them with the next hop",
			.key = { ip, ip },
			.timeout_s = 1 });

	format_set_name(l->network, "self", "", family, s->name);
	for (size_t i = 0; i < l->egress.count; i++)
		if (l->egress.entries[i].kind == ALLOW_NAME)
			allow_init_name_set(&rules->sets[rules->n_sets++], l->network,
					    &l->egress.entries[i], family);
}

static void compute_version(struct allow_rules *rules)
{
	const struct allow_lists *l = rules->lists;
	AUTO_FREE char *egress = allow_list_format(&l->egress),
		       *ingress = allow_list_format(&l->ingress);
	AUTO_FREE char *text = xasprintf("%d %d %u %s %s %s %s%s%s", RULES_VERSION, l->audit,
					 l->nflog_group, rules->bridge, l->plain_egress_acl.name,
					 egress, ingress, rules->engine_bridge_match ?: "",
					 rules->gatewayless_rules ?: "");
	uint8_t digest[SHA256_DIGEST_LENGTH];
	SHA256_CTX ctx;

	SHA256_Init(&ctx);
	SHA256_Update(&ctx, (const uint8_t *)text, strlen(text));
	SHA256_Final(digest, &ctx);
	snprintf(rules->rules_hash, sizeof(rules->rules_hash), "%02x%02x%02x%02x", digest[0],
		 digest[1], digest[2], digest[3]);
}

/* An ingress entry's port is the published one, which nft cannot use in a set's key. */
static bool is_box(const struct allow_entry *entry, enum allow_direction direction)
{
	return entry->kind == ALLOW_CIDR && (direction == ALLOW_EGRESS || !entry->first_port);
}

static void compute_boxes(struct acl *ret, const struct allow_list *list,
			  enum allow_direction direction)
{
	snprintf(ret->name, sizeof(ret->name), "boxes");
	for (size_t i = 0; i < list->count && acl_is_set(ret); i++)
		if (is_box(&list->entries[i], direction) &&
		    acl_add_entry(ret, &list->entries[i]) < 0)
			acl_clear(ret);
}

static bool needs_chain(const struct allow_lists *l, enum allow_chain_id id)
{
	switch (id) {
	case ALLOW_CHAIN_OUT:
		return l->egress.restricts_traffic || acl_is_set(&l->plain_egress_acl);
	case ALLOW_CHAIN_IN:
	case ALLOW_CHAIN_REFUSE_IN:
	case ALLOW_CHAIN_RELAYED_IN:
		return l->ingress.restricts_traffic;
	case ALLOW_CHAIN_SECOND_IN:
	case ALLOW_CHAIN_DROP_IN:
		return l->ingress.restricts_traffic && !l->audit;
	case ALLOW_CHAIN_RECHECK_OUT:
	case ALLOW_CHAIN_RECHECK_HOST:
	case ALLOW_CHAIN_DROP_OUT:
		return l->egress.restricts_traffic && !l->audit;
	case ALLOW_CHAIN_HOST:
	case ALLOW_CHAIN_PUBLISHED:
	case ALLOW_CHAIN_REFUSE_OUT:
		return l->egress.restricts_traffic;
	default:
		return needs_scope(&l->egress);
	}
}

void allow_rules_init(struct allow_rules *ret, const struct allow_lists *lists, const char *bridge,
		      const struct strlist *links)
{
	static const char *const names[ALLOW_CHAINS] = {
		"out",	      "in",	     "refuse_in",    "second_in", "drop_in",  "relayed_in",
		"host",	      "published",   "scope",	     "public",	  "internet", "lan",
		"refuse_out", "recheck_out", "recheck_host", "drop_out"
	};
	const size_t sets_per_family = 8 + lists->egress.count;
	AUTO(nl_closep) struct nl *route_nl = NULL;

	*ret = (struct allow_rules){ .lists = lists, .bridge = bridge };
	ret->sets = xcalloc(ARRAY_SIZE(families) * sets_per_family, sizeof(*ret->sets));
	if (allow_list_has_lan_names(&lists->egress))
		ret->engine_bridge_match = format_engine_bridge_match(links);
	compute_boxes(&ret->interval_acls[ALLOW_EGRESS], &lists->egress, ALLOW_EGRESS);
	compute_boxes(&ret->interval_acls[ALLOW_INGRESS], &lists->ingress, ALLOW_INGRESS);
	for (enum allow_chain_id id = 0; id < ALLOW_CHAINS; id++)
		if (needs_chain(lists, id))
			allow_object_name(lists->network, names[id], ret->chains[id]);
	if (needs_scope(&lists->egress) && nl_open(NETLINK_ROUTE, &route_nl, NULL) == 0)
		ret->gatewayless_rules =
			gatewayless_format_rules(route_nl, ret->chains[ALLOW_CHAIN_LAN],
						 ret->chains[ALLOW_CHAIN_INTERNET]);
	compute_version(ret);
	for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
		if (acl_is_set(&lists->plain_egress_acl))
			append_box_set(ret, ALLOW_EGRESS, families[i], &lists->plain_egress_acl);
		if (lists->egress.restricts_traffic)
			append_list_sets(ret, ALLOW_EGRESS, families[i]);
		if (lists->ingress.restricts_traffic)
			append_list_sets(ret, ALLOW_INGRESS, families[i]);
		if (needs_scope(&lists->egress))
			append_scope_sets(ret, families[i]);
		if (lists->nflog_group)
			allow_init_dialled_set(&ret->sets[ret->n_sets++], lists->network,
					       families[i]);
	}
}

void allow_rules_clear(struct allow_rules *rules)
{
	free(rules->sets);
	free(rules->engine_bridge_match);
	free(rules->gatewayless_rules);
	acl_clear(&rules->interval_acls[ALLOW_EGRESS]);
	acl_clear(&rules->interval_acls[ALLOW_INGRESS]);
	*rules = (struct allow_rules){ 0 };
}

/* ---- rules for entries ------------------------------------------------------------------------- */

/* A chain that is being filled. */
struct writer {
	struct nft_batch *batch;
	const struct allow_rules *rules;
	struct nft_chain chain;
	enum allow_direction direction;
	bool is_translated; /* DNAT may have changed the destination */
	bool is_recheck;    /* it belongs to a recheck */
	/* the verdict for a refused packet */
	char refuse_verdict[ALLOW_OBJECT_STRLEN + sizeof("goto ")];
};

#define RULE(w, comment, ...) nft_add_rule((w)->batch, &(w)->chain, (comment), __VA_ARGS__)

/* The match for an entry's protocol and ports, with a final space; or "". */
static const char *format_port_match(const struct writer *w, const struct allow_entry *entry,
				     uint8_t family, char buf[MATCH_STRLEN])
{
	const bool is_icmp6 = entry->protocol == IPPROTO_ICMP && family == AF_INET6;
	const char *field = w->is_translated ? "ct original proto-dst" : "th dport";
	int len = 0;

	*buf = '\0';
	if (entry->protocol)
		len = snprintf(buf, MATCH_STRLEN, "meta l4proto %u ",
			       is_icmp6 ? IPPROTO_ICMPV6 : entry->protocol);
	if (entry->first_port != entry->last_port)
		snprintf(buf + len, MATCH_STRLEN - (size_t)len, "%s %u-%u ", field,
			 entry->first_port, entry->last_port);
	else if (entry->first_port)
		snprintf(buf + len, MATCH_STRLEN - (size_t)len, "%s %u ", field, entry->first_port);

	return buf;
}

/*
 * The match for an entry's address or interface, with a final space; or "".  A name's match restarts
 * the address's timeout, so it must be the last of its rule.
 */
static const char *format_peer_match(const struct writer *w, const struct allow_entry *entry,
				     uint8_t family, char buf[MATCH_STRLEN])
{
	const bool is_egress = w->direction == ALLOW_EGRESS;
	char text[IP_NET_STRLEN], set[ALLOW_OBJECT_STRLEN];

	*buf = '\0';
	if (entry->kind == ALLOW_DEV)
		snprintf(buf, MATCH_STRLEN, "%s \"%.15s\" ", is_egress ? "oifname" : "iifname",
			 entry->name);
	else if (entry->kind == ALLOW_HOST && w->is_translated)
		snprintf(buf, MATCH_STRLEN, "ct status dnat ");
	else if (entry->kind == ALLOW_NAME)
		snprintf(buf, MATCH_STRLEN, "%1$s daddr @%2$s update @%2$s { %1$s daddr } ",
			 get_ip_word(family),
			 allow_name_set(w->rules->lists->network, entry, family, set));
	else if (ip_is_set(&entry->cidr.addr) && entry->cidr.len == 0)
		snprintf(buf, MATCH_STRLEN, "meta nfproto %s ",
			 family == AF_INET ? "ipv4" : "ipv6");
	else if (ip_is_set(&entry->cidr.addr))
		snprintf(buf, MATCH_STRLEN, "%s%s %s %s ",
			 is_egress && w->is_translated ? "ct original " : "", get_ip_word(family),
			 is_egress ? "daddr" : "saddr", ip_net_str(&entry->cidr, text));

	return buf;
}

/*
 * The priority of a packet that a `host` entry has accepted.  IPVS sends that same packet on to a real
 * server, where the second test knows it by this value.  Routing would have overwritten it.
 */
#define FOR_HOST "0x68640030"

/* One rule, or one per family if they differ. */
static void put_entry(const struct writer *w, const struct allow_entry *entry)
{
	const bool per_family = entry->kind == ALLOW_NAME || entry->protocol == IPPROTO_ICMP;
	const bool refuses = entry->kind == ALLOW_EXCEPT;
	const char *allow = w->direction == ALLOW_EGRESS ? "accept" : "return";
	char comment[ALLOW_ENTRY_STRLEN], peer[MATCH_STRLEN], port[MATCH_STRLEN];

	if (entry->kind == ALLOW_HOST && w->direction == ALLOW_EGRESS && !w->is_translated &&
	    !w->is_recheck)
		allow = "meta priority set " FOR_HOST " accept";
	for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
		if (ip_is_set(&entry->cidr.addr) ? entry->cidr.addr.family != families[i]
						 : i > 0 && !per_family)
			continue;
		RULE(w, allow_entry_format(entry, comment), "%s%s%s",
		     format_port_match(w, entry, families[i], port),
		     format_peer_match(w, entry, families[i], peer),
		     refuses ? w->refuse_verdict : allow);
	}
}

static void put_entries(const struct writer *w, enum allow_kind kind)
{
	const struct allow_lists *l = w->rules->lists;
	const struct allow_list *list = w->direction == ALLOW_EGRESS ? &l->egress : &l->ingress;

	for (size_t i = 0; i < list->count; i++)
		if (list->entries[i].kind == kind)
			put_entry(w, &list->entries[i]);
}

static void put_box_lookups(const struct writer *w, const char *verdict)
{
	const struct acl *interval_acl =
		w->direction == ALLOW_EGRESS && acl_is_set(&w->rules->lists->plain_egress_acl)
			? &w->rules->lists->plain_egress_acl
			: &w->rules->interval_acls[w->direction];

	for (const struct allow_set *s = w->rules->sets; s < w->rules->sets + w->rules->n_sets; s++)
		if (s->interval_acl == interval_acl && acl_count_boxes(interval_acl, &s->set) > 0)
			RULE(w, "on the list", "%s %s . meta l4proto . th dport @%s %s",
			     s->set.key[0] == NFT_TYPE_IPV4 ? "ip" : "ip6",
			     w->direction == ALLOW_EGRESS ? "daddr" : "saddr", s->name, verdict);
}

/* ---- chains ------------------------------------------------------------------------------------ */

/* What `out` and `host` have in common. */
static void put_egress_addresses(const struct writer *w)
{
	put_entries(w, ALLOW_EXCEPT);
	RULE(w, "to a published port", "ct status dnat jump %s",
	     w->rules->chains[ALLOW_CHAIN_PUBLISHED]);
	RULE(w, "not on the list", "ct status dnat %s", w->refuse_verdict);
	put_box_lookups(w, "accept");
	if (!acl_is_set(&w->rules->interval_acls[ALLOW_EGRESS]))
		put_entries(w, ALLOW_CIDR);
}

static void put_out_chain(struct writer *w)
{
	if (acl_is_set(&w->rules->lists->plain_egress_acl)) {
		put_box_lookups(w, "return");
		RULE(w, "not on the list", "drop");
		return;
	}
	RULE(w, "its own network", "oifname \"%s\" accept", w->rules->bridge);
	if (w->is_recheck)
		RULE(w, "to a virtual server of this host",
		     "meta priority " FOR_HOST " meta priority set 0 accept");
	put_egress_addresses(w);
	put_entries(w, ALLOW_DEV);
	if (*w->rules->chains[ALLOW_CHAIN_SCOPE])
		RULE(w, "internet, lan and names", "jump %s", w->rules->chains[ALLOW_CHAIN_SCOPE]);
	/* IPVS changes the destination between the two tests, and sets no DNAT status. */
	if (w->is_recheck)
		RULE(w, "to a virtual server", "jump %s", w->rules->chains[ALLOW_CHAIN_PUBLISHED]);
	RULE(w, "not on the list", "%s", w->refuse_verdict);
}

/* The DNS server's addresses are those of ruleset-inet.c. */
static void put_host_chain(struct writer *w)
{
	static const uint8_t protocols[] = { IPPROTO_UDP, IPPROTO_TCP };

	RULE(w, "neighbour discovery, listeners' reports", "icmpv6 type 130-136 accept");
	RULE(w, "listeners' reports", "icmpv6 type 143 accept");
	RULE(w, "listeners' reports", "meta l4proto igmp accept");
	for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
		RULE(w, "names for containers",
		     "ip daddr 169.254.53.53 meta l4proto %u ct original proto-dst 53 accept",
		     protocols[i]);
		RULE(w, "names for containers",
		     "ip6 daddr fd53:6865:6464:6c65::53 meta l4proto %u th dport 53 accept",
		     protocols[i]);
	}
	put_egress_addresses(w);
	put_entries(w, ALLOW_HOST);
	RULE(w, "not on the list", "%s", w->refuse_verdict);
}

static void put_published_chain(struct writer *w)
{
	w->is_translated = true;
	snprintf(w->refuse_verdict, sizeof(w->refuse_verdict), "return");
	put_entries(w, ALLOW_EXCEPT);
	put_entries(w, ALLOW_HOST);
	put_entries(w, ALLOW_CIDR);
}

static void put_scope_chain(struct writer *w)
{
	for (const struct allow_prefix *p = allow_prefixes; p < allow_prefixes + allow_n_prefixes;
	     p++) {
		const bool v4 = !strchr(p->cidr, ':');
		char match[MATCH_STRLEN];

		if (strcmp(strchr(p->cidr, '/'), "/0") == 0)
			snprintf(match, sizeof(match), "meta nfproto %s", v4 ? "ipv4" : "ipv6");
		else
			snprintf(match, sizeof(match), "%s daddr %s", v4 ? "ip" : "ip6", p->cidr);
		if (p->scope == ALLOW_SCOPE_SPECIAL)
			RULE(w, "neither internet nor lan", "%s return", match);
		else if (p->scope == ALLOW_SCOPE_PRIVATE)
			RULE(w, "private", "%s goto %s", match, w->rules->chains[ALLOW_CHAIN_LAN]);
		else
			RULE(w, "public", "%s goto %s", match,
			     w->rules->chains[ALLOW_CHAIN_PUBLIC]);
	}
}

/*
 * nft compares two fields only through a set.  While that set is full, no rule matches.  On a link
 * other than Ethernet (type 1), such as a tunnel, every destination is its own next hop.
 */
static void put_public_chain(struct writer *w)
{
	const char *internet = w->rules->chains[ALLOW_CHAIN_INTERNET];

	RULE(w, "through a tunnel", "meta oiftype != 1 goto %s", internet);
	for (const char *line = w->rules->gatewayless_rules ?: ""; *line;
	     line = strchr(line, '\n') + 1)
		RULE(w, "the default route has no gateway", "%.*s", (int)strcspn(line, "\n"), line);
	for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
		const char *ip = get_ip_word(families[i]);
		char set[ALLOW_OBJECT_STRLEN];

		format_set_name(w->rules->lists->network, "self", "", families[i], set);
		RULE(w, "behind a router",
		     "update @%s { %s daddr . %s daddr } %s daddr . rt %s nexthop != @%s goto %s",
		     set, ip, ip, ip, ip, set, internet);
		RULE(w, "on a link of this host", "%s daddr . rt %s nexthop @%s goto %s", ip, ip,
		     set, w->rules->chains[ALLOW_CHAIN_LAN]);
	}
}

static void put_names(const struct writer *w, bool is_lan)
{
	const struct allow_list *list = &w->rules->lists->egress;

	for (const struct allow_entry *entry = list->entries; entry < list->entries + list->count;
	     entry++)
		if (entry->kind == ALLOW_NAME && entry->allows_lan_addrs_of_name == is_lan)
			put_entry(w, entry);
}

static void put_internet_chain(struct writer *w)
{
	put_entries(w, ALLOW_INTERNET);
	put_names(w, false);
}

static void put_lan_chain(struct writer *w)
{
	static const char comment[] = "a container network, closed to names";

	put_entries(w, ALLOW_LAN);
	if (!allow_list_has_lan_names(&w->rules->lists->egress))
		return;
	RULE(w, comment, "oifname \"%s*\" return", ALLOW_OWN_BRIDGE_PREFIX);
	for (const struct engine_bridge *b = engine_bridges; b->prefix; b++)
		RULE(w, comment, "oifname \"%s*\" return", b->prefix);
	RULE(w, comment, "%s return", w->rules->engine_bridge_match);
	for (size_t i = 0; allow_container_link_sets[i]; i++)
		RULE(w, comment, "oifname @%s return", allow_container_link_sets[i]->name);
	RULE(w, comment, "ip daddr . oifname @admitted4 return");
	RULE(w, comment, "ip6 daddr . oifname @admitted6 return");
	put_names(w, true);
}

/*
 * The node that a service's client has reached has tested the list, and translated the port.  Only
 * the client can be tested again here, in case that node lacks the list.
 */
static void put_mesh_client_rules(const struct writer *w, const struct allow_list *list)
{
	char comment[ALLOW_ENTRY_STRLEN], peer[MATCH_STRLEN];

	for (const struct allow_entry *entry = list->entries; entry < list->entries + list->count;
	     entry++)
		if (entry->kind != ALLOW_EXCEPT && entry->kind != ALLOW_DEV && entry->first_port)
			RULE(w, allow_entry_format(entry, comment),
			     "iifname " RULESET_MESH " %sreturn",
			     format_peer_match(w, entry, entry->cidr.addr.family, peer));
	RULE(w, "not on the list", "iifname " RULESET_MESH " %s", w->refuse_verdict);
}

static void put_in_chain(struct writer *w)
{
	const struct allow_list *list = &w->rules->lists->ingress;
	const bool has_interval_acl = acl_is_set(&w->rules->interval_acls[ALLOW_INGRESS]);

	w->is_translated = true;
	RULE(w, "its own network", "iifname \"%s\" return", w->rules->bridge);
	RULE(w, "tested by another node",
	     "iifname " RULESET_MESH " ip saddr " MESH_PREFIX4 " return");
	RULE(w, "tested by another node",
	     "iifname " RULESET_MESH " ip6 saddr " MESH_PREFIX6 " return");
	put_entries(w, ALLOW_EXCEPT);
	put_box_lookups(w, "return");
	for (int has_port = 0; has_port < 2; has_port++) {
		if (has_port)
			put_mesh_client_rules(w, list);
		for (const struct allow_entry *entry = list->entries;
		     entry < list->entries + list->count; entry++)
			if (entry->kind != ALLOW_EXCEPT && (entry->first_port != 0) == has_port &&
			    !(has_interval_acl && is_box(entry, ALLOW_INGRESS)))
				put_entry(w, entry);
	}
	RULE(w, "not on the list", "%s", w->refuse_verdict);
}

/*
 * Such clients have the network's group as their priority (port-conditions.h).  They are dropped: a reset that
 * cannot be delivered confirms the conntrack entry, and a repeated SYN would skip every NAT chain.
 */
static void put_relayed_in_chain(struct writer *w)
{
	const struct allow_lists *l = w->rules->lists;
	struct owner network;

	owner_init_network(&network, l->network);
	/* IPv6 admits such a source from outside, and `second_in` would take it for the host. */
	if (!l->audit)
		RULE(w, "with this host's address",
		     "meta priority %u iifname != lo fib saddr type local drop",
		     network.link_group);
	RULE(w, "a client of heddle-ports", "meta priority %u goto %s", network.link_group,
	     w->rules->chains[l->audit ? ALLOW_CHAIN_IN : ALLOW_CHAIN_SECOND_IN]);
}

/* Accepts what the list's first test never sees.  Tunnels and IPsec leave an input interface on their packets. */
static void put_recheck_start(const struct writer *w)
{
	/* These are base chains, whereas `allow_postrouting` has made both tests for `second_in`. */
	if (w->direction == ALLOW_EGRESS) {
		RULE(w, "a known connection", "ct state established,related accept");
		RULE(w, "of another network", "iifname != \"%s\" accept", w->rules->bridge);
	}
	RULE(w, "from this host, or bridged", "iif 0 accept");
	RULE(w, "from a tunnel of this host", "fib saddr type local accept");
}

static void put_record_rules(const struct writer *w, uint8_t family)
{
	const char *ip = get_ip_word(family);
	const char *original = w->direction == ALLOW_EGRESS ? "ct original " : "";
	struct allow_set ports, other;

	allow_init_refused_set(&ports, w->rules->lists->network, w->direction, family, true);
	allow_init_refused_set(&other, w->rules->lists->network, w->direction, family, false);
	for (int i = 0; i < 2; i++)
		RULE(w, "record",
		     "meta l4proto %s update @%s { %s saddr . %s%s daddr . meta l4proto . "
		     "ct original proto-dst }",
		     i == 0 ? "tcp" : "udp", ports.name, ip, original, ip);
	RULE(w, "record",
	     "meta l4proto != tcp meta l4proto != udp update @%s { %s saddr . %s%s daddr . meta "
	     "l4proto }",
	     other.name, ip, original, ip);
}

/* Conntrack confirms a connection after its first packet, so audit mode logs only that one. */
static void put_log_rules(const struct writer *w)
{
	static const uint8_t protocols[] = { IPPROTO_TCP, IPPROTO_UDP, IPPROTO_SCTP };
	const struct allow_lists *l = w->rules->lists;
	char prefix[ALLOW_OBJECT_STRLEN];

	for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
		struct allow_set dialled;

		allow_init_dialled_set(&dialled, l->network, families[i]);
		for (size_t k = 0; k < ARRAY_SIZE(protocols); k++)
			RULE(w, "log",
			     "ct status dnat meta l4proto %1$u update @%2$s { %3$s saddr . th "
			     "sport . "
			     "ct original %3$s daddr . ct original proto-dst }",
			     protocols[k], dialled.name, get_ip_word(families[i]));
	}
	for (int is_dnat = 0; is_dnat < 2; is_dnat++)
		RULE(w, "log", "ct status %s log prefix \"%s%c%c%c\" group %u",
		     is_dnat ? "dnat ct status ! confirmed" : "! dnat,confirmed",
		     allow_object_name(l->network, "", prefix),
		     w->direction == ALLOW_INGRESS ? ALLOW_PREFIX_INGRESS : 'e',
		     l->audit ? ALLOW_PREFIX_AUDIT : 'r', is_dnat ? ALLOW_PREFIX_DNAT : '-',
		     l->nflog_group);
}

/* A reset for an invalid packet would end the allowed connection that it strayed from. */
static void put_refuse_chain(struct writer *w)
{
	const bool audit = w->rules->lists->audit;

	RULE(w, "of no known connection", "ct state invalid %s", audit ? "accept" : "drop");
	for (size_t i = 0; i < ARRAY_SIZE(families); i++)
		put_record_rules(w, families[i]);
	if (w->rules->lists->nflog_group)
		put_log_rules(w);
	if (audit) {
		RULE(w, "audit mode", "%s", w->direction == ALLOW_EGRESS ? "accept" : "return");
		return;
	}
	if (w->is_recheck) {
		RULE(w, "not on the list", "drop");
		return;
	}
	/* With br_netfilter a reset goes straight to the port, and NAT does not restore its source. */
	RULE(w, "not on the list", "tcp flags syn ct status dnat meta iifkind bridge reject");
	RULE(w, "not on the list", "meta l4proto tcp reject with tcp reset");
	RULE(w, "not on the list", "reject");
}

struct nft_chain allow_rules_get_chain(const struct allow_rules *rules, enum allow_chain_id id)
{
	/*
	 * Before every chain that changes the source address.  A NAT chain sees only a connection's first
	 * packet, and is no filter chain of the input hook, which has no other place.
	 */
	if (id == ALLOW_CHAIN_RECHECK_OUT)
		return (struct nft_chain){ &ruleset_inet_table, rules->chains[id], "nat",
					   NF_INET_POST_ROUTING, NF_IP_PRI_CONNTRACK + 1 };
	if (id == ALLOW_CHAIN_RECHECK_HOST || id == ALLOW_CHAIN_RELAYED_IN)
		return (struct nft_chain){ &ruleset_inet_table, rules->chains[id], "nat",
					   NF_INET_LOCAL_IN, NF_IP_PRI_CONNTRACK + 1 };

	return (struct nft_chain){ &ruleset_inet_table, rules->chains[id] };
}

void allow_rules_put(struct nft_batch *b, const struct allow_rules *rules)
{
	static void (*const put[ALLOW_CHAINS])(struct writer *w) = {
		[ALLOW_CHAIN_OUT] = put_out_chain,
		[ALLOW_CHAIN_IN] = put_in_chain,
		[ALLOW_CHAIN_REFUSE_IN] = put_refuse_chain,
		[ALLOW_CHAIN_SECOND_IN] = put_in_chain,
		[ALLOW_CHAIN_DROP_IN] = put_refuse_chain,
		[ALLOW_CHAIN_RELAYED_IN] = put_relayed_in_chain,
		[ALLOW_CHAIN_HOST] = put_host_chain,
		[ALLOW_CHAIN_PUBLISHED] = put_published_chain,
		[ALLOW_CHAIN_SCOPE] = put_scope_chain,
		[ALLOW_CHAIN_PUBLIC] = put_public_chain,
		[ALLOW_CHAIN_INTERNET] = put_internet_chain,
		[ALLOW_CHAIN_LAN] = put_lan_chain,
		[ALLOW_CHAIN_REFUSE_OUT] = put_refuse_chain,
		[ALLOW_CHAIN_RECHECK_OUT] = put_out_chain,
		[ALLOW_CHAIN_RECHECK_HOST] = put_host_chain,
		[ALLOW_CHAIN_DROP_OUT] = put_refuse_chain,
	};

	for (enum allow_chain_id id = 0; id < ALLOW_CHAINS; id++) {
		const bool is_ingress = id >= ALLOW_CHAIN_IN && id <= ALLOW_CHAIN_RELAYED_IN;
		const enum allow_chain_id refuse = is_ingress ? ALLOW_CHAIN_REFUSE_IN
							      : ALLOW_CHAIN_REFUSE_OUT;
		const enum allow_chain_id drop = is_ingress ? ALLOW_CHAIN_DROP_IN
							    : ALLOW_CHAIN_DROP_OUT;
		struct writer w = {
			.batch = b,
			.rules = rules,
			.chain = allow_rules_get_chain(rules, id),
			.direction = is_ingress ? ALLOW_INGRESS : ALLOW_EGRESS,
			.is_recheck = id > refuse,
		};

		if (!*rules->chains[id])
			continue;
		snprintf(w.refuse_verdict, sizeof(w.refuse_verdict), "goto %s",
			 rules->chains[w.is_recheck ? drop : refuse]);
		if (w.is_recheck && id != drop && id != ALLOW_CHAIN_RELAYED_IN)
			put_recheck_start(&w);
		put[id](&w);
	}
}
