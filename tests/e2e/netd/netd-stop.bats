#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A real engine stops a container under client load: the task is drained before it gets the signal.
#
# covers: cli/oci-{drain-wrapper,runtime-args}.* cli/services/drain.*

# shellcheck disable=SC2154 # tests/lib sets variables
load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; CONTAINERD_PIDS=(); }
teardown() {
	local process
	docker_teardown
	for process in "${CONTAINERD_PIDS[@]}"; do kill "$process" 2>/dev/null || :; done
	hosts_teardown
}

# drain_setting ENGINE FILTER: the lines that `heddle install --drain` writes for it
drain_setting() {
	on_host a "$HEDDLE" --cni-plugin-path "$PLUGINS" --json install --engine "$1" --drain |
		jq -r --arg file "$2" '.files[] | select(.path | endswith($file)).content'
}

# A server that exits immediately when signalled.
SERVER='trap "exit 0" TERM; busybox httpd -f -p 80 -h /www & wait'

service_up() {
	cluster_start a b
	heddle a network create --driver overlay --dns --subnet 10.77.0.0/24 web
	network_everywhere web a b
	heddle a service create --network web --health-http :80/ hello
	container_new b client
	heddle b attach --network web client
	AT=$(heddle b service inspect -f '{{range .Endpoint.VirtualIPs}}{{.Addr}}{{end}}' hello | cut -d/ -f1)
}

# ready N: tasks that answer
ready() { [[ $(heddle b service ls --format '{{.Replicas}}') == "$1/$1" ]]; }

# The client sends requests until the file "stop" exists, and prints each response.
client_start() {
	rm -f "$BATS_TEST_TMPDIR/stop"
	# shellcheck disable=SC2016 # for the client's shell
	in_container b client sh -c 'while [ ! -e "$1/stop" ]; do
		curl -s -S --max-time 60 "http://$0/" || echo failed
	done' "$AT" "$BATS_TEST_TMPDIR" >"$BATS_TEST_TMPDIR/answers" 2>&1 3>&- &
	CLIENT=$!
	wait_for asked_more 10
}
asked_more() { (($(wc -l <"$BATS_TEST_TMPDIR/answers") >= $1)); }

# Every request got a response, including 20 after the stop.
client_ends() {
	wait_for asked_more $(($(wc -l <"$BATS_TEST_TMPDIR/answers") + 20))
	touch "$BATS_TEST_TMPDIR/stop"
	wait "$CLIENT"
	[[ $(sort -u "$BATS_TEST_TMPDIR/answers") == hello ]] || { sort "$BATS_TEST_TMPDIR/answers" | uniq -c >&2; return 1; }
}

@test "podman stop loses no request under continuous load" {
	need_podman
	service_up
	local host
	for host in a b; do
		podman_prepare "$host"
		podman_joins "$host" web
		on_host "$host" sh -c 'mkdir /run/rootfs/www && echo hello >/run/rootfs/www/index.html'
		drain_setting podman drain.conf | on_host "$host" tee -a /run/containers.conf >/dev/null
		podman "$host" run --quiet --detach --name "hello-$host" --network web:alias=hello \
			--rootfs /run/rootfs /bin/sh -c "$SERVER" >/dev/null
	done
	wait_for ready 2
	client_start
	podman a stop hello-a
	wait_for ready 1
	podman a start hello-a
	wait_for ready 2
	podman b restart hello-b
	wait_for ready 2
	client_ends

	# Without netd a stop does not wait, not even for a connection that is open.
	podman a rm --force hello-a >/dev/null
	podman a run --quiet --detach --name hello-a --network web:alias=hello --annotation io.heddle.drain=3600 \
		--rootfs /run/rootfs /bin/sh -c "$SERVER" >/dev/null
	wait_for ready 2
	# shellcheck disable=SC2016 # the shell in there is meant
	on_host a bash -c 'exec 3<>"/dev/tcp/$0/80"; echo; exec sleep 1800' \
		"$(podman a inspect -f '{{.NetworkSettings.Networks.web.IPAddress}}' hello-a)" >"$BATS_TEST_TMPDIR/open" 2>&1 3>&- &
	# shellcheck disable=SC2034 # hosts_teardown ends it
	NETD_PIDS["open connection"]=$!
	wait_for test -s "$BATS_TEST_TMPDIR/open"
	netd_kill a
	podman a stop --time 600 hello-a
	netd_start a
	podman a rm --force hello-a >/dev/null
	podman b rm --force hello-b >/dev/null
}

# containerd_up HOST: its CRI has the network web, and the runtime of heddle install
containerd_up() {
	local dir=$BATS_TEST_TMPDIR/containerd-$1
	docker_prepare "$1"
	mkdir "$dir"
	cat >"$dir/config.toml" <<-END
		version = 2
		root = "$dir/root"
		state = "$dir/state"
		[grpc]
		  address = "/run/containerd.sock"
		[plugins."io.containerd.grpc.v1.cri"]
		  sandbox_image = "docker.io/library/bb:latest"
		  restrict_oom_score_adj = true
		  disable_cgroup = true
		[plugins."io.containerd.grpc.v1.cri".containerd]
		  snapshotter = "native"
		[plugins."io.containerd.grpc.v1.cri".cni]
		  bin_dir = "$PLUGINS"
		  conf_dir = "/etc/cni/net.d"
		$(drain_setting containerd config.toml | sed -n '/runtimes\.runc\]/,$p')
	END
	nsenter --target "${HOST_PIDS[$1]}" --mount --net -- containerd --config "$dir/config.toml" \
		>"$dir/log" 2>&1 3>&- 4>&- </dev/null &
	CONTAINERD_PIDS+=($!)
	wait_for cri "$1" status >/dev/null 2>&1
	"$PY_DIR/cri.py" image "$dir/bb.tar"
	on_host "$1" ctr --address /run/containerd.sock -n k8s.io images import "$dir/bb.tar" >/dev/null
	wait_for cri "$1" has docker.io/library/bb:latest >/dev/null 2>&1
}
cri() { on_host "$1" "$PY_DIR/cri.py" /run/containerd.sock "${@:2}"; }

# bats test_tags=slow
@test "stopping and restarting a pod's container loses no request under continuous load" {
	command -v containerd >/dev/null || skip "containerd is not installed"
	service_up
	local host command='cd / && busybox mkdir www && echo hello >www/index.html && '$SERVER
	local -A pods containers
	for host in a b; do
		containerd_up "$host"
		pods[$host]=$(cri "$host" run hello)
		containers[$host]=$(cri "$host" start "${pods[$host]}" "$command")
	done
	wait_for ready 2
	client_start
	cri a stop "${containers[a]}"
	[[ $(heddle b service ps --format '{{.CurrentState}}' hello | grep -ci drain) == 1 ]]
	# The new server starts slowly: it listens only after a connection to port 81.  Until then the pod must get no request.
	cri a start "${pods[a]}" "busybox nc -l -p 81 </dev/null; $command"
	wait_for asked_more $(($(wc -l <"$BATS_TEST_TMPDIR/answers") + 40))
	wait_for on_host a socat -u /dev/null "TCP:$(cri a ip "${pods[a]}"):81"
	wait_for ready 2
	[[ -z $(on_host a ls /run/heddle/drained) ]]
	cri b stop "${containers[b]}"
	cri b remove "${pods[b]}"
	[[ -z $(on_host b ls /run/heddle/drained) ]]
	wait_for ready 1
	client_ends
	cri a remove "${pods[a]}"
}

@test "docker stop loses no request under continuous load" {
	need_dockerd
	service_up
	local host
	for host in a b; do
		drain_setting docker daemon.json | on_host "$host" tee /run/daemon.json >/dev/null
		make_rootfs
		mkdir -p "$BATS_TEST_TMPDIR/rootfs/www"
		echo hello >"$BATS_TEST_TMPDIR/rootfs/www/index.html"
		docker_host "$host" --config-file /run/daemon.json
		wait_for docker_has "$host" web
		docker "$host" run --detach --name "hello-$host" --network web --network-alias hello \
			bb /bin/sh -c "$SERVER" >/dev/null
	done
	wait_for ready 2
	client_start
	docker a stop hello-a
	wait_for ready 1
	docker a start hello-a
	wait_for ready 2
	docker b restart hello-b
	wait_for ready 2
	client_ends
}
