#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Membership: joining, restarting and leaving.
#
# covers: overlay/{base,members}/*
# covers: netd/cluster/{advertise*,clo*,cluster.*,event*,gossip*,join*,pending*,private.h,register*,status.c,vmgenid.c}
# covers: netd/transport/* netd/node/node-state.* lib/base/metrics.* tests/e2e/golden/metrics.txt docs/metrics.md

# shellcheck disable=SC2016 # jq programs
bats_require_minimum_version 1.5.0
load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

listens() { [[ -n $(on_host "$1" ss -Hlntu "sport = :$NETD_PORT") ]]; }

@test "nodes join, restart with their identity, and leave" {
	cluster_start a b c
	local id was
	id=$(node_id b)
	was=$(generation a b)
	on_host a curl -sf --unix-socket /run/heddle/metrics.sock http://netd/metrics | metrics_are_known heddle_netd_

	netd_stop b
	netd_start b
	wait_for all_see_all a b c
	wait_for started_after "$was" a b
	[[ $(node_id b) == "$id" ]]
	# Logged at the join, and not again for the stored member.
	[[ $(netd_log b | grep -c 'node a at .* is there') == 1 ]]

	netd_ask c leave
	phase_is c none
	! listens c || return 1
	wait_for sees a c left
	wait_for sees b c left
	run netd_ask c node.list
	[[ $status -ne 0 && $output == *"in no cluster"* ]]

	# It can rejoin under its old name, with a new identity.
	cluster_join c a
	wait_for sees b c alive
}

@test "a pending join reports why it waits, and a new join replaces it" {
	host_start a b
	cluster_found a
	netd_run b join "$(token_create a)" 10.99.0.77
	netd_start b
	tells() { netd_ask b status | jq_true --arg text "$1" '.why | contains($text)' >/dev/null; }
	wait_for tells "will retry: 10.99.0.77:4794: connect: "
	run netd_ask b node.list
	[[ $status -ne 0 && $output == *"will retry: 10.99.0.77"* ]]
	# An operator's join is tried once, and neither leaves any state.
	run netd_run b join "$(token_create a)" 10.99.0.78
	[[ $status -ne 0 && $output == *"10.99.0.78:4794: connect: "* ]]
	fails_with "that is this host's own address" netd_run b join "$(token_create a)" "$(host_ip b)"
	tells "in no cluster: create one with heddle cluster init, or join one with heddle cluster join"
	listens a
	! listens b || return 1 # it is in no cluster
	run netd_run b join "$(token_create a)" 10.99.0.1
	[[ $status -eq 0 && $output == *"heddle node ls"* ]]
	wait_for all_see_all a b
}

# crowd_start HOST N: N netd instances, each in a network namespace of its own, since they would undo each other's rules in one.
# HOST routes between them: on one segment, N * N neighbours would overflow the kernel's table.
crowd_start() {
	on_host "$1" sysctl -qw net.ipv4.ip_forward=1
	on_host "$1" setpriv --pdeathsig KILL sh -ec "for i in \$(seq $2); do
			ip netns add n\$i
			ip link add n\$i up type veth peer name eth0 netns n\$i
			ip route add 10.99.1.\$i dev n\$i
			printf '%s\n' 'link set lo up' 'link set eth0 up' \"address add 10.99.1.\$i/32 dev eth0\" \
				'route add default via $(host_ip "$1") dev eth0 onlink' | nsenter --net=/run/netns/n\$i ip -batch -
			printf '%s\n' name=n\$i listen=10.99.1.\$i advertise=10.99.1.\$i docker-socket=off \
				data-dir=/var/lib/n\$i run-dir=/run/n\$i cni-conf-dir=/run/n\$i/cni >/run/n\$i.conf
			nsenter --net=/run/netns/n\$i setpriv --pdeathsig KILL $NETD --config /run/n\$i.conf &
		done; wait" >>"$BATS_TEST_TMPDIR/crowd.log" 2>&1 3>&- &
	# shellcheck disable=SC2034,SC2154 # tests/lib ends it; a key, no variable
	NETD_PIDS[crowd]=$!
}
crowd_answers() { [[ $(on_host "$1" sh -c 'cat /proc/[0-9]*/net/unix 2>/dev/null' | grep -oE '/run/n[0-9]+/netd[.]sock$' | sort -u | wc -l) -eq $2 ]]; }
# knows HOST N [SOCKET]: one of them reports N members alive
knows() { [[ $(NETD_CONTROL=${3:-/run/heddle/netd.sock} netd_ask "$1" status | jq .cluster.alive) -eq $2 ]]; }

# crowd_joins N: N nodes join through one at the same time
crowd_joins() {
	local n=$1
	host_start a b
	cluster_found a
	on_host a ip route add 10.99.1.0/24 via "$(host_ip b)"
	crowd_start b "$n"
	wait_for crowd_answers b "$n"
	# All share this machine's CPUs, so a connect may time out.  It is repeated, and must not be due to a full backlog.
	on_host b sh -c "for i in \$(seq $n); do
			for try in 1 2 3 4 5; do
				said=\$($NETD --config /run/n\$i.conf join $(token_create a) $(host_ip a) 2>&1) && exit
				case \$said in *'connect: Connection timed out'*) ;; *) break ;; esac
			done && echo \"failed: \$said\" &
		done; wait" >"$BATS_TEST_TMPDIR/failed"
	[[ ! -s $BATS_TEST_TMPDIR/failed ]] || { cat "$BATS_TEST_TMPDIR/failed" >&2; return 1; }
	[[ $(on_host a nstat -asz TcpExtListenDrops) =~ Drops\ +0\  ]]
	wait_for knows a $((n + 1))
	wait_for knows b $((n + 1)) "/run/n$n/netd.sock"
}

@test "twenty nodes join through one at the same time" {
	crowd_joins 20
}

# bats test_tags=slow
@test "seventy nodes join through one at the same time" {
	crowd_joins 70
}

@test "a join requested before netd starts is performed at startup" {
	host_start a b
	cluster_found a
	run netd_run b join "$(token_create a)" "$(host_ip a)"
	[[ $status -eq 0 && $output == "netd will join the cluster when it starts" ]]
	netd_start b
	wait_for all_see_all a b
}

@test "a cluster works over IPv6" {
	host_start a b
	netd_configure a "advertise = $(host_ip6 a)"
	cluster_found a
	netd_start b
	netd_run b join "$(token_create a)" "[$(host_ip6 a)]:$NETD_PORT"
	wait_for phase_is b up
	netd_ask b status | jq_true ".cluster.address == \"[$(host_ip6 b)]:$NETD_PORT\""
	wait_for all_see_all a b
}

@test "nodes with different address families cannot form a cluster" {
	host_start a b
	cluster_found a
	netd_start b
	# a listens on both, and was reached at the one that it does not advertise.
	run netd_run b join "$(token_create a)" "[$(host_ip6 a)]:$NETD_PORT"
	[[ $status -ne 0 && $output == *"addresses of the other family"* ]]
	netd_run b join "$(token_create a)" "$(host_ip a)"
	wait_for all_see_all a b
	netd_configure b "advertise = $(host_ip6 b)"
	netd_stop b
	netd_start b
	told() { netd_log "$1" | grep -q "node $2 is at .* containers there and here do not reach each other"; }
	wait_for told a b
	wait_for told b a
}
