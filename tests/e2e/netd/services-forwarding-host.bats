#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154 # bats and tests/lib set variables
#
# A host that only forwards a published port has an empty table of rows in the service's network, or none if it runs 2.6.0.
#
# covers: overlay/rows/initial-sync.c

load ../../lib/cluster
load service-clients

setup() { hosts_setup; crowd_start; }
teardown() { crowd_stop; hosts_teardown; }

# follows_after_restarts OLD: the host OLD runs 2.6.0.  a and b have tasks, and c has no container at first.
follows_after_restarts() {
	local host BEFORE
	local -A netd=([a]=$NETD [b]=$NETD [c]=$NETD)
	build_before 2.6.0
	netd[$1]=$BEFORE
	host_start a b c outside
	NETD=${netd[a]} cluster_found a
	for host in b c; do NETD=${netd[$host]} cluster_join $host a; done
	settle a b c
	services_network a b c
	heddle a service create --network web -p 8080:80 hello
	service_everywhere hello b c
	task a t1 hello
	task b t2 hello
	entrances() { local host; for host in a b c; do echo "outside - $(host_ip $host) 8080"; done; }

	for host in a c; do
		netd_stop $host
		NETD=${netd[$host]} netd_start $host
		heddle b service drain -t 0 t2
		asks_all a/t1 <<<"$(entrances)"
		heddle b service drain --off t2
		asks_all a/t1 b/t2 <<<"$(entrances)"
		settle a b c
	done

	# Rows follow the empty table.
	task c t3 hello
	asks_all a/t1 b/t2 c/t3 <<<"$(entrances)"
	settle a b c
}

# bats test_tags=slow
@test "a restarted netd of 2.6.0 follows a drain beside a host that only forwards" { follows_after_restarts a; }

# bats test_tags=slow
@test "a restarted netd follows a drain beside a host of 2.6.0 that only forwards" { follows_after_restarts c; }
