#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Under an allow-list, a spare interface carries nothing even while it is up.  Docker 26 makes no call after the Join of a
# connect, so the spare stays up for as long as the driver cannot reach dockerd's API.
#
# covers: drivers/docker/{spare-guard.c,sandbox.c,endpoint.c,changed-lists.*,watch-events.c} tests/stored/docker-sandbox-3.json

# shellcheck disable=SC2154 # set by the library

export HEDDLE_DOCKER=26

load ../../lib/cluster
load ../../lib/engine

setup() {
	need_dockerd
	hosts_setup
	host_start a
	docker_host a
	docker a network create --ipv6 --subnet 172.30.0.0/24 --subnet fd00:30::/64 \
		-o com.docker.network.bridge.name=docker_gwbridge docker_gwbridge
	network_new a listed --subnet 10.7.1.0/24 -o allow-egress=api.example:443
	network_new a back --internal
	run_tracked app back -p 8080:80
}
teardown() { show_api || :; docker_teardown; hosts_teardown; }

has_table() { at app nft list table inet "$1" >/dev/null 2>&1; }
has_guard_for() { [[ $(at "$1" nft list table inet heddle-spare-guard) == *" $2 "* ]]; }

# reset_counters PLACE: they count UDP packets to port 7: `received` before the filter chains, and `accepted` behind them
reset_counters() {
	at "$1" nft 'table inet count; delete table inet count; table inet count { counter received {}; counter accepted {}
		chain prerouting { type filter hook prerouting priority 0; udp dport 7 counter name received; }
		chain input { type filter hook input priority 100; udp dport 7 counter name accepted; }; }'
}
has_count() { [[ $(at "$1" nft -j list counter inet count "$2" | jq '.nftables[1].counter.packets') == "$3" ]]; }
send_packet() { at "$1" bash -c "echo >/dev/udp/$2/7" 2>/dev/null || :; }

# spare_receives: send a packet of each family to the spare, and one out by it; succeeds if the former have arrived
spare_receives() {
	local ip
	reset_counters a
	reset_counters app
	for ip in 172.30.0.2 fd00:30::2; do send_packet a $ip; done
	for ip in "$(host_ip a)" "$(host_ip6 a)"; do send_packet app "$ip"; done
	has_count app received 2
}
spare_is_open() { spare_receives && has_count app accepted 2 && has_count a accepted 2; }

# pin_spare: static neighbour entries at both ends, so that no packet waits for address resolution
pin_spare() {
	local ip spare
	spare=$(at app ip -j address show to 172.30.0.2 | jq -r '.[0].ifname')
	for ip in 172.30.0.2 fd00:30::2; do
		at a ip neighbour replace $ip dev docker_gwbridge lladdr "$(at app ip -j link show "$spare" | jq -r '.[0].address')"
	done
	for ip in 172.30.0.1 fd00:30::1; do
		at app ip neighbour replace $ip dev "$spare" lladdr "$(at a ip -j link show docker_gwbridge | jq -r '.[0].address')"
	done
}

@test "the spare of a connect carries nothing under an allow-list, and the rules leave with the list" {
	network_new a open
	hide_api
	hidden_docker network connect open app
	pin_spare
	wait_for spare_is_open
	not has_table heddle-spare-guard

	hidden_docker network disconnect open app
	hidden_docker network connect listed app
	pin_spare
	wait_for spare_receives
	has_count app accepted 0
	has_count a received 0

	show_api
	wait_for routes_via app 10.7.1.1
	docker a network disconnect listed app
	not has_table heddle-spare-guard

	# They also leave with the last endpoint, by the key that the stored sample has.
	docker a network connect listed app
	docker a network disconnect back app
	state=/run/heddle/docker-sandboxes/$(basename "$(docker a inspect -f '{{.NetworkSettings.SandboxKey}}' app)")
	[[ $(on_host a jq -c .guardedSubnets "$state") == "$(jq -c .guardedSubnets "$TOP_DIR/tests/stored/docker-sandbox-3.json")" ]]
	docker a network disconnect listed app
	not has_table heddle-spare-guard
}

# bats test_tags=slow
@test "without dockerd's API and docker_gwbridge, a container that leaves Docker's bridge gets no spare" {
	docker a network rm docker_gwbridge
	docker a network create front
	run_tracked job front -p 80
	hide_api
	# The watcher would keep its stream of events.
	driver_end a
	driver_start a
	hidden_docker network connect listed job
	hidden_docker network disconnect front job
	at job ip -j link show type veth | jq_true 'length == 1'
	routes_via job 10.7.1.1
}

# bats test_tags=slow
@test "a connect fails if a blocking rule cannot be installed, but not if the resolver cannot start" {
	local owner
	docker a network disconnect back app
	# No other process can change a table for as long as its owner runs.
	exec {owner}> >(at app nft --interactive >/dev/null 3>&- 4>&-)
	echo 'add table inet heddle-spare-guard { flags owner; }' >&"$owner"
	wait_for has_table heddle-spare-guard
	docker_refused a 'the container could bypass the allow-list of network listed' network connect listed app
	at app ip -j link show up | jq_true 'map(.ifname) == ["lo"]'
	exec {owner}>&-
	wait_for not has_table heddle-spare-guard

	wait_for not has_table heddle-docker
	listen app 4
	docker a network connect --ip 10.7.1.9 listed app
	grep "cannot start the container's resolver" "$BATS_TEST_TMPDIR/driver-a.log"
	has_table heddle-dns-guard
	stop_listeners
	wait_for resolves app app 10.7.1.9
}

@test "a running container gets the guard with its network's first list, and a new one after a prune" {
	network_new a open --subnet 10.7.2.0/24
	docker a network create front
	run_tracked job front -p 80
	docker a network connect open job
	heddle a network update --allow-egress none open
	wait_for has_guard_for job 172.30.0.0/24

	docker a network rm docker_gwbridge
	wait_for docker_has a docker_gwbridge
	wait_for has_guard_for job "$(subnet_of a docker_gwbridge | xargs)"
	driver_end a
	host_background a "$PLUGINS/heddle-docker"
	wait_for socket_listens a /run/docker/plugins/heddle.sock
	docker a network disconnect front job
	reset_counters a
	send_packet job "$(host_ip a)"
	has_count a received 0
}
