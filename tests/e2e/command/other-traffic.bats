#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Other programs' established connections leave the chain forward early, and no container's packet leaves with them
#
#	vm .50, container a .2 with the floating address .200 ---- br0 host wan0 ---- outside
#
# covers: lib/firewall/ruleset/ruleset-{inet,sets}.c lib/firewall/elements/owned-nft-elements.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command

# One address for each family.
OUTSIDE=(203.0.113.2 2001:db8::2) GATEWAY=(10.60.0.1 fd60::1) A=(10.60.0.2 fd60::2) VM=(10.60.0.50 fd60::50)
FLOATING=(10.60.0.200 fd60::200) BEHIND=(10.70.0.1 fd70::1) VM2=(10.61.0.50 fd61::50)

setup() {
	lab_setup
	heddle_setup
	netns_add a b vm vm2
	outside_add
	in_ns host sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
	in_ns outside ip route add default via 203.0.113.1
	in_ns outside ip route add default via 2001:db8::1
	serve outside
}
teardown() { lab_teardown; }

serve() {
	background "$1" socat TCP6-LISTEN:7000,fork,reuseaddr,ipv6only=0 PIPE
	wait_for_server tcp 7000 in_ns "$1"
}

# add_addresses NAMESPACE DEVICE IPV4 IPV6.  A deprecated address is no default source.
add_addresses() { in_ns "$1" ip -batch - <<<"address add $3/24 dev $2"$'\n'"address add $4/64 dev $2 nodad preferred_lft 0"; }

# plug NAMESPACE BRIDGE IPV4 IPV6: a machine that heddle does not know
plug() {
	in_ns host ip link add "to-$1" master "$2" up type veth peer name eth0 netns "$(netns_name "$1")"
	in_ns "$1" sysctl -qw net.ipv6.conf.eth0.accept_dad=0
	add_addresses "$1" eth0 "$3" "$4"
	in_ns "$1" ip -batch - <<<"link set eth0 up"$'\n'"route add default via ${3%50}1"$'\n'"route add default via ${4%50}1"
	wait_for is_up host "to-$1"
}

create_host_bridge() {
	in_ns host ip link add br0 up type bridge
	add_addresses host br0 "${GATEWAY[@]}"
	plug vm br0 "${VM[@]}"
}

# create NETWORK BRIDGE NUMBER [OPTION…]
create() { heddle_ok network create --subnet "10.$3.0.0/24" --gateway "10.$3.0.1" --ipv6 --subnet "fd$3::/64" --gateway "fd$3::1" -o "com.docker.network.bridge.name=$2" "${@:4}" "$1"; }
attach_a() {
	heddle_attach a web --ip "${A[0]}" --ip6 "${A[1]}"
	add_addresses a eth0 "${FLOATING[@]}"
}
# set_firewall NETWORK JSON
set_firewall() { edit_network "$1" ".plugins[0].firewall = $2"; }
# create_open_network [JSON]: with further settings of the firewall
create_open_network() {
	create web br0 60
	set_firewall web "{ingressPolicy: \"open\"} + ${1:-null}"
	attach_a
	plug vm br0 "${VM[@]}"
}

# socat_address SOURCE DESTINATION
socat_address() { if [[ $1 == *:* ]]; then echo "TCP6:[$2]:7000,bind=[$1]"; else echo "TCP4:$2:7000,bind=$1"; fi; }

# talks NAMESPACE SOURCE4 SOURCE6 DESTINATION4 DESTINATION6: a new connection of each family carries data both ways
talks() {
	[[ $(in_ns "$1" socat -t30 - "$(socat_address "$2" "$4"),connect-timeout=30" <<<four) == four ]] || fail "$2 should reach $4"
	[[ $(in_ns "$1" socat -t30 - "$(socat_address "$3" "$5"),connect-timeout=30" <<<six) == six ]] || fail "$3 should reach $5"
}

# warm_cache [DESTINATION4 DESTINATION6]: the cache has only the pairs that the VM's connections add, and they do not expire
warm_cache() {
	local pairs
	(($#)) || set -- "${OUTSIDE[@]}"
	learn_pairs() {
		talks vm "${VM[@]}" "$@"
		pairs=$(in_ns host nft -j list set inet heddle ways_by_index |
			jq -r '[.nftables[].set.elem[]?.elem.val.concat | map(tonumber) | select(.[0] >= 1610612736) | "\(.[0]) . \(.[1]) timeout 1h"] | join(", ")')
		[[ -n $pairs ]]
	}
	in_ns host nft flush set inet heddle ways_by_index
	wait_for learn_pairs "$@"
	in_ns host nft "flush set inet heddle ways_by_index; add element inet heddle ways_by_index { $pairs }"
}

# forward_rule IPV4 IPV6 -s|-d: the host's firewall accepts that source or destination
forward_rule() { in_ns host iptables -A FORWARD "$3" "$1" -j ACCEPT && in_ns host ip6tables -A FORWARD "$3" "$2" -j ACCEPT; }

# From now on only the VM's packets pass without heddle's mark.
drop_by_default() {
	in_ns host iptables -P FORWARD DROP
	in_ns host ip6tables -P FORWARD DROP
	forward_rule "${VM[@]}" -s
	forward_rule "${VM[@]}" -d
	heddle_ok repair
}

# open_connections NAMESPACE SOURCE4 SOURCE6 DESTINATION4 DESTINATION6: they stay open, and are added to CONNECTIONS
open_connections() {
	local family fifo to from
	for family in 2 3; do
		fifo=$(mktemp -u -p "$BATS_TEST_TMPDIR")
		mkfifo "$fifo".{to,from}
		exec {to}<>"$fifo.to" {from}<>"$fifo.from"
		background "$1" socat "$(socat_address "${!family}" "${*:family+2:1}")" "PIPE:$fifo.to!!PIPE:$fifo.from" 2>/dev/null
		CONNECTIONS+=("$to $from ${!family}")
	done
}

# assert_connections work|stall
assert_connections() {
	local one to from source
	for one in "${CONNECTIONS[@]}"; do
		read -r to from source <<<"$one"
		echo data >&"$to"
		if [[ $1 == work ]]; then
			read -r -t 30 -u "$from" || fail "the connection from $source should work"
		else
			not read -r -t 0.2 -u "$from" || fail "the connection from $source should stall"
		fi
	done
}

@test "a VM's established packets skip heddle's rules unmarked, but not the chain admin" {
	packets() { in_ns host nft -j list counter inet heddle "$1" | jq '.nftables[].counter.packets // empty'; }
	create_host_bridge
	create other br1 61
	heddle_attach b other
	warm_cache
	in_ns host nft -f - <<-END
		add counter inet heddle new; add counter inet heddle established; add counter inet heddle marked
		add rule inet heddle forward ct state new counter name new
		add rule inet heddle forward ct state established counter name established
		add chain inet heddle later { type filter hook forward priority 0; }
		add rule inet heddle later meta mark != 0 counter name marked
	END
	open_connections vm "${VM[@]}" "${OUTSIDE[@]}"
	assert_connections work
	reaches vm "${OUTSIDE[0]}"
	reaches vm "${OUTSIDE[1]}"
	(($(packets new) >= 4 && $(packets established) == 0 && $(packets marked) == 0))
	reaches b "${OUTSIDE[0]}"
	(($(packets marked) > 0))

	in_ns host nft add rule inet heddle admin iifname br0 drop
	assert_connections stall
}

@test "beside a VM on an open bridge, a container and its floating address keep their marks" {
	local family
	create_open_network
	drop_by_default
	forward_rule "${FLOATING[@]}" -d # heddle does not mark these replies on an unprotected bridge
	warm_cache
	talks a "${FLOATING[@]}" "${OUTSIDE[@]}"
	# A container's packet caches the pair for both families.
	for family in 0 1; do
		warm_cache
		talks a "${A[family]}" "${A[family]}" "${OUTSIDE[family]}" "${OUTSIDE[family]}"
	done
}

@test "beside a VM on an open bridge, a subnet behind a container keeps its marks" {
	create_open_network '{routedSources: true}'
	serve a
	add_addresses a lo "${BEHIND[@]}"
	in_ns host ip route add "${BEHIND[0]}" via "${A[0]}"
	in_ns host ip route add "${BEHIND[1]}" via "${A[1]}"
	drop_by_default
	forward_rule "${BEHIND[@]}" -d
	warm_cache
	talks a "${BEHIND[@]}" "${OUTSIDE[@]}"
	talks outside "${OUTSIDE[@]}" "${BEHIND[@]}"
}

@test "beside VMs on an open bridge, the link-local addresses of containers with an ACL keep their marks" {
	local name
	link_local() { in_ns "$1" ip -6 -o address show dev eth0 scope link -tentative | grep -o 'fe80[^/]*'; }
	br_netfilter 1
	create_open_network '{ingress: [{protocol: "tcp", port: 7000}]}'
	heddle_attach b web
	plug vm2 br0 10.60.0.150 fd60::150
	serve vm2
	serve b
	for name in a b; do wait_for link_local "$name"; done
	drop_by_default
	in_ns host ip6tables -A FORWARD -p ipv6-icmp -j ACCEPT
	warm_cache 10.60.0.150 fd60::150
	[[ $(in_ns a socat -t30 - "TCP6:[$(link_local b)%eth0]:7000,connect-timeout=30" <<<six) == six ]]
}

@test "a further container of a network does not flush the cache" {
	create_open_network '{unpublished: "closed"}'
	in_ns host nft add element inet heddle ways_by_index '{ 1610613000 . 1073742000 timeout 1h }'
	heddle_attach b web
	heddle_ok repair
	heddle_ok detach b
	in_ns host nft get element inet heddle ways_by_index '{ 1610613000 . 1073742000 }'
}

@test "with isolate=false and FORWARD DROP, replies reach a floating address, though the pair was cached before" {
	create_open_network
	drop_by_default
	warm_cache
	set_firewall web '{ingressPolicy: "open", unpublished: "closed"}' # what isolate=false writes
	heddle_ok repair
	talks vm "${VM[@]}" "${OUTSIDE[@]}"
	talks a "${FLOATING[@]}" "${OUTSIDE[@]}"
	warm_cache
	talks a "${FLOATING[@]}" "${OUTSIDE[@]}"
	talks a "${A[@]}" "${OUTSIDE[@]}"
}

@test "on the host's own bridge, containers keep their marks and restrictions beside a VM's cached pair" {
	create_host_bridge
	create other br1 61
	heddle_attach b other
	drop_by_default
	warm_cache
	create web br0 60
	attach_a
	talks a "${FLOATING[@]}" "${OUTSIDE[@]}"
	warm_cache
	talks a "${FLOATING[@]}" "${OUTSIDE[@]}"
	open_connections a "${A[@]}" "${OUTSIDE[@]}"
	open_connections a "${FLOATING[@]}" "${OUTSIDE[@]}"
	assert_connections work

	heddle_ok network update --internal web
	warm_cache
	assert_connections stall
}

@test "on the host's own bridge with open unpublished ports, replies reach a floating address and a subnet behind a container" {
	create_host_bridge
	create web br0 60
	set_firewall web '{ingressPolicy: "same-bridge", unpublished: "open", routedSources: true}'
	attach_a
	add_addresses a lo "${BEHIND[@]}"
	in_ns host ip route add "${BEHIND[0]}" via "${A[0]}"
	in_ns host ip route add "${BEHIND[1]}" via "${A[1]}"
	drop_by_default
	warm_cache
	talks a "${FLOATING[@]}" "${OUTSIDE[@]}"
	talks a "${BEHIND[@]}" "${OUTSIDE[@]}"
}

@test "beside a VM, a routed port of a network without the firewall plugin keeps its marks" {
	create_host_bridge
	create other br1 61
	heddle_attach b other
	create web br0 60 --opt=com.docker.network.bridge.gateway_mode_ipv{4,6}=routed
	edit_network web 'del(.plugins[0].firewall)'
	heddle_attach a web --ip "${A[0]}" --ip6 "${A[1]}" -p 7000:7000
	serve a
	drop_by_default
	forward_rule "${A[@]}" -s
	warm_cache
	talks outside "${OUTSIDE[@]}" "${A[@]}"
}

@test "a network that becomes internal ends the connections of a cached pair" {
	create_open_network
	open_connections a "${A[@]}" "${OUTSIDE[@]}"
	open_connections vm "${VM[@]}" "${OUTSIDE[@]}"
	assert_connections work
	warm_cache
	# Unlike an update, an ADD deletes no conntrack entry, so this depends on the flush.
	set_firewall web '{ingressPolicy: "open", internal: true}'
	heddle_attach b web
	assert_connections stall
}

@test "networks that become isolated end the connections of a cached pair" {
	create_open_network
	create other br1 61
	set_firewall other '{ingressPolicy: "open"}'
	heddle_attach b other
	plug vm2 br1 "${VM2[@]}"
	serve vm2
	open_connections a "${A[@]}" "${VM2[@]}"
	open_connections vm "${VM[@]}" "${VM2[@]}"
	assert_connections work
	warm_cache "${VM2[@]}"
	set_firewall web '{ingressPolicy: "same-bridge"}'
	set_firewall other '{ingressPolicy: "same-bridge"}'
	heddle_ok repair
	assert_connections stall
}

@test "a network that gets a list ends the forbidden connections of a cached pair" {
	create_open_network
	open_connections a "${A[@]}" "${OUTSIDE[@]}"
	open_connections a "${FLOATING[@]}" "${OUTSIDE[@]}"
	assert_connections work
	warm_cache
	heddle_ok network update --allow-egress 192.0.2.1 web
	assert_connections stall
}

# bats test_tags=br_netfilter
@test "a container routes to its neighbour without a route on the host, but not to a LAN bridge's machines" {
	[[ -e /proc/sys/net/bridge ]] || skip "kernel: no br_netfilter"
	local family router=(10.61.0.2 fd61::2) neighbour=(10.61.0.3 fd61::3)
	netns_add router
	in_ns host sysctl -qw net.bridge.bridge-nf-call-ip{,6}tables=1
	create_host_bridge
	create web br0 60
	create lab br1 61
	edit_network web '.plugins[0].firewall.routedSources = true'
	edit_network lab '.plugins[0].firewall.routedSources = true'
	attach_a
	heddle_attach router lab --ip "${router[0]}" --ip6 "${router[1]}"
	heddle_attach b lab --ip "${neighbour[0]}" --ip6 "${neighbour[1]}"
	add_addresses a lo "${BEHIND[@]}"
	add_addresses router lo "${BEHIND[@]}"
	for family in 0 1; do
		in_ns vm ip route add "${BEHIND[family]}" via "${A[family]}"
		in_ns b ip route add "${BEHIND[family]}" via "${router[family]}"
	done
	serve b
	serve vm
	talks a "${BEHIND[@]}" "${VM[@]}"

	in_ns host sh -ec 'iptables -P FORWARD DROP; ip6tables -P FORWARD DROP'
	heddle_ok repair
	talks router "${BEHIND[@]}" "${neighbour[@]}"
	talks a "${A[@]}" "${VM[@]}"
	for family in 0 1; do
		not in_ns a socat -u /dev/null "$(socat_address "${BEHIND[family]}" "${VM[family]}"),connect-timeout=0.5"
	done

	in_ns a ip route add "${VM[0]}" dev eth0 src "${BEHIND[0]}"
	run_heddle why --json "$(netns_name a)" "${VM[0]}:7000"
	in_ns host sh -ec "$(jq -r .fix <<<"$out")"
	in_ns a socat -u /dev/null "$(socat_address "${BEHIND[0]}" "${VM[0]}"),connect-timeout=30"
}
