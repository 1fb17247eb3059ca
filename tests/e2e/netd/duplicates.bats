#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The same provisioning script on two hosts that have not heard of each other's networks and services
#
# covers: netd/{networks,services}/duplicates.*

load ../../lib/cluster
load service-clients

setup() { hosts_setup; }
teardown() { hosts_teardown; }

listed_are() { [[ $(netd_ask "$1" "$2.list" | jq -r '(.networks // .services)[] | select(.removed | not).name' | sort | xargs) == "$3" ]]; }

@test "unused duplicates of a network and of services go, and those with other settings stay" {
	local host
	services_start a b
	# Each host needs ranges of its own before the partition.
	heddle b network create --driver overlay first
	for host in a b; do heddle $host service create --network web "own-$host"; done
	cut a
	for host in a b; do
		heddle $host network create --driver overlay --label "by=$host" unlike
		heddle $host service create --network web --label "by=$host" unlike
		heddle $host network create --driver overlay back
		heddle $host service create --network back db
		heddle $host service create --network web -p 8080:80 shop
	done
	joined
	for host in a b; do
		wait_for 60 listed_are $host service 'db own-a own-b shop unlike unlike'
		wait_for 60 listed_are $host network 'back first unlike unlike web'
	done
	heddle a service rm db
	heddle a network rm back
	listed_are a network 'first unlike unlike web'
}

@test "a duplicate on the same network goes although it has tasks" {
	local host
	services_start a b
	for host in a b; do
		heddle $host service create --network web "own-$host"
		container_attach $host "task-$host" --network web:alias=shop
	done
	cut a
	for host in a b; do heddle $host service create --network web -p 8080:80 shop; done
	joined
	for host in a b; do wait_for 60 listed_are $host service 'own-a own-b shop'; done
	has_both_tasks() { [[ $(heddle b service ps --quiet shop | wc -l) == 2 ]]; }
	wait_for has_both_tasks
}
