/* SPDX-License-Identifier: GPL-2.0-or-later */
/* overlay_sent - send callbacks for fuzzers, which check a gossip core's output and discard it */
#ifndef OVERLAY_SENT_H
#define OVERLAY_SENT_H

#include "overlay/base/env.h"
#include "overlay/base/tlv.h"
#include "tests/fuzz/fuzz.h"

static inline void check_datagram(void *ctx, const struct peer *to, const uint8_t *plain,
				  size_t len)
{
	(void)ctx;
	(void)to;
	MUST(len > 0 && len <= DATAGRAM_PAYLOAD);
	MUST(plain[0] < TLV_KINDS);
}

static inline void check_stream(void *ctx, const struct peer *to, const uint8_t *plain, size_t len)
{
	(void)ctx;
	(void)to;
	MUST(plain && len > 0 && len <= STREAM_PAYLOAD);
}

#endif
