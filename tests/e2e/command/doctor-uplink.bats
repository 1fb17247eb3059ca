#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle doctor on a host that loses its own connectivity to a container's interface or subnet
#
# covers: cli/doctor/network-managers.c

# shellcheck disable=SC2016,SC2154 # jq programs; the library sets them
load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	netns_add c1
	outside_add
	heddle_ok network create --subnet 10.48.0.0/20 app
	heddle_attach c1 app --ip 10.48.0.2
}
teardown() { lab_teardown; }

@test "doctor names a network manager's address and default route on a container's port" {
	local port
	port=$(in_ns host ip -j link show type bridge_slave | jq -r '.[].ifname // empty')
	in_ns host ip address add 169.254.7.7/16 dev "$port"
	heddle_ok doctor
	[[ $out == *"$port"*169.254.0.0/16*NetworkInterfaceBlacklist* ]] || fail "there should be a note"
	in_ns host ip route prepend default dev "$port"
	run_heddle doctor --json
	assert_json 'any(.check == "network-managers" and .severity == "warning" and (.finding | contains($port)))' --arg port "$port"
	heddle_ok detach c1
	heddle_attach c1 app
	heddle_ok doctor
	[[ $out != *ConnMan* ]]
}
