#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Tunnel probes: container traffic dropped by a firewall between hosts is reported with the host, direction and size.
#
# covers: netd/networks/tunnel-probe.c netd/plane/{vxlan-probe-frame,packet-socket}.*

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# tunnel HOST OTHER: "to from", as HOST sees them
tunnel() { netd_ask "$1" tunnel.list | jq -r --arg n "$2" '.tunnels[] | select(.name == $n) | "\(.to) \(.from)"'; }
tunnel_is() { [[ $(tunnel "$1" "$2") == "$3 $4" ]]; }

# shut HOST [MATCH]: drop incoming VXLAN
shut() {
	on_host "$1" nft -f - <<-END
		table inet shut {
			chain input { type filter hook input priority -400; udp dport 4789 ${2:-} drop; }
		}
	END
}

@test "a host that drops VXLAN is reported, with the direction and packet size" {
	cluster_start a b
	network_create a warp
	network_everywhere warp a b
	overlay_attach a warp c1
	overlay_attach b warp c1
	wait_for tunnel_is a b ok ok
	wait_for tunnel_is b a ok ok
	[[ $(heddle a node ls --format '{{.Name}}: {{.Tunnel}}' | sort | xargs) == "a: - b: ok" ]]

	shut b
	wait_for 60 tunnel_is a b none ok
	wait_for 60 tunnel_is b a unknown none
	[[ $(netd_metric a heddle_netd_tunnels_broken) == 1 ]]
	netd_log a | grep -q 'to node b is faulty, no packet arrives'
	netd_log b | grep -q 'from node a is faulty, no packet arrives'
	heddle a node ls | grep -q 'b .*none arrive there'
	run heddle a doctor
	[[ $output == *'no packet from containers here arrives at node b'* ]]
	run heddle b doctor
	[[ $output == *'no packet from containers at node a arrives here'* ]]

	on_host b nft delete table inet shut
	wait_for 60 tunnel_is a b ok ok
	netd_log a | grep -q 'node b carry packets again'
}

@test "a path that passes only small packets is reported, with their size" {
	cluster_start a b
	shut b 'udp length > 1000'
	network_create a warp
	network_everywhere warp a b
	overlay_attach a warp c1
	overlay_attach b warp c1
	wait_for 60 tunnel_is a b small ok
	wait_for 60 tunnel_is b a ok small
	run heddle a doctor
	[[ $output == *'packets of 1450 bytes'*'do not arrive at node b'* ]]
	run heddle b doctor
	[[ $output == *'packets of 1450 bytes'*'node a'*'do not arrive here'* ]]
}

@test "a restart of netd raises no alarm about the tunnel on the other node" {
	cluster_start a b
	heddle a network create --scope swarm web
	network_everywhere web b
	container_attach a one --network web
	container_attach b two --network web
	wait_for tunnel_is a b ok ok
	# Alarms are held back until a tunnel has been known for 17.5 s.
	local known=$SECONDS
	is_known_long_enough() { ((SECONDS - known > 18)); }
	wait_for is_known_long_enough
	netd_stop b
	netd_start b
	# b knows that its probes arrive only after a has received one of them and has sent its own.
	wait_for tunnel_is b a ok ok
	wait_for tunnel_is a b ok ok
	[[ $(netd_log a) != *'is faulty'* ]]
}
