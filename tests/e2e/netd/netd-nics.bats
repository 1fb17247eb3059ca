#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs; bats and tests/lib set variables
#
# Hosts with two NICs: eth0 is private to the hosts, eth1 has a public address.
#
# covers: netd/cluster/advertise-address.c netd/node/underlay.* lib/kernel/tunnel-ifname.h netd/transport/sockets.* netd/plane/services/routing-mesh.c

load ../../lib/cluster
load service-clients

setup() { hosts_setup; crowd_start; }
teardown() { crowd_stop; hosts_teardown; }

host_public() { host_ip "$1" | sed 's/.*[.]/198.51.100./'; }

# nics_add HOST…: add eth1 with the default route; neither link carries the other's addresses
nics_add() {
	local host
	on_underlay sh -c 'ip link add u1 type bridge; ip link set u1 up; ip address add 198.51.100.254/24 dev u1'
	on_underlay nft 'add table bridge wires; add chain bridge wires forward { type filter hook forward priority 0; }'
	for host; do
		on_underlay nft "add rule bridge wires forward iifname $host-eth0 ip saddr 198.51.100.0/24 drop
			add rule bridge wires forward iifname $host-eth1 ip saddr 10.99.0.0/24 drop"
		host_plug "$host" eth1
		on_underlay ip link set "$host-eth1" master u1
		on_host "$host" ip address add "$(host_public "$host")/24" dev eth1
		on_host "$host" ip route add default via 198.51.100.254
	done
}

# has_address HOST NODE ADDRESS: as HOST knows it
has_address() { netd_ask "$1" node.list | jq_true --arg n "$2" --arg a "$3:$NETD_PORT" '.nodes[] | select(.name == $n).address == $a' >/dev/null; }

@test "a node learns on which NIC the others reach it" {
	host_start a b c
	nics_add a b c
	cluster_found a
	# It has no better information yet.
	has_address a a "$(host_public a)"
	cluster_join b a
	settle a b
	has_address b a "$(host_ip a)"
	network_create a warp
	network_everywhere warp a b
	overlay_attach a warp c1
	overlay_attach b warp c2
	will_reach b c2 "$(container_address a c1 4)"
	netd_stop a
	netd_start a
	has_address a a "$(host_ip a)"

	# c starts with the source address of its join request, where the members cannot reach it.
	netd_start c
	netd_run c join "$(token_create a)" "$(host_public a)"
	wait_for has_address a c "$(host_ip c)"
	wait_for has_address b c "$(host_ip c)"
	network_everywhere warp c
	overlay_attach c warp c3
	will_reach c c3 "$(container_address b c2 4)"
}

# uplinks_add HOST…: a router behind both NICs, and a source route through eth1 for replies from its address
uplinks_add() {
	local host
	host_start world
	on_host world ip address add 203.0.113.1/32 dev lo
	on_host world ip route replace 10.99.0.0/24 dev eth0 src 203.0.113.1
	nics_add "$@" world
	on_host world ip route replace 198.51.100.0/24 dev eth1 src 203.0.113.1
	for host; do
		on_host "$host" ip route replace default via "$(host_ip world)"
		on_host "$host" ip route add default via "$(host_public world)" table 100
		on_host "$host" ip route add 198.51.100.0/24 dev eth1 table 100
		on_host "$host" ip rule add from "$(host_public "$host")" lookup 100 priority 100
	done
}

@test "a published port works on every address of every host, and replies leave by the ingress interface" {
	local host at
	host_start a b
	uplinks_add a b
	cluster_found a
	cluster_join b a
	settle a b
	services_network a b
	heddle a service create --network web -p 8080:80 -p 8080:80/udp hello
	task b t1 hello
	container b c1
	for host in a b; do
		for at in "$(host_ip "$host")" "$(host_public "$host")"; do
			asks_all b/t1 <<-END
				world - $at 8080
				world - $at 8080 udp
				a - $at 8080
				b - $at 8080
				b c1 $at 8080
				b t1 $at 8080
			END
		done
	done
}
