#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Config keys that are empty, switched off, or missing by the time of DEL
#
# covers: plugins/chained/portmap.c plugins/common/attachment-host-state.c

# shellcheck disable=SC2154 # set by cni.bash and portmap.bash

load ../../lib/cni
load portmap

@test "an empty resolvConf or mac means that the key is not set" {
	plug c1 '.ipam.resolvConf = ""'
	assert_json '(.dns // {}) == {}'
	plug c2 '.mac = ""'
	assert_json '.interfaces[2].mac | test("^([0-9a-f]{2}:){5}[0-9a-f]{2}$")'
}

@test "REPAIR does not masquerade a network without ipMasq" {
	local config
	plug c1 '.ipMasq = false'
	config=$(with_prev "$(conf portmap '.ipMasq = false')")
	in_ns c1 ip -4 address flush dev eth0
	cni REPAIR bridge "$config" c1 c1 eth0
	assert_ok
	ports_serve outside 80
	in_ns outside ip route replace 10.75.0.0/24 via "$WAN4"
	assert_answer "* 80 $ip" c1 tcp "$OUTSIDE4" 80
}

@test "DEL removes the elements of masqAll when the config has lost the key" {
	publish c1 "$(port_mapping 8080 80)" '.masqAll = true'
	in_ns host nft list set inet heddle masqall4 | grep -qF "$ip"
	unpublish c1 "$(port_mapping 8080 80)"
	assert_unpublished
}

@test "masqAll masquerades no client when snat is false" {
	local backend filter
	plug c1
	ports_serve c1 80
	for backend in nftables iptables; do
		filter=".backend = \"$backend\" | .snat = false | .masqAll = true"
		add c1 "$(port_mapping 8080 80)" "$filter"
		((status == 0)) || fail "ADD with $backend failed"
		assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
		unpublish c1 "$(port_mapping 8080 80)" "$filter"
	done
}
