#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A removed network leaves nothing, for each driver, scope and way of removal
#
# Each host first gets networks that stay, with a container, so that its census has what all networks share, and shows any harm to it.
#
# covers: host/networks/{leftovers,podman-mirror}.* host/gc/{network-remove,stale-host-state}.*

# shellcheck disable=SC2154 # the libraries set them

load ../../lib/cluster
load ../../lib/engine
load ../../lib/census

LIST=allow-egress=git.example
BRIDGES=(plain listed named)

setup() { hosts_setup; }
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

# resident HOST NETWORK…: a container that stays on each
resident() {
	local network
	for network in "${@:2}"; do
		wait_for watcher_has_record "$1" "$network"
		container_attach "$1" "on-$network" --network "$network"
	done
}

# watch_with_residents HOST…: heddle-repair, and bridge and macvlan networks that stay
watch_with_residents() {
	local host last=250
	repair_watch "$@"
	for host; do
		heddle "$host" network create --ipv6 -o "$LIST" stays
		heddle "$host" network create stays-plain
		heddle "$host" network create -d macvlan -o parent=eth0 -o "host-access=10.97.0.$((last++))" --subnet 10.97.0.0/24 stays-lan
		resident "$host" stays stays-plain stays-lan
	done
}

# create_bridges COMMAND…: create the networks BRIDGES by COMMAND
create_bridges() {
	"$@" --ipv6 --subnet fd00:98::/64 plain
	"$@" -o "$LIST" listed
	"$@" -o "$LIST" -o com.docker.network.bridge.name=named0 named
}

# create_lan: the macvlan network lan
create_lan() { heddle a network create -d macvlan -o parent=eth0 -o host-access=10.98.0.250 --subnet 10.98.0.0/24 lan; }

# create_proxied PREFIX NAME: a network with icc-except
create_proxied() { heddle a network create --subnet "$1.0/24" --ip-range "$1.128/25" -o icc=false -o "icc-except=$1.2" "$2"; }

@test "local networks leave nothing after network rm, after network prune, and after gc if their files were deleted" {
	host_start a
	watch_with_residents a
	create_proxied 10.96.1 stays-proxied
	resident a stays-proxied
	census_take a
	for way in "rm ${BRIDGES[*]} lan" 'prune --force'; do
		create_bridges heddle a network create
		create_lan
		join_and_leave a "${BRIDGES[@]}" lan
		# shellcheck disable=SC2086 # words
		heddle a network $way
		census_is_restored a
	done

	heddle a network create -o "$LIST" listed
	create_proxied 10.96.2 proxied
	create_lan
	join_and_leave a listed proxied lan
	on_host a rm "$(conflist_path listed)" "$(conflist_path proxied)" "$(conflist_path lan)"
	heddle a gc
	census_is_restored a
}

create_cluster_networks() {
	create_bridges heddle a network create --scope global
	heddle a network create --scope global -d macvlan -o parent=eth0 --subnet 10.98.0.0/24 lan
	heddle a network create -d overlay -o "$LIST" spanning
}

@test "global and overlay networks leave nothing on any node after network rm" {
	cluster_start a b
	watch_with_residents a b
	heddle a network create -d overlay -o "$LIST" stays-overlay
	resident a stays-overlay
	resident b stays-overlay
	settle a b
	census_take a b
	create_cluster_networks
	join_and_leave a "${BRIDGES[@]}" lan spanning
	join_and_leave b "${BRIDGES[@]}" lan spanning
	heddle a network rm "${BRIDGES[@]}" lan spanning
	census_is_restored a b
}

@test "global and overlay networks leave nothing on a node that leaves the cluster" {
	cluster_start a b
	watch_with_residents b
	heddle a network create -d overlay -o "$LIST" first
	join_and_leave b first
	heddle b cluster leave
	wait_for not watcher_has_record b first
	census_take b
	cluster_join b a
	create_cluster_networks
	join_and_leave b "${BRIDGES[@]}" lan spanning
	heddle b cluster leave
	census_is_restored b
}

# engine_leaves_nothing ENGINE IS_KNOWN: with network rm and with prune.  IS_KNOWN HOST NETWORK succeeds once heddle has seen it.
engine_leaves_nothing() {
	local way network
	"$1" a network create -d heddle -o "$LIST" stays-engine
	"$1" a run --detach --network stays-engine bb
	wait_for watcher_has_record a stays-engine
	wait_for "$2" a stays-engine
	census_take a
	for way in "rm ${BRIDGES[*]}" 'prune --force --filter label!=heddle.network'; do
		create_bridges "$1" a network create -d heddle
		for network in "${BRIDGES[@]}"; do
			wait_for "$2" a "$network"
			"$1" a run --rm --network "$network" bb true
		done
		# shellcheck disable=SC2086 # words
		"$1" a network $way
		census_is_restored a
	done
}

# bats test_tags=slow
@test "Docker's networks leave nothing after docker network rm and prune" {
	need_dockerd
	host_start a
	docker_host a
	watch_with_residents a
	engine_leaves_nothing docker watcher_has_record
}

# bats test_tags=slow
@test "Podman's networks leave nothing after podman network rm and prune" {
	need_podman5
	PATH=$PODMAN5_PATH:$PATH
	host_start a
	podman5_host a
	podman5_install_driver a
	watch_with_residents a
	engine_leaves_nothing podman5 watcher_has_podman_copy
}
