#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs; bats sets some variables
#
# migrated-networks - the upgrade closes the networks that old releases have stored open
#
# covers: init/prepare-upgrade tests/stored/routed-1.conflist

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/allow

setup() {
	hosts_setup
	host_start a
	host_mount_etc a
	allow_outside
	on_host a mkdir -p /etc/cni/net.d /etc/containers/networks
}
teardown() { hosts_teardown; }

FRONT=/etc/cni/net.d/zz-heddle-front.conflist PODMAN_FILE=/etc/containers/networks/old.json

# store SAMPLE FILE FILTER
store() { jq "$3" "$TOP_DIR/tests/stored/$1" | on_host a tee "$2" >/dev/null; }
prepare_upgrade() { on_host a "$TOP_DIR/init/prepare-upgrade" "$HEDDLE" /run/no-units; }

# upgrade FILE: the second run changes nothing
upgrade() {
	[[ $(prepare_upgrade 2>&1) == *"updated $1"* && -z $(prepare_upgrade 2>&1) ]]
	heddle a repair --automatic
}

# is_open PORT: from outside to the container's own address
is_open() { in_container a far socat /dev/null "TCP:[fd58::2]:$1,connect-timeout=$2"; }

@test "a routed network that opened all ports keeps only the published ones, also for its running container" {
	in_container a far ip route add fd58::/64 via 2001:db8::10
	for filter in . '.heddle.options.isolate = "false" | .plugins[0].firewall.ingressPolicy = "open"'; do
		# Its container started with these plugins, which are today's for nat-unprotected.
		store routed-1.conflist $FRONT '.heddle.options |= map_values("nat-unprotected") + {"ip-masq": "false"} | '"$filter"
		container_attach a "web${#filter}" --network front --ip6 fd58::2 -p 8080:80
		for port in 80 5432; do
			host_background a ip netns exec "web${#filter}" socat "TCP6-LISTEN:$port,fork" PIPE
			disown
			wait_for is_open $port 2
		done
		store routed-1.conflist $FRONT "$filter"
		upgrade $FRONT
		is_open 80 20
		run ! is_open 5432 1
		heddle a doctor
		run -0 heddle a network update --label team=blue front
		[[ $output != *warning* ]]
		on_host a cat $FRONT | jq_true .heddle.routesPublished
		heddle a detach "web${#filter}"
	done
}

@test "only the routed family loses its NAT, and Podman's file gets the option that 2.8.0 reads" {
	store routed-1.conflist $FRONT 'del(.heddle.options["com.docker.network.bridge.gateway_mode_ipv4"]) | .plugins[0].ipMasq = true'
	store podman-2.json $PODMAN_FILE '.options = {"com.docker.network.bridge.gateway_mode_ipv4": "routed"}'
	upgrade $PODMAN_FILE
	on_host a cat $FRONT | jq_true '.plugins[0] | .routedV6 and .routedV4 == null'
	on_host a cat $PODMAN_FILE | jq_true '.options.routes_published == "true"'
}

@test "a label and a mirror are left alone, and a file that is indented with tabs is migrated whole" {
	heddle a network create --label gateway_mode=routed labelled
	store podman-2.json $PODMAN_FILE '.options = {network: "front", gateway_mode: "routed"}'
	[[ -z $(prepare_upgrade 2>&1) ]]
	jq --tab . "$TOP_DIR/tests/stored/routed-1.conflist" | on_host a tee $FRONT >/dev/null
	upgrade $FRONT
	on_host a cat $FRONT | jq_true '.heddle.routesPublished and .plugins[0].routedV4'
}

@test "block-routed-except no longer exempts the network's own subnets, unless it names them" {
	local file=/etc/cni/net.d/zz-heddle-routed.conflist
	exemptions() { on_host a cat $file | jq -c '[.plugins[0].firewall.blockRoutedExcept[].cidr]'; }
	store block-routed-1.conflist $file .
	upgrade $file
	[[ $(exemptions) == '["10.200.0.0/24"]' ]]
	heddle a doctor

	store block-routed-1.conflist $file '.heddle.options["block-routed-except"] = "none" | del(.plugins[0].firewall.blockRoutedExcept[1])'
	upgrade $file
	[[ $(exemptions) == '[]' ]]

	heddle a network update -o block-routed-except=10.200.0.0/24,10.60.0.0/24 routed
	[[ -z $(prepare_upgrade 2>&1) && $(exemptions) == '["10.200.0.0/24","10.60.0.0/24"]' ]]
}
