/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * iptables - support for the "iptables" backends, and the dispatch between backends
 *
 * Some engines look for the chains and comments of the upstream plugins (`CNI-…`), or have only
 * iptables. These backends run the iptables programs, without a shell, so that both the legacy and
 * the nft variant work: one atomic iptables-restore per change, and one dump where rules have to
 * be found.
 *
 * A dump is the output of `iptables -S`, with one line per chain or rule.
 *
 * Source: iptables(8), iptables-restore(8); pkg/utils of the upstream plugins for the names.
 */
#ifndef IPTABLES_H
#define IPTABLES_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

struct err;
struct nl;

#define IPTABLES_CHAIN_SIZE   29  /* iptables allows 28 characters */
#define IPTABLES_COMMENT_SIZE 256 /* and 255 in a comment */

/**
 * iptables_chain_name() - the chain of an attachment
 * @ret:		"CNI-", @prefix and the hex SHA-512 of @network and
 *			@container_id joined, cut to 28 characters
 * @prefix:		"" for ipMasq, "DN-" for port mappings
 */
void iptables_chain_name(char ret[IPTABLES_CHAIN_SIZE], const char *prefix, const char *network,
			 const char *container_id);

/* `name: "NETWORK" id: "CONTAINER-ID"`, quoted for a restore script; cut if it is too long. */
void iptables_format_comment(char ret[2 * IPTABLES_COMMENT_SIZE], const char *network,
			     const char *container_id);

/**
 * iptables_restore() - carry out a script
 * @family:	AF_INET for iptables-restore, AF_INET6 for ip6tables-restore
 * @script:	as iptables-save writes it; chains that it declares are emptied
 *		first, others are left alone (--noflush)
 *
 * Return: 0; -ENOENT if the program is not installed; -EAGAIN with CNI_E_AGAIN
 * if another program kept the lock for 10 s; -EIO with the program's message.
 */
int iptables_restore(uint8_t family, const char *script, struct err *e);

/**
 * iptables_list_table() - all chains and rules of a table
 * @family:	AF_INET or AF_INET6
 * @table:	"nat", "filter"
 * @ret:	the dump, to be freed
 *
 * Return: as iptables_restore().
 */
int iptables_list_table(uint8_t family, const char *table, char **ret, struct err *e);

/* One line of a dump. */
struct iptables_line {
	bool is_rule;			  /* or the declaration of a chain that is not built in */
	char chain[IPTABLES_CHAIN_SIZE];  /* that it is in, or declares */
	char target[IPTABLES_CHAIN_SIZE]; /* of a rule; "" for none */
	const char *text;		  /* the line, @len bytes, without its newline */
	int len;
};

/**
 * iptables_next_line() - walk a dump
 * @at:		where to read on; moved behind the line
 * @ret:	the line; policies and lines of no known form are passed over
 *
 * Return: true, or false at the end.
 */
bool iptables_next_line(const char **at, struct iptables_line *ret);

/**
 * iptables_parse_comment() - read iptables_format_comment()'s text from a rule
 * @line:	a rule
 * @prefix:	the text before it in the comment: "" for ipMasq, "dnat " for port mappings
 * @network:	filled in
 * @container_id: filled in
 *
 * Return: true, or false if the rule has no such comment.
 */
bool iptables_parse_comment(const struct iptables_line *line, const char *prefix,
			    char network[IPTABLES_COMMENT_SIZE],
			    char container_id[IPTABLES_COMMENT_SIZE]);

/*
 * Whether iptables-nft has this chain, found by netlink without running a program.
 * @nft: open NETLINK_NETFILTER socket; @family: AF_INET, AF_INET6, or 0 for either
 */
bool iptables_nft_chain_exists(struct nl *nft, uint8_t family, const char *table,
			       const char *chain);

/* Whether @chain of iptables-nft has a rule that jumps to @target, also found by netlink. */
bool iptables_nft_has_jump(struct nl *nft, uint8_t family, const char *table, const char *chain,
			   const char *target);

/*
 * Whether iptables-legacy has loaded this table, and the iptables program is not known to be the nft
 * variant.  Runs no program, which would load the table.
 */
bool iptables_may_use_legacy_table(uint8_t family, const char *table);

/* ---- matching lines -------------------------------------------------------- */

/* Whether a line contains the string @text. */
bool iptables_line_contains(const struct iptables_line *line, const char *text);
/* Whether a line is a rule with this chain and target; NULL matches any. */
bool iptables_rule_matches(const struct iptables_line *line, const char *chain, const char *target);
/* Whether a dump has such a rule that contains @text. */
bool iptables_has_rule(const char *dump, const char *chain, const char *target, const char *text);

/* Whether a dump declares this user-defined chain. */
bool iptables_has_chain(const char *dump, const char *chain);

/* ---- writing restore scripts ----------------------------------------------- */

/* A set of chain names.  A zeroed struct is empty. */
struct iptables_chains {
	char (*names)[IPTABLES_CHAIN_SIZE];
	size_t count, capacity;
};

void iptables_chains_add(struct iptables_chains *c, const char *name);
void iptables_chains_clear(struct iptables_chains *c);

void iptables_put_delete_rule(FILE *script, const struct iptables_line *rule);
/* Delete chains, and the rules that jump to them. */
void iptables_put_delete_chains(FILE *script, const char *dump, const struct iptables_chains *c);

/* ---- running the iptables backend ------------------------------------------ */

enum firewall_verb { FIREWALL_ADD, FIREWALL_DEL, FIREWALL_CHECK, FIREWALL_GC, FIREWALL_VERBS };

/* The context of one operation on one table and address family. */
struct iptables_edit {
	const void *subject; /* a struct masq, publish or forward_policy; for GC a struct gc */
	uint8_t family;
	const char *iptables_save_text;
	FILE *restore_script; /* passed to iptables-restore unless it stays empty */
};

struct iptables_verb {
	const char *table;
	int (*fn)(const struct iptables_edit *edit, struct err *e);
	bool (*has_family)(const void *subject, uint8_t family); /* NULL: each family of the host */
	bool skips_dump;					 /* needs no dump */
	bool needs_lock; /* runs under iptables_lock_acquire() */
	int max_tries;	 /* another program may create the shared chains after our dump */
};

/**
 * iptables_run_op() - run an operation for both address families
 *
 * DEL and GC continue after errors, and succeed if the program is not installed.  A failed ADD is
 * undone.
 *
 * Return: 0; -ESTALE with CNI_E_CHECK; or as iptables_restore().
 */
int iptables_run_op(const struct iptables_verb verbs[FIREWALL_VERBS], enum firewall_verb verb,
		    const void *subject, struct err *e);

/* Call @fn for each family that the host has, as DEL does.  Return: 0, or the first error. */
int iptables_cleanup_each_family(int (*fn)(const void *subject, uint8_t family, struct err *e),
				 const void *subject, struct err *e);

/* ---- dispatch between the backends ----------------------------------------- */

/*
 * The operations of masquerading, published ports or the forwarding policy, per backend.  firewalld
 * uses those of nftables, which also manage its zone's sources (firewalld.h).
 */
struct firewall_ops {
	const char *error_prefix[FIREWALL_VERBS]; /* prefix of error messages */
	/* Those of DEL and GC return how many elements they removed. */
	int (*nftables[FIREWALL_VERBS])(struct nl *nl, const void *subject, struct err *e);
	const struct iptables_verb *iptables;
	/* DEL and GC: whether iptables-nft has chains left by an ADD with another config. */
	bool (*has_iptables_chains)(struct nl *nl, enum firewall_verb verb, const void *subject);
};

/**
 * firewall_dispatch_to_backend() - run an operation with the configured backend
 * @nl: open NETLINK_NETFILTER socket; for DEL, NULL on a kernel without nftables
 *
 * DEL and GC always search nftables, which takes microseconds.  They also search iptables if it has
 * chains of ours; DEL only if it found nothing in nftables.
 *
 * Return: 0; for DEL and GC the number of elements removed, plus one if iptables ran; or an errno.
 */
int firewall_dispatch_to_backend(struct nl *nl, const struct firewall_ops *ops,
				 enum firewall_verb verb, bool uses_iptables, const void *subject,
				 struct err *e);

/*
 * A lock per network namespace (lock.h) for iptables, which has no transaction that spans reading
 * and writing.
 */

/**
 * iptables_lock_acquire() - wait for the lock, at most 30 s
 * @ret: descriptor that holds the lock until it is closed; -1 if locking is unavailable
 *
 * Return: 0, or -EAGAIN with CNI_E_AGAIN.
 */
int iptables_lock_acquire(int *ret, struct err *e);

#endif
