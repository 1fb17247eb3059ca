#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# policy - NetworkPolicies between pods of one bridge, in the kernel
#
#	db  client  other
#	 |    |       |
#	 bridge pods0        host: the agent, whose objects come from the test (tests/lib/c/policy.c)
#
# covers: kubernetes/policy/* plugins/{,chained/}policy.c lib/cni/pod-registry.* tests/lib/c/policy.c tests/lib/py/policy_*.py
# covers: tests/stored/pod-* tests/system/kubernetes/policies.json

# shellcheck disable=SC2016,SC2034,SC2154 # jq programs; variables of tests/lib

load ../../lib/command
load ../../lib/release

AGENT=${PLUGINS%/*}/policy
declare -gA ips

setup() {
	lab_setup
	# Policies are enforced regardless of the host's bridge sysctls.
	br_netfilter 0
	SOCKET=$BATS_TEST_TMPDIR/policy.sock
	agent_start
	tell /api/v1/namespaces '{"metadata": {"name": "shop"}}'
	tell whole
	for pod in db client other; do
		netns_add "$pod"
		pod_add "$pod"
	done
	for port in 5432 22; do
		background db socat "TCP6-LISTEN:$port,ipv6only=0,fork" EXEC:cat
		wait_for_server tcp "$port" in_ns db
	done
}
teardown() {
	[[ -n ${BATS_TEST_COMPLETED:-} ]] || cat "$BATS_TEST_TMPDIR/in.log" >&2 # the agent's
	lab_teardown
}

# ---- the agent ----------------------------------------------------------------

agent_start() {
	rm -f "$BATS_TEST_TMPDIR/in"
	mkfifo "$BATS_TEST_TMPDIR/in"
	exec {agent_in}<>"$BATS_TEST_TMPDIR/in"
	# shellcheck disable=SC2016 # the shell in there is meant
	background host sh -c 'exec "$0" n1 "$1" <"$2" 2>>"$2.log"' "$AGENT" "$SOCKET" "$BATS_TEST_TMPDIR/in"
	agent=$!
}
agent_kill() {
	kill -KILL "$agent"
	wait "$agent" || :
	exec {agent_in}>&-
}

# tell PATH OBJECT
tell() { echo "$1" "$(tr -d '\n\t' <<<"$2")" >&"$agent_in"; }

# pod_json NAME: with its labels and addresses, if it has any
pod_json() {
	jq -nc --arg name "$1" --arg ips "${ips[$1]:-}" '{
		metadata: {namespace: "shop", name: $name, uid: "uid-\($name)", labels: {app: $name}},
		spec: {nodeName: "n1", containers: [{ports: [{name: "sql", containerPort: 5432}]}]},
		status: {podIPs: [$ips | splits(" ") | select(. != "") | {ip: .}]}}'
}

# plugin VERB POD [FILTER]: the interface and the policies of a pod, as one plugin
plugin() {
	local conf
	conf=$(conf bridge-dual-stack '.hairpinMode = true | .policy = {socket: $socket}' --arg socket "$SOCKET")
	[[ -z ${HEDDLE_FASTPATH:-} ]] || conf=$(jq -c --arg v "$HEDDLE_FASTPATH" '.firewall.fastpath = if $v == "true" then true else $v end' <<<"$conf")
	CNI_ARGS="IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=$2;K8S_POD_UID=uid-$2" \
		cni "$1" bridge "$(jq -c "${3:-.}" <<<"$conf")" "$2" "$2" eth0
}

# The kubelet starts a pod that the API server knows, and reports its addresses later.
pod_add() {
	tell /api/v1/pods "$(pod_json "$1")"
	plugin ADD "$1"
	assert_ok
	ips[$1]="$(result_ip 0) $(result_ip 1)"
	tell /api/v1/pods "$(pod_json "$1")"
}

# policy NAME SPEC
policy() {
	tell /apis/networking.k8s.io/v1/networkpolicies \
		"{\"metadata\": {\"namespace\": \"shop\", \"name\": \"$1\"}, \"spec\": $2}"
}
policy_gone() { tell /apis/networking.k8s.io/v1/networkpolicies "gone shop $1"; }

CLIENTS='{"podSelector": {"matchLabels": {"app": "db"}}, "ingress": [{
	"from": [{"podSelector": {"matchLabels": {"app": "client"}}}], "ports": [{"port": "sql"}]}]}'
NOTHING='{"podSelector": {}, "policyTypes": ["Ingress", "Egress"]}'

# ---- traffic ---------------------------------------------------------------------

# dials POD ADDRESS PORT [SECONDS]
dials() { in_ns "$1" timeout "${4:-10}" bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$2" "$3" 2>/dev/null; }
cannot_dial() { ! dials "$1" "$2" "$3" 0.3; }

# A change in the cluster reaches the kernel shortly after it is announced.
guarded() { in_ns host nft get element inet heddle_policy "${2:-ingress4}" "{ ${ips[$1]%% *} }" >/dev/null 2>&1; }
open() { ! guarded "$@"; }

# ---- tests -------------------------------------------------------------------------

@test "a pod accepts what its policies allow, from neighbours, in both families" {
	local ip
	policy clients "$CLIENTS"
	tell whole
	wait_for 30 guarded db
	for ip in ${ips[db]}; do
		dials client "$ip" 5432
		cannot_dial client "$ip" 22
		cannot_dial other "$ip" 5432
	done
	# Its egress is not isolated, and its host always reaches it.
	reaches db "${ips[other]%% *}"
	dials host "${ips[db]%% *}" 22
	policy_gone clients
	wait_for 30 open db
	dials other "${ips[db]%% *}" 22
}

# echoes: this test's connection still reaches its server.  Earlier data may be echoed late.
words=0
echoes() {
	local line
	echo "$((++words))" >&"${talk[1]}"
	while read -r -t 0.3 -u "${talk[0]}" line; do
		[[ $line != "$words" ]] || return 0
	done
	return 1
}
is_silent() { ! echoes; }
filters() { [[ $(in_ns host ip -d link show dev "$1") == *"nf_call_iptables 1"* ]]; }

@test "a connection is blocked when a policy denies it, and resumes if it is allowed again in time" {
	tell whole
	# Connections are tracked from now on, before there are policies.
	wait_for 30 filters dual0
	coproc talk { in_ns other socat - "TCP:${ips[db]%% *}:5432"; }
	lab_kill_later "$talk_PID"
	wait_for 30 echoes
	policy clients "$CLIENTS"
	wait_for 30 guarded db
	is_silent
	policy_gone clients
	wait_for 30 echoes
}

# bats test_tags=br_netfilter
@test "a fastpath connection is blocked when a policy denies it" {
	local port
	[[ -x $PLUGINS/heddle-fastpath && -e /sys/kernel/btf/vmlinux ]] || skip "no BPF programs in this build or kernel"
	tell whole
	wait_for 30 filters dual0
	netns_add fast
	HEDDLE_FASTPATH=force pod_add fast
	port=$(result_host_ifname)
	sent() { in_ns host ip -j -s link show "$port" | jq '.[0].stats64.tx.packets'; }
	is_bypassed() {
		local before i
		before=$(sent)
		for i in {1..40}; do echoes || return; done
		(($(sent) - before < 20))
	}
	coproc talk { in_ns fast socat - "TCP:${ips[db]%% *}:5432"; }
	lab_kill_later "$talk_PID"
	wait_for 30 is_bypassed
	policy clients "$CLIENTS"
	wait_for 30 guarded db
	is_cut() { ! echoes && in_ns fast ss -Hti | grep -qE 'backoff:[2-9]'; }
	wait_for 30 is_cut
	policy_gone clients
	wait_for 30 is_bypassed
}

@test "policies match the pod's own address after DNAT" {
	local server=${ips[db]%% *}
	in_ns host nft -f - <<-END
		table ip services {
			chain prerouting {
				type nat hook prerouting priority dstnat;
				ip daddr 10.96.0.10 dnat to $server
			}
			chain postrouting {
				type nat hook postrouting priority srcnat;
				ct status dnat masquerade
			}
		}
	END
	policy out '{"podSelector": {"matchLabels": {"app": "client"}}, "policyTypes": ["Egress"], "egress": [{
		"to": [{"podSelector": {"matchLabels": {"app": "db"}}}], "ports": [{"port": 5432}]}]}'
	tell whole
	wait_for 30 guarded client egress4
	dials client 10.96.0.10 5432
	cannot_dial client 10.96.0.10 22
	dials other 10.96.0.10 22
	# A pod always reaches itself through that address, regardless of its policies.
	policy nothing "$NOTHING"
	wait_for 30 guarded db
	cannot_dial other 10.96.0.10 22
	dials db 10.96.0.10 22
}

# As in kube-proxy's ipvs mode.
# bats test_tags=br_netfilter
@test "policies also apply to Service connections that IPVS translates" {
	env modprobe ip_vs_rr 2>/dev/null || [[ -e /proc/net/ip_vs ]] || skip "this kernel has no IPVS"
	local server=${ips[db]%% *}
	in_ns host sh -ec "echo 1 >/proc/sys/net/ipv4/vs/conntrack
		ip address add 10.96.0.10 dev lo
		for port in 5432 22; do
			ipvsadm -A -t 10.96.0.10:\$port -s rr
			ipvsadm -a -t 10.96.0.10:\$port -r $server:\$port -m
		done"
	wait_for 30 filters dual0
	dials other 10.96.0.10 22
	policy clients "$CLIENTS"
	policy out '{"podSelector": {"matchLabels": {"app": "client"}}, "policyTypes": ["Egress"], "egress": [{"ports": [{"port": 5432}]}]}'
	wait_for 30 guarded db
	wait_for 30 guarded client egress4
	dials client 10.96.0.10 5432
	cannot_dial other 10.96.0.10 5432
	cannot_dial client 10.96.0.10 22
	policy_gone clients
	wait_for 30 open db
	dials other 10.96.0.10 22
	cannot_dial client 10.96.0.10 22
	# The host always reaches its pods.
	policy nothing "$NOTHING"
	wait_for 30 guarded db
	dials host 10.96.0.10 22
	dials host "$server" 22
}

@test "rules survive without the agent, which repairs them and removes those of deleted policies" {
	local before after
	policy clients "$CLIENTS"
	policy nothing "$NOTHING"
	tell whole
	wait_for 30 guarded other
	before=$(in_ns host nft -s list table inet heddle_policy)
	plugin STATUS db
	assert_silent
	agent_kill
	# A restart is no reason to evict the node's pods.
	plugin STATUS db
	assert_silent
	rm "$SOCKET.answered" # as after a boot
	plugin STATUS db
	assert_error 50 "NetworkPolicy agent" "$SOCKET"
	cannot_dial client "${ips[db]%% *}" 22
	# The same objects: nothing changes.
	agent_start
	tell /api/v1/namespaces '{"metadata": {"name": "shop"}}'
	for pod in db client other; do tell /api/v1/pods "$(pod_json "$pod")"; done
	policy clients "$CLIENTS"
	policy nothing "$NOTHING"
	tell whole
	in_ns host nft flush ruleset
	wait_for 30 guarded other
	after=$(in_ns host nft -s list table inet heddle_policy)
	# One element that is missing, among rules that are in use.
	in_ns host nft delete element inet heddle_policy ingress4 "{ ${ips[other]%% *} }"
	wait_for 30 guarded other
	[[ $(sort <<<"$before") == "$(sort <<<"$after")" ]] || fail "$(diff <(echo "$before") <(echo "$after"))"
	agent_kill
	agent_start
	tell /api/v1/namespaces '{"metadata": {"name": "shop"}}'
	for pod in db client other; do tell /api/v1/pods "$(pod_json "$pod")"; done
	tell whole
	wait_for 30 open other
	[[ $(in_ns host nft list table inet heddle_policy) != *pods-* ]]
	# A host that leaves its cluster has no network with the plugin any more.
	agent_kill
	heddle_setup
	in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" gc
	[[ $(in_ns host nft list tables) != *heddle_policy* ]]
}

@test "a policy that arrives during a drift check is not mistaken for an external change" {
	tell whole
	policy nothing "$NOTHING"
	wait_for 30 guarded other
	# Two events are queued for the agent: an external deletion, and a policy with its own rules.
	kill -STOP "$agent"
	in_ns host nft 'add set inet heddle_policy foreign { type mark; }; delete set inet heddle_policy foreign'
	policy clients "$CLIENTS"
	policy_gone nothing
	kill -CONT "$agent"
	wait_for 30 open other
	guarded db
	[[ $(<"$BATS_TEST_TMPDIR/in.log") != *repaired* ]]
}

# wide_policy POD N PORT: the pod accepts client at PORT, by a rule with N other ipBlocks and N other ports, and at its named port
wide_policy() {
	policy "wide-$1" "$(jq -nc --arg app "$1" --argjson n "$2" --argjson port "$3" --arg ips "${ips[client]}" '{
		podSelector: {matchLabels: {$app}},
		ingress: [{from: ([(range($n) | "198.18.\(. / 128 | floor).\(. % 128 * 2)/32"),
				($ips | splits(" ") | . + if contains(":") then "/128" else "/32" end) | {ipBlock: {cidr: .}}]
				+ [{podSelector: {matchLabels: {app: "none"}}}]),
			ports: [range($n) * 2 + 10000, $port, "sql", "web" | {port: .}]}]}')"
}
agent_restart() {
	local pod
	agent_kill
	agent_start
	for pod in "${!ips[@]}"; do tell /api/v1/pods "$(pod_json "$pod")"; done
}
chain_of() { in_ns host nft get element inet heddle_policy ingress4 "{ ${ips[$1]%% *} }" | grep -oE 'jump i[0-9a-f]+' | cut -c6-; }

@test "a policy that takes several transactions is complete when its pod starts, and is repaired" {
	local ip chain rules
	netns_add new
	wide_policy new 3000 22
	pod_add new
	guarded new
	background new socat TCP6-LISTEN:22,ipv6only=0,fork EXEC:cat
	wait_for_server tcp 22 in_ns new
	for ip in ${ips[new]}; do
		dials client "$ip" 22
		cannot_dial other "$ip" 22
	done
	# The rules of this one are appended in several steps.
	policy many "$(jq -nc '{podSelector: {matchLabels: {app: "db"}}, ingress: [{ports: [{port: 22}], from: [
		(range(600) | "none"), "client" | {podSelector: {matchLabels: {app: .}}}]}]}')"
	policy_gone wide-new
	wait_for 30 guarded db
	dials client "${ips[db]%% *}" 22
	cannot_dial client "${ips[db]%% *}" 5432
	wait_for 30 open new
	[[ $(in_ns host nft -t list sets) != *blocks-* && ! -s $BATS_TEST_TMPDIR/in.log ]]
	chain=$(chain_of db)
	rules=$(in_ns host nft -a list chain inet heddle_policy "$chain" | grep -E 'return|drop')
	(($(wc -l <<<"$rules") == 2 * 601 + 1))
	in_ns host nft delete rule inet heddle_policy "$chain" handle "${rules##* }"
	wait_for 30 grep -q repaired "$BATS_TEST_TMPDIR/in.log"
	wait_for 30 cannot_dial client "${ips[db]%% *}" 5432
}

# bats test_tags=slow
@test "the agent and that of the previous release take over each other's table, and leave nothing of it" {
	local new=$AGENT old program ip
	local -A tables
	need_release '' build/policy
	old=$OLD_BUILD/policy
	table() { in_ns host nft -s list table inet heddle_policy | sort; }
	is_rewritten() { [[ $(chain_of db) != "$1" ]]; }
	for program in "$old" "$new" "$old" "$new"; do
		local before
		before=$(chain_of db 2>/dev/null) || :
		AGENT=$program agent_restart
		# A chain is named after its rules.  Each agent gets other rules, so that the test sees when it has written them.
		if [[ $program == "$old" ]]; then wide_policy db 21 22; else wide_policy db 20 22; fi
		tell whole
		wait_for 30 is_rewritten "$before"
		for ip in ${ips[db]}; do
			dials client "$ip" 22
			dials client "$ip" 5432
			cannot_dial other "$ip" 22
		done
		[[ ${tables[$program]:=$(table)} == "$(table)" ]]
		(($(table | grep -c 'chain i[0-9a-f]') == 1))
	done
	(($(grep -cE 'set (blocks|named|ports)-' <<<"${tables[$new]}") == 5))
	[[ ! -s $BATS_TEST_TMPDIR/in.log ]]
}

is_apart() { ! filters "$1"; }

# After a reboot the API server still has the pods' old addresses, and the pods' bridge has none yet.
@test "only the pod bridge passes its packets to the rules, not the host's uplink bridge" {
	in_ns host sh -c 'ip link add br0 type bridge; ip link add port0 type veth peer name port1; ip link set port0 master br0 up; ip link set port1 up
		ip link set br0 up; ip address add 192.0.2.10/24 dev br0; ip route replace default via 192.0.2.1'
	ips[old]=10.244.1.7
	tell /api/v1/pods "$(pod_json old)"
	tell whole
	wait_for 30 filters dual0
	is_apart br0
	in_ns host ip route replace default dev br0
	policy nothing "$NOTHING"
	wait_for 30 guarded old
	is_apart br0
}

# ll POD: its link-local address, as a neighbour reaches it
ll() { in_ns "$1" ip -6 -o address show dev eth0 scope link | awk '{sub("/.*", "%eth0", $4); print $4}'; }

@test "link-local addresses do not bypass policies, and neighbour discovery works" {
	dials other "$(ll db)" 22
	policy clients "$CLIENTS"
	policy out '{"podSelector": {"matchLabels": {"app": "client"}}, "policyTypes": ["Egress"]}'
	wait_for 30 guarded db
	wait_for 30 guarded client egress4
	cannot_dial other "$(ll db)" 22
	cannot_dial client "$(ll other)" 22
	in_ns other ip neigh flush dev eth0
	cannot_dial other "$(ll db)" 22
	# On a busy machine a short connect timeout may expire before the request is sent.
	finds_db() { cannot_dial other "$(ll db)" 22 && [[ $(in_ns other ip neigh show dev eth0) == *"$(ll db | cut -d% -f1) lladdr"* ]]; }
	wait_for 30 finds_db
	# A policy for all peers allows them.
	policy clients '{"podSelector": {"matchLabels": {"app": "db"}}, "ingress": [{"ports": [{"port": 22}]}]}'
	dials other "$(ll db)" 22
	cannot_dial other "$(ll db)" 5432
	# A pod that started before the conflist had the plugin, which so never announced it.
	netns_add older
	plugin ADD older 'del(.policy)'
	ips[older]="$(result_ip 0) $(result_ip 1)"
	background older socat TCP6-LISTEN:22,fork EXEC:cat
	wait_for_server tcp 22 in_ns older
	dials other "$(ll older)" 22
	policy nothing "$NOTHING"
	tell /api/v1/pods "$(pod_json older)"
	wait_for 30 guarded older
	cannot_dial other "$(ll older)" 22
	tell /api/v1/pods "gone shop older"
	policy_gone clients
	policy nothing '{"podSelector": {"matchLabels": {"app": "older"}}}'
	wait_for 30 open db
	cannot_dial other "$(ll older)" 22
	plugin DEL older
	assert_ok
	wait_for 30 open older
}

@test "a pod starts only once its rules are enforced, and keeps them until it is deleted" {
	policy nothing "$NOTHING"
	netns_add new
	# Policies that the agent has not heard of yet count, too.
	tell late
	policy out '{"podSelector": {"matchLabels": {"app": "new"}}, "policyTypes": ["Egress"]}'
	policy_gone nothing
	tell /api/v1/pods "$(pod_json new)"
	plugin ADD new
	assert_ok
	ips[new]="$(result_ip 0) $(result_ip 1)"
	guarded new egress4
	tell back
	wait_for 30 open db
	cannot_dial new "${ips[db]%% *}" 22
	# The API server does not have its addresses yet, and the previous agent is gone.
	agent_kill
	agent_start
	tell /api/v1/namespaces '{"metadata": {"name": "shop"}}'
	for pod in db client other; do tell /api/v1/pods "$(pod_json "$pod")"; done
	tell /api/v1/pods "$(pod_json new | jq -c '.status.podIPs = []')"
	policy out '{"podSelector": {"matchLabels": {"app": "new"}}, "policyTypes": ["Egress"]}'
	tell whole
	policy nothing "$NOTHING"
	wait_for 30 guarded db
	guarded new egress4
	# kubectl delete --force
	tell /api/v1/pods "gone shop new"
	policy_gone nothing
	wait_for 30 open db
	guarded new egress4
	plugin DEL new
	assert_ok
	wait_for 30 open new egress4
}

@test "only a restarting pod can start while the agent or the API server is down" {
	netns_add new
	tell away
	tell /api/v1/pods "$(pod_json new)"
	plugin DEL db
	plugin ADD db
	assert_ok
	agent_kill
	plugin ADD new
	assert_error 11 "NetworkPolicies" "$SOCKET"
	# State left by an earlier release is used, and unreadable state is ignored.
	cp "$TOP_DIR/tests/stored/pod-1.json" "$BATS_TEST_TMPDIR/pods/hvbeum2l5bmwgzz"
	echo '{' >"$BATS_TEST_TMPDIR/pods/broken"
	agent_start
	tell whole
	ips[old]=10.66.9.9
	wait_for 30 guarded old
}

# The script starts its own pods and agent.
@test "every packet between pods is allowed or dropped according to their policies, whatever happens to the cluster" {
	local pod places=()
	agent_kill
	for pod in p1 p2 p3 p4 p5; do
		netns_add "$pod"
		places+=("$(netns_path "$pod")")
	done
	SEEDS=${SEEDS:-$((${#HEDDLE_FULL} > 0 ? 100 : 3))} "$PY_DIR/policy_chance.py" "$AGENT" "$PLUGINS/bridge" "$SOCKET" \
		"$(conf bridge-dual-stack '.firewall = {spoofchk: true} | .policy = {socket: $socket}' --arg socket "$SOCKET")" \
		"$(netns_path host)" "${places[@]}"
}

# Nine pods with the names of the cases, on a bridge of their own.
@test "reachability matches the Kubernetes NetworkPolicy test cases" {
	local space name pods='{}'
	for space in x y z; do
		for name in a b c; do
			netns_add "$space$name"
			in_ns "$space$name" ip link set lo up
			cni ADD bridge "$(conf bridge-dual-stack)" "$space$name" "$space$name" eth0
			pods=$(jq -c --arg pod "$space/$name" --arg netns "$(netns_path "$space$name")" --arg ip "$(result_ip)" \
				'.[$pod] = {$netns, $ip}' <<<"$pods")
		done
	done
	"$PY_DIR/policy_cases.py" "$TOP_DIR/tests/system/kubernetes/policies.json" "$BATS_TEST_TMPDIR/in" "$pods"
}
