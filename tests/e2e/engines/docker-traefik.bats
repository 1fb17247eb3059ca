#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Twelve Compose stacks behind Traefik and ufw, on Docker's bridge and on heddle.  Host a runs them; host b is a visitor with
# IPv4 and IPv6.  No container has a port label, and no network has IPv6.
#
#	visitor -> :80 traefik --site1_default-- app          (ten such stacks)
#	                       --blog_default--- app, db
#	                       --wiki_default--- app, db
#	                       --proxy---------- blog's app, wiki's app and db
#
# covers: drivers/docker/exposed-ports.* lib/firewall/coexist/forward-drop-search.*

# shellcheck disable=SC2154,SC2016 # the libraries set them; programs for other shells

load ../../lib/cluster
load ../../lib/engine
load compose

HOST=10.99.0.1 HOST6=fd00:99::1
STACKS=(blog wiki site{1..10})

setup() {
	need_dockerd
	TRAEFIK=$ENGINES_DIR/traefik/bin/traefik
	need_compose
	[[ -x $TRAEFIK ]] || skip "no Traefik: run tests/lib/bin/fetch traefik"
	command -v ufw >/dev/null || skip "no ufw: make deps-engines installs it"
	hosts_setup
}
teardown() { docker_teardown; hosts_teardown; }

# The app's page is its stack's name.  /cgi-bin/db shows where 20 connections to db arrive.
write_site() {
	local www=$BATS_TEST_TMPDIR/$1 shared=
	mkdir -p "$www/cgi-bin"
	echo "$1" >"$www/index.html"
	printf '%s\n' '#!/bin/sh' 'echo' 'for i in $(busybox seq 20); do busybox wget -q -O - db:5432; done' >"$www/cgi-bin/db"
	chmod +x "$www/cgi-bin/db"
	[[ $1 == site* ]] || shared=', proxy'
	cat <<-END
		x-service: &service {image: bb, restart: always, stop_signal: SIGKILL, volumes: ["$www:/www:ro"]}
		networks: {default: {driver: $DRIVER}, proxy: {external: true}}
		services:
		  app:
		    <<: *service
		    command: [httpd, -f, -p, "8080", -h, /www]
		    expose: [8080]
		    labels: {traefik.enable: "true", traefik.http.routers.$1.rule: "Host(\`$1.test\`)"}
		    networks: [default$shared]
	END
	[[ $1 != blog ]] || shared=
	[[ $1 == site* ]] || echo "  db: {<<: *service, command: [httpd, -f, -p, '5432', -h, /www], networks: [default$shared]}"
}

# Traefik's check for updates and its statistics are off, and the test's hosts have no route out.
write_edge() {
	local loader # Traefik needs the dynamic loader, but no library
	loader=$(ldd /bin/sh | grep -o '/[^ ]*/ld-[^ ]*')
	cat <<-END
		services:
		  traefik:
		    image: bb
		    restart: always
		    stop_signal: SIGKILL
		    command: [/traefik, --global.checknewversion=false, --global.sendanonymoususage=false, "--entrypoints.web.address=:80",
		              --providers.docker.exposedbydefault=false]
		    volumes: ["$TRAEFIK:/traefik:ro", "$loader:$loader:ro", /run/docker.sock:/var/run/docker.sock]
		    ports: ["80:80"]
		    networks: [$(printf '%s_default, ' "${STACKS[@]}")proxy]
		networks:
	END
	printf '  %s: {external: true}\n' "${STACKS[@]/%/_default}" proxy
}

# visit ADDRESSES STACK [PATH [SECONDS]]: the page, and the address that has served it
visit() {
	at b curl -sf --noproxy '*' --max-time "${4:-60}" --happy-eyeballs-timeout-ms 30000 -w '%{remote_ip}\n' \
		--resolve "$2.test:80:$1" "http://$2.test/${3:-}"
}
serves() { visit $HOST "$1" '' 5 >/dev/null; }
runs_all() { (($(docker a ps --quiet | wc -l) == ${#STACKS[@]} + 3)); }
db_listens() { [[ -n $(in_docker a "$1-db-1" ss -Hltn sport 5432) ]]; }

observe() {
	local stack
	wait_for 120 runs_all
	for stack in "${STACKS[@]}"; do
		wait_for 120 serves "$stack" || fail "no page of $stack" "$(docker a logs --tail 20 edge-traefik-1 2>&1)" >&2
		echo "$stack: $(visit "[$HOST6],$HOST" "$stack" | xargs), $(visit $HOST "$stack" | xargs)"
	done
	for stack in blog wiki; do
		wait_for db_listens $stack
		echo "db of $stack: $(visit "[$HOST6],$HOST" $stack cgi-bin/db | uniq -c | xargs)"
	done
	on_host a iptables -I DOCKER-USER -s 198.51.100.7 -j DROP
	echo "while another client is banned: $(visit "[$HOST6],$HOST" blog | xargs)"
	on_host a iptables -D DOCKER-USER -s 198.51.100.7 -j DROP
	on_host a ufw delete allow 80/tcp >/dev/null
	echo "IPv6 without ufw's rule: $(visit "[$HOST6]" blog '' 2 | xargs)"
	on_host a ufw allow 80/tcp >/dev/null
}

expected() {
	local stack
	for stack in "${STACKS[@]}"; do echo "$stack: $stack $HOST6, $stack $HOST"; done
	for stack in blog wiki; do echo "db of $stack: 20 $stack 1 $HOST6"; done
	echo "while another client is banned: blog $HOST6"
	echo "IPv6 without ufw's rule: "
}

run_stacks() {
	local stack
	DRIVER=$1
	docker a network create --driver "$DRIVER" proxy >/dev/null
	for stack in "${STACKS[@]}"; do
		write_site "$stack" >"$BATS_TEST_TMPDIR/$stack.yaml"
		compose a "$stack" up --detach
	done
	write_edge >"$BATS_TEST_TMPDIR/edge.yaml"
	compose a edge up --detach
	[[ $(docker a network ls --quiet --filter "driver=$DRIVER" --filter name=_default | wc -l) == "${#STACKS[@]}" ]]

	observe >"$BATS_TEST_TMPDIR/before"
	diff <(expected) "$BATS_TEST_TMPDIR/before"
	dockerd_stop a
	dockerd_run a
	wait_for 300 dockerd_answers a
	observe >"$BATS_TEST_TMPDIR/after"
	diff <(expected) "$BATS_TEST_TMPDIR/after"
}

start_host() {
	host_start a b
	on_host a sh -ec 'cp -a /etc/ufw /etc/default /run; mount --bind /run/ufw /etc/ufw; mount --bind /run/default /etc/default'
	docker_prepare a
	on_host a ufw --force enable >/dev/null
	on_host a ufw allow 80/tcp >/dev/null
	docker_host a
}

# bats test_tags=slow
@test "Traefik serves twelve stacks behind ufw on Docker's bridge" {
	start_host
	run_stacks bridge
}

# bats test_tags=slow
@test "Traefik serves the same stacks on heddle, with the same results" {
	start_host
	run_stacks heddle
	[[ ! -s $BATS_TEST_TMPDIR/driver-a.log ]] || fail "$(cat "$BATS_TEST_TMPDIR/driver-a.log")"
}
