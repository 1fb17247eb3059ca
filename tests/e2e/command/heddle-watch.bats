#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle repair --watch as a work queue: pending work, blocking and retries.  tests/unit/host/work_queue_test.c covers
# the timing.
#
# covers: host/repair/{drift-watch,nft-deletion,watcher,work-queue}.* host/attachments/{applied-config,reconcile}.*
# covers: lib/base/lock-snapshot.h

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command
load simulated-engine

setup() {
	lab_setup
	heddle_setup
	netns_add a b
}
teardown() { lab_teardown; }

# flush_and_wait: the watcher has restored port 8080
flush_and_wait() {
	in_ns host nft flush ruleset
	wait_for 30 has_published_port
}

@test "a failed repair is retried, even if an unrelated round succeeds in between" {
	mkdir "$BATS_TEST_TMPDIR/plugins"
	cp -s "$PLUGINS"/* "$BATS_TEST_TMPDIR/plugins"
	HEDDLE_CMD+=(--cni-plugin-path "$BATS_TEST_TMPDIR/plugins")
	network_write lan 10.55.0.0/24
	engine_add lan web a "$PORT_8080"
	watcher_start
	flush_and_wait
	mv "$BATS_TEST_TMPDIR"/plugins/{bridge,away}
	in_ns host nft flush ruleset
	wait_for 30 grep -q 'cannot repair web' "$LOG"
	mv "$BATS_TEST_TMPDIR"/plugins/{away,bridge}
	in_ns host ip link add other0 up type veth peer name other1
	wait_for 90 has_published_port
	[[ $(grep -c 'cannot repair web' "$LOG") == 1 ]] || fail "one failure should be told once: $(<"$LOG")"
}

@test "a flush between an ADD and the engine's write of its result is repaired" {
	network_write lan 10.55.0.0/24
	network_write other 10.56.0.0/24
	engine_add lan web a "$PORT_8080"
	watcher_start
	flush_and_wait
	engine_add other late b "${PORT_8080/8080/8081}"
	mv "$CACHE_DIR/results/other-late-eth0" "$BATS_TEST_TMPDIR"
	# Without the config no result is rebuilt, however slow this test is.
	rm "$CNI_CONF_DIR"/*other.conflist
	flush_and_wait
	! has_published_port 8081 || fail "it has no result yet"
	mv "$BATS_TEST_TMPDIR/other-late-eth0" "$CACHE_DIR/results"
	wait_for 30 has_published_port 8081
}

@test "a locked container and a blocked repair delay no other, and are repaired when they are free" {
	local attach lock
	netns_add locked blocked
	network_write lan 10.55.0.0/24
	network_write busy 10.56.0.0/24
	engine_add lan web a "$PORT_8080"
	heddle_ok attach --name locked --network lan -p 8081:80 "$(netns_path locked)"
	engine_add busy blocked blocked "${PORT_8080/8080/8082}"
	# An attach to a second network holds the container's lock, as while it waits for a DHCP server.
	printf '#!/bin/sh\ntouch "$0.runs"\nfor _ in $(seq 12000); do [ -e "$0.runs" ] || break; sleep 0.05; done\nexit 1\n' >"$BATS_TEST_TMPDIR/bin/slow"
	sed -i '1a [ $CNI_COMMAND = ADD ] || exit 0' "$BATS_TEST_TMPDIR/bin/slow"
	chmod +x "$BATS_TEST_TMPDIR/bin/slow"
	network_write wire 10.57.0.0/24 '{type: "slow"}'
	background host "${HEDDLE_CMD[@]}" --cni-plugin-path "$BATS_TEST_TMPDIR/bin" network connect wire locked 2>/dev/null
	attach=$!
	wait_for 30 test -e "$BATS_TEST_TMPDIR/bin/slow.runs"
	# The plugin that restores this lease waits for the lock.
	exec {lock}<"$CACHE_DIR/networks/busy/lock"
	flock "$lock"
	rm "$CACHE_DIR/networks/busy/$IP"
	watcher_start {lock}<&-
	flush_and_wait
	flush_and_wait
	! has_published_port 8081 || fail "a locked container was repaired"
	rm "$BATS_TEST_TMPDIR/bin/slow.runs"
	flock --unlock "$lock"
	wait "$attach" || :
	wait_for 30 has_published_port 8081
	wait_for 90 has_published_port 8082
}

@test "a repair that keeps being undone is reported once, and still repeated" {
	local i
	network_write lan 10.55.0.0/24
	engine_add lan web a "$PORT_8080"
	watcher_start
	# On a slow machine the watcher may forget earlier repetitions.
	for ((i = 0; i < 40; i++)); do
		flush_and_wait
		! grep -q 'again and again' "$LOG" || break
	done
	flush_and_wait
	[[ $(grep -c 'web eth0 of lan needs the same repair again and again' "$LOG") == 1 ]] || fail "$(<"$LOG")"
}

@test "flushes that do not answer a repair are not held back" {
	local i watcher
	network_write lan 10.55.0.0/24
	engine_add lan web a "$PORT_8080"
	watcher_start
	watcher=$!
	for i in {1..8}; do
		wait_for forks_no_worker "$watcher" sleep 0.2
		flush_and_wait
	done
	not grep 'again and again' "$LOG"
}

gateways() { in_ns host ip -o -4 address show dev lan0 | awk '{ print $4 }' | xargs; }
has_gateway() { [[ $(gateways 2>/dev/null) == "$1" ]]; }

@test "with forceAddress and an edited subnet the old container does not take the bridge back" {
	network_write lan 10.55.0.0/24 '.forceAddress = true'
	engine_add lan old a
	network_write lan 10.56.0.0/24 '.forceAddress = true'
	engine_add lan renewed b
	watcher_start
	wait_for 30 grep -q 'cannot repair old' "$LOG"
	has_gateway 10.56.0.1/24
	! grep -q '^repaired' "$LOG" || fail "$(<"$LOG")"
	# The old container comes first, and creates the bridge with its gateway.
	in_ns host ip link del lan0
	wait_for 30 has_gateway 10.56.0.1/24
	reaches b 10.56.0.1
}

@test "the repair of an old container does not undo an edit of internal, unpublished or ingressPolicy" {
	local edited
	shared() { in_ns host nft list table inet heddle | grep -B4 'elements = { "lan0"' | grep -o 'set [a-z_]*' | xargs; }
	network_write lan 10.55.0.0/24 '.firewall = {internal: true, ingressPolicy: "same-bridge", unpublished: "open"}'
	engine_add lan old a
	[[ $(shared) == *internal* ]]
	network_write lan 10.55.0.0/24 '.firewall = {}'
	engine_add lan renewed b "$PORT_8080"
	edited=$(shared)
	[[ $edited != *internal* ]]
	watcher_start
	flush_and_wait
	heddle_ok repair
	[[ $(shared) == "$edited" ]] || fail "the bridge is in: $(shared)"
	heddle_ok check old
}

# create_and_attach NETNS OPTION…: a network and a container with that name
create_and_attach() {
	heddle_ok network create --disable-dns -o "com.docker.network.bridge.name=br-$1" "${@:2}" "net-$1"
	heddle_attach "$1" "net-$1"
}
# The kernel does not announce a deleted lease, so it returns only if the watcher checks the container for another reason.
drop_lease() { rm "$CACHE_DIR/networks/net-$1"/10.*; }
has_lease() { compgen -G "$CACHE_DIR/networks/net-$1/10.*" >/dev/null; }
# The watcher restores the bridge of an empty network only after all containers that are due.
wait_for_idle_watcher() {
	in_ns host ip link delete idle0
	wait_for in_ns host ip link show idle0
}
start_idle_watcher() {
	heddle_ok network create -o com.docker.network.bridge.name=idle0 idle
	watcher_start
	wait_for_idle_watcher
}
run_project() {
	heddle_ok network create --disable-dns "$@" job
	heddle_attach b job -p 9000:80/udp
	heddle_ok network update --allow-egress dns,192.0.2.9 job
	heddle_ok detach b
	heddle_ok network rm job
	wait_for_idle_watcher
}

@test "networks with lists come and go without a check of other networks, or a logged repair" {
	netns_add c
	create_and_attach a
	start_idle_watcher
	drop_lease a
	# The first project takes all shared chains with it, and the second only those for ingress lists.
	run_project --allow-egress dns,internet
	create_and_attach c --allow-egress dns,internet
	run_project --allow-ingress 192.0.2.0/24
	network_write plain 10.55.0.0/24 '.firewall = {egress: [{cidr: "192.0.2.0/24"}]}'
	heddle_attach b plain
	heddle_ok detach b
	wait_for_idle_watcher
	not has_lease a
	not grep -v '^updated \|idle0' "$LOG"
}

@test "damage to a network's lists repairs that network, and damage to a shared chain all networks" {
	local damage chain
	is_intact() { run_heddle check b && ((status == 0)); }
	create_and_attach a
	create_and_attach b -o icc=false --allow-egress dns,host --allow-ingress 192.0.2.0/24
	chain=$(in_ns host nft list map inet heddle allow_out | grep -o 'allow_[0-9a-f]*_out')
	start_idle_watcher
	drop_lease a
	for damage in "flush chain inet heddle $chain" 'flush map inet heddle allow_out' \
		"flush map inet heddle allow_out; delete chain inet heddle $chain"; do
		in_ns host nft "$damage"
		wait_for is_intact
	done
	wait_for_idle_watcher
	not has_lease a
	grep '^repaired b .*allow-lists' "$LOG"
	for damage in 'delete chain inet heddle '{forward,allow_forward,allow_postrouting} 'flush chain bridge heddle '{forward,allow_flag} \
		'delete table inet heddle'; do
		in_ns host nft "$damage"
		wait_for has_lease a
		wait_for is_intact
		reaches b "$(in_ns b ip -j route show default | jq -r '.[0].gateway')"
		wait_for_idle_watcher
		drop_lease a
	done
}

@test "new settings are logged as an update, also if the check of a container applies them" {
	has_updates() { [[ $(grep -c '^updated web eth0 of lan: the network has new settings$' "$LOG") == "$1" ]]; }
	network_write lan 10.55.0.0/24 '.firewall = {}'
	engine_add lan web a
	start_idle_watcher
	sed -i 's/"firewall": {/&"internal": true/' "$CNI_CONF_DIR/zz-heddle-lan.conflist"
	wait_for has_updates 1
	# The watcher gets no event for a write through a hard link in another directory.
	ln "$CNI_CONF_DIR/zz-heddle-lan.conflist" "$BATS_TEST_TMPDIR"
	CNI_CONF_DIR=$BATS_TEST_TMPDIR network_write lan 10.55.0.0/24 '.firewall = {internal: true, ingressPolicy: "same-bridge"}'
	in_ns host sh -ec 'ip address add 192.0.2.99/32 dev lan0; ip address delete 192.0.2.99/32 dev lan0'
	wait_for has_updates 2
	not grep '^repaired web' "$LOG"
}

# ---- ordinary starts and ends ----

@test "a container's start and end cause no work, and leave nothing to repair" {
	local network watcher
	start_and_end() {
		heddle_attach b "$1" -p 8080:80
		heddle_ok repair --dry-run
		echo "$out" >>"$BATS_TEST_TMPDIR/checks"
		# As udev does on a host with systemd.
		in_ns host sysctl -qw "net.ipv4.conf.$(jq -r '.result.interfaces[1].name' "$CACHE_DIR/results/$1-b-eth0").rp_filter=2"
		heddle_ok detach b
	}
	netns_add c d
	create_and_attach a
	create_and_attach c --allow-egress internet
	create_and_attach d -o icc=false --ipv6
	watcher_start
	watcher=$!
	for network in net-a net-c net-d; do
		wait_for forks_no_worker "$watcher" start_and_end "$network"
	done
	not grep -v '^nothing to repair' "$BATS_TEST_TMPDIR/checks"
	not grep '^repaired' "$LOG"
}

@test "an engine's veths cause no work, except as a network's parent, or on a network's bridge" {
	local watcher
	add_and_delete() {
		in_ns host sh -ec "ip link add $1 up master other0 type veth peer name $2; ip link delete $1"
	}
	has_element() { [[ $(in_ns host nft list map bridge heddle allow_ports) == *'"veth7654321"'* ]]; }
	add_parent() { in_ns host sh -ec 'ip link add veth0123abc up type veth peer name veth0123abd; ip link set veth0123abd up'; }
	in_ns host ip link add other0 up type bridge
	add_parent
	heddle_ok network create -d macvlan -o parent=veth0123abc --subnet 10.55.0.0/24 lan
	heddle_attach b lan
	create_and_attach a --allow-egress internet
	watcher_start
	watcher=$!
	wait_for forks_no_worker "$watcher" add_and_delete veth1234567 hd0123456789ab
	wait_for forks_no_worker "$watcher" add_and_delete veth0 hl0123456789ab
	in_ns host ip link add veth7654321 up master br-a type veth peer name veth7654322
	wait_for has_element
	wait_for forks_no_worker "$watcher" true
	# The watcher gets all events at once, so that no retry of a failed repair restores the interface.
	kill -STOP "$watcher"
	in_ns host ip link delete veth0123abc
	add_parent
	kill -CONT "$watcher"
	wait_for in_ns b ip link show eth0
}

@test "a port without a standby moves to the container's other network when the first is detached" {
	local watcher config
	network_write first 10.55.0.0/24
	network_write second 10.56.0.0/24 '.bridge = "second0" | .isDefaultGateway = false | .isGateway = true
		| .portmap.conditionsV4 = ["ip saddr 192.0.2.1"]'
	config=$(jq -c --argjson runtime "$PORT_8080" '{cniVersion, name, runtimeConfig: $runtime} + .plugins[0]' \
		"$CNI_CONF_DIR/zz-heddle-first.conflist")
	cni ADD bridge "$config" a a eth1
	assert_ok
	engine_add second a a "$PORT_8080"
	watcher_start
	watcher=$!
	wait_for forks_no_worker "$watcher" true
	has_published_port ': 10.55.0.'
	cni DEL bridge "$config" a a eth1
	assert_ok
	wait_for grep -q '^\(repaired\|updated\) a .* of second' "$LOG"
	has_published_port ': 10.56.0.'
}

# ---- after a flush ----

@test "after a flush, one container of each network is repaired first, then the restricted ones, then the rest" {
	local name watcher seen
	order() { tail -n "+$((seen + 1))" "$LOG" | awk '$1 == "repaired" && !told[$2]++ { print $2 }' | xargs; }
	has_all() { [[ $(order | wc -w) == 8 ]]; }
	network_write acl 10.54.0.0/24 '.firewall = {egress: [{cidr: "192.0.2.0/24"}]}'
	network_write mixed 10.55.0.0/24 '.firewall = {}'
	network_write one 10.56.0.0/24 '.firewall = {}'
	network_write two 10.57.0.0/24 '.firewall = {}'
	netns_add {acl,mixed,one,two}{1,2}
	for name in acl{1,2} mixed1 one{1,2} two{1,2}; do engine_add "${name%?}" "$name" "$name"; done
	# A container keeps the anti-spoofing of its ADD.
	network_write mixed 10.55.0.0/24 '.firewall = {spoofchk: true}'
	engine_add mixed mixed2 mixed2
	network_write mixed 10.55.0.0/24 '.firewall = {}'
	watcher_start
	watcher=$!
	# A slow worker is overtaken by the next, so a busy machine may need several flushes.
	is_in_order() {
		wait_for forks_no_worker "$watcher" true
		seen=$(wc -l <"$LOG")
		in_ns host nft flush ruleset
		wait_for has_all
		order
		[[ $(order) == 'one1 two1 acl1 acl2 mixed2 mixed1 one2 two2' ]]
	}
	wait_for is_in_order
}

@test "after a flush, another network's conflist is not read for each container" {
	local i trace=$BATS_TEST_TMPDIR/trace watcher
	count_reads() { grep -c 'openat.*zz-heddle-idle.conflist' "$trace"; }
	heddle_ok network create --disable-dns idle
	heddle_ok network create --disable-dns busy
	for i in {1..12}; do
		netns_add "c$i"
		heddle_attach "c$i" busy
	done
	watcher_start
	watcher=$!
	wait_for forks_no_worker "$watcher" true
	background host strace -f -e trace=openat,read -o "$trace" -p "$watcher" 2>/dev/null
	wait_for is_traced "$watcher"
	in_ns host nft flush ruleset
	for i in {1..12}; do wait_for grep -q "^repaired c$i " "$LOG"; done
	i=$(count_reads)
	((i < 12)) || fail "it was read $i times"
	# Nor is a worker's report read byte by byte.
	i=$(grep -c "^$watcher  *read(" "$trace")
	((i < 500)) || fail "the watcher has called read() $i times"
}

# ---- ADDs that overlap another operation ----

# hold_add NETWORK ID NETNS [RUNTIMECONFIG]: an engine's ADD that blocks on a full pipe when it prints its result
hold_add() {
	local fifo=$BATS_TEST_TMPDIR/result config
	config=$(jq -c --argjson runtime "${4:-"{}"}" '{cniVersion, name, runtimeConfig: $runtime} + .plugins[0]' \
		"$CNI_CONF_DIR/zz-heddle-$1.conflist")
	mkfifo "$fifo"
	exec {RESULT}<>"$fifo"
	not dd if=/dev/zero of="$fifo" bs=4096 count=1024 oflag=nonblock 2>/dev/null
	background host env CNI_COMMAND=ADD CNI_PATH="$PLUGINS" CNI_CONTAINERID="$2" CNI_IFNAME=eth0 CNI_NETNS="$(netns_path "$3")" \
		sh -c 'exec "$0" <"$1" >"$2"' "$PLUGINS/bridge" <(echo "$config") "$fifo"
	ADD=$!
	HELD=$(jq -nc --arg name "$1" --arg id "$2" --arg netns "$(netns_path "$3")" --argjson runtime "${4:-"{}"}" \
		--arg config "$(base64 -w0 "$CNI_CONF_DIR/zz-heddle-$1.conflist")" '{kind: "cniCacheV1", containerId: $id,
		config: $config, ifName: "eth0", networkName: $name, netns: $netns, capabilityArgs: $runtime}')
}

# finish_add FILE: let that ADD end, and cache its result under this name
finish_add() {
	local reader
	exec {reader}<"$BATS_TEST_TMPDIR/result" {RESULT}>&-
	mkdir -p "$CACHE_DIR/results"
	tr -d '\0' <&"$reader" | jq -c --argjson entry "$HELD" '$entry + {result: .}' >"$BATS_TEST_TMPDIR/$1"
	wait "$ADD"
	mv "$BATS_TEST_TMPDIR/$1" "$CACHE_DIR/results"
}

@test "a flush during an ADD is repaired when the ADD has ended" {
	network_write lan 10.55.0.0/24
	start_idle_watcher
	hold_add lan slow a "$PORT_8080"
	wait_for has_published_port
	in_ns host nft flush ruleset
	wait_for_idle_watcher
	not has_published_port
	finish_add lan-slow-eth0
	wait_for has_published_port
}

@test "an ADD that ends long after an update gets the update's restriction" {
	heddle_ok network create --disable-dns lan
	heddle_attach b lan
	start_idle_watcher
	hold_add lan slow a
	has_route() { [[ $(in_ns a ip route show default) ]]; }
	wait_for has_route
	heddle_ok network update -o icc=false lan
	sleep 4 # the ADD outlasts the watcher's second look at the files
	finish_add lan-slow-eth0
	wait_for grep -q '^\(updated\|repaired\) slow' "$LOG"
	wait_for_idle_watcher
	heddle_ok check slow
	cannot_reach b "$(addresses_of a | cut -d/ -f1)"
}

@test "a list that an overlapping ADD has put back after its removal is found and removed" {
	local lock
	heddle_ok network create --disable-dns --subnet 10.55.0.0/24 --allow-egress dns,192.0.2.9 lan
	heddle_attach b lan
	# The ADD has read the bridge's alias when it waits for its address.
	exec {lock}<"$CACHE_DIR/networks/lan/lock"
	flock "$lock"
	hold_add lan slow a {lock}<&-
	waits_for_lease() { [[ $(readlink "/proc/$ADD/exe" "/proc/$ADD"/fd/*) == */bridge*/networks/lan/lock* ]]; }
	wait_for waits_for_lease
	heddle_ok network update --allow-egress all lan
	flock --unlock "$lock"
	finish_add lan-slow-eth0
	cannot_reach b 10.55.0.1
	# The alias tells the next ADD of the list.  A removal that ends last leaves none.
	[[ $(in_ns host ip link show "$(bridge_of lan)") == *'alias allow_'* ]]
	in_ns host ip link set "$(bridge_of lan)" alias ''
	heddle_ok repair
	reaches b 10.55.0.1
	reaches a 10.55.0.1
}
