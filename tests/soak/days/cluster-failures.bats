#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Random failures on six hosts, chosen by SEED: partitions, power failures, a late switch, forgets, leaves and restarts.  After
# each event all hosts see each other, all containers reach each other, and a new container starts.  EVENT_COUNT sets the number
# of events.

# shellcheck disable=SC2154,SC2317 # tests/lib sets variables; events are called by their names
load ../../lib/cluster

HOSTS=(a b c d e f)
EVENTS=(cut_off power_cut_of_some power_cut_of_all switch_comes_late forget leave restart restart_in_a_cut)

teardown() { hosts_teardown; }

# choose N: set $chosen to N different hosts; not in a subshell, so that the random sequence advances
choose() {
	local left=("${HOSTS[@]}") at
	chosen=()
	while ((${#chosen[@]} < $1)); do
		at=$((RANDOM % ${#left[@]}))
		chosen+=("${left[at]}")
		left=("${left[@]:0:at}" "${left[@]:at+1}")
	done
}
log() { echo "# seed $SEED, event $n: $*" >&3; }

container_start() {
	on_host "$1" mkdir -p /run/netns
	container_new "$1" "$2"
	starts() { heddle "$1" attach --network blau "$2" >/dev/null 2>&1; }
	wait_for starts "$1" "$2"
}

container_stop() {
	heddle "$1" detach "$2" >&2
	on_host "$1" ip netns delete "$2"
}

# separate HOST…: partition these hosts from the others
separate() {
	local ports
	ports=$(printf '"%s-eth0",' "$@")
	on_underlay nft -f - <<-END
		table bridge cut {
			set side { type ifname; elements = { ${ports%,} }; }
			chain between {
				type filter hook forward priority 0; policy accept;
				iifname @side oifname != @side drop
				iifname != @side oifname @side drop
			}
		}
	END
}
unite() { on_underlay nft delete table bridge cut; }

sees_only_itself() { [[ $(nodes "$1" | grep alive) == "$1 alive" ]]; }
misses_some() { nodes "$1" | grep -q dead; }

cut_off() {
	choose $((1 + RANDOM % 3))
	separate "${chosen[@]}"
	wait_for misses_some "${chosen[0]}"
	unite
}

power_cut() {
	local host
	for host; do host_off "$host"; done
	for host; do host_on "$host"; done
}
power_cut_of_some() { choose $((1 + RANDOM % 3)); power_cut "${chosen[@]}"; }
power_cut_of_all() { power_cut "${HOSTS[@]}"; }

switch_comes_late() {
	local host
	on_underlay ip link set u0 down
	power_cut "${HOSTS[@]}"
	for host in "${HOSTS[@]}"; do wait_for sees_only_itself "$host"; done
	on_underlay ip link set u0 up
}

# A host that was presumed lost returns by a new join.
forget() {
	choose 2
	host_off "${chosen[0]}"
	wait_for sees "${chosen[1]}" "${chosen[0]}" dead
	heddle "${chosen[1]}" node forget --force "${chosen[0]}" >&2
	host_on "${chosen[0]}"
	netd_ask "${chosen[0]}" leave '{"force": true}' >&2
	join_again
}

leave() {
	choose 2
	container_stop "${chosen[0]}" c1
	netd_ask "${chosen[0]}" leave >&2
	join_again
}

join_again() {
	cluster_join "${chosen[0]}" "${chosen[1]}" >&2
	wait_for sees "${chosen[1]}" "${chosen[0]}" alive
	key_share "${chosen[0]}" "${chosen[1]}" >&2
}

restart() {
	local host
	choose $((1 + RANDOM % 6))
	for host in "${chosen[@]}"; do
		if ((RANDOM % 2)); then netd_stop "$host"; else netd_kill "$host"; fi
		netd_start "$host"
	done
}

restart_in_a_cut() {
	choose 3
	separate "${chosen[@]}"
	wait_for misses_some "${chosen[0]}"
	restart
	unite
}

# Also after one has left and joined as a new node.
all_are_together() {
	local host
	for host in "${HOSTS[@]}"; do
		[[ $(nodes "$host" | grep -v ' left$') == "$(printf '%s alive\n' "${HOSTS[@]}")" ]] || return 1
	done
}

has_container() { in_container "$1" c1 true 2>/dev/null; }

all_reach_all() {
	local from to
	for to in "${HOSTS[@]}"; do
		for from in "${HOSTS[@]}"; do
			in_container "$from" c1 ping -q -c 1 -W 1 "${addresses[$to]}" >/dev/null || return 1
		done
	done
}

@test "six hosts reconverge after each random failure" {
	local host event n began
	declare -A addresses
	RANDOM=${SEED:=1}
	hosts_setup
	cluster_start "${HOSTS[@]}" >&2
	for host in b c d e f; do key_share "$host" a >&2; done
	heddle a network create --scope swarm --subnet 10.77.0.0/24 blau >&2
	network_everywhere blau "${HOSTS[@]}"
	for host in "${HOSTS[@]}"; do container_start "$host" c1; done
	for ((n = 1; n <= ${EVENT_COUNT:-8}; n++)); do
		event=${EVENTS[RANDOM % ${#EVENTS[@]}]}
		log "$event"
		"$event"
		began=$SECONDS
		wait_for all_are_together
		for host in "${HOSTS[@]}"; do
			has_container "$host" || container_start "$host" c1
			addresses[$host]=$(container_address "$host" c1 4)
		done
		wait_for all_reach_all
		host=${HOSTS[RANDOM % 6]}
		container_start "$host" "new$n"
		container_stop "$host" "new$n"
		log "well after $((SECONDS - began)) s"
	done
}
