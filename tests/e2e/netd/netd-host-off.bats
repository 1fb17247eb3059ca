#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Everyday work in a cluster while one host is off.
#
# covers: netd/networks/address-shares.* overlay/blocks/range-share.* netd/cluster/event-queue.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell; tests/lib sets variables
load ../../lib/cluster
load service-clients

setup() { hosts_setup; crowd_start; }
teardown() { crowd_stop; hosts_teardown; }

# ranges HOST NODE: the ranges of NODE that HOST knows
ranges() { netd_ask "$1" node.inspect "{\"node\": \"$2\"}" | jq -c '.owns[]'; }

# all_have_two_owners HOST: two of a, b and c own ranges of each pool and subnet
all_have_two_owners() {
	local node
	for node in a b c; do
		ranges "$1" "$node" | jq -r 'select(.first != .last) | "\(.network // .space) \(.first | tostring | contains(":"))"' | sort -u
	done | sort | uniq -c | awk '$1 < 2 { exit 1 }'
}

holds_share() { ranges "$1" "$2" | jq_true -s --arg name "$3" 'any(.share and .network == $name)' >/dev/null; }

# create_on HOST: the dual-stack network by-HOST, which no host uses yet
create_on() {
	heddle "$1" network create --driver overlay --ipv6 "by-$1"
	network_everywhere "by-$1" a b c
}

# work_without OFF ONE OTHER: cut the power of OFF.  The two others use its network at once, and create their own.  Meanwhile a client
# of a service on those two must see no failure.
work_without() {
	local off=$1 host since port=$((8000 + 16#$1))
	heddle "$2" service create --network web -p "$port:80" "old-$off"
	task "$2" "task-$off" "old-$off"
	asks_all "$2/task-$off" <<<"$3 - $(host_ip "$3") $port"
	wait_for all_have_two_owners "$2"
	crowd clients "client-$off" "$(place "$3")" 1 "$(host_ip "$3")" "$port"
	since=$(crowd now)
	crowd end "$off/"
	host_off "$off"
	for host in "$2" "$3"; do
		heddle "$host" network create --driver overlay --ipv6 "new-$off-$host"
		heddle "$host" service create --network "by-$off" "new-$off-$host"
		container_attach "$host" "first-$off" --network "by-$off"
	done
	will_reach "$2" "first-$off" "$(container_address "$3" "first-$off" 4)"
	will_reach "$2" "first-$off" "$(container_address "$3" "first-$off" 6)"
	wait_for sees "$3" "$off" dead
	none_failed "$since"
	crowd report "$since" | jq_true '.answered | add > 0'
	crowd end "client-$off"
}

work_without_each() {
	work_without a b c
	host_on a
	settle a b c
	work_without b c a
	host_on b
	settle a b c
	work_without c a b
}

@test "without the first host, the others create networks and services and start first containers; a fixed address names its owner" {
	services_start a b c
	create_on a
	heddle a network create --driver overlay --subnet 10.30.0.0/24 --ip-range 10.30.0.64/26 fixed
	network_everywhere fixed b c
	work_without a b c

	container_attach c dynamic --network fixed
	container_new c static
	fails_with 'node a assigns this address in network fixed, and does not answer: start that host' \
		heddle c attach --network fixed --ip 10.30.0.200 static
	wait_for doctor_matches c 'fixed address 10.30.0.200 in network fixed was refused: node a'
	host_on a
	wait_for heddle c attach --network fixed --ip 10.30.0.200 static
	not doctor_matches c 'was refused'
}

# bats test_tags=slow
@test "each of three hosts can be off in turn" {
	services_start a b c
	for host in a b c; do create_on "$host"; done
	work_without_each
}

@test "the second of two hosts takes over" {
	cluster_start a b
	heddle a network create --driver overlay web
	wait_for holds_share b b web
	settle a b
	host_off a
	container_attach b c1 --network web
	heddle b network create --driver overlay more
}

# bats test_tags=slow
@test "of two hosts, an overlay of 3.0.0 is shared only by a drain" {
	build_before 3.0.0
	host_start a b
	NETD=$BEFORE cluster_found a
	heddle a network create --driver overlay old
	netd_stop a
	netd_start a
	cluster_join b a
	heddle a network create --driver overlay new
	wait_for holds_share b b new
	not holds_share b b old
	[[ -z $(heddle a node drain 2>&1) ]]
	wait_for holds_share b b old
}

@test "without a share, a drain warns, netd answers while a create waits, and doctor names the owner" {
	local create
	host_start a b
	netd_configure a 'default-pools = 10.64.0.0/22 size 24'
	cluster_found a
	cluster_join b a
	heddle a network create --driver overlay --subnet 10.30.0.0/27 web
	settle a b
	run heddle a node drain
	[[ $status -eq 0 && $output == *'network web: too few are free'* ]]
	not holds_share a b web
	host_off a
	wait_for sees b a dead

	# netd answers another client before it refuses the create.
	heddle b network create --driver overlay more >"$BATS_TEST_TMPDIR/create" 2>&1 3>&- &
	create=$!
	wait_for log_has b network.create
	netd_answers b
	[[ ! -s $BATS_TEST_TMPDIR/create ]]
	not wait "$create"
	grep 'other nodes assign the subnets' "$BATS_TEST_TMPDIR/create"

	container_new b c1
	fails_with 'belong to node a, which does not respond' heddle b attach --network web c1
	wait_for doctor_matches b 'node a owns addresses there, and does not answer'
	not doctor_matches b 'larger subnet'
	host_on a
	wait_for heddle b attach --network web c1
}

# bats test_tags=slow
@test "a drained node takes no share, a drain gives one to a node in service, and an unused share does not delay a forget" {
	cluster_start a b c
	heddle b node drain
	is_drained() { [[ $(netd_ask a node.inspect "{\"node\": \"$1\"}" | jq .drained) == "$2" ]]; }
	wait_for is_drained b true
	heddle a network create --driver overlay web
	wait_for holds_share c c web
	[[ -z $(heddle c node drain 2>&1) ]]
	wait_for is_drained c true
	run heddle a node drain
	[[ $status -eq 0 && $output == *'network web: the other nodes are down or drained'* ]]
	heddle b node drain --off
	wait_for is_drained b false
	[[ -z $(heddle a node drain 2>&1) ]]
	wait_for holds_share b b web

	container_attach b c1 --network web
	settle a b c
	host_off c
	wait_for sees a c dead
	heddle a node forget c
	host_off b
	wait_for sees a b dead
	fails_with 'has been silent for only' heddle a node forget b
}

@test "one host fills a shared range to its last address" {
	cluster_start a b c
	heddle a network create --driver overlay --subnet 10.30.0.0/24 --ip-range 10.30.0.64/28 small
	wait_for all_have_two_owners a
	# The gateway and the host take two of the 16 addresses.
	for i in {1..14}; do container_attach a "c$i" --network small; done
	container_new a c15
	fails_with 'no available IPv4 addresses' heddle a attach --network small c15
	[[ $(ranges a b; ranges a c) != *small* ]]
}
