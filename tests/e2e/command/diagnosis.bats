#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# diagnosis - heddle why and doctor agree with real connections on random hosts; see tests/README.md
# covers: cli/why.c host/why/* cli/doctor/*

load ../../lib/base

# None of these seeds draws ufw, which CI does not install.
@test "five random hosts meet the goals for verdicts, commands, harm and findings" {
	iptables-legacy -w -S >/dev/null || skip "kernel: no legacy iptables"
	HEDDLE_PLUGINS=$PLUGINS "$TOP_DIR/tests/scenarios/diagnosis/run.py" --seed 5 --seeds 5
}
