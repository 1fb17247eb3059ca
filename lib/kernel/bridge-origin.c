/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge-origin - see bridge-origin.h. */
#include "lib/kernel/bridge-origin.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "lib/base/mac.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/sysctl.h"

/*
 * The record of a foreign bridge is an empty file, so that an ADD reads it with one system call.  heddle's
 * bridges have random MACs, so the name matches none of them, even in another namespace or boot.
 */
#define RECORD_PREFIX	 CNI_RUN_DIR "/heddle.foreign-bridge."
#define RECORD_PATH_SIZE (sizeof(RECORD_PREFIX "-2147483648.") + MAC_STRLEN)

static const char *format_record_path(const struct link *bridge, char buf[RECORD_PATH_SIZE])
{
	char mac[MAC_STRLEN];

	snprintf(buf, RECORD_PATH_SIZE, RECORD_PREFIX "%d.%s", bridge->index,
		 mac_str(bridge->mac, mac));

	return buf;
}

void bridge_origin_record_foreign(const struct link *bridge)
{
	char path[RECORD_PATH_SIZE];
	int fd;

	if (is_heddle_ifname(bridge->name) || file_make_dirs(CNI_RUN_DIR, 0755) < 0)
		return;
	fd = open(format_record_path(bridge, path), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd >= 0)
		close(fd);
}

static bool has_dad(const char *ifname)
{
	char value[8];

	return sysctl_get(value, sizeof(value), "net/ipv6/conf/%s/accept_dad", ifname) >= 0 &&
	       strcmp(value, "0") != 0;
}

bool bridge_origin_is_heddle(const struct bridge_evidence *evidence)
{
	const struct link *link = evidence->link;
	char path[RECORD_PATH_SIZE];

	if (evidence->predates_network)
		return false;
	if (evidence->is_claimed_by_heddle)
		return true;
	if (!link)
		return is_heddle_ifname(evidence->name);
	if (is_heddle_ifname(link->name))
		return evidence->ignores_dad_and_ll_learn || link->no_linklocal_learn ||
		       *link->alias;
	if (!link->no_linklocal_learn)
		return false;
	if (evidence->ignores_dad_and_ll_learn)
		return !host_setting_is_recorded(SETTING_BRIDGE_ACCEPT_RA, link->name);

	return !has_dad(link->name) && access(format_record_path(link, path), F_OK) < 0;
}

/* bridge_ensure() sets arp_notify when it has pinned the bridge's MAC. */
bool bridge_is_set_up_by_heddle(const struct link *link)
{
	return strcmp(link->kind, "bridge") == 0 && link->arp_notify;
}
