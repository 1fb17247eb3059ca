/* SPDX-License-Identifier: GPL-2.0-or-later */
/* proc-walk - see proc-walk.h */
#include "lib/kernel/proc-walk.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/build-id.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"

pid_t proc_next_pid(DIR *proc)
{
	for (const struct dirent *entry; proc && (entry = readdir(proc));) {
		const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

		if (pid > 0)
			return pid;
	}

	return 0;
}

bool proc_is_link_to(pid_t pid, const char *link, const struct statx *file)
{
	struct statx st;
	char path[64];

	snprintf(path, sizeof(path), "/proc/%d/%s", pid, link);

	return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_INO, &st) == 0 &&
	       st.stx_ino == file->stx_ino && st.stx_dev_major == file->stx_dev_major &&
	       st.stx_dev_minor == file->stx_dev_minor;
}

const char *proc_find_cmdline_option(const char *args, size_t len, const char *option)
{
	const char *end = args + len;

	for (const char *at = args; at < end; at += strlen(at) + 1)
		if (strcmp(at, option) == 0 && at + strlen(at) + 1 < end)
			return at + strlen(at) + 1;

	return "";
}

static bool has_helper_name(pid_t pid)
{
	char name[32];

	file_read_proc(pid, "comm", name, sizeof(name));

	return strcmp(name, PROC_NAME_RESOLVER "\n") == 0 ||
	       strcmp(name, PROC_NAME_DHCP_CLIENT "\n") == 0 ||
	       strcmp(name, PROC_NAME_DHCP_LEASE "\n") == 0;
}

/*
 * Any process can take a helper's name, so the program's ELF note decides.  The name and the PID
 * namespace come first, because opening a container's program waits for its file system.
 */
static bool is_heddle_helper(pid_t pid)
{
	AUTO_FD int fd = -1;
	struct statx pid_ns;
	char path[64];

	if (!has_helper_name(pid) ||
	    statx(AT_FDCWD, "/proc/self/ns/pid", 0, STATX_INO, &pid_ns) < 0 ||
	    !proc_is_link_to(pid, "ns/pid", &pid_ns))
		return false;
	snprintf(path, sizeof(path), "/proc/%d/exe", pid);
	fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd >= 0 && is_heddle_binary(fd);
}

size_t proc_list_netns_pids(int netns, pid_t **ret)
{
	struct statx net;
	AUTO_DIR DIR *proc = NULL;
	size_t n = 0, capacity = 0;

	if (statx(netns, "", AT_EMPTY_PATH, STATX_INO, &net) == 0)
		proc = opendir("/proc");
	*ret = NULL;
	for (pid_t pid; (pid = proc_next_pid(proc));) {
		if (!proc_is_link_to(pid, "ns/net", &net) || is_heddle_helper(pid))
			continue;
		*ret = array_grow(*ret, n, &capacity, sizeof(**ret));
		(*ret)[n++] = pid;
	}

	return n;
}
