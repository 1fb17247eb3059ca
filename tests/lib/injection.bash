# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154 # capture sets what a command said
#
# injection - make system calls of a plugin or a daemon fail, with strace; load it after cni.bash

# add_faulted PLUGIN CONF CALL K FAULT: ADD id/eth0 in c1, failing its K-th CALL with the error FAULT, or killing it
# there (KILL).  Return: whether that call was reached.
add_faulted() {
	local plugin=$1 config=$2 call=$3 k=$4 fault="error=$5" log=$BATS_TEST_TMPDIR/strace
	[[ $5 != KILL ]] || fault=signal=KILL
	capture feed "$config" env CNI_COMMAND=ADD CNI_PATH="$PLUGINS" CNI_CONTAINERID=id CNI_IFNAME=eth0 \
		CNI_NETNS="$(netns_path c1)" ASAN_OPTIONS=detect_leaks=0 nsenter --net="$(netns_path host)" -- \
		timeout 60 strace -f -qq -o "$log" -e trace="$call" -e inject="$call:$fault:when=$k" "$PLUGINS/$plugin"
	grep -qE '\(INJECTED\)|killed by SIGKILL' "$log"
}

# after_fault PLUGIN CONF BEFORE WHERE: a failed ADD has rolled back, unless it was killed; a successful one passes
# CHECK; after DEL the test's function `left` prints BEFORE again
after_fault() {
	local plugin=$1 config=$2 before=$3 where=$4
	if ((status == 0)); then
		cni CHECK "$plugin" "$(with_prev "$config")" id c1 eth0
		((status == 0)) || fail "CHECK after $where"
	elif ((status < 128)) && [[ $(left) != "$before" ]]; then
		fail "not undone after $where: $(diff <(printf '%s' "$before") <(left))"
	fi
	cni DEL "$plugin" "$config" id c1 eth0
	((status == 0)) || fail "DEL after $where"
	[[ $(left) == "$before" ]] || fail "left by DEL after $where: $(diff <(printf '%s' "$before") <(left))"
}

# each_fault PLUGIN CONF FAULT CALL…: inject FAULT into each of these calls in turn
each_fault() {
	local plugin=$1 config=$2 fault=$3 before call k
	shift 3
	before=$(left)
	for call; do
		k=0
		while add_faulted "$plugin" "$config" "$call" $((++k)) "$fault"; do
			after_fault "$plugin" "$config" "$before" "$call $k: $fault"
		done
		after_fault "$plugin" "$config" "$before" "a run with less than $k $call"
		((k > 1)) || fail "$plugin makes no $call"
	done
}

# calls_of PLUGIN CONF [IFNAME]: the system calls of an ADD that can fail and matter
calls_of() {
	# The first plugin after a boot creates the lock file and the records' directory, with calls that later runs do not repeat.
	mkdir -p /run/cni/heddle.attached
	cni DEL "$1" "$2" id c1 "${3:-eth0}"
	assert_silent
	capture feed "$2" env CNI_COMMAND=ADD CNI_PATH="$PLUGINS" CNI_CONTAINERID=id CNI_IFNAME="${3:-eth0}" \
		CNI_NETNS="$(netns_path c1)" ASAN_OPTIONS=detect_leaks=0 nsenter --net="$(netns_path host)" -- \
		strace -f -qq -o "$BATS_TEST_TMPDIR/trace" "$PLUGINS/$1"
	assert_ok
	sed -nE 's/^[0-9]+ +([a-z0-9_]+)\(.*/\1/p' "$BATS_TEST_TMPDIR/trace" | sort -u |
		grep -vE '^(execve|mmap|munmap|mprotect|brk|close|exit.*|rt_.*|arch_prctl|set_.*|rseq|prlimit64|access|pread64|newfstatat|fstat|getpid|getrandom)$'
}

# served_late PID COMMAND…: the process cannot accept connections for a while, as when it is out of descriptors, and
# must not spin; then COMMAND succeeds
served_late() {
	local calls=$BATS_TEST_TMPDIR/accepts tracer client
	strace -qq -o "$calls" -e trace=accept4 -e inject=accept4:error=ENFILE -p "$1" 3>&- &
	tracer=$!
	lab_kill_later "$tracer"
	wait_for 30 is_traced "$1"
	"${@:2}" <&0 3>&- &
	client=$!
	wait_for 30 has_tried_again "$calls"
	(($(grep -c ENFILE "$calls") < 5)) || fail "it has called accept4() $(grep -c ENFILE "$calls") times"
	kill "$tracer"
	wait "$client"
}
has_tried_again() { (($(grep -c ENFILE "$1") > 1)); }
