# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# faults - run the scenarios of faults.py.  They are spread over several files, so that each stays within the time limit
# of tests/run when HEDDLE_FULL=1 injects every error.

teardown_file() { netns_sweep; }

# faults SCENARIO...: one error, at every fifth call.  The commit decides which fifth, so that successive commits cover all calls and
# a failure can be repeated.  HEDDLE_EVERY_CALL=1 takes all calls, and HEDDLE_FULL=1 also every error at each.  Sanitizers, which take
# three times as long, always get a fifth.
faults() {
	local scenario commit sample=()
	[[ -z ${HEDDLE_FULL:-} ]] || sample=(--every-error)
	if [[ -z ${HEDDLE_FULL:-}${HEDDLE_EVERY_CALL:-} ]] || ldd "$PLUGINS/bridge" 2>/dev/null | grep -q libasan; then
		commit=$(git -C "$TOP_DIR" rev-parse HEAD 2>/dev/null) || commit=0
		sample+=(--each 5 --offset $((0x${commit:0:7} % 5)))
		echo "faults.py ${sample[*]}"
	fi
	for scenario; do
		"$PY_DIR/faults.py" "${sample[@]}" "$scenario"
	done
}
