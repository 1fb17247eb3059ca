#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Services whose tasks Docker or Podman run: the engines' health checks, rolling updates, and the maintenance of a host.
#
# covers: cli/services/{replica*,rolling-update.*,task-readiness.*,node-drain.*} host/health/* netd/networks/engine-health.*
# covers: netd/networks/engine-health-reports.c cli/services/{deferred-interrupt,scale-hold}.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # scripts of other shells; bats runs each test in a subshell
load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
}

teardown() {
	touch "$BATS_TEST_TMPDIR/stop"
	podman5_teardown
	docker_teardown
	hosts_teardown
}

# engine HOST ARGUMENT…, and service HOST ARGUMENT…: $ENGINE, and heddle service with it on the PATH
engine() { on_host "$1" env PATH="$PODMAN5_PATH:$PATH" "$ENGINE" "${@:2}" 3>&- 4>&-; }
service() { PATH=$PODMAN5_PATH:$PATH heddle "$1" service "${@:2}" 3>&- 4>&-; }

# podman_units HOST: the network, heddle-repair, and a loop in place of the systemd timers that run Podman's checks
podman_units() {
	PATH=$PODMAN5_PATH:$PATH repair_watch "$1"
	engine "$1" network create --driver heddle -o network=web web
	on_host "$1" mkdir -p /run/systemd/system
	host_background "$1" sh -c '
		for round in $(seq 1200); do
			[ ! -e "$1/stop" ] || exit
			for id in $("$0" ps --quiet); do "$0" healthcheck run "$id"; done
			sleep 1
		done' "$PODMAN5_PATH/podman" "$BATS_TEST_TMPDIR" >/dev/null 2>&1
	NETD_PIDS["timers $1"]=$!
}

engine_start() {
	if [[ $ENGINE == docker ]]; then
		docker_host "$1"
	else
		podman5_host "$1"
		podman_units "$1"
	fi
	wait_for 60 engine "$1" network inspect web >/dev/null 2>&1
}

# cluster_with_engine HOST… -- HOST…: all hosts, and those with the engine
cluster_with_engine() {
	local all="$*" host
	# shellcheck disable=SC2086 # words
	cluster_start ${all% -- *}
	heddle a network create --driver overlay web
	for host in ${all#* -- }; do
		network_everywhere web "$host"
		engine_start "$host"
	done
}

# server TEXT [SECONDS]: a script that listens after SECONDS, serves TEXT, and ends at SIGTERM.  Without TEXT it answers 404.
server() {
	echo "trap 'exit 0' TERM; sleep ${2:-0}; ${1:+echo $1 >/tmp/index.html;} httpd -h /tmp; while :; do sleep 1 & wait; done"
}
CHECK=(--health-cmd 'busybox wget -q -O /dev/null http://127.0.0.1/' --health-interval 1s)

# Prints the answer or the error.  curl takes several times as long to start.
REQUEST=(timeout --verbose 20 busybox wget -q -Y off -O - http://127.0.0.1:8080/)
request() { on_host a "${REQUEST[@]}" 2>&1; }
answers_are() { [[ $(for _ in {1..30}; do request; done | sort -u | paste -sd ' ') == "$1" ]]; }
states_are() { [[ $(service "$1" ps --format '{{.CurrentState}}' shop | sort | paste -sd ,) == "$2" ]]; }
containers() { engine "$1" ps --all --format '{{.Names}}' | sort | paste -sd ' '; }

requests_start() {
	host_background a sh -c '
		for i in $(seq 20000); do
			[ ! -e "$0/stop-requests" ] || exit 0
			"$@" 2>&1
			sleep 0.05
		done; exit 1' "$BATS_TEST_TMPDIR" "${REQUEST[@]}" >"$BATS_TEST_TMPDIR/answers"
	REQUESTS=$!
}

# requests_end ANSWERS: no request has got anything else
requests_end() {
	touch "$BATS_TEST_TMPDIR/stop-requests"
	wait "$REQUESTS"
	sort "$BATS_TEST_TMPDIR/answers" | uniq -c | sed 's/^/# /' >&3
	[[ $(sort -u "$BATS_TEST_TMPDIR/answers" | paste -sd ' ') == "$1" ]]
}

# engine_reboot HOST: an orderly shutdown and a boot, after which the engine starts what has --restart always
engine_reboot() {
	if [[ $ENGINE == docker ]]; then
		dockerd_stop "$1"
		driver_end "$1"
		host_reboot "$1"
		docker_prepare "$1"
		dockerd_start "$1"
		return
	fi
	kill_and_wait "${NETD_PIDS[timers $1]}"
	kill_and_wait "${NETD_PIDS[repair $1]}"
	engine "$1" stop --all
	host_reboot "$1"
	podman5_mount "$1"
	podman5_configure "$1"
	podman_units "$1"
	engine "$1" start --all --filter restart-policy=always
}

deploy_update_and_drain() {
	cluster_with_engine a b c -- b c
	service b create --detach --network web -p 8080:80 --replicas 2 shop -- "$ENGINE" run "${CHECK[@]}" bb sh -c "$(server b1)"
	wait_for 60 states_are a 'Running (healthy),Running (healthy)'
	wait_for answers_are b1
	requests_start
	service c scale shop=1 -- "$ENGINE" run "${CHECK[@]}" --health-start-period 5m bb sh -c "$(server c1 3)"
	wait_for 60 answers_are 'b1 c1'

	service b update --this-host shop -- "$ENGINE" run "${CHECK[@]}" --health-start-period 5m bb sh -c "$(server b2 2)"
	answers_are 'b2 c1'
	local before
	before=$(containers b)
	run service b update --this-host shop -- "$ENGINE" run "${CHECK[@]}" --health-retries 2 bb sh -c "$(server '')"
	[[ $status -ne 0 && $output == *'it is unhealthy; 2 old and 0 new tasks'* ]] || { echo "$output"; return 1; }
	[[ $(containers b) == "$before" ]]
	on_host b sh -c 'grep -q b2 /var/lib/heddle/services/*.json'

	heddle b node drain
	answers_are c1
	engine_reboot b
	wait_for 60 states_are a 'Draining,Draining,Running (healthy)'
	[[ $(engine b ps --quiet | wc -l) == 2 ]]
	answers_are c1
	heddle b node drain --off
	wait_for 60 answers_are 'b2 c1'
	requests_end 'b1 b2 c1'
}

@test "no request fails during a deployment, rolling updates and the maintenance of a host, with Docker" {
	need_dockerd
	ENGINE=docker
	deploy_update_and_drain
}

# bats test_tags=slow,soak
@test "no request fails during a deployment, rolling updates and the maintenance of a host, with Podman" {
	need_podman5
	ENGINE=podman
	deploy_update_and_drain
}

# move_tag TEXT: the image "shop" now has TEXT in /version
move_tag() {
	engine a run --name builder --network none bb sh -c "echo $1 >/version"
	engine a commit builder shop
	engine a rm builder
}

force_deploys_moved_tag() {
	cluster_with_engine a -- a
	service a create --network web -p 8080:80 shop
	fails_with 'heddle has started none of its tasks' service a update --force shop
	local command=("$ENGINE" run --env-file settings shop sh -c "[ \$(busybox cat /version) != bad ] || exit; $(server '$(busybox cat /version)$SUFFIX')")
	in_project() { on_host a env -C /run/project PATH="$PODMAN5_PATH:$PATH" "$@" 3>&- 4>&-; }
	on_host a mkdir /run/project
	in_project sh -c 'echo SUFFIX=a >settings'
	move_tag 1
	in_project "$HEDDLE" service scale shop=2 -- "${command[@]}"
	wait_for states_are a Running,Running
	wait_for answers_are 1a
	requests_start

	[[ $(in_project "$HEDDLE" service update shop -- "${command[@]}" 2>&1) == *'already run this command'*--force* ]]
	move_tag 2
	answers_are 1a
	service a update --force shop
	answers_are 2a
	move_tag bad
	fails_with '2 old and 0 new tasks are running here: repeat the update with --force' service a update --force shop
	move_tag 3
	in_project sh -c 'echo SUFFIX=b >settings'
	in_project "$HEDDLE" service update --force --order stop-first shop -- "${command[@]}"
	answers_are 3b
	requests_end '1a 2a 3b'
	[[ $(engine a ps --all --quiet | wc -l) == 2 ]]
}

# bats test_tags=slow
@test "update --force deploys a moved tag with the saved command or a given one, and no request fails, with Docker" {
	need_dockerd
	ENGINE=docker
	force_deploys_moved_tag
}

# bats test_tags=slow
@test "update --force deploys a moved tag with the saved command or a given one, and no request fails, with Podman" {
	need_podman5
	ENGINE=podman
	force_deploys_moved_tag
}

# bats test_tags=slow
@test "tasks without a check are replaced once they listen, also after an interruption; scale and rm find their tasks" {
	need_dockerd
	ENGINE=docker
	cluster_with_engine a b -- b
	service b create --detach --network web -p 8080:80 --replicas 2 shop -- docker run bb sh -c "$(server one)"
	docker b run --detach --name shop.9 --network web bb
	wait_for states_are a Running,Running
	wait_for answers_are one
	requests_start

	run service b update --start-timeout 5 shop -- docker run bb
	[[ $status -ne 0 && $output == *'not ready after 5 s'* ]]
	run service b update shop -- docker run bb sh -c 'echo bad config; exit 3'
	[[ $status -ne 0 && $output == *'bad config'*'it has exited'* ]]
	host_background b "$HEDDLE" service update shop -- docker run bb
	local update=$!
	wait_for states_are b Draining,Running,Running
	kill -KILL "$update"
	wait "$update" || :
	service b update shop -- docker run bb sh -c "$(server two 1)"
	answers_are two
	[[ $(containers b) == 'shop.2 shop.3 shop.9' ]]
	[[ $(service b update shop -- docker run bb sh -c "$(server two 1)" 2>&1) == *'2 of 2 tasks on this host already run'* ]]

	run service b update shop -- docker run -v data:/data bb sh -c 'exit 3'
	[[ $status -ne 0 && $output == *'started again'*'2 old and 0 new'* ]]
	answers_are two
	service b update --order stop-first shop -- docker run -v data:/data bb sh -c "$(server three)"
	answers_are three
	requests_end 'one three two'
	[[ $(docker b volume ls --quiet) == data ]]

	[[ $(service b scale shop=4 -- docker run bb sh -c "$(server four)" 2>&1) == *'an earlier command: 2'* ]]
	wait_for answers_are 'four three'
	service b scale shop=2
	answers_are four

	# The service's own check decides, also for a task that listens.
	run service b update --health-http :80/ --health-interval 500ms --health-retries 2 shop -- docker run bb sh -c "$(server '')"
	[[ $status -ne 0 && $output == *'it is unhealthy; 2 old and 0 new'* ]]
	service b update --health-start-period 5m shop -- docker run bb sh -c "$(server five 1)"
	answers_are five

	service a rm shop
	has_no_service() { ! service b inspect shop; }
	wait_for has_no_service
	service b scale shop=0
	[[ $(containers b) == shop.9 ]]
	service b rm shop
	run service b rm shop
	[[ $status -ne 0 && $output == *'not found'* ]]
}

# bats test_tags=slow
@test "a task with a fixed address stops before its successor starts" {
	need_dockerd
	ENGINE=docker
	cluster_with_engine a -- a
	local command=(docker run --ip 10.64.0.7 bb sh -c)
	service a create --detach --network web -p 8080:80 --replicas 1 shop -- "${command[@]}" "$(server one)"
	service a update -t 1 shop -- "${command[@]}" "$(server two)"
	wait_for answers_are two
}

# bats test_tags=slow
@test "an update that fails deletes no stopped task, and one that succeeds replaces it" {
	need_dockerd
	ENGINE=docker
	cluster_with_engine a -- a
	service a create --detach --network web -p 8080:80 --replicas 1 shop -- docker run bb sh -c "$(server one)"
	docker a stop shop.1
	local order
	for order in start-first stop-first; do
		run service a update --order "$order" shop -- docker run bb sh -c 'exit 3'
		[[ $status -ne 0 && $output == *'it has exited'* ]] || { echo "$output"; return 1; }
		[[ $(containers a) == shop.1 ]]
	done
	service a update shop -- docker run bb sh -c "$(server two)"
	[[ $(containers a) == shop.2 ]]
	answers_are two

	# As after an update that was killed between the stop and the removal of an old task.
	docker a create --name shop.1 --label heddle.service=shop bb
	on_host a sh -c 'sed -i "1a \"update\": {\"replicas\": 1}," /var/lib/heddle/services/*.json'
	run service a update shop -- docker run bb sh -c 'exit 3'
	[[ $status -ne 0 ]]
	service a update shop -- docker run bb sh -c "$(server three)"
	[[ $(containers a) == shop.3 ]]
	service a update --force shop
	[[ $(containers a) == shop.1 ]]
	answers_are three
}

saved() { on_host a sh -c 'cat /var/lib/heddle/services/*.json' | jq_true "$1"; }

# crashing TEXT COMMAND: a script that serves TEXT, and exits after COMMAND
crashing() { echo "trap 'exit 0' TERM; echo $1 >/tmp/index.html; httpd -h /tmp; $2; echo lost the database; exit 1"; }

# hold_connection TASK: keeps the task from draining
hold_connection() {
	local address
	address=$(service a ps --format '{{.Name}} {{.Address}}' shop | awk -v task="$1" '$1 == task { print $2 }')
	engine a exec --detach "$1" busybox nc -ll -p 81 -e sleep 1000
	engine a exec --detach "$1" sh -c "until busybox nc $address 81 -e sleep 1000; do sleep 0.1; done"
	wait_for engine a exec "$1" sh -c 'busybox netstat -tn | busybox grep -q ":81 .*ESTABLISHED"'
}

# service_start ARGUMENT…: heddle service in the background, as $COMMAND
service_start() {
	host_background a env --default-signal=INT,HUP PATH="$PODMAN5_PATH:$PATH" "$HEDDLE" service "$@" 2>"$BATS_TEST_TMPDIR/said"
	COMMAND=$!
}
has_said() { grep -q "$1" "$BATS_TEST_TMPDIR/said"; }
service_interrupt() { kill -INT "$COMMAND"; not wait "$COMMAND"; }

# gated TEXT: a script that serves TEXT once the container has the file /tmp/go
gated() { echo "trap 'exit 0' TERM; until [ -e /tmp/go ]; do sleep 0.1; done; $(server "$1")"; }

scale_holds_new_tasks() {
	cluster_with_engine a -- a
	service a create --network web -p 8080:80 -p 8443:443 shop
	# Without a ready task, a hold would help nobody.
	[[ $(service a scale shop=1 -- "$ENGINE" run bb sh -c "$(gated new)" 2>&1) == 'shop scaled to 1' ]]
	wait_for states_are a Running
	engine a exec shop.1 busybox touch /tmp/go
	wait_for answers_are new

	requests_start
	service_start scale shop=3
	wait_for states_are a Draining,Draining,Running
	engine a exec shop.3 busybox touch /tmp/go
	wait_for states_are a Draining,Running,Running
	answers_are new
	engine a exec shop.2 busybox touch /tmp/go
	wait "$COMMAND"
	not has_said warning || fail "no task listens on port 443, so it does not count"
	wait_for states_are a Running,Running,Running
	requests_end new

	local signal status
	for signal in INT TERM HUP; do
		service_start scale shop=4
		wait_for states_are a Draining,Running,Running,Running
		kill -s "$signal" "$COMMAND"
		status=0
		wait "$COMMAND" || status=$?
		[[ $(kill -l "$status") == "$signal" ]]
		wait_for states_are a Running,Running,Running,Running
		engine a rm --force shop.4
		wait_for states_are a Running,Running,Running
	done

	# The advice of the warning: neither of these waits, although the task never listens.
	[[ $(service a scale --detach shop=4 2>&1) == 'shop scaled to 4' ]]
	wait_for states_are a Running,Running,Running,Running
	service a update --health-tcp 80 --health-interval 100ms --health-start-period 1h shop
	wait_for has_healthy_task
	[[ $(service a scale shop=5 2>&1) == 'shop scaled to 5' ]]
	[[ $(service a ps -f name=shop.5 --format '{{.CurrentState}}' shop) == 'Running (health: starting)' ]]
}
has_healthy_task() { service a ps --format '{{.Health}}' shop | grep -qx healthy; }

# bats test_tags=slow
@test "scale sends no connection to a new task before it listens, and releases it when interrupted, with Docker" {
	need_dockerd
	ENGINE=docker
	scale_holds_new_tasks
}

# bats test_tags=slow
@test "scale sends no connection to a new task before it listens, and releases it when interrupted, with Podman" {
	need_podman5
	ENGINE=podman
	scale_holds_new_tasks
}

# bats test_tags=slow
@test "scale releases a task that never listens after 30 s, and succeeds" {
	need_dockerd
	ENGINE=docker
	cluster_with_engine a b -- a b
	service b create --detach --network web shop -- docker run bb sh -c "$(server one)"
	wait_for states_are a Running
	run service a scale shop=2 -- docker run bb sh -c "$(gated two)"
	[[ $status == 0 && $(grep -c 'gets connections after 30 s, although it listens on no port' <<<"$output") == 2 ]]
	wait_for states_are b Running,Running,Running
}

crash_keeps_old_task() {
	cluster_with_engine a -- a
	service a create --detach --network web -p 8080:80 shop -- "$ENGINE" run bb sh -c "$(server one)"
	wait_for answers_are one
	local started
	started=$(engine a inspect --format '{{.State.StartedAt}}' shop.1)
	fails_with 'it has exited; 1 old and 0 new' service a update shop -- "$ENGINE" run bb sh -c "$(crashing two 'sleep 2')"
	fails_with 'cannot use image absent' service a update --order stop-first shop -- "$ENGINE" run --pull never absent
	fails_with 'connection refused' service a update --order stop-first shop -- "$ENGINE" run 127.0.0.1:5000/shop:2
	[[ $(containers a) == shop.1 && $(engine a inspect --format '{{.State.StartedAt}}' shop.1) == "$started" ]]
	saved '(.command[-1] | contains("echo one")) and .update == null'
	answers_are one
}

# bats test_tags=slow
@test "scaling up keeps a disconnected task, and scaling down removes it first" {
	need_dockerd
	ENGINE=docker
	cluster_with_engine a -- a
	service a create --detach --network web shop -- docker run bb sh -c "$(server one)"
	docker a network create --driver heddle lab
	docker a network connect lab shop.1
	docker a network disconnect web shop.1
	service a scale shop=2
	[[ $(containers a) == 'shop.1 shop.2' ]]
	service a scale shop=1
	[[ $(containers a) == shop.2 ]]
}

late_crash_keeps_old_task() {
	crash_keeps_old_task
	local new=("$ENGINE" run bb sh -c "$(crashing two 'until busybox rm /tmp/crash 2>&-; do sleep 0.2; done')")
	crash() { engine a exec --detach shop.2 busybox touch /tmp/crash; }
	has_restarted() { [[ $(engine a inspect --format '{{.RestartCount}} {{.State.Status}}' shop.2) == '1 running' ]]; }
	fails_with 'it has exited; 1 old and 0 new' service a update shop -- "$ENGINE" run --rm bb sh -c "$(crashing two 'sleep 3')"

	hold_connection shop.1
	service_start update -t 600 shop -- "${new[@]}"
	wait_for has_said 'shop.1: draining'
	crash
	not wait "$COMMAND"
	has_said 'lost the database'
	states_are a Running
	answers_are one

	service_start update -t 600 shop -- "${new[@]}"
	wait_for has_said 'shop.1: draining'
	service_interrupt
	: >"$BATS_TEST_TMPDIR/said"
	service_start update -t 600 shop -- "${new[@]}"
	wait_for has_said 'shop.1: draining'
	crash
	not wait "$COMMAND"
	has_said 'it has exited; 1 old and 0 new'
	states_are a Running
	saved '.command[-1] | contains("echo one")'

	# An earlier restart counts neither if there is nothing to replace, nor in a rollback.
	service a update -t 0 shop -- "${new[@]}"
	crash
	wait_for has_restarted
	service a update shop -- "${new[@]}"
	service a scale shop=2 -- "$ENGINE" run bb sh -c "$(server three)"
	service a update shop -- "${new[@]}"
	[[ $(containers a) == 'shop.2 shop.3' ]]
}

# bats test_tags=slow
@test "an update keeps the old task running if the new one crashes once it is ready, or has no image" {
	need_dockerd
	ENGINE=docker
	crash_keeps_old_task
}

# bats test_tags=slow
@test "an update notices a crash during the drain, also when it is repeated, with Docker" {
	need_dockerd
	ENGINE=docker
	late_crash_keeps_old_task
}

# bats test_tags=slow
@test "an update notices a crash during the drain, also when it is repeated, with Podman" {
	need_podman5
	ENGINE=podman
	late_crash_keeps_old_task
}

# bats test_tags=slow
@test "a rollback after Ctrl-C keeps a working task that has restarted before the update" {
	need_dockerd
	ENGINE=docker
	cluster_with_engine a -- a
	# A task with /tmp/linger survives the stop signal, so the update waits for its stop.
	local old=(docker run --stop-timeout 600 bb sh -c
		'trap "echo signalled; [ -e /tmp/linger ] || exit" TERM; until busybox rm /tmp/exit 2>&-; do sleep 0.5; done')
	state_is() { [[ $(engine a inspect --format '{{.RestartCount}} {{.State.Status}}' "$1") == "$2" ]]; }
	is_signalled() { [[ $(engine a logs shop.2) == signalled ]]; }
	service a create --network web --replicas 2 shop -- "${old[@]}"
	engine a exec shop.2 busybox touch /tmp/linger
	engine a exec --detach shop.1 busybox touch /tmp/exit
	wait_for state_is shop.1 '1 running'

	service_start update --order stop-first -t 0 shop -- docker run bb sleep 1000
	wait_for is_signalled
	service_interrupt
	engine a kill shop.2
	wait_for state_is shop.2 '0 exited'
	service a update shop -- "${old[@]}"
	state_is shop.1 '1 running'
	[[ $(containers a) == 'shop.1 shop.3' ]]
}

scale_recovers_and_stops_gracefully() {
	cluster_with_engine a -- a
	on_host a mkdir -p /run/project/data
	on_host a env -C /run/project PATH="$PODMAN5_PATH:$PATH" "$HEDDLE" service create --network web shop -- \
		"$ENGINE" container run --rm --network web --label heddle.service=other -v ./data:/data bb \
		sh -c 'trap "echo saved >>/data/log; exit" TERM; sleep 1000 & wait' 3>&- 4>&-
	fails_with no-such-program service a scale shop=2 -- "$ENGINE" run bb no-such-program
	[[ $(containers a) == shop.1 ]]
	service a scale shop=4
	wait_for states_are a Running,Running,Running,Running

	hold_connection shop.2
	service a drain -t 0 shop.4
	service_start scale -t 600 shop=1
	wait_for states_are a Draining,Draining,Draining,Running
	service a drain -t 0 shop.3
	service_interrupt
	service a scale shop=4
	[[ $(service a ps --format '{{.Name}} {{.CurrentState}}' shop | grep Draining | xargs) == 'shop.3 Draining shop.4 Draining' ]]

	service a scale -t 1 shop=1
	on_host a mv /run/project /run/moved
	service a rm shop
	[[ -z $(containers a) && $(on_host a grep -c saved /run/moved/data/log) == 4 ]]
	[[ -z $(on_host a ls -A /var/lib/heddle/services) ]]
}

# bats test_tags=slow
@test "scale keeps a working command and its directory, recovers from Ctrl-C, and sends SIGTERM, with Docker" {
	need_dockerd
	ENGINE=docker
	scale_recovers_and_stops_gracefully
}

# bats test_tags=slow
@test "scale keeps a working command and its directory, recovers from Ctrl-C, and sends SIGTERM, with Podman" {
	need_podman5
	ENGINE=podman
	scale_recovers_and_stops_gracefully
}

named_task_is_managed() {
	cluster_with_engine a -- a
	local named=("$ENGINE" run --name Front_end bb sh -c)
	fails_with '2 tasks cannot share' service a create --network web --replicas 2 shop -- "${named[@]}" true
	service a create --network web -p 8080:80 shop -- "${named[@]}" "$(server one)"
	fails_with '2 tasks cannot share' service a scale shop=2
	fails_with 'use --order stop-first' service a update --order start-first shop -- "${named[@]}" "$(server two)"
	fails_with 'started again' service a update shop -- "${named[@]}" "$(crashing two 'sleep 3')"
	[[ $(containers a) == Front_end && $(service a ls 2>&1) != *note:* ]]
	answers_are one
	service a update --order stop-first shop -- "$ENGINE" run --rm --name Front_end bb sh -c "$(server two)"
	service a update --order stop-first shop -- "${named[@]}" "$(server three)"
	[[ $(containers a) == Front_end ]]
	answers_are three

	service a scale shop=2 -- "$ENGINE" run bb sh -c "$(server four)"
	engine a rename shop.1 mine
	fails_with 'heddle does not manage' service a update shop -- "$ENGINE" run --name mine bb
	service a rm shop
	[[ $(containers a) == mine ]]
}

# bats test_tags=slow
@test "a task keeps the command's --name through updates, and a renamed one is left alone, with Docker" {
	need_dockerd
	ENGINE=docker
	named_task_is_managed
}

# bats test_tags=slow
@test "a task keeps the command's --name through updates, and a renamed one is left alone, with Podman" {
	need_podman5
	ENGINE=podman
	named_task_is_managed
}

# bats test_tags=slow
@test "a service on another network replaces the tasks of its removed namesake, and those of a previous engine are still removed" {
	need_dockerd
	need_podman5
	ENGINE=docker
	cluster_with_engine a -- a
	ENGINE=podman engine_start a
	heddle a network create --driver overlay back
	wait_for docker_has a back
	# As if another host had removed the service.
	move_to() {
		netd_ask a service.remove '{"name": "shop"}'
		service a create --network "$1" -p 8080:80 shop
	}
	service a create --detach --network web shop -- docker run bb sh -c "$(server one)"
	move_to back
	# A scale that fails leaves the task to the next one.
	docker a tag bb spare
	docker a rmi --force bb
	not service a scale shop=1
	docker a tag spare bb
	service a scale shop=1
	wait_for answers_are one
	[[ $(containers a) == shop.1 ]]
	move_to web
	fails_with 'service scale shop=1 -- COMMAND' service a update shop -- docker run bb sh -c "$(server one)"
	service a create --update --network web -p 8080:80 shop -- docker run bb sh -c "$(server one)"
	wait_for answers_are one
	[[ $(containers a) == shop.1 ]]

	[[ $(service a scale shop=1 -- env docker run bb 2>&1) != *'previous engine'* ]]
	[[ $(service a scale shop=1 -- podman run bb sh -c "$(server two)" 2>&1) == *'previous engine'*'scale shop=0'* ]]
	service a scale shop=0
	[[ -z $(containers a) && -z $(ENGINE=podman containers a) ]]
}

# image_label_makes_no_replica: the image is committed from a replica, so it has all of that one's labels
image_label_makes_no_replica() {
	local command=("$ENGINE" run --stop-signal KILL copy sleep 1000)
	engine a tag bb copy
	service a create --network web --replicas 1 copies -- "${command[@]}"
	engine a commit copies.1 copy >/dev/null
	engine a run --detach --name copies.7 --network web --network-alias copies copy >/dev/null
	engine a create --name copies.8 copy >/dev/null
	service a scale copies=2
	[[ $(containers a) == 'copies.1 copies.2 copies.7 copies.8'* ]]
	service a scale -t 0 copies=0
	[[ $(containers a) == 'copies.7 copies.8'* ]]
	[[ $(engine a inspect --format '{{.State.Running}}' copies.7) == true ]]
}

# checks_count: tasks that the engine started by itself
checks_count() {
	cluster_with_engine a -- a
	service a create --network web -p 8080:80 shop
	local run=(run --detach --network web --network-alias shop "${CHECK[@]}" --health-retries 1)
	engine a "${run[@]}" --name good bb sh -c "$(server good)"
	engine a "${run[@]}" --name sick bb sh -c "$(server sick)"
	engine a "${run[@]}" --name slow --health-start-period 10m --health-retries 1000 bb
	wait_for 60 states_are a 'Running (health: starting),Running (healthy),Running (healthy)'
	answers_are 'good sick'
	engine a rm --force slow
	engine a exec sick busybox mv /tmp/index.html /tmp/page
	wait_for 60 states_are a 'Running (healthy),Running (unhealthy)'
	answers_are good
	service a update --no-healthcheck shop
	states_are a Running,Running
	service a update --label-add tier=front shop
	[[ $(netd_ask a service.inspect '{"name": "shop"}' | jq .engineHealth) == false ]]
}

@test "a task gets connections only while Docker's health check passes, unless the service opts out" {
	need_dockerd
	ENGINE=docker
	checks_count
}

# bats test_tags=slow
@test "scale leaves a Docker container alone that has the service's label from its image" {
	need_dockerd
	ENGINE=docker
	cluster_with_engine a -- a
	image_label_makes_no_replica
}

# bats test_tags=slow
@test "scale leaves a Podman container alone that has the service's label from its image" {
	need_podman5
	ENGINE=podman
	cluster_with_engine a -- a
	image_label_makes_no_replica
}

@test "a task gets connections only while Podman's health check passes, unless the service opts out" {
	need_podman5
	ENGINE=podman
	checks_count
}
