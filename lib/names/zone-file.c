/* SPDX-License-Identifier: GPL-2.0-or-later */
/* zone-file - parse, index and format zone files; see zone-file.h */
#include "lib/names/zone-file.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file-broker.h"
#include "lib/base/file.h"
#include "lib/base/hash-table.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/names/dns-wire.h"
#include "lib/names/wildcard-alias.h"
#include "lib/names/zone-file-private.h"

#define FIELDS	 6
#define INTERNAL "internal"
#define SERVICE	 "service"
#define DRAINING "draining"
#define HOST	 "host="
#define SERVERS	 "servers="
#define VIA	 "via="
#define LIST	 "list="
#define NAMES	 "names="
#define LISTED	 "listed="
#define PORT53	 "port53="

static const char *const names_states[] = { [ZONE_NAMES_UNREAD] = "unread",
					    [ZONE_NAMES_STORED] = "stored",
					    [ZONE_NAMES_DELAYED] = "delayed" };
static const char *const list_modes[] = { [ZONE_LIST_ENFORCED] = "enforced",
					  [ZONE_LIST_AUDITED] = "audited",
					  [ZONE_LIST_RESOLVES_ALL] = "resolves-all" };

/* A name, ID or address of an entry, in its bucket's ring. Indexes are 1-based. */
struct names_key {
	uint32_t entry;
	uint32_t next; /* index of the next key; the last points to the first */
};

const char *zone_dir(void)
{
	static char path[sizeof(NAMES_DIR) + 24];

	if (!*path)
		snprintf(path, sizeof(path), NAMES_DIR "/%ju", (uintmax_t)own_netns());

	return path;
}

/* Follows no symlink, because another user owns the parent directory. */
void zone_dir_set_owner(void)
{
	const char *const names[] = { strrchr(NAMES_DIR, '/') + 1, strrchr(zone_dir(), '/') + 1 };
	int fd = open(NAMES_DIR "/..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct stat parent;

	if (fd >= 0 && fstat(fd, &parent) < 0)
		parent.st_uid = 0;
	for (size_t i = 0; i < ARRAY_SIZE(names) && fd >= 0; i++) {
		AUTO_FD int parent_fd = fd;

		fd = openat(parent_fd, names[i], O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
		if (fd < 0 || fchown(fd, parent.st_uid, 0) < 0 || fchmod(fd, 0770) < 0)
			break;
	}
	if (fd >= 0)
		close(fd);
}

/* ---- index --------------------------------------------------------------- */

static uint32_t *get_zone_index_bucket(const struct dns_zone *zone, enum names_kind kind,
				       const void *value)
{
	const struct ip_addr *ip = value;
	const void *byte = kind == NAMES_IP ? ip->bytes : value;
	size_t len = kind == NAMES_IP ? ip_size(ip->family) : strlen(value);

	return &zone->buckets[(hash_table_fnv1a(byte, len) ^ (uint32_t)kind) &
			      (zone->n_buckets - 1)];
}

/* Appends to the ring, so that entries are found in file order. */
static void add_zone_index_key(struct dns_zone *zone, enum names_kind kind, const void *value,
			       size_t entry)
{
	uint32_t *last = get_zone_index_bucket(zone, kind, value), i = (uint32_t)++zone->n_keys;
	uint32_t *next = &zone->keys[i - 1].next;

	zone->keys[i - 1].entry = (uint32_t)entry;
	*next = i;
	if (*last > 0) {
		*next = zone->keys[*last - 1].next;
		zone->keys[*last - 1].next = i;
	}
	*last = i;
}

/* Index the entries from @first on. The table is rebuilt when it becomes too small. */
static void index_zone_entries(struct dns_zone *zone, size_t first)
{
	size_t n = zone->n_keys, n_buckets = zone->n_buckets ? zone->n_buckets : 1;

	for (size_t i = first; i < zone->n_entries; i++) {
		n += 1 + zone->entries[i].n_addrs;
		for (size_t k = 0; zone->entries[i].names[k]; k++)
			n++;
	}
	while (n_buckets < n)
		n_buckets *= 2;
	if (n_buckets > zone->n_buckets) {
		free(zone->buckets);
		free(zone->keys);
		zone->buckets = xcalloc(n_buckets, sizeof(*zone->buckets));
		zone->keys = NULL;
		zone->n_buckets = n_buckets;
		zone->n_keys = 0;
		first = 0;
	}
	zone->keys = xreallocarray(zone->keys, n, sizeof(*zone->keys));
	for (size_t i = first; i < zone->n_entries; i++) {
		const struct zone_entry *entry = &zone->entries[i];

		add_zone_index_key(zone, NAMES_CONTAINER, entry->container_id, i);
		for (size_t k = 0; k < entry->n_addrs; k++)
			add_zone_index_key(zone, NAMES_IP, &entry->addrs[k], i);
		for (size_t k = 0; entry->names[k]; k++)
			add_zone_index_key(zone, NAMES_NAME, entry->names[k], i);
	}
}

static bool zone_entry_matches_key(const struct zone_entry *entry, enum names_kind kind,
				   const void *value)
{
	if (kind == NAMES_CONTAINER)
		return strcmp(entry->container_id, value) == 0;
	for (size_t i = 0; kind == NAMES_IP && i < entry->n_addrs; i++)
		if (ip_equal(&entry->addrs[i], value))
			return true;
	for (size_t i = 0; kind == NAMES_NAME && entry->names[i]; i++)
		if (strcmp(entry->names[i], value) == 0)
			return true;

	return false;
}

const struct zone_entry *zone_find_entry(const struct dns_zone *zone, enum names_kind kind,
					 const void *value, size_t *cursor)
{
	size_t last = zone->keys ? *get_zone_index_bucket(zone, kind, value) : 0, i = *cursor;
	const struct names_key *previous = i > 0 ? &zone->keys[i - 1] : NULL;

	while (last > 0 && i != last) {
		const struct names_key *key;

		i = zone->keys[(i > 0 ? i : last) - 1].next;
		key = &zone->keys[i - 1];
		/* A name that an entry has twice counts once. */
		if ((previous && previous->entry == key->entry) ||
		    !zone_entry_matches_key(&zone->entries[key->entry], kind, value))
			continue;
		*cursor = i;
		return &zone->entries[key->entry];
	}

	return NULL;
}

/* ---- read ---------------------------------------------------------------- */

/* An entry's LINK may also be a number, but entries have more fields. */
bool is_zone_tombstone_line(const char *line)
{
	size_t digits = strncmp(line, "- ", 2) == 0 ? strspn(line + 2, "0123456789") : 0;
	const char *rest = line + 2 + digits;

	return digits > 0 && strncmp(rest, " - ", 3) == 0 &&
	       rest[3 + strcspn(rest + 3, " \n")] != ' ';
}

/* @line: NUL-terminated */
static bool parse_zone_tombstone(const char *line, size_t *ret_offset, const char **ret_container)
{
	char *end;

	if (!is_zone_tombstone_line(line))
		return false;
	*ret_offset = strtoul(line + 2, &end, 10);
	*ret_container = end + 3;

	return true;
}

/* Preallocated storage for the address and name lists of all lines. */
struct list_pool {
	struct ip_addr *addrs;
	const char **names;
};

/* Return: @allocation, which zone_clear() will free. */
static void *track_zone_allocation(struct dns_zone *zone, void *allocation)
{
	zone->allocations = xreallocarray(zone->allocations, zone->n_allocations + 1,
					  sizeof(*zone->allocations));

	return zone->allocations[zone->n_allocations++] = allocation;
}

/* Allocated separately, because few containers have link aliases. */
static void parse_link_aliases(char *list, struct dns_zone *zone, struct zone_entry *ret)
{
	/* Two pointers per item, and an item has at least three characters. */
	const char **links =
		track_zone_allocation(zone,
				      xcalloc(strlen(list) + 3, sizeof(*ret->docker_link_aliases)));
	size_t n = 0;
	char *item;

	while ((item = strsep(&list, ","))) {
		char *alias = strrchr(item, ':');

		if (!alias)
			continue;
		*alias++ = '\0';
		if (!dns_name_is_valid(item) || !dns_name_is_valid(alias))
			continue;
		links[n++] = item;
		links[n++] = alias;
	}
	ret->docker_link_aliases = links;
}

static void parse_host_addresses(char *list, struct zone_entry *ret)
{
	struct ip_addr ip;

	for (const char *item; (item = strsep(&list, ","));)
		if (ip_parse(item, &ip) == 0)
			ret->host_docker_internal_ips[ip.family == AF_INET6] = ip;
}

static enum zone_names parse_names_state(const char *word)
{
	for (size_t i = ZONE_NAMES_UNREAD; i < ARRAY_SIZE(names_states); i++)
		if (strcmp(word, names_states[i]) == 0)
			return (enum zone_names)i;

	return ZONE_NAMES_FINAL;
}

static void parse_named_field(char *field, struct zone_entry *ret)
{
	if (strncmp(field, HOST, strlen(HOST)) == 0)
		parse_host_addresses(field + strlen(HOST), ret);
	else if (strncmp(field, SERVERS, strlen(SERVERS)) == 0)
		ret->upstream_servers = field + strlen(SERVERS);
	else if (strncmp(field, VIA, strlen(VIA)) == 0)
		ret->upstream_ifnames = field + strlen(VIA);
	else if (strncmp(field, LISTED, strlen(LISTED)) == 0)
		ret->allowed_names = field + strlen(LISTED);
	else if (strncmp(field, PORT53, strlen(PORT53)) == 0)
		ret->port53_entries = field + strlen(PORT53);
	else if (strncmp(field, NAMES, strlen(NAMES)) == 0)
		ret->names_state = parse_names_state(field + strlen(NAMES));
	else if (strncmp(field, LIST, strlen(LIST)) == 0)
		for (size_t i = ZONE_LIST_ENFORCED; i < ARRAY_SIZE(list_modes); i++)
			if (strcmp(field + strlen(LIST), list_modes[i]) == 0)
				ret->allow_list_mode = (enum zone_list)i;
}

/* Return: whether the line is a valid entry. */
static bool parse_zone_line(char *line, struct dns_zone *zone, struct list_pool *pool,
			    struct zone_entry *ret)
{
	char *field[FIELDS], *item, *links, *flag;

	for (size_t i = 0; i < FIELDS; i++) {
		field[i] = strsep(&line, " ");
		if (!field[i] || !*field[i])
			return false;
	}
	*ret = (struct zone_entry){
		.owner_tag_key = field[0],
		.host_ifname = field[1],
		.query_arrival_ifname = field[2],
		.container_id = field[3],
		.addrs = pool->addrs,
		.names = pool->names,
	};
	while ((item = strsep(&field[4], ",")))
		if (ip_parse(item, &ret->addrs[ret->n_addrs]) == 0)
			ret->n_addrs++;
	pool->addrs += ret->n_addrs;
	while ((item = strsep(&field[5], ",")))
		if (dns_name_is_valid(item)) {
			*pool->names++ = item;
			zone->has_wildcard |= wildcard_get_domain(item) != NULL;
		}
	*pool->names++ = NULL;
	links = strsep(&line, " ");
	if (links && *links)
		parse_link_aliases(links, zone, ret);
	flag = strsep(&line, " ");
	ret->blocks_query_forwarding = flag && strcmp(flag, INTERNAL) == 0;
	ret->is_service = flag && strcmp(flag, SERVICE) == 0;
	ret->is_stopping_or_unhealthy = flag && strcmp(flag, DRAINING) == 0;
	zone->ever_had_draining_entry |= ret->is_stopping_or_unhealthy;
	while ((item = strsep(&line, " ")))
		parse_named_field(item, ret);
	zone->ever_had_delayed_names |= ret->names_state == ZONE_NAMES_DELAYED;
	zone->has_allow_list_names |= ret->allowed_names != NULL;

	return true;
}

static int compare_zone_entry_offsets(const void *offset, const void *entry)
{
	size_t a = *(const size_t *)offset, b = ((const struct zone_entry *)entry)->line_offset;

	return a < b ? -1 : a > b;
}

/* The entry's keys stay in the index, but no longer match. */
static void apply_zone_tombstone(struct dns_zone *zone, size_t offset, const char *container)
{
	struct zone_entry *entry = bsearch(&offset, zone->entries, zone->n_entries, sizeof(*entry),
					   compare_zone_entry_offsets);

	if (!entry || strcmp(entry->container_id, container) != 0)
		return;
	entry->owner_tag_key = entry->host_ifname = entry->query_arrival_ifname = "-";
	entry->container_id = "";
	entry->n_addrs = 0;
	entry->names[0] = NULL;
	entry->docker_link_aliases = NULL;
	entry->names_state = ZONE_NAMES_FINAL;
	entry->is_service = entry->is_stopping_or_unhealthy = false;
}

/* Add the entries of @text, which @zone owns. @from: its offset in the file */
static void parse_zone_lines(struct dns_zone *zone, char *text, size_t from)
{
	size_t lines = 1, commas = 0, first = zone->n_entries, offset;
	const char *begin = text, *container;
	struct list_pool pool = { 0 };
	char *line;
	size_t n;

	for (const char *c = text; *c; c++) {
		lines += *c == '\n';
		commas += *c == ',';
	}
	pool.addrs = track_zone_allocation(zone, xcalloc(lines + commas + 1, sizeof(*pool.addrs)));
	pool.names = track_zone_allocation(zone, xcalloc(2 * lines + commas, sizeof(*pool.names)));
	zone->entries =
		xreallocarray(zone->entries, zone->n_entries + lines, sizeof(*zone->entries));
	while ((line = strsep(&text, "\n"))) {
		if (parse_zone_tombstone(line, &offset, &container)) {
			apply_zone_tombstone(zone, offset, container);
		} else if (parse_zone_line(line, zone, &pool, &zone->entries[zone->n_entries])) {
			zone->entries[zone->n_entries++].line_offset =
				(uint32_t)(from + (size_t)(line - begin));
		}
	}
	/* Drop removed entries from @first on, which have no keys yet. */
	n = first;
	for (size_t i = first; i < zone->n_entries; i++)
		if (*zone->entries[i].container_id)
			zone->entries[n++] = zone->entries[i];
	zone->n_entries = n;

	index_zone_entries(zone, first);
}

int zone_parse(char *text, const char *name, struct dns_zone *ret, struct err *e)
{
	struct dns_zone zone = { .name = xstrdup(name) };
	char *rest = track_zone_allocation(&zone, text);
	char *first = strsep(&rest, "\n");
	int r;

	if (!first || strncmp(first, ZONE_MAGIC, strlen(ZONE_MAGIC)) != 0 || !rest) {
		zone_clear(&zone);
		r = err_msg(e, EINVAL,
			    "the DNS zone file of %s has an unknown format, perhaps from another "
			    "release",
			    name);
		return err_advise_interrupting(e, r, STOPS_CONTAINER, ": ",
					       "restart the network's containers");
	}
	zone.domain = first + strlen(ZONE_MAGIC);
	if (strcmp(zone.domain, "-") == 0)
		zone.domain = "";
	parse_zone_lines(&zone, rest, (size_t)(rest - text));
	*ret = zone;

	return 0;
}

int read_zone_text_from_offset(const char *path, size_t from, ino_t *ino, char **ret)
{
	AUTO_FD int fd = file_broker_open(path, O_RDONLY | O_NOFOLLOW);
	AUTO_FREE char *text = NULL;
	struct stat st;
	ssize_t len;

	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if ((*ino && *ino != st.st_ino) || (size_t)st.st_size < from ||
	    (from > 0 && (st.st_mode & ZONE_MODE_UNLOGGED)))
		return -ESTALE;
	if (st.st_size > ZONE_FILE_MAX)
		return -EFBIG;
	text = xmalloc((size_t)st.st_size - from + 1);
	len = pread(fd, text, (size_t)st.st_size - from, (off_t)from);
	if (len < 0)
		return -errno;
	text[len] = '\0';
	*ino = st.st_ino;
	*ret = MOVE_PTR(text);

	return !!(st.st_mode & ZONE_MODE_UNLOGGED);
}

/* A line without a newline is still being written. Return: the length without it. */
static size_t strip_partial_line(char *text)
{
	char *end = strrchr(text, '\n');

	if (end)
		end[1] = '\0';

	return end ? (size_t)(end + 1 - text) : 0;
}

/* Return: the line of @key that has no tombstone, or "". */
static const char *find_live_zone_line(const char *text, size_t len, const char *key)
{
	const char *end = text + len, *at = text;

	while ((at = memmem(at + 1, (size_t)(end - at - 1), key, OWNER_KEY_LEN))) {
		char tombstone[32];
		const int n = snprintf(tombstone, sizeof(tombstone), "\n- %td - ", at - text);

		if (at[-1] == '\n' && !memmem(at, (size_t)(end - at), tombstone, (size_t)n))
			return at;
	}

	return "";
}

/* Read a zone's complete lines.  @ret: NULL on entry; owned by the caller.  Return: their length, or a negative errno. */
static ssize_t read_zone_text(const char *dir, const char *name, ino_t *ino, char **ret,
			      struct err *e)
{
	char path[PATH_MAX];
	int r;

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	r = read_zone_text_from_offset(path, 0, ino, ret);

	if (!*ret)
		return err_sys(e, -r, "read %s", path);
	return (ssize_t)strip_partial_line(*ret);
}

int zone_read_entry(const char *dir, const char *name, const char *key, struct dns_zone *ret,
		    struct err *e)
{
	AUTO_FREE char *text = NULL;
	ino_t ino = 0;
	const ssize_t len = read_zone_text(dir, name, &ino, &text, e);
	const char *line;

	if (!text)
		return (int)len;
	line = len > 0 ? find_live_zone_line(text, (size_t)len, key) : "";

	return zone_parse(xasprintf("%.*s\n%.*s\n", (int)strcspn(text, "\n"), text,
				    (int)strcspn(line, "\n"), line),
			  name, ret, e);
}

int zone_read(const char *dir, const char *name, struct dns_zone *ret, struct err *e)
{
	char *text = NULL;
	ino_t ino = 0;
	const ssize_t len = read_zone_text(dir, name, &ino, &text, e);
	int r;

	if (!text)
		return (int)len;
	r = zone_parse(text, name, ret, e);
	if (r < 0)
		return r;
	ret->ino = ino;
	ret->bytes_read = (size_t)len;

	return 0;
}

int zone_read_changes(const char *dir, struct dns_zone *zone)
{
	char path[PATH_MAX];
	char *text = NULL;
	size_t len, from;
	int r;

	snprintf(path, sizeof(path), "%s/%s", dir, zone->name);
	r = read_zone_text_from_offset(path, zone->bytes_read, &zone->ino, &text);
	if (!text)
		return r;
	len = strip_partial_line(text);
	text = track_zone_allocation(zone, text);
	from = zone->bytes_read;
	zone->bytes_read += len;
	if (len > 0)
		parse_zone_lines(zone, text, from);

	return 0;
}

void zone_clear(struct dns_zone *zone)
{
	for (size_t i = 0; i < zone->n_allocations; i++)
		free(zone->allocations[i]);
	free(zone->allocations);
	free(zone->entries);
	free(zone->buckets);
	free(zone->keys);
	free(zone->name);
	*zone = (struct dns_zone){ .name = NULL };
}

/* ---- print --------------------------------------------------------------- */

bool dns_is_server_address(const struct ip_addr *ip)
{
	const bool v4 = ip->family == AF_INET;
	struct ip_addr server;
	struct ip_net block;

	(void)ip_parse(v4 ? NAMES_ADDRESS : NAMES_ADDRESS6, &server);
	(void)ip_net_parse(v4 ? NAMES_BLOCK : NAMES_BLOCK6, &block);

	return ip_equal(ip, &server) || ip_net_contains(&block, ip);
}

bool dns_name_is_valid(const char *name)
{
	size_t label = 0, len = 0;

	for (; name[len]; len++) {
		unsigned char c = (unsigned char)name[len];

		if (c <= ' ' || c >= 0x7f || c == ',' || (c == '.' && label == 0))
			return false;
		label = c == '.' ? 0 : label + 1;
		if (label > DNS_LABEL_MAX)
			return false;
	}

	return label > 0 && len < DNS_NAME_SIZE - 2 && strcmp(name, "-") != 0;
}

bool dns_name_is_below(const char *name, const char *domain)
{
	const size_t len = strlen(name), domain_len = strlen(domain);

	return domain_len > 0 && len > domain_len + 1 && name[len - domain_len - 1] == '.' &&
	       strcasecmp(name + len - domain_len, domain) == 0;
}

static void print_lowercase(FILE *f, const char *name)
{
	for (; *name; name++)
		putc_unlocked(tolower((unsigned char)*name), f);
}

void zone_print_header(FILE *f, const char *domain)
{
	fprintf(f, ZONE_MAGIC "%s\n", *domain ? domain : "-");
}

void zone_print_entry(FILE *f, const struct zone_entry *entry)
{
	const char *flag;
	char text[IP_STRLEN];

	if (entry->blocks_query_forwarding)
		flag = INTERNAL;
	else if (entry->is_service)
		flag = SERVICE;
	else if (entry->is_stopping_or_unhealthy)
		flag = DRAINING;
	else
		flag = NULL;
	fprintf(f, "%.*s %s %s %s ", OWNER_KEY_LEN, entry->owner_tag_key, entry->host_ifname,
		entry->query_arrival_ifname, entry->container_id);
	for (size_t i = 0; i < entry->n_addrs; i++)
		fprintf(f, "%s%s", i ? "," : "", ip_str(&entry->addrs[i], text));
	fputs(entry->n_addrs ? " " : "- ", f);
	for (size_t i = 0; entry->names[i]; i++) {
		fputs(i ? "," : "", f);
		print_lowercase(f, entry->names[i]);
	}
	fputs(entry->names[0] ? "" : "-", f);
	for (size_t i = 0; entry->docker_link_aliases && entry->docker_link_aliases[i]; i++) {
		if (i == 0)
			fputs(" ", f);
		else
			fputs(i % 2 ? ":" : ",", f);
		print_lowercase(f, entry->docker_link_aliases[i]);
	}
	if (flag || ip_is_set(&entry->host_docker_internal_ips[0]) ||
	    ip_is_set(&entry->host_docker_internal_ips[1]) || entry->upstream_servers ||
	    entry->allow_list_mode != ZONE_LIST_NONE || entry->port53_entries ||
	    entry->names_state != ZONE_NAMES_FINAL)
		fprintf(f, "%s %s",
			entry->docker_link_aliases && entry->docker_link_aliases[0] ? "" : " -",
			flag ?: "-");
	for (size_t i = 0, n = 0; i < ARRAY_SIZE(entry->host_docker_internal_ips); i++)
		if (ip_is_set(&entry->host_docker_internal_ips[i]))
			fprintf(f, "%s%s", n++ ? "," : " " HOST,
				ip_str(&entry->host_docker_internal_ips[i], text));
	if (entry->upstream_servers)
		fprintf(f, " " SERVERS "%s", entry->upstream_servers);
	if (entry->upstream_servers && entry->upstream_ifnames)
		fprintf(f, " " VIA "%s", entry->upstream_ifnames);
	if (entry->allow_list_mode != ZONE_LIST_NONE)
		fprintf(f, " " LIST "%s", list_modes[entry->allow_list_mode]);
	if (entry->allow_list_mode != ZONE_LIST_NONE && entry->allowed_names)
		fprintf(f, " " LISTED "%s", entry->allowed_names);
	if (entry->port53_entries)
		fprintf(f, " " PORT53 "%s", entry->port53_entries);
	if (entry->names_state != ZONE_NAMES_FINAL)
		fprintf(f, " " NAMES "%s", names_states[entry->names_state]);
	fputc('\n', f);
}

bool zone_dir_is_empty(const char *dir)
{
	DIR *d = opendir(dir);
	const struct dirent *item;
	bool found = false;

	while (d && !found && (item = readdir(d)))
		found = *item->d_name != '.';
	if (d)
		closedir(d);

	return !found;
}
