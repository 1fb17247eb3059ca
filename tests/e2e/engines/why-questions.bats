#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle why, for faults from public questions about Compose and Podman.  A real request confirms each fault before heddle
# diagnoses it.  See why-host.bash for the topology and for how to add a fault.
#
# covers: host/why/{causes,compose-fix,container-state,dns,probe-result,subnet-overlap}.*

# shellcheck disable=SC2154,SC2016 # the libraries set what they say; programs for other shells

load ../../lib/cluster
load ../../lib/engine
load why-host

setup() {
	need_dockerd
	need_podman5
	need_compose
	hosts_setup
	host_start a b
	engines_up
	stack_up
}
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

# fails FROM HOST:PORT [PATH]: a real request gets no complete answer.  FROM is as for `works`.
fails() {
	local enter
	case $1 in
	host) enter=(on_host a) ;;
	outside) enter=(on_host b) ;;
	*) enter=(nsenter --target "$(pid_of "$1")" --net --mount --root --wd --) ;;
	esac
	"${enter[@]}" /bin/busybox true
	! "${enter[@]}" /bin/busybox timeout 3 /bin/busybox wget -q -O /dev/null "http://$2/${3:-hosts}" 2>/dev/null || fail "$1 reaches $2"
}

# project NAME NETWORK 'SERVICE: {…}'…: a Compose project.  NETWORK is the definition of its default network; *web is a web server.
project() {
	local name command
	printf '%s\n' 'x-web: &web {image: bb, stop_signal: SIGKILL, command: httpd -f -p 80 -h /etc}' "networks: {default: $2}" services: \
		>"$BATS_TEST_TMPDIR/$1.yaml"
	printf '  %s\n' "${@:3}" >>"$BATS_TEST_TMPDIR/$1.yaml"
	undo "'$COMPOSE_BIN' --progress quiet -p $1 -f '$BATS_TEST_TMPDIR/$1.yaml' down"
	compose a "$1" up --detach
	while read -r name command; do
		[[ ! $command =~ ^\"httpd\ -f\ -p\ ([^ ]*:)?([0-9]+) ]] || wait_for_program "$name" "${BASH_REMATCH[2]}"
	done < <(docker a ps --no-trunc --filter "label=com.docker.compose.project=$1" --format '{{.Names}} {{.Command}}')
}
FRONT='{name: front, external: true}'

in_network_of() { nsenter --target "$(pid_of "$1")" --net "${@:2}"; }

# ---- the host ------------------------------------------------------------------------------

# Like a VPN or PPPoE link that sends no ICMP.
fault_path_mtu() {
	head -c 100000 /dev/zero >"$BATS_TEST_TMPDIR/large"
	on_host b busybox httpd -p 81 -h "$BATS_TEST_TMPDIR" 3>&- 4>&-
	undo "nsenter --target ${HOST_PIDS[b]} --net nft delete table inet narrow"
	on_host b nft 'table inet narrow { chain in { type filter hook input priority 0; meta length > 1400 drop; };
		chain out { type filter hook output priority 0; meta length > 1400 drop; }; }'
	fails shop-proxy-1 "$ROUTER:81" large
	says 1 "proxy $ROUTER:80" 'packets of more than 1400 bytes are lost on the way'
}

fault_distribution_forward_policy() {
	undo 'nft delete table inet filter'
	sh_a "nft 'table inet filter { chain forward { type filter hook forward priority 0; policy drop; }; }'"
	fails mon "$ROUTER:80"
	says 1 "mon $ROUTER:80" 'the default policy of a chain drops the packet: table inet filter, chain forward'
	run_fix
	works mon "$ROUTER:80"
}

fault_zone_rejects() {
	undo 'nft delete table inet firewalld'
	sh_a "nft 'table inet firewalld { chain filter_FORWARD { type filter hook forward priority 10; ct state established,related accept;
		reject with icmpx admin-prohibited; }; }'"
	fails outside "$HOST:9090"
	says 1 ':9090' 'firewalld rejects the packet'
}

fault_forwarding_off() {
	undo 'sysctl -qw net.ipv4.ip_forward=1'
	sh_a 'sysctl -qw net.ipv4.ip_forward=0'
	fails shop-proxy-1 "$ROUTER:80"
	says 1 "proxy $ROUTER:80" 'net.ipv4.ip_forward is 0'
	run_fix
	works shop-proxy-1 "$ROUTER:80"
}

fault_legacy_iptables() {
	undo 'iptables-legacy -P FORWARD ACCEPT; iptables-legacy -F FORWARD'
	sh_a 'iptables-legacy -P FORWARD DROP'
	fails mon "$ROUTER:80"
	says 1 "mon $ROUTER:80" 'iptables-legacy, whose rules nft does not show, drops the packet: FORWARD (default policy)'
	run_fix
	works mon "$ROUTER:80"
}

fault_bridge_down() {
	local bridge
	bridge=$(on_host a ip -json route get 10.7.1.2 | jq -r '.[0].dev')
	undo "ip link set $bridge up; heddle repair"
	sh_a "ip link set $bridge down"
	fails mon "$(docker_ip a shop-proxy-1 front):80"
	says 1 'mon proxy:80' 'is down'
	run_fix
	works mon proxy:80
}

fault_host_vpn_route() {
	undo 'ip rule delete priority 1; ip rule delete priority 100; ip rule delete priority 99; ip link delete vpn0'
	sh_a 'ip tuntap add vpn0 mode tun; ip link set vpn0 up; ip address add 10.200.0.2/32 dev vpn0; ip route add default dev vpn0 table 200
		ip rule add priority 99 iif lo lookup main; ip rule add priority 100 from 10.7.0.0/16 lookup 200'
	fails mon "$ROUTER:80"
	says 1 "mon $ROUTER:80" 'a routing rule (ip rule) sends packets of mon out by vpn0, where they get no reply; this host itself reaches'
	run_fix
	works mon "$ROUTER:80"
}

fault_host_program_on_loopback() {
	serve_http a 127.0.0.1:7001
	fails shop-proxy-1 10.7.1.1:7001
	says 1 'proxy 10.7.1.1:7001' 'this host refuses: its program on port 7001 listens on 127.0.0.1 only'
}

# ---- networks and addresses ------------------------------------------------------------------

fault_subnet_hides_machine() {
	on_host b ip address add 192.168.50.20/32 dev lo
	works shop-proxy-1 192.168.50.20:80
	project office '{driver: heddle, ipam: {config: [{subnet: 192.168.50.0/24}]}}' 'backup: *web'
	fails office-backup-1 192.168.50.20:80
	says 1 'backup 192.168.50.20:80' 'it is in the subnet 192.168.50.0/24 of the network office_default'
}

fault_macvlan_from_host() {
	project home "{driver: macvlan, driver_opts: {parent: eth0}, ipam: {config: [{subnet: 10.99.0.0/24, gateway: $ROUTER}]}}" \
		'pihole: {<<: *web, networks: {default: {ipv4_address: 10.99.0.60}}}'
	fails host 10.99.0.60:80
	says 1 'host 10.99.0.60:80' 'home-pihole-1 is on a macvlan of eth0'
}

fault_two_projects() {
	project blog '{driver: heddle}' 'ghost: *web'
	project wiki '{driver: heddle}' 'pages: *web'
	fails blog-ghost-1 pages:80
	says 1 'ghost pages:80' 'pages is on the network wiki_default only, and blog-ghost-1 is not'
	[[ $fix == 'Add wiki_default to networks of the service ghost in compose.yaml, next to default; '*'external: true'* ]]
	run_compose_fix blog 's/^networks: {/&wiki_default: {external: true}, /; s/ghost: .*/ghost: {<<: *web, networks: [default, wiki_default]}/'
	works blog-ghost-1 pages:80
}

fault_old_address() {
	start podman moved --network front --ip 10.7.1.200
	sh_a 'podman rm --force moved; podman run --detach --stop-signal KILL --name moved --network front bb httpd -f -p 80 -h /etc' >/dev/null
	fails shop-proxy-1 10.7.1.200:80
	says 1 'proxy 10.7.1.200:80' 'no container has 10.7.1.200'
}

fault_no_default_route() {
	start podman lost --network front
	in_network_of lost ip route delete default
	fails lost "$ROUTER:80"
	says 1 "lost $ROUTER:80" 'lost has no default route'
	run_fix
	works lost "$ROUTER:80"
}

fault_firewall_in_target() {
	start podman guarded --network front
	in_network_of guarded iptables -P INPUT DROP
	fails shop-proxy-1 guarded:80
	says 1 'proxy guarded:80' 'the firewall inside guarded drops the packet: chain INPUT'
	run_fix
	works shop-proxy-1 guarded:80
}

behind_vpn() { project media "$FRONT" 'vpn: {<<: *web, command: sleep 1000}' 'torrent: {<<: *web, network_mode: "service:vpn"}'; }

fault_vpn_kill_switch() {
	behind_vpn
	in_network_of media-vpn-1 sh -ec 'iptables -A OUTPUT -o lo -j ACCEPT; iptables -A OUTPUT -o tun0 -j ACCEPT; iptables -P OUTPUT DROP'
	fails media-torrent-1 "$ROUTER:80"
	says 1 "torrent $ROUTER:80" 'the firewall inside media-vpn-1 drops the packet: chain OUTPUT'
	run_fix
	works media-torrent-1 "$ROUTER:80"
}

# ---- names ---------------------------------------------------------------------------------

fault_name_behind_vpn() {
	behind_vpn
	fails shop-proxy-1 torrent:80
	says 1 'proxy torrent:80' 'media-torrent-1 uses the network namespace of media-vpn-1'
}

fault_loopback_name_server() {
	start podman stub --network front --volume /etc/resolv.conf:/etc/resolv.conf:ro
	fails stub www.example.com:80
	says 1 'stub www.example.com:80' 'resolv.conf of stub lists 127.0.0.53, which is stub itself'
}

fault_unreachable_name_server() {
	project mail "$FRONT" 'relay: {<<: *web, dns: 10.99.0.77}'
	fails mail-relay-1 www.example.com:80
	says 1 'relay www.example.com:80' 'was started with --dns 10.99.0.77, and when queried for www.example.com, that server does not answer'
}

fault_podman_default_network() {
	start podman one
	start podman two
	fails one two:80
	says 1 'one two:80' 'on which names of containers do not resolve'
}

fault_stale_extra_hosts() {
	project jobs "$FRONT" 'cron: {<<: *web, extra_hosts: ["app:10.7.1.201"]}'
	fails jobs-cron-1 app:80
	says 1 'cron app:80' 'has an old address of app, 10.7.1.201: the current one is 10.7.1.'
}

fault_host_hosts_file() {
	undo 'umount /etc/hosts'
	sh_a "{ cat /etc/hosts; echo $ROUTER nas.lan; } >/run/hosts; mount --bind /run/hosts /etc/hosts"
	fails shop-proxy-1 nas.lan:80
	says 1 'proxy nas.lan:80' 'nas.lan is defined only in /etc/hosts of this host'
	[[ $fix == "Use $ROUTER, or add \"nas.lan:$ROUTER\" to extra_hosts of the service proxy in compose.yaml."* ]]
	run_compose_fix shop "s/^  proxy:/&\n    extra_hosts: [\"nas.lan:$ROUTER\"]/"
	works shop-proxy-1 nas.lan:80
}

fault_host_mode_client() {
	project metrics "$FRONT" 'agent: {<<: *web, command: sleep 1000, network_mode: host}'
	fails metrics-agent-1 app:80
	says 1 'agent app:80' 'where names of containers such as app do not resolve'
}

fault_own_hostname() {
	project copy "$FRONT" 'worker: {<<: *web, command: sleep 1000, hostname: app}'
	fails copy-worker-1 app:80
	says 1 'worker app:80' 'app resolves to copy-worker-1 itself'
}

# ---- programs and ports ----------------------------------------------------------------------

fault_expose_only() {
	project dash "$FRONT" 'grafana: {<<: *web, command: httpd -f -p 3000 -h /etc, expose: [3000]}'
	fails outside "$HOST:3000"
	says 1 ':3000' 'port 3000 is not published: dash-grafana-1 listens on that port'
	[[ $fix == 'Add "3000:3000" to ports of the service grafana in compose.yaml, which opens the port to other machines.'* ]]
	run_compose_fix dash 's/expose: \[3000\]/ports: ["3000:3000"]/'
	works outside "$HOST:3000"
}

fault_random_host_port() {
	project status "$FRONT" 'kuma: {<<: *web, command: httpd -f -p 3001 -h /etc, ports: ["3001"]}'
	fails outside "$HOST:3001"
	says 1 ':3001' 'port 3001 of status-kuma-1 is published as port'
}

fault_host_mode_ports() {
	project hub "$FRONT" 'assistant: {<<: *web, command: httpd -f -p 3002 -h /etc, network_mode: host, ports: ["8095:3002"]}'
	fails outside "$HOST:8095"
	says 1 ':8095' 'its -p 8095:3002 has no effect'
}

fault_udp_only() {
	start podman game --network front -p 8090:80/udp
	fails outside "$HOST:8090"
	says 1 ':8090' 'port 8090 is published for udp, not for tcp'
}

fault_not_listening_yet() {
	project early "$FRONT" "slow: {<<: *web, command: sh -c 'sleep 1000; httpd -f -p 80'}"
	fails shop-proxy-1 slow:80
	says 1 'proxy slow:80' 'no program of early-slow-1 listens on port 80'
}

has_restarted_twice() { (($(docker a inspect --format '{{.RestartCount}}' "$1") >= 2)); }

fault_crash_loop() {
	local address
	project loop "$FRONT" "crash: {<<: *web, command: sh -c 'exit 1', restart: always}" \
		"flaky: {<<: *web, command: sh -c 'echo no config; mkdir /1 || mkdir /2 || sleep 1000; exit 1', restart: always}"
	wait_for has_restarted_twice loop-crash-1
	fails shop-proxy-1 crash:80
	says 1 'proxy crash:80' 'keeps restarting' 'docker logs loop-crash-1'
	# The moment in which it runs.
	wait_for has_restarted_twice loop-flaky-1
	wait_for answers 1 'proxy flaky:80' 'loop-flaky-1 keeps restarting: its program has exited 2 times'
	[[ $(sh_a "$fix") == 'no config'* ]]
	address=$(docker a inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' loop-flaky-1)
	says 1 "proxy $address:80" 'loop-flaky-1 keeps restarting'
	# The client still has the MAC address of an earlier start.
	in_docker a shop-proxy-1 ip neigh replace "$address" lladdr 02:00:00:00:00:99 dev eth0
	says 1 'proxy flaky:80' 'loop-flaky-1 keeps restarting'
	in_docker a shop-proxy-1 ip neigh delete "$address" dev eth0
}

waits_for_restart() { [[ $(docker a inspect --format '{{.State.Status}} {{.RestartCount}}' "$1") == 'restarting '[7-9] ]]; }

# heddle why asks Docker, then Podman, and then resolves the name.  This Podman answers once Docker has started the container again.
# After seven exits Docker waits more than six seconds before each start.
fault_restart_during_question() {
	local dir=$BATS_TEST_TMPDIR/late
	mkdir "$dir"
	cat >"$dir/podman" <<-END
		#!/bin/sh
		[ "\$1" = ps ] || PATH=\${PATH#*:} exec podman "\$@"
		touch '$dir/asked'
		timeout 60 sh -c 'until [ -e "$dir/runs" ]; do sleep 0.1; done'
		PATH=\${PATH#*:} exec podman "\$@"
	END
	chmod +x "$dir/podman"
	project late "$FRONT" \
		"crash: {<<: *web, command: sh -c 'test -e /late/asked || exit 1; >/late/runs; sleep 1000', restart: always, volumes: ['$dir:/late']}"
	wait_for 60 waits_for_restart late-crash-1
	answer=$(sh_a "PATH='$dir':\$PATH heddle why proxy crash:80") || :
	echo "$answer"
	[[ -e $dir/runs && $answer == *'keeps restarting'*'docker logs late-crash-1' ]]
}

# A container that keeps restarting on another network has the name in the question, but the name does not resolve to it.
fault_restarting_namesake() {
	local dir=$BATS_TEST_TMPDIR/namesake
	project other '{name: back, external: true}' \
		"nas: {<<: *web, command: sh -c 'mkdir /1 || mkdir /2 || sleep 1000; exit 1', restart: always, networks: {default: {aliases: [fresh]}}}"
	wait_for has_restarted_twice other-nas-1
	fails shop-proxy-1 nas:7009
	says 1 'proxy nas:7009' 'no program of this host listens there'

	# This Podman starts the real target, after heddle why has asked Docker.
	mkdir "$dir"
	cat >"$dir/podman" <<-END
		#!/bin/sh
		[ "\$1" = ps ] || PATH=\${PATH#*:} exec podman "\$@"
		! mkdir '$dir/once' 2>/dev/null || docker run --detach --name fresh --network front bb sleep 1000 >/dev/null
		PATH=\${PATH#*:} exec podman "\$@"
	END
	chmod +x "$dir/podman"
	undo 'docker rm --force fresh'
	answer=$(sh_a "PATH='$dir':\$PATH heddle why proxy fresh:80") || :
	echo "$answer"
	[[ $answer == *'no program of 10.7.1.'*' listens'* ]]
}

fault_ipv6_only_listener() {
	project dev "$FRONT" "vite: {<<: *web, command: 'httpd -f -p [::1]:80 -h /etc', sysctls: [net.ipv6.conf.lo.disable_ipv6=0]}"
	fails shop-proxy-1 vite:80
	says 1 'proxy vite:80' 'its program on port 80 listens on ::1 only'
}

@test "questions about the host" {
	try_faults path_mtu distribution_forward_policy zone_rejects forwarding_off legacy_iptables host_program_on_loopback \
		host_vpn_route bridge_down
}

# bats test_tags=slow
@test "heddle why diagnoses common network and address problems" {
	try_faults subnet_hides_machine macvlan_from_host two_projects old_address no_default_route firewall_in_target vpn_kill_switch
}

# bats test_tags=slow
@test "heddle why diagnoses common DNS problems" {
	try_faults name_behind_vpn loopback_name_server unreachable_name_server podman_default_network stale_extra_hosts host_hosts_file \
		host_mode_client own_hostname
}

# bats test_tags=slow
@test "questions about programs and ports" {
	try_faults expose_only random_host_port host_mode_ports udp_only not_listening_yet crash_loop restart_during_question \
		restarting_namesake ipv6_only_listener
}
