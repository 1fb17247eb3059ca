# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2154 # jq programs; tests/lib sets variables
#
# kubernetes - nodes with heddle's agent and netd, and the mock API server kube_api.py.  KIND is the manifest's "network".
# The test file sets AGENT to the agent's path, by which `make test` sees that it has to build it.

API=http://10.99.0.1:6443

# api METHOD PATH [BODY]
api() { on_host a curl -sSf -m 60 -X "$1" "$API/api/v1/$2" ${3:+-d "$3"}; }

api_answers() { api GET 'nodes?limit=1' >/dev/null 2>&1; }

api_node() {
	api POST nodes "{\"metadata\":{\"name\":\"$1\"},\"status\":{\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"$(host_ip "$1")\"}]}}" >/dev/null
}

# kubernetes_setup HOST…: the API server runs on a
kubernetes_setup() {
	declare -gA AGENT_PIDS=()
	KIND=overlay
	hosts_setup
	host_start "$@"
	nsenter --target "${HOST_PIDS[a]}" --net -- setpriv --pdeathsig KILL python3 "$PY_DIR/kube_api.py" 10.99.0.1 6443 >/dev/null 2>&1 3>&- &
	API_PID=$!
	wait_for api_answers
	api POST namespaces '{"metadata":{"name":"kube-system","uid":"first"}}' >/dev/null
	api POST namespaces/kube-system/configmaps '{"metadata":{"name":"kubeadm-config"},
		"data":{"ClusterConfiguration":"networking:\n  podSubnet: 10.244.0.0/16,fd00:10:244::/56\n"}}' >/dev/null
}

kubernetes_teardown() {
	hosts_teardown
	kill -KILL "$API_PID" "${AGENT_PIDS[@]}" 2>/dev/null || :
}

# agent HOST WORD...: exec the agent in place of this shell.  AGENT_PREFIX may be a command that confines it.
agent() {
	local name=$1
	shift
	exec nsenter --target "${HOST_PIDS[$name]}" --mount --net -- setpriv --pdeathsig KILL "${AGENT_PREFIX[@]}" "$AGENT" --node="$name" \
		--address="$(host_ip "$name")" --server="$API" --plugins="$PLUGINS" --bin-dir=/run/bin --conf-dir="${CONF_DIR:-/etc/cni}" \
		--network="$KIND" "$@"
}

# agent_start HOST…: netd and the agent, as the DaemonSet starts them.  NETD_CONF and POD_CIDR are the ConfigMap's keys.
agent_start() {
	local name
	for name; do
		on_host "$name" mkdir -p /run/bin /run/heddle
		(agent "$name" install --netd-conf="${NETD_CONF:-}")
		on_host "$name" ln -sf heddle/netd.conf /run/netd.conf
	done
	netd_start "$@"
	for name; do agent_run "$name"; done
}

agent_run() {
	agent "$1" --pod-cidr="${POD_CIDR:-}" >>"$BATS_TEST_TMPDIR/$1-agent.log" 2>&1 3>&- &
	AGENT_PIDS[$1]=$!
}

agent_stop() {
	kill "${AGENT_PIDS[$1]}"
	netd_kill "$1"
	# It holds its port until the API server has seen it exit.
	wait "${AGENT_PIDS[$1]}" || :
	unset "AGENT_PIDS[$1]"
}

# network_is HOST STATUS: STATUS is its Node's NetworkUnavailable condition
network_is() { api GET "nodes/$1" | jq_true --arg is "$2" '.status.conditions[] | select(.type == "NetworkUnavailable").status == $is' >/dev/null; }

# condition HOST: prints its Node's HeddleReady as "STATUS: MESSAGE"
condition() { api GET "nodes/$1" | jq -r '.status.conditions[]? | select(.type == "HeddleReady") | "\(.status): \(.message)"'; }
# condition_is HOST GLOB
# shellcheck disable=SC2053 # a glob
condition_is() { [[ $(condition "$1") == $2 ]]; }

agent_ready() { on_host "$1" curl -sf -m 60 http://127.0.0.1:4795/readyz >/dev/null; }

agents_ready() {
	local name
	for name; do
		wait_for agent_ready "$name" || { cat "$BATS_TEST_TMPDIR/$name-agent.log" >&2; return 1; }
	done
}

# routed_node NAME 'RANGE...' 'TYPE=ADDRESS...'
routed_node() {
	api POST nodes "$(jq -n --arg name "$1" --arg ranges "$2" --arg addresses "$3" '{metadata: {name: $name},
		spec: {podCIDRs: ($ranges / " ")}, status: {addresses: [($addresses / " ")[] / "=" | {type: .[0], address: .[1]}]}}')" >/dev/null
}
