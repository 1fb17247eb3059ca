#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle repair --watch alongside an active dockerd.
#
# covers: host/repair/{drift-watch,watcher}.*

# shellcheck disable=SC2154 # set by lib/cluster.bash

load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	host_start a
}

teardown() {
	docker_teardown
	hosts_teardown
}

@test "dockerd: the watcher of a healthy host reports no failure and no missing bridge" {
	need_dockerd
	local log=$BATS_TEST_TMPDIR/repair-a bridge
	heddle a network create front
	heddle a network create back
	bridge=$(on_host a jq -r '.plugins[0].bridge' "$(conflist_path back)")
	container_new a plain
	heddle a attach --network front plain
	# As after a boot.
	on_host a ip link delete "$bridge"
	repair_watch a
	wait_for on_host a ip link show "$bridge"

	# dockerd rewrites FORWARD when it starts, for its own networks and for docker_gwbridge.
	docker_host a
	wait_for docker_has a back
	docker a network create own
	run_on a web front -p 8080:80
	docker a network connect back web
	docker a network disconnect back web
	docker a restart -t 0 web

	# Real drift: once it is repaired, the watcher has seen all of the above.
	in_container a plain ip route delete default
	on_host a nft flush set inet heddle masq4
	wait_for grep -q 'repaired plain .*\(masq4\|no route\)' "$log"
	run grep 'cannot repair\|it was not there' "$log"
	[[ -z $output ]]
}

# bats test_tags=slow
@test "dockerd: a container's start and end cause no work, and leave nothing to repair" {
	need_dockerd
	local network
	start_and_end() {
		docker a run --detach --name one --network "$1" -p 8080:80 bb || return
		wait_for is_intact || return
		docker a rm --force one
	}
	is_intact() { [[ $(heddle a repair --dry-run) == 'nothing to repair'* ]]; }
	docker_host a
	network_new a front
	run_on a web front -p 9000:80
	repair_watch a
	for network in front bridge; do
		wait_for forks_no_worker "${NETD_PIDS[repair a]}" start_and_end "$network"
	done
}

# bats test_tags=slow
@test "dockerd: a check waits for a disconnect that is about to block Docker's resolver" {
	need_dockerd
	local lock sandbox disconnect check
	is_in_zone() { [[ $(heddle a names) == *open* ]]; }
	docker_host a
	network_new a listed -o allow-egress=none
	network_new a open
	run_on a web listed
	docker a network connect open web
	wait_for is_in_zone
	sandbox=$(docker a inspect -f '{{.NetworkSettings.SandboxKey}}' web)

	# This lock stops the driver between its DEL and its change of the guard.
	exec {lock}<"/proc/${HOST_PIDS[a]}/root$(on_host a find /run -name "${sandbox##*/}.lock")"
	flock "$lock"
	host_background a "$DOCKER_BIN" -H unix:///run/docker.sock network disconnect open web
	disconnect=$!
	wait_for not is_in_zone
	host_background a strace -f -e trace=fcntl -o "$BATS_TEST_TMPDIR/calls" "$HEDDLE" --cni-plugin-path "$PLUGINS" repair --dry-run >"$BATS_TEST_TMPDIR/check"
	check=$!
	wait_for grep -qs 'F_OFD_SETLK.*EAGAIN' "$BATS_TEST_TMPDIR/calls"
	flock --unlock "$lock"
	wait "$disconnect"
	wait "$check"
	not grep resolver "$BATS_TEST_TMPDIR/check"
	in_docker a web nft list table inet heddle-dns-guard
}
