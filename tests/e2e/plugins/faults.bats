#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# faults - fail and kill ADD, DEL and GC at every system call of a recorded run; see faults.py.  This file covers the
# chained plugins, built in and alone.  HEDDLE_FULL=1 adds scenarios and errors.

load lib
load faults

@test "faults in ADD beside another container, with all built-in plugins" { faults parts-add; }

@test "faults in DEL, with all built-in plugins" { faults parts-del; }

@test "faults in DEL without port mappings in the request" { need_full; faults parts-del-bare portmap-del-bare; }

@test "faults in GC, with all built-in plugins" { need_full; faults parts-gc parts-add-gc; }

@test "faults in firewall's ADD, with a policy, ACLs and anti-spoofing" { faults firewall-add; }

@test "faults in firewall's DEL and GC, and in its ADD with cleanup by GC" { need_full; faults firewall-del firewall-gc firewall-add-gc; }

@test "faults in portmap" { need_full; faults portmap-add portmap-del portmap-gc portmap-add-gc; }

@test "faults in portmap, at every fifth call" {
	local scenario
	for scenario in add del gc; do
		"$E2E_DIR/faults.py" --each 5 "portmap-$scenario"
	done
}
