/* SPDX-License-Identifier: GPL-2.0-or-later */
/* query - parse the target, and open the client; see why.h */
#ifndef WHY_QUERY_H
#define WHY_QUERY_H

struct err;
struct why;

/* Parses the target, and opens the client. Return: 0, or a negative errno if either is invalid. */
int why_parse_query(struct why *w, struct err *e);
/* Parses only the target: host, port and protocol. */
int why_parse_target(struct why *w, struct err *e);
/* Opens only the client; if the query names none, the default one for the parsed target. */
int why_open_client(struct why *w, struct err *e);

/* Whether the query names no client, "host" or "outside". */
bool why_client_is_host_or_outside(const struct why *w);

#endif
