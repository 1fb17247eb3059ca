#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# netd-steps - a restriction holds at every step of an operation in a cluster; see tests/README.md
# covers: plugins/overlay.c netd/plane/container-ports.c tests/steps/*

load ../../steps/steps

setup() { need_ptrace; }

@test "a host's first and last container of an overlay are right at every step, until netd has left the network" {
	steps cluster-first-overlay
}

# bats test_tags=slow
@test "the same holds for an encrypted overlay, an internal one, and those with allow-lists" { steps 'cluster-first-overlay-*'; }
# bats test_tags=slow
@test "ADD and DEL beside other containers of an overlay are right at every step" { steps 'cluster-neighbour-*'; }
# bats test_tags=slow
@test "the creation, scaling and removal of services are right at every step" { steps 'cluster-service*'; }
# bats test_tags=slow
@test "the creation, updates and removal of overlays are right at every step" { steps cluster-restrictions; }
# bats test_tags=slow
@test "a key rotation and netd's restart are right at every step" { steps cluster-daemon; }
