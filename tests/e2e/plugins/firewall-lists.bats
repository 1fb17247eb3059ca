#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# firewall-lists - ingress and egress ACLs and the fwmark, verified with traffic (topology in lib/firewall.bash)
#
# covers: lib/firewall/lists/{acl,allow-rules}.* lib/firewall/ruleset/shared-chain.c plugins/chained/firewall.c lib/base/ip-protocol.*
# covers: conf-examples/firewall-lists.conflist

# shellcheck disable=SC2016,SC2034,SC2154 # jq programs; variables of the files that are loaded

load ../../lib/cni
load ../../lib/firewall

setup() { firewall_setup; }
teardown() { lab_teardown; }

# serve CONTAINER PORT…: accept connections there, of both families
serve() {
	local ns=$1 port
	shift
	for port; do
		background "$ns" socat "TCP6-LISTEN:$port,ipv6only=0,fork" SYSTEM:true
		wait_for_server tcp "$port" in_ns "$ns"
	done
}

# dials NAMESPACE ADDRESS PORT [SECONDS]
dials() { in_ns "$1" timeout "${4:-10}" bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$2" "$3" 2>/dev/null; }
cannot_dial() { ! dials "$1" "$2" "$3" 0.3; }

# lists: the ACL chains on the host, one per line
lists() { firewall_state | grep '^list ' || :; }

@test "ingress: an ACL opens one address, protocol and port, and nothing else" {
	local on
	keys[a]='.ingress = [
		{cidr: "203.0.113.0/24", protocol: "tcp", port: "8000-8001"},
		{cidr: "2001:db8::/64", protocol: "tcp", port: 8001},
		{cidr: "10.74.2.0/24", protocol: "icmp"}, {cidr: "10.74.1.0/30", protocol: "icmp"}]'
	route_from_outside
	firewall_attach c1 a
	firewall_attach c2 a
	firewall_attach c3 b
	serve c1 8000 8001 8002
	dials outside "$(joined_ip4 c1)" 8000
	dials outside "$(joined_ip4 c1)" 8001
	cannot_dial outside "$(joined_ip4 c1)" 8002
	dials outside "$(joined_ip6 c1)" 8001
	cannot_dial outside "$(joined_ip6 c1)" 8000
	cannot_reach outside "$(joined_ip4 c1)"
	reaches c3 "$(joined_ip4 c1)"
	cannot_reach c3 "$(joined_ip6 c1)"
	cannot_dial c3 "$(joined_ip4 c1)" 8000
	# Replies are not new connections, and the host's own traffic is not forwarded.
	assert_sees_outside c1
	in_ns host ping -n -c1 -W10 "$(joined_ip6 c1)" >/dev/null
	# Neighbours too, regardless of the bridge sysctls: 10.74.1.3 is in the /30.
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		reaches c2 "$(joined_ip4 c1)"
		cannot_reach c2 "$(joined_ip6 c1)"
		cannot_dial c2 "$(joined_ip4 c1)" 8000
	done
	firewall_check c1 a
	assert_silent
}

# link_local CONTAINER: its link-local address, as a neighbour would connect to it
link_local() { in_ns "$1" ip -6 -o address show dev eth0 scope link | awk '{sub("/.*", "%eth0", $4); print $4}'; }

@test "ACLs apply to link-local addresses, too" {
	keys=([a]='.ingress = [{protocol: "tcp", port: 8001}]' [b]='.egress = [{protocol: "tcp", port: 8001}]')
	netns_add c4
	firewall_attach c1 a
	firewall_attach c2 a
	firewall_attach c3 b
	firewall_attach c4 b
	serve c1 8000 8001
	serve c4 8000 8001
	dials c2 "$(link_local c1)" 8001
	cannot_dial c2 "$(link_local c1)" 8000
	dials c3 "$(link_local c4)" 8001
	cannot_dial c3 "$(link_local c4)" 8000
	firewall_leave c1 a
	firewall_leave c2 a
	firewall_leave c3 b
	firewall_leave c4 b
	assert_no_firewall_state
}

@test "ingress: an empty ACL blocks everything, and listed traffic passes even if FORWARD drops" {
	in_ns host iptables -P FORWARD DROP
	route_from_outside
	keys=([a]='.ingress = []' [b]='.ingress = [{protocol: "icmp"}]')
	firewall_attach c1 a
	firewall_attach c3 b
	cannot_reach outside "$(joined_ip4 c1)"
	cannot_reach c3 "$(joined_ip4 c1)"
	reaches outside "$(joined_ip4 c3)"
	reaches c1 "$(joined_ip4 c3)"
	assert_sees_outside c1
}

@test "ingress: applies to published ports, by client address and container port" {
	local mapping='.name = "a" | .runtimeConfig.portMappings =
		[{hostPort: 7080, containerPort: 8000, protocol: "tcp"}, {hostPort: 7081, containerPort: 8001, protocol: "tcp"}]'
	keys[a]='.ingress = [{cidr: "203.0.113.0/24", protocol: "tcp", port: 8000}]'
	firewall_join c1 a
	prev=${results[c1]} cni ADD portmap "$(prev=${results[c1]} chained firewall portmap "$mapping")" c1 c1 eth0
	assert_ok
	firewall_admit c1 a
	assert_ok
	firewall_attach c3 b
	serve c1 8000 8001
	dials outside 203.0.113.1 7080
	cannot_dial outside 203.0.113.1 7081
	cannot_dial c3 203.0.113.1 7080
	dials host 203.0.113.1 7081
}

@test "egress: filters by address, protocol and port, including traffic to neighbours" {
	local on
	keys[a]='.egress = [{cidr: "203.0.113.2/32", protocol: "tcp", port: 8000}, {protocol: "icmp", cidr: "2001:db8::/64"}]'
	firewall_attach c1 a
	firewall_attach c2 a
	firewall_attach c3 b
	serve outside 8000 8001
	serve c2 8000
	serve c1 8000
	dials c1 203.0.113.2 8000
	cannot_dial c1 203.0.113.2 8001
	cannot_reach c1 203.0.113.2
	reaches c1 2001:db8::2
	cannot_reach c1 "$(joined_ip4 c3)"
	# Replies to inbound connections pass.
	dials c3 "$(joined_ip4 c1)" 8000
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		cannot_dial c1 "$(joined_ip4 c2)" 8000
		cannot_reach c1 "$(joined_ip6 c2)"
	done
	reaches c1 10.74.1.1
}

# packet FROM: send 203.0.113.2 an empty packet of a protocol without ports
packet() {
	in_ns "$1" python3 -c 'import socket
s = socket.socket(socket.AF_INET, socket.SOCK_RAW, 99)
s.sendto(b"", ("203.0.113.2", 0))'
}
packets_are() { [[ $(packets_outside) == "$1" ]]; }

@test "egress: a rule with a port does not match packets without ports" {
	in_ns outside nft 'table ip watch { chain in { type filter hook prerouting priority -400; ip protocol 99 counter; }; }'
	firewall_attach c3 b
	packet c3
	wait_for 30 packets_are 1
	keys[a]='.egress = [{protocol: "tcp"}, {protocol: "icmp"}]'
	firewall_attach c1 a
	packet c1
	# Sent after it on the same path, so the first would have arrived by now.
	reaches c1 203.0.113.2
	packets_are 1 || fail "$(packets_outside) arrived"
}

@test "overlapping rules are merged into one ACL, which nft can save and load" {
	keys[a]='.egress = [{cidr: "203.0.113.0/24", protocol: "tcp", port: "8000-8010"},
		{cidr: "203.0.0.0/16", protocol: "tcp", port: "8005-8020"}, {cidr: "203.0.113.0/24", protocol: "tcp", port: 8005}]'
	firewall_attach c1 a
	serve outside 8000 8005 8020
	if nft_loads_lists; then
		in_ns host nft list ruleset >"$BATS_TEST_TMPDIR/saved"
		in_ns host nft flush ruleset
		in_ns host nft -f "$BATS_TEST_TMPDIR/saved"
	fi
	dials c1 203.0.113.2 8000
	dials c1 203.0.113.2 8005
	dials c1 203.0.113.2 8020
	cannot_reach c1 203.0.113.2
	firewall_check c1 a
	assert_silent
}

@test "an ACL is removed with its last user, and a changed ACL coexists with the old one" {
	local before
	keys[a]='.ingress = [{protocol: "icmp"}] | .egress = []'
	firewall_attach c1 a
	firewall_attach c2 a
	[[ $(lists | wc -l) == 2 ]] || fail "lists: $(lists)"
	firewall_leave c1 a
	[[ $(lists | wc -l) == 2 ]] || fail "lists: $(lists)"
	keys[a]='.ingress = [{protocol: "tcp", port: 80}]'
	firewall_attach c3 a
	[[ $(lists | wc -l) == 3 ]] || fail "lists: $(lists)"
	reaches host "$(joined_ip4 c2)"
	firewall_check c3 a
	assert_silent
	firewall_leave c3 a
	[[ $(lists | wc -l) == 2 ]] || fail "lists: $(lists)"
	keys[a]='.ingress = [{protocol: "icmp"}] | .egress = []'
	cni DEL firewall "$(firewall_conf a)" c2 "" eth0
	assert_silent
	assert_no_firewall_state
}

@test "ACLs: GC removes them, CHECK verifies them, ADD restores them" {
	keys=([a]='.ingress = [{protocol: "icmp"}]' [b]='.ingress = [{protocol: "icmp"}]')
	firewall_attach c1 a
	firewall_attach c2 a
	firewall_attach c3 b
	firewall_check c1 a
	assert_silent
	in_ns host nft flush table inet heddle
	firewall_check c1 a
	assert_error 100
	assert_details list
	firewall_admit c1 a
	assert_ok
	firewall_admit c3 b
	assert_ok
	firewall_check c1 a
	assert_silent
	container_exit c1
	cni_gc "$(firewall_conf a)" c2/eth0
	assert_silent
	[[ $(lists | wc -l) == 2 ]] || fail "lists: $(lists)"
	container_exit c2
	cni_gc "$(firewall_conf a)"
	assert_silent
	[[ $(lists | wc -l) == 1 ]] || fail "lists: $(lists)"
	firewall_check c3 b
	assert_silent
	container_exit c3
	cni_gc "$(firewall_conf b)"
	assert_no_firewall_state
}

@test "ACLs work with backend iptables and a dropping FORWARD, beside the upstream plugin's chains" {
	in_ns host iptables -P FORWARD DROP
	in_ns host ip6tables -P FORWARD DROP
	keys[a]='.backend = "iptables" | .ingress = [{cidr: "203.0.113.0/24", protocol: "tcp", port: 8000}]
		| .egress = [{protocol: "icmp"}]'
	policies[a]=same-bridge
	route_from_outside
	firewall_attach c1 a
	firewall_attach c2 a
	serve c1 8000 8001
	serve outside 8000
	dials outside "$(joined_ip4 c1)" 8000
	cannot_dial outside "$(joined_ip4 c1)" 8001
	assert_sees_outside c1
	cannot_dial c1 203.0.113.2 8000
	cannot_reach c2 "$(joined_ip4 c1)"
	[[ -z $(firewall_elements admitted4) && $(in_ns host iptables -S CNI-FORWARD | grep -c ACCEPT) == 4 ]]
	firewall_check c1 a
	assert_silent
	firewall_leave c1 a
	firewall_leave c2 a
	assert_no_firewall_state
	[[ $(in_ns host iptables -S CNI-FORWARD) != *ACCEPT* ]]
}

@test "the example works: ACLs in both directions, with a policy and anti-spoofing" {
	chain_add firewall-lists c1 c1 eth0
	results[c1]=$prev
	chain_add firewall-lists c2 c2 eth0
	serve outside 443 444
	dials c1 203.0.113.2 443
	cannot_dial c1 203.0.113.2 444
	reaches c1 2001:db8::2
	in_ns outside ip route add 10.76.0.0/24 via 203.0.113.1
	serve c1 8080 7999
	dials outside "$(joined_ip4 c1)" 8080
	cannot_dial outside "$(joined_ip4 c1)" 7999
	chain_run CHECK firewall-lists c2 c2 eth0
	chain_run DEL firewall-lists c2 c2 eth0
	prev=${results[c1]}
	chain_run DEL firewall-lists c1 c1 eth0
	assert_no_firewall_state
}

# ---- the fwmark ----------------------------------------------------------------------

# mark_rules MARK: how many rules of iptables' FORWARD accept it
mark_rules() { in_ns host iptables -S FORWARD | grep -c -- "^-A FORWARD -m mark --mark $1/$1 -j ACCEPT\$" || :; }

@test "markBit selects another bit; a network without the key uses the host's, and a third bit is rejected" {
	in_ns host iptables -P FORWARD DROP
	firewall_attach c1 a
	[[ $(mark_rules 0x2000000) == 1 ]]
	keys[b]='.markBit = 5'
	firewall_attach c3 b
	[[ $(mark_rules 0x20) == 1 ]]
	# Existing containers now use the new bit.
	in_ns host iptables -D FORWARD -m mark --mark 0x2000000/0x2000000 -j ACCEPT
	reaches c1 203.0.113.2
	reaches c3 203.0.113.2
	firewall_check c1 a
	assert_silent
	firewall_attach c2 a
	[[ $(mark_rules 0x2000000) == 0 ]]
	keys[a]='.markBit = 6'
	firewall_admit c2 a
	assert_error 7 markBit "bit 5" 6
	[[ $(mark_rules 0x40) == 0 ]]
	in_ns host nft delete chain inet heddle forward
	firewall_admit c2 a
	assert_ok
	[[ $(mark_rules 0x40) == 1 ]]
	reaches c1 203.0.113.2
}

@test "the fwmark opens a dropping nftables chain, such as ufw's, for container connections only" {
	route_from_outside
	in_ns host nft 'table inet other { chain forward { type filter hook forward priority 10; policy drop;
		meta mark & 0x2000000 == 0x2000000 accept; }; }'
	firewall_join c1 a
	cannot_reach c1 203.0.113.2
	firewall_admit c1 a
	assert_ok
	firewall_attach c3 b
	assert_sees_outside c1
	assert_sees c1 c3
	cannot_reach outside "$(joined_ip4 c1)"
}
