#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# multus - the requests that Multus makes for a pod's additional networks, and the results of Whereabouts and other plugins
#
# covers: ipam/{requested-ips,delegate}.* lib/cni/result.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/cni

setup() {
	lab_setup
	netns_add c1
	in_ns host ip link add wire0 up type veth peer name wire1
	in_ns host ip link set wire1 up
	wait_for is_up host wire0
}
teardown() { lab_teardown; }

addresses() { in_ns c1 ip -j address show dev "$1" scope global | jq -r '[.[0].addr_info[] | select(.local) | "\(.local)/\(.prefixlen)"] | join(" ")'; }

@test "host-local: an address that is given in several ways is one request" {
	local config
	config=$(conf macvlan '.runtimeConfig.ips = ["10.72.0.120/24", "fd00:72::20/64"] | .args.cni.ips = ["10.72.0.120"]')
	CNI_ARGS='IgnoreUnknown=true;IP=10.72.0.120/24,fd00:72:0::20/64' cni ADD macvlan "$config" c1 c1 net1
	assert_ok
	[[ $(addresses net1) == '10.72.0.120/24 fd00:72::20/64' ]]
	CNI_ARGS='IP=10.72.0.122' cni ADD macvlan "$(conf macvlan '.runtimeConfig.ips = ["10.72.0.121/24"]')" c1 c1 net2
	assert_error 7 'only one address'
}

@test "static: a repeated address is assigned once, with its gateway, and the runtime's addresses replace the others" {
	local static='.ipam = {type: "static", addresses: [{address: "10.72.0.5/24", gateway: "10.72.0.1"}]}'
	CNI_ARGS='IP=10.72.0.5/24' cni ADD macvlan "$(conf macvlan "$static")" c1 c1 net1
	assert_ok
	assert_json '.ips == [{interface: 0, address: "10.72.0.5/24", gateway: "10.72.0.1"}]'
	CNI_ARGS='IP=10.72.0.6/24' cni ADD macvlan "$(conf macvlan "$static"' | .runtimeConfig.ips = ["10.72.0.7/24", "10.72.0.7/24"]')" c1 c1 net2
	assert_ok
	[[ $(addresses net2) == 10.72.0.7/24 ]]
}

@test "a dual-stack result of Whereabouts, with its one gateway in both entries, attaches both addresses" {
	local config
	cat >"$BATS_TEST_TMPDIR/whereabouts" <<-'END'
		#!/bin/sh
		[ "$CNI_COMMAND" != ADD ] || echo '{"cniVersion": "1.0.0", "routes": [{"dst": "0.0.0.0/0"}], "ips": [
			{"address": "10.72.0.9/24", "gateway": "10.72.0.1"}, {"address": "fd00:72::9/64", "gateway": "10.72.0.1"}]}'
	END
	chmod +x "$BATS_TEST_TMPDIR/whereabouts"
	config=$(conf macvlan '.ipam = {type: "whereabouts"}')
	CNI_PATH=$BATS_TEST_TMPDIR cni ADD macvlan "$config" c1 c1 net1
	assert_ok
	assert_json '[.ips[].gateway] == ["10.72.0.1", null]'
	[[ $(addresses net1) == '10.72.0.9/24 fd00:72::9/64' && $(in_ns c1 ip route show default) == 'default via 10.72.0.1 '* ]]
	CNI_PATH=$BATS_TEST_TMPDIR cni CHECK macvlan "$(with_prev "$config")" c1 c1 net1
	assert_silent
}

@test "sbr accepts a prevResult with an index out of range and a gateway of the other family" {
	pair_add c1 net1 10.2.0.5/24 fd00:2::5/64
	prev=$(jq -c '.ips[].gateway = "10.2.0.1" | .ips[0].interface = 7 | .ips[1].interface = -1' <<<"$prev")
	cni ADD sbr "$(chained sbr sbr)" c1 c1 net1
	assert_ok
	[[ $(in_ns c1 ip rule) == *'from 10.2.0.5 '* && $(in_ns c1 ip -6 rule) == *'from fd00:2::5 '* ]]
}

@test "a gateway of the other family in a config is an error" {
	cni ADD macvlan "$(conf macvlan '.ipam.routes = [{dst: "::/0", gw: "10.72.0.1"}]')" c1 c1 net1
	assert_error 7 'ipam.routes[0]' 'different address families'
	cni ADD macvlan "$(conf macvlan '.ipam.ranges[1][0].gateway = "10.72.0.1"')" c1 c1 net1
	assert_error 7 gateway
}
