#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-twins - the shortest sequences in which heddle has differed from Docker's bridge; see tests/README.md
# covers: drivers/docker/{endpoint,inspect-after-join}.c

load ../../lib/base
load ../../lib/engine

setup() { need_dockerd; }

# What dockerd logs depends on the machine's load.
replay() { "$TOP_DIR/tests/scenarios/docker-twins/run.py" --ignore '^log' --replay "$1"; }

@test "open connections go on when a connect moves the default route" {
	replay 'create n1; create n2; run c1 web n2 publish; connect c1 n1'
}

# bats test_tags=slow
@test "those over IPv6 go on at once, while the new interface's link-local address is tentative" {
	replay 'create n1 ipv6; create n2 ipv6; run c1 web n2 publish; connect c1 n1'
}

@test "statistics and interface names after a disconnect and a connect" {
	replay 'create n1; create n2; run c1 web n1; disconnect c1 n1; connect c1 n2'
}

# bats test_tags=slow
@test "restart policies bring containers back after a crash of dockerd without live restore" {
	replay 'create n1; run c1 web n1 publish always; run c2 db n1 fixed unless-stopped; engine killed cold'
}
