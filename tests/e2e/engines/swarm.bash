# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# swarm - a Docker Swarm on the hosts a and b of a cluster, and its services' tasks on the network web
#
# Load cluster.bash and engine.bash first.  tests/soak/engines/docker-swarm.bats also uses this file.

# For the docker commands that heddle runs.
export DOCKER_HOST=unix:///run/docker.sock

# swarm_start MANAGER WORKER: a cluster and a swarm of both, and what each host needs once
swarm_start() {
	local host token
	cluster_start "$@"
	key_share "$2" "$1"
	for host; do
		docker_host "$host"
		heddle "$host" install --engine docker --swarm --write
	done
	docker "$1" swarm init --advertise-addr "$(host_ip "$1")" --listen-addr "$(host_ip "$1")" >/dev/null
	token=$(docker "$1" swarm join-token --quiet worker)
	docker "$2" swarm join --token "$token" --advertise-addr "$(host_ip "$2")" --listen-addr "$(host_ip "$2")" "$(host_ip "$1")"
}

has_config() { docker_has "$1" "heddle-$2"; }
has_no_config() { ! has_config "$@"; }

# service HOST NAME NETWORK [OPTION…]
service() { docker "$1" service create --detach --stop-grace-period 1s --no-resolve-image --name "$2" --network "$3" "${@:4}" bb >/dev/null; }

# tasks HOST…: a line for each container of a service there, with its addresses on web
tasks() {
	local host id
	for host; do
		for id in $(docker "$host" ps --quiet --filter label=com.docker.swarm.service.name); do
			echo "$(docker_ip "$host" "$id" web) $(docker_ip "$host" "$id" web GlobalIPv6Address)"
		done
	done
}

# task HOST: one of them
task() { docker "$1" ps --quiet --filter label=com.docker.swarm.service.name | head -n 1; }

# run_tasks COUNT HOST…: whether COUNT tasks run, each with unique addresses
run_tasks() {
	local all
	all=$(tasks "${@:2}")
	[[ $(grep -c . <<<"$all") == "$1" && $(tr ' ' '\n' <<<"$all" | sort -u | wc -l) == $((2 * $1)) ]]
}

# all_reached COMMAND…: it pings each task
all_reached() {
	local ip
	for ip in $(tasks a b); do
		"$@" ping -q -c 1 -W 10 "$ip" >/dev/null || { echo "$ip does not answer: $*" >&2; return 1; }
	done
}

no_tasks() { [[ -z $(tasks "$@") ]]; }

# names_all COUNT COMMAND…: that nslookup prints COUNT addresses of web
names_all() { [[ $("${@:2}" | grep -c '^Address: 10\.70\.7\.') == "$1" ]]; }
