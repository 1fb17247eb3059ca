/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * version - the version of this build
 *
 * Only version.c is compiled with it, so a new commit rebuilds one object.
 */
#ifndef VERSION_H
#define VERSION_H

/* Such as "2.1.0" or "2.1.0+5.g1b3e46a"; see release/version. */
extern const char heddle_version[];

#endif
