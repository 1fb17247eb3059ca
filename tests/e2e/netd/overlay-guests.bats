#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What a host's other guests reach of an overlay's containers on another host, and the ways to let them in
#
# covers: netd/plane/bridge-isolation.c lib/firewall/ruleset/ruleset-inet.c host/why/overlay-guest.*
#
#	guests, which a masquerades ---- a ---- b, with the container "db" of the overlay "shop"

# shellcheck disable=SC2034,SC2154 # variables of tests/lib
load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

DB=(10.20.0.9 fd00:20::9)

start_hosts() {
	host_start a b
	netd_configure a 'always-in = shop'
	cluster_found a
	cluster_join b a
	settle a b
	heddle a network create --scope swarm --ipv6 --subnet 10.20.0.0/24 --subnet fd00:20::/64 shop
	network_everywhere shop a b
	server_start b db --network shop --ip "${DB[0]}" --ip6 "${DB[1]}" -p 8080:80
	wait_for reaches_db a
	on_host a sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
}

# server_start HOST NAME OPTION…: a container that listens on the ports 80 and 81
server_start() {
	container_attach "$@"
	track_namespace "$2" "$1" "$2"
	listen "$2" 80 81
}

# guest_route NAME DEVICE N: gives the guest 192.168.N.2 and fd00:N::2 on its eth0, and a's DEVICE the router's addresses
guest_route() {
	on_host a ip address add "192.168.$3.1/24" dev "$2"
	on_host a ip address add "fd00:$3::1/64" dev "$2" nodad
	on_host "$1" ip address add "192.168.$3.2/24" dev eth0
	on_host "$1" ip address add "fd00:$3::2/64" dev eth0 nodad
	on_host "$1" ip route add default via "192.168.$3.1"
	on_host "$1" ip route add default via "fd00:$3::1"
}

masquerade_guests() {
	on_host a nft 'table inet guests {
		chain postrouting { type nat hook postrouting priority srcnat; iifname { virbr0, virbr1, veth0, tun0 } masquerade; }; }'
}

# bridged_guest_start NAME BRIDGE N
bridged_guest_start() {
	host_make "$1"
	on_host a ip link add "$2" up type bridge mcast_snooping 0
	host_link a "port-$1" "$1" eth0
	on_host a ip link set "port-$1" master "$2"
	guest_route "$@"
	masquerade_guests
	wait_for reaches_published_port "$1"
}

# veth_guest_start NAME N: behind a's veth0
veth_guest_start() {
	host_make "$1"
	host_link a veth0 "$1" eth0
	guest_route "$1" veth0 "$2"
}

# vpn_peer_start NAME N: behind a's tun0.  A Unix socket carries the packets.
vpn_peer_start() {
	local socket=$BATS_TEST_TMPDIR/vpn
	host_make "$1"
	daemon_start a vpn socat TUN,tun-name=tun0,iff-up,iff-no-pi "UNIX-LISTEN:$socket,type=5"
	daemon_start "$1" vpn socat TUN,tun-name=eth0,iff-up,iff-no-pi "UNIX-CONNECT:$socket,type=5,retry=600,interval=0.1"
	wait_for has_link_up a tun0
	wait_for has_link_up "$1" eth0
	guest_route "$1" tun0 "$2"
}
has_link_up() { [[ -n $(on_host "$1" ip link show "$2" up) ]]; }

reaches_db() { [[ $(count_answers "$1" 80 "${DB[@]}") == 4 ]]; }
misses_db() { [[ $(count_answers "$1" 80 "${DB[@]}") == 0 ]]; }
reaches_published_port() { connects "$1" "$(host_ip b)" 8080 && connects "$1" "$(host_ip6 b)" 8080; }

# follow_why CLIENT TARGET: runs the command in the advice of `heddle why`
follow_why() {
	local fix
	capture heddle a why --json "$@"
	assert_json '.causeId == "GUEST_OF_OVERLAY"'
	fix=$(jq -r .fix <<<"$out")
	[[ $fix == 'Connect '*' to that network'*'run `nft '* ]] || fail "joining should come first"
	on_host a sh -c "$(cut -d '`' -f 2 <<<"$fix")"
}

restart_netd_with() {
	netd_stop a
	netd_configure a 'always-in = shop' "$@"
	netd_start a
	settle a b
}

@test "guests behind a bridge, a veth or a masqueraded VPN reach only published ports, also if the ingress list names them" {
	local guest
	[[ -c /dev/net/tun ]] || skip "kernel: no /dev/net/tun"
	start_hosts
	veth_guest_start routed 10
	vpn_peer_start peer 11
	bridged_guest_start vm virbr0 12
	for guest in vm routed peer; do
		wait_for reaches_published_port "$guest"
		misses_db "$guest"
	done

	follow_why 192.168.11.2 "${DB[0]}:81"
	wait_for connects peer "${DB[0]}" 81
	misses_db peer

	update_unwatched a --allow-ingress 192.168.11.2,192.168.12.2 shop
	wait_for connects peer "${DB[0]}" 81
	misses_db peer
	misses_db vm
	capture heddle a why --json 192.168.11.2 "${DB[0]}:80"
	assert_json '.causeId == "GUEST_OF_OVERLAY"'

	on_host a nft add rule inet heddle admin iifname tun0 ip daddr 10.20.0.0/24 tcp dport 80 accept
	connects peer "${DB[0]}" 80
}

@test "netd closes the overlay to guests again after a flush, also if its only container has no firewall entry" {
	start_hosts
	bridged_guest_start vm virbr0 12
	overlay_attach a shop own 'del(.firewall)'
	netd_stop a
	on_host a nft flush ruleset
	masquerade_guests
	wait_for reaches_db vm
	netd_start a
	wait_for misses_db vm
	reaches_published_port vm
}

@test "the manual's rule for a guest opens one port of one overlay to one bridge" {
	start_hosts
	heddle a network create --subnet 10.21.0.0/24 local
	server_start a near --network local --ip 10.21.0.9
	heddle a network create --scope swarm --subnet 10.22.0.0/24 back
	network_everywhere back a b
	container_attach a member --network back
	server_start b vault --network back --ip 10.22.0.9
	bridged_guest_start vm virbr0 12
	bridged_guest_start other virbr1 13
	listen db 5432
	listen near 5432
	listen vault 5432
	wait_for connects a 10.22.0.9 5432
	connects a 10.21.0.9 5432
	not connects vm "${DB[0]}" 5432

	on_host a sh -ec "$(grep -P '^\tnft add rule inet heddle admin iifname virbr0 ' "$TOP_DIR/docs/nftables.md")"
	wait_for connects vm "${DB[0]}" 5432
	misses_db vm
	not connects other "${DB[0]}" 5432
	[[ $(count_answers vm 5432 10.21.0.9 10.22.0.9) == 0 ]]
}

@test "why advises a virtual machine's administrator to join the overlay, or else a rule that works, but none for the uplink" {
	local query
	start_hosts
	bridged_guest_start vm virbr0 12
	on_host a ip route add default via "$(host_ip b)"
	for query in "outside ${DB[0]}:80" "10.99.0.77 ${DB[0]}:80" "fd00:99::77 [${DB[1]}]:80"; do
		capture heddle a why --json "${query% *}" "${query#* }"
		assert_json '.causeId == "OVERLAY_FROM_OUTSIDE"'
	done

	follow_why 192.168.12.2 "${DB[0]}:80"
	follow_why fd00:12::2 "[${DB[1]}]:80/udp"
	wait_for connects vm "${DB[0]}" 80
	[[ $(connect vm "${DB[1]}" 80 udp) != nothing ]]
	[[ $(count_answers vm 80 "${DB[@]}") == 2 && $(count_answers vm 81 "${DB[@]}") == 0 ]]
}

# bats test_tags=slow
@test "Docker: a proxy on the default bridge gets in by joining the overlay, or by the rule that why suggests" {
	need_dockerd
	start_hosts
	docker_host a
	run_tracked joiner bridge
	run_tracked proxy bridge
	wait_for connects proxy "$(host_ip b)" 8080
	not connects proxy "${DB[0]}" 80

	wait_for docker_has a shop
	docker a network connect shop joiner
	wait_for reaches_db joiner
	follow_why proxy "${DB[0]}:80"
	wait_for connects proxy "${DB[0]}" 80
	not connects proxy "${DB[0]}" 81
	heddle a why proxy "${DB[0]}:80"
}

# bats test_tags=slow
@test "unguarded opens the overlay at a restart of netd, and masquerade = false only its UDP ports" {
	start_hosts
	bridged_guest_start vm virbr0 12
	misses_db vm
	restart_netd_with 'unguarded = shop'
	wait_for reaches_db vm
	restart_netd_with 'masquerade = false'
	[[ $(connect vm "${DB[0]}" 80 udp) != nothing && $(count_answers vm 80 "${DB[@]}") == 2 ]]
	restart_netd_with
	misses_db vm
}
