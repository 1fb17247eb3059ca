#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The netd process: configuration, user and access control, signals, systemd notification, a full disk, and SIGKILL.
#
# covers: netd/node/config-warnings.* netd/{daemon.*,main.c} netd/loop/* netd/node/{config,daemon-context,lmdb-store,metrics-server,privileges-and-notify}.*
# covers: lib/base/unix-socket.* conf-examples/netd.conf

# shellcheck disable=SC2016 # jq programs
# shellcheck disable=SC2154 # capture sets what a command said
load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

why() { netd_ask "$1" status | jq -r '.why // "ready"'; }
is_ready() { [[ $(why "$1") == ready ]]; }
is_not_ready() { ! is_ready "$1"; }

# process_says HOST FIELD: a field of its /proc/PID/status
process_says() { awk -v field="$2:" '$1 == field { print $2 }' "/proc/$(netd_pid "$1")/status"; }
netd_pid() { netd_ask "$1" status | jq .pid; }

# ask_as HOST OPTIONS…: request the status with the credentials given by these setpriv options
ask_as() {
	local host=$1
	shift
	on_host "$host" setpriv --reuid 65534 --regid 65534 "$@" \
		socat -t10 - UNIX-CONNECT:/run/heddle/netd.sock <<<'{"id":1,"method":"status"}'
}

# refused TEXT MESSAGE: netd refuses to start with this configuration
refused() {
	on_host a tee /run/netd.conf <<<"$1" >/dev/null
	for command in "" check init; do
		# shellcheck disable=SC2086 # no command is no word
		run netd_run a $command
		[[ $status -eq 1 && $output == "netd: /run/netd.conf:$2"* ]] || {
			echo "with \"$command\": status $status: $output"
			return 1
		}
	done
	on_host a test ! -e /var/lib/heddle
}

@test "an invalid key or value prevents startup, and the error names the line" {
	host_start a
	refused $'# one\n\ncolour = red' '3: there is no key "colour": see netd.conf(5)'
	refused $'vxlan-port = 70000' '1: vxlan-port: "70000": a port is a number from 1 to 65535'
	refused $'name = a\nlisten = 10.99.0.1:x' '2: listen: "10.99.0.1:x": "10.99.0.1:x" is not an address'
	refused $'name = a\nname = b' '2: name: given a second time'
	refused $'control-group = no-such-group' '1: control-group: "no-such-group": there is no such group'
}

@test "--help explains each command of its usage lines" {
	local help commands
	help=$("$NETD" --help)
	commands=$(sed -n 's/^  or: .*\] \([a-z]*\).*/\1/p' <<<"$help")
	[[ $commands == *join* && $commands == "$(sed -n 's/^  \([a-z]\+\)  .*/\1/p' <<<"$help")" ]] || fail "$help"
}

@test "the example configuration is valid" {
	host_start a
	run on_host a "$NETD" --config "$TOP_DIR/conf-examples/netd.conf" check
	[[ $status -eq 0 && $output == *"netd.conf is valid" ]]
}

@test "check warns that netd ignores nerdctl's bridge as a trusted interface" {
	host_start a
	echo 'trusted-interfaces = eth1 nerdctl0' >"$BATS_TEST_TMPDIR/trusting.conf"
	capture on_host a "$NETD" --config "$BATS_TEST_TMPDIR/trusting.conf" check
	[[ $status == 0 && $out == *'is valid' && $errout == 'netd: warning: trusted-interfaces: ignoring nerdctl0, because containers'* ]]
}

@test "check warns of a trusted interface in quotes or brackets, a pattern and an address, but not of an absent one" {
	local value
	host_start a
	for value in '"eth1"' "'eth1'" '[eth1, eth2]' wg+ 'eth?' 10.0.0.1 absent0; do
		echo "trusted-interfaces = $value" >"$BATS_TEST_TMPDIR/trusting.conf"
		capture on_host a "$NETD" --config "$BATS_TEST_TMPDIR/trusting.conf" check
		assert_ok
		if [[ $value == absent0 ]]; then [[ -z $errout ]]; else [[ $errout == *'is taken literally'* ]]; fi
	done
}

@test "the control socket is for root and its group" {
	host_start a
	netd_configure a "control-group = games"
	netd_start a
	[[ $(on_host a stat -c '%a %U %G' /run/heddle/netd.sock) == "660 root games" ]]
	run ask_as a --groups games
	[[ $output == *'"ready":false'* ]]
	run ask_as a --clear-groups
	[[ $status -ne 0 && $output == *"Permission denied"* ]]

	netd_stop a
	on_host a test ! -e /run/heddle/netd.sock
	netd_configure a "control-group ="
	netd_start a
	[[ $(on_host a stat -c '%a %G' /run/heddle/netd.sock) == "600 root" ]]
	run ask_as a --groups games
	[[ $status -ne 0 && $output == *"Permission denied"* ]]
}

@test "a member of the group makes a network of the cluster, and removes it" {
	host_start a
	netd_configure a "control-group = games"
	cluster_found a
	on_host a cp "${NETD%/*}/heddle" /run/heddle-command
	member() { on_host a setpriv --reuid 65534 --regid 65534 "$@"; }
	member --groups games /run/heddle-command network create --scope swarm --subnet 10.20.0.0/16 web
	run member --clear-groups /run/heddle-command network rm web
	[[ $status -ne 0 && $output == *"Permission denied"* ]]
	member --groups games /run/heddle-command network rm web
	[[ $(netd_ask a network.list | jq '.networks | length') == 0 ]]
	# This host's networks belong to root.
	on_host a /run/heddle-command network create own
	run member --groups games /run/heddle-command network rm own
	[[ $status -ne 0 && $output == *"Permission denied"* ]]
}

@test "netd runs as its own user with two capabilities" {
	host_start a
	on_host a install -d -o nobody /etc/cni/net.d
	netd_configure a "user = nobody"
	netd_start a
	[[ $(process_says a Uid) == 65534 && $(process_says a Gid) == 65534 ]]
	[[ $(process_says a CapPrm) == 0000000000003000 && $(process_says a CapEff) == 0000000000003000 ]]
	[[ $(on_host a stat -c '%a %U' /var/lib/heddle/netd) == "700 nobody" ]]

	netd_run a init
	wait_for is_ready a
	network_create a blau '{"subnets": [{"subnet": "10.77.0.0/24"}]}'
	network_everywhere blau a
	overlay_attach a blau c1
	in_container a c1 ping -c1 -W5 10.77.0.1
	[[ $(on_host a stat -c %U "$(conflist_path blau)") == nobody ]]
}

@test "files that root writes before startup belong to the owner of the data directory" {
	host_start a
	netd_configure a "user = nobody"
	on_host a install -d -o nobody /var/lib/heddle/netd
	netd_configure a
	netd_run a init
	[[ $(on_host a stat -c '%a %U' /var/lib/heddle/netd/store.mdb) == "600 nobody" ]]
	netd_configure a "user = nobody"
	netd_start a
	wait_for is_ready a

	# The same applies when root runs it by hand.
	netd_stop a
	netd_configure a
	netd_start a
	wait_for is_ready a
	[[ $(process_says a Uid) == 65534 ]]
}

@test "only one netd can use a data directory" {
	host_start a
	netd_start a
	run netd_run a
	[[ $status -eq 1 && $output == *"/var/lib/heddle/netd is in use: another netd runs with this data-dir" ]]
	netd_answers a
}

@test "SIGHUP reloads the reloadable keys, and none from an invalid file" {
	host_start a
	netd_start a
	netd_configure a "log-format = json" "vxlan-port = 8472"
	netd_signal a HUP
	wait_for log_has a 'a restart is needed for: vxlan-port'
	netd_log a | grep 'a restart is needed' | jq_true '.level == "warning" and .area == "daemon"'

	netd_configure a "log-format = xml"
	netd_signal a HUP
	wait_for log_has a 'log-format: \"xml\": expected one of text, json; keeping the previous configuration'
	netd_answers a
}

@test "netd notifies the service manager" {
	host_start a
	# Not through on_host, whose shell would receive the signal.
	nsenter --target "${HOST_PIDS[a]}" --mount --net -- \
		socat -u UNIX-RECV:/run/notify OPEN:/run/told,creat,append 3>&- &
	local listener=$!
	wait_for on_host a test -S /run/notify
	NOTIFY_SOCKET=/run/notify netd_start a
	wait_for on_host a grep -q READY=1 /run/told
	netd_signal a HUP
	wait_for on_host a grep -q RELOADING=1 /run/told
	netd_stop a
	wait_for on_host a grep -q STOPPING=1 /run/told
	kill "$listener"
}

@test "metrics are served only on the configured address, which may appear after netd has started" {
	host_start a
	netd_configure a "metrics = 127.0.0.1:9794"
	netd_start a
	run on_host a curl -sS http://127.0.0.1:9794/metrics
	[[ $status -eq 0 && $output == *"heddle_netd_store_commits_total "* ]]
	run on_host a curl -sS -o /dev/null -w '%{http_code}' http://127.0.0.1:9794/other
	[[ $output == 404 ]]
	run on_host a curl -sS http://10.99.0.1:9794/metrics
	[[ $status -ne 0 ]]

	netd_stop a
	netd_configure a "metrics = 10.98.0.7:9794"
	netd_start a
	on_host a ip address add 10.98.0.7/32 dev lo
	on_host a curl -sSf --noproxy '*' -o /dev/null http://10.98.0.7:9794/metrics
}

@test "a full disk rejects additions, everything else keeps working, and freed space is detected" {
	host_start a
	on_host a mount -o remount,size=1m /var/lib
	cluster_found a
	wait_for is_ready a
	network_create a blau '{"subnets": [{"subnet": "10.77.0.0/24"}]}'
	network_everywhere blau a
	overlay_attach a blau c1
	overlay_attach a blau c2

	on_host a sh -c 'dd if=/dev/zero of=/var/lib/filler bs=4k 2>/dev/null || :'
	local n
	for n in $(seq 3 200); do
		container_new a "c$n"
		run_overlay ADD a blau "c$n"
		((status == 0)) || break
	done
	[[ $status -ne 0 ]]
	jq_true '.code == 5 and (.msg | contains("is not writable (No space left on device)"))' <<<"$output"
	[[ $(why a) == "the disk is not writable"* ]]
	[[ $(netd_metric a heddle_netd_store_trouble) == 1 ]]
	run network_create a schwarz
	[[ $status -ne 0 && $output == *"is not writable"* ]]

	# Removals are still persisted, and netd can start.
	overlay_detach a blau c2
	netd_kill a
	netd_start a
	[[ $(netd_metric a heddle_netd_store_failures_total) == 0 ]]
	in_container a c1 ping -c1 -W5 10.77.0.1

	on_host a rm /var/lib/filler
	wait_for is_ready a
	run_overlay ADD a blau "c$n"
	[[ $status -eq 0 ]]
}

@test "a first start on a full disk leaves no damaged store" {
	local blocks
	host_start a
	for blocks in 0 1 2 3; do
		on_host a sh -ec 'rm -rf /var/lib/heddle; mount -o remount,size=64k /var/lib
			head -c $((65536 - $1 * 4096)) /dev/zero >/var/lib/filler' sh $blocks
		fails_with "store.mdb" netd_run a init
		on_host a mount -o remount,size=16m /var/lib
		netd_run a init
	done
}

@test "netd drops lines while its log is blocked, and then says how many" {
	local log=$BATS_TEST_TMPDIR/a.log pipe
	host_start a
	netd_run a init
	mkfifo "$log"
	exec {pipe}<>"$log"
	netd_start a
	wait_for is_ready a
	not dd if=/dev/zero of="$log" bs=1 count=2M oflag=nonblock
	network_create a blau '{"subnets": [{"subnet": "10.77.0.0/24"}]}'
	network_everywhere blau a
	overlay_attach a blau c1
	overlay_detach a blau c1

	dd if="$log" of=/dev/null iflag=nonblock || :
	network_create a schwarz
	timeout 60 grep -aqE '^<4>log: dropped [1-9][0-9]* lines, because the log was not read$' <&"$pipe"
}

@test "netd restarts with its identity after being killed at any time" {
	host_start a
	cluster_found a
	wait_for is_ready a
	local id round
	id=$(node_id a)
	for round in 1 2 3 4 5 6 7 8; do
		(
			n=0
			while network_create a "n$round-$((++n))"; do :; done
		) >/dev/null 2>&1 3>&- &
		wait_for has_conflist a "n$round-$round"
		netd_kill a
		wait $!
		netd_start a
		wait_for is_ready a
		[[ $(node_id a) == "$id" ]]
		netd_ask a network.list | jq_true --arg name "n$round-$round" 'tostring | contains($name)'
	done
}
