#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle-users with the units from `make install`, under a real systemd.  Rejected requests are tested in
# engines/heddle-users.bats.
#
# covers: init/heddle-users.* libexec/heddle-users.c libexec/users/port-forward.c

# shellcheck disable=SC2016,SC2154 # text for other shells; tests/lib sets variables
load ../../lib/cluster
load ../../lib/systemd

setup() {
	! ldd "$PLUGINS/heddle-users" | grep -q libasan || skip "sanitizers do not run in its sandbox"
	machine_needs
	hosts_setup
	host_start a
	mkdir "$BATS_TEST_TMPDIR/a"
	install_into "$BATS_TEST_TMPDIR/a/image"
	machine_boot a "$BATS_TEST_TMPDIR/a"
}

teardown() {
	hosts_teardown
	machine_leave
}

as_weaver() { on_machine a setpriv --reuid weaver --regid weaver --init-groups env HOME=/ "$@"; }
left() { on_machine a heddle ps --quiet; }
no_attachment_is_left() { [[ -z $(left) ]]; }

# namespace VARIABLE: start a process in a namespace owned by the user weaver
namespace() {
	read -r "$1" < <(as_weaver unshare --user --map-root-user --net sh -c 'echo $$; exec sleep 600 >/dev/null 2>&1')
	[[ -n ${!1} ]]
}

@test "heddle-users is socket-activated, keeps its containers across a restart, and serves DNS" {
	local one two
	on_machine a useradd weaver
	namespace one
	run as_weaver heddle attach --network web --name one "$one"
	[[ $status -ne 0 && $output == 'heddle: this needs root: use sudo. '*'systemctl enable --now heddle-users.socket'* ]]
	on_machine a systemctl enable --now heddle-users.socket
	on_machine a heddle network create web
	run as_weaver heddle attach --network web --name one "$one"
	[[ $status -ne 0 && $output == *'the line "weaver web" in /etc/heddle/users'* ]]
	on_machine a sh -c 'echo "weaver web" >>/etc/heddle/users'
	as_weaver heddle attach --network web --name one "$one"
	namespace two
	as_weaver heddle attach --network web --name two "$two"
	on_machine a nsenter --target "$two" --net nslookup -timeout=20 one.weaver.users 169.254.53.53 ||
		on_machine a nsenter --target "$two" --net busybox nslookup one.weaver.users 169.254.53.53

	# Other operations that its sandbox must allow.
	run as_weaver heddle why one two:80
	[[ $output == 'no program of two.weaver.users listens on port 80.'* ]]
	on_machine a heddle network create -d macvlan -o parent=eth0 --subnet 192.168.78.0/24 lan
	on_machine a sh -c 'echo "weaver lan" >>/etc/heddle/users'
	as_weaver heddle attach --network lan --name one "$one"
	as_weaver heddle detach --network lan one

	# systemd never gives up restarting heddle's units.
	[[ -z $(on_machine a sh -c 'grep -L "^StartLimitIntervalSec=0" $(grep -l "^Restart=" /usr/lib/systemd/system/heddle-*.service)') ]]
	for _ in 1 2 3 4 5 6; do on_machine a systemctl restart heddle-users; done
	[[ $(left | wc -l) == 2 ]]
	# The anti-spoofing rules are restored, too.
	on_machine a nft flush ruleset
	wait_for eval '[[ $(on_machine a nft list set bridge heddle pinned) == *elements* ]]'
	on_machine a kill -KILL "$one"
	wait_for eval '[[ $(left | wc -l) == 1 ]]'
	# Its DNS server has outlived the restart.
	on_machine a nsenter --target "$two" --net busybox nslookup two.weaver.users 169.254.53.53
	on_machine a systemctl stop heddle-users.socket heddle-users
	on_machine a kill -KILL "$two"
	on_machine a systemctl start multi-user.target # as at boot
	wait_for no_attachment_is_left
}

@test "users-keeper outlives a stop, ends at a start, and ends with the last container" {
	local one
	has_keeper() { on_machine a pgrep -x users-keeper; }
	is_closed() { [[ $(on_machine a nft list map inet heddle_proxies proxy4) == *'tcp . 8080'* ]]; }
	on_machine a useradd weaver
	on_machine a systemctl enable --now heddle-users.socket
	on_machine a heddle network create web
	on_machine a sh -c 'echo "weaver web" >>/etc/heddle/users'
	namespace one
	as_weaver heddle attach --network web --name one -p 8080:80 "$one"
	on_machine a systemctl stop heddle-users.socket heddle-users
	on_machine a heddle network update --allow-ingress none web
	wait_for is_closed
	on_machine a systemctl start heddle-users
	wait_for not has_keeper
	on_machine a systemctl restart heddle-users
	is_closed
	wait_for on_machine a nft list chain inet heddle_proxies ports
	on_machine a systemctl stop heddle-users.socket heddle-users
	wait_for has_keeper
	on_machine a kill -KILL "$one"
	wait_for not has_keeper
	not is_closed
}
