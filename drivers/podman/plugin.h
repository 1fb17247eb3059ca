/* SPDX-License-Identifier: GPL-2.0-or-later */
/* plugin - declarations shared by the files of the netavark plugin; see main.c */
#ifndef NETAVARK_PLUGIN_H
#define NETAVARK_PLUGIN_H

#include <jansson.h>

#include "host/attachments/endpoint-spec.h"
#include "host/networks/store.h"

struct host_conf;
struct err;
struct jnode;
struct port_spec;

/* The container and the network of a setup or teardown request. */

struct request {
	const char *id, *name;	    /* of the container; borrowed from the JSON */
	struct store store;	    /* owns the network */
	const char *network;	    /* its name; borrowed from the JSON or from store */
	const struct network *net;  /* in store; NULL: it is gone */
	bool is_podman_network;	    /* defined by Podman, not a reference to a heddle network */
	struct endpoint_specs spec; /* one element: addresses, MAC, interface and aliases */
	struct port_spec *ports;
	size_t n_ports; /* 0 if the network publishes none */
};

/* ---- request.c ------------------------------------------------------------- */

void netavark_request_clear(struct request *request);

/*
 * Parse a setup request.  A network that Podman defines is in the JSON, as `create` returned it;
 * the network store is read only for -o network=NAME.  Return: 0; -EINVAL with the path of the
 * invalid value; -ENOENT if there is no such network to join.
 */
int netavark_parse_setup_request(const struct host_conf *host_conf, json_t *doc,
				 struct request *ret, struct err *e);

/*
 * Parse a teardown request.  Return: as netavark_parse_setup_request(), but the network to join may be gone.
 * @ret has no ports, addresses or aliases.
 */
int netavark_parse_teardown_request(const struct host_conf *host_conf, json_t *doc,
				    struct request *ret, struct err *e);

/*
 * Add the items of "port_mappings" to the ports of @request, except those on ::1.  Return: 0; -EINVAL.
 */
int request_parse_ports(const struct jnode *list, struct request *request, struct err *e);

/*
 * Podman turns any --hostname into an alias.  Strip a trailing dot, and drop aliases that are
 * invalid in DNS with a warning: they should not keep the container from starting.
 */
void request_normalize_aliases(json_t *doc);

/* ---- attach.c -------------------------------------------------------------- */

/*
 * @attach_report: from container_attach().  Return: netavark's status block, owned by the caller;
 *   NULL on error.
 */
json_t *netavark_format_status(const json_t *attach_report);

/*
 * Attach a container.  Podman calls no teardown after a failed setup, so a failure leaves nothing
 * behind.  Return: 0; the errors of netavark_parse_setup_request() and container_attach().
 */
int netavark_handle_setup(const struct host_conf *host_conf, const char *netns, json_t *doc,
			  json_t **ret, struct err *e);

/*
 * Detach a container, and remove the bridge after the last one.  `podman network rm` calls no
 * driver, so a bridge that outlived its containers would stay forever.  The namespace and the
 * attachment may be gone.  Return: 0, or the first error.
 */
int netavark_handle_teardown(const struct host_conf *host_conf, const char *netns, json_t *doc,
			     struct err *e);

/* ---- create.c -------------------------------------------------------------- */

/* A reference to the network @name takes no settings.  Return: 0, or -EINVAL if @doc has any. */
int netavark_refuse_join_settings(const json_t *doc, const char *name, struct err *e);

/* For a reference to a network @name that has DNS.  Return: 0, or -EINVAL if @doc turns DNS off. */
int netavark_refuse_disabled_dns(const json_t *doc, const char *name, struct err *e);

/*
 * Handle `podman network create --driver heddle`; Podman stores the result.  heddle allocates the
 * addresses, so Podman gets the IPAM driver "none".  Return: 0; -EEXIST if another network has the
 * name, a subnet or the bridge; the errors of network_prepare_for_engine().
 */
int netavark_handle_network_create(const struct host_conf *host_conf, json_t *doc, struct err *e);

/* ---- rootless.c ------------------------------------------------------------ */

/* Return: NAME of -o network=NAME, or NULL. */
const char *request_get_referenced_network(const json_t *doc);

/*
 * Whether rootless Podman refers to a network of the host.  @doc: a create, setup or teardown
 * request
 */
bool rootless_uses_rootful_network(const struct host_conf *host_conf, const json_t *doc);

/* Podman stores @doc.  Its subnets are only informational, as heddle allocates the addresses. */
int rootless_create_network(json_t *doc, struct err *e);

int rootless_attach_container(const char *netns, const json_t *doc, json_t **ret, struct err *e);

int rootless_detach_container(const json_t *doc, struct err *e);

#endif
