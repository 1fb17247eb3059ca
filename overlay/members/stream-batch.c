/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stream-batch - batch many TLVs for one member into stream messages of bounded size */
#include "overlay/members/stream-batch.h"

#include "overlay/members/gossip-core.h"

void stream_batch_init(struct stream_batch *batch, struct gossip *gossip, const struct peer *to)
{
	batch->gossip = gossip;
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

void stream_batch_flush(struct stream_batch *batch)
{
	if (batch->writer.len > 0)
		gossip_send_stream(batch->gossip, batch->to, &batch->writer);
	batch->writer.len = 0;
}
