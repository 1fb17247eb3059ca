/* SPDX-License-Identifier: GPL-2.0-or-later */
/* zone-file-private - what zone-file.c and zone-file-edit.c share */
#ifndef NAMES_ZONE_FILE_PRIVATE_H
#define NAMES_ZONE_FILE_PRIVATE_H

#include <stddef.h>
#include <sys/stat.h>
#include <sys/types.h>

#define ZONE_MAGIC    "heddle-names 1 "
#define ZONE_FILE_MAX (64u << 20)
/* Mode bit of a file from which a line was removed without a tombstone, for lack of space. */
#define ZONE_MODE_UNLOGGED S_ISVTX

/* Whether @line records the removal of an earlier line; zone-file-edit.c describes the format. */
bool is_zone_tombstone_line(const char *line);

/*
 * Read the file from offset @from. @ino: the expected inode, or 0 for any; set on return.
 *
 * Return: 0; 1 if the file has ZONE_MODE_UNLOGGED; -ESTALE if it must be read from its start; or
 * another errno.
 */
int read_zone_text_from_offset(const char *path, size_t from, ino_t *ino, char **ret);

#endif
