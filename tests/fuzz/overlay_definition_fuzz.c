/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * overlay_definition_fuzz - fuzz definitions, removals and data plane acknowledgements
 *
 * The input is a list of steps, each a kind byte, a length byte and data.  A step is a TLV from a
 * member (as a datagram or over a stream), the table digests in its ping, a clock advance, a
 * removal, or a restart with the same records.  A signature's first byte decides whether it is
 * valid, so that the fuzzer gets past verification, and keyring versions are signed with the
 * cluster key.
 *
 * Limits must hold, the root must match the contents, each name must resolve to one definition, and
 * a node with the same records must have the same root.
 */
#include <sodium.h>
#include <string.h>

#include "overlay/definitions/private.h"
#include "overlay/members/gossip-core.h"
#include "overlay/base/event.h"
#include "overlay/members/private.h"
#include "overlay/rows/dataplane-ack.h"
#include "overlay/rows/row-replication.h"
#include "overlay/members/broadcast-queue.h"
#include "tests/fuzz/overlay_sent.h"
#include "tests/unit/overlay_fake_signatures.h"

#define RECORDS 512

/* Step kinds. */
enum { STEP_PARTS = TLV_DEFINITION_WANT - TLV_DEFINITION + 1, STEP_PROGRAMMED = STEP_PARTS };
enum {
	STEP_CLOCK = STEP_PROGRAMMED + 1,
	STEP_RESTART,
	STEP_ORDER,
	STEP_GREETED,
	STEP_REMOVE,
	STEPS
};

struct kept {
	uint16_t kind;
	uint32_t len;
	uint8_t key[DEFINITION_ID_LEN];
	uint8_t *value;
};

struct node {
	struct gossip *gossip;
	struct rows *rows;
	struct definitions *definitions;
	struct dataplane_acks *programmed;
};

static struct kept disk[RECORDS];
static unsigned int n_kept;
static const struct network_id network = { "a network" };
static struct identity cluster;
static uint8_t dice;

/* ---- fixture --------------------------------------------------------------- */

static void fill(void *ctx, void *buf, size_t len)
{
	(void)ctx;
	memset(buf, ++dice, len);
}

static struct kept *find_stored(const struct record *r)
{
	for (unsigned int i = 0; i < n_kept; i++)
		if (disk[i].kind == r->kind && memcmp(disk[i].key, r->key, r->key_len) == 0)
			return &disk[i];

	return NULL;
}

static int store_record(void *ctx, const struct record *r, enum durability how, struct err *e)
{
	struct kept *k;

	(void)ctx;
	(void)how;
	(void)e;
	if (r->kind != RECORD_DEFINITION && r->kind != RECORD_REMOVAL)
		return 0;
	MUST(r->key_len == DEFINITION_ID_LEN && r->len <= DEFINITION_SIGNED_MAX);
	k = find_stored(r);
	if (!k && n_kept == RECORDS)
		return -1;
	if (!k)
		k = &disk[n_kept++];
	k->kind = r->kind;
	k->len = r->len;
	memcpy(k->key, r->key, r->key_len);
	free(k->value);
	k->value = NULL;
	if (r->len > 0) {
		k->value = malloc(r->len);
		MUST(k->value);
		memcpy(k->value, r->value, r->len);
	}

	return 0;
}

static void on_event(void *ctx, const struct event *ev)
{
	const struct definition *of = ev->payload;

	(void)ctx;
	if (ev->kind >= EVENT_DEFINED && ev->kind <= EVENT_NAME_WON)
		MUST(of && of->body && strlen(of->name) <= DEFINITION_NAME_MAX);
	if (ev->kind == EVENT_NAME_LOST)
		MUST(!of->holds_name);
	if (ev->kind == EVENT_NAME_WON)
		MUST(of->holds_name);
}

static const struct env_ops ops = { .random = fill,
				    .send = check_datagram,
				    .send_stream = check_stream,
				    .store = store_record,
				    .sign = lax_sign,
				    .verify = lax_verify,
				    .is_admitted = lax_admitted,
				    .event = on_event };

/* Create a gossip core with the rows module that has joined the network. */
static struct gossip *make_gossip(uint8_t key, struct rows **rows)
{
	const struct env env = { .ops = &ops };
	struct gossip_self self = {
		.key = { key }, .name = "node", .generation = 1, .certificate = { 1 }
	};
	struct gossip *gossip;

	self.addr = (struct node_addr){ { AF_INET, { 192, 0, 2, key } }, 7946 };
	gossip = gossip_new(&env, NULL, &self);
	MUST(gossip);
	*rows = rows_new(gossip);
	MUST(*rows && gossip_attach_module(gossip, &rows_ops, *rows, NULL) == 0);

	return gossip;
}

static struct origin origin_of(bool stream)
{
	static const uint8_t key[NODE_KEY_LEN] = { 2 };
	struct origin o = { .sender.addr = { { AF_INET, { 192, 0, 2, 2 } }, 7946 },
			    .is_stream = stream };

	node_id_of_key(key, &o.sender.id);

	return o;
}

/* Add a member that is also in the network. */
static void introduce_member(struct gossip *to, ms_t now)
{
	const struct origin o = origin_of(false);
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	struct rows *rows;
	struct gossip *member = make_gossip(2, &rows);

	gossip_start(member, now);
	rows_start_replication(rows, now);
	members_broadcast_own_profile(gossip_members(member), now);
	MUST(rows_join_network(rows, &network, now, NULL) == 0);
	broadcast_piggyback(gossip_broadcast_queue(member), 0, &w);
	gossip_receive(to, &o, buf, w.len, now);
	rows_free(rows);
	gossip_free(member);
}

/* Publish a row that the member can acknowledge. */
static void begin_rows(struct node *n, ms_t now)
{
	const struct row_content text = { .kind = ROW_SERVICE,
					  .key_len = 3,
					  .key = (const uint8_t *)"web" };

	rows_start_replication(n->rows, now);
	MUST(rows_join_network(n->rows, &network, now, NULL) == 0);
	MUST(rows_put_own(n->rows, &network, &text, now, NULL) == 0);
	introduce_member(n->gossip, now);
	MUST(rows_member_count(n->rows, &network) == 2);
}

static void start(struct node *n, ms_t now)
{
	n->gossip = make_gossip(1, &n->rows);
	n->definitions = definitions_new(n->gossip);
	n->programmed = dataplane_ack_new(n->gossip, n->rows);
	MUST(n->definitions && n->programmed);
	definitions_set_cluster_key(n->definitions, cluster.public_key);
	MUST(gossip_attach_module(n->gossip, &definitions_ops, n->definitions, NULL) == 0);
	MUST(gossip_attach_module(n->gossip, &dataplane_ack_ops, n->programmed, NULL) == 0);
	for (unsigned int i = 0; i < n_kept; i++)
		if (disk[i].len > 0)
			gossip_restore_record(n->gossip,
					      &(struct record){ .kind = disk[i].kind,
								.key = disk[i].key,
								.key_len = DEFINITION_ID_LEN,
								.value = disk[i].value,
								.len = disk[i].len });
	gossip_start(n->gossip, now);
	begin_rows(n, now);
}

static void stop(struct node *n)
{
	dataplane_ack_free(n->programmed);
	definitions_free(n->definitions);
	rows_free(n->rows);
	gossip_free(n->gossip);
}

/* ---- invariants ------------------------------------------------------------ */

static void must_have_one_winner(const struct definitions *d, const struct signed_definition *of)
{
	struct definition winner;
	unsigned int winners = 0;

	MUST(definitions_find_by_name(d, of->def.kind, of->def.name, &winner));
	for (uint32_t i = 0; i < d->n_entries; i++) {
		const struct signed_definition *other = d->entries[i].live_definition;

		if (!other || other->def.kind != of->def.kind ||
		    strcmp(other->def.name, of->def.name) != 0)
			continue;
		winners += definitions_get_by_handle(d, i).holds_name;
		MUST(winner.created_unix_s <= other->def.created_unix_s);
	}
	MUST(winners == 1);
}

static void check_invariants(const struct definitions *d)
{
	uint32_t live = 0, removed = 0, orders = 0;
	uint64_t root = 0;
	size_t bytes = 0;

	for (uint32_t i = 0; i < d->n_entries; i++) {
		const struct definitions_entry *e = &d->entries[i];

		MUST(!e->live_definition || !e->tombstone);
		live += e->live_definition != NULL;
		removed += e->tombstone != NULL;
		bytes += e->live_definition ? e->live_definition->len : 0;
		if (e->live_definition || e->tombstone)
			root ^= d->digests.digests[i];
		orders += e->live_definition &&
			  e->live_definition->def.kind == DEFINITION_KEY_ORDER;
		if (e->live_definition && definition_has_name(e->live_definition->def.kind))
			must_have_one_winner(d, e->live_definition);
	}
	MUST(live == d->counters.live && removed == d->counters.tombstones &&
	     bytes == d->live_bytes);
	MUST(root == definitions_root_hash(d) && orders <= 1);
}

static void restart(struct node *n, ms_t now)
{
	uint64_t root = definitions_root_hash(n->definitions);

	stop(n);
	start(n, now);
	MUST(definitions_root_hash(n->definitions) == root);
}

/* ---- steps ---------------------------------------------------------------------- */

static void send_tlv(struct node *n, uint8_t kind, bool stream, const uint8_t *data, size_t len,
		     ms_t now)
{
	const struct origin o = origin_of(stream);
	uint8_t buf[256 + TLV_HEADER];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	MUST(tlv_put(&w, kind, data, len));
	gossip_receive(n->gossip, &o, buf, w.len, now);
}

/* Receive a fuzzed acknowledgement from the member, and send it one in return. */
static void acknowledge(struct node *n, const uint8_t *data, size_t len, ms_t now)
{
	const struct origin o = origin_of(false);
	uint64_t next = rows_own_latest_version(n->rows, &network) + 1;
	struct peer alive;

	send_tlv(n, TLV_DATAPLANE_ACK, false, data, len, now);
	dataplane_ack_send(n->programmed, &network, &o.sender.id, len, now);
	MUST(!dataplane_ack_received_from_all(n->programmed, &network, next) ||
	     rows_list_live_peers(n->rows, &network, 1, &alive) == 0);
}

static void remove_one(struct node *n, uint8_t which, ms_t now)
{
	const struct definitions *d = n->definitions;
	const struct definitions_entry *e = d->n_entries > 0 ? &d->entries[which % d->n_entries]
							     : NULL;
	struct definition_id id;

	if (!e || !e->live_definition)
		return;
	id = e->live_definition->def.id;
	MUST((definitions_remove(n->definitions, &id, now, NULL) == 0) == (e->tombstone != NULL));
}

/* Build the gossip that is piggybacked on a ping. */
static void fill_datagram(struct node *n)
{
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	MUST(gossip_write_short_digests(n->gossip, gossip_node_id(n->gossip), 0, buf, sizeof(buf)) >
	     0);
	broadcast_piggyback(gossip_broadcast_queue(n->gossip), 0, &w);
}

/* The content comes from the fuzzer, but the signature is valid. */
static void add_keyring_version(struct node *n, const uint8_t *data, size_t len, ms_t now)
{
	uint8_t bytes[KEYRING_VERSION_LEN] = { 0 };
	size_t statement = sizeof(bytes) - NODE_SIG_LEN;
	struct definition_id id;

	memcpy(bytes, data, len < statement ? len : statement);
	identity_sign(&cluster, SIGN_KEYRING_VERSION, bytes, statement, bytes + statement);
	(void)definitions_add(n->definitions, DEFINITION_KEY_ORDER, NULL, bytes, sizeof(bytes), &id,
			      now, NULL);
}

static void step(struct node *n, uint8_t what, const uint8_t *data, size_t len, ms_t now)
{
	const struct origin o = origin_of(false);
	uint8_t kind = what % STEPS;

	if (kind < STEP_PARTS)
		send_tlv(n, (uint8_t)(TLV_DEFINITION + kind), what >= 128, data, len, now);
	else if (kind == STEP_PROGRAMMED)
		acknowledge(n, data, len, now);
	else if (kind == STEP_CLOCK)
		definitions_set_clock(n->definitions, 1 + (len ? data[0] * 1000000ULL : 0), now);
	else if (kind == STEP_RESTART)
		restart(n, now);
	else if (kind == STEP_ORDER)
		add_keyring_version(n, data, len, now);
	else if (kind == STEP_GREETED)
		gossip_compare_short_digests(n->gossip, &o, 0, data, len, now);
	else
		remove_one(n, len ? data[0] : 0, now);
	fill_datagram(n);
	if (gossip_next_deadline(n->gossip) <= now)
		gossip_run_timers(n->gossip, now);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t seed[IDENTITY_SEED_LEN] = "cluster";
	struct definition_id id;
	struct node n;
	ms_t now = 1000;

	MUST(sodium_init() >= 0);
	dice = 0;
	identity_init(&cluster, seed);
	start(&n, now);
	MUST(definitions_add(n.definitions, DEFINITION_NETWORK, "a", NULL, 0, &id, now, NULL) == 0);
	while (size >= 2) {
		size_t len = data[1] < size - 2 ? data[1] : size - 2;

		step(&n, data[0], data + 2, len, now += 50);
		check_invariants(n.definitions);
		data += 2 + len;
		size -= 2 + len;
	}
	stop(&n);
	for (; n_kept > 0; n_kept--) {
		free(disk[n_kept - 1].value);
		disk[n_kept - 1] = (struct kept){ .kind = 0 };
	}

	return 0;
}
