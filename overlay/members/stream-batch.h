/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stream-batch - batch many TLVs for one member into stream messages of bounded size */
#ifndef OVERLAY_STREAM_BATCH_H
#define OVERLAY_STREAM_BATCH_H

#include "overlay/base/env.h"
#include "overlay/base/tlv.h"

#define STREAM_BATCH_BYTES (16 * 1024) /* small enough not to delay other messages for long */

struct gossip;

struct stream_batch {
	struct gossip *gossip;
	const struct peer *to;
	struct tlv_writer writer;
	uint8_t buf[STREAM_BATCH_BYTES];
};

void stream_batch_init(struct stream_batch *batch, struct gossip *gossip, const struct peer *to);

/* Send @tlv, now or with later TLVs; it must fit into STREAM_BATCH_BYTES. */
void stream_batch_append(struct stream_batch *batch, const struct tlv *tlv);

/* Send the remaining TLVs. */
void stream_batch_flush(struct stream_batch *batch);

#endif
