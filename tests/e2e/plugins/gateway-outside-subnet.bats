#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# host-local with a gateway outside the subnet: a router on the bridge, or an address that the host takes
#
#	c1 eth0 ---- bridge     host     wan0 203.0.113.1 ---- .2 eth0 outside
#
# covers: plugins/common/lan-gateway.* ipam/range.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell; variables of tests/lib

load ../../lib/cni

setup() {
	lab_setup
	netns_add c1
	outside_add
}
teardown() { lab_teardown; }

# with_gateway PLUGIN SUBNET GATEWAY [FILTER]: a config whose default route leads to GATEWAY
with_gateway() {
	conf "$1" '{cniVersion, name, type, bridge: "lan0", ipam: (.ipam | {type, dataDir, $subnet, $gateway})}
		| .ipam.routes = if $gateway | contains(":") then [{dst: "::/0"}]
			else [{dst: "\($gateway)/32", gw: "0.0.0.0", scope: 253}, {dst: "0.0.0.0/0"}] end
		| '"${4:-.}" --arg subnet "$2" --arg gateway "$3"
}

# Makes outside a router at 192.0.2.1 and fe80::1 on the host's bridge lan0.
bridge_the_lan() {
	in_ns host ip address flush dev wan0
	in_ns host ip link add lan0 up type bridge
	in_ns host ip link set wan0 master lan0
	in_ns outside ip address add 192.0.2.1/32 dev eth0
	in_ns outside ip address add fe80::1/64 dev eth0 nodad
	in_ns outside ip route add 198.51.100.0/28 dev eth0
	in_ns outside ip route add 2001:db8:1::/64 dev eth0
}

# attaches_and_reaches CONF ADDRESS: without a warning; CHECK and DEL succeed too
attaches_and_reaches() {
	local config
	cni_add bridge c1 "$1"
	[[ -z $errout ]]
	config=$(with_prev "$1")
	reaches c1 "$2"
	cni CHECK bridge "$config" c1 c1 eth0
	assert_silent
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
}

@test "a container gets out through a router outside its subnet, in both families" {
	bridge_the_lan
	attaches_and_reaches "$(with_gateway bridge 198.51.100.0/28 192.0.2.1)" 203.0.113.2
	attaches_and_reaches "$(with_gateway bridge 2001:db8:1::/64 fe80::1)" 2001:db8::2
}

@test "with isGateway the bridge gets that address, without a warning if the LAN has fe80::1 on another link" {
	in_ns host ip route add default via 203.0.113.2
	in_ns host ip route add default via fe80::1 dev wan0
	cni_add bridge c1 "$(with_gateway bridge 2001:db8:1::/64 fe80::1 '.isGateway = true')"
	[[ -z $errout ]]
	reaches c1 fe80::1%eth0

	netns_add c2
	cni_add bridge c2 "$(with_gateway bridge 198.51.100.0/28 192.0.2.1 '.isGateway = true')"
	[[ -z $errout ]]
	# As with upstream, the host has no route to a subnet in which it has no address.
	in_ns host ip route add 198.51.100.0/28 dev lan0
	reaches c2 192.0.2.1
}

# warns_and_loses_neighbour PLUGIN SUBNET GATEWAY: the advised steps bring the neighbour back
warns_and_loses_neighbour() {
	local config
	config=$(with_gateway "$@" '.isGateway = true | del(.ipam.routes)')
	cni_add "$1" c1 "$config"
	[[ $errout == "$1: the gateway $3 is an address of the LAN on wan0: "*'stop them, and then delete that address '* ]]
	[[ $(in_ns host ip route get "$3") == local* ]]

	cni DEL "$1" "$config" c1 c1 eth0
	[[ $1 == ptp ]] || in_ns host ip address del "$3/${2#*/}" dev lan0
	[[ $(in_ns host ip route get "$3") == *'dev wan0'* ]]
	reaches host "$3"
}

@test "bridge warns if it takes an IPv4 address of the LAN" { warns_and_loses_neighbour bridge 198.51.100.0/28 203.0.113.2; }

@test "bridge warns if it takes an IPv6 address of the LAN" { warns_and_loses_neighbour bridge 2001:db8:1::/64 2001:db8::2; }

@test "ptp warns if it takes an address of the LAN" { warns_and_loses_neighbour ptp 198.51.100.0/28 203.0.113.2; }

@test "bridge warns if it takes the link-local address of the host's router on that bridge" {
	bridge_the_lan
	in_ns host ip route add default via fe80::1 dev lan0
	cni_add bridge c1 "$(with_gateway bridge 2001:db8:1::/64 fe80::1 '.isGateway = true')"
	[[ $errout == 'bridge: the gateway fe80::1 is an address of the LAN on lan0: '* ]]
}
