/* SPDX-License-Identifier: GPL-2.0-or-later */
/* open-file-limit - raise RLIMIT_NOFILE, which most shells and services start with at 1024 */
#ifndef OPEN_FILE_LIMIT_H
#define OPEN_FILE_LIMIT_H

#include <sys/resource.h>

/*
 * Raises the soft limit to @wanted descriptors, or to the hard limit if that is lower.  It never lowers
 * the limit.  Child processes inherit it.
 */
void open_file_limit_raise(rlim_t wanted);

#endif
