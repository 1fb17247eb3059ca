#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A service's own overlay, beside a Compose project or an engine's network of the same name
#
# covers: cli/services/own-overlay.* cli/doctor/joined-overlays.c

# shellcheck disable=SC2016,SC2154 # backticks of a message; tests/lib sets variables
load ../../lib/cluster
load ../../lib/engine
load compose

setup() {
	hosts_setup
	cluster_start a
}

teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

# project NAME [LINE]: its one service has its name
project() { printf '%s\n' "services: {$1: {image: bb, stop_signal: KILL}}" "${2:-}" >"$BATS_TEST_TMPDIR/$1.yaml"; }
tasks_are() { [[ $(heddle a service ps --quiet "$1" | wc -l) == "$2" ]]; }
doctor_says() { [[ $(heddle a doctor) == *"$1"* ]]; }
TAKEN='another network has the name of its overlay'

# former_overlay SERVICE: as 3.1.0 creates it
former_overlay() { heddle a network create --driver overlay --label "heddle.service=$1" "$1_default"; }

@test "a Compose project stays off a new own overlay, and doctor names one that it has joined" {
	need_dockerd
	need_compose
	docker_host a
	heddle a service create --detach shop -- "$DOCKER_BIN" run bb
	project shop
	compose a shop up --detach
	[[ $(docker a network inspect -f '{{.Driver}}' shop_default) == bridge ]]
	tasks_are shop 1

	former_overlay wiki
	heddle a service create wiki
	project wiki
	compose a wiki up --detach
	wait_for tasks_are wiki 1
	run heddle a doctor
	[[ $output == *'project wiki has joined wiki_default'*'`docker compose -p wiki down`'* && $output != *'project shop'* ]] || fail "$output"
	compose a wiki down
	project wiki 'networks: {default: {name: wiki_compose}}'
	compose a wiki up --detach
	tasks_are wiki 0
	not doctor_says 'has joined'
}

# stays_off_namesake ENGINE PROGRAM
stays_off_namesake() {
	"$1" a network create shop-heddle
	fails_with "$TAKEN, shop-heddle" heddle a service create --detach shop -- "$2" run bb
	fails_with "$TAKEN" heddle a service scale --detach shop=1
	[[ -z $("$1" a ps --all --quiet) ]]
	"$1" a network rm shop-heddle
	heddle a service create --update --detach shop -- "$2" run bb
	wait_for tasks_are shop 1
}

@test "no task starts on Docker's other network of its overlay's name" {
	need_dockerd
	docker_host a
	stays_off_namesake docker "$DOCKER_BIN"

	docker a network create wiki_default
	former_overlay wiki
	fails_with "$TAKEN, wiki_default" heddle a service create --detach wiki -- "$DOCKER_BIN" run bb
	heddle a service rm wiki
	heddle a network create --driver overlay other
	heddle a service create --detach --network other wiki -- "$DOCKER_BIN" run bb
	wait_for tasks_are wiki 1
}

# bats test_tags=slow
@test "no task starts on Podman's other network of its overlay's name" {
	need_podman5
	podman5_host a
	podman5_install_driver a
	stays_off_namesake podman5 "$PODMAN5_PATH/podman"
}

# bats test_tags=slow
@test "no task starts on a second host's local network of its overlay's name" {
	need_dockerd
	host_start b
	cluster_join b a
	docker_host b
	docker b network create --driver heddle shop-heddle
	heddle a service create shop
	settle a b
	fails_with "$TAKEN" heddle b service scale --detach shop=1 -- "$DOCKER_BIN" run bb
	[[ -z $(docker b ps --all --quiet) ]]
}
