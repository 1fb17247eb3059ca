#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle why for a container on another host: the remote netd reports which rule drops the packet
#
#	host a: web 10.30.0.101 ── tunnel ── host b: db 10.30.0.102, port 80
#
# covers: host/why/remote-node.* {netd/networks,overlay/rows}/remote-trace.* lib/firewall/nft/nft-trace.*

load ../../lib/cluster

setup() {
	hosts_setup
	host_start a b
	if [[ $BATS_TEST_DESCRIPTION == *vxlan-port* ]]; then
		netd_configure a 'vxlan-port = 8472'
		netd_configure b 'vxlan-port = 8472'
	fi
	cluster_found a
	cluster_join b a
	settle a b
	heddle a network create --driver overlay --scope swarm --subnet 10.30.0.0/24 wide
	network_everywhere wide a b
	join a web 10.30.0.101
	join b db 10.30.0.102
	nsenter --target "${HOST_PIDS[b]}" --mount --net -- ip netns exec db \
		socat TCP-LISTEN:80,fork,reuseaddr EXEC:cat 3>&- &
	wait_for in_container a web socat -u /dev/null TCP:10.30.0.102:80,connect-timeout=1
}
teardown() {
	kill %% 2>/dev/null || :
	hosts_teardown
}

join() {
	container_new "$1" "$2"
	heddle "$1" attach --network wide --ip "$3" "$2"
}

# why STATUS TEXT [TARGET]: check the verdict for web; sets $fix to the suggested fix
why() {
	local status=0 said
	said=$(heddle a why web "${3:-10.30.0.102:80}") || status=$?
	fix=$(sed -n '2s/^ *//p' <<<"$said")
	[[ $status == "$1" && ${said%%$'\n'*} == *"$2"* ]] || { echo "why says, with $status: $said"; return 1; }
}

# assert_fixed HOST: run the suggested fix on HOST, and check that it restores connectivity
assert_fixed() {
	on_host "$1" sh -c "${fix#On "$1": }"
	why 0 'It connects: web'
}

@test "a rule of the other host is named, and its fix opens this path" {
	why 0 'It connects: web'
	on_host b iptables -A INPUT -p udp --dport 4789 -j DROP
	why 1 "the other host, b, drops the tunnel's packets, udp port 4789: chain INPUT of table filter"
	[[ $fix == 'On b: iptables -I INPUT -s 10.99.0.1 -p udp --dport 4789 -j ACCEPT' ]]
	assert_fixed b
	on_host b nft 'table bridge own { chain out { type filter hook forward priority 0; tcp dport 80 drop; }; }'
	why 1 'the other host, b, drops the packet: chain out of table own'
	assert_fixed b
	on_host b nft 'delete table bridge own; table inet own { chain out { type filter hook output priority 0; udp dport 4789 drop; }; }'
	why 1 "the other host, b, drops the tunnel's packets, udp port 4789: chain out of table own"
	[[ $fix == *' fib saddr type local ip daddr 10.99.0.1 '* ]]
	assert_fixed b
}

@test "a rule of this host that drops the tunnel is named, both ways" {
	on_host a iptables -P INPUT DROP
	why 1 "this host drops the tunnel's packets from b, udp port 4789: chain INPUT of table filter (default policy)"
	assert_fixed a
	on_host a iptables -P INPUT ACCEPT
	on_host a iptables -A OUTPUT -p udp --dport 4789 -j DROP
	why 1 "this host drops the tunnel's packets to b, udp port 4789: chain OUTPUT of table filter"
	[[ $fix == *' --src-type LOCAL -d 10.99.0.2 '* ]]
	assert_fixed a
}

@test "rules that drop another vxlan-port are named with that port" {
	on_host b iptables -A INPUT -p udp --dport 8472 -j DROP
	why 1 "the other host, b, drops the tunnel's packets, udp port 8472: chain INPUT of table filter"
	assert_fixed b
	on_host a iptables -A OUTPUT -p udp --dport 8472 -j DROP
	why 1 "this host drops the tunnel's packets to b, udp port 8472: chain OUTPUT of table filter"
	assert_fixed a
}

@test "why diagnoses tunnel loss between hosts, a firewall in the container, and a missing listener" {
	on_underlay nft 'table bridge own { chain way { type filter hook forward priority 0; ip protocol udp udp dport 4789 drop; }; }'
	why 1 "the tunnel's packets, udp port 4789, are lost on the way there"
	on_underlay nft delete table bridge own
	on_underlay nft 'table bridge own { chain way { type filter hook forward priority 0; ip length > 1450 drop; }; }'
	why 1 "it connects, but packets of more than 1400 bytes of the network wide are lost between this host and b (10.99.0.2)"
	# As the network that the fix names would have it.
	[[ $fix == *driver.mtu=1400. ]]
	in_container a web ip link set eth0 mtu 1400
	why 0 'It connects: web'
	in_container b db iptables -A INPUT -p tcp --dport 80 -j DROP
	why 1 '10.30.0.102 does not answer: its interface is down, or a firewall inside it drops the packet'
	[[ $fix == 'On b: heddle why host 10.30.0.102:80' ]]
	heddle b why host 10.30.0.102:80 | grep -q 'the firewall inside db drops the packet: chain INPUT'
	why 1 'no program listens on its port 81' 10.30.0.102:81
	why 1 '10.30.0.102 itself refuses: no program listens on its port 53' 10.30.0.102:53/udp
}

@test "a remote trace involves only the two netds, leaves nothing behind, and tolerates an older node" {
	on_host b iptables -A INPUT -p udp --dport 4789 -j DROP
	why 1 'the other host, b,'
	wait_for no_probe_is_left a b
	netd_refused a packet.watch '{"host": "10.99.0.77", "number": 1, "fromPort": 1, "toPort": 1}' 'host 10.99.0.77: no live node has this address'
	wait_for has_seen_nothing
	netd_kill b
	wait_for no_probe_is_left b
	netd_start b
	settle a b
	netd_stop b
	why 1 '10.30.0.102 is on node b (10.99.0.2), and the tunnel'
}
# On a busy host netd treats a late response as none.
has_seen_nothing() {
	[[ $(netd_ask a packet.watch '{"host": "10.99.0.2", "number": 1, "fromPort": 1, "toPort": 1}') == *nowhere* ]]
}
no_probe_is_left() {
	local host
	for host; do [[ $(on_host "$host" nft list tables) != *heddle_why* ]] || return 1; done
}

@test "why diagnoses a host that is off, before and after it is declared dead" {
	why 1 'no container of the network wide has 10.30.0.99' 10.30.0.99:80
	host_stop b
	why 1 'the host of 10.30.0.102, b (10.99.0.2), does not answer: it is down or disconnected'
	wait_for 60 sees a b dead
	why 1 'the host of 10.30.0.102, b (10.99.0.2), does not answer: it is down or disconnected'
	why 1 'no container of the network wide is known to have 10.30.0.99, but the host b does not answer' 10.30.0.99:80
}
