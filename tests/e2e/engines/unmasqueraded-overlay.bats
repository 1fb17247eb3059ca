#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# unmasqueraded-overlay - what a LAN reaches on an overlay with ip-masq=false
# covers: host/networks/overlay-exposure.* cli/doctor/unmasqueraded-overlays.c netd/plane/{bridge-isolation,container-ports}.c
#
#	lan ---- a, which routes to the overlay ---- b, with Docker and the container "db"

# shellcheck disable=SC2154 # bats sets output

bats_require_minimum_version 1.5.0

load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() {
	docker_teardown
	hosts_teardown
}

DB=10.20.0.9
DB6=fd00:20::9

exposure_notes() { heddle a doctor --json | jq -c '[.[] | select(.check == "unmasqueraded-overlays")]'; }
# syn_arrives ADDRESS: from lan at db's unpublished port.  Whether the handshake ends depends on br_netfilter.
syn_arrives() {
	at db nft 'add table inet seen; delete table inet seen
		table inet seen { chain input { type filter hook input priority 0; tcp dport 5432 tcp flags syn counter; }; }'
	connect_briefly lan "$1" 5432 >/dev/null
	[[ $(at db nft list table inet seen) != *'packets 0 '* ]]
}

@test "the TCP ports of other nodes' containers are closed but to listed and accepted clients, and replies enter by any node" {
	local address fix
	need_dockerd
	cluster_start a b
	host_start lan
	docker_host b
	run -0 heddle a network create --scope swarm --ipv6 --subnet 10.20.0.0/24 --subnet fd00:20::/64 -o ip-masq=false web
	[[ $output == *'reaches all UDP ports'* ]]
	wait_for docker_has b web
	container_attach a near --network web
	track_namespace near a near
	run_on b db web --ip $DB --ip6 $DB6 -p 8080:80
	track_on b db
	listen db 80 5432
	listen lan 443
	on_host lan ip route add 10.20.0.0/24 via "$(host_ip a)"
	on_host lan ip route add fd00:20::/64 via "$(host_ip6 a)"
	for address in $DB $DB6; do wait_for connects a "$address" 5432; done

	[[ $(exposure_notes) == *'reaches all UDP ports'* ]]
	for address in $DB $DB6; do
		[[ $(connect lan "$address" 5432 udp) != nothing ]]
		not syn_arrives "$address"
		[[ $(connect near "$address" 5432) != nothing ]]
		[[ $(connect a "$address" 5432) != nothing ]]
	done
	wait_for connects lan "$(host_ip b)" 8080
	# These leave through b, and their replies enter through a.  Without br_netfilter, b's conntrack sees no reply.
	on_host b sysctl -qew net.bridge.bridge-nf-call-ip{,6}tables=0
	[[ $(connect db "$(host_ip lan)" 443) == "$DB to "* ]]
	[[ $(connect db "$(host_ip6 lan)" 443) == "$DB6 to "* ]]

	# Docker's policy drops a UDP reply that enters through b, until the rule of docs/cluster.md accepts it.
	on_host b iptables -P FORWARD DROP
	on_host lan ip route replace 10.20.0.0/24 via "$(host_ip b)"
	[[ $(at near "$PY_DIR/addresses.py" udp "$(host_ip lan)" 443 0.5) == nothing ]]
	on_host b iptables -I DOCKER-USER -p udp -s "$(host_ip lan)" --sport 443 -d 10.20.0.0/24 -j ACCEPT
	[[ $(connect near "$(host_ip lan)" 443 udp) != nothing ]]
	on_host lan ip route replace 10.20.0.0/24 via "$(host_ip a)"

	update_unwatched a --allow-ingress "$(host_ip lan)" web
	wait_for syn_arrives $DB
	not syn_arrives $DB6
	update_unwatched a --allow-ingress all web
	wait_for not syn_arrives $DB

	run heddle a why --json "$(host_ip lan)" $DB:5432
	fix=$(jq -r .fix <<<"$output")
	on_host a sh -c "$(cut -d '`' -f 2 <<<"$fix")"
	syn_arrives $DB
	not syn_arrives $DB6
	on_host a nft flush ruleset
	wait_for not syn_arrives $DB
	run -0 update_unwatched a -o ip-masq=true web
	[[ $output != *'not masqueraded'* && $(exposure_notes) == '[]' ]]
}
