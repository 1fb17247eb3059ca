#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# unmasqueraded-clients - containers of a network with ip-masq=false as clients of published ports
#
# covers: lib/firewall/ruleset/ruleset-inet.c

# shellcheck disable=SC2153,SC2154 # variables of tests/lib

load ../../lib/command
load ../../lib/ports
load relay

@test "a neighbour without masquerading reaches a port that is published on the server's other network" {
	local value
	create --ipv6 --subnet 10.75.0.0/24 --subnet fd00:75::/64 -o ip-masq=false shared
	create --ipv6 --subnet 10.76.0.0/24 --subnet fd00:76::/64 front
	heddle_attach c1 shared --network front -p 8080:80 -p 8080:80/udp
	heddle_attach c2 shared --ip 10.75.0.9
	ports_serve c1 80
	ports_serve outside 80
	in_ns outside ip route add 10.75.0.0/24 via "$WAN4"
	for value in $(br_netfilter_values); do
		br_netfilter "$value"
		assert_answer "c1 80 10.76.0.1"$'\n'"c1 80 10.76.0.1" c2 tcp "$WAN4" 8080 , udp "$WAN4" 8080
		assert_answer "c1 80 fd00:76::1"$'\n'"c1 80 fd00:76::1" c2 tcp "$WAN6" 8080 , udp "$WAN6" 8080
		# Nothing else is masqueraded.
		assert_answer "outside 80 10.75.0.9" c2 tcp "$OUTSIDE4" 80
		assert_answer "c1 80 $OUTSIDE4" outside udp "$WAN4" 8080
	done
}
