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
#include "lib/cni/gc.h"
#include "lib/cni/attachment-liveness.h"
#include "lib/firewall/iptables/iptables.h"
#include "lib/firewall/ports/dnat-iptables.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/ports/port-failover.h"

#define DNAT	      "CNI-HOSTPORT-DNAT"
#define SET_MARK      "CNI-HOSTPORT-SETMARK"
#define MASQ	      "CNI-HOSTPORT-MASQ"
#define MULTIPORT_MAX 15 /* ports in one rule */

/* One address family of an attachment. */
struct dnat_family {
	const struct publish *publish;
	uint8_t family;
	const struct ip_addr *ip;	/* the container's, may be unset */
	const char *iptables_save_text; /* borrowed */
	/* Upstream's name, and one whose hash includes the interface name. */
	char chains[2][IPTABLES_CHAIN_SIZE];
	const char *chain; /* ADD: the one to use */
	char masq_mark[16];
};

static struct dnat_family init_dnat_family(const struct publish *p, uint8_t family,
					   const char *dump)
{
	struct dnat_family dnat = { .publish = p,
				    .family = family,
				    .ip = family == AF_INET ? &p->container_ip4 : &p->container_ip6,
				    .iptables_save_text = dump };
	char id[512];

	snprintf(id, sizeof(id), "%s%s", p->container_id, p->container_ifname);
	iptables_chain_name(dnat.chains[0], "DN-", p->network, p->container_id);
	iptables_chain_name(dnat.chains[1], "DN-", p->network, id);
	snprintf(dnat.masq_mark, sizeof(dnat.masq_mark), "0x%x", 1u << p->masq_mark_bit);

	return dnat;
}

static bool has_ports_in_family(const void *subject, uint8_t family)
{
	const struct publish *p = subject;

	for (size_t i = 0;
	     ip_is_set(family == AF_INET ? &p->container_ip4 : &p->container_ip6) && i < p->n_ports;
	     i++)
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

	if (to &&
	    (sscanf(to, "[%45[^]]]:%u", text, &port) == 2 ||
	     sscanf(to, "%45[0-9.]:%u", text, &port) == 2) &&
	    ip_parse(text, ip) == 0)
		return port;
	return 0;
}

/* Find a DNAT address of @chain other than @except.  Return: whether there is one. */
static bool find_chain_dnat_address(const char *dump, const char *chain,
				    const struct ip_addr *except, struct ip_addr *ret)
{
	struct iptables_line line;

	for (const char *at = dump; iptables_next_line(&at, &line);)
		if (iptables_rule_matches(&line, chain, "DNAT") &&
		    parse_dnat_destination(&line, ret) > 0 && !(except && ip_equal(ret, except)))
			return true;

	return false;
}

/* ---- rules by port ----------------------------------------------------------- */

/* The DNAT rules of all containers, sorted by port, since there may be thousands. */
struct dnat_rules {
	struct dnat_rule {
		unsigned int port_key; /* make_protocol_port_key() */
		struct iptables_line line;
	} *list;
	size_t count, capacity;
};

/* The first letters of tcp, udp and sctp differ. */
static unsigned int make_protocol_port_key(const char *proto, unsigned int number)
{
	return (unsigned int)*proto << 16 | number;
}

static int compare_dnat_rules_by_port(const void *a, const void *b)
{
	const struct dnat_rule *x = a, *y = b;

	return (x->port_key > y->port_key) - (x->port_key < y->port_key);
}

static void index_dnat_rules(const char *dump, struct dnat_rules *ret)
{
	struct iptables_line line;

	for (const char *at = dump; iptables_next_line(&at, &line);) {
		const char *proto = find_iptables_option_value(&line, " -p ");
		const char *number = find_iptables_option_value(&line, " --dport ");

		if (!iptables_rule_matches(&line, NULL, "DNAT") ||
		    strncmp(line.chain, "CNI-DN-", 7) != 0 || !proto || !number)
			continue;
		ret->list = array_grow(ret->list, ret->count, &ret->capacity, sizeof(*ret->list));
		ret->list[ret->count++] = (struct dnat_rule){
			make_protocol_port_key(proto, (unsigned int)strtoul(number, NULL, 10)), line
		};
	}
	if (ret->count > 0)
		qsort(ret->list, ret->count, sizeof(*ret->list), compare_dnat_rules_by_port);
}

static void dnat_rules_clear(struct dnat_rules *rules)
{
	free(rules->list);
}

/* The next rule for @port.  @cursor: the cursor, initially 0.  Return: NULL after the last. */
static const struct iptables_line *next_dnat_rule_for_port(const struct dnat_rules *rules,
							   const struct port_mapping *port,
							   size_t *cursor)
{
	const unsigned int key =
		make_protocol_port_key(portmappings_proto_name(port->proto), port->host_port);
	char ip[IP_STRLEN];
	size_t end = rules->count;

	while (*cursor < end && rules->list[*cursor].port_key < key) {
		const size_t middle = *cursor + (end - *cursor) / 2;

		if (rules->list[middle].port_key < key)
			*cursor = middle + 1;
		else
			end = middle;
	}
	while (*cursor < rules->count && rules->list[*cursor].port_key == key) {
		const struct iptables_line *line = &rules->list[(*cursor)++].line;

		/* A rule for one host address does not conflict with other addresses. */
		if (!find_iptables_option_value(line, " -d ") ||
		    iptables_option_has_value(line, " -d ", ip_str(&port->host_ip, ip)))
			return line;
	}

	return NULL;
}

/*
 * Two attachments of one container may publish the same port.  Chains of dead containers are
 * deleted by the script @script.  Return: 0; 1 if a restored port of one address must precede
 * another container's wildcard mapping; or -EEXIST.
 */
static int check_port_conflicts(const struct dnat_family *dnat, FILE *script, struct err *e)
{
	char network[IPTABLES_COMMENT_SIZE], id[IPTABLES_COMMENT_SIZE];
	AUTO(dnat_rules_clear) struct dnat_rules rules = { 0 };
	AUTO(iptables_chains_clear) struct iptables_chains dead_chains = { 0 };
	const char *holder = ""; /* the last chain examined */
	bool is_other_container = false, precedes = false;

	index_dnat_rules(dnat->iptables_save_text, &rules);
	for (size_t i = 0; i < dnat->publish->n_ports; i++) {
		const struct port_mapping *port = &dnat->publish->ports[i];
		const struct iptables_line *rule;
		struct iptables_line line;
		struct ip_addr ip;
		const struct liveness_query holder_query = {
			.container_id = id, .ip = &ip, .skipped_netns_fd = dnat->publish->netns_fd
		};
		size_t next = 0;

		while (port->host_ip.family == dnat->family &&
		       (rule = next_dnat_rule_for_port(&rules, port, &next))) {
			const char *at =
				strcmp(holder, rule->chain) == 0 ? "" : dnat->iptables_save_text;

			is_other_container = is_other_container && !*at;
			holder = rule->chain;
			while (iptables_next_line(&at, &line)) {
				if (!iptables_rule_matches(&line, NULL, holder) ||
				    !iptables_parse_comment(&line, "dnat ", network, id))
					continue;
				is_other_container = strcmp(id, dnat->publish->container_id) != 0;
				break;
			}
			if (!is_other_container)
				continue;
			if (dnat->publish->is_repair && !ip_is_unspecified(&port->host_ip) &&
			    !find_iptables_option_value(rule, " -d ")) {
				precedes = true;
				continue;
			}
			if (find_chain_dnat_address(dnat->iptables_save_text, holder, NULL, &ip) &&
			    liveness_check(&holder_query, NULL) == LIVENESS_DEAD) {
				iptables_chains_add(&dead_chains, holder);
				continue;
			}
			(void)err_cni(e, CNI_E_INTERNAL,
				      "%s port %u" ERR_WORDS_TAKEN_BY
				      "%s %s (iptables chain %s of table nat)",
				      portmappings_proto_name(port->proto), port->host_port,
				      network, id, holder);
			(void)err_advise_interrupting(e, 0, DISCONNECTS_CONTAINER, ": ",
						      "detach that container");
			return err_set_reason(e, -EEXIST, ERR_PORT_TAKEN);
		}
	}
	iptables_put_delete_chains(script, dnat->iptables_save_text, &dead_chains);

	return precedes;
}

/* ---- shared chains --------------------------------------------------------- */

#define MATCH_MARK " --mark "
#define WRITE_MARK " --set-xmark "

static const struct shared_rule {
	const char *chain, *target;
	const char *matches;   /* the matches */
	const char *mark_flag; /* the option that takes the mark: of the match, or of the target */
	bool insert_first, masquerades;
} shared[] = {
	{ "PREROUTING", DNAT, "-m addrtype --dst-type LOCAL" },
	{ "OUTPUT", DNAT, "-m addrtype --dst-type LOCAL" },
	{ SET_MARK, "MARK", "-m comment --comment \"CNI portfwd masquerade mark\"", WRITE_MARK,
	  .masquerades = true },
	{ MASQ, "MASQUERADE", "-m mark", MATCH_MARK, .masquerades = true },
	{ "POSTROUTING", MASQ, "-m comment --comment \"CNI portfwd requiring masquerade\"",
	  .insert_first = true, .masquerades = true },
};

/* Whether a rule that all share is wanted and missing. */
static bool is_shared_dnat_rule_missing(const struct dnat_family *dnat,
					const struct shared_rule *row)
{
	struct iptables_line line;

	if (row->masquerades && (!dnat->publish->hairpin_snat || dnat->publish->set_mark_chain))
		return false;
	for (const char *at = dnat->iptables_save_text; iptables_next_line(&at, &line);)
		if (iptables_rule_matches(&line, row->chain, row->target) &&
		    (!row->mark_flag ||
		     iptables_option_has_value(&line, row->mark_flag, dnat->masq_mark)))
			return false;

	return true;
}

/* -N fails if the chain exists, whereas a declaration would flush it. */
static void write_shared_dnat_chains(FILE *script, const struct dnat_family *dnat)
{
	static const char *const chains[] = { DNAT, SET_MARK, MASQ };
	const bool masquerades = dnat->publish->hairpin_snat && !dnat->publish->set_mark_chain;

	for (size_t i = 0; i < (masquerades ? ARRAY_SIZE(chains) : 1); i++)
		if (!iptables_has_chain(dnat->iptables_save_text, chains[i]))
			fprintf(script, "-N %s\n", chains[i]);
	for (const struct shared_rule *row = shared; row < shared + ARRAY_SIZE(shared); row++) {
		const char *flag = row->mark_flag ? row->mark_flag : "";

		if (!is_shared_dnat_rule_missing(dnat, row))
			continue;
		fprintf(script, "-%c %s %s", row->insert_first ? 'I' : 'A', row->chain,
			row->matches);
		if (strcmp(flag, MATCH_MARK) == 0)
			fprintf(script, "%s%s/%s", flag, dnat->masq_mark, dnat->masq_mark);
		fprintf(script, " -j %s", row->target);
		if (strcmp(flag, WRITE_MARK) == 0)
			fprintf(script, "%s%s/%s", flag, dnat->masq_mark, dnat->masq_mark);
		fprintf(script, "\n");
	}
}

/* ---- the container's chain ----------------------------------------------------- */

static void write_port_dnat_rules(FILE *script, const struct dnat_family *dnat,
				  const struct port_mapping *port)
{
	const char *target = dnat->publish->set_mark_chain ? dnat->publish->set_mark_chain
							   : SET_MARK;
	const bool is4 = dnat->family == AF_INET;
	const unsigned int prefix_len = is4 ? dnat->publish->prefix_len4
					    : dnat->publish->prefix_len6;
	char text[IP_STRLEN], match[128];
	int len = snprintf(match, sizeof(match), "-A %s -p %s --dport %u", dnat->chain,
			   portmappings_proto_name(port->proto), port->host_port);

	if (!ip_is_unspecified(&port->host_ip))
		snprintf(match + len, sizeof(match) - (size_t)len, " -d %s",
			 ip_str(&port->host_ip, text));
	(void)ip_str(dnat->ip, text);
	if (dnat->publish->hairpin_snat && dnat->publish->masq_all)
		fprintf(script, "%s -j %s\n", match, target);
	else if (dnat->publish->hairpin_snat)
		fprintf(script, "%s -s %s/%u -j %s\n", match, text, prefix_len, target);
	if (dnat->publish->hairpin_snat && is4)
		fprintf(script, "%s -s 127.0.0.1 -j %s\n", match, target);
	fprintf(script,
		is4 ? "%s -j DNAT --to-destination %s:%u\n"
		    : "%s -j DNAT --to-destination [%s]:%u\n",
		match, text, port->container_port);
}

/*
 * The container may publish the same ports on another network.  Whether our jump should come first,
 * because our address is reachable from more clients.
 */
static bool jump_should_precede_siblings(const struct dnat_family *dnat)
{
	char network[IPTABLES_COMMENT_SIZE], id[IPTABLES_COMMENT_SIZE];
	struct iptables_line line;
	struct ip_addr ip;

	for (const char *at = dnat->iptables_save_text;
	     dnat->publish->netns_fd > 0 && iptables_next_line(&at, &line);)
		if (iptables_rule_matches(&line, DNAT, NULL) &&
		    strcmp(line.target, dnat->chain) != 0 &&
		    iptables_parse_comment(&line, "dnat ", network, id) &&
		    strcmp(id, dnat->publish->container_id) == 0 &&
		    find_chain_dnat_address(dnat->iptables_save_text, line.target, NULL, &ip) &&
		    address_is_more_reachable(dnat->publish->netns_fd, dnat->ip, &ip, NULL) > 0)
			return true;

	return false;
}

static void write_multiport_jump(FILE *script, const struct dnat_family *dnat, bool insert_first,
				 uint8_t proto, const char *ports)
{
	const struct iptables_args *args = dnat->family == AF_INET
						   ? &dnat->publish->condition_args4
						   : &dnat->publish->condition_args6;
	char comment[2 * IPTABLES_COMMENT_SIZE];

	iptables_format_comment(comment, dnat->publish->network, dnat->publish->container_id);
	fprintf(script,
		"-%c " DNAT " -m comment --comment \"dnat %s\" -p %s -m multiport --dports %s",
		insert_first ? 'I' : 'A', comment, portmappings_proto_name(proto), ports);
	/* Quote each argument literally; portmap.c has rejected line breaks. */
	for (size_t i = 0; i < args->count; i++) {
		fputs(" \"", script);
		for (const char *at = args->list[i]; *at; at++)
			fprintf(script, *at == '"' || *at == '\\' ? "\\%c" : "%c", *at);
		fputs("\"", script);
	}
	fprintf(script, " -j %s\n", dnat->chain);
}

/* The ports are sorted, so those of one protocol are adjacent. */
static void write_multiport_jumps(FILE *script, const struct dnat_family *dnat, bool precedes)
{
	const bool insert_first = precedes || jump_should_precede_siblings(dnat);
	char list[MULTIPORT_MAX * 6 + 1] = "";
	const struct port_mapping *last = NULL;
	size_t n = 0;

	for (size_t i = 0; i < dnat->publish->n_ports; i++) {
		const struct port_mapping *port = &dnat->publish->ports[i];
		size_t len = strlen(list);

		if (port->host_ip.family != dnat->family ||
		    (last && port->proto == last->proto && port->host_port == last->host_port))
			continue;
		if (n == MULTIPORT_MAX || (last && port->proto != last->proto)) {
			write_multiport_jump(script, dnat, insert_first, last->proto, list);
			n = len = 0;
		}
		snprintf(list + len, sizeof(list) - len, n++ ? ",%u" : "%u", port->host_port);
		last = port;
	}
	if (last)
		write_multiport_jump(script, dnat, insert_first, last->proto, list);
}

/* ---- ADD, DEL, CHECK and GC ------------------------------------------------ */

static int add_dnat_rules(const struct iptables_edit *edit, struct err *e)
{
	struct dnat_family dnat =
		init_dnat_family(edit->subject, edit->family, edit->iptables_save_text);
	struct iptables_line line;
	struct ip_addr other;
	int r = check_port_conflicts(&dnat, edit->restore_script, e);

	if (r < 0)
		return r;
	dnat.chain = dnat.chains[find_chain_dnat_address(edit->iptables_save_text, dnat.chains[0],
							 dnat.ip, &other)];
	write_shared_dnat_chains(edit->restore_script, &dnat);
	/* Delete jumps left by an ADD without DEL. */
	for (const char *at = edit->iptables_save_text; iptables_next_line(&at, &line);)
		if (iptables_rule_matches(&line, NULL, dnat.chain))
			iptables_put_delete_rule(edit->restore_script, &line);
	fprintf(edit->restore_script, ":%s - [0:0]\n", dnat.chain);
	for (size_t i = 0; i < dnat.publish->n_ports; i++)
		if (dnat.publish->ports[i].host_ip.family == edit->family)
			write_port_dnat_rules(edit->restore_script, &dnat, &dnat.publish->ports[i]);
	write_multiport_jumps(edit->restore_script, &dnat, r > 0);

	return 0;
}

/* Whether @chain has one of our two names and, if the address is known, no DNAT to another. */
static bool is_attachment_chain(const char *chain, const struct dnat_family *dnat)
{
	struct ip_addr other;

	return (strcmp(chain, dnat->chains[0]) == 0 || strcmp(chain, dnat->chains[1]) == 0) &&
	       (!ip_is_set(dnat->ip) ||
		!find_chain_dnat_address(dnat->iptables_save_text, chain, dnat->ip, &other));
}

static int delete_dnat_rules(const struct iptables_edit *edit, struct err *)
{
	const struct dnat_family dnat =
		init_dnat_family(edit->subject, edit->family, edit->iptables_save_text);
	AUTO(iptables_chains_clear) struct iptables_chains c = { 0 };

	for (int i = 0; i < 2; i++)
		if (is_attachment_chain(dnat.chains[i], &dnat))
			iptables_chains_add(&c, dnat.chains[i]);
	iptables_put_delete_chains(edit->restore_script, edit->iptables_save_text, &c);

	return 0;
}

bool dnat_has_iptables_chain(struct nl *nft, enum firewall_verb verb, const void *subject)
{
	struct dnat_family dnat;

	if (verb != FIREWALL_DEL)
		return false;
	dnat = init_dnat_family(subject, AF_INET, NULL);

	return iptables_nft_chain_exists(nft, 0, "nat", dnat.chains[0]) ||
	       iptables_nft_chain_exists(nft, 0, "nat", dnat.chains[1]);
}

static bool has_dnat_rule_for_port(const struct dnat_family *dnat, const struct dnat_rules *rules,
				   const struct port_mapping *port)
{
	const struct iptables_line *line;
	struct ip_addr ip;
	size_t at = 0;

	while ((line = next_dnat_rule_for_port(rules, port, &at)))
		if (parse_dnat_destination(line, &ip) == port->container_port &&
		    ip_equal(&ip, dnat->ip) &&
		    (strcmp(line->chain, dnat->chains[0]) == 0 ||
		     strcmp(line->chain, dnat->chains[1]) == 0))
			return true;

	return false;
}

static int check_dnat_rules(const struct iptables_edit *edit, struct err *e)
{
	const struct dnat_family dnat =
		init_dnat_family(edit->subject, edit->family, edit->iptables_save_text);
	AUTO(dnat_rules_clear) struct dnat_rules rules = { 0 };
	struct iptables_line line;
	bool has_jump = false;

	for (size_t i = 0; i < ARRAY_SIZE(shared); i++)
		if (is_shared_dnat_rule_missing(&dnat, &shared[i]))
			return err_difference(e, ERR_CHECK_ATTACHMENT,
					      "iptables: no rule in %s of table nat jumps to %s",
					      shared[i].chain, shared[i].target);
	for (const char *at = edit->iptables_save_text; iptables_next_line(&at, &line);)
		has_jump |= iptables_rule_matches(&line, DNAT, NULL) &&
			    is_attachment_chain(line.target, &dnat);
	if (!has_jump)
		return err_difference(e, ERR_CHECK_ATTACHMENT,
				      "iptables: no rule in " DNAT " jumps to chain %s",
				      dnat.chains[0]);
	index_dnat_rules(edit->iptables_save_text, &rules);
	for (size_t i = 0; i < dnat.publish->n_ports; i++) {
		const struct port_mapping *port = &dnat.publish->ports[i];

		if (port->host_ip.family == edit->family &&
		    !has_dnat_rule_for_port(&dnat, &rules, port))
			return err_difference(
				e, ERR_CHECK_ATTACHMENT,
				"iptables: %s port %u has no DNAT rule for the container",
				portmappings_proto_name(port->proto), port->host_port);
	}

	return 0;
}

/* The comment of the jump to a chain names the chain's owner. */
static int gc_dnat_rules(const struct iptables_edit *edit, struct err *)
{
	char network[IPTABLES_COMMENT_SIZE], id[IPTABLES_COMMENT_SIZE];
	AUTO(iptables_chains_clear) struct iptables_chains c = { 0 };
	struct iptables_line line;

	for (const char *at = edit->iptables_save_text; iptables_next_line(&at, &line);)
		if (line.is_rule && strncmp(line.target, "CNI-DN-", 7) == 0 &&
		    iptables_parse_comment(&line, "dnat ", network, id) &&
		    gc_is_garbage_id(edit->subject, network, id))
			iptables_chains_add(&c, line.target);
	iptables_put_delete_chains(edit->restore_script, edit->iptables_save_text, &c);

	return 0;
}

const struct iptables_verb dnat_iptables[FIREWALL_VERBS] = {
	/* The lock keeps two ADDs from both finding a port free. */
	[FIREWALL_ADD] = { "nat", add_dnat_rules, has_ports_in_family, .needs_lock = true,
			   .max_tries = 5 },
	[FIREWALL_DEL] = { "nat", delete_dnat_rules },
	[FIREWALL_CHECK] = { "nat", check_dnat_rules, has_ports_in_family },
	[FIREWALL_GC] = { "nat", gc_dnat_rules },
};
