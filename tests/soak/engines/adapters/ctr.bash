# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# ctr - containers of `ctr run --cni`, which reads /etc/cni/net.d and /opt/cni/bin; see run-check
#
# ctr detaches them on exit only if it stays in the foreground.

# shellcheck source=tests/soak/engines/adapters/cri.bash
source "$ENGINE_TESTS_DIR/adapters/cri.bash"

ctr() { on_host a ctr "$@"; }

ctr_probe() { cri_probe; }

ctr_up() {
	cri_up
	ctr images import "$STATE/bb.tar" >/dev/null
}

ctr_down() { cri_down; }

# ctr_command NAME NETWORK: sets $command
ctr_command() {
	command=(ctr run --rm --snapshotter native)
	case $2 in
	host) command+=(--net-host) ;;
	none) ;;
	*) command+=(--cni) ;;
	esac
	command+=(docker.io/library/bb:latest "$1" sleep 100000)
}

# ctr does not report when its container is running; the network is ready before that.  Its PID goes to a file, because
# parallel-start starts and removes a container in different subshells.
ctr_start() {
	local command
	ctr_command "$@"
	daemon_start a "ctr-$1" "${command[@]}"
	echo $! >"$STATE/ctr-$1.pid"
	wait_for ctr_runs "$1"
}

ctr_has_exited() { is_dead "$(<"$STATE/ctr-$1.pid")"; }

ctr_runs() {
	! ctr_has_exited "$1" || { cat "$STATE/ctr-$1-a.log" >&2; exit 1; }
	[[ $(ctr task ls | awk -v id="$1" '$1 == id { print $3 }') == RUNNING ]]
}

ctr_pid() { ctr task ls | awk -v id="$1" '$1 == id { print $2 }'; }

ctr_remove() {
	ctr task kill --signal KILL "$1" 2>/dev/null || :
	wait_for ctr_has_exited "$1"
}

ctr_start_slowly() {
	local command
	ctr_command "$@"
	daemon_start a create "${command[@]}"
	echo $! >"$STATE/ctr-$1.pid"
}

ctr_recover() {
	ctr task rm --force "$1" >/dev/null
	ctr container rm "$1"
}
