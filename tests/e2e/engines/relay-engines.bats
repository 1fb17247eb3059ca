#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle-ports for containers of Docker, of Podman 5 and on an overlay network.  Host a has IPv4-only containers; host b is
# an IPv6 client outside.  command/relay.bats has the relay's policy.
#
# covers: lib/firewall/ports/port-relay-policy.* lib/firewall/coexist/forward-drop-search.*
# covers: drivers/docker/{host-binding,published-ports}.*

# shellcheck disable=SC2154 # the libraries set them

load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

HOST=10.99.0.1 HOST6=fd00:99::1 OUTSIDE=10.99.0.2 OUTSIDE6=fd00:99::2

is_relayed() { [[ $(at b "$PY_DIR/addresses.py" "${2:-tcp}" $HOST6 "$1" 2) == 192.0.0.8* ]]; }
is_closed() { [[ $(at b "$PY_DIR/addresses.py" "${2:-tcp}" $HOST6 "$1" 2) == nothing ]]; }
# is_refused PLACE ADDRESS PORT: connect() itself fails, so that a client tries its next address
is_refused() { [[ $(at "$1" timeout 20 bash -c ": </dev/tcp/$2/$3" 2>&1) == *'Connection refused'* ]]; }
is_filtered() { [[ $(on_host a nft list set inet heddle filtered) == *elements* ]]; }

# check_modes CHAIN: the ports 8080, 8081 and 8082 are on networks with relay=auto, that always relay, and with relay=off
check_modes() {
	wait_for is_relayed 8080
	wait_for is_relayed 8080 udp
	wait_for is_relayed 8081
	wait_for connects b $HOST 8082
	is_refused b $HOST6 8082
	is_refused a ::1 8082
	[[ $(connect a ::1 8080) == 10.7.0.*" to "* ]]

	on_host a ip6tables -I "$1" -s $OUTSIDE6 -j DROP
	wait_for is_filtered
	is_refused b $HOST6 8080
	is_closed 8080 udp
	is_relayed 8081
	[[ $(connect b $HOST 8080) == "$OUTSIDE to "* ]]
	[[ $(heddle a doctor --json | jq -r '.[] | select(.check == "relay").finding') == *"chain $1 "* ]]
	on_host a ip6tables -D "$1" 1
	wait_for is_relayed 8080
}

@test "Docker: the relay option, and a ban in DOCKER-USER that docker-proxy does not bypass" {
	local mode n=0
	need_dockerd
	host_start a b
	docker_host a
	for mode in auto '' off; do
		network_new a "net$n" --subnet "10.7.$n.0/24" ${mode:+-o "relay=$mode"}
		run_on a "web$n" "net$n" -p "808$n:80" -p "808$n:80/udp"
		track "web$n"
		listen "web$n" 80
		n=$((n + 1))
	done
	# It gets the clients that the relay does not handle.
	[[ $(on_host a ss -Hltnp -6 sport 8080) == *docker-proxy* ]]
	# Before 27, dockerd has no chains for IPv6.
	on_host a sh -c '! ip6tables -N DOCKER-USER 2>/dev/null || ip6tables -I FORWARD -j DOCKER-USER'
	check_modes DOCKER-USER

	# The relay also serves a port of a single IPv6 address.  heddle's own networks keep the strict default.
	heddle a network create --subnet 10.7.3.0/24 net3
	wait_for docker_has a net3
	run_on a web3 net3 -p 8083:80 -p "[$HOST6]:8084:80" -p 0.0.0.0:8085:80
	track web3
	listen web3 80
	wait_for is_relayed 8083
	wait_for is_relayed 8084
	heddle a repair
	is_relayed 8083
	is_refused a ::1 8084
	on_host a iptables -I DOCKER-USER -s 198.51.100.7 -j DROP
	wait_for is_filtered
	is_relayed 8081
	is_refused b $HOST6 8083
	is_refused b $HOST6 8084
	heddle a network update -o relay=auto net1
	is_refused b $HOST6 8081
	[[ $(heddle a why :8082) == 'It connects'*"IPv6 clients do not connect to $HOST6"*'heddle-ports does not relay'* ]]
	# dockerd does not hold this port for IPv6, so a program of the host may.
	on_host a busybox httpd -p "[$HOST6]:8085" -h /etc 3>&- 4>&-
	at b curl -sf "http://[$HOST6]:8085/passwd" >/dev/null
	docker a rm --force web0 web1 web2 web3
	wait_for has_no_elements a
}

@test "Docker: neither dockerd's DNAT nor a default host address leaves a client to the spare" {
	need_dockerd
	host_start a b
	docker_host a
	docker a network create --ipv6 --subnet fd00:48::/64 -o com.docker.network.bridge.name=docker_gwbridge docker_gwbridge
	network_new a plain --subnet 10.7.0.0/24
	network_new a bound --subnet 10.7.1.0/24 -o com.docker.network.bridge.host_binding_ipv4=$HOST -o list_exposed=true
	run_on a plain plain -p 8080:80 -p "[$HOST6]:8081:80"
	run_on a bound bound -p 8082:80
	track plain bound
	listen plain 80
	listen bound 80
	wait_for is_relayed 8080
	wait_for is_relayed 8081
	wait_for connects b $HOST 8082
	is_refused b $HOST6 8082
	is_refused a 127.0.0.1 8082
	is_refused a 10.7.1.1 8082
	docker a rm --force plain bound
	wait_for has_no_elements a
}

# bats test_tags=slow
@test "Podman: the relay option, and a ban in FORWARD" {
	local mode n=0
	need_podman5
	host_start a b
	podman5_host a
	for mode in '' force off; do
		podman5 a network create --driver heddle --subnet "10.7.$n.0/24" ${mode:+-o "relay=$mode"} "net$n"
		podman5 a run --detach --name "web$n" --network "net$n" -p "808$n:80" -p "808$n:80/udp" bb
		PLACE_PIDS[web$n]=$(podman5 a inspect -f '{{.State.Pid}}' "web$n")
		listen "web$n" 80
		n=$((n + 1))
	done
	# As with Podman's own driver, the default leaves the port closed to IPv6 clients.
	wait_for is_relayed 8081
	connects b $HOST 8080
	is_closed 8080
	is_closed 8080 udp
	[[ $(heddle a why :8080) == 'It connects'*'IPv6 clients do not connect'*'heddle network update -o relay=auto net0'* ]]
	heddle a network update -o relay=auto net0
	check_modes FORWARD
}

# bats test_tags=slow
@test "after its dual-stack network, a container with a UDP port keeps IPv6 clients with Docker, but not with Podman" {
	need_dockerd
	need_podman5
	host_start a b
	docker_host a
	podman5_host a
	podman5 a network create --driver heddle --ipv6 front
	podman5 a network create --driver heddle back
	podman5 a run --detach --name app --network front -p 8080:80 -p 8080:80/udp --stop-signal KILL bb
	podman5 a network connect back app
	PLACE_PIDS["app"]=$(podman5 a inspect -f '{{.State.Pid}}' app)
	listen app 80
	wait_for connects b $HOST6 8080
	podman5 a network disconnect front app
	wait_for connects b $HOST 8080
	is_closed 8080
	is_closed 8080 udp

	docker a network create --driver heddle --ipv6 --subnet fd00:7::/64 dual
	docker a network create --driver heddle plain
	docker a run --detach --name web --network dual -p 8081:80 -p 8081:80/udp bb
	docker a network connect plain web
	track web
	listen web 80
	docker a network disconnect dual web
	wait_for 30 is_relayed 8081
	is_relayed 8081 udp
}

@test "overlay: the relay option reaches every host" {
	local mode n=0
	cluster_start a b
	for mode in auto force off; do
		heddle b network create --driver overlay --attachable --subnet "10.7.$n.0/24" -o "relay=$mode" "net$n"
		network_everywhere "net$n" a
		container_attach a "web$n" --network "net$n" -p "808$n:80" -p "808$n:80/udp"
		on_host a ip netns exec "web$n" sleep "$HOLD_SECONDS" >/dev/null 2>&1 3>&- 4>&- &
		wait_for eval "[[ -n \$(on_host a ip netns pids web$n) ]]"
		PLACE_PIDS[web$n]=$(on_host a ip netns pids "web$n")
		echo "${PLACE_PIDS[web$n]}" >>"$BATS_TEST_TMPDIR/listeners"
		listen "web$n" 80
		n=$((n + 1))
	done
	check_modes FORWARD
}
