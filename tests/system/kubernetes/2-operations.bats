#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Day-two operation of a cluster: a hundred pods, nodes that reboot, fail and return, and a killed netd.  The pods of 1-reachability.bats
# are running.

load pods

# many NUMBER: scale a Deployment to NUMBER pods
many() {
	kubectl scale deployment many --replicas="$1" >/dev/null
	wait_for 900 running "$1" -l app=many || dump_pods
}

many_create() {
	kubectl apply -f - >/dev/null <<-END
		apiVersion: apps/v1
		kind: Deployment
		metadata: {name: many}
		spec:
		  replicas: $1
		  selector: {matchLabels: {app: many}}
		  template:
		    metadata: {labels: {app: many}}
		    spec:
		      terminationGracePeriodSeconds: 1
		      tolerations: [{operator: Exists}]
		      containers: [{name: c, image: "probe:1", command: [/probe, serve, "8080"]}]
	END
}

# shop NUMBER: scale a Service to NUMBER pods.  Each keeps serving for a few seconds after termination begins, as it should:
# /probe waits.
shop() {
	kubectl apply -f - >/dev/null <<-END
		apiVersion: apps/v1
		kind: Deployment
		metadata: {name: shop}
		spec:
		  replicas: $1
		  selector: {matchLabels: {app: shop}}
		  strategy: {rollingUpdate: {maxSurge: 50%, maxUnavailable: 0}}
		  template:
		    metadata: {labels: {app: shop}}
		    spec:
		      terminationGracePeriodSeconds: 10
		      containers:
		      - name: c
		        image: probe:1
		        command: [/probe, serve, "8080"]
		        lifecycle: {preStop: {exec: {command: [/probe]}}}
		        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
		---
		apiVersion: v1
		kind: Service
		metadata: {name: shop}
		spec:
		  ipFamilyPolicy: RequireDualStack
		  selector: {app: shop}
		  ports: [{port: 80, targetPort: 8080}]
	END
	wait_for 300 running "$1" -l app=shop || dump_pods
}

served() { [[ $(on n2 /cluster/probe ask 2000 "${shop[@]}") != *" -"* ]]; }

# left: count the nodes' per-pod state; the same pods must give the same counts
left() {
	local n
	for n in n1 n2 n3; do
		echo "$n interfaces $(net "$n" ip -o link show type veth | wc -l)" \
			"namespaces $(on "$n" ls /run/netns | wc -l)" \
			"elements $(net "$n" nft list ruleset 2>/dev/null | grep -o '"h1:[^"]*"' | sort -u | wc -l)" \
			"results $(on "$n" find /var/lib/cni -type f 2>/dev/null | wc -l)" \
			"endpoints $(curl -s --unix-socket "/proc/$(machine_pid "$n")/root/run/heddle/metrics.sock" http://netd/metrics | awk '$1 == "heddle_netd_endpoints" { print $2 }')"
	done
}
left_is() { [[ $(left) == "$1" ]]; }

# ---- tests --------------------------------------------------------------------

# bats test_tags=soak
@test "scaling from 1 pod to 100 and back, and a rolling restart, duplicate no address and leave nothing" {
	local before
	before=$(left)
	many_create 1
	many 100
	addresses_differ
	many 10
	kubectl rollout restart deployment many
	kubectl rollout status deployment many --timeout=300s
	wait_for 120 running 10 -l app=many
	addresses_differ
	many 1
	kubectl delete deployment many >/dev/null
	wait_for 120 running 0 -l app=many
	wait_for 60 left_is "$before" || { diff <(echo "$before") <(left); return 1; }
}

# bats test_tags=soak
@test "starting 60 pods at once, updating them and draining a node lose no request" {
	local ip shop=()
	addresses
	shop 6
	for ip in $(ips service/shop '.spec.clusterIPs'); do shop+=("tcp/$ip/80"); done
	wait_for 60 served
	watch_begin n1 "${shop[@]}"
	shop 60
	addresses_differ
	shop 6
	kubectl rollout restart deployment shop
	kubectl rollout status deployment shop --timeout=300s
	wait_for 120 running 6 -l app=shop
	kubectl drain n3 --ignore-daemonsets --force --timeout=300s
	[[ -z $(kubectl get pods -l app=shop --field-selector spec.nodeName=n3 -o name) ]]
	run watch_end
	kubectl uncordon n3
	web n3 | kubectl apply -f - >/dev/null
	wait_for 300 running 3 -l app=web || dump_pods
	echo "$output"
	[[ $output == "lost 0 of "* ]]
}

@test "a killed netd is restarted, and traffic continues meanwhile" {
	local old
	addresses
	watch_begin n1 "tcp/${POD[n2 4]}/8080" "udp/${POD[n2 6]}/8080" "tcp/${SERVICE[n2 4]}/80"
	old=$(on n2 pgrep -x netd)
	on n2 kill -KILL "$old"
	other() { local new; new=$(on n2 pgrep -x netd) && [[ $new != "$old" ]]; }
	wait_for 120 other
	kubectl -n heddle wait --for=condition=Ready pods -l app=heddle --timeout=120s
	run watch_end
	echo "$output"
	[[ $output == "lost 0 of "* ]]
	all_reach
}

@test "a dead node does not affect requests to other nodes, and Services continue without its pods" {
	local ip shop=()
	addresses
	shop 12
	for ip in $(ips service/shop '.spec.clusterIPs'); do shop+=("tcp/$ip/80"); done
	((${#shop[@]} > 0))
	[[ $(kubectl get pods -l app=shop --field-selector spec.nodeName=n3 -o name) ]]
	watch_begin n1 "tcp/${POD[n2 4]}/8080" "udp/${POD[n2 6]}/8080" "tcp/${SERVICE[n2 4]}/80" "tcp/${SERVICE[n1 6]}/80"
	machine_kill n3
	dead() { [[ $(kubectl get node n3 --no-headers) == *NotReady* ]]; }
	wait_for 120 dead
	# Enough requests to reach every pod.
	while ((${#shop[@]} < 100)); do shop+=("${shop[@]}"); done
	wait_for 60 served
	run watch_end
	echo "$output"
	[[ $output == "lost 0 of "* ]]
	kubectl delete deployment,service shop >/dev/null
}

@test "a node that returns gets its pods back" {
	local ready started
	reboot n3
	wait_for 300 all_reach || { matrix; dump_pods; }
	wait_for 120 running 0 -l app=shop # deleted while it was off
	addresses_differ
	# It was not ready before pods could start there.  containerd 1 does not ask the plugin.
	[[ $(kubectl get node n3 -o jsonpath='{.status.nodeInfo.containerRuntimeVersion}') != containerd://1.* ]] || return 0
	ready=$(kubectl get node n3 -o jsonpath='{.status.conditions[?(@.type=="Ready")].lastTransitionTime}')
	started=$(kubectl -n heddle get pods -l app=heddle --field-selector spec.nodeName=n3 \
		-o jsonpath='{.items[0].status.containerStatuses[?(@.name=="agent")].state.running.startedAt}')
	[[ ! $ready < $started ]] || { echo "ready since $ready, heddle's agent runs since $started" >&2; return 1; }
}

@test "a node that is deleted and reinstalled reclaims its name" {
	machine_kill n3
	kubectl delete node n3
	kubectl delete pod web-n3 --force --grace-period=0 2>/dev/null
	rm -rf --one-file-system "$CLUSTER/n3"
	node_on n3
	kubelet_start n3
	proxy_start n3
	web n3 | kubectl apply -f - >/dev/null
	wait_for 300 running 3 -l app=web || dump_pods
	wait_for 120 all_reach || { matrix; dump_pods; }
	addresses_differ
	[[ $(heddle_in_pod n1 node ls -q | wc -l) == 3 ]]
}

@test "a DaemonSet update does not interrupt traffic, and pods start meanwhile" {
	local n target=()
	addresses
	for n in n1 n2 n3; do
		on "$n" ctr -n k8s.io images tag --force "docker.io/library/heddle:$(<"$TOP_DIR/VERSION")" docker.io/library/heddle:next >/dev/null
		target+=("tcp/${POD[$n 4]}/8080" "udp/${POD[$n 6]}/8080" "tcp/${SERVICE[$n 4]}/80")
	done
	watch_begin n1 "${target[@]}"
	kubectl -n heddle set image daemonset/heddle install=heddle:next netd=heddle:next agent=heddle:next
	many_create 6
	kubectl -n heddle rollout status daemonset/heddle --timeout=600s || dump_pods
	wait_for 300 running 6 -l app=many || dump_pods
	run watch_end
	echo "$output"
	[[ $output == "lost 0 of "* ]]
	addresses_differ
	kubectl delete deployment many >/dev/null
}
