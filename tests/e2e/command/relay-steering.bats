#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# relay-steering - heddle-ports selects the same TCP clients by sk_lookup as by tproxy, which a UDP port brings back
#
# covers: libexec/ports/{steering,relay-nft-rules}.* lib/firewall/ruleset/ruleset-relay.c lib/kernel/bpf.*
# covers: tests/lib/py/{relay,sk_lookup_probe}.py

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2153,SC2154,SC2317 # that shell's variable; bats runs each test in a subshell; variables of tests/lib; callbacks

load ../../lib/command
load ../../lib/ports
load relay

need_sk_lookup() {
	local why
	why=$(python3 -S "$PY_DIR/sk_lookup_probe.py")
	[[ -z $why ]] || skip "kernel: no sk_lookup program with ingress_ifindex: $why"
}
has_hooks() { [[ $(in_ns host nft list chains) == *'chain relay '* ]]; }
has_no_hooks() { ! has_hooks && [[ $(in_ns host nft list chains) != *relay_bridged* ]]; }
# tcp_web: c1 publishes 8080 by TCP on an IPv4-only network
tcp_web() {
	create --subnet 10.75.0.0/24 web
	heddle_attach c1 web -p 8080:80
	ports_serve c1 80
}
# both_ways CHECK: without the hooks, with them, and without them again
both_ways() {
	has_no_hooks || fail "the hooks exist without a UDP port"
	"$1"
	netns_add udp
	heddle_attach udp web -p 7000:70/udp
	has_hooks || fail "a UDP port has no hooks"
	"$1"
	heddle_ok detach udp
	has_no_hooks || fail "the hooks outlive the UDP port"
	assert_answer "c1 80 10.75.0.1" host tcp ::1 8080
}

@test "each client gets the same server and source address, also where a host process has the port" {
	need_sk_lookup
	br_netfilter 1
	create --internal --ipv6 --subnet 10.76.0.0/24 --subnet fd00:76::/64 back
	create --ipv6 --subnet 10.77.0.0/24 --subnet fd00:77::/64 dual
	tcp_web
	netns_add c3
	heddle_attach c2 back
	heddle_attach c3 dual -p 8083:80 -p 0.0.0.0:8084:80
	ports_serve c3 80
	ports_serve host 8080 8081 8084
	wait_for_link_local outside wan0
	# Addresses that are newer than the relay; the client has one of them on another link.
	in_ns host sh -ec "ip address add 2001:db8:1::1/128 dev lo; ip address add 2001:db8::7/64 dev wan0 nodad preferred_lft 0
		ip address add fe80::99/64 dev $(bridge_of dual) nodad; ip route add local 2001:db8:2::/64 dev lo"
	in_ns outside sh -ec "ip route add 2001:db8:2::/64 via $WAN6; ip address add fe80::99/64 dev eth0 nodad"
	is_known() { [[ $(ports_ask outside tcp 2001:db8:2::5 8080) == c1* ]]; }
	wait_for 30 is_known
	local near
	near=$(link_local_address host wan0)
	check() {
		assert_answer "c1 80 10.75.0.1"$'\n'"c1 80 10.75.0.1" host tcp ::1 8080 , tcp "$WAN6" 8080
		[[ $(client host ask_from 2001:db8:1::1 "$WAN6" 8080) == "c1 80 10.75.0.1" ]]
		assert_answer "c1 80 10.75.0.1" host tcp "$near%wan0" 8080
		assert_answer "c1 80 $RELAYED"$'\n'"c1 80 $RELAYED" outside tcp "$WAN6" 8080 , tcp 2001:db8::7 8080
		assert_answer "c1 80 $RELAYED" outside tcp 2001:db8:2::5 8080
		[[ $(client outside ask_from fe80::99%eth0 "$near%eth0" 8080) == "c1 80 $RELAYED" ]]
		assert_answer "c1 80 $RELAYED" c3 tcp fd00:77::1 8080
		assert_answer "c3 80 $OUTSIDE6"$'\n'"c3 80 100:0:0:1::8" outside tcp "$WAN6" 8083 , tcp "$near%eth0" 8083
		assert_answer "c3 80 fd00:77::1"$'\n'"c3 80 fd00:77::1" host tcp ::1 8083 , tcp "$near%wan0" 8083
		assert_answer "host 8080 fd00:76::2" c2 tcp fd00:76::1 8080
		assert_answer "host 8081 $OUTSIDE6"$'\n'"host 8084 $OUTSIDE6" outside tcp "$WAN6" 8081 , tcp "$WAN6" 8084
		assert_closed outside tcp "$WAN6" 8082
	}
	both_ways check
	heddle_ok detach c1
	assert_answer "host 8080 ::1" host tcp ::1 8080
}

@test "an address that the host has lost with an interface is an outside client's" {
	need_sk_lookup
	in_ns host sh -ec 'sysctl -qw net.ipv6.route.skip_notify_on_dev_down=1
		ip link add d0 type veth peer name d1; ip link set d0 addrgenmode none up; ip address add 2001:db8::77/128 dev d0 nodad'
	tcp_web
	assert_answer "c1 80 10.75.0.1" host tcp 2001:db8::77 8080
	# A new link-local address would have the relay read the routes again.
	wait_for_link_local outside wan0
	wait_for 30 has_link_local host "$(bridge_of web)"
	in_ns host ip link set d0 down
	in_ns outside ip address add 2001:db8::77/64 dev eth0 nodad
	is_outside() { [[ $(client outside ask_from 2001:db8::77 "$WAN6" 8080) == "c1 80 $RELAYED" ]]; }
	wait_for 30 is_outside
}

@test "input rules see the published port, and forward rules close all but forced ports" {
	need_sk_lookup
	tcp_web
	create -o relay=force forced
	heddle_attach c2 forced -p 8082:80
	ports_serve c2 80
	check() {
		in_ns host nft 'table inet mine { chain in { type filter hook input priority 0; tcp dport 8080 reject with tcp reset; }; }'
		assert_closed outside tcp "$WAN6" 8080
		in_ns host nft 'flush table inet mine; table inet mine { chain on { type filter hook forward priority 0; tcp dport 7 drop; }; }'
		wait_for 30 is_filtered
		assert_closed outside tcp "$WAN6" 8080
		assert_answer "c2 80 $RELAYED" outside tcp "$WAN6" 8082
		assert_answer "c1 80 10.75.0.1" host tcp ::1 8080
		in_ns host nft delete table inet mine
		wait_for 30 is_unfiltered
		assert_answer "c1 80 $RELAYED" outside tcp "$WAN6" 8080
	}
	both_ways check
}

@test "nobody else sends from 192.0.0.8, also after a flush and when the operator's chain accepts" {
	need_sk_lookup
	tcp_web
	in_ns outside ip address add "$RELAYED/32" dev eth0
	in_ns outside ip route add 10.75.0.0/24 via "$WAN4"
	in_ns host ip route add default via "$OUTSIDE4"
	server c1 log 90
	in_ns host nft flush ruleset
	is_closed() { [[ $(ports_ask outside tcp "$WAN6" 8080) == *refused* ]]; }
	wait_for 30 is_closed
	heddle_ok repair
	assert_answer "c1 80 $RELAYED" outside tcp "$WAN6" 8080
	wait_for 30 has_no_hooks
	in_ns host nft add rule inet heddle admin accept
	client outside send "$RELAYED" 10.75.0.2 90
	client outside send "$OUTSIDE4" 10.75.0.2 90
	wait_for 30 grep -q "$OUTSIDE4" "$BATS_TEST_TMPDIR/server.c1"
	! grep "$RELAYED" "$BATS_TEST_TMPDIR/server.c1" || fail "a forged source arrives"

	# Without `forward` the hooks have the guard, and without its SNAT no client is relayed.
	in_ns host nft 'delete chain inet heddle forward; delete chain inet heddle relay_source'
	assert_answer "c1 80 $RELAYED" outside tcp "$WAN6" 8080
	has_hooks
}

@test "a transparent proxy's socket match diverts no routed client, and another tool's redirect keeps its server" {
	need_sk_lookup
	tcp_web
	create --ipv6 --subnet 10.77.0.0/24 --subnet fd00:77::/64 dual
	heddle_attach c2 dual -p 8082:80
	ports_serve c2 80
	ports_serve outside 8080
	ports_serve host 8080
	in_ns host sh -ec 'ip -6 rule add fwmark 1 lookup 100; ip -6 route add local default dev lo table 100'
	in_ns host nft 'table ip6 proxy { chain divert { type filter hook prerouting priority -150; socket transparent 1 meta mark set 1; }
		chain redirects { type nat hook prerouting priority -100; tcp dport 9090 redirect to 8080; }; }'
	assert_answer "outside 8080 $WAN6" c2 tcp "$OUTSIDE6" 8080
	assert_answer "c2 80 $OUTSIDE6" outside tcp "$WAN6" 8082
	has_no_hooks

	# The first client is reset, and brings the hooks back.
	[[ $(ports_ask outside tcp "$WAN6" 9090) == *reset* ]]
	assert_answer "host 8080 $OUTSIDE6"$'\n'"c1 80 $RELAYED" outside tcp "$WAN6" 9090 , tcp "$WAN6" 8080
}

@test "ports answer at ::1 beside firewalld's reverse path filter" {
	need_sk_lookup
	tcp_web
	in_ns host nft 'table inet filter { chain rpfilter { type filter hook prerouting priority filter + 10;
		meta nfproto ipv6 fib saddr . mark . iif oif missing drop; }; }'
	check() { assert_answer "c1 80 10.75.0.1" host tcp ::1 8080; }
	both_ways check
}

@test "an upgrade refuses no client, and the new program does without the hooks again" {
	need_sk_lookup
	local plugins=$BATS_TEST_TMPDIR/plugins old
	mkdir "$plugins"
	cp "$PLUGINS"/{bridge,host-local,heddle-ports} "$plugins"
	HEDDLE_CMD[-1]=$plugins
	tcp_web
	old=$(relay_pid)
	cp "$plugins/heddle-ports" "$plugins/new"
	mv "$plugins/new" "$plugins/heddle-ports"
	background outside python3 -S "$PY_DIR/relay.py" keep_asking "$WAN6" 8080 "$BATS_TEST_TMPDIR/stop" >"$BATS_TEST_TMPDIR/answers"
	is_replaced() { [[ ! -e /proc/$old && /proc/$(relay_pid)/exe -ef $plugins/heddle-ports ]] && has_no_hooks; }
	wait_for 60 is_replaced
	touch "$BATS_TEST_TMPDIR/stop"
	wait_for 30 test -s "$BATS_TEST_TMPDIR/answers"
	[[ $(<"$BATS_TEST_TMPDIR/answers") == "c1 80 $RELAYED" ]] || fail "$(<"$BATS_TEST_TMPDIR/answers")"
}

@test "without BPF the hooks serve TCP" {
	HEDDLE_IN+=(setpriv --bounding-set -bpf)
	create --subnet 10.75.0.0/24 web
	mkdir "$BATS_TEST_TMPDIR/plugins"
	cp "$PLUGINS"/{bridge,host-local} "$BATS_TEST_TMPDIR/plugins"
	printf '#!/bin/sh\nexec setpriv --bounding-set -sys_admin %s "$@"\n' "$PLUGINS/heddle-ports" >"$BATS_TEST_TMPDIR/plugins/heddle-ports"
	chmod +x "$BATS_TEST_TMPDIR/plugins/heddle-ports"
	HEDDLE_CMD[-1]=$BATS_TEST_TMPDIR/plugins
	heddle_attach c1 web -p 8080:80
	ports_serve c1 80
	has_hooks
	assert_answer "c1 80 $RELAYED" outside tcp "$WAN6" 8080
}
