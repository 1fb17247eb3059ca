# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# suite - kill what the tests of a file leave running.  tests/run gives this to bats, in the file's own PID namespace.
#
# bats waits for the end of its tests' output, which a leaked process would keep open until the time limit.

# In any other PID namespace, the children of PID 1 are not the tests' to kill.
setup_suite() {
	grep -qz 'tests/lib/bin/apart$' /proc/1/cmdline || { echo 'PID 1 is not tests/lib/bin/apart: use tests/run' >&2; return 1; }
	IS_APART=1
}

# The children of a killed orphan are the next round's orphans.
teardown_suite() {
	local orphans
	[[ -n ${IS_APART:-} ]] || return 0
	for _ in {1..50}; do
		mapfile -t orphans < <(pgrep --parent 1 | grep -vx "$BATS_ROOT_PID")
		((${#orphans[@]} > 0)) || break
		kill -KILL "${orphans[@]}" 2>/dev/null || true
	done
}
