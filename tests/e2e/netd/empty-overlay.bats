#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# An overlay's restrictions on a host that has its devices, but none of its containers
#
# covers: netd/plane/{bridge-isolation,container-ports}.c
#
#	lan ---- a, with the bridge networks' containers "plain" and "open" ---- b, with the overlay's container "db"

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

DB=(10.20.0.9 fd00:20::9)

# start_hosts OPTION…: a is always in the overlay "web", which gets these options
start_hosts() {
	host_start a b lan
	netd_configure a 'always-in = web'
	cluster_found a
	cluster_join b a
	settle a b
	heddle a network create --ipv6 --subnet 10.21.0.0/24 --subnet fd00:21::/64 plain
	heddle a network create --ipv6 --subnet 10.22.0.0/24 --subnet fd00:22::/64 -o isolate=false open
	container_attach a plain --network plain
	container_attach a open --network open
	heddle a network create --scope swarm --ipv6 --subnet 10.20.0.0/24 --subnet fd00:20::/64 "$@" web
	network_everywhere web a b
	container_attach b db --network web --ip "${DB[0]}" --ip6 "${DB[1]}"
	on_host lan ip route add 10.20.0.0/24 via "$(host_ip a)"
	on_host lan ip route add fd00:20::/64 via "$(host_ip6 a)"
	will_host_reach a "${DB[0]}"
	will_host_reach a "${DB[1]}"
}

count_at_db() { in_container b db nft -j list counter inet seen "$1" | jq '.nftables[1].counter.packets'; }
has_marker_arrived() {
	on_host a bash -c "echo >/dev/udp/$1/7001"
	(($(count_at_db marker) > 0))
}

# families_arriving COMMAND…: prints 4, 6, 46 or nothing for datagrams to db from the namespace that COMMAND enters.
# The sender pings its router first, so that they leave at once, and host a's own datagram follows them.
families_arriving() {
	local family=(4 6) i
	for i in 0 1; do
		in_container b db nft 'add table inet seen; delete table inet seen
			table inet seen { counter probe {}; counter marker {}
				chain input { type filter hook input priority 0; udp dport 7000 counter name probe drop; udp dport 7001 counter name marker drop; }; }'
		wait_for "$@" "${PING_ONCE[@]}" "$("$@" ip -j route get "${DB[i]}" | jq -r '.[0].gateway')" >/dev/null
		"$@" bash -c "echo >/dev/udp/${DB[i]}/7000"
		wait_for has_marker_arrived "${DB[i]}"
		(($(count_at_db probe) == 0)) || printf %s "${family[i]}"
	done
}

reaches_db() { [[ $(families_arriving "$@") == 46 ]]; }
misses_db() { [[ -z $(families_arriving "$@") ]]; }

overlay_bridge() { plugin_conf a web overlay .bridge | jq -r .; }
has_no_rules_for() { [[ $(on_host a nft list ruleset) != *"$1"* ]]; }

@test "isolated networks stay out, with or without netd, while the host and an isolate=false network get in" {
	local bridge
	start_hosts
	reaches_db in_container a open
	misses_db in_container a plain

	container_attach a last --network web
	netd_stop a
	heddle a detach last
	heddle a gc || :
	misses_db in_container a plain

	# Only a repair restores the bridge networks' rules, and only netd the overlay's.
	on_host a nft flush ruleset
	heddle a repair plain open
	netd_start a
	wait_for misses_db in_container a plain
	reaches_db in_container a open

	# A container that joins the overlay gets in.
	heddle a attach --network web plain
	will_reach a plain "${DB[0]}"
	heddle a detach --network web plain

	bridge=$(overlay_bridge)
	heddle b detach db
	wait_for heddle a network rm web
	wait_for has_no_rules_for "$bridge"
}

@test "an internal overlay stays closed when its last container leaves while netd is stopped" {
	start_hosts --internal
	container_attach a last --network web
	netd_stop a
	heddle a detach last
	misses_db on_host lan
	misses_db in_container a open

	netd_start a
	update_unwatched a --internal=false web
	wait_for reaches_db in_container a open
	misses_db in_container a plain
}

@test "the ingress list holds before the first container, after a flush, and follows updates" {
	start_hosts -o ip-masq=false --allow-ingress 192.0.2.1
	misses_db on_host lan

	update_unwatched a --allow-ingress "$(host_ip lan)" web
	[[ $(families_arriving on_host lan) == 4 ]]
	on_host a nft flush ruleset
	wait_for on_host a nft list set inet heddle allow_bridges
	[[ $(families_arriving on_host lan) == 4 ]]

	container_attach a first --network web
	heddle a check first
	heddle a detach first
	# The container has left the lists' tc filter, which cuts the host off until netd has restored them.
	on_host a nft flush ruleset
	will_host_reach a "${DB[0]}"
	[[ $(families_arriving on_host lan) == 4 ]]
	update_unwatched a --allow-ingress all web
	wait_for reaches_db on_host lan
}

@test "a hand-written config decides while its container runs, also after a restart of netd" {
	local filter n=0
	start_hosts
	for filter in 'del(.firewall)' '.firewall = {}'; do
		overlay_attach a web "own$((++n))" "$filter"
		container_reaches a plain "$(container_address a "own$n" 4)"
		netd_stop a
		netd_start a
		settle a b
		container_reaches a plain "$(container_address a "own$n" 4)"
		overlay_detach a web "own$n" "$filter"
		wait_for misses_db in_container a plain
	done
}

# netd writes the config after it has closed the bridge, so an engine or the watcher may still have the former one.
@test "an ADD or a repair with a config from before --internal leaves the bridge closed to the outside only" {
	local former='.firewall = {}' changes=$BATS_TEST_TMPDIR/changes result
	start_hosts --internal
	# The monitor would never report a set that appears while it starts.
	on_host a nft 'table inet marks { set before { type mark; }; set after { type mark; }; }'
	host_background a nft monitor elements >"$changes"
	has_seen_mark() {
		on_host a nft "add element inet marks $1 { $RANDOM }"
		grep -q "marks $1" "$changes"
	}
	wait_for has_seen_mark before
	overlay_attach a web late "$former"
	result=$output
	HEDDLE_PRUNE=' firewall ' cni_run REPAIR a web late "$former | .prevResult = $result"
	wait_for has_seen_mark after
	not grep -E 'delete element inet heddle (internal|shut_own) ' "$changes"
}

# bats test_tags=slow
@test "the plugin and netd of the previous release work beside this release's" {
	need_release
	start_hosts
	container_new a old
	PLUGINS=$OLD_BUILD/plugins cni_run ADD a web old
	container_reaches a old "${DB[0]}"
	misses_db in_container a plain
	PLUGINS=$OLD_BUILD/plugins cni_run DEL a web old
	wait_for misses_db in_container a plain

	netd_stop a
	NETD=$OLD_BUILD/netd netd_start a
	container_attach a new --network web
	will_reach a new "${DB[0]}"
	heddle a check new
	heddle a detach new
	misses_db in_container a plain
}
