# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# cri - pods of containerd's CRI, created as a kubelet does; see run-check

CRI_SOCKET=/run/containerd/containerd.sock

cri() { on_host a "$PY_DIR/cri.py" "$CRI_SOCKET" "$@"; }

cri_probe() { command -v containerd >/dev/null || { echo "containerd is not installed"; return 1; }; }

# Settings for a machine without CAP_SYS_RESOURCE or a registry, plus those that install adds.
cri_up() {
	mkdir -p "$HOST_ETC/containerd"
	cat >"$HOST_ETC/containerd/config.toml" <<-'END'
		version = 2
		[plugins."io.containerd.grpc.v1.cri"]
		  sandbox_image = "docker.io/library/bb:latest"
		  restrict_oom_score_adj = true
		[plugins."io.containerd.grpc.v1.cri".containerd]
		  snapshotter = "native"
	END
	heddle a install --engine containerd --write >/dev/null
	containerd_start
	on_host a ctr -n k8s.io images import "$STATE/bb.tar" >/dev/null
}

containerd_start() {
	daemon_start a containerd containerd
	wait_for cri status >/dev/null 2>&1
}

cri_down() {
	daemon_stop a containerd
	heddle a install --engine containerd --undo >/dev/null
}

# Pods use the network of the first file; wait until containerd reports it.
cri_network() { [[ $(cri status | jq -r '.networks | map(select(. != "cni-loopback")) | join(" ")') == lows ]]; }

# cri_options NETWORK [port=PORTS]
cri_options() {
	local option
	[[ $1 != host ]] || echo host
	for option in "${@:2}"; do echo "${option#port=}"; done
}

cri_start() {
	local id
	[[ $2 == host || -n ${CRI_IS_READY:-} ]] || wait_for cri_network
	# shellcheck disable=SC2046 # a list
	id=$(cri run "$1" $(cri_options "${@:2}"))
	echo "$id" >"$STATE/$1.pod"
}

cri_pid() { on_host a ctr -n k8s.io task ls | awk -v id="$(<"$STATE/$1.pod")" '$1 == id { print $2 }'; }
cri_remove() { cri remove "$(<"$STATE/$1.pod")" >/dev/null; }

cri_restart() {
	daemon_stop a containerd
	containerd_start
}

cri_start_slowly() {
	wait_for cri_network
	cri run "$1" >/dev/null 2>&1 &
	# shellcheck disable=SC2034 # for run-check
	CREATOR=containerd
}

# containerd restarts, and a kubelet removes the pods that it does not know.
cri_recover() {
	local pod
	containerd_start
	for pod in $(cri list); do
		grep -qxF "$pod" "$STATE"/*.pod || cri remove "$pod" >/dev/null
	done
	echo none >"$STATE/$1.pod"
}
