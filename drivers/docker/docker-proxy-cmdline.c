/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * docker-proxy-cmdline - read reserved ports from docker-proxy's command line; see sandbox.h
 *
 * Any user can start a process with that name and any arguments.  One is trusted only if it and its
 * parent, dockerd, run with the real UID 0 in this host's network and PID namespaces.
 */
#include <dirent.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/proc-walk.h"
#include "lib/kernel/sysctl.h"
#include "drivers/docker/sandbox.h"

static bool shares_namespace(int pid, const char *kind)
{
	AUTO_FREE char *its_path = xasprintf("/proc/%d/ns/%s", pid, kind);
	AUTO_FREE char *our_path = xasprintf("/proc/self/ns/%s", kind);
	struct stat a, b;

	return stat(its_path, &a) == 0 && stat(our_path, &b) == 0 && a.st_ino == b.st_ino;
}

/*
 * @comm: including its newline.  Return: the parent of @pid if that is a root process called @comm,
 *   else 0.
 */
static int get_trusted_parent_pid(int pid, const char *comm)
{
	char text[2048];
	const char *uid, *parent;

	if (!file_read_proc(pid, "comm", text, sizeof(text)) || strcmp(text, comm) != 0 ||
	    !file_read_proc(pid, "status", text, sizeof(text)))
		return 0;
	uid = strstr(text, "\nUid:\t");
	parent = strstr(text, "\nPPid:\t");
	if (!uid || !parent || strncmp(uid, "\nUid:\t0\t", 8) != 0 ||
	    !shares_namespace(pid, "net") || !shares_namespace(pid, "pid"))
		return 0;

	/* A dockerd that is the first process of a container has no parent. */
	return atoi(parent + 7) ?: pid;
}

static uint16_t parse_port(const char *text)
{
	const long n = strtol(text, NULL, 10);

	return n > 0 && n <= UINT16_MAX ? (uint16_t)n : 0;
}

/* Parse the values of a proxy's options.  Return: false if one is invalid. */
static bool parse_binding(const char *proto, const char *host_ip, const char *host_port,
			  const char *port, struct port_mapping *ret)
{
	static const uint8_t protocols[] = { IPPROTO_TCP, IPPROTO_UDP, IPPROTO_SCTP };

	*ret = (struct port_mapping){ .host_port = parse_port(host_port),
				      .container_port = parse_port(port) };
	for (size_t i = 0; i < ARRAY_SIZE(protocols); i++)
		if (strcmp(proto, portmappings_proto_name(protocols[i])) == 0)
			ret->proto = protocols[i];

	return ret->proto && ret->host_port && ret->container_port &&
	       ip_parse(host_ip, &ret->host_ip) == 0;
}

int docker_proxy_get_last_pid(void)
{
	char text[16];

	return sysctl_get(text, sizeof(text), "kernel/ns_last_pid") == 0 ? atoi(text) : 0;
}

size_t docker_proxy_find_ports(const struct strlist *addresses, int after_pid,
			       struct port_mapping **ret)
{
	const int last_pid = after_pid ? docker_proxy_get_last_pid() : 0;
	const bool has_wrapped = last_pid < after_pid;
	AUTO_DIR DIR *proc = opendir("/proc");
	size_t n = 0, capacity = 0;
	int dockerd = 0;
	char args[1024];

	*ret = NULL;
	/* /proc lists processes in order, each at an offset that is a little above its PID. */
	if (proc && last_pid && !has_wrapped)
		seekdir(proc, after_pid);
	for (pid_t pid; (pid = proc_next_pid(proc));) {
		const bool is_new = !last_pid || (has_wrapped ? pid > after_pid || pid <= last_pid
							      : pid > after_pid);
		int parent;
		size_t len;

		if (last_pid && !has_wrapped && pid > last_pid)
			break;
		parent = is_new ? get_trusted_parent_pid(pid, "docker-proxy\n") : 0;
		if (!parent || (parent != dockerd && !get_trusted_parent_pid(parent, "dockerd\n")))
			continue;
		dockerd = parent;
		len = file_read_proc(pid, "cmdline", args, sizeof(args));
		if (!strlist_has(addresses, proc_find_cmdline_option(args, len, "-container-ip")))
			continue;
		*ret = array_grow(*ret, n, &capacity, sizeof(**ret));
		n += parse_binding(proc_find_cmdline_option(args, len, "-proto"),
				   proc_find_cmdline_option(args, len, "-host-ip"),
				   proc_find_cmdline_option(args, len, "-host-port"),
				   proc_find_cmdline_option(args, len, "-container-port"),
				   &(*ret)[n]);
	}

	return n;
}
