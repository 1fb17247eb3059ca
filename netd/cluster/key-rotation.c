/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * key-rotation - distribution and rotation of the keys that encrypt frames
 *
 * A keyring version is signed by the cluster, is gossiped as a definition, and lists only the keys'
 * hashes.  Nodes fetch the keys by a handshake with a member that has them.  A node that has missed
 * a whole rotation can decrypt nothing: after receiving only frames with unknown keys for a while,
 * it requests the new keys with its certificate.  A node that receives nothing at all does the same
 * periodically, because it may have been forgotten.
 */
#define LOG_AREA "keys"

#include <errno.h>
#include <sodium.h>

#include "lib/base/err.h"
#include "netd/cluster/forgotten-member.h"
#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "netd/node/underlay.h"
#include "overlay/base/bytes.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

#define UNKNOWN_KEYS_MS 30000 /* rekey after this long with only unknown keys */
#define REKEY_JITTER_MS 500   /* jitter, to spread the requests to the author */
#define REKEY_AGAIN_MS	2000
#define REKEY_RETRY_MS	5000

static unsigned int count_missing_keyring_keys(const struct keyring *ring)
{
	unsigned int n = 0;

	for (unsigned int i = 0; i < ring->version.n_keys; i++)
		n += !ring->has_key[i];

	return n;
}

/* Use the keys even if they cannot be saved; the next start then requests them again. */
static void install_keyring(struct cluster *c, const struct keyring *ring)
{
	struct err e = { 0 };

	if (node_state_save_keyring(c->daemon->store, &c->daemon->self, ring, &e) < 0) {
		log_error("cannot save the keys: %s", e.msg);
		c->daemon->self.keyring = *ring;
	}
}

static void schedule_rekey(struct cluster *c, ms_t wait)
{
	c->rekey_at = cluster_now_ms(c) + wait;
}

/* ---- keyring versions ------------------------------------------------------ */

static void apply_keyring_version(struct cluster *c, const struct definition *d)
{
	struct keyring_version version;
	struct keyring ring;
	int r;

	if (d->kind != DEFINITION_KEY_ORDER ||
	    keyring_version_parse(d->body, d->body_len, c->daemon->self.cluster_public_key,
				  &version) != 0)
		return;
	ring = c->daemon->self.keyring;
	r = keyring_apply_version(&ring, &version);
	if (r >= 0) {
		log_info("applying keyring version %llu: %u keys",
			 (unsigned long long)version.number, version.n_keys);
		install_keyring(c, &ring);
	}
	if (r > 0) {
		c->rekey_source_node = d->author;
		schedule_rekey(c, randombytes_uniform(REKEY_JITTER_MS));
	}
	sodium_memzero(&ring, sizeof(ring));
}

void cluster_update_keyring_on_event(struct cluster *c, const struct event *ev)
{
	if (ev->kind == EVENT_DEFINED)
		apply_keyring_version(c, ev->payload);
}

static int publish_keyring_version(struct cluster *c, const struct keyring_version *version,
				   struct err *e)
{
	uint8_t bytes[KEYRING_VERSION_LEN];
	struct definition_id id;
	int r;

	keyring_version_encode(version, bytes);
	r = definitions_add(c->definitions, DEFINITION_KEY_ORDER, NULL, bytes, sizeof(bytes), &id,
			    cluster_now_ms(c), e);

	return r == -EEXIST ? 0 : r;
}

/*
 * Apply the stored versions.  An admitter also publishes its own, which a crash or the first
 * start may have left unpublished.
 */
void cluster_apply_stored_keyring(struct cluster *c)
{
	struct definition def;
	struct err e = { 0 };

	cluster_load_lockout(c);
	for (uint32_t at = 0;
	     definitions_next_of_kind(c->definitions, DEFINITION_KEY_ORDER, &at, &def);)
		apply_keyring_version(c, &def);
	if (c->daemon->self.is_admitter &&
	    publish_keyring_version(c, &c->daemon->self.keyring.version, &e) < 0)
		log_error("cannot publish the keyring version: %s", e.msg);
	if (count_missing_keyring_keys(&c->daemon->self.keyring) > 0)
		schedule_rekey(c, REKEY_JITTER_MS);
}

/* ---- requesting keys ------------------------------------------------------- */

/* Append a member's addresses, including those on the underlay: the tunnel may need the keys. */
static size_t append_member_addresses(const struct cluster *c, const struct member *m,
				      struct node_addr *list, size_t n)
{
	if (!m->profile || m->state == MEMBER_LEFT)
		return n;
	/* A connection through a tunnel that carries nothing would have to time out. */
	if (!c->daemon->self.has_cluster_tunnel || !cluster_is_isolated(c))
		list[n++] = m->profile->addr;

	if (!c->daemon->self.has_cluster_tunnel)
		return n;
	return cluster_append_member_endpoints(c, m, list, n, ADMIT_ADDRS_MAX);
}

/* Append the addresses of the other members that are dead, or of those that are not. */
static size_t append_members_in_state(const struct cluster *c, bool dead, struct node_addr *list,
				      size_t n)
{
	const struct members *members = gossip_members(c->gossip);
	const uint32_t slots = members_slot_count(members), first = randombytes_uniform(slots);

	for (uint32_t i = 0; i < slots && n < ADMIT_ADDRS_MAX; i++) {
		const struct member *m = members_at(members, (first + i) % slots);

		if (m->profile && (m->state == MEMBER_DEAD) == dead &&
		    !node_id_equal(&m->profile->id, gossip_node_id(c->gossip)))
			n = append_member_addresses(c, m, list, n);
	}

	return n;
}

/*
 * List the addresses to request keys from: the node that should have them, the live members, the
 * seeds, and the dead members, because after a long absence all look dead.  With a tunnel, the seeds
 * and the admitting member come before the live members.
 */
static size_t list_rekey_addresses(const struct cluster *c, struct node_addr list[ADMIT_ADDRS_MAX])
{
	const struct config_addrs *seeds = &c->daemon->config.seeds;
	const struct members *members = gossip_members(c->gossip);
	uint32_t best = members_find(members, &c->rekey_source_node);
	size_t n = 0;

	if (best != MEMBER_NONE && best != 0)
		n = append_member_addresses(c, members_at(members, best), list, n);
	if (!c->daemon->self.has_cluster_tunnel)
		n = append_members_in_state(c, false, list, n);
	for (size_t i = 0; i < seeds->count && n < ADMIT_ADDRS_MAX; i++)
		if (!node_addr_equal(&seeds->list[i], &c->advertised_addr))
			list[n++] = seeds->list[i];
	if (c->daemon->self.has_cluster_tunnel) {
		n = cluster_append_admitter_addrs(c, list, n, ADMIT_ADDRS_MAX);
		n = append_members_in_state(c, false, list, n);
	}

	return append_members_in_state(c, true, list, n);
}

/* A newer version may have arrived during the handshake: keep it, and take the keys it lists. */
static void merge_keyring(struct cluster *c, const struct keyring *fetched)
{
	struct keyring ring = c->daemon->self.keyring;

	(void)keyring_apply_version(&ring, &fetched->version);
	for (unsigned int i = 0; i < fetched->version.n_keys; i++)
		if (fetched->has_key[i])
			(void)keyring_install_key(&ring, fetched->key[i]);
	install_keyring(c, &ring);
	sodium_memzero(&ring, sizeof(ring));
}

/* Whether members may still have this node at its previous address, and refuse it for that. */
static bool is_moving(const struct cluster *c)
{
	return !ip_equal(&c->gossip_source_ip, &c->advertised_addr.ip) ||
	       (c->has_changed_address && !cluster_is_isolated(c));
}

static void on_rekey_done(void *ctx, int r, const struct join_handshake_result *result,
			  const struct err *e)
{
	struct cluster *c = ctx;

	if (!c->gossip)
		return;
	if (r < 0) {
		const bool lacks_keys = count_missing_keyring_keys(&c->daemon->self.keyring) > 0;

		/* An isolated node asks every few seconds, mostly because the others are off. */
		log_write(lacks_keys || c->undecryptable_since != MS_NEVER ? LOG_WARNING
									   : LOG_DEBUG,
			  LOG_AREA, "cannot fetch the current keys: %s", e->msg);
		if (result->refused_as_forgotten)
			c->refused_as_forgotten_at = cluster_now_ms(c);
		/*
		 * Restart with a higher generation, so that the other process detects the conflict
		 * too.
		 */
		c->own_key_is_duplicated |= e->errnum == EADDRINUSE && !is_moving(c);
		if (lacks_keys)
			schedule_rekey(c, REKEY_RETRY_MS);
		return;
	}
	if (result->has_cluster_tunnel)
		cluster_apply_endpoint_advert(c, &result->member_id, &result->member_tunnel_advert);
	log_info("fetched the current keys with this node's certificate: keyring version %llu",
		 (unsigned long long)result->keyring.version.number);
	merge_keyring(c, &result->keyring);
	c->refused_as_forgotten_at = 0;
	c->undecryptable_since = MS_NEVER;
	if (count_missing_keyring_keys(&c->daemon->self.keyring) > 0)
		schedule_rekey(c, REKEY_AGAIN_MS);
	else if (cluster_is_isolated(c))
		schedule_rekey(c, UPKEEP_MS); /* it is not locked out, so do not ask again soon */
}

/*
 * Remove the addresses of this host, which may have got one that a member had.  This node would refuse
 * itself there as a clone.  Return: how many remain.
 */
static size_t drop_own_addresses(const struct cluster *c, struct node_addr *list, size_t n)
{
	size_t kept = 0;

	for (size_t i = 0; i < n; i++)
		if (list[i].port != c->advertised_addr.port || !c->underlay ||
		    underlay_find_ifindex(c->underlay, &list[i].ip) <= 0)
			list[kept++] = list[i];

	return kept;
}

static void request_missing_gossip_keys(struct cluster *c)
{
	struct node_addr list[ADMIT_ADDRS_MAX] = { 0 };
	size_t n = drop_own_addresses(c, list, list_rekey_addresses(c, list));
	const struct ip_addr any = { .family = 0 };
	struct err e = { 0 };

	if (n == 0)
		return;
	if (join_request_gossip_keys(c->handshaker, &c->daemon->self.keyring, list, n,
				     c->daemon->self.has_cluster_tunnel ? &any
									: &c->gossip_source_ip,
				     on_rekey_done, &e) < 0)
		log_debug("%s", e.msg);
}

void cluster_rekey_from_seeds(struct cluster *c)
{
	const struct config_addrs *seeds = &c->daemon->config.seeds;
	const struct ip_addr any = { .family = 0 };
	struct err e = { 0 };

	if (seeds->count > 0 &&
	    join_request_gossip_keys(c->handshaker, &c->daemon->self.keyring, seeds->list,
				     seeds->count, &any, on_rekey_done, &e) < 0)
		log_debug("%s", e.msg);
}

void cluster_rekey_if_isolated(struct cluster *c)
{
	const struct members *members = gossip_members(c->gossip);

	if (members_count(members) > 1 && members_alive_count(members) == 1 &&
	    !join_handshake_is_pending(c->handshaker))
		request_missing_gossip_keys(c);
}

void cluster_track_unknown_key_frames(struct cluster *c, enum channel_verdict verdict, ms_t now)
{
	switch (verdict) {
	case WIRE_KEY:
		if (c->undecryptable_since == MS_NEVER)
			c->undecryptable_since = now;
		break;
	case WIRE_MESSAGE:
	case WIRE_KNOWN:
	case WIRE_HELLO:
	case WIRE_STRANGER:
		c->undecryptable_since = MS_NEVER;
		break;
	default:
		break;
	}
}

ms_t cluster_rekey_deadline(const struct cluster *c)
{
	ms_t unknown_keys_deadline = c->undecryptable_since == MS_NEVER
					     ? MS_NEVER
					     : c->undecryptable_since + UNKNOWN_KEYS_MS;

	return unknown_keys_deadline < c->rekey_at ? unknown_keys_deadline : c->rekey_at;
}

void cluster_rekey_if_due(struct cluster *c, ms_t now)
{
	if (cluster_rekey_deadline(c) > now)
		return;
	if (c->rekey_at > now)
		log_warning("for %d s all received frames have been encrypted with unknown keys: "
			    "this node seems to have missed a rotation",
			    UNKNOWN_KEYS_MS / 1000);
	c->rekey_at = MS_NEVER;
	if (c->undecryptable_since != MS_NEVER)
		c->undecryptable_since = now;
	request_missing_gossip_keys(c);
}

/* ---- key rotation ---------------------------------------------------------- */

int cluster_require_admitter(const struct cluster *c, struct err *e)
{
	int r;

	if (c->daemon->self.is_admitter)
		return 0;

	r = err_cni(
		e, CNI_E_CONFIG,
		"this node does not hold the cluster's key, which signs tokens and key rotations");

	return err_advise(e, r, ". ",
			  "Run the command on a node that has the cluster key, such as the one "
			  "that founded the cluster");
}

/*
 * Issue a keyring version.  It is stored before it is published, so that this node cannot lose one
 * that others have.  If publishing fails it is rolled back, because this node would otherwise use
 * keys that no other node has.
 */
static int issue_keyring_version(struct cluster *c, struct keyring *ring,
				 const struct keyring_version *version, const uint8_t *key,
				 struct err *e)
{
	struct keyring before = c->daemon->self.keyring;
	int r;

	(void)keyring_apply_version(ring, version); /* cannot fail: it follows the current one */
	if (key)
		(void)keyring_install_key(ring, key); /* cannot fail: the version lists it */
	r = node_state_save_keyring(c->daemon->store, &c->daemon->self, ring, e);
	if (r == 0) {
		r = publish_keyring_version(c, version, e);
		if (r < 0)
			install_keyring(c, &before);
		else
			log_info("issued keyring version %llu",
				 (unsigned long long)version->number);
	}
	sodium_memzero(&before, sizeof(before));

	return r;
}

int cluster_keyring_add_key(struct cluster *c, struct err *e)
{
	struct keyring ring = c->daemon->self.keyring;
	uint8_t key[FRAME_KEY_LEN];
	struct keyring_version version;
	int r = cluster_require_admitter(c, e);

	if (r < 0)
		return r;
	do {
		randombytes_buf(key, sizeof(key));
		r = keyring_version_add_key(&ring.version, &c->daemon->self.cluster_ca_keypair, key,
					    &version, e);
	} while (r == -EEXIST);
	if (r == 0)
		r = issue_keyring_version(c, &ring, &version, key, e);
	sodium_memzero(key, sizeof(key));
	sodium_memzero(&ring, sizeof(ring));

	return r;
}

static int apply_key_rotation_step(struct cluster *c, unsigned int key_index,
				   int (*step)(const struct keyring_version *last,
					       const struct identity *cluster, uint32_t id,
					       struct keyring_version *ret, struct err *e),
				   struct err *e)
{
	struct keyring ring = c->daemon->self.keyring;
	struct keyring_version version;
	int r = step(&ring.version, &c->daemon->self.cluster_ca_keypair,
		     get_le32(ring.version.key_hashes[key_index]), &version, e);

	if (r == 0)
		r = issue_keyring_version(c, &ring, &version, NULL, e);
	sodium_memzero(&ring, sizeof(ring));

	return r;
}

/* Make the most recently added key the primary. */
int cluster_keyring_set_primary(struct cluster *c, struct err *e)
{
	const struct keyring_version *version = &c->daemon->self.keyring.version;
	int r = cluster_require_admitter(c, e);

	if (r < 0)
		return r;
	if (version->primary_index == version->n_keys - 1) {
		r = err_cni(e, CNI_E_CONFIG, "the newest key is already in use");
		return err_advise(e, r, ": ", "add one first (step \"add\")");
	}

	return apply_key_rotation_step(c, version->n_keys - 1U, keyring_version_set_primary, e);
}

/* Remove the oldest key that is not the primary. */
int cluster_keyring_remove_old_key(struct cluster *c, struct err *e)
{
	const struct keyring_version *version = &c->daemon->self.keyring.version;
	int r = cluster_require_admitter(c, e);

	if (r < 0)
		return r;
	if (version->n_keys == 1) {
		r = err_cni(e, CNI_E_CONFIG, "cannot remove the only key");
		return err_advise(e, r, ": ", "add another and use it first");
	}

	return apply_key_rotation_step(c, version->primary_index == 0 ? 1 : 0,
				       keyring_version_remove_key, e);
}
