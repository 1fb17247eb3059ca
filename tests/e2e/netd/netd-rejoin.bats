#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Joins that take time: right after a leave, while the admitter may still list the node as a member, or behind a firewall.
#
# covers: netd/cluster/{join*,pending-calls.c} lib/cni/netd-join.*

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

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

@test "a node that leaves a cluster with a tunnel hands over all its addresses, also if no stream opens in time" {
	local last
	host_start a b
	netd_start a
	netd_run a init --tunnel
	cluster_join b a
	heddle a network create --scope swarm --subnet 10.20.0.0/24 web
	network_everywhere web a b
	# Each static address is a range of its own, so their grants need several datagrams.
	for last in {10..26..2}; do
		container_attach b "c$last" --network "web:ip=10.20.0.$last"
		heddle b detach "c$last"
	done
	on_host a nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; }; add rule inet cut in meta l4proto tcp drop'
	heddle b cluster leave
	for last in {10..26..2}; do container_attach a "c$last" --network "web:ip=10.20.0.$last"; done
}

@test "a node that leaves while it still has its address in a network requests no new range" {
	cluster_start a b
	heddle a network create --scope swarm --subnet 10.20.0.0/24 web
	network_everywhere web a b
	container_attach b job --network web
	heddle b detach job
	heddle b cluster leave
	# All but the network, gateway and broadcast addresses.
	is_whole() { network_inspect a web | jq_true '.addresses[0] | .available == 253 and .leftOwner == null'; }
	wait_for is_whole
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

# connecting_from HOST: print the local address and port of each connection attempt; fails if there is none
connecting_from() { on_host "$1" ss -Htn state syn-sent | awk '{ print $3 }' | grep .; }

# start_stalled_join: b joins a, whose firewall drops the connection; sets $join to the background job
start_stalled_join() {
	local token
	cluster_start a
	host_start b
	netd_start b
	token=$(token_create a)
	on_host a nft 'add table ip cut; add chain ip cut input { type filter hook input priority 0; iifname eth0 drop; }'
	# shellcheck disable=SC2016 # for that shell
	on_host b sh -c 'echo $$ >/run/join.pid; exec "$@"' sh "$NETD" --config /run/netd.conf join "$token" "$(host_ip a)" 3>&- &
	join=$!
	wait_for connecting_from b
}

@test "init cancels a join whose command was interrupted" {
	local attempt
	start_stalled_join
	attempt=$(connecting_from b)
	# shellcheck disable=SC2016 # for that shell
	on_host b sh -c 'kill "$(cat /run/join.pid)"'
	wait "$join" || :
	netd_run b init
	! connecting_from b | grep -qxF "$attempt" || fail "the join is still running, and its result would replace the new cluster"
	host_start c
	cluster_join c b
	wait_for sees b c alive
}

@test "init is refused while a join command is waiting" {
	start_stalled_join
	run netd_run b init
	[[ $status -ne 0 && $output == *"this node is already joining a cluster"* ]]
	on_host a nft delete table ip cut
	wait "$join"
	wait_for sees a b alive
}
