# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2034,SC2154 # for the tests; capture sets what a command said
#
# base - paths, captured commands, failure reporting and waiting, for every test

TOP_DIR=$(cd "${BASH_SOURCE[0]%/*}/../.." && pwd)
BIN_DIR=$TOP_DIR/tests/lib/bin
PY_DIR=$TOP_DIR/tests/lib/py
GOLDEN=$TOP_DIR/tests/e2e/golden
PLUGINS=${PLUGINS:-${HEDDLE_PLUGINS:-$TOP_DIR/build/plugins}}

# Engines that tests/lib/bin/fetch has unpacked.  HEDDLE_DOCKER=20 or 26 selects an older Docker, and HEDDLE_PODMAN=6 puts Podman 6
# in the place of Podman 5.
ENGINES_DIR=${HEDDLE_ENGINES:-${XDG_CACHE_HOME:-$HOME/.cache}/heddle/engines}
DOCKER_DIR=$ENGINES_DIR/docker-${HEDDLE_DOCKER:-28}
PODMAN_MAJOR=${HEDDLE_PODMAN:-5}
PODMAN5_DIR=$ENGINES_DIR/podman-$PODMAN_MAJOR
COMPOSE_BIN=$PODMAN5_DIR/bin/docker-compose

# For names that are global to the machine, such as a cgroup's.  PIDs are not unique: each file has its own PID namespace
# (tests/lib/bin/apart).
TEST_ID=${BATS_RUN_TMPDIR:+${BATS_RUN_TMPDIR##*-}-}$$

# For `env -i "$KEEP_SANITIZER_LOG" PROGRAM`: without this variable, tests/run would miss the sanitizers' reports.
KEEP_SANITIZER_LOG=HEDDLE_SANITIZER_LOG=${HEDDLE_SANITIZER_LOG:-}

# Bats records each command to report the line of a failure, which is slow.  This limits it to the commands of the test's own
# body, which bats 1.11 enters only after the setup.
trace_test_body_only() {
	set +T
	! declare -F "${BATS_TEST_NAME:-}" >/dev/null || declare -ft "$BATS_TEST_NAME"
}

# After trace_test_body_only, a false [[ ]] is attributed to line 1.  This reports the previously recorded line instead.
blame_line() {
	[[ ${BATS_DEBUG_LAST_STACK_TRACE[0]-} != "1 "* ]] ||
		BATS_DEBUG_LAST_STACK_TRACE=("${BATS_DEBUG_LASTLAST_STACK_TRACE[@]}")
}

# unanswered PING…: the ping ran and got no reply.  A wrong namespace or address does not count.
unanswered() {
	local said
	! said=$(LC_ALL=C "$@" 2>&1) || return 1
	[[ $said == *' packets transmitted'* || $said == *'ping: connect: '* ]] || { echo "$said" >&2; return 1; }
}

# find_inherited_sysctls: sets INHERITED_SYSCTLS to assignments that restore the kernel's defaults.  A new network
# namespace copies its IPv4 settings from the machine, where an engine, a distribution or heddle may have changed them.
find_inherited_sysctls() {
	local scope setting value
	INHERITED_SYSCTLS=
	for scope in all default; do
		for setting in forwarding=0 rp_filter=0 route_localnet=0 accept_local=0 src_valid_mark=0 proxy_arp=0 arp_{filter,ignore,announce,notify,accept}=0 \
			{accept,send}_redirects=1 promote_secondaries=0; do
			read -r value <"/proc/sys/net/ipv4/conf/$scope/${setting%=*}"
			# Writing forwarding changes accept_redirects, so one difference restores all that follow.
			[[ $value == "${setting#*=}" && -z $INHERITED_SYSCTLS ]] || INHERITED_SYSCTLS+=" net.ipv4.conf.$scope.$setting"
		done
	done
}
find_inherited_sysctls

# reset_sysctls COMMAND…: in a new namespace, which COMMAND enters
# shellcheck disable=SC2086 # a list
reset_sysctls() { [[ -z $INHERITED_SYSCTLS ]] || "$@" sysctl -qw $INHERITED_SYSCTLS; }

# capture COMMAND…: run it; sets $status, $out and $errout
capture() {
	status=0
	out=$("$@" 2>"$BATS_TEST_TMPDIR/stderr") || status=$?
	IFS= read -r -d '' errout <"$BATS_TEST_TMPDIR/stderr" || errout=${errout%$'\n'}
}

# feed TEXT COMMAND…: run a command with a pipe as its stdin, as a runtime does
feed() {
	local text=$1
	shift
	printf '%s' "$text" | "$@"
}

# fail TEXT…: fail the test with TEXT and the output of the last captured command
fail() {
	printf '%s\n' "$*"
	[[ ! -v errout ]] || printf 'exit %s\nstdout: %s\nstderr: %s\n' "$status" "$out" "$errout"
	return 1
}

# assert_apart: under bats, stop unless the file has its own /run, /etc and /var/lib
assert_apart() { [[ -n ${HEDDLE_APART:-} || -z ${BATS_ROOT:-} ]] || fail "this test would write to the machine: run it by tests/run"; }

# not COMMAND…: unlike `! COMMAND`, this fails a test, and can be an argument of wait_for
not() { ! "$@"; }

# fails_with TEXT COMMAND…: sets $status and $output
fails_with() {
	run "${@:2}"
	[[ $status -ne 0 && $output == *"$1"* ]] || { echo "status $status: $output" >&2; return 1; }
}

# known_fault DESCRIPTION PATTERN COMMAND…: COMMAND is an assertion that an open fault of heddle breaks.  It must fail, and its last line
# must match the glob PATTERN.  The test is then reported as waiting, and goes on.  COMMAND runs in a subshell.
known_fault() {
	local log result=0
	log=$(mktemp -p "$BATS_TEST_TMPDIR")
	# In the background, because a subshell whose status is tested ignores errexit.
	(
		trap - ERR DEBUG EXIT
		set -e
		"${@:3}"
	) >"$log" 2>&1 &
	wait $! || result=$?
	cat "$log"
	((result != 0)) || { echo "this fault is gone, so remove known_fault and keep its command: $1"; return 1; }
	# shellcheck disable=SC2053 # a pattern
	[[ $(tail -n 1 "$log") == $2 ]] || { echo "this is not the known fault, which ends with: $2"; return 1; }
	# Outside bats, descriptor 3 is closed.
	echo "# waiting: $1" 2>/dev/null >&3 || echo "waiting: $1"
}

# assert_ok: the captured command succeeded
assert_ok() {
	((status == 0)) || fail "the command failed"
}

# assert_silent: success with empty stdout, as for a plugin's DEL, CHECK, GC and STATUS
assert_silent() {
	assert_ok
	[[ -z $out ]] || fail "stdout should be empty"
}

# assert_json FILTER [JQ-ARGUMENT…]: FILTER is true of stdout
assert_json() {
	local filter=$1
	shift
	jq_true "$filter" "$@" <<<"$out" >/dev/null || fail "not true of stdout: $filter"
}

# jq_true ARGUMENT…: like jq -e, but false on empty input, such as after a failed command.  jq 1.6 treats that as true.
jq_true() {
	local said
	said=$(jq -e "$@") && [[ -n $said ]] && printf '%s\n' "$said"
}

# jq_sorted ARGUMENT…: jq with sorted keys.  gojq, which tests/run may install as jq, always sorts them and has no -S.
jq_sorted() {
	if [[ $(jq --version) == gojq* ]]; then jq "$@"; else jq -S "$@"; fi
}

# process_of PID: set $process to "PID START", which identifies the process uniquely.  A busy machine reuses PIDs within a minute,
# so a test could otherwise kill another test's process.
process_of() {
	local stat
	{ read -r stat <"/proc/$1/stat"; } 2>/dev/null || return
	read -ra stat <<<"${stat##*) }"
	process="$1 ${stat[19]}"
}

# process_kill PROCESS…: kill those that are still running
process_kill() {
	local each process
	for each; do
		! process_of "${each% *}" || [[ $process != "$each" ]] || kill -KILL "${each% *}" 2>/dev/null || :
	done
	return 0
}

# For wait_for: a ping that exits at the first reply or the first error, such as for an address that is not known yet.
PING_ONCE=(ping -q -n -i 0.2 -c 1 -w 5)

# wait_for [SECONDS] COMMAND…: retry until COMMAND succeeds, or fail.  SECONDS (default 30) is for an idle machine, and is
# multiplied by WAIT_FACTOR on a busy one.  Polling backs off to save CPU time: quickly to 0.25 s, and within ten seconds to 1 s.
WAIT_FACTOR=${WAIT_FACTOR:-4}
wait_for() {
	local seconds=30 ms=20 pause end
	[[ $1 == *[!0-9]* ]] || { seconds=$1; shift; }
	((seconds *= WAIT_FACTOR))
	end=$((SECONDS + seconds + 1))
	until "$@"; do
		# Not left to errexit, which is off in a command substitution.
		((SECONDS < end)) || { echo "waited $seconds s in vain for: $*" >&2; return 1; }
		printf -v pause '0.%03d' "$ms"
		sleep "$pause"
		((ms += ms / (ms < 250 ? 5 : 12), ms = ms > 999 ? 999 : ms))
	done
}

# has_server tcp|udp PORT COMMAND…: a socket listens on the port, in the network namespace that COMMAND enters
has_server() { [[ -n $("${@:3}" ss -Hln "--$1" "sport = :$2") ]]; }

# wait_for_server tcp|udp PORT COMMAND…: after every start of a server, as in: wait_for_server tcp 80 in_ns web
wait_for_server() { wait_for has_server "$@"; }

# is_watched FILE COMMAND…: a process has an inotify watch on the file, as it is seen where COMMAND enters
is_watched() { grep -qs "^inotify .* ino:$(printf %x "$("${@:2}" stat -c %i "$1")") " /proc/[0-9]*/fdinfo/*; }

# kill_and_wait PID…: kill returns immediately, but a process holds its sockets and locks until it has exited
kill_and_wait() {
	local pid
	kill -KILL "$@"
	for pid; do wait_for is_dead "$pid"; done
}
is_dead() { ! grep -qs '^State:.[^ZX]' "/proc/$1/status"; }
is_traced() { ! grep -qs '^TracerPid:.0$' "/proc/$1/status"; }

# forks_no_worker PID COMMAND…: COMMAND succeeds, and the watcher PID, which has run jobs before, runs none for it.  Use it with
# wait_for, since earlier work may be pending.  A process's page faults count as its parent's once it is reaped.
forks_no_worker() {
	local before
	before=$(cut -d' ' -f11 "/proc/$1/stat")
	"${@:2}" || return
	sleep 1 # ten times the watcher's delay
	((before > 0)) && [[ $(cut -d' ' -f11 "/proc/$1/stat") == "$before" ]]
}

# busybox_root DIRECTORY: the root file system of the tests' containers, so that no registry is contacted
busybox_root() {
	local applet
	mkdir -p "$1"/{bin,etc,proc,sys,dev,tmp}
	cp /bin/busybox "$1/bin/"
	for applet in cat echo false httpd ip ls nc nslookup ping sh sleep true wget; do
		ln -sf busybox "$1/bin/$applet"
	done
}

# make_rootfs: the image's files, to which a test may add before it starts an engine
make_rootfs() {
	ROOTFS=${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}/rootfs
	[[ -e $ROOTFS ]] || busybox_root "$ROOTFS"
}

# busybox_import COMMAND…: the image bb, a static busybox that sleeps, as in: busybox_import docker a import
busybox_import() {
	make_rootfs
	tar -C "$ROOTFS" -c . | "$@" --change 'CMD ["/bin/sleep", "100000"]' - bb:latest >/dev/null
}

# A misspelt or missing helper ends the test, also after `!` or `run`, where its failure would count as the expected one.
command_not_found_handle() {
	echo "$1: command not found" | tee -a "${BATS_OUT:-/dev/null}" >&2
	[[ -z ${BATS_TEST_NAME:-} ]] || kill -TERM $$
	return 127
}

# need_fastpath_kernel: skips the test unless this kernel can load the BPF programs of fastpath
need_fastpath_kernel() {
	[[ -e /sys/kernel/btf/vmlinux ]] || skip "this kernel has no BTF"
	[[ $(printf '6.1\n%s\n' "$(uname -r)" | sort -V | head -1) == 6.1 ]] || skip "this kernel is older than 6.1"
}
