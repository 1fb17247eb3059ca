#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Docker's containers while netd is stopped, or another host is dead.
#
# covers: drivers/docker/{netd-wait.*,dns-lookup.c} cli/doctor/failed-starts.*

# shellcheck disable=SC2154 # bats sets output
load ../../lib/cluster
load ../../lib/engine

setup() { need_dockerd; hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

# state_is NAME FILTER: of the container's State
state_is() { docker_get a "/containers/$1/json" | jq_true ".State | $2" >/dev/null; }
driver_waits() { grep -q 'waiting for netd' "$BATS_TEST_TMPDIR/driver-a.log"; }
crash() { kill -KILL "$(docker_get a "/containers/$1/json" | jq .State.Pid)"; }

@test "a container that restarts while netd is away waits for it, and doctor names one that has waited in vain" {
	cluster_start a
	docker_host a
	heddle a network create --scope swarm web
	wait_for docker_has a web
	run_on a database web --restart always

	netd_stop a
	crash database
	wait_for driver_waits
	[[ $(driver_call a IpamDriver.GetCapabilities) == *RequiresMACAddress* ]]
	netd_start a
	wait_for state_is database '.Running and (.Restarting | not) and .Error == ""'

	docker a create --name no-policy --network web bb
	netd_stop a
	crash database
	not docker a start no-policy
	wait_for state_is database '.Status == "exited" and .Error != ""'
	netd_start a
	run heddle a cluster status
	[[ $output == *'the container database is stopped despite its restart policy always'*'netd does not answer'* ]]
	[[ $output != *no-policy* ]]
	run heddle a doctor
	[[ $status -eq 1 && $output == *'docker start database'* ]]
	state_is database '.Status == "exited"'
	docker a start database
	[[ $(heddle a cluster status) != *database* ]]

	# What a refused `docker run` leaves behind is no outage.
	not docker a run --detach --name leftover --restart always --network web --ip "$(docker_ip a database web)" bb
	run heddle a doctor --json
	jq_true 'map(select(.finding | contains("leftover")) | .severity) == ["note"]' <<<"$output"

	# After a prune, the network returns with another ID.
	docker a rm leftover no-policy
	docker a stop --time 0 database
	docker a network prune --force
	wait_for docker_has a web
	not docker a start database
	run heddle a doctor
	[[ $status -eq 1 && $output == *'container database is stopped'*--force-recreate* ]]
}

# bats test_tags=slow
@test "a Docker container gets NXDOMAIN for a dead host's name, unless one of Docker's networks has it" {
	answer_is() { [[ $(lookup app "$1") == "$2" ]]; }
	cluster_start a b
	stub_resolver a
	docker_host a
	heddle a network create --scope swarm web
	network_everywhere web b
	wait_for docker_has a web
	container_attach b primary --network web --alias cache
	run_tracked app web
	wait_for resolves app primary "$(container_address b primary 4)"

	host_stop b
	wait_for answer_is primary NXDOMAIN
	wait_for resolves app outside 192.0.2.7
	docker a network create own
	docker a network connect own app
	run_on a cache own
	wait_for resolves app cache "$(docker_ip a cache own)"
}
