/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * frame - the wire format of an encrypted message: a cleartext header and an AEAD payload
 *
 *   0  1  version
 *   1  1  kind
 *   2  1  length of the padding (zeros) behind the plaintext, encrypted with it
 *   3  1  1: a SIV frame; in a hello: the sender understands SIV frames
 *   4  4  id of the key
 *   8 16  boot id of the sender
 *  24  8  the sender's counter, little-endian, from 1
 *  32  n  plaintext and padding, encrypted
 *     16  tag
 *
 * XChaCha20-Poly1305 with bytes 8 to 31 as the nonce.  The associated data are the whole header,
 * the receiver's node id and its boot id.  So only the process that a frame was made for can
 * decrypt it.
 *
 * A VM that is restored from a memory snapshot reuses its counters.  So nodes that support it use
 * nonce-misuse-resistant SIV frames: the tag is a keyed hash of the associated data and the
 * plaintext, and the key of XChaCha20 is derived from it.  Then two frames with one nonce have
 * different keys, unless they are equal.
 *
 * Kinds 3 and 4 are those of netd/tunnel/path-probe.h, at another port.
 *
 * This file has the format only; overlay/secure/secure-channel.h has the protocol.
 *
 * Source: draft-irtf-cfrg-xchacha-03, section 2; Rogaway and Shrimpton, Deterministic
 * Authenticated-Encryption, 2007, section 4.
 */
#ifndef OVERLAY_FRAME_H
#define OVERLAY_FRAME_H

#include "overlay/base/env.h"

#define FRAME_VERSION  1 /* the previous and the next one are read, too */
#define FRAME_HEAD_LEN 32
#define FRAME_TAG_LEN  16
#define FRAME_KEY_LEN  32
#define FRAME_MIN      80 /* shorter plaintext is padded; the size of a hello */
#define FRAME_MAX      (STREAM_PAYLOAD + FRAME_OVERHEAD) /* on a stream; datagrams: DATAGRAM_MAX */
#define BOOT_ID_LEN    16

/* The id of a process: random, drawn at its start, never stored. */
struct boot_id {
	uint8_t bytes[BOOT_ID_LEN];
};

enum frame_kind {
	FRAME_DATA = 1,	 /* to one process of one node */
	FRAME_HELLO = 2, /* to every node with the key; see secure-channel.h */
};

struct frame_head {
	uint8_t version;
	uint8_t kind; /* enum frame_kind; a newer version may send others */
	uint8_t pad_len;
	bool uses_synthetic_iv;
	uint32_t key_id;
	struct boot_id boot_id;
	uint64_t counter;
};

/* One process of one node.  All zeros: any receiver. */
struct frame_end {
	struct node_id id;
	struct boot_id boot_id;
};

static inline bool boot_id_equal(const struct boot_id *a, const struct boot_id *b)
{
	return memcmp(a->bytes, b->bytes, BOOT_ID_LEN) == 0;
}

/* Size of the frame for @len bytes of plaintext. */
static inline size_t frame_size(size_t len)
{
	size_t size = FRAME_HEAD_LEN + len + FRAME_TAG_LEN;

	return size < FRAME_MIN ? FRAME_MIN : size;
}

/**
 * frame_encrypt() - encrypt a frame
 * @h:		its header; pad is computed
 * @key:	the key with the id in @h
 * @to:		the receiver
 * @plain:	@len bytes; not inside @out
 * @out:	frame_size(@len) bytes
 *
 * Never use a pair of boot and counter twice, unless it is a SIV frame.
 *
 * Return: frame_size(@len).
 */
size_t frame_encrypt(const struct frame_head *h, const uint8_t key[FRAME_KEY_LEN],
		     const struct frame_end *to, const uint8_t *plain, size_t len, uint8_t *out);

/**
 * frame_parse_header() - read the header, which is not authenticated yet
 *
 * Return: 0; -EBADMSG if @len is invalid; -EPROTONOSUPPORT if its version is more than one from
 * @version (@ret->version is set).
 */
int frame_parse_header(const uint8_t *frame, size_t len, uint8_t version, struct frame_head *ret);

/**
 * frame_decrypt() - authenticate and decrypt a frame
 * @h:		from frame_parse_header()
 * @self:	this process, which must be the receiver
 * @frame:	the bytes given to frame_parse_header()
 * @plain:	room for @len - FRAME_HEAD_LEN - FRAME_TAG_LEN bytes; zeroed on failure
 *
 * Return: length of the plaintext without padding, or -EBADMSG: another key, another receiver,
 * or a changed byte.
 */
int frame_decrypt(const struct frame_head *h, const uint8_t key[FRAME_KEY_LEN],
		  const struct frame_end *self, const uint8_t *frame, size_t len, uint8_t *plain);

#endif
