#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# host_binding_ipv4 in dockerd's default-network-opts holds on heddle's networks.  Host a runs dockerd; host b is a machine outside.
#
# covers: drivers/docker/host-binding.* lib/base/dockerd-process.*

# shellcheck disable=SC2154 # set by the library
load ../../lib/cluster
load ../../lib/engine

setup() { need_dockerd; hosts_setup; host_start a b; }
teardown() { docker_teardown; hosts_teardown; }

HOST=10.99.0.1
BINDING=com.docker.network.bridge.host_binding_ipv4

serve() { run_tracked "$@" --stop-signal KILL && listen "$1" 80; }
is_only_local() { wait_for connects a 127.0.0.1 "$1" && [[ $(connect_briefly b $HOST "$1") == nothing ]]; }

@test "a default address that is set after docker_gwbridge exists keeps ports local, unless they have their own" {
	docker_host a
	network_new a plain
	network_new a direct -o ports=heddle
	docker a network create -d heddle -o $BINDING=$HOST open
	docker a run --rm --network plain -p 80 bb true
	dockerd_stop a
	on_host a tee /run/daemon.json <<<"{\"default-network-opts\": {\"bridge\": {\"$BINDING\": \"127.0.0.1\"}}}"
	dockerd_start a --config-file /run/daemon.json

	serve plain plain -p 8001:80
	is_only_local 8001
	[[ $(docker a port plain 80) == *:8001* ]]
	serve direct direct -p 8002:80
	is_only_local 8002
	serve mixed plain -p 8003:80 -p 0.0.0.0:8004:80
	is_only_local 8003
	wait_for connects b $HOST 8004
	serve open open -p 8005:80
	wait_for connects b $HOST 8005

	serve six plain -p '[::1]:8006:80' -p 8007:80
	is_only_local 8007
}

@test "the flag counts too, and a docker_gwbridge with an earlier default does not" {
	docker_host a --default-network-opt "bridge=$BINDING=$HOST"
	network_new a plain
	serve six plain -p '[::1]:8001:80' -p 8002:80
	wait_for connects b $HOST 8002
	docker a rm --force six
	dockerd_stop a
	dockerd_start a --default-network-opt "bridge=$BINDING=127.0.0.1" --default-network-opt bridge=com.docker.network.driver.mtu=1400

	serve plain plain -p 8003:80
	is_only_local 8003
}
