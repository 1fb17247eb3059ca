/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * sysctl - read and write settings in /proc/sys
 *
 * /proc/sys/net shows the namespace of the thread that opens the file.
 *
 * Source: Documentation/networking/ip-sysctl.rst of the kernel.
 */
#ifndef SYSCTL_H
#define SYSCTL_H

#include <stddef.h>
#include <stdint.h>

#define SYSCTL_NAME_SIZE 64

struct link;
struct err;

/**
 * sysctl_set() - set an optional sysctl
 * @value:	text without a newline
 * @fmt:	path below /proc/sys: "net/ipv4/ip_forward"
 *
 * An unchanged value is not written again.  In a nested container /proc/sys is often
 * read-only: that is not an error, and the setting stays unchanged.
 *
 * Return: 0; -ENOENT if this kernel or namespace has no such setting; or another errno of open()
 * and write().
 */
int sysctl_set(const char *value, struct err *e, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

/* As sysctl_set(), for a mandatory setting.  Return: also -EROFS, -EACCES and -EPERM. */
int sysctl_set_required(const char *value, struct err *e, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

/* Whether a setting exists and has this value. */
bool sysctl_equals(const char *value, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/*
 * Read the first line of a setting into @ret, cut to @size - 1 bytes.
 * Return: 0, or the errno of open() and read().
 */
int sysctl_get(char *ret, size_t size, const char *fmt, ...) __attribute__((format(printf, 3, 4)));

/*
 * Make an interface accept packets whose source is local or routed elsewhere: set accept_local, and
 * relax rp_filter.  If "all" has a strict rp_filter, an interface can only override it with loose
 * mode.
 */
int sysctl_accept_local(const char *ifname, struct err *e);
/* Whether sysctl_accept_local() is in effect. */
bool sysctl_accepts_local(const char *ifname);

/*
 * Return: the name, in @buf, of the sysctl that disables forwarding for an interface; NULL if it
 * forwards.
 */
const char *sysctl_find_disabled_forwarding(uint8_t family, const char *ifname,
					    char buf[SYSCTL_NAME_SIZE]);

/*
 * ---- accept_ra of uplinks when IPv6 forwarding is enabled -----------------
 *
 * A host that forwards IPv6 ignores router advertisements and loses the routes learned from them,
 * unless accept_ra of the interface is 2.
 *
 * Source: the kernel's Documentation/networking/ip-sysctl.rst, accept_ra; ipv6_route of proc_net.
 */

/* Whether this interface has a default route learned from a router advertisement. */
bool uplink_has_ra_default_route(const char *ifname);

/* Whether an interface may be an uplink: an Ethernet NIC, bond, team, VLAN or VXLAN device. */
bool link_may_be_uplink(const struct link *link);

/**
 * uplink_keep_accept_ra() - set accept_ra to 2 on uplinks, before IPv6 forwarding is enabled
 *
 * Applies to interfaces with accept_ra 1 that have a default route from an RA, or are physical NICs
 * without a master.  Container interfaces and other tools' bridges are left alone.
 *
 * Return: 0 or a negative errno.
 */
int uplink_keep_accept_ra(struct err *e);

/*
 * ---- network sysctls by the keys used in CNI configs -----------------------
 *
 * /proc/sys/net shows the namespace of the thread that opens the file, so
 * reading and writing belong inside netns_run_inside().
 *
 * Source: sysctl(8) and sysctl.d(5) for the two spellings of a key.
 */

#define NETSYSCTL_PATH_SIZE 256

/**
 * netsysctl_key_to_path() - convert a sysctl key to a path
 * @key: "net.ipv4.conf.IFNAME.arp_filter", or the same with '/'.  Whichever of '.' and '/' comes
 *   first is the separator.  With '.', a '/' stands for a dot in a name:
 *   net.ipv4.conf.eth0/7.arp_filter
 * @ifname: replaces the first IFNAME
 * @ret: the path below /proc/sys
 *
 * Return: 0; -EINVAL if the path is outside net/, has a "." or ".." component, or is too long.
 */
int netsysctl_key_to_path(const char *key, const char *ifname, char ret[NETSYSCTL_PATH_SIZE]);

/**
 * netsysctl_read() - the value of a setting
 * @path:	from netsysctl_key_to_path()
 * @ret:	owned by the caller, without the newline at the end
 *
 * Return: 0; -ENOENT if this kernel or namespace has no such setting; -EACCES
 * for one that can only be written.
 */
int netsysctl_read(const char *path, char **ret, struct err *e);

/* Return: 0, -ENOENT, -EINVAL if the kernel refuses the value, -EROFS, … */
int netsysctl_write(const char *path, const char *value, struct err *e);

/* Whether two values are equal apart from white space; the kernel separates numbers with tabs. */
bool netsysctl_values_equal(const char *a, const char *b);

#endif
