/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * toml-edit - change single keys of a user's TOML file, and restore them
 *
 * All other bytes stay unchanged.  A line of ours ends in a marker, and the line that
 * it replaces stays above it as a comment:
 *
 *	[plugins."io.containerd.grpc.v1.cri".cni]
 *	  #heddle-was#  bin_dir = "/usr/lib/cni"
 *	  bin_dir = "/usr/local/lib/cni" # heddle install
 *
 * so that undoing needs no copy of the file, and keeps the user's later changes.
 * The parser only finds where statements and their keys begin and end.
 * Pure.
 *
 * Source: TOML 1.0.0.
 */
#ifndef HOST_TOML_EDIT_H
#define HOST_TOML_EDIT_H

#include <stddef.h>

struct err;
struct strlist;

#define TOML_DEPTH 16 /* parts of a key; engines use fewer */

/* A key with its table path, such as {"plugins", "cri", "cni", "bin_dir"}. */
struct toml_key {
	const char *part[TOML_DEPTH];
	size_t n_parts;
};

/**
 * toml_get() - the value of a key, as it is written
 * @ret:	owned by the caller: "\"/usr/lib/cni\""; NULL if the key is not there
 *
 * Return: 0; -EINVAL if @text is no TOML, with the line.
 */
int toml_get(const char *text, const struct toml_key *key, char **ret, struct err *e);

/* Appends each value of @key to @ret, as it is written: an array of tables repeats its keys.  Stops at an error. */
void toml_list_values(const char *text, const struct toml_key *key, struct strlist *ret);

/* Appends the strings of @value, a string or an array from toml_get(), to @ret, with their quotes.  @value: may be NULL */
void toml_list_strings(const char *value, struct strlist *ret);

/* Whether @value is the string @text, or an array that begins with it.  @value: may be NULL */
bool toml_first_string_equals(const char *value, const char *text);

/**
 * toml_set() - set the value of a key
 * @text:	without older lines of ours, see toml_undo_edits()
 * @value:	TOML of one line
 * @ret:	the new text, owned by the caller
 *
 * Return: 0; -EINVAL if @text is no TOML, or has the key in an inline table or its
 * table in a form that cannot be added to, which the error says.
 */
int toml_set(const char *text, const struct toml_key *key, const char *value, char **ret,
	     struct err *e);

/**
 * toml_undo_edits() - remove our lines from the text
 *
 * A table header of ours stays, without its marker, if the user has added keys to the table.
 * The last line gets a newline if it had none.
 *
 * Return: owned by the caller.
 */
char *toml_undo_edits(const char *text);

/* Whether the @len bytes at @line are a line that heddle added or commented out. */
int toml_is_heddle_line(const char *line, size_t len);

#endif
