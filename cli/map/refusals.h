/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * refusals - a stream of the connections and lookups that are refused, for the page of heddle map
 *
 * It knows no containers, and so misses none that is new: the page picks those of its cards.
 */
#ifndef MAP_REFUSALS_H
#define MAP_REFUSALS_H

struct host_conf;

/**
 * refusals_print_stream() - print a line of JSON twice a second, until nobody reads stdout
 *
 * A line has what has happened since the last, except for heddle's own probes:
 *	"refused": {KEY: {"Dialled": KEY}, …}.  The first key has the server behind a published port or VIP,
 *		and the second what the client has asked for.  If an allow-list has refused it, the value is
 *		that of why_explain_list_refusal().  A lookup's key is "CLIENT NAME 0/dns".
 *	"accepted": [KEY, …] as dialled, of those that were refused before
 *
 * Without permission to capture, the lines are empty.
 */
void refusals_print_stream(const struct host_conf *host_conf);

#endif
