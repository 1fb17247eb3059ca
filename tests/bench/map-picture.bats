#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# map-picture - writes docs/heddle-map.png, for `make picture`: the map of a Compose stack on Docker's own networks
#
# heddle's driver does not run.  The stack has one fault: search listens only on its loopback address, so api cannot reach it.

# shellcheck disable=SC2154,SC2016,SC2034 # the libraries set and read them; jq programs

load ../lib/host
load ../lib/engine
load ../lib/browser
load ../e2e/engines/compose

setup() {
	need_dockerd
	need_compose
	need_browser
	hosts_setup
}
teardown() {
	browser_teardown
	docker_teardown
	hosts_teardown
}

# The image gets two programs.  serve PORT… echoes; talk HOST:PORT… keeps a connection to each, and sends a line every second.
write_stack() {
	make_rootfs
	cat >"$ROOTFS/bin/serve" <<-'END'
		#!/bin/sh
		for port; do nc -ll -p "$port" -e cat & done
	END
	cat >"$ROOTFS/bin/talk" <<-'END'
		#!/bin/sh
		for to; do while sleep 1; do while echo hello; do sleep 1; done | nc "${to%:*}" "${to#*:}"; done >/dev/null 2>&1 & done
	END
	chmod +x "$ROOTFS"/bin/{serve,talk}
	cat >"$BATS_TEST_TMPDIR/shop.yaml" <<-'END'
		x-service: &service {image: bb, stop_signal: SIGKILL, entrypoint: [sh, -c, 'eval "$$0"; sleep 3600']}
		services:
		  proxy: {<<: *service, command: ["serve 80 443; talk web:3000 api:8000 admin:8080"], ports: ["80:80", "443:443"], networks: [front]}
		  web: {<<: *service, command: ["serve 3000"], networks: [front]}
		  admin: {<<: *service, command: ["serve 8080"], networks: [front]}
		  api: {<<: *service, command: ["serve 8000; talk db:5432 cache:6379 search:9200"], networks: [front, back]}
		  worker: {<<: *service, command: ["talk db:5432 queue:5672"], networks: [back]}
		  db: {<<: *service, command: ["serve 5432"], networks: [back]}
		  cache: {<<: *service, command: ["serve 6379"], networks: [back]}
		  queue: {<<: *service, command: ["serve 5672"], networks: [back]}
		  search: {<<: *service, command: ["httpd -p 127.0.0.1:9200"], networks: [back]}
		networks:
		  front:
		  back: {internal: true}
	END
}

is_true() { [[ $(js "return $1") == true ]]; }

@test "the README's picture" {
	local url=$BATS_TEST_TMPDIR/url
	host_start a b
	write_stack
	dockerd_host a
	compose a shop up --detach
	host_background b socat PIPE "TCP:$(host_ip a):443,retry=60" >/dev/null 2>&1
	NETD_PIDS["client"]=$!
	host_background a unshare --uts sh -c 'hostname server; exec "$@"' - "$HEDDLE" map >"$url" 2>/dev/null
	NETD_PIDS["map"]=$!
	browser_start on_host a
	browser_resize 1160 696 1.5
	wait_for test -s "$url"
	browser_open "$(<"$url")"

	wait_for is_true 'document.getElementById("news").innerText.includes("listens on 127.0.0.1 only")'
	wait_for is_true 'document.querySelectorAll("#links .busy").length == 7 && !awaited.size'
	js 'document.querySelector("#news button").click()'
	wait_for is_true 'document.getElementById("panel").innerText.includes("It does not connect.")'
	browser_screenshot "$BATS_TEST_DIRNAME/../../docs/heddle-map.png"
}
