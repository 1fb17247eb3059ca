#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# gc-running - a runtime's GC spares running containers that its list omits, as CRI-O's does behind Multus
#
# covers: lib/cni/gc-running.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/cni

setup() {
	lab_setup
	netns_add c1 c2 c3
}
teardown() { lab_teardown; }

# runtime_gc CONF [ID/IFNAME…]: cni_gc, which must succeed
runtime_gc() {
	cni_gc "$@"
	assert_silent
}

has_host_links() { [[ $(host_links | wc -l) == "$1" ]]; }

@test "a running container keeps everything, and those whose namespace is gone or replaced are collected" {
	local config running elements
	config=$(conf parts '.runtimeConfig.portMappings = [{hostPort: 8080, containerPort: 80, protocol: "tcp"}]
		| .tuning.dataDir = $saved' --arg saved "$BATS_TEST_TMPDIR/saved")
	cni_add bridge c1 "$config"
	running=$(with_prev "$config")
	elements=$(nft_elements | sort)
	config=$(jq -c 'del(.runtimeConfig)' <<<"$config")
	cni_add bridge c2 "$config"
	cni_add bridge c3 "$config"
	netns_del c2 c3
	netns_add c3
	wait_for has_host_links 1

	cni GC bridge "$(jq -c '.["cni.dev/valid-attachments"] = null | .["cni.dev/attachments"] = null' <<<"$config")"
	assert_silent
	[[ $(leases) == $'10.76.0.2\nfd00:76::2' ]] || fail "leases: $(leases)"
	[[ $(nft_elements | sort) == "$elements" ]] || fail "elements: $(nft_elements)"
	runtime_gc "$config" other/eth0
	reaches c1 10.76.0.1
	cni CHECK bridge "$running" c1 c1 eth0
	assert_silent

	# The list of heddle gc is complete.
	strict_gc "$config"
	assert_silent
	assert_nothing_left
}

@test "a container whose namespace has lost its path is spared, with a veth pair or a macvlan" {
	local plugin name=c1 held
	in_ns host ip link add wire0 up type veth peer name wire1
	in_ns host ip link set wire1 up
	wait_for is_up host wire0
	for plugin in ptp macvlan; do
		cni_add "$plugin" "$name" "$(conf "$plugin")"
		held=$BATS_TEST_TMPDIR/$name
		touch "$held"
		mount --bind "$(netns_path "$name")" "$held"
		netns_del "$name"
		runtime_gc "$(conf "$plugin")"
		run in_ns "$held" ip link show eth0
		umount "$held"
		[[ $status == 0 ]] || fail "$plugin: $output"
		name=c2
	done
	[[ $(leases | wc -l) == 4 ]] || fail "leases: $(leases)"
}

@test "another project's IPAM plugin gets the running containers in its list" {
	local other=$BATS_TEST_TMPDIR/other config
	mkdir "$other"
	printf '#!/bin/sh\ntee %s/got | %s/host-local\n' "$other" "$PLUGINS" >"$other/host-local"
	chmod +x "$other/host-local"
	config=$(conf bridge)
	CNI_PATH=$other cni_add bridge c1 "$config"
	CNI_PATH=$other runtime_gc "$config" listed/eth0
	jq_true '[.["cni.dev/valid-attachments", "cni.dev/attachments"] | map(.containerID)] == [["listed", "c1"], ["listed", "c1"]]' "$other/got"
	[[ $(leases | wc -l) == 1 ]]
}

@test "a chained plugin spares a running container whose interface is another project's" {
	local config
	pair_add c1 eth0 10.1.0.5/24
	config=$(chained portmap portmap '.runtimeConfig.portMappings = [{hostPort: 8080, containerPort: 80, protocol: "tcp"}]')
	cni_add portmap c1 "$config"
	config=$(jq -c 'del(.prevResult, .runtimeConfig)' <<<"$config")
	runtime_gc "$config"
	[[ $(nft_elements) == *8080* ]]
	netns_del c1
	runtime_gc "$config"
	[[ $(nft_elements) != *8080* ]]
}
