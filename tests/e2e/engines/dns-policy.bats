#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Where the DNS queries of Docker's and Podman's containers go, on networks with servers of their own, --internal or an
# egress list.  Server N of dns.py answers 192.0.2.N, and the host's is number 7.
#
# covers: lib/names/dns-policy.* lib/docker-dns/docker-dns.* plugins/chained/dns-step.* drivers/docker/{dns-*,resolver.*} cli/doctor/docker-dns.c
# covers: host/update/{host-checks,restarts}.* host/attachments/gwbridge-port.*

# shellcheck disable=SC2154,SC2034,SC2016,SC2030,SC2031 # variables of the libraries; programs for other shells; each test is a subshell

bats_require_minimum_version 1.5.0

load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

dns_host() {
	need_dockerd
	host_start a
	stub_resolver a
	name_server a 127.0.0.8 8
	docker_host a
}
network() { heddle a network create "${@:2}" "$1" && wait_for docker_has a "$1"; }
has_left() { grep -q "$1" "$BATS_TEST_TMPDIR/dns-a"; }
is_guarded() { at "$1" nft list table inet heddle-dns-guard >/dev/null 2>&1; }

# ask_everywhere CONTAINER NAME: through heddle's resolver, and at the real ports of Docker's
ask_everywhere() {
	local udp tcp
	udp=$(at "$1" ss -Hlun src 127.0.0.11 | grep -o '11:[0-9]*' | grep -vx 11:4)
	tcp=$(at "$1" ss -Hltn src 127.0.0.11 | grep -o '11:[0-9]*' | grep -vx 11:4)
	echo "$(lookup "$1" "$2"), $(lookup "$1" "$2" A tcp), $(lookup "$1" "$2" A "port=${udp#*:}" wait=5)," \
		"$(lookup "$1" "$2" A tcp "port=${tcp#*:}" wait=5)"
}

# reads_no_file CONTAINER NAME…: no resolver calls read() while the names are looked up
reads_no_file() {
	local before name
	before=$(count_reads)
	for name in "${@:2}"; do [[ $(lookup "$1" "$name" A times=10) == NOERROR* ]] || return; done
	[[ $(count_reads) == "$before" ]]
}
count_reads() { resolvers_of a | xargs -I '{}' grep syscr '/proc/{}/io'; }

OPEN='NOERROR 192.0.2.7, NOERROR 192.0.2.7, NOERROR 192.0.2.7, NOERROR 192.0.2.7'
CLOSED='NXDOMAIN, NXDOMAIN, silence, silence'

@test "Docker: --dns-servers and --internal apply to running containers, in both directions" {
	dns_host
	network web --subnet 10.7.1.0/24
	run_tracked db web --ip 10.7.1.9
	run_tracked app web --link db:sql
	wait_for resolves app sql 10.7.1.9
	[[ $(ask_everywhere app www.example.com) == "$OPEN" ]]

	heddle a network update --dns-servers 127.0.0.8 web
	resolves app www.example.com 192.0.2.8
	[[ $(lookup app www.example.com A tcp) == 'NOERROR 192.0.2.8' ]]
	resolves app db 10.7.1.9
	resolves app sql 10.7.1.9
	# Each of these needs the names of all Docker containers.
	wait_for reads_no_file app sql db www.example.com
	run_tracked late web --ip 10.7.1.10
	docker a network create --subnet 10.7.2.0/24 --internal own
	docker a network connect --ip 10.7.2.9 --alias cache own late
	docker a network connect own app
	wait_for resolves app cache 10.7.2.9

	heddle a network update --dns-servers-rm 127.0.0.8 --internal web
	[[ $(ask_everywhere app secret.example.com) == "$CLOSED" ]]
	resolves app db 10.7.1.9
	[[ $(heddle a doctor) == *'--link of the Docker container app has no effect'* ]]
	at app nft delete table inet heddle-dns-guard
	run ! heddle a check app
	heddle a repair
	[[ $(ask_everywhere app secret.example.com) == "$CLOSED" ]]
	run ! has_left secret

	heddle a network update --internal=false web
	[[ $(ask_everywhere app www.example.com) == "$OPEN" ]]
	run ! is_guarded app
	[[ $(heddle a doctor) != *'has no effect'* ]]

	network_new a composed --subnet 10.7.3.0/24 -o dns-servers=127.0.0.8
	run_tracked first composed
	wait_for resolves first www.example.com 192.0.2.8

	# Without heddle's resolver, Docker's would ask the host's server.
	driver_end a
	resolvers_of a | xargs kill -KILL
	wait_for resolves app www.example.com 192.0.2.7
	wait_for eval '[[ $(lookup first private.example.com A wait=5) == silence ]]'
	[[ $(lookup first private.example.com A tcp wait=5) == silence ]]
	run ! has_left '^7 .*private'
	driver_start a
	wait_for resolves first www.example.com 192.0.2.8
	heddle a check first
}

@test "Docker: a list stops forwarding on an internal network, and without DNS --internal needs a stop" {
	dns_host
	network sealed --subnet 10.7.1.0/24 --internal --allow-egress good.example.com
	run_tracked app sealed
	wait_for is_guarded app
	[[ $(ask_everywhere app secret.example.com) == "$CLOSED" ]]
	[[ $(lookup app good.example.com) == NXDOMAIN ]]
	heddle a check app

	run ! heddle a network create --disable-dns --allow-egress none bare
	[[ $output == *"an engine's resolver forwards every query"* ]]
	network bare --subnet 10.7.2.0/24 --disable-dns
	run_tracked job bare --stop-signal KILL
	run ! heddle a network update --allow-egress none bare
	fails_with 'Docker would still forward the queries of container job' heddle a network update --internal bare
	docker a stop job
	heddle a network update --internal bare
	if (($(docker_major a) >= 26)); then
		docker a start job
		track job
		[[ $(ask_everywhere job secret.example.com) != *NOERROR* ]]

		on_host a tee /etc/cni/net.d/manual.conflist <<<'{"cniVersion": "1.0.0", "name": "manual", "plugins": [{"type": "bridge",
			"bridge": "manual0", "isDefaultGateway": true, "firewall": {"egress": [{"to": "network"}]},
			"ipam": {"type": "host-local", "subnet": "10.7.9.0/24", "gateway": "10.7.9.1"}}]}'
		network_new a by-hand -o network=manual --subnet 10.7.9.0/24
		run_tracked listed by-hand
		routes_via listed 10.7.9.1
		[[ $(ask_everywhere listed secret.example.com) != *NOERROR* ]]

		on_host a sed -i 's/{"to": "network"}/&, {"to": "dns"}/' /etc/cni/net.d/manual.conflist
		docker a restart --time 0 listed
		track listed
		wait_for resolves listed www.example.com 192.0.2.7
	fi
	run ! has_left 'secret\|good'
}

# bats test_tags=slow
@test "Docker: the names and servers of an overlay apply, also after netd has restarted" {
	need_dockerd
	cluster_start a
	stub_resolver a
	name_server a 127.0.0.8 8
	docker_host a
	network warp --driver overlay --attachable --subnet 10.7.1.0/24 --allow-egress '*.b.example' --dns-servers 127.0.0.8
	run_tracked app warp
	wait_for is_guarded app
	resolves app ip-203-0-113-1.b.example 203.0.113.1
	netd_stop a
	netd_start a
	run_tracked db warp --ip 10.7.1.9
	wait_for resolves app db 10.7.1.9
	resolves app ip-203-0-113-2.b.example 203.0.113.2
	on_host a nft list sets inet | grep -w 203.0.113.2
	[[ $(ask_everywhere app secret.example.com) == "$CLOSED" ]]

	heddle a network update --allow-egress all warp
	wait_for resolves app www.example.com 192.0.2.8
	run ! has_left 'secret\|^7 .*example'
}

@test "Docker: only the names of an egress list leave, from the first query and without heddle's resolver" {
	dns_host
	network agents --subnet 10.7.1.0/24 --allow-egress good.example.com:443
	if (($(docker_major a) >= 28)); then
		run docker a run --rm --network agents bb /bin/busybox nslookup -type=a secret.example.com.
		[[ $output == *NXDOMAIN* ]]
		network six --ipv4=false --ipv6 --subnet fd00:7::/64 --allow-egress good.example.com:443
		run_tracked only6 six
		resolves only6 good.example.com 192.0.2.7
		[[ $(ask_everywhere only6 secret.example.com) == "$CLOSED" ]]
	fi
	run_tracked app agents --dns 127.0.0.8
	wait_for is_guarded app
	resolves app good.example.com 192.0.2.7
	resolves app host.docker.internal 10.7.1.1
	[[ $(ask_everywhere app secret.example.com) == "$CLOSED" ]]
	[[ $(heddle a doctor) == *'--dns of the Docker container app has no effect'* ]]

	heddle a network update -o allow-mode=audit agents
	resolves app audited.example.com 192.0.2.7
	[[ $(heddle a network inspect agents) == *audited.example.com* ]]
	heddle a network update --opt-rm allow-mode agents

	# A second network with a way out is a way around the list, for as long as the container has it.
	docker a network create --subnet 10.7.2.0/24 open
	docker a network connect open app
	wait_for eval '! is_guarded app'
	docker a network disconnect open app
	wait_for is_guarded app

	driver_end a
	resolvers_of a | xargs kill -KILL
	wait_for eval '[[ $(lookup app secret.example.com A wait=5) == silence ]]'
	run ! has_left secret
	driver_start a

	# dockerd's resolver forwards until Leave has returned.
	endpoint=$(docker_ip a app agents EndpointID)
	driver_call a NetworkDriver.Leave "{\"EndpointID\": \"$endpoint\"}"
	[[ $(lookup app secret.example.com A wait=1) != NOERROR* ]]
	run ! has_left secret
	docker a network disconnect agents app
	run ! is_guarded app
}

@test "Podman: the servers of network create --dns and of network update --dns-add, which heddle keeps" {
	need_podman5
	host_start a
	podman5_host a
	podman5_install_driver a
	name_server a 127.0.0.1 7
	name_server a 127.0.0.8 8
	finds() { podman5 a run --rm --network "$1" bb /bin/busybox nslookup -type=a "$2." | grep -qx "Address: $3"; }
	podman5 a network create --driver heddle --subnet 10.7.1.0/24 --dns 127.0.0.8 office
	podman5 a run --detach --name db --network office --ip 10.7.1.9 bb
	finds office www.example.com 192.0.2.8
	finds office db 10.7.1.9

	heddle a network create --subnet 10.7.2.0/24 mirrored
	podman5 a network update --dns-add 127.0.0.8 mirrored
	podman5 a run --detach --name app --network mirrored bb
	heddle a network update --label tier=2 mirrored
	heddle a repair
	[[ $(podman5 a network inspect -f '{{.NetworkDNSServers}}' mirrored) == '[127.0.0.8]' ]]
	podman5 a exec app /bin/busybox nslookup -type=a www.example.com. | grep -qx 'Address: 192.0.2.8'
	podman5 a network update --dns-drop 127.0.0.8 mirrored
	finds mirrored www.example.com 192.0.2.7

	podman5 a network create --driver heddle --subnet 10.7.3.0/24 -o allow-egress=good.example.com:443 agents
	podman5 a run --detach --name job --network agents bb
	PLACE_PIDS[job]=$(podman5 a inspect -f '{{.State.Pid}}' job)
	finds agents good.example.com 192.0.2.7
	run ! finds agents secret.example.com 192.0.2.7
	[[ $(at job "$PY_DIR/dns.py" lookup secret.example.com A tcp) == NXDOMAIN ]]
	run ! has_left secret
}
