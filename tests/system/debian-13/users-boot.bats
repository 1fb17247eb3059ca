#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# users-boot.bats - a rootless container on a network of the host, before and after a reboot
#
#	make test-engines SUITE=trixie		Podman 5.4
#
# The host has a real systemd, which starts the container from a lingering user's Quadlet unit.

# shellcheck disable=SC2030,SC2031,SC2034,SC2154 # bats runs each test in a subshell; the libraries set what they say
bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/systemd
load ../../lib/debian
load disk

setup_file() { debian_select; }

setup() {
	[[ -e $MACHINE_ROOT/usr/bin/dbus-daemon ]] || skip "this $SUITE has no D-Bus, without which no user lingers"
	machine_needs
	hosts_setup
	DISK=$BATS_TEST_TMPDIR/a
	disk
	on_underlay ip address add "$OUTSIDE/24" dev u0
}

teardown() {
	[[ -n ${DISK:-} ]] || return 0
	hosts_teardown
	machine_leave
}

# ---- the host ------------------------------------------------------------------------

# disk: with alice, whose home outlives a boot
disk() {
	local etc=$DISK/image/etc home=$DISK/kept/var/lib/alice
	disk_create "$DISK"
	mkdir -p "$home/.config/containers/systemd"
	cp "$MACHINE_ROOT"/etc/{passwd,group} "$etc/"
	echo 'alice:x:2001:2001::/var/lib/alice:/bin/sh' >>"$etc/passwd"
	echo 'alice:x:2001:' >>"$etc/group"
	echo 'alice:100000:65536' | tee "$etc/subuid" >"$etc/subgid"
	echo 'alice web' >"$etc/heddle/users"
	printf '[storage]\ndriver = "vfs"\n' >"$etc/containers/storage.conf"
	cat >"$home/.config/containers/systemd/db.container" <<-'END'
		[Container]
		ContainerName=db
		Image=localhost/bb:latest
		Exec=/bin/busybox nc -ll -p 80 -e /bin/busybox echo served
		Network=web
		PublishPort=8080:80
		# Quadlet asks for control groups, whose controllers this machine's kernel may lack.
		PodmanArgs=--cgroups=disabled
		[Install]
		WantedBy=default.target
	END
	chown -R 2001:2001 "$home"
	user_session
	printf '[Unit]\nWants=systemd-logind.service heddle-users.service network-online.target\n' >"$DISK/kept/etc/systemd/system/boot.target"
}

# Without libpam-systemd nothing else sets the session's runtime directory.
user_session() {
	[[ ! -e $MACHINE_ROOT/etc/pam.d/systemd-user ]] || return 0
	mkdir "$DISK/kept/etc/systemd/system/user@.service.d"
	printf '[Service]\nPAMName=\nEnvironment=XDG_RUNTIME_DIR=/run/user/%%i\n' >"$DISK/kept/etc/systemd/system/user@.service.d/session.conf"
}

# power_on: with the same address at each boot
power_on() {
	HOSTS_MADE=0
	host_start a
	on_host a ip route add default via "$OUTSIDE"
	machine_boot a "$DISK"
	# The boot ID is mounted over a file in /proc, and a user may mount proc only if a fully visible one exists.
	on_machine a sh -ec 'mkdir /run/proc; mount -t proc proc /run/proc; mount --make-rshared /'
}

as_alice() {
	on_machine a setpriv --reuid alice --regid alice --init-groups \
		env HOME=/var/lib/alice XDG_RUNTIME_DIR=/run/user/2001 "$@"
}

serves() { [[ $(on_underlay busybox nc -w 10 10.99.0.1 8080 </dev/null 2>/dev/null) == served ]]; }
has_session() { as_alice systemctl --user is-system-running 2>/dev/null | grep -q 'running\|degraded'; }
knows_db() { [[ $(as_alice heddle ps --format '{{.Name}} {{.Ports}} {{.Status}}') == 'db.alice.users 8080->80/tcp alive' ]]; }

@test "a user's container comes back on its network after a reboot" {
	power_on
	on_machine a systemctl enable --now heddle-users.socket
	on_machine a heddle network create --subnet 10.90.0.0/24 web
	on_machine a sh -c 'mkdir -p /var/lib/systemd/linger && touch /var/lib/systemd/linger/alice' # as loginctl enable-linger
	on_machine a systemctl start boot.target
	wait_for has_session || { on_machine a journalctl --no-pager | tail -40; return 1; }
	as_alice podman import --quiet /bb.tar bb:latest
	as_alice podman network create --driver heddle -o network=web web
	as_alice systemctl --user start db.service || { on_machine a journalctl --no-pager | tail -40; return 1; }
	wait_for 60 serves || { on_machine a journalctl --no-pager | tail -40; return 1; }
	wait_for knows_db
	machine_off a
	power_on
	on_machine a systemctl start --no-block boot.target
	wait_for 60 serves || { on_machine a journalctl --no-pager | tail -40; return 1; }
	wait_for knows_db
	[[ $(as_alice heddle ps --quiet | wc -l) == 1 ]]
}
