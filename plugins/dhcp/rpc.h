/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rpc - RPC between the dhcp plugin and its daemon
 *
 * One JSON object each way over a SOCK_SEQPACKET socket.  The request is a struct dhcp_rpc_request; the
 * response is {"result": CNI RESULT}, {} or {"error": STRING}.
 */
#ifndef DHCP_RPC_H
#define DHCP_RPC_H

#include <jansson.h>
#include <limits.h>
#include <stddef.h>
#include <stdint.h>

#define DHCP_SOCKET  "/run/cni/dhcp.sock"
#define DHCP_RPC_MAX (128u << 10) /* maximum message size in bytes */

struct err;

struct dhcp_rpc_request {
	const char *verb;				     /* as CNI_COMMAND */
	const char *network, *container_id, *ifname, *netns; /* "" if not applicable */
	const char *previous_address;			     /* previous address, or "" */
	uint32_t route_metric;				     /* route metric, 0: unset */
	json_t *requested_options;			     /* codes of the requested options */
	json_t *options_to_send;			     /* to send: [[CODE, STRING]...] */
	json_t *valid_attachments;			     /* GC: [[CONTAINER, IFNAME]...] */
};

/* Return: a new object, or NULL if a string is not valid UTF-8. */
json_t *dhcp_rpc_encode_request(const struct dhcp_rpc_request *call);
/* Members are borrowed from @doc.  Return: 0, or -EINVAL naming the member. */
int dhcp_rpc_decode_request(json_t *doc, struct dhcp_rpc_request *ret, struct err *e);

/* Both take a connected socket.  The caller owns @ret.  Return: 0 or an errno. */
int dhcp_rpc_send(int fd, const json_t *doc, struct err *e);
int dhcp_rpc_receive(int fd, json_t **ret, struct err *e);

/* The path of an attachment's lease file, next to the daemon's socket. */
void dhcp_lease_file_path(const char *daemon_socket_path, const char *container, const char *ifname,
			  char ret[PATH_MAX]);

/* Run the daemon with the arguments that follow "daemon".  Return: an exit status. */
int dhcp_daemon_main(int argc, char **argv);

#endif
