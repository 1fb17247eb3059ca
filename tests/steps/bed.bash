# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034 # scripts for a host's shell; variables of the libraries
#
# bed - the hosts of the stepper.  world.py loads this file into a shell, and has the same addresses.
#
#	far ─────── up1 h1 eth0 ─────── lan ─────── outside ─────── h2		10.99.0.1 to .4, and fd00:99::1 to ::4
#	172.30.0.2                                  203.0.113.1, .2		h2 exists only in a cluster
#
# outside is the hosts' router and name server.  far is behind a second uplink.  All three machines route the containers' subnets
# through h1, so only its rules can stop their packets.

# shellcheck source=tests/lib/cluster.bash
. "${BASH_SOURCE[0]%/*}/../lib/cluster.bash"
# shellcheck source=tests/lib/engine.bash
. "${BASH_SOURCE[0]%/*}/../lib/engine.bash"
HOLD_SECONDS=14400

# bed_use BUILD: start heddle's programs from that directory from now on
bed_use() {
	HEDDLE=$1/heddle NETD=$1/netd PLUGINS=$1/plugins
	export CNI_PATH=$PLUGINS
}

# bed_prepare_host HOST BR_NETFILTER: each sweep of probes leaves conntrack entries, so they expire early
bed_prepare_host() {
	host_mount_etc "$1"
	on_host "$1" sh -ec '
		echo nameserver 203.0.113.1 >/etc/resolv.conf
		mkdir /run/lock
		cd /proc/sys/net
		echo 15 >netfilter/nf_conntrack_udp_timeout
		echo 2 | tee netfilter/nf_conntrack_tcp_timeout_close netfilter/nf_conntrack_tcp_timeout_syn_sent
		[ ! -d bridge ] || echo "$1" | tee bridge/bridge-nf-call-iptables bridge/bridge-nf-call-ip6tables' sh "$2"
	behind_router "$1" outside
}

# bed_start BR_NETFILTER
bed_start() {
	local host
	hosts_setup
	trap bed_stop EXIT
	host_start h1 lan outside
	bed_prepare_host h1 "$1"
	host_make far
	host_link h1 up1 far eth0
	on_host h1 ip -batch - <<-END
		address add 172.30.0.1/24 dev up1
		address add fd00:30::1/64 dev up1 nodad
	END
	on_host far ip -batch - <<-END
		address add 172.30.0.2/24 dev eth0
		address add fd00:30::2/64 dev eth0 nodad
		route add default via 172.30.0.1
		route add ::/0 via fd00:30::1
	END
	for host in lan outside; do
		on_host $host ip -batch - <<-END
			route add 10.0.0.0/10 via 10.99.0.1
			route add 172.30.0.0/24 via 10.99.0.1
			route add fd10::/16 via fd00:99::1
			route add fd00:30::/64 via fd00:99::1
		END
	done
	on_host lan ip route add 127.0.0.0/8 via 10.99.0.1
	on_host outside ip -batch - <<-END
		address add 203.0.113.1 dev lo
		address add 203.0.113.2 dev lo
		address add 2001:db8:1::1 dev lo
		address add 2001:db8:1::2 dev lo
	END
}

bed_stop() {
	set +e
	docker_teardown
	hosts_teardown
}

bed_pid() { echo "${HOST_PIDS[$1]}"; }

# bed_script HOST SCRIPT: with heddle on PATH
bed_script() { on_host "$1" env PATH="${HEDDLE%/*}:$PATH" bash -ec "$2"; }

# The watcher's first act is to record that the host did not forward before its first container.
watcher_start() {
	daemon_start "$1" watcher "$HEDDLE" repair --watch
	wait_for on_host "$1" test -e /var/lib/heddle/forwarding
}

# has_transit_filter: h1 does not route between its uplinks
has_transit_filter() {
	local family
	for family in ip ip6; do
		[[ $(on_host h1 nft list table $family heddle_transit 2>&1) == *'"up1"'* ]] || return
	done
}

# needs_no_repair HOST…: their watchers have applied the last update
needs_no_repair() {
	local host
	for host; do heddle "$host" repair --dry-run --json | jq_true '.repaired + .failed == []' >/dev/null || return; done
}

# is_spare_down CONTAINER: that Docker container of h1 has a spare, and heddle has set it down
is_spare_down() { in_docker h1 "$1" ip -j link | jq_true 'any(.ifalias and .operstate == "DOWN")' >/dev/null; }

# has_overlay_devices HOST
has_overlay_devices() { [[ -n $(on_host "$1" ip link show type vxlan) ]]; }

# hosts_check: no netd has crashed
hosts_check() {
	local host
	for host in "${!HOST_PIDS[@]}"; do netd_reap_if_dead "$host"; done
	assert_no_netd_crashed
}
