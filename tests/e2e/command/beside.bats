#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later

load ../../lib/base

@test "a container keeps its connectivity alongside VPNs, kill switches and hardening" {
	need_full
	"${BATS_TEST_DIRNAME}/../../soak/beside"
}
