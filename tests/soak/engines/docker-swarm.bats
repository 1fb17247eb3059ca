#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Docker Swarm services on cluster networks: scaling, VIPs and faults.  The basic test is tests/e2e/engines/docker-swarm.bats.

# shellcheck disable=SC2030,SC2031,SC2154 # bats runs each test in a subshell; lib/cluster.bash sets what it says
export HEDDLE_DOCKER=${HEDDLE_DOCKER:-20}
load ../../lib/cluster
load ../../lib/engine
load ../../e2e/engines/swarm
setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

# port_forwards_to_tasks HOST…: from each of these hosts to each.  Ten requests miss no task, as a rule.
port_forwards_to_tasks() {
	local from to id
	for from; do
		for id in $(docker "$from" ps --quiet --filter label=com.docker.swarm.service.name); do
			docker "$from" exec "$id" httpd -p 80
		done
	done
	for from; do
		for to in 127.0.0.1 "$(host_ip "$1")" "$(host_ip "$2")"; do
			for ((id = 0; id < 10; id++)); do
				[[ $(on_host "$from" curl -s -m 5 -o /dev/null -w '%{http_code}' "http://$to:8080/") == 404 ]]
			done
		done
	done
}

@test "a swarm service is scaled and gets a VIP, and the plugin is removed after its last task" {
	need_dockerd
	local error
	swarm_start a b
	heddle a network create --driver overlay --scope swarm -o encrypted=false --dns --ipv6 --subnet 10.70.7.0/24 web >/dev/null
	wait_for has_config a web
	wait_for has_config b web
	heddle a docker-join --swarm --run web >/dev/null

	service a hello-world web --replicas 3
	wait_for 120 run_tasks 3 a b
	docker a service scale --detach hello-world=5 >/dev/null
	wait_for 120 run_tasks 5 a b
	[[ -n $(task a) && -n $(task b) ]]
	all_reached docker a exec "$(task a)"
	container_new b plain
	heddle b attach --network web plain >/dev/null
	all_reached in_container b plain
	wait_for names_all 5 docker a exec "$(task a)" busybox nslookup hello-world
	wait_for names_all 5 in_container b plain busybox nslookup hello-world 169.254.53.53
	# heddle's service of that name has one address for all of them, and a port on every host.
	heddle a service create --network web --publish 8080:80 hello-world >/dev/null
	wait_for names_all 1 in_container b plain busybox nslookup hello-world 169.254.53.53
	wait_for names_all 1 docker a exec "$(task a)" busybox nslookup hello-world.heddle.internal
	port_forwards_to_tasks a b
	heddle a service rm hello-world >/dev/null

	# Any container may join, from any host.
	docker b run --rm --network web bb ping -q -c 1 -W 10 hello-world
	heddle a doctor
	heddle b doctor

	# Without --config-from each host would choose addresses.
	docker a network create -d heddle:swarm --scope swarm alone >/dev/null
	service a alone alone --restart-condition none
	says_why() { error=$(docker a service ps --no-trunc --format '{{.Error}}' alone) && [[ $error == *"needs --config-from heddle-NAME"* ]]; }
	wait_for says_why
	docker a service rm alone >/dev/null

	run heddle b install --engine docker --swarm --undo
	[[ $status -eq 1 && $output == *"is on a network of heddle:swarm"* ]]
	heddle b detach plain
	docker a service rm hello-world >/dev/null
	wait_for no_tasks a b
	docker a network rm web alone >/dev/null
	heddle a network rm web >/dev/null
	wait_for has_no_config a web
	wait_for has_no_config b web
	for host in a b; do
		heddle "$host" install --engine docker --swarm --undo
		[[ -z $(docker "$host" plugin ls --quiet) ]]
		nothing_is_left "$host"
	done
}

# has_managers HOST COUNT: whether it is one of so many managers
has_managers() { [[ $(docker "$1" info --format '{{.Swarm.Managers}}') == "$2" ]]; }

# back HOST: power it on again
back() {
	host_on "$1"
	docker_prepare "$1"
	dockerd_start "$1"
}

@test "doctor's commands bring back what a worker lacks for the swarm's networks" {
	need_dockerd
	local ip
	swarm_start a b
	heddle a network create --driver overlay --scope swarm -o encrypted=false --subnet 10.70.7.0/24 web >/dev/null
	wait_for has_config a web
	wait_for has_config b web
	heddle a docker-join --swarm --run web >/dev/null
	container_new a plain
	heddle a attach --network web plain >/dev/null
	container_new b other
	heddle b attach --network web other >/dev/null
	ip=$(container_address b other 4)
	# shellcheck disable=SC2016 # for jq
	find_fix() { heddle b doctor --json | jq_true -r --arg like "$1" '[.[].fix | select(test($like))] | first // empty'; }

	driver_end b
	docker b network rm heddle-web >/dev/null
	in_container a plain ping -q -c 1 -W 10 "$ip"
	systemctl() { [[ "$*" == 'restart heddle-docker-sync' ]] && driver_start b; }
	eval "$(find_fix heddle-docker-sync)"
	wait_for has_config b web
	run find_fix .
	[[ $status -ne 0 ]]

	docker b plugin disable --force heddle:swarm >/dev/null
	fix_runs() { heddle b "${@:2}"; }
	eval "$(find_fix '--swarm --write' | sed 's/^heddle /fix_runs heddle /')"
	run find_fix .
	[[ $status -ne 0 ]]
	in_container a plain ping -q -c 1 -W 10 "$ip"
	service a hello-world web --mode global
	wait_for 120 run_tasks_of_ipv4 2
	docker a service rm hello-world >/dev/null
	wait_for no_tasks a b
	docker a network rm web >/dev/null
}
run_tasks_of_ipv4() { [[ $(tasks a b | grep -c '^10\.70\.7\.') == "$1" ]]; }

@test "a host's tasks return after a power failure, also on a network that was recreated meanwhile" {
	need_dockerd
	swarm_start a b
	heddle a network create --driver overlay --scope swarm -o encrypted=false --ipv6 --subnet 10.70.7.0/24 web >/dev/null
	wait_for has_config a web
	wait_for has_config b web
	heddle a docker-join --swarm --run web >/dev/null
	service a hello-world web --mode global
	wait_for 120 run_tasks 2 a b

	# The worker: its swarm has another network when it comes back.
	docker_power_cut b
	host_off b
	docker a service rm hello-world >/dev/null
	wait_for no_tasks a
	docker a network rm web >/dev/null
	heddle a docker-join --swarm --run web >/dev/null
	service a again web --mode global
	back b
	wait_for 120 run_tasks 2 a b
	all_reached docker a exec "$(task a)"

	# The manager, which becomes the swarm leader again.
	docker_power_cut a
	host_off a
	back a
	wait_for 120 run_tasks 2 a b
	all_reached docker b exec "$(task b)"

	# Another leader.
	docker a node promote "$(docker b info --format '{{.Swarm.NodeID}}')"
	wait_for has_managers a 2
	docker a node demote "$(docker a info --format '{{.Swarm.NodeID}}')"
	wait_for has_managers b 1
	service b more web --replicas 3
	wait_for 120 run_tasks 5 a b
	docker b service rm again more >/dev/null
	wait_for no_tasks a b
}
