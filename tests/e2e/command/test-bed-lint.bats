#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# test-bed-lint - make lint rejects a copy of a function of tests/lib, and a dockerd that is started elsewhere
#
# covers: tests/checks/test-bed

# shellcheck disable=SC2016 # lines of other scripts
load ../../lib/base

setup() {
	tree=$BATS_TEST_TMPDIR/tree
	mkdir -p "$tree"/tests/{lib,e2e}
	cp "$TOP_DIR"/tests/lib/*.bash "$tree/tests/lib"
}

# check_line LINE: as the second line of a test file
check_line() {
	printf '\n%s\n' "$1" >"$tree/tests/e2e/new.bats"
	run "$TOP_DIR/tests/checks/test-bed" "$tree"
}

@test "a function of tests/lib that is defined again is reported with both places" {
	local line
	for line in 'WORD() { :; }' $'\tWORD () {' 'function WORD {' 'WORD() (' 'setup() { WORD() { :; }; }' 'WORD()' \
		'if true; then WORD() { :; }; fi' '@test "one line" { WORD() { :; }; echo "a" b; }'; do
		check_line "${line//WORD/on_host}"
		[[ $status == 1 && $output == 'tests/e2e/new.bats:2: on_host() is defined in tests/lib/host.bash: '* ]] || fail "$line: $output"
	done
	check_line 'on_host_a() { on_host a "$@"; }'
	[[ $status == 0 && -z $output ]] || fail "$output"
	echo 'wait_for() { :; }' >"$tree/tests/lib/other.bash"
	check_line ''
	[[ $status == 1 && $output == 'tests/lib/other.bash:1: wait_for() is defined in tests/lib/base.bash: '* ]] || fail "$output"
}

@test "a dockerd that is started outside the library is reported" {
	local line word=docker
	for line in 'WORD &' 'on_host a WORD &' 'daemon_start a engine WORD' 'host_background a /usr/sbin/WORD >log' \
		'nsenter --target 1 -- WORD "$@"' 'sh -c "exec WORD --bridge=none"' 'subprocess.Popen(["WORD", "--debug"])' \
		'nohup WORD >log &' 'on_host a env DEBUG=1 WORD &' 'timeout 60 WORD "${OPTIONS[@]}" &' 'ip netns exec host WORD &' \
		'run WORD' 'if true; then WORD; fi' 'on_host a sh -c "WORD >log &"'; do
		check_line "${line//WORD/${word}d}"
		[[ $status == 1 && $output == "tests/e2e/new.bats:2: ${word}d is started here: "* ]] || fail "$line: $output"
	done
	for line in 'WORD_start a --live-restore' 'WORD --version' 'pgrep -x WORD' 'fail "WORD has stopped"' '# WORD --debug'; do
		check_line "${line//WORD/${word}d}"
		[[ $status == 0 && -z $output ]] || fail "$line: $output"
	done
}
