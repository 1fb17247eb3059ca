# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034 # scripts for a host's shell; variables of the libraries
#
# bed - the host of the table of commands, and its router.  host.py loads this file into a shell.
#
# heddle-repair does not run, because it would hide faults.

# shellcheck source=tests/lib/cluster.bash
. "${BASH_SOURCE[0]%/*}/../../lib/cluster.bash"
# shellcheck source=tests/lib/engine.bash
. "${BASH_SOURCE[0]%/*}/../../lib/engine.bash"
HOLD_SECONDS=14400
PATH=${PLUGINS%/*}:$PODMAN5_PATH:$PATH

# bed_start docker|podman|''
bed_start() {
	hosts_setup
	trap bed_stop EXIT
	host_start a router
	behind_router a router
	if [[ $1 == podman ]]; then
		podman5_host a
		podman5_install_driver a
	fi
	host_mount_etc a
	on_host a sh -c 'echo "nameserver $0" >/etc/resolv.conf' "$(host_ip router)"
	if [[ $1 == docker ]]; then
		docker_host a
		on_host a install -d "$PODMAN5_PATH"
		on_host a ln -s "$COMPOSE_BIN" "$PODMAN5_PATH/docker-compose"
	fi
}

bed_stop() {
	set +e
	podman5_teardown
	docker_teardown
	hosts_teardown
}

# bed_describe: one value a line, for host.py
bed_describe() { printf '%s\n' "${HOST_PIDS[a]}" "${HOST_PIDS[router]}" "$PATH" "$PLUGINS"; }
