/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * source-mark - the packet mark that lets netd's packets pass the host's reverse path filter
 *
 * The main table does not route the source of a packet from the routing mesh back to the mesh, nor
 * that of a packet from a new WireGuard interface to that interface.  firewalld, NixOS and others
 * drop such packets in prerouting, with `fib saddr . mark . iif` or `-m rpfilter --validmark`.  So a
 * packet carries the mark that routes its source while those filters run, and gets the mark that
 * routes its destination only after them:
 *
 *	priority -151	add SOURCE_MARK
 *		 -150	mangle, where other programs may replace or save the mark
 *		 -149	add it again
 *		   11	remove it, also from the conntrack mark; then set the mesh's mark
 *
 * SOURCE_MARK is two bits that heddle uses elsewhere, but never together.  They are added to another
 * program's mark, which therefore survives; a mark that has either bit is left alone.  Routing rules
 * match them only with `iif lo`, as a filter's lookup has it, and only for netd's own subnets.
 *
 * Filters that ignore the mark or run at other priorities or hooks still drop these packets.  So does
 * one that follows, at -150 itself, a rule that replaces the mark.
 */
#ifndef SOURCE_MARK_H
#define SOURCE_MARK_H

#define SOURCE_MARK 0x84000000u

#define SOURCE_MARK_BEFORE_MANGLE (-151)
#define SOURCE_MARK_AFTER_MANGLE  (-149)
#define SOURCE_MARK_AFTER_FILTERS 11

/* Parts of rules (nft-rule.h), to follow a match of the input interface. */
#define SOURCE_MARK_ADD "meta mark & 0x84000000 == 0 meta mark set meta mark | 0x84000000"
#define SOURCE_MARK_REMOVE                                                                         \
	"meta mark & 0x84000000 == 0x84000000 meta mark set meta mark & 0x7bffffff"
#define SOURCE_MARK_IS_SAVED "ct mark & 0x84000000 == 0x84000000 "
#define SOURCE_MARK_UNSAVE   SOURCE_MARK_IS_SAVED "ct mark set ct mark & 0x7bffffff"

#endif
