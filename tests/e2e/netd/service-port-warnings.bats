#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A service's published port: who gets one that is contested, the warnings about that, and the source address that a task sees.
#
# covers: cli/services/port-warnings.* lib/firewall/ports/unprivileged-listener.h

# shellcheck disable=SC2030,SC2031,SC2154 # bats runs each test in a subshell; tests/lib sets variables
load ../../lib/cluster
load service-clients

setup() {
	hosts_setup
	crowd_start
}
teardown() {
	crowd_stop
	hosts_teardown
}

# program PORT OPTIONS [COMMAND…]: a server on host a that answers "program".  OPTIONS: socat's
program() {
	host_background a "${@:3}" socat "TCP4-LISTEN:$1,fork,reuseaddr$2" 'SYSTEM:echo program' >/dev/null 2>&1
	wait_for_server tcp "$1" on_host a
}
# answered_from HOST ADDRESS PORT WHO
answered_from() { [[ $(on_host "$1" socat -T 10 - "TCP:$2:$3,connect-timeout=10" </dev/null 2>&1) == "$4" ]]; }

# warns PATTERN ARGUMENT…: heddle service succeeds, and that is all of its standard error besides the changes
warns() {
	local said
	said=$(heddle a service "${@:2}" 2>&1 >/dev/null)
	said=$(sed '/^changed /d' <<<"$said")
	# shellcheck disable=SC2053 # a pattern
	[[ $said == ${1:+heddle: warning: }$1 && $said != *$'\n'* ]] || { echo "said: $said" >&2; return 1; }
}

contested_ports_get_warnings() {
	local a
	a=$(host_ip a)
	host_start outside
	heddle a network create --driver overlay web
	container_attach a task --network web --alias shop
	container_serve a task 'SYSTEM:echo task'
	container_attach a own --network web -p 8083:80
	container_serve a own 'SYSTEM:echo own'
	program 8080 ''
	program 8081 ,bind=127.0.0.1
	program 8082 '' setpriv --reuid 1234 --regid 1234 --clear-groups
	program 8084 ,bind=127.0.0.1
	program 8085 ",bind=$a"

	warns 'socat (process *) keeps tcp port 8080 on this host, *service shop*' create --network web -p 8080:80 -p 9090:80 shop
	warns '* keeps tcp port 8081 at this host?s loopback address*' update --publish-add 8081:80 shop
	warns 'service shop takes the clients of tcp port 8082 * from socat *' update --publish-add 8082:80 shop
	warns 'container *own* keeps tcp port 8083 on this host*' update --publish-add 8083:80 shop
	warns '' update --publish-add "$a:8084:80" --publish-add 8080:80/udp --publish-add 80 shop
	warns '* keeps tcp port 8085 on this host*' update --publish-add 10.99.0.0/16:8085:80 shop
	warns '' update --label-add a=b shop

	wait_for answered_from outside "$a" 8084 task
	wait_for answered_from outside "$a" 8085 program
	answered_from outside "$a" 8080 program
	answered_from outside "$a" 8081 task
	answered_from a 127.0.0.1 8081 program
	answered_from outside "$a" 8082 task
	answered_from outside "$a" 8083 own
	answered_from a 127.0.0.1 8084 program
	fails_with refused on_host outside socat /dev/null "TCP6:[$(host_ip6 a)]:8082"

	# A program that starts later gets the port too.
	program 9090 ''
	wait_for answered_from outside "$a" 9090 program

	heddle a network create --driver overlay --ipv6 dual
	warns '' create --network dual -p '[::]:7000:80' both
}

@test "create and update warn of a port that the host uses otherwise" {
	cluster_start a
	contested_ports_get_warnings
}

# source_is SOURCE HOST CONTAINER|- ADDRESS PORT: what the task on b sees
source_is() { [[ $(asks "${@:2}") == "b/task $1 "* ]] || { asks "${@:2}" >&2; return 1; }; }

@test "a task sees the source addresses that docs/services.md lists" {
	local a b vip mesh6=fd53:6865:6464:6c65:77::3
	services_start a b
	host_start outside
	a=$(host_ip a) b=$(host_ip b)
	heddle a service create --network web -p 8080:80 hello
	task b task hello
	container a client
	container b neighbour
	heddle a network create here
	container_attach a bridged --network here
	vip=$(vip a hello)
	asks_all b/task <<-END
		outside - $a 8080
		outside - $b 8080
		a client $vip 80
		b neighbour $vip 80
	END
	address() { in_container "$@" ip -j -4 address show eth0 | jq -r '.[0].addr_info[0].local'; }
	own_address() { on_host "$1" ip -j -4 route get "$(address b task)" | jq -r '.[0].prefsrc'; }

	source_is "$(host_ip outside)" outside - "$a" 8080
	source_is "$a" a - "$a" 8080
	source_is 169.254.77.3 a - 127.0.0.1 8080
	source_is 169.254.77.3 b - 127.0.0.1 8080
	source_is 169.254.77.3 a - "$b" 8080
	source_is 169.254.77.3 a client "$a" 8080
	source_is 169.254.77.3 a bridged "$a" 8080
	source_is "$mesh6" a client "$(host_ip6 a)" 8080
	source_is "$(address a client)" a client "$vip" 80
	source_is "$(own_address a)" a - "$vip" 80
	source_is "$(own_address b)" b task "$vip" 80
	if on_host b sysctl -qw net.bridge.bridge-nf-call-iptables=1; then
		source_is "$(address b neighbour)" b neighbour "$vip" 80
		source_is "$(address b neighbour)" b neighbour "$b" 8080
		on_host b sysctl -qw net.bridge.bridge-nf-call-iptables=0
	fi
	source_is "$(own_address b)" b neighbour "$vip" 80
	source_is 169.254.77.3 b neighbour "$b" 8080
}
