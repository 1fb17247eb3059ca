#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle-names and heddle-ports under a real systemd, after the last container
#
# covers: libexec/heddle-names.c libexec/ports/{privileged-parent,relay-worker}.c lib/base/helper-daemon.* cli/restore-host.c

# shellcheck disable=SC2016,SC2154 # for the inner shell; tests/lib sets variables
load ../../lib/cluster
load ../../lib/systemd

# The relay's worker exits just after its parent.
WORKER_LINE='systemd: heddle-ports.service: Unit process [0-9]+ .* remains running'

setup_file() {
	export IMAGE=$BATS_FILE_TMPDIR/image
	install_into "$IMAGE"
}

setup() {
	machine_needs
	hosts_setup
	host_start a
	mkdir "$BATS_TEST_TMPDIR/a"
	cp -a "$IMAGE" "$BATS_TEST_TMPDIR/a/image"
	machine_boot a "$BATS_TEST_TMPDIR/a"
	on_machine a heddle network create --subnet 10.81.0.0/24 front
}

teardown() {
	hosts_teardown
	machine_leave
}

main_pids() { on_machine a systemctl show -P MainPID heddle-names heddle-ports | xargs; }
are_gone() { [[ $(on_machine a systemctl is-active heddle-names heddle-ports | xargs) == 'inactive inactive' ]]; }
relay_has_no_chains() { [[ $(on_machine a nft list chains) != *'chain relay'* ]]; }
has_no_zones() { [[ -z $(on_machine a find /run/heddle/names -type f) ]]; }
has_relayed_connection() { [[ -n $(on_machine a ss -Htn state established 'sport = :8080') ]]; }
ask() { on_machine a "$PY_DIR/addresses.py" "$1" ::1 8080 20; }
resolves_in() { on_machine a "$PY_DIR/dns.py" ask /run/netns/ <<<"$1 $2 A: NOERROR $3"; }
use_name_server() { on_machine a sh -c 'echo "nameserver $0" >"/run/resolv.$0" && ln -sf "/run/resolv.$0" /etc/resolv.conf' "$1"; }

# attach NAME [OPTION…]: a new container that publishes the TCP port 8080
attach() {
	on_machine a ip netns add "$1"
	on_machine a heddle attach --network front -p 8080:80 "${@:2}" "$1"
}

# serve UNIT PORT [COMMAND…]: COMMAND enters a namespace
serve() {
	on_machine a systemd-run --quiet --unit="$1" "${@:3}" "$PY_DIR/addresses.py" serve "$2"
	wait_for_server udp "$2" on_machine a "${@:3}"
}

@test "idle helpers hold no published port, serve the next container of a changed host, and end with restore-host" {
	local pids
	# If heddle turned forwarding on, the watcher would restore its transit filter after the flush below.
	on_machine a sysctl -qw net.ipv4.ip_forward=1
	on_machine a systemd-run --quiet "$PY_DIR/dns.py" serve /run/asked 127.0.0.1=1 127.0.0.2=2
	wait_for_server udp 53 on_machine a
	use_name_server 127.0.0.1
	attach old -p 8080:80/udp
	pids=$(main_pids)
	resolves_in old www.example.com 192.0.2.1

	# The container dies without a DEL, and without closing its connection.
	on_machine a systemd-run --quiet nsenter --net=/run/netns/old socat -u TCP-LISTEN:80 /dev/null
	wait_for_server tcp 80 on_machine a nsenter --net=/run/netns/old
	on_machine a systemd-run --quiet socat -u 'TCP:[::1]:8080' /dev/null
	wait_for has_relayed_connection
	on_machine a ip -n old link delete eth0
	wait_for relay_has_no_chains
	wait_for has_no_zones
	wait_for not has_relayed_connection
	serve own 8080
	[[ $(ask tcp) == '::1 to ::1' && $(ask udp) == ::1 ]]
	on_machine a systemctl stop own

	on_machine a heddle detach old
	on_machine a heddle network rm front
	[[ $(on_machine a ip address show lo) != *169.254.53.53* ]]
	on_machine a systemctl start heddle-repair
	on_machine a nft flush ruleset
	capture on_machine a heddle doctor
	[[ $out == *'nothing found' ]]
	[[ $(on_machine a sh -ec 'heddle gc; heddle repair' 2>&1) == 'nothing to repair: '* && -z $(on_machine a nft list ruleset) ]]

	use_name_server 127.0.0.2
	on_machine a heddle network create --subnet 10.82.0.0/24 front
	attach new
	not relay_has_no_chains
	serve new 80 nsenter --net=/run/netns/new
	[[ $(ask tcp) == *' to 10.82.0.2' ]]
	resolves_in new new 10.82.0.2
	resolves_in new www.example.com 192.0.2.2
	on_machine a heddle check new

	# restore-host cannot see every container, so the helpers decide for themselves.
	on_machine a systemctl kill --signal=URG heddle-names heddle-ports
	fails_with 'still attached' on_machine a heddle restore-host
	[[ $(ask tcp) == *' to 10.82.0.2' ]]
	resolves_in new new 10.82.0.2
	[[ $(main_pids) == "$pids" ]]

	on_machine a heddle detach new
	on_machine a systemctl stop heddle-repair
	on_machine a heddle restore-host
	are_gone
	relay_has_no_chains
	assert_journal a "$WORKER_LINE" 'systemd: [^ ]+: (Sent|Sending) signal SIGURG ' 'systemd: heddle-repair.service: Killing process '
}

@test "idle helpers exit when their time is over, and restore no rule until then" {
	local unit
	for unit in heddle-names heddle-ports; do
		printf '[Service]\nEnvironment=HEDDLE_HELPER_LINGER_S=3\n' |
			on_machine a install -D -m 0644 /dev/stdin "/run/systemd/system/$unit.service.d/short.conf"
	done
	on_machine a systemctl daemon-reload
	attach web
	on_machine a heddle detach web
	wait_for relay_has_no_chains
	on_machine a nft flush ruleset
	wait_for are_gone
	[[ -z $(on_machine a nft list ruleset) ]]
	assert_journal a "$WORKER_LINE"
}

@test "idle helpers exit when their programs are replaced or removed" {
	local plugins action
	plugins=$(dirname "/$(find "$IMAGE" -type f -name heddle-names -printf %P)")
	for action in 'cp "$0" "$0.new" && mv "$0.new" "$0"' 'rm "$0"'; do
		attach web
		on_machine a heddle detach web
		on_machine a ip netns delete web
		wait_for relay_has_no_chains
		on_machine a systemctl is-active heddle-ports
		on_machine a sh -c "$action" "$plugins/heddle-names"
		on_machine a sh -c "$action" "$plugins/heddle-ports"
		wait_for are_gone
		relay_has_no_chains
	done
	assert_journal a "$WORKER_LINE"
}
