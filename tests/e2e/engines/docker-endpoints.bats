#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A Docker container's interfaces: their number, names and addresses.
#
# covers: drivers/docker/{endpoint,endpoint-teardown,record-lookup,sandbox}.* lib/docker/endpoint-record.*

# shellcheck disable=SC2154,SC2016 # the libraries set them; jq programs

load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; host_start a; }
teardown() { docker_teardown; hosts_teardown; }

# link_network NETWORK: create Docker's entry n1 for it
link_network() {
	driver_call a NetworkDriver.CreateNetwork "{\"NetworkID\": \"n1\", \"Options\": {\"com.docker.network.generic\": {\"network\": \"$1\"}}}"
}
# endpoint METHOD ID [JSON]: call a method of an endpoint on n1, with the further keys of JSON
endpoint() {
	driver_call a "NetworkDriver.$1" "$(jq -c --arg id "$2" '. + {NetworkID: "n1", EndpointID: $id}' <<<"${3:-{\}}")"
}
is_healthy() { heddle a check "$1" >/dev/null; }
mac_of() { docker_ip a "$1" "$2" MacAddress; }

@test "the driver: only nine networks of a container route to the DNS server, and interfaces get their network's prefix" {
	local i answer routes=()
	driver_start a
	heddle a network create --subnet 10.5.0.0/24 -o com.docker.network.container_iface_prefix=lan web
	link_network web
	for i in {10..20}; do
		endpoint CreateEndpoint "e$i" "{\"Interface\": {\"Address\": \"10.5.0.$i/24\"}}"
		answer=$(endpoint Join "e$i" '{"SandboxKey": "/run/netns/proxy"}')
		jq_true '.Gateway == "10.5.0.1" and .InterfaceName.DstPrefix == "lan"' <<<"$answer"
		routes+=("$(jq -r '.StaticRoutes[0].Destination // "none" | sub(".*/"; "")' <<<"$answer")")
	done
	[[ ${routes[*]} == '32 31 30 29 28 27 26 25 24 none none' ]]
}

@test "the driver: Join returns the interface name that the container has asked for" {
	driver_start a
	heddle a network create --subnet 10.5.0.0/24 web
	link_network web
	endpoint CreateEndpoint named '{"Interface": {"Address": "10.5.0.2/24"}, "Options": {"com.docker.network.endpoint.ifname": "uplink"}}'
	endpoint Join named '{"SandboxKey": "/run/netns/named"}' | jq_true '.InterfaceName.DstName == "uplink"'
}

# Docker 29 releases such an address after Join, and tells only the IPAM driver (moby, releaseIPv6Address()).
@test "the driver: an interface that disables IPv6 by sysctl keeps no IPv6 lease, with either IPAM" {
	local leases=/var/lib/cni/networks/dual address='{"PoolID": "fd00:6::/64", "Address": "fd00:6::2"}'
	# start ID IPV4 IPV6 SYSCTLS
	start() {
		endpoint CreateEndpoint "$1" "{\"Interface\": {\"Address\": \"$2/24\", \"AddressIPv6\": \"$3/64\"},
			\"Options\": {\"com.docker.network.endpoint.sysctls\": \"$4\"}}" | jq_true '.Err == null' >/dev/null
		endpoint Join "$1" "{\"SandboxKey\": \"/run/netns/$1\"}"
	}
	driver_start a
	heddle a network create --subnet 10.6.0.0/24 --ipv6 --subnet fd00:6::/64 dual
	link_network dual

	driver_call a IpamDriver.RequestAddress "$address"
	start off 10.6.0.2 fd00:6::2 net.ipv4.conf.IFNAME.log_martians=1,net.ipv6.conf.IFNAME.disable_ipv6=1 |
		jq_true '.Gateway == "10.6.0.1" and .GatewayIPv6 == null'
	driver_call a IpamDriver.ReleaseAddress "$address"
	on_host a test ! -e $leases/fd00:6::2
	[[ $(heddle a names dual) == *10.6.0.2* && $(heddle a names dual) != *fd00:6::2* ]]

	# Docker's own IPAM gives the address to the next containers.
	start lower 10.6.0.3 fd00:6::2 net.ipv6.conf.ifname.disable_ipv6=1 | jq_true '.Gateway == "10.6.0.1" and .GatewayIPv6 == null'
	start on 10.6.0.4 fd00:6::2 net.ipv6.conf.IFNAME.disable_ipv6=0 | jq_true '.GatewayIPv6 == "fd00:6::1"'
	on_host a test -e $leases/fd00:6::2
}

# bats test_tags=slow
@test "a container that is recreated with its old MAC address shares it with no other, and a LAN learns a new one" {
	local mac
	lan_knows() { [[ $(on_host b ip neighbour show 10.99.0.200) == *"$1"* ]]; }
	need_dockerd
	host_start b
	docker_host a
	network_new a web --subnet 10.7.1.0/24
	run_on a app web
	mac=$(mac_of app web)
	docker a rm --force app
	run_on a next web
	run_on a app web --mac-address "$mac"
	[[ $(docker_ip a next web) == 10.7.1.2 && $(mac_of app web) == "$mac" && $(mac_of next web) != "$mac" ]]
	docker_pings a app 10.7.1.2

	# The container sends nothing, and neither does dockerd up to 27.
	heddle a network create --driver macvlan -o parent=eth0 --subnet 10.99.0.0/24 --ip-range 10.99.0.128/25 lan
	wait_for docker_has a lan
	on_host b ip neighbour add 10.99.0.200 lladdr 02:00:00:00:00:01 dev eth0 nud stale
	run_on a hole lan --ip 10.99.0.200
	wait_for lan_knows "$(mac_of hole lan)"
}

# bats test_tags=slow,soak
@test "a container joins 32 networks, and starts again with all of them" {
	local i
	has_checked_all() { [[ $(heddle a ps --format '{{.Name}}' | grep -cx proxy) == 32 ]] && is_healthy proxy; }
	need_dockerd
	stub_resolver a
	docker_host a
	for i in {10..41}; do network_new a "stack$i" --subnet "10.7.$i.0/24"; done
	run_on a proxy stack10 -p 8080:80
	run_on a app stack41 --ip 10.7.41.9
	for i in {11..41}; do docker a network connect "stack$i" proxy; done
	wait_for 60 has_checked_all
	docker a restart -t 0 proxy
	track proxy
	listen proxy 80
	wait_for 60 has_checked_all
	wait_for resolves proxy app 10.7.41.9
	resolves proxy www.example.com 192.0.2.7
	docker_pings a proxy 10.7.41.9
	wait_for connects a 127.0.0.1 8080
	[[ $(default_route proxy) == 'via 10.7.10.1 '* && ! -s $BATS_TEST_TMPDIR/driver-a.log ]]
}

# bats test_tags=slow
@test "the process that serves dockerd keeps no memory for an endpoint that has left" {
	local driver before
	need_dockerd
	! ldd "$PLUGINS/heddle-docker" | grep -q libasan || skip "the sanitizer keeps freed memory"
	heap_kb() { pgrep --parent "$driver" | xargs -I PID cat /proc/PID/status | awk '/^RssAnon/ { kb += $2 } END { print kb }'; }
	reconnect() {
		local i
		for ((i = 0; i < $1; i++)); do
			docker a network disconnect web app
			docker a network connect web app
		done
	}
	# Each Join copies the list of variables, which is then 160 kB.
	# shellcheck disable=SC2046 # words
	host_background a env $(seq -f V%g= 20000) "$PLUGINS/heddle-docker"
	driver=$!
	wait_for socket_listens a /run/docker/plugins/heddle.sock
	docker_host a
	network_new a web
	run_on a app web
	reconnect 2
	before=$(heap_kb)
	reconnect 8
	((before > 0 && $(heap_kb) - before < 4 * 160)) || fail "from $before kB to $(heap_kb) kB"
}
