#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154 # bats and tests/lib set variables
#
# Services: one VIP for the tasks of all hosts, and a published port on every node.
#
# covers: netd/services/* cli/service*.c cli/services/{drain.*,replica*,rolling-update.*,task-readiness.*}
# covers: netd/plane/services/load-balancer.* lib/firewall/ports/udp-reply-source.* docs/services.md tests/system/docs/typist.py

load ../../lib/cluster
load ../../lib/podman
load service-clients

setup() { REPAIR_PIDS=(); hosts_setup; crowd_start; }
teardown() {
	((${#REPAIR_PIDS[@]} == 0)) || kill "${REPAIR_PIDS[@]}" 2>/dev/null || :
	crowd_stop
	hosts_teardown
}

@test "containers, hosts and tasks on every node reach a service's tasks through its VIP" {
	services_start a b c
	heddle c service create --network web hello
	service_everywhere hello a b
	local at family host
	task a t1 hello 80 81
	task b t2 hello 80 81
	for host in a b c; do container "$host" c1; done
	for family in 4 6; do
		at=$(vip a hello $family)
		for host in a b c; do
			asks_all a/t1 b/t2 <<-END
				$host c1 $at 80
				$host c1 $at 80 udp
				$host - $at 80
				$host - $at 80 udp
			END
			container_reaches "$host" c1 "$at"
			host_reaches "$host" "$at"
		done
		# A task may be its own client; every port of the VIP maps to the same port of a task.
		asks_all a/t1 b/t2 <<-END
			a t1 $at 80
			b t2 $at 80 udp
			c c1 $at 81
		END
	done
}

# why_says ADDRESS STATUS TEXT: run heddle why on host b
why_says() {
	local said status=0
	said=$(heddle b why host "$1:80") || status=$?
	[[ $status == "$2" && $said == "$3"* ]] || { echo "why says: $said"; return 1; }
}

@test "without a task a service refuses at once, and with its first one it answers" {
	services_start a b
	heddle a service create --network web hello
	local at kind
	at=$(vip a hello)
	container b c1
	refuses() {
		for kind in tcp udp; do
			[[ $(asked b c1 "$at" 80 $kind) == refused ]] || return
		done
		[[ $(asked b - "$at" 80) == refused ]]
	}
	wait_for refuses
	why_says "$at" 1 'the service hello has no task'
	task a t1 hello
	asks_all a/t1 <<<"b c1 $at 80"
	why_says "$at" 0 'It connects'
	task_kill a t1
	wait_for refuses
}

# in_turn ADDRESS ADDRESS: dns.py's output for a name that two containers share
in_turn() { printf 'NOERROR %s %s\n' "$1" "$2" "$2" "$1" | LC_ALL=C sort | paste -sd / | sed 's,/, / ,'; }

@test "a service's name resolves to its VIP and tasks.NAME to its tasks; with dnsrr both resolve to the tasks" {
	services_start a b
	heddle a service create --network web hello
	heddle a service create --network web --endpoint-mode dnsrr turn
	local at at6 one two
	task a t1 hello
	task b t2 hello
	container a r1 --alias turn
	container b r2 --alias turn
	container b c1
	at=$(vip a hello) at6=$(vip a hello 6)
	one=$(container_address a t1 4) two=$(container_address b t2 4)
	[[ -z $(vip a turn) ]]
	names b <<-END
		c1 hello A soon: NOERROR $at
		c1 hello AAAA: NOERROR $at6
		c1 tasks.hello A soon times=2: $(in_turn "$one" "$two")
		c1 turn A soon times=2: $(in_turn "$(container_address a r1 4)" "$(container_address b r2 4)")
		c1 tasks.turn A soon times=2: $(in_turn "$(container_address a r1 4)" "$(container_address b r2 4)")
	END
	heddle b service drain t2
	names b <<-END
		c1 tasks.hello A soon: NOERROR $one
		c1 hello A: NOERROR $at
	END
	heddle b service rm hello
	names b <<<"c1 hello A soon: NOERROR $one"
}

stays() { [[ $(asked "$1" c1 "$2" 80 tcp 20) == a/t? ]]; }

@test "session affinity keeps a client on one task" {
	services_start a b
	heddle a service create --network web --affinity hello
	local at host n
	for n in 1 2 3 4; do task a "t$n" hello; done
	at=$(vip a hello)
	for host in a b; do
		container "$host" c1
		# As soon as the host has heard of all tasks.
		wait_for stays "$host" "$at"
	done
	heddle a service update --affinity=false hello
	all_four() { [[ $(asked b c1 "$at" 80 tcp 60) == "a/t1 a/t2 a/t3 a/t4" ]]; }
	wait_for all_four
}

# client_add: add an external host that is in no cluster
client_add() {
	host_start outside
	OUTSIDE=$(host_ip outside) OUTSIDE6=$(host_ip6 outside)
}

# sees_client HOST ADDRESS PORT KIND CLIENT: whether the responding task sees CLIENT as the source address
sees_client() { [[ $(asks outside - "$1" "$2" "$3" | awk '{ print $2 }') == "$4" ]]; }

@test "a published port is open on every node, and tasks see the client's address" {
	services_start a b c
	client_add
	heddle a service create --network web -p 8080:80 -p 5353:80/udp hello
	local host
	task a t1 hello
	task b t2 hello
	for host in a b c; do
		asks_all a/t1 b/t2 <<-END
			outside - $(host_ip "$host") 8080
			outside - $(host_ip "$host") 5353 udp
			outside - $(host_ip6 "$host") 8080
		END
		sees_client "$(host_ip "$host")" 8080 tcp "$OUTSIDE"
		sees_client "$(host_ip "$host")" 5353 udp "$OUTSIDE"
		sees_client "$(host_ip6 "$host")" 8080 tcp "$OUTSIDE6"
	done
	# c has no container in the service's network, and no route there.
	asks_all a/t1 b/t2 <<-END
		a - $(host_ip a) 8080
		a - $(host_ip6 a) 8080
		b - 127.0.0.1 8080
		c - 127.0.0.1 8080
		c - $(host_ip c) 8080
		c - $(host_ip c) 5353 udp
		c - $(host_ip6 c) 8080
		c - $(host_ip a) 8080
	END
	task_kill b t2
	only_a() { [[ $(asked outside - "$(host_ip c)" 8080 tcp 10) == a/t1 ]]; }
	wait_for only_a
	heddle b service update --publish-rm 80 hello
	closed() { [[ $(asked outside - "$(host_ip "$1")" 8080) == refused ]]; }
	for host in a b c; do wait_for closed "$host"; done
	asks_all a/t1 <<<"outside - $(host_ip c) 5353 udp"
}

# task_of_two NAME FIRST LAST: a task on b of the services web and back, in the networks of those names; counts replies that leave
# by a different network than the request came in on
task_of_two() {
	container_new b "$1"
	crowd serve "b/$1" "$(place b "$1")" 80
	heddle b attach --network "$2:alias=$2" --network "$3:alias=$3" "$1" >/dev/null
	in_container b "$1" nft 'table inet ways {
		chain in { type filter hook input priority 0; iifname eth0 ct mark set 1; iifname eth1 ct mark set 2; }
		chain out { type filter hook output priority 0; ct direction reply jump answer; }
		chain answer { ct mark 1 oifname != eth0 counter; ct mark 2 oifname != eth1 counter; ct mark 0 counter; }; }'
}
answers_went_back() { in_container b "$1" nft -j list chain inet ways answer | jq_true '[.. | .packets? // empty] == [0, 0, 0]' >/dev/null; }

@test "published ports keep working when an internal network is opened, and new tasks see the client's address" {
	services_start a b
	client_add
	heddle a network update --internal web
	heddle a service create --network web -p 8080:80 hello
	settle a b
	task b old hello
	update_unwatched a --internal=false web
	settle a b
	task b new hello
	# seen_by HOST: which tasks see the address of a client outside the cluster
	seen_by() {
		asks outside - "$(host_ip "$1")" 8080 tcp 25 | awk -v client="$OUTSIDE" '{ print $1, $2 == client }' | sort -u | xargs
	}
	both_answer() { [[ $(seen_by a) == "b/new 1 b/old 0" && $(seen_by b) == "b/new 1 b/old 0" ]]; }
	wait_for both_answer
	netd_stop b
	on_host b nft delete table inet heddle_services
	netd_start b
	wait_for both_answer
}

@test "a connection through another host's published port survives an update that lowers the MTU" {
	local line text
	services_start a b
	client_add
	heddle a service create --network web -p 8080:80 hello
	container b t1 --alias hello
	daemon_start b t1 ip netns exec t1 "$PY_DIR/tell.py" serve t1
	wait_for_server tcp 80 in_container b t1
	settle a b
	coproc CLIENT { on_host outside socat - "TCP:$(host_ip a):8080" 3>&-; }
	read -r -t 120 line <&"${CLIENT[0]}"
	heddle b network update -o mtu=1300 web
	settle a b
	printf -v text '%04000d' 0
	echo "$text" >&"${CLIENT[1]}"
	read -r -t 120 line <&"${CLIENT[0]}"
	[[ $line == "$text" ]]
}

@test "a datagram above the network's MTU passes at the published port of a host that is not in the network" {
	local address from
	services_start a b
	client_add
	heddle a service create --network web -p 8080:80/udp hello
	heddle a network update -o mtu=1300 web
	heddle a network create --driver overlay --ipv6 other
	settle a b
	container_attach a c1 --network other
	container b t1 --alias hello
	daemon_start b t1 ip netns exec t1 "$PY_DIR/tell.py" serve t1
	wait_for_server udp 80 in_container b t1
	settle a b
	for address in "$(host_ip a)" "$(host_ip6 a)"; do
		for from in 'on_host outside' 'on_host a' 'in_container a c1'; do
			[[ $($from "$PY_DIR/tell.py" datagram 1350 "$address" 8080) == *" sent" ]] || fail "$from, to $address"
		done
	done
	# The route follows the network.  Only an encrypted one still needs a route beside the default.
	update_unwatched a --opt-rm mtu web
	route_mtus_are() { [[ $(on_host a ip route show table 1045104 | awk '{ print $NF }' | xargs) == "$1" ]]; }
	wait_for route_mtus_are "1450${HEDDLE_PUBLIC:+ 1370}"
}

@test "with br_netfilter and egress_rate, a task's fragments return through another host's published port" {
	local address
	services_start a b
	client_add
	on_host b sysctl -qw net.bridge.bridge-nf-call-ip{,6}tables=1 || skip "kernel: no br_netfilter"
	heddle b network update -o egress_rate=100mbit web
	heddle b service create --network web -p 8080:80/udp hello
	container b t1 --alias hello
	daemon_start b t1 ip netns exec t1 "$PY_DIR/tell.py" serve t1
	wait_for_server udp 80 in_container b t1
	settle a b
	for address in "$(host_ip a)" "$(host_ip6 a)"; do
		[[ $(on_host outside "$PY_DIR/tell.py" datagram 3000 "$address" 8080) == *" sent" ]] || fail "to $address"
	done
	# The ifb device follows the network's MTU.
	heddle b network update -o mtu=1300 web
	ifb_follows() { on_host b ip -json link show type ifb | jq_true 'any(.mtu == 1300)'; }
	wait_for ifb_follows
}

# bats test_tags=slow
@test "a task in two networks replies for each published port through the ingress network" {
	local at port
	services_start a b
	heddle a network create --driver overlay --ipv6 back >/dev/null
	network_everywhere back a b
	heddle a service create --network web -p 8080:80 web
	heddle a service create --network back -p 8081:80 back
	# The last network has the default route.
	task_of_two t1 web back
	task_of_two t2 back web
	for port in 8080 8081; do
		for at in "$(host_ip a)" "$(host_ip b)" "$(host_ip6 a)" "$(host_ip6 b)"; do
			asks_all b/t1 b/t2 <<<"a - $at $port"
			[[ $(asks a - "$at" "$port" tcp 50 | grep -c '^b/t[12] ') == 50 ]]
		done
	done
	answers_went_back t1
	answers_went_back t2
}

@test "a task in two networks also sends UDP replies through the ingress network" {
	local at
	services_start a b
	heddle a network create --driver overlay --ipv6 back >/dev/null
	network_everywhere back a b
	heddle a service create --network web -p 8080:80/udp web
	# Its server is bound to the wildcard address, and the last network has the default route.
	task_of_two t1 web back
	for at in "$(host_ip a)" "$(host_ip b)" "$(host_ip6 a)" "$(host_ip6 b)"; do
		asks_all b/t1 <<<"a - $at 8080 udp"
	done
}

@test "a container keeps a port that a service also publishes, and inspect names its node" {
	services_start a b
	client_add
	container b own -p 8080:80
	crowd serve b/own "$(place b own)" 80
	heddle a service create --network web -p 8080:80 hello
	task a t1 hello
	asks_all a/t1 <<<"outside - $(host_ip a) 8080"
	asks_all b/own <<<"outside - $(host_ip b) 8080"
	names_port() { heddle b service inspect --pretty hello | grep 8080; }
	wait_for names_port
	# The service takes the port as soon as it is free.
	task_kill b own
	at_b() { [[ $(asked outside - "$(host_ip b)" 8080) == a/t1 ]]; }
	wait_for at_b
}

# bats test_tags=slow
@test "where the path to other hosts cannot be made, VIPs are served, and doctor has the fix" {
	services_start a b
	client_add
	on_host a ip link add name hb-6d6573680000 type bridge
	heddle a service create --network web -p 8080:80 hello
	local at fix
	task b t1 hello
	container a c1
	at=$(vip a hello)
	asks_all b/t1 <<-END
		a c1 $at 80
		outside - $(host_ip b) 8080
	END
	named() { heddle a doctor --json | jq -er '.[] | select(.finding | contains("published ports")).fix'; }
	wait_for named
	fix=$(named)
	[[ $(asked outside - "$(host_ip a)" 8080) != b/t1 ]]
	on_host a sh -c "$fix"
	at_a() { [[ $(asked outside - "$(host_ip a)" 8080) == b/t1 ]]; }
	wait_for at_a
	is_fixed() { ! named; }
	wait_for is_fixed
}

@test "drain stops new connections, keeps existing ones, and returns when they have closed" {
	services_start a b
	heddle a service create --network web hello
	local at drain
	task a t1 hello
	container b c1
	at=$(vip a hello)
	asks_all a/t1 <<<"b c1 $at 80"
	crowd hold old "$(place b c1)" "$at" 80 | grep a/t1
	task b t2 hello
	run heddle a service drain --timeout 1 t1
	[[ $status -ne 0 && $output == *1* ]]
	asks_all b/t2 <<<"b c1 $at 80"
	crowd again old | grep a/t1
	heddle b service ps hello
	heddle a service drain t1 &
	drain=$!
	crowd drop old
	wait "$drain"
	# The last task is used even while it drains.
	task_kill b t2
	at_t1() { [[ $(asked b c1 "$at" 80) == a/t1 ]]; }
	wait_for at_t1
}

@test "a service and its network can be removed" {
	services_start a b
	heddle a service create --network web -p 8080:80 hello
	local at
	at=$(vip a hello)
	service_everywhere hello b
	run heddle b network rm web
	[[ $status -ne 0 && $output == *hello* ]]
	task b t1 hello
	run heddle b service create --network web hello
	[[ $status -ne 0 && $output == *hello* ]]
	run heddle b service create --network web -p 8080:80 other
	[[ $status -ne 0 && $output == *8080* ]]
	heddle b service ls --format '{{.Name}} {{.Ports}}' | grep 'hello .*8080'
	heddle b service rm hello
	gone() { [[ -z $(heddle "$1" service ls -q) && $(asked "$1" - "$(host_ip "$1")" 8080) == refused ]]; }
	wait_for gone a
	wait_for gone b
	task_kill b t1
	wait_for heddle a network rm web
}

@test "a service keeps working through a netd stop, kill and restart, and a ruleset flush" {
	services_start a b
	client_add
	heddle a service create --network web -p 8080:80 hello
	local at host from
	at=$(vip a hello)
	task a t1 hello
	task b t2 hello
	for host in a b; do container "$host" c1; done
	asks_all a/t1 b/t2 <<-END
		a c1 $at 80
		b c1 $at 80
		outside - $(host_ip a) 8080
		outside - $(host_ip b) 8080
	END
	from=$(crowd now)
	for host in a b; do
		crowd clients "$host/c1" "$(place "$host" c1)" 10 "$at" 80
		crowd clients "outside/$host" "$(place outside)" 10 "$(host_ip "$host")" 8080
	done
	netd_stop a
	asks_all a/t1 b/t2 <<<"a c1 $at 80"
	netd_start a
	# If a's netd was away for long, b sends nothing to a's task until it hears from it.
	asks_all a/t1 b/t2 <<<"b c1 $at 80"
	netd_kill b
	asks_all a/t1 b/t2 <<<"b c1 $at 80"
	netd_start b
	settle a b
	# b has its own task first, and a's as soon as it has heard from it.
	asks_all a/t1 b/t2 <<-END
		a c1 $at 80
		b - $at 80
	END
	none_failed "$from"

	for host in a b; do on_host "$host" nft flush ruleset; done
	both() {
		[[ $(asked "$1" c1 "$at" 80 tcp 20) == "a/t1 b/t2" && $(asked outside - "$(host_ip "$1")" 8080 tcp 20) == "a/t1 b/t2" ]]
	}
	wait_for both a
	wait_for both b

	# A container that starts right after netd is listed completely.
	container_new a t3
	netd_stop a
	cut a
	netd_start a
	heddle a attach --network web --alias hello t3
	heddle a service ps hello --format '{{.ID}} {{.Name}}' | grep '^t3 t3$'
}

# engine_prepare HOST: put podman and heddle on PATH, and create the page's images from busybox: a web server that returns hello,
# and a shell
engine_prepare() {
	local dir=/run/bin
	podman_prepare "$1"
	on_host "$1" mkdir -p $dir
	printf '#!/bin/sh\nexec env CONTAINERS_CONF=/run/containers.conf %s "$@"\n' \
		"$(type -P podman) ${PODMAN_STORAGE[*]} --tmpdir /run/libpod" |
		on_host "$1" tee $dir/podman >/dev/null
	printf '#!/bin/sh\nexec %s --cni-plugin-path %s "$@"\n' "${PLUGINS%/*}/heddle" "$PLUGINS" |
		on_host "$1" tee $dir/heddle >/dev/null
	on_host "$1" chmod +x $dir/podman $dir/heddle
	on_host "$1" sh -c 'cd /run/rootfs && mkdir -p www && echo hello >www/index.html && ln -sf busybox bin/wget && tar cf ../image.tar .'
	typed "$1" "podman import --change 'CMD [\"/bin/busybox\", \"httpd\", \"-f\", \"-p\", \"80\", \"-h\", \"/www\"]' \
		/run/image.tar docker.io/library/nginx:latest && podman tag nginx docker.io/library/busybox:latest" >/dev/null
}

# start_podman_registration HOST: as after an installation, where heddle-repair starts with netd and registers cluster
# networks with Podman 5 if the driver is in one of Podman's default directories
start_podman_registration() {
	on_host "$1" sh -ec 'mount -t tmpfs tmpfs /usr/local/lib; ln -s /run/lib/netavark /usr/local/lib/netavark'
	nsenter --target "${HOST_PIDS[$1]}" --mount --net -- \
		timeout 1800 /run/bin/heddle repair --watch >"$BATS_TEST_TMPDIR/repair-$1.log" 2>&1 3>&- 4>&- &
	REPAIR_PIDS+=($!)
}

# typed HOST LINE: run LINE on HOST as a user would
typed() { on_host "$1" env PATH="/run/bin:$PATH" sh -c "$2"; }

@test "the commands in docs/services.md work as written" {
	local host
	cluster_start a b
	for host in a b; do
		engine_prepare "$host"
		podman_has_cni || start_podman_registration "$host"
	done
	TYPIST_PATH=/run/bin:$PATH run /usr/bin/python3 "$TOP_DIR/tests/system/docs/typist.py" \
		"$TOP_DIR/docs/services.md" "a=${HOST_PIDS[a]}" "b=${HOST_PIDS[b]}"
	echo "$output"
	[[ $status -eq 0 ]]
	[[ $(grep -A 1 '^a# .* http://' <<<"$output" | grep -cx hello) == 2 ]]
	[[ $(grep -c 'scaled to [13]$' <<<"$output") == 2 ]]
	grep -E ' hello-1 +a ' <<<"$output"
	grep -E ' hello-2 +b ' <<<"$output"
	[[ -z $(heddle a service ls -q) ]]
	[[ $(typed a 'podman ps -q' | wc -l) == 1 ]]
	typed a 'podman rm --force --time 0 --all'
}

@test "service create --replicas starts tasks on the local host, and service rm stops them" {
	running() { typed a 'podman ps --format "{{.Names}}"' | sort | xargs; }
	services_start a
	engine_prepare a
	podman_joins a web
	typed a 'heddle service create --network web --replicas 2 -p 8080:80 many -- podman run nginx'
	[[ $(running) == "many.1 many.2" ]]
	wait_for typed a 'curl -s http://127.0.0.1:8080 | grep -qx hello'
	typed a 'heddle service scale many=1'
	[[ $(running) == many.1 ]]
	typed a 'heddle service rm many'
	[[ -z $(running) ]]
}
