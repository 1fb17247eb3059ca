# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2034,SC2154 # tests read the variables; plane.bash sets reply
#
# plane-services - a service on the hosts of plane.bash, with its tasks and clients
#
#	plane_task a c1				# a container of host a that says its name
#	plane_service [WORDS…]			# all hosts are told of the tasks (tests/lib/c/plane/services.c)
#	tasks_reached c3 "$VIP4" 20		# the names that 20 connections got, each once

VIP4=10.1.0.50
VIP6=fd01::50
SERVICE=0a
MESH=hb-6d6573680000
declare -gA TASKS

# plane_task HOST CONTAINER: ports 80 and 81 return "CONTAINER CLIENT", over TCP and UDP
plane_task() {
	plane_container_add "$1" "$2"
	# Configure the port as the overlay plugin does.
	in_ns "$1" ip link set dev "$(plane_port_of "$1" "$2")" type bridge_slave hairpin on
	TASKS[$2]=$1
	background "$2" "$PY_DIR/tell.py" serve "$2"
	wait_for 300 listens_at "$2"
}
listens_at() { (($(in_ns "$1" ss -Hlntu '( sport = 80 or sport = 81 )' | wc -l) == 4)); }

host_addresses_of() {
	local n
	n=$(($(host_index "$1") + 1))
	echo "10.1.0.$n,fd01::$n"
}

# task_args_of HOST: the tasks, as that host sees them
task_args_of() {
	local c where
	for c in $(printf '%s\n' "${!TASKS[@]}" | sort); do
		where=$(vtep_of "${TASKS[$c]}")
		[[ ${TASKS[$c]} != "$1" ]] || where=here
		echo "$(ip4_of "$c"),$(ip6_of "$c")@$where${STATE[$c]:+/${STATE[$c]}}"
	done
}
declare -gA STATE # as tests/lib/c/plane/services.c has them

plane_service() {
	local h
	for h in "${HOSTS[@]}"; do plane_service_on "$h" "$@"; done
}
plane_service_on() {
	local words
	mapfile -t words < <(task_args_of "$1")
	plane "$1" service "$SERVICE" "$ID" "$VIP4,$VIP6" "$(host_addresses_of "$1")" "${@:2}" "${words[@]}"
	plane "$1" flush
}

# task_replies FROM ADDRESS [N [PROTOCOL [PORT]]]: the answers to N connections, or "ConnectionRefusedError"
task_replies() { in_ns "$1" "$PY_DIR/tell.py" ask "${3:-1}" "${4:-tcp}" "$2" "${5:-80}"; }

# tasks_reached FROM ADDRESS N [PROTOCOL [PORT]]: the tasks that responded.  Balancing is random: 25 connections reach both of two tasks,
# 45 all of three.
tasks_reached() { task_replies "$@" | cut -d' ' -f1 | sort -u | xargs; }

# balances HOST NAME: a counter
balances() {
	plane "$1" balances
	[[ $reply =~ \ $2=([0-9]+) ]] && echo "${BASH_REMATCH[1]}"
}
balances_above() { (($(balances "$1" "$2") > $3)); }

# before_reconciliation HOST COMMAND…: COMMAND succeeds without the full reconciliation that runs every 30 s; some attempts coincide
# with it
before_reconciliation() {
	local comparisons
	for _ in 1 2 3; do
		comparisons=$(balances "$1" comparisons)
		"${@:2}"
		[[ $(balances "$1" comparisons) != "$comparisons" ]] || return 0
	done
	fail "only a comparison of everything helped: ${*:2}"
}

# has_elements HOST MAP N; chain_has_dnat HOST CHAIN: check that host's kernel state
has_elements() { (($(plane_elements "$1" "$2" 2>/dev/null) == $3)); }
plane_elements() { in_ns "$1" nft -j list map inet heddle_services "$2" | jq '[.nftables[].map.elem // [] | .[]] | length'; }
chain_has_dnat() { in_ns "$1" nft list chain inet heddle_services "$2" | grep -q 'dnat'; }

# nodes_up: announce each host to the others, for published ports
nodes_up() {
	local h
	for h in "${HOSTS[@]}"; do announce_nodes "$h"; done
}
announce_nodes() {
	local o
	for o in $(other_hosts "$1"); do plane "$1" node "$(vtep_of "$o")"; done
}

# plane_hold FROM ADDRESS [PORT]: open a long-lived connection to an echo server
plane_hold() {
	mkfifo "$BATS_TEST_TMPDIR/held-in"
	exec {held}<>"$BATS_TEST_TMPDIR/held-in"
	# shellcheck disable=SC2016 # the shell in there is meant
	background "$1" sh -c 'exec socat - "TCP:$0" <"$1" >>"$2"' "$2:${3:-80}" "$BATS_TEST_TMPDIR/held-in" "$BATS_TEST_TMPDIR/held"
	still_echoes first
}
still_echoes() {
	echo "$1" >&"$held"
	wait_for 30 grep -q "$1" "$BATS_TEST_TMPDIR/held"
}

# chat FROM ADDRESS [PORT]: a UDP client that sends each line of $chat from port 5555
chat() {
	mkfifo "$BATS_TEST_TMPDIR/chat-in"
	exec {chat}<>"$BATS_TEST_TMPDIR/chat-in"
	# shellcheck disable=SC2016 # the shell in there is meant
	background "$1" sh -c 'exec socat -u - "UDP-DATAGRAM:$0,bind=:5555" <"$1"' "$2:${3:-80}" "$BATS_TEST_TMPDIR/chat-in"
}
# chat_goes_to HOST WHERE: send another datagram, and check that HOST forwards it to WHERE
chat_goes_to() {
	echo >&"$chat"
	in_ns "$1" conntrack -L 2>/dev/null | grep -q "sport=5555 .*src=$2 .*dport=5555"
}
plane_tracked() { in_ns "$1" conntrack -L 2>/dev/null | grep -q "$2"; }

# bridge_filter 0|1: set whether bridged packets pass the IP hooks, on all hosts (br_netfilter_values).  Replies for an earlier
# flow then take an asymmetric path, so a UDP client that reuses an earlier port would get no reply.
bridge_filter() {
	local h
	[[ -d /proc/sys/net/bridge ]] || return "$1"
	for h in "${HOSTS[@]}"; do
		in_ns "$h" sysctl -qw "net.bridge.bridge-nf-call-iptables=$1" "net.bridge.bridge-nf-call-ip6tables=$1"
		in_ns "$h" conntrack -F 2>/dev/null
	done
}
