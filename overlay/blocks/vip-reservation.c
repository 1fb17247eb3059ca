/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vip-reservation - withhold an address from allocation cluster-wide, for a service VIP
 *
 * The owner grants the address to a throwaway escrow key, which immediately signs a return grant
 * and is wiped.  No node can allocate the address, even if the original owner is forgotten.  Any
 * node can end the reservation by applying the return grant, which is idempotent.  The caller keeps
 * the key's seed until the return grant is persisted.
 */
#include <errno.h>

#include "lib/base/err.h"
#include "overlay/base/identity.h"
#include "overlay/blocks/range-request.h"
#include "overlay/blocks/private.h"
#include "overlay/members/gossip-core.h"

static_assert(RESERVE_SEED_LEN == IDENTITY_SEED_LEN, "a seed makes a key");

static void escrow_sign_cb(void *ctx, const uint8_t *msg, size_t len, uint8_t sig[NODE_SIG_LEN])
{
	identity_sign(ctx, SIGN_GOSSIP, msg, len, sig);
}

/* Sign the grant from @escrow back to this node; @escrow_grant is the grant to @escrow. */
static struct grant *sign_return_grant(const struct blocks *b, struct identity *escrow,
				       const struct grant *escrow_grant)
{
	static const struct env_ops ops = { .sign = escrow_sign_cb };
	const struct env env = { .ops = &ops, .ctx = escrow };
	const struct grant_body body = { .space = escrow_grant->body.space,
					 .parent = escrow_grant->id,
					 .first = escrow_grant->body.first,
					 .count = 1,
					 .depth = escrow_grant->body.depth + 1,
					 .grantee = *gossip_node_id(b->gossip),
					 .grantee_generation = gossip_own_generation(b->gossip),
					 .signer_sequence = 1 };

	return grant_create(&env, escrow->public_key, &body);
}

static void save_return_grant(const struct grant *return_grant, struct block_reservation *ret)
{
	memcpy(ret->bytes, return_grant->bytes, return_grant->len);
	ret->len = return_grant->len;
}

static int transfer_address_to_escrow(struct blocks *b, const struct owned_range *owned,
				      uint64_t address_offset, const uint8_t seed[RESERVE_SEED_LEN],
				      struct block_reservation *ret, ms_t now)
{
	struct grant *return_grant = NULL;
	struct identity escrow;
	uint32_t handle;
	int r;

	identity_init(&escrow, seed);
	r = blocks_transfer_range(b, owned->grant, (struct span){ address_offset, address_offset },
				  &escrow.id, 0, 0, false, now, &handle);
	if (r >= 0) {
		return_grant = sign_return_grant(b, &escrow, b->ledger.entries[handle].grant);
		save_return_grant(return_grant, ret);
		r = 0;
	}
	identity_wipe(&escrow);
	grant_free(return_grant);

	return r;
}

int blocks_recover_reservation(const struct blocks *b, const struct grant_id *space,
			       uint64_t address_offset, const uint8_t seed[RESERVE_SEED_LEN],
			       struct block_reservation *ret)
{
	const struct range_map *map = ledger_get_range_map(&b->ledger, space);
	const struct owned_range *owned = map ? range_map_lookup(map, address_offset) : NULL;
	struct grant *return_grant = NULL;
	struct identity escrow;
	int r = -ENOENT;

	identity_init(&escrow, seed);
	if (owned && !owned->frozen_by_conflict && node_id_equal(range_owner(owned), &escrow.id)) {
		return_grant = sign_return_grant(b, &escrow, owned->grant);
		save_return_grant(return_grant, ret);
		r = 0;
	}
	identity_wipe(&escrow);
	grant_free(return_grant);

	return r;
}

int blocks_reserve_vip(struct blocks *b, const struct grant_id *space, uint64_t address_offset,
		       const uint8_t seed[RESERVE_SEED_LEN], struct block_reservation *ret,
		       ms_t now, struct err *e)
{
	const struct range_map *map = ledger_get_range_map(&b->ledger, space);
	const struct owned_range *owned = map ? range_map_lookup(map, address_offset) : NULL;
	struct space *s = blocks_get_address_space(b, space);
	int r;

	if (!s || !owned || owned->frozen_by_conflict ||
	    !node_id_equal(range_owner(owned), gossip_node_id(b->gossip)) ||
	    !grant_is_usable(b, owned->grant))
		return err_sys(e, EPERM,
			       "cannot reserve the address: this node is not its confirmed owner");
	/* Remove it from the pool first, so that the transfer raises no EVENT_BLOCK_LOST. */
	(void)pool_remove_address(&s->pool, address_offset);
	r = transfer_address_to_escrow(b, owned, address_offset, seed, ret, now);
	if (r < 0) {
		(void)pool_mark_address_used(&s->pool, address_offset);
		return err_sys(e, -r, "cannot reserve the address");
	}

	return 0;
}

int blocks_unreserve_vip(struct blocks *b, const struct block_reservation *reservation, ms_t now,
			 struct err *e)
{
	struct grant *return_grant;
	struct grant_body body;
	struct space *s;
	int r = grant_parse(gossip_env(b->gossip), reservation->bytes, reservation->len,
			    &return_grant);

	if (r < 0)
		return err_sys(e, -r,
			       "cannot release the reserved address: the signed record that "
			       "returns it to the pool is corrupt");
	body = return_grant->body;
	r = blocks_apply_grant(b, return_grant, 0, now);
	if (r == -EEXIST)
		return 0;
	if (r < 0)
		return err_sys(e, -r, "cannot release the reserved address");
	s = blocks_get_address_space(b, &body.space);
	/* Peers may still cache its previous user, so quarantine it. */
	if (s && node_id_equal(&body.grantee, gossip_node_id(b->gossip)) &&
	    pool_mark_address_used(&s->pool, body.first) == 0)
		(void)pool_quarantine_address(&s->pool, body.first, now);

	return 0;
}
