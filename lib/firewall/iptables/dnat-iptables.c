/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dnat-iptables - the "iptables" backend of dnat.h
 *
 *	-A PREROUTING -m addrtype --dst-type LOCAL -j CNI-HOSTPORT-DNAT		(OUTPUT too)
 *	-A CNI-HOSTPORT-DNAT -p tcp … --dports 8080 -j CNI-DN-0123…
 *	-A CNI-DN-0123… -s 10.1.0.0/24 -p tcp … --dport 8080 -j CNI-HOSTPORT-SETMARK
 *	-A CNI-DN-0123… -s 127.0.0.1/32 -p tcp … --dport 8080 -j CNI-HOSTPORT-SETMARK
 *	-A CNI-DN-0123… -p tcp … --dport 8080 -j DNAT --to-destination 10.1.0.5:80
 *	-A POSTROUTING … -j CNI-HOSTPORT-MASQ			(packets with the mark)
 *
 * in table nat, as upstream has it: engines read the names, and the comment
 * `dnat name: "NETWORK" id: "CONTAINER-ID"` of the second rule.  A chain's name
 * has no interface name in its hash; a second attachment of a container to one
 * network gets a chain whose hash includes it.
 */
#include <linux/netfilter.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/shared-phrases.h"
#include "lib/cni/gc.h"
#include "lib/cni/attachment-liveness.h"
#include "lib/firewall/iptables/iptables.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/ports/port-failover.h"

#define DNAT	      "CNI-HOSTPORT-DNAT"
#define SET_MARK      "CNI-HOSTPORT-SETMARK"
#define MASQ	      "CNI-HOSTPORT-MASQ"
#define MULTIPORT_MAX 15 /* ports in one rule */

/* One address family of an attachment. */
struct dnat_family {
	const struct publish *p;
	uint8_t family;
	const struct ip_addr *ip; /* the container's, may be unset */
	const char *listing;	  /* borrowed */
	/* Upstream's name, and one whose hash includes the interface name. */
	char chains[2][IPTABLES_CHAIN_SIZE];
	const char *chain; /* ADD: the one to use */
	char mark[16];
};

static struct dnat_family init_dnat_family(const struct publish *p, uint8_t family,
					   const char *listing)
{
	struct dnat_family s = { .p = p,
				 .family = family,
				 .ip = family == AF_INET ? &p->ip4 : &p->ip6,
				 .listing = listing };
	char id[512];

	snprintf(id, sizeof(id), "%s%s", p->container_id, p->inside);
	iptables_chain_name(s.chains[0], "DN-", p->network, p->container_id);
	iptables_chain_name(s.chains[1], "DN-", p->network, id);
	snprintf(s.mark, sizeof(s.mark), "0x%x", 1u << p->mark_bit);

	return s;
}

static bool has_ports_in_family(const void *what, uint8_t family)
{
	const struct publish *p = what;

	for (size_t i = 0; ip_is_set(family == AF_INET ? &p->ip4 : &p->ip6) && i < p->n_ports; i++)
		if (p->ports[i].host_ip.family == family)
			return true;

	return false;
}

/* ---- reading rules ---------------------------------------------------------- */

/* The value that follows @flag in a rule, or NULL. */
static const char *find_iptables_option_value(const struct iptables_line *line, const char *flag)
{
	const char *at = memmem(line->text, (size_t)line->len, flag, strlen(flag));

	return at ? at + strlen(flag) : NULL;
}

static bool iptables_option_has_value(const struct iptables_line *line, const char *flag,
				      const char *value)
{
	const char *at = find_iptables_option_value(line, flag);
	size_t len = strlen(value);

	return at && strncmp(at, value, len) == 0 && strchr(" /\n", at[len]);
}

/* Parse --to-destination "10.1.0.5:80" or "[fd00::5]:80".  Return: the port, or 0. */
static unsigned int parse_dnat_destination(const struct iptables_line *line, struct ip_addr *ip)
{
	const char *to = find_iptables_option_value(line, " --to-destination ");
	char text[IP_STRLEN];
	unsigned int port;

	return to &&
			       (sscanf(to, "[%45[^]]]:%u", text, &port) == 2 ||
				sscanf(to, "%45[0-9.]:%u", text, &port) == 2) &&
			       ip_parse(text, ip) == 0
		       ? port
		       : 0;
}

/* Find a DNAT address of @chain other than @except.  Return: whether there is one. */
static bool find_chain_dnat_address(const char *listing, const char *chain,
				    const struct ip_addr *except, struct ip_addr *ret)
{
	struct iptables_line line;

	for (const char *at = listing; iptables_next_line(&at, &line);)
		if (iptables_rule_matches(&line, chain, "DNAT") &&
		    parse_dnat_destination(&line, ret) > 0 && !(except && ip_equal(ret, except)))
			return true;

	return false;
}

/* ---- rules by port ----------------------------------------------------------- */

/* The DNAT rules of all containers, sorted by port, since there may be thousands. */
struct dnat_rules {
	struct dnat_rule {
		unsigned int port; /* make_protocol_port_key() */
		struct iptables_line line;
	} * list;
	size_t n, capacity;
};

/* The first letters of tcp, udp and sctp differ. */
static unsigned int make_protocol_port_key(const char *proto, unsigned int number)
{
	return (unsigned int)*proto << 16 | number;
}

static int compare_dnat_rules_by_port(const void *a, const void *b)
{
	const struct dnat_rule *x = a, *y = b;

	return (x->port > y->port) - (x->port < y->port);
}

static void index_dnat_rules(const char *listing, struct dnat_rules *ret)
{
	struct iptables_line line;

	for (const char *at = listing; iptables_next_line(&at, &line);) {
		const char *proto = find_iptables_option_value(&line, " -p ");
		const char *number = find_iptables_option_value(&line, " --dport ");

		if (!iptables_rule_matches(&line, NULL, "DNAT") ||
		    strncmp(line.chain, "CNI-DN-", 7) != 0 || !proto || !number)
			continue;
		ret->list = array_grow(ret->list, ret->n, &ret->capacity, sizeof(*ret->list));
		ret->list[ret->n++] = (struct dnat_rule){
			make_protocol_port_key(proto, (unsigned int)strtoul(number, NULL, 10)), line
		};
	}
	if (ret->n > 0)
		qsort(ret->list, ret->n, sizeof(*ret->list), compare_dnat_rules_by_port);
}

static void dnat_rules_clear(struct dnat_rules *rules)
{
	free(rules->list);
}

/* The next rule for @port.  @at: the cursor, initially 0.  Return: NULL after the last. */
static const struct iptables_line *
next_dnat_rule_for_port(const struct dnat_rules *rules, const struct publish_port *port, size_t *at)
{
	const unsigned int key =
		make_protocol_port_key(portmappings_proto_name(port->proto), port->host_port);
	char ip[IP_STRLEN];
	size_t to = rules->n;

	while (*at < to && rules->list[*at].port < key) {
		const size_t middle = *at + (to - *at) / 2;

		if (rules->list[middle].port < key)
			*at = middle + 1;
		else
			to = middle;
	}
	while (*at < rules->n && rules->list[*at].port == key) {
		const struct iptables_line *line = &rules->list[(*at)++].line;

		/* A rule for one host address does not conflict with other addresses. */
		if (!find_iptables_option_value(line, " -d ") ||
		    iptables_option_has_value(line, " -d ", ip_str(&port->host_ip, ip)))
			return line;
	}

	return NULL;
}

/*
 * Two attachments of one container may publish the same port.  Chains of dead containers are
 * deleted by the script @f.  Return: 0; 1 if a restored port of one address must precede another
 * container's wildcard mapping; or -EEXIST.
 */
static int check_port_conflicts(const struct dnat_family *s, FILE *f, struct err *e)
{
	char network[IPTABLES_COMMENT_SIZE], id[IPTABLES_COMMENT_SIZE];
	AUTO(dnat_rules_clear) struct dnat_rules rules = { 0 };
	AUTO(iptables_chains_clear) struct iptables_chains gone = { 0 };
	const char *holder = ""; /* the last chain examined */
	bool other = false, precedes = false;

	index_dnat_rules(s->listing, &rules);
	for (size_t i = 0; i < s->p->n_ports; i++) {
		const struct publish_port *port = &s->p->ports[i];
		const struct iptables_line *rule;
		struct iptables_line line;
		struct ip_addr ip;
		const struct liveness_query holder_query = { .container_id = id,
							     .ip = &ip,
							     .new_netns = s->p->netns_fd };
		size_t next = 0;

		while (port->host_ip.family == s->family &&
		       (rule = next_dnat_rule_for_port(&rules, port, &next))) {
			const char *at = strcmp(holder, rule->chain) == 0 ? "" : s->listing;

			other = other && !*at;
			holder = rule->chain;
			while (iptables_next_line(&at, &line)) {
				if (!iptables_rule_matches(&line, NULL, holder) ||
				    !iptables_parse_comment(&line, "dnat ", network, id))
					continue;
				other = strcmp(id, s->p->container_id) != 0;
				break;
			}
			if (!other)
				continue;
			if (s->p->is_restored && !ip_is_unspecified(&port->host_ip) &&
			    !find_iptables_option_value(rule, " -d ")) {
				precedes = true;
				continue;
			}
			if (find_chain_dnat_address(s->listing, holder, NULL, &ip) &&
			    liveness_check(&holder_query, NULL) == LIVENESS_DEAD) {
				iptables_chains_add(&gone, holder);
				continue;
			}
			(void)err_cni(
				e, CNI_E_INTERNAL,
				"%s port %u" PHRASE_TAKEN_BY
				"%s %s (iptables chain %s of table nat): detach that container",
				portmappings_proto_name(port->proto), port->host_port, network, id,
				holder);
			return -EEXIST;
		}
	}
	iptables_put_delete_chains(f, s->listing, &gone);

	return precedes;
}

/* ---- shared chains --------------------------------------------------------- */

#define MATCH_MARK " --mark "
#define WRITE_MARK " --set-xmark "

static const struct shared {
	const char *chain, *target;
	const char *rule;      /* the matches */
	const char *mark_flag; /* the option that takes the mark: of the match, or of the target */
	bool first, masquerades;
} shared[] = {
	{ "PREROUTING", DNAT, "-m addrtype --dst-type LOCAL" },
	{ "OUTPUT", DNAT, "-m addrtype --dst-type LOCAL" },
	{ SET_MARK, "MARK", "-m comment --comment \"CNI portfwd masquerade mark\"", WRITE_MARK,
	  .masquerades = true },
	{ MASQ, "MASQUERADE", "-m mark", MATCH_MARK, .masquerades = true },
	{ "POSTROUTING", MASQ, "-m comment --comment \"CNI portfwd requiring masquerade\"",
	  .first = true, .masquerades = true },
};

/* Whether a rule that all share is wanted and missing. */
static bool is_shared_dnat_rule_missing(const struct dnat_family *s, const struct shared *row)
{
	struct iptables_line line;

	if (row->masquerades && (!s->p->snat || s->p->set_mark_chain))
		return false;
	for (const char *at = s->listing; iptables_next_line(&at, &line);)
		if (iptables_rule_matches(&line, row->chain, row->target) &&
		    (!row->mark_flag || iptables_option_has_value(&line, row->mark_flag, s->mark)))
			return false;

	return true;
}

/* -N fails if the chain exists, whereas a declaration would flush it. */
static void write_shared_dnat_chains(FILE *f, const struct dnat_family *s)
{
	static const char *const chains[] = { DNAT, SET_MARK, MASQ };
	const bool masquerades = s->p->snat && !s->p->set_mark_chain;

	for (size_t i = 0; i < (masquerades ? ARRAY_SIZE(chains) : 1); i++)
		if (!iptables_has_chain(s->listing, chains[i]))
			fprintf(f, "-N %s\n", chains[i]);
	for (const struct shared *row = shared; row < shared + ARRAY_SIZE(shared); row++) {
		const char *flag = row->mark_flag ? row->mark_flag : "";

		if (!is_shared_dnat_rule_missing(s, row))
			continue;
		fprintf(f, "-%c %s %s", row->first ? 'I' : 'A', row->chain, row->rule);
		if (strcmp(flag, MATCH_MARK) == 0)
			fprintf(f, "%s%s/%s", flag, s->mark, s->mark);
		fprintf(f, " -j %s", row->target);
		if (strcmp(flag, WRITE_MARK) == 0)
			fprintf(f, "%s%s/%s", flag, s->mark, s->mark);
		fprintf(f, "\n");
	}
}

/* ---- the container's chain ----------------------------------------------------- */

static void write_port_dnat_rules(FILE *f, const struct dnat_family *s,
				  const struct publish_port *port)
{
	const char *target = s->p->set_mark_chain ? s->p->set_mark_chain : SET_MARK;
	const bool is4 = s->family == AF_INET;
	const unsigned int prefix_len = is4 ? s->p->prefix_len4 : s->p->prefix_len6;
	char text[IP_STRLEN], match[128];
	int len = snprintf(match, sizeof(match), "-A %s -p %s --dport %u", s->chain,
			   portmappings_proto_name(port->proto), port->host_port);

	if (!ip_is_unspecified(&port->host_ip))
		snprintf(match + len, sizeof(match) - (size_t)len, " -d %s",
			 ip_str(&port->host_ip, text));
	(void)ip_str(s->ip, text);
	if (s->p->snat && s->p->masq_all)
		fprintf(f, "%s -j %s\n", match, target);
	else if (s->p->snat)
		fprintf(f, "%s -s %s/%u -j %s\n", match, text, prefix_len, target);
	if (s->p->snat && is4)
		fprintf(f, "%s -s 127.0.0.1 -j %s\n", match, target);
	fprintf(f,
		is4 ? "%s -j DNAT --to-destination %s:%u\n"
		    : "%s -j DNAT --to-destination [%s]:%u\n",
		match, text, port->port);
}

/*
 * The container may publish the same ports on another network.  Whether our jump should come first,
 * because our address is reachable from more clients.
 */
static bool jump_should_precede_siblings(const struct dnat_family *s)
{
	char network[IPTABLES_COMMENT_SIZE], id[IPTABLES_COMMENT_SIZE];
	struct iptables_line line;
	struct ip_addr ip;

	for (const char *at = s->listing; s->p->netns_fd > 0 && iptables_next_line(&at, &line);)
		if (iptables_rule_matches(&line, DNAT, NULL) &&
		    strcmp(line.target, s->chain) != 0 &&
		    iptables_parse_comment(&line, "dnat ", network, id) &&
		    strcmp(id, s->p->container_id) == 0 &&
		    find_chain_dnat_address(s->listing, line.target, NULL, &ip) &&
		    address_is_more_reachable(s->p->netns_fd, s->ip, &ip, NULL) > 0)
			return true;

	return false;
}

static void write_multiport_jump(FILE *f, const struct dnat_family *s, bool first, uint8_t proto,
				 const char *ports)
{
	const struct iptables_args *words = s->family == AF_INET ? &s->p->condition_args4
								 : &s->p->condition_args6;
	char comment[2 * IPTABLES_COMMENT_SIZE];

	iptables_format_comment(comment, s->p->network, s->p->container_id);
	fprintf(f, "-%c " DNAT " -m comment --comment \"dnat %s\" -p %s -m multiport --dports %s",
		first ? 'I' : 'A', comment, portmappings_proto_name(proto), ports);
	/* Quote each argument literally; portmap.c has rejected line breaks. */
	for (size_t i = 0; i < words->n; i++) {
		fputs(" \"", f);
		for (const char *at = words->list[i]; *at; at++)
			fprintf(f, *at == '"' || *at == '\\' ? "\\%c" : "%c", *at);
		fputs("\"", f);
	}
	fprintf(f, " -j %s\n", s->chain);
}

/* The ports are sorted, so those of one protocol are adjacent. */
static void write_multiport_jumps(FILE *f, const struct dnat_family *s, bool precedes)
{
	const bool first = precedes || jump_should_precede_siblings(s);
	char list[MULTIPORT_MAX * 6 + 1] = "";
	const struct publish_port *last = NULL;
	size_t n = 0;

	for (size_t i = 0; i < s->p->n_ports; i++) {
		const struct publish_port *port = &s->p->ports[i];
		size_t len = strlen(list);

		if (port->host_ip.family != s->family ||
		    (last && port->proto == last->proto && port->host_port == last->host_port))
			continue;
		if (n == MULTIPORT_MAX || (last && port->proto != last->proto)) {
			write_multiport_jump(f, s, first, last->proto, list);
			n = len = 0;
		}
		snprintf(list + len, sizeof(list) - len, n++ ? ",%u" : "%u", port->host_port);
		last = port;
	}
	if (last)
		write_multiport_jump(f, s, first, last->proto, list);
}

/* ---- ADD, DEL, CHECK and GC ------------------------------------------------ */

static int add_dnat_rules(const struct iptables_edit *ed, struct err *e)
{
	struct dnat_family s = init_dnat_family(ed->what, ed->family, ed->listing);
	struct iptables_line line;
	struct ip_addr other;
	int r = check_port_conflicts(&s, ed->script, e);

	if (r < 0)
		return r;
	s.chain = s.chains[find_chain_dnat_address(ed->listing, s.chains[0], s.ip, &other)];
	write_shared_dnat_chains(ed->script, &s);
	/* Delete jumps left by an ADD without DEL. */
	for (const char *at = ed->listing; iptables_next_line(&at, &line);)
		if (iptables_rule_matches(&line, NULL, s.chain))
			iptables_put_delete_rule(ed->script, &line);
	fprintf(ed->script, ":%s - [0:0]\n", s.chain);
	for (size_t i = 0; i < s.p->n_ports; i++)
		if (s.p->ports[i].host_ip.family == ed->family)
			write_port_dnat_rules(ed->script, &s, &s.p->ports[i]);
	write_multiport_jumps(ed->script, &s, r > 0);

	return 0;
}

/* Whether @chain has one of our two names and, if the address is known, no DNAT to another. */
static bool is_attachment_chain(const char *chain, const struct dnat_family *s)
{
	struct ip_addr other;

	return (strcmp(chain, s->chains[0]) == 0 || strcmp(chain, s->chains[1]) == 0) &&
	       (!ip_is_set(s->ip) || !find_chain_dnat_address(s->listing, chain, s->ip, &other));
}

static int delete_dnat_rules(const struct iptables_edit *ed, struct err *)
{
	const struct dnat_family s = init_dnat_family(ed->what, ed->family, ed->listing);
	AUTO(iptables_chains_clear) struct iptables_chains c = { 0 };

	for (int i = 0; i < 2; i++)
		if (is_attachment_chain(s.chains[i], &s))
			iptables_chains_add(&c, s.chains[i]);
	iptables_put_delete_chains(ed->script, ed->listing, &c);

	return 0;
}

bool dnat_has_iptables_chain(struct nl *nft, enum firewall_verb verb, const void *what)
{
	struct dnat_family s;

	if (verb != FIREWALL_DEL)
		return false;
	s = init_dnat_family(what, AF_INET, NULL);

	return iptables_nft_chain_exists(nft, 0, "nat", s.chains[0]) ||
	       iptables_nft_chain_exists(nft, 0, "nat", s.chains[1]);
}

static bool has_dnat_rule_for_port(const struct dnat_family *s, const struct dnat_rules *rules,
				   const struct publish_port *port)
{
	const struct iptables_line *line;
	struct ip_addr ip;
	size_t at = 0;

	while ((line = next_dnat_rule_for_port(rules, port, &at)))
		if (parse_dnat_destination(line, &ip) == port->port && ip_equal(&ip, s->ip) &&
		    (strcmp(line->chain, s->chains[0]) == 0 ||
		     strcmp(line->chain, s->chains[1]) == 0))
			return true;

	return false;
}

static int check_dnat_rules(const struct iptables_edit *ed, struct err *e)
{
	const struct dnat_family s = init_dnat_family(ed->what, ed->family, ed->listing);
	AUTO(dnat_rules_clear) struct dnat_rules rules = { 0 };
	struct iptables_line line;
	bool entered = false;

	for (size_t i = 0; i < ARRAY_SIZE(shared); i++)
		if (is_shared_dnat_rule_missing(&s, &shared[i]))
			return err_cni(e, CNI_E_CHECK,
				       "iptables: no rule in %s of table nat jumps to %s",
				       shared[i].chain, shared[i].target);
	for (const char *at = ed->listing; iptables_next_line(&at, &line);)
		entered |= iptables_rule_matches(&line, DNAT, NULL) &&
			   is_attachment_chain(line.target, &s);
	if (!entered)
		return err_cni(e, CNI_E_CHECK, "iptables: no rule in " DNAT " jumps to chain %s",
			       s.chains[0]);
	index_dnat_rules(ed->listing, &rules);
	for (size_t i = 0; i < s.p->n_ports; i++) {
		const struct publish_port *port = &s.p->ports[i];

		if (port->host_ip.family == ed->family && !has_dnat_rule_for_port(&s, &rules, port))
			return err_cni(e, CNI_E_CHECK,
				       "iptables: %s port %u has no DNAT rule for the container",
				       portmappings_proto_name(port->proto), port->host_port);
	}

	return 0;
}

/* The comment of the jump to a chain names the chain's owner. */
static int gc_dnat_rules(const struct iptables_edit *ed, struct err *)
{
	char network[IPTABLES_COMMENT_SIZE], id[IPTABLES_COMMENT_SIZE];
	AUTO(iptables_chains_clear) struct iptables_chains c = { 0 };
	struct iptables_line line;

	for (const char *at = ed->listing; iptables_next_line(&at, &line);)
		if (line.is_rule && strncmp(line.target, "CNI-DN-", 7) == 0 &&
		    iptables_parse_comment(&line, "dnat ", network, id) &&
		    gc_is_garbage_id(ed->what, network, id))
			iptables_chains_add(&c, line.target);
	iptables_put_delete_chains(ed->script, ed->listing, &c);

	return 0;
}

const struct iptables_verb dnat_iptables[FIREWALL_VERBS] = {
	/* The lock keeps two ADDs from both finding a port free. */
	[FIREWALL_ADD] = { "nat", add_dnat_rules, has_ports_in_family, .locked = true, .tries = 5 },
	[FIREWALL_DEL] = { "nat", delete_dnat_rules },
	[FIREWALL_CHECK] = { "nat", check_dnat_rules, has_ports_in_family },
	[FIREWALL_GC] = { "nat", gc_dnat_rules },
};
