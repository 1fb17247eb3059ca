#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Limits for the base chains, rules and set lookups of heddle that a packet meets, as tests/bench/packet-work.py counts them
#
# The limits of a round trip on one host are exact.  The others have a few per cent to spare for netd's gossip and TCP's delayed ACKs.
# Not counted: a base chain without rules, and heddle's rules in other programs' tables.
# Raise a limit only for a protection that cannot be had more cheaply, and say so in the commit.
#
# covers: tests/bench/{packet-work.py,packets.py,ends.c} lib/firewall/ruleset/ruleset-inet.c

load ../../lib/cluster

setup() {
	[[ -d /proc/sys/net/bridge ]] || skip "kernel: no br_netfilter"
	COUNTS=$BATS_TEST_TMPDIR/counts
}

# count_work ROWS
count_work() {
	local build=${PLUGINS%/*}
	[[ -e ${build}/bench/ends.so ]] || fail "$build/bench/ends.so is missing: make it first"
	PYTHONDONTWRITEBYTECODE=1 "$BATS_TEST_DIRNAME/../../bench/packet-work.py" -k "$1" "$build" >"$COUNTS"
	cat "$COUNTS"
}

# counts_of 'ROW | PATH': the three of a round trip, and the three of a new connection
counts_of() { grep -F "| $1 |" "$COUNTS" | cut -d '|' -f 4,5 | tr -d '/|'; }

# is_within 'ROW | PATH' LIMIT…: a count of 0 would mean that the counters miss the packets
is_within() {
	local counts limits=("${@:2}") i
	read -ra counts < <(counts_of "$1")
	for i in {0..5}; do
		((counts[i] > 0 && counts[i] <= limits[i])) || fail "$1: the counts are ${counts[*]}, and their limits ${limits[*]}"
	done
}

@test "the work for containers' packets on one host is bounded" {
	count_work 'one host'
	is_within 'one host | neighbour'      2 4 2    16 76 31
	is_within 'one host | outside'        3 6 3    22 96 41
	is_within 'one host | published port' 3 6 3    21 117 45
}

# bats test_tags=slow
@test "the work for an overlay's packets is bounded, also beside a published service" {
	count_work '^(overlay|service)'
	is_within 'overlay | overlay'                  20 43 16     114 384 151
	is_within 'service | overlay beside a service' 73 130 17    400 844 155
	is_within 'service | routing mesh'             85 310 60    457 1829 380
}

# bats test_tags=slow
@test "other programs' established connections meet few of heddle's rules" {
	count_work '^beside'
	is_within "beside Docker | Docker's neighbour"     2 20 13     14 186 92
	is_within "beside Docker | Docker's outside"       3 22 15     19 184 99
	is_within 'beside a foreign VXLAN | foreign VXLAN' 20 86 45    124 714 315
}

# bats test_tags=slow
@test "50 ingress lists cost the loopback's packets no more than one" {
	local one fifty
	count_work 'ingress list'
	read -ra one < <(counts_of '1 ingress list | loopback')
	read -ra fifty < <(counts_of '50 ingress lists | loopback')
	((one[1] > 0))
	[[ ${fifty[*]:0:3} == "${one[*]:0:3}" ]]
}
