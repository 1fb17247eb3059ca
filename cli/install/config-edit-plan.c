/* SPDX-License-Identifier: GPL-2.0-or-later */
/* config-edit-plan - see config-edit-plan.h */
#include "cli/install/config-edit-plan.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <libgen.h>
#include <limits.h>
#include <sha256.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/base/text.h"
#include "lib/base/well-known-paths.h"

/* ---- profile ------------------------------------------------------------------------ */

/*
 * profile - the profile `heddle` of Incus or LXD, whose key raw.lxc has our hooks
 *
 * Both keep settings in a database.  Their clients have a command `query` for the same API.
 *
 * Source: Incus's and LXD's REST API, /1.0/profiles.
 */

#define NAME	 "heddle"
#define PROFILES "/1.0/profiles"
#define KEY	 "raw.lxc"

/* ---- the client ------------------------------------------------------------- */

/*
 * Runs `CLIENT query`.  Consumes @data, the request body.  @ret: the response; NULL to discard it
 */
static int incus_api_request(const char *client, const char *method, const char *path, json_t *data,
			     json_t **ret, struct err *e)
{
	AUTO_JSON json_t *owned = data;
	AUTO_FREE char *text = owned ? json_dumps(owned, JSON_COMPACT) : xstrdup("");
	const char *const argv[] = { client, "query", "-X", method, "-d", text, path, NULL };
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	int r;

	r = subprocess_run(argv, "", &result, e);
	if (r < 0)
		return r;
	if (result.status != 0)
		return err_msg(e, EIO, "%s query %s: %.*s", client, path,
			       (int)strcspn(result.stderr_text, "\n"), result.stderr_text);

	if (!ret)
		return 0;
	return jn_parse(result.output, strlen(result.output), ret, e);
}

/* @ret: our profile, owned by the caller; NULL if there is none */
static int incus_get_profile(const char *client, json_t **ret, struct err *e)
{
	AUTO_JSON json_t *profiles = NULL;
	int r = incus_api_request(client, "GET", PROFILES "?recursion=1", NULL, &profiles, e);

	if (r < 0)
		return r;
	*ret = NULL;
	JSON_EACH(profile, profiles) {
		const char *name = json_text_or(profile, "name", NULL);

		if (name && strcmp(name, NAME) == 0)
			*ret = json_incref(profile);
	}

	return 0;
}

/* ---- the key ---------------------------------------------------------------- */

/*
 * Reads the profile's raw.lxc.  Return: 0; -ENOENT if the client is not installed; -EIO with the
 * client's error.
 */
static int incus_read_raw_lxc(const char *client, char **ret, struct err *e)
{
	AUTO_JSON json_t *profile = NULL;
	const char *text;
	int r = incus_get_profile(client, &profile, e);

	if (r < 0)
		return r;
	text = json_text_or(json_object_get(profile, "config"), KEY, NULL);
	*ret = text ? xstrdup(text) : NULL;

	return 0;
}

/*
 * Sets the profile's raw.lxc, and creates the profile if necessary.  A NULL @text removes the key,
 * and the profile too if it is empty and unused.  Running containers are not affected until their
 * next start.
 *
 * Return: as incus_read_raw_lxc().
 */
static int incus_write_raw_lxc(const char *client, const char *text, struct err *e)
{
	AUTO_JSON json_t *profile = NULL;
	json_t *config, *devices, *changed;
	int r = incus_get_profile(client, &profile, e);

	if (r < 0 || (!profile && !text))
		return r;
	if (!profile) {
		changed = json_pack("{s:s, s:s, s:{s:s}}", "name", NAME, "description",
				    "Networks of heddle", "config", KEY, text);
		if (!changed)
			return err_msg(e, EINVAL,
				       "cannot create the profile " NAME ": a path is not UTF-8");
		return incus_api_request(client, "POST", PROFILES, changed, NULL, e);
	}

	config = json_object_get(profile, "config");
	devices = json_object_get(profile, "devices");
	if (!text)
		(void)json_object_del(config, KEY);
	else if (json_object_set_new(config, KEY, json_string(text)) < 0)
		return err_msg(e, EINVAL,
			       "cannot change the profile " NAME ": a path is not UTF-8");
	if (!text && json_object_size(config) == 0 && json_object_size(devices) == 0 &&
	    json_array_size(json_object_get(profile, "used_by")) == 0)
		return incus_api_request(client, "DELETE", PROFILES "/" NAME, NULL, NULL, e);

	/* PUT replaces the whole profile, so send all of its writable fields. */
	changed = json_pack("{s:O, s:O, s:O}", "config", config, "description",
			    json_object_get(profile, "description"), "devices", devices);

	if (!changed)
		return err_msg(e, EIO, "%s: the profile " NAME " has no devices", client);
	return incus_api_request(client, "PUT", PROFILES "/" NAME, changed, NULL, e);
}

/* ---- plan --------------------------------------------------------------------------- */

#define FILE_MAX	(1 << 20)
#define CHECKSUM_PREFIX "# heddle install "
#define CHECKSUM_SUFFIX                                                                            \
	": changes below are yours, and keep it from changing or removing this file\n"

const char *install_state_str(enum install_state state)
{
	static const char *const names[] = {
		[INSTALL_UP_TO_DATE] = "there",
		[INSTALL_MISSING] = "missing",
		[INSTALL_OUTDATED] = "older",
		[INSTALL_FOREIGN] = "foreign",
	};

	return names[state];
}

/* ---- the checksum line of our own files ------------------------------------ */

static char *prepend_checksum_line(const char *text)
{
	char digest[SHA256_DIGEST_STRING_LENGTH];

	SHA256Data((const uint8_t *)text, strlen(text), digest);

	return xasprintf(CHECKSUM_PREFIX "%.16s" CHECKSUM_SUFFIX "%s", digest, text);
}

/* ---- files -------------------------------------------------------------------- */

int install_read_config_file(const char *root, const char *path, char **ret, struct err *e)
{
	char full_path[PATH_MAX];
	AUTO_FREE char *text = NULL;
	AUTO_FD int fd = -1;
	size_t len;
	int r;

	snprintf(full_path, sizeof(full_path), "%s%s", root, path);
	fd = open(full_path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 && (errno == ENOENT || errno == ENOTDIR)) {
		*ret = NULL;
		return 0;
	}
	if (fd < 0)
		return err_sys(e, errno, "open %s", full_path);
	r = file_read(fd, FILE_MAX, &text, &len);
	if (r == -EFBIG)
		return err_msg(e, EFBIG, "%s is longer than %d bytes", full_path, FILE_MAX);
	if (r < 0)
		return err_sys(e, -r, "read %s", full_path);
	/* Other bytes are kept as they are, so only a NUL is an obstacle. */
	if (strlen(text) != len)
		return err_wrap(e, text_check_utf8(text, len, full_path, e), "%s", full_path);
	*ret = MOVE_PTR(text);

	return 0;
}

static struct install_file *append_planned_file(struct install_plan *p, const char *root,
						const char *path)
{
	p->files = xreallocarray(p->files, p->n_files + 1, sizeof(*p->files));
	p->files[p->n_files] = (struct install_file){ .path = xasprintf("%s%s", root, path) };

	return &p->files[p->n_files++];
}

/* Sets the desired content of @f to @text, and its state by comparison with the present content. */
static void classify_config_file_state(struct install_file *f, const char *text, bool has_checksum)
{
	const char *body = has_checksum && f->old_text ? strchr(f->old_text, '\n') : NULL;
	/* The file equals this if nobody has edited it since we wrote it. */
	AUTO_FREE char *written = body ? prepend_checksum_line(body + 1) : NULL;

	f->new_text = has_checksum ? prepend_checksum_line(text) : xstrdup(text);
	if (!f->old_text)
		f->state = INSTALL_MISSING;
	else if (strcmp(f->old_text, f->new_text) == 0)
		f->state = INSTALL_UP_TO_DATE;
	else if (written && strcmp(f->old_text, written) == 0)
		f->state = INSTALL_OUTDATED;
	else
		f->state = INSTALL_FOREIGN;
}

int install_plan_add_owned_file(struct install_plan *p, const char *root, const char *path,
				const char *text, bool has_checksum, struct err *e)
{
	struct install_file *f = append_planned_file(p, root, path);
	int r = install_read_config_file(root, path, &f->old_text, e);

	if (r == 0)
		classify_config_file_state(f, text, has_checksum);

	return r;
}

int install_plan_add_incus_profile(struct install_plan *p, const char *client, const char *title,
				   const char *text, struct err *e)
{
	struct install_file *f = append_planned_file(p, "", title);
	int r = incus_read_raw_lxc(client, &f->old_text, e);

	f->incus_client = client;
	if (r == 0)
		classify_config_file_state(f, text, true);

	return r;
}

void install_plan_add_shared_file(struct install_plan *p, const char *root, const char *path,
				  const char *old_text, const char *new_text, const char *undo_text)
{
	struct install_file *f = append_planned_file(p, root, path);

	f->has_foreign_content = true;
	f->old_text = old_text ? xstrdup(old_text) : NULL;
	f->new_text = xstrdup(new_text);
	f->undo_text = *undo_text ? xstrdup(undo_text) : NULL;
	if (strcmp(old_text ? old_text : "", new_text) == 0)
		f->state = INSTALL_UP_TO_DATE;
	else
		f->state = old_text && strcmp(old_text, undo_text) != 0 ? INSTALL_OUTDATED
									: INSTALL_MISSING;
}

void install_plan_add_note(struct install_plan *p, const char *fmt, ...)
{
	va_list ap;

	p->notes = xreallocarray(p->notes, p->n_notes + 1, sizeof(*p->notes));
	va_start(ap, fmt);
	p->notes[p->n_notes++] = xvasprintf(fmt, ap);
	va_end(ap);
}

void install_plan_note_unverified(struct install_plan *p, const char *why)
{
	install_plan_add_note(p, "the settings are unverified: %s", why);
}

void install_plan_clear(struct install_plan *p)
{
	for (size_t i = 0; i < p->n_files; i++) {
		free(p->files[i].path);
		free(p->files[i].old_text);
		free(p->files[i].new_text);
		free(p->files[i].undo_text);
	}
	for (size_t i = 0; i < p->n_notes; i++)
		free(p->notes[i]);
	free(p->files);
	free(p->notes);
	*p = (struct install_plan){ 0 };
}

/* ---- writing -------------------------------------------------------------------- */

int install_plan_file_needs_change(const struct install_file *f, bool undo, struct err *e)
{
	const char *content = undo ? f->undo_text : f->new_text;
	int r;

	if (f->old_text ? content && strcmp(f->old_text, content) == 0 : !content)
		return 0;
	if (f->state == INSTALL_FOREIGN) {
		r = err_msg(e, EEXIST, "%s was edited, or not written by heddle install", f->path);
		return err_advise(e, r, ": ",
				  "move it away, or run the command without --write and copy the "
				  "lines that it prints");
	}

	return 1;
}

int install_plan_apply_file(const struct install_file *f, bool undo, struct err *e)
{
	char real[PATH_MAX], dir_path[PATH_MAX], name[PATH_MAX], temp[NAME_MAX + 1];
	const char *content = undo ? f->undo_text : f->new_text;
	AUTO_FD int dir = -1;
	struct stat old_stat;
	int r;

	r = install_plan_file_needs_change(f, undo, e);
	if (r <= 0)
		return r;
	if (f->incus_client)
		return incus_write_raw_lxc(f->incus_client, content, e);
	if (!content) {
		if (unlink(f->path) < 0)
			return err_sys(e, errno, "remove %s", f->path);
		return 0;
	}

	/* If the path is a symbolic link, replace its target. */
	if (!realpath(f->path, real))
		snprintf(real, sizeof(real), "%s", f->path);
	snprintf(name, sizeof(name), "%s", real);
	snprintf(dir_path, sizeof(dir_path), "%s", real);
	(void)dirname(dir_path);
	r = file_make_dirs(dir_path, 0755);
	if (r < 0)
		return err_sys(e, -r, "create the directory of %s", f->path);
	dir = open(dir_path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0)
		return err_sys(e, errno, "open the directory of %s", real);
	snprintf(temp, sizeof(temp), TEMP_FILE_FORMAT, getpid());
	/* Owner and mode stay, so that the same users can read the new file. */
	r = file_replace(dir, &(struct file_new){
				      .name = basename(name),
				      .temp_name = temp,
				      .bytes = content,
				      .len = strlen(content),
				      .mode = 0644,
				      .attrs_from = stat(real, &old_stat) == 0 ? &old_stat : NULL,
				      .durable = true });

	if (r < 0)
		return err_sys(e, -r, "write %s", real);
	return 0;
}

int install_plan_restore_file(const struct install_file *f, struct err *e)
{
	struct install_file reverse = *f;

	reverse.old_text = f->new_text;
	reverse.new_text = f->old_text;

	return install_plan_apply_file(&reverse, false, e);
}
