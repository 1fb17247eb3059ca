/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * disconnect - take a container off networks, for heddle detach and heddle network disconnect
 *
 *	1. find the container, and refuse what it or its engine does not allow
 *	2. drain it
 *	3. hand Docker's endpoints on the named networks to dockerd
 *	4. lock it, and detach what is left (host/attachments/container-detach.h)
 *
 * Only the steps before the lock ask an engine.
 */
#ifndef CLI_DISCONNECT_H
#define CLI_DISCONNECT_H

struct err;
struct host_conf;
struct store;
struct strlist;

struct disconnect_request {
	const char *container;		  /* as typed */
	const struct strlist *networks;	  /* as typed; empty: those that no engine has attached */
	bool includes_engine_networks;	  /* without @networks: also the engine's */
	bool force;			  /* a plugin's failure is only a warning */
	bool is_detach_command;		  /* the command is heddle detach */
	unsigned int drain_timeout_s;	  /* 0: do not drain it */
	const char *failed_attach_ifname; /* CONTAINER_ROLLBACK_VARIABLE, or NULL */
};

/* Return: 0; -ENOENT if there is no such container or attachment; -EPERM if it is the engine's; another errno. */
int disconnect_container(const struct host_conf *host_conf, const struct store *store,
			 const struct disconnect_request *request, struct err *e);

#endif
