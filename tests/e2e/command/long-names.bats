#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Names that do not fit into an owner tag decide nothing by their beginning
#
# covers: lib/cni/{attach-record,owner-tag}.* lib/firewall/ports/port-failover.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	netns_add one two
	outside_add
	in_ns outside ip route add 10.60.0.0/24 via 203.0.113.1
}
teardown() { lab_teardown; }

letters() { printf "%$1s" '' | tr ' ' n; }
elements() { in_ns host nft list set inet heddle "$1" | grep -c 'h1:' || :; }
has_one_veth() { [[ $(in_ns host ip -brief link | grep -c '^hv') == 1 ]]; }

@test "a container whose name begins like another's does not get its port" {
	local network name=customer-portal-production-worker
	for network in "$(letters 45)" "$(letters 100)"; do
		heddle_ok network create "$network"
		heddle_ok attach --name $name-01 --network "$network" -p 8080:80 "$(netns_path one)"
		heddle_refused 8080 attach --name $name-02 --network "$network" -p 8080:80 "$(netns_path two)"
		heddle_ok detach $name-01
	done
}

@test "two networks of one container with a long name still share its port" {
	local name=customer-portal-production-worker-01 network ports='{"portMappings":[{"hostPort":8080,"containerPort":80}]}' i=0
	for network in "$(letters 45)" "$(letters 100)"; do
		heddle_ok network create "$network"
		cni ADD bridge "$(jq -c --argjson ports "$ports" '.plugins[0] + {name, cniVersion, runtimeConfig: $ports}' \
			"$CNI_CONF_DIR"/*-"$network".conflist)" $name one eth$((i++))
		assert_ok
	done
	[[ $(in_ns host nft list map inet heddle spare4) == *8080* ]]
}

@test "gc keeps the isolation of a network with a long name, and still removes its dead containers" {
	local length network
	for length in 75 76 77 128; do
		network=$(letters $length)
		heddle_ok network create --subnet 10.60.0.0/24 "$network"
		heddle_attach one "$network" --ip 10.60.0.2
		heddle_attach two "$network" -p 8080:80
		netns_del two
		wait_for has_one_veth
		heddle_ok gc
		[[ $(elements shut) == 1 && $(elements admitted4) == 1 ]] || fail "$length: $(in_ns host nft list ruleset | grep h1:)"
		not has_published_port
		cannot_reach outside 10.60.0.2
		heddle_ok detach one
		[[ $(elements shut) == 0 ]]
		heddle_ok network rm "$network"
		netns_add two
	done
}
