#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A Kubernetes node that heddle shares with Multus, CRI-O and a service mesh.  Their calls and edits are replayed.
#
# covers: kubernetes/{pod-network-config.*,health-server.c,policy/agent.c} plugins/chained/policy.c lib/cni/gc-running.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell; tests/lib sets variables
load ../../lib/cluster
load kubernetes

AGENT=${PLUGINS%/*}/heddle-kubernetes
LIST=/etc/cni/net.d/10-heddle.conflist

setup() {
	kubernetes_setup a
	CONF_DIR=${LIST%/*}
	on_host a mkdir -p "$CONF_DIR"
}
teardown() { kubernetes_teardown; }

# node_start KIND
node_start() {
	KIND=$1
	routed_node a 10.244.1.0/24 "InternalIP=$(host_ip a)"
	agent_start a
	agents_ready a
}

# call VERB POD [FILTER]: the conflist's first plugin, as a runtime calls it
call() {
	local config
	config=$(on_host a jq -c "{cniVersion: .cniVersions[-1], name} + .plugins[0] | ${3:-.}" "$LIST")
	on_host a env CNI_COMMAND="$1" CNI_CONTAINERID="pod-$2" CNI_IFNAME=eth0 CNI_NETNS="/run/netns/$2" CNI_PATH=/run/bin \
		CNI_ARGS="IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=$2" "/run/bin/$(jq -r .type <<<"$config")" <<<"$config"
}

api_pod() { api POST namespaces/shop/pods "{\"metadata\": {\"name\": \"$1\", \"namespace\": \"shop\"}, \"spec\": {\"nodeName\": \"a\"}}" >/dev/null; }

# pod_start POD [FILTER]: prints the result
pod_start() {
	api_pod "$1"
	container_new a "$1"
	call ADD "$@"
}

list_has() { on_host a cat "$LIST" | jq_true "$1"; }
edit_list() { on_host a sh -ec 'jq "$1" "$2" >"$2.new"; mv "$2.new" "$2"' sh "$1" "$LIST"; }

pods_survive_gc() {
	local result
	list_has '.disableGC == true'
	result=$(pod_start one)
	pod_start two >/dev/null
	# Multus reports the gw of each default route in the pod's network-status.
	jq_true '[.routes[] | select(.dst | endswith("/0")).gw] == [.ips[].gateway]' <<<"$result"

	# CRI-O has read the conflist of an earlier release, and knows the pods only as members of Multus's network.
	call GC '' '.["cni.dev/valid-attachments"] = null | .["cni.dev/attachments"] = null'
	will_reach a one "$(container_address a two 4)"
	call CHECK one ".prevResult = $result"
	[[ $(on_host a ls /run/heddle/pods | wc -l) == 2 ]] || fail "the pods have lost their NetworkPolicies"
}

@test "overlay: running pods survive CRI-O's GC, and their default routes name a gateway" {
	node_start overlay
	pods_survive_gc
}

@test "routes: running pods survive CRI-O's GC, and their default routes name a gateway" {
	node_start routes
	pods_survive_gc
}

# bats test_tags=slow
@test "a mesh's entries stay through the agent's repair, its restart, a reboot, an upgrade and a change of mode" {
	local kept='[.plugins[1:][].type] == ["istio-cni", "tuning"] and .plugins[1].level == "info" and .disableCheck' written
	node_start overlay
	edit_list '.plugins += [{type: "istio-cni", level: "info"}, {type: "tuning"}] | .disableCheck = true | del(.plugins[0].policy)'
	wait_for list_has '.plugins[0].policy'
	list_has "$kept"

	# Nothing of heddle's differs, so the file is not written, which would wake the mesh's installer.
	agent_stop a
	written=$(on_host a stat -c '%i %y' "$LIST")
	agent_start a
	agents_ready a
	[[ $(on_host a stat -c '%i %y' "$LIST") == "$written" ]]

	# A boot empties /run.
	agent_stop a
	on_host a rm -r /run/heddle
	agent_start a
	agents_ready a
	list_has "$kept"

	# 2.1.0 wrote no disableGC.
	agent_stop a
	edit_list 'del(.disableGC)'
	KIND=routes
	agent_start a
	agents_ready a
	list_has "$kept"' and .disableGC and .plugins[0].type == "heddle-bridge"'
}

# bats test_tags=slow
@test "behind another network's file only heddle's readiness fails, and behind Multus or a copy of the conflist nothing does" {
	local first=$CONF_DIR/10-flannel.conflist filter
	put_first() { on_host a sh -ec 'jq "$1" "$2" >"$3.new"; mv "$3.new" "$3"' sh "$1" "$LIST" "$first"; }
	KIND=routes
	routed_node a 10.244.1.0/24 "InternalIP=$(host_ip a)"
	on_host a tee "$first" <<<'{"cniVersion": "1.0.0", "name": "cbr0", "plugins": [{"type": "flannel"}]}'
	agent_start a
	wait_for condition_is a 'False: the CNI config 10-flannel.conflist sorts before*remove that file*'
	not agent_ready a
	wait_for network_is a False
	call STATUS one

	for filter in '{type: "multus-shim"}' '{plugins: [{type: "multus"}]}' '.plugins += [{type: "istio-cni"}]'; do
		put_first "$filter"
		agents_ready a
		put_first '{plugins: [{type: "overlay", network: "other"}]}'
		wait_for not agent_ready a
	done
	on_host a rm "$first"
	wait_for condition_is a 'True: *'
}

@test "bandwidth annotations limit a pod from its first bytes" {
	node_start overlay
	pod_start one '.runtimeConfig.bandwidth = {IngressRate: 1000000, IngressBurst: 4294967295, EgressRate: 2000000, EgressBurst: 4294967295}' >/dev/null
	pod_start two >/dev/null
	will_reach a one "$(container_address a two 4)"
	on_host a "$PY_DIR/rate_limit.py" /run/netns/one /run/netns/two "$(container_address a two 4)" 2000000
	on_host a "$PY_DIR/rate_limit.py" /run/netns/two /run/netns/one "$(container_address a one 6)" 1000000
}

@test "a pod that the API server lacks is refused with that reason, and starts once it is there" {
	node_start routes
	container_new a static
	# On a busy machine the plugin's own timeout can come first.
	is_refused() { [[ $(call ADD static | jq -r '"\(.code) \(.msg)"') == 11*'the API server has no Pod shop/static '*'mirror Pod'* ]]; }
	wait_for is_refused
	grep -q 'the API server has no Pod shop/static' "$BATS_TEST_TMPDIR/a-agent.log"
	[[ -z $(on_host a ls /run/heddle/pods) ]]
	api_pod static
	call ADD static >/dev/null
}

@test "an error of the policy agent's connection names the agent, not netd" {
	node_start routes
	container_new a one
	host_background a socat UNIX-LISTEN:/run/closing.sock,fork EXEC:true
	is_named() { [[ $(call ADD one '.policy.socket = "/run/closing.sock"') == *'the NetworkPolicy agent at /run/closing.sock: it closed the connection'* ]]; }
	wait_for is_named
}

@test "doctor and why run on the node itself, with only the plugins that the manifest has installed" {
	on_node() { on_host a "$HEDDLE" --cni-conf-dir "$CONF_DIR" --cni-plugin-path /run/bin "$@"; }
	node_start overlay
	pod_start one >/dev/null
	pod_start two >/dev/null
	on_host a touch "$CONF_DIR/00-multus.conf"
	run on_node doctor
	[[ $output == *'00-multus.conf sorts before 10-heddle.conflist'* && $output != *CAP_SYS_ADMIN* ]] || fail "$output"
	is_explained() { [[ $(on_node why /run/netns/one "$(container_address a two 4):80") == 'no program of pod-two listens on port 80'* ]]; }
	wait_for is_explained
}
