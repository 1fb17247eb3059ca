/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * piggybacked-digests - write and compare the modules' digests in pings and acks; see gossip-core.h
 */
#include "overlay/base/bytes.h"
#include "overlay/base/merkle.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/gossip-private.h"

#define SHORT_DIGEST_LEN 4 /* bytes of a short digest */

static uint32_t module_short_digest(const struct attached_module *module,
				    const struct node_id *peer, uint32_t salt)
{
	return (uint32_t)hash_mix64(module->ops->digest(module->self, peer) ^ hash_mix64(salt));
}

size_t gossip_write_short_digests(struct gossip *gossip, const struct node_id *to, uint32_t salt,
				  uint8_t *buf, size_t cap)
{
	size_t len = 0;

	for (unsigned int i = 0; i < gossip->n_modules; i++) {
		if (!gossip->modules[i].ops->digest || cap - len < SHORT_DIGEST_LEN)
			continue;
		put_le32(buf + len, module_short_digest(&gossip->modules[i], to, salt));
		len += SHORT_DIGEST_LEN;
	}
	return len;
}

void gossip_compare_short_digests(struct gossip *gossip, const struct origin *o, uint32_t salt,
				  const uint8_t *short_digests, size_t len, ms_t now)
{
	size_t at = 0;

	for (unsigned int i = 0; i < gossip->n_modules && at + SHORT_DIGEST_LEN <= len; i++) {
		const struct attached_module *module = &gossip->modules[i];

		if (!module->ops->digest)
			continue;
		module->ops->on_peer_digest(module->self, o,
					    get_le32(short_digests + at) ==
						    module_short_digest(module, &o->sender.id,
									salt),
					    now);
		at += SHORT_DIGEST_LEN;
	}
}
