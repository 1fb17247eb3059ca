#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The same cluster without an overlay: each node has its podCIDR, and routes to the others.

load pods

@test "with network: routes all nodes and pods reach each other, without a tunnel" {
	local n
	kubectl -n heddle patch configmap heddle --type merge -p '{"data": {"network": "routes"}}' >/dev/null
	kubectl -n heddle delete pods -l app=heddle
	for n in n1 n2 n3; do on "$n" rm /etc/cni/net.d/10-heddle.conflist; done
	reboot n1 n2 n3
	wait_for 300 all_reach || { matrix; dump_pods; }
	addresses_differ
	for n in n1 n2 n3; do
		[[ $(heddle_in_pod "$n" netd status --json | jq -r .cluster.phase) == none ]]
		[[ -z $(net "$n" ip -o link show type vxlan) ]]
		(($(net "$n" ip route show proto 105 | wc -l) == 2))
	done
}

@test "a routed pod's hostPort and policy are right again after a flush of its node's ruleset" {
	survives_flush
}
