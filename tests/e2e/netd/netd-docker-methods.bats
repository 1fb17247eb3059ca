#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# netd's docker.* methods and metrics describe what heddle-docker serves.  The tests call the driver as dockerd does.
#
# covers: netd/docker-* lib/docker/driver-call-counters.*

# shellcheck disable=SC2154 # tests/lib sets variables
load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	cluster_start a b
	driver_start a
}
teardown() { docker_teardown; hosts_teardown; }

# refused METHOD PARAMETERS TEXT
refused() {
	run netd_ask a "$1" "$2"
	[[ $status -ne 0 && $output == *"$3"* ]] || { echo "$1: $output" >&2; return 1; }
}

counter() { on_host a curl -s --unix-socket /run/heddle/metrics.sock http://netd/metrics | sed -n "s/^heddle_netd_docker_$1_total //p"; }

@test "docker.list, docker.joined and docker.name follow a container on a network of the cluster" {
	local address waiter
	heddle a network create --scope swarm --subnet 10.20.0.0/24 web
	driver_call a IpamDriver.RequestPool '{"AddressSpace": "heddle", "Pool": "10.20.0.0/24", "Options": {"network": "web"}}'
	driver_call a NetworkDriver.CreateNetwork '{"NetworkID": "n1", "Options": {"com.docker.network.generic": {"network": "web"}}}'
	driver_refused a NetworkDriver.Nothing '{}' 'no such method'
	[[ "$(counter calls) $(counter refused) $(counter pool_requests) $(counter late)" == '3 1 1 0' ]]

	address=$(driver_call a IpamDriver.RequestAddress '{"PoolID": "10.20.0.0/24"}' | jq -r .Address)
	driver_call a NetworkDriver.CreateEndpoint "{\"NetworkID\": \"n1\", \"EndpointID\": \"e1\", \"Interface\": {\"Address\": \"$address\"}}"
	netd_ask a docker.list | jq_true '.networks | length == 1 and (.[0] | .id == "n1" and .network == "web" and
		.subnets == ["10.20.0.0/24"] and (.bridge | startswith("hb-")) and .endpoints == 1 and .containers == 0)'
	netd_ask a docker.joined >"$BATS_TEST_TMPDIR/joined" 3>&- &
	waiter=$!
	wait_for grep -qs "^inotify .* ino:$(printf %x "$(on_host a stat -c %i /run/heddle/docker)") " "/proc/${NETD_PIDS[a]}/fdinfo" -r
	driver_call a NetworkDriver.Join '{"NetworkID": "n1", "EndpointID": "e1", "SandboxKey": "/run/netns/dock"}' | jq_true .InterfaceName
	netd_ask a docker.list | jq_true '.networks[0] | .containers == 1 and .gwbridge == 0'
	wait "$waiter"
	jq_true '.sandboxes == ["/run/netns/dock"]' <"$BATS_TEST_TMPDIR/joined"

	netd_ask a docker.name '{"network": "n1", "endpoint": "e1", "container": "c1", "name": "shop", "names": ["www"]}' | jq_true .named
	wait_for on_host b test -e "$(conflist_path web)"
	container_new b far
	heddle b attach --network web far
	on_host a ip link set hde1 up
	has_names() { [[ $(heddle b names web) == *shop*www* ]]; }
	wait_for has_names
	# Other hosts know the container by Docker's ID, not by its endpoint's.
	heddle a service create --network web www
	has_task() { [[ $(heddle "$1" service ps --format '{{.ID}} {{.Name}} {{.Node}}' www) == 'c1 shop a' ]]; }
	wait_for has_task b
	netd_stop a
	netd_start a
	has_task a
	has_task b
	heddle b network inspect web | jq_true '.[0].Containers | has("c1") and (has("e1") | not)'
	[[ $(heddle b names web) == *c1* ]]
	netd_ask a docker.name '{"network": "n1", "endpoint": "e9", "container": "c1", "name": "x", "names": []}' | jq_true '.named == false'

	refused docker.remove '{"id": "n1"}' 'running containers (1): stop them first'
	driver_call a NetworkDriver.DeleteEndpoint '{"NetworkID": "n1", "EndpointID": "e1"}'
	netd_ask a docker.remove '{"id": "n1"}'
	netd_ask a docker.list | jq_true '.networks == []'
	heddle a network inspect web >/dev/null
}

@test "docker.remove frees the subnet and the bridge of a network that Docker has lost" {
	driver_call a NetworkDriver.CreateNetwork '{"NetworkID": "n2", "IPv4Data": [{"AddressSpace": "heddle", "Pool": "10.71.0.0/24"}]}'
	is_listed() { netd_ask a docker.list | jq_true '.networks[0] | .id == "n2" and .network == ""'; }
	wait_for is_listed
	refused docker.remove '{"id": "n9"}' 'no network n9'
	refused docker.remove '{"subnet": "10.71.0.0/24"}' "belongs to Docker's network n2"
	netd_ask a docker.remove '{"id": "n2"}'
	has_no_links a
	heddle a network create --subnet 10.71.0.0/24 again
}

@test "docker.remove frees the subnet but keeps a bridge with a stacked interface" {
	driver_call a NetworkDriver.CreateNetwork '{"NetworkID": "n2", "IPv4Data": [{"AddressSpace": "heddle", "Pool": "10.71.0.0/24"}]}'
	has_network() { netd_ask a docker.list | jq_true '.networks[0].id == "n2"'; }
	wait_for has_network
	on_host a ip link add mine0 link "$(netd_ask a docker.list | jq -r '.networks[0].bridge')" type macvlan
	[[ $(on_host a ip address) == *10.71.0.1/24* ]]
	netd_ask a docker.remove '{"id": "n2"}'
	on_host a ip link show mine0
	heddle a network create --subnet 10.71.0.0/24 again
}

# bats test_tags=kernel
@test "docker.remove deletes a bridge with its last VLAN network" {
	local vlan
	on_host a ip link add probe0 type bridge vlan_filtering 1 2>/dev/null || skip "kernel: no bridges with VLANs"
	for vlan in 5 6; do
		driver_call a NetworkDriver.CreateNetwork "$(jq -nc --arg v $vlan '{NetworkID: "n\($v)",
			IPv4Data: [{AddressSpace: "heddle", Pool: "10.7\($v).0.0/24"}],
			Options: {"com.docker.network.generic": {"com.docker.network.bridge.name": "two0", vlan: $v}}}')"
	done
	on_host a ip link show two0.5
	netd_ask a docker.remove '{"id": "n5"}'
	[[ $(on_host a ip -j link show type vlan | jq -r '.[].ifname // empty') == two0.6 ]]
	netd_ask a docker.remove '{"id": "n6"}'
	[[ $(on_host a ip link) != *two0* ]]
}
