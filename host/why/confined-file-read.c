/* SPDX-License-Identifier: GPL-2.0-or-later */
/* confined-file-read - see confined-file-read.h */
#include "host/why/confined-file-read.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "host/attachments/resolv-conf.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/ip.h"
#include "lib/base/memory.h"
#include "lib/kernel/proc-walk.h"

int confined_open_container_root(int netns, pid_t pid)
{
	AUTO_FREE pid_t *all = NULL;
	const size_t n = pid ? 1 : proc_list_netns_pids(netns, &all);
	const pid_t *pids = pid ? &pid : all;
	struct stat own_stat, process_stat;
	int root = -1;

	for (size_t i = 0; i < n && root < 0 && stat("/proc/self/ns/mnt", &own_stat) == 0; i++) {
		AUTO_FREE char *mounts = xasprintf("/proc/%d/ns/mnt", pids[i]);
		AUTO_FREE char *path = xasprintf("/proc/%d/root", pids[i]);

		if (stat(mounts, &process_stat) == 0 && process_stat.st_ino != own_stat.st_ino)
			root = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	}

	return root;
}

char *confined_read_container_file(int root, const char *path, size_t max_bytes)
{
	/* O_PATH first: opening a device can have side effects, and opening a FIFO blocks. */
	AUTO_FD int handle = open_in_container_root(root, path, O_PATH), fd = -1;
	AUTO_FREE char *by_handle = xasprintf("/proc/self/fd/%d", handle);
	char *text = NULL;
	struct stat st;

	if (handle < 0 || fstat(handle, &st) < 0 || !S_ISREG(st.st_mode) ||
	    (size_t)st.st_size > max_bytes)
		return NULL;
	/* Files of /proc have the size 0, and reading some consumes them. */
	if (st.st_size == 0)
		return xstrdup("");
	fd = open(by_handle, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	return fd >= 0 && file_read(fd, max_bytes, &text, NULL) >= 0 ? text : NULL;
}

size_t confined_parse_nameservers(char *text, struct ip_addr ret[CONFINED_SERVERS])
{
	char *line, *word;
	size_t n = 0;

	while (n < CONFINED_SERVERS && (line = strsep(&text, "\n"))) {
		word = strtok(line, " \t\r");
		if (word && strcmp(word, "nameserver") == 0) {
			word = strtok(NULL, " \t\r%#;");
			if (word && ip_parse(word, &ret[n]) == 0)
				n++;
		}
	}

	return n;
}

struct ip_addr confined_parse_hosts_entry(char *text, const char *name)
{
	struct ip_addr address = { 0 };
	char *line, *word, *ip;

	while ((line = strsep(&text, "\n")) && !ip_is_set(&address)) {
		line[strcspn(line, "#")] = '\0';
		ip = strtok(line, " \t\r");
		while (ip && (word = strtok(NULL, " \t\r")))
			if (strcasecmp(word, name) == 0)
				(void)ip_parse(ip, &address);
	}

	return address;
}

int confined_run_in_child(void (*fill)(const void *ctx, void *result), const void *ctx,
			  void *result, size_t size, int timeout_ms)
{
	struct pollfd reader = { .events = POLLIN };
	int ends[2], r;
	pid_t child;

	if (pipe2(ends, O_CLOEXEC) < 0)
		return -errno;
	child = fork();
	if (child == 0) {
		/* If it blocks, it must not keep the reader of this command's output waiting. */
		close(STDOUT_FILENO);
		close(STDERR_FILENO);
		fill(ctx, result);
		_exit(write(ends[1], result, size) != (ssize_t)size);
	}
	r = child < 0 ? -errno : 0;
	close(ends[1]);
	reader.fd = ends[0];
	if (r == 0 &&
	    (poll(&reader, 1, timeout_ms) <= 0 || read(ends[0], result, size) != (ssize_t)size)) {
		/* No wait: it may end only when the file system responds. */
		(void)kill(child, SIGKILL);
		r = -ETIMEDOUT;
	} else if (r == 0) {
		(void)waitpid(child, NULL, 0);
	}
	close(ends[0]);

	return r;
}
