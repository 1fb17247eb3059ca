#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# upstream-conversion - the manual's jq program that converts a heddle network for upstream's plugins
#
# covers: docs/upstream.md conf-examples/to-upstream.jq lib/network/conflist.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/command

setup() {
	lab_setup
	heddle_setup
}
teardown() { lab_teardown; }

# convert_network OPTION…: create the network web, remove it again, and capture the conversion of its file, after the jq filter $EDIT
convert_network() {
	local recipe
	recipe=$(grep $'^\tjq -f' "$TOP_DIR/docs/upstream.md")
	recipe=${recipe/\/usr\/share\/doc\/heddle/$TOP_DIR}
	heddle_ok network create --subnet 10.33.5.0/24 "$@" web
	jq "${EDIT:-.}" "$CNI_CONF_DIR/zz-heddle-web.conflist" >"$BATS_TEST_TMPDIR/zz-heddle-web.conflist"
	heddle_ok network rm web
	capture sh -c "${recipe/\/etc\/cni\/net.d/$BATS_TEST_TMPDIR}"
}

# assert_upstream_assigns ADDRESSES: all that upstream's host-local assigns from the last range set of $out
assert_upstream_assigns() {
	local config i addresses=()
	assert_ok
	config=$(jq --arg dir "$(mktemp -d -p "$BATS_TEST_TMPDIR")" \
		'.plugins[0] + {name, cniVersion} | .ipam.dataDir = $dir | .ipam.ranges |= .[-1:]' <<<"$out")
	for i in {1..5}; do
		cni_reference ADD host-local "$config" "id$i" c1 eth0
		((status == 0)) || break
		addresses+=("$(result_ip 0)")
	done
	[[ ${addresses[*]} == "$1" ]] || fail "assigned: ${addresses[*]}"
}

# assert_stops KEYS OPTION…
assert_stops() {
	convert_network "${@:2}"
	[[ $status != 0 && -z $out && $errout == *"would lose: $1" ]] || fail "it should stop at $1"
}

@test "upstream assigns only the addresses of a converted range" {
	need_upstream host-local
	netns_add c1
	convert_network --gateway 10.33.5.1 --ip-range 10.33.5.252/30 --aux-address printer=10.33.5.9
	assert_upstream_assigns '10.33.5.252 10.33.5.253 10.33.5.254'
	convert_network --ip-range 10.33.5.0/30
	assert_upstream_assigns '10.33.5.2 10.33.5.3'
	EDIT='.plugins[0].ipam.ranges[0][0].ipRange = "10.33.5.20-10.33.5.22"' convert_network
	assert_upstream_assigns '10.33.5.20 10.33.5.21 10.33.5.22'
	EDIT='.plugins[0].ipam.ranges[1][0].ipRange = "fd00:33::7-fd00:33::8"' convert_network --ipv6 --subnet fd00:33::/64
	assert_upstream_assigns 'fd00:33::7 fd00:33::8'
}

@test "upstream's plugins run the converted chain with its bandwidth limit" {
	local list type result=null
	need_upstream bandwidth
	netns_add c1
	convert_network -o ingress_rate=8mbit
	assert_ok
	[[ $errout == *'does not block unpublished ports'* ]] || fail "it should warn"
	list=$out
	for type in bridge portmap firewall bandwidth; do
		cni_reference ADD "$type" "$(jq --arg type "$type" --argjson result "$result" \
			'(.plugins[] | select(.type == $type)) + {name, cniVersion, prevResult: $result}' <<<"$list")" c1 c1 eth0
		assert_ok
		result=$out
	done
	reaches c1 10.33.5.1
	[[ $(in_ns host tc qdisc show) == *tbf*'rate 8Mbit'* ]]
}

@test "the conversion stops at a restriction that upstream lacks, and names it" {
	assert_stops 'egress, ingress' --allow-egress none --allow-ingress 192.0.2.0/24
	assert_stops exclude --aux-address printer=10.33.5.9
	assert_stops exclude --ip-range 10.33.5.128/25 --aux-address printer=10.33.5.130
	assert_stops ipRange --ipv6 --subnet fd00:33::/64 --ip-range fd00:33::100/120
	assert_stops internal --internal
	assert_stops ingressPolicy -o icc=false
	assert_stops strict -o isolate=strict
	assert_stops hostIP -o com.docker.network.bridge.host_binding_ipv4=127.0.0.1
}
