/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cut-off - stops a container's traffic before DEL removes its rules
 *
 * DEL disables the container's bridge port.  Setting the link down costs an RCU grace period, so DEL
 * does that only without a bridge, or on a bridge with STP, which refuses a port state.
 *
 * A DEL that is killed leaves the container cut off.  The interface plugin's CHECK reports that, and its
 * REPAIR undoes it.
 */
#ifndef CUT_OFF_H
#define CUT_OFF_H

struct cni_request;

/*
 * Cut off the container of @rq, an interface plugin's request, unless its DHCP release still needs the
 * interface.  A failure is ignored, since the interface is deleted next.
 */
void cut_off_container(const struct cni_request *rq);

/* Whether the container's port is as cut_off_container() leaves it. */
bool cut_off_is_in_effect(const struct cni_request *rq);

#endif
