#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# netd-foreign-route - a VPN's route that takes an overlay's subnet
# covers: netd/plane/netlink-monitor.*

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

routes_to_bridge() { [[ $(on_host a ip route get 10.20.0.9) == *' dev hb-'* ]]; }

@test "netd notices a route that is added to the table of an existing rule" {
	cluster_start a
	on_host a sh -ec 'ip link add vpn0 up type veth peer name vpn1; ip link set vpn1 up; ip rule add priority 5270 lookup 52'
	heddle a network create --scope swarm --subnet 10.20.0.0/24 web
	container_attach a db --network name=web,ip=10.20.0.9
	settle a
	on_host a ip route add 10.0.0.0/8 dev vpn0 table 52
	wait_for routes_to_bridge
	[[ $(on_host a ip rule) == *'to 10.20.0.0/24 lookup main suppress_prefixlength 23 proto 104'* ]]
}
