/* SPDX-License-Identifier: GPL-2.0-or-later */
/* causes - the table of causes of `heddle why` and `heddle doctor`, and their messages and fixes */
#ifndef WHY_CAUSES_H
#define WHY_CAUSES_H

#include <stdint.h>

#include "host/why/fix-kind.h"

struct ip_addr;
struct why;
struct why_end_point;

/*
 * Each row of causes.inc has the name of doctor's check, the kind of the fix (fix-kind.h), a message and a
 * suggested fix.  If the fix interrupts traffic other than by a command that host/base/interruption.c knows, the
 * row goes on with an enum interruption.  If a fix of `heddle why` opens something or does not last, the row ends
 * with the last members of struct cause_row, by their names.  Both texts can contain placeholders:
 *
 *	{1} … {9}			the arguments given with the cause
 *	{client} {server} {host} {ip}	from the query of `heddle why`
 *	{port} {proto} {target}
 *	{dnat-port}			the port after DNAT
 *	{vxlan}				the UDP port of this host's VXLAN devices
 *
 *	{in-client} {in-server}		the command that enters its namespace
 *
 * Values are made safe for a shell in every fix (fix-text.h).
 * Only {=1} … {=9}, and a fix that is just {1}, insert an argument as it is: that must be
 * a constant, another fix, or the result of fix_format().  Messages keep their values, and are escaped
 * when they are printed.
 */
enum cause {
#define CAUSE(name, ...) CAUSE_##name,
#define WARN(name, ...)	 CAUSE_##name,
#define NOTE(name, ...)	 CAUSE_##name,
#include "host/why/causes.inc"
#undef CAUSE
#undef WARN
#undef NOTE
};

extern const struct cause_row {
	const char *check; /* name of doctor's check; NULL: the running one */
	const char *message, *fix;
	const char *severity; /* "error"; "warning": nothing is broken yet; "note": advice */
	enum fix_kind kind;
	enum interruption interruption;
	enum fix_opening opening;
	enum fix_end end;
	int address_arg; /* the number of the argument that may be a container's address or subnet */
	int network_arg; /* that of the network whose settings the fix changes */
} causes[];

constexpr int ARG_TARGET_IP = -1; /* as address_arg: {ip} */

/* Returns what the row of @cause says about its fix. */
struct fix_traits cause_get_fix_traits(enum cause cause);

/*
 * Expands the message of @cause, or its suggested fix. @w: NULL when called by doctor. @args: the
 * values of {1} … {9}, from index 1. Return: owned by the caller.
 */
char *cause_format_message(enum cause cause, bool wants_fix_text, const struct why *w,
			   const char *const args[]);
/* Likewise for the fix.  @traits: those of the fix; they change if a sentence replaces it, as for Compose. */
char *cause_format_fix(enum cause cause, const struct why *w, const char *const args[],
		       struct fix_traits *traits);
/*
 * Likewise for any @text.  @is_fix: make the values safe; the result may then have the marks of
 * fix-text.h.  Return: owned by the caller.
 */
char *cause_expand_text(const char *text, bool is_fix, const struct why *w,
			const char *const args[]);
/*
 * The command prefix that enters the namespace of @point, such as "ip netns exec web "; "" for the
 * host. Valid until the next call.
 */
const char *netns_exec_prefix(const struct why *w, const struct why_end_point *point);
/* Format a number or an address for @args. The results share a ring of 16 static buffers. */
const char *cause_arg_int(long long number);
const char *cause_arg_ip(const struct ip_addr *ip);
/* Format an address that ":PORT" follows, so in brackets if it is IPv6. */
const char *cause_arg_target(const struct ip_addr *ip);
/*
 * Formats the target with another @port, for a fix: "db:5432", or "port 5432" if the query has an
 * address, since a container's address can change.  Return: owned by the caller.
 */
char *cause_format_target_port(const struct why *w, uint16_t port);

#endif
