# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154,SC2016 # the libraries set them; programs for other shells
#
# compose-stack - a Compose stack of busybox containers, for Docker and Podman.  Host a runs it; host b is a machine outside.
#
#	outside -> :80 proxy --front-- app --back (internal)-- db
#	               `--shared-- mon, attached by heddle attach
#
# The test sets ENGINE, the function that runs the engine's command, and NAME_SERVER, the address that its containers query.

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

all_run() { [[ $("$ENGINE" a ps --quiet | wc -l) == 3 ]]; }

# fetches SERVICE NAME TEXT: with the container's own resolv.conf
fetches() {
	[[ $(nsenter --target "${PLACE_PIDS[shop-$1-1]}" --net --mount --root --wd -- \
		/bin/busybox timeout 5 /bin/busybox wget -q -O - "http://$2/hostname") == "$3" ]]
}
reaches_proxy() { [[ $("${@:2}" curl -s -m 5 "http://$1/hostname") == "$PROXY" ]]; }

resolves_outside() { [[ $(lookup "$1" www.example.com A "at=$NAME_SERVER") == 'NOERROR 192.0.2.7' ]]; }

track_by_engine() {
	local name pid
	while read -r name pid; do PLACE_PIDS[${name#/}]=$pid; done < <("$ENGINE" a inspect -f '{{.Name}} {{.State.Pid}}' "$@")
}

check_stack() {
	wait_for all_run
	track_by_engine shop-proxy-1 shop-app-1 shop-db-1
	PROXY=$("$ENGINE" a inspect -f '{{.Config.Hostname}}' shop-proxy-1)
	wait_for fetches proxy app app
	wait_for fetches app sql db
	wait_for fetches proxy mon mon
	wait_for reaches_proxy shop in_container a mon
	wait_for reaches_proxy localhost on_host a
	wait_for reaches_proxy $HOST on_host b
	resolves_outside shop-app-1
	resolves_outside shop-proxy-1
	[[ $(connect shop-app-1 $OUTSIDE 7000) == "$HOST to $OUTSIDE" && $(connect shop-proxy-1 $OUTSIDE 7000) == "$HOST to $OUTSIDE" ]]
	[[ $(connect_briefly shop-db-1 $OUTSIDE 7000) == nothing ]]
	run at shop-proxy-1 curl -s -m 0.5 http://192.168.77.10/hostname
	[[ $status -ne 0 ]]
	[[ $(at shop-proxy-1 ip -o -4 address show up | grep -c ' eth') == 2 ]]
}
