#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-resolver - the resolver in a Docker container: when a query waits or is dropped, and clients that keep their socket
#
# covers: drivers/docker/{resolver.*,dns-lookup.c,dns-redirect.c,endpoint-names.*,join-wait.*} tests/stored/zone-5.txt

# shellcheck disable=SC2016,SC2154 # a script for the host's shell; variables of the library
load ../../lib/cluster
load ../../lib/engine

setup() {
	need_dockerd
	hosts_setup
	host_start a
	docker_host a
	network_new a closed --subnet 10.7.1.0/24 -o allow-egress=api.example:443
	run_tracked client closed --ip 10.7.1.5 --network-alias known
	wait_for resolves client known 10.7.1.5
}
teardown() { show_api || :; docker_teardown; hosts_teardown; }

# silence_api: as while dockerd starts, its socket exists and nothing answers
silence_api() {
	hide_api
	daemon_start a silence python3 -ISc 'import signal, socket
server = socket.socket(socket.AF_UNIX); server.bind("/run/silent.sock"); server.listen(100); signal.pause()'
	wait_for socket_listens a /run/silent.sock
	on_host a mv /run/silent.sock /run/docker.sock
}
end_silence() { show_api && daemon_stop a silence; }
answers() { [[ $(lookup "$1" "$2" A "${4:-udp}") == "$3" ]]; }

# resolves_late NAME ADDRESS: queries by UDP and TCP wait until the driver reads the name, and delay no other query, not even for a wildcard
resolves_late() {
	diff - <(at client "$PY_DIR/late-name.py" "/proc/${HOST_PIDS[a]}/root" closed "$1" known any.wild.example) <<-END
		known: NOERROR 10.7.1.5
		any.wild.example: NOERROR 10.7.1.4
		udp: NOERROR $2
		tcp: NOERROR $2
	END
}

@test "under an egress list, the first query for a neighbour's alias is answered after its start and after a connect" {
	run_on a proxy closed --ip 10.7.1.4 --network-alias '*.wild.example'
	wait_for resolves client any.wild.example 10.7.1.4
	docker a create --name web --network closed --ip 10.7.1.6 --network-alias started bb
	hide_api
	hidden_docker start web
	resolves_late started 10.7.1.6

	docker a network disconnect closed web
	hide_api
	hidden_docker network connect --ip 10.7.1.7 --alias connected closed web
	resolves_late connected 10.7.1.7
}

# bats test_tags=slow
@test "the wait for a neighbour's names ends, even if they never come" {
	docker a create --name web --network closed bb
	hide_api
	hidden_docker start web
	[[ $(lookup client nobody) == NXDOMAIN ]]
	[[ $(lookup client nobody A tcp) == NXDOMAIN ]]
}

# bats test_tags=slow
@test "while dockerd starts, names come from its files, and only a name that cannot be read gets SERVFAIL" {
	docker a create --name web --network closed --ip 10.7.1.6 --network-alias started --network-alias '*.web.example' bb
	silence_api
	hidden_docker start web
	for name in web started any.web.example; do wait_for resolves client $name 10.7.1.6; done
	answers client nobody NXDOMAIN
	on_host a sh -c 'grep -q "$0" /run/heddle/names/*/closed' "$(grep -o 'names=stored' "$TOP_DIR/tests/stored/zone-5.txt")"
	on_host a nft flush ruleset
	heddle a repair | grep repaired
	resolves client started 10.7.1.6

	# Now the driver looks for dockerd's files in the wrong place.
	hidden_docker network disconnect closed web
	host_mount_etc a
	on_host a install -D /dev/stdin /etc/docker/daemon.json <<<'{"data-root": "/elsewhere"}'
	on_host a rm /run/docker.pid
	hidden_docker network connect --ip 10.7.1.7 --alias connected closed web
	wait_for answers client connected SERVFAIL
	answers client connected SERVFAIL tcp
	resolves client known 10.7.1.5
	end_silence
	wait_for resolves client connected 10.7.1.7
	answers client nobody NXDOMAIN
}

# bats test_tags=slow
@test "while dockerd starts, a name that two networks have resolves in Docker's order" {
	docker a network create --subnet 10.7.2.0/24 first
	network_new a shared --subnet 10.7.3.0/24
	docker a create --name own --network first --ip 10.7.2.6 --network-alias db bb
	docker a create --name other --network shared --ip 10.7.3.6 --network-alias db --network-alias '*.other.example' bb
	docker a create --name app --network first bb
	docker a network connect shared app
	docker a create --name job --network first bb
	docker a network connect closed job
	silence_api
	hidden_docker start own other app
	track_hidden app
	wait_for resolves app any.other.example 10.7.3.6
	resolves app db 10.7.2.6

	# Under a list of names, a new client's query waits until its other networks are known.
	hidden_docker start job
	track_hidden job
	wait_for on_host a sh -c 'grep -q " job.* names=stored" /run/heddle/names/*/closed'
	resolves job db 10.7.2.6 3>&- 4>&- &
	client=$!
	resolves job known 10.7.1.5
	end_silence
	wait $client
}

# bats test_tags=slow
@test "a client that keeps its UDP socket follows the resolver through a connect, a restart and a disconnect" {
	local upstream port
	stub_resolver a
	upstream=$!
	docker a network create --subnet 10.7.2.0/24 old
	network_new a new --subnet 10.7.3.0/24
	container_attach a app --network new --ip 10.7.3.200
	run_tracked proxy old --ip 10.7.2.2
	# from_port PORT NAME ANSWER: to conntrack, queries from one port are those of one socket
	from_port() { [[ $(lookup proxy "$2" A "from=$1" wait=1) == "$3" ]]; }
	wait_for from_port 4000 proxy 'NOERROR 10.7.2.2'

	# Docker's response to a query that is in flight must not bring the old flow back, also with the SNAT of its nftables backend.
	port=$(at proxy ss -Hlun src 127.0.0.11 | grep -o '11:[0-9]*')
	at proxy nft "table ip dns { chain source { type nat hook postrouting priority srcnat; ip saddr 127.0.0.11 udp sport ${port#*:} snat to :53; }; }"
	kill -STOP "$upstream"
	lookup proxy late.example.com A from=4000 wait=0.1
	docker a network connect new proxy
	wait_for at proxy nft list table inet heddle-docker
	kill -CONT "$upstream"
	wait_for resolves proxy www.example.com 192.0.2.7
	wait_for 10 from_port 4000 app 'NOERROR 10.7.3.200'

	resolvers_of a | xargs kill -KILL
	wait_for not at proxy nft list table inet heddle-docker
	from_port 4001 www.example.com 'NOERROR 192.0.2.7'
	heddle a network create wake # each pass of heddle-docker --watch restarts it
	wait_for resolves proxy app 10.7.3.200
	wait_for 10 from_port 4001 app 'NOERROR 10.7.3.200'

	docker a network disconnect new proxy
	wait_for not at proxy nft list table inet heddle-docker
	wait_for 10 from_port 4001 www.example.com 'NOERROR 192.0.2.7'
}

# bats test_tags=slow
@test "the resolver forwards 1,024 queries at a time, and drops further ones" {
	(($(ulimit -Hn) >= 6000)) || skip "the hard limit on open files is below 6000"
	name_server a 127.0.0.9 9:-1
	heddle a network update --allow-egress-add dns --dns-servers-add 127.0.0.9 closed
	is_forwarded() { lookup client probe.example.com A wait=0.2 >/dev/null; grep -q probe "$BATS_TEST_TMPDIR/dns-a"; }
	wait_for is_forwarded
	[[ $(at client "$PY_DIR/dns_udp_load.py" 127.0.0.11 53 1100 known) == 0 ]]
	(($(at client ss -Hun dst 169.254.53.53:53 | wc -l) == 1024))
}

# bats test_tags=slow
@test "the resolver serves 32 TCP connections, and the next one when one of them is closed" {
	at client python3 -IS - <<-'END'
		import select, socket

		QUERY = b"\0\7\1\0\0\1\0\0\0\0\0\0\5known\0\0\1\0\1"

		def ask():
		    connection = socket.create_connection(("127.0.0.11", 53), timeout=60)
		    connection.sendall(len(QUERY).to_bytes(2, "big") + QUERY)
		    return connection

		def is_answered(connection):
		    return connection.recv(512).endswith(socket.inet_aton("10.7.1.5"))

		served = [ask() for _ in range(32)]
		assert all(map(is_answered, served))
		waiting = ask()
		assert select.select(served + [waiting], [], [], 0.3)[0] == []
		served.pop().close()
		assert is_answered(waiting)
		assert select.select(served, [], [], 0)[0] == []
	END
}
