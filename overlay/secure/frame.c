/* SPDX-License-Identifier: GPL-2.0-or-later */
/* frame - authenticated encryption of one gossip datagram or stream message */
#include "overlay/secure/frame.h"

#include <assert.h>
#include <errno.h>
#include <sodium.h>

#include "overlay/base/bytes.h"

#define AT_VERSION 0
#define AT_KIND	   1
#define AT_PAD	   2
#define AT_SIV	   3
#define AT_KEY_ID  4
#define AT_BOOT	   8
#define AT_COUNTER 24
#define PAD_MAX	   (FRAME_MIN - FRAME_HEAD_LEN - FRAME_TAG_LEN)

static_assert(FRAME_HEAD_LEN + FRAME_TAG_LEN <= FRAME_OVERHEAD, "what gossip leaves room for");
static_assert(FRAME_KEY_LEN == crypto_aead_xchacha20poly1305_ietf_KEYBYTES, "of the cipher");
static_assert(FRAME_TAG_LEN == crypto_aead_xchacha20poly1305_ietf_ABYTES, "of the cipher");
static_assert(FRAME_HEAD_LEN - AT_BOOT == crypto_aead_xchacha20poly1305_ietf_NPUBBYTES,
	      "boot and counter are the nonce");

struct associated {
	uint8_t head[FRAME_HEAD_LEN];
	struct frame_end to;
};

static_assert(sizeof(struct associated) == FRAME_HEAD_LEN + NODE_ID_LEN + BOOT_ID_LEN,
	      "bytes only, so no holes");

static void compute_siv_tag(const uint8_t key[FRAME_KEY_LEN], const struct associated *ad,
			    const uint8_t *text, size_t len, uint8_t ret[FRAME_TAG_LEN])
{
	crypto_generichash_state hash;

	crypto_generichash_init(&hash, key, FRAME_KEY_LEN, FRAME_TAG_LEN);
	crypto_generichash_update(&hash, (const uint8_t *)ad, sizeof(*ad));
	crypto_generichash_update(&hash, text, len);
	crypto_generichash_final(&hash, ret, FRAME_TAG_LEN);
}

/* BLAKE2b also hashes its output length, so a derived key is never equal to a tag. */
static void xor_siv_keystream(const uint8_t key[FRAME_KEY_LEN], const uint8_t tag[FRAME_TAG_LEN],
			      const uint8_t *nonce, const uint8_t *text, size_t len, uint8_t *ret)
{
	uint8_t derived_key[FRAME_KEY_LEN];

	crypto_generichash(derived_key, sizeof(derived_key), tag, FRAME_TAG_LEN, key,
			   FRAME_KEY_LEN);
	crypto_stream_xchacha20_xor(ret, text, len, nonce, derived_key);
	sodium_memzero(derived_key, sizeof(derived_key));
}

static bool frame_is_siv(const struct frame_head *h)
{
	return h->uses_synthetic_iv && h->kind == FRAME_DATA;
}

size_t frame_encrypt(const struct frame_head *h, const uint8_t key[FRAME_KEY_LEN],
		     const struct frame_end *to, const uint8_t *plain, size_t len, uint8_t *out)
{
	size_t size = frame_size(len), text_len = size - FRAME_HEAD_LEN - FRAME_TAG_LEN;
	struct associated ad = { .to = *to };
	uint8_t *text = out + FRAME_HEAD_LEN;

	ad.head[AT_VERSION] = h->version;
	ad.head[AT_KIND] = h->kind;
	ad.head[AT_PAD] = (uint8_t)(text_len - len);
	ad.head[AT_SIV] = h->uses_synthetic_iv;
	put_le32(ad.head + AT_KEY_ID, h->key_id);
	memcpy(ad.head + AT_BOOT, h->boot_id.bytes, BOOT_ID_LEN);
	put_le64(ad.head + AT_COUNTER, h->counter);
	memcpy(out, ad.head, FRAME_HEAD_LEN);
	if (len > 0)
		memcpy(text, plain, len);
	memset(text + len, 0, text_len - len);
	if (frame_is_siv(h)) {
		compute_siv_tag(key, &ad, text, text_len, text + text_len);
		xor_siv_keystream(key, text + text_len, out + AT_BOOT, text, text_len, text);
	} else {
		crypto_aead_xchacha20poly1305_ietf_encrypt(text, NULL, text, text_len,
							   (const uint8_t *)&ad, sizeof(ad), NULL,
							   out + AT_BOOT, key);
	}

	return size;
}

/* Adjacent versions are compatible: a newer one only adds what an older one may skip. */
static bool frame_version_is_compatible(uint8_t peer_version, uint8_t own_version)
{
	return peer_version > 0 && peer_version + 1 >= own_version &&
	       peer_version <= own_version + 1;
}

int frame_parse_header(const uint8_t *frame, size_t len, uint8_t version, struct frame_head *ret)
{
	struct frame_head h = { 0 };

	if (len < FRAME_MIN || len > FRAME_MAX)
		return -EBADMSG;
	h.version = frame[AT_VERSION];
	h.kind = frame[AT_KIND];
	h.pad_len = frame[AT_PAD];
	h.uses_synthetic_iv = frame[AT_SIV] == 1;
	h.key_id = get_le32(frame + AT_KEY_ID);
	memcpy(h.boot_id.bytes, frame + AT_BOOT, BOOT_ID_LEN);
	h.counter = get_le64(frame + AT_COUNTER);
	*ret = h;

	return frame_version_is_compatible(h.version, version) ? 0 : -EPROTONOSUPPORT;
}

static bool decrypt_siv_frame(const uint8_t key[FRAME_KEY_LEN], const struct associated *ad,
			      const uint8_t *frame, size_t text_len, uint8_t *plain)
{
	const uint8_t *text = frame + FRAME_HEAD_LEN;
	uint8_t tag[FRAME_TAG_LEN];

	xor_siv_keystream(key, text + text_len, frame + AT_BOOT, text, text_len, plain);
	compute_siv_tag(key, ad, plain, text_len, tag);

	return sodium_memcmp(tag, text + text_len, sizeof(tag)) == 0;
}

int frame_decrypt(const struct frame_head *h, const uint8_t key[FRAME_KEY_LEN],
		  const struct frame_end *self, const uint8_t *frame, size_t len, uint8_t *plain)
{
	struct associated ad = { .to = *self };
	size_t text_len = len - FRAME_HEAD_LEN - FRAME_TAG_LEN;
	bool authentic;

	memcpy(ad.head, frame, FRAME_HEAD_LEN);
	if (frame_is_siv(h))
		authentic = decrypt_siv_frame(key, &ad, frame, text_len, plain);
	else
		authentic = crypto_aead_xchacha20poly1305_ietf_decrypt(
				    plain, NULL, NULL, frame + FRAME_HEAD_LEN, len - FRAME_HEAD_LEN,
				    (const uint8_t *)&ad, sizeof(ad), frame + AT_BOOT, key) == 0;
	if (!authentic || h->pad_len > PAD_MAX || h->pad_len > text_len) {
		sodium_memzero(plain, text_len);
		return -EBADMSG;
	}

	return (int)(text_len - h->pad_len);
}
