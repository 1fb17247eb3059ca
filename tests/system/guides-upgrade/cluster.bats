#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# cluster - after the last release's guides for a cluster, an upgrade changes only what NEWS.md announces
#
#	make test-guides-upgrade

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/systemd
load set-ups

setup_file() { old_hosts_select; }
setup() { machine_needs; }
teardown() { hosts_down; }

@test "the cluster and Swarm guides, with private addresses" {
	assert_upgrade_is_announced cluster
}

@test "the cluster and Swarm guides, with public addresses" {
	assert_upgrade_is_announced public_cluster
}
