#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2034,SC2154 # services.bash reads TASKS and STATE, and their keys are words
#
# services-plane - netd's load balancing in isolation: VIPs, and the kernel state that it creates and reconciles
#
# covers: netd/plane/services/* lib/firewall/nft/nft-element-sync.* tests/lib/c/plane/* tests/lib/py/tell.py

load ../../lib/plane
load ../../lib/plane-services

reply='' # as plane() sets it

setup() { lab_setup; }
teardown() { lab_teardown; }


# Two hosts with a task each, and a client on the first.
lab_of_service() {
	plane_hosts_add a b
	plane_network_up
	plane_task a c1
	plane_task b c2
	plane_container_add a c3
	plane_service
}

# ---- reaching a task -------------------------------------------------------------------

# bats test_tags=kernel,br_netfilter
@test "services: a VIP leads to each task, from containers and hosts, with br_netfilter and without" {
	local on from vip
	lab_of_service
	for on in $(br_netfilter_values); do
		bridge_filter "$on"
		for from in c3 a b c1; do
			for vip in "$VIP4" "$VIP6"; do
				[[ $(tasks_reached $from "$vip" 25) == "c1 c2" ]] || fail "br_netfilter $on, from $from to $vip"
			done
		done
	done
}

@test "services: initial setup is not counted as a repair, also with published ports" {
	plane_hosts_add a b
	plane_network_up
	nodes_up
	plane a flush
	plane_task a c1
	plane_service
	plane_service tcp/8080:80
	wait_for 30 is_up a "$MESH"
	in_ns a nft add table inet other
	in_ns a nft delete table inet other
	plane a flush
	plane a balances
	[[ $reply == "ok elements=0 addresses=0 "* ]] || fail "$reply"
}

@test "services: a VIP forwards every port, UDP and ping" {
	local on vip
	lab_of_service
	for on in $(br_netfilter_values); do
		bridge_filter "$on"
		for vip in "$VIP4" "$VIP6"; do
			[[ $(tasks_reached c3 "$vip" 25 tcp 81) == "c1 c2" ]]
			[[ $(tasks_reached c3 "$vip" 25 udp) == "c1 c2" ]]
			reaches c3 "$vip"
			reaches a "$vip"
		done
	done
}

@test "services: a container reaches itself through its own service" {
	local on
	plane_hosts_add a
	plane_network_up
	plane_task a c1
	plane_service
	for on in $(br_netfilter_values); do
		bridge_filter "$on"
		[[ $(task_replies c1 "$VIP4") == "c1 "* ]]
		[[ $(task_replies c1 "$VIP6") == "c1 "* ]]
	done
}

@test "services: with br_netfilter a task sees the client's address; with affinity a client stays on one task" {
	lab_of_service
	bridge_filter 1
	[[ $(task_replies c3 "$VIP4") == *" $(ip4_of c3)" ]]
	plane_service affinity
	[[ $(tasks_reached c3 "$VIP4" 10 | wc -w) == 1 ]]
	[[ $(tasks_reached c3 "$VIP6" 10 | wc -w) == 1 ]]
}

# refused FROM ADDRESS: the connection is refused immediately
refused() { [[ $(task_replies "$1" "$2") == ConnectionRefusedError ]] || fail "$1 is not refused at $2"; }

@test "services: without a task connections are refused at once, whatever listens on the host" {
	local on from
	lab_of_service
	background a "$PY_DIR/tell.py" serve a
	wait_for 30 listens_at a
	TASKS=()
	plane_service
	for on in $(br_netfilter_values); do
		bridge_filter "$on"
		for from in c3 a; do
			refused $from "$VIP4"
			refused $from "$VIP6"
		done
	done
}

@test "services: a draining task gets no connections, unless there is no other" {
	lab_of_service
	STATE[c1]=draining
	plane_service
	[[ $(tasks_reached c3 "$VIP4" 10) == c2 ]]
	STATE[c2]=draining
	plane_service
	[[ $(tasks_reached c3 "$VIP4" 25) == "c1 c2" ]]
}

@test "services: each element changes once when a node becomes suspect, and none when it is declared dead" {
	lab_of_service
	plane_task b c4
	plane_service
	# The monitor would never report a set that appears while it starts.
	in_ns a nft 'table inet marks { set started { type mark; }; }'
	# shellcheck disable=SC2016 # the shell in there is meant
	background a sh -c 'exec nft monitor elements >"$0"' "$BATS_TEST_TMPDIR/changes"
	wait_for 30 changes_until started
	STATE=([c2]=doubted [c4]=doubted)
	plane_service
	[[ $(tasks_reached c3 "$VIP4" 10) == c1 ]]
	wait_for 30 changes_until doubted
	grep -q 'create element inet heddle_services vip4' "$BATS_TEST_TMPDIR/changes"
	[[ -z $(grep -o 'create element inet heddle_services.* : ' "$BATS_TEST_TMPDIR/changes" | sort | uniq -d) ]]
	: >"$BATS_TEST_TMPDIR/changes"
	STATE=([c2]=dead [c4]=dead)
	plane_service
	wait_for 30 changes_until dead
	not grep heddle_services "$BATS_TEST_TMPDIR/changes"
	# Without another task, those on suspect nodes are tried.
	unset "TASKS[c1]"
	STATE=([c2]=doubted [c4]=doubted)
	plane_service
	[[ $(tasks_reached c3 "$VIP4" 25) == "c2 c4" ]]
}
# changes_until WORD: whether the log has all changes up to now
changes_until() {
	in_ns a nft "add table inet marks; add set inet marks $1 { type mark; }; add element inet marks $1 { $RANDOM }"
	grep -q "marks $1" "$BATS_TEST_TMPDIR/changes"
}

@test "services: containers of another network cannot reach the VIP, and published ports do not capture it" {
	lab_of_service
	netns_add guest
	in_ns a ip link add name veth0 type veth peer name eth0 netns "$(netns_name guest)"
	in_ns a ip addr add 172.30.0.1/24 dev veth0
	in_ns a ip link set dev veth0 up
	in_ns guest ip link set dev eth0 up
	in_ns guest ip addr add 172.30.0.2/24 dev eth0
	in_ns guest ip route add default via 172.30.0.1
	reaches guest 10.99.0.1
	refused guest "$VIP4"
	# As Docker publishes a port: on each address of the host.
	in_ns a iptables -t nat -A PREROUTING -p tcp --dport 80 -m addrtype --dst-type LOCAL -j DNAT --to 172.30.0.2:9
	[[ $(tasks_reached c3 "$VIP4" 25) == "c1 c2" ]]
}

# ---- task removal -------------------------------------------------------------------------

@test "services: a UDP flow and a pending SYN move to another task when theirs is removed" {
	local to other
	lab_of_service
	chat c3 "$VIP4"
	echo >&"$chat"
	wait_for 30 plane_tracked a 'sport=5555'
	to=$(in_ns a conntrack -L -p udp 2>/dev/null | grep -oP "sport=5555 .*src=\K10\.1\.0\.\d+")
	for other in c1 c2; do [[ $(ip4_of "$other") == "$to" ]] || break; done
	for to in c1 c2; do [[ $to == "$other" ]] || unset "TASKS[$to]"; done
	plane_service
	wait_for 30 balances_above a forgotten 0
	echo >&"$chat"
	wait_for 30 plane_tracked a "sport=5555 .*src=$(ip4_of "$other")"
}

@test "services: a connection survives an update, a flush, a restart and a kill, and new ones work" {
	lab_of_service
	plane_hold c3 "$VIP4"
	plane_task b c4
	plane_service
	still_echoes changed
	in_ns a nft flush ruleset
	wait_for 30 has_elements a task4 5 # with the two slots for retries
	still_echoes flushed
	[[ $(tasks_reached c3 "$VIP4" 45) == "c1 c2 c4" ]]
	plane_kill a
	still_echoes killed
	[[ $(tasks_reached c3 "$VIP4" 45) == "c1 c2 c4" ]]
	plane_start a
	[[ $(tasks_reached c3 "$VIP4" 45) == "c1 c2 c4" ]]
	plane_serve a
	announce_host a b
	plane_service_on a
	plane a settle
	plane a flush
	still_echoes restarted
	[[ $(tasks_reached c3 "$VIP4" 45) == "c1 c2 c4" && $(balances a elements) == 0 ]]
}

# ---- reconciliation ------------------------------------------------------------------------

@test "services: containers reach a VIP on a host that answers ARP only for configured addresses" {
	lab_of_service
	in_ns a sysctl -qw net.ipv4.conf.all.arp_ignore=1
	compare a
	wait_for 30 has_address a "$VIP4"
	in_ns c3 ip neigh flush dev eth0
	[[ $(tasks_reached c3 "$VIP4" 25) == "c1 c2" ]]
	in_ns a sysctl -qw net.ipv4.conf.all.arp_ignore=0
	compare a
	wait_for 30 has_vip a
}
# Changing the bridge's addresses triggers the reconciliation that otherwise runs every 30 s.
compare() {
	in_ns "$1" ip addr add 192.0.2.1/32 dev "$BRIDGE"
	in_ns "$1" ip addr del 192.0.2.1/32 dev "$BRIDGE"
}

@test "services: deleted elements, rules and addresses are restored and counted" {
	lab_of_service
	in_ns a nft flush map inet heddle_services task4
	wait_for 30 has_elements a task4 4
	wait_for 30 balances_above a elements 0
	in_ns a nft flush chain inet heddle_services vip2
	wait_for 30 chain_has_dnat a vip2
	wait_for 30 balances_above a elements 2
	in_ns a ip route del table local "$VIP4"
	wait_for 30 balances_above a addresses 0
	[[ $(tasks_reached c3 "$VIP4" 25) == "c1 c2" && $(balances a failures) == 0 ]]
	in_ns a ip link set dev "$BRIDGE" down
	wait_for 30 has_address a "$VIP6"
	in_ns a ip link del dev "$BRIDGE"
	wait_for 30 has_vip a
	wait_for 30 has_address a "$VIP6"
}
has_vip() { [[ -n $(in_ns "$1" ip route show table local proto 105 dev "$BRIDGE" "$VIP4") ]]; }
has_address() { [[ -n $(in_ns "$1" ip addr show dev "$BRIDGE" to "$2") ]]; }

@test "services: after a restart, the state of deleted services is removed, but not prematurely" {
	lab_of_service
	plane_stop a
	plane_start a
	plane_serve a
	plane a flush
	[[ $(plane_elements a task4) == 4 ]]
	has_vip a
	plane a settle
	plane a flush
	[[ $(plane_elements a vip4) == 0 && $(plane_elements a task4) == 0 && $(plane_elements a own6) == 0 ]]
	not has_vip a
	not has_address a "$VIP6"
}
