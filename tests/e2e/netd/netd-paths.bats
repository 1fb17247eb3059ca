#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs; bats and tests/lib set variables
#
# Tunnel peers without a direct path: heddle doctor and heddle why explain why, and their suggested fix opens one.
#
# covers: host/why/indirect-node-path.* netd/cluster/tunnel-path-methods.c netd/tunnel/path-*

load ../../lib/cluster
load ../../lib/nat

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# is_direct HOST OTHER; is_by HOST OTHER RELAY
is_direct() { netd_ask "$1" path.list | jq_true --arg n "$2" '.nodes[] | select(.name == $n).path == "direct"' >/dev/null; }
is_by() { netd_ask "$1" node.list | jq_true --arg n "$2" --arg r "$3" '.nodes[] | select(.name == $n).by == $r' >/dev/null; }

# says HOST TEXT…: exactly one path finding of doctor contains the first TEXT, and it also contains the others; sets $fix to its
# fix
says() {
	local host=$1 found text
	found=$(heddle "$host" --json doctor | jq -c --arg text "$2" '[.[] | select(.check == "paths" and (.finding | contains($text)))]') || :
	fix=$(jq -r '.[0].fix' <<<"$found")
	[[ $(jq length <<<"$found") == 1 ]] || { echo "doctor on $host: $found" >&2; return 1; }
	for text in "${@:3}"; do
		[[ $found == *"$text"* ]] || { echo "doctor on $host, without '$text': $found" >&2; return 1; }
	done
}

# content HOST: doctor finds no pair without a direct path
content() { [[ $(heddle "$1" --json doctor | jq '[.[] | select(.check == "paths")] | length') == 0 ]]; }

# reached: print tunnel reachability, one "FROM TO ADDRESS" per line
reached() {
	local from to ip
	for to in "${!NETD_PIDS[@]}"; do
		ip=$(netd_ask "$to" node.list | jq -r '.nodes[] | select(.self).ip')
		for from in "${!NETD_PIDS[@]}"; do
			[[ $from == "$to" ]] || ! on_host "$from" ping -q -c 1 -W 1 "$ip" >/dev/null || echo "$from $to $ip"
		done &
	done
	wait
}

# run_fix HOST: run $fix on HOST, and check that no connectivity is lost
run_fix() {
	local before from ip
	before=$(reached)
	on_host "$1" sh -ec "
		mkdir -p /etc/heddle /run/bin
		mount -t tmpfs tmpfs /etc/heddle
		ln -s /run/netd.conf /etc/heddle/netd.conf
		printf '#!/bin/sh\necho \"\$@\" >/run/asked\n' >/run/bin/systemctl
		chmod +x /run/bin/systemctl
		export PATH=/run/bin:\$PATH
		$fix"
	if [[ $(on_host "$1" cat /run/asked 2>/dev/null) == "restart heddle-netd" ]]; then
		netd_stop "$1"
		netd_start "$1"
	fi
	while read -r from _ ip; do
		[[ -z $from ]] || will_host_reach "$from" "$ip" </dev/null
	done <<<"$before"
}

# containers: cb on b and cc on c, which serves port 80
containers() {
	network_create a web >/dev/null
	network_everywhere web b c
	container_new b cb
	container_new c cc
	heddle b attach --network web cb
	heddle c attach --network web cc
	host_background c ip netns exec cc \
		socat TCP-LISTEN:80,fork,reuseaddr EXEC:cat
	SERVER=$(container_address c cc 4)
	wait_for in_container b cb socat -u /dev/null "TCP:$SERVER:80,connect-timeout=1"
}

# why STATUS TEXT…: check heddle why's output for the path from cb to cc
why() {
	local status=0 said text
	said=$(heddle b why cb "$SERVER:80") || status=$?
	for text in "${@:2}"; do
		[[ $status == "$1" && $said == *"$text"* ]] || { echo "why says, with $status: $said"; return 1; }
	done
}

@test "two routers that keep hosts apart: a port that one of them forwards opens a direct path" {
	needs_mixed_endpoints
	homes_start fully-random
	wait_for is_by b c a
	wait_for says b 'packets to c are relayed by a' 'the routers 10.99.0.2 of this host and 10.99.0.3 of c' 'forward UDP port 51840 of the router 10.99.0.2 to 192.168.1.10'
	containers
	why 0 'It connects: cb' 'packets to c are relayed by a' "  $fix"
	on_host r1 nft 'add chain ip router come { type nat hook prerouting priority dstnat; }
		add rule ip router come iifname eth0 udp dport 51840 dnat to 192.168.1.10
		insert rule ip router forward ct status dnat accept
		insert rule ip router input udp dport 51840 accept'
	run_fix b
	wait_for is_direct b c
	wait_for is_direct c b
	wait_for content b
	wait_for content c
	why 0 'It connects: cb'
	[[ $(heddle b why cb "$SERVER:80") != *'packets to c'* ]]
}

# bats test_tags=slow
@test "a public host's firewall accepts only established traffic: the rule is named, and the fix opens the port" {
	needs_mixed_endpoints
	homes_start fully-random
	host_start d
	on_host d nft 'table inet own { chain in { type filter hook input priority 0; policy drop
		iifname { lo, "heddle*" } accept; ct state established accept; icmpv6 type != echo-request accept; }; }'
	cluster_join d a
	settle a b c d
	wait_for is_by d c a
	wait_for says c 'packets to d are relayed by a' 'packets to UDP port 51840 of 10.99.0.4, an address of d, are dropped on that host'
	wait_for says d 'chain in of table inet own, by its policy, drops packets to UDP port 51840' 'no direct path to hosts behind some routers'
	run_fix d
	wait_for is_direct d c
	wait_for content d
}

# bats test_tags=slow
@test "a host whose own firewall drops UDP: the rule is named, and the command lets WireGuard through" {
	homes_start
	wait_for is_direct b c
	containers
	on_host b iptables -A INPUT -p udp -j DROP
	wait_for says b 'chain INPUT of table ip filter drops packets to UDP port 51840'
	wait_for why 1 'chain INPUT of table ip filter drops packets to UDP port 51840' "$fix"
	run_fix b
	wait_for is_direct b a
	wait_for is_direct b c
	wait_for content b
	on_host b nft 'table inet own { chain out { type filter hook output priority 0; meta l4proto udp drop; }; }'
	wait_for says b 'chain out of table inet own drops packets from UDP port 51840'
	run_fix b
	wait_for is_direct b a
	wait_for is_direct b c
	wait_for content b
}

@test "two hosts behind one router that isolates its clients are diagnosed" {
	host_start a
	router_start r 192.168.1
	on_host r nft 'table bridge own { chain apart { type filter hook forward priority 0; drop; }; }'
	home_start b r 192.168.1.10
	home_start c r 192.168.1.11
	netd_run a init --tunnel
	netd_start a
	cluster_join b a
	cluster_join c a
	settle a b c
	wait_for is_by b c a
	wait_for says b 'both hosts are behind the router 10.99.0.2' 'allow UDP port 51840 between the two'
	on_host r nft delete table bridge own
	wait_for is_direct b c
	run_fix b
	wait_for content b
}

# bats test_tags=slow
@test "a router that drops UDP is blamed when no rule on the host drops it" {
	homes_start
	wait_for is_direct b c
	on_host r1 nft 'add chain ip router early { type filter hook forward priority -10; }; add rule ip router early meta l4proto udp drop'
	wait_for says b 'only over the TCP fallback, and no rule of this host drops UDP' 'allow outbound UDP from port 51840 of 192.168.1.10, and the replies, in the upstream router'
	wait_for says a 'packets to b go over TCP' 'heddle doctor on b says more'
	on_host r1 nft flush chain ip router early
	wait_for is_direct b a
	wait_for is_direct b c
	wait_for content b
}
