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

struct err;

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

/* Return: the value of dockerd's last "--@name VALUE" or "--@name=VALUE", owned by the caller; or NULL. */
char *dockerd_process_get_flag(const char *name);

/* The same for a flag that may be repeated: what follows @prefix in the last VALUE that begins with it. */
char *dockerd_process_get_prefixed_flag(const char *name, const char *prefix);

/**
 * dockerd_process_parse_config() - parse the text of a daemon.json
 * @text: @len bytes and a NUL; may be modified
 * @path: for messages
 * @ret: owned by the caller; NULL if the file is empty
 *
 * dockerd also reads UTF-16, so it may run with a file that is refused here.
 *
 * Return: 0; -EILSEQ if it is not UTF-8; -EINVAL if it is not JSON.
 */
int dockerd_process_parse_config(char *text, size_t len, const char *path, json_t **ret,
				 struct err *e);

/* The same for the running dockerd's file, or else DOCKERD_CONFIG.  A missing file counts as empty.  Also returns the errno of reading. */
int dockerd_process_read_config(json_t **ret, struct err *e);

/**
 * dockerd_process_get_setting() - get the text of the flag --@key, or else the setting @key of daemon.json
 * @ret: owned by the caller; NULL if neither is there
 *
 * Return: as dockerd_process_read_config().  After a failure the setting is unknown, and need not have its default.
 */
int dockerd_process_get_setting(const char *key, json_t **ret, struct err *e);

/* Whether that file contains the ASCII @word, also if it is in UTF-16 or is no valid JSON. */
bool dockerd_process_config_has_word(const char *word);

/* The option @key that dockerd gives its new bridge networks.  @ret: owned by the caller; NULL: none.  Return: as above. */
int dockerd_process_get_bridge_default(const char *key, char **ret, struct err *e);

/* Return: 1 if that boolean setting is false; 0 if it is not; as dockerd_process_get_setting(). */
int dockerd_process_has_disabled(const char *key, struct err *e);

/* Return: the path of a file that dockerd has open and that ends in @suffix, without @suffix; owned by the caller.  NULL: none. */
char *dockerd_process_find_open_file(const char *suffix);

#endif
