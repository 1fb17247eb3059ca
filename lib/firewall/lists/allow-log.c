/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-log - see allow-log.h */
#include "lib/firewall/lists/allow-log.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file-broker.h"
#include "lib/base/file.h"
#include "lib/base/hash-table.h"
#include "lib/base/ip-protocol.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/container-name.h"
#include "lib/names/zone-file.h"

/* Not in /run/heddle, whose owner could make root write through a symbolic link. */
#define LOGS_DIR       CNI_RUN_DIR "/heddle.logs"
#define MAGIC	       0x31676c68
#define BUCKET_SLOTS   32
#define PROBE_LIMIT_US (30 * US_PER_S) /* in case its process is killed */

/* The header is one page, so it can be rewritten while the file system is full. */
#define HEADER_SIZE	4096
#define HOLDER_SIZE	offsetof(struct allow_log_entry, verdict)
#define CONNECTION_SIZE offsetof(struct allow_log_entry, answer_ips)
#define LOOKUP_SIZE	sizeof(struct allow_log_entry)
#define CONNECTIONS_AT	(HEADER_SIZE + ALLOW_LOG_HOLDERS * HOLDER_SIZE)
#define LOOKUPS_AT	(CONNECTIONS_AT + ALLOW_LOG_CONNECTIONS * CONNECTION_SIZE)

static_assert(sizeof(struct allow_log_header) == 2424 && HOLDER_SIZE == 144 &&
		      CONNECTION_SIZE == 424 && LOOKUP_SIZE == 696,
	      "a stored format");

static const struct table {
	size_t offset, n_slots, slot_size;
} tables[] = {
	[ALLOW_LOG_HOLDER] = { HEADER_SIZE, ALLOW_LOG_HOLDERS, HOLDER_SIZE },
	[ALLOW_LOG_EGRESS] = { CONNECTIONS_AT, ALLOW_LOG_CONNECTIONS, CONNECTION_SIZE },
	[ALLOW_LOG_INGRESS] = { CONNECTIONS_AT, ALLOW_LOG_CONNECTIONS, CONNECTION_SIZE },
	[ALLOW_LOG_LOOKUP] = { LOOKUPS_AT, ALLOW_LOG_LOOKUPS, LOOKUP_SIZE },
};
static const enum allow_log_kind table_kinds[] = { ALLOW_LOG_HOLDER, ALLOW_LOG_EGRESS,
						   ALLOW_LOG_LOOKUP };

int64_t allow_log_now(void)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);

	return now.tv_sec * US_PER_S + now.tv_nsec / 1000;
}

int64_t allow_log_oldest(void)
{
	return allow_log_now() - US_PER_S * 86400 * ALLOW_LOG_DAYS;
}

/* ---- the file and its header ----------------------------------------------- */

const char *allow_log_dir(void)
{
	static char path[sizeof(LOGS_DIR) + 24];

	if (!*path)
		snprintf(path, sizeof(path), LOGS_DIR "/%ju", (uintmax_t)own_netns());

	return path;
}

static char *format_path(const char *network)
{
	return xasprintf("%s/%s" ALLOW_LOG_SUFFIX, allow_log_dir(), network);
}

/* The system call filter of heddle-names has no pwrite(). */
static bool write_at(const struct allow_log *log, size_t offset, const void *bytes, size_t len)
{
	return lseek(log->fd, (off_t)offset, SEEK_SET) >= 0 && file_write(log->fd, bytes, len) == 0;
}

/* Other processes write the other members. */
static void save_member(const struct allow_log *log, const void *member, size_t size)
{
	(void)write_at(log, (size_t)((const char *)member - (const char *)&log->header), member,
		       size);
}

int allow_log_reload(struct allow_log *log)
{
	struct allow_log_header header = { 0 };
	struct stat st;

	if (fstat(log->fd, &st) < 0 || pread(log->fd, &header, sizeof(header), 0) < 0)
		return -errno;
	if (st.st_nlink == 0)
		return -ENOENT;
	if (header.magic != MAGIC || header.logger_state.nflog_group > UINT16_MAX)
		return -EBADMSG;
	header.logger_state.bridge[sizeof(header.logger_state.bridge) - 1] = '\0';
	log->header = header;

	return 0;
}

int allow_log_open(const char *network, struct allow_log *ret)
{
	AUTO_FREE char *path = format_path(network);
	struct allow_log log = ALLOW_LOG_CLOSED;
	int r;

	if (strchr(network, '/'))
		return -ENOENT;
	log.fd = file_broker_open(path, O_RDWR | O_NOFOLLOW);
	if (log.fd < 0)
		r = -errno;
	else
		r = allow_log_reload(&log);
	if (r < 0)
		allow_log_close(&log);
	else
		*ret = log;

	return r == -ENAMETOOLONG ? -ENOENT : r;
}

void allow_log_close(struct allow_log *log)
{
	cleanup_fd(&log->fd);
	log->fd = -1;
}

void allow_log_list_networks(struct strlist *ret)
{
	AUTO_DIR DIR *dir = opendir(allow_log_dir());
	struct dirent *item;

	while (dir && (item = readdir(dir))) {
		char *suffix = strrchr(item->d_name, '.');

		if (*item->d_name == '.' || !suffix || strcmp(suffix, ALLOW_LOG_SUFFIX) != 0)
			continue;
		*suffix = '\0';
		strlist_add(ret, item->d_name);
	}
}

/* Return: 0 if the log is gone. */
static int64_t get_modified_us(const char *network)
{
	AUTO_FREE char *path = format_path(network);
	struct stat st;

	return stat(path, &st) < 0 ? 0 : st.st_mtim.tv_sec * US_PER_S + st.st_mtim.tv_nsec / 1000;
}

static void remove_log(const char *network)
{
	AUTO_FREE char *path = format_path(network);

	(void)unlink(path);
}

/* The order in which logs are evicted. */
enum eviction_rank {
	RANK_NO_LIST, /* the network or its list was removed */
	RANK_NO_BRIDGE, /* another node or program has removed the network, or it is an idle overlay */
	RANK_EXISTING,
};

static enum eviction_rank get_eviction_rank(const char *network)
{
	AUTO(allow_log_close) struct allow_log log = ALLOW_LOG_CLOSED;

	if (allow_log_open(network, &log) < 0 || log.header.list_mode == ALLOW_LOG_NO_LIST)
		return RANK_NO_LIST;

	return if_nametoindex(log.header.logger_state.bridge) ? RANK_EXISTING : RANK_NO_BRIDGE;
}

/* At the limit, delete the oldest log of the lowest rank.  Return: whether there is room for another. */
static bool make_room_for_log(const struct strlist *logs_in_use)
{
	AUTO(strlist_clear) struct strlist networks = { 0 };
	enum eviction_rank lowest = RANK_EXISTING;
	int64_t oldest_us = INT64_MAX;
	const char *oldest = NULL;

	allow_log_list_networks(&networks);
	if (networks.count < ALLOW_LOG_FILES)
		return true;
	for (size_t i = 0; i < networks.count; i++) {
		const int64_t modified_us = get_modified_us(networks.items[i]);
		const enum eviction_rank rank = get_eviction_rank(networks.items[i]);

		if (strlist_has(logs_in_use, networks.items[i]))
			continue;
		if (rank < lowest || (rank == lowest && modified_us < oldest_us)) {
			lowest = rank;
			oldest_us = modified_us;
			oldest = networks.items[i];
		}
	}
	if (oldest)
		remove_log(oldest);

	return oldest;
}

int allow_log_create(const char *network, const struct strlist *logs_in_use, struct allow_log *ret)
{
	const struct allow_log_header header = { .magic = MAGIC, .created_us = allow_log_now() };
	AUTO_FREE char *path = format_path(network);
	AUTO_FREE char *temp = xasprintf("%s/" TEMP_FILE_FORMAT, allow_log_dir(), getpid());
	int r = allow_log_open(network, ret);

	if (r != -ENOENT && r != -EBADMSG)
		return r;
	if (r == -ENOENT && !make_room_for_log(logs_in_use))
		return -EDQUOT;
	r = file_replace(AT_FDCWD, &(struct file_new){ path, temp, &header, sizeof(header), 0600 });
	if (r < 0)
		return r;
	return allow_log_open(network, ret);
}

void allow_log_save_source(struct allow_log *log)
{
	save_member(log, &log->header.logger_state, sizeof(log->header.logger_state));
}

void allow_log_set_mode(struct allow_log *log, enum allow_log_mode mode)
{
	struct allow_log_header *h = &log->header;

	if (h->list_mode == mode)
		return;
	/* The first mode of a new file may have been in effect before the file was created. */
	if (h->list_mode == ALLOW_LOG_NO_LIST ? h->list_mode_since_us != 0
					      : mode != ALLOW_LOG_ENFORCE) {
		h->list_mode_since_us = allow_log_now();
		save_member(log, &h->list_mode_since_us, sizeof(h->list_mode_since_us));
	}
	h->list_mode = mode;
	save_member(log, &h->list_mode, sizeof(h->list_mode));
}

static void add_to_total(struct allow_log *log, enum allow_log_kind kind, bool is_audit,
			 int64_t count)
{
	struct allow_log_total *total = &log->header.totals[kind];
	int64_t *value = is_audit ? &total->audited : &total->refused;

	*value = (int64_t)((uint64_t)*value + (uint64_t)count);
	save_member(log, value, sizeof(*value));
}

void allow_log_add_loss(struct allow_log *log, enum allow_log_loss_kind kind, int64_t count,
			int64_t first_us, int64_t last_us)
{
	struct allow_log_loss *loss = &log->header.losses[kind];

	if (loss->last_us < allow_log_oldest() || loss->count < 0 || loss->count > INT64_MAX / 2)
		*loss = (struct allow_log_loss){ 0, first_us, last_us };
	loss->count += count;
	loss->first_us = first_us < loss->first_us ? first_us : loss->first_us;
	loss->last_us = last_us > loss->last_us ? last_us : loss->last_us;
	save_member(log, loss, sizeof(*loss));
	if (kind == ALLOW_LOSS_FLOOD)
		add_to_total(log, ALLOW_LOG_HOLDER, log->header.list_mode == ALLOW_LOG_AUDIT,
			     count);
}

char *allow_log_describe_loss(const struct allow_log *log, enum allow_log_loss_kind kind)
{
	static const char *const texts[ALLOW_LOSS_KINDS][2] = {
		[ALLOW_LOSS_FLOOD] = { "connection", "dropped from the log in a flood" },
		[ALLOW_LOSS_CONNECTIONS] = { "connection line",
					     "dropped because the log was full" },
		[ALLOW_LOSS_LOOKUPS] = { "lookup line", "dropped because the log was full" },
		[ALLOW_LOSS_NO_SPACE] = { "event", "dropped because /run was full" },
		[ALLOW_LOSS_NO_LOGGER] = { "gap", "in the connections while heddle-log was dead" },
	};
	const int64_t count = log->header.losses[kind].count;

	return xasprintf("%" PRId64 " %s%s %s", count, texts[kind][0], count == 1 ? "" : "s",
			 texts[kind][1]);
}

/* ---- the probes of `heddle why` -------------------------------------------- */

/* A packet may be sent in the middle of a lookup, so a process has a slot for each. */
void allow_log_mark_probe(struct allow_log *log, const char *target, bool begins)
{
	const size_t slot = 2 * (size_t)getpid() + (strchr(target, ' ') != NULL);
	struct allow_log_probe *probe = &log->header.why_probes[slot % ALLOW_LOG_PROBES];
	const int64_t now = allow_log_now();

	if (begins)
		probe->from_us = now;
	probe->until_us = now + (begins ? PROBE_LIMIT_US : 0);
	snprintf(probe->target, sizeof(probe->target), "%s", target);
	save_member(log, probe, sizeof(*probe));
}

bool allow_log_is_probe(const struct allow_log *log, const char *target, int64_t time_us)
{
	for (size_t i = 0; i < ALLOW_LOG_PROBES; i++) {
		const struct allow_log_probe *probe = &log->header.why_probes[i];
		size_t len = strnlen(probe->target, sizeof(probe->target));

		len -= len > 0 && probe->target[len - 1] == '.';
		if (len > 0 && time_us >= probe->from_us && time_us <= probe->until_us &&
		    strncasecmp(target, probe->target, len) == 0 &&
		    (!target[len] || target[len] == '.'))
			return true;
	}

	return false;
}

/* ---- containers ------------------------------------------------------------ */

struct allow_log_container allow_log_make_container(const char *host_ifname, const char *id,
						    const char *name)
{
	struct allow_log_container c = { .host_ifname = "" };

	id = container_id_strip_namespace(id);
	snprintf(c.host_ifname, sizeof(c.host_ifname), "%.15s", host_ifname);
	snprintf(c.id, sizeof(c.id), "%.12s", id);
	snprintf(c.name, sizeof(c.name), "%.72s", name ? container_name_strip_mark(name) : c.id);

	return c;
}

struct allow_log_container allow_log_container_of_zone(const struct zone_entry *entry)
{
	return allow_log_make_container(entry->host_ifname, entry->container_id, entry->names[0]);
}

static bool has_name(const struct allow_log_container *c)
{
	return strcmp(c->name, c->id) != 0;
}

static bool is_same_container(const struct allow_log_container *a,
			      const struct allow_log_container *b)
{
	return strcmp(a->host_ifname, b->host_ifname) == 0 &&
	       (strcmp(a->name, b->name) == 0 || !has_name(a) || !has_name(b));
}

/* ---- slots ----------------------------------------------------------------- */

/* Consecutive slots of a table. */
struct slots {
	const struct table *table;
	size_t first, count;
	uint8_t *bytes; /* owned */
};

static void slots_clear(struct slots *s)
{
	free(s->bytes);
}

static int read_slots(const struct allow_log *log, const struct table *table, size_t first,
		      size_t n, struct slots *ret)
{
	*ret = (struct slots){ table, first, n, xcalloc(n, table->slot_size) };

	if (pread(log->fd, ret->bytes, n * table->slot_size,
		  (off_t)(table->offset + first * table->slot_size)) < 0)
		return -errno;
	return 0;
}

static int read_bucket(const struct allow_log *log, const struct allow_log_entry *entry,
		       struct slots *ret)
{
	const struct table *table = &tables[entry->kind];
	uint32_t hash = hash_table_fnv1a(&entry->container_ip, sizeof(entry->container_ip));

	if (entry->kind != ALLOW_LOG_HOLDER)
		hash += hash_table_fnv1a(entry->container.host_ifname,
					 strlen(entry->container.host_ifname)) +
			hash_table_fnv1a(entry->dns_name, strlen(entry->dns_name)) +
			3 * hash_table_fnv1a(&entry->peer, sizeof(entry->peer)) +
			5 * hash_table_fnv1a(&entry->port, sizeof(entry->port));
	hash ^= hash >> 16;

	return read_slots(log, table, hash % (table->n_slots / BUCKET_SLOTS) * BUCKET_SLOTS,
			  BUCKET_SLOTS, ret);
}

static uint32_t compute_checksum(const struct allow_log_entry *entry, const struct table *table)
{
	return hash_table_fnv1a((const uint8_t *)entry + sizeof(entry->checksum),
				table->slot_size - sizeof(entry->checksum));
}

static bool is_address(const struct ip_addr *ip)
{
	return ip->family == AF_INET || ip->family == AF_INET6;
}

/* Return: whether the slot is in use; it may still be invalid.  @ret's strings are terminated. */
static bool get_slot(const struct slots *s, size_t i, struct allow_log_entry *ret)
{
	const size_t size = s->table->slot_size;

	memcpy(ret, s->bytes + i * size, offsetof(struct allow_log_entry, first_seen_us));
	if (ret->count == 0)
		return false;
	*ret = (struct allow_log_entry){ 0 };
	memcpy(ret, s->bytes + i * size, size);

	return !ret->dns_name[sizeof(ret->dns_name) - 1] &&
	       !ret->container.host_ifname[sizeof(ret->container.host_ifname) - 1] &&
	       !ret->container.id[sizeof(ret->container.id) - 1] &&
	       !ret->container.name[sizeof(ret->container.name) - 1];
}

static bool is_valid(const struct allow_log_entry *entry, const struct table *table)
{
	if (entry->checksum != compute_checksum(entry, table) || entry->kind > ALLOW_LOG_LOOKUP ||
	    tables[entry->kind].offset != table->offset || entry->verdict > ALLOW_LOG_AUDITED ||
	    entry->n_answer_ips > ALLOW_LOG_ADDRESSES || !is_address(&entry->container_ip) ||
	    entry->first_seen_us < 0 || entry->last_seen_us < allow_log_oldest())
		return false;
	for (size_t i = 0; i < entry->n_answer_ips; i++)
		if (!is_address(&entry->answer_ips[i]))
			return false;

	return entry->kind == ALLOW_LOG_HOLDER || entry->kind == ALLOW_LOG_LOOKUP ||
	       is_address(&entry->peer);
}

static bool get_valid_slot(const struct slots *s, size_t i, struct allow_log_entry *ret)
{
	return get_slot(s, i, ret) && is_valid(ret, s->table);
}

static bool put_slot(const struct allow_log *log, const struct slots *s, size_t i,
		     struct allow_log_entry *entry)
{
	entry->checksum = compute_checksum(entry, s->table);

	return write_at(log, s->table->offset + (s->first + i) * s->table->slot_size, entry,
			s->table->slot_size);
}

/* ---- adding ---------------------------------------------------------------- */

bool allow_log_has_address(const struct allow_log_entry *lookup, const struct ip_addr *ip)
{
	for (size_t i = 0; i < lookup->n_answer_ips; i++)
		if (ip_equal(&lookup->answer_ips[i], ip))
			return true;

	return false;
}

static bool is_repeat(const struct allow_log_entry *a, const struct allow_log_entry *b)
{
	return a->kind == b->kind && a->verdict == b->verdict &&
	       a->is_why_probe == b->is_why_probe && a->protocol == b->protocol &&
	       a->port == b->port && ip_equal(&a->peer, &b->peer) &&
	       ip_equal(&a->container_ip, &b->container_ip) &&
	       strcmp(a->dns_name, b->dns_name) == 0 &&
	       is_same_container(&a->container, &b->container);
}

static void merge_earlier(struct allow_log_entry *entry, const struct allow_log_entry *old)
{
	entry->count = old->count + (old->count < UINT32_MAX);
	entry->first_seen_us = old->first_seen_us;
	entry->has_dns_answer |= old->has_dns_answer;
	if (!has_name(&entry->container))
		entry->container = old->container;
	for (size_t i = 0; i < old->n_answer_ips && entry->n_answer_ips < ALLOW_LOG_ADDRESSES; i++)
		if (!allow_log_has_address(entry, &old->answer_ips[i]))
			entry->answer_ips[entry->n_answer_ips++] = old->answer_ips[i];
}

/* Return: the slot for @entry, which gets what its earlier entry had.  An eviction is counted. */
static size_t choose_slot(struct allow_log *log, const struct slots *bucket,
			  struct allow_log_entry *entry)
{
	int64_t oldest_us = INT64_MAX;
	struct allow_log_entry old;
	size_t oldest = 0;

	for (size_t i = 0; i < bucket->count; i++) {
		const bool is_used = get_slot(bucket, i, &old);
		const int64_t last_us = is_used ? old.last_seen_us : INT64_MIN;

		if (is_used && is_repeat(&old, entry) && is_valid(&old, bucket->table)) {
			merge_earlier(entry, &old);
			return i;
		}
		if (last_us < oldest_us) {
			oldest_us = last_us;
			oldest = i;
		}
	}
	if (entry->kind != ALLOW_LOG_HOLDER && get_valid_slot(bucket, oldest, &old))
		allow_log_add_loss(log,
				   entry->kind == ALLOW_LOG_LOOKUP ? ALLOW_LOSS_LOOKUPS
								   : ALLOW_LOSS_CONNECTIONS,
				   1, old.first_seen_us, old.last_seen_us);

	return oldest;
}

void allow_log_add(struct allow_log *log, const struct allow_log_entry *event)
{
	AUTO(slots_clear) struct slots bucket = { 0 };
	struct allow_log_entry entry = *event;
	char peer[IP_STRLEN];

	entry.count = 1;
	entry.first_seen_us = entry.last_seen_us;
	if (entry.kind != ALLOW_LOG_HOLDER)
		entry.is_why_probe |= allow_log_is_probe(log,
							 entry.kind == ALLOW_LOG_LOOKUP
								 ? entry.dns_name
								 : ip_str(&entry.peer, peer),
							 entry.last_seen_us);
	if (entry.kind != ALLOW_LOG_HOLDER && entry.verdict != ALLOW_LOG_ALLOWED &&
	    !entry.is_why_probe)
		add_to_total(log, entry.kind, entry.verdict == ALLOW_LOG_AUDITED, 1);
	if (read_bucket(log, &entry, &bucket) < 0 ||
	    !put_slot(log, &bucket, choose_slot(log, &bucket, &entry), &entry))
		allow_log_add_loss(log, ALLOW_LOSS_NO_SPACE, 1, entry.last_seen_us,
				   entry.last_seen_us);
}

void allow_log_name_holder(const char *network, const struct allow_log_container *container)
{
	AUTO(allow_log_close) struct allow_log log = ALLOW_LOG_CLOSED;
	AUTO(slots_clear) struct slots s = { 0 };
	struct allow_log_entry entry;

	if (allow_log_open(network, &log) < 0 ||
	    read_slots(&log, &tables[ALLOW_LOG_HOLDER], 0, ALLOW_LOG_HOLDERS, &s) < 0)
		return;
	for (size_t i = 0; i < s.count; i++)
		if (get_valid_slot(&s, i, &entry) &&
		    strcmp(entry.container.host_ifname, container->host_ifname) == 0) {
			entry.container = *container;
			(void)put_slot(&log, &s, i, &entry);
		}
}

/* ---- reading --------------------------------------------------------------- */

void allow_log_entries_clear(struct allow_log_entries *entries)
{
	free(entries->items);
	*entries = (struct allow_log_entries){ 0 };
}

int allow_log_read_table(const struct allow_log *log, enum allow_log_kind kind,
			 struct allow_log_entries *entries)
{
	AUTO(slots_clear) struct slots s = { 0 };
	const int r = read_slots(log, &tables[kind], 0, tables[kind].n_slots, &s);
	struct allow_log_entry entry;

	for (size_t i = 0; r == 0 && i < s.count; i++) {
		if (!get_valid_slot(&s, i, &entry))
			continue;
		entries->items = array_grow(entries->items, entries->count, &entries->capacity,
					    sizeof(entry));
		entries->items[entries->count++] = entry;
	}

	return r;
}

static int compare_times(const void *one, const void *other)
{
	const struct allow_log_entry *a = one, *b = other;

	return (a->last_seen_us > b->last_seen_us) - (a->last_seen_us < b->last_seen_us);
}

int allow_log_read(const struct allow_log *log, struct allow_log_entries *ret, struct err *e)
{
	AUTO(allow_log_entries_clear) struct allow_log_entries ip_holders = { 0 };
	int r = allow_log_read_table(log, ALLOW_LOG_HOLDER, &ip_holders);

	if (r == 0)
		r = allow_log_read_table(log, ALLOW_LOG_EGRESS, ret);
	if (r == 0)
		r = allow_log_read_table(log, ALLOW_LOG_LOOKUP, ret);
	if (r < 0)
		return err_sys(e, -r, "read a log in %s", allow_log_dir());
	for (size_t i = 0; i < ret->count; i++) {
		struct allow_log_container *c = &ret->items[i].container;

		for (size_t k = 0; !has_name(c) && k < ip_holders.count; k++)
			if (strcmp(ip_holders.items[k].container.host_ifname, c->host_ifname) == 0)
				*c = ip_holders.items[k].container;
	}
	if (ret->count > 0)
		qsort(ret->items, ret->count, sizeof(*ret->items), compare_times);

	return 0;
}

bool allow_log_find_holder(const struct allow_log *log, const struct ip_addr *address,
			   struct allow_log_container *ret)
{
	struct allow_log_entry entry = { .kind = ALLOW_LOG_HOLDER, .container_ip = *address };
	AUTO(slots_clear) struct slots bucket = { 0 };
	int64_t latest_us = 0;

	if (read_bucket(log, &entry, &bucket) < 0)
		return false;
	for (size_t i = 0; i < bucket.count; i++)
		if (get_valid_slot(&bucket, i, &entry) && ip_equal(&entry.container_ip, address) &&
		    entry.last_seen_us > latest_us) {
			latest_us = entry.last_seen_us;
			*ret = entry.container;
		}

	return latest_us > 0;
}

const char *allow_log_escape(const char *text, char buf[ALLOW_LOG_ESCAPED_STRLEN])
{
	char *at = buf;

	for (const uint8_t *c = (const uint8_t *)text; *c; c++)
		if (*c < 0x80 && (isalnum(*c) || strchr("._-:", *c)))
			*at++ = (char)*c;
		else
			at += sprintf(at, "\\x%02x", *c);
	*at = '\0';

	return buf;
}

const char *allow_log_format_protocol(const struct allow_log_entry *entry,
				      char buf[ALLOW_LOG_PROTOCOL_STRLEN])
{
	const uint8_t protocol = entry->protocol == IPPROTO_ICMPV6 ? IPPROTO_ICMP : entry->protocol;

	snprintf(buf, ALLOW_LOG_PROTOCOL_STRLEN, "%u", protocol);

	if (entry->kind == ALLOW_LOG_LOOKUP)
		return "dns";
	return ip_protocol_find_name(protocol) ?: buf;
}

/* ---- ageing ---------------------------------------------------------------- */

/* Return: whether a connection or a lookup is left, or may be. */
static bool erase_old_entries(const struct allow_log *log)
{
	const int64_t limit_us = allow_log_oldest();
	struct allow_log_entry entry;
	bool has_events = false;

	for (size_t k = 0; k < ARRAY_SIZE(table_kinds); k++) {
		const struct table *table = &tables[table_kinds[k]];
		AUTO(slots_clear) struct slots s = { 0 };

		has_events |= read_slots(log, table, 0, table->n_slots, &s) < 0;
		for (size_t i = 0; i < s.count; i++) {
			if (!get_slot(&s, i, &entry))
				continue;
			if (entry.last_seen_us < limit_us)
				(void)put_slot(log, &s, i, &(struct allow_log_entry){ 0 });
			else
				has_events |= table_kinds[k] != ALLOW_LOG_HOLDER;
		}
	}

	return has_events;
}

void allow_log_remove_if_empty(const char *network)
{
	AUTO(allow_log_close) struct allow_log log = ALLOW_LOG_CLOSED;

	if (allow_log_open(network, &log) < 0 || erase_old_entries(&log))
		return;
	for (size_t i = 0; i < ALLOW_LOSS_KINDS; i++)
		if (log.header.losses[i].count > 0)
			return;
	remove_log(network);
}

/* The logger keeps the modification time of a watched log recent. */
void allow_log_prune(void)
{
	AUTO(strlist_clear) struct strlist networks = { 0 };

	allow_log_list_networks(&networks);
	for (size_t i = 0; i < networks.count; i++) {
		AUTO(allow_log_close) struct allow_log log = ALLOW_LOG_CLOSED;
		const bool is_old = get_modified_us(networks.items[i]) < allow_log_oldest();

		if (is_old ||
		    (allow_log_open(networks.items[i], &log) == 0 && !erase_old_entries(&log) &&
		     log.header.list_mode == ALLOW_LOG_NO_LIST &&
		     log.header.list_mode_since_us != 0))
			remove_log(networks.items[i]);
	}
}
