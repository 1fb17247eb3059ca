#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The downgrade of docs/upgrade.md: one node of a cluster under traffic goes back to the last release, and is upgraded again.
#
# The new release creates everything.  Besides the cluster's networks and services, the node n1 has
#
#	proxy	a Docker container on the networks main and app, with a TCP and a UDP port
#	agent	a Docker container on the network listed, whose ingress and egress lists have only the client
#	tv	a container of the internal network lan, on the bridge lan0, which also has the machine pc

# shellcheck disable=SC2034,SC2154 # installation.bash prints $stage; the library sets variables

load installation
load nodes
load ../../lib/engine

CLIENT=10.99.0.254 N2=10.99.0.2 MAIN=10.61.0.2 PC=192.168.50.50

setup() {
	nodes_setup
	command -v dockerd >/dev/null || fail 'no dockerd: run tests/lib/bin/fetch docker-28'
}
teardown() { docker_teardown 2>/dev/null; upgrade_teardown; }

# ---- the node -------------------------------------------------------------------------------

start_driver() {
	daemon_start n1 driver "$PLUGINS/heddle-docker"
	daemon_start n1 watch "$PLUGINS/heddle-docker" --watch
	wait_for socket_listens n1 /run/docker/plugins/heddle.sock
}

# install_and_restart INSTALLATION: what the packages do
install_and_restart() {
	install_release n1 "$1"
	daemon_stop n1 repair watch driver
	netd_stop n1
	netd_start n1
	start_driver
	daemon_start n1 repair heddle repair --watch
	heddle n1 repair --automatic
}

add_lan() {
	container_new n1 pc
	on_host n1 ip -batch - <<-END
		link add lan0 up type bridge
		address add 192.168.50.1/24 dev lan0
		link add pc0 master lan0 up type veth peer name eth0 netns pc
	END
	in_container n1 pc ip -batch - <<-END
		address add $PC/24 dev eth0
		link set eth0 up
		route add default via 192.168.50.1
	END
	on_host client ip route add 192.168.50.0/24 via 10.99.0.1
	heddle n1 network create --internal -o com.docker.network.bridge.name=lan0 \
		--subnet 192.168.50.0/24 --gateway 192.168.50.1 --ip-range 192.168.50.128/25 lan
	container_attach n1 tv --network lan
}

add_docker() {
	start_driver
	dockerd_start n1 --cgroup-parent "/heddle-upgrade-$TEST_ID" --default-ulimit nofile=1024:1024
	import_web_server n1
	# dockerd has set the policy DROP.
	on_host n1 iptables -I DOCKER-USER -i lan0 -j ACCEPT
	on_host n1 iptables -I DOCKER-USER -o lan0 -j ACCEPT
	heddle n1 network create --subnet 10.61.0.0/24 main
	heddle n1 network create --subnet 10.62.0.0/24 app
	heddle n1 network create --allow-ingress $CLIENT --allow-egress $CLIENT listed
	run_on n1 proxy main --ip $MAIN -p 8083:80 -p 8083:80/udp
	docker n1 network connect app proxy
	run_on n1 agent listed -p 8084:80
	docker n1 network create --subnet 10.65.0.0/24 own
	run_on n1 guest own
}

# ---- checks ---------------------------------------------------------------------------------

# pings CONTAINER ARGUMENT…, docker_reaches CONTAINER ARGUMENT…: within a second
pings() { in_container n1 "$1" ping -q -c 1 -W 1 "${@:2}" >/dev/null; }
docker_reaches() { in_docker n1 "$1" ping -q -c 1 -W 1 "${@:2}" >/dev/null; }
n2_gets() { on_host n2 curl -sf -m 1 -o /dev/null "http://$1/"; }

# lists_hold CONTAINER PORT
lists_hold() {
	wait_for client_gets "10.99.0.1:$2"
	wait_for docker_reaches "$1" $CLIENT
	not n2_gets "10.99.0.1:$2"
	not docker_reaches "$1" $N2
}

# is_internal CONTAINER: also with a default route of its own
is_internal() {
	in_container n1 "$1" ip route replace default via 192.168.50.1
	wait_for pings "$1" $PC
	not pings "$1" $CLIENT
	in_container n1 "$1" ip route delete default
}

# has_elements_of NETWORK
has_elements_of() { our_elements n1 2>/dev/null | grep " $1 "; }

# The container "guest", on a bridge of Docker's, reaches n2 but not the overlay's container there.
guest_is_kept_out() {
	wait_for docker_reaches guest "$N2"
	not docker_reaches guest "$(address_of grid n2)"
}

check_node() {
	check_cluster
	wait_for n2_gets 10.99.0.1:8083
	wait_for on_host n1 curl -sf -m 2 -o /dev/null 'http://[::1]:8083/'
	lists_hold agent 8084
	is_internal tv
	wait_for docker_reaches proxy -I $MAIN $CLIENT
	wait_for pings pc $CLIENT
	guest_is_kept_out
	wait_for heddle n1 doctor
}

# Containers start and stop on each kind of network, and a list can be changed.
use_old_release() {
	local network
	stage='with new containers at the old release'
	run_on n1 second listed -p 8085:80
	lists_hold second 8085
	heddle n1 network update --allow-ingress-add $N2 listed
	wait_for n2_gets 10.99.0.1:8085
	heddle n1 network update --allow-ingress $CLIENT listed
	docker n1 rm --force second
	has_elements_of lan
	heddle n1 detach tv
	not has_elements_of lan
	heddle n1 attach --network lan tv
	is_internal tv
	for network in "${NETWORKS[@]}"; do
		container_attach n1 "late-$network" --resolv-conf --network "$network"
		wait_for pings "late-$network" "$network-n2"
		heddle n1 detach "late-$network"
	done
	docker n1 restart agent
	lists_hold agent 8084
	wait_for heddle n1 doctor
}

@test "a node goes back to the last release under traffic, works there, and is upgraded again" {
	create_cluster "$NEW_INSTALL"
	add_lan
	add_docker
	check_node
	start_traffic

	install_and_restart "$OLD_INSTALL"
	stage='at the old release'
	check_node
	use_old_release
	guest_is_kept_out

	stage='after the upgrade'
	install_and_restart "$NEW_INSTALL"
	check_node
	check_traffic
}

# flushes_after_downgrade [OPTION OF NETD INIT]
flushes_after_downgrade() {
	create_cluster "$NEW_INSTALL" "$@"
	heddle n1 network create --subnet 10.61.0.0/24 main
	container_attach n1 local --network main
	start_driver
	install_and_restart "$OLD_INSTALL"
	for stage in 'after the first flush' 'after the second flush'; do
		wait_for heddle n1 doctor
		on_host n1 nft flush ruleset
		wait_for pings local $CLIENT
		wait_for pings grid-n1 $CLIENT
		wait_for on_host n1 ping -q -c 1 -W 1 "$(address_of grid n2)"
		check_cluster
	done
}

@test "the last release reopens a bridge and a plain overlay after a flush" { flushes_after_downgrade; }
@test "the last release reopens an overlay in a tunnel after a flush" { flushes_after_downgrade --tunnel; }

@test "the last release repairs and removes a container's ports in a table that it has not created" {
	host_with_release n1 "$NEW_INSTALL" 1
	heddle n1 network create --ipv6 main
	for name in one two; do container_new n1 $name; done
	heddle n1 attach --network main -p 8086:80 -p '[::1]:8087:80' one
	heddle n1 attach --network main -p 8088:80 two
	echo hello >"$BATS_TEST_TMPDIR/index.html"
	daemon_start n1 httpd ip netns exec one busybox httpd -f -p 80 -h "$BATS_TEST_TMPDIR"

	install_release n1 "$OLD_INSTALL"
	stage='at the old release'
	heddle n1 check one
	heddle n1 repair
	heddle n1 gc
	heddle n1 network update -o relay=force main
	wait_for client_gets 10.99.0.1:8086
	wait_for on_host n1 curl -sf -m 2 -o /dev/null 'http://[::1]:8087/'
	heddle n1 doctor
	heddle n1 detach one
	# Without a cached result, the elements are found by their owner.
	on_host n1 sh -ec 'rm /var/lib/cni/results/main-two-*; ip netns delete two'
	has_no_ports() { heddle n1 gc && not prints '*808[678]*' on_host n1 nft list ruleset; }
	wait_for has_no_ports
}
