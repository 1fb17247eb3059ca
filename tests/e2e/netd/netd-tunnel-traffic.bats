#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs; bats and tests/lib set variables
#
# Container traffic over the cluster tunnel, on each path type: full-size packets, bulk transfers, and published ports on hosts
# behind NAT.  Engines are in engines/tunnel-engines.bats.
#
# covers: netd/tunnel/{cluster-tunnel,interface,tcp-fallback}.*

load ../../lib/cluster
load service-clients
load ../../lib/nat

setup() { hosts_setup; crowd_start; }
teardown() { crowd_stop; hosts_teardown; }

# path_is HOST OTHER PATH
path_is() { netd_ask "$1" path.list | jq_true --arg n "$2" --arg p "$3" '.nodes[] | select(.name == $n).path == $p' >/dev/null; }

# bats test_tags=slow
@test "full-size packets and bulk transfers work on each path type, also with an uplink MTU below 1500" {
	local host pair
	head -c 8M /dev/urandom >"$BATS_TEST_TMPDIR/much"
	host_start a
	router_start r1 192.168.1
	router_start r2 192.168.2 fully-random
	router_start r3 192.168.3
	# As PPPoE does, in both directions.
	on_host r1 ip route replace 10.99.0.0/24 dev eth0 src "$(host_ip r1)" mtu lock 1492
	on_host r1 ip route replace 192.168.1.0/24 dev lan src 192.168.1.1 mtu lock 1492
	home_start b r1 192.168.1.10
	home_start c r2 192.168.2.10
	home_start d r3 192.168.3.10
	netd_run a init --tunnel
	netd_start a
	for host in b c d; do cluster_join "$host" a; done
	settle a b c d
	network_create a web
	network_everywhere web a b c d
	for host in a b c d; do overlay_attach "$host" web "c$host"; done
	wait_for path_is b a direct
	wait_for path_is b d direct
	wait_for path_is b c relayed
	wait_for path_is c b relayed
	for pair in "b a" "a b" "b d" "d b" "b c" "c b"; do
		echo "$pair"
		# shellcheck disable=SC2086 # two words
		fits $pair
		# shellcheck disable=SC2086
		send_file $pair
	done
}

@test "a service published on a host behind NAT sees its clients' addresses there" {
	host_start a
	router_start r1 192.168.1
	home_start b r1 192.168.1.10
	home_start tv r1 192.168.1.20
	netd_run a init --tunnel
	netd_start a
	cluster_join b a
	settle a b
	services_network a b
	heddle a service create --network web -p 8080:80 hello
	task a t1 hello
	service_everywhere hello a b
	asks_all a/t1 <<-END
		tv - 192.168.1.10 8080
	END
	[[ $(asks tv - 192.168.1.10 8080) == *192.168.1.20* ]]
}

# secret HOST…: their containers of the encrypted network reach each other, in both directions
secret() {
	local from to
	for from; do
		for to; do
			[[ $from == "$to" ]] || will_reach "$from" "s$from" "$(container_address "$to" "s$to" 4)"
		done
	done
}

# called_by HOST: the member to which HOST has connected over TCP
called_by() { netd_ask "$1" path.list | jq_true -r 'first(.nodes[] | select(.path == "tcp").name)'; }

# served_by_c MEMBER: b can use c's DNS names, service and encrypted network through MEMBER
served_by_c() {
	wait_for path_is c "$1" tcp
	wait_for path_is "$1" c tcp
	wait_for path_is b c relayed
	secret b c "$1"
	names b <<-END
		cb cc A soon: NOERROR $(container_address c cc 4)
		cb hello A soon: NOERROR $(vip b hello)
	END
	names c <<-END
		cc cb A soon: NOERROR $(container_address b cb 4)
	END
	asks_all c/t1 <<-END
		b cb $(vip b hello) 80
		world - $(host_ip "$1") 8080
		b - 192.168.1.10 8080
	END
	[[ $(asks world - "$(host_ip "$1")" 8080) == *"$(host_ip world)"* ]]
}

# bats test_tags=slow
@test "DNS, a published service and an encrypted network work over TCP, also after the TCP peer dies" {
	local host called next=a
	host_start a d world
	router_start r1 192.168.1
	router_start r2 192.168.2
	home_start b r1 192.168.1.10
	home_start c r2 192.168.2.10
	udp_block r2
	netd_run a init --tunnel
	netd_start a
	for host in d b c; do cluster_join "$host" a; done
	settle a b c d
	services_network a b c d
	network_create a secret '{"options": {"encrypted": ""}}'
	network_everywhere secret a b c d
	for host in a b c d; do
		container "$host" "c$host"
		overlay_attach "$host" secret "s$host"
	done
	heddle a service create --network web -p 8080:80 hello
	task c t1 hello
	service_everywhere hello a b c d

	called=$(wait_for called_by c)
	[[ $called == d ]] || next=d
	served_by_c "$called"
	host_stop "$called"
	served_by_c "$next"
}
