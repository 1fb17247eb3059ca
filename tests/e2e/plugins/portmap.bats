#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# portmap - host ports forwarded to containers by DNAT, verified with connections (portmap.bash)
#
# covers: plugins/{,chained/}portmap.c plugins/chained/portmap-conflicts.*
# covers: lib/firewall/ports/{dnat,portmappings,port-conditions,port-conflict,port-failover,conntrack-port-flush,route-localnet}.* lib/firewall/conntrack/*
# covers: lib/firewall/{ports/dnat-*,ruleset/ruleset-inet.c,ruleset/shared-*} conf-examples/portmap.conflist tests/lib/py/ports.py

# shellcheck disable=SC2016,SC2030,SC2031,SC2153,SC2154 # jq programs; bats runs each test in a subshell; variables of portmap.bash

load ../../lib/cni
load portmap

# ---- who reaches it -----------------------------------------------------------

# assert_reached NAME PROTOCOL HOST-PORT PORT: from everywhere, at every address
assert_reached() {
	local name=$1 proto=$2 host_port=$3 port=$4
	local from
	assert_answer "$name $port $OUTSIDE4"$'\n'"$name $port $OUTSIDE6" outside \
		"$proto" "$WAN4" "$host_port" , "$proto" "$WAN6" "$host_port"
	assert_answer "$name $port 10.75.0.1" host "$proto" 127.0.0.1 "$host_port"
	for from in host c1 c2; do
		assert_answer "$name $port *"$'\n'"$name $port *"$'\n'"$name $port *" "$from" \
			"$proto" "$WAN4" "$host_port" , "$proto" "$WAN6" "$host_port" , "$proto" 10.75.0.1 "$host_port"
	done
}

# bats test_tags=kernel,br_netfilter
@test "reached from outside, the host, itself and a neighbour; with br_netfilter and without" {
	local on ports
	ports="$(port_mapping 8080 80) $(port_mapping 5353 53 udp)"
	plug c2
	publish c1 "$ports"
	assert_json '. == $prev' --argjson prev "$prev"
	ports_serve c1 80 53
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		assert_reached c1 tcp 8080 80
		assert_reached c1 udp 5353 53
	done
	unpublish c1 "$ports"
	assert_unpublished
	assert_closed outside tcp "$WAN4" 8080
	assert_closed host tcp 127.0.0.1 8080
}

@test "a neighbour reaches a published port on a network without masquerading" {
	local on
	plug c2 '.ipMasq = false'
	plug c1 '.ipMasq = false'
	add c1 "$(port_mapping 8080 80)"
	assert_ok
	ports_serve c1 80
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		assert_answer "c1 80 *" c2 tcp 10.75.0.1 8080
		assert_answer "c1 80 *" c2 tcp "$WAN6" 8080
		assert_answer "c1 80 *" c1 tcp 10.75.0.1 8080
	done
}

@test "a container on another network reaches a published port" {
	local other
	other=$(conf bridge-dual-stack)
	cni ADD bridge "$other" c2 c2 eth0
	assert_ok
	publish c1 "$(port_mapping 8080 80)"
	ports_serve c1 80
	assert_answer "c1 80 *" c2 tcp "$WAN4" 8080
	assert_answer "c1 80 *" c2 tcp "$WAN6" 8080
}

@test "published containers reach each other's ports" {
	local on
	publish c1 "$(port_mapping 8080 80)"
	publish c2 "$(port_mapping 8081 80)"
	ports_serve c1 80
	ports_serve c2 80
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		assert_answer "c2 80 *" c1 tcp "$WAN4" 8081
		assert_answer "c1 80 *" c2 tcp "$WAN6" 8080
	done
}

@test "packets through this host to the same port of another machine are not redirected" {
	publish c1 "$(port_mapping 7000 80)"
	ports_serve c1 80
	ports_serve outside 7000
	plug c2
	assert_answer "outside 7000 $WAN4" c2 tcp "$OUTSIDE4" 7000
	assert_answer "outside 7000 $WAN6" c2 tcp "$OUTSIDE6" 7000
	assert_answer "outside 7000 *" host tcp "$OUTSIDE4" 7000
}

@test "127.0.0.1 is not open to outside, although route_localnet is on" {
	publish c1 "$(port_mapping 8080 80 tcp 127.0.0.1)"
	ports_serve c1 80
	assert_answer "c1 80 10.75.0.1" host tcp 127.0.0.1 8080
	assert_closed outside tcp "$WAN4" 8080
	in_ns outside sysctl -qw net.ipv4.conf.all.route_localnet=1
	in_ns outside ip route add 127.0.0.1/32 via "$WAN4" table 100
	in_ns outside ip rule add pref 0 to 127.0.0.1 dport 8080 lookup 100
	[[ $(ports_ask outside briefly tcp 127.0.0.1 8080) != c1* ]] || fail "outside got through to 127.0.0.1"
}

# loopback_from_outside: outside sends packets for 127.0.0.1:8081 to the host, whose kernel accepts them
loopback_from_outside() {
	in_ns host sysctl -qw net.ipv4.conf.all.route_localnet=1
	in_ns outside sysctl -qw net.ipv4.conf.all.route_localnet=1
	in_ns outside ip route add 127.0.0.1/32 via "$WAN4" table 100
	in_ns outside ip rule add pref 0 to 127.0.0.1 dport 8081 lookup 100
}

@test "services on 127.0.0.1 are closed to outside, even for untracked packets" {
	publish c1 "$(port_mapping 8080 80)"
	ports_serve host 8081
	loopback_from_outside
	[[ $(ports_ask outside briefly tcp 127.0.0.1 8081) != host* ]] || fail "outside got through to 127.0.0.1"
	# Either of the two chains is enough to close it.
	in_ns host nft flush chain inet heddle guard
	[[ $(ports_ask outside briefly tcp 127.0.0.1 8081) != host* ]] || fail "the chain loopback lets outside through"
	in_ns host nft flush chain inet heddle loopback
	assert_answer "host 8081 $OUTSIDE4" outside tcp 127.0.0.1 8081
	add c1 "$(port_mapping 8080 80)"
	assert_ok
	in_ns host nft 'add table ip untracked; add chain ip untracked raw { type filter hook prerouting priority -300; }
		add rule ip untracked raw ip daddr 127.0.0.0/8 notrack'
	[[ $(ports_ask outside briefly tcp 127.0.0.1 8081) != host* ]] || fail "the chain guard lets untracked packets through"
}

# ---- what is published --------------------------------------------------------

@test "the same port can be published on two different host addresses" {
	in_ns host ip addr add 203.0.113.7/24 dev wan0
	publish c1 "$(port_mapping 8080 80 tcp "$WAN4") $(port_mapping 8080 80 udp "$WAN6")"
	publish c2 "$(port_mapping 8080 81 tcp 203.0.113.7)"
	ports_serve c1 80
	ports_serve c2 81
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	assert_answer "c1 80 $OUTSIDE6" outside udp "$WAN6" 8080
	assert_answer "c2 81 $OUTSIDE4" outside tcp 203.0.113.7 8080
	assert_closed outside tcp "$WAN6" 8080
	assert_closed outside udp "$WAN4" 8080
	assert_closed host tcp 127.0.0.1 8080
}

@test "0.0.0.0 is every IPv4 address, :: every IPv6 address" {
	publish c1 "$(port_mapping 8080 80 tcp 0.0.0.0) $(port_mapping 8081 80 tcp ::)"
	ports_serve c1 80
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	assert_answer "c1 80 10.75.0.1" host tcp 127.0.0.1 8080
	assert_closed outside tcp "$WAN6" 8080
	assert_answer "c1 80 $OUTSIDE6" outside tcp "$WAN6" 8081
	assert_closed outside tcp "$WAN4" 8081
}

@test "a range of ports" {
	publish c1 "$(port_mapping 9000 80 | jq -c '.range = 3')"
	ports_serve c1 80 81 82
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 9000
	assert_answer "c1 82 $OUTSIDE6" outside tcp "$WAN6" 9002
	assert_closed outside tcp "$WAN4" 9003
}

@test "an sctp mapping gets its map element" {
	publish c1 "$(port_mapping 9899 36412 SCTP)"
	in_ns host nft get element inet heddle port4 '{ sctp . 9899 }' | grep -q "$ip . 36412"
	in_ns host nft get element inet heddle port6 '{ sctp . 9899 }' | grep -q "$ip6 . 36412"
}

# bats test_tags=kernel
@test "sctp: reached from outside and from the host" {
	local from
	in_ns host python3 -c 'import socket; socket.socket(socket.AF_INET, socket.SOCK_STREAM, 132)' ||
		skip "kernel: no SCTP"
	publish c1 "$(port_mapping 9899 36412 sctp)"
	background c1 socat SCTP4-LISTEN:36412,fork SYSTEM:'echo hello'
	wait_for 30 eval 'in_ns c1 grep -q 36412 /proc/net/sctp/eps'
	for from in outside host; do
		[[ $(read_from "$from" "SCTP4:$WAN4:9899") == hello ]] || fail "not from $from"
	done
}

@test "accepts the keys that go-cni writes, and null for no ports" {
	publish c1 '{"HostPort":8080,"ContainerPort":80,"Protocol":"TCP","HostIP":"0.0.0.0"}
		{"HostPort":8081,"ContainerPort":80,"Protocol":"","HostIP":""}'
	ports_serve c1 80
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	assert_answer "c1 80 $OUTSIDE6" outside tcp "$WAN6" 8081
	plug c2
	add c2 '' '.runtimeConfig.portMappings = null'
	assert_ok
	assert_json '. == $prev' --argjson prev "$prev"
}

@test "accepts the same mapping twice in one request" {
	publish c1 "$(port_mapping 8080 80) $(port_mapping 8080 80) $(port_mapping 8080 80 tcp 0.0.0.0) $(port_mapping 8080 80 tcp ::)"
	ports_serve c1 80
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	assert_answer "c1 80 $OUTSIDE6" outside tcp "$WAN6" 8080
	unpublish c1 "$(port_mapping 8080 80) $(port_mapping 8080 80 tcp 0.0.0.0)"
	assert_unpublished
}

@test "rejects invalid values" {
	plug c1
	add c1 "$(port_mapping 8080 80 tcp ::1)" '.relay = "off"'
	assert_error 7 8080 ::1 relay=off "127.0.0.1"
	add c1 "$(port_mapping 8080 80 sctp ::1)"
	assert_error 7 8080 ::1 SCTP "127.0.0.1"
	add c1 "$(port_mapping 8080 80) $(port_mapping 8080 81)"
	assert_error 7 "8080" "80" "81"
	add c1 "$(port_mapping 8080 80) $(port_mapping 8080 81 tcp 0.0.0.0)"
	assert_error 7 "8080" "80" "81"
	add c1 "$(port_mapping 0 80)"
	assert_error 7 'portMappings[0].hostPort'
	add c1 '{"hostPort":80}'
	assert_error 7 'portMappings[0]' containerPort
	add c1 "$(port_mapping 65530 80 | jq -c '.range = 7')"
	assert_error 7 65535
	add c1 "$(port_mapping 8080 80 icmp)"
	assert_error 7 'portMappings[0].protocol' icmp
	add c1 "$(port_mapping 8080 80)" '.backend = "pf"'
	assert_error 7 backend pf
	add c1 "$(port_mapping 8080 80)" 'del(.prevResult)'
	assert_error 7 prevResult
	# Engines pass the ports to each network of a container, even to one without addresses.
	add c1 "$(port_mapping 8080 80)" 'del(.prevResult.ips)'
	assert_ok
	assert_unpublished
}

# ---- snat, masqAll ------------------------------------------------------------

@test "snat false: the container sees the client's address, and 127.0.0.1 is not served" {
	publish c1 "$(port_mapping 8080 80)" '.snat = false'
	ports_serve c1 80
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	assert_answer "c1 80 $WAN4" host tcp "$WAN4" 8080
	[[ $(ports_ask host briefly tcp 127.0.0.1 8080) != c1* ]]
	[[ $(in_ns host sysctl -n net.ipv4.conf.pub0.route_localnet) == 0 ]]
	unpublish c1 "$(port_mapping 8080 80)" '.snat = false'
	assert_unpublished
}

@test "masqAll: all clients appear with the host's address" {
	publish c1 "$(port_mapping 8080 80)" '.masqAll = true'
	publish c2 "$(port_mapping 8081 80)"
	ports_serve c1 80
	ports_serve c2 80
	assert_answer "c1 80 10.75.0.1" outside tcp "$WAN4" 8080
	assert_answer "c1 80 fd00:75::1" outside tcp "$WAN6" 8080
	assert_answer "c2 80 $OUTSIDE4" outside tcp "$WAN4" 8081
	unpublish c1 "$(port_mapping 8080 80)" '.masqAll = true'
	unpublish c2 "$(port_mapping 8081 80)"
	assert_unpublished
}

# ---- conditions ---------------------------------------------------------------

# No other client meets the conditions.
ONLY_OUTSIDE='.conditionsV4 = ["ip saddr '$OUTSIDE4'"] | .conditionsV6 = ["ip6 saddr != 2001:db8::1", "iifname", "wan*"]'

@test "conditions: the port is open only to clients that match" {
	local ports from
	ports="$(port_mapping 8080 80) $(port_mapping 5353 53 udp "$WAN4") $(port_mapping 5353 53 udp "$WAN6")"
	plug c2
	publish c1 "$ports" "$ONLY_OUTSIDE"
	ports_serve c1 80 53
	assert_answer "c1 80 $OUTSIDE4"$'\n'"c1 80 $OUTSIDE6" outside tcp "$WAN4" 8080 , tcp "$WAN6" 8080
	assert_answer "c1 53 $OUTSIDE4"$'\n'"c1 53 $OUTSIDE6" outside udp "$WAN4" 5353 , udp "$WAN6" 5353
	assert_closed host tcp 127.0.0.1 8080
	for from in host c1 c2; do
		assert_closed "$from" tcp "$WAN4" 8080
		assert_closed "$from" tcp "$WAN6" 8080
		assert_closed "$from" udp "$WAN4" 5353
		assert_closed "$from" udp "$WAN6" 5353
	done
	cni CHECK portmap "$(publishing "$ports" "$ONLY_OUTSIDE")" c1 c1 eth0
	assert_silent
	[[ $(condition_chains | wc -l) == 2 ]]
	unpublish c1 "$ports" "$ONLY_OUTSIDE"
	assert_unpublished
}

@test "conditions: apply per family, and support several values and several conditions" {
	publish c1 "$(port_mapping 8080 80) $(port_mapping 8081 80) $(port_mapping 8082 80)" \
		'.conditionsV4 = ["ip saddr", "{ 198.51.100.0/24, 203.0.113.2-203.0.113.9 }", "tcp dport { 8080, 8082 }"]'
	ports_serve c1 80
	assert_answer "c1 80 $OUTSIDE4"$'\n'"c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080 , tcp "$WAN4" 8082
	assert_closed outside tcp "$WAN4" 8081
	assert_closed host tcp "$WAN4" 8080
	assert_answer "c1 80 $OUTSIDE6" outside tcp "$WAN6" 8081
	assert_answer "c1 80 *" host tcp "$WAN6" 8080
}

@test "conditions: a family without ports gets no chain, and CHECK expects none" {
	publish c1 "$(port_mapping 8080 80 tcp "$WAN4")" "$ONLY_OUTSIDE"
	publish c2 "$(port_mapping 8081 80 tcp "$WAN6")" "$ONLY_OUTSIDE"
	[[ $(condition_chains | wc -l) == 2 ]]
	unpublish c2 "$(port_mapping 8081 80 tcp "$WAN6")" "$ONLY_OUTSIDE"
	[[ $(condition_chains | wc -l) == 1 ]]
	with c1
	cni CHECK portmap "$(publishing "$(port_mapping 8080 80 tcp "$WAN4")" "$ONLY_OUTSIDE")" c1 c1 eth0
	assert_silent
}

@test "conditions: match an fwmark set by the host's own rules" {
	in_ns host nft -f - <<-'END'
		table ip marks {
			chain prerouting { type filter hook prerouting priority mangle; iifname "wan0" meta mark set 0x1100; }
		}
	END
	publish c1 "$(port_mapping 8080 80)" '.conditionsV4 = ["meta mark & 0xff00 == 0x1100"]'
	ports_serve c1 80
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	assert_closed host tcp "$WAN4" 8080
}

@test "conditions: a port has one owner whatever its conditions, and a specific address overrides the wildcard" {
	publish c1 "$(port_mapping 8080 80)" "$ONLY_OUTSIDE"
	plug c2
	add c2 "$(port_mapping 8080 81)" '.name = "other" | .conditionsV4 = ["ip saddr 10.0.0.0/8"]'
	assert_error 999 8080 "container c1 (network published)"
	[[ $(condition_chains | wc -l) == 2 ]]
	unpublish c1 "$(port_mapping 8080 80)" "$ONLY_OUTSIDE"
	# If the specific address's conditions do not match, no other mapping applies instead.
	with c2
	add c2 "$(port_mapping 8080 81 tcp "$WAN4") $(port_mapping 8080 81 tcp "$WAN6")" \
		'.name = "other" | .conditionsV4 = ["ip saddr != '"$OUTSIDE4"'"]'
	assert_ok
	with c1
	add c1 "$(port_mapping 8080 80)" "$ONLY_OUTSIDE"
	assert_ok
	ports_serve c1 80
	ports_serve c2 81
	assert_closed outside tcp "$WAN4" 8080
	assert_answer "c2 81 *" host tcp "$WAN4" 8080
	assert_answer "c2 81 $OUTSIDE6" outside tcp "$WAN6" 8080
	assert_closed host tcp 127.0.0.1 8080
}

@test "conditions: only one of a container's two attachments has them" {
	local first
	publish c1 "$(port_mapping 8080 80)"
	ports_serve c1 80
	cni ADD bridge "$(conf bridge-dual-stack)" c1 c1 eth1
	assert_ok
	prev=$out
	cni ADD portmap "$(publishing "$(port_mapping 8080 80) $(port_mapping 8081 80)" '.name = "dual-stack" | '"$ONLY_OUTSIDE")" c1 c1 eth1
	assert_ok
	cni CHECK portmap "$(publishing "$(port_mapping 8080 80) $(port_mapping 8081 80)" '.name = "dual-stack" | '"$ONLY_OUTSIDE")" c1 c1 eth1
	assert_silent
	assert_answer "c1 80 *" host tcp "$WAN4" 8080
	assert_closed host tcp "$WAN4" 8081
	# It does not inherit a port without its conditions.
	first=$prev
	with c1
	cni DEL portmap "$(publishing "$(port_mapping 8080 80)")" c1 c1 eth0
	assert_silent
	assert_closed host tcp "$WAN4" 8080
	prev=$first
	cni REPAIR portmap "$(publishing "$(port_mapping 8080 80) $(port_mapping 8081 80)" '.name = "dual-stack" | '"$ONLY_OUTSIDE")" c1 c1 eth1
	assert_ok
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	assert_closed host tcp "$WAN4" 8080
}

@test "conditions: after a change, each container keeps those it was added with" {
	local now='.conditionsV4 = ["ip saddr != '$OUTSIDE4'"]'
	publish c1 "$(port_mapping 8080 80)" "$ONLY_OUTSIDE"
	publish c2 "$(port_mapping 8081 80)" "$now"
	ports_serve c1 80
	ports_serve c2 80
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	assert_closed outside tcp "$WAN4" 8081
	assert_answer "c2 80 *" host tcp "$WAN4" 8081
	[[ $(condition_chains | wc -l) == 3 ]]
	unpublish c1 "$(port_mapping 8080 80)" "$now"
	[[ $(condition_chains | wc -l) == 1 ]]
	unpublish c2 "$(port_mapping 8081 80)"
	assert_unpublished
}

@test "conditions: removed by GC, and by DEL without runtimeConfig, prevResult or the keys" {
	local filter
	plug c1
	for filter in '.' 'del(.runtimeConfig)' 'del(.prevResult)' 'del(.conditionsV4, .conditionsV6)' \
		'.conditionsV4 = ["-s"]' '.backend = "iptables"'; do
		add c1 "$(port_mapping 8080 80) $(port_mapping 8081 81 tcp "$WAN4")" "$ONLY_OUTSIDE"
		assert_ok
		cni DEL portmap "$(publishing "$(port_mapping 8080 80) $(port_mapping 8081 81 tcp "$WAN4")" "$ONLY_OUTSIDE | $filter")" c1 "" eth0
		assert_silent
		assert_unpublished
	done
	add c1 "$(port_mapping 8080 80)" "$ONLY_OUTSIDE"
	prev=
	cni_gc "$(chained portmap portmap)" c1/eth0
	[[ $(condition_chains | wc -l) == 2 ]]
	cni_gc "$(chained portmap portmap '.name = "other"')"
	[[ $(condition_chains | wc -l) == 2 ]]
	container_exit c1
	cni_gc "$(chained portmap portmap)"
	assert_silent
	assert_unpublished
}

@test "conditions: flushed rules fail closed, CHECK reports it, and an ADD restores them" {
	local config gate
	publish c1 "$(port_mapping 8080 80)" "$ONLY_OUTSIDE"
	config=$(publishing "$(port_mapping 8080 80)" "$ONLY_OUTSIDE")
	ports_serve c1 80
	for gate in $(condition_chains); do
		in_ns host nft flush chain inet heddle "$gate"
		cni CHECK portmap "$config" c1 c1 eth0
		assert_error 100 "$gate"
		add c1 "$(port_mapping 8080 80)" "$ONLY_OUTSIDE"
		assert_ok
	done
	cni CHECK portmap "$config" c1 c1 eth0
	assert_silent
	in_ns host nft flush table inet heddle
	publish c2 "$(port_mapping 8081 80)"
	assert_closed outside tcp "$WAN4" 8080
	assert_closed host tcp "$WAN6" 8080
	with c1
	add c1 "$(port_mapping 8080 80)" "$ONLY_OUTSIDE"
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	in_ns host nft list ruleset >"$BATS_TEST_TMPDIR/saved"
	in_ns host nft flush ruleset
	in_ns host nft -f "$BATS_TEST_TMPDIR/saved"
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	cni CHECK portmap "$config" c1 c1 eth0
	assert_silent
}

@test "conditions: invalid syntax is rejected" {
	plug c1
	add c1 "$(port_mapping 8080 80)" '.conditionsV4 = ["ip saddr 10.0.0.0/8", "!", "-i", "eth0"]'
	assert_error 7 'conditionsV4[1]' '"!"' "!="
	add c1 "$(port_mapping 8080 80)" '.conditionsV6 = ["ip saddr 10.0.0.0/8"]'
	assert_error 7 'conditionsV6[0]' "IPv6 conditions need ip6"
	add c1 "$(port_mapping 8080 80)" '.conditionsV4 = "ip saddr 10.0.0.0/8"'
	assert_error 7 conditionsV4
	cni STATUS portmap "$(chained portmap portmap '.conditionsV4 = ["tcp flags syn"]')"
	assert_error 7 'conditionsV4[0]' '"flags"' "ip saddr"
	assert_unpublished
}

# ---- port ownership -----------------------------------------------------------

@test "a port in use is refused with its owner's name, and the DEL that follows leaves the owner's port" {
	publish c1 "$(port_mapping 8080 80)"
	ports_serve c1 80
	plug c2
	add c2 "$(port_mapping 8082 80) $(port_mapping 8080 80)"
	assert_error 999 8080 "container c1 (network published)"
	unpublish c2 "$(port_mapping 8082 80) $(port_mapping 8080 80)"
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	assert_closed outside tcp "$WAN4" 8082
}

@test "a container that vanished without DEL holds no port" {
	local backend end holder
	for backend in . "$IPTABLES"; do
		publish c1 "$(port_mapping 8080 80) $(port_mapping 8081 80)" "$backend"
		# A third-party plugin created its interface, which has no owner tag.
		end=$(jq -r '.interfaces[1].name' <<<"$prev")
		in_ns host ip link set "$end" down
		in_ns host ip link set "$end" name foreign alias ''
		in_ns c1 ip link set eth0 alias ''
		plug c2
		add c2 "$(port_mapping 8080 80)" "$backend"
		holder="container c1 (network published)"
		[[ $backend == . ]] || holder="published c1"
		assert_error 999 8080 "$holder"
		netns_del c1
		add c2 "$(port_mapping 8080 80)" "$backend"
		assert_ok
		ports_serve c2 80
		assert_answer "c2 80 $OUTSIDE4" outside tcp "$WAN4" 8080
		# The next container with that address would answer there.
		assert_closed outside tcp "$WAN4" 8081
		unpublish c2 "$(port_mapping 8080 80)" "$backend"
		cni DEL bridge "$(conf portmap)" c2 c2 eth0
		assert_silent
		ports_request forget
		netns_add c1
	done
}

@test "a specific address is refused after a wildcard mapping, but a wildcard is accepted after a specific address" {
	publish c1 "$(port_mapping 8080 80)"
	plug c2
	add c2 "$(port_mapping 8080 80 tcp "$WAN4")"
	assert_error 7 8080 "$WAN4" "published c1 eth0"
	unpublish c1 "$(port_mapping 8080 80)"
	with c2
	add c2 "$(port_mapping 8080 81 tcp "$WAN4")"
	assert_ok
	with c1
	add c1 "$(port_mapping 8080 80)"
	assert_ok
	ports_serve c1 80
	ports_serve c2 81
	assert_answer "c2 81 $OUTSIDE4" outside tcp "$WAN4" 8080
	assert_answer "c1 80 $OUTSIDE6" outside tcp "$WAN6" 8080
	assert_answer "c1 80 *" host tcp 127.0.0.1 8080
}

@test "a second ADD accepts the rules that exist" {
	publish c1 "$(port_mapping 8080 80)"
	add c1 "$(port_mapping 8080 80)"
	assert_ok
	unpublish c1 "$(port_mapping 8080 80)"
	assert_unpublished
}

@test "two attachments of a container may publish the same ports, as engines request" {
	local first other
	publish c1 "$(port_mapping 8080 80)"
	first=$prev
	other=$(conf bridge-dual-stack)
	cni ADD bridge "$other" c1 c1 eth1
	assert_ok
	prev=$out
	cni ADD portmap "$(publishing "$(port_mapping 8080 80) $(port_mapping 8081 80)" '.name = "dual-stack"')" c1 c1 eth1
	assert_ok
	cni CHECK portmap "$(publishing "$(port_mapping 8080 80) $(port_mapping 8081 80)" '.name = "dual-stack"')" c1 c1 eth1
	assert_silent
	ports_serve c1 80
	assert_answer "c1 80 *" host tcp "$WAN4" 8080
	assert_answer "c1 80 *" host tcp "$WAN4" 8081
	# Each DEL removes only its own mappings.
	cni DEL portmap "$(publishing "$(port_mapping 8080 80) $(port_mapping 8081 80)" '.name = "dual-stack"')" c1 c1 eth1
	assert_silent
	assert_answer "c1 80 *" host tcp "$WAN4" 8080
	assert_closed host tcp "$WAN4" 8081
	# Retry a DEL that was killed after its first transaction: the other network gets the port.
	cni ADD portmap "$(publishing "$(port_mapping 8080 80)" '.name = "dual-stack"')" c1 c1 eth1
	assert_ok
	in_ns host nft delete element inet heddle port4 '{ tcp . 8080 }'
	in_ns host nft flush set inet heddle published4
	prev=$first
	cni DEL portmap "$(publishing "$(port_mapping 8080 80)")" c1 c1 eth0
	assert_silent
	assert_answer "c1 80 *" host tcp "$WAN4" 8080
	cni DEL portmap "$(publishing "" '.name = "dual-stack"')" c1 c1 eth1
	assert_silent
	assert_unpublished
}

# member VERB NETWORK IFNAME [BACKEND]: c1 on the network "open", "other" or "internal", with port 8080 on each, as
# engines request it; CHECK, DEL and REPAIR get the result of its ADD
member() {
	local verb=$1 network=$2 ifname=$3 filter
	filter=".name = \$network | .bridge = \$network | .portmap.backend = \$backend | .prevResult = \$prev
		| if \$bare == \"\" then .runtimeConfig.portMappings = [\$port, \$port6] else . end"
	case $network in
	open) filter+=' | .firewall = {}' ;;
	other) filter+=' | .firewall = {} | .ipam.ranges = [[{subnet: "10.78.0.0/24"}], [{subnet: "fd00:78::/64"}]]' ;;
	internal) filter+=' | .firewall = {internal: true} | .isDefaultGateway = false | .ipMasq = false
		| .isGateway = true | .ipam.ranges = [[{subnet: "10.77.0.0/24"}], [{subnet: "fd00:77::/64"}]]' ;;
	esac
	[[ $verb != ADD ]] || echo null >"$PREV.$network"
	cni "$verb" bridge "$(conf portmap "$filter" --arg network "$network" --arg backend "${4:-nftables}" \
		--argjson port "$(port_mapping 8080 80)" --argjson port6 "$(port_mapping 8080 80 tcp ::)" \
		--argjson prev "$(<"$PREV.$network")" --arg bare "${without_ports-}")" c1 c1 "$ifname"
	[[ $verb != ADD ]] || printf '%s' "$out" >"$PREV.$network"
}

# Outside gets a response over both families.
assert_open_to_outside() {
	assert_answer "c1 80 $OUTSIDE4"$'\n'"c1 80 $OUTSIDE6" outside tcp "$WAN4" 8080 , tcp "$WAN6" 8080
}

@test "with an internal and an open network the port is forwarded to the open one, in either order" {
	local order network backend
	ports_serve c1 80
	for backend in nftables iptables; do
		for order in "internal open" "open internal"; do
			for network in $order; do
				member ADD "$network" "$network" $backend
				assert_ok
			done
			assert_open_to_outside
			for network in $order; do
				member CHECK "$network" "$network" $backend
				assert_silent
			done
			# The one that stays gets the port back.
			member DEL open open $backend
			assert_silent
			assert_answer "c1 80 *"$'\n'"c1 80 *" host tcp 10.77.0.1 8080 , tcp fd00:77::1 8080
			member CHECK internal internal $backend
			assert_silent
			member DEL internal internal $backend
			assert_silent
			assert_unpublished
			assert_no_rules
		done
	done
	# State left by releases that gave a port permanently to the first attachment.
	member ADD internal internal
	without_ports=1 member ADD open open
	assert_ok
	member CHECK open open
	assert_error 100 8080 "another network"
	member REPAIR open open
	assert_ok
	assert_open_to_outside
	member CHECK internal internal
	assert_silent
}

@test "a container that exited without DEL keeps its port when it restarts on another network" {
	local backend
	for backend in nftables iptables; do
		member ADD open eth0 $backend
		assert_ok
		netns_del c1
		netns_add c1
		member ADD other eth0 $backend
		assert_ok
		ports_serve c1 80
		assert_open_to_outside
		member CHECK other eth0 $backend
		assert_silent
		# The late DEL of the first leaves the port to the second.
		cni DEL bridge "$(conf portmap '.name = "open" | .bridge = "open" | .portmap = {} | .firewall = {}')" c1 "" eth0
		assert_silent
		assert_open_to_outside
		member DEL other eth0 $backend
		assert_silent
		assert_unpublished
		assert_no_rules
		ports_request forget
	done
}

@test "a container can publish ports on two attachments to one network" {
	local first
	publish c1 "$(port_mapping 8080 80)"
	first=$prev
	cni ADD bridge "$(conf portmap '.isDefaultGateway = false | .isGateway = true')" c1 c1 eth1
	assert_ok
	prev=$out
	cni ADD portmap "$(publishing "$(port_mapping 8081 80)")" c1 c1 eth1
	assert_ok
	cni DEL portmap "$(publishing "$(port_mapping 8081 80)")" c1 c1 eth1
	assert_silent
	ports_serve c1 80
	assert_answer "c1 80 *" host tcp "$WAN4" 8080
	assert_closed host tcp "$WAN4" 8081
	prev=$first
	cni DEL portmap "$(publishing "$(port_mapping 8080 80)")" c1 c1 eth0
	assert_unpublished
}

# ---- DEL, GC, CHECK -----------------------------------------------------------

# As cri-dockerd passes them: without the pod's UID.
POD_ARGS='IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=web'

# service_add: c2's port 80 serves ports 8080 and 8081 of the host's outside addresses, by rules at kube-proxy's priority
service_add() {
	local hook
	plug c2
	ports_serve c2 80
	for hook in prerouting output; do
		in_ns host nft "add table inet proxy; add chain inet proxy $hook { type nat hook $hook priority -100; }
			add rule inet proxy $hook ip daddr $WAN4 tcp dport 8080-8081 dnat ip to $ip:80
			add rule inet proxy $hook ip6 daddr $WAN6 tcp dport 8080-8081 dnat ip6 to [$ip6]:80"
	done
}

# assert_served_by NAME PORT: at the outside addresses, for outside and for the host
assert_served_by() {
	local from
	for from in outside host; do assert_answer "$1 80 *"$'\n'"$1 80 *" $from tcp "$WAN4" "$2" , tcp "$WAN6" "$2"; done
}

@test "a Service precedes a pod's port, also after a repair of a running pod, but not another container's port" {
	local ports
	ports="$(port_mapping 8080 80) $(port_mapping 8081 80 tcp "$WAN4") $(port_mapping 8081 80 tcp "$WAN6") $(port_mapping 8082 80)"
	service_add
	# Without a pod's arguments, the ports precede Services.
	publish c1 "$ports"
	ports_serve c1 80
	assert_served_by c1 8080
	assert_served_by c1 8081
	HEDDLE_STRICT_CHECK='' CNI_ARGS=$POD_ARGS cni CHECK portmap "$(publishing "$ports")" c1 c1 eth0
	assert_silent
	CNI_ARGS=$POD_ARGS cni CHECK portmap "$(publishing "$ports")" c1 c1 eth0
	assert_error 100 pod4
	CNI_ARGS=$POD_ARGS cni REPAIR portmap "$(publishing "$ports")" c1 c1 eth0
	assert_ok
	assert_served_by c2 8080
	assert_served_by c2 8081
	assert_served_by c1 8082
	assert_answer "c1 80 *"$'\n'"c1 80 *"$'\n'"c1 80 *" host tcp 10.75.0.1 8080 , tcp 127.0.0.1 8080 , tcp ::1 8080
	in_ns host nft delete table inet proxy
	assert_served_by c1 8081
	in_ns host nft flush chain inet heddle pod_output
	CNI_ARGS=$POD_ARGS cni CHECK portmap "$(publishing "$ports")" c1 c1 eth0
	assert_error 100 "lacks rules"
	unpublish c1 "$ports"
	assert_unpublished

	CNI_ARGS=$POD_ARGS add c1 "$ports"
	assert_served_by c1 8080
	unpublish c1 ""
	assert_unpublished
}

@test "a Service precedes the port of cri-dockerd's pod that is named like its namespace, but not that of Podman 4's container" {
	local args='IgnoreUnknown=1;K8S_POD_NAMESPACE=web;K8S_POD_NAME=web' pid
	service_add
	CNI_ARGS=$args publish c1 "$(port_mapping 8080 80)"
	ports_serve c1 80
	assert_served_by c1 8080
	unpublish c1 ""
	background c1 socat TCP-LISTEN:81 -
	pid=$!
	wait_for_server tcp 81 in_ns c1
	CNI_ARGS=$args cni ADD portmap "$(publishing "$(port_mapping 8080 80)")" c1 "/proc/$pid/ns/net" eth0
	assert_ok
	assert_served_by c2 8080
}

@test "a pod's port keeps its conditions, and a specific address overrides the wildcard whichever is the pod's" {
	local only_outside=".conditionsV4 = [\"ip saddr $OUTSIDE4\"]"
	CNI_ARGS=$POD_ARGS publish c1 "$(port_mapping 8080 80 tcp "$WAN4")"
	publish c2 "$(port_mapping 8080 80) $(port_mapping 8081 80 tcp "$WAN4")"
	with c1
	CNI_ARGS=$POD_ARGS add c1 "$(port_mapping 8081 80) $(port_mapping 8082 80)" "$only_outside"
	assert_ok
	ports_serve c1 80
	ports_serve c2 80
	assert_answer "c1 80 *"$'\n'"c2 80 *"$'\n'"c1 80 *" outside tcp "$WAN4" 8080 , tcp "$WAN4" 8081 , tcp "$WAN4" 8082
	assert_closed host tcp "$WAN4" 8082
}

@test "a pod's port stays behind a Service when another of its networks takes it over" {
	local order gone left gateway
	service_add
	ports_serve c1 80
	for order in "internal other 10.78.0.1" "other internal 10.77.0.1"; do
		read -r gone left gateway <<<"$order"
		CNI_ARGS=$POD_ARGS member ADD internal internal
		assert_ok
		CNI_ARGS=$POD_ARGS member ADD other other
		assert_ok
		CNI_ARGS=$POD_ARGS member DEL "$gone" "$gone"
		assert_silent
		CNI_ARGS=$POD_ARGS member CHECK "$left" "$left"
		assert_silent
		assert_answer "c2 80 *"$'\n'"c1 80 *" host tcp "$WAN4" 8080 , tcp "$gateway" 8080
		CNI_ARGS=$POD_ARGS member DEL "$left" "$left"
		assert_unpublished
	done
}

@test "DEL succeeds without runtimeConfig, prevResult or netns, twice, and before any ADD" {
	local ports dels filter
	ports="$(port_mapping 8080 80) $(port_mapping 8080 80 udp "$WAN4") $(port_mapping 9000 90 | jq -c '.range = 5')"
	plug c2
	add c2 "$(port_mapping 7000 80)"
	dels=('.' 'del(.runtimeConfig)' 'del(.prevResult)' 'del(.runtimeConfig, .prevResult)'
		'.runtimeConfig.portMappings = "x"'
		'.runtimeConfig.portMappings[0].hostPort = 1' '.backend = "pf"'
		'.runtimeConfig.portMappings |= .[:1]' '.runtimeConfig.portMappings |= .[1:]')
	plug c1
	cni DEL portmap "$(publishing "$ports")" c1 c1 eth0
	assert_silent
	for filter in "${dels[@]}"; do
		add c1 "$ports" '.masqAll = true'
		assert_ok
		cni DEL portmap "$(publishing "$ports" "$filter")" c1 "" eth0
		assert_silent
		[[ $(published | grep -c 'published c1') == 0 ]] || fail "left by DEL with $filter: $(published)"
		cni DEL portmap "$(publishing "$ports" "$filter")" c1 "" eth0
		assert_silent
	done
	[[ $(published | wc -l) == 4 ]]
	unpublish c2 "$(port_mapping 7000 80)"
	assert_unpublished
}

@test "DEL does not create heddle's table in a namespace without one" {
	plug c1 '.ipMasq = false'
	in_ns host nft flush ruleset
	cni DEL portmap "$(publishing "$(port_mapping 8080 80)")" c1 c1 eth0
	assert_silent
	[[ -z $(in_ns host nft list ruleset) ]]
}

@test "GC closes the ports of attachments that are gone" {
	publish c1 "$(port_mapping 8080 80) $(port_mapping 8080 80 udp "$WAN4")"
	publish c2 "$(port_mapping 8081 80)"
	ports_serve c2 80
	prev=
	container_exit c1
	cni_gc "$(chained portmap portmap)" c2/eth0
	assert_silent
	[[ $(published | grep -c "published c1") == 0 ]]
	assert_answer "c2 80 $OUTSIDE4" outside tcp "$WAN4" 8081
	cni_gc "$(chained portmap portmap '.name = "other"')"
	assert_silent
	assert_answer "c2 80 $OUTSIDE4" outside tcp "$WAN4" 8081
	container_exit c2
	cni_gc "$(chained portmap portmap)"
	assert_silent
	assert_unpublished
}

@test "CHECK finds a mapping that is missing, and a table without its rules" {
	local config
	publish c1 "$(port_mapping 8080 80)"
	config=$(publishing "$(port_mapping 8080 80)")
	cni CHECK portmap "$config" c1 c1 eth0
	assert_silent
	in_ns host nft delete element inet heddle port4 '{ tcp . 8080 }'
	cni CHECK portmap "$config" c1 c1 eth0
	assert_error 100 8080 port4
	in_ns host nft flush ruleset
	cni CHECK portmap "$config" c1 c1 eth0
	assert_error 100 "table inet heddle"
	# As `podman network reload` does it.
	unpublish c1 "$(port_mapping 8080 80)"
	add c1 "$(port_mapping 8080 80)"
	assert_ok
	ports_serve c1 80
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
}

@test "STATUS" {
	cni STATUS portmap "$(chained portmap portmap)"
	assert_silent
	cni STATUS portmap "$(chained portmap portmap '.backend = "pf"')"
	assert_error 7 backend
}

# ---- conntrack ----------------------------------------------------------------

@test "a UDP client that keeps its port reaches the new container at once" {
	publish c1 "$(port_mapping 5353 53 udp)"
	plug c2
	# The flow to another port is checked at the end.
	in_ns host sysctl -qw net.netfilter.nf_conntrack_udp_timeout=600
	ports_serve c1 53
	ports_serve c2 53
	assert_answer "c1 53 $OUTSIDE4" outside udp "$WAN4" 5353 40000
	assert_answer "c1 53 $OUTSIDE6" outside udp "$WAN6" 5353 40000
	# A flow to another port must not be flushed.
	ports_serve outside 7000
	assert_answer "outside 7000 *" host udp "$OUTSIDE4" 7000
	unpublish c1 "$(port_mapping 5353 53 udp)"
	with c2
	add c2 "$(port_mapping 5353 53 udp)"
	assert_ok
	assert_answer "c2 53 $OUTSIDE4" outside udp "$WAN4" 5353 40000
	assert_answer "c2 53 $OUTSIDE6" outside udp "$WAN6" 5353 40000
	unpublish c2 "$(port_mapping 5353 53 udp)"
	wait_for 30 eval '[[ -z $(flows udp 5353) ]]'
	[[ -n $(flows udp 7000) ]]
}

@test "a UDP client that sent before the port was published reaches the container" {
	plug c1
	ports_serve c1 53
	assert_closed outside udp "$WAN4" 5353 40000
	[[ -n $(flows udp 5353) ]]
	add c1 "$(port_mapping 5353 53 udp)"
	assert_ok
	assert_answer "c1 53 $OUTSIDE4" outside udp "$WAN4" 5353 40000
}

@test "DEL without runtimeConfig flushes the conntrack entries, too" {
	publish c1 "$(port_mapping 5353 53 udp)"
	ports_serve c1 53
	assert_answer "c1 53 $OUTSIDE4" outside udp "$WAN4" 5353 40000
	with c1
	cni DEL portmap "$(publishing '' 'del(.runtimeConfig)')" c1 "" eth0
	assert_silent
	wait_for 30 eval '[[ -z $(flows udp 5353) ]]'
}

# ---- listeners ----------------------------------------------------------------

@test "a host process listening on the port causes only a warning" {
	ports_serve host 8080 8081
	publish c1 "$(port_mapping 8080 80) $(port_mapping 8081 80 udp "$WAN4") $(port_mapping 8082 80)"
	[[ $errout == *"tcp port 8080"* && $errout == *"udp port 8081"* && $errout != *8082* ]] ||
		fail "no such warning"
	[[ $(wc -l <<<"$errout") == 2 ]] || fail "more than two lines"
	ports_serve c1 80
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	unpublish c1 "$(port_mapping 8080 80) $(port_mapping 8081 80 udp "$WAN4") $(port_mapping 8082 80)"
	[[ -z $errout ]]
	assert_answer "host 8080 $OUTSIDE4" outside tcp "$WAN4" 8080
}

@test "a port that another engine has published is refused, and the error names its container" {
	# Like Podman's conmon: it holds the sockets of the container's ports, and names the container.
	cat >"$BATS_TEST_TMPDIR/conmon" <<-'END'
		#!/usr/bin/python3
		import socket, sys
		s = socket.create_server(("0.0.0.0", 8080))
		print("ready", flush=True)
		s.accept()
	END
	chmod +x "$BATS_TEST_TMPDIR/conmon"
	background host "$BATS_TEST_TMPDIR/conmon" -c 0123abcd -n web >"$BATS_TEST_TMPDIR/said"
	wait_for 30 grep -q ready "$BATS_TEST_TMPDIR/said"
	plug c1
	add c1 "$(port_mapping 8080 80)"
	assert_fails "tcp port 8080" "container web of Podman"
	add c1 "$(port_mapping 8080 80)" '.backend = "iptables"'
	assert_fails "tcp port 8080" "container web of Podman"
	assert_unpublished
	# The engine requests the ports again when the container joins another network.
	cni ADD portmap "$(publishing "$(port_mapping 8080 80)")" 0123abcd c1 eth0
	assert_ok
	[[ -z $errout ]] || fail "a warning about its own port"
}

@test "an ADD whose engine has reserved the port reads no other process" {
	local calls=$BATS_TEST_TMPDIR/calls
	local engine='import socket, subprocess, sys; s = socket.create_server(("", 8080)); sys.exit(subprocess.call(sys.argv[1:]))'
	plug c1
	capture feed "$(publishing "$(port_mapping 8080 80)")" in_ns host env ASAN_OPTIONS=detect_leaks=0 CNI_COMMAND=ADD CNI_CONTAINERID=c1 \
		CNI_NETNS="$(netns_path c1)" CNI_IFNAME=eth0 CNI_PATH="$PLUGINS" \
		python3 -IS -c "$engine" strace -D -qq -e trace=openat -o "$calls" "$PLUGINS/portmap"
	assert_ok
	[[ -z $errout ]] || fail "a warning about the engine's own socket"
	wait_for grep -q '"/proc/[0-9]*/fd"' "$calls"
	not grep '"/proc"' "$calls"
}

@test "another listener on the same port does not hide the port of another engine" {
	local name address
	cat >"$BATS_TEST_TMPDIR/server" <<-'END'
		#!/usr/bin/python3
		import socket, sys
		s = socket.create_server((sys.argv[1], 8080))
		s.accept()
	END
	chmod +x "$BATS_TEST_TMPDIR/server"
	cp "$BATS_TEST_TMPDIR"/{server,conmon}
	in_ns host ip link set lo up
	# The kernel lists them in the order of a hash, so there are several.
	for address in 127.0.0.{1..8} "$WAN4"; do
		if [[ $address == "$WAN4" ]]; then name=conmon; else name=server; fi
		background host "$BATS_TEST_TMPDIR/$name" "$address" -c 0123abcd -n web
	done
	has_all_listeners() { [[ $(in_ns host ss -Hltn 'sport = :8080' | wc -l) == 9 ]]; }
	wait_for has_all_listeners
	plug c1
	add c1 "$(port_mapping 8080 80)"
	assert_fails "tcp port 8080" "container web of Podman"
}

@test "a repair restores a port of one address after a later wildcard mapping of it" {
	local one any backend
	one=$(port_mapping 8080 80 tcp "$WAN4") any=$(port_mapping 8080 80)
	ports_serve c1 80
	ports_serve c2 80
	plug c1
	plug c2
	for backend in . '.backend = "iptables"'; do
		with c1
		add c1 "$one" "$backend"
		assert_ok
		with c2
		add c2 "$any" "$backend"
		assert_ok
		in_ns host nft flush ruleset
		cni REPAIR portmap "$(publishing "$any" "$backend")" c2 c2 eth0
		assert_ok
		with c1
		cni REPAIR portmap "$(publishing "$one" "$backend")" c1 c1 eth0
		assert_ok
		assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
		unpublish c1 "$one" "$backend"
		add c1 "$one" "$backend"
		assert_fails 8080
		unpublish c2 "$any" "$backend"
	done
}

# ---- backend "iptables" -------------------------------------------------------

IPTABLES='.backend = "iptables"'

# The shared chains stay.
assert_no_rules() {
	[[ $(nat_rules host | grep -cE -- 'CNI-DN-') == 0 ]] || fail "rules left: $(nat_rules host)"
}

@test "backend iptables: reached from outside, the host, itself and a neighbour" {
	local ports
	br_netfilter 1
	ports="$(port_mapping 8080 80) $(port_mapping 5353 53 udp)"
	plug c2
	publish c1 "$ports" "$IPTABLES"
	assert_unpublished
	ports_serve c1 80 53
	assert_reached c1 tcp 8080 80
	assert_reached c1 udp 5353 53
	cni CHECK portmap "$(publishing "$ports" "$IPTABLES")" c1 c1 eth0
	assert_silent
	unpublish c1 "$ports" "$IPTABLES"
	assert_no_rules
	assert_closed outside tcp "$WAN4" 8080
	wait_for 30 eval '[[ -z $(flows udp 5353) ]]'
	cni CHECK portmap "$(publishing "$ports" "$IPTABLES")" c1 c1 eth0
	assert_error 100 CNI-HOSTPORT-DNAT
}

@test "backend iptables: the rules match the upstream plugin's" {
	local ports config
	need_upstream portmap
	netns_add host-reference
	in_ns host-reference ip link set lo up
	in_ns host-reference ip link add pub0 up type bridge
	in_ns host-reference ip addr add 10.75.0.1/24 dev pub0	# for its route_localnet
	plug c1
	ports="$(seq 8000 8019 | while read -r n; do port_mapping "$n" 80; done) $(port_mapping 5353 53 udp)"
	for config in '.' '.snat = false' '.markMasqBit = 5' '.conditionsV4 = ["!", "-s", "10.9.0.0/16"]
		| .conditionsV6 = ["-m", "comment", "--comment", "a \"b\" c"]'; do
		in_ns host iptables -t nat -F
		in_ns host iptables -t nat -X
		in_ns host ip6tables -t nat -F
		in_ns host ip6tables -t nat -X
		in_ns host-reference iptables -t nat -F
		in_ns host-reference iptables -t nat -X
		in_ns host-reference ip6tables -t nat -F
		in_ns host-reference ip6tables -t nat -X
		add c1 "$ports" "$IPTABLES | $config"
		assert_ok
		capture feed "$(publishing "$ports" "$config | .cniVersion = \"1.0.0\" | .prevResult.cniVersion = \"1.0.0\"")" \
			env CNI_COMMAND=ADD CNI_PATH=/usr/lib/cni CNI_CONTAINERID=c1 CNI_NETNS="$(netns_path c1)" \
			CNI_IFNAME=eth0 nsenter --net="$(netns_path host-reference)" -- /usr/lib/cni/portmap
		assert_ok
		diff <(nat_rules host) <(nat_rules host-reference) || fail "the rules differ with $config"
	done
}

@test "backend iptables: another program's chain can set the masquerade mark" {
	publish c1 "$(port_mapping 8080 80)" "$IPTABLES"
	unpublish c1 "$(port_mapping 8080 80)" "$IPTABLES"
	in_ns host iptables -t nat -N THEIR-MARK
	in_ns host ip6tables -t nat -N THEIR-MARK
	with c1
	add c1 "$(port_mapping 8080 80)" "$IPTABLES"' | .externalSetMarkChain = "THEIR-MARK"'
	assert_ok
	[[ $(nat_rules host | grep -c -- '-j THEIR-MARK') == 3 ]]
	add c1 "$(port_mapping 8080 80)" '.backend = "nftables" | .externalSetMarkChain = "THEIR-MARK"'
	assert_error 2 externalSetMarkChain iptables
	add c1 "$(port_mapping 8080 80)" '.backend = "nftables" | .conditionsV4 = ["-s", "10.0.0.0/8"]'
	assert_error 7 'conditionsV4[0]' '"-s"' "ip saddr" 'backend "iptables"'
	add c1 "$(port_mapping 8080 80)" "$IPTABLES"' | .conditionsV4 = ["a\n-A X"]'
	assert_error 7 'conditionsV4[0]' "line break"
	add c1 "$(port_mapping 8080 80)" "$IPTABLES"' | .externalSetMarkChain = "A B"'
	assert_error 7 externalSetMarkChain
}

@test "iptables-only keys in a conflist written for upstream select backend iptables" {
	publish c1 "$(port_mapping 8080 80)" '.conditionsV4 = ["-d", "'"$WAN4"'"]'
	[[ $(nat_rules host) == *"-d $WAN4/32"*"-j CNI-DN-"* ]]
	[[ $(in_ns host nft list table inet heddle) != *"8080"* ]]
	unpublish c1 "$(port_mapping 8080 80)" '.conditionsV4 = ["-d", "'"$WAN4"'"]'
	[[ $(nat_rules host) != *CNI-DN-* ]]
	# As in Kubernetes' documentation: a pod without ports needs no such chain.
	add c1 "" '.externalSetMarkChain = "KUBE-MARK-MASQ"'
	assert_ok
	add c1 "$(port_mapping 8080 80)" '.externalSetMarkChain = "KUBE-MARK-MASQ"'
	assert_error 5 KUBE-MARK-MASQ
}

@test "backend iptables: a port in use is refused, and the DEL that follows leaves the owner's port" {
	publish c1 "$(port_mapping 8080 80)" "$IPTABLES"
	ports_serve c1 80
	plug c2
	add c2 "$(port_mapping 8082 80) $(port_mapping 8080 80)" "$IPTABLES"
	assert_error 999 8080 "published c1"
	unpublish c2 "$(port_mapping 8082 80) $(port_mapping 8080 80)" "$IPTABLES"
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	assert_closed outside tcp "$WAN4" 8082
}

@test "backend iptables: DEL succeeds without runtimeConfig, prevResult or netns, twice, and before any ADD" {
	local ports filter
	ports="$(port_mapping 8080 80) $(port_mapping 8080 80 udp "$WAN4")"
	plug c1
	cni DEL portmap "$(publishing "$ports" "$IPTABLES")" c1 c1 eth0
	assert_silent
	[[ $(nat_rules host | grep -c CNI-DN-) == 0 ]]
	for filter in '.' 'del(.runtimeConfig, .prevResult)' '.runtimeConfig.portMappings = 7'; do
		add c1 "$ports" "$IPTABLES"
		assert_ok
		[[ $(nat_rules host | grep -c CNI-DN-) -gt 5 ]]
		cni DEL portmap "$(publishing "$ports" "$IPTABLES | $filter")" c1 "" eth0
		assert_silent
		assert_no_rules
		cni DEL portmap "$(publishing "$ports" "$IPTABLES | $filter")" c1 "" eth0
		assert_silent
	done
	# DEL also removes what an earlier config left, with either backend.
	add c1 "$ports"
	assert_ok
	cni DEL portmap "$(publishing "$ports" "$IPTABLES")" c1 "" eth0
	assert_silent
	assert_unpublished
	for filter in '.' 'del(.runtimeConfig, .prevResult)'; do
		add c1 "$ports" "$IPTABLES"
		assert_ok
		cni DEL portmap "$(publishing "$ports" "$filter")" c1 "" eth0
		assert_silent
		assert_no_rules
	done
}

@test "DEL closes ports that the upstream plugin published" {
	local config
	need_upstream portmap
	plug c1
	config=$(publishing "$(port_mapping 8080 80)" '.cniVersion = "1.0.0" | .prevResult.cniVersion = "1.0.0"')
	cni_reference ADD portmap "$config" c1 c1 eth0
	assert_ok
	[[ $(nat_rules host | grep -c CNI-DN-) -gt 2 ]]
	cni DEL portmap "$config" c1 "" eth0
	assert_silent
	assert_no_rules
}

@test "the upstream plugin's DEL closes ports that heddle published only if their backend is iptables" {
	local old='.cniVersion = "1.0.0" | .prevResult.cniVersion = "1.0.0"'
	need_upstream portmap
	publish c1 "$(port_mapping 8081 80)" "$IPTABLES"
	ports_serve c1 80
	cni_reference DEL portmap "$(publishing "$(port_mapping 8081 80)" "$IPTABLES | $old")" c1 c1 eth0
	assert_ok
	assert_closed host tcp "$WAN4" 8081
	cni ADD portmap "$(publishing "$(port_mapping 8080 80)")" c1 c1 eth0
	assert_ok
	cni_reference DEL portmap "$(publishing "$(port_mapping 8080 80)" "$old")" c1 c1 eth0
	assert_ok
	assert_answer "c1 80 *" host tcp "$WAN4" 8080
}

@test "backend iptables: GC works, also with two attachments of a container to one network" {
	publish c1 "$(port_mapping 8080 80)" "$IPTABLES"
	cni ADD bridge "$(conf portmap '.isDefaultGateway = false | .isGateway = true')" c1 c1 eth1
	assert_ok
	prev=$out
	cni ADD portmap "$(publishing "$(port_mapping 8081 80)" "$IPTABLES")" c1 c1 eth1
	assert_ok
	ports_serve c1 80
	assert_answer "c1 80 *" host tcp "$WAN4" 8081
	cni DEL portmap "$(publishing "$(port_mapping 8081 80)" "$IPTABLES")" c1 c1 eth1
	assert_silent
	assert_answer "c1 80 *" host tcp "$WAN4" 8080
	assert_closed host tcp "$WAN4" 8081
	prev=
	cni_gc "$(chained portmap portmap "$IPTABLES")" c1/eth0
	assert_answer "c1 80 *" host tcp "$WAN4" 8080
	container_exit c1
	cni_gc "$(chained portmap portmap "$IPTABLES")"
	assert_silent
	assert_no_rules
}

@test "backend iptables: ten concurrent first ADDs succeed" {
	local base
	plug c1
	base=$(publishing '' "$IPTABLES")
	all_of_them ADD 10
	[[ $(in_ns host iptables -t nat -S PREROUTING | grep -c CNI-HOSTPORT-DNAT) == 1 ]]
	[[ $(in_ns host iptables -t nat -S CNI-HOSTPORT-MASQ | grep -c MASQUERADE) == 1 ]]
	[[ $(in_ns host iptables -t nat -S CNI-HOSTPORT-DNAT | grep -c 'j CNI-DN-') == 10 ]]
	all_of_them DEL 10
	assert_no_rules
}

# ---- scale --------------------------------------------------------------------

# calls CONFIG ID: the number of system calls of an ADD; how often its child waits for it to exit varies
calls() {
	capture feed "$1" env CNI_COMMAND=ADD CNI_PATH="$PLUGINS" CNI_CONTAINERID="$2" CNI_IFNAME=eth0 \
		CNI_NETNS="$(netns_path c1)" ASAN_OPTIONS=detect_leaks=0 nsenter --net="$(netns_path host)" -- \
		strace -f -c -S name -U name,calls -o "$BATS_TEST_TMPDIR/calls" "$PLUGINS/portmap"
	assert_ok
	# pwrite64 clears a DEL marker, unless another test's has replaced it.
	grep -vE 'mmap|munmap|mprotect|brk|madvise|getppid|rt_sigtimedwait|pwrite64|total' "$BATS_TEST_TMPDIR/calls"
}

@test "an ADD does the same work with 2,000 mappings present" {
	local before
	publish c2 "$(port_mapping 7000 80)"
	plug c1
	# An ADD after a DEL clears the marker that the container is being removed.
	unpublish c1 "$(port_mapping 8080 80)"
	before=$(calls "$(publishing "$(port_mapping 8080 80)")" c1)
	unpublish c1 "$(port_mapping 8080 80)"
	with c2
	add c2 "$(port_mapping 10000 80 | jq -c '.range = 2000')" '.prevResult.ips[].address |= sub("/"; "9/") | .name = "many"'
	assert_ok
	[[ $(published | wc -l) -gt 4000 ]]
	with c1
	diff <(printf '%s\n' "$before") <(calls "$(publishing "$(port_mapping 8080 80)")" c1)
}

# bats test_tags=slow
@test "every port of a host can be published" {
	local others
	plug c1
	ports_serve c1 80 40000
	# Other programs change their own tables all the time.
	nsenter --net="$(netns_path host)" -- timeout 300 \
		bash -c 'nft add table inet other; while nft "add chain inet other c; delete chain inet other c"; do :; done' 3>&- &
	others=$!
	add c1 "$(port_mapping 1 1 | jq -c '.range = 65535')"
	kill $others
	assert_ok
	assert_answer "c1 40000 $OUTSIDE4" outside tcp "$WAN4" 40000
	assert_answer "c1 80 $OUTSIDE6" outside tcp "$WAN6" 80
	unpublish c1 "$(port_mapping 1 1 | jq -c '.range = 65535')"
	assert_unpublished
}

# one VERB NUMBER: ADD or DEL of three ports of container number NUMBER
one() {
	local n=$2 config
	config=$(jq -c --argjson n "$n" '.runtimeConfig.portMappings = [range(3) | {hostPort: (9000 + 3 * $n + .), containerPort: (80 + .)}]
		| .prevResult.ips = [.prevResult.ips[0] | .address = "10.75.0.\(100 + $n)/24"]' <<<"$base")
	feed "$config" env CNI_COMMAND="$1" CNI_CONTAINERID="many$n" CNI_IFNAME=eth0 CNI_PATH="$PLUGINS" \
		CNI_NETNS="$(netns_path c1)" nsenter --net="$(netns_path host)" -- "$PLUGINS/portmap" >/dev/null
}

# all_of_them VERB NUMBER: run that many in parallel; any failure fails the test
all_of_them() {
	local n pids=() pid
	for ((n = 1; n <= $2; n++)); do
		one "$1" "$n" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid" || fail "one of them failed"
	done
}

@test "50 concurrent containers publish three ports each" {
	local base
	plug c1
	base=$(publishing '')
	all_of_them ADD 50
	[[ $(published | wc -l) == $((50 * (3 + 1))) ]] || fail "$(published | wc -l) elements"
	all_of_them DEL 50
	assert_unpublished
}

# ---- after another project's plugin ---------------------------------------------

# switch_add: c1 and c2 are on ports of the switch gw0, which c1's result in $prev does not name
switch_add() {
	local n
	in_ns host sh -ec 'ip link add gw0 up type bridge; ip address add 10.76.0.254/24 dev gw0; sysctl -qw net.ipv4.ip_forward=1'
	br_netfilter 0
	for n in 2 1; do
		pair_add "c$n" eth0 "10.76.0.$n/24"
		in_ns host ip link set "hc$n-eth0" master gw0
		in_ns "c$n" ip route add default via 10.76.0.254
	done
	ports_serve c1 80
}

@test "behind a switch port, neighbours, the container and 127.0.0.1 reach a port, and DEL needs no route" {
	local filter ports client
	switch_add
	ports=$(port_mapping 8080 80)
	for filter in '.backend = "iptables"' . '.prevResult |= (del(.interfaces[0]) | .ips[0].interface = 0)'; do
		add c1 "$ports" "$filter"
		assert_ok
		assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
		for client in c1 c2; do assert_answer 'c1 80 10.76.0.254' "$client" tcp "$WAN4" 8080; done
		assert_answer 'c1 80 10.76.0.254' host tcp 127.0.0.1 8080
		cni CHECK portmap "$(publishing "$ports" "$filter")" c1 c1 eth0
		assert_silent
		in_ns host ip link set gw0 down
		cni DEL portmap "$(publishing "$ports" "$filter")" c1 c1 eth0
		assert_silent
		assert_unpublished
		in_ns host ip link set gw0 up
		assert_closed outside tcp "$WAN4" 8080
	done
}

@test "CHECK and DEL accept elements that name the switch port, as those of 2.7.0 do" {
	local ports
	switch_add
	ports=$(port_mapping 8080 80)
	in_ns host ip link set gw0 down
	add c1 "$ports"
	assert_ok
	[[ $(published) == *hc1-eth0* ]] || fail "$(published)"
	in_ns host ip link set gw0 up
	cni CHECK portmap "$(publishing "$ports")" c1 c1 eth0
	assert_silent
	cni DEL portmap "$(publishing "$ports")" c1 c1 eth0
	assert_silent
	assert_unpublished
}

@test "the uplink behind another project's macvlan gets no route_localnet" {
	in_ns host ip link add link wan0 name eth0 netns "$(netns_name c1)" type macvlan
	prev=$(jq -nc --arg sandbox "$(netns_path c1)" \
		'{cniVersion: "1.1.0", interfaces: [{name: "eth0", sandbox: $sandbox}], ips: [{address: "203.0.113.9/24", interface: 0}]}')
	add c1 "$(port_mapping 8080 80)"
	assert_ok
	[[ $(in_ns host sysctl -n net.ipv4.conf.wan0.route_localnet) == 0 ]]
}

@test "DEL of a whole conflist leaves nothing" {
	prev=
	chain_add portmap c1 c1 eth0
	chain_run CHECK portmap c1 c1 eth0
	chain_run DEL portmap c1 c1 eth0
	in_ns host ip link del wan0
	assert_nothing_left
}
