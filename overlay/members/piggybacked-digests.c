/* SPDX-License-Identifier: GPL-2.0-or-later */
/* piggybacked-digests - write and compare the modules' digests in pings and acks; see gossip-engine.h */
#include "overlay/base/bytes.h"
#include "overlay/base/merkle.h"
#include "overlay/members/gossip-engine.h"
#include "overlay/members/gossip-private.h"

#define ROOT_LEN	 8 /* bytes of a module's root in a ping or ack */
#define SHORT_DIGEST_LEN 4 /* bytes of a short digest */

/* For each module with a root: its length, which is 8, and the root. */
size_t engine_write_digests(struct gossip_engine *e, const struct node_id *to, uint8_t *buf,
			    size_t cap)
{
	size_t len = 0;

	for (unsigned int i = 0; i < e->n_modules; i++) {
		const struct attached *m = &e->modules[i];

		if (!m->ops->root || cap - len < 1 + ROOT_LEN)
			continue;
		buf[len] = ROOT_LEN;
		put_le64(buf + len + 1, m->ops->root(m->self, to));
		len += 1 + ROOT_LEN;
	}
	return len;
}

void engine_compare_digests(struct gossip_engine *e, const struct origin *o, const uint8_t *digests,
			    size_t len, ms_t now)
{
	size_t at = 0;

	for (unsigned int i = 0; i < e->n_modules && at < len; i++) {
		const struct attached *m = &e->modules[i];
		size_t n = digests[at];

		if (!m->ops->root)
			continue;
		if (n == ROOT_LEN && at + 1 + n <= len)
			m->ops->on_peer_digest(m->self, o,
					       get_le64(digests + at + 1) ==
						       m->ops->root(m->self, &o->from.id),
					       now);
		at += 1 + n;
	}
}

static uint32_t module_short_digest(const struct attached *m, const struct node_id *peer,
				    uint32_t number)
{
	return (uint32_t)hash_mix64(m->ops->root(m->self, peer) ^ hash_mix64(number));
}

size_t engine_write_short_digests(struct gossip_engine *e, const struct node_id *to,
				  uint32_t number, uint8_t *buf, size_t cap)
{
	size_t len = 0;

	for (unsigned int i = 0; i < e->n_modules; i++) {
		if (!e->modules[i].ops->root || cap - len < SHORT_DIGEST_LEN)
			continue;
		put_le32(buf + len, module_short_digest(&e->modules[i], to, number));
		len += SHORT_DIGEST_LEN;
	}
	return len;
}

void engine_compare_short_digests(struct gossip_engine *e, const struct origin *o, uint32_t number,
				  const uint8_t *roots, size_t len, ms_t now)
{
	size_t at = 0;

	for (unsigned int i = 0; i < e->n_modules && at + SHORT_DIGEST_LEN <= len; i++) {
		const struct attached *m = &e->modules[i];

		if (!m->ops->root)
			continue;
		m->ops->on_peer_digest(m->self, o,
				       get_le32(roots + at) ==
					       module_short_digest(m, &o->from.id, number),
				       now);
		at += SHORT_DIGEST_LEN;
	}
}
