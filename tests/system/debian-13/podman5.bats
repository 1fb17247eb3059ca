#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# podman5.bats - an unmodified Podman 5 with the heddle driver, on the Debian release that ships it
#
#	make test-engines SUITE=trixie				Podman 5.4
#	make test-engines SUITE=forky				Podman 5.8
#	make test-engines SUITE=experimental			Podman 6
#	make test-engines SUITE=trixie PODMAN=/opt/podman	a later Podman
#
# tests/e2e/plugins/netavark.bats tests the driver in more depth, without Podman.

bats_require_minimum_version 1.5.0
load ../../lib/debian
load ../../lib/engine
load containers
load versions

export ENGINE=debian_podman

setup_file() {
	debian_setup a
	engine_under_test Podman "$(debian_podman a --version)"
	on_host a heddle install --engine podman --write
	busybox_import debian_podman a import --quiet
}
teardown_file() { debian_teardown; }
setup() { debian_podman a network create --driver heddle --subnet 192.168.1.0/24 --ip-range 192.168.1.128/25 lows-network; }
# After each test only persistent files may remain: no bridge, nftables element or lease.
teardown() {
	debian_podman a pod rm --all --force --time 0
	debian_podman a rm --all --force --time 0
	debian_podman a network prune --force
	host_is_clean
}

start() { debian_podman a run --detach --name "$1" --network "${@:2}" bb; }

@test "containers reach each other by address and by name, and outside reaches their ports" {
	shows reach names publish clean-up
	start one lows-network -p 8080:80 -p 9000-9002:9000-9002
	start two lows-network
	[[ $(get one IPAddress lows-network) == 192.168.1.129 && $(get one Gateway lows-network) == 192.168.1.1 ]]
	serve "$(pid_of one)" 80 one
	serve "$(pid_of one)" 9001 one
	[[ $(ask two "$(get one IPAddress lows-network)" 80) == one ]]
	[[ $(ask two one 80) == one ]]
	[[ $(ask outside 203.0.113.1 8080) == one ]]
	[[ $(ask outside 203.0.113.1 9001) == one ]]
	[[ $(on_host a heddle ps --format '{{.Name}} {{.Network}}') == 'one lows-network'$'\n''two lows-network' ]]
	on_host a heddle doctor
	on_host a heddle gc
	[[ $(ask two one 80) == one ]]
}

@test "requested IPv4 and IPv6 addresses, MAC and interface name are applied" {
	shows static ipv6
	debian_podman a network create --driver heddle --ipv6 --subnet 10.81.0.0/24 --subnet fd00:81::/64 -o mtu=1400 six
	start one six:ip=10.81.0.77,ip=fd00:81::77,mac=02:00:00:00:00:77,interface_name=net7 -p 8080:80
	[[ $(get one IPAddress six) == 10.81.0.77 && $(get one GlobalIPv6Address six) == fd00:81::77 ]]
	[[ $(debian_podman a exec one cat /sys/class/net/net7/address) == 02:00:00:00:00:77 ]]
	[[ $(debian_podman a exec one cat /sys/class/net/net7/mtu) == 1400 ]]
	serve "$(pid_of one)" 80 six
	[[ $(ask outside 2001:db8::1 8080) == six && $(ask outside 203.0.113.1 8080) == six ]]
	run ! debian_podman a run --rm --network six:ip=10.81.0.77 bb true
	[[ $output == *'10.81.0.77'*'leased'* ]]
}

@test "each option of podman network create works" {
	local routes
	debian_podman a network create --driver heddle --subnet 10.82.0.0/24 --gateway 10.82.0.9 --route 10.99.0.0/16,10.82.0.5,100 \
		--label team=a --interface-name br7 --disable-dns -o metric=50 full
	debian_podman a network create --driver heddle --ignore full
	start one full
	[[ $(get one Gateway full) == 10.82.0.9 && -n $(on_host a ip link show br7) ]]
	routes=$(on_host a nsenter --target "$(pid_of one)" --net ip route show)
	[[ $routes == *'default via 10.82.0.9 dev eth0 metric 50'*'10.99.0.0/16 via 10.82.0.5 dev eth0 metric 100'* ]]
	[[ $(debian_podman a network ls --quiet --filter label=team=a) == full ]]
	[[ $(on_host a heddle network ls --filter label=team=a --format '{{.Name}}') == full ]]
	[[ $(debian_podman a exec one cat /etc/resolv.conf) != *169.254.53.53* ]]
	run ! debian_podman a network create --driver heddle --subnet 10.82.0.128/25 more
	[[ $output == *'the network full has 10.82.0.0/24'* ]]
	run ! debian_podman a network create --driver heddle --ipam-driver dhcp more
	[[ $output == *'IPAM driver dhcp'* ]]
	run ! debian_podman a network create --driver heddle --dns 169.254.53.53 more
	[[ $output == *'DNS server 169.254.53.53'* ]]
}

@test "several networks, connect, disconnect, restart and reload" {
	shows networks restart
	local mac
	debian_podman a network create --driver heddle --internal back
	start one lows-network --network back -p 8080:80
	start two back
	mac=$(get one MacAddress lows-network)
	serve "$(pid_of one)" 80 one
	[[ $(ask two "$(get one IPAddress back)" 80) == one ]]
	[[ $(ask outside 203.0.113.1 8080) == one ]]
	debian_podman a network connect lows-network two
	[[ $(ask two "$(get one IPAddress lows-network)" 80) == one ]]
	debian_podman a network disconnect lows-network two
	[[ $(ask two one 80) == one ]]
	on_host a nft flush ruleset
	debian_podman a network reload --all
	[[ $(get one MacAddress lows-network) == "$mac" ]]
	[[ $(ask outside 203.0.113.1 8080) == one ]]
	debian_podman a restart --time 0 one
	serve "$(pid_of one)" 80 one
	[[ $(ask outside 203.0.113.1 8080) == one ]]
}

# why STATUS TEXT FROM TARGET
why() {
	local code=0 said
	said=$(on_host a heddle why "$3" "$4") || code=$?
	[[ $code == "$1" && $said == *"$2"* ]] || { echo "heddle why $3 $4 says, with $code: $said"; return 1; }
}

@test "heddle why names the cause, on heddle's networks and on Podman's own" {
	local network
	local -A isolated=([lows-network]='apart and lows-network, which heddle isolates from each other'
		[own]='a rule of Podman drops the packet')
	debian_podman a network create --subnet 10.83.0.0/24 own
	debian_podman a network create --subnet 10.84.0.0/24 -o isolate=strict apart
	start lone apart
	for network in lows-network own; do
		start shop "$network"
		start db "$network" -p 8080:80
		why 1 'no program of db listens on port 80' shop db:80
		why 1 'port 8080 of this host is forwarded to db, and no program of db listens on port 80' outside 203.0.113.1:8080
		serve "$(pid_of db)" 80 db
		wait_for why 0 'It connects: shop → db' shop db:80
		why 0 'It connects: a machine outside → db' outside 203.0.113.1:8080
		why 1 'no container and no machine has the name dbb' shop dbb:80
		why 1 "${isolated[$network]}" lone "$(get db IPAddress "$network"):80"
		debian_podman a stop --time 0 db
		why 1 'port 8080 was published for db, a container of podman that stopped at 20' outside 203.0.113.1:8080
		debian_podman a rm --force --time 0 shop db
	done
}

@test "Podman restarts a container after being killed just after network setup" {
	shows kill
	start two lows-network
	# netavark sits between Podman and heddle's driver.
	on_host a sh -ec 'cd /usr/lib/netavark
		mv heddle heddle-itself
		cat >heddle
		chmod +x heddle' <<-'END'
		#!/bin/sh
		/usr/lib/netavark/heddle-itself "$@" || exit
		[ "$1" != setup ] || kill -KILL $(ps -o ppid= "$PPID")
	END
	debian_podman a create --name one --network lows-network -p 8080:80 bb
	run ! debian_podman a start one
	on_host a mv /usr/lib/netavark/heddle-itself /usr/lib/netavark/heddle
	debian_podman a start one
	serve "$(pid_of one)" 80 one
	[[ $(ask outside 203.0.113.1 8080) == one && $(ask two one 80) == one ]]
	on_host a heddle gc
	[[ $(ask outside 203.0.113.1 8080) == one ]]
}

@test "pods and builds get a network" {
	debian_podman a pod create --name pod --network lows-network -p 8080:80
	debian_podman a run --detach --pod pod --name inside bb
	serve "$(pid_of inside)" 80 inside
	[[ $(ask outside 203.0.113.1 8080) == inside ]]
	# Podman 6 mounts an overlay in TMPDIR, which therefore cannot be on the host's overlay.
	printf 'FROM bb\nRUN ip -4 address show dev eth0\n' |
		on_host a env TMPDIR=/run podman build --network lows-network - 3>&- 4>&- | grep -q 'inet 192\.168\.1\.'
}

@test "Podman and heddle attach share one network" {
	on_host a heddle network create --subnet 10.44.0.0/24 web
	debian_podman a network create --driver heddle -o network=web pweb
	run ! debian_podman a network create --driver heddle --subnet 10.44.0.0/25 more
	[[ $output == *'the network web has 10.44.0.0/24'* ]]
	start one pweb
	serve "$(pid_of one)" 80 one
	on_host a ip netns add two
	on_host a heddle attach --network web two
	[[ $(on_host a ip netns exec two socat -u -T30 "TCP4:$(get one IPAddress pweb):80" STDOUT) == one ]]
	debian_podman a rm --force --time 0 one
	on_host a heddle detach two
	on_host a ip netns del two
	on_host a heddle network rm web
}

@test "heddle attach refuses a port of a container on Podman's own network" {
	debian_podman a network create own
	start one own -p 8080:80
	serve "$(pid_of one)" 80 one
	on_host a ip netns add other
	on_host a heddle network create web
	run ! on_host a heddle attach --network web -p 8080:80 other
	[[ $output == *'container one of Podman'* ]]
	[[ $(ask outside 203.0.113.1 8080) == one ]]
	on_host a ip netns delete other
	on_host a heddle network rm web
}

user() { on_host a setpriv --reuid weaver --regid weaver --init-groups env HOME=/home/weaver XDG_RUNTIME_DIR=/run/user/weaver "$@"; }
prepare_user() {
	on_host a sh -ec 'id weaver 2>/dev/null || useradd --create-home weaver
		install -d -o weaver -g weaver -m 0700 /run/user/weaver
		[ ! -e /run/tun ] || exit 0
		mknod -m 0666 /run/tun c 10 200 # for everybody, as machines with udev have it
		mount --bind /run/tun /dev/net/tun
		mount --make-rshared /'
	on_host a podman save bb | user podman --storage-driver vfs load --quiet
}

@test "rootless Podman can use the driver" {
	prepare_user
	user podman --storage-driver vfs network create --driver heddle --subnet 192.168.1.0/24 mine
	user podman --storage-driver vfs run --detach --name one --network mine -p 8085:80 bb
	serve "$(user podman --storage-driver vfs inspect --format '{{.State.Pid}}' one)" 80 mine
	[[ $(ask outside 203.0.113.1 8085) == mine ]]
	[[ $(user podman --storage-driver vfs run --rm --network mine bb ip -4 address show dev eth0) == *'inet 192.168.1.3/24'* ]]
	user podman --storage-driver vfs rm --all --force --time 0
	# The DNS server of the user's network exits with the last container.
	user podman --storage-driver vfs run --rm --network mine bb true
	wait_for no_names
}
no_names() { ! on_host a pgrep --uid weaver --full heddle-names; }

@test "rootless Podman 6 with the forwarder pasta: published ports answer, and others stay closed" {
	local pid ip port
	[[ $(debian_podman a --version) != *' 5.'* ]] || skip "Podman 5 has no such forwarder"
	prepare_user
	# Without a default route, clients at 127.0.0.1 are reset with Podman's own driver, too.
	on_host a ip route replace default via 203.0.113.2
	on_host a tee /run/pasta.conf <<<$'[network]\nrootless_port_forwarder = "pasta"'
	rootless() { user env CONTAINERS_CONF_OVERRIDE=/run/pasta.conf podman --storage-driver vfs "$@" 3>&-; }
	rootless network create --driver heddle --ipv6 both
	rootless network create own
	rootless run --detach --name one --network both -p 8085:80 -p 127.0.0.1:8086:81 bb
	pid=$(rootless inspect --format '{{.State.Pid}}' one)
	ip=$(rootless inspect --format '{{.NetworkSettings.Networks.both.IPAddress}}' one)
	for port in 80 81 82; do serve "$pid" "$port" "port$port"; done
	[[ $(ask outside 203.0.113.1 8085) == port80 && $(ask outside 2001:db8::1 8085) == port80 ]]
	on_loopback() { [[ $(on_host a socat -T 5 -u "TCP4:127.0.0.1:$1" -) == "$2" ]]; }
	wait_for on_loopback 8085 port80
	wait_for on_loopback 8086 port81
	not ask_once outside 203.0.113.1 8086
	# A container on another network arrives as pasta's clients do, at the container's own address.
	[[ $(rootless run --rm --network own bb sh -c "nc -w 5 $ip 80; nc -w 1 $ip 82; :" </dev/null) == port80 ]]
	rootless rm --all --force --time 0
}
