#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# deb - heddle's Debian packages on a clean Debian with a real systemd
#
#	make test-deb			build them first, and use Debian 13
#	make test-deb SUITE=bookworm	Debian 12
#	BEFORE=DIRECTORY make test-deb	upgrade from the packages there
#	STARTED_BY=DIRECTORY		with BEFORE: the packages of a release before 3.1.0 start the first container
#
# Without BEFORE the upgrade is from the same packages with a lower version.

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # bats runs each test in a subshell; lib/cluster.bash sets what it says
bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/systemd
load ../../lib/upgrade
load ../../lib/debian

PACKAGES=(heddle heddle-netd heddle-podman)

setup_file() {
	[[ -n ${DEBS:-} ]] || { echo "it needs packages: make test-deb" >&2; return 1; }
	export BEFORE
	SUITE=${SUITE:-trixie} debian_select
	[[ -n ${BEFORE:-} ]] || older_packages "$BATS_FILE_TMPDIR/before"
}

# older_packages DIRECTORY: repackage the build as version 1
older_packages() {
	local name
	mkdir "$1"
	BEFORE=$1
	for name in "${PACKAGES[@]}"; do
		dpkg-deb --raw-extract "$DEBS/${name}"_*.deb "$1/$name"
		sed -i 's/^Version: .*/Version: 1/; s/heddle (= [^)]*)/heddle (= 1)/' "$1/$name/DEBIAN/control"
		dpkg-deb --build --root-owner-group -Zgzip -z1 "$1/$name" "$1/${name}_1.deb"
	done
}

setup() {
	machine_needs
	hosts_setup
	create_disk a
	power_on
}

# create_disk HOST: its /var and /etc are those of the clean Debian, without lists of packages
create_disk() {
	local here=$BATS_TEST_TMPDIR/$1
	mkdir -p "$here/image/debs"/{new,old} "$here"/kept/{layers,var/lib,var/log,etc/cni}
	cp "$DEBS"/*.deb "$here/image/debs/new"
	cp "$BEFORE"/*.deb "$here/image/debs/old"
	install -D -t "$here/image/debs/first" "${STARTED_BY:-$BEFORE}"/*.deb
	install -D -t "$here/image/usr/bin" /bin/busybox
	machine_configure_podman "$here"
	cp -a "$MACHINE_ROOT/etc/systemd" "$here/kept/etc/"
	cp -a "$MACHINE_ROOT"/var/lib/{dpkg,systemd} "$here/kept/var/lib/"
	mkdir -p "$here/kept/var/lib/apt/lists/partial"
}

# power_on: with the same address at each boot
power_on() {
	HOSTS_MADE=0
	host_start a
	machine_boot a "$BATS_TEST_TMPDIR/a"
	on_machine a mkdir -p /run/netns
}

teardown() {
	hosts_teardown
	machine_leave
}

apt_get() { on_machine a sh -c "DEBIAN_FRONTEND=noninteractive apt-get -q -y $*" 3>&-; }
# install_all first|old|new [HOST]
install_all() { on_machine "${2:-a}" sh -c "DEBIAN_FRONTEND=noninteractive apt-get -q -y --allow-downgrades install /debs/$1/heddle*.deb" 3>&-; }
# has_packages first|old|new [HOST]: all are configured, in that version
has_packages() {
	[[ $(on_machine "${2:-a}" dpkg-query -W -f '${db:Status-Status} ${Version}\n' "${PACKAGES[@]}" | sort -u) == \
		"installed $(on_machine a sh -c "dpkg-deb -f /debs/$1/heddle_*.deb Version")" ]]
}
property() { on_machine a systemctl show -P "$2" "$1"; }
runs_new() { [[ $(property "$1" ActiveState) == active && $(on_machine a readlink "/proc/$(property "$1" MainPID)/exe") == "$2" ]]; }
in_netns() { on_machine a ip netns exec "$@"; }
# no_process: no heddle process is running
no_process() { diff /dev/null <(on_machine a pgrep -al 'heddle|netd|names-keeper|ports-keeper|names-files|resolver-files'); }
# serves ADDRESS:PORT…: heddle-ports relays clients at [::1] to a container
serves() { local at; for at; do on_machine a curl -sf -m 30 -o /dev/null "http://$at/usr/bin/busybox" || return; done; }
finds() { in_netns two busybox nslookup one.heddle.internal 169.254.53.53 | grep -q 192.168.1.129; }

has_podman4() { [[ $(on_machine a podman --version) == *' 4.'* ]]; }

# podman_finds_us: Podman 5 finds the driver; Podman 4 lists a network only if it finds its plugins
podman_finds_us() {
	if has_podman4; then
		on_machine a heddle install --engine podman --write
		on_machine a podman network ls --format '{{.Name}}' | grep -x web
		on_machine a heddle install --engine podman --undo
	else
		on_machine a podman info --format '{{.Plugins.Network}}' | grep heddle
	fi
}

# files: list all files, except those that any use of the machine changes
files() {
	on_machine a find / -xdev \( -path /proc -o -path /sys -o -path /tmp -o -path /run -o -path /dev -o -path /var/log \
		-o -path /var/cache -o -path /var/lib/dpkg -o -path /var/lib/apt -o -path /var/lib/systemd \
		-o -path '/var/tmp/systemd-private-*' \) -prune -o -print | sort
	on_machine a find /etc/cni /var/lib/cni /var/lib/heddle /run/heddle /etc/systemd/system 2>/dev/null | sort
}

# left_in_kernel: interfaces, rules, routes and tables of heddle
left_in_kernel() {
	on_machine a sh -c '{
		ip -oneline link show
		for family in -4 -6; do ip $family rule; ip $family route show table all; done
		nft list tables
	} | grep -E " h[bv]-|heddle|proto 10[45]"'
}

# in_cluster: a network of the cluster with a container and a published service
in_cluster() {
	on_machine a netd init
	on_machine a heddle network create --driver overlay --scope swarm --subnet 10.20.0.0/16 far
	on_machine a heddle service create --network far --publish 8081:80 hello
	on_machine a sh -ec 'ip netns add three && heddle attach --network far:alias=hello three'
	wait_for on_machine a nft list table inet heddle_services >/dev/null
}

@test "install, upgrade and downgrade under running containers, remove, purge" {
	local before netd names dockerd release
	# That container is the new release's, and runs through the downgrade.
	remove_four() { on_machine a sh -ec 'ip netns pids four | xargs kill; heddle detach four; ip netns delete four'; }
	on_machine a podman info >/dev/null # it makes files
	on_machine a mkdir -p /etc/docker # as Docker's package
	on_machine a mkdir -p /etc/cni/net.d /etc/containers/networks /var/lib/cni/{networks,results} # the engines', which a purge leaves
	before=$(files)
	install_all first
	[[ $(property heddle-netd ActiveState) == active ]]

	# README's first commands.
	on_machine a heddle network create --subnet 192.168.1.0/24 --ip-range 192.168.1.128/25 web
	on_machine a sh -ec 'ip netns add one && heddle attach --network web -p 8080:80 one'
	in_netns one busybox httpd -p 80 -h /
	if [[ -n ${STARTED_BY:-} ]]; then
		fails_with 'go through 3.1.0' install_all new
		has_packages first
		install_all old
	fi
	on_machine a sh -ec 'ip netns add two && heddle attach --network web two'
	serves 127.0.0.1:8080
	on_machine a heddle doctor
	podman_finds_us
	wait_for finds
	in_cluster
	on_machine a heddle install --engine docker --drain --write
	on_machine a heddle install --engine containerd --write

	netd=$(property heddle-netd MainPID)
	names=$(property heddle-names MainPID)
	dockerd=$(property docker MainPID) # 0: the upgrade must not start it, as its firewall drops packets at first
	on_machine a sh -c 'ip netns exec two ping -n -i 0.2 192.168.1.129 >/run/ping 2>&1 & echo $! >/run/ping.pid' 3>&-
	on_machine a sh -c 'while [ -e /run/ping.pid ]; do curl -sf -m 30 -o /dev/null localhost:8080/usr/bin/busybox; echo "$?"; sleep 0.1; done >/run/served 2>&1 &' 3>&-
	for release in new old new; do
		install_all $release
		has_packages $release
		if [[ $release == new ]]; then
			on_machine a sh -ec 'ip netns add four; heddle attach --network web -p 8084:80 four; ip netns exec four busybox httpd -p 80 -h /' 3>&-
			serves 127.0.0.1:8084
		else
			serves 127.0.0.1:8084 '[::1]:8084'
			on_machine a heddle check four
			remove_four
		fi
		wait_for runs_new heddle-names /usr/lib/heddle/cni/heddle-names
		wait_for runs_new heddle-ports /usr/lib/heddle/cni/heddle-ports
		finds
	done
	remove_four
	on_machine a test -e /usr/lib/udev/rules.d/90-heddle.rules
	runs_new heddle-netd /usr/sbin/netd
	[[ $(property heddle-netd MainPID) != "$netd" && $(property heddle-names MainPID) != "$names" ]]
	serves 127.0.0.1:8080 '[::1]:8080'
	on_machine a sh -c 'kill -INT $(cat /run/ping.pid); rm /run/ping.pid'
	wait_for on_machine a grep ' 0% packet loss' /run/ping
	[[ $(property docker MainPID) == "$dockerd" ]]
	[[ $(on_machine a sort -u /run/served) == 0 ]]
	on_machine a heddle doctor

	on_machine a sh -ec 'ip netns pids one | xargs kill; for name in one two three; do heddle detach $name; ip netns delete $name; done'
	on_machine a heddle install --host-names --write
	apt_get remove "${PACKAGES[@]}"
	[[ -z $(on_machine a systemctl list-units --plain --no-legend 'heddle*') ]]
	no_process
	diff /dev/null <(left_in_kernel)
	run ! on_machine a test -e /usr/lib/udev/rules.d/90-heddle.rules
	# A stopped dockerd may have containers with the runtime's name, which therefore stays as an alias of runc.
	run ! on_machine a grep -s /usr/bin/heddle-runc /etc/docker/daemon.json
	on_machine a rm -f /etc/docker/daemon.json
	run ! on_machine a grep heddle /etc/containerd/config.toml
	on_machine a test -e /etc/cni/net.d/zz-heddle-web.conflist # a configuration, which a removal keeps
	apt_get purge "${PACKAGES[@]}"
	diff <(echo "$before") <(files)
}

@test "a cluster is upgraded host by host under traffic, and goes back" {
	local host network step
	create_disk b
	host_start b
	machine_boot b "$BATS_TEST_TMPDIR/b"
	for host in a b; do install_all old $host; done
	on_machine a heddle cluster init --name a
	on_machine b heddle cluster join --name b "$(on_machine a heddle token create)" 10.99.0.1
	on_machine b heddle key open "$(on_machine a heddle key seal b)"
	on_machine a heddle network create --driver overlay --subnet 10.20.0.0/24 far
	on_machine a heddle service create --network far --publish 8081:80 hello
	wait_for on_machine b heddle service inspect hello
	on_machine a sh -ec 'ip netns add task; heddle attach --network far:alias=hello,ip=10.20.0.5 task; ip netns exec task busybox httpd -p 80 -h /' 3>&-
	on_machine b sh -ec 'mkdir -p /run/netns; ip netns add client; heddle attach --network far client'
	host_start outside
	wait_for on_machine b ip netns exec client ping -c 1 -W 1 10.20.0.5
	wait_for on_host outside curl -sf -m 2 -o /dev/null 10.99.0.2:8081/usr/bin/busybox
	on_machine b sh -c 'ip netns exec client ping -n -i 0.2 10.20.0.5 >/run/ping 2>&1 & echo $! >/run/ping.pid' 3>&-
	daemon_start outside curl curl -sN -m 10 --rate 5/s -w '%{http_code}\n' '10.99.0.2:8081/etc/debian_version?[1-9999]'

	for step in new:a new:b old:b old:a; do
		install_all "${step%:*}" "${step#*:}"
		has_packages "${step%:*}" "${step#*:}"
		network=after-${step/:/-}
		on_machine "${step#*:}" heddle network create --driver overlay "$network"
		on_machine "${step#*:}" heddle network update --internal "$network"
		for host in a b; do
			wait_for on_machine $host heddle network inspect "$network" >/dev/null
			wait_for on_machine $host heddle doctor
		done
	done
	daemon_stop outside curl
	on_machine b sh -c 'kill -INT $(cat /run/ping.pid)'
	wait_for on_machine b grep 'packet loss' /run/ping
	on_machine b grep ' 0% packet loss' /run/ping
	[[ $(grep -xE '[0-9]{3}' "$BATS_TEST_TMPDIR/curl-outside.log" | sort -u) == 200 ]]
}

@test "a container of 2.5.0 keeps all packages at the old release until its restart; files in UTF-16 and former unit names are migrated" {
	install_all old
	on_machine a heddle network create --subnet 192.168.1.0/24 web
	on_machine a sh -ec 'ip netns add one; heddle attach --network web -p 8080:80 one; sed -i "s/,\"adminChain\":true//" /run/cni/heddle.attached/*'
	in_netns one busybox httpd -p 80 -h /
	fails_with 'Running: one' install_all new
	has_packages old
	runs_new heddle-netd /usr/sbin/netd
	serves 127.0.0.1:8080

	on_machine a sh -ec 'heddle detach one; heddle attach --network web -p 8080:80 one
		echo "name = converted" | iconv -t UTF-16 >/etc/heddle/netd.conf
		printf "[Unit]\nRequires=heddle-netd-docker.socket\n" >/etc/systemd/system/site.target
		socket=$(systemctl show -P FragmentPath heddle-docker.socket)
		[ -e "${socket%/*}/heddle-netd-docker.socket" ] || ln -s heddle-docker.socket "${socket%/*}/heddle-netd-docker.socket"'
	install_all new
	has_packages new
	serves 127.0.0.1:8080
	on_machine a heddle cluster init
	on_machine a heddle node ls | grep converted
	on_machine a systemctl start site.target
	on_machine a test -L /etc/systemd/system/heddle-netd-docker.socket
	apt_get purge "${PACKAGES[@]}"
	on_machine a test ! -L /etc/systemd/system/heddle-netd-docker.socket
}

@test "an upgrade keeps running units running, and leaves stopped optional units stopped" {
	install_all old
	upgrade_read_units < <(on_machine a dpkg -L "${PACKAGES[@]}")
	assert_upgrade_keeps_running install_all new
	assert_upgrade_keeps_stopped apt_get install --reinstall '/debs/new/heddle*.deb'
}

@test "a first installation, and one after a removal, start only the default units" {
	for _ in first again; do
		install_all new
		diff <(printf '%s\n' heddle-{docker.socket,netd.service,netd.socket,repair.service}) \
			<(on_machine a systemctl list-units --plain --no-legend 'heddle*' | awk '$1 != "heddle-docker-sync.service" { print $1 }' | sort)
		upgrade_read_units < <(on_machine a dpkg -L "${PACKAGES[@]}")
		upgrade_start_units
		apt_get remove "${PACKAGES[@]}"
		no_process
	done
}

@test "after an upgrade, a flush is repaired while netd is stopped, and once heddle-netd is removed" {
	install_all old
	on_machine a heddle network create --subnet 192.168.1.0/24 web
	on_machine a sh -ec 'ip netns add one && heddle attach --network web -p 8080:80 one'
	in_netns one busybox httpd -p 80 -h /
	install_all new
	on_machine a systemctl stop heddle-netd
	on_machine a nft flush ruleset
	wait_for answers
	on_machine a systemctl start heddle-netd
	for action in remove purge; do
		apt_get "$action" heddle-netd
		on_machine a nft flush ruleset
		wait_for answers
	done
}

# ---- Docker -----------------------------------------------------------------------

run_docker() { machine_docker a run --detach --network web --name "$@" >/dev/null; }

@test "Docker containers survive an upgrade and a removal, and reconnect after a downgrade" {
	on_machine a sh -c 'mkdir -p /etc/docker && echo "{ \"storage-driver\": \"vfs\" }" >/etc/docker/daemon.json && systemctl start docker'
	on_machine a sh -c 'tar c -C / usr/bin/busybox | docker import - bb:latest' 3>&-
	install_all old
	machine_docker a network create --driver heddle web
	run_docker one --publish 8080:80 bb /usr/bin/busybox httpd -f -p 80 -h /
	run_docker two bb /usr/bin/busybox sleep 100000
	is_found() { machine_docker a exec two /usr/bin/busybox wget -q -O /dev/null http://one/usr/bin/busybox; }
	wait_for is_found
	install_all new
	serves 127.0.0.1:8080
	is_found
	# In a network of its own no service of systemd helps.
	on_machine a sh -ec 'ip netns add lab && ip netns add three && ip netns exec lab heddle attach --network web three'
	on_machine a pgrep names-keeper
	apt_get remove "${PACKAGES[@]}"
	on_machine a grep -q 'Removing heddle ' /var/log/apt/term.log
	run ! on_machine a grep daemon.json /var/log/apt/term.log # that file is the administrator's
	no_process
	run ! on_machine a test -e /run/docker/plugins/heddle.sock
	serves 127.0.0.1:8080
	install_all new
	machine_docker a restart --time 0 one two
	serves 127.0.0.1:8080
	wait_for is_found
}

# ---- random failures -------------------------------------------------------------

vfs_podman() { on_machine a podman --storage-driver vfs "$@" 3>&-; }
podman_use_plugins() { ! has_podman4 || on_machine a heddle install --engine podman --write; }
# The same command each time, as a user would rerun it.
start() {
	vfs_podman run --replace --stop-signal KILL --detach --name db --network web --publish 8080:80 \
		bb:latest /usr/bin/busybox httpd -f -p 80 -h / >/dev/null
}
answers() { nsenter --target "${HOST_PIDS[a]}" --net curl -sf -m 2 -o /dev/null http://10.99.0.1:8080/usr/bin/busybox; }

container_is_killed() { on_machine a kill -KILL "$(vfs_podman inspect --format '{{.State.Pid}}' db)"; }
# No process is left to clean up after the container.
engine_is_killed() {
	local pids
	read -ra pids < <(vfs_podman inspect --format '{{.State.ConmonPid}} {{.State.Pid}}' db)
	on_machine a kill -KILL "${pids[@]}"
	vfs_podman rm --force --time 0 db || : # Podman itself refuses the first command after that
}

# none_runs_for ID: kill that container's conmon and runtime; true once there is none
none_runs_for() {
	local pids
	mapfile -t pids < <(on_machine a pgrep -f "^[^ ]*/(conmon|crun) .*$1")
	((${#pids[@]} > 0)) || return 0
	on_machine a kill -KILL "${pids[@]}" 2>/dev/null || :
	return 1
}

# Podman hands the published ports to conmon, and records conmon only after the runtime has created the container.  If it is killed
# in between, no command of Podman ends those two, and they hold the ports, also on Podman's own bridge.  After SIGKILL conmon runs
# no cleanup, so the container's attachment is left for heddle to deal with.
end_unrecorded_conmon() {
	local state
	state=$(vfs_podman container inspect --format '{{.State.Status}} {{.State.ConmonPid}} {{.Id}}' db 2>/dev/null) || return 0
	[[ $state != 'created 0 '* ]] || wait_for none_runs_for "${state##* }"
}

# Podman records the container's namespace only after the network's setup.  If it is killed in between, it never tears that namespace
# down, which keeps the published ports, also on Podman's own bridge.  These are the steps of heddle-gc(8); podman5-driver.bats
# forces the moment.
remove_unrecorded_namespace() {
	[[ $(vfs_podman container inspect --format '{{.State.Status}}:{{.NetworkSettings.SandboxKey}}' db 2>/dev/null) == created: ]] || return 0
	on_machine a sh -ec 'for path in /run/netns/netns-*; do ! mountpoint -q "$path" || umount "$path"; done'
	on_machine a heddle gc
}

KILLED_RUN=(--storage-driver vfs run --replace --detach --name db --network web -p 8080:80 bb:latest /usr/bin/busybox httpd -f)
start_is_killed() {
	on_machine a timeout --signal KILL "0.$((RANDOM % 9 + 1))" podman "${KILLED_RUN[@]}" 3>&- || :
	end_unrecorded_conmon
	remove_unrecorded_namespace
}
# The moment that start_is_killed meets only by chance.  Podman knows what a runtime supports by its file name.
start_is_killed_before_conmon_is_recorded() {
	on_machine a sh -c 'cat >"$0" && chmod +x "$0"' /opt/crun <<-'END'
		#!/bin/sh
		case " $* " in *' create '*) kill -KILL "$(cat /run/podman.pid)" ;; esac
		exec /usr/bin/crun "$@"
	END
	on_machine a sh -c 'echo $$ >/run/podman.pid; exec podman --runtime /opt/crun "$@"' sh "${KILLED_RUN[@]}" 3>&- || :
	[[ $(vfs_podman container inspect --format '{{.State.Status}} {{.State.ConmonPid}}' db) == 'created 0' ]]
	end_unrecorded_conmon
}
# After the commands that the removal prints, the container keeps running without heddle.
packages_go_and_come() {
	apt_get remove "${PACKAGES[@]}"
	no_process
	vfs_podman stop db || : # it stops, and nobody takes it off the network
	vfs_podman network disconnect -f web db
	vfs_podman network connect podman db
	vfs_podman start db
	install_all new
	podman_use_plugins
}

# It starts the services that the packages have enabled.
power_is_cut() {
	local units
	machine_off a
	power_on
	read -ra units < <(on_machine a systemctl list-unit-files --state enabled --no-legend 'heddle*' | awk '{ print $1 }' | paste -sd' ')
	on_machine a systemctl start "${units[@]}"
}

nothing_is_listed_twice() { [[ -z $(on_machine a heddle ps --format '{{.Name}}' | sort | uniq -d) ]]; }

# recovers_from EVENT
recovers_from() {
	echo "# $1" >&3
	"$1"
	start
	wait_for answers
	wait_for nothing_is_listed_twice || { on_machine a heddle ps --wide; return 1; }
}

# SEED=N for other events, EVENTS=N for so many.
@test "after any failure the same run command works immediately, and nothing is listed twice" {
	local events=(container_is_killed engine_is_killed start_is_killed packages_go_and_come power_is_cut)
	RANDOM=${SEED:-1}
	install_all new
	on_machine a sh -c 'tar c -C / usr/bin/busybox | podman --storage-driver vfs import --quiet - bb:latest' 3>&-
	podman_use_plugins
	if has_podman4; then
		on_machine a heddle network create --subnet 192.168.1.0/24 web
	else
		vfs_podman network create --driver heddle --subnet 192.168.1.0/24 web
	fi
	start
	for ((i = 0; i < ${EVENTS:-8}; i++)); do
		recovers_from "${events[RANDOM % ${#events[@]}]}"
	done
	recovers_from start_is_killed_before_conmon_is_recorded
}
