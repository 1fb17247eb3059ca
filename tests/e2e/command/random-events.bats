#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# random-events - check random event sequences on one host against the invariants of tests/soak/model/model.py
#
# covers: tests/soak/model/* host/gc/dead-attachments.* host/repair/watcher.*

load ../../lib/command

# run_sequences COUNT
run_sequences() {
	mkdir "$BATS_TEST_TMPDIR/tmpfs"
	# shellcheck disable=SC2016 # for that shell
	unshare --mount sh -c 'mount -t tmpfs tmpfs "$0" && setfattr -n user.probe -v 1 "$0"' "$BATS_TEST_TMPDIR/tmpfs" ||
		skip "kernel: tmpfs has no extended attributes for the stamps of leases (Linux 6.6)"
	"$TOP_DIR/tests/soak/model/life.py" --plugins "$PLUGINS" --seeds "$1" --shrink 0
}

@test "20 random event sequences preserve addresses, ports and isolation, with gc and the watcher running" { run_sequences 20; }

# bats test_tags=slow
@test "the same for 50 sequences" { run_sequences 50; }
