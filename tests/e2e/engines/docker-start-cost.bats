#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What the driver does for one start and stop of a container does not depend on the other containers, and its shortcuts
# survive `docker stats` and live restore.  HEDDLE_OTHERS is the number of other containers, by default 30.
#
# covers: drivers/docker/{changed-containers,endpoint,inspect-after-join,network,sandbox}.*

# shellcheck disable=SC2154,SC2016 # the libraries set them; awk programs

load ../../lib/cluster
load ../../lib/engine

setup() { need_dockerd; hosts_setup; host_start a b; behind_router a b; }
teardown() { docker_teardown; hosts_teardown; }

HOST=10.99.0.1

driver_pids() {
	local pid
	for pid in $(processes_of a); do
		[[ $(cat "/proc/$pid/comm" 2>/dev/null) != heddle-docker ]] || echo "$pid"
	done
}
has_name() { [[ $(heddle a names web) == *" $1"* ]]; }
# The process that follows a Join publishes the aliases last, and does not wait for requests in poll().
driver_is_idle() {
	local pid
	for pid in $(driver_pids); do [[ $(cat "/proc/$pid/wchan" 2>/dev/null) == *poll* ]] || return 1; done
}
# has_searched LOG: the watcher has looked for unfinished work, as it does two seconds after an event
has_searched() {
	awk '/inotify_add_watch/ { watcher = $1 } $1 == watcher && /"\/run\/heddle\/docker", .*O_DIRECTORY/ { found = 1 } END { exit !found }' "$1"
}

# calls_per_start OPTION…: the system calls of the driver and its children, the least of three starts: it polls while dockerd works
calls_per_start() {
	local i pid pids tracer log=$BATS_TEST_TMPDIR/calls
	for i in 1 2 3; do
		docker a create --name one --network web --network-alias "alias$i" "$@" bb >/dev/null
		wait_for driver_is_idle
		mapfile -t pids < <(driver_pids)
		strace -q -f -o "$log" "${pids[@]/#/-p}" 3>&- 4>&- &
		tracer=$!
		for pid in "${pids[@]}"; do wait_for is_traced "$pid"; done
		docker a start one >/dev/null
		wait_for has_name "alias$i"
		wait_for has_searched "$log"
		wait_for driver_is_idle
		kill "$tracer"
		wait "$tracer" || :
		docker a rm --force one >/dev/null
		# Without the idle rounds of that polling: a few calls, and a sleep.
		awk '/ resumed>|^[0-9]+ +(\+\+\+|---)/ { next } { n++; round[$1]++ }
			/nanosleep/ { if (round[$1] < 40) n -= round[$1]; round[$1] = 0 } END { print n }' "$log"
	done | sort -n | head -1
}

# bats test_tags=slow
@test "a start makes as many system calls beside other containers as on an empty host" {
	local others=${HEDDLE_OTHERS:-30} i published exposed beside
	strace -o /dev/null true || skip "machine: strace does not work"
	docker_host a
	network_new a web
	run_on a first web -p 9000:80
	published=$(calls_per_start -p 8080:80)
	exposed=$(calls_per_start --expose 80)
	((published > 500 && exposed > 500))
	for ((i = 1; i <= others; i++)); do run_on a "other$i" web -p $((9000 + i)):80; done
	beside=$(calls_per_start -p 8080:80)
	echo "# with -p: $published system calls, and $beside beside $others containers" >&3
	((beside * 10 <= published * 12))
	beside=$(calls_per_start --expose 80)
	echo "# with EXPOSE: $exposed system calls, and $beside beside $others containers" >&3
	((beside * 10 <= exposed * 12))
}

# bats test_tags=slow
@test "a start and a stop read no other network's conflist, and follow an edit of their own" {
	local log=$BATS_TEST_TMPDIR/calls
	strace -o /dev/null true || skip "machine: strace does not work"
	reads_only_own_conflist() {
		local pid pids tracer
		wait_for driver_is_idle
		mapfile -t pids < <(driver_pids)
		strace -q -f -e trace=openat -o "$log" "${pids[@]/#/-p}" 3>&- 4>&- &
		tracer=$!
		for pid in "${pids[@]}"; do wait_for eval "is_traced $pid || is_dead $pid"; done
		docker a run --rm --network web bb true
		kill "$tracer"
		wait "$tracer"
		grep -q zz-heddle-web.conflist "$log" && ! grep zz-heddle-idle.conflist "$log"
	}
	docker_host a
	network_new a idle
	network_new a web
	# Each of dockerd's connections has a process, which reads all files once.
	wait_for reads_only_own_conflist
	heddle a network update -o com.docker.network.driver.mtu=1400 web
	[[ $(docker a run --rm --network web bb cat /sys/class/net/eth0/mtu) == 1400 ]]
}

forwards() { connects b $HOST "$1"; }
# Apart from the host's uplink.
has_no_veths() { (($(on_host a ip -o link show type veth | wc -l) == 1)); }
start_web() { docker a start web >/dev/null && track web && listen web 80 && wait_for forwards 8080; }

# bats test_tags=slow
@test "a container with ports stops and starts again while docker stats runs, and after a live restore" {
	local stats=$BATS_TEST_TMPDIR/stats before
	has_samples() { (($(grep -c 'web [1-9]' "$stats") > $1)); }
	docker_host a --live-restore
	network_new a net --subnet 10.7.1.0/24
	docker a create --name web --network net -p 8080:80 bb
	start_web
	docker a stats --all --format '{{.Name}} {{.NetIO}}' >"$stats" 2>&1 3>&- 4>&- &
	wait_for has_samples 0
	docker a stop -t 0 web
	stop_listeners
	wait_for has_no_veths
	start_web
	before=$(grep -c 'web [1-9]' "$stats")
	wait_for has_samples "$before"

	dockerd_kill a
	dockerd_start a --live-restore
	wait_for forwards 8080
	[[ $(docker a stats --no-stream --format '{{.NetIO}}' web) == [1-9]* ]]
	docker a stop -t 0 web
	stop_listeners
	wait_for has_no_veths
	start_web
	docker a rm --force web
	stop_listeners
	wait_for has_no_veths
	[[ $(docker a network inspect -f '{{len .Containers}}' docker_gwbridge) == 0 ]]
	wait_for has_no_elements_of_ports
}
has_no_elements_of_ports() { [[ $(on_host a nft list map inet heddle port4) != *8080* ]]; }
