#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# map-crash - how soon the map lists a crash and its restart, and what an open page costs; writes build/map-crash.txt

# shellcheck disable=SC2154,SC2016,SC2034 # the libraries set and read them; scripts for containers

load ../lib/cluster
load ../lib/engine
load ../lib/browser

RESULTS=$TOP_DIR/build/map-crash.txt

setup_file() { : >"$RESULTS"; }
setup() {
	need_browser
	hosts_setup
	host_start a
}
teardown() {
	browser_teardown
	podman5_teardown
	docker_teardown
	hosts_teardown
}

now_ms() { echo $((${EPOCHREALTIME/./} / 1000)); }

start_map() {
	host_background a env "PATH=${PODMAN5_PATH:-/nonexistent}:$PATH" "$HEDDLE" --cni-plugin-path "$PLUGINS" map --port 8000 >"$BATS_TEST_TMPDIR/url" 2>/dev/null
	NETD_PIDS["map"]=$!
	browser_start on_host a
	browser_resize 1400 900
	wait_for test -s "$BATS_TEST_TMPDIR/url"
}

# watch_for SELECTOR TEXT: the page takes the time itself, so that WebDriver's delay does not count
watch_for() { js "window.seenAt = 0; const t = setInterval(() => { if ([...document.querySelectorAll('$1')].some(e => e.textContent.includes('$2'))) { seenAt = Date.now(); clearInterval(t); } }, 20)" >/dev/null; }
is_seen() { (($(js 'return seenAt') > 0)); }
ms_since() { wait_for 60 is_seen && echo $(($(js 'return seenAt') - $1)); }

# measure ENGINE_FUNCTION
measure() {
	local port crashes notes
	"$1" a network create --driver heddle shop
	"$1" a run --detach --name db --network shop bb sh -c 'trap "exit 2" USR1; httpd -f -p 5432 & wait'
	"$1" a run --detach --name web --network shop bb sh -c 'for i in $(seq 600); do nc -w 1 db 5432 </dev/null; sleep 1; done'
	start_map
	host_background a "$TOP_DIR/tests/bench/delaying_relay.py" 8001 8000 50
	NETD_PIDS["relay"]=$!
	wait_for_server tcp 8001 on_host a
	for port in 8000 8001; do
		browser_open "$(sed "s/:8000/:$port/" "$BATS_TEST_TMPDIR/url")"
		crashes='' notes=''
		for _ in 1 2 3; do
			wait_for 60 page_shows '#summary.yes' 'No failing'
			watch_for '#news li.error b' 'db has exited with status 2'
			kill -USR1 "$("$1" a inspect -f '{{.State.Pid}}' db)"
			crashes+=" $(ms_since "$(now_ms)")"
			[[ -z ${HEDDLE_SCREENSHOTS:-} ]] || browser_screenshot "$HEDDLE_SCREENSHOTS/$1-crash.png"
			watch_for '#news li.note b' 'is up again'
			"$1" a start db
			notes+=" $(ms_since "$(now_ms)")"
		done
		echo "$1, round trip $(((port - 8000) * 100)) ms: crash after$crashes ms; note after$notes ms" >>"$RESULTS"
	done
	[[ -z ${HEDDLE_SCREENSHOTS:-} ]] || browser_screenshot "$HEDDLE_SCREENSHOTS/$1-note.png"
}

@test "Docker" {
	need_dockerd
	docker_host a
	measure docker
}

@test "Podman" {
	need_podman5
	podman5_host a
	measure podman5
}

# cpu_ms PID…: of those processes and their children, whether these have ended or not
cpu_ms() {
	local pid child ticks=0 fields
	for pid; do
		read -ra fields <"/proc/$pid/stat" || continue
		ticks=$((ticks + fields[13] + fields[14] + fields[15] + fields[16]))
		for child in $(<"/proc/$pid/task/$pid/children"); do ticks=$((ticks + $(cpu_ms "$child") / 10)); done
	done 2>/dev/null
	echo $((ticks * 10))
}

@test "200 busy containers" {
	local n before since
	need_dockerd
	docker_host a
	for n in {0..7}; do docker a network create "net$n"; done
	for n in {0..199}; do
		docker a run --detach --name "c$n" --network "net$((n % 8))" bb sh -c \
			"nc -ll -p 80 -e cat & sleep 1; for i in \$(seq 300); do echo; sleep 2; done | nc c$((n < 8 ? n : n - 8)) 80; wait" &
		((n % 4 < 3)) || wait $!
	done
	start_map
	browser_open "$(<"$BATS_TEST_TMPDIR/url")"
	wait_for 120 page_shows '#count' '200 containers'
	wait_for 120 not page_shows '#summary' Checking
	before=$(cpu_ms "${NETD_PIDS["map"]}" "${DAEMON_PIDS[a/dockerd]}") since=$(now_ms)
	sleep 70
	echo "$(page_text '#count'): $((($(cpu_ms "${NETD_PIDS["map"]}" "${DAEMON_PIDS[a/dockerd]}") - before) * 1000 / ($(now_ms) - since))) ‰ of a CPU" >>"$RESULTS"
}
