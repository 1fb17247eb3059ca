#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What another host learns of a service's tasks: their images, the saved command, and those that a removed service has left.
#
# covers: netd/services/{saved-commands,task-summary}.c host/health/* cli/services/mixed-images.* cli/ps.c

# shellcheck disable=SC2030,SC2031,SC2154 # bats runs each test in a subshell; tests/lib sets variables
load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	cluster_start a b
	heddle a network create --driver overlay web
	network_everywhere web a b
}

teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

engine() { on_host a env PATH="$PODMAN5_PATH:$PATH" "$ENGINE" "$@" 3>&- 4>&-; }
service() { PATH=$PODMAN5_PATH:$PATH heddle "$1" service "${@:2}" 3>&- 4>&-; }
scale() { service a scale "shop=$1" -- "$ENGINE" run --stop-signal KILL "$2" busybox nc -ll -p 80 -e busybox echo "$2"; }
answer() { on_host b socat -T 30 - TCP:127.0.0.1:8080,connect-timeout=30 </dev/null; }
answers() { [[ $(answer) == "$1" ]]; }
images_are() { [[ $(service b ps --format '{{.Image}}' shop | sed 's|^localhost/||; s|^docker.io/library/||; s|:latest$||' | xargs) == "$1" ]]; }
hosts_are() { [[ $(netd_ask b service.inspect '{"name": "shop"}' | jq -c '[(.result // .).hosts[] | [.name, .command, .tasks]]') == "$1" ]]; }
has_conflict() { service b inspect --pretty shop | grep -q 'shop.1 was started for a removed service'; }

tasks_are_known() {
	wait_for 60 engine network inspect web >/dev/null 2>&1
	service a create --network web -p 8080:80 --no-healthcheck shop
	scale 1 bb
	wait_for images_are bb
	[[ $(heddle b ps --cluster --format '{{.Name}} {{.Node}} {{.Network}}') == 'shop.1 a web' ]]
	[[ $(service b ls 2>&1) != *images* ]]
	engine commit --change 'ENV A=1' shop.1 next
	engine run --detach --name extra --stop-signal KILL --network web --network-alias shop next sleep 1000
	wait_for images_are 'next bb'
	[[ $(service b ls 2>&1) == *'run different images'* && $(heddle b doctor) == *'run different images'* ]]
	engine rm --force extra

	engine stop shop.1
	wait_for hosts_are '[["a",true,0]]'
	engine start shop.1
	wait_for images_are bb

	service b rm shop
	service b create --network web -p 8080:80 shop
	wait_for has_conflict
	settle a b
	not answer
	hosts_are '[]'
	scale 1 next
	wait_for answers next
	wait_for images_are next
	not has_conflict
}

@test "Docker: other hosts know a task's image and command, and a later service does not adopt it" {
	need_dockerd
	ENGINE=docker
	docker_host a
	tasks_are_known
}

# bats test_tags=slow
@test "Podman: other hosts know a task's image and command, and a later service does not adopt it" {
	need_podman5
	ENGINE=podman
	podman5_host a
	engine network create --driver heddle -o network=web web
	PATH=$PODMAN5_PATH:$PATH repair_watch a
	tasks_are_known
}

@test "heddle-repair reports a command that an earlier release has saved" {
	local id
	id=$(heddle a service create --network web shop)
	on_host a mkdir -p /var/lib/heddle/services
	on_host a tee "/var/lib/heddle/services/$id.json" <"$BATS_TEST_DIRNAME/../../stored/service-command-1.json" >/dev/null
	on_host a sed -i 's/"service": *"[^"]*"/"service": "shop"/' "/var/lib/heddle/services/$id.json"
	repair_watch a
	wait_for hosts_are '[["a",true,0]]'
}
