#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The gates for hosts and for peers, with a real 3.0.0.  In the cluster, n1 goes through 3.1.0, and n2 skips it.

# shellcheck disable=SC2034,SC2154 # installation.bash prints $stage; the library sets variables

load installation
load ../../lib/engine
load ../../lib/release

setup() {
	upgrade_setup
	old_release 3.0.0
	TOO_OLD_INSTALL=$BATS_TEST_TMPDIR/install
	env -u MAKEFLAGS -u CC PATH="/usr/bin:$PATH" make -s -C "$OLD_TREE" WERROR= install DESTDIR="$TOO_OLD_INSTALL" CNIBINDIR=/cni
}
teardown() { docker_teardown 2>/dev/null; upgrade_teardown; }

prepare_upgrade() { on_host "$1" "$TOP_DIR/init/prepare-upgrade" "$HEDDLE" /run/no-units; }

# install_and_restart NODE INSTALLATION: what the packages do after their gate
install_and_restart() {
	install_release "$1" "$2"
	daemon_stop "$1" repair
	netd_stop "$1"
	netd_start "$1"
	daemon_start "$1" repair heddle repair --watch
	heddle "$1" repair --automatic
}

# pings NODE CONTAINER ADDRESS
pings() { in_container "$1" "$2" ping -q -c 1 -W 1 "$3" >/dev/null; }
attach_local() { heddle n1 attach --network local --ip "10.5.0.$1" "local$1"; }
attach_grid() { heddle "n$1" attach --network grid --ip "10.20.0.$((1 + $1))" "grid$1"; }
list_errors() { heddle "$1" doctor --json | jq -r '.[] | select(.severity == "error").finding'; }

@test "containers of 3.0.0 stop the installation, but keep running through 3.1.0; a node of 3.0.0 stays a member, and stops nothing" {
	local n
	stage='at 3.0.0'
	for n in 1 2; do host_with_release n$n "$TOO_OLD_INSTALL" $n; done
	netd_run n1 init
	for n in 1 2; do
		netd_start n$n
		daemon_start n$n repair heddle repair --watch
		container_new n$n grid$n
	done
	netd_run n2 join "$(heddle n1 token create)" 10.99.0.1
	heddle n1 network create --scope swarm --subnet 10.20.0.0/24 grid
	heddle n1 network create --subnet 10.5.0.0/24 local
	for n in 2 3; do container_new n1 local$n; attach_local $n; done
	for n in 1 2; do wait_for attach_grid $n; done
	wait_for pings n1 grid1 10.20.0.3
	fails_with $'Running: grid1 local2 local3\nheddle: Stop them, install this release, and reboot. Or go through 3.1.0' prepare_upgrade n1

	stage='through 3.1.0'
	install_and_restart n1 "$OLD_INSTALL"
	prepare_upgrade n1
	install_and_restart n1 "$NEW_INSTALL"
	pings n1 local2 10.5.0.3
	heddle n1 network update -o icc=false local
	not pings n1 local2 10.5.0.3
	heddle n1 network update -o icc=true local
	pings n1 local2 10.5.0.3

	stage='beside a node of 3.0.0'
	wait_for prints 'node n2 runs a release of heddle before 3.1.0*' list_errors n1
	wait_for pings n1 grid1 10.20.0.3
	wait_for pings n1 grid1 10.99.0.254
	run heddle n1 network update --internal grid
	[[ $status -eq 1 && $output == *'may not be in force on node n2'* ]]
	not pings n1 grid1 10.99.0.254
	pings n1 grid1 10.20.0.3

	stage='n2 upgraded directly'
	heddle n2 detach grid2
	prints '*reboot after this installation*' prepare_upgrade n2
	install_and_restart n2 "$NEW_INSTALL"
	wait_for attach_grid 2
	wait_for pings n2 grid2 10.20.0.2
	not pings n2 grid2 10.99.0.254
	wait_for prints '' list_errors n1
	heddle n1 network update --label team=a grid
}

# ---- containers that 3.0.0 has started, on a host with 3.1.0 ------------------------------------

# restart_with INSTALLATION: as install_and_restart, for the host h, which has no netd
restart_with() {
	install_release h "$1"
	daemon_stop h driver
	start_driver
	heddle h repair --automatic
}

start_driver() {
	daemon_start h driver "$PLUGINS/heddle-docker"
	wait_for socket_listens h /run/docker/plugins/heddle.sock
}

# start_docker OPTION…: at 3.0.0
start_docker() {
	host_with_release h "$TOO_OLD_INSTALL" 1
	start_driver
	dockerd_start h --cgroup-parent "/heddle-upgrade-$TEST_ID" --default-ulimit nofile=1024:1024 "$@"
	import_web_server h
	network_new h web
}

list_refused() { prepare_upgrade h 2>&1 | sed -n 's/^heddle: Running: //p'; }

@test "a container with a separate firewall entry is named, and keeps its port behind Docker's FORWARD once the file has the key" {
	local file=/etc/cni/net.d/stock.conflist
	start_docker
	on_host h tee $file <<<'{"cniVersion": "1.0.0", "name": "stock", "plugins": [
		{"type": "bridge", "bridge": "stock0", "isDefaultGateway": true, "ipam": {"type": "host-local", "subnet": "10.74.1.0/24"}},
		{"type": "portmap", "capabilities": {"portMappings": true}}, {"type": "firewall"}]}'
	on_host h iptables -P FORWARD DROP
	container_attach h stock --network stock -p 8081:80
	echo hello >"$BATS_TEST_TMPDIR/index.html"
	daemon_start h httpd ip netns exec stock busybox httpd -f -p 80 -h "$BATS_TEST_TMPDIR"
	run_on h plain web -p 8082:80
	restart_with "$OLD_INSTALL"
	wait_for client_gets 10.99.0.1:8081
	prints stock list_refused

	# The step of NEWS.md
	on_host h sed -i 's/"type": "firewall"/&, "unpublished": "open"/' $file
	prepare_upgrade h
	restart_with "$NEW_INSTALL"
	client_gets 10.99.0.1:8081
	client_gets 10.99.0.1:8082
}

@test "a container with a port of a Docker without its firewall is named, and keeps that port through the step" {
	start_docker --iptables=false
	on_host h iptables -A INPUT -i eth0 -p tcp --dport 8081 -j DROP
	heddle h network update --allow-ingress 10.99.0.254 web
	run_on h app web -p 8081:80
	run_on h plain web
	restart_with "$OLD_INSTALL"
	wait_for client_gets 10.99.0.1:8081
	prints app list_refused

	# The step of NEWS.md
	prints '*8081->80/tcp*' heddle h ps
	on_host h iptables -I INPUT -p tcp --dport 8081 -j ACCEPT
	docker h restart app
	prepare_upgrade h
	restart_with "$NEW_INSTALL"
	wait_for client_gets 10.99.0.1:8081
}

@test "a container whose default route is on a renamed docker_gwbridge is named until its restart" {
	start_docker
	docker h network rm docker_gwbridge || :
	docker h network create --subnet 10.200.0.0/24 docker_gwbridge
	network_new h inner --internal
	run_on h app web -p '[::1]:8081:80' -p 8082:80
	run_on h plain web
	run_on h closed inner
	prints 'default via 10.200.0.1 *' in_docker h app ip route show default
	restart_with "$OLD_INSTALL"
	prints app list_refused

	# The step of NEWS.md
	docker h restart app
	prepare_upgrade h
	restart_with "$NEW_INSTALL"
	wait_for client_gets 10.99.0.1:8082
	heddle h network update --allow-ingress none web
	not client_gets 10.99.0.1:8082
}
