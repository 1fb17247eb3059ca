#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# How long `docker run --detach -p` takes with this build, with an earlier one and on Docker's own bridge: the medians of 30
# interleaved runs.  Each has a host and a dockerd of its own.
#
#	HEDDLE_PREVIOUS=BUILD-DIRECTORY tests/apart bats tests/bench/docker-run.bats

# shellcheck disable=SC2154 # lib/cluster.bash sets what it says

load ../lib/cluster
load ../lib/engine

setup() { need_dockerd; netd_setup; }
teardown() { docker_teardown; netd_teardown; }

median() { sort -n "$BATS_TEST_TMPDIR/$1.us" | awk '{ v[NR] = $1 } END { print (v[NR / 2] + v[NR / 2 + 1]) / 2000 }'; }

@test "docker run -p" {
	local hosts=(bridge previous current) host round i begin
	host_start "${hosts[@]}"
	docker_host bridge
	docker_host current
	PLUGINS=${HEDDLE_PREVIOUS:?the build of an earlier release}/plugins docker_host previous
	docker bridge network create web
	for host in previous current; do network_new "$host" web; done
	# The bridge and heddle's helpers exist, as on a host in use.
	for host in "${hosts[@]}"; do run_on "$host" first web -p 8000:80; done
	for round in {1..30}; do
		for i in 0 1 2; do
			host=${hosts[(round + i) % 3]}
			begin=${EPOCHREALTIME/./}
			run_on "$host" one web -p 8080:80
			echo $((${EPOCHREALTIME/./} - begin)) >>"$BATS_TEST_TMPDIR/$host.us"
			docker "$host" rm --force one >/dev/null
		done
	done
	for host in "${hosts[@]}"; do echo "# $host: $(median "$host") ms" >&3; done
}
