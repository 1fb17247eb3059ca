# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2034 # variables of the libraries
#
# bed - the hosts of the cluster's all-pairs test.  cluster.py loads this file into a shell, and has the same addresses.
#
#	world 10.99.0.254 ── u0 ─┬─ hN 10.99.0.N and fd00:99::N
#	                         └─ router rN 10.99.0.2N ── hN 192.168.N.10
#
# h1, h2 and h3 run systemd, and keep their disks over a reboot.  The world is their gateway, and has the internet's addresses.

# shellcheck source=tests/lib/cluster.bash
. "${BASH_SOURCE[0]%/*}/../../lib/cluster.bash"
# shellcheck source=tests/lib/engine.bash
. "${BASH_SOURCE[0]%/*}/../../lib/engine.bash"
# shellcheck source=tests/lib/nat.bash
. "${BASH_SOURCE[0]%/*}/../../lib/nat.bash"
# shellcheck source=tests/lib/systemd.bash
. "${BASH_SOURCE[0]%/*}/../../lib/systemd.bash"
HOLD_SECONDS=14400
DISKS=$BATS_TEST_TMPDIR/disks
# Runs in parallel have the same PIDs, each in its own namespace.
CGROUP=heddle-systemd-${BATS_TEST_TMPDIR##*/}

# The libraries call this function of bats if the machine lacks something.
skip() { echo "$*" >&2; exit 1; }

bed_start() {
	hosts_setup
	trap bed_stop EXIT
	mkdir "$DISKS"
	mount -t tmpfs tmpfs "$DISKS"
	install_into "$DISKS/image"
	set_br_netfilter 0 on_underlay
	HOSTS_MADE=253
	host_start world
	on_host world ip -batch - <<-END
		link set eth0 address 02:00:00:00:00:fe
		address add 203.0.113.1 dev lo
		address add 203.0.113.2 dev lo
		address add 203.0.113.53 dev lo
		address add 2001:db8:f::1 dev lo
		address add 2001:db8:f::2 dev lo
	END
}

bed_stop() {
	set +e
	hosts_teardown
	machine_leave
	umount --lazy "$DISKS"
}

# set_br_netfilter 0|1 COMMAND…: in the namespace that COMMAND enters.  Without the module it is off anyway.
set_br_netfilter() {
	[[ $1 == 1 || -d /proc/sys/net/bridge ]] || return 0
	"${@:2}" sysctl -qw net.bridge.bridge-nf-call-{ip,ip6,arp}tables="$1"
}

pid_of_host() { if [[ $1 == underlay ]]; then echo "$UNDERLAY_PID"; else echo "${HOST_PIDS[$1]}"; fi; }

# add_router N [fully-random]: host hN will be behind it
add_router() {
	HOSTS_MADE=$((19 + $1))
	router_start "r$1" "192.168.$1" "${2:-}"
	on_host "r$1" ip route add default via 10.99.0.254
}

# make_disk HOST [docker]
make_disk() {
	local disk=$DISKS/$1
	mkdir -p "$disk"/kept/{layers,var/{lib,log},etc/cni,etc/systemd/system}
	cp -al "$DISKS/image" "$disk/image"
	mkdir -p "$disk/image/etc"
	echo "$1" >"$disk/image/etc/hostname"
	echo 'nameserver 203.0.113.53' >"$disk/image/etc/resolv.conf"
	machine_mask_units "$disk"
	[[ -z ${2:-} ]] || { need_unpacked_docker; machine_install_docker "$disk"; machine_configure_docker "$disk"; }
}

# power_on N LAST-BYTE BR_NETFILTER: boot host hN.  Behind a router its address is fixed.
power_on() {
	local host=h$1
	if [[ -v HOST_PIDS[r$1] ]]; then
		home_start "$host" "r$1" "192.168.$1.10"
	else
		HOSTS_MADE=$(($2 - 1))
		host_start "$host"
		on_host "$host" sh -ec 'ip route add default via 10.99.0.254; ip route add default via fd00:99::254'
	fi
	on_host "$host" ip link set eth0 address "02:00:00:00:00:0$1"
	set_br_netfilter "$3" on_host "$host"
	machine_boot "$host" "$DISKS/$host"
}

# power_off N: the cable goes first, so that no FIN or RST gets out
power_off() {
	if [[ -v HOST_PIDS[r$1] ]]; then on_host "r$1" ip link set "p-h$1" down; else on_underlay ip link set "h$1-eth0" down; fi
	machine_off "h$1"
	[[ ! -v HOST_PIDS[r$1] ]] || on_host "r$1" ip link delete "p-h$1" 2>/dev/null || :
	unset "HOST_PIDS[h$1]"
}
