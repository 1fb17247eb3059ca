#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Docker containers on heddle's local and cluster networks: heddle-docker's API responses, and tests with a real dockerd.  The
# long tests run in make test-full.
#
# covers: cli/print-docker-* drivers/docker/main.c drivers/docker-plugin/*
# covers: drivers/docker/{driver,endpoint,ipam,network,stale-endpoints,watch-events}.* lib/docker/* cli/doctor/docker.c
# covers: lib/firewall/coexist/docker-bridges.c

load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

# driver_joins HOST ENDPOINT ADDRESS [OPTIONS]: replay dockerd's calls for a container on the network n1; prints the response to
# Join
driver_joins() {
	driver_call "$1" NetworkDriver.CreateEndpoint "{\"NetworkID\": \"n1\", \"EndpointID\": \"$2\", \"Interface\": {\"Address\": \"$3\"}}" >/dev/null
	driver_call "$1" NetworkDriver.Join "{\"NetworkID\": \"n1\", \"EndpointID\": \"$2\", \"SandboxKey\": \"/run/netns/${5:-$2}\", \"Options\": ${4:-{\}}}"
}
driver_leaves() {
	[[ $(driver_call "$1" NetworkDriver.Leave "{\"NetworkID\": \"n1\", \"EndpointID\": \"$2\"}") == '{}' ]]
	[[ $(driver_call "$1" NetworkDriver.DeleteEndpoint "{\"NetworkID\": \"n1\", \"EndpointID\": \"$2\"}") == '{}' ]]
}
# driver_network HOST NETWORK: create Docker's entry n1 for NETWORK
driver_network() {
	[[ $(driver_call "$1" NetworkDriver.CreateNetwork "{\"NetworkID\": \"n1\", \"Options\": {\"com.docker.network.generic\": {\"network\": \"$2\"${3:+, $3}}}}") == '{}' ]]
}

@test "the driver: port ranges, outbound connectivity, and routes to the DNS server" {
	local answer i port
	host_start a
	driver_start a
	heddle a network create --subnet 10.5.0.0/24 web
	driver_network a web '"ports": "heddle"'
	# A host process holds one port of the range.
	host_background a busybox httpd -f -p 8101 >/dev/null 2>&1
	wait_for_server tcp 8101 on_host a
	for i in 1 2; do
		driver_joins a "e$i" "10.5.0.1$i/24" "{\"com.docker.network.portmap\": [{\"Proto\": 6, \"Port\": 443, \"HostPort\": 443$i}, {\"Proto\": 6, \"Port\": 80, \"HostPort\": 8100, \"HostPortEnd\": 8102}]}" |
			jq_true '.Gateway == "10.5.0.1"'
	done
	port=$(on_host a nft list map inet heddle port4)
	[[ $port == *"tcp . 8100 comment"*": 10.5.0.11 . 80"* && $port == *"tcp . 8102 comment"*": 10.5.0.12 . 80"* ]]
	[[ $port == *"tcp . 4431 "* && $port == *"tcp . 4432 "* && $port != *8101* ]]
	# Docker has not made their namespaces yet.
	heddle a repair
	driver_leaves a e1
	driver_leaves a e2
	# Docker reserves ports on docker_gwbridge, where it gets no gateway.  dockerd refuses a second route to one destination.
	driver_network a web
	answer=$(driver_joins a e1 10.5.0.11/24 '{"com.docker.network.portmap": [{"Proto": 6, "Port": 80}]}' s1)
	[[ $(jq -c '[.Gateway, .StaticRoutes[0].Destination]' <<<"$answer") == '[null,"169.254.53.53/32"]' ]]
	[[ $(driver_joins a e2 10.5.0.12/24 '{}' s1 | jq -c '[.Gateway, .StaticRoutes[0].Destination]') == '["10.5.0.1","169.254.53.52/31"]' ]]
	[[ $(driver_joins a e3 10.5.0.13/24 '{}' s2 | jq -r '.StaticRoutes[0].Destination') == 169.254.53.53/32 ]]
	for i in 1 2 3; do driver_leaves a "e$i"; done
	heddle a network rm web
	nothing_is_left a
}

@test "the driver: files of a killed process stay only until Docker removes its entry" {
	local ids=/var/lib/heddle/docker
	host_start a
	driver_start a
	heddle a network create --subnet 10.5.0.0/24 web
	driver_network a web
	# n1 was being removed, and n2 had no name yet.
	on_host a sh -c "cd $ids && : >n1.keep && ln -s '?' n2 && touch -h -d '1 hour ago' n2"
	[[ $(driver_call a NetworkDriver.CreateEndpoint '{"NetworkID": "n2", "EndpointID": "e1", "Interface": {"Address": "10.6.0.2/24"}}' |
		jq -r .Err) == *'network n2: remove it with docker network rm'* ]]
	[[ $(driver_call a NetworkDriver.DeleteNetwork '{"NetworkID": "n2"}') == '{}' ]]
	[[ $(driver_call a NetworkDriver.DeleteNetwork '{"NetworkID": "n1"}') == '{}' ]]
	[[ -z $(on_host a ls "$ids") ]]
	heddle a network rm web
	nothing_is_left a
}

# late_dockerd HOST: a mock that starts to list n1 at the query for the swarm plugin, which a sync pass sends between reading
# dockerd's list and reading the store.  It logs the requests.
late_dockerd() {
	host_background "$1" python3 -uc '
import http.server, json, socketserver
networks = []
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path.startswith("/plugins/"):
            networks[:] = [{"Id": "n1", "Name": "web", "Driver": "heddle"}]
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(networks if self.path == "/networks" else []).encode())
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.do_GET()
    def log_message(self, *_):
        print(self.command, self.path)
socketserver.UnixStreamServer("/run/docker.sock", Handler).serve_forever()' >"$BATS_TEST_TMPDIR/requests" 2>&1
	disown
	wait_for socket_listens "$1" /run/docker.sock
}

@test "the driver: a sync pass registers a network that Docker has lost, but not one that it has just created" {
	local name
	host_start a
	heddle a network create --subnet 10.5.0.0/24 web
	heddle a network create --subnet 10.6.0.0/24 lost
	for name in web:n1 lost:n2; do
		on_host a sed -i "s/\"creator\": \"heddle\"/\"creator\": \"docker\", \"creatorID\": \"${name#*:}\"/" "$(conflist_path "${name%:*}")"
	done
	on_host a sh -ec 'mkdir -p /run/docker/plugins; touch /run/docker.pid /run/docker/plugins/heddle.sock'
	late_dockerd a
	on_host a "$PLUGINS/heddle-docker" --sync
	[[ $(grep -c '^POST /networks/create' "$BATS_TEST_TMPDIR/requests") == 1 ]] || fail "$(<"$BATS_TEST_TMPDIR/requests")"
	grep -qx 'GET /networks/lost' "$BATS_TEST_TMPDIR/requests"
}

@test "the driver: dockerd's keep-alive connection is closed when the driver exits" {
	local driver end
	host_start a
	host_background a "$PLUGINS/heddle-docker" /run/driver.sock
	driver=$!
	wait_for socket_listens a /run/driver.sock
	mkfifo "$BATS_TEST_TMPDIR/calls"
	# Opening the FIFO blocks until it has a writer.
	# shellcheck disable=SC2016 # for that shell
	host_background a sh -c 'exec timeout 60 socat - UNIX-CONNECT:/run/driver.sock <"$0"' "$BATS_TEST_TMPDIR/calls" \
		>"$BATS_TEST_TMPDIR/answers"
	end=$!
	exec 9>"$BATS_TEST_TMPDIR/calls"
	printf 'POST /Plugin.Activate HTTP/1.1\r\n\r\n' >&9
	wait_for grep -q IpamDriver "$BATS_TEST_TMPDIR/answers"
	kill "$driver"
	wait "$end"
	exec 9>&-
}

# swarm METHOD BODY: call host a as dockerd's plugin heddle:swarm does
swarm() { on_host a curl -sS --max-time 60 --unix-socket /run/relay.sock --data-binary "$2" "http://plugin/$1"; }
swarm_answers() { swarm NetworkDriver.GetCapabilities '{}' >/dev/null 2>&1; }

@test "the driver: a cluster address stays allocated until dockerd releases it, and swarm calls arrive through a relay" {
	local pool=10.20.0.0/24
	cluster_start a
	driver_start a
	heddle a network create --driver overlay --scope swarm --subnet "$pool" web
	[[ $(driver_call a IpamDriver.RequestPool '{"AddressSpace": "heddle", "Options": {"network": "web"}}' | jq -r .PoolID) == "$pool" ]]
	driver_network a web
	release() { driver_call a IpamDriver.ReleaseAddress "{\"PoolID\": \"$pool\", \"Address\": \"10.20.0.9\"}"; }
	container_new a one
	container_new a two
	[[ $(driver_call a IpamDriver.RequestAddress "{\"PoolID\": \"$pool\", \"Address\": \"10.20.0.9\"}" | jq -r .Address) == 10.20.0.9/24 ]]
	refused_to() {
		run heddle a attach --network web --ip 10.20.0.9 "$1"
		[[ $status -ne 0 && $output == *10.20.0.9* ]]
	}
	refused_to one
	# dockerd does not repeat its requests after a netd restart.
	netd_stop a
	netd_start a
	refused_to one
	driver_joins a e1 10.20.0.9/24 | jq_true .InterfaceName.SrcName
	[[ $(heddle a ps --format '{{.Network}} {{.Addresses}}') == 'web 10.20.0.9/24' ]]
	driver_call a NetworkDriver.Leave '{"NetworkID": "n1", "EndpointID": "e1"}'
	refused_to one
	[[ $(driver_call a NetworkDriver.DeleteEndpoint '{"NetworkID": "n1", "EndpointID": "e1"}') == '{}' && $(release) == '{}' ]]
	heddle a attach --network web --ip 10.20.0.9 one
	# dockerd retries a call whose response was lost.
	[[ $(release) == '{}' ]]
	refused_to two
	heddle a detach one
	# Only Docker's entry is removed, since other hosts have the network, too.
	[[ $(driver_call a NetworkDriver.DeleteNetwork '{"NetworkID": "n1"}') == '{}' ]]
	heddle a network inspect web

	host_background a "${HEDDLE%/*}/docker-plugin/rootfs/relay" /run/relay.sock /run/heddle/docker.sock
	disown
	wait_for swarm_answers
	[[ $(swarm NetworkDriver.GetCapabilities '{}' | jq -r .ConnectivityScope) == global ]]
	[[ $(driver_call a NetworkDriver.GetCapabilities '{}' | jq -r .ConnectivityScope) == local ]]
	[[ $(swarm NetworkDriver.CreateNetwork '{"NetworkID": "s0"}' | jq -r .Err) == *"needs --config-from heddle-NAME"* ]]
	[[ $(swarm NetworkDriver.CreateNetwork '{"NetworkID": "s1", "Options": {"com.docker.network.generic": {"network": "web"}}}') == '{}' ]]
}

# ---- one dockerd -------------------------------------------------------------------

@test "dockerd: single-host networks work" {
	need_dockerd
	host_start a
	docker_host a

	network_new a lows --ipam-driver heddle --subnet 192.168.1.0/24 --ip-range 192.168.1.128/25
	run_on a c1 lows -p 8080:80
	run_on a c2 lows --ip 192.168.1.200 --link c1:alias
	[[ $(docker_ip a c1 lows) =~ ^192\.168\.1\.1[2-9][0-9]$ ]]
	[[ $(docker_ip a c2 lows) == 192.168.1.200 ]]
	docker_pings a c1 c2
	docker_pings a c2 alias
	[[ $(docker a ps --filter name=c1 --format '{{.Ports}}') == *'0.0.0.0:8080->80/tcp'* ]]
	[[ $(docker a port c1) == '80/tcp -> 0.0.0.0:8080'* ]]
	# Without ports there is no second interface.
	[[ $(docker a exec c2 ip -4 -o address show | grep -c 'inet ') == 2 ]] # lo, lows
	[[ $(docker a exec c2 ip route) == *"default via 192.168.1.1 "* ]]
	docker_refused a 'Address already in use: 192.168.1.200' run --rm --network lows --ip 192.168.1.200 bb true

	network_new a any
	[[ $(subnet_of a any) == *.0/* ]]
	docker a network connect any c1
	[[ $(docker a exec c1 ip -4 -o address show | grep -c 'inet ') == 4 ]] # lo, lows, any, docker_gwbridge
	docker a network disconnect any c1
	[[ $(docker a exec c1 ip -4 -o address show | grep -c 'inet ') == 3 ]]

	network_new a six --ipv6 --subnet fd00:1::/64 --subnet 10.9.0.0/24 -o mtu=1400
	run_on a c6 six
	run_on a c7 six
	docker_pings a c6 "$(docker_ip a c7 six GlobalIPv6Address)"
	[[ $(docker a exec c6 cat /sys/class/net/eth0/mtu) == 1400 ]]

	network_new a shut --internal
	run_on a c8 shut
	run_on a c9 shut
	docker_pings a c8 c9
	[[ $(docker a exec c8 ip route) != *default* ]]

	docker_refused a 'Pool overlaps' network create -d heddle --ipam-driver heddle --subnet 192.168.1.0/25 bad
	docker_refused a 'Pool overlaps' network create -d heddle --ipam-driver heddle --subnet 192.168.1.0/24 bad
	docker_refused a 'unknown option nope' network create -d heddle --ipam-driver heddle -o nope=1 bad
	docker_refused a 'failed to parse mtu value: big' network create -d heddle --ipam-driver heddle -o mtu=big bad
	docker_refused a 'network warp not found' network create -d heddle -o network=warp bad

	docker a rm --force c1 c2 c6 c7 c8 c9 >/dev/null
	docker a network rm lows any six shut >/dev/null
	nothing_is_left a
	# Their subnets are free again.
	network_new a lows --subnet 192.168.1.0/24
	docker a network rm lows >/dev/null
}

@test "dockerd: ports are published through heddle's own maps" {
	need_dockerd
	local port
	host_start a
	docker_host a
	network_new a maps -o ports=heddle
	docker a run --detach --name web --network maps -p 8081:80 bb httpd -f -p 80 >/dev/null
	# The server has no content, so it returns 404.
	answers() { [[ $(on_host a curl -s -m 10 -o /dev/null -w '%{http_code}' "http://$1:8081/") == 404 ]]; }
	no_answer() { ! answers "$1"; }
	wait_for answers 127.0.0.1
	wait_for answers "$(host_ip a)"
	[[ $(docker a exec web ip route) == *"default via $(docker_ip a web maps Gateway) "* ]]
	docker a rm --force web >/dev/null
	no_answer 127.0.0.1
	# Both families work, and each container gets one port of a range.
	network_new a six --ipv6 --subnet fd00:1::/64 --subnet 10.9.0.0/24 -o ports=heddle
	docker a run --detach --name six1 --network six -p 8090-8091:80 bb httpd -f -p 80 >/dev/null
	docker a run --detach --name six2 --network six -p 8090-8091:80 bb httpd -f -p 80 >/dev/null
	answers_at() { [[ $(on_host a curl -s -m 10 -o /dev/null -w '%{http_code}' "http://$1/") == 404 ]]; }
	for port in 8090 8091; do
		wait_for answers_at "$(host_ip a):$port"
		wait_for answers_at "[$(host_ip6 a)]:$port"
	done
	# Networks do not reach each other.
	run_on a apart maps
	run docker a exec apart ping -q -c 1 -W 1 "$(docker_ip a six1 six)"
	[[ $status -ne 0 ]]
	docker_pings a six2 "$(docker_ip a six1 six)"
	# A container on Docker's own bridge reaches only their published ports.
	run_on a beside bridge
	run docker a exec beside ping -q -c 1 -W 1 "$(docker_ip a six1 six)"
	[[ $status -ne 0 ]]
	run in_docker a beside curl -s -m 1 "http://$(docker_ip a six1 six)/"
	[[ $status -ne 0 ]]
	in_docker a beside curl -s -m 60 "http://$(host_ip a):8090/"
	docker a rm --force apart beside six1 six2 >/dev/null
	docker a network rm maps six >/dev/null
	nothing_is_left a
}

# bats test_tags=slow
@test "dockerd: doctor names flushed rules of Docker, and its fix brings them and all containers back" {
	need_dockerd
	host_start a
	docker_host a
	network_new a lows
	run_on a c1 lows -p 8080:80 # reserved on docker_gwbridge
	run_on a c2 lows --restart always
	flushed() { on_host a "$HEDDLE" doctor --json | jq -er '.[] | select(.check == "docker-rules").fix'; }
	run flushed
	[[ $status -ne 0 ]]
	on_host a nft flush ruleset
	flushed
	systemctl() { [[ "$*" == 'restart docker' ]] && dockerd_stop a && dockerd_start a; }
	eval "$(flushed | sed 's/docker ps/docker a ps/; s/docker start/docker a start/')"
	run flushed
	[[ $status -ne 0 ]]
	docker_pings a c1 "$(docker_ip a c2 lows)"
	docker_pings a c1 "$(host_ip a)"
	run_on a c3 lows -p 8081:80
	docker a rm --force c3 >/dev/null
	docker a rm --force c1 c2 >/dev/null
}

@test "dockerd restarts with and without live-restore" {
	need_dockerd
	host_start a
	docker_host a --live-restore
	network_new a lows --subnet 192.168.1.0/24
	run_on a c1 lows --ip 192.168.1.10 --restart always
	run_on a c2 lows
	dockerd_kill a
	dockerd_start a --live-restore
	docker_pings a c2 192.168.1.10
	docker_refused a 'Address already in use' run --rm --network lows --ip 192.168.1.10 bb true
	run_on a c3 lows
	docker_pings a c3 "$(docker_ip a c2 lows)"
	# Without live-restore the containers stop with it.
	dockerd_stop a
	dockerd_start a
	docker a start c2 c3 >/dev/null
	docker a restart --time 0 c1 >/dev/null
	docker_pings a c2 192.168.1.10
	docker a rm --force c1 c2 c3 >/dev/null
	docker a network rm lows >/dev/null
	nothing_is_left a
}

both_run() { [[ $(docker "$1" ps --format '{{.Names}}' | sort | xargs) == "c1 c2" ]]; }

# bats test_tags=slow
@test "dockerd: containers with restart=always return after a reboot" {
	need_dockerd
	cluster_start a b
	docker_host a
	on_host a "$HEDDLE" network create --scope swarm --subnet 10.20.0.0/24 web >/dev/null
	wait_for docker_has a web
	network_new a lows --subnet 192.168.1.0/24 -o ports=heddle
	run_on a c1 lows --restart always --publish 8080:80
	run_on a c2 web --restart always
	run_on a c3 lows
	docker_power_cut a
	host_off a
	host_on a
	docker_prepare a
	dockerd_start a
	wait_for both_run a
	docker a start c3 >/dev/null
	docker_pings a c3 "$(docker_ip a c1 lows)"
	docker a exec c1 httpd -p 80
	serves() { [[ $(on_host b curl -s -m 5 -o /dev/null -w '%{http_code}' "http://$1/") == 404 ]]; }
	wait_for serves "$(host_ip a):8080"
	on_host b ip netns add away
	on_host b env CNI_PATH="$PLUGINS" "$HEDDLE" attach --network web away >/dev/null
	wait_for docker_pings a c2 "$(on_host b ip netns exec away ip -j -4 address show dev eth0 | jq -r '.[0].addr_info[0].local')"
	docker a rm --force c1 c2 c3 >/dev/null
	docker a network rm lows web >/dev/null
}

# bats test_tags=slow
@test "dockerd: after a total power failure, containers start once the other hosts are back" {
	need_dockerd
	cluster_start a b
	docker_host a
	on_host a "$HEDDLE" network create --scope swarm --subnet 10.20.0.0/24 web >/dev/null
	wait_for docker_has a web
	run_on a c1 web --restart always
	run_on a c2 web --restart always --ip 10.20.0.77
	docker_power_cut a
	host_off a
	host_off b
	host_on a
	docker_prepare a
	# dockerd serves requests only after it has tried to start the containers.
	dockerd_run a
	asks_for_addresses() { (($(netd_log a | grep -c 'an address waits for other members') > 0)); }
	wait_for asks_for_addresses
	host_on b
	wait_for 60 dockerd_answers a
	wait_for both_run a
	docker_pings a c1 10.20.0.77
	docker a rm --force c1 c2 >/dev/null
	docker a network rm web >/dev/null
}

# with_docker HOST COMMAND…: run COMMAND with heddle and the machine's docker client
with_docker() { on_host "$1" env DOCKER_HOST=unix:///run/docker.sock PATH="/usr/bin:$PATH" "$HEDDLE" "${@:2}"; }


# bats test_tags=slow
@test "five running containers survive a netd kill" {
	need_dockerd
	local i pids=() ip begin
	host_start a
	docker_host a
	network_new a lows --subnet 192.168.1.0/24
	for i in 1 2 3 4 5; do
		run_on a "c$i" lows
	done
	ip=$(docker_ip a c1 lows)
	for i in 2 3 4 5; do
		docker a exec "c$i" ping -q -c 40 -i 0.1 "$ip" >"$BATS_TEST_TMPDIR/ping-$i" &
		pids+=($!)
	done
	netd_kill a
	netd_start a
	wait "${pids[@]}"
	for i in 2 3 4 5; do
		grep -q ' 0% packet loss' "$BATS_TEST_TMPDIR/ping-$i"
	done
	begin=$EPOCHREALTIME
	docker a stop --time 0 c1 >/dev/null
	echo "# docker stop after netd was back: $(awk "BEGIN { print $EPOCHREALTIME - $begin }") s" >&3
	docker a start c1 >/dev/null
	docker_pings a c2 "$(docker_ip a c1 lows)"
	docker a rm --force c1 c2 c3 c4 c5 >/dev/null
	docker a network rm lows >/dev/null
	nothing_is_left a
}

# asks HOST PID <<<"NAME TYPE [OPTION…]: ANSWER": see dns.py
asks() {
	local line pid=$2
	while read -r line; do
		echo "$pid/ns/net $line"
	done | on_host "$1" "$PY_DIR/dns.py" ask /proc/
}

docker_pid() { docker "$1" inspect -f '{{.State.Pid}}' "$2"; }

# ---- several hosts -------------------------------------------------------------------

on_its_own() { on_host "$1" "$HEDDLE" network inspect web --format '{{len .Containers}}'; }
has_containers() { [[ $(on_its_own "$1") == "$2" ]]; }

# bats test_tags=slow
@test "two dockerds and a Podman share a network, and reach each other" {
	need_dockerd
	need_podman
	local to host
	declare -A ip
	cluster_start a b c
	docker_host a
	docker_host b
	docker_prepare c
	podman_prepare c
	busybox_import podman c import --quiet
	on_host a "$HEDDLE" network create --scope swarm --subnet 10.20.0.0/24 --ip-range 10.20.0.128/25 web >/dev/null
	for host in a b; do wait_for docker_has "$host" web; done
	[[ $(with_docker b docker-join web) == "docker network inspect --format {{.Id}} web" ]]
	run_on a ca web -p 8080:80
	run_on b cb web
	run_on b cd web --ip 10.20.0.77
	podman c run --quiet --detach --name cc --network web bb >/dev/null
	ip=([a]=$(docker_ip a ca web) [b]=$(docker_ip b cb web) [d]=10.20.0.77
		[c]=$(podman c inspect -f '{{.NetworkSettings.Networks.web.IPAddress}}' cc))
	for to in "${!ip[@]}"; do
		wait_for docker_pings a ca "${ip[$to]}"
		wait_for docker_pings b cb "${ip[$to]}"
		wait_for podman c exec cc ping -q -c 1 -W 10 "${ip[$to]}" >/dev/null
	done
	[[ $(printf '%s\n' "${ip[@]}" | sort -u | wc -l) == 4 ]]
	docker_refused a "Address already in use: ${ip[b]}" run --rm --network web --ip "${ip[b]}" bb true
	# A restart on one host, of the container and of netd.
	docker b restart --time 0 cd >/dev/null
	netd_kill b
	netd_start b
	wait_for docker_pings a ca 10.20.0.77
	wait_for docker_pings b cd "${ip[c]}"

	docker a rm --force ca >/dev/null
	docker b rm --force cb cd >/dev/null
	podman c rm --force --time 0 cc >/dev/null
	docker a network rm web >/dev/null
	docker b network rm web >/dev/null
	for host in a b c; do
		wait_for has_containers "$host" 0
		wait_for has_no_elements_of_containers "$host"
	done
	on_host a "$HEDDLE" network rm web >/dev/null
	for host in a b c; do
		nothing_is_left "$host"
	done
}

has_no_elements_of_containers() { ! our_elements "$1" | grep -q 'eth0\|docker'; }

@test "Docker can create a cluster network" {
	need_dockerd
	local name subnet ip host
	cluster_start a b
	docker_host a
	docker_host b
	network_new a first --ipam-driver heddle -o scope=swarm -o network=web
	network_new a second -o scope=swarm -o encrypted
	subnet=$(docker a network inspect -f '{{(index .IPAM.Config 0).Subnet}}' first)
	name=docker-$(docker a network inspect -f '{{.ID}}' second | head -c 12)
	[[ $(on_host a "$HEDDLE" network inspect "$name" --format '{{.Options.encrypted}}') == true ]]
	wait_for docker_has b web
	[[ $(docker b network inspect -f '{{(index .IPAM.Config 0).Subnet}}' web) == "$subnet" ]]
	run_on a ca first
	run_on b cb web
	ip=$(docker_ip a ca first)
	[[ $ip != "$(docker_ip b cb web)" ]]
	wait_for docker_pings b cb "$ip"
	docker_refused b "Address already in use: $ip" run --rm --network web --ip "$ip" bb true

	# Other hosts stay within an --ip-range with heddle's IPAM, and within the upper half with Docker's.
	network_new a ranged --ipam-driver heddle -o scope=swarm -o network=ranged --subnet 10.30.0.0/24 --ip-range 10.30.0.64/26
	docker a network create -d heddle -o scope=swarm -o network=halved --subnet 10.31.0.0/24 --ip-range 10.31.0.64/26 halved
	wait_for docker_has b ranged
	wait_for docker_has b halved
	for host in a b; do
		docker "$host" network connect ranged "c$host"
		docker "$host" network connect halved "c$host"
		ip=$(docker_ip "$host" "c$host" ranged)
		((${ip##*.} / 64 == 1))
	done
	ip=$(docker_ip b cb halved)
	((${ip##*.} >= 128))
	[[ $(docker_ip a ca halved) == 10.31.0.6[45] ]]
	wait_for docker_pings a ca "$ip"

	docker a rm --force ca >/dev/null
	docker b rm --force cb >/dev/null
	docker a network rm first second ranged halved >/dev/null
	docker b network rm web >/dev/null
	on_host a "$HEDDLE" network rm web "$name" ranged halved >/dev/null
	for host in a b; do
		nothing_is_left "$host"
	done
}

# bats test_tags=slow
@test "Docker containers on two hosts resolve each other and heddle attach containers" {
	need_dockerd
	local host ip
	cluster_start a b
	for host in a b; do
		on_host "$host" sh -c "echo nameserver $(host_ip "$host") >/run/resolv && mount --bind /run/resolv /etc/resolv.conf"
		host_background "$host" "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/dns-$host" "$(host_ip "$host")=7" >/dev/null 2>&1
		disown
		docker_host "$host"
	done
	heddle a network create --driver overlay --dns --subnet 10.20.0.0/24 web >/dev/null
	network_everywhere web a b
	for host in a b; do wait_for docker_has "$host" web; done
	run_on b db web --network-alias store
	# The first container's first process resolves it.
	docker a run --rm --network web bb ping -q -c 1 -W 10 db
	run_on a app web
	container_new b plain
	heddle b attach --network web plain
	ip=$(docker_ip b db web)
	asks a "$(docker_pid a app)" <<-END
		db A soon: NOERROR $ip
		store A: NOERROR $ip
		$(docker b inspect -f '{{.Id}}' db | head -c 12) A: NOERROR $ip
		plain A soon: NOERROR $(container_address b plain 4)
	END
	docker_pings a app db
	docker_pings a app plain
	docker_pings b db app
	# Each host knows the containers by Docker's IDs and names.
	heddle a service create --network web store
	has_task() { [[ $(heddle "$1" service ps --no-trunc --format '{{.ID}} {{.Name}}' store) == "$(docker b inspect -f '{{.Id}}' db) db" ]]; }
	for host in a b; do
		wait_for has_task "$host"
		# shellcheck disable=SC2016 # a jq program
		heddle "$host" network inspect web |
			jq_true --arg id "$(docker a inspect -f '{{.Id}}' app)" '.[0].Containers | length == 3 and .[$id].Name == "app"'
	done
	heddle a service rm store
	# The host's server answers for all others.
	[[ $(docker a exec app ping -c 1 -W 1 heddle.example) == *"(192.0.2.7)"* ]]
	# Also in a second network, and after leaving the first.
	heddle a network create --driver overlay --dns --subnet 10.21.0.0/24 back >/dev/null
	network_everywhere back a b
	wait_for docker_has a back
	heddle b attach --network back plain >/dev/null
	docker a network connect back app
	docker a network disconnect web app
	docker_pings a app plain
	docker a network connect web app
	docker a network create plain >/dev/null
	docker a network connect plain app
	docker a network disconnect back app
	docker_pings a app db
	docker a network disconnect web app
	asks_host() { [[ $(docker a exec app ping -c 1 -W 1 db) == *"(192.0.2.7)"* ]]; }
	wait_for asks_host
	docker a network connect web app
	docker b rename db new
	# Other names are forwarded to the host's server.
	asks a "$(docker_pid a app)" <<-END
		new A soon: NOERROR $ip
		db A soon: NOERROR 192.0.2.7
	END
	docker b rm --force new >/dev/null
	asks a "$(docker_pid a app)" <<<"new A soon: NOERROR 192.0.2.7"
	[[ ! -s $BATS_TEST_TMPDIR/driver-a.log && ! -s $BATS_TEST_TMPDIR/driver-b.log ]]
}
