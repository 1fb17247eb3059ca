#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# source-lint - make lint rejects a message with too few arguments, and an assertion whose failure bats ignores
#
# covers: tests/checks/{cause-arguments,ignored-failures}.py

load ../../lib/base

setup() { cd "$BATS_TEST_TMPDIR" || return; }

@test "a call that passes too few arguments for its message is reported" {
	mkdir -p host/why cli
	printf '%s\n' 'CAUSE(ONE, NULL, ADVICE, "{1}, (see {client}", "")' 'NOTE(TWO, NULL, COMMAND, "{1}",' ' "fix {=2}")' >host/why/causes.inc
	printf '%s\n' 'doctor_report(d, CAUSE_TWO, "a, b");' \
		'why_blame(w, is_one ? CAUSE_ONE : CAUSE_TWO, join(a, b));' \
		'fix_format("ip link set {1} {2}", name);' \
		'doctor_report_as(d, "check", CAUSE_ONE);' \
		'doctor_report(d, CAUSE_TWO, ")", b);' \
		'why_blame_as(w, kind, CAUSE_ONE, a);' >cli/calls.c
	run "$TOP_DIR/tests/checks/cause-arguments.py" .
	[[ $status == 1 && $(cut -d: -f2 <<<"$output" | xargs) == '1 2 3 4' ]] || fail "$output"
	[[ ${lines[0]} == 'cli/calls.c:1: the text needs 2 arguments, but doctor_report() passes 1' ]]
}

@test "a command before && is reported where its failure would not end the test" {
	printf '%s\n' '@test "sample" {' \
		'reaches a && reaches b' \
		'for host in a b; do reaches a && reaches b; done' \
		'if true; then :; else reaches a && reaches b; fi' \
		'reaches a && create web && assert_ok' \
		'create web && assert_ok' \
		'reaches a && reaches b || fail' \
		'while reaches a && reaches b; do reaches c && break; done' \
		'[[ a && b ]]' \
		'reaches a && reaches b' \
		'}' >sample.bats
	run "$TOP_DIR/tests/checks/ignored-failures.py" sample.bats
	[[ $status == 1 && $(cut -d: -f2 <<<"$output" | xargs) == '2 3 4 5' ]] || fail "$output"
}
