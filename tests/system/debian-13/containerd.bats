#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# containerd.bats - pods of an unchanged containerd of another Debian, with heddle's plugins
#
#	make test-engines SUITE=trixie		containerd 1.7
#	make test-engines SUITE=forky		containerd 2.1

bats_require_minimum_version 1.5.0
load ../../lib/debian
load containers
load versions

setup_file() {
	debian_setup a
	engine_under_test "containerd CRI" "$(on_host a containerd --version | cut -d' ' -f 3)"
	# The host's root is an overlayfs, which cannot hold another one.
	on_host a sh -c 'mkdir -p /var/lib/containerd && mount -t tmpfs tmpfs /var/lib/containerd'
	# Each pod has CPU shares, for which this kernel may lack a cgroup controller.  Without any cgroup, containerd considers a
	# pod dead after a restart.
	on_host a sh -ec 'cat >/usr/local/bin/crun && chmod +x /usr/local/bin/crun' <<-'END'
		#!/bin/sh
		for word; do
			if [ "$before" = --bundle ]; then
				jq 'del(.linux.resources)' "$word/config.json" >"$word/config.new"
				mv "$word/config.new" "$word/config.json"
			fi
			before=$word
		done
		exec /usr/bin/crun --cgroup-manager=cgroupfs "$@"
	END
	on_host a sh -c 'cat >/etc/containerd/config.toml' <<-'END'
		version = 2
		[plugins."io.containerd.grpc.v1.cri"]
		  sandbox_image = "docker.io/library/bb:latest"
		  restrict_oom_score_adj = true
		[plugins."io.containerd.grpc.v1.cri".containerd]
		  snapshotter = "native"
		[plugins."io.containerd.grpc.v1.cri".cni]
		  max_conf_num = 2
		[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
		  runtime_type = "io.containerd.runc.v2"
		[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
		  BinaryName = "/usr/local/bin/crun"
	END
	on_host a rm -f /etc/cni/net.d/87-podman-bridge.conflist # pods would be on the first network that there is
	on_host a heddle install --engine containerd --write
	on_host a heddle network create --ipv6 --subnet 10.70.0.0/24 --subnet fd00:70::/64 pods
	daemon_start a containerd containerd
	wait_for has_network pods
	"$PY_DIR/cri.py" image "$BATS_FILE_TMPDIR/bb.tar"
	on_host a ctr -n k8s.io images import - <"$BATS_FILE_TMPDIR/bb.tar"
}
teardown_file() { debian_teardown; }
teardown() {
	local pod
	for pod in $(cri list); do cri remove "$pod"; done
}

# What a kubelet asks.
cri() { "$PY_DIR/cri.py" "/proc/${HOST_PIDS[a]}/root/run/containerd/containerd.sock" "$@"; }
# "input" fails if containerd does not respond; jq 1.6 treats an empty stdin as true.
has_network() { cri status 2>/dev/null | jq -en --arg name "$1" 'input | any(.networks[]; . == $name)' >/dev/null; }
containerd_pid() { on_host a pgrep --exact containerd; }
containerd_is_gone() { ! containerd_pid; }
pod_pid() { on_host a ctr -n k8s.io task ls | awk -v id="$1" '$1 == id { print $2 }'; }
from_pod() { on_host a nsenter --target "$(pod_pid "$1")" --net -- "${@:2}"; }

@test "pods on two networks, one internal, survive a containerd restart and kill" {
	local one two how
	shows networks restart kill
	on_host a heddle network create --internal --subnet 10.71.0.0/24 shut
	wait_for has_network shut
	one=$(cri run one 8080:80)
	two=$(cri run two)
	serve "$(pod_pid "$one")" 80 one
	for how in TERM KILL; do
		on_host a kill "-$how" "$(containerd_pid)"
		wait_for containerd_is_gone
		[[ $(ask outside 203.0.113.1 8080) == one ]]
		daemon_start a containerd containerd
		wait_for has_network shut
		[[ $(from_pod "$two" socat -u -T30 TCP4:10.71.0.2:80 STDOUT) == one ]]
	done
	on_host a heddle gc
	[[ $(ask outside 203.0.113.1 8080) == one ]]
	cri remove "$one"
	cri remove "$two"
	[[ -z $(on_host a heddle ps --quiet) ]]
	on_host a heddle network rm shut
}

# A kubelet makes a node NotReady after one answer of "not ready", and five minutes later its pods are evicted.
@test "the node is ready while its range is full and while netd restarts ten times, and keeps its pods" {
	local pods=() pod i
	on_host a netd init
	daemon_start a netd netd
	wait_for on_host a heddle network create --driver overlay -o encrypted=false --scope swarm --subnet 10.72.0.0/29 few
	wait_for has_network few
	for i in {1..8}; do
		pod=$(cri run "pod$i" 2>"$BATS_FILE_TMPDIR/refused") || break
		pods+=("$pod")
	done
	cat "$BATS_FILE_TMPDIR/refused"
	((${#pods[@]} >= 2 && ${#pods[@]} < 8))
	grep -F 'few' "$BATS_FILE_TMPDIR/refused"
	note_callers
	ready
	for i in {1..10}; do
		on_host a pkill --exact netd
		ready
		daemon_start a netd netd
		ready
	done
	[[ $(on_host a containerd --version) == *' 1.'* || $(on_host a grep -c '^STATUS containerd$' /run/callers) -ge 21 ]]
	wait_for on_host a heddle network inspect few
	[[ $(cri list | sort) == $(printf '%s\n' "${pods[@]}" | sort) ]]
	from_pod "${pods[0]}" ping -n -c 1 -w 30 "$(cri ip "${pods[1]}")"
	for pod in "${pods[@]}"; do cri remove "$pod"; done
	on_host a heddle network rm few
	on_host a pkill --exact netd
}
# containerd from 2.0.1 calls STATUS each time that a kubelet asks.  Earlier ones do not, so it is called here, too.
ready() {
	# shellcheck disable=SC2016 # for that shell
	cri status | jq -en input.ready &&
		on_host a sh -ec 'cd /usr/lib/heddle/cni 2>/dev/null || cd /usr/lib/cni
			jq "{name, cniVersion: \"1.1.0\"} + .plugins[0]" /etc/cni/net.d/*few.conflist |
			CNI_COMMAND=STATUS CNI_PATH=$PWD ./overlay'
}
# note_callers: from now on, record the callers of the overlay plugin
note_callers() {
	on_host a sh -ec 'cd /usr/lib/heddle/cni 2>/dev/null || cd /usr/lib/cni
		mv overlay overlay-itself
		cat >overlay
		chmod +x overlay' <<-'END'
		#!/bin/sh
		echo "$CNI_COMMAND $(ps -o comm= "$PPID")" >>/run/callers
		exec "$0-itself"
	END
}

@test "pods reach each other in both families, outside reaches their ports, and nothing is left" {
	local one two ip6
	shows reach names publish ipv6 clean-up
	cri status | jq -en 'input | .plugins | index("bridge") != null'
	one=$(cri run one 8080:80)
	two=$(cri run two)
	serve "$(pod_pid "$one")" 80 one
	ip6=$(from_pod "$one" ip -json -6 address show dev eth0 scope global | jq -r '.[0].addr_info[0].local')
	from_pod "$two" ping -n -c 1 -w 30 "$ip6"
	[[ $(from_pod "$two" socat -u -T30 "TCP4:$(cri ip "$one"):80" STDOUT) == one ]]
	[[ $(ask outside 203.0.113.1 8080) == one && $(ask outside 2001:db8::1 8080) == one ]]
	[[ $(from_pod "$two" busybox nslookup one 169.254.53.53) == *"$(cri ip "$one")"* ]]
	[[ $(on_host a heddle ps --network pods --format '{{.Name}}') == one$'\n'two ]]
	on_host a heddle check one
	cri remove "$one"
	cri remove "$two"
	on_host a heddle network rm pods
	host_is_clean
}
