#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A name on several of a Docker container's networks, of which some are Docker's own and some heddle's.  docker-parity.bats
# compares the order of heddle's networks with that of Docker's bridges.
#
# covers: drivers/docker/{network-order,dns-lookup,inspect-after-join}.* lib/docker/dockerd-store.* lib/docker/engine-{container,event}.*

# shellcheck disable=SC2154,SC2016 # the libraries set them; conditions for eval

load ../../lib/cluster
load ../../lib/engine

setup() { need_dockerd; hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

has_name() { heddle a names "$1" | grep -qw "$2"; }
sorted() { lookup "$@" | xargs -n 1 | sort | xargs; }
other_engine() {
	container_new a "$1"
	heddle a attach --network "name=proxy,ip=$2" "$1" >/dev/null
}

@test "the first network that has a name answers, whether it is Docker's own or heddle's" {
	local by order
	host_start a
	stub_resolver a
	docker_host a
	docker a network create --subnet 10.7.1.0/24 blog
	network_new a proxy --subnet 10.7.2.0/24 --ipv6 --subnet fd00:2::/64 --internal
	network_new a shop --subnet 10.7.3.0/24
	docker a network create --subnet 10.7.4.0/24 wiki
	run_on a blog-db blog --network-alias db --network-alias Queue
	run_on a wiki-db wiki --network-alias db --network-alias mail
	run_on a shop-db shop --network-alias db --network-alias mail
	run_on a proxy-db proxy --network-alias db
	other_engine queue 10.7.2.201
	other_engine cache 10.7.2.202
	wait_for has_name proxy db
	wait_for has_name shop mail

	# With a published port, dockerd takes shop for a network without a gateway, and would prefer wiki.
	docker a create --name app --network shop -p 8080:80 bb sh -c 'busybox nslookup -type=a db >/first; exec sleep 100000'
	for by in blog proxy wiki; do docker a network connect $by app; done
	docker a start app
	track app
	wait_for docker a exec app busybox grep -q 'Address: 10' /first
	[[ $(docker a exec app busybox grep 'Address: 10' /first) == 'Address: 10.7.1.2' ]]
	for by in '' tcp; do
		[[ $(lookup app db A $by) == 'NOERROR 10.7.1.2' ]]
		[[ $(lookup app db AAAA $by) == NOERROR ]]
		[[ $(lookup app mail A $by) == 'NOERROR 10.7.3.2' ]]
		# Docker's resolver knows only the first of these two names.
		[[ $(lookup app queue A $by) == 'NOERROR 10.7.1.2' ]]
		[[ $(lookup app cache A $by) == 'NOERROR 10.7.2.202' ]]
	done
	resolves app db.proxy 10.7.2.2

	# After a reboot, other containers' names may be saved before the client's order.
	order=/run/heddle/docker-sandboxes/$(basename "$(docker a inspect -f '{{.NetworkSettings.SandboxKey}}' app)").networks
	on_host a sh -c "cp $order /run/order && rm $order"
	resolves app db 10.7.1.2
	resolves app cache 10.7.2.202
	on_host a mv /run/order "$order"

	# A link's alias comes first.  Docker's resolver would forward the names of its default network.
	run_on a linked proxy --link proxy-db:cache --link absent:queue
	run_on a queue bridge
	docker a network connect bridge linked
	track linked
	wait_for eval '[[ $(on_host a sh -c "grep -ls 172.17.0. /run/heddle/docker-sandboxes/*.networks" | wc -l) == 2 ]]'
	resolves linked cache 10.7.2.2
	resolves linked queue 10.7.2.201

	docker a rm --force blog-db
	resolves app db 10.7.3.2
	wait_for eval '! on_host a grep -rqs \"blog-db\" /run/heddle/docker-sandboxes'
	resolves app queue 10.7.2.201
	container_new a replica
	heddle a attach --network name=shop,ip=10.7.3.200,alias=db replica
	[[ $(sorted app db) == '10.7.3.2 10.7.3.200 NOERROR' ]]
	docker a network disconnect shop app
	resolves app db 10.7.4.2

	resolves app www.example.com 192.0.2.7
	[[ $(cut -s -d' ' -f3 "$BATS_TEST_TMPDIR/dns-a" | sort -u) == www.example.com ]]
	[[ ! -s $BATS_TEST_TMPDIR/driver-a.log ]]
}

queued_bytes() { at app ss -Huan src 127.0.0.11:4 | awk '{ print $2 }'; }
has_queued_more() { (($(queued_bytes) > $1)); }

# ask_after NAME COMMAND…: print the answer to a query that follows COMMAND, in one batch with a query that precedes it
ask_after() {
	local resolver bytes first
	resolver=$(at app ss -Huanp src 127.0.0.11:4 | grep -oP 'pid=\K\d+')
	kill -STOP "$resolver"
	lookup app "$1" A wait=120 >/dev/null 3>&- &
	first=$!
	wait_for has_queued_more 0
	bytes=$(queued_bytes)
	"${@:2}" >/dev/null
	lookup app "$1" A wait=120 3>&- &
	wait_for has_queued_more "$bytes"
	kill -CONT "$resolver"
	wait "$first" $!
}

# bats test_tags=slow
@test "each query of a batch sees the changes that were made before it was sent" {
	host_start a
	stub_resolver a
	docker_host a
	network_new a proxy --subnet 10.7.2.0/24
	network_new a shop --subnet 10.7.3.0/24
	container_new a db
	heddle a attach --network name=shop,ip=10.7.3.201 db
	run_tracked app proxy
	wait_for resolves app app 10.7.2.2

	# 192.0.2.7 is the host's server's answer to any name.
	[[ $(ask_after cache other_engine cache 10.7.2.202) == 'NOERROR 10.7.2.202' ]]
	[[ $(ask_after db docker a network connect shop app) == 'NOERROR 10.7.3.201' ]]
	resolves app cache 10.7.2.202
	[[ $(ask_after cache in_container a cache ip link del eth0) == 'NOERROR 192.0.2.7' ]]
	[[ $(ask_after db heddle a detach db) == 'NOERROR 192.0.2.7' ]]
}
