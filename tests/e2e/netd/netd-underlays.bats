#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Hosts with several interfaces, VPNs and changing addresses: some rows of tests/underlays/table.txt.  `make soak-underlays` runs all.
#
# covers: netd/cluster/{advertise-address,member-paths,member-probe,path-fault}.c netd/node/underlay.* tests/underlays/*
# covers: netd/plane/admitted-paths.c netd/model/admitted-path.h

load ../../underlays/scenario

setup() { hosts_setup; }
teardown() { hosts_teardown; }

@test "a node whose private NIC loses its lease stays off its public address, although a seed answers there" {
	scenario cloud-lease-lost-seed
}

@test "after a reboot beside a stopped netd the overlay works, and a private link that is down leaks nothing and is named" {
	scenario cloud-peer-stopped
}

@test "a link that has never answered carries the overlay only where trusted-interfaces names it" {
	scenario links-unanswered
}

@test "status names an interface that the filter holds back, although the member answers" {
	scenario two-interfaces-public-lan
}

# bats test_tags=slow
@test "an IPv6 cluster follows a new prefix while the old one is deprecated" {
	scenario v6-new-prefix
}

# bats test_tags=slow
@test "a laptop moves to Wi-Fi and back, beside a node of the last release" {
	scenario laptop-dock-old
}

# bats test_tags=slow
@test "a dual-stack host waits for its late IPv4 address" {
	scenario ipv4-late
}

# bats test_tags=slow
@test "a node that boots alone with a new lease starts containers, and moves when a member is back" {
	scenario dhcp-new-lease-alone
}
