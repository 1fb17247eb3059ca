/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * config-edit-plan - planned edits of an engine's config files: present, desired and undone content
 *
 * A file is either heddle's own drop-in, whose first line has a checksum of the rest to
 * detect edits by the user, or a shared file in which only some lines are ours (toml-edit.h).
 * Only install_plan_apply_file() writes files, and it keeps all of the user's lines.  An Incus
 * or LXD profile is handled like a drop-in, but is stored in their database.
 */
#ifndef INSTALL_CONFIG_EDIT_PLAN_H
#define INSTALL_CONFIG_EDIT_PLAN_H

#include <stddef.h>

#include "lib/base/err.h"

struct install_options;
struct network;

enum install_state {
	INSTALL_UP_TO_DATE, /* up to date */
	INSTALL_MISSING,    /* the file, or our lines in it, do not exist */
	INSTALL_OUTDATED,   /* ours, but from other options or an older version */
	INSTALL_FOREIGN,    /* not written by us, or changed since */
};

struct install_file {
	char *path;		  /* including the --root prefix */
	char *old_text;		  /* present content, NULL: no file */
	char *new_text;		  /* wanted content, NULL: no file */
	char *undo_text;	  /* content after --undo, NULL: no file */
	bool has_foreign_content; /* a foreign file with lines of ours */
	const char *own_lines;	  /* our lines in a shared file that is not TOML */
	const char *incus_client; /* "incus" or "lxc" if this is a profile, not a file */
	enum install_state state;
};

struct install_plan {
	struct install_file *files;
	size_t n_files;
	char **notes; /* manual steps to show to the user */
	size_t n_notes;
	/* --undo removes its bridge if unused; NULL: none */
	const struct network *undo_removes_bridge_of;
	/* Changes to the running host, or NULL: before any file is changed, and after one was. */
	int (*pre_apply)(struct err *e);
	int (*post_apply)(struct err *e);
	/* why the engine would ignore or reject the files; its errnum is 0 if no reason is known */
	struct err refusal;
	/* Queries the engine after --write, or NULL.  If it fails, the files are restored. */
	int (*verify)(const struct install_options *o, struct install_plan *p, struct err *e);
};

/* "there", "missing", "older", "foreign". */
const char *install_state_str(enum install_state state);

/**
 * install_read_config_file() - read a file
 * @root:	"" or the directory that the path is below
 * @ret:	owned by the caller, NULL if there is no such file
 *
 * Return: 0; the errno of reading it; -EINVAL if it has a NUL.
 */
int install_read_config_file(const char *root, const char *path, char **ret, struct err *e);

/**
 * install_plan_add_owned_file() - add a file that heddle owns entirely
 * @text: its desired content
 * @has_checksum: the format allows comments, so the file starts with a checksum line
 *
 * Return: 0 or a negative errno.
 */
int install_plan_add_owned_file(struct install_plan *p, const char *root, const char *path,
				const char *text, bool has_checksum, struct err *e);

/**
 * install_plan_add_incus_profile() - add the Incus or LXD profile, whose raw.lxc heddle owns
 * @client: "incus", or "lxc" for LXD; not copied
 * @title: shown instead of a path
 *
 * Return: 0; -ENOENT if the client is not installed; -EIO with the client's error.
 */
int install_plan_add_incus_profile(struct install_plan *p, const char *client, const char *title,
				   const char *text, struct err *e);

/**
 * install_plan_add_shared_file() - add a foreign file with lines of ours
 * @old_text:	present content, NULL: no file
 * @new_text:	wanted content
 * @undo_text:	content without our lines, "": no file
 */
void install_plan_add_shared_file(struct install_plan *p, const char *root, const char *path,
				  const char *old_text, const char *new_text,
				  const char *undo_text);

void install_plan_add_note(struct install_plan *p, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

/* Adds the note that the engine has not confirmed the settings.  @why: a clause */
void install_plan_note_unverified(struct install_plan *p, const char *why);

/* Return: 1 if install_plan_apply_file() would change @f; 0 if not; -EEXIST if it would refuse. */
int install_plan_file_needs_change(const struct install_file *f, bool undo, struct err *e);

/**
 * install_plan_apply_file() - write a file, or undo our changes to it
 *
 * The file is replaced atomically, and keeps its mode and owner.
 *
 * Return: 0; -EEXIST if the present file is foreign; the errno of writing.
 */
int install_plan_apply_file(const struct install_file *f, bool undo, struct err *e);

/* Gives a file that was written its former content.  Return: 0, or the errno of writing. */
int install_plan_restore_file(const struct install_file *f, struct err *e);

void install_plan_clear(struct install_plan *p);

#endif
