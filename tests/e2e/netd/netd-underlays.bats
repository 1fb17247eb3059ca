#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Hosts with several interfaces, VPNs and changing addresses: some rows of tests/scenarios/underlays/table.txt.  `make soak-underlays` runs all.
#
# covers: netd/cluster/{advertise-address,member-paths,member-probe,path-fault}.c netd/node/underlay.* tests/scenarios/underlays/*
# covers: netd/plane/admitted-paths.c netd/model/admitted-path.h netd/plane/wireguard-source.c lib/kernel/udp-path.*

load ../../scenarios/underlays/scenario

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

@test "netd starts although trusted-interfaces names nerdctl's bridge, and passes no overlay traffic there" {
	scenario links-nerdctl
}

@test "status names an interface that the filter holds back, although the member answers" {
	scenario two-interfaces-public-lan
}

@test "the public interface is withdrawn once a cluster has moved to private addresses" {
	scenario cloud-to-private
}

# bats test_tags=slow
@test "between public addresses, an overlay with default settings works and leaks nothing" {
	scenario cloud-public
}

@test "a node does not leave its private address for a private member's answer through a router" {
	scenario campus-lease-lost
}

@test "a backup link stays admitted while the addresses stay" {
	scenario links-backup-kept
}

@test "two interfaces that swap their names do not swap their admission" {
	scenario cloud-names-swapped
}

# bats test_tags=slow
@test "a node with advertise starts containers before its VPN is up" {
	scenario tailnet-late-fixed
}

# bats test_tags=kernel
@test "an uplink in a VRF carries the overlay, and the VRF's other ports do not" {
	scenario lan-vrf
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

# bats test_tags=slow
@test "VIPs and published ports carry large transfers after the hosts have learned a smaller path MTU" {
	scenario mtu-narrow-path
}

# bats test_tags=slow
@test "a tiny path MTU to one node limits only the datagrams for its tasks, and doctor shows it" {
	scenario mtu-tiny-other-path
}

# bats test_tags=kernel
@test "VIPs and published ports carry large transfers over IPsec" {
	scenario mtu-ipsec
}

# bats test_tags=kernel
@test "an encrypted network works between loopback addresses whose routes prefer another source" {
	scenario fabric-no-source
}

# bats test_tags=slow
@test "a host that is off lowers no MTU" {
	scenario fabric-host-off
}

# bats test_tags=slow
@test "a host that is off lowers no MTU after a restart of netd, although the default route takes the same interface" {
	scenario mtu-host-off
}
