#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# why-podman-ports - heddle why for a port that Podman reserves on more addresses than it is published on
#
# covers: host/why/host-port.*

# shellcheck disable=SC2154 # set by the library
load ../../lib/cluster
load ../../lib/engine

setup() {
	need_podman5
	hosts_setup
	host_start a b
	podman5_host a
}
teardown() { podman5_teardown; hosts_teardown; }

@test "why names the network's default host address, and its -p opens the port" {
	podman5 a network create --driver heddle -o host_binding_ipv4=127.0.0.1 quiet
	podman5 a run --detach --name web --network quiet -p 8080:80 bb httpd -f -p 80
	wait_for on_host a socat -u /dev/null TCP:127.0.0.1:8080
	capture on_host a env "PATH=$PODMAN5_PATH:$PATH" "$HEDDLE" --cni-plugin-path "$PLUGINS" why "$(host_ip b)" "$(host_ip a):8080"
	[[ $status == 1 && $out == *'published on 127.0.0.1 only'* && $out =~ -p\ ([0-9.:]+) ]] || fail "the default address"
	local mapping=${BASH_REMATCH[1]}
	podman5 a rm --force --time 0 web
	podman5 a run --detach --name web --network quiet -p "$mapping" bb httpd -f -p 80
	wait_for on_host b curl -s -m 2 -o /dev/null "http://$(host_ip a):8080/"
}
