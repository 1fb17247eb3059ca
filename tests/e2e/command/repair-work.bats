#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# An update and a repair do the work that concerns a network once, and not for each container.  tests/bench/update.py has the times.
# covers: host/attachments/reconcile.* host/networks/store-snapshot.* plugins/common/bridge-lists.* lib/firewall/lists/allow-bridge.*

# shellcheck disable=SC2030,SC2031,SC2154 # bats runs each test in a subshell

load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	PORT=8000
	TRACE=$BATS_TEST_TMPDIR/trace
	heddle_ok network create --subnet 10.60.0.0/24 web
	# This one starts the logger, the relay and the DNS server, for whose end strace would wait.
	heddle_ok network create --subnet 10.61.0.0/24 --allow-egress 192.0.2.1 other
	attach other o1
	attach web c1 c2
}
teardown() { lab_teardown; }

attach() {
	local name
	for name in "${@:2}"; do
		netns_add "$name"
		heddle_attach "$name" "$1" -p $((++PORT)):80
	done
}

# count CALLS TEXT ARGUMENT…: run heddle, and print how many of these system calls, also its plugins', have TEXT in their data
count() {
	in_ns host "${HEDDLE_IN[@]}" strace -f -v -xx -s 65536 -o "$TRACE" -e "trace=$1" "${HEDDLE_CMD[@]}" "${@:3}" >&2 || return
	grep -cF "$(printf %s "$2" | od -An -v -tx1 | tr -d '\n' | sed 's/ /\\x/g')" "$TRACE"
}

# Only a dump of links returns this name or alias.
count_dumps() { count recvmsg,recvmmsg bystander "$@"; }
count_reads() { count openat zz-heddle-other.conflist "$@"; }

# stays_constant FUNCTION: none of the counts that it prints grows by one for each further container
stays_constant() {
	local few many i
	"$1" >"$BATS_TEST_TMPDIR/few"
	attach web c3 c4 c5
	"$1" >"$BATS_TEST_TMPDIR/many"
	mapfile -t few <"$BATS_TEST_TMPDIR/few"
	mapfile -t many <"$BATS_TEST_TMPDIR/many"
	for i in "${!few[@]}"; do
		((many[i] < few[i] + 3)) || fail "with two containers: ${few[*]}; with five: ${many[*]}"
	done
}

@test "an allow-list costs no dump of the links for each container" {
	dumps() {
		count_dumps network update --allow-egress 192.0.2.1 web
		count_dumps network update --allow-egress-add 192.0.2.2 web
		count_dumps network update --allow-ingress 192.0.2.1 web
		count_dumps repair
		count_dumps repair --dry-run
		heddle_ok network update --allow-egress all --allow-ingress all web >&2
	}
	# A port that is no container has an element in nftables.
	in_ns host ip link add guest master "$(bridge_of web)" type veth peer name guest-peer
	in_ns host ip link set guest alias bystander
	stays_constant dumps
}

@test "a new CIDR in an egress list runs the plugin once, unless it changes the containers' DNS" {
	outside_add
	heddle_ok network update --allow-egress 192.0.2.1 web
	attach web c3
	cannot_reach c3 203.0.113.2
	[[ $(count execve CNI_COMMAND=REPAIR network update --allow-egress-add 203.0.113.0/24 web) == 1 ]]
	reaches c3 203.0.113.2
	[[ $(count execve CNI_COMMAND=REPAIR network update --allow-egress-rm 203.0.113.0/24 web) == 1 ]]
	cannot_reach c3 203.0.113.2
	for change in {,dns,'dns,192.0.2.53:53/udp',a.example,'dev=wg0','dev=wg0,192.0.2.1:80'}; do
		heddle_ok network update --allow-egress "${change:-none}" web
		heddle_ok repair --dry-run
		[[ $out == 'nothing to repair'* ]] || fail "$change: $out"
	done
}

@test "a CHECK with an allow-list does not dump the host's links" {
	heddle_ok network update --allow-egress 192.0.2.1 web
	in_ns host ip link add bystander type bridge
	[[ $(count_dumps check c1) == 0 ]]
	grep -q recv "$TRACE"
}

@test "doctor does not dump the host's links for each network" {
	local few many i
	in_ns host sh -ec 'ip link add uplink up type veth peer name router; ip link set router up alias bystander
		ip address add 192.0.2.10/24 dev uplink; ip route add default via 192.0.2.1'
	few=$(count_dumps doctor)
	for i in 2 3 4 5; do
		heddle_ok network create --subnet "10.6$i.0.0/24" "net$i"
		attach "net$i" "n$i"
	done
	many=$(count_dumps doctor)
	((few > 0 && many < few + 4)) || fail "with two networks: $few; with six: $many"
}

@test "another network's conflist is not read for each container, nor for each network" {
	reads() {
		count_reads network update -o icc=false web
		count_reads repair
		heddle_ok network update -o icc=true web >&2
	}
	local before n
	stays_constant reads
	before=$(count_reads repair)
	for n in 2 3 4; do heddle_ok network create --subnet "10.6$n.0.0/24" "net$n"; done
	n=$(count_reads repair)
	((n < before + 3)) || fail "with two networks: $before; with five: $n"
}

@test "doctor and repair do not read a network's chains, sets and elements for each other network with a list" {
	local prefix few many i
	prefix=$(in_ns host nft list sets inet | grep -om1 'allow_[0-9a-f]\{12\}_')
	list_reads() { for command in doctor repair; do count recvmsg,recvmmsg "$prefix" $command; done; }
	mapfile -t few < <(list_reads)
	for i in 2 3 4 5; do
		heddle_ok network create --subnet "10.6$i.0.0/24" --allow-egress internet,a.example --allow-ingress 192.0.2.1 "net$i"
		attach "net$i" "n$i"
	done
	mapfile -t many < <(list_reads)
	for i in 0 1; do
		((few[i] > 0 && many[i] > 0 && many[i] < few[i] + 4)) || fail "with one list: ${few[*]}; with five: ${many[*]}"
	done
}

@test "a repair removes the rules of an earlier list that were loaded on top of the present one" {
	has_old_rule() { [[ $(in_ns host nft list table inet heddle) == *'dport 25 '* ]]; }
	heddle_ok network update --allow-egress all other
	heddle_ok network update --allow-egress internet:25 web
	in_ns host nft list table inet heddle >"$BATS_TEST_TMPDIR/saved"
	heddle_ok network update --allow-egress internet:443 web
	in_ns host nft -f "$BATS_TEST_TMPDIR/saved"
	has_old_rule
	heddle_ok repair
	if has_old_rule; then fail "port 25 is still open"; fi
}

@test "a repair still follows the ports of a bridge with a list, and a dry run names each container" {
	has_element() { [[ $(in_ns host nft list map bridge heddle allow_ports) == *'"guest"'* ]]; }
	heddle_ok network update --allow-egress 192.0.2.1 web
	in_ns host ip link add guest master "$(bridge_of web)" type veth peer name guest-peer
	run_heddle repair --dry-run
	[[ $out == *c1*allow-lists*c2*allow-lists* ]] || fail "$out"
	heddle_ok repair
	has_element
	in_ns host ip link del guest
	heddle_ok repair
	not has_element
}
