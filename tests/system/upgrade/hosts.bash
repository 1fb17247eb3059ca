# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# hosts - hosts made of namespaces, whose programs can be replaced by those of another release
#
# A case sources this first.  Its arguments are OLD_INSTALL NEW_INSTALL, and it is started again as the first process of new
# network, mount and PID namespaces, so all that it starts ends with it.  Hosts are on the bridge "lan", 10.99.0.0/24, and so is
# the namespace "client", 10.99.0.254.
set -u
export PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C
# shellcheck disable=SC2034 # for the cases
HERE=$(realpath "${BASH_SOURCE[0]%/*}")
OLD=$(realpath -e "${1:?the old installation}") && NEW=$(realpath -e "${2:?the new installation}") || exit 2

if [[ -z ${UPGRADE_WORK:-} ]]; then
	UPGRADE_WORK=$(mktemp -d) && export UPGRADE_WORK || exit 2
	timeout --kill-after=2 "${LIMIT:-1800}" unshare --net --mount --propagation private --pid --fork --kill-child --mount-proc \
		"$0" "$OLD" "$NEW"
	status=$?
	if [[ -n ${KEEP:-} ]]; then echo "kept $UPGRADE_WORK"; else rm -rf "$UPGRADE_WORK"; fi
	exit "$status"
fi
(($$ == 1)) && mount -t tmpfs none /run && mount -t tmpfs none /var/lib || exit 2

WORK=$UPGRADE_WORK
declare -A HOST_PID SERVICE_PID
checks=0 failures=0 stage=setup

# ---- assertions ------------------------------------------------------------------

abort() {
	echo "aborted, $stage: $*"
	tail -n 5 "$WORK"/*/*.log
	exit 2
}

fail() {
	echo "failed, $stage: $*"
	((++failures))
}

# wait_for COMMAND…: until it succeeds, at most 90 s
wait_for() {
	local end=$((SECONDS + 90))
	until "$@" >/dev/null 2>&1; do
		((SECONDS < end)) || return 1
		sleep 0.3
	done
}

# need COMMAND…: a step of the preparation
need() {
	local output
	output=$("$@" 2>&1) || abort "$*: $output"
}

succeeds() {
	local output
	((++checks))
	output=$("$@" 2>&1) || fail "$*: ${output:0:600}"
}

fails() {
	((++checks))
	! "$@" >/dev/null 2>&1 || fail "this succeeds: $*"
}

eventually() {
	((++checks))
	wait_for "$@" || fail "$*: $("$@" 2>&1 | head -c 600)"
}

# prints PATTERN COMMAND…: a test for the three above
prints() {
	local output
	output=$("${@:2}" 2>&1)
	# shellcheck disable=SC2053 # a pattern
	[[ $output == $1 ]] || { echo "$output"; return 1; }
}

# finish REMARK: prints the last line, and exits
finish() {
	echo "$checks checks, $failures failed${1:+; $1}"
	exit $((failures > 0))
}

# ---- hosts -------------------------------------------------------------------------

enter_command() { ENTER=(nsenter --target "${HOST_PID[$1]}" --mount --net -- env PATH="$WORK/$1/bin:$PATH" CNI_PATH="$WORK/$1/cni"); }

# on HOST COMMAND…
on() {
	enter_command "$1"
	"${ENTER[@]}" "${@:2}"
}

# service_start HOST NAME COMMAND…: its output goes to $WORK/HOST/NAME.log
service_start() {
	enter_command "$1"
	"${ENTER[@]}" "${@:3}" >>"$WORK/$1/$2.log" 2>&1 &
	SERVICE_PID[$1/$2]=$!
}

# service_stop HOST NAME…: those that run
service_stop() {
	local name
	for name in "${@:2}"; do
		[[ -n ${SERVICE_PID[$1/$name]:-} ]] || continue
		kill "${SERVICE_PID[$1/$name]}" 2>/dev/null
		wait "${SERVICE_PID[$1/$name]}" 2>/dev/null
		unset "SERVICE_PID[$1/$name]"
	done
}

# install_release HOST INSTALLATION: new files take the places of the old ones, as with a package manager
install_release() {
	local file
	mkdir -p "$WORK/$1"/{bin,cni}
	for file in "$WORK/$1"/cni/*; do
		[[ -e $2/cni/${file##*/} ]] || rm -f "$file"
	done
	cp --remove-destination "$2"/cni/* "$WORK/$1/cni/"
	cp --remove-destination "$2/usr/bin/heddle" "$2/usr/sbin/netd" "$WORK/$1/bin/"
}

# Runs in a host's new namespaces, prints its process ID, and keeps them.
keep_host() {
	local dir
	set -e
	mount -t tmpfs none /run
	mount -t tmpfs none /var/lib
	mkdir -p /run/{netns,lock,cgroup} /run/etc/{upper,work} /var/lib/cni
	mount -t overlay etc -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work /etc
	for dir in /etc/{cni,netns,heddle,containers,docker}; do
		mkdir -p "$dir"
		mount -t tmpfs none "$dir"
	done
	rm -f /etc/resolv.conf
	echo 'nameserver 10.99.0.254' >/etc/resolv.conf
	mount --rbind /sys/fs/cgroup /run/cgroup
	mount -t sysfs none /sys
	mount --move /run/cgroup /sys/fs/cgroup
	ip link set lo up
	echo $$
	exec sleep infinity >/dev/null 2>&1
}

# host_add NAME INSTALLATION NUMBER: the node nNUMBER, at 10.99.0.NUMBER
host_add() {
	local pid
	install_release "$1" "$2"
	read -r pid < <(exec unshare --net --mount --propagation private bash -c "$(declare -f keep_host); keep_host") || abort "no host $1"
	HOST_PID[$1]=$pid
	need ip link add "to-$1" master lan up type veth peer name eth0 netns "$pid"
	need on "$1" sh -ec "ip address add 10.99.0.$3/24 dev eth0; ip link set eth0 up; ip route add default via 10.99.0.254
		echo 'name = n$3' >/etc/heddle/netd.conf"
}

host_unplug() { ip link delete "to-$1"; }

netd_start() {
	service_start "$1" netd netd
	wait_for on "$1" heddle netd status || abort "netd of $1 does not start"
}

client_gets() { ip netns exec client curl -sf -m 2 "http://$1/"; }

ip link set lo up
ip link add lan up type bridge
ip netns add client
ip link add to-client master lan up type veth peer name eth0 netns client
ip -n client address add 10.99.0.254/24 dev eth0
ip -n client link set eth0 up
