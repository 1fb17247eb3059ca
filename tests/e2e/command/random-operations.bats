#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# random-operations - a short run of the release check's stage; see tests/README.md
#
# covers: tests/scenarios/random-operations/* cli/network-update.c host/repair/network-reconcile.c lib/firewall/forward/flush-guard.c

load ../../lib/host

# bats test_tags=slow
@test "closed networks stay closed through 200 random operations and flushes, and no container stays cut off" {
	"$TOP_DIR/tests/scenarios/random-operations/run.py" --seed 1 --operations 200
}
