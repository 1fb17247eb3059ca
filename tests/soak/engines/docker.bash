# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# docker - Docker's containers, on heddle's networks; see cell

DOCKER_PLUGIN=/run/docker/plugins/heddle.sock
DOCKER_PLUGIN_BEHIND=/run/heddle/behind.sock # while another is in its place
# shellcheck disable=SC2034 # for cell
DNS_SERVER=127.0.0.11 # Docker's own resolver, in each container

docker() { on_host /usr/bin/docker "$@"; }

docker_probe() { command -v dockerd >/dev/null || { echo "dockerd is not installed"; return 1; }; }

docker_up() {
	netd_up
	daemon_start driver /opt/cni/bin/heddle-docker
	wait_until on_host test -S /run/docker/plugins/heddle.sock
	docker_daemon
	daemon_start docker-names /opt/cni/bin/heddle-docker --watch
	docker load --quiet --input "$STATE/bb.tar" >/dev/null
}

# docker_daemon [OPTION...]
docker_daemon() {
	on_host mkdir -p /run/docker
	daemon_start docker dockerd --storage-driver vfs "$@"
	wait_until docker info >/dev/null 2>&1 || { tail -n 20 "$STATE/docker.log" >&2; return 1; }
}

docker_down() {
	docker network prune --force >/dev/null
	daemon_kill docker-names
	daemon_kill docker
	daemon_kill driver
	on_host ip link delete docker0
}

# Docker creates single-host networks.  heddle creates multi-host ones, and registers them with each host's Docker.
docker_network_up() {
	local options=()
	[[ ${CHECK:-} != ipv6 ]] || options=(--opt ports=heddle)
	case $1 in
	bridge)
		docker network create --driver heddle --ipam-driver heddle --ipv6 --subnet 10.70.0.0/24 \
			--subnet fd00:70::/64 "${options[@]}" lows >/dev/null
		;;
	overlay)
		network_up overlay
		wait_until docker_has_lows
		;;
	esac
}

docker_has_lows() { docker network inspect lows >/dev/null 2>&1; }
docker_lacks_lows() { ! docker_has_lows; }

docker_network_down() {
	case $1 in
	bridge) docker network rm lows >/dev/null ;;
	overlay)
		network_down overlay
		wait_until docker_lacks_lows
		;;
	esac
}

docker_network() {
	case $1 in
	macvlan)
		docker network inspect wire >/dev/null 2>&1 ||
			docker network create --driver macvlan --opt parent=uplink --subnet 198.51.100.0/24 \
				--ip-range 198.51.100.64/26 wire >/dev/null
		echo wire
		;;
	bridge | overlay) echo "${DOCKER_NETWORK:-lows}" ;;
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
	docker run --detach --name "$1" --network "$(docker_network "$2")" "${options[@]}" bb:latest >/dev/null
}

docker_pid() { docker inspect --format '{{.State.Pid}}' "$1"; }

# Containers stop with dockerd.
docker_restart() {
	daemon_kill docker
	docker_daemon
	docker start "$@" >/dev/null
}

docker_remove() {
	docker rm --force "$1" >/dev/null
	wait_until docker_names_are_done
}

# The DNS server's address is removed shortly after the last container.
docker_names_are_done() {
	[[ -n $(docker ps --quiet) || $(on_host ip -brief address show dev lo) != *169.254.53.53* ]]
}

# ---- killed in mid-create ---------------------------------------------------------

# A stand-in listens on heddle-docker's socket; a dockerd that starts afterwards has no connection to the real one.  Its
# containers survive it, as those of other engines do.
docker_hold() {
	daemon_kill docker
	on_host mv "$DOCKER_PLUGIN" "$DOCKER_PLUGIN_BEHIND"
	daemon_start hold "$ENGINE_TESTS_DIR/hold-docker" "$DOCKER_PLUGIN" "$DOCKER_PLUGIN_BEHIND" "$STATE/hold"
	wait_until on_host test -S "$DOCKER_PLUGIN"
	docker_daemon --live-restore
}

docker_release() {
	[[ -e $STATE/hold.pid ]] || return 0
	daemon_is_gone hold || daemon_kill hold
	rm "$STATE/hold.pid"
	on_host mv "$DOCKER_PLUGIN_BEHIND" "$DOCKER_PLUGIN"
}

docker_start_slowly() {
	docker_start "$@" >/dev/null 2>&1 &
	cp "$STATE/docker.pid" "$STATE/create.pid"
}

# At startup dockerd rolls back what it was doing.  Its containerd has exited with it, and nothing here reaps orphans, so it would
# treat the zombie as alive.
docker_recover() {
	on_host rm -f /run/docker/containerd/containerd.pid
	docker_daemon --live-restore
	docker_remove "$1"
	wait_until docker_one_is_left
}

# The container that was there before.
docker_one_is_left() { [[ $(heddle ps --quiet | wc -l) == 1 ]]; }
