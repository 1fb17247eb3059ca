#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# `heddle network update` on cluster networks: gossip, merges, and nodes of other releases

# shellcheck disable=SC2154 # bats sets output

load ../../lib/cluster

setup() { netd_setup; }
teardown() { netd_teardown; }

settings() { heddle "$1" network inspect "$2" | jq -c '.[0] | .Labels + .Options | to_entries | sort_by(.key) | from_entries'; }
settings_are() { [[ $(settings "$1" "$2") == "$3" ]]; }
mtu_is() { [[ $(in_container "$1" "$2" ip -j link show eth0 | jq '.[0].mtu') == "$3" ]]; }
doctor_says() { [[ $(heddle "$1" doctor) == *"$2"* ]]; }
unplug() { on_underlay ip link set "$1-eth0" nomaster; }
plug() { on_underlay ip link set "$1-eth0" master u0; }

# pending_is HOST NETWORK "NODE REASON,…"
pending_is() {
	[[ $(netd_ask "$1" network.list | jq -r --arg name "$2" \
		'[.networks[] | select(.name == $name).pending[] | "\(.node) \(.reason)"] | sort | join(",")') == "$3" ]]
}

# update_refused HOST TEXT ARGUMENT…
update_refused() {
	run heddle "$1" network update "${@:3}"
	[[ $status -ne 0 && $output == *"$2"* ]] || fail "$output"
}

@test "an update reaches every node, survives a restart, and leaves with its network" {
	cluster_start a b
	heddle a network create --scope swarm --label old=1 web
	heddle a network create --scope global --subnet 10.71.0.0/24 each
	network_everywhere web a b
	network_everywhere each a b

	heddle b network update --dry-run --label new=1 web
	settings_are b web '{"old":"1"}'
	run heddle b network update --label new=1 --label-rm old -o mtu=1300 web
	[[ $status -eq 0 && $output == *'changed option mtu: unset -> 1300 (live)'* && $output != *'node a'* ]] || fail "$output"
	# The command has waited for a.
	settings_are a web '{"mtu":"1300","new":"1"}'
	container_attach a c1 --network web
	mtu_is a c1 1300
	run ! log_has a 'is written again'

	update_refused b 'the MTU 1500 does not fit network web' -o mtu=1500 web
	update_refused b 'the option encrypted' -o encrypted=true web
	update_refused b 'the nodes have divided them' --aux-address nas="$(address a c1 4)" web
	update_refused b 'the cluster allocates them' --ipv6 each
	update_refused b 'has room for 8192' --label big="$(printf '%9000s' x)" web

	heddle b network update --ip-range 10.71.0.128/25 each
	container_attach a c2 --network each
	[[ $(address a c2 4) == 10.71.0.128 ]]

	netd_kill a
	on_host a rm "$(conflist web)"
	netd_start a
	network_everywhere web a
	settings_are a web '{"mtu":"1300","new":"1"}'

	# A host that joins later gets the network and its change.
	host_start c
	cluster_join c a
	wait_for settings_are c web '{"mtu":"1300","new":"1"}'
	wait_for pending_is b web ''

	heddle a detach c1
	heddle b network rm web
	wait_for has_no_conflist a web
	heddle a network create --scope swarm web
	settings_are a web '{}'
}
