#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The section "To 2.4.0" of docs/old-releases.md, typed on one node of a cluster under traffic, and then the upgrade again.
#
# Besides the containers of downgrade.bash, the node n1 has these, for which the new release stores what 2.4.0 does not know:
#
#	gate, wiki	Docker containers on the network edge, whose icc-except exempts gate, and whose ingress list has only dev=eth0
#	sites		a container on an overlay, with a wildcard alias
#	jobs.1		the task of a service with a saved command

# shellcheck disable=SC2034,SC2154 # installation.bash prints $stage; the library sets variables

load downgrade

GATE=10.63.0.10

setup() { downgrade_setup 2.4.0; }
teardown() { downgrade_teardown; }

print_section() { sed -n '/^### To 2\.4\.0$/,/^### /p' "$TOP_DIR/docs/old-releases.md"; }

add_new_features() {
	stage='with the features that 2.4.0 lacks'
	network_new n1 edge --subnet 10.63.0.0/24 --ip-range 10.63.0.128/25 -o icc=false -o icc-except=$GATE -o allow-ingress=dev=eth0
	run_on n1 gate edge --ip $GATE -p 8086:80
	run_on n1 wiki edge
	wait_for docker_reaches wiki $GATE
	wait_for client_gets 10.99.0.1:8086
	container_attach n1 sites --network 'grid:alias=*.example.com,alias=www.example.com'
	wait_for pings grid-n1 any.example.com
	heddle n1 service create --network grid jobs
	heddle n1 service scale jobs=1 -- "$DOCKER_BIN" -H unix:///run/docker.sock run bb
}

edge_is_closed() {
	wait_for on_host n1 curl -sf -m 2 -o /dev/null http://$GATE/
	not docker_reaches wiki $GATE
	not client_gets 10.99.0.1:8086
}

downgrade() {
	local install='/^[0-9]\. Install 2\.4\.0/'
	stage='before the installation of 2.4.0'
	type_blocks "$install,\$d; s/NETWORK/edge/; s/INTERFACE/eth0/"
	docker n1 restart gate wiki
	edge_is_closed
	install_and_restart "$OLD_INSTALL"
	stage='after the installation of 2.4.0'
	lists_hold agent 8084
	is_internal tv
	type_blocks "1,${install}d"
}

# scale_jobs COUNT: with the saved command
scale_jobs() {
	heddle n1 service scale "jobs=$1"
	(($(docker n1 ps --quiet --filter name=jobs | wc -l) == $1))
}

check_old_release() {
	stage='at 2.4.0'
	prints '*unknown option icc-except*' heddle n1 network create -o icc=false -o icc-except=10.64.0.10 other
	check_since_2_4_0
	prints none heddle n1 network inspect -f '{{.AllowLists.Ingress}}' edge
	[[ $(on_host n1 nft list chains) != *icc_* ]]
	# No rule in use may depend on the sets that the last step has emptied.
	not grep -E '@lan_(internal[46]|with_)|lan_neighbours|lan_crossing' <<<"$(on_host n1 nft list chain inet heddle lan_policy)"
	edge_is_closed
	docker n1 restart gate wiki
	edge_is_closed
	wait_for pings grid-n1 www.example.com
	scale_jobs 2
}

@test "a node follows the manual's downgrade to 2.4.0 under traffic, works there, and is upgraded again" {
	create_cluster "$NEW_INSTALL"
	add_lan
	add_docker
	add_new_features
	check_since_2_4_0
	start_traffic

	downgrade
	check_old_release
	use_old_release

	stage='after the upgrade'
	install_and_restart "$NEW_INSTALL"
	check_since_2_4_0
	edge_is_closed
	wait_for pings grid-n1 any.example.com
	scale_jobs 1
	check_traffic
}
