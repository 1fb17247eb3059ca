#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The same observations on networks of Docker's driver "bridge" and on heddle's, with the same names and subnets.  Each
# difference is listed here, and explained in docs/docker.md or heddle-docker(8).  Host a runs dockerd; host b is a
# machine outside.
#
# covers: drivers/docker/{default-route,dns-lookup,endpoint,host-binding,network-order,published-ports,sandbox}.*
# covers: lib/firewall/coexist/docker-bridges.c

# shellcheck disable=SC2154,SC2016 # the libraries set them; jq programs

load ../../lib/cluster
load ../../lib/engine

setup() { need_dockerd; hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

HOST=10.99.0.1 HOST6=fd00:99::1 OUTSIDE=10.99.0.2 OUTSIDE6=fd00:99::2

# observe TITLE COMMAND…: append its output as one line to the current driver's file
observe() { echo "$1: $("${@:2}" 2>&1 | xargs -r -d '\n')" >>"$BATS_TEST_TMPDIR/$DRIVER"; }

network() {
	if [[ $DRIVER == heddle ]]; then network_new a "$@"; else docker a network create "${@:2}" "$1" >/dev/null; fi
}

# other_engine NAME NETWORK ADDRESS: on Docker's own networks there is only Docker
other_engine() {
	if [[ $DRIVER == bridge ]]; then
		run_on a "$1" "$2" --ip "$3"
	else
		container_new a "$1"
		heddle a attach --network "name=$2,ip=$3" "$1" >/dev/null
	fi
}

inspect() { docker a inspect -f "$2" "$1"; }
interfaces() { at "$1" ip -j link | jq -r '.[].ifname'; }
interfaces_up() {
	at "$1" ip -j address show up | jq -r '.[] | select(.ifname and .ifname != "lo") | .ifname, (.addr_info[] | select(.scope == "global").local)'
}
other_routes() { at "$1" ip -j route | jq -r '.[] | select(.dst != "default").dst'; }
host_port() { docker a port "$1" "$2" | sed -n '1s/.*://p'; }
hide_random() { sed -E 's/:[3-6][0-9]{4}\b/:RANDOM/g; s/:910[0-9]/:910X/g'; }
docker_port() { docker a port "$1" | hide_random | sort; }
docker_ps_ports() { docker a ps -f "name=^$1\$" --format '{{.Ports}}' | hide_random | tr -d ' ' | tr , '\n' | sort; }
lookups() { local name; for name in "${@:2}"; do lookup "$1" "$name"; done; }
stats() { on_host a curl -s --unix-socket /run/docker.sock "http://docker/containers/$1/stats?stream=false&one-shot=true" | jq -c .networks; }
counting_interfaces() {
	local before
	before=$(stats "$1")
	connect b $HOST 8080 >/dev/null
	stats "$1" | jq -r --argjson before "$before" 'to_entries[] | select(.value.rx_packets > $before[.key].rx_packets).key'
}
# refusal OPTION…: print why dockerd refuses to start such a container
refusal() { docker a run --rm --network one "$@" bb true 2>&1 | grep -oE 'port is already allocated|address already in use' | head -n 1; }

# follow COMMAND…: heddle follows some changes a moment after Docker's command has returned
follow() { [[ $DRIVER == bridge ]] || wait_for "$@" || { heddle a ps; cat "$BATS_TEST_TMPDIR/driver-a.log"; false; }; }
publishes() { heddle a ps --format '{{.Name}} {{.Network}} {{.Ports}}' | grep -q "^$1 $2 .*$3->"; }
has_name() { heddle a names "$1" | grep -qw "$2"; }
lacks_name() { ! has_name "$@"; }

observe_published_ports() {
	run_tracked web one --network-alias www --hostname frontend --add-host gate:host-gateway -p 8080:80 -p 83 -p 127.0.0.1:8082:80 \
		-p 5353:82/udp -p 9000-9002:80-82 -p 9100-9109:84 -p $HOST:8083:80
	run_tracked app one --expose 99 --link web:site
	listen web 80 81 82 83 84
	follow publishes web one 8080

	observe "interfaces that are up" interfaces_up web
	observe "all interfaces" interfaces web
	observe "default route" default_route web
	observe "other routes" other_routes web
	observe "docker port" docker_port web
	observe "docker ps, published" docker_ps_ports web
	observe "docker ps, exposed only" docker_ps_ports app
	observe "interfaces, exposed only" interfaces app
	observe "inspect" inspect web '{{with .NetworkSettings.Networks.one}}{{.IPAddress}}/{{.IPPrefixLen}} via {{.Gateway}}{{end}}'
	observe "port from outside" connect b $HOST 8080
	observe "random port from outside" connect b $HOST "$(host_port web 83)"
	observe "random port at 127.0.0.1" connect a 127.0.0.1 "$(host_port web 83)"
	observe "port from the host's address" connect a $HOST 8080
	observe "port of 127.0.0.1, from there" connect a 127.0.0.1 8082
	observe "port of 127.0.0.1, from outside" connect_briefly b $HOST 8082
	observe "port from a neighbour" connect app $HOST 8080
	observe "port from itself" connect web $HOST 8080
	observe "neighbour, directly" connect app 10.7.1.2 82
	observe "egress" connect web $OUTSIDE 7000
	observe "the host's view of it" connect web "$(on_host a awk '$2 == "gate" { print $1; exit }' "$(inspect web '{{.HostsPath}}')")" 7000
	on_host a iptables -I DOCKER-USER -o br-one -p tcp --dport 80 -j DROP
	observe "DOCKER-USER rule for the bridge" connect_briefly b $HOST 8080
	on_host a iptables -D DOCKER-USER 1
	observe "interfaces that count a port's packets" counting_interfaces web

	observe "UDP port" connect b $HOST 5353 udp
	observe "last port of a range" connect b $HOST 9002
	observe "one port out of a host range" connect b $HOST "$(host_port web 84)"
	observe "port of one address" eval 'connect b $HOST 8083; connect_briefly a 127.0.0.1 8083'
	observe "port of another container" eval 'refusal -p 8080:80; connect b $HOST 8080'
	observe "port of a host program" eval 'refusal -p 7000:80; connect b $HOST 7000'
}

observe_names() {
	other_engine other one 10.7.1.200
	run_tracked twin one --network-alias www --dns $OUTSIDE
	follow has_name one twin
	observe "name and alias" lookups app web twin
	observe "outside name" lookups web www.example.com
	observe "another engine's container" lookups web other
	observe "hostname, short ID and NAME.NETWORK" lookups app frontend "$(inspect web '{{.Id}}' | head -c 12)" web.one
	follow resolves app www '10.7.1.2 10.7.1.4'
	observe "shared alias" eval 'lookup app www | xargs -n 1 | sort'
	observe "--link" lookups app site
	observe "--dns" lookups twin www.example.com other
	observe "DNS over TCP" eval 'lookup app web A tcp; lookup app other A tcp; lookup app www.example.com A tcp'
	docker a run --detach --name sidecar --network container:web bb >/dev/null
	track sidecar
	observe "--network container:" lookups sidecar app other
	docker a rename twin renamed
	follow lacks_name one twin
	observe "docker rename" lookups app renamed twin
}

observe_second_network() {
	run_tracked far two --expose 80 -P --ip 10.7.2.77 --mac-address 02:00:00:00:00:77
	listen far 80
	follow publishes far two '[0-9]'
	observe "-P" connect b $HOST "$(host_port far 80)"
	observe "--ip and --mac-address" eval 'interfaces_up far; at far ip -j link show eth0 | jq -r ".[].address"'
	observe "unpublished port from another network" connect_briefly far 10.7.1.2 82
	observe "published port from another network" connect far $HOST 8080

	docker a network connect --alias second two web
	follow has_name two second
	observe "connect: default route" default_route web
	observe "connect: port" connect b $HOST 8080
	observe "connect: alias on that network only" eval 'lookup far second; lookup app second'
	docker a network disconnect two web
	observe "disconnect: interfaces that are up" interfaces_up web
	observe "disconnect: random port" connect b $HOST "$(host_port web 83)"
	if ((MAJOR >= 28)); then
		docker a network connect --gw-priority 100 two web
		follow publishes web two 8080
		observe "gw-priority" eval 'default_route web | cut -d" " -f2; connect b $HOST 8080'
		docker a network disconnect two web
	fi
}

observe_restart() {
	docker a rm --force sidecar >/dev/null
	docker a restart -t 0 web >/dev/null
	track web
	listen web 83
	follow publishes web one 8080
	observe "restart: address" inspect web '{{.NetworkSettings.Networks.one.IPAddress}}'
	observe "restart: random port" connect b $HOST "$(host_port web 83)"
	docker a stop -t 0 web >/dev/null
	listen a 8080
	observe "stop: a host program gets the port" connect b $HOST 8080
}

observe_ipv6_and_internal() {
	run_tracked mail six -p 25:25
	listen mail 25
	follow publishes mail six 25
	observe "IPv6: port from outside" connect b $HOST6 25
	observe "IPv6: egress" at mail "$PY_DIR/addresses.py" tcp $OUTSIDE6 7000 $((MAJOR >= 27 ? 20 : 3))
	run_tracked db closed
	other_engine cache closed 10.7.9.200
	observe "internal: egress" connect_briefly db $OUTSIDE 7000
	observe "internal: names" lookups db db cache www.example.com
}

# What Compose stacks depend on, beyond one network with published ports
observe_stacks() {
	local i mac
	DRIVER=$1
	network proxy --subnet 10.8.0.0/24
	network near --subnet 10.8.1.0/24 -o com.docker.network.container_iface_prefix=lan -o com.docker.network.bridge.host_binding_ipv4=127.0.0.1
	network far --subnet 10.8.2.0/24 -o com.docker.network.bridge.host_binding_ipv4=$HOST
	run_tracked site proxy --expose 99 --label traefik.enable=true
	follow routes_via site 10.8.0.1
	observe "docker ps, exposed for Traefik" docker_ps_ports site
	observe "default route, exposed for Traefik" default_route site

	run_tracked inner near -p 8080:80
	run_tracked outer far -p 8080:80
	listen inner 80
	listen outer 80
	observe "interface prefix" interfaces inner
	observe "one port at two networks' addresses" eval 'connect a 127.0.0.1 8080; connect b $HOST 8080'
	observe "docker port, network's address" docker_port inner

	run_tracked router proxy -p 8081:80
	follow publishes router proxy 8081
	observe "metric of the default route" eval 'at router ip -j route show default | jq ".[].metric // 0"'
	for i in {11..21}; do
		network "stack$i" --subnet "10.8.$i.0/24"
		docker a network connect "stack$i" router
	done
	run_tracked last stack21 --ip 10.8.21.9
	docker a restart -t 0 router >/dev/null
	track router
	follow resolves router last 10.8.21.9
	observe "twelve networks, after a restart" lookups router last

	mac=$(inspect site '{{.NetworkSettings.Networks.proxy.MacAddress}}')
	docker a rm --force site >/dev/null
	run_tracked next proxy
	run_tracked site proxy --mac-address "$mac"
	((MAJOR < 28)) || observe "recreated with its old MAC address" eval 'docker_pings a site 10.8.0.2 && echo reaches its successor'
	stop_listeners
	docker a rm --force site next last router inner outer >/dev/null
	docker a network rm proxy near far stack{11..21} >/dev/null
}

succeeds() { if "$@" >/dev/null 2>&1; then echo yes; else echo no; fi; }

observe_network_options() {
	local o=com.docker.network filtered
	# Docker turns br_netfilter on for enable_icc=false.
	filtered=$(on_host a sysctl -e net.bridge.bridge-nf-call-iptables | tr -d ' ')
	network game --subnet 10.7.4.0/24 -o $o.bridge.enable_icc=false -o $o.bridge.host_binding_ipv4=0.0.0.0 -o $o.enable_ipv6=false \
		-o $o.bridge.default_bridge=false -o encryption=false
	run_tracked wings game -p 8091:80
	run_tracked player game
	listen wings 80
	follow publishes wings game 8091
	observe "options that ask for nothing: egress" connect player $OUTSIDE 7000
	observe "host_binding_ipv4=0.0.0.0: IPv6 clients" eval 'succeeds wait_for connects b $HOST6 8091; succeeds connects a ::1 8091'
	observe "enable_icc=false: published port" eval 'connect player $HOST 8091; connect wings $HOST 8091'
	observe "enable_icc=false: neighbour, directly" connect_briefly player 10.7.4.2 80
	docker a rm --force wings player >/dev/null
	docker a network rm game >/dev/null
	[[ -z $filtered ]] || on_host a sysctl -qw "$filtered"
}

observe_subnet_behind_container() {
	run_tracked tunnel two --ip 10.7.2.88
	at tunnel ip address add 10.200.0.2/32 dev lo
	on_host a ip route add 10.200.0.0/24 via 10.7.2.88
	on_host b ip route replace 10.200.0.0/24 via $HOST
	observe "subnet behind a container: out" succeeds at tunnel ping -c 1 -W 10 -I 10.200.0.2 $OUTSIDE
	observe "subnet behind a container: in" succeeds at b ping -c 1 -W 0.5 10.200.0.2
	on_host a ip route delete 10.200.0.0/24
}

# Every network has the name "shared".  The published port makes dockerd's own order on heddle's networks differ from that on its bridges.
observe_name_on_several_networks() {
	local net
	run_on a namesake one --network-alias shared
	run_tracked client closed -p 8190:80
	for net in two six closed; do docker a network connect --alias shared $net namesake; done
	for net in two one; do docker a network connect $net client; done
	for net in one two six closed; do follow has_name $net shared; done
	subnet_of_answer() { lookup client shared | sed -E 's/\.[0-9]+( |$)/.X\1/g'; }
	observe "name on several networks: by name, internal last" subnet_of_answer
	docker a network connect six client
	observe "name on several networks: dual stack first" subnet_of_answer
	((MAJOR >= 28)) || return 0
	docker a network disconnect two client
	docker a network connect --gw-priority 100 two client
	observe "name on several networks: gw-priority" subnet_of_answer
}

# visit PORT: as a visitor with both families, who tries IPv6 first
visit() { at b curl -sS --noproxy '*' --max-time 20 --happy-eyeballs-timeout-ms 20000 -o /dev/null -w '%{remote_ip}' --resolve "site.test:$1:[$HOST6],$HOST" "site.test:$1/hostname"; }

observe_visitor_behind_firewall() {
	run_tracked site one -p 8191:80
	docker a exec site httpd -p 80 -h /etc
	follow publishes site one 8191
	on_host a sh -ec 'ip6tables -N ufw6-before-forward; ip6tables -A ufw6-before-forward -m rt --rt-type 0 -j DROP
		ip6tables -I FORWARD -j ufw6-before-forward; iptables -I DOCKER-USER -s 198.51.100.7 -j DROP'
	observe "IPv6 visitor of an IPv4 network, with ufw's chain and a ban" visit 8191
	on_host a sh -ec 'ip6tables -D FORWARD -j ufw6-before-forward; ip6tables -F ufw6-before-forward; ip6tables -X ufw6-before-forward
		iptables -D DOCKER-USER -s 198.51.100.7 -j DROP'
}

observe_all() {
	DRIVER=$1
	network one --subnet 10.7.1.0/24 -o com.docker.network.bridge.name=br-one
	network two --subnet 10.7.2.0/24
	network six --subnet 10.7.6.0/24 --ipv6 --subnet fd00:6::/64
	network closed --subnet 10.7.9.0/24 --internal
	listen a 7000
	listen b 7000
	observe_published_ports
	observe_names
	observe_second_network
	observe_restart
	observe_ipv6_and_internal
	observe_name_on_several_networks
	observe_visitor_behind_firewall
	observe_network_options
	observe_subnet_behind_container
	stop_listeners
	docker a ps --all --quiet | on_host a xargs "$DOCKER_BIN" -H unix:///run/docker.sock rm --force >/dev/null
}

# heddle's lines that differ from those of Docker's bridge
expected_differences() {
	echo "all interfaces: lo eth0 eth1"
	echo "other routes: 10.7.1.0/24 169.254.53.53"
	echo "docker ps, exposed only: "
	echo "inspect: 10.7.1.2/24 via $( ((MAJOR < 29)) || echo invalid IP)"
	[[ $(on_host a sysctl -en net.bridge.bridge-nf-call-iptables) != 1 ]] || echo "port from a neighbour: 10.7.1.3 to 10.7.1.2"
	# Up to Docker 26 its own bridge has no NAT for IPv6 by default.
	((MAJOR < 27)) || return 0
	echo "IPv6: port from outside: $OUTSIDE6 to fd00:6::2"
	echo "IPv6: egress: $HOST6 to $OUTSIDE6"
}

@test "containers on heddle's networks behave as on Docker's own bridge" {
	host_start a b
	behind_router a b
	stub_resolver a
	name_server b $OUTSIDE 8
	docker_host a
	MAJOR=$(docker_major a)
	observe_all bridge
	docker a network rm one two six closed >/dev/null
	observe_all heddle

	cd "$BATS_TEST_TMPDIR"
	diff bridge heddle || :
	(($(wc -l <heddle) == (MAJOR >= 28 ? 65 : 63)))
	# Agreement means little if Docker's side did not work.
	grep -qxF "port from outside: $OUTSIDE to 10.7.1.2" bridge
	grep -qxF -- "--dns: NOERROR 192.0.2.8 NOERROR 10.7.1.200" bridge
	grep -qxF "subnet behind a container: out: yes" bridge
	grep -qxF "host_binding_ipv4=0.0.0.0: IPv6 clients: yes yes" bridge
	grep -qxF "name on several networks: by name, internal last: NOERROR 10.7.1.X" bridge
	grep -qxF "IPv6 visitor of an IPv4 network, with ufw's chain and a ban: $HOST6" bridge
	diff <(expected_differences) <(grep -vxFf bridge heddle)
	[[ ! -s driver-a.log ]]
}

# bats test_tags=slow
@test "Traefik's containers, host addresses and twelve networks behave as on Docker's own bridge" {
	host_start a b
	behind_router a b
	docker_host a
	MAJOR=$(docker_major a)
	observe_stacks bridge
	observe_stacks heddle

	cd "$BATS_TEST_TMPDIR"
	diff bridge heddle || :
	(($(wc -l <heddle) == (MAJOR >= 28 ? 8 : 7)))
	grep -qxF "docker ps, exposed for Traefik: 99/tcp" bridge
	grep -qxF "twelve networks, after a restart: NOERROR 10.8.21.9" bridge
	diff <(printf '%s\n' "docker port, network's address: " "metric of the default route: 1") <(grep -vxFf bridge heddle)
	[[ ! -s driver-a.log ]]
}
