#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# allow-log-engines - heddle network log with Docker, which names a container only after its start
#
# covers: cli/network-log.* lib/firewall/lists/allow-log.* libexec/docker-driver/inspect-after-join.c

load ../../lib/cluster
load ../../lib/engine
load ../../lib/allow

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

refused_containers() { heddle a network log --json web | jq -r 'select(.Type == "connection") | "\(.Container) \(.Address)"' | xargs; }
has_named() { [[ $(refused_containers) == "$*" ]]; }

@test "Docker: a refusal keeps its container when the next one has the address, and when the network is gone" {
	need_dockerd
	host_start a
	allow_outside
	docker_host a
	network_new a web "${WEB_SUBNETS[@]}" -o allow-egress=none
	docker a run --detach --name guilty --network web --ip 10.60.0.2 --ip6 fd60::2 bb sh -c 'nc 203.0.113.1 443; exec sleep 1000'
	wait_for has_named guilty 203.0.113.1
	docker a rm --force guilty
	run_on a innocent web --ip 10.60.0.2 --ip6 fd60::2
	not docker a exec innocent nc 2001:db8:f::1 443
	wait_for has_named guilty 203.0.113.1 innocent 2001:db8:f::1
	heddle a network inspect web | jq_true '[.[0].AllowLists.Refused[].Container] == ["guilty", "innocent"]'
	docker a rm --force innocent
	docker a network rm web
	has_named guilty 203.0.113.1 innocent 2001:db8:f::1
}
