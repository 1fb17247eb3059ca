#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle why on a service: the verdict is about the task that the load balancer picked for the probe.
#
# covers: host/why/service-vip.*

# shellcheck disable=SC2030,SC2031,SC2154 # bats runs each test in a subshell; the libraries set variables
load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

has_tasks() { [[ $(netd_ask "$1" service.inspect '{"name": "hello"}' | jq '.tasks | length') == "$2" ]]; }

# verdicts_name COUNT WHY-ARGUMENT…: every run connects, until the verdicts have named COUNT different servers
verdicts_name() {
	local seen='' verdict
	for _ in {1..80}; do
		verdict=$(heddle a why "${@:2}") || { echo "$verdict" >&2; return 1; }
		[[ $verdict != *"has no task"* ]] || { echo "$verdict" >&2; return 1; }
		seen+=$(sed -n '1s/.* → \(.*\) (.*/\1/p' <<<"$verdict")$'\n'
		(($(sort -u <<<"$seen" | grep -c .) < $1)) || return 0
	done
	fail "the verdicts name only $(sort -u <<<"$seen" | xargs)"
}

# task HOST NAME: it listens on port 80, TCP and UDP
task() {
	container_attach "$1" "$2" --network web --alias hello
	nsenter --target "${HOST_PIDS[$1]}" --mount --net -- ip netns exec "$2" setpriv --pdeathsig KILL \
		"$PY_DIR/tell.py" serve "$2" >/dev/null 2>&1 3>&- &
	disown
	wait_for_server tcp 80 in_container "$1" "$2"
	wait_for_server udp 80 in_container "$1" "$2"
}

start_service() {
	cluster_start a b
	gateway_answers a b
	heddle a network create --scope swarm --subnet 10.77.0.0/24 web
	network_everywhere web a b
	heddle a service create --network web -p 8080:80 -p 8080:80/udp hello
	task a one
	task a two
	task b three
	wait_for has_tasks a 3
	settle a b
}

@test "why follows the task that gets the probe, so it blames only the one that is broken" {
	start_service
	# As many chains as an engine adds, and more: their trace events must all be read.
	for n in {1..20}; do
		echo "add table inet other$n"
		for hook in prerouting forward postrouting; do
			echo "add chain inet other$n $hook { type filter hook $hook priority $n; }"
		done
	done | on_host a nft -f -
	verdicts_name 3 :8080
	heddle a why :8080 | grep 'the service hello has no IPv6 address, because its network web has no IPv6 subnet'

	heddle b detach three
	wait_for has_tasks a 2
	settle a b
	verdicts_name 2 :8080/udp
	# A service's last tasks keep serving on a drained node.
	heddle a node drain -t 0
	verdicts_name 1 :8080
	heddle a node drain --off
	container_attach a mute --network web --alias hello
	blames_mute() { [[ $(heddle a why :8080) == *"is forwarded to mute, and "* ]]; }
	wait_for blames_mute
}

@test "why finds no fault in a healthy service on a Docker host" {
	need_dockerd
	start_service
	docker_host a
	verdicts_name 3 :8080
}
