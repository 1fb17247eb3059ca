# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2034,SC2154 # variables for the tests; base.bash sets TOP_DIR
#
# release - builds of the earlier releases that tests/lib/releases lists

# release_commit [NAME]: print the commit of a release, by default of the latest.  Any other NAME is taken as a commit.
release_commit() {
	awk -v name="${1:-}" '!/^#/ && (name == "" || $1 == name) { commit = $2 } END { print commit ? commit : name }' \
		"$TOP_DIR/tests/lib/releases"
}

# has_release [NAME]: false in a tarball, or where the history is cut
has_release() { git -C "$TOP_DIR" rev-parse -q --verify "$(release_commit "${1:-}")^{commit}" >/dev/null 2>&1; }

# old_release [NAME [TARGET…]]: build that release ('' is the latest) once, below build/releases.  Sets OLD_TREE to its sources, and
# OLD_BUILD to the directory with heddle, netd, plugins/ and netavark/.  The first call takes minutes.
old_release() {
	local commit toolchain=()
	has_release "${1:-}" || { echo "the history lacks the release $(release_commit "${1:-}")" >&2; return 1; }
	commit=$(git -C "$TOP_DIR" rev-parse --short=12 "$(release_commit "${1:-}")")
	OLD_TREE=$TOP_DIR/build/releases/$commit OLD_BUILD=$TOP_DIR/build/releases/$commit/build
	mkdir -p "$OLD_TREE"
	(
		flock 9
		[[ -e $OLD_TREE/unpacked ]] || { git -C "$TOP_DIR" archive "$commit" | tar -C "$OLD_TREE" -x && touch "$OLD_TREE/unpacked"; }
		# Up to 3.0.0, Debian's toolchain built the releases.  A newer one breaks those up to 2.8.0: it clears less of a union.
		# Later ones require GCC 16, and find it as this tree does.
		[[ -e $OLD_TREE/release/fetch-gcc ]] || toolchain=(-u CC PATH="/usr/bin:$PATH")
		env -u MAKEFLAGS "${toolchain[@]}" make -C "$OLD_TREE" -s -j"$(nproc)" SAN= WERROR= "${@:2}" >/dev/null
	) 9>"$OLD_TREE.lock" 3>&-
}

# need_release [NAME [TARGET…]]: old_release for a bats test, which must have the tag `slow`
need_release() {
	[[ -z ${HEDDLE_WITHOUT_SLOW:-} ]] || fail "this test builds an earlier release: give it the tag slow" || return
	has_release "${1:-}" || skip "the history lacks the release $(release_commit "${1:-}")"
	old_release "$@"
}
