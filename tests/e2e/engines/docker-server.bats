#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A server's ordinary accidents on the host of the Compose guide: what comes back on Docker's bridge comes back on heddle, and a
# stopped Docker stays stopped.  tests/lib/server.bash has the accidents, and tests/system/packages/server.bats runs them with the package.
#
# covers: init/heddle-{docker*,repair.service} drivers/docker/{dead-holders,endpoint*,inspect-after-join,stale-endpoints,watch-events}.c host/base/paths.c
# covers: lib/docker/dockerd-{client,gate}.c tests/lib/server.bash

# shellcheck disable=SC2154 # tests/lib sets variables
load ../../lib/cluster
load ../../lib/server

# The files of the package heddle, where debian/rules puts them.
setup_file() {
	export IMAGE=$BATS_FILE_TMPDIR/image
	install_into "$IMAGE" CNIBINDIR=/usr/lib/heddle/cni MANIFEST= >/dev/null
	rm "$IMAGE"/usr/{sbin/netd,lib/systemd/system/heddle-netd.*,lib/udev/rules.d/*,lib/sysusers.d/*,lib*/netavark/heddle}
}

setup() {
	need_unpacked_docker
	[[ -x $COMPOSE_BIN ]] || skip "no Compose: run tests/lib/bin/fetch podman-5"
	server_setup
	cp -a "$IMAGE/." "$SERVER_DISK/image"
	machine_install_docker "$SERVER_DISK"
	mkdir -p "$SERVER_DISK/image/usr/libexec/docker/cli-plugins"
	ln -s "$COMPOSE_BIN" "$SERVER_DISK/image/usr/libexec/docker/cli-plugins/docker-compose"
	server_boot
	# As the packages do, Docker's first.
	on_machine a systemctl enable --quiet --now containerd.service docker.socket docker.service
	on_machine a systemctl enable --quiet --now heddle-repair.service heddle-docker.socket heddle-docker-sync.service
	server_start_stacks
}

teardown() { server_teardown; }

@test "a stopped Docker stays stopped, and the stacks come back when it is started, or activated by its socket" {
	accident_stop
	accident_stop_and_socket_activation
}

@test "the stacks come back after a restart and a crash of dockerd" {
	accident_restart
	accident_crash
}

@test "the stacks come back after a power cut" {
	accident_power_cut
}

@test "a container in a crash loop does not start a stopped Docker, and has its name and port once it stays up" {
	accident_crash_loop
}

@test "with live restore, the stacks outlive a restart and a stop, and containers that end meanwhile come back" {
	server_use_live_restore
	accident_live_restart
	accident_live_stop
}

@test "with live restore, containers that end in a crash of dockerd or in a power cut come back" {
	server_use_live_restore
	accident_live_crash
	accident_power_cut
}

@test "the drop-in of heddle-docker(8) lets a container take a port from a program of the host" {
	local start=(machine_docker a run --rm --detach --network direct --publish 22:80 --volume /srv/heddle:/www bb httpd -f -h /www)
	on_machine a systemd-run --quiet busybox httpd -f -p 22 -h /srv/bridge
	wait_for server_serves router "$SERVER_IP:22" bridge
	machine_docker a network create --driver heddle --opt ports=heddle direct
	fails_with HEDDLE_DOCKER_TAKE_PORTS=1 "${start[@]}"
	server_serves router "$SERVER_IP:22" bridge

	sed -n '/^# mkdir -p .*heddle-docker.service.d$/,/^# systemctl restart/{s/^# //; p}' "$TOP_DIR/man/heddle-docker.8.scd" | on_machine a sh -e
	"${start[@]}"
	wait_for server_serves router "$SERVER_IP:22" heddle
	server_assert_running app job web
}
