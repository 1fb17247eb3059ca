# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154 # suite.bash sets what it says
#
# alice - an unprivileged Podman user on a suite.bash host, who may use the network web

# alice_up: with the image bb and the network web
alice_up() {
	on_host sh -ec 'ip route add default via 203.0.113.2 # pasta looks for it
		mount -t tmpfs -o mode=755 tmpfs /home # pods of Podman 5.8 want an overlay there
		useradd --create-home --uid 2001 alice
		install -d -o alice -g alice -m 0700 /run/user/alice
		mknod -m 0666 /run/tun c 10 200 # for everybody, as machines with udev have it
		mount --bind /run/tun /dev/net/tun
		mount --make-rshared /
		mkdir -p /etc/heddle /var/lib/heddle
		echo "alice web" >/etc/heddle/users
		heddle network create --ipv6 --subnet 10.90.0.0/24 --subnet fd00:90::/64 web'
	daemon systemd-socket-activate --seqpacket --listen=/var/lib/heddle/users.sock --setenv=CNI_PATH=/usr/lib/cni /usr/lib/cni/heddle-users
	wait_until on_host chmod 666 /var/lib/heddle/users.sock
	import_image "$STATE/image" | alice_podman import --quiet --change 'CMD ["/bin/sleep", "100000"]' - bb:latest
	alice_podman network create --driver heddle -o network=web web
}

alice_podman() {
	on_host setpriv --reuid alice --regid alice --init-groups \
		env HOME=/home/alice XDG_RUNTIME_DIR=/run/user/alice podman --storage-driver vfs "$@"
}
