#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# No traffic goes to where it cannot arrive: hosts that are dead, have just returned, or cannot be reached from here.
#
# covers: overlay/rows/stale-rows.c netd/networks/{dns-zones,tunnel-probe}.c netd/services/backend-tasks.c lib/names/responder.*
# covers: host/why/{service-vip,remote-node}.* cli/doctor/cluster.c cli/cluster-status.c cli/services/{missing-replicas,drain}.*

# shellcheck disable=SC2016,SC2154 # jq programs; tests/lib sets variables
load ../../lib/cluster
load service-clients

setup() { hosts_setup; crowd_start; }
teardown() { crowd_stop; hosts_teardown; }

# says TEXT HOST ARGUMENT…: the output of heddle has TEXT, whatever its status
says() {
	run heddle "${@:2}"
	[[ $output == *"$1"* ]] || { echo "heddle ${*:3}: $output" >&2; return 1; }
}
# answer HOST CONTAINER NAME
answer() { in_container "$1" "$2" "$PY_DIR/dns.py" lookup "$3" A; }
answer_is() { [[ $(answer "$1" "$2" "$3") == "$4" ]]; }
# was_forwarded NAME: the upstream server has got a query for it
was_forwarded() { grep -q "^1 [a-z]* $1 " "$BATS_TEST_TMPDIR/asked"; }
forwards() {
	in_container a app "$PY_DIR/dns.py" lookup "$1" A wait=1 >/dev/null
	was_forwarded "$1"
}

# bats test_tags=slow
@test "a dead host's names are answered here while the upstream server is silent, and stay gone when it returns" {
	cluster_start a b
	gateway_answers a b
	host_background a "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/asked" 127.0.0.1=1:-1 >/dev/null 2>&1
	disown
	wait_for_server udp 53 on_host a
	on_host a sh -c 'echo nameserver 127.0.0.1 >/run/resolv && mount --bind /run/resolv /etc/resolv.conf'
	heddle a network create --scope swarm --subnet 10.77.0.0/24 web
	heddle a network create --scope swarm other
	network_everywhere web b
	network_everywhere other b
	heddle a service create --network web -p 5432:80 db
	says 'service db has no task' a cluster status
	container a app --resolv-conf --alias shared
	container_attach a stranger --network other
	container b primary --ip 10.77.0.200 --alias db --alias shared --alias db.example.com
	names a <<<'app primary A soon: NOERROR 10.77.0.200'

	host_off b
	# The status page has a note while b is suspect.
	is_shown_dead() {
		run heddle a cluster status
		! grep -q '^b  *suspect' <<<"$output" || [[ $output == *'node b at 10.99.0.2:4794 does not answer'* ]] ||
			{ echo "$output" >&2; exit 1; }
		grep -q '^b  *dead' <<<"$output"
	}
	wait_for is_shown_dead
	wait_for not says primary a names web
	names a <<-END
		app primary A soon: NXDOMAIN
		app primary AAAA tcp: NXDOMAIN
		app primary.heddle.internal A: NXDOMAIN
		app shared A: NOERROR $(container_address a app 4)
	END
	wait_for forwards db.example.com
	not was_forwarded primary
	says 'the service db has only tasks on nodes that do not answer: primary on b' a why app db:80
	says 'primary on b' a why :5432
	says 'service db refuses connections: all its tasks are on nodes that do not answer' a cluster status
	container_new a second
	fails_with 'is used by container primary (' heddle a attach --network web --ip 10.77.0.200 second
	fails_with 'on node b, which does not answer' heddle a attach --network web --ip 10.77.0.200 second

	# A restarted netd takes b for alive at first.
	netd_stop a
	netd_start a
	not says primary a names web
	netd_ask a service.inspect '{"name": "db"}' | jq_true '.running == 0 and .lost == 1'
	wait_for sees a b dead
	netd_ask a node.list | jq_true '.nodes[] | select(.name == "b").dead_before_start'
	not was_forwarded primary
	# The name is no concern of a client on another network.
	asks_upstream() {
		in_container a stranger "$PY_DIR/dns.py" lookup primary A wait=1 >/dev/null
		was_forwarded primary
	}
	wait_for asks_upstream

	host_on b
	has_returned() {
		not says primary a names web || { echo "revived: $output" >&2; exit 1; }
		is_settled a b
	}
	wait_for has_returned
	container b replica --alias db
	names a <<<"app replica A soon: NOERROR $(container_address b replica 4)"

	# A netd that starts beside running containers publishes nothing new, and they return all the same.
	netd_stop b
	wait_for not says replica a names web
	netd_start b
	settle a b
	wait_for says replica a names web

	host_off b
	wait_for not says replica a names web
	heddle a node forget --force b
	wait_for forwards replica
}

@test "a host that has never seen a dead host's task does not advise a new one" {
	services_start a b
	heddle b service create --network web db
	container b first
	settle a b
	netd_stop a
	task b primary db
	host_off b
	netd_start a
	wait_for sees a b dead
	says 'no task of service db is known here, but node b does not answer' a cluster status
	container a app --resolv-conf
	wait_for says 'no task of the service db is known here, but node b does not answer' a why app db:80
	heddle a node forget --force b
	wait_for says 'service db has no task' a cluster status
	wait_for says 'the service db has no task' a why app db:80
}

# bats test_tags=slow
@test "a service prefers the tasks that this host can reach, also after a restart of netd" {
	is_unreachable() { netd_ask a tunnel.list | jq_true '.tunnels[] | select(.name == "c").unreachable' >/dev/null; }
	prefers_near() {
		answered_by b/near a app "$at" 80 tcp 20 && answered_by b/near a - "$(host_ip a)" 8080 tcp 20 &&
			answer_is a app tasks.shop "NOERROR $(container_address b near 4)"
	}
	local at
	services_start a b c
	heddle a service create --network web -p 8080:80 shop
	heddle a service create --network web single
	at=$(vip a shop)
	container a app --resolv-conf
	task c far shop
	task c last single
	asks_all c/far <<<"a app $at 80"
	[[ $(crowd hold pooled "$(place a app)" "$at" 80) == c/far* ]]
	task b near shop
	settle a b c

	on_underlay nft 'table bridge cut { chain forward { type filter hook forward priority 0
		iifname "a-eth0" oifname "c-eth0" drop; iifname "c-eth0" oifname "a-eth0" drop; }; }'
	wait_for is_unreachable
	wait_for prefers_near
	names a <<<"app tasks.single A soon: NOERROR $(container_address c last 4)"
	on_host a nft list ruleset | grep -F "$(vip a single) " | grep -qF "$(container_address c last 4)"
	wait_for says 'Running (unreachable from this node)' a service ps shop
	wait_for says 'on node c (10.99.0.3), which is running, but this host cannot reach it' a why app far:80
	status_explains() {
		says 'node c is running, but this host cannot reach it' a cluster status && [[ $output != *4789* ]] &&
			grep -E '^c .* none +none arrive here' <<<"$output"
	}
	wait_for status_explains

	netd_stop a
	netd_start a
	wait_for netd_is_up a
	is_unreachable
	wait_for prefers_near

	joined
	asks_all b/near c/far <<<"a app $at 80"
	[[ $(crowd again pooled) == c/far* ]]
	settle a b c
	run heddle c service drain -t 1 far
	[[ $output == *"far gets no new connections, and 1 old ones are still open after 1 s, from app ($(container_address a app 4))"* ]]
	heddle b service drain -t 0 near
	wait_for says 'far still gets new connections, as its service has no other task' c service drain -t 1 far
}

@test "a host notes that it runs fewer tasks than service scale has asked for" {
	services_start a
	heddle a service create --network web shop
	# An engine whose containers are network namespaces.
	on_host a tee /run/engine >/dev/null <<-END
		#!/bin/sh
		case \$1 in
		ps) ls /run/netns 2>/dev/null | sed 's/\$/ running/' ;;
		run)
			while [ "\$1" != --name ]; do shift; done
			ip netns add "\$2" && "$HEDDLE" --cni-plugin-path "$PLUGINS" attach --network web --alias shop "\$2" ;;
		esac
	END
	on_host a chmod +x /run/engine
	heddle a service scale shop=2 -- /run/engine run image
	not says note a service ls

	heddle a detach shop.2
	on_host a ip netns delete shop.2
	local note='this host runs 1 of the 2 tasks of service shop that heddle service scale last asked for'
	says "note: $note: heddle service scale shop=2" a service ls
	not says note a service ls --quiet
	says "$note" a cluster status
	heddle a doctor --json | jq_true --arg note "$note" 'any(.finding == $note and .severity == "note")'
	heddle a service scale shop=2
	not says note a service ls
}

@test "netd opens a store with a dead node and an unreachable one, and a saved number of tasks is read" {
	host_start a
	on_host a tar -C / --no-overwrite-dir -xf "$TOP_DIR/tests/stored/netd-absence-1.tar.xz"
	netd_start a
	network_everywhere web a
	wait_for sees a b dead
	netd_ask a node.list | jq_true '[.nodes[] | select(.dead_before_start).name] == ["b"]'
	says 'this host runs 0 of the 2 tasks of service shop' a service ls
}

# bats test_tags=slow
@test "a node of the last release returns from the dead, and that release opens a store with a dead node" {
	local BEFORE after=$NETD
	build_before ''
	host_start a b
	cluster_found a
	NETD=$BEFORE cluster_join b a
	settle a b
	services_network a b
	heddle a service create --network web shop
	container a app
	task b one shop
	task a two shop
	container b client
	both_serve() {
		asks_all a/two b/one <<-END
			a app $(vip a shop) 80
			b client $(vip a shop) 80
		END
		wait_for says one a names web
	}
	both_serve

	cut b
	wait_for sees a b dead
	joined
	both_serve

	netd_stop b
	wait_for sees a b dead
	NETD=$BEFORE netd_start b
	both_serve

	netd_stop b
	wait_for sees a b dead
	netd_stop a
	NETD=$BEFORE netd_start a
	NETD=$after netd_start b
	both_serve
	netd_stop a
	NETD=$after netd_start a
	both_serve
}
