#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# readme - the README and the example of networks.md, typed on a Debian as its installer leaves it: from the sources to a container of
# each engine, where heddle comes before the engines, and after them
#
#	make test-docs SUITE=trixie
#	DEBS=$PWD/build/dist SUITE=trixie tests/run -o -f engines tests/system/docs/readme.bats	with packages that are there

# shellcheck disable=SC2034,SC2154 # hosts.bash reads and sets what is not here
bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/systemd
load hosts

setup() {
	machine_needs
	hosts_setup
	HOSTS=()
}
teardown() {
	[[ -z ${PROVIDER:-} ]] || kill "$PROVIDER"
	hosts_down
}

# has_internet HOST: by a program of this machine, so that neither its routes nor its rules change
has_internet() {
	slirp4netns --configure --netns-type=path "/proc/${HOST_PIDS[$1]}/ns/net" tap0 >"$BATS_TEST_TMPDIR/provider" 2>&1 3>&- &
	PROVIDER=$!
	wait_for on_machine "$1" ip route get 10.0.2.3
}

# plain_host: a, with the internet, and the directory /srv/heddle
plain_host() {
	local here=$BATS_TEST_TMPDIR/a
	SUITE=${SUITE:-trixie}-plain debian_select
	mkdir -p "$here"/{image/{srv/heddle,etc/apt/apt.conf.d},kept/{var,etc/systemd}}
	# A mirror may be as old here as this machine's owner says; and the reader types "y".
	{ apt-config dump | grep ^Acquire::Check || :; echo 'APT::Get::Assume-Yes "true";'; } >"$here/image/etc/apt/apt.conf.d/mirror"
	echo 'nameserver 10.0.2.3' >"$here/image/etc/resolv.conf"
	machine_configure_docker "$here"
	machine_configure_podman "$here"
	cp -a "$MACHINE_ROOT/etc/systemd/system" "$here/kept/etc/systemd/"
	cp -a "$MACHINE_ROOT/var/lib" "$here/kept/var/"

	host_start a
	HOSTS=(a)
	machine_boot a "$here"
	on_machine a mkdir -p /run/netns /var/lib/apt/lists/partial
	has_internet a
}

@test "README.md, from the source archive" {
	[[ -z ${DEBS:-} ]] || skip "DEBS has the packages that this test would build"
	local archive
	archive=$("$TOP_DIR/debian/archive" "$("$TOP_DIR/release/version")" "$BATS_TEST_TMPDIR")
	plain_host
	xz --decompress --stdout "$archive" | on_machine a tar --extract --directory /srv/heddle --strip-components 1
	run ! on_machine a sh -c 'command -v make || command -v git'
	TYPIST_DIR=/srv/heddle TYPIST_HAS=fresh TYPIST_SECONDS=3600 hosts_type README.md
	on_machine a sh -c 'cd /srv/heddle/build/dist && tar --create heddle*.deb' | tar --extract --directory "$BATS_FILE_TMPDIR"
}

apt_install() {
	on_machine a sh -c "apt-get -qq install $*" >"$BATS_TEST_TMPDIR/install" 2>&1 || { tail -n 50 "$BATS_TEST_TMPDIR/install"; return 1; }
}

@test "README.md, with engines that come after heddle, and before it" {
	plain_host
	(cd "${DEBS:-$BATS_FILE_TMPDIR}" && tar --create heddle*.deb) | on_machine a tar --extract --directory /srv/heddle
	on_machine a apt-get -qq update
	apt_install '/srv/heddle/heddle*.deb' curl jq
	apt_install crun docker.io podman
	hosts_docker
	hosts_images podman
	hosts_type_readme
	on_machine a apt-get -qq purge heddle heddle-netd heddle-podman
	apt_install '/srv/heddle/heddle*.deb'
	hosts_type_readme
}
