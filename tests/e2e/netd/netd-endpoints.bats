#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# netd's methods for endpoints and packets, in states that other tests pass through too quickly
#
# covers: netd/networks/{address-usage,ipam,endpoint-methods,endpoints,dead-endpoint-reclaim,remote-trace}.c overlay/rows/* overlay/blocks/range-request* tests/lib/c/ask.c
# covers: netd/networks/orphaned-endpoints.c netd/plane/stale-networks.c

# shellcheck disable=SC2154 # bats sets output
load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

@test "endpoint.name names a container only in a network with DNS" {
	local dns
	cluster_start a
	for dns in true false; do
		network_create a "dns-$dns" "{\"dns\": $dns}"
		network_everywhere "dns-$dns" a
		overlay_attach a "dns-$dns" "c-$dns"
		run netd_ask a endpoint.name "{\"owner\": \"dns-$dns\", \"container\": \"c-$dns-a\", \"ifname\": \"eth0\", \"engineID\": \"abc\", \"name\": \"web\"}"
		[[ $(jq .named <<<"$output") == "$dns" ]] || { echo "dns $dns: $output"; return 1; }
	done
}

is_not_alive() { ! sees a b alive; }

# watches_suspect: a asks b to watch for a packet while it suspects b
watches_suspect() {
	netd_signal b CONT
	wait_for sees a b alive
	netd_signal b STOP
	wait_for is_not_alive
	run netd_ask a packet.watch "{\"host\": \"$(host_ip b)\", \"number\": 7, \"fromPort\": 1, \"toPort\": 2}"
	sees a b suspect
}

@test "a full overlay gives its oldest quarantined address to a host that has none" {
	local n released
	cluster_start a b
	[[ $(heddle a network create --driver overlay --subnet 10.78.1.0/30 tiny 2>&1) == *"no address left for a container"* ]]
	[[ $(heddle a network create --driver overlay --subnet 10.78.0.0/29 small 2>&1) != *"no address"* ]]
	network_everywhere small a b
	# usage_is HOST IN-USE QUARANTINED AVAILABLE
	usage_is() {
		[[ $(heddle "$1" network inspect small | jq -r '.[0].Status.IPAM.Subnets["10.78.0.0/29"]
			| "\(.IPsInUse) \(.IPsInQuarantine) \(.DynamicIPsAvailable)"') == "${*:2}" ]]
	}
	wait_for usage_is b 3 0 5
	heddle a service create --network small shop
	for n in 1 2 3; do container_attach a "c$n" --network small; done
	wait_for usage_is a 8 0 0
	[[ $(heddle a doctor || :) == *"network small has no free address in 10.78.0.0/29 on any live node: 8 are in use"* ]]

	released=$(container_address a c1 4)
	heddle a detach c2
	heddle a detach c1
	usage_is a 6 2 0
	[[ $(heddle a doctor || :) != *"no free address"* ]]
	# b takes the first for itself.
	container_attach b c4 --network small
	[[ $(container_address b c4 4) == "$released" ]]
	will_reach a c3 "$released"
	container_new b c5
	fails_with 'no available IPv4 addresses' heddle b attach --network small c5

	# b reuses its own released address before it asks for a's, which is older.
	heddle a detach c3
	heddle b detach c4
	heddle b attach --network small c5
	[[ $(container_address b c5 4) == "$released" ]]
}

@test "packet.watch also queries a suspect node" {
	cluster_start a b
	wait_for watches_suspect
	netd_signal b CONT
	[[ $output == "11: "* ]] || { echo "$output"; return 1; }
}

@test "when a host's first container requests an address in use, the error names its holder" {
	cluster_start a b
	network_create a web '{"subnets": [{"subnet": "10.77.0.0/24"}]}'
	network_everywhere web a b
	overlay_attach a web c1 '. + {runtimeConfig: {ips: ["10.77.0.5"]}}'
	container_new b c2
	run_overlay ADD b web c2 '. + {runtimeConfig: {ips: ["10.77.0.5"]}}'
	error_is 7 'Address already in use: 10.77.0.5' c1-a 'node a'
}

# own_addresses HOST NETWORK
own_addresses() { network_inspect "$1" "$2" | jq -r '.own | join(" ")'; }

@test "hosts leave both ends of a subnet to containers, and the address that their first container requests" {
	local last
	cluster_start a
	heddle a network create --driver overlay --subnet 10.77.0.0/24 --ipv6 --subnet fd77::/64 web
	container_attach a first --network web
	[[ $(container_address a first 4) == 10.77.0.2 && $(container_address a first 6) == fd77::2 ]]
	[[ $(own_addresses a web) == '10.77.0.239 fd77::3fff:ffff:ffff:ffff' ]]
	container_new a late
	fails_with '10.77.0.239 in network web is the address of node a' heddle a attach --network web --ip 10.77.0.239 late
	host_start b
	cluster_join b a
	network_everywhere web b
	# b would take the first of these.
	for last in 238 3 254; do
		container_attach b "c$last" --network web --ip "10.77.0.$last"
		will_reach a first "10.77.0.$last"
	done

	heddle a network create --driver overlay --subnet 10.78.0.0/29 small
	heddle a attach --network small --ip 10.78.0.2 late
	[[ $(own_addresses a small) == 10.78.0.6 ]]

	# The range wins over the subnet's ends.  Docker's driver requests its address in this way.
	heddle a network create --driver overlay --subnet 10.79.0.0/24 --ip-range 10.79.0.0/28 low
	netd_ask a address.take '{"network": "low", "ip": "10.79.0.15"}'
	[[ $(own_addresses a low) == 10.79.0.14 ]]
}

@test "an overlay names its limit for an IPv6 range or address, and honours those within it" {
	cluster_start a
	fails_with 'choose a range between fd77:: and fd77::3fff:ffff:ffff:ffff' \
		heddle a network create --driver overlay --ipv6 --subnet fd77::/64 --ip-range fd77::8000:0:0:0/65 beyond
	has_no_conflist a beyond

	heddle a network create --driver overlay --ipv6 --subnet fd78::/64 --ip-range fd78::2000:0:0:0/67 within
	container_new a c2
	fails_with 'choose an address up to fd78::3fff:ffff:ffff:ffff' heddle a attach --network within --ip6 fd78::4000:0:0:0 c2
	heddle a attach --network within c2
	[[ $(container_address a c2 6) == fd78::2000:0:0:1 ]]
}

has_link() { on_host "$1" ip link show "$2" &>/dev/null; }
has_no_veth_in() { [[ -z $(on_host "$1" ip link show master "$2" type veth) ]]; }

@test "containers that ended without a DEL do not block network rm, but one that has only lost its port does" {
	local host bridge
	cluster_start a b
	heddle a network create --driver overlay web
	network_everywhere web a b
	bridge=$(network_inspect a web | jq -r .bridge)
	for host in a b; do container_attach "$host" job --network web; done
	on_host a ip netns delete job
	wait_for has_no_veth_in a "$bridge"
	in_container b job ip link delete eth0
	fails_with 'node:"b"' heddle a network rm web
	on_host b ip netns delete job
	heddle a network rm web
	[[ -z $(heddle a ps --all --quiet) ]]
	for host in a b; do wait_for not has_link "$host" "$bridge"; done
}

@test "after a restart, doctor still names the containers of a replaced network, and its bridge goes with the last one" {
	local bridge name
	cluster_start a b
	heddle a network create --driver overlay --subnet 10.77.0.0/24 web
	network_everywhere web a b
	bridge=$(network_inspect a web | jq -r .bridge)
	for name in one two; do container_attach b "$name" --network web; done
	netd_stop b
	heddle a network rm --force web
	heddle a network create --driver overlay --subnet 10.77.0.0/24 web
	container_attach a peer --network web
	netd_start b
	has_lost() { netd_ask b status | jq_true ".networks.lost | length == $1"; }
	wait_for has_lost 2
	netd_stop b
	netd_start b
	wait_for has_lost 2

	heddle b detach one
	wait_for has_lost 1
	[[ $(heddle b doctor || :) == *'container two is in a network web that was removed and recreated'* ]]
	has_link b "$bridge"
	heddle b network disconnect web two
	wait_for not has_link b "$bridge"
	has_rules() { on_host b nft list ruleset | grep -F "$bridge"; }
	wait_for 20 not has_rules
	heddle b network connect web two
	will_reach b two "$(container_address a peer 4)"
}

drop_input() { on_host "$1" nft 'add table inet deaf; add chain inet deaf in { type filter hook input priority 0; policy drop; }'; }

@test "the error names the holder of an address although this host has missed that its node joined the network" {
	local ask='{"network": "web", "container": "c2", "ifname": "eth0", "ips": ["10.77.0.5"]}'
	cluster_start a b
	network_create a web '{"subnets": [{"subnet": "10.77.0.0/24"}]}'
	network_everywhere web a b
	container_new a c1
	drop_input b
	cni_run ADD a web c1 '. + {runtimeConfig: {ips: ["10.77.0.5"]}}'
	on_host b nft delete table inet deaf
	netd_refused b endpoint.reserve "$ask" "10.77.0.5 in network web is used by container c1-a (eth0) on node a"
}

@test "status tells whether the nodes have converged: on a definition, and on the rows of a network" {
	local change
	cluster_start a b
	network_create a web
	settle a b
	overlay_attach a web c1
	overlay_attach b web c2
	settle a b
	for change in 'overlay_attach a web c3' 'network_create a db'; do
		drop_input b
		$change
		! is_settled a b || fail "b has missed: $change"
		on_host b nft delete table inet deaf
		settle a b
	done
	endpoints_are b web 'c1-a a' 'c2-b b' 'c3-a a'
	[[ $(on_host b bridge fdb show) == *"$(in_container a c3 cat /sys/class/net/eth0/address)"* ]]
	network_inspect b db
}

@test "the name of a user's container stays reserved after it ran, but not after an ADD that was abandoned" {
	# reserve HOST NAME: the connection ends without a commit
	reserve() { netd_ask "$1" endpoint.reserve "{\"network\": \"web\", \"container\": \"x-$2\", \"ifname\": \"eth0\", \"names\": [\"$2.alice.users\"]}"; }
	is_reserved() { [[ $(reserve b "$1" 2>&1) == *"host a is called $1.alice.users"* ]]; }
	cluster_start a b
	network_create a web '{"dns": true}'
	network_everywhere web a b
	overlay_attach b web stays
	reserve a never
	wait_for netd_counted a heddle_netd_endpoints_abandoned_total 1
	overlay_attach a web c1 '. + {runtimeConfig: {aliases: {web: ["ran.alice.users"]}}}'
	overlay_detach a web c1
	wait_for endpoints_are b web "stays-b b"
	wait_for is_reserved ran
	reserve b never
}

@test "netd detects a missed DEL without its marker, and keeps a container that has only lost its port" {
	cluster_start a
	network_create a warp
	network_everywhere warp a
	overlay_attach a warp detached
	overlay_attach a warp portless
	netd_stop a
	run_overlay DEL a warp detached
	[[ $status -eq 0 ]]
	on_host a ip -n portless link del eth0
	# Later DELs overwrite the markers of earlier ones.
	on_host a truncate -s 0 /run/cni/heddle.departed
	netd_start a
	wait_for check_endpoint portless
	run check_endpoint detached
	[[ $output == *'no such endpoint'* ]]
}

check_endpoint() { netd_ask a endpoint.check "{\"owner\": \"warp\", \"container\": \"$1-a\", \"ifname\": \"eth0\"}"; }
