#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# check - bridge's CHECK compares the live state with the ADD result: each kind of drift is provoked, detected and named
# in the error details
#
# covers: plugins/bridge.c plugins/bridge/* plugins/common/iface-plugin.* lib/interface/{iface,veth}.* conf-examples/bridge*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/cni

setup() {
	lab_setup
	netns_add c1
}
teardown() { lab_teardown; }

# attach EXAMPLE [FILTER]: ADD, and a CHECK that must pass; sets $config, $result and $port
attach() {
	config=$(conf "$@")
	cni ADD bridge "$config" id c1 eth0
	assert_ok
	result=$out
	port=$(result_host_ifname)
	config=$(with_prev "$config")
	check
	assert_silent
}

check() { cni CHECK bridge "$config" id c1 eth0; }

# assert_differs WORD…: CHECK fails and names the difference
assert_differs() {
	check
	((status != 0)) || fail "CHECK should have noticed: $*"
	assert_error 100
	assert_details "$@"
}

address() { jq -r --argjson i "$1" '.ips[$i].address' <<<"$result"; }

@test "CHECK passes after an ADD of any example" {
	local example
	for example in bridge bridge-dual-stack bridge-l2 bridge-internal bridge-macspoofchk bridge-static; do
		attach "$example"
		cni DEL bridge "$config" id c1 eth0
		assert_silent
	done
}

@test "detects a removed IPv4 address" {
	attach bridge-dual-stack
	in_ns c1 ip addr del "$(address 0)" dev eth0
	assert_differs "$(address 0)" eth0
}

@test "detects a removed IPv6 address" {
	attach bridge-dual-stack
	in_ns c1 ip addr del "$(address 1)" dev eth0
	assert_differs "$(address 1)" eth0
}

@test "detects a removed route of either family" {
	attach bridge-dual-stack
	in_ns c1 ip route del default
	assert_differs 0.0.0.0/0
	in_ns c1 ip route add default via 10.66.0.1
	check
	assert_silent
	in_ns c1 ip -6 route del default
	assert_differs ::/0
}

@test "detects a route with a changed next hop" {
	attach bridge
	in_ns c1 ip route replace default via 192.168.1.250
	assert_differs 0.0.0.0/0 192.168.1.1
}

@test "detects that the container's interface is down" {
	attach bridge-l2
	in_ns c1 ip link set eth0 down
	assert_differs eth0 down
}

@test "detects a deleted or renamed container interface" {
	attach bridge
	in_ns c1 ip link set eth0 down
	in_ns c1 ip link set eth0 name eth9
	assert_differs eth0
	in_ns c1 ip link del eth9
	assert_differs eth0
}

@test "detects a changed container MAC" {
	attach bridge
	in_ns c1 ip link set eth0 address 02:00:00:00:00:55
	assert_differs eth0 02:00:00:00:00:55 "$(jq -r '.interfaces[2].mac' <<<"$result")"
}

@test "detects a host veth that is off its bridge or on another" {
	attach bridge-l2
	in_ns host ip link set "$port" nomaster
	assert_differs "$port" layer2
	in_ns host ip link add other0 type bridge
	in_ns host ip link set "$port" master other0
	assert_differs "$port" layer2
}

@test "detects that the host veth is down" {
	attach bridge-l2
	in_ns host ip link set "$port" down
	assert_differs "$port" down
}

@test "detects a host veth with a different peer" {
	attach bridge-l2
	in_ns host ip link del "$port"
	in_ns host ip link add "$port" type veth peer name peer0
	in_ns host ip link set "$port" master layer2 up
	assert_differs eth0
}

@test "detects a bridge that was deleted or replaced by another link type" {
	attach bridge-l2
	in_ns host ip link del layer2
	assert_differs layer2
	in_ns host ip link add layer2 type veth peer name peer0
	assert_differs layer2 bridge
}

@test "detects a gateway address missing from the bridge" {
	attach bridge
	in_ns host ip addr del 192.168.1.1/24 dev lows0
	assert_differs lows0 192.168.1.1
}

@test "detects changed hairpin and isolation flags on the port" {
	attach bridge-l2 '.hairpinMode = true | .portIsolation = true'
	in_ns host ip link set "$port" type bridge_slave hairpin off
	assert_differs "$port" hairpin
	in_ns host ip link set "$port" type bridge_slave hairpin on isolated off
	assert_differs "$port" isolat
}

@test "detects that the bridge is no longer promiscuous" {
	attach bridge-l2 '.promiscMode = true'
	in_ns host ip link set layer2 promisc off
	assert_differs layer2 promisc
}

# flush_elements FAMILY: flush every set and map of that nftables family
flush_elements() {
	in_ns host nft -j list ruleset |
		jq -r --arg family "$1" '.nftables[] | to_entries[0] | select(.key == "set" or .key == "map")
			| select(.value.family == $family)
			| "flush \(.key) \(.value.family) \(.value.table) \(.value.name)"' |
		in_ns host nft -f -
}

@test "detects flushed masquerading elements" {
	attach bridge
	in_ns host nft -j list tables | jq_true '[.nftables[].table? // empty] | length > 0'
	flush_elements inet
	assert_differs "$(address 0 | sed 's|/.*||')" masq
}

@test "detects a flushed ruleset" {
	attach bridge
	in_ns host nft flush ruleset
	assert_differs masq
}

@test "detects flushed macspoofchk elements" {
	attach bridge-macspoofchk
	flush_elements bridge
	assert_differs "$port" allowed_mac
}

@test "detects a lease that is missing or belongs to another container" {
	local lease
	attach bridge
	lease=$LEASES/lows-network/$(address 0 | sed 's|/.*||')
	printf 'other\r\neth0' >"$lease"
	check
	((status != 0)) || fail "CHECK should have noticed the lease of another"
	rm "$lease"
	check
	((status != 0)) || fail "CHECK should have noticed the missing lease"
	[[ $out == *"${lease##*/}"* ]] || fail "the address should be named"
}

@test "all differences are named, not only the first" {
	attach bridge
	in_ns c1 ip addr del "$(address 0)" dev eth0
	in_ns host ip link set "$port" nomaster
	in_ns host nft flush ruleset
	assert_differs "$(address 0)" "$port" masq
}

@test "ignores addresses and routes added by other programs" {
	attach bridge
	in_ns c1 ip addr add 10.99.0.1/24 dev eth0
	in_ns c1 ip route add 10.98.0.0/16 via 192.168.1.1
	in_ns c1 ip link set eth0 mtu 1300
	in_ns host ip addr add 10.97.0.1/24 dev lows0
	check
	assert_silent
}

@test "a bridge without IPAM is checked like the others" {
	attach bridge-l2
	in_ns c1 ip link del eth0
	assert_differs eth0
}
