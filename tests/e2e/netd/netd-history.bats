#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Clusters with a history: nodes that have left, and many removed networks.
#
# covers: netd/cluster/{join-methods.c,ledger-limits.*,owned-ranges-json.c} overlay/blocks/grant-evidence.*

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# churn HOST COUNT: create and remove so many networks with two subnets each
churn() { on_host "$1" "$TOP_DIR/tests/lib/py/network_churn.py" "$2" 10.21.0.0/24 fd00:21::/64; }

@test "a leave that cannot hand over its ranges warns; the error and doctor name the node, and their command frees them" {
	local id
	cluster_start a b
	id=$(node_id b)
	heddle b network create --scope swarm --subnet 10.20.0.0/27 web # too small for a share
	settle a b
	on_host b nft "add table ip cut; add chain ip cut in { type filter hook input priority 0; }; add rule ip cut in iifname eth0 drop"
	wait_for sees b a dead
	run heddle b cluster leave
	[[ $status -eq 0 && $output == *"ranges of "*"network web"*"no other member is alive"*"heddle node forget $id"* ]]
	wait_for sees a b left

	container_new a c1
	fails_with "node b has left the cluster without handing over its addresses: run heddle node forget $id" heddle a attach --network web c1
	wait_for doctor_matches a 'node b has left the cluster without handing over'
	not doctor_matches a 'larger subnet'
	apply_fix a 'node b has left'
	wait_for heddle a attach --network web c1
}

@test "a leave hands over the ranges of all networks, and none of removed ones" {
	local entries
	cluster_start a c
	wait_for has_given_shares a
	host_start b
	cluster_join b a
	heddle b network create --scope swarm --subnet 10.20.0.0/27 web
	churn b 50
	settle a b c
	entries=$(netd_ask b status | jq .cluster.ledger.entries)
	[[ -z $(heddle b cluster leave 2>&1) ]]
	container_attach a c1 --network web
	# b owned one range each of web and of the pool of VNIs.
	(($(netd_ask a status | jq .cluster.ledger.entries) <= entries + 4))
}

@test "a leave with a store that cannot be written changes nothing" {
	trap '' XFSZ
	cluster_start a b
	heddle b network create --scope swarm --subnet 10.20.0.0/24 web
	settle a b
	# A write beyond this limit fails, and netd ignores the signal.
	prlimit --pid "${NETD_PIDS[b]}" --fsize=0:
	fails_with "this node is still a member" heddle b cluster leave --force
	all_see_all a b
	prlimit --pid "${NETD_PIDS[b]}" --fsize=unlimited:
	[[ -z $(heddle b cluster leave 2>&1) ]]
	container_attach a c1 --network web
}

# bats test_tags=slow
@test "a cluster with more than 4096 subnets admits a node, and recovers and forgets their owner" {
	cluster_start a b
	host_start c
	churn b 2100
	heddle b network create --scope swarm --subnet 10.23.0.0/24 late
	not doctor_matches b 'overlay subnets'
	cluster_join c a
	network_everywhere late c
	container_attach c c1 --network late

	# The grants of b are too many to send, for its recovery and for its takeover.
	host_reboot b
	wait_for on_host b test -s /run/heddle/netd-ready
	netd_kill b
	wait_for sees a b dead
	heddle a node forget --force b
	container_attach a c3 --network late
}
