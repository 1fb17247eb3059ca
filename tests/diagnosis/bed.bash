# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# bed - the machines around the host, and the functions that obstacles.py calls.  layout.py has the same addresses.
#
#	inet 198.51.100.7 ── router ──┬── up0 192.168.1.10, the host
#	                       │      └── lan 192.168.1.20        │
#	                      vpn ─────────────────────────────── tun0

# ip_batch NAMESPACE COMMAND…
ip_batch() { printf '%s\n' "${@:2}" | ip -n "$1" -batch -; }

place_add() {
	ip netns add "$1"
	nsenter --net="/run/netns/$1" sh -ec 'echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad; ip link set lo up'
}

# machine_configure NAMESPACE IPV4_PREFIX IPV6_PREFIX NUMBER
machine_configure() {
	ip_batch "$1" 'link set eth0 up' "address add $2$4/24 dev eth0" "address add $3$4/64 dev eth0" \
		"route add default via ${2}1" "route add default via ${3}1"
}

# bed_start BR_NETFILTER
bed_start() {
	local place
	mount -t sysfs sysfs /sys
	sysctl -qew net.ipv6.conf.default.accept_dad=0 net.ipv4.conf.{all,default}.rp_filter=2 net.bridge.bridge-nf-call-ip{,6}tables="$1"
	for place in router lan inet; do place_add $place; done
	printf '%s\n' 'link add up0 up type veth peer name host netns router' 'address add 192.168.1.10/24 dev up0' \
		'address add 2001:db8:1::10/64 dev up0' 'route add default via 192.168.1.1' 'route add default via 2001:db8:1::1' | ip -batch -
	ip_batch router 'link add br0 up type bridge' 'link set host master br0 up' \
		'link add lan master br0 up type veth peer name eth0 netns lan' 'link add wan up type veth peer name eth0 netns inet' \
		'address add '{192.168.1.1/24,2001:db8:1::1/64}' dev br0' 'address add '{198.51.100.1/24,2001:db8:7::1/64}' dev wan'
	ip netns exec router sysctl -qew net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.bridge.bridge-nf-call-ip{,6}tables=0
	machine_configure lan 192.168.1. 2001:db8:1:: 20
	machine_configure inet 198.51.100. 2001:db8:7:: 7
	echo 'nameserver 192.168.1.1' >/etc/resolv.conf
}

# Adds tun0, whose peer masquerades the host's tunnel address and drops all other sources, as a VPN provider does.
vpn_connect() {
	[[ ! -e /run/netns/vpn ]] || return 0
	place_add vpn
	ip link add tun0 up type veth peer name tun0 netns vpn
	ip address add 10.8.0.2/24 dev tun0
	ip_batch router 'link add vpn up type veth peer name eth0 netns vpn' 'address add 203.0.113.1/24 dev vpn'
	ip_batch vpn 'link set '{tun0,eth0}' up' 'address add 10.8.0.1/24 dev tun0' 'address add 203.0.113.2/24 dev eth0' \
		'route add default via 203.0.113.1'
	ip netns exec vpn sysctl -qw net.ipv4.ip_forward=1
	ip netns exec vpn nft 'table ip vpn {
		chain postrouting { type nat hook postrouting priority 100; ip saddr 10.8.0.2 masquerade; }
		chain forward { type filter hook forward priority 0; iifname tun0 ip saddr != 10.8.0.2 drop; }
	}'
}

# filter_chain HOOK RULES [NAMESPACE]
filter_chain() { ${3:+ip netns exec "$3"} nft "table inet filter { chain $1 { type filter hook $1 priority 0; $2; }; }"; }

# accept_established_input IPTABLES…
accept_established_input() {
	"$@" -A INPUT -i lo -j ACCEPT
	"$@" -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
}

# Enables ufw with its default rules.  Its sysctls, modules and log would affect the machine.
ufw_enable() {
	sed -Ei 's/^(IPT_SYSCTL|IPT_MODULES)=.*/\1=/' /etc/default/ufw
	sed -i 's/^LOGLEVEL=.*/LOGLEVEL=off/' /etc/ufw/ufw.conf
	ufw --force enable
}
