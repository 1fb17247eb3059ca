#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# NetworkPolicies between pods on two nodes of an overlay.  policy.bats covers one node.
#
# covers: kubernetes/policy/{ruleset,pod-policy-model}.* tests/lib/py/policy_chance.py kubernetes/policy/maps.c

# shellcheck disable=SC2154 # tests/lib sets variables
load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# The script starts its own pods and agents.
@test "every packet between pods on two nodes is allowed or dropped according to their policies" {
	local host pod places=()
	cluster_start a b
	network_create a pods '{"ipv6": true, "subnets": [{"subnet": "10.66.0.0/16"}]}'
	network_everywhere pods a b
	for host in a b; do
		overlay_attach "$host" pods hold # a node without containers leaves the network
		places+=(${places:+--} "/proc/${HOST_PIDS[$host]}/ns/net")
		for pod in p1 p2 p3; do
			container_new "$host" "$pod"
			places+=("/proc/${HOST_PIDS[$host]}/root/run/netns/$pod")
		done
	done
	SEEDS=${SEEDS:-$((${#HEDDLE_FULL} > 0 ? 50 : 1))} "$PY_DIR/policy_chance.py" "${PLUGINS%/*}/policy" "$PLUGINS/overlay" /run/heddle/policy.sock \
		"$(plugin_conf a pods overlay '.policy = {socket: "/run/heddle/policy.sock"}')" "${places[@]}"
}
