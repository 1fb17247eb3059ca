/* SPDX-License-Identifier: GPL-2.0-or-later */
/* daemon-status - CNI STATUS while a plugin's daemon is unreachable; see netd-client.h */
#include "lib/cni/netd-client.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"

static bool is_transient_daemon_error(int r)
{
	return r == -ENOENT || r == -ECONNREFUSED || r == -ECONNRESET || r == -ETIMEDOUT ||
	       r == -EAGAIN;
}

/* If the file cannot be created (read-only /run), STATUS fails during the next restart. */
void daemon_status_mark_answered(const char *daemon_socket_path)
{
	AUTO_FREE char *file = xasprintf("%s.answered", daemon_socket_path);

	(void)mknod(file, S_IFREG | 0644, 0);
}

int daemon_status_result(const char *daemon_socket_path, int r, const struct err *why,
			 struct err *e)
{
	AUTO_FREE char *file = xasprintf("%s.answered", daemon_socket_path);

	if (r >= 0) {
		daemon_status_mark_answered(daemon_socket_path);
		return 0;
	}
	if (is_transient_daemon_error(r) && access(file, F_OK) == 0)
		return 0;
	if (e) {
		*e = *why;
		if (!e->cni_code || e->cni_code == CNI_E_AGAIN)
			e->cni_code = CNI_E_UNAVAILABLE;
	}

	return r;
}
