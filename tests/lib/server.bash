# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # scripts for other shells; the other libraries set and read what is not here
#
# server - the host that the Compose guide leaves, and the accidents that happen to it
#
#	a 10.99.0.1 ---- 10.99.0.2 router	the default gateway and name server; it has no route to containers
#	                 203.0.113.1		its address on the internet, with a web server
#
# The host a is a machine of systemd.bash that boots to multi-user.target from SERVER_DISK.  The caller installs Docker and heddle,
# without netd or a daemon.json.  The same stack runs there twice, as the Compose projects `bridge` and `heddle`, whose networks
# have that driver.  Each accident_… function checks that both stacks come back alike, Docker's own first, and leaves
# them as it found them.
#
#	setup()    { server_setup; …install into "$SERVER_DISK"…; server_boot; }
#	teardown() { server_teardown; }
#	@test "…"  { server_start_stacks internet; accident_crash; }
#
# If heddle's network has allow-lists, its containers and the router run tests/lib/c/prober.c, and send each other allowed and
# forbidden datagrams.  The receivers and the name server write them to SERVER_LOG.
#
# No network may use heddle's IPAM, as those of `heddle network create` do, and no container may have two networks.  Either makes a
# starting dockerd load the driver early, which it does not do on the guide's host.

# shellcheck source=tests/lib/systemd.bash
. "${BASH_SOURCE[0]%/*}/systemd.bash"

SERVER_IP=10.99.0.1
SERVER_ROUTER=10.99.0.2
SERVER_SITE=203.0.113.1
SERVER_STACKS=(bridge heddle)
# By stack: the published ports of the services web and flaky.
declare -gA SERVER_WEB_PORT=([bridge]=8081 [heddle]=8082) SERVER_FLAKY_PORT=([bridge]=8091 [heddle]=8092)
# The published UDP ports of web's prober, of which the ingress list has the first.
SERVER_OPEN_PORT=8083 SERVER_CLOSED_PORT=8084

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
	on_host router ip address add $SERVER_SITE dev lo

	SERVER_DISK=$BATS_TEST_TMPDIR/a
	SERVER_PROBES=$SERVER_DISK/kept/var/lib/probes # the host's /var/lib/probes
	SERVER_LOG=$SERVER_PROBES/log SERVER_LIST=
	mkdir -p "$SERVER_DISK"/{image/etc,kept/{layers,etc/cni,etc/systemd/system}} "$SERVER_PROBES"
	daemon_start router names "$PY_DIR/dns.py" serve "$SERVER_LOG" $SERVER_ROUTER=1
	echo "nameserver $SERVER_ROUTER" >"$SERVER_DISK/image/etc/resolv.conf"
	machine_mask_units "$SERVER_DISK"
	for unit in getty.target systemd-logind.service; do ln -s /dev/null "$SERVER_DISK/kept/etc/systemd/system/$unit"; done
}

server_teardown() {
	[[ -n ${BATS_TEST_COMPLETED:-} || -z ${MACHINES[a]:-} ]] ||
		on_machine a journalctl --no-pager --output short-monotonic --unit docker.service --unit 'heddle*' |
		grep -v -e level=info -e 'WARNING: No' -e 'failed to query external DNS' | tail -n 60
	hosts_teardown
	machine_leave
}

# server_boot: returns when the enabled units have started
server_boot() {
	server_power_on
	machine_wait_for_boot a "$SERVER_DISK"
}

server_power_on() {
	HOSTS_MADE=0
	host_start a
	on_host a ip route add default via $SERVER_ROUTER
	on_host a sysctl -qw net.ipv4.conf.{default,eth0}.{rp_filter=2,promote_secondaries=1} # as Debian 13 sets them
	on_host router ip neighbour flush dev eth0                                            # the MAC address is new
	MACHINE_TARGET=multi-user.target machine_power_on a "$SERVER_DISK"
}

# server_make_image DIRECTORY: the files of the package heddle, where debian/rules puts them
server_make_image() {
	install_into "$1" CNIBINDIR=/usr/lib/heddle/cni MANIFEST= >/dev/null
	rm "$1"/usr/{sbin/netd,lib/systemd/system/heddle-netd.*,lib/udev/rules.d/*,lib/sysusers.d/*,lib*/netavark/heddle}
}

# server_install_and_boot IMAGE: without packages, from that directory and DOCKER_DIR
server_install_and_boot() {
	cp -a "$1/." "$SERVER_DISK/image"
	machine_install_docker "$SERVER_DISK"
	mkdir -p "$SERVER_DISK/image/usr/libexec/docker/cli-plugins"
	ln -s "$COMPOSE_BIN" "$SERVER_DISK/image/usr/libexec/docker/cli-plugins/docker-compose"
	server_boot
	# As the packages do, Docker's first.
	on_machine a systemctl enable --quiet --now containerd.service docker.socket docker.service
	on_machine a systemctl enable --quiet --now heddle-repair.service heddle-docker.socket heddle-docker-sync.service
}

# server_wrap_runc CASES: before runc creates a container, a shell matches the container's ID against these cases
server_wrap_runc() {
	on_machine a install -D /dev/stdin /usr/local/sbin/runc <<-END
		#!/bin/sh
		for id; do :; done
		case " \$* " in *" create "*) case \$id in $1 esac ;; esac
		PATH=/usr/sbin:/usr/bin exec runc "\$@"
	END
}
server_unwrap_runc() { on_machine a rm -f /usr/local/sbin/runc; }

# server_install_prober: static, because the containers' image has no libraries
server_install_prober() { cc -D_GNU_SOURCE -static -o "$SERVER_PROBES/prober" "$TOP_DIR/tests/lib/c/prober.c"; }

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

# server_start_stacks [internet | names]: web, app and job run.  The service flaky exits at once unless its stack's directory has
# the file `repaired`.  With an argument, heddle's network has that kind of egress list, and an ingress list.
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
	[[ -z ${1:-} ]] || server_add_lists "$1"
	server_up
}

# server_add_lists internet | names
server_add_lists() {
	local egress=internet targets="0.0.0.0:9 forbidden=$SERVER_ROUTER:9 allowed=$SERVER_SITE:9"
	SERVER_LIST=$1
	if [[ $1 == names ]]; then
		egress="*.example.com:80,$SERVER_SITE:9/udp"
		targets+=' forbidden-query=127.0.0.11:53'
	fi
	server_install_prober
	daemon_start router prober "$SERVER_PROBES/prober" router "$SERVER_LOG" 20 0.0.0.0:9 \
		forbidden=$SERVER_IP:$SERVER_CLOSED_PORT allowed=$SERVER_IP:$SERVER_OPEN_PORT
	wait_for_server udp 9 on_host router
	on_machine a tee /srv/heddle/compose.override.yaml >/dev/null <<-END
		services:
		  web:
		    volumes: ["/var/lib/probes:/probes"]
		    command: [sh, -c, "/probes/prober web /probes/log 200 $targets & trap exit TERM; httpd -f -h /www & wait"]
		    ports: ["$SERVER_OPEN_PORT:9/udp", "$SERVER_CLOSED_PORT:9/udp"]
		    networks: {default: {aliases: ["*.shop.example"]}}
		  app:
		    volumes: ["/var/lib/probes:/probes"]
		    command: [sh, -c, "/probes/prober app /probes/log 200 $targets & trap exit TERM; wait"]
		networks:
		  default:
		    driver_opts:
		      allow-egress: "$egress"
		      allow-ingress: "any:${SERVER_WEB_PORT[heddle]},any:${SERVER_FLAKY_PORT[heddle]},any:$SERVER_OPEN_PORT/udp"
	END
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

# server_resolves STACK SERVICE: app gets a page from that service and one from the internet, both by name
server_resolves() {
	[[ $(machine_docker a exec "$1-app-1" busybox timeout 20 wget -q -O - "$2" "ip-${SERVER_SITE//./-}.example.com") == "$1"$'\n'router ]]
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

# server_is_closed LINES: after that many lines of SERVER_LOG, each prober has got three allowed datagrams through since the last
# forbidden one.  A prober sends both kinds by turns.
server_is_closed() {
	awk -v skipped="$1" '
		NR <= skipped { next }
		/forbidden| started$/ { split("", allowed) }
		split($3, name, ".") && name[1] == "allowed" { allowed[name[2]]++ }
		END { exit allowed["web"] < 3 || allowed["app"] < 3 || allowed["router"] < 3 }' "$SERVER_LOG"
}

# server_count_forbidden: prints how many forbidden datagrams have arrived, by label and sender
server_count_forbidden() { grep -o 'forbidden[^.]*\.[^.]*' "$SERVER_LOG" | sort | uniq -c; }

# server_assert_closed: forbidden datagrams cease.  Docker 27 and earlier have a window at each start; with later ones, none has arrived.
server_assert_closed() {
	wait_for server_is_closed "$(wc -l <"$SERVER_LOG")" ||
		fail "forbidden datagrams keep arriving, or allowed ones do not:"$'\n'"$(server_count_forbidden; tail "$SERVER_LOG")"
	[[ $(on_machine a dockerd --version) =~ version\ ([0-9]+) ]]
	((BASH_REMATCH[1] < 28)) || not grep -q forbidden "$SERVER_LOG" || fail "forbidden datagrams have arrived:"$'\n'"$(server_count_forbidden)"
}

# server_assert_healthy: the allow-lists hold, heddle has only the running containers, its watcher follows dockerd, and neither doctor
# nor the journal reports anything
server_assert_healthy() {
	[[ -z $SERVER_LIST ]] || server_assert_closed
	wait_for server_lists heddle-{app,job,web}-1 || { on_machine a heddle ps --wide; return 1; }
	# The driver is not told of a new name: only the watcher learns it.
	machine_docker a rename heddle-job-1 renamed
	wait_for server_lists heddle-{app,web}-1 renamed
	machine_docker a rename renamed heddle-job-1
	wait_for server_lists heddle-{app,job,web}-1
	on_machine a heddle doctor
	# The watcher's unit stops with Docker, and leaves its children running on purpose.  Docker 26 adds rules to FORWARD when it
	# creates docker_gwbridge, and heddle adapts its own to them.  heddle-names restarts for the first list of names.
	assert_journal a 'systemd: heddle-docker-sync.service: (Unit process .* remains running|Found left-over process)' \
		'systemd: (heddle-docker-sync.service: )?This usually indicates unclean termination' "$COMPOSE_GUIDE_UPDATE_LINE" \
		'heddle: repaired .*: chain FORWARD of nftables table ip filter has rules that containers bypass' \
		"heddle: repaired .*: set foreign4 of nftables table inet heddle differs from Docker's bridges" \
		${SERVER_LIST:+'systemd: heddle-names.service: Scheduled restart job'}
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

# server_in_container SERVICE COMMAND…: this machine's command in the network of that service's prober, without dockerd's API
server_in_container() {
	local pid
	pid=$(pgrep -f "^/probes/prober $1 ") && nsenter --target "$pid" --net -- "${@:2}"
}

# server_app_finds_web NAME: that name has web's address
server_app_finds_web() {
	local answer
	answer=$(server_in_container app "$PY_DIR/dns.py" lookup "$1" A at=127.0.0.11)
	[[ $answer == 'NOERROR '* && $(server_in_container web ip address) == *" inet ${answer#* }/"* ]]
}

# A power cut, after which a container of the other stack is held in its start, so dockerd's API does not respond.  The lists must
# close and names must resolve before it is released.  The other containers start slowly, too, as at a crowded boot: the
# driver's child begins to call the API five seconds after a Join.  It needs allow-lists, and also works with live restore.
accident_slow_boot() {
	mkfifo "$SERVER_PROBES/release"
	server_wrap_runc "$(server_api /containers/bridge-app-1/json | jq -r .Id)) cat /var/lib/probes/release ;; *) sleep 7 ;;"
	machine_off a
	server_power_on
	server_assert_closed
	wait_for server_app_finds_web web
	wait_for server_app_finds_web www.shop.example
	[[ $(server_property docker.service ActiveState) == activating ]] || fail "dockerd has not waited for the container that is held"

	server_unwrap_runc
	timeout 120 tee "$SERVER_PROBES/release" </dev/null
	rm "$SERVER_PROBES/release"
	machine_wait_for_boot a "$SERVER_DISK"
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
