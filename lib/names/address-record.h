/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * address-record - the addresses that names have resolved to on a network with an egress list
 *
 * The kernel's sets end with a flush, and with a change of their entry.  They are filled again from
 * this record (lib/firewall/lists/name-sets.h), which also tells the name of an open connection.  It
 * lies beside the lookup log, and lasts as long.  heddle-names adds what lookups return, and repair
 * adds what connections have renewed.
 *
 * The file has one hash table of ADDRESS_RECORD_SLOTS pairs for each enum address_source, so names that
 * a container chooses cannot evict those of the list.  A new pair replaces the one of its bucket that
 * expires first.  Writers take no lock: of two pairs that choose one slot at once, one is lost until
 * it is added again.
 */
#ifndef NAMES_ADDRESS_RECORD_H
#define NAMES_ADDRESS_RECORD_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/allow-list.h"

struct err;

#define ADDRESS_RECORD_SLOTS 4096

enum address_source {
	ADDRESS_OF_ENTRY,    /* the name is that of an entry */
	ADDRESS_OF_WILDCARD, /* the same, and it begins with "*." */
	ADDRESS_OF_LOOKUP,   /* any other name that was looked up */
	ADDRESS_SOURCES
};

struct named_address {
	int64_t expires_at_s; /* by address_record_now(); an expired pair still names its address */
	struct ip_addr ip;
	char name[ALLOW_NAME_MAX + 1];
};

struct address_record {
	struct named_address *items; /* owned; sorted by address, and then the latest first */
	size_t count;
};

/* Seconds of the monotonic clock, which the kernel's timeouts follow too. */
int64_t address_record_now(void);

/* Create a network's record unless it exists.  Return: 0 or a negative errno. */
int address_record_create(const char *network, struct err *e);

void address_record_remove(const char *network);

/* For address_record_add(), by file_broker_open().  Return: a descriptor, or -1 with errno. */
int address_record_open(const char *network);

/*
 * Store that @name has @ip until @expires_at_s, unless a later time is stored or no set takes @ip.
 * @is_allow_list_entry: @name is that of an entry of the list.  A failure loses the pair, and is
 * not reported.
 */
void address_record_add(int fd, const char *name, bool is_allow_list_entry,
			const struct ip_addr *ip, int64_t expires_at_s);

/**
 * address_record_read() - all valid pairs of a network
 * @ret: address_record_clear() frees it.
 *
 * Return: 0, also without a record; or a negative errno, such as -EACCES for a user other than root.
 */
int address_record_read(const char *network, struct address_record *ret, struct err *e);
void address_record_clear(struct address_record *record);

/* Return: the latest pair with @ip whose name @entry covers, borrowed; or NULL. */
const struct named_address *address_record_find(const struct address_record *record,
						const struct allow_entry *entry,
						const struct ip_addr *ip);

#endif
