#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Podman 5 with heddle's driver on a macvlan network, in a build, and after a crash
#
#	host a 10.99.0.1     outside 10.99.0.2
#
# All tests share the hosts.
#
# covers: drivers/podman/{attach,create}.c

# shellcheck disable=SC2034,SC2154 # PLACE_PIDS is an associative array of traffic.bash
load ../../lib/cluster
load ../../lib/engine

OUTSIDE=10.99.0.2

setup_file() {
	need_podman5
	hosts_setup
	host_start a outside
	podman5_host a
	podman5_install_driver a
	hosts_share
}

teardown_file() {
	[[ -n ${HOST_PIDS[a]:-} ]] || return 0
	docker_teardown
	hosts_teardown
}

teardown() {
	stop_listeners
	podman5 a rm --all --force --time 0 >/dev/null
}

@test "a macvlan network of heddle's puts a container on the LAN, with its own address and MAC" {
	local ip mac pid
	heddle a network create --driver macvlan -o parent=eth0 --subnet 10.99.0.0/24 --gateway $OUTSIDE --ip-range 10.99.0.64/28 lan
	podman5 a run --detach --name one --network lan bb
	read -r ip mac pid < <(podman5 a inspect --format \
		'{{with .NetworkSettings.Networks.lan}}{{.IPAddress}} {{.MacAddress}}{{end}} {{.State.Pid}}' one)
	PLACE_PIDS[one]=$pid
	((${ip##*.} / 16 == 4))
	listen one 80
	listen outside 80
	[[ $(connect outside "$ip" 80) == "$OUTSIDE to $ip" ]]
	[[ $(connect one $OUTSIDE 80) == "$ip to $OUTSIDE" ]]
	[[ $(on_host outside ip neighbour show "$ip") == *" lladdr $mac "* ]]
}

@test "RUN in a build resolves a container of its network, reaches outside, and releases its address" {
	local context=$BATS_TEST_TMPDIR/context
	podman5 a network create --driver heddle --subnet 10.81.0.0/24 web
	podman5 a run --detach --name db --network web bb
	PLACE_PIDS[db]=$(podman5 a inspect --format '{{.State.Pid}}' db)
	listen db 80
	listen outside 80
	mkdir "$context"
	printf '%s\n' 'FROM bb' "RUN nc -w 20 db 80 </dev/null && echo && nc -w 20 $OUTSIDE 80 </dev/null" >"$context/Containerfile"
	run podman5 a build --pull=never --network web "$context"
	[[ $status -eq 0 && $output == *'10.81.0.3 to 10.81.0.2'*"$(host_ip a) to $OUTSIDE"* ]] || { echo "$output"; return 1; }
	podman5 a run --rm --network web:ip=10.81.0.3 bb nc -w 20 db 80
}

only_attachment_is_gone() { [[ $(heddle a ps --format '{{.Status}}') == gone ]]; }

@test "if Podman is killed right after the network's setup, the steps of heddle-gc(8) free the container's port" {
	local start=(run --replace --detach --name db --network crash --publish 8080:80 bb) helpers=$BATS_TEST_TMPDIR
	podman5 a network create --driver heddle crash
	cat >"$helpers/netavark" <<-END
		#!/bin/sh
		'$PODMAN5_DIR/lib/podman/netavark' "\$@" || exit
		case " \$* " in *' setup '*) kill -KILL \$PPID ;; esac
	END
	chmod +x "$helpers/netavark"
	CONTAINERS_HELPER_BINARY_DIR=$helpers not podman5 a "${start[@]}"
	[[ $(podman5 a inspect --format '{{.State.Status}}:{{.NetworkSettings.SandboxKey}}' db) == created: ]]
	fails_with 'port 8080/tcp of the host is taken by container' podman5 a "${start[@]}"

	on_host a umount "$(heddle a ps --wide | grep -o '/run/netns/[^ ]*')"
	wait_for only_attachment_is_gone # the kernel frees the namespace after umount has returned
	heddle a gc
	podman5 a "${start[@]}"
	PLACE_PIDS[db]=$(podman5 a inspect --format '{{.State.Pid}}' db)
	listen db 80
	connects outside "$(host_ip a)" 8080
	[[ $(heddle a ps --format '{{.Name}}') == db ]]
}
