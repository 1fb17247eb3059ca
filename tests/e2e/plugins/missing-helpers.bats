#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# missing-helpers - ADD without a program that the plugin starts warns, and fails only if a restriction would be lost
#
# firewalld.bats has the same for heddle-firewalld.
#
# covers: plugins/chained/dnsname.c lib/firewall/ports/port-relay-process.* plugins/common/bridge-lists.c lib/firewall/lists/allow-logger.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell; set by capture
load ../../lib/cni
load ../../lib/names

setup() {
	lab_setup
	netns_add c1 c2
	names_setup
	outside_add
	BUILT=$PLUGINS PLUGINS=$BATS_TEST_TMPDIR/plugins
	mkdir "$PLUGINS"
	cp "$BUILT"/{bridge,host-local,dnsname} "$PLUGINS"
}
teardown() {
	names_stop "$(networks_of "${HOST_PIDS[a]}")"
	lab_teardown
}

# add CONTAINER FILTER: bridge's ADD, with the chained plugins built in
add() { cni ADD bridge "$(conf parts "$2")" "$1" "$1" eth0; }

# warns_of PROGRAM FILTER: ADD of c1 succeeds, and says what to install
warns_of() {
	add c1 "$2"
	assert_ok
	[[ $errout == *"$PLUGINS/$1 is missing: "*'install it in the CNI plugin directory' ]] || fail "it should warn of $1"
}

# is_fixed_by PROGRAM FILTER: with the program, ADD of c2 does not warn
is_fixed_by() {
	cp "$BUILT/$1" "$PLUGINS"
	add c2 "$2"
	assert_ok
	[[ -z $errout ]] || fail "it should not warn"
}

@test "without heddle-ports, a published port works by DNAT" {
	warns_of heddle-ports '.runtimeConfig.portMappings = [{hostPort: 8080, containerPort: 80}]'
	background c1 socat TCP-LISTEN:80 'SYSTEM:echo hello'
	wait_for_server tcp 80 in_ns c1
	[[ $(read_from outside TCP:203.0.113.1:8080) == hello ]]
	is_fixed_by heddle-ports '.runtimeConfig.portMappings = [{hostPort: 8081, containerPort: 80}]'
}

@test "without heddle-log, an allow-list still applies" {
	local list='.firewall.egress = [{to: "network"}, {cidr: "203.0.113.2/32"}]'
	in_ns outside ip address add 203.0.113.3/24 dev eth0
	warns_of heddle-log "$list"
	reaches c1 203.0.113.2
	cannot_reach c1 203.0.113.3
	is_fixed_by heddle-log "$list"
}

@test "without heddle-fastpath, traffic takes the usual path" {
	warns_of heddle-fastpath '.firewall.fastpath = true'
	reaches c1 203.0.113.2
}

@test "without heddle-names, a container starts with the engine's DNS servers" {
	local key
	for key in '.names = "lab"' '.dnsname = {domainName: "lab"}'; do
		warns_of heddle-names "$key"
		assert_json '.dns.nameservers == null'
		reaches c1 203.0.113.2
		cni DEL bridge "$(conf parts "$key")" c1 c1 eth0
		assert_silent
	done
	is_fixed_by heddle-names "$key"
	assert_json '.dns.nameservers | length > 0'
}

@test "without heddle-names, ADD fails and leaves nothing if the config restricts DNS" {
	local filter
	for filter in '.names = "lab" | .dnsServers = ["203.0.113.2"]' '.dnsname = {dnsServers: ["203.0.113.2"]}' \
		{'.names = "lab"','.dnsname = {}'}' | .firewall.egress = [{to: "example.org"}]'; do
		add c1 "$filter"
		assert_fails "$PLUGINS/heddle-names is missing"
		assert_no_leases
		[[ $(host_links) == wan0 ]]
	done
}
