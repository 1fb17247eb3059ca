/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tuning-backup - see tuning-backup.h. */
#include "lib/interface/tuning-backup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json-file.h"
#include "lib/base/json.h"
#include "lib/cni/gc.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/cni/owner-tag.h"

#define FILE_SIZE_MAX (4u << 20)
#define TEMP_PREFIX   "." /* of a temporary file; the owner's key follows */
#define TEMP_SIZE     (sizeof(TEMP_PREFIX) + OWNER_KEY_LEN)

/* ---- the values ---------------------------------------------------------- */

void tuning_backup_clear(struct backup *b)
{
	for (size_t i = 0; i < b->n_sysctls; i++) {
		free(b->sysctls[i].old_value);
		free(b->sysctls[i].new_value);
	}
	free(b->sysctls);
	*b = (struct backup){ 0 };
}

void tuning_backup_add_sysctl(struct backup *b, const char *path, const char *old, const char *new)
{
	struct backup_sysctl *added;

	b->sysctls = xreallocarray(b->sysctls, b->n_sysctls + 1, sizeof(*b->sysctls));
	added = &b->sysctls[b->n_sysctls++];
	snprintf(added->path, sizeof(added->path), "%s", path);
	added->old_value = old ? xstrdup(old) : NULL;
	added->new_value = xstrdup(new);
}

/* ---- as JSON ------------------------------------------------------------- */

static json_t *tuning_backup_to_json(const struct backup *b, const struct owner *owner)
{
	json_t *obj = json_object();
	AUTO_JSON json_t *sysctls = json_object();

	link_tuning_to_json(&b->link_settings, obj);
	for (size_t i = 0; i < b->n_sysctls; i++) {
		const struct backup_sysctl *s = &b->sysctls[i];

		/* A value that cannot be read cannot be restored. */
		if (s->old_value)
			json_object_set_new(sysctls, s->path,
					    json_pack("[s,s]", s->old_value, s->new_value));
	}
	if (json_object_size(sysctls) > 0)
		(void)json_object_set(obj, "sysctl", sysctls);
	(void)json_object_set_new(obj, "owner", json_string(owner->tag));

	return obj;
}

static int tuning_backup_read_sysctls(const struct jnode *n, struct backup *b, struct err *e)
{
	const char *old, *new;
	char checked[NETSYSCTL_PATH_SIZE];
	int r = jn_object(n, e);

	if (r < 0)
		return r;
	JSON_EACH_MEMBER(path, pair, n->json) {
		/* The file is not trusted: its paths have to stay below /proc/sys/net, too. */
		if (json_unpack(pair, "[s,s]", &old, &new) < 0 ||
		    netsysctl_key_to_path(path, "", checked) < 0 || strcmp(path, checked) != 0)
			return jn_error(n, e,
					"%s: expected a network sysctl with its old and new value",
					path);
		tuning_backup_add_sysctl(b, path, old, new);
	}

	return 0;
}

static const char *tuning_backup_owner_tag(const json_t *doc)
{
	return json_text_or(doc, "owner", NULL);
}

/* Two attachments can map to the same file name, so compare the owner tag. */
static bool tuning_backup_has_other_owner(const json_t *doc, const struct owner *owner)
{
	const char *tag = tuning_backup_owner_tag(doc);

	return tag && !owner_tag_matches(owner, tag, strlen(tag));
}

/* ---- the directory ------------------------------------------------------- */

/* Return: a descriptor, or a negative errno; -ENOENT is not reported. */
static int tuning_backup_open_dir(const char *dir, struct err *e)
{
	int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd >= 0 || errno == ENOENT)
		return fd >= 0 ? fd : -ENOENT;

	return err_sys(e, errno, "open the directory %s", dir);
}

static int tuning_backup_open_or_make_dir(const char *dir, struct err *e)
{
	int fd = tuning_backup_open_dir(dir, e), r;

	if (fd != -ENOENT)
		return fd;
	r = file_make_dirs(dir, 0700);
	if (r < 0)
		return err_sys(e, -r, "make the directory %s", dir);
	fd = tuning_backup_open_dir(dir, e);

	if (fd == -ENOENT)
		return err_sys(e, ENOENT, "open the directory %s", dir);
	return fd;
}

static int tuning_backup_file_name(const struct backup_location *location, char ret[NAME_MAX + 1],
				   struct err *e)
{
	int n = snprintf(ret, NAME_MAX + 1, "%s_%s.json", location->container_id, location->ifname);

	if (n < 0 || n > NAME_MAX)
		return err_cni(e, CNI_E_ENV,
			       "CNI_CONTAINERID: it is too long for the name of a file in %s (%d "
			       "bytes)",
			       location->dir, NAME_MAX);

	return 0;
}

static void tuning_backup_temp_name(const struct owner *owner, char ret[TEMP_SIZE])
{
	snprintf(ret, TEMP_SIZE, "%s%.*s", TEMP_PREFIX, OWNER_KEY_LEN, owner->tag);
}

/*
 * Return: 1; 0 if the file is missing or not valid JSON, as when a crash has truncated the upstream
 * plugin's file; or a negative errno.
 */
static int read_tuning_backup_json(int dir, const char *name, json_t **ret, struct err *e)
{
	AUTO_FD int fd = openat(dir, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	AUTO_FREE char *text = NULL;
	size_t len;
	int r;

	if (fd < 0) {
		if (errno != ENOENT)
			return err_sys(e, errno, "open %s", name);
		return 0;
	}
	r = file_read(fd, FILE_SIZE_MAX, &text, &len);
	if (r < 0)
		return err_sys(e, -r, "read %s", name);

	return jn_parse(text, len, ret, NULL) == 0;
}

/* ---- one attachment ------------------------------------------------------ */

int tuning_backup_save(const struct backup_location *location, const struct backup *b,
		       struct err *e)
{
	AUTO_JSON json_t *doc = tuning_backup_to_json(b, location->owner);
	char name[NAME_MAX + 1], temp[TEMP_SIZE];
	AUTO_FD int dir = -1;
	int r;

	r = tuning_backup_file_name(location, name, e);
	if (r < 0)
		return r;
	r = tuning_backup_open_or_make_dir(location->dir, e);
	if (r < 0)
		return r;
	dir = r;

	tuning_backup_temp_name(location->owner, temp);
	r = json_file_save(dir, doc, JSON_INDENT(1),
			   (struct file_new){ .name = name, .temp_name = temp, .mode = 0600 });
	if (r < 0) {
		(void)err_sys(e, -r, "write %s", name);
		if (e)
			e->cni_code = CNI_E_IO;
		return err_wrap(e, r, "%s", location->dir);
	}

	return 0;
}

int tuning_backup_load(const struct backup_location *location, struct backup *ret, struct err *e)
{
	AUTO_FD int dir = tuning_backup_open_dir(location->dir, e);
	AUTO_JSON json_t *doc = NULL;
	char name[NAME_MAX + 1];
	struct jnode root;
	struct backup b = { 0 };
	struct jnode sysctls;
	int r;

	if (dir < 0)
		return dir;
	/* Without a valid file name, no file can have been written. */
	if (tuning_backup_file_name(location, name, NULL) < 0)
		return 0;
	r = read_tuning_backup_json(dir, name, &doc, e);
	if (r <= 0 || tuning_backup_has_other_owner(doc, location->owner))
		return r < 0 ? r : 0;
	root = jn_root(doc);
	r = link_tuning_from_json(&root, &b.link_settings, NULL);
	if (r == 0 && jn_get(&root, "sysctl", &sysctls))
		r = tuning_backup_read_sysctls(&sysctls, &b, NULL);
	if (r < 0)
		tuning_backup_clear(&b);
	else
		*ret = b;

	return r == 0;
}

static int tuning_backup_remove_file(int dir, const char *name, struct err *e)
{
	if (unlinkat(dir, name, 0) < 0 && errno != ENOENT) {
		(void)err_sys(e, errno, "remove %s", name);
		if (e)
			e->cni_code = CNI_E_IO;
		return -EIO;
	}

	return 0;
}

int tuning_backup_remove(const struct backup_location *location, struct err *e)
{
	AUTO_FD int dir = tuning_backup_open_dir(location->dir, e);
	AUTO_JSON json_t *doc = NULL;
	char name[NAME_MAX + 1], temp[TEMP_SIZE];
	int r;

	if (dir < 0)
		return dir == -ENOENT ? 0 : dir;
	if (tuning_backup_file_name(location, name, NULL) < 0)
		return 0;
	tuning_backup_temp_name(location->owner, temp);
	r = tuning_backup_remove_file(dir, temp, e);
	if (r == 0)
		r = read_tuning_backup_json(dir, name, &doc, e);
	if (r >= 0) {
		if (doc && tuning_backup_has_other_owner(doc, location->owner))
			r = 0;
		else
			r = tuning_backup_remove_file(dir, name, e);
	}

	if (r < 0)
		return err_wrap(e, r, "%s", location->dir);
	return 0;
}

/* ---- garbage collection ---------------------------------------------------- */

static int tuning_backup_is_garbage(int dir, const char *name, const struct gc *gc, struct err *e)
{
	AUTO_JSON json_t *doc = NULL;
	const char *tag;
	int r;

	if (strncmp(name, TEMP_PREFIX, strlen(TEMP_PREFIX)) == 0)
		return gc_is_garbage_tag(gc, name + strlen(TEMP_PREFIX),
					 strlen(name) - strlen(TEMP_PREFIX));
	if (!strstr(name, ".json"))
		return 0;
	r = read_tuning_backup_json(dir, name, &doc, e);
	tag = r > 0 ? tuning_backup_owner_tag(doc) : NULL;

	return r < 0 ? r : tag && gc_is_garbage_tag(gc, tag, strlen(tag));
}

int tuning_backup_gc(const char *path, const struct gc *gc, struct err *e)
{
	AUTO_FD int fd = tuning_backup_open_dir(path, e);
	struct err step_error = { 0 };
	struct dirent *entry;
	int first = 0, r;
	DIR *dir;

	if (fd < 0)
		return fd == -ENOENT ? 0 : fd;
	dir = fdopendir(fd);
	if (!dir)
		return err_sys(e, errno, "list %s", path);
	MOVE_FD(fd);
	while ((entry = readdir(dir))) {
		r = tuning_backup_is_garbage(dirfd(dir), entry->d_name, gc, &step_error);
		if (r > 0)
			r = tuning_backup_remove_file(dirfd(dir), entry->d_name, &step_error);
		if (r < 0)
			(void)err_wrap(&step_error, r, "%s", path);
		first = err_keep_first(first, e, r < 0 ? r : 0, &step_error);
	}
	closedir(dir);

	return first;
}
