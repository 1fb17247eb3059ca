#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Which addresses Docker's containers get, and those of other engines beside them.
#
# covers: drivers/docker/{ipam,flush-reused-address,pending-ip-range}.* ipam/{address-reservation,range}.*

# shellcheck disable=SC2016,SC2154 # scripts for other shells; variables of the libraries

load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	host_start a
	driver_start a
}

teardown() {
	docker_teardown
	hosts_teardown
}

# request POOL: prints the address, or the error
request() { driver_call a IpamDriver.RequestAddress "{\"PoolID\": \"$1\"}" | jq -r '.Address // .Err'; }
release() { driver_call a IpamDriver.ReleaseAddress "{\"PoolID\": \"$1\", \"Address\": \"$2\"}" >/dev/null; }

# attached CONTAINER NETWORK: attaches a new container, and prints its global addresses
attached() {
	container_new a "$1"
	heddle a attach --network "$2" "$1" >/dev/null
	in_container a "$1" ip -j address show eth0 scope global | jq -r '[.[0].addr_info[].local | values] | join(" ")'
}

flows() { on_host a conntrack -L 2>/dev/null | grep -cF "src=$1 " || :; }
has_no_flows() { (($(flows "$1") == 0)); }
add_old_flow() { on_host a conntrack -I -p udp -s "$1" -d 192.0.2.1 --sport 7 --dport 9 -t 600; }
has_old_flow() { [[ $(on_host a conntrack -L -s "$1" -d 192.0.2.1 2>/dev/null) ]]; }

# trace_driver OPTION…: attach strace to the driver's processes and their children, but not to the plugins; sets TRACER
trace_driver() {
	local pid pids=()
	strace -o /dev/null true || skip "machine: strace does not work"
	for pid in $(processes_of a); do
		[[ $(cat "/proc/$pid/comm" 2>/dev/null) != heddle-docker ]] || pids+=("$pid")
	done
	strace -qq -f -b execve -o "$BATS_TEST_TMPDIR/trace" "$@" "${pids[@]/#/-p}" 3>&- 4>&- &
	TRACER=$!
	for pid in "${pids[@]}"; do wait_for eval "is_traced $pid || is_dead $pid"; done
}
untrace_driver() { kill "$TRACER" && { wait "$TRACER" || :; }; }

@test "Docker gets the lowest free address, and other engines keep their round robin" {
	local pool=10.48.0.0/24
	heddle a network create --subnet $pool --aux-address router=10.48.0.3 web
	[[ $(request $pool) == 10.48.0.2/24 ]]
	[[ $(request $pool) == 10.48.0.4/24 ]]
	release $pool 10.48.0.2
	[[ $(attached one web) == 10.48.0.5 ]]
	[[ $(request $pool) == 10.48.0.2/24 ]]

	# The ADD of Docker's container does not rewind the round robin to the free 10.48.0.4.
	release $pool 10.48.0.4
	container_new a dock
	heddle a attach --network web --ip 10.48.0.2 dock
	[[ $(attached two web) == 10.48.0.6 ]]

	# A rootless container may ask for its previous address again.
	on_host a sh -c 'echo "$(cut -d. -f1 /proc/uptime) web c1 10.48.0.4" >/run/heddle/users.1000'
	[[ $(request $pool) == 10.48.0.7/24 ]]

	# Deleted leases of running containers are recovered first.
	on_host a rm -r /run/heddle/users.1000 /var/lib/cni/networks/web
	[[ $(request $pool) == 10.48.0.4/24 ]]
	[[ $(request $pool) == 10.48.0.7/24 ]]
}

@test "Docker's addresses stay between rangeStart and rangeEnd" {
	on_host a mkdir -p /etc/cni/net.d
	on_host a tee /etc/cni/net.d/lan.conflist <<<'{"cniVersion": "1.0.0", "name": "lan", "plugins": [{"type": "macvlan",
		"ipam": {"type": "host-local", "ranges": [[{"subnet": "10.9.0.0/24", "rangeStart": "10.9.0.201", "rangeEnd": "10.9.0.202"}]]}}]}'
	[[ $(request 10.9.0.0/24) == 10.9.0.201/24 ]]
	[[ $(request 10.9.0.0/24) == 10.9.0.202/24 ]]
	[[ $(request 10.9.0.0/24) == 'no available addresses on this pool' ]]
}

@test "the --ip-range of each family is enforced without a response from dockerd" {
	driver_call a IpamDriver.RequestPool '{"AddressSpace": "heddle", "Pool": "10.1.0.0/24", "SubPool": "10.1.0.128/25"}'
	driver_call a IpamDriver.RequestPool '{"AddressSpace": "heddle", "Pool": "fd00:1::/64", "SubPool": "fd00:1::100/120", "V6": true}'
	driver_call a NetworkDriver.CreateNetwork '{"NetworkID": "n1",
		"IPv4Data": [{"AddressSpace": "heddle", "Pool": "10.1.0.0/24", "Gateway": "10.1.0.1/24"}],
		"IPv6Data": [{"AddressSpace": "heddle", "Pool": "fd00:1::/64", "Gateway": "fd00:1::1/64"}]}'
	[[ $(request 10.1.0.0/24) == 10.1.0.128/24 ]]
	[[ $(request fd00:1::/64) == fd00:1::100/64 ]]
	driver_refused a IpamDriver.RequestPool '{"AddressSpace": "heddle", "Pool": "10.2.0.0/24", "SubPool": "x"}' 'invalid ip-range x'
	driver_call a IpamDriver.RequestPool '{"AddressSpace": "heddle", "Pool": "0.0.0.0/26"}' | jq_true '.Pool == "10.48.0.0/26"'
}

@test "a reused address has no conntrack, neighbour or name entries of its previous container" {
	local pool=10.48.0.0/24 bridge mac
	mac_is() { [[ $(in_container a stays ip neighbour show 10.48.0.2) == *"$1"* ]]; }
	heddle a network create --subnet $pool web
	bridge=$(on_host a jq -r '.plugins[0].bridge' "$(conflist_path web)")
	[[ $(attached old web) == 10.48.0.2 && $(attached stays web) == 10.48.0.3 ]]
	container_reaches a stays 10.48.0.2
	in_container a old bash -c 'echo >/dev/udp/10.48.0.1/9'
	in_container a stays bash -c 'echo >/dev/udp/10.48.0.1/9'
	host_reaches a 10.48.0.2
	heddle a detach old
	(($(flows 10.48.0.2) > 0))
	[[ -n $(on_host a ip neighbour show 10.48.0.2 dev "$bridge") ]]

	driver_call a NetworkDriver.CreateNetwork '{"NetworkID": "n1", "Options": {"com.docker.network.generic": {"network": "web"}}}'
	[[ $(request $pool) == 10.48.0.2/24 ]]
	mac=$(driver_call a NetworkDriver.CreateEndpoint '{"NetworkID": "n1", "EndpointID": "e1", "Interface": {"Address": "10.48.0.2/24"}}' |
		jq -er .Interface.MacAddress)
	wait_for has_no_flows 10.48.0.2
	(($(flows 10.48.0.3) > 0))
	[[ -z $(on_host a ip neighbour show 10.48.0.2 dev "$bridge") ]]
	wait_for mac_is "$mac"
	[[ $(heddle a names) == *stays* && $(heddle a names) != *10.48.0.2* ]]
}

@test "a start receives neither the connections nor the routes of a busy host" {
	local ids='"NetworkID": "n1", "EndpointID": "e1"' pool=10.48.0.0/24 n zone port=100
	entry() { echo "-I -p udp -t 600 --sport $((++port)) --dport 9 -s $1 -d $2 ${*:3}"; }
	heddle a network create --disable-dns --subnet $pool web
	driver_call a NetworkDriver.CreateNetwork '{"NetworkID": "n1", "Options": {"com.docker.network.generic": {"network": "web"}}}'
	container_new a dock
	n=$(($(on_host a sysctl -n net.netfilter.nf_conntrack_buckets) / 64))
	{
		for zone in '' '--orig-zone 7' '--zone 7'; do
			entry 10.48.0.2 192.0.2.1 "$zone"
			entry 192.0.2.1 10.48.0.2 "$zone"
		done
		entry 10.48.0.3 192.0.2.1
		seq "$n" | awk '{ print "-I -p udp -t 600 -s 192.0.2.1 -d 192.0.2.2 --sport", 1 + $1 % 1000, "--dport", 10 + int($1 / 1000) }'
	} | on_host a conntrack --load-file -
	seq 0 1999 | awk '{ print "route add blackhole 198.18." int($1 / 250) "." $1 % 250 }' | on_host a ip -batch -

	trace_driver -e trace=recvmsg -e verbose=none
	[[ $(request $pool) == 10.48.0.2/24 ]]
	driver_call a NetworkDriver.CreateEndpoint "{$ids, \"Interface\": {\"Address\": \"10.48.0.2/24\"}}" | jq_true .Interface
	driver_call a NetworkDriver.Join "{$ids, \"SandboxKey\": \"/run/netns/dock\"}" | jq_true .InterfaceName
	untrace_driver
	n=$(awk '/recvmsg/ && $NF ~ /^[0-9]+$/ { n += $NF } END { print n + 0 }' "$BATS_TEST_TMPDIR/trace")
	((n > 0 && n < 50000)) || fail "the driver has received $n bytes"
	# Only a dump, as before Linux 6.12, finds the entries with a zone in one direction.
	[[ $(on_host a conntrack -L -p udp --dport 9 | grep -oP 'sport=\K\d+(?= dport=9 )' | sort | xargs) == ?('103 104 ')'105 106 107' ]]
}

@test "the predefined network's pool is found although a LAN has displaced its subnet" {
	on_host a ip address add 10.87.5.5/24 dev eth0
	[[ $(request 10.86.0.0/16) == 10.86.0.2/16 ]]
	[[ $(request 10.87.0.0/16) == 'no heddle network has the subnet'* ]]
	release 10.86.0.0/16 10.86.0.2
	[[ $(request 10.86.0.0/16) == 10.86.0.2/16 ]]
}

# bats test_tags=slow
@test "dockerd: a container gets its interface only after a slow flush of the address's old flows" {
	need_dockerd
	docker_host a
	network_new a web --subnet 10.48.0.0/24
	network_new a back --subnet 10.49.0.0/24
	add_old_flow 10.48.0.2
	add_old_flow 10.49.0.2
	trace_driver -P /proc/sys/net/netfilter/nf_conntrack_count -e trace=openat -e inject=openat:delay_exit=3s:when=1

	run_tracked api web
	not has_old_flow 10.48.0.2
	has_old_flow 10.49.0.2
	docker a network connect back api 3>&- &
	wait_for at api ip link show eth1
	not has_old_flow 10.49.0.2
	wait $!
	untrace_driver
	[[ $(docker_ip a api web) == 10.48.0.2 && $(docker_ip a api back) == 10.49.0.2 ]]
	(($(grep -c DELAYED "$BATS_TEST_TMPDIR/trace") >= 2))
}

@test "Join repeats a flush that has failed, and fails if the old flows stay" {
	local id nth
	join() { echo "{\"NetworkID\": \"n1\", \"EndpointID\": \"e$1\", \"SandboxKey\": \"/run/netns/dock$1\"}"; }
	heddle a network create --disable-dns --subnet 10.48.0.0/24 web
	driver_call a NetworkDriver.CreateNetwork '{"NetworkID": "n1", "Options": {"com.docker.network.generic": {"network": "web"}}}'
	trace_driver -e trace=socket -e inject=socket:error=ENOBUFS
	for id in 2 3; do
		container_new a dock$id
		add_old_flow 10.48.0.$id
		driver_call a NetworkDriver.CreateEndpoint \
			"{\"NetworkID\": \"n1\", \"EndpointID\": \"e$id\", \"Interface\": {\"Address\": \"10.48.0.$id/24\"}}" | jq_true .Interface
		wait_for on_host a flock -n /run/heddle/docker/e$id.flush true # the background flush has failed
	done
	untrace_driver

	has_old_flow 10.48.0.2
	trace_driver -e trace=socket
	driver_call a NetworkDriver.Join "$(join 2)" | jq_true .InterfaceName
	untrace_driver
	not has_old_flow 10.48.0.2

	# Fail that socket of the next Join.  With -Z, no call of another process splits its line.
	nth=$(awk '/socket\(/ { n[$1]++ } /NETLINK_NETFILTER/ { print n[$1]; exit }' "$BATS_TEST_TMPDIR/trace")
	trace_driver -Z -e trace=socket -e "inject=socket:error=ENOBUFS:when=$nth"
	driver_refused a NetworkDriver.Join "$(join 3)" 'No buffer space available'
	untrace_driver
	grep 'NETLINK_NETFILTER.*INJECTED' "$BATS_TEST_TMPDIR/trace"
	[[ $(driver_call a NetworkDriver.DeleteEndpoint '{"NetworkID": "n1", "EndpointID": "e3"}') == '{}' ]]
	not on_host a ip link show hde3
	[[ $(on_host a ls /run/heddle/docker) != *flush* ]]
}

@test "dockerd: a restart keeps the address, and other engines stay clear of Docker's own IPAM" {
	need_dockerd
	local lan=(-d macvlan -o parent=eth0 --subnet 10.9.0.0/24 --gateway 10.9.0.1)
	docker_host a
	heddle a network create --subnet 10.48.0.0/24 web
	run_on a api web
	docker a restart -t 0 api
	[[ $(docker_ip a api web) == 10.48.0.2 ]]

	# Without --subnet, dockerd would ask for this pool forever.
	docker_refused a 'add --subnet 10.48.0.0/24' network create -d heddle --ipam-driver heddle --ipam-opt network=web -o network=web again
	docker a network create -d heddle --ipam-driver heddle --ipam-opt network=web -o network=web --subnet 10.48.0.0/24 again

	docker a network create -d heddle --ipv6 --subnet 10.6.0.0/24 --ip-range 10.6.0.64/26 --subnet fd00:6::/64 --ip-range fd00:6::100/120 own
	wait_for has_conflist a own
	[[ $(attached other own) == '10.6.0.127 fd00:6::1ff' ]]
	run_on a dock own
	container_reaches a other "$(docker_ip a dock own)"

	# Two macvlan networks on one LAN.
	heddle a network create "${lan[@]}" --ip-range 10.9.0.104/30 first
	heddle a network create "${lan[@]}" --ip-range 10.9.0.120/30 second
	run_on a one first
	run_on a two second
	[[ $(docker_ip a one first) == 10.9.0.104 && $(docker_ip a two second) == 10.9.0.120 ]]
	docker_pings a one 10.9.0.120
}

@test "macvlan networks share a subnet if their ranges are disjoint" {
	local lan=(-d macvlan -o parent=eth0 --subnet 10.9.0.0/24 --gateway 10.9.0.1) range
	heddle a network create "${lan[@]}" --ip-range 10.9.0.104/30 first
	for range in --ip-range=10.9.0.96/28 --ipv4; do
		run heddle a network create "${lan[@]}" "$range" second
		[[ $status -eq 1 && $output == *'Pool overlaps'*'an --ip-range of its own'* ]]
	done
	run heddle a network create --subnet 10.9.0.0/24 --ip-range 10.9.0.120/30 second
	[[ $status -eq 1 && $output == *'Pool overlaps'* ]]
	heddle a network create "${lan[@]}" --ip-range 10.9.0.120/30 second
	[[ $(attached one first) == 10.9.0.104 && $(attached two second) == 10.9.0.120 ]]
	container_reaches a one 10.9.0.120
	[[ $(heddle a doctor --json) != *'of second overlap'* ]]
}

@test "dockerd: an endpoint's sysctl gives a container a link-local address on a network without IPv6" {
	need_dockerd
	docker_host a
	(($(docker_major a) >= 27)) || skip "Docker has sysctls of endpoints from version 27 on"
	network_new a web
	run_tracked app name=web,driver-opt=com.docker.network.endpoint.sysctls=net.ipv6.conf.IFNAME.disable_ipv6=0
	has_link_local() { [[ $(at app ip -6 address show dev eth0) == *fe80::* ]]; }
	wait_for has_link_local
}

@test "dockerd: a network can join the predefined network bridge, with either IPAM driver" {
	need_dockerd
	docker_host a
	network_new a joined -o network=bridge --ipam-driver heddle --ipam-opt network=bridge
	network_new a own-ipam -o network=bridge --subnet 10.87.0.0/16 --ip-range 10.87.9.0/24 --gateway 10.87.0.1
	run_on a first joined
	run_on a second own-ipam
	docker_pings a first "$(docker_ip a second own-ipam)"
	docker_pings a second 10.87.0.1
}
