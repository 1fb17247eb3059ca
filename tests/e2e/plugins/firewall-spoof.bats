#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# firewall-spoof - spoofchk: a container can send only from its own addresses, verified with raw frames (see forge.py)
#
# covers: lib/firewall/forward/antispoof.* lib/firewall/ruleset/ruleset-bridge.c tests/lib/py/{forge,frames,hasty}.py

# shellcheck disable=SC2016,SC2034,SC2153,SC2154 # jq programs; variables of the files that are loaded

load ../../lib/cni
load ../../lib/firewall

setup() { firewall_setup; }
teardown() { lab_teardown; }

forge() {
	"$PY_DIR/forge.py" "$(netns_path c1)" eth0 "$(joined_ip4 c1)" "$(joined_ip6 c1)" \
		"$(netns_path c2)" eth0 "$(joined_ip4 c2)" "$(joined_ip6 c2)" vlan
}

# assert_forged_are FATE: the spoofed frames met FATE, and the legitimate ones arrived
assert_forged_are() {
	local lines
	lines=$(forge) || fail "no frame arrives at all"
	[[ $(grep -c '^forged-' <<<"$lines") == 20 && $(grep -c '^own-' <<<"$lines") == 14 ]] ||
		fail "kinds: $lines"
	! grep '^own-.* dropped$' <<<"$lines" || fail "true frames were dropped"
	! grep '^forged-' <<<"$lines" | grep -v " $1\$" || fail "forged frames should be $1"
}

@test "spoofed frames are dropped: MAC, IP, ARP, neighbour discovery" {
	br_netfilter 0
	firewall_attach c2 a
	keys[a]='.spoofchk = true'
	firewall_attach c1 a
	assert_forged_are dropped
	in_ns host nft list ruleset >"$BATS_TEST_TMPDIR/saved"
	in_ns host nft flush ruleset
	in_ns host nft -f "$BATS_TEST_TMPDIR/saved"
	assert_forged_are dropped
	assert_sees c1 c2
	assert_sees c2 c1
	assert_sees_outside c1
	firewall_check c1 a
	assert_silent
	# Last, because the frames that arrive poison the neighbour caches.
	firewall_leave c1 a
	assert_forged_are arrived
}

@test "spoofed frames are dropped with backend iptables" {
	br_netfilter 0
	keys[a]='.backend = "iptables" | .spoofchk = true'
	firewall_attach c1 a
	firewall_attach c2 a
	assert_forged_are dropped
	assert_sees c1 c2
	assert_sees_outside c1
	firewall_check c1 a
	assert_silent
	firewall_leave c1 a
	firewall_leave c2 a
	assert_no_firewall_state
}

@test "neighbour resolution works in both directions with anti-spoofing" {
	keys[a]='.spoofchk = true'
	firewall_attach c1 a
	firewall_attach c2 a
	in_ns c1 ip neigh flush all
	in_ns c2 ip neigh flush all
	assert_sees c1 c2
	in_ns c1 ip neigh flush all
	in_ns c2 ip neigh flush all
	assert_sees c2 c1
	in_ns c1 ip addr add 10.74.1.77/24 dev eth0
	unanswered in_ns c1 ping -n -c1 -W0.3 -I 10.74.1.77 "$(joined_ip4 c2)" || fail "another address is let through"
}

@test "spoofchk: DEL cleans up with and without a result, even after another plugin has changed the MAC" {
	keys[a]='.spoofchk = true'
	firewall_attach c1 a
	[[ $(firewall_state | grep -c '^pinned') == 11 ]] || fail "left: $(firewall_state)"
	firewall_leave c1 a
	assert_no_firewall_state "DEL"
	firewall_attach c2 a
	cni DEL firewall "$(firewall_conf a)" c2 "" eth0
	assert_silent
	assert_no_firewall_state "DEL without prevResult"
	firewall_admit c1 a
	assert_ok
	results[c1]=$(jq -c '.interfaces[2].mac = "02:00:00:00:00:99"' <<<"${results[c1]}")
	firewall_check c1 a
	assert_error 100 02:00:00:00:00:99
	firewall_admit c1 a
	assert_ok
	[[ $(firewall_state | grep -c '^pinned') == 11 ]] || fail "left: $(firewall_state)"
	results[c1]=$(jq -c '.interfaces[2].mac = "02:00:00:00:00:98"' <<<"${results[c1]}")
	firewall_leave c1 a
	assert_no_firewall_state "DEL with another MAC"
}

@test "spoofchk: GC removes rules of invalid attachments, CHECK finds missing ones, ADD restores them" {
	keys[a]='.spoofchk = true'
	firewall_attach c1 a
	firewall_attach c2 a
	container_exit c1
	cni_gc "$(firewall_conf a)" c2/eth0
	assert_silent
	[[ $(firewall_state | grep -c '^pinned') == 11 ]] || fail "left: $(firewall_state)"
	in_ns host nft flush set bridge heddle pinned6
	firewall_check c2 a
	assert_error 100 pinned6
	firewall_admit c2 a
	assert_ok
	in_ns host nft flush chain bridge heddle pinned
	firewall_check c2 a
	assert_error 100 bridge
	firewall_admit c2 a
	assert_ok
	firewall_check c2 a
	assert_silent
}

@test "spoofchk requires a bridge port" {
	pair_add c1 eth0 10.1.0.5/24
	cni ADD firewall "$(chained firewall firewall '.spoofchk = true | .ingressPolicy = ""')" id c1 eth0
	assert_error 7 spoofchk port
	assert_no_firewall_state
}

@test "spoofchk in the bridge config applies from the container's first frame" {
	local hear in config plugins=$PLUGINS
	firewall_join c2 a
	config=$(firewall_bridge_conf a | jq -c '.firewall = {spoofchk: true}')
	coproc HEAR { in_ns c2 "$PY_DIR/hasty.py" hear eth0; }
	read -r -u "${HEAR[0]}" hear
	[[ $hear == ready ]]
	background c1 "$PY_DIR/hasty.py" send eth0 >"$BATS_TEST_TMPDIR/sender"
	wait_for grep -q ready "$BATS_TEST_TMPDIR/sender"
	# Slow ADD down, so that the container can send between any two steps.
	mkdir "$BATS_TEST_TMPDIR/slow"
	printf '%s\n' '#!/bin/sh' "ASAN_OPTIONS=detect_leaks=0 exec strace -qq -o /dev/null -e trace=sendmsg,sendto \\" \
		"-e inject=sendmsg,sendto:delay_exit=20000 $PLUGINS/bridge" >"$BATS_TEST_TMPDIR/slow/bridge"
	chmod +x "$BATS_TEST_TMPDIR/slow/bridge"
	CNI_PATH=$plugins PLUGINS=$BATS_TEST_TMPDIR/slow cni ADD bridge "$config" c1 c1 eth0
	assert_ok
	results[c1]=$out
	wait_for grep -q sent "$BATS_TEST_TMPDIR/sender"
	assert_sees c1 c2
	in=${HEAR[1]}
	exec {in}>&-
	read -r -u "${HEAR[0]}" hear
	[[ $hear == 0 ]] || fail "$hear frames arrived before the pins"
	cni DEL bridge "$(with_prev "$config")" c1 c1 eth0
	assert_silent
	! firewall_state | grep '^pinned' || fail "pins are left"
}

# netd responds through a pipe, so its response to the commit waits until the test has checked.
@test "on an overlay the anti-spoofing rules are installed before the port" {
	local config socket=$BATS_TEST_TMPDIR/netd.sock answers=$BATS_TEST_TMPDIR/answers add
	in_ns host ip link add span0 up type bridge
	config=$(jq -nc --arg socket "$socket" '{cniVersion: "1.0.0", name: "span", type: "overlay", socket: $socket, firewall: {spoofchk: true}}')
	mkfifo "$answers"
	background host python3 "$PY_DIR/netd.py" answer "$socket" "$answers"
	wait_for test -S "$socket"
	cni ADD overlay "$config" c1 c1 eth0 3>&- &
	add=$!
	timeout 60 tee "$answers" <<<'{"endpoint.reserve": {"bridge": "span0", "mac": "02:00:00:00:00:07", "ips": [{"address": "10.93.0.7/24"}]}}'
	wait_for has_port span0
	in_ns host nft list set bridge heddle pinned4 | grep -F '10.93.0.7'
	timeout 60 tee "$answers" <<<'{}'
	wait "$add"
}
has_port() { [[ -n $(in_ns host ip -brief link show master "$1") ]]; }
