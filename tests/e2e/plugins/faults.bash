# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# faults - run the scenarios of faults.py.  They are spread over several files, so that each stays within the time limit
# of tests/run when HEDDLE_FULL=1 injects every error.

teardown_file() { netns_sweep; }

# faults SCENARIO...  HEDDLE_FULL=1 injects every error at every call.  Otherwise it is one error, and only at every fifth call
# if a file sets FAULTS_SAMPLED, or with sanitizers, which take three times as long.
faults() {
	local scenario sample=()
	[[ -z ${HEDDLE_FULL:-} ]] || sample=(--every-error)
	if [[ -z ${HEDDLE_FULL:-} && -n ${FAULTS_SAMPLED:-} ]] || ldd "$PLUGINS/bridge" 2>/dev/null | grep -q libasan; then
		sample+=(--each 5)
	fi
	for scenario; do
		"$PY_DIR/faults.py" "${sample[@]}" "$scenario"
	done
}
