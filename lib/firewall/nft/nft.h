/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * nft - nftables objects as netlink messages, and transactions of them
 *
 *	nft_begin_batch(&b, nl, genid);
 *	nft_add_table(&b, &table, "comment");
 *	nft_add_rule(&b, &chain, "why", "ip saddr @set return");
 *	nft_add_elem(&b, &set, &key, NULL, "owner");
 *	r = nft_commit(&b, e);
 *
 * A batch is atomic.  A failed one is expensive: the kernel
 * waits for an RCU grace period (9 to 21 ms) and blocks all other writers, so callers
 * check the state first and send only changes that will succeed.  The generation ID makes that
 * free of races: read it, check, and send the batch with it.  If the ruleset has changed in
 * between, the kernel refuses the batch cheaply (-ERESTART), and the caller retries.
 *
 * Elements are the hot path and are written and read with libmnl, without
 * allocation; rules are rare and go through libnftnl (nft-rule.h).  Type numbers
 * and comments follow nft's own conventions, so `nft list ruleset` reads well
 * and its output can be loaded again.
 *
 * Source: linux/netfilter/nf_tables.h and nfnetlink.h; nft(8); nft's datatype.h
 * for the type numbers.
 */
#ifndef NFT_H
#define NFT_H

#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct ip_addr;
struct nftnl_expr;
struct nftnl_rule;
struct nl;
struct nlattr;
struct nlmsghdr;

#define NFT_FIELDS	 4   /* in a concatenation, at most */
#define NFT_VALUE_SIZE	 96  /* bytes of a key, of both its ends, or of its data, at most */
#define NFT_COMMENT_SIZE 129 /* nft shows at most 128 characters */
#define NFT_KEY_STRLEN	 224 /* any key as text */

/* Types of fields; the numbers are nft's. */
enum nft_type {
	NFT_TYPE_NONE = 0,
	NFT_TYPE_RAW_MAC = 4 | 0x100, /* nft calls bytes without a named type "integer" */
	NFT_TYPE_RAW_IPV6 = 4 | 0x200,
	NFT_TYPE_RAW_VNI = 4 | 0x300,  /* of VXLAN, 24 bits */
	NFT_TYPE_RAW_SLOT = 4 | 0x400, /* the result of a hash: 0, 1 … */
	NFT_TYPE_RAW_ZONE = 4 | 0x500, /* of conntrack, 16 bits */
	NFT_TYPE_RAW_MSS = 4 | 0x600,  /* of TCP, 16 bits */
	NFT_TYPE_VERDICT = 1,	       /* map data: jump to the named chain */
	NFT_TYPE_GOTO = 1 | 0x100,     /* map data: goto the named chain */
	NFT_TYPE_IPV4 = 7,
	NFT_TYPE_IPV6 = 8,
	NFT_TYPE_MAC = 9,
	NFT_TYPE_PROTO = 12,
	NFT_TYPE_PORT = 13,
	NFT_TYPE_MARK = 19,
	NFT_TYPE_IFINDEX = 20,
	NFT_TYPE_CLASSID = 23, /* a packet's priority */
	NFT_TYPE_GROUP = 35,
	NFT_TYPE_IFNAME = 41,
};

struct nft_table {
	uint8_t family; /* NFPROTO_INET, NFPROTO_BRIDGE */
	const char *name;
};

/*
 * A set, or a map if it has data.  Several fields form a concatenation.
 *
 * The key of an interval set (@is_interval) has the lower bound of each field, followed by all
 * upper bounds. Such a set must be a concatenation, and the kernel refuses elements that overlap.
 */
struct nft_set {
	const struct nft_table *table;
	const char *name;
	const char *comment;
	enum nft_type key[NFT_FIELDS];
	enum nft_type data[NFT_FIELDS];
	bool is_interval;
	/*
	 * The element timeout in seconds, for a dynamic set that rules fill (nft-rule.h).  0:
	 * elements are added by netlink and do not expire.
	 */
	uint32_t timeout_s;
	/*
	 * Tells nft how to list a key whose second field is raw: @raw_bits bits at this bit offset
	 * of the transport header.  The first field is the input interface, the source address or
	 * the destination port.
	 */
	uint8_t raw_th_bit_offset, raw_bits;
	/* With @timeout_s: the most elements.  0: the kernel sets 65,535 once a rule adds to the set. */
	uint32_t max_elems;
	bool filled_by_netlink; /* with @timeout_s: rules only renew its elements */
};

/* A base chain with policy accept, or a regular chain. */
struct nft_chain {
	const struct nft_table *table;
	const char *name;
	const char *type; /* "nat", "filter"; NULL: no base chain */
	uint32_t hook;	  /* NF_INET_POST_ROUTING and so on */
	int32_t priority;
	const char *device; /* of a table of family netdev: the interface; else NULL */
};

/* A key or its data, field by field, each padded to four bytes. */
struct nft_value {
	uint8_t bytes[NFT_VALUE_SIZE];
	uint8_t len; /* 0: none */
};

/* Each appends one field, in the order of the set's types. */
void nft_value_append_ip(struct nft_value *v, const struct ip_addr *ip);
void nft_value_append_ifname(struct nft_value *v, const char *ifname);
void nft_value_append_mac(struct nft_value *v, const uint8_t mac[6]);
void nft_value_append_proto(struct nft_value *v, uint8_t proto);
void nft_value_append_port(struct nft_value *v, uint16_t port);
void nft_value_append_number(struct nft_value *v, uint32_t number); /* a slot or a mark */

/*
 * Build a key or a map's data from one argument per type: addresses and MACs by pointer, names as
 * strings, numbers as int.
 */
struct nft_value nft_value_from_args(const enum nft_type types[NFT_FIELDS], va_list *args);
struct nft_value nft_build_key(const struct nft_set *set, ...);

/* An element's key and data; the data is empty in a set. */
struct nft_pair {
	struct nft_value key, data;
};
struct nft_pair nft_pair_from_args(const struct nft_set *set, va_list *args);

bool nft_value_equal(const struct nft_value *a, const struct nft_value *b);

/**
 * nft_key_str() - a key as nft writes it: "10.1.0.5 . cni0"
 * @set:	the key's set
 * @key:	the key
 * @buf:	room for it
 *
 * Return: @buf.
 */
const char *nft_key_str(const struct nft_set *set, const struct nft_value *key,
			char buf[NFT_KEY_STRLEN]);

/* The same for only the first field of @type; "" if the key has none. */
const char *nft_key_field_str(const struct nft_set *set, const struct nft_value *key,
			      enum nft_type type, char buf[NFT_KEY_STRLEN]);

/*
 * For the kernel: the size of a field and of a concatenation in bytes, and the latter's type
 * number.
 */
uint32_t nft_field_size(enum nft_type type);
uint32_t nft_fields_size(const enum nft_type types[NFT_FIELDS]);
uint32_t nft_fields_type(const enum nft_type types[NFT_FIELDS]);

/*
 * Write nft's user data, TLVs with one byte each for type and length.  nft_put_set_types() describes a
 * set's fields in up to 200 bytes.  Return: the end of what was written.
 */
#define NFT_UDATA_HEADER 2
uint8_t *nft_append_udata(uint8_t *to, uint8_t type, const void *value, size_t len);
uint8_t *nft_put_set_types(uint8_t *to, const struct nft_set *set);

/* "inet", "bridge" and so on. */
const char *nft_family_name(uint8_t family);

/* ---- transactions ---------------------------------------------------------- */

/* A chain's use count as the kernel reports it: its rules plus the jumps to it. */
struct nft_use {
	const char *chain;
	uint32_t count;
};

struct nft_batch {
	struct nl *nl;
	struct nft_use *chain_uses; /* set by nft_begin_counting_rules(), else NULL */
	size_t n_chain_uses;
	struct nlmsghdr *elem_msg;	/* element message that still takes elements, or NULL */
	struct nlattr *elem_list;	/* its list */
	const struct nft_set *elem_set; /* the set of these elements */
	uint16_t elem_msg_type;		/* NFT_MSG_NEWSETELEM or NFT_MSG_DELSETELEM */
	size_t n_messages;		/* messages */
};

/**
 * nft_begin_batch() - start a batch in @nl's queue, which is empty
 * @b:		filled in
 * @nl:		open NETLINK_NETFILTER socket, borrowed until nft_commit()
 * @genid:	from nft_get_genid(), 0: whatever the generation is now
 */
void nft_begin_batch(struct nft_batch *b, struct nl *nl, uint32_t genid);

/**
 * nft_begin_counting_rules() - start a batch that counts its rules instead of sending them
 * @b:		filled in; it takes rules only, and needs no nft_commit()
 * @uses:	the chains that are counted, with the number 0
 * @n:		their number
 */
void nft_begin_counting_rules(struct nft_batch *b, struct nft_use *uses, size_t n);

/**
 * nft_commit() - send the batch in one sendmsg() and wait for the result
 * @b: the batch, which cannot be used afterwards
 *
 * Return: 0, also for an empty batch; -ERESTART if the generation has changed; -EMSGSIZE if the batch
 * does not fit the socket (nl.h); or the first error of a message, with its description.  On failure
 * nothing was changed.
 */
int nft_commit(struct nft_batch *b, struct err *e);

/*
 * A change of @count items, such as ports, that is safe to interrupt between any two.  It is one
 * transaction, unless the kernel refuses that as too long for the socket.  Set @count and @genid.  Then
 * begin a part, add the items from @begin to before @end, and commit it, for as long as that returns 1.
 */
struct nft_parts {
	size_t count;
	uint32_t genid;	   /* as for nft_begin_batch(); any other change between two parts counts */
	size_t begin, end; /* the items of this part; those before @begin are committed */
	size_t max_items;  /* per part; 0: no limit so far */
};

void nft_begin_part(struct nft_batch *b, struct nl *nl, struct nft_parts *parts);
/* Return: 1 if a part has to follow, or as nft_commit().  A failure leaves the earlier parts. */
int nft_commit_part(struct nft_batch *b, struct nft_parts *parts, struct err *e);

/**
 * nft_confirm_genid() - wait for a transaction that is in progress, then compare the generation
 * @nl:		socket with an empty queue
 * @genid:	from nft_get_genid(), before the queries whose results are in doubt
 *
 * Return: 0 if the generation is still @genid, -ERESTART if not, or another errno.
 */
int nft_confirm_genid(struct nl *nl, uint32_t genid, struct err *e);

/**
 * nft_should_retry() - whether to retry after a concurrent change of nftables
 * @r:		the last attempt's result; -ERESTART and a dump's -EINTR cause a retry
 * @tries:	0 at first
 *
 *	int r = -ERESTART, tries = 0;
 *
 *	while (nft_should_retry(&r, &tries, e))
 *		r = …
 */
bool nft_should_retry(int *r, int *tries, struct err *e);

/* Report that too many tries ended with -ERESTART or -EINTR.  Return: -EAGAIN, CNI_E_AGAIN. */
int nft_report_busy(struct err *e);

/* These two accept an existing object if it is the same. */
void nft_add_table(struct nft_batch *b, const struct nft_table *table, const char *comment);
void nft_add_set(struct nft_batch *b, const struct nft_set *set);

/*
 * A table with NFT_TABLE_F_OWNER: only the batch's socket can change it, and it is deleted when
 * that socket is closed, however its process exits.
 */
void nft_add_owned_table(struct nft_batch *b, const struct nft_table *table);

/* An existing chain of that name is -EEXIST. */
void nft_add_chain(struct nft_batch *b, const struct nft_chain *chain, const char *comment);

/* Deletes the table's contents, too. */
void nft_del_table(struct nft_batch *b, const struct nft_table *table);

/* Deletes the rules of a chain that stays. */
void nft_flush_chain(struct nft_batch *b, const struct nft_chain *chain);
/* @handle: as in struct nft_dumped_rule */
void nft_del_rule(struct nft_batch *b, const struct nft_chain *chain, uint64_t handle);

/* Nothing may refer to it any more when the batch is done; its elements go with it. */
void nft_del_set(struct nft_batch *b, const struct nft_set *set);

/* Adds a chain.  An existing one stays as it is, with its rules. */
void nft_ensure_chain(struct nft_batch *b, const struct nft_chain *chain, const char *comment);

/* Deletes a chain and its rules; a new one of that name may follow in the same batch. */
void nft_del_chain(struct nft_batch *b, const struct nft_chain *chain);

/* Append a rule, and free it.  nft-rule.h compiles rules from text. */
void nft_put_rule(struct nft_batch *b, const struct nft_chain *chain, const char *comment,
		  struct nftnl_rule *rule);

/**
 * nft_add_elem() - add an element
 * @b:		batch
 * @set:	the set or map
 * @key:	its key
 * @data:	the map's value for it, NULL for a set
 * @comment:	its owner's tag, at most 128 characters
 *
 * A key that is taken fails the batch with -EEXIST, even for the same comment:
 * without NLM_F_EXCL the kernel would quietly keep the other's element.
 */
void nft_add_elem(struct nft_batch *b, const struct nft_set *set, const struct nft_value *key,
		  const struct nft_value *data, const char *comment);
/* The same, with the fields of key and data as nft_build_key() takes them. */
void nft_add_elem_fields(struct nft_batch *b, const struct nft_set *set, const char *comment, ...);

/* As nft_add_elem(), for an element that has only @remaining_s of its set's timeout left. */
void nft_add_expiring_elem(struct nft_batch *b, const struct nft_set *set,
			   const struct nft_value *key, uint32_t remaining_s);

/* The kernel compares the key only: the caller has checked the owner. */
void nft_del_elem(struct nft_batch *b, const struct nft_set *set, const struct nft_value *key);

/*
 * Add a flowtable on the ingress hook of @n interfaces.  Rules offload connections to it with `flow
 * add`.  Kernels without flowtables refuse the batch with -ENOENT or -EOPNOTSUPP.
 */
void nft_add_flowtable(struct nft_batch *b, const struct nft_table *table, const char *name,
		       const char *const devices[], size_t n);

/* Deletes all elements of a set, also if it has none. */
void nft_flush_set(struct nft_batch *b, const struct nft_set *set);

/* ---- queries --------------------------------------------------------------- */

/**
 * nft_get_genid() - the generation of this namespace's ruleset
 * @nl:		socket with an empty queue
 * @ret:	the generation, never 0
 *
 * Return: 0, -EOPNOTSUPP if the kernel has no nf_tables, or another errno.
 */
int nft_get_genid(struct nl *nl, uint32_t *ret, struct err *e);

/* The kernel's state of a chain. */
struct nft_chain_state {
	char comment[NFT_COMMENT_SIZE]; /* "" if it has none */
	uint32_t n_rules_and_jumps;	/* and jumps to it */
	uint32_t policy;		/* NF_ACCEPT or NF_DROP, of a base chain */
};

/* Return: 1, 0 if there is no such chain or table, or a negative errno. */
int nft_get_chain(struct nl *nl, const struct nft_chain *chain, struct nft_chain_state *ret,
		  struct err *e);

/* The same for @n chains in one exchange, NL_GET_BATCH_SIZE at most.  Return: 0 or a negative errno. */
struct nft_chain_lookup {
	const struct nft_chain *chain;
	bool found;
	struct nft_chain_state state; /* if found */
};
int nft_get_chains(struct nl *nl, struct nft_chain_lookup lookups[], size_t n, struct err *e);

/**
 * nft_each_chain() - all chains of a table
 * @cb:		called once for each, with its name and state; a negative errno ends it
 *
 * Return: 0, also without a table; @cb's, or another errno.
 */
int nft_each_chain(struct nl *nl, const struct nft_table *table,
		   int (*cb)(const char *name, const struct nft_chain_state *state, void *data),
		   void *data, struct err *e);

/* Call @fn for the chains of all tables, without their priority and device.  Return: as nl_query(), which may repeat some. */
typedef void nft_chain_fn(const struct nft_chain *chain, const struct nft_chain_state *state,
			  void *data);
int nft_each_chain_of_ruleset(struct nl *nl, nft_chain_fn *fn, void *data, struct err *e);

/* Call @cb with the name of each set and map of a table.  Return: as nft_each_chain(). */
int nft_each_set(struct nl *nl, const struct nft_table *table,
		 int (*cb)(const char *name, void *data), void *data, struct err *e);

/* Return: 1, 0 if there is no such set or table, or a negative errno. */
int nft_has_set(struct nl *nl, const struct nft_set *set, struct err *e);

struct nft_count {
	uint64_t packets, bytes;
};

/*
 * A dumped rule: its first NFT_MAX_EXPRS expressions without counters, their total number @n_exprs,
 * and the sum of its counters.
 */
#define NFT_MAX_EXPRS 8
struct nft_dumped_rule {
	uint64_t handle;
	const struct nftnl_expr *exprs[NFT_MAX_EXPRS];
	size_t n_exprs;
	struct nft_count counters;
	const char *jump_target; /* the chain of its jump or goto; or NULL */
};
bool nft_expr_is(const struct nftnl_expr *expr, const char *name);

/*
 * Call @cb for each rule of a chain, in order.  If the ruleset changes meanwhile, the calls start
 * again from the first rule.  Return: 0, also without the chain; or an errno.
 */
int nft_each_rule(struct nl *nl, const struct nft_chain *chain,
		  int (*cb)(const struct nft_dumped_rule *rule, void *data), void *data,
		  struct err *e);

/* How many rules a chain has.  Return: 0 or more, also 0 without the chain; or a negative errno. */
int nft_count_rules(struct nl *nl, const struct nft_chain *chain, struct err *e);

/* The sum of a chain's counters; 0 if the chain is missing.  Return: 0 or an errno. */
int nft_count(struct nl *nl, const struct nft_chain *chain, struct nft_count *ret, struct err *e);

struct nft_elem {
	struct nft_value key;
	struct nft_value data;		/* of a map */
	char comment[NFT_COMMENT_SIZE]; /* "" if it has none */
	uint32_t expires_in_s;		/* the time that it has left, in a set with a timeout */
};

/* Return: 1, 0 if there is no such element, set or table, or a negative errno. */
int nft_get_elem(struct nl *nl, const struct nft_set *set, const struct nft_value *key,
		 struct nft_elem *ret, struct err *e);

/*
 * Look up @n keys in one exchange, at most NFT_MAX_LOOKUPS.  Unless @genid is NULL, the generation is
 * read first.  Return: 0 or a negative errno, as nft_get_genid().
 */
#define NFT_MAX_LOOKUPS 15
struct nft_lookup {
	const struct nft_set *set;
	const struct nft_value *key;
	bool found;
	struct nft_elem elem; /* if found */
};
int nft_lookup_elems(struct nl *nl, struct nft_lookup lookups[], size_t n, uint32_t *genid,
		     struct err *e);

/**
 * nft_dump_elems() - all elements of a set
 * @nl:		socket with an empty queue
 * @set:	the set; without it, or its table, there are no elements
 * @cb:		called for each; a negative errno ends the dump with it
 * @data:	for @cb
 *
 * Return: 0; -EINTR if the ruleset was changed meanwhile, so that elements may
 * have been missed or seen twice: start afresh; or another errno.
 */
int nft_dump_elems(struct nl *nl, const struct nft_set *set,
		   int (*cb)(const struct nft_elem *elem, void *data), void *data, struct err *e);

/*
 * As nft_dump_elems(), but repeats the dump until no element that existed throughout can have been
 * missed; @cb may see duplicates.  Return: the number of dumps, or an errno.
 */
int nft_dump_elems_complete(struct nl *nl, const struct nft_set *set,
			    int (*cb)(const struct nft_elem *elem, void *data), void *data,
			    struct err *e);

/* Parse an element message, and call @cb for each element.  Exported for tests. */
int nft_parse_elem_message(const struct nlmsghdr *nlh,
			   int (*cb)(const struct nft_elem *elem, void *data), void *data);

#endif
