#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle service: a name and a VIP, with tasks on several hosts.
#
# covers: cli/service*.c cli/services/{drain.*,service-*} netd/services/* netd/model/service-* netd/networks/vip.c
# covers: overlay/blocks/vip-reservation.c lib/firewall/ports/shadowed-services.*

# shellcheck disable=SC2030,SC2031,SC2154 # bats runs each test in a subshell; tests/lib sets variables
load ../../lib/cluster
load ../../lib/browser

setup() { hosts_setup; }
teardown() {
	browser_teardown
	hosts_teardown
}

# service_start HOST…: a cluster of them, with the network web
service_start() {
	cluster_start "$@"
	heddle "$1" network create --driver overlay --subnet 10.77.0.0/24 web
	network_everywhere web "$@"
}

# task HOST CONTAINER: a container with the alias hello that returns its name on port 80
task() {
	container_new "$1" "$2"
	heddle "$1" attach --network web --alias hello "$2"
	container_serve "$1" "$2" "SYSTEM:echo $2"
}

# asks HOST CONTAINER ADDRESS: the name of the task that answers
asks() { in_container "$1" "$2" socat -T 30 - "TCP:$3:80,connect-timeout=30" </dev/null; }

# asked HOST CONTAINER ADDRESS: the tasks that 45 connections reach; fewer would sometimes miss one of three tasks
asked() { for _ in {1..45}; do asks "$@"; done | sort -u | paste -sd ' '; }
asked_are() { [[ $(asked "$1" "$2" "$3") == "$4" ]]; }

vip() { heddle "$1" service inspect -f '{{range .Endpoint.VirtualIPs}}{{.Addr}}{{end}}' hello | cut -d/ -f1; }

# replicas HOST N: whether `service ls` shows N replicas of hello
replicas() { [[ $(heddle "$1" service ls -f name=hello --format '{{.Replicas}}') == "$2/$2" ]]; }
known() { (($(netd_metric "$1" heddle_netd_services) == $2)); }

@test "a service can be created, listed, inspected, updated and removed on any host" {
	service_start a b
	local id
	id=$(heddle a service create --network web --label tier=front -p 8080:80 hello)
	wait_for replicas b 0
	[[ $(heddle b service ls -q --no-trunc) == "$id" ]]
	[[ $(heddle b service ls --format '{{.Name}} {{.Mode}} {{.Network}} {{.Ports}}') == "hello replicated web *:8080->80/tcp" ]]
	[[ -z $(heddle b service ls -q -f label=tier=back) ]]

	fails_with "name conflicts with an existing object" heddle b service create --network web hello
	fails_with "port '8080' is already in use by service 'hello'" heddle b service create --network web -p 8080:81 other
	fails_with "network web is in use by service hello" heddle b network rm web
	fails_with "service other not found" heddle b service rm other

	[[ $(heddle b service update --publish-rm 8080 hello 2>&1) == *"--publish-rm 8080: the service publishes no port with this target port"* ]]
	# Docker's syntax.
	fails_with " run --env KEY=VALUE IMAGE" heddle b service create --network web --env=A=B other
	fails_with "heddle service scale" heddle b service update --replicas 3 hello
	heddle b service update --publish-rm 80 --publish-add published=9090,target=80 --label-add tier=back hello
	changed() { [[ $(heddle a service inspect -f '{{.Spec.Labels}} {{range .Endpoint.Ports}}{{.PublishedPort}}{{end}}' hello) == "map[tier:back] 9090" ]]; }
	wait_for changed

	[[ $(heddle b service rm hello) == hello ]]
	none() { [[ -z $(heddle a service ls -q) ]]; }
	wait_for none
	heddle a network rm web

	heddle a network create --driver overlay --disable-dns plain
	fails_with 'network plain has no DNS' heddle a service create --network plain hello
	none
}

@test "a script can name a service's network by ID, repeat a port, and reuse a VIP at once" {
	local id host
	service_start a b
	id=$(heddle a network inspect -f '{{.Id}}' web)
	heddle a service create --network "$id" --ip 10.77.0.9 hello
	for host in b a b; do
		settle a b
		heddle "$host" service rm hello
		heddle "$host" service create --network "${id::12}" --ip 10.77.0.9 hello
	done
	for _ in 1 2; do heddle b service update --publish-add 8080:80 hello; done
	fails_with 'published twice, with different' heddle b service update --publish-add 8080:81 hello
	[[ $(heddle b service ls --format '{{.Network}} {{.Ports}}') == 'web *:8080->80/tcp' ]]

	fails_with 'would share the DNS name and the tasks of service hello' heddle b service create --network web Hello
	fails_with 'network web has no IPv6 subnet' heddle b service create --network web -p '[::]:8086:80' other
	fails_with 'network web has no IPv6 subnet' heddle b service update --publish-add '[::]:8086:80' hello
	heddle b network create here
	fails_with 'network here has the driver bridge, and a service needs an overlay' heddle b service create --network here other
}

@test "a container gets a warning for each port that it takes from a service" {
	service_start a
	heddle a service create --network web -p 8080:80 -p 127.0.0.1:8081:80 -p 127.0.0.1:8082:80 -p 8083:80 hello
	task a t1
	answers() { [[ $(on_host a socat -T 5 - TCP:127.0.0.1:8081,connect-timeout=5 </dev/null) == "$1" ]]; }
	wait_for answers t1
	heddle a network create here
	container_new a other
	run heddle a attach --network here -p 8080:80 -p 8081:80 -p "$(host_ip a):8082:80" -p 8083:80/udp -p 8084:80 other
	[[ $status == 0 && $(grep -oP 'a service of the cluster publishes \K[^:]+' <<<"$output" | xargs) == 'tcp port 8080 tcp port 8081' ]]
	container_serve a other 'SYSTEM:echo other'
	wait_for answers other
}

attach_at() {
	container_new "$1" "$2"
	heddle "$1" attach --network "web:ip=$3" "$2"
}

@test "a VIP is never assigned to a container, even after its creator node is forgotten or netd restarts" {
	service_start a b c
	heddle a service create --network web hello
	local address
	wait_for replicas b 0
	address=$(vip b)
	netd_stop b
	netd_start b
	settle a b c
	fails_with "is the virtual address of service hello" attach_at b one "$address"

	host_stop a
	wait_for sees b a dead
	heddle b node forget --force --without-key a
	fails_with "is the virtual address of service hello" attach_at b two "$address"

	# Until the service is gone.
	heddle b service rm hello
	container_new b three
	gets_it() { heddle b attach --network "web:ip=$address" three; }
	wait_for gets_it
}

@test "connections to the VIP are balanced over the tasks of all hosts, until one is drained" {
	service_start a b
	heddle a service create --network web hello
	task a one
	task b two
	container_new b client
	heddle b attach --network web client
	wait_for replicas b 2
	local address
	address=$(vip b)
	wait_for asked_are b client "$address" "one two"
	[[ $(heddle a service ps --format '{{.Name}} {{.Node}} {{.CurrentState}}' hello | sort) == $'one a Running\ntwo b Running' ]]

	# A new task causes work only for its own service.
	local before
	heddle a service create --network web other
	wait_for known b 2
	before=$(netd_metric b heddle_netd_service_changes_total)
	task b three
	wait_for replicas b 3
	(($(netd_metric b heddle_netd_service_changes_total) - before == 1))

	heddle b service drain two
	asked_are b client "$address" "one three"
	[[ $(heddle a service ps -f desired-state=shutdown --format '{{.Name}}' hello) == two ]]
	heddle b service drain --off two
	wait_for asked_are b client "$address" "one three two"

	# Only the network that it leaves.
	heddle a network create --driver overlay back
	heddle a network connect back one
	heddle a detach --drain --network back one
	asked_are b client "$address" "one three two"
	heddle a detach --drain one
	wait_for asked_are b client "$address" "three two"
}

@test "a container that already publishes a service's port keeps it, and the service reports the node" {
	service_start a b
	container_new b own
	heddle b attach --network web -p 8080:80 own
	heddle a service create --network web -p 8080:80 hello
	is_told() { [[ $(heddle a service inspect -f '{{json .Conflicts}}' hello) == *"node b: port 8080 is taken by "*own* ]]; }
	wait_for is_told
	heddle a doctor | grep -q "service hello .*port 8080 is taken"
	heddle b detach own
	is_free() { [[ $(heddle a service inspect -f '{{json .Conflicts}}' hello) == "[]" ]]; }
	wait_for is_free
}

# page HOST CONTAINER: serve on port 80 what `says_page` has written
page() {
	container_serve "$1" "$2" "SYSTEM:cat $BATS_TEST_TMPDIR/$2.page"
}
# says_page CONTAINER STATUS
says_page() { printf 'HTTP/1.0 %s\r\n\r\n%s\n' "$2" "$1" >"$BATS_TEST_TMPDIR/$1.page"; }
# pages_are HOST CONTAINER ADDRESS NAMES: NAMES are the tasks that respond to ten requests
pages_are() {
	# shellcheck disable=SC2016 # for the shell in the container
	[[ $(in_container "$1" "$2" sh -c 'for i in 1 2 3 4 5 6 7 8 9 10; do
		socat -T 30 - "TCP:$0:80,connect-timeout=30" </dev/null; done' "$3" | sort -u | grep -ox '[a-z]*' | paste -sd ' ') == "$4" ]]
}
# states HOST TEXT: TEXT is the tasks' states, sorted by task name
states() { [[ $(heddle "$1" service ps --format '{{.Name}} {{.CurrentState}}' hello | sort | paste -sd ,) == "$2" ]]; }
# ready_are HOST TEXT: TEXT is the number of ready tasks and the total
ready_are() { [[ $(heddle "$1" service ls --format '{{.Replicas}}') == "$2" ]]; }
unsaid() { [[ $(on_host "$1" sh -c 'cat /run/heddle/names/*/web' | grep -c ' hello - draining') == "$2" ]]; }

@test "a task gets connections only while its health check passes" {
	cluster_start a b
	heddle a network create --driver overlay --dns --subnet 10.77.0.0/24 web
	network_everywhere web a b
	heddle a service create --network web --health-http :80/healthz --health-interval 100ms --health-retries 2 --health-start-period 1h hello
	for container in "a one" "b two" "b client"; do
		# shellcheck disable=SC2086 # a host and a container
		container_new $container
	done
	heddle a attach --network web --alias hello one
	heddle b attach --network web --alias hello two
	heddle b attach --network web client
	says_page one "200 OK"
	says_page two "200 OK"
	local address
	address=$(vip b)

	# Nothing listens yet: the service refuses connections, then the tasks become ready one by one.
	wait_for states b "one Running (health: starting),two Running (health: starting)"
	page a one
	wait_for states b "one Running (healthy),two Running (health: starting)"
	wait_for ready_are b 1/2
	wait_for pages_are b client "$address" one
	# netd's checks of the task on a have left closed connections, which are no clients.
	[[ $(in_container a one ss -Htn state time-wait) ]]
	[[ $(heddle a links --format '{{.Client}}' | sort -u) =~ ^(client)?$ ]]
	page b two
	wait_for pages_are b client "$address" "one two"
	wait_for unsaid b 0

	# One fails: every host removes it, also from DNS, and netd persists that.
	says_page one "503 Busy"
	wait_for states b "one Running (unhealthy),two Running (healthy)"
	wait_for unsaid b 1
	wait_for pages_are b client "$address" two
	netd_kill a
	netd_start a
	settle a b
	wait_for states b "one Running (unhealthy),two Running (healthy)" || { heddle b service ps hello; netd_log a | tail -n 20; false; }
	# The kill may have lost the last second of state, which the next checks restore.
	wait_for pages_are b client "$address" two

	# Both fail: an unhealthy task is better than none.
	says_page two "503 Busy"
	wait_for states a "one Running (unhealthy),two Running (unhealthy)"
	wait_for pages_are b client "$address" "one two"
	says_page one "200 OK"
	wait_for pages_are b client "$address" one

	fails_with "has no health check" heddle a service create --network web --health-interval 1s other
	heddle a service update --no-healthcheck hello
	wait_for states b "one Running,two Running"
	wait_for pages_are b client "$address" "one two"
	wait_for unsaid b 0
}

@test "a task that was healthy gets no second start period if netd is killed right afterwards" {
	service_start a
	heddle a service create --network web --health-tcp 80 --health-interval 100ms --health-start-period 1h hello
	task a one
	wait_for states a "one Running (healthy)"
	netd_kill a
	in_container a one nft 'add table ip own; add chain ip own in { type filter hook input priority 0; }
		add rule ip own in tcp dport 80 reject with tcp reset'
	netd_start a
	wait_for states a "one Running (unhealthy)"
}

# has_line KEY: how the key of a line of the page begins
has_line() { [[ $(js "return [...document.querySelectorAll('path[data-key]')].some(p => p.dataset.key.replace(/ +[|]/g, '|').startsWith('$1'))") == true ]]; }

# bats test_tags=slow
@test "heddle map shows a service, its client and its tasks" {
	need_browser
	service_start a b
	heddle a service create --network web hello
	task a one
	task b two
	container_new b client
	heddle b attach --network web client
	wait_for replicas b 2
	local address c url=$BATS_TEST_TMPDIR/url
	address=$(vip b)
	for c in "a one" "b two"; do
		# shellcheck disable=SC2086 # two words
		in_container $c setpriv --pdeathsig KILL socat TCP-LISTEN:81,fork,reuseaddr EXEC:cat >/dev/null 2>&1 3>&- &
		NETD_PIDS["echo $c"]=$!
		# shellcheck disable=SC2086
		wait_for_server tcp 81 in_container $c
	done
	in_container b client setpriv --pdeathsig KILL socat PIPE "TCP:$address:81" >/dev/null 2>&1 3>&- &
	NETD_PIDS["client"]=$!
	linked() { heddle b links --format '{{.Client}} {{.ServerAddress}} {{.Status}}' | grep -qx "client $address open"; }
	wait_for linked
	on_host b setpriv --pdeathsig KILL "$HEDDLE" --cni-plugin-path "$PLUGINS" map >"$url" 2>/dev/null 3>&- &
	# shellcheck disable=SC2034 # hosts_teardown ends it
	NETD_PIDS["map"]=$!
	wait_for test -s "$url"
	browser_start on_host b
	browser_open "$(<"$url")"
	wait_for has_line "client web eth0|service hello web|81"
	wait_for has_line "service hello web|one"
	wait_for has_line "service hello web|two"
}
