#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What command/docker-bridge-behaviour.bats tests, for containers of a real dockerd.
#
# covers: lib/names/host-docker-internal.* lib/interface/lan-reply-routing.* drivers/docker/dns-lookup.c

# shellcheck disable=SC2154 # set by lib/cluster.bash

load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	host_start a b
}

teardown() {
	docker_teardown
	hosts_teardown
}

finds_host() { [[ $(docker a exec "$1" ping -c 1 -W 1 host.docker.internal) == *"($2)"* ]]; }
lan_connects() { on_host b nc -z -w 1 "$(host_ip a)" "$1"; }

@test "dockerd: host.docker.internal, a floating address, a published port beside a macvlan, and an IPv6-only network" {
	need_dockerd
	# No DNS server listens there.
	echo 'nameserver 127.0.0.1' >"$BATS_TEST_TMPDIR/resolv.conf"
	on_host a mount --bind "$BATS_TEST_TMPDIR/resolv.conf" /etc/resolv.conf
	docker_host a
	heddle a network create --subnet 10.1.0.0/24 web
	heddle a network create -d macvlan -o parent=eth0 --subnet 10.99.0.0/24 --gateway 10.99.0.2 --ip-range 10.99.0.200/30 lan
	run_on a app web -p 8080:80
	docker a exec -d app httpd -p 80
	wait_for 40 finds_host app 10.1.0.1
	# Host b has no route to this address, so a reply shows that it was masqueraded.
	docker a exec --privileged app ip address add 10.1.0.200/24 dev eth0
	wait_for 40 docker a exec app ping -c 1 -W 1 -I 10.1.0.200 "$(host_ip b)"
	docker a network connect lan app
	wait_for 40 lan_connects 8080

	# Docker has networks without IPv4 from version 28 on.
	if (($(docker a version -f '{{.Server.Version}}' | cut -d. -f1) >= 28)); then
		heddle a network create --ipv4=false --ipv6 --subnet fd00:8::/64 six
		run_on a only six
		docker_pings a only fd00:8::1
	fi
}
