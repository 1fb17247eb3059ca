/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * duplicates - remove a network that this node has created while another created the same one
 *
 * The newer network goes if it has the older one's settings, and neither containers nor services.
 * That is tried once, when the conflict becomes known; the administrator resolves any other.
 */
#ifndef NETD_NETWORKS_DUPLICATES_H
#define NETD_NETWORKS_DUPLICATES_H

/* Before a removal: third nodes learn of the winner meanwhile, and stop using the duplicate. */
#define DUPLICATE_DELAY_MS 1000
#define DUPLICATE_LIMIT_MS 15000

struct definition;
struct network_id;
struct networks;

/* Whether the network @id has the name and the settings of the older network @of.  False if one is unknown. */
bool networks_is_duplicate(const struct networks *nets, const struct network_id *id,
			   const struct network_id *of);

/* The network @def has lost its name.  Any removal happens later. */
void networks_schedule_duplicate_removal(struct networks *nets, const struct definition *def);

#endif
