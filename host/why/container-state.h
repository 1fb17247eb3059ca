/* SPDX-License-Identifier: GPL-2.0-or-later */
/* container-state - causes in a container's state and networks, with the engine's commands; see why.h */
#ifndef WHY_CONTAINER_STATE_H
#define WHY_CONTAINER_STATE_H

struct err;
struct inventory_container;
struct why;

/*
 * Finds the client in the inventory: by @id from container_find(), which may be NULL, or else by the names that
 * only DNS knows.  Return: 0, with a cause if it does not run; -ENOENT without a message; -ENOTUNIQ.
 */
int why_open_client_container(struct why *w, const char *id, struct err *e);
bool diagnose_stopped_container(struct why *w, const struct inventory_container *c);
/* The last start of @c failed because of a port of the host. */
bool diagnose_port_in_use(struct why *w, const struct inventory_container *c);
/* For a target that does not answer: in a crash loop it runs only for moments.  @c may be NULL. */
bool diagnose_container_restart_loop(struct why *w, const struct inventory_container *c);
/* The same for the service's task that was followed, unless it listens; without one, for any local task. */
bool diagnose_restarting_task(struct why *w);
/* Return: whether a stopped container exited cleanly, so that starting it should work. */
bool container_exited_cleanly(const struct inventory_container *c);
bool diagnose_no_network(struct why *w);
/* All networks of the client are internal. */
bool diagnose_internal_network(struct why *w);
/* A step after the target is known: the gateway mode "isolated" separates the host and a container. */
bool diagnose_isolated_gateway(struct why *w);
/*
 * Client and server share no network.  @chain_owner, @chain: of the rule that drops; NULL:
 * heddle's.
 */
bool diagnose_network_isolation(struct why *w, const char *chain_owner, const char *chain);
/* Why the client cannot resolve w->target_host, which is a name of @c. */
bool diagnose_container_name_lookup(struct why *w, const struct inventory_container *c);

/* It connects to a container, but the client's HTTP requests would go to a proxy. */
void note_http_proxy(struct why *w);

#endif
