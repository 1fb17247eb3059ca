#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-doctor-notes - doctor names what a Docker container has done to its own DNS, and two containers with one MAC address
#
# covers: cli/doctor/{own-dns-rules,resolv-conf}.c

# shellcheck disable=SC2016,SC2154 # scripts for another shell; set by the library
load ../../lib/cluster
load ../../lib/engine

setup() {
	need_dockerd
	hosts_setup
	host_start a b
	docker_host a --dns 10.99.0.2
	name_server b 10.99.0.2 7
}
teardown() { docker_teardown; hosts_teardown; }

resolves_outside_name() { [[ $(lookup box www.example.org) == 'NOERROR 192.0.2.7' ]]; }

# bats test_tags=slow
@test "a firewall in the container that rejects or redirects forwarded queries; the exemption helps" {
	network_new a dev
	run_tracked box dev
	wait_for resolves_outside_name
	not doctor_matches a 'own firewall'

	at box iptables -A OUTPUT -d 127.0.0.11 -m owner ! --uid-owner 0 -j REJECT
	not resolves_outside_name
	doctor_matches a 'container box may resolve no outside name: its own firewall rejects'
	at box iptables -I OUTPUT -s 127.0.0.11 -j ACCEPT
	resolves_outside_name
	not doctor_matches a 'own firewall'

	at box iptables -t nat -I OUTPUT -p udp --dport 53 -m owner ! --uid-owner 0 -j REDIRECT --to-ports 15353
	doctor_matches a 'its own firewall redirects'
	at box iptables -t nat -R OUTPUT 1 ! -s 127.0.0.11 -p udp --dport 53 -m owner ! --uid-owner 0 -j REDIRECT --to-ports 15353
	resolves_outside_name
}

# bats test_tags=slow
@test "a container that queries Docker's resolver at its gateway, on a network with dns-servers" {
	network_new a kind --subnet 10.61.0.0/24 -o dns-servers=10.99.0.2
	run_tracked box kind
	wait_for resolves_outside_name
	docker a exec box sh -c 'echo nameserver 10.61.0.1 >/etc/resolv.conf'
	doctor_matches a 'container box cannot resolve names: its name server is its gateway 10.61.0.1'
	docker a exec box sh -c 'echo nameserver 127.0.0.11 >/etc/resolv.conf'
	not doctor_matches a 'container box'
}

@test "two containers with one MAC address" {
	network_new a shop --subnet 10.61.0.0/24
	run_tracked client shop
	run_tracked old shop --ip 10.61.0.8 --mac-address 02:42:00:00:00:07
	run_tracked new shop --ip 10.61.0.9 --mac-address 02:42:00:00:00:07
	listen old 80
	wait_for doctor_matches a 'new and old have the same MAC address, 02:42:00:00:00:07'
	at client ip neigh replace 10.61.0.8 lladdr 02:42:00:00:00:07 dev eth0
	# The bridge sends to the port that has used the MAC address last, so old must be silent before new sends.
	at old sysctl -qw net.ipv6.conf.all.disable_ipv6=1
	# A late ARP frame of old takes the address back, and then the connection really works.
	is_blamed() { at new ping -q -c 1 10.61.0.1 && fails_with 'new and old have the same MAC address' heddle a why client 10.61.0.8:80; }
	wait_for is_blamed
}
