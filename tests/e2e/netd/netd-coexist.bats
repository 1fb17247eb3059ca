#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Coexistence with Docker: br_netfilter is on, and `ip filter FORWARD` has policy DROP.
#
# covers: netd/plane/firewall-coexist.c lib/firewall/coexist/firewall-coexist.*

load ../../lib/cluster
load iptables-lock

MARK=0x2000000/0x2000000

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# filters HOST: pass bridged traffic through iptables; the sysctls are per namespace
filters() {
	local key
	for key in iptables ip6tables; do
		on_host "$1" sysctl -qw "net.bridge.bridge-nf-call-$key=1" ||
			skip "kernel: no br_netfilter: /proc/sys/net/bridge is not there"
	done
}

# drops HOST: set up FORWARD as Docker does at startup
drops() {
	local tables
	for tables in iptables ip6tables; do
		on_host "$1" "$tables" -P FORWARD DROP
	done
}

# passes HOST: one rule per family accepts marked packets
passes() {
	local tables
	for tables in iptables ip6tables; do
		[[ $(on_host "$1" "$tables" -S FORWARD | grep -c -- "--mark $MARK -j ACCEPT") == 1 ]] || return 1
	done
}

# see_each_other: containers c1 of a and c1 of b, in both directions and families
see_each_other() {
	local family
	for family in 4 6; do
		will_reach a c1 "$(container_address b c1 $family)" || return 1
		will_reach b c1 "$(container_address a c1 $family)" || return 1
	done
}

# cannot HOST CONTAINER ADDRESS
cannot() { unanswered in_container "$1" "$2" ping -q -c 1 -W 2 "$3"; }

two_hosts() {
	cluster_start a b
	filters a
	filters b
	network_create a warp '{"ipv6": true}'
	network_everywhere warp a b
}

@test "remote containers reach local ones although the FORWARD policy is DROP" {
	two_hosts
	drops a
	drops b
	overlay_attach a warp c1
	overlay_attach b warp c1
	see_each_other
	passes a
	passes b
	# The rule was hit: nothing else would admit the other host's ping.
	on_host b iptables -D FORWARD -m mark --mark "$MARK" -j ACCEPT
	wait_for passes b
	see_each_other
}

@test "traffic passes when FORWARD changes to DROP later, as when Docker starts after netd" {
	two_hosts
	overlay_attach a warp c1
	overlay_attach b warp c1
	see_each_other
	drops a
	drops b
	wait_for passes a
	wait_for passes b
	see_each_other
	# Only traffic within one network is marked.
	on_host a nft list chain inet heddle_overlay forward | grep -q 'iifname . oifname @bridges'
	on_host a nft flush ruleset
	drops a
	wait_for passes a
	wait_for see_each_other
}

@test "traffic passes when FORWARD changed to DROP while netd was down" {
	two_hosts
	overlay_attach a warp c1
	overlay_attach b warp c1
	netd_stop a
	drops a
	netd_start a
	wait_for see_each_other
	# Startup itself added the rule, without a retry.
	passes a
	[[ $(netd_metric a heddle_netd_plane_failures_total) == 0 ]]
}

# isolates HOST VERB: run the firewall plugin for c1, whose result is $result
isolates() {
	on_host "$1" env CNI_COMMAND="$2" CNI_CONTAINERID="c1-$1" CNI_IFNAME=eth0 CNI_NETNS=/run/netns/c1 \
		CNI_PATH="$PLUGINS" "$PLUGINS/firewall" < <(jq -c \
		'{cniVersion: "1.1.0", name: "warp", type: "firewall", ingressPolicy: "isolated", prevResult: .}' <<<"$result")
}

@test "while another process holds the iptables lock, netd keeps running and new containers wait" {
	two_hosts
	locks_iptables b
	drops b
	container_new b c1
	run_overlay ADD b warp c1
	error_is 11 'waiting for iptables'
	netd_answers b
	kill "$LOCKER"
	wait_for passes b
	run_overlay ADD b warp c1
	[[ $status -eq 0 ]]
	overlay_attach a warp c1
	see_each_other
}

@test "ports that the firewall plugin closes stay closed" {
	two_hosts
	drops a
	drops b
	overlay_attach b warp c1
	overlay_attach a warp c1
	local bridge result=$output
	bridge=$(on_host a ip -j link show type bridge | jq -r '.[].ifname | select(startswith("hb-"))')
	see_each_other
	# The bridge's containers are isolated from each other.
	isolates a ADD
	on_host a nft get element inet heddle isolated "{ \"$bridge\" . \"$bridge\" }" >/dev/null
	cannot b c1 "$(container_address a c1 4)"
	isolates a DEL
	see_each_other
}
