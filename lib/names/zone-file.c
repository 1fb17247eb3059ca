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
#define LISTED	 "listed="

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
	struct stat above;

	if (fd >= 0 && fstat(fd, &above) < 0)
		above.st_uid = 0;
	for (size_t i = 0; i < ARRAY_SIZE(names) && fd >= 0; i++) {
		AUTO_FD int last = fd;

		fd = openat(last, names[i], O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
		if (fd < 0 || fchown(fd, above.st_uid, 0) < 0 || fchmod(fd, 0770) < 0)
			break;
	}
	if (fd >= 0)
		close(fd);
}

/* ---- index --------------------------------------------------------------- */

static uint32_t *get_zone_index_bucket(const struct dns_zone *net, enum names_kind kind,
				       const void *value)
{
	const struct ip_addr *ip = value;
	const void *byte = kind == NAMES_IP ? ip->b : value;
	size_t len = kind == NAMES_IP ? ip_size(ip->family) : strlen(value);

	return &net->heads[(hash_table_fnv1a(byte, len) ^ (uint32_t)kind) & (net->n_heads - 1)];
}

/* Appends to the ring, so that entries are found in file order. */
static void add_zone_index_key(struct dns_zone *net, enum names_kind kind, const void *value,
			       size_t entry)
{
	uint32_t *last = get_zone_index_bucket(net, kind, value), i = (uint32_t)++net->n_keys;
	uint32_t *next = &net->keys[i - 1].next;

	net->keys[i - 1].entry = (uint32_t)entry;
	*next = i;
	if (*last > 0) {
		*next = net->keys[*last - 1].next;
		net->keys[*last - 1].next = i;
	}
	*last = i;
}

/* Index the entries from @first on. The table is rebuilt when it becomes too small. */
static void index_zone_entries(struct dns_zone *net, size_t first)
{
	size_t n = net->n_keys, heads = net->n_heads ? net->n_heads : 1;

	for (size_t i = first; i < net->n; i++) {
		n += 1 + net->entries[i].n_addrs;
		for (size_t k = 0; net->entries[i].names[k]; k++)
			n++;
	}
	while (heads < n)
		heads *= 2;
	if (heads > net->n_heads) {
		free(net->heads);
		free(net->keys);
		net->heads = xcalloc(heads, sizeof(*net->heads));
		net->keys = NULL;
		net->n_heads = heads;
		net->n_keys = 0;
		first = 0;
	}
	net->keys = xreallocarray(net->keys, n, sizeof(*net->keys));
	for (size_t i = first; i < net->n; i++) {
		const struct zone_entry *entry = &net->entries[i];

		add_zone_index_key(net, NAMES_CONTAINER, entry->container, i);
		for (size_t k = 0; k < entry->n_addrs; k++)
			add_zone_index_key(net, NAMES_IP, &entry->addrs[k], i);
		for (size_t k = 0; entry->names[k]; k++)
			add_zone_index_key(net, NAMES_NAME, entry->names[k], i);
	}
}

static bool zone_entry_matches_key(const struct zone_entry *entry, enum names_kind kind,
				   const void *value)
{
	if (kind == NAMES_CONTAINER)
		return strcmp(entry->container, value) == 0;
	for (size_t i = 0; kind == NAMES_IP && i < entry->n_addrs; i++)
		if (ip_equal(&entry->addrs[i], value))
			return true;
	for (size_t i = 0; kind == NAMES_NAME && entry->names[i]; i++)
		if (strcmp(entry->names[i], value) == 0)
			return true;

	return false;
}

const struct zone_entry *zone_find_entry(const struct dns_zone *net, enum names_kind kind,
					 const void *value, size_t *at)
{
	size_t last = net->keys ? *get_zone_index_bucket(net, kind, value) : 0, i = *at;
	const struct names_key *had = i > 0 ? &net->keys[i - 1] : NULL;

	while (last > 0 && i != last) {
		const struct names_key *key;

		i = net->keys[(i > 0 ? i : last) - 1].next;
		key = &net->keys[i - 1];
		/* A name that an entry has twice counts once. */
		if ((had && had->entry == key->entry) ||
		    !zone_entry_matches_key(&net->entries[key->entry], kind, value))
			continue;
		*at = i;
		return &net->entries[key->entry];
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
static bool parse_zone_tombstone(const char *line, size_t *ret_at, const char **ret_container)
{
	char *end;

	if (!is_zone_tombstone_line(line))
		return false;
	*ret_at = strtoul(line + 2, &end, 10);
	*ret_container = end + 3;

	return true;
}

/* Preallocated storage for the address and name lists of all lines. */
struct list_pool {
	struct ip_addr *addrs;
	const char **names;
};

/* Return: @piece, which zone_clear() will free. */
static void *track_zone_allocation(struct dns_zone *net, void *piece)
{
	net->allocations =
		xreallocarray(net->allocations, net->n_allocations + 1, sizeof(*net->allocations));

	return net->allocations[net->n_allocations++] = piece;
}

/* Allocated separately, because few containers have link aliases. */
static void parse_link_aliases(char *list, struct dns_zone *net, struct zone_entry *ret)
{
	/* Two pointers per item, and an item has at least three characters. */
	const char **links =
		track_zone_allocation(net, xcalloc(strlen(list) + 3, sizeof(*ret->links)));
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
	ret->links = links;
}

static void parse_host_addresses(char *list, struct zone_entry *ret)
{
	struct ip_addr ip;

	for (const char *item; (item = strsep(&list, ","));)
		if (ip_parse(item, &ip) == 0)
			ret->host[ip.family == AF_INET6] = ip;
}

static void parse_named_field(char *field, struct zone_entry *ret)
{
	if (strncmp(field, HOST, strlen(HOST)) == 0)
		parse_host_addresses(field + strlen(HOST), ret);
	else if (strncmp(field, SERVERS, strlen(SERVERS)) == 0)
		ret->servers = field + strlen(SERVERS);
	else if (strncmp(field, VIA, strlen(VIA)) == 0)
		ret->via = field + strlen(VIA);
	else if (strncmp(field, LISTED, strlen(LISTED)) == 0)
		ret->listed = field + strlen(LISTED);
	else if (strncmp(field, LIST, strlen(LIST)) == 0)
		for (size_t i = ZONE_LIST_ENFORCED; i < ARRAY_SIZE(list_modes); i++)
			if (strcmp(field + strlen(LIST), list_modes[i]) == 0)
				ret->list = (enum zone_list)i;
}

/* Return: whether the line is a valid entry. */
static bool parse_zone_line(char *line, struct dns_zone *net, struct list_pool *pool,
			    struct zone_entry *ret)
{
	char *field[FIELDS], *item, *links, *flag;

	for (size_t i = 0; i < FIELDS; i++) {
		field[i] = strsep(&line, " ");
		if (!field[i] || !*field[i])
			return false;
	}
	*ret = (struct zone_entry){
		.key = field[0],
		.link = field[1],
		.device = field[2],
		.container = field[3],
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
			net->has_wildcard |= wildcard_get_domain(item) != NULL;
		}
	*pool->names++ = NULL;
	links = strsep(&line, " ");
	if (links && *links)
		parse_link_aliases(links, net, ret);
	flag = strsep(&line, " ");
	ret->internal = flag && strcmp(flag, INTERNAL) == 0;
	ret->service = flag && strcmp(flag, SERVICE) == 0;
	ret->draining = flag && strcmp(flag, DRAINING) == 0;
	net->has_draining |= ret->draining;
	while ((item = strsep(&line, " ")))
		parse_named_field(item, ret);
	net->has_listed |= ret->listed != NULL;

	return true;
}

static int compare_zone_entry_offsets(const void *at, const void *entry)
{
	size_t a = *(const size_t *)at, b = ((const struct zone_entry *)entry)->at;

	return a < b ? -1 : a > b;
}

/* The entry's keys stay in the index, but no longer match. */
static void apply_zone_tombstone(struct dns_zone *net, size_t at, const char *container)
{
	struct zone_entry *entry =
		bsearch(&at, net->entries, net->n, sizeof(*entry), compare_zone_entry_offsets);

	if (!entry || strcmp(entry->container, container) != 0)
		return;
	entry->key = entry->link = entry->device = "-";
	entry->container = "";
	entry->n_addrs = 0;
	entry->names[0] = NULL;
	entry->links = NULL;
	entry->service = entry->draining = false;
}

/* Add the entries of @text, which @net owns. @from: its offset in the file */
static void parse_zone_lines(struct dns_zone *net, char *text, size_t from)
{
	size_t lines = 1, commas = 0, first = net->n, at;
	const char *begin = text, *container;
	struct list_pool pool = { 0 };
	char *line;
	size_t n;

	for (const char *c = text; *c; c++) {
		lines += *c == '\n';
		commas += *c == ',';
	}
	pool.addrs = track_zone_allocation(net, xcalloc(lines + commas + 1, sizeof(*pool.addrs)));
	pool.names = track_zone_allocation(net, xcalloc(2 * lines + commas, sizeof(*pool.names)));
	net->entries = xreallocarray(net->entries, net->n + lines, sizeof(*net->entries));
	while ((line = strsep(&text, "\n"))) {
		if (parse_zone_tombstone(line, &at, &container)) {
			apply_zone_tombstone(net, at, container);
		} else if (parse_zone_line(line, net, &pool, &net->entries[net->n])) {
			net->entries[net->n++].at = (uint32_t)(from + (size_t)(line - begin));
		}
	}
	/* Drop removed entries from @first on, which have no keys yet. */
	n = first;
	for (size_t i = first; i < net->n; i++)
		if (*net->entries[i].container)
			net->entries[n++] = net->entries[i];
	net->n = n;

	index_zone_entries(net, first);
}

int zone_parse(char *text, const char *name, struct dns_zone *ret, struct err *e)
{
	struct dns_zone net = { .name = xstrdup(name) };
	char *rest = track_zone_allocation(&net, text);
	char *first = strsep(&rest, "\n");

	if (!first || strncmp(first, ZONE_MAGIC, strlen(ZONE_MAGIC)) != 0 || !rest) {
		zone_clear(&net);
		return err_msg(e, EINVAL,
			       "the DNS zone file of %s has an unknown format, perhaps from "
			       "another release: restart the network's containers",
			       name);
	}
	net.domain = first + strlen(ZONE_MAGIC);
	if (strcmp(net.domain, "-") == 0)
		net.domain = "";
	parse_zone_lines(&net, rest, (size_t)(rest - text));
	*ret = net;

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

	return *ret ? (ssize_t)strip_partial_line(*ret) : err_sys(e, -r, "read %s", path);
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
	ret->len = (size_t)len;

	return 0;
}

int zone_read_changes(const char *dir, struct dns_zone *net)
{
	char path[PATH_MAX];
	char *text = NULL;
	size_t len, from;
	int r;

	snprintf(path, sizeof(path), "%s/%s", dir, net->name);
	r = read_zone_text_from_offset(path, net->len, &net->ino, &text);
	if (!text)
		return r;
	len = strip_partial_line(text);
	text = track_zone_allocation(net, text);
	from = net->len;
	net->len += len;
	if (len > 0)
		parse_zone_lines(net, text, from);

	return 0;
}

void zone_clear(struct dns_zone *net)
{
	for (size_t i = 0; i < net->n_allocations; i++)
		free(net->allocations[i]);
	free(net->allocations);
	free(net->entries);
	free(net->heads);
	free(net->keys);
	free(net->name);
	*net = (struct dns_zone){ .name = NULL };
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
	const size_t len = strlen(name), end = strlen(domain);

	return end > 0 && len > end + 1 && name[len - end - 1] == '.' &&
	       strcasecmp(name + len - end, domain) == 0;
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
	const char *flag = entry->internal  ? INTERNAL
			   : entry->service ? SERVICE
					    : (entry->draining ? DRAINING : NULL);
	char text[IP_STRLEN];

	fprintf(f, "%.*s %s %s %s ", OWNER_KEY_LEN, entry->key, entry->link, entry->device,
		entry->container);
	for (size_t i = 0; i < entry->n_addrs; i++)
		fprintf(f, "%s%s", i ? "," : "", ip_str(&entry->addrs[i], text));
	fputs(entry->n_addrs ? " " : "- ", f);
	for (size_t i = 0; entry->names[i]; i++) {
		fputs(i ? "," : "", f);
		print_lowercase(f, entry->names[i]);
	}
	fputs(entry->names[0] ? "" : "-", f);
	for (size_t i = 0; entry->links && entry->links[i]; i++) {
		fputs(i % 2 ? ":" : i ? "," : " ", f);
		print_lowercase(f, entry->links[i]);
	}
	if (flag || ip_is_set(&entry->host[0]) || ip_is_set(&entry->host[1]) || entry->servers ||
	    entry->list != ZONE_LIST_NONE)
		fprintf(f, "%s %s", entry->links && entry->links[0] ? "" : " -", flag ?: "-");
	for (size_t i = 0, n = 0; i < ARRAY_SIZE(entry->host); i++)
		if (ip_is_set(&entry->host[i]))
			fprintf(f, "%s%s", n++ ? "," : " " HOST, ip_str(&entry->host[i], text));
	if (entry->servers)
		fprintf(f, " " SERVERS "%s", entry->servers);
	if (entry->servers && entry->via)
		fprintf(f, " " VIA "%s", entry->via);
	if (entry->list != ZONE_LIST_NONE)
		fprintf(f, " " LIST "%s", list_modes[entry->list]);
	if (entry->list != ZONE_LIST_NONE && entry->listed)
		fprintf(f, " " LISTED "%s", entry->listed);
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
