#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# server - the package heddle on Debian 13 with Debian's Docker: the Compose guide as typed, then a server's ordinary accidents
#
#	make test-deb
#	DEBS=$PWD/build/dist tests/run -o -t 7200 tests/system/packages/server.bats	with packages that are there

# shellcheck disable=SC2034,SC2154 # the libraries read and set what is not here
bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/server
load ../docs/hosts

SERVER_STOPPED_SECONDS=30

setup_file() {
	[[ -n ${DEBS:-} ]] || { echo "it needs packages: make test-deb" >&2; return 1; }
	export SUITE=${SUITE:-trixie}
	debian_select
}

# The machine's /var and /etc are those of the clean Debian, whose packages have enabled Docker and containerd.
setup() {
	[[ $SUITE != bookworm ]] || skip "Debian 12 has no Compose 2"
	server_setup
	install -D -t "$SERVER_DISK/image/debs" "$DEBS"/heddle_*.deb
	cp -a "$MACHINE_ROOT/etc/systemd" "$SERVER_DISK/kept/etc/"
	cp -a "$MACHINE_ROOT"/var/lib/{dpkg,systemd} "$SERVER_DISK/kept/var/lib/"
	mkdir -p "$SERVER_DISK/kept/var/lib/apt/lists/partial"
	# The root has more engines than the guide's host.
	find "$SERVER_DISK/kept/etc/systemd/system" -path '*.wants/*' \( -name 'incus*' -o -name 'lxc*' -o -name 'podman*' -o -name 'netavark*' \) -delete
	server_boot
	HOSTS=(a)
}

teardown() { server_teardown; }

@test "after the Compose guide, a stack on heddle survives what one on Docker's bridge survives" {
	local accident
	on_machine a systemctl is-active docker.service
	on_machine a sh -c 'DEBIAN_FRONTEND=noninteractive apt-get -q -y install /debs/heddle_*.deb' 3>&-
	hosts_images docker
	hosts_type docs/start/compose.md

	server_start_stacks names
	for accident in stop stop_and_socket_activation restart crash crash_loop power_cut slow_boot; do
		echo "# $accident" >&3
		"accident_$accident"
	done
	server_use_live_restore
	for accident in live_restart live_stop live_crash power_cut; do
		echo "# $accident" >&3
		"accident_$accident"
	done
}
