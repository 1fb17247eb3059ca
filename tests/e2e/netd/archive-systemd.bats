#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The static archive's install script on a host with a real systemd.
#
# covers: release/install init/install-tree init/*.{service,socket,timer}

# shellcheck disable=SC2016,SC2154 # for inner shells; tests/lib sets variables
load ../../lib/cluster
load ../../lib/systemd
load ../../lib/upgrade

setup() {
	local archives=("$PLUGINS"/../static/heddle-*-linux-*.tar.gz) disk=$BATS_TEST_TMPDIR/a
	machine_needs
	hosts_setup
	mkdir -p "$disk/image/opt/release" "$disk/image/usr/lib/firewalld"
	tar -xf "${archives[-1]}" -C "$disk/image/opt/release" --strip-components 1
	host_start a
	machine_boot a "$disk"
}

teardown() {
	hosts_teardown
	machine_leave
}

@test "install enables and starts the units, an upgrade restarts those that run, and uninstall stops them" {
	on_machine a bash -exc '
		PATH=/usr/local/bin:/usr/local/sbin:$PATH
		/opt/release/install
		for unit in heddle-repair.service heddle-docker.socket; do systemctl is-enabled $unit; systemctl is-active $unit; done
		[[ $(systemctl is-enabled heddle-netd) == disabled && -e /usr/lib/firewalld/zones/heddle.xml ]]
		systemctl enable --now heddle-netd
		heddle network create web
		for name in one two; do ip netns add $name; heddle attach --network web --resolv-conf $name; done

		/opt/release/install
		for unit in heddle-netd heddle-repair; do
			[[ $(readlink "/proc/$(systemctl show -P MainPID $unit)/exe") == /usr/local/*bin/@(netd|heddle) ]]
		done
		ip netns exec one ping -c 1 -w 60 two
		[[ $(systemctl is-enabled heddle-gc.timer) == disabled ]]
		systemctl enable --now heddle-gc.timer

		/opt/release/install --uninstall
		[[ -z $(systemctl list-units --no-legend --state=active "heddle*") ]]
		[[ -z $(find /etc/systemd/system /usr/local/{bin,sbin,lib/systemd} /usr/lib/firewalld -name "*heddle*") ]]
		compgen -G "/etc/cni/net.d/*web*"'
}

# bats test_tags=slow
@test "an upgrade keeps running units running, and leaves stopped optional units stopped" {
	PATH=/usr/local/bin:$PATH
	on_machine a /opt/release/install
	upgrade_read_units < <(on_machine a cat /usr/local/lib/heddle/manifest)
	assert_upgrade_keeps_running on_machine a /opt/release/install
	assert_upgrade_keeps_stopped on_machine a /opt/release/install
}
