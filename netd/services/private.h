/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * private - declarations shared by the files of services
 *
 *	services.c	cluster events, metrics, and the DNS names of services
 *	methods.c	service.* on the control socket
 *	port-conflict.c	service ports that a container or process uses on a node
 *	task-summary.c	a service's images and hosts, and the gauge of its tasks
 *	definitions.c	the services, from their definitions: names, ports and changes
 *	backend-tasks.c		each service's containers; programs the load balancer
 *	saved-commands.c	which nodes have a command that starts a service's tasks
 *	former-tasks.c	connections to containers that are no tasks any more
 *	backend-rank.c	which tasks get connections, and the hold-down of suspect nodes
 *	health.c	schedules health checks of this node's tasks
 *	health-probe.c	one TCP or HTTP health probe
 *	lookup.c	indexes by name, ID and port, and the dirty list
 *
 * Each file calls only those below it.
 *
 * Theory of operation
 *
 * A container is a task of each service on its network that has one of its names.  Hash tables map
 * a name to its services and a row to its tasks, so a changed container causes work only for its
 * own services.  Changes mark services as dirty.  Dirty services are sent to the load balancer
 * (netd/plane/services) before the event loop sleeps, and before this node acknowledges other
 * nodes' rows.
 *
 * A node that publishes ports for a service subscribes to the rows of its network, even without a
 * container there (networks_subscribe_to_gossip()).
 */
#ifndef NETD_SERVICES_PRIVATE_H
#define NETD_SERVICES_PRIVATE_H

#include <ev.h>
#include <jansson.h>

#include "lib/base/hash-table.h"
#include "lib/cni/owner-tag.h"
#include "netd/plane/services/load-balancer.h"
#include "netd/services/services.h"
#include "netd/loop/control-server.h"
#include "netd/model/change-history.h"
#include "netd/model/service-def.h"
#include "netd/node/daemon-context.h"
#include "netd/loop/deferred-call.h"
#include "lib/base/metrics.h"
#include "netd/cluster/cluster.h"
#include "netd/networks/networks.h"
#include "overlay/rows/endpoint-row.h"
#include "overlay/rows/row-replication.h"

#define DEFINITION_ID_TEXT (2 * DEFINITION_ID_LEN + 1)

/* A container that backs a service. */
struct task {
	struct task *next, **pprev;
	struct hash_node by_row; /* in services.tasks_by_row */
	struct service *service;
	struct node_id node;
	uint8_t row_key[ROW_KEY_MAX]; /* of its row */
	uint8_t row_key_len;
	struct ip_addr ips[NETWORK_DEF_SUBNETS]; /* IPv4, IPv6 */
	bool draining;				 /* gets no new connection */
	bool stopping;				 /* and loses its UDP flows */
	enum endpoint_health health;
	bool was_never_healthy;		  /* and is unhealthy */
	char name[ENDPOINT_NAME_MAX + 1]; /* the container's own; may be "" */
	/* only for a local task of a service with a check; else NULL */
	struct health *health_check;
};

/* A published port of a service. */
struct port_claim {
	struct hash_node by_port; /* in services.claims_by_port */
	struct service *service;
	uint8_t proto;
	uint16_t port;
};

/* A service of the cluster. */
struct service {
	struct service *next, **pprev;
	struct hash_node by_name,
		by_id; /* in struct services; by_name is keyed by network and name */
	struct services *svcs;
	struct definition_id id;
	char name[DEFINITION_NAME_MAX + 1];
	struct node_id author;
	uint64_t created_at; /* seconds since the epoch */
	bool is_name_winner; /* no older service has its name */
	struct service_def def;
	struct service_settings settings; /* of the latest change */
	struct change_history history;
	/* another service may have won a port that netd chose for this one */
	bool auto_ports_may_conflict;
	struct port_claim port_claims[SERVICE_PORTS];
	size_t n_claims;
	struct task *tasks;
	size_t n_tasks;
	struct former_task *former_tasks;
	size_t n_former_tasks;
	bool dirty,
		needs_task_reload; /* reload: tasks_reload_from_gossip() must rebuild the tasks */
	struct service *next_dirty;
	bool is_in_lb;		    /* the load balancer has it */
	bool subscribed_to_network; /* subscribed to its network's rows */
	bool needs_wireguard;	    /* counted in services.n_needing_wireguard */
};

struct services {
	struct daemon *daemon;
	struct cluster *cluster;
	struct networks *nets;
	struct load_balancer *lb;
	bool is_cluster_up;
	bool lb_has_all_services; /* the load balancer has received all services since the start */
	/* programmed when this node lost its cluster */
	struct definition_id *former_cluster_service_ids;
	size_t n_former_service_ids;
	struct service *services, *dirty_list;
	uint32_t n_services, n_tasks;
	uint32_t n_needing_wireguard; /* services whose ports need WireGuard */
	struct hash_table by_name, by_id, tasks_by_row, claims_by_port, holddowns;
	struct hash_table former_tasks_by_ip;
	struct ev_timer former_task_timer; /* runs while there are any */
	bool saw_edit_of_unknown_service;  /* a change arrived before its service */
	bool has_conflicts;		   /* services_resolve_conflicts() has work */
	struct deferred_list deferred_ops;
	bool deferred_retry_due;
	struct ev_timer port_conflict_scan_timer;
	struct health *probe_queue;	  /* tasks that wait for a probe slot */
	uint32_t n_running_health_probes; /* running probes */
	uint32_t n_unhealthy;		  /* tasks, on all nodes */
	uint64_t n_lb_updates;		  /* times a service was sent to the load balancer */
	uint64_t n_health_checks, n_health_checks_failed;
};

/* ---- lookup.c ------------------------------------------------------------------ */

const char *service_id_str(const struct definition_id *id, char ret[DEFINITION_ID_TEXT]);
/* Mark a service as changed: it is sent to the load balancer before the event loop sleeps. */
void service_mark_dirty(struct service *s);
/* Mark the services with this name, in any case, as dirty, and their DNS names too. */
void services_mark_name_dirty(struct services *svcs, const char *name);
/* Add a service to the name and ID indexes. */
void service_index_add(struct service *s);
struct service *service_find_by_id(const struct services *svcs, const struct definition_id *id);
/* Return: the service with this name or unique ID prefix, or NULL. */
struct service *service_find_by_name_or_id(const struct services *svcs, const char *ref);
/* Iterate over a network's services with a given name.  @cursor: NULL on the first call */
struct service *service_next_by_name(const struct services *svcs, const struct network_id *network,
				     const char *name, struct hash_node **cursor);
/* Write the VIPs that belong to the service's network to @ret.  Return: their number. */
size_t service_list_accepted_vips(const struct service *s, struct ip_addr ret[SERVICE_VIPS]);
/* Compare by creation time, then ID: all nodes get the same result. */
bool service_is_older(const struct service *a, const struct service *b);

/* Return: the owner of a published port, which is the oldest service that claims it; or NULL. */
struct service *service_find_by_published_port(const struct services *svcs, uint8_t proto,
					       uint16_t port);
/* Replace the service's port claims with the first @n ports of its current settings. */
void service_claim_ports(struct service *s, size_t n);

/* ---- definitions.c ----------------------------------------------------------------- */

/**
 * service_assign_ports() - choose missing published ports, and refuse those of other services
 * @service: the service; NULL if it is new
 * @name: its name, which seeds the choice, so that concurrent creations choose different ports
 *
 * A port that netd chose earlier and that an older service owns is replaced.
 */
int service_assign_ports(const struct services *svcs, const struct service *service,
			 const char *name, struct service_settings *s, struct err *e);

/* The same, as if the services with the name and network of @service had no ports. */
int service_assign_ports_despite_duplicates(const struct service *service,
					    struct service_settings *s, struct err *e);

/* Change a service's settings, and gossip the change.  Return: 0 or a negative errno. */
int service_update_settings(struct service *s, const struct service_settings *settings,
			    struct err *e);
/* After other nodes' changes: reapply local changes that they overwrote, and replace lost ports. */
void services_resolve_conflicts(struct services *svcs);

/* Load all services from their definitions; free them all. */
void services_load_definitions(struct services *svcs);
void services_free_all_services(struct services *svcs);
/* Handle a definition that was added, was removed, or has lost or won its name. */
void services_on_definition_added(struct services *svcs, const struct definition *def);
void services_on_definition_removed(struct services *svcs, const struct definition *def);
void services_on_name_conflict(struct services *svcs, const struct definition *def);

/* ---- backend-tasks.c --------------------------------------------------------------- */

/* Update the tasks of a container that is new, has changed, or is gone (@info is NULL). */
void tasks_update_from_endpoint(struct services *svcs, const struct network_id *network,
				const struct node_id *node, const uint8_t *key, size_t key_len,
				const struct endpoint_info *info);
/* Remove a node's tasks on a network, after all its rows there were removed. */
void tasks_remove_by_node(struct services *svcs, const struct network_id *network,
			  const struct node_id *node);
/* Mark the services with tasks on a node as dirty, after its state or address has changed. */
void tasks_mark_node_services_dirty(struct services *svcs, const struct node_id *node);
/* If @s->needs_task_reload is set, rebuild the service's tasks from the rows of its network. */
void tasks_reload_from_gossip(struct service *s);
/* Free the service's tasks and former tasks. */
void tasks_remove_all_of_service(struct service *s);

/* Whether the task's node is alive or suspect, and has confirmed the task if it was dead. */
bool task_node_is_live(const struct task *t);
/* Whether the task passes its health check, or has none. */
bool task_is_healthy(const struct task *t);
/*
 * Return: the tasks in an order that is the same on all nodes, for free().  Tasks on dead nodes are
 * included; those on nodes that have left, and those of a removed service, are not.
 */
const struct task **tasks_of_service_sorted(const struct service *s, size_t *ret_n);

/*
 * Update a node's hold-down after a membership event.  Return: whether its tasks' rank has changed.
 */
bool holddowns_update_node(struct services *svcs, const struct node_id *node);
/* Free the hold-down state of all nodes. */
void holddowns_clear(struct services *svcs);

/* Whether the service publishes a port on all hosts. */
bool service_has_mesh_port(const struct service *s);
/* Whether the routing mesh carries a port of the service into a network with WireGuard of its own. */
bool service_has_encrypted_port(const struct service *s);
/* As networks_find_dead_tunnel(), for this task. */
int task_find_dead_tunnel(const struct task *t, bool via_published_port);
/* Send all dirty services to the load balancer. */
void services_flush_dirty_to_lb(struct services *svcs);
/* Remove a service from the load balancer, as it was deleted or this node leaves the cluster. */
void service_remove_from_lb(struct service *s);

/* ---- former-tasks.c ---------------------------------------------------------- */

void former_tasks_start(struct services *svcs);
/* Call it after the services are freed. */
void former_tasks_stop(struct services *svcs);
/* Record the addresses of a task that is about to be removed, or to get others. */
void former_tasks_add(const struct task *t);
/* Remove the former tasks of its service whose addresses this task has. */
void former_tasks_remove_addresses(const struct task *t);
/* Free a service's former tasks, and leave their connections as they are. */
void former_tasks_clear(struct service *s);
/* Write those on known nodes to @ret, which has room for @s->n_former_tasks.  Return: their number. */
size_t former_tasks_list_backends(const struct service *s, struct lb_task *ret);

/* ---- health.c -------------------------------------------------------------- */

/* Return: "starting", "healthy" or "unhealthy"; NULL if the service has no check. */
const char *task_health_status_name(const struct task *t);
/* Start or stop checking the service's local tasks, according to its settings. */
void health_sync_service_checks(const struct service *s);
/* Reset the gossiped health of the local tasks, as the service or its check was removed. */
void health_reset_service_tasks(const struct service *s);
/* Stop checking a task. */
void health_stop_task_checks(struct task *t);

/* ---- saved-commands.c ------------------------------------------------------ */

/* The method service.commands.  @ctx: struct services */
void saved_commands_handle_report(void *ctx, struct control_call *call, const struct jnode *params);
/* Whether a node has a command for @s, or for another existing service with its name. */
bool saved_commands_exist(const struct service *s, const struct node_id *node);

/* Whether any node has saved a command under the ID of @s, so that its tasks would be leftovers without @s. */
bool saved_commands_have_id(const struct service *s);
/* Whether heddle has started the container with this own @name for a removed namesake of @s. */
bool saved_commands_is_leftover(const struct service *s, const struct node_id *node,
				const char *name);
/* Mark the services that a changed row of the cluster's network concerns as dirty. */
void saved_commands_on_row_changed(struct services *svcs, const struct row *row);
/* Append to @list one sentence for each container that a removed namesake of @s has left running. */
void saved_commands_describe_leftovers(const struct service *s, json_t *list);

/* ---- task-summary.c -------------------------------------------------------- */

/* Return: a new array of the nodes with a task or a command, as "hosts" of service.inspect. */
json_t *task_summary_list_hosts(const struct service *s);
/* Return: a new array, as "images" of service.list.  @tasks: as in service.inspect */
json_t *task_summary_list_images(const json_t *tasks);
/* A collector of metrics.  @ctx: struct services */
void task_summary_write_metrics(void *ctx, struct metrics_page *page);

/* ---- methods.c, port-conflict.c --------------------------------------------- */

void services_register_rpc_methods(struct services *svcs);
/* Scan periodically for port conflicts on this node, and gossip them. */
void port_conflicts_start_scan(struct services *svcs);
/* Append to @list one sentence for each conflict on a port of the service, on any node. */
void port_conflicts_describe(const struct service *s, json_t *list);

#endif
