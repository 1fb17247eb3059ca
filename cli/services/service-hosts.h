/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * service-hosts - the other hosts of a service, and running heddle on them for --all-hosts
 *
 * No node can make another run a command, so this goes through the administrator's own ssh.  A member
 * chooses its name, which may therefore lead to any machine: the remote heddle gets the IDs of the
 * cluster and the node, and refuses if they are not its own.
 *
 * A host is an entry of "hosts" in netd's service.inspect.
 */
#ifndef SERVICES_SERVICE_HOSTS_H
#define SERVICES_SERVICE_HOSTS_H

#include <jansson.h>

#include "cli/print/subcommand-args.h"

struct err;
struct host_conf;

/* The destination of service_hosts_options. */
struct host_choice {
	bool is_all;
	const char
		*expected_node; /* set if this is the remote part of another host's --all-hosts */
};

/* --all-hosts, and the hidden options that carry @expected_node and ask for a last line. */
extern const struct command_option service_hosts_options[];

/* Return: 0; -EINVAL if @choice expects another node or cluster; as netd_request_send(). */
int service_hosts_check_identity(const struct host_conf *host_conf,
				 const struct host_choice *choice, struct err *e);

enum host_filter {
	HOSTS_ALIVE = 1,
	HOSTS_DEAD = 2,
	HOSTS_WITH_COMMAND = 4, /* a saved one */
	HOSTS_WITH_TASKS = 8,
};

/* Return: a new array of the hosts of @service, except this one, that meet all bits of @filter. */
json_t *service_hosts_select(const json_t *service, unsigned int filter);

/* Return: this host, borrowed; NULL if it has neither a task nor a saved command. */
const json_t *service_hosts_find_self(const json_t *service);

/* Return: the names of @hosts as "a, b", for free(). */
char *service_hosts_join_names(const json_t *hosts);

/* The same for the result of service_hosts_select().  Return: NULL if there is no such host. */
char *service_hosts_list_names(const json_t *service, unsigned int filter);

/**
 * service_hosts_build_command() - build the command that runs `heddle service` on another host
 * @words:	the subcommand, its options, "--" and its arguments
 * @ret:	owned by the caller
 *
 * Return: 0; -EINVAL if the host's name is no host name, or a word needs quotes; as netd_request_send().
 */
int service_hosts_build_command(const struct host_conf *host_conf, const json_t *host,
				const json_t *words, json_t **ret, struct err *e);

/*
 * Run that command, and print its output and any error.  After an interrupt (deferred-interrupt.h), this and
 * all later calls fail.  Return: whether it has succeeded.
 */
bool service_hosts_run(const struct host_conf *host_conf, const json_t *host, const json_t *words);

#endif
