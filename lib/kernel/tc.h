/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tc - limit an interface's sending rate (tbf), and redirect or drop packets
 *
 * A qdisc can shape only egress traffic.  Ingress traffic is shaped by redirecting it to an ifb
 * device:
 *
 *	host's end of a veth pair                      ifb
 *	  root      tbf 1:   <- to the container         root  tbf 1:
 *	  ingress   ffff:    <- from the container
 *	              u32, matches all: mirred egress redirect -> ifb
 *
 * Other tools may install a clsact qdisc, which takes the ingress qdisc's place and handle.  heddle
 * then adds its filter to theirs.
 *
 * tc_put_*() queue a request on @nl, nl_commit() sends it.
 *
 * Source: rtnetlink(7); net/sched/sch_tbf.c, cls_u32.c and act_mirred.c of the
 * kernel; handles and priority as the upstream bandwidth plugin 1.9.
 */
#ifndef TC_H
#define TC_H

#include <stdint.h>

struct err;
struct nl;
struct sock_filter;

/* A token bucket, in bytes. */
struct tc_tbf {
	uint64_t rate;	/* per second, at least 1 */
	uint32_t burst; /* size of the bucket, at least 1 */
	uint32_t limit; /* bytes that may wait for tokens; more are dropped */
};

/**
 * tc_tbf_of_bits() - a token bucket from a config's rate and burst
 * @rate:	bits per second, at least 8
 * @burst:	bits, at least 8; clamped to the kernel's limit of 4 GiB - 1 B
 *
 * The limit is the burst and the bytes sent in 25 ms.
 */
struct tc_tbf tc_tbf_of_bits(uint64_t rate, uint64_t burst);

/* -EEXIST: the interface already has such a qdisc. */
void tc_put_tbf(struct nl *nl, int index, const struct tc_tbf *tbf);
void tc_put_ingress(struct nl *nl, int index);
/*
 * Redirect the ingress of @index, which has a clsact or an ingress qdisc, to the egress of @target.
 */
void tc_put_redirect(struct nl *nl, int index, bool has_clsact, int target);
/* Redirect the ingress of @index, which has an ingress qdisc, to the ingress of @target. */
void tc_put_ingress_redirect(struct nl *nl, int index, int target);
/*
 * Copy to the ingress of @target what @index receives and the classic BPF @program matches.  The copy has
 * no conntrack entry.  A clsact qdisc is added unless it exists, and an earlier such filter is replaced.
 */
void tc_put_ingress_mirror(struct nl *nl, int index, const struct sock_filter *program, uint16_t n,
			   int target);
void tc_put_del_ingress_mirror(struct nl *nl, int index); /* its qdisc stays */

/* Drop all that the interface sends and receives, by filters of a clsact qdisc.  Both are added unless they exist. */
void tc_put_drop_all(struct nl *nl, int index);

/* -EINVAL or -ENOENT: the interface has a different qdisc there, or none. */
void tc_put_del_clsact(struct nl *nl, int index); /* with its filters */
void tc_put_del_tbf(struct nl *nl, int index);
void tc_put_del_ingress(struct nl *nl, int index); /* with its filters; not a clsact */
/* Delete a redirect filter from a clsact qdisc.  @handle: from tc_get_redirect(). */
void tc_put_del_redirect(struct nl *nl, int index, uint32_t handle);

/* The kernel's state of a tbf. */
struct tc_tbf_state {
	uint64_t rate;	/* bytes per second */
	uint32_t limit; /* bytes */
	/* time in which a burst is sent: the low 32 bits, in units of 64 ns */
	uint32_t burst_ticks;
};

/* Whether @have is @want, as far as the kernel's values show it. */
bool tc_tbf_matches(const struct tc_tbf_state *have, const struct tc_tbf *want);

/* Whether tc_tbf_of_bits() gives @have for some burst.  That shows who has probably added a tbf. */
bool tc_tbf_has_own_latency(const struct tc_tbf_state *have);

/* Get an interface's root tbf.  Return: 1, 0 if it has a different qdisc or none, or an errno. */
int tc_get_tbf(struct nl *nl, int index, struct tc_tbf_state *ret, struct err *e);

enum tc_ingress { TC_NO_INGRESS, TC_INGRESS, TC_CLSACT };

/* Get the type of an interface's ingress qdisc.  Return: enum tc_ingress, or an errno. */
int tc_get_ingress(struct nl *nl, int index, struct err *e);

struct tc_redirect {
	int target_ifindex; /* target ifindex; 0: target deleted; -1: no filter redirects */
	uint32_t handle;    /* of the filter */
};

/**
 * tc_get_redirect() - the interface that incoming packets are redirected to
 * @ret:	from the first filter that redirects
 *
 * Return: 1, 0 if there is no filter, or a negative errno.
 */
int tc_get_redirect(struct nl *nl, int index, struct tc_redirect *ret, struct err *e);

#endif
