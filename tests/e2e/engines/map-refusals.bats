#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle map in Chromium, while containers are refused, crash and return.  The same steps run with Docker and with Podman.
#
#	a: the map, and the networks shop and agents (with a list)  ---  b: a machine on the LAN, and 192.0.2.7 on the internet
#
#	HEDDLE_SCREENSHOTS=DIRECTORY		keeps pictures
#
# covers: cli/map/* cli/map/page/* cli/map-server.c host/engines/recent-events.*

# shellcheck disable=SC2154,SC2016 # the libraries set them; for eval

load ../../lib/cluster
load ../../lib/engine
load ../../lib/browser

setup() {
	need_browser
	hosts_setup
	host_start a b
	behind_router a b
	on_host b ip address add 192.0.2.7/32 dev eth0
}
teardown() {
	browser_teardown
	podman5_teardown
	docker_teardown
	hosts_teardown
}

engine() { "$ENGINE_FUNCTION" a "$@" >/dev/null; }

# start NAME NETWORK SCRIPT [OPTION…]
start() { engine run --detach --name "$1" --network "$2" "${@:4}" bb sh -c "$3"; }

# dial PAUSE 'HOST PORT'…: a script that keeps connecting
dial() {
	printf 'for i in $(seq 3000); do '
	printf 'nc -w 1 %s </dev/null; ' "${@:2}"
	printf 'sleep %s; done' "$1"
}

serve_on() { daemon_start "$1" "server-$2" socat "TCP-LISTEN:$2,fork,reuseaddr" EXEC:true; }
kill_program() { kill -KILL "$("$ENGINE_FUNCTION" a inspect -f '{{.State.Pid}}' "$1")"; }
is_capturing() { [[ $(on_host a ss -Hp --packet) == *'"heddle"'* ]]; }
is_green() { page_shows '#summary.yes' 'No failing connection or crash seen.'; }
arrows() { page_text '#lines li'; }
picture() { [[ -z ${HEDDLE_SCREENSHOTS:-} ]] || browser_screenshot "$HEDDLE_SCREENSHOTS/$ENGINE-$1.png"; }

open_map() {
	local url=$BATS_TEST_TMPDIR/url
	host_background a env "PATH=${PODMAN5_PATH:-/nonexistent}:$PATH" "$HEDDLE" --cni-plugin-path "$PLUGINS" map >"$url" 2>/dev/null
	# shellcheck disable=SC2034 # hosts_teardown ends it
	NETD_PIDS["map"]=$!
	browser_start on_host a
	browser_resize 1400 900
	wait_for test -s "$url"
	not is_capturing
	browser_open "$(<"$url")"
	wait_for is_capturing
}

# All containers are newer than the page.
check_refusals() {
	engine network create --driver heddle --subnet 10.7.1.0/24 shop
	start db shop 'exec httpd -f -p 5432'
	start fast shop "$(dial 0.1 'db 8001')"
	start slow shop "$(dial 5 'db 9000')"
	start far shop "$(dial 1 '10.7.1.1 5432' '10.99.0.2 5432')"
	wait_for page_shows '#summary' '4 problems'
	page_shows '#news' 'from fast to db:8001 is refused'
	page_shows '#news' 'from slow to db:9000 is refused'
	wait_for page_shows '#news' 'from far to this host:5432 is refused. Cause: '
	wait_for page_shows '#news' 'from far to 10.99.0.2:5432 is refused. Cause: '
	js '[...document.querySelectorAll("#news button")].find(b => b.innerText.includes("10.99.0.2:5432")).click()'
	wait_for page_shows '#panel' 'It does not connect.'
	picture refusals

	# These servers close first, and so leave no socket in the client.
	serve_on a 5432
	serve_on b 5432
	wait_for 10 page_shows '#summary' '2 problems'
	wait_for page_shows '#panel' 'It connects.'
	engine kill fast slow far
	engine rm fast slow far
	wait_for is_green
}

# apply_advice TEXT: run the command that the entry with TEXT has, which then leaves
apply_advice() {
	js "[...document.querySelectorAll('#blocked button')].find(b => b.innerText.includes('$1')).click()"
	fix=$(page_text '#panel code')
	page_shows '#panel' 'This opens it to all containers of that network.'
	# shellcheck disable=SC2086 # the suggested words
	heddle a ${fix#heddle }
	wait_for 10 not page_shows '#blocked' "$1"
}

check_lists() {
	local fix
	serve_on b 443
	serve_on b 80
	engine network create --driver heddle --subnet 10.7.2.0/24 -o allow-egress=pypi.example:443 agents
	start agent agents "$(dial 1 'pay.example 443' 'pypi.example 80')"
	wait_for page_shows '#blocked' 'does not let agent resolve pay.example'
	wait_for page_shows '#blocked' 'has no entry that allows pypi.example:80'
	picture lists
	is_green
	apply_advice pypi.example:80
	[[ $fix == 'heddle network update --allow-egress-add pypi.example:80'*' agents' ]]
	apply_advice pay.example
	[[ $fix == 'heddle network update --allow-egress-add pay.example agents' ]]
	engine kill agent
	engine rm agent

	# A client that exits when it is refused keeps the entry, and so the command.
	start quitter agents 'sleep 5; nc -w 1 shop.example 443; exit 1'
	wait_for page_shows '#news' 'quitter has exited with status 1'
	page_shows '#blocked' 'does not let quitter resolve shop.example'
	engine rm quitter
}

check_departures() {
	local address
	address=$("$ENGINE_FUNCTION" a inspect -f '{{.NetworkSettings.Networks.shop.IPAddress}}' db)
	start web shop "until [ -e /by-name ]; do nc -w 1 $address 5432 </dev/null; sleep 0.5; done; $(dial 0.5 'db 5432')"
	wait_for page_shows '#lines' 'web to db, port 5432'
	kill_program db
	wait_for page_shows '#news' "db was killed by SIGKILL. Check: $ENGINE logs db"
	wait_for page_shows '#news' 'web gets no answer from db:5432. Cause: db was killed by SIGKILL.'
	page_shows .card.gone 'db killed'
	picture killed

	# Its address goes to another container, and it returns with a new one.
	engine exec web sh -c ': >/by-name'
	start heir shop 'exec sleep 3000' --ip "$address"
	engine start db
	wait_for is_green
	wait_for page_shows '.card:not(.gone)' "heir $address"
	# web's last SYN may have been under way.
	wait_for 10 not page_shows '#lines' heir

	# The server keeps sockets of a client that has finished.
	engine run --rm --network shop bb sh -c 'wget -q -O /dev/null http://db:5432/; true'
	start job shop 'exit 1'
	wait_for page_shows '#news' "job has exited with status 1. Check: $ENGINE logs job"
	[[ $(arrows) != *Outside\ to* ]]

	# A stop ends with SIGKILL, too.
	engine stop -t 0 heir
	engine rm job
	wait_for page_shows .card.gone 'heir stopped'
	wait_for is_green
	picture stopped
}

# The server is newer than the crashes.
crash_before_map() {
	start early none 'exit 143'
	start mended none '[ -e /again ] || { : >/again; exit 139; }; exec sleep 3000' --restart on-failure
	wait_for engine exec mended true
}

check_early_crashes() {
	wait_for page_shows '#news li.error' "early has exited with status 143. Check: $ENGINE logs early"
	wait_for page_shows '#news li.note' 'mended has exited with status 139, and is up again.'
	picture early
	engine rm early
	wait_for is_green
}

check_map() {
	crash_before_map
	open_map
	check_early_crashes
	check_refusals
	check_lists
	check_departures
	browser_open about:blank
	wait_for not is_capturing
}

# bats test_tags=slow
@test "with Docker, the map shows all refusals until their fix, and remembers the containers that leave" {
	need_dockerd
	ENGINE=docker ENGINE_FUNCTION=docker
	stub_resolver a
	docker_host a
	check_map
}

# bats test_tags=slow
@test "with Podman, the map shows all refusals until their fix, and remembers the containers that leave" {
	need_podman5
	ENGINE=podman ENGINE_FUNCTION=podman5
	podman5_host a
	name_server a 127.0.0.1 7
	check_map
}
