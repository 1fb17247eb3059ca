/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * build-id - identify heddle's binaries and their build by ELF notes, without running them
 *
 * Each carries ELF notes of the owner "heddle": one with a hash of the sources
 * that all binaries share, one with the version, and, if others may call its code instead of running
 * it, one with its name.  Such a plugin is made of shared sources alone.  The
 * notes survive strip(1), and `readelf -n` shows them.
 *
 * Source: elf(5), "Notes".
 */
#ifndef BUILD_ID_H
#define BUILD_ID_H

#include <link.h>

#include "lib/base/version.h"

enum stamp_type { STAMP_BUILD = 1, STAMP_PLUGIN = 2, STAMP_VERSION = 3 };

#define STAMP_OWNER "heddle" /* padded to 8 bytes in the note */

/* A note whose descriptor is the string literal @text_ with its NUL. */
#define STAMP_NOTE(name_, type_, text_)                                                            \
	static const struct {                                                                      \
		ElfW(Nhdr) header;                                                                 \
		char owner[8];                                                                     \
		char text[sizeof(text_)];                                                          \
	} name_ __attribute__((used, section(".note.heddle"), aligned(4))) = {                     \
		{ .n_namesz = sizeof(STAMP_OWNER), .n_descsz = sizeof(text_), .n_type = type_ },   \
		STAMP_OWNER,                                                                       \
		text_,                                                                             \
	}

extern const char heddle_build_id[];

/* Use at file scope in a plugin's main file: emits the name note, and pulls in the build note. */
#define STAMP_PLUGIN_NAME(text_)                                                                   \
	STAMP_NOTE(stamp_plugin_note, STAMP_PLUGIN, text_);                                        \
	static const char *const stamp_plugin_build __attribute__((used)) = heddle_build_id

/**
 * build_id_matches_plugin() - whether a file is the plugin @name of the caller's own build
 * @fd:		open for reading; its offset stays where it is
 * @name:	of the plugin
 */
bool build_id_matches_plugin(int fd, const char *name);

/* Whether a file is a heddle binary of any build. */
bool is_heddle_binary(int fd);

/* Return: the version of the program in a file; unknown if the file has no version note. */
struct version build_id_read_version(int fd);

#endif
