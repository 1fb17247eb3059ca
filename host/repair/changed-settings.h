/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * changed-settings - settings of heddle's bridges, ports and tables that someone has changed
 *
 * Such a change may be deliberate, as a quarantine or for a VPN.  So CHECK and the watcher ignore it, and
 * only a repair that a person runs restores it.  A bridge that heddle did not create, and its ports, are
 * never changed.
 */
#ifndef REPAIR_CHANGED_SETTINGS_H
#define REPAIR_CHANGED_SETTINGS_H

struct cache;
struct err;
struct reconcile_report;
struct store;

/**
 * changed_settings_reconcile() - find and restore them, or only find them in a dry run
 * @attachments: their ports and bridges are examined, and all of heddle's tables
 * @report: gets a row for each; a port of another program's bridge is left
 * @marks_harmless: the row of a change that hurts no container gets the key "harmless"
 *
 * Return: 0 or a negative errno.
 */
int changed_settings_reconcile(const struct store *s, const struct cache *attachments,
			       struct reconcile_report *report, bool marks_harmless, struct err *e);

#endif
