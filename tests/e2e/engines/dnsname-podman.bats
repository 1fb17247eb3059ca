#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# dnsname-podman - an unmodified Podman 4 adds dnsname to its networks
#
# See podman-cni.bash for the topology.  The host's resolv.conf lists a loopback and an external address, where no server responds.
#
# covers: plugins/{,chained/}dnsname.c lib/names/per-network-server-address.*

# shellcheck disable=SC2154 # podman-cni.bash

bats_require_minimum_version 1.5.0
load podman-cni

setup_file() {
	ENGINE_PLUGINS+=(dnsname heddle-names)
	engine_up
	printf 'nameserver %s\n' 127.0.0.1 "$OUTSIDE_IP" >"$ENGINE_DIR/resolv.conf"
	on_host a mount --bind "$ENGINE_DIR/resolv.conf" /etc/resolv.conf
	[[ $(on_host a grep -c '^nameserver' /etc/resolv.conf) == 2 ]]
}
teardown_file() { hosts_teardown; }
teardown() { engine_clean; }

# ask <<<"CONTAINER NAME TYPE: ANSWER": see dns.py
ask() {
	local line
	while read -r line; do
		echo "$(container_pid "${line%% *}")/ns/net ${line#* }"
	done | "$PY_DIR/dns.py" ask /proc/
}

@test "Podman containers resolve each other by name and alias, but not across networks" {
	podman a network create --subnet 10.85.0.0/24 back
	podman a network create --subnet 10.86.0.0/24 far
	podman a run --detach --name web --network back --network-alias www bb
	podman a run --detach --name db --network back --network-alias www bb
	podman a run --detach --name other --network far bb
	# Podman appends the host's servers, which libc never queries: it uses only three.
	podman a exec db cat /etc/resolv.conf | grep nameserver | sed -E 's/\.53\.[12]..$/.53.OWN/' | diff - <(
		printf 'nameserver %s\n' 169.254.53.{53,OWN,OWN,OWN} 198.51.100.2)
	ask <<-END
		web db A: NOERROR 10.85.0.3
		db web.dns.podman A: NOERROR 10.85.0.2
		db www A times=2: NOERROR 10.85.0.2 10.85.0.3 / NOERROR 10.85.0.3 10.85.0.2
		other web A: NXDOMAIN
	END
	podman a rm --force --time 0 db
	ask <<<'web db A: NXDOMAIN'
}

@test "a container that leaves one of two networks keeps the names of the other" {
	local leaves stays
	podman a network create --subnet 10.85.0.0/24 back
	podman a network create --subnet 10.86.0.0/24 front
	podman a run --detach --name on-back --network back bb
	podman a run --detach --name on-front --network front bb
	for leaves in back:front front:back; do
		stays=${leaves#*:} leaves=${leaves%:*}
		podman a run --detach --name "without-$leaves" --network back bb
		podman a network connect front "without-$leaves"
		# Only this address works without nftables, and behind a VPN's kill switch.
		[[ $(podman a exec "without-$leaves" cat /etc/resolv.conf | grep -m 1 nameserver) == 'nameserver 169.254.53.53' ]]
		podman a network disconnect "$leaves" "without-$leaves"
		podman a exec "without-$leaves" ping -q -c 1 -W 10 "on-$stays"
	done
}

@test "with podman run --dns, the user's servers are the only ones" {
	podman a network create --subnet 10.85.0.0/24 back
	podman a run --detach --name web --network back --dns 169.254.53.53 --dns 198.51.100.9 bb
	podman a exec web cat /etc/resolv.conf | grep -v '^options' | diff - <(
		printf '%s\n' 'nameserver 169.254.53.53' 'nameserver 198.51.100.9')
}
