#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Tunnel probes: container traffic dropped by a firewall between hosts is reported with the host, direction and size.
#
# covers: netd/networks/tunnel-probe.c netd/plane/{vxlan-probe-frame,packet-socket}.*

load ../../lib/cluster
load answered-by

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# tunnel HOST OTHER: "to from", as HOST sees them
tunnel() { netd_ask "$1" tunnel.list | jq -r --arg n "$2" '.tunnels[] | select(.name == $n) | "\(.to) \(.from)"'; }
tunnel_is() { [[ $(tunnel "$1" "$2") == "$3 $4" ]]; }

# have_passed SECONDS SINCE: alarms are held back until a tunnel has been known for 17.5 s
have_passed() { ((SECONDS - $2 > $1)); }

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

# ways HOST: a line "WAY TO FROM" for each way to the only other node
ways() { netd_ask "$1" tunnel.list | jq -r '.tunnels[].ways[] | "\(.way) \(.to) \(.from)"'; }
avoided() { netd_ask a service.inspect "{\"name\": \"$1\"}" | jq -r '.tasks[] | select(.unreachable).node'; }
task_count() { in_container a "$1" getent ahostsv4 "tasks.$1" | grep -c STREAM; }
prints() { [[ $("${@:2}") == "$1" ]]; }

# both_kinds: the networks open and vault, each with a service of its name, and a task of that name on a and b
both_kinds() {
	local network host
	heddle a network create --scope swarm open
	heddle a network create --scope swarm -o encrypted vault
	for network in open vault; do
		network_everywhere "$network" a b
		heddle a service create --network "$network" "$network"
		for host in a b; do container_attach "$host" "$network" --resolv-conf --network "$network" --alias "$network"; done
	done
}

# bats test_tags=slow
@test "plain and encrypted networks each have their own verdict, also after a restart of netd" {
	local route='route "10.99.0.0/24 dev eth0"'
	cluster_start a b
	both_kinds
	wait_for prints $'vxlan ok ok\nencrypted ok ok' ways a

	shut a 'iifname eth0'
	wait_for prints b avoided open
	prints $'vxlan unknown none\nencrypted ok ok' ways a
	prints '' avoided vault
	wait_for prints 1 task_count open
	prints 2 task_count vault
	tunnel_is a b unknown none
	[[ $(netd_metric a heddle_netd_tunnels) == 1 && $(netd_metric a heddle_netd_tunnels_broken) == 1 ]]
	run heddle a cluster status
	[[ $output == *"at node b arrives here by VXLAN (UDP port 4789, $route)"* && $output != *WireGuard* ]]
	netd_stop a
	netd_start a
	wait_for prints b avoided open
	prints '' avoided vault

	on_host a nft 'flush chain inet shut input; add rule inet shut input udp dport 51840-51841 drop'
	wait_for prints b avoided vault
	wait_for prints $'vxlan ok ok\nencrypted unknown none' ways a
	prints '' avoided open
	run heddle a doctor
	[[ $status -ne 0 && $output == *"arrives here by WireGuard of encrypted networks (UDP port 51840, $route)"* && $output != *'by VXLAN'* ]]
	on_host a nft delete table inet shut
	wait_for prints '' avoided vault
}

# forward_to_both: host a forwards a port to tasks on b and c, and has no container
forward_to_both() {
	local host
	heddle a network create --scope swarm open
	network_everywhere open b c
	for host in b c; do
		container_attach "$host" task --network open --alias shop
		container_serve "$host" task "SYSTEM:echo $host"
	done
	heddle a service create --network open -p 8080:80 shop
	wait_for answered_by 'b c' 127.0.0.1/8080
}

@test "a host that only forwards a port avoids the task that its VXLAN does not reach" {
	cluster_start a b c
	forward_to_both
	shut c "ip saddr $(host_ip a)"
	wait_for prints c avoided shop
	wait_for answered_by b 127.0.0.1/8080
	prints 'vxlan none ok' ways a
	run heddle a doctor
	[[ $output == *'arrives at node c by VXLAN'* && $output != *'node b'* ]]

	on_host c nft delete table inet shut
	wait_for answered_by 'b c' 127.0.0.1/8080
	wait_for prints '' ways a
}

# bats test_tags=slow
@test "a host that only forwards a port finds no false fault although its bridge firewall drops the probes" {
	# drops_probes COUNT: b and c each send one every five seconds, and a hop is dead after 17.5
	drops_probes() { (($(on_host a nft -j list counter bridge wall probes | jq '.nftables[1].counter.packets') >= $1)); }
	cluster_start a b c
	on_host a nft 'add table bridge wall; add chain bridge wall in { type filter hook input priority 0; policy drop; }
		add counter bridge wall probes; add rule bridge wall in ether type { ip, ip6, arp } accept
		add rule bridge wall in ether type 0x88b5 counter name probes'
	forward_to_both
	wait_for 60 drops_probes 12
	prints '' ways a
	prints '' avoided shop
	[[ $(heddle b doctor) != *VXLAN* ]]

	shut c "ip saddr $(host_ip a)"
	wait_for 60 prints c avoided shop
	wait_for answered_by b 127.0.0.1/8080
}

# bats test_tags=slow
@test "a host that only forwards a port keeps using a node of the previous release, which sends it no probes" {
	need_release '' netd
	cluster_start a b c
	netd_stop b
	NETD=$OLD_BUILD/netd netd_start b
	forward_to_both
	shut c "ip saddr $(host_ip a)"
	wait_for prints c avoided shop
	wait_for answered_by b 127.0.0.1/8080
	prints 'vxlan none ok' ways a
}

# bats test_tags=slow
@test "a way without probes is dead if the node is cut off, but not if only WireGuard is blocked" {
	local host
	cluster_start a b c
	heddle a network create --scope swarm open
	heddle a network create --scope swarm -o encrypted vault
	network_everywhere open b c
	network_everywhere vault b
	on_host a nft 'add table inet shut; add chain inet shut input { type filter hook input priority -10; }
		add rule inet shut input udp dport 51840-51841 drop'
	for host in a b; do container_attach "$host" vault --network vault; done
	for host in b c; do
		container_attach "$host" task --network open --alias shop
		container_serve "$host" task "SYSTEM:echo $host"
	done
	heddle a service create --network open -p 8080:80 shop
	wait_for prints 'encrypted unknown none' ways a
	wait_for answered_by 'b c' 127.0.0.1/8080

	on_host a nft add rule inet shut input ip saddr "$(host_ip b)" drop
	wait_for prints b avoided shop
	wait_for answered_by c 127.0.0.1/8080
	[[ $(heddle a node ls --format '{{.Name}}: {{.Tunnel}}') == *'b: no WireGuard session'* ]]

	on_host a nft 'flush chain inet shut input; add rule inet shut input udp dport 51840-51841 drop'
	wait_for answered_by 'b c' 127.0.0.1/8080
	prints 'encrypted unknown none' ways a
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
	wait_for have_passed 18 "$SECONDS"
	netd_stop b
	netd_start b
	# b knows that its probes arrive only after a has received one of them and has sent its own.
	wait_for tunnel_is b a ok ok
	wait_for tunnel_is a b ok ok
	[[ $(netd_log a) != *'is faulty'* ]]
}
