# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2034 # variables for the library and the tests
#
# installed-hosts - two hosts with heddle's plugins in their usual place, for the machine's own engines
#
#	   outside                       a                      far
#	198.51.100.2 ------------- 198.51.100.1
#	2001:db8::2                2001:db8::1
#	                           203.0.113.1 ---------- 203.0.113.2
#
# The engines run on a.  far is a second cluster node, with one namespace in the cluster's networks.  Unlike the tests of
# tests/e2e, these keep all default paths: the plugins are in /opt/cni/bin, and `heddle install` configures the engines.  Run them
# under tests/lib/bin/apart.

ENGINE_TESTS_DIR=$(cd "${BASH_SOURCE[0]%/*}" && pwd)
# Debian 12's Docker, if it is unpacked.  CI tests the latest.
export HEDDLE_DOCKER=${HEDDLE_DOCKER:-20}
# shellcheck source=tests/lib/cluster.bash
source "$ENGINE_TESTS_DIR/../../lib/cluster.bash"
# shellcheck source=tests/lib/outside.bash
source "$ENGINE_TESTS_DIR/../../lib/outside.bash"
HOLD_SECONDS=7200
PATIENCE=30 # seconds, for a reply that takes one at most
CLUSTER_IP=203.0.113.1
FAR_IP=203.0.113.2

# ---- start and stop ----------------------------------------------------------

# use_installed: in each process that shares the hosts.  Without PLUGINS, heddle searches its default directories.
use_installed() {
	HEDDLE=$STATE/bin/heddle NETD=$STATE/bin/netd NETD_ASK=$STATE/bin/ask PLUGINS=
	HOST_ETC=/proc/${HOST_PIDS[a]}/root/etc
}
[[ -z ${SHARED_HOSTS:-} ]] || use_installed

# installed_host_make NAME: with no engine's settings, and no plugins but those in $STATE/cni
installed_host_make() {
	host_make "$1" && host_mount_etc "$1" && on_host "$1" sh -ec "
		rm -rf /etc/resolv.conf /etc/containerd /etc/containers/containers.conf.d /etc/docker /etc/heddle /etc/lxc/heddle.conf
		echo nameserver $OUTSIDE_IP >/etc/resolv.conf
		mkdir -p /opt
		for dir in /dev/shm /opt /usr/lib/cni; do mount -t tmpfs tmpfs \$dir; done
		mkdir -p /run/netns /run/systemd /var/lib/cni /var/lib/lxc /opt/cni/bin
		mount --bind '$STATE/cni' /opt/cni/bin"
}

# installed_hosts_start: sets $STATE, a directory that an unprivileged user can reach.  It has a copy of the build, which a
# concurrent build does not replace, and the image as rootfs/ and bb.tar.  A script's logs go there, too.
installed_hosts_start() {
	STATE=$(mktemp -d /tmp/heddle-engines.XXXXXX) || return
	export STATE
	[[ -n ${BATS_FILE_TMPDIR:-} ]] || export BATS_TEST_TMPDIR=$STATE
	mkdir "$STATE"/{bin,cni,pause}
	cp "$PLUGINS"/* "$STATE/cni" && cp "$HEDDLE" "$NETD" "$NETD_ASK" "$STATE/bin/" || return
	busybox_root "$STATE/rootfs" && "$PY_DIR/cri.py" image "$STATE/bb.tar" || return
	hosts_setup
	installed_host_make a && host_mount_sys a && outside_start a || return
	installed_host_make far && host_link a far far to-a || return
	on_host a ip address add $CLUSTER_IP/30 dev far
	on_host far ip address add $FAR_IP/30 dev to-a
	hosts_share
	use_installed
}

# installed_hosts_stop: also kills the daemons that other processes have started
installed_hosts_stop() {
	local host
	for host in "${!HOST_PIDS[@]}"; do
		# shellcheck disable=SC2046 # a list
		kill -KILL $(processes_of "$host") || :
	done
	hosts_teardown
	rm -rf "${STATE:-}"
} 2>/dev/null

# ---- the cluster -------------------------------------------------------------

# netd_install HOST NAME ADDRESS: its config file, at the default path
netd_install() {
	on_host "$1" mkdir -p /etc/heddle
	printf '%s\n' "name = $2" "advertise = $3" | on_host "$1" tee /etc/heddle/netd.conf >/dev/null
}

both_are_alive() { [[ $(heddle a node ls --format '{{.State}}') == $'alive\nalive' ]]; }

# netd_up: a cluster of both hosts, on first use.  Not by netd_start, whose netd ends with the calling process.
netd_up() {
	[[ -z ${DAEMON_PIDS[a/netd]:-} ]] || return 0
	netd_install a host "$CLUSTER_IP"
	netd_install far far "$FAR_IP"
	on_host a "$NETD" init >/dev/null
	daemon_start a netd "$NETD"
	daemon_start far netd "$NETD"
	wait_for netd_answers a
	wait_for netd_answers far
	on_host far "$NETD" join "$(heddle a token create)" "$CLUSTER_IP" >/dev/null
	wait_for both_are_alive
	heddle far key open "$(heddle a key seal far)" >/dev/null # as doctor recommends
}

far_knows() { heddle far network inspect "$1" >/dev/null 2>&1; }

# far_attach NETWORK: attach its namespace, once it has learned of the network
far_attach() {
	wait_for far_knows "$1"
	on_host far ip netns add away
	heddle far attach --network "$1" away >/dev/null
}

far_detach() {
	on_host far test -e /run/netns/away || return 0
	heddle far detach away >/dev/null
	on_host far ip netns delete away
}

# far_address 4|6
far_address() {
	on_host far ip -netns away -json "-$1" address show dev eth0 scope global | jq -r '[.[].addr_info[].local][0]'
}

far_pings() { on_host far ip netns exec away ping -n -q -i 0.2 -c 1 -w "$PATIENCE" "$1" >/dev/null; }

# ---- networks ----------------------------------------------------------------

# A dual-stack network of the given type; CRI engines use the first file.
network_up() {
	case $1 in
	bridge)
		heddle a network create --ipv6 --subnet 10.70.0.0/24 --subnet fd00:70::/64 lows >/dev/null
		;;
	macvlan)
		heddle a network create --driver macvlan --opt parent=uplink --ipv6 \
			--subnet 198.51.100.0/24 --ip-range 198.51.100.64/26 --aux-address "outside=$OUTSIDE_IP" \
			--subnet 2001:db8::/64 --ip-range 2001:db8::7000/116 lows >/dev/null
		;;
	overlay)
		netd_up
		heddle a network create --driver overlay --scope swarm -o encrypted=false --attachable --ipv6 \
			--subnet 10.70.0.0/24 --subnet fd00:70::/64 lows >/dev/null
		;;
	esac
}

network_down() {
	case $1 in
	bridge | macvlan | overlay) heddle a network rm lows >/dev/null ;;
	esac
}

# The name by which heddle's commands and hooks know the network of a cell.
network_name() {
	case $1 in
	bridge | macvlan | overlay) echo lows ;;
	*) echo "$1" ;;
	esac
}

# unmount_unused: unmount engines' network namespaces that have no process, so that gc considers them gone
unmount_unused() {
	local netns
	for netns in $(on_host a find /run/netns -name 'netns-*' -printf '%f\n'); do
		[[ -z $(on_host a ip netns pids "$netns") ]] || continue
		on_host a umount "/run/netns/$netns"
		on_host a rm "/run/netns/$netns"
	done
}

# ---- what a container has ----------------------------------------------------

# inside NAME COMMAND...: the machine's command in a container's network
inside() {
	local pid
	pid=$("${ADAPTER}_pid" "$1")
	nsenter --target "$pid" --net -- "${@:2}"
}

# address NAME 4|6: the container's, as the kernel has it
address() {
	inside "$1" ip -json "-$2" address show dev eth0 scope global | jq -r '[.[].addr_info[].local][0]'
}

# serve_inside NAME: serve_caller, in a container's network
serve_inside() {
	local pid
	pid=$("${ADAPTER}_pid" "$1")
	serve_caller a 4 nsenter --target "$pid" --net --
}

pings() { inside "$1" ping -n -c 1 -W "$PATIENCE" "$2" >/dev/null; }

# The same for a target on another host, which learns of a container slightly later.
pings_eventually() { inside "$1" ping -n -q -i 0.2 -c 1 -w "$PATIENCE" "$2" >/dev/null; }

# What attachments own on the host: links, addresses, our nftables tables, leases, results, namespaces.
# Whether a bridge is up follows its last port, a moment later.
attachments() { attachment_state a | sed -E 's/^([^ ]+ +)(UP|DOWN|UNKNOWN) +/\1/'; }

attachments_are() { [[ $(attachments) == "$1" ]]; }
