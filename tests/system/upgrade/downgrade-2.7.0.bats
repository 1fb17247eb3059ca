#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The section "To 2.7.0" of docs/upgrade.md: one node of a cluster under traffic is downgraded, and then upgraded again.
# The other tests show what 2.7.0 does with the rules that it inherits.  kubernetes-firewall.bats has the step for Kubernetes.

# shellcheck disable=SC2034,SC2154 # installation.bash prints $stage; the library sets variables

load downgrade

setup() { downgrade_setup 2.7.0; }
teardown() { downgrade_teardown; }

# The container "guest", on a bridge of Docker's, reaches n2 but not the overlay's container there.
guest_is_kept_out() {
	wait_for docker_reaches guest "$N2"
	not docker_reaches guest "$(address_of grid n2)"
}

@test "a node follows the manual's downgrade to 2.7.0 under traffic, works there, and is upgraded again" {
	create_cluster "$NEW_INSTALL"
	add_lan
	add_docker
	docker n1 network create --subnet 10.65.0.0/24 own
	run_on n1 guest own
	check_since_2_4_0
	guest_is_kept_out
	start_traffic

	install_and_restart "$OLD_INSTALL"
	stage='at 2.7.0'
	check_since_2_4_0
	use_old_release
	guest_is_kept_out

	stage='after the upgrade'
	install_and_restart "$NEW_INSTALL"
	check_since_2_4_0
	guest_is_kept_out
	check_traffic
}

@test "2.7.0 keeps the rule that FORWARD got in advance behind appended rules, and its restore-host deletes it" {
	host_with_release n1 "$NEW_INSTALL" 1
	host_at n2 2
	on_host n1 mkdir -p /var/lib/docker
	on_host n1 sysctl -qw net.ipv4.ip_forward=0
	heddle n1 network create web
	container_attach n1 app --network web

	stage='at 2.7.0'
	install_release n1 "$OLD_INSTALL"
	heddle n1 check app
	on_host n1 iptables -A FORWARD -d "$N2" -j DROP
	wait_for pings app "$N2"
	heddle n1 repair
	not pings app "$N2"
	# As a later dockerd does.
	on_host n1 iptables -P FORWARD DROP
	wait_for pings app "$CLIENT"

	on_host n1 iptables -P FORWARD ACCEPT
	heddle n1 detach app
	heddle n1 restore-host
	[[ $(on_host n1 iptables -S FORWARD) != *--mark* ]]
}

# The container c1 is on a port of the switch gw0, and serves HTTP.
add_switch() {
	container_new n1 c1
	on_host n1 sysctl -qw net.ipv4.ip_forward=1
	on_host n1 ip -batch - <<-END
		link add gw0 up type bridge
		address add 10.76.0.254/24 dev gw0
		link add port1 master gw0 up type veth peer name eth0 netns c1
	END
	in_container n1 c1 ip -batch - <<-END
		address add 10.76.0.1/24 dev eth0
		link set eth0 up
		route add default via 10.76.0.254
	END
	echo hello >"$BATS_TEST_TMPDIR/index.html"
	daemon_start n1 httpd ip netns exec c1 busybox httpd -f -p 80 -h "$BATS_TEST_TMPDIR"
}

# portmap VERB: for the port 8080 of c1, after a plugin whose result names only the switch port
portmap() {
	on_host n1 env CNI_COMMAND="$1" CNI_CONTAINERID=c1 CNI_IFNAME=eth0 CNI_NETNS=/run/netns/c1 "$PLUGINS/portmap" <<-END
		{"cniVersion": "1.0.0", "name": "switch", "type": "portmap",
		 "runtimeConfig": {"portMappings": [{"hostPort": 8080, "containerPort": 80, "protocol": "tcp"}]},
		 "prevResult": {"cniVersion": "1.0.0", "interfaces": [{"name": "port1"}, {"name": "eth0", "sandbox": "/run/netns/c1"}],
		                "ips": [{"address": "10.76.0.1/24", "interface": 1}]}}
	END
}

loopback_gets() { on_host n1 curl -sf -m 1 -o /dev/null http://127.0.0.1:8080/; }

@test "behind a switch port, a port works at 2.7.0, and CHECK passes only after a restart" {
	host_with_release n1 "$NEW_INSTALL" 1
	add_switch
	portmap ADD
	portmap CHECK

	stage='at 2.7.0'
	install_release n1 "$OLD_INSTALL"
	wait_for client_gets 10.99.0.1:8080
	wait_for loopback_gets
	not portmap CHECK
	portmap DEL
	not has_elements_of switch
	portmap ADD
	portmap CHECK
	wait_for client_gets 10.99.0.1:8080
	not loopback_gets
}
