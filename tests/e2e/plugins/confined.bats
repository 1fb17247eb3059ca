#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# confined - the processes that parse containers' packets; tests/unit/lib/confine_test.c has what they cannot do
#
# covers: lib/base/{confine,file-broker,syscall-filter,fd-passing}.* plugins/dhcp/confined-client.* tests/lib/bin/confined

load ../../lib/cni

@test "the resolver, the DNS server, the relay and the DHCP client work confined, and the resolver opens no file outside its zones" {
	grep -q '^Seccomp_filters:' /proc/self/status || skip "machine: the kernel has no seccomp filters"
	[[ $(uname -m) == @(x86_64|aarch64|armv*l) ]] || skip "machine: no seccomp filter for $(uname -m)"
	PLUGINS=$PLUGINS "$TOP_DIR/tests/lib/bin/apart" "$TOP_DIR/tests/lib/bin/confined"
}
