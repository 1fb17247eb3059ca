#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-disconnect - a running container that leaves networks keeps its statistics and its interfaces' names
#
# covers: drivers/docker/{placeholder-link,sandbox-process}.*

# shellcheck disable=SC2016,SC2154 # jq programs; set by the library
load ../../lib/cluster
load ../../lib/engine

setup() {
	need_dockerd
	hosts_setup
	host_start a b
	docker_host a
	network_new a main
}
teardown() { docker_teardown; hosts_teardown; }

sandbox_of() { docker_get a "/containers/$1/json" | jq -r .NetworkSettings.SandboxKey; }

# The driver learns the container's PID after dockerd has answered the start or the connect.
is_known() { on_host a jq -e .init "/run/heddle/docker-sandboxes/$(basename "$(sandbox_of "$1")")" >/dev/null; }

# has_interfaces CONTAINER NAMES: in its namespace, and in dockerd's statistics
has_interfaces() {
	[[ $(in_docker a "$1" ip -j link | jq -r 'map(.ifname | select(test("^eth"))) | sort | join(" ")') == "$2" ]]
	docker_get a "/containers/$1/stats?stream=false&one-shot=true" |
		jq_true --arg names "$2" '(.networks // {} | keys | join(" ")) == $names and (.read | test("^2"))'
}

has_no_placeholder() { [[ $(on_host a ip -o link) != *': h'[dl]* ]]; }

@test "after a disconnect from a bridge or a macvlan, statistics work and the name is free" {
	network_new a shop
	docker a network create -d heddle -o parent=eth0 --subnet 10.99.0.0/24 --ip-range 10.99.0.192/28 lan
	run_on a proxy main
	wait_for is_known proxy
	for network in shop lan; do
		docker a network connect $network proxy
		has_interfaces proxy 'eth0 eth1'
		docker a network disconnect $network proxy
		has_interfaces proxy eth0
		has_no_placeholder
	done
}

# bats test_tags=slow
@test "a container with a published port leaves its only network, and has eth0 and its port again when it returns" {
	run_on a web main -p 8080:80
	track web
	listen web 80
	wait_for is_known web
	docker a network disconnect main web
	has_interfaces web ''
	has_no_placeholder
	docker a network connect main web
	has_interfaces web 'eth0 eth1'
	wait_for connects b "$(host_ip a)" 8080
}

@test "statistics also survive a disconnect before the driver has learnt the container's PID" {
	local state
	run_on a web main
	wait_for is_known web
	state=/run/heddle/docker-sandboxes/$(basename "$(sandbox_of web)")
	driver_end a
	on_host a sh -c 'jq "del(.init)" "$0" >/run/state && mv /run/state "$0"' "$state"
	host_background a "$PLUGINS/heddle-docker"
	wait_for socket_listens a /run/docker/plugins/heddle.sock
	docker a network disconnect main web
	has_interfaces web ''
}

# marks_events WORD: cause an event, and see whether the monitor has printed it
marks_events() { on_host a ip link add "$1$RANDOM" type bridge && grep -q ": $1" "$BATS_TEST_TMPDIR/links-a.log"; }

# bats test_tags=slow
@test "a Join after Leave works, and a stopped container gets no placeholder" {
	local request
	run_on a web main
	wait_for is_known web
	request=$(docker_get a /containers/web/json | jq -c '.NetworkSettings | {SandboxKey} + (.Networks.main | {NetworkID, EndpointID})')
	driver_call a NetworkDriver.Leave "$request"
	[[ $(on_host a ip -o link | grep ': hl') == *'state DOWN'* ]]
	driver_call a NetworkDriver.Join "$request" | jq_true .InterfaceName.SrcName
	[[ $(on_host a ip -o link) != *': hl'* ]]

	run_on a job main
	wait_for is_known job
	daemon_start a links ip monitor link
	wait_for marks_events first
	docker a kill job
	docker a wait job
	wait_for marks_events last
	not grep ': hl' "$BATS_TEST_TMPDIR/links-a.log"
}
