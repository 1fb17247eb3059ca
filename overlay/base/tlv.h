/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tlv - a gossip message is a sequence of TLVs (type, length, value)
 *
 *	 0               1               2               3
 *	+---------------+-------------------------------+----------
 *	| kind          | length, network order         | body ...
 *	+---------------+-------------------------------+----------
 *
 * Modules put their TLVs side by side into one datagram and never read those of others.
 * Unknown kinds are skipped, so a newer version can talk to an older one.  For the same reason a
 * body is a nanopb message, which skips unknown fields.
 */
#ifndef OVERLAY_TLV_H
#define OVERLAY_TLV_H

#include <stddef.h>
#include <stdint.h>

#include <pb.h>

#define TLV_HEADER 3 /* bytes of kind and length */

/* The TLV kinds of all modules, in one place so that they stay unique. */
enum tlv_kind {
	/* membership: 1 to 15 */
	TLV_PING = 1,
	TLV_ACK = 2,
	TLV_PING_REQ = 3,
	TLV_NACK = 4,
	TLV_CLAIM = 5, /* member.proto Claim */
	TLV_JOIN = 6,
	TLV_WELCOME = 7,
	TLV_SYNC = 8,
	TLV_SYNC_REPLY = 9,
	TLV_SYNC_CLAIM = 10, /* a Claim sent during push/pull */
	/* rows: 16 to 31; blocks and forgets: 32 to 47 */
	TLV_ROW = 16, /* row.proto Change */
	TLV_ROW_COMPARE = 17,
	TLV_ROW_HEADS = 18,
	TLV_ROW_PULL = 19,
	TLV_ROW_TABLE = 20,
	TLV_ROW_ITEM = 21,
	TLV_GRANT = 32, /* block.proto SignedLink */
	TLV_FORGET = 33,
	TLV_FORGET_ACK = 34,
	TLV_RANGE_REQUEST = 35,
	TLV_RANGE_REFUSAL = 36,
	TLV_RECOVERY_REQUEST = 37,
	TLV_RECOVERY_REPLY = 38,
	TLV_COMPARE = 39,
	TLV_HAVE = 40,
	TLV_WANT = 41,
	/* definitions: 48 to 55 */
	TLV_DEFINITION = 48, /* definition.proto SignedDefinition */
	TLV_REMOVAL = 49,
	TLV_DEFINITION_NEWS = 50,
	TLV_DEFINITION_COMPARE = 51, /* set.proto Compare; the next two: Have, Want */
	TLV_DEFINITION_HAVE = 52,
	TLV_DEFINITION_WANT = 53,
	TLV_DATAPLANE_ACK = 56, /* row.proto Programmed */
	TLV_COUNT_REQUEST = 57, /* row.proto Count; the next one, too */
	TLV_COUNT_REPLY = 58,
	TLV_TRACE_REQUEST = 59, /* row.proto TraceReport; the next one, too */
	TLV_TRACE_REPLY = 60,
	TLV_KINDS = 64, /* upper bound of the kinds */
};

/* Writes TLVs into the caller's buffer. */
struct tlv_writer {
	uint8_t *buf;
	size_t cap;
	size_t len; /* bytes written */
};

/* Reads TLVs from a message that may be invalid. */
struct tlv_reader {
	const uint8_t *pos;
	const uint8_t *end;
};

struct tlv {
	uint8_t kind;
	uint16_t len;
	const uint8_t *body; /* into the message */
};

static inline size_t tlv_space_left(const struct tlv_writer *w)
{
	return w->cap - w->len;
}

/**
 * tlv_put() - append a TLV with an encoded body
 *
 * Return: true, or false if it does not fit; then nothing was written.
 */
bool tlv_put(struct tlv_writer *w, uint8_t kind, const uint8_t *body, size_t len);

/**
 * tlv_put_protobuf() - append a TLV, its body encoded by nanopb
 * @w:		the buffer
 * @kind:	enum tlv_kind
 * @fields:	Message_fields of the generated header
 * @message:	the struct
 *
 * Return: true, or false if it does not fit; then nothing was written.
 */
bool tlv_put_protobuf(struct tlv_writer *w, uint8_t kind, const pb_msgdesc_t *fields,
		      const void *message);

/**
 * tlv_next() - the next TLV of a message
 *
 * Return: 1 and @ret, 0 at the end, -EBADMSG if the length of a TLV exceeds the rest of the
 * message.
 */
int tlv_next(struct tlv_reader *reader, struct tlv *ret);

/**
 * tlv_decode_protobuf() - decode a TLV's body
 *
 * Return: true, or false if the body is not valid.
 */
bool tlv_decode_protobuf(const struct tlv *tlv, const pb_msgdesc_t *fields, void *ret);

#endif
