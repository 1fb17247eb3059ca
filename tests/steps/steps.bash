# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154 # bats sets some
#
# steps - the stepper, for bats files.  tests/tests.mk builds the tracer for a file that has the line `load ../../steps/steps`.

# shellcheck source=tests/lib/base.bash
. "${BASH_SOURCE[0]%/*}/../lib/base.bash"

# need_ptrace: skips the test if the machine refuses one of the tracer's system calls.  A netlink request makes it use them all.
need_ptrace() {
	run "${PLUGINS%/*}/step-tracer" -- ip link show lo </dev/null
	((status != 77)) || skip "machine: tracing is refused: $output"
	((status == 0)) || fail "$output"
}

steps() { "$TOP_DIR/tests/steps/run.py" "$@"; }
