#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The gates for hosts and for peers, with a real 2.8.0 on both nodes of a cluster.  n1 goes through 3.0.0, and n2 skips it.

# shellcheck disable=SC2034,SC2154 # installation.bash prints $stage; the library sets variables

load installation
load ../../lib/release

setup() {
	upgrade_setup
	old_release 2.8.0
	TOO_OLD_INSTALL=$BATS_TEST_TMPDIR/install
	env -u MAKEFLAGS make -s -C "$OLD_TREE" WERROR= install DESTDIR="$TOO_OLD_INSTALL" CNIBINDIR=/cni
}
teardown() { upgrade_teardown; }

prepare_upgrade() { on_host "$1" "$TOP_DIR/init/prepare-upgrade" "$HEDDLE" /run/no-units; }

# install_and_restart NODE INSTALLATION: what the packages do after their gate
install_and_restart() {
	install_release "$1" "$2"
	daemon_stop "$1" repair
	netd_stop "$1"
	netd_start "$1"
	daemon_start "$1" repair heddle repair --watch
	heddle "$1" repair --automatic
}

# pings NODE CONTAINER ADDRESS
pings() { in_container "$1" "$2" ping -q -c 1 -W 1 "$3" >/dev/null; }
attach_local() { heddle n1 attach --network local --ip "10.5.0.$1" "local$1"; }
attach_grid() { heddle "n$1" attach --network grid --ip "10.20.0.$((1 + $1))" "grid$1"; }
list_errors() { heddle "$1" doctor --json | jq -r '.[] | select(.severity == "error").finding'; }

@test "containers of 2.8.0 stop the installation, but keep running through 3.0.0; a node of 2.8.0 stays a member, and stops nothing" {
	local n
	stage='at 2.8.0'
	for n in 1 2; do host_with_release n$n "$TOO_OLD_INSTALL" $n; done
	netd_run n1 init
	for n in 1 2; do
		netd_start n$n
		daemon_start n$n repair heddle repair --watch
		container_new n$n grid$n
	done
	netd_run n2 join "$(heddle n1 token create)" 10.99.0.1
	heddle n1 network create --scope swarm --subnet 10.20.0.0/24 grid
	heddle n1 network create --subnet 10.5.0.0/24 local
	for n in 2 3; do container_new n1 local$n; attach_local $n; done
	for n in 1 2; do wait_for attach_grid $n; done
	wait_for pings n1 grid1 10.20.0.3
	fails_with $'Running: grid1 local2 local3\nheddle: Stop them, install this release, and reboot. Or go through 3.0.0' prepare_upgrade n1

	stage='through 3.0.0'
	install_and_restart n1 "$OLD_INSTALL"
	prepare_upgrade n1
	install_and_restart n1 "$NEW_INSTALL"
	pings n1 local2 10.5.0.3
	heddle n1 network update -o icc=false local
	not pings n1 local2 10.5.0.3
	heddle n1 network update -o icc=true local
	pings n1 local2 10.5.0.3

	stage='beside a node of 2.8.0'
	wait_for prints 'node n2 runs a release of heddle before 3.0.0*' list_errors n1
	wait_for pings n1 grid1 10.20.0.3
	wait_for pings n1 grid1 10.99.0.254
	run heddle n1 network update --internal grid
	[[ $status -eq 1 && $output == *'may not be in force on node n2'* ]]
	not pings n1 grid1 10.99.0.254
	pings n1 grid1 10.20.0.3

	stage='n2 upgraded directly'
	heddle n2 detach grid2
	prints '*reboot after this installation*' prepare_upgrade n2
	install_and_restart n2 "$NEW_INSTALL"
	wait_for attach_grid 2
	wait_for pings n2 grid2 10.20.0.2
	not pings n2 grid2 10.99.0.254
	wait_for prints '' list_errors n1
	heddle n1 network update --label team=a grid
}
