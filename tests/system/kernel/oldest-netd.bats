#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle doctor beside netd on Linux 5.10.  tests/system/kernel/oldest runs this.

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

@test "doctor names the features that an overlay network lacks" {
	local findings
	cluster_start a
	network_create a warp
	network_everywhere warp a
	overlay_attach a warp c1
	findings=$(heddle a doctor --json) || :
	jq -e 'all(.severity == "warning" or .check == "ways" and .severity == "note") and
		(map(select(.check == "kernel").finding | capture("Linux (?<v>[0-9.]+)").v) == ["5.13", "5.16", "5.18"])' \
		<<<"$findings" || fail "$findings"
}
