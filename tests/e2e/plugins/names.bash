# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# names - a host with its own upstream DNS servers, on top of lib.bash
#
# The host is a network namespace without an uplink, and a mount namespace with its own /run/heddle and
# /etc/resolv.conf.  The name servers in resolv.conf are dns.py, on loopback addresses.

# names_setup: call it after lab_setup and netns_add
names_setup() {
	local run=$BATS_TEST_TMPDIR/run etc=$BATS_TEST_TMPDIR/resolv.conf
	mkdir -p "$run"
	echo 'nameserver 127.0.0.1' >"$etc"
	mkdir -p /run/heddle
	# shellcheck disable=SC2016 # for that shell
	unshare --mount --propagation slave setpriv --pdeathsig KILL sh -c '
		mount --bind "$1" /run/heddle && mount --bind "$2" /etc/resolv.conf && : >"$1/.ready"
		exec sleep infinity' sh "$run" "$etc" 3>&- &
	NAMES_HOST=$!
	lab_kill_later "$NAMES_HOST"
	wait_for 30 test -e "$run/.ready"
	rm "$run/.ready"
	# shellcheck disable=SC2034 # for the tests
	NAMES=$run/names/$(stat -Lc %i "$(netns_path host)")
	names_must_be_apart
}

# on_host COMMAND…: in both namespaces of the host
on_host() {
	nsenter --mount="/proc/$NAMES_HOST/ns/mnt" --net="$(netns_path host)" -- "$@"
}

# No query may leave the test: the host has no route out, and its resolv.conf lists only loopback addresses.
names_must_be_apart() {
	[[ -z $(on_host ip route show default) ]] || fail "the host has a way out"
	! on_host cat /etc/resolv.conf | grep '^nameserver' | grep -qv '^nameserver 127\.0\.0\.' ||
		fail "resolv.conf names a server that is not the test's"
}

# set_servers ADDRESS…: addresses in 127.0.0.0/8; overwrites resolv.conf in place, since it is a mount
set_servers() {
	printf 'nameserver %s\n' "$@" >"$BATS_TEST_TMPDIR/resolv.conf"
	names_must_be_apart
}

# name_servers ADDRESS=NUMBER[:CODE]…: see dns.py
name_servers() {
	background host "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/asked" "$@"
	wait_for 30 grep -qs ready "$BATS_TEST_TMPDIR/asked"
}

# asked: the queries that the name servers received, one "NUMBER PROTOCOL NAME" per line
asked() { sed '/^ready/d; s/ [0-9]* [0-9a-f]*$//' "$BATS_TEST_TMPDIR/asked"; }

# answers <<<"CONTAINER NAME TYPE [OPTION…]: ANSWER": see dns.py
answers() {
	local wrong
	wrong=$("$PY_DIR/dns.py" ask "/run/netns/$(netns_name '')") || fail "$wrong"
}

# names_pids [PROGRAM]: the PIDs of this host's server, or of its supervisor
names_pids() {
	local pid
	for pid in $(pgrep -x "${1:-heddle-names}"); do
		[[ /proc/$pid/ns/net -ef $(netns_path host) ]] && echo "$pid"
	done
	return 0
}

# names_started: heddle-names returns before its child has become the supervisor and started the server and its file broker
names_started() { [[ $(names_pids names-files) && $(names_pids names-keeper) =~ ^[0-9]+$ && $(names_pids) =~ ^[0-9]+$ ]]; }

no_names_server() { [[ -z $(names_pids) ]]; }

# names_kill SIGNAL [PROGRAM]: the processes may have exited already
names_kill() {
	local pid
	for pid in $(names_pids "${2:-}"); do
		kill "-$1" "$pid" 2>/dev/null || :
	done
}

# names_teardown: call it before lab_teardown.  A server that loses its supervisor starts another one.
names_teardown() {
	local pid pids
	while pids="$(names_pids names-keeper) $(names_pids)" && [[ $pids != ' ' ]]; do
		# shellcheck disable=SC2086 # a list
		kill -KILL $pids 2>/dev/null || :
		# A process leaves its namespace before it frees its lock and its port.
		for pid in $pids; do wait_for 30 is_dead "$pid"; done
	done
}
