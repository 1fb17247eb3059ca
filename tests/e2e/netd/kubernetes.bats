#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle-kubernetes: nodes discover each other only through the API server.  kube_api.py mocks it; `make test-kubernetes` uses a
# real one.
#
# covers: kubernetes/*.{c,h} kubernetes/{heddle.yaml,kubernetes.mk,image,oci} kubernetes/api/*
# covers: kubernetes/policy/{agent,evaluate,explain-connection,parse}.* host/why/kubernetes-pod-query.* lib/base/json-lenient.*
# covers: lib/cni/kubernetes-node.* tests/lib/py/{kube_api,odd_pods}.py

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell; tests/lib sets variables
load ../../lib/cluster
load kubernetes

AGENT=${PLUGINS%/*}/heddle-kubernetes

setup() { kubernetes_setup a b c; }
teardown() { kubernetes_teardown; }

members() { netd_ask "$1" node.list | jq -r '[.nodes[] | select(.state == "alive").name] | sort | join(" ")'; }
knows() { [[ $(members "$1") == "$2" ]]; }

# pod VERB HOST CONTAINER [FILTER]: in netd's network, and without policies, which need a pod of the API server
pod() {
	on_host "$2" jq -c "{cniVersion: .cniVersions[-1], name} + .plugins[0] | ${4:-del(.policy)}" /etc/cni/10-heddle.conflist |
		on_host "$2" env CNI_COMMAND="$1" CNI_CONTAINERID="pod-$3" CNI_IFNAME=eth0 CNI_NETNS="/run/netns/$3" \
			CNI_ARGS="IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=$3" CNI_PATH=/run/bin /run/bin/overlay
}

@test "three nodes that start simultaneously form one cluster with one pod network" {
	local adding
	api_node a; api_node b; api_node c
	api PATCH nodes/c/status '{"status": {"conditions": [{"type": "Ready", "status": "True"}, {"type": "NetworkUnavailable", "status": "True"}]}}' >/dev/null
	# The API server accepts such a pod, which must not hide the others.
	api POST pods '{"metadata": {"name": "odd", "namespace": "shop", "annotations": {"a": "\u0000", "\u0000": ""}}, "spec": {}}' >/dev/null
	agent_start a b c
	agents_ready a b c
	wait_for knows a "a b c"
	wait_for knows c "a b c"
	on_host b jq -e '.plugins[0] | .type == "overlay" and .network == "pods"' /etc/cni/10-heddle.conflist
	on_host b test -x /run/bin/overlay -a -x /run/bin/loopback
	[[ $(netd_ask b network.inspect '{"name": "pods"}' | jq -r '[.subnets[].subnet] | join(" ")') == "10.244.0.0/16 fd00:10:244::/56" ]]
	on_host c curl -sf http://127.0.0.1:4795/metrics | grep -qx 'heddle_kubernetes_ready 1'
	on_host c curl -sf http://127.0.0.1:4795/metrics | metrics_are_known "heddle_(kubernetes|policy)_"

	# Another network plugin has left its condition there.
	wait_for network_is c False
	[[ $(api GET nodes/c | jq -r '[.status.conditions[].type] | sort | join(" ")') == "HeddleReady NetworkUnavailable Ready" ]]

	# Hosts without pods reach pods on other hosts.
	container_new a one
	pod ADD a one >/dev/null
	wait_for host_reaches b "$(container_address a one 4)"
	wait_for host_reaches c "$(container_address a one 6)"

	# If the API server knows a pod and its policies, they are enforced when ADD returns.
	on_host a curl -sSf -m 60 -X POST "$API/apis/networking.k8s.io/v1/networkpolicies" \
		-d '{"metadata": {"name": "nothing", "namespace": "shop"}, "spec": {"podSelector": {}}}' >/dev/null
	api POST pods '{"metadata": {"name": "three", "namespace": "shop"}, "spec": {"nodeName": "b"}}' >/dev/null
	container_new b three
	pod ADD b three . >/dev/null
	on_host b nft get element inet heddle_policy ingress4 "{ $(container_address b three 4) }" >/dev/null

	# A pod that starts while heddle's pod is being replaced waits for it.  No error mentions a systemd unit, since such nodes
	# have none.
	netd_kill c
	container_new c two
	pod ADD c two >/dev/null 3>&- &
	adding=$!
	run pod STATUS c two
	[[ $output == *"does not answer at /run/heddle/netd.sock: "*"; heddle's pod has to run on this node"* ]] || { echo "$output"; return 1; }
	netd_start c
	wait "$adding"
	wait_for host_reaches c "$(container_address a one 4)"
}

# traced CONTAINER OPTION…: ADD a pod on a, with its policies; strace records the requests to netd and the agent
traced() {
	local name=$1
	shift
	on_host a jq -c '{cniVersion: .cniVersions[-1], name} + .plugins[0]' /etc/cni/10-heddle.conflist |
		on_host a env CNI_COMMAND=ADD CNI_CONTAINERID="pod-$name" CNI_IFNAME=eth0 CNI_NETNS="/run/netns/$name" CNI_PATH=/run/bin \
			CNI_ARGS="IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=$name" ASAN_OPTIONS=detect_leaks=0 \
			strace -qq -s 80 -e trace=sendto,recvfrom -o "$BATS_TEST_TMPDIR/said" "$@" /run/bin/overlay
}

@test "ADD calls netd and the policy agent concurrently, and both roll back a pod that fails" {
	local name
	api_node a
	agent_start a
	agents_ready a
	for name in one two; do
		container_new a "$name"
		api POST pods "{\"metadata\": {\"name\": \"$name\", \"namespace\": \"shop\"}, \"spec\": {\"nodeName\": \"a\"}}" >/dev/null
	done
	traced one
	[[ $(grep -oE 'endpoint.commit|policy.start|programmed' "$BATS_TEST_TMPDIR/said" | xargs) == 'endpoint.commit policy.start programmed' ]] ||
		fail "$(<"$BATS_TEST_TMPDIR/said")"
	[[ $(on_host a ls /run/heddle/pods | wc -l) -eq 1 ]]

	# netd's response to the commit is lost.
	run traced two -e inject=recvfrom:error=ECONNRESET:when=2+
	[[ $status -ne 0 && $output == *'closed the connection'* ]] || fail "$output"
	grep -q policy.start "$BATS_TEST_TMPDIR/said"
	[[ $(on_host a ls /run/heddle/pods | wc -l) -eq 1 ]] || fail "the file of the pod is left"

	# A second ADD does not disturb a running pod.
	run traced one
	[[ $status -ne 0 && $output == *'eth0 exists already'* ]] || fail "$output"
	[[ $(on_host a ls /run/heddle/pods | wc -l) -eq 1 ]] || fail "the pod has lost its policies"
}

@test "a node without forwarding becomes ready although netd cannot write sysctls, and its first pod turns it on" {
	local log=$BATS_TEST_TMPDIR/a-agent.log result key
	printf '#!/bin/sh\nexec unshare --mount sh -ec %s netd "$@"\n' "'mount --bind -o ro /proc/sys /proc/sys; exec $NETD \"\$@\"'" >"$BATS_TEST_TMPDIR/netd"
	chmod +x "$BATS_TEST_TMPDIR/netd"
	on_host a sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0
	api_node a
	NETD=$BATS_TEST_TMPDIR/netd agent_start a
	agents_ready a
	grep 'net.ipv4.ip_forward is 0' "$log"
	grep 'net.ipv6.conf.all.forwarding is 0' "$log"
	container_new a web
	result=$(pod ADD a web)
	[[ $(on_host a sysctl -n net.ipv4.ip_forward net.ipv6.conf.all.forwarding) == $'2\n2' ]]
	wait_for on_host a ip netns exec web ping -c 1 -W 1 "$(host_ip b)"

	for key in ipv4.ip_forward ipv6.conf.all.forwarding "ipv4.conf.$(jq -r '.interfaces[0].name' <<<"$result").forwarding"; do
		on_host a sysctl -qw "net.$key=0"
		HEDDLE_STRICT_CHECK=1 run pod CHECK a web "del(.policy) | .prevResult = $result"
		[[ $status -ne 0 && $output == *"forward"*" is 0"* ]] || fail "CHECK misses net.$key"
		pod REPAIR a web "del(.policy) | .prevResult = $result"
		HEDDLE_STRICT_CHECK=1 pod CHECK a web "del(.policy) | .prevResult = $result"
	done
	wait_for on_host a ip netns exec web ping -c 1 -W 1 "$(host_ip b)"
}

# bats test_tags=slow
@test "a node says why it is not ready, and the advice for an earlier pod network's bridge makes it ready" {
	local log=$BATS_TEST_TMPDIR/a-agent.log
	says() { [[ $(condition a) == "False: the bridge bridge is left over"*"$1"* ]] && grep -qF "$1" "$log"; }
	doctor() { on_host a "$HEDDLE" --cni-conf-dir /etc/cni --cni-plugin-path /run/bin doctor 2>&1 || :; }
	on_host a sh -ec 'ip link add bridge up type bridge; ip address add 10.244.0.1/16 dev bridge
		ip link add old0 master bridge up type veth peer name old1; ip link set old1 up'
	on_host a tee /etc/cni/1-k8s.conflist <<<'{"cniVersion": "0.4.0", "name": "old", "plugins": [{"type": "bridge", "bridge": "bridge"}]}'
	on_host a sed -i '1s/^/\xef\xbb\xbf/; s/$/\r/' /etc/cni/1-k8s.conflist # as Notepad saves it
	api_node a
	agent_start a
	wait_for says "remove the CNI config 1-k8s.conflist"
	not network_is a True
	run doctor
	[[ $output == *"1-k8s.conflist sorts before"* && $output == *"1-k8s.conflist in /etc/cni still names it"* ]]
	[[ $output != *@(network rm|journalctl|systemctl|heddle_policy|link delete)* ]]
	on_host a rm /etc/cni/1-k8s.conflist
	wait_for grep -q "delete the pods that are still on it" "$log"
	[[ $(doctor) == *"it still has ports"* && $(doctor | cat - "$log") != *"link delete"* ]]
	on_host a ip link delete old0
	wait_for says "ip link delete dev bridge"
	[[ $(doctor) == *"ip link delete dev bridge"* ]]
	on_host a ip link delete dev bridge
	agents_ready a
	wait_for network_is a False
	[[ $(condition a) == True:* ]]
	agent_stop a
	network_is a True
	[[ -z $(condition a) && $(doctor) != *systemctl* ]]
	fails_with "heddle's pod has to run on this node" on_host a "$HEDDLE" node ls
}

@test "the condition has the node's addresses and an ignored pod CIDR, and a later encrypt = all fails only readiness" {
	local own
	api_node a
	agent_start a
	agents_ready a
	own=$(on_host a ip -j route get 10.244.200.200 | jq -r '.[0].prefsrc')
	wait_for condition_is a "True: heddle's pod serves this node, which reaches pods from $own and fd00:10:244:*"
	not grep 'pod CIDR' "$BATS_TEST_TMPDIR/a-agent.log"

	# The agent has to write the conflist again.
	agent_stop a
	on_host a rm /etc/cni/10-heddle.conflist
	NETD_CONF='encrypt = all' POD_CIDR=10.200.0.0/16 agent_start a
	wait_for condition_is a 'False: *not encrypted*delete that line*; the pod CIDR 10.200.0.0/16 of the ConfigMap heddle is ignored*'
	not agent_ready a
	wait_for network_is a False
	container_new a one
	pod STATUS a one
	fails_with 'encrypt = all' pod ADD a one

	# Apply the suggested fix.  Only kubeadm's pod CIDR differs now.
	agent_stop a
	api PATCH namespaces/kube-system/configmaps/kubeadm-config '{"data": {"ClusterConfiguration": "podSubnet: 10.244.0.0/16"}}' >/dev/null
	agent_start a
	wait_for condition_is a "True: *from $own and *; the pod CIDR 10.244.0.0/16 of the ConfigMap kubeadm-config is ignored*10.244.0.0/16,fd00:10:244::/56*"
	agent_ready a
	(($(grep -c 'kubeadm-config is ignored' "$BATS_TEST_TMPDIR/a-agent.log") == 1))
	pod ADD a one >/dev/null
}

# bats test_tags=slow
@test "a copy of a node's disk says so, and joins once it is emptied" {
	api_node a; api_node b; api_node c
	agent_start a b
	agents_ready a b
	disk_save b "$BATS_TEST_TMPDIR/disk"
	disk_restore c "$BATS_TEST_TMPDIR/disk"
	agent_start c
	wait_for condition_is c 'False: *has a copy of its disk*rm -r /var/lib/heddle/netd on this node*'
	agent_stop c
	on_host c rm -r /var/lib/heddle/netd
	agent_start c
	agents_ready c
	wait_for knows a "a b c"
}

@test "a node stays in the pod network after its last pod is removed" {
	api_node a; api_node b
	agent_start a b
	agents_ready a b
	container_new a one
	container_new b one
	pod ADD a one >/dev/null
	pod ADD b one >/dev/null
	pod DEL b one
	sleep 70 # netd leaves other networks after a minute
	wait_for host_reaches b "$(container_address a one 4)"
}

@test "a reinstalled node reclaims its name while another is down, and a node is forgotten when its Node is deleted" {
	api_node a; api_node b; api_node c
	agent_start a b c
	agents_ready a b c
	local old
	old=$(netd_ask b status | jq -r .cluster.id)
	wait_for network_is c False
	agent_stop c
	wait_for network_is c True # no new pods, and none is evicted
	agent_stop b
	on_host b rm -rf /var/lib/heddle /etc/cni/10-heddle.conflist
	# The name is taken until the leader forgets the old node.
	kill -STOP "${AGENT_PIDS[a]}"
	agent_start b
	wait_for grep -q "has this node's name.*In Kubernetes, the agent retries by itself" "$BATS_TEST_TMPDIR/b-agent.log"
	kill -CONT "${AGENT_PIDS[a]}"
	agents_ready b
	wait_for knows b "a b"
	[[ $(netd_ask b status | jq -r .cluster.id) != "$old" ]]
	container_new b one
	pod ADD b one >/dev/null
	wait_for host_reaches a "$(container_address b one 4)"

	# The old node keeps its addresses.  Apply the suggested fix.
	wait_for grep -q "node c must agree, but is down. Start it, or delete its Node" "$BATS_TEST_TMPDIR/a-agent.log"
	sees a b dead
	api DELETE nodes/c >/dev/null
	wait_for all_see_all a b || { netd_ask a node.list; tail -n 20 "$BATS_TEST_TMPDIR/a-agent.log"; return 1; } >&2
}

# bats test_tags=slow
@test "a forgotten node that returns joins again by itself, once its pods with old addresses are gone" {
	local old
	api_node a; api_node b
	agent_start a b
	agents_ready a b
	old=$(netd_ask b status | jq -r .cluster.id)
	container_new b old
	pod ADD b old >/dev/null
	agent_stop b
	on_host b nft 'table inet away { chain input { type filter hook input priority -400; iifname eth0 drop; }; }'
	api DELETE nodes/b >/dev/null
	# As the agent does half a minute later.
	wait_for sees a b dead
	netd_ask a node.forget "{\"node\": \"$old\", \"lost\": true}"

	on_host b nft delete table inet away
	api_node b
	agent_start b
	wait_for condition_is b 'False: this node must join again*delete its pods*'
	container_new b new
	not pod ADD b new
	pod DEL b old
	agents_ready b
	wait_for knows a "a b"
	[[ $(netd_ask b status | jq -r .cluster.id) != "$old" ]]
	pod ADD b new >/dev/null
	wait_for host_reaches a "$(container_address b new 4)"
}

# bats test_tags=slow
@test "more deleted nodes than netd forgets at once are all forgotten" {
	local name lost=(n{1..9})
	api_node a
	agent_start a
	agents_ready a
	host_start "${lost[@]}"
	for name in "${lost[@]}"; do
		api_node "$name"
		cluster_join "$name" a
	done
	wait_for all_see_all a "${lost[@]}"
	for name in "${lost[@]}"; do netd_kill "$name"; done
	# A lone survivor probes slowly: one wait for all would come close to its limit.
	for name in "${lost[@]}"; do wait_for sees a "$name" dead; done
	# The agent must find them all at once.
	all_long_dead() { netd_ask a node.list | jq_true 'all(.nodes[]; .self or (.state == "dead" and .state_for_s >= 30))'; }
	wait_for all_long_dead
	kill -STOP "${AGENT_PIDS[a]}"
	for name in "${lost[@]}"; do api DELETE "nodes/$name" >/dev/null; done
	kill -CONT "${AGENT_PIDS[a]}"
	wait_for all_see_all a
}

# bats test_tags=slow
@test "a deleted or corrupt Secret is rewritten, and no node is forgotten or leaves" {
	api_node a; api_node b
	agent_start a b
	agents_ready a b
	local secret=namespaces/heddle/secrets/heddle-cluster key id
	key=$(api GET "$secret" | jq -r .data.key)
	id=$(netd_ask b status | jq -r .cluster.id)
	agent_stop b
	b_is_dead() { [[ $(netd_ask a node.list | jq -r '.nodes[] | select(.name == "b").state') == dead ]]; }
	wait_for b_is_dead
	restored() { [[ $(api GET "$secret" 2>/dev/null | jq -r .data.key) == "$key" ]]; }
	api DELETE "$secret" >/dev/null
	wait_for restored
	for bad in null "\"$(printf '%064d' 0 | base64 -w0)\"" '"!"'; do
		wait_for agent_ready a
		api PATCH "$secret" "{\"data\": {\"key\": $bad}}" >/dev/null
		wait_for restored
	done

	agent_start b
	agents_ready a b
	wait_for knows b "a b"
	[[ $(netd_ask b status | jq -r .cluster.id) == "$id" ]]
	on_host a curl -sf http://127.0.0.1:4795/metrics | grep -qx 'heddle_kubernetes_nodes_forgotten_total 0'
	! grep -h 'leaves' "$BATS_TEST_TMPDIR"/{a,b}-agent.log || false
}

# bats test_tags=slow
@test "the nodes follow a new cluster, and give no pod an address of the former one" {
	local name
	api_node a; api_node b
	agent_start a b
	agents_ready a b
	container_new b old
	pod ADD b old >/dev/null
	for name in a b; do agent_stop "$name"; done
	api DELETE namespaces/heddle/secrets/heddle-cluster >/dev/null
	api PUT namespaces/kube-system '{"metadata": {"name": "kube-system", "uid": "second"}}' >/dev/null
	POD_CIDR=10.50.0.0/16 agent_start a b
	wait_for condition_is b 'False: this node must join again*delete its pods*'
	container_new b new
	api POST pods '{"metadata": {"name": "new", "namespace": "shop"}, "spec": {"nodeName": "b"}}' >/dev/null
	fails_with 'a former Kubernetes cluster' pod ADD b new .
	pod DEL b old
	agents_ready a b
	wait_for knows a "a b"
	pod ADD b new . >/dev/null
	[[ $(container_address b new 4) == 10.50.* ]]
	wait_for host_reaches a "$(container_address b new 4)"
}

@test "a Secret without a key prevents cluster creation until it is deleted" {
	api_node a
	api POST namespaces/heddle/secrets '{"metadata": {"name": "heddle-cluster"}, "data": {"founder": "YQ=="}}' >/dev/null
	agent_start a
	advised() { on_host a curl -s -m 60 http://127.0.0.1:4795/readyz | grep 'has no usable key: delete it'; }
	wait_for advised
	[[ $(netd_ask a status | jq -r .cluster.phase) == none ]]
	api DELETE namespaces/heddle/secrets/heddle-cluster >/dev/null
	agents_ready a
}

@test "heddle why names the NetworkPolicy that denies a pod, also behind a Service" {
	local pod n=0
	# put LIST OBJECT
	put() { on_host a curl -sSf -m 5 -X POST "$API/$1" -d "$2" >/dev/null; }
	# says STATUS TEXT QUESTION...
	says() {
		run on_host a "$HEDDLE" why "${@:3}"
		[[ $status == "$1" && $output == *"$2"* ]] || { echo "$status: $output" >&2; return 1; }
	}
	api_node a
	put api/v1/namespaces '{"metadata": {"name": "shop"}}'
	for pod in client db sql; do
		put api/v1/namespaces/shop/pods '{"metadata": {"name": "'$pod'", "namespace": "shop", "labels": {"app": "'$pod'"}},
			"spec": {"nodeName": "far"}, "status": {"podIPs": [{"ip": "10.244.9.'$((++n))'"}, {"ip": "fd00:9::'$n'"}]}}'
	done
	put api/v1/namespaces/shop/services '{"metadata": {"name": "store", "namespace": "shop"},
		"spec": {"clusterIP": "10.96.0.7", "clusterIPs": ["10.96.0.7", "fd00:96::7"], "ports": [{"name": "a", "port": 80}, {"name": "b", "port": 81}]}}'
	put apis/discovery.k8s.io/v1/namespaces/shop/endpointslices '{"metadata": {"name": "store-1", "namespace": "shop",
		"labels": {"kubernetes.io/service-name": "store"}}, "ports": [{"name": "a", "port": 5432}, {"name": "b", "port": 5433}],
		"endpoints": [{"addresses": ["10.244.9.2"], "targetRef": {"name": "db"}},
			{"addresses": ["10.244.9.3"], "targetRef": {"name": "sql"}}, {"addresses": ["10.244.9.4"], "conditions": {"ready": false}}]}'
	put apis/discovery.k8s.io/v1/namespaces/shop/endpointslices '{"metadata": {"name": "store-2", "namespace": "shop",
		"labels": {"kubernetes.io/service-name": "store"}}, "ports": [{"name": "a", "port": 5432}, {"name": "b", "port": 5433}],
		"endpoints": [{"addresses": ["fd00:9::2"], "targetRef": {"name": "db"}}, {"addresses": ["fd00:9::3"], "targetRef": {"name": "sql"}}]}'
	put api/v1/namespaces/shop/services '{"metadata": {"name": "empty", "namespace": "shop"}, "spec": {"clusterIP": "10.96.0.8", "ports": [{"port": 80}]}}'
	agent_start a
	agents_ready a
	says 2 "no NetworkPolicy refuses it: shop/client → shop/db (10.244.9.2)" shop/client shop/db:5432
	says 2 "no NetworkPolicy refuses it: shop/client → shop/db (fd00:9::2)" shop/client "[fd00:9::2]:5432"
	put apis/networking.k8s.io/v1/networkpolicies '{"metadata": {"name": "nothing", "namespace": "shop"}, "spec": {"podSelector": {"matchLabels": {"app": "db"}}}}'
	policy_refuses() { says 1 "the NetworkPolicy nothing of the namespace shop refuses it: no ingress rule lets shop/client reach port 5432/tcp of shop/db" "$@"; }
	wait_for policy_refuses shop/client shop/db:5432
	policy_refuses shop/client db:5432/tcp
	policy_refuses shop/client 10.244.9.2:5432
	for service in shop/store store.shop.svc.cluster.local:80 10.96.0.7:80 "[fd00:96::7]:80"; do
		policy_refuses shop/client "$service"
		[[ $output == *"one of 2 pods of the Service shop/store; 1 refuse it."* ]]
	done
	says 1 "the Service shop/store has no port 82/tcp; its ports are: 80/TCP, 81/TCP" shop/client store:82
	says 1 "the Service shop/empty has no pods" shop/client empty
	says 1 "there is no pod and no Service shop/none" shop/client none:80
	says 1 "there is no pod shop/none" shop/none db:80
	says 1 "the target needs a port, as in shop/db:80" shop/client shop/db

	# Apply the suggested fix.
	put apis/networking.k8s.io/v1/networkpolicies '{"metadata": {"name": "some", "namespace": "shop"}, "spec": {"podSelector": {"matchLabels": {"app": "db"}},
		"ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "client"}}}], "ports": [{"port": 5432}]}]}}'
	wait_for says 2 "no NetworkPolicy refuses it: shop/client → the Service shop/store" shop/client shop/store:80
	says 1 "the NetworkPolicies nothing, some of the namespace shop refuse it" shop/client shop/store:81
}

@test "pods with unusual strings in any field do not affect other pods" {
	local seed pod policies=$API/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies
	guarded() { on_host a nft get element inet heddle_policy ingress4 "{ $(container_address a "$1" 4) }" >/dev/null 2>&1; }
	open() { ! guarded "$1"; }
	api_node a
	agent_start a
	for ((seed = 1; seed <= ${SEEDS:-$((${#HEDDLE_FULL} > 0 ? 10 : 1))}; seed++)); do
		pod=pod-$seed
		agents_ready a
		on_host a "$PY_DIR/odd_pods.py" "$seed" shop a "$API" >/dev/null
		on_host a curl -sSf -m 60 -X POST "$policies" -d '{"metadata": {"name": "nothing", "namespace": "shop"}, "spec": {"podSelector": {}}}' >/dev/null
		api POST namespaces/shop/pods "{\"metadata\": {\"name\": \"$pod\", \"namespace\": \"shop\"}, \"spec\": {\"nodeName\": \"a\"}}" >/dev/null
		container_new a "$pod"
		pod ADD a "$pod" . >/dev/null
		guarded "$pod"
		on_host a curl -sSf -m 60 -X DELETE "$policies/nothing" >/dev/null
		wait_for open "$pod"
		# The next one reads a list with all of them.
		kill "${AGENT_PIDS[a]}"
		wait "${AGENT_PIDS[a]}" || :
		agent_run a
	done
	! grep 'cannot parse' "$BATS_TEST_TMPDIR/a-agent.log" || false
}

# tenant_setup: the node a with the pod shop/db, and the pod shop/client elsewhere
tenant_setup() {
	POLICIES=$API/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies
	KIND=routes
	routed_node a 10.244.1.0/24 "InternalIP=$(host_ip a)"
	tenant_pod db a 10.244.1.2
	tenant_pod client far 10.244.9.2
	agent_start a
	agents_ready a
}
tenant_pod() {
	api POST namespaces/shop/pods '{"metadata": {"name": "'"$1"'", "namespace": "shop"}, "spec": {"nodeName": "'"$2"'"}, "status": {"podIP": "'"$3"'"}}' >/dev/null
}
# tenant_policy NAME SPEC: SPEC is a jq program
tenant_policy() { jq -nc '{metadata: {name: "'"$1"'", namespace: "shop"}, spec: '"$2"'}' | on_host a curl -sSf -m 60 "$POLICIES" -d @- >/dev/null; }
db_is_isolated() { on_host a nft get element inet heddle_policy ingress4 '{ 10.244.1.2 }' >/dev/null 2>&1; }
why_db_says() { [[ $(on_host a "$HEDDLE" why shop/client shop/db:80 2>&1) == *"$1"* ]]; }

@test "a pod cannot hide from a policy by deep nesting, or by text that cannot be parsed" {
	local deep
	tenant_setup
	tenant_policy quarantine '{podSelector: {matchLabels: {quarantine: "yes"}}}'
	deep=$(printf '{"f:x":%.0s' {1..2100})1$(printf '}%.0s' {1..2100})
	api PATCH namespaces/shop/pods/db '{"metadata": {"managedFields": [{"fieldsV1": '"$deep"'}]}}' >/dev/null
	api PATCH namespaces/shop/pods/db '{"metadata": {"labels": {"quarantine": "yes"}}}' >/dev/null
	wait_for db_is_isolated
	api PATCH namespaces/shop/pods/db '{"metadata": {"labels": {"quarantine": "no"}}}' >/dev/null
	wait_for not db_is_isolated
	not grep 'cannot parse' "$BATS_TEST_TMPDIR/a-agent.log"

	# Half of a surrogate pair.
	api PATCH namespaces/shop/pods/db '{"metadata": {"annotations": {"a": "\ud800"}}}' >/dev/null
	wait_for db_is_isolated
	grep 'cannot parse shop/db' "$BATS_TEST_TMPDIR/a-agent.log"
	why_db_says "heddle cannot parse the pod shop/db"
	on_host a curl -sSf -m 60 -X DELETE "$POLICIES/quarantine" >/dev/null
	wait_for not db_is_isolated
	tenant_policy quarantine '{podSelector: {matchLabels: {quarantine: "yes"}}}'
	wait_for db_is_isolated

	# Apply the suggested fix.
	api DELETE namespaces/shop/pods/db >/dev/null
	wait_for why_db_says "there is no pod and no Service shop/db"
	tenant_pod db a 10.244.1.2
	wait_for why_db_says "no NetworkPolicy refuses it"
	wait_for not db_is_isolated
}

@test "a rule beyond its namespace's limit is skipped, and the log and heddle why name it" {
	local skips="heddle skips the rule spec.ingress[1] of the NetworkPolicy shop/wide, because the namespace would exceed its limit of 5000"
	tenant_setup
	tenant_policy other '{podSelector: {matchLabels: {a: "b"}}, ingress: [{from: [range(4999) | {podSelector: {matchLabels: {a: "\(.)"}}}]}]}'
	tenant_policy wide '{podSelector: {}, ingress: [{ports: [{port: 22}]}, {from: [{podSelector: {}}], ports: [{port: 80}]}]}'
	wait_for db_is_isolated
	why_db_says "$skips"
	(($(grep -cF "$skips" "$BATS_TEST_TMPDIR/a-agent.log") == 1))

	# Apply the suggested fix.
	on_host a curl -sSf -m 60 -X DELETE "$POLICIES/other" >/dev/null
	wait_for why_db_says "no NetworkPolicy refuses it"
	db_has_peers() { [[ $(on_host a nft list table inet heddle_policy) == *10.244.9.2* ]]; }
	wait_for db_has_peers
}

@test "without an overlay: a bridge with each node's podCIDR, and routes between them" {
	local host n=0
	KIND=routes
	for host in a b c; do
		api POST nodes "{\"metadata\":{\"name\":\"$host\"},\"spec\":{\"podCIDRs\":[\"10.244.$((++n)).0/24\"]},
			\"status\":{\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"$(host_ip "$host")\"}]}}" >/dev/null
	done
	agent_start a b c
	agents_ready a b c
	# pod VERB HOST: on the bridge
	pod() {
		on_host "$2" jq -c '{cniVersion, name} + .plugins[0]' /etc/cni/10-heddle.conflist |
			on_host "$2" env CNI_COMMAND="$1" CNI_CONTAINERID="pod-$2" CNI_IFNAME=eth0 CNI_NETNS=/run/netns/pod \
				CNI_PATH=/run/bin /run/bin/heddle-bridge
	}
	for host in a b; do
		container_new "$host" pod
		pod ADD "$host" >/dev/null
	done
	[[ $(container_address a pod 4) == 10.244.1.* && $(container_address b pod 4) == 10.244.2.* ]]
	wait_for container_reaches a pod "$(container_address b pod 4)"
	wait_for host_reaches c "$(container_address b pod 4)"
	# Pod traffic to other networks is masqueraded; traffic between pods is not.
	on_host c ip address add 192.0.2.1/32 dev lo
	on_host a ip route add 192.0.2.1 via "$(host_ip c)"
	wait_for container_reaches a pod 192.0.2.1

	# Externally deleted state is restored, and a Node's route is removed with the Node.
	on_host a nft delete table inet heddle_routes
	on_host a ip route del 10.244.2.0/24
	wait_for container_reaches a pod 192.0.2.1
	wait_for container_reaches a pod "$(container_address b pod 4)"
	# The kernel deletes routes with their link.
	on_host a sh -c 'ip link set eth0 down && ip link set eth0 up'
	wait_for container_reaches a pod "$(container_address b pod 4)"
	api DELETE nodes/b >/dev/null
	gone() { ! on_host a ip route show proto 105 | grep -q 10.244.2.0/24; }
	wait_for gone
	pod DEL a
}

@test "a node leaves its former overlay before pods start in routed mode" {
	phase() { netd_ask a status | jq -r .cluster.phase; }
	api POST nodes "{\"metadata\":{\"name\":\"a\"},\"spec\":{\"podCIDRs\":[\"10.244.1.0/24\"]},
		\"status\":{\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"$(host_ip a)\"}]}}" >/dev/null
	agent_start a
	agents_ready a
	[[ $(phase) == up ]]
	agent_stop a
	KIND=routes
	agent_start a
	agents_ready a
	[[ $(phase) == none ]]
	[[ -z $(on_host a ip -o link show type vxlan) ]]
}

# ---- an API server with faults, and unusual Nodes ------------------------------------------------

# fault POST|GET|DELETE NAME: see kube_api.py
fault() { on_host a curl -sf -m 60 -X "$1" "$API/fault/$2" >/dev/null; }

routed_start() {
	KIND=routes
	routed_node a 10.244.1.0/24 "InternalIP=$(host_ip a)"
	agent_start a
}

# routed_pod VERB NAME: a pod of the namespace shop on a, with the label app=NAME
routed_pod() {
	if [[ $1 == ADD ]]; then
		api POST namespaces/shop/pods "{\"metadata\": {\"name\": \"$2\", \"namespace\": \"shop\", \"labels\": {\"app\": \"$2\"}},
			\"spec\": {\"nodeName\": \"a\"}}" >/dev/null
	fi
	on_host a jq -c '{cniVersion, name} + .plugins[0]' "${CONFLIST:-/etc/cni/10-heddle.conflist}" |
		on_host a env CNI_COMMAND="$1" CNI_CONTAINERID="pod-$2" CNI_IFNAME=eth0 CNI_NETNS="/run/netns/$2" CNI_PATH=/run/bin \
			CNI_ARGS="IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=$2" /run/bin/heddle-bridge
}

POLICIES=$API/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies
# isolate APP, unisolate APP: a policy that denies all ingress
isolate() {
	on_host a curl -sSf -m 60 -X POST "$POLICIES" -d "{\"metadata\": {\"name\": \"$1\", \"namespace\": \"shop\"},
		\"spec\": {\"podSelector\": {\"matchLabels\": {\"app\": \"$1\"}}}}" >/dev/null
}
unisolate() { on_host a curl -sSf -m 60 -X DELETE "$POLICIES/$1" >/dev/null; }
is_isolated() { on_host a nft get element inet heddle_policy ingress4 "{ $(container_address a "$1" 4) }" >/dev/null 2>&1; }
is_open() { ! is_isolated "$1"; }
readyz_says() { on_host a curl -s -m 60 http://127.0.0.1:4795/readyz | grep -qF -- "$1"; }

@test "a deleted policy stays deleted after a late response and after a broken list" {
	local name adding
	routed_start
	agents_ready a
	for name in db web late; do container_new a "$name"; done
	isolate db
	isolate web
	routed_pod ADD db >/dev/null
	routed_pod ADD web >/dev/null
	is_isolated db
	is_isolated web

	# The response for a starting pod still has the policy whose deletion the watch has delivered.
	fault POST hold
	routed_pod ADD late >/dev/null 3>&- &
	adding=$!
	wait_for fault GET hold
	unisolate db
	wait_for is_open db
	fault DELETE hold
	wait "$adding"
	is_open db

	# The first list has the policy, and breaks off.  The second one lacks it.
	kill "${AGENT_PIDS[a]}"
	wait "${AGENT_PIDS[a]}" || :
	fault POST cut
	agent_run a
	wait_for fault GET cut
	unisolate web
	fault DELETE cut
	agents_ready a
	is_open web
}

@test "a pod starts with a policy that a dead watch has not delivered" {
	routed_start
	agents_ready a
	container_new a db
	fault POST mute
	isolate db
	routed_pod ADD db >/dev/null
	is_isolated db
}

@test "after a restore of etcd a pod starts, and the restored policies apply" {
	routed_start
	agents_ready a
	container_new a db
	container_new a web
	isolate db
	on_host a curl -sSf -X POST "$API/backup"
	unisolate db
	on_host a curl -sSf -X PATCH -d '{}' "$API/api/v1/nodes/a?n=[1-20]" >/dev/null
	isolate late
	routed_pod ADD db >/dev/null
	is_open db
	on_host a curl -sSf -X POST "$API/restore"
	isolate web
	routed_pod ADD web >/dev/null
	is_isolated web
	is_isolated db
	grep -q 'resourceVersion went back' "$BATS_TEST_TMPDIR/a-agent.log"
}

@test "a starting pod waits for Retry-After before it lists its policies again" {
	local adding
	routed_start
	agents_ready a
	container_new a db
	fault POST busy
	routed_pod ADD db >/dev/null 3>&- &
	adding=$!
	wait_for fault GET busy
	fault DELETE busy
	wait "$adding"
	not fault GET early
}

# bats test_tags=slow
@test "NetworkUnavailable is cleared again after another program has set it, and the log has its reason" {
	routed_start
	wait_for network_is a False
	api PATCH nodes/a/status '{"status": {"conditions": [{"type": "NetworkUnavailable", "status": "True", "reason": "CalicoIsDown"}]}}' >/dev/null
	wait_for network_is a False
	grep -q 'NetworkUnavailable of Node a was set again, with reason "CalicoIsDown"' "$BATS_TEST_TMPDIR/a-agent.log"
}

@test "a Node with only an ExternalIP joins the overlay" {
	routed_node a "" "ExternalIP=$(host_ip a)"
	routed_node b "" "ExternalIP=$(host_ip b)"
	agent_start a b
	agents_ready a b
	wait_for knows a "a b"
}

@test "routes: an ExternalIP can be a next hop, and a missing route fails /readyz without blocking pods" {
	routed_node b "10.244.2.0/24 fd00:10:244:2::/64" "ExternalIP=$(host_ip b)"
	routed_node c 10.244.3.0/24 "" # still being registered
	routed_start
	wait_for readyz_says "no route to the pods fd00:10:244:2::/64: Node b has no IPv6 address; pass its kubelet an address of each family in --node-ip"
	[[ $(on_host a ip route show 10.244.2.0/24) == *"via $(host_ip b) "* ]]
	wait_for network_is a False

	# What a kubelet with that --node-ip reports.
	on_host a ip address add fd00:77::1/64 dev "$(on_host a ip -j route get "$(host_ip b)" | jq -r '.[0].dev')" nodad
	api PATCH nodes/b/status "{\"status\": {\"addresses\": [{\"type\": \"ExternalIP\", \"address\": \"192.0.2.7\"},
		{\"type\": \"InternalIP\", \"address\": \"$(host_ip b)\"}, {\"type\": \"InternalIP\", \"address\": \"fd00:77::2\"}]}}" >/dev/null
	agents_ready a
	[[ $(on_host a ip -6 route show fd00:10:244:2::/64) == *"via fd00:77::2 "* ]]
	[[ $(on_host a ip route show 10.244.2.0/24) == *"via $(host_ip b) "* ]]
}

@test "routes: a Node that registers again with another podCIDR starts pods, and reaches its old range" {
	routed_start
	agents_ready a
	container_new a old
	container_new a new
	routed_pod ADD old >/dev/null
	routed_pod DEL old
	api DELETE nodes/a >/dev/null
	routed_node b 10.244.1.0/24 "InternalIP=$(host_ip b)"
	routed_node a 10.244.5.0/24 "InternalIP=$(host_ip a)"
	wait_for on_host a grep -q 10.244.5.0 /etc/cni/10-heddle.conflist
	[[ $(on_host a ip route show 10.244.1.0/24 | cut -d' ' -f2,3) == "via $(host_ip b)" ]]
	routed_pod ADD new >/dev/null
	[[ $(container_address a new 4) == 10.244.5.* ]]

	# The gateway of the current range stays.
	routed_node c 10.244.3.0/24 "InternalIP=$(host_ip c)"
	has_route() { on_host a ip route show proto 105 | grep -q 10.244.3.0/24; }
	wait_for has_route
	agents_ready a
	container_reaches a new 10.244.5.1
}

@test "routes: a pod does not start with the conflist of an earlier podCIDR" {
	routed_start
	agents_ready a
	container_new a early
	on_host a cp /etc/cni/10-heddle.conflist /run/earlier
	api DELETE nodes/a >/dev/null
	routed_node a 10.244.5.0/24 "InternalIP=$(host_ip a)"
	wait_for on_host a grep -q 10.244.5.0 /etc/cni/10-heddle.conflist
	# After a reboot, the runtime can read the file before the agent has replaced it.
	CONFLIST=/run/earlier fails_with 'is not in the podCIDR of Node a' routed_pod ADD early
	[[ -z $(container_address a early 4) ]]
	api DELETE namespaces/shop/pods/early >/dev/null
	wait_for on_host a sh -c '! ip address show heddle-pods | grep 10.244.1.1'
	routed_pod ADD early >/dev/null
	[[ $(container_address a early 4) == 10.244.5.* ]]
}

@test "a rejected PATCH of NetworkUnavailable is retried, and /readyz reports it meanwhile" {
	KIND=routes
	routed_node a 10.244.1.0/24 "InternalIP=$(host_ip a)"
	api PATCH nodes/a/status '{"status": {"conditions": [{"type": "NetworkUnavailable", "status": "True"}]}}' >/dev/null
	fault POST refuse
	agent_start a
	wait_for readyz_says "cannot clear the condition NetworkUnavailable of Node a"
	fault DELETE refuse
	wait_for network_is a False
	agents_ready a
}

@test "a LAN in the pod CIDR is no leftover, and failures to report it do not delay NetworkUnavailable" {
	local log=$BATS_TEST_TMPDIR/a-agent.log
	on_host a sh -ec 'ip link add lan0 up type veth peer name lan1; ip link set lan1 up; ip address add 10.244.0.1/24 dev lan0'
	api_node a
	fault POST refuse
	agent_start a
	wait_for readyz_says lan0
	wait_for readyz_says "In Kubernetes, renumber or remove the other network on this node"
	run on_host a "$HEDDLE" --cni-conf-dir /etc/cni --cni-plugin-path /run/bin doctor
	[[ $output == *lan0*HeddleReady* && $output != *@(left over|network rm|link delete)* ]]
	wait_for grep -q "cannot set the condition HeddleReady" "$log"
	on_host a ip link delete lan0
	wait_for grep -q "cannot clear the condition NetworkUnavailable" "$log"
	[[ $(grep -m 1 "cannot clear" "$log") == *"retrying in 1 s" ]]
}

@test "the manifest's capabilities suffice for CNI directories owned by another user" {
	local root=$BATS_TEST_TMPDIR/root lines
	mapfile -t lines < <(sed -n 's/^ *capabilities: //p' "$TOP_DIR/kubernetes/heddle.yaml")
	# bounding_set LINE: of the manifest, as setpriv takes it
	bounding_set() { sed -E 's/.*add: \[(.*)\].*/\1/; s/ //g; s/[A-Z_]+/+\L&/g; s/^/-all,/' <<<"$1"; }
	mkdir -p "$root/run"
	install -d -o 999 -m 0755 "$root/bin" "$root/conf"
	setpriv --bounding-set="$(bounding_set "${lines[0]}")" "$AGENT" install --node=a --address=10.99.0.1 --plugins="$PLUGINS" \
		--bin-dir="$root/bin" --conf-dir="$root/conf" --run-dir="$root/run"
	[[ -x $root/bin/overlay ]]
	# The agent writes the conflist.
	setpriv --bounding-set="$(bounding_set "${lines[2]}")" touch "$root/conf/10-heddle.conflist"
}

# bats test_tags=slow
@test "the image has the chosen name in the archive and in the manifest, and a name with a tag is refused" {
	local out=$BATS_TEST_TMPDIR/dist version
	version=$(<"$TOP_DIR/VERSION")
	# names FILE: as containerd reads them, and as Podman does
	names() {
		tar -xOf "$1" ./index.json ./manifest.json |
			jq -rs '[.[0].manifests[].annotations["io.containerd.image.name"]] as $names | select($names == .[1][0].RepoTags) | $names | join(" ")'
	}
	"$TOP_DIR/kubernetes/image" "$version+1.gabc" "${PLUGINS%/*}" "$out/image.tar" example.com:5000/net/heddle
	[[ $(names "$out/image.tar") == "example.com:5000/net/heddle:${version}_1.gabc example.com:5000/net/heddle:$version" ]]
	[[ $(awk '$1 == "image:" { print $2 }' "$out/heddle.yaml" | uniq -c) == *" 3 example.com:5000/net/heddle:${version}_1.gabc" ]]
	fails_with "without a tag" "$TOP_DIR/kubernetes/image" "$version" "${PLUGINS%/*}" "$out/image.tar" localhost/heddle:1
	mkdir "$out/empty"
	"$TOP_DIR/kubernetes/oci" 'a:1 docker.io/b:1 me/c:1 localhost/d:1' "$out/empty" none "$out/names.tar"
	[[ $(names "$out/names.tar") == "docker.io/library/a:1 docker.io/library/b:1 docker.io/me/c:1 localhost/d:1" ]]
}
