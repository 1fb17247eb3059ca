#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-data-root - the driver finds dockerd's files with and without userns-remap, and doctor notes the ports that it misses otherwise
#
# covers: lib/base/dockerd-process.* lib/docker/dockerd-data-root.* cli/doctor/docker-missing-ports.* lib/firewall/coexist/docker-bridges.c

# shellcheck disable=SC2154 # set by the library
load ../../lib/cluster
load ../../lib/engine

setup() {
	need_dockerd
	hosts_setup
	host_start a b
}
teardown() { docker_teardown; hosts_teardown; }

# connect_beside_macvlan: the container web gets a heddle network while it runs on Docker's macvlan
connect_beside_macvlan() {
	network_new a home --subnet 10.7.1.0/24
	docker a network create -d macvlan -o parent=eth0 --subnet 10.99.0.0/24 --gateway 10.99.0.2 --ip-range 10.99.0.192/28 lan
	run_tracked web lan -p 8080:80
	listen web 80
	docker a network connect home web
}
is_published() { connects b "$(host_ip a)" 8080; }
docker_findings() { heddle a doctor --json | jq -r '.[] | select(.check == "docker") | "\(.severity): \(.finding): \(.fix)"'; }
has_no_findings() { [[ -z $(docker_findings) ]]; }

# leave_database DIRECTORY: as a dockerd with other settings has left it in the data root
leave_database() { on_host a sh -c "mkdir -p /var/lib/docker/$1/network/files && touch /var/lib/docker/$1/network/files/local-kv.db"; }

# bats test_tags=slow
@test "with userns-remap, Traefik's container lists its exposed port, and a port is published beside Docker's macvlan" {
	printf '%s:200000:65536\n' nobody nogroup | on_host a tee /etc/subuid /etc/subgid
	leave_database .
	leave_database 100000.100000
	leave_database 300000.300000
	docker_host a --userns-remap nobody:nogroup
	connect_beside_macvlan
	wait_for is_published
	run_on a site home --expose 80 --label traefik.enable=true
	[[ $(docker a ps --filter name=site --format '{{.Ports}}') == 80/tcp ]]
	wait_for has_no_findings
}

@test "a connect publishes the port of a container on Docker's macvlan; without userns-remap, a remapped root is ignored" {
	leave_database 200000.200000
	on_host a touch -d tomorrow /var/lib/docker/200000.200000/network/files/local-kv.db
	docker_host a
	connect_beside_macvlan
	wait_for is_published
	wait_for has_no_findings
}

# docker_host_with_moved_root: only daemon.json names the data root
docker_host_with_moved_root() {
	on_host a install -D /dev/stdin /etc/docker/daemon.json <<<'{"data-root": "/var/lib/moved", "iptables": false, "ip6tables": false}'
	DOCKERD_DATA_ROOT='' docker_host a
}
is_relayed() { [[ $(connect b "$(host_ip a)" 8080) == '192.0.0.8 to '* ]]; }

@test "a daemon.json with a byte-order mark and CRLF gives the same settings" {
	docker_host_with_moved_root
	on_host a sed -i '1s/^/\xef\xbb\xbf/; s/$/\r/' /etc/docker/daemon.json
	connect_beside_macvlan
	wait_for is_published
	is_relayed
	wait_for has_no_findings
}

@test "with a daemon.json in UTF-16 ports obey the input rules, doctor names the cause, and its command converts the file" {
	docker_host_with_moved_root
	on_host a sh -ec 'cd /etc/docker; iconv -t UTF-16 daemon.json >saved; mv saved daemon.json'
	connect_beside_macvlan
	wait_for is_published
	is_relayed
	docker a rm -f web
	[[ $(docker_findings) == "warning: heddle does not know dockerd's settings"*'daemon.json: the text is UTF-16'* ]]
	on_host a sh -c "$(docker_findings | cut -s -d '`' -f 2)"
	wait_for has_no_findings

	on_host a sed -i 's/}/,}/' /etc/docker/daemon.json
	[[ $(docker_findings) == *'daemon.json is not valid JSON: line 1'* ]]
	on_host a truncate -s 0 /etc/docker/daemon.json
	[[ $(docker_findings) != *daemon.json* ]]
}

has_closed_ports() { [[ $(docker_findings) == *"note: the published ports of Docker's container web are closed"*'ports=heddle'* ]]; }

# bats test_tags=slow
@test "doctor notes a database that the driver does not find, and the closed ports; ports=heddle opens them" {
	docker_host a
	# dockerd keeps the file open.
	on_host a mv /var/lib/docker/network/files/local-kv.db /var/lib/docker/moved.db
	connect_beside_macvlan
	wait_for has_closed_ports
	not is_published
	[[ $(docker_findings) == *"note: heddle cannot open dockerd's database /var/lib/docker/network/files/local-kv.db"* ]]
	heddle a doctor

	docker a network disconnect home web
	docker a network rm home
	network_new a home --subnet 10.7.1.0/24 -o ports=heddle
	docker a network connect home web
	wait_for is_published
	on_host a mv /var/lib/docker/moved.db /var/lib/docker/network/files/local-kv.db
	wait_for has_no_findings
}

@test "doctor notes a data root that only an unknown dockerd's command line names, until its PID file is in the usual place" {
	docker_prepare a
	DOCKERD_PIDFILE=/run/other.pid dockerd_start a --data-root /var/lib/other
	has_no_findings
	network_new a home --subnet 10.7.1.0/24
	[[ $(docker_findings) == "note: heddle cannot open dockerd's database"*'PID file at /run/docker.pid'* ]]
	dockerd_stop a
	dockerd_start a --data-root /var/lib/other
	wait_for has_no_findings
}

@test "without the watcher, a container survives a later dockerd, and reaches no closed port of Docker's containers" {
	local network
	dockerd_host a
	docker a network create --subnet 10.7.1.0/24 shop
	docker a network create --subnet 10.7.3.0/24 -o com.docker.network.bridge.name=br-mail mail
	dockerd_stop a
	# As after a boot.
	on_host a nft flush ruleset
	on_host a sysctl -qw net.ipv4.ip_forward=0
	heddle a network create --subnet 10.7.2.0/24 web
	container_attach a early --network web
	track_namespace early a early
	listen b 80

	dockerd_start a
	[[ $(on_host a iptables -S FORWARD) == '-P FORWARD DROP'* ]]
	wait_for connects early "$(host_ip b)" 80
	for network in shop mail; do
		run_tracked "in-$network" "$network"
		listen "in-$network" 80
		wait_for connects a "$(docker_ip a "in-$network" "$network")" 80
		not connects early "$(docker_ip a "in-$network" "$network")" 80
	done

	heddle a detach early
	heddle a restore-host
	[[ $(on_host a iptables -S FORWARD) != *--mark* ]]
}
