#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle-ports - the relay for clients of published ports that DNAT cannot serve (portmap.bash)
#
# covers: libexec/ports/* libexec/heddle-ports.c lib/firewall/ports/port-relay-process.* lib/firewall/ports/port-relay-*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # that shell's variable; bats runs each test in a subshell; variables of tests/lib

load ../../lib/cni
load portmap

keeper() { ps -o ppid= "$(relay_pid)" | tr -d " "; }
runs() { in_ns host ss -Hltnp src 169.254.53.54 | grep -q heddle-ports; }
kill_relay() {
	local worker keeper
	worker=$(relay_pid) keeper=$(keeper)
	kill_and_wait "$worker"
	# The supervisor exits with its worker.
	wait_for 30 is_dead "$keeper"
}
ended() { ! runs && [[ $(in_ns host nft list chains) != *'chain relay'* ]]; }

ONLY_IP4='.ipam.ranges |= .[:1]'
AUTO='.relay = "auto"'

is_near() { [[ -n $(link_local_address "$1" "$2") && -n $(in_ns "$1" ip -6 route show fe80::/64 dev "$2") ]]; }

@test "::1, a link-local client and IPv6 lead to a container, which has IPv6 or has it not" {
	local near c
	wait_for 30 is_near host wan0
	wait_for 30 is_near outside eth0
	near=$(link_local_address host wan0)
	plug c1 "$ONLY_IP4"
	[[ -z $ip6 ]]
	add c1 "$(port_mapping 8001 80) $(port_mapping 5001 53 udp)" "$AUTO"
	assert_ok
	publish c2 "$(port_mapping 8002 80) $(port_mapping 5002 53 udp)" "$AUTO"
	for c in 1 2; do
		ports_serve "c$c" 80 53
		assert_answer "c$c 80 *"$'\n'"c$c 53 *" host tcp ::1 "800$c" , udp ::1 "500$c"
		assert_answer "c$c 80 *"$'\n'"c$c 53 *" outside tcp "$near%eth0" "800$c" , udp "$near%eth0" "500$c"
	done
	assert_answer "c1 80 192.0.0.8"$'\n'"c1 53 192.0.0.8" outside tcp "$WAN6" 8001 , udp "$WAN6" 5001
	assert_answer "c2 80 100:0:0:1::8" outside tcp "$near%eth0" 8002
	assert_answer "c1 80 10.75.0.1"$'\n'"c1 80 10.75.0.1" host tcp ::1 8001 , tcp "$WAN6" 8001
	assert_answer "c2 80 $OUTSIDE6" outside tcp "$WAN6" 8002

	# Ports that are not published are the host's own.
	assert_closed host tcp ::1 8003
	assert_closed outside tcp "$WAN6" 8003

	# It exits with the last container that has a published port.
	unpublish c1 "$(port_mapping 8001 80) $(port_mapping 5001 53 udp)"
	runs
	unpublish c2 "$(port_mapping 8002 80) $(port_mapping 5002 53 udp)"
	wait_for 30 ended
}

@test "a port at ::1 is open only there, and leaves the host's other addresses to its programs" {
	local c
	br_netfilter 1
	plug c1 "$ONLY_IP4"
	add c1 "$(port_mapping 8001 80 tcp ::1) $(port_mapping 8001 80 udp ::1)" "$AUTO"
	assert_ok
	publish c2 "$(port_mapping 8002 80 tcp ::1) $(port_mapping 8002 80 udp ::1)" "$AUTO"
	background host socat "TCP6-LISTEN:8001,bind=[$WAN6],fork,reuseaddr" SYSTEM:'echo program'
	wait_for_server tcp 8001 in_ns host
	for c in 1 2; do
		ports_serve "c$c" 80
		assert_answer "c$c 80 *"$'\n'"c$c 80 *" host tcp ::1 "800$c" , udp ::1 "800$c"
		assert_closed host tcp 127.0.0.1 "800$c"
	done
	assert_closed outside tcp "$WAN6" 8002
	assert_closed host tcp "$WAN6" 8002
	[[ $(read_from host "TCP6:[$WAN6]:8001") == program && $(read_from outside "TCP6:[$WAN6]:8001") == program ]]
	unpublish c1 "$(port_mapping 8001 80 tcp ::1) $(port_mapping 8001 80 udp ::1)"
	unpublish c2 "$(port_mapping 8002 80 tcp ::1) $(port_mapping 8002 80 udp ::1)"
	wait_for 30 ended
}

@test "in a chain the port stays closed to outside IPv6 clients, as with the upstream plugin" {
	wait_for 30 is_near host wan0
	wait_for 30 is_near outside eth0
	plug c1 "$ONLY_IP4"
	add c1 "$(port_mapping 8001 80) $(port_mapping 5001 53 udp)"
	assert_ok
	publish c2 "$(port_mapping 8002 80)"
	ports_serve c1 80 53
	ports_serve c2 80
	assert_answer "c1 80 $OUTSIDE4"$'\n'"c2 80 $OUTSIDE6" outside tcp "$WAN4" 8001 , tcp "$WAN6" 8002
	assert_closed outside tcp "$WAN6" 8001
	assert_closed outside udp "$WAN6" 5001
	assert_closed outside tcp "$(link_local_address host wan0)%eth0" 8002
	assert_answer "c1 80 10.75.0.1" host tcp ::1 8001
	add c1 "$(port_mapping 8001 80)" '.relay = "always"'
	assert_error 7 relay
}

@test "an IPv4 host address, ACLs and snat false each keep IPv6 clients out" {
	plug c1 "$ONLY_IP4"
	local ip1=$ip
	add c1 "$(port_mapping 8080 80 tcp 0.0.0.0)" "$AUTO"
	assert_ok
	ports_serve c1 80
	assert_answer "c1 80 $OUTSIDE4" outside tcp "$WAN4" 8080
	assert_closed outside tcp "$WAN6" 8080
	plug c2 "$ONLY_IP4"
	add c2 "$(port_mapping 8081 81)" "$AUTO | .snat = false"
	assert_ok
	ports_serve c2 81
	assert_closed outside tcp "$WAN6" 8081

	# A container's ACL lists its clients, and heddle-ports is not among them.
	unpublish c1 "$(port_mapping 8080 80 tcp 0.0.0.0)"
	add c1 "$(port_mapping 8080 80)" "$AUTO"
	assert_ok
	assert_answer "c1 80 *" outside tcp "$WAN6" 8080
	in_ns host nft add element inet heddle listed4 "{ $ip1 . \"pub0\" }"
	[[ $(ports_ask outside briefly tcp "$WAN6" 8080) != *c1* ]]
	assert_answer "c1 80 *" host tcp ::1 8080
}

@test "a broadcast reaches a published UDP port, and the reply comes from the host's address" {
	local to
	publish c1 "$(port_mapping 10001 53 udp)" "$AUTO"
	ports_serve c1 53
	in_ns outside ip route add 255.255.255.255 dev eth0
	for to in 203.0.113.255 255.255.255.255; do
		assert_answer "c1 53 192.0.0.8 by $WAN4" outside broadcast "$to" 10001
	done
	# Podman binds a socket to each UDP port that it publishes.
	background host python3 -c 'import socket, time; s = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM); s.bind(("::", 10001)); time.sleep(600)'
	bound() { [[ $(in_ns host ss -Hlnu sport 10001) ]]; }
	wait_for 30 bound
	assert_answer "c1 53 192.0.0.8 by $WAN4"$'\n'"c1 53 *" outside broadcast 203.0.113.255 10001 , udp "$WAN6" 10001
	assert_answer "c1 53 *" host udp ::1 10001

	# A neighbour's broadcast arrives once, through the bridge.
	plug c2
	[[ $(ports_ask c2 briefly broadcast 10.75.0.255 10001) != *c1* ]]
}

@test "127.0.0.1 reaches a container although the kernel does not route it" {
	publish c1 "$(port_mapping 8080 80) $(port_mapping 5353 53 udp)"
	ports_serve c1 80 53
	in_ns host nft list set inet heddle detour | grep -q elements && fail "the kernel routes it"
	in_ns host sysctl -qw net.ipv4.conf.pub0.route_localnet=0
	detours() { in_ns host nft list set inet heddle detour | grep -q tcp; }
	wait_for 30 detours
	assert_answer "c1 80 10.75.0.1"$'\n'"c1 53 10.75.0.1" host tcp 127.0.0.1 8080 , udp 127.0.0.1 5353
	assert_closed host tcp 127.0.0.1 8081
	in_ns host sysctl -qw net.ipv4.conf.pub0.route_localnet=1
	routes() { ! detours; }
	wait_for 30 routes
	assert_answer "c1 80 10.75.0.1" host tcp 127.0.0.1 8080

	# A killed relay is detected, and an ADD or a repair restarts it.
	kill_relay
	! runs || fail "it should have ended"
	cni CHECK portmap "$(publishing "$(port_mapping 8080 80) $(port_mapping 5353 53 udp)")" c1 c1 eth0
	assert_error 100 heddle-ports
	add c1 "$(port_mapping 8080 80) $(port_mapping 5353 53 udp)"
	assert_ok
	assert_answer "c1 80 *" host tcp ::1 8080
}

@test "an upgraded binary replaces the relay, and serves UDP as well" {
	local old
	mkdir "$BATS_TEST_TMPDIR/plugins"
	cp "$PLUGINS/portmap" "$PLUGINS/heddle-ports" "$BATS_TEST_TMPDIR/plugins"
	plug c1
	PLUGINS=$BATS_TEST_TMPDIR/plugins add c1 "$(port_mapping 8080 80) $(port_mapping 5353 53 udp)"
	assert_ok
	ports_serve c1 80 53
	old=$(readlink "/proc/$(relay_pid)/exe")
	[[ $old == "$BATS_TEST_TMPDIR/plugins/heddle-ports" ]]
	cp "$old" "$old.new"
	mv "$old.new" "$old"
	renewed() { [[ $(stat -Lc %i "/proc/$(relay_pid)/exe") == $(stat -c %i "$old") ]]; }
	wait_for 30 renewed
	assert_answer "c1 80 *"$'\n'"c1 53 *" host tcp ::1 8080 , udp ::1 5353
	assert_answer "c1 53 192.0.0.8 by $WAN4" outside broadcast 203.0.113.255 5353
}

@test "the relay starts while an exiting process still holds a socket" {
	plug c1
	add c1 "$(port_mapping 8080 80)"
	assert_ok
	ports_serve c1 80
	kill_relay
	in_ns host env ASAN_OPTIONS=detect_leaks=0 strace -qq -o /dev/null -e inject=bind:error=EADDRINUSE:when=2 "$PLUGINS/heddle-ports" --daemon 3>&-
	runs
	assert_answer "c1 80 *" host tcp ::1 8080
}

@test "the relay does not keep a lock that the plugin's caller has held" {
	plug c1
	{
		flock 7
		add c1 "$(port_mapping 8080 80)"
	} 7>"$BATS_TEST_TMPDIR/lock"
	assert_ok
	runs
	# The plugin's short-lived children may still have the descriptor.
	wait_for 30 flock --nonblock "$BATS_TEST_TMPDIR/lock" true
}

@test "in a nested container a port works on 127.0.0.1, or ADD reports that it does not" {
	read_only() {
		capture feed "$1" env CNI_COMMAND=ADD CNI_PATH="$PLUGINS" CNI_CONTAINERID=c1 CNI_IFNAME=eth0 CNI_NETNS="$(netns_path c1)" \
			nsenter --net="$(netns_path host)" unshare -m sh -c \
			'mount --mkdir -t tmpfs none /run/cni && mount --bind /proc/sys /proc/sys && mount -o remount,ro,bind /proc/sys && exec "$0"' \
			"$PLUGINS/portmap"
	}
	local limits='.conditionsV4 = ["ip daddr 127.0.0.1"]'
	plug c1
	ports_serve c1 80
	read_only "$(publishing "$(port_mapping 8080 80)" "$limits")"
	[[ $status == 0 && $errout == *'published ports are unreachable at 127.0.0.1: net.ipv4.conf.pub0.route_localnet is 0'* ]] || fail "it should say so"
	unpublish c1 "$(port_mapping 8080 80)" "$limits"
	read_only "$(publishing "$(port_mapping 8080 80)")"
	[[ $status == 0 && ! $errout ]] || fail "it should have nothing to say"
	assert_answer "c1 80 *" host tcp 127.0.0.1 8080

	# Plugins detect the running relay by a lock, even after the lock file was deleted.
	local nested=(nsenter --mount="/proc/$(keeper)/ns/mnt")
	"${nested[@]}" rm /run/cni/heddle.lock
	wait_for 30 "${nested[@]}" test -e /run/cni/heddle.lock
}
