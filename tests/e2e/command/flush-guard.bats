#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # scripts for the host's shell; bats sets some variables
#
# flush-guard - isolated and internal bridges stay closed from `nft flush ruleset` until their repair
#
# covers: lib/firewall/forward/flush-guard.* lib/kernel/tc-mark-filter.* host/repair/{reopened-networks,forbidden-connections}.*

load ../../lib/cluster
load ../../lib/allow

setup() {
	hosts_setup
	allow_world
	pin_gateway in_container a neighbour
}
teardown() { hosts_teardown; }

# As a usual nftables.conf, whose own rule keeps conntrack running.
flush() { on_host a nft 'flush ruleset; table inet filter { chain input { type filter hook input priority 0; ct state established accept; }; }'; }

# count_datagrams NAMESPACE, datagrams_seen NAMESPACE: those that arrive for port 7777
count_datagrams() { in_container a "$1" nft 'table inet count { counter seen {}; chain c { type filter hook input priority 0; udp dport 7777 counter name seen; }; }'; }
datagrams_seen() { in_container a "$1" nft list counter inet count seen | sed -n 's/.*packets \([0-9]*\).*/\1/p'; }
# send_datagram NAMESPACE ADDRESS [OPTIONS]
send_datagram() { in_container a "$1" socat -u - "UDP-SENDTO:$2:7777${3:+,$3}" <<<x; }

# arrives_unmarked CONTAINER: at the host
arrives_unmarked() {
	on_host a nft 'table inet count { counter seen {}; chain c { type filter hook input priority 0; meta mark & 0x80000000 != 0 counter name seen; }; }'
	container_reaches a "$1" 10.60.0.1
	[[ $(on_host a nft list counter inet count seen) == *'packets 0 '* ]]
}

# A port of the bridge that is no container, like a virtual machine's.
plug_guest() {
	container_new a guest
	on_host a ip link add vm0 master "$WEB_BRIDGE" up type veth peer name eth0 netns guest
	in_container a guest sh -ec 'ip address add 10.60.0.200/24 dev eth0; ip address add fd60::200/64 dev eth0 nodad; ip link set eth0 up
		ip route add default via 10.60.0.1'
}

@test "after a flush, isolated and internal networks reach nothing beyond their bridge until the repair" {
	heddle a network create --subnet 10.62.0.0/24 --internal inner
	container_attach a inner --network inner
	in_container a inner ip route add default via 10.62.0.1
	on_host a ip -n far route add 10.62.0.0/24 via 192.0.2.10
	flush
	container_misses a neighbour 10.61.0.2
	container_misses a neighbour 2001:db8::1
	container_misses a inner 192.0.2.1
	container_misses a far 10.60.0.100
	run heddle a why neighbour 192.0.2.1:80
	echo "$output"
	[[ $output == *'the rules of network web are missing'*'heddle repair'* ]]
	heddle a repair
	container_reaches a neighbour 192.0.2.1
	container_reaches a neighbour 2001:db8::1
	container_reaches a inner 10.62.0.1
	[[ $(heddle a repair) == 'nothing to repair'* ]]
}

# talks_with_gateway CONTAINER CONTAINER'S-ADDRESS GATEWAY: in both directions, each with a new ARP or NDP exchange
talks_with_gateway() {
	forget_neighbours "$1"
	container_reaches a "$1" "$3"
	forget_neighbours "$1"
	wait_for on_host a ping -q -c 1 -W 1 "$2"
}
forget_neighbours() { on_host a sh -ec "ip neighbour flush all nud all; ip -n $1 neighbour flush all nud all"; }

@test "after a flush the host and its containers still reach each other at the gateway, unless the network is internal" {
	flush
	talks_with_gateway neighbour 10.60.0.100 10.60.0.1
	talks_with_gateway neighbour fd60::100 fd60::1
	for address in 10.61.0.1 192.0.2.10 2001:db8::10; do container_misses a neighbour $address; done
	heddle a repair

	heddle a network update --internal web
	flush
	pin_gateway in_container a neighbour
	for address in 10.60.0.1 fd60::1; do container_misses a neighbour $address; done
	heddle a repair

	# The filter of an empty network follows too.
	heddle a detach neighbour
	heddle a network update --internal=false web
	heddle a attach --network web --ip 10.60.0.100 neighbour
	[[ $(heddle a repair) == 'nothing to repair'* ]]
	flush
	talks_with_gateway neighbour 10.60.0.100 10.60.0.1
}

# by_hand ADD|DEL CONTAINER SUBNET [FIREWALL]: with only the plugins
by_hand() {
	jq -n --arg subnet "$3" --argjson firewall "${4:-null}" '{cniVersion: "1.0.0", name: "hand", type: "bridge", bridge: "hand0", $firewall,
		isDefaultGateway: true, forceAddress: true, ipam: {type: "host-local", $subnet}} | del(.firewall | nulls)' |
		on_host a env CNI_COMMAND="$1" CNI_CONTAINERID="$2" CNI_IFNAME=eth0 CNI_NETNS="/run/netns/$2" CNI_PATH="$PLUGINS" "$PLUGINS/bridge"
}
ISOLATED='{"ingressPolicy": "same-bridge"}'

@test "with only the plugins, an ADD gives the filter a new gateway, and takes it from an internal network" {
	for name in one two three; do container_new a $name; done
	by_hand ADD one 10.64.0.0/24 "$ISOLATED"
	by_hand ADD two 10.65.0.0/24 "$ISOLATED"
	flush
	talks_with_gateway two 10.65.0.2 10.65.0.1
	by_hand DEL one 10.64.0.0/24 "$ISOLATED"
	by_hand ADD one 10.65.0.0/24 "$ISOLATED"
	by_hand ADD three 10.65.0.0/24 '{"internal": true}'
	flush
	container_misses a two 10.65.0.1
}

@test "with an ACL, the filter does not pass the gateway, where a proxy would bypass it" {
	[[ -e /proc/sys/net/bridge ]] || skip "kernel: no br_netfilter"
	for name in one two; do container_new a $name; done
	by_hand ADD one 10.64.0.0/24 "$ISOLATED"
	by_hand ADD two 10.64.0.0/24 '{"ingressPolicy": "same-bridge", "ingress": [{"cidr": "192.0.2.1/32"}]}'
	container_reaches a two 10.64.0.1
	flush
	container_misses a two 10.64.0.1
}

@test "the filter of a hand-written network goes with its last container, also after a flush, but not while an ADD runs" {
	has_guard() { on_host a tc filter show dev hand0 ingress | grep -q heddle-flush-guard; }
	for name in one two; do container_new a $name; by_hand ADD $name 10.64.0.0/24 "$ISOLATED"; done
	flush
	by_hand DEL one 10.64.0.0/24 "$ISOLATED"
	container_misses a two 192.0.2.10
	# The firewall has left the config.
	by_hand DEL two 10.64.0.0/24
	by_hand ADD one 10.64.0.0/24
	flush
	container_reaches a one 192.0.2.10
	by_hand DEL one 10.64.0.0/24

	by_hand ADD one 10.64.0.0/24 "$ISOLATED"
	# This ADD waits in its IPAM plugin, before it has a port.
	install -D /dev/stdin "$BATS_TEST_TMPDIR/bin/held" <<<"#!/bin/sh"$'\n'"read -r _ <$BATS_TEST_TMPDIR/hold; exec $PLUGINS/host-local"
	mkfifo "$BATS_TEST_TMPDIR/hold"
	on_host a env CNI_COMMAND=ADD CNI_CONTAINERID=two CNI_IFNAME=eth0 CNI_NETNS=/run/netns/two CNI_PATH="$BATS_TEST_TMPDIR/bin" "$PLUGINS/bridge" \
		<<<'{"cniVersion": "1.0.0", "name": "hand", "type": "bridge", "bridge": "hand0", "isDefaultGateway": true,
			"ipam": {"type": "held", "subnet": "10.64.0.0/24"}, "firewall": '"$ISOLATED}" 3>&- &
	{ by_hand DEL one 10.64.0.0/24 "$ISOLATED"; has_guard; } 5>"$BATS_TEST_TMPDIR/hold"
	wait $!
	by_hand DEL two 10.64.0.0/24 "$ISOLATED"
	not has_guard
	[[ $(on_host a nft list table bridge heddle) != *' hand"'* ]]
}

@test "route_localnet opens nothing after a flush, whichever MAC a frame is sent to" {
	on_host a sysctl -qw "net.ipv4.conf.$WEB_BRIDGE.route_localnet=1"
	in_container a neighbour sh -ec 'sysctl -qw net.ipv4.conf.eth0.route_localnet=1; ip address delete 127.0.0.1/8 dev lo; ip route add 127.0.0.1 via 10.60.0.1'
	flush
	on_host a nft 'table inet count { counter seen {}; chain c { type filter hook input priority 0; udp dport 7777 counter name seen; }; }'
	send_to_each_mac() {
		local mac
		for mac in "$(on_host a ip -j link show "$WEB_BRIDGE" | jq -r '.[0].address')" ff:ff:ff:ff:ff:ff 01:80:c2:00:00:0e; do
			in_container a neighbour ip neighbour replace 10.60.0.1 lladdr "$mac" dev eth0 nud permanent
			send_datagram neighbour 127.0.0.1
		done
	}
	send_to_each_mac
	[[ $(on_host a nft list counter inet count seen) == *'packets 0 '* ]]
	on_host a tc qdisc delete dev "$WEB_BRIDGE" clsact
	send_to_each_mac
	[[ $(on_host a nft list counter inet count seen) == *'packets 2 '* ]]
}

@test "an ADD reopens only its own bridge, which does not reach one that is still closed" {
	count_datagrams other
	flush
	container_attach a late --network web
	container_reaches a late 192.0.2.1
	container_misses a other 192.0.2.10
	on_host a ip neighbour replace 10.61.0.2 dev "$(heddle a network inspect -f '{{.Interface}}' other)" \
		lladdr "$(in_container a other ip -j link show eth0 | jq -r '.[0].address')"
	send_datagram late 10.61.0.2
	(($(datagrams_seen other) == 0))
	on_host a socat -u - "UDP-SENDTO:10.61.0.2:7777" <<<x
	(($(datagrams_seen other) == 1))
}

@test "after a flush, the only container that has its rules again does not take the isolation along when it leaves" {
	local leave
	container_reaches a neighbour 192.0.2.1
	heddle a network update --internal web
	for leave in 'heddle detach late' 'ip -n late link delete eth0; ip netns delete late; heddle gc'; do
		on_host a test -e /run/netns/late || container_new a late
		flush
		heddle a attach --network web late
		with_heddle sh -ec "$leave"
		container_misses a neighbour 192.0.2.1
	done
}

@test "nor does another network's container on the bridge, whose DEL has no prevResult, if the bridge has the administrator's group" {
	on_host a ip -n far route add 10.64.0.0/24 via 192.0.2.10
	container_new a one
	container_new a two
	# call VERB NETWORK NUMBER
	call() {
		jq -n --arg name "$2" --arg n "$3" '{cniVersion: "1.0.0", name: $name, type: "bridge", bridge: "hand0", isDefaultGateway: true,
			firewall: {internal: true}, ipam: {type: "host-local", subnet: "10.64.0.0/24", rangeStart: "10.64.0.\($n)"}}' |
			on_host a env CNI_COMMAND="$1" CNI_CONTAINERID="$2" CNI_IFNAME=eth0 CNI_NETNS="/run/netns/$2" CNI_PATH="$PLUGINS" "$PLUGINS/bridge"
	}
	call ADD one 10
	in_container a one ip route replace default via 10.64.0.1
	on_host a ip link set hand0 group 5
	flush
	call ADD two 20
	call DEL two 20
	container_misses a one 192.0.2.1
	call DEL one 10
	heddle a gc
	[[ $(on_host a nft list set inet heddle internal) != *hand0* ]]
}

@test "the repair and the watcher end a forbidden flow that began during a flush" {
	local how
	has_flow() { on_host a grep -q 'dport=7777' /proc/net/nf_conntrack; }
	has_no_flow() { ! has_flow; }
	for how in repair list watcher; do
		[[ $how != list ]] || heddle a network update --allow-egress internet web
		[[ $how != watcher ]] || heddle a network update --allow-egress all web
		flush
		send_datagram far 10.60.0.100 sourceport=4000
		has_flow
		if [[ $how == watcher ]]; then repair_watch a; else heddle a repair; fi
		wait_for has_no_flow
	done
}

@test "one dump of the conntrack table ends the forbidden flows of all reopened networks, and no others" {
	local trace=$BATS_TEST_TMPDIR/trace
	count_flows() { on_host a grep -c "dport=$1 " /proc/net/nf_conntrack; }
	heddle a network update --allow-egress internet other
	on_host a ip -n far route add 10.61.0.0/24 via 192.0.2.10
	flush
	send_datagram far 10.60.0.100
	send_datagram far 10.61.0.2
	on_host a socat -u - UDP-SENDTO:10.61.0.2:7778 <<<x
	[[ $(count_flows 7777) == 2 ]]
	on_host a strace -e trace=sendto,sendmsg -X raw -o "$trace" "$HEDDLE" --cni-plugin-path "$PLUGINS" repair
	[[ $(count_flows 7777) == 0 && $(count_flows 7778) == 1 ]]
	# IPCTNL_MSG_CT_GET without a filter
	[[ $(grep -Ec 'nlmsg_len=20, nlmsg_type=(0x101|0x1<<8\|0x1),' "$trace") == 1 ]] || fail "$(grep nlmsg_len=20, "$trace")"
}

@test "the watcher reopens the other ports of a bridge whose MAC has changed" {
	plug_guest
	repair_watch a
	for mac in 02:00:00:00:77:0{1,2}; do
		on_host a ip link set "$WEB_BRIDGE" address "$mac"
		in_container a guest ip neighbour flush all
		wait_for container_reaches a guest 192.0.2.10
	done
}

@test "another port of the bridge reaches the host at once, and after a repair even without containers" {
	plug_guest
	container_reaches a guest 10.60.0.1
	container_reaches a guest fd60::1
	heddle a detach neighbour
	flush
	container_misses a guest 192.0.2.10
	heddle a repair
	container_reaches a guest 192.0.2.10
}

@test "a bridge that was empty at the repair serves a port that is added later" {
	heddle a detach neighbour
	flush
	heddle a repair
	plug_guest
	container_reaches a guest 192.0.2.10
	container_attach a late --network web
	flush
	container_misses a late 192.0.2.10
}

@test "one repair reopens a bridge without containers that an ADD had reopened before" {
	plug_guest
	heddle a detach neighbour
	flush
	container_attach a late --network web
	heddle a detach late
	flush
	heddle a repair
	container_reaches a guest 192.0.2.10
}

@test "the guard outlasts an allow-list and a deleted filter, and goes with the network" {
	heddle a network update --allow-egress internet web
	heddle a network update --allow-egress all web
	[[ $(on_host a tc filter show dev "$WEB_BRIDGE" ingress) == *heddle-flush-guard* ]]
	on_host a tc qdisc delete dev "$WEB_BRIDGE" clsact
	heddle a repair
	flush
	container_misses a neighbour 192.0.2.10
	heddle a repair
	heddle a detach neighbour
	heddle a network rm web
	[[ $(on_host a nft list table bridge heddle) != *' web'* ]]
}

@test "a bridge with an earlier tc filter has no guard, whose mark would stay on the packets" {
	on_host a tc filter add dev "$WEB_BRIDGE" ingress pref 1 u32 match u32 0 0 classid 1:1
	heddle a repair
	container_attach a late --network web
	[[ $(heddle a repair) == 'nothing to repair'* ]]
	arrives_unmarked late
	on_host a tc filter delete dev "$WEB_BRIDGE" ingress pref 1
	on_host a tc filter add dev "$WEB_BRIDGE" ingress u32 match u32 0 0 classid 1:1
	heddle a repair
	flush
	container_misses a late 192.0.2.10
}

@test "a bridge that heddle did not create gets no filter" {
	on_host a ip link add br1 up type bridge
	heddle a network create --subnet 10.63.0.0/24 -o com.docker.network.bridge.name=br1 old
	container_attach a old --network old
	[[ $(on_host a tc filter show dev br1 ingress) == '' ]]
	container_reaches a old 10.63.0.1
}

@test "the ports of a deleted bridge route nothing" {
	count_datagrams far
	in_container a neighbour ip neighbour flush all nud all
	on_host a sh -ec "ip link delete $WEB_BRIDGE; ip link add $WEB_BRIDGE up type bridge; ip address add 10.60.0.1/24 dev $WEB_BRIDGE"
	container_misses a neighbour 192.0.2.1
	send_datagram neighbour 192.0.2.1
	(($(datagrams_seen far) == 0))
}

@test "a network whose repair fails stays closed alone" {
	local complete=$BATS_TEST_TMPDIR/plugins
	cp -rs "$PLUGINS" "$complete"
	ln -s "$PLUGINS/bridge" "$complete/renamed"
	heddle a detach other
	on_host a sh -c 'sed -i "s/\"type\": *\"bridge\"/\"type\": \"renamed\"/" /etc/cni/net.d/*other.conflist'
	PLUGINS=$complete heddle a attach --network other other
	flush
	run heddle a repair
	echo "$output"
	((status != 0))
	container_reaches a neighbour 192.0.2.1
	container_misses a other 192.0.2.10
	PLUGINS=$complete heddle a repair
	container_reaches a other 192.0.2.1
}

# bats test_tags=slow
@test "no bridge stays closed after an upgrade, a downgrade, or a saved ruleset of either release" {
	local change from to
	need_release '' plugins heddle
	last() { HEDDLE=$OLD_BUILD/heddle PLUGINS=$OLD_BUILD/plugins heddle a "$@"; }
	this() { heddle a "$@"; }
	assert_reopened() {
		container_reaches a neighbour 10.60.0.1
		if [[ $change == '--internal '* ]]; then container_misses a neighbour 192.0.2.1; else container_reaches a neighbour 192.0.2.1; fi
	}
	for from in last this; do
		if [[ $from == last ]]; then to=this; else to=last; fi
		for change in '--internal=false --allow-egress 192.0.2.1,host' '--internal --opt-rm allow-egress' --internal=false; do
			# shellcheck disable=SC2086 # words
			$from network update $change web
			on_host a sh -ec '{ echo flush ruleset; nft list ruleset; } >/run/saved'
			$to repair
			assert_reopened
			flush
			$to repair
			assert_reopened
			# Not every nft can load an allow-list's sets again.
			[[ $change != *,host ]] || on_host a nft --check --file /run/saved || continue
			on_host a nft --file /run/saved
			$to repair
			assert_reopened
		done
	done
}
