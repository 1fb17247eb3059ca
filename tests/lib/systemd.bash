# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154 # cluster.bash sets what it says
#
# systemd - a host of host.bash with a real systemd as PID 1
#
# Its root is an in-memory overlay of this machine's disk, or MACHINE_ROOT, with `make install` on top.  /run, /tmp, /var/lib,
# /var/log, /etc/cni and the enabled units are private, as are processes, mounts, cgroups and (through host.bash) the network.
#
# If DIRECTORY/kept exists, it stores the machine ID, /var/lib, /etc/cni and the enabled units, so that the next machine_boot with
# the same DIRECTORY is a reboot.  If DIRECTORY/kept/layers exists too, all other files persist as well.  Each boot has its own
# boot ID and boot time.  It ends at basic.target, or at MACHINE_TARGET.
#
#	load ../../lib/cluster
#	load ../../lib/systemd
#
#	setup()    { machine_needs; hosts_setup; host_start a; install_into "$DISK/image"; machine_boot a "$DISK"; }
#	teardown() { hosts_teardown; machine_leave; }

SYSTEMD=/lib/systemd/systemd
# A machine's cgroup is this, with the host's name appended.
CGROUP=heddle-systemd-${TEST_ID:-$$}
# By host: the parent of its systemd.
declare -gA MACHINES

# install_into DIRECTORY [VARIABLE=VALUE…]: put there what `make install` does for the build under test.  Under tests/run, all files
# share one installation for each build and set of variables.
install_into() {
	local build=${NETD%/*} sanitized='' install shared
	[[ $build != */san ]] || sanitized=1
	install=(make --no-print-directory -C "$TOP_DIR" BUILD="${build#"$TOP_DIR/"}" "SAN=$sanitized" "${@:2}" install)
	[[ -d ${HEDDLE_RUN_DIR:-} ]] || { "${install[@]}" DESTDIR="$1"; return; }
	shared=$HEDDLE_RUN_DIR/installed-$(cksum <<<"${install[*]}" | tr ' ' -)
	(
		flock 9 || exit
		[[ -d $shared ]] || { "${install[@]}" DESTDIR="$shared.new" && mv "$shared.new" "$shared"; }
	) 9>"$shared.lock" || return
	mkdir -p "$1" && cp -a "$shared/." "$1"
}

# machine_mask_units DIRECTORY: those that a machine in a namespace cannot have
machine_mask_units() {
	local unit
	for unit in systemd-{udevd,udev-trigger,sysctl,modules-load,binfmt,random-seed,remount-fs,resolved,pstore,timesyncd}.service \
		systemd-udevd-{kernel,control}.socket kmod-static-nodes.service timers.target proc-sys-fs-binfmt_misc.automount \
		sys-kernel-{debug,tracing,config}.mount dev-hugepages.mount dev-mqueue.mount; do
		ln -sf /dev/null "$1/kept/etc/systemd/system/$unit"
	done
}

need_unpacked_docker() { [[ -e $DOCKER_DIR/complete ]] || skip "no dockerd: run tests/lib/bin/fetch ${DOCKER_DIR##*/}"; }

# machine_install_docker DIRECTORY: Debian's units, and links to the unpacked programs.  There is no daemon.json.
machine_install_docker() {
	local program image=$1/image
	mkdir -p "$image"/usr/{bin,sbin,lib/systemd/system}
	for program in "$DOCKER_DIR"/usr/{bin,sbin}/*; do ln -s "$program" "$image${program#"$DOCKER_DIR"}"; done
	find "$DOCKER_DIR" -path '*/systemd/system/*' -type f -exec cp {} "$image/usr/lib/systemd/system" ';'
	sed -i '/^SocketGroup=/d' "$image/usr/lib/systemd/system/docker.socket" # the package would create that group
}

# machine_configure_podman DIRECTORY, machine_configure_docker DIRECTORY: do without what a machine in a namespace lacks
machine_configure_podman() {
	install -D -m 0644 "$TOP_DIR/tests/lib/containers.conf" "$1/image/etc/containers/containers.conf.d/60-machine.conf"
}
machine_configure_docker() {
	mkdir -p "$1/image/etc/docker"
	echo '{ "storage-driver": "vfs" }' >"$1/image/etc/docker/daemon.json"
}

# machine_disk DIRECTORY: makes DIRECTORY/root out of this machine's disk and DIRECTORY/image
machine_disk() {
	local layers=$1/layers d
	if [[ -d $1/kept/layers ]]; then
		mount --bind "$1/kept/layers" "$layers"
	else
		mount -t tmpfs tmpfs "$layers"
	fi
	mkdir -p "$layers/work" "$1/root"
	[[ -d $layers/upper ]] || cp -a "$1/image" "$layers/upper"
	mount -t overlay -o "lowerdir=${MACHINE_ROOT:-/},upperdir=$layers/upper,workdir=$layers/work" overlay "$1/root"
	cd "$1/root" || return
	for d in run tmp var/lib var/log etc/cni etc/systemd/system dev; do
		mkdir -p "$d"
		if [[ -d $1/kept/$d ]]; then
			mount --bind "$1/kept/$d" "$d"
		else
			mount -t tmpfs -o mode=755 tmpfs "$d"
		fi
	done
	chmod 1777 tmp
	: >etc/fstab
	machine_ids "$1"
	mkdir -p ".$TOP_DIR"
	mount --rbind "$TOP_DIR" ".$TOP_DIR" # with build/, which is another disk in `make test SUITE=`
	if [[ -d ${ENGINES_DIR:-} ]]; then # may be on another disk, too
		mkdir -p ".$ENGINES_DIR"
		mount --bind "$ENGINES_DIR" ".$ENGINES_DIR"
	fi
	mount -t sysfs sysfs sys
	mount -t proc proc proc
	[[ ! -e run/boot_id ]] || mount --bind run/boot_id proc/sys/kernel/random/boot_id
	mkdir dev/pts dev/shm
	mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
	ln -s pts/ptmx dev/ptmx
	mkdir dev/net
	mknod -m 0666 dev/net/tun c 10 200 # for everybody, as udev has it
	for d in null zero full random urandom tty; do
		[[ -e /dev/$d ]] || continue
		: >"dev/$d"
		mount --bind "/dev/$d" "dev/$d"
	done
	[[ ${HEDDLE_PLUGINS:-} != */san/plugins || -z ${HEDDLE_SANITIZER_LOG:-} ]] || machine_share_sanitizer_log
}

# machine_share_sanitizer_log: for commands at its usual path, and for units in /dev/shm, which their sandboxes leave writable
machine_share_sanitizer_log() {
	local path
	for path in "$HEDDLE_SANITIZER_LOG" /dev/shm/sanitizer-log; do
		install -D /dev/null ".$path"
		mount --bind "$HEDDLE_SANITIZER_LOG" ".$path"
	done
	mkdir -p run/systemd/system.conf.d
	printf '%s\n' '[Manager]' DefaultEnvironment=HEDDLE_SANITIZER_LOG=/dev/shm/sanitizer-log >run/systemd/system.conf.d/sanitizers.conf
}

# machine_ids DIRECTORY: write the machine ID, and the boot ID for a machine that reboots
machine_ids() {
	[[ -d $1/kept ]] || { tr -d - </proc/sys/kernel/random/uuid >etc/machine-id; return; }
	[[ -s $1/kept/machine-id ]] || tr -d - </proc/sys/kernel/random/uuid >"$1/kept/machine-id"
	cp "$1/kept/machine-id" etc/machine-id
	cat /proc/sys/kernel/random/uuid >run/boot_id
}

# machine_cgroup NAME: a private cgroup, which is the only one that the machine sees
machine_cgroup() {
	mount -t cgroup2 cgroup2 sys/fs/cgroup
	mkdir -p "sys/fs/cgroup/$1"
	echo 0 >"sys/fs/cgroup/$1/cgroup.procs"
	umount sys/fs/cgroup
}

machine_begin() {
	mount -t cgroup2 cgroup2 sys/fs/cgroup
	mkdir -p old
	pivot_root . old
	umount -l old
	exec env -i container=heddle PATH=/usr/sbin:/usr/bin:/sbin:/bin "$SYSTEMD" --system \
		--unit="${MACHINE_TARGET:-basic.target}" --log-target=journal --show-status=no
}

# machine_boot HOST DIRECTORY: boot with DIRECTORY/image installed; on_host and the rest of host.bash then refer to this machine
machine_boot() {
	machine_power_on "$@"
	machine_wait_for_boot "$@"
}

# machine_power_on HOST DIRECTORY, machine_wait_for_boot HOST DIRECTORY: the halves of machine_boot
machine_power_on() {
	local console=$2/console up
	mkdir -p "$2/layers"
	read -r up _ </proc/uptime
	up=${up%.*}
	export -f machine_disk machine_share_sanitizer_log machine_ids machine_cgroup machine_begin
	export TOP_DIR ENGINES_DIR SYSTEMD MACHINE_TARGET
	# shellcheck disable=SC2016 # for the inner shells
	nsenter --target "${HOST_PIDS[$1]}" --net -- setpriv --pdeathsig KILL \
		unshare --mount --propagation private --pid --ipc --uts --time --boottime="-$up" --monotonic="-$up" --fork --kill-child -- \
		bash -ec 'machine_disk "$0"; machine_cgroup "$1"; exec unshare --cgroup -- bash -ec machine_begin' "$2" "$CGROUP-$1" \
		>"$console" 2>&1 </dev/null 3>&- &
	MACHINES[$1]=$!
	wait_for pgrep -P "${MACHINES[$1]}" >/dev/null || skip "systemd does not start here: $(tail -1 "$console")"
	kill -KILL "${HOST_PIDS[$1]}"
	HOST_PIDS[$1]=$(pgrep -P "${MACHINES[$1]}")
}
machine_wait_for_boot() { wait_for machine_is_up "$1" || skip "systemd does not come up here: $(tail -1 "$2/console")"; }

# on_machine HOST COMMAND…: run COMMAND as a logged-in user would
on_machine() {
	local pid=${HOST_PIDS[$1]}
	shift
	nsenter --target "$pid" --mount --net --pid --ipc --uts --time --cgroup -- "$@"
}

# machine_docker HOST ARGUMENT…: the machine's own client, whatever PATH and DOCKER_HOST are
machine_docker() { on_machine "$1" /usr/bin/docker --host unix:///run/docker.sock "${@:2}"; }

# Unrelated units installed on this machine may have failed.
machine_is_up() {
	kill -0 "${MACHINES[$1]}" 2>/dev/null || return 1
	[[ $(on_machine "$1" systemctl is-system-running 2>/dev/null) =~ ^(running|degraded)$ ]]
}

# For assert_journal after the Compose guide: the watcher may apply the guide's update to a container before the command does.
# shellcheck disable=SC2034 # for the tests
COMPOSE_GUIDE_UPDATE_LINE='heddle: updated [^ ]+ eth0 of shop_default: the network has new settings$'

# assert_journal HOST [REGEX…]: since the boot, heddle's units and programs have logged only lines that a REGEX matches from their
# start, and systemd has only started and stopped those units.  Prints the other lines.
assert_journal() {
	local expected=('systemd: (Starting|Started|Stopping|Stopped|Listening on|Closed) ' 'systemd: [^ ]+: (Deactivated successfully|Consumed )' "${@:2}")
	local lines
	# After a daemon-reload, systemd 257 looks for the file of a transient unit that has ended since.
	expected+=('systemd: [^ ]+: Failed to open /run/systemd/transient/')
	on_machine "$1" journalctl --sync || return
	lines=$(set -o pipefail; on_machine "$1" journalctl --boot --all --output json | jq -r '
		select(any(.UNIT, ._SYSTEMD_UNIT, .SYSLOG_IDENTIFIER; . // "" | startswith("heddle"))) |
		"\(.SYSLOG_IDENTIFIER): \(.MESSAGE)"') || return
	[[ -n $lines ]] || fail "the journal of $1 has nothing about heddle" || return
	lines=$(grep -vE "^($(IFS='|'; echo "${expected[*]}"))" <<<"$lines") || return 0
	fail "unexpected lines in the journal of $1:"$'\n'"$lines"
}

# machine_print_netd_crashes HOST: the journal's lines on a netd that SIGILL, SIGABRT, SIGBUS, SIGFPE, SIGSEGV or SIGSYS has ended.
# systemd restarts it, so a test may not notice.  Prints nothing for a machine that is off.
machine_print_netd_crashes() {
	[[ -n ${HOST_PIDS[$1]:-} ]] || return 0
	on_machine "$1" journalctl --quiet UNIT=heddle-netd.service EXIT_CODE={killed,dumped} EXIT_STATUS={4,6,7,8,11,31} 2>/dev/null || :
}

# machine_leave [HOST]: remove the cgroups of all machines, or of that one, and what still runs in them, such as containers
machine_leave() {
	local host
	for host in "${!MACHINES[@]}"; do
		[[ $host == "${1:-$host}" ]] || continue
		# shellcheck disable=SC2016 # for the inner shell
		wait_for 10 unshare --mount --propagation private sh -ec '
			mount -t cgroup2 cgroup2 /sys/fs/cgroup
			[ ! -e "/sys/fs/cgroup/$0/cgroup.kill" ] || echo 1 >"/sys/fs/cgroup/$0/cgroup.kill"
			[ ! -d "/sys/fs/cgroup/$0" ] || find "/sys/fs/cgroup/$0" -depth -type d -exec rmdir {} +' \
			"$CGROUP-$host" 2>/dev/null || :
	done
}

# machine_off HOST: cut the power
machine_off() {
	kill -KILL "${HOST_PIDS[$1]}"
	wait "${MACHINES[$1]}" 2>/dev/null || :
	# systemd does not start in cgroups that another instance has set up.
	machine_leave "$1"
	on_underlay ip link delete "$1-eth0" 2>/dev/null || :
	wait_for 10 no_port "$1"
}

# machine_needs: skip the test, with the reason, if a prerequisite is missing
machine_needs() {
	local here=$BATS_TEST_TMPDIR/probe
	[[ -x $SYSTEMD ]] || skip "there is no $SYSTEMD: apt-get install systemd"
	mkdir -p "$here"
	# shellcheck disable=SC2016 # for the inner shell
	run unshare --mount --propagation private sh -ec '
		mount -t cgroup2 cgroup2 "$0"
		mkdir "$0/$1" && rmdir "$0/$1"
		mount -t tmpfs tmpfs "$0"
		mkdir "$0/upper" "$0/work" "$0/root"
		mount -t overlay -o "lowerdir=/,upperdir=$0/upper,workdir=$0/work" overlay "$0/root"' "$here" "$CGROUP"
	[[ $status -eq 0 ]] || skip "a machine cannot be made here: $output"
}
