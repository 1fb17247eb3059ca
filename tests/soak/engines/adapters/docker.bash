# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# docker - Docker's containers, on heddle's networks; see run-check

# Only for Docker: it may put an unpacked containerd first on PATH.
# shellcheck source=tests/lib/docker.bash
source "$ENGINE_TESTS_DIR/../../lib/docker.bash"

DOCKER_PLUGIN=/run/docker/plugins/heddle.sock
DOCKER_PLUGIN_BEHIND=/run/heddle/behind.sock # while pause-docker-driver is in its place
# shellcheck disable=SC2034 # for run-check
DNS_SERVER=127.0.0.11 # Docker's own resolver, in each container

docker_probe() { command -v dockerd >/dev/null || { echo "no dockerd: run tests/lib/bin/fetch docker-$HEDDLE_DOCKER"; return 1; }; }

docker_up() {
	netd_up
	daemon_start a driver /opt/cni/bin/heddle-docker
	wait_for socket_listens a "$DOCKER_PLUGIN"
	docker_daemon
	daemon_start a docker-names /opt/cni/bin/heddle-docker --watch
	docker a load --quiet --input "$STATE/bb.tar" >/dev/null
}

# docker_daemon [OPTION...]: with Docker's default directories
docker_daemon() { dockerd_start a --exec-root /run/docker "$@"; }

docker_down() {
	docker a network prune --force >/dev/null
	daemon_stop a docker-names
	dockerd_stop a
	daemon_stop a driver
	on_host a ip link delete docker0
}

# Docker creates single-host networks.  heddle creates multi-host ones, and registers them with each host's Docker.
docker_network_up() {
	local options=()
	[[ ${CHECK:-} != ipv6 ]] || options=(--opt ports=heddle)
	case $1 in
	bridge)
		docker a network create --driver heddle --ipv6 --subnet 10.70.0.0/24 \
			--subnet fd00:70::/64 "${options[@]}" lows >/dev/null
		;;
	overlay)
		network_up overlay
		wait_for docker_has a lows
		;;
	esac
}

docker_network_down() {
	case $1 in
	bridge) docker a network rm lows >/dev/null ;;
	overlay)
		network_down overlay
		wait_for not docker_has a lows
		;;
	esac
}

docker_network() {
	case $1 in
	macvlan)
		docker_has a wire ||
			docker a network create --driver macvlan --opt parent=uplink --subnet 198.51.100.0/24 \
				--ip-range 198.51.100.64/26 wire >/dev/null
		echo wire
		;;
	bridge | overlay) echo lows ;;
	*) echo "$1" ;;
	esac
}

docker_start() {
	local option options=()
	for option in "${@:3}"; do
		case $option in
		ip=*) options+=(--ip "${option#ip=}") ;;
		port=*) options+=(--publish "${option#port=}") ;;
		esac
	done
	docker a run --detach --name "$1" --network "$(docker_network "$2")" "${options[@]}" bb:latest >/dev/null
}

docker_pid() { docker a inspect --format '{{.State.Pid}}' "$1"; }

# Containers stop with dockerd.
docker_restart() {
	dockerd_stop a
	docker_daemon
	docker a start "$@" >/dev/null
}

docker_remove() {
	docker a rm --force "$1" >/dev/null
	wait_for docker_names_are_done
}

# The DNS server's address is removed shortly after the last container.
docker_names_are_done() {
	[[ -n $(docker a ps --quiet) || $(on_host a ip -brief address show dev lo) != *169.254.53.53* ]]
}

# ---- killed in mid-create ---------------------------------------------------------

# A stand-in listens on heddle-docker's socket; a dockerd that starts afterwards has no connection to the real one.  Its
# containers survive it, as those of other engines do.
docker_arm_pause() {
	dockerd_stop a
	on_host a mv "$DOCKER_PLUGIN" "$DOCKER_PLUGIN_BEHIND"
	daemon_start a pause "$ENGINE_TESTS_DIR/pause-docker-driver" "$DOCKER_PLUGIN" "$DOCKER_PLUGIN_BEHIND" "$STATE/pause"
	wait_for on_host a test -S "$DOCKER_PLUGIN"
	docker_daemon --live-restore
}

docker_end_pause() {
	[[ -n ${DAEMON_PIDS[a/pause]:-} ]] || return 0
	daemon_stop a pause
	on_host a mv "$DOCKER_PLUGIN_BEHIND" "$DOCKER_PLUGIN"
}

docker_start_slowly() {
	docker_start "$@" >/dev/null 2>&1 &
	# shellcheck disable=SC2034 # for run-check
	CREATOR=dockerd
}

# At startup dockerd rolls back what it was doing.  Its containerd has exited with it, but dockerd would treat a zombie that
# is not yet reaped as alive.
docker_recover() {
	on_host a rm -f /run/docker/containerd/containerd.pid
	docker_daemon --live-restore
	docker_remove "$1"
	wait_for docker_one_is_left
}

# The container that was there before.
docker_one_is_left() { [[ $(heddle a ps --quiet | wc -l) == 1 ]]; }
