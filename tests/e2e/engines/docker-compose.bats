#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The stack of compose-stack.bash on Docker.  tests/system/compose has the same topology with real servers, through restarts of dockerd,
# a reboot and an upgrade.
#
# covers: libexec/docker-driver/{endpoint,inspect-after-join,resolver,sandbox}.* host/why/container-inventory.*

# shellcheck disable=SC2154 # the libraries set them

load ../../lib/cluster
load ../../lib/engine
load compose
load compose-stack

setup() {
	need_dockerd
	need_compose
	hosts_setup
}
teardown() { docker_teardown; hosts_teardown; }

# shellcheck disable=SC2034 # for compose-stack.bash
ENGINE=docker NAME_SERVER=127.0.0.11

stack_up() {
	host_start a b
	netd_start a
	behind_router a b
	stub_resolver a
	listen b 7000
	docker_host a
	heddle a network create --subnet 10.7.1.0/24 shared >/dev/null
	wait_for docker_has a shared
	attach_mon
	write_stack
	compose a shop up --detach
}

is_healthy() { heddle a doctor >"$BATS_TEST_TMPDIR/doctor"; }
check_host() {
	wait_for is_healthy || fail "$(<"$BATS_TEST_TMPDIR/doctor")"
	[[ ! -s $BATS_TEST_TMPDIR/driver-a.log ]] || fail "$(<"$BATS_TEST_TMPDIR/driver-a.log")"
}

@test "a stack works after up and after a restart, and heddle knows its services" {
	stack_up
	check_stack
	compose a shop restart
	check_stack
	check_host
	heddle a why app db:80
	[[ $(heddle a ps --format '{{.Name}} {{.Ports}}' | grep -c -- '->') == 1 ]]
	compose a shop down
	[[ -z $(resolvers_of a) && $(heddle a ps --format '{{.Name}}') == mon ]]
}
