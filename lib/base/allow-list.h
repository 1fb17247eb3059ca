/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * allow-list - the text and JSON forms of a network's allow-lists (docs/allow-lists.md)
 *
 *	internet:443,except=203.0.113.0/24,host:5432,*.example.com:443,[2001:db8::1]:53/udp
 *
 * An entry is WHERE[:PORT[-PORT]][/PROTOCOL].  A port without a protocol is TCP; an entry with
 * neither covers all traffic.  "none" is the empty list, and "all" is no list.
 *
 * The JSON form is the value of the firewall plugin's keys "egress" and "ingress":
 *
 *	[{"to": "network"}, {"to": "internet", "protocol": "tcp", "port": 443}, {"cidr": "10.0.0.0/8"}]
 *
 * An ingress list has "from" in place of "to".  The first rule stands for the network's own
 * containers, which every allow-list allows.  It tells the list from a plain ACL (lib/firewall/lists/acl.h).
 *
 * These functions make no system calls.
 */
#ifndef ALLOW_LIST_H
#define ALLOW_LIST_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;

#define ALLOW_MAX_ENTRIES  256
#define ALLOW_MAX_NAMES	   128 /* of the entries */
#define ALLOW_NAME_MAX	   253 /* RFC 1035 */
#define ALLOW_ENTRY_STRLEN 280 /* any entry as text, and its NUL */

#define ALLOW_LAN_PREFIX "lan=" /* of a name with allows_lan_addrs_of_name */

enum allow_direction { ALLOW_EGRESS, ALLOW_INGRESS };

enum allow_kind {
	ALLOW_CIDR,
	ALLOW_EXCEPT, /* refuses a CIDR, whatever the other entries allow */
	ALLOW_ANY,    /* ingress only; the rest are egress only, except ALLOW_DEV */
	ALLOW_INTERNET,
	ALLOW_LAN,
	ALLOW_HOST,
	ALLOW_DNS,
	ALLOW_DEV,
	ALLOW_NAME,
};

struct allow_entry {
	enum allow_kind kind;
	struct ip_net cidr; /* ALLOW_CIDR, ALLOW_EXCEPT */
	/* ALLOW_DEV: the interface.  ALLOW_NAME: lower case, no final dot, maybe with "*." first. */
	char name[ALLOW_NAME_MAX + 1];
	uint8_t protocol; /* IPPROTO_TCP, _UDP, _SCTP or _ICMP (of either family); 0: all */
	uint16_t first_port, last_port; /* 0, 0: all */
	bool allows_lan_addrs_of_name; /* ALLOW_NAME: it allows the name's "lan" addresses, not its "internet" ones */
};

/* A zeroed struct is "all". */
struct allow_list {
	bool restricts_traffic; /* false: "all" */
	struct allow_entry *entries;
	size_t count, capacity;
};

void allow_list_clear(struct allow_list *list);

/**
 * allow_list_parse() - parse entries between commas, white space and # comments
 * @ret: allow_list_clear() frees it; it keeps the order of @text, without duplicates
 *
 * Return: 0; -EINVAL for an empty text, a bad entry, "none" or "all" beside other entries, or a list
 * past its limits.  The message names the entry, but not the option.
 */
int allow_list_parse(const char *text, enum allow_direction direction, struct allow_list *ret,
		     struct err *e);

/* Parse one entry.  Return: 0 or -EINVAL. */
int allow_entry_parse(const char *text, enum allow_direction direction, struct allow_entry *ret,
		      struct err *e);

/* The canonical text, which is equal for entries with the same meaning.  Return: @buf. */
const char *allow_entry_format(const struct allow_entry *entry, char buf[ALLOW_ENTRY_STRLEN]);

/* The canonical entries with commas between them, "none" or "all".  The caller frees it. */
char *allow_list_format(const struct allow_list *list);

/* Append an entry unless the list has it; "all" becomes a list.  Return: 0, or -EINVAL at a limit. */
int allow_list_add(struct allow_list *list, const struct allow_entry *entry, struct err *e);

/* Return: whether the list had the entry. */
bool allow_list_remove(struct allow_list *list, const struct allow_entry *entry);

bool allow_list_has_kind(const struct allow_list *list, enum allow_kind kind);

bool allow_list_has_lan_names(const struct allow_list *list);

/* Return: a new reference, or NULL for "all". */
json_t *allow_list_to_json(const struct allow_list *list, enum allow_direction direction);

/* Whether a rule of @rules has the key "to" or "from".  If not, they are a plain ACL. */
bool allow_json_has_keywords(const json_t *rules);

/**
 * allow_list_from_json() - the inverse of allow_list_to_json()
 * @rules: NULL is "all"
 *
 * Return: 0; -EINVAL for a bad rule, an unknown key, or a list past its limits.
 */
int allow_list_from_json(const json_t *rules, enum allow_direction direction,
			 struct allow_list *ret, struct err *e);

/* Whether @list is known to allow nothing that @bound refuses.  Neither may be "all". */
bool allow_list_is_within(const struct allow_list *list, const struct allow_list *bound);

/* Whether every name may be resolved: without a list, or with "dns" or an "internet" entry. */
bool allow_list_resolves_all(const struct allow_list *list);

/* Whether @list has a dev= entry for the interface @name, with any ports. */
bool allow_list_has_device(const struct allow_list *list, const char *name);

/* Whether @list has dev= entries, and no other but "dns". */
bool allow_list_has_only_devices(const struct allow_list *list);

/* Whether @list has dev= entries, and neither "internet" nor a plain name, so it needs a tunnel. */
bool allow_list_relies_on_devices(const struct allow_list *list);

/* The interfaces of the dev= entries, with commas between them.  The caller frees it; NULL: none. */
char *allow_list_format_devices(const struct allow_list *list);

/*
 * Whether an ALLOW_NAME entry covers @name, which is in any case and has no final dot.
 * "*.example.com" covers the names below example.com at any depth, but not example.com itself.
 */
bool allow_entry_matches_name(const struct allow_entry *entry, const char *name);

/* Whether the entry's protocol and ports cover @protocol (IPPROTO_*) and @port. */
bool allow_entry_matches_port(const struct allow_entry *entry, uint8_t protocol, uint16_t port);

/* What an address is by its prefix alone. */
enum allow_scope {
	ALLOW_SCOPE_PUBLIC,  /* "internet", unless it is on a link of this host or is this host */
	ALLOW_SCOPE_PRIVATE, /* "lan", unless it is this host */
	ALLOW_SCOPE_SPECIAL, /* neither: link-local, loopback, multicast, reserved, metadata */
};

struct allow_prefix {
	const char *cidr;
	enum allow_scope scope;
};

/* The first prefix that contains an address decides; the last of each family is its /0. */
extern const struct allow_prefix allow_prefixes[];
extern const size_t allow_n_prefixes;

enum allow_scope allow_get_scope(const struct ip_addr *ip);

/*
 * Whether the set of a name takes @ip.  That of a lan= entry also takes public addresses, which its
 * rule allows only on a link of this host.
 */
bool allow_name_set_takes(bool is_lan, const struct ip_addr *ip);

/*
 * The nftables objects of a network's lists are in table inet heddle, and their names begin with
 * "allow_", twelve digits of the network's ID, and "_".
 */
#define ALLOW_OBJECT_STRLEN 48

/* The name of a network's chain or set.  Return: @buf. */
const char *allow_object_name(const char *network, const char *suffix,
			      char buf[ALLOW_OBJECT_STRLEN]);

/*
 * The set of @family's addresses that an ALLOW_NAME entry has resolved to.  Its key is the address.
 * It exists as long as the entry does, so other changes of the list keep its elements.  The suffix
 * is "name_HASH_4" or "name_HASH_6", and begins with "lname" for a lan= entry.
 */
#define ALLOW_NAME_SET_SIZE	 4096
#define ALLOW_NAME_SET_TIMEOUT_S 3600
const char *allow_name_set(const char *network, const struct allow_entry *entry, uint8_t family,
			   char buf[ALLOW_OBJECT_STRLEN]);

#endif
