# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# compose - Docker Compose on a host of lib/docker.bash, or on the socket COMPOSE_SOCKET

need_compose() { [[ -x $COMPOSE_BIN ]] || skip "no Compose: run tests/lib/bin/fetch podman-5"; }

# compose HOST PROJECT ARGUMENT…: of the file $BATS_TEST_TMPDIR/PROJECT.yaml
compose() {
	on_host "$1" env "DOCKER_HOST=unix://${COMPOSE_SOCKET:-/run/docker.sock}" DOCKER_CONFIG=/run/docker-config \
		"$COMPOSE_BIN" --progress quiet -p "$2" -f "$BATS_TEST_TMPDIR/$2.yaml" "${@:3}" 3>&- 4>&-
}

PODMAN_SOCKET=/run/podman.sock

# compose_serve_podman HOST: Podman's Docker-compatible API at PODMAN_SOCKET
compose_serve_podman() {
	host_background "$1" "$PODMAN5_PATH/podman" system service --time 0 "unix://$PODMAN_SOCKET" >/dev/null 2>&1
	disown
	wait_for on_host "$1" curl -sf -o /dev/null --unix-socket "$PODMAN_SOCKET" http://podman/_ping
}
