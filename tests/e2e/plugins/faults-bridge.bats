#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# faults-bridge - fail and kill the bridge plugin, without built-in plugins, at every system call; see faults.py.
#
# covers: plugins/bridge.c plugins/bridge/* ipam/delegate.* tests/lib/py/faults.py

load ../../lib/cni
load faults

@test "faults in ADD and DEL" { faults add del; }

@test "faults in the first ADD on a host" { faults add-first; }

@test "faults in ADD, with cleanup by GC" { faults add-gc; }

@test "faults in ADD with an external delegate" { faults add-exec; }

@test "faults in ADD of the plain example" { faults add-example; }

@test "faults in DEL with an external delegate" { faults del-exec; }

@test "faults in GC" { faults gc; }
