#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs; bats sets some variables
#
# allow-lists-options - lists as options of Docker's and Podman's networks
#
# covers: cli/doctor/{docker-dns,network-options}.c host/networks/netavark.* drivers/docker/dns-lookup.c

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/engine
load ../../lib/allow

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

# lan_name_server: at 192.168.50.1 of allow_outside
lan_name_server() {
	host_background a ip netns exec far "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/lan" 192.168.50.1=5 >/dev/null 2>&1
	disown
	wait_for grep -qs ready "$BATS_TEST_TMPDIR/lan"
}

# bats test_tags=slow
@test "Docker: lan=NAME opens a server on the LAN, but no container of Docker's own networks" {
	local name
	need_dockerd
	host_start a
	allow_outside
	stub_resolver a
	track_namespace far a far
	listen far 443
	docker_host a
	docker a network create --subnet 10.7.2.0/24 plain
	run_tracked stranger plain --ip 10.7.2.2 -p 8443:443
	listen stranger 443
	network_new a web "${WEB_SUBNETS[@]}" -o allow-egress=lan=ip-192-168-50-1.example:443,lan=ip-10-7-2-2.example
	run_tracked app web
	not connects app 192.168.50.1 443
	for name in 192.168.50.1 10.7.2.2; do wait_for resolves app "ip-${name//./-}.example" $name; done
	wait_for connects app 192.168.50.1 443
	wait_for connects a 10.7.2.2 443
	not connects app 10.7.2.2 443
}

# bats test_tags=slow
@test "Docker: doctor and why name a container whose --dns server the list refuses, and their command helps" {
	local fix='heddle network update --allow-egress-add 192.168.50.1:53/udp web'
	need_dockerd
	host_start a
	allow_outside
	lan_name_server
	docker_host a
	network_new a web -o allow-egress=internet
	run_tracked app web --dns 192.168.50.1
	run_on a public web --dns 203.0.113.1
	run heddle a doctor --json
	jq_true --arg fix "$fix" '[.[] | select(.check == "docker-dns")]
		| length == 1 and .[0].severity == "note" and .[0].fix == $fix and (.[0].finding | test("container app .* 192.168.50.1"))' <<<"$output"
	run -1 heddle a why app a.example:443
	[[ $output == *'refuses the queries of app to its name server 192.168.50.1'*"$fix"* ]] || fail "$output"
	with_heddle sh -c "$fix"
	wait_for resolves app a.example 192.0.2.5
	[[ $(heddle a doctor) != *'refuses the queries'* ]]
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

# bats test_tags=slow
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
