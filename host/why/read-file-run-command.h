/* SPDX-License-Identifier: GPL-2.0-or-later */
/* read-file-run-command - read a file of the host, or the output of a command */
#ifndef WHY_READ_FILE_RUN_COMMAND_H
#define WHY_READ_FILE_RUN_COMMAND_H

#include <stddef.h>

/* A file's text, "" if it cannot be read.  @ret_len: may be NULL.  Return: owned by the caller. */
char *why_read_file(const char *path, size_t *ret_len);
/* Runs a program. Return: its output, owned by the caller; NULL if it fails. */
char *why_run_command(const char *const argv[]);

#endif
