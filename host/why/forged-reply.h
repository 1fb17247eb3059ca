/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forged-reply - answer a UDP probe in place of the server, which never receives it; see why.h */
#ifndef WHY_FORGED_REPLY_H
#define WHY_FORGED_REPLY_H

#include <stdint.h>

struct trace_headers;

/*
 * Sends an empty reply to @request, as it arrived in the namespace @netns, where its connection got
 * the mark @ct_mark.  Return: 0, also if a rule or a missing route stops the reply; a negative errno if
 * no reply can be forged there.
 */
int forged_reply_send(int netns, const struct trace_headers *request, uint32_t ct_mark);

#endif
