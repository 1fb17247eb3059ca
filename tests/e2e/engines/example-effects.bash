# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2154 # jq programs; tests/lib sets variables
#
# example-effects - what each example conflist is there to show, for examples.bats
#
# shows_NAME checks conf-examples/NAME.conflist, and the conflist in heddle-NAME(8) or NAME.md.  A page's second conflist has
# shows_NAME_2.  For an example with ipMasq, assert_masquerading_network has already started lan and the containers first and second.

# addresses PLACE [-4]: those of eth0
addresses() { at "$1" ip "${@:2}" -o address show dev eth0 scope global | awk '{ sub("/.*", "", $4); print $4 }' | xargs; }
assert_addresses() { [[ $(addresses "$1") == "$2" ]] || fail "$1 should have the addresses '$2', but has '$(addresses "$1")'"; }

# assert_prints PATTERN COMMAND…
assert_prints() {
	local text
	text=$("${@:2}")
	[[ $text == *$1* ]] || fail "${*:2} should print '$1', but prints: $text"
}

# assert_pings PLACE ADDRESS…
assert_pings() {
	local address
	for address in "${@:2}"; do wait_for 5 at "$1" "${PING_ONCE[@]}" "$address" >/dev/null; done
}

assert_connects() { [[ $(connect "$@") != nothing ]] || fail "$1 should reach $2, port $3"; }
assert_blocked() { [[ $(connect_briefly "$@") == nothing ]] || fail "$1 should not reach $2, port $3"; }

# attach NAME OPTION…: a namespace that is then a PLACE, for what ctr cannot pass to the plugins: names, ports and addresses
attach() {
	container_attach a "$@"
	track_namespace "$1" a "$1"
}

# ---- examples that masquerade -----------------------------------------------------

set_forward_policy() { on_host a sh -ec "iptables -P FORWARD $1; ip6tables -P FORWARD $1"; }

# Behind the policy of Docker and ufw, containers reach each other and the LAN, which has no route to them yet.
assert_way_out() {
	local address
	set_forward_policy DROP
	start first
	start second
	listen lan 443
	assert_prints '10.99.0.1 to' connect first 10.99.0.2 443
	[[ $(addresses first) != *:* ]] || assert_prints 'fd00:99::1 to' connect first fd00:99::2 443
	for address in $(addresses first); do assert_pings second "$address"; done
	set_forward_policy ACCEPT
}

# The policy example stays open to the LAN, and ptp to and from other networks.  That also shows that the probes can succeed.
assert_masquerading_network() {
	local address from_lan=assert_blocked between_networks=assert_blocked
	case $(example '[.plugins[].type] | join(" ")') in
	*policy) from_lan=assert_connects ;;
	ptp*) between_networks=assert_connects ;;
	esac
	host_start lan
	assert_way_out

	behind_router lan a
	heddle a network create --disable-dns --ipv6 --subnet 172.30.0.0/24 --subnet fd00:30::/64 other >/dev/null
	attach stranger --network other
	listen first 80 8000
	for address in $(addresses first); do
		assert_connects a "$address" 80
		$from_lan lan "$address" 80
		$between_networks stranger "$address" 80
	done
	listen stranger 80
	for address in $(addresses stranger); do
		[[ $address != *:* || $(addresses first) == *:* ]] || continue
		$between_networks first "$address" 80
	done
	heddle a detach stranger
}

assert_publishes_port() {
	attach web --network "$(example .name)" -p 8080:80
	listen web 80
	assert_connects lan 10.99.0.1 8080
	[[ $(addresses web) != *:* ]] || assert_connects lan fd00:99::1 8080
	heddle a detach web
}

shows_bridge() { assert_addresses first 10.33.1.128; }
shows_bridge_dual_stack() { assert_addresses first '10.66.8.0 fd00:66::2'; }
shows_portmap() { assert_publishes_port; }
shows_ptp() { assert_prints 'via 10.70.0.1' at first ip route get "$(addresses second -4)"; }

shows_plugins() {
	assert_addresses first 10.77.0.128
	assert_publishes_port
}

shows_lows_network() {
	assert_addresses first 192.168.1.129
	assert_addresses second 192.168.1.131
	assert_publishes_port
}

shows_parts() {
	assert_prints '= 1' at first sysctl net.ipv4.conf.eth0.log_martians
	assert_publishes_port
}

shows_dnsname() {
	local name
	attach db --network named --name db
	for name in db db.named.internal; do
		assert_prints "NOERROR $(addresses db -4)" at first "$PY_DIR/dns.py" lookup $name A at=169.254.53.53
	done
	heddle a detach db
}

# The manual's example has an ACL in place of portmap.
shows_firewall() {
	if [[ $CONFLIST == *.scd/1 ]]; then assert_connects lan 10.74.0.2 8000; else assert_publishes_port; fi
}

shows_firewall_lists() {
	listen lan 80
	assert_connects a 10.99.0.2 80
	assert_blocked first 10.99.0.2 80
	assert_blocked lan 10.76.0.2 8000
	at lan ip address add 203.0.113.2/32 dev eth0
	at lan ip route add 10.76.0.0/24 via 10.99.0.1 src 203.0.113.2
	at a ip route add 203.0.113.2 via 10.99.0.2
	assert_connects lan 10.76.0.2 8000
}

# ctr's containers are not pods.  A pod does not start without the agent that enforces its policies.
shows_policy() {
	container_new a pod
	call_plugin ADD 0 /run/netns/pod
	assert_ok
	CNI_ARGS='IgnoreUnknown=1;K8S_POD_NAMESPACE=default;K8S_POD_NAME=web' call_plugin ADD -1 /run/netns/pod "$out"
	assert_json '.code == 11 and (.msg | contains("NetworkPolicy agent"))'
	call_plugin DEL 0 /run/netns/pod
	assert_silent
}

# ---- other bridges ----------------------------------------------------------------

shows_bridge_internal() {
	start first
	start second
	assert_pings first "$(addresses second)"
	fails_with unreachable at first ip route get 10.99.0.1
}

shows_bridge_l2() {
	start first
	start second
	assert_addresses first ''
	at first ip address add 192.0.2.1/24 dev eth0
	at second ip address add 192.0.2.2/24 dev eth0
	assert_pings first 192.0.2.2
}

shows_bridge_macspoofchk() {
	start first
	assert_pings first 10.68.0.1
	at first ip link set eth0 address 02:00:00:00:00:09
	unanswered at first ping -c 1 -W 0.5 10.68.0.1
}

shows_bridge_static() {
	start first
	assert_addresses first '10.69.0.7 fd00:69::7'
	assert_pings first 10.69.0.1 fd00:69::1
	assert_prints 'via 10.69.0.254 *metric 77 mtu 1400 advmss 1300' at first ip route show 203.0.113.0/24
}

shows_static() {
	start first
	assert_addresses first '10.33.1.5 fd00:1::5'
	routes_via first 10.33.1.1
}

shows_host_local() {
	start first
	assert_addresses first 10.33.1.128
	attach fixed --network home-network:ip=10.33.1.7
	assert_pings first 10.33.1.1 10.33.1.7
	heddle a detach fixed
	fails_with 10.33.1.5 heddle a attach --network home-network:ip=10.33.1.5 fixed
}

shows_tuning() {
	start first
	assert_prints 'mtu 1400' at first ip link show eth0
	assert_prints '= 1024*= 1' at first sysctl net.core.somaxconn net.ipv4.conf.eth0.arp_filter
}

shows_sbr() {
	start first
	assert_prints 'via 10.74.0.1 dev eth0 table 100' at first ip route get 10.99.0.1 from 10.74.0.2
	fails_with unreachable at first ip route get 10.99.0.1
	assert_pings a 10.74.0.2
}

shows_overlay() {
	host_start b
	cluster_found a
	cluster_join b a
	network_create b warp >/dev/null
	network_everywhere warp a b
	start first
	overlay_attach b warp remote
	will_reach b remote "$(addresses first -4)"
}

# ---- interfaces on the host's LAN ---------------------------------------------------

# plug_in [ADDRESS]: create the interface that the example names, with a cable to far0 of the host lan
plug_in() {
	host_make lan
	host_link a "$(example '.plugins[0] | .master // .device')" lan far0
	[[ -z ${1:-} ]] || at lan ip address add "$1" dev far0
}

shows_macvlan() {
	plug_in 10.72.0.1/24
	start first
	assert_pings lan 10.72.0.100
}

shows_macvlan_l2() {
	plug_in 192.0.2.1/24
	start first
	assert_addresses first ''
	at first ip address add 192.0.2.2/24 dev eth0
	assert_pings lan 192.0.2.2
}

shows_host_device() {
	plug_in 10.73.0.1/24
	start first
	assert_pings lan 10.73.0.2
	fails_with 'does not exist' at a ip link show "$(example '.plugins[0].device')"
}

shows_dhcp() {
	host_start lan
	printf '%s\n' 'interface eth0' 'start 10.99.0.50' 'end 10.99.0.50' 'option subnet 255.255.255.0' 'lease_file /run/leases' \
		>"$BATS_TEST_TMPDIR/udhcpd.conf"
	daemon_start lan udhcpd busybox udhcpd -f -a 10 "$BATS_TEST_TMPDIR/udhcpd.conf"
	daemon_start a dhcp "$PLUGINS/dhcp" daemon -pidfile /run/dhcp.pid
	wait_for_server udp 67 at lan
	wait_for on_host a test -s /run/dhcp.pid
	start first
	assert_pings lan 10.99.0.50
}

# ---- devices that a kernel may lack -------------------------------------------------
#
# Without the device, only the example's versions and keys, GC and STATUS are checked.

# kernel_lacks IP-LINK-ARGUMENT…
kernel_lacks() {
	[[ $(unshare --net sh -c "ip link add name parent type veth && ip link add name probe $*" 2>&1) == *'Unknown device type'* ]]
}

shows_bandwidth() {
	if kernel_lacks type ifb; then return; fi
	start first
	assert_prints 'rate 100Mbit' at a tc qdisc show
	assert_prints 'rate 50Mbit' at a tc qdisc show
}

shows_dummy() {
	if kernel_lacks type dummy; then return; fi
	start first
	assert_prints eth0 at first ip link show type dummy
	assert_addresses first 10.79.0.2
}

shows_ipvlan() {
	plug_in 10.78.0.1/24
	if kernel_lacks link parent type ipvlan; then return; fi
	start first
	assert_prints eth0 at first ip link show type ipvlan
	assert_pings lan 10.78.0.100
}

shows_vlan() {
	plug_in
	if kernel_lacks link parent type vlan id 100; then return; fi
	at lan ip link add tagged up link far0 type vlan id 100
	at lan ip address add 10.77.0.1/24 dev tagged
	start first
	assert_pings lan 10.77.0.2
}

shows_vrf() {
	if kernel_lacks type vrf table 1; then return; fi
	start first
	assert_prints 'default via 10.82.0.1 dev eth0' at first ip route show vrf blue
	assert_pings a 10.82.0.2
}

shows_tap() {
	if [[ ! -c /dev/net/tun ]]; then return; fi
	start first
	assert_addresses first 10.80.0.2
	assert_prints 'mtu 1400 *type tap *multi_queue' at first ip -d link show eth0
	assert_prints 'user 107 group 107' at first unshare --mount sh -c 'mount -t sysfs sysfs /sys && ip tuntap show'
}

# ---- no interface of the container's own --------------------------------------------

# runc brings lo up itself, so only a direct call shows that the plugin does.
shows_loopback() {
	start first
	on_host a ip netns add direct
	call_plugin ADD 0 /run/netns/direct
	assert_ok
	container_reaches a direct 127.0.0.1
}

shows_none() {
	shows_loopback
	[[ $(at first ip -brief link show up | cut -d ' ' -f 1) == lo ]]
}

# --net-host would select the namespace of the shared containerd.  ctr does not print the result, so a direct call checks that.
shows_host() {
	start first --with-ns "network:/proc/${HOST_PIDS[a]}/ns/net"
	assert_addresses first '10.99.0.1 fd00:99::1'
	call_plugin ADD 0 "/proc/${HOST_PIDS[a]}/ns/net"
	assert_ok
	assert_json 'any(.ips[]; .address == "10.99.0.1/24")'
}
