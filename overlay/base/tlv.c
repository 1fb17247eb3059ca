/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tlv - encode and decode the TLVs (type, length, value) of a gossip message */
#include "overlay/base/tlv.h"

#include <errno.h>
#include <string.h>

#include <pb_decode.h>
#include <pb_encode.h>

static void put_tlv_header(uint8_t *at, uint8_t kind, size_t len)
{
	at[0] = kind;
	at[1] = (uint8_t)(len >> 8);
	at[2] = (uint8_t)len;
}

bool tlv_put(struct tlv_writer *w, uint8_t kind, const uint8_t *body, size_t len)
{
	if (len > UINT16_MAX || tlv_space_left(w) < TLV_HEADER + len)
		return false;

	put_tlv_header(w->buf + w->len, kind, len);
	memcpy(w->buf + w->len + TLV_HEADER, body, len);
	w->len += TLV_HEADER + len;
	return true;
}

bool tlv_put_protobuf(struct tlv_writer *w, uint8_t kind, const pb_msgdesc_t *fields,
		      const void *message)
{
	size_t space_left = tlv_space_left(w);
	pb_ostream_t out;

	if (space_left < TLV_HEADER)
		return false;
	space_left -= TLV_HEADER;
	if (space_left > UINT16_MAX)
		space_left = UINT16_MAX;

	out = pb_ostream_from_buffer(w->buf + w->len + TLV_HEADER, space_left);
	if (!pb_encode(&out, fields, message))
		return false;

	put_tlv_header(w->buf + w->len, kind, out.bytes_written);
	w->len += TLV_HEADER + out.bytes_written;
	return true;
}

int tlv_next(struct tlv_reader *reader, struct tlv *ret)
{
	size_t left = (size_t)(reader->end - reader->pos);
	uint16_t len;

	if (left == 0)
		return 0;
	if (left < TLV_HEADER)
		return -EBADMSG;
	len = (uint16_t)(reader->pos[1] << 8 | reader->pos[2]);
	if (len > left - TLV_HEADER)
		return -EBADMSG;

	*ret = (struct tlv){ .kind = reader->pos[0], .len = len, .body = reader->pos + TLV_HEADER };
	reader->pos += TLV_HEADER + len;
	return 1;
}

bool tlv_decode_protobuf(const struct tlv *tlv, const pb_msgdesc_t *fields, void *ret)
{
	pb_istream_t in = pb_istream_from_buffer(tlv->body, tlv->len);

	return pb_decode(&in, fields, ret);
}
