# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154,SC2016 # the libraries set them; programs for other shells
#
# why-host - one host with Docker, Compose and Podman, on which faults are injected one after another
#
#	host a 10.99.0.1                                          host b 10.99.0.2: a's router, with a web server
#	  Compose project shop                                    on port 80, and the other node of a cluster
#	    proxy  front          -p 8080:80, 80:8081, 127.0.0.1:8082:80
#	    app    front, back    also listens on 127.0.0.1:81
#	    db     back           port 5432, alias postgres; back is internal
#	  Podman
#	    mon    front          -p 9090:80
#	  a web server on port 7000; a name server at 127.0.0.53, for which *.example.com is b and nas is a
#
# A fault is a function fault_NAME.  It breaks something, registers the reverse with `undo`, and checks the diagnosis with `says`.
# If the fix is a command, `run_fix` runs it, and `works` verifies connectivity with a real request.  Containers from `start` are
# removed afterwards.  HEDDLE_FAULTS=REGEX selects faults by name; `bats --show-output-of-passing-tests` shows all diagnoses.

load compose

# shellcheck disable=SC2034 # for the faults
HOST=10.99.0.1 ROUTER=10.99.0.2

# sh_a COMMAND: run a shell command as an administrator of host a
sh_a() { sh_on a "$1"; }
sh_on() {
	on_host "$1" env PATH="${PLUGINS%/*}:$PODMAN5_PATH:${DOCKER_BIN%/*}:$PATH" CNI_PATH="$PLUGINS" DOCKER_HOST=unix:///run/docker.sock \
		DOCKER_CONFIG=/run/docker-config sh -ec "$2" 3>&- 4>&-
}

# serve_http HOST PORT [NAMESPACE]
serve_http() { on_host "$1" ${3:+ip netns exec "$3"} busybox httpd -p "$2" -h /etc 3>&- 4>&-; }

start_name_server() {
	on_host a python3 -IS -c '
import os, socket
s = socket.socket(type=socket.SOCK_DGRAM)
s.bind(("127.0.0.53", 53))
if pid := os.fork():
    open("/run/name-server.pid", "w").write(str(pid))
    os._exit(0)
for _ in range(100000):
    query, client = s.recvfrom(512)
    question = query[12 : query.index(0, 12) + 5]
    known = 1 if question[:-4] == b"\3nas\0" else 2 if question[:-4].endswith(b"\7example\3com\0") else 0
    record = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4" + bytes([10, 99, 0, known]) if known and question[-4:-2] == b"\0\1" else b""
    s.sendto(query[:2] + bytes([0x81, 0x80 if known else 0x83, 0, 1, 0, bool(record), 0, 0, 0, 0]) + question + record, client)
' >/dev/null 2>&1 3>&- 4>&-
}

# engines_up: the engines, without containers.  The hosts a and b exist.
engines_up() {
	podman5_host a
	podman5_install_driver a
	on_host a sh -c 'echo nameserver 127.0.0.53 >/etc/resolv.conf'
	start_name_server
	behind_router a b
	serve_http b 80
	serve_http a 7000
	docker_host a
}

stack_up() {
	heddle a network create --subnet 10.7.1.0/24 front >/dev/null
	heddle a network create --subnet 10.7.2.0/24 --internal back >/dev/null
	wait_for docker_has a back
	cat >"$BATS_TEST_TMPDIR/shop.yaml" <<-'END'
		x-service: &service {image: bb, stop_signal: SIGKILL}
		services:
		  proxy:
		    <<: *service
		    command: httpd -f -p 80 -h /etc
		    ports: ["8080:80", "80:8081", "127.0.0.1:8082:80"]
		    networks: [front]
		  app:
		    <<: *service
		    command: sh -c 'httpd -p 127.0.0.1:81 -h /etc; exec httpd -f -p 80 -h /etc'
		    networks: [front, back]
		  db:
		    <<: *service
		    command: httpd -f -p 5432 -h /etc
		    networks: {back: {aliases: [postgres]}}
		networks:
		  front: {external: true}
		  back: {external: true}
	END
	compose a shop up --detach
	podman5 a run --detach --stop-signal KILL --name mon --network front -p 9090:80 bb httpd -f -p 80 -h /etc >/dev/null
	wait_for_program mon 80
	works shop-proxy-1 app:80
	works shop-app-1 db:5432
	works mon proxy:80
}

# ---- for faults ----------------------------------------------------------------------

# undo COMMAND: for sh_a, after the fault; the last one runs first
undo() { printf '%s\n' "$1" >>"$BATS_TEST_TMPDIR/undo"; }

# start ENGINE NAME [OPTION…]: a container with a web server on port 80
start() {
	undo "$1 rm --force $2"
	sh_a "$1 run --detach --stop-signal KILL --name $2 ${*:3} bb httpd -f -p 80 -h /etc" >/dev/null || return
	wait_for_program "$2" 80
}

# wait_for_program CONTAINER PORT: an engine's command returns before the program listens, and the diagnosis depends on that
wait_for_program() { wait_for_server tcp "$2" nsenter --target "$(pid_of "$1")" --net; }

# ask 'WORD…': heddle why, on host a or on $ON; sets $code, $answer and $fix
ask() {
	code=0
	answer=$(sh_on "${ON:-a}" "heddle why $1" 2>&1) || code=$?
	fix=$(sed '/^  # /d' <<<"$answer" | sed -n '$s/^  //p')
}

answers() {
	ask "$2"
	[[ $code == "$1" && $answer == *"$3"* && (-z ${4:-} || $fix == "$4") ]]
}

# says STATUS 'WORD…' TEXT [FIX]: at the first try
says() {
	local right=0
	answers "$@" || right=1
	printf '$ heddle why %s\n%s\n' "$2" "$answer"
	((right == 0)) || fail "expected, with status $1 and not $code: $3 / ${4:-}"
}

# run_fix [NETWORK]: run the last suggested command, with NETWORK for the placeholder
run_fix() { sh_a "${fix//NETWORK/${1:-}}" >/dev/null; }

# run_compose_fix PROJECT SCRIPT: make the suggested change to the project's file with sed's SCRIPT, and run the suggested command
run_compose_fix() {
	local file=$BATS_TEST_TMPDIR/$1.yaml
	[[ $fix == *'Then run `docker compose up -d`.' ]] || fail "not a change to compose.yaml: $fix"
	cp "$file" "$file.before"
	undo "mv '$file.before' '$file' && '$COMPOSE_BIN' --progress quiet -p $1 -f '$file' up --detach"
	sed -i "$2" "$file"
	compose a "$1" up --detach
}

pid_of() { sh_a "docker inspect -f '{{.State.Pid}}' $1 2>/dev/null || podman inspect -f '{{.State.Pid}}' $1" | tail -n 1; }

# works FROM HOST:PORT: a real request is answered, and why agrees.  FROM is a container's full name, host or outside.
works() {
	local enter
	case $1 in
	host) enter=(on_host a) ;;
	outside) enter=(on_host b) ;;
	*) enter=(nsenter --target "$(pid_of "$1")" --net --mount --root --wd --) ;;
	esac
	wait_for "${enter[@]}" /bin/busybox timeout 5 /bin/busybox wget -q -O /dev/null "http://$2/hosts" 2>/dev/null
	wait_for answers 0 "$1 $2" 'It connects' || fail "$answer"
}

# with_ufw HOST: enables it with its default rules, until the fault is over
with_ufw() {
	on_host "$1" sh -ec '[ -e /run/ufw ] || { cp -a /etc/ufw /etc/default /run; mount --bind /run/ufw /etc/ufw; mount --bind /run/default /etc/default; }'
	undo "nsenter --target ${HOST_PIDS[$1]} --mount --net ufw --force disable"
	on_host "$1" ufw --force enable >/dev/null
}

# try_faults NAME…: all of them, even if one fails
try_faults() {
	local name command failed=() right=0
	for name; do
		[[ $name =~ ${HEDDLE_FAULTS:-.} ]] || continue
		echo "== $name"
		: >"$BATS_TEST_TMPDIR/undo"
		# In the background, because a subshell whose status is tested ignores errexit.
		(
			trap - ERR DEBUG EXIT
			set -e
			"fault_$name"
		) &
		if wait $!; then ((++right)); else failed+=("$name") && echo "== $name FAILED"; fi
		while read -r command; do
			sh_a "$command" >/dev/null </dev/null || failed+=("$name:undo")
		done < <(tac "$BATS_TEST_TMPDIR/undo")
	done 2>&1
	echo "$right right, ${#failed[@]} failed: ${failed[*]}"
	((${#failed[@]} == 0))
}
