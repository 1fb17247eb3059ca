/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * request - parse and validate an unprivileged client's request to heddle-users
 *
 *	{"method": "attach", "params": {"network": "web", "id": "4f0c", "name": "db"}}
 *	{"method": "detach", "params": {"network": "web", "id": "4f0c"}}
 *	{"method": "network", "params": {"network": "web"}}
 *	{"method": "networks", "params": {}}
 *	{"method": "containers", "params": {"network": "web"}}
 *	{"method": "why", "params": {"id": "db", "target": "10.90.0.3:80"}}
 *	{"method": "why", "params": {"target": ":8080"}}
 *
 * "network" returns one network's subnets, and "networks" those of all permitted networks. An
 * attach may also have "interface", "mac", and the lists "ips", "aliases" and "ports"; the last has
 * the format of "portMappings" (lib/firewall/ports/dnat.h).
 *
 * A request with any other key is rejected, since it may come from a later release.
 *
 * Privilege separation: an unprivileged child parses the JSON into a struct without pointers, which
 * the parent validates again. Untrusted JSON goes no further.
 */
#ifndef USERS_REQUEST_H
#define USERS_REQUEST_H

#include <net/if.h>
#include <stddef.h>

#include "lib/base/ip.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/network/network.h"

struct err;

#define REQUEST_SIZE	    65536 /* maximum bytes of a request */
#define REQUEST_ID_SIZE	    64
#define REQUEST_NAME_SIZE   63	 /* a DNS label */
#define REQUEST_LIST_SIZE   16	 /* addresses, aliases */
#define REQUEST_PORTS	    2048 /* of both families together */
#define REQUEST_TARGET_SIZE 255

enum request_method {
	REQUEST_ATTACH,
	REQUEST_DETACH,
	REQUEST_NETWORK,
	REQUEST_NETWORKS,
	REQUEST_CONTAINERS,
	REQUEST_WHY
};

struct request {
	enum request_method method;
	char network[NETWORK_NAME_MAX + 1];	/* "": all, for detach and containers */
	char container_id[REQUEST_ID_SIZE + 1]; /* container ID, chosen by the user */
	char name[REQUEST_NAME_SIZE + 1];	/* of the container, "": none */
	char ifname[IFNAMSIZ];			/* "": the next free name */
	char mac[18];				/* "": the derived address */
	char target[REQUEST_TARGET_SIZE + 1];	/* for why, such as "db:5432" */
	struct ip_addr ips[REQUEST_LIST_SIZE];
	char aliases[REQUEST_LIST_SIZE][REQUEST_NAME_SIZE + 1];
	struct port_mapping ports[REQUEST_PORTS]; /* the user's proxy will listen on these */
	size_t n_ips, n_aliases, n_ports;
};

/**
 * user_request_parse() - parse and validate a request's JSON
 * @ret: valid if 0 is returned
 *
 * Return: 0; -EINVAL.
 */
int user_request_parse(const char *text, size_t len, struct request *ret, struct err *e);

/*
 * Validate a parsed request: names have only characters that are safe in paths and logs, strings
 * are terminated, and counts are in range. Return: 0; -EINVAL.
 */
int user_request_validate(const struct request *rq, struct err *e);

/**
 * user_request_receive() - wait for a request, and parse it in an unprivileged child
 * @fd: a connected SOCK_SEQPACKET socket with a receive timeout
 *
 * The packet is only peeked at. It stays queued, with any descriptor passed along.
 *
 * Return: 0; -EMSGSIZE if it is longer than REQUEST_SIZE; -EINVAL; -ENOTCONN if the client has
 * disconnected; or the errno of recv().
 */
int user_request_receive(int fd, struct request *ret, struct err *e);

#endif
