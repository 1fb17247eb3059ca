#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# all-pairs-engines - every two network features work together for containers of Docker and Podman; see tests/README.md
# covers: drivers/docker/* lib/docker/endpoint-record.*

load ../../lib/base
load ../../lib/engine

pairs() { "$TOP_DIR/tests/scenarios/pairs/run.py" "$@"; }

@test "Docker: the smallest row of each fault passes, or fails as listed" {
	need_dockerd
	pairs --faults --engine docker
}

@test "Podman: the smallest row of each fault passes, or fails as listed" {
	need_podman5
	pairs --faults --engine podman
}

# bats test_tags=slow
@test "all pairs of features and three engines" {
	need_dockerd
	need_podman5
	pairs --seed 1
}
