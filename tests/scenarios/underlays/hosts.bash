# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2004,SC2034,SC2154 # scenario.bash has the variables, and its arrays are associative
#
# hosts - the column HOSTS of table.txt
#
# The underlay's namespace is every switch and router.  VPNs and DHCP are modelled by their addresses, routes and rules.
# Each function sets OWN, the address that each host's user means the node to have.

# ---- parts ----------------------------------------------------------------------

# machines HOST…: hosts without an interface, with the loose reverse path filter of most distributions
machines() {
	local host
	for host; do
		host_make "$host"
		on_host "$host" sysctl -qw net.ipv4.conf.all.rp_filter=2 net.ipv6.conf.default.accept_dad=0
	done
}

# does HOST SCRIPT
does() { on_host "$1" sh -ec "$2"; }

# cable HOST DEVICE SWITCH [ADDRESS [MTU]]: the switch is created if it is new; its port is HOST-DEVICE
cable() {
	does "$1" "ip link add $2 up mtu ${5:-1500} type veth peer name $1-$2 mtu ${5:-1500} netns $UNDERLAY_PID
		${4:+ip address add $4 dev $2}"
	on_underlay sh -ec "ip link add $3 up type bridge mcast_snooping 0 2>/dev/null || :; ip link set $1-$2 master $3 up"
	wait_for has_carrier "$1" "$2"
}

# gateway HOST SWITCH ADDRESS/LENGTH [METRIC]: a router on that switch, and the host's default route to it
gateway() {
	on_underlay ip address replace "$3" dev "$2"
	on_host "$1" ip route add default via "${3%/*}" metric "${4:-100}"
}

# switch_drops HOST-DEVICE MATCH: at that port, as a provider or a VPN does
switch_drops() { on_underlay nft "add rule bridge wires police iifname $1 $2 drop"; }

on_internet() {
	cable "$1" pub0 "isp-$1" "198.18.${NUMBER[$1]}.2/24"
	gateway "$1" "isp-$1" "198.18.${NUMBER[$1]}.1/24"
}

on_lan() {
	OWN[$1]=$HOSTS_PREFIX.${NUMBER[$1]}
	cable "$1" eth0 lan "${OWN[$1]}/24"
	gateway "$1" lan "$HOSTS_PREFIX.254/24"
}

# tailscale_up HOST: a /32, and a route to the other host in table 52
tailscale_up() {
	does "$1" "sysctl -qw net.ipv4.conf.ts0.arp_announce=2; ip address add 100.64.0.${NUMBER[$1]}/32 dev ts0
		ip route replace 100.64.0.$((3 - NUMBER[$1])) dev ts0 table 52"
}

on_tailnet() {
	cable "$1" ts0 tailnet '' 1280
	tailscale_up "$1"
	on_host "$1" ip rule add priority 5270 lookup 52
	switch_drops "$1-ts0" "ip saddr != 100.64.0.${NUMBER[$1]}"
}

# ---- layouts --------------------------------------------------------------------

hosts_lan() { machines a b; on_lan a; on_lan b; }
hosts_lan3() { hosts_lan; machines c; on_lan c; }
hosts_lan_tailnet() { hosts_lan; on_tailnet a; on_tailnet b; }

hosts_dual_stack() {
	hosts_lan
	on_host a ip address add fd00:1::1/64 dev eth0
	on_host b ip address add fd00:1::2/64 dev eth0
}

# b's uplink is in a VRF.  Its address is also on lo, and the main table leads to the LAN by that uplink.
hosts_lan_vrf() {
	hosts_lan
	on_host b ip link add blue up type vrf table 10 || skip "kernel: no link of type vrf"
	does b "sysctl -qw net.ipv4.udp_l3mdev_accept=1 net.ipv4.tcp_l3mdev_accept=1; ip link set eth0 master blue
		ip address add ${OWN[b]}/32 dev lo; ip route add 10.99.0.0/24 dev eth0"
}

# The others join a at an address that later fails over.
hosts_floating() {
	hosts_lan3
	on_host a ip address add 10.99.0.100/32 dev eth0
	JOIN_AT=([b]=10.99.0.100 [c]=10.99.0.100)
}

# b also has Wi-Fi on the LAN, which is not connected yet.
hosts_laptop() {
	hosts_lan
	cable b wlan0 lan
	on_host b sysctl -qw net.ipv4.conf.all.arp_ignore=1
}

# on_own_subnets HOST…
on_own_subnets() {
	local host
	machines "$@"
	for host; do
		OWN[$host]=10.99.${NUMBER[$host]}.2
		cable "$host" eth0 "lan-$host" "${OWN[$host]}/24"
		gateway "$host" "lan-$host" "10.99.${NUMBER[$host]}.254/24"
	done
}
hosts_routed() { on_own_subnets a b; }
hosts_routed3() { on_own_subnets a b c; }

# routes_by HOST N…: in the layout two_links, the route to the other host has a next hop on each of these links
routes_by() {
	local other=$((3 - NUMBER[$1])) hops='' n
	for n in "${@:2}"; do hops+=" nexthop via 10.$n.0.$other dev eth$n"; done
	does "$1" "ip route replace 10.9.9.$other src ${OWN[$1]} $hops"
}

# The nodes' addresses are on lo, and two links connect the hosts.  The routes take the first.
hosts_two_links() {
	local host n
	machines a b
	for host in a b; do
		OWN[$host]=10.9.9.${NUMBER[$host]}
		for n in 1 2; do cable "$host" "eth$n" "link$n" "10.$n.0.${NUMBER[$host]}/24"; done
		on_host "$host" ip address add "${OWN[$host]}/32" dev lo
		routes_by "$host" 1
	done
}

hosts_multipath() { hosts_two_links; routes_by a 1 2; routes_by b 1 2; }
hosts_two_links_trusted() { hosts_two_links; SETTING[b]='trusted-interfaces = eth2'; }
hosts_two_links_nerdctl() { hosts_two_links_trusted; SETTING[a]='trusted-interfaces = nerdctl0 eth3'; }

# on_fabric HOST [SOURCE]: its address is on lo, with a route from each other host over links of MTU 9000, as BGP makes them
on_fabric() {
	local n=${NUMBER[$1]} other
	OWN[$1]=10.9.9.$n
	on_internet "$1"
	cable "$1" eth1 "leaf-$1" "10.1.$n.2/30" 9000
	on_underlay sh -ec "ip address add 10.1.$n.1/30 dev leaf-$1; ip route add ${OWN[$1]} via 10.1.$n.2"
	switch_drops "$1-pub0" 'ip daddr 10.0.0.0/8'
	on_host "$1" ip address add "${OWN[$1]}/32" dev lo
	for other in 1 2 3; do
		((other == n)) || on_host "$1" ip route add "10.9.9.$other" via "10.1.$n.1" ${2:+src "${OWN[$1]}"}
	done
}
hosts_fabric() { machines a b; on_fabric a source; on_fabric b source; }
hosts_fabric3() { hosts_fabric; machines c; on_fabric c source; }
# The routes have no preferred source, and the links' addresses are not routed.
hosts_fabric_no_source() { machines a b; on_fabric a; on_fabric b; }

# The same over IPv6.  The kernel prefers the address of the link, and computes checksums itself, so that wrong ones are dropped.
hosts_fabric6_no_source() {
	local host n
	machines a b
	on_underlay sysctl -qw net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
	for host in a b; do
		n=${NUMBER[$host]} OWN[$host]=fd00:9::${NUMBER[$host]}
		cable "$host" eth1 "leaf-$host" "fd00:1:$n::2/64"
		on_underlay sh -ec "ip address add fd00:1:$n::1/64 dev leaf-$host; ip route add ${OWN[$host]} via fd00:1:$n::2"
		does "$host" "ethtool -K eth1 tx off >/dev/null; ip address add ${OWN[$host]}/128 dev lo; ip route add fd00:9::/64 via fd00:1:$n::1"
	done
}

# Policy-based IPsec in transport mode, for VXLAN only.
hosts_ipsec() {
	local host way from to aead="aead 'rfc4106(gcm(aes))' 0x0102030405060708090a0b0c0d0e0f1011121314 128"
	hosts_lan
	for host in a b; do
		for from in a b; do
			to=$(tr ab ba <<<"$from") way=in
			[[ $from != "$host" ]] || way=out
			does "$host" "ip xfrm state add src ${OWN[$from]} dst ${OWN[$to]} proto esp spi 0x10${NUMBER[$from]} $aead" ||
				skip "this kernel has no ESP"
			on_host "$host" ip xfrm policy add src "${OWN[$from]}" dst "${OWN[$to]}" proto udp dport 4789 dir "$way" tmpl proto esp
		done
	done
}

hosts_routed_lte() {
	hosts_routed
	cable b wwan0 lte 198.18.9.2/24
	gateway b lte 198.18.9.1/24 700
	switch_drops b-wwan0 'ip daddr 10.0.0.0/8'
}

hosts_cloud() {
	local host
	machines a b
	for host in a b; do
		OWN[$host]=10.0.0.${NUMBER[$host]}
		on_internet "$host"
		cable "$host" priv0 vpc "${OWN[$host]}/24" 1450
	done
}

# The cluster begins on the public addresses.
hosts_cloud_public() { hosts_cloud; OWN=([a]=198.18.1.2 [b]=198.18.2.2); }

# The router of the public networks also has a leg in the private one.
hosts_campus() { hosts_cloud; on_underlay ip address add 10.0.0.254/24 dev vpc; }

hosts_cloud3() {
	hosts_cloud
	machines c
	OWN[c]=10.0.0.3
	cable c priv0 vpc "${OWN[c]}/24" 1450
}

# b also knows a's public address, at which a answers.
hosts_cloud_seed() { hosts_cloud; SETTING[b]='seeds = 198.18.1.2'; }

# The provider drops forged source addresses, and the public firewall passes no gossip.
hosts_cloud_strict() {
	local host
	hosts_cloud
	for host in a b; do
		switch_drops "$host-pub0" "ip saddr != 198.18.${NUMBER[$host]}.2"
		switch_drops "$host-pub0" "th dport $NETD_PORT"
		switch_drops "$host-priv0" "ip saddr != ${OWN[$host]}"
	done
}

# a is behind a cloud's 1:1 NAT, and b joins at its public address.
hosts_cloud_nat() {
	machines a b
	on_lan a
	on_internet b
	OWN[b]=198.18.2.2 JOIN_AT[b]=198.18.1.2
	switch_drops b-pub0 'ip daddr 10.0.0.0/8'
	on_underlay nft "add table ip nat; add chain ip nat in { type nat hook prerouting priority -100; }
		add chain ip nat out { type nat hook postrouting priority 100; }
		add rule ip nat in ip daddr 198.18.1.2 dnat to ${OWN[a]}; add rule ip nat out ip saddr ${OWN[a]} snat to 198.18.1.2"
}

hosts_tailnet() {
	local host
	machines a b
	for host in a b; do
		OWN[$host]=100.64.0.${NUMBER[$host]}
		on_internet "$host"
		on_tailnet "$host"
	done
}

# slaac_address HOST: its stable address, from which the kernel derives a temporary one if use_tempaddr is set
slaac_address() { on_host "$1" ip address add "${OWN[$1]}/64" dev eth0 mngtmpaddr valid_lft 86400 preferred_lft 14400; }

# ipv6_lan USE-TEMPADDR
ipv6_lan() {
	local host
	machines a b
	for host in a b; do
		OWN[$host]=fd00:1::${NUMBER[$host]}
		on_host "$host" sysctl -qw "net.ipv6.conf.default.use_tempaddr=$1"
		cable "$host" eth0 lan
		slaac_address "$host"
	done
}
hosts_v6() { ipv6_lan 0; }
hosts_v6_privacy() { ipv6_lan 2; }

# A LAN with global addresses, to which b is connected by Wi-Fi.
hosts_v6_public() {
	machines a b
	OWN=([a]=2001:db8::1 [b]=2001:db8::2)
	cable a eth0 lan "${OWN[a]}/64"
	cable b wlan0 lan "${OWN[b]}/64 metric 600"
}

# a and c share a LAN.  b is elsewhere, and has a VPN to a only.
hosts_hub() {
	machines a b c
	on_lan a
	on_lan c
	on_internet b
	cable a wg0 vpn 10.8.0.1/24 1420
	cable b wg0 vpn 10.8.0.2/24 1420
	switch_drops b-pub0 'ip daddr 10.0.0.0/8'
	OWN[b]=10.8.0.2 JOIN_AT[b]=10.8.0.1
}

hosts_hub_routed() {
	hosts_hub
	on_host a sysctl -qw net.ipv4.ip_forward=1
	on_host b ip route add 10.99.0.0/24 via 10.8.0.1
	on_host c ip route add 10.8.0.0/24 via 10.99.0.1
}
