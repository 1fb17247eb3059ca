# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2154,SC2317 # jq programs; tests/lib sets variables, and calls by name
#
# service-clients - a cluster's services, and their tasks and clients in one process, crowd.py; load it after cluster.bash
#
#	setup()    { hosts_setup; crowd_start; }
#	teardown() { crowd_stop; hosts_teardown; }
#
#	@test "a task answers" {
#		services_start a b		# with the network web
#		heddle a service create --network web hello
#		task b t1 hello
#		container a c1
#		asks a c1 "$(vip a hello)" 80	# b/t1 10.20.0.7
#	}
#
# crowd.py runs all servers and clients in one process.

# ---- the crowd ------------------------------------------------------------------

crowd_start() {
	CROWD=$BATS_TEST_TMPDIR/crowd
	setpriv --pdeathsig KILL "$PY_DIR/crowd.py" "$CROWD" >"$CROWD.log" 2>&1 3>&- &
	CROWD_PID=$!
	wait_for test -S "$CROWD"
}

crowd_stop() { kill -KILL "$CROWD_PID" 2>/dev/null || :; }

# crowd COMMAND…: see crowd.py.  It limits each request to 10 s, so this covers a series of 60.  After that, socat gives up silently.
crowd() { socat -t 600 - "UNIX-CONNECT:$CROWD" <<<"$*"; }

# failed FROM [KILLED]: failed requests since FROM, except those that were connected at the time of the kill
failed() {
	crowd report "$1" | jq -c --argjson killed "${2:--1}" '.failed[] | select(.connected == null or .connected > $killed)'
}

# none_failed FROM [KILLED]: no request failed, none from before this call is overdue, and no packet is being lost
none_failed() {
	local called
	called=$(crowd now)
	# On a busy machine some later request is always pending.  Such a request counts only while it retransmits.
	none_waits() {
		failed "$@" | jq -c --argjson called "$called" 'select(.why != "waits" or .at < $called or .retransmits)' \
			>"$BATS_TEST_TMPDIR/failed"
		! grep -q '"waits"' "$BATS_TEST_TMPDIR/failed"
	}
	if ! wait_for none_waits "$@" || [[ -s $BATS_TEST_TMPDIR/failed ]]; then
		head -n 20 "$BATS_TEST_TMPDIR/failed" >&2
		return 1
	fi
}

# place HOST [CONTAINER]: its network namespace
place() {
	local root=/proc/${HOST_PIDS[$1]}
	if (($# > 1)); then echo "$root/root/run/netns/$2"; else echo "$root/ns/net"; fi
}

# ---- hosts, containers and tasks ------------------------------------------------------

# services_start HOST…: a cluster with the dual-stack network web, with DNS.  The hosts' resolv.conf lists no server, so that no
# query leaves the test.
services_start() {
	cluster_start "$@"
	services_network "$@"
}

# services_network HOST…: create the network web in a running cluster
services_network() {
	local host
	for host; do
		on_host "$host" sh -c ': >/run/none && mount --bind /run/none /etc/resolv.conf'
	done
	heddle "$1" network create --driver overlay --ipv6 --dns web >/dev/null
	network_everywhere web "$@"
}

# container HOST NAME [OPTION…]: on the network web
container() {
	container_new "$1" "$2"
	heddle "$1" attach --network web "${@:3}" "$2" >/dev/null
}

# task HOST NAME SERVICE [PORT…]: a task that is already listening on port 80, or on PORT…, when it joins the network
task() {
	local ports=("${@:4}")
	container_new "$1" "$2"
	crowd serve "$1/$2" "$(place "$1" "$2")" "${ports[@]:-80}"
	heddle "$1" attach --network web --alias "$3" "$2" >/dev/null
}

# task_kill HOST NAME: simulate a container's death, followed by the engine's DEL
task_kill() {
	crowd end "$1/$2"
	heddle "$1" detach "$2"
	on_host "$1" ip netns delete "$2"
}

# host_kill HOST: an unannounced power failure; sets $KILLED to its time
host_kill() {
	on_underlay ip link delete "$1-eth0"
	# shellcheck disable=SC2034 # for the tests
	KILLED=$(crowd now)
	crowd end "$1/"
	host_stop "$1"
}

# vip HOST SERVICE [FAMILY]: its VIP, as HOST knows it
vip() {
	heddle "$1" service inspect "$2" | jq -r --arg v6 "${3:-4}" \
		'.[0].Endpoint.VirtualIPs[].Addr | sub("/.*"; "") | select(contains(":") == ($v6 == "6"))'
}

# asks HOST CONTAINER|- ADDRESS PORT [tcp|udp [TIMES]]: print one line per request: the task that responded and the source address
# that it saw
asks() {
	local from
	if [[ $2 == - ]]; then from=$(place "$1"); else from=$(place "$1" "$2"); fi
	crowd ask "$from" "${@:3}"
}

# asked HOST CONTAINER|- …: the unique names of the tasks that respond
asked() { asks "$@" | awk '{ print $1 }' | sort -u | paste -sd ' '; }

# asks_all TASK…: for each input line "HOST CONTAINER|- ADDRESS PORT [KIND]", wait until exactly these tasks respond.  20 tries
# miss one of two tasks in 2 of a million cases.
asks_all() {
	local from container to port kind got
	while read -r from container to port kind; do
		wait_for answered_by "$*" "$from" "$container" "$to" "$port" "${kind:-tcp}" $((10 * $#)) ||
			{ echo "$from/$container at $to:$port ${kind:-}: '$got' instead of '$*'" >&2; return 1; }
	done
}

# answered_by TASKS HOST …: compare TASKS with the output of asked(), which is stored in asks_all()'s $got
answered_by() {
	got=$(asked "${@:2}")
	[[ $got == "$1" ]]
}

# service_everywhere SERVICE HOST…: waits until all of them know it
service_everywhere() {
	local service=$1 host
	shift
	for host; do
		wait_for service_known "$host" "$service"
	done
}
service_known() { heddle "$1" service inspect "$2" >/dev/null 2>&1; }

# cut HOST…: partition these hosts from all others; joined: heal the partition
cut() {
	local ports
	ports=$(printf '"%s-eth0", ' "$@")
	on_underlay nft "table bridge cut { chain forward { type filter hook forward priority 0
		iifname { $ports } oifname != { $ports } drop
		iifname != { $ports } oifname { $ports } drop; }; }"
}
joined() { on_underlay nft delete table bridge cut; }

# names HOST <<<"CONTAINER NAME TYPE [OPTION…]: ANSWER": see dns.py
names() { on_host "$1" "$PY_DIR/dns.py" ask /run/netns/; }
