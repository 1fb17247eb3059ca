#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# existing-engine.bats - a host had an engine with containers before heddle: they run on, and new ones join heddle's networks
#
#	make test-docs SUITE=bookworm
#
# The hosts have Debian's containernetworking-plugins, too.

# shellcheck disable=SC2030,SC2031,SC2034,SC2154 # bats runs each test in a subshell; hosts.bash reads HOSTS
bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/systemd
load hosts

setup_file() { hosts_root; }
setup() {
	machine_needs
	hosts_setup
	HOSTS=()
}
teardown() { hosts_down; }

# answer PORT…: each is forwarded to a container of hosts_images
answer() {
	local port
	for port; do
		wait_for 30 on_machine a curl -s -m 5 "localhost:$port" >"$BATS_TEST_TMPDIR/answer" || { echo "no answer at port $port"; return 1; }
		grep -qx 'hello from a container' "$BATS_TEST_TMPDIR/answer"
	done
}

heddle_comes() {
	hosts_install
	[[ -z $(on_machine a dpkg --verify containernetworking-plugins) ]]
	on_machine a systemctl enable --now heddle-netd
}

# is_connected_by_name: `plain`, which the engine has on its own network, is on a network of heddle's for a while
is_connected_by_name() {
	on_machine a heddle network create --subnet 192.168.77.0/24 back
	on_machine a heddle network connect back plain
	on_machine a heddle attach --network back:ifname=back2 -p 8004:80 plain
	[[ $(on_machine a heddle ps) == *" plain "*" back "* ]]
	answer 8001 8004
	on_machine a heddle network disconnect back plain
	on_machine a heddle network rm back
	answer 8001
}

@test "Docker has run since before" {
	hosts_boot a
	hosts_docker
	# So dockerd makes it, and the driver's socket belongs there.
	[[ $(on_machine a stat --format %a /run/docker) == 700 ]]
	on_machine a docker network create shop
	on_machine a docker run -d --name plain -p 8001:80 nginx
	on_machine a docker run -d --name seller --network shop -p 8002:80 nginx
	heddle_comes
	answer 8001 8002

	on_machine a docker network create -d heddle web
	on_machine a docker run -d --name new --network web -p 8003:80 nginx
	answer 8001 8002 8003
	is_connected_by_name
	on_machine a docker restart --time 0 plain seller new
	answer 8001 8002 8003
	on_machine a heddle doctor
}

@test "Podman has containers since before" {
	hosts_boot a
	hosts_images podman
	on_machine a podman network create shop
	on_machine a podman run -d --name plain -p 8001:80 nginx
	on_machine a podman run -d --name seller --network shop -p 8002:80 nginx
	heddle_comes
	answer 8001 8002

	if [[ $(on_machine a podman --version) == *' 4.'* ]]; then
		run ! on_machine a heddle install --engine podman --write
		[[ $output == *"podman stop "*seller* ]]
		answer 8001 8002
		on_machine a podman stop --time 0 plain seller
		on_machine a heddle install --engine podman --write
		on_machine a podman start plain seller
		answer 8001 8002
		on_machine a heddle network create web
	else
		on_machine a podman network create --driver heddle web
	fi
	on_machine a podman run -d --name new --network web -p 8003:80 nginx
	answer 8001 8002 8003
	[[ $(on_machine a heddle ps) == *" new "* ]]
	is_connected_by_name
	on_machine a podman restart --time 0 plain seller new
	answer 8001 8002 8003
	on_machine a heddle doctor
}
