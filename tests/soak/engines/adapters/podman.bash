# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# podman - Podman's containers, on CNI; see run-check

podman_probe() { type -P podman >/dev/null || { echo "podman is not installed"; return 1; }; }

# Extra settings for a machine without systemd or CAP_SYS_RESOURCE.
podman_up() {
	heddle a install --engine podman --write >/dev/null
	cat >"$HOST_ETC/containers/containers.conf.d/60-machine.conf" <<-'END'
		[containers]
		default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
		[engine]
		runtime = "runc"
		cgroup_manager = "cgroupfs"
		events_logger = "file"
	END
	on_host a podman load --quiet --input "$STATE/bb.tar" >/dev/null
}

podman_down() {
	on_host a podman rm --all --force --time 0 >/dev/null
	on_host a ip link delete cni-podman0 2>/dev/null || :
	heddle a install --engine podman --undo >/dev/null
}

# podman_command NAME NETWORK [ip=ADDRESS] [port=PORTS]: sets $command
podman_command() {
	local option
	command=(podman run --quiet --detach --name "$1" --network "$(podman_network "$2")")
	for option in "${@:3}"; do
		case $option in
		ip=*) command+=(--ip "${option#ip=}") ;;
		port=*) command+=(--publish "${option#port=}") ;;
		esac
	done
	command+=(docker.io/library/bb:latest)
}

podman_network() { network_name "$1"; }

podman_start() {
	local command
	podman_command "$@"
	on_host a "${command[@]}" >/dev/null
}

podman_pid() { on_host a podman inspect --format '{{.State.Pid}}' "$1"; }
podman_remove() { on_host a podman rm --force --time 0 "$1" >/dev/null; }

# There is no daemon, so restart the containers.
podman_restart() { on_host a podman restart --time 0 "$@" >/dev/null; }

podman_start_slowly() {
	local command
	podman_command "$@"
	daemon_start a create "${command[@]}"
}

# Podman complains about the mounts of a container that never ran, and leaks its namespace until the next boot.
podman_recover() {
	podman_remove "$1" 2>/dev/null || podman_remove "$1"
	unmount_unused
}
