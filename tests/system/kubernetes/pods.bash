# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# pods.bash - a pod on each node of the cluster, and who reaches it

# shellcheck source=tests/system/kubernetes/cluster.bash
. "$TESTS/cluster.bash"

# ---- waiting and telling ------------------------------------------------------

# What helps to see why pods do not start.
dump_pods() {
	kubectl get pods -A -o wide
	kubectl get events -A --sort-by=.lastTimestamp | tail -15
	kubectl -n heddle logs -l app=heddle --all-containers --tail=15
	return 1
} >&2

# running NUMBER OPTION...: so many pods run, and no others exist
running() {
	local n=$1
	shift
	kubectl get pods "$@" --no-headers 2>/dev/null |
		awk -v n="$n" '$3 == "Running" && split($2, of, "/") && of[1] == of[2] { up++ } END { exit !(up == n && NR == n) }'
}

# netns_of NODE ADDRESS: the network namespace of that pod, as a path of this machine
netns_of() {
	local name
	for name in $(on "$1" ls /run/netns); do
		if on "$1" ip -n "$name" -o address show | grep -qF " $2/"; then
			echo "/proc/$(machine_pid "$1")/root/run/netns/$name"
			return
		fi
	done
	echo "no pod of $1 has the address $2" >&2
	return 1
}

# watch_begin NODE TARGET...: from the network of web-NODE; watch_end prints "lost N of M"
watch_begin() {
	local ns
	ns=$(netns_of "$1" "${POD[$1 4]}")
	nsenter --net="$ns" -- "$CLUSTER/control/probe" watch 3000 "${@:2}" >"$BATS_TEST_TMPDIR/watch" 3>&- &
	WATCH=$!
}
watch_end() {
	kill "$WATCH"
	wait_for 60 test -s "$BATS_TEST_TMPDIR/watch"
	cat "$BATS_TEST_TMPDIR/watch"
}

# heddle_in_pod NODE ARGUMENT...: the command, beside netd
heddle_in_pod() {
	local pod
	pod=$(kubectl -n heddle get pods -l app=heddle -o name --field-selector "spec.nodeName=$1")
	kubectl -n heddle exec "$pod" -c netd -- heddle "${@:2}"
}

# addresses_differ: of all pods with addresses of their own
addresses_differ() {
	local twice
	twice=$(kubectl get pods -A -o json | jq -r '.items[] | select(.spec.hostNetwork | not) | .status.podIPs[]?.ip' | sort | uniq -d)
	[[ -z $twice ]] || { echo "of two pods: $twice" >&2; return 1; }
}

# ---- pods with every access path ----------------------------------------------

# web NODE: a pod there, a Service for each policy, and a port of the host
web() {
	local i=${1#n}
	cat <<-END
		apiVersion: v1
		kind: Pod
		metadata: {name: web-$1, labels: {app: web, on: $1}}
		spec:
		  nodeName: $1
		  terminationGracePeriodSeconds: 1
		  tolerations: [{operator: Exists}]
		  containers:
		  - name: c
		    image: probe:1
		    command: [/probe, serve, "8080"]
		    ports:
		    - {containerPort: 8080, hostPort: 8181}
		    - {containerPort: 8080, hostPort: 8181, protocol: UDP}
		---
		apiVersion: v1
		kind: Service
		metadata: {name: cluster-$1}
		spec:
		  type: NodePort
		  ipFamilyPolicy: RequireDualStack
		  selector: {on: $1}
		  ports:
		  - {name: t, port: 80, targetPort: 8080, nodePort: 3000$i}
		  - {name: u, port: 80, targetPort: 8080, nodePort: 3000$i, protocol: UDP}
		---
		apiVersion: v1
		kind: Service
		metadata: {name: local-$1}
		spec:
		  type: NodePort
		  externalTrafficPolicy: Local
		  ipFamilyPolicy: RequireDualStack
		  selector: {on: $1}
		  ports:
		  - {name: t, port: 80, targetPort: 8080, nodePort: 3010$i}
		  - {name: u, port: 80, targetPort: 8080, nodePort: 3010$i, protocol: UDP}
		---
	END
}

# ips KIND/NAME PATH: its addresses, IPv4 first
ips() { kubectl get "$1" -o "jsonpath={$2}" | grep -oE '[0-9a-f.:]+' | sort -t: -k2 | paste -sd' '; }

# addresses: POD, SERVICE and HOST, by node and family
addresses() {
	local n
	declare -gA POD SERVICE HOST
	for n in n1 n2 n3; do
		read -r "POD[$n 4]" "POD[$n 6]" < <(ips "pod/web-$n" '.status.podIPs[*].ip')
		read -r "SERVICE[$n 4]" "SERVICE[$n 6]" < <(ips "service/cluster-$n" '.spec.clusterIPs')
		HOST[$n 4]=10.99.0.${n#n} HOST[$n 6]=fd99::${n#n}
	done
}

# targets KIND...: print the targets for these access paths: "PROTOCOL/ADDRESS/PORT POD"
targets() {
	local kind to by family proto
	for proto in tcp udp; do for family in 4 6; do for to in n1 n2 n3; do for kind; do
		case $kind in
		pod) echo "$proto/${POD[$to $family]}/8080 web-$to" ;;
		service) echo "$proto/${SERVICE[$to $family]}/80 web-$to" ;;
		cluster) for by in n1 n2 n3; do echo "$proto/${HOST[$by $family]}/3000${to#n} web-$to"; done ;;
		local) echo "$proto/${HOST[$to $family]}/3010${to#n} web-$to" ;;
		host) echo "$proto/${HOST[$to $family]}/8181 web-$to" ;;
		esac
	done; done; done; done
}

# asks KIND,... COMMAND...: COMMAND probes all targets; prints those answered by the wrong pod or not at all
asks() {
	local kinds list
	IFS=, read -ra kinds <<<"$1"
	shift
	mapfile -t list < <(targets "${kinds[@]}")
	diff <(printf '%s\n' "${list[@]}") <("$@" ask 2000 "${list[@]% *}" | cut -d' ' -f1,2) | sed -n "s|^>|$*:|p"
}

# matrix: probe every path from pods, hosts and an external client to every pod, and print all failures
matrix() {
	local n gaps
	gaps=$(
		for n in n1 n2 n3; do
			asks pod,service,cluster,local,host kubectl exec "web-$n" -- /probe
			asks pod,service,cluster,local,host on "$n" /cluster/probe
		done
		asks cluster,local,host net out "$CLUSTER/control/probe"
	)
	[[ -z $gaps ]] || { echo "$gaps" >&2; return 1; }
}

# all_reach: the pods reach each other on every path
all_reach() {
	addresses
	matrix 2>/dev/null
}

# survives_flush: after a flush on n2, its pod's hostPort answers again, and a NetworkPolicy keeps n1's pod out again
# shellcheck disable=SC2016,SC2317 # text for the node; functions for wait_for
survives_flush() {
	local client began
	addresses
	client=$(netns_of n1 "${POD[n1 4]}")
	count_web_n2() { "$@" | grep -c ' web-n2'; }
	host_port_works() { [[ $(count_web_n2 net out "$CLUSTER/control/probe" ask 300 {tcp,udp}/"${HOST[n2 4]}"/8181) == 2 ]]; }
	pod_is_kept_out() { [[ $(count_web_n2 nsenter --net="$client" -- "$CLUSTER/control/probe" ask 300 {tcp,udp}/"${POD[n2 4]}"/8080) == 0 ]]; }
	kubectl apply -f - >/dev/null <<-END
		apiVersion: networking.k8s.io/v1
		kind: NetworkPolicy
		metadata: {name: from-outside}
		spec: {podSelector: {matchLabels: {on: n2}}, ingress: [{from: [{ipBlock: {cidr: 10.99.0.0/24}}]}]}
	END
	wait_for 60 pod_is_kept_out
	wait_for 60 host_port_works

	began=${EPOCHREALTIME/./}
	net n2 nft flush ruleset
	wait_for 60 host_port_works
	pod_is_kept_out
	echo "# the hostPort and the policy were right $(((${EPOCHREALTIME/./} - began) / 1000)) ms after the flush" >&3

	# In the mode nftables, kube-proxy restores its own rules only when it restarts.
	on n2 sh -c 'kill "$(cat /run/proxy.pid)"'
	wait_for 60 not on n2 sh -c 'kill -0 "$(cat /run/proxy.pid)" 2>/dev/null'
	proxy_start n2
	kubectl delete networkpolicy from-outside >/dev/null
	wait_for 300 all_reach
}
