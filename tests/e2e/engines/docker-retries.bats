#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-retries - the watcher finishes what has failed in or after Join and Leave
#
# covers: host/repair/docker-pending.* drivers/docker/{changed-containers,refresh-in-child,stale-endpoints,sandbox,watch-events}.* cli/doctor/docker-unfinished.*

# shellcheck disable=SC2016,SC2154 # jq programs; set by the library
load ../../lib/cluster
load ../../lib/engine

setup() {
	need_dockerd
	hosts_setup
	host_start a b
}
teardown() { docker_teardown; hosts_teardown; }

doctor_says() { [[ $(heddle a doctor) == *"$1"* ]]; }
cache_is() { on_host a mount -o "remount,bind,$1" /var/lib/cni; }

@test "a teardown that has failed is named by doctor, and then frees its address and its port" {
	docker_host a
	network_new a web --subnet 10.50.0.0/24
	run_on a old web --ip 10.50.0.11 -p 8082:80
	track old
	listen old 80
	wait_for connects b "$(host_ip a)" 8082
	stop_listeners
	on_host a mount --bind /var/lib/cni /var/lib/cni
	cache_is ro
	docker a rm --force old
	wait_for doctor_says 'on the network web, but the driver has not: it keeps 10.50.0.11'
	cache_is rw
	wait_for not doctor_says 'but the driver has not'
	run_on a new web --ip 10.50.0.11 -p 8082:80
	track new
	listen new 80
	wait_for connects b "$(host_ip a)" 8082
}

# bats test_tags=slow
@test "so is a disconnect that has failed after its interface was deleted, while the container keeps running" {
	docker_host a
	network_new a web --subnet 10.50.0.0/24
	network_new a other
	run_on a app web --ip 10.50.0.11
	docker a network connect other app
	on_host a mount --bind -o ro /var/lib/cni/networks /var/lib/cni/networks
	docker a network disconnect web app
	docker_get a '/containers/app/stats?stream=false&one-shot=true' | jq_true '.networks | keys == ["eth1"]'
	wait_for doctor_says 'on the network web, but the driver has not: it keeps 10.50.0.11'
	on_host a umount /var/lib/cni/networks
	wait_for not doctor_says 'but the driver has not'
	[[ $(on_host a ip -o link) != *': h'[dl]* && $(on_host a nft list table inet heddle) != *10.50.0.11* ]]
	run_on a new web --ip 10.50.0.11
}

state_of() { echo "/run/heddle/docker-sandboxes/$(basename "$(docker a inspect -f '{{.NetworkSettings.SandboxKey}}' "$1")")"; }
is_complete() { on_host a jq -e 'has("pending") | not' "$(state_of "$1")" >/dev/null; }

# bats test_tags=slow
@test "only the step of a start that has failed is tried again" {
	local lock
	docker_host a
	network_new a web
	network_new a other --internal
	run_on a app web -p 8080:80
	track app
	wait_for is_complete app
	in_docker a app ip route del default
	# The next resolver cannot open its lock.
	lock=$(state_of app).resolver
	on_host a sh -c 'rm "$0" && mkdir "$0"' "$lock"
	# shellcheck disable=SC2046 # a list
	kill $(resolvers_of a)
	docker a network connect other app
	wait_for doctor_says "the driver could not set up the resolver of Docker's container app: "
	on_host a rmdir "$lock"
	wait_for is_complete app
	resolves app app.web.heddle.internal "$(docker_ip a app web)"
	[[ -z $(in_docker a app ip route show default) ]]
}

@test "a step that is pending in a stored state is finished after the watcher's start" {
	local state
	docker_host a
	network_new a web
	run_on a app web
	wait_for is_complete app
	driver_end a
	state=$(on_host a jq --slurpfile stored "$TOP_DIR/tests/stored/docker-sandbox-1.json" '.pending = $stored[0].pending' "$(state_of app)")
	on_host a tee "$(state_of app)" <<<"$state"
	doctor_says "could not set up the resolver of Docker's container app: cannot start"
	driver_start a
	wait_for is_complete app
}

# bats test_tags=slow
@test "a container whose state is locked does not hold up another's events" {
	local lock
	docker_host a
	network_new a web
	run_on a slow web
	run_on a quick web
	track quick
	wait_for is_complete slow
	lock=$(state_of slow).lock
	daemon_start a holder flock --no-fork "$lock" sh -c 'touch "$0"; exec sleep 600' "$BATS_TEST_TMPDIR/held"
	wait_for test -e "$BATS_TEST_TMPDIR/held" # the watcher may have had the lock first
	docker a rename slow slower
	docker a rename quick quicker
	wait_for resolves quick quicker.heddle.internal "$(docker_ip a quicker web)"
	heddle a ps --format '{{.Name}}' | grep -qx slow
	daemon_stop a holder
	wait_for resolves quick slower.heddle.internal "$(docker_ip a slower web)"
}

# bats test_tags=slow
@test "the watcher closes its event stream as soon as dockerd begins to stop, which would wait for it" {
	local pid
	has_clients() { [[ -n $(on_host a ss -Hx state established src /run/docker.sock) ]]; }
	docker_host a
	(($(docker_major a) > 20)) || skip "Docker 20 does not wait for event streams"
	# It ignores SIGTERM, so dockerd keeps stopping.
	run_on a slow none --stop-timeout 600
	pid=$(docker a inspect -f '{{.State.Pid}}' slow)
	wait_for has_clients
	kill "${DAEMON_PIDS[a/dockerd]}"
	wait_for not has_clients
	not is_dead "${DAEMON_PIDS[a/dockerd]}"
	kill -KILL "$pid"
	dockerd_stop a
}

# bats test_tags=slow
@test "a renamed container does not get its old name back at a live restore" {
	local old
	docker_host a --live-restore
	network_new a web
	run_on a db web --hostname primary
	old=$(docker_ip a db web)
	docker a rename db db-old
	run_on a db web
	track db
	dockerd_stop a
	dockerd_start a --live-restore
	# The watcher handles this event after it has refreshed all containers.
	docker a rename db-old db-older
	wait_for resolves db db-older.heddle.internal "$old"
	resolves db db.heddle.internal "$(docker_ip a db web)"
	resolves db primary.heddle.internal "$old"
}
