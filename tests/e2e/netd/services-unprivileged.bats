#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# services-unprivileged - a service on a host that is an unprivileged container
#
# covers: lib/firewall/nft/nft-probe.* lib/kernel/missing-features.* netd/plane/services/ruleset.c

# shellcheck disable=SC2016,SC2034,SC2154 # scripts for other shells; variables of bats and tests/lib
load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

says_hello() { [[ $("${@:2}" socat -u "TCP:$1:8080,connect-timeout=2" -) == hello ]]; }

@test "without payload writes a service's port serves the host's own tasks, and service create and doctor name the limit" {
	unshare --user --map-root-user --net true || skip 'no user namespaces'
	! unshare --user --map-root-user --net nft 'add table ip t; add chain ip t c; add rule ip t c ip saddr set 192.0.2.1' 2>/dev/null ||
		skip 'this kernel allows payload writes in user namespaces'
	unprivileged_host_start a
	host_start outside
	cluster_found a
	heddle a network create --scope swarm web
	network_everywhere web a
	container_attach a task --network web --alias shop
	container_attach a client --network web
	container_serve a task 'SYSTEM:echo hello'
	run heddle a service create --network web -p 8080:80 shop
	[[ $status -eq 0 && $output == *'warning: '*'unprivileged container'*'only its own tasks'* ]]
	wait_for says_hello 10.99.0.1 on_host outside
	says_hello 10.99.0.1 on_host a
	says_hello 127.0.0.1 on_host a
	says_hello 10.99.0.1 in_container a client
	heddle a doctor --json | jq_true 'map(select(.finding | test("only its own tasks|not balanced")).severity) == ["note"]'
}
