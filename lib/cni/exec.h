/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * exec - run a CNI plugin as a process
 *
 * The caller, a runtime or a plugin with a delegate, supplies environment and config.
 * No shell is involved, and a plugin has no descriptor open but its stdin, its
 * stdout, and the caller's stderr.
 *
 * Source: CNI specification 1.1.0, sections 2 "Execution Protocol" and 4.
 */
#ifndef EXEC_H
#define EXEC_H

#include <limits.h>
#include <stddef.h>

#include "lib/cni/cni.h"
#include "lib/cni/plugin-env.h"

/* All borrowed; a variable that is NULL or "" is not set. */
struct exec {
	const char *path;	    /* the binary */
	const char *name;	    /* prefix of error messages */
	bool omits_name_from_error; /* the plugin's own error gets no prefix */
	enum cni_command command;
	const char *container_id, *netns, *ifname, *args, *cni_path;
	struct plugin_env env; /* heddle's own variables */
	const char *config;    /* its stdin, @config_len bytes */
	size_t config_len;
	int timeout_ms; /* kill it after this time; 0: no limit */
};

/**
 * exec_find_plugin() - look a plugin up
 * @dirs:	colon-separated directories, like CNI_PATH
 * @type:	its name, without '/'
 * @ret:	the first regular file of that name; it may not be executable
 *
 * Return: 0, or -ENOENT.
 */
int exec_find_plugin(const char *dirs, const char *type, char ret[PATH_MAX]);

/**
 * exec_plugin() - run a plugin and wait for it
 * @ret:	its output, owned by the caller; NULL if the verb has no result
 * @ret_len:	how many bytes, at most 1 MiB
 *
 * Processes that it leaves behind are not waited for, even if they keep its
 * stdout open.
 *
 * Return: 0 if it succeeded; the errno for the code of a CNI error object, whose
 * code is kept; -EINVAL if it failed without one; -EINTR: it was killed; -ETIMEDOUT;
 * the errno of running it.
 */
int exec_plugin(const struct exec *exec, char **ret, size_t *ret_len, struct err *e);

/* As exec_plugin(), passing on the caller's own request to a delegate such as an IPAM plugin. */
int exec_delegate(const struct cni_request *rq, const char *path, const char *name,
		  enum cni_command command, char **ret, size_t *ret_len, struct err *e);

/*
 * As exec_delegate(), for a plugin that runs the request's command in the caller's place.  The config does
 * not name that plugin, so its error is reported as the caller's own.
 */
int exec_hand_over(const struct cni_request *rq, const char *path, const char *name, struct err *e);

#endif
