/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forward-policy-iptables - see forward-policy-iptables.c for the rules */
#ifndef FORWARD_POLICY_IPTABLES_H
#define FORWARD_POLICY_IPTABLES_H

#include "lib/firewall/iptables/iptables.h"

/* For iptables_run_op().  The subject is a struct forward_policy. */
extern const struct iptables_verb forward_policy_iptables[FIREWALL_VERBS];
/* ADD and CHECK of only the jumps to the admin chain (admin-chain.h). */
extern const struct iptables_verb admin_chain_iptables[FIREWALL_VERBS];

/* As has_iptables_chains() of struct firewall_ops. */
bool forward_policy_has_iptables_chain(struct nl *nl, enum firewall_verb verb, const void *subject);

#endif
