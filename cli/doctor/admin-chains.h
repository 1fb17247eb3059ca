/* SPDX-License-Identifier: GPL-2.0-or-later */
/* admin-chains - what doctor's other checks ask about upstream's iptables admin chains */
#ifndef DOCTOR_ADMIN_CHAINS_H
#define DOCTOR_ADMIN_CHAINS_H

struct trace_drop;

/* Whether @drop, which is on this host, is in an admin chain or in a chain that one jumps to. */
bool is_admin_chain_drop(const struct trace_drop *drop);

#endif
