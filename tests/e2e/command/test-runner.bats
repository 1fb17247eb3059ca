#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# test-runner - tests/run reports the faults that a test's assertions miss, and forgives only what passes when its file is repeated
#
# covers: tests/run tests/lib/bin/{report,lint-cache} tests/lib/{host,cluster}.bash tests/lib/c/memory-faults.c lib/base/sanitizer-log.c

# shellcheck disable=SC2016,SC2154 # for the inner tests; capture sets what a command said
load ../../lib/base

FAULTY=${PLUGINS%/*}/memory-faults

setup() { DIR=$BATS_TEST_TMPDIR; }

# write_tests NAME BODY…: the file NAME.bats, with a test for each BODY
write_tests() {
	local body number=0
	for body in "${@:2}"; do printf '@test "test %d" { %s; }\n' $((++number)) "$body"; done >"$DIR/$1.bats"
}

# run_tests NAME…
run_tests() {
	local files=("${@/#/$DIR/}")
	capture env -C "$TOP_DIR" -i PATH=/usr/bin:/bin "HEDDLE_PLUGINS=$PLUGINS" "DIR=$DIR" "RECHECK=${RECHECK_LIMIT:-5}" \
		tests/run -l "$DIR/logs" -t 300 "${files[@]/%/.bats}" 3>&-
}

@test "each sanitizer's report fails the file, also from a confined process, and is not rechecked" {
	local fault
	local -A reports=([overflow]=heap-buffer-overflow [leak]='detected memory leaks' [undefined]='signed integer overflow')
	for fault in overflow leak undefined 'overflow confined' 'undefined confined'; do
		write_tests hidden "$FAULTY $fault 2>/dev/null || :"
		run_tests hidden
		[[ $status == 1 && $out == *'---- failed'*"sanitizer's report"*"${reports[${fault% *}]}"* ]] || fail "$fault should be reported"
		[[ ! -e $DIR/logs/hidden.bats.tap.again ]]
	done
	write_tests sound "$FAULTY none" "$FAULTY leak confined"
	run_tests sound
	assert_ok
}

@test "a sanitizer's report during a recheck fails the file" {
	write_tests late "if mkdir \$DIR/first; then false; fi; $FAULTY overflow || :"
	run_tests late
	[[ $status == 1 && $out == *heap-buffer-overflow*$'\n0 flaky\n'* ]] || fail "it should be reported"
}

@test "a test that trips over an earlier test's leftovers is not flaky" {
	write_tests order 'touch /run/marker' '[ ! -e /run/marker ]'
	run_tests order
	[[ $status == 1 && $out == *$'\n0 flaky\n1 passed, 1 failed, 0 skipped' ]] || fail "it should fail"
}

@test "failed files are repeated whole, once and in parallel, and their flaky tests are counted" {
	# Opening the FIFO blocks until the other file opens it, too.
	mkfifo "$DIR/fifo"
	write_tests a 'echo run >>$DIR/runs' 'if mkdir $DIR/a; then false; fi; : >$DIR/fifo'
	write_tests b 'if mkdir $DIR/b; then false; fi; : <$DIR/fifo'
	run_tests a b
	[[ $status == 0 && $out == *$'\n2 flaky\n3 passed, 0 failed, 0 skipped' ]] || fail "both should be flaky"
	[[ $(wc -l <"$DIR/runs") == 2 ]]
}

@test "a known fault is reported as waiting, and its test fails if it is gone or anything else fails" {
	local mark="known_fault 'it leaks' 'leak at *'"
	write_tests marks "$mark fail leak at 1" "$mark true" "$mark fail crash" "$mark eval 'false; fail leak at 1'" "$mark fail leak at 1; false"
	echo "load $TOP_DIR/tests/lib/base" >>"$DIR/marks.bats"
	RECHECK_LIMIT=0 run_tests marks
	[[ $status == 1 && $out == *$'\nwaiting: marks.bats: it leaks\n'*$'\n1 passed, 4 failed, 0 skipped' ]] || fail "only the first should pass"
	[[ $out == *'test 2'*'this fault is gone'*'test 3'*'not the known fault'*'test 4'*'not the known fault'* ]] || fail "it should say why"
}

@test "a host's teardown fails if netd has crashed, unless the test has killed it" {
	write_tests crash 'end_with ABRT' 'end_with ABRT; netd_start a' 'end_with ABRT; host_stop a' 'end_with KILL' 'netd_kill a; host_stop a' 'netd_stop a'
	printf '%s\n' "load $TOP_DIR/tests/lib/cluster" 'setup() { hosts_setup; host_start a; netd_start a; }' \
		'teardown() { hosts_teardown; true; }' 'end_with() { netd_signal a "$1"; wait_for is_dead "${NETD_PIDS[a]}"; }' >>"$DIR/crash.bats"
	RECHECK_LIMIT=0 run_tests crash
	[[ $(grep '^not ok' "$DIR/logs/crash.bats.tap" | cut -d ' ' -f 3 | xargs) == '1 2 3' ]] || fail "the first three should fail"
	[[ $(grep -c 'netd on host a has crashed with the status 134' "$DIR/logs/crash.bats.tap") == 3 ]]
}

@test "lint repeats a clean check only if the file, a header or the rules have changed, and a failed one always" {
	local file
	cd "$DIR"
	mkdir lib
	echo '#include "lib/a.h"' >lib/a.c
	touch lib/a.h .clang-tidy
	lint() { XDG_CACHE_HOME=$DIR "$BIN_DIR/lint-cache" lib/a.c -I. sh -c 'touch checked; ! grep fault lib/a.h'; }
	for file in lib/a.c lib/a.h .clang-tidy lib/.clang-tidy lib/a.c; do
		echo >>$file
		lint
		rm checked
		lint
		[[ ! -e checked ]]
	done
	echo fault >lib/a.h
	fails_with fault lint
	fails_with fault lint
}
