#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A server's ordinary accidents on the host of the Compose guide: what comes back on Docker's bridge comes back on heddle, and a
# stopped Docker stays stopped.  tests/lib/server.bash has the accidents, and tests/system/packages/server.bats runs them with the package.
# Docker is Debian 13's, except in one test.
#
# covers: init/heddle-{docker*,repair.service} drivers/docker/{dead-holders,endpoint*,inspect-after-join,stale-endpoints,watch-events}.c host/base/paths.c
# covers: lib/docker/dockerd-{client,gate}.c tests/lib/server.bash tests/lib/c/prober.c

# shellcheck disable=SC2154 # tests/lib sets variables

export HEDDLE_DOCKER=${HEDDLE_DOCKER:-26}

load ../../lib/cluster
load ../../lib/server

setup_file() {
	export IMAGE=$BATS_FILE_TMPDIR/image
	server_make_image "$IMAGE"
}

# start_server [internet | names]: see server_start_stacks
start_server() {
	need_unpacked_docker
	[[ -x $COMPOSE_BIN ]] || skip "no Compose: run tests/lib/bin/fetch podman-5"
	server_setup
	server_install_and_boot "$IMAGE"
	server_start_stacks "$@"
}

teardown() { server_teardown; }

# bats test_tags=slow
@test "a stopped Docker stays stopped, and the stacks come back when it is started, or activated by its socket" {
	start_server
	accident_stop
	accident_stop_and_socket_activation
}

# bats test_tags=slow
@test "the stacks come back after a restart and a crash of dockerd, and outside names resolve under the entry internet" {
	start_server internet
	accident_restart
	accident_crash
}

@test "the stacks come back after a power cut; allow-lists hold and names resolve while dockerd still starts another container" {
	start_server names
	accident_slow_boot
}

# bats test_tags=slow
@test "a container in a crash loop does not start a stopped Docker, and has its name and port once it stays up" {
	start_server
	accident_crash_loop
}

# bats test_tags=slow
@test "with live restore, the stacks outlive a restart and a stop, and containers that end meanwhile come back" {
	start_server internet
	server_use_live_restore
	accident_live_restart
	accident_live_stop
}

# bats test_tags=slow
@test "Docker 28 with live restore: containers that end in a crash of dockerd or in a power cut come back, and no forbidden packet arrives" {
	DOCKER_DIR=$ENGINES_DIR/docker-28 start_server names
	server_use_live_restore
	accident_live_crash
	accident_power_cut
}

# bats test_tags=slow
@test "the drop-in of heddle-docker(8) lets a container take a port from a program of the host" {
	local start=(machine_docker a run --rm --detach --network direct --publish 22:80 --volume /srv/heddle:/www bb httpd -f -h /www)
	start_server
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
