/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * held-networks - networks whose containers an upgrade has left different from their file; see doctor.h
 *
 * Needed for:	releases up to 2.0.0-5 (host/attachments/applied-config.h)
 * Until:	the network is repaired or updated by a person, its file changes, or the host reboots
 */
#include "cli/doctor/doctor.h"
#include "host/repair/network-reconcile.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"

int doctor_check_held_networks(struct doctor *d, struct err *)
{
	for (const struct network *net = d->store.networks;
	     net < d->store.networks + d->store.n_networks; net++) {
		AUTO_JSON json_t *changes = network_list_held_changes(d->host_conf, net);
		const json_t *first = json_array_get(changes, 0);

		if (json_object_get(first, "container"))
			doctor_report(d, CAUSE_NETWORK_HELD, net->name, net->conflist_path,
				      json_text(first, "container"), json_text(first, "why"));
	}

	return 0;
}
