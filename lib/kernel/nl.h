/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * nl - a netlink socket with batched requests and descriptive errors
 *
 * libmnl stays visible: callers build messages with mnl_*() and read replies
 * with it.  This adds the parts that every caller needs: one buffer in which messages
 * are queued, a description of each for errors, one send, and the first error with the
 * kernel's extended ACK text.
 *
 *	nl_put(nl, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, "add bridge %s", name);
 *	...mnl_attr_put...
 *	nl_put(nl, RTM_NEWADDR, ...);
 *	r = nl_commit(nl, e);
 *
 * A queue of rtnetlink messages is not a transaction: later ones are executed even if an earlier
 * one fails.  Only the last message requests an ACK; errors are always reported.
 *
 * Source: netlink(7); RFC 3549; linux/netlink.h for NLMSGERR_ATTR_MSG and _OFFS.
 */
#ifndef NL_H
#define NL_H

#include <libmnl/libmnl.h>
#include <stddef.h>
#include <stdint.h>

struct ip_addr;
struct nlattr;
struct nl;
struct err;

#define NL_MSG_SPACE 16384 /* bytes available for building one message */

/**
 * nl_open() - a socket in the namespace that the calling thread is in
 * @bus:	NETLINK_ROUTE or NETLINK_NETFILTER
 * @ret:	the socket, to be closed with nl_close()
 *
 * Receiving times out after 10 s with -EAGAIN, so a lost reply cannot cause a hang.
 *
 * Return: 0, or the errno of socket().
 */
int nl_open(int bus, struct nl **ret, struct err *e);
void nl_close(struct nl *nl); /* NULL is fine */
void nl_closep(struct nl **nl);

/**
 * nl_put() - queue a message
 * @nl:		socket
 * @type:	RTM_* or (NFNL_SUBSYS_* << 8 | NFT_MSG_*)
 * @flags:	NLM_F_*; NLM_F_REQUEST is added
 * @fmt:	describes the request in errors: "add bridge cni0"
 *
 * Return: the message, with room for NL_MSG_SPACE bytes; valid until the next
 * nl_put().
 */
struct nlmsghdr *nl_put(struct nl *nl, uint16_t type, uint16_t flags, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));

/**
 * nl_commit() - send the queued messages in one sendmsg, and wait for the outcome
 * @nl:		socket; its queue is empty afterwards
 * @ret_failed:	position of the message that failed first, may be NULL
 *
 * In a user namespace, the send buffer cannot grow past twice net.core.wmem_max.  A longer queue is
 * sent message by message, unless it is an nfnetlink batch.
 *
 * Return: 0 (also for an empty queue); the first error that the kernel reported, however many
 * follow it, with the message's description and the kernel's text; or -EMSGSIZE for a batch that
 * is too long, of which nothing was sent.
 */
int nl_commit(struct nl *nl, struct err *e);
int nl_commit_at(struct nl *nl, size_t *ret_failed, struct err *e);

/*
 * Send queued messages to which the kernel does not reply, and empty the queue.  The kernel has
 * processed them on return.  Return: 0 or the socket's errno.
 */
int nl_commit_without_reply(struct nl *nl, struct err *e);

/* Remove all messages from the queue. */
void nl_discard_queue(struct nl *nl);

/**
 * nl_query() - send the one queued request and hand each reply to a callback
 * @nl:		socket with one message queued: a get, or a dump (NLM_F_DUMP)
 * @cb:		called for each reply message; returns 0 or more to continue, or a
 *		negative errno, which becomes the query's result (the replies are
 *		still drained)
 * @data:	for @cb
 *
 * -ECANCELED from @cb ends the query at once.  The rest of a dump is read and discarded only
 * when the socket is used for another dump.
 *
 * A dump during which the kernel's list changed (NLM_F_DUMP_INTR) may lack an object, and
 * is retried, up to 16 times.  So @cb can see an object more than once, and misses none
 * that exists throughout, however busy the host is.  link_each(), addr_each(), nft_each_chain()
 * and nft_each_set() filter out the duplicates.
 *
 * Return: 0, the kernel's error (-ENOENT, -ENODEV for a get that finds
 * nothing), or @cb's.
 */
int nl_query(struct nl *nl, int (*cb)(const struct nlmsghdr *nlh, void *data), void *data,
	     struct err *e);

/* Set by nl_query() if a dump times out or runs out of memory, which a caller could take for an empty list. */
extern thread_local int nl_dump_errno;

/*
 * Send up to NL_GET_BATCH_SIZE queued get requests in one batch.  @cb receives each reply with the index of
 * its request; -ENOENT replies are skipped.  Return: 0 or an errno.
 */
#define NL_GET_BATCH_SIZE 18
int nl_query_batch(struct nl *nl, void (*cb)(size_t at, const struct nlmsghdr *nlh, void *data),
		   void *data, struct err *e);

/*
 * An incremental dump, for event loops: nl_dump_begin() sends the one queued request, and
 * nl_dump_next() passes one datagram's replies to @cb.  The socket must not be used otherwise until
 * the dump ends.  Objects may be missed if the kernel's list changes meanwhile.
 *
 * Return: 0 at the end; 1 (only from nl_dump_next()) if more follow; a negative errno as from
 * nl_query(), after which the socket must be closed.
 */
int nl_dump_begin(struct nl *nl, struct err *e);
int nl_dump_next(struct nl *nl, int (*cb)(const struct nlmsghdr *nlh, void *data), void *data,
		 struct err *e);

/* The socket, for poll(). */
int nl_fd(const struct nl *nl);

/* The socket's port ID, which appears as nlmsg_pid in notifications of its own changes. */
uint32_t nl_port_id(const struct nl *nl);

/*
 * Open a socket for multicast notifications.  @groups: RTMGRP_*, or 1 << (group - 1).  Return: a
 * non-blocking descriptor, or a negative errno.
 */
int nl_subscribe(int bus, unsigned int groups);

/*
 * Drain a socket from nl_subscribe(), passing each message to @cb unless that is NULL.  Return: 0
 * if there were none; 1 if there were some; -ENOBUFS if some were lost.
 */
int nl_drain_events(int fd, void (*cb)(const struct nlmsghdr *nlh, void *data), void *data);

/*
 * nl_put() without a description, for the begin and end delimiters of an nfnetlink batch.  A
 * delimiter never requests the ACK, and its error ends the exchange.
 */
struct nlmsghdr *nl_put_raw(struct nl *nl, uint16_t type, uint16_t flags);

/*
 * ---- length-checked attribute accessors ------------------------------------
 *
 * libmnl's own accessors do not check the attribute's length.
 */

/* In the host's byte order; 0 if the attribute is shorter than that. */
uint8_t nl_attr_u8(const struct nlattr *attr);
uint16_t nl_attr_u16(const struct nlattr *attr);
uint32_t nl_attr_u32(const struct nlattr *attr);

/* Read an address.  @ret is unchanged if the length does not match @family. */
void nl_attr_ip(const struct nlattr *attr, uint8_t family, struct ip_addr *ret);

/* Copy a string into @buf of @size bytes, truncated if necessary and always NUL-terminated. */
void nl_attr_str(const struct nlattr *attr, char *buf, size_t size);

/* Maps an attribute to a struct member.  Integers may be 1, 2 or 4 bytes long on either side. */
struct nl_field {
	uint16_t attr;
	enum { NL_NUMBER, NL_PORT, NL_IP, NL_STR } type; /* NL_PORT is in network order */
	size_t offset, size;
};
#define NL_FIELD(attr, type, of, member)                                                           \
	{ (attr), (type), offsetof(of, member), sizeof(((of *)0)->member) }

/* Store @attr in the member of @ret that @fields maps it to, if any.  A size of 0 ends @fields. */
void nl_attr_store_field(const struct nlattr *attr, const struct nl_field fields[], void *ret);

/* nl_attr_store_field() for each attribute in @nest. */
void nl_nest_store_fields(const struct nlattr *nest, const struct nl_field fields[], void *ret);

#endif
