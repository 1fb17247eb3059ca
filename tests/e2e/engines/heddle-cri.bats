#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# containerd's CRI alongside heddle: pods keep their network as other networks come and go, both use the same directory, and gc
# leaves pods alone.
#
#	pods0 10.85.0.1/16 --- pods of containerd	10-pods.conflist
#	hb-... 10.61.0.1/24 -- containers of heddle	zz-heddle-n.conflist
#
# All tests share the host a, whose /etc/cni/net.d is $CNI_CONF_DIR, and its neighbour outside.
#
# covers: host/networks/cri-default-network.* lib/cni/config-dir.* host/attachments/result-cache.* tests/lib/py/cri.py

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command
load ../../lib/host

# cri VERB…: call containerd as a kubelet does
cri() { on_host a "$PY_DIR/cri.py" /run/containerd/containerd.sock "$@"; }

containerd_start() {
	cat >"$DIR/config.toml" <<-END
		version = 2
		root = "$DIR/root"
		state = "$DIR/state"
		[grpc]
		  address = "/run/containerd/containerd.sock"
		[plugins."io.containerd.grpc.v1.cri"]
		  sandbox_image = "docker.io/library/bb:latest"
		  restrict_oom_score_adj = true
		  disable_cgroup = true
		[plugins."io.containerd.grpc.v1.cri".containerd]
		  snapshotter = "native"
		[plugins."io.containerd.grpc.v1.cri".cni]
		  bin_dir = "$PLUGINS"
		  conf_dir = "/etc/cni/net.d"
	END
	daemon_start a containerd containerd --config "$DIR/config.toml"
	wait_for 60 cri status >/dev/null 2>&1
}

setup_file() {
	export DIR CNI_CONF_DIR
	DIR=$(mktemp -d /tmp/heddle-cri.XXXXXX)
	CNI_CONF_DIR=$DIR/net.d
	mkdir "$CNI_CONF_DIR"
	pods_network 10-pods
	hosts_setup
	host_start a outside
	on_host a mkdir -p /run/containerd /run/netns /run/lock /var/lib/cni /etc/cni/net.d
	on_host a mount --bind "$CNI_CONF_DIR" /etc/cni/net.d
	hosts_share
	containerd_start
	"$PY_DIR/cri.py" image "$DIR/bb.tar"
	on_host a ctr -n k8s.io images import "$DIR/bb.tar" >/dev/null
	# The CRI learns of the image through an event, and until then would try to pull it.
	wait_for 60 cri has docker.io/library/bb:latest >/dev/null 2>&1
}

teardown_file() {
	daemon_stop a containerd
	# Wait until no shim writes any more.
	wait_for 60 only_the_holder_is_left
	hosts_teardown
	rm -rf "$DIR"
}

only_the_holder_is_left() { [[ $(pgrep --ns "${HOST_PIDS[a]}" --nslist mnt) == "${HOST_PIDS[a]}" ]]; }

setup() { PODS=(); }

teardown() {
	local pod
	for pod in "${PODS[@]}"; do cri remove "$pod" >/dev/null; done
	heddle a network rm --force n >/dev/null
	[[ ! -e $DIR/10-pods.conflist ]] || { mv "$DIR/10-pods.conflist" "$CNI_CONF_DIR" && containerd_comes_to pods; }
}

# pods_network FILE
pods_network() {
	cat >"$CNI_CONF_DIR/$1.conflist" <<-'END'
		{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods0",
		 "isGateway": true, "ipMasq": true, "ipam": {"type": "host-local", "subnet": "10.85.0.0/16"}}]}
	END
}

# pod_start NAME [HOSTPORT:PORT]
pod_start() { PODS+=("$(cri run "$@")"); }

# networks: the networks that containerd has loaded for new pods
networks() { cri status | jq -r '.networks | map(select(. != "cni-loopback")) | join(" ")'; }

pod_ip() { cri ip "${PODS[$1]}"; }

# networks_are NETWORK: containerd uses NETWORK for new pods.  It briefly has none if a file is removed just before it reads it.
networks_are() { [[ $(networks) == "$1" ]]; }

# containerd_comes_to NETWORK: trigger a reload by writing and removing a conflist (a rename is not noticed), and wait for NETWORK
containerd_comes_to() {
	local marker=$CNI_CONF_DIR/05-marker.conflist
	jq '.name = "marker"' "$CNI_CONF_DIR/10-pods.conflist" >"$marker"
	wait_for 30 networks_are marker
	rm "$marker"
	wait_for 30 networks_are "$1"
}

# no_port_on BRIDGE: the kernel tears down a removed pod's namespace asynchronously
no_port_on() { [[ -z $(on_host a ip -oneline link show master "$1") ]]; }

@test "create and rm leave the pod network unchanged" {
	pod_start p1
	[[ $(pod_ip 0) == 10.85.* ]]
	capture heddle a network create --subnet 10.61.0.0/24 n
	assert_ok
	[[ -z $errout ]] || fail "nothing is to be warned of"
	containerd_comes_to pods
	pod_start p2
	[[ $(pod_ip 1) == 10.85.* ]]

	heddle a network rm n >/dev/null
	containerd_comes_to pods
	pod_start p3
	[[ $(pod_ip 2) == 10.85.* ]]
	on_host a ping -n -c1 -W10 "$(pod_ip 0)" >/dev/null
}

# containerd 2 asks the plugins for STATUS each time; older ones do not.
@test "a node stays ready while its pod network is full" {
	mv "$CNI_CONF_DIR/10-pods.conflist" "$DIR"
	jq '.cniVersions = ["1.0.0", "1.1.0"] | .name = "tiny" | .plugins[0] |= (.bridge = "tiny0" | .ipam.subnet = "10.86.0.0/30")' \
		"$DIR/10-pods.conflist" >"$CNI_CONF_DIR/10-tiny.conflist"
	wait_for 30 networks_are tiny
	pod_start p1
	run cri run p2
	[[ $output == *"no free address"* ]] || fail "the network should be full: $output"
	cri status | jq_true .ready
	mv "$DIR/10-pods.conflist" "$CNI_CONF_DIR"
	rm "$CNI_CONF_DIR/10-tiny.conflist"
	containerd_comes_to pods
}

@test "create and doctor warn when a network would become the pod network" {
	mv "$CNI_CONF_DIR/10-pods.conflist" "$DIR"
	capture heddle a network create --subnet 10.61.0.0/24 n
	capture_doctor=$(heddle a doctor --json) || :
	mv "$DIR/10-pods.conflist" "$CNI_CONF_DIR"
	assert_ok
	[[ $errout == *warning*pods* ]] || fail "create should warn"
	jq_true 'any(.[]; .check == "pod-network")' <<<"$capture_doctor"
}

@test "containerd uses a heddle network if it is the only one" {
	mv "$CNI_CONF_DIR/10-pods.conflist" "$DIR"
	heddle a network create --subnet 10.61.0.0/24 n >/dev/null 2>&1
	wait_for 30 networks_are n
	pod_start p1
	[[ $(pod_ip 0) == 10.61.0.* ]]
	heddle a network inspect n | jq_true --arg id "${PODS[0]}" '.[0].Containers[$id].IPv4Address == "10.61.0.2/24"'

	# containerd removes old pods using the current network; gc uses the right one.
	mv "$DIR/10-pods.conflist" "$CNI_CONF_DIR"
	containerd_comes_to pods
	cri remove "${PODS[0]}" >/dev/null
	wait_for 30 no_port_on "$(bridge_of n)"
	heddle a gc --json | jq_true --arg id "${PODS[0]}" '[.removed[] | select(.container == $id) | .kind] |
		unique == ["element", "lease", "result"]'
	PODS=()
}

# pod_serves [HOSTPORT:PORT]: the first pod, on the heddle network n, answers "hello" at port 80
pod_serves() {
	mv "$CNI_CONF_DIR/10-pods.conflist" "$DIR"
	heddle a network create --subnet 10.61.0.0/24 n >/dev/null 2>&1
	wait_for 30 networks_are n
	pod_start p1 "$@"
	cri start "${PODS[0]}" 'exec /bin/busybox nc -ll -p 80 -e /bin/busybox echo hello' >/dev/null
	wait_for says_hello a "$(pod_ip 0)" 80
}

# says_hello FROM ADDRESS PORT
says_hello() { [[ $(on_host "$1" "$PY_DIR/addresses.py" tcp "$2" "$3" 10) == hello ]]; }

@test "a pod's host port is published, and is free for the next pod after its removal" {
	pod_serves 8080:80
	says_hello outside "$(host_ip a)" 8080
	says_hello a 127.0.0.1 8080
	cri remove "${PODS[0]}" >/dev/null
	PODS=()
	pod_start p2 8080:81
	cri start "${PODS[0]}" 'exec /bin/busybox nc -ll -p 81 -e /bin/busybox echo hello' >/dev/null
	wait_for says_hello outside "$(host_ip a)" 8080
}

@test "ctr run --cni joins the pods' network, and leaves it on exit" {
	pod_serves
	# Debian's ctr looks for plugins only in /usr/lib/cni.
	capture on_host a unshare --mount sh -ec 'mount --bind "$0" /usr/lib/cni; exec "$@"' "$PLUGINS" \
		ctr -n k8s.io run --rm --cni --snapshotter native docker.io/library/bb:latest "heddle-e2e-$SRANDOM" \
		/bin/busybox nc -w 20 "$(pod_ip 0)" 80 </dev/null
	assert_ok
	[[ $out == hello ]] || fail "the pod should answer"
	[[ $(on_host a sh -c 'cd /var/lib/cni/networks/n && echo 10.*') == "$(pod_ip 0)" ]]
}

@test "a healthy pod is listed once, with no differences" {
	pod_start p1
	capture heddle a ps --json
	assert_json '[.[] | select(.ID == $id).Interface] == ["eth0"]' --arg id "${PODS[0]}"
	# containerd's own network for lo has a version without CHECK.
	capture heddle a check --json "${PODS[0]}"
	assert_ok
	assert_json 'map({(.Network): .State}) | add == {"cni-loopback": "unchecked", pods: "ok"}'
	pod_start p2
	capture heddle a why "${PODS[1]}" "$(pod_ip 0):80"
	[[ $out == 'no program of '*' listens on port 80.'* ]] || fail "heddle why should find both pods"
}

@test "gc leaves pods alone" {
	local before
	pod_start p1
	before=$(on_host a find /var/lib/cni -type f ! -name '.*' | sort)
	heddle a gc --json | jq_true '.removed == []'
	[[ $(on_host a find /var/lib/cni -type f ! -name '.*' | sort) == "$before" ]]
	on_host a ping -n -c1 -W10 "$(pod_ip 0)" >/dev/null
}

@test "gc collects a pod whose namespace is gone, and containerd can still remove it" {
	local netns
	pod_start p1
	netns=$(on_host a cat "/var/lib/cni/results/pods-${PODS[0]}-eth0" |
		jq -r '.result.interfaces[] | select(.name == "eth0").sandbox')
	# Simulate a crash: the namespace disappears without a DEL.
	on_host a sh -c 'kill -KILL $(ip netns pids "$1"); umount "$2" && rm "$2"' sh "${netns##*/}" \
		"/run/netns/${netns##*/}"
	wait_for 30 no_port_on pods0
	heddle a gc --json | jq_true --arg id "${PODS[0]}" '[.removed[] | select(.container == $id) | .kind] |
		unique == ["element", "lease", "result"]'
}

@test "repair restores a pod's network with the same address" {
	local ip
	pod_start p1
	ip=$(pod_ip 0)
	on_host a nft flush ruleset
	on_host a ip link del pods0
	heddle a repair "${PODS[0]}" | grep "eth0 of pods: "
	on_host a ping -n -c1 -W10 "$ip" >/dev/null
	heddle a repair | grep "nothing to repair"
}
