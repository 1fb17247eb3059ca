#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154,SC2034 # variables of bats and the libraries
#
# wildcard-aliases - aliases such as *.example.com with Docker, Compose and Podman, and doctor's notes.  names_test.c has all rules of precedence.
#
# covers: lib/names/{wildcard-alias,responder}.* drivers/docker/dns-lookup.c cli/doctor/wildcard-aliases.c

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/engine
load compose

setup() { hosts_setup; }
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

UPSTREAM=192.0.2.7 # the answer of the host's name server to all names

@test "Docker and Compose: a wildcard yields to names on later networks, also on Docker's own" {
	need_dockerd
	need_compose
	host_start a
	stub_resolver a
	docker_host a
	cat >"$BATS_TEST_TMPDIR/stack.yaml" <<-END
		services:
		  proxy: {image: bb, container_name: proxy, networks: {front: {ipv4_address: 10.7.1.9, aliases: ["*.Example.com", "*.test", "*.lan"]}}}
		  nas: {image: bb, networks: {lan: {ipv4_address: 10.7.3.9, aliases: [nas.example.com]}}}
		  app: {image: bb, container_name: app, networks: [front, later, lan]}
		networks:
		  front: {name: front, driver: heddle, ipam: {config: [subnet: 10.7.1.0/24]}}
		  later: {name: later, driver: heddle, ipam: {config: [subnet: 10.7.2.0/24]}}
		  lan: {name: lan, ipam: {config: [subnet: 10.7.3.0/24]}}
	END
	compose a stack up --detach
	track proxy app
	wait_for resolves app a.example.com 10.7.1.9
	run_on a api later --ip 10.7.2.9 --network-alias api.example.com --network-alias '*.api.example.com' --network-alias '*.test'
	resolves app api.example.com 10.7.2.9
	resolves app v1.api.example.com 10.7.2.9
	resolves app a.test 10.7.1.9
	wait_for resolves app nas.example.com 10.7.3.9
	resolves app nas.lan 10.7.3.9
	resolves app example.com $UPSTREAM
	resolves proxy backend.example.com $UPSTREAM
	[[ $(lookup app x.y.example.com A tcp) == 'NOERROR 10.7.1.9' && $(lookup app x.y.example.com AAAA) == NOERROR ]]
	not grep x.y.example.com "$BATS_TEST_TMPDIR/dns-a"
	lookup app _acme-challenge.example.com TXT tcp
	grep _acme-challenge "$BATS_TEST_TMPDIR/dns-a"

	docker a kill proxy
	wait_for resolves app a.example.com $UPSTREAM
	resolves app a.test 10.7.2.9
}

@test "Podman: a wildcard answers, also under an egress list, which forwards no query for it" {
	need_podman5
	host_start a
	podman5_host a
	podman5_install_driver a
	name_server a 127.0.0.1 7
	podman5 a network create --driver heddle --subnet 10.7.1.0/24 -o allow-egress=listed.example.com:443 front
	podman5 a run --detach --network front --ip 10.7.1.9 --network-alias '*.example.com' bb
	podman5 a run --detach --name app --network front bb
	podman5 a exec app /bin/busybox nslookup -type=a www.example.com. | grep -qx 'Address: 10.7.1.9'
	PLACE_PIDS[app]=$(podman5 a inspect -f '{{.State.Pid}}' app)
	[[ $(at app "$PY_DIR/dns.py" lookup listed.example.com A) == 'NOERROR 10.7.1.9' ]]
	[[ $(at app "$PY_DIR/dns.py" lookup secret.example.com TXT) == NOERROR ]]
	not grep example.com "$BATS_TEST_TMPDIR/dns-a"
}

@test "a wildcard adds no rule or route; why names it; doctor notes those without effect, and one that covers the search domain" {
	local before
	print_kernel_state() { on_host a sh -c 'nft --stateless list ruleset; ip rule; ip -4 route show table all' | sort; }
	host_start a
	stub_resolver a
	heddle a network create --subnet 10.7.1.0/24 home
	container_attach a app --network home --resolv-conf
	container_attach a proxy --network home --ip 10.7.1.9 --mac-address 02:00:00:00:00:09
	before=$(print_kernel_state)
	heddle a detach proxy
	heddle a attach --network home --ip 10.7.1.9 --mac-address 02:00:00:00:00:09 --alias '*.example.com' proxy
	diff <(echo "$before") <(print_kernel_state)
	run heddle a why --verbose app www.example.com:80
	[[ $output == *'10.7.1.9 has the wildcard alias *.example.com'* ]]

	container_attach a wide --network home --alias '*.com' --alias '*.home' --alias '*.apps.office.example.com'
	on_host a sh -c 'echo search Office.example.com. >>/run/resolv'
	run -0 heddle a doctor
	[[ $output == *'*.com of container wide on network home has no effect'* ]]
	[[ $output == *'*.home of container wide on network home has no effect: names that end in .home'* ]]
	[[ $output == *"*.example.com of container proxy covers this host's search domain office.example.com"*'outside names that do not exist'* ]]
	[[ $output != *'alias *.apps'* ]]
}
