/* SPDX-License-Identifier: GPL-2.0-or-later */
/* probe-result - send the probe, and interpret its reply or timeout; see why.h */
#ifndef WHY_PROBE_RESULT_H
#define WHY_PROBE_RESULT_H

struct why;

bool diagnose_with_probe(struct why *w); /* sends the probe, and interprets the result */

/* The probe has left this host with the client's own address, and got no reply.  Return: true. */
bool diagnose_missing_masquerade(struct why *w, bool host_gets_reply);

/* An attachment of the container lacks something that `heddle repair` restores. */
bool diagnose_incomplete_attachment(struct why *w, const char *container);

#endif
