#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Hosts that differ in NIC MTU, attached LANs and other software, and hosts that change address.
#
# covers: netd/networks/{lan-overlap,network-state}.c netd/node/{seed-resolver,underlay}.* netd/cluster/advertise-address.c

# shellcheck disable=SC2016 # jq programs
load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# together HOST…: form one cluster from running hosts
together() {
	local host
	cluster_found "$1"
	for host in "${@:2}"; do cluster_join "$host" "$1"; done
	settle "$@"
}

mtu_of() { in_container "$1" "$2" cat /sys/class/net/eth0/mtu; }

# packets_pass HOST CONTAINER ADDRESS SIZE, full_packets_pass HOST CONTAINER ADDRESS: unfragmented packets of SIZE, or of the
# container's MTU, pass
packets_pass() { wait_for in_container "$1" "$2" "${PING_ONCE[@]}" -M 'do' -s $(($4 - 28)) "$3"; }
full_packets_pass() { packets_pass "$@" "$(mtu_of "$1" "$2")"; }

# doctor_is_silent_of HOST TEXT
doctor_is_silent_of() { ! doctor_matches "$@"; }

@test "an MTU of 1280 is reported as too small for IPv6, and IPv4 works, also encrypted" {
	local host
	host_start a b
	for host in a b; do on_host "$host" ip link set eth0 mtu 1280; done
	together a b
	run heddle a network create --scope swarm --ipv6 both
	[[ $status -eq 0 && $output == *'IPv6 needs an MTU of 1280, but the MTU 1280 of this host'*'leaves 1230, and containers here get only IPv4'* ]]
	heddle a network create --scope swarm --ipv4=false --ipv6 six
	heddle a network create --scope swarm --ipv6 -o encrypted secret
	network_everywhere secret a b

	for host in a b; do
		overlay_attach "$host" both c1
		overlay_attach "$host" secret c2
		[[ $(container_address "$host" c1 6) == null ]]
	done
	full_packets_pass a c1 "$(container_address b c1 4)"
	will_reach a c2 "$(container_address b c2 4)"
	full_packets_pass b c2 "$(container_address a c2 4)"

	container_new b c3
	run_overlay ADD b six c3
	error_is 7 'network six: IPv6 needs an MTU of 1280'
	doctor_matches b 'network both: IPv6 needs an MTU of 1280.*raise the interface.s MTU to 1330 on all hosts'

	for host in a b; do on_host "$host" ip link set eth0 mtu 1330; done
	wait_for doctor_is_silent_of a 'network both: IPv6'
	wait_for doctor_is_silent_of b 'network both: IPv6'
	overlay_attach a six c4
	run_overlay ADD b six c3
	will_reach a c4 "$(container_address b c3 6)"
}

has_mtu() { [[ $(mtu_of "$1" "$2") == "$3" ]]; }

# packets_are_up_to HOST CONTAINER ADDRESS SIZE: the container's path MTU to ADDRESS is SIZE
packets_are_up_to() { in_container "$1" "$2" ip route get "$3" | grep -q "mtu $4"; }

@test "containers get the smallest MTU of all hosts as hosts join, change and leave" {
	host_start a b c
	on_underlay ip link set a-eth0 mtu 9000
	on_host a ip link set eth0 mtu 9000
	together a b c
	repair_watch a b
	heddle a network create --scope swarm web
	heddle a network create --scope swarm --ipv6 both
	network_everywhere both a b c

	container_attach a c1 --network web --network both
	has_mtu a c1 8950
	container_attach b c1 --network web --network both
	has_mtu b c1 1450
	wait_for has_mtu a c1 1450
	packets_pass a c1 "$(container_address b c1 4)" 1450

	# The first container on its host.
	on_host c ip link set eth0 mtu 1280
	wait_for doctor_matches c 'network both: IPv6'
	container_attach c c1 --network web --network both
	has_mtu c c1 1230
	wait_for has_mtu a c1 1230
	packets_pass a c1 "$(container_address c c1 4)" 1230
	# IPv6 stays enabled where the MTU allows, alongside an IPv4-only host.
	wait_for packets_are_up_to a c1 "$(container_address c c1 4 eth1)" 1230
	packets_pass a c1 "$(container_address c c1 4 eth1)" 1230
	will_reach a c1 "$(container_address b c1 6 eth1)"
	heddle a check c1

	netd_ask c leave '{"force": true}'
	wait_for has_mtu a c1 1450
	netd_ask b leave '{"force": true}'
	wait_for has_mtu a c1 8950
}

# first_subnet HOST NETWORK
first_subnet() { heddle "$1" network inspect "$2" | jq -r '.[0].IPAM.Config[0].Subnet'; }

# knows_lan HOST NETWORK: HOST knows that the network's subnet overlaps a LAN
knows_lan() { netd_ask "$1" network.list | jq_true --arg name "$2" 'any(.networks[]; .name == $name and .lans != [])' >/dev/null; }

lan_answers() { on_host b ping -q -c 1 -W 10 "$1" >/dev/null; }

route_of_b_is() { on_host b ip route get "$1" | grep -q "dev $2"; }

@test "a network leaves the LANs of all hosts alone, and a host that it would cut off refuses it" {
	host_start a b
	on_underlay sh -c 'ip link add lan type bridge; ip link set lan up; ip address add 10.64.0.9/16 dev lan'
	host_plug b eth1
	on_underlay ip link set b-eth1 master lan
	on_host b ip address add 10.64.0.7/16 dev eth1
	together a b
	lan_answers 10.64.0.9

	# Only b is on that LAN; a creates the networks once it has learned of it.
	heddle a network create --scope swarm --subnet 10.64.9.0/24 early
	wait_for knows_lan a early
	heddle a network rm early
	heddle a network create --scope swarm free
	[[ $(first_subnet a free) != 10.64.* ]]
	run heddle a network create --scope swarm --subnet 10.64.0.0/24 taken
	[[ $status -eq 0 && $output == *'10.64.0.0/24 overlaps 10.64.0.0/16, a LAN of node b, which takes no containers'* ]]
	run heddle a network create --scope swarm --subnet 10.64.8.0/24 part
	[[ $status -eq 0 && $output == *'a LAN of node b, which cannot reach hosts in the overlap'* ]]
	# As with a VPN, the route is wider than the subnet.
	on_host b ip route add 10.0.0.0/8 via 10.64.0.9
	network_everywhere part a b

	overlay_attach a taken c1
	container_new b c1
	run_overlay ADD b taken c1
	error_is 7 'network taken: its subnet 10.64.0.0/24 overlaps 10.64.0.0/16, which this host reaches by eth1'
	overlay_attach b free c2
	overlay_attach b part c3
	lan_answers 10.64.0.9
	doctor_matches b 'network taken: .* which this host reaches by eth1'
	doctor_matches a 'network taken: .* a LAN of node b'
	heddle a node ls | grep -q 'b .*no containers of taken: it would hide the LAN 10.64.0.0/16'

	# The LAN goes, and comes back while no container is in the network.
	on_host b ip address delete 10.64.0.7/16 dev eth1
	wait_for doctor_is_silent_of a 'network taken'
	run_overlay ADD b taken c1
	[[ $status -eq 0 ]]
	route_of_b_is 10.64.0.9 hb-
	overlay_detach b taken c1
	on_host b ip address add 10.64.0.7/16 dev eth1
	wait_for route_of_b_is 10.64.0.9 eth1
	lan_answers 10.64.0.9

	overlay_detach a taken c1
	wait_for doctor_matches a 'network taken'
	apply_fix a 'network taken'
	wait_for doctor_is_silent_of b 'network taken'
}

# take_port HOST: another process, $PROGRAM, binds the VXLAN port
take_port() {
	nsenter --target "${HOST_PIDS[$1]}" --net -- setpriv --pdeathsig KILL socat -u UDP-RECV:4789 /dev/null 3>&- &
	PROGRAM=$!
	wait_for_server udp 4789 on_host "$1"
}

vxlan_of() { on_host "$1" ip -o link show type vxlan | awk -F': ' '{ print $2; exit }'; }

# stop_by_fix HOST: stop the process shown by doctor's suggested command
stop_by_fix() {
	local shown
	shown=$(apply_fix "$1" 'which VXLAN needs')
	[[ $shown == *"pid=$PROGRAM,"* ]] || { echo "$shown" >&2; return 1; }
	kill "$PROGRAM"
	wait "$PROGRAM" || :
}

@test "ADD and doctor name a process that holds the VXLAN port, and everything works once it exits" {
	host_start a b
	take_port b
	together a b
	network_create a web
	network_everywhere web a b
	overlay_attach a web c1
	container_new b c1
	run_overlay ADD b web c1
	[[ $status -ne 0 && $output == *'another program of this host has UDP port 4789, which VXLAN needs'* ]]
	doctor_matches b "socat (process $PROGRAM) has UDP port 4789 of this host"
	doctor_is_silent_of a 'has UDP port 4789'
	stop_by_fix b
	doctor_is_silent_of b 'has UDP port 4789'
	run_overlay ADD b web c1
	will_reach b c1 "$(container_address a c1 4)"
}

@test "doctor names a VXLAN device in external mode that holds the port" {
	cluster_start a
	on_host a ip link add other0 up type vxlan external dstport 4789
	heddle a network create --driver overlay --scope swarm web
	container_new a c1
	run heddle a attach --network web c1
	[[ $status -ne 0 && $output == *'has UDP port 4789'* && $output != *'network web: network web'* ]] || fail "$output"
	doctor_matches a 'the VXLAN device other0 has UDP port 4789'
	on_host a ip link delete other0
	heddle a attach --network web c1
	doctor_is_silent_of a 'has UDP port 4789'
}

# bats test_tags=slow
@test "doctor on both hosts reports a process that bound the VXLAN port before netd, until it exits" {
	cluster_start a b
	network_create a web
	network_everywhere web a b
	overlay_attach a web c1
	overlay_attach b web c1
	will_reach b c1 "$(container_address a c1 4)"
	netd_signal b STOP
	on_host b ip link set "$(vxlan_of b)" down
	take_port b
	netd_signal b CONT
	wait_for doctor_matches a 'no packet from containers.*at node b'
	[[ $(finding a 'VXLAN is blocked') == *'heddle doctor on the other host names'*'a program that uses the port.' ]]
	doctor_matches b "socat (process $PROGRAM) has UDP port 4789 of this host"
	stop_by_fix b
	will_reach b c1 "$(container_address a c1 4)"
	wait_for doctor_is_silent_of a 'VXLAN is blocked'
}

# moves_to HOST ADDRESS: change its address while it is unplugged
moves_to() {
	on_host "$1" ip address delete "$(host_ip "$1")/24" dev eth0
	on_host "$1" ip address add "$2/24" dev eth0
}
knows_own_address() { netd_ask "$1" node.list | jq_true --arg at "$2:$NETD_PORT" 'any(.nodes[]; .self and .address == $at)' >/dev/null; }
has_no_connection() { [[ -z $(on_host "$1" ss -Htn state established) ]]; }

@test "after all hosts change address, a new seed reconnects them without a restart" {
	host_start a b
	together a b
	on_underlay ip link set b-eth0 down
	wait_for sees a b dead
	moves_to a 10.99.0.71
	moves_to b 10.99.0.72
	wait_for log_has a 'trying 10.99.0.71'
	wait_for log_has b 'trying 10.99.0.72'
	# No member has answered there yet.
	knows_own_address a "$(host_ip a)"
	on_underlay ip link set b-eth0 up
	netd_configure a 'seeds = 10.99.0.72'
	netd_signal a HUP
	wait_for knows_own_address a 10.99.0.71
	wait_for knows_own_address b 10.99.0.72
	wait_for all_see_all a b
}

# bats test_tags=slow
@test "a host that moves after its seed has answered sends the seed its new address" {
	host_start a b
	together a b
	on_underlay ip link set b-eth0 down
	wait_for sees a b dead
	wait_for sees b a dead
	moves_to a 10.99.0.71
	moves_to b 10.99.0.72
	wait_for log_has a 'trying 10.99.0.71'
	wait_for log_has b 'trying 10.99.0.72'
	# Without UDP a gets no answer to its probes, so it joins with its old address.
	on_host b nft "add table ip cut; add chain ip cut in { type filter hook input priority 0; }; add rule ip cut in udp dport $NETD_PORT drop"
	on_underlay ip link set b-eth0 up
	netd_configure a 'seeds = 10.99.0.72'
	netd_signal a HUP
	wait_for not sees b a dead
	# The join's connection would carry the new address too.
	on_underlay ip link set b-eth0 down
	on_host b nft delete table ip cut
	wait_for has_no_connection a
	wait_for has_no_connection b
	on_underlay ip link set b-eth0 up
	wait_for knows_own_address a 10.99.0.71
	wait_for knows_own_address b 10.99.0.72
	wait_for all_see_all a b
}

@test "a host that missed a key rotation and the others' move gets the key from its seed" {
	host_start a b
	together a b
	netd_stop b
	wait_for sees a b dead
	for step in add use remove; do netd_ask a key.rotate "{\"step\": \"$step\"}"; done
	netd_stop a
	moves_to a 10.99.0.71
	netd_configure a 'advertise = 10.99.0.71'
	netd_start a
	netd_configure b 'seeds = 10.99.0.71'
	netd_start b
	wait_for all_see_all a b
}
