#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What the command says on Linux 5.10, which has no nftables tables with an owner.  tests/system/kernel/oldest runs this.

# shellcheck disable=SC2016,SC2154 # jq programs; capture sets $out
load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	netns_add c1
	netns_add c2
	in_ns host "${HEDDLE_CMD[@]}" network create --ipv6 n >/dev/null
	for c in c1 c2; do
		in_ns host "${HEDDLE_CMD[@]}" attach --name $c --network n "$(netns_path $c)" >/dev/null
	done
}
teardown() { lab_teardown; }

@test "doctor names the missing feature, blames no container, and still finds a real fault" {
	run_heddle doctor --json
	assert_json 'map([.check, .severity]) == [["kernel", "warning"], ["ways", "note"]]'
	assert_json '.[1].finding | endswith("this kernel cannot trace packets")'
	assert_json '.[0].finding | contains("tables with an owner (Linux 5.13)")'
	in_ns host sysctl -qw net.ipv4.ip_forward=0
	run_heddle doctor --json
	assert_json 'map(.check) == ["kernel", "forwarding"]'
}

@test "why names the missing feature, and leaves no table" {
	local before
	before=$(in_ns host nft list tables)
	background c2 socat TCP-LISTEN:80,fork /dev/null
	wait_for_server tcp 80 in_ns c2
	run_heddle why c1 "$(in_ns c2 ip -j -4 address show eth0 | jq -r '.[0].addr_info[0].local'):80"
	[[ $out$errout == *"tables with an owner (Linux 5.13)"* ]] || fail "why said: $out$errout"
	[[ $(in_ns host nft list tables) == "$before" ]]
}
