/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-settings - sysctls of the host that heddle changes, and their previous values
 *
 * host-settings.inc lists them.  A change is recorded in HOST_SETTINGS_FILE before it is made, one
 * line for each setting:
 *
 *	BOOT-ID NETNS IFINDEX NAME PREVIOUS VALUE
 *
 * A setting is restored only if it was recorded in this boot and network namespace, and still holds
 * heddle's value.  Devices that heddle names itself need no record: their settings go with them.
 * Where no record can be written, the change is still made, and stays.
 */
#ifndef HOST_SETTINGS_H
#define HOST_SETTINGS_H

#include <sys/types.h>

#include "lib/base/lock.h"
#include "lib/base/well-known-paths.h"

#define HOST_SETTINGS_FILE CNI_RUN_DIR "/heddle.settings"

struct err;

/* When a setting is restored. */
enum host_restore {
	RESTORE_WITH_NETWORK,	 /* the network is removed from the interface */
	RESTORE_WITH_FORWARDING, /* forwarding is turned off, at the package's removal */
	RESTORE_WITH_USE,	 /* its last container or service is removed */
	RESTORE_WITH_PACKAGE,
};

enum host_setting {
#define SETTING(name, ...) SETTING_##name,
#define RULE(...)
#include "lib/kernel/host-settings.inc"
#undef SETTING
#undef RULE
};

/*
 * Record that a setting is about to get @value by other means than host_setting_set(): by netlink, or
 * as a side effect of another one.  @ifname: NULL for a global setting.
 */
void host_setting_record(enum host_setting id, const char *ifname, const char *value);

/* Record a setting and change it.  @value: a small integer.  Return: as sysctl_set(). */
int host_setting_set(enum host_setting id, const char *ifname, const char *value, struct err *e);

/* As host_setting_set(), for a mandatory setting.  Return: as sysctl_set_required(). */
int host_setting_require(enum host_setting id, const char *ifname, const char *value,
			 struct err *e);

/* Whether heddle has changed this setting in this boot, and not restored it. */
bool host_setting_is_recorded(enum host_setting id, const char *ifname);

/* Restore one setting on all interfaces that have a record.  Return: 0, or the errno of a write. */
int host_setting_restore(enum host_setting id, struct err *e);

/*
 * Restore the settings of RESTORE_WITH_NETWORK of an interface; NULL: of all.  Records of deleted
 * interfaces are dropped.  Return: 0, or the errno of a write; that record stays.
 */
int host_settings_restore_link(const char *ifname, struct err *e);

/* Let netd's group write records, too.  Return: 0 or a negative errno. */
int host_settings_allow_group(gid_t gid);

/*
 * Whether heddle generated this interface name: hb-bridge; hb- or hv- and 12 hex digits, for a bridge
 * and its VXLAN device; hv and 13 digits of base32, for a host-side veth.  A prefix alone says nothing.
 */
bool is_heddle_ifname(const char *ifname);

#endif
