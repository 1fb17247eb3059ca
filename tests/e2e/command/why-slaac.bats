#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle why for a container on an IPv4-only macvlan that needs IPv6 from the LAN's router
#
# covers: host/why/client-interfaces.c

# shellcheck disable=SC2154 # the library sets them
load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	netns_add c1
	outside_add
}
teardown() { lab_teardown; }

gets_address() { in_ns outside python3 -S "$PY_DIR/advertise_prefix.py" && [[ $(in_ns c1 ip -6 address show dev eth0 -tentative) == *fd00:5:* ]]; }

@test "why names the sysctl with which the container gets an address by SLAAC" {
	in_ns outside ip address add fd00:5::1/64 dev eth0 nodad
	heddle_ok network create -d macvlan -o parent=wan0 --subnet 203.0.113.0/24 --gateway 203.0.113.2 --ip-range 203.0.113.192/28 lan
	heddle_attach c1 lan
	run_heddle why c1 '[fd00:5::1]:5540'
	[[ $status == 1 && $out == *net.ipv6.conf.eth0.accept_ra=1* ]] || fail "why should name the sysctl"
	heddle_ok detach c1
	edit_network lan '.plugins += [{ type: "tuning", sysctl: { "net.ipv6.conf.IFNAME.accept_ra": "1" } }]'
	heddle_attach c1 lan
	wait_for 30 gets_address
	reaches c1 fd00:5::1
}
