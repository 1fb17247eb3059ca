#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker.bats - an unchanged Docker of another Debian with heddle-docker as its network driver
#
#	make test-engines SUITE=bookworm	Docker 20.10
#	make test-engines SUITE=trixie		Docker 26.1
#	make test-engines SUITE=forky		Docker 28.5
#
# tests/e2e/engines/docker.bats tests the driver in more depth, with this Debian's Docker.

bats_require_minimum_version 1.5.0
load ../../lib/debian
load ../../lib/engine
load containers
load versions
export ENGINE=docker
# shellcheck disable=SC2034 # for engine.bash: the host's own
DOCKER_BIN=/usr/bin/docker

setup_file() {
	debian_setup a
	on_host a mkdir -p /run/docker/plugins
	on_host a netd init
	daemon_start a netd netd
	driver_up
	# Up to version 26, Docker masquerades IPv6 only with these options.
	on_host a sh -c 'mkdir -p /etc/docker && echo "{\"experimental\": true, \"ip6tables\": true}" >/etc/docker/daemon.json'
	docker_up
	engine_under_test Docker "$(docker a version --format '{{.Server.Version}}')"
	busybox_import docker a import
}
teardown_file() { debian_teardown; }
# After each test no heddle bridge, nftables element or lease may remain.
teardown() {
	[[ -n ${BATS_TEST_COMPLETED:-} ]] || tail -n 40 "$BATS_FILE_TMPDIR"/*.log
	on_host a sh -c 'docker ps --all --quiet | xargs --no-run-if-empty docker rm --force'
	docker a network prune --force
	host_is_clean
}

# The daemons outlive a test, and so do their logs.
driver_up() {
	PLUGINS=/usr/lib/cni BATS_TEST_TMPDIR=$BATS_FILE_TMPDIR driver_start a
	wait_for driver_call a Plugin.Activate
}

# Containers keep running while dockerd is down.  Its directories are the default ones.
docker_up() { BATS_TEST_TMPDIR=$BATS_FILE_TMPDIR dockerd_start a --exec-root /var/run/docker --live-restore; }
docker_pid() { on_host a cat /run/docker.pid; }
docker_is_gone() { on_host a sh -c "! kill -0 $1" 2>/dev/null; }
docker_again() {
	local old
	old=$(docker_pid)
	on_host a kill "$old"
	wait_for docker_is_gone "$old"
	docker_up
}
create() { docker a network create --driver heddle "$@"; }
start() { docker a run --detach --name "$1" --network "${@:2}" bb; }

@test "containers reach each other by address and by name, and outside reaches their ports" {
	shows reach names publish static clean-up
	create --subnet 192.168.1.0/24 --ip-range 192.168.1.128/25 lows-network
	start one lows-network -p 8080:80
	start two lows-network --ip 192.168.1.7
	[[ $(get two IPAddress lows-network) == 192.168.1.7 ]]
	serve "$(pid_of one)" 80 one
	[[ $(ask two "$(get one IPAddress lows-network)" 80) == one ]]
	[[ $(ask two one 80) == one ]]
	[[ $(ask outside 203.0.113.1 8080) == one ]]
	run ! docker a run --network lows-network --ip 192.168.1.7 bb true
	on_host a heddle doctor
}

@test "connect and disconnect, and a restart of dockerd under running containers" {
	local ip
	shows networks restart
	create --subnet 10.31.0.0/24 front
	create --internal --subnet 10.32.0.0/24 back
	start one front -p 8080:80
	start two back
	docker a network connect back one
	serve "$(pid_of one)" 80 one
	[[ $(ask two one 80) == one ]]
	docker_again
	[[ $(ask two one 80) == one ]]
	[[ $(ask outside 203.0.113.1 8080) == one ]]
	ip=$(get one IPAddress back)
	[[ $(ask two "$ip" 80) == one ]]
	docker a network disconnect back one
	run ! docker a exec two nc -w 1 "$ip" 80 </dev/null
	docker a restart --time 0 one
	serve "$(pid_of one)" 80 again
	[[ $(ask outside 203.0.113.1 8080) == again ]]
}

@test "Compose has two networks, one of them internal, and heddle-docker is killed under its containers" {
	local compose=(docker a compose) old web db
	on_host a docker compose version || compose=(on_host a docker-compose)
	on_host a sh -c 'mkdir -p /srv/shop && cat >/srv/shop/compose.yaml' <<-'END'
		version: "3"
		services:
		  web: {image: "bb:latest", container_name: web, networks: [front, back], ports: ["8080:80"]}
		  db: {image: "bb:latest", container_name: db, networks: [back]}
		networks:
		  front: {driver: heddle}
		  back: {driver: heddle, internal: true}
	END
	"${compose[@]}" -f /srv/shop/compose.yaml up --detach
	web=$(pid_of web) db=$(pid_of db)
	serve "$web" 80 web
	serve "$db" 5432 db
	[[ $(ask outside 203.0.113.1 8080) == web && $(ask web db 5432) == db ]]
	run ! docker a exec db nc -w 1 203.0.113.2 80 </dev/null
	[[ -z $(on_host a nsenter --target "$db" --net ip route show default) ]]

	old=$(on_host a pgrep -f '^/usr/lib/cni/heddle-docker')
	# shellcheck disable=SC2086 # a list
	on_host a kill -KILL $old || : # those of its connections end with it
	[[ $(ask outside 203.0.113.1 8080) == web && $(ask web db 5432) == db ]]
	driver_up
	docker a restart --time 0 db
	serve "$(pid_of db)" 5432 again
	[[ $(ask web db 5432) == again ]]
	# Networks with containers are not stale.
	docker a network prune --force
	[[ $(docker a network ls --quiet --filter driver=heddle | wc -l) == 2 ]]
	on_host a heddle doctor
	"${compose[@]}" -f /srv/shop/compose.yaml down --timeout 0
	[[ -z $(docker a network ls --quiet --filter driver=heddle) ]]
	run ! grep 'cannot register network' "$BATS_FILE_TMPDIR/driver-a.log"
}

@test "100 containers are started at once, and heddle network prune removes their network after them" {
	local i pids=() pid
	on_host a heddle network create --subnet 10.35.0.0/24 crowd
	for ((i = 1; i <= 100; i++)); do
		start "c$i" crowd >/dev/null &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid"; done
	all_are_named() { [[ $(on_host a heddle ps --format '{{.Name}}' | grep -c '^c[0-9]*$') == 100 ]]; }
	wait_for all_are_named
	[[ $(on_host a heddle ps --format '{{.Addresses}}' | sort -u | wc -l) == 100 ]]
	serve "$(pid_of c100)" 80 last
	[[ $(ask c1 c100 80) == last ]]
	on_host a sh -c 'docker ps --all --quiet | xargs docker rm --force' >/dev/null
	# Docker may have lost count of them: docs/troubleshooting.md, "Docker".
	docker_again
	# Docker did not create it.
	docker a network prune --force
	on_host a heddle network inspect crowd
	wait_for docker a network inspect crowd
	on_host a heddle network prune --force
	run ! on_host a heddle network inspect crowd
	run ! docker a network inspect crowd
}

@test "running containers' ports work over IPv4 and IPv6 after dockerd and its containerd are killed" {
	local old
	shows ipv6 kill
	create --ipv6 --subnet 10.34.0.0/24 --subnet fd00:34::/64 -o ports=heddle six
	start one six -p 8080:80
	start two six
	serve "$(pid_of one)" 80 one
	old=$(docker_pid)
	# shellcheck disable=SC2016 # for that shell
	on_host a sh -c 'kill -KILL "$1" $(cat /run/docker/containerd/containerd.pid)' sh "$old"
	wait_for docker_is_gone "$old"
	[[ $(ask outside 203.0.113.1 8080) == one && $(ask outside 2001:db8::1 8080) == one ]]
	docker_up
	[[ $(ask two one 80) == one && $(ask two "$(get one GlobalIPv6Address six)" 80) == one ]]
	on_host a heddle gc
	[[ $(ask outside 2001:db8::1 8080) == one ]]
	docker a restart --time 0 one
	serve "$(pid_of one)" 80 again
	[[ $(ask outside 2001:db8::1 8080) == again ]]
}

@test "Docker, Podman and heddle attach share one cluster network" {
	local pods=web
	on_host a sh -c 'echo nameserver 203.0.113.2 >/etc/resolv.conf'
	on_host a heddle network create --driver overlay -o encrypted=false --scope swarm --dns --subnet 10.20.0.0/16 web
	wait_for docker a network inspect web
	if [[ $(debian_podman a --version) == *' 4.'* ]]; then
		on_host a heddle install --engine podman --write
	else
		pods=pweb
		debian_podman a network create --driver heddle -o network=web "$pods"
	fi
	docker a save bb | debian_podman a load --quiet
	start one web
	debian_podman a run --detach --name two --network "$pods" bb
	on_host a ip netns add three
	wait_for on_host a heddle attach --network web three # on a busy machine netd may answer late
	serve "$(pid_of one)" 80 one
	serve "$(ENGINE=debian_podman pid_of two)" 80 two
	[[ $(ask one "$(ENGINE=debian_podman get two IPAddress "$pods")" 80) == two ]]
	[[ $(ENGINE=debian_podman ask two "$(get one IPAddress web)" 80) == one ]]
	# Docker's resolver forwards names that it does not know.
	[[ $(ask one two 80) == two ]]
	[[ $(ENGINE=debian_podman ask two one 80) == one ]]
	[[ $(on_host a ip netns exec three socat -u -T30 "TCP4:$(get one IPAddress web):80" STDOUT) == one ]]
	[[ $(on_host a heddle ps --format '{{.Network}}' | sort -u) == web && $(on_host a heddle ps -q | wc -l) == 3 ]]
	debian_podman a rm --force --time 0 two
	[[ $pods == web ]] || debian_podman a network rm "$pods"
	on_host a heddle detach three
	docker a rm --force one
	on_host a heddle network rm web
}
