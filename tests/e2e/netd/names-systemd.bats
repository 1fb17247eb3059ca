#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle-names under a real systemd: it runs as its own service, whoever starts it
#
# covers: libexec/heddle-names.c libexec/names/{set-writer,sockets}.* lib/base/{helper-daemon,fd-passing}.* tests/lib/py/resolve.py libexec/heddle-log.c

# shellcheck disable=SC2016,SC2154 # for the inner shell; tests/lib sets variables
bats_require_minimum_version 1.5.0

load ../../lib/cluster
load ../../lib/systemd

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
}

teardown() {
	hosts_teardown
	machine_leave
}

property() { on_machine a systemctl show -P "$1" heddle-names; }
is_other() { [[ $(property MainPID) != "$1" && $(property ActiveState) == active ]]; }
is_gone() { [[ $(property ActiveState) == inactive ]]; }

# asks COUNT: a container resolves the other one COUNT times without a lost query
asks() {
	on_machine a nsenter --net=/run/netns/web -- "$PY_DIR/resolve.py" "$1" /run/resolv.test \
		db=10.81.0.3 web=10.81.0.2
}

@test "the DNS server has its own cgroup, and no query is lost when it dies, restarts or is replaced" {
	on_machine a ip netns add web
	on_machine a ip netns add db
	on_machine a heddle network create --dns --subnet 10.81.0.0/24 back
	# Stopping an engine's unit kills its whole cgroup.
	on_machine a systemd-run --quiet --wait --unit=engine heddle attach --network back web
	on_machine a heddle attach --network back db
	[[ $(property ActiveState) == active && $(property NFileDescriptorStore) -ge 8 ]]
	[[ $(on_machine a cat "/proc/$(property MainPID)/cgroup") == *system.slice/heddle-names.service ]]

	printf 'nameserver 169.254.53.53\noptions timeout:30 attempts:1\n' | on_machine a tee /run/resolv.test >/dev/null
	asks 3000 &
	local asker=$! old program
	for _ in 1 2 3; do
		old=$(property MainPID)
		on_machine a kill -KILL "$old"
		wait_for is_other "$old"
		old=$(property MainPID)
		on_machine a kill "$old"
		wait_for is_other "$old"
		on_machine a systemctl restart heddle-names
	done
	old=$(property MainPID)
	program=$(on_machine a readlink "/proc/$old/exe")
	on_machine a sh -c 'cp "$0" "$0.new" && mv "$0.new" "$0"' "$program"
	wait_for is_other "$old"
	# systemd keeps the locks of a deleted file, too.
	for _ in 1 2 3; do
		old=$(property MainPID)
		on_machine a rm /run/cni/heddle.lock
		wait_for is_other "$old"
	done
	wait "$asker"
	on_machine a ip netns add late
	[[ $(on_machine a heddle attach --network back late 2>&1) != *"cannot register container"* ]]
	[[ $(property MainPID) == "$(on_machine a pgrep -x heddle-names)" ]]

	# The replacement of a server that does not answer is a service again.
	old=$(property MainPID)
	on_machine a kill -STOP "$old"
	[[ $(on_machine a heddle repair) == 'repaired '*'did not answer its queries' ]]
	is_other "$old"
	asks 1

	on_machine a heddle detach web
	on_machine a heddle detach db
	on_machine a heddle detach late
	on_machine a heddle restore-host
	is_gone
}

# web_resolves NAME ANSWER [OPTION]: waits for that answer in the namespace web
web_resolves() { on_machine a "$PY_DIR/dns.py" ask /run/netns/ <<<"web $1 A soon ${3:-}: $2"; }

# attach_from_unit NAME: start the unit NAME, which attaches the namespace NAME and stays active; does not wait
attach_from_unit() {
	on_machine a ip netns add "$1"
	on_machine a systemd-run --quiet --no-block --unit="$1" --service-type=oneshot --remain-after-exit --property=StandardOutput=null \
		heddle attach --network back "$1"
}
unit_is() { [[ $(on_machine a systemctl show -P ActiveState "$1") == "$2" ]]; }
has_job() { [[ -n $(on_machine a systemctl show -P Job "$1") ]]; }
# waits_or_has_attached UNIT
waits_or_has_attached() { on_machine a pgrep -fx 'systemctl start heddle-names' >/dev/null || unit_is "$1" active; }

@test "a DNS server that two units request at once belongs to neither, and outlives both" {
	on_machine a heddle network create --subnet 10.81.0.0/24 back
	# While this unit starts, the server's waits in systemd's queue, as it does on a busy host.
	on_machine a systemd-run --quiet --no-block --unit=gate --service-type=oneshot --property=Before=heddle-names.service sleep infinity
	attach_from_unit first
	wait_for has_job heddle-names
	attach_from_unit second
	wait_for waits_or_has_attached second
	on_machine a systemctl stop gate
	wait_for unit_is first active
	wait_for unit_is second active

	on_machine a ip netns add web
	on_machine a heddle attach --network back --ip 10.81.0.9 web
	on_machine a systemctl stop first second
	web_resolves web 'NOERROR 10.81.0.9'
	assert_journal a
}

@test "the DNS server starts without its unit if that is masked" {
	on_machine a systemctl mask --quiet heddle-names.service
	on_machine a heddle network create --subnet 10.81.0.0/24 back
	on_machine a ip netns add web
	on_machine a heddle attach --network back web
	web_resolves web 'NOERROR 10.81.0.2'
}

as_alice() { on_machine a setpriv --reuid alice --regid alice --clear-groups env XDG_RUNTIME_DIR=/run/alice "$@"; }
main_pid() { on_machine a systemctl show -P MainPID "$1"; }

# start_rootless_host: alice's user manager, and namespaces like rootless Podman's with the container web.  Sets ROOTLESS to a
# command that enters them.  There, "call-plugin ADD" attaches web.
start_rootless_host() {
	local plugins
	plugins=$(dirname "/$(find "$IMAGE" -type f -name heddle-names -printf %P)")
	on_machine a useradd alice
	on_machine a systemd-run --quiet --unit=manager --uid=alice --service-type=notify --property={Delegate=yes,RuntimeDirectory=alice} \
		--setenv=XDG_RUNTIME_DIR=/run/alice "$SYSTEMD" --user --unit=basic.target
	on_machine a mkdir -p /run/{cni,heddle,netns}
	# alice may not be able to read the source tree.
	on_machine a install -m 0644 "$PY_DIR"/{dns,netns}.py /run
	on_machine a systemd-run --quiet --unit=namespaces --uid=alice unshare --map-root-user --net --mount sh -ec '
		for dir in /run/cni /run/heddle /run/netns /var/lib; do mount -t tmpfs tmpfs "$$dir"; done
		ip link set lo up; ip netns add web; exec sleep infinity'
	wait_for on_machine a pgrep -u alice -x sleep >/dev/null
	ROOTLESS=(nsenter --target "$(main_pid namespaces)" --user --net --mount --preserve-credentials env _CONTAINERS_ROOTLESS_UID=1000)
	on_machine a tee /run/mine.json >/dev/null <<<'{ "cniVersion": "1.0.0", "name": "mine", "type": "bridge", "isDefaultGateway": true,
		"ipam": { "type": "host-local", "subnet": "10.82.0.0/24" }, "dnsname": {}, "portmap": {},
		"runtimeConfig": { "portMappings": [{ "hostPort": 8080, "containerPort": 80, "protocol": "tcp" }] } }'
	on_machine a install -m 0755 /dev/stdin /usr/local/bin/call-plugin <<-END
		#!/bin/sh
		export CNI_CONTAINERID=web CNI_NETNS=/run/netns/web CNI_IFNAME=eth0 CNI_ARGS='IgnoreUnknown=1;K8S_POD_NAME=web'
		CNI_COMMAND=\$1 CNI_PATH=$plugins exec $plugins/bridge </run/mine.json
	END
}

rootless_web_resolves() { as_alice "${ROOTLESS[@]}" python3 /run/dns.py ask /run/netns/ <<<'web web A soon: NOERROR 10.82.0.'"$1"; }
rootless_scopes() { as_alice systemctl --user list-units --all --plain --no-legend 'heddle-*' | cut -d - -f 2 | xargs; }
has_no_rootless_helper() { not on_machine a pgrep -u alice '^(heddle|names|ports)-' && [[ -z $(rootless_scopes) ]]; }

@test "a user's helpers outlive the unit that started them, and start without a scope if the user's manager hangs or is missing" {
	start_rootless_host
	# The helpers inherit NOTIFY_SOCKET, as from a Quadlet's unit, and still must not linger.
	as_alice systemd-run --user --unit=first --service-type=oneshot --remain-after-exit --property=NotifyAccess=all \
		"${ROOTLESS[@]}" /usr/local/bin/call-plugin ADD
	as_alice systemctl --user stop first
	[[ $(rootless_scopes) == 'names ports' ]]
	rootless_web_resolves 2
	on_machine a pgrep -u alice -x heddle-ports
	as_alice "${ROOTLESS[@]}" /usr/local/bin/call-plugin DEL
	wait_for has_no_rootless_helper

	on_machine a kill -STOP "$(main_pid manager)"
	as_alice "${ROOTLESS[@]}" /usr/local/bin/call-plugin ADD
	on_machine a kill -CONT "$(main_pid manager)"
	rootless_web_resolves 3
	as_alice "${ROOTLESS[@]}" /usr/local/bin/call-plugin DEL
	wait_for has_no_rootless_helper

	on_machine a systemctl stop manager
	as_alice "${ROOTLESS[@]}" /usr/local/bin/call-plugin ADD
	rootless_web_resolves 4
	on_machine a journalctl --sync
	[[ $(on_machine a journalctl --quiet --output cat | grep -c '^cannot start heddle-names in a systemd scope') == 2 ]]
}

@test "a user's helpers stop after that user's services" {
	start_rootless_host
	on_machine a install -d -o alice /run/results
	on_machine a install -m 0755 /dev/stdin /usr/local/bin/last-query <<-END
		#!/bin/sh -e
		systemctl --user list-units --state active --plain --no-legend 'heddle-*' | cut -d - -f 2 | xargs >/run/results/helpers
		echo 'web web A: NOERROR 10.82.0.2' | ${ROOTLESS[*]} python3 /run/dns.py ask /run/netns/
		touch /run/results/resolved
	END
	as_alice systemd-run --user --unit=app --service-type=oneshot --remain-after-exit --property=ExecStop=/usr/local/bin/last-query \
		"${ROOTLESS[@]}" /usr/local/bin/call-plugin ADD
	rootless_web_resolves 2
	as_alice systemctl --user --no-block exit
	wait_for unit_is manager inactive
	[[ $(on_machine a cat /run/results/helpers) == 'names ports' ]]
	on_machine a test -e /run/results/resolved
}

is_allowed() { on_machine a nft list sets inet | grep -qw "$1"; }
has_one_writer() { [[ $(on_machine a pgrep -xc names-sets) == 1 ]]; }

@test "the service gets a set writer when a list first has a name, and keeps one across restarts" {
	on_machine a sh -c 'rm -f /etc/resolv.conf; echo nameserver 127.0.0.1 >/etc/resolv.conf'
	on_machine a systemd-run --quiet "$PY_DIR/dns.py" serve /run/asked 127.0.0.1=1
	on_machine a ip netns add web
	on_machine a heddle network create --subnet 10.81.0.0/24 back
	on_machine a heddle attach --network back web
	web_resolves www.example.com 'NOERROR 192.0.2.1'

	on_machine a heddle network update --allow-egress '*.b.example' back
	web_resolves ip-203-0-113-1.b.example 'NOERROR 203.0.113.1'
	is_allowed 203.0.113.1
	web_resolves secret.example.com NXDOMAIN
	[[ $(on_machine a heddle network inspect back) == *secret.example.com* ]]

	on_machine a systemctl restart heddle-names
	web_resolves ip-203-0-113-2.b.example 'NOERROR 203.0.113.2' tcp
	is_allowed 203.0.113.2
	on_machine a kill -KILL "$(property MainPID)"
	web_resolves ip-203-0-113-3.b.example 'NOERROR 203.0.113.3'
	is_allowed 203.0.113.3
	wait_for has_one_writer
	on_machine a kill -KILL "$(on_machine a pgrep -x names-sets)"
	web_resolves ip-203-0-113-4.b.example 'NOERROR 203.0.113.4'
	is_allowed 203.0.113.4
	run ! on_machine a grep secret /run/asked
}

logger_pid() { on_machine a systemctl show -P MainPID heddle-log; }
logger_runs_new_file() { [[ $(on_machine a readlink "/proc/$(logger_pid)/exe") == "$1" ]]; }
# is_logged PORT: a connection to the gateway gets a line.  One is lost while the logger restarts.
is_logged() {
	not on_machine a ip netns exec web socat -u "TCP:10.81.0.1:$1,connect-timeout=20" - &&
		[[ $(on_machine a heddle network log back) == *"refused web to 10.81.0.1:$1/tcp"* ]]
}

@test "the logger of a network with a list is a service that survives a kill and an upgrade, and ends with the list" {
	local program
	on_machine a ip netns add web
	on_machine a heddle network create --subnet 10.81.0.0/24 --allow-egress none back
	on_machine a heddle attach --network back web
	is_logged 80
	program=$(on_machine a readlink "/proc/$(logger_pid)/exe")
	on_machine a sh -c 'cp "$0" "$0.new" && mv "$0.new" "$0"' "$program"
	wait_for logger_runs_new_file "$program"
	wait_for is_logged 81
	[[ $(on_machine a heddle network log back) != *missing* ]]
	on_machine a kill -KILL "$(logger_pid)"
	wait_for eval '[[ $(on_machine a heddle network log back) == *"missing 1 gap"* ]]'
	on_machine a heddle check web
	on_machine a heddle network update --allow-egress all back
	wait_for eval '[[ $(logger_pid) == 0 ]]'
}
