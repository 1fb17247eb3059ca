#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle install with a real Docker and Podman: it keeps no file that they ignore, and --undo strands no container
#
# covers: cli/install/{docker-*,podman-verify.c} debian/heddle.prerm

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # for the host's shell; bats runs each test in a subshell; capture sets variables
load ../../lib/host
load ../../lib/engine

DAEMON_JSON=/etc/docker/daemon.json

setup() {
	hosts_setup
	host_start a
	host_mount_etc a
	on_host a rm -rf /etc/docker /etc/containers/containers.conf.d
}

teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

install() { capture heddle a install --engine "$@"; }
default_runtime_is() { [[ $(docker_get a /info | jq -r .DefaultRuntime) == "$1" ]]; }

@test "a container that was created under --drain starts after --undo, and after heddle's removal" {
	local bin=$BATS_TEST_TMPDIR/bin
	need_dockerd
	mkdir "$bin"
	cp -P "$HEDDLE" "$HEDDLE-runc" "$bin"
	HEDDLE=$bin/heddle
	install docker --drain --write
	dockerd_host a --bridge none --iptables=false
	install docker --drain --undo
	[[ $status == 0 && $errout == *'until it is reloaded'* ]] || fail "the next container still gets the runtime"
	docker a create --name db bb
	install docker --drain --undo
	[[ $status == 0 && $errout == *'cannot start without it: db;'* ]] || fail "it should name the container"
	kill -HUP "${DAEMON_PIDS[a/dockerd]}"
	wait_for default_runtime_is runc

	dockerd_stop a
	install docker --drain --write
	[[ $out == *': written'* ]] || fail "the remaining file is heddle's"
	capture on_host a env PATH="$bin:$PATH" sh -ec 'prerm=$1; set -- nothing; . "$prerm"; undo_settings' sh "$TOP_DIR/debian/heddle.prerm"
	[[ $status == 0 && $errout == *'dockerd is stopped'* ]] || fail "the removal should succeed, and keep the runtime"
	rm "$bin/heddle-runc"
	dockerd_start a --bridge none --iptables=false
	docker a start db

	docker a rm --force db
	docker a create --name later bb
	install docker --drain --undo
	assert_ok
	on_host a test ! -e $DAEMON_JSON
}

@test "daemon.json is not written if dockerd's flags override it or conflict with it" {
	local flag
	need_dockerd
	on_host a tee /run/other.json <<<'{}'
	for flag in --config-file=/run/other.json --add-runtime=gpu=/usr/bin/runc; do
		dockerd_start a --bridge none --iptables=false "$flag"
		install docker --drain --write
		[[ $status == 1 && $errout == *"${flag#*=}"* ]] || fail "it should name the flag's value"
		on_host a test ! -e $DAEMON_JSON
		dockerd_stop a
	done
}

@test "a drop-in that Podman 5 ignores is taken back" {
	local dir=/etc/containers/containers.conf.d before
	need_podman5
	podman5_mount a
	podman5_configure a
	PATH=$PODMAN5_PATH:$PATH
	install podman --write
	[[ $status == 0 && $out == *'unverified: Podman has not run yet'* ]] || fail "it should say so"
	on_host a test ! -e /var/lib/containers
	before=$(on_host a grep -r '' $dir)

	# This Podman reads only containers.conf, which has the driver's directory and a runtime of its own.
	podman5 a ps
	install podman --drain --write
	[[ $status == 1 && $errout == *"keeps the runtime $PODMAN5_DIR/bin/runc"* && $out != *written* ]] || fail "it has no effect"
	[[ $errout == *"replaces Podman's runtime $PODMAN5_DIR/bin/runc"* ]] || fail "it should name the administrator's runtime"
	[[ $(on_host a grep -r '' $dir) == "$before" ]]

	install podman --undo
	on_host a sed -i /netavark_plugin_dirs/d /etc/containers/containers.conf
	install podman --write
	[[ $status == 1 && $errout == *"does not find heddle's driver"* ]] || fail "it has no effect"
	on_host a test ! -e $dir/50-heddle.conf
	install podman
	on_host a sed -i "/^\[network/a $(grep netavark_plugin_dirs <<<"$out")" /etc/containers/containers.conf
	install podman --write
	[[ $status == 0 && $out != *unverified* ]] || fail "the advice should help"
}

# The steps of "Before you upgrade to Debian 13" in docs/podman.md.  Both releases of Podman share one storage.
# bats test_tags=slow
@test "Podman 4's containers start under Podman 5 after the steps of the manual" {
	local network drop_in=/etc/containers/containers.conf.d/50-heddle.conf
	need_podman
	podman_has_cni || skip "this machine's Podman is not release 4"
	need_podman5
	podman5_mount a
	podman5_configure a
	podman5_install_driver a
	PODMAN5_HOSTS+=(a)
	on_host a sed -i '/^network_backend/d; /^network_config_dir/d; /^netavark_plugin_dirs/d' /etc/containers/containers.conf
	on_host a cp "$PODMAN5_PATH/podman" /run/podman5/release-5
	on_host a sed -i "s|CONTAINERS_CONF=[^ ]* ||; s|^exec '[^']*'|exec $(type -P podman)|" "$PODMAN5_PATH/podman"
	PATH=$PODMAN5_PATH:$PATH

	heddle a install --engine podman --write
	busybox_import podman5 a import --quiet
	heddle a network create --subnet 10.33.1.0/24 heddles
	podman5 a network create --subnet 10.33.2.0/24 podmans
	for network in heddles podmans; do podman5 a create --name "on-$network" --network $network bb; done

	# The unpacked Podman 5 has its own prefix, so it must be told of the drop-in.
	on_host a sed "s|^export |&CONTAINERS_CONF_OVERRIDE=$drop_in |; w $PODMAN5_PATH/podman" /run/podman5/release-5
	on_host a sed -i '/^\[network/a network_config_dir = "/etc/containers/networks"' /etc/containers/containers.conf
	fails_with 'cni support is not enabled in this build' podman5 a ps

	heddle a install --engine podman --write
	podman5 a start on-heddles
	fails_with 'network not found' podman5 a start on-podmans
	podman5 a network create --subnet 10.33.2.0/24 podmans
	podman5 a start on-podmans
}
