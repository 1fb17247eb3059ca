# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2034,SC2154 # variables for the tests and the library, which sets others
#
# installation - hosts with an installation of heddle that another release can replace
#
# OLD_INSTALL and NEW_INSTALL are the two releases; see run.  Each host has its copy at INSTALLED, and the library's functions use
# that one.  The host `client`, 10.99.0.254, is the others' gateway.  A test sets $stage, which is printed if it fails.

bats_require_minimum_version 1.5.0
load ../../lib/cluster

INSTALLED=/var/lib/installed
PLUGINS=$INSTALLED/cni HEDDLE=$INSTALLED/bin/heddle NETD=$INSTALLED/bin/netd
export PATH=$INSTALLED/bin:$PATH CNI_PATH=$PLUGINS

upgrade_setup() {
	stage=setup
	[[ -d ${OLD_INSTALL:-} && -d ${NEW_INSTALL:-} ]] || fail 'the releases are not installed: use tests/system/upgrade/run'
	hosts_setup
	# Most checks are in functions, so a failure needs their lines, too.
	set -T
	host_at client 254
}

upgrade_teardown() {
	hosts_teardown
	[[ -z ${BATS_TEST_COMPLETED:-} ]] || return 0
	(cd "$BATS_TEST_TMPDIR" && find . -maxdepth 1 -name '*.log' ! -name 'ping-*' ! -name 'curl-*' ! -name 'held-*' -size +0 -exec tail -v -n 3 {} +)
	echo "failed in the stage: $stage"
}

# host_at NAME NUMBER: a host with only the address 10.99.0.NUMBER
host_at() {
	host_make "$1" "10.99.0.$2"
	host_plug "$1" eth0
	on_host "$1" ip address add "10.99.0.$2/24" dev eth0
	wait_for has_carrier "$1" eth0
}

# host_with_release NAME INSTALLATION NUMBER: the node nNUMBER, at 10.99.0.NUMBER
host_with_release() {
	host_at "$1" "$3"
	host_mount_etc "$1"
	host_mount_sys "$1"
	# The library starts netd with /run/netd.conf; the commands read the default file.
	# shellcheck disable=SC2016 # for that shell
	on_host "$1" sh -ec '
		ip route add default via 10.99.0.254
		mkdir /var/lib/cni
		for dir in heddle containers docker; do mkdir -p /etc/$dir && mount -t tmpfs tmpfs /etc/$dir; done
		rm -f /etc/resolv.conf
		echo "nameserver 10.99.0.254" >/etc/resolv.conf
		echo "name = n$1" >/etc/heddle/netd.conf
		ln -s ../etc/heddle/netd.conf /run/netd.conf' sh "$3"
	install_release "$1" "$2"
}

# install_release HOST INSTALLATION: new files take the places of the old ones, as with a package manager
install_release() {
	# shellcheck disable=SC2016 # for that shell
	on_host "$1" sh -ec '
		mkdir -p "$2/bin" "$2/cni"
		for file in "$2"/cni/*; do [ -e "$1/cni/${file##*/}" ] || rm -f "$file"; done
		cp --remove-destination "$1"/cni/* "$2/cni/"
		cp --remove-destination "$1/usr/bin/heddle" "$1/usr/sbin/netd" "$2/bin/"' sh "$2" "$INSTALLED"
}

# import_web_server HOST: as the image bb of its Docker
import_web_server() {
	local root=$BATS_TEST_TMPDIR/image
	busybox_root "$root"
	mkdir "$root/www"
	echo hello >"$root/www/index.html"
	tar -C "$root" -c . | docker "$1" import -c 'CMD ["httpd", "-f", "-h", "/www"]' -c 'STOPSIGNAL KILL' - bb >/dev/null
}

client_gets() { on_host client curl -sf -m 2 -o /dev/null "http://$1/"; }

# prints PATTERN COMMAND…: its output matches, whatever its exit status
prints() {
	local said
	said=$("${@:2}" 2>&1) || :
	# shellcheck disable=SC2053 # a pattern
	[[ $said == $1 ]] || fail "${*:2}: expected '$1', got '${said:0:600}'"
}
