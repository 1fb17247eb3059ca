/* SPDX-License-Identifier: GPL-2.0-or-later */
/* session-table - the table of peer sessions, with anti-replay windows */
#include "overlay/secure/session-table.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"

enum chain {
	BY_BOOT = 0,
	BY_ID = 1,
};

static_assert(sizeof(struct session) == 64, "a session for each member: watch its size");
static_assert(sizeof(((struct sessions *)NULL)->hash_key) == crypto_shorthash_KEYBYTES,
	      "of SipHash");

/* ---- the table ----------------------------------------------------------- */

static uint64_t session_siphash(const struct sessions *s, const void *what, size_t len)
{
	uint64_t h;

	crypto_shorthash((uint8_t *)&h, what, len, s->hash_key);

	return h;
}

static uint64_t session_hash_address(const struct sessions *s, const struct node_addr *addr)
{
	uint8_t text[sizeof(addr->ip.bytes) + 3] = { addr->ip.family, (uint8_t)(addr->port >> 8),
						     (uint8_t)addr->port };

	memcpy(text + 3, addr->ip.bytes, ip_size(addr->ip.family));

	return session_siphash(s, text, sizeof(text));
}

static uint32_t *session_bucket(const struct sessions *s, enum chain chain,
				const struct frame_end *end)
{
	uint64_t h = chain == BY_BOOT ? session_siphash(s, end->boot_id.bytes, BOOT_ID_LEN)
				      : session_siphash(s, end->id.bytes, NODE_ID_LEN);

	return &s->hash_heads[chain][h % s->n_slots];
}

static void session_chain_add(struct sessions *s, enum chain chain, uint32_t i)
{
	struct session *entry = &s->slots[i];
	uint32_t *head = session_bucket(s, chain, &(struct frame_end){ entry->id, entry->boot_id });

	entry->hash_next[chain] = *head;
	*head = i;
}

static void session_chain_remove(struct sessions *s, enum chain chain, uint32_t i)
{
	const struct session *entry = &s->slots[i];
	uint32_t *at = session_bucket(s, chain, &(struct frame_end){ entry->id, entry->boot_id });

	while (*at != i)
		at = &s->slots[*at].hash_next[chain];
	*at = entry->hash_next[chain];
}

size_t sessions_memory_size(uint32_t n, uint16_t n_windows)
{
	return n * (sizeof(struct session) + 2 * sizeof(uint32_t)) +
	       n_windows * sizeof(struct session_window);
}

void sessions_init(struct sessions *s, uint32_t n, uint16_t n_windows, const uint8_t key[16])
{
	assert(n > 0 && n < SESSION_NONE && n_windows > 0 && n_windows < SESSION_NO_WINDOW);
	*s = (struct sessions){ .n_slots = n, .n_windows = n_windows };
	s->slots = xcalloc(n, sizeof(*s->slots));
	s->replay_windows = xcalloc(n_windows, sizeof(*s->replay_windows));
	s->hash_heads[BY_BOOT] = xcalloc(n, sizeof(uint32_t));
	s->hash_heads[BY_ID] = xcalloc(n, sizeof(uint32_t));
	memcpy(s->hash_key, key, sizeof(s->hash_key));
	for (uint32_t i = 0; i < n; i++) {
		s->hash_heads[BY_BOOT][i] = s->hash_heads[BY_ID][i] = SESSION_NONE;
		s->slots[i].hash_next[0] = i + 1 < n ? i + 1 : SESSION_NONE;
	}
	for (uint16_t i = 0; i < n_windows; i++)
		s->replay_windows[i].session = SESSION_NONE;
}

void sessions_clear(struct sessions *s)
{
	free(s->slots);
	free(s->replay_windows);
	free(s->hash_heads[BY_BOOT]);
	free(s->hash_heads[BY_ID]);
	sodium_memzero(s, sizeof(*s));
}

/* ---- look up ------------------------------------------------------------- */

uint32_t sessions_find_by_boot_id(const struct sessions *s, const struct boot_id *boot)
{
	uint32_t i = *session_bucket(s, BY_BOOT, &(struct frame_end){ .boot_id = *boot });

	while (i != SESSION_NONE && !boot_id_equal(&s->slots[i].boot_id, boot))
		i = s->slots[i].hash_next[BY_BOOT];

	return i;
}

uint32_t sessions_find_by_node_id(const struct sessions *s, const struct node_id *id)
{
	uint32_t i = *session_bucket(s, BY_ID, &(struct frame_end){ .id = *id });

	while (i != SESSION_NONE && !node_id_equal(&s->slots[i].id, id))
		i = s->slots[i].hash_next[BY_ID];

	return i;
}

uint32_t sessions_find_by_address(const struct sessions *s, const struct node_addr *addr)
{
	uint64_t h = session_hash_address(s, addr);

	for (uint32_t i = 0; i < s->n_slots; i++)
		if (s->slots[i].max_counter > 0 && s->slots[i].address_hash == h)
			return i;

	return SESSION_NONE;
}

uint32_t sessions_change_counter(const struct sessions *s, const struct node_id *id)
{
	uint32_t i = sessions_find_by_node_id(s, id);

	return i == SESSION_NONE ? s->counter_at_last_removal : s->slots[i].change_stamp;
}

bool sessions_address_matches(const struct sessions *s, uint32_t session,
			      const struct node_addr *addr)
{
	return s->slots[session].address_hash == session_hash_address(s, addr);
}

/* ---- adding and removing --------------------------------------------------- */

static void release_replay_window(struct sessions *s, uint32_t i)
{
	if (s->slots[i].replay_window_index != SESSION_NO_WINDOW)
		s->replay_windows[s->slots[i].replay_window_index].session = SESSION_NONE;
	s->slots[i].replay_window_index = SESSION_NO_WINDOW;
}

static void remove_session(struct sessions *s, uint32_t i)
{
	release_replay_window(s, i);
	session_chain_remove(s, BY_BOOT, i);
	session_chain_remove(s, BY_ID, i);
	s->slots[i] = (struct session){ .hash_next = { s->first_free } };
	s->first_free = i;
	s->n_used--;
}

/* 16-bit seconds are compared by their difference, which is valid for 18 hours. */
static uint16_t session_idle_seconds(const struct session *entry, uint32_t now_s)
{
	return (uint16_t)(now_s - entry->last_used_s);
}

static void evict_idlest_session(struct sessions *s, uint32_t now_s, uint32_t min_idle_s)
{
	uint32_t idlest = 0;

	for (uint32_t i = 1; i < s->n_slots; i++)
		if (session_idle_seconds(&s->slots[i], now_s) >
		    session_idle_seconds(&s->slots[idlest], now_s))
			idlest = i;
	if (session_idle_seconds(&s->slots[idlest], now_s) > min_idle_s)
		remove_session(s, idlest);
}

static uint32_t alloc_session(struct sessions *s, const struct node_id *id, uint32_t now_s,
			      uint32_t min_idle_s)
{
	uint32_t i;

	if (s->first_free == SESSION_NONE)
		evict_idlest_session(s, now_s, min_idle_s);
	i = s->first_free;
	if (i == SESSION_NONE)
		return i;

	s->first_free = s->slots[i].hash_next[0];
	s->slots[i] = (struct session){ .id = *id, .replay_window_index = SESSION_NO_WINDOW };
	session_chain_add(s, BY_ID, i);
	s->n_used++;

	return i;
}

uint32_t sessions_establish(struct sessions *s, const struct frame_end *end, uint64_t counter,
			    const struct node_addr *addr, uint32_t now_s, uint32_t min_idle_s)
{
	uint32_t i = sessions_find_by_node_id(s, &end->id),
		 other = sessions_find_by_boot_id(s, &end->boot_id);
	struct session *entry;

	if (counter == 0 || (other != SESSION_NONE && other != i))
		return SESSION_NONE;
	if (i == SESSION_NONE)
		i = alloc_session(s, &end->id, now_s, min_idle_s);
	if (i == SESSION_NONE)
		return i;

	entry = &s->slots[i];
	if (other == SESSION_NONE) {
		if (entry->max_counter > 0)
			session_chain_remove(s, BY_BOOT, i);
		release_replay_window(s, i);
		entry->boot_id = end->boot_id;
		entry->max_counter = 0;
		session_chain_add(s, BY_BOOT, i);
	}
	if (counter > entry->max_counter) {
		release_replay_window(s, i);
		entry->max_counter = counter;
	}
	entry->address_hash = session_hash_address(s, addr);
	entry->change_stamp = ++s->change_counter;
	entry->last_used_s = (uint16_t)now_s;

	return i;
}

void sessions_remove(struct sessions *s, const struct node_id *id)
{
	uint32_t i = sessions_find_by_node_id(s, id);

	if (i == SESSION_NONE)
		return;
	remove_session(s, i);
	s->counter_at_last_removal = ++s->change_counter;
}

/* ---- anti-replay window ---------------------------------------------------- */

static uint64_t *replay_window_word(struct session_window *w, uint64_t counter)
{
	return &w->seen[counter % SESSION_WINDOW / 64];
}

static uint64_t replay_window_bit(uint64_t counter)
{
	return 1ULL << (counter % 64);
}

bool sessions_passes_replay_check(const struct sessions *s, uint32_t session, uint64_t counter)
{
	const struct session *entry = &s->slots[session];

	if (counter > entry->max_counter)
		return true;
	/* Without a window all counters up to the highest are rejected. */
	if (entry->replay_window_index == SESSION_NO_WINDOW ||
	    entry->max_counter - counter >= SESSION_WINDOW)
		return false;

	return !(*replay_window_word(&s->replay_windows[entry->replay_window_index], counter) &
		 replay_window_bit(counter));
}

static struct session_window *assign_replay_window(struct sessions *s, uint32_t session)
{
	uint16_t i = s->slots[session].replay_window_index;
	struct session_window *w;

	if (i != SESSION_NO_WINDOW)
		return &s->replay_windows[i];

	i = s->next_window;
	s->next_window = (uint16_t)((i + 1) % s->n_windows);
	w = &s->replay_windows[i];
	if (w->session != SESSION_NONE)
		s->slots[w->session].replay_window_index = SESSION_NO_WINDOW;
	memset(w->seen, 0xff, sizeof(w->seen));
	w->session = session;
	s->slots[session].replay_window_index = i;

	return w;
}

void sessions_update_replay_window(struct sessions *s, uint32_t session, uint64_t counter,
				   uint32_t now_s)
{
	struct session *entry = &s->slots[session];
	struct session_window *w = assign_replay_window(s, session);

	if (counter > entry->max_counter) {
		uint64_t steps = counter - entry->max_counter;

		/* Counters that the window newly covers were not received yet. */
		if (steps >= SESSION_WINDOW)
			memset(w->seen, 0, sizeof(w->seen));
		for (; steps < SESSION_WINDOW && steps > 0; steps--)
			*replay_window_word(w, entry->max_counter + steps) &=
				~replay_window_bit(entry->max_counter + steps);
		entry->max_counter = counter;
	}
	*replay_window_word(w, counter) |= replay_window_bit(counter);
	entry->last_used_s = (uint16_t)now_s;
}
