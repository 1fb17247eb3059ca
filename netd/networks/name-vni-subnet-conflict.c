/* SPDX-License-Identifier: GPL-2.0-or-later */
/* name-vni-subnet-conflict - resolves duplicate network names, VNIs and subnets; see private.h */
#include <stdio.h>
#include <string.h>

#include "lib/base/err.h"
#include "lib/base/metrics.h"
#include "netd/networks/private.h"

#define LOG_AREA "networks"
#include "netd/loop/log.h"

const char *conflict_kind_name(enum conflict kind)
{
	static const char *const names[CONFLICTS] = {
		[CONFLICT_NAME] = "name",
		[CONFLICT_VNI] = "vni",
		[CONFLICT_SUBNET] = "subnet",
	};

	return names[kind];
}

bool conflict_between_networks(enum conflict kind, const struct network_def *a,
			       const struct network_def *b, char ret[CONFLICT_TEXT])
{
	char text[IP_NET_STRLEN];

	if (kind == CONFLICT_NAME) {
		snprintf(ret, CONFLICT_TEXT, "its name");
		return strcmp(a->net.name, b->net.name) == 0;
	}
	/* Networks of global scope have no VNI. */
	if (kind == CONFLICT_VNI) {
		snprintf(ret, CONFLICT_TEXT, "the VNI %u", a->vni);
		return a->vni && a->vni == b->vni;
	}
	for (size_t i = 0; i < a->net.n_subnets; i++)
		for (size_t k = 0; k < b->net.n_subnets; k++) {
			const struct ip_net *net = &a->net.subnets[i].subnet;

			if (!ip_net_overlaps(net, &b->net.subnets[k].subnet))
				continue;
			snprintf(ret, CONFLICT_TEXT, "the subnet %s", ip_net_str(net, text));
			return true;
		}

	return false;
}

bool conflict_older_wins(const struct conflict_age *a, const struct conflict_age *b)
{
	if (a->created != b->created)
		return a->created < b->created;

	return memcmp(a->id.bytes, b->id.bytes, NETWORK_ID_LEN) < 0;
}

/* ---- lost names, VNIs and subnets -------------------------------------------- */

static bool network_is_older(const struct cluster_network *a, const struct cluster_network *b)
{
	return conflict_older_wins(&(struct conflict_age){ a->created_at, a->id },
				   &(struct conflict_age){ b->created_at, b->id });
}

/* If several older networks conflict with @n, the oldest is the winner. */
static void update_network_conflict(struct cluster_network *n, enum conflict kind)
{
	struct cluster_network *old_winner = n->conflict_winner[kind], *winner = NULL;
	char text[CONFLICT_TEXT], id[NETWORK_ID_TEXT], other[NETWORK_ID_TEXT];

	for (struct cluster_network *rival = n->nets->networks;
	     !n->is_removed_from_cluster && rival; rival = rival->next)
		if (rival != n && !rival->is_removed_from_cluster && network_is_older(rival, n) &&
		    (!winner || network_is_older(rival, winner)) &&
		    conflict_between_networks(kind, &n->def, &rival->def, text))
			winner = rival;
	n->conflict_winner[kind] = winner;
	n->nets->conflict_counts[kind] += (winner != NULL) - (old_winner != NULL);
	if (old_winner && !winner && !n->is_removed_from_cluster)
		log_info("network %s: its %s is unique again", n->def.net.name,
			 conflict_kind_name(kind));
	if (old_winner || !winner)
		return;
	(void)conflict_between_networks(kind, &n->def, &winner->def, text);
	network_id_text(&n->id, id);
	log_warning("network %s (%s) has lost %s to the older network %s (%s): its %u containers "
		    "here keep running, new ones are refused; run heddle network rm %s after they "
		    "have ended",
		    n->def.net.name, id, text, winner->def.net.name,
		    network_id_text(&winner->id, other), n->n_local_endpoints, id);
}

void network_conflicts_recompute(struct cluster_network *n)
{
	char text[CONFLICT_TEXT];

	for (struct cluster_network *rival = n->nets->networks; rival; rival = rival->next)
		for (int kind = 0; kind < CONFLICTS; kind++)
			if (rival == n ||
			    conflict_between_networks(kind, &rival->def, &n->def, text))
				update_network_conflict(rival, kind);
}

/* ---- new networks and endpoints ----------------------------------------------- */

static int set_network_conflict_error(const struct cluster_network *n, enum conflict kind,
				      struct err *e)
{
	const struct cluster_network *winner = n->conflict_winner[kind];
	char id[NETWORK_ID_TEXT], other[NETWORK_ID_TEXT], text[CONFLICT_TEXT];
	int r;

	(void)conflict_between_networks(kind, &n->def, &winner->def, text);
	network_id_text(&n->id, id);

	r = err_cni(e, CNI_E_CONFIG,
		    "network %s (%s) has lost %s to the older network %s (%s) and refuses new "
		    "containers",
		    n->def.net.name, id, text, winner->def.net.name,
		    network_id_text(&winner->id, other));

	return err_advise(e, r, ": ",
			  "run heddle network rm %s after its containers have ended, and recreate "
			  "it with a different one",
			  id);
}

/* Find another network with @n's name that has local containers, or NULL. */
static const struct cluster_network *find_same_name_network_in_use(const struct cluster_network *n)
{
	const struct cluster_network *rival = n->nets->networks;

	while (rival && (rival == n || rival->n_local_endpoints == 0 ||
			 strcmp(rival->def.net.name, n->def.net.name) != 0))
		rival = rival->next;

	return rival;
}

int network_check_supported(const struct cluster_network *n, struct err *e)
{
	int r;

	if (network_is_supported(n))
		return 0;

	r = err_cni(e, CNI_E_CONFIG,
		    "network %s has settings of a newer release, and takes no new containers on "
		    "this node (%s)",
		    n->def.net.name, n->newer_settings_error.msg);

	return err_advise(e, r, ": ", "upgrade heddle here, and restart netd and heddle-repair");
}

int network_check_conflicts(const struct cluster_network *n, const char *ref, struct err *e)
{
	const struct cluster_network *other = find_same_name_network_in_use(n);
	char id[NETWORK_ID_TEXT], loser_id[NETWORK_ID_TEXT];
	int r;

	for (int kind = 0; kind < CONFLICTS; kind++)
		if (n->conflict_winner[kind])
			return set_network_conflict_error(n, kind, e);
	if (other && strcmp(ref, n->def.net.name) == 0) {
		r = err_cni(e, CNI_E_CONFIG,
			    "network %s: name conflict: the name belongs to %s, but this node "
			    "still has %u containers in the losing network %s",
			    n->def.net.name, network_id_text(&n->id, id), other->n_local_endpoints,
			    network_id_text(&other->id, loser_id));
		return err_advise_interrupting(e, r, STOPS_CONTAINER, ": ",
					       "stop them, and the name will refer to %s here too",
					       id);
	}

	return network_check_supported(n, e);
}

/* ---- status and metrics ---------------------------------------------------- */

json_t *network_conflicts_json(const struct cluster_network *n)
{
	char text[CONFLICT_TEXT], id[NETWORK_ID_TEXT];
	json_t *list = json_array();

	for (int kind = 0; kind < CONFLICTS; kind++) {
		const struct cluster_network *winner = n->conflict_winner[kind];

		if (!winner)
			continue;
		(void)conflict_between_networks(kind, &n->def, &winner->def, text);
		json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s}", "what",
						      conflict_kind_name(kind), "text", text,
						      "network", winner->def.net.name, "id",
						      network_id_text(&winner->id, id)));
	}

	return list;
}

void conflicts_register_metrics(struct networks *nets)
{
	static const struct metric table[] = {
		LABEL_ROW(METRIC_GAUGE, "heddle_netd_network_conflicts", "what=\"name\"",
			  "networks that lost a name, VNI or subnet to an older one",
			  struct networks, conflict_counts[CONFLICT_NAME]),
		LABEL_ROW(METRIC_GAUGE, "heddle_netd_network_conflicts", "what=\"vni\"", NULL,
			  struct networks, conflict_counts[CONFLICT_VNI]),
		LABEL_ROW(METRIC_GAUGE, "heddle_netd_network_conflicts", "what=\"subnet\"", NULL,
			  struct networks, conflict_counts[CONFLICT_SUBNET]),
		{ 0 },
	};

	metrics_register(nets->daemon->metrics, table, nets);
}
