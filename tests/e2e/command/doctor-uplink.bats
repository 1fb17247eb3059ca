#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle doctor on a host that loses its own connectivity to a container's interface or subnet
#
# covers: cli/doctor/{network-managers,hidden-servers}.c

# shellcheck disable=SC2016,SC2154 # jq programs; the library sets them
load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	netns_add c1
	outside_add
	heddle_ok network create --subnet 10.48.0.0/20 app
	heddle_attach c1 app --ip 10.48.0.2
}
teardown() { lab_teardown; }

@test "doctor names a network manager's address and default route on a container's port" {
	local port
	port=$(in_ns host ip -j link show type bridge_slave | jq -r '.[].ifname // empty')
	in_ns host ip address add 169.254.7.7/16 dev "$port"
	heddle_ok doctor
	[[ $out == *"$port"*169.254.0.0/16*NetworkInterfaceBlacklist* ]] || fail "there should be a note"
	in_ns host ip route prepend default dev "$port"
	run_heddle doctor --json
	assert_json 'any(.check == "network-managers" and .severity == "warning" and (.finding | contains($port)))' --arg port "$port"
	heddle_ok detach c1
	heddle_attach c1 app
	heddle_ok doctor
	[[ $out != *ConnMan* ]]
}

@test "doctor names a subnet that hides the router or the name server of a wider LAN" {
	printf 'nameserver %s\n' 10.48.0.2 10.48.0.53 >"$BATS_TEST_TMPDIR/resolv.conf"
	HEDDLE_IN+=(unshare --mount sh -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' "$BATS_TEST_TMPDIR/resolv.conf")
	run_heddle doctor
	[[ $out != *'subnet of network'* ]] || fail "without such a LAN, the servers are containers"
	in_ns outside ip address add 10.48.0.254/16 dev eth0
	in_ns host ip address add 10.48.77.5/16 dev wan0
	in_ns host ip route replace default via 10.48.0.254 dev wan0
	cannot_reach host 10.48.0.254
	run_heddle doctor
	[[ $status == 1 && $out == *'contains 10.48.0.254'* && $out == *'contains 10.48.0.53'* && $out != *'contains 10.48.0.2,'* ]] ||
		fail "it should name both, and not the container"
	heddle_ok detach c1
	heddle_ok network rm app
	heddle_ok network create app
	reaches host 10.48.0.254
	heddle_ok doctor
}

@test "a gateway with the router's address is a note until the network's first container starts" {
	heddle_ok network create --subnet 10.49.0.0/24 idle
	in_ns host ip link delete "$(bridge_of idle)" # as after a reboot
	in_ns outside ip address add 10.49.0.1/16 dev eth0
	in_ns host ip address add 10.49.77.5/16 dev wan0
	in_ns host ip route replace default via 10.49.0.1
	reaches outside 10.49.77.5
	heddle_ok doctor
	[[ $out == *'gateway 10.49.0.1 of network idle'* ]] || fail "there should be a note"
	heddle_ok detach c1
	heddle_attach c1 idle
	run_heddle doctor
	[[ $status == 1 && $out == *"takes the router's address"* ]] || fail "there should be a warning"
}
