#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Pods: Podman's, containerd's CRI with a node's full plugin chain, and the unit that Podman generates for a container on a heddle
# network.

# shellcheck disable=SC2034 # variables that the loaded files read
bats_require_minimum_version 1.5.0
load installed-hosts
load adapters/podman
load adapters/cri

setup_file() { installed_hosts_start; }
teardown_file() { installed_hosts_stop; }
setup() { heddle a network create --ipv6 --subnet 10.70.0.0/24 --subnet fd00:70::/64 lows; }
teardown() {
	# A failed test's leftovers must not affect the next one.
	[[ -n ${BATS_TEST_COMPLETED:-} ]] || on_host a podman rm --all --force --time 0
	heddle a network rm --force lows >/dev/null 2>&1 || :
}

need() { type -P "$1" >/dev/null || skip "$1 is not installed"; }

finish() {
	heddle a network rm lows
	run heddle a doctor
	echo "$output"
	[[ $status -eq 0 ]]
}

@test "Podman: the containers of a pod share its address and its port" {
	need podman
	podman_up
	on_host a podman pod create --name loom --network lows --publish 8080:80 --ip 10.70.0.20 \
		--infra-image docker.io/library/bb:latest --infra-command '/bin/sleep 100000'
	on_host a podman run --detach --pod loom --name warp bb:latest
	on_host a podman run --detach --pod loom --name weft bb:latest
	ADAPTER=podman
	[[ $(address warp 4) == 10.70.0.20 && $(address weft 4) == 10.70.0.20 ]]
	[[ $(readlink "/proc/$(podman_pid warp)/ns/net") == "$(readlink "/proc/$(podman_pid weft)/ns/net")" ]]
	serve_inside weft
	[[ $(on_host outside nc -w "$PATIENCE" "$HOST_IP" 8080 </dev/null) == "$OUTSIDE_IP" ]]
	on_host a podman pod rm --force --time 0 loom
	podman_down
	finish
}

@test "Podman: the unit of a container on our network passes systemd-analyze verify" {
	need podman
	need systemd-analyze
	podman_up
	on_host a podman create --name warp --network lows --ip 10.70.0.20 --publish 8080:80 bb:latest
	on_host a podman generate systemd --new --name warp >"$STATE/container-warp.service"
	grep -q -- '--network lows' "$STATE/container-warp.service"
	run on_host a systemd-analyze verify --man=no --recursive-errors=no "$STATE/container-warp.service"
	echo "$output"
	[[ $status -eq 0 && -z $output ]]
	podman_down
	finish
}

# As another program would have written the file.
pods_network() {
	jq '.name = "pods" | del(.heddle)' "$HOST_ETC/cni/net.d/zz-heddle-lows.conflist" >"$STATE/pods"
	cp "$STATE/pods" "$HOST_ETC/cni/net.d/10-pods.conflist"
}

@test "CRI: heddle's plugins provide addresses, published ports, rate limits and loopback" {
	local before
	need containerd
	pods_network
	cri_up
	CRI_IS_READY=yes # it has read the file when it started
	cri_start c0 bridge port=8081:81
	cri_remove c0 # what stays for good: a bridge, our tables
	before=$(attachments)
	cri status | jq_true '(.plugins | sort) == ["bridge", "loopback"]'
	cri_start c1 bridge port=8080:80 port=kubernetes.io/ingress-bandwidth=8M
	cri_start c2 bridge
	ADAPTER=cri
	[[ $(cri ip "$(<"$STATE/c1.pod")") == "$(address c1 4)" ]]
	inside c1 ip -json link show dev lo | jq_true '.[0].flags | index("UP")'
	pings c2 "$(address c1 6)"
	serve_inside c1
	[[ $(on_host outside nc -w "$PATIENCE" "$HOST_IP" 8080 </dev/null) == "$OUTSIDE_IP" ]]
	on_host a tc -json qdisc show | jq_true 'any(.[]; .kind == "tbf" and .options.rate == 1000000)'
	cri_remove c1
	cri_remove c2
	wait_for attachments_are "$before"
	cri_down
	rm "$HOST_ETC/cni/net.d/10-pods.conflist"
	finish
}
