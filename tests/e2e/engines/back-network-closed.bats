#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# An application of Docker or Podman is on two networks, and one of them becomes internal.  Host b is host a's router.
# covers: host/inventory/container-view.* host/update/cut-off.* host/why/other-networks.* cli/doctor/several-networks.c

# shellcheck disable=SC2154,SC2016,SC2034 # variables of the libraries; jq programs

load ../../lib/cluster
load ../../lib/engine

HOST=10.99.0.1 OUTSIDE=10.99.0.2

setup() {
	hosts_setup
	host_start a b
	behind_router a b
	listen b 7000
}
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

# holds JSON FILTER
holds() { jq_true "$2" <<<"$1" >/dev/null || fail "not true: $2: $1"; }
findings() { heddle a doctor --json || :; }
run_fix() { on_host a env PATH="$PODMAN5_PATH:${PLUGINS%/*}:$PATH" CNI_PATH="$PLUGINS" sh -ec "$1" >/dev/null 3>&- 4>&-; }
is_online() { wait_for connects app "$OUTSIDE" 7000 && wait_for connects b "$HOST" 8080; }
# The driver records a name and the ports a moment after the start.
is_recorded() { heddle a ps --format '{{.Name}} {{.Ports}}' | grep -e "$1" >/dev/null; }
has_no_time_wait() { [[ -z $(on_host a ss -Htn state time-wait 'sport = 8080') ]]; }
is_healthy() { heddle a doctor; }

# bats test_tags=slow
@test "Docker: update names the containers that it cuts off, and the restart of doctor and why restores them" {
	local planned said text
	need_dockerd
	docker_host a
	heddle a network create --ipv6 back >/dev/null
	heddle a network create --ipv6 front >/dev/null
	wait_for docker_has a front
	docker a network create own >/dev/null
	docker a network create --internal closed >/dev/null
	run_tracked app back --network front -p 8080:80 --stop-signal KILL
	run_on a db back --network closed --stop-signal KILL
	run_on a mixed back --network own --stop-signal KILL
	listen app 80
	is_online
	for text in "^db " ^mixed '8080->80/tcp'; do wait_for is_recorded "$text"; done

	planned=$(heddle a network update --json --dry-run --internal back)
	is_online
	said=$(heddle a network update --json --internal back)
	[[ $(jq .cutOff <<<"$planned") == "$(jq .cutOff <<<"$said")" ]]
	holds "$said" '[.cutOff[] | [.container, .outbound, .ports, .restartRestores]]
		== [["app", true, ["8080->80/tcp"], true], ["db", true, [], false], ["mixed", true, [], true]]'
	holds "$said" '[.restart[].container] == ["app", "mixed"] and (.restart[1].why | contains("through network own"))'
	not connects app "$OUTSIDE" 7000
	not connects b "$HOST" 8080
	run heddle a why app "$OUTSIDE:7000"
	[[ $output == *'its default route is on network back'*'docker restart app'* ]] || fail "$output"

	said=$(findings | jq 'map(select(.severity != "note"))')
	holds "$said" '(map(.check) | unique) == ["several-networks"] and (map(.fix) | unique) == ["docker restart app", "docker restart mixed"]'
	run_fix "$(jq -r 'map(.fix) | unique[]' <<<"$said")"
	track app mixed
	listen app 80
	is_online
	connects mixed "$OUTSIDE" 7000

	holds "$(findings)" 'all(.check != "several-networks")'
	run heddle a network disconnect front app
	[[ $status == 0 && $output == *'closed port 8080->80/tcp of container app'* ]] || fail "$output"
}

@test "Podman: update names the network that has the port, and the restart of doctor and why restores it" {
	local network carrier=() said
	need_podman5
	PATH=$PODMAN5_PATH:$PATH
	podman5_host a
	podman5_install_driver a
	heddle a network create -o relay=auto back >/dev/null
	heddle a network create -o relay=auto front >/dev/null
	podman5 a run --detach --name app --network back --network front -p 8080:80 --stop-signal KILL bb >/dev/null
	PLACE_PIDS["app"]=$(podman5 a inspect -f '{{.State.Pid}}' app)
	listen app 80
	is_online
	wait_for connects b "$(host_ip6 a)" 8080

	# Podman connects the networks in any order, and gives the port to both.
	for network in back front; do
		[[ $(heddle a network update --dry-run --internal $network) != *'would cut off app '*'8080->80/tcp'* ]] || carrier+=("$network")
	done
	[[ ${#carrier[@]} == 1 ]]
	said=$(heddle a network update --json --internal "${carrier[0]}")
	holds "$said" '[.cutOff[] | [.ports, .restartRestores]] == [[["8080->80/tcp"], true]] and .restart[0].container == "app"'
	not connects b "$HOST" 8080
	not connects b "$(host_ip6 a)" 8080
	if [[ $(jq '.cutOff[0].outbound' <<<"$said") == true ]]; then
		not connects app "$OUTSIDE" 7000
	else
		wait_for connects app "$OUTSIDE" 7000
	fi
	run heddle a why "$HOST:8080"
	[[ $output == *"network ${carrier[0]} has become internal"*'podman restart '* ]] || fail "$output"

	said=$(findings | jq 'map(select(.severity != "note"))')
	holds "$said" '(map(.check) | unique) == ["several-networks"]'
	# Podman 6 cannot bind a port while the relay's connection is in TIME_WAIT (podman.md).
	((PODMAN_MAJOR == 5)) || wait_for has_no_time_wait
	run_fix "$(jq -r '.[0].fix' <<<"$said")"
	PLACE_PIDS["app"]=$(podman5 a inspect -f '{{.State.Pid}}' app)
	listen app 80
	is_online
	is_healthy
}

@test "Podman: doctor does not miss a port at an IPv4 address once an IPv6-only network is internal" {
	need_podman5
	podman5_host a
	podman5_install_driver a
	heddle a network create --ipv4=false --ipv6 back >/dev/null
	heddle a network create front >/dev/null
	podman5 a run --detach --name app --network back --network front -p "$HOST:8080:80" --stop-signal KILL bb >/dev/null
	PLACE_PIDS["app"]=$(podman5 a inspect -f '{{.State.Pid}}' app)
	listen app 80
	holds "$(heddle a network update --json --internal back)" '[.cutOff[].ports[]] == []'
	is_online
	holds "$(findings)" 'all(.check != "several-networks")'
}
