# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # jq programs; variables for the tests, and of lab.bash
#
# ports - servers and clients of published ports, in the namespaces of lab.bash
#
# A server is ports.py, which answers "NAME PORT ADDRESS-OF-THE-CLIENT".  Call ports_setup_file and ports_teardown_file once for
# each file, and `ports_request forget` after each test.

# The addresses of outside_add.
WAN4=203.0.113.1
WAN6=2001:db8::1
OUTSIDE4=203.0.113.2
OUTSIDE6=2001:db8::2

# One Python process serves all tests of this file, see ports.py.
ports_setup_file() {
	mkfifo "$BATS_FILE_TMPDIR/do" "$BATS_FILE_TMPDIR/said"
	timeout 1800 "$PY_DIR/ports.py" lab "$BATS_FILE_TMPDIR" 3>&- 4>&- &
	echo $! >"$BATS_FILE_TMPDIR/pid"
}
ports_teardown_file() { kill "$(<"$BATS_FILE_TMPDIR/pid")"; }

# ports_request COMMAND…: send COMMAND to that process, and print its response
ports_request() {
	echo "$*" >"$BATS_FILE_TMPDIR/do"
	cat "$BATS_FILE_TMPDIR/said"
}

# port_mapping HOST-PORT CONTAINER-PORT [PROTOCOL [HOST-IP]]
port_mapping() {
	printf '{"hostPort":%s,"containerPort":%s,"protocol":"%s"%s}\n' "$1" "$2" "${3:-tcp}" "${4:+,\"hostIP\":\"$4\"}"
}

# ports_serve CONTAINER PORT…
ports_serve() {
	local said
	said=$(ports_request serve "$(netns_path "$1")" "$@")
	[[ -z $said ]] || fail "$said"
}

# ports_ask FROM [briefly] QUESTION [, QUESTION…]
ports_ask() {
	local from=$1
	shift
	ports_request ask "$(netns_path "$from")" "$@"
}

# assert_answer "NAME PORT CLIENT" FROM PROTOCOL ADDRESS PORT [SOURCE-PORT] [, …]
# CLIENT may be a pattern; each question has its line.
assert_answer() {
	local expected=$1 said
	shift
	said=$(ports_ask "$@") || :
	# shellcheck disable=SC2053 # a pattern
	[[ $said == $expected ]] || fail "$*: $said, not $expected"
}

# assert_closed FROM PROTOCOL ADDRESS PORT: refused at once, since nothing listens on the host
assert_closed() {
	local said
	said=$(ports_ask "$@") || :
	[[ $said == *refused* ]] || fail "$*: $said, not refused"
}

# relay_pid: the process of heddle-ports that relays
relay_pid() { in_ns host ss -Hltnp src 169.254.53.54 | sed 's/.*pid=//; s/,.*//'; }

# link_local_address NAMESPACE IFNAME: empty while it is tentative
link_local_address() { in_ns "$1" ip -6 -j address show dev "$2" scope link -tentative | jq -r '.[].addr_info[]?.local // empty'; }
