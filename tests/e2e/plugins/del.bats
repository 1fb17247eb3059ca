#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# del - bridge's DEL finds the attachment's state from minimal input, removes only that, and returns as soon as the link
# is gone
#
# covers: plugins/common/attachment-host-state.c lib/kernel/{async-close,netns}.* lib/cni/{del-marker,owner-tag}.* lib/interface/veth.*
# covers: tests/lib/py/pipes.py

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell; variables of tests/lib

load ../../lib/cni

setup() {
	lab_setup
	netns_add c1 c2
	# Everything an attachment can have: link, lease, masquerade and spoof elements, two families.
	config=$(conf bridge-dual-stack '.macspoofchk = true')
}
teardown() { lab_teardown; }

# add ID [IFNAME [CONF]]: in the namespace of the ID's name
add() {
	cni ADD bridge "${3:-$config}" "$1" "$1" "${2:-eth0}"
	assert_ok
}

# ---- minimal input ----------------------------------------------------------

@test "DEL cleans up with a namespace and prevResult" {
	add c1
	cni DEL bridge "$(with_prev "$config")" c1 c1 eth0
	assert_silent
	assert_nothing_left
	! link_exists c1 eth0 || fail "eth0 should be gone"
}

@test "without prevResult" {
	add c1
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	assert_nothing_left
}

@test "DEL cleans up with an empty CNI_NETNS, with and without prevResult" {
	add c1
	cni DEL bridge "$(with_prev "$config")" c1 '' eth0
	assert_silent
	assert_nothing_left
	add c1
	cni DEL bridge "$config" c1 '' eth0
	assert_silent
	assert_nothing_left
}

@test "DEL cleans up after the namespace has vanished" {
	local path
	path=$(netns_path c1)
	add c1
	netns_del c1
	cni DEL bridge "$config" c1 "$path" eth0
	assert_silent
	assert_nothing_left
}

@test "DEL cleans up when the namespace path is a plain file" {
	local path
	path=$(netns_path c1)
	add c1
	umount "$path"
	[[ -f $path ]]
	cni DEL bridge "$(with_prev "$config")" c1 "$path" eth0
	assert_silent
	assert_nothing_left
}

@test "DEL cleans up when the path is not a network namespace, or goes through a file" {
	local path
	add c1
	for path in /dev/null "$BATS_TEST_TMPDIR" /dev/null/ns /proc/self/ns/mnt; do
		cni DEL bridge "$config" c1 "$path" eth0
		assert_silent
	done
	assert_nothing_left
}

@test "DEL is idempotent, with and without a namespace" {
	add c1
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	cni DEL bridge "$config" c1 '' eth0
	assert_silent
	assert_nothing_left
}

@test "an address stays leased until a DEL can remove its rules" {
	local plugin
	mkdir "$BATS_TEST_TMPDIR/broken"
	printf '#!/bin/sh\nexit 4\n' | tee "$BATS_TEST_TMPDIR"/broken/{iptables,ip6tables}{,-save,-restore} >/dev/null
	chmod +x "$BATS_TEST_TMPDIR"/broken/*
	for plugin in bridge ptp; do
		config=$(conf $plugin '.ipMasq = true | .ipMasqBackend = "iptables"')
		cni ADD $plugin "$config" c1 c1 eth0
		assert_ok
		config=$(with_prev "$config")
		PATH=$BATS_TEST_TMPDIR/broken:$PATH cni DEL $plugin "$config" c1 c1 eth0
		((status != 0)) || fail "DEL should say that a rule is left"
		[[ -n $(leases) ]] || fail "the address is free"
		cni DEL $plugin "$config" c1 c1 eth0
		assert_silent
		assert_nothing_left
	done
}

@test "DEL succeeds without a prior ADD, on a host with neither bridge nor table" {
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	[[ $(in_ns host ip -j link show | jq length) == 1 ]] || fail "DEL made an interface"
	[[ -z $(in_ns host nft list ruleset) ]] || fail "DEL made a table"
	[[ ! -e $LEASES ]] || fail "DEL made a lease directory"
}

@test "DEL cleans up after another program has removed the link, the elements or the lease" {
	add c1
	in_ns c1 ip link del eth0
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	assert_nothing_left

	add c1
	in_ns host nft flush ruleset
	rm -r "$LEASES"
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	assert_nothing_left
}

@test "DEL cleans up after the container renamed its interface" {
	add c1
	in_ns c1 ip link set eth0 down
	in_ns c1 ip link set eth0 name renamed0
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	assert_nothing_left
	! link_exists c1 renamed0 || fail "the interface should be gone"
}

@test "DEL cleans up when the config has changed since the ADD" {
	add c1
	cni DEL bridge "$(jq -c 'del(.ipMasq, .macspoofchk) | .mtu = 1300 | .bridge = "other0"' <<<"$config")" c1 c1 eth0
	assert_silent
	assert_nothing_left
}

# ---- other attachments' state -----------------------------------------------

# assert_intact ADDRESS: c1's attachment is as ADD left it
assert_intact() {
	link_exists c1 eth0 || fail "c1 should have its interface"
	leases | grep -qxF "$1" || fail "c1 should have its lease"
	reaches c1 10.66.0.1 || fail "c1 should reach its gateway"
	cni CHECK bridge "$checked" c1 c1 eth0
	assert_silent
}

@test "leaves the same interface name of another network alone, after an ADD that failed" {
	local ip other
	add c1
	ip=$(result_ip)
	checked=$(with_prev "$config")
	other=$(conf bridge)
	cni ADD bridge "$other" c1 c1 eth0
	((status != 0)) || fail "eth0 exists, ADD should fail"
	# Podman and libcni DEL the attachment whose ADD failed.
	cni DEL bridge "$other" c1 c1 eth0
	assert_silent
	assert_intact "$ip"
	[[ $(leases | wc -l) == 2 ]] || fail "leases: $(leases)"
}

@test "leaves another container of the same namespace and interface name alone" {
	local ip
	add c1
	ip=$(result_ip)
	checked=$(with_prev "$config")
	cni DEL bridge "$config" other-id c1 eth0
	assert_silent
	assert_intact "$ip"
}

@test "leaves the interfaces that a foreign prevResult names" {
	local ip
	add c1
	ip=$(result_ip)
	checked=$(with_prev "$config")
	cni DEL bridge "$checked" c2 c2 eth0
	assert_silent
	cni DEL bridge "$checked" c2 '' eth0
	assert_silent
	assert_intact "$ip"
}

@test "leaves the container's other interface on the network alone" {
	local ip
	add c1
	ip=$(result_ip)
	checked=$(with_prev "$config")
	cni ADD bridge "$(jq -c '.isDefaultGateway = false | .isGateway = true' <<<"$config")" c1 c1 eth1
	assert_ok
	cni DEL bridge "$config" c1 c1 eth1
	assert_silent
	assert_intact "$ip"
}

@test "leaves an interface that it did not create alone" {
	in_ns c1 ip link add eth0 type veth peer name foreign0 netns "$(netns_name host)"
	cni DEL bridge "$config" c1 c1 eth0
	assert_silent
	link_exists c1 eth0 || fail "eth0 was not ours"
}

# ---- returns when the link is gone ------------------------------------------

# with_del_environment COMMAND…: on the host, with the variables of a DEL of c1
with_del_environment() {
	env CNI_COMMAND=DEL CNI_PATH="$PLUGINS" CNI_CONTAINERID=c1 CNI_NETNS="$(netns_path c1)" CNI_IFNAME=eth0 \
		nsenter --net="$(netns_path host)" -- "$@"
}

@test "in a command substitution, DEL returns with the link gone on both sides" {
	local i said
	for i in 1 2 3 4 5; do
		add c1
		said=$(printf '%s' "$config" | with_del_environment "$PLUGINS/bridge" 2>&1)
		[[ -z $said ]] || fail "DEL said: $said"
		assert_nothing_left
		! link_exists c1 eth0 || fail "eth0 should be gone"
	done
}

@test "DEL closes its pipes although the child that waits for the kernel is still running" {
	add c1
	capture feed "$config" with_del_environment "$PY_DIR/pipes.py" "$PLUGINS/bridge"
	assert_ok
	[[ $out == free ]] || fail "no child outlived the pipes"
	assert_nothing_left
}

@test "DEL's child deletes the link on a kernel without close_range(2), too" {
	add c1
	capture feed "$config" with_del_environment env ASAN_OPTIONS=detect_leaks=0 strace -f -qq -o "$BATS_TEST_TMPDIR/calls" \
		-e trace=sendto,close_range -e inject=close_range:error=ENOSYS "$PLUGINS/bridge"
	assert_ok
	grep -q 'close_range.*INJECTED' "$BATS_TEST_TMPDIR/calls"
	[[ $(grep -c 'sendto(.*RTM_DELLINK' "$BATS_TEST_TMPDIR/calls") -eq 1 ]] || fail "$(<"$BATS_TEST_TMPDIR/calls")"
	assert_nothing_left
}

@test "succeeds under a parent that never reaps" {
	local pid
	add c1
	printf '%s' "$config" >"$BATS_TEST_TMPDIR/config"
	# sh would reap the plugin, so the plugin waits until sh has exec'd tail.
	with_del_environment sh -c '{ until read -r name <"/proc/$$/comm" && [ "$name" = tail ]; do sleep 0.02; done; exec "$1" <"$2"; } &
		echo $! >"$3"; exec tail -f /dev/null' sh \
		"$PLUGINS/bridge" "$BATS_TEST_TMPDIR/config" "$BATS_TEST_TMPDIR/pid" 3>&- >/dev/null &
	wait_for 30 test -s "$BATS_TEST_TMPDIR/pid"
	pid=$(<"$BATS_TEST_TMPDIR/pid")
	lab_kill_later "$(cut -d' ' -f4 "/proc/$pid/stat")"
	is_zombie() { [[ $(cut -d' ' -f3 "/proc/$pid/stat") == Z ]]; }
	wait_for 30 is_zombie
	assert_nothing_left
}

@test "succeeds with signals ignored or blocked, as a supervisor may leave them" {
	local how dir=$BATS_TEST_TMPDIR/delegates
	mkdir "$dir"
	ln -s "$PLUGINS/host-local" "$dir/host-local"
	printf '#!/bin/sh\nexec %s/host-local\n' "$PLUGINS" >"$dir/other-ipam"
	chmod +x "$dir/other-ipam"
	for how in --ignore-signal=CHLD --ignore-signal --block-signal; do
		for ipam in host-local other-ipam; do
			config=$(conf bridge '.ipam.type = $t' --arg t "$ipam")
			for verb in ADD DEL; do
				capture feed "$config" env "$how" CNI_COMMAND=$verb CNI_PATH="$dir" CNI_CONTAINERID=c1 \
					CNI_NETNS="$(netns_path c1)" CNI_IFNAME=eth0 \
					nsenter --net="$(netns_path host)" -- "$PLUGINS/bridge"
				assert_ok
			done
			assert_nothing_left
		done
	done
}

@test "succeeds while the namespace is being deleted" {
	local i deleting
	for i in 1 2 3 4 5 6 7 8 9 10; do
		netns_add "dying$i"
		cni ADD bridge "$config" "id$i" "dying$i" eth0
		assert_ok
		netns_del "dying$i" &
		deleting=$!
		cni DEL bridge "$config" "id$i" "dying$i" eth0
		assert_silent
		[[ -z $(leases) && -z $(nft_elements) ]] || fail "round $i left something"
		wait "$deleting"
	done
	assert_nothing_left
}

@test "an ADD with the same name succeeds right after DEL" {
	local i
	for i in 1 2 3 4 5 6 7 8 9 10; do
		add c1
		cni DEL bridge "$config" c1 c1 eth0
		assert_silent
	done
	assert_nothing_left
}

# ---- a changed config -------------------------------------------------------

@test "DEL cleans up with a different config than at ADD" {
	local full edit from to container=edited$$ base
	full=$(conf parts '.macspoofchk = true | .names = "" | .runtimeConfig.portMappings = [{hostPort: 8080, containerPort: 80,
		protocol: "tcp"}] | .firewall += {spoofchk: true, ingress: [{cidr: "10.0.0.0/8"}]} | .portmap.conditionsV4 = ["ip saddr 10.0.0.0/8"]')
	in_ns host ip link add wan0 type veth peer name wan1
	in_ns host ip link set wan0 up
	from=bridge
	while read -r edit; do
		if [[ $edit == "from "* ]]; then
			from=${edit#from } base=
			continue
		fi
		cni ADD "$from" "$(jq -c --arg t "$from" '.type = $t | if $t == "macvlan" then del(.portmap, .firewall) | .master = "wan0"
			elif $t == "host-device" then del(.portmap, .firewall) | .device = "wan1"
			elif $t == "ptp" then del(.firewall) else . end' <<<"$full")" "$container" c1 eth0
		assert_ok
		edit=$(with_prev "$full" | jq -c --arg t "$from" ".type = \$t | $edit")
		to=$(jq -r .type <<<"$edit")
		cni DEL "$to" "$edit" "$container" c1 eth0
		assert_silent
		[[ $(host_links) == wan1$'\n'wan0 ]] || fail "$from, $edit: links left: $(host_links)"
		[[ -z $(nft_elements) ]] || fail "$from, $edit: elements left: $(nft_elements)"
		[[ -z $(leases) ]] || fail "$from, $edit: leases left: $(leases)"
		! link_exists c1 eth0 || fail "$from, $edit: eth0 left"
		[[ ! -e /run/cni/tuning/${container}_eth0.json ]] || fail "$from, $edit: saved settings left"
		to=$(in_ns host nft list ruleset | grep -c 'chain ')
		[[ ${base:=$to} == "$to" ]] || fail "$from, $edit: chains left"
	done <<<'.
		.bridge = "other0"
		.ipMasq = false
		.portmap = {}
		del(.portmap)
		del(.firewall)
		.firewall = {}
		del(.tuning, .macspoofchk)
		{cniVersion, name, type, ipam, prevResult}
		.ipam = {type: "static", dataDir: .ipam.dataDir}
		.ipam |= {dataDir}
		.type = "ptp"
		.type = "macvlan"
		.type = "vlan"
		.type = "host-device" | del(.portmap, .firewall)
		from ptp
		.type = "bridge"
		del(.portmap, .firewall, .ipMasq) | .type = "dummy"
		from macvlan
		.type = "bridge"
		.type = "host-device"
		from host-device
		.type = "bridge"
		.type = "macvlan"'
}

@test "DEL with another plugin type and without prevResult takes the lock only once" {
	add c1
	config=$(jq -c '.type = "dummy"' <<<"$config")
	capture feed "$config" with_del_environment env ASAN_OPTIONS=detect_leaks=0 strace -f -qq -o "$BATS_TEST_TMPDIR/calls" \
		-e trace=fcntl "$PLUGINS/dummy"
	assert_silent
	[[ $(grep -c F_OFD_SETLK "$BATS_TEST_TMPDIR/calls") == 1 ]] || fail "$(<"$BATS_TEST_TMPDIR/calls")"
	assert_nothing_left
}

@test "DEL releases a lease in the default directory although the config now names another" {
	LEASES=$BATS_TEST_TMPDIR/cni/networks
	mkdir "$BATS_TEST_TMPDIR/cni"
	PLUGIN_IN=(unshare --mount --propagation private sh -c 'mkdir -p /var/lib/cni && mount --bind "$0" /var/lib/cni && exec "$@"'
		"$BATS_TEST_TMPDIR/cni")
	config=$(jq -c 'del(.ipam.dataDir)' <<<"$config")
	add c1
	[[ $(leases) ]]
	cni DEL bridge "$(with_prev "$config" | jq -c --arg other "$BATS_TEST_TMPDIR/other" '.ipam.dataDir = $other')" c1 c1 eth0
	assert_silent
	assert_nothing_left
}
