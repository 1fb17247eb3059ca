#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# pages.bats - every command of the pages, typed in order on fresh hosts, prints what its page says
#
#	make test-docs			on Debian 12 and 13
#	make test-docs SUITE=trixie	on Debian 13
#
# start.bats has the starting guides; here two of them only prepare the hosts for another page.
# typist.py tells how a page marks the result of a block, and a block that cannot be typed.

# shellcheck disable=SC2030,SC2031,SC2034 # bats runs each test in a subshell; hosts.bash reads HOSTS
bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/systemd
load ../../lib/nat
load hosts

setup_file() { hosts_root; }
setup() {
	machine_needs
	hosts_setup
	HOSTS=()
}
teardown() { hosts_down; }

@test "nftables.md" {
	hosts_up a
	hosts_type docs/nftables.md
}

@test "troubleshooting.md" {
	hosts_up a
	hosts_type docs/troubleshooting.md
}

@test "lan.md" {
	hosts_up a
	on_machine a sh -c 'ip link add probe0 link eth0 type macvlan && ip link delete probe0' || skip "this kernel has no macvlan"
	hosts_type docs/lan.md
}

@test "internals/kernel.md" {
	hosts_up a
	hosts_cluster
	hosts_type docs/internals/kernel.md
}

@test "upstream.md" {
	hosts_up a
	hosts_type docs/upstream.md
}

@test "allow-lists.md" {
	hosts_up a
	hosts_type docs/allow-lists.md
}

@test "from-git.md" {
	hosts_up a
	hosts_type docs/from-git.md
}

@test "networks.md" {
	hosts_up a
	hosts_services
	hosts_docker
	hosts_podman
	TYPIST_HAS=engines hosts_type docs/networks.md
}

@test "names.md" {
	hosts_up a
	hosts_podman
	hosts_type docs/names.md
}

@test "podman.md" {
	hosts_up a
	hosts_services
	hosts_images podman
	hosts_cluster
	hosts_type docs/podman.md
}

# rootless.bats types the user's commands.
@test "rootless.md" {
	hosts_up a
	hosts_type docs/rootless.md
}

@test "start/compose.md and docker.md" {
	hosts_up a
	hosts_services
	hosts_docker
	if [[ $SUITE != bookworm ]]; then # which has no Compose 2
		hosts_images podman          # podman-compose
		hosts_type docs/start/compose.md
		local TYPIST_DIR=/srv/shop
	fi
	assert_journal a "$COMPOSE_GUIDE_UPDATE_LINE"
	hosts_cluster
	hosts_type docs/docker.md
}

@test "start/cluster.md and cluster.md" {
	WITH_PROGRAM=$(command -v wireguard-go)
	hosts_up first second third
	hosts_services
	hosts_docker
	hosts_type docs/start/cluster.md -s '2. Create the cluster' -s '3. Create a network and use it' -s '4. Copy the cluster key'
	hosts_type docs/cluster.md
	hosts_type docs/start/cluster.md -s 'Go back'
}

@test "services.md" {
	hosts_up a b
	hosts_cluster
	hosts_podman
	hosts_type docs/services.md
}

@test "nat.md" {
	WITH_PROGRAM=$(command -v wireguard-go)
	hosts_homes first home office
	hosts_podman
	hosts_type docs/nat.md
}
