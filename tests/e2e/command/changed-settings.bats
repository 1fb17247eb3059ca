#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Someone changes a setting on the host: doctor names it, and only a repair by hand restores it.
#
# covers: host/repair/changed-settings.* cli/doctor/changed-settings.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command
load simulated-engine

setup() {
	lab_setup
	heddle_setup
	netns_add a b
}
teardown() { lab_teardown; }

# web [OPTION…]: a and b on the network web; PORT is the bridge port of a
web() {
	heddle_ok network create --subnet 10.60.0.0/24 -o mtu=1400 "$@" web
	heddle_ok attach --name a --network web -p 8080:80 "$(netns_path a)"
	heddle_ok attach --name b --network web "$(netns_path b)"
	PORT=$(port_of a)
	BRIDGE=$(link_json host "$PORT" .master)
}
dual_stack_web() { web --ipv6 --subnet fd00:60::/64; }
port_of() { in_ns host ip -j link | jq -r --argjson index "$(link_json "$1" eth0 .link_index)" '.[] | select(.ifindex == $index).ifname'; }

# pings FROM ADDRESS: with a packet of the network's MTU, after a new neighbour discovery
pings() {
	in_ns a ip neigh flush all # its own delayed ARP probe would tell FROM its MAC address
	in_ns "$1" ip neigh flush all
	in_ns "$1" ping -c 1 -W 1 -M 'do' -s 1350 "$2" >/dev/null 2>&1
}

# finds SEVERITY TEXT: the first finding of doctor
finds() {
	run_heddle doctor --json
	assert_json '.[0] | .check == "changed-settings" and .severity == $s and (.finding | contains($t))' --arg s "$1" --arg t "$2"
}
finds_nothing() {
	run_heddle doctor --json
	assert_json 'length == 0'
}

# restores TEXT FROM ADDRESS CHANGE…
restores() {
	in_ns host "${@:4}"
	not pings "$2" "$3"
	finds error "$1"
	assert_json '.[0].fix == "heddle repair"'
	run_heddle repair --automatic
	heddle_ok repair --dry-run
	[[ $out == *"would repair "*"$1"* ]] || fail "$out"
	heddle_ok repair
	[[ $out == *"repaired "*"$1"* ]] || fail "$out"
	wait_for pings "$2" "$3"
	finds_nothing
}

@test "doctor names a changed MTU, and a repair restores it" {
	dual_stack_web
	restores "its bridge port $PORT has the MTU 1000 instead of 1400" b fd00:60::2 ip link set "$PORT" mtu 1000
	pings host fd00:60::2
	restores 'it has the MTU 1000 instead of 1400' host fd00:60::2 ip link set "$BRIDGE" mtu 1000
	# The kernel has forgotten these with the small MTU.
	[[ $(in_ns host sysctl -n "net.ipv6.conf.$BRIDGE.accept_ra") == 0 && -z $(in_ns host ip -6 address show dev "$PORT") ]]
}

@test "the same for a disabled, locked or silent port, a bridge without ARP, and a dormant table" {
	outside_add_as_router
	web
	restores 'is in the state disabled' b 10.60.0.2 bridge link set dev "$PORT" state 0
	restores 'settings for flooding' b 10.60.0.2 ip link set "$PORT" type bridge_slave flood off mcast_flood off bcast_flood off
	restores 'settings for flooding' b 10.60.0.2 ip link set "$PORT" type bridge_slave flood off learning off fdb_flush
	restores 'it has ARP off' a 10.60.0.1 ip link set "$BRIDGE" arp off
	restores 'it is dormant' a 203.0.113.2 nft 'add table inet heddle { flags dormant; }'
	in_ns host bridge -d link show dev "$PORT" | grep -q 'locked off' || skip 'kernel: no locked bridge ports'
	restores 'is locked' b 10.60.0.2 sh -ec "bridge link set dev $PORT locked on learning off
		ip link set $PORT type bridge_slave fdb_flush"

	# With its container's static FDB entry, a locked port only prevents MAC spoofing.
	in_ns host bridge link set dev "$PORT" locked on learning off
	in_ns host bridge fdb replace "$(link_json b eth0 .address)" dev "$(port_of b)" master static
	finds error 'is locked'
	in_ns host bridge fdb replace "$(link_json a eth0 .address)" dev "$PORT" master static
	pings b 10.60.0.2
	finds note 'is locked'
	((status == 0))
}

@test "CHECK and the watcher leave a quarantine, and so does the repair of another container" {
	web
	watcher_start
	in_ns host ip link set "$PORT" mtu 1300
	in_ns host bridge link set dev "$PORT" state 0
	heddle_ok check a
	in_ns host nft delete table inet heddle
	wait_for in_ns host nft list table inet heddle
	heddle_ok repair b
	not pings b 10.60.0.2
	[[ $(link_json host "$PORT" .mtu) == 1300 ]]
	heddle_ok repair a
	wait_for pings b 10.60.0.2
}

@test "an automatic repair restores the rules of a dormant table, and does not wake it" {
	web
	in_ns host nft 'add table inet heddle { flags dormant; }'
	in_ns host nft flush chain inet heddle postrouting
	heddle_ok repair --automatic
	[[ $(in_ns host nft list table inet heddle) == *'flags dormant'* ]]
	heddle_ok check a
}

@test "a change that hurts no container is a note, and one MTU at both ends is no change" {
	web
	in_ns host ip link set "$BRIDGE" mtu 1300
	finds note 'it has the MTU 1300 instead of 1400'
	((status == 0))
	heddle_ok repair
	finds_nothing

	in_ns host ip link set "$PORT" mtu 1300
	in_ns a ip link set eth0 mtu 1300
	finds_nothing
	heddle_ok repair
	[[ $out == 'nothing to repair'* ]] || fail "$out"
}

@test "the MTU that the kernel gives an empty bridge is no change" {
	web
	heddle_ok detach b
	in_ns host ip link delete "$PORT"
	[[ $(link_json host "$BRIDGE" .mtu) == 1500 ]]
	run_heddle doctor --json
	assert_json 'all(.check != "changed-settings")'
}

@test "another program's bridge and its ports are left alone" {
	in_ns host ip link add lan0 up type bridge
	web -o com.docker.network.bridge.name=lan0
	in_ns host ip link set lan0 mtu 1300
	finds_nothing
	in_ns host ip link set "$PORT" mtu 1000
	finds error 'heddle did not create the bridge'
	heddle_ok repair
	[[ $out == "left a eth0 of web: its bridge port $PORT has the MTU 1000"* ]] || fail "$out"
	[[ $(link_json host lan0 .mtu) == 1300 && $(link_json host "$PORT" .mtu) == 1000 ]]
	heddle_ok detach a
	heddle_ok attach --name a --network web "$(netns_path a)"
	finds_nothing
}

# is_kept TEXT ADDRESS CHANGE…
is_kept() {
	in_ns host "${@:3}"
	run_heddle repair
	not pings host "$2"
	finds error "$1"
	assert_json 'length == 1'
	in_ns host sh -ec "$(jq -r '.[0].fix' <<<"$out")"
	wait_for pings host "$2"
}

@test "doctor names others' routes and neighbour entries, which a repair keeps" {
	dual_stack_web
	is_kept 'blackhole route to 10.60.0.2/32' 10.60.0.2 ip route add blackhole 10.60.0.2
	is_kept 'unreachable route to fd00:60::2/127' fd00:60::3 ip route add unreachable fd00:60::2/127
	is_kept 'sends its packets to 02:00:00:00:00:99' 10.60.0.2 ip neigh replace 10.60.0.2 dev "$BRIDGE" lladdr 02:00:00:00:00:99
	# These take no packet of a container.
	in_ns host ip neigh replace 10.60.0.2 dev "$BRIDGE" lladdr "$(link_json a eth0 .address)"
	in_ns host ip route add blackhole 10.60.0.99
	in_ns host ip route add blackhole 10.60.0.0/24 metric 1000
	in_ns host ip route add blackhole 10.60.0.0/25
	in_ns host ip route add 10.60.0.0/26 dev "$BRIDGE"
	finds_nothing
}
