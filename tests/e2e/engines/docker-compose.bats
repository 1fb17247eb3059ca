#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A Compose stack of busybox containers.  Host a runs the stack; host b is a machine outside.  tests/system/compose has the same
# topology with real servers, through restarts of dockerd, a reboot and an upgrade.
#
#	outside -> :80 proxy --front-- app --back (internal)-- db
#	               `--shared-- mon, attached by heddle attach
#
# covers: libexec/docker-driver/{endpoint,inspect-after-join,resolver,sandbox}.* host/why/container-inventory.*

# shellcheck disable=SC2154,SC2016 # the libraries set them; programs for other shells

load ../../lib/cluster
load ../../lib/engine
load compose

setup() {
	need_dockerd
	need_compose
	hosts_setup
}
teardown() { docker_teardown; hosts_teardown; }

HOST=10.99.0.1 OUTSIDE=10.99.0.2

write_stack() {
	cat >"$BATS_TEST_TMPDIR/shop.yaml" <<-'END'
		x-service: &service
		  image: bb
		  restart: always
		  stop_signal: SIGKILL
		  command: [httpd, -f, -p, "80", -h, /etc]
		services:
		  proxy:
		    <<: *service
		    ports: ["80:80"]
		    networks: {front: {}, shared: {aliases: [shop]}}
		    depends_on: [app]
		  app:
		    <<: *service
		    hostname: app
		    networks: [front, back]
		    depends_on: [db]
		  db:
		    <<: *service
		    hostname: db
		    networks: {back: {aliases: [sql], ipv4_address: 192.168.77.10}}
		networks:
		  front: {driver: heddle}
		  back:
		    driver: heddle
		    internal: true
		    ipam: {config: [{subnet: 192.168.77.0/24}]}
		  shared: {external: true}
	END
}

attach_mon() {
	container_new a mon
	heddle a attach --network shared --resolv-conf mon >/dev/null
	host_background a ip netns exec mon busybox httpd -f -p 80 -h /run >/dev/null 2>&1
	disown
	on_host a sh -c 'echo mon >/run/hostname'
}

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

all_run() { [[ $(docker a ps --quiet | wc -l) == 3 ]]; }

# fetches SERVICE NAME TEXT: with the container's own resolv.conf
fetches() {
	[[ $(nsenter --target "${PLACE_PIDS[shop-$1-1]}" --net --mount --root --wd -- \
		/bin/busybox timeout 5 /bin/busybox wget -q -O - "http://$2/hostname") == "$3" ]]
}
reaches_proxy() { [[ $("${@:2}" curl -s -m 5 "http://$1/hostname") == "$PROXY" ]]; }

check_stack() {
	wait_for all_run
	track shop-proxy-1 shop-app-1 shop-db-1
	PROXY=$(docker a inspect -f '{{.Config.Hostname}}' shop-proxy-1)
	wait_for fetches proxy app app
	wait_for fetches app sql db
	wait_for fetches proxy mon mon
	wait_for reaches_proxy shop in_container a mon
	wait_for reaches_proxy localhost on_host a
	wait_for reaches_proxy $HOST on_host b
	resolves shop-app-1 www.example.com 192.0.2.7
	resolves shop-proxy-1 www.example.com 192.0.2.7
	[[ $(connect shop-app-1 $OUTSIDE 7000) == "$HOST to $OUTSIDE" && $(connect shop-proxy-1 $OUTSIDE 7000) == "$HOST to $OUTSIDE" ]]
	[[ $(connect_briefly shop-db-1 $OUTSIDE 7000) == nothing ]]
	run at shop-proxy-1 curl -s -m 0.5 http://192.168.77.10/hostname
	[[ $status -ne 0 ]]
	[[ $(at shop-proxy-1 ip -o -4 address show up | grep -c ' eth') == 2 ]]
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
