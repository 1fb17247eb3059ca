# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# alice - an unprivileged Podman user on a host of debian.bash, who may use the network web

# shellcheck source=tests/lib/debian.bash
. "${BASH_SOURCE[0]%/*}/debian.bash"
# shellcheck source=tests/lib/engine.bash
. "${BASH_SOURCE[0]%/*}/engine.bash"

# alice_up HOST: with the image bb and the network web
alice_up() {
	on_host "$1" sh -ec 'ip route add default via 203.0.113.2 # pasta looks for it
		mount -t tmpfs -o mode=755 tmpfs /home # pods of Podman 5.8 want an overlay there
		useradd --create-home --uid 2001 alice
		install -d -o alice -g alice -m 0700 /run/user/alice
		mknod -m 0666 /run/tun c 10 200 # for everybody, as machines with udev have it
		mount --bind /run/tun /dev/net/tun
		mount --make-rshared /
		mkdir -p /etc/heddle /var/lib/heddle
		echo "alice web" >/etc/heddle/users
		heddle network create --ipv6 --subnet 10.90.0.0/24 --subnet fd00:90::/64 web'
	daemon_start "$1" users systemd-socket-activate --seqpacket --listen=/var/lib/heddle/users.sock /usr/lib/cni/heddle-users
	wait_for on_host "$1" chmod 666 /var/lib/heddle/users.sock
	busybox_import alice_podman "$1" import --quiet
	alice_podman "$1" network create --driver heddle -o network=web web
}

# alice_podman HOST ARGUMENT…
alice_podman() {
	on_host "$1" setpriv --reuid alice --regid alice --init-groups \
		env HOME=/home/alice XDG_RUNTIME_DIR=/run/user/alice podman --storage-driver vfs "${@:2}" 3>&- 4>&-
}
