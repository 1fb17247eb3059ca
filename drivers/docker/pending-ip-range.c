/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pending-ip-range - see pending-ip-range.h */
#include "drivers/docker/pending-ip-range.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"

#define RANGES_DIR "/run/heddle/docker-ranges"

static char *format_range_symlink_path(const struct ip_net *subnet)
{
	char text[IP_STRLEN];

	return xasprintf(RANGES_DIR "/%s_%u", ip_str(&subnet->addr, text), subnet->len);
}

int pending_ip_range_write(const struct ip_net *subnet, const char *range, struct err *e)
{
	AUTO_FREE char *path = format_range_symlink_path(subnet);

	if ((unlink(path) < 0 && errno != ENOENT) ||
	    (*range && (file_make_dirs(RANGES_DIR, 0755) < 0 || symlink(range, path) < 0)))
		return err_sys(e, errno, "write %s", path);

	return 0;
}

static const char *read_target(const struct ip_net *subnet, char buf[IP_NET_STRLEN])
{
	AUTO_FREE char *path = format_range_symlink_path(subnet);
	const ssize_t n = readlink(path, buf, IP_NET_STRLEN - 1);

	if (n <= 0)
		return NULL;
	buf[n] = '\0';

	return buf;
}

const char *pending_ip_range_read(const struct ip_net *subnet, char buf[IP_NET_STRLEN])
{
	const char *target = read_target(subnet, buf);

	return target && strcmp(target, PENDING_AUTOMATIC) != 0 ? target : nullptr;
}

bool pending_ip_range_is_automatic(const struct ip_net *subnet)
{
	char buf[IP_NET_STRLEN];

	return strcmp(read_target(subnet, buf) ?: "", PENDING_AUTOMATIC) == 0;
}
