#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A container that returns to an overlay while its addresses are in quarantine gets them again, and no other container does.
#
# covers: netd/networks/{ipam,endpoint-methods}.c

# shellcheck disable=SC2154 # bats sets output
load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

# web_create HOST…: a network with both families
web_create() {
	heddle a network create --driver overlay --ipv6 --subnet 10.77.0.0/24 --ip-range 10.77.0.128/25 --subnet fd77::/64 web
	network_everywhere web "$@"
}

# addresses HOST CONTAINER [IFNAME]: print those of both families
addresses() { echo "$(container_address "$1" "$2" 4 "${3:-}") $(container_address "$1" "$2" 6 "${3:-}")"; }

# shares_none "ADDRESS…" "ADDRESS…"
shares_none() { [[ -z $(xargs -n 1 <<<"$1 $2" | sort | uniq -d) ]] || fail "$1 and $2 share an address"; }

# quarantined HOST: print the count of each subnet of web
quarantined() { heddle "$1" network inspect web | jq -r '[.[0].Status.IPAM.Subnets[].IPsInQuarantine] | join(" ")'; }

# container_remove HOST NAME
container_remove() {
	heddle "$1" detach "$2"
	on_host "$1" ip netns delete "$2"
}

# all_reach ADDRESS…: the hosts, and their containers named client, each get a response from port 80 at the first attempt
all_reach() {
	local host address protocol
	for host in a b; do
		for address; do
			for protocol in udp tcp; do
				[[ $(in_container "$host" client "$PY_DIR/addresses.py" "$protocol" "$address" 80 10) != nothing ]] ||
					fail "no $protocol response from $address to the client on $host" || return
			done
			[[ $(connect "$host" "$address" 80 udp) != nothing ]] || fail "no response from $address to host $host" || return
		done
	done
}

task_start() {
	container_attach a task --network web --alias shop
	track_namespace task a task
	listen task 80
}

task_stop() {
	stop_listeners
	container_remove a task
}

# restarts_are_reached: a service's task on a restarts with a new MAC address, while all neighbours have cached the former one.
# A single datagram is lost if it goes to that MAC address.
restarts_are_reached() {
	local first vips paused
	web_create a b
	heddle a service create --network web shop
	read -ra vips < <(netd_ask a service.inspect '{"name": "shop"}' | jq -r '.vips | map(sub("/.*"; "")) | join(" ")')
	container_attach a client --network web
	container_attach b client --network web
	task_start
	read -ra first < <(addresses a task)
	settle a b
	all_reach "${first[@]}" "${vips[@]}"

	# While b is paused, the withdrawal and the new row pile up.
	for paused in false true; do
		! $paused || netd_signal b STOP
		task_stop
		task_start
		! $paused || netd_signal b CONT
		[[ $(addresses a task) == "${first[*]}" ]] || fail "$(addresses a task) in place of ${first[*]}"
		settle a b
		all_reach "${first[@]}" "${vips[@]}"
		on_host b "$PY_DIR/dns.py" ask /run/netns/ <<-END
			client task A: NOERROR ${first[0]}
			client task AAAA: NOERROR ${first[1]}
		END
	done
	[[ $(quarantined a) == '0 0' ]]
}

# bats test_tags=slow
@test "a restarted task has its former addresses, at which both hosts reach it" {
	cluster_start a b
	restarts_are_reached
}

# bats test_tags=slow
@test "a host with the previous release reaches a restarted task at its former addresses" {
	local BEFORE
	build_before ''
	host_start a b
	cluster_found a
	NETD=$BEFORE cluster_join b a
	settle a b
	restarts_are_reached
}

@test "a container gets its own addresses again in each network, and its namesake gets others" {
	local web back
	cluster_start a
	web_create a
	heddle a network create --driver overlay --ipv6 back
	network_everywhere back a
	container_attach a both --network web --network back
	web=$(addresses a both eth0) back=$(addresses a both eth1)
	heddle a detach both

	# A pod's new sandbox has the same name and another ID.
	CNI_ARGS='IgnoreUnknown=1;K8S_POD_NAME=both' overlay_attach a web sandbox
	shares_none "$web" "$(addresses a sandbox)"
	overlay_detach a web sandbox

	heddle a attach --network web --network back both
	[[ $(addresses a both eth0) == "$web" && $(addresses a both eth1) == "$back" ]]

	# Without a DEL
	on_host a ip netns delete both
	container_attach a both --network web --network back
	[[ $(addresses a both eth0) == "$web" && $(addresses a both eth1) == "$back" ]]
}

@test "a former address does not return if another container has had it, or it is outside the IP range" {
	local ip4 ip6 host
	cluster_start a b
	web_create a b
	container_new a app
	heddle a attach --network web app
	for host in a b; do
		read -r ip4 ip6 < <(addresses a app)
		heddle a detach app
		container_attach "$host" other --network web --ip "$ip4"
		container_remove "$host" other
		heddle a attach --network web app
		[[ $(container_address a app 4) != "$ip4" && $(container_address a app 6) == "$ip6" ]]
	done

	# A requested address takes precedence.
	ip4=$(container_address a app 4)
	heddle a detach app
	heddle a attach --network web --ip 10.77.0.9 app
	[[ $(container_address a app 4) == 10.77.0.9 ]]
	heddle a detach app
	heddle a attach --network web app
	[[ $(container_address a app 4) == "$ip4" ]]
}

@test "the advice for a fixed address that another container has frees it" {
	local fixed
	cluster_start a
	web_create a
	container_attach a app --network web
	fixed=$(container_address a app 4)
	container_new a db
	fails_with 'stop that container, start this one' heddle a attach --network web --ip "$fixed" db
	heddle a detach app
	heddle a attach --network web --ip "$fixed" db
	heddle a attach --network web app
	container_reaches a app "$fixed"
	[[ $(container_address a app 4) != "$fixed" ]]
}

@test "a restart loop under Podman holds one address of each subnet" {
	need_podman5
	cluster_start a
	podman5_host a
	podman5_install_driver a
	web_create a
	podman5 a run --detach --name loop --network web --restart on-failure:3 bb sh -c 'ip -o address show scope global; exit 3'
	has_ended() { [[ $(podman5 a inspect -f '{{.RestartCount}} {{.State.Status}}' loop) == '3 exited' ]]; }
	wait_for has_ended
	[[ $(podman5 a logs loop | awk '{ print $4 }' | sort | uniq -c | awk '{ print $1 }' | xargs) == '4 4' ]] || fail "$(podman5 a logs loop)"
	[[ $(quarantined a) == '1 1' ]]
}
