#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# podman.bats - an unmodified Podman gets its networks from heddle's plugins
#
# See podman-cni.bash for the topology.  After every test Podman removes all containers and networks, and no state may remain: see
# engine_clean.
#
# covers: plugins/{bridge,chained/portmap,chained/firewall}.c ipam/requested-ips.* conf-examples/podman/*

bats_require_minimum_version 1.5.0
load podman-cni
load runtimes

setup_file() { engine_up; }
teardown_file() { hosts_teardown; }
setup() { use_plugins "$ENGINE_DIR/ours"; }
teardown() { engine_clean; }

# ---- helpers -----------------------------------------------------------------

lows_network() {
	podman a network create --subnet 192.168.1.0/24 --ip-range 192.168.1.128/25 "$@" lows-network
}

# start NAME [OPTION...]: a container that sleeps.
start() {
	podman a run --detach --name "$1" --network lows-network "${@:2}" bb
}

pings() {
	podman a exec "$1" ping -c 1 -W 10 "$2"
}

# seen_as NAME SERVER [PORT]: the container's source address as the server sees it.
seen_as() {
	podman a exec "$1" nc -w 10 "$2" "${3:-80}" </dev/null
}

default_gateways() {
	in_podman a "$1" ip -json "${2:--4}" route show default | jq -r '.[].gateway'
}

# The attachments' state on the host: bridge ports, and addresses of lows-network.
ports_left() {
	on_host a ip -json link show type veth | jq '[.[] | select(.master != null)] | length'
}

leases_left() {
	on_host a find /var/lib/cni/networks/lows-network -name '[0-9a-f]*[.:]*' | wc -l
}

refused() {
	run ! podman a run --rm --network lows-network "$@" bb true
}

# ---- one network -------------------------------------------------------------

@test "the bridge and host-local plugins in use are heddle's" {
	lows_network
	start one
	[[ $(container_port one) == hv* ]]
	[[ $(on_host a ip -json -details link show "$(container_port one)" |
		jq -r '.[].linkinfo.info_slave_data.hairpin') == true ]]
}

@test "containers have different addresses of the ip-range, and reach each other and the host" {
	lows_network
	start one
	start two
	in_upper_half "$(container_get one IPAddress)"
	in_upper_half "$(container_get two IPAddress)"
	[[ $(container_get one IPAddress) != $(container_get two IPAddress) ]]
	[[ $(container_addresses one) == "$(container_get one IPAddress)/24" ]]
	[[ $(default_gateways one) == 192.168.1.1 ]]

	pings one "$(container_get two IPAddress)"
	pings two "$(container_get one IPAddress)"
	pings one 192.168.1.1
	on_host a ping -c 1 -W 10 "$(container_get one IPAddress)"
}

@test "packets that leave the host are masqueraded, packets within the network are not" {
	lows_network
	start one
	start server
	[[ $(seen_as one "$OUTSIDE_IP") == "$HOST_IP" ]]

	serve_caller_in server
	[[ $(seen_as one "$(container_get server IPAddress)") == "$(container_get one IPAddress)" ]]
}

# ---- published ports ---------------------------------------------------------

# serve_ports NAME PORT...: the container answers "NAME PORT CLIENT" there, tcp and udp.
serve_ports() {
	local said=$BATS_TEST_TMPDIR/ports.$1
	nsenter --target "$(container_pid "$1")" --net -- "$PY_DIR/ports.py" serve "$@" >"$said" 3>&- 4>&- &
	SERVERS+=" $!"
	wait_for grep -q listening "$said"
}

# answers WHERE "NAME PORT " PROTOCOL ADDRESS PORT: WHERE is "on_host HOST" or "in_podman a NAME".
answers() {
	[[ $($1 "$PY_DIR/ports.py" ask "${@:3}") == "$2"* ]]
}

# closed HOST PROTOCOL ADDRESS PORT
closed() {
	run ! on_host "$1" "$PY_DIR/ports.py" ask briefly "${@:2}"
}

# From the host, another machine, and the container itself.
all_reach_web() {
	local from said
	for from in "on_host a" "on_host outside" "in_podman a web"; do
		said=$($from "$PY_DIR/ports.py" ask tcp "$HOST_IP" 8080 , udp "$HOST_IP" 5353 , \
			tcp "$HOST_IP" 9001 , tcp "$HOST_IP" 8082 , tcp "$HOST_IP6" 8080 , udp "$HOST_IP6" 5353)
		[[ $(cut -d ' ' -f 1,2 <<<"$said" | xargs) == "web 80 web 53 web 91 web 82 web 80 web 53" ]]
	done
	answers "on_host a" "web 80 " tcp 127.0.0.1 8080
}

@test "published ports: tcp, udp, a range, one address, IPv6; for the host, outside and the container itself" {
	podman a network create --ipv6 --subnet 192.168.1.0/24 --subnet fd00:6::/64 lows-network
	start web --publish 8080:80 --publish 5353:53/udp --publish 9000-9002:90-92 --publish "$HOST_IP:8082:82"
	serve_ports web 80 53 90 91 92 82
	all_reach_web
	closed a tcp 192.168.1.1 8082

	# All of it is implemented by heddle.
	[[ $(on_host a iptables-save; on_host a ip6tables-save) != *CNI-* ]]
	[[ $(on_host a nft list tables) != *cni_* ]]
	[[ $(on_host a nft list map inet heddle port4) == *"tcp . 9002"* ]]

	on_host a nft flush ruleset
	closed outside tcp "$HOST_IP" 8080
	podman a network reload web
	all_reach_web

	podman a rm --force --time 0 web
	closed outside tcp "$HOST_IP" 8080
	start web --publish 8080:80 # the port is free again
}

@test "a container's published port is not given to another container" {
	lows_network
	start web --publish 8080:80
	serve_ports web 80
	# Podman itself binds the ports of every address that it publishes, but not of an exited conmon.
	refused --publish 8080:80
	[[ $output == *8080* ]]
	answers "on_host outside" "web 80 " tcp "$HOST_IP" 8080
	[[ $(ports_left) -eq 1 ]]
}

@test "macvlan: the container is on the host's LAN" {
	podman a network create --driver macvlan --opt parent=uplink --subnet 198.51.100.0/24 \
		--ip-range 198.51.100.64/28 lows-network
	start one
	[[ $(in_podman a one ip -json -details link show dev eth0 | jq -r '.[].linkinfo.info_kind') == macvlan ]]
	in_podman a one ping -c 1 -W 10 "$OUTSIDE_IP"
	podman a rm --force --time 0 one
	[[ $(leases_left) -eq 0 ]]
}

# ---- more single-network tests -----------------------------------------------

@test "Podman's default network needs no file" {
	podman a run --detach --name one bb
	[[ $(container_get one Gateway podman) == 10.88.0.1 ]]
	pings one 10.88.0.1
	[[ $(seen_as one "$OUTSIDE_IP") == "$HOST_IP" ]]
	podman a rm --force --time 0 one
	on_host a ip link delete cni-podman0 # a network without a file is not removed
}

@test "an MTU option reaches the container" {
	lows_network --opt mtu=1400
	start one
	[[ $(in_podman a one ip -json link show dev eth0 | jq '.[].mtu') -eq 1400 ]]
}

@test "an internal network has no outbound connectivity" {
	lows_network --internal
	start one
	start two
	pings one "$(container_get two IPAddress)"
	[[ -z $(default_gateways one) ]]
	run ! seen_as one "$OUTSIDE_IP"
}

# ---- requested settings ------------------------------------------------------

@test "--ip is honoured, and a second container cannot have it" {
	lows_network
	start one --ip 192.168.1.200
	[[ $(container_addresses one) == 192.168.1.200/24 ]]
	[[ $(container_get one IPAddress) == 192.168.1.200 ]]

	refused --ip 192.168.1.200
	[[ $output == *192.168.1.200* ]]
	[[ $(leases_left) -eq 1 ]]
	pings one 192.168.1.1
}

# Podman turns --ip-range into rangeStart and rangeEnd; like the upstream plugin, heddle rejects addresses outside them.  A custom
# network file can use ipRange instead, see below.
@test "--ip outside the ip-range is refused and leaves nothing" {
	lows_network
	refused --ip 192.168.1.5
	[[ $output == *192.168.1.5* ]]
	[[ $(leases_left) -eq 0 ]]
	[[ $(ports_left) -eq 0 ]]
}

@test "--mac-address is honoured" {
	lows_network
	start one --mac-address 02:11:22:33:44:55
	[[ $(container_get one MacAddress) == 02:11:22:33:44:55 ]]
	[[ $(in_podman a one ip -json link show dev eth0 | jq -r '.[].address') == 02:11:22:33:44:55 ]]
	pings one 192.168.1.1
}

@test "an interface name is honoured" {
	lows_network
	podman a run --detach --name one --network lows-network:interface_name=net0,ip=192.168.1.201 bb
	[[ $(container_addresses one net0) == 192.168.1.201/24 ]]
	pings one 192.168.1.1
}

@test "a custom network assigns addresses from ipRange, skips exclude, and allows --ip in the whole subnet" {
	on_host a cp "$TOP_DIR/conf-examples/podman/lows-network.conflist" /etc/cni/net.d/
	on_host a rm -rf /var/lib/cni/networks/lows-network # with the address that was given last
	start one
	start two
	start three --ip 192.168.1.5
	[[ $(container_get one IPAddress) == 192.168.1.129 ]]
	[[ $(container_get two IPAddress) == 192.168.1.131 ]]
	pings three 192.168.1.129
	[[ $(seen_as three "$OUTSIDE_IP") == "$HOST_IP" ]]
	refused --ip 192.168.1.130
}

@test "a full network reports it, and has a free address again after rm" {
	podman a network create --subnet 192.168.1.0/30 lows-network
	start one
	refused
	[[ $output == *lows-network* ]]
	podman a rm --force --time 0 one
	start two
	pings two 192.168.1.1
}

# ---- IPv6 --------------------------------------------------------------------

@test "an IPv6 network: neighbours, gateway and outside" {
	podman a network create --ipv6 --subnet fd00:6::/64 lows-network
	start one
	start two
	pings one "$(container_get two GlobalIPv6Address)"
	pings one fd00:6::1
	[[ $(default_gateways one -6) == fd00:6::1 ]]
	[[ $(seen_as one "$OUTSIDE_IP6") == "[$HOST_IP6_LONG]" ]]
}

@test "a dual-stack network works" {
	podman a network create --ipv6 --subnet 192.168.1.0/24 --subnet fd00:6::/64 lows-network
	start one
	start two --ip6 fd00:6::200
	[[ $(container_addresses one | wc -l) -eq 2 ]]
	[[ $(container_get two GlobalIPv6Address) == fd00:6::200 ]]
	pings one "$(container_get two IPAddress)"
	pings one fd00:6::200
	[[ $(seen_as one "$OUTSIDE_IP") == "$HOST_IP" ]]
	[[ $(seen_as one "$OUTSIDE_IP6") == "[$HOST_IP6_LONG]" ]]
}

# ---- no network, the host's network ------------------------------------------

@test "--network none has only lo" {
	[[ $(podman a run --rm --network none bb ls /sys/class/net) == lo ]]
}

@test "--network host is the host's namespace" {
	[[ $(podman a run --rm --network host bb ip address show dev uplink) == *"$HOST_IP/24"* ]]
}

# ---- running containers ------------------------------------------------------

@test "network connect adds an interface, network disconnect removes it" {
	lows_network
	podman a network create --subnet 192.168.2.0/24 second
	start one
	podman a network connect second one
	[[ $(container_addresses one eth1) == "$(container_get one IPAddress second)/24" ]]
	pings one 192.168.2.1
	pings one 192.168.1.1

	podman a network disconnect second one
	run ! in_podman a one ip link show dev eth1
	[[ $(ports_left) -eq 1 ]]
	pings one 192.168.1.1
	[[ $(seen_as one "$OUTSIDE_IP") == "$HOST_IP" ]]
}

@test "a container starts on two networks" {
	lows_network
	podman a network create --subnet 192.168.2.0/24 second
	podman a run --detach --name one --network lows-network,second bb
	pings one 192.168.1.1
	pings one 192.168.2.1
	[[ $(default_gateways one | sort | xargs) == "192.168.1.1 192.168.2.1" ]]
	[[ $(ports_left) -eq 2 ]]
}

@test "network reload keeps address and MAC, and repairs a flushed ruleset" {
	lows_network
	start one
	local address mac
	address=$(container_get one IPAddress) mac=$(container_get one MacAddress)

	on_host a nft flush ruleset
	run ! podman a exec one nc -w 1 "$OUTSIDE_IP" 80 </dev/null
	podman a network reload one
	[[ $(seen_as one "$OUTSIDE_IP") == "$HOST_IP" ]]
	[[ $(container_addresses one) == "$address/24" ]]
	[[ $(in_podman a one ip -json link show dev eth0 | jq -r '.[].address') == "$mac" ]]
	[[ $(leases_left) -eq 1 ]]
}

@test "network reload works for all containers" {
	lows_network
	start one
	start two
	podman a network reload --all
	pings one "$(container_get two IPAddress)"
	[[ $(ports_left) -eq 2 ]]
}

# ---- container removal -------------------------------------------------------

@test "rm frees port, lease and nftables elements" {
	lows_network
	start keep
	local before
	before=$(attachment_state a)
	start one
	[[ $(attachment_state a) != "$before" ]]
	[[ $(podman a rm --force --time 0 one 2>&1) == one ]] # and no warning
	diff <(echo "$before") <(attachment_state a)
	pings keep 192.168.1.1
}

@test "a restarted container is reachable" {
	lows_network
	start one
	podman a restart --time 0 one
	pings one 192.168.1.1
	[[ $(seen_as one "$OUTSIDE_IP") == "$HOST_IP" ]]
	[[ $(leases_left) -eq 1 ]]
}

@test "a killed container leaves nothing" {
	lows_network
	start one
	kill -KILL "$(container_pid one)"
	podman a wait one
	podman a rm --force one
	[[ $(leases_left) -eq 0 ]]
	[[ $(ports_left) -eq 0 ]]
}

@test "after a power failure a container starts with the same --ip" {
	lows_network
	start one --ip 192.168.1.200
	engine_reboot
	podman a start one
	[[ $(container_addresses one) == 192.168.1.200/24 ]]
	[[ $(seen_as one "$OUTSIDE_IP") == "$HOST_IP" ]]
}

@test "ten concurrent containers get ten addresses, and release all of them" {
	local pids=() i

	lows_network
	for i in {1..10}; do
		start "c$i" >/dev/null 3>&- &
		pids+=($!)
	done
	for i in "${pids[@]}"; do wait "$i"; done
	[[ $(podman a inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' c{1..10} |
		sort -u | wc -l) -eq 10 ]]
	[[ $(ports_left) -eq 10 ]]
	pings c1 "$(container_get c10 IPAddress)"

	podman a rm --force --time 0 c{1..10}
	[[ $(leases_left) -eq 0 ]]
	[[ $(ports_left) -eq 0 ]]
}

# ---- network removal ---------------------------------------------------------

@test "network rm deletes the bridge, and the name can be used for another subnet" {
	lows_network
	local bridge
	bridge=$(podman a network inspect lows-network | jq -r '.[].network_interface')
	start one
	on_host a ip link show dev "$bridge"
	podman a rm --force --time 0 one
	podman a network rm lows-network
	run ! on_host a ip link show dev "$bridge"

	podman a network create --subnet 10.44.0.0/16 lows-network
	start two
	[[ $(container_get two IPAddress) == 10.44.0.2 ]]
	pings two 10.44.0.1
}

# ---- migrating a host --------------------------------------------------------

@test "containers attached by the upstream plugins keep running with heddle's, which also remove them" {
	lows_network
	use_plugins "$DEBIAN_PLUGINS"
	start stays
	start goes
	local address
	address=$(container_get stays IPAddress)

	use_plugins "$ENGINE_DIR/ours"
	start new
	[[ $(container_get new IPAddress) != "$address" ]]
	pings new "$address"
	podman a rm --force --time 0 goes
	[[ $(leases_left) -eq 2 ]]

	podman a network reload stays
	[[ $(container_port stays) == hv* ]]
	[[ $(container_addresses stays) == "$address/24" ]]
	[[ $(seen_as stays "$OUTSIDE_IP") == "$HOST_IP" ]]
}

@test "a running container migrates to the upstream plugins and back" {
	lows_network
	start one
	local address dir
	address=$(container_get one IPAddress)

	for dir in "$DEBIAN_PLUGINS" "$ENGINE_DIR/ours"; do
		use_plugins "$dir"
		podman a network reload one
		[[ $(container_addresses one) == "$address/24" ]]
		[[ $(seen_as one "$OUTSIDE_IP") == "$HOST_IP" ]]
		[[ $(leases_left) -eq 1 ]]
	done
}
