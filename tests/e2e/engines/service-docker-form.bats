#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# `heddle service create --name NAME IMAGE`, and the hints that name an engine, on a host with Docker, Podman, both or none.
#
# covers: cli/services/{docker-form,host-engine}.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # scripts of other shells; bats runs each test in a subshell
load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	cluster_start a
	on_host a mkdir /run/programs
	program heddle "$HEDDLE" --cni-plugin-path "$PLUGINS"
}

teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

# program NAME COMMAND…: put it into the PATH of `typed`.  An engine gets the whole PATH back.
program() {
	local path=$PATH
	[[ $1 != heddle ]] || path=/run/programs
	printf '#!/bin/sh\nPATH=%s exec %s "$@"\n' "${path@Q}" "${*:2}" | on_host a tee "/run/programs/$1" >/dev/null
	on_host a chmod +x "/run/programs/$1"
}

# typed LINE: in a shell that has no other programs
typed() { on_host a env PATH=/run/programs "$BASH" -c "$1" 3>&- 4>&-; }
create() { typed "heddle service create ${*@Q}"; }

# The newline, the quotes and the backslash must survive a suggested command.
SERVER=(bb sh -c $'trap \'exit 0\' TERM\nprintf \'%s\\n\' "$*" >/tmp/index.html; httpd -h /tmp; while :; do sleep 1 & wait; done' sh)
answers() { [[ $(on_host a timeout 20 busybox wget -q -Y off -O - "http://127.0.0.1:$1/" 2>&1) == "$2" ]]; }
services_are() { [[ $(heddle a service ls --format '{{.Name}} {{.Ports}}' | paste -sd ,) == "$1" ]]; }
containers_are() { [[ $(typed "$1 ps --all --format '{{.Names}}'" | sort | xargs) == "$2" ]]; }

# image_runs_with ENGINE: the words after the image are the container's, and the hints name ENGINE
image_runs_with() {
	create --name shop --ne web -p 8080:80 --replicas 2 "${SERVER[@]}" -p 6380 -- --name other --help
	services_are 'shop *:8080->80/tcp'
	containers_are "$1" 'shop.1 shop.2'
	wait_for answers 8080 '-p 6380 -- --name other --help'
	typed 'heddle service rm shop'

	create --network web -l --name plain
	fails_with "-- $1 run IMAGE" typed 'heddle service scale plain=1'
	fails_with "-- $1 run IMAGE" typed 'heddle service update --image bb plain'
	fails_with "-- $1 run IMAGE" typed 'heddle service update --order stop-first plain'
	fails_with "-- $1 run IMAGE" create --network web --replicas 2 other
	fails_with "-- $1 run --env" create --network web --env A=B --name other bb
	fails_with "as $1 run IMAGE" create --network web other -- bb
	typed 'heddle service rm plain'
}

@test "without an engine or a network nothing is created, and the errors lead on" {
	run create --name shop bb
	[[ $status == 125 && $output =~ run\ (heddle\ network\ create.*)NETWORK ]]
	typed "${BASH_REMATCH[1]}web"
	heddle a network create --driver overlay back
	heddle a network create here
	run create --name shop bb
	[[ $status == 125 && ${lines[0]} =~ the\ overlays\ are\ (web,\ back|back,\ web)$ ]]

	run create --network web --name=shop -p 8080:80 bb 'a b'
	[[ $status == 125 && ${lines[0]} == *'neither docker nor podman'* ]]
	[[ ${lines[1]} == "  heddle service create --network web -p 8080:80 shop -- podman run bb 'a b'" ]]
	program docker "$DOCKER_BIN"
	run create --network web --name shop bb
	[[ $status == 125 && ${lines[0]} == *'dockerd does not run'* && ${lines[1]} == *'shop -- docker run bb' ]]
	services_are ''
}

@test "Docker runs the image, and a create whose task fails names the way to go on" {
	need_dockerd
	heddle a network create --driver overlay web
	docker_host a
	program docker "$DOCKER_BIN"
	wait_for 60 docker_has a web
	image_runs_with docker

	run create --network web -p 8080:80 shop -- podman run bb
	[[ $status == 1 && $output == *'service shop exists'* && $output =~ run\ (heddle\ service\ scale.*)IMAGE ]]
	typed "${BASH_REMATCH[1]} ${SERVER[*]@Q} corrected"
	wait_for answers 8080 corrected
}

@test "Podman runs the image beside Docker's client or its own docker, and with both engines the suggested command works" {
	need_dockerd
	need_podman5
	heddle a network create --driver overlay web
	network_everywhere web a
	podman5_host a
	podman5 a network create --driver heddle -o network=web web
	program podman "$PODMAN5_PATH/podman"
	program docker "$DOCKER_BIN"
	image_runs_with podman

	docker_host a
	wait_for 60 docker_has a web
	run create --network web --name both -p 8080:80 -l 'a=b c' "${SERVER[@]}" "it's" '$HOME' ''
	[[ $status == 125 && ${lines[0]} == *'both Docker and Podman'* && ${#lines[@]} == 2 ]]
	services_are ''
	typed "${lines[1]}"
	containers_are docker both.1
	wait_for answers 8080 'it'\''s $HOME '
	[[ $(heddle a service inspect -f '{{.Spec.Labels}}' both) == 'map[a:b c]' ]]
	create --network web --name chosen -- podman run "${SERVER[@]}"

	program docker "$PODMAN5_PATH/podman"
	create --network web --name emulated "${SERVER[@]}"
	containers_are podman 'chosen.1 emulated.1'
}
