#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2034 # services.bash reads STATE
#
# services-mesh - the routing mesh (services' published ports on every host), with only netd's data plane
#
# covers: netd/plane/services/* lib/firewall/ruleset/mesh-addresses.h tests/lib/c/plane/* tests/lib/py/{tell,vxlan}.py

load ../../lib/plane
load ../../lib/plane-services

reply='' # as plane() sets it

setup() { lab_setup; }
teardown() { lab_teardown; }


# Three hosts, the last without a task; the clients are external, in `wire`.
lab_of_ports() {
	plane_hosts_add a b c
	plane_network_up
	nodes_up
	plane_task a c1
	plane_task b c2
	plane_service tcp/8080:80 udp/8080:80
	wait_for 30 mesh_is_up
}
mesh_is_up() {
	local h
	for h in "${HOSTS[@]}"; do is_up "$h" "$MESH" || return; done
}

# bats test_tags=kernel,br_netfilter
@test "mesh: every host's port reaches all tasks and preserves the client address, for TCP, UDP, IPv4 and IPv6" {
	local on h n
	lab_of_ports
	for on in $(br_netfilter_values); do
		bridge_filter "$on"
		for h in a b c; do
			n=$(host_index $h)
			[[ $(task_replies wire "10.99.0.$n" 25 tcp 8080 | sort -u | xargs) == "c1 10.99.0.254 c2 10.99.0.254" ]]
			[[ $(task_replies wire "fd99::$n" 25 tcp 8080 | sort -u | xargs) == "c1 fd99::254 c2 fd99::254" ]]
			[[ $(tasks_reached wire "10.99.0.$n" 25 udp 8080) == "c1 c2" ]]
			[[ $(tasks_reached wire "fd99::$n" 25 udp 8080) == "c1 c2" ]]
		done
	done
}

@test "mesh: hosts and containers reach published ports, too" {
	local on from
	lab_of_ports
	plane_container_add a c3
	for on in $(br_netfilter_values); do
		bridge_filter "$on"
		for from in a b c c1 c3; do
			[[ $(tasks_reached $from 10.99.0.1 25 tcp 8080) == "c1 c2" ]] || fail "br_netfilter $on, from $from"
			# Its IPv6 address is not known to be a node's, and b has a task itself.
			[[ $(tasks_reached $from fd99::1 25 tcp 8080) == "c1 c2" ]] || fail "br_netfilter $on, from $from, IPv6"
		done
		for from in a c; do [[ $(tasks_reached $from 127.0.0.1 25 tcp 8080) == "c1 c2" ]] || fail "br_netfilter $on, 127.0.0.1 of $from"; done
	done
}

@test "mesh: a host process keeps a port that it has bound, and is reported as its holder" {
	lab_of_ports
	background a socat TCP6-LISTEN:8080,fork,reuseaddr,ipv6only=0 'SYSTEM:echo host'
	answers_itself() { [[ $(tasks_reached wire 10.99.0.1 4 tcp 8080) == host ]]; }
	wait_for 30 answers_itself
	[[ $(tasks_reached wire 10.99.0.2 25 tcp 8080) == "c1 c2" ]]
	plane a holder 8080
	[[ $reply == "ok a program of this host" ]]
	plane b holder 8080
	[[ $reply == "ok the service" ]]
}
# Otherwise any local user could intercept the service's clients.
@test "mesh: a program of an ordinary user takes no port of a service" {
	lab_of_ports
	background a setpriv --reuid 2001 --regid 2001 --clear-groups socat TCP6-LISTEN:8080,fork,reuseaddr,ipv6only=0 'SYSTEM:echo user'
	wait_for_server tcp 8080 in_ns a
	plane a flush
	[[ $(tasks_reached wire 10.99.0.1 25 tcp 8080) == "c1 c2" ]]
	[[ $(tasks_reached a 10.99.0.1 25 tcp 8080) == "c1 c2" ]]
	plane a holder 8080
	[[ $reply == "ok the service" ]]
}

# netd cannot tell a client's socket from one of Podman 6, whose DNAT comes first in any case.
@test "mesh: a socket that is only bound takes no clients from a service" {
	lab_of_ports
	mkdir -p /run/libpod
	background a python3 -c 'if 1:
		import pathlib, signal, socket, sys
		held = socket.socket()
		held.bind(("", 8080))
		pathlib.Path("/proc/self/comm").write_text("conmon")
		pathlib.Path(sys.argv[1]).touch()
		signal.pause()' "$BATS_TEST_TMPDIR/bound"
	wait_for test -e "$BATS_TEST_TMPDIR/bound"
	plane a flush
	[[ $(tasks_reached a 10.99.0.1 25 tcp 8080) == "c1 c2" ]]
}

@test "mesh: a process bound to 127.0.0.1 keeps the port there, and the service gets all other addresses" {
	lab_of_ports
	background a socat TCP4-LISTEN:8080,bind=127.0.0.1,fork,reuseaddr 'SYSTEM:echo host'
	wait_for_server tcp 8080 in_ns a
	plane a flush
	leaves_loopback() { [[ $(tasks_reached a 127.0.0.1 4 tcp 8080) == host ]]; }
	wait_for 30 leaves_loopback
	[[ $(tasks_reached a 10.99.0.1 25 tcp 8080) == "c1 c2" ]]
	[[ $(tasks_reached wire 10.99.0.1 25 tcp 8080) == "c1 c2" ]]
	plane a holder 8080
	[[ $reply == "ok the service" ]]
}

# Another node can define a network whose subnet contains the host's address.
@test "mesh: a remote task with an address of this host does not expose this host's ports" {
	lab_of_ports
	background c "$PY_DIR/tell.py" serve host
	wait_for 300 listens_at c
	in_ns c ip address add "$(ip4_of c1)/32" dev lo
	in_ns c ip address add "$(ip4_of c2)/32" dev lo
	not in_ns wire socat -u /dev/null TCP:10.99.0.3:8080,connect-timeout=1
	in_ns c ip address flush dev lo to 10.1.0.0/24
	[[ $(tasks_reached wire 10.99.0.3 25 tcp 8080) == "c1 c2" ]]
}

@test "mesh: published ports reach an internal network, which only replies can leave" {
	local on h c
	plane_hosts_add a b c
	plane_network_up internal,pin
	nodes_up
	plane_task a c1
	plane_task b c2
	plane_service internal tcp/8080:80 udp/8080:80
	wait_for 30 mesh_is_up
	in_ns wire ip route add 10.1.0.0/24 via 10.99.0.1
	for on in $(br_netfilter_values); do
		bridge_filter "$on"
		# As a curious container does.
		for c in c1 c2; do in_ns $c ip route replace default via 10.1.0.1; done
		not in_ns c1 ping -q -n -c 1 -W 1 10.99.0.254
		not in_ns wire ping -q -n -c 1 -W 1 "$(ip4_of c1)"
		for c in c1 c2; do
			in_ns $c ip route del default
			in_ns $c ip -6 route flush default
		done
		for h in 1 3; do
			[[ $(tasks_reached wire "10.99.0.$h" 25 tcp 8080) == "c1 c2" ]]
			[[ $(tasks_reached wire "fd99::$h" 25 udp 8080) == "c1 c2" ]]
		done
		for h in a c; do [[ $(tasks_reached $h 127.0.0.1 25 tcp 8080) == "c1 c2" ]]; done
	done
}

@test "mesh: host mode opens a port only on hosts with tasks, for their local tasks" {
	plane_hosts_add a b c
	plane_network_up
	nodes_up
	plane_task a c1
	plane_task b c2
	plane_service tcp/8080:80/host
	[[ $(tasks_reached wire 10.99.0.1 10 tcp 8080) == c1 ]]
	[[ $(tasks_reached wire 10.99.0.2 10 tcp 8080) == c2 ]]
	[[ $(tasks_reached wire 10.99.0.3 1 tcp 8080) == ConnectionRefusedError ]]
}

@test "mesh: one client port can connect to the same task through two hosts" {
	lab_of_ports
	unset "TASKS[c2]"
	plane_service tcp/8080:80
	in_ns wire "$PY_DIR/tell.py" twins 5000 10.99.0.2 10.99.0.3 8080 >"$BATS_TEST_TMPDIR/twins"
	[[ $(<"$BATS_TEST_TMPDIR/twins") == "2 answers" ]]
}

@test "mesh: large requests and replies pass" {
	local ip size
	lab_of_ports
	for ip in 10.99.0.3 fd99::3; do
		[[ $(in_ns wire "$PY_DIR/tell.py" echo 1000000 "$ip" 8080) == "1000000 bytes" ]]
		# A packet that fits only the client's own MTU, and fragments.
		for size in 1450 20000; do
			in_ns wire ip route flush cache
			in_ns wire ip -6 route flush cache
			[[ $(in_ns wire "$PY_DIR/tell.py" datagram "$size" "$ip" 8080) == [12]" sent" ]]
		done
	done
}

# The mesh's bridge keeps its MTU, as after a boot at which the cluster's tunnel came up late.
@test "mesh: clients learn the mesh's MTU when the underlay's shrinks" {
	local h
	lab_of_ports
	for h in a b c; do in_ns $h ip link set eth0 mtu 1340; done
	learns_mtu() {
		for h in a b c; do plane $h vtep "$(vtep_of $h)"; done
		in_ns wire "$PY_DIR/tell.py" datagram 1280 10.99.0.3 8080
		in_ns wire ip route get 10.99.0.3 | grep -q 'mtu 1290'
	}
	wait_for 30 learns_mtu
	[[ $(in_ns wire "$PY_DIR/tell.py" datagram 1280 10.99.0.3 8080) == *" sent" ]]
}

@test "mesh: connections survive a flush, a kill and a restart, and a removed port is closed" {
	lab_of_ports
	plane_hold wire 10.99.0.3 8080
	# A packet that comes between the flush and the repair ends a connection: an acknowledgement may still be due.
	wait_for 30 is_quiet wire 8080
	in_ns c nft flush ruleset
	wait_for 30 has_elements c port_task4 6 # TCP has two slots for retries
	wait_for 30 has_elements c away4 2
	wait_for 30 in_ns c nft list chain inet heddle_services mesh-way
	still_echoes flushed
	plane_kill c
	still_echoes killed
	[[ $(tasks_reached wire 10.99.0.3 25 tcp 8080) == "c1 c2" ]]
	plane_start c
	announce_nodes c
	plane_serve c
	plane_service_on c tcp/8080:80 udp/8080:80
	plane c sweep
	plane c settle
	plane c flush
	still_echoes restarted
	[[ $(tasks_reached wire 10.99.0.3 25 tcp 8080) == "c1 c2" ]]
	plane_service_on c
	[[ $(tasks_reached wire 10.99.0.3 1 tcp 8080) == ConnectionRefusedError ]]
	wait_for 30 not link_exists c "$MESH"
	not in_ns c nft list chain inet heddle_services mesh-way
}

@test "mesh: an existing connection survives when its task stops getting new ones, for any reason" {
	local only other why
	lab_of_ports
	plane_hold wire 10.99.0.3 8080
	for why in draining doubted failing dead; do
		for only in c1 c2; do
			other=c$((3 - ${only#c}))
			STATE=(["$other"]=$why)
			plane_service tcp/8080:80
			[[ $(tasks_reached wire 10.99.0.3 10 tcp 8080) == "$only" ]] || fail "$other is $why, and gets connections"
			still_echoes "$other-$why"
		done
	done
	# If all tasks are on suspect nodes they are still tried; if all nodes are dead they are not.
	STATE=([c1]=doubted [c2]=doubted)
	plane_service tcp/8080:80
	[[ $(tasks_reached wire 10.99.0.3 25 tcp 8080) == "c1 c2" ]]
	STATE=([c1]=dead [c2]=dead)
	plane_service tcp/8080:80
	[[ $(tasks_reached wire 10.99.0.3 1 tcp 8080) == ConnectionRefusedError ]]
	still_echoes to-the-end
}

# is_quiet HOST PORT: its connection there got nothing for 0.3 s
is_quiet() { in_ns "$1" ss -tinH dport = ":$2" | grep -qE 'lastrcv:([3-9][0-9]{2}|[0-9]{4,})'; }

# ---- coexistence with other programs -----------------------------------------------------

# guest_add HOST: behind a bridge of another program, which masquerades it as Docker and libvirt do
guest_add() {
	netns_add guest
	in_ns "$1" ip link add name br9 type bridge
	in_ns "$1" ip addr add 172.30.0.1/24 dev br9
	in_ns "$1" ip addr add fd30::1/64 dev br9 nodad
	in_ns "$1" ip link set dev br9 up
	in_ns "$1" ip link add name vnet9 type veth peer name eth0 netns "$(netns_name guest)"
	in_ns "$1" ip link set dev vnet9 master br9 up
	in_ns guest ip link set dev eth0 up
	in_ns guest ip addr add 172.30.0.2/24 dev eth0
	in_ns guest ip addr add fd30::2/64 dev eth0 nodad
	in_ns guest ip route add default via 172.30.0.1
	in_ns guest ip route add default via fd30::1
	in_ns "$1" iptables -t nat -A POSTROUTING -s 172.30.0.0/24 ! -o br9 -j MASQUERADE
	in_ns "$1" ip6tables -t nat -A POSTROUTING -s fd30::/64 ! -o br9 -j MASQUERADE
	wait_for 30 is_up "$1" br9
	wait_for 30 is_up guest eth0
}

# bats test_tags=slow
@test "mesh: masqueraded guests of another program reach every task" {
	local on at proto
	lab_of_ports
	guest_add c
	for on in $(br_netfilter_values); do
		bridge_filter "$on"
		for at in 10.99.0.3 fd99::3 172.30.0.1; do
			for proto in tcp udp; do
				[[ $(tasks_reached guest "$at" 25 $proto 8080) == "c1 c2" ]] || fail "br_netfilter $on, $at, $proto"
			done
		done
		[[ $(in_ns guest "$PY_DIR/tell.py" echo 1000000 10.99.0.3 8080) == "1000000 bytes" ]]
	done
}

# bats test_tags=slow
@test "mesh: third-party policy rules and rp_filter do not divert its packets, and its deleted rule is restored" {
	local h
	lab_of_ports
	all_answer() { [[ $(tasks_reached wire 10.99.0.3 25 tcp 8080) == "c1 c2" && $(tasks_reached wire fd99::3 25 tcp 8080) == "c1 c2" ]]; }
	# Like a full-tunnel VPN: rules without a priority come first.
	in_ns c ip link add name tun9 type bridge
	in_ns c ip link set dev tun9 up
	for family in -4 -6; do
		in_ns c ip $family route add default dev tun9 table 51820
		in_ns c ip $family rule add not fwmark 51820 table 51820
		in_ns c ip $family rule add table main suppress_prefixlength 0
	done
	wait_for 30 all_answer
	before_reconciliation c rule_is_removed c
	all_answer
	# As "sysctl --system" does, with a file that has net.ipv4.conf.*.rp_filter.
	for h in a b c; do before_reconciliation "$h" filter_is_strict "$h"; done
	all_answer
	plane c settle
	plane_service
	wait_for 30 not has_rule c -4
	not has_rule c -6
}
rule_is_removed() {
	local family
	for family in -4 -6; do
		in_ns "$1" ip $family rule del table 1045104 protocol 105
		wait_for 30 has_rule "$1" $family
	done
}
filter_is_strict() {
	# shellcheck disable=SC2016 # the shell in there is meant
	in_ns "$1" sh -c 'for file in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 1 >"$file"; done'
	wait_for 30 is_loose "$1"
}
is_loose() { [[ $(in_ns "$1" sysctl -n "net.ipv4.conf.$MESH.rp_filter") == 2 ]]; }
has_rule() { [[ $(in_ns "$1" ip "$2" rule show table 1045104) == *'proto 105'* ]]; }

@test "mesh: a VPN fwmark that includes the mesh's bit is not routed into the mesh, also after an earlier release's rule" {
	plane_hosts_add a b
	in_ns a ip rule add priority 104 fwmark 0x4000000/0x4000000 table 1045104 protocol 105
	plane_network_up
	nodes_up
	plane_task b c2
	plane_service tcp/8080:80
	takes_exact_marks() { [[ $(in_ns a ip rule show table 1045104 | grep 'proto 105' | grep -o 'fwmark [^ ]*') == 'fwmark 0x4000000/0xfffff000' ]]; }
	wait_for 30 takes_exact_marks
	wait_for 30 mesh_is_up
	[[ $(in_ns a ip route get 10.99.0.254 mark 0x6d6f6c65) != *"$MESH"* ]]
	in_ns a "${PING_ONCE[@]}" -m $((0x6d6f6c65)) 10.99.0.254
	# Like wg-quick, it saves the fwmark in the connmark, where published ports also use a bit.
	in_ns a nft 'add table inet vpn; add chain inet vpn out { type filter hook output priority -160; }
		add rule inet vpn out meta mark 0x6d6f6c65 ct mark set meta mark'
	in_ns a "${PING_ONCE[@]}" -m $((0x6d6f6c65)) 10.99.0.254
	answers() { [[ $(tasks_reached wire 10.99.0.1 1 tcp 8080) == c2 ]]; }
	wait_for 30 answers
}

@test "mesh: forwarding is enabled only with the first container or published port, and only for their families" {
	plane_hosts_add a b
	forwarding() { in_ns "$1" sysctl -n net.ipv4.ip_forward net.ipv6.conf.all.forwarding | xargs; }
	forwards() { [[ $(forwarding "$1") == "$2" ]]; }
	in_ns a sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0
	plane_network_up
	nodes_up
	forwards a '0 0'
	plane a service "$SERVICE" "$ID" "$VIP4" 10.1.0.2 tcp/8080:80
	plane a flush
	wait_for 30 is_up a "$MESH"
	forwards a '2 0'
	plane_service_on a tcp/8080:80
	wait_for 30 forwards a '2 2'
	forwards b '0 0'
	plane_container_add b c1
	forwards b '2 2'
}

# bats test_tags=slow
@test "mesh: a UDP flow that started before its port had a backend is served as soon as there is one" {
	plane_hosts_add a b
	plane_network_up
	nodes_up
	plane_task a c1
	chat wire 10.99.0.1 8080
	wait_for 30 chat_goes_to a 10.99.0.1
	plane_service udp/8080:80
	wait_for 30 chat_goes_to a "$(ip4_of c1)"
	plane_service
	wait_for 30 chat_goes_to a 10.99.0.1
	before_reconciliation a program_ends
	# A host-mode port whose task is replaced.
	plane_service udp/8080:80/host
	wait_for 30 chat_goes_to a "$(ip4_of c1)"
	unset "TASKS[c1]"
	plane_service udp/8080:80/host
	wait_for 30 chat_goes_to a 10.99.0.1
	plane_task a c3
	plane_service udp/8080:80/host
	wait_for 30 chat_goes_to a "$(ip4_of c3)"
	# The datagram comes before the rules are back.
	plane_kill a
	in_ns a nft flush ruleset
	in_ns a conntrack -F
	in_ns a nft 'add table inet any; add chain inet any in { type filter hook input priority 0; }; add rule inet any in ct state new'
	wait_for 30 chat_goes_to a 10.99.0.1
	plane_start a
	announce_nodes a
	plane_serve a
	plane_service_on a udp/8080:80/host
	plane a settle
	wait_for 30 chat_goes_to a "$(ip4_of c3)"
}

# A host process holds the port until it exits.
program_ends() {
	background a socat -u UDP4-RECV:8080 /dev/null
	local program=$!
	wait_for_server udp 8080 in_ns a
	plane_service udp/8080:80
	wait_for 30 chat_goes_to a 10.99.0.1
	kill "$program"
	wait_for 30 chat_goes_to a "$(ip4_of c1)"
	plane_service
	wait_for 30 chat_goes_to a 10.99.0.1
}

# ---- missing host features ----------------------------------------------------------------

@test "mesh: on a host with IPv6 disabled, ports and VIPs reach the tasks over IPv4" {
	local host
	printf '#!/bin/sh\nexec unshare --mount sh -c '"'mount --bind /proc/sys/net/ipv6 /proc/sys/net/ipv6
		mount -o remount,bind,ro /proc/sys/net/ipv6; exec %s'\n" "$PLANE" >"$BATS_TEST_TMPDIR/plane"
	chmod +x "$BATS_TEST_TMPDIR/plane"
	PLANE=$BATS_TEST_TMPDIR/plane plane_hosts_add a
	plane_hosts_add b
	in_ns a sysctl -qw net.ipv6.conf.all.disable_ipv6=1
	plane_network_up
	nodes_up
	plane_task a c1
	plane_task b c2
	plane_service tcp/8080:80 udp/8080:80
	wait_for 30 is_up a "$MESH"
	for host in 1 2; do
		[[ $(tasks_reached wire "10.99.0.$host" 25 tcp 8080) == "c1 c2" ]]
		[[ $(tasks_reached wire "10.99.0.$host" 25 udp 8080) == "c1 c2" ]]
	done
	[[ $(tasks_reached c1 "$VIP4" 25) == "c1 c2" ]]
	unset "TASKS[c1]"
	plane_service tcp/8080:80 udp/8080:80
	[[ $(tasks_reached c1 "$VIP4" 10) == c2 && $(tasks_reached wire 10.99.0.1 10 tcp 8080) == c2 ]]
	[[ $(balances a failures) == 0 ]]
}

# service_refused HOST ERRNO [WORDS…]: as plane_service_on, where the kernel refuses a part
service_refused() {
	local words
	mapfile -t words < <(task_args_of "$1")
	plane_asked "$1" service "$SERVICE" "$ID" "$VIP4,$VIP6" "$(host_addresses_of "$1")" "${@:3}" "${words[@]}"
	plane_asked "$1" flush
	[[ $reply == "error $2 "*$MESH* ]] || fail "$reply"
}

@test "mesh: if the mesh cannot be created, VIPs reach all tasks and ports reach local ones" {
	plane_hosts_add a b
	in_ns a ip link add name "$MESH" type bridge
	plane_network_up
	nodes_up
	plane_task a c1
	plane_task b c2
	unset "TASKS[c2]"
	service_refused a 17 tcp/8080:80
	[[ $(tasks_reached wire 10.99.0.1 4 tcp 8080) == c1 ]]
	TASKS[c2]=b
	service_refused a 17 tcp/8080:80
	plane_service_on b tcp/8080:80
	[[ $(tasks_reached c1 "$VIP4" 25) == "c1 c2" ]]
	[[ $(tasks_reached c1 "$VIP6" 25) == "c1 c2" ]]
	in_ns a ip link del dev "$MESH"
	wait_for 30 is_up a "$MESH"
	plane a flush
	[[ $(tasks_reached wire 10.99.0.1 25 tcp 8080) == "c1 c2" ]]
}

@test "mesh: with read-only sysctls, VIPs reach all tasks" {
	printf '#!/bin/sh\nexec unshare --mount sh -c '"'mount --bind /proc/sys /proc/sys; mount -o remount,bind,ro /proc/sys; exec %s'\n" \
		"$PLANE" >"$BATS_TEST_TMPDIR/plane"
	chmod +x "$BATS_TEST_TMPDIR/plane"
	PLANE=$BATS_TEST_TMPDIR/plane plane_hosts_add a
	plane_hosts_add b
	in_ns a sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
	plane_network_up
	nodes_up
	plane_task a c1
	plane_task b c2
	service_refused a 30 tcp/8080:80
	plane_service_on b tcp/8080:80
	[[ $(tasks_reached c1 "$VIP4" 25) == "c1 c2" ]]
}

@test "mesh: traffic from non-members is dropped" {
	lab_of_ports
	local a_mac
	a_mac=$(link_json a eth0 .address)
	"$PY_DIR/vxlan.py" "$(netns_path wire)" w0 "$a_mac" 10.99.0.254 10.99.0.1 16777104 \
		"$(link_json a "$MESH" .address)" 10.1.0.77 "$(ip4_of c1)" stranger
	wait_for 30 dropped_some a
}
dropped_some() { in_ns "$1" nft list chain inet heddle_overlay received | grep -q 'packets [1-9]'; }
