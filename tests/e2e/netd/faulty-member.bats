#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs; bats and tests/lib set variables
#
# Node b gossips values that no netd would choose.  Node a must not use them.
#
# covers: netd/networks/remote-addresses.c tests/lib/c/faulty-netd.c

load ../../lib/cluster
load service-clients

setup() {
	hosts_setup
	crowd_start
	host_start a b
	cluster_found a
	NETD=${PLUGINS%/*}/faulty-netd cluster_join b a
	settle a b
	services_network a b
	container a c1
}
teardown() { crowd_stop; hosts_teardown; }

# fault KIND VALUE: see faulty-netd.c.  An empty value ends the fault.
fault() { on_host b tee "/run/fault-$1" <<<"$2" >/dev/null; }

bridge_of_web() { network_inspect a web | jq -r .bridge; }
has_neighbour_entry() { on_host a ip neighbour show dev "$(bridge_of_web)" nud permanent | grep -q "^$1 "; }
is_reported_once() { [[ $(netd_log a | grep -c "node b has announced $1") == 1 ]]; }

@test "a member's VIP outside the network takes no address of the LAN, and is reported" {
	local lan=10.99.0.254 own
	on_underlay ip address replace $lan/24 dev u0
	own=$(network_inspect a web | jq -r '.own[0]')
	task b t1 shop
	netd_ask a status | jq_true '.cluster.liars == []'

	fault vip $lan
	heddle b service create --network web shop
	fault vip "$own"
	heddle b service create --network web t1
	settle a b
	# The same services' IPv6 VIPs are valid.
	asks_all b/t1 <<-END
		a c1 $(vip a shop 6) 80
		a c1 $(vip a t1 6) 80
	END
	[[ $(asked a - $lan 80) == refused && $(asked a c1 "$own" 80) == refused ]]
	names a <<-END
		c1 shop AAAA soon: NOERROR $(vip a shop 6)
		c1 shop A: NOERROR
	END
	is_reported_once 'an IP address'
	run heddle a doctor
	[[ $output == *"node b has announced an IP address that its network cannot assign"* ]]
}

@test "a member's task with an address of another host gets no connection, name or neighbour entry there" {
	local gateway address n=0
	gateway=$(network_inspect a web | jq -r '.subnets[0].gateway')
	crowd serve a/host "$(place a)" 80
	heddle a service create --network web -p 8080:80 shop
	service_everywhere shop b
	task b good shop
	for address in 127.0.0.1 "$(host_ip a)" "$gateway"; do
		fault ip "$address"
		task b "t$((++n))" shop
		settle a b
		not has_neighbour_entry "$address"
	done
	has_neighbour_entry "$(container_address b good 4)"
	wait_for answered_by b/good b - "$(host_ip a)" 8080 tcp 30
	[[ $(asked a c1 "$(vip a shop)" 80 tcp 30) == b/good ]]
	names a <<<"c1 tasks.shop A soon times=2: NOERROR $(container_address b good 4)"
	is_reported_once 'an IP address'
}

@test "a member cannot take the gateway's MAC or the flood entry, nor make a service's revision wrap" {
	local mac n=0
	for mac in "$(on_host a ip -j link show dev "$(bridge_of_web)" | jq -r '.[0].address')" 00:00:00:00:00:00; do
		fault mac "$mac"
		container b "t$((++n))"
		settle a b
		on_host a bridge -j fdb show | jq_true --arg mac "$mac" 'any(.mac == $mac and (.ifname | startswith("hv-"))) | not'
	done
	is_reported_once 'a MAC address'

	heddle b service create --network web shop
	fault revision 4294967295
	netd_ask b service.update '{"name": "shop", "affinity": true}'
	settle a b
	netd_refused a service.update '{"name": "shop", "affinity": false}' 'has reached its last revision'
	heddle a service rm shop
	heddle a service create --network web shop
	netd_ask a service.update '{"name": "shop", "affinity": true}'
}

@test "removing a member's network that names another one's address space frees no address in use" {
	heddle b network create --scope swarm --subnet 10.30.0.0/24 db
	fault space same
	heddle b network create --scope swarm --subnet 10.31.0.0/24 twin
	settle a b
	container_attach a d1 --network db
	heddle b network rm twin
	settle a b
	container_attach a d2 --network db
	container_attach a d3 --network db
	[[ $(for c in d1 d2 d3; do container_address a $c 4; done | sort -u | wc -l) == 3 ]]
}
