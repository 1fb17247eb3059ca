#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# netd's data plane on Linux 5.10: the VXLAN filter for kernels before 5.19, and what it reports as missing.
# tests/system/kernel/oldest runs this.

load ../../lib/plane
load ../../lib/plane-services

setup() { lab_setup; }
teardown() { lab_teardown; }

received() { grep -q "$1" "$BATS_TEST_TMPDIR/received"; }
dropped() { in_ns a nft list chain inet heddle_overlay "$1" | grep -oP 'packets \K[1-9]\d*'; }
logged() { grep -qF "$2" "$BATS_TEST_TMPDIR/plane-$1/log"; }

# inject NAMESPACE IFNAME NEXT-MAC FROM TEXT [fragments]: a VXLAN packet to host a, with a datagram for c1
inject() {
	"$PY_DIR/vxlan.py" "$(netns_path "$1")" "$2" "$3" "$4" 10.99.0.1 4096 "$(plane_mac_of c1)" 10.1.0.77 "$(ip4_of c1)" "${@:5}"
}

@test "VXLAN from a non-member, or with a member's address from a container, is dropped, also in fragments" {
	local a_mac
	plane_hosts_add a b
	plane_network_up pin
	plane_container_add a c1
	netns_add guest
	in_ns a ip link add name guest0 type veth peer name eth0 netns "$(netns_name guest)"
	in_ns a ip address add 172.30.0.1/24 dev guest0
	in_ns a ip link set dev guest0 up
	in_ns guest ip link set dev eth0 up
	background c1 socat -u UDP4-RECV:9 "OPEN:$BATS_TEST_TMPDIR/received,creat,append"
	wait_for_server udp 9 in_ns c1
	a_mac=$(link_json a eth0 .address)

	inject wire w0 "$a_mac" 10.99.0.254 stranger
	inject guest eth0 "$(link_json a guest0 .address)" 10.99.0.2 forged
	inject guest eth0 "$(link_json a guest0 .address)" 10.99.0.2 forged fragments
	inject wire w0 "$a_mac" 10.99.0.2 whole
	inject wire w0 "$a_mac" 10.99.0.2 reassembled fragments
	wait_for 30 received whole
	wait_for 30 received reassembled
	! received 'stranger\|forged' || fail "c1 received: $(<"$BATS_TEST_TMPDIR/received")"
	[[ $(dropped prerouting) == 2 && $(dropped received) == 1 ]]
}

@test "ports that cannot be locked and VIPs without a protocol do not count as changed" {
	plane_hosts_add a
	plane_network_up
	plane_task a c1
	plane_service
	logged a "lacks locked bridge ports (Linux 5.18)"
	# Each of these starts a comparison of all ports, or of all VIPs.
	in_ns a ip link set dev "$(plane_port_of a c1)" type bridge_slave learning on
	wait_for 30 counter_is_above a ports 0
	in_ns a ip route del table local "$VIP4"
	wait_for 30 balances_above a addresses 0
	in_ns a ip link del dev "$VXLAN"
	wait_for 30 counter_is_above a links 0
	plane a flush
	[[ $(plane_counter a ports) == 1 && $(balances a addresses) == 1 ]]
}

@test "a published port of a service names the missing egress hook, and the VIP works" {
	plane_hosts_add a b
	plane_network_up
	nodes_up
	plane_task a c1
	plane_task b c2
	plane_service
	# shellcheck disable=SC2046 # a word for each task
	plane a service "$SERVICE" "$ID" "$VIP4,$VIP6" "$(host_addresses_of a)" tcp/8080:80 $(task_args_of a)
	wait_for 30 logged a "lacks the netdev egress hook of nftables (Linux 5.16)"
	[[ $(tasks_reached a "$VIP4" 25) == "c1 c2" ]]
}
