#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What why and doctor say about hosts' rules that stop a service.  The rules of firewalld are imitated; tests/scenarios/underlays has the real one.
#
# covers: cli/doctor/host-firewall.c host/why/{host-firewall,remote-task}.*

# shellcheck disable=SC2016,SC2154 # jq programs; variables of tests/lib

load ../../lib/cluster

setup() {
	hosts_setup
	cluster_start a b
	host_start client
	gateway_answers a b
	on_host b ip route add default via fd00:99::fe
	heddle a network create --scope swarm --ipv6 --subnet 10.20.0.0/24 --subnet fd20::/64 grid >/dev/null
	network_everywhere grid a b
	container_attach b task --network grid --alias web
	daemon_start b server ip netns exec task socat TCP6-LISTEN:80,fork,reuseaddr 'SYSTEM:echo hello'
	heddle a service create --network grid -p 8080:80 web >/dev/null
	wait_for answers 10.99.0.1
}
teardown() { hosts_teardown; }

answers() { [[ $(on_host client socat -T 2 -u "TCP:$1:8080,connect-timeout=1" - 2>/dev/null) == hello ]]; }

# why_says ADDRESS PATTERN
why_says() {
	run heddle a why outside "$1:8080"
	# shellcheck disable=SC2053 # a pattern
	[[ $status == 1 && $output == $2 && $output != *VPN* && $output != *'heddle repair'* ]] || fail "$output"
}

# notes HOST: those about filters
notes() { heddle "$1" doctor --json | jq -r '.[] | select(.check | IN("reverse-path", "firewalld")) | select(.severity == "note").finding'; }

# filter HOST HOOK PRIORITY KEYS [CALL]: a strict reverse path filter that accepts the valid packets
filter() {
	on_host "$1" nft "table ip own; delete table ip own; table ip own {
		chain rpfilter { fib $4 oif exists return; drop; }
		chain base { type filter hook $2 priority $3; ${5:-jump rpfilter}; }; }"
}

@test "a strict reverse path filter without the mark is named on either host, and the suggested ones pass" {
	filter b prerouting -150 'saddr . iif'
	why_says 10.99.0.1 '*the other host, b, drops the packet: chain rpfilter*On b: heddle why --mesh *'
	[[ $(eval "heddle b ${output##*On b: heddle }") == *'strict reverse path filter in chain rpfilter of table own drops'* ]]
	[[ $(notes b) == *'filter in chain rpfilter of table ip own ignores the packet mark'* && -z $(notes a) ]]
	filter b prerouting -300 'saddr . mark . iif'
	[[ $(notes b) == *'another hook or priority'* ]]
	filter b prerouting -150 'saddr . iif' 'goto rpfilter'
	[[ $(notes b) == *'ignores the packet mark'* ]]
	filter b prerouting -150 'saddr . iif' 'meta l4proto vmap { tcp : goto rpfilter, udp : accept }'
	[[ $(notes b) == *'ignores the packet mark'* ]]
	filter b prerouting -150 saddr
	[[ -z $(notes b) ]]
	wait_for answers 10.99.0.1

	filter a forward 0 'saddr . mark . iif'
	not answers 10.99.0.1
	why_says 10.99.0.1 '*strict reverse path filter in chain rpfilter of table own drops*whole host*'
	filter a prerouting 10 'saddr . mark . iif'
	filter b prerouting -150 'saddr . mark . iif'
	[[ -z $(notes a; notes b) ]]
	wait_for answers 10.99.0.1
}

# firewalld_forward RULE
firewalld_forward() {
	on_host a nft "table inet firewalld; delete table inet firewalld; table inet firewalld { ${2:-}
		chain filter_FORWARD { type filter hook forward priority filter + 10; $1; }; }"
}

# bats test_tags=slow
@test "firewalld's settings are named, and its zones only for a rule that they can change" {
	firewalld_forward 'ct status dnat jump filter_FORWARD_dnat' 'chain filter_FORWARD_dnat { reject with icmpx admin-prohibited; }'
	why_says 10.99.0.1 '*StrictForwardPorts=yes*opens all published ports*'
	[[ $(notes a) == *StrictForwardPorts=yes* ]]

	firewalld_forward 'meta nfproto ipv6 fib saddr . mark . iif oif missing drop'
	why_says '[fd00:99::1]' '*IPv6_rpfilter=strict-forward*'
	[[ $(notes a) == *IPv6_rpfilter=strict-forward* ]]

	firewalld_forward 'tcp dport 80 drop'
	why_says 10.99.0.1 '*before any zone sees it*tcp dport 80 drop*'
	firewalld_forward 'reject with icmpx admin-prohibited'
	heddle a why outside 10.99.0.1:8080 | grep -q 'in no zone'
}
