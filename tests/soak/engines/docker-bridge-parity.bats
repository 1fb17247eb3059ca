#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle's Docker networks compared with Docker's own bridge driver: reachability and open ports.

# The expected results for Docker's own bridges are those of 20.10.  e2e/engines/docker-parity.bats compares with Docker 28.
export HEDDLE_DOCKER=20
bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/engine
load ../../lib/outside
setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

# web_up NETWORK PORT: containers NETWORK-web, which serves port 80, published as PORT, and port 81, and NETWORK-near
web_up() {
	docker a run --detach --name "$1-web" --network "$1" --publish "$2:80" bb \
		sh -c 'httpd -p 80; exec httpd -f -p 81' >/dev/null
	run_on a "$1-near" "$1"
}

# asks FROM HOST:PORT: whether a server responds; it has no content
asks() {
	local answer=(curl -s -m 3 -o /dev/null "http://$2/")
	case $1 in
	host) on_host a "${answer[@]}" ;;
	lan) on_host b "${answer[@]}" ;;
	*) in_docker a "$1" "${answer[@]}" ;;
	esac
}

# reached NETWORK PORT OTHER: what reaches its web server, from four places; OTHER is a container
# of another network.  Of IPv4 and IPv6 each: the published port at the container's address, the
# other port there, the published port at the host's address.
reached() {
	local from target pids pid line ip ip6
	ip=$(docker_ip a "$1-web" "$1") ip6=[$(docker_ip a "$1-web" "$1" GlobalIPv6Address)]
	for from in "$1-near" "$3" host lan; do
		pids=() line=
		for target in "$ip:80" "$ip:81" "$(host_ip a):$2" "$ip6:80" "$ip6:81" "[$(host_ip6 a)]:$2"; do
			asks "$from" "$target" 3>&- &
			pids+=($!)
		done
		for pid in "${pids[@]}"; do
			wait "$pid" && line+=' open' || line+=' -'
		done
		echo "${from/#$1-near/near}:$line"
	done
}

# is_reached NETWORK PORT OTHER LINES
is_reached() { diff <(echo "$4") <(reached "$1" "$2" "$3") >&2; }

@test "the same ports are open and closed as with Docker's own bridge driver" {
	need_dockerd
	local net
	host_start a b
	netd_start a
	docker_host a --experimental --ip6tables
	docker a network create --ipv6 --subnet 10.31.0.0/24 --subnet fd00:31::/64 own >/dev/null
	docker a network create --ipv6 --subnet 10.32.0.0/24 --subnet fd00:32::/64 own2 >/dev/null
	network_new a maps --ipv6 --subnet 10.33.0.0/24 --subnet fd00:33::/64 -o ports=heddle
	network_new a gate --ipv6 --subnet 10.34.0.0/24 --subnet fd00:34::/64
	for net in 31 33 34; do
		on_host b ip route add "10.$net.0.0/24" via "$(host_ip a)"
		on_host b ip route add "fd00:$net::/64" via "$(host_ip6 a)"
	done
	web_up own 8031
	web_up maps 8033
	web_up gate 8034
	run_on a own2-near own2

	is_reached own 8031 own2-near 'near: open open open open open open
own2-near: - - open - - open
host: open open open open open open
lan: open - open open - open'
	# Docker's own bridges treat a heddle container like a LAN host.
	is_reached own 8031 maps-near 'near: open open open open open open
maps-near: open - open open - open
host: open open open open open open
lan: open - open open - open'
	is_reached own 8031 gate-near 'near: open open open open open open
gate-near: open - open open - open
host: open open open open open open
lan: open - open open - open'
	# A host of the LAN that has a route finds no port at the container's own address, as since Docker 28.
	is_reached maps 8033 own2-near 'near: open open open open open open
own2-near: - - open - - open
host: open open open open open open
lan: - - open - - open'
	is_reached maps 8033 gate-near 'near: open open open open open open
gate-near: - - open - - open
host: open open open open open open
lan: - - open - - open'
	is_reached gate 8034 own2-near 'near: open open open open open open
own2-near: - - open - - open
host: open open open open open open
lan: - - open - - open'
	is_reached gate 8034 maps-near 'near: open open open open open open
maps-near: - - open - - open
host: open open open open open open
lan: - - open - - open'

	docker a rm --force own-web own-near own2-near maps-web maps-near gate-web gate-near >/dev/null
	docker a network rm own own2 maps gate >/dev/null
	nothing_is_left a
}

# ---- one network compared with the other ------------------------------------------

# pinged FROM ADDRESS…: print for each address whether it replies to the container
pinged() {
	local to
	for to in "${@:2}"; do
		if in_docker a "$1" ping -n -c 1 -W 2 "$to" >/dev/null 2>&1; then echo open; else echo -; fi
	done | paste -sd ' '
}

# seen_by_lan FROM ADDRESS: the container's source address as host b sees it
seen_by_lan() {
	local seen
	seen=$(in_docker a "$1" nc -w 3 "$2" 80 </dev/null | tr -d '[]')
	seen=$(getent ahosts "${seen:--}" | awk '{ print $1; exit }')
	[[ $seen != "$(host_ip a)" && $seen != "$(host_ip6 a)" ]] || seen="the host"
	echo "${seen:--}"
}

# view NETWORK PORT: all ingress and egress reachability; NETWORK2 is a second network of the same type
view() {
	local net=$1 web web6 other other6 subnets
	web=$(docker_ip a "$net-web" "$net") web6=$(docker_ip a "$net-web" "$net" GlobalIPv6Address)
	other=$(docker_ip a "${net}2-near" "${net}2") other6=$(docker_ip a "${net}2-near" "${net}2" GlobalIPv6Address)
	read -ra subnets < <(subnet_of a "$net")
	reached "$net" "$2" "${net}2-near" | sed "s/^${net}2-near:/another network:/"
	cat <<-END
		to a neighbour: $(pinged "$net-near" "$web" "$web6")
		to the gateway: $(pinged "$net-near" "${subnets[0]%0/24}1" "${subnets[1]%/64}1")
		to the host: $(pinged "$net-near" "$(host_ip a)" "$(host_ip6 a)")
		to another network: $(pinged "$net-near" "$other" "$other6")
		the LAN sees: $(seen_by_lan "$net-near" "$(host_ip b)"), $(seen_by_lan "$net-near" "$(host_ip6 b)")
	END
}

# pair_up NETWORK PORT SUBNET [OPTION…]: the network with its web server, and another one of its kind
pair_up() {
	local n
	for n in "" 2; do
		docker a network create --ipv6 --subnet "10.$3$n.0.0/24" --subnet "fd00:$3$n::/64" "${@:4}" "$1$n" >/dev/null
		on_host b ip route add "10.$3$n.0.0/24" via "$(host_ip a)"
		on_host b ip route add "fd00:$3$n::/64" via "$(host_ip6 a)"
	done
	web_up "$1" "$2"
	run_on a "${1}2-near" "${1}2"
}

@test "a heddle network has the same ingress, isolation and egress as Docker's own" {
	need_dockerd
	local net port=8000
	host_start a b
	netd_start a
	docker_host a --experimental --ip6tables
	serve_caller b 4
	serve_caller b 6
	pair_up own 8001 1
	pair_up maps 8002 2 -d heddle --ipam-driver heddle -o ports=heddle
	pair_up gate 8003 3 -d heddle --ipam-driver heddle
	pair_up inner 8004 4 --internal
	pair_up shut 8005 5 -d heddle --ipam-driver heddle --internal
	for net in own maps gate inner shut; do
		view $net "$((++port))" >"$BATS_TEST_TMPDIR/$net"
	done
	cd "$BATS_TEST_TMPDIR"
	grep -x 'near: open open open open open open' own
	grep -x 'another network: - - open - - open' own
	grep -x 'the LAN sees: the host, the host' own

	# Before Docker 28 the LAN reached a published port at the container's own address, too.
	sed -i '/^lan:/s/open - open/- - open/g' own
	diff own maps
	diff own gate
	# Docker 20.10 closes an internal network's IPv6 to itself, and opens all addresses of the host to it.
	diff <(sed -E '/^near:/s/.*/near: open open - open open -/; /^to a neighbour:/s/-$/open/; /^to the host:/s/open/-/g' inner) shut
}
