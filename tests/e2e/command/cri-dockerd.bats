#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# cri-dockerd - ps, doctor, repair and gc with pods whose results are cached as cri-dockerd does it
#
# covers: host/attachments/cri-dockerd-cache.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command

# The conflist names no bridge, like that of the Kubernetes overlay.
setup() {
	lab_setup
	heddle_setup
	netns_add pod
	outside_add
	mkdir -p "$CNI_CONF_DIR" "$CACHE_DIR/cache/results"
	jq -n --arg dir "$CACHE_DIR/networks" '{cniVersion: "1.0.0", name: "k8s", plugins: [
		{type: "bridge", isDefaultGateway: true, ipMasq: true, ipam: {type: "host-local", subnet: "10.244.0.0/30", dataDir: $dir}},
		{type: "portmap", capabilities: {portMappings: true}}, {type: "firewall"}]}' >"$CNI_CONF_DIR/1-k8s.conflist"
	background pod socat TCP-LISTEN:80,fork,reuseaddr 'SYSTEM:echo hello'
	POD=$!
	wait_for_server tcp 80 in_ns pod
	add c1 "/proc/$POD/ns/net"
	assert_ok
	ENTRY=$CACHE_DIR/cache/results/k8s-c1-eth0
	jq 'del(.netns)' "$CACHE_DIR/results/k8s-c1-eth0" >"$ENTRY"
	rm -r "$CACHE_DIR/results"
	age_leases
}
teardown() { lab_teardown; }

# add ID NETNS
add() {
	capture in_ns host env CNI_PATH="$PLUGINS" CNI_ARGS='IgnoreUnknown=1;K8S_POD_NAME=web' "$PY_DIR/run_conflist.py" ADD \
		"$CNI_CONF_DIR/1-k8s.conflist" "$CACHE_DIR" "$1" "$2" 8080
}

port_answers() { [[ $(in_ns outside socat -u TCP:203.0.113.1:8080,connect-timeout=2 -) == hello ]]; }
has_lease() { [[ -e $CACHE_DIR/networks/k8s/10.244.0.2 ]]; }
host_veth() { jq -r '.result.interfaces[1].name' "$ENTRY"; }
describe_cache() { find "$CACHE_DIR/cache" -printf '%p %i %T@\n'; }

@test "a pod is listed, repaired and spared, and cri-dockerd's directory stays as it is" {
	local before
	before=$(describe_cache)
	heddle_ok ps
	[[ $out == *web*8080* ]] || fail "the pod's name and port are missing"
	run_heddle doctor
	[[ $out != *'no cached result'* ]] || fail "its result is cached"
	in_ns host nft flush ruleset
	heddle_ok repair
	wait_for port_answers
	[[ ! -e $CACHE_DIR/results/k8s-c1-eth0 ]]
	heddle_ok gc
	has_lease
	port_answers

	in_ns host ip link delete "$(host_veth)"
	heddle_ok gc
	has_lease
	[[ $(describe_cache) == "$before" ]]
}

@test "an entry whose PID is another process's is not repaired, and gc frees the address that a failed ADD asks for" {
	netns_add other next
	background other socat TCP-LISTEN:80 -
	jq --arg path "/proc/$!/ns/net" '(.result.interfaces[] | select(.sandbox)).sandbox = $path' "$ENTRY" >"$BATS_TEST_TMPDIR/entry"
	wait_for_server tcp 80 in_ns other
	add c2 "$(netns_path next)"
	[[ $errout == *'no IP addresses available in range set'*'remove containers or widen the range'* ]] || fail "the pod is alive"

	cp "$BATS_TEST_TMPDIR/entry" "$ENTRY"
	kill_and_wait "$POD"
	ip netns delete "$(netns_name pod)"
	wait_for not in_ns host ip link show "$(host_veth)"
	heddle_ok repair
	not in_ns other ip link show eth0
	add c2 "$(netns_path next)"
	[[ $errout == *'no IP addresses available in range set'*'run heddle gc'* ]] || fail "the pod is gone"

	heddle_ok gc
	not has_lease
	cmp "$BATS_TEST_TMPDIR/entry" "$ENTRY"
	heddle_ok ps
	[[ $out != *web* ]] || fail "the stale entry is listed"
	add c2 "$(netns_path next)"
	assert_ok
}

@test "a rebuilt result names the veth's bridge, and yields to cri-dockerd's" {
	mv "$ENTRY" "$BATS_TEST_TMPDIR/entry"
	heddle_ok repair
	jq_true '.result.interfaces[0].name == "cni0"' "$CACHE_DIR/results/k8s-c1-eth0"

	mv "$BATS_TEST_TMPDIR/entry" "$ENTRY"
	heddle_ok ps
	[[ $(grep -c 10.244.0.2 <<<"$out") == 1 && $out == *web* ]] || fail "the pod should be listed once, by its name"
}
