/* SPDX-License-Identifier: GPL-2.0-or-later */
/* qualified-name - why NAME.NETWORK.heddle.internal does not resolve; see why.h */
#ifndef WHY_QUALIFIED_NAME_H
#define WHY_QUALIFIED_NAME_H

struct why;

/*
 * w->target_host does not resolve.  Return: whether a cause is known.  If not, and the client is a
 * container, w->target_host may have been shortened to the name of a container or service.
 */
bool diagnose_qualified_name(struct why *w);

/* Query the host's server for an address of @name.  @netns: the host's.  Return: as why_query_dns_server(). */
int qualified_name_query_server(int netns, const char *name);

#endif
