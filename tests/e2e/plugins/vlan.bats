#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# bats file_tags=kernel
#
# vlan - networks in a VLAN of their bridge: isolation, internal networks, repair and CHECK
#
#	c1 eth0 ── VLAN 100 ── br0 ── VLAN 200 ── eth0 c2
#	                     br0.100  br0.200             host     wan0 203.0.113.1 ---- .2 eth0 outside
#
# covers: lib/kernel/bridge-vlan.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/command

setup() {
	lab_setup
	kernel_has_vlan_filtering || skip "kernel: bridges without VLAN filtering"
	heddle_setup
	netns_add c1 c2
	outside_add_as_router
}
teardown() { lab_teardown; }

create() {
	run_heddle network create "$@"
	assert_ok
}

# attach CONTAINER NETWORK [OPTION…]: sets ip_CONTAINER
attach() {
	heddle_attach "$@"
	printf -v "ip_$1" %s "$(in_ns "$1" ip -j -4 addr show dev eth0 | jq -r '.[0].addr_info[0].local')"
}

detach() {
	run_heddle detach --network "$2" "$1"
	assert_ok
}

# vlans IFNAME: a port's VLANs, as "1 100*"; the star marks the PVID
vlans() {
	in_ns host bridge -j vlan show dev "$1" |
		jq -r '[.[0].vlans[] | "\(.vlan)\(if .vlanEnd then "-\(.vlanEnd)" else "" end)\(if .flags // [] | index("PVID") then "*" else "" end)"] | join(" ")'
}

port_of() { in_ns host ip -j link show type veth | jq -r --arg c " $1 " '.[] | select(.ifalias // "" | contains($c)).ifname'; }

# serve_hello CONTAINER: at port 80
serve_hello() {
	background "$1" socat TCP-LISTEN:80,fork,reuseaddr SYSTEM:'echo hello'
	wait_for_server tcp 80 in_ns "$1"
}

# differs CONF WORD…: CHECK of c1 fails with every WORD
differs() {
	cni CHECK bridge "$1" c1 c1 eth0
	assert_error 100 "${@:2}"
}

doctor() { run_heddle doctor --json; }

# ---- networks ---------------------------------------------------------------------------

@test "VLAN networks are isolated from each other, reach outside, and need no bridge name" {
	create -o vlan=100 a
	create -o vlan=200 b
	attach c1 a
	attach c2 b
	reaches c1 203.0.113.2
	cannot_reach c1 "$ip_c2"
	cannot_reach c2 "$ip_c1"
	in_ns outside ip route add "$ip_c1" via 203.0.113.1
	cannot_reach outside "$ip_c1"
}

@test "an internal network in a VLAN stays internal" {
	create --internal -o vlan=100 a
	netns_add c3
	attach c1 a
	attach c3 a
	reaches c1 "$ip_c3"
	in_ns c1 ip route add default via "$(in_ns host ip -j -4 addr show | jq -r '.[] | select(.ifname | endswith(".100")).addr_info[0].local')"
	cannot_reach c1 203.0.113.2
}

@test "two networks share a bridge, each in its VLAN" {
	create -o vlan=100 -o com.docker.network.bridge.name=br0 a
	run_heddle network create -o vlan=100 -o com.docker.network.bridge.name=br0 again
	[[ $status -eq 1 && $errout == *"same bridge name"* ]] || fail "the VLAN has a network"
	create -o vlan=200 -o com.docker.network.bridge.name=br0 b
	attach c1 a
	attach c2 b
	reaches c1 203.0.113.2
	reaches c2 203.0.113.2
	cannot_reach c1 "$ip_c2"
	doctor
	assert_json 'length == 0'

	detach c1 a
	run_heddle network rm a
	assert_ok
	link_exists host br0 || fail "the bridge went with one of its networks"
	! link_exists host br0.100 || fail "the gateway is left"
	reaches c2 203.0.113.2
}

@test "a port published in a VLAN is reachable from outside, the host and a neighbour" {
	create -o vlan=100 a
	attach c1 a --publish 8080:80
	attach c2 a
	serve_hello c1
	for from in outside host c2; do
		[[ $(read_from "$from" TCP:203.0.113.1:8080) == hello ]] || fail "not from $from"
	done
}

# bats test_tags=br_netfilter
@test "VLAN neighbours reach each other and published ports when FORWARD drops, even with br_netfilter" {
	local on
	in_ns host iptables -P FORWARD DROP
	create -o vlan=100 a
	attach c1 a --publish 8080:80
	attach c2 a
	serve_hello c1
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		reaches c1 "$ip_c2"
		reaches c1 203.0.113.2
		[[ $(read_from c2 TCP:203.0.113.1:8080) == hello ]] || fail "not with $on"
	done
}

# ---- recovery --------------------------------------------------------------------------------

@test "the gateway is restored after its bridge was deleted or its ADD was killed" {
	create -o vlan=100 -o com.docker.network.bridge.name=br0 a
	attach c1 a
	in_ns host ip link del br0
	attach c2 a
	reaches c2 203.0.113.2
	run_heddle repair
	assert_ok
	[[ $out$errout != *'Invalid argument'* ]]
	reaches c1 203.0.113.2
	detach c2 a

	# The state left by an ADD that is killed before it sets the VLAN.
	in_ns host bridge vlan del dev br0 vid 100 self
	in_ns host ip link set br0.100 down
	attach c2 a
	reaches c2 203.0.113.2
}

@test "doctor finds a disconnected gateway, and a bridge without VLAN filtering" {
	create -o vlan=100 -o com.docker.network.bridge.name=br0 a
	attach c1 a
	doctor
	assert_json 'length == 0'
	in_ns host bridge vlan del dev br0 vid 100 self
	doctor
	assert_json 'length == 1 and (.[0].finding | contains("is incomplete"))'
	run_heddle repair
	assert_ok
	reaches c1 203.0.113.2
	in_ns host ip link set br0 type bridge vlan_filtering 0
	doctor
	assert_json 'length == 1 and (.[0].finding | contains("VLAN"))'
	[[ $(jq -r '.[0].fix' <<<"$out") == "heddle repair" ]]
	heddle_ok repair
	doctor
	assert_json 'length == 0'
	reaches c1 203.0.113.2
}

@test "repair does not turn VLAN filtering on for a third-party port, and says how to" {
	create -o vlan=100 -o com.docker.network.bridge.name=br0 a
	attach c1 a
	in_ns host ip link add up0 master br0 type veth peer name up1
	in_ns host ip link set br0 type bridge vlan_filtering 0
	run_heddle repair
	[[ $status == 1 && $out$errout == *"ip link set br0 type bridge vlan_filtering 1"* ]] || fail "repair should say what to do"
	[[ $(link_json host br0 .linkinfo.info_data.vlan_filtering) == 0 ]] || fail "the bridge was changed"
	in_ns host ip link set br0 type bridge vlan_filtering 1
	heddle_ok repair
	reaches c1 203.0.113.2
}

# ---- the plugin ----------------------------------------------------------------------------------

@test "the port has the config's VLANs, and CHECK detects missing ones" {
	local config port
	config=$(conf bridge-l2 '.vlan = 100 | .vlanTrunk = [{id: 5, minID: 10, maxID: 12}, {id: 20}]')
	cni_add bridge c1 "$config"
	port=$(result_host_ifname)
	[[ $(vlans "$port") == "5 10 11 12 20 100*" ]] || fail "VLANs: $(vlans "$port")"
	config=$(with_prev "$config")
	cni CHECK bridge "$config" c1 c1 eth0
	assert_silent
	in_ns host bridge vlan add dev "$port" vid 1 untagged
	differs "$config" "$port is in VLAN 1"
	HEDDLE_STRICT_CHECK='' cni CHECK bridge "$config" c1 c1 eth0
	assert_silent
	in_ns host bridge vlan del dev "$port" vid 1
	in_ns host bridge vlan add dev "$port" vid 200 pvid untagged
	differs "$config" "$port is in VLAN 100 with the wrong tagging"
	in_ns host bridge vlan del dev "$port" vid 100
	differs "$config" "$port is not in VLAN 100"
	cni REPAIR bridge "$config" c1 c1 eth0
	assert_ok
	cni CHECK bridge "$config" c1 c1 eth0
	assert_silent
	in_ns host ip link set layer2 type bridge vlan_filtering 0
	differs "$config" "layer2 does not filter VLANs"
}

@test "only preserveDefaultVlan leaves the port in VLAN 1" {
	cni_add bridge c1 "$(conf bridge-l2 '.vlan = 100 | .preserveDefaultVlan = true')"
	[[ $(vlans "$(result_host_ifname)") == "1 100*" ]]
	cni_add bridge c2 "$(conf bridge-l2 '.vlanTrunk = [{minID: 1, maxID: 4094}]')"
	[[ $(vlans "$(result_host_ifname)") != *'*'* ]]
}

@test "an existing bridge without VLAN filtering is left unchanged, and the error says how to enable it" {
	in_ns host ip link add layer2 type bridge
	cni ADD bridge "$(conf bridge-l2 '.vlan = 100')" c1 c1 eth0
	assert_error 7 "layer2 exists but does not filter VLANs" "ip link set layer2 type bridge vlan_filtering 1"
	in_ns host ip link set layer2 type bridge vlan_filtering 1
	cni_add bridge c1 "$(conf bridge-l2 '.vlan = 100')"
}

@test "traffic stays in its VLAN" {
	cni_add bridge c1 "$(conf bridge-l2 '.vlan = 100')"
	cni_add bridge c2 "$(conf bridge-l2 '.vlan = 200')"
	in_ns c1 ip addr add 10.5.0.1/24 dev eth0
	in_ns c2 ip addr add 10.5.0.2/24 dev eth0
	cannot_reach c1 10.5.0.2
}
