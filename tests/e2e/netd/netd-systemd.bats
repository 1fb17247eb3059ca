#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The unit from `make install` under a real systemd: readiness, user, sandbox, and the effects of a stop, a restart and a crash.
#
# covers: init/heddle-{netd.*,repair.service} init/heddle.sysusers debian/heddle-netd.postinst netd/main.c
# covers: netd/node/privileges-and-notify.* netd/loop/unix-listener.* lib/base/socket-activation.* lib/docker/driver-call-counters.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # awk; bats runs each test in a subshell; tests/lib sets variables
load ../../lib/cluster
load ../../lib/systemd

# LeakSanitizer uses ptrace on its own process, which the sandbox forbids.
is_sanitized() { ldd "$NETD" | grep -q libasan; }

setup_file() {
	export IMAGE=$BATS_FILE_TMPDIR/image
	is_sanitized || install_into "$IMAGE"
}

setup() {
	! is_sanitized || skip "netd is built with sanitizers, which do not run in its sandbox"
	machine_needs
	hosts_setup
	host_start a
	mkdir "$BATS_TEST_TMPDIR/a"
	cp -a "$IMAGE" "$BATS_TEST_TMPDIR/a/image"
	machine_boot a "$BATS_TEST_TMPDIR/a"
}

teardown() {
	hosts_teardown
	machine_leave
}

unit() { on_machine a systemctl --no-pager "$1" heddle-netd; }
property() { on_machine a systemctl show -P "$1" heddle-netd; }
journal() { on_machine a journalctl --no-pager --quiet --output cat --unit heddle-netd; }
journal_has() { journal | grep -qF -- "$1"; }

# driver_answers SOCKET: send dockerd's first request
driver_answers() {
	[[ $(on_host a curl -sS --max-time 60 --unix-socket "$1" -X POST http://heddle/Plugin.Activate |
		jq -c .Implements) == '["NetworkDriver","IpamDriver"]' ]]
}

# as_netd COMMAND…: run COMMAND in netd's namespaces and as its user
as_netd() {
	on_machine a nsenter --target "$(property MainPID)" --mount -- \
		setpriv --reuid heddle-netd --regid heddle-netd --init-groups "$@"
}

# of_process FIELD: of netd's /proc/PID/status
of_process() {
	on_machine a awk -v field="$1:" '$1 == field { print $2 }' "/proc/$(property MainPID)/status"
}

@test "netd's user owns /run/heddle and the names files, but not the Docker driver's socket" {
	on_machine a systemctl start heddle-docker.socket
	on_machine a mkdir -p /run/heddle/names/1
	unit start
	[[ $(on_machine a stat -c %U /run/heddle /run/heddle/names/1 /run/heddle/docker.sock | xargs) == "heddle-netd heddle-netd root" ]]
	as_netd test ! -w /run/heddle/docker.sock
	# A wrong owner is corrected.
	on_machine a chown heddle-netd /run/heddle/docker.sock
	unit restart
	as_netd test ! -w /run/heddle/docker.sock
}

@test "the unit is ready once netd responds, and its status suggests the first command" {
	unit start
	# Type=notify: systemctl has returned, so netd has reported readiness.
	[[ $(property Type) == notify && $(property ActiveState) == active ]]
	on_machine a heddle netd status | jq_true '.why | contains("create one with heddle cluster init, or join one with heddle cluster join")'
	wait_for journal_has "in no cluster: create one with heddle cluster init, or join one with heddle cluster join"
	run on_machine a heddle network create --scope swarm web
	[[ $status -ne 0 && $output == *"heddle cluster init"* ]]

	on_machine a netd init
	wait_for netd_is_up a
	on_machine a heddle network create --scope swarm web
}

@test "the unit runs as its own user with two capabilities, in a sandbox" {
	unit start
	[[ $(of_process Uid) == "$(on_machine a id -u heddle-netd)" ]]
	local set
	for set in CapPrm CapEff CapBnd; do
		[[ $(of_process $set) == 0000000000003000 ]]
	done
	[[ $(of_process NoNewPrivs) == 1 && $(of_process Seccomp) == 2 ]]
	on_machine a systemd-analyze --no-pager security --threshold=30 heddle-netd >/dev/null
	on_machine a systemd-analyze --no-pager security --threshold=50 heddle-users >/dev/null

	# It can write only where it needs to.
	local dir
	as_netd sh -c ': 9<>/run/cni/heddle.lock'
	for dir in /var/lib/heddle/netd /run/heddle /etc/cni/net.d /run/docker/plugins; do
		as_netd sh -c "touch $dir/probe && rm $dir/probe"
	done
	for dir in /etc /etc/cni /etc/heddle /usr /var/lib /run /sys/fs/cgroup; do
		run as_netd touch "$dir/probe"
		[[ $status -ne 0 ]] || { echo "$dir" >&2; return 1; }
	done
	[[ $(on_machine a stat -c '%a %U %G' /run/heddle/netd.sock) == "660 heddle-netd heddle" ]]
	on_machine a setpriv --reuid nobody --regid nogroup --groups heddle heddle node ls 2>&1 | grep "heddle cluster init"
	run on_machine a setpriv --reuid nobody --regid nogroup --clear-groups heddle node ls
	[[ $status -ne 0 && $output == *"Permission denied; only root and"* ]]
}

@test "an invalid configuration fails start and reload, and the error names the line" {
	on_machine a mkdir -p /etc/heddle
	on_machine a sh -c 'echo "vxlan-port = 70000" >/etc/heddle/netd.conf'
	run unit start
	[[ $status -ne 0 ]]
	wait_for journal_has '/etc/heddle/netd.conf:1: vxlan-port: "70000": a port is a number from 1 to 65535'

	on_machine a sh -c 'echo "log-level = debug" >/etc/heddle/netd.conf'
	on_machine a systemctl reset-failed heddle-netd
	unit start
	on_machine a sh -c 'echo "log-level = loud" >/etc/heddle/netd.conf'
	run unit reload
	[[ $status -ne 0 && $(property ActiveState) == active ]]
	wait_for journal_has 'log-level: "loud"'
	on_machine a sh -c 'echo "log-level = info" >/etc/heddle/netd.conf'
	unit reload
	wait_for journal_has "the configuration was reloaded"
}

# run_advice TEXT: run the systemctl command that TEXT has
run_advice() { on_machine a sh -c "$(grep -o 'systemctl [a-z]* heddle-netd' <<<"$1" || echo false)"; }
config_fix() { on_machine a heddle doctor --json | jq -r '.[] | select(.finding | test("^netd (runs with other|cannot load)")) | .fix'; }
write_config() { printf '%s\n' "$@" | on_machine a install -D -m 0644 /dev/stdin /etc/heddle/netd.conf; }
config_is_applied() { netd_ask a config.changes | jq_true '.changes == [] and (has("error") | not)' >/dev/null; }

@test "the suggested commands apply an edit of netd.conf" {
	unit start
	on_host a ip address add 10.99.0.77/24 dev eth0
	capture on_machine a heddle cluster init --advertise-addr 10.99.0.77
	write_config 'advertise = 10.99.0.77'
	run_advice "$errout"
	on_machine a heddle cluster init
	[[ $(netd_ask a status | jq -r .cluster.address) == 10.99.0.77:* ]]

	write_config 'advertise = 10.99.0.77' 'encrypt = all'
	on_machine a heddle network create --driver overlay vault
	[[ $(network_inspect a vault | jq -r .options.encrypted) == true ]]
	on_machine a sh -c "$(config_fix)"
	wait_for config_is_applied

	local pid fix
	pid=$(property MainPID)
	write_config 'advertise = 10.99.0.77' 'log-level = debug'
	on_machine a sh -c "$(config_fix)"
	wait_for config_is_applied
	[[ $(property MainPID) == "$pid" ]]

	write_config 'always-in = web'
	on_machine a sh -c "$(config_fix)"
	config_is_applied

	on_machine a chmod 0600 /etc/heddle/netd.conf
	fix=$(config_fix)
	[[ $fix == 'Correct the file or its permissions'* ]]
	write_config 'always-in = shop'
	run_advice "$fix"
	[[ -z $(config_fix) ]]
}

# two_hosts [MORE]: a runs the unit, b does not; one network with a container on each
two_hosts() {
	on_machine a netd init
	unit start
	wait_for netd_is_up a
	host_start b
	netd_start b
	netd_run b join "$(on_machine a heddle token create)" 10.99.0.1
	network_create b warp "${1:-}"
	network_everywhere warp a b
	on_machine a sh -c 'mkdir -p /run/netns && ip netns add c1 && heddle attach --network warp c1'
	overlay_attach b warp c1
	will_reach b c1 "$(container_address a c1 4)"
}

bridge_index() { on_host a ip -j link show type bridge | jq '.[].ifindex'; }

restarted() { [[ $(property NRestarts) == "$1" && $(property ActiveState) == active ]] && netd_answers a; }

has_crashed() { [[ -n $(machine_print_netd_crashes a) ]]; }

@test "the tests' teardown sees a crash that systemd has hidden by a restart" {
	unit start
	not has_crashed
	on_machine a kill -SEGV "$(property MainPID)"
	wait_for has_crashed
	# Otherwise this test's own teardown would fail.
	on_machine a journalctl --rotate --vacuum-size=1
}

@test "a stop keeps the data plane, a start adopts it, and a crash triggers a restart" {
	two_hosts
	local web bridge
	web=$(container_address a c1 4)
	bridge=$(bridge_index)
	unit stop
	[[ $(property Result) == success ]]
	container_reaches b c1 "$web"
	unit start
	container_reaches b c1 "$web"

	on_machine a kill -KILL "$(property MainPID)"
	wait_for restarted 1
	container_reaches b c1 "$web"
	unit restart
	wait_for netd_is_up a
	container_reaches b c1 "$web"
	[[ $(bridge_index) == "$bridge" ]]
	on_host a curl -sS --unix-socket /run/heddle/metrics.sock http://netd/metrics |
		awk '/^heddle_netd_plane_(repaired_total|failures_total)/ && $2 != 0 { print; bad = 1 } END { exit bad }'
	on_machine a heddle detach c1
}

wireguard_pid() { on_machine a pgrep -x wireguard-go; }

@test "wireguard-go survives a stop, a crash and a restart of netd" {
	! on_host a ip link add type wireguard 2>/dev/null || skip "this kernel has WireGuard"
	two_hosts '{"options": {"encrypted": ""}}'
	local web pid
	web=$(container_address a c1 4)
	pid=$(wireguard_pid)
	unit stop
	container_reaches b c1 "$web"
	unit start
	on_machine a kill -KILL "$(property MainPID)"
	wait_for restarted 1
	unit restart
	wait_for netd_is_up a
	container_reaches b c1 "$web"
	[[ $(wireguard_pid) == "$pid" ]]
	on_machine a heddle detach c1
}

status_of() { on_machine a systemctl show -P ActiveState "$1"; }
is_restarting() { [[ $(property SubState) == start-pre ]]; }
netd_is_called() { (($(on_host a ss -Hxl | awk '/heddle.netd.sock/ { print $3 }') > 0)); }

@test "a request during a restart waits for its response, and engines are ordered around the unit" {
	unit start
	[[ $(status_of heddle-netd.socket) == active ]]
	local engine socket
	socket=$(on_machine a systemctl show -P InvocationID heddle-netd.socket)
	for engine in docker podman-restart containerd crio; do
		[[ " $(property Before) " == *" $engine.service "* ]]
	done
	on_machine a sh -c 'mkdir -p /run/systemd/system/heddle-netd.service.d
		printf "[Service]\nExecStartPre=sh -c \"until test -e /run/go; do sleep 0.1; done\"\n" >/run/systemd/system/heddle-netd.service.d/slow.conf'
	on_machine a systemctl daemon-reload
	on_machine a systemctl restart --no-block heddle-netd
	wait_for is_restarting
	netd_answers a 3>&- &
	wait_for netd_is_called
	on_machine a touch /run/go
	wait $!
	netd_ask a status | jq_true .pid
	[[ $(on_machine a systemctl show -P InvocationID heddle-netd.socket) == "${socket:?}" ]]
	[[ $(on_machine a stat -c '%a %U %G' /run/heddle/netd.sock) == "660 heddle-netd heddle" ]]

	# A stop is final: no request reactivates netd, and it can be run by hand.
	unit stop
	run on_machine a heddle netd status
	[[ $status -ne 0 && $output == *"does not answer"* ]]
	[[ $(property ActiveState) == inactive ]]
	on_machine a sh -c 'netd >/dev/null 2>&1 & echo $! >/run/by-hand' 3>&-
	wait_for netd_answers a
	on_machine a sh -c 'kill $(cat /run/by-hand)'
}

@test "a request during a stop does not start netd again" {
	on_machine a sh -c 'mkdir -p /run/systemd/system/heddle-netd.service.d
		printf "[Service]\nExecStopPost=sh -c \"until test -e /run/go; do sleep 0.1; done\"\n" >/run/systemd/system/heddle-netd.service.d/slow.conf'
	on_machine a systemctl daemon-reload
	unit start
	on_machine a systemctl stop --no-block heddle-netd
	is_in_state() { [[ $(property SubState) == "$1" ]]; }
	wait_for is_in_state stop-post
	netd_answers a 3>&- &
	wait_for netd_is_called
	on_machine a touch /run/go
	if wait $!; then return 1; fi
	wait_for is_in_state dead
	wait_for on_machine a test ! -e /run/heddle/netd.sock
}

@test "the unit works if dockerd has already created its root-only directory in /run" {
	on_machine a sh -c 'rm -rf /run/docker && mkdir -m 0700 /run/docker'
	on_machine a systemctl start heddle-docker.socket
	driver_answers /run/docker/plugins/heddle.sock
	unit start
	driver_answers /run/docker/plugins/heddle.sock
	[[ $(on_machine a stat -c %a /run/docker) == 700 ]]
}

@test "netd starts the Docker driver, and docker-socket renames its socket" {
	on_machine a sh -c 'mkdir -p /etc/heddle && echo "docker-socket = /run/docker/plugins/weave.sock" >/etc/heddle/netd.conf'
	unit start
	driver_answers /run/docker/plugins/heddle.sock
	driver_answers /run/docker/plugins/weave.sock
	# dockerd needs its driver until it has stopped its containers.
	[[ $(on_machine a systemctl show --value -p Before heddle-docker.service) == *docker.service* ]]
	[[ $(status_of heddle-docker-sync) == active || (! -e /usr/sbin/dockerd && ! -e /usr/bin/dockerd) ]]
}

@test "netd counts the driver's calls" {
	unit start
	driver_answers /run/docker/plugins/heddle.sock
	on_host a curl -s --unix-socket /run/heddle/metrics.sock http://netd/metrics | grep -x 'heddle_netd_docker_calls_total 1'
}

@test "sandboxed netd serves metrics and handles another tool's FORWARD chain" {
	two_hosts
	[[ $(netd_metric a heddle_netd_up) == 1 ]]
	on_host a iptables -P FORWARD DROP
	passes() { on_host a iptables -S FORWARD | grep -q -- "--mark 0x2000000/0x2000000 -j ACCEPT"; }
	wait_for passes
}

# fix_of PATTERN COMMAND…: print the fix suggested by that doctor command, if it matches PATTERN
fix_of() { "${@:2}" doctor --json | jq_true -r --arg like "$1" '[.[].fix | select(test($like))] | first // empty'; }
has_no_fix() { ! fix_of "$@" >/dev/null; }

@test "doctor's commands start a netd that is stopped: on its host, and on another one" {
	local ip fix start='systemctl start heddle-netd$'
	two_hosts
	host_start c
	netd_start c
	netd_run c join "$(on_machine a heddle token create)" 10.99.0.1
	ip=$(container_address a c1 4)
	unit stop
	fix=$(fix_of "^$start" on_machine a heddle)
	container_reaches b c1 "$ip"
	on_machine a sh -ec "$fix"
	wait_for has_no_fix "$start" on_machine a heddle
	container_reaches b c1 "$ip"

	unit stop
	wait_for fix_of "^ssh 10.99.0.1 $start" heddle b
	fix=$(fix_of "^ssh" heddle b)
	ssh() { [[ $1 == 10.99.0.1 ]] && on_machine a "${@:2}"; }
	eval "$fix"
	wait_for has_no_fix "$start" heddle b
	container_reaches b c1 "$ip"
}

has_caller() { [[ $(netd_metric a heddle_netd_control_clients) -ge 1 ]]; }
knows_web() { on_machine a test -e /etc/cni/net.d/zz-heddle-web.conflist; }

@test "netd joins while stopped, starts at the next boot, and can be restarted during an ADD" {
	host_start b
	cluster_found b
	unit start
	unit stop
	on_machine a netd join "$(token_create b)" 10.99.0.2
	unit enable
	[[ $(on_machine a systemctl is-enabled heddle-netd) == enabled ]]
	unit start
	wait_for all_see_all_named

	# b has all addresses and does not answer, so the ADD waits while netd restarts.
	network_create b web '{"subnets": [{"subnet": "10.77.0.0/24"}]}'
	wait_for knows_web
	on_machine a ip netns add c1
	netd_signal b STOP
	on_machine a heddle attach --network web c1 >"$BATS_TEST_TMPDIR/add" 2>&1 3>&- &
	wait_for has_caller
	unit restart
	netd_signal b CONT
	wait $! || { cat "$BATS_TEST_TMPDIR/add"; return 1; }
	on_machine a heddle detach c1
}

all_see_all_named() { [[ $(netd_ask b node.list | jq '[.nodes[] | select(.state == "alive")] | length') == 2 ]]; }

# says_hello ADDRESS:PORT: an external host gets hello from it
says_hello() { [[ $(on_host b socat -T 5 - "TCP:$1,connect-timeout=2" </dev/null 2>/dev/null) == hello ]]; }
serve() { on_machine a ip netns exec "$1" timeout 1800 socat TCP-LISTEN:80,fork,reuseaddr SYSTEM:'echo hello' >/dev/null 2>&1 3>&- 4>&- & }

@test "published ports, also of cluster networks, are restored after a flush and after the bridge is deleted" {
	local name loss bridges_gone='ip -o link show type bridge | cut -d: -f2 | xargs -n 1 ip link delete'
	host_start b
	unit start
	on_machine a netd init
	wait_for netd_is_up a
	on_machine a heddle network create --scope swarm --driver overlay web
	on_machine a heddle network create lan
	for name in web lan; do
		on_machine a ip netns add "$name"
		serve "$name"
	done
	on_machine a heddle attach --network web -p 8080:80 web
	on_machine a heddle attach --network lan -p 8081:80 lan
	for loss in "nft flush ruleset" "$bridges_gone" "nft flush ruleset"; do
		wait_for says_hello 10.99.0.1:8080
		wait_for says_hello 10.99.0.1:8081
		on_machine a sh -c "$loss"
	done
	wait_for says_hello 10.99.0.1:8080
	wait_for says_hello 10.99.0.1:8081
	web_is_repaired() { on_machine a journalctl --no-pager --quiet --output cat --unit heddle-repair | grep "repaired web eth0 of web: "; }
	wait_for web_is_repaired
}

@test "a flush is repaired after netd has been stopped" {
	local fix
	host_start b
	unit start
	on_machine a heddle network create --subnet 10.50.0.0/24 lan
	on_machine a ip netns add lan
	serve lan
	on_machine a heddle attach --network lan --ip 10.50.0.9 -p 8081:80 lan
	on_host b ip route add 10.50.0.0/24 via 10.99.0.1
	wait_for says_hello 10.99.0.1:8081
	unit stop
	on_machine a nft flush ruleset
	wait_for says_hello 10.99.0.1:8081
	wait_for not says_hello 10.50.0.9:80

	# The control: without the watcher, a flush cuts the published port off.  doctor's fix restores it.
	# Doctor reads WantedBy, which lists only the targets that systemd has loaded, and this machine has booted to basic.target.
	on_machine a systemctl mask --runtime getty.target systemd-logind.service
	on_machine a systemctl start multi-user.target
	on_machine a systemctl enable heddle-repair
	on_machine a systemctl stop heddle-repair
	on_machine a nft flush ruleset
	wait_for not says_hello 10.99.0.1:8081
	fix=$(on_machine a heddle doctor --json | jq -er '.[] | select(.check == "units") | .fix')
	on_machine a sh -ec "$fix"
	wait_for says_hello 10.99.0.1:8081
	wait_for not says_hello 10.50.0.9:80
}

@test "sandboxed netd detects a DEL that it missed" {
	unit start
	on_machine a netd init
	wait_for netd_is_up a
	on_machine a heddle network create --scope swarm web
	on_machine a ip netns add one
	on_machine a heddle attach --network web one
	unit stop
	on_machine a heddle detach one
	unit start
	wait_for on_machine a heddle network rm web
}

@test "remote containers resolve although root wrote the names file first" {
	on_machine a sh -c ': >/etc/resolv.conf'
	on_machine a heddle network create --dns lan
	on_machine a ip netns add local
	on_machine a heddle attach --network lan local
	unit start
	on_machine a netd init
	wait_for netd_is_up a
	on_machine a heddle network create --dns --driver overlay web
	host_start b
	on_host b sh -c ': >/run/none && mount --bind /run/none /etc/resolv.conf'
	netd_start b
	netd_run b join "$(token_create a)" 10.99.0.1
	network_everywhere web b
	on_machine a ip netns add app
	on_machine a heddle attach --network web app
	container_new b db
	on_host b "${NETD%/*}/heddle" --cni-plugin-path "$PLUGINS" attach --network web db
	on_machine a "$PY_DIR/dns.py" ask /run/netns/ <<<"app db A soon: NOERROR $(container_address b db 4)"
	journal | grep -i 'names' && return 1
	return 0
}
