#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# port-53 - a container that publishes port 53 does not get the other containers' queries
# covers: lib/firewall/ruleset/ruleset-relay.c lib/firewall/ruleset/ruleset-inet.c
#
# The container "filter" answers 192.0.2.99 to every name.  The host uses it at 127.0.0.1, so it gets the queries that a list allows.

# shellcheck disable=SC2154 # variables of tests/lib

load ../../lib/command
load ../../lib/names

SERVER6=fd53:6865:6464:6c65::53

setup() {
	lab_setup
	heddle_setup
	in_ns host sysctl -qw net.ipv6.conf.default.accept_dad=0
	netns_add app filter
	names_setup
	heddle_ok network create --ipv4=false --ipv6 --subnet fd00:70::/64 --allow-egress www.example.com:443 apps
	heddle_attach app apps --ip6 fd00:70::9
}
teardown() {
	names_teardown
	lab_teardown
}

# publish_filter OPTION…: on a network with these options
publish_filter() {
	heddle_ok network create --disable-dns --subnet 10.71.0.0/24 "$@" filters
	heddle_attach filter filters -p 53:53/udp -p 53:53
	background filter "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/filtered" 10.71.0.2=99 >/dev/null
	wait_for_server tcp 53 in_ns filter
}

host_has_sockets_on_53() { (($(in_ns host ss -Hlntu 'sport = 53' | wc -l) == $1)); }

assert_heddle_answers() {
	local transport
	for transport in '' tcp; do
		assert_dns_answers <<-END
			app app AAAA at=$SERVER6 $transport: NOERROR fd00:70::9
			app www.example.com A at=$SERVER6 $transport: NOERROR 192.0.2.99
			app other.example.com A at=$SERVER6 $transport: NXDOMAIN
		END
	done
}

@test "queries over IPv6 are not relayed to an IPv4-only container that publishes port 53" {
	publish_filter
	assert_heddle_answers
	assert_dns_answers <<<"host other.example.com A at=::1: NOERROR 192.0.2.99"
}

@test "queries over IPv6 do not reach a dual-stack container that publishes port 53, with or without the chain names" {
	publish_filter --ipv6 --subnet fd00:71::/64
	assert_heddle_answers
	# It is missing where the server cannot use sk_lookup.
	in_ns host nft 'add chain inet heddle names; delete chain inet heddle names'
	assert_heddle_answers
	assert_dns_answers <<<"host other.example.com A at=10.71.0.1: NOERROR 192.0.2.99"
}

@test "publishing port 53 gives no warning about the socket that heddle-names has without BPF" {
	background host socat -u "UDP6-RECV:53,bind=[$SERVER6]" OPEN:/dev/null
	background host socat -u TCP4-LISTEN:53,bind=127.0.0.1 OPEN:/dev/null
	wait_for host_has_sockets_on_53 2
	heddle_ok network create --disable-dns --subnet 10.71.0.0/24 --ipv6 --subnet fd00:71::/64 filters
	heddle_attach filter filters -p 53:53/udp -p 53:53 --force
	[[ $errout == *'listens on tcp port 53'* && $errout != *'udp port 53'* ]] || fail "only the other program counts"
}
