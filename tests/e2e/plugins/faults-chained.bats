#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# faults-chained - fail and kill the chained plugins, built in and alone, at every system call; see faults.py.
#
# covers: plugins/chained/{builtin-chain,firewall,portmap}.* tests/lib/py/faults.py

load ../../lib/cni
load faults

@test "faults in DEL without port mappings in the request" { faults parts-del-bare portmap-del-bare; }

# bats test_tags=slow
@test "faults in GC, with all built-in plugins" { faults parts-gc parts-add-gc; }

@test "faults in firewall's DEL and GC, and in its ADD with cleanup by GC" { faults firewall-del firewall-gc firewall-add-gc; }

@test "faults in portmap's ADD, with cleanup by GC" { faults portmap-add-gc; }
