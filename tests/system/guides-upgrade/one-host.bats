#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# one-host - after the last release's guides for one host, an upgrade changes only what NEWS.md announces
#
#	make test-guides-upgrade

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/systemd
load set-ups

setup_file() { old_hosts_select; }
setup() { machine_needs; }
teardown() { hosts_down; }

@test "differences.tsv names only set-ups that exist" {
	local name
	while read -r name _; do
		[[ -z $name || $name == '#'* ]] || declare -F "set_up_$name" || fail "set-ups.bash has no set_up_$name"
	done <"$BATS_TEST_DIRNAME/differences.tsv"
}

@test "the README and the Compose guide" {
	record_down_and_up compose
	assert_upgrade_is_announced compose
}

@test "podman compose" {
	record_down_and_up podman_compose
	assert_upgrade_is_announced podman_compose
}

@test "the Podman guide, a rootless container, all engines on one network, and IPv6" {
	assert_upgrade_is_announced engines
}
