#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Flows that began before a repair or an update gave their container masquerading
#
#	a, b ---- host 198.51.100.10, 2001:db8::10 ---- 198.51.100.1, 2001:db8::1 far, which has routes to them
#
# covers: lib/firewall/forward/unmasqueraded-flows.*

# shellcheck disable=SC2030,SC2031,SC2034,SC2154 # bats runs each test in a subshell; capture sets out
load ../../lib/command

FAR4=198.51.100.1 FAR6=2001:db8::1 A4=10.60.0.2 A6=fd60::2 B4=10.60.0.3 B6=fd60::3

setup() {
	lab_setup
	heddle_setup
	netns_add a b far
	rm -rf /run/cni/heddle.applied # of earlier tests, whose host may have had this inode number
	in_ns host ip -batch - <<-END
		link add wan0 up type veth peer name eth0 netns $(netns_name far)
		address add 198.51.100.10/24 dev wan0
		address add 2001:db8::10/64 dev wan0 nodad
	END
	in_ns far ip -batch - <<-END
		link set eth0 up
		address add $FAR4/24 dev eth0
		address add $FAR6/64 dev eth0 nodad
		route add 10.60.0.0/24 via 198.51.100.10
		route add fd60::/64 via 2001:db8::10
	END
	in_ns host ip route add default via $FAR4
	in_ns host ip route add default via $FAR6
}
teardown() { lab_teardown; }

create() {
	heddle_ok network create --ipv6 --subnet 10.60.0.0/24 --subnet fd60::/64 "$@" web
	heddle_attach a "web:ip=$A4,ip6=$A6"
}
# write_conflist TYPE KEYS: a masqueraded network `web` with the containers a and b
write_conflist() {
	mkdir -p "$CNI_CONF_DIR"
	cat >"$CNI_CONF_DIR/web.conflist" <<-END
		{"cniVersion": "1.0.0", "name": "web", "plugins": [{"type": "$1", "ipMasq": true, $2
		 "ipam": {"type": "host-local", "dataDir": "$BATS_TEST_TMPDIR/leases",
		  "ranges": [[{"subnet": "10.60.0.0/24"}], [{"subnet": "fd60::/64"}]]}}]}
	END
	heddle_attach a web
	heddle_attach b web
}
# add_entry PORT SOURCE DESTINATION [OPTION…]: the conntrack entry of a UDP flow to PORT, by default unanswered
add_entry() { in_ns host conntrack -I -p udp -t 600 --sport 5000 --dport "$1" -s "$2" -d "$3" "${@:4}" &>/dev/null; }
# has_entries PORT…: these are the ports of all such entries
has_entries() { [[ $(in_ns host conntrack -L -p udp --sport 5000 2>/dev/null | sed 's/dport=/\n/; s/.*\n//; s/ .*//' | sort -n | xargs) == "$*" ]]; }
# leaves_from SOURCE DESTINATION PORT: a datagram of one flow from a leaves the host with this address
leaves_from() {
	in_ns a socat -u - "UDP-SENDTO:$2:$3,sourceport=5000" <<<hello
	[[ $(in_ns host conntrack -L -p udp --dport "$3" 2>/dev/null) == *" dst=$1 sport=$3 "* ]]
}
is_answered() { [[ $(in_ns a socat -T 0.2 - "UDP:$FAR4:7000,sourceport=5000" <<<hello) == hello ]]; }

@test "an update that turns masquerading on applies it to unanswered flows, and an answered one keeps its source" {
	create -o ip-masq=false
	background far socat UDP-RECVFROM:7000,fork PIPE
	wait_for is_answered
	wait_for leaves_from $A4 $FAR4 4
	wait_for leaves_from $A6 "[$FAR6]" 6
	heddle_ok network update -o ip-masq=true web
	has_entries 7000
	wait_for leaves_from 198.51.100.10 $FAR4 4
	wait_for leaves_from 2001:db8::10 "[$FAR6]" 6
	leaves_from $A4 $FAR4 7000
	wait_for is_answered
}

@test "a repair ends only the unanswered flows that lack their masquerading, in any zone" {
	create
	heddle_ok network create --subnet 10.61.0.0/24 -o ip-masq=false routed
	heddle_attach b routed:ip=10.61.0.2
	in_ns host nft flush ruleset
	add_entry 1 $A4 $FAR4
	add_entry 2 $A6 $FAR6
	add_entry 3 $A4 $FAR4 --zone 7
	add_entry 4 $A6 $FAR6 --orig-zone 7
	add_entry 5 10.60.0.200 $FAR4 # floating addresses
	add_entry 6 fd60::200 $FAR6
	add_entry 7 $A4 198.51.100.10 --dst-nat 10.61.0.2 # another network's published port
	add_entry 8 $A4 $FAR4 --src-nat $A4:5001 # only the port, as after a clash

	add_entry 11 $A4 $FAR4 --status SEEN_REPLY
	add_entry 12 $A6 $FAR6 --status SEEN_REPLY --zone 7
	add_entry 13 $A4 $FAR4 --src-nat 198.51.100.10
	add_entry 14 $A4 $B4
	add_entry 15 $A6 $B6
	add_entry 16 $A4 239.1.1.1
	add_entry 17 $A6 ff05::1
	add_entry 18 $A4 255.255.255.255
	add_entry 19 $A6 fe80::1
	add_entry 20 $A4 198.51.100.10
	add_entry 21 $A6 2001:db8::10
	add_entry 22 10.60.0.1 $FAR4 # the host's own
	add_entry 23 10.61.0.2 $FAR4
	add_entry 24 $FAR4 $A4
	heddle_ok repair --dry-run
	has_entries {1..8} {11..24}
	heddle_ok repair a
	has_entries {11..24}
}

@test "the watcher ends the unmasqueraded flows of ptp containers, but not those between them" {
	write_conflist ptp
	add_entry 1 $A4 $FAR4
	add_entry 2 $B6 $FAR6
	add_entry 11 $A4 $B4
	add_entry 12 $B6 $A6
	add_entry 13 $A4 $FAR4 --status SEEN_REPLY
	in_ns host nft flush ruleset
	background host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" repair --watch >/dev/null
	wait_for has_entries 11 12 13
}

@test "a repair ends the unmasqueraded flows of a container with the iptables backend" {
	write_conflist bridge '"isGateway": true, "ipMasqBackend": "iptables",'
	in_ns host iptables -t nat -F POSTROUTING
	add_entry 1 $A4 $FAR4
	add_entry 11 $A4 $B4
	add_entry 12 $A4 $FAR4 --status SEEN_REPLY
	add_entry 13 $B4 $FAR4
	heddle_ok repair a
	has_entries 11 12 13
}
