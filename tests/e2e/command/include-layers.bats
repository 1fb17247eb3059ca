#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# include-layers - make lint rejects an include from a higher layer
#
# covers: tests/checks/arrows*

# shellcheck disable=SC2154 # capture sets what a command said
load ../../lib/base

setup() {
	tree=$BATS_TEST_TMPDIR/tree
	mkdir -p "$tree"/{tests/checks,plugins,libexec,overlay,host,cli} "$tree"/{lib/base,ipam,netd/plane,netd/cluster}
	cp "$TOP_DIR/tests/checks/arrows.txt" "$tree/tests/checks"
	echo '#include "lib/base/err.h"' >"$tree/ipam/lease.c"
	echo '#include "lib/base/err.h"' >"$tree/netd/plane/plane.c"
}

@test "the sources follow the layering table" {
	capture "$TOP_DIR/tests/checks/arrows"
	assert_silent
}

@test "an include from a higher layer is reported with file, line and rule" {
	local climbing=(lib/base/err.c:ipam/lease.h netd/plane/plane.c:netd/cluster/cluster.h) pair
	capture "$TOP_DIR/tests/checks/arrows" "$tree"
	assert_silent
	for pair in "${climbing[@]}"; do
		printf '\n#include "%s"\n' "${pair#*:}" >"$tree/${pair%:*}"
		capture "$TOP_DIR/tests/checks/arrows" "$tree"
		((status == 1)) || fail "${pair%:*} may not include ${pair#*:}"
		[[ $out == "${pair%:*}:2: "*" may not include ${pair#*:}: "* ]] || fail "the text should name both"
		echo >"$tree/${pair%:*}"
	done
}

@test "a directory missing from the table is reported" {
	mkdir "$tree/lib/new"
	echo '#include "lib/base/err.h"' >"$tree/lib/new/thing.c"
	capture "$TOP_DIR/tests/checks/arrows" "$tree"
	((status == 1)) || fail "lib/new has no row"
	[[ $out == *"no row for the folder lib/new" ]] || fail "the text should name the folder"
}

@test "a table that permits a circle of folders is refused" {
	local table=$tree/tests/checks/arrows.txt row
	for row in 'lib/kernel -> lib/base lib/cni' 'lib/kernel -> lib'; do
		sed "s,^lib/kernel .*,$row," "$TOP_DIR/tests/checks/arrows.txt" >"$table"
		capture "$TOP_DIR/tests/checks/arrows" "$tree"
		((status == 1)) || fail "'$row' closes a circle"
		[[ $out == *"permits a circle of folders:"*" lib/"* ]] || fail "the text should name the folders"
	done
}

@test "the report of a circle names a folder that is called loop" {
	printf '%s\n' 'netd/loop -> netd/model' 'netd/model -> netd/loop' >"$tree/tests/checks/arrows.txt"
	capture "$TOP_DIR/tests/checks/arrows" "$tree"
	[[ $out == *netd/loop* && $out == *netd/model* ]] || fail "the text should name both folders"
}
