/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stream-batch - batch many TLVs for one member into stream messages of bounded size */
#include "overlay/members/stream-batch.h"

#include "overlay/members/gossip-engine.h"

void stream_batch_init(struct stream_batch *o, struct gossip_engine *e, const struct peer *to)
{
	o->engine = e;
	o->to = to;
	o->w = (struct tlv_writer){ .buf = o->buf, .cap = sizeof(o->buf) };
}

void stream_batch_append(struct stream_batch *o, const struct tlv *tlv)
{
	if (tlv_put(&o->w, tlv->kind, tlv->body, tlv->len))
		return;
	stream_batch_flush(o);
	(void)tlv_put(&o->w, tlv->kind, tlv->body, tlv->len);
}

void stream_batch_flush(struct stream_batch *o)
{
	if (o->w.len > 0)
		engine_send_stream(o->engine, o->to, &o->w);
	o->w.len = 0;
}
