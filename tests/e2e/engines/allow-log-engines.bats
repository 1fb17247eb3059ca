#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# allow-log-engines - heddle network log with Docker, which names a container only after its start, and with Podman
#
# covers: cli/network-log.* lib/firewall/lists/allow-log.* drivers/docker/inspect-after-join.c

load ../../lib/cluster
load ../../lib/engine
load ../../lib/allow
load compose

setup() { hosts_setup; }
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

refused_containers() { heddle a network log --json web | jq -r 'select(.Type == "connection") | "\(.Container) \(.Address)"' | xargs; }
has_named() { [[ $(refused_containers) == "$*" ]]; }

@test "Docker: a refusal keeps its container when the next one has the address, and when the network is gone" {
	need_dockerd
	host_start a
	allow_outside
	docker_host a
	network_new a web "${WEB_SUBNETS[@]}" -o allow-egress=none
	docker a run --detach --name guilty --network web --ip 10.60.0.2 --ip6 fd60::2 bb sh -c 'nc 203.0.113.1 443; exec sleep 1000'
	wait_for has_named guilty 203.0.113.1
	docker a rm --force guilty
	run_on a innocent web --ip 10.60.0.2 --ip6 fd60::2
	not docker a exec innocent nc 2001:db8:f::1 443
	wait_for has_named guilty 203.0.113.1 innocent 2001:db8:f::1
	heddle a network inspect web | jq_true '[.[0].AllowLists.Refused[].Container] == ["guilty", "innocent"]'
	docker a rm --force innocent
	docker a network rm web
	has_named guilty 203.0.113.1 innocent 2001:db8:f::1
}

# bats test_tags=slow
@test "Docker: a container keeps its name through an update and a repair, and --container takes what why takes" {
	local id word
	need_dockerd
	need_compose
	host_start a
	allow_outside
	docker_host a
	network_new a web "${WEB_SUBNETS[@]}"
	cat >"$BATS_TEST_TMPDIR/shop.yaml" <<-END
		services: {job: {image: bb, networks: {web: {aliases: [worker], ipv4_address: 10.60.0.2}}}}
		networks: {web: {external: true}}
	END
	compose a shop up --detach
	id=$(docker a inspect -f '{{.Id}}' shop-job-1)
	track shop-job-1
	names_are() { [[ $(lookup shop-job-1 2.0.60.10.in-addr.arpa PTR at=169.254.53.53) == "NOERROR $1.heddle.internal"* ]]; }
	wait_for names_are shop-job-1
	heddle a network update --allow-egress none web
	not docker a exec shop-job-1 nc 203.0.113.1 443
	on_host a nft flush ruleset
	heddle a repair
	not docker a exec shop-job-1 nc 203.0.113.2 443
	wait_for has_named shop-job-1 203.0.113.1 shop-job-1 203.0.113.2
	names_are shop-job-1
	heddle a network inspect web | jq_true '[.[0].AllowLists.Refused[].Container] | unique == ["shop-job-1"]'

	for word in shop-job-1 job worker "$id" "${id::6}" 10.60.0.2; do
		output=$(heddle a network log --container "$word" web 2>&1)
		[[ $output == *203.0.113.2* && $output != *matches* ]] || fail "$word: $output"
	done
	output=$(heddle a network log --container nobody web 2>&1)
	[[ $output == *'nobody matches no container'* && $output != *203.0.113* ]] || fail "$output"
	docker a rm --force shop-job-1
	[[ $(heddle a network log --container "${id::6}" web) == *203.0.113.2* ]]
}

@test "Podman: the log names a container that has left a network without DNS, and has the published port that was dialled" {
	need_podman5
	host_start a
	allow_outside
	podman5_host a
	podman5 a network create --driver heddle --disable-dns "${WEB_SUBNETS[@]}" -o allow-egress=dns -o allow-ingress=none web
	podman5 a run --detach --name app --network web -p 8080:80 bb
	not in_container a far socat -u 'TCP:[2001:db8::10]:8080,connect-timeout=20' -
	not podman5 a run --rm --name job --network web bb nc 203.0.113.1 443
	has_named app 2001:db8::1 job 203.0.113.1
	heddle a network log --json --container app web | jq_true '.Direction == "ingress" and .Port == 8080'
}
