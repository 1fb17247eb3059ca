#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The stack of compose-stack.bash on Docker.  tests/system/compose has the same topology with real servers, through restarts of dockerd,
# a reboot and an upgrade.
#
# covers: drivers/docker/{endpoint,inspect-after-join,resolver,sandbox}.* host/why/container-inventory.* cli/doctor/docker-dns.c

# shellcheck disable=SC2016,SC2154 # backticks in messages; the libraries set them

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

@test "a stack moves without an edit of its file, onto a network that outlasts down" {
	local id
	is_on_heddle() { [[ $(heddle a ps --format '{{.Name}}') == shop-web-1 ]]; }
	host_start a
	docker_host a
	echo 'services: {web: {image: bb, stop_signal: SIGKILL}}' >"$BATS_TEST_TMPDIR/shop.yaml"
	# With the project's label, down would remove Docker's entry, and an up at once could use Docker's bridge.
	heddle a network create --label com.docker.compose.network=default shop_default
	id=$(docker a network inspect -f '{{.Id}}' shop_default)
	[[ $(docker a network inspect -f '{{(index .IPAM.Config 0).Gateway}}' shop_default) == \
		"$(heddle a network inspect -f '{{(index .IPAM.Config 0).Gateway}}' shop_default)" ]]
	compose a shop up --detach
	wait_for is_on_heddle
	compose a shop down
	docker_has a "$id"
}

# bats test_tags=slow
@test "after a move without down, why and doctor name the lost service name, and down and up restore it" {
	local fix='Run `docker compose down` and `docker compose up -d`'
	notes() { heddle a doctor --json | jq -r '.[] | select(.check == "docker-dns") | "\(.severity) \(.finding) \(.fix)"'; }
	why_gives_fix() { [[ $(heddle a why --json shop-web-1 app:80 | jq -r .fix) == "$fix"* ]]; }
	host_start a
	docker_host a
	printf '%s\n' services: '  web: {image: bb, stop_signal: SIGKILL}' \
		'  app: {image: bb, stop_signal: SIGKILL, command: [/bin/busybox, httpd, -f]}' >"$BATS_TEST_TMPDIR/shop.yaml"
	compose a shop up --detach
	fails_with 'Docker has it with the driver bridge' heddle a network update -o mtu=1400 shop_default
	echo 'networks: {default: {driver: heddle}}' >>"$BATS_TEST_TMPDIR/shop.yaml"
	compose a shop up --detach
	wait_for why_gives_fix
	[[ $(notes) == *"note shop-app-1 lacks its service's name app on shop_default"*"$fix"* ]]
	compose a shop down
	compose a shop up --detach
	wait_for heddle a why shop-web-1 app:80
	[[ -z $(notes) ]]
}
