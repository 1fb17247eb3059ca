/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dockerd-process - the running dockerd's command line, settings and files
 *
 * dockerd may have a mount namespace of its own, as Docker's snap has.  Its paths then mean other files on the
 * host: a SandboxKey is an empty file there.  The process is looked up at each use, because it changes at a live
 * restore.  It is the one that a PID file of root names, if that runs as root and its name begins with dockerd.
 */
#ifndef BASE_DOCKERD_PROCESS_H
#define BASE_DOCKERD_PROCESS_H

#include <jansson.h>
#include <stdbool.h>

/* They exist while dockerd runs. */
#define DOCKERD_PIDFILE	     "/run/docker.pid"
#define DOCKERD_SNAP_PIDFILE "/run/snap.docker/docker.pid"

#define DOCKERD_CONFIG "/etc/docker/daemon.json"

/**
 * dockerd_process_open() - open a file as dockerd sees it
 * @flags:	of open(); O_CLOEXEC is added
 *
 * No symlink leads out of dockerd's root.  If there is no such process, or the caller may not look into it, the
 * path is the host's.
 *
 * Return: a descriptor, or a negative errno.
 */
int dockerd_process_open(const char *path, int flags);

/* Whether @path exists on the host or for dockerd. */
bool dockerd_process_has_path(const char *path);

/* Whether @path has the form of a SandboxKey, EXEC-ROOT/netns/ID. */
bool dockerd_process_is_sandbox_key(const char *path);

/* Whether a dockerd was found. */
bool dockerd_process_exists(void);

/*
 * Return: the setting @key of daemon.json, or the text of the flag with that name, owned by the caller; NULL if neither
 * is there.  Without a process, the file is DOCKERD_CONFIG.
 */
json_t *dockerd_process_get_setting(const char *key);

/* Whether that boolean setting is false. */
bool dockerd_process_has_disabled(const char *key);

#endif
