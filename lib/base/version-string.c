/* SPDX-License-Identifier: GPL-2.0-or-later */
/* version-string - see version.h.  HEDDLE_VERSION comes from the Makefile. */
#include "lib/base/version.h"

#include "lib/base/build-id.h"

STAMP_NOTE(stamp_version_note, STAMP_VERSION, HEDDLE_VERSION);

const char heddle_version[] = HEDDLE_VERSION;
