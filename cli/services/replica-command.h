/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * replica-command - the engine's commands for the replicas of a service
 *
 *	podman run IMAGE	as stored
 *	podman run --detach --restart always --name hello.1 --network web --network-alias hello \
 *		--label heddle.service=hello --label heddle.command=HASH \
 *		--label heddle.started=TIME IMAGE
 *	podman ps --all --filter label=heddle.service=hello --format {{.Names}} {{.State}}
 *	podman rm --force hello.1
 *
 * Podman and Docker have these options in common.  No side effects.  A command is an array of strings.
 */
#ifndef SERVICES_REPLICA_COMMAND_H
#define SERVICES_REPLICA_COMMAND_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct err;

/* A service, and the command that starts its replicas. */
struct replica_service {
	const char *name, *network;
	const json_t *command;
	int64_t started; /* microseconds since 1970, for the label heddle.started */
};

/* Return: 0, or -EINVAL if @command is not `ENGINE run … IMAGE`. */
int replica_command_check(const json_t *command, struct err *e);

/*
 * Check the names of @s, which come from netd and become arguments of the engine.  The network's is ""
 * if it has been removed.  Return: 0 or -EINVAL.
 */
int replica_check_names(const struct replica_service *s, struct err *e);

/* Whether two checked commands have the same words before "run", and so see the same containers. */
bool replica_commands_share_engine(const json_t *a, const json_t *b);

/*
 * Return: what two containers of this command could not share, such as "a writable volume"; NULL if
 * there is nothing.
 */
const char *replica_find_exclusive_resource(const json_t *command);

/* Return: the container's name, for free(). */
char *replica_get_name(const struct replica_service *s, unsigned int number);

/* Build an engine command from a checked @s->command.  Return: a new array. */
json_t *replica_build_run_command(const struct replica_service *s, unsigned int number);
json_t *replica_build_list_command(const struct replica_service *s);
/* The list of only those that @s->command has started. */
json_t *replica_build_list_current_command(const struct replica_service *s);
/* The list of the images that have the service's label, which their containers inherit. */
json_t *replica_build_list_images_command(const struct replica_service *s);
/* @kind: "container" or "image".  @names: an array of names or IDs, borrowed */
json_t *replica_build_inspect_command(const struct replica_service *s, const char *kind,
				      json_t *names);
/* @words: a subcommand and its options, separated by spaces; the container's name follows */
json_t *replica_build_command(const struct replica_service *s, const char *words,
			      unsigned int number);
json_t *replica_build_remove_command(const struct replica_service *s, unsigned int number);

/**
 * replica_parse_list() - parse the replica numbers from the engine's container list
 * @text: the output of replica_build_list_command()
 * @running: gets a new array of numbers in ascending order
 * @ended: the same for stopped containers
 */
void replica_parse_list(const struct replica_service *s, const char *text, json_t **running,
			json_t **ended);

/*
 * Whether a container has any of heddle's labels from its own command line, and not from its image.
 * heddle.started makes that so even for an image that was committed from a replica.
 * @container, @image: entries of the engine's `inspect`
 */
bool replica_has_own_label(const json_t *container, const json_t *image);

#endif
