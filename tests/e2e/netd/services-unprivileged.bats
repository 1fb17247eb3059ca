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

# unprivileged_host_start NAME: as host_start, for the first host, in a user namespace with the IDs up to 65535
unprivileged_host_start() {
	local pid map
	read -r pid < <(exec unshare --user --net --mount sh -c "echo \$\$; exec sleep $HOLD_SECONDS >/dev/null 2>&1" 3>&- 4>&-)
	for map in uid_map gid_map; do echo '0 0 65536' >"/proc/$pid/$map"; done
	HOST_PIDS[$1]=$pid HOST_ENTER[$1]='--user --' HOSTS_MADE=1
	on_host "$1" sh -ec 'ip link set lo up
		for dir in /run /var/lib /etc/cni /etc/netns; do mkdir -p $dir && mount -t tmpfs tmpfs $dir; done
		echo 10.99.0.1 >/run/ip'
	on_underlay ip link add "$1-eth0" master u0 up type veth peer name eth0 netns "$pid"
	on_host "$1" ip link set eth0 up
	on_host "$1" ip address add 10.99.0.1/24 dev eth0
}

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
