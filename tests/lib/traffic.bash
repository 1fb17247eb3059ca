# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2153,SC2154 # host.bash and bats set them
#
# traffic - connections and DNS queries between hosts and containers
#
# engine.bash includes this file.

# A PLACE is a host, or a container that track or track_on has noted.
declare -gA PLACE_PIDS

# track_on HOST CONTAINER…: of that host's Docker; again after each start
track_on() {
	local name pid
	while read -r name pid; do PLACE_PIDS[${name#/}]=$pid; done < <(docker "$1" inspect -f '{{.Name}} {{.State.Pid}}' "${@:2}")
}
track() { track_on a "$@"; }

# track_hidden CONTAINER…: the same after hide_api
track_hidden() {
	local name
	for name; do PLACE_PIDS[$name]=$(hidden_docker inspect -f '{{.State.Pid}}' "$name"); done
}

# run_tracked NAME NETWORK [OPTION…]: a container of host a's Docker
run_tracked() { run_on a "$@" && track "$1"; }

# track_namespace PLACE HOST NAME: a named network namespace of the host, until the test ends
track_namespace() {
	local ENTER
	enter_host "$2"
	read -r "PLACE_PIDS[$1]" < <(exec "${ENTER[@]}" nsenter --net="/run/netns/$3" \
		sh -c "echo \$\$; exec sleep $HOLD_SECONDS >/dev/null 2>&1" 3>&- 4>&-)
	echo "${PLACE_PIDS[$1]}" >>"${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}/listeners"
}

# at PLACE COMMAND…: this machine's command in that network namespace
at() { nsenter --target "${PLACE_PIDS[$1]:-${HOST_PIDS[$1]}}" --net -- "${@:2}"; }

# listen PLACE PORT…: until the test ends; see addresses.py
listen() {
	local pid
	{ read -r pid && read -r _; } < <(echo "$BASHPID"
		exec nsenter --target "${PLACE_PIDS[$1]:-${HOST_PIDS[$1]}}" --net -- "$PY_DIR/addresses.py" serve "${@:2}" 3>&- 4>&-)
	echo "$pid" >>"${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}/listeners"
}

stop_listeners() {
	[[ -s ${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}/listeners ]] || return 0
	xargs kill <"${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}/listeners" 2>/dev/null || :
	: >"${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}/listeners"
}

# connect PLACE ADDRESS PORT [udp]: prints the addresses that the server sees
connect() { at "$1" "$PY_DIR/addresses.py" "${4:-tcp}" "$2" "$3" 20; }
# connect_briefly PLACE ADDRESS PORT: the same, where no response is expected
connect_briefly() { at "$1" "$PY_DIR/addresses.py" tcp "$2" "$3" 0.5; }
connects() { [[ $(at "$1" "$PY_DIR/addresses.py" tcp "$2" "$3" 1) != nothing ]]; }

# count_answers PLACE PORT ADDRESS…: how many of the requests, by TCP and by UDP to each address, are answered
count_answers() {
	local address protocol
	for address in "${@:3}"; do
		for protocol in tcp udp; do at "$1" "$PY_DIR/addresses.py" "$protocol" "$address" "$2" 1 & done
	done | grep -vc nothing
}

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

default_route() { at "$1" ip -j route get 203.0.113.1 | jq -r '.[] | "via \(.gateway) dev \(.dev)"'; }
routes_via() { [[ $(default_route "$1") == "via $2 "* ]]; }
