#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle's file contexts in Debian's SELinux policy, with the real semodule.  No kernel loads the policy: selinuxenabled is a mock,
# and restorecon is setfiles, which writes labels without SELinux.  `make soak-selinux` has a kernel.
#
# covers: init/{selinux-module,heddle-contexts.cil,install.mk} kubernetes/heddle.yaml tests/lib/selinux.bash

# shellcheck disable=SC2016 # for inner shells
load ../../lib/base
load ../../lib/selinux

setup() {
	assert_apart
	[[ ! -e /sys/fs/selinux/enforce ]] || skip "semodule would load the test's policy into this machine's kernel"
	[[ -e $SELINUX_DIR/complete ]] || skip "no SELinux policy: run tests/lib/bin/fetch selinux"
	selinux_overlay_usr "$BATS_TEST_TMPDIR/usr"
	mock selinuxenabled true
	mock restorecon "shift; exec setfiles -F -i $FILE_CONTEXTS \"\$@\""
	mock systemctl true
	mock systemd-sysusers true
	PATH=$BATS_TEST_TMPDIR/mocks:$PATH
}

teardown() {
	rm -rf /run/systemd
	if mountpoint -q "$BATS_TEST_TMPDIR/usr"; then umount -l /usr "$BATS_TEST_TMPDIR/usr"; fi
}

# mock NAME COMMAND
mock() { install -D <(printf '#!/bin/sh\n%s\n' "$2") "$BATS_TEST_TMPDIR/mocks/$1"; }

# bats test_tags=slow
@test "make install labels the users' socket and its own programs, adds no rule, and make uninstall undoes that" {
	local plugins=/usr/lib/c++.d before=$BATS_TEST_TMPDIR/before program
	selinux_build_policy
	cp -r /etc/selinux/default "$before"
	mkdir -p /run/systemd/system "$plugins"
	install /bin/true "$plugins/calico"
	python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("/var/lib/heddle/users.sock")'

	capture make -s -C "$TOP_DIR" install-cni install-helpers CNIBINDIR="$plugins" FORCE=1
	[[ $status -eq 0 && $errout != *warning* ]] || fail "the installation has not loaded the module"
	[[ $(selinux_type_of /var/lib/heddle/users.sock) == var_run_t ]]
	for program in dhcp heddle-{names,ports,log}; do [[ $(selinux_type_of "$plugins/$program") == bin_t ]]; done
	[[ $(selinux_type_of "$plugins/calico") != bin_t ]]
	[[ $(matchpathcon -n -m file "$plugins/calico" /usr/lib/cxd/dhcp /usr/lib/cni/dhcp | cut -d: -f3 | xargs) == 'lib_t lib_t lib_t' ]]
	[[ $(matchpathcon -n -m dir /var/lib/heddle{,/netd} | cut -d: -f3 | xargs) == 'var_lib_t var_lib_t' ]]
	cmp "$before"/policy/policy.* /etc/selinux/default/policy/policy.*

	make -s -C "$TOP_DIR" uninstall CNIBINDIR="$plugins"
	cmp "$before/contexts/files/file_contexts" "$FILE_CONTEXTS"
}

@test "a failure of semodule is a warning with a command that works, and without SELinux semodule does not run" {
	mock semodule "echo \"\$*\" >>$BATS_TEST_TMPDIR/calls; test -e /run/fixed"
	mock restorecon true
	capture "$TOP_DIR/init/selinux-module" load /usr/lib
	[[ $status -eq 0 && $errout == *'cannot apply the SELinux file contexts'*'run: '* ]] || fail "no warning"
	touch /run/fixed
	capture sh -c "${errout##*run: }"
	assert_silent
	[[ -z $errout && $(wc -l <"$BATS_TEST_TMPDIR/calls") == 2 ]]

	mock selinuxenabled false
	"$TOP_DIR/init/selinux-module" load /usr/lib
	"$TOP_DIR/init/selinux-module" remove
	[[ $(wc -l <"$BATS_TEST_TMPDIR/calls") == 2 ]]
}

@test "the DaemonSet's pod runs as spc_t, and no container overrides that" {
	[[ $(grep -B 1 seLinuxOptions "$TOP_DIR/kubernetes/heddle.yaml") == $'      securityContext:\n        seLinuxOptions: {type: spc_t}' ]]
}
