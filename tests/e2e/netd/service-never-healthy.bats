#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Which unhealthy tasks a service falls back on, and the gauge of its tasks.
#
# covers: netd/services/{backend-*,health.c,task-summary.c} overlay/rows/endpoint-row.* netd/networks/dns-zones.c lib/names/responder.c

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

answers() { [[ $(on_host "$1" socat -T 30 - TCP:127.0.0.1:8080,connect-timeout=30 </dev/null) == one ]]; }
tasks_resolve_to() {
	[[ $(in_container "$1" "$2" "$PY_DIR/dns.py" lookup tasks.db A | xargs -n 1 | sort) == "$(xargs -n 1 <<<"NOERROR ${*:3}" | sort)" ]]
}
has_task() { [[ $(netd_metric "$1" "heddle_netd_tasks{service=\"db\",state=\"$2\"}") == 1 ]]; }

@test "a task that has never passed its check gets no clients; one that has served outlasts a wrong check" {
	cluster_start a b
	heddle a network create --driver overlay web
	network_everywhere web a b
	heddle a service create --network web -p 8080:80 --health-tcp 81 --health-interval 100ms --health-retries 1 db
	container_new a one
	container_serve a one "SYSTEM:echo one"
	heddle a attach --network web --alias db one
	container_attach b client --network web
	wait_for has_task b unhealthy
	settle a b
	not answers a
	not answers b
	not has_task b running
	# A task needs its siblings for a quorum.
	container_attach b two --network web --alias db
	wait_for tasks_resolve_to b two "$(container_address a one 4)" "$(container_address b two 4)"
	heddle b detach two
	wait_for has_task b unhealthy
	wait_for tasks_resolve_to b client ''
	[[ $(heddle b why 127.0.0.1:8080) == *'none of its tasks has passed its health check'* ]]
	netd_kill a
	netd_start a
	settle a b
	[[ $(heddle b service ps db) == *'has never passed'* ]]
	not answers b

	heddle a service update --no-healthcheck db
	wait_for answers b
	heddle a service update --health-tcp 82 --health-interval 100ms --health-retries 1 db
	wait_for has_task b unhealthy
	settle a b
	answers a
	answers b
	wait_for tasks_resolve_to b client "$(container_address a one 4)"
}
