/* SPDX-License-Identifier: GPL-2.0-or-later */
/* backend-dispatch - dispatch an operation to the nftables or the iptables backend, see iptables.h. */
#include "lib/firewall/iptables/iptables.h"

#include "lib/base/err.h"
#include "lib/cni/gc.h"

int firewall_dispatch_to_backend(struct nl *nl, const struct firewall_ops *ops,
				 enum firewall_verb verb, bool uses_iptables, const void *subject,
				 struct err *e)
{
	const bool removes = verb == FIREWALL_DEL || verb == FIREWALL_GC;
	struct err step_error;
	int n = 0, r;

	if (nl && (removes || !uses_iptables))
		n = ops->nftables[verb](nl, subject, e);
	r = n;

	if (uses_iptables || (removes && nl && (n == 0 || verb == FIREWALL_GC) &&
			      ops->has_iptables_chains(nl, verb, subject))) {
		r = err_keep_first(r, e, iptables_run_op(ops->iptables, verb, subject, &step_error),
				   &step_error);
		n += removes;
	}
	if (r < 0 && verb == FIREWALL_GC)
		return err_wrap(e, r, "%s of network %s", ops->error_prefix[verb],
				((const struct gc *)subject)->network);

	if (r < 0)
		return err_wrap(e, r, "%s", ops->error_prefix[verb]);
	return n;
}
