#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# open-connections - connections to a VIP outlast the probes of heddle why, and a path MTU that falls
#
#	host a: client, local ── tunnel ── host b: task of the service echo
#
# covers: host/why/{probe,mtu-black-hole}.c netd/plane/pmtu-errors.*

load ../../lib/cluster

VIP=10.77.0.100 VIP6=fd77::100

setup() {
	hosts_setup
	cluster_start a b
	gateway_answers a b
	heddle a network create --scope swarm --subnet 10.77.0.0/24 --ipv6 --subnet fd77::/64 web
	network_everywhere web a b
	heddle a service create --network web --ip $VIP --ip $VIP6 -p 8080:7 -p 8080:7/udp echo
	container_attach a client --network web --resolv-conf
	container_attach b task --network web --alias echo -p 8081:7
	daemon_start b echo ip netns exec task "$PY_DIR/echo.py" serve
	wait_for_server tcp 7 in_container b task
	settle a b
	CONNECTIONS=()
}
teardown() { hosts_teardown; }

# open_connection ADDRESS [COMMAND…]: a connection from host a, whose messages fill several packets
open_connection() {
	local name=client${#CONNECTIONS[@]}
	wait_for on_host a "${@:2}" "$PY_DIR/echo.py" "$1" 1 100
	daemon_start a "$name" "${@:2}" "$PY_DIR/echo.py" "$1" "$BATS_TEST_TMPDIR/$name" 5000
	CONNECTIONS+=("$BATS_TEST_TMPDIR/$name")
	wait_for test -s "$BATS_TEST_TMPDIR/$name"
}

has_more_bytes() { (($(wc -c <"$1") > $2)); }

all_continue() {
	local file
	for file in "${CONNECTIONS[@]}"; do wait_for has_more_bytes "$file" $(($(wc -c <"$file") + 2)); done
}

# The routes with their exceptions, the routing rules and the open connections, of both hosts and of the client.
print_state() {
	local enter
	for enter in 'on_host a' 'on_host b' 'in_container a client'; do
		# shellcheck disable=SC2016 # for that shell
		$enter sh -c 'for v in -4 -6; do ip $v route show table all; ip $v route show cache; ip $v rule; done' | grep -Ev 'fe80:|ff00:'
		$enter ss -Htn state established '( sport = 7 or dport = 7 )' | awk '{ print $3, $4 }' | sort
	done
}
state_is() { diff <(echo "$1") <(print_state); }

# bats test_tags=slow
@test "no kind of probe changes a route, its exceptions or an open connection" {
	local before question b status
	b=$(host_ip b)
	container_attach a local --network web -p 8082:7
	daemon_start a echo ip netns exec local "$PY_DIR/echo.py" serve
	wait_for_server tcp 7 in_container a local
	open_connection $VIP ip netns exec client
	open_connection $VIP6 ip netns exec client
	before=$(print_state)

	# Host b forwards the first three into the overlay, and so answers a full-sized packet with an ICMP error.
	for question in "host $b:8080" 'host [fd00:99::2]:8080' "host $b:8081" "client $b:8080" "host $VIP:7" "client $VIP:7" "client [$VIP6]:7" \
		'client task:7' 'client local:7' '--connect client echo:7' 'outside :8080' '10.99.0.77 :8082'; do
		# shellcheck disable=SC2086 # words
		(set -f && heddle a why $question)
		wait_for state_is "$before"
	done
	for question in "host $b:8080/udp" "client $VIP:7/udp" 'outside :8080/udp' 'client task:9'; do
		status=0
		# shellcheck disable=SC2086 # words
		heddle a why $question || status=$?
		((status <= 2))
		wait_for state_is "$before"
	done
	all_continue
}

# survives_lower_mtu BR_NETFILTER
survives_lower_mtu() {
	on_host a sysctl -qew net.bridge.bridge-nf-call-ip{,6}tables="$1"
	open_connection $VIP ip netns exec client
	open_connection $VIP6 ip netns exec client
	open_connection $VIP
	open_connection $VIP6
	# Host b forwards this datagram into the overlay, where it does not fit.
	head -c 1460 /dev/zero | on_host a socat -u - "UDP:$(host_ip b):8080,mtudiscover=2"
	wait_for on_host a sh -c "ip route get $(host_ip b) | grep -q 'mtu 1450'"
	all_continue
}

has_no_clsact() { [[ $(on_host a tc qdisc show dev "$1") != *clsact* ]]; }

# A qdisc on the VXLAN device keeps the fast path off the uplink.
@test "open connections to a VIP survive a lower path MTU to the task's host, and no qdisc outlasts that" {
	local vxlan
	survives_lower_mtu 0
	vxlan=$(on_host a tc qdisc | awk '$2 == "clsact" && $5 ~ /^hv-/ { print $5 }')
	[[ $vxlan ]]
	netd_stop a
	on_host a ip route flush cache
	netd_start a
	wait_for has_no_clsact "$vxlan"
	all_continue
}
@test "they also survive it with br_netfilter" { survives_lower_mtu 1; }
