/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * misplaced-elements - remove what an earlier release's repair added for upstream's containers
 *
 * Needed for:	releases up to 2.0.0-5
 * Until:	a reboot
 *
 * Their repair ran heddle's plugins for every cached result.  The nftables elements that these
 * added outlive upstream's DEL, and a DNAT element then sends a published port to a dead address.
 *
 * Those releases also left no record of an ADD by heddle's portmap or firewall behind another
 * project's interface plugin.  Such an attachment has the same elements, and needs them.  For an
 * attachment of ORIGIN_OTHER with elements, the first line that applies decides:
 *
 *	upstream's portmap has rules for it, or without ports, its firewall	remove
 *	it has ports, and upstream's masquerading shows that nothing was flushed	keep
 *	heddle has its interface plugin, so its engine does not use heddle's	remove
 *	otherwise								keep
 *
 * An attachment that keeps its elements gets its record, and is of ORIGIN_CHAINED from then on.
 * Elements of containers that have no cached result any more are garbage, which `heddle gc` removes.
 */
#ifndef COMPAT_MISPLACED_ELEMENTS_H
#define COMPAT_MISPLACED_ELEMENTS_H

struct err;
struct host_conf;
struct reconcile_report;

/*
 * Adds a row to @report for each attachment whose elements it removes, or in a dry run would remove.
 * Skips an attachment for which a plugin is running.  Return: 0 or a negative errno.
 */
int misplaced_elements_remove(const struct host_conf *host_conf, struct reconcile_report *report,
			      struct err *e);

#endif
