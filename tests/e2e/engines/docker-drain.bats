#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# `heddle service drain` of a Docker container, whose endpoints have IDs of their own.
#
# covers: netd/networks/endpoint-methods.c

load ../../lib/cluster
load ../../lib/engine

setup() { need_dockerd; hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

# replicas_are COUNTS: the tasks that serve, of each service
replicas_are() { [[ $(heddle a service ls --format '{{.Replicas}}' | cut -d / -f 1 | paste -sd ' ') == "$1" ]]; }

@test "a container on two overlays is drained and undrained on both" {
	local network
	cluster_start a
	docker_host a
	for network in front back; do
		heddle a network create --driver overlay $network
		heddle a service create --network $network $network-api
		wait_for docker_has a $network
	done
	run_on a task name=front,alias=front-api --network name=back,alias=back-api
	wait_for replicas_are '1 1'
	heddle a service drain task
	wait_for replicas_are '0 0'
	heddle a service drain --off task
	wait_for replicas_are '1 1'
}
