#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The section "To 2.6.0" of docs/upgrade.md, typed on one node of a cluster under traffic, and then the upgrade again.
# The other tests show what 2.6.0 does with and without a step.

# shellcheck disable=SC2034,SC2154 # installation.bash prints $stage; the library sets variables

load downgrade

REMOTE=10.64.0.9

setup() { downgrade_setup 2.6.0; }
teardown() { downgrade_teardown; }

print_section() { sed -n '/^### To 2\.6\.0$/,/^### /p' "$TOP_DIR/docs/upgrade.md"; }

n1_has_route_to_remote() { [[ -n $(on_host n1 ip route show "${REMOTE%.*}.0/24") ]]; }

# n1 joins the overlay "far", whose only container is on n2.
add_empty_overlay() {
	on_host n1 tee -a /etc/heddle/netd.conf >/dev/null <<<'always-in = far'
	netd_stop n1
	netd_start n1
	heddle n2 network create --scope swarm --subnet "${REMOTE%.*}.0/24" far
	container_attach n2 remote --network far --ip $REMOTE
	wait_for on_host n1 ping -q -c 1 -W 1 $REMOTE
	not docker_reaches proxy $REMOTE
}

@test "a node follows the manual's downgrade to 2.6.0 under traffic, works there, and is upgraded again" {
	create_cluster "$NEW_INSTALL"
	add_lan
	add_docker
	add_empty_overlay
	check_since_2_4_0
	start_traffic

	stage='before the installation of 2.6.0'
	type_blocks 's/NETWORK/listed/'
	on_host n1 sed -i '/^always-in/d' /etc/heddle/netd.conf
	install_and_restart "$OLD_INSTALL"
	stage='at 2.6.0'
	check_since_2_4_0
	wait_for not n1_has_route_to_remote
	not docker_reaches proxy $REMOTE
	use_old_release

	stage='after the upgrade'
	install_and_restart "$NEW_INSTALL"
	check_since_2_4_0
	check_traffic
}

@test "beside a docker_gwbridge with another device name, allow-lists hold at 2.6.0 only with the manual's option" {
	host_with_release n1 "$NEW_INSTALL" 1
	host_at n2 2
	start_driver
	dockerd_start n1 --cgroup-parent "/heddle-upgrade-$TEST_ID" --default-ulimit nofile=1024:1024
	import_web_server n1
	docker n1 network create --subnet 10.65.0.0/24 docker_gwbridge
	heddle n1 network create --allow-ingress "$CLIENT" --allow-egress "$CLIENT" prepared
	heddle n1 network create --allow-ingress "$CLIENT" --allow-egress "$CLIENT" forgotten
	run_on n1 agent prepared -p 8084:80
	run_on n1 stray forgotten -p 8085:80
	lists_hold agent 8084
	lists_hold stray 8085
	type_blocks 's/NETWORK/prepared/'

	stage='at 2.6.0'
	install_release n1 "$OLD_INSTALL"
	daemon_stop n1 watch driver
	start_driver
	heddle n1 repair --automatic
	lists_hold agent 8084
	docker n1 restart agent stray
	lists_hold agent 8084
	wait_for docker_reaches stray "$N2"
}

@test "a VPN's rule captures an encrypted network at 2.6.0 only if it has protocol kernel" {
	((${#NETWORKS[@]} > 1)) || skip 'no WireGuard'
	create_cluster "$NEW_INSTALL"
	on_host n1 ip link add vpn0 up type bridge
	on_host n1 ip -6 route add default dev vpn0 table 52
	on_host n1 ip -6 rule add priority 5270 lookup 52 protocol kernel
	wait_for pings_by_name vault n1 n2

	stage='at 2.6.0'
	install_release n1 "$OLD_INSTALL"
	netd_stop n1
	netd_start n1
	wait_for not pings_by_name vault n1 n2
	on_host n1 ip -6 rule delete priority 5270
	on_host n1 ip -6 rule add priority 5270 lookup 52
	wait_for pings_by_name vault n1 n2
}

# write_site GATEWAY
write_site() {
	on_host n1 tee /etc/cni/net.d/site.conflist >/dev/null <<-END
		{"cniVersion": "1.0.0", "name": "site", "plugins": [
			{"type": "bridge", "bridge": "site0", "ipam": {"type": "host-local", "subnet": "fd00:63::/64", "gateway": "$1"}}]}
	END
}

@test "2.6.0 detaches a container whose gateway is outside the subnet, but attaches one only with another gateway" {
	host_with_release n1 "$NEW_INSTALL" 1
	on_host n1 mkdir -p /etc/cni/net.d
	write_site fe80::1
	container_attach n1 kiosk --network site

	stage='at 2.6.0'
	install_release n1 "$OLD_INSTALL"
	heddle n1 detach kiosk
	prints '*fe80::1*' heddle n1 attach --network site kiosk
	not in_container n1 kiosk ip link show eth0
	write_site fd00:63::1
	heddle n1 attach --network site kiosk
	heddle n1 check kiosk
}
