# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034 # scripts for other shells; host.bash reads what is set here
#
# debian - a host of host.bash that runs the release SUITE of Debian, with heddle installed
#
#	outside 203.0.113.2 ---- 203.0.113.1 host	outside is a named network namespace of the host
#	        2001:db8::2 ---- 2001:db8::1
#
#	setup_file()    { debian_setup a; }
#	teardown_file() { debian_teardown; }
#	@test "…"       { on_host a heddle network create web; debian_podman a run …; }
#
# The host has its own processes, too.  Its root is an overlay on the system that bin/debian-root has created, so each run starts
# fresh.  `make install` has installed this build there.  With PODMAN=DIRECTORY, that directory's bin/podman and
# lib/podman/netavark replace the release's.  For such a host with systemd, see systemd.bash.

# shellcheck source=tests/lib/host.bash
. "${BASH_SOURCE[0]%/*}/host.bash"

# debian_select: export the root directory of SUITE as MACHINE_ROOT
debian_select() {
	[[ -n ${SUITE:-} ]] || { echo "it needs another Debian: set SUITE=trixie" >&2; return 1; }
	MACHINE_ROOT=$("$BIN_DIR/debian-root" "$SUITE") && export MACHINE_ROOT
}

# debian_setup NAME: in place of hosts_setup, in setup_file or a script
debian_setup() {
	debian_select || return
	# The overlay's changes are on a disk, as /tmp may be too small.
	DEBIAN_DIR=$(mktemp -d /var/tmp/heddle-debian.XXXXXX)
	export DEBIAN_DIR
	: "${BATS_FILE_TMPDIR:=$DEBIAN_DIR}"
	hosts_setup
	debian_start "$1"
	hosts_share
	debian_configure_podman "$1"
	on_host "$1" sh -c 'cat >/usr/bin/busybox && chmod +x /usr/bin/busybox' </bin/busybox
	on_host "$1" sh -ec '
		ip netns add outside
		ip link add uplink type veth peer name eth0 netns outside
		ip address add 203.0.113.1/24 dev uplink
		ip link set uplink up
		ip -netns outside address add 203.0.113.2/24 dev eth0
		ip -netns outside link set eth0 up
		ip address add 2001:db8::1/64 dev uplink nodad
		ip -netns outside address add 2001:db8::2/64 dev eth0 nodad'
	wait_for has_carrier "$1" uplink
}

# Killing the host's PID 1 kills all its processes.
debian_teardown() {
	[[ -n ${DEBIAN_DIR:-} ]] || return 0
	hosts_teardown
	rm -rf --one-file-system "$DEBIAN_DIR"
}

# debian_start NAME: its PID 1 must reap orphans, because dockerd treats a zombie containerd as running
debian_start() {
	local pid=
	debian_export
	read -r pid < <(cd / && exec unshare --net --mount --pid --fork --propagation private bash -ec '
		debian_disk "$1" "$2"
		make -s -C "$3" install DESTDIR="$2/root" FORCE=1 >&2 # in place of the upstream plugins
		"$3/tests/lib/bin/copy-libraries" "$3/build/netd" . .
		[ -z "$4" ] || { mkdir -p ".$4"; mount --bind "$4" ".$4"; mount -o remount,bind,ro ".$4"; }
		read -r pid rest </proc/self/stat
		debian_enter
		echo "$pid"
		exec catatonit sleep 3600 >/dev/null 2>&1 <&-' \
		bash "$MACHINE_ROOT" "$DEBIAN_DIR" "$TOP_DIR" "${PODMAN:-}" 2>"$DEBIAN_DIR/log" 3>&- 4>&-) ||
		{ cat "$DEBIAN_DIR/log" >&2; return 1; }
	HOST_PIDS[$1]=$pid
	HOST_ENTER[$1]="--pid --wdns=/ -- env -i PATH=${PODMAN:+$PODMAN/bin:}/usr/sbin:/usr/bin:/sbin:/bin HOME=/root"
	reset_sysctls nsenter --target "$pid" --net
}

# ---- the root file system, for a bash in new namespaces ------------------------------

debian_export() { export -f debian_disk debian_enter; }

# debian_disk ROOT DIR: mounts a system like ROOT at DIR/root, which is then the current directory; its changes go to DIR
debian_disk() {
	mkdir -p "$2/changes" "$2/work" "$2/root"
	mount -t overlay -o "lowerdir=$1,upperdir=$2/changes,workdir=$2/work" overlay "$2/root"
	cd "$2/root" || return
}

# debian_enter: make the current directory the root of this process and its namespaces
debian_enter() {
	local dir
	mount -t proc proc proc
	mount -t sysfs sysfs sys
	mount -t cgroup2 cgroup2 sys/fs/cgroup
	mount --rbind /dev dev
	for dir in run dev/shm var/lib/containers; do
		mkdir -p "$dir"
		mount -t tmpfs tmpfs "$dir"
	done
	ip link set lo up # a minimal system has no ip
	mkdir run/lock run/old
	pivot_root . run/old
	umount -l /run/old
}

# ---- its engines ---------------------------------------------------------------------

# debian_podman HOST ARGUMENT…
debian_podman() { on_host "$1" podman "${@:2}" 3>&- 4>&-; }

# debian_configure_podman HOST: work around features that containers need and this machine lacks
debian_configure_podman() {
	on_host "$1" mkdir -p /etc/containers/containers.conf.d
	on_host "$1" sh -c 'cat >/etc/containers/containers.conf.d/60-machine.conf' <"$TOP_DIR/tests/lib/containers.conf"
	[[ -n ${PODMAN:-} ]] || return 0
	# Builds with a prefix have an /etc of their own there, and read the user's settings, too.
	on_host "$1" sh -c 'cat >/etc/containers/containers.conf.d/70-podman.conf' <<-END
		[network]
		network_config_dir = ""
		[engine]
		helper_binaries_dir = ["$PODMAN/lib/podman", "$PODMAN/bin", "/usr/libexec/podman"]
	END
	on_host "$1" mkdir -p /root/.config/containers /etc/skel/.config/containers
	on_host "$1" ln -s /etc/containers/containers.conf.d /root/.config/containers/
	on_host "$1" ln -s /etc/containers/containers.conf.d /etc/skel/.config/containers/
}
