#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The manual's examples that must also work with Docker.  They run with Debian 13's Docker 26, which accepts less than Docker 28.
#
# covers: docs/{from-git,networks,services}.md

# shellcheck disable=SC2016,SC2154 # backticks of Markdown; tests/lib sets variables
export HEDDLE_DOCKER=${HEDDLE_DOCKER:-26}
load ../../lib/cluster
load ../../lib/engine
load compose

setup() {
	need_dockerd
	hosts_setup
}
teardown() { docker_teardown; hosts_teardown; }

# docker_host_with_images HOST: the pages' images are made of busybox, and nginx answers hello
docker_host_with_images() {
	docker_host "$1"
	echo hello >"$ROOTFS/tmp/index.html"
	tar -C "$ROOTFS" -c . | docker "$1" import --change 'CMD ["/bin/httpd", "-f", "-h", "/tmp"]' - nginx
	docker "$1" tag nginx nginx:alpine
	docker "$1" tag bb busybox
}

# type_with_docker FIRST NEXT: type services.md on hosts a and b, from the line that begins with FIRST to the one that begins with NEXT
type_with_docker() {
	sed -n "/^$1/,/^$2/ { s/podman /docker /; p }" "$TOP_DIR/docs/services.md" >"$BATS_TEST_TMPDIR/services.md"
	TYPIST_PATH=$BATS_TEST_TMPDIR/bin:$PATH /usr/bin/python3 "$TOP_DIR/tests/system/docs/typist.py" \
		"$BATS_TEST_TMPDIR/services.md" "a=${HOST_PIDS[a]}" "b=${HOST_PIDS[b]}"
}

# bats test_tags=slow
@test "a changed env file replaces the task of a service on its own overlay, as docs/from-git.md says" {
	mkdir "$BATS_TEST_TMPDIR/bin"
	printf '#!/bin/sh\nexec %s --cni-plugin-path %s "$@"\n' "$HEDDLE" "$PLUGINS" >"$BATS_TEST_TMPDIR/bin/heddle"
	chmod +x "$BATS_TEST_TMPDIR/bin/heddle"
	cluster_start a
	docker_host_with_images a
	# httpd ignores SIGTERM, and with Podman in PATH the line would have to name its engine.
	tar -C "$ROOTFS" -c . | docker a import --change 'CMD ["/bin/httpd", "-f"]' --change 'STOPSIGNAL KILL' - nginx
	[[ ! -e /usr/bin/podman ]] || on_host a mount --bind /dev/null /usr/bin/podman
	TYPIST_HAS=service TYPIST_DIR=$BATS_TEST_TMPDIR TYPIST_PATH=$BATS_TEST_TMPDIR/bin:$PATH /usr/bin/python3 "$TOP_DIR/tests/system/docs/typist.py" \
		-s 'A service' "$TOP_DIR/docs/from-git.md" "a=${HOST_PIDS[a]}" >"$BATS_TEST_TMPDIR/typed"
	grep 'app.2: ready' "$BATS_TEST_TMPDIR/typed"
	not docker_has a app-heddle
}

has_two_tasks() { [[ $(heddle a service ls --format '{{.Replicas}}') == 2/2 ]]; }

@test "the first example of docs/services.md works with docker in place of podman" {
	local host
	mkdir "$BATS_TEST_TMPDIR/bin"
	printf '#!/bin/sh\nexec %s --cni-plugin-path %s "$@"\n' "$HEDDLE" "$PLUGINS" >"$BATS_TEST_TMPDIR/bin/heddle"
	chmod +x "$BATS_TEST_TMPDIR/bin/heddle"
	cluster_start a b
	for host in a b; do docker_host_with_images "$host"; done

	type_with_docker 'Create a service' 'Run the tasks'
	# A `docker run` that comes too early leaves its container, so it cannot be typed again.
	for host in a b; do wait_for docker_has "$host" web; done
	type_with_docker 'Run the tasks' 'Inspect the service' >"$BATS_TEST_TMPDIR/typed"
	[[ $(grep -cx hello "$BATS_TEST_TMPDIR/typed") == 2 ]]
	wait_for has_two_tasks
}

serves_hello() { [[ $(on_host b curl -s --noproxy '*' --max-time 5 "http://$1:8080") == hello ]]; }

# bats test_tags=slow
@test "the Compose guide's stack gets both address families with the lines of docs/networks.md" {
	local family
	need_compose
	host_start a b
	docker_host_with_images a
	{
		sed -n '/^services:/,/^END/ { /^END/q; p }' "$TOP_DIR/docs/start/compose.md"
		sed -n '/^### IPv4 and IPv6/,/^## / { /^networks:/,/^```/ { /^```/q; p } }' "$TOP_DIR/docs/networks.md"
	} >"$BATS_TEST_TMPDIR/shop.yaml"

	compose a shop up --detach
	for family in -4 -6; do compose a shop exec -T web ping "$family" -c 1 -W 10 app; done
	wait_for serves_hello "$(host_ip a)"
	wait_for serves_hello "[$(host_ip6 a)]"
	# Only these commands make Compose read the network back from dockerd.
	compose a shop up --detach
	compose a shop down --timeout 0
	not docker_has a shop_default
}
