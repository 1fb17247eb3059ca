/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gossip-private - the state behind gossip-engine.h */
#ifndef OVERLAY_GOSSIP_PRIVATE_H
#define OVERLAY_GOSSIP_PRIVATE_H

#include "overlay/members/gossip-engine.h"

#define MODULES 12

struct attached {
	const struct module_ops *ops;
	void *self;
};

struct gossip_engine {
	struct env env;
	struct settings settings;
	struct engine_self self;
	struct node_id id;
	uint32_t profile_version;
	struct members *members;
	struct broadcast_queue *broadcasts;
	struct push_pull *sync;
	struct prober *probe;
	struct attached modules[MODULES];
	unsigned int n_modules;
	struct engine_counters counters;
	uint64_t random; /* state of the generator */
	ms_t left_at;	 /* when leaving is complete at the latest; 0: not leaving */
	ms_t now;	 /* of the last event */
	bool started;
};

#endif
