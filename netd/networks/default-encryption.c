/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * default-encryption - whether a new overlay is encrypted although it lacks the option
 *
 * The overlay is encrypted if netd.conf has encrypt = all, or if a member's address is public.  In the second
 * case the administrator may not have opened WireGuard's ports, or accepted VXLAN inside it.  So netd first
 * probes the encrypted hop of published ports, which needs the same, to every live member (port-encryption.c).
 */
#include <errno.h>
#include <sys/stat.h>

#include "lib/base/allow-list.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/kubernetes-node.h"
#include "netd/networks/private.h"
#include "overlay/members/member-profile.h"

/*
 * Return: 1 if netd.conf has encrypt = all, even if it was not reloaded, because a network cannot be
 * encrypted later; 0 if not; as config_load().
 */
static int read_encrypt_all(const struct daemon *d, struct err *e)
{
	struct config next;
	struct stat st;
	int r;

	/* A pipe cannot be read a second time, and opening it could block the loop. */
	if (d->config.encrypt_all ||
	    (stat(d->config_file ?: NETD_CONF_FILE, &st) == 0 && !S_ISREG(st.st_mode)))
		return d->config.encrypt_all;
	r = config_load(d->config_file, &next, e);
	if (r < 0)
		return r;
	r = next.encrypt_all;
	config_clear(&next);

	return r;
}

/*
 * Return: a member with a public address, if @def is an overlay without the option encrypted; otherwise
 * NULL.  A dead member may return, so it counts.  The addresses inside a cluster's tunnel are private.
 */
static const struct profile *find_public_member(const struct networks *nets,
						const struct network_def *def)
{
	const struct members *members;

	if (!nets->is_cluster_up || def->net.scope != NETWORK_SWARM ||
	    driver_option_find(&def->net, "encrypted") || kubernetes_node_has_daemonset())
		return nullptr;
	members = gossip_members(cluster_gossip(nets->cluster));
	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && m->state != MEMBER_LEFT &&
		    allow_get_scope(&m->profile->addr.ip) == ALLOW_SCOPE_PUBLIC)
			return m->profile;
	}

	return nullptr;
}

int default_encryption_apply(const struct networks *nets, struct network_def *def, struct err *e)
{
	const bool is_declined = driver_option_find(&def->net, "encrypted");
	struct err why;
	int r;

	if (def->net.scope != NETWORK_SWARM || def->options.encrypted)
		return 0;
	r = read_encrypt_all(nets->daemon, &why);
	if (r < 0 && !is_declined) {
		r = err_cni(e, CNI_E_CONFIG,
			    "network %s: cannot tell whether netd.conf sets encrypt = all: %s",
			    def->net.name, why.msg);
		return err_advise(e, r, ". ",
				  "Correct the file, or give -o encrypted or -o encrypted=false");
	}
	if (r > 0 && is_declined)
		return err_cni(e, CNI_E_CONFIG,
			       "network %s: encrypted=false: this node encrypts all networks "
			       "(encrypt = all in netd.conf)",
			       def->net.name);
	if (r <= 0 && !find_public_member(nets, def))
		return 0;
	def->options.encrypted = true;
	network_pairs_set(&def->net.options, "encrypted", "true");

	return r == 0;
}

int default_encryption_check_path(const struct networks *nets, const char *network, struct err *e)
{
	struct err why;
	const int r = port_encryption_check_hops(nets, tunnel_probes_is_hop_proven, &why);

	if (r == 0)
		return 0;
	(void)err_cni(e, CNI_E_CONFIG,
		      "network %s would cross public addresses, and cannot be encrypted: %s",
		      network, why.msg);

	/* service create shows this too, and has no such option. */
	return err_advise(
		e, r, ". ",
		"Correct that, or add -o encrypted=false to send its traffic in clear text. For a "
		"service, run `heddle network create --driver overlay -o encrypted=false %s` and "
		"add --network %s",
		network, network);
}

int default_encryption_check_network(const struct cluster_network *n, struct err *e)
{
	const struct profile *member = find_public_member(n->nets, &n->def);
	char ip[IP_STRLEN];

	if (!member)
		return 0;
	return err_msg(e, EPERM,
		       "network %s is not encrypted, and node %s has the public address %s",
		       n->def.net.name, member->name, ip_str(&member->addr.ip, ip));
}
