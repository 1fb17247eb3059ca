#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# routed-subnets - who reaches a subnet behind a container, and the option block-routed-except
# covers: lib/firewall/forward/forward-policy{,-elements}.*
#
#	lan ---- a ---- the container "server", with 10.200.0.1, 10.201.0.1 and fd00:200::1 behind it

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # a pattern with backquotes; bats sets output

bats_require_minimum_version 1.5.0

load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

is_open() { wait_for connects "$1" "$2" 22; }
is_closed() { [[ $(connect_briefly lan "$1" 22) == nothing ]]; }
has_acls() { [[ $(on_host a nft list table inet heddle | grep -cE 'chain r[0-9a-f]{14} ') == "$1" ]]; }

# bats test_tags=slow
@test "block-routed-except closes the subnets behind a Docker container, on a host that forwards everything" {
	local subnet
	need_dockerd
	host_start a lan
	behind_router a lan
	behind_router lan a
	on_host a sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
	docker_host a
	network_new a vpn --subnet 10.7.1.0/24 --ipv6 --subnet fd00:7::/64 -o gateway_mode=nat-unprotected
	run_on a server vpn --stop-signal KILL
	track server
	container_attach a near --network name=vpn,ip=10.7.1.9
	track_namespace near a near
	for subnet in 10.200.0.1/24 10.201.0.1/24 fd00:200::1/64; do at server ip address add $subnet dev lo; done
	at server ip address add 10.7.1.77/24 dev eth0
	on_host a sh -ec 'ip route add 10.200.0.0/24 via 10.7.1.2; ip route add 10.201.0.0/24 via 10.7.1.2; ip route add fd00:200::/64 via fd00:7::2'
	listen server 22
	listen lan 22
	is_open lan 10.200.0.1
	is_open lan fd00:200::1

	heddle a network update -o block-routed-except=none vpn
	is_closed 10.200.0.1
	is_closed fd00:200::1
	run -1 heddle a why "$(host_ip lan)" 10.200.0.1:22
	[[ $output == *'network vpn closes floating addresses and the subnets behind its containers'* ]] || fail "$output"

	# Not affected: the network's own subnet, the host, neighbours, and connections from the subnet.
	is_open lan 10.7.1.2
	is_open lan 10.7.1.77
	is_open a 10.200.0.1
	is_open near 10.200.0.1
	wait_for at server socat -u /dev/null "TCP:$(host_ip lan):22,bind=10.200.0.1,connect-timeout=2"

	heddle a network update -o block-routed-except=10.201.0.0/24,fd00:200::/48 vpn
	is_open lan 10.201.0.1
	is_open lan fd00:200::1
	is_closed 10.200.0.1
	wait_for has_acls 1
	on_host a nft delete table inet heddle
	heddle a repair
	is_open lan 10.201.0.1
	is_closed 10.200.0.1

	heddle a network update --opt-rm block-routed-except vpn
	is_open lan 10.200.0.1
	wait_for has_acls 0
	heddle a network update -o block-routed-except=none vpn
	heddle a detach --all near
	docker a rm --force server
	wait_for has_acls 0
}

# open_as_why_says ADDRESS
open_as_why_says() {
	local fix
	run -1 heddle a why "$(host_ip lan)" "$1:22"
	fix=$(tr -s ' \n' ' ' <<<"$output" | grep -oP '`heddle \Knetwork update [^`]+') || fail "$output"
	# shellcheck disable=SC2086 # the words of the command
	heddle a $fix
	is_open lan "$1"
}

@test "floating addresses and routed subnets are closed by default, and why's command opens only one address" {
	local address options
	host_start a lan
	behind_router a lan
	behind_router lan a
	listen lan 22
	for options in '' '-o isolate=false' '-o com.docker.network.bridge.name=br-vpn'; do
		# shellcheck disable=SC2086 # words
		heddle a network create --subnet 10.7.1.0/24 --ipv6 --subnet fd00:7::/64 $options vpn
		container_attach a server --network name=vpn,ip=10.7.1.2,ip6=fd00:7::2 --publish 2222:22
		container_attach a near --network vpn
		track_namespace server a server
		track_namespace near a near
		for address in 10.200.0.1/24 10.200.0.2/24 fd00:200::1/64; do at server ip address add $address dev lo; done
		at server ip address add 10.7.1.77/24 dev eth0
		at server ip address add fd00:7::77/64 dev eth0 nodad
		on_host a sh -ec 'ip route add 10.200.0.0/24 via 10.7.1.2; ip route add fd00:200::/64 via fd00:7::2'
		listen server 22
		wait_for connects lan "$(host_ip a)" 2222
		for address in 10.200.0.1 fd00:200::1 10.7.1.77 fd00:7::77; do
			is_open a $address
			is_open near $address
			is_closed $address
		done
		on_host a nft delete table inet heddle
		heddle a repair
		is_closed 10.7.1.77
		[[ $(heddle a repair) == *'nothing to repair'* ]]

		open_as_why_says 10.200.0.1
		is_closed 10.200.0.2
		is_closed 10.7.1.77
		open_as_why_says 10.7.1.77
		is_open lan 10.200.0.1
		heddle a network update --opt-rm block-routed-except vpn
		is_closed 10.200.0.1

		heddle a detach --all near
		heddle a detach --all server
		[[ $(on_host a nft list set inet heddle assigned_only) != *elements* ]]
		heddle a network rm vpn
		on_host a sh -ec 'ip netns delete near; ip netns delete server'
	done
}

@test "a DNAT rule and an open network reach a floating address, until block-routed-except omits it" {
	host_start a lan
	heddle a network create --subnet 10.7.1.0/24 -o isolate=false vpn
	heddle a network create --subnet 10.7.2.0/24 -o isolate=false other
	container_attach a server --network vpn
	container_attach a far --network other
	track_namespace server a server
	track_namespace far a far
	at server ip address add 10.7.1.77/24 dev eth0
	listen server 22
	on_host a iptables -t nat -A PREROUTING -d "$(host_ip a)" -p tcp --dport 22 -j DNAT --to-destination 10.7.1.77
	is_open lan "$(host_ip a)"
	is_open far 10.7.1.77

	heddle a network update -o block-routed-except=10.200.0.0/24 vpn
	is_closed "$(host_ip a)"
	[[ $(connect_briefly far 10.7.1.77 22) == nothing ]]

	heddle a network update -o block-routed-except=10.200.0.0/24,10.7.1.77/32 vpn
	is_open lan "$(host_ip a)"
	is_open far 10.7.1.77
}
