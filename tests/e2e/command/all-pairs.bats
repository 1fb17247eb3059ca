#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# all-pairs - every two network features work together for containers of heddle attach; see tests/README.md
# covers: lib/network/driver-options.* lib/network/conflist.* cli/network-update.c host/update/* lib/network/conflist-lookup.c

load ../../lib/base

pairs() { "$TOP_DIR/tests/scenarios/pairs/run.py" --engine attach "$@"; }

@test "all pairs of features, part 1 of 4" { pairs --seed 1 --part 1/4; }
@test "all pairs of features, part 2 of 4" { pairs --seed 1 --part 2/4; }
@test "all pairs of features, part 3 of 4" { pairs --seed 1 --part 3/4; }
@test "all pairs of features, part 4 of 4" { pairs --seed 1 --part 4/4; }

@test "the smallest row of each fault passes, or fails as listed" { pairs --faults; }

@test "the probes that must fail notice a network that lacks its restrictions" {
	local check
	run pairs --without internal --without icc --without ingress --without binding \
		'family=dual internal=yes icc=no' 'publish=8080 ingress=lan gateway=open' 'publish=8080 binding=yes'
	((status == 1)) || fail "$output"
	for check in app-{neighbour-tcp,neighbour-udp,listed-name,unlisted-server,lan}{4,6} peer-from-far4 \
		port-{from-far,at-other-address}-{tcp,udp}4; do
		[[ $output == *" $check: must fail, but arrives: "* ]] || fail "$check has passed: $output"
	done
}

@test "a row that is listed as an open fault fails once it works" {
	fails_with 'the fault is gone' "$TOP_DIR/tests/scenarios/pairs/run.py" 'mtu=1300: doctor'
}

@test "lint reports an option or a flag of network create that is no factor" {
	local tree=$BATS_TEST_TMPDIR/tree
	mkdir "$tree"
	(cd "$TOP_DIR" && cp --parents lib/network/*.[ch] cli/*.c tests/scenarios/pairs/factors.py "$tree")
	"$TOP_DIR/tests/checks/factors" "$tree"
	sed -i 's/{ { "multicast" }/{ { BRIDGE "warp" }/' "$tree/lib/network/driver-options.c"
	sed -i 's/{ "attachable", /{ "weft", /' "$tree"/cli/*.c
	fails_with 'com.docker.network.bridge.warp is no factor' "$TOP_DIR/tests/checks/factors" "$tree"
	[[ $output == *'--weft is no factor'* && $output == *'--attachable is no option'* && $output == *'multicast is no option'* ]]
}
