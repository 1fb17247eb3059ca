#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# dnsname-podman - an unmodified Podman 4 adds dnsname to its networks
#
# See lib.bash for the topology.  The host's resolv.conf lists a loopback and an external address, where no server responds.

# shellcheck disable=SC2154 # lib.bash

bats_require_minimum_version 1.5.0
load lib

setup_file() {
	ENGINE_PLUGINS+=(dnsname heddle-names)
	engine_up "$BATS_FILE_TMPDIR"
	printf 'nameserver %s\n' 127.0.0.1 "$OUTSIDE_IP" >"$ENGINE_DIR/resolv.conf"
	on_host mount --bind "$ENGINE_DIR/resolv.conf" /etc/resolv.conf
	[[ $(on_host grep -c '^nameserver' /etc/resolv.conf) == 2 ]]
}
teardown_file() { engine_down; }
teardown() { engine_clean; }

# ask <<<"CONTAINER NAME TYPE: ANSWER": see dns.py
ask() {
	local line
	while read -r line; do
		echo "$(container_pid "${line%% *}")/ns/net ${line#* }"
	done | "$TOP_DIR/tests/lib/py/dns.py" ask /proc/
}

@test "Podman containers resolve each other by name and alias, but not across networks" {
	podman network create --subnet 10.85.0.0/24 back
	podman network create --subnet 10.86.0.0/24 far
	podman run --detach --name web --network back --network-alias www bb
	podman run --detach --name db --network back --network-alias www bb
	podman run --detach --name other --network far bb
	# Podman appends the host's servers, which libc never queries: it uses only three.
	podman exec db cat /etc/resolv.conf | grep nameserver | sed -E 's/\.53\.[12]..$/.53.OWN/' | diff - <(
		printf 'nameserver %s\n' 169.254.53.{53,OWN,OWN,OWN} 198.51.100.2)
	ask <<-END
		web db A: NOERROR 10.85.0.3
		db web.dns.podman A: NOERROR 10.85.0.2
		db www A times=2: NOERROR 10.85.0.2 10.85.0.3 / NOERROR 10.85.0.3 10.85.0.2
		other web A: NXDOMAIN
	END
	podman rm --force --time 0 db
	ask <<<'web db A: NXDOMAIN'
}

@test "a container that leaves one of two networks keeps the names of the other" {
	local leaves stays
	podman network create --subnet 10.85.0.0/24 back
	podman network create --subnet 10.86.0.0/24 front
	podman run --detach --name on-back --network back bb
	podman run --detach --name on-front --network front bb
	for leaves in back:front front:back; do
		stays=${leaves#*:} leaves=${leaves%:*}
		podman run --detach --name "without-$leaves" --network back bb
		podman network connect front "without-$leaves"
		# Only this address works without nftables, and behind a VPN's kill switch.
		[[ $(podman exec "without-$leaves" cat /etc/resolv.conf | grep -m 1 nameserver) == 'nameserver 169.254.53.53' ]]
		podman network disconnect "$leaves" "without-$leaves"
		podman exec "without-$leaves" ping -q -c 1 -W 10 "on-$stays"
	done
}

@test "with podman run --dns, the user's servers are the only ones" {
	podman network create --subnet 10.85.0.0/24 back
	podman run --detach --name web --network back --dns 169.254.53.53 --dns 198.51.100.9 bb
	podman exec web cat /etc/resolv.conf | grep -v '^options' | diff - <(
		printf '%s\n' 'nameserver 169.254.53.53' 'nameserver 198.51.100.9')
}
