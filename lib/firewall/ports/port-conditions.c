/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-conditions - see port-conditions.h. */
#include "lib/firewall/ports/port-conditions.h"

#include <ctype.h>
#include <sha256.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/ruleset/ruleset.h"

#define NAME_LEN (SHARED_CHAIN_LEN - 1)

/* ---- fields --------------------------------------------------------------------- */

static const struct match_field {
	const char *group, *name;
	enum { ADDRESS, INTERFACE, PORT, MARK } kind;
	uint8_t family; /* of an address */
} fields[] = {
	{ "ip", "saddr", ADDRESS, AF_INET },
	{ "ip", "daddr", ADDRESS, AF_INET },
	{ "ip6", "saddr", ADDRESS, AF_INET6 },
	{ "ip6", "daddr", ADDRESS, AF_INET6 },
	{ "tcp", "sport", PORT },
	{ "tcp", "dport", PORT },
	{ "udp", "sport", PORT },
	{ "udp", "dport", PORT },
	{ "sctp", "sport", PORT },
	{ "sctp", "dport", PORT },
	{ "meta", "iifname", INTERFACE },
	{ "meta", "mark", MARK },
};

#define SUPPORTED_MATCHES                                                                          \
	"ip saddr, ip daddr, ip6 saddr, ip6 daddr, iifname, tcp|udp|sctp dport|sport and meta "    \
	"mark"

/* iptables options, and the nft syntax to suggest instead. */
static const struct {
	const char *word, *nft_syntax;
} iptables_hints[] = {
	{ "!", "!= before the value" },
	{ "-s", "ip saddr or ip6 saddr" },
	{ "--source", "ip saddr or ip6 saddr" },
	{ "--src", "ip saddr or ip6 saddr" },
	{ "-d", "ip daddr or ip6 daddr" },
	{ "--destination", "ip daddr or ip6 daddr" },
	{ "--dst", "ip daddr or ip6 daddr" },
	{ "-i", "iifname" },
	{ "--in-interface", "iifname" },
	{ "--dport", "tcp dport, udp dport or sctp dport" },
	{ "--destination-port", "tcp dport, udp dport or sctp dport" },
	{ "--dports", "tcp dport { … }" },
	{ "--sport", "tcp sport, udp sport or sctp sport" },
	{ "--source-port", "tcp sport, udp sport or sctp sport" },
	{ "--mark", "meta mark & MASK == VALUE" },
};

/* ---- tokens ---------------------------------------------------------------- */

#define TOKEN_SIZE CONDITION_VALUE_SIZE

struct lexer {
	const struct jnode *list;
	struct port_conditions *conditions;
	SHA256_CTX digest;
	size_t item_index;	/* index of the current string */
	const char *pos;	/* position in it; NULL: not started */
	size_t arg_index;	/* index of the string that contains the token */
	char token[TOKEN_SIZE]; /* the current token; "" at the end of input */
	bool quoted;
};

/* @rule is the rest of the message, after the token. */
static int report_bad_condition_token(const struct lexer *lex, struct err *e, const char *rule)
{
	struct jnode item = jn_item(lex->list, lex->arg_index);

	if (*lex->token)
		return jn_error(&item, e, "\"%s\" %s", lex->token, rule);
	return jn_error(&item, e, "the last condition is incomplete");
}

/* Skip blanks, also into later strings.  Return: 1, 0 at the end, or a negative errno. */
static int skip_to_next_token(struct lexer *lex, struct err *e)
{
	for (; lex->item_index < jn_count(lex->list); lex->item_index++, lex->pos = NULL) {
		struct jnode item = jn_item(lex->list, lex->item_index);
		int ret = 0;

		if (!lex->pos)
			ret = jn_str(&item, &lex->pos, e);
		if (ret < 0)
			return ret;
		lex->arg_index = lex->item_index;
		lex->pos += strspn(lex->pos, " \t");
		if (*lex->pos)
			return 1;
	}

	return 0;
}

/* Braces, commas and operators need no blanks around them. */
static size_t condition_token_length(const char *at)
{
	if (*at == '"')
		return strcspn(at + 1, "\"") + 1 + (strchr(at + 1, '"') != NULL);
	if (strncmp(at, "!=", 2) == 0 || strncmp(at, "==", 2) == 0)
		return 2;
	if (strchr("{},&!", *at))
		return 1;

	return strcspn(at, " \t{},&!=\"") + (*at == '=');
}

static int read_condition_token(struct lexer *lex, struct err *e)
{
	int found = skip_to_next_token(lex, e);
	size_t len;

	*lex->token = '\0';
	if (found <= 0)
		return found;
	len = condition_token_length(lex->pos);
	lex->quoted = *lex->pos == '"';
	if (len >= sizeof(lex->token)) {
		memcpy(lex->token, lex->pos, sizeof(lex->token) - 1);
		lex->token[sizeof(lex->token) - 1] = '\0';
		return report_bad_condition_token(lex, e, "is too long");
	}
	memcpy(lex->token, lex->pos, len);
	lex->token[len] = '\0';
	lex->pos += len;
	SHA256_Update(&lex->digest, (const uint8_t *)lex->token, len + 1);

	return 1;
}

static bool condition_token_equals(const struct lexer *lex, const char *token)
{
	return strcmp(lex->token, token) == 0;
}

static int report_unknown_condition(const struct lexer *lex, struct err *e)
{
	struct jnode item = jn_item(lex->list, lex->arg_index);
	int r;

	for (size_t i = 0; i < ARRAY_SIZE(iptables_hints); i++)
		if (condition_token_equals(lex, iptables_hints[i].word)) {
			r = jn_error(&item, e, "\"%s\" is iptables syntax", lex->token);
			return err_advise(e, r, ": ", "write %s, or set backend \"iptables\"",
					  iptables_hints[i].nft_syntax);
		}
	if (*lex->token == '-')
		return jn_error(&item, e,
				"\"%s\" is iptables syntax: the nftables backend "
				"supports " SUPPORTED_MATCHES "; or set backend \"iptables\"",
				lex->token);
	if (condition_token_equals(lex, "oifname"))
		return report_bad_condition_token(
			lex, e, "is not known before DNAT: match on iifname instead");

	return report_bad_condition_token(
		lex, e, "is not a condition for a port; conditions are " SUPPORTED_MATCHES);
}

/* ---- values, normalised for nft-rule.h ------------------------------------- */

/* Split "A-B" in place.  Return: B, or A if there is no dash. */
static char *split_range_at_dash(char *text)
{
	char *dash = strchr(text, '-');

	if (!dash)
		return text;
	*dash = '\0';

	return dash + 1;
}

static int parse_condition_address(const struct lexer *lex, const struct match_field *field,
				   char ret[CONDITION_VALUE_SIZE], struct err *e)
{
	char text[TOKEN_SIZE], *end, first[IP_STRLEN], last[IP_STRLEN];
	struct ip_addr from, to;
	struct ip_net net;

	memcpy(text, lex->token, sizeof(text));
	end = split_range_at_dash(text);
	if (ip_net_parse(lex->token, &net) == 0) {
		from = ip_net_first(&net);
		to = ip_net_last(&net);
	} else if (ip_parse(text, &from) < 0 || ip_parse(end, &to) < 0) {
		return report_bad_condition_token(
			lex, e, "is not an address, a prefix or a range A-B of addresses");
	}
	if (from.family != field->family || to.family != field->family) {
		const char *why = field->family == AF_INET
					  ? "is not an IPv4 address, as ip requires"
					  : "is not an IPv6 address, as ip6 requires";

		return report_bad_condition_token(lex, e, why);
	}
	if (ip_cmp(&from, &to) > 0)
		return report_bad_condition_token(lex, e, "ends before it begins");
	snprintf(ret, CONDITION_VALUE_SIZE, "%s%s%s", ip_str(&from, first),
		 ip_cmp(&from, &to) ? "-" : "", ip_cmp(&from, &to) ? ip_str(&to, last) : "");

	return 0;
}

static int parse_condition_ifname(const struct lexer *lex, char ret[CONDITION_VALUE_SIZE],
				  struct err *e)
{
	const char *name = lex->token + lex->quoted;
	size_t len = strlen(name);
	bool is_prefix;

	if (lex->quoted && (len == 0 || name[--len] != '"'))
		return report_bad_condition_token(lex, e, "has no closing quote");
	/* A trailing * makes it a prefix match. */
	is_prefix = len > 1 && name[len - 1] == '*';
	len -= is_prefix;
	if (len == 0 || len >= IFNAMSIZ || strcspn(name, "/*{},&!=") < len)
		return report_bad_condition_token(
			lex, e, "is not an interface name, or a prefix followed by *");
	snprintf(ret, CONDITION_VALUE_SIZE, "\"%.*s%s\"", (int)len, name, is_prefix ? "*" : "");

	return 0;
}

static int parse_condition_port(const struct lexer *lex, char ret[CONDITION_VALUE_SIZE],
				struct err *e)
{
	char text[TOKEN_SIZE], *end;
	int64_t from, to;

	memcpy(text, lex->token, sizeof(text));
	end = split_range_at_dash(text);
	from = decimal_parse(text, 0, UINT16_MAX);
	to = decimal_parse(end, 0, UINT16_MAX);
	if (from < 0 || to < 0)
		return report_bad_condition_token(
			lex, e, "is not a port from 0 to 65535, nor a range A-B of ports");
	if (from > to)
		return report_bad_condition_token(lex, e, "ends before it begins");
	snprintf(ret, CONDITION_VALUE_SIZE, from == to ? "%d" : "%d-%d", (int)from, (int)to);

	return 0;
}

static int parse_condition_mark(const struct lexer *lex, char ret[CONDITION_VALUE_SIZE],
				struct err *e)
{
	char *end;
	const unsigned long long value = strtoull(lex->token, &end, 0);

	if (!isdigit((unsigned char)*lex->token) || *end || value > UINT32_MAX)
		return report_bad_condition_token(lex, e,
						  "is not a mark: a number from 0 to 0xffffffff");
	snprintf(ret, CONDITION_VALUE_SIZE, "%llu", value);

	return 0;
}

static int report_too_many(const struct lexer *lex, struct err *e, const char *rule)
{
	const int r = report_bad_condition_token(lex, e, rule);

	if (!*lex->token)
		return r;
	return err_advise(e, r, ": ", "use prefixes or ranges");
}

/* Parse the current token as a value, and append it to @match. */
static int parse_condition_value(struct lexer *lex, const struct match_field *field,
				 struct port_condition *match, struct err *e)
{
	char value[CONDITION_VALUE_SIZE];
	int ret;

	if (*lex->token == '-' || *lex->token == '!')
		return report_unknown_condition(lex, e);
	if (field->kind == ADDRESS)
		ret = parse_condition_address(lex, field, value, e);
	else if (field->kind == INTERFACE)
		ret = parse_condition_ifname(lex, value, e);
	else if (field->kind == PORT)
		ret = parse_condition_port(lex, value, e);
	else
		ret = parse_condition_mark(lex, value, e);
	if (ret < 0)
		return ret;
	if (match->first_value + match->n_values == CONDITION_VALUES)
		return report_too_many(lex, e, "exceeds the limit of 64 values");
	strcpy(lex->conditions->values[match->first_value + match->n_values++], value);

	return 0;
}

/* ---- conditions -------------------------------------------------------------------- */

size_t port_conditions_count_alternatives(const struct port_conditions *cond)
{
	size_t n = 1;

	for (size_t i = 0; i < cond->n_matches; i++)
		if (!cond->matches[i].negated)
			n *= cond->matches[i].n_values;

	return n;
}

static int parse_mark_mask(struct lexer *lex, struct port_condition *match, struct err *e)
{
	char mask[CONDITION_VALUE_SIZE];
	int ret;

	ret = read_condition_token(lex, e);
	if (ret < 0)
		return ret;
	ret = parse_condition_mark(lex, mask, e);
	if (ret < 0)
		return ret;
	if (strcmp(mask, "0") == 0)
		return report_bad_condition_token(lex, e, "masks everything");
	snprintf(match->field, sizeof(match->field), "meta mark & %.10s", mask);
	ret = read_condition_token(lex, e);
	if (ret >= 0 && !condition_token_equals(lex, "==") && !condition_token_equals(lex, "!="))
		return report_bad_condition_token(lex, e, "follows a mask: expected == or !=");

	return ret;
}

/* The current token is the last one of the field's name. */
static int parse_operator_and_values(struct lexer *lex, const struct match_field *field,
				     struct port_condition *match, struct err *e)
{
	int ret = read_condition_token(lex, e);

	if (ret >= 0 && field->kind == MARK && condition_token_equals(lex, "&"))
		ret = parse_mark_mask(lex, match, e);
	if (ret < 0)
		return ret;
	match->negated = condition_token_equals(lex, "!=");
	if (match->negated || condition_token_equals(lex, "==")) {
		ret = read_condition_token(lex, e);
		if (ret < 0)
			return ret;
	}

	if (!condition_token_equals(lex, "{"))
		return parse_condition_value(lex, field, match, e);
	do {
		ret = read_condition_token(lex, e);
		if (ret < 0)
			return ret;
		ret = parse_condition_value(lex, field, match, e);
		if (ret < 0)
			return ret;
		ret = read_condition_token(lex, e);
		if (ret < 0)
			return ret;
	} while (condition_token_equals(lex, ","));

	if (!condition_token_equals(lex, "}"))
		return report_bad_condition_token(lex, e, "is unexpected: expected a comma or }");
	return 0;
}

/* The current token is the field's first; "meta" is optional. */
static int parse_condition_field(struct lexer *lex, const struct match_field **ret, struct err *e)
{
	bool group_known = condition_token_equals(lex, "meta");
	char group[TOKEN_SIZE] = "meta";

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		group_known = group_known || condition_token_equals(lex, fields[i].group);
	if (group_known) {
		int found;

		memcpy(group, lex->token, sizeof(group));
		found = read_condition_token(lex, e);
		if (found < 0)
			return found;
	}
	for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
		if (strcmp(group, fields[i].group) == 0 &&
		    condition_token_equals(lex, fields[i].name)) {
			*ret = &fields[i];
			return 0;
		}
	}

	return report_unknown_condition(lex, e);
}

static int parse_port_condition(struct lexer *lex, struct err *e)
{
	struct port_conditions *cond = lex->conditions;
	const struct port_condition *last =
		cond->n_matches > 0 ? &cond->matches[cond->n_matches - 1] : NULL;
	struct port_condition match = { .first_value = last ? last->first_value + last->n_values
							    : 0 };
	const struct match_field *field = NULL;
	int ret;

	if (cond->n_matches == CONDITION_MATCHES)
		return report_bad_condition_token(lex, e, "exceeds the limit of 8 conditions");
	ret = parse_condition_field(lex, &field, e);
	if (ret < 0)
		return ret;
	if (field->kind == ADDRESS && field->family != cond->family) {
		const char *why = cond->family == AF_INET
					  ? "is an ip6 match: IPv4 conditions need ip"
					  : "is an ip match: IPv6 conditions need ip6";

		return report_bad_condition_token(lex, e, why);
	}
	snprintf(match.field, sizeof(match.field), "%s%s%s",
		 field->kind == INTERFACE ? "" : field->group, field->kind == INTERFACE ? "" : " ",
		 field->name);
	ret = parse_operator_and_values(lex, field, &match, e);
	if (ret < 0)
		return ret;
	cond->matches[cond->n_matches++] = match;

	if (port_conditions_count_alternatives(cond) > CONDITION_ALTERNATIVES)
		return report_too_many(lex, e,
				       "expands the conditions to more than 64 "
				       "alternatives");
	return 0;
}

/* ---- the list of conditions ------------------------------------------------ */

static void compute_conditions_chain_name(struct port_conditions *cond, const char *network,
					  const uint8_t token_digest[])
{
	uint8_t digest[SHA256_DIGEST_LENGTH];
	char hex[NAME_LEN + 1];
	SHA256_CTX ctx;

	SHA256_Init(&ctx);
	SHA256_Update(&ctx, (const uint8_t *)network, strlen(network) + 1);
	SHA256_Update(&ctx, &cond->family, sizeof(cond->family));
	SHA256_Update(&ctx, token_digest, SHA256_DIGEST_LENGTH);
	SHA256_Final(digest, &ctx);
	for (int i = 0; i < NAME_LEN / 2; i++)
		snprintf(hex + (ptrdiff_t)2 * i, 3, "%02x", digest[i]);
	snprintf(cond->chain_name, sizeof(cond->chain_name), "g%.*s", NAME_LEN - 1, hex);
}

int port_conditions_parse(const struct jnode *n, const char *network, uint8_t family,
			  struct port_conditions *ret, struct err *e)
{
	struct port_conditions cond = { .family = family };
	struct lexer lex = { .list = n, .conditions = &cond };
	uint8_t digest[SHA256_DIGEST_LENGTH];
	int found = jn_array(n, e);

	SHA256_Init(&lex.digest);
	if (found == 0)
		found = read_condition_token(&lex, e);
	while (found > 0) {
		found = parse_port_condition(&lex, e);
		if (found == 0)
			found = read_condition_token(&lex, e);
	}
	if (found < 0)
		return found;
	SHA256_Final(digest, &lex.digest);
	if (cond.n_matches > 0) {
		compute_conditions_chain_name(&cond, network, digest);
		owner_init_attachment_tags(&cond.network_owner, network, "", "");
	}
	*ret = cond;

	return 0;
}

/* In place of the hash's last digits, so that a port's element shows the kind of its chain. */
#define HOST_ONLY_SUFFIX "000000"
#define HOST_ONLY_OFFSET (NAME_LEN - strlen(HOST_ONLY_SUFFIX))

void port_conditions_init_host_only(struct port_conditions *ret, const char *network,
				    uint8_t family, bool marks_clients)
{
	*ret = (struct port_conditions){ .family = family,
					 .matches = { { .field = "iif", .n_values = 1 } },
					 .n_matches = 1,
					 .values = { "0" } };
	compute_conditions_chain_name(ret, network, (const uint8_t[SHA256_DIGEST_LENGTH]){ 0 });
	memcpy(ret->chain_name + HOST_ONLY_OFFSET, HOST_ONLY_SUFFIX, sizeof(HOST_ONLY_SUFFIX));
	owner_init_attachment_tags(&ret->network_owner, network, "", "");
	if (!marks_clients)
		return;
	/* Networks share such a chain only if they have the same group.  No hash has these two letters. */
	for (size_t i = 0; i < HOST_ONLY_OFFSET - 2; i++)
		ret->chain_name[i + 1] =
			"0123456789abcdefghijklmnopqrstuv"[ret->network_owner.link_group >> 5 * i &
							   31];
	ret->chain_name[HOST_ONLY_OFFSET - 1] = family == AF_INET ? 'x' : 'y';
}

bool port_conditions_chain_marks_clients(const char *chain_name)
{
	return port_conditions_is_host_only_chain(chain_name) &&
	       chain_name[HOST_ONLY_OFFSET - 1] >= 'x';
}

bool port_conditions_is_host_only_chain(const char *chain_name)
{
	return strlen(chain_name) == NAME_LEN &&
	       strcmp(chain_name + HOST_ONLY_OFFSET, HOST_ONLY_SUFFIX) == 0;
}

/* ---- the chain ------------------------------------------------------------------ */

/*
 * Add the rule for alternative @alternative.  The family match comes first: nft needs it to parse
 * the rest.
 */
static void put_conditional_dnat_rule(struct nft_batch *b, const struct nft_chain *chain,
				      const struct port_conditions *cond, size_t alternative,
				      const char *comment, const char *key, const char *map)
{
	const bool is4 = cond->family == AF_INET;
	AUTO_FREE char *text = NULL;
	size_t size;
	FILE *f = xcheck_alloc(open_memstream(&text, &size));

	for (size_t i = 0; i < cond->n_matches; i++) {
		const struct port_condition *match = &cond->matches[i];

		fputs(match->field, f);
		if (!match->negated) {
			fprintf(f, " %s ",
				cond->values[match->first_value + alternative % match->n_values]);
			alternative /= match->n_values;
			continue;
		}
		for (size_t k = 0; k < match->n_values; k++)
			fprintf(f, " %s %s", k == 0 ? "!= {" : ",",
				cond->values[match->first_value + k]);
		fputs(" } ", f);
	}
	fclose(f);
	nft_add_rule(b, chain, comment,
		     "meta nfproto ipv%c %sfib daddr type local dnat %s addr . port to "
		     "%smeta l4proto . th dport map @%s%c",
		     is4 ? '4' : '6', text, is4 ? "ip" : "ip6", key, map, is4 ? '4' : '6');
}

void port_conditions_put_rules(struct nft_batch *b, const struct shared_chain *c)
{
	const struct port_conditions *cond = c->data;

	for (size_t i = 0; i < port_conditions_count_alternatives(cond); i++) {
		put_conditional_dnat_rule(b, &c->chain, cond, i, "port of one address",
					  cond->family == AF_INET ? "ip daddr . " : "ip6 daddr . ",
					  "hostport");
		put_conditional_dnat_rule(b, &c->chain, cond, i, "port of any address", "", "port");
	}
	if (port_conditions_chain_marks_clients(cond->chain_name))
		nft_add_rule(b, &c->chain, "for the network's ingress list", "meta priority set %u",
			     cond->network_owner.link_group);
	/* As in the chain `ports`, a mapping to itself keeps dockerd's DNAT from taking the client. */
	if (port_conditions_is_host_only_chain(cond->chain_name))
		nft_add_rule(b, &c->chain, "left to the relay", "%s",
			     cond->family == AF_INET ? "ip daddr != 0.0.0.0 dnat ip to ip daddr"
						     : "ip6 daddr != :: dnat ip6 to ip6 daddr");
}

static struct shared_chain conditions_to_shared_chain(const struct port_conditions *cond)
{
	return (struct shared_chain){
		.description = "conditions of the network's ports",
		.chain = { .table = &ruleset_inet_table, .name = cond->chain_name },
		.put_rules = port_conditions_put_rules,
		.data = cond,
	};
}

/* ---- ADD, CHECK and GC ----------------------------------------------------- */

int port_conditions_add_chain(struct nl *nl, const struct port_conditions *cond, struct err *e)
{
	struct shared_chain c = conditions_to_shared_chain(cond);

	return shared_chain_add(nl, &c, &cond->network_owner, e);
}

int port_conditions_check_chain(struct nl *nl, const struct port_conditions *cond, struct err *e)
{
	struct shared_chain c = conditions_to_shared_chain(cond);

	return shared_chain_check(nl, &c, e);
}

int port_conditions_prune_chains(struct nl *nl, const struct owner *network, struct err *e)
{
	return shared_chain_prune(nl, network, (const char[]){ SHARED_CHAIN_CONDITIONS, '\0' }, e);
}
