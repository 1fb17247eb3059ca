#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# NetworkPolicies of a real API server, between pods of three nodes

# shellcheck disable=SC2030,SC2031 # bats runs each test in a subshell
load pods

# Namespaces x, y, z, each with pod a on n1, b on n2 and c on n3.
policy_pods() {
	local space pod
	for space in x y z; do
		printf '%s\n' 'apiVersion: v1' 'kind: Namespace' "metadata: {name: \"$space\"}" ---
		for pod in a b c; do
			cat <<-END
				apiVersion: v1
				kind: Pod
				metadata: {name: $pod, namespace: "$space", labels: {pod: $pod}}
				spec:
				  nodeName: n$(($(printf %d "'$pod") - 96))
				  terminationGracePeriodSeconds: 1
				  tolerations: [{operator: Exists}]
				  containers:
				  - name: c
				    image: probe:1
				    ports: [{name: serve-80, containerPort: 80}, {name: serve-81, containerPort: 81}]
				---
			END
		done
	done
}

# policy_places: {"x/a": {"netns": PATH, "ip": ADDRESS}} of all these pods
policy_places() {
	local space pod node ip
	kubectl get pods -A -o json | jq -r '.items[] | select(.metadata.namespace | test("^[xyz]$"))
		| "\(.metadata.namespace) \(.metadata.name) \(.spec.nodeName) \([.status.podIPs[].ip | select(contains("."))][0])"' |
		while read -r space pod node ip; do
			jq -n --arg pod "$space/$pod" --arg netns "$(netns_of "$node" "$ip")" --arg ip "$ip" '{($pod): {$netns, $ip}}'
		done | jq -s add
}

@test "reachability matches the cases of Kubernetes' own NetworkPolicy tests" {
	local cases=$PY_DIR/policy_cases.py fifo=$BATS_TEST_TMPDIR/lines unknown=
	((MINOR >= 22)) || unknown=endPort
	policy_pods | kubectl apply -f - >/dev/null
	wait_for 300 running 3 -n x
	wait_for 300 running 3 -n y
	wait_for 300 running 3 -n z
	mkfifo "$fifo"
	net n1 "$TESTS/tell.py" https://10.99.0.1:6443 "$CLUSTER/control/server.crt" admin-of-this-test <"$fifo" 3>&- &
	POLICY_WITHOUT=$unknown POLICY_WAIT_S=60 "$cases" "$TESTS/policies.json" "$fifo" "$(policy_places)"
	kubectl delete namespace x y z --wait=false >/dev/null
}

# first_packets: a policy is enforced for new pods before their first packet
first_packets() {
	addresses
	# pod NAME LABEL: it sends a request as soon as it starts
	pod() {
		cat <<-END
			apiVersion: v1
			kind: Pod
			metadata: {name: $1, labels: {first: $2}}
			spec:
			  restartPolicy: Never
			  tolerations: [{operator: Exists}]
			  containers:
			  - {name: c, image: "probe:1", command: [/probe, ask, "2000", "tcp/${POD[n1 4]}/8080", "udp/${POD[n2 4]}/8080", "udp/${POD[n3 6]}/8080"]}
			---
		END
	}
	ended() { (($(kubectl get pods -l first --no-headers | grep -c Completed) == 7)); }
	kubectl apply -f - >/dev/null <<-END
		apiVersion: networking.k8s.io/v1
		kind: NetworkPolicy
		metadata: {name: silent}
		spec: {podSelector: {matchLabels: {first: silent}}, policyTypes: [Egress]}
	END
	(for i in 1 2 3 4 5 6; do pod "silent-$i" silent; done; pod free free) | kubectl apply -f - >/dev/null
	wait_for 300 ended || dump_pods
	run kubectl logs -l first=silent --tail=-1
	echo "$output"
	(($(grep -c -- ' -$' <<<"$output") == 18))
	run kubectl logs free
	echo "$output"
	[[ $output != *" -"* ]]
	kubectl delete pods -l first >/dev/null
	kubectl delete networkpolicy silent >/dev/null
}

@test "a policy is enforced before a new pod sends its first packet" {
	first_packets
}

@test "heddle why names the denying policy, from any node's agent" {
	# says TEXT QUESTION...: on all nodes
	says() {
		local n
		for n in n1 n2 n3; do
			run kubectl -n heddle exec "$(agent_on "$n")" -c agent -- heddle why "${@:2}"
			[[ $output == *"$1"* ]] || return 1
		done
	}
	agent_on() { kubectl -n heddle get pods -l app=heddle -o name --field-selector "spec.nodeName=$1"; }
	says "no NetworkPolicy refuses it" default/web-n1 default/web-n2:8080
	kubectl apply -f - >/dev/null <<-END
		apiVersion: networking.k8s.io/v1
		kind: NetworkPolicy
		metadata: {name: closed}
		spec: {podSelector: {matchLabels: {on: n2}}}
	END
	wait_for 60 says "the NetworkPolicy closed of the namespace default refuses it" default/web-n1 default/web-n2:8080 || { echo "$output"; return 1; }
	says "the NetworkPolicy closed of the namespace default refuses it" default/web-n3 default/cluster-n2:80 || { echo "$output"; return 1; }
	kubectl delete networkpolicy closed >/dev/null
}

@test "policies are enforced for new pods while others have unusual strings in every field that allows them" {
	net n1 "$PY_DIR/odd_pods.py" "${SEED:-1}" default "" https://10.99.0.1:6443 "$CLUSTER/control/server.crt" admin-of-this-test \
		>"$BATS_TEST_TMPDIR/fields"
	cat "$BATS_TEST_TMPDIR/fields"
	grep -qxF '.metadata.annotations{}' "$BATS_TEST_TMPDIR/fields"
	first_packets
	# Agents read them from a list at startup.
	kubectl -n heddle rollout restart daemonset/heddle
	kubectl -n heddle rollout status daemonset/heddle --timeout=300s || dump_pods
	first_packets
	! kubectl -n heddle logs -l app=heddle -c agent --tail=-1 | grep 'cannot parse' || false
	kubectl delete pods -l odd --force --grace-period=0 >/dev/null 2>&1
}

@test "a hostPort and a policy are right again after a flush of a node's ruleset" {
	survives_flush
}
