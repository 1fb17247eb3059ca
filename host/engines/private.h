/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * private - declarations shared by the files of host/engines
 *
 *	find-container.c	which engine has a container
 *	engine.c	the questions that both engines answer
 *	docker.c	dockerd's API
 *	podman.c	Podman's command and files
 *	podman-conf.c	Podman's configuration files
 *	command.c	runs an engine's command with a time limit
 *	silence.c	which engine has not answered
 *
 * Each file calls only those below it.
 */
#ifndef ENGINES_PRIVATE_H
#define ENGINES_PRIVATE_H

#include "host/engines/engine.h"

/* One engine's way to answer the functions of engine.h with these names. */
struct engine_ops {
	const char *command;
	bool (*is_running)(void);
	enum engine_reply (*list_containers)(enum engine_selection which, json_t **ret);
	enum engine_reply (*inspect_containers)(const json_t *ids, int timeout_s, json_t **ret);
	enum engine_reply (*list_networks)(struct engine_network_list **ret);
	enum engine_reply (*inspect_network)(const char *name, struct engine_network **ret);
};

extern const struct engine_ops docker_engine_ops, podman_engine_ops;

/*
 * As engine_run_command(), but a command that fails has answered too.  @status: its exit status then.
 * A timeout of "docker" or "podman" is recorded.
 */
enum engine_reply command_run_limited(const char *const argv[], int timeout_s, char **ret,
				      int *status);

/* Whether @engine has timed out, and is not to be asked again. */
bool silence_is_remembered(enum engine engine);
void silence_clear(enum engine engine);
/* Record why @engine gave no answer.  @is_timeout: it would cost time to ask again.  Return: ENGINE_SILENT. */
enum engine_reply silence_record(enum engine engine, bool is_timeout, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

#endif
