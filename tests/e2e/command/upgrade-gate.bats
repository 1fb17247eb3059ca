#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# upgrade-gate - the installers name the containers of 3.0.0 that this release cannot take over, and no others
#
# The records are edited to be those of 3.0.0.  tests/system/upgrade/gates.bats has that release, with Docker.
#
# covers: init/prepare-upgrade

# shellcheck disable=SC2016,SC2154 # for inner shells and jq; variables of capture
load ../../lib/cluster

setup() {
	hosts_setup
	host_start a
	heddle a network create --subnet 10.60.0.0/24 web
}
teardown() { hosts_teardown; }

gate() { on_host a "$TOP_DIR/init/prepare-upgrade" "$HEDDLE" /run/no-units; }

# names LIST…: the gate refuses, with these lists of containers
names() {
	capture gate
	[[ $status -eq 1 && $(sed -n 's/^heddle: Running: //p' <<<"$errout") == "$(printf '%s\n' "$@")" ]] || fail "the gate should name $*"
}

age_records() { on_host a sh -ec 'sed -i "s/,\"unmarkedPorts\":true//" /run/cni/heddle.attached/*'; }

# write_network NAME NUMBER KEYS: a jq object that is added to the firewall's entry
write_network() {
	jq -n --arg name "$1" --arg n "$2" '{cniVersion: "1.0.0", name: $name, plugins: [
		{type: "bridge", bridge: "\($name)0", isDefaultGateway: true, ipam: {type: "host-local", subnet: "10.74.\($n).0/24"}},
		{type: "portmap", capabilities: {portMappings: true}},
		{type: "firewall"} + '"$3]}" | on_host a tee "/etc/cni/net.d/$1.conflist" >/dev/null
}

# edit_result NETWORK-CONTAINER JQ-ARGUMENT…
edit_result() {
	local path=/var/lib/cni/results/$1-eth0 text
	text=$(on_host a cat "$path" | jq -c "${@:2}")
	on_host a tee "$path" <<<"$text" >/dev/null
}

@test "a firewall entry without the key unpublished is refused until the file has it, or the container has restarted" {
	write_network stock 1 '{}'
	write_network listed 2 '{egress: [{cidr: "203.0.113.0/24"}]}'
	write_network open 3 '{unpublished: "open"}'
	write_network inner 4 '{internal: true}'
	for network in web stock listed open inner; do container_attach a "on-$network" --network $network; done
	age_records
	container_attach a later-on-web --network stock
	names 'on-listed on-stock'
	[[ $errout == *'Add the key'*'otherwise "open"'* ]]

	# A repair would not follow this file.
	write_network stock 1 '{unpublished: "open", backend: "nftables"}'
	names 'on-listed on-stock'
	write_network stock 1 '{unpublished: "open"}'
	names on-listed
	# Without a file, the config of the ADD counts.
	on_host a mv /etc/cni/net.d/{listed,open}.conflist /run
	names on-listed
	on_host a mv /run/{listed,open}.conflist /etc/cni/net.d
	heddle a detach on-listed
	heddle a attach --network listed on-listed
	gate
}

@test "a port that obeys the input rules is refused unless it has listRestricts, also with a restored record" {
	load_sample() {
		edit_result "web-$1" --slurpfile stored "$TOP_DIR/tests/stored/input-rules-$2.json" '.capabilityArgs = $stored[0].capabilityArgs'
	}
	for n in 1 2 3; do container_attach a c$n --network web; done
	container_attach a plain --network web -p 8090:80
	on_host a sh -ec 'rm "$(grep -l "\"c2\"" /run/cni/heddle.attached/*)"; nft flush ruleset'
	heddle a repair
	on_host a sh -ec 'grep "\"c2\".*\"restored\"" /run/cni/heddle.attached/*'
	age_records
	gate
	for n in 1 2 3; do load_sample c$n $n; done
	names 'c1 c2'
	edit_result web-c1 '.heddle.name = "shop"'
	names 'c2 shop'
}

@test "an endpoint on docker_gwbridge is refused only if the device has another name" {
	# load_sample CONTAINER SAMPLE
	load_sample() {
		jq -e ".$2" "$TOP_DIR/tests/stored/docker-endpoints-2.json" | on_host a tee "/run/heddle/docker/$1" >/dev/null
	}
	heddle a network create --internal inner
	for name in gwbridge reserved plain; do container_attach a $name --network web; done
	container_attach a closed --network inner
	age_records
	on_host a mkdir -p /run/heddle/docker
	for name in gwbridge reserved plain; do load_sample $name $name; done
	load_sample closed internal
	names gwbridge
	on_host a ip link add docker_gwbridge type bridge
	gate
}
