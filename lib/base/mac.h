/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mac - parse, format and classify Ethernet MAC addresses */
#ifndef MAC_H
#define MAC_H

#include <stdint.h>
#include <string.h>

/**
 * mac_parse() - parse a MAC address
 * @text: "02:00:5e:10:00:01", "02-00-5e-10-00-01" or "0200.5e10.0001", in either case
 *
 * Stricter than ether_aton(), which accepts single digits and trailing garbage.
 *
 * Return: 0, or -EINVAL.
 */
int mac_parse(const char *text, uint8_t ret[6]);

#define MAC_STRLEN 18 /* "02:00:5e:10:00:01" and its NUL */

/* Text of @mac in @buf.  Return: @buf. */
const char *mac_str(const uint8_t mac[6], char buf[MAC_STRLEN]);

/* Whether an interface can use @mac: it is neither multicast nor all zeros. */
static inline bool mac_is_unicast(const uint8_t mac[6])
{
	return !(mac[0] & 1) && memcmp(mac, "\0\0\0\0\0", 6) != 0;
}

#endif
