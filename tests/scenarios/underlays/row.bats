#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The row of table.txt that ROW names.  `make soak-underlays` runs this file once for each.

load scenario

setup() { hosts_setup; }
teardown() { hosts_teardown; }

@test "the row passes, or has only its known fault" {
	scenario "${ROW:?a name in tests/scenarios/underlays/table.txt}"
}
