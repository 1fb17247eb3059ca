#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A VPN client in a container with a published port replaces the default route.  Host a runs dockerd; host b is a machine outside.
#
# covers: drivers/docker/default-route.c

# shellcheck disable=SC2016,SC2154 # a condition for eval; variables of the libraries

load ../../lib/cluster
load ../../lib/engine

setup() { need_dockerd; hosts_setup; host_start a b; behind_router a b; docker_host a; }
teardown() { docker_teardown; hosts_teardown; }

OUTSIDE=10.99.0.2 OUTSIDE6=2001:db8:99::2
VPN=(-p 80 --cap-add NET_ADMIN --stop-timeout 0)

has_one_default_route() { [[ $(at "$1" ip -j route show default | jq -r '[.[].gateway] | join(" ")') == "$2" ]]; }

# is_cut_off_without_tunnel CONTAINER ADDRESS…: a veth pair stands in for the tunnel
is_cut_off_without_tunnel() {
	local address
	at "$1" ip link add tun0 up type veth
	for address in "${@:2}"; do
		at "$1" ip route get "$address"
		if [[ $address == *:* ]]; then at "$1" ip -6 route replace default dev tun0; else at "$1" ip route replace default dev tun0; fi
	done
	at "$1" ip link delete tun0
	for address in "${@:2}"; do not at "$1" ip route get "$address"; done
}

@test "the container has no way out when its tunnel disappears, also after connects" {
	network_new a web --subnet 10.7.2.0/24 --ipv6 --subnet fd00:7:2::/64
	network_new a ahead --subnet 10.7.1.0/24 --ipv6 --subnet fd00:7:1::/64
	network_new a direct --subnet 10.7.3.0/24 --ipv6 --subnet fd00:7:3::/64 -o ports=heddle
	docker a network create --internal --subnet 10.7.9.0/24 closed
	listen b 7000
	run_tracked vpn web "${VPN[@]}"
	wait_for routes_via vpn 10.7.2.1
	connects vpn $OUTSIDE 7000

	# dockerd adds a default route of its own for this network.
	docker a network connect direct vpn
	wait_for routes_via vpn 10.7.3.1
	docker a network disconnect direct vpn
	wait_for routes_via vpn 10.7.2.1
	docker a network connect closed vpn
	docker a network connect ahead vpn
	wait_for routes_via vpn 10.7.1.1
	heddle a repair
	connects vpn $OUTSIDE 7000
	wait_for eval '[[ $(at vpn ip -6 route show default) == *fd00:7:1::1*"metric 1024"* ]]'
	is_cut_off_without_tunnel vpn $OUTSIDE $OUTSIDE6

	docker a network connect direct vpn
	diff /dev/null "$BATS_TEST_TMPDIR/driver-a.log"
}

@test "the same holds for a VPN client in a sidecar" {
	network_new a web --subnet 10.7.2.0/24
	run_tracked app web -p 80 --stop-timeout 0
	wait_for routes_via app 10.7.2.1
	docker a run --detach --network container:app --cap-add NET_ADMIN --stop-timeout 0 bb
	wait_for eval '[[ $(at app ip route show default) != *metric* ]]'
	has_one_default_route app 10.7.2.1
	is_cut_off_without_tunnel app $OUTSIDE
	diff /dev/null "$BATS_TEST_TMPDIR/driver-a.log"
}

# bats test_tags=slow
@test "it starts beside one of Docker's bridges in either order, also at boot" {
	local name when orders=
	(($(docker_major a) >= 28)) || skip "this Docker joins all networks before it adds a route"
	network_new a middle --subnet 10.7.1.0/24
	docker a network create --subnet 10.7.8.0/24 before
	docker a network create --subnet 10.7.9.0/24 past
	listen b 7000
	for name in before past; do
		docker a create --name $name --network middle --network $name --restart always "${VPN[@]}" bb
	done
	docker a create --name alone --network middle --restart always "${VPN[@]}" bb
	docker a start before past alone
	for when in start boot; do
		[[ $when == start ]] || { dockerd_stop a; dockerd_start a; }
		[[ $(docker a inspect -f '{{.State.Status}}{{.State.Error}}' before past | xargs) == 'running running' ]]
		for name in before past alone; do
			track $name
			wait_for connects $name $OUTSIDE 7000
		done
		routes_via before 10.7.8.1
		routes_via past 10.7.9.1
	done
	# dockerd's order is random.  The bridge has eth0 if it has joined first.
	for _ in {1..100}; do
		docker a restart past
		track past
		orders+=$(default_route past)
		[[ $orders != *eth0* || $orders != *eth[12]* ]] || break
	done
	[[ $orders == *eth0* && $orders == *eth[12]* ]]

	docker a network disconnect past past
	wait_for has_one_default_route past 10.7.1.1
	is_cut_off_without_tunnel past $OUTSIDE

	# dockerd cannot add its route to the running container, which keeps its own.
	docker_refused a 'file exists' network connect past alone
	connects alone $OUTSIDE 7000
	listen alone 80
	connects b 10.99.0.1 "$(docker a port alone 80 | sed -n '1s/.*://p')"
	is_cut_off_without_tunnel alone $OUTSIDE
	docker a stop alone
	docker a network connect past alone
	docker a start alone
	track alone
	connects alone $OUTSIDE 7000
}
