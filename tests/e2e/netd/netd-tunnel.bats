#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs; bats and tests/lib set variables
#
# A cluster with a tunnel: hosts behind NAT and one with a public address.  Uses kernel WireGuard, or wireguard-go as a fallback.
#
# covers: netd/tunnel/* netd/cluster/endpoint-advert-gossip.c netd/model/tunnel-address.* netd/wireguard/{device,kernel,userspace}.*
# covers: netd/wireguard/peer.c

load ../../lib/cluster
load service-clients
load ../../lib/nat

setup() { hosts_setup; }
teardown() { crowd_stop; hosts_teardown; }

# inside HOST: its address in the tunnel
inside() { on_host "$1" ip -j -6 address show dev heddle-wg-all scope global | jq -r '.[0].addr_info[0].local'; }

# bats test_tags=kernel
@test "hosts behind two NATs form one cluster, and their containers reach each other" {
	homes_start
	network_create a web
	network_everywhere web b c
	overlay_attach b web cb
	overlay_attach c web cc
	will_reach b cb "$(container_address c cc 4)"
	wait_for is_direct b c
}

# is_direct HOST OTHER; is_by HOST OTHER RELAY
is_direct() { netd_ask "$1" node.list | jq_true --arg n "$2" '.nodes[] | select(.name == $n) | .outside != null and .by == null' >/dev/null; }
is_by() { netd_ask "$1" node.list | jq_true --arg n "$2" --arg r "$3" '.nodes[] | select(.name == $n).by == $r' >/dev/null; }

@test "containers, DNS and services work between hosts behind NAT" {
	local from to
	needs_mixed_endpoints
	crowd_start
	# This router is a symmetric NAT, so a relays between b and c.
	homes_start fully-random
	# The relay does not become a router if the kernel has per-interface forwarding (Linux 6.17).
	if on_host a test -e /proc/sys/net/ipv6/conf/all/force_forwarding; then
		wait_for on_host a sh -c 'grep -qx 1 /proc/sys/net/ipv6/conf/heddle-wg*/force_forwarding'
		[[ $(on_host a sysctl -n net.ipv6.conf.all.forwarding) == 0 ]]
	fi
	services_network a b c
	for from in a b c; do
		container "$from" "c$from"
	done
	assert_connected a b c
	wait_for is_by b c a
	wait_for is_by c b a
	names b <<-END
		cb ca A soon: NOERROR $(container_address a ca 4)
		cb cc A soon: NOERROR $(container_address c cc 4)
	END

	# A service on a host behind NAT is reachable at every host, and sees the client's address.
	host_start world
	heddle a service create --network web -p 8080:80 hello
	task b t1 hello
	asks_all b/t1 <<-END
		world - $(host_ip a) 8080
		c cc $(vip a hello) 80
	END
	[[ $(asks world - "$(host_ip a)" 8080) == *"$(host_ip world)"* ]]

	# The tunnel carries no other traffic, and is not routed onward.
	crowd serve a/ssh "$(place a)" 22
	[[ $(asks b - "$(inside a)" 22) == timeout ]]
	[[ $(asks a - "$(inside a)" 22) == a/ssh* ]]
}

# router_move ROUTER ADDRESS: change its public address and flush its NAT mappings
router_move() {
	on_host "$1" ip -4 address flush dev eth0
	on_host "$1" ip address add "$2/24" dev eth0
	on_host "$1" conntrack -F 2>/dev/null
}

host_move() { on_host "$1" sh -c "ip -4 address flush dev eth0; ip address add $2/24 dev eth0"; }

# netd_lost HOST OTHER: it does not answer any more
netd_lost() { unanswered on_host "$1" ping -q -c 1 -W 1 "$(inside "$2")"; }

# all_ping: containers of all hosts reach each other over the current paths
all_ping() {
	local from to
	for from in a b c; do
		for to in a b c; do
			[[ $from == "$to" ]] || will_reach "$from" "c$from" "$(container_address "$to" "c$to" 4)"
		done
	done
}

# bats test_tags=slow
@test "hosts reconnect after their addresses change" {
	local host
	homes_start
	host_start d
	cluster_join d a
	settle a b c d
	network_create a web
	network_everywhere web a b c
	for host in a b c; do overlay_attach "$host" web "c$host"; done
	all_ping

	# The paths survive without netd.
	netd_kill b
	all_ping
	netd_start b
	settle a b c d
	all_ping

	# A public IP changes, as on home connections at night.
	router_move r1 10.99.0.102
	all_ping

	# A public host moves, and another one notifies the hosts behind NAT.
	host_move a 10.99.0.101
	all_ping

	# Both move at once, so no member can notify them: a file provides the address.
	host_move a 10.99.0.103
	host_move d 10.99.0.104
	wait_for netd_lost b a
	netd_configure b 'seeds = 10.99.0.103'
	netd_signal b HUP
	all_ping
}

# bats test_tags=slow
@test "after a total power failure, one unchanged address is enough to reconnect" {
	local host
	homes_start
	network_create a web
	network_everywhere web a b c
	# Immediately: members and networks are on disk by then, but member addresses may not be.
	for host in c b a; do netd_signal "$host" KILL; done
	for host in a b c; do
		netd_kill "$host"
		disk_save "$host" "$BATS_TEST_TMPDIR/$host.disk"
		wireguard_stop "$(networks_of "${HOST_PIDS[$host]}")"
		on_host "$host" ip link delete heddle-wg-all 2>/dev/null || :
	done
	router_move r1 10.99.0.102
	router_move r2 10.99.0.103
	for host in c b a; do netd_start "$host"; done
	wait_for is_direct c a
	wait_for is_direct b a
	wait_for is_direct c b
	settle a b c
	for host in a b c; do overlay_attach "$host" web "c$host"; done
	all_ping
}

# by HOST: its address through the only relay
by() { on_host "$1" ip -j -6 address show dev heddle-wg-all | jq -r '.[0].addr_info[].local | select(startswith("fd53:6865:6464:7772:"))'; }

# passes HOST BYTES ADDRESS: a datagram to WireGuard there
passes() { head -c "$2" /dev/zero | on_host "$1" socat -u - "UDP6-SENDTO:[$3]:51840"; }

has_come() { on_host "$1" nft list chain ip6 t in | grep -q 'packets [1-9]'; }

@test "a relay forwards only WireGuard packets, and none that is encrypted twice" {
	homes_start fully-random
	wait_for is_by b c a
	on_host c nft 'add table ip6 t; add chain ip6 t in { type filter hook input priority -400; }
		add rule ip6 t in udp dport 51840 meta length 105 counter'
	passes b 57 "$(by c)"
	wait_for has_come c
	run passes b 1393 "$(by c)"
	[[ $status -ne 0 && $output == *"Operation not permitted"* ]]
	run on_host b ping -q -c 1 -W 1 "$(by c)"
	[[ $status -ne 0 ]]
}

# bats test_tags=slow
@test "another relay takes over when one dies, and none is used once a direct path opens" {
	local host
	needs_mixed_endpoints
	homes_start fully-random
	host_start d
	cluster_join d a
	settle a b c d
	network_create a web
	network_everywhere web b c
	overlay_attach b web cb
	overlay_attach c web cc
	will_reach b cb "$(container_address c cc 4)"

	# The current relay.
	host=$(netd_ask b node.list | jq -r '.nodes[] | select(.name == "c").by')
	host_stop "$host"
	will_reach b cb "$(container_address c cc 4)"
	will_reach c cc "$(container_address b cb 4)"

	on_host r2 nft 'flush chain ip router leave; add rule ip router leave oifname eth0 masquerade'
	on_host r2 conntrack -F
	wait_for is_direct b c
	will_reach b cb "$(container_address c cc 4)"
}

# is_over_tcp HOST OTHER
is_over_tcp() { netd_ask "$1" node.list | jq_true --arg n "$2" '.nodes[] | select(.name == $n).over == "TCP"' >/dev/null; }

ls_says() { heddle "$1" node ls | grep -q " $2 .* $3"; }

# bats test_tags=slow
@test "the tunnel falls back to TCP while UDP is blocked" {
	local host
	host_start a
	router_start r1 192.168.1
	router_start r2 192.168.2
	home_start b r1 192.168.1.10
	home_start c r2 192.168.2.10
	udp_block r2
	netd_run a init --tunnel
	netd_start a
	cluster_join b a
	cluster_join c a
	wait_for is_over_tcp c a
	wait_for is_over_tcp a c
	settle a b c
	wait_for is_by c b a
	wait_for is_by b c a
	network_create a web
	network_everywhere web a b c
	for host in a b c; do overlay_attach "$host" web "c$host"; done
	all_ping
	fits c a
	wait_for ls_says c a "ok over TCP"

	# The other end is away for a while.
	netd_kill a
	netd_start a
	will_reach c cc "$(container_address a ca 4)"
	wait_for is_over_tcp a c

	udp_open r2
	wait_for is_direct c a
	wait_for is_direct a c
	wait_for is_direct c b
	all_ping
}

# relays_of HOST: the number of its relays, according to its addresses
relays_of() { by "$1" | wc -l; }

# paths_are HOST DIRECT RELAYED: the numbers of peers with direct and with relayed paths
paths_are() {
	[[ $(netd_metric "$1" 'heddle_netd_paths{kind="direct"}') -eq $2 &&
		$(netd_metric "$1" 'heddle_netd_paths{kind="relay"}') -eq $3 ]]
}

# bats test_tags=slow
@test "a member with relay = false does not relay, and a host behind NAT does not relay for its neighbours" {
	host_start a d
	router_start r1 192.168.1
	router_start r2 192.168.2 fully-random
	home_start b r1 192.168.1.10
	home_start e r1 192.168.1.11
	home_start c r2 192.168.2.10
	netd_configure a 'relay = false'
	netd_run a init --tunnel
	netd_start a
	cluster_join d a
	cluster_join b a
	cluster_join e a
	cluster_join c a
	settle a b c d e
	wait_for is_by b c d
	wait_for is_by c b d
	wait_for is_direct b e
	network_create a web
	network_everywhere web b c
	overlay_attach b web cb
	overlay_attach c web cc
	will_reach b cb "$(container_address c cc 4)"
	[[ $(relays_of e) -eq 1 && $(relays_of c) -eq 1 ]]

	wait_for netd_counted d heddle_netd_relayed_bytes_total 1000
	[[ $(netd_metric a heddle_netd_relayed_bytes_total) -eq 0 ]]
	wait_for paths_are c 2 2
}

# tunnel_routes_are HOST COUNT
tunnel_routes_are() { [[ $(on_host "$1" ip -6 route show dev heddle-wg-all proto 104 | grep -c '^[^ ]*/') -eq $2 ]]; }

# tunnel_forwarding_is HOST VALUE: always true before Linux 6.17, which has no such setting
tunnel_forwarding_is() {
	local file=/proc/sys/net/ipv6/conf/heddle-wg-all/force_forwarding
	! on_host "$1" test -e $file || [[ $(on_host "$1" cat $file) == "$2" ]]
}

@test "a relay that restarts with relay = false stops forwarding" {
	host_start a
	router_start r1 192.168.1
	home_start b r1 192.168.1.10
	netd_run a init --tunnel
	netd_start a
	cluster_join b a
	wait_for tunnel_routes_are a 2
	wait_for tunnel_forwarding_is a 1
	netd_stop a
	netd_configure a 'relay = false'
	netd_start a
	wait_for tunnel_forwarding_is a 0
	wait_for tunnel_routes_are a 1
	wait_for all_see_all a b
}

knows_other_half() { netd_ask "$1" status | jq_true --arg n "$2" '.cluster.other_half[] | select(.name == $n)' >/dev/null; }

# bats test_tags=slow
@test "two partitions that forgot each other are reported on both sides, and one can join the other" {
	local host
	homes_start
	wait_for is_direct b c
	wait_for is_direct c b
	cut r2
	wait_for sees a c dead
	wait_for sees c a dead
	heddle a node forget --force c
	heddle c node forget --force b &
	heddle c node forget --force --without-key a
	wait $!
	# Knowledge of the other partition is persisted, too.
	netd_stop c
	netd_start c
	joined
	wait_for knows_other_half a c
	wait_for knows_other_half b c
	wait_for knows_other_half c a
	wait_for knows_other_half c b

	heddle c netd leave -f
	cluster_join c a
	settle a b c
	wait_for is_direct b c
}

# lacks TEXT COMMAND…: netd refuses with an error that contains TEXT
lacks() {
	local said
	if said=$("${@:2}" 2>&1) || [[ $said != *'a cluster with a tunnel needs WireGuard'*"$1"* ]]; then
		echo "$said" >&2
		return 1
	fi
}

@test "a host that cannot create a tunnel reports what is missing, and joins no cluster" {
	local without both='(modprobe wireguard), and there is no program wireguard-go (apt-get install wireguard-go)'
	host_start a b
	! on_host a ip link add type wireguard 2>/dev/null || skip "this kernel has WireGuard"
	netd_run a init --tunnel
	netd_start a
	without=$(netd_without_wireguard)
	NETD=$without lacks "$both" netd_run b init --tunnel
	NETD=$without netd_start b
	lacks "$both" netd_run b init --tunnel
	lacks "$both" cluster_join b a
	on_host b mount --bind /dev/null /usr/bin/apt-get
	NETD=$without lacks 'no program wireguard-go (install it in PATH)' netd_run b init --tunnel
	[[ $(netd_ask b status | jq -r .cluster.phase) == none ]]
	[[ $(netd_log a) != *'admitted node'* ]]

	netd_stop b
	on_host b mount -t tmpfs tmpfs /dev/net
	lacks 'modprobe tun' netd_run b init --tunnel
	netd_run b init
}

@test "a host joins although its wireguard-go is slow to answer the first request" {
	local bin=$BATS_TEST_TMPDIR/slow
	host_start a b
	! on_host a ip link add type wireguard 2>/dev/null || skip "this kernel has WireGuard"
	netd_run a init --tunnel
	netd_start a
	mkdir "$bin"
	cat >"$bin/wireguard-go" <<-END
		#!/bin/sh
		$(type -P wireguard-go) "\$@" || exit
		[ "\$1" = heddle-wg-all ] || exit 0
		pid=\$(pgrep -n --ns \$\$ --nslist net -x wireguard-go)
		kill -STOP \$pid
		(sleep 1; kill -CONT \$pid) &
	END
	chmod +x "$bin/wireguard-go"
	PATH=$bin:$PATH netd_start b
	cluster_join b a
	wait_for all_see_all a b
}
