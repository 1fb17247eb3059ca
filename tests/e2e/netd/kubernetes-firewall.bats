#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A Kubernetes node whose ruleset is flushed, or whose chain FORWARD drops by default
#
# covers: kubernetes/{pod-repair,pod-routes,policy/agent}.c plugins/chained/policy.c lib/cni/pod-registry.* tests/stored/{pod-2,isolated-1}.json
#
#	the nodes a and b, and the machine lan, are on one Ethernet segment

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell; tests/lib sets variables
load ../../lib/cluster
load ../../lib/traffic
load kubernetes

AGENT=${PLUGINS%/*}/heddle-kubernetes
# As in the agent's container.
AGENT_PREFIX=(unshare --mount sh -ec 'mount --bind -o ro /proc/sys /proc/sys; exec setpriv --bounding-set=-all,+net_admin,+dac_override "$@"' sh)
declare -gA NODE_OF

setup() { kubernetes_setup a b lan; }
teardown() {
	stop_listeners
	kubernetes_teardown
}

# nodes_start KIND NODE…
nodes_start() {
	local node n=0
	KIND=$1
	for node in "${@:2}"; do
		routed_node "$node" "10.244.$((++n)).0/24 fd00:10:244:$n::/64" "InternalIP=$(host_ip "$node") InternalIP=$(host_ip6 "$node")"
		on_host "$node" sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
	done
	agent_start "${@:2}"
	agents_ready "${@:2}"
	for node in "${@:2}"; do wait_for has_no_note "$node"; done
}

# call VERB POD [FILTER]: the conflist's first plugin, as a runtime calls it
call() {
	local config
	config=$(on_host "${NODE_OF[$2]}" jq -c "{cniVersion, name} + .plugins[0] | ${3:-.}" /etc/cni/10-heddle.conflist)
	pod_plugin "$1" "$2" "/run/bin/$(jq -r .type <<<"$config")" <<<"$config"
}

# pod_plugin VERB POD PROGRAM
pod_plugin() {
	on_host "${NODE_OF[$2]}" env CNI_COMMAND="$1" CNI_CONTAINERID="pod-$2" CNI_IFNAME=eth0 CNI_NETNS="/run/netns/$2" CNI_PATH=/run/bin \
		CNI_ARGS="IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=$2" "$3"
}

# tuning VERB POD: as a plugin that is appended to the conflist, and changes the MAC address
tuning() {
	jq '{cniVersion, name: "pods", type: "tuning", mac: "02:00:00:00:00:77", prevResult: .}' "$BATS_TEST_TMPDIR/$2.json" |
		pod_plugin "$1" "$2" "$PLUGINS/tuning" >/dev/null
}

api_pod() {
	api POST namespaces/shop/pods "$(jq -n --arg name "$1" --arg node "${NODE_OF[$1]}" \
		'{metadata: {$name, namespace: "shop", labels: {app: $name}}, spec: {nodeName: $node}}')" >/dev/null
}

# with_host_port PORT: a filter that maps it to port 80, in TCP and UDP
with_host_port() { echo ".runtimeConfig.portMappings = [{hostPort: $1, containerPort: 80, protocol: (\"tcp\", \"udp\")}]"; }

pod_prepare() {
	NODE_OF[$1]=$2
	container_new "$2" "$1"
	track_namespace "$1" "$2" "$1"
	listen "$1" 80
}

# pod_start POD NODE [HOST-PORT]: it listens on port 80
pod_start() {
	pod_prepare "$1" "$2"
	api_pod "$1"
	call ADD "$1" "${3:+$(with_host_port "$3")}" >"$BATS_TEST_TMPDIR/$1.json"
}

pod_ip() { container_address "${NODE_OF[$1]}" "$1" "${2:-4}"; }

deny_ingress() {
	on_host a curl -sSf -m 60 "$API/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies" -d "$(jq -n --arg name "$1" \
		'{metadata: {$name, namespace: "shop"}, spec: {podSelector: {matchLabels: {app: $name}}, policyTypes: ["Ingress"]}}')" >/dev/null
}

host_port_works() { [[ $(count_answers lan "$1" "$(host_ip a)" "$(host_ip6 a)") == 4 ]]; }
host_port_is_closed() { [[ $(count_answers lan "$1" "$(host_ip a)" "$(host_ip6 a)") == 0 ]]; }
reaches_pod() { [[ $(count_answers "$1" 80 "$(pod_ip "$2")" "$(pod_ip "$2" 6)") == 4 ]]; }
misses_pod() { [[ $(count_answers "$1" 80 "$(pod_ip "$2")" "$(pod_ip "$2" 6)") == 0 ]]; }

# can_forge POD: the node answers it at an address that it has added itself
can_forge() {
	at "$1" ip address replace 10.244.1.200/32 dev eth0
	at "$1" ping -q -c 1 -W 1 -I 10.244.1.200 10.244.1.1 >/dev/null
}

# reaches_node_loopback POD: a server of a at 127.0.0.1
reaches_node_loopback() {
	at "$1" sh -c 'sysctl -qw net.ipv4.conf.all.route_localnet=1; ip address flush dev lo; ip route flush table local dev lo
		ip route replace 127.0.0.1 via "$(ip -j route show default | jq -r ".[0].gateway")"'
	connects "$1" 127.0.0.1 9000
}

agent_kill() { kill_and_wait "${AGENT_PIDS[a]}"; }
flush() { on_host a nft flush ruleset; }
has_no_rules_of() { [[ $(on_host a nft list ruleset) != *" pod-$1 "* ]]; }
has_no_note() { condition_is "$1" 'True: *' && ! condition_is "$1" '*;*'; }
drop_by_default() { on_host "$1" sh -ec "iptables -P ${2:-FORWARD} DROP; ip6tables -P ${2:-FORWARD} DROP"; }

ports_and_guard_return() {
	pod_start web a 8080
	pod_start closed a 8081
	pod_start other a
	listen a 9000
	wait_for host_port_works 8081
	deny_ingress closed
	wait_for host_port_is_closed 8081

	flush
	wait_for host_port_works 8080
	host_port_is_closed 8081
	wait_for connects a 127.0.0.1 8080

	# The guard belongs to the bridge's setting, which outlasts the ports.
	call DEL web
	call DEL closed
	agent_kill
	flush
	wait_for reaches_node_loopback other
	agent_run a
	wait_for not reaches_node_loopback other
	wait_for has_no_note a
}

@test "overlay: hostPorts, NetworkPolicies and the guard of 127.0.0.1 return after a flush" {
	nodes_start overlay a
	ports_and_guard_return
}

# bats test_tags=slow
@test "routes: hostPorts, NetworkPolicies and the guard of 127.0.0.1 return after a flush" {
	nodes_start routes a
	ports_and_guard_return
}

@test "anti-spoofing returns without the API server, and ports only with the NetworkPolicies" {
	nodes_start routes a
	pod_start web a 8080
	wait_for host_port_works 8080
	agent_kill
	flush
	wait_for can_forge web
	kill -STOP "$API_PID"
	agent_run a
	wait_for not can_forge web
	host_port_is_closed 8080
	kill -CONT "$API_PID"
	wait_for host_port_works 8080
}

@test "a flush before the agent's first list closes the isolated directions of pods, and no others" {
	nodes_start routes a
	pod_start web a
	pod_start client a
	pod_start other a
	on_host a curl -sSf -m 60 "$API/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies" -d '{"metadata": {"name": "web", "namespace": "shop"},
		"spec": {"podSelector": {"matchLabels": {"app": "web"}}, "ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "client"}}}]}]}}' >/dev/null
	wait_for misses_pod other web
	wait_for on_host a cmp /run/heddle/policy.sock.isolated "$TOP_DIR/tests/stored/isolated-1.json"
	agent_kill
	kill -STOP "$API_PID"
	agent_run a
	wait_for on_host a curl -sf -m 60 http://127.0.0.1:4795/livez
	reaches_pod client web

	flush
	wait_for misses_pod other web
	reaches_pod web other
	reaches_pod other client
	agent_kill
	flush
	wait_for reaches_pod other web
	agent_run a
	wait_for misses_pod other web

	kill -CONT "$API_PID"
	wait_for reaches_pod client web
	misses_pod other web
}

@test "a pod keeps the MAC address that tuning has given it, but not one that it has taken from another pod" {
	nodes_start routes a
	pod_start tuned a 8080
	pod_start web a 8081
	pod_start thief a 8082
	tuning ADD tuned
	wait_for host_port_works 8080
	at thief ip link set eth0 address "$(at web ip -j link show eth0 | jq -r '.[0].address')"
	flush
	wait_for host_port_works 8080
	wait_for host_port_works 8081
	not can_forge tuned
	not at thief ping -q -c 1 -W 1 10.244.1.1
}

# bats test_tags=slow
@test "the agent restores the other pods while an ADD waits for it, and that pod afterwards" {
	local add
	nodes_start routes a
	pod_start web a 8080
	pod_prepare late a
	call ADD late "$(with_host_port 8081)" >/dev/null 3>&- &
	add=$!
	wait_for eval 'on_host a nft list map inet heddle port4 | grep -q 8081'
	flush
	wait_for host_port_works 8080
	kill -0 "$add"

	api_pod late
	wait "$add"
	wait_for host_port_works 8081
	not can_forge late
}

# bats test_tags=slow
@test "the agent restores nothing for a pod whose DEL runs or has begun, or whose veth is gone" {
	local n dels=()
	nodes_start routes a
	pod_start web a 8080
	pod_start leaving a 8081
	pod_start gone a 8082
	for n in {1..6}; do pod_start "p$n" a "809$n"; done
	at gone ip link delete eth0
	flush
	for n in {1..6}; do
		call DEL "p$n" 3>&- &
		dels+=($!)
		on_host a nft flush ruleset
	done
	for n in "${dels[@]}"; do wait "$n"; done
	wait_for host_port_works 8080
	for n in gone p{1..6}; do has_no_rules_of "$n"; done

	# The second repair shows that the first pass has ended.
	tuning DEL leaving
	flush
	wait_for host_port_works 8080
	on_host a nft delete element inet heddle port4 '{ tcp . 8080 }'
	wait_for host_port_works 8080
	not has_no_rules_of web
	has_no_rules_of leaving
}

# bats test_tags=slow
@test "the agent and the repair watcher restore a node together" {
	local n
	nodes_start routes a
	pod_start web a 8080
	on_host a mkdir -p /var/lib/cni/results
	on_host a jq --slurpfile result "$BATS_TEST_TMPDIR/web.json" "{kind: \"cniCacheV1\", containerId: \"pod-web\", config: (tojson | @base64),
		ifName: \"eth0\", networkName: \"pods\", netns: \"/run/netns/web\", result: \$result[0],
		capabilityArgs: ({} | $(with_host_port 8080)).runtimeConfig,
		cniArgs: [[\"IgnoreUnknown\", \"1\"], [\"K8S_POD_NAMESPACE\", \"shop\"], [\"K8S_POD_NAME\", \"web\"]]}" /etc/cni/10-heddle.conflist |
		on_host a tee /var/lib/cni/results/pods-pod-web-eth0 >/dev/null
	daemon_start a watcher "$HEDDLE" --cni-plugin-path /run/bin --cni-conf-dir /etc/cni repair --watch
	for n in 1 2 3; do
		flush
		wait_for host_port_works 8080
	done
	on_host a "$HEDDLE" --cni-plugin-path /run/bin --cni-conf-dir /etc/cni check pod-web

	# The watcher's calls of the plugin have left the record complete.
	daemon_stop a watcher
	flush
	wait_for host_port_works 8080
	wait_for has_no_note a
}

@test "a hostPort keeps working on a second uplink, whose sysctls the agent cannot write" {
	nodes_start routes a
	pod_start web a 8080
	host_link a eth1 lan eth1
	on_host a sh -ec 'ip address add 203.0.113.1/24 dev eth1; ip route add default via 203.0.113.2 table 101; ip rule add from 203.0.113.1 lookup 101'
	# The client is behind both uplinks' routers, and gets its replies by the first.
	on_host a ip route add default via "$(host_ip lan)"
	on_host a sysctl -qw net.ipv4.conf.all.rp_filter=2
	on_host lan sh -ec 'ip address add 203.0.113.2/24 dev eth1; ip address add 192.0.2.9/32 dev eth1
		ip route add 203.0.113.1 dev eth1 src 192.0.2.9; sysctl -qw net.ipv4.conf.all.rp_filter=2'
	wait_for connects lan 203.0.113.1 8080
	flush
	wait_for host_port_works 8080
	connects lan 203.0.113.1 8080
}

# bats test_tags=slow
@test "HeddleReady names a pod of an earlier release once it has lost its rules, until it is deleted" {
	nodes_start routes a
	pod_start web a 8080
	pod_start old a 8081
	on_host a sh -ec 'file=$(grep -l "\"old\"" /run/heddle/pods/*); jq -c "del(.add)" "$file" >/run/record; mv /run/record "$file"'
	on_host a nft delete element inet heddle port4 '{ tcp . 8080 }'
	wait_for host_port_works 8080
	not grep shop/old "$BATS_TEST_TMPDIR/a-agent.log"

	flush
	wait_for condition_is a "True: *started before heddle's upgrade: delete shop/old"
	call DEL old
	wait_for has_no_note a
}

@test "a stored record restores its pod" {
	local record=$TOP_DIR/tests/stored/pod-2.json
	nodes_start routes a
	pod_start web a
	host_port_is_closed 8080
	on_host a cp "$record" "/run/heddle/pods/$(jq -r .id "$record")"
	flush
	wait_for host_port_works 8080
}

# bats test_tags=slow
@test "the agent and the plugin of the previous release read this release's records" {
	need_release '' all build/heddle-kubernetes
	nodes_start routes a
	pod_start web a 8080
	agent_kill
	AGENT=$OLD_BUILD/heddle-kubernetes agent_run a
	agents_ready a
	wait_for host_port_works 8080
	# The API server has no address of the pod, so the agent knows it only from the record.
	deny_ingress web
	wait_for host_port_is_closed 8080
	on_host a cp "$OLD_BUILD/plugins/bridge" /run/bin/heddle-bridge
	call DEL web
	[[ -z $(on_host a ls /run/heddle/pods) ]]
	wait_for has_no_rules_of web
}

@test "behind a FORWARD that drops, routed pods are open to the cluster only, and policies and explicit rules decide first" {
	drop_by_default a
	drop_by_default b
	nodes_start routes a b
	pod_start web a
	pod_start client b
	wait_for reaches_pod client web
	wait_for reaches_pod b web

	on_host lan ip route add 10.244.1.0/24 via "$(host_ip a)"
	on_host lan ip route add fd00:10:244:1::/64 via "$(host_ip6 a)"
	misses_pod lan web

	# A node's address counts only on the interface that leads to that node.
	host_make side
	host_link a side0 side eth0
	on_host a sh -ec 'sysctl -qw net.ipv4.conf.{all,side0}.rp_filter=0 2>/dev/null || :; ip address add 192.0.2.1/24 dev side0'
	on_host side sh -ec "ip address add 192.0.2.2/24 dev eth0; ip address add $(host_ip b)/32 dev eth0; ip route add default via 192.0.2.1
		ping -q -c 1 -W 10 192.0.2.1"
	at web nft 'table ip seen { counter probe {}; chain input { type filter hook input priority 0; udp dport 7000 counter name probe; }; }'
	forged_datagram_arrives() {
		echo | on_host side socat -u - "UDP:$(pod_ip web):7000,bind=$(host_ip b)"
		reaches_pod b web
		at web nft -j list counter ip seen probe | jq_true '.nftables[1].counter.packets > 0'
	}
	not forged_datagram_arrives
	on_host a iptables -P FORWARD ACCEPT
	wait_for forged_datagram_arrives
	wait_for connects lan "$(pod_ip web)" 80
	drop_by_default a

	on_host a iptables -I FORWARD -s "$(host_ip b)" -j DROP
	not connects b "$(pod_ip web)" 80
	deny_ingress web
	wait_for misses_pod client web
}

@test "the mark for routed pods does not open the node's own ports at the pods' gateway" {
	on_host a sh -ec 'iptables -A INPUT -p tcp --dport 6443 -j ACCEPT; iptables -A INPUT -i lo -j ACCEPT; iptables -P INPUT DROP'
	nodes_start routes a b
	pod_start web a
	listen a 9000
	on_host a iptables -C INPUT -m mark --mark 0x2000000/0x2000000 -j ACCEPT
	wait_for connects b "$(pod_ip web)" 80
	not connects b 10.244.1.1 9000

	on_host a nft delete table inet heddle
	wait_for at web "${PING_ONCE[@]}" 10.244.1.1
	on_host a iptables -P INPUT ACCEPT
	wait_for connects b 10.244.1.1 9000
}

@test "behind a FORWARD that drops, a NodePort of another node's pod needs the manual's rule" {
	drop_by_default a
	drop_by_default b
	nodes_start routes a b
	pod_start web b
	pod_start other a
	# As kube-proxy in the mode nftables.
	on_host a nft "table ip proxy {
		chain pre { type nat hook prerouting priority dstnat; tcp dport 30080 dnat to $(pod_ip web):80; }
		chain post { type nat hook postrouting priority srcnat; ct status dnat masquerade; }; }"
	wait_for connects other "$(host_ip a)" 30080
	not connects lan "$(host_ip a)" 30080
	on_host a sh -ec "$(sed -n 's/^node#  \(iptables .*--ctorigdstport.*\)/\1/p' "$TOP_DIR/docs/kubernetes.md")"
	wait_for connects lan "$(host_ip a)" 30080
}

# bats test_tags=slow
@test "pods keep working when FORWARD begins to drop, and its explicit rules decide first" {
	local rule='-A FORWARD -m mark --mark 0x2000000/0x2000000 -j ACCEPT'
	rules_are() { [[ $(on_host a "$1" -S FORWARD | tail -n +2) == "$(printf '%s\n' "${@:2}")" ]]; }
	AGENT_PREFIX+=(env PATH=/nonexistent)
	nodes_start routes a
	pod_start web a 8080
	wait_for host_port_works 8080
	on_host a sh -ec 'iptables -A FORWARD -s 192.0.2.1 -j DROP; iptables -A FORWARD -j DROP; ip6tables -P FORWARD DROP'
	wait_for host_port_works 8080
	wait_for rules_are iptables '-A FORWARD -s 192.0.2.1/32 -j DROP' "$rule" '-A FORWARD -j DROP'

	on_host a ip6tables -A FORWARD -s "$(host_ip6 lan)" -j DROP
	wait_for not connects lan "$(host_ip6 a)" 8080
	rules_are ip6tables "-A FORWARD -s $(host_ip6 lan)/128 -j DROP" "$rule"
	# shellcheck disable=SC2086 # the rule's words
	on_host a ip6tables ${rule/-A/-D}
	on_host a ip6tables -D FORWARD -s "$(host_ip6 lan)" -j DROP

	# The accept mark returns after a flush that leaves the chain.
	on_host a nft delete table inet heddle
	wait_for host_port_works 8080
	wait_for has_no_note a
}
