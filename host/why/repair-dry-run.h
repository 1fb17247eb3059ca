/* SPDX-License-Identifier: GPL-2.0-or-later */
/* repair-dry-run - whether `heddle repair` would change anything for a connection; see why.h */
#ifndef WHY_REPAIR_DRY_RUN_H
#define WHY_REPAIR_DRY_RUN_H

#include "host/why/fix-kind.h"

struct why;

/**
 * repair_would_change_path() - dry-run the repair of the attachments that the connection uses
 * @kind: FIX_REPAIR or FIX_REPAIR_NAMED
 *
 * Other containers are left out: their repair would not help, and a host may have thousands.
 *
 * Return: true also if an attachment cannot be checked, because the repair then reports why.
 */
bool repair_would_change_path(const struct why *w, enum fix_kind kind);

#endif
