/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gossip-private - the state behind gossip-core.h */
#ifndef OVERLAY_GOSSIP_PRIVATE_H
#define OVERLAY_GOSSIP_PRIVATE_H

#include "overlay/members/gossip-core.h"

#define MODULES 12

struct attached_module {
	const struct module_ops *ops;
	void *self;
};

struct gossip {
	struct env env;
	struct settings settings;
	struct gossip_self self;
	struct node_id id;
	uint32_t profile_version;
	struct members *members;
	struct broadcast_queue *broadcasts;
	struct push_pull *push_pull;
	struct prober *prober;
	struct attached_module modules[MODULES];
	unsigned int n_modules;
	struct gossip_counters counters;
	uint64_t random_state; /* state of the generator */
	ms_t leave_deadline;   /* when leaving is complete at the latest; 0: not leaving */
	ms_t now;	       /* of the last event */
	bool started;
};

#endif
