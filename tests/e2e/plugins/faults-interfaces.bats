#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# faults-interfaces - fail and kill ptp, macvlan and host-device at every system call of ADD, DEL and GC; see faults.py.
#
# covers: plugins/{ptp,macvlan,host-device}.c tests/lib/py/faults.py

load ../../lib/cni
load faults

@test "faults in ptp" { faults ptp-add ptp-del ptp-gc ptp-add-gc; }

@test "faults in macvlan" { faults macvlan-add macvlan-del macvlan-gc macvlan-add-gc; }

@test "faults in host-device" { faults host-device-add host-device-del host-device-gc host-device-add-gc; }
