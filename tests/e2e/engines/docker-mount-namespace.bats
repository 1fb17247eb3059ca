#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-mount-namespace - a dockerd whose mounts the host does not see, as in Docker's snap
#
# covers: lib/base/dockerd-process.* cli/doctor/docker-unfinished.* drivers/docker/{inspect-after-join,resolver}.c

# shellcheck disable=SC2016,SC2154 # jq programs; set by the library
load ../../lib/cluster
load ../../lib/engine

setup() {
	need_dockerd
	hosts_setup
	host_start a b
}
teardown() { docker_teardown; hosts_teardown; }

export HEDDLE_DOCKERD_APART=1

is_listed() { heddle a ps --format '{{.Name}}' | grep -qx "$1"; }
resolvers_run() { [[ -n $(resolvers_of a) ]]; }

@test "with the snap's PID file, containers have names and ports, and obey an egress list" {
	on_host a mkdir /run/snap.docker
	DOCKERD_PIDFILE=/run/snap.docker/docker.pid docker_host a
	network_new a web
	network_new a jail -o allow-egress=none
	run_on a server web -p 8080:80
	run_on a jailed jail -p 8081:80
	[[ $(on_host a stat -f -c %T "$(docker a inspect -f '{{.NetworkSettings.SandboxKey}}' server)") == tmpfs ]]
	track server
	track jailed
	listen server 80
	listen b 7000
	wait_for is_listed jailed
	wait_for connects b "$(host_ip a)" 8080
	wait_for resolves server server.heddle.internal "$(docker_ip a server web)"
	wait_for connects server "$(host_ip b)" 7000
	not connects jailed "$(host_ip b)" 7000
	heddle a doctor
	docker a rm --force server jailed
	wait_for not resolvers_run
}

# As under systemd, the process that has created the socket is not dockerd, and has the host's mounts.
@test "a socket-activated dockerd's containers obey an egress list, and gc leaves them alone while it is stopped" {
	local command
	command -v systemd-socket-activate >/dev/null || skip "no systemd-socket-activate"
	docker_prepare a
	command=$(dockerd_command)
	daemon_start a dockerd systemd-socket-activate --listen /run/docker.sock --setenv PATH \
		timeout --foreground 600 sh -c "LISTEN_PID=\$\$ exec ${command/unix:\/\/\/run\/docker.sock/fd://} --live-restore"
	wait_for 60 dockerd_answers a
	busybox_import docker a import
	network_new a jail -o "allow-egress=$(host_ip b):7000"
	run_on a jailed jail -p 8081:80
	track jailed
	listen b 7000
	listen b 7001
	wait_for is_listed jailed
	wait_for connects jailed "$(host_ip b)" 7000
	not connects jailed "$(host_ip b)" 7001
	heddle a doctor
	dockerd_stop a
	heddle a gc
	connects jailed "$(host_ip b)" 7000
	not connects jailed "$(host_ip b)" 7001
}

# bats test_tags=slow
@test "without a PID file that names dockerd, the driver stops waiting and doctor fails; with one, the watcher's restart heals it" {
	DOCKERD_PIDFILE=/run/elsewhere.pid docker_host a
	network_new a web
	run_on a server web
	wait_for grep -q 'its container runs, but heddle cannot enter it' "$BATS_TEST_TMPDIR/driver-a.log"
	capture heddle a doctor
	[[ $status == 1 && $out == *"error    docker: heddle cannot enter Docker's container server"* ]] || fail "no PID file"
	on_host a install -m 644 -o nobody /run/elsewhere.pid /run/docker.pid
	fails_with 'cannot enter' heddle a doctor
	on_host a chown root /run/docker.pid
	driver_end a
	driver_start a
	wait_for is_listed server
	wait_for heddle a doctor
}

# bats test_tags=slow
@test "without a PID file, no container under an enforced list gets a spare, also after it has left Docker's bridge" {
	behind_router a b
	DOCKERD_PIDFILE=/run/elsewhere.pid docker_host a
	network_new a web
	network_new a jail -o "allow-egress=dns,$(host_ip b):7000"
	docker a network create theirs
	listen b 7000
	listen b 7001
	run_on a free web -p 8080:80
	[[ $(docker a port free) ]]
	run_tracked jailed jail -p 8081:80
	run_tracked mover theirs --network jail -p 8082:80
	listen jailed 80
	listen mover 80
	wait_for connects b "$(host_ip a)" 8081
	wait_for connects b "$(host_ip a)" 8082
	wait_for connects jailed "$(host_ip b)" 7000
	not connects jailed "$(host_ip b)" 7001
	docker a network disconnect theirs mover
	not connects mover "$(host_ip b)" 7001

	# The step of NEWS.md
	not on_host a ls /run/docker.pid
	docker a restart -t 0 mover
	track mover
	listen mover 80
	wait_for connects b "$(host_ip a)" 8082
	wait_for connects mover "$(host_ip b)" 7000
	not connects mover "$(host_ip b)" 7001
}
