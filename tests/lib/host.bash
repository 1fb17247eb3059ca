# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # jq programs; variables for the tests; bats sets some
#
# host - hosts made of namespaces, and an underlay between them
#
#	host a     host b     host c		10.99.0.1, 10.99.0.2 …
#	eth0 │     eth0 │     eth0 │		fd00:99::1, fd00:99::2 …
#	     └──────────┴──────────┘ bridge u0, in a namespace of its own
#
# A host is a network and a mount namespace with private /run, /var/lib, /etc/cni and /etc/netns.  A holder process keeps it
# alive, and exits on its own if a test is killed.  cluster.bash includes this file.

# shellcheck source=tests/lib/base.bash
. "${BASH_SOURCE[0]%/*}/base.bash"
HEDDLE=${HEDDLE:-${PLUGINS%/*}/heddle}
HOLD_SECONDS=1800
# With HEDDLE_PUBLIC=1, host_start gives public addresses, between which a new overlay is encrypted.
HOSTS_PREFIX=10.99.0
[[ -z ${HEDDLE_PUBLIC:-} ]] || HOSTS_PREFIX=198.51.100

# By host: its holder, its netd, and nsenter's arguments between --mount --net and the command if they are more than `--`.
# DAEMON_PIDS is by HOST/NAME.
declare -gA HOST_PIDS NETD_PIDS HOST_ENTER DAEMON_PIDS
eval "${SHARED_HOSTS:-}"

# hold_namespace SCRIPT: create network and mount namespaces and run SCRIPT in them; prints the holder's PID
hold_namespace() {
	local pid=
	read -r pid < <(exec unshare --net --mount --propagation private sh -ec "
		ip link set lo up
		$1
		echo \$\$
		exec sleep $HOLD_SECONDS >/dev/null 2>&1" 3>&- 4>&-)
	[[ -n $pid ]] && reset_sysctls nsenter --target "$pid" --net && echo "$pid"
}

hosts_setup() {
	trace_test_body_only
	assert_apart || return
	HOST_PIDS=() NETD_PIDS=() HOST_ENTER=() DAEMON_PIDS=()
	HOSTS_MADE=0 NETD_CRASHES=
	UNDERLAY_PID=$(hold_namespace "ip link add u0 up type bridge")
}

# unprivileged_host_start NAME: as host_start, for the first host, in a user namespace with the IDs up to 65535
unprivileged_host_start() {
	local pid map
	read -r pid < <(exec unshare --user --net --mount sh -c "echo \$\$; exec sleep $HOLD_SECONDS >/dev/null 2>&1" 3>&- 4>&-)
	for map in uid_map gid_map; do echo '0 0 65536' >"/proc/$pid/$map"; done
	HOST_PIDS[$1]=$pid HOST_ENTER[$1]='--user --' HOSTS_MADE=1
	on_host "$1" sh -ec 'ip link set lo up
		for dir in /run /var/lib /etc/cni /etc/netns; do mkdir -p $dir && mount -t tmpfs tmpfs $dir; done
		echo 10.99.0.1 >/run/ip'
	host_plug "$1" eth0 'address add 10.99.0.1/24 dev eth0'
}

# hosts_share: at the end of setup_file, or before a script runs another, which then has the same hosts
hosts_share() {
	SHARED_HOSTS=$(declare -p HOST_PIDS NETD_PIDS HOST_ENTER DAEMON_PIDS HOSTS_MADE UNDERLAY_PID | sed 's/^declare/& -g/')
	export SHARED_HOSTS
}

# networks_of PID…: their network namespaces
networks_of() {
	local paths=("${@/#//proc/}")
	(($# == 0)) || readlink "${paths[@]/%//ns/net}" || :
}

# names_stop NETWORK…: stop heddle-log, heddle-ports, heddle-names and its supervisor.  The last two restart each other unless they are killed
# together.  On a systemd machine (systemd.bash) systemd would restart them, and they exit with the machine.
names_stop() {
	local pid network found=(none)
	while ((${#found[@]})); do
		found=()
		for pid in $(pgrep -x '(names|ports)-keeper|heddle-(log|names|ports)' 2>/dev/null); do
			network=$(networks_of "$pid")
			[[ -z $network || " $* " != *" $network "* || ! /proc/$pid/ns/pid -ef /proc/self/ns/pid ]] || found+=("$pid")
		done
		((${#found[@]} == 0)) || kill -KILL "${found[@]}" 2>/dev/null || :
	done
}

# wireguard_stop NETWORK…: stop the wireguard-go processes of encrypted networks, used if the kernel lacks WireGuard
wireguard_stop() {
	local pid network
	for pid in $(pgrep -x wireguard-go); do
		network=$(networks_of "$pid")
		[[ -n $network && " $* " == *" $network "* ]] || continue
		kill -KILL "$pid" 2>/dev/null || :
	done
}

# netd_reap HOST: wait until its netd has ended, and return that exit status.  Unless it has exited cleanly, or by SIGKILL or SIGTERM,
# which tests send, hosts_teardown will fail.
netd_reap() {
	local status=0
	[[ -n ${NETD_PIDS[$1]:-} ]] || return 1
	wait "${NETD_PIDS[$1]}" || status=$?
	unset "NETD_PIDS[$1]"
	case $status in
	0 | 137 | 143) ;;
	127) ;; # another shell has started it, and gets its status
	*) NETD_CRASHES+="netd on host $1 has crashed with the status $status"$'\n'$(tail -n 5 "${BATS_TEST_TMPDIR:-}/$1.log" 2>&1 || :)$'\n' ;;
	esac
	return "$status"
}

netd_reap_if_dead() { [[ -z ${NETD_PIDS[$1]:-} ]] || ! is_dead "${NETD_PIDS[$1]}" || netd_reap "$1" 2>/dev/null || :; }

assert_no_netd_crashed() {
	[[ -n ${NETD_CRASHES:-} ]] || return 0
	echo "$NETD_CRASHES" >&2
	# bats looks only at the status of the last command of teardown() or teardown_file(), which may be another.
	BATS_TEST_COMPLETED='' BATS_SETUP_FILE_COMPLETED=''
	return 1
}

hosts_teardown() {
	blame_line
	local host pid networks running
	for host in "${!HOST_PIDS[@]}"; do netd_reap_if_dead "$host"; done
	for host in "${!MACHINES[@]}"; do NETD_CRASHES+=$(machine_print_netd_crashes "$host"); done
	# The others have exited, and their PIDs may have been reused.
	running=$(jobs -rp)
	disown -a
	mapfile -t networks < <(networks_of "${HOST_PIDS[@]}")
	for pid in $(printf '%s\n' "${NETD_PIDS[@]}" "${DAEMON_PIDS[@]}" | grep -xF "$running"); do
		kill -KILL "$pid" 2>/dev/null || :
	done
	# The kernel reuses the ID of an empty network namespace, possibly for another test's host.
	names_stop "${networks[@]}"
	wireguard_stop "${networks[@]}"
	for pid in "${HOST_PIDS[@]}" $UNDERLAY_PID; do
		kill -KILL "$pid" 2>/dev/null || :
	done
	assert_no_netd_crashed
}

# enter_host HOST: set the array ENTER to the words that run a command there
enter_host() {
	# shellcheck disable=SC2206 # words
	ENTER=(nsenter --target "${HOST_PIDS[$1]}" --mount --net ${HOST_ENTER[$1]:---})
}

# on_host HOST COMMAND…
on_host() {
	local ENTER
	enter_host "$1"
	"${ENTER[@]}" "${@:2}"
}

# host_background HOST COMMAND…: until the test's process ends.  $! is the command; with `on_host … &` it would be a subshell.
host_background() {
	local ENTER
	enter_host "$1"
	"${ENTER[@]}" setpriv --pdeathsig KILL "${@:2}" 3>&- 4>&- &
}

# daemon_start HOST NAME COMMAND…: until daemon_stop or hosts_teardown.  Its output goes to $BATS_TEST_TMPDIR/NAME-HOST.log.
daemon_start() {
	local ENTER
	enter_host "$1"
	"${ENTER[@]}" "${@:3}" >>"${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}/$2-$1.log" 2>&1 3>&- 4>&- </dev/null &
	DAEMON_PIDS[$1/$2]=$!
}

# daemon_stop HOST NAME…: those that run
daemon_stop() {
	local name pid
	for name in "${@:2}"; do
		pid=${DAEMON_PIDS[$1/$name]:-}
		[[ -n $pid ]] || continue
		kill "$pid" 2>/dev/null || :
		wait_for 60 is_dead "$pid"
		wait "$pid" 2>/dev/null || :
		unset "DAEMON_PIDS[$1/$name]"
	done
}

# processes_of HOST: all processes in its network namespace
processes_of() {
	local net
	net=$(readlink "/proc/${HOST_PIDS[$1]}/ns/net") || return 0
	[[ $net != "$(readlink /proc/self/ns/net)" ]] || return 0
	# Use a single scan, because a busy machine has thousands.  The name is net:[NUMBER], and find treats a bracket as a
	# pattern.
	find /proc/[0-9]*/ns/net -maxdepth 0 -lname "${net/\[/\\[}" 2>/dev/null | cut -d/ -f3
}

on_underlay() { nsenter --target "$UNDERLAY_PID" --mount --net -- "$@"; }

# heddle HOST ARGUMENT…: if PLUGINS is empty, it searches its default directories
heddle() { on_host "$1" "$HEDDLE" ${PLUGINS:+--cni-plugin-path "$PLUGINS"} "${@:2}"; }

# attachment_state HOST: everything that an attachment may own there: links, addresses, heddle's nftables tables, leases, cached
# results and namespaces.  The chains of Debian's portmap and firewall are excluded.  The chains "guard" and "loopback" stay from
# the first published port to the next flush, and rules fill the set "ways_by_index".  The chains "relay…" come and go with
# heddle-ports.  "reopened_…" last as long as an isolated bridge, and may be all that their table has.
attachment_state() {
	on_host "$1" sh -c '
		ip -brief address | sed "s/@[^ ]*//"
		for family in inet bridge; do nft --stateless list ruleset $family; done |
			sed -E "/chain (guard|loopback|relay(ed)?(_[a-z]+)?) \{|set ways_by_index \{|(chain|map) reopened_/,/^\t\}/d
				/^(table bridge heddle |\tcomment |\}|$)/d"
		find /var/lib/cni /run/netns ! -type d ! -name ".*" ! -name lock ! -name "last_reserved_ip.*"'
}

# doctor_matches HOST REGEX: a line of doctor's output does
doctor_matches() { heddle "$1" doctor | grep -q -e "$2"; }

# finding HOST TEXT: print the fix that doctor suggests for a finding that contains TEXT
finding() { heddle "$1" doctor --json | jq_true -r --arg text "$2" '[.[] | select(.finding | contains($text))][0].fix'; }
# apply_fix HOST TEXT: run that fix
apply_fix() {
	local command
	command=$(finding "$1" "$2") || { heddle "$1" doctor >&2; return 1; }
	on_host "$1" env PATH="${PLUGINS%/*}:$PATH" CNI_PATH="$PLUGINS" sh -c "$command"
}

# host_has HOST -e|-S PATH: `test` on the host, without a process.  PATH must have no absolute symlink.
host_has() { test "$2" "/proc/${HOST_PIDS[$1]}/root$3"; }

host_ip() { host_print_address "$1" ip; }
host_ip6() { host_print_address "$1" ip6; }
host_print_address() {
	local address
	read -r address <"/proc/${HOST_PIDS[$1]}/root/run/$2" && echo "$address"
}

# host_plug NAME DEVICE [IP-COMMAND…]: connect a device of the host to the underlay, and then run those commands of ip there
host_plug() {
	local batch
	printf -v batch '%s\n' "link set $2 up" "${@:3}"
	on_underlay ip link add "$1-$2" master u0 up type veth peer name "$2" netns "${HOST_PIDS[$1]}" || return
	on_host "$1" ip -batch - <<<"$batch"
}

# host_link HOST DEVICE HOST DEVICE: a cable between two hosts; waits for the carrier, without which packets are dropped
host_link() {
	on_host "$1" ip link add "$2" up type veth peer name "$4" netns "${HOST_PIDS[$3]}"
	on_host "$3" ip link set "$4" up
	wait_for has_carrier "$1" "$2"
	wait_for has_carrier "$3" "$4"
}
has_carrier() { [[ $(on_host "$1" ip link show dev "$2") == *' state UP '* ]]; }

# host_mount_sys HOST: /sys of its own network namespace with the machine's cgroups, as engines need it
host_mount_sys() {
	on_host "$1" sh -ec '
		mkdir -p /run/lock /run/netns
		[ ! -d /run/cgroup ] || exit 0
		mkdir /run/cgroup
		mount --rbind /sys/fs/cgroup /run/cgroup
		mount -t sysfs sysfs /sys
		mount --rbind /run/cgroup /sys/fs/cgroup'
}

# host_mount_etc HOST: its own /etc, which begins as the machine's
host_mount_etc() {
	on_host "$1" sh -ec '
		[ ! -d /run/etc ] || exit 0
		mkdir -p /run/etc/upper /run/etc/work /run/etc/merged
		mount -t overlay etc -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work /run/etc/merged
		for path in cni netns resolv.conf hosts; do
			! mountpoint -q /etc/$path || [ -L /etc/$path ] || mount --bind /etc/$path /run/etc/merged/$path
		done
		mount --rbind /run/etc/merged /etc'
}

# host_make NAME [ADDRESS [ADDRESS6]]: create a host with private files, not yet connected
host_make() {
	HOST_PIDS[$1]=$(hold_namespace "
		for dir in /run /var/lib /etc/cni /etc/netns; do mount -t tmpfs -o X-mount.mkdir tmpfs \$dir; done
		echo ${2:-} >/run/ip
		echo ${3:-} >/run/ip6")
}

# host_start NAME…: each with the next addresses of the underlay
host_start() {
	local name n
	for name; do
		n=$((++HOSTS_MADE))
		host_make "$name" "$HOSTS_PREFIX.$n" "fd00:99::$n"
		host_plug "$name" eth0 "address add $HOSTS_PREFIX.$n/24 dev eth0" "address add fd00:99::$n/64 dev eth0 nodad"
	done
}

# host_stop NAME: power off without a shutdown
host_stop() {
	netd_kill "$1" || :
	names_stop "$(networks_of "${HOST_PIDS[$1]}")"
	wireguard_stop "$(networks_of "${HOST_PIDS[$1]}")"
	kill -KILL "${HOST_PIDS[$1]}"
	unset "HOST_PIDS[$1]"
	on_underlay ip link delete "$1-eth0" 2>/dev/null || :
}
