#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs; bats and tests/lib set variables
#
# ISPs, NATs and firewalls that pass only some traffic.  Hosts advertise only verified reachability, so containers connect
# whenever a path exists.
#
# covers: netd/tunnel/* netd/cluster/endpoint-advert-gossip.c netd/node/seed-resolver.* tests/lib/py/pcp.py

load ../../lib/cluster
load ../../lib/nat

setup() {
	ROUTERS=()
	hosts_setup
}
teardown() {
	((${#ROUTERS[@]} == 0)) || kill "${ROUTERS[@]}"
	hosts_teardown
}

# forward_all ROUTER HOST: 1:1 NAT from the router's address to the host, as cloud providers do
forward_all() {
	on_host "$1" nft -f - <<-END
		table ip router {
			chain arrive { type nat hook prerouting priority dstnat; iifname "eth0" dnat to $(host_ip "$2"); }
		}
	END
	on_host "$1" nft insert rule ip router forward ct status dnat accept
}

# firewall_close HOST: a ufw-like firewall that allows only the two ports of docs/nat.md
firewall_close() {
	local program
	for program in iptables-nft ip6tables-nft; do
		on_host "$1" sh -ec "
			$program -A INPUT -i lo -j ACCEPT
			$program -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
			$program -A INPUT -p tcp --dport 4794 -j ACCEPT
			$program -A INPUT -p udp --dport 51840 -j ACCEPT
			$program -P INPUT DROP
			$program -P FORWARD DROP"
	done
}

# handshakes_block ROUTER: drop WireGuard handshakes by their first bytes
handshakes_block() {
	on_host "$1" nft 'add chain ip router blocked { type filter hook forward priority -10; }
		add rule ip router blocked meta l4proto udp @th,64,32 { 0x01000000, 0x02000000 } drop'
}

is_public() { netd_ask "$1" path.list | jq_true .self.public >/dev/null; }
# is_public_with HOST OTHER ADDRESS: whether HOST considers OTHER public at ADDRESS
is_public_with() {
	netd_ask "$1" path.list | jq_true --arg n "$2" --arg ip "$3" '.nodes[] | select(.name == $n) | .public and any(.own[]; . == $ip)' >/dev/null
}
wireguard_of() { on_host "$1" ip -j link show heddle-wg-all | jq '.[0].ifindex'; }
told() { netd_log "$1" | grep -q "$2"; }

# bats test_tags=slow
@test "a cloud server behind 1:1 NAT and a firewall connects to hosts whose routers drop UDP or WireGuard" {
	local host index program
	needs_mixed_endpoints
	router_start p 10.0.0
	router_start r1 192.168.1
	router_start r2 192.168.2
	home_start a p 10.0.0.5
	home_start b r1 192.168.1.10
	home_start c r2 192.168.2.10
	forward_all p a
	firewall_close a
	udp_block r1
	handshakes_block r2
	netd_run a init --tunnel
	netd_start a b c
	# No peer has confirmed yet that a is reachable over UDP.
	for host in b c; do netd_run "$host" join "$(token_create a)" "$(host_ip p)"; done
	is_public a
	assert_connected a b c

	# Verified reachability survives a restart, even with no peer to verify it again.
	netd_kill c
	for host in 1 2; do
		netd_kill a
		netd_start a
		is_public a
		assert_connected a b
	done

	# An existing connection verifies it again after an address change.
	on_host a sh -ec 'ip link add eth1 type veth peer name end; ip link set end up; ip link set eth1 up
		ip address add 10.0.1.5/24 dev eth1'
	wait_for is_public_with b a 10.0.1.5

	# A request to a briefly unresponsive userspace WireGuard is retried.
	program=$(pgrep -x wireguard-go | while read -r pid; do
		[[ $(networks_of "$pid") != "$(networks_of "${HOST_PIDS[a]}")" ]] || echo "$pid"
	done)
	[[ -n $program ]] || return 0
	index=$(wireguard_of a)
	kill -STOP "$program"
	wait_for told a 'contact wireguard-go at'
	kill -CONT "$program"
	assert_connected a b
	[[ $(wireguard_of a) == "$index" ]]
}

is_seen_at() { netd_ask "$1" path.list | jq_true --arg at "$2:" 'any(.self.seen[]; startswith($at))' >/dev/null; }

# bats test_tags=slow
@test "a public server relays for the others although one host reaches it through a VPN with NAT" {
	needs_mixed_endpoints
	host_start a
	router_start r1 192.168.1
	router_start r2 192.168.2 fully-random
	home_start b r1 192.168.1.10
	home_start c r2 192.168.2.10
	# The router also acts as the LAN's VPN gateway.
	on_host r1 nft "insert rule ip router forward ip saddr $(host_ip a) accept
		add rule ip router leave oifname lan masquerade"
	on_host a ip route add 192.168.1.0/24 via "$(host_ip r1)"
	netd_run a init --tunnel
	netd_start a
	cluster_join b a
	wait_for is_seen_at a 192.168.1.1
	cluster_join c a
	assert_connected a b c
	is_public a
}

# point_name_at HOST ADDRESS: make kiln.example.org resolve to ADDRESS on HOST
point_name_at() {
	on_host "$1" sh -ec "echo '$2 kiln.example.org' >/run/hosts
		mountpoint -q /etc/hosts || mount --bind /run/hosts /etc/hosts"
}


@test "an admitted node that reaches no peer has not joined yet, and is told which port to open" {
	local joining
	host_start a b
	netd_run a init --tunnel
	netd_start a b
	on_host a nft 'add table inet own; add chain inet own in { type filter hook input priority 0; policy drop; }
		add rule inet own in iifname != "heddle-wg-all" accept'
	point_name_at b "$(host_ip a)"
	netd_run b join "$(token_create a)" kiln.example.org &
	joining=$!
	wait_for doctor_matches b 'open UDP and TCP port 4794 on the interface heddle-wg-all on the machine'
	on_host b nft 'add table inet own; add chain inet own out { type filter hook output priority 0; }
		add rule inet own out oifname "heddle-wg-all" drop'
	wait_for doctor_matches b 'drops its outgoing packets: accept UDP and TCP port 4794, and VXLAN, on the interface heddle-wg-all'
	kill -0 "$joining"
	on_host a nft delete table inet own
	on_host b nft insert rule inet own out 'oifname "heddle-wg-all" meta l4proto { tcp, udp } th dport { 4789, 4794 } accept'
	wait "$joining"
	assert_connected a b
}

# boots N: the captured hellos have N boot IDs; the first 8 bytes of each mimic WireGuard
boots() { (($(sed -n 's/^0[124]00000068656568\(.\{32\}\).*/\1/p' "$BATS_TEST_TMPDIR/caught" | sort -u | wc -l) == $1)); }

# bats test_tags=slow
@test "an IPv6-only home host is not public, and hosts without a common address family get an error" {
	host_start a r1
	on_host r1 sh -ec '
		echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
		ip link add lan type bridge
		ip address add fd00:6::1/64 dev lan nodad
		ip link set lan up
		nft "add table ip6 router; add chain ip6 router forward { type filter hook forward priority 0; policy drop; }
			add rule ip6 router forward iifname lan accept; add rule ip6 router forward ct state established accept"'
	on_host a ip route add fd00:6::/64 via "$(host_ip6 r1)"
	host_make b - fd00:6::10
	on_host b ip link add eth0 type veth peer name p-b netns "${HOST_PIDS[r1]}"
	on_host r1 ip link set p-b master lan up
	on_host b sh -ec 'ip address add fd00:6::10/64 dev eth0 nodad; ip link set eth0 up; ip route add default via fd00:6::1'
	router_start r2 192.168.2
	home_start c r2 192.168.2.10
	netd_run a init --tunnel
	netd_start a b
	netd_run b join "$(token_create a)" "$(host_ip6 a)"
	cluster_join c a
	settle a b c
	wait_for is_public a
	run is_public b
	[[ $status -ne 0 ]]
	wait_for doctor_matches c 'this host has no IPv6 address, and b no IPv4 address'
	assert_connected a b c
}

# bats test_tags=slow
@test "a DNS name among the seeds finds the only public host after its address changes" {
	host_start a
	router_start r1 192.168.1
	home_start b r1 192.168.1.10
	point_name_at b "$(host_ip a)"
	netd_configure b 'seeds = kiln.example.org'
	netd_run a init --tunnel
	netd_start a
	cluster_join b a
	settle a b
	# No other member is left to tell b.
	netd_stop b
	on_host a sh -c 'ip -4 address flush dev eth0; ip address add 10.99.0.101/24 dev eth0'
	netd_start b
	point_name_at b 10.99.0.101
	wait_for 90 is_settled a b
	assert_connected a b
}

# router_forwards ROUTER ADDRESS [old]: the router maps ports on request
router_forwards() {
	on_host "$1" setpriv --pdeathsig KILL "$PY_DIR/pcp.py" "${@:2}" 3>&- &
	ROUTERS+=("$!")
	# netd retries for a few seconds, then pauses for ten minutes.
	wait_for_server udp 5351 on_host "$1"
}

ls_says() { heddle "$1" node ls --format '{{.Name}}: {{.Tunnel}}' | grep -qx "$2"; }

path_is() { netd_ask "$1" path.list | jq_true --arg n "$2" --arg p "$3" '.nodes[] | select(.name == $n).path == $p' >/dev/null; }

@test "port mapping on a home router gives every host a direct path" {
	local host
	host_start a
	router_start r1 192.168.1
	router_start r2 192.168.2
	router_start r3 192.168.3 fully-random
	for host in 1 2 3; do home_start "h$host" "r$host" "192.168.$host.10"; done
	router_forwards r1 192.168.1.1
	router_forwards r2 192.168.2.1 old
	netd_run a init --tunnel
	netd_start a h1 h2 h3
	for host in h1 h2 h3; do cluster_join "$host" a; done
	for host in h1 h2; do
		wait_for path_is h3 "$host" direct
		wait_for is_public "$host"
	done
	assert_connected h1 h3
	wait_for ls_says h3 'h1: ok'
	# Home uplinks relay no traffic for others.
	[[ $(on_host h3 ip -j -6 address show dev heddle-wg-all |
		jq '[.[0].addr_info[].local | select(startswith("fd53:6865:6464:7772:"))] | length') -eq 1 ]]

	# In a cloned VM hellos also get a new boot ID, so that no nonce is reused.
	on_host a python3 "$PY_DIR/netd.py" catch 600 eth0 51840 >"$BATS_TEST_TMPDIR/caught" 3>&- &
	wait_for boots 3
	on_host h1 python3 "$PY_DIR/netd.py" copied
	wait_for boots 4
	kill $!
}

# vpn_end HOST ADDRESS OTHER: one end of a third-party VPN to OTHER
vpn_end() {
	nsenter --target "${HOST_PIDS[$1]}" --net -- setpriv --pdeathsig KILL \
		socat "UDP-DATAGRAM:$3:1194,bind=:1194" "TUN:$2/24,tun-name=vpn,up" 3>&- &
	ROUTERS+=("$!")
}

# line_narrow ROUTER NETWORK: silently drop packets larger than 1492 bytes (a PMTU black hole)
line_narrow() {
	on_host "$1" sh -ec "
		nft 'add chain ip router mute { type filter hook output priority 0; }
			add rule ip router mute icmp type destination-unreachable drop'
		ip route replace 10.99.0.0/24 dev eth0 src $(host_ip "$1") mtu lock 1492
		ip route replace $2.0/24 dev lan src $2.1 mtu lock 1492"
}

# leaves_to HOST OTHER ADDRESS
leaves_to() { netd_ask "$1" path.list | jq_true --arg n "$2" --arg at "$3:51840" '.nodes[] | select(.name == $n).outside == $at' >/dev/null; }

# bats test_tags=slow
@test "paths work with NAT, a PMTU black hole, another VPN, and hosts without UDP at different servers" {
	local host pair
	needs_mixed_endpoints
	host_start a d
	router_start r1 192.168.1
	router_start r2 192.168.2
	router_start r3 192.168.3
	home_start b r1 192.168.1.10
	home_start c r2 192.168.2.10
	home_start e r3 192.168.3.10
	udp_block r1
	udp_block r2
	on_host r3 nft 'add chain ip router translate { type filter hook forward priority -10; }
		add rule ip router translate udp checksum 0 drop'
	line_narrow r3 192.168.3
	vpn_end a 100.64.0.1 "$(host_ip r3)"
	vpn_end e 100.64.0.2 "$(host_ip a)"
	netd_run a init --tunnel
	netd_start a
	cluster_join d a
	key_share d a
	# d is off for b, and a for c, when they join.
	on_host r1 nft add rule ip router blocked ip daddr "$(host_ip d)" drop
	on_host r2 nft add rule ip router blocked ip daddr "$(host_ip a)" drop
	cluster_join b a
	cluster_join c d
	# In one step, so that no UDP gets through in between.
	for host in r1 r2; do
		on_host "$host" nft 'flush chain ip router blocked; add rule ip router blocked meta l4proto udp drop'
	done
	cluster_join e a
	wait_for leaves_to e d "$(host_ip d)"
	repair_watch a b c e
	assert_connected a b c e
	head -c 64K /dev/urandom >"$BATS_TEST_TMPDIR/much"
	for pair in "b c" "c b" "e b" "b e" "e c" "c e"; do
		# shellcheck disable=SC2086 # two words
		send_file $pair
	done
	# A late packet through the VPN briefly makes WireGuard roam back.
	wait_for leaves_to a e "$(host_ip r3)"
	wait_for leaves_to e a "$(host_ip a)"
}

has_mtu() { [[ $(in_container "$1" "$2" cat /sys/class/net/eth0/mtu) == "$3" ]]; }
is_cut() { on_host "$1" ip -6 route | grep -q 'heddle-wg-all .* mtu 1280'; }

# bats test_tags=slow
@test "a reduced path MTU behind a relay is detected" {
	needs_mixed_endpoints
	homes_start fully-random
	wait_for path_is b c relayed
	repair_watch a b c
	assert_connected a b c
	line_narrow r2 192.168.2
	assert_connected a b c
	has_mtu b cb 1210

	# The route that limits the MTU is deleted with its interface.
	on_host c ip link set heddle-wg-all down
	wait_for is_cut c
	on_host c ip link delete heddle-wg-all
	wait_for is_cut c
	assert_connected a b c

	# It also survives netd.
	netd_stop b
	on_host r2 sh -c 'ip route replace 10.99.0.0/24 dev eth0; ip route replace 192.168.2.0/24 dev lan'
	netd_start b
	wait_for has_mtu b cb 1280
	assert_connected a b c
}

# bats test_tags=slow
@test "an admitted node joins when its port is opened minutes later" {
	host_start a b c
	netd_run a init --tunnel
	netd_start a
	cluster_join b a
	on_host c nft 'add table inet own; add chain inet own in { type filter hook input priority 0; policy drop; }
		add rule inet own in iifname != "heddle-wg-all" accept
		add chain inet own out { type filter hook output priority 0; }; add rule inet own out oifname "heddle-wg-all" drop'
	netd_start c
	netd_run c join "$(token_create a)" "$(host_ip a)" 3>&- &
	wait_for log_has a 'admitted node c'
	# Its name is reserved for a minute, and netd checks its peers every minute.
	sleep 125
	on_host c nft delete table inet own
	wait_for all_see_all a b c
}

# paths_are: each pair of NAT types has the best path that it allows
paths_are() {
	local from to path want
	for from in "${!kinds[@]}"; do
		while read -r to path; do
			case ${kinds[$from]}${kinds[$to]} in
				ad | da) want='relayed|tcp' ;;
				*d* | bc | cb | cc) want=relayed ;;
				*) want=direct ;;
			esac
			[[ $path =~ ^($want)$ ]] || { echo "$from to $to: $path, not $want"; return 1; }
		done < <(netd_ask "$from" path.list | jq -r '.nodes[] | "\(.name) \(.path)"')
	done
}

# bats test_tags=slow
@test "ten router types: each pair gets the best path that it allows" {
	# a: reachable by all; b: only by peers that it has sent to; c: likewise, with a different port per peer; d: no UDP
	declare -A kinds=([none]=a [translated]=a [forwarded]=a [kept]=b [changed]=b [short]=b [carried]=b [random]=c [carrier]=c [mute]=d)
	local host n=1
	host_start none
	for host in translated forwarded kept changed short mute; do
		router_start "r$n" "192.168.$n"
		home_start "$host" "r$n" "192.168.$((n++)).10"
	done
	router_start r7 192.168.7 fully-random
	home_start random r7 192.168.7.10
	router_start c8 100.66.8
	router_start r8 192.168.8 "" c8 100.66.8.10
	home_start carried r8 192.168.8.10
	router_start c9 100.66.9 fully-random
	router_start r9 192.168.9 "" c9 100.66.9.10
	home_start carrier r9 192.168.9.10
	forward_all r1 translated
	on_host r2 nft "add chain ip router arrive { type nat hook prerouting priority dstnat; }
		add rule ip router arrive iifname eth0 udp dport 51840 dnat to $(host_ip forwarded)
		insert rule ip router forward ct status dnat accept"
	on_host r4 nft insert rule ip router leave oifname eth0 udp sport 51840 masquerade to :40000
	on_host r5 sysctl -qw net.netfilter.nf_conntrack_udp_timeout=15 net.netfilter.nf_conntrack_udp_timeout_stream=15
	udp_block r6
	netd_run none init --tunnel
	netd_start none
	for host in "${!kinds[@]}"; do [[ $host == none ]] || cluster_join "$host" none; done
	settle "${!kinds[@]}"
	wait_for 120 paths_are
}

# two_uplinks_start: a cluster of the existing host a, and of b with a default uplink through r1 and a second one through r2
two_uplinks_start() {
	router_start r1 192.168.1
	router_start r2 192.168.2
	home_start b r1 192.168.1.10
	on_host b ip link add eth1 type veth peer name p-b1 netns "${HOST_PIDS[r2]}"
	on_host r2 ip link set p-b1 master lan up
	on_host b sh -ec 'ip address add 192.168.2.10/24 dev eth1
		ip link set eth1 up
		ip route add default via 192.168.2.1 metric 100'
	netd_run a init --tunnel
	netd_start a
	cluster_join b a
	wait_for path_is b a direct
}

@test "traffic fails over to a second uplink when the first dies behind its router, and fails back" {
	host_start a
	two_uplinks_start
	assert_connected a b
	on_host r1 ip link set eth0 down
	wait_for leaves_by b eth1 "$(host_ip a)"
	assert_connected a b
	on_host r1 ip link set eth0 up
	wait_for leaves_by b eth0 "$(host_ip a)"
	assert_connected a b
}

@test "failing back removes the uplink route to each of a peer's addresses" {
	host_start a
	on_host a ip address add 10.99.0.200/32 dev eth0
	two_uplinks_start
	on_host r1 ip link set eth0 down
	wait_for uplink_routes_are b 2
	on_host r1 ip link set eth0 up
	wait_for uplink_routes_are b 0
}

uplink_routes_are() { [[ $(on_host "$1" ip -4 route show proto 104 | grep -c 'metric 1025') -eq $2 ]]; }
leaves_by() { on_host "$1" ip route get "$3" | grep -q " dev $2 "; }

# bats test_tags=slow,soak
@test "nodes of the previous release and of this one relay for each other" {
	local BEFORE host
	build_before ''
	host_start a
	router_start r1 192.168.1
	router_start r2 192.168.2 fully-random
	router_start r3 192.168.3
	home_start b r1 192.168.1.10
	home_start c r2 192.168.2.10
	home_start d r3 192.168.3.10
	udp_block r3
	NETD=$BEFORE netd_run a init --tunnel
	NETD=$BEFORE netd_start a b
	netd_start c d
	for host in b c d; do cluster_join "$host" a; done
	settle a b c d
	wait_for path_is c a direct
	wait_for path_is b c relayed
	wait_for path_is c b relayed
	wait_for path_is d a tcp

	# The reverse.
	netd_stop a
	netd_start a
	netd_stop c
	NETD=$BEFORE netd_start c
	settle a b c d
	wait_for path_is b c relayed
	wait_for path_is c b relayed
	wait_for path_is d a tcp
}
