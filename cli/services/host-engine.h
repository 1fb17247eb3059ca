/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-engine - find the engine that can run a service's tasks on this host
 *
 * Podman counts if its command is in PATH.  Docker counts if its client is, and dockerd runs or has a
 * socket that starts it.  A `docker` that only runs Podman does not count.
 */
#ifndef SERVICES_HOST_ENGINE_H
#define SERVICES_HOST_ENGINE_H

/*
 * @ret: "docker" or "podman", if the host has exactly one engine; otherwise why there is no choice
 * Return: whether it has exactly one.
 */
bool host_engine_find_only(const char **ret);

/* Return: "docker" or "podman" for a suggested command; one that is installed, unless neither is. */
const char *host_engine_get_suggested(void);

/* Whether @program is an executable file in PATH. */
bool host_engine_is_installed(const char *program);

#endif
