#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle why, with Docker, Compose and Podman containers.  See why-host.bash for the topology and for how to add a fault.
#
# covers: host/why/{blame-rule,causes,compose-fix,container-inventory,container-state,dropping-rule,host-port,target-listeners}.*

# shellcheck disable=SC2154,SC2016 # the libraries set what they say; programs for other shells

load ../../lib/cluster
load ../../lib/engine
load why-host

setup() {
	need_dockerd
	need_podman5
	need_compose
	hosts_setup
}
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

# ---- names -----------------------------------------------------------------------------

UP='Then run `docker compose up -d`.'
EXTERNAL='if the file does not declare that network, do so with external: true'
JOIN_BACK="Add back to networks of the service proxy in compose.yaml, next to front; $EXTERNAL. $UP"

fault_other_network() {
	says 1 'shop-proxy-1 shop-db-1:5432' 'shop-db-1 is on the network back only, and shop-proxy-1 is not' "$JOIN_BACK"
}

fault_other_network_by_service() {
	says 1 'proxy db:5432' 'db is on the network back only, and shop-proxy-1 is not' "$JOIN_BACK"
	run_compose_fix shop 's/networks: \[front\]/networks: [front, back]/'
	works shop-proxy-1 db:5432
}

fault_podman_on_other_network() {
	says 1 "mon $(docker_ip a shop-db-1 back):5432" 'mon and shop-db-1 are on different networks' 'podman network connect back mon'
	says 1 'mon db:5432' 'db is on the network back only, and mon is not' 'podman network connect back mon'
	undo 'podman network disconnect back mon'
	run_fix
	works mon db:5432
}

fault_misspelled_alias() {
	says 1 'app postgers:5432' 'no container and no machine has the name postgers' 'Did you mean postgres?'
	says 1 'prxy app:80' 'No such container: prxy; did you mean proxy?'
}

fault_stopped() {
	undo 'docker start shop-db-1'
	sh_a 'docker stop shop-db-1' >/dev/null
	says 1 'db app:80' 'shop-db-1 is not running (exited)'
	says 1 'app db:5432' 'shop-db-1 is not running (exited)' 'docker start shop-db-1'
	run_fix
	works shop-app-1 db:5432
}

fault_alias_like_id() {
	local prefix
	prefix=$(docker a inspect -f '{{.Id}}' shop-proxy-1 | cut -c1-11)
	start docker twin --network front --network-alias "$prefix"
	says 0 "$prefix app:80" 'It connects: twin'
	says 0 "${prefix%?} app:80" 'It connects: shop-proxy-1'
}

fault_podman_stopped() {
	undo 'podman start mon'
	sh_a 'podman stop mon' >/dev/null
	says 1 'app mon:80' 'mon is not running (exited)' 'podman start mon'
	says 1 ':9090' 'port 9090 was published for mon, a container of podman that stopped' 'podman start mon'
	run_fix
	works outside "$HOST:9090"
}

fault_crashed() {
	undo 'docker rm crash'
	sh_a "docker run --name crash --network front bb sh -c 'echo no config; exit 3' >/dev/null || :"
	says 1 'app crash:80' 'crash is not running: its program has exited with status 3' 'docker logs crash'
	[[ $(sh_a "$fix") == 'no config' ]]
}

fault_forgotten_network() {
	start docker lost
	says 1 'app lost:80' 'lost is on the network bridge only' 'docker network connect front lost'
	says 1 'lost app:80' 'only, and lost is not' 'docker network connect front lost'
	run_fix
	works lost app:80
	works shop-app-1 lost:80
}

# start_service PROJECT SERVICE CONTAINER KEYS [NETWORKS]: a web server like that of `start`, from a Compose file with these entries
start_service() {
	undo "docker rm --force $3"
	cat >"$BATS_TEST_TMPDIR/$1.yaml" <<-END
		services: {$2: {image: bb, container_name: $3, command: httpd -f -p 80 -h /etc, $4}}
		networks: {${5:-}}
	END
	compose a "$1" up --detach
	wait_for_program "$3" 80
}

fault_service_on_engine_network() {
	undo 'docker network rm store_default'
	start_service store cache cache-1 'networks: [default]'
	says 1 'mon cache:80' 'cache is on the network store_default only'
	[[ $fix == 'Add front to networks of the service cache in compose.yaml'*'external: true'* ]]
	run_compose_fix store 's/\[default\]/[default, front]/; s/^networks: {/&front: {external: true}/'
	works mon cache:80
	start docker queue-1 --network store_default --network-alias queue
	says 1 'mon queue:80' 'queue is on the network store_default only' 'docker network connect --alias queue front queue-1'
	run_fix
	works mon queue:80
}

# Only the project batch owns the network; for the project guest, it is external.
fault_compose_network_without_ipv6() {
	undo 'docker network rm batch_default'
	start_service batch job own 'ports: ["8098:80"]' 'default: {driver: heddle, driver_opts: {relay: "off"}}'
	start_service guest job guest 'ports: ["8099:80"]' 'default: {name: batch_default, external: true}'
	says 1 '[::1]:8098' 'Set enable_ipv6: true for the network of the service job'
	says 1 '[::1]:8099' 'give the container a network with IPv6'
}

fault_default_bridge() {
	undo 'heddle network rm both'
	start docker one
	start docker two
	says 1 'one two:80' "one and two share only docker's network bridge, on which names of containers do not resolve"
	run_fix both
	works one two:80
}

fault_podman_default_network() {
	undo 'heddle network rm pair'
	start podman one
	start podman two
	says 1 'one two:80' "one and two share only podman's network podman, on which names of containers do not resolve"
	run_fix pair
	works one two:80
}

fault_network_modes() {
	undo 'docker rm --force native side'
	sh_a 'docker run --detach --name native --network host -p 7002:7001 bb httpd -f -p 7001 -h /etc 2>&1
		docker run --detach --name side --network container:shop-app-1 bb httpd -f -p 82 -h /etc' >/dev/null
	wait_for_program native 7001
	wait_for_program side 82
	says 1 'app native:7001' "native uses the host's network" 'Use host.docker.internal instead of native.'
	works shop-app-1 host.docker.internal:7001
	says 1 'native app:80' "native uses the host's network, where names of containers such as app do not resolve"
	says 1 ':7002' "native uses the host's network, so its -p 7002:7001 has no effect" 'Use port 7001.'
	says 1 'proxy side:82' 'side uses the network namespace of shop-app-1' 'Use app instead of side.'
	works side db:5432
	sh_a 'docker restart shop-app-1' >/dev/null
	wait_for_program shop-app-1 80
	says 1 'side db:5432' 'side uses a network namespace that shop-app-1 left' 'docker restart side'
	run_fix
	works side db:5432
}

fault_no_network() {
	start docker bare --network none
	says 1 'bare proxy:80' 'bare is on no network: it was started with --network none'
	run_fix
	works bare proxy:80
	sh_a 'docker network disconnect front bare'
	says 1 'bare proxy:80' 'bare is on no network' 'docker network connect front bare'
	run_fix
	works bare proxy:80
	sh_a 'docker network disconnect front bare'
	says 1 'proxy bare:80' 'bare is on no network' 'docker network connect front bare'
	run_fix
	works shop-proxy-1 bare:80
}

fault_container_settings() {
	start docker odd --network front --add-host app:10.7.1.99 --env "http_proxy=http://$ROUTER:3128"
	says 1 'odd app:80' '/etc/hosts of odd has an old address of app, 10.7.1.99'
	says 0 'odd proxy:80' 'odd has http_proxy set, and no_proxy does not list proxy'
	says 1 'odd proxy:80/udp' 'no program of shop-proxy-1 listens on port 80/udp, but one does on 80/tcp'
	start podman self --network back --hostname db
	says 1 'self db:5432' 'db resolves to self itself instead of shop-db-1, because of an entry in /etc/hosts of self'
}

fault_namesakes() {
	start docker twin --network front --network-alias proxy
	works shop-app-1 twin:80
	says 0 'app proxy:80' 'in turn, which belong to different Compose projects'
	sh_a 'docker pause twin' >/dev/null
	says 1 'app proxy:80' 'twin is paused' 'docker unpause twin'
	says 1 'app proxy:80' 'twin is paused' 'docker unpause twin'
	run_fix
	works shop-app-1 proxy:80
}

fault_internal_network() {
	says 1 "db $ROUTER:80" 'the network back is internal'
	says 1 'db www.example.com:80' 'the network back is internal' \
		"Add NETWORK to networks of the service db in compose.yaml, next to back; $EXTERNAL. $UP"
	run_compose_fix shop 's/networks: {back: /networks: {front: {}, back: /'
	works shop-db-1 www.example.com:80
}

# Both were bugs in heddle itself: the diagnosis must agree with a real request.
fault_two_networks() {
	sh_a 'docker restart shop-app-1' >/dev/null
	works shop-app-1 www.example.com:80
	works shop-app-1 mon:80
}

fault_docker_to_podman_internal() {
	start podman vault --network back
	works shop-db-1 vault:80
}

fault_host_name_server_dead() {
	on_host a sh -c 'kill "$(cat /run/name-server.pid)"'
	trap start_name_server EXIT
	says 1 'app www.example.com:80' "the host's name server 127.0.0.53 does not answer"
}

fault_no_name_server() {
	start podman mute --network front -v /dev/null:/etc/resolv.conf
	says 1 'mute app:80' 'resolv.conf of mute lists no name server'
}

fault_dns_option() {
	start docker own --network front --dns "$ROUTER"
	says 1 'own www.example.com:80' "own was started with --dns $ROUTER, and when queried for www.example.com, that server does not answer"
}

# ---- programs and ports ------------------------------------------------------------------

fault_wrong_port() { says 1 'app db:5433' 'no program of shop-db-1 listens on port 5433, but on 5432' 'Use db:5432, or start the program on port 5433.'; }
fault_listens_on_loopback() { says 1 'proxy app:81' 'shop-app-1 refuses: its program on port 81 listens on 127.0.0.1 only'; }
fault_host_port_between_containers() { says 1 'app mon:9090' '9090 is the host port that is published for mon' 'Use mon:80.'; }
fault_unpublished() { says 1 ':5432' 'port 5432 is not published: shop-db-1 listens on that port'; }

fault_localhost() {
	says 1 'app localhost:5432' 'localhost is shop-app-1 itself' 'Use shop-db-1:5432.'
	says 1 'app localhost:7000' 'localhost is shop-app-1 itself' 'Use host.docker.internal:7000.'
}

fault_swapped_ports() {
	says 1 ':80' 'is forwarded to port 8081 of shop-proxy-1, where no program listens; a program listens on port 80'
	says 1 ':8081' 'shop-proxy-1 has -p 80:8081' \
		"Use port 80, or write \"8081:80\" in ports of the service proxy in compose.yaml, which opens the port to other machines. $UP"
	says 1 'localhost:80' 'is forwarded to port 8081 of shop-proxy-1'
}

fault_published_on_loopback() {
	says 1 ':8082' 'port 8082 is published on 127.0.0.1 only, for shop-proxy-1' \
		"Write \"8082:80\" in ports of the service proxy in compose.yaml, which opens the port to other machines. $UP"
	run_compose_fix shop 's|127.0.0.1:8082:80|8082:80|'
	works outside "$HOST:8082"
}

fault_published_on_internal() {
	start docker hidden --network back -p 8083:80
	says 1 ':8083' 'port 8083 of hidden is not published: its network back is internal' 'docker network connect NETWORK hidden'
	run_fix front
	works outside "$HOST:8083"
	undo 'docker rm --force closed'
	sh_a 'docker run --detach --stop-signal KILL --name closed --network back bb' >/dev/null
	says 1 'closed www.example.com:80' 'the network back is internal' 'docker network connect NETWORK closed'
	run_fix front
	works closed www.example.com:80
}

fault_host_docker_internal() {
	says 1 'app host.docker.internal:7009' 'no program of this host listens there' 'Start the program on this host.'
	works shop-app-1 host.docker.internal:7000
}

fault_paused() {
	sh_a 'docker pause shop-db-1' >/dev/null
	undo 'docker unpause shop-db-1 2>/dev/null || :'
	says 1 'app db:5432' 'shop-db-1 is paused' 'docker unpause shop-db-1'
	run_fix
	works shop-app-1 db:5432
}

fault_port_53() {
	! start docker pihole --network front -p 53:53/udp 2>/dev/null || fail 'the port should be in use'
	says 1 ':53/udp' 'pihole could not start: python3 (process '
	[[ $answer == *'at 127.0.0.53:53) already uses port 53/udp of this host'* ]]
}

fault_port_of_other_container() {
	! start docker second --network front -p 8080:80 2>/dev/null || fail 'the port should be in use'
	says 0 ':8080' 'second could not start: the container shop-proxy-1 already uses port 8080/tcp of this host'
}

fault_accepts_and_closes() {
	undo 'docker rm --force rude'
	sh_a 'docker run --detach --name rude --network front bb /bin/busybox nc -ll -p 80 -e true' >/dev/null
	wait_for answers 0 'app rude:80' 'It connects'
	says 1 '--connect app rude:80' 'the program on port 80 of rude accepts the connection and closes it at once'
	says 0 '--connect app db:5432' 'It connects'
}

# ---- the host's rules and routes -----------------------------------------------------------

fault_docker_user() {
	undo 'iptables -F DOCKER-USER'
	sh_a "iptables -I DOCKER-USER -d $ROUTER -j DROP"
	says 1 "app $ROUTER:80" "an administrator's rule drops the packet: table ip filter, chain DOCKER-USER"
	run_fix
	works shop-app-1 "$ROUTER:80"
}

fault_blocklist() {
	undo 'nft delete table inet own'
	sh_a "nft 'table inet own { set banned { type ipv4_addr; elements = { $ROUTER, 10.99.0.3 }; }
		chain early { type filter hook prerouting priority -310; ip saddr @banned drop; }; }'"
	says 0 ':8080' 'The answer depends on the client' "Try the client's address: heddle why ADDRESS :8080"
	says 1 "$ROUTER :8080" 'table inet own, chain early: ip saddr @banned drop'
	run_fix
	says 0 "$ROUTER :8080" 'It connects'
	says 1 '10.99.0.3 :8080' 'ip saddr @banned drop'
}

fault_foreign_dnat() {
	undo 'nft delete table ip own'
	sh_a "nft 'table ip own { chain early { type nat hook prerouting priority -150; tcp dport 8080 dnat to $(docker_ip a shop-app-1 front):80; }; }'"
	says 1 ':8080' 'port 8080 is published for shop-proxy-1, but another DNAT rule comes first and sends its traffic to port 80 of shop-app-1'
	run_fix
	says 0 ':8080' 'a machine outside → shop-proxy-1'
}

fault_lan_with_same_subnet() {
	undo 'ip link delete lan1'
	sh_a 'ip link add lan1 up type veth peer name lan2; ip link set lan2 up; ip address add 10.7.1.200/24 dev lan1 metric 100'
	says 1 'host 10.7.1.77:22' 'the network front (10.7.1.1/24) overlaps the LAN of lan1 (10.7.1.200/24)'
	says 1 '10.7.1.200:7000' 'the network front (10.7.1.1/24) overlaps the LAN of lan1'
	[[ $answer == *'reach the clients on the LAN'* ]]
}

fault_macvlan_from_bridge() {
	undo 'heddle network rm lan; ip link delete heddle-shim 2>/dev/null || :'
	heddle a network create --driver macvlan --opt parent=eth0 --subnet 10.99.0.0/24 --gateway "$ROUTER" lan >/dev/null
	wait_for docker_has a lan
	start docker camera --network lan --ip 10.99.0.50 -p 8085:80
	says 1 ':8085' '-p has no effect for camera: its network lan is a macvlan'
	says 1 'app 10.99.0.50:80' 'camera is on a macvlan of eth0'
	run_fix
	works shop-app-1 10.99.0.50:80
}

fault_engine_networks_apart() {
	undo 'docker network rm own'
	sh_a 'docker network create own' >/dev/null
	start docker one
	start docker two --network own
	says 1 "one $(docker_ip a two own):80" 'one and two are on different networks, bridge and own' 'docker network connect own one'
	run_fix
	works one two:80
	in_docker a two ip route delete default
	says 1 "two $ROUTER:80" 'two has no default route' 'docker restart two'
	run_fix
	works two "$ROUTER:80"
}

fault_docker_policy_for_podman() {
	# With iptables, netavark accepts its packets in that chain itself.
	start 'NETAVARK_FW=nftables podman' plain
	undo 'iptables -P FORWARD ACCEPT'
	sh_a 'iptables -P FORWARD DROP'
	says 1 "plain $ROUTER:80" "Docker's policy \"drop\" of iptables' chain FORWARD drops the packet"
	run_fix
	works plain "$ROUTER:80"
}

# No engine lists a floating address.
fault_podman_isolates_floating_address() {
	sh_a 'podman network create --subnet 172.29.1.0/24 -o isolate=true left; podman network create --subnet 172.29.2.0/24 -o isolate=true right'
	start podman one --network left
	start podman two --network right
	nsenter --target "$(pid_of two)" --net ip address add 172.29.2.77/24 dev eth0
	says 1 'one 172.29.2.77:80' 'a rule of Podman drops the packet'
	[[ $fix == "Put the client on the server's network"* ]]
	sh_a 'podman network connect right one'
	works one 172.29.2.77:80
}

fault_unknown() {
	local pid
	pid=$(pid_of shop-db-1)
	undo "nsenter --target $pid --net ip rule delete priority 1"
	nsenter --target "$pid" --net ip rule add priority 1 ipproto tcp sport 5432 blackhole
	says 2 'app db:5432' 'cannot tell why: the packet reaches shop-db-1, and no reply was seen'
	[[ $fix == 'Ruled out: '*'the program (it listens on port 5432)'* ]]
}

# Docker's own rules are not restored, so faults that flush come last.
fault_flushed_rules() {
	sh_a 'nft flush ruleset'
	says 1 "app $ROUTER:80" 'are missing from nftables, so the tc filter' 'heddle repair'
	says 1 ':8080' 'the network front of shop-proxy-1 is incomplete' 'heddle repair'
	says 1 ':9090' 'the network front of mon is incomplete' 'heddle repair'
	run_fix
	works shop-app-1 "$ROUTER:80"
	works outside "$HOST:8080"
}

fault_podman_flushed_rules() {
	start podman plain -p 8084:80
	undo 'heddle repair'
	sh_a 'nft flush ruleset'
	says 1 "plain $ROUTER:80" 'no rule of Podman masquerades them' 'podman network reload plain'
	says 1 ':8084' 'port 8084 is published for plain, but no DNAT rule translates it' 'podman network reload plain'
	run_fix
	works outside "$HOST:8084"
	works plain "$ROUTER:80"
}

# ---- two hosts: Docker's near on a, and far (network wide) and safe (encrypted vault) on b ----------

cluster_up() {
	local network
	host_start a b
	# Not the default port, which `heddle why` could guess.
	netd_configure a 'wireguard-port = 51850'
	netd_configure b 'wireguard-port = 51850'
	cluster_found a
	cluster_join b a
	settle a b
	engines_up
	heddle a network create --scope swarm --subnet 10.30.0.0/24 wide >/dev/null
	heddle a network create --scope swarm --subnet 10.31.0.0/24 --opt encrypted vault >/dev/null
	for network in wide vault; do
		network_everywhere $network a b
		wait_for docker_has a $network
	done
	container_attach b far --network wide --ip 10.30.0.102
	container_attach b safe --network vault --ip 10.31.0.102
	serve_http b 80 far
	serve_http b 80 safe
	run_on a near wide
	docker a network connect vault near
	works near far:80
	works near safe:80
}

# on_b COMMAND: the same for undo
on_b() { echo "nsenter --target ${HOST_PIDS[b]} --mount --net $1"; }

fault_remote_on_other_network() {
	start docker lost
	says 1 'lost far:80' 'far is on the network wide only, and lost is not' 'docker network connect wide lost'
	run_fix
	works lost far:80
}

fault_unused_overlay_address() { says 1 'near 10.30.0.99:80' 'no container of the network wide has 10.30.0.99'; }

fault_wireguard_port() {
	undo 'iptables -F INPUT'
	sh_a 'iptables -A INPUT -p udp --dport 51850:51851 -j DROP'
	says 1 'near safe:80' "this host drops WireGuard's packets from b, UDP port 51850: chain INPUT of table filter"
	run_fix
	works near safe:80
}

fault_wireguard_port_there() {
	undo "$(on_b 'iptables -F INPUT')"
	on_host b iptables -A INPUT -p udp --dport 51850:51851 -j DROP
	says 1 'near safe:80' 'the WireGuard packets of the encrypted network vault do not reach that node' "On b: heddle why $HOST $ROUTER:51850/udp"
	ON=b says 1 "${fix#*why }" "an administrator's rule drops the packet: table ip filter, chain INPUT"
	sh_on b "$fix"
	works near safe:80
}

# A running netd restores the entry at once, so it is stopped before this fault.
fault_lost_fdb_entry() {
	local mac device
	mac=$(in_container b far ip -json link show eth0 | jq -r '.[0].address')
	device=$(on_host a bridge -json fdb show | jq -r --arg mac "$mac" '.[] | select(.mac == $mac and .dst).ifname')
	works near far:80
	on_host a bridge fdb delete "$mac" dev "$device" self
	says 1 'near far:80' 'this host has no FDB entry that sends 10.30.0.102 into the tunnel of the network wide'
}

fault_ufw_before_host_program() {
	start docker web --network local
	with_ufw a
	says 1 'web host.docker.internal:7000' 'ufw drops packets to port 7000 of this host'
	run_fix
	works web host.docker.internal:7000
}

fault_ufw_denies_outgoing() {
	with_ufw a
	on_host a ufw deny out "$NETD_PORT/tcp"
	says 1 "host $(host_ip b):$NETD_PORT" "ufw drops packets to port $NETD_PORT of $(host_ip b)"
	run_fix
	on_host a socat -u /dev/null "TCP:$(host_ip b):$NETD_PORT,connect-timeout=10"
}

fault_ufw_before_netd() {
	with_ufw a
	says 1 ":$NETD_PORT" "ufw drops packets to port $NETD_PORT of this host"
	run_fix
	on_host b socat -u /dev/null "TCP:$HOST:$NETD_PORT,connect-timeout=10"
}

fault_host_off() {
	says 1 'near 10.30.0.102:80' "the host of 10.30.0.102, b ($ROUTER), does not answer"
	wait_for 60 sees a b dead
	says 1 'near far:80' "the host of far, b ($ROUTER), does not answer"
	says 1 'near 10.30.0.102:80' "the host of 10.30.0.102, b ($ROUTER), does not answer"
}

# ---- the tests -----------------------------------------------------------------------------

one_host_up() {
	host_start a b
	engines_up
	stack_up
}

# bats test_tags=slow
@test "the most frequent faults of a Compose stack, and the engines' commands for them" {
	one_host_up
	try_faults other_network other_network_by_service podman_on_other_network misspelled_alias stopped forgotten_network \
		internal_network host_name_server_dead wrong_port listens_on_loopback host_port_between_containers unpublished localhost \
		swapped_ports published_on_loopback host_docker_internal paused port_53 docker_user blocklist foreign_dnat \
		lan_with_same_subnet alias_like_id compose_network_without_ipv6 unknown flushed_rules
}

# bats test_tags=slow
@test "further faults on one host" {
	one_host_up
	try_faults podman_stopped crashed service_on_engine_network default_bridge podman_default_network network_modes no_network \
		container_settings namesakes two_networks docker_to_podman_internal no_name_server dns_option published_on_internal port_of_other_container \
		accepts_and_closes macvlan_from_bridge engine_networks_apart docker_policy_for_podman podman_isolates_floating_address \
		podman_flushed_rules
}

@test "heddle why diagnoses faults with ufw" {
	command -v ufw >/dev/null || skip "no ufw: make deps-engines installs it"
	cluster_start a b
	engines_up
	heddle a network create local >/dev/null
	wait_for docker_has a local
	try_faults ufw_before_host_program ufw_before_netd ufw_denies_outgoing
}

# bats test_tags=slow
@test "faults between two hosts" {
	cluster_up
	try_faults remote_on_other_network unused_overlay_address wireguard_port wireguard_port_there
	netd_stop a
	try_faults lost_fdb_entry
	netd_start a
	works near far:80
	host_stop b
	try_faults host_off
}
