#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A host that did not forward before its first container forwards only container traffic, until the administrator
# enables forwarding
#
#	outside 203.0.113.2 ---- wan0 host vms0 10.8.0.1 ---- vm1 10.8.0.2, vm2 10.8.0.3
#	                             |
#	                             c1
#
# covers: lib/firewall/forward/transit-filter.* host/repair/forward-guard.* lib/kernel/{forwarding,forwarding-handshake,accept-ra}.*
# covers: lib/base/engine-bridges.* cli/doctor/forwarding-exposure.c cli/restore-host.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	mkdir -p "$BATS_TEST_TMPDIR"/{state,var}
	ln -s "$BATS_TEST_TMPDIR/state" "$BATS_TEST_TMPDIR/var/heddle"
	HEDDLE_IN+=(unshare --mount --propagation private sh -c 'mount --bind "$0" /var/lib && exec "$@"' "$BATS_TEST_TMPDIR/var")
	outside_add_as_router
	in_ns outside ip route add default via 203.0.113.1
	vms_add
	in_ns host sysctl -qw net.ipv4.ip_forward=0
	netns_add c1
}
teardown() { lab_teardown; }

# Virtual machines behind the administrator's own bridge.
vms_add() {
	in_ns host ip link add vms0 type bridge
	in_ns host ip address add 10.8.0.1/24 dev vms0
	in_ns host ip link set vms0 up
	local i
	for i in 1 2; do
		netns_add "vm$i"
		in_ns host ip link add "tap$i" type veth peer name eth0 netns "$(netns_name "vm$i")"
		in_ns host ip link set "tap$i" master vms0 up
		in_ns "vm$i" ip address add "10.8.0.$((i + 1))/24" dev eth0
		in_ns "vm$i" ip link set eth0 up
		in_ns "vm$i" ip route add default via 10.8.0.1
	done
}

# watch: start the watcher, as the heddle-repair unit does
watch() {
	background host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" repair --watch >/dev/null
	WATCHER=$!
	wait_for test -s "$BATS_TEST_TMPDIR/state/forwarding"
}
stop_watcher() {
	local child children
	mapfile -t children < <(pgrep -P "$WATCHER")
	kill_and_wait "$WATCHER"
	for child in "${children[@]}"; do wait_for is_dead "$child"; done
}
forwards_for() { [[ $(<"$BATS_TEST_TMPDIR/state/forwarding") == "$1" ]]; }

attach() { heddle_ok attach "$(netns_name c1)"; }

is_closed() {
	local set
	set=$(in_ns host nft list set ip heddle_transit closed 2>/dev/null) && [[ $set == *'"vms0"'* && $set == *'"wan0"'* ]]
}
is_open() { ! in_ns host nft list table ip heddle_transit >/dev/null 2>&1; }

containers_reach_all() { reaches c1 203.0.113.2 && reaches c1 10.8.0.2; }

@test "between its own networks it forwards nothing, and doctor names the rule, whose fix opens them" {
	watch
	attach
	wait_for is_closed
	containers_reach_all
	reaches vm1 10.8.0.3
	cannot_reach vm1 203.0.113.2
	cannot_reach outside 10.8.0.2
	run_heddle doctor --json
	assert_json 'length == 1 and .[0].check == "forwarding" and (.[0].finding | test("rule of table ip heddle_transit"))'
	fix=$(jq -r '.[0].fix' <<<"$out")
	run_heddle why "$(netns_name vm1)" 203.0.113.2:80
	[[ $out == *'heddle_transit drops'*"  $fix" && $errout == *'routes for other machines'*'next reboot'* ]] || fail "$out"
	in_ns host sh -ec "$fix" >/dev/null
	wait_for is_open
	reaches vm1 203.0.113.2
	reaches outside 10.8.0.2
	containers_reach_all
	heddle_ok doctor
}

@test "doctor forgets dropped packets once they have ceased, and the filter stays" {
	watch
	attach
	wait_for is_closed
	cannot_reach vm1 203.0.113.2
	run_heddle doctor
	[[ $out == *heddle_transit* ]]
	has_no_count() { in_ns host nft list chain ip heddle_transit forward | grep -q 'packets 0 ' || { sleep 1; false; }; }
	wait_for has_no_count
	heddle_ok doctor
	cannot_reach vm1 203.0.113.2
}

@test "the transit filter survives a flush and a ruleset restore, and machines on one bridge reach each other" {
	watch
	attach
	wait_for is_closed
	in_ns host nft list ruleset >"$BATS_TEST_TMPDIR/saved"
	in_ns host nft flush ruleset
	wait_for is_closed
	wait_for containers_reach_all
	in_ns host nft -f - < <(echo flush ruleset; cat "$BATS_TEST_TMPDIR/saved")
	is_closed
	cannot_reach vm1 203.0.113.2
	[[ ! -d /proc/sys/net/bridge ]] || br_netfilter 1
	reaches vm1 10.8.0.3 && containers_reach_all
}

# flood_transit: vm1 keeps sending to the outside machine, which counts what arrives
flood_transit() {
	in_ns outside nft 'add table ip t; add chain ip t in { type filter hook prerouting priority 0; }
		add rule ip t in ip saddr 10.8.0.2 udp dport 9 counter drop'
	reaches vm1 10.8.0.1
	reaches host 203.0.113.2
	background vm1 python3 -c 'import socket, sys, time
s = socket.socket(type=socket.SOCK_DGRAM)
for i in range(200000):
    s.sendto(b"", ("203.0.113.2", 9))
    if i == 0:
        open(sys.argv[1], "w").close()
    time.sleep(0.001)' "$BATS_TEST_TMPDIR/floods"
	wait_for test -e "$BATS_TEST_TMPDIR/floods"
}
drops_flood() { in_ns host nft list chain ip heddle_transit forward | grep -q 'packets [1-9]'; }
has_routed_nothing() { in_ns outside nft list chain ip t in | grep 'packets 0 '; }

@test "the first ADD routes no packet between the host's networks, and does not block its own bridge" {
	heddle_ok network create --ipv6 -o com.docker.network.bridge.name=own0 web
	# The watcher's first sync removes this table.
	in_ns host nft 'add table ip heddle_transit; add chain ip heddle_transit forward'
	watch
	wait_for is_open
	flood_transit
	heddle_ok attach --network web "$(netns_name c1)"
	in_ns host nft get element ip6 heddle_transit closed '{ vms0, wan0 }'
	not in_ns host nft get element ip heddle_transit closed '{ own0 }'
	wait_for drops_flood
	has_routed_nothing
	containers_reach_all
}

@test "a watcher that starts again routes no packet, also if it replaces an earlier release's table" {
	local handle
	closes() { in_ns host nft get element ip heddle_transit closed "{ $1 }"; }
	watch
	attach
	wait_for is_closed
	flood_transit
	stop_watcher
	in_ns host ip link add new0 up type bridge
	watch
	wait_for closes new0
	has_routed_nothing

	stop_watcher
	handle=$(in_ns host nft -a list chain ip heddle_transit forward | awk '/@sources/ { print $NF }')
	in_ns host nft delete rule ip heddle_transit forward handle "$handle"
	watch
	has_all_rules() { in_ns host nft list chain ip heddle_transit forward | grep -q @sources; }
	wait_for has_all_rules
	wait_for drops_flood
	has_routed_nothing
}

@test "a sysctl.d file enables general forwarding, before or after the first container" {
	echo net.ipv4.ip_forward=1 >"$BATS_TEST_TMPDIR/99-router.conf"
	watch
	attach
	wait_for is_closed
	in_ns host sysctl -qp "$BATS_TEST_TMPDIR/99-router.conf"
	wait_for is_open
	reaches vm1 203.0.113.2
	# As at a boot.
	heddle_ok detach "$(netns_name c1)"
	in_ns host sysctl -qw net.ipv4.ip_forward=0
	in_ns host sysctl -qp "$BATS_TEST_TMPDIR/99-router.conf"
	attach
	forwards_for containers
	[[ $(in_ns host sysctl -n net.ipv4.ip_forward) == 1 ]]
	reaches vm1 203.0.113.2 && containers_reach_all
}

@test "a host that already had containers, or has no watcher, keeps forwarding all traffic" {
	attach
	[[ $(in_ns host sysctl -n net.ipv4.ip_forward) == 2 ]]
	watch
	forwards_for all
	# As after a boot.
	in_ns host sysctl -qw net.ipv4.ip_forward=0
	netns_add c2
	heddle_ok attach "$(netns_name c2)"
	[[ $(in_ns host sysctl -n net.ipv4.ip_forward) == 2 ]]
	is_open && reaches vm1 203.0.113.2
}

forwarding() { in_ns host sysctl -n net.ipv4.ip_forward net.ipv6.conf.all.forwarding | xargs; }
has_bridge() { in_ns host ip link show "$(bridge_of "$1")" >/dev/null 2>&1; }

@test "only a non-internal container enables forwarding, for its own family; a new network or a boot does not" {
	heddle_ok network create --ipv6 dual
	heddle_ok network create --ipv6 --internal inner
	heddle_ok network create four
	has_bridge dual
	[[ $(forwarding) == '0 0' ]]
	# A boot: the bridges are gone, and heddle-repair creates them again.
	in_ns host ip link delete "$(bridge_of dual)"
	watch
	wait_for has_bridge dual
	[[ $(forwarding) == '0 0' ]]
	# So an uplink that appears only now takes router advertisements.
	in_ns host ip link add late0 type bridge
	[[ $(in_ns host sysctl -n net.ipv6.conf.late0.forwarding net.ipv6.conf.late0.accept_ra | xargs) == '0 1' ]]

	netns_add c2 c3
	heddle_ok attach --network inner "$(netns_name c2)"
	heddle_ok check "$(netns_name c2)"
	heddle_ok repair
	[[ $(forwarding) == '0 0' ]]
	heddle_ok attach --network four "$(netns_name c1)"
	[[ $(forwarding) == '2 0' ]]
	heddle_ok attach --network dual "$(netns_name c3)"
	[[ $(forwarding) == '2 2' ]]
}

@test "forwarding that the administrator set on single interfaces survives the first container and heddle's removal" {
	in_ns host sysctl -qw net.ipv4.conf.{wan0,vms0}.forwarding=1
	reaches vm1 203.0.113.2
	in_ns host ip link add other0 up type bridge
	watch
	attach
	closes_other() { in_ns host nft list set ip heddle_transit closed 2>/dev/null | grep -q other0; }
	wait_for closes_other
	reaches vm1 203.0.113.2
	heddle_ok detach "$(netns_name c1)"
	heddle_ok restore-host
	[[ $(in_ns host sysctl -n net.ipv4.ip_forward net.ipv4.conf.{wan0,vms0,other0}.forwarding | xargs) == '0 1 1 0' ]]
	reaches vm1 203.0.113.2
}

@test "a Docker host routes nothing between its networks before dockerd has started" {
	echo all >"$BATS_TEST_TMPDIR/state/forwarding"
	attach
	reaches vm1 203.0.113.2
	# As docker.socket leaves it at boot, in a /run that only the watcher sees.
	background host "${HEDDLE_IN[@]}" sh -ec 'mount -t tmpfs none /run
		python3 -c "import socket; socket.socket(socket.AF_UNIX).bind(\"/run/docker.sock\")"
		exec "$@" --cache-dir /run/empty repair --watch' sh "${HEDDLE_CMD[@]}" >/dev/null
	wait_for is_closed
	cannot_reach vm1 203.0.113.2
	containers_reach_all
}

# finds_router WORDS: doctor's only finding of the transit check contains WORDS
finds_router() {
	run_heddle doctor --json
	assert_json 'map(select(.check == "transit")) | length == 1 and (.[0].finding | test("routes between") and contains($w))' --arg w "$1"
}
finds_no_router() {
	run_heddle doctor --json
	assert_json 'all(.check != "transit")'
}

@test "doctor reports a host that routes between its networks because heddle-repair is not running" {
	heddle_ok network create web
	heddle_ok attach --network web "$(netns_name c1)"
	reaches vm1 203.0.113.2
	local plain=("${HEDDLE_IN[@]}")
	local systemd=("${plain[@]}" sh -c 'mount -t tmpfs none /run && mkdir -p /run/systemd/system && exec "$@"' sh)
	HEDDLE_IN=("${systemd[@]}")
	finds_router 'heddle-repair, which drops other traffic, is not running'
	HEDDLE_IN=("${plain[@]}")
	watch
	wait_for is_closed
	HEDDLE_IN=("${systemd[@]}")
	finds_no_router
	cannot_reach vm1 203.0.113.2
}

@test "doctor takes br-lan for one of the host's own networks, and a bridge with Docker's digits for Docker's" {
	in_ns host sysctl -qw net.ipv4.ip_forward=1
	in_ns host iptables -N DOCKER
	in_ns host sh -ec 'ip link set vms0 down; ip link set vms0 name br-lan up'
	finds_router br-lan
	in_ns host sh -ec 'ip link set br-lan down; ip link set br-lan name br-0123456789ab up'
	finds_no_router
}

@test "doctor reports a Docker host whose FORWARD accepts, unless sysctl.d makes it a router" {
	local dir=$BATS_TEST_TMPDIR/sysctl.d
	mkdir "$dir"
	HEDDLE_IN+=(sh -c 'mount --bind "$0" /etc/sysctl.d && exec "$@"' "$dir")
	in_ns host sysctl -qw net.ipv4.ip_forward=1
	finds_no_router
	in_ns host iptables -N DOCKER
	finds_router 'Docker has not set the policy of FORWARD'
	echo 'net.ipv4.ip_forward = 1' >"$dir/router.conf"
	finds_no_router
	rm "$dir/router.conf"
	finds_router FORWARD
	in_ns host sh -ec "$(jq -r '.[] | select(.check == "transit").fix | split("`")[1]' <<<"$out")"
	finds_no_router
	cannot_reach vm1 203.0.113.2
}

@test "an interface that forwarded before the first container is not opened to those that did not" {
	in_ns host sysctl -qw net.ipv4.conf.vms0.forwarding=1
	cannot_reach outside 10.8.0.2
	watch
	attach
	closes_wan() { in_ns host nft list set ip heddle_transit closed 2>/dev/null | grep -q wan0; }
	wait_for closes_wan
	containers_reach_all
	cannot_reach outside 10.8.0.2
	in_ns host sysctl -qw net.ipv4.conf.wan0.forwarding=1
	wait_for reaches outside 10.8.0.2
}

@test "the transit filter returns after its table was flushed" {
	watch
	attach
	wait_for is_closed
	in_ns host nft flush table ip heddle_transit
	wait_for cannot_reach vm1 203.0.113.2
	containers_reach_all
}

@test "an uplink that appears after an IPv6 container takes router advertisements, keeps its route, and is filtered" {
	heddle_ok network create --ipv6 one
	heddle_ok network create --ipv6 two
	watch
	heddle_ok attach --network one "$(netns_name c1)"
	netns_add router c2
	in_ns host ip link add late0 up type veth peer name eth0 netns "$(netns_name router)"
	in_ns router ip link set eth0 up
	in_ns router ip address add fe80::1/64 dev eth0 nodad
	has_default_route() { [[ $(in_ns host ip -6 route show default) == *'dev late0 proto ra'* ]]; }
	advertise() {
		in_ns router python3 -c 'import socket, struct
s = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
s.sendto(struct.pack("!BBHBBHII", 134, 0, 0, 64, 0, 1800, 0, 0), ("ff02::1", 0, 0, socket.if_nametoindex("eth0")))' &&
			has_default_route
	}
	wait_for advertise
	heddle_ok attach --network two "$(netns_name c2)"
	has_default_route
	closes_late() { in_ns host nft list set ip6 heddle_transit closed 2>/dev/null | grep -q late0; }
	wait_for closes_late
}
