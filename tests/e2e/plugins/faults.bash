# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# faults - run the scenarios of faults.py.  They are spread over several files, so that each stays within the time limit
# of tests/run when HEDDLE_FULL=1 injects every error.

teardown_file() { netns_sweep; }

# faults SCENARIO...  Sanitizers take three times as long, and the normal build covers all calls, so every fifth is enough.
faults() {
	local scenario sample=()
	[[ -z ${HEDDLE_FULL:-} ]] || sample=(--every-error)
	! ldd "$PLUGINS/bridge" 2>/dev/null | grep -q libasan || sample+=(--each 5)
	for scenario; do
		"$PY_DIR/faults.py" "${sample[@]}" "$scenario"
	done
}
