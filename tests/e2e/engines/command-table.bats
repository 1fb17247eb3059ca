#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# command-table - the commands that change something, against five kinds of container; see tests/README.md
# covers: cli/{attach,detach,network}.c host/attachments/container-*

load ../../lib/base
load ../../lib/engine

table() { "$TOP_DIR/tests/scenarios/command-table/run.py" --quick "$@"; }

# Services would need a second engine, in a cluster.  The rows connect and attach are the first step of others.
ENGINE_ROWS='(?!drain|connect$|attach$).*'

@test "a namespace" { table --kinds namespace; }

# bats test_tags=slow
@test "Docker: a container with a published port, and one in another's namespace" {
	need_dockerd
	table --kinds 'docker-(port|member)' --rows "$ENGINE_ROWS"
}

# bats test_tags=slow
@test "Podman: a container with a published port, and a pod's member" {
	need_podman5
	table --kinds 'podman-(port|pod)' --rows "$ENGINE_ROWS"
}

@test "a command that reports success and does nothing makes its cell wrong" {
	local build=$BATS_TEST_TMPDIR/build
	mkdir "$build"
	ln -s "$PLUGINS" "$build/plugins"
	# shellcheck disable=SC2016 # for that shell
	printf '#!/bin/sh\n[ "$2" = disconnect ] || exec %s "$@"\n' "${PLUGINS%/*}/heddle" | install /dev/stdin "$build/heddle"
	PLUGINS=$build/plugins fails_with "it is on ['front'], not on []" table --kinds namespace --rows disconnect
}

@test "lint reports a command that takes a container and has no row" {
	local tree=$BATS_TEST_TMPDIR/tree
	mkdir "$tree"
	(cd "$TOP_DIR" && cp --parents tests/scenarios/command-table/{kinds,rows}.py tests/e2e/golden/lines.txt "$tree")
	"$TOP_DIR/tests/checks/command-rows" "$tree"
	cat >>"$tree/tests/e2e/golden/lines.txt" <<-'END'
		$ heddle warp --help
		Usage: heddle warp [OPTION...] CONTAINER
		[0]
		$ heddle network weft --help
		Usage: heddle network weft [OPTION...]
		  -c, --container=CONTAINER  Only this one
		[0]
	END
	fails_with "heddle warp\` takes a container" "$TOP_DIR/tests/checks/command-rows" "$tree"
	[[ $output == *'heddle network weft'* ]]
}
