#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle why for a container on another host: the remote netd reports which rule drops the packet
#
#	host a: web 10.30.0.101 ── tunnel ── host b: db 10.30.0.102, port 80
#
# covers: netd/cluster/path-fault.c host/why/remote-{node,query}.* {netd/networks,overlay/rows}/remote-trace.* lib/firewall/nft/nft-trace.*

# shellcheck disable=SC2030,SC2031 # bats runs each test in a subshell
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

# b_says STATUS TEXT: run the query in $fix on b, and check its verdict; sets $fix to the fix that b suggests
b_says() {
	local status=0 said
	[[ $fix == 'On b: heddle why '* ]] || fail "no query for b: $fix"
	said=$(eval "heddle b ${fix#On b: heddle }") || status=$?
	fix=$(sed -n '2s/^ *//p' <<<"$said")
	[[ $status == "$1" && ${said%%$'\n'*} == *"$2"* ]] || { echo "why on b says, with $status: $said"; return 1; }
}

why_host_says() { [[ $(heddle a why "$1") == *"$2"* ]]; }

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

# bats test_tags=br_netfilter
@test "the rules for the other host's drop policy also accept the replies" {
	on_host b sysctl -qw net.bridge.bridge-nf-call-iptables=1 || skip "kernel: no br_netfilter"
	on_host b nft 'table inet own { chain pass { type filter hook forward priority 0; policy drop; }; }'
	why 1 'the other host, b, drops the packet: chain pass of table own (default policy)'
	on_host b sh -c "${fix#On b: }"
	wait_for in_container a web socat -u /dev/null TCP:10.30.0.102:80,connect-timeout=1
}

@test "anti-spoofing is named if a container is the gateway, and pin=false lets it route" {
	join b near 10.30.0.103
	in_container b db ip address add 10.200.0.1/32 dev lo
	in_container a web ip route add 10.200.0.1 via 10.30.0.102
	in_container b near ip route add 10.200.0.1 via 10.30.0.102
	why 1 'via 10.30.0.102 on the overlay wide, where anti-spoofing drops' 10.200.0.1:80
	[[ $fix == *'-o pin=false'* ]]
	run heddle b why near 10.200.0.1:80
	[[ $output == 'anti-spoofing drops the reply'*'-o pin=false'* ]] || fail "$output"

	heddle a network create --driver overlay --scope swarm --subnet 10.31.0.0/24 -o pin=false routed
	network_everywhere routed a b
	heddle a network connect --ip 10.31.0.101 routed web
	heddle b network connect --ip 10.31.0.102 routed db
	in_container a web ip route replace 10.200.0.1 via 10.31.0.102
	wait_for why 0 'It connects: web' 10.200.0.1:80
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

@test "where ufw drops the tunnel, the fix is a rule of ufw, on either host" {
	local host
	for host in b a; do
		on_host "$host" sh -ec 'iptables -N ufw-before-forward; iptables -A INPUT -p udp --dport 4789 -j ufw-before-forward
			iptables -A INPUT -p tcp -j ACCEPT; iptables -A INPUT -p udp ! --dport 4789 -j ACCEPT; iptables -P INPUT DROP'
		why 1 "drops the tunnel's packets"
		[[ $host == a ]] || b_says 1 'ufw drops'
		[[ $fix == 'ufw allow proto udp from 10.99.0.'[12]' to '*' port 4789' ]] || fail "$fix"
		on_host "$host" iptables -P INPUT ACCEPT
	done
}

@test "the rule for an encrypted network's VXLAN cures on either host, and opens nothing on the uplink" {
	local host
	heddle a network create --driver overlay --subnet 10.33.0.0/24 -o encrypted vault
	network_everywhere vault a b
	heddle a network connect --ip 10.33.0.101 vault web
	heddle b network connect --ip 10.33.0.102 vault db
	wait_for 60 why 0 'It connects: web' 10.33.0.102:80
	for host in b a; do
		on_host "$host" nft 'table inet own { chain input { type filter hook input priority 0; udp dport 4789 drop; }; }'
		why 1 "drops the tunnel's packets" 10.33.0.102:80
		on_host "$host" sh -c "${fix#On b: }"
		wait_for in_container a web socat -u /dev/null TCP:10.33.0.102:80,connect-timeout=1
		not in_container a web socat -u /dev/null TCP:10.30.0.102:80,connect-timeout=1
		on_host "$host" nft delete table inet own
	done
}

@test "a datagram that arrives does not connect if this host drops the tunnel on the way back" {
	daemon_start b echo ip netns exec db socat UDP-RECVFROM:5000,fork PIPE
	wait_for_server udp 5000 in_container b db
	on_host a iptables -A INPUT -p udp --dport 4789 -j DROP
	why 1 "this host drops the tunnel's packets from b, udp port 4789: chain INPUT" 10.30.0.102:5000/udp
	on_host a sh -c "$fix"
	why 0 'It connects: web' 10.30.0.102:5000/udp
	# This rule drops only the empty datagram by which why simulates VXLAN.
	on_host a iptables -I INPUT -p udp --dport 4789 -m length --length :40 -j DROP
	why 0 'It connects: web' 10.30.0.102:5000/udp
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
	why 1 'the packet reaches node b, but 10.30.0.102 does not answer'
	[[ $fix == 'On b: heddle why 10.30.0.101 10.30.0.102:80' ]]
	b_says 1 'the firewall inside db drops the packet: chain INPUT'
	# The rule that b suggests is for web, so that host b itself stays out.
	assert_fixed b
	not heddle b why host 10.30.0.102:80
	[[ $(heddle b why 10.30.0.101 10.30.0.102:80) == 'It connects: 10.30.0.101 → db'* ]]

	why 1 'the connection to port 81 of 10.30.0.102 is refused on node b' 10.30.0.102:81
	b_says 1 'no program of db listens on port 81, but on 80'
	why 1 'the connection to port 53 of 10.30.0.102 is refused on node b' 10.30.0.102:53/udp
	b_says 1 'no program of db listens on port 53'
	[[ $(heddle a why host 10.30.0.102:81) == *'is refused on node b'*'On b: heddle why 10.30.0.'* ]]

	why 1 "no running container of the cluster's networks" dbb:80
	heddle a network create --driver overlay --scope swarm --subnet 10.32.0.0/24 back
	network_everywhere back a b
	container_new b vault
	heddle b attach --network back --ip 10.32.0.102 vault
	wait_for why 1 'is the address of vault on node b, in the overlay back, and web is not on that network' 10.32.0.102:80
	[[ $(heddle a why host 10.32.0.102:80) == *'in the overlay back, on which this host has no container'* ]]
	why_host_says 10.32.0.99:80 'in the overlay back, on which this host has no container'
	why_host_says vault:80 'in the overlay back, on which this host has no container'
	in_container b db iptables -F INPUT
	heddle b service create --network wide db
	wait_for why_host_says db:80 "Use the service's address, "
	wait_for why_host_says "$(heddle a why db:80 | grep -oE '10\.30\.0\.[0-9]+'):80" 'It connects: this host'
	[[ $(heddle a why db web:80 2>&1) == *"db is on node b: run this command there"* ]]
}

@test "why suggests a command that works for an IPv6 target" {
	heddle a network create --scope swarm --ipv6 --subnet 10.31.0.0/24 --subnet fd00:31::/64 six
	network_everywhere six a b
	container_attach a web6 --network six
	container_attach b db6 --network six
	db6=$(container_address b db6 6)
	will_reach a web6 "$db6"
	in_container b db6 ip6tables -A INPUT -p tcp --dport 80 -j DROP
	container_serve b db6 PIPE 6
	said=$(heddle a why web6 "[$db6]:80") || :
	fix=$(sed -n '2s/^ *//p' <<<"$said")
	[[ $fix == "On b: heddle why $(container_address a web6 6) '[$db6]':80" ]] || fail "$said"
	b_says 1 'the firewall inside db6 drops the packet'
}

@test "why names checksum offload if ping passes the tunnel and TCP does not" {
	# The switch stands for the faulty NIC, for as long as a's offload is on.
	on_underlay nft 'table bridge nic { chain spoil { type filter hook forward priority 0; udp dport 4789 @th,312,8 6 drop; }; }'
	why 1 'answers ping through the tunnel, so UDP port 4789 is open, but this packet is lost: the checksum offload'
	[[ $fix == 'ethtool -K eth0 tx-checksum-ip-generic off' ]]
	on_host a sh -c "$fix"
	on_host a ethtool -k eth0 | grep -q 'tx-checksum-ip-generic: off'
	on_underlay nft delete table bridge nic
	why 0 'It connects: web'
}

# all_name CAUSE: why, doctor, cluster status and the log of a, which blame nothing else
all_name() {
	local said
	wait_for why 1 "$1"
	log_has a "$1"
	for said in "$(heddle a doctor)" "$(heddle a cluster status)"; do
		[[ $said == *"$1"* && $said != *4789* && $said != *disconnected* ]] || fail "$said"
	done
}

@test "netd logs a member's recovery even if the fault's cause has gone before its answer" {
	has_fault() { netd_ask a node.list | grep -q '"fault"'; }
	netd_signal b STOP
	on_host a ip route add unreachable 10.99.0.2
	wait_for has_fault
	on_host a ip route delete unreachable 10.99.0.2
	wait_for not has_fault
	netd_signal b CONT
	wait_for log_has a 'node b answers again, by eth0'
}

@test "a wrong route, a link that is down and a lost address are named alike everywhere" {
	on_host a sh -ec 'ip link add vpn0 up type veth peer name far; ip link set far up; ip route add default dev vpn0 table 52
		ip rule add to 10.99.0.2 lookup 52'
	all_name 'the route to node b (10.99.0.2) is "default dev vpn0 table 52", and no member answers by vpn0: restore the route by the cluster'"'s interface eth0"
	on_host a ip rule delete to 10.99.0.2
	wait_for log_has a 'node b answers again, by eth0'
	wait_for why 0 'It connects: web'
	[[ $(netd_ask a node.list) != *fault* ]]

	on_host a ip link set eth0 down
	all_name "this host has no route to node b (10.99.0.2), and the cluster's interface eth0 is down"
	on_host a sh -ec 'ip -4 address flush dev eth0; ip link set eth0 up'
	all_name "this host no longer has this node's address 10.99.0.1 on eth0"
	on_host a ip address add 10.99.0.1/24 dev eth0
	wait_for why 0 'It connects: web'
}

@test "why suggests no rule in heddle's own VXLAN filter" {
	local host
	for host in a b; do
		on_host "$host" nft insert rule inet heddle_overlay input udp dport 4789 drop
		why 1 "heddle's own VXLAN filter"
		[[ $fix != *nft* ]]
	done
}

@test "a remote trace involves only the two netds, leaves nothing behind, and tolerates a stopped netd" {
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
	b_says 1 'chain INPUT'
	assert_fixed b
}

@test "a tunnel that carries ping is not blamed if the other netd is silent" {
	in_container b db iptables -A INPUT -p tcp --dport 80 -j DROP
	in_container b db iptables -A INPUT -p udp --dport 5000 -j DROP
	# Without a free descriptor netd cannot trace, and sends no report, but it stays a member.
	prlimit --pid "${NETD_PIDS[b]}" --nofile=3:
	why 2 'answers ping through the tunnel' 10.30.0.102:5000/udp
	why 1 '10.30.0.102 on node b answers ping through the tunnel, but not the probe'
	prlimit --pid "${NETD_PIDS[b]}" --nofile=1024:
	b_says 1 'the firewall inside db drops the packet'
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
