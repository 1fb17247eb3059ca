#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# hand-written-conflists - what doctor and why say about a network that heddle did not create
#
# covers: host/networks/conflist-import.c lib/cni/config-keys.* cli/doctor/network-options.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	netns_add c1 c2
	outside_add
	mkdir -p "$CNI_CONF_DIR"
}
teardown() { lab_teardown; }

# write_lab_network [FILTER]: FILTER edits the entry of the plugin bridge
write_lab_network() {
	jq -n --arg leases "$CACHE_DIR/networks" '{cniVersion: "1.0.0", name: "lab", plugins: [{type: "bridge", isDefaultGateway: true,
		ipMasq: true, ipam: {type: "host-local", dataDir: $leases, subnet: "10.77.0.0/24"}} | '"${1:-.}]}" >"$CNI_CONF_DIR/lab.conflist"
}

@test "doctor checks a network on the default bridge cni0" {
	in_ns host ip route replace default via 203.0.113.2
	write_lab_network
	heddle_attach c1 lab
	heddle_ok doctor
	in_ns host iptables -w -P FORWARD DROP
	cannot_reach c1 203.0.113.2
	run_heddle doctor
	[[ $status == 1 && $out == *FORWARD* ]] || fail "doctor should name the chain"
}

@test "a file that relies on cni0 does not own that bridge" {
	write_lab_network
	heddle_ok network create -o com.docker.network.bridge.name=cni0 mine
	heddle_ok network update -o mtu=1400 mine
	heddle_ok network rm lab
	link_exists host cni0
}

@test "doctor notes a key that differs from a known one only by - or _" {
	write_lab_network '.ipam["ip-range"] = "10.77.0.128/25" | .hairpin_mode = true | .my_remark = 1 | .args = {ip_masq: 1}'
	heddle_ok doctor --json
	assert_json 'map(select(.check == "options") | .finding + .fix) | length == 2
		and any(test("key ip-range .*mean ipRange,")) and any(test("key hairpin_mode .*mean hairpinMode,"))'
	write_lab_network '.ipam = {type: "whereabouts", range_start: "10.77.0.128"}'
	run_heddle doctor --json
	assert_json 'all(.check != "options")'
	write_lab_network '.ipam.ipRange = "10.77.0.128/25"'
	heddle_ok doctor --json
	assert_json 'all(.check != "options")'
	heddle_attach c1 lab
	reaches host 10.77.0.128
}

@test "after a call by hand, doctor does not claim that a result was deleted" {
	write_lab_network
	heddle_attach c2 lab
	cni ADD bridge "$(jq '.plugins[0] + {cniVersion, name}' "$CNI_CONF_DIR/lab.conflist")" c1 c1 eth0
	assert_ok
	age_leases '11 seconds'
	touch -d '11 seconds ago' /run/cni/heddle.attached/"$(stat -Lc %i "$(netns_path host)")"-*
	run_heddle doctor
	[[ $status == 1 && $out == *'c1 eth0 of lab has no cached result'*'called by hand'* ]] || fail "doctor's words"
}

@test "why names the key that a conflist without DNS lacks" {
	write_lab_network
	heddle_attach c1 lab
	heddle_attach c2 lab
	run_heddle why c2 c1:80
	[[ $out == *'lab has no DNS'*'key names'* && $out != *--disable-dns* ]] || fail "why's words"
}
