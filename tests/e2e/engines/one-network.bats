#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# One network, one name: after heddle network create, all engines of the host have it.
#
# covers: host/networks/{engine-sync,docker-mirror,docker-id-map}.* drivers/docker/main.c
# covers: drivers/docker/{network,watch-events}.c lib/docker/dockerd-client.* lib/base/json-lenient.*

# shellcheck disable=SC2154 # the libraries set them

load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	host_start a
}

teardown() {
	docker_teardown
	hosts_teardown
}

# rows: name, network and first address of each container
rows() { heddle a ps --format '{{.Name}} {{.Network}}' | sort | paste -sd ,; }
rows_are() { [[ $(rows) == "$1" ]]; }
finds() { docker_pings a "$1" "$2"; }

# answers CONTAINER NAME TYPE ADDRESS: heddle-names returns ADDRESS
answers() { on_host a "$PY_DIR/dns.py" ask /run/netns/ <<<"$1 $2 $3: NOERROR $4" >/dev/null; }

# bridge NETWORK: its name
bridge() { on_host a jq -r '.plugins[0].bridge' "$(conflist_path "$1")"; }

@test "the driver: a Docker endpoint is an attachment of heddle's network" {
	local address joined link record
	driver_start a
	heddle a network create --subnet 10.48.0.0/24 web
	driver_refused a NetworkDriver.CreateNetwork '' 'NetworkID is missing'
	driver_refused a NetworkDriver.CreateNetwork '{"NetworkID": "n9", "Options": {"com.docker.network.generic": {"network": "warp"}}}' warp
	driver_refused a NetworkDriver.Join '[]' 'EndpointID is missing'
	driver_refused a NetworkDriver.Join '{"EndpointID": "e9"}' 'endpoint e9 is unknown'
	driver_refused a NetworkDriver.Nothing '{}' 'no such method'

	# An endpoint whose record is damaged can still be removed.
	for record in '{' '{}' '{"id": "e7"}'; do
		on_host a tee /run/heddle/docker/e8 <<<"$record" >/dev/null
		[[ $(driver_call a NetworkDriver.Leave '{"NetworkID": "n1", "EndpointID": "e8"}') == '{}' ]]
		[[ $(driver_call a NetworkDriver.DeleteEndpoint '{"NetworkID": "n1", "EndpointID": "e8"}') == '{}' ]]
		[[ -z $(on_host a ls /run/heddle/docker) ]]
	done

	# Replay dockerd's calls for a network that joins heddle's.
	[[ $(driver_call a IpamDriver.RequestPool '{"AddressSpace": "heddle", "Pool": "10.48.0.0/24", "Options": {"network": "web"}}' | jq -r .PoolID) == 10.48.0.0/24 ]]
	[[ $(driver_call a NetworkDriver.CreateNetwork '{"NetworkID": "n1", "Options": {"com.docker.network.generic": {"network": "web"}}}') == '{}' ]]
	address=$(driver_call a IpamDriver.RequestAddress '{"PoolID": "10.48.0.0/24"}' | jq -r .Address)
	driver_call a NetworkDriver.CreateEndpoint "{\"NetworkID\": \"n1\", \"EndpointID\": \"e1\", \"Interface\": {\"Address\": \"$address\"}}" | jq_true .Interface.MacAddress
	container_new a dock
	joined=$(driver_call a NetworkDriver.Join '{"NetworkID": "n1", "EndpointID": "e1", "SandboxKey": "/run/netns/dock"}')
	link=$(jq -r .InterfaceName.SrcName <<<"$joined")
	[[ $(jq -r .Gateway <<<"$joined") == 10.48.0.1 ]]
	on_host a ip link set "$link" netns dock name eth0
	in_container a dock ip address add "$address" dev eth0
	in_container a dock ip link set eth0 up

	container_new a plain
	heddle a attach --network web plain
	[[ $(heddle a ps -q | wc -l) == 2 ]]
	container_reaches a plain "${address%/*}"
	[[ $(driver_call a NetworkDriver.Leave '{"NetworkID": "n1", "EndpointID": "e1"}') == '{}' ]]
	# dockerd publishes ports on docker_gwbridge.
	on_host a ip link add docker_gwbridge type bridge
	driver_call a NetworkDriver.Join '{"NetworkID": "n1", "EndpointID": "e1", "SandboxKey": "/run/netns/dock",
		"Options": {"com.docker.network.portmap": [{"Proto": 6, "Port": 80, "HostPort": 8080}]}}' | jq_true '.Gateway == null'
	on_host a ip link delete docker_gwbridge
	driver_call a NetworkDriver.Leave '{"NetworkID": "n1", "EndpointID": "e1"}'
	[[ $(driver_call a NetworkDriver.DeleteEndpoint '{"NetworkID": "n1", "EndpointID": "e1"}') == '{}' ]]
	[[ $(heddle a ps -q | wc -l) == 1 ]]
	heddle a detach plain
	heddle a network rm web
	nothing_is_left a

	# Two networks created concurrently get different subnets.
	pool() { driver_call a IpamDriver.RequestPool '{"AddressSpace": "heddle"}' | jq -r .PoolID; }
	[[ $(pool) != "$(pool)" ]]
}

@test "the driver: a container that starts right after docker network create gets an address of its own" {
	next_address() { driver_call a IpamDriver.RequestAddress '{"PoolID": "10.48.0.0/24"}' | jq -r .Address; }
	driver_start a
	driver_refused a IpamDriver.RequestAddress '{"PoolID": "10.48.0.0/24"}' 'no heddle network has the subnet 10.48.0.0/24'
	# No dockerd reports its name, so it is created after two seconds.
	driver_call a NetworkDriver.CreateNetwork '{"NetworkID": "n1",
		"IPv4Data": [{"AddressSpace": "heddle", "Pool": "10.48.0.0/24", "Gateway": "10.48.0.1/24"}]}'
	[[ $(next_address) == 10.48.0.2/24 && $(next_address) == 10.48.0.3/24 ]]
}

@test "dockerd: heddle network create is enough, and all containers resolve each other" {
	need_dockerd
	local refused
	driver_start a
	docker_host a
	heddle a network create web
	run_on a dock web -p 8080:80
	container_new a plain
	heddle a attach --network web --resolv-conf plain
	wait_for rows_are "dock web,plain web"
	wait_for finds dock plain
	wait_for answers plain dock A "$(docker_ip a dock web)"
	docker a exec -d dock httpd -p 80
	wait_for heddle a why plain dock:80
	heddle a doctor

	# A deleted bridge is restored, also for Docker's container.
	on_host a ip link delete "$(bridge web)"
	heddle a repair
	[[ $(heddle a check dock) == *"eth0 "*ok* ]]
	finds dock plain

	# So are rules, and cleanup removes nothing in use.
	on_host a nft flush ruleset
	heddle a repair
	heddle a gc
	rows_are "dock web,plain web"
	finds dock plain
	answers plain dock A "$(docker_ip a dock web)"

	# Once unused, the network is removed from all engines.
	refused=$(heddle a network rm web 2>&1) && return 1
	[[ $refused == *dock* && $refused == *plain* ]]
	docker a rm -f dock
	heddle a detach plain
	heddle a network rm web
	[[ -z $(docker a network ls -q -f name=web) ]]
	nothing_is_left a

	# A network created through Docker is shared, too, with the same checks.
	docker_refused a 'unknown option nope' network create -d heddle -o nope=1 bad
	docker_refused a 'did you mean block-routed-except?' network create -d heddle -o block_routed_except=none bad
	docker a network create -d heddle --ipam-driver heddle --label by=docker rev
	wait_for heddle a network inspect rev
	[[ $(heddle a network ls -q --filter label=by=docker | wc -l) == 1 ]]
	run_on a dock rev
	heddle a attach --network rev plain
	wait_for finds dock plain
	# Add an internal network.
	heddle a network create --internal back
	docker a network connect back dock
	wait_for rows_are "dock back,dock rev,plain rev"
	# The driver learns the name of the interface a moment after dockerd has answered.
	wait_for heddle a doctor
	docker a network disconnect back dock
	heddle a network rm back
	# When Docker returns, containers get their addresses back, and it gets the networks that it missed.
	docker a update --restart always dock
	dockerd_stop a
	heddle a network create late
	dockerd_start a
	wait_for finds dock plain
	wait_for docker a network inspect late
	docker a rm -f dock
	heddle a detach plain
	docker a network rm rev
	heddle a network rm late
	[[ -z $(heddle a network ls -q --filter driver=bridge --filter type=custom) ]]
	nothing_is_left a
}

has_subnet() { [[ $(subnet_of a "$1" 2>/dev/null) == "$2 " ]]; }

@test "dockerd: a network recreated while dockerd was down is kept, and Docker gets its subnet" {
	need_dockerd
	docker_host a
	heddle a network create --subnet 10.48.0.0/24 web
	wait_for has_subnet web 10.48.0.0/24
	dockerd_stop a
	heddle a network rm web
	heddle a network create --subnet 10.49.0.0/24 web
	dockerd_start a
	wait_for 60 has_subnet web 10.49.0.0/24
	heddle a network inspect web >/dev/null
	run_on a dock web
	[[ $(docker_ip a dock web) == 10.49.0.* ]]
	docker a rm -f dock
	heddle a network rm web
	nothing_is_left a
}

@test "dockerd: a network whose file cannot be read keeps its entry" {
	local id
	need_dockerd
	docker_host a
	heddle a network create --subnet 10.48.0.0/24 web
	id=$(docker a network inspect -f '{{.Id}}' web)
	on_host a truncate -s 10 "$(conflist_path web)"
	on_host a "$PLUGINS/heddle-docker" --sync
	docker a network inspect "$id"
	on_host a rm "$(conflist_path web)"
	on_host a touch /etc/cni/net.d/10-other.conf # invalid, and not heddle's
	on_host a "$PLUGINS/heddle-docker" --sync
	not docker a network inspect "$id"
}

@test "dockerd: a network created during a reconciliation keeps its entry" {
	local lock=/var/lib/heddle/docker.lock holder sync create id
	need_dockerd
	docker_host a
	on_host a mkdir -p "${lock%/*}"
	read -r holder < <(on_host a flock --no-fork "$lock" sh -c 'echo $$; exec setpriv --pdeathsig KILL sleep 300' 3>&- 4>&-)
	waits() { pgrep --ns "${HOST_PIDS[a]}" --nslist net --full -- "$1" | sed 's/.*/-> FLOCK .* & /' | grep -qf - /proc/locks; }
	on_host a "$PLUGINS/heddle-docker" --sync 3>&- 4>&- &
	sync=$!
	wait_for waits 'heddle-docker --sync'
	heddle a network create --subnet 10.48.0.0/24 web 3>&- 4>&- &
	create=$!
	wait_for heddle a network inspect web
	# As if that command had got the lock first.
	id=$(docker a network create -d heddle -o network=web --ipam-driver heddle --ipam-opt network=web \
		--subnet 10.48.0.0/24 --label heddle.network=web web)
	kill "$holder"
	wait "$sync"
	wait "$create"
	[[ $(docker a network ls -q --no-trunc -f name=web) == "$id" ]]
	heddle a network rm web
	nothing_is_left a
}

@test "heddle-docker rejects an unknown option, and never replaces a file with its socket" {
	local file=$BATS_TEST_TMPDIR/file
	run on_host a timeout 10 "$PLUGINS/heddle-docker" --help
	[[ $status -eq 1 && $output == 'usage: heddle-docker '* ]]
	echo kept >"$file"
	run on_host a timeout 10 "$PLUGINS/heddle-docker" "$file"
	[[ $status -eq 1 && $output == *"$file: File exists" && $(<"$file") == kept ]]
	run on_host a timeout 10 "$PLUGINS/heddle-docker" "$file-$(printf %0108d 0)"
	[[ $status -eq 1 && $output == *'File name too long' ]]
}
