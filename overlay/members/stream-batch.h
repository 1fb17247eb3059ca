/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stream-batch - batch many TLVs for one member into stream messages of bounded size */
#ifndef OVERLAY_STREAM_BATCH_H
#define OVERLAY_STREAM_BATCH_H

#include "overlay/base/env.h"
#include "overlay/base/tlv.h"

#define STREAM_BATCH_BYTES (16 * 1024) /* small enough not to delay other messages for long */

struct gossip;

/* Sends one message of a batch.  @message is not empty, and is valid only during the call. */
typedef void stream_batch_send_fn(void *ctx, const struct peer *to,
				  const struct tlv_writer *message);

struct stream_batch {
	stream_batch_send_fn *send;
	void *ctx; /* for @send */
	const struct peer *to;
	struct tlv_writer writer;
	uint8_t buf[STREAM_BATCH_BYTES];
};

/* Start a batch that gossip_send_stream() sends.  @to must outlive it. */
void stream_batch_init(struct stream_batch *batch, struct gossip *gossip, const struct peer *to);
/* The same with @send, for a caller that counts the bytes, or sends small messages as datagrams. */
void stream_batch_init_with_sender(struct stream_batch *batch, stream_batch_send_fn *send,
				   void *ctx, const struct peer *to);

/* Send @tlv, now or with later TLVs; it must fit into STREAM_BATCH_BYTES. */
void stream_batch_append(struct stream_batch *batch, const struct tlv *tlv);
/* The same for a TLV whose body nanopb encodes; the arguments are those of tlv_put_protobuf(). */
void stream_batch_append_protobuf(struct stream_batch *batch, uint8_t kind,
				  const pb_msgdesc_t *fields, const void *message);

/* Send the remaining TLVs. */
void stream_batch_flush(struct stream_batch *batch);

#endif
