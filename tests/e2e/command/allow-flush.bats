#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # a script for the host's shell; bats sets some variables
#
# allow-flush - an egress list stays closed while the kernel commits `nft flush ruleset`, and the reload that follows
#
# covers: lib/firewall/lists/allow-bridge* lib/kernel/tc-mark-filter.*

load ../../lib/cluster
load ../../lib/allow

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# bats test_tags=slow
@test "a flooding container gets at most the one packet out that is in transit during a flush" {
	allow_world --allow-egress internet:443
	container_attach a c1 --network web
	pin_gateway in_container a c1
	on_host a ip netns exec far nft 'table inet count { counter seen {}; chain c { type filter hook input priority 0; udp dport 7777 counter name seen; }; }'
	with_heddle bash -ec '
		seen() { ip netns exec far nft reset counter inet count seen | sed -n "s/.*packets \([0-9]*\).*/\1/p"; }
		nft list ruleset >/run/saved
		ip netns exec c1 timeout 600 socat -b 64 -u /dev/zero UDP-SENDTO:192.168.50.1:7777 &
		trap "kill $!" EXIT
		for i in {1..300}; do
			nft flush ruleset
			nft -f /run/saved
			n=$(seen)
			((n <= 1)) || { echo "$n packets in round $i"; exit 1; }
		done
		# Without the list the flood arrives.
		heddle network update --allow-egress all web
		for i in {1..3000}; do (($(seen) > 1)) && exit; sleep 0.01; done
		exit 1' 3>&-
}
