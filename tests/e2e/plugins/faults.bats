#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# faults - fail and kill ADD, DEL and GC at the system calls of a recorded run; see faults.py, and faults.bash for
# the calls that are taken.
#
# covers: plugins/common/{iface-plugin,attachment-host-state}.* plugins/chained/builtin-chain.* lib/kernel/nl.*
# covers: lib/firewall/elements/owned-* tests/lib/py/faults.py

load ../../lib/cni
load faults

@test "faults in ADD beside another container, with all built-in plugins" { faults parts-add; }

@test "faults in DEL, with all built-in plugins" { faults parts-del; }

@test "faults in firewall's ADD, with a policy, ACLs and anti-spoofing" { faults firewall-add; }

@test "faults in portmap" { faults portmap-{add,del,gc}; }

@test "a system call that the kernel restarts is one place for a fault" {
	cd "$PY_DIR"
	python3 -BSc 'import faults; print(*faults.pairs("/dev/stdin"))' >"$BATS_TEST_TMPDIR/pairs" <<-'END'
		7 pwrite64(6, "1", 1, 0) = ? ERESTARTNOINTR (To be restarted)
		7 pwrite64(6, "1", 1, 0 <unfinished ...>
		8 setsid() = 8
		7 <... pwrite64 resumed>) = ? ERESTARTNOINTR (To be restarted)
		7 pwrite64(6, "1", 1, 0) = 1
		7 pwrite64(6, "0", 1, 0) = 1
	END
	diff "$BATS_TEST_TMPDIR/pairs" - <<<"('pwrite64', 1) ('setsid', 1) ('pwrite64', 2)"
}
