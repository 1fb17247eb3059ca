#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle network update changes the options ports and list_exposed for Docker's next containers.
# covers: drivers/docker/host-binding.* drivers/docker/exposed-ports.*

load ../../lib/cluster
load ../../lib/engine

setup() {
	need_dockerd
	hosts_setup
	host_start a
	docker_host a
}
teardown() {
	docker_teardown
	hosts_teardown
}

listed_ports() { docker a ps --filter "name=^$1\$" --format '{{.Ports}}'; }

# Docker's entry repeats ports=heddle, and the binding address needs an explicit ports=docker.
@test "ports and list_exposed apply to containers that start after the update" {
	heddle a network create --subnet 10.7.1.0/24 -o ports=heddle -o host_binding_ipv4=10.99.0.1 web
	wait_for docker_has a web
	docker a run --detach --name old --network web --stop-signal KILL -p 8080:80 bb
	[[ -z $(docker a port old) ]]

	run heddle a network update -o ports=docker -o list_exposed=true web
	[[ $status == 0 && $output == *'ports: heddle -> docker (for new containers)'*'restart old '* ]] || fail "$output"
	docker a run --detach --name exposes --network web --expose 81 bb
	[[ $(listed_ports exposes) == 81/tcp ]]

	heddle a network update --opt-rm list_exposed web
	docker a restart old
	[[ $(docker a port old 80) == *:8080* ]]
	track old
	listen old 80
	wait_for connects a 10.99.0.1 8080
}
