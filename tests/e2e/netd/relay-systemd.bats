#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle-ports under a real systemd.  Host a is the machine; host b is an IPv6 client outside.
#
# covers: libexec/heddle-ports.c libexec/ports/{privileged-parent,parent-worker-channel}.c lib/firewall/ports/port-relay-process.*
# covers: lib/base/helper-daemon.*

# shellcheck disable=SC2016,SC2154 # for the inner shell; tests/lib sets variables
load ../../lib/cluster
load ../../lib/systemd

setup() {
	machine_needs
	hosts_setup
	host_start a b
	install_into "$BATS_TEST_TMPDIR/a/image"
	machine_boot a "$BATS_TEST_TMPDIR/a"
}

teardown() {
	hosts_teardown
	machine_leave
}

property() { on_machine a systemctl show -P "$1" heddle-ports; }
is_gone() { [[ $(property ActiveState) == inactive ]]; }
worker() { on_machine a pgrep -x heddle-ports; }
has_new_worker() { [[ $(worker) =~ ^[0-9]+$ && $(worker) != "$1" ]]; }
is_relayed() { [[ $(on_host b "$PY_DIR/addresses.py" tcp fd00:99::1 8080 2) == '192.0.0.8 to 10.81.0.2' ]]; }

# serve UNIT PORT [COMMAND…]: COMMAND enters a namespace
serve() {
	on_machine a systemd-run --quiet --unit="$1" "${@:3}" "$PY_DIR/addresses.py" serve "$2"
	wait_for_server udp "$2" on_machine a "${@:3}"
}

@test "the relay is a service with an unprivileged worker, is restarted and replaced, and does not loop while its port is taken" {
	local old program
	on_machine a ip netns add web
	on_machine a heddle network create --disable-dns --subnet 10.81.0.0/24 -o relay=auto front
	serve squatter 14
	[[ $(on_machine a heddle attach --network front -p 8080:80 web 2>&1) == *'port 14'* ]]
	wait_for 20 is_gone
	on_machine a systemctl stop squatter

	# Stopping an engine's unit kills its whole cgroup.
	on_machine a systemd-run --quiet --wait --unit=engine heddle repair
	serve web 80 nsenter --net=/run/netns/web
	wait_for is_relayed
	[[ $(property ActiveState) == active && $(property NRestarts) == 0 ]]
	[[ $(property MainPID) == "$(on_machine a pgrep -x ports-keeper)" ]]

	old=$(worker)
	on_machine a kill -KILL "$old"
	wait_for has_new_worker "$old"
	wait_for is_relayed
	old=$(worker)
	on_machine a systemctl restart heddle-ports
	wait_for has_new_worker "$old"
	wait_for is_relayed

	# By now the supervisor has only a few capabilities, with which the new binary starts its worker.
	old=$(worker)
	program=$(on_machine a readlink "/proc/$(property MainPID)/exe")
	on_machine a sh -c 'cp "$0" "$0.new" && mv "$0.new" "$0"' "$program"
	wait_for has_new_worker "$old"
	wait_for is_relayed
	[[ $(on_machine a grep -cE '^(Uid:(	65534){4}|Cap(Prm|Eff):	0{16})$' "/proc/$(worker)/status") == 3 ]]
	on_machine a test ! -e "/proc/$(worker)/root/etc"
}
