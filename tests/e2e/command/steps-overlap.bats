#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# steps-overlap - two operations that overlap at any step end as one of their serial orders does; see tests/README.md
# covers: host/repair/watcher.c tests/steps/overlap*.py tests/steps/engine.py
# bats file_tags=slow

load ../../steps/steps

setup() { need_ptrace; }

@test "an engine's ADD overlaps a flush of the ruleset" { steps overlap-engine-add-reload; }
@test "an engine's ADD overlaps an update" { steps overlap-engine-add-update-{icc,unlist} overlap-engine-first-update-internal 'overlap-slow-*'; }
@test "an ADD overlaps another, and the last DEL" { steps overlap-engine-add-{add,del-icc,del-icc-reversed}; }

# bats test_tags=soak
@test "all pairs with the command's ADD and DEL, and with two updates" { steps 'overlap-heddle-*' 'overlap-update-*'; }
# bats test_tags=soak
@test "all pairs with an engine's ADD and DEL" { steps 'overlap-engine-*'; }
