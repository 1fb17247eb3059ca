# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # jq programs; variables for the other files; tests/lib sets some
#
# scenario - run a row of table.txt, and compare its failed checks with faults.txt
#
#	@test "a new lease" { scenario dhcp-new-lease; }
#
# The hosts a and b each have a container c1, and the two ping each other throughout.  The checks are:
#
#	overlay		after the event, full-size packets pass between the containers
#	address		all nodes then know each other as alive, at the addresses that their users mean
#	moved		no node has announced an address of the forbidden interface, or of the other family
#	leak		no unencrypted packet of a container has passed that interface
#	filter		the VXLAN filter passes or drops what the event expects
#	loss		no packet is lost during the event
#	mtu		the containers have the MTU that the event expects
#	transfer	20 KB pass to and from a service, by its VIP and its published port
#	saved		a saved ruleset loads with the same meaning
#	doctor		doctor reports no fault of a path that works
#	warning		a dead path is named: in a row without an event by b's join, status, doctor and attach, as b cannot reach a

SCENARIOS=${BASH_SOURCE[0]%/*}
# shellcheck source=tests/lib/cluster.bash
. "$SCENARIOS/../../lib/cluster.bash"
# shellcheck source=tests/scenarios/underlays/hosts.bash
. "$SCENARIOS/hosts.bash"
# shellcheck source=tests/scenarios/underlays/events.bash
. "$SCENARIOS/events.bash"

# By host: its number in addresses, its node's address, the address of a at which it joins, and a line for its netd.conf.
declare -gA NUMBER=([a]=1 [b]=2 [c]=3) OWN=() JOIN_AT=() SETTING=()

has_option() { [[ " $OPTIONS " == *" $1 "* ]]; }

# check_now NAME COMMAND…: note the check as failed unless COMMAND succeeds
check_now() { "${@:2}" || FAILED+=("$1"); }

# check NAME COMMAND…: likewise, but wait for it.  The wait is short for a check that is known to fail.
check() {
	local seconds=30
	[[ " $KNOWN " != *" $1 "* ]] || seconds=5
	check_now "$1" wait_for "$seconds" "${@:2}"
}

# ---- the cluster ----------------------------------------------------------------

# node_start HOST
node_start() {
	local NETD=$NETD
	[[ $1 != a ]] || ! has_option old || NETD=$BEFORE
	! has_option all-old || NETD=$BEFORE
	netd_start "$1"
}

# cluster_form: b joins last, and $JOINED is what its command printed
cluster_form() {
	local host init=()
	if has_option old || has_option all-old; then build_before ''; fi
	! has_option tunnel || init=(--tunnel)
	for host in "${!OWN[@]}"; do
		! has_option advertise || SETTING[$host]="advertise = ${OWN[$host]}"
		! has_option rp_filter || on_host "$host" sysctl -qw net.ipv4.conf.all.rp_filter=1
		netd_configure "$host" "${SETTING[$host]:-}"
		node_start "$host"
	done
	heddle a cluster init "${init[@]}" >/dev/null
	for host in ${OWN[c]:+c} b; do
		JOINED=$(heddle "$host" cluster join - "${JOIN_AT[$host]:-${OWN[a]}}" <<<"$(token_create a)" 2>&1) || fail "$JOINED"
	done
}

# announces HOST ADDRESS
announces() { netd_ask "$1" node.list | jq_true --arg ip "$2" 'any(.nodes[]; .self and .ip == $ip)' >/dev/null; }

all_know_addresses() {
	local host node
	for host in "${!OWN[@]}"; do
		for node in "${!OWN[@]}"; do
			netd_ask "$host" node.list | jq_true --arg node "$node" --arg ip "${OWN[$node]}" \
				'any(.nodes[]; .name == $node and .ip == $ip and .state == "alive")' >/dev/null || return
		done
	done
}

# never_moved DEVICE: since the cluster was formed.  A founder begins with the address of its default route.
never_moved() {
	local host at other='\['
	[[ ${OWN[a]} != *:* ]] || other='[0-9]'
	for host in a b; do
		for at in "$other" $(on_host "$host" ip -brief -4 address show dev "$1" 2>/dev/null | grep -oE '[0-9.]+/' | tr / :); do
			! netd_log "$host" | tail -n "+${LOG_LINES[$host]}" | grep -E "(node's address is|starting as node $host at) $at" || return
		done
	done
}

# ---- traffic --------------------------------------------------------------------

# count_plain_packets DEVICE: at the switch ports of that device, the containers' packets and ICMP inside VXLAN
count_plain_packets() {
	local way ports="{ a-$1, b-$1, x-$1 }" icmp='udp dport 4789 @th,224,16 0x800 @th,312,8 1'
	for way in 'in iifname' 'out oifname'; do
		on_underlay nft "add rule bridge wires $way $ports $icmp counter name plain
			add rule bridge wires $way $ports ip daddr 10.20.0.0/16 counter name plain"
	done
}
nothing_leaked() { on_underlay nft list counter bridge wires plain | grep -q 'packets 0 '; }

# overlay_works: in both directions, with a packet that is fragmented at the containers' MTU
overlay_works() { in_container a c1 ping -q -n -c 1 -W 1 -s 2000 "$AT_B" >/dev/null; }

# admits HOST NODE DEVICE: the host's filter admits the device for that node
admits() { on_host "$1" nft list table inet heddle_overlay | grep -qF "${OWN[$2]} . \"$3\""; }

# filter_dropped HOST CHAIN
filter_dropped() { on_host "$1" nft list chain inet heddle_overlay "$2" | grep -q 'packets [1-9]'; }

traffic_start() {
	local host options=(-o encrypted=false)
	! has_option encrypted || options=(-o encrypted)
	! has_option default || options=()
	heddle a network create --scope swarm --subnet 10.20.0.0/16 "${options[@]}" web >/dev/null
	network_everywhere web a b
	for host in a b; do container_attach "$host" c1 --network web; done
	AT_B=$(container_address b c1 4)
	wait_for overlay_works
	daemon_start a ping ip netns exec c1 ping -q -n -i 0.5 "$AT_B"
	daemon_start b ping ip netns exec c1 ping -q -n -i 0.5 "$(container_address a c1 4)"
}

# missing_route_is_named: by b's join, which has succeeded, and by what its user tries next
missing_route_is_named() {
	local said cause="the route to node a (${OWN[a]}) is \"default via 198.18.2.1 dev pub0\"*add a route to ${OWN[a]}*new cluster*--tunnel"
	heddle a network create --scope swarm --subnet 10.20.0.0/16 -o encrypted=false web >/dev/null
	wait_for has_conflist b web
	container_new b c1
	for said in "$JOINED" "$(heddle b cluster status)" "$(heddle b doctor)" "$(heddle b attach --network web c1 2>&1)"; do
		[[ $said == *$cause* ]] || { echo "$said"; return 1; }
	done
	grep -qi 'warning.*route' <<<"$JOINED"
}

# ---- a row ----------------------------------------------------------------------

# judge ROW: the failed checks must be among the known ones, and a row with known ones must have one
judge() {
	local one host
	for one in "${FAILED[@]}"; do
		[[ " $KNOWN " == *" $one "* ]] && continue
		for host in a b; do netd_log "$host" | grep -v '^<7>' | tail -n 15 | sed "s/^/$host: /"; done
		fail "$1: these checks failed: ${FAILED[*]}"
	done
	[[ -n $KNOWN ]] || return 0
	((${#FAILED[@]} > 0)) || fail "$1 passes now: delete its line in tests/scenarios/underlays/faults.txt"
	echo "# $1 has a known fault: ${FAILED[*]}" >&3
}

# scenario ROW
scenario() {
	local hosts event forbidden host
	declare -gA LOG_LINES=()
	read -r _ hosts event forbidden OPTIONS < <(grep "^$1\s" "$SCENARIOS/table.txt") || fail "no row $1"
	KNOWN=$(sed -n "s/^$1: //p" "$SCENARIOS/faults.txt") FAILED=()
	on_underlay sysctl -qew net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-ip{,6}tables=0
	on_underlay nft 'add table bridge wires; add counter bridge wires plain
		add chain bridge wires in { type filter hook prerouting priority -10; }
		add chain bridge wires police { type filter hook prerouting priority 0; }
		add chain bridge wires out { type filter hook postrouting priority 0; }'
	[[ $forbidden == - ]] || count_plain_packets "$forbidden"
	"hosts_$hosts"
	cluster_form
	if [[ $event == - ]]; then
		check_now warning missing_route_is_named
	else
		traffic_start
		for host in a b; do LOG_LINES[$host]=$(($(netd_log "$host" | wc -l) + 1)); done
		"event_$event"
		has_option tunnel || check address all_know_addresses
		check overlay overlay_works
		check_now moved never_moved "$forbidden"
		check_now leak nothing_leaked
	fi
	judge "$1"
}
