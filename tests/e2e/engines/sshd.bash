# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2154 # scripts of other shells; tests/lib sets variables
#
# sshd - hosts whose administrator logs in with a real ssh, sshd and sudo
#
# The programs are those that tests/lib/bin/fetch has unpacked.  Keys, accounts and settings exist only on the test's hosts.

OPENSSH_DIR=$ENGINES_DIR/openssh

need_openssh() { [[ -e $OPENSSH_DIR/complete ]] || skip "no sshd: run tests/lib/bin/fetch openssh"; }

# program_install HOST NAME <SCRIPT: into the host's /usr/bin, where a login finds it.  Call it before sshd_host.
program_install() { on_host "$1" sh -ec 'mkdir -p /run/usr/bin; cat >"$1"; chmod +x "$1"' sh "/run/usr/bin/$2"; }

# sshd_host HOST: with heddle and docker in /usr/bin, and no podman but that of program_install.  One key logs in as root and as admin,
# who may use sudo.
sshd_host() {
	local keys=$BATS_TEST_TMPDIR
	[[ -e $keys/login ]] || PATH=$OPENSSH_DIR/usr/bin ssh-keygen -q -t ed25519 -N '' -f "$keys/login"
	[[ -e $keys/host-$1 ]] || PATH=$OPENSSH_DIR/usr/bin ssh-keygen -q -t ed25519 -N '' -f "$keys/host-$1"
	printf '#!/bin/sh\nexec %s --cni-plugin-path %s "$@"\n' "$HEDDLE" "$PLUGINS" | program_install "$1" heddle
	printf '#!/bin/sh\nGOMAXPROCS=1 GOGC=off exec %s "$@"\n' "$DOCKER_BIN" | program_install "$1" docker
	host_mount_etc "$1"
	on_host "$1" sh -ec '
		[ -e /run/usr/bin/podman ] || mknod /run/usr/bin/podman c 0 0 # a whiteout
		mount -t overlay -o "lowerdir=/run/usr:$1/usr:/usr" usr /usr
		mkdir -p /run/sshd /run/home/root/.ssh /etc/ssh /etc/pam.d
		mount -t tmpfs -o mode=755 tmpfs /etc/ssh
		printf "%s\n" "root:*:0:0::/run/home/root:/bin/bash" "admin:*:1000:1000::/:/bin/sh" "sshd:*:100:65534::/run/sshd:/bin/false" \
			"nobody:*:65534:65534::/:/bin/false" >/etc/passwd
		printf "%s:*:::::::\n" root admin >/etc/shadow
		printf "%s required pam_permit.so\n" auth account session >/etc/pam.d/sudo
		printf "%s\n" "Defaults !fqdn, secure_path=/usr/sbin:/usr/bin" "admin ALL=(root) NOPASSWD: /usr/bin/heddle" >/etc/sudoers
		chmod 440 /etc/sudoers
		install -m 644 "$2/login.pub" /etc/ssh/authorized_keys
		install -m 600 "$2/login" /run/home/root/.ssh/id_ed25519
		printf "%s\n" "HostKey $2/host-$3" "AuthorizedKeysFile /etc/ssh/authorized_keys" "PasswordAuthentication no" \
			"KbdInteractiveAuthentication no" "KexAlgorithms curve25519-sha256" >/etc/ssh/sshd_config' sh "$OPENSSH_DIR" "$keys" "$1"
	daemon_start "$1" sshd /usr/sbin/sshd -D -e
	wait_for_server tcp 22 on_host "$1"
}

# ssh_knows HOST OTHER USER: root's ssh on HOST has OTHER's address and key, and logs in there as USER
ssh_knows() {
	local address
	address=$(host_ip "$2")
	printf 'Host %s\nHostName %s\nUser %s\nBatchMode yes\n' "$2" "$address" "$3" | on_host "$1" tee -a /run/home/root/.ssh/config >/dev/null
	echo "$address $(<"$BATS_TEST_TMPDIR/host-$2.pub")" | on_host "$1" tee -a /run/home/root/.ssh/known_hosts >/dev/null
}
