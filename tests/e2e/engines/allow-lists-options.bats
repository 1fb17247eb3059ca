#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs; bats sets some variables
#
# allow-lists-options - lists as options of Docker's and Podman's networks
#
# covers: cli/doctor/network-options.c host/networks/netavark.* libexec/docker-driver/dns-lookup.c

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

@test "Docker: a list on a network of another driver is an error in doctor" {
	need_dockerd
	host_start a
	docker_host a
	docker a network create --subnet 10.7.1.0/24 -o allow-egress=none sandbox
	docker a network create --subnet 10.7.2.0/24 -o allow-ingress=all open
	run heddle a doctor --json
	((status == 1))
	jq_true '[.[] | select(.finding | contains("enforces no list"))]
		| length == 1 and .[0].severity == "error" and (.[0].finding | test("sandbox .*bridge ignores the option allow-egress"))' <<<"$output"
	docker a network rm sandbox
	docker a network create --driver heddle --subnet 10.7.1.0/24 -o allow-egress=none sandbox
	[[ $(heddle a doctor) != *'enforces no list'* ]]
}

@test "Podman: a network with only dev= and dns binds its queries, also after a change of its list" {
	need_podman5
	host_start a
	name_server a 127.0.0.8 8
	podman5_host a
	podman5 a network create --driver heddle --subnet 10.7.1.0/24 --dns 127.0.0.8 -o allow-egress=dev=wg0,dns tunnelled
	podman5 a run --detach --name app --network tunnelled bb
	ask() { nsenter --target "$(podman5 a inspect -f '{{.State.Pid}}' app)" --net "$PY_DIR/dns.py" lookup a.example A; }
	[[ $(ask) == SERVFAIL ]]
	heddle a network update --allow-egress-add lan tunnelled
	[[ $(ask) == 'NOERROR 192.0.2.8' ]]
	heddle a network update --allow-egress-rm lan tunnelled
	[[ $(ask) == SERVFAIL ]]
}

@test "Docker: a container resolves its own alias from its start, although Docker's resolver is not asked" {
	local option i
	need_dockerd
	host_start a
	name_server a 127.0.0.8 8:3
	docker_host a
	for option in allow-egress=api.example:80 dns-servers=127.0.0.8; do
		docker a network create --driver heddle --subnet 10.7.1.0/24 -o "$option" sandbox
		for i in 1 2 3; do
			docker a run --rm --network sandbox --network-alias "app$i" bb /bin/busybox ping -c 1 "app$i"
		done
		docker a network rm sandbox
	done
}
