#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# vlan, ipvlan, dummy and tap - interfaces that exist only in the container; and vrf
#
#	c1 eth0 ─── trunk0, wire0 (host) ──── far0 (outside)
#
# covers: plugins/{vlan,ipvlan,dummy,tap,vrf}.c plugins/common/container-only-link.* conf-examples/{vlan,ipvlan,dummy,tap,vrf}.conflist

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell; set by capture

load ../../lib/cni

setup() { lab_setup; }
teardown() { lab_teardown; }

# wire NAME: create a host interface connected to the namespace outside
wire() {
	netns_add outside
	in_ns host ip link add "$1" up type veth peer name far0 netns "$(netns_name outside)"
	in_ns outside ip link set far0 up
}

# lives TYPE: the checks common to all types, from ADD to DEL
lives() {
	local config
	config=$(conf "$1")
	netns_add c1 c2
	cni ADD "$1" "$config" id1 c1 eth0
	assert_ok
	assert_json '[.interfaces[] | .name, .sandbox] == ["eth0", $path] and .ips[0].interface == 0' \
		--arg path "$(netns_path c1)"
	[[ $(link_json c1 eth0 '.flags | index("UP") != null') == true ]]
	[[ $(link_json c1 eth0 '.addr_info[0].local') == "$(result_ip)" ]]
	config=$(with_prev "$config")
	cni CHECK "$1" "$config" id1 c1 eth0
	assert_silent

	# A second ADD is refused, and the DEL that follows leaves the first one's interface alone.
	cni ADD "$1" "$(conf "$1")" id2 c1 eth0
	assert_error 4 eth0
	cni DEL "$1" "$(conf "$1")" id2 c1 eth0
	assert_silent
	link_exists c1 eth0

	cni DEL "$1" "$(conf "$1")" id1 c1 eth0
	assert_silent
	! link_exists c1 eth0 || fail "eth0 should be gone"
	cni DEL "$1" "$(conf "$1")" id1 c1 eth0
	assert_silent
	[[ -z $(leases) ]] || fail "leases left"

	# GC finds it without a record.
	cni ADD "$1" "$(conf "$1")" id1 c1 eth0
	assert_ok
	strict_gc "$(conf "$1")" id1/eth0
	assert_silent
	link_exists c1 eth0
	strict_gc "$(conf "$1")"
	assert_silent
	! link_exists c1 eth0 || fail "GC should have removed eth0"
	[[ -z $(leases) ]] || fail "leases left by GC"
}

# refuses TYPE CODE FILTER WORD…: ADD fails, and nothing is left
refuses() {
	local type=$1 code=$2 filter=$3
	shift 3
	cni ADD "$type" "$(conf "$type" "$filter")" id1 c1 eth0
	assert_error "$code" "$@"
	[[ $(in_ns c1 ip -br link show | grep -vc '^lo') == 0 && -z $(leases) ]] || fail "something is left"
}

# Where no udev runs, /dev/net/tun comes with the driver.
need_tun() {
	[[ -e /dev/net/tun ]] || env modprobe tun || skip "kernel: no tun"
}

# tap_of NAMESPACE: "tap", its multiqueue and persist flags, and its owner
tap_of() { link_json "$1" eth0 '.linkinfo.info_data | "\(.type) \(.multi_queue) \(.persist) \(.user)"'; }

@test "tap: a process of the device's owner can open it" {
	need_tun
	lives tap
	cni ADD tap "$(conf tap '.runtimeConfig.mac = "02:00:5e:10:00:01"')" id1 c1 eth0
	assert_ok
	[[ $(tap_of c1) == "tap true true $(getent passwd 107 | cut -d: -f1 | grep . || echo 107)" ]]
	[[ $(link_json c1 eth0 '.address, .mtu') == $'02:00:5e:10:00:01\n1400' ]]
}

@test "tap: works without addresses, on a bridge in the container" {
	need_tun
	netns_add c1
	in_ns c1 ip link add br0 up type bridge
	cni ADD tap "$(conf tap 'del(.ipam, .owner, .group, .multiQueue) | .bridge = "br0"')" id1 c1 eth0
	assert_ok
	[[ $(link_json c1 eth0 .master) == br0 && $(tap_of c1) == "tap false true null" ]]
	cni DEL tap "$(conf tap 'del(.ipam)')" id1 c1 eth0
	cni ADD tap "$(conf tap '.bridge = "none0"')" id1 c1 eth0
	assert_error 7 bridge none0
}

# bats test_tags=kernel
@test "tap: selinuxContext labels the tap, not the IPAM plugin" {
	[[ -e /sys/fs/selinux ]] || skip "kernel: no SELinux"
	need_tun
	netns_add c1
	printf '#!/bin/sh\ncat /proc/$PPID/attr/exec >%s/label\nexec %s/host-local\n' "$BATS_TEST_TMPDIR" "$PLUGINS" \
		>"$BATS_TEST_TMPDIR/labelled"
	chmod +x "$BATS_TEST_TMPDIR/labelled"
	CNI_PATH=$BATS_TEST_TMPDIR cni ADD tap "$(conf tap '.ipam.type = "labelled"
		| .selinuxContext = "system_u:object_r:tun_tap_device_t:s0"')" id1 c1 eth0
	assert_ok
	[[ $(tap_of c1) == "tap true true "* ]]
	[[ -e $BATS_TEST_TMPDIR/label && ! -s $BATS_TEST_TMPDIR/label ]] || fail "IPAM has the label $(<"$BATS_TEST_TMPDIR/label")"
}

# bats test_tags=kernel
@test "dummy: gets an address without connectivity" {
	need_link_type dummy
	lives dummy
	refuses dummy 7 'del(.ipam)' ipam
}

# bats test_tags=kernel
@test "vlan: tagged packets arrive, and a VLAN takes only one container" {
	wire trunk0
	in_ns host ip link add link trunk0 name probe0 type vlan id 7 2>/dev/null || skip "kernel: no VLANs"
	in_ns host ip link del probe0
	lives vlan
	in_ns outside ip link add link far0 name far0.100 up type vlan id 100
	in_ns outside ip addr add 10.77.0.1/24 dev far0.100
	# IPAM would assign .2 next, which is in use on this network.
	in_ns outside ip addr add 10.77.0.2/24 dev far0.100
	rm -r "$LEASES"
	cni ADD vlan "$(conf vlan)" id1 c1 eth0
	assert_ok
	[[ $(result_ip) == 10.77.0.3 ]]
	wait_for 30 reaches c1 10.77.0.1
	cni ADD vlan "$(conf vlan)" id2 c2 eth0
	assert_fails "VLAN 100" trunk0
	cni DEL vlan "$(conf vlan)" id1 c1 eth0
	refuses vlan 7 '.vlanId = 4095' vlanId 4095
	refuses vlan 7 'del(.master)' master
	refuses vlan 7 '.mtu = 9000' mtu 9000 trunk0
}

# bats test_tags=kernel
@test "ipvlan: containers have their own addresses and the master's MAC address" {
	wire wire0
	in_ns host ip link add link wire0 name probe0 type ipvlan 2>/dev/null || skip "kernel: no ipvlan"
	in_ns host ip link del probe0
	lives ipvlan
	in_ns outside ip addr add 10.78.0.1/24 dev far0
	in_ns outside ip addr add 10.78.0.100/24 dev far0
	rm -r "$LEASES"
	cni ADD ipvlan "$(conf ipvlan)" id1 c1 eth0
	assert_ok
	[[ $(result_ip) == 10.78.0.101 ]]
	[[ $(link_json c1 eth0 .address) == "$(link_json host wire0 .address)" ]]
	wait_for 30 reaches c1 10.78.0.1
	cni DEL ipvlan "$(conf ipvlan)" id1 c1 eth0
	refuses ipvlan 7 '.mode = "l4"' mode l4
	refuses ipvlan 7 '.master = "none0"' master none0
	refuses ipvlan 7 'del(.ipam)' ipam

	# A master whose driver reports no carrier.
	in_ns host ip link add vx0 up type vxlan id 5 dstport 4789
	cni ADD ipvlan "$(conf ipvlan '.master = "vx0"')" id1 c1 eth0
	assert_ok
}

# bats test_tags=kernel
@test "vrf: the interface's routes are in a separate table, and the VRF is removed with its last port" {
	need_link_type vrf table 9
	local vrf prev
	netns_add c1
	cni ADD bridge "$(conf vrf)" id1 c1 eth0
	assert_ok
	vrf=$(jq -c --argjson prev "$out" '{cniVersion: $prev.cniVersion, name, prevResult: $prev} + .plugins[1]' \
		"$TOP_DIR/conf-examples/vrf.conflist")
	prev=$out
	cni ADD vrf "$vrf" id1 c1 eth0
	assert_ok
	assert_json '. == $prev' --argjson prev "$prev"
	[[ $(link_json c1 eth0 .master) == blue ]]
	[[ $(in_ns c1 ip -j route show table main) == '[]' ]]
	[[ $(in_ns c1 ip route show vrf blue) == *"default via 10.82.0.1 dev eth0"*"10.82.0.0/24 dev eth0"* ]]
	[[ $(in_ns c1 ip -6 route show vrf blue) == *"default via fd00:82::1 dev eth0"* ]]
	[[ $(link_json c1 eth0 '[.addr_info[].local] | index("fd00:82::2") != null') == true ]]
	in_ns c1 ip vrf exec blue ping -c1 -W10 10.82.0.1 >/dev/null || in_ns c1 ping -I blue -c1 -W10 10.82.0.1 >/dev/null
	cni CHECK vrf "$vrf" id1 c1 eth0
	assert_silent
	cni ADD vrf "$(jq -c '.table = 77' <<<"$vrf")" id1 c1 eth0
	assert_error 7 table blue 77
	cni DEL vrf "$vrf" id1 c1 eth0
	assert_silent
	! link_exists c1 blue || fail "the VRF should be gone"
	[[ $(link_json c1 eth0 .master) == null ]]
	cni DEL vrf "$vrf" id1 c1 eth0
	assert_silent
}

@test "vrf: DEL succeeds after an ADD that was refused because the device is not a VRF" {
	local vrf
	netns_add c1
	in_ns c1 ip link add blue type bridge
	cni ADD bridge "$(conf vrf)" id1 c1 eth0
	assert_ok
	vrf=$(jq -c --argjson prev "$out" '{cniVersion: $prev.cniVersion, name, prevResult: $prev} + .plugins[1]' \
		"$TOP_DIR/conf-examples/vrf.conflist")
	cni ADD vrf "$vrf" id1 c1 eth0
	assert_error 7 blue
	cni DEL vrf "$vrf" id1 c1 eth0
	assert_silent
	link_exists c1 blue
}

@test "vrf: STATUS checks the config" {
	cni STATUS vrf "$(chained vrf vrf)"
	assert_silent
	cni STATUS vrf "$(chained vrf vrf 'del(.vrfname)')"
	assert_error 7 'needs a name'
}

# A bridge stands in for the VRF, so that this test runs on any kernel.
@test "vrf: CHECK reports a missing device, an interface outside it, another table or kind, and a device that is down" {
	local vrf
	netns_add c1
	cni ADD bridge "$(conf vrf)" id1 c1 eth0
	assert_ok
	vrf=$(jq -c --argjson prev "$out" '{cniVersion: $prev.cniVersion, name, prevResult: $prev, table: 77} + .plugins[1]' \
		"$TOP_DIR/conf-examples/vrf.conflist")
	check_reports() {
		cni CHECK vrf "$vrf" id1 c1 eth0
		assert_error 100 "$@"
	}
	check_reports 'blue is missing in the container'
	in_ns c1 ip link add blue up type bridge
	check_reports 'eth0 in the container is not in the VRF blue'
	in_ns c1 ip link set eth0 master blue
	check_reports 'the VRF blue has table' 'not 77'
	vrf=$(jq -c 'del(.table)' <<<"$vrf")
	check_reports 'blue in the container is not a VRF'
	in_ns c1 ip link set blue down
	check_reports 'the VRF blue in the container is down'
	in_ns c1 ip link del eth0
	check_reports 'eth0 is missing in the container'
}

@test "a kernel without the driver is an error that names it" {
	local kind driver
	netns_add c1
	in_ns host ip link add trunk0 up type bridge
	in_ns host ip link add wire0 up type bridge
	for kind in dummy vlan:8021q ipvlan; do
		driver=${kind#*:} kind=${kind%:*}
		! in_ns host ip link add probe0 link wire0 type "$kind" 2>/dev/null || skip "kernel: it has them"
		cni ADD "$kind" "$(conf "$kind")" id1 c1 eth0
		assert_fails "lacks CONFIG_${kind^^}" "modprobe $driver"
		[[ -z $(leases) ]]
	done
}
