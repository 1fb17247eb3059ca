# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# versions - rows for the table of engine versions in tests/soak/engines/README.md, which table.py beside it writes

# engine_under_test NAME VERSION: for the tests that follow in this file
engine_under_test() {
	local from
	# shellcheck disable=SC2016 # for that shell
	from=$(on_host a sh -c '. /etc/os-release; echo "Debian ${VERSION_ID:-$VERSION_CODENAME}"')
	[[ ${SUITE:-} != experimental ]] || from='Debian experimental'
	[[ -z ${PODMAN:-} ]] || from='another build'
	printf '%s\t%s\t%s\n' "$1" "$(grep -o '[0-9][0-9.]*[0-9]' <<<"$2" | head -n 1)" "$from" >"$BATS_FILE_TMPDIR/engine"
}

# shows CHECK…: the checks that this test covers; the table is written once all tests have passed
shows() {
	local check
	for check; do printf '%s\t%s\n' "$(<"$BATS_FILE_TMPDIR/engine")" "$check"; done >>"${ENGINES_SHOWN:-/dev/null}"
}
