#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle doctor: published ports that do not reach their container, and kernel limits.  engines/doctor.bats has the
# checks that need a container with its own file system.
#
#	outside 203.0.113.2 -> host 203.0.113.1:8080 -> c1 10.1.0.2:80
#
# covers: cli/doctor/{container-sample,published-port-path,kernel-table-limits}.* host/why/probes-for-doctor-and-users.*

# shellcheck disable=SC2016,SC2154 # jq programs; lib sets what it says
load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	outside_add
	netns_add c1
	heddle_ok network create --subnet 10.1.0.0/24 web
	heddle_ok attach --network web --name c1 -p 8080:80 -p 5353:53/udp "$(netns_path c1)"
	PROC=$BATS_TEST_TMPDIR/proc
}
teardown() { lab_teardown; }

# with_kernel_limits COMMAND…: on the host, where the files in $PROC stand in for the limits and counters that all namespaces share
with_kernel_limits() {
	in_ns host unshare --mount sh -ec '
		[ ! -d "$0" ] || {
			mount --bind "$0/neigh" /proc/sys/net/ipv4/neigh
			mount --bind "$0/max" /proc/sys/net/netfilter/nf_conntrack_max
			mount --bind "$0/count" /proc/sys/net/netfilter/nf_conntrack_count
			mount --bind "$0/net" /proc/$$/net
		}
		exec "$@"' "$PROC" "$@"
}
doctor() { capture with_kernel_limits "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" doctor --json; }
finds() {
	doctor
	assert_json 'length == 1 and (.[0] | .check == $c and .severity == $s and (.finding | contains($t)))' --arg c "$1" --arg s "$2" --arg t "$3"
}
finds_nothing() { doctor && assert_json 'length == 0'; }
assert_fixed() { with_kernel_limits sh -ec "$(jq -r '.[0].mend' <<<"$out")" >/dev/null && finds_nothing; }
packets_of() { in_ns "$1" nft -j list counter inet count seen | jq '.nftables[].counter.packets // empty'; }

@test "the probe of a published port reaches neither the container nor the LAN, and leaves nothing" {
	local place before
	for place in c1 outside; do
		in_ns "$place" nft 'table inet count { counter seen {}; chain in { type filter hook prerouting priority 0;
			meta l4proto { tcp, udp } th sport != 53 counter name seen; }; }'
	done
	before=$(in_ns host ip -o link | cut -d: -f2; in_ns host ip route)
	finds_nothing
	[[ $(packets_of c1) == 0 && $(packets_of outside) == 0 ]]
	[[ $(in_ns host ip -o link | cut -d: -f2; in_ns host ip route) == "$before" ]]
	# A port that the administrator has closed is not reported.
	in_ns host nft 'table ip admin { chain early { type filter hook prerouting priority -300; tcp dport 8080 drop; }; }'
	finds_nothing
}

@test "doctor reports another tool's rule that intercepts a published port" {
	in_ns host nft 'table ip other { chain early { type nat hook prerouting priority -150; tcp dport 8080 dnat to 203.0.113.2:81; }; }'
	# As firewalld has it: a later rule that only mentions DNAT.
	in_ns host nft 'table ip other { chain pass { type filter hook forward priority 10; ct status dnat accept; }; }'
	finds port-path error 'port 8080 is published for c1, but another DNAT rule comes first and sends its traffic to port 81 of 203.0.113.2: table other, chain early'
	assert_fixed
	background c1 socat TCP-LISTEN:80,fork,reuseaddr 'EXEC:echo c1'
	wait_for_server tcp 80 in_ns c1
	[[ $(in_ns outside socat -u TCP:203.0.113.1:8080 -) == c1 ]]
	in_ns host nft 'table ip second { chain early { type nat hook prerouting priority -150; udp dport 5353 redirect to :54; }; }'
	finds port-path error 'port 54 of'
	in_ns host nft delete table ip second
	in_ns host nft 'table ip third { chain raw { type filter hook prerouting priority -300; tcp dport 8080 notrack; }; }'
	finds port-path error 'port 8080'
	assert_fixed
	[[ $(in_ns outside socat -u TCP:203.0.113.1:8080,connect-timeout=30 -) == c1 ]]
}

@test "a probe that another tool forwards to the LAN with another source port does not leave the host" {
	in_ns outside nft 'table inet count { counter seen {}; chain in { type filter hook prerouting priority 0; udp dport 54 counter name seen; }; }'
	in_ns host nft 'table ip other { chain early { type nat hook prerouting priority -150; udp dport 5353 dnat to 203.0.113.2:54; };
		chain late { type nat hook postrouting priority 50; udp dport 54 masquerade to :1000; }; }'
	finds port-path error 'sends its traffic to port 54 of 203.0.113.2'
	[[ $(packets_of outside) == 0 ]]
}

@test "doctor reports a published port whose server listens only on loopback" {
	in_ns c1 ip link set lo up
	background c1 socat TCP-LISTEN:80,bind=127.0.0.1,fork,reuseaddr EXEC:cat
	wait_for_server tcp 80 in_ns c1
	finds port-path warning 'tcp port 8080 is published for c1, whose program listens on port 80 of its loopback interface only'
	background c1 socat TCP-LISTEN:80,bind=10.1.0.2,fork,reuseaddr EXEC:cat
	wait_for 30 eval '[[ $(in_ns c1 ss -Hltn src 10.1.0.2:80) ]]'
	finds_nothing
}

# arp_cache ENTRIES REFUSED: fake the kernel's counters, for two CPUs
arp_cache() {
	local refused
	echo 'entries  allocs   destroys hash_grows lookups  hits     res_failed rcv_probes_mcast rcv_probes_ucast periodic_gc_runs forced_gc_runs unresolved_discards table_fulls'
	for refused in "$2" 0; do printf '%08x%s %08x\n' "$1" "$(printf ' 0000000a%.0s' {1..11})" "$refused"; done
} >"$PROC/net/stat/arp_cache"

@test "the neighbour table and the conntrack table are nearly full" {
	mkdir -p "$PROC"/{neigh/default,net/stat}
	echo 512 >"$PROC/neigh/default/gc_thresh2"
	echo 1024 >"$PROC/neigh/default/gc_thresh3"
	echo 65536 >"$PROC/max"
	echo 50000 >"$PROC/count"
	# Permanent entries do not count against the limit, and an overflow may be long past.
	arp_cache 5000 0
	finds_nothing
	arp_cache 100 7
	finds_nothing
	arp_cache 1024 7
	finds limits error 'ipv4 neighbour table has overflowed, and packets are dropped: gc_thresh3 is 1024'
	assert_fixed
	[[ $(cat "$PROC"/neigh/default/gc_thresh[23]) == $'2048\n4096' ]]
	arp_cache 0 0
	echo 2 >"$PROC/neigh/default/gc_thresh3"
	finds limits warning '1 container interfaces need at least 2 entries'
	assert_fixed
	echo 60000 >"$PROC/count"
	finds limits warning 'has 60000 entries, and nf_conntrack_max is 65536'
	assert_fixed
}
