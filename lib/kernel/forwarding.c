/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forwarding - see forwarding.h. */
#include "lib/kernel/forwarding.h"

#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/kernel/forwarding-handshake.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/sysctl.h"

#define VALUE_SIZE	 12
#define ACCEPT_REDIRECTS "net/ipv4/conf/all/accept_redirects"
#define DEFAULT_IPV6	 "net/ipv6/conf/default/forwarding"
#define FORCE_IPV6	 "net/ipv6/conf/%s/force_forwarding" /* since Linux 6.17 */

/* Settings that a write to the global one would overwrite. */
struct saved_settings {
	struct {
		char path[SYSCTL_NAME_SIZE], value[VALUE_SIZE];
		char ifname[IFNAMSIZ]; /* empty for a global setting */
	} *list;
	size_t count, capacity;
};

static void saved_sysctls_clear(struct saved_settings *saved)
{
	free(saved->list);
}

static void save_sysctl(struct saved_settings *saved, const char *ifname, const char *path,
			const char *value)
{
	saved->list = array_grow(saved->list, saved->count, &saved->capacity, sizeof(*saved->list));
	snprintf(saved->list[saved->count].ifname, IFNAMSIZ, "%.15s", ifname);
	snprintf(saved->list[saved->count].path, SYSCTL_NAME_SIZE, "%s", path);
	snprintf(saved->list[saved->count++].value, VALUE_SIZE, "%s", value);
}

/* Saves @key of each interface, and the default for new ones, where someone else has turned it on. */
static void save_interface_sysctls(struct saved_settings *saved, uint8_t family, const char *key)
{
	const char *ip = family == AF_INET ? "ipv4" : "ipv6";
	AUTO_FREE char *conf = xasprintf("/proc/sys/net/%s/conf", ip);
	AUTO_DIR DIR *dir = opendir(conf);
	const struct dirent *entry;

	while (dir && (entry = readdir(dir))) {
		char path[SYSCTL_NAME_SIZE], value[VALUE_SIZE];

		snprintf(path, sizeof(path), "net/%s/conf/%.15s/%s", ip, entry->d_name, key);
		if (strcmp(entry->d_name, "all") != 0 &&
		    sysctl_get(value, sizeof(value), "%s", path) == 0 && strcmp(value, "0") != 0 &&
		    strcmp(value, FORWARDING_BY_HEDDLE) != 0)
			save_sysctl(saved, entry->d_name, path, value);
	}
}

/* An interface may be gone by now. */
static void restore_saved_sysctls(const struct saved_settings *saved)
{
	for (size_t i = 0; i < saved->count; i++)
		(void)sysctl_set(saved->list[i].value, NULL, "%s", saved->list[i].path);
}

static const char *global_forwarding_path(uint8_t family)
{
	return family == AF_INET ? "net/ipv4/ip_forward" : "net/ipv6/conf/all/forwarding";
}

bool forwarding_is_by_heddle(uint8_t family)
{
	return sysctl_equals(FORWARDING_BY_HEDDLE, "%s", global_forwarding_path(family));
}

bool forwarding_is_off(uint8_t family)
{
	return sysctl_equals("0", "%s", global_forwarding_path(family));
}

static bool link_forwarding_equals(uint8_t family, const char *ifname, const char *value)
{
	return sysctl_equals(value, "net/%s/conf/%s/forwarding",
			     family == AF_INET ? "ipv4" : "ipv6", ifname);
}

static enum host_setting kept_forwarding_setting(uint8_t family)
{
	return family == AF_INET ? SETTING_KEPT_FORWARD : SETTING_KEPT_FORWARD6;
}

static bool has_force_forwarding(uint8_t family, const char *ifname)
{
	return family == AF_INET6 && sysctl_equals("1", FORCE_IPV6, ifname);
}

bool forwarding_is_side_effect(uint8_t family, const char *ifname)
{
	return (link_forwarding_equals(family, ifname, FORWARDING_BY_HEDDLE) ||
		(family == AF_INET6 && link_forwarding_equals(family, ifname, "0"))) &&
	       !has_force_forwarding(family, ifname);
}

bool forwarding_will_be_side_effect(uint8_t family, const char *ifname)
{
	return forwarding_is_side_effect(family, ifname) ||
	       (family == AF_INET && link_forwarding_equals(family, ifname, "0"));
}

bool forwarding_was_preexisting(uint8_t family, const char *ifname)
{
	if (link_forwarding_equals(family, ifname, "1"))
		return host_setting_is_recorded(kept_forwarding_setting(family), ifname);
	return has_force_forwarding(family, ifname);
}

/*
 * Has the transit filter installed, which reads the records of the interfaces in @saved, and turns
 * forwarding on.  A failed handshake is no error: containers must also start without a watcher.
 */
static int write_global_forwarding(uint8_t family, const char *ifname,
				   const struct saved_settings *saved, struct err *e)
{
	AUTO_FD int handshake = forwarding_handshake_begin(family, ifname);
	int r;

	(void)handshake; /* open until the sysctls are written */
	/* dockerd may have written its 1 meanwhile, or another ADD its 2. */
	if (sysctl_equals("1", "%s", global_forwarding_path(family)) ||
	    forwarding_is_by_heddle(family))
		return 0;
	r = sysctl_set_required(FORWARDING_BY_HEDDLE, e, "%s", global_forwarding_path(family));
	restore_saved_sysctls(saved);

	return r;
}

/*
 * The value 2 needs no record: it only ever replaces 0.  @ifname: the interface towards containers.
 */
static int enable_global_forwarding(uint8_t family, const char *ifname, struct err *e)
{
	AUTO(saved_sysctls_clear) struct saved_settings saved = { 0 };
	int r;

	if (family == AF_INET) {
		host_setting_record(SETTING_ACCEPT_REDIRECTS, NULL, "0");
	} else {
		r = uplink_keep_accept_ra(e);
		if (r < 0)
			return r;
	}
	save_interface_sysctls(&saved, family, "forwarding");
	for (size_t i = 0; i < saved.count; i++)
		if (strcmp(saved.list[i].ifname, ifname) != 0)
			host_setting_record(kept_forwarding_setting(family), saved.list[i].ifname,
					    FORWARDING_BY_HEDDLE);
	/* New interfaces stay hosts, so that a late uplink accepts router advertisements. */
	if (family == AF_INET6 && sysctl_equals("0", DEFAULT_IPV6))
		save_sysctl(&saved, "", DEFAULT_IPV6, "0");

	return write_global_forwarding(family, ifname, &saved, e);
}

int forwarding_enable(uint8_t family, const char *ifname, struct err *e)
{
	char current[VALUE_SIZE];
	int r = sysctl_get(current, sizeof(current), "%s", global_forwarding_path(family));

	if (r < 0)
		return err_sys(e, -r, "read /proc/sys/%s", global_forwarding_path(family));
	if (strcmp(current, "0") == 0) {
		r = enable_global_forwarding(family, ifname, e);
		if (r < 0)
			return r;
	}
	if (family == AF_INET)
		return host_setting_require(SETTING_LINK_FORWARD, ifname, "1", e);
	if (link_forwarding_equals(family, ifname, "1"))
		return 0;
	/* This write, too, deletes the advertised default routes of all interfaces. */
	if (strcmp(current, FORWARDING_BY_HEDDLE) == 0) {
		r = uplink_keep_accept_ra(e);
		if (r < 0)
			return r;
	}

	return host_setting_require(SETTING_LINK_FORWARD6, ifname, "1", e);
}

int forwarding_enable_from(const char *ifname, struct err *e)
{
	if (sysctl_set_required("1", NULL, FORCE_IPV6, ifname) == 0)
		return 0;
	return forwarding_enable(AF_INET6, ifname, e);
}

int forwarding_restore(uint8_t family, struct err *e)
{
	AUTO(saved_sysctls_clear) struct saved_settings saved = { 0 };
	char redirects[VALUE_SIZE];
	int r;

	if (!forwarding_is_by_heddle(family))
		return 0;
	save_interface_sysctls(&saved, family, "forwarding");
	if (family == AF_INET6)
		save_interface_sysctls(&saved, family, "force_forwarding"); /* since Linux 6.17 */
	else if (sysctl_get(redirects, sizeof(redirects), ACCEPT_REDIRECTS) == 0)
		save_sysctl(&saved, "", ACCEPT_REDIRECTS, redirects);
	r = sysctl_set_required("0", e, "%s", global_forwarding_path(family));
	restore_saved_sysctls(&saved);
	if (r == 0)
		r = host_setting_restore(family == AF_INET ? SETTING_ACCEPT_REDIRECTS
							   : SETTING_UPLINK_ACCEPT_RA,
					 e);
	if (r == 0)
		r = host_setting_restore(kept_forwarding_setting(family), e);

	return r < 0 ? r : 1;
}
