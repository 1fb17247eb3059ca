/* SPDX-License-Identifier: GPL-2.0-or-later */
/* backend-dispatch - dispatch an operation to the nftables or the iptables backend, see iptables.h. */
#include "lib/firewall/iptables/iptables.h"

#include <stdbool.h>

#include "lib/base/err.h"
#include "lib/cni/gc.h"

int firewall_dispatch_to_backend(struct nl *nl, const struct firewall_ops *part,
				 enum firewall_verb verb, bool iptables, const void *what,
				 struct err *e)
{
	const bool removes = verb == FIREWALL_DEL || verb == FIREWALL_GC;
	int n = nl && (removes || !iptables) ? part->nftables[verb](nl, what, e) : 0, r = n;
	struct err next;

	if (iptables || (removes && nl && (n == 0 || verb == FIREWALL_GC) &&
			 part->has_chains(nl, verb, what))) {
		r = err_keep_first(r, e, iptables_run_op(part->iptables, verb, what, &next), &next);
		n += removes;
	}
	if (r < 0 && verb == FIREWALL_GC)
		return err_wrap(e, r, "%s of network %s", part->error_prefix[verb],
				((const struct gc *)what)->network);

	return r < 0 ? err_wrap(e, r, "%s", part->error_prefix[verb]) : n;
}
