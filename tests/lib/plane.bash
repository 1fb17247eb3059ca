# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# plane - hosts that run only netd's data plane, driven by commands (tests/lib/c/plane)
#
#	container c1    container c2
#	      │               │
#	hb ── hv          hb ── hv
#	 host a            host b      … eth0: 10.99.0.1, 10.99.0.2 …, fd99::1, fd99::2 …
#	    └───────┬─────────┘
#	          wire: a bridge; out there 10.99.0.254
#
#	plane_hosts_add a b
#	plane_network_up			# network "blue" on all hosts, each told of the others
#	plane_container_add a c1		# 10.1.0.101, told to the others
#
# Addresses derive from numbers: host 1 is a, container c7 has .107, and so on.

# shellcheck source=tests/lib/cni.bash
. "${BASH_SOURCE[0]%/*}/cni.bash"
PLANE=${PLUGINS%/*}/plane
WORK_SECONDS=30
GATEWAY_MAC=02:00:00:00:00:01
ID=01
BRIDGE=hb-010000000000
VXLAN=hv-010000000000
declare -gA PLANE_IN PLANE_OUT PLANE_PID
HOSTS=()

host_index() { printf '%d' $(($(printf '%d' "'$1") - 96)); }
other_hosts() {
	local h
	for h in "${HOSTS[@]}"; do [[ "$h" == "$1" ]] || echo "$h"; done
}
vtep_of() { echo "${UNDERLAY_PREFIX:-10.99.0.}$(host_index "$1")"; }

# ---- hosts --------------------------------------------------------------------

wire_add() {
	netns_add wire
	in_ns wire ip link add name w0 type bridge
	in_ns wire ip link set dev w0 up
	in_ns wire ip addr add 10.99.0.254/24 dev w0
	in_ns wire ip addr add fd99::254/64 dev w0 nodad
}

plane_hosts_add() {
	local h n
	[[ -e $(netns_path wire) ]] || wire_add
	for h; do
		n=$(host_index "$h")
		netns_add "$h"
		in_ns "$h" ip link set dev lo up
		in_ns "$h" ip link add name eth0 type veth peer name "$h" netns "$(netns_name wire)"
		in_ns wire ip link set dev "$h" master w0 up
		in_ns "$h" ip link set dev eth0 up
		in_ns "$h" ip addr add "10.99.0.$n/24" dev eth0
		in_ns "$h" ip addr add "fd99::$n/64" dev eth0 nodad
		HOSTS+=("$h")
		wait_for "$WORK_SECONDS" is_up "$h" eth0
		plane_start "$h"
	done
}

# plane_start HOST: start its data plane, which runs until plane_stop, plane_kill or the end of the test
plane_start() {
	local dir=$BATS_TEST_TMPDIR/plane-$1 in out
	mkdir -p "$dir"
	rm -f "$dir/in" "$dir/out"
	mkfifo "$dir/in" "$dir/out"
	exec {in}<>"$dir/in" {out}<>"$dir/out"
	# shellcheck disable=SC2016 # the shell in there is meant
	background "$1" sh -c 'exec "$0" <"$1/in" >"$1/out" 2>>"$1/log"' "$PLANE" "$dir"
	PLANE_PID[$1]=$! PLANE_IN[$1]=$in PLANE_OUT[$1]=$out
	plane_reply "$1"
	plane "$1" vtep "$(vtep_of "$1")"
}

plane_reply() {
	read -r -t "$WORK_SECONDS" -u "${PLANE_OUT[$1]}" reply || fail "no answer of $1: $(<"$BATS_TEST_TMPDIR/plane-$1/log")"
}

# plane HOST COMMAND…: sets $reply; fails if that is an error
plane() {
	plane_asked "$@"
	[[ $reply == ok* ]] || fail "$*: $reply"
}
plane_asked() {
	echo "${*:2}" >&"${PLANE_IN[$1]}"
	plane_reply "$1"
}

plane_stop() {
	plane "$1" quit
	plane_gone "$1"
}
plane_kill() {
	kill -KILL "${PLANE_PID[$1]}"
	plane_gone "$1" || :
}
plane_gone() {
	local in=${PLANE_IN[$1]} out=${PLANE_OUT[$1]}
	exec {in}>&- {out}>&-
	wait "${PLANE_PID[$1]}"
}

# plane_counter HOST NAME
plane_counter() {
	plane "$1" counters
	[[ $reply =~ $2=([0-9]+) ]] && echo "${BASH_REMATCH[1]}"
}
counter_is_above() { (($(plane_counter "$1" "$2") > $3)); }

# ---- the network ----------------------------------------------------------------

# plane_serve HOST [FLAGS [MTU]]: serve 10.1.0.0/24 and fd01::/64; host a has .2, and so on
plane_serve() {
	local n
	n=$(host_index "$1")
	plane "$1" serve "$ID" blue 4096 4789 "${3:-0}" "$GATEWAY_MAC" "02:00:00:00:01:0$n" "${2:-masq,pin,guard}" \
		"10.1.0.0/24,10.1.0.1,10.1.0.$((n + 1))" "fd01::/64,fd01::1,fd01::$((n + 1))"
}

# announce_host HOST OTHER: announce OTHER as a member, with its addresses
announce_host() {
	local n
	n=$(host_index "$2")
	plane "$1" peer "$ID" "$(vtep_of "$2")"
	plane "$1" endpoint "$ID" "10.1.0.$((n + 1))" "02:00:00:00:01:0$n" "$(vtep_of "$2")"
	plane "$1" endpoint "$ID" "fd01::$((n + 1))" "02:00:00:00:01:0$n" "$(vtep_of "$2")"
}

plane_network_up() {
	local h o
	for h in "${HOSTS[@]}"; do
		plane_serve "$h" "$@"
		for o in $(other_hosts "$h"); do announce_host "$h" "$o"; done
		plane "$h" complete "$ID"
		plane "$h" sweep
		plane "$h" flush
	done
}

# ---- containers -------------------------------------------------------------------

plane_mac_of() { printf '02:00:00:00:02:%02x' "${1#c}"; }
ip4_of() { echo "10.1.0.$((100 + ${1#c}))"; }
ip6_of() { echo "fd01::$((100 + ${1#c}))"; }

# is_local NAMESPACE IPV6-ADDRESS: it accepts packets for the address.  Even with nodad, the kernel adds the local route
# later, from a work queue.  Senders do not wait for that, since their own host answers the neighbour solicitation.
is_local() { [[ -n $(in_ns "$1" ip -6 route show table local type local "$2") ]]; }

# plane_port_of HOST CONTAINER
plane_port_of() {
	plane "$1" port blue "$2"
	echo "${reply#ok }"
}

# plane_container_add HOST NAME: attach it on HOST, and announce it to the other hosts
plane_container_add() {
	local port o
	port=$(plane_port_of "$1" "$2")
	netns_add "$2"
	in_ns "$2" ip link set dev lo up
	in_ns "$1" ip link add name "$port" mtu 1450 type veth peer name eth0 mtu 1450 \
		address "$(plane_mac_of "$2")" netns "$(netns_name "$2")"
	in_ns "$1" ip link set dev "$port" master "$BRIDGE" up
	in_ns "$2" ip link set dev eth0 up
	in_ns "$2" ip addr add "$(ip4_of "$2")/24" dev eth0
	in_ns "$2" ip addr add "$(ip6_of "$2")/64" dev eth0 nodad
	in_ns "$2" ip route add default via 10.1.0.1
	in_ns "$2" ip route add default via fd01::1
	wait_for "$WORK_SECONDS" is_up "$2" eth0
	wait_for "$WORK_SECONDS" is_local "$2" "$(ip6_of "$2")"
	plane_attach "$1" "$2"
	for o in $(other_hosts "$1"); do
		announce_endpoint "$o" "$2" "$1"
		plane "$o" flush
	done
}

plane_attach() { plane "$1" "${3:-attach}" "$ID" blue "$2" "$(plane_mac_of "$2")" "$(ip4_of "$2")" "$(ip6_of "$2")"; }
plane_adopt() { plane_attach "$1" "$2" adopt; }

# announce_endpoint HOST CONTAINER WHERE
announce_endpoint() {
	plane "$1" endpoint "$ID" "$(ip4_of "$2")" "$(plane_mac_of "$2")" "$(vtep_of "$3")"
	plane "$1" endpoint "$ID" "$(ip6_of "$2")" "$(plane_mac_of "$2")" "$(vtep_of "$3")"
}

# reach_each_other A B: the containers reach each other in both directions and families
reach_each_other() {
	reaches "$1" "$(ip4_of "$2")" && reaches "$1" "$(ip6_of "$2")" &&
		reaches "$2" "$(ip4_of "$1")" && reaches "$2" "$(ip6_of "$1")"
}

# will_reach_each_other A B, plane_will_reach FROM ADDRESS: retry until it succeeds
plane_will_reach() { wait_for in_ns "$1" "${PING_ONCE[@]}" "$2" >/dev/null; }
will_reach_each_other() {
	plane_will_reach "$1" "$(ip4_of "$2")" && plane_will_reach "$1" "$(ip6_of "$2")" &&
		plane_will_reach "$2" "$(ip4_of "$1")" && plane_will_reach "$2" "$(ip6_of "$1")"
}

# Two hosts with a container each.
lab_of_two() {
	plane_hosts_add a b
	plane_network_up "$@"
	plane_container_add a c1
	plane_container_add b c2
}

# fdb_entries HOST: print heddle's FDB entries in the kernel
fdb_entries() { in_ns "$1" bridge fdb show dev "$VXLAN" | grep -c extern_learn; }
neighbour_entries() { in_ns "$1" ip neigh show dev "$BRIDGE" proto 104 | grep -c extern_learn; }
