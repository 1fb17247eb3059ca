#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# masq - ipMasq and macspoofchk, verified with traffic: which source address arrives where, with and without
# br_netfilter, and beside other programs' rules
#
#	  c1 eth0        c2 eth0
#	     |              |
#	  hv…------------hv…
#	          bridge           host     wan0 203.0.113.1 ---- .2 eth0 outside
#
# covers: lib/firewall/forward/{masquerade,antispoof}.* lib/firewall/iptables/{iptables,backend-dispatch}.*
# covers: lib/firewall/ruleset/ruleset{,-inet,-bridge,-sets}.* lib/base/subprocess.* tests/lib/py/multicast.py

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/cni

HOST4=203.0.113.1
HOST6="[2001:0db8:0000:0000:0000:0000:0000:0001]"	# as socat writes it
REFERENCE=/usr/lib/cni

setup() {
	lab_setup
	netns_add c1 c2
	outside_add
}
teardown() { lab_teardown; }

# add_pair CONF [CONF]: both containers; sets $ip1 and $ip2
add_pair() {
	cni_add bridge c1 "$1"
	ip1=$(result_ip)
	cni_add bridge c2 "${2:-$1}"
	ip2=$(result_ip)
}

# ipv6_of CONTAINER
ipv6_of() { link_json "$1" eth0 '.addr_info[] | select(.family == "inet6" and .scope == "global") | .local'; }

# socat_form ADDRESS: an IPv6 address as socat writes it
socat_form() { python3 -c 'import ipaddress, sys; print("[" + ipaddress.ip_address(sys.argv[1]).exploded + "]")' "$1"; }

# assert_source FROM TO ADDRESS EXPECTED
assert_source() {
	local source
	source=$(tcp_source "$1" "$2" "$3")
	[[ $source == "$4" ]] || fail "from $1 to $2 ($3) it arrives as ${source:-nothing}, not as $4"
}

# assert_masqueraded: of $ip1 and $ip2, in both families
assert_masqueraded() {
	assert_source c1 outside 203.0.113.2 "$HOST4"
	assert_source c1 outside 2001:db8::2 "$HOST6"
	assert_source c1 c2 "$ip2" "$ip1"
	assert_source c1 c2 "$(ipv6_of c2)" "$(socat_form "$(ipv6_of c1)")"
}

# same_bridge SUBNET GATEWAY SUBNET GATEWAY: a second network on the bridge dual0
same_bridge() {
	conf bridge-dual-stack '.name = "second" | .isDefaultGateway = false | .isGateway = false
		| .ipam.ranges = [[{subnet: $net4, gateway: $gw4}], [{subnet: $net6, gateway: $gw6}]]
		| .ipam.routes = [{dst: "0.0.0.0/0"}, {dst: "::/0"}]' \
		--arg net4 "$1" --arg gw4 "$2" --arg net6 "$3" --arg gw6 "$4"
}

static() {
	conf bridge-static '.ipMasq = true | .ipam.routes = [{dst: "0.0.0.0/0"}]
		| .ipam.addresses = [{address: $ip, gateway: "10.69.0.1"}]' --arg ip "$1"
}

# ---- which address is seen --------------------------------------------------

# bats test_tags=br_netfilter
@test "outside sees the host's address, the network sees the container's: with br_netfilter" {
	br_netfilter 1
	add_pair "$(conf bridge-dual-stack)"
	assert_masqueraded
}

# bats test_tags=kernel
@test "outside sees the host's address, the network sees the container's: without br_netfilter" {
	br_netfilter 0
	add_pair "$(conf bridge-dual-stack)"
	assert_masqueraded
}

@test "an administrator's SNAT rule decides a network's source address" {
	add_pair "$(conf bridge)"
	in_ns host ip addr add 203.0.113.25/24 dev wan0
	in_ns host iptables -t nat -A POSTROUTING -s "$ip1" -o wan0 -j SNAT --to-source 203.0.113.25
	assert_source c1 outside 203.0.113.2 203.0.113.25
	assert_source c2 outside 203.0.113.2 "$HOST4"
	assert_source c1 c2 "$ip2" "$ip1"
}

@test "a packet that the host routes back out of its own bridge keeps its address" {
	local on
	in_ns host sysctl -qw net.ipv6.conf.all.forwarding=1
	add_pair "$(conf bridge-dual-stack)" "$(same_bridge 10.7.0.0/24 10.7.0.1 fd00:7::/64 fd00:7::1)"
	in_ns host ip addr add 10.7.0.1/24 dev dual0
	in_ns host ip addr add fd00:7::1/64 dev dual0 nodad
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		assert_source c1 c2 "$ip2" "$ip1"
		assert_source c2 c1 "$ip1" "$ip2"
		assert_source c1 c2 "$(ipv6_of c2)" "$(socat_form "$(ipv6_of c1)")"
	done
}

@test "another network of the host sees the host's address" {
	local other
	other=$(conf bridge '.ipMasq = false')
	add_pair "$(conf bridge-dual-stack)" "$other"
	assert_source c1 c2 "$ip2" 192.168.1.1
	assert_source c2 c1 "$ip1" "$ip2"
}

# multicast GROUP: the source address of c1's datagram outside
multicast() {
	"$PY_DIR/multicast.py" "$(netns_path c1)" eth0 "$(netns_path host)" dual0 wan0 \
		"$(netns_path outside)" eth0 "$1"
}

@test "multicast that is routed keeps its source" {
	[[ -e /proc/net/ip_mr_vif && -e /proc/net/ip6_mr_vif ]] || skip "kernel: no multicast routing"
	cni_add bridge c1 "$(conf bridge-dual-stack)"
	in_ns outside ip route add 10.66.0.0/16 via 203.0.113.1
	in_ns outside ip route add fd00:66::/64 via 2001:db8::1
	# With br_netfilter the connection's NAT is decided on the bridge, before routing.
	br_netfilter 0
	[[ $(multicast 239.1.1.1) == "$(result_ip 0)" ]] || fail "239.1.1.1: $(multicast 239.1.1.1)"
	[[ $(multicast ff0e::1:1) == "$(result_ip 1)" ]] || fail "ff0e::1:1: $(multicast ff0e::1:1)"
	# Control: this test would notice masquerading.
	in_ns host nft flush chain inet heddle postrouting
	in_ns host nft add rule inet heddle postrouting oifname wan0 masquerade
	[[ $(multicast 239.1.1.2) == "$HOST4" ]]
}

# ---- address ownership ------------------------------------------------------

@test "a running container's address is refused to another, and the error names the holder" {
	cni_add bridge c1 "$(static 10.69.0.7/24)"
	cni ADD bridge "$(static 10.69.0.7/24)" c2 c2 eth0
	assert_error 999 10.69.0.7 byhand0 "by-hand c1 eth0"
	cni DEL bridge "$(static 10.69.0.7/24)" c2 c2 eth0
	assert_silent
	assert_source c1 outside 203.0.113.2 "$HOST4"
}

@test "the address of a container that vanished without a DEL is free again" {
	local old
	old=$(static 10.69.0.7/24)
	cni_add bridge c1 "$old"
	old=$(with_prev "$old")
	netns_del c1
	wait_for 30 eval '[[ -z $(host_links | grep -v wan0) ]]'
	cni_add bridge c2 "$(static 10.69.0.7/24)"
	# A late DEL takes nothing from the new holder.
	cni DEL bridge "$old" c1 "" eth0
	assert_silent
	assert_source c2 outside 203.0.113.2 "$HOST4"
}

@test "after nft flush ruleset CHECK fails, and the next ADD recreates the table" {
	cni_add bridge c1 "$(conf bridge)"
	in_ns host nft flush ruleset
	cni CHECK bridge "$(with_prev "$(conf bridge)")" c1 c1 eth0
	assert_error 100 "table inet heddle"
	cni_add bridge c2 "$(conf bridge)"
	assert_source c2 outside 203.0.113.2 "$HOST4"
	cni DEL bridge "$(conf bridge)" c1 c1 eth0
	assert_silent
	assert_source c2 outside 203.0.113.2 "$HOST4"
}

@test "a saved and restored ruleset serves containers old and new" {
	local saved=$BATS_TEST_TMPDIR/ruleset
	cni_add bridge c1 "$(conf bridge '.macspoofchk = true')"
	in_ns host nft list ruleset >"$saved"
	in_ns host nft flush ruleset
	in_ns host nft -f "$saved"
	diff "$saved" <(in_ns host nft list ruleset)
	cni_add bridge c2 "$(conf bridge '.macspoofchk = true')"
	assert_source c1 outside 203.0.113.2 "$HOST4"
	assert_source c2 outside 203.0.113.2 "$HOST4"
	# The restored table was recognised, not recreated.
	diff <(grep -v elements "$saved") <(in_ns host nft list ruleset | sed '/elements/,/}/d')
	cni DEL bridge "$(conf bridge)" c1 c1 eth0
	cni DEL bridge "$(conf bridge)" c2 c2 eth0
	[[ -z $(nft_elements) ]]
}

# ---- macspoofchk ------------------------------------------------------------

@test "macspoofchk: a container that changes its MAC is cut off until it changes back" {
	local on mac
	add_pair "$(conf bridge-macspoofchk)"
	mac=$(link_json c1 eth0 .address)
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		reaches c1 "$ip2"
		in_ns c1 ip link set eth0 address 02:00:00:00:00:99
		cannot_reach c1 "$ip2"
		cannot_reach c1 10.68.0.1
		in_ns c1 ip link set eth0 address "$mac"
		reaches c1 "$ip2"
		reaches c1 10.68.0.1
	done
}

@test "macspoofchk of one container leaves others on its bridge alone" {
	cni_add bridge c1 "$(conf bridge-macspoofchk)"
	cni_add bridge c2 "$(conf bridge-macspoofchk '.macspoofchk = false')"
	in_ns c2 ip link set eth0 address 02:00:00:00:00:99
	reaches c2 10.68.0.1
}

# floating_macs: the MACs in the set of floating addresses
floating_macs() { in_ns host nft list set inet heddle floating4 | grep -oE '(..:){5}.. \.' | tr -d ' .' | sort | xargs; }

@test "ipMasqSubnet: a container restarted without a DEL keeps no element of its old MAC" {
	local config parts
	for parts in . '.firewall = {}'; do
		config=$(conf bridge-static ".ipMasq = true | .ipMasqSubnet = true | $parts")
		cni_add bridge c1 "$config"
		in_ns c1 ip link del eth0
		cni_add bridge c1 "$config"
		[[ $(floating_macs) == "$(link_json c1 eth0 .address)" ]] || fail "$parts: $(floating_macs)"
		cni DEL bridge "$(with_prev "$config")" c1 c1 eth0
		assert_silent
		[[ -z $(floating_macs) ]]
	done
}

@test "ipMasqSubnet: CHECK and DEL accept a MAC that a later plugin has changed" {
	local config
	config=$(conf bridge-static '.ipMasq = true | .ipMasqSubnet = true')
	cni_add bridge c1 "$config"
	config=$(with_prev "$config" | jq -c '(.prevResult.interfaces[] | select(.sandbox)).mac = "02:00:00:00:00:09"')
	in_ns c1 ip link set eth0 address 02:00:00:00:00:09
	cni CHECK bridge "$config" c1 c1 eth0
	assert_silent
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	[[ -z $(floating_macs) ]]
}

# ---- backend "iptables" -----------------------------------------------------

@test "backend iptables: outside sees the host's address, the network the container's" {
	br_netfilter 1
	add_pair "$(conf bridge-dual-stack '.ipMasqBackend = "iptables"')"
	assert_masqueraded
	[[ $(in_ns host nft list tables) != *heddle* ]]
}

@test "backend iptables: ipMasqSourceV4 and ipMasqSourceV6 choose the source address" {
	local config
	in_ns host ip addr add 203.0.113.25/24 dev wan0
	in_ns host ip addr add 2001:db8::25/64 dev wan0 nodad preferred_lft 0
	config=$(conf bridge-dual-stack '.ipMasqBackend = "iptables" | .ipMasqSourceV4 = "203.0.113.25" | .ipMasqSourceV6 = "2001:db8::25"')
	cni_add bridge c1 "$config"
	config=$(with_prev "$config")
	assert_source c1 outside 203.0.113.2 203.0.113.25
	assert_source c1 outside 2001:db8::2 "$(socat_form 2001:db8::25)"
	cni CHECK bridge "$config" c1 c1 eth0
	assert_silent
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	[[ $(nat_rules host) != *SNAT* ]]
}

@test "backend iptables: the rules match the upstream plugin's" {
	local config
	[[ -x $REFERENCE/bridge && -x $REFERENCE/static ]] || skip "the reference plugins are not installed"
	netns_add host-reference
	in_ns host-reference ip link set lo up
	config=$(conf bridge-static '.cniVersion = "1.0.0" | .ipMasq = true | .ipam.routes = []')
	cni ADD bridge "$(jq -c '.ipMasqBackend = "iptables"' <<<"$config")" c1 c1 eth0
	assert_ok
	capture feed "$config" env CNI_COMMAND=ADD CNI_PATH="$REFERENCE" CNI_CONTAINERID=c1 \
		CNI_NETNS="$(netns_path c2)" CNI_IFNAME=eth0 \
		nsenter --net="$(netns_path host-reference)" -- "$REFERENCE/bridge"
	assert_ok
	diff <(nat_rules host) <(nat_rules host-reference) || fail "the rules differ"
}

@test "backend iptables: DEL with an empty netns and no prevResult removes all of it" {
	local config
	config=$(conf bridge-dual-stack '.ipMasqBackend = "iptables"')
	add_pair "$config"
	cni DEL bridge "$config" c1 "" eth0
	assert_silent
	[[ $(nat_rules host | grep -c -- '-j CNI-') == 2 ]]
	# Even if the config now names the other backend.
	cni DEL bridge "$(conf bridge-dual-stack)" c2 "" eth0
	assert_silent
	[[ $(nat_rules host | grep -c CNI-) == 0 ]]
}

@test "backend iptables: GC removes the chains of containers that are gone" {
	local config
	config=$(conf bridge-dual-stack '.ipMasqBackend = "iptables"')
	add_pair "$config"
	container_exit c1
	cni_gc "$(conf bridge-dual-stack)" c2/eth0
	assert_silent
	[[ $(nat_rules host | grep -c -- '-j CNI-') == 2 ]]
	assert_source c2 outside 203.0.113.2 "$HOST4"
}
