# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# suite - a host that runs another release of Debian, with heddle installed
#
#	outside 203.0.113.2 ---- 203.0.113.1 host
#	        2001:db8::2 ---- 2001:db8::1
#
#	setup_file()    { suite_begin; suite_engine Docker "$(docker --version)"; }
#	teardown_file() { suite_end; }
#	@test "…"       { shows reach names; …; }
#
# The host has private processes, network and mounts.  Its root is an overlay on the system that the script suite created, so each
# run starts fresh.  `make install` has installed this build there.  With PODMAN=DIRECTORY, that directory's bin/podman and
# lib/podman/netavark replace the release's.

SUITE_TOP=$(cd "${BASH_SOURCE[0]%/*}/../.." && pwd)

suite_begin() {
	[[ -n ${SUITE:-} ]] || { echo "it needs another Debian: make test-engines SUITE=trixie" >&2; return 1; }
	export STATE
	STATE=$(mktemp -d /var/tmp/heddle-suite.XXXXXX)
	suite_up "$SUITE" "$STATE"
	on_host sh -c 'cat >/usr/bin/busybox && chmod +x /usr/bin/busybox' </bin/busybox
	on_host sh -ec '
		ip netns add outside
		ip link add uplink type veth peer name eth0 netns outside
		ip address add 203.0.113.1/24 dev uplink
		ip link set uplink up
		ip -netns outside address add 203.0.113.2/24 dev eth0
		ip -netns outside link set eth0 up
		ip address add 2001:db8::1/64 dev uplink nodad
		ip -netns outside address add 2001:db8::2/64 dev eth0 nodad'
}

# ---- the table of versions, see table.py ---------------------------------------------

# suite_engine NAME VERSION: which engine the tests of this file are about
suite_engine() {
	local from
	# shellcheck disable=SC2016 # for that shell
	from=$(on_host sh -c '. /etc/os-release; echo "Debian ${VERSION_ID:-$VERSION_CODENAME}"')
	[[ -z ${PODMAN:-} ]] || from='another build'
	printf '%s\t%s\t%s\n' "$1" "$(grep -o '[0-9][0-9.]*[0-9]' <<<"$2" | head -n 1)" "$from" >"$STATE/engine"
}

# shows CHECK...: the checks that this test covers; the table is written once all tests have passed
shows() {
	local check
	for check; do printf '%s\t%s\n' "$(<"$STATE/engine")" "$check"; done >>"${ENGINES_SHOWN:-/dev/null}"
}

# ---- the host --------------------------------------------------------------------------

suite_end() {
	if [[ -n ${STATE:-} ]]; then
		suite_down
		rm -rf --one-file-system "$STATE"
	fi
}

# suite_disk ROOT DIR: mounts a system like ROOT at DIR/root, which is then the current directory; its changes go to DIR
suite_disk() {
	mkdir -p "$2/changes" "$2/work" "$2/root"
	mount -t overlay -o "lowerdir=$1,upperdir=$2/changes,workdir=$2/work" overlay "$2/root"
	cd "$2/root" || return
}

# suite_enter: make the current directory the root of this process and its namespaces
suite_enter() {
	local dir
	mount -t proc proc proc
	mount -t sysfs sysfs sys
	mount -t cgroup2 cgroup2 sys/fs/cgroup
	mount --rbind /dev dev
	for dir in run dev/shm var/lib/containers; do
		mkdir -p "$dir"
		mount -t tmpfs tmpfs "$dir"
	done
	mkdir run/lock run/old
	pivot_root . run/old
	umount -l /run/old
	ip link set lo up
}

# suite_export: export for a separate bash in new namespaces
suite_export() { export -f suite_disk suite_enter; }

# suite_up NAME DIR: start it, with its files in DIR
suite_up() {
	local root
	root=$("$SUITE_TOP/tests/lib/bin/debian-root" "$1") || return 1
	suite_export
	# shellcheck disable=SC2016 # for that shell
	read -r SUITE_HOST < <(cd / && exec unshare --net --mount --pid --fork --propagation private bash -ec '
		suite_disk "$1" "$2"
		make -s -C "$3" install DESTDIR="$2/root" FORCE=1 >&2 # in place of the upstream plugins
		"$3/tests/lib/bin/copy-libraries" "$3/build/netd" . .
		[ -z "$4" ] || { mkdir -p ".$4"; mount --bind "$4" ".$4"; mount -o remount,bind,ro ".$4"; }
		read -r pid rest </proc/self/stat
		suite_enter
		echo "$pid"
		exec catatonit sleep 3600 >/dev/null 2>&1 <&-' bash "$root" "$2" "$SUITE_TOP" "${PODMAN:-}" 2>"$2/log" 3>&- 4>&-)
	[[ -n $SUITE_HOST ]] || { cat "$2/log" >&2; return 1; }
	export SUITE_HOST
	suite_configure
}

# Killing the host's PID 1 kills all its processes.  It must reap orphans, because dockerd treats a zombie containerd as running.
suite_down() { [[ -z ${SUITE_HOST:-} ]] || kill -KILL "$SUITE_HOST"; }

on_host() {
	nsenter --target "$SUITE_HOST" --mount --net --pid --wdns=/ -- \
		env -i PATH="${PODMAN:+$PODMAN/bin:}/usr/sbin:/usr/bin:/sbin:/bin" HOME=/root "$@" 3>&- 4>&-
}

# Work around features that containers need and this machine lacks.
suite_configure() {
	on_host mkdir -p /etc/containers/containers.conf.d
	on_host sh -c 'cat >/etc/containers/containers.conf.d/60-machine.conf' <"$BATS_TEST_DIRNAME/containers.conf"
	[[ -z ${PODMAN:-} ]] || suite_configure_podman
}

# suite_configure_podman: builds with a prefix have an /etc of their own there, and read the user's settings, too
suite_configure_podman() {
	on_host sh -c 'cat >/etc/containers/containers.conf.d/70-podman.conf' <<-END
		[network]
		network_config_dir = ""
		[engine]
		helper_binaries_dir = ["$PODMAN/lib/podman", "$PODMAN/bin", "/usr/libexec/podman"]
	END
	on_host mkdir -p /root/.config/containers /etc/skel/.config/containers
	on_host ln -s /etc/containers/containers.conf.d /root/.config/containers/
	on_host ln -s /etc/containers/containers.conf.d /etc/skel/.config/containers/
}

# No bridge but Docker's own, no element of an attachment, no lease.
suite_is_clean() {
	on_host sh -c '
		ip -brief link show type bridge | grep -v "^docker"
		nft list ruleset | grep "comment \"h1:"
		find /var/lib/cni -type f -name "[0-9a-f]*[.:]*"' >"$STATE/left"
	cat "$STATE/left"
	[[ ! -s $STATE/left ]]
}

# ---- containers ------------------------------------------------------------------

# import_image DIR: an image of static busybox, as a tar archive
import_image() {
	local applet
	mkdir -p "$1"/{bin,etc,proc,sys,dev,tmp}
	cp /bin/busybox "$1/bin/"
	for applet in sh ip nc sleep cat true echo; do ln -s busybox "$1/bin/$applet"; done
	tar -C "$1" -c .
}

podman() { on_host podman "$@"; }
docker() { on_host docker "$@"; }
# pid_of CONTAINER: of $ENGINE, which is podman or docker
pid_of() { "$ENGINE" inspect --format '{{.State.Pid}}' "$1"; }
# get CONTAINER FIELD NETWORK: what the engine took from the driver's answer
get() { "$ENGINE" inspect --format "{{(index .NetworkSettings.Networks \"$3\").$2}}" "$1"; }

# daemon COMMAND...: in the background, until the host ends
daemon() {
	on_host "$@" >>"$STATE/${1##*/}.log" 2>&1 </dev/null &
	disown
}

# wait_until COMMAND...: for up to 30 s
wait_until() {
	local end=$((SECONDS + 30))
	until "$@"; do
		((SECONDS < end)) || { echo "gave up waiting for: $*" >&2; return 1; }
		sleep 0.05
	done
}

# serve PID PORT TEXT: listen on IPv4 and IPv6 in PID's network namespace, until the container or the host stops
serve() {
	on_host nsenter --target "$1" --net socat "TCP6-LISTEN:$2,ipv6only=0,reuseaddr,fork" "SYSTEM:echo $3" >/dev/null 2>&1 &
	disown
}

# ask WHERE ADDRESS PORT: until it answers; WHERE is a container of $ENGINE, or outside
ask() {
	local end=$((SECONDS + 30)) from=("$ENGINE" exec "$1" nc -w 5)
	[[ $1 != outside ]] || from=(on_host ip netns exec outside busybox nc -w 5)
	until "${from[@]}" "$2" "$3" </dev/null 2>/dev/null | grep .; do
		((SECONDS < end)) || return 1
	done
}
