#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Automatic subnets of overlays beside the hosts' name servers and routes.
#
# covers: netd/networks/{avoided-prefixes,network-methods}.c netd/cluster/vni-subnet-alloc.* netd/node/underlay-{lans.c,private.h}

# shellcheck disable=SC2154 # bats sets variables
load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# creates HOST NETWORK SUBNET: the network gets that subnet, and $output is what the command has printed
creates() {
	run heddle "$1" network create --scope swarm "$2"
	[[ $status == 0 && $(heddle "$1" network inspect "$2") == *"\"$3\""* ]] || fail "$output $(heddle "$1" network inspect "$2")"
}

@test "an automatic subnet avoids each host's name servers and routes, or else the network needs --subnet" {
	host_start a b
	netd_configure a 'default-pools = 10.64.0.0/21 size 24'
	on_host b sh -ec 'mkdir -p /run/systemd/resolve; echo nameserver 10.64.0.1 >/run/systemd/resolve/resolv.conf
		ip address add 10.64.1.7/32 dev eth0; ip route add 10.64.2.0/23 dev eth0 table 52'
	cluster_found a
	cluster_join b a
	settle a b
	# A create reports the host's prefixes at once.
	heddle b network create --scope swarm --subnet 10.20.0.0/24 given
	network_everywhere given a
	settle a b

	creates a first 10.64.4.0/24
	[[ $output != *warning* ]]

	on_host a ip route add 10.64.0.0/10 dev eth0
	fails_with 'choose a subnet with --subnet' heddle a network create --scope swarm second
	heddle a network create --scope swarm --subnet 10.21.0.0/24 second

	on_host a ip route delete 10.64.0.0/10
	creates a third 10.64.5.0/24
	[[ $output != *warning* ]]
}

@test "a node asks another for a better subnet than those that it is given" {
	host_start a b
	netd_configure a 'default-pools = 10.64.0.0/21 size 24'
	cluster_found a
	cluster_join b a
	settle a b
	for net in 10.64.0.0/24 10.64.2.0/23 10.64.4.0/22; do on_host b ip route add "$net" dev eth0; done
	creates b web 10.64.1.0/24
	[[ $output != *warning* ]]
}

@test "a network that is created right after the cluster avoids the host's name server" {
	host_start a
	on_host a sh -ec 'mkdir -p /run/systemd/resolve; echo nameserver 10.64.0.1 >/run/systemd/resolve/resolv.conf'
	netd_start a
	netd_run a init
	creates a web 10.64.1.0/24
}
