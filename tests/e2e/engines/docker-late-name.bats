#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A container gets its names however late dockerd lists it, as Docker 29 does for one with many ports.  The tests do dockerd's
# steps themselves, and a script is its API.
#
# covers: drivers/docker/{find-container,inspect-after-join,watch-events}.c host/repair/docker-names.* cli/doctor/docker.c

# shellcheck disable=SC2154 # set by lib/cluster.bash

load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	host_start a
	heddle a network create --subnet 10.5.0.0/24 web
	container_new a dock
	mock_api_start
	driver_start a
	WATCHER=$!
	[[ $(driver_call a NetworkDriver.CreateNetwork '{"NetworkID": "n1", "Options": {"com.docker.network.generic": {"network": "web"}}}') == '{}' ]]
	join_endpoint
}

teardown() { docker_teardown; hosts_teardown; }

# mock_api_start: it counts the queries in /run/queries, lists the container c1 once /run/listed exists, and sends /run/events
mock_api_start() {
	on_host a tee /run/api >/dev/null <<-'END'
		read -r _ path _
		while read -r header && [ ${#header} -gt 1 ]; do :; done
		case $path in
		/networks/n1)
			echo >>/run/queries
			if [ -e /run/listed ]; then key=c1; else key=ep-e1; fi
			body='{"Containers": {"'$key'": {"Name": "site", "EndpointID": "e1"}}}' ;;
		/containers/c1/json)
			body='{"Id": "c1", "Name": "/site", "State": {"Running": true}, "NetworkSettings":
				{"SandboxKey": "/run/netns/dock", "Networks": {"web": {"EndpointID": "e1", "Aliases": ["shop"]}}}}' ;;
		/events*)
			printf 'HTTP/1.0 200 OK\r\n\r\n'
			exec tail -n +1 -f /run/events ;;
		*)
			exit ;;
		esac
		printf 'HTTP/1.0 200 OK\r\n\r\n%s' "$body"
	END
	on_host a touch /run/events /run/queries
	host_background a socat -t 600 UNIX-LISTEN:/run/docker.sock,fork EXEC:'sh /run/api' >/dev/null 2>&1
	disown
	wait_for socket_listens a /run/docker.sock
}

join_endpoint() {
	driver_call a NetworkDriver.CreateEndpoint '{"NetworkID": "n1", "EndpointID": "e1", "Interface": {"Address": "10.5.0.9/24"}}' >/dev/null
	driver_call a NetworkDriver.Join '{"NetworkID": "n1", "EndpointID": "e1", "SandboxKey": "/run/netns/dock"}' | jq_true .InterfaceName
	on_host a ip link set hde1 netns dock name eth0
	in_container a dock ip address add 10.5.0.9/24 dev eth0
	in_container a dock ip link set eth0 up
	in_container a dock ip route add 169.254.53.53/32 via 10.5.0.1
	wait_for has_queries 1
}

has_queries() { (($(on_host a wc -l /run/queries | cut -d' ' -f1) >= $1)); }
has_names() { [[ $(heddle a names web) == *site*shop* && $(heddle a ps --format '{{.Name}}') == site ]]; }
# The mock has no list of networks, which doctor notes.
findings() {
	heddle a doctor --json |
		jq -r '.[] | select(.check == "docker" and (.finding | contains("could not run") | not)) | "\(.severity): \(.finding): \(.fix)"'
}

# waiters: the driver's processes that hold the lock of a wait, which is on the directory of the records
waiters() {
	local pid inode
	inode=$(on_host a stat -c %i /run/heddle/docker)
	for pid in $(processes_of a); do
		if grep -qs "OFDLCK.*READ.*:$inode " "/proc/$pid/fdinfo/"*; then echo "$pid"; fi
	done
}
has_no_waiter() { [[ -z $(waiters) ]]; }
kill_waiter() { waiters | xargs kill -KILL && wait_for has_no_waiter; }

@test "a container that dockerd lists late gets its names, and doctor notes the wait" {
	wait_for has_queries 110
	on_host a touch -d '1 minute ago' /run/heddle/docker/e1
	[[ $(findings) == 'note: dockerd lists no container for its endpoint e1 on the network web yet'* ]]
	on_host a touch /run/listed
	wait_for has_names
	wait_for has_no_waiter
	[[ -z $(findings) ]]
}

@test "the wait for a name ends with its endpoint" {
	not has_no_waiter
	[[ $(driver_call a NetworkDriver.DeleteEndpoint '{"EndpointID": "e1"}') == '{}' ]]
	wait_for has_no_waiter
}

@test "a connect event gives an endpoint its names" {
	kill_waiter
	on_host a tee -a /run/events <<<'{"Type": "network", "Action": "connect", "Actor": {"ID": "n1", "Attributes": {"container": "c1"}}}'
	wait_for has_names
}

@test "doctor reports an endpoint whose wait was killed, and repair gives it its names" {
	kill_waiter
	[[ $(findings) == "warning: Docker's endpoint e1 on the network web has no container"*'heddle repair' ]]
	[[ $(heddle a repair) == 'left e1 eth0 of web: '*'dockerd lists no container for it'* ]]
	# The watcher retries on a timer, and could find the names before the repair does.
	kill_and_wait "$WATCHER"
	on_host a touch /run/listed
	[[ $(heddle a repair --dry-run) == 'would repair e1 eth0 of web: '* ]]
	not has_names
	[[ $(heddle a repair) == 'repaired site eth0 of web: '* ]]
	has_names
	[[ -z $(findings) && $(heddle a repair) == 'nothing to repair'* ]]
}

@test "after a repair, a Docker container still follows an edit of its network" {
	on_host a touch /run/listed
	wait_for has_names
	on_host a nft flush ruleset
	[[ $(heddle a repair) == 'repaired site '* ]]
	on_host a sh -c 'cat /run/cni/heddle.attached/*' | jq_true '.inode > 0 and .adminChain'
	[[ $(heddle a doctor) != *'that they started with'* ]]
}
