# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell
#
# firewall - calls of the firewall plugin, and who reaches whom; load it after cni.bash
#
#	c1  c2      c3
#	 |   |       |
#	 bridge a   bridge b      host     wan0 203.0.113.1 ---- .2 eth0 outside

# bats reads this file inside a function.
declare -gA results keys policies=([a]=open [b]=open) numbers=([a]=1 [b]=2)

firewall_setup() {
	lab_setup
	netns_add c1 c2 c3
	outside_add
}

# firewall_bridge_conf NETWORK: the example's bridge, with names and addresses of this network
firewall_bridge_conf() {
	conf firewall '.name = $name | .bridge = "\($name)0"
		| .ipam.ranges = [[{subnet: "10.74.\($n).0/24"}], [{subnet: "fd00:74:\($n)::/64"}]]' \
		--arg name "$1" --arg n "${numbers[$1]}"
}

# firewall_conf NETWORK [CONTAINER [FILTER]]: with the container's result, and what keys[NETWORK] sets
firewall_conf() {
	prev=${2:+${results[$2]}} chained firewall firewall \
		'.name = $name | .ingressPolicy = $policy | del(.unpublished) | '"${keys[$1]:-.} | ${3:-.}" \
		--arg name "$1" --arg policy "${policies[$1]}"
}

# firewall_join CONTAINER NETWORK: run only bridge's ADD, without firewall's
firewall_join() {
	cni ADD bridge "$(firewall_bridge_conf "$2")" "$1" "$1" eth0
	assert_ok
	results[$1]=$out
}

# firewall_admit CONTAINER NETWORK: run firewall's ADD, after firewall_join.  The next three take the same arguments.
firewall_admit() { cni ADD firewall "$(firewall_conf "$2" "$1")" "$1" "$1" eth0; }

firewall_attach() {
	firewall_join "$1" "$2"
	firewall_admit "$1" "$2"
	assert_ok
}

firewall_check() { cni CHECK firewall "$(firewall_conf "$2" "$1")" "$1" "$1" eth0; }

firewall_leave() {
	cni DEL firewall "$(firewall_conf "$2" "$1")" "$1" "$1" eth0
	assert_silent
}

# joined_ip4 CONTAINER, joined_ip6 CONTAINER: its address from firewall_join
joined_ip4() { jq -r '.ips[0].address | sub("/.*"; "")' <<<"${results[$1]}"; }
joined_ip6() { jq -r '.ips[1].address | sub("/.*"; "")' <<<"${results[$1]}"; }

# assert_sees FROM TO, assert_sees_not FROM TO: in both families
assert_sees() {
	reaches "$1" "$(joined_ip4 "$2")" || fail "$1 does not see $2"
	reaches "$1" "$(joined_ip6 "$2")" || fail "$1 does not see $2 by IPv6"
}
assert_sees_not() { reaches_none "$1" "$(joined_ip4 "$2")" "$(joined_ip6 "$2")" || fail "$1 sees $2"; }

# reaches_none NAMESPACE ADDRESS…: no echo request is answered; they run in parallel
reaches_none() {
	local ns=$1 address pid pids=() r=0
	shift
	for address; do
		cannot_reach "$ns" "$address" 3>&- &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid" || r=1
	done
	return "$r"
}

assert_sees_outside() {
	reaches "$1" 203.0.113.2 || fail "$1 does not see what is outside"
	reaches "$1" 2001:db8::2 || fail "$1 does not see what is outside by IPv6"
}

# firewall_elements SET [FAMILY]: its keys, one a line
firewall_elements() {
	in_ns host nft -j list set "${2:-inet}" heddle "$1" 2>/dev/null |
		jq -r '.nftables[].set.elem // [] | .[].elem.val | if type == "object" then .concat | join(" ") else . end'
}

# firewall_state: what an attachment of this plugin can leave, one element or list a line
firewall_state() {
	in_ns host nft -j list ruleset | jq -r '.nftables[]
		| (.set // .map // empty
			| select(.name | test("^(admitted|assigned_only|shut|reached|closed|isolated|internal|ingress|egress|listed|zoned|pinned)"))
			| .name as $name | .elem // [] | .[] | "\($name) \(.)"),
		  (.chain // empty | select(.name | test("^[ie][0-9a-f]{14}$")) | "list \(.name)")' | sort
}

assert_no_firewall_state() { [[ -z $(firewall_state) ]] || fail "left${1:+ by $1}: $(firewall_state)"; }

# A route from outside to the containers.
route_from_outside() {
	in_ns outside ip route add 10.74.0.0/16 via 203.0.113.1
	in_ns outside ip -6 route add fd00:74::/32 via 2001:db8::1
}

# packets_outside: the sum of the nftables counters that the test has added outside
packets_outside() { in_ns outside nft -j list ruleset | jq '[.. | .counter? // empty | .packets] | add'; }

# nft_loads_lists: whether this nft can load an ACL rule with addresses and ports; 1.0.6 cannot with Linux 7.3
nft_loads_lists() {
	in_ns host "${NFT[@]:-nft}" -c -f - <<-'EOF' 2>/dev/null
		table inet probe {
			set s { type ipv4_addr . inet_proto . inet_service; flags interval; }
			chain c { ip saddr . meta l4proto . th dport @s accept; }
		}
	EOF
}
