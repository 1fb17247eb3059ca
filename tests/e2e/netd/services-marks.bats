#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# services-marks - the routing mesh beside a host's reverse path filters, marks and routing rules
#
# covers: lib/firewall/ruleset/source-mark.h netd/plane/services/{routing-mesh,ruleset}.c lib/kernel/fib-rule.c

load ../../lib/plane
load ../../lib/plane-services

setup() { lab_setup; }
teardown() { lab_teardown; }

# Host a has the only task.  Its peer b has a container of the network.
lab_of_mesh() {
	local h
	plane_hosts_add a b
	plane_network_up
	nodes_up
	plane_task a c1
	plane_container_add b c2
	plane_service tcp/8080:80 udp/8080:80
	for h in a b; do wait_for 30 is_up "$h" "$MESH"; done
}

# on_both NAME HOOK PRIORITY RULES: set a chain of another program, on both hosts
on_both() {
	local h
	for h in a b; do
		in_ns "$h" nft -f - <<-EOF
			table inet $1; delete table inet $1
			table inet $1 { chain $2 { type filter hook $2 priority $3; $4; }; }
		EOF
	done
}

# filter_at PRIORITY: a strict reverse path filter
filter_at() { on_both filter prerouting "$1" 'icmpv6 type 135-136 accept; fib saddr . mark . iif oif missing counter drop'; }

# all_pass: an outside client, both hosts and a container reach the task through b
all_pass() {
	local from
	for from in wire a b c2; do
		[[ $(tasks_reached $from 10.99.0.2,fd99::2 1 tcp,udp 8080) == c1 ]] || fail "$1: from $from"
	done
	[[ $(in_ns wire socat -t 10 - TCP:10.99.0.2:8080 <<<again) == *again ]] || fail "$1: later packets"
}

# forged_is_dropped: b passes on a datagram from its LAN, but not the one before it, whose source is that of a container
forged_is_dropped() {
	in_ns a conntrack -F
	in_ns wire socat -u - UDP:10.99.0.2:8080,bind=10.1.0.99,ip-transparent <<<forged
	[[ $(tasks_reached wire 10.99.0.2 1 udp 8080) == c1 ]]
	not plane_tracked a src=10.1.0.99
}

# bats test_tags=kernel,br_netfilter
@test "the mesh passes a reverse path filter that uses the mark, which still drops forged sources" {
	local on priority
	lab_of_mesh
	for on in $(br_netfilter_values); do
		bridge_filter "$on"
		for priority in -150 -140 10; do
			filter_at $priority
			all_pass "br_netfilter $on, priority $priority"
			forged_is_dropped
		done
	done
}

@test "the mesh passes rp_filter with src_valid_mark, which still drops forged sources" {
	local h
	lab_of_mesh
	for h in a b; do in_ns $h sysctl -qw net.ipv4.conf.all.src_valid_mark=1 net.ipv4.conf.eth0.rp_filter=1; done
	all_pass rp_filter
	forged_is_dropped

	# The check follows the host's rules, also when the mesh's have moved ahead of them.
	in_ns b ip rule add priority 50 to 10.99.0.254 prohibit
	has_moved() { [[ $(in_ns b ip rule) == *'47:'*'goto 50'* && $(in_ns b ip rule) != *105:* ]]; }
	wait_for 30 has_moved
	# A failover script deletes its rule by priority, so no other may have it.
	has_only_own_rule() { [[ $(in_ns b ip rule show priority 50) == $'50:\tfrom all to 10.99.0.254 prohibit' ]]; }
	has_only_own_rule
	in_ns b ip -batch - <<-END
		rule delete priority 50
		rule add priority 50 nop protocol 105
		rule add priority 50 to 10.99.0.254 prohibit
	END
	wait_for 30 has_only_own_rule
	wait_for 30 has_moved
	in_ns a conntrack -F
	in_ns wire socat -u - UDP:10.99.0.2:8080 <<<prohibited
	[[ $(tasks_reached b 10.99.0.2 1 udp 8080) == c1 ]]
	not plane_tracked a src=10.99.0.254

	plane b settle
	plane_service
	has_no_rules() { [[ $(in_ns b ip rule && in_ns b ip -6 rule) != *@(fwmark|nop)* ]]; }
	wait_for 30 has_no_rules
}

# bats test_tags=slow
@test "the mesh works beside rules in mangle that restore, save or set the mark" {
	lab_of_mesh
	filter_at 10
	on_both mangle prerouting -150 'meta l4proto udp meta mark set ct mark'
	all_pass "wg-quick's rule"
	on_both mangle prerouting -150 'meta mark != 0 ct mark set meta mark'
	all_pass "saved in prerouting"
	on_both mangle prerouting -150 'meta mark set ct mark'
	on_both last postrouting -150 'ct mark set meta mark'
	all_pass "restored in prerouting, and saved in postrouting"
	on_both last postrouting -150 'meta mark set 7'
	on_both first output -150 'meta mark set ct mark'
	all_pass "restored in output, and set in postrouting"
}

@test "a packet from the mesh is forwarded with another program's mark, and without the mark for filters" {
	local mark
	lab_of_mesh
	filter_at 10
	for mark in 0 0x40080001 0x6d6f6c65; do
		# Mullvad's mark has one of the two bits, and so does not pass the filter.
		[[ $mark != 0x6d6f6c65 ]] || on_both filter prerouting 10 accept
		on_both mangle prerouting -150 "meta mark set $mark"
		on_both check forward 0 "iifname $MESH meta mark & 0xfdffffff != $mark drop"
		all_pass "mark $mark"
	done
}

@test "a mark that another program adds in forward reaches its masquerading rule, as Tailscale needs" {
	lab_of_mesh
	on_both add_bit forward 0 'meta mark set meta mark | 0x40000'
	on_both check postrouting 101 "oifname $MESH iif != 0 meta mark & 0x40000 == 0 drop"
	all_pass "marked in forward"
	in_ns b nft 'table ip vpn { chain out { type nat hook postrouting priority 100; meta mark & 0xff0000 == 0x40000 masquerade; }; }'
	[[ $(task_replies wire 10.99.0.2 1 tcp 8080) == 'c1 169.254.77.4' ]]
}

@test "the mesh's routes rank last among all tables, also after an earlier release's, and take no foreign mark" {
	local family
	lab_of_mesh
	plane_stop b
	in_ns b ip route add default via 169.254.77.1 dev "$MESH" onlink table 1045104 protocol 105 mtu 1450
	plane_start b
	announce_nodes b
	plane_serve b
	plane_service_on b tcp/8080:80
	ranks_last() { in_ns b ip -j "$1" route show table 1045104 | jq_true 'map(.metric) == [2147483647]'; }
	for family in -4 -6; do wait_for 30 ranks_last $family; done
	[[ $(in_ns b ip route get 10.99.0.254 mark 0xffffffff) == *'dev eth0'* ]]
	[[ $(in_ns b ip route get fd99::254 mark 0x84000000) == *'dev eth0'* ]]
}
