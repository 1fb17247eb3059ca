#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Docker Swarm services on a cluster network, through the plugin heddle:swarm: a manager and a worker, each with a real dockerd
#
# covers: drivers/docker-plugin/* host/networks/docker-mirror.* cli/install/swarm-plugin.c drivers/docker/swarm-names.*

load ../../lib/cluster
load ../../lib/engine
load swarm

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

# has_task HOST: ask netd first, which is cheaper to poll than dockerd
has_task() { grep -q " $1\$" <(endpoints "$1" web) && [[ -n $(task "$1") ]]; }

# serves_http FROM ADDRESS:PORT
serves_http() { [[ $(on_host "$1" curl -s -m 5 -o /dev/null -w '%{http_code}' "http://$2/") == 404 ]]; }

# image_labels_give_no_name: a stack's task has its short name; a container and a task with the same labels from their image have not
image_labels_give_no_name() {
	local ask=(in_container b plain busybox nslookup) name
	busybox_import docker a import --change 'LABEL com.docker.swarm.service.name=shop com.docker.stack.namespace=my'
	docker a run --detach --name shop.1.old --network web --network-alias tool --stop-signal KILL bb >/dev/null
	service a my_db web --constraint node.role==manager --stop-signal KILL
	docker a stack deploy --resolve-image never --compose-file - real >/dev/null <<-END
		version: "3.8"
		services:
		  cache: {image: bb, networks: [web], stop_signal: KILL, deploy: {placement: {constraints: [node.role==manager]}}}
		networks:
		  web: {external: true}
	END
	# A container's aliases and its service's names are published together.
	for name in tool my_db real_cache cache; do wait_for names_all 1 "${ask[@]}" "$name" 169.254.53.53; done
	for name in shop db; do names_all 0 "${ask[@]}" "$name" 169.254.53.53; done
	docker a service rm my_db real_cache >/dev/null
}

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
	image_labels_give_no_name
}

# Docker 29 lists no subnets for a config-only network.  An entry that is created without them gives the same reply.
# bats test_tags=slow
@test "a config-only entry without listed subnets is replaced only if its label lacks the network's" {
	need_dockerd
	local id
	entry() { docker_get a /networks/heddle-web | jq -er "$1"; }
	sync_networks() { on_host a "$PLUGINS/heddle-docker" --sync; }
	# recreate_entry FILTER: jq's; the lock keeps a sync out
	recreate_entry() {
		local body
		body=$(entry "{Name, ConfigOnly, Options, Labels, IPAM} | .IPAM.Config = [] | $1")
		# shellcheck disable=SC2016 # for the host's shell
		id=$(on_host a flock /var/lib/heddle/docker.lock sh -ec '
			curl -sf --unix-socket /run/docker.sock -X DELETE http://docker/networks/heddle-web
			curl -sf --unix-socket /run/docker.sock --json "$0" http://docker/networks/create' "$body" | jq -er .Id)
	}
	cluster_start a
	docker_host a
	heddle a install --engine docker --swarm --write
	heddle a network create --driver overlay --ipv6 --subnet 10.70.7.0/24 web
	wait_for has_config a web

	recreate_entry .
	sync_networks
	[[ $(entry .Id) == "$id" && $(heddle a doctor) != *'lacks one of the subnets'* ]]

	for filter in '.Labels["heddle.subnets"] = "10.70.7.0/24"' 'del(.Labels["heddle.subnets"])'; do
		recreate_entry "$filter"
		sync_networks
		[[ $(entry '.Labels["heddle.subnets"]') == 10.70.7.0/24,fd* ]]
	done
}
