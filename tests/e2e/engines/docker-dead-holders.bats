#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-dead-holders - a starting container gets the address and the ports of one that has ended without the driver's knowledge
#
# No watcher runs here: at a start of dockerd it comes too late.
#
# covers: drivers/docker/{dead-holders,endpoint-teardown}.* host/attachments/sandbox-endpoints.*

# shellcheck disable=SC2016,SC2154 # scripts for another shell; set by the library
load ../../lib/cluster
load ../../lib/engine

setup() {
	need_dockerd
	hosts_setup
}
teardown() { docker_teardown; hosts_teardown; }

start_docker_without_watcher() {
	daemon_start a driver "$PLUGINS/heddle-docker"
	wait_for socket_listens a /run/docker/plugins/heddle.sock
	dockerd_host a
}

is_running() { docker_get a "/containers/$1/json" | jq_true .State.Running; }
has_sandbox_in_result() { on_host a sh -c 'grep -qs "\"inside\"" /var/lib/cni/results/*"$0"*' "$(docker_ip a "$1" "$2" EndpointID)"; }
n_records() { on_host a find /run/heddle/docker -type f ! -name '*.*' | wc -l; }

# crash_dockerd CONTAINER…: they end while it is down
crash_dockerd() {
	local name
	track "$@"
	dockerd_kill a
	for name; do kill -KILL "${PLACE_PIDS[$name]}"; done
	dockerd_start a
}

# create_endpoint NETWORK-ID ID ADDRESS, join_endpoint NETWORK-ID ID SANDBOX: as dockerd calls the driver
endpoint_request() { echo "{\"NetworkID\": \"$1\", \"EndpointID\": \"$2\", \"Interface\": {\"Address\": \"$3/24\"}}"; }
create_endpoint() { driver_call a NetworkDriver.CreateEndpoint "$(endpoint_request "$@")" | jq_true 'has("Err") | not'; }
create_is_refused() { driver_refused a NetworkDriver.CreateEndpoint "$(endpoint_request "$@")" 'Address already in use'; }
join_endpoint() {
	driver_call a NetworkDriver.Join "{\"NetworkID\": \"$1\", \"EndpointID\": \"$2\", \"SandboxKey\": \"$3\"}" | jq_true .InterfaceName
}
has_endpoint() { on_host a test -e "/run/heddle/docker/$1"; }
network_id() { docker_get a "/networks/$1" | jq -r .Id; }

@test "after a crash of dockerd, a container comes back with another's addresses in both families, and with its own port" {
	host_start a b
	start_docker_without_watcher
	network_new a shop --subnet 10.61.1.0/24 --ipv6 --subnet fd61:1::/64
	run_on a job shop
	run_on a web shop --restart always -p 8080:80
	wait_for has_sandbox_in_result web shop
	track web
	listen web 81	# that keeps its namespace, and so its interface

	crash_dockerd job web
	wait_for 20 is_running web
	track web
	listen web 80
	wait_for connects a 10.61.1.2 80
	wait_for connects a fd61:1::2 80
	wait_for connects b "$(host_ip a)" 8080
	[[ $(n_records) == 1 ]]
}

# bats test_tags=slow
@test "so does one with a free address, whose port heddle allocates" {
	host_start a b
	start_docker_without_watcher
	network_new a direct --subnet 10.61.2.0/24 -o ports=heddle
	run_on a first direct
	run_on a web direct --restart always -p 8080:80
	docker a rm --force first
	wait_for has_sandbox_in_result web direct
	track web
	listen web 81	# once the namespace and its veth are gone, the plugin takes the port without the driver's help

	crash_dockerd web
	wait_for 20 is_running web
	track web
	listen web 80
	wait_for connects b "$(host_ip a)" 8080
	[[ $(n_records) == 1 ]]
	fails_with 'port 8080/tcp of the host is taken by' run_on a rival direct -p 8080:80
	connects b "$(host_ip a)" 8080
}

# bats test_tags=slow
@test "so do those of a cluster network with Docker's IPAM, whether or not their old interface still exists" {
	cluster_start a
	start_docker_without_watcher
	network_new a shop --subnet 10.61.1.0/24 -o scope=swarm -o network=shop
	run_on a one shop --restart always
	run_on a two shop --restart always
	wait_for has_sandbox_in_result one shop
	wait_for has_sandbox_in_result two shop
	track one two
	listen one 80	# that keeps its namespace
	at two ip link delete eth0
	crash_dockerd one two
	wait_for 20 is_running one
	wait_for 20 is_running two
	docker_pings a one "$(docker_ip a two shop)"
	[[ $(n_records) == 2 ]]
}

# bats test_tags=slow
@test "only a holder on the same Docker network whose sandbox is gone is removed" {
	local shop second sandboxes=/run/docker/exec/netns
	host_start a
	start_docker_without_watcher
	network_new a shop --subnet 10.61.1.0/24
	run_on a live shop --ip 10.61.1.10
	shop=$(network_id shop)
	second=$(printf 'f%.0s' {1..64})
	on_host a ln -s shop "/var/lib/heddle/docker/$second"

	create_is_refused "$shop" new-1 10.61.1.10
	docker_pings a live 10.61.1.1

	# Up to Docker 27, a starting container has no sandbox yet.
	create_endpoint "$second" starting 10.61.1.11
	join_endpoint "$second" starting $sandboxes/aaaaaaaaaaaa
	create_is_refused "$shop" new-2 10.61.1.11
	has_endpoint starting

	create_endpoint "$shop" not-joined 10.61.1.12
	create_endpoint "$shop" new-3 10.61.1.12
	has_endpoint not-joined

	# Docker 26 leaves an empty file.  Without dockerd's process, that may hide a mount in another mount namespace.
	create_endpoint "$shop" ended 10.61.1.13
	join_endpoint "$shop" ended $sandboxes/bbbbbbbbbbbb
	on_host a touch $sandboxes/bbbbbbbbbbbb
	on_host a mv /run/docker.pid /run/hidden.pid
	create_is_refused "$shop" new-4 10.61.1.13
	on_host a mv /run/hidden.pid /run/docker.pid
	create_endpoint "$shop" new-4 10.61.1.13
	not has_endpoint ended
}

# bats test_tags=slow
@test "without a machine ID, a lease from before a power cut is freed by its cached result" {
	host_start a
	on_host a mount --bind /dev/null /etc/machine-id
	start_docker_without_watcher
	network_new a shop --subnet 10.61.1.0/24
	run_on a web shop --restart always --ip 10.61.1.10
	wait_for has_sandbox_in_result web shop
	track web
	dockerd_kill a
	kill -KILL "${PLACE_PIDS[web]}"
	on_host a sh -ec 'rm -r /run/heddle/docker /run/cni; cd /proc/sys/kernel/random; cat uuid >/run/boot_id; mount --bind /run/boot_id boot_id'

	dockerd_start a
	wait_for 20 is_running web
	docker_pings a web 10.61.1.1
	[[ $(on_host a ls /var/lib/cni/results | wc -l) == 1 ]]
}
