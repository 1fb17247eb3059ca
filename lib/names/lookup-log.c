/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lookup-log - see lookup-log.h */
#include "lib/names/lookup-log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/allow-list.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file-broker.h"
#include "lib/base/file.h"
#include "lib/base/hash-table.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"

/* Not in /run/heddle, whose owner could make root write through a symbolic link. */
#define LOGS_DIR     CNI_RUN_DIR "/heddle.lookups"
#define BUCKET_SLOTS 8
#define SLOT_MAGIC   0x316b6c68 /* slots of another format count as free */

struct slot {
	uint32_t magic;
	struct lookup_record record;
};

const char *lookup_log_dir(void)
{
	static char path[sizeof(LOGS_DIR) + 24];

	if (!*path)
		snprintf(path, sizeof(path), LOGS_DIR "/%ju", (uintmax_t)own_netns());

	return path;
}

static char *format_log_path(const char *network)
{
	return xasprintf("%s/%s", lookup_log_dir(), network);
}

int lookup_log_create(const char *network, struct err *e)
{
	AUTO_FREE char *path = format_log_path(network);
	const int r = file_make_dirs(lookup_log_dir(), 0700);
	AUTO_FD int fd = -1;

	if (r >= 0)
		fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0)
		return err_sys(e, r < 0 ? -r : errno, "create %s", path);
	return 0;
}

void lookup_log_remove(const char *network)
{
	AUTO_FREE char *path = format_log_path(network);

	if (unlink(path) == 0 && rmdir(lookup_log_dir()) == 0)
		(void)rmdir(LOGS_DIR);
}

/* Containers choose the names, and users copy them into commands. */
static bool is_plain_name(const char *name)
{
	struct allow_entry entry;

	return *name != '*' && allow_entry_parse(name, ALLOW_EGRESS, &entry, NULL) == 0 &&
	       entry.kind == ALLOW_NAME && strcmp(entry.name, name) == 0;
}

static bool is_valid_address(const struct ip_addr *ip)
{
	return ip->family == AF_INET || ip->family == AF_INET6;
}

/* The writer parses packets, so its output is not trusted. */
static bool is_valid_slot(const struct slot *slot)
{
	const struct lookup_record *record = &slot->record;

	if (slot->magic != SLOT_MAGIC || !memchr(record->name, 0, sizeof(record->name)) ||
	    !memchr(record->container, 0, sizeof(record->container)) ||
	    !is_valid_address(&record->client) || record->n_addresses > LOOKUP_LOG_ADDRESSES ||
	    *(const uint8_t *)&record->is_not_on_allow_list > 1)
		return false;
	for (const char *c = record->container; *c; c++)
		if (*c <= ' ' || *c > '~')
			return false;
	for (size_t i = 0; i < record->n_addresses; i++)
		if (!is_valid_address(&record->addresses[i]))
			return false;

	return is_plain_name(record->name);
}

static bool has_address(const struct lookup_record *record, const struct ip_addr *ip)
{
	for (size_t i = 0; i < record->n_addresses; i++)
		if (ip_equal(&record->addresses[i], ip))
			return true;

	return false;
}

static void append_earlier_addresses(struct lookup_record *to, const struct lookup_record *from)
{
	for (size_t i = 0; i < from->n_addresses && to->n_addresses < LOOKUP_LOG_ADDRESSES; i++)
		if (!has_address(to, &from->addresses[i]))
			to->addresses[to->n_addresses++] = from->addresses[i];
}

/* Return: the index of the slot for @record, which gets the addresses that it had there. */
static size_t choose_slot(const struct slot bucket[BUCKET_SLOTS], struct lookup_record *record)
{
	int64_t oldest_time = INT64_MAX;
	size_t oldest = 0;

	for (size_t i = 0; i < BUCKET_SLOTS; i++) {
		const struct lookup_record *old = &bucket[i].record;
		const int64_t time = is_valid_slot(&bucket[i]) ? old->time_s : -1;

		if (time >= 0 && ip_equal(&old->client, &record->client) &&
		    strcmp(old->container, record->container) == 0 &&
		    strcmp(old->name, record->name) == 0) {
			append_earlier_addresses(record, old);
			return i;
		}
		if (time < oldest_time) {
			oldest_time = time;
			oldest = i;
		}
	}

	return oldest;
}

void lookup_log_add(const char *network, const struct lookup_record *record)
{
	const uint32_t hash = hash_table_fnv1a(record->name, strlen(record->name)) ^
			      hash_table_fnv1a(record->container, strlen(record->container));
	struct slot bucket[BUCKET_SLOTS] = { 0 }, slot = { SLOT_MAGIC, *record };
	off_t offset = (off_t)(hash % (LOOKUP_LOG_RECORDS / BUCKET_SLOTS) * sizeof(bucket));
	AUTO_FREE char *path = format_log_path(network);
	AUTO_FD int fd = -1;

	if (is_valid_slot(&slot))
		fd = file_broker_open(path, O_RDWR);
	if (fd < 0 || pread(fd, bucket, sizeof(bucket), offset) < 0)
		return;
	offset += (off_t)(choose_slot(bucket, &slot.record) * sizeof(slot));
	if (lseek(fd, offset, SEEK_SET) == offset)
		(void)file_write(fd, (const char *)&slot, sizeof(slot));
}

static int compare_records(const void *one, const void *other)
{
	const struct lookup_record *a = one, *b = other;

	if (a->time_s != b->time_s)
		return a->time_s > b->time_s ? -1 : 1;
	return strcmp(a->name, b->name);
}

int lookup_log_read(const char *network, struct lookup_record **ret, size_t *ret_n, struct err *e)
{
	AUTO_FREE char *path = format_log_path(network);
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	AUTO_FREE struct slot *slots = NULL;
	struct lookup_record *records = NULL;
	size_t n = 0;

	if (fd < 0 && errno != ENOENT)
		return err_sys(e, errno, "read %s", path);
	if (fd >= 0) {
		slots = xcalloc(LOOKUP_LOG_RECORDS, sizeof(*slots));
		if (read(fd, slots, LOOKUP_LOG_RECORDS * sizeof(*slots)) < 0)
			return err_sys(e, errno, "read %s", path);
		records = xcalloc(LOOKUP_LOG_RECORDS, sizeof(*records));
		for (size_t i = 0; i < LOOKUP_LOG_RECORDS; i++)
			if (is_valid_slot(&slots[i]))
				records[n++] = slots[i].record;
		qsort(records, n, sizeof(*records), compare_records);
	}
	*ret = records;
	*ret_n = n;

	return 0;
}

const char *lookup_log_find_name(const struct lookup_record *records, size_t n,
				 const struct ip_addr *ip)
{
	for (size_t i = 0; i < n; i++)
		if (has_address(&records[i], ip))
			return records[i].name;

	return NULL;
}
