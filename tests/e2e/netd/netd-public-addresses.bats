#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A new overlay is encrypted if a member has a public address.
#
# covers: netd/networks/{default,port}-encryption.c cli/cluster-membership.c drivers/docker/network.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell; tests/lib sets variables
load ../../lib/cluster
load ../../lib/census
load ../../lib/docker

setup() {
	hosts_setup
	host_start a b
	on_host a ip route add 198.51.100.0/24 dev eth0
	on_host b ip address add 198.51.100.2/24 dev eth0
	netd_configure a "advertise = $(host_ip a)"
	netd_configure b 'advertise = 198.51.100.2'
	on_host b ip route replace 10.99.0.0/24 dev eth0 src 198.51.100.2
	cluster_found a
}
teardown() { hosts_teardown; }

is_encrypted() { heddle a network ls --format '{{.Name}} {{.Encrypted}}' | grep -qx "$1 true"; }
has_no_wireguard() { ! on_host "$1" ip link show dev heddle-wg0 &>/dev/null; }

# join_b: sets $output
join_b() {
	run heddle b cluster join "$(token_create a)" "$(host_ip a)"
	[[ $status -eq 0 ]] || fail "$output"
	settle a b
}

@test "after a public host has joined, new overlays are encrypted, and join and doctor name the plain ones" {
	heddle a network create --driver overlay old
	heddle a network create --driver overlay -o encrypted=false chosen
	not is_encrypted old
	netd_start b
	join_b
	[[ $output == *'Open UDP ports 51840 and 51841'* && $output != *chosen* ]]
	[[ $output == *'network old is not encrypted, and node b has the public address 198.51.100.2'* ]]

	[[ $(heddle a network create --driver overlay shop 2>&1) != *arning* ]]
	is_encrypted shop
	wait_for has_no_wireguard a
	wait_for has_no_wireguard b
	network_everywhere shop b
	container_attach a c1 --network shop
	container_attach b c2 --network shop
	on_host b nft 'table inet plain { chain input { type filter hook input priority -400; iifname eth0 udp dport 4789 drop; }; }'
	will_reach a c1 "$(container_address b c2 4)"
	run heddle a doctor
	[[ $output == *'network old is not encrypted'* && $output != *'network '@(shop|chosen)' is not'* ]]
}

@test "a blocked port refuses the network, and both ways on work" {
	netd_start b
	join_b
	on_underlay nft 'table bridge provider { chain forward { type filter hook forward priority 0; udp dport 51840 drop; }; }'
	fails_with 'node b: WireGuard has no session' heddle a network create --driver overlay shop
	[[ $output == *'open UDP ports 51840 and 51841'*'add -o encrypted=false'* ]]
	has_no_conflist a shop
	wait_for has_no_wireguard b
	heddle a network create --driver overlay -o encrypted=false plain
	not is_encrypted plain
	on_underlay nft delete table bridge provider
	heddle b network create --driver overlay shop
	wait_for is_encrypted shop
}

# close_input HOST: a firewall that opens only the cluster's ports
close_input() {
	on_host "$1" nft 'table inet filter { chain input { type filter hook input priority 0; policy drop;
		ct state established,related accept; meta l4proto { icmp, icmpv6 } accept;
		meta nfproto ipv4 th dport { 4794, 4789, 51840, 51841 } accept; }; }'
}

@test "a firewall that drops VXLAN inside WireGuard refuses the network, and the test leaves nothing behind" {
	local host
	netd_start b
	join_b
	close_input a
	close_input b
	# These two files are not the test's: every create records the FORWARD policy, and the lock is never removed.
	heddle a network create --driver overlay -o encrypted=false plain
	network_everywhere plain b
	for host in a b; do on_host "$host" install -D -m 600 /dev/null /run/cni/heddle.lock; done
	census_take a b
	[[ $(heddle a network create --dry-run --driver overlay shop 2>&1) == *'has not tested the encrypted path'* ]]
	[[ $(heddle a network create --dry-run --driver overlay -o encrypted=false shop 2>&1) != *arning* ]]
	fails_with 'accept UDP port 4789 on heddle-wg0 and heddle-wg1' heddle a network create --driver overlay shop
	census_is_restored a b

	for host in a b; do on_host "$host" nft 'add rule inet filter input iifname { "heddle-wg0", "heddle-wg1" } udp dport 4789 accept'; done
	heddle a network create --driver overlay shop
	network_everywhere shop b
	container_attach a c1 --network shop
	container_attach b c2 --network shop
	will_reach a c1 "$(container_address b c2 4)"
}

# bats test_tags=slow
@test "service create's advice leads to a plain overlay" {
	local create network
	netd_start b
	join_b
	close_input b
	fails_with 'node b: probes do not cross' heddle a service create -p 8080:80 shop
	local advice='run `heddle ([^`]*)` and add --network ([a-z_-]+)'
	[[ $output =~ $advice ]] || fail "$output"
	read -ra create <<<"${BASH_REMATCH[1]}"
	network=${BASH_REMATCH[2]}
	heddle a "${create[@]}"
	heddle a service create --network "$network" -p 8080:80 shop
}

# bats test_tags=slow
@test "an overlay is encrypted by default beside a node of the last release, whichever creates it" {
	build_before ''
	NETD=$BEFORE netd_start b
	join_b
	heddle a network create --driver overlay shop
	is_encrypted shop
	network_create b blog
	wait_for is_encrypted blog
	network_everywhere shop b
	container_attach a c1 --network shop
	container_attach b c2 --network shop
	will_reach a c1 "$(container_address b c2 4)"
}

# The task sees the node's public address if a program there asks at that address, and a late answer goes to it.
@test "a task sends nothing in clear text from its published port to another node's public address" {
	sends() { in_container a phone socat -u - "UDP4:198.51.100.2:9,sourceport=$1" <<<"from-$1"; }
	netd_start b
	join_b
	heddle a network create --driver overlay vault
	heddle a service create --network vault -p 5060:5060/udp sip
	container_attach a phone --network vault --alias sip
	wait_for eval 'on_host a nft list set inet heddle_services served4 | grep -q 5060'
	host_background b socat -u UDP4-RECV:9 "CREATE:$BATS_TEST_TMPDIR/received"
	wait_for_server udp 9 on_host b
	sends 5060
	sends 5061
	wait_for grep -q from-5061 "$BATS_TEST_TMPDIR/received"
	not grep -q from-5060 "$BATS_TEST_TMPDIR/received"
}

@test "Docker's driver passes encrypted=false on" {
	# docker_creates NAME OPTIONS
	docker_creates() {
		driver_call a NetworkDriver.CreateNetwork "$(jq -nc --arg name "$1" --argjson options "$2" '{NetworkID: $name,
			IPv4Data: [{Pool: "10.70.\($options | length).0/24"}],
			Options: {"com.docker.network.generic": ({scope: "swarm", network: $name} + $options)}}')" | jq_true '. == {}'
	}
	netd_start b
	join_b
	driver_start a
	docker_creates shop '{}'
	is_encrypted shop
	docker_creates plain '{"encrypted": "false"}'
	not is_encrypted plain
}

@test "a member without WireGuard refuses the network, and a dead one is not asked" {
	! on_host b ip link add probe type wireguard 2>/dev/null || skip "the kernel has WireGuard"
	NETD=$(netd_without_wireguard) netd_start b
	join_b
	fails_with 'node b: that node reports' heddle a network create --driver overlay shop
	fails_with 'wireguard-go' heddle b network create --driver overlay shop
	netd_stop b
	wait_for sees a b dead
	heddle a network create --driver overlay shop
	is_encrypted shop
}
