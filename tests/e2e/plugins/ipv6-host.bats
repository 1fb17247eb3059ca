#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# ipv6-host - how IPv6 networks affect the host's own IPv6
#
# covers: lib/kernel/{accept-ra,forwarding,sysctl}.* lib/kernel/accept-local.c

# shellcheck disable=SC2016,SC2154 # jq programs; variables of tests/lib

load ../../lib/cni

setup() {
	lab_setup
	netns_add c1 router
	in_ns host ip link add up0 type veth peer name eth0 netns "$(netns_name router)"
	in_ns host ip link set up0 up
	in_ns router sysctl -qw net.ipv6.conf.eth0.forwarding=1 net.ipv6.conf.eth0.accept_dad=0
	in_ns router ip link set eth0 up
}
teardown() { lab_teardown; }

# advertise: one router advertisement (RFC 4861, section 4.2) to all nodes; the kernel adds the checksum
advertise() {
	in_ns router python3 - <<-'END'
		import socket, struct
		s = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
		s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
		index = socket.if_nametoindex("eth0")
		s.sendto(struct.pack("!BBHBBHII", 134, 0, 0, 64, 0, 1800, 0, 0), ("ff02::1", 0, 0, index))
	END
}

has_route() { [[ -n $(in_ns host ip -6 route show default dev up0) ]]; }
gets_route() {
	advertise 2>/dev/null || return 1
	has_route
}

@test "a default route from a router advertisement survives when the host starts forwarding" {
	local plugin
	for plugin in bridge-dual-stack ptp; do
		in_ns host sysctl -qw net.ipv6.conf.all.forwarding=0 net.ipv6.conf.up0.accept_ra=1
		wait_for 30 gets_route
		cni ADD "${plugin%%-*}" "$(conf "$plugin")" c1 c1 "${plugin%%-*}"
		assert_ok
		[[ $(in_ns host sysctl -n net.ipv6.conf.all.forwarding) == [12] ]]
		has_route || fail "the host has lost its way out"
		in_ns host ip -6 route flush default
		wait_for 30 gets_route
	done
}

@test "networks get IPv6 even if it is disabled on the host" {
	in_ns host sysctl -qw net.ipv6.conf.all.disable_ipv6=1 net.ipv6.conf.default.disable_ipv6=1
	cni ADD bridge "$(conf bridge-dual-stack)" c1 c1 eth0
	assert_ok
	reaches c1 "$(jq -r '.ips[] | select(.address | contains(":")).gateway' <<<"$out")"
	cni ADD ptp "$(conf ptp)" c1 c1 eth1
	assert_ok
	reaches c1 "$(jq -r '.ips[] | select(.address | contains(":")).gateway' <<<"$out")"
	[[ $(in_ns host sysctl -n net.ipv6.conf.up0.disable_ipv6) == 1 ]]
}
