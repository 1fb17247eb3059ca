#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Cluster networks that Docker or Compose creates: their subnets, a second creation, and a reused address
#
# covers: netd/networks/{lan-overlap,address-methods}.c netd/cluster/vni-subnet-alloc.* drivers/docker/ipam.c netd/plane/container-ports.c ipam/subnet-pools.*

# shellcheck disable=SC2154,SC2016 # bats sets output; programs for jq

load ../../lib/cluster
load ../../lib/engine
load compose

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

first_subnet() { heddle "$1" network inspect "$2" | jq -r '.[0].IPAM.Config[0].Subnet'; }
knows_subnet() { netd_ask "$1" subnet.list | jq_true --arg subnet "$2" 'any(.subnets[]; . == $subnet)' >/dev/null; }
has_forgotten_subnet() { ! knows_subnet "$@"; }

@test "automatic subnets avoid other nodes' local networks, and a node refuses to cut one off" {
	local home pool
	cluster_start a b
	heddle b network create home
	home=$(first_subnet b home)
	# In netd's pool, and without a bridge, as after a reboot.
	heddle b network create --subnet 10.64.0.0/23 idle
	on_host b ip link del "$(on_host b jq -r '.plugins[0].bridge' "$(conflist_path idle)")"
	wait_for knows_subnet a "$home"
	wait_for knows_subnet a 10.64.0.0/23

	heddle a network create --scope swarm shop
	[[ $(first_subnet a shop) == 10.64.2.0/24 ]]
	driver_start a
	pool=$(driver_call a IpamDriver.RequestPool '{"AddressSpace": "heddle"}' | jq -r .Pool)
	[[ $home == 10.48.0.0/20 && $pool == 10.48.16.0/20 ]]

	# It contains neither the gateway nor a container.
	run heddle a network create --scope swarm --subnet 10.64.1.0/24 clash
	[[ $status -eq 0 && $output == *'overlaps 10.64.0.0/23, a local network of node b, which takes no containers'* ]] || fail "$output"
	network_everywhere clash b
	container_attach a c1 --network clash
	container_new b c2
	run heddle b attach --network clash c2
	[[ $status -ne 0 && $output == *"overlaps 10.64.0.0/23 of this host's network idle"* ]] || fail "$output"
	heddle b network rm idle
	wait_for has_forgotten_subnet a 10.64.0.0/23
	heddle b attach --network clash c2
	container_reaches b c2 "$(container_address a c1 4)"
}

# write_stack SETTINGS: of the network
write_stack() {
	cat >"$BATS_TEST_TMPDIR/shop.yaml" <<-END
		services: {web: {image: bb, networks: [back], stop_signal: SIGKILL}}
		networks: {back: {$1}}
	END
}

# bats test_tags=slow
@test "Compose is refused a second creation of its cluster network, and the advice works" {
	need_dockerd
	need_compose
	local host ipam creates='driver: heddle, driver_opts: {scope: swarm, network: back}'
	cluster_start a b
	docker_host a
	docker_host b
	write_stack "$creates, ipam: {driver: heddle}"
	compose a shop up --detach
	compose a shop down
	wait_for docker_has b back

	for ipam in '' ", config: [{subnet: $(first_subnet a back)}]"; do
		write_stack "$creates, ipam: {driver: heddle$ipam}"
		for host in a b; do
			run compose "$host" shop up --detach
			[[ $status -ne 0 && $output == *'`external: true`'* ]] || fail "$output"
			[[ $(docker "$host" network ls) != *shop_back* ]]
		done
	done

	# Compose can have created the container although the network was refused, and would start it with the old network's name.
	write_stack 'name: back, external: true'
	for host in a b; do compose "$host" shop up --detach --force-recreate; done
	wait_for docker_pings b shop-web-1 "$(docker_ip a shop-web-1 back)"
}

# bats test_tags=slow
@test "the host reaches a Docker container at once at an overlay's address that another has had" {
	need_dockerd
	neighbour() { on_host a ip neighbour show 10.70.0.9; }
	local old
	cluster_start a
	docker_host a
	heddle a network create --scope swarm --subnet 10.70.0.0/24 web
	wait_for docker_has a web
	run_on a stays web
	run_on a first web --ip 10.70.0.9 --mac-address 02:00:00:00:00:01
	host_reaches a 10.70.0.9
	docker a rm -f first
	old=$(neighbour)
	[[ $old == *02:00:00:00:00:01* ]] || fail "$old"

	run_on a second web --ip 10.70.0.9
	[[ $(neighbour) != *02:00:00:00:00:01* ]] || fail "$(neighbour)"
	host_reaches a 10.70.0.9
}
