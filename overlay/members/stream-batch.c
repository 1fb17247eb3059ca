/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stream-batch - batch many TLVs for one member into stream messages of bounded size */
#include "overlay/members/stream-batch.h"

#include "overlay/members/gossip-core.h"

static void send_over_stream(void *gossip, const struct peer *to, const struct tlv_writer *message)
{
	gossip_send_stream(gossip, to, message);
}

void stream_batch_init(struct stream_batch *batch, struct gossip *gossip, const struct peer *to)
{
	stream_batch_init_with_sender(batch, send_over_stream, gossip, to);
}

void stream_batch_init_with_sender(struct stream_batch *batch, stream_batch_send_fn *send,
				   void *ctx, const struct peer *to)
{
	batch->send = send;
	batch->ctx = ctx;
	batch->to = to;
	batch->writer = (struct tlv_writer){ .buf = batch->buf, .cap = sizeof(batch->buf) };
}

void stream_batch_append(struct stream_batch *batch, const struct tlv *tlv)
{
	if (tlv_put(&batch->writer, tlv->kind, tlv->body, tlv->len))
		return;
	stream_batch_flush(batch);
	(void)tlv_put(&batch->writer, tlv->kind, tlv->body, tlv->len);
}

void stream_batch_append_protobuf(struct stream_batch *batch, uint8_t kind,
				  const pb_msgdesc_t *fields, const void *message)
{
	if (tlv_put_protobuf(&batch->writer, kind, fields, message))
		return;
	stream_batch_flush(batch);
	(void)tlv_put_protobuf(&batch->writer, kind, fields, message);
}

void stream_batch_flush(struct stream_batch *batch)
{
	if (batch->writer.len > 0)
		batch->send(batch->ctx, batch->to, &batch->writer);
	batch->writer.len = 0;
}
