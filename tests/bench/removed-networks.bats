#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What removed networks cost netd: tests/run tests/bench/removed-networks.bats writes build/logs/removed-networks.md.
# REMOVED lists the numbers of networks; the default is "1000 100000".

load ../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

BATCH=10000 # networks in 91 days, after which their tombstones have expired
IDLE_S=20
OUT=$TOP_DIR/build/logs/removed-networks.md

now_ms() { echo $((${EPOCHREALTIME/./} / 1000)); }
cpu_ms() { awk '{ print int($1 / 1e6) }' "/proc/${NETD_PIDS[$1]}/schedstat"; }
heap_mb() { awk '/^RssAnon/ { printf "%.1f", $2 / 1024 }' "/proc/${NETD_PIDS[$1]}/status"; }
store_mb() { on_host "$1" du -k /var/lib/heddle/netd/store.mdb | awk '{ printf "%.1f", $1 / 1024 }'; }
entries() { netd_ask "$1" status | jq .cluster.ledger.entries; }
has_ledger_of() { (($(entries "$1") == $(entries "$2"))); }

# set_clocks DAYS: each netd that starts from now on is so many days ahead
set_clocks() {
	printf '#!/bin/sh\nLD_PRELOAD=%s FAKETIME=+%dd FAKETIME_DONT_FAKE_MONOTONIC=1 exec %s "$@"\n' \
		"$(ls /usr/lib/*/faketime/libfaketime.so.1)" "$1" "$PROGRAM" >"$BATS_TEST_TMPDIR/netd"
	chmod +x "$BATS_TEST_TMPDIR/netd"
	NETD=$BATS_TEST_TMPDIR/netd
}

# age COUNT: a creates and removes so many networks
age() {
	local left days=0
	for ((left = $1; left > 0; left -= BATCH)); do
		on_host a "$TOP_DIR/tests/lib/py/network_churn.py" $((left < BATCH ? left : BATCH)) 10.20.0.0/24
		netd_stop a
		set_clocks $((days += 91))
		netd_start a
	done
}

measure() {
	local start join join_cpu idle attach memory store boot host
	host_start a b c
	for host in a b c; do
		netd_configure "$host"
		on_host "$host" sed -i /log-level/d /run/netd.conf
	done
	cluster_found a
	age "$1"
	network_create a web
	netd_start b

	start=$(now_ms)
	cluster_join b a
	network_everywhere web b
	wait_for has_ledger_of b a
	overlay_attach b web c1
	join=$(($(now_ms) - start)) join_cpu=$(cpu_ms b)

	settle a b
	idle=$(cpu_ms a)
	sleep "$IDLE_S"
	idle=$((($(cpu_ms a) - idle) * 1000 / IDLE_S))
	overlay_attach a web c1
	attach=$(cpu_ms a)
	for start in {2..21}; do overlay_attach a web "c$start"; done
	attach=$((($(cpu_ms a) - attach) * 1000 / 20))
	memory=$(heap_mb a) store=$(store_mb a)

	cluster_join c a
	wait_for has_ledger_of c a
	settle a b c
	netd_kill c
	netd_stop a
	on_host a rm /run/heddle/netd-ready
	start=$(now_ms)
	netd_start a
	wait_for on_host a test -s /run/heddle/netd-ready
	boot=$(($(now_ms) - start))
	echo "| $1 | $memory | $store | $idle | $attach | $join | $join_cpu | $boot | $(cpu_ms a) |" >>"$OUT"
}

@test "the cost of removed networks" {
	local count PROGRAM=$NETD
	{
		echo '| removed networks | heap, MB | store, MB | idle, CPU µs/s | attach, CPU µs | join, ms | its CPU ms | reboot, ms | its CPU ms |'
		echo '|---|---|---|---|---|---|---|---|---|'
	} >"$OUT"
	for count in ${REMOVED:-1000 100000}; do
		NETD=$PROGRAM
		measure "$count"
		hosts_teardown
		hosts_setup
	done
}
