#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle install --host-names on a host with systemd, a real systemd-resolved, Docker and Podman.

# shellcheck disable=SC2016,SC2034,SC2154 # for inner shells and tests/lib
load ../../lib/cluster
load ../../lib/systemd
load ../../lib/traffic

RESOLVED=$ENGINES_DIR/servers/resolved

# install_resolved IMAGE: as its package does, but with its own libsystemd-shared
install_resolved() {
	local program
	mkdir -p "$1"/{opt,etc/systemd,usr/lib/systemd/system,usr/share}
	cp -a "$RESOLVED" "$1/opt/resolved"
	cp -r "$RESOLVED/usr/share/dbus-1" "$1/usr/share"
	cp "$RESOLVED/lib/systemd/system/systemd-resolved.service" "$1/usr/lib/systemd/system"
	for program in lib/systemd/systemd-resolved usr/bin/resolvectl; do
		install /dev/stdin "$1/usr/${program#usr/}" <<-END
			#!/bin/sh
			LD_LIBRARY_PATH=\$(echo /opt/resolved/usr/lib/*/systemd) exec /opt/resolved/$program "\$@"
		END
	done
	sed '/^systemd-resolve:/d; $a systemd-resolve:x:64990:65534::/:/usr/sbin/nologin' /etc/passwd >"$1/etc/passwd"
	printf '[Resolve]\nDNS=%s\nFallbackDNS=\nLLMNR=no\nMulticastDNS=no\n' "$(host_ip world)" >"$1/etc/systemd/resolved.conf"
	ln -s ../run/systemd/resolve/stub-resolv.conf "$1/etc/resolv.conf"
}

setup() {
	[[ -e $RESOLVED/versions ]] || fail "$RESOLVED is missing: run tests/system/compose/run, which fetches it"
	machine_needs
	hosts_setup
	host_start world
	name_server world "$(host_ip world)" 7
	DISK=$BATS_TEST_TMPDIR/a
	mkdir -p "$DISK"/kept/{layers,var/lib,etc/cni,etc/systemd/system} "$DISK/image/opt/rootfs"
	install_into "$DISK/image" >/dev/null
	machine_install_docker "$DISK"
	machine_configure_docker "$DISK"
	machine_configure_podman "$DISK"
	install_resolved "$DISK/image"
	cp /bin/busybox "$DISK/image/opt/rootfs"
}

teardown() {
	stop_listeners
	hosts_teardown
	machine_leave
}

boot() {
	HOSTS_MADE=1 # the same address at each boot
	host_start a
	machine_boot a "$DISK"
}

# serves NAME.NETWORK TEXT: each container serves its /etc/hostname
serves() { [[ $(on_machine a curl -sS -m 10 --noproxy '*' "http://$1.heddle.internal/hostname") == "$2" ]]; }
httpd=(/busybox httpd -f -p 80 -h /etc)
run_web() { machine_docker a run --detach --name web --network shop_default "$@" bb "${httpd[@]}"; }

resolves_outside() { [[ $(on_machine a getent ahostsv4 "$1") == '192.0.2.7 '* ]]; }

# settings: without the links that resolved does not use
settings() {
	on_machine a sh -ec 'resolvectl dns; resolvectl domain; resolvectl default-route' | grep -Ev '^Link.*:( no)?$'
	on_machine a sh -ec 'cat /etc/resolv.conf /run/systemd/resolve/resolv.conf /etc/nsswitch.conf /etc/systemd/resolved.conf
		find /etc/systemd/system ! -type d | sort; ip -brief address show to 169.254.53.51'
}

@test "curl reaches containers and a service by name, also after restarts, and the undo leaves the settings as they were" {
	local before
	boot
	on_machine a systemctl enable --quiet systemd-resolved.service
	on_machine a systemctl start dbus.service systemd-resolved.service
	wait_for resolves_outside before.example.com
	before=$(settings)

	# This is Debian 12's resolved, which would lose its fallback.
	on_machine a sh -ec 'mkdir /run/systemd/resolved.conf.d; printf "[Resolve]\nDNS=\nFallbackDNS=$0\n" >/run/systemd/resolved.conf.d/only.conf
		systemctl restart systemd-resolved.service' "$(host_ip world)"
	[[ $(on_machine a heddle install --host-names 2>&1) == *'only fallback servers'* ]]
	on_machine a sh -ec 'rm -r /run/systemd/resolved.conf.d; systemctl restart systemd-resolved.service'

	run on_machine a heddle install --host-names --write
	[[ $status == 0 && $output == *'with systemd-resolved'* && $output != *dnsmasq* && $output != *fallback* ]] || fail "$output"
	[[ $(on_machine a resolvectl default-route hv-host-names) == *': no' ]]
	fails_with 'not found' on_machine a resolvectl query web.shop_default.heddle.internal

	on_machine a systemctl start heddle-docker.socket docker.service heddle-netd.service
	on_machine a sh -ec 'tar -c -C /opt/rootfs . | docker import - bb; netd init; heddle install --engine podman --write'
	wait_for netd_is_up a
	machine_docker a network create --driver heddle --subnet 10.81.0.0/24 shop_default
	on_machine a heddle network create --driver overlay blue
	on_machine a heddle service create --network blue hello
	run_web --hostname first
	on_machine a podman run --detach --name pod --hostname pod --network blue --network-alias hello --rootfs /opt/rootfs "${httpd[@]}" 3>&-
	wait_for serves web.shop_default first
	wait_for serves pod.blue pod
	wait_for serves hello.blue pod
	on_machine a heddle why http://web.shop_default.heddle.internal

	machine_docker a rm --force web
	run_web --hostname second --ip 10.81.0.99 --restart always
	wait_for serves web.shop_default second
	resolves_outside during.example.com

	on_machine a systemctl restart systemd-resolved.service
	wait_for serves web.shop_default second
	resolves_outside restarted.example.com
	not grep heddle.internal "$BATS_TEST_TMPDIR/dns-world"

	on_machine a sync
	machine_off a
	boot
	on_machine a systemctl start multi-user.target heddle-docker.socket docker.service
	wait_for serves web.shop_default second
	resolves_outside rebooted.example.com

	machine_docker a rm --force web
	on_machine a heddle install --host-names --undo
	same() { diff <(echo "$before") <(settings); }
	wait_for same
	resolves_outside after.example.com
}
