# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # scripts for other shells; the other libraries set and read what is not here
#
# server - the host that the Compose guide leaves, and the accidents that happen to it
#
#	a 10.99.0.1 ---- 10.99.0.2 router	the default gateway, name server and web server; it has no route to containers
#
# The host a is a machine of systemd.bash that boots to multi-user.target from SERVER_DISK.  The caller installs Docker and heddle,
# without netd or a daemon.json.  The same stack runs there twice, as the Compose projects `bridge` and `heddle`, whose networks
# have nothing but that driver.  Each accident_… function checks that both stacks come back alike, Docker's own first, and leaves
# them as it found them.
#
#	setup()    { server_setup; …install into "$SERVER_DISK"…; server_boot; server_start_stacks; }
#	teardown() { server_teardown; }
#	@test "…"  { accident_crash; }
#
# No network may use heddle's IPAM, as those of `heddle network create` do, and no container may have two networks.  Either makes a
# starting dockerd load the driver early, which it does not do on the guide's host.

# shellcheck source=tests/lib/systemd.bash
. "${BASH_SOURCE[0]%/*}/systemd.bash"

SERVER_IP=10.99.0.1
SERVER_ROUTER=10.99.0.2
SERVER_STACKS=(bridge heddle)
# By stack: the published ports of the services web and flaky.
declare -gA SERVER_WEB_PORT=([bridge]=8081 [heddle]=8082) SERVER_FLAKY_PORT=([bridge]=8091 [heddle]=8092)

# ---- the host -------------------------------------------------------------------------

# server_setup: start the router, and prepare SERVER_DISK
server_setup() {
	local www=$BATS_TEST_TMPDIR/www unit
	machine_needs
	hosts_setup
	HOSTS_MADE=1
	host_start router
	mkdir "$www"
	echo router >"$www/index.html"
	daemon_start router web busybox httpd -f -p 80 -h "$www"
	daemon_start router names "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/queries" $SERVER_ROUTER=1

	SERVER_DISK=$BATS_TEST_TMPDIR/a
	mkdir -p "$SERVER_DISK"/{image/etc,kept/{layers,var/lib,etc/cni,etc/systemd/system}}
	echo "nameserver $SERVER_ROUTER" >"$SERVER_DISK/image/etc/resolv.conf"
	machine_mask_units "$SERVER_DISK"
	for unit in getty.target systemd-logind.service; do ln -s /dev/null "$SERVER_DISK/kept/etc/systemd/system/$unit"; done
}

server_teardown() {
	[[ -n ${BATS_TEST_COMPLETED:-} || -z ${MACHINES[a]:-} ]] ||
		on_machine a journalctl --no-pager --output short-monotonic --unit docker.service --unit 'heddle*' |
		grep -v -e level=info -e 'WARNING: No' | tail -n 60
	hosts_teardown
	machine_leave
}

# server_boot: returns when the enabled units have started
server_boot() {
	HOSTS_MADE=0
	host_start a
	on_host a ip route add default via $SERVER_ROUTER
	on_host a sysctl -qw net.ipv4.conf.{default,eth0}.{rp_filter=2,promote_secondaries=1} # as Debian 13 sets them
	on_host router ip neighbour flush dev eth0                                            # the MAC address is new
	MACHINE_TARGET=multi-user.target machine_boot a "$SERVER_DISK"
}

server_property() { on_machine a systemctl show --value --property "$2" "$1"; }

# server_use_live_restore: from now on containers outlive dockerd
server_use_live_restore() {
	on_machine a sh -ec 'mkdir -p /etc/docker; echo "{ \"live-restore\": true }" >/etc/docker/daemon.json; systemctl reload docker'
	wait_for server_has_live_restore
}
server_has_live_restore() { [[ $(server_api /info | jq .LiveRestoreEnabled) == true ]]; }

# server_api PATH: the response of dockerd's API, which is cheaper to poll than the client
server_api() { on_machine a curl -sf --unix-socket /run/docker.sock "http://docker$1"; }

# ---- the stacks -----------------------------------------------------------------------

# server_compose STACK ARGUMENT…
server_compose() { machine_docker a compose --progress quiet --project-directory "/srv/$1" "${@:2}" </dev/null; }

# server_start_stacks: web, app and job run.  The service flaky exits at once unless its stack's directory has the file `repaired`.
server_start_stacks() {
	local stack
	busybox_import machine_docker a import
	for stack in "${SERVER_STACKS[@]}"; do
		on_machine a mkdir -p "/srv/$stack"
		on_machine a tee "/srv/$stack/index.html" >/dev/null <<<"$stack"
		on_machine a tee "/srv/$stack/compose.yaml" >/dev/null <<-END
			x-server: &server
			  image: bb
			  volumes: [".:/www"]
			  command: [sh, -c, "trap exit TERM; httpd -f -h /www & wait"]
			services:
			  web: {<<: *server, restart: always, ports: ["${SERVER_WEB_PORT[$stack]}:80"]}
			  app: {<<: *server, restart: always}
			  job: {<<: *server}
			  flaky:
			    <<: *server
			    profiles: [flaky]
			    restart: always
			    ports: ["${SERVER_FLAKY_PORT[$stack]}:80"]
			    command: [sh, -c, "[ -e /www/repaired ] || exit 1; trap exit TERM; httpd -f -h /www & wait"]
			networks:
			  default: {driver: $stack}
		END
	done
	server_up
}

# server_up: start what has no restart policy, as the administrator would, and check everything
server_up() {
	local stack
	for stack in "${SERVER_STACKS[@]}"; do server_compose "$stack" up --detach; done
	server_assert_running app job web
	server_assert_healthy
}

# server_has_running STACK SERVICE…: exactly these, which are sorted
server_has_running() {
	[[ $(server_api /containers/json | jq -r --arg stack "$1" '[.[] | select(.State == "running").Labels |
		select(."com.docker.compose.project" == $stack)."com.docker.compose.service"] | sort | join(" ")') == "${*:2}" ]]
}

# server_serves HOST ADDRESS:PORT STACK: that host gets the stack's page there
server_serves() { [[ $(on_host "$1" curl -sf --max-time 5 "http://$2/") == "$3" ]]; }

# server_resolves STACK SERVICE: app gets a page from that service and one from the router, both by name
server_resolves() {
	[[ $(machine_docker a exec "$1-app-1" busybox timeout 20 wget -q -O - "$2" "ip-${SERVER_ROUTER//./-}.example.com") == "$1"$'\n'router ]]
}

# server_assert_reachable STACK SERVICE PORT: from outside, from the host, and by name
server_assert_reachable() {
	wait_for server_serves router "$SERVER_IP:$3" "$1"
	wait_for server_serves a "127.0.0.1:$3" "$1"
	wait_for server_resolves "$1" "$2"
}

# server_assert_running SERVICE…: in both stacks exactly these run, with ports, names and egress
server_assert_running() {
	local stack
	for stack in "${SERVER_STACKS[@]}"; do
		wait_for server_has_running "$stack" "$@" || { machine_docker a ps --all; return 1; }
		server_assert_reachable "$stack" web "${SERVER_WEB_PORT[$stack]}"
	done
}

# server_lists CONTAINER…: heddle has exactly these, which are sorted
server_lists() { [[ $(on_machine a heddle ps --format '{{.Name}}' | sort | xargs) == "$*" ]]; }

# server_assert_healthy: heddle has only the running containers, its watcher follows dockerd, and neither doctor nor the journal
# reports anything
server_assert_healthy() {
	wait_for server_lists heddle-{app,job,web}-1 || { on_machine a heddle ps --wide; return 1; }
	# The driver is not told of a new name: only the watcher learns it.
	machine_docker a rename heddle-job-1 renamed
	wait_for server_lists heddle-{app,web}-1 renamed
	machine_docker a rename renamed heddle-job-1
	wait_for server_lists heddle-{app,job,web}-1
	on_machine a heddle doctor
	# The watcher's unit stops with Docker, and leaves its children running on purpose.
	assert_journal a 'systemd: heddle-docker-sync.service: (Unit process .* remains running|Found left-over process)' \
		'systemd: (heddle-docker-sync.service: )?This usually indicates unclean termination' "$COMPOSE_GUIDE_UPDATE_LINE"
}

# ---- dockerd's unit -------------------------------------------------------------------

# server_allow_start: Docker's unit permits three starts a minute, and the accidents follow each other faster
server_allow_start() { on_machine a systemctl reset-failed docker.service; }

# server_driver_is_idle: no child of the driver or of the watcher is left that could still send a request
server_driver_is_idle() {
	! on_machine a pgrep -x heddle-docker |
		grep -qvxF -e "$(server_property heddle-docker.service MainPID)" -e "$(server_property heddle-docker-sync.service MainPID)"
}

# server_has_settled: the driver is idle, or dockerd runs and keeps it busy
server_has_settled() { server_driver_is_idle || [[ $(server_property docker.service ActiveState) != inactive ]]; }

# server_assert_stopped INVOCATION: dockerd has not started since that invocation of its unit, and nothing is about to start it.
# A request first waits in docker.socket, then makes a job, and then a new invocation; the checks are in that order.
server_assert_stopped() {
	local waiting
	wait_for server_has_settled
	read -r _ _ waiting _ < <(on_machine a ss -Hxl src /run/docker.sock)
	[[ $waiting == 0 ]] || fail "connections that wait in docker.socket: $waiting"
	[[ -z $(server_property docker.service Job) && $(server_property docker.service ActiveState) == inactive &&
		$(server_property docker.service InvocationID) == "$1" ]] || fail "Docker has started again"
}

# server_stop_docker: and check that it stays stopped.  With SERVER_STOPPED_SECONDS, check again after that time.
server_stop_docker() {
	local invocation
	server_allow_start
	invocation=$(server_property docker.service InvocationID)
	on_machine a systemctl stop --quiet docker.service
	server_assert_stopped "$invocation"
	[[ -n ${SERVER_STOPPED_SECONDS:-} ]] || return 0
	sleep "$SERVER_STOPPED_SECONDS"
	server_assert_stopped "$invocation"
}

server_has_new_dockerd() { [[ $(server_property docker.service InvocationID) != "$1" && $(server_property docker.service ActiveState) == active ]]; }

# server_kill_dockerd [PID…]: together with these processes; returns when systemd has started it again
server_kill_dockerd() {
	local invocation
	server_allow_start
	invocation=$(server_property docker.service InvocationID)
	on_machine a sh -c 'kill -KILL "$@"' sh "$(server_property docker.service MainPID)" "$@"
	wait_for server_has_new_dockerd "$invocation"
}

# server_pids SERVICE: of its container in each stack
server_pids() { machine_docker a inspect --format '{{.State.Pid}}' "${SERVER_STACKS[@]/%/-$1-1}"; }

# ---- accidents without live restore: what has a restart policy comes back -------------

accident_stop() {
	server_stop_docker
	on_machine a systemctl start docker.service
	server_assert_running app web
	server_up
}

accident_stop_and_socket_activation() {
	server_stop_docker
	machine_docker a version >/dev/null
	server_assert_running app web
	server_up
}

accident_restart() {
	server_allow_start
	on_machine a systemctl restart docker.service
	server_assert_running app web
	server_up
}

accident_crash() {
	server_kill_dockerd
	server_assert_running app web
	server_up
}

# With live restore, too.
accident_power_cut() {
	machine_off a
	server_boot
	server_assert_running app web
	server_up
}

server_has_restarted() { (($(server_api "/containers/$1/json" | jq .RestartCount) >= $2)); }

# Docker is stopped while it restarts a container in quick succession: it doubles the pause each time, from 0.1 s.
accident_crash_loop() {
	local stack
	for stack in "${SERVER_STACKS[@]}"; do server_compose "$stack" up --detach flaky; done
	wait_for server_has_restarted heddle-flaky-1 1
	server_stop_docker
	on_machine a systemctl start docker.service
	for stack in "${SERVER_STACKS[@]}"; do
		wait_for server_has_restarted "$stack-flaky-1" 3
		on_machine a touch "/srv/$stack/repaired"
	done
	server_assert_running app flaky web
	for stack in "${SERVER_STACKS[@]}"; do
		server_assert_reachable "$stack" flaky "${SERVER_FLAKY_PORT[$stack]}"
		machine_docker a rm --force "$stack-flaky-1" >/dev/null
		on_machine a rm "/srv/$stack/repaired"
	done
	server_up
}

# ---- accidents with live restore: containers go on, and those that end meanwhile come back by their policy ----

accident_live_stop() {
	local stack pids
	mapfile -t pids < <(server_pids web && server_pids job)
	server_stop_docker
	for stack in "${SERVER_STACKS[@]}"; do wait_for server_serves router "$SERVER_IP:${SERVER_WEB_PORT[$stack]}" "$stack"; done
	on_machine a sh -c 'kill -KILL "$@"' sh "${pids[@]}"
	for stack in "${SERVER_STACKS[@]}"; do wait_for not server_serves router "$SERVER_IP:${SERVER_WEB_PORT[$stack]}" "$stack"; done
	on_machine a systemctl start docker.service
	server_assert_running app web
	server_up
}

accident_live_restart() {
	local pids
	pids=$(server_pids web)
	server_allow_start
	on_machine a systemctl restart docker.service
	server_assert_running app job web
	[[ $(server_pids web) == "$pids" ]] || fail "web was restarted"
	server_assert_healthy
}

accident_live_crash() {
	local pids
	mapfile -t pids < <(server_pids web && server_pids job)
	server_kill_dockerd "${pids[@]}"
	server_assert_running app web
	server_up
}
