/* SPDX-License-Identifier: GPL-2.0-or-later */
/* recent-addresses - see recent-addresses.h */
#include "host/users/recent-addresses.h"

#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"

#define FILE_SIZE  ((size_t)1 << 20) /* a longer file counts as empty */
#define LIFETIME_S 600

char *recent_addresses_read(const char *path)
{
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	char *text = NULL;

	return fd >= 0 && file_read(fd, FILE_SIZE, &text, NULL) == 0 ? text : xstrdup("");
}

long long recent_addresses_boot_seconds(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_BOOTTIME, &now);

	return now.tv_sec;
}

const char *recent_addresses_parse_line(const char *line)
{
	char *fields;
	long long recorded_s = strtoll(line, &fields, 10);

	if (*fields == ' ' && recent_addresses_boot_seconds() - recorded_s <= LIFETIME_S)
		return fields + 1;
	return NULL;
}

size_t recent_addresses_list(const char *network, struct ip_addr **ret)
{
	const size_t len = strlen(network);
	size_t n = 0, capacity = 0;
	glob_t files;

	*ret = NULL;
	if (glob(RECENT_ADDRESSES_PREFIX "[0-9]*", GLOB_NOSORT, NULL, &files) != 0)
		return 0;
	for (size_t i = 0; i < files.gl_pathc; i++) {
		AUTO_FREE char *text = recent_addresses_read(files.gl_pathv[i]);
		char *rest = text;

		for (const char *line; (line = strsep(&rest, "\n"));) {
			const char *fields = recent_addresses_parse_line(line);
			struct ip_addr ip;

			if (!fields || strncmp(fields, network, len) != 0 || fields[len] != ' ' ||
			    ip_parse(strrchr(fields, ' ') + 1, &ip) < 0)
				continue;
			*ret = array_grow(*ret, n, &capacity, sizeof(ip));
			(*ret)[n++] = ip;
		}
	}
	globfree(&files);

	return n;
}
