#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-input-rules - where dockerd's firewall is off, the host's input rules decide who reaches a published port
#
# Host a runs Docker, and host b is another machine.
#
# covers: drivers/docker/input-rules.* tests/stored/input-rules-2.json

# shellcheck disable=SC2154 # set by the library
load ../../lib/cluster
load ../../lib/engine

setup() {
	need_dockerd
	command -v ufw >/dev/null || skip "no ufw: make deps-engines installs it"
	hosts_setup
	host_start a b
	A=$(host_ip a) A6=$(host_ip6 a) B=$(host_ip b)
	on_host a sh -ec 'cp -a /etc/ufw /etc/default /run; mount --bind /run/ufw /etc/ufw; mount --bind /run/default /etc/default'
	on_host a ufw --force enable
}
teardown() { docker_teardown; hosts_teardown; }

# server NAME NETWORK OPTION…
server() {
	run_tracked "$@"
	listen "$1" 80
}
# answers COUNT PLACE PORT ADDRESS…: of the requests by TCP and by UDP
answers() { (($(count_answers "${@:2}") == $1)); }

# follow_why CONTAINER TARGET: run the advised command; sets $answer
follow_why() {
	answer=$(heddle a why --json "$@") || :
	on_host a sh -ec "$(jq -r .fix <<<"$answer" | sed "s|^heddle |$HEDDLE --cni-plugin-path $PLUGINS |")"
}

# bats test_tags=slow
@test "why's advice for Docker's networks stays with its network, or says when it ends" {
	local answer
	docker_host a
	listen a 5432
	network_new a shop --subnet 172.30.0.0/24
	run_tracked app shop
	follow_why app 172.30.0.1:5432
	jq -e '.fix | startswith("ufw allow in on ")' <<<"$answer"
	jq -e '.lasts == null' <<<"$answer"
	docker a rm --force app
	docker a network rm shop
	network_new a guest --subnet 172.30.0.0/24
	network_new a shop --subnet 172.31.0.0/24 -o allow-egress=internet -o host_binding_ipv4=127.0.0.1
	run_tracked other guest
	server app shop -p 8080:80
	answers 0 other 5432 172.30.0.1

	follow_why app 172.31.0.1:5432
	jq -e '.lasts | contains("Compose file")' <<<"$answer"
	answers 1 app 5432 172.31.0.1
	capture heddle a why "$B" "$A:8080"
	[[ $out == *'published on 127.0.0.1 only'*'-p 0.0.0.0:8080:80'* ]] || fail "the default address"

	docker a network create --subnet 172.29.0.0/24 -o com.docker.network.bridge.host_binding_ipv4=127.0.0.1 own
	server plain own -p 8081:80
	follow_why plain 172.29.0.1:5432
	jq -e '.lasts | contains("needs a fixed subnet")' <<<"$answer"
	answers 1 plain 5432 172.29.0.1
	capture heddle a why "$B" "$A:8081"
	[[ $out == *'published on 127.0.0.1 only'*'-p 0.0.0.0:8081:80'* ]] || fail "the default address"
}

@test "with iptables=false, ufw allow opens a port by TCP and UDP, also at one address, and an ingress list only restricts" {
	docker_host a --iptables=false
	network_new a web --ipv6 --subnet fd61:1::/64
	network_new a direct -o ports=heddle
	server app web -p 8080:80 -p 8080:80/udp -p "$A:8081:80" -p "$A:8081:80/udp" -p "[$A6]:8081:80" -p "[$A6]:8081:80/udp"
	server db direct -p 8082:80 -p 8082:80/udp
	wait_for answers 4 a 8080 127.0.0.1 "$A"
	answers 0 b 8080 "$A" "$A6"
	answers 0 b 8081 "$A" "$A6"
	answers 0 b 8082 "$A" "$A6"
	capture heddle a why "$B" "$A:8080"
	[[ $status != 0 && $out == *'ufw allow'*8080* ]] || fail "the rule that opens it"

	on_host a ufw allow 8080:8082/tcp
	on_host a ufw allow 8080:8082/udp
	wait_for answers 4 b 8080 "$A" "$A6"
	answers 4 b 8081 "$A" "$A6"
	answers 4 b 8082 "$A" "$A6"
	[[ $(connect b "$A" 8080) == "$B to "* ]]
	heddle a why "$B" "$A:8081"

	# The port of one address leaves the others to the host.
	on_host a ip address add 198.51.100.1/32 dev lo
	on_host b ip route add 198.51.100.1 via "$A"
	answers 0 b 8081 198.51.100.1

	on_host a ufw delete allow 8080:8082/tcp
	on_host a nft delete table inet heddle
	heddle a repair
	wait_for answers 1 b 8082 "$A"
	answers 1 b 8080 "$A"
	heddle a network update --allow-ingress "$B/32" web
	not connects b "$A" 8080
	on_host a ufw allow 8080:8082/tcp
	[[ $(connect b "$A" 8080) == "$B to "* && $(connect b "$A" 8081) == "$B to "* ]]
	answers 0 b 8080 "$A6"
	answers 0 b 8081 "$A6"
	# Nor does a client pass that has the host's own address.
	received() { docker a exec app busybox grep Udp6InDatagrams /proc/net/snmp6; }
	before=$(received)
	on_host b socat -u - "UDP6-SENDTO:[$A6]:8080,bind=[$A6],ip-freebind" <<<forged
	answers 2 b 8080 "$A"
	[[ $(received) == "$before" ]]
	docker a rm --force app db
	wait_for has_no_elements a
}

# bats test_tags=slow
@test "an overlay takes ports=heddle, and its ports obey ufw too" {
	cluster_found a
	docker_host a --iptables=false
	heddle a network create --driver overlay -o ports=heddle shop
	wait_for docker_has a shop
	server app shop -p 8080:80 -p 8080:80/udp
	wait_for answers 2 a 8080 "$A"
	[[ $(at app ip -o link | wc -l) == 2 ]] || fail "a spare"
	answers 0 b 8080 "$A"
	on_host a ufw allow 8080
	wait_for answers 2 b 8080 "$A"
}

@test "with ip6tables=false, ufw decides only for IPv6, and so it does for the stored sample of a result" {
	local result
	docker_host a --ip6tables=false
	network_new a web --ipv6 --subnet fd61:1::/64
	server app web -p 8090:80 -p 8090:80/udp
	wait_for answers 2 b 8090 "$A"
	[[ $(connect b "$A" 8090) == "$B to "* ]]
	answers 0 b 8090 "$A6"
	on_host a ufw allow 8090
	wait_for answers 2 b 8090 "$A6"

	# Only the sample has the port 8080.  The container and its interfaces are this run's.
	result=$(on_host a sh -c 'echo /var/lib/cni/results/web-*')
	on_host a cat "$result" | jq -c --slurpfile stored "$TOP_DIR/tests/stored/input-rules-2.json" \
		'.capabilityArgs.portMappings += $stored[0].capabilityArgs.portMappings' >"$BATS_TEST_TMPDIR/result"
	on_host a tee "$result" <"$BATS_TEST_TMPDIR/result"
	heddle a repair
	connects b "$A" 8080
	not connects b "$A6" 8080
}
