#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# restart - an ADD for a container whose earlier namespace vanished without a DEL, as when a runtime crashes and
# restarts it
#
# covers: ipam/{host-local,dead-owner}.* lib/firewall/elements/owned-* lib/cni/attachment-liveness.* ipam/host-local-conf.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/cni

setup() {
	lab_setup
	netns_add c1
}
teardown() { lab_teardown; }

# starts_again EXAMPLE: the restarted container gets the same address, and DEL leaves nothing
starts_again() {
	restarted "$1"
	assert_nothing_left
}

# restarted EXAMPLE [SECONDS]: the old namespace lingers for SECONDS, as on a busy machine.  The ID is unique to this
# test: another test's container with the same network and ID would be mistaken for the one that exited.
restarted() {
	local ip id=c1-$$
	chain_add "$1" "$id" c1 eth0
	ip=$(result_ip)
	exec 9<"$(netns_path c1)"
	sleep "${2:-0}" 3>&- &
	exec 9<&-
	netns_del c1
	netns_add c1
	chain_add "$1" "$id" c1 eth0
	[[ $(result_ip) == "$ip" ]] || fail "another address than $ip"
	chain_run CHECK "$1" "$id" c1 eth0
	chain_run DEL "$1" "$id" c1 eth0
}

@test "bridge" { starts_again bridge-dual-stack; }
@test "a container restarts on a bridge with macspoofchk" { starts_again bridge-macspoofchk; }
@test "ptp" { starts_again ptp; }
@test "portmap" { starts_again portmap; }
@test "firewall" { starts_again firewall; }
@test "firewall-lists" { starts_again firewall-lists; }
@test "tuning" { starts_again tuning; }
@test "sbr" { starts_again sbr; }
@test "bandwidth" {
	need_link_type ifb
	starts_again bandwidth
}

# with_address ADDRESS: the config with a port, and a request for that address
with_address() {
	conf parts '.runtimeConfig = {portMappings: [{hostPort: 8080, containerPort: 80, protocol: "tcp"}], ips: [$ip]}' --arg ip "$1"
}

@test "a restart with another address frees the first one and its port" {
	local id=c1-$$ # see restarted()
	cni ADD bridge "$(with_address 10.76.0.50)" "$id" c1 eth0
	assert_ok
	netns_del c1
	netns_add c1 c2
	cni ADD bridge "$(with_address 10.76.0.60 | jq -c 'del(.runtimeConfig.portMappings)')" "$id" c1 eth0
	assert_ok
	cni ADD bridge "$(with_address 10.76.0.50)" c2 c2 eth0
	assert_ok
}

@test "a container restarts with bridge, portmap and firewall on iptables" {
	mkdir "$BATS_TEST_TMPDIR/conf-examples"
	jq '.plugins[0].ipMasqBackend = "iptables" | .plugins[1:][].backend = "iptables"' \
		"$TOP_DIR/conf-examples/firewall.conflist" >"$BATS_TEST_TMPDIR/conf-examples/old.conflist"
	TOP_DIR=$BATS_TEST_TMPDIR starts_again old
	[[ $(in_ns host iptables-save) != *10.74.0.* ]] || fail "a rule is left: $(in_ns host iptables-save)"
}

@test "macvlan" {
	in_ns host ip link add wire0 type veth peer name wire1
	in_ns host ip link set wire1 up
	in_ns host ip link set wire0 up
	wait_for 30 is_up host wire0
	local why
	why=$(in_ns host ip link add probe0 link wire0 type macvlan 2>&1) || skip "kernel: no macvlan: $why"
	in_ns host ip link del probe0
	restarted macvlan 1
	[[ -z $(leases) ]] || fail "a lease is left"
}
