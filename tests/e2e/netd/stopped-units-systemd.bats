#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle doctor names the units that are enabled, but do not run
#
# covers: cli/doctor/stopped-units.c

load ../../lib/cluster
load ../../lib/systemd

setup() {
	local units=$BATS_TEST_TMPDIR/a/kept/etc/systemd/system
	machine_needs
	hosts_setup
	host_start a
	install_into "$BATS_TEST_TMPDIR/a/image"
	# Doctor reads WantedBy, which lists only the targets that systemd has loaded.
	mkdir -p "$units"
	ln -s /dev/null "$units/getty.target"
	ln -s /dev/null "$units/systemd-logind.service"
	MACHINE_TARGET=multi-user.target machine_boot a "$BATS_TEST_TMPDIR/a"
}
teardown() { hosts_teardown; machine_leave; }

# unit_notes FIELD
unit_notes() { on_machine a heddle doctor --json | jq -r ".[] | select(.check == \"units\" and .severity == \"note\").$1"; }
noted_units() { unit_notes finding | cut -d ' ' -f 1 | sort | xargs; }

@test "doctor notes enabled units that are stopped, and its commands start them" {
	local unit
	# Not noted: disabled netd, heddle-users before its first call, heddle-docker-sync without Docker, and an unmet condition.
	on_machine a sh -ec 'mkdir /etc/systemd/system/heddle-docker.socket.d
		printf "[Unit]\nConditionPathExists=/missing\n" >/etc/systemd/system/heddle-docker.socket.d/never.conf'
	on_machine a systemctl enable heddle-docker-sync.service
	on_machine a systemctl enable --now heddle-{dhcp,docker,users}.socket heddle-gc.timer
	[[ -z $(noted_units) ]]

	on_machine a systemctl stop heddle-{dhcp,users}.socket heddle-gc.timer
	[[ $(noted_units) == 'heddle-dhcp.socket heddle-gc.timer heddle-users.service heddle-users.socket' ]]
	on_machine a sh -ec "$(unit_notes fix)"
	for unit in heddle-{dhcp,users}.{socket,service} heddle-gc.timer; do on_machine a systemctl is-active "$unit"; done
	[[ -z $(noted_units) ]]

	on_machine a systemctl stop heddle-users.service
	[[ $(noted_units) == heddle-users.service ]]
}
