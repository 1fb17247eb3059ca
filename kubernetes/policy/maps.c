/* SPDX-License-Identifier: GPL-2.0-or-later */
/* maps - the two policy tables, and the maps that lead a packet to its chain; see ruleset.h */
#include <linux/netfilter.h>

#include "kubernetes/policy/ruleset.h"
#include "lib/firewall/nft/table-names.h"

const struct nft_table policy_table = { .family = NFPROTO_INET, .name = POLICY_TABLE };
const struct nft_table bridge_table = { .family = NFPROTO_BRIDGE, .name = POLICY_TABLE };

#define OF_PODS	    "pod of this node : what its policies allow"
#define OF_SELF	    "pod with policies . the same"
#define OF_NUMBERS  "number of a chain : the chain"
#define OF_PORTS    "port of a pod : number of its chain"
#define OF_PORT_IPS "port of a pod with policies . its address"

#define MAP(symbol, table, name, comment, ...)                                                     \
	static const struct nft_set symbol = { &(table), name, comment, __VA_ARGS__ }

MAP(in4, policy_table, "ingress4", OF_PODS, { NFT_TYPE_IPV4 }, { NFT_TYPE_VERDICT });
MAP(in6, policy_table, "ingress6", OF_PODS, { NFT_TYPE_IPV6 }, { NFT_TYPE_VERDICT });
MAP(out4, policy_table, "egress4", OF_PODS, { NFT_TYPE_IPV4 }, { NFT_TYPE_VERDICT });
MAP(out6, policy_table, "egress6", OF_PODS, { NFT_TYPE_IPV6 }, { NFT_TYPE_VERDICT });
MAP(self4, policy_table, "self4", OF_SELF, { NFT_TYPE_IPV4, NFT_TYPE_IPV4 });
MAP(self6, policy_table, "self6", OF_SELF, { NFT_TYPE_IPV6, NFT_TYPE_IPV6 });
MAP(chain_in, policy_table, "ingress", OF_NUMBERS, { NFT_TYPE_CLASSID }, { NFT_TYPE_VERDICT });
MAP(chain_out, policy_table, "egress", OF_NUMBERS, { NFT_TYPE_CLASSID }, { NFT_TYPE_VERDICT });
MAP(own4, bridge_table, "own4", OF_PORT_IPS, { NFT_TYPE_IFNAME, NFT_TYPE_IPV4 });
MAP(own6, bridge_table, "own6", OF_PORT_IPS, { NFT_TYPE_IFNAME, NFT_TYPE_IPV6 });
MAP(number_in, bridge_table, "ingress", OF_PORTS, { NFT_TYPE_IFNAME }, { NFT_TYPE_CLASSID });
MAP(number_out, bridge_table, "egress", OF_PORTS, { NFT_TYPE_IFNAME }, { NFT_TYPE_CLASSID });
MAP(ports, bridge_table, "ports", "ports of pods with policies", { NFT_TYPE_IFNAME });

const struct nft_set *const policy_maps[] = { &in4,	 &in6,	     &out4, &out6,	&self4,
					      &self6,	 &own4,	     &own6, &number_in, &number_out,
					      &chain_in, &chain_out, &ports };
const struct nft_set *const inet_maps[] = { &in4,   &in6,      &out4,	   &out6, &self4,
					    &self6, &chain_in, &chain_out, NULL };
const struct nft_set *const bridge_maps[] = { &own4, &own6, &number_in, &number_out, &ports, NULL };
