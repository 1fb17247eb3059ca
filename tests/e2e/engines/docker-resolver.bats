#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-resolver - when the resolver in a Docker container makes a query wait: for a new container's names, and at its limit
#
# covers: drivers/docker/{resolver.*,dns-lookup.c}

# shellcheck disable=SC2154 # set by the library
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

# While dockerd's socket has another name, the driver cannot read a container's names.
hide_api() { on_host a mv /run/docker.sock /run/hidden.sock; }
show_api() { on_host a mv /run/hidden.sock /run/docker.sock 2>/dev/null; }
hidden_docker() { on_host a "$DOCKER_BIN" -H unix:///run/hidden.sock "$@"; }

# resolves_late NAME ADDRESS: queries by UDP and TCP wait until the driver reads the name, and delay no other query
resolves_late() {
	local transport clients=()
	for transport in udp tcp; do
		lookup client "$1" A $transport >"$BATS_TEST_TMPDIR/$transport" 3>&- 4>&- &
		clients+=($!)
	done
	resolves client known 10.7.1.5
	show_api
	wait "${clients[@]}"
	for transport in udp tcp; do
		[[ $(<"$BATS_TEST_TMPDIR/$transport") == "NOERROR $2" ]] || fail "$transport: $(<"$BATS_TEST_TMPDIR/$transport")"
	done
}

@test "under an egress list, the first query for a neighbour's alias is answered after its start and after a connect" {
	docker a create --name web --network closed --ip 10.7.1.6 --network-alias started bb
	hide_api
	hidden_docker start web
	resolves_late started 10.7.1.6

	docker a network disconnect closed web
	hide_api
	hidden_docker network connect --ip 10.7.1.7 --alias connected closed web
	resolves_late connected 10.7.1.7
}

@test "the wait for a neighbour's names ends, even if they never come" {
	docker a create --name web --network closed bb
	hide_api
	hidden_docker start web
	[[ $(lookup client nobody) == NXDOMAIN ]]
	[[ $(lookup client nobody A tcp) == NXDOMAIN ]]
}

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
