/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * resolver - heddle's names for a Docker container, in front of Docker's own resolver
 *
 * Docker's resolver at 127.0.0.11 knows only Docker's containers of this host.  It often forwards
 * other queries from the host's namespace, where their client is unknown, so heddle has to come
 * first.  One process per container, `heddle-docker --resolver SANDBOX`, listens in its network
 * namespace:
 *
 *	client -> 127.0.0.11:53 -DNAT-> 127.0.0.11:4 -+-> the names files, as heddle-names reads them
 *						      +-> 127.0.0.11:53 -DNAT-> Docker's resolver
 *
 * As in Docker, the first of the container's networks that has a name answers (network-order.h).  If
 * one of Docker's own networks comes before the heddle network that has it, Docker's resolver is
 * asked too, provided that it knows the name and so will not forward it.  The same holds for the alias
 * of a link, and while the order is not known.
 *
 * No packet leaves the loopback interface.  So the container needs no route_localnet, its firewall
 * does not matter, and Docker still decides about --dns, --link and internal networks.  The nftables
 * table is owned by the process: if it dies, queries go straight to Docker's resolver.
 *
 * Networks with DNS servers or an egress list are the exception: their queries for outside names go
 * to heddle-names (lib/docker-dns/docker-dns.h and inherited-dns.h).
 *
 * The process is confined (lib/base/confine.h), and opens files with file_broker_open().
 */
#ifndef DOCKER_RESOLVER_H
#define DOCKER_RESOLVER_H

#include <stddef.h>
#include <stdint.h>

#include "lib/docker-dns/docker-dns.h"
#include "lib/names/dns-wire.h"

struct err;
struct nl;

#define RESOLVER_OPTION "--resolver"
#define RESOLVER_READY                                                                             \
	3 /* descriptor: gets the reason if the resolver cannot start, and is closed */

/* ---- resolver.c ---------------------------------------------------------- */

/* Serve the container at @sandbox until it is gone, or until SIGTERM.  Return: an exit status. */
int resolver_main(const char *sandbox);

/* ---- dns-redirect.c ------------------------------------------------------------ */

/*
 * Add the DNAT rules through @nft, a socket in the container that stays open.  Return: 1 if they
 * vanish with that socket; 0 before Linux 5.13, where dns_redirect_remove_rules() is needed; a
 * negative errno.
 */
int dns_redirect_add_rules(struct nl *nft, struct err *e);
void dns_redirect_remove_rules(struct nl *nft);

/* ---- dns-lookup.c ------------------------------------------------------------ */

#define ALIAS_WAIT_MS                                                                              \
	4000 /* for a new container's names; a libc waits five seconds for a response */

struct lookup;

enum lookup_result {
	LOOKUP_UNKNOWN,	  /* ask Docker's resolver */
	LOOKUP_FOUND,	  /* send the response */
	LOOKUP_FALLBACK,  /* ask Docker's resolver, and send the response if that has no record */
	LOOKUP_CONTESTED, /* the same, if that has none on a network that precedes the response's */
};

struct lookup_verdict {
	enum lookup_result result;
	/* ask heddle-names there, in place of Docker; unset: do not */
	struct ip_addr heddle_names_ip;
	bool name_exists;    /* a container has it, so the client must not get NXDOMAIN */
	bool name_may_exist; /* a container with ZONE_NAMES_DELAYED may have it */
	bool should_retry;   /* a new container may have it: try again, for up to ALIAS_WAIT_MS */
	/* Only with LOOKUP_CONTESTED: */
	struct dns_query query;
	struct ip_net *preceding_subnets; /* of the preceding networks; owned */
	size_t n_preceding_subnets;
	bool is_in_preceding_network; /* one of those networks is known to have the name */
};

void lookup_verdict_clear(struct lookup_verdict *v);

/* Turn NXDOMAIN in a @response of @len bytes into NOERROR if the name exists, or into SERVFAIL if it may. */
void lookup_verdict_correct_rcode(const struct lookup_verdict *v, uint8_t *response, size_t len);

/* Whether the client gets Docker's @response of @len bytes, instead of heddle's. */
bool lookup_verdict_prefers_docker(const struct lookup_verdict *v, const uint8_t *response,
				   size_t len);

/* Call it in the host's network namespace.  @state_file: of the sandbox */
struct lookup *dns_lookup_create(const char *state_file);

/* Free the names that were read.  The next query reads them again. */
void dns_lookup_flush_zones(struct lookup *l);

/*
 * Make the next lookup check files and interfaces again.  Call it between receiving queries and
 * looking them up, so that each sees every change that was made before it was sent.
 */
void dns_lookup_expire_checks(struct lookup *l);

/*
 * Look a query up in the current names of the container's networks.  Just after the container has
 * joined a network, this may wait up to a second for Docker's order.  @ret: DNS_SIZE bytes
 */
struct lookup_verdict dns_lookup_answer_query(struct lookup *l, const uint8_t *query, size_t len,
					      bool by_tcp, uint8_t *ret, size_t *ret_len);

#endif
