#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# source-lint - make lint rejects a message with too few arguments, an assertion whose failure bats ignores, and folded control flow
#
# covers: tests/checks/{cause-arguments,control-flow,ignored-failures}.py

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

@test "a nested ?:, a return whose ?: spans lines, and an assignment in an if are reported" {
	printf '%s\n' 'x = a ? b : c ? d : e;' \
		'f(a ? g(b ?: c) : d);' \
		'if (a && (r = f()) < 0) stop();' \
		'return a ? b' ': c;' \
		'return f(a' '?: b);' >folded.c
	run "$TOP_DIR/tests/checks/control-flow.py" folded.c
	[[ $status == 1 && $(cut -d: -f2 <<<"$output" | xargs) == '1 2 3 4 7' ]] || fail "$output"
}

@test "a ?: that chooses a value, and a loop that fetches its next item, pass" {
	printf '%s\n' 'return r < 0 ? r : 0;' \
		'return f(a ? b : c,' 'd ? "?" : "(?"); /* a ? b ? */' \
		'x = a ? b' ': c;' \
		'x = a ?: b ?: c;' \
		'if (a ? b : c) x = 1;' \
		'if (a ? b : c) f(d ? e : g);' \
		'if (a <= b && f(&(struct s){ .x = 1 })) stop();' \
		'while ((entry = readdir(dir))) count++;' >plain.c
	"$TOP_DIR/tests/checks/control-flow.py" plain.c
}
