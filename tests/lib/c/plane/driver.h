/* SPDX-License-Identifier: GPL-2.0-or-later */
/* driver - what the commands of tests/lib/c/plane share */
#ifndef PLANE_DRIVER_H
#define PLANE_DRIVER_H

#include <stddef.h>

#include "netd/plane/services/load-balancer.h"
#include "overlay/rows/row.h"

#define ARGS_MAX     1100
#define LINE_MAX_LEN 65536

struct err;
struct ev_loop;
struct plane;
struct underlay;

struct driver {
	struct ev_loop *loop;
	struct underlay *underlay;
	struct plane *plane;
	struct load_balancer *balance;
	char line[LINE_MAX_LEN];
	size_t len;
};

struct args {
	const char *of[ARGS_MAX];
	size_t count;
};

/* Missing words are empty ones, which no reader takes. */
static inline const char *word(const struct args *a, size_t i)
{
	return i < a->count ? a->of[i] : "";
}

/* The id of the node with that address. */
struct node_id node_of(const struct ip_addr *vtep);

int read_id(const char *text, struct network_id *ret, struct err *e);

/* Each answers itself if it returns 1. */
int do_service(struct driver *d, const struct args *a, struct err *e);
int do_noservice(struct driver *d, const struct args *a, struct err *e);
int do_node(struct driver *d, const struct args *a, struct err *e);
int do_holder(struct driver *d, const struct args *a, struct err *e);
int do_settle(struct driver *d, const struct args *a, struct err *e);
int do_balances(struct driver *d, const struct args *a, struct err *e);

#endif
