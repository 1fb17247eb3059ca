/* SPDX-License-Identifier: GPL-2.0-or-later */
/* zone-file-edit - change zone files under their lock, in place or by replacing them; see zone-file.h */
#include "lib/base/hash-table.h"
#include "lib/names/zone-file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/names/dns-wire.h"
#include "lib/names/zone-file-private.h"

#define WAIT_MS	       10000
#define ZONE_FILE_MODE 0644

/* Return: as read_zone_text_from_offset(). */
static int read_zone_text(const char *path, char **ret)
{
	return read_zone_text_from_offset(path, 0, &(ino_t){ 0 }, ret);
}

static bool is_out_of_space(int r)
{
	return r == -ENOSPC || r == -EDQUOT;
}

static int create_zone_dir(const char *dir)
{
	int r;

	if (access(dir, F_OK) == 0)
		return 0;
	r = file_make_dirs(dir, 0700);
	if (r == 0 && strcmp(dir, zone_dir()) == 0)
		zone_dir_set_owner();

	return r < 0 ? r : 0;
}

/* ---- in-place edits -------------------------------------------------------- */

/*
 * Edits leave other lines at their offsets, so that neither the writes nor the server's reads grow
 * with the file. New lines are appended. To remove a line, a tombstone is appended, and the line is
 * then overwritten with newlines:
 *
 *	- OFFSET - CONTAINER-ID
 *
 * A removal needs no free space: if the tombstone does not fit, the line is only overwritten, and the
 * file gets ZONE_MODE_UNLOGGED.  The server then reads all of the file at each change, so the next
 * change replaces the file if it can.
 */
struct edit {
	const char *text;    /* the file's complete lines; borrowed */
	FILE *append_stream; /* stream for appended lines */
	char *added;
	size_t added_len; /* bytes */
	struct edit_line {
		size_t offset, len; /* including the newline */
	} *removed;
	size_t n_removed;
};

#define COMPACT_MIN 4096 /* bytes; smaller files are never compacted */

static void zone_edit_begin(struct edit *edit, const char *text)
{
	*edit = (struct edit){ .text = text };
	edit->append_stream = xcheck_alloc(open_memstream(&edit->added, &edit->added_len));
}

static void zone_edit_clear(struct edit *edit)
{
	if (edit->append_stream)
		fclose(edit->append_stream);
	free(edit->added);
	free(edit->removed);
	*edit = (struct edit){ .text = NULL };
}

/* @line: points into @edit->text */
static void zone_edit_remove_line(struct edit *edit, const char *line)
{
	edit->removed = xreallocarray(edit->removed, edit->n_removed + 1, sizeof(*edit->removed));
	edit->removed[edit->n_removed++] =
		(struct edit_line){ .offset = (size_t)(line - edit->text),
				    .len = strcspn(line, "\n") + 1 };
}

/* Whether removed lines and tombstones make up more than half of the file. */
static bool zone_needs_compaction(const struct edit *edit)
{
	size_t wasted = 0, len = 0;

	for (const char *line = edit->text, *end; *line; line = end + 1) {
		/* A removed line is a run of newlines. */
		end = *line == '\n' ? line + strspn(line, "\n") - 1 : strchr(line, '\n');
		len += (size_t)(end - line) + 1;
		if (*line == '\n' || is_zone_tombstone_line(line))
			wasted += (size_t)(end - line) + 1;
	}
	for (size_t i = 0; i < edit->n_removed; i++)
		wasted += edit->removed[i].len;

	return len > COMPACT_MIN && wasted > len / 2;
}

static int blank_out_zone_line(int fd, struct edit_line line)
{
	char newlines[512];

	memset(newlines, '\n', sizeof(newlines));
	while (line.len > 0) {
		size_t len = line.len < sizeof(newlines) ? line.len : sizeof(newlines);
		ssize_t n = pwrite(fd, newlines, len, (off_t)line.offset);

		if (n <= 0)
			return n < 0 ? -errno : -EIO;
		line.offset += (size_t)n;
		line.len -= (size_t)n;
	}

	return 0;
}

/* Return: 0; or an errno, with no line added. */
static int zone_edit_commit(struct edit *edit, const char *path)
{
	AUTO_FD int fd = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
	off_t size;
	const bool only_removes = ftell(edit->append_stream) == 0;
	int r;

	if (fd < 0)
		return -errno;
	size = lseek(fd, 0, SEEK_END);
	if (size < 0)
		return -errno;
	for (size_t i = 0; i < edit->n_removed; i++) {
		const char *container = edit->text + edit->removed[i].offset;

		for (int field = 0; field < 3; field++)
			container += strcspn(container, " \n") + 1;
		fprintf(edit->append_stream, "- %zu - %.*s\n", edit->removed[i].offset,
			(int)strcspn(container, " \n"), container);
	}
	(void)xcheck_alloc(fclose(MOVE_PTR(edit->append_stream)) == 0 ? edit->added : NULL);
	r = file_write(fd, edit->added, edit->added_len);
	if (r < 0) {
		(void)!ftruncate(fd, size);
		if (!only_removes || !is_out_of_space(r) ||
		    fchmod(fd, ZONE_FILE_MODE | ZONE_MODE_UNLOGGED) < 0)
			return r;
	}
	/* Best effort after a tombstone, which is all that a reader needs. */
	for (size_t i = 0; i < edit->n_removed; i++)
		if (blank_out_zone_line(fd, edit->removed[i]) < 0 && r < 0)
			return r;

	return 0;
}

/* ---- changes by plugins, and whole files ----------------------------------- */

struct zone_change {
	const char *domain;		/* NULL: unchanged */
	const struct zone_entry *entry; /* to add, or NULL */
	bool (*should_remove)(const char *key, const void *data);
	const void *data;
};

/* A remote container's line has no key and no device. */
static bool is_remote_container_line(const char *line)
{
	const char *host_ifname = strncmp(line, "- ", 2) == 0 ? line + 2 : "";

	return strncmp(host_ifname + strcspn(host_ifname, " "), " - ", 3) == 0;
}

/* The temporary file's name starts with a dot, so that it is not taken for a zone. */
static int replace_zone_file(const char *dir, const char *path, const char *text, size_t len)
{
	char temp[PATH_MAX];

	snprintf(temp, sizeof(temp), "%s/.new", dir);

	return file_replace(AT_FDCWD, &(struct file_new){ .name = path,
							  .temp_name = temp,
							  .bytes = text,
							  .len = len,
							  .mode = ZONE_FILE_MODE });
}

/* Whether the file has only complete lines and the given domain. @domain: NULL for any. */
static bool is_zone_editable(const char *text, const char *domain)
{
	char first[DNS_NAME_SIZE + 32];
	int len = snprintf(first, sizeof(first), ZONE_MAGIC "%s%s", domain && !*domain ? "-" : "",
			   domain ? domain : "");

	return strncmp(text, first, (size_t)len) == 0 && (!domain || text[len] == '\n') &&
	       text[strlen(text) - 1] == '\n';
}

/*
 * @text: of the file; restored on return
 * Return: 0; -ESTALE to rewrite the file, only with @may_compact; or an errno.
 */
static int edit_zone_in_place(const char *path, char *text, const struct zone_change *c,
			      bool may_compact)
{
	AUTO(zone_edit_clear) struct edit edit = { 0 };
	char *line = strchr(text, '\n') + 1, *end;
	bool has_local = false; /* a local container's line remains */

	zone_edit_begin(&edit, text);
	/* Fast path: a new attachment has no line to replace. */
	if (c->entry && !memmem(text, strlen(text), c->entry->owner_tag_key, OWNER_KEY_LEN))
		line += strlen(line);
	for (; *line; line = end + 1) {
		end = *line == '\n' ? line + strspn(line, "\n") - 1 : strchr(line, '\n');
		*end = '\0';
		if (*line && *line != '\n' && !is_zone_tombstone_line(line)) {
			if (c->should_remove(line, c->data))
				zone_edit_remove_line(&edit, line);
			else
				has_local |= !is_remote_container_line(line);
		}
		*end = '\n';
	}
	if (!has_local && !c->entry)
		return unlink(path) < 0 ? -errno : 0;
	if (edit.n_removed == 0 && !c->entry)
		return 0;
	if (may_compact && edit.n_removed > 0 && zone_needs_compaction(&edit))
		return -ESTALE;
	if (c->entry)
		zone_print_entry(edit.append_stream, c->entry);

	return zone_edit_commit(&edit, path);
}

/* Replace the file with a compacted copy that has the change.  @old: its text, "" if there is none */
static int rewrite_zone(const char *dir, const char *path, const char *old,
			const struct zone_change *c)
{
	AUTO_FREE char *lines = xstrdup(old), *new = NULL;
	char *rest = lines, *line = strsep(&rest, "\n");
	bool has_local = c->entry; /* a local container's line remains */
	size_t len = 0;
	FILE *f = xcheck_alloc(open_memstream(&new, &len));

	if (c->domain)
		zone_print_header(f, c->domain);
	else
		fprintf(f, "%s\n", line);
	while ((line = strsep(&rest, "\n"))) {
		if (!*line || is_zone_tombstone_line(line) || c->should_remove(line, c->data))
			continue;
		fprintf(f, "%s\n", line);
		has_local |= !is_remote_container_line(line);
	}
	if (c->entry)
		zone_print_entry(f, c->entry);
	(void)xcheck_alloc(fclose(f) == 0 ? new : NULL);
	if (has_local)
		return replace_zone_file(dir, path, new, len);

	return unlink(path) < 0 ? -errno : 0;
}

static int apply_zone_change_locked(const char *dir, const char *path, const struct zone_change *c)
{
	AUTO_FREE char *old = NULL;
	int r = read_zone_text(path, &old);
	const bool is_editable = old && is_zone_editable(old, c->domain);

	if (r == -ENOENT && !c->entry)
		return 0;
	if (r < 0 && r != -ENOENT)
		return r;
	if (is_editable && r == 0)
		r = edit_zone_in_place(path, old, c, true);
	else
		r = -ESTALE;
	if (r != -ESTALE)
		return r;
	r = rewrite_zone(dir, path, old ?: "", c);

	if (is_editable && is_out_of_space(r))
		return edit_zone_in_place(path, old, c, false);
	return r;
}

static int apply_zone_change(const char *dir, const char *network, const struct zone_change *c,
			     bool *ret_no_zones_left, struct err *e)
{
	AUTO_FD int lock = -1;
	char path[PATH_MAX];
	int r;

	snprintf(path, sizeof(path), "%s/%s", dir, network);
	if (!c->entry && access(dir, F_OK) < 0)
		return 0;
	lock = lock_acquire(NAMES_DIR_LOCK, WAIT_MS);
	if (lock == -ETIMEDOUT) {
		r = err_cni(e, CNI_E_AGAIN, "another process is changing %s", dir);
		return err_advise(e, r, ": ", "try again");
	}
	if (lock < 0)
		r = lock;
	else if (c->entry)
		r = create_zone_dir(dir);
	else
		r = 0;
	if (r == 0)
		r = apply_zone_change_locked(dir, path, c);
	if (r < 0)
		return err_sys(e, -r, "write %s", path);
	if (ret_no_zones_left)
		*ret_no_zones_left = zone_dir_is_empty(dir);

	return 0;
}

static bool has_attachment_key(const char *key, const void *data)
{
	return strncmp(key, data, OWNER_KEY_LEN) == 0;
}

int zone_put_entry(const char *dir, const char *network, const char *domain,
		   const struct zone_entry *entry, struct err *e)
{
	const struct zone_change c = { .domain = domain,
				       .entry = entry,
				       .should_remove = has_attachment_key,
				       .data = entry->owner_tag_key };

	return apply_zone_change(dir, network, &c, NULL, e);
}

int zone_remove_entries(const char *dir, const char *network,
			bool (*should_remove)(const char *key, const void *data), const void *data,
			bool *ret_no_zones_left, struct err *e)
{
	const struct zone_change c = { .should_remove = should_remove, .data = data };

	return apply_zone_change(dir, network, &c, ret_no_zones_left, e);
}

static int compare_zone_line_keys(const void *a, const void *b)
{
	return strncmp(*(char *const *)a, *(char *const *)b, OWNER_KEY_LEN);
}

/*
 * Return @text, with each attachment's line taken from @old if it is there, since dnsname knows
 * more about it. @old is modified. The result is owned by the caller.
 */
static char *merge_zone_lines(char *old, const char *text)
{
	AUTO_FREE char **lines = NULL;
	size_t n = 0, max = 0;
	char *line, *new = xmalloc(strlen(old) + strlen(text) + 1), *to = new;

	for (const char *c = old; *c; c++)
		max += *c == '\n';
	lines = xcalloc(max + 1, sizeof(*lines));
	while ((line = strsep(&old, "\n")))
		if (n <= max && strncmp(line, "- ", 2) != 0 && strlen(line) > OWNER_KEY_LEN &&
		    line[OWNER_KEY_LEN] == ' ')
			lines[n++] = line;
	qsort(lines, n, sizeof(*lines), compare_zone_line_keys);
	for (const char *end; (end = strchr(text, '\n')); text = end + 1) {
		char *const *old_line =
			bsearch(&text, lines, n, sizeof(*lines), compare_zone_line_keys);

		to = old_line ? stpcpy(to, *old_line) : mempcpy(to, text, (size_t)(end - text));
		*to++ = '\n';
		/* Use each old line only once: the buffer has no room for repeats. */
		if (old_line)
			(*old_line)[OWNER_KEY_LEN] = '\0';
	}
	*to = '\0';

	return new;
}

/* Order-independent hash of the lines, ignoring blank lines and tombstones. */
static uint64_t hash_zone_lines(const char *text)
{
	uint64_t sum = 0;

	for (const char *line = text, *end; *line; line = *end ? end + 1 : end) {
		end = strchrnul(line, '\n');
		if (end > line && !is_zone_tombstone_line(line))
			sum += hash_bytes(line, (size_t)(end - line));
	}

	return sum;
}

int zone_write(const char *dir, const char *network, const char *text, int wait_ms, ino_t *ret_ino,
	       struct err *e)
{
	AUTO_FREE char *old = NULL, *old_copy = NULL, *new = NULL;
	AUTO_FD int lock = -1;
	char path[PATH_MAX];
	struct stat st;
	int r;

	snprintf(path, sizeof(path), "%s/%s", dir, network);
	if (!text && access(path, F_OK) < 0)
		return 0;
	lock = lock_acquire(NAMES_DIR_LOCK, wait_ms);
	if (lock < 0)
		r = lock;
	else if (!text)
		r = unlink(path) < 0 && errno != ENOENT ? -errno : 0;
	else
		r = create_zone_dir(dir);
	if (r == 0 && text) {
		(void)read_zone_text(path, &old);
		if (old) {
			old_copy = xstrdup(old);
			text = new = merge_zone_lines(old_copy, text);
		}
		if (!old || hash_zone_lines(old) != hash_zone_lines(new))
			r = replace_zone_file(dir, path, text, strlen(text));
	}
	if (r == 0 && ret_ino)
		*ret_ino = stat(path, &st) == 0 ? st.st_ino : 0;

	if (r < 0)
		return err_sys(e, -r, "write %s", path);
	return 0;
}

/* ---- single-line updates by netd ------------------------------------------- */

/* Return: the start of the field that follows the first @fields. */
static const char *skip_zone_line_fields(const char *line, int fields)
{
	while (fields-- > 0)
		line += strcspn(line, " ") + 1;

	return line;
}

static int update_zone_line_locked(const char *path, ino_t ino, const char *line, bool is_removal)
{
	AUTO(zone_edit_clear) struct edit edit = { 0 };
	AUTO_FREE char *old = NULL, *key = NULL;
	bool remote = is_remote_container_line(line);
	const char *from = skip_zone_line_fields(line, !remote), *found;
	int r = read_zone_text_from_offset(path, 0, &ino, &old);

	if (!old || !is_zone_editable(old, NULL))
		return r < 0 && r != -ENOENT ? r : -ESTALE;
	key = xasprintf("%c%.*s", remote ? '\n' : ' ',
			(int)(skip_zone_line_fields(line, 3 + remote) - from), from);
	zone_edit_begin(&edit, old);
	found = strstr(old, key);
	if (!found && is_removal)
		return 0;
	if (found) {
		while (found > old && *found != '\n')
			found--;
		found++;
		/*
		 * A local container is identified by its interface, a remote one by its ID and
		 * addresses. If those differ, it is either another attachment or a changed one, so
		 * rewrite the file.
		 */
		if (remote &&
		    strncmp(found, line, (size_t)(skip_zone_line_fields(line, 5) - line)) != 0)
			return -ESTALE;
		if (!is_removal &&
		    (strncmp(found, line, strlen(line)) == 0 || (*found != '-' && *line != '-')))
			return 0;
		zone_edit_remove_line(&edit, found);
	}
	/* Compaction needs space, so it waits for an addition. */
	if (!is_removal && (r > 0 || zone_needs_compaction(&edit)))
		return -ESTALE;
	if (!is_removal)
		fputs(line, edit.append_stream);
	r = zone_edit_commit(&edit, path);

	/* A plugin has written the file as root. netd cannot edit it, but can replace it. */
	return r == -EACCES ? -ESTALE : r;
}

int zone_update_line(const char *dir, const char *network, ino_t ino, const char *line,
		     bool is_removal, struct err *e)
{
	AUTO_FD int lock = lock_acquire(NAMES_DIR_LOCK, 0);
	char path[PATH_MAX];
	int r;

	snprintf(path, sizeof(path), "%s/%s", dir, network);
	if (lock < 0)
		r = lock;
	else
		r = update_zone_line_locked(path, ino, line, is_removal);
	if (r < 0 && r != -ESTALE)
		return err_sys(e, -r, "write %s", path);
	return r;
}
