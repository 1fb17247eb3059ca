#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The example of docs/networks.md: "one" of Docker, "two" of Podman and "three" of heddle attach on the network web, without --dns.

# shellcheck disable=SC2154 # lib/cluster.bash sets what it says

load servers

three_fetches() { [[ $(in_container "$1" three curl -s -m 20 "http://$2/hostname") == "$3" ]]; }

# check_example HOST_OF_ONE HOST_OF_TWO HOST_OF_THREE
check_example() {
	local name one two
	wait_for docker_has "$1" web
	docker "$1" run -d --name one --network web nginx >/dev/null
	wait_for podman5 "$2" network exists web
	podman5 "$2" run -d --name two --network web nginx >/dev/null
	container_new "$3" three
	heddle "$3" attach --network web --resolv-conf -p 8080:80 three >/dev/null
	serve_name "$3" three ip netns exec three

	one=$(docker "$1" inspect -f '{{.State.Pid}}' one)
	two=$(podman5 "$2" inspect -f '{{.State.Pid}}' two)
	local -A hostnames=([one]=$(<"/proc/$one/root/etc/hostname") [two]=$(<"/proc/$two/root/etc/hostname") [three]=three
		[www.example.test]=world)
	for name in "${!hostnames[@]}"; do
		wait_for fetches "$one" "$name" "${hostnames[$name]}"
		wait_for fetches "$two" "$name" "${hostnames[$name]}"
		wait_for three_fetches "$3" "$name" "${hostnames[$name]}"
	done
	[[ $(on_host world curl -s -m 20 "http://$(host_ip "$3"):8080/hostname") == three ]]

	docker "$1" rm --force one >/dev/null
	podman5 "$2" rm --force --time 0 two >/dev/null
	heddle "$3" detach three
	on_host "$3" ip netns delete three
}

@test "three engines find each other by name behind systemd-resolved, on one host and across two" {
	local host
	cluster_start a b
	start_world
	for host in a b; do
		boot_host "$host"
		podman_import_nginx "$host"
	done
	start_docker a

	heddle a network create web
	check_example a a a
	heddle a network rm web

	# Each pair is on different hosts at least once.
	heddle b network create --scope swarm web
	check_example a b b
	check_example a a b
	[[ ! -s $BATS_TEST_TMPDIR/driver-a.log ]] || fail "$(<"$BATS_TEST_TMPDIR/driver-a.log")"
}
