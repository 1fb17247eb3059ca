/* SPDX-License-Identifier: GPL-2.0-or-later */
/* unmasqueraded-overlays - notes on the ports that such networks leave open, see doctor.h */
#include "cli/doctor/doctor.h"
#include "host/networks/overlay-exposure.h"

int doctor_check_unmasqueraded_overlays(struct doctor *d, struct err *)
{
	for (size_t i = 0; i < d->store.n_networks; i++) {
		const struct network *net = &d->store.networks[i];

		if (overlay_has_open_udp(net))
			doctor_report(d, CAUSE_OVERLAY_UDP_OPEN, net->name);
	}

	return 0;
}
