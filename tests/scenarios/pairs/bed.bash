# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034 # scripts for a host's shell; variables of the libraries
#
# bed - the hosts of the all-pairs test.  bed.py loads this file into a shell, and has the same addresses.
#
#	   a ─────────────── b ─────────────── router		the LAN: 10.99.0.0/24 and fd00:99::/64; a also has .12 and ::12
#	   └────────────── eth1 ─────────────────┘		another LAN, for a second macvlan: 10.98.0.0/24 and fd00:98::/64
#
# a and b are a cluster, and only a has engines.  The router has the internet's addresses, and routes container subnets through a.
# heddle-repair runs only on b, where it applies updates.  On a it would hide faults.

# shellcheck source=tests/lib/cluster.bash
. "${BASH_SOURCE[0]%/*}/../../lib/cluster.bash"
# shellcheck source=tests/lib/engine.bash
. "${BASH_SOURCE[0]%/*}/../../lib/engine.bash"
HOLD_SECONDS=14400
PATH=$PODMAN5_PATH:$PATH

bed_route() {
	on_host a ip address add 10.99.0.12/24 dev eth0
	on_host a ip address add fd00:99::12/64 dev eth0 nodad preferred_lft 0
	host_link a eth1 router eth1
	on_host router ip -batch - <<-END
		address add 10.98.0.3/24 dev eth1
		address add fd00:98::3/64 dev eth1 nodad
		address add 203.0.113.1 dev lo
		address add 203.0.113.2 dev lo
		address add 203.0.113.53 dev lo
		address add 2001:db8:f::1 dev lo
		address add 2001:db8:f::2 dev lo
		route add 10.128.0.0/9 via $(host_ip a)
		route add fd01::/16 via $(host_ip6 a)
	END
	behind_router a router
	behind_router b router
}

# bed_start [router] ENGINE…: with `router`, host a forwards from the start
bed_start() {
	local host
	hosts_setup
	trap bed_stop EXIT
	host_start a b router vm
	on_host vm ip link delete eth0
	bed_route
	[[ $* != *router* ]] || on_host a sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
	if [[ $* == *podman* ]]; then
		podman5_host a
		podman5_install_driver a
	fi
	for host in a b; do
		host_mount_etc $host
		on_host $host sh -c 'printf "nameserver %s\n" "$@" >/etc/resolv.conf' sh "$(host_ip router)" "$(host_ip6 router)"
	done
	[[ $* != *docker* ]] || docker_host a
	cluster_found a
	cluster_join b a
	settle a b
	key_share b a
	repair_watch b
	for host in a b router; do wait_for has_finished_dad $host; done
}

# Until then a host cannot solicit neighbours for forwarded packets, and a probe that must fail could be late instead of blocked.
has_finished_dad() { [[ -z $(on_host "$1" ip -6 address show tentative) ]]; }

bed_stop() {
	set +e
	podman5_teardown
	docker_teardown
	hosts_teardown
}

# What heddle-host-names.service does, and --undo.
host_names_start() {
	daemon_start a host-names "$PLUGINS/heddle-names" --host
	wait_for host_names_listens
}
host_names_listens() { [[ -n $(on_host a ss -Hltn 'sport = :16') ]]; }
host_names_stop() { daemon_stop a host-names && heddle a install --host-names --undo; }

# vm_add BRIDGE NUMBER: a bridge of host a, with the host vm on it.  Its addresses are outside the networks' subnets.
vm_add() {
	on_host a ip -batch - <<-END &&
		link add $1 up type bridge
		link add vnet$2 master $1 up type veth peer name vm$2 netns ${HOST_PIDS[vm]}
		address add fe80::1/64 dev $1 nodad
		route add 10.255.0.2 dev $1
		route add fd01:ffff::2 dev $1
	END
		on_host vm ip -batch - <<-END
			link set vm$2 up
			address add 10.255.0.2 dev vm$2
			address add fd01:ffff::2 dev vm$2 nodad
			address add fe80::2/64 dev vm$2 nodad
			route replace default via 10.99.0.1 dev vm$2 onlink
			route replace default via fe80::1 dev vm$2
		END
}
vm_remove() { on_host a ip link delete "vnet$2" && on_host a ip link delete "$1"; }

pid_of_host() { echo "${HOST_PIDS[$1]}"; }

# run_script HOST SCRIPT: with heddle on PATH
run_script() { on_host "$1" env PATH="${PLUGINS%/*}:$PATH" CNI_PATH="$PLUGINS" sh -c "$2"; }

# reload_firewall HOST: flush the ruleset
reload_firewall() {
	if [[ -n ${DAEMON_PIDS[$1/dockerd]:-} ]]; then flush_all_but_docker "$1"; else on_host "$1" nft flush ruleset; fi
}

# network_state HOST: the kernel objects and files in which a network or a container could leave something behind
network_state() {
	on_host "$1" sh -ec '
		ip -brief link
		ip -4 rule
		ip -6 rule
		ip route show table all
		nft --stateless list ruleset
		find /var/lib/cni /run/heddle/names /etc/cni/net.d /etc/netns ! -type d ! -name ".*" ! -name lock ! -name "last_reserved_ip.*"'
}
