#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# netd-vpn - WireGuard's inner packets beside a VPN's catch-all routing rule
#
# covers: netd/wireguard/policy-routing.*

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

rules_of() { on_host "$1" ip -6 rule show table main | grep fd53: | cut -d: -f1 | xargs; }
rules_are() { [[ $(rules_of "$1") == "$2" ]]; }

# passes_vpn RULES: containers of the network web pass a VPN of host b, before which netd puts RULES, by priority
passes_vpn() {
	local peer
	network_everywhere web a b
	overlay_attach a web c1
	overlay_attach b web c2
	peer=$(container_address a c1 4)
	will_reach b c2 "$peer"
	rules_are b ''

	on_host b sh -ec 'ip link add vpn0 up type bridge; ip -6 route add default dev vpn0 table 52
		ip -6 route add throw fd00:99::/64 table 52; ip -6 rule add priority 5270 lookup 52'
	wait_for rules_are b "$1"
	container_reaches b c2 "$peer"
	on_host b ip -6 rule add priority 1000 not fwmark 51820 lookup 52 protocol kernel
	wait_for rules_are b "${1//5269/999}"
	container_reaches b c2 "$peer"

	# WireGuard's outer packets to a host beyond the LAN would follow the VPN's rule.
	[[ $(on_host b ip route get 2001:db8::1 ipproto udp dport 51840) == *'dev vpn0'* ]]

	overlay_detach b web c2
	heddle b cluster leave
	wait_for rules_are b ''
}

@test "a VPN's rule captures no inner packet of an encrypted network" {
	cluster_start a b
	network_create a web '{"options": {"encrypted": ""}}'
	passes_vpn 5269
}

@test "a VPN's rule captures no inner packet of a cluster's tunnel" {
	host_start a b
	netd_run a init --tunnel
	netd_start a
	cluster_join b a
	settle a b
	network_create a web
	passes_vpn '5269 5269'
}
