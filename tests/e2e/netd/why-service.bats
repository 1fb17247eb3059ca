#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle why on a service: the verdict is about the task that the load balancer picked for the probe.
#
# covers: host/why/{cluster-request,service-vip}.*

# shellcheck disable=SC2030,SC2031,SC2154 # bats runs each test in a subshell; the libraries set variables
load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

has_tasks() { [[ $(netd_ask "$1" service.inspect '{"name": "hello"}' | jq '.tasks | length') == "$2" ]]; }

# verdicts_name COUNT WHY-ARGUMENT…: every run connects, until the verdicts have named COUNT different servers
verdicts_name() {
	local seen='' verdict
	for _ in {1..80}; do
		verdict=$(heddle a why "${@:2}") || { echo "$verdict" >&2; return 1; }
		[[ $verdict != *"has no task"* ]] || { echo "$verdict" >&2; return 1; }
		seen+=$(sed -n '1s/.* → \(.*\) (.*/\1/p' <<<"$verdict")$'\n'
		(($(sort -u <<<"$seen" | grep -c .) < $1)) || return 0
	done
	fail "the verdicts name only $(sort -u <<<"$seen" | xargs)"
}

# task HOST NAME: it listens on port 80, TCP and UDP
task() {
	container_attach "$1" "$2" --network web --alias hello
	nsenter --target "${HOST_PIDS[$1]}" --mount --net -- ip netns exec "$2" setpriv --pdeathsig KILL \
		"$PY_DIR/tell.py" serve "$2" >/dev/null 2>&1 3>&- &
	disown
	wait_for_server tcp 80 in_container "$1" "$2"
	wait_for_server udp 80 in_container "$1" "$2"
}

start_service() {
	cluster_start a b
	gateway_answers a b
	heddle a network create --scope swarm --subnet 10.77.0.0/24 web
	network_everywhere web a b
	heddle a service create --network web -p 8080:80 -p 8080:80/udp hello
	task a one
	task a two
	task b three
	wait_for has_tasks a 3
	settle a b
}

# bats test_tags=slow
@test "why follows the task that gets the probe, so it blames only the one that is broken" {
	start_service
	# As many chains as an engine adds, and more: their trace events must all be read.
	for n in {1..20}; do
		echo "add table inet other$n"
		for hook in prerouting forward postrouting; do
			echo "add chain inet other$n $hook { type filter hook $hook priority $n; }"
		done
	done | on_host a nft -f -
	verdicts_name 3 :8080
	heddle a why :8080 | grep 'the service hello has no IPv6 address, because its network web has no IPv6 subnet'

	heddle b detach three
	wait_for has_tasks a 2
	settle a b
	verdicts_name 2 :8080/udp
	# A service's last tasks keep serving on a drained node.
	heddle a node drain -t 0
	verdicts_name 1 :8080
	heddle a node drain --off
	container_attach a mute --network web --alias hello
	blames_mute() { [[ $(heddle a why :8080) == *"is forwarded to mute, and "*"The probe went to mute on node a, one of 3 tasks"* ]]; }
	wait_for blames_mute
}

# says HOST STATUS PATTERN WHY-ARGUMENT…: sets $fix
says() {
	local status=0 said
	said=$(heddle "$1" why "${@:4}") || status=$?
	fix=$(tail -n 1 <<<"$said")
	# shellcheck disable=SC2053 # a pattern
	[[ $status == "$2" && $said == *$3* ]] || { echo "why ${*:4} on $1 says, with $status: $said"; return 1; }
}

# run_quoted_on HOST: the heddle command between backquotes in $fix
run_quoted_on() {
	fix=${fix#*\`heddle }
	eval "heddle $1 ${fix%\`*}"
}

# b_says STATUS PATTERN: run the query in $fix on b
b_says() {
	[[ $fix == '  On b: heddle why '* ]] || fail "no query for b: $fix"
	eval "says b \"\$@\" ${fix#*heddle why }"
}

@test "why names the task, leads to its host, and tells a service from others that have its port" {
	local fix vip
	cluster_start a b
	gateway_answers a b
	heddle a network create --scope swarm --subnet 10.77.0.0/24 web
	network_everywhere web a b
	heddle a service create --network web -p 80:80 front
	heddle a service create --network web -p 8080:80 -p 8080:80/udp -p 127.0.0.1:8081:82 hello
	task b three
	container_attach a client --network web
	wait_for has_tasks a 1
	settle a b
	vip=$(netd_ask a service.inspect '{"name": "hello"}' | jq -r '.vips[0] | sub("/.*"; "")')
	wait_for says a 0 'The probe went to three on node b, the only task of the service hello' client "$vip:80"
	says a 1 "its tasks' port is 80*Use port 80." client "$vip:8080"
	says a 1 "is in the subnet 10.77.0.0/24 of the network web" 10.77.0.200 :8080
	[[ $(heddle b why "$(container_address a client 4)" "$(host_ip b):8080") != *'is in the subnet'* ]]
	says a 1 'the service front has no task*Start a container with the alias front' :80
	daemon_start a server socat TCP-LISTEN:80,fork,reuseaddr EXEC:true
	wait_for says a 0 '→ this host*The service front publishes port 80 too' "$(host_ip a):80"

	says a 1 'the service front publishes port 80 for tcp, not for udp*--publish-add 80:80/udp front*opens the port' :80/udp
	run_quoted_on a
	wait_for says a 1 'the service front has no task' :80/udp
	heddle a service update --publish-add published=81,target=80,mode=host front
	says a 1 'publishes port 81 for tcp, not for udp*opens the port on all nodes; mode=host needs the long form' :81/udp

	# Host b simulates the client with the address that it sees.
	says a 0 'up to the container.*traced up to the container on node b' 10.99.0.77 :8080/udp
	b_says 0 'It connects: 10.99.0.77 → three'
	in_container b three iptables -A INPUT -s 10.99.0.77 -j DROP
	says a 1 'does not answer' 10.99.0.77 :8080
	b_says 1 'the firewall inside three drops the packet'
	on_host b sh -c "$fix"
	says a 0 'It connects' 10.99.0.77 :8080
	on_host b iptables -A FORWARD -s 169.254.77.3 -j DROP
	says a 1 'the other host, b, drops the packet*--mesh 169.254.77.3 ' host 127.0.0.1:8080
	b_says 1 'chain FORWARD'
	on_host b sh -c "$fix"
	says a 0 'It connects' host 127.0.0.1:8080
	on_host b iptables -F FORWARD

	says a 1 'the connection to port 82 of * is refused on node b' host 127.0.0.1:8081
	b_says 1 'port 82 of three, where no program listens*--publish-add 127.0.0.1:8081:8[01] hello'
	[[ $(heddle a why --json host 127.0.0.1:8081 | jq -r .causeId) == REFUSED_THERE ]]
	says b 1 'heddle service update --publish-rm 82 --publish-add 127.0.0.1:8081:8[01] hello' host 127.0.0.1:8081
	run_quoted_on b
	wait_for says a 0 'It connects' host 127.0.0.1:8081

	# A reset passes each of these chains before the trace shows the rule that has sent it.
	for n in {1..20}; do
		echo "add table inet other$n; add chain inet other$n out { type filter hook output priority $n; }"
	done | on_host a nft -f -
	update_unwatched a --allow-ingress 192.168.1.0/24 web
	wait_for says a 1 '--allow-ingress-add 10.99.0.77' 10.99.0.77 :8080
}

# start_overlay: a client on host a, and a machine on the LAN
start_overlay() {
	cluster_start a b
	host_start pc
	gateway_answers a b
	heddle a network create --scope swarm --subnet 10.77.0.0/24 web
	network_everywhere web a b
	container_attach a client --network web --resolv-conf
}
pc_connects() { on_host pc socat -u /dev/null "TCP:$(host_ip a):8080,connect-timeout=1"; }

@test "the task's host advises a rule for the whole LAN, and no other container" {
	local fix
	start_overlay
	heddle a service create --network web -p 8080:80 hello
	task b three
	container_attach b billing --network web
	wait_for pc_connects
	wait_for says a 1 'is refused on node b' client billing:80
	b_says 1 'no program of billing listens on port 80*Start the program there.'
	says a 1 'is refused on node b' client three:82
	b_says 1 'but on 8[01]*Use port 8[01], or start'

	on_host b nft 'table inet own { chain pass { type filter hook forward priority 0; policy drop; ct state established accept; }; }'
	not pc_connects
	says a 1 'On b: heddle why --mesh outside ' :8080
	b_says 1 'chain pass*meta mark '
	on_host b sh -c "$fix"
	wait_for pc_connects
	on_host b nft 'insert rule inet own pass ct state new tcp dport 80 drop'
	says a 1 'On b: heddle why --mesh outside ' :8080
	b_says 1 'chain pass*saddr 10.99.0.0/24 '
	on_host b sh -c "$fix"
	wait_for pc_connects
}

@test "why names a service whose ports are swapped, and a name that several hosts have without a service" {
	local fix
	start_overlay
	heddle a service create --network web -p 90:8080 hello
	container_attach b three --network web --alias hello
	daemon_start b server ip netns exec three socat TCP-LISTEN:90,fork,reuseaddr EXEC:true
	wait_for_server tcp 90 in_container b three
	wait_for has_tasks a 1
	settle a b
	says b 1 'the service hello has --publish 90:8080' :8080
	says a 1 'the service hello has --publish 90:8080*--publish-rm 8080 --publish-add 8080:90 hello`, which opens the port' :8080
	run_quoted_on a
	wait_for pc_connects
	says b 1 'port 90 of the service hello is published as port 8080*Use port 8080.' :90

	# A container that is no task gets its own advice.
	container_attach a db1 --network web --alias db
	daemon_start a server ip netns exec db1 socat TCP-LISTEN:90,fork,reuseaddr EXEC:true
	wait_for says a 1 'Start db1 with -p 90:90' :90
	says a 0 'It connects' client db:90
	[[ $fix != *'several hosts'* ]]
	container_attach b db2 --network web --alias db
	daemon_start b second ip netns exec db2 socat TCP-LISTEN:90,fork,reuseaddr EXEC:true
	wait_for says a 0 'The name db is no service, and has containers on several hosts' client db:90

	heddle a service update --publish-rm 90 --publish-add 8080:91 hello
	settle a b
	wait_for says a 1 'is refused on node b' :8080
	b_says 1 'a program listens on port 90*--publish-rm 91 --publish-add 8080:90 hello'
	run_quoted_on b
	wait_for pc_connects
}

@test "why names the health check that no task has passed, or a local task's closed port" {
	local fix
	start_overlay
	heddle a service create --network web -p 8080:80 --health-tcp 9 --health-interval 100ms --health-start-period 1h hello
	task b three
	wait_for has_tasks a 1
	settle a b
	not pc_connects
	says a 1 'none of its tasks has passed its health check yet' client hello:80
	says a 1 'none of its tasks has passed its health check yet' :8080
	says b 1 'none of its tasks has passed its health check yet' :8080
	heddle b service update --publish-add 8082:82 hello
	wait_for says b 1 'port 82 of three, where no program listens' :8082
	daemon_start b check ip netns exec three socat TCP-LISTEN:9,fork,reuseaddr EXEC:true
	wait_for pc_connects
	says a 0 'It connects' :8080
}

@test "without its own netd, why denies no container and no service" {
	local fix query
	start_overlay
	heddle a service create --network web -p 8081:80 idle
	container_attach b older --network web # so that b owns addresses
	settle a b
	netd_stop a
	heddle b service create --network web -p 8080:80 hello
	task b three
	for query in 'client three:80' 'client three.web.heddle.internal:80' :8080 :8081; do
		# shellcheck disable=SC2086 # a client and a target
		says a 2 'netd does not answer*Start heddle-netd.service' $query
	done
	fails_with 'another host may have this container: netd does not answer' heddle a why three client:80
	netd_start a
	wait_for says a 0 'It connects' client three:80
	wait_for says a 0 'It connects' :8080
	says a 1 'port 8099 is not published' :8099
}

@test "doctor notes that netd has failed to list the services" {
	cluster_start a
	# This proxy turns the request into one that lacks a parameter.
	on_host a mv /run/heddle/netd.sock /run/netd-itself.sock
	on_host a tee /run/proxy <<<'sed -u s/service.list/service.inspect/ | socat - UNIX-CONNECT:/run/netd-itself.sock'
	daemon_start a proxy socat UNIX-LISTEN:/run/heddle/netd.sock,fork EXEC:'sh /run/proxy'
	wait_for netd_ask a status
	[[ $(heddle a doctor) == *'the check netd could not run completely'* ]]
}

# bats test_tags=slow
@test "why finds no fault in a healthy service on a Docker host" {
	need_dockerd
	start_service
	docker_host a
	verdicts_name 3 :8080
}
