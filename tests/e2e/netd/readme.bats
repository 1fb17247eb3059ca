#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# readme - the documented commands behave as described, on a host made of namespaces
#
# `make test-docs` runs all pages on a Debian with systemd and engines.
#
# covers: README.md docs/{networks,nftables,plugins-only,troubleshooting}.md tests/system/docs/typist.py

# shellcheck disable=SC2154 # tests/lib sets variables
load ../../lib/cluster

setup() {
	hosts_setup
	# The `ip netns` names and their files in /etc are private to this host.
	HOST_PIDS[host]=$(hold_namespace '
		mount -t tmpfs tmpfs /run
		mkdir /run/etc /run/work
		mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work overlay /etc
		rm -rf /etc/cni/net.d
		mount -t tmpfs tmpfs /var/lib
		mount --bind /usr /usr
		mount -o remount,bind,ro /usr')
	mkdir "$BATS_TEST_TMPDIR/bin"
	printf '#!/bin/sh\nexec %s --cni-plugin-path %s "$@"\n' "${NETD%/*}/heddle" "$PLUGINS" >"$BATS_TEST_TMPDIR/bin/heddle"
	chmod +x "$BATS_TEST_TMPDIR/bin/heddle"
}
teardown() { hosts_teardown; }

# typed PAGE [OPTION…]: run the page's commands, and check that no namespace or interface is left
typed() {
	TYPIST_PATH=$BATS_TEST_TMPDIR/bin:$PATH /usr/bin/python3 "$TOP_DIR/tests/system/docs/typist.py" "${@:2}" \
		"$TOP_DIR/$1" "host=${HOST_PIDS[host]}"
	[[ -z $(on_host host ip netns list) && $(on_host host ip -brief link show) == 'lo '* ]]
	[[ $(on_host host ip -brief link show | wc -l) -eq 1 ]]
}

@test "README's first network" { typed README.md; }

@test "the plugins are called by hand as docs/plugins-only.md says" {
	mkdir "$BATS_TEST_TMPDIR/build"
	ln -s "$PLUGINS" "$BATS_TEST_TMPDIR/build/plugins"
	TYPIST_DIR=$BATS_TEST_TMPDIR typed docs/plugins-only.md -s 'Call a plugin by hand'
}

@test "a running container publishes a port as docs/networks.md says" {
	typed docs/networks.md -s 'Publish a port of a running container'
}

@test "a container gets both address families as docs/networks.md says" { typed docs/networks.md -s 'IPv4 and IPv6'; }

@test "why and tcpdump print what docs/troubleshooting.md shows" { typed docs/troubleshooting.md; }

@test "the rules that docs/nftables.md lists and removes exist" {
	typed docs/nftables.md -s 'Read the rules' -s 'Remove rules by hand'
}

@test "networks converge, show drift and isolate a job as docs/from-git.md says" { TYPIST_DIR=$BATS_TEST_TMPDIR typed docs/from-git.md; }

@test "a script updates an existing network, and a copy restores it, as docs/networks.md says" {
	heddle host network create --subnet 10.33.9.0/24 jobs
	TYPIST_DIR=$BATS_TEST_TMPDIR typed docs/networks.md -s 'Create a network from a script' -s 'Back up a network'
}
