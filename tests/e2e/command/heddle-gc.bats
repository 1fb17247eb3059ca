#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle gc: removes orphaned state, and keeps whatever may be alive.
#
# covers: cli/gc.c host/gc/{dead-attachments,stale-host-state}.* host/inventory/recheck-endpoint.c lib/cni/attachment-liveness.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	netns_add c1 c2
	LEASES=$CACHE_DIR/networks/n
	RESULTS=$CACHE_DIR/results
	heddle_ok network create --subnet 10.61.0.0/24 n
	BRIDGE=$(bridge_of n)
}
teardown() { lab_teardown; }

# gc [--dry-run]: $out is the report
gc() { capture in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" gc --json "$@"; }

attach() { heddle_ok attach --name "$1" "${@:2}" "$(netns_path "$1")"; }

# count LIST NAME: the number of a container's entries in one list of the report
count() { jq --arg c "$2" "[.$1[] | select(.container == \$c)] | length" <<<"$out"; }

# has_nothing_of CONTAINER: it has no result, lease or set element
has_nothing_of() {
	[[ -z $(find "$RESULTS" -name "*-$1-*") ]] || fail "a result is left"
	! grep -qrs "^$1" "$LEASES" --include '10.*' || fail "a lease is left"
	! nft_elements | grep -q " $1 " || fail "an element is left"
}

# has_all_of CONTAINER: it has a lease, a result and set elements
has_all_of() {
	[[ -n $(find "$RESULTS" -name "*-$1-*") ]] || fail "the result is gone"
	grep -qrs "^$1" "$LEASES" --include '10.*' || fail "the lease is gone"
	nft_elements | grep -q " $1 " || fail "the elements are gone"
}

@test "a container whose namespace is gone leaves, another stays" {
	attach c1 --network n -p 8080:80
	attach c2 --network n
	kill_container c1

	gc --dry-run
	assert_ok
	assert_json '.dryRun and .kept == []'
	assert_json '[.removed[].kind] | unique == ["element", "lease", "result"]'
	assert_json 'all(.removed[]; .container == "c1" and .interface == "eth0" and .network == "n")'
	has_all_of c1

	gc
	assert_ok
	assert_json '.dryRun | not'
	has_nothing_of c1
	has_all_of c2
	reaches c2 10.61.0.1

	capture in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" gc
	assert_silent
}

@test "gc prints a human-readable report" {
	attach c1 --network n
	kill_container c1
	capture in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" gc
	assert_ok
	[[ $out == *"removed lease 10.61.0.2 of n c1 eth0: its namespace "*" is gone"* ]]
}

@test "collects an attachment of a deleted network, using the cached config" {
	attach c1 --network n
	kill_container c1
	rm "$CNI_CONF_DIR/zz-heddle-n.conflist"
	gc
	assert_ok
	has_nothing_of c1
	assert_json 'any(.removed[]; .kind == "bridge" and .name == $b)' --arg b "$BRIDGE"
	! link_exists host "$BRIDGE" || fail "the bridge is left"
}

@test "keeps the bridge of a deleted network while an interface is stacked on it" {
	in_ns host ip link add mine0 link "$BRIDGE" type macvlan
	rm "$CNI_CONF_DIR/zz-heddle-n.conflist"
	gc
	assert_ok
	link_exists host mine0 || fail "the interface was deleted with the bridge"
	assert_json '.removed == [] and any(.kept[]; .kind == "bridge" and (.why | contains("mine0")))'
	in_ns host ip link del mine0
	gc
	! link_exists host "$BRIDGE" || fail "the bridge is left"
}

# bats test_tags=kernel
@test "a deleted network's own VLAN interface does not keep its bridge, but another does" {
	in_ns host ip link add probe0 type bridge vlan_filtering 1 2>/dev/null || skip "kernel: no bridges with VLANs"
	heddle_ok network create -o vlan=5 five
	in_ns host ip link add mine0 link "$BRIDGE" type vlan id 7
	rm "$CNI_CONF_DIR"/zz-heddle-{n,five}.conflist
	gc
	assert_ok
	link_exists host mine0 || fail "the VLAN interface was deleted with the bridge"
	assert_json '[.removed[].name] == [$b]' --arg b "$(bridge_of five)"
}

@test "collects an attachment of a deleted network without a cached result" {
	edit_network n '.plugins += [{"type": "bandwidth", "ingressRate": 1000000, "ingressBurst": 1000000,
		"egressRate": 1000000, "egressBurst": 1000000}]'
	attach c1 --network n -p 8080:80
	attach c2 --network n
	kill_container c1
	rm "$CNI_CONF_DIR/zz-heddle-n.conflist" "$RESULTS"/*
	age_leases
	gc
	assert_ok
	assert_json '[.removed[].kind] | unique == ["element", "interface", "lease"]'
	[[ $(count removed c2) -eq 0 ]]
	has_nothing_of c1
	# The other one is in no cache, but its interface exists.
	[[ -s $LEASES/10.61.0.3 ]]
	reaches c2 10.61.0.1
	assert_json 'any(.kept[]; .kind == "bridge" and (.why | contains("has ports")))'
}

@test "restored iptables rules are removed with their container, and other rules stay" {
	local saved=$BATS_TEST_TMPDIR/rules
	edit_network n '.plugins[0].ipMasqBackend = "iptables"'
	# Another engine's network, whose containers heddle does not collect.
	jq '{cniVersion, name: "old", plugins: [.plugins[0] | .bridge = "old0"
		| .ipam.ranges = [[{subnet: "10.62.0.0/24"}]]]}' "$CNI_CONF_DIR/zz-heddle-n.conflist" \
		>"$CNI_CONF_DIR/old.conflist"
	netns_add c3
	attach c1 --network n -p 8080:80
	attach c2 --network n --network old
	attach c3 --network old
	in_ns host iptables-save >"$saved"
	run_heddle detach c1
	run_heddle detach c3
	in_ns host iptables-restore "$saved"
	gc --dry-run
	assert_json '[.removed[] | .kind + " " + .network + " " + .container] | sort
		== ["iptables rule n c1", "iptables rule old c3"]'
	gc
	assert_ok
	[[ $(in_ns host iptables-save | grep -o 'id: [^ ]*c[0-9]' | sort -u) == *c2 ]] ||
		fail "left: $(in_ns host iptables-save)"
	[[ $(in_ns host iptables -t nat -S POSTROUTING | grep -c c2) == 2 ]]
	gc
	assert_json '.removed == [] and .kept == []'
}

@test "keeps the bridge of an existing network, and third-party bridges" {
	in_ns host ip link add br-other type bridge
	attach c1 --network n
	heddle_ok detach c1
	gc
	assert_ok
	assert_json '.removed == [] and .kept == []'
	link_exists host "$BRIDGE"
	link_exists host br-other
}

@test "keeps a lease for a minute, since its ADD may be in progress" {
	attach c1 --network n
	kill_container c1
	rm "$RESULTS"/n-c1-eth0
	gc
	assert_ok
	assert_json 'any(.kept[]; .kind == "lease" and (.why | contains("less than a minute old")))'
	[[ -s $LEASES/10.61.0.2 ]]
	age_leases
	gc
	assert_ok
	has_nothing_of c1
}

@test "a third-party lease is collected only if it has a cached result" {
	mkdir -p "$LEASES"
	printf 'foreign\r\neth0' >"$LEASES/10.61.0.77"
	attach c1 --network n
	kill_container c1
	age_leases
	gc
	assert_ok
	assert_json 'any(.kept[]; .name == "10.61.0.77" and (.why | contains("heddle did not write its lease")))'
	[[ -s $LEASES/10.61.0.77 ]]
	has_nothing_of c1

	# Containers of the upstream plugins have a result, which names their namespace.
	jq -nc '{kind: "cniCacheV1", containerId: "foreign", ifName: "eth0", networkName: "n",
		netns: "/run/netns/heddle-e2e-none", result: {cniVersion: "1.0.0"}}' >"$RESULTS/n-foreign-eth0"
	gc
	assert_ok
	[[ ! -e $LEASES/10.61.0.77 ]]
}

@test "a reserved address without a container stays" {
	heddle_ok lxc-config --name lxc1 n
	age_leases
	gc
	assert_ok
	assert_json '.removed == [] and .kept == []'
	grep -qrs ^lxc1 "$LEASES" --include '10.*'
}

@test "without a result directory gc removes nothing, and says so" {
	attach c1 --network n
	kill_container c1
	rm -r "$RESULTS"
	age_leases
	gc
	assert_ok
	assert_json '.removed == []'
	assert_json 'any(.kept[]; .kind == "lease" and (.why | contains("no directory of cached results")))'
}

@test "a result without a namespace stays" {
	attach c1 --network n
	jq -c '.netns = "" | del(.result.interfaces[].sandbox)' "$RESULTS/n-c1-eth0" >"$BATS_TEST_TMPDIR/result"
	cp "$BATS_TEST_TMPDIR/result" "$RESULTS/n-c1-eth0"
	kill_container c1
	gc
	assert_ok
	[[ $(count removed c1) -eq 0 ]]
	assert_json 'any(.kept[]; .kind == "result" and (.why | contains("has no namespace")))'
	[[ -s $LEASES/10.61.0.2 ]]
}

@test "reads the namespace path from the result format of older engines" {
	local engine
	for engine in c1 c2; do
		attach "$engine" --network n
		jq -c 'del(.netns)' "$RESULTS/n-$engine-eth0" >"$BATS_TEST_TMPDIR/result"
		cp "$BATS_TEST_TMPDIR/result" "$RESULTS/n-$engine-eth0"
	done
	kill_container c1
	gc
	assert_ok
	has_nothing_of c1
	has_all_of c2
}

@test "a container is alive if only a process holds its namespace" {
	local pid
	netns_hold pid
	heddle_ok attach --name p1 --network n "$pid"
	rm "$RESULTS"/*
	age_leases
	gc
	assert_ok
	assert_json '.removed == []'
	grep -qs ^p1 "$LEASES/10.61.0.2"
}

@test "a macvlan, which has no host interface, is found alive by its owner tag in the container" {
	in_ns host ip link add wire0 type veth peer name wire1
	in_ns host ip link set wire0 up
	heddle_ok network create -d macvlan -o parent=wire0 --subnet 10.62.0.0/24 m
	attach c1 --network m
	rm "$RESULTS"/*
	age_leases
	gc
	assert_ok
	assert_json '.removed == []'
	[[ -s $CACHE_DIR/networks/m/10.62.0.2 ]]
	netns_del c1
	gc
	assert_ok
	[[ ! -e $CACHE_DIR/networks/m/10.62.0.2 ]]
}

@test "an attachment that cannot be removed is not listed as removed" {
	attach c1 --network n
	kill_container c1
	rm "$CNI_CONF_DIR/zz-heddle-n.conflist"
	HEDDLE_CMD+=(--cni-plugin-path "$BATS_TEST_TMPDIR/none")
	gc
	[[ $status -eq 1 && $errout == *"heddle: "* ]]
	assert_json 'all(.removed[]; .kind != "result")'
	[[ -e $RESULTS/n-c1-eth0 ]]
}

@test "keeps a running container whose owner tag lacks the network name" {
	local name
	name=$(printf 'x%.0s' {1..100})
	heddle_ok attach --name "$name" --network n -p 8080:80 "$(netns_path c1)"
	# Without the record of its ADD, from which the next ADD would restore the lease.
	rm "$RESULTS"/* "$LEASES"/10.* /run/cni/heddle.attached/"$(stat -Lc %i "$(netns_path host)")"-*
	attach c2 --network n
	kill_container c2
	gc
	assert_ok
	has_nothing_of c2
	reaches c1 10.61.0.1
	[[ -n $(nft_elements) ]]

	netns_del c1
	wait_for 30 no_host_links
	gc
	assert_ok
	[[ -z $(nft_elements) ]]
}

# Enough dead containers to keep gc busy while the test acts.
many_gone() {
	local i config
	attach c1 --network n
	kill_container c1
	config=$(<"$RESULTS/n-c1-eth0")
	for i in $(seq "$1"); do
		printf '%s' "${config//\"c1\"/\"x$i\"}" >"$RESULTS/n-x$i-eth0"
	done
}

@test "containers that are attached while gc runs keep everything" {
	# gc has to run this plugin, which blocks until the test releases it.
	local i gc_pid
	edit_network n '.plugins += [{"type": "slow"}]'
	mkdir "$BATS_TEST_TMPDIR/plugins"
	ln -s "$PLUGINS"/* "$BATS_TEST_TMPDIR/plugins"
	cat >"$BATS_TEST_TMPDIR/plugins/slow" <<-'EOF'
		#!/bin/sh
		case $CNI_COMMAND in
		VERSION) echo '{"cniVersion": "1.1.0", "supportedVersions": ["0.4.0", "1.0.0", "1.1.0"]}' ;;
		ADD) jq .prevResult ;;
		*)
			echo "$CNI_COMMAND $CNI_CONTAINERID" >>"$SLOW_LOG"
			[ "$CNI_CONTAINERID" = x60 ] || timeout 300 sh -c 'until [ -e "$SLOW_LOG.go" ] || [ ! -e "$SLOW_LOG" ]; do sleep 0.05; done'
			;;
		esac
	EOF
	chmod +x "$BATS_TEST_TMPDIR/plugins/slow"
	export SLOW_LOG=$BATS_TEST_TMPDIR/slow.log
	HEDDLE_CMD+=(--cni-plugin-path "$BATS_TEST_TMPDIR/plugins")
	many_gone 60
	: >"$SLOW_LOG"
	in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" gc >/dev/null 3>&- &
	gc_pid=$!
	wait_for 30 test -s "$SLOW_LOG"
	attach c2 --network n -p 8080:80
	# A container that gc has seen as dead restarts under the same name.
	netns_add x60
	attach x60 --network n
	kill -0 $gc_pid || fail "gc was done before: there was nothing to see"
	touch "$SLOW_LOG.go"
	wait $gc_pid
	for i in c2 x60; do
		has_all_of "$i"
		reaches "$i" 10.61.0.1
		heddle_ok check "$i"
	done
	[[ $(find "$RESULTS" -name "n-*" | wc -l) -eq 2 ]]
}

@test "twenty dead containers each get exactly one DEL" {
	local i config
	attach c1 --network n
	kill_container c1
	config=$(<"$RESULTS/n-c1-eth0")
	for i in {1..20}; do
		jq -c --arg id "x$i" '.containerId = $id' <<<"$config" >"$RESULTS/n-x$i-eth0"
		printf 'x%d\r\neth0' "$i" >"$LEASES/10.61.0.$((i + 100))"
	done
	capture in_ns host "${HEDDLE_IN[@]}" env ASAN_OPTIONS=detect_leaks=0 strace -f -o "$BATS_TEST_TMPDIR/strace" -e trace=execve \
		"${HEDDLE_CMD[@]}" gc --json
	assert_ok
	[[ $(grep -c 'execve(' "$BATS_TEST_TMPDIR/strace") -eq 22 ]] || fail "$(<"$BATS_TEST_TMPDIR/strace")"
	assert_json '[.removed[] | select(.kind == "lease")] | length == 21'
	[[ -z $(ls "$RESULTS") ]]
	[[ $(leases) == "" ]]
}

@test "a lease stays as long as its elements cannot be removed" {
	local saved=$BATS_TEST_TMPDIR/rules
	attach c1 --network n
	kill_container c1
	rm "$CNI_CONF_DIR/zz-heddle-n.conflist" "$RESULTS"/*
	age_leases
	{ echo 'flush ruleset'; in_ns host nft list ruleset; } >"$saved"
	# The kernel refuses to change a constant set that a rule uses.
	sed '/set masq4 {/a flags constant' "$saved" >"$saved.constant"
	in_ns host nft -f "$saved.constant"
	gc
	[[ $status -eq 1 ]] || fail "the removal should fail"
	[[ -s $LEASES/10.61.0.2 ]] || fail "the lease is gone"

	in_ns host nft -f "$saved"
	gc
	assert_ok
	has_nothing_of c1
}
