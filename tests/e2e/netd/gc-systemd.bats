#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle-gc.timer under a real systemd
#
# covers: init/heddle-gc.*

# shellcheck disable=SC2016 # for the inner shell and jq
load ../../lib/cluster
load ../../lib/systemd

setup() {
	machine_needs
	hosts_setup
	host_start a
	install_into "$BATS_TEST_TMPDIR/a/image"
	machine_boot a "$BATS_TEST_TMPDIR/a"
}

teardown() {
	hosts_teardown
	machine_leave
}

advice() { on_machine a heddle doctor | grep -o 'systemctl [a-z -]*heddle-gc.timer'; }
has_collected() { on_machine a journalctl -u heddle-gc | grep 'removed lease 10.81.0.3 '; }

@test "the timer that doctor names frees the address of a container that ended without a DEL, and spares a running one" {
	on_machine a bash -exc '
		[[ $(systemctl is-enabled heddle-gc.timer) == disabled ]]
		# As on a host that has been up for a while.
		mkdir -p /run/systemd/system/heddle-gc.timer.d
		printf "[Timer]\nOnBootSec=1ms\nAccuracySec=1ms\n" >/run/systemd/system/heddle-gc.timer.d/uptime.conf
		systemctl daemon-reload
		heddle network create --subnet 10.81.0.0/24 web
		for name in running gone next; do ip netns add $name; done
		for name in running gone; do heddle attach --network web $name; done
		ip netns delete gone
		touch -d "1 hour ago" /var/lib/cni/networks/web/10.*'
	wait_for advice
	on_machine a sh -c "$(advice)"
	wait_for has_collected
	on_machine a sh -exc '
		heddle attach --network web --ip 10.81.0.3 next
		ip netns exec running ping -c 1 -w 60 10.81.0.3'
}
