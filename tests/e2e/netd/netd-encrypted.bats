#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Encrypted networks: no cleartext reaches the underlay, whatever happens to netd, the keys or the interface.  Uses kernel
# WireGuard, or wireguard-go as a fallback.
#
# covers: netd/wireguard/* netd/networks/wireguard-encryption.c netd/model/tunnel-address.* netd/networks/unreachable-routes.*

load ../../lib/cluster

setup() { hosts_setup; }
teardown() {
	local pid
	for pid in ${CAPTURE:-} ${PING:-}; do
		kill "$pid" 2>/dev/null || :
	done
	hosts_teardown
}

MARK=6d61726b6564 # "marked", as ping repeats it

# capture_start: capture all underlay traffic
capture_start() {
	nsenter --target "$UNDERLAY_PID" --net -- \
		tcpdump -i u0 -U -w "$BATS_TEST_TMPDIR/underlay" 2>"$BATS_TEST_TMPDIR/capture.log" 3>&- &
	CAPTURE=$!
	wait_for grep -q 'listening on' "$BATS_TEST_TMPDIR/capture.log"
}

captured() { grep -aq "$1" "$BATS_TEST_TMPDIR/underlay"; }

# says HOST CONTAINER ADDRESS: a packet with a marker payload gets a reply
says() { in_container "$1" "$2" ping -q -p "$MARK" -s 200 -c 1 -W 10 "$3" >/dev/null; }

says_from_host() { on_host "$1" ping -q -p "$MARK" -s 200 -c 1 -W 1 "$2" >/dev/null; }

# all_say: c1 on a and c2 on b, in both directions and families
all_say() {
	local family
	for family in 4 6; do
		says a c1 "$(container_address b c2 $family)" || return
		says b c2 "$(container_address a c1 $family)" || return
	done
}

# ping_start HOST CONTAINER ADDRESS: a hundred packets a second, until ping_loses_none
ping_start() {
	nsenter --target "${HOST_PIDS[$1]}" --mount --net -- ip netns exec "$2" \
		ping -p "$MARK" -i 0.01 "$3" >"$BATS_TEST_TMPDIR/ping" 3>&- &
	PING=$!
}

ping_loses_none() {
	kill -INT "$PING"
	wait "$PING"
	PING=
	# Ignore packets in flight at the end.
	awk -F 'icmp_seq=' 'NF == 2 { n = $2 + 0; seen[n] = 1; last = n > last ? n : last }
		END { for (i = 1; i <= last; i++) if (!seen[i]) lost = lost " " i; print last " sent, lost:" lost; exit lost != "" || !last }' \
		"$BATS_TEST_TMPDIR/ping"
}

# tunnels_are HOST NAMES: its WireGuard interfaces
tunnels_are() {
	[[ $(on_host "$1" ip -j link show | jq -r '.[].ifname | select(startswith("heddle-wg"))' | xargs) == "$2" ]]
}

# fence_dropped HOST CHAIN: whether the leak-prevention chain has dropped a packet
fence_dropped() { on_host "$1" nft list chain inet heddle_overlay "encrypted_$2" | grep -q 'packets [1-9]'; }

# forge_vxlan: send a VXLAN packet of the network outside the tunnel, with host a's source address
forge_vxlan() {
	local mac
	mac=$(on_host b ip -j link show eth0 | jq -r '.[0].address')
	"$PY_DIR/vxlan.py" "/proc/$UNDERLAY_PID/ns/net" u0 "$mac" 10.99.0.1 10.99.0.2 65536 \
		"$mac" 10.64.0.9 10.64.0.8 forged
}

# The filters of NixOS and firewalld, a rule that saves marks, wg-quick's that restores them, and a check of decapsulated packets.
FILTERS_AND_MARKS='table inet host {
	chain early { type filter hook prerouting priority -150; iifname "heddle-wg*" fib saddr . mark . iif oif missing drop
		meta mark != 0 ct mark set meta mark
		meta l4proto udp meta mark set 0x100; }
	chain late { type filter hook prerouting priority 10; iifname "heddle-wg*" fib saddr . mark . iif oif missing drop; }
	chain input { type filter hook input priority 0; iifname "heddle-wg*" meta l4proto udp meta mark & 0xfdffffff != 0x100 drop
		ct mark & 0x84000000 != 0 drop; }
}'

# has_no_rekey_routing HOST
has_no_rekey_routing() {
	[[ $(on_host "$1" sh -c 'ip -6 rule; ip -6 route show table all; nft list table inet heddle_overlay' | grep -cE '1045106|rekey_') == 0 ]]
}

# bats test_tags=kernel
@test "what containers say in an encrypted network is not on the underlay" {
	local host
	cluster_start a b
	capture_start
	network_create a secret '{"ipv6": true, "options": {"encrypted": ""}}'
	network_everywhere secret a b
	overlay_attach a secret c1
	overlay_attach b secret c2
	wait_for all_say
	netd_ask a tunnel.list | jq_true '.tunnels[0].session and .encryption.interface == "heddle-wg0"'
	on_host a "${PLUGINS%/*}/heddle" node ls --format '{{.Name}} {{.Handshake}}' | grep -qE '^b [0-9]+$'

	# Key rotation on both hosts loses no packet, also behind reverse path filters, and beside rules that use the mark.
	for host in a b; do on_host "$host" nft -f - <<<"$FILTERS_AND_MARKS"; done
	ping_start a c1 "$(container_address b c2 4)"
	netd_ask a key.rotate '{"step": "add"}'
	netd_ask a key.rotate '{"step": "use"}'
	wait_for tunnels_are a 'heddle-wg0 heddle-wg1'
	wait_for 60 tunnels_are a heddle-wg1
	wait_for 60 tunnels_are b heddle-wg1
	ping_loses_none
	for host in a b; do
		wait_for has_no_rekey_routing "$host"
		on_host "$host" nft delete table inet host
	done
	all_say

	# Traffic continues without netd.  Without the interface nothing leaks, ...
	netd_kill a
	all_say
	on_host a ip link delete heddle-wg1
	container_misses a c1 "$(container_address b c2 4)"
	# ... nor where another route leads to the underlay.
	on_host a ip -6 route add fd53:6865:6464:7767::/64 via "$(host_ip6 b)"
	container_misses a c1 "$(container_address b c2 4)"
	fence_dropped a output
	on_host a ip -6 route delete fd53:6865:6464:7767::/64 via "$(host_ip6 b)"
	forge_vxlan
	wait_for fence_dropped b received

	netd_start a
	wait_for says a c1 "$(container_address b c2 4)"
	on_host b ip link delete heddle-wg1
	wait_for says b c2 "$(container_address a c1 6)"

	# Control: the capture does detect the marker.
	run captured marked
	[[ $status -eq 1 ]]
	network_create a plain
	network_everywhere plain a b
	overlay_attach a plain c3
	overlay_attach b plain c4
	wait_for says a c3 "$(container_address b c4 4)"
	wait_for captured marked
}

# secret_everywhere HOST…: an encrypted network, with container c1 on each
secret_everywhere() {
	local host
	network_create "$1" secret '{"ipv6": true, "options": {"encrypted": ""}}'
	network_everywhere secret "$@"
	for host; do overlay_attach "$host" secret c1; done
}

# pair_says HOST OTHER: their containers c1 reach each other
pair_says() {
	wait_for says "$1" c1 "$(container_address "$2" c1 4)"
	wait_for says "$2" c1 "$(container_address "$1" c1 6)"
}

# peers HOST: how many its WireGuard interface has
peers() {
	if on_host "$1" test -S /run/wireguard/heddle-wg0.sock; then
		printf 'get=1\n\n' | on_host "$1" socat -t 5 - UNIX-CONNECT:/run/wireguard/heddle-wg0.sock | grep -c ^public_key
	else
		on_host "$1" wg show heddle-wg0 peers | wc -l
	fi
}
peers_are() { [[ $(peers "$1") == "$2" ]]; }

# is_finished HOST INTERFACE: netd sets the alias last
is_finished() { [[ $(on_host "$1" ip link show "$2") == *'alias heddle wireguard '* ]]; }

# key_is_old HOST INTERFACE DAYS: backdate the key by DAYS
key_is_old() {
	local words
	wait_for is_finished "$1" "$2"
	read -ra words < <(on_host "$1" ip -j link show "$2" | jq -r '.[0].ifalias')
	on_host "$1" ip link set "$2" alias "heddle wireguard $((words[2] - $3 * 24 * 60 * 60)) ${words[3]}"
}

told() { netd_log "$1" | grep -q "$2"; }

@test "a key is rotated after a day, and the old one stays while a firewall blocks the new one's port" {
	cluster_start a b
	secret_everywhere a b
	pair_says a b
	key_is_old a heddle-wg0 1
	wait_for 60 tunnels_are a heddle-wg1
	pair_says a b

	# b's next key uses the same port, and both ends drop packets to it.
	on_host a nft 'add table inet shut; add chain inet shut in { type filter hook prerouting priority -400; };
		add rule inet shut in iifname eth0 udp dport 51841 udp sport 51841 drop'
	key_is_old b heddle-wg0 3
	wait_for tunnels_are b 'heddle-wg0 heddle-wg1'
	key_is_old b heddle-wg1 2
	wait_for told b 'open UDP port 51841 on both hosts'
	pair_says a b
	on_host a nft delete table inet shut
	wait_for 90 tunnels_are b heddle-wg0
	pair_says a b
}

# The sessions between two rotating hosts, named after a's key and b's key, as the UDP ports of a and b.
declare -gA SESSION_PORTS=([old_new]='51840 51841' [new_old]='51841 51840' [new_new]='51841 51841')

# sessions_block: drop the packets of these sessions on host a, and count what a sends and receives
sessions_block() {
	local name mine theirs
	on_host a nft 'add table inet shut; add chain inet shut in { type filter hook prerouting priority -400; };
		add chain inet shut out { type filter hook postrouting priority 400; }'
	for name in "${!SESSION_PORTS[@]}"; do
		read -r mine theirs <<<"${SESSION_PORTS[$name]}"
		# Message type 4 is data, and a keepalive has a UDP length of 40.
		on_host a nft -f - <<-EOF
			table inet shut {
				counter ${name}_tried { }
				counter ${name}_answered { }
				counter ${name}_up { }
				counter ${name}_used { }
				chain $name { drop; }
			}
			add rule inet shut in udp sport $theirs udp dport $mine counter name ${name}_answered jump $name
			add rule inet shut in udp sport $theirs udp dport $mine @th,64,8 4 counter name ${name}_up
			add rule inet shut out udp sport $mine udp dport $theirs counter name ${name}_tried
			add rule inet shut out udp sport $mine udp dport $theirs @th,64,8 4 counter name ${name}_up
			add rule inet shut out udp sport $mine udp dport $theirs @th,64,8 4 udp length > 40 counter name ${name}_used
		EOF
	done
}
session_allow() { on_host a nft flush chain inet shut "$1"; }
session_is() { on_host a nft list counter inet shut "$1_$2" | grep -q 'packets [1-9]'; }
has_moved() { [[ -n $(on_host "$1" ip -6 route show dev heddle-wg1 proto 104) ]]; }
new_mtu_is_repaired() { on_host a ip -j link show heddle-wg1 | jq_true '.[0].mtu > 1280' >/dev/null; }

# bats test_tags=slow
@test "when both hosts rotate, packets do not go back to a key that the peer is about to delete" {
	cluster_start a b
	secret_everywhere a b
	pair_says a b
	sessions_block
	ping_start a c1 "$(container_address b c1 4)"
	key_is_old a heddle-wg0 1
	wait_for session_is new_old answered
	key_is_old b heddle-wg0 1
	wait_for session_is old_new tried

	# Both directions move to b's new key.  The pauses keep b from deleting the old one yet.
	netd_signal a STOP
	session_allow old_new
	wait_for has_moved b
	netd_signal b STOP
	netd_signal a CONT
	wait_for session_is old_new used

	# a's new key completes its first handshake, with b's idle old key.  The repair shows that netd has looked since.
	session_allow new_old
	wait_for session_is new_old up
	on_host a ip link set heddle-wg1 mtu 1280
	wait_for new_mtu_is_repaired
	netd_answers a

	# This is b's next step if it read its counters before that handshake.
	on_host b ip link delete heddle-wg0
	netd_signal b CONT
	session_allow new_new
	wait_for 60 tunnels_are a heddle-wg1
	ping_loses_none
}

replies_exceed() { (($(grep -c icmp_seq= "$BATS_TEST_TMPDIR/ping") > $1)); }
has_moved_or_finished() { has_moved "$1" || tunnels_are "$1" heddle-wg1; }

# bats test_tags=slow
@test "an old interface that only sends is not deleted in the step that moves its traffic" {
	cluster_start a b
	secret_everywhere a b
	pair_says a b
	sessions_block
	key_is_old a heddle-wg0 1
	key_is_old b heddle-wg0 1
	wait_for session_is old_new tried
	wait_for session_is new_old answered
	wait_for session_is new_new tried

	# Each host sends from its old key to the other's new key, for longer than the quiet period.
	netd_signal a STOP
	netd_signal b STOP
	session_allow old_new
	session_allow new_old
	wait_for session_is old_new up
	wait_for session_is new_old up
	pair_says a b
	netd_signal a CONT
	netd_signal b CONT
	ping_start a c1 "$(container_address b c1 4)"
	wait_for 60 replies_exceed 700

	session_allow new_new
	wait_for has_moved_or_finished a
	tunnels_are a 'heddle-wg0 heddle-wg1'
	wait_for 60 tunnels_are a heddle-wg1
	ping_loses_none
}

# key_copy HOST OTHER: give OTHER the private key of HOST
key_copy() {
	local socket=/run/wireguard/heddle-wg0.sock key
	if on_host "$1" test -S $socket; then
		key=$(printf 'get=1\n\n' | on_host "$1" socat -t 5 - UNIX-CONNECT:$socket | grep ^private_key)
		printf 'set=1\n%s\n\n' "$key" | on_host "$2" socat -t 5 - UNIX-CONNECT:$socket | grep -x errno=0
	else
		on_host "$1" wg show heddle-wg0 private-key | on_host "$2" wg set heddle-wg0 private-key /dev/stdin
	fi
}

# bats test_tags=slow
@test "a node that advertises another node's key does not hold up a rotation" {
	cluster_start a b c
	secret_everywhere a b c
	pair_says a b
	wait_for peers_are a 2
	# Only b completes handshakes with the key.
	on_host c nft 'add table inet shut; add chain inet shut out { type filter hook postrouting priority 400; };
		add rule inet shut out udp sport 51840 drop'
	key_copy b c
	wait_for peers_are a 1
	key_is_old a heddle-wg0 1
	wait_for 40 tunnels_are a heddle-wg1
	pair_says a b
}

has_failed() { netd_counted "$1" heddle_netd_encrypted_failures_total 1; }

# key_is_new HOST INTERFACE: whether its key was created within the last minute
key_is_new() { on_host "$1" ip -j link show "$2" | jq_true '.[0].ifalias | split(" ")[2] | tonumber | now - . | fabs < 60' >/dev/null; }

# bats test_tags=slow
@test "peers learn a new key despite failures, offline hosts and a clock that ran ahead" {
	local tracer call=recvfrom
	cluster_start a b c
	secret_everywhere a b c
	pair_says a b
	host_stop c

	# The kernel's WireGuard is read through libnl.
	on_host a test -S /run/wireguard/heddle-wg0.sock || call=recvmsg
	strace -qq -p "${NETD_PIDS[a]}" -o /dev/null -e "trace=$call" -e "inject=$call:error=ECONNRESET:when=2+2" 3>&- &
	tracer=$!
	wait_for is_traced "${NETD_PIDS[a]}"
	on_host a ip link delete heddle-wg0
	wait_for has_failed a
	kill "$tracer"
	wait "$tracer" || :
	pair_says a b

	# c has no session with this key, and never gets one.
	key_is_old a heddle-wg0 1
	wait_for 60 tunnels_are a heddle-wg1
	key_is_old a heddle-wg1 -1000
	wait_for 60 tunnels_are a heddle-wg0
	key_is_new a heddle-wg0
	pair_says a b
}

@test "connectivity recovers with the same key after the interface loses its addresses, routes or MTU" {
	cluster_start a b
	secret_everywhere a b
	pair_says a b
	local key
	key=$(tunnel_key a)
	# An administrator disables IPv6 on all interfaces, then enables it again.
	on_host a sysctl -qw net.ipv6.conf.all.disable_ipv6=1
	pair_says a b
	on_host a sysctl -qw net.ipv6.conf.all.disable_ipv6=0
	on_host b ip -6 address flush dev heddle-wg0
	pair_says a b
	on_host a ip -6 route flush dev heddle-wg0
	on_host a ip link set heddle-wg0 mtu 1280
	pair_says a b
	wait_for tunnel_mtu_is a "$(tunnel_mtu b)"
	[[ $(tunnel_key a) == "$key" ]]
}
tunnel_key() { on_host "$1" ip -j link show heddle-wg0 | jq -r '.[0].ifalias'; }
tunnel_mtu() { on_host "$1" ip -j link show heddle-wg0 | jq '.[0].mtu'; }
tunnel_mtu_is() { [[ $(tunnel_mtu "$1") == "${2:?}" ]]; }

mtu_is() { [[ $(network_inspect "$1" secret | jq .mtu) == "$2" ]]; }

# needs_smaller HOST OTHER MTU: its container learns this path MTU when it sends larger packets
needs_smaller() {
	in_container "$1" c1 ping -c 3 -i 0.2 -W 2 -M 'do' -s 1342 "$(container_address "$2" c1 4)" 2>&1 | grep -E "mtu ?= ?$3"
}

@test "the MTU allows for tunnel overhead, and running containers learn a smaller path MTU" {
	cluster_start a b
	secret_everywhere a b
	[[ $(in_container a c1 cat /sys/class/net/eth0/mtu) == 1370 ]]
	wait_for says a c1 "$(container_address b c1 4)"
	in_container a c1 ping -q -c 1 -W 10 -M 'do' -s 1342 "$(container_address b c1 4)"
	on_host a ip link set eth0 mtu 1400
	# 1270 bytes would fit, but b would pad them to more.
	wait_for mtu_is b 1258
	wait_for needs_smaller a b 1270
	in_container a c1 ping -q -c 1 -W 10 -M 'do' -s 1230 "$(container_address b c1 4)"
}

@test "containers stay reachable after their host's address changes" {
	cluster_start a b
	secret_everywhere a b
	local at_b
	at_b=$(container_address b c1 4)
	will_reach a c1 "$at_b"
	on_host b ip address delete "$(host_ip b)/24" dev eth0
	on_host b ip address add 10.99.0.77/24 dev eth0
	will_reach a c1 "$at_b"
}

# renumber HOST ADDRESS: and wait until a knows it
renumber() {
	on_host "$1" sh -ec "ip -4 address flush dev eth0; ip address add $2/24 dev eth0"
	on_host a ip neighbour flush dev eth0
	wait_for knows_at a "$1" "$2"
}
# shellcheck disable=SC2016 # a jq program
knows_at() { netd_ask "$1" node.list | jq_true --arg n "$2" --arg ip "$3" 'any(.nodes[]; .name == $n and .ip == $ip)' >/dev/null; }

# While the two share an address, the one with the lower ID has its entry, and passes it on when it moves.
@test "containers stay reachable after two hosts swap their addresses" {
	local low=b high=c
	cluster_start a b c
	secret_everywhere a b c
	[[ $(node_id b) < $(node_id c) ]] || low=c high=b
	pair_says a b
	pair_says a c
	on_host "$low" ip -4 address flush dev eth0
	renumber "$high" "$(host_ip "$low")"
	renumber "$low" "$(host_ip "$high")"
	pair_says a b
	pair_says a c
}

@test "a node that leaves or is forgotten is removed as a WireGuard peer immediately" {
	command -v wg wireguard-go >/dev/null || skip "nothing lists peers: apt-get install wireguard-tools"
	cluster_start a b c d
	secret_everywhere a b c d
	wait_for peers_are a 3
	wait_for peers_are b 3

	netd_ask c leave '{"force": true}'
	wait_for sees a c left
	# netd updates WireGuard at the end of the loop iteration in which it responded, so before its next response.
	netd_answers a
	peers_are a 2
	tunnels_are c ''

	# A netd that has just started does not keep it either.
	netd_kill d
	wait_for 60 sees a d dead
	netd_kill a
	netd_start a
	wait_for sees a b alive
	peers_are a 2
	wait_for 60 sees a d dead
	netd_ask a node.forget '{"node": "d", "force": true}'
	netd_answers a
	peers_are a 1
	wait_for peers_are b 1
	pair_says a b
}

has_no_port() { ! on_host "$1" nft list set inet heddle_overlay networks | grep -q "$2"; }

# The row of the container c16 sorts before the node's own, which restoring it replaces.
@test "networks that a restored disk lacks stay encrypted and filtered until their definitions arrive" {
	local network link
	cluster_start a b
	on_host a ip -6 route add default via "$(host_ip6 b)"
	disk_save a "$BATS_TEST_TMPDIR/backup"
	heddle a network create --scope swarm -o encrypted vault
	heddle a network create --scope swarm open
	for network in vault open; do
		network_everywhere "$network" a b
		container_attach b "$network" --network "$network"
	done
	container_attach a c16 --network vault
	container_attach a open --network open
	will_reach a c16 "$(container_address b vault 4)"
	will_reach a open "$(container_address b open 4)"
	capture_start

	netd_stop a
	netd_stop b
	disk_restore a "$BATS_TEST_TMPDIR/backup"
	on_host a nft add element inet heddle_overlay networks '{ 4999 . 0x42 }'
	netd_start a
	wait_for has_no_port a 4999
	says a c16 "$(container_address b vault 4)"
	container_reaches a open "$(container_address b open 4)"
	# b poses as a stranger.
	link=$(on_host b ip -d -j link show type vxlan | jq -r '.[] | select(.linkinfo.info_data.local).ifname')
	on_host b sh -ec "ip address add 10.99.0.66/24 dev eth0; ip link set $link type vxlan local 10.99.0.66"
	container_misses b open "$(container_address a open 4)"

	netd_start b
	wait_for netd_counted a heddle_netd_endpoints_taken_back_total 2
	wait_for says a c16 "$(container_address b vault 4)"
	not captured marked
}

@test "networks that a restored disk lacks admit no stranger after an nftables flush" {
	local network link
	cluster_start a b
	disk_save a "$BATS_TEST_TMPDIR/backup"
	heddle a network create --scope swarm -o encrypted vault
	heddle a network create --scope swarm open
	for network in vault open; do
		network_everywhere "$network" a b
		container_attach a "$network" --network "$network"
		container_attach b "$network" --network "$network"
		will_reach a "$network" "$(container_address b "$network" 4)"
	done
	netd_stop a
	netd_stop b
	disk_restore a "$BATS_TEST_TMPDIR/backup"
	on_host a nft flush ruleset
	netd_start a
	wait_for netd_is_up a

	# b poses as a stranger.
	link=$(on_host b ip -d -j link show type vxlan | jq -r '.[] | select(.linkinfo.info_data.local).ifname')
	on_host b sh -ec "ip address add 10.99.0.66/24 dev eth0; ip link set $link type vxlan local 10.99.0.66"
	container_misses b open "$(container_address a open 4)"
	on_host a nft list chain inet heddle_overlay received | grep -q 'packets [1-9]'
	on_host a nft list set inet heddle_overlay encrypted | grep -q 'elements = { 4789 \. '
	on_host a nft list chain inet heddle_overlay encrypted_input | grep -q @encrypted

	on_host b ip link set "$link" type vxlan local "$(host_ip b)"
	netd_start b
	for network in vault open; do
		network_everywhere "$network" a
		container_attach a "$network-new" --network "$network"
		will_reach a "$network-new" "$(container_address b "$network" 4)"
	done
}

@test "encrypted networks recover after an nftables flush, a reboot and a restore of an older disk" {
	cluster_start a b
	capture_start
	secret_everywhere a b
	disk_save b "$BATS_TEST_TMPDIR/backup"
	overlay_attach b secret c2
	pair_says a b

	on_host a nft flush ruleset
	pair_says a b
	wait_for on_host a nft list chain inet heddle_overlay encrypted_output

	netd_kill b
	disk_restore b "$BATS_TEST_TMPDIR/backup"
	netd_start b
	settle a b
	pair_says a b
	wait_for says a c1 "$(container_address b c2 4)"

	host_reboot b
	settle a b
	wait_for has_conflist b secret
	overlay_attach b secret c2
	wait_for says b c2 "$(container_address a c1 4)"
	run captured marked
	[[ $status -eq 1 ]]
}

has_unreachable_route() { [[ $(on_host "$1" ip route show type unreachable) == *10.40.0.0/24* ]]; }

# plain_vxlan_arrives: from the host "lan", at the container c1 on a
plain_vxlan_arrives() {
	in_container a c1 nft 'add table inet seen; delete table inet seen
		table inet seen { chain input { type filter hook input priority 0; ip saddr 10.40.0.200 counter; }; }'
	on_host lan ping -q -c 1 -W 0.5 10.40.0.9 >/dev/null || :
	[[ $(in_container a c1 nft list table inet seen) != *'packets 0 '* ]]
}

@test "neither a flush without netd nor a host without containers lets clear text in or out" {
	local vxlan
	cluster_start a b
	host_start lan
	on_host b ip route add default via "$(host_ip lan)"
	capture_start
	heddle a network create --scope swarm --subnet 10.40.0.0/24 -o encrypted -o vni=4242 vault
	network_everywhere vault a b
	container_attach a c1 --network vault --ip 10.40.0.9
	wait_for has_unreachable_route b
	not says_from_host b 10.40.0.9
	container_attach b c2 --network vault
	wait_for says b c2 10.40.0.9
	on_host lan sh -ec "ip link add plain up type vxlan id 4242 remote $(host_ip6 a) dstport 4789
		ip address add 10.40.0.200/24 dev plain
		ip neighbour add 10.40.0.9 dev plain lladdr $(in_container a c1 ip -j link show eth0 | jq -r '.[0].address')"

	netd_stop a
	on_host a nft flush ruleset
	not plain_vxlan_arrives
	not in_container a c1 ping -q -p "$MARK" -c 1 -W 0.5 "$(host_ip lan)"
	not captured marked
	vxlan=$(on_host a ip -j link show type vxlan | jq -r '.[0].ifname')
	on_host a tc filter del dev "$vxlan" ingress
	plain_vxlan_arrives

	netd_start a
	wait_for says a c1 "$(host_ip lan)"
	wait_for says_from_host a "$(container_address b c2 4)"
	heddle a detach c1
	heddle b detach c2
	heddle a network rm vault
	wait_for not has_unreachable_route b

	heddle a network create --scope swarm --subnet 10.40.0.0/24 --ipv6 --subnet fd00:40::/64 -o encrypted again
	wait_for has_unreachable_route b
	heddle b cluster leave
	wait_for not has_unreachable_route b
	[[ $(on_host b ip -6 route show type unreachable) != *fd00:40::/64* ]]
}

has_read_again() { netd_log "$1" | grep -q 'configuration was reloaded'; }

@test "a new member's packets that overtake its gossip do not count as unencrypted" {
	local name
	cluster_start a b c
	for name in one two; do
		heddle a network create --scope swarm -o encrypted $name
		network_everywhere $name a b c
		container_attach b $name --network $name
	done
	container_attach a one --network one
	container_attach c two --network two
	will_reach a one "$(container_address b one 4)"
	settle a b c
	# Host a has a session with b, and gets b's rows from c.
	netd_signal b STOP
	container_attach a two --network two
	knows_b() { endpoints a two | grep -q ' b$'; }
	wait_for knows_b
	container_misses a two "$(container_address b two 4)"
	netd_signal b CONT
	will_reach a two "$(container_address b two 4)"
	not fence_dropped b received
}

@test "netd.conf can require encryption for all networks" {
	host_start a
	netd_configure a 'encrypt = asked'
	cluster_found a
	network_create a plain
	netd_configure a 'encrypt = all'
	netd_signal a HUP
	wait_for has_read_again a
	netd_refused a network.create '{"name": "open", "driver": "overlay", "scope": "swarm", "ipv4": true, "options": {"encrypted": "false"}}' \
		'encrypt = all in netd.conf'
	network_create a secret
	[[ $(network_inspect a secret | jq -r .options.encrypted) == true ]]
	container_new a c1
	run_overlay ADD a plain c1
	error_is 7 'network plain is not encrypted' 'encrypt = all'
}

@test "a host that cannot encrypt reports what is missing" {
	host_start a
	! on_host a ip link add type wireguard 2>/dev/null || skip "this kernel has WireGuard"
	NETD=$(netd_without_wireguard) cluster_found a
	network_create a secret '{"options": {"encrypted": ""}}'
	container_new a c1
	run_overlay ADD a secret c1
	error_is 7 'network secret' 'its kernel has no WireGuard' 'apt-get install wireguard-go'
}

@test "a missing /dev/net/tun is reported" {
	host_start a
	! on_host a ip link add type wireguard 2>/dev/null || skip "this kernel has WireGuard"
	on_host a mount -t tmpfs tmpfs /dev/net
	cluster_found a
	network_create a secret '{"options": {"encrypted": ""}}'
	container_new a c1
	run_overlay ADD a secret c1
	error_is 999 'network secret' 'wireguard-go' '/dev/net/tun does not exist'
}

@test "WireGuard stops sending from the former address as soon as netd advertises another" {
	sets_source() { on_host b nft list chain inet heddle_overlay wireguard_source | grep -q 'saddr set 10.99.0.52'; }
	host_start a b
	on_host b ip address add 10.99.0.52/24 dev eth0
	cluster_found a
	netd_configure b 'advertise = 10.99.0.52'
	cluster_join b a
	heddle a network create --scope swarm --ipv6 -o encrypted vault
	network_everywhere vault a b
	container_attach a c1 --network vault
	container_attach b c2 --network vault
	wait_for all_say
	wait_for sets_source

	netd_stop b
	on_host b ip address delete 10.99.0.52/24 dev eth0
	netd_configure b "advertise = $(host_ip b)"
	netd_start b
	wait_for phase_is b up
	settle a b
	not sets_source
	wait_for all_say
}
