#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154 # bats and tests/lib set variables
#
# Randomized test of a service on three hosts.  A seed chooses the events: create, remove, publish, scale and drain from any host,
# netd kills, IPv6 on and off, and external deletion of rules, routes, addresses and devices.  After each event every host's port,
# VIP and name must reach the live tasks, both for new clients and for UDP clients that have used one source port since before the
# service existed.
#
#	SEED=7 EVENTS=40 bats tests/e2e/netd/services-random.bats
#
# covers: netd/services/backend-tasks.c netd/plane/services/reconcile.c

load ../../lib/cluster
load service-clients

setup() { hosts_setup; crowd_start; }
teardown() { crowd_stop; hosts_teardown; }

# Number of polls before failing: about 10 s on an idle machine.  netd repairs changes that it is notified of at once, the rest
# after 30 s.
LOOKS=${LOOKS:-25}
HOSTS=(a b c)
MESH=hb-6d6573680000
EVENTS_ALL=(create create remove publish unpublish start start stop drain undrain ipv6 flush no_rule no_route no_address no_device
	netd_restart netd_away)

declare -gA TASKS=() DRAINED=() WITHOUT_IPV6=() # by HOST/NAME, and by host
VIP='' VIP6='' PUBLISHED='' made=0

# pick WORD…: set $picked to a random WORD.  Not on stdout, since a subshell has its own random sequence.
pick() { picked=${*:RANDOM % $# + 1:1}; }
pick_task() {
	local sorted
	mapfile -t sorted < <(printf '%s\n' "${!TASKS[@]}" | sort)
	((${#TASKS[@]})) && pick "${sorted[@]}"
}

# ---- events: each fails if it cannot happen now -----------------------------------------

event_create() {
	[[ -z $VIP ]] || return
	heddle "$1" service create --network web -p 8080:80 -p 5140:80/udp shop >/dev/null
	PUBLISHED=1
	VIP=$(vip "$1" shop) VIP6=$(vip "$1" shop 6)
	local host
	for host in "${HOSTS[@]}"; do
		crowd talk "vip/$host" "$(place "$host" client)" "$VIP" 80
		crowd talk "vip/$host/6" "$(place "$host" client)" "$VIP6" 80
	done
}
event_remove() {
	[[ -n $VIP ]] || return
	heddle "$1" service rm shop
	VIP='' PUBLISHED=''
	crowd end vip/
}
event_publish() { [[ -n $VIP && -z $PUBLISHED ]] && heddle "$1" service update --publish-add 8080:80 shop && PUBLISHED=1; }
event_unpublish() { [[ -n $PUBLISHED ]] && heddle "$1" service update --publish-rm 80 shop && PUBLISHED=''; }
event_start() {
	((${#TASKS[@]} < 4)) || return
	task "$1" "t$((++made))" shop
	TASKS[$1/t$made]=1
}
event_stop() {
	pick_task || return
	task_kill "${picked%/*}" "${picked#*/}"
	unset "TASKS[$picked]" "DRAINED[$picked]"
}
event_drain() {
	pick_task && [[ -z ${DRAINED[$picked]:-} ]] || return
	heddle "${picked%/*}" service drain --timeout 0 "${picked#*/}" || :
	DRAINED[$picked]=1
}
event_undrain() {
	pick_task && [[ -n ${DRAINED[$picked]:-} ]] || return
	heddle "${picked%/*}" service drain --off "${picked#*/}"
	unset "DRAINED[$picked]"
}
event_ipv6() {
	if [[ -n ${WITHOUT_IPV6[$1]:-} ]]; then
		on_host "$1" sysctl -qw net.ipv6.conf.all.disable_ipv6=0
		on_host "$1" ip address add "$(host_ip6 "$1")/64" dev eth0 nodad
		unset "WITHOUT_IPV6[$1]"
	else
		on_host "$1" sysctl -qw net.ipv6.conf.all.disable_ipv6=1
		WITHOUT_IPV6[$1]=1
	fi
}
event_flush() { on_host "$1" nft flush ruleset; }
event_no_rule() { [[ -n $VIP ]] && on_host "$1" sh -c 'ip -6 rule del table 1045104 protocol 105; ip rule del table 1045104 protocol 105' 2>/dev/null; }
# on_bridges HOST COMMAND…: run it with the name of each of heddle's bridges; fails if there is none.  /sys shows another namespace.
on_bridges() {
	local dev bridges
	bridges=$(on_host "$1" ip -j link show type bridge | jq -r '.[].ifname // empty | select(startswith("hb-"))')
	[[ -n $bridges ]] || return
	for dev in $bridges; do on_host "$@" "$dev" || :; done
}
event_no_route() { on_bridges "$1" ip route flush dev && on_bridges "$1" ip -6 route flush dev; }
event_no_address() { on_bridges "$1" ip address flush dev; }
event_no_device() { [[ -n $VIP ]] && on_host "$1" ip link delete "$MESH" 2>/dev/null; }
event_netd_restart() { netd_kill "$1" && netd_start "$1"; }
# Something else happens to another host meanwhile.
event_netd_away() {
	local host other event
	host=$1
	pick "${HOSTS[@]/$host/}"
	other=$picked
	[[ -n $other ]] || return
	pick create remove flush start ipv6
	event=$picked
	netd_kill "$host"
	"event_$event" "$other" || :
	netd_start "$host"
	said+="($event $other)"
}

# ---- expected state ----------------------------------------------------------------------

# tasks_new: the tasks that get new connections
tasks_new() {
	local task new=()
	for task in "${!TASKS[@]}"; do [[ -n ${DRAINED[$task]:-} ]] || new+=("$task"); done
	((${#new[@]})) || new=("${!TASKS[@]}")
	((${#new[@]})) && printf '%s\n' "${new[@]}" | sort | paste -sd ' ' || echo refused
}

# expect ANSWERS PLACE ADDRESS PORT KIND
expect() { wanted+=("$1") places+=("$2,$3,$4,$5"); }

# all_reach_tasks: whether new clients, old clients and DNS get the expected results; mismatches are in $wrong
all_reach_tasks() {
	local host answer i=0 new wanted=() places=()
	new=$(tasks_new)
	wrong=
	for host in "${HOSTS[@]}"; do
		expect "${PUBLISHED:+$new}" "$(place outside)" "$(host_ip "$host")" 8080 tcp
		expect "${VIP:+$new}" "$(place outside)" "$(host_ip "$host")" 5140 udp
		[[ -n ${WITHOUT_IPV6[$host]:-} ]] || expect "${PUBLISHED:+$new}" "$(place outside)" "$(host_ip6 "$host")" 8080 tcp
		[[ -n $VIP ]] || continue
		expect "$new" "$(place "$host" client)" "$VIP" 80 tcp
		expect "$new" "$(place "$host" client)" "$VIP6" 80 tcp
	done
	while read -r answer; do
		# The kernel rejects a few datagrams per second, and silently drops the rest.
		[[ ${places[i]} != *,udp || $answer != timeout ]] || answer=refused
		[[ $answer == "${wanted[i]:-refused}" ]] || wrong+="${places[i]}: $answer, not ${wanted[i]:-refused}"$'\n'
		((++i))
	done < <(crowd each $((10 * ${#TASKS[@]} + 1)) "${places[@]}")
	((i == ${#places[@]})) || wrong+="no answers"$'\n'
	while read -r host answer; do
		if [[ -n $VIP ]] && ((${#TASKS[@]})); then
			[[ -n ${TASKS[$answer]:-} ]] || wrong+="the old client of $host: $answer"$'\n'
		else
			[[ $answer == - ]] || wrong+="the old client of $host: $answer, though there is no service"$'\n'
		fi
	done < <(crowd heard)
	[[ -z $wrong ]] && names_resolve
}
names_resolve() {
	local host
	[[ -n $VIP ]] || return 0
	for host in "${HOSTS[@]}"; do
		wrong=$(names "$host" <<<"client shop A: NOERROR $VIP" 2>&1) || return
	done
	wrong=
}

# happens EVENT HOST: run the event and check the result.  Fails silently if the event is not possible now
happens() {
	"event_$1" "$2" || return
	said+=" $1 $2"
	local look
	for ((look = 0; look < LOOKS; look++)); do
		! all_reach_tasks 2>/dev/null || return 0
		sleep 0.2
	done
	fail_with "$said"$'\n'"$wrong"
}
fail_with() {
	[[ -z ${DUMP:-} ]] || for host in a b c; do
		echo "==== $host"; on_host "$host" sh -c 'conntrack -L; ip -br a; ip rule; nft list table inet heddle_services; ip neigh; bridge fdb'; tail -40 "$BATS_TEST_TMPDIR/$host.log"; crowd heard; declare -p TASKS DRAINED VIP VIP6
		on_host "$host" ip netns exec client ip neigh
	done >"$DUMP" 2>&1
	echo "$1" >&2
	failed=1
}

# one_seed SEED EVENTS
one_seed() {
	local said="seed $1:" host left
	RANDOM=$1
	for ((left = $2; left > 0 && !failed; left--)); do
		pick "${HOSTS[@]}"
		host=$picked
		until pick "${EVENTS_ALL[@]}" && happens "$picked" "$host"; do :; done
	done
	((!failed))
}

# bats test_tags=slow
@test "a service reaches its live tasks after random events on its hosts" {
	local host seed=${SEED:-1} seeds=1 events=${EVENTS:-4} failed=0 said='' event
	[[ -z ${HEDDLE_FULL:-} ]] || seeds=${SEEDS:-5} events=${EVENTS:-40}
	services_start "${HOSTS[@]}"
	host_start outside
	for host in "${HOSTS[@]}"; do
		container "$host" client
		crowd talk "udp/$host" "$(place outside)" "$(host_ip "$host")" 5140
	done
	# Each of these once caused a temporary or permanent outage.
	for event in start\ b create\ c ipv6\ a start\ a stop\ b remove\ b create\ a start\ c no_rule\ a; do
		happens "${event% *}" "${event#* }"
		((!failed))
	done
	for ((; seeds > 0; seeds--, seed++)); do one_seed "$seed" "$events"; done
}
