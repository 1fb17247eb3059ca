#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A repair while dockerd configures a container's interface.  dockerd sets the interface up and then adds the route from Join's
# response, and the start fails if that route exists.  The tests do dockerd's steps themselves, to run a repair between the two.
#
# covers: drivers/docker/{endpoint,record-sandbox}.* host/attachments/{container-inside,reconcile}.*

# shellcheck disable=SC2154 # set by lib/cluster.bash

load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	host_start a
	driver_start a
	heddle a network create --subnet 10.5.0.0/24 web
	[[ $(driver_call a NetworkDriver.CreateNetwork '{"NetworkID": "n1", "Options": {"com.docker.network.generic": {"network": "web"}}}') == '{}' ]]
	container_new a dock
	mock_api_start
}

teardown() {
	on_host a touch /run/started
	docker_teardown
	hosts_teardown
}

# mock_api_start: Docker's API for the container c1.  As in dockerd, `docker inspect` blocks until the container has started.
mock_api_start() {
	on_host a tee /run/api >/dev/null <<-'END'
		read -r _ path _
		while read -r header && [ ${#header} -gt 1 ]; do :; done
		case $path in
		*/networks/n1)
			body='{"Containers": {"c1": {"Name": "site", "EndpointID": "e1"}}}' ;;
		*/containers/c1/json)
			touch /run/inspecting
			timeout 120 sh -c 'until [ -e /run/started ]; do sleep 0.1; done'
			body='{"Id": "c1", "Name": "/site", "State": {"Running": true},
				"NetworkSettings": {"SandboxKey": "/run/netns/dock", "Networks": {"web": {"EndpointID": "e1"}}}}' ;;
		*)
			exit ;;
		esac
		printf 'HTTP/1.0 200 OK\r\n\r\n%s' "$body"
	END
	host_background a socat -t 120 UNIX-LISTEN:/run/docker.sock,fork EXEC:'sh /run/api' >/dev/null 2>&1
	disown
	wait_for socket_listens a /run/docker.sock
}

# join_endpoint SANDBOX
join_endpoint() {
	driver_call a NetworkDriver.CreateEndpoint '{"NetworkID": "n1", "EndpointID": "e1", "Interface": {"Address": "10.5.0.9/24"}}' >/dev/null
	driver_call a NetworkDriver.Join "{\"NetworkID\": \"n1\", \"EndpointID\": \"e1\", \"SandboxKey\": \"$1\"}" |
		jq_true '.InterfaceName.SrcName == "hde1" and
			.StaticRoutes == [{"Destination": "169.254.53.53/32", "RouteType": 0, "NextHop": "10.5.0.1"}]'
}

# set_up_interface: dockerd's steps between Join and the route
set_up_interface() {
	on_host a ip link set hde1 netns dock name eth0
	in_container a dock ip address add 10.5.0.9/24 dev eth0
	in_container a dock ip link set eth0 up
}

# dns_route add|delete: like dockerd's request, `ip route add` fails if the route exists
dns_route() { in_container a dock ip route "$1" 169.254.53.53/32 via 10.5.0.1; }

# `docker inspect` is the driver's last step, so it has recorded all that it can before the container runs.
driver_is_inspecting() { on_host a test -e /run/inspecting; }

repair_restores_route() { heddle a repair && [[ -n $(in_container a dock ip route show 169.254.53.53/32) ]]; }

@test "the driver: a repair does not add the route that dockerd is about to add" {
	join_endpoint /run/netns/dock
	set_up_interface
	wait_for driver_is_inspecting
	heddle a repair
	dns_route add

	# The container deletes the route before the driver has seen it.  Repair takes over when dockerd has finished.
	dns_route delete
	on_host a touch /run/started
	wait_for repair_restores_route
}

@test "the driver: a repair restores the route that dockerd has added, before docker inspect responds" {
	# The driver waits for the sandbox's path, so it first looks at a namespace that has the route.
	join_endpoint /run/netns/later
	set_up_interface
	dns_route add
	on_host a ln -s dock /run/netns/later
	wait_for driver_is_inspecting
	dns_route delete
	repair_restores_route
}

is_masqueraded() { [[ $(on_host a nft list set inet heddle masq4 2>&1) == *"$1 "* ]]; }

# wait_for_watcher BRIDGE: the watcher restores an unused bridge after the containers that it has queued
wait_for_watcher() {
	on_host a ip link delete "$1"
	wait_for on_host a ip link show "$1" >/dev/null 2>&1
}

@test "the watcher restores rules that were flushed while dockerd was starting the container" {
	heddle a network create -o com.docker.network.bridge.name=unused0 unused
	repair_watch a
	wait_for_watcher unused0
	join_endpoint /run/netns/dock
	is_masqueraded 10.5.0.9
	on_host a nft flush ruleset
	wait_for_watcher unused0
	set_up_interface
	dns_route add
	wait_for is_masqueraded 10.5.0.9
}
