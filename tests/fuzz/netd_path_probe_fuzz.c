/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netd_path_probe_fuzz - fuzz endpoint advertisements and packets to WireGuard's port
 *
 * The first byte selects an advertisement, a raw frame, or the content of a frame encrypted by a
 * member.  Parsed input must be serializable again, and unsolicited replies must be rejected.
 */
#include "tests/fuzz/fuzz.h"

#include <sodium.h>
#include <string.h>

#include "netd/tunnel/endpoint-advert.h"
#include "netd/tunnel/path-probe.h"

#define NOW 1000000

static struct keyring ring;
static struct path_prober self = { .id = { { 1 } }, .keyring = &ring, .nonce_key = "secret" };

static void set_up(void)
{
	static const uint8_t seed[32] = "cluster";
	struct identity cluster;
	struct keyring_version order;

	MUST(sodium_init() >= 0);
	identity_init(&cluster, seed);
	keyring_version_init(&order, &cluster, seed);
	MUST(keyring_apply_version(&ring, &order) == 1 && keyring_install_key(&ring, seed) == 0);
}

static void read_advert(const uint8_t *data, size_t size)
{
	struct endpoint_advert c, again;
	uint8_t text[ADVERT_MAX];

	if (advert_parse(data, size, &c) < 0)
		return;
	MUST(c.n_addrs <= ADVERT_ADDRS && c.n_local_addrs <= c.n_addrs && c.wg_port);
	MUST(advert_parse(text, advert_serialize(&c, text), &again) == 0 &&
	     advert_equal(&c, &again));
}

static void read_frame(const uint8_t *frame, size_t len)
{
	const struct node_addr from = { { .family = 2, .bytes = { 192, 0, 2, 7 } }, 51840 };
	uint8_t answer[PATH_PROBE_MAX];
	int r;
	struct path_probe h;

	if (path_probe_parse(&self, frame, len, &from, NOW, &h) < 0)
		return;
	MUST(h.kind == PATH_PROBE_REQUEST && !node_id_equal(&h.from, &self.id));
	r = path_probe_build_reply(&self, &h, &from, answer);
	MUST(r >= PATH_PROBE_LEN && (size_t)r <= len);
}

static void seal(const uint8_t *data, size_t size)
{
	struct frame_head head = { .version = FRAME_VERSION, .kind = 3 + (*data & 1) };
	const struct frame_end end = { .id = self.id };
	const uint8_t *key = keyring_get_primary_key(&ring, &head.key_id);
	uint8_t frame[PATH_PROBE_MAX];

	if (frame_size(size - 1) <= sizeof(frame))
		read_frame(frame, frame_encrypt(&head, key, &end, data + 1, size - 1, frame));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static bool ready;

	if (!ready)
		set_up();
	ready = true;
	if (size < 2)
		return 0;
	if (data[0] % 3 == 0)
		read_advert(data + 1, size - 1);
	else if (data[0] % 3 == 1)
		read_frame(data + 1, size - 1);
	else
		seal(data + 1, size - 1);

	return 0;
}
