/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-attach - attach a container to its networks atomically
 *
 * Shared by attach, connect and the hooks.  Changes need the container's lock (cache_lock_container()).
 */
#ifndef ATTACHMENTS_CONTAINER_ATTACH_H
#define ATTACHMENTS_CONTAINER_ATTACH_H

#include <jansson.h>
#include <stddef.h>
#include <sys/types.h>

#include "host/attachments/container-detach.h"

struct cache_entry;
struct host_conf;
struct endpoint_specs;
struct err;
struct network;
struct port_spec;
struct store;

/*
 * An attach that has run out of memory starts `heddle detach` with the name of an interface in this
 * variable.  That command then removes only this interface, and asks no engine.
 */
#define CONTAINER_ROLLBACK_VARIABLE "HEDDLE_ROLLBACK_INTERFACE"

struct container {
	const char *id;		/* CNI_CONTAINERID */
	const char *name;	/* for display */
	const char *netns_path; /* path */
	uid_t rootless_uid;	/* the rootless user (heddle-users), 0: none */
	int nsid;		/* with @rootless_uid: the namespace's nsid, netns_assign_nsid() */
	/* with @rootless_uid: ports for heddle-users to publish, or NULL; borrowed */
	json_t *rootless_ports;
	bool has_only_proxy; /* @rootless_ports get no DNAT, see published-ports.h */
	/* the member (container-find.h) that the user has named, or NULL */
	const char *netns_member_id;
	const char *engine_command; /* the command of its engine, if a user attaches it; or NULL */
	/* its engine has given @netns_path: attachments in another one are stale */
	bool is_netns_path_from_engine;
};

/* The requested attachments; all borrowed. */
struct container_request {
	const struct endpoint_specs *networks;
	const struct port_spec *ports; /* n_ports; published on the last network that can */
	size_t n_ports;
	bool refuses_host_listener_ports; /* refuse ports on which a host process listens */
	bool accepts_repetition;	  /* a member's identical request gets its present rows */
	bool is_from_engine;	    /* requested by the container's engine, which will detach it */
	bool is_from_hook;	    /* requested by a hook (hook-attached-containers.h) */
	bool container_is_starting; /* it is starting: attachments in another namespace are stale */
	const char *ifname_prefix; /* "net": interfaces without a name are net0, net1 …; NULL: the
			       * network's (driver-options.h), or "eth" */
	bool caller_writes_resolv_conf; /* @after_attach does, so an existing one is not updated */
	/* The last step, with the rows of container_attach(); its failure is rolled back too.  May be NULL. */
	int (*after_attach)(void *data, const json_t *rows, struct err *e);
	void *after_attach_data;
};

/**
 * container_attach() - attach to all networks or to none
 * @ret:	array of the new attachments, owned by the caller; may be NULL:
 *		{"Network", "Container", "Interface", "IPAddress", "MacAddress",
 *		"Ports"}, texts for people, and "Result" as the last plugin gave it
 *
 * Brings lo up.  Invalid options are reported before the first ADD.  Once the namespace is open, it removes
 * what a killed attach has left, and the container's attachments in an earlier namespace.
 *
 * Return: 0; -ENOENT for a network that is not there; -EOPNOTSUPP for host, which is no
 * network to attach to; -EEXIST if it is attached already; -EINVAL; the error of a
 * plugin.
 */
int container_attach(const struct host_conf *host_conf, const struct store *store,
		     const struct container *c, const struct container_request *request,
		     json_t **ret, struct err *e);

/* The refusal of a second attachment to one network.  Return: -EEXIST. */
int container_attached_twice_error(const char *name, const char *network, struct err *e);

/* Compares an attachment with its cached result.  Return: as plugin_chain_run_check(). */
int container_check_attachment(const struct host_conf *host_conf, const struct store *store,
			       const struct cache_entry *entry, struct err *e);

#endif
