# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2153,SC2154 # host.bash and bats set them
#
# docker - a real dockerd, and heddle's driver, on the hosts of host.bash
#
# dockerd's state is in the host's private /run and /var/lib, and it finds heddle-docker's socket in /run/docker/plugins.
# engine.bash includes this file.

# The unpacked Docker, or else the machine's.
DOCKER_BIN=/usr/bin/docker
if [[ -e $DOCKER_DIR/complete ]]; then
	DOCKER_BIN=$DOCKER_DIR/usr/bin/docker
	PATH=$DOCKER_DIR/usr/sbin:$DOCKER_DIR/usr/bin:$PATH
elif [[ ${HEDDLE_APART:-} ]]; then
	# tests/lib/bin/apart has hidden it.
	umount /usr/bin/dockerd /usr/sbin/dockerd 2>/dev/null || :
fi

need_dockerd() {
	command -v dockerd >/dev/null || skip "no dockerd: run tests/lib/bin/fetch docker-28"
	[[ -n $(ls /sys/fs/cgroup) ]] || skip "machine: no cgroups in /sys/fs/cgroup"
}

driver_has_socket() { host_has "$1" -S /run/docker/plugins/heddle.sock; }

# socket_listens HOST PATH: the socket file appears shortly before it accepts connections
socket_listens() { [[ -n $(on_host "$1" ss -Hx state listening src "$2") ]]; }

# driver_start HOST: start the driver and the watcher, as on a host without systemd.
driver_start() {
	local word
	for word in '' --watch; do
		host_background "$1" "$PLUGINS/heddle-docker" $word \
			>>"${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}/driver-$1.log" 2>&1
		disown
	done
	wait_for socket_listens "$1" /run/docker/plugins/heddle.sock
}

# driver_end HOST
driver_end() {
	local pid
	for pid in $(processes_of "$1"); do
		[[ $(cat "/proc/$pid/comm" 2>/dev/null) != heddle-docker* ]] || kill "$pid" 2>/dev/null || :
	done
	on_host "$1" rm -f /run/docker/plugins/heddle.sock
}

# docker_prepare HOST: the driver and the mounts that dockerd needs
docker_prepare() {
	driver_has_socket "$1" || driver_start "$1"
	host_mount_sys "$1"
}

# The client needs 0.1 s of CPU to start, and a fifth less with one thread and no garbage collection.
docker() { GOMAXPROCS=1 GOGC=off on_host "$1" "$DOCKER_BIN" -H unix:///run/docker.sock "${@:2}"; }

# docker_get HOST PATH: the response of dockerd's API.  For polling, since curl starts five times as fast as the client.
docker_get() { on_host "$1" curl -sf --unix-socket /run/docker.sock "http://docker$2"; }

# hide_api, show_api: while the socket of host a's dockerd has another name, the driver cannot ask it, but hidden_docker can
hide_api() { on_host a mv /run/docker.sock /run/hidden.sock; }
show_api() { on_host a mv /run/hidden.sock /run/docker.sock 2>/dev/null; }
hidden_docker() { on_host a "$DOCKER_BIN" -H unix:///run/hidden.sock "$@"; }

docker_major() { docker "$1" version -f '{{.Server.Version}}' | cut -d. -f1; }

dockerd_answers() {
	kill -0 "${DAEMON_PIDS[$1/dockerd]}" 2>/dev/null ||
		{ tail -n 20 "${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}/dockerd-$1.log" >&2; exit 1; }
	host_has "$1" -S /run/docker.sock && docker_get "$1" /_ping >/dev/null
}

# dockerd_command: prints the words that start it
# With HEDDLE_DOCKERD_APART=1 it has a mount namespace of its own, as Docker's snap does.  DOCKERD_PIDFILE: another PID file.
# DOCKERD_DATA_ROOT: another data root; if it is empty, daemon.json may name one.
dockerd_command() {
	local root=${DOCKERD_DATA_ROOT-/var/lib/docker}
	echo ${HEDDLE_DOCKERD_APART:+$TOP_DIR/tests/lib/bin/kept-mounts} \
		dockerd ${root:+--data-root "$root"} --exec-root /run/docker/exec --pidfile "${DOCKERD_PIDFILE:-/run/docker.pid}" \
		-H unix:///run/docker.sock --storage-driver vfs
}

# dockerd_run HOST [ARGUMENT…]: the host's daemon `dockerd` (see daemon_start); does not wait for it
# shellcheck disable=SC2046 # words
dockerd_run() { daemon_start "$1" dockerd $(dockerd_command) "${@:2}"; }

# dockerd_start HOST [ARGUMENT…]: without heddle's driver or an image.  Containers need host_mount_sys before it.
dockerd_start() {
	dockerd_run "$@"
	wait_for 60 dockerd_answers "$1"
}

dockerd_stop() { daemon_stop "$1" dockerd; }

# dockerd_run_rootless HOST DIRECTORY COMMAND…: the daemon `dockerd-rootless`, of the user that COMMAND becomes.  Its files and its
# `socket` are in DIRECTORY.  Does not wait for it.
dockerd_run_rootless() {
	daemon_start "$1" dockerd-rootless "${@:3}" \
		rootlesskit --net=slirp4netns --disable-host-loopback --copy-up=/etc --copy-up=/run --state-dir="$2/kit" \
		sh -c 'rm -rf /run/docker /run/containerd; exec "$@"' sh \
		dockerd --bridge=none --iptables=false --ip6tables=false --storage-driver=vfs \
		--data-root="$2/data" --exec-root="$2/exec" --pidfile="$2/pid" --host="unix://$2/socket"
}

# dockerd_kill HOST: kill it and its containerd, as a service manager does after a stop timeout
dockerd_kill() {
	kill -KILL "${DAEMON_PIDS[$1/dockerd]}" "$(on_host "$1" cat /run/docker/exec/containerd/containerd.pid)"
	wait "${DAEMON_PIDS[$1/dockerd]}" 2>/dev/null || :
	unset "DAEMON_PIDS[$1/dockerd]"
	on_host "$1" sh -c 'rm -f /run/docker.pid /run/docker/exec/containerd/containerd*'
}

# flush_all_but_docker HOST: flush the ruleset.  Docker's rules come back, as after a restart of dockerd.
flush_all_but_docker() {
	# shellcheck disable=SC2016 # for the host's shell
	on_host "$1" sh -ec '
		for tool in iptables ip6tables; do $tool-save | sed /heddle/Id >/run/$tool.saved; done
		nft flush ruleset
		for tool in iptables ip6tables; do $tool-restore </run/$tool.saved; done'
}

# resolvers_of HOST: heddle's resolvers, which are in the host's mount namespace and in a container's network
resolvers_of() {
	local pid
	for pid in $(pgrep -x heddle-resolver); do
		[[ ! /proc/$pid/ns/mnt -ef /proc/${HOST_PIDS[$1]}/ns/mnt ]] || echo "$pid"
	done
}

# children_of HOST: its descendants in other network namespaces: containers, and dockerd's plugins
children_of() {
	pgrep --parent "$(processes_of "$1" | paste -sd ,)" || :
	resolvers_of "$1"
}

# docker_power_cut HOST: kill dockerd, its children and the containers
docker_power_cut() {
	local process children
	children=$(children_of "$1")
	dockerd_kill "$1"
	for process in $children $(processes_of "$1"); do
		[[ $process == "${HOST_PIDS[$1]}" || $process == "${NETD_PIDS[$1]}" ]] || kill -KILL "$process" 2>/dev/null || :
	done
}

# dockerd_host HOST [ARGUMENT…]: a host that has a dockerd with the image, without heddle's driver
dockerd_host() {
	host_mount_sys "$1"
	dockerd_start "$@"
	busybox_import docker "$1" import
}

# docker_host HOST [ARGUMENT…]: the same with the driver
docker_host() {
	driver_has_socket "$1" || driver_start "$1"
	dockerd_host "$@"
}

# Clean up after a failed test; containers survive their dockerd.
docker_teardown() {
	local host containers process ENTER
	stop_listeners
	for host in "${!HOST_PIDS[@]}"; do
		[[ -n ${DAEMON_PIDS[$host/dockerd]:-} ]] || continue
		enter_host "$host"
		containers=$(docker "$host" ps --all --quiet 2>/dev/null) || :
		# shellcheck disable=SC2086 # a list
		[[ -z $containers ]] ||
			timeout 60 "${ENTER[@]}" "$DOCKER_BIN" -H unix:///run/docker.sock rm --force $containers >/dev/null 2>&1 || :
		dockerd_stop "$host" || kill -KILL "${DAEMON_PIDS[$host/dockerd]}"
	done
	for host in "${!HOST_PIDS[@]}"; do
		for process in $(children_of "$host") $(processes_of "$host"); do
			kill -KILL "$process" 2>/dev/null || :
		done
	done
}

# ---- containers -----------------------------------------------------------------

# network_new HOST NAME [OPTION…]: as in the guides, with Docker's own IPAM
network_new() { docker "$1" network create -d heddle "${@:3}" "$2" >/dev/null; }

# run_on HOST NAME NETWORK [OPTION…]
run_on() { docker "$1" run --detach --name "$2" --network "$3" "${@:4}" bb >/dev/null; }

docker_ip() { docker "$1" inspect -f "{{(index .NetworkSettings.Networks \"$3\").${4:-IPAddress}}}" "$2"; }
docker_pings() { docker "$1" exec "$2" ping -q -c 1 -W 10 "$3" >/dev/null; }
# in_docker HOST NAME COMMAND…: this machine's command in the container's network
in_docker() {
	nsenter --target "$(docker "$1" inspect -f '{{.State.Pid}}' "$2")" --net -- "${@:3}"
}
subnet_of() { docker "$1" network inspect -f '{{range .IPAM.Config}}{{.Subnet}} {{end}}' "$2"; }

docker_has() { docker_get "$1" "/networks/$2" >/dev/null; }

# docker_refused HOST TEXT COMMAND…: the docker command fails with TEXT
docker_refused() {
	local host=$1 text=$2
	shift 2
	run docker "$host" "$@"
	[[ $status -ne 0 && $output == *"$text"* ]] || { echo "$*: $output" >&2; return 1; }
}

# ---- leftover state --------------------------------------------------------------

# our_links HOST: netd's bridges, tunnels and veths
our_links() { on_host "$1" ip -o link show | grep -oE ' (hb-|hv|hp|hl)[^:@]+' || :; }
our_elements() { on_host "$1" nft list ruleset | grep -v reopened_flag | grep -o 'comment "h1:[^"]*"' || :; }
has_no_links() { [[ -z $(our_links "$1") ]]; }
has_no_elements() { [[ -z $(our_elements "$1") ]]; }

nothing_is_left() {
	wait_for has_no_links "$1" || { our_links "$1" >&2; return 1; }
	wait_for has_no_elements "$1" || { our_elements "$1" >&2; return 1; }
}

# ---- the driver without a dockerd --------------------------------------------------

# driver_call HOST METHOD [BODY]: call the driver as dockerd does, and print the response
driver_call() {
	on_host "$1" curl -sS --max-time 60 --unix-socket /run/docker/plugins/heddle.sock \
		-H 'Content-Type: application/json' -X POST --data-binary "${3-}" "http://plugin/$2"
}

# driver_refused HOST METHOD BODY TEXT: the call fails with TEXT, in the error fields of both driver types
driver_refused() {
	local answer
	answer=$(driver_call "$1" "$2" "$3")
	[[ $(jq -r .Err <<<"$answer") == *"$4"* && $(jq -r .Error <<<"$answer") == *"$4"* ]] ||
		{ echo "$2: $answer" >&2; return 1; }
}
