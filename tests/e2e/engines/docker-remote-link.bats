#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Docker's --link to a container of another host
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
