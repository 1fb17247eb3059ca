#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# networkd - containers and routing rules beside a systemd-networkd whose file matches every interface
#
# covers: init/networkd/* host/why/*causes.inc docs/{allow-lists,troubleshooting}.md

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # for an inner shell; bats runs each test in a subshell

load ../../lib/command

NETWORKD=/lib/systemd/systemd-networkd

setup() {
	[[ -x $NETWORKD ]] || skip "no systemd-networkd"
	lab_setup
	heddle_setup
	netns_add c1
	mkdir -p "$BATS_TEST_TMPDIR/run/systemd/network" "$BATS_TEST_TMPDIR/run/systemd/netif"
	chown systemd-network: "$BATS_TEST_TMPDIR/run/systemd/netif"
	printf '[Match]\nName=*\n[Network]\nAddress=192.0.2.7/24\n' >"$BATS_TEST_TMPDIR/run/systemd/network/zz-all.network"
}
teardown() { lab_teardown; }

# networkd_runs: start it, and wait until it has given its address to an interface that was there before
networkd_runs() {
	in_ns host ip address flush dev plain0
	# It waits for udev unless /sys is read-only.
	background host unshare --mount --propagation private sh -c '
		mount --bind "$1" /run && mount -t sysfs -o ro sysfs /sys && exec "$2"' sh "$BATS_TEST_TMPDIR/run" "$NETWORKD" 2>/dev/null
	NETWORKD_PID=$!
	wait_for 30 has_address
}
has_address() { [[ -n $(in_ns host ip -4 address show dev plain0 to 192.0.2.7) ]]; }

@test "containers keep their bridge and its addresses when networkd starts and restarts" {
	local before
	cp "$TOP_DIR/init/networkd/"*.network "$BATS_TEST_TMPDIR/run/systemd/network"
	in_ns host ip link add plain0 type veth peer name plain1
	in_ns host ip link set plain1 up
	capture in_ns host "${HEDDLE_CMD[@]}" network create --subnet 10.61.0.0/24 n
	capture in_ns host "${HEDDLE_CMD[@]}" attach --network n --name c1 "$(netns_path c1)"
	assert_ok
	before=$(in_ns host ip -4 -brief address show dev "$(bridge_of n)")
	networkd_runs
	reaches c1 10.61.0.1
	kill "$NETWORKD_PID"
	wait "$NETWORKD_PID" || :
	networkd_runs
	reaches c1 10.61.0.1
	[[ $(in_ns host ip -4 -brief address show dev "$(bridge_of n)") == "$before" ]]
}

# print_suggested_rules: the arguments of each `ip rule add` in the manual and the messages, with a subnet for each placeholder
print_suggested_rules() {
	grep -rhoE 'ip (-[46] |\{[0-9]\} )?rule add [^"`&]*' "$TOP_DIR"/{README.md,docs,man,cli,host} |
		sed -E 's/^ip (\{[0-9]\} )?//; s|\{[a-z0-9]+\}|198.51.100.0/24|g' | sort -u
}
list_rules() { in_ns host sh -c 'ip -4 rule; ip -6 rule'; }
has_rules() { [[ $(list_rules) == "$1" ]]; }

@test "each routing rule that the manual or a message suggests survives a start of networkd" {
	local rule before
	in_ns host ip link add plain0 type veth peer name plain1
	in_ns host ip link set plain1 up
	while read -ra rule; do
		capture in_ns host ip "${rule[@]}"
		[[ $errout == *'File exists'* ]] || assert_ok
	done < <(print_suggested_rules)
	before=$(list_rules)
	[[ $before == *'lookup 200'* && $before == *'to 198.51.100.0/24 lookup main'* ]]
	# The controls, which networkd deletes.
	in_ns host sh -ec 'ip -4 rule add fwmark 7 lookup 7; ip -6 rule add fwmark 7 lookup 7'
	networkd_runs
	# Without udev, version 252 configures existing interfaces before it has read the rules, and deletes them only at the next one.
	in_ns host ip link add plain2 type veth peer name plain3
	wait_for 30 has_rules "$before" || fail "$(diff <(echo "$before") <(list_rules))"
}
