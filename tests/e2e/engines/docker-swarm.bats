#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Docker Swarm services on a cluster network, through the plugin heddle:swarm: a manager and a worker, each with a real dockerd
#
# covers: drivers/docker-plugin/* host/networks/docker-mirror.* cli/install/docker-gwbridge-and-plugin.c

load ../../lib/cluster
load ../../lib/engine
load swarm

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

# has_task HOST: ask netd first, which is cheaper to poll than dockerd
has_task() { grep -q " $1\$" <(endpoints "$1" web) && [[ -n $(task "$1") ]]; }

# serves_http FROM ADDRESS:PORT
serves_http() { [[ $(on_host "$1" curl -s -m 5 -o /dev/null -w '%{http_code}' "http://$2/") == 404 ]]; }

@test "a swarm service's tasks on two hosts are reached, resolved by name and removed" {
	need_dockerd
	local on_a
	swarm_start a b
	heddle a network create --driver overlay --scope swarm --dns --ipv6 --subnet 10.70.7.0/24 web >/dev/null
	wait_for has_config a web
	wait_for has_config b web
	heddle a docker-join --swarm --run web >/dev/null

	service a hello-world web --mode global --stop-signal KILL --publish mode=host,published=8081,target=80
	wait_for has_task a
	wait_for has_task b
	run_tasks 2 a b
	on_a=$(task a)
	all_reached in_docker a "$on_a"
	container_attach b plain --network web
	all_reached in_container b plain
	wait_for names_all 2 docker a exec "$on_a" busybox nslookup hello-world
	wait_for names_all 2 in_container b plain busybox nslookup hello-world 169.254.53.53
	docker a exec "$on_a" httpd -p 80
	wait_for serves_http b "$(host_ip a):8081"

	docker a service rm hello-world >/dev/null
	wait_for endpoints_are a web 'plain b'
}
