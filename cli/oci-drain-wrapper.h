/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * heddle-runc and heddle-crun: OCI runtime wrappers that drain a container before it stops.
 *
 * Hooks and events fire after the stop signal, when the process has already closed its port. So the
 * engine calls the symlink heddle-runc instead of runc. On a stop, a service's task gets no new
 * connections, and the signal is delayed until the existing ones have closed. SIGKILL waits only
 * for the other hosts to learn of the drain. All other commands go straight to runc.
 */
#ifndef OCI_DRAIN_WRAPPER_H
#define OCI_DRAIN_WRAPPER_H

#include <jansson.h>
#include <stdint.h>

struct engine_container;
struct host_conf;
struct err;

/*
 * Parse the kill and start commands of an OCI runtime.
 *
 *	runc --root /run/runc --log-format json kill ID 15
 *	crun kill --all ID SIGTERM
 *	runc start ID
 *
 * Pure.
 *
 * Source: runc(8), crun(1), and what Podman 4.3, conmon and containerd 1.6 call.
 */

struct runtime_args {
	int command_index; /* index of "kill" or "start" in argv */
	const char *container_id;
	int signal; /* 0 for "start" */
};

/* Return: whether the line is a start, or a kill with a known signal. */
bool oci_args_parse(int argc, char *const *argv, struct runtime_args *ret);

/**
 * oci_is_stop_signal() - whether a signal is the container's stop signal
 * @annotations: hold the stop signal for Podman and CRI-O; may be NULL
 * @docker_config: from Docker's config.v2.json, which holds it for Docker; may be NULL
 *
 * The default is SIGTERM; other signals usually mean reload. containerd's CRI doesn't expose the
 * stop signal, but sends no others except SIGKILL.
 */
bool oci_is_stop_signal(int signal, const json_t *annotations,
			const struct engine_container *docker_config);

/* Whether the container shares the network of a pod, by the annotations of the CRI or of Podman. */
bool oci_is_pod_container(const json_t *annotations);

/* Return: "runc" or "crun" if @argv0 is heddle-runc or heddle-crun, else NULL. */
const char *oci_runtime_from_argv0(const char *argv0);

/* Drain if needed, then exec the runtime. Returns an exit code only if the exec fails. */
int oci_wrapper_main(const char *runtime_name, int argc, char **argv);

#endif
