#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# `heddle network update` on cluster networks: gossip, merges, and nodes of other releases
#
# covers: host/update/cluster-update.* netd/model/{change-history,network-change,network-def}.*
# covers: lib/network/feature-bits.h
# covers: netd/networks/{change-reports,network-changes,update-method}.c netd/cluster/member-features.*

# shellcheck disable=SC2154 # bats sets output

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

settings() { heddle "$1" network inspect "$2" | jq -c '.[0] | .Labels + .Options | to_entries | sort_by(.key) | from_entries'; }
settings_are() { [[ $(settings "$1" "$2") == "$3" ]]; }
# devices_have_mtu HOST MTU: its bridge, VXLAN device and veths
devices_have_mtu() { [[ $(on_host "$1" ip -j link show | jq -c '[.[] | select(.ifname | test("^h[bv]")) | .mtu] | unique') == "[$2]" ]]; }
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

@test "an update is validated, reaches every node, and survives a restart" {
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
	[[ $(netd_log a) != *'is written again'* ]]

	update_refused b 'the MTU 1500 does not fit network web' -o mtu=1500 web
	update_refused b 'the option encrypted' -o encrypted=true web
	update_refused b 'the nodes have divided them' --aux-address nas="$(container_address a c1 4)" web
	update_refused b 'the cluster allocates them' --ipv6 each
	update_refused b 'has room for 8192' --label big="$(printf '%9000s' x)" web

	heddle b network update --ip-range 10.71.0.128/25 each
	container_attach a c2 --network each
	[[ $(container_address a c2 4) == 10.71.0.128 ]]

	netd_kill a
	on_host a rm "$(conflist_path web)"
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

@test "running containers follow, and a node counts as updated only when they have" {
	cluster_start a b
	gateway_answers a b
	heddle a network create --scope swarm web
	network_everywhere web a b
	container_attach a c1 --network web
	container_attach b c2 --network web
	will_reach b c2 10.99.0.254

	# Without the watcher
	fails_with 'node b has not applied them' heddle a network update --allow-egress 192.0.2.1 web
	netd_ask a network.update '{"name": "web", "before": {"options": {"allow-egress": "192.0.2.1"}}, "after": {"options": {"mtu": "1400"}}}'
	wait_for pending_is a web 'a unrepaired,b unrepaired'
	[[ $(finding a 'node b has not applied them to its running containers') == 'On b: heddle repair' ]]
	heddle b repair
	mtu_is b c2 1400
	wait_for pending_is a web 'a unrepaired'

	repair_watch b
	run heddle a network update --json --internal -o mtu=1300 -o egress_rate=10mbit web
	[[ $status -eq 0 ]] || fail "$output"
	wait_for pending_is a web ''
	mtu_is a c1 1300
	mtu_is b c2 1300
	wait_for devices_have_mtu a 1300
	wait_for devices_have_mtu b 1300
	on_host b tc qdisc show | grep -q 'tbf .* rate 10Mbit'
	container_misses b c2 10.99.0.254
	container_reaches b c2 "$(container_address a c1 4)"

	heddle a network update --internal=false --opt-rm mtu --opt-rm egress_rate -o fastpath=true web
	wait_for pending_is a web ''
	mtu_is b c2 1450
	wait_for devices_have_mtu b 1450
	container_reaches b c2 10.99.0.254
	[[ $(on_host b tc qdisc show) != *tbf* ]]
	[[ $(on_host b jq .plugins[0].firewall.fastpath "$(conflist_path web)") == true ]]
	update_refused a "force is a setting of each node's netd.conf" -o fastpath=force web
}

@test "updates on both sides of a partition merge across a restart, and a failed merge is reported" {
	local host big
	cluster_start a b
	heddle a network create --scope swarm --label old=1 web
	heddle a network create --scope swarm full
	network_everywhere web a b
	network_everywhere full a b
	big=$(printf '%5000s' x)

	unplug b
	run heddle a network update --label a=1 -o mtu=1300 web
	[[ $status -eq 0 && $output == *'not in force everywhere: node b '* ]] || fail "$output"
	wait_for sees a b dead
	wait_for sees b a dead
	doctor_says a 'settings of network web are not in force everywhere: node b is unreachable'
	[[ $(heddle a cluster status) == *'node b is unreachable'* ]]
	heddle b network update --label-rm old -o relay=off web
	for host in a b; do
		heddle "$host" network update --label "$host=$big" full
		netd_kill "$host"
		netd_start "$host"
	done
	plug b

	for host in a b; do
		wait_for settings_are "$host" web '{"a":"1","mtu":"1300","relay":"off"}'
		wait_for doctor_says "$host" 'could not merge its update of network full'
	done
	wait_for pending_is a web ''
	heddle a network update --label-rm a --label-rm b full
	[[ $(heddle a doctor) != *'could not merge'* ]]
}

# Prints the path of a netd that does not know the option egress_rate.
netd_without_option() {
	sed 's/\x00egress_rate\x00/\x00egress_ratx\x00/' "$NETD" >"$BATS_TEST_TMPDIR/netd"
	chmod +x "$BATS_TEST_TMPDIR/netd"
	echo "$BATS_TEST_TMPDIR/netd"
}

@test "a node keeps the subnet and VNI of a network whose options it does not know, and serves no new containers" {
	cluster_start a b
	netd_stop b
	NETD=$(netd_without_option) netd_start b
	heddle a network create --scope swarm --subnet 10.70.0.0/24 -o vni=777 -o egress_rate=1mbit later
	heddle a network create --scope swarm web
	wait_for pending_is a later 'b unsupported'
	has_no_conflist b later
	doctor_says a 'node b runs a release of heddle that does not support them'
	doctor_says b 'network later has settings of a newer release'
	netd_refused b network.create '{"name": "x", "driver": "overlay", "subnets": [{"subnet": "10.70.0.0/25"}]}' 'Pool overlaps'
	netd_refused b network.create '{"name": "x", "driver": "overlay", "options": {"vni": "777"}}' 'is used by network later'

	# It keeps the last settings that it understood, also after a restart.
	heddle a network update -o mtu=1300 web
	wait_for pending_is a web ''
	fails_with 'does not support them' heddle a network update -o mtu=1400 -o egress_rate=1mbit web
	wait_for pending_is a web 'b unsupported'
	netd_kill b
	NETD=$BATS_TEST_TMPDIR/netd netd_start b
	settings_are b web '{"mtu":"1300"}'
	container_new b c1
	run heddle b attach --network web c1
	[[ $status -ne 0 && $output == *'upgrade heddle here'* ]] || fail "$output"

	heddle a network update --opt-rm egress_rate later
	wait_for has_conflist b later
	heddle b attach --network later c1
}

# Prints the path of a netd that announces the release 3.0.0.
too_old_netd() {
	local version
	version=$("$NETD" --version | cut -d' ' -f2)
	sed "s/$version\x00/3.0.0${version:5}\x00/" "$NETD" >"$BATS_TEST_TMPDIR/netd"
	chmod +x "$BATS_TEST_TMPDIR/netd"
	echo "$BATS_TEST_TMPDIR/netd"
}

too_old_nodes_are() { [[ $(netd_ask "$1" node.list | jq -r '[.nodes[] | select(.too_old).name] | join(",")') == "$2" ]]; }

@test "beside a node that is too old, updates apply and name it, and nothing is created until its upgrade" {
	local named='may not be in force on node b, which runs a release of heddle before 3.1.0'
	cluster_start a b
	heddle a network create --scope swarm web
	heddle a network create --scope swarm spare
	heddle a service create --network web -p 8080:80 api
	network_everywhere web a b
	container_attach a c1 --network web
	container_attach b c2 --network web
	netd_stop b
	NETD=$(too_old_netd) netd_start b
	wait_for too_old_nodes_are a b
	will_reach b c2 "$(container_address a c1 4)"

	run heddle a doctor
	[[ $status -eq 1 && $output == *'node b runs a release of heddle before 3.1.0'* ]] || fail "$output"
	fails_with 'needs a newer release of heddle on node b' heddle a network create --scope swarm --internal other
	fails_with 'needs a newer release of heddle on node b' heddle a service create --network web other

	run heddle a network update -o mtu=1300 web
	[[ $status -eq 1 && $output == *"network web $named"* ]] || fail "$output"
	mtu_is a c1 1300
	wait_for settings_are b web '{"mtu":"1300"}'
	run heddle a service update --publish-rm 80 api
	[[ $status -eq 1 && $output == *"service api $named"* ]] || fail "$output"
	[[ $(netd_ask a service.list | jq -c '.services[0].ports') == '[]' ]]
	heddle a service rm api
	heddle a network rm spare

	netd_stop b
	netd_start b
	wait_for too_old_nodes_are a ''
	repair_watch b
	heddle a network update -o mtu=1400 web
	heddle a service create --network web other
	[[ $(heddle a doctor) != *'before 3.1.0'* ]]
}

@test "a node that is too old counts while it is off, until it is forgotten or has left" {
	cluster_start a
	host_start b
	host_start c
	NETD=$(too_old_netd) cluster_join b a
	NETD=$BATS_TEST_TMPDIR/netd cluster_join c a
	settle a b c
	fails_with 'on nodes b, c' heddle a network create --scope swarm web
	heddle c cluster leave
	wait_for too_old_nodes_are a b
	host_off b
	wait_for sees a b dead
	fails_with 'on node b: upgrade heddle there' heddle a network create --scope swarm web
	heddle a node forget --force b
	heddle a network create --scope swarm web
}

@test "quick updates are not taken for a program that undoes repairs, and a removed network leaves no record" {
	has_record() { on_host a ls /run/cni/heddle.applied | grep -q -- '-web$'; }
	cluster_start a b
	repair_watch a
	heddle b network create --scope swarm web
	network_everywhere web a
	container_attach a c1 --network web
	for mtu in 1300 1400 1300 1400 1300 1400 1300 1400 1300 1400; do
		heddle b network update -o mtu=$mtu web
		wait_for mtu_is a c1 $mtu
	done
	not grep 'undoes them' "$BATS_TEST_TMPDIR/repair-a"

	has_record
	heddle a detach c1
	heddle a network rm web
	wait_for not has_record
}
