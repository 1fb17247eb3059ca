#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# incus.bats - an unchanged Incus of another Debian, with the profile of `heddle install`
#
#	make test-engines SUITE=trixie		Incus 6.0
#	make test-engines SUITE=forky		Incus 7.0

bats_require_minimum_version 1.5.0
load ../../lib/debian
load containers
load versions

setup_file() {
	debian_setup a
	on_host a sh -ec 'mkdir -p /var/lib/incus && mount -t tmpfs tmpfs /var/lib/incus'
	daemon_start a incusd /usr/libexec/incus/incusd --group root
	wait_for incus info >/dev/null 2>&1
	engine_under_test Incus "$(incus --version)"
	incus storage create pool dir
	incus_image
	on_host a heddle network create --subnet 192.168.1.0/24 --ip-range 192.168.1.128/25 lows-network
}
teardown_file() { debian_teardown; }

incus() { on_host a incus "$@"; }

# incus_image: bb, whose process 1 is a shell that sleeps
incus_image() {
	local dir=$BATS_FILE_TMPDIR/incus
	mkdir -p "$dir/rootfs/sbin"
	printf 'architecture: x86_64\ncreation_date: 1\n' >"$dir/metadata.yaml"
	busybox_root "$dir/rootfs"
	printf '#!/bin/sh\nwhile :; do sleep 1000; done\n' >"$dir/rootfs/sbin/init"
	chmod +x "$dir/rootfs/sbin/init"
	tar -C "$dir" -c metadata.yaml rootfs | on_host a tee /run/bb.tar >/dev/null
	incus image import /run/bb.tar --alias bb
}

# start NAME [NETWORK [PORTS]]
start() {
	incus launch bb "$1" --profile heddle --storage pool --config environment.HEDDLE_NETWORK="${2:-lows-network}" \
		${3:+--config environment.HEDDLE_PUBLISH="$3"}
}
incus_pid() { incus query "/1.0/instances/$1/state" | jq .pid; }
address_of() { on_host a nsenter --target "$(incus_pid "$1")" --net ip -json -4 address show dev net0 | jq -r '.[0].addr_info[0].local'; }
text_from() { on_host a nsenter --target "$(incus_pid "$1")" --net socat -u -T30 "TCP4:$2" STDOUT; }

@test "the profile can be installed, reinstalled and removed" {
	local before
	before=$(incus profile list --format csv)
	on_host a heddle install --engine incus | grep -F 'the profile heddle of Incus should have:'
	on_host a heddle install --engine incus --write | grep -x 'the profile heddle of Incus: written'
	on_host a heddle install --engine incus --write | grep -x 'the profile heddle of Incus: as it should be'
	incus profile set heddle limits.memory=1GiB
	on_host a heddle install --engine incus --undo | grep -x 'the profile heddle of Incus: undone'
	[[ $(incus query /1.0/profiles/heddle | jq -c .config) == '{"limits.memory":"1GiB"}' ]]
	incus profile unset heddle limits.memory
	on_host a heddle install --engine incus --write
	on_host a heddle install --engine incus --undo
	[[ $(incus profile list --format csv) == "$before" ]]
}

@test "start, stop, restart, ports and a static address" {
	shows reach publish static restart clean-up
	on_host a heddle install --engine incus --write
	start one lows-network:ip=192.168.1.7 8080:80
	start two
	[[ $(address_of one) == 192.168.1.7 && $(address_of two) == 192.168.1.1[23]? ]]
	serve "$(incus_pid one)" 80 one
	[[ $(text_from two 192.168.1.7:80) == one ]]
	[[ $(ask outside 203.0.113.1 8080) == one ]]
	on_host a heddle doctor
	incus restart --force one
	serve "$(incus_pid one)" 80 again
	[[ $(ask outside 203.0.113.1 8080) == again ]]
	# Another container, by another engine.
	on_host a ip netns add three
	on_host a heddle attach --network lows-network three
	[[ $(on_host a ip netns exec three socat -u -T30 TCP4:192.168.1.7:80 STDOUT) == again ]]
	incus stop --force one
	[[ $(on_host a heddle ps --format '{{.Name}}' | sort) == three$'\n'two ]]
	incus start one
	[[ $(address_of one) == 192.168.1.7 ]]
	# A namespace of that name is another container.
	run ! start three
	[[ $(on_host a heddle ps --format '{{.Name}}' | sort) == one$'\n'three$'\n'two ]]
	incus delete --force one two three
	on_host a heddle detach three
	on_host a heddle network rm lows-network
	host_is_clean
}
