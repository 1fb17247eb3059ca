#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# cluster.bats - two hosts of another Debian, before and after a reboot of both
#
#	make test-engines SUITE=trixie		Docker 26.1 and Podman 5.4
#	make test-engines SUITE=forky		Docker 28.5 and Podman 5.8
#
#	a	the containers docker and podman, of these engines
#	b	the containers web-1 and web-2, by `heddle attach`
#
# All four are on one network of the cluster.  Each host has a real systemd, which starts its containers.

# shellcheck disable=SC2030,SC2031,SC2034,SC2154 # bats runs each test in a subshell; the libraries set what they say
bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/systemd
load ../../lib/debian
load ../../lib/reach
load disk

setup_file() { debian_select; }

setup() {
	machine_needs
	hosts_setup
	disk a docker.service podman-restart.service
	disk b attach-namespaces.service
	reach_install_namespaces "$BATS_TEST_TMPDIR/b" 8083 web
	on_underlay ip address add "$OUTSIDE/24" dev u0
}

teardown() {
	hosts_teardown
	machine_leave
}

# ---- the hosts ---------------------------------------------------------------------

# disk HOST UNIT…: with what is installed; cluster.target starts these units and netd
disk() {
	local here=$BATS_TEST_TMPDIR/$1 etc=$BATS_TEST_TMPDIR/$1/image/etc
	disk_create "$here"
	machine_configure_docker "$here"
	mkdir "$here/kept/var/lib/networks"
	ln -s /var/lib/networks "$etc/containers/networks" # /etc does not outlive a boot
	echo "name = $1" >"$etc/heddle/netd.conf"
	printf '[Unit]\nWants=heddle-netd.service %s\n' "${*:2}" >"$here/kept/etc/systemd/system/cluster.target"
}

# power_on HOST NUMBER: with the same address at each boot
power_on() {
	HOSTS_MADE=$(($2 - 1))
	host_start "$1"
	machine_boot "$1" "$BATS_TEST_TMPDIR/$1"
}

# ---- what reaches what --------------------------------------------------------------

places() {
	local port
	reach_places a
	reach_places b
	for port in '1 8081' '1 8082' '2 8083'; do echo "outside /proc/$UNDERLAY_PID/ns/net 10.99.0.$port"; done
}

all_reach_all() {
	places | reach_probe 10.80.0.0/24 >"$BATS_TEST_TMPDIR/now"
	diff "$BATS_TEST_TMPDIR/expected" "$BATS_TEST_TMPDIR/now" >"$BATS_TEST_TMPDIR/differs"
}

all_is_well() {
	wait_for all_reach_all || { cat "$BATS_TEST_TMPDIR/differs"; return 1; }
	on_machine a heddle doctor
	on_machine b heddle doctor
}

sees_both() { [[ $(on_machine "$1" heddle node ls --format '{{.State}}') == $'alive\nalive' ]]; }
knows_web() { on_machine "$1" heddle network inspect web >/dev/null 2>&1; }

@test "Docker, Podman and heddle attach containers share one network, also after both hosts reboot" {
	local host
	{
		reach_pairs 10.80.0.0/24 docker podman web-{1,2}
		printf 'outside port %s\n' 8081 8082 8083
	} | LC_ALL=C sort >"$BATS_TEST_TMPDIR/expected"
	power_on a 1
	power_on b 2
	on_machine a netd init
	on_machine a systemctl start heddle-netd docker
	on_machine b systemctl start heddle-netd
	on_machine b netd join "$(on_machine a heddle token create)" 10.99.0.1
	wait_for sees_both a
	on_machine b heddle key open "$(on_machine a heddle key seal b)"
	on_machine a heddle network create --scope swarm --subnet 10.80.0.0/24 web
	wait_for machine_docker a network inspect web
	wait_for on_machine a podman network exists web
	machine_docker a import /bb.tar bb:latest
	on_machine a podman import --quiet /bb.tar bb:latest
	reach_run a docker docker web 8081
	reach_run a podman podman web 8082
	wait_for knows_web b
	on_machine b systemctl start cluster.target
	all_is_well

	for host in a b; do on_machine "$host" systemctl stop cluster.target docker podman-restart heddle-repair heddle-netd; done
	machine_off a
	machine_off b
	power_on a 1
	power_on b 2
	for host in a b; do on_machine "$host" systemctl start --no-block cluster.target; done
	all_is_well
}
