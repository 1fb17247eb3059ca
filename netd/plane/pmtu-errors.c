/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pmtu-errors - see pmtu-errors.h */
#include "netd/plane/pmtu-errors.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <netinet/icmp6.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/ip_icmp.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/tc-mark-filter.h"
#include "lib/kernel/tc.h"
#include "netd/plane/private.h"

void plane_mirror_pmtu_errors(struct plane *p, uint32_t path_mtu)
{
	static bool lacks_module;
	static const struct sock_filter is_error[] = {
		BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(struct ethhdr, h_proto)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_IP, 0, 4),
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ETH_HLEN + offsetof(struct iphdr, protocol)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ICMP, 0, 8),
		BPF_STMT(BPF_LD | BPF_H | BPF_ABS, ETH_HLEN + sizeof(struct iphdr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ICMP_DEST_UNREACH << 8 | ICMP_FRAG_NEEDED, 5,
			 6),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_IPV6, 0, 5),
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ETH_HLEN + offsetof(struct ip6_hdr, ip6_nxt)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ICMPV6, 0, 3),
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ETH_HLEN + sizeof(struct ip6_hdr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ICMP6_PACKET_TOO_BIG, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};

	for (const struct plane_net *n = p->nets; n; n = n->next) {
		const int vxlan = n->ifindexes.vxlan;

		if (!n->is_served_here || n->conf.encrypted || strcmp(n->bridge, RULESET_MESH) == 0)
			continue;
		if (!path_mtu || path_mtu >= n->mtu) {
			tc_put_del_ingress_mirror(p->rtnl, vxlan);
			if (nl_commit(p->rtnl, NULL) == 0)
				tc_del_empty_clsact(p->rtnl, vxlan);
		} else if (!lacks_module) {
			tc_put_ingress_mirror(p->rtnl, vxlan, is_error, ARRAY_SIZE(is_error),
					      n->ifindexes.bridge);
			lacks_module = nl_commit(p->rtnl, NULL) == -ENOENT;
			if (lacks_module)
				tc_del_empty_clsact(p->rtnl, vxlan);
		}
	}
}
