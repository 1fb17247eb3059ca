/* SPDX-License-Identifier: GPL-2.0-or-later */
/* withdrawal - see withdrawal.h */
#include "lib/host-access/withdrawal.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/host-access/device.h"
#include "lib/base/err.h"

/* Return: the record's path, owned by the caller.  Nested hosts may share this /run. */
static char *format_path(const char *ifname)
{
	return xasprintf(CNI_RUN_DIR "/heddle.withdrawn-%llu-%s", (unsigned long long)own_netns(),
			 ifname);
}

void withdrawal_set(const char *ifname, const struct err *conflict)
{
	AUTO_FREE char *path = format_path(ifname), *temp = xasprintf("%s.tmp", path);
	size_t len;

	if (!conflict) {
		(void)unlink(path);
		return;
	}
	len = (size_t)err_measure_cause(conflict);
	if (file_make_dirs(CNI_RUN_DIR, 0755) == 0)
		(void)file_replace(AT_FDCWD,
				   &(struct file_new){ path, temp, conflict->msg, len, 0644 });
}

time_t withdrawal_find(const struct host_access *a, char reason[WITHDRAWAL_REASON_SIZE])
{
	AUTO_FREE char *path = NULL, *address = NULL;
	AUTO_FD int fd = -1;
	char name[IFNAMSIZ];
	struct ip_addr ip;
	struct stat st;
	ssize_t len;

	host_access_format_ifname(a->network, name);
	path = format_path(name);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0 || fstat(fd, &st) < 0)
		return 0;
	len = read(fd, reason, WITHDRAWAL_REASON_SIZE - 1);
	if (len < 0)
		return 0;
	reason[len] = '\0';
	address = xstrndup(reason, strcspn(reason, " "));

	if (ip_parse(address, &ip) == 0 && ip_equal(&ip, &a->addrs[ip.family == AF_INET6]))
		return st.st_mtime;
	return 0;
}
