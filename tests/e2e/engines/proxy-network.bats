#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2034,SC2154 # Markdown's fences; variables of bats and the libraries
#
# proxy-network - icc-except and an ingress list with dev=, with Docker, Compose and Podman
#
# covers: host/update/icc-except-checks.* lib/network/icc-except.*

load ../../lib/cluster
load ../../lib/engine
load compose

setup() {
	hosts_setup
	host_start a b
	host_link a vpn0 b vpn0
	on_host a ip address add 10.77.0.1/24 dev vpn0
	on_host b ip address add 10.77.0.2/24 dev vpn0
}
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

PROXY=172.30.0.10
OPTIONS=(--subnet 172.30.0.0/24 -o icc=false -o "icc-except=$PROXY" -o allow-ingress=dev=vpn0)

# print_blocks PAGE HEADING: the fenced code of that section
print_blocks() { sed -n "/^### $2\$/,/^### /p" "$TOP_DIR/docs/$1" | sed -n '/^```./,/^```$/{/```/!p}'; }

# enter ENGINE PLACE [CONTAINER]: and serve port 443 there
enter() {
	PLACE_PIDS[$2]=$("$1" a inspect -f '{{.State.Pid}}' "${3:-$2}")
	listen "$2" 443
}
# start ENGINE NAME [OPTION…]
start() {
	"$1" a run --detach --name "$2" --network proxy "${@:3}" bb
	enter "$1" "$2"
}
address_of() { at "$1" ip -4 -j address show eth0 | jq -r '.[0].addr_info[0].local'; }

check_traffic() {
	wait_for connects one $PROXY 443
	[[ $(connect traefik "$(address_of two)" 443 udp) == "$PROXY" ]]
	not connects one "$(address_of two)" 443
	wait_for connects b 10.77.0.1 443
	not connects b "$(host_ip a)" 443
}

@test "Compose: the manual's proxy network, also with a recreated proxy; without Docker's range no container is exempt" {
	need_dockerd
	need_compose
	docker_host a
	print_blocks docker.md 'Apps that reach only the proxy' |
		sed -e 's/image: traefik/image: bb/' -e '/driver_opts:/a\      allow-ingress: dev=vpn0' >"$BATS_TEST_TMPDIR/edge.yaml"
	compose a edge up --detach
	start docker one
	start docker two
	compose a edge up --detach --force-recreate --timeout 0
	enter docker traefik "$(compose a edge ps -q traefik)"
	check_traffic

	heddle a network create --subnet 172.29.0.0/24 --gateway 172.29.0.1 --ip-range 172.29.0.128/25 -o icc=false -o icc-except=172.29.0.10 own
	docker_refused a "Docker's own IPAM could give" network create -d heddle --subnet 172.29.0.0/24 -o network=own linked

	local own_ipam=(network create -d heddle --ipam-driver heddle --subnet 172.28.0.0/24 -o icc=false -o icc-except=172.28.0.10)
	docker_refused a 'outside --ip-range' "${own_ipam[@]}" ranged
	docker a "${own_ipam[@]}" --ip-range 172.28.0.128/25 ranged
	wait_for has_conflist a ranged

	network_new a whole --subnet 172.31.0.0/24 -o icc=false -o icc-except=172.31.0.10
	wait_for has_conflist a whole
	docker a network connect --ip 172.31.0.10 whole two
	docker a network connect whole one
	not connects one 172.31.0.10 443
	heddle a doctor | grep 'icc-except exempts no container of network whole.*knows no --ip-range'
	fails_with 'Docker assigns the addresses of 172.31.0.0/24' heddle a network update --ip-range 172.31.0.128/25 whole
	heddle a network update --label team=blue whole
}

@test "Podman: apps reach only the proxy, whose port answers by one interface; without a range the network is refused" {
	need_podman5
	podman5_host a
	fails_with 'outside --ip-range' podman5 a network create --driver heddle "${OPTIONS[@]}" proxy
	not podman5 a network exists proxy
	podman5 a network create --driver heddle "${OPTIONS[@]}" --ip-range 172.30.0.128/25 proxy
	start podman5 traefik --ip $PROXY -p 443:443
	start podman5 one
	start podman5 two
	check_traffic
	podman5 a rm --force --time 0 --all
	[[ $(on_host a nft list chains) != *icc_* ]]
}
