#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The same provisioning script on two hosts that have not heard of each other's networks and services
#
# covers: netd/{networks,services}/duplicates.* lib/base/seniority.h

load ../../lib/cluster
load service-clients

setup() { hosts_setup; }
teardown() { hosts_teardown; }

listed_are() { [[ $(netd_ask "$1" "$2.list" | jq -r '(.networks // .services)[] | select(.removed | not).name' | sort | xargs) == "$3" ]]; }

@test "unused duplicates of a network and of services go, and those with other settings stay" {
	local host
	services_start a b
	# Each host needs ranges of its own before the partition.
	heddle b network create --driver overlay first
	for host in a b; do heddle $host service create --network web "own-$host"; done
	cut a
	for host in a b; do
		heddle $host network create --driver overlay --label "by=$host" unlike
		heddle $host service create --network web --label "by=$host" unlike
		heddle $host network create --driver overlay back
		heddle $host service create --network back db
		heddle $host service create --network web -p 8080:80 shop
	done
	joined
	for host in a b; do
		wait_for 60 listed_are $host service 'db own-a own-b shop unlike unlike'
		wait_for 60 listed_are $host network 'back first unlike unlike web'
	done
	heddle a service rm db
	heddle a network rm back
	listed_are a network 'first unlike unlike web'
}

@test "a duplicate on the same network goes although it has tasks" {
	local host
	services_start a b
	for host in a b; do
		heddle $host service create --network web "own-$host"
		container_attach $host "task-$host" --network web:alias=shop
	done
	cut a
	for host in a b; do heddle $host service create --network web -p 8080:80 shop; done
	joined
	for host in a b; do wait_for 60 listed_are $host service 'own-a own-b shop'; done
	has_both_tasks() { [[ $(heddle b service ps --quiet shop | wc -l) == 2 ]]; }
	wait_for has_both_tasks
}

# ---- the same line on several hosts, with delays ----

# relay HOST SERVICE SEED [GATE]: for `line`; see late_requests.py
relay() {
	host_background "$1" "$PY_DIR/late_requests.py" "/run/$2.sock" /run/heddle/netd.sock "${@:3}"
	wait_for host_has "$1" -S "/run/$2.sock"
}

# line HOST SERVICE OPTION…
line() { HEDDLE_NETD_SOCKET=/run/$2.sock heddle "$1" service create --update "${@:3}" "$2"; }
ids_of() { netd_ask "$1" service.list | jq -r --arg name "$2" '.services | map(select(.name == $name)) | sort_by(.created, .id)[].id'; }
count_is() { [[ $(ids_of "$1" "$2" | wc -l) == "$3" ]]; }
is_later_than() { ((EPOCHSECONDS > $1)); } # ages are whole seconds

# is_whole HOST SERVICE: there is one of that name, with its port, on a network that has its own name
is_whole() {
	{ netd_ask "$1" service.list; netd_ask "$1" network.list; } | jq -s add | jq_true "[.networks[] | select(.removed or .nameLost | not).id] as \$live |
		[.services[] | select(.name == \"$2\")] | length == 1 and (.[0] | (.ports | length) == 1 and (.networkID | IN(\$live[])))"
}

# three_hosts: each has ranges of its own in the network web, which it needs during a partition
three_hosts() {
	local host
	services_start a b c
	for host in a b c; do heddle $host service create --network web "own-$host"; done
	settle a b c
}

@test "a command that has found the newer duplicate goes on with the older one" {
	local gate=$BATS_TEST_TMPDIR/gate older command host
	three_hosts
	cut a
	# The label keeps netd from removing the newer one, so only the command chooses.
	older=$(heddle a service create --network web -p 8080:80 --label by=a shop)
	wait_for is_later_than "$EPOCHSECONDS"
	heddle b service create --network web -p 8080:80 shop
	wait_for count_is c shop 1
	relay c shop 0 "$gate"
	line c shop --network web -p 8080:80 --json >"$BATS_TEST_TMPDIR/result" &
	command=$!
	wait_for test -e "$gate.held"
	joined
	wait_for count_is c shop 2
	touch "$gate.open"
	wait $command
	jq -s . "$BATS_TEST_TMPDIR/result" | jq_true 'length == 1'
	for host in a b c; do
		wait_for is_whole $host shop
		[[ $(ids_of $host shop) == "$older" ]]
	done
}

# race SEED OPTION…: all hosts run one line at once.  SEED chooses the commands' delays, and which host is cut off for how long.
race() {
	local name=app$1 hosts=(a b c) commands=() host command pause failed=''
	local options=(-p $((8000 + $1)):80 "${@:2}")
	echo "seed $1"
	for host in a b c; do relay $host "$name" "$1$host"; done
	RANDOM=$1
	cut "${hosts[RANDOM % 3]}"
	for host in a b c; do
		pause=$((RANDOM % 2)).$((RANDOM % 10))
		{ sleep $pause; line $host "$name" "${options[@]}"; } &
		commands+=($!)
	done
	sleep $((RANDOM % 4)).$((RANDOM % 10))
	joined
	for command in "${commands[@]}"; do wait "$command" || failed=yes; done
	[[ -z $failed ]] || fail "a command has failed with seed $1"
	settle a b c
	for host in a b c; do wait_for 40 is_whole $host "$name"; done
}

# races SEED…: odd seeds use the network web, and even ones the service's own overlay.  SEEDS='7 8' runs others.
races() {
	local seed host
	three_hosts
	for seed in ${SEEDS:-$*}; do
		if ((seed % 2)); then race "$seed" --network web; else race "$seed"; fi
	done
	# A removal may have come after its round.
	for seed in ${SEEDS:-$*}; do
		for host in a b c; do is_whole $host "app$seed"; done
	done
}

@test "one line on three hosts at once leaves one service with its overlay, with seeded delays" { races 2; }

# bats test_tags=slow
@test "one line on three hosts at once leaves one service with its overlay, with many seeds" {
	races {3..26}
}

# bats test_tags=slow
@test "a service on the newer of two own overlays keeps it, the other host's line fails, and the manual's steps leave one of each" {
	local newer host
	services_start a b
	# Each host needs ranges of its own before the partition.
	heddle b network create --driver overlay first
	cut a
	# As far as a slow command has come
	heddle a network create --driver overlay --label heddle.service=shop shop-heddle
	wait_for is_later_than "$EPOCHSECONDS"
	heddle b service create --update -p 8080:80 shop
	newer=$(netd_ask b service.list | jq -r '.services[].networkID')
	joined
	wait_for listed_are a network 'first shop-heddle shop-heddle web'
	fails_with 'two networks have that name' heddle a service create --update -p 8080:80 shop
	listed_are b service shop
	listed_are b network 'first shop-heddle shop-heddle web'

	[[ $(heddle a doctor) == *"heddle network rm $newer"* ]]
	heddle b service rm shop
	settle a b
	heddle a network rm "$newer"
	settle a b
	for host in a b; do heddle $host service create --update -p 8080:80 shop; done
	for host in a b; do wait_for is_whole $host shop; done
}
