/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine - ask Docker and Podman about their containers and networks
 *
 * Each question has a time limit, and one of three results.  Only ENGINE_ANSWERED sets an output; the
 * caller owns it.  lib/docker has the parsed answers' types.  No question starts a stopped dockerd
 * through its socket unit, or makes Podman create its storage.
 *
 * Docker's driver has its own calls: it runs within dockerd's requests, and at boot before the API answers.
 */
#ifndef ENGINES_ENGINE_H
#define ENGINES_ENGINE_H

#include <jansson.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/types.h>

#include "lib/docker/engine-info.h"
#include "lib/docker/engine-network.h"

struct engine_container;
struct engine_container_list;
struct err;

enum engine { ENGINE_DOCKER, ENGINE_PODMAN, N_ENGINES };

enum engine_reply {
	ENGINE_ANSWERED,
	ENGINE_ABSENT, /* it is not installed, or dockerd is stopped, or Podman is not in use */
	ENGINE_SILENT, /* it is there, but has timed out or failed: anything may depend on it */
};

enum engine_selection { ENGINE_RUNNING, ENGINE_STOPPED, ENGINE_ALL };

/* ---- engine.c -------------------------------------------------------------- */

/* Return: "docker" or "podman". */
const char *engine_get_command(enum engine engine);

/* Whether it can have running containers of root: dockerd runs, or root has run Podman since boot. */
bool engine_is_running(enum engine engine);

/* @ret: as from `ps`: Docker lists the newest first, and Podman the oldest */
enum engine_reply engine_list_containers(enum engine engine, enum engine_selection which,
					 struct engine_container_list **ret);

/**
 * engine_inspect_containers() - describe containers in full
 * @ids:	an array of IDs or names
 * @timeout_s:	for one run of Podman, or for each request to dockerd
 * @ret:	without the containers that the engine has not described
 */
enum engine_reply engine_inspect_containers(enum engine engine, const json_t *ids, int timeout_s,
					    struct engine_container_list **ret);

enum engine_reply engine_list_networks(enum engine engine, struct engine_network_list **ret);

/* @ret: NULL if the engine has no network with this name or ID */
enum engine_reply engine_inspect_network(enum engine engine, const char *name,
					 struct engine_network **ret);

/* ---- find-container.c ------------------------------------------------------ */

struct engine_match {
	const char *engine_command;	    /* "podman", "docker" or "nerdctl" */
	struct engine_container *container; /* owned; it has an ID and a name */
	bool is_exact_match; /* it was found by its name or full ID, and not by a prefix */
};

/**
 * engine_find_container() - ask Podman, Docker and nerdctl for a container
 * @ref:	a name, an ID or a prefix of one
 * @ret:	engine_match_clear() frees it
 *
 * An exact match wins over a prefix, then a running container over a stopped one, then the earlier engine.
 *
 * Return: whether one was found.  If not, engine_add_silence_details() tells who has not answered.
 */
bool engine_find_container(const char *ref, struct engine_match *ret);
void engine_match_clear(struct engine_match *match);

/* ---- docker.c -------------------------------------------------------------- */

#define ENGINE_DOCKER_TIMEOUT_MS 10000

/* @ret: NULL if Docker has no such container */
enum engine_reply engine_inspect_docker_container(const char *id, struct engine_container **ret);

/* Return: a container's log, to be closed by dockerd_closep(); NULL on failure.  Reads have no time limit. */
FILE *engine_open_docker_log(const char *id, const char *query);

enum engine_reply engine_inspect_docker_plugin(const char *name, enum engine_plugin_state *ret);

/* @ret: NULL if the server lacks that request */
enum engine_reply engine_get_docker_info(struct engine_info **ret);

/**
 * engine_call_docker() - send any request to dockerd
 * @body:	borrowed; NULL: none
 * @timeout_ms:	0: no limit
 * @why:	dockerd's error message, owned by the caller, "" if it has none; NULL on success
 *
 * Return: the HTTP status; -EIO if dockerd does not respond; -EINVAL, with @why, for an invalid @path.
 */
int engine_call_docker(const char *method, const char *path, const json_t *body, int timeout_ms,
		       char **why);

/* ---- podman.c -------------------------------------------------------------- */

/* Whether this user's Podman can have containers, also stopped ones: it has run since boot, or has a database. */
bool engine_is_podman_in_use(void);

/* Return: the path of the first podman in PATH, owned by the caller; NULL if there is none. */
char *engine_find_podman(void);

/* Runs `podman --version`, which opens no storage.  Return: the major version, or a negative errno. */
int engine_get_podman_major(int timeout_s, struct err *e);

/* ---- command.c ------------------------------------------------------------- */

/* dockerd waits 30 s for its driver, which may be asking. */
#define ENGINE_COMMAND_TIMEOUT_S 15

/* For a query whose failure ends a long command, such as a rolling update.  It may wait for a container's start. */
#define ENGINE_PATIENT_TIMEOUT_S 120

/**
 * engine_run_command() - run the command of any engine, such as nerdctl or incus
 * @argv:	ends with NULL
 * @ret:	its standard output
 *
 * Return: ENGINE_ABSENT if it is not installed; ENGINE_SILENT if it fails, or after ENGINE_COMMAND_TIMEOUT_S.
 */
enum engine_reply engine_run_command(const char *const argv[], char **ret);

/* ---- silence.c ------------------------------------------------------------- */

/*
 * Choose whether an engine that has timed out is asked again.  A short command turns this on, and so
 * waits once.  It is off by default, as a program that keeps running needs it.
 */
void engine_remember_silence(bool remember);

/* Return: why the last question to @engine had no answer, as a clause; NULL if it had one, or there was none. */
const char *engine_describe_silence(enum engine engine);

/* Add those reasons to the details of @e, for a search that has found nothing.  @e: may be NULL */
void engine_add_silence_details(struct err *e);

#endif
