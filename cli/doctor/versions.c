/* SPDX-License-Identifier: GPL-2.0-or-later */
/* versions - find heddle's daemons on this host that still run an older build */
#include "cli/doctor/doctor.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/build-id.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/version.h"
#include "lib/kernel/proc-walk.h"

#define FIRST_USER_UID 1000 /* UID_MIN of login.defs(5) */
#define NOBODY_UID     65534

static const struct daemon {
	const char *comm;
	const char *argument; /* that the daemon has, unlike a short run of the same program */
	bool other_projects_use_name; /* other projects have a program of that name */
	bool reexecs_when_replaced;   /* it runs its program file again when that is replaced */
} daemons[] = {
	{ "heddle-docker" },
	{ "heddle-users" },
	{ "heddle", .argument = "--watch" },
	{ "netd", .other_projects_use_name = true },
	{ "dhcp", .argument = "daemon", .other_projects_use_name = true },
	{ "heddle-log", .reexecs_when_replaced = true },
	{ "heddle-names", .reexecs_when_replaced = true },
	{ "ports-keeper", .reexecs_when_replaced = true },
};

static bool has_argument(pid_t pid, const char *argument)
{
	char line[PATH_MAX];
	const size_t len = file_read_proc(pid, "cmdline", line, sizeof(line));

	for (size_t offset = 0; offset < len; offset += strlen(line + offset) + 1)
		if (strcmp(line + offset, argument) == 0)
			return true;

	return false;
}

static bool is_in_own_netns(pid_t pid)
{
	struct stat own_netns, pid_netns;
	char path[64];

	snprintf(path, sizeof(path), "/proc/%d/ns/net", pid);

	return stat("/proc/self/ns/net", &own_netns) == 0 && stat(path, &pid_netns) == 0 &&
	       own_netns.st_dev == pid_netns.st_dev && own_netns.st_ino == pid_netns.st_ino;
}

/* Whether the process has the UID of a person or of a rootless container.  Those can choose any name. */
static bool is_of_ordinary_user(pid_t pid)
{
	char status[1024];
	const char *line;
	unsigned int uid;

	file_read_proc(pid, "status", status, sizeof(status));
	line = strstr(status, "\nUid:");

	return line && sscanf(line, "\nUid: %u", &uid) == 1 && uid >= FIRST_USER_UID &&
	       uid != NOBODY_UID;
}

static const struct daemon *find_daemon(pid_t pid)
{
	char comm[32];

	file_read_proc(pid, "comm", comm, sizeof(comm));
	comm[strcspn(comm, "\n")] = '\0';
	for (size_t i = 0; i < ARRAY_SIZE(daemons); i++)
		if (strcmp(comm, daemons[i].comm) == 0 && is_in_own_netns(pid) &&
		    !is_of_ordinary_user(pid) &&
		    (!daemons[i].argument || has_argument(pid, daemons[i].argument)))
			return &daemons[i];

	return NULL;
}

/* Return: the name of heddle's systemd unit that has the process, in @buf; or NULL. */
static const char *find_unit(pid_t pid, char *buf, size_t size)
{
	char *unit, *end;

	file_read_proc(pid, "cgroup", buf, size);
	unit = strstr(buf, "/system.slice/heddle-");
	end = unit ? strstr(unit, ".service") : NULL;
	if (!end)
		return NULL;
	*end = '\0';

	return strrchr(unit, '/') + 1;
}

static void check_daemon(struct doctor *d, pid_t pid, const struct daemon *daemon)
{
	const struct version own_version = version_parse(heddle_version);
	char path[64], program[PATH_MAX] = "", cgroups[PATH_MAX], text[VERSION_STRLEN];
	const char *version, *unit;
	struct version running_version;
	AUTO_FD int fd = -1;
	char *deleted;
	bool is_old;

	snprintf(path, sizeof(path), "/proc/%d/exe", pid);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || readlink(path, program, sizeof(program) - 1) < 0)
		return;
	running_version = build_id_read_version(fd);
	deleted = strstr(program, " (deleted)");
	if (deleted)
		*deleted = '\0';
	/* Builds of shallow clones all have the distance 0, so only the replaced file shows their order. */
	is_old = version_cmp(&running_version, &own_version) < 0 ||
		 (deleted && running_version.commit != own_version.commit);
	if (!is_old || (daemon->other_projects_use_name && !is_heddle_binary(fd)))
		return;

	version = version_is_known(&running_version) ? version_format(&running_version, text)
						     : "unknown";
	if (!deleted) {
		doctor_report(d, CAUSE_OLD_PROGRAM, program, version, heddle_version);
		return;
	}
	if (daemon->reexecs_when_replaced) {
		doctor_report(d, CAUSE_OLD_HELPER, program, version, heddle_version);
		return;
	}
	unit = find_unit(pid, cgroups, sizeof(cgroups));
	if (unit)
		doctor_report(d, CAUSE_OLD_UNIT, unit, version, heddle_version);
	else
		doctor_report(d, CAUSE_OLD_PROCESS, program, version, heddle_version);
}

int doctor_check_versions(struct doctor *d, struct err *)
{
	AUTO_DIR DIR *proc = opendir("/proc");

	for (pid_t pid; (pid = proc_next_pid(proc));) {
		const struct daemon *daemon = find_daemon(pid);

		if (daemon)
			check_daemon(d, pid, daemon);
	}

	return 0;
}
