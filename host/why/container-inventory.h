/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-inventory - the containers that a user may mean, whatever their engine, network or state
 *
 * heddle's own records (host/inventory/inventory.h) have only running containers on heddle's
 * networks.  The inventory adds what Docker and Podman report: stopped containers, those on an
 * engine's own networks, Compose services, and requested ports.  It is loaded on first use, because
 * asking Podman is slow.  For an ordinary user's question (why.is_caller_unprivileged) no engine is
 * asked.
 *
 * All results are borrowed, and valid until a question with another struct attachment_inventory is asked.
 */
#ifndef WHY_CONTAINER_INVENTORY_H
#define WHY_CONTAINER_INVENTORY_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/ip.h"
#include "lib/base/port-mapping.h"

struct engine_container;
struct engine_network;
struct why;
struct why_end_point;

struct inventory_port {
	struct port_mapping mapping; /* its host_ip is also unset for 0.0.0.0 and :: */
	bool is_published_now;	     /* in effect now; otherwise only requested */
};

/* No text is NULL; one that is not known is "". */
struct inventory_container {
	const char *name, *id;
	const char *engine; /* the command that manages it: "docker", "podman" or "heddle" */
	const char *compose_service, *compose_project; /* of Compose */
	const char *hostname;
	const char *network_mode; /* "host", "none", "container:ID", or another word */
	const char *status;	  /* the engine's: "running", "exited", "restarting" … */
	const char *start_error;  /* why its last start failed */
	const char *finished_at;
	const char *remote_node; /* another host of the cluster that has it */
	const char *netns_path;	 /* path */
	bool is_running, was_oom_killed;
	bool node_is_dead;
	int exit_code;
	int recent_restarts;	    /* see engine_container_count_recent_restarts() */
	pid_t pid;		    /* 0: not known */
	json_t *aliases_by_network; /* {NETWORK: [ALIAS, …]} */
	/* the engine's description; NULL if there is none, or if it has joined another's namespace */
	const struct engine_container *inspected;
	json_t *addresses;	   /* [ADDRESS, …] */
	json_t *static_ips;	   /* [ADDRESS, …] of --ip and --ip6, also while it is stopped */
	const json_t *dns_servers; /* [ADDRESS, …] of --dns; may be NULL */
	struct inventory_port *ports;
	size_t n_ports;
};

/* Frees it; the next use loads it again. */
void inventory_clear_containers(void);

/*
 * Loads it with only the running containers of Docker and rootful Podman, and with these engines'
 * networks.  @with_crashes: also those that may have crashed, which are in a restart loop, or are stopped
 * services of a Compose project that still runs.  An engine must list all its containers for that.
 * Return: [SENTENCE, …] on engines that do not answer, owned by the caller.
 */
json_t *inventory_load_running_containers(const struct why *w, bool with_crashes);
/* After that: an engine's description of a network.  Return: NULL if it has none of that name. */
const struct engine_network *inventory_get_engine_network(const char *engine, const char *name);

/* The next container; *@cursor is 0 at first.  Return: NULL after the last. */
const struct inventory_container *inventory_next_container(const struct why *w, size_t *cursor);
/* Adds the containers of the cluster's other hosts, for which netd may have to ask them. */
void inventory_add_remote_containers(const struct why *w);

/* The container of this host with exactly this name or ID.  Return: NULL if there is none. */
const struct inventory_container *inventory_get_container(const struct why *w, const char *name);
/* Return: NULL if the client is no container. */
const struct inventory_container *why_get_client_container(const struct why *w);
/* Return: "docker", "podman" or "heddle", whose commands manage that container. */
const char *why_get_container_engine(const struct why *w, const struct why_end_point *point);
const struct inventory_container *inventory_get_container_by_ip(const struct why *w,
								const struct ip_addr *ip);
bool inventory_has_static_ip(const struct inventory_container *c, const struct ip_addr *ip);
/* The container whose network namespace @c uses: @c itself, unless it has joined another's. */
const struct inventory_container *inventory_get_netns_owner(const struct why *w,
							    const struct inventory_container *c);

/* Whether @ref is its name, short ID, Compose service, hostname or an alias on any network. */
bool inventory_container_has_name(const struct inventory_container *c, const char *ref);
/* Whether DNS on @network should know it as @ref. */
bool inventory_has_name_on_network(const struct inventory_container *c, const char *network,
				   const char *ref);

/**
 * inventory_find_container() - the container that @ref most likely means
 * @client:	may be NULL; its Compose project and its networks are preferred
 *
 * Return: NULL if no container is called so.
 */
const struct inventory_container *
inventory_find_container(const struct why *w, const char *ref,
			 const struct inventory_container *client);
/* The name, service or alias of which @ref is probably a misspelling.  Return: NULL if none. */
const char *inventory_find_similar_name(const struct why *w, const char *ref);

/* Its first address of @family.  Return: whether it has one. */
bool inventory_find_container_address(const struct inventory_container *c, uint8_t family,
				      struct ip_addr *ret);

/* A network that both are on.  Either may be NULL.  Return: NULL if there is none. */
const char *inventory_find_shared_network(const struct inventory_container *a,
					  const struct inventory_container *b);
/* Return: its first network, "" if it has none. */
const char *inventory_first_network(const struct inventory_container *c);

struct inventory_network {
	bool is_heddle_network; /* containers of all engines can join it */
	bool internal, has_dns;
	bool is_macvlan_or_ipvlan; /* macvlan or ipvlan, which publish no ports */
};

/* The settings of @name, which is one of the networks of @c. */
struct inventory_network
inventory_get_network(const struct why *w, const struct inventory_container *c, const char *name);
/* Whether it has networks, and all of them are internal.  @c may be NULL. */
bool inventory_all_networks_internal(const struct why *w, const struct inventory_container *c);

#endif
