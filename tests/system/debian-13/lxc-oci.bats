#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# lxc-oci.bats - containers without a daemon: LXC, by heddle's hooks, and systemd-nspawn, in a namespace of `heddle attach`
#
#	make test-engines SUITE=trixie		LXC 6.0, systemd 257
#	make test-engines SUITE=forky		LXC 7.0, systemd 262

bats_require_minimum_version 1.5.0
load ../../lib/debian
load containers
load versions

setup_file() {
	debian_setup a
	on_host a heddle network create --ipv6 --subnet 192.168.1.0/24 --subnet fd00:1::/64 lows-network
	busybox_root "$BATS_FILE_TMPDIR/image"
	tar -C "$BATS_FILE_TMPDIR/image" -c . |
		on_host a sh -c 'mkdir -p /srv/bb/usr && tar -C /srv/bb -x && echo ID=bb >/srv/bb/etc/os-release'
}
teardown_file() { debian_teardown; }

# is_reached: from another container by address and name, and from outside by both families
is_reached() {
	on_host a ip netns add other
	on_host a heddle attach --network lows-network other
	[[ $(ask outside 203.0.113.1 8080) == one && $(ask outside 2001:db8::1 8080) == one ]]
	[[ $(on_host a ip netns exec other socat -u -T30 TCP4:192.168.1.7:80 STDOUT) == one ]]
	[[ $(on_host a ip netns exec other busybox nslookup one 169.254.53.53) == *192.168.1.7* ]]
	on_host a heddle detach other
	on_host a ip netns del other
}

lxc_up() {
	on_host a lxc-start --name one --logfile /run/lxc.log -- /bin/sleep 100000
	serve "$(on_host a lxc-info --name one --pid --no-humanize)" 80 one
}
lxc_is_gone() { [[ -z $(on_host a heddle ps --quiet) ]]; }

@test "LXC: reached by address, name and port, also after a restart" {
	engine_under_test LXC "$(on_host a lxc-start --version)"
	shows reach names publish static ipv6 restart clean-up
	on_host a mkdir -p /var/lib/lxc/one
	{
		printf '%s\n' 'lxc.uts.name = one' 'lxc.rootfs.path = dir:/srv/bb' 'lxc.apparmor.profile = unconfined' \
			'lxc.autodev = 0' 'lxc.pty.max = 0' 'lxc.tty.max = 0'
		sed 's/lows-network /lows-network:ip=192.168.1.7 /' "$TOP_DIR/conf-examples/lxc/hooks.conf"
	} | on_host a tee /var/lib/lxc/one/config
	lxc_up
	is_reached
	on_host a lxc-stop --name one --kill
	wait_for lxc_is_gone
	lxc_up
	is_reached
	on_host a lxc-stop --name one --kill
	wait_for lxc_is_gone
	on_host a heddle doctor
}

@test "systemd-nspawn: reached by address, name and port, also after a restart" {
	engine_under_test systemd-nspawn "$(on_host a systemd-nspawn --version)"
	shows reach names publish static ipv6 restart clean-up
	on_host a ip netns add one
	on_host a heddle attach --network lows-network:ip=192.168.1.7 -p 8080:80 one
	for _ in first again; do
		daemon_start a nspawn systemd-nspawn --register=no --keep-unit --quiet --directory=/srv/bb \
			--network-namespace-path=/run/netns/one /bin/sleep 100000
		wait_for nspawn_pid
		serve "$(nspawn_pid)" 80 one
		is_reached
		on_host a pkill --exact systemd-nspawn
		wait_for nspawn_is_gone
	done
	on_host a heddle detach one
	on_host a ip netns del one
	on_host a heddle network rm lows-network
	host_is_clean
}
nspawn_pid() { on_host a pgrep --full '^/bin/sleep 100000'; }
nspawn_is_gone() { ! nspawn_pid; }
