/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * kernel-table-limits - the kernel's tables that fill up first on a host with many containers; see doctor.h
 *
 * Source: the kernel's ip-sysctl.rst (neigh/default/gc_thresh3) and nf_conntrack-sysctl.rst.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>

#include "cli/doctor/doctor.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/kernel/sysctl.h"

/* The host's entry for the container, and the container's for its gateway.  Peers come on top. */
#define NEIGHBOURS_PER_ATTACHMENT 2
#define TABLE_FULLS_COLUMN	  12 /* of /proc/net/stat/arp_cache, counted from 0 */

/* Return: 0 if this network namespace does not have the setting. */
static long long read_sysctl_number(const char *path)
{
	char text[32];

	return sysctl_get(text, sizeof(text), "%s", path) < 0 ? 0 : strtoll(text, NULL, 10);
}

static bool is_nearly_full(long long used, long long limit)
{
	return limit > 0 && used * 10 >= limit * 9;
}

/*
 * Whether the table has refused an entry since boot, and is nearly full now.  Its size alone proves
 * nothing: permanent entries, such as those of overlay networks, do not count against the limit.
 */
static bool has_kernel_table_overflowed(const char *stat_file, long long limit)
{
	FILE *f = fopen(stat_file, "re");
	long long entries = 0, refusals = 0;
	char line[256];

	/* A heading, and a line of hexadecimal numbers for each CPU. */
	for (int row = 0; f && fgets(line, sizeof(line), f); row++) {
		char *pos = line;

		if (row == 0)
			continue;
		entries = strtoll(pos, &pos, 16);
		for (int column = 1; column < TABLE_FULLS_COLUMN; column++)
			(void)strtoll(pos, &pos, 16);
		refusals += strtoll(pos, NULL, 16);
	}
	if (f)
		fclose(f);

	return refusals > 0 && is_nearly_full(entries, limit);
}

static long long count_attachments_by_family(const struct attachment_inventory *inv, uint8_t family)
{
	long long n = 0;

	for (size_t i = 0; i < inv->n_endpoints; i++) {
		bool has_family = false;

		for (size_t k = 0; k < inv->endpoints[i]->n_ips; k++)
			has_family |= inv->endpoints[i]->ips[k].addr.family == family;
		n += has_family && inv->endpoints[i]->state == INVENTORY_ALIVE &&
		     inventory_is_endpoint_listed(inv->endpoints[i]);
	}

	return n;
}

/* All network namespaces share one neighbour table; only the initial one shows its limit. */
static void check_neighbour_table_limit(struct doctor *d, uint8_t family)
{
	const bool v4 = family == AF_INET;
	const char *const name = v4 ? "ipv4" : "ipv6";
	const long long limit = read_sysctl_number(v4 ? "net/ipv4/neigh/default/gc_thresh3"
						      : "net/ipv6/neigh/default/gc_thresh3");
	const long long attachments = count_attachments_by_family(&d->inventory, family);
	const long long needed = attachments * NEIGHBOURS_PER_ATTACHMENT;
	const long long advised = 4 * (needed > limit ? needed : limit);

	if (has_kernel_table_overflowed(v4 ? "/proc/net/stat/arp_cache"
					   : "/proc/net/stat/ndisc_cache",
					limit))
		doctor_report(d, CAUSE_NEIGHBOURS_FULL, name, cause_arg_int(limit),
			      cause_arg_int(advised / 2), cause_arg_int(advised));
	else if (is_nearly_full(needed, limit))
		doctor_report(d, CAUSE_NEIGHBOURS_TIGHT, name, cause_arg_int(limit),
			      cause_arg_int(advised / 2), cause_arg_int(advised),
			      cause_arg_int(attachments), cause_arg_int(needed));
}

/* A user namespace has limits of its own, and the lower one applies.  @what: "instances" or "watches" */
static void report_inotify_limit(struct doctor *d, const char *what)
{
	AUTO_FREE char *host_path = xasprintf("fs/inotify/max_user_%s", what);
	AUTO_FREE char *userns_path = xasprintf("user/max_inotify_%s", what);
	const long long host_limit = read_sysctl_number(host_path),
			userns_limit = read_sysctl_number(userns_path);
	const long long limit = userns_limit < host_limit ? userns_limit : host_limit;

	doctor_report(d, CAUSE_INOTIFY_EXHAUSTED,
		      userns_limit < host_limit ? "user.max_inotify_" : "fs.inotify.max_user_",
		      what, cause_arg_int(limit), cause_arg_int(limit < 512 ? 1024 : 2 * limit));
}

static void check_inotify_limits(struct doctor *d)
{
	AUTO_FD int fd = inotify_init1(IN_CLOEXEC);

	if (fd < 0 && errno == EMFILE)
		report_inotify_limit(d, "instances");
	else if (fd >= 0 && inotify_add_watch(fd, "/", IN_DELETE_SELF) < 0 && errno == ENOSPC)
		report_inotify_limit(d, "watches");
}

int doctor_check_kernel_table_limits(struct doctor *d, struct err *)
{
	const long long count = read_sysctl_number("net/netfilter/nf_conntrack_count");
	const long long max = read_sysctl_number("net/netfilter/nf_conntrack_max");

	check_neighbour_table_limit(d, AF_INET);
	check_neighbour_table_limit(d, AF_INET6);
	check_inotify_limits(d);
	if (is_nearly_full(count, max))
		doctor_report(d, CAUSE_CONNTRACK_TIGHT, cause_arg_int(count), cause_arg_int(max),
			      cause_arg_int(2 * (count > max ? count : max)));

	return 0;
}
