#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# DHCP and clouds give a host's address to another host.
#
# covers: netd/cluster/{clone-detect,key-rotation,path-fault}.c

# shellcheck disable=SC2016,SC2154 # jq programs; tests/lib sets variables
load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# shut_down HOST…: a power cut would lose the members that netd has not stored yet
shut_down() {
	local host
	for host; do netd_stop "$host"; done
	for host; do host_off "$host"; done
}

# boot_at HOST LAST-BYTE: after shut_down, without netd
boot_at() {
	echo "$HOSTS_PREFIX.$2" >"$BATS_TEST_TMPDIR/$1.ip"
	host_boot "$1"
}

findings() { heddle "$1" doctor --json | jq -r '.[].finding'; }
doctor_says() { [[ $(findings "$1") == *"$2"* ]]; }

# follow_seed_advice HOST OTHER…
follow_seed_advice() {
	local line host
	wait_for doctor_says "$1" 'seeds = '
	line=$(findings "$1" | grep -o 'seeds = [0-9.:]*')
	[[ $line == "seeds = $(host_ip "$1"):$NETD_PORT" ]] || fail "the advice should come once: $line"
	for host in "${@:2}"; do
		netd_configure "$host" "$line"
		netd_signal "$host" HUP
	done
	settle "$@"
}

@test "hosts that boot with each other's addresses are not called copies, and start containers" {
	local host
	cluster_start a b
	heddle a network create --driver overlay web
	for host in a b; do
		network_everywhere web "$host"
		container_attach "$host" old --network web
	done
	settle a b
	shut_down a b
	boot_at a 2
	boot_at b 1
	netd_start a
	wait_for netd_is_up a
	# a has stored b as alive at its old address, and refuses it at first.
	netd_start b
	wait_for netd_is_up b
	wait_for sees a b dead
	wait_for sees b a dead
	for host in a b; do
		container_new "$host" new
		wait_for heddle "$host" attach --network web new
	done
	follow_seed_advice a b
	will_reach a new "$(container_address b new 4)"
	for host in a b; do not log_has "$host" "runs with this node's key"; done
}

# bats test_tags=slow
@test "when all hosts have new addresses, doctor names the seed once" {
	local host n=100
	cluster_start a b c
	shut_down a b c
	for host in a b c; do boot_at "$host" $((++n)); done
	netd_start a b c
	wait_for sees a b dead
	wait_for sees a c dead
	follow_seed_advice a b c
}

# bats test_tags=slow
@test "a host whose private link has lost its address is not advised to move the cluster" {
	cluster_start a b
	on_host a sh -ec 'ip link add wan0 up type veth peer name far; ip link set far up; ip address add 192.168.7.2/24 dev wan0
		ip route add default via 192.168.7.1; ip -4 address flush dev eth0'
	wait_for log_has a 'trying 192.168.7.2'
	wait_for doctor_says a 'on eth0: restore that address'
	not log_has a 'seeds = '
}

@test "a new host at a dead node's address is not taken for that node" {
	local host
	cluster_start a b
	host_off b
	wait_for sees a b dead
	((HOSTS_MADE -= 1))
	host_start c
	cluster_join c a
	wait_for sees a c alive
	wait_for sees c b dead
	for host in a c; do
		findings "$host" | grep -x "node b has not answered for .*, and node c now has its address $(host_ip c)"
		[[ $(findings "$host" | grep -c 'node b') == 1 ]]
	done
	not log_has c 'no route to node b'
}

# bats test_tags=slow
@test "a copy of the key holder's disk is told that the key goes with its store" {
	cluster_start a b
	host_start c
	disk_save a "$BATS_TEST_TMPDIR/disk"
	disk_restore c "$BATS_TEST_TMPDIR/disk"
	netd_start c
	wait_for doctor_says c "/var/lib/heddle/netd, which also deletes this host's copy of the cluster key"
	phase_is c none
	all_see_all a b
}
