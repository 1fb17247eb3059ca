#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# plane - netd's data plane in isolation: the kernel state that it creates and reconciles
#
# covers: netd/plane/*.{c,h} lib/firewall/nft/nft-element-sync.* overlay/rows/desired-fdb.* tests/lib/c/plane/* tests/lib/py/vxlan.py

load ../../lib/plane

reply='' # as plane() sets it

setup() { lab_setup; }
teardown() { lab_teardown; }

# set_has_elements HOST TABLE SET: also false for a missing set, so see it true before you rely on its being false
set_has_elements() { in_ns "$1" nft list set inet "$2" "$3" | grep -q elements; }
floods() { in_ns "$1" bridge fdb show dev "$VXLAN" | grep -q 00:00:00:00:00:00; }

# ---- forwarding -------------------------------------------------------------------

@test "plane: containers of two hosts reach each other, and the gateway, over IPv4 and IPv6" {
	lab_of_two
	reach_each_other c1 c2
	for c in c1 c2; do
		reaches "$c" 10.1.0.1
		reaches "$c" fd01::1
	done
}

@test "plane: forwarding works over an IPv6 underlay" {
	UNDERLAY_PREFIX=fd99:: lab_of_two
	reach_each_other c1 c2
	plane a mtu "$ID"
	[[ $reply == "ok 1430" ]]
}

@test "plane: a host and a remote container reach each other" {
	lab_of_two
	for ip in "$(ip4_of c2)" "$(ip6_of c2)" 10.1.0.3 fd01::3; do reaches a "$ip"; done
	for ip in 10.1.0.3 fd01::3 10.1.0.2 fd01::2; do reaches c1 "$ip"; done
}

# The gateway address is anycast: a reply to it would stay on the replying host.
@test "plane: a host uses its own address as the source towards remote containers" {
	lab_of_two
	# Source selection by interface: bound sockets, and masquerading.
	netns_add guest
	in_ns a ip link add name veth0 type veth peer name eth0 netns "$(netns_name guest)"
	in_ns a ip addr add 172.30.0.1/24 dev veth0
	in_ns a ip addr add fd30::1/64 dev veth0 nodad
	in_ns a ip link set dev veth0 up
	in_ns guest ip link set dev eth0 up
	in_ns guest ip addr add 172.30.0.2/24 dev eth0
	in_ns guest ip addr add fd30::2/64 dev eth0 nodad
	in_ns guest ip route add default via 172.30.0.1
	in_ns guest ip route add default via fd30::1
	wait_for 30 is_local guest fd30::2
	in_ns a nft -f - <<-END
		table inet other {
			chain postrouting {
				type nat hook postrouting priority srcnat;
				iifname veth0 masquerade
			}
		}
		add rule inet heddle admin iifname veth0 accept
	END
	host_is_known_by_its_own
	# The state that an earlier version created.
	plane_stop a
	in_ns a ip addr del 10.1.0.1/24 dev "$BRIDGE"
	in_ns a ip addr add 10.1.0.1/24 dev "$BRIDGE" noprefixroute
	in_ns a ip addr del fd01::1/64 dev "$BRIDGE"
	in_ns a ip addr add fd01::1/64 dev "$BRIDGE" nodad noprefixroute
	plane_start a
	told_again a c1 c2
	plane a flush
	wait_for 30 is_local a fd01::1
	host_is_known_by_its_own
	reaches c1 10.1.0.1
	reaches c1 fd01::1
}
host_is_known_by_its_own() {
	local ip
	for ip in "$(ip4_of c2)" "$(ip6_of c2)"; do
		in_ns a ping -n -c 1 -W 10 -I "$BRIDGE" "$ip" >/dev/null
		reaches guest "$ip"
	done
}

@test "plane: packets that leave the network are masqueraded" {
	lab_of_two
	# External hosts have no route to the container.
	reaches c1 10.99.0.254
	reaches c1 fd99::254
}

@test "plane: nothing is routed into or out of an internal network" {
	lab_of_two internal,pin
	reach_each_other c1 c2
	cannot_reach c1 10.99.0.254
	plane_serve a masq,pin
	reaches c1 10.99.0.254
}

@test "plane: a LAN host cannot reach a container through another host, unless the network is open" {
	local ip
	lab_of_two
	for ip in "$(ip4_of c2)" "$(ip6_of c2)"; do in_ns a ping -n -c 1 -W 10 "$ip" >/dev/null; done
	in_ns wire ip route add 10.1.0.0/24 via 10.99.0.1
	in_ns wire ip route add fd01::/64 via fd99::1
	in_ns a sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
	for ip in "$(ip4_of c2)" "$(ip6_of c2)"; do cannot_reach wire "$ip"; done
	# On the container's own host the plugins' rules cover this.
	for ip in "$(ip4_of c1)" "$(ip6_of c1)"; do reaches wire "$ip"; done
	# Replies, traffic within the network, and a DNATed port.
	reaches c2 10.99.0.254
	reach_each_other c1 c2
	in_ns a nft -f - <<-END
		table inet other {
			chain prerouting {
				type nat hook prerouting priority dstnat;
				ip daddr 10.99.0.77 dnat ip to $(ip4_of c2)
			}
		}
	END
	in_ns wire ip route add 10.99.0.77 via 10.99.0.1
	reaches wire 10.99.0.77
	# It is restored after a flush, and removed with the setting.
	in_ns a nft flush ruleset
	plane a flush
	wait_for "$WORK_SECONDS" guards a
	for ip in "$(ip4_of c2)" "$(ip6_of c2)"; do cannot_reach wire "$ip"; done
	plane_serve a masq,pin
	for ip in "$(ip4_of c2)" "$(ip6_of c2)"; do reaches wire "$ip"; done
}
guards() { set_has_elements "$1" heddle spanning; }

@test "plane: a deleted guard element is restored without waiting for the periodic check" {
	plane_hosts_add a
	plane_network_up
	plane a flush
	guards a
	in_ns a nft delete element inet heddle spanning "{ $BRIDGE . $BRIDGE }"
	# Even with WAIT_FACTOR this ends before the periodic check at 30 s.
	wait_for 6 guards a
}

@test "plane: nothing is flooded, unless the network has multicast" {
	plane_hosts_add a b
	plane_network_up masq
	plane_container_add a c1
	plane_container_add b c2
	not floods a
	! FRAME_WAIT_S=2 frame_arrives c1 eth0 c2 eth0 "$(plane_mac_of c1)" ff:ff:ff:ff:ff:ff || fail "a broadcast left the host"
	for h in a b; do
		plane_serve "$h" masq,multicast
		plane "$h" flush
	done
	floods a
	frame_arrives c1 eth0 c2 eth0 "$(plane_mac_of c1)" ff:ff:ff:ff:ff:ff
	reach_each_other c1 c2
	reaches c1 10.1.0.1
}

# They have the gateway's MAC as their sender, which remote containers would then use for that host.
@test "plane: with multicast, a host's ARP requests and neighbour solicitations stay local, and a container's do not" {
	lab_of_two masq,multicast
	in_ns b nft -f - <<-END
		table netdev seen {
			counter host {}
			counter container {}
			chain ingress {
				type filter hook ingress device $VXLAN priority 0
				arp daddr ip 10.1.0.77 counter name host
				ip6 daddr ff02::1:ff00:77 counter name host
				arp daddr ip 10.1.0.78 counter name container
				ip6 daddr ff02::1:ff00:78 counter name container
			}
		}
	END
	has_seen() { in_ns b nft -j list counter netdev seen "$1" | jq_true ".nftables[1].counter.packets $2"; }
	asks_for() { in_ns "$1" bash -c "echo >/dev/udp/$2/9"; }
	asks_for a 10.1.0.77
	asks_for a fd01::77
	asks_for c1 10.1.0.78
	asks_for c1 fd01::78
	wait_for 30 has_seen container '>= 4'
	has_seen host '== 0'
	reaches c2 10.1.0.2
	reaches c2 fd01::2
}

@test "plane: a container with a warm neighbour cache reaches an address that has moved" {
	plane_hosts_add a b c
	plane_network_up
	plane_container_add a c1
	plane_container_add b c2
	plane_container_add c c3
	reach_each_other c1 c2
	# c3 takes over the address of c2: another MAC, on another host.
	in_ns c2 ip addr flush dev eth0
	in_ns c3 ip addr add "$(ip4_of c2)/24" dev eth0
	in_ns c3 ip addr add "$(ip6_of c2)/64" dev eth0 nodad
	wait_for 30 is_local c3 "$(ip6_of c2)"
	plane c attach "$ID" blue c3 "$(plane_mac_of c3)" "$(ip4_of c3)" "$(ip6_of c3)" "$(ip4_of c2)" "$(ip6_of c2)"
	for ip in "$(ip4_of c2)" "$(ip6_of c2)"; do plane a endpoint "$ID" "$ip" "$(plane_mac_of c3)" "$(vtep_of c)"; done
	plane a flush
	wait_for 5 has_neighbour c1 "$(ip4_of c2)" "$(plane_mac_of c3)"
	wait_for 5 has_neighbour c1 "$(ip6_of c2)" "$(plane_mac_of c3)"
	reaches c1 "$(ip4_of c2)"
	reaches c1 "$(ip6_of c2)"
}

@test "plane: a container that moves with its MAC is reachable on its new host" {
	plane_hosts_add a b c
	plane_network_up
	plane_container_add a c1
	plane_container_add b c2
	reach_each_other c1 c2
	# Move from b to a: it is local again, and the remote entries conflict.
	in_ns b ip link del dev "$(plane_port_of b c2)"
	plane b detach "$ID" blue c2
	netns_del c2
	plane_container_add a c2
	reach_each_other c1 c2
	# The rows follow: the remote entries are no longer desired.
	plane a noendpoint "$ID" "$(ip4_of c2)" "$(plane_mac_of c2)" "$(vtep_of b)"
	plane a noendpoint "$ID" "$(ip6_of c2)" "$(plane_mac_of c2)" "$(vtep_of b)"
	plane a flush
	reach_each_other c1 c2
	[[ $(in_ns a bridge fdb get "$(plane_mac_of c2)" br "$BRIDGE") == *"dev $(plane_port_of a c2) "* ]]
}

# hasten_checks CONTAINER: probe neighbours several times a second instead of every 30 s
hasten_checks() {
	local family
	for family in ipv4 ipv6; do
		in_ns "$1" sysctl -qw "net.$family.neigh.eth0.base_reachable_time_ms=100" \
			"net.$family.neigh.eth0.delay_first_probe_time=0" "net.$family.neigh.eth0.retrans_time_ms=50"
	done
	# A reply takes effect immediately, not a second after the previous one.
	in_ns "$1" sysctl -qw net.ipv4.neigh.eth0.locktime=0
}
# looked_after ADDRESS N: by the container whose neighbours are written to $BATS_TEST_TMPDIR/neighbours
looked_after() { (($(grep -c "^$1 .*REACHABLE" "$BATS_TEST_TMPDIR/neighbours") >= $2)); }

@test "plane: a host stays reachable when a remote container probes its neighbours" {
	lab_of_two
	hasten_checks c1
	local on ip h
	for on in 1 0; do
		for h in a b; do
			in_ns $h sysctl -qw net.bridge.bridge-nf-call-iptables=$on net.bridge.bridge-nf-call-ip6tables=$on
		done
		: >"$BATS_TEST_TMPDIR/neighbours"
		background c1 ip monitor neigh >"$BATS_TEST_TMPDIR/neighbours"
		local monitor=$!
		background b ping -q -n -i 0.02 "$(ip4_of c1)" >/dev/null
		background b ping -q -n -i 0.02 "$(ip6_of c1)" >/dev/null
		for ip in 10.1.0.3 fd01::3; do
			wait_for 30 looked_after $ip 5
			not grep "^$ip .*$GATEWAY_MAC" "$BATS_TEST_TMPDIR/neighbours"
		done
		kill "$monitor"
	done
}

# lossless FROM ADDRESS…: hundreds of packets to each, all at once, and none is lost
lossless() {
	local from=$1 ip pids=() pid lost=0
	shift
	for ip; do
		in_ns "$from" ping -D -O -n -i 0.02 -c "${PACKETS:-200}" -W 5 "$ip" >"$BATS_TEST_TMPDIR/ping-$from-$ip" 3>&- &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid" || lost=1; done
	for ip; do
		grep -q ' 0% packet loss' "$BATS_TEST_TMPDIR/ping-$from-$ip" && continue
		echo "from $from to $ip: $(grep -v ' bytes from ' "$BATS_TEST_TMPDIR/ping-$from-$ip")"
		lost=1
	done
	((lost == 0)) || unsent_replies a b c2
	((lost == 0))
}
# unsent_replies NAMESPACE…: print their ICMP send errors, which rise if another test has filled the kernel's ICMP socket
unsent_replies() {
	local ns
	for ns; do echo "$ns: $(in_ns "$ns" nstat -asz IcmpOutErrors Icmp6OutErrors | awk '/^Icmp/ { print $1, $2 }' | xargs)"; done
}
none_fresh() { ! in_ns "$1" ip neigh show dev eth0 | grep -qE 'REACHABLE|DELAY|PROBE'; }

@test "plane: traffic between hosts loses nothing during neighbour probes and after an idle period" {
	local on c round
	lab_of_two
	for c in c1 c2; do hasten_checks $c; done
	for on in 1 0; do
		for h in a b; do
			in_ns $h sysctl -qw net.bridge.bridge-nf-call-iptables=$on net.bridge.bridge-nf-call-ip6tables=$on
		done
		for round in 1 2; do
			echo "br_netfilter $on, round $round, at $EPOCHREALTIME"
			lossless c1 "$(ip4_of c2)" "$(ip6_of c2)" 10.1.0.1 fd01::1 10.1.0.3 fd01::3 10.1.0.2 fd01::2
			lossless a "$(ip4_of c2)" "$(ip6_of c2)"
			for c in c1 c2; do wait_for 30 none_fresh $c; done
		done
	done
}

# ---- ingress filtering ---------------------------------------------------------------

# listen_on_wire NAMESPACE: record what arrives on UDP port 9 in $BATS_TEST_TMPDIR/heard
listen_on_wire() {
	background "$1" socat -u UDP4-RECV:9 "OPEN:$BATS_TEST_TMPDIR/heard,creat,append"
	wait_for_server udp 9 in_ns "$1"
}
heard() { grep -q "$1" "$BATS_TEST_TMPDIR/heard"; }

# inject NAMESPACE IFNAME NEXT-MAC FROM TO VNI TEXT: to c1
inject() {
	"$PY_DIR/vxlan.py" "$(netns_path "$1")" "$2" "$3" "$4" "$5" "$6" "$(plane_mac_of c1)" 10.1.0.77 "$(ip4_of c1)" "$7"
}
dropped() { in_ns "$1" nft list chain inet heddle_overlay "$2" | grep -oP 'packets \K[1-9]\d*'; }

@test "plane: VXLAN from a non-member, or from a container that spoofs a member, is dropped" {
	plane_hosts_add a b
	plane_network_up masq
	plane_container_add a c1
	plane_container_add a c3
	listen_on_wire c1
	local a_mac
	a_mac=$(link_json a eth0 .address)
	# From the wire: not a member's address.
	inject wire w0 "$a_mac" 10.99.0.254 10.99.0.1 4096 stranger
	# From a container of this host, with a member's address, to the host's own.
	inject c3 eth0 "$GATEWAY_MAC" 10.99.0.2 10.99.0.1 4096 pretender
	# Control: the same packet from the member's side is accepted.
	inject wire w0 "$a_mac" 10.99.0.2 10.99.0.1 4096 member
	wait_for 30 heard member
	! heard stranger || fail "a stranger got in"
	! heard pretender || fail "a container got in as a member"
	wait_for 30 dropped_is a received 2
	# Another tool's VNI on the same port is passed to its owner.
	inject wire w0 "$a_mac" 10.99.0.254 10.99.0.1 77 foreign
	[[ $(dropped a received) == 2 ]]
	# A former member is treated as a non-member.
	plane a nopeer "$ID" 10.99.0.2
	plane a flush
	inject wire w0 "$a_mac" 10.99.0.2 10.99.0.1 4096 gone
	wait_for 30 dropped_is a received 3
}
dropped_is() { [[ $(dropped "$1" "$2") == "$3" ]]; }

@test "plane: a container does not send VXLAN to a member behind its host's address" {
	plane_hosts_add a b
	plane_network_up masq
	plane_container_add a c1
	plane_container_add b c2
	in_ns a ping -c1 -W10 10.99.0.2 >/dev/null
	inject c1 eth0 "$GATEWAY_MAC" "$(ip4_of c1)" 10.99.0.2 4096 masqueraded
	wait_for 30 dropped_is a forwarded 1
}

@test "plane: a container speaks as itself only" {
	plane_hosts_add a
	plane_network_up
	plane_container_add a c1
	plane_container_add a c2
	"$PY_DIR/forge.py" "$(netns_path c1)" eth0 "$(ip4_of c1)" "$(ip6_of c1)" \
		"$(netns_path c2)" eth0 "$(ip4_of c2)" "$(ip6_of c2)" >"$BATS_TEST_TMPDIR/frames"
	not grep '^own-.* dropped' "$BATS_TEST_TMPDIR/frames"
	not grep '^forged-.* arrived' "$BATS_TEST_TMPDIR/frames"
	grep -q '^own-.* arrived' "$BATS_TEST_TMPDIR/frames"
	grep -q '^forged-.* dropped' "$BATS_TEST_TMPDIR/frames"
}

@test "plane: even without anti-spoofing a container cannot take over another's MAC" {
	lab_of_two masq
	! frame_arrives c1 eth0 a "$BRIDGE" "$(plane_mac_of c2)" "$GATEWAY_MAC" || fail "the forged frame got through"
	frame_arrives c1 eth0 a "$BRIDGE" "$(plane_mac_of c1)" "$GATEWAY_MAC"
	reach_each_other c1 c2
}

# ---- reconciliation ----------------------------------------------------------------------

@test "plane: deleted entries are restored and counted" {
	lab_of_two
	reach_each_other c1 c2
	[[ $(plane_counter a fdb) == 0 && $(plane_counter a links) == 0 && $(plane_counter a addrs) == 0 ]]

	in_ns a bridge fdb del "$(plane_mac_of c2)" dev "$VXLAN" self
	wait_for 30 counter_is_above a fdb 0
	will_reach_each_other c1 c2
	in_ns a bridge fdb del "$(plane_mac_of c2)" dev "$VXLAN" master
	wait_for 30 counter_is_above a fdb 1
	will_reach_each_other c1 c2
	in_ns a ip neigh flush dev "$BRIDGE" nud permanent
	wait_for 30 counter_is_above a neighbours 0
	will_reach_each_other c1 c2
	in_ns a ip addr del 10.1.0.2/32 dev "$BRIDGE"
	wait_for 30 counter_is_above a addrs 0
	plane_will_reach a "$(ip4_of c2)"
	in_ns a bridge fdb del "$(plane_mac_of c1)" dev "$(plane_port_of a c1)" master
	wait_for 30 counter_is_above a ports 0
	will_reach_each_other c1 c2
	[[ $(plane_counter a failures) == 0 ]]
}

@test "plane: changed entries are corrected" {
	lab_of_two
	in_ns a bridge fdb replace "$(plane_mac_of c2)" dev "$VXLAN" dst 10.99.0.77 self
	wait_for 30 counter_is_above a fdb 0
	in_ns a ip neigh replace "$(ip4_of c2)" lladdr 02:00:00:00:00:77 dev "$BRIDGE" nud permanent
	wait_for 30 counter_is_above a neighbours 0
	will_reach_each_other c1 c2
	in_ns a ip link set dev "$VXLAN" type bridge_slave learning on neigh_suppress off
	wait_for 30 counter_is_above a links 0
	wait_for 30 suppresses a
}
suppresses() { [[ $(in_ns "$1" bridge -d link show dev "$VXLAN") == *"learning off"*"neigh_suppress on"* ]]; }

@test "plane: deleted devices are recreated" {
	lab_of_two
	in_ns a ip link del dev "$VXLAN"
	wait_for 30 counter_is_above a links 0
	will_reach_each_other c1 c2
	in_ns a ip link del dev "$BRIDGE"
	wait_for 30 link_exists a "$BRIDGE"
	will_reach_each_other c1 c2
	[[ $(in_ns a bridge -d link show dev "$(plane_port_of a c1)") == *"learning off"*"locked on"* ]]
}

@test "plane: a bridge that is set down is brought up again, with its neighbours and addresses" {
	lab_of_two
	in_ns a ip link set dev "$BRIDGE" down
	wait_for 30 is_up a "$BRIDGE"
	will_reach_each_other c1 c2
	plane_will_reach a "$(ip6_of c2)"
	in_ns a ip link set dev "$VXLAN" down
	will_reach_each_other c1 c2
}

@test "plane: a flushed ruleset is back, filter, pins and masquerading" {
	lab_of_two
	in_ns a nft flush ruleset
	wait_for 30 counter_is_above a filter 0
	wait_for 30 counter_is_above a claims 0
	plane_will_reach c1 10.99.0.254
	will_reach_each_other c1 c2
	in_ns a nft list chain inet heddle_overlay received | grep -q drop
	in_ns a nft list set inet heddle_overlay members4 | grep -q 10.99.0.2
	in_ns a nft list set inet heddle_overlay networks | grep -q 4789
	in_ns a nft list set bridge heddle pinned | grep -q "$(plane_port_of a c1)"
	# A single element, too.
	in_ns a nft delete element inet heddle_overlay members4 '{ 10.99.0.2 . 0x1000 }'
	wait_for 30 counter_is_above a filter 1
	will_reach_each_other c1 c2
}

# add_flows: conntrack entries from c1 without source NAT.  Only those to the ports 1 and 2 are unanswered and leave the network.
add_flows() {
	local add=(in_ns a conntrack -I -p udp -t 600 --sport 5000)
	"${add[@]}" --dport 1 -s "$(ip4_of c1)" -d 10.99.0.254
	"${add[@]}" --dport 2 -s "$(ip6_of c1)" -d fd99::254
	"${add[@]}" --dport 3 -s "$(ip4_of c1)" -d 10.99.0.254 --status SEEN_REPLY
	"${add[@]}" --dport 4 -s "$(ip4_of c1)" -d "$(ip4_of c2)"
}
has_only_spared_flows() { [[ $(in_ns a conntrack -L -p udp --sport 5000 2>/dev/null | grep -o 'sport=5000 dport=[0-9]*' | sort | xargs) == 'sport=5000 dport=3 sport=5000 dport=4' ]]; }

@test "plane: unanswered flows that began without masquerading end when it is turned on or restored" {
	plane_hosts_add a
	plane_network_up internal,pin
	plane_container_add a c1
	add_flows
	plane_serve a masq,pin
	wait_for has_only_spared_flows
	in_ns a conntrack -D -p udp --sport 5000
	add_flows
	in_ns a nft flush ruleset
	wait_for has_only_spared_flows
}

@test "plane: changes are detected even if their notifications were lost" {
	lab_of_two
	local fdb
	fdb=$(fdb_entries a)
	kill -STOP "${PLANE_PID[a]}"
	in_ns a bridge fdb del "$(plane_mac_of c2)" dev "$VXLAN" self
	in_ns a ip neigh del "$(ip4_of c2)" dev "$BRIDGE"
	in_ns a ip link add name busy type bridge
	for ((i = 0; i < 10000; i++)); do
		echo "neigh add 10.77.$((i / 250)).$((i % 250)) lladdr 02:00:00:00:00:77 dev busy extern_learn"
	done | in_ns a ip -batch -
	kill -CONT "${PLANE_PID[a]}"
	wait_for 30 counter_is_above a overruns 0
	wait_for 30 counter_is_above a fdb 0
	wait_for 30 counter_is_above a neighbours 0
	will_reach_each_other c1 c2
	[[ $(fdb_entries a) == "$fdb" && $(plane_counter a failures) == 0 ]]
}

@test "plane: anti-spoofing elements held by another program do not block other entries" {
	local port
	lab_of_two
	port=$(plane_port_of a c1)
	in_ns a nft "delete element bridge heddle pinned { \"$port\" };
		add element bridge heddle pinned { \"$port\" comment \"another program\" }"
	wait_for 30 counter_is_above a failures 0
	announce_endpoint a c3 b
	wait_for 30 forwards a c3
}
forwards() { in_ns "$1" bridge fdb show dev "$VXLAN" | grep -q "$(plane_mac_of "$2")"; }

@test "plane: networks keep IPv6 and forwarding when these are disabled on the host or the bridge" {
	lab_of_two
	in_ns a sysctl -qw "net.ipv4.conf.$BRIDGE.forwarding=0" net.ipv6.conf.all.disable_ipv6=1
	wait_for 30 has_address6 a
	wait_for 30 forwards_from_bridge a
	will_reach_each_other c1 c2
	plane_will_reach c1 fd01::1
	# One that comes later.
	plane a unserve "$ID"
	plane_serve a
	has_address6 a
}
forwards_from_bridge() { [[ $(in_ns "$1" sysctl -n "net.ipv4.conf.$BRIDGE.forwarding") == 1 ]]; }
has_address6() { [[ -n $(in_ns "$1" ip addr show dev "$BRIDGE" to fd01::2) ]]; }

@test "plane: read-only sysctls block neither kernel entries nor IPv4" {
	# As in a container.
	printf '#!/bin/sh\nexec unshare --mount sh -c '"'mount --bind /proc/sys /proc/sys; mount -o remount,bind,ro /proc/sys; exec %s'\n" \
		"$PLANE" >"$BATS_TEST_TMPDIR/plane"
	chmod +x "$BATS_TEST_TMPDIR/plane"
	PLANE=$BATS_TEST_TMPDIR/plane plane_hosts_add a
	plane_hosts_add b
	in_ns a sysctl -qw net.ipv6.conf.all.disable_ipv6=1 net.ipv4.ip_forward=1
	plane_network_up
	plane_container_add a c1
	plane_container_add b c2
	plane_will_reach c1 "$(ip4_of c2)"
	in_ns a sysctl -qw net.ipv4.ip_forward=0
	in_ns a ip addr del 10.1.0.2/32 dev "$BRIDGE"
	wait_for 30 counter_is_above a failures 0
	announce_endpoint a c3 b
	wait_for 30 forwards a c3
}

# ---- scalability ----------------------------------------------------------------------------

# traced HOST COMMAND…: prints the system calls of its plane meanwhile
traced() {
	local log=$BATS_TEST_TMPDIR/calls tracer
	strace -qq -p "${PLANE_PID[$1]}" -e trace=sendto,recvmsg,epoll_wait,write -o "$log" >/dev/null 3>&- &
	tracer=$!
	wait_for 30 is_traced "${PLANE_PID[$1]}"
	"${@:2}"
	kill "$tracer"
	wait "$tracer" || :
	cat "$log"
}

# netlink_work: count netlink requests and bytes in both directions in a trace, up to the first response, excluding notifications
netlink_work() {
	awk '/^write/ { exit } /AF_NETLINK.*nl_groups=0+[,}]/ && $NF > 0 { n += /^sendto/; bytes += $NF } END { print n, bytes }'
}

# least_work: the minimum over several attachments of c1 to a, since late notifications from the previous one trigger a
# reconciliation
least_work() {
	for _ in {1..6}; do
		plane a detach "$ID" blue c1
		plane a flush
		traced a plane_attach a c1 | netlink_work
	done | sort -n | head -n 1
}

@test "plane: attaching a container costs the same with 3,000 remote containers" {
	plane_hosts_add a
	plane_network_up
	plane_container_add a c1
	local alone
	alone=$(least_work)
	echo "# requests and bytes: $alone" >&3
	[[ ${alone% *} -gt 0 ]]
	plane a fill "$ID" 3000 10.2.0.0 10.99.0.2
	plane a flush
	[[ $(fdb_entries a) == 6000 ]]
	[[ $(least_work) == "$alone" ]]
}

# most_in_a_turn: count a trace's kernel requests: the total, and the maximum per loop iteration
most_in_a_turn() {
	awk '/^epoll_wait/ { n = 0 } /^sendto.*AF_NETLINK/ { all++; if (++n > most) most = n } END { print all, most }'
}

@test "plane: a ruleset flush loses no packet from a member" {
	lab_of_two
	reach_each_other c1 c2
	in_ns c1 ping -q -i 0.002 -c 2500 -W 10 "$(ip4_of c2)" >"$BATS_TEST_TMPDIR/ping" &
	local ping=$! i
	for i in {1..8}; do
		in_ns a nft flush ruleset
		wait_for 30 has_member a
	done
	wait $ping
	grep -q ' 0% packet loss' "$BATS_TEST_TMPDIR/ping"
}
has_member() { in_ns "$1" nft list set inet heddle_overlay members4 2>/dev/null | grep -q elements; }

host_with_50_ports() {
	local i
	plane_hosts_add a
	plane_network_up
	for ((i = 1; i <= 50; i++)); do
		echo "link add name $(plane_port_of a "c$i") master $BRIDGE type veth peer name go$i"
	done >"$BATS_TEST_TMPDIR/ports"
	in_ns a ip -batch "$BATS_TEST_TMPDIR/ports"
	for ((i = 1; i <= 50; i++)); do plane_attach a "c$i"; done
}

@test "plane: requests do not wait for the reconciliation of 50 containers" {
	local all most
	host_with_50_ports
	read -r all most < <(traced a claims_come_back a | most_in_a_turn)
	echo "# requests: $all, $most of them in one turn" >&3
	((all > 500 && most < all / 4))
}
claims_come_back() {
	in_ns "$1" nft flush ruleset
	wait_for 120 has_pins "$1" 50
}
has_pins() { (($(in_ns "$1" nft -j list set bridge heddle pinned | grep -o '"comment"' | wc -l) >= $2)); }

# The least of three tries, because a full comparison may fall into one.  That comparison checks every port, so the bound also shows
# that the changed port was repaired without it.
@test "plane: a notification about the bridge checks none of its 50 ports, and a changed port is repaired at once" {
	local i least
	host_with_50_ports
	least=$(for i in 1 2 3; do traced a change_bridge_and_port "$i" | most_in_a_turn; done | sort -n | head -n 1)
	echo "# requests: ${least% *}" >&3
	((${least% *} > 0 && ${least% *} < 50))
}
# Some kernels notify about the bridge whenever a port joins or leaves.  The flush ends all checks that have become due.
change_bridge_and_port() {
	in_ns a ip link set "$BRIDGE" txqueuelen "$1"
	in_ns a bridge link set dev "$(plane_port_of a c1)" learning on
	wait_for 60 does_not_learn c1
	plane a flush
}
does_not_learn() { [[ $(in_ns a bridge -d link show dev "$(plane_port_of a "$1")") == *"learning off"* ]]; }

# ---- adopting existing state ----------------------------------------------------------------

# told_again HOST CONTAINER…: announce the containers one by one, as its engine would after a restart
told_again() {
	local h=$1 c o
	plane_serve "$h"
	for o in $(other_hosts "$h"); do announce_host "$h" "$o"; done
	plane_adopt "$h" "$2"
	for c in "${@:3}"; do announce_endpoint "$h" "$c" b; done
}

@test "plane: a restart loses no packet and leaves correct state unchanged" {
	lab_of_two
	reach_each_other c1 c2
	in_ns c1 ping -q -i 0.002 -c 2500 -W 10 "$(ip4_of c2)" >"$BATS_TEST_TMPDIR/ping" &
	local ping=$!
	plane_stop a
	plane_start a
	told_again a c1 c2
	plane a flush
	plane a complete "$ID"
	plane a sweep
	plane a flush
	# Killed this time.
	plane_kill a
	plane_start a
	told_again a c1 c2
	plane a complete "$ID"
	plane a sweep
	plane a flush
	[[ $(plane_counter a announced) == 0 ]]
	wait $ping
	grep -q ' 0% packet loss' "$BATS_TEST_TMPDIR/ping"
}

@test "plane: unknown entries stay after a restart until all members have answered" {
	lab_of_two
	plane_container_add b c3
	local fdb neighbours
	fdb=$(fdb_entries a) neighbours=$(neighbour_entries a)
	plane_stop a
	plane_start a
	told_again a c1 c2
	plane a flush
	[[ $(fdb_entries a) == "$fdb" && $(neighbour_entries a) == "$neighbours" ]]
	reaches c1 "$(ip4_of c3)"
	plane a complete "$ID"
	plane a flush
	[[ $(fdb_entries a) == $((fdb - 2)) && $(neighbour_entries a) == $((neighbours - 2)) ]]
	reach_each_other c1 c2
	# The same process announces it again: the engine has restarted.
	plane a doubt
	plane a flush
	reach_each_other c1 c2
	plane a complete "$ID"
	plane a flush
	[[ $(neighbour_entries a) == 0 ]]
}

@test "plane: a network that is no longer served is torn down, and third-party objects stay" {
	local port
	lab_of_two
	in_ns a ip link add name hb-other type bridge
	in_ns a ip link add name hv-other type vxlan id 77 dstport 4789 dev eth0
	in_ns a nft add table inet mine
	set_has_elements a heddle_overlay members4
	set_has_elements a heddle_overlay networks
	set_has_elements a heddle masq4
	plane a unserve "$ID"
	not link_exists a "$BRIDGE"
	not link_exists a "$VXLAN"
	not set_has_elements a heddle_overlay members4
	not set_has_elements a heddle_overlay networks
	not set_has_elements a heddle masq4
	[[ $(plane_counter a networks) == 0 ]]
	# A network of the previous process stays while it has containers.
	plane_stop b
	plane_start b
	plane b sweep
	plane b flush
	link_exists b "$VXLAN"
	for port in $(in_ns b ip -json link show master "$BRIDGE" | jq -r '.[].ifname'); do
		[[ $port == "$VXLAN" ]] || in_ns b ip link del "$port"
	done
	plane b sweep
	plane b flush
	not link_exists b "$BRIDGE"
	not set_has_elements b heddle_overlay members4
	link_exists a hb-other
	link_exists a hv-other
	in_ns a nft list table inet mine
}

# fails_in_kernel HOST COMMAND…: fail every netlink request of the data plane until it has responded
fails_in_kernel() {
	local tracer
	strace -qq -p "${PLANE_PID[$1]}" -o /dev/null -e trace=sendto -e inject=sendto:error=ENOMEM 3>&- &
	tracer=$!
	wait_for 30 is_traced "${PLANE_PID[$1]}"
	plane_asked "$@"
	kill "$tracer"
	wait "$tracer" || :
	[[ $reply == error* ]] || fail "$*: $reply"
}

@test "plane: a failed removal of a container or a network is retried" {
	lab_of_two
	in_ns a ip link del "$(plane_port_of a c1)"
	set_has_elements a heddle masq4
	fails_in_kernel a detach "$ID" blue c1
	wait_for 30 not set_has_elements a heddle masq4
	fails_in_kernel b unserve "$ID"
	wait_for 30 not link_exists b "$BRIDGE"
	not link_exists b "$VXLAN"
	wait_for 30 not set_has_elements b heddle_overlay networks
}

@test "plane: a VNI or device name that another tool holds is not taken over" {
	plane_hosts_add a
	in_ns a ip link add name flannel.1 type vxlan id 4096 dstport 4789 dev eth0
	plane_asked a serve "$ID" blue 4096 4789 0 "$GATEWAY_MAC" 02:00:00:00:01:01 pin 10.1.0.0/24,10.1.0.1,10.1.0.2
	[[ $reply == "error 17 "*VNI*4096* ]]
	not link_exists a "$BRIDGE"
	not set_has_elements a heddle_overlay networks
	plane a serve "$ID" blue 4097 4789 0 "$GATEWAY_MAC" 02:00:00:00:01:01 pin 10.1.0.0/24,10.1.0.1,10.1.0.2
	plane a unserve "$ID"
	in_ns a ip link add name "$BRIDGE" type bridge
	plane_asked a serve "$ID" blue 4097 4789 0 "$GATEWAY_MAC" 02:00:00:00:01:01 pin 10.1.0.0/24,10.1.0.1,10.1.0.2
	[[ $reply == "error 17 "*$BRIDGE* ]]
	link_exists a "$BRIDGE"
}

# ---- interrupted creation of the devices ------------------------------------------------------

SERVE=(serve "$ID" blue 4096 4789 0 "$GATEWAY_MAC" 02:00:00:00:01:01 pin '10.1.0.0/24,10.1.0.1,10.1.0.2')

# serve_until REQUEST: a new data plane on a begins to serve the network, and stops after it has sent that many netlink requests
serve_until() {
	local log=$BATS_TEST_TMPDIR/calls-$1 tracer
	plane_stop a
	plane_start a
	: >"$log"
	strace -qq -p "${PLANE_PID[a]}" -o "$log" -e trace=sendto -e "inject=sendto:signal=STOP:when=$1" 3>&- &
	tracer=$!
	wait_for is_traced "${PLANE_PID[a]}"
	echo "${SERVE[*]}" >&"${PLANE_IN[a]}"
	wait_for grep -q 'stopped by SIGSTOP' "$log"
	kill "$tracer"
	wait "$tracer" || :
}

# device_settings NAME…: those of the devices on a that do not depend on when they were created
device_settings() {
	local name
	for name; do
		in_ns a ip -details -json address show dev "$name" | jq '.[0] | { ifalias, group, mtu, master, address,
			up: (.flags | index("UP") != null), addresses: [.addr_info[].local],
			port: (.linkinfo.info_slave_data | { learning, flood, mcast_flood, bcast_flood, neigh_suppress }) }'
		in_ns a sysctl "net.ipv6.conf.$name.addr_gen_mode"
	done
}

# bats test_tags=slow
@test "plane: after a kill at any request, the next data plane completes the bridge and the VXLAN device" {
	local expected request was_complete=
	plane_hosts_add a
	plane a "${SERVE[@]}"
	expected=$(device_settings "$BRIDGE" "$VXLAN")
	for ((request = 1; !was_complete; request++)); do
		plane a unserve "$ID"
		wait_for not link_exists a "$BRIDGE"
		serve_until "$request"
		plane_kill a
		[[ $(in_ns a ip link show up type vxlan) != *"$VXLAN"* ]] || was_complete=1
		plane_start a
		plane a "${SERVE[@]}"
		diff <(echo "$expected") <(device_settings "$BRIDGE" "$VXLAN") || fail "killed after request $request"
	done
}

# assert_keeps_foreign_device NAME TYPE…: whenever another program creates it first, the data plane fails and leaves it unchanged
assert_keeps_foreign_device() {
	local before request
	plane_hosts_add a
	for ((request = 1; ; request++)); do
		serve_until "$request"
		! link_exists a "$1" || break
		in_ns a ip link add name "$1" type "${@:2}"
		before=$(device_settings "$1")
		kill -CONT "${PLANE_PID[a]}"
		plane_reply a
		[[ $reply == 'error 17 '* ]] || fail "created after request $request: $reply"
		diff <(echo "$before") <(device_settings "$1") || fail "created after request $request"
		in_ns a ip link delete "$1"
	done
	((request > 1))
}

@test "plane: a bridge that takes the name at the last moment is neither labelled nor used" {
	assert_keeps_foreign_device "$BRIDGE" bridge
}

@test "plane: a VXLAN device that takes the name at the last moment is neither labelled nor used" {
	assert_keeps_foreign_device "$VXLAN" vxlan id 7 dstport 4789
}

# ---- host changes -----------------------------------------------------------------------------

@test "plane: changes of the host's address and MTU are applied" {
	lab_of_two
	plane a underlay
	[[ $reply == "ok 10.99.0.1 1500" ]]
	in_ns a ip link set dev eth0 mtu 1400
	wait_for 30 mtu_is a 1350
	wait_for 30 routes_have_mtu a 1350
	in_ns a ip link set dev eth0 mtu 1500
	wait_for 30 mtu_is a 1450
	wait_for 30 routes_have_mtu a 1450
	in_ns a ip addr del 10.99.0.1/24 dev eth0
	in_ns a ip addr add 10.99.0.11/24 dev eth0
	wait_for 30 underlay_is a 10.99.0.11
	plane a vtep 10.99.0.11
	plane b peer "$ID" 10.99.0.11
	plane b endpoint "$ID" "$(ip4_of c1)" "$(plane_mac_of c1)" 10.99.0.11
	plane b endpoint "$ID" "$(ip6_of c1)" "$(plane_mac_of c1)" 10.99.0.11
	plane b flush
	will_reach_each_other c1 c2
	[[ $(plane_counter a links) == 0 ]]
}
mtu_is() {
	plane "$1" mtu "$ID"
	[[ $reply == "ok $2" ]]
}
# Both, to 10.1.0.0/24 and to fd01::/64.
routes_have_mtu() {
	[[ $(in_ns "$1" ip route show proto 104) == *" mtu $2 "* && $(in_ns "$1" ip -6 route show proto 104) == *" mtu $2 "* ]]
}

@test "plane: containers whose MTU now exceeds the network's lose no packets" {
	lab_of_two
	plane_container_add a c3
	local on ip
	for h in a b; do plane_serve $h masq,pin 1350; done
	# A port of the new MTU does not make the bridge smaller.
	in_ns a ip link add name small mtu 1350 type veth peer name small1
	in_ns a ip link set dev small master "$BRIDGE"
	for on in 1 0; do
		for h in a b; do
			in_ns $h sysctl -qw net.bridge.bridge-nf-call-iptables=$on net.bridge.bridge-nf-call-ip6tables=$on
		done
		for ip in "$(ip4_of c2)" "$(ip6_of c2)" "$(ip4_of c3)" "$(ip6_of c3)"; do
			in_ns c1 ping -n -c 1 -W 10 -s 5000 "$ip" >/dev/null
		done
		# Packets that the host sends or forwards do not exceed the network's MTU.
		in_ns a ping -n -c 1 -W 10 -M 'do' -s 1322 "$(ip4_of c2)" >/dev/null
		not in_ns a ping -n -c 1 -W 10 -M 'do' -s 1323 "$(ip4_of c2)"
	done
	[[ $(link_json a "$BRIDGE" .mtu) == 1450 ]]
	[[ $(plane_counter a links) == 0 ]]
}
underlay_is() {
	plane_asked "$1" underlay
	[[ $reply == "ok $2 "* ]]
}

# ports_come_and_go N: a hundred at a time, which the kernel deletes with one wait
ports_come_and_go() {
	local i
	for ((i = 0; i < 100; i++)); do
		echo "link add name come$i group 77 master $BRIDGE type veth peer name go$i"
		echo "link set dev come$i up"
	done >"$BATS_TEST_TMPDIR/ports"
	for ((i = 0; i < $1; i += 100)); do
		in_ns a ip -batch "$BATS_TEST_TMPDIR/ports"
		in_ns a ip link del group 77
	done
}
heap_of() { awk '/^Private_Dirty/ { print $2 }' "/proc/${PLANE_PID[$1]}/smaps_rollup"; }

@test "plane: memory does not grow as ports are added and removed" {
	plane_hosts_add a
	plane_network_up
	ports_come_and_go 300
	plane a flush
	local before
	before=$(heap_of a)
	ports_come_and_go 600
	plane a flush
	# Half a kilobyte each would be 300.
	(($(heap_of a) - before < 300)) || fail "from $before kB to $(heap_of a)"
}

@test "plane: 10,000 remote endpoints" {
	plane_hosts_add a
	plane a serve "$ID" blue 4096 4789 0 "$GATEWAY_MAC" 02:00:00:00:01:01 pin 10.64.0.0/16,10.64.0.1,10.64.0.2
	plane a fill "$ID" 10000 10.64.1.0 10.99.0.2
	local begin=${EPOCHREALTIME/./}
	plane a flush
	echo "# 10,000 endpoints into the kernel: $(((${EPOCHREALTIME/./} - begin) / 1000)) ms" >&3
	[[ $(fdb_entries a) == 20000 && $(neighbour_entries a) == 10000 ]]
	# ip gives up if entries come back while it deletes them.
	kill -STOP "${PLANE_PID[a]}"
	in_ns a ip neigh flush dev "$BRIDGE" nud permanent
	kill -CONT "${PLANE_PID[a]}"
	wait_for 30 all_neighbours a
	plane_stop a
	plane_start a
	plane a fill "$ID" 10000 10.64.1.0 10.99.0.2
	begin=${EPOCHREALTIME/./}
	plane a serve "$ID" blue 4096 4789 0 "$GATEWAY_MAC" 02:00:00:00:01:01 pin 10.64.0.0/16,10.64.0.1,10.64.0.2
	plane a complete "$ID"
	plane a flush
	echo "# … compared after a restart: $(((${EPOCHREALTIME/./} - begin) / 1000)) ms" >&3
	[[ $(fdb_entries a) == 20000 ]]
}
all_neighbours() { [[ $(neighbour_entries "$1") == 10000 ]]; }
