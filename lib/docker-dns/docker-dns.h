/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * docker-dns - keep a Docker container's queries from Docker's resolver where its networks require it
 *
 * Docker's resolver forwards every name that it does not know, often from the host's namespace,
 * where no egress list applies.  So heddle-resolver asks heddle-names instead if a network has its
 * own DNS servers or a list that decides about the name.
 *
 * Any process in the container can also query Docker's resolver at its real port.  If none of the
 * container's networks forwards all names, the container is *closed*, and the *guard* rejects that:
 * the table inet heddle-dns-guard in its namespace, which stays if heddle-resolver dies.  It has no
 * exception for heddle-resolver, since a container can forge any address, port, user or mark.
 *
 * A container whose network has its own servers gets the guard with such an exception.  That is no
 * boundary: it keeps queries from the host's servers while heddle-resolver is not running.
 */
#ifndef DOCKER_DNS_H
#define DOCKER_DNS_H

#include <jansson.h>
#include <stddef.h>

struct dns_zone;
struct err;
struct sandbox_state;
struct zone_entry;

#define NETWORK_ORDER_SUFFIX ".networks" /* drivers/docker/network-order.h */
#define RESOLVER_ADDRESS     "127.0.0.11"
#define RESOLVER_PORT 4 /* unassigned by IANA; port 53 stays free for servers in the container */

struct docker_dns_view {
	const struct sandbox_state *sandbox_state;
	const json_t *network_order;  /* the content of ID.networks; NULL: not known yet */
	const struct dns_zone *zones; /* those of the state's networks that exist */
	size_t n_zones;
};

/* A view, and the content of the files that it borrows. */
struct docker_dns_files {
	struct docker_dns_view view;
	struct sandbox_state *state;
	json_t *order;
	struct dns_zone *zones;
	bool lacks_entry; /* the container is missing from one of its zones */
};

/* Read a container's files.  @sandbox: the path of its namespace.  @order: in place of the saved one; or NULL */
struct docker_dns_files docker_dns_load_files(const char *sandbox, const json_t *order);
void docker_dns_clear_files(struct docker_dns_files *files);

/* Return: the container's entry in the zone at index @i, or NULL. */
const struct zone_entry *docker_dns_find_own_entry(const struct docker_dns_view *view, size_t i);

enum docker_dns_upstream {
	DOCKER_DNS_DOCKER,
	DOCKER_DNS_HEDDLE_NAMES,
	DOCKER_DNS_NONE, /* respond with NXDOMAIN */
};

/* Where a query goes if no container of heddle's networks has @name, which is in lower case. */
enum docker_dns_upstream docker_dns_choose_upstream(const struct docker_dns_view *view,
						    const char *name);

bool docker_dns_is_closed(const struct docker_dns_view *view);

enum docker_dns_mode {
	DOCKER_DNS_UNCHANGED,  /* Docker's resolver gets the names that no list has */
	DOCKER_DNS_REDIRECTED, /* it gets only its own names, so `docker run --dns` has no effect */
	DOCKER_DNS_OWN_SERVERS, /* the same, and only from heddle-resolver */
	DOCKER_DNS_CLOSED,	/* it gets nothing, so --link has none either */
	DOCKER_DNS_UNKNOWN,	/* the container's entry is missing from one of its zones */
};

/* @sandbox: the path of a container's namespace */
enum docker_dns_mode docker_dns_get_mode(const char *sandbox);

/**
 * docker_dns_guard_sync() - add or remove a container's guard
 * @sandbox: the path of its namespace; nothing is done if it is not Docker's
 * @order: in place of the saved one; or NULL
 *
 * The guard stays while the container's entry is missing from one of its zones.
 *
 * Return: 0, also if the container is gone; or a negative errno.
 */
int docker_dns_guard_sync(const char *sandbox, const json_t *order, struct err *e);

/*
 * Announce a change of the container's state, order or zones, which docker_dns_guard_sync() will follow.
 * Changes may overlap.  Return: a descriptor that the caller closes afterwards; or a negative errno, which
 * it may ignore.
 */
int docker_dns_guard_begin_change(const char *sandbox);

/*
 * Compare the guard with the container's mode.  If they differ during a change, wait some seconds for that.
 * Return: 0; -ESTALE (cni_check_report_mismatch()) if the guard is missing or surplus; an errno.
 */
int docker_dns_guard_check(const char *sandbox, struct err *e);

#endif
