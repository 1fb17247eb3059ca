#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The section "To 2.5.0" of docs/old-releases.md, typed on one node of a cluster under traffic, and then the upgrade again.

# shellcheck disable=SC2016,SC2034,SC2154 # sed programs; installation.bash prints $stage; the library sets variables

load downgrade

setup() { downgrade_setup 2.5.0; }
teardown() { downgrade_teardown; }

print_section() { sed -n '/^### To 2\.5\.0$/,/^### /p' "$TOP_DIR/docs/old-releases.md"; }

@test "a node follows the manual's downgrade to 2.5.0 under traffic, works there, and is upgraded again" {
	create_cluster "$NEW_INSTALL"
	add_lan
	add_docker
	# With a port, it has a spare interface, which the allow-list blocks.
	run_on n1 mover listed -p 8086:80
	check_since_2_4_0
	start_traffic

	install_and_restart "$OLD_INSTALL"
	stage='at 2.5.0'
	check_since_2_4_0
	lists_hold mover 8086
	type_blocks '/^3\. /,$d; s/CONTAINER/mover/'
	docker n1 network disconnect listed mover
	docker n1 network connect app mover
	wait_for n2_gets 10.99.0.1:8086
	use_old_release

	stage='after the upgrade'
	install_and_restart "$NEW_INSTALL"
	check_since_2_4_0
	check_traffic
}

admin_chain_holds() {
	wait_for pings kiosk "$CLIENT"
	not pings kiosk "$N2"
}

@test "an admin chain applies at 2.5.0 until its jump is lost, and again with the manual's jump" {
	host_with_release n1 "$NEW_INSTALL" 1
	host_at n2 2
	on_host n1 mkdir -p /etc/cni/net.d
	on_host n1 tee /etc/cni/net.d/site.conflist >/dev/null <<-END
		{"cniVersion": "1.0.0", "name": "site", "plugins": [
			{"type": "bridge", "bridge": "site0", "isDefaultGateway": true, "ipMasq": true,
			 "ipam": {"type": "host-local", "subnet": "10.63.0.0/24"}},
			{"type": "firewall", "iptablesAdminChainName": "SITE-ADMIN"}]}
	END
	on_host n1 iptables -N SITE-ADMIN
	on_host n1 iptables -A SITE-ADMIN -d "$N2" -j DROP
	container_attach n1 kiosk --network site
	admin_chain_holds

	stage='at 2.5.0'
	install_release n1 "$OLD_INSTALL"
	heddle n1 repair --automatic
	admin_chain_holds

	stage='without the jump, as after a boot'
	heddle n1 detach kiosk
	on_host n1 iptables -F FORWARD
	heddle n1 attach --network site kiosk
	wait_for pings kiosk "$N2"
	type_blocks '1,/^3\. /d; s/CHAIN/SITE-ADMIN/'
	admin_chain_holds
}
