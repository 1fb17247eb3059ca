#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle as the pod network of a real cluster: reachability.  The tests build on each other.

load pods

# A pod without tolerations, which waits for a node that is ready.
plain_pod() {
	cat <<-END
		apiVersion: v1
		kind: Pod
		metadata:
		  name: plain
		  labels: {app: plain}
		  annotations: {kubernetes.io/ingress-bandwidth: 10M, kubernetes.io/egress-bandwidth: 20M}
		spec:
		  nodeSelector: {kubernetes.io/hostname: n1}
		  terminationGracePeriodSeconds: 1
		  containers: [{name: c, image: "probe:1"}]
	END
}

# tainted NUMBER: NUMBER nodes accept no new pods because they have no network
tainted() {
	(($(kubectl get nodes -o json | jq '[.items[] | select(any(.spec.taints[]?; .key == "node.kubernetes.io/not-ready"))] | length') == $1))
}

# type_start_page: type docs/start/kubernetes.md on n1.  Its pod runs there too, since the next test needs nodes that never had one.
type_start_page() {
	on n1 sh -c 'mkdir -p /root/.kube && ln -sf /cluster/kubeconfig /root/.kube/config && cat >/root/heddle.yaml' <"$TOP_DIR/kubernetes/heddle.yaml"
	on n1 ctr -n k8s.io images tag docker.io/library/probe:1 docker.io/library/nginx:alpine
	kubectl cordon n2 n3
	TYPIST_DIR=/root TYPIST_PATH=/usr/local/kubernetes:/usr/sbin:/usr/bin /usr/bin/python3 "$TOP_DIR/tests/system/docs/typist.py" \
		"$TOP_DIR/docs/start/kubernetes.md" "first=$(machine_pid n1)" || dump_pods
	kubectl uncordon n2 n3
}

@test "kubectl apply is enough: pods run afterwards, and not before" {
	web n1 | kubectl apply -f - >/dev/null
	plain_pod | kubectl apply -f - >/dev/null
	wait_for 60 tainted 3
	# The state that a removed network plugin leaves.
	((MINOR < 24)) || kubectl patch node n1 --subresource=status -p '{"status": {"conditions": [
		{"type": "NetworkUnavailable", "status": "True", "reason": "CalicoIsDown"}]}}' >/dev/null
	[[ $(kubectl get pod plain -o jsonpath='{.status.phase}') == Pending ]]
	type_start_page
	wait_for 120 running 1 -l app=web || dump_pods
	wait_for 60 tainted 0
	wait_for 60 running 1 -l app=plain || dump_pods
}

@test "nodes without a pod reach pods and Services, and their NodePorts work" {
	local list n
	read -ra list < <(echo "$(ips pod/web-n1 '.status.podIPs[*].ip') $(ips service/cluster-n1 '.spec.clusterIPs')")
	list=("tcp/${list[0]}/8080" "tcp/${list[1]}/8080" "tcp/${list[2]}/80" "tcp/${list[3]}/80")
	answered() { "$@" | awk '$2 != "web-n1" { print; bad = 1 } END { exit bad || NR == 0 }'; }
	for n in n2 n3; do
		answered on "$n" /cluster/probe ask 2000 "${list[@]}"
		answered net out "$CLUSTER/control/probe" ask 2000 "tcp/10.99.0.${n#n}/30001" "tcp/fd99::${n#n}/30001"
	done
	(web n2; web n3) | kubectl apply -f - >/dev/null
	wait_for 120 running 3 -l app=web || dump_pods
}

@test "annotations limit what a pod receives and sends" {
	limits() { net "$1" tc -j qdisc show | jq -c '[.[] | select(.kind == "tbf").options.rate] | sort'; }
	local node host pod address
	node=$(kubectl get pod plain -o jsonpath='{.spec.nodeName}')
	[[ $(limits "$node") == '[1250000,2500000]' ]]
	address=$(kubectl get pod plain -o jsonpath='{.status.podIP}')
	host=/proc/$(machine_pid "$node")/ns/net
	pod=$(netns_of "$node" "$address")
	"$PY_DIR/rate_limit.py" "$host" "$pod" "$address" 10000000
	"$PY_DIR/rate_limit.py" "$pod" "$host" "$(kubectl get pod plain -o jsonpath='{.status.hostIP}')" 20000000
	kubectl delete pod plain >/dev/null
	[[ $(limits "$node") == '[]' ]]
}

# app_pod NAME SPEC: serves in its network; SPEC is of a pod, RESOURCES of its container
app_pod() {
	cat <<-END
		apiVersion: v1
		kind: Pod
		metadata: {name: $1}
		spec:
		  nodeName: n2
		  $2
		  terminationGracePeriodSeconds: 1
		  tolerations: [{operator: Exists}]
		  containers: [{name: c, image: "probe:1", command: [/probe, serve, "8080"]${RESOURCES:+, resources: $RESOURCES}}]
	END
}

# pod_answers NAME: it responds to another node over IPv4 and IPv6
pod_answers() {
	local ip list=()
	for ip in $(ips "pod/$1" '.status.podIPs[*].ip'); do list+=("tcp/$ip/8080"); done
	((${#list[@]} == 2)) && [[ $(on n1 /cluster/probe ask 2000 "${list[@]}" | cut -d' ' -f2 | xargs) == "$1 $1" ]]
}

@test "a pod that is resized keeps its network" {
	local ip
	((MINOR >= 33)) || skip "a resize came with Kubernetes 1.33"
	resources() { jq -nc --arg cpu "$1" --arg memory "$2" '{requests: {$cpu, $memory}, limits: {$cpu, $memory}}'; }
	RESOURCES=$(resources 50m 32Mi) app_pod sized '' | kubectl apply -f - >/dev/null
	wait_for 60 pod_answers sized || dump_pods
	ip=$(ips pod/sized '.status.podIPs[*].ip')
	kubectl patch pod sized --subresource resize -p "{\"spec\": {\"containers\": [{\"name\": \"c\", \"resources\": $(resources 100m 64Mi)}]}}" >/dev/null
	is_resized() { [[ $(kubectl get pod sized -o jsonpath='{.status.containerStatuses[0].resources.limits}') == '{"cpu":"100m","memory":"64Mi"}' ]]; }
	wait_for 60 is_resized || dump_pods
	pod_answers sized
	[[ $(ips pod/sized '.status.podIPs[*].ip') == "$ip" && $(kubectl get pod sized -o jsonpath='{.status.containerStatuses[0].restartCount}') == 0 ]]
	kubectl delete pod sized >/dev/null
}

@test "a pod with a user namespace has a network" {
	((MINOR >= 33)) || skip "user namespaces came with Kubernetes 1.33"
	[[ $(on n2 containerd --version) != *' '1.* ]] || skip "containerd gives pods user namespaces from version 2 on: SUITE=forky"
	app_pod mapped 'hostUsers: false' | kubectl apply -f - >/dev/null
	wait_for 60 pod_answers mapped || dump_pods
	[[ $(on n2 sh -c 'readlink /proc/[0-9]*/ns/user | sort -u | wc -l') == 2 ]]
	kubectl delete pod mapped >/dev/null
}

@test "STATUS tells the runtime whether pods may start on a node" {
	# As libcni does, which calls STATUS from version 1.1.0 on.
	status() {
		on n2 jq -c '{cniVersion: .cniVersions[-1], name} + .plugins[0]' /etc/cni/net.d/10-heddle.conflist |
			on n2 env CNI_COMMAND=STATUS CNI_PATH=/opt/cni/bin /opt/cni/bin/overlay
	}
	status
	heddle_in_pod n2 node drain
	run status
	[[ $status != 0 && $output == *'"code": 50'*drained* ]] || { echo "$output"; return 1; }
	heddle_in_pod n2 node drain --off
	status
}

@test "pods, hosts and external clients reach pods, Services and host ports, over both protocols and families" {
	addresses
	matrix
}

# kube-proxy has the mode iptables on n1, and nftables on n2.
@test "a Service at a node's address precedes a pod's hostPort" {
	local list=() n proto
	addresses
	for n in n1 n2; do for proto in tcp udp; do list+=("$proto/${HOST[$n 4]}/8181" "$proto/${HOST[$n 6]}/8181"); done; done
	# answer_is POD TARGET...: for the external client, and for the node $n
	answer_is() {
		{ net out "$CLUSTER/control/probe" ask 2000 "${@:2}"; on "$n" /cluster/probe ask 2000 "${@:2}"; } |
			awk -v pod="$1" -v n=$((2 * ($# - 1))) '$2 != pod { print; bad = 1 } END { exit bad || NR != n }'
	}
	n=n1 wait_for 60 answer_is web-n1 "${list[@]:0:4}"
	n=n2 wait_for 60 answer_is web-n2 "${list[@]:4}"
	kubectl apply -f - >/dev/null <<-END
		apiVersion: v1
		kind: Service
		metadata: {name: external}
		spec:
		  ipFamilyPolicy: RequireDualStack
		  selector: {on: n3}
		  externalIPs: ["${HOST[n1 4]}", "${HOST[n1 6]}", "${HOST[n2 4]}", "${HOST[n2 6]}"]
		  ports: [{name: t, port: 8181, targetPort: 8080}, {name: u, port: 8181, targetPort: 8080, protocol: UDP}]
	END
	for n in n1 n2; do wait_for 60 answer_is web-n3 "${list[@]}"; done
	kubectl delete service external >/dev/null
	# The later tests need the hostPorts, from every node.
	wait_for 60 all_reach
}

@test "the same paths work with bridge-nf-call-iptables disabled" {
	local n
	for n in n1 n2 n3; do
		on "$n" sysctl -qw net.bridge.bridge-nf-call-iptables=0 net.bridge.bridge-nf-call-ip6tables=0
	done
	addresses
	matrix
}

@test "pods see the client's address, except through a cluster-wide NodePort" {
	addresses
	client() { "${@:2}" ask 2000 "$1" | cut -d' ' -f3; }
	[[ $(client "tcp/${POD[n2 4]}/8080" kubectl exec web-n1 -- /probe) == "${POD[n1 4]}" ]]
	[[ $(client "tcp/${SERVICE[n2 4]}/80" kubectl exec web-n1 -- /probe) == "${POD[n1 4]}" ]]
	[[ $(client "udp/${SERVICE[n2 6]}/80" kubectl exec web-n1 -- /probe) == "${POD[n1 6]}" ]]
	[[ $(client tcp/10.99.0.2/30102 net out "$CLUSTER/control/probe") == 10.99.0.100 ]]
	[[ $(client tcp/10.99.0.2/8181 net out "$CLUSTER/control/probe") == 10.99.0.100 ]]
}

@test "with traffic policy Local a node uses only its own pods, and does not respond without one" {
	local n p ip answers list=()
	((MINOR >= 22)) || skip "internalTrafficPolicy came with Kubernetes 1.22"
	addresses
	near() {
		cat <<-END
			apiVersion: v1
			kind: Service
			metadata: {name: $1}
			spec:
			  internalTrafficPolicy: Local
			  ipFamilyPolicy: RequireDualStack
			  selector: {$2}
			  ports: [{name: t, port: 80, targetPort: 8080}, {name: u, port: 80, targetPort: 8080, protocol: UDP}]
			---
		END
	}
	(near near 'app: web'; near near-n2 'on: n2') | kubectl apply -f - >/dev/null
	for ip in $(ips service/near '.spec.clusterIPs') $(ips service/near-n2 '.spec.clusterIPs'); do
		for p in tcp udp; do list+=("$p/$ip/80"); done
	done
	# answers_are "NUMBER NAME..." COMMAND...: the number of responses from each pod, and of unanswered requests
	answers_are() { [[ $("${@:2}" ask 1000 "${list[@]}" | cut -d' ' -f2 | sort | uniq -c | xargs) == "$1" ]]; }
	for n in n1 n2 n3; do
		answers="4 - 4 web-$n"
		[[ $n != n2 ]] || answers="8 web-n2"
		wait_for 60 answers_are "$answers" kubectl exec "web-$n" -- /probe
		wait_for 60 answers_are "$answers" on "$n" /cluster/probe
	done
	# externalTrafficPolicy: clients outside
	list=(tcp/10.99.0.{1,2,3}/30102 udp/10.99.0.{1,2,3}/30102 tcp/fd99::{1,2,3}/30102 udp/fd99::{1,2,3}/30102)
	wait_for 60 answers_are "8 - 4 web-n2" net out "$CLUSTER/control/probe"
}

@test "SCTP reaches the pods of a Service, in both families" {
	local ip
	addresses
	kubectl apply -f - >/dev/null <<-END
		apiVersion: v1
		kind: Service
		metadata: {name: sctp}
		spec:
		  ipFamilyPolicy: RequireDualStack
		  selector: {on: n2}
		  ports: [{port: 80, targetPort: 8080, protocol: SCTP}]
	END
	# client NODE ADDRESS: of its pod, as the server sees it
	client() { "$TESTS/sctp.py" "$(netns_of "$1" "${POD[$1 4]}")" "$(netns_of n2 "${POD[n2 4]}")" 8080 "$2" 80 2>"$BATS_TEST_TMPDIR/why"; }
	client_is() { [[ $(client "$1" "$2") == "$3" ]]; }
	for ip in $(ips service/sctp '.spec.clusterIPs'); do
		for n in n1 n3; do
			wait_for 60 client_is "$n" "$ip" "${POD["$n $([[ $ip == *:* ]] && echo 6 || echo 4)"]}" || { cat "$BATS_TEST_TMPDIR/why"; return 1; }
		done
	done
	kubectl delete service sctp >/dev/null
}
