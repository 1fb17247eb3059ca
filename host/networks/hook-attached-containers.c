/* SPDX-License-Identifier: GPL-2.0-or-later */
/* hook-attached-containers - see hook-attached-containers.h */
#include "host/networks/hook-attached-containers.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/network/network.h"

static char *format_hook_record_path(const struct host_conf *host_conf, const char *network)
{
	return xasprintf("%s/hooked/%s", host_conf->state_dir, network);
}

void hook_users_record_container(const struct host_conf *host_conf, const struct network *net,
				 const char *container)
{
	AUTO_FREE char *dir = format_hook_record_path(host_conf, ""),
		       *path = format_hook_record_path(host_conf, net->name);

	if (net->scope == NETWORK_SWARM)
		return;
	(void)file_make_dirs(dir, 0755);
	if (symlink(*container ? container : "?", path) < 0 && errno != EEXIST)
		notice_warn(
			"cannot write %s: %s; a prune may remove network %s while %s is stopped",
			path, strerror(errno), net->name, container);
}

int hook_users_check_network_unused(const struct host_conf *host_conf, const char *network,
				    struct err *e)
{
	AUTO_FREE char *path = format_hook_record_path(host_conf, network);
	char container[NAME_MAX + 1] = "";

	if (readlink(path, container, sizeof(container) - 1) > 0)
		return err_msg(e, EAGAIN,
			       "container %s has used it through a hook, and may start again",
			       container);

	if (errno != ENOENT)
		return err_msg(e, EAGAIN, "read %s: %s", path, strerror(errno));
	return 0;
}

int hook_users_rename_network(const struct host_conf *host_conf, const char *from, const char *to,
			      struct err *e)
{
	AUTO_FREE char *old = format_hook_record_path(host_conf, from),
		       *path = format_hook_record_path(host_conf, to);

	if (rename(old, path) < 0 && errno != ENOENT)
		return err_sys(e, errno, "rename %s", old);
	return 0;
}

void hook_users_remove_network(const struct host_conf *host_conf, const char *network)
{
	AUTO_FREE char *path = format_hook_record_path(host_conf, network);

	(void)unlink(path);
}
