#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# covers: tests/soak/vpns-and-hardening

load ../../lib/base

@test "a container keeps its connectivity alongside VPNs, kill switches and hardening" {
	"$TOP_DIR/tests/soak/vpns-and-hardening"
}
