#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A task that exits at once, as `service create`, `service scale`, `heddle why` and doctor report it.
#
# covers: cli/services/replicas.* cli/doctor/restarting-tasks.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # scripts of other shells; bats runs each test in a subshell
bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	cluster_start a
	heddle a network create --driver overlay --dns web
	network_everywhere web a
}

teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

typed() { on_host a env PATH="$PODMAN5_PATH:$PATH" bash -c "$1" 3>&- 4>&-; }
engine() { typed "$ENGINE ${*@Q}"; }
with_engine() { PATH=$PODMAN5_PATH:$PATH heddle a "$@" 3>&- 4>&-; }

# It fails until the file /data/database exists, and then listens on port 80.
SCRIPT='[ -e /data/database ] || { echo no database; exit 3; }; trap "exit 0" TERM; httpd; while :; do sleep 1 & wait; done'

has_restarted_twice() { (($(engine inspect --format '{{.RestartCount}}' "$1") >= 2)); }
shows_log() { [[ $(typed "$1" 2>&1) == *'no database'* ]]; }

# why_blames_loop ARGUMENT…
why_blames_loop() {
	run --separate-stderr with_engine why "$@"
	[[ $status == 1 && ${lines[0]} == 'shop.1 '*'keeps restarting'* && ${lines[1]} == "  $ENGINE logs shop.1" ]] || fail "why $*: $output"
}

crashing_task_is_named() {
	local data=$BATS_TEST_TMPDIR/data
	local command=("$ENGINE" run --volume "$data:/data:ro" bb sh -c "$SCRIPT")
	mkdir "$data"
	engine run --detach --stop-signal KILL --name client --network web bb

	run --separate-stderr with_engine service create --network web shop -- "${command[@]}"
	[[ $status == 0 && $output == "$(heddle a service inspect -f '{{.ID}}' shop)" ]]
	[[ $stderr =~ task\ shop.1\ has\ exited.*run\ ($ENGINE\ logs\ shop.1)$ ]]
	shows_log "${BASH_REMATCH[1]}"

	wait_for has_restarted_twice shop.1
	why_blames_loop client shop:80
	why_blames_loop client shop.1:80
	with_engine doctor --json >"$BATS_TEST_TMPDIR/doctor" || true
	run jq -c '.. | objects | select(.check == "netd")' "$BATS_TEST_TMPDIR/doctor"
	[[ ${#lines[@]} == 1 && $output == *'"note"'* && $output == *'task shop.1 of service shop keeps restarting'* ]]
	shows_log "$(jq -r .fix <<<"$output")"

	# The restarts are recent, but the task now answers.
	touch "$data/database"
	wait_for with_engine why client shop:80
	run with_engine why client shop:81
	[[ $output == *'but on 80'* && $output != *restarting* ]]
	[[ $(with_engine service scale shop=2 2>&1) == 'shop scaled to 2' ]]
	engine stop shop.1
	[[ $(with_engine cluster status 2>&1) != *restarting* ]]
	with_engine service rm shop

	[[ $(with_engine service create --detach --network web job -- "$ENGINE" run --restart no bb sh -c 'exit 0' 2>&1) != *exited* ]]
	[[ $(with_engine service scale --detach job=1 2>&1) == 'job scaled to 1' ]]
	run --separate-stderr with_engine service scale job=2
	[[ $status == 0 && $output == 'job scaled to 2' && $stderr == *"task job.2 has exited"*"$ENGINE logs job.2" ]]
}

@test "Docker: create, scale, why and doctor name a crashing task, and their command shows its log" {
	need_dockerd
	ENGINE=docker
	docker_host a
	wait_for 60 docker_has a web
	crashing_task_is_named

	run with_engine service create --network web --replicas 2 gone -- docker run --rm bb sh -c 'exit 3'
	[[ $status == 0 && $output == *'gone.1 has exited'*'gone.2 has exited'*'leave --rm out'* ]]

	# Another command can change the tasks while create watches them: this docker runs one when it is asked about a task.
	mkdir "$BATS_TEST_TMPDIR/bin"
	printf '#!/bin/sh\ncase "$*" in *inspect*busy.1*) ! mkdir "$0.asked" || { "%s" service scale -d busy=1 >"$0.out" 2>&1; } ;; esac\nexec "%s" "$@"\n' \
		"$HEDDLE" "$DOCKER_BIN" >"$BATS_TEST_TMPDIR/bin/docker"
	chmod +x "$BATS_TEST_TMPDIR/bin/docker"
	heddle a service create --network web busy -- "$BATS_TEST_TMPDIR/bin/docker" run --stop-signal KILL bb
	[[ $(<"$BATS_TEST_TMPDIR/bin/docker.out") == 'busy scaled to 1' ]]

	# A Podman that has a database, but has not run since boot, is not started.
	on_host a mkdir -p /var/lib/containers/storage/libpod
	printf '#!/bin/sh\ntouch "$0.ran"\n' >"$BATS_TEST_TMPDIR/podman"
	chmod +x "$BATS_TEST_TMPDIR/podman"
	PATH=$BATS_TEST_TMPDIR:$PATH heddle a cluster status
	[[ ! -e $BATS_TEST_TMPDIR/podman.ran ]]
}

# bats test_tags=slow
@test "Podman: create, scale, why and doctor name a crashing task, and their command shows its log" {
	need_podman5
	ENGINE=podman
	podman5_host a
	podman5 a network create --driver heddle -o network=web web
	crashing_task_is_named
}
