#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# An allow-list holds from a container's first instruction, although Docker 26 creates the namespace only after Join.  The
# runtime `gated` waits between the two, so a driver that ends there is infinitely late.
#
# covers: drivers/docker/{gwbridge-closure.*,hidden-gateway.*,endpoint.c} lib/kernel/tc.*

# shellcheck disable=SC2154,SC2016 # set by the library; scripts for other shells

export HEDDLE_DOCKER=26

load ../../lib/cluster
load ../../lib/engine

setup() {
	need_dockerd
	hosts_setup
	host_start a b
	behind_router a b
	stub_resolver a
	GATE=$BATS_TEST_TMPDIR/gate
	printf '%s\n' '#!/bin/sh' "case \" \$* \" in *' create '*) touch $GATE.\$\$; flock -s $GATE true ;; esac" \
		'exec runc "$@"' >"$GATE-runc"
	chmod +x "$GATE-runc"
	DOCKERD_OPTIONS=(--add-runtime "gated=$GATE-runc" --default-runtime gated)
	docker_host a "${DOCKERD_OPTIONS[@]}"
	listen b 80
}
teardown() { docker_teardown; hosts_teardown; }

are_waiting() { (($(compgen -G "$GATE.*" | wc -l) == $1)); }

# boot_without_driver CONTAINER…: dockerd restarts them, and the driver ends after their Joins
boot_without_driver() {
	local gate
	dockerd_stop a
	rm -f "$GATE".*
	exec {gate}>"$GATE"
	flock "$gate"
	dockerd_run a "${DOCKERD_OPTIONS[@]}"
	wait_for 60 are_waiting $#
	driver_end a
	flock --unlock "$gate"
	wait_for 60 dockerd_answers a
	track "$@"
}

has_docker_port() { [[ -n $(docker a port "$1") ]]; }
has_left() { grep -q "$1" "$BATS_TEST_TMPDIR/dns-a"; }
gwbridge_is_open() { [[ -z $(on_host a tc qdisc show dev docker_gwbridge ingress) ]]; }

# count_datagrams PLACE: from now on; has_datagrams PLACE NUMBER reads the count
count_datagrams() {
	at "$1" nft 'table inet count; delete table inet count; table inet count { counter seen {}
		chain input { type filter hook input priority -500; udp dport 7 counter name seen; }; }'
}
has_datagrams() { [[ $(at "$1" nft -j list counter inet count seen | jq '.nftables[1].counter.packets') == "$2" ]]; }

# spare_is_closed CONTAINER: one datagram is sent each way, without ARP, and neither arrives
spare_is_closed() {
	local spare gateway
	spare=$(at "$1" ip -4 -j address show eth1 | jq -r '.[0].addr_info[0].local')
	gateway=$(at a ip -4 -j address show docker_gwbridge | jq -r '.[0].addr_info[0].local')
	at a ip neighbour replace "$spare" dev docker_gwbridge lladdr "$(at "$1" ip -j link show eth1 | jq -r '.[0].address')"
	at "$1" ip neighbour replace "$gateway" dev eth1 lladdr "$(at a ip -j link show docker_gwbridge | jq -r '.[0].address')"
	count_datagrams a
	count_datagrams "$1"
	at a bash -c "echo >/dev/udp/$spare/7" || :
	at "$1" bash -c "echo >/dev/udp/$gateway/7"
	has_datagrams a 0 && has_datagrams "$1" 0
}

@test "at a boot whose driver is killed, and after a flush, no packet and no query passes a list" {
	local name
	name_server a 127.0.0.8 8
	network_new a internet --subnet 10.7.1.0/24 -o allow-egress=internet
	network_new a names --subnet 10.7.2.0/24 -o allow-egress=good.example.com:443
	network_new a servers --subnet 10.7.3.0/24 -o dns-servers=127.0.0.8
	run_on a web internet --restart always --stop-timeout 0 -p 8080:80
	run_on a agent names --restart always --stop-timeout 0 -p 8081:80
	run_on a job servers --restart always --stop-timeout 0
	wait_for gwbridge_is_open

	boot_without_driver web agent job
	has_docker_port web
	not has_docker_port agent
	not connects web "$(host_ip b)" 80
	for name in agent job; do not resolves $name secret.example.com 192.0.2.7; done
	not has_left secret
	flush_all_but_docker a
	spare_is_closed web

	driver_start a
	heddle a repair || :
	wait_for gwbridge_is_open
	listen web 80
	listen agent 80
	wait_for connects b "$(host_ip a)" 8080
	wait_for connects b "$(host_ip a)" 8081
	wait_for resolves agent good.example.com 192.0.2.7
	wait_for resolves job www.example.com 192.0.2.8

	# dockerd still knows no gateway, so heddle forwards.
	heddle a network update --allow-egress all names
	wait_for resolves agent www.example.com 192.0.2.7
	connects agent "$(host_ip b)" 80
}

@test "docker_gwbridge is not closed while something else uses it, and the container gets no spare" {
	network_new a internet --subnet 10.7.1.0/24 -o allow-egress=internet
	run_on a first internet -p 8080:80
	has_docker_port first
	wait_for gwbridge_is_open
	docker_refused a /missing run --rm --network internet -p 8083:80 --entrypoint /missing bb
	gwbridge_is_open
	run_tracked guest docker_gwbridge
	run_tracked second internet -p 8081:80
	not has_docker_port second
	connects guest "$(host_ip b)" 80
	listen second 80
	wait_for connects b "$(host_ip a)" 8081

	docker a rm --force guest
	on_host a touch /var/lib/docker/swarm/docker-state.json
	run_on a third internet -p 8082:80
	not has_docker_port third
}

@test "a docker_gwbridge without enable_icc=false gives no spare" {
	docker a network create --subnet 10.7.0.0/24 -o com.docker.network.bridge.name=docker_gwbridge docker_gwbridge
	network_new a internet --subnet 10.7.1.0/24 -o allow-egress=internet
	run_tracked first internet -p 8080:80
	not has_docker_port first
	listen first 80
	wait_for connects b "$(host_ip a)" 8080
}

# bats test_tags=slow
@test "a container under a list of names keeps its port and its other networks" {
	network_new a names --subnet 10.7.2.0/24 -o allow-egress=good.example.com:443
	network_new a open --subnet 10.7.1.0/24
	run_tracked app names --stop-timeout 0 -p 8080:80
	listen app 80
	docker a network connect open app
	wait_for resolves app www.example.com 192.0.2.7
	routes_via app 10.7.2.1
	connects b "$(host_ip a)" 8080
	docker a network disconnect names app
	wait_for connects app "$(host_ip b)" 80
	wait_for connects b "$(host_ip a)" 8080
	resolves app www.example.com 192.0.2.7

	# Beside an open network, all names resolve anyway, so it has a spare.
	docker a network connect names app
	stop_listeners
	docker a restart app
	has_docker_port app
	track app
	wait_for routes_via app 10.7.2.1
}

@test "Traefik serves a container without a spare by the label with its port" {
	local traefik=$ENGINES_DIR/traefik/bin/traefik
	[[ -x $traefik ]] || skip "no Traefik: run tests/lib/bin/fetch traefik"
	network_new a names --subnet 10.7.2.0/24 -o allow-egress=good.example.com:443
	docker a run --detach --name app --network names --stop-timeout 0 -p 8080:80 \
		--label 'traefik.http.routers.app.rule=PathPrefix(`/`)' --label traefik.http.services.app.loadbalancer.server.port=80 \
		bb httpd -f -p 80 -h /etc
	not has_docker_port app
	daemon_start a traefik "$traefik" --global.checknewversion=false --global.sendanonymoususage=false \
		--entrypoints.web.address=:8000 --providers.docker.endpoint=unix:///run/docker.sock
	wait_for 60 at b curl -sf --noproxy '*' --max-time 5 "http://$(host_ip a):8000/hostname"
}
