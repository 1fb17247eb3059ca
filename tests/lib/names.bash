# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# names - heddle-names on the host of lab.bash, with upstream DNS servers of its own; load it after cni.bash or command.bash
#
# The host has no uplink, and gets a mount namespace with its own /run/heddle and /etc/resolv.conf.  `on_host a` enters both
# namespaces, as plugins and run_heddle do.  The name servers in resolv.conf are dns.py, on loopback addresses.

# shellcheck source=tests/lib/host.bash
. "${BASH_SOURCE[0]%/*}/host.bash"

# names_setup: call it after lab_setup, heddle_setup and netns_add
names_setup() {
	local run=$BATS_TEST_TMPDIR/run etc=$BATS_TEST_TMPDIR/resolv.conf pid
	mkdir -p "$run" /run/heddle
	echo 'nameserver 127.0.0.1' >"$etc"
	# Unlike a host of host_make, this one shares the rest of /run, and sees the namespaces that the test adds later.
	# shellcheck disable=SC2016 # for that shell
	read -r pid < <(exec nsenter --net="$(netns_path host)" unshare --mount --propagation slave setpriv --pdeathsig KILL sh -ec '
		mount --bind "$1" /run/heddle
		mount --bind "$2" /etc/resolv.conf
		echo $$
		exec sleep infinity >/dev/null 2>&1' sh "$run" "$etc" 3>&- 4>&-)
	lab_kill_later "$pid"
	# shellcheck disable=SC2034,SC2154 # on_host reads it; a key, no variable
	HOST_PIDS[a]=$pid
	PLUGIN_IN=(nsenter --target "$pid" --mount --)
	HEDDLE_IN=("${PLUGIN_IN[@]}" "${HEDDLE_IN[@]}")
	# shellcheck disable=SC2034 # for the tests
	NAMES=$run/names/$(stat -Lc %i "$(netns_path host)")
	names_must_be_apart
}

# No query may leave the test: the host has no route out, and its resolv.conf lists only loopback addresses.
names_must_be_apart() {
	[[ -z $(on_host a ip route show default) ]] || fail "the host has a way out"
	! on_host a cat /etc/resolv.conf | grep '^nameserver' | grep -qv '^nameserver 127\.0\.0\.' ||
		fail "resolv.conf names a server that is not the test's"
}

# names_set_resolv_conf ADDRESS…: addresses in 127.0.0.0/8; overwrites resolv.conf in place, since it is a mount
names_set_resolv_conf() {
	printf 'nameserver %s\n' "$@" >"$BATS_TEST_TMPDIR/resolv.conf"
	names_must_be_apart
}

# names_upstream_start ADDRESS=NUMBER[:CODE]…: see dns.py
names_upstream_start() {
	background host "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/asked" "$@"
	wait_for 30 grep -qs ready "$BATS_TEST_TMPDIR/asked"
}

# names_upstream_queries: the queries that the name servers received, one "NUMBER PROTOCOL NAME" per line
names_upstream_queries() { sed '/^ready/d; s/ [0-9]* [0-9a-f]*$//' "$BATS_TEST_TMPDIR/asked"; }

# answers <<<"CONTAINER NAME TYPE [OPTION…]: ANSWER": see dns.py
assert_dns_answers() {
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

# names_started: the supervisor, the server and its file broker run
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
