/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * search-twins - recognize the lookups that a resolver makes up from its search domains
 *
 * When git.example does not resolve, a client also asks for git.example.corp.example.  A list refuses
 * both without asking a server, so only the names themselves tell which one the client wanted.
 *
 * Source: resolv.conf(5).
 */
#ifndef INVENTORY_SEARCH_TWINS_H
#define INVENTORY_SEARCH_TWINS_H

#include "lib/base/strlist.h"
#include "lib/names/zone-file.h"

struct allow_log_entries;
struct allow_log_entry;

struct search_twins {
	struct strlist search_domains; /* this host's, which the engines give to containers */
	struct dns_zone zone;	       /* the network's own names */
};

/* Append the search domains of this host's resolv.conf, in lower case; none if it cannot be read. */
void search_read_host_domains(struct strlist *domains);

/* What cannot be read is left empty. */
void search_twins_init(struct search_twins *ret, const char *network);
void search_twins_clear(struct search_twins *t);

/*
 * Whether @lookup is another name with a search domain appended: one that its container has looked up
 * according to @events, or a container's.
 */
bool search_twins_match(const struct search_twins *t, const struct allow_log_entries *events,
			const struct allow_log_entry *lookup);

#endif
