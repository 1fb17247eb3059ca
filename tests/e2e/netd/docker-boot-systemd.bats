#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A host with systemd, heddle's units and a real dockerd reboots: Docker still sets the policy of FORWARD to DROP.
#
# covers: init/heddle-{docker*,repair.service} lib/kernel/{forwarding,host-settings}.* cli/doctor/docker.c
# covers: drivers/docker/fork-background.c lib/docker/dockerd-gate.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # for inner shells and tests/lib; bats runs each test in a subshell
load ../../lib/cluster
load ../../lib/systemd

setup() {
	! ldd "$NETD" | grep -q libasan || skip "netd is built with sanitizers, which do not run in its sandbox"
	need_unpacked_docker
	machine_needs
	hosts_setup
	DISK=$BATS_TEST_TMPDIR/a
	mkdir -p "$DISK"/kept/{layers,var/lib,etc/cni,etc/systemd/system}
	install_into "$DISK/image" >/dev/null
	machine_install_docker "$DISK"
}

teardown() {
	hosts_teardown
	machine_leave
}

# boot: boot until the enabled units have started
boot() {
	HOSTS_MADE=0	# the same address at each boot
	host_start a
	on_host a sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0
	machine_boot a "$DISK"
	on_machine a sysctl -qw net.ipv4.ip_forward=0	# whatever this machine's sysctl.d says
	on_machine a sh -ec 'units=$(ls /etc/systemd/system/*.target.wants/* 2>/dev/null | sed "s|.*/||")
		[ -z "$units" ] || systemctl start $units'
}

reboot_host() {
	on_machine a sync
	machine_off a
	boot
}

policy() { on_machine a iptables -S FORWARD | head -n1; }
has_link() { on_machine a ip link show "$1" >/dev/null 2>&1; }
forwarding_is() { [[ $(on_machine a sysctl -n net.ipv4.ip_forward) == "$1" ]]; }
filters_transit() { on_machine a nft list table ip heddle_transit >/dev/null 2>&1; }

@test "the FORWARD policy is DROP after a boot, even if netd enabled forwarding before dockerd started" {
	boot
	# Install Docker first, then heddle.
	on_machine a systemctl enable --quiet --now docker.socket docker.service
	[[ $(policy) == '-P FORWARD DROP' ]]
	on_machine a systemctl enable --quiet --now heddle-repair.service heddle-netd.service heddle-docker.socket heddle-docker-sync.service
	on_machine a heddle network create -o com.docker.network.bridge.name=web0 web
	on_machine a netd init
	wait_for netd_is_up a
	on_machine a heddle network create --driver overlay blue
	on_machine a heddle service create --network blue --publish 8080:80 hello
	[[ $(on_machine a cat /var/lib/heddle/forwarding) == all ]]

	reboot_host
	wait_for has_link web0
	wait_for has_link hb-6d6573680000
	on_machine a systemctl is-active --quiet docker heddle-repair heddle-netd
	[[ $(policy) == '-P FORWARD DROP' ]]

	# The worst order: dockerd waits for its first client.  Until then heddle's own table drops transit traffic.
	on_machine a rm /etc/systemd/system/multi-user.target.wants/docker.service
	reboot_host
	wait_for forwarding_is 2
	wait_for filters_transit
	[[ $(policy) == '-P FORWARD ACCEPT' ]]
	on_machine a systemctl start docker.service
	[[ $(policy) == '-P FORWARD DROP' ]]
	forwarding_is 1
}

@test "doctor reports that the driver's socket is stopped, and its command starts it" {
	local fix
	rm -r "$DISK/kept"
	boot
	on_machine a systemctl start heddle-docker.socket docker.service
	on_machine a heddle network create web
	driver_finding() { on_machine a heddle doctor --json | jq -r '.[] | select(.finding | contains("the driver does not listen")).fix'; }
	on_machine a systemctl stop heddle-docker.socket
	fix=$(driver_finding)
	[[ -n $fix ]]
	on_machine a sh -ec "$fix"
	[[ -z $(driver_finding) ]]
	on_machine a docker network create --driver heddle second
}

# bats test_tags=slow
@test "doctor notes a watcher that has not returned with Docker, and after its command it does" {
	local fix
	watcher_finding() { on_machine a heddle doctor --json | jq -r '.[] | select(.finding | contains("but heddle-docker-sync does not")).fix'; }
	has_watcher() { on_machine a systemctl is-active --quiet heddle-docker-sync.service && [[ -z $(watcher_finding) ]]; }
	stop_and_start_docker() { on_machine a sh -ec 'systemctl stop docker.service; systemctl start docker.service'; }
	rm -r "$DISK/kept"
	boot
	on_machine a systemctl start heddle-docker.socket docker.service heddle-docker-sync.service
	stop_and_start_docker
	fix=$(watcher_finding)
	[[ -n $fix ]]
	on_machine a sh -ec "$fix"
	stop_and_start_docker
	wait_for has_watcher
}

@test "sandboxed netd records its host changes, and restore-host reverts them" {
	rm -r "$DISK/kept"	# one boot, whose ID the sandbox sees, too
	boot
	on_machine a systemctl start heddle-netd.service
	on_machine a netd init
	wait_for netd_is_up a
	on_machine a heddle network create --driver overlay blue
	forwarding_is 0
	on_machine a heddle service create --network blue --publish 8080:80 hello
	wait_for forwarding_is 2
	[[ $(on_machine a sysctl -n net.ipv4.conf.all.accept_redirects net.ipv6.conf.all.forwarding | xargs) == '0 0' ]]
	on_machine a heddle service rm hello
	mesh_is_gone() { ! has_link hb-6d6573680000; }
	wait_for mesh_is_gone
	on_machine a systemctl stop heddle-repair.service heddle-netd.service
	on_machine a heddle restore-host
	[[ $(on_machine a sysctl -n net.ipv4.ip_forward net.ipv4.conf.all.accept_redirects | xargs) == '0 1' ]]
}

@test "a container's resolver outlives a restart of the driver's units" {
	local pid
	rm -r "$DISK/kept"
	boot
	on_machine a systemctl start heddle-docker.socket docker.service heddle-docker-sync.service
	on_machine a heddle network create web
	on_machine a sh -ec 'mkdir /tmp/image; cp /bin/busybox /tmp/image; tar -C /tmp/image -c . | docker import - bb'
	on_machine a docker run --detach --name app --network web bb /busybox sleep 100000
	resolver() { on_machine a pgrep -x heddle-resolver 2>/dev/null; }
	resolver_is_new() { [[ $(resolver) =~ ^[0-9]+$ && $(resolver) != "$pid" ]]; }
	pid=$(wait_for resolver)
	on_machine a systemctl restart heddle-docker.service
	[[ $(resolver) == "$pid" ]]

	# Its successor is in the watcher's control group, as all are after an upgrade.
	on_machine a sh -c "kill -KILL $pid"
	on_machine a systemctl restart heddle-docker-sync.service
	wait_for resolver_is_new
	pid=$(resolver)
	on_machine a systemctl stop heddle-docker-sync.service
	[[ $(resolver) == "$pid" ]]
	on_machine a docker rm --force app
	wait_for eval '! resolver'
}

# bats test_tags=slow
@test "the driver, netd, the repair watcher and the map leave no request for a stopping dockerd, and do not start a stopped one" {
	local pid endpoint url
	docker_is() { [[ $(on_machine a systemctl show --value -p ActiveState docker.service) == "$1" ]]; }
	backlog() { on_machine a ss -Hxl src /run/docker.sock | awk '{ print $3 }'; }
	has_table() { on_machine a nft list table inet heddle >/dev/null 2>&1; }
	use_all_parts() {
		local path
		for path in /now /networks /doctor '/why?nobody&192.0.2.1%3A80'; do
			on_machine a curl -sS -m 100 -o /dev/null -H "X-Heddle-Key: ${url#*#}" "${url%/#*}$path"
		done
		on_machine a nft delete table inet heddle
		wait_for has_table
	}
	rm -r "$DISK/kept"
	boot
	on_machine a systemctl start heddle-docker.socket docker.service heddle-docker-sync.service heddle-repair.service heddle-netd.service
	on_machine a netd init
	on_machine a heddle network create web
	on_machine a ip netns add plain
	on_machine a heddle attach --network web -p 8080:80 plain
	on_machine a sh -ec 'mkdir /tmp/image; cp /bin/busybox /tmp/image; tar -C /tmp/image -c . | docker import - bb'
	on_machine a docker run --detach --network web --stop-timeout 0 bb /busybox sleep 100000
	# It ignores SIGTERM, so dockerd keeps stopping until the test kills it.
	on_machine a docker run --detach --name slow --network web --stop-timeout 600 bb /busybox sleep 100000
	pid=$(on_machine a docker inspect -f '{{.State.Pid}}' slow)
	endpoint=$(on_machine a docker inspect -f '{{.NetworkSettings.Networks.web.EndpointID}}' slow)
	on_machine a systemd-run --quiet -p StandardOutput=file:/run/map-url heddle map
	url=$(wait_for on_machine a grep http /run/map-url)

	on_machine a systemctl stop --no-block docker.service
	wait_for docker_is deactivating
	use_all_parts
	# The driver answers, and would ask dockerd for the container.
	[[ $(on_machine a curl -sS -m 100 --unix-socket /run/docker/plugins/heddle.sock --data "{\"EndpointID\": \"$endpoint\"}" \
		http://plugin/Heddle.RefreshEndpoint) == *'dockerd lists no container'* ]]
	[[ $(backlog) == 0 ]]
	on_machine a sh -c "kill -KILL $pid"
	wait_for not docker_is deactivating
	# That also starts heddle-docker-sync.
	on_machine a systemctl restart heddle-netd.service heddle-repair.service
	wait_for netd_is_up a
	use_all_parts
	docker_is inactive
}
