#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# liveness - repair touches only what is alive, and gc only what is dead, whatever an engine does meanwhile
#
# covers: lib/cni/{attach-record,attachment-liveness,del-marker,repair-preconditions}.* host/gc/dead-attachments.*
# covers: host/inventory/recheck-endpoint.c host/repair/cache-rebuild.* lib/base/lock.* tests/stored/attached-1.json

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command
load simulated-engine

setup() {
	lab_setup
	heddle_setup
	netns_add a b
	forget_adds # of an earlier test whose host had the same inode number
}
teardown() { lab_teardown; }

# ---- repair ------------------------------------------------------------------------

# is_left_alone NETNS: repair gives it no interface, and opens no port
is_left_alone() {
	in_ns host nft flush ruleset
	heddle_ok repair --json
	assert_json '.checked == 0'
	! link_exists "$1" eth0 || fail "it has got an interface"
	! has_published_port || fail "the port is open"
}

@test "after a power failure a namespace that reuses a dead container's path is not attached" {
	network_write lan 10.55.0.0/24
	engine_add lan web a "$PORT_8080"
	replace_netns a
	forget_adds
	stamp_earlier_boot
	is_left_alone a
	heddle_ok gc
	[[ $out == *"removed result lan-web-eth0"*"before this boot"* ]] || fail "gc"
}

@test "after a power failure another network's container that reuses the path keeps its interface" {
	local mac
	network_write lan 10.55.0.0/24
	network_write closed 10.56.0.0/24 '.isDefaultGateway = false'
	engine_add lan web a "$PORT_8080"
	replace_netns a
	forget_adds
	in_ns host nft flush ruleset
	engine_add closed db a
	mac=$(link_json a eth0 .address)
	heddle_ok repair --json
	assert_json '.checked == 1'
	[[ $(addresses_of a) == 10.56.0.2/24 && $(link_json a eth0 .address) == "$mac" ]] || fail "its interface was changed"
	[[ -z $(in_ns a ip route show default) ]] || fail "it has got a default route"
	! has_published_port || fail "the port is open"
}

@test "in the same boot a reused path is told from a container whose interface was deleted" {
	network_write lan 10.55.0.0/24
	engine_add lan web a "$PORT_8080"
	in_ns a ip link del eth0
	heddle_ok gc
	assert_silent
	heddle_ok repair web
	[[ $(addresses_of a) == "$IP/24" ]] || fail "it should be repaired"
	replace_netns a
	is_left_alone a
	heddle_ok gc
	[[ $out == *"removed lease $IP"*"now refers to a different one"* ]] || fail "gc"
	[[ -z $(compgen -G "$(records)*") ]] || fail "the record of its ADD is left"
}

@test "without evidence an attachment is unknown: neither repaired nor collected" {
	network_write lan 10.55.0.0/24
	engine_add lan web a "$PORT_8080"
	forget_adds
	in_ns a ip link del eth0
	is_left_alone a
	run_heddle repair web
	[[ $status == 1 && $errout == *"may now refer to a different namespace; restart it"* ]] || fail "repair should say why"
	heddle_ok gc
	[[ $out == "kept result"* && $out != *removed* ]] || fail "gc"
	heddle_ok ps --format '{{.Status}}' --network lan
	[[ $out == unknown ]]
	# The advice.
	plugin DEL lan web a
	engine_add lan web a
	heddle_ok repair web
}

@test "repair replaces the lost record of an ADD, and can then restore its deleted interface" {
	network_write lan 10.55.0.0/24
	engine_add lan web a
	forget_adds
	heddle_ok repair
	in_ns a ip link del eth0
	heddle_ok repair web
	[[ $(addresses_of a) == "$IP/24" ]]
}

@test "repair stops at an interface of the same name that is not the attachment's" {
	network_write lan 10.55.0.0/24
	engine_add lan web a "$PORT_8080"
	in_ns a ip link del eth0
	in_ns a ip link add eth0 type veth peer name other0
	in_ns host nft flush ruleset
	run_heddle repair web
	[[ $status == 1 && $errout == *"is not the interface of this attachment: remove or rename it"* ]] || fail "repair"
	[[ -z $(addresses_of a) ]] || fail "the interface has got an address"
	! has_published_port || fail "the port is open"
	in_ns a ip link set eth0 name own0
	heddle_ok repair web
	has_published_port
}

@test "a deleted interface is not recreated if its address is leased to another container" {
	network_write lan 10.55.0.0/24
	engine_add lan web a
	in_ns a ip link del eth0
	printf 'other\r\neth0' >"$CACHE_DIR/networks/lan/$IP"
	run_heddle repair web
	[[ $status == 1 && $errout == *"but to other (eth0)"* ]] || fail "repair"
	! link_exists a eth0 || fail "the address is in use twice"
}

@test "a result rebuilt for a runtime without a cache is removed by that runtime's DEL" {
	network_write lan 10.55.0.0/24
	plugin ADD lan web a "$PORT_8080"
	age_leases
	heddle_ok repair
	[[ -e $CACHE_DIR/results/lan-web-eth0 ]]
	plugin DEL lan web a
	# A DEL marker is valid for a minute.
	: >/run/cni/heddle.departed
	is_left_alone a
	[[ ! -e $CACHE_DIR/results/lan-web-eth0 ]] || fail "the rebuilt result is left"
}

@test "a repair that stalls until after the DEL does not attach the container again" {
	local dir=$BATS_TEST_TMPDIR result=$CACHE_DIR/results/lan-web-eth0 config repair
	network_write lan 10.55.0.0/24
	engine_add lan web a "$PORT_8080"
	# Another project's plugin comes first in the chain, and its CHECK waits for the test.
	cat >"$dir/bin/stall" <<-END
		#!/bin/sh
		cat >/dev/null
		[ "\$CNI_COMMAND" != VERSION ] || exec echo '{"cniVersion": "1.0.0", "supportedVersions": ["1.0.0"]}'
		touch "$dir/stalled"
		exec timeout 300 cat "$dir/resume"
	END
	chmod +x "$dir/bin/stall"
	mkfifo "$dir/resume"
	config=$(jq -c '.plugins |= [{type: "stall"}] + .' "$CNI_CONF_DIR/zz-heddle-lan.conflist" | base64 -w0)
	jq -c --arg config "$config" '.config = $config' "$result" >"$dir/result"
	cp "$dir/result" "$result"
	background host "${HEDDLE_CMD[@]}" --cni-plugin-path "$PLUGINS:$dir/bin" repair
	repair=$!
	wait_for test -e "$dir/stalled"
	plugin DEL lan web a "$PORT_8080"
	assert_ok
	rm "$result"
	: >/run/cni/heddle.departed
	: >"$dir/resume"
	wait "$repair" || :
	! link_exists a eth0 || fail "it has got an interface"
	! has_published_port || fail "the port is open"
}

@test "the result of an earlier ADD is not restored over a later one" {
	network_write lan 10.55.0.0/24
	engine_add lan web a "$PORT_8080"
	plugin DEL lan web a
	plugin ADD lan web a
	IP=$(result_ip)
	heddle_ok repair
	[[ $(addresses_of a) == "$IP/24" ]] || fail "it has $(addresses_of a)"
	! has_published_port || fail "the old port is open"
}

@test "a rebuilt result has the gateway, even if the config names none" {
	network_write routed 10.55.0.0/24
	network_write local 10.56.0.0/24 'del(.isDefaultGateway) | .isGateway = true'
	engine_add routed a a
	engine_add local b b
	rm "$CACHE_DIR"/results/*
	age_leases
	heddle_ok repair
	in_ns host ip link del routed0
	in_ns host ip link del local0
	heddle_ok repair
	reaches a 10.55.0.1
	reaches b 10.56.0.1
}

@test "a lease is restored from the stored sample of a record" {
	local record
	network_write lan 10.55.0.0/24
	engine_add lan web a
	record=$(echo "$(records)"*)
	cp "$TOP_DIR/tests/stored/attached-1.json" "$record"
	rm "$CACHE_DIR"/networks/lan/*
	engine_add lan db b
	[[ $(<"$CACHE_DIR/networks/lan/10.55.0.9") == $'web\r\neth0' ]]
}

# ---- gc ----------------------------------------------------------------------------

# slow_plugin VERB: append a plugin to network lan that blocks in VERB until resume_gc
slow_plugin() {
	mkdir "$BATS_TEST_TMPDIR/others"
	cat >"$BATS_TEST_TMPDIR/others/slow" <<-END
		#!/bin/bash
		case \$CNI_COMMAND in
		VERSION) echo '{"cniVersion": "1.1.0", "supportedVersions": ["1.0.0", "1.1.0"]}' ;;
		$1)
			touch "$BATS_TEST_TMPDIR/stopped"
			for ((i = 0; i < 6000; i++)); do [[ -e $BATS_TEST_TMPDIR/resume ]] && break; sleep 0.02; done ;;
		esac
	END
	chmod +x "$BATS_TEST_TMPDIR/others/slow"
	HEDDLE_CMD+=(--cni-plugin-path "$PLUGINS:$BATS_TEST_TMPDIR/others")
}

has_tried_lock_or_ended() { grep -qE 'F_OFD_SETLK.*EAGAIN|^\+\+\+ exited' "$BATS_TEST_TMPDIR/calls"; }

# add_beside_gc ID NETNS [COMMAND...]: an engine's ADD while gc, or COMMAND, is stopped in the slow plugin
add_beside_gc() {
	local gc add command=("${@:3}")
	background host "${HEDDLE_CMD[@]}" "${command[@]:-gc}" >"$BATS_TEST_TMPDIR/gc" 2>&1
	gc=$!
	wait_for 30 test -e "$BATS_TEST_TMPDIR/stopped"
	: >"$BATS_TEST_TMPDIR/calls"
	jq -c '{cniVersion, name} + (.plugins[] | select(.type == "bridge"))' "$CNI_CONF_DIR"/*lan.conflist |
		in_ns host env CNI_COMMAND=ADD CNI_PATH="$PLUGINS" CNI_CONTAINERID="$1" CNI_NETNS="$(netns_path "$2")" CNI_IFNAME=eth0 \
			ASAN_OPTIONS=detect_leaks=0 strace -o "$BATS_TEST_TMPDIR/calls" -e trace=fcntl "$PLUGINS/bridge" \
			>"$BATS_TEST_TMPDIR/result" 3>&- &
	add=$!
	wait_for 30 has_tried_lock_or_ended
	touch "$BATS_TEST_TMPDIR/resume"
	wait "$gc" || fail "gc: $(<"$BATS_TEST_TMPDIR/gc")"
	wait "$add" || fail "ADD: $(<"$BATS_TEST_TMPDIR/result")"
	IP=$(out=$(<"$BATS_TEST_TMPDIR/result") result_ip)
	[[ $(addresses_of "$2") == "$IP/24" ]] || fail "it has lost its interface"
	[[ -e $CACHE_DIR/networks/lan/$IP ]] || fail "it has lost its lease"
}

@test "a container that an engine starts after gc has made its list survives the plugins' GC" {
	slow_plugin GC
	heddle_ok network create --subnet 10.55.0.0/24 --disable-dns lan
	edit_network lan '.plugins = [{type: "slow"}] + .plugins'
	add_beside_gc web a
}

@test "a container that an engine restarts after gc's second scan survives gc's DEL" {
	slow_plugin DEL
	network_write lan 10.55.0.0/24
	edit_network lan '.plugins += [{type: "slow"}]'
	engine_add lan web a
	kill_container a
	add_beside_gc web b
}

@test "gc keeps the lease of a running container whose interface another project's plugin has made" {
	network_write lan 10.55.0.0/24
	plugin ADD lan web a
	plugin DEL lan web a
	mkdir -p "$CACHE_DIR/results"
	cni ADD host-local "$(jq -c '{cniVersion, name} + .plugins[0]' "$CNI_CONF_DIR"/*lan.conflist)" web a eth0
	IP=$(result_ip)
	in_ns host ip link add cali0 type veth peer name eth0 netns "$(netns_name a)"
	in_ns a ip address add "$IP/32" dev eth0
	age_leases
	heddle_ok gc
	[[ $out == "kept lease $IP"*"has its address" ]] || fail "gc"
	in_ns a ip link del eth0
	heddle_ok gc
	[[ $out == "removed lease $IP"* ]] || fail "gc"
}

@test "gc keeps the rules of NetworkPolicies for a pod whose conflist is in another directory" {
	local entry=$CACHE_DIR/results/pods-pod-eth0
	network_write pods 10.55.0.0/24
	engine_add pods pod a
	jq -c --arg config "$(jq '.plugins[0].policy = {}' "$CNI_CONF_DIR"/*pods.conflist | base64 -w0)" '.config = $config' \
		"$entry" >"$BATS_TEST_TMPDIR/entry"
	mv "$BATS_TEST_TMPDIR/entry" "$entry"
	rm "$CNI_CONF_DIR"/*pods.conflist
	in_ns host nft 'add table inet heddle_policy; add chain inet heddle_policy forward { type filter hook forward priority 0; }'
	run_heddle gc
	assert_silent
	kill_container a
	heddle_ok gc --dry-run
	[[ $out == *"would remove table inet heddle_policy"* ]]
}

# ---- ADD ---------------------------------------------------------------------------

@test "a saved iptables rule of a dead container does not block its port when another container has its address" {
	network_write lan 10.55.0.0/24 '.portmap.backend = "iptables"'
	netns_add c
	engine_add lan web a "$PORT_8080"
	in_ns host iptables-save >"$BATS_TEST_TMPDIR/rules"
	plugin ADD lan second c "$PORT_8080"
	[[ $status == 1 && $out == *"is taken by lan web"* ]] || fail "the port of a running container should be taken"
	plugin DEL lan web a
	CNI_ARGS=IP=$IP plugin ADD lan web2 b
	assert_ok
	in_ns host iptables-restore "$BATS_TEST_TMPDIR/rules"
	plugin ADD lan second c "$PORT_8080"
	assert_ok
}

is_waiting() { grep -qE 'poll\(NULL|nanosleep' "$BATS_TEST_TMPDIR/calls"; }

# restart_while_held: ADD of web in b while its old namespace has no process, but is not gone yet, as during its teardown.  $HOLDER
# has a descriptor of it.  The ADD is $ADD.
restart_while_held() {
	background host sleep 1800 5<"$(netns_path a)"
	HOLDER=$!
	netns_del a
	: >"$BATS_TEST_TMPDIR/calls"
	jq -c '{cniVersion, name} + .plugins[0]' "$CNI_CONF_DIR"/*lan.conflist |
		in_ns host env CNI_COMMAND=ADD CNI_PATH="$BATS_TEST_TMPDIR/bin:$PLUGINS" CNI_CONTAINERID=web CNI_NETNS="$(netns_path b)" \
			CNI_IFNAME=eth0 ASAN_OPTIONS=detect_leaks=0 strace -o "$BATS_TEST_TMPDIR/calls" "$PLUGINS/bridge" \
			>"$BATS_TEST_TMPDIR/result" 3>&- &
	ADD=$!
	wait_for 30 is_waiting
}

@test "an ADD waiting for its container's old namespace does not hold the lease lock" {
	network_write lan 10.55.0.0/24
	engine_add lan web a
	restart_while_held
	flock --nonblock "$CACHE_DIR/networks/lan/lock" true || fail "the leases are locked"
	kill "$HOLDER"
	wait "$ADD" || fail "$(<"$BATS_TEST_TMPDIR/result")"
	[[ $(addresses_of b) == "$IP/24" ]]
}

@test "an ADD with dhcp waits for the old veth pair of its container, too" {
	printf '#!/bin/sh\n[ $CNI_COMMAND != ADD ] || echo %s\n' \
		"'{\"cniVersion\": \"1.0.0\", \"ips\": [{\"address\": \"10.55.0.7/24\"}]}'" >"$BATS_TEST_TMPDIR/bin/dhcp"
	chmod +x "$BATS_TEST_TMPDIR/bin/dhcp"
	network_write lan 10.55.0.0/24 '.ipam = {type: "dhcp"}'
	CNI_PATH=$BATS_TEST_TMPDIR/bin engine_add lan web a
	restart_while_held
	kill "$HOLDER"
	wait "$ADD" || fail "$(<"$BATS_TEST_TMPDIR/result")"
	[[ $(addresses_of b) == 10.55.0.7/24 ]]
}

# hang_add: an engine's ADD of "stuck" waits in its IPAM plugin, as for a DHCP server, until resume exists
hang_add() {
	slow_plugin ADD
	heddle_ok network create --subnet 10.57.0.0/24 --disable-dns wire
	edit_network wire '.plugins[0].ipam = {type: "slow"}'
	jq -c '{cniVersion, name} + .plugins[0]' "$CNI_CONF_DIR"/*wire.conflist |
		in_ns host env CNI_COMMAND=ADD CNI_PATH="$BATS_TEST_TMPDIR/others" CNI_CONTAINERID=stuck \
			CNI_NETNS="$(netns_path b)" CNI_IFNAME=eth0 "$PLUGINS/bridge" >/dev/null 3>&- &
	wait_for 30 test -e "$BATS_TEST_TMPDIR/stopped"
}

@test "a gc that waits for a slow ADD does not hold up the containers of heddle's commands and drivers" {
	local gc
	network_write lan 10.55.0.0/24
	hang_add
	: >"$BATS_TEST_TMPDIR/calls"
	background host env ASAN_OPTIONS=detect_leaks=0 strace -o "$BATS_TEST_TMPDIR/calls" -e trace=fcntl \
		"${HEDDLE_CMD[@]}" gc >"$BATS_TEST_TMPDIR/gc" 2>&1
	gc=$!
	wait_for 30 grep -q 'F_OFD_SETLK.*EAGAIN' "$BATS_TEST_TMPDIR/calls"
	heddle_ok attach --name web --network lan "$(netns_path a)"
	touch "$BATS_TEST_TMPDIR/resume"
	wait "$gc" || fail "gc has given up before the container was attached: $(<"$BATS_TEST_TMPDIR/gc")"
}

@test "a container that an engine starts during network rm survives the plugins' GC" {
	slow_plugin GC
	heddle_ok network create --subnet 10.55.0.0/24 --disable-dns lan
	edit_network lan '.plugins = [{type: "slow"}] + .plugins'
	add_beside_gc web a network rm lan
}

@test "gc keeps another project's attachment whose namespace is not mounted where gc runs" {
	network_write lan 10.55.0.0/24
	cni ADD host-local "$(jq -c '{cniVersion, name} + .plugins[0]' "$CNI_CONF_DIR"/*lan.conflist)" web a eth0
	IP=$(result_ip)
	in_ns host ip link add cali0 type veth peer name eth0 netns "$(netns_name a)"
	in_ns a ip address add "$IP/32" dev eth0
	mkdir -p "$CACHE_DIR/results"
	jq -c --arg netns "$BATS_TEST_TMPDIR/unseen" --arg config "$(base64 -w0 "$CNI_CONF_DIR"/*lan.conflist)" \
		'{kind: "cniCacheV1", containerId: "web", config: $config, ifName: "eth0", networkName: "lan",
		netns: $netns, result: .}' <<<"$out" >"$CACHE_DIR/results/lan-web-eth0"
	age_leases
	heddle_ok gc
	[[ $out == *"kept lease $IP"*"has its address"* && $out != *removed* ]] || fail "gc"
	in_ns a ip link del eth0
	heddle_ok gc
	[[ $out == *"removed lease $IP"* ]] || fail "gc"
}

@test "an unprivileged user, who cannot enter namespaces, sees a running container as alive" {
	network_write lan 10.55.0.0/24
	heddle_ok attach --name web --network lan "$(netns_path a)"
	install -m 755 "$HEDDLE" "$BATS_TEST_TMPDIR/heddle"
	chmod a+rx "$BATS_RUN_TMPDIR" "$BATS_RUN_TMPDIR/test" "$BATS_TEST_TMPDIR"
	chmod -R a+rX "$CNI_CONF_DIR" "$CACHE_DIR"
	capture in_ns host setpriv --reuid=65534 --regid=65534 --clear-groups "$BATS_TEST_TMPDIR/heddle" "${HEDDLE_CMD[@]:1}" \
		ps --format '{{.Status}}' --network lan
	[[ $status == 0 && $out == alive ]] || fail "ps"
}
