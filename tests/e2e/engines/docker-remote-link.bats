#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Names of another host's containers for a Docker container: by --link, and in its first lookup
#
# covers: drivers/docker/dns-lookup.c

load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

answers_from() { [[ $(docker a exec client busybox ping -c 1 -W 5 "$1") == *"bytes from $2:"* ]]; }

@test "the alias of a link leads to another host's container, and hides a container of that name" {
	local name
	need_dockerd
	cluster_start a b
	heddle a network create --driver overlay --subnet 10.71.0.0/24 back
	network_everywhere back a b
	container_attach b far --network back --ip 10.71.0.8
	container_attach b cache --network back --ip 10.71.0.9
	docker_host a
	wait_for 60 docker_has a back
	docker a run --detach --name client --network back --link far:db --link far:cache bb sleep 600
	for name in far db cache; do wait_for answers_from $name 10.71.0.8; done
}

@test "a new container's first lookup of an alias lists the containers of both hosts" {
	local answer
	need_dockerd
	cluster_start a b
	heddle a network create --driver overlay --subnet 10.71.0.0/24 ring
	network_everywhere ring a b
	container_attach b far --network ring --ip 10.71.0.8 --alias seeds
	docker_host a
	wait_for 60 docker_has a ring
	docker a run --detach --name client --network ring --network-alias seeds bb sleep 600
	wait_for answers_from far 10.71.0.8
	for _ in 1 2 3; do
		answer=$(docker a run --rm --network ring bb busybox nslookup -type=a seeds.)
		[[ $(grep -c '^Name' <<<"$answer") == 2 ]] || fail "$answer"
	done
}
