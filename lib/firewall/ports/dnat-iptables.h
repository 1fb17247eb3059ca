/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dnat-iptables - see dnat-iptables.c for the rules */
#ifndef DNAT_IPTABLES_H
#define DNAT_IPTABLES_H

#include "lib/firewall/iptables/iptables.h"

/* For iptables_run_op().  The subject is a struct publish. */
extern const struct iptables_verb dnat_iptables[FIREWALL_VERBS];

/* As has_iptables_chains() of struct firewall_ops. */
bool dnat_has_iptables_chain(struct nl *nl, enum firewall_verb verb, const void *subject);

#endif
