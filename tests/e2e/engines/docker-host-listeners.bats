#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-host-listeners - where heddle allocates a Docker container's ports, it takes none from a program of the host
#
# covers: drivers/docker/{host-listeners,sandbox-process}.* plugins/chained/portmap-conflicts.*

# shellcheck disable=SC2154 # set by the library
load ../../lib/cluster
load ../../lib/engine

HOST=10.99.0.1

setup() {
	need_dockerd
	hosts_setup
	host_start a b
	docker_host a
	network_new a direct --subnet 10.61.1.0/24 -o ports=heddle
}
teardown() { docker_teardown; hosts_teardown; }

# start_is_refused PORT/PROTOCOL NETWORK OPTION…
start_is_refused() { docker_refused a "cannot publish port $1: address already in use: " run --rm --detach --network "${@:2}" bb; }
# is_served_by ADDRESS PORT: by the server at that address, for a client of the host's port
is_served_by() { [[ $(at b "$PY_DIR/addresses.py" tcp $HOST "$2" 1) == *" to $1" ]]; }

# hold_socket FAMILY TYPE ADDRESS PORT [LEVEL OPTION VALUE]: of host a, in Python's words
hold_socket() {
	daemon_start a "socket-$4" python3 -IS -c "
import signal
from socket import *
s = socket($1, $2)
${5:+s.setsockopt($5, $6, $7)}
s.bind(('$3', $4))
if s.type == SOCK_STREAM: s.listen()
signal.pause()"
	wait_for has_socket "$4"
}
has_socket() { [[ -n $(on_host a ss -Hlntu "sport = :$1") ]]; }

@test "a start that would take a program's port fails and leaves nothing, also beside Docker's macvlan" {
	listen a 22
	start_is_refused 22/tcp direct -p 22:22
	[[ $output == *'(process '*') listens on it'*HEDDLE_DOCKER_TAKE_PORTS=1* ]] || fail "$output"
	start_is_refused 22/udp direct -p 0.0.0.0:22:22/udp
	is_served_by $HOST 22

	network_new a home
	docker a network create -d macvlan -o parent=eth0 --subnet 10.99.0.0/24 --ip-range 10.99.0.192/28 lan
	docker a create --name git --network home -p 22:22 bb
	docker a network connect lan git
	docker_refused a 'cannot publish port 22/tcp' start git
	is_served_by $HOST 22
	fails_with "port 22" heddle a why host git:22
	[[ -z $(heddle a ps --quiet) ]]

	stop_listeners
	wait_for not has_socket 22
	docker a start git
}

# bats test_tags=slow
@test "other overlaps start, and doctor warns" {
	hold_socket AF_INET SOCK_DGRAM 0.0.0.0 67 SOL_SOCKET SO_BINDTODEVICE "b'lo'"
	hold_socket AF_INET SOCK_DGRAM 0.0.0.0 81
	hold_socket AF_INET6 SOCK_STREAM :: 82 IPPROTO_IPV6 IPV6_V6ONLY 1
	hold_socket AF_INET SOCK_STREAM 0.0.0.0 83
	hold_socket AF_INET SOCK_DGRAM 0.0.0.0 40000
	hold_socket AF_INET SOCK_STREAM 0.0.0.0 40001
	run_on a many direct -p 67:67/udp -p 81:81/tcp -p 82:82 -p $HOST:83:83 -p 40000:40000/udp
	wait_for doctor_matches a 'udp port 67 of this host is published for many of direct, and python3'
	docker a rm --force many

	start_is_refused 40001/tcp direct -p 40001:80
	network_new a dual --ipv6 --subnet fd61:2::/64 -o ports=heddle
	start_is_refused 82/tcp dual -p 82:82
	run_on a ipv4 dual -p 0.0.0.0:82:82
}

# serve_at ADDRESS PORT [COMMAND…]: a program of host a that answers TCP clients with "host"
serve_at() {
	daemon_start a "server-$1-$2" "${@:3}" python3 -IS -c "
from socket import *
s = create_server(('$1', $2), family=AF_INET6 if ':' in '$1' else AF_INET)
while True: s.accept()[0].sendall(b'host\n')"
	wait_for has_server_at "$1" "$2"
}
has_server_at() { [[ -n $(on_host a ss -Hlnt "src [$1]:$2") ]]; }
is_program() { [[ $(at "$1" busybox nc -w 1 "$2" "$3" </dev/null) == host ]]; }

# bats test_tags=slow
@test "a program keeps the one address at which it listens, unless it is a user's, or the container names it" {
	serve_at 127.0.0.53 80
	serve_at ::1 80
	serve_at $HOST 80
	run_tracked web direct --ip 10.61.1.80 -p 80:80 -p 8080:80
	listen web 80
	wait_for connects a 127.0.0.1 80
	wait_for connects b "$(host_ip6 a)" 80
	is_program a 127.0.0.53 80
	is_program a ::1 80
	is_program b $HOST 80
	not doctor_matches a 'port 80 of this host'
	heddle a why host 127.0.0.53:80

	serve_at $HOST 8080 setpriv --reuid 1000 --regid 1000 --clear-groups
	on_host a nft delete table inet heddle
	heddle a repair
	connects a 127.0.0.1 80
	is_program b $HOST 80
	is_served_by 10.61.1.80 8080
	docker a rm --force web
	wait_for has_no_elements a

	run_tracked web direct --ip 10.61.1.80 -p 80:80 -p $HOST:80:80
	listen web 80
	wait_for is_served_by 10.61.1.80 80
	is_program a 127.0.0.53 80
}

# bats test_tags=slow
@test "a running container is connected all the same, and keeps the port through a repair" {
	network_new a closed --internal
	docker a network create --internal theirs
	run_tracked git theirs -p 22:22 --stop-signal KILL
	run_tracked web closed -p 80:80
	listen a 22 80
	listen git 22
	listen web 80
	docker a network connect --ip 10.61.1.22 direct git
	docker a network connect --ip 10.61.1.80 direct web
	wait_for is_served_by 10.61.1.22 22
	wait_for is_served_by 10.61.1.80 80

	on_host a nft delete table inet heddle
	heddle a repair
	wait_for is_served_by 10.61.1.22 22
	docker_refused a 'cannot publish port 22/tcp' restart git
	wait_for is_served_by $HOST 22
}

# bats test_tags=slow
@test "a container that runs on Docker's macvlan gets only its free ports by a connect" {
	network_new a home --subnet 10.61.2.0/24
	docker a network create -d macvlan -o parent=eth0 --subnet 10.99.0.0/24 --ip-range 10.99.0.192/28 lan
	run_tracked git lan -p 22:22 -p 8080:80
	listen a 22
	listen git 22 80
	docker a network connect --ip 10.61.2.22 home git
	wait_for is_served_by 10.61.2.22 8080
	is_served_by $HOST 22
	grep -q 'port 22/tcp of endpoint .* on network home is not published: ' "$BATS_TEST_TMPDIR/driver-a.log"
}

# bats test_tags=slow
@test "doctor does not take the container's own docker-proxy for a rival" {
	run_on a web direct -p 8080:80
	docker a network connect bridge web
	wait_for has_socket 8080
	wait_for heddle a check web
	not doctor_matches a 'also uses it'
}

# bats test_tags=slow
@test "with the variable that the error names, the container takes the port" {
	driver_end a
	HEDDLE_DOCKER_TAKE_PORTS=1 driver_start a
	listen a 22
	run_tracked git direct --ip 10.61.1.22 -p 22:22
	listen git 22
	wait_for is_served_by 10.61.1.22 22
}
