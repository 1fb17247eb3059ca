#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# no-inotify - a host on which root has no inotify instance or watch left
#
# The limits are those of the host's own user namespace.
#
# covers: lib/base/file-watch.* libexec/names/{zones,aardvark}.c cli/doctor/kernel-table-limits.c

# shellcheck disable=SC2016,SC2154 # scripts for other shells; variables of tests/lib
load ../../lib/cluster

setup() {
	hosts_setup
	unshare --user --map-root-user --net true || skip 'no user namespaces'
	unprivileged_host_start a
}
teardown() { hosts_teardown; }

# has_address NAME ADDRESS: as the container "one" resolves it
has_address() { [[ $(in_container a one "$PY_DIR/dns.py" lookup "$1" A) == "NOERROR $2" ]]; }
has_mtu() { in_container a one ip link show eth0 | grep -q "mtu $1 "; }
# watches DIRECTORY PID
watches() { grep -qs "^inotify .* ino:$(printf %x "$(on_host a stat -c %i "$1")") " -r "/proc/$2/fdinfo"; }
pid_of() { pgrep -x "$1" | grep -xF "$(processes_of a)"; }

set_mtu() {
	local file
	file=$(conflist_path web)
	on_host a sh -c 'text=$(jq ".plugins[0].mtu = $1" "$0") && echo "$text" >"$0"' "$file" "$1"
}

# lacks instances|watches
lacks() {
	local sysctl=user.max_inotify_$1 zones fix pid
	on_host a sysctl -qw "$sysctl=0"
	cluster_found a
	heddle a network create --scope swarm wide
	network_everywhere wide a
	heddle a network create --subnet 10.50.0.0/24 web
	repair_watch a
	container_attach a one --network web --ip 10.50.0.2
	has_address one 10.50.0.2
	container_attach a two --network web --ip 10.50.0.3
	has_address two 10.50.0.3
	zones=$(on_host a sh -c 'echo /run/heddle/names/*')
	on_host a sh -c 'mkdir -p $0 && printf "10.88.0.1\n%s 10.88.0.2  one\nc2 10.88.0.9  pod\n" "$1" >$0/podman' \
		/run/containers/networks/aardvark-dns "$(on_host a awk '$5 == "10.50.0.2" { print $4 }' "$zones/web")"
	wait_for has_address pod 10.88.0.9

	on_host a rm "$(conflist_path wide)"
	wait_for on_host a test -e "$(conflist_path wide)"
	set_mtu 1400
	wait_for has_mtu 1400

	fix=$(heddle a doctor --json | jq -r '.[] | select(.check == "limits" and .severity == "note").fix')
	[[ $fix == "sysctl -w $sysctl=1024" ]] || fail "doctor suggests: $fix"
	on_host a sh -c "$fix"
	wait_for watches "$zones" "$(pid_of heddle-names)"
	for pid in "${NETD_PIDS[a]}" "${NETD_PIDS[repair a]}"; do
		wait_for watches /etc/cni/net.d "$pid"
	done
	container_attach a three --network web --ip 10.50.0.4
	has_address three 10.50.0.4
	set_mtu 1300
	wait_for has_mtu 1300
	heddle a doctor --json | jq_true 'all(.finding | test("inotify") | not)'
}

@test "without inotify instances all programs poll, and return to inotify after the fix of doctor" {
	lacks instances
}

@test "without inotify watches likewise" {
	lacks watches
}
