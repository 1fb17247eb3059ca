# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# suite - kill what the tests of a file leave running.  tests/run gives this to bats, in the file's own PID namespace.
#
# bats waits for the end of its tests' output, which a leaked process would keep open until the time limit.

setup_suite() { :; }

# The children of a killed orphan are the next round's orphans.
teardown_suite() {
	local orphans
	for _ in {1..50}; do
		mapfile -t orphans < <(pgrep --parent 1 | grep -vx "$BATS_ROOT_PID")
		((${#orphans[@]} > 0)) || break
		kill -KILL "${orphans[@]}" 2>/dev/null || true
	done
}
