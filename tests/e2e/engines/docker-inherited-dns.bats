#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Outside names under an egress list, with a Docker that asks the host's name servers from the container's namespace.
# Host r is the router, with the servers ROUTER (which answers 192.0.2.7), PUBLIC (.8) and OTHER (.9).
#
# covers: lib/docker-dns/inherited-dns.* plugins/chained/dns-step.* drivers/docker/{record-dns-servers.c,dns-lookup.c} cli/doctor/docker-dns.c lib/docker/dockerd-store.*
# covers: lib/base/allow-flow.* tests/stored/{zone-4.txt,docker-sandbox-2.json}

# shellcheck disable=SC2154,SC2016 # variables of the libraries; programs for other shells

bats_require_minimum_version 1.5.0

export HEDDLE_DOCKER=${HEDDLE_DOCKER:-26}

load ../../lib/cluster
load ../../lib/engine

ROUTER=192.168.1.1 PUBLIC=203.0.113.53 OTHER=192.168.1.5

setup() {
	local server number=7
	hosts_setup
	need_dockerd
	host_start a r
	behind_router a r
	for server in $ROUTER $PUBLIC $OTHER; do
		on_host r ip address add "$server" dev lo
		name_server r "$server" $((number++))
	done
	use_servers $ROUTER
	on_host a mount --bind /run/resolv /etc/resolv.conf
	docker_host a
}
teardown() { docker_teardown; hosts_teardown; }

use_servers() { printf 'nameserver %s\n' "$@" | on_host a tee /run/resolv >/dev/null; }
allow() { heddle a network update --allow-egress "$1" web; }
remove_port53_field() { on_host a sh -c 'sed -i "s/ port53=[^ ]*//" /run/heddle/names/*/"$0"' "$1"; }

# stays_inside CONTAINER: its queries get no address, and reach none of the router's servers
stays_inside() {
	[[ $(lookup "$1" secret.example.com A wait=1) != NOERROR* ]] || return
	[[ $(lookup "$1" secret.example.com A tcp wait=1) != NOERROR* ]] || return
	not grep secret "$BATS_TEST_TMPDIR/dns-r"
}

@test "outside names resolve under internet and dns, whether the host's server is private, public or on loopback" {
	network_new a web --subnet 10.7.1.0/24
	run_tracked app web -p 8080:80 --ip 10.7.1.9 --network-alias shop.example.com
	run_tracked second web
	wait_for resolves app www.example.com 192.0.2.7
	allow internet
	wait_for resolves second www.example.com 192.0.2.7
	wait_for resolves app www.example.com 192.0.2.7
	wait_for resolves app nas 192.0.2.7
	[[ $(lookup app www.example.com A tcp) == 'NOERROR 192.0.2.7' ]]
	[[ $(lookup app www.example.com A at=$ROUTER wait=1) == silence ]]
	[[ $(heddle a doctor) != *$ROUTER* ]]

	run_tracked own web --dns $OTHER
	stays_inside own

	docker a network create --internal --subnet 10.7.2.0/24 back
	docker a network connect --ip 10.7.2.9 --alias db.example.com back own
	docker a network connect back second
	wait_for resolves second db.example.com 10.7.2.9
	resolves second own.back 10.7.2.9
	[[ $(lookup second 9.2.7.10.in-addr.arpa PTR) == *own.back* ]]
	resolves second www.example.com 192.0.2.7

	use_servers $PUBLIC
	allow dns
	run_tracked public web
	wait_for resolves public www.example.com 192.0.2.8
	resolves public shop.example.com 10.7.1.9

	name_server a 127.0.0.53 6
	use_servers 127.0.0.53
	run_tracked loopback web
	wait_for resolves loopback www.example.com 192.0.2.6

	# Only Docker's resolver still has the former servers, so these queries are not redirected.
	allow internet,$ROUTER:53/udp
	resolves public www.example.com 192.0.2.8
	resolves app www.example.com 192.0.2.7
}

# bats test_tags=slow
@test "a container that may ask the host's second server still falls back to it" {
	(($(docker_major a) < 28)) || skip "this Docker asks the host's servers from the host"
	use_servers $ROUTER $PUBLIC
	network_new a web --subnet 10.7.1.0/24 -o allow-egress=dns
	run_tracked app web
	wait_for resolves app www.example.com 192.0.2.7
	allow internet
	falls_back() { [[ $(lookup app www.example.com A wait=10) == 'NOERROR 192.0.2.8' ]]; }
	wait_for falls_back
	heddle a doctor
}

@test "no query is redirected under dev=, beside a tunnel or past another gateway; the command of doctor and why helps" {
	local fix="heddle network update --allow-egress-add $ROUTER:53/udp web"
	(($(docker_major a) < 28)) || skip "this Docker asks the host's servers from the host"
	[[ -c /dev/net/tun ]] || skip "machine: no /dev/net/tun"
	network_new a web --subnet 10.7.1.0/24 -o allow-egress=internet
	run_tracked app web
	wait_for resolves app www.example.com 192.0.2.7

	# The capability alone is no VPN.
	run_tracked vpn web --cap-add NET_ADMIN
	wait_for resolves vpn www.example.com 192.0.2.7
	at vpn ip tuntap add tun0 mode tun
	stays_inside vpn
	docker a rm --force vpn

	allow dev=wg0,dns,192.0.2.99:443
	stays_inside app
	allow dev=wg0:443,internet
	stays_inside app
	allow internet

	at app ip route add $ROUTER via 10.7.1.77
	stays_inside app
	at app ip route delete $ROUTER
	resolves app www.example.com 192.0.2.7

	at app ip tuntap add tun0 mode tun
	stays_inside app
	at app ip link set tun0 up
	at app ip route add 128.0.0.0/1 dev tun0
	stays_inside app
	[[ $(heddle a doctor) != *$ROUTER* ]]

	at app ip route delete 128.0.0.0/1
	run heddle a doctor
	[[ $status == 0 && $output == *"$fix"* ]] || fail "$output"
	run heddle a why app www.example.com:443
	[[ $output == *"$fix"* ]] || fail "$output"
	# shellcheck disable=SC2086 # words
	heddle a ${fix#heddle }
	resolves app www.example.com 192.0.2.7
	[[ $(heddle a doctor) != *$ROUTER* ]]
}

# edit_state CONTAINER FILTER: replace its sandbox's state; jq's FILTER has the stored sample as $stored[0]
edit_state() {
	local file
	file=/run/heddle/docker-sandboxes/$(basename "$(docker a inspect -f '{{.NetworkSettings.SandboxKey}}' "$1")")
	wait_for on_host a jq -e '.init and .inheritedDNSIsFinal' "$file"
	on_host a sh -c 'jq --slurpfile stored "$1" "$2" "$0" >/run/state && mv /run/state "$0"' \
		"$file" "$TOP_DIR/tests/stored/docker-sandbox-2.json" "$2"
}

# bats test_tags=slow
@test "names resolve if the host's server is a cloud's metadata address, also in a container that 2.8.0 started" {
	local mock=168.63.129.16
	(($(docker_major a) < 28)) || skip "this Docker asks the host's servers from the host"
	on_host r ip address add $mock dev lo
	name_server r $mock 5
	use_servers $mock
	network_new a web --subnet 10.7.1.0/24 -o allow-egress=internet
	run_tracked app web
	wait_for resolves app www.example.com 192.0.2.5
	edit_state app '.inheritedDNS[0].place = "internet"'
	resolves app www.example.com 192.0.2.5
}

@test "the stored samples are read, and a repair restores the field that protects a dev= entry" {
	(($(docker_major a) < 28)) || skip "this Docker asks the host's servers from the host"
	network_new a web --subnet 10.7.1.0/24 -o allow-egress=internet
	run_tracked app web
	wait_for resolves app www.example.com 192.0.2.7

	edit_state app '{path, pid, init, endpoints, names, tags} as $own | $stored[0] + $own'
	remove_port53_field web
	on_host a sh -c 'sed -i "/ host=/s/$/ $0/" /run/heddle/names/*/web' "$(grep -o 'port53=.*' "$TOP_DIR/tests/stored/zone-4.txt")"
	resolves app www.example.com 192.0.2.7

	allow dns
	resolves app www.example.com 192.0.2.7

	network_new a wg --subnet 10.7.2.0/24 -o allow-egress=dev=wg0,dns
	docker a network connect wg app
	wait_for on_host a sh -c 'grep -q " app," /run/heddle/names/*/wg'
	remove_port53_field web
	remove_port53_field wg
	heddle a repair
	stays_inside app
	allow internet
	heddle a repair
	stays_inside app
}
