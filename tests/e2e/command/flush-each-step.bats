#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # scripts for the host's shell; bats sets some variables
#
# flush-each-step - a flush before any nftables transaction of an ADD, a DEL, an update or a repair opens no restricted network
#
# HEDDLE_SEED=N chooses other options.
#
# covers: lib/firewall/forward/{flush-guard,forward-policy}.* lib/firewall/lists/allow-bridge.* plugins/common/bridge-lists.*

load ../../lib/cluster
load ../../lib/allow
load ../../steps/steps

setup() {
	need_ptrace
	hosts_setup
	RANDOM=${HEDDLE_SEED:-1}
}
teardown() { hosts_teardown; }

# one_of WORD…: sets $choice
one_of() { choice=${*:RANDOM % $# + 1:1}; }
flush_steps() { with_heddle "$PY_DIR/flush_steps.py" "${PLUGINS%/*}/step-tracer" "$@"; }

# stays_closed OPTIONS PROBE…: for the network web, whose update has the options $UPDATE, and is undone by $UNDO
stays_closed() {
	local start reset='heddle detach late 2>/dev/null || :; heddle repair'
	one_of '' '-o icc=false' '-o isolate=strict' '-o block-routed-except=10.200.0.0/24'
	echo "options: $1 $choice"
	# shellcheck disable=SC2086 # words
	allow_world $1 $choice
	container_new a late
	in_container a neighbour sh -ec 'ip route replace default via 10.60.0.1; ip route replace ::/0 via fd60::1'
	on_host a sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
	pin_gateway in_container a neighbour
	flush_steps 'nft flush ruleset; for bridge in $(ip -brief link | grep -o "^hb-[^ ]*"); do tc qdisc delete dev $bridge clsact; done' '' "${@:2}"

	flush_steps "$reset; nft flush ruleset" 'heddle repair' "${@:2}"
	for start in : 'nft flush ruleset'; do
		flush_steps "$reset; $start" 'heddle attach --network web late' "${@:2}"
	done
	flush_steps "$reset; heddle attach --network web late" 'heddle detach late' "${@:2}"
	flush_steps "$reset; heddle network update $UNDO web" "heddle network update $UPDATE web" "${@:2}"
}

@test "an internal network" {
	UPDATE='-o icc=true' UNDO='-o icc=false' stays_closed --internal neighbour:far:{192.0.2.1,2001:db8::1} far:neighbour:10.60.0.100
}

@test "an isolated network" {
	UPDATE='-o icc=true' UNDO='-o icc=false' stays_closed '' far:neighbour:{10.60.0.100,fd60::100} other:neighbour:10.60.0.100
}

@test "an isolated network with an egress list" {
	UPDATE='--allow-egress 192.0.2.1,203.0.113.2' UNDO='--allow-egress 192.0.2.1' \
		stays_closed '--allow-egress 192.0.2.1' far:neighbour:10.60.0.100 neighbour:far:{203.0.113.1,2001:db8::1}
}

# For the tests below: `neighbour` may reach FAR_PROBES neither with --internal nor with the list.
FAR_PROBES=(neighbour:far:{203.0.113.1,2001:db8::1})
TO_LIST='heddle network update --internal=false --allow-egress 192.0.2.1 --opt-rm allow-mode web'
TO_INTERNAL='heddle network update --internal --opt-rm allow-egress web'

open_world() {
	allow_world
	container_new a late
	pin_gateway in_container a neighbour
	flush_steps : '' "${FAR_PROBES[@]}"
}

@test "a network that changes between --internal and a list" {
	open_world
	flush_steps "$TO_INTERNAL; nft flush ruleset" "$TO_LIST" "${FAR_PROBES[@]}"
	flush_steps "$TO_LIST" "$TO_INTERNAL" "${FAR_PROBES[@]}"
	flush_steps "$TO_LIST" 'heddle network update --internal -o allow-mode=audit web' "${FAR_PROBES[@]}"
	on_host a nft flush ruleset
	with_heddle sh -ec "$TO_LIST"
	container_reaches a neighbour 192.0.2.1
}

@test "an ADD that is first to replace a list by --internal" {
	local file=/etc/cni/net.d/zz-heddle-web.conflist
	open_world
	with_heddle sh -ec "$TO_INTERNAL; cp $file /run/internal"
	flush_steps "heddle detach late 2>/dev/null || :; $TO_LIST; cp /run/internal $file" 'heddle attach --network web late' "${FAR_PROBES[@]}"
}

@test "a second flush, after which another program recreates the sets without the chains" {
	open_world
	with_heddle sh -ec "$TO_INTERNAL"
	{ echo flush ruleset; on_host a nft --terse list table inet heddle | sed '/^\tchain /,/^\t}/d'; } | on_host a tee /run/sets >/dev/null
	export RELOAD=/run/sets
	flush_steps 'nft flush ruleset' 'heddle repair' "${FAR_PROBES[@]}"
	with_heddle sh -ec "$TO_LIST"
	flush_steps 'nft flush ruleset' 'heddle repair' far:neighbour:10.60.0.100
}
