#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# start - the starting guides, typed whole on hosts that have Debian's engines and no heddle
#
#	DEBS=$PWD/build/dist SUITE=trixie tests/run -o tests/system/docs/start.bats
#
# The hosts have no mirror and no compiler, so their `make deb` copies the packages in DEBS; readme.bats types the real build.
# Without DEBS, `make install` replaces each guide's first step.  tests/checks/start-guides.py names the tests of the other guides.

# shellcheck disable=SC2030,SC2031,SC2034,SC2154 # bats runs each test in a subshell; hosts.bash reads and sets variables
bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/systemd
load hosts

setup_file() { hosts_root; }
setup() {
	machine_needs
	hosts_setup
	HOSTS=()
}
teardown() { hosts_down; }

# add_sources HOST: the source directory /srv/heddle, and an apt that knows only what is installed
add_sources() {
	on_machine "$1" sh -ec 'mkdir -p /srv/heddle/packages /var/lib/apt/lists/partial
		rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*
		echo "APT::Get::Assume-Yes true;" >/etc/apt/apt.conf.d/reader
		echo "deb: ; mkdir -p build && cp -r packages build/dist" >/srv/heddle/Makefile'
	(cd "$DEBS" && tar --create heddle*.deb) | on_machine "$1" tar --extract --directory /srv/heddle/packages
}

# reader_has HOST…
reader_has() {
	local host
	hosts_boot "$@"
	if [[ -z ${DEBS:-} ]]; then
		hosts_install
		hosts_services
		return
	fi
	for host; do add_sources "$host"; done
	TYPIST_DIR=/srv/heddle TYPIST_HAS=packages
}

type_guide() { hosts_type "docs/start/$1"; }

@test "plugins.md" {
	reader_has a
	hosts_containerd a
	TYPIST_PATH=/usr/local/bin:/usr/sbin:/usr/bin type_guide plugins.md
	on_machine a dpkg --verify containerd | not grep config.toml
	assert_journal a
}

@test "compose.md" {
	[[ $SUITE != bookworm ]] || skip "Debian 12 has no Compose 2"
	reader_has a
	hosts_docker
	type_guide compose.md
	assert_journal a "$COMPOSE_GUIDE_UPDATE_LINE"
}

@test "podman.md" {
	[[ $SUITE != bookworm ]] || skip "Debian 12 has no Podman 5"
	reader_has a
	hosts_images podman
	type_guide podman.md
	# The package heddle-podman restarts the watcher, whose first job may still be running.
	assert_journal a 'systemd: heddle-repair.service: Killing process [0-9]+ \(heddle\) '
}

@test "cluster.md" {
	local host
	reader_has first second third
	hosts_docker
	for host in ${DEBS:+second third}; do
		on_machine "$host" sh -ec 'cd /srv/heddle/packages; apt update && apt install ./heddle*.deb' 3>&-
	done
	type_guide cluster.md
}

# The release check's stage `kubernetes` types the later steps, on nodes without systemd.
@test "kubernetes.md: containerd's configuration" {
	local config
	hosts_boot node
	TYPIST_HAS=systemd hosts_type docs/start/kubernetes.md -s '2. Create the cluster'
	on_machine node ctr plugins ls | grep -E '^io.containerd.grpc.v1 +cri .* ok'
	config=$(on_machine node containerd config dump)
	[[ $config == *'bin_dir = '?/opt/cni/bin* && $config == *'SystemdCgroup = true'* ]] || fail "$config"
}
