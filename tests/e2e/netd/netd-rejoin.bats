#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A join right after a leave, while the admitter may still list the node as a member.

load lib

setup() { netd_setup; }
teardown() { netd_teardown; }

NAME_REFUSALS='heddle_netd_handshakes_total{outcome="name"}'

@test "a join right after a leave succeeds once the admitter has received the leave" {
	local token join
	cluster_start a b c
	token=$(token_create a)
	# a receives neither gossip nor push/pull.  The reset keeps TCP from delivering the leave later.
	on_host a nft -f - <<-END
		table ip cut {
			chain input {
				type filter hook input priority 0;
				iifname eth0 ip protocol udp drop
				iifname eth0 ip protocol tcp reject with tcp reset
			}
		}
	END
	heddle c netd leave
	on_host a nft insert rule ip cut input ip saddr "$(host_ip c)" tcp dport "$NETD_PORT" accept
	netd_run c join "$token" "$(host_ip a)" 3>&- &
	join=$!
	wait_for netd_counted a "$NAME_REFUSALS" 1
	on_host a nft delete table ip cut
	wait "$join"
	wait_for sees a c alive
	wait_for sees b c alive
}

@test "a node that has just left does not get its name back from a live member, and stops retrying" {
	local id
	cluster_start a b
	host_start c
	netd_configure c
	on_host c sed -i 's/^name = c/name = b/' /run/netd.conf
	netd_start c
	heddle b netd leave
	wait_for sees a b left
	cluster_join c a
	id=$(node_id c)

	run cluster_join b a
	[[ $status -ne 0 && $output == *"another member has this node's name"* ]]
	netd_counted a "$NAME_REFUSALS" 2
	netd_ask b status | jq_true '.cluster.phase == "none"'
	[[ $(netd_ask a node.list | jq -r '.nodes[] | select(.name == "b" and .state != "left").id') == "$id" ]]
}
