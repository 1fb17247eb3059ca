/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * start-mode - markers that the previous process leaves, to tell a restart from a reboot
 *
 * A marker file in run-dir says that the previous process was allocating addresses recently, in
 * this boot.  A record in the store says that this node has had peers.  Together they determine
 * whether the stored address ranges may be stale.
 */
#define LOG_AREA "cluster"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "lib/base/cleanup.h"
#include "netd/cluster/private.h"
#include "netd/model/id-format.h"
#include "netd/loop/log.h"
#include "netd/node/lmdb-store.h"

/* Key in STORE_CLUSTER: this node has had peers, which may have newer data than its disk. */
static const char key_peers[] = "had-peers";

static FILE *open_ready_marker_file(const struct cluster *c, const char *how)
{
	char path[256];

	if (snprintf(path, sizeof(path), "%s/netd-ready", c->daemon->config.run_dir) >=
	    (int)sizeof(path))
		return NULL;

	return fopen(path, how);
}

/* A node that was down for longer may have been forgotten, so treat that like a reboot. */
#define MARKER_MAX_AGE_S 120

/*
 * Whether the marker is recent and ours.  A reboot empties run-dir, and a restored store has a
 * different generation.
 */
static bool ready_marker_is_valid(const struct cluster *c, uint32_t generation)
{
	struct stat s;
	bool recent;
	char id[NODE_ID_TEXT], marker_id[NODE_ID_TEXT];
	FILE *f = open_ready_marker_file(c, "re");
	uint32_t marker_generation = 0;
	int n;

	if (!f)
		return false;
	n = fscanf(f, "%32s %u", marker_id, &marker_generation);
	recent = fstat(fileno(f), &s) == 0 && llabs(time(NULL) - s.st_mtime) <= MARKER_MAX_AGE_S;
	fclose(f);

	return recent && n == 2 && marker_generation == generation &&
	       strcmp(marker_id, node_id_text(&c->daemon->self.identity.id, id)) == 0;
}

/*
 * Errors are ignored: without the marker the next start waits for a member, which is only slower.
 */
void cluster_write_ready_marker(const struct cluster *c)
{
	char id[NODE_ID_TEXT];
	FILE *f;

	/* With the marker, the next start would skip clone detection. */
	if (c->is_address_awaited)
		return;
	f = open_ready_marker_file(c, "we");
	if (!f)
		return;
	fprintf(f, "%s %u\n", node_id_text(&c->daemon->self.identity.id, id),
		c->daemon->self.start_generation);
	fclose(f);
}

void cluster_clear_ready_marker(const struct cluster *c)
{
	FILE *f = open_ready_marker_file(c, "we");

	if (f)
		fclose(f);
}

static bool node_had_peers(const struct cluster *c)
{
	AUTO_FREE void *value = NULL;

	return store_get(c->daemon->store, STORE_CLUSTER, key_peers, sizeof(key_peers), &value,
			 NULL, NULL) == 0;
}

bool cluster_disk_may_be_cloned(const struct cluster *c, uint32_t last_generation)
{
	return !c->identity_created_this_run && !c->daemon->config.allocates_without_peers &&
	       node_had_peers(c) && !ready_marker_is_valid(c, last_generation);
}

void cluster_record_had_peers(struct cluster *c)
{
	struct err e = { 0 };

	if (node_had_peers(c))
		return;
	if (store_put(c->daemon->store, STORE_CLUSTER, key_peers, sizeof(key_peers), "", 1,
		      STORE_DURABLE, &e) < 0)
		log_error("cannot record that this node has peers: %s", e.msg);
}

enum blocks_start cluster_choose_start_mode(const struct cluster *c, uint32_t last_generation)
{
	if (c->identity_created_this_run ||
	    (last_generation > 0 && ready_marker_is_valid(c, last_generation)))
		return BLOCKS_SAME_BOOT;

	if (c->daemon->config.allocates_without_peers)
		log_warning("started with --alone: this node may assign addresses that other nodes "
			    "already use");

	if (node_had_peers(c) && !c->daemon->config.allocates_without_peers)
		return BLOCKS_REBOOT;
	return BLOCKS_ALONE;
}
