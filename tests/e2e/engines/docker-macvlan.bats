#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A Docker container on a heddle bridge and on a macvlan, Docker's or heddle's: its ports, its default route and its replies.
# Host a runs dockerd.  Host b is the LAN's router, and the place far is a machine behind it.
#
# covers: drivers/docker/{reply-routes,sandbox-interfaces,default-route}.* lib/firewall/ports/reply-mark.* host/repair/docker-route.* lib/docker/dockerd-store.*

# shellcheck disable=SC2154 # the libraries set them

load ../../lib/cluster
load ../../lib/engine

HOST=10.99.0.1 ROUTER=10.99.0.2 FAR=198.51.100.7 LAN_IP=10.99.0.200

setup() {
	need_dockerd
	hosts_setup
	host_start a b
	behind_router a b
	container_new b far
	on_host b ip link add wan up type veth peer name eth0 netns far
	on_host b ip address add 198.51.100.1/24 dev wan
	on_host b sysctl -qw net.ipv4.ip_forward=1
	track_namespace far b far
	at far ip address add $FAR/24 dev eth0
	at far ip link set eth0 up
	at far ip route add default via 198.51.100.1
	docker_host a
	network_new a home --subnet 10.7.1.0/24
}
teardown() { docker_teardown; hosts_teardown; }

# lan_new DRIVER
lan_new() { docker a network create -d "$1" -o parent=eth0 --subnet 10.99.0.0/24 --gateway $ROUTER --ip-range 10.99.0.192/28 lan; }

# serves PLACE ADDRESS PORT: by TCP, and by UDP from a socket on all addresses
serves() { connects "$@" && [[ $(at "$1" "$PY_DIR/addresses.py" udp "$2" "$3" 1) != nothing ]]; }
serves_everyone() {
	local client
	for client in b far; do
		wait_for serves "$client" $HOST "$1"
		wait_for serves "$client" $LAN_IP 80
	done
}
has_no_reply_routes() { [[ $(at "$1" ip rule) != *fwmark* && $(at "$1" nft list tables) != *heddle_replies* ]]; }
# packets CONTAINER INTERFACE: how many it has sent
packets() { at "$1" ip -j -s link show "$2" | jq '.[0].stats64.tx.packets'; }

@test "beside Docker's macvlan a container has its ports, and the default route follows Docker's order" {
	lan_new macvlan
	run_tracked app home --network name=lan,ip=$LAN_IP -p 8080:80 -p 8080:80/udp --stop-signal KILL
	listen app 80
	routes_via app 10.7.1.1
	serves_everyone 8080
	docker_refused a 8080 run --rm --network home --network lan -p 8080:80 bb true
	docker a rm --force app

	network_new a web --subnet 10.7.2.0/24
	run_tracked late web --network name=lan,ip=$LAN_IP -p 8081:80 -p 8081:80/udp
	listen late 80
	routes_via late $ROUTER
	serves_everyone 8081
}

# bats test_tags=slow
@test "a running container keeps its ports and its default route when Docker's macvlan is connected" {
	lan_new macvlan
	run_tracked app home -p 8080:80 -p 8080:80/udp
	listen app 80
	wait_for serves far $HOST 8080
	docker a network connect --ip $LAN_IP lan app
	wait_for routes_via app 10.7.1.1
	serves_everyone 8080

	docker a network disconnect lan app
	wait_for routes_via app 10.7.1.1
	wait_for has_no_reply_routes app
	wait_for serves far $HOST 8080

	# The macvlan gets the route back that dockerd has given it.
	docker a network connect --ip $LAN_IP lan app
	wait_for routes_via app 10.7.1.1
	docker a network disconnect home app
	wait_for routes_via app $ROUTER
	wait_for has_no_reply_routes app
}

@test "a reply route carries only replies: it passes neither an egress list nor a VPN in the container" {
	lan_new heddle
	heddle a network update --allow-egress none home
	run_tracked app home --network name=lan,ip=$LAN_IP
	listen app 80
	listen far 7000
	listen b 7000
	routes_via app 10.7.1.1
	wait_for serves far $LAN_IP 80
	wait_for at app nc -z -w 1 -s $LAN_IP $ROUTER 7000
	not at app nc -z -w 1 -s $LAN_IP $FAR 7000
	not at app ping -c 1 -W 1 -I $LAN_IP $FAR

	# VPN clients replace the default route, add its two halves, or add a rule.  A connect makes the driver look again.
	at app ip link add vpn0 up type veth peer name vpn1
	at app ip link set vpn1 up
	at app ip link set vpn0 arp off
	reply_is_tunnelled() { not connects far $LAN_IP 80 && (($(packets app vpn0) > $1)); }
	goes_into_tunnel() {
		not connects far $LAN_IP 80
		wait_for reply_is_tunnelled "$(packets app vpn0)"
	}
	at app ip route add default dev vpn0 table 51820
	at app ip rule add not fwmark 51820 table 51820
	network_new a closed --internal --subnet 10.7.9.0/24
	docker a network connect closed app
	goes_into_tunnel
	at app ip rule delete not fwmark 51820 table 51820
	wait_for serves far $LAN_IP 80
	at app ip route add 128.0.0.0/1 dev vpn0
	goes_into_tunnel
	at app ip route delete 128.0.0.0/1
	at app ip route replace default dev vpn0
	goes_into_tunnel
	at app ip route delete default
	not connects far $LAN_IP 80
	[[ $(at app ip route show table all default) != *10.7.9.1* ]]
}

# bats test_tags=slow
@test "a container with a port is connected to an IPv6-only network that has a gateway" {
	(($(docker_major a) >= 28)) || skip "Docker has networks without IPv4 from version 28 on"
	network_new a six --ipv4=false --ipv6 --subnet fd00:1::/64
	network_new a direct --ipv4=false --ipv6 --subnet fd00:2::/64 -o ports=heddle
	docker a network create -d macvlan -o parent=eth0 --ipv4=false --ipv6 --subnet fd00:3::/64 --gateway fd00:3::1 lan
	run_tracked only six -p 8080:80
	run_tracked four home -p 8081:80
	listen only 80
	listen four 80
	wait_for heddle a check only
	docker a network connect lan only
	# Docker 29 unpublishes IPv6 ports while a macvlan has the IPv6 default route, also on its own bridge.
	(($(docker_major a) >= 29)) || wait_for connects b "$(host_ip6 a)" 8080
	docker a network disconnect lan only
	docker a network connect direct only
	wait_for connects b "$(host_ip6 a)" 8080

	wait_for routes_via four 10.7.1.1
	docker a network connect direct four
	routes_via four 10.7.1.1
}

# bats test_tags=slow
@test "after a macvlan's parent has returned, the watcher and doctor name the restart that restores the default route" {
	on_host a ip link add usb0 up type bridge
	docker a network create -d heddle -o parent=usb0 --subnet 10.98.0.0/24 --gateway 10.98.0.1 usb
	run_tracked filter usb --stop-signal KILL
	on_host a ip link delete usb0
	on_host a ip link add usb0 up type bridge
	repair_watch a
	wait_for grep -q 'docker restart filter' "$BATS_TEST_TMPDIR/repair-a"
	run heddle a doctor
	[[ $status == 0 && $output == *'filter has no default route'*'docker restart filter'*'interrupts its traffic'* ]] || fail "there should be a note: $output"
	docker a restart filter
	[[ $(docker a exec filter ip route) == *'default via 10.98.0.1'* ]]
}

gets_slaac_address() { on_host b python3 -S "$PY_DIR/advertise_prefix.py" && [[ $(at "$1" ip -6 address show dev eth0) == *fd00:5:* ]]; }

# bats test_tags=slow
@test "why names the endpoint's option with which a container on an IPv4-only macvlan gets an address by SLAAC" {
	local option=com.docker.network.endpoint.sysctls=net.ipv6.conf.IFNAME.disable_ipv6=0
	(($(docker_major a) >= 27)) || skip "Docker has sysctls of endpoints from version 27 on"
	lan_new heddle
	run_tracked plain lan
	wait_for fails_with $option heddle a why plain '[fd00:5::1]:5540'
	run_tracked matter "name=lan,driver-opt=$option"
	wait_for gets_slaac_address matter
	not gets_slaac_address plain
}
