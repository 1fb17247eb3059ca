/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * firewall-coexist - let containers' packets through other firewalls' chains that drop by default
 *
 * Other tables can still drop what ours accepts: with Docker's or ufw's
 * policy of drop in `ip filter FORWARD` nothing would pass.  Packets that we accept
 * carry a mark (ruleset.h), and one rule accepts the mark:
 *
 *	iptables -A FORWARD -m mark --mark 0x2000000/0x2000000 -j ACCEPT
 *
 * It comes after all conditional rules, and right before the first one that
 * drops all other packets.  So packets that another tool drops on
 * purpose stay dropped: Docker's internal networks, DOCKER-USER, a policy controller.
 * Clients of published ports pass ufw's input rules, because stacks from Docker and Podman rely on that.
 *
 * The same applies to INPUT if it drops by default: containers' DNS queries and pings of their
 * gateway are marked by a chain that is created only then (ruleset_input).  heddle-ports does the
 * same for OUTPUT, while it serves ports that obey the input rules (libexec/ports/client-address.c).
 *
 * A chain has one such rule, until heddle is removed.  Netlink finds it within microseconds; the
 * iptables program runs only to insert or move it.  The program knows the encoding that the
 * host's iptables-nft can save.  Kubernetes' agent lacks it, and writes the oldest encoding.
 *
 * Only the iptables program shows the chains of iptables-legacy.  Docker's bridges are not known there
 * (see below), so FORWARD gets the rule only for a config that replaces upstream's plugin, which opens
 * those bridges too.  For heddle's own networks the operator adds it (docs/nftables.md).
 */
#ifndef FIREWALL_COEXIST_H
#define FIREWALL_COEXIST_H

#include <stddef.h>
#include <stdint.h>

struct err;
struct nft_chain;
struct nl;

/* An iptables chain, and the mark that it has to accept. */
struct coexist {
	struct nl *nl;	       /* open NETLINK_NETFILTER socket of the host's namespace */
	uint8_t family;	       /* AF_INET or AF_INET6 */
	const char *chain;     /* "FORWARD", "INPUT" or "OUTPUT" */
	uint32_t mark;	       /* one bit */
	bool is_lenient_check; /* an engine's CHECK, see cni_check_is_strict() */
	bool expects_drop;     /* act as if the policy were DROP already */
	bool lacks_iptables; /* insert the rule over netlink, which needs nft_compat and xt_mark */
};

/**
 * coexist_add_mark_rule() - make sure that another tool's chain accepts our mark
 *
 * A chain that drops nothing by default is left alone, unless @c->expects_drop.  If other
 * tools' rules are behind ours, ours is moved behind them.  If a rule that drops all
 * packets was put above ours, ours stays.
 *
 * Return: 0; -ENOENT if the rule is missing and the iptables program too;
 * -EAGAIN with CNI_E_AGAIN; -EIO with the program's message; or another errno.
 */
int coexist_add_mark_rule(const struct coexist *c, struct err *e);

/* The same for iptables-legacy, if the host may use it.  Return: 1 if the chain drops by default, 0, or an errno. */
int coexist_add_legacy_mark_rule(const struct coexist *c, struct err *e);

/* Whether the chain of iptables-nft drops by default. */
bool coexist_has_default_drop(const struct coexist *c);

/* Delete our rule from the chain of either variant, if it is there.  Return: 0, or an errno as coexist_add_mark_rule(). */
int coexist_remove_mark_rule(const struct coexist *c, struct err *e);

/* Return: 1 if coexist_add_mark_rule() has nothing to do, 0, or a negative errno. */
int coexist_mark_rule_is_current(const struct coexist *c, struct err *e);

/*
 * Return: 0; -ESTALE with CNI_E_CHECK if the rule is needed and missing, or, at the strict level,
 * precedes conditional rules; or another errno.
 */
int coexist_check_mark_rule(const struct coexist *c, struct err *e);

#define COEXIST_NAME_SIZE 32 /* of a chain of iptables, 28 characters at most */

struct coexist_view {
	bool drops_by_default;	    /* by default: by its policy or by a catch-all rule */
	bool reaches_policy;	    /* no rule accepts or drops all packets */
	bool has_mark_rule;	    /* our rule exists */
	bool is_mark_rule_in_place; /* no other rule is between ours and the default verdict */
	/* our rule belongs at @wanted_position of @wanted_chain */
	char wanted_chain[COEXIST_NAME_SIZE];
	size_t wanted_position; /* from 1, our own rules not counted */
	size_t n_mark_rules;	/* our rules, all in the chain @mark_rule_chain */
	char mark_rule_chain[COEXIST_NAME_SIZE];
};

/**
 * coexist_find_default_drop() - find where a chain drops packets by default
 * @nl: open NETLINK_NETFILTER socket
 * @chain: base chain of any table
 * @mark: one bit, which our rule accepts
 * @ret: the result; a missing chain drops nothing
 *
 * That is its policy, or the first rule that drops or rejects every packet, in the chain itself or
 * in one that it jumps to unconditionally.
 *
 * Return: 0 or a negative errno.
 */
int coexist_find_default_drop(struct nl *nl, const struct nft_chain *chain, uint32_t mark,
			      struct coexist_view *ret, struct err *e);

/*
 * Docker's bridges
 *
 * Up to version 27, Docker protects its containers' ports only by the policy of FORWARD.  Our mark
 * rule would open these ports to our containers.  So packets to a Docker bridge get no mark, and
 * Docker's rules decide.
 *
 * The bridges are read from the rules `-A FORWARD -o docker0 -j DOCKER`, and stored in the sets
 * foreign4 and foreign6 of table inet heddle.  Each ADD reconciles them, and netd does when FORWARD
 * changes.  Without such rules the sets are not read.
 *
 * While forwarding_is_by_heddle(), a starting dockerd sets the policy to DROP.  To survive that, FORWARD
 * can get our rule in advance.  The sets first get the bridges that dockerd is going to create.
 */

/**
 * docker_bridges_sync() - reconcile the set of one family with Docker's rules
 * @nl: open NETLINK_NETFILTER socket of the host's namespace
 * @family: AF_INET or AF_INET6
 *
 * Return: 0, also without our table, since no packet is marked then; -EAGAIN with CNI_E_AGAIN; or
 * another errno.
 */
int docker_bridges_sync(struct nl *nl, uint8_t family, struct err *e);

/* Add our rule in advance, as described above; our table must exist.  Return: as coexist_add_mark_rule(). */
int docker_prepare_for_start(struct nl *nl, uint8_t family, struct err *e);

/* Return: 1 if docker_bridges_sync() has nothing to do; 0; -EAGAIN with CNI_E_AGAIN; or another errno. */
int docker_bridges_are_synced(struct nl *nl, uint8_t family, struct err *e);

/* Return: 0, -ESTALE with CNI_E_CHECK if the set differs, or another errno. */
int docker_bridges_check(struct nl *nl, uint8_t family, struct err *e);

#endif
