# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2153,SC2154 # lib/cluster.bash sets what it says
#
# engine - a real dockerd, or Podman 5, on the hosts of host.bash
#
#	load ../../lib/cluster
#	load ../../lib/engine
#
#	setup()    { need_dockerd; need_podman5; hosts_setup; host_start a; docker_host a; podman5_host a; }
#	teardown() { podman5_teardown; docker_teardown; hosts_teardown; }
#
# dockerd's state is in the host's private /run and /var/lib, and it finds heddle-docker's socket in /run/docker/plugins.  All
# containers use one image, a static busybox that sleeps.

declare -gA DOCKER_PIDS

# The unpacked Docker, or else the machine's.
DOCKER_BIN=/usr/bin/docker
if [[ -e $DOCKER_DIR/complete ]]; then
	DOCKER_BIN=$DOCKER_DIR/usr/bin/docker
	PATH=$DOCKER_DIR/usr/sbin:$DOCKER_DIR/usr/bin:$PATH
fi

need_dockerd() {
	command -v dockerd >/dev/null || skip "no dockerd: run tests/lib/bin/fetch docker-28"
	[[ -n $(ls /sys/fs/cgroup) ]] || skip "machine: no cgroups in /sys/fs/cgroup"
}

driver_has_socket() { on_host "$1" test -S /run/docker/plugins/heddle.sock; }

# socket_listens HOST PATH: the socket file appears shortly before it accepts connections
socket_listens() { [[ -n $(on_host "$1" ss -Hx state listening src "$2") ]]; }

# driver_start HOST: start heddle-docker, which is normally started by its units
driver_start() {
	local word
	for word in '' --watch; do
		host_background "$1" env CNI_PATH="$PLUGINS" "$PLUGINS/heddle-docker" $word >>"$BATS_TEST_TMPDIR/driver-$1.log" 2>&1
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

docker() { on_host "$1" "$DOCKER_BIN" -H unix:///run/docker.sock "${@:2}"; }

dockerd_answers() {
	kill -0 "${DOCKER_PIDS[$1]}" 2>/dev/null || { tail -n 20 "$BATS_TEST_TMPDIR/dockerd-$1.log" >&2; exit 1; }
	docker "$1" info >/dev/null 2>&1
}

# dockerd_run HOST [ARGUMENT…]: does not wait for it
dockerd_run() {
	nsenter --target "${HOST_PIDS[$1]}" --mount --net -- dockerd --data-root /var/lib/docker \
		--exec-root /run/docker/exec --pidfile /run/docker.pid -H unix:///run/docker.sock \
		--storage-driver vfs "${@:2}" >>"$BATS_TEST_TMPDIR/dockerd-$1.log" 2>&1 3>&- 4>&- </dev/null &
	DOCKER_PIDS[$1]=$!
}

dockerd_start() {
	dockerd_run "$@"
	wait_for 60 dockerd_answers "$1"
}

dockerd_is_gone() { ! kill -0 "$1" 2>/dev/null; }

dockerd_stop() {
	local pid=${DOCKER_PIDS[$1]}
	kill "$pid"
	wait_for 60 dockerd_is_gone "$pid"
	wait "$pid" 2>/dev/null || :
	unset "DOCKER_PIDS[$1]"
}

# dockerd_kill HOST: kill it and its containerd, as a service manager does after a stop timeout
dockerd_kill() {
	kill -KILL "${DOCKER_PIDS[$1]}" "$(on_host "$1" cat /run/docker/exec/containerd/containerd.pid)"
	wait "${DOCKER_PIDS[$1]}" 2>/dev/null || :
	unset "DOCKER_PIDS[$1]"
	on_host "$1" sh -c 'rm -f /run/docker.pid /run/docker/exec/containerd/containerd*'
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

make_rootfs() { [[ -e $BATS_TEST_TMPDIR/rootfs ]] || busybox_root "$BATS_TEST_TMPDIR/rootfs"; }

# docker_host HOST [ARGUMENT…]: a host that has a dockerd with the image
docker_host() {
	docker_prepare "$1"
	dockerd_start "$@"
	make_rootfs
	tar -C "$BATS_TEST_TMPDIR/rootfs" -c . |
		docker "$1" import -c 'CMD ["/bin/sleep", "100000"]' - bb:latest >/dev/null
}

# Clean up after a failed test; containers survive their dockerd.
docker_teardown() {
	local host containers process
	stop_listeners
	for host in "${!DOCKER_PIDS[@]}"; do
		containers=$(docker "$host" ps --all --quiet 2>/dev/null) || :
		# shellcheck disable=SC2086 # a list
		[[ -z $containers ]] || timeout 60 nsenter --target "${HOST_PIDS[$host]}" --mount --net -- \
			"$DOCKER_BIN" -H unix:///run/docker.sock rm --force $containers >/dev/null 2>&1 || :
		dockerd_stop "$host" || kill -KILL "${DOCKER_PIDS[$host]}"
	done
	for host in "${!HOST_PIDS[@]}"; do
		for process in $(children_of "$host") $(processes_of "$host"); do
			kill -KILL "$process" 2>/dev/null || :
		done
	done
}

# ---- containers -----------------------------------------------------------------

# network_new HOST NAME [OPTION…]
network_new() { docker "$1" network create -d heddle --ipam-driver heddle "${@:3}" "$2" >/dev/null; }

# run_on HOST NAME NETWORK [OPTION…]
run_on() { docker "$1" run --detach --name "$2" --network "$3" "${@:4}" bb >/dev/null; }

docker_ip() { docker "$1" inspect -f "{{(index .NetworkSettings.Networks \"$3\").${4:-IPAddress}}}" "$2"; }
docker_pings() { docker "$1" exec "$2" ping -q -c 1 -W 10 "$3" >/dev/null; }
# in_docker HOST NAME COMMAND…: this machine's command in the container's network
in_docker() {
	nsenter --target "$(docker "$1" inspect -f '{{.State.Pid}}' "$2")" --net -- "${@:3}"
}
subnet_of() { docker "$1" network inspect -f '{{range .IPAM.Config}}{{.Subnet}} {{end}}' "$2"; }

docker_has() { docker "$1" network inspect "$2" >/dev/null 2>&1; }

# docker_refused HOST TEXT COMMAND…: the docker command fails with TEXT
docker_refused() {
	local host=$1 text=$2
	shift 2
	run docker "$host" "$@"
	[[ $status -ne 0 && $output == *"$text"* ]] || { echo "$*: $output" >&2; return 1; }
}

# ---- leftover state --------------------------------------------------------------

# our_links HOST: netd's bridges, tunnels and veths
our_links() { on_host "$1" ip -o link show | grep -oE ' (hb-|hv|hp)[^:@]+' || :; }
our_elements() { on_host "$1" nft list ruleset | grep -o 'comment "h1:[^"]*"' || :; }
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

# ---- traffic and DNS ---------------------------------------------------------------

# A PLACE is a host, or a container of host a that track has noted.
declare -gA PLACE_PIDS

# track CONTAINER…: again after each start
track() {
	local name pid
	while read -r name pid; do PLACE_PIDS[${name#/}]=$pid; done < <(docker a inspect -f '{{.Name}} {{.State.Pid}}' "$@")
}

# at PLACE COMMAND…: this machine's command in that network namespace
at() { nsenter --target "${PLACE_PIDS[$1]:-${HOST_PIDS[$1]}}" --net -- "${@:2}"; }

# listen PLACE PORT…: until the test ends; see addresses.py
listen() {
	local pid
	{ read -r pid && read -r _; } < <(echo "$BASHPID"
		exec nsenter --target "${PLACE_PIDS[$1]:-${HOST_PIDS[$1]}}" --net -- "$PY_DIR/addresses.py" serve "${@:2}" 3>&- 4>&-)
	echo "$pid" >>"$BATS_TEST_TMPDIR/listeners"
}

stop_listeners() {
	[[ -s $BATS_TEST_TMPDIR/listeners ]] || return 0
	xargs kill <"$BATS_TEST_TMPDIR/listeners" 2>/dev/null || :
	: >"$BATS_TEST_TMPDIR/listeners"
}

# connect PLACE ADDRESS PORT [udp]: prints the addresses that the server sees
connect() { at "$1" "$PY_DIR/addresses.py" "${4:-tcp}" "$2" "$3" 20; }
# connect_briefly PLACE ADDRESS PORT: the same, where no response is expected
connect_briefly() { at "$1" "$PY_DIR/addresses.py" tcp "$2" "$3" 0.5; }
connects() { [[ $(at "$1" "$PY_DIR/addresses.py" tcp "$2" "$3" 1) != nothing ]]; }

# lookup CONTAINER NAME [TYPE [OPTION…]]: the answer of its name server; see dns.py
lookup() { at "$1" "$PY_DIR/dns.py" lookup "$2" "${3:-A}" at=127.0.0.11 "${@:4}"; }
resolves() { [[ $(lookup "$1" "$2") == "NOERROR $3" ]]; }

# name_server HOST ADDRESS NUMBER: answers 192.0.2.NUMBER to all names
name_server() {
	host_background "$1" "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/dns-$1" "$2=$3" >/dev/null 2>&1
	disown
	wait_for has_name_server "$1" "$2"
}
has_name_server() { [[ -n $(on_host "$1" ss -Hltn src "$2:53") ]]; }

# stub_resolver HOST: at 127.0.0.53 as with systemd-resolved, answering 192.0.2.7
stub_resolver() {
	on_host "$1" sh -c 'echo nameserver 127.0.0.53 >/run/resolv && mount --bind /run/resolv /etc/resolv.conf'
	name_server "$1" 127.0.0.53 7
}

# behind_router HOST ROUTER: both are hosts
behind_router() {
	on_host "$1" ip route add default via "$(host_ip "$2")"
	on_host "$1" ip -6 route add default via "$(host_ip6 "$2")"
}

docker_major() { docker "$1" version -f '{{.Server.Version}}' | cut -d. -f1; }
default_route() { at "$1" ip -j route get 203.0.113.1 | jq -r '.[] | "via \(.gateway) dev \(.dev)"'; }

# ---- Podman 5, with netavark, aardvark-dns and heddle's driver -----------------------
#
# Podman is the one that tests/lib/bin/fetch has unpacked.  Its state is in the host's own /run and /var/lib, and its
# networks are in the host's own /etc/containers/networks.  The host gets a private /etc, so a test may write resolv.conf.
# `podman` in $PODMAN5_PATH is the same Podman, for programs that run it, such as heddle and Compose.

PODMAN5_PATH=/run/podman5/bin
PODMAN5_HOSTS=()

need_podman5() {
	[[ -e $PODMAN5_DIR/complete ]] || skip "no Podman 5: run tests/lib/bin/fetch podman-5"
	[[ -n $(ls /sys/fs/cgroup) ]] || skip "machine: no cgroups in /sys/fs/cgroup"
}

# podman5 HOST ARGUMENT…
podman5() { on_host "$1" "$PODMAN5_PATH/podman" "${@:2}" 3>&- 4>&-; }

# podman5_mount HOST: a private /etc and /dev/shm, and /sys of its own network with the machine's cgroups
podman5_mount() {
	host_mount_etc "$1"
	host_mount_sys "$1"
	on_host "$1" sh -ec '
		mkdir -p /run/podman5/bin
		mkdir -p /etc/containers
		mount -t tmpfs tmpfs /etc/containers
		mkdir /etc/containers/networks
		echo "nameserver 127.0.0.1" >/run/podman5/resolv.conf
		[ ! -L /etc/resolv.conf ] || { rm /etc/resolv.conf; touch /etc/resolv.conf; }
		mount --bind /run/podman5/resolv.conf /etc/resolv.conf
		mount -t tmpfs tmpfs /dev/shm'
}

podman5_configure() {
	on_host "$1" tee /etc/containers/policy.json >/dev/null <<<'{"default": [{"type": "insecureAcceptAnything"}]}'
	on_host "$1" tee /etc/containers/containers.conf >/dev/null <<-END
		[containers]
		default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
		# Another Debian's root has no pids controller if the machine uses cgroups v1.
		pids_limit = 0
		[network]
		network_backend = "netavark"
		network_config_dir = "/etc/containers/networks"
		netavark_plugin_dirs = ["${PLUGINS%/*}/netavark"]
		[engine]
		runtime = "runc"
		cgroup_manager = "cgroupfs"
		events_logger = "file"
		lock_type = "file"
		helper_binaries_dir = ["$PODMAN5_DIR/bin", "$PODMAN5_DIR/lib/podman", "$PODMAN5_DIR/debian/usr/lib/podman"]
		conmon_path = ["$PODMAN5_DIR/bin/conmon"]
		[engine.runtimes]
		runc = ["$PODMAN5_DIR/bin/runc"]
	END
	on_host "$1" tee "$PODMAN5_PATH/podman" >/dev/null <<-END
		#!/bin/sh
		export CONTAINERS_CONF=/etc/containers/containers.conf PODMAN_IGNORE_CGROUPSV1_WARNING=1 CNI_PATH='$PLUGINS'
		exec '$PODMAN5_DIR/bin/podman' --root /var/lib/containers/storage --runroot /run/containers/storage --storage-driver vfs "\$@"
	END
	on_host "$1" chmod +x "$PODMAN5_PATH/podman"
}

# podman5_host HOST: with the image bb, a static busybox that sleeps.  The host's resolv.conf names 127.0.0.1.
podman5_host() {
	local root=$BATS_TEST_TMPDIR/podman5-rootfs
	podman5_mount "$1"
	podman5_configure "$1"
	PODMAN5_HOSTS+=("$1")
	busybox_root "$root"
	tar -C "$root" -c . | podman5 "$1" import --quiet --change 'CMD ["/bin/sleep", "100000"]' - bb:latest >/dev/null
}

# podman5_teardown: call it before docker_teardown, which kills aardvark-dns and other processes left on a host
podman5_teardown() {
	local host
	for host in "${PODMAN5_HOSTS[@]}"; do
		podman5 "$host" rm --all --force --time 0 >/dev/null 2>&1 || :
	done
}
