#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The section "To 2.3.0" of docs/old-releases.md, typed as a whole on one node of a cluster under traffic, and then the upgrade again.

# shellcheck disable=SC2034,SC2154 # installation.bash prints $stage; the library sets variables

load downgrade

setup() { downgrade_setup 2.3.0; }
teardown() { downgrade_teardown; }

print_section() { sed -n '/^### To 2\.3\.0$/,/^### /p' "$TOP_DIR/docs/old-releases.md"; }

downgrade() {
	local install='/^[0-9]\. Install 2\.3\.0/' key
	stage='before the installation of 2.3.0'
	# shellcheck disable=SC2016 # Markdown
	key=$(print_section | sed -n 's/.* read `\(.*\)` in `heddle netd status --json`.*/\1/p')
	heddle n1 netd status --json | jq -e ".$key | . > 0 and . <= 4096"
	type_blocks "$install,\$d"
	install_and_restart "$OLD_INSTALL"
	stage='after the installation of 2.3.0'
	lists_hold agent 8084
	is_internal tv
	type_blocks "1,${install}d"
}

check_old_release() {
	stage='at 2.3.0'
	check_any_release
	not docker_reaches proxy -I "$MAIN" "$CLIENT"
	not pings pc "$CLIENT"
	wait_for has_only_rules_of_2_3_0 n1
}

@test "a node follows the manual's downgrade to 2.3.0 under traffic, works there, and is upgraded again" {
	create_cluster "$NEW_INSTALL"
	# A rule by source address, as for a second uplink, brings the table heddle_answers, and moves the mesh's rules ahead of it.
	on_host n1 ip rule add from 192.0.2.1 table 200
	add_lan
	add_docker
	check_since_2_4_0
	start_traffic

	downgrade
	check_old_release
	use_old_release

	stage='after the upgrade'
	install_and_restart "$NEW_INSTALL"
	check_since_2_4_0
	check_traffic
}
