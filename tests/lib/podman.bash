# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2153,SC2154 # host.bash and bats set them
#
# podman - a real Podman on the hosts of host.bash
#
# engine.bash includes this file.  A test without Docker loads it alone, and so keeps Docker's programs off its PATH.

# ---- the machine's Podman: version 4 with CNI, or version 5 with heddle's driver ------

PODMAN_STORAGE=(--root /var/lib/podman --runroot /run/runroot)

need_podman() { type -P podman >/dev/null || skip "podman is not installed"; }

# podman_prepare HOST: give the host a private Podman configuration and state
podman_prepare() {
	on_host "$1" mount -t tmpfs tmpfs /dev/shm
	on_host "$1" mkdir -p /run/lock /run/rootfs/bin
	on_host "$1" cp /bin/busybox /run/rootfs/bin/
	on_host "$1" ln -s busybox /run/rootfs/bin/sh
	podman_has_cni || podman_driver "$1"
	podman_settings | on_host "$1" tee /run/containers.conf >/dev/null
}

podman_has_cni() { [[ $(command podman --version) == *' 4.'* ]]; }

# Podman 5 runs where cgroups have no controllers, such as another Debian's root file system; crun works without them.
podman_settings() {
	local network containers='' runtime=runc
	network="network_backend = \"cni\"
		cni_plugin_dirs = [\"$PLUGINS\"]
		network_config_dir = \"/etc/cni/net.d\""
	podman_has_cni || network='netavark_plugin_dirs = ["/run/lib/netavark"]' containers='cgroups = "disabled"' runtime=crun
	cat <<-END
		[network]
		$network
		[containers]
		$containers
		default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
		[engine]
		runtime = "$runtime"
		cgroup_manager = "cgroupfs"
		events_logger = "file"
	END
}

# podman_driver HOST: set up the Podman 5 driver, which finds the plugins by its own path; networks are private to the host
podman_driver() {
	on_host "$1" mkdir -p /run/lib/netavark /run/lib/heddle /etc/containers/networks
	on_host "$1" cp "${PLUGINS%/*}/netavark/heddle" /run/lib/netavark/
	on_host "$1" ln -s "$PLUGINS" /run/lib/heddle/plugins
	on_host "$1" mount -t tmpfs tmpfs /etc/containers/networks
}

# podman_joins HOST NETWORK: Podman 5 needs its own name for the network
podman_joins() { podman_has_cni || podman "$1" network create --driver heddle -o "network=$2" "$2" >/dev/null; }

# podman HOST ARGUMENT…
podman() { on_host "$1" env CONTAINERS_CONF=/run/containers.conf podman "${PODMAN_STORAGE[@]}" --tmpdir /run/libpod "${@:2}"; }

# podman_run HOST NETWORK NAME [OPTION…]: a container that sleeps, without an image
podman_run() {
	podman "$1" run -d --cap-add NET_RAW --name "$3" --hostname "$3" --network "$2" "${@:4}" \
		--rootfs /run/rootfs /bin/sh -c 'busybox sleep 1800'
}

# in_podman HOST NAME COMMAND…: this machine's command in the container's network
in_podman() { nsenter --target "$(podman "$1" inspect -f '{{.State.Pid}}' "$2")" --net -- "${@:3}"; }

# ---- Podman 5, with netavark, aardvark-dns and heddle's driver -----------------------
#
# Podman is the one that tests/lib/bin/fetch has unpacked.  Its state is in the host's own /run and /var/lib, and its
# networks are in the host's own /etc/containers/networks.  The host gets a private /etc, so a test may write resolv.conf.
# `podman` in $PODMAN5_PATH is the same Podman, for programs that run it, such as heddle and Compose.
# With HEDDLE_PODMAN=6, all of this is Podman 6, and PODMAN_MAJOR says so.  That is for root: rootless Podman 6 needs pasta,
# and runs in `make test-engines SUITE=experimental`.

PODMAN5_PATH=/run/podman5/bin
PODMAN5_HOSTS=()

need_podman5() {
	[[ -e $PODMAN5_DIR/complete ]] || skip "no Podman $PODMAN_MAJOR: run tests/lib/bin/fetch podman-$PODMAN_MAJOR"
	[[ -n $(ls /sys/fs/cgroup) ]] || skip "machine: no cgroups in /sys/fs/cgroup"
}

# podman5 HOST ARGUMENT…
podman5() { on_host "$1" "$PODMAN5_PATH/podman" "${@:2}" 3>&- 4>&-; }

# podman6_mount_cgroups HOST: Podman 6 refuses cgroups v1
podman6_mount_cgroups() {
	[[ $(on_host "$1" stat -f -c %T /sys/fs/cgroup) == cgroup2fs ]] || on_host "$1" mount -t cgroup2 cgroup2 /sys/fs/cgroup
}

# podman5_mount HOST: a private /etc and /dev/shm, and /sys of its own network with the machine's cgroups
podman5_mount() {
	host_mount_etc "$1"
	host_mount_sys "$1"
	((PODMAN_MAJOR < 6)) || podman6_mount_cgroups "$1"
	on_host "$1" sh -ec '
		mkdir -p /run/podman5/bin
		mkdir -p /etc/containers
		mount -t tmpfs tmpfs /etc/containers
		mkdir /etc/containers/networks
		echo "nameserver 127.0.0.1" >/run/podman5/resolv.conf
		[ ! -L /etc/resolv.conf ] || { rm /etc/resolv.conf; touch /etc/resolv.conf; }
		mount --bind /run/podman5/resolv.conf /etc/resolv.conf
		mount -t tmpfs tmpfs /dev/shm'
}

podman5_configure() {
	on_host "$1" tee /etc/containers/policy.json >/dev/null <<<'{"default": [{"type": "insecureAcceptAnything"}]}'
	on_host "$1" tee /etc/containers/containers.conf >/dev/null <<-END
		[containers]
		default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
		# Another Debian's root has no pids controller if the machine uses cgroups v1.
		pids_limit = 0
		[network]
		network_backend = "netavark"
		network_config_dir = "/etc/containers/networks"
		netavark_plugin_dirs = ["${PLUGINS%/*}/netavark"]
		[engine]
		runtime = "runc"
		cgroup_manager = "cgroupfs"
		events_logger = "file"
		lock_type = "file"
		helper_binaries_dir = ["$PODMAN5_DIR/bin", "$PODMAN5_DIR/lib/podman", "$PODMAN5_DIR/debian/usr/lib/podman"]
		conmon_path = ["$PODMAN5_DIR/bin/conmon"]
		[engine.runtimes]
		runc = ["$PODMAN5_DIR/bin/runc"]
	END
	on_host "$1" tee "$PODMAN5_PATH/podman" >/dev/null <<-END
		#!/bin/sh
		export CONTAINERS_CONF=/etc/containers/containers.conf PODMAN_IGNORE_CGROUPSV1_WARNING=1 CNI_PATH='$PLUGINS' PATH=$PODMAN5_PATH:\$PATH
		exec '$PODMAN5_DIR/bin/podman' --root /var/lib/containers/storage --runroot /run/containers/storage --storage-driver vfs "\$@"
	END
	on_host "$1" chmod +x "$PODMAN5_PATH/podman"
}

# podman5_host HOST: with the image bb, a static busybox that sleeps.  The host's resolv.conf names 127.0.0.1.
podman5_host() {
	podman5_mount "$1"
	podman5_configure "$1"
	PODMAN5_HOSTS+=("$1")
	busybox_import podman5 "$1" import --quiet
}

# podman5_install_driver HOST: heddle gives Podman its networks only if the driver is in one of its usual places
podman5_install_driver() {
	on_host "$1" sh -ec "mount -t tmpfs tmpfs /usr/local/lib; ln -s '${PLUGINS%/*}/netavark' /usr/local/lib/netavark"
}

# podman5_rootless_settings PODMAN-DIRECTORY DRIVER-DIRECTORY HOME: print a user's containers.conf.  HOME must have the directory hooks.
podman5_rootless_settings() {
	cat <<-END
		[containers]
		default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
		pids_limit = 0
		seccomp_profile = "$1/share/containers/seccomp.json"
		[engine]
		runtime = "runc"
		cgroup_manager = "cgroupfs"
		events_logger = "file"
		helper_binaries_dir = ["$1/bin", "$1/lib/podman", "$1/libexec/podman", "$1/debian/usr/lib/podman"]
		conmon_path = ["$1/bin/conmon"]
		hooks_dir = ["$3/hooks"]
		[network]
		network_backend = "netavark"
		network_config_dir = "$3/networks"
		netavark_plugin_dirs = ["$2"]
		default_rootless_network_cmd = "slirp4netns"
	END
}

# podman5_teardown: call it before docker_teardown, which kills aardvark-dns and other processes left on a host
podman5_teardown() {
	local host
	for host in "${PODMAN5_HOSTS[@]}"; do
		podman5 "$host" rm --all --force --time 0 >/dev/null 2>&1 || :
	done
}
