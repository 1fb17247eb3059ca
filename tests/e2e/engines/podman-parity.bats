#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The scenarios of podman-scenarios.bash on `podman network create -d bridge` and on `-d heddle`, with Podman 5
#
#	host "bridge" 10.99.0.1     host "heddle" 10.99.0.2     "outside" 10.99.0.3: name server, web server, client
#
# A scenario has one expected result for both drivers, or one for each.  A comment "scenario: ID" then marks the text
# that documents the difference, in docs/podman.md.
#
# covers: drivers/podman/* host/networks/netavark.* libexec/names/aardvark.* lib/interface/default-route-order.*
# covers: lib/firewall/ports/udp-reply-source.* docs/podman.md

# shellcheck disable=SC2154 # the libraries set them

load ../../lib/cluster
load ../../lib/engine
load podman-scenarios

setup() {
	hosts_setup
}

teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

start_outside() {
	local answer=$BATS_TEST_TMPDIR/answer
	# shellcheck disable=SC2016 # for that shell
	printf '%s\n' '#!/bin/sh' 'read -r _' 'printf "HTTP/1.0 200 OK\r\n\r\noutside %s\n" "$SOCAT_PEERADDR"' >"$answer"
	on_host outside "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/asked" "$OUTSIDE=80" 3>&- &
	on_host outside socat TCP4-LISTEN:80,reuseaddr,fork "SYSTEM:sh $answer" 2>/dev/null 3>&- &
	on_host outside socat TCP6-LISTEN:80,reuseaddr,fork,ipv6only=1 "SYSTEM:sh $answer" 2>/dev/null 3>&- &
	wait_for grep -qs ready "$BATS_TEST_TMPDIR/asked"
}

# compare GROUP: runs scenarios_GROUP on both hosts at once
compare() {
	local driver pid pids=() failed=0
	need_podman5
	host_start bridge heddle outside
	start_outside
	for driver in bridge heddle; do
		podman5_host "$driver"
		scenarios_prepare "$driver"
	done
	for driver in bridge heddle; do
		DRIVER=$driver scenarios_run "$1" 3>&- &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid" || failed=1; done
	((!failed))
}

@test "one network: addresses, routes, names and reachability" { compare one_network; }
# bats test_tags=slow
@test "options of podman network create" { compare create_options; }
# bats test_tags=slow
@test "options of podman run" { compare run_options; }
@test "published ports" { compare ports; }
# bats test_tags=slow
@test "two networks: connect, disconnect, metrics and internal networks" { compare two_networks; }
@test "isolation between networks" { compare isolation; }
# bats test_tags=slow
@test "beside a network of Podman's own driver" { compare beside_bridge; }

# documented_scenarios: the IDs in the comments that mark some text, and the differences that ask nothing of users:
#	two-udp-port			Podman's driver may reply from the wrong address, which the client drops
#	internal-beside-nameless	heddle resolves outside names for a container that has outbound access anyway
documented_scenarios() {
	{
		sed -n 's/.*[[:alpha:]].*<!-- scenario: \(.*\) -->.*/\1/p' "$TOP_DIR/docs/podman.md"
		echo two-udp-port internal-beside-nameless
	} | tr ' ' '\n'
}

@test "the list has at least 40 scenarios, and the manual documents exactly those that differ" {
	local list=$BATS_TEST_DIRNAME/podman-scenarios.bash
	(($(grep -cE '^\s+(same|differs) ' "$list") >= 40))
	[[ -z $(awk '$1 == "same" || $1 == "differs" { print $2 }' "$list" | sort | uniq -d) ]]
	diff <(awk '$1 == "differs" { print $2 }' "$list" | sort) <(documented_scenarios | sort)
}
