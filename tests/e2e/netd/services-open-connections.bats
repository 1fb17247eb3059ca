#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154 # bats and tests/lib set variables
#
# Open connections to a service: they are reset once their task is gone or its host is off, and at no other time.
#
# Each case has a service of its own, and the cases of a test share their cluster and their grace period.  Host a has the clients, and
# host c only forwards the published ports.  A connection has survived if it still works after that of a later removal was reset.
#
# covers: netd/services/former-tasks.c netd/plane/services/{open-connections,dead-nodes}.c

load ../../lib/cluster
load service-clients

setup() { declare -gA PORTS=() ADDRESSES=(); hosts_setup; crowd_start; }
teardown() { crowd_stop; hosts_teardown; }

PATHS=(vip4 vip6 host4 port4 port6 forwarded4 forwarded6)

# start HOST…: a cluster of a, c and these hosts
start() {
	services_start a c "$@"
	host_start outside
	container a client
}

# connected HOST SERVICE [OPTION…]: a service with one task, SERVICE-1 on HOST, and an open connection on each of the PATHS
connected() {
	local host=$1 service=$2 port=$((8000 + ${#PORTS[@]})) path
	PORTS[$service]=$port
	heddle a service create --network web -p "$port:80" "${@:3}" "$service" >/dev/null
	service_everywhere "$service" "$host" c
	task "$host" "$service-1" "$service"
	ADDRESSES[$service]="$(container_address "$host" "$service-1" 4) $(container_address "$host" "$service-1" 6)"
	hold_all "$service" "$service" "$host/$service-1"
}

# hold_all NAME SERVICE TASK: open the connections NAME
hold_all() {
	local port=${PORTS[$2]} vip4 vip6 outside
	vip4=$(vip a "$2") vip6=$(vip a "$2" 6) outside=$(place outside)
	wait_for holds "$3" "$1-vip4" "$(place a client)" "$vip4" 80
	wait_for holds "$3" "$1-vip6" "$(place a client)" "$vip6" 80
	wait_for holds "$3" "$1-host4" "$(place a)" "$vip4" 80
	wait_for holds "$3" "$1-port4" "$outside" "$(host_ip a)" "$port"
	wait_for holds "$3" "$1-port6" "$outside" "$(host_ip6 a)" "$port"
	wait_for holds "$3" "$1-forwarded4" "$outside" "$(host_ip c)" "$port"
	wait_for holds "$3" "$1-forwarded6" "$outside" "$(host_ip6 c)" "$port"
}
holds() { [[ $(crowd hold "${@:2}") == "$1 "* ]]; }

# answers_are NAME PATTERN: the result of one more request on each of these connections
answers_are() {
	local path got
	for path in "${PATHS[@]}"; do
		got=$(crowd again "$1-$path")
		# shellcheck disable=SC2053 # a pattern
		[[ $got == $2 ]] || fail "connection $1-$path: $got" || return
	done
}
still_work() { local name; for name; do answers_are "$name" '?/*' || return; done; }

# is_tracked SERVICE: the clients' hosts have an established connection to its first task
is_tracked() {
	local host address
	for host in a c; do
		for address in ${ADDRESSES[$1]}; do
			[[ -z $(on_host "$host" conntrack -L -p tcp --state ESTABLISHED --dst-nat --reply-src "$address" 2>/dev/null) ]] || return 0
		done
	done
	return 1
}

# are_reset SERVICE…: once netd has acted, without a packet from the clients
are_reset() {
	local service
	for service; do
		wait_for not is_tracked "$service"
		answers_are "$service" reset
	done
}

# take_addresses HOST NAME SERVICE [OPTION…]: a new container with the addresses of the service's first task
take_addresses() {
	container_new "$1" "$2"
	crowd serve "$1/$2" "$(place "$1" "$2")" 80
	attach_at "$@"
}
attach_at() { heddle "$1" attach --network web --ip "${ADDRESSES[$3]% *}" --ip6 "${ADDRESSES[$3]#* }" "${@:4}" "$2" >/dev/null; }

# lose_alias HOST SERVICE
lose_alias() {
	netd_ask "$1" endpoint.name "{\"owner\": \"web\", \"container\": \"$2-1\", \"ifname\": \"eth0\", \"engineID\": \"$2\", \"name\": \"was-$2\"}" |
		jq_true .named
	wait_for has_no_task a "$2"
	wait_for has_no_task c "$2"
}
has_no_task() { port_answers "$1" "$2" refused; }
port_answers() { [[ $(asked outside - "$(host_ip "$1")" "${PORTS[$2]}") == "$3" ]]; }

# is_reloaded_in_time: DEL and ADD of a new service's task; sets $RELOADED.  A busy machine may exceed the grace period, and tries again.
is_reloaded_in_time() {
	local began host
	RELOADED=reloaded${#PORTS[@]}
	connected b "$RELOADED" || return
	began=$SECONDS
	heddle b detach "$RELOADED-1" || return
	attach_at b "$RELOADED-1" "$RELOADED" --alias "$RELOADED" || return
	for host in a c; do wait_for port_answers $host "$RELOADED" "b/$RELOADED-1" || return; done
	((SECONDS - began < 4))
}

# A detached server keeps its sockets, so nothing but the clients' hosts can end its connections.
@test "a removed task's connections are reset, and those of an unhealthy, renamed or reattached one are not" {
	local service host
	start b
	for service in last one-of-two taken inherited renamed removed; do connected b $service; done
	connected a local
	connected b unhealthy --health-tcp 80 --health-interval 200ms --health-retries 1
	task b one-of-two-2 one-of-two

	in_container b unhealthy-1 nft 'table inet sick { chain input { type filter hook input priority 0; tcp flags == syn reject with tcp reset; }; }'
	for host in a c; do wait_for netd_counted $host heddle_netd_service_tasks_unhealthy 1; done
	lose_alias b renamed
	wait_for is_reloaded_in_time
	heddle b detach taken-1
	take_addresses b stranger taken
	heddle b detach inherited-1
	take_addresses b inherited-2 inherited --alias inherited
	hold_all heir inherited b/inherited-2
	heddle a service rm removed
	heddle a detach local-1
	for service in last one-of-two; do heddle b detach $service-1; done

	are_reset last one-of-two local taken
	answers_are inherited reset
	still_work "$RELOADED" renamed unhealthy heir

	heddle b detach renamed-1
	are_reset renamed
	still_work "$RELOADED" unhealthy heir
	is_tracked removed
}

# Connections to a VIP then have SNAT too.
# bats test_tags=slow
@test "without br_netfilter, a removed task's connections are reset too" {
	local host service
	start b
	for host in a b c; do on_host $host sysctl -qew net.bridge.bridge-nf-call-iptables=0 net.bridge.bridge-nf-call-ip6tables=0; done
	for service in last one-of-two stays; do connected b $service; done
	task b one-of-two-2 one-of-two
	for service in last one-of-two; do heddle b detach $service-1; done
	are_reset last one-of-two
	still_work stays
}

# bats test_tags=slow
@test "netd's restart resets no connection, and misses no removal" {
	local service
	start b
	for service in stays renamed before during taken; do connected b $service; done
	connected a local
	lose_alias b renamed

	# The new processes do not know that these two were tasks.
	heddle b detach before-1
	heddle b detach taken-1
	wait_for has_no_task a taken
	wait_for has_no_task c taken
	netd_stop a
	netd_stop c
	take_addresses b stranger taken
	heddle b detach during-1
	heddle a detach local-1
	still_work stays renamed
	netd_stop b
	netd_start a b c
	are_reset before during local
	answers_are taken reset
	still_work stays renamed

	heddle b detach renamed-1
	are_reset renamed
	still_work stays
}

# bats test_tags=slow
@test "a dead host's connections stay until it returns without the task, or is forgotten" {
	start b d e
	connected b stopped
	connected d rebooted
	connected e forgotten
	connected a control

	netd_stop b
	host_off d
	host_off e
	wait_for nodes_are a "a alive b dead c alive d dead e dead"
	wait_for nodes_are c "a alive b dead c alive d dead e dead"
	heddle a detach control-1
	are_reset control
	still_work stopped
	is_tracked rebooted
	is_tracked forgotten

	netd_start b
	host_on d
	wait_for nodes_are a "a alive b alive c alive d alive e dead"
	heddle a node forget --force --without-key e
	are_reset rebooted forgotten
	still_work stopped
}

# bats test_tags=slow
@test "a partition resets no connection, nor does a restart of netd in it, and a removal behind it counts when it heals" {
	start b
	connected b stays
	connected b goes
	connected a control

	cut b
	wait_for sees a b dead
	wait_for sees c b dead
	heddle b detach goes-1
	netd_kill a
	netd_start a
	wait_for sees a b dead
	wait_for holds a/control-1 probe "$(place a client)" "$(vip a control)" 80
	crowd drop probe
	heddle a detach control-1
	are_reset control
	is_tracked goes

	joined
	are_reset goes
	still_work stays
}

# ask_in_vain NAME: one request on each of these connections, which gets no answer; the kernel keeps resending it
ask_in_vain() {
	local path
	for path in "${PATHS[@]}"; do crowd again "$1-$path" >/dev/null 3>&- & done
}

# outlasts_host_e SERVICE…: their connections work after those to host e, which dies last, have been reset.  Those of the first are in use meanwhile.
outlasts_host_e() {
	local busy=$1 service
	host_off e
	ask_in_vain off
	while is_tracked off; do
		still_work "$busy"
		((SECONDS < deadline)) || fail "the connections to the host that is off stay"
		sleep 1
	done
	for service; do is_tracked "$service"; done
	still_work "$@"
}

@test "the connections to a host that is off are reset, but not those behind a blocked port of netd" {
	local host deadline
	start b d e
	connected b busy
	connected d idle
	connected e off
	for host in b d; do
		on_host $host nft 'table inet wall { chain in { type filter hook input priority 0; th dport 4794 drop; th sport 4794 drop; }; }'
	done
	for host in a c; do wait_for nodes_are $host "a alive b dead c alive d dead e alive"; done
	deadline=$((SECONDS + 180))
	outlasts_host_e busy idle
}

# bats test_tags=slow
@test "the connections to a host that is off are reset in a tunnel too, but not those to a stopped netd's tasks" {
	local host deadline
	host_start a b c d e outside
	netd_run a init --tunnel
	netd_start a
	for host in b c d e; do cluster_join $host a; done
	services_network a b c d e
	container a client
	connected b busy
	connected d idle
	connected e off
	netd_stop b
	netd_stop d
	for host in a c; do wait_for nodes_are $host "a alive b dead c alive d dead e alive"; done
	deadline=$((SECONDS + 180))
	outlasts_host_e busy idle
}

is_reset() { [[ $(crowd again "$1") == reset ]]; }

# wait_until_reset NAME: all these connections send requests at once, until each gets an error
wait_until_reset() {
	local path job jobs=()
	for path in "${PATHS[@]}"; do
		wait_for 60 is_reset "$1-$path" 3>&- &
		jobs+=($!)
	done
	for job in "${jobs[@]}"; do wait "$job"; done
}

# have_received WORD CONNECTION…: sets $missing to the results of the others, without duplicates
have_received() {
	local name
	missing=$(for name in "${@:2}"; do crowd peek "$name"; done | sed "/^$1\$/d" | sort -u | xargs)
	[[ -z $missing ]]
}
assert_received() { wait_for 5 have_received "$@" || fail "in place of the message, listeners have received: $missing"; }

# bats test_tags=slow
@test "after an outage that resets a service's waiting clients, those that only listen get its next message" {
	start b
	connected b broker
	hold_all listener broker b/broker-1
	wait_for holds b/broker-1 direct "$(place a client)" "${ADDRESSES[broker]% *}" 80

	cut b
	wait_until_reset broker
	joined
	settle a b c
	hold_all later broker b/broker-1

	crowd push b/broker-1 news
	assert_received news direct "${PATHS[@]/#/later-}" "${PATHS[@]/#/listener-}"
}
