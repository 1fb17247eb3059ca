/* SPDX-License-Identifier: GPL-2.0-or-later */
/* node-drain - see node-drain.h */
#include "netd/networks/node-drain.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <time.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "netd/cluster/drain-flag.h"
#include "netd/networks/private.h"
#include "netd/node/lmdb-store.h"

#define LOG_AREA "endpoints"
#include "netd/loop/log.h"

/* ---- containers that ran here ---------------------------------------------- */

#define HISTORY_PREFIX	    "ran"
#define HISTORY_MAX	    4096 /* IDs and names */
#define HISTORY_PRUNE_EVERY 256	 /* released containers */

/* A key of STORE_CLUSTER.  Its value is the time of the release: int64_t seconds since the epoch. */
struct history_key {
	char prefix[sizeof(HISTORY_PREFIX)];
	uint8_t hash[crypto_generichash_BYTES_MIN];
};

struct history_entry {
	struct history_key key;
	int64_t released_at;
};

struct history {
	struct history_entry *entries;
	size_t count;
};

static struct history_key make_history_key(const char *id_or_name)
{
	struct history_key key = { .prefix = HISTORY_PREFIX };

	crypto_generichash(key.hash, sizeof(key.hash), (const uint8_t *)id_or_name,
			   strlen(id_or_name), NULL, 0);

	return key;
}

static int collect_history_entry(void *ctx, const void *key, size_t key_len, const void *value,
				 size_t len)
{
	struct history *h = ctx;
	struct history_entry entry;

	if (key_len != sizeof(entry.key) || len != sizeof(entry.released_at) ||
	    memcmp(key, HISTORY_PREFIX, sizeof(HISTORY_PREFIX)) != 0)
		return 0;
	memcpy(&entry.key, key, key_len);
	memcpy(&entry.released_at, value, len);
	h->entries = xreallocarray(h->entries, h->count + 1, sizeof(entry));
	h->entries[h->count++] = entry;

	return 0;
}

static int compare_newest_first(const void *a, const void *b)
{
	const struct history_entry *x = a, *y = b;

	return (x->released_at < y->released_at) - (x->released_at > y->released_at);
}

static void prune_history(struct store *store)
{
	struct history h = { .count = 0 };

	(void)store_each(store, STORE_CLUSTER, collect_history_entry, &h, NULL);
	if (h.count > HISTORY_MAX)
		qsort(h.entries, h.count, sizeof(*h.entries), compare_newest_first);
	for (size_t i = HISTORY_MAX; i < h.count; i++)
		(void)store_put(store, STORE_CLUSTER, &h.entries[i].key, sizeof(struct history_key),
				NULL, 0, STORE_LAZY, NULL);
	free(h.entries);
}

static void add_to_history(struct store *store, const char *id_or_name)
{
	const struct history_key key = make_history_key(id_or_name);
	const int64_t now = time(NULL);

	(void)store_put(store, STORE_CLUSTER, &key, sizeof(key), &now, sizeof(now), STORE_LAZY,
			NULL);
}

void node_drain_remember_container(const struct endpoint *ep)
{
	struct networks *nets = ep->nets;

	/* Docker's endpoint IDs never return. */
	if (*ep->info.engine_container_id)
		return;
	/* A drained node forgets nothing, however many containers it has had. */
	if (!cluster_is_draining(nets->cluster) &&
	    nets->n_history_writes++ % HISTORY_PRUNE_EVERY == 0)
		prune_history(nets->daemon->store);
	add_to_history(nets->daemon->store, ep->container_id);
	if (ep->info.n_names > 0)
		add_to_history(nets->daemon->store, ep->info.names[0]);
}

static bool has_run_here(const struct networks *nets, const char *id_or_name)
{
	const struct history_key key = make_history_key(id_or_name);
	AUTO_FREE void *value = NULL;

	for (const struct endpoint *ep = nets->endpoints; ep; ep = ep->next)
		if (strcmp(ep->container_id, id_or_name) == 0 ||
		    (ep->info.n_names > 0 && strcmp(ep->info.names[0], id_or_name) == 0))
			return true;

	return store_get(nets->daemon->store, STORE_CLUSTER, &key, sizeof(key), &value, NULL,
			 NULL) == 0;
}

int node_drain_check_admission(const struct networks *nets, const char *container, const char *name,
			       struct err *e)
{
	if (!cluster_is_draining(nets->cluster))
		return 0;
	if (cluster_drain_moves_traffic(nets->cluster) &&
	    (!container || has_run_here(nets, container) || (name && has_run_here(nets, name))))
		return 0;
	(void)err_cni(e, CNI_E_AGAIN, "this node is being drained and takes no new containers");

	return err_advise(e, -ECANCELED, ": ", "run heddle node drain --off to accept them again");
}

/* ---- holds ------------------------------------------------------------------ */

bool node_drain_is_held(const struct networks *nets, const struct endpoint_info *info)
{
	return info->n_names > 0 &&
	       json_int(nets->hold_expiry_ms_by_name, info->names[0]) > clock_ms();
}
