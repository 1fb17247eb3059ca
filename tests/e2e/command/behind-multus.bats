#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# doctor and repair with a pod behind Multus: the runtime caches Multus's result, and Multus keeps heddle's elsewhere.
#
# covers: host/repair/cache-rebuild.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	netns_add c1
	heddle_ok network create --subnet 10.61.0.0/24 n
	cni ADD bridge "$(jq -c '{cniVersion, name} + .plugins[0]' "$CNI_CONF_DIR/zz-heddle-n.conflist")" c1 c1 eth0
	assert_ok
	RESULT=$out
	age_leases '11 seconds'
	mkdir -p "$CACHE_DIR/results"
}
teardown() { lab_teardown; }

# cache_runtime_result TYPE CONTAINER: what libcni writes after the ADD of a network with that one plugin
cache_runtime_result() {
	jq -cn --arg type "$1" --arg id "$2" --arg netns "$(netns_path c1)" --argjson result "$RESULT" '{kind: "cniCacheV1",
		containerId: $id, ifName: "eth0", networkName: "front", netns: $netns, result: $result,
		config: ({cniVersion: "1.0.0", name: "front", plugins: [{type: $type}]} | tojson | @base64)}' >"$CACHE_DIR/results/front-$2-eth0"
}

is_reported_deleted() {
	run_heddle doctor
	[[ $out == *'c1 eth0 of n has no cached result'* ]]
}

@test "doctor misses no cached result of a pod behind Multus, but that of any other container" {
	local type
	for type in multus multus-shim; do
		cache_runtime_result "$type" c1
		heddle_ok doctor --json
		assert_json '. == []'
	done
	cache_runtime_result loopback c1
	cache_runtime_result multus other
	is_reported_deleted
}

@test "repair caches no result of a pod behind Multus for which CRI-O's GC would send DEL" {
	cache_runtime_result multus c1
	edit_network n 'del(.disableGC)'
	heddle_ok repair
	[[ ! -e $CACHE_DIR/results/n-c1-eth0 ]] || fail "libcni would detach the pod"

	# With disableGC the result is harmless, and lets repair restore the pod's rules.
	edit_network n '.disableGC = true'
	heddle_ok repair
	[[ -e $CACHE_DIR/results/n-c1-eth0 ]]
}
