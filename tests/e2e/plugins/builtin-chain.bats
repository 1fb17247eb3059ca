#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# builtin-chain - with built-in chained plugins, one process does the work of a chain, sets the same owner tags, and undoes it all
#
# covers: plugins/chained/{builtin-chain.*,chained.h} lib/firewall/nft/{nft,nft-message,nft-query,nft-value}.* lib/firewall/elements/owned-*
# covers: lib/cni/chain-state.h
# covers: ipam/lease-index.c conf-examples/parts.conflist

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/cni

setup() {
	lab_setup
	netns_add c1 c2
}
teardown() { lab_teardown; }

# whole [PORT [FILTER]]: the example, with its port 80 published at PORT
whole() {
	conf parts '.tuning.dataDir = $saved
		| if $port > 0 then .runtimeConfig.portMappings = [{hostPort: $port, containerPort: 80, protocol: "tcp"}] else . end
		| '"${2:-.}" --argjson port "${1:-0}" --arg saved "$BATS_TEST_TMPDIR/saved"
}

# nothing_left: no attachment state and no saved sysctls remain
nothing_left() {
	assert_nothing_left
	[[ ! -d $BATS_TEST_TMPDIR/saved || -z $(ls -A "$BATS_TEST_TMPDIR/saved") ]] || fail "saved sysctls are left"
}

@test "ports, forwarding, limits and sysctls work, CHECK confirms them, and DEL removes them" {
	local config port
	outside_add
	config=$(whole 8080 '.runtimeConfig.bandwidth = {ingressRate: 80000000, ingressBurst: 8000000,
		egressRate: 80000000, egressBurst: 8000000}')
	cni ADD bridge "$config" c1 c1 eth0
	assert_ok
	port=$(result_host_ifname)
	config=$(with_prev "$config")
	background c1 socat TCP-LISTEN:80,fork,reuseaddr SYSTEM:'echo hello'
	wait_for_server tcp 80 in_ns c1
	[[ $(read_from outside TCP:203.0.113.1:8080) == hello ]]
	[[ $(in_ns c1 sysctl -n net.ipv4.conf.eth0.log_martians) == 1 ]]
	in_ns host tc qdisc show dev "$port" | grep -q 'tbf .* rate 80Mbit'
	in_ns host nft list set inet heddle shut | grep -q whole0
	cni CHECK bridge "$config" c1 c1 eth0
	assert_silent

	in_ns host nft flush map inet heddle port4
	cni CHECK bridge "$config" c1 c1 eth0
	assert_error 100 port4
	cni REPAIR bridge "$config" c1 c1 eth0
	assert_ok
	[[ $(read_from outside TCP:203.0.113.1:8080) == hello ]]

	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	in_ns host ip link del wan0
	nothing_left
}

@test "DEL needs neither namespace nor prevResult, GC needs no DEL, and STATUS covers all built-in plugins" {
	local config
	config=$(whole 8080)
	cni ADD bridge "$config" c1 c1 eth0
	assert_ok
	cni DEL bridge "$(whole)" c1 '' eth0
	assert_silent
	nothing_left
	cni ADD bridge "$config" c1 c1 eth0
	assert_ok
	container_exit c1
	cni_gc "$config"
	assert_silent
	nothing_left
	cni STATUS bridge "$config"
	assert_silent
	cni STATUS bridge "$(whole 0 '.portmap.hostIP = "x"')"
	assert_error 7 portmap.hostIP
}

@test "DEL removes what an earlier config created: ports, ACLs, limits, the policy, and rules for another bridge" {
	local config edit
	config=$(whole 8080 'del(.tuning) | .firewall += {spoofchk: true, ingress: [{protocol: "tcp"}]}
		| .runtimeConfig.bandwidth = {egressRate: 80000000, egressBurst: 8000000}')
	for edit in 'del(.portmap)' 'del(.firewall)' '.firewall = {}' 'del(.bandwidth)' '.bridge = "other0"' \
		'del(.portmap, .firewall, .bandwidth, .runtimeConfig)'; do
		cni ADD bridge "$config" c1 c1 eth0
		assert_ok
		cni DEL bridge "$(with_prev "$config" | jq "$edit")" c1 c1 eth0
		assert_silent
		echo "$edit"
		nothing_left
		[[ $(in_ns host nft list chains) != *" i"[0-9a-f]* ]] || fail "a list is left"
	done
	cni ADD bridge "$config" c1 c1 eth0
	assert_ok
	cni DEL bridge "$(jq 'del(.portmap, .firewall, .bandwidth, .runtimeConfig)' <<<"$config")" c1 '' eth0
	assert_silent
	nothing_left
}

@test "DEL goes on after a part has failed, and keeps the address only if a rule may refer to it" {
	local config broken=$BATS_TEST_TMPDIR/broken
	mkdir "$broken"
	printf '#!/bin/sh\nexit 4\n' | tee "$broken"/{iptables,ip6tables}{,-save,-restore} >/dev/null
	chmod +x "$broken"/*
	config=$(whole 8080 '.portmap.backend = "iptables"')
	cni ADD bridge "$config" c1 c1 eth0
	assert_ok
	config=$(with_prev "$config")
	PATH=$broken:$PATH cni DEL bridge "$config" c1 c1 eth0
	assert_fails iptables
	not link_exists c1 eth0
	[[ -z $(ls -A "$BATS_TEST_TMPDIR/saved") ]] || fail "saved sysctls are left"
	[[ -n $(leases) ]] || fail "the address of a published port is free"
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	assert_no_leases

	config=$(whole 8080)
	cni ADD bridge "$config" c1 c1 eth0
	assert_ok
	config=$(with_prev "$config")
	PLUGIN_IN=(unshare --mount sh -ec 'mount --bind -o ro "$0" "$0"; exec "$@"' "$BATS_TEST_TMPDIR/saved")
	cni DEL bridge "$config" c1 c1 eth0
	assert_fails 'Read-only file system'
	not link_exists c1 eth0
	assert_no_leases
	# shellcheck disable=SC2034 # run_plugin reads it
	PLUGIN_IN=()
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	[[ -z $(ls -A "$BATS_TEST_TMPDIR/saved") ]] || fail "saved sysctls are left"
}

@test "a firewall key of the wrong type is refused before ADD changes anything" {
	cni ADD bridge "$(whole 0 '.firewall.spoofchk = "yes"')" c1 c1 eth0
	assert_error 7 firewall.spoofchk
	[[ -z $(in_ns host ip link show type bridge; in_ns host nft list tables) ]] || fail "ADD has created a bridge or a table"
}

@test "if a built-in plugin fails, the whole ADD is rolled back, and other attachments are untouched" {
	local before
	cni ADD bridge "$(whole 8080)" c1 c1 eth0
	assert_ok
	before=$(nft_elements; host_links; leases)
	cni ADD bridge "$(whole 8080)" c2 c2 eth0
	assert_fails "port 8080/tcp" "container c1"
	[[ $(nft_elements; host_links; leases) == "$before" ]] || fail "it is not undone"
	! link_exists c2 eth0 || fail "the interface is left"
	cni ADD bridge "$(whole 0 '.runtimeConfig.bandwidth = {ingressRate: 8}')" c2 c2 eth0
	assert_error 7 ingressBurst
	cni ADD bridge "$(whole 0 '.tuning.sysctl = {"net.none": "1"}')" c2 c2 eth0
	assert_error 7 net.none
	cni ADD bridge "$(whole 0 '.firewall = []')" c2 c2 eth0
	assert_error 7 firewall
	[[ $(nft_elements; host_links; leases) == "$before" ]] || fail "it is not undone"
}

# This happens when a network's file is rewritten while its containers run.
@test "DEL removes what a plugin chain created, and a chain removes what the built-in plugins created" {
	local config type all
	config=$(whole 8080)
	all=$(jq -c '{cniVersion, name, runtimeConfig, type: "none"} + {
		bridge: del(.tuning, .portmap, .firewall, .bandwidth), portmap: (.portmap + {relay: "auto"}), firewall, tuning}' <<<"$config")
	one_of() { jq -c --arg type "$1" --argjson prev "${2:-null}" \
		'{cniVersion, name, runtimeConfig} + .[$type] + {type: $type} + if $prev then {prevResult: $prev} else {} end' <<<"$all"; }

	prev=null
	for type in bridge portmap firewall tuning; do
		cni ADD "$type" "$(one_of "$type" "$prev")" c1 c1 eth0
		assert_ok
		prev=$out
	done
	cni CHECK bridge "$(with_prev "$config")" c1 c1 eth0
	assert_silent
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	nothing_left

	cni ADD bridge "$config" c1 c1 eth0
	assert_ok
	prev=$out
	for type in tuning firewall portmap bridge; do
		cni DEL "$type" "$(one_of "$type" "$prev")" c1 c1 eth0
		assert_silent
	done
	nothing_left
}

# ---- work --------------------------------------------------------------------

# Memory and signals are left out: they differ from build to build.  So are the restarts of a call while RTNL is contended.
HARMLESS='^[0-9]+ +(rt_|mmap|munmap|mprotect|mremap|madvise|brk|sigaltstack)'

# traced VERB CONF ID: the system calls of that call, with those of its children
traced() {
	capture feed "$2" env CNI_COMMAND="$1" CNI_PATH="$PLUGINS" CNI_CONTAINERID="$3" CNI_NETNS="$(netns_path "$3")" \
		CNI_IFNAME=eth0 ASAN_OPTIONS=detect_leaks=0 nsenter --net="$(netns_path host)" -- \
		strace -f -qq -s 64 -o "$BATS_TEST_TMPDIR/calls" "$PLUGINS/bridge"
	assert_ok
	PYTHONPATH=$PY_DIR python3 -BSc 'import faults
for _, _, line in faults.traced_calls("/dev/stdin"): print(line, end="")' <"$BATS_TEST_TMPDIR/calls" |
		grep -vE "$HARMLESS" >"$BATS_TEST_TMPDIR/trace"
}

# at_most WHAT PATTERN NUMBER: at most NUMBER lines of the trace match
at_most() {
	local n
	n=$(grep -cE "$2" "$BATS_TEST_TMPDIR/trace" || :)
	echo "$1: $n, at most $3"
	((n <= $3)) || fail "$1: $n, and at most $3 are expected:"$'\n'"$(grep -E "$2" "$BATS_TEST_TMPDIR/trace" | cut -c 1-120)"
}

# bounded CONFIG TRANSACTIONS CALLS: upper bounds for ADD, then for DEL, on top of a process that does nothing
bounded() {
	local config=$1 verb start
	# More with sanitizers.
	traced VERSION "$config" c2
	start=$(wc -l <"$BATS_TEST_TMPDIR/trace")
	for verb in ADD DEL; do
		[[ $verb == ADD ]] || { config=$(with_prev "$config"); shift 2; }
		traced "$verb" "$config" c2
		at_most "programs of $verb" 'execve\(' 1
		at_most "nftables transactions of $verb" 'sendto.*NFNL_MSG_BATCH_BEGIN' "$2"
		at_most "system calls of $verb" . $((start + $3))
	done
}

@test "an ADD and a DEL take one process, few transactions and a bounded number of system calls" {
	local plain
	plain=$(conf bridge 'del(.ipMasq)')
	# Forward for containers only, whatever this machine's /var/lib/heddle/forwarding says.
	in_ns host sysctl -qw net.ipv4.ip_forward=2 net.ipv6.conf.all.forwarding=2
	cni ADD bridge "$(whole 8080)" c1 c1 eth0
	assert_ok
	cni ADD bridge "$plain" c1 c1 eth1
	assert_ok
	# Each ADD makes one call to remove an earlier DEL's marker from /run, if there is one.
	bounded "$(whole 8081)" 1 305 3 177
	bounded "$plain" 0 95 0 85
}

# bounded_with FILTER BOUND…: the bounds for the second container of the example, as FILTER changes it
bounded_with() {
	local config
	config=$(whole 0 "$1")
	in_ns host sysctl -qw net.ipv4.ip_forward=2 net.ipv6.conf.all.forwarding=2
	cni ADD bridge "$config" c1 c1 eth0
	assert_ok
	bounded "$config" "${@:2}"
}

@test "an isolated network has bounded work, too" {
	bounded_with '.firewall.ingressPolicy = "isolated"' 3 282 2 174
}

@test "a network with an ingress list has bounded work, too" {
	bounded_with '.firewall.ingress = [{cidr: "192.0.2.0/24"}, {protocol: "tcp", port: 443}]' 2 296 2 193
}

@test "an ADD after the last container's DEL does not search the firewall for lost leases" {
	local plain
	plain=$(conf bridge 'del(.ipMasq)')
	cni ADD bridge "$plain" c1 c1 eth0
	assert_ok
	cni DEL bridge "$plain" c1 c1 eth0
	assert_ok
	traced ADD "$plain" c2
	at_most "netfilter sockets of ADD" 'NETLINK_NETFILTER' 0
}

@test "an ADD that rebuilds the lease index writes only its own lease and those that were deleted" {
	local plain
	plain=$(conf bridge 'del(.ipMasq)')
	cni ADD bridge "$plain" c1 c1 eth0
	assert_ok
	cni ADD bridge "$plain" c1 c1 eth1
	assert_ok
	local deleted
	deleted=$LEASES/$(jq -r .name <<<"$plain")/$(result_ip)
	rm "$deleted"
	traced ADD "$plain" c2
	[[ $(<"$deleted") == c1*eth1 ]]
	at_most "lease files of ADD" ' linkat\(.*"[0-9.]+"' 2
}

@test "the addresses of a loopback plugin earlier in the list get no leases" {
	local plain
	plain=$(conf bridge 'del(.ipMasq)')
	cni ADD loopback "$(jq -c '{ cniVersion, name, type: "loopback" }' <<<"$plain")" c1 c1 eth0
	assert_ok
	cni ADD bridge "$plain" c1 c1 eth0
	assert_ok
	[[ -z $(find "$LEASES" -name 127.0.0.1 -o -name ::1) ]]
}

@test "a chained plugin with nothing to do opens no socket" {
	local type
	cni ADD bridge "$(whole 0 'del(.tuning, .portmap, .firewall, .bandwidth)')" c1 c1 eth0
	assert_ok
	prev=$out
	for type in portmap tuning bandwidth; do
		capture feed "$(jq -nc --arg type "$type" --argjson prev "$prev" \
			'{cniVersion: "1.1.0", name: "whole", type: $type, prevResult: $prev}')" \
			env CNI_COMMAND=ADD CNI_PATH="$PLUGINS" CNI_CONTAINERID=c1 CNI_NETNS="$(netns_path c1)" CNI_IFNAME=eth0 \
			ASAN_OPTIONS=detect_leaks=0 nsenter --net="$(netns_path host)" -- \
			strace -f -qq -e trace=socket,setns -o "$BATS_TEST_TMPDIR/trace" "$PLUGINS/$type"
		assert_ok
		[[ ! -s $BATS_TEST_TMPDIR/trace ]] || fail "$type: $(<"$BATS_TEST_TMPDIR/trace")"
	done
}
