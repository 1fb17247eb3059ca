#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The row of profiles.txt that ROW names.  `make soak-profiles` runs this file once for each.

load profile

setup() { hosts_setup; }
teardown() { hosts_teardown; }

@test "every probe is right, or fails by a limit that doctor and the manual name" {
	profile "${ROW:?a name in tests/scenarios/underlays/profiles.txt}"
}
