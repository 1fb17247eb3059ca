/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lookup-log - the outside names that containers have looked up on a network with an egress list
 *
 * It shows which names the list lacks, and which name a refused address belongs to.  A network is
 * logged if its list has names, or does not let all names resolve.  The plugin creates the file,
 * heddle-names writes it, and it stays until the network is removed or the host reboots.
 *
 * The file is a hash table of LOOKUP_LOG_RECORDS records, one per client and name.  A new record
 * replaces the oldest of its bucket, so no container can make the file grow.
 */
#ifndef NAMES_LOOKUP_LOG_H
#define NAMES_LOOKUP_LOG_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;

#define LOOKUP_LOG_RECORDS   1024
#define LOOKUP_LOG_ADDRESSES 16 /* per record */

struct lookup_record {
	int64_t time_s;		   /* of the last lookup, in seconds since 1970 */
	struct ip_addr client;	   /* the container's first address on the network */
	char container[72];	   /* its name, or its short ID */
	char name[256];		   /* valid as an entry of a list, and not a wildcard */
	bool is_not_on_allow_list; /* the list refused the name, or would have without audit mode */
	uint8_t n_addresses;
	struct ip_addr addresses[LOOKUP_LOG_ADDRESSES]; /* of the responses, the latest first */
};

/* The directory of this network namespace's logs; constant for the life of the process. */
const char *lookup_log_dir(void);

/* Create a network's log unless it exists.  Return: 0 or a negative errno. */
int lookup_log_create(const char *network, struct err *e);

void lookup_log_remove(const char *network);

/*
 * Store @record, with the earlier addresses of its client and name after its own.  Does nothing
 * without a log, or if the name is not valid.  The file is opened with file_broker_open().
 */
void lookup_log_add(const char *network, const struct lookup_record *record);

/**
 * lookup_log_read() - all valid records of a network, the latest first
 * @ret: owned by the caller; NULL if there is no log
 *
 * Return: 0, also without a log; or a negative errno, such as -EACCES for a user other than root.
 */
int lookup_log_read(const char *network, struct lookup_record **ret, size_t *ret_n, struct err *e);

/* Return: the name of the first of @n records that has @ip, borrowed; or NULL. */
const char *lookup_log_find_name(const struct lookup_record *records, size_t n,
				 const struct ip_addr *ip);

#endif
