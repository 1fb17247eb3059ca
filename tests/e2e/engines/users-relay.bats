#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# users-relay - users' ports obey the host's firewall, and their containers see the clients' addresses
#
# covers: libexec/ports/* libexec/users/port-forward.* lib/firewall/ports/{rootless-rules,port-relay-policy}.* host/users/port-proxy.*
# covers: tests/lib/py/port_parity.py
# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # text for other shells; what bats sets

bats_require_minimum_version 1.5.0
load users-host
load flows

setup_file() {
	users_up
	heddle a network create --subnet 10.94.0.0/24 --ipv6 --subnet fd00:94::/64 dual
	heddle a network create --subnet 10.97.0.0/24 --internal inner
}
teardown_file() { users_down; }
setup() {
	lan_up
	lan_add_ipv6
	on_host a ip route add default via 192.168.77.9
	allow 'alice web' 'alice dual'
}
teardown() {
	flows_end
	on_host a nft 'table inet site; delete table inet site'
	on_host a sh -c 'iptables -t nat -F PREROUTING; ip6tables -t nat -F PREROUTING'
	[[ $BATS_TEST_DESCRIPTION != *'ingress list'* ]] || heddle a network update --opt-rm allow-ingress dual
	users_clean
	[[ $BATS_TEST_DESCRIPTION != 'on a LAN bridge'* ]] || { heddle a network rm lanbr; on_host a ip link delete br-lan; }
}

# is_seen SOURCE [PORT]: by TCP and by UDP
is_seen() { lan_sees "$1 to *94*" "$1" "${2:-8080}" && lan_sees "$1" "$1" "${2:-8080}" udp; }
publish() {
	proxied one 8080 dual
	wait_for lan_sees '* to 10.94.0.*' 192.168.77.9 8080
}

# echo_flows SOURCE…: alice's container echoes at port 8090, and each source has two flows to it
echo_flows() {
	local pid source proto
	bare pid alice
	as alice heddle attach --network web --name echo -p 8090:90 -p 8090:90/udp "$pid"
	echo_in "$pid" 90
	wait_for eval '[[ $(on_host a nft list set inet heddle_proxies relay4 2>&1) == *"udp . 8090"* ]]'
	wait_for eval 'in_container a lan socat -T 1 - TCP:192.168.77.1:8090 <<<up | grep -q up'
	for source; do
		for proto in tcp udp; do flow_start "$source.$proto" $proto "$source" 192.168.77.1 8090 in_container a lan; done
	done
}

@test "a ban in the input rules cuts open TCP and UDP flows, and other flows outlive a repair, a flush and a restart" {
	local proto
	echo_flows 192.168.77.8 192.168.77.9
	# The rules of fail2ban's action iptables-allports.
	on_host a sh -ec 'iptables -N f2b-app; iptables -A f2b-app -j RETURN; iptables -I INPUT -j f2b-app
		iptables -I f2b-app -s 192.168.77.8 -j REJECT --reject-with icmp-port-unreachable'
	for proto in tcp udp; do wait_for flow_is_cut "192.168.77.8.$proto"; done
	[[ $(heddle a network update -o icc=false web 2>&1) != *connection* ]]
	heddle a network update --opt-rm icc web
	on_host a nft flush ruleset
	heddle a repair
	helper_stop
	helper_start
	as alice heddle ps >/dev/null
	for proto in tcp udp; do flow_goes_on "192.168.77.9.$proto"; done
}

@test "the same clients at root's DNAT and at the relay differ only as the manual says" {
	local pid namespace server
	publish
	bare pid alice
	as alice heddle attach --network dual --name same -p 8090:90 -p 8090:90/udp "$pid"
	on_host a sh -ec 'ip netns add same; ip address add 192.168.77.10/24 dev lan0; ip address add fd00:77::10/64 dev lan0 nodad'
	heddle a attach --network dual -p 8070:90 -p 8070:90/udp same
	for namespace in "/proc/$pid/ns/net" /run/netns/same; do
		read -r server < <(on_host a nsenter --net="$namespace" "$PY_DIR/port_parity.py" serve 90 3>&- 4>&-)
		PIDS+=" $server"
	done
	wait_for eval '[[ $(on_host a nft list set inet heddle_proxies relay6 2>&1) == *"udp . 8090"* ]]'
	on_host a sh -c 'exec nsenter --net=/run/netns/lan "$@" 9</proc/self/ns/net' - \
		"$PY_DIR/port_parity.py" compare 8070 8090 192.168.77.9,192.168.77.1 fd00:77::9,fd00:77::1
}

# second_port_server SOURCE-PORT: alice's container answers at UDP port 8090.  Flows outlive a test, so each needs source ports of its own.
second_port_server() {
	local pid server
	bare pid alice
	wait_for not has_server udp 8090 on_host a # the proxy of the test before
	as alice heddle attach --network dual --name second -p 8090:90/udp "$pid"
	read -r server < <(on_host a nsenter --target "$pid" --net "$PY_DIR/port_parity.py" serve 90 3>&- 4>&-)
	PIDS+=" $server"
	wait_for udp_answers "$1" w "192.168.77.9 $1"
}
# udp_answers SOURCE-PORT REQUEST PATTERN: of the first answer from any port
udp_answers() {
	# shellcheck disable=SC2053 # a pattern
	[[ $(printf %s "$2" | in_container a lan socat -t 0.5 - "UDP-DATAGRAM:192.168.77.1:8090,bind=192.168.77.9:$1" 2>&1) == $3 ]]
}

# bats test_tags=slow
@test "a UDP client keeps its port beside a program that has it, after a flush and the relay's death, and is served in a conntrack zone" {
	local pid
	second_port_server 20000
	answers on_host a -- 20001
	wait_for udp_answers 20001 w '192.168.77.9 20001'
	on_host a nft flush ruleset
	heddle a repair
	wait_for udp_answers 20001 w '192.168.77.9 20001'
	for pid in $(processes_of a); do
		[[ $(cat "/proc/$pid/comm") != @(heddle-ports|ports-keeper) ]] || kill_and_wait "$pid"
	done
	wait_for udp_answers 20002 w '192.168.77.9 20002'
	wait_for udp_answers 20001 w '192.168.77.9 *'
	udp_answers 20001 w '192.168.77.9 20001'
	on_host a nft 'table inet site { chain leaving { type filter hook output priority raw; ct zone set 5; }
		chain arriving { type filter hook prerouting priority raw; ct zone set 5; }; }'
	wait_for udp_answers 20003 w '192.168.77.9 *'
}

# bats test_tags=slow
@test "a container reaches a UDP peer whose flow has ended with the address's previous owner" {
	local pid
	second_port_server 20020
	as alice heddle detach second
	bare pid alice
	as alice heddle attach --network dual --name second "$pid"
	answers in_container a lan -- 20020
	wait_for dials_from_port_90 "$pid" 20020
}
dials_from_port_90() {
	[[ -n $(echo | on_host a nsenter --target "$1" --net socat -t 0.5 - "UDP:192.168.77.9:$2,sourceport=90") ]]
}

# bats test_tags=slow
@test "an answer from a second port obeys a forward rule, an egress list and an ingress list" {
	second_port_server 20010
	[[ $(heddle a ps) == *8090*udp* ]]
	wait_for udp_answers 20011 2 2
	on_host a nft 'table inet site { chain ban { type filter hook forward priority 0; ip daddr 192.168.77.9 drop; }; }'
	udp_answers 20011 2 ''
	on_host a nft delete table inet site
	heddle a network update --allow-egress 198.51.100.0/24 dual
	wait_for udp_answers 20012 w '192.168.77.9 20012'
	udp_answers 20011 2 ''
	udp_answers 20012 2 ''
	heddle a network update --opt-rm allow-egress dual
	wait_for udp_answers 20012 2 2
	heddle a network update --allow-ingress 192.168.77.8/32 dual
	wait_for udp_answers 20012 w ''
	udp_answers 20012 2 ''
}

@test "ufw closes a user's port, ufw allow opens it, and deny outgoing leaves it open" {
	type -P ufw >/dev/null || skip "ufw is not installed"
	publish
	on_host a ufw --force enable
	lan_sees silence 192.168.77.9 8080
	lan_sees silence fd00:77::9 8080 udp
	on_host a ufw allow 8080
	on_host a ufw default deny outgoing
	is_seen 192.168.77.9
	is_seen fd00:77::9
	heddle a why 192.168.77.9 192.168.77.1:8080
	on_host a ufw default allow outgoing
	on_host a ufw disable
}

@test "doctor and why name an output chain of the host that drops the relay's connections" {
	publish
	on_host a nft 'table inet site { chain output { type filter hook output priority 0; policy drop; ct state established,related accept; oif lo accept; meta l4proto ipv6-icmp accept; }; }'
	fails_with 'inet site' heddle a why 192.168.77.9 192.168.77.1:8080
	run heddle a doctor
	[[ $output == *'chain output of table inet site'*'heddle-ports cannot relay'* ]] || { echo "$output"; return 1; }
	on_host a nft add rule inet site output 'meta mark & 0x2000000 == 0x2000000 accept'
	is_seen 192.168.77.9
}

@test "clients keep their addresses on a host that masquerades everything, except link-local ones" {
	publish
	on_host a nft 'table inet site { chain leaving { type nat hook postrouting priority srcnat; masquerade; }; }'
	is_seen 192.168.77.9
	is_seen fd00:77::9
	lan_sees '100:0:0:1::8 to *' fe80::9%eth0 8080
}

@test "a client that comes through wg-quick's tunnel for all traffic keeps its address" {
	type -P wg-quick >/dev/null || skip "wg-quick is not installed"
	local key peer_key
	key=$(wg genkey) peer_key=$(wg genkey)
	publish
	printf '%s\n' '[Interface]' "PrivateKey = $key" 'Address = 10.2.0.2/32' '[Peer]' "PublicKey = $(wg pubkey <<<"$peer_key")" \
		'Endpoint = 192.168.77.9:51820' 'AllowedIPs = 0.0.0.0/0' | on_host a install -m 600 /dev/stdin /run/wg0.conf
	printf '%s\n' '[Interface]' "PrivateKey = $peer_key" 'Address = 10.2.0.1/24' 'ListenPort = 51820' '[Peer]' \
		"PublicKey = $(wg pubkey <<<"$key")" 'AllowedIPs = 10.2.0.2/32' | on_host a install -m 600 /dev/stdin /run/wg1.conf
	# wireguard-go would keep a pipe open.
	on_host a sh -ec 'nsenter --net=/run/netns/lan wg-quick up /run/wg1.conf; wg-quick up /run/wg0.conf
		wg set wg0 peer "$(wg show wg0 peers)" persistent-keepalive 1' >"$BATS_TEST_TMPDIR/typed" 2>&1 3>&- 4>&-
	wait_for eval '[[ $(in_container a lan "$PY_DIR/addresses.py" tcp 10.2.0.2 8080 1) == "10.2.0.1 to 10.94.0."* ]]'
	[[ $(in_container a lan "$PY_DIR/addresses.py" udp 10.2.0.2 8080 5) == 10.2.0.1 ]]
	on_host a sh -ec 'wg-quick down /run/wg0.conf; nsenter --net=/run/netns/lan wg-quick down /run/wg1.conf'
}

@test "a neighbour gets the dummy address, another network's container its own, and an internal network nothing" {
	local name proto filter
	ask() { in_container a "$1" "$PY_DIR/addresses.py" "$2" 192.168.77.1 8080 "${3:-10}"; }
	for name in dual other inner; do
		on_host a ip netns add "$name"
		heddle a attach --network "$name" "$name"
	done
	in_container a inner ip route replace default via 10.97.0.1
	publish
	for filter in 1 0; do
		on_host a sysctl -qew net.bridge.bridge-nf-call-iptables=$filter
		for proto in tcp udp; do
			[[ $(ask dual $proto) == 192.0.0.8* && $(ask other $proto) == 10.91.0.* ]]
			[[ $(ask inner $proto 0.5) != *[0-9]* ]]
		done
		is_seen 192.168.77.9
	done
}

# redirect_port_80: the lines of rootless.md, for both protocols
redirect_port_80() {
	local lines
	lines=$(grep -P '^\tip6?tables .* REDIRECT ' "$TOP_DIR/docs/rootless.md" | sed 's/eth0/lan0/; p; s/tcp/udp/')
	on_host a sh -ec "$lines"
	[[ $(on_host a iptables-save -t nat) == *REDIRECT* ]]
}

@test "behind a redirect the container sees its clients, the ingress list decides, and a DNAT to elsewhere keeps its server" {
	local source proto
	publish
	redirect_port_80
	for source in 192.168.77.9 fd00:77::9; do is_seen $source 80; done

	answers on_host a -- 8081
	on_host a iptables -t nat -I PREROUTING -s 192.168.77.8 -p tcp --dport 8080 -j REDIRECT --to-port 8081
	lan_sees '192.168.77.8 to 192.168.77.1' 192.168.77.8 8080

	heddle a network update --allow-ingress 192.168.77.9/32,fd00:77::9/128 dual
	for source in 192.168.77. fd00:77::; do
		for proto in tcp udp; do wait_for lan_sees refused ${source}8 80 $proto; done
		is_seen ${source}9 80
	done
}

# bats test_tags=slow
@test "behind a redirect ufw decides by the published port, and an internal network's container must join the other" {
	type -P ufw >/dev/null || skip "ufw is not installed"
	on_host a ip netns add inner
	heddle a attach --network inner inner
	in_container a inner ip route replace default via 10.97.0.1
	publish
	on_host a nft 'table inet site { chain arriving { type nat hook prerouting priority dstnat; tcp dport 80 redirect to 8080; }; }'
	[[ $(in_container a inner "$PY_DIR/addresses.py" tcp 10.97.0.1 80 0.5) == nothing ]]
	heddle a attach --network dual --ifname eth1 inner
	[[ $(in_container a inner "$PY_DIR/addresses.py" tcp 10.94.0.1 80 10) == '192.0.0.8 to '* ]]
	on_host a ufw --force reset
	on_host a ufw --force enable
	lan_sees silence 192.168.77.9 80
	on_host a ufw allow 8080
	lan_sees '192.168.77.9 to 10.94.0.*' 192.168.77.9 80
	on_host a ufw --force reset
}

# bats test_tags=slow
@test "behind a redirect a container with its own VPN answers the clients whose subnet it routes through its gateway" {
	local pid
	bare pid alice
	as alice heddle attach --network web --name vpn -p 8080:80 "$pid"
	answers on_host a nsenter --target "$pid" --net -- 80
	redirect_port_80
	wait_for lan_sees '192.168.77.9 to 10.90.0.*' 192.168.77.9 80
	on_host a nsenter --target "$pid" --net -- sh -ec 'ip link add tun0 up type veth peer name far; ip link set far up; ip route replace default dev tun0'
	lan_sees silence 192.168.77.9 80
	on_host a nsenter --target "$pid" --net -- ip route add 192.168.77.0/24 via 10.90.0.1
	lan_sees '192.168.77.9 to 10.90.0.*' 192.168.77.9 80
}

@test "a user's port 53 takes no container's DNS queries, also under an ingress list" {
	# asks_by_tcp ADDRESS: heddle's server answers a query with the query's ID
	asks_by_tcp() {
		in_container a asker python3 -IS -c 'import socket, sys
s = socket.create_connection((sys.argv[1], 53), 20)
s.sendall(b"\0\x17id\1\0\0\1\0\0\0\0\0\0\5asker\0\0\1\0\1")
assert s.recv(100)[2:4] == b"id"' "$1"
	}
	finds_itself() { in_container a asker busybox nslookup -type=a asker 169.254.53.53 && asks_by_tcp 169.254.53.53; }
	on_host a sysctl -qw net.ipv4.ip_unprivileged_port_start=53
	root_has asker
	proxied one 53 dual
	wait_for lan_sees '192.168.77.9 to 10.94.0.*' 192.168.77.9 53
	on_host a sysctl -qw net.ipv4.ip_unprivileged_port_start=1024
	finds_itself
	heddle a network update --allow-ingress 192.168.77.8/32 dual
	wait_for lan_sees refused 192.168.77.9 53 udp
	finds_itself
}

@test "a client's short connections outnumber the host's local ports, and leave the lower and the reserved ones alone" {
	local range source
	# Prints the sources that the container saw.  The client closes first.
	local client='import socket, sys
for _ in range(100):
    with socket.create_connection((sys.argv[1], 8090), 20) as s: print(s.recv(100).decode())'
	local server='import os, socket, threading
def serve(s, peer):
    with s: s.sendall(f"{peer[0]} {peer[1]}".encode()); s.recv(1)
listener = socket.create_server(("", 90))
print(os.getpid(), flush=True)
while True: threading.Thread(target=serve, args=listener.accept()).start()'
	local pid seen=$BATS_TEST_TMPDIR/seen
	bare pid alice
	as alice heddle attach --network web --name short -p 8090:90 "$pid"
	read -r pid < <(on_host a nsenter --target "$pid" --net -- python3 -IS -c "$server" 3>&- 4>&-)
	PIDS+=" $pid"
	wait_for lan_sees '192.168.77.9 *' 192.168.77.9 8090
	range=$(on_host a sysctl -n net.ipv4.ip_local_port_range)
	on_host a sysctl -qw net.ipv4.ip_local_port_range='20000 20031' net.ipv4.ip_local_reserved_ports=7,20029-20030
	for source in 192.168.77.1 fd00:77::1; do in_container a lan python3 -IS -c "$client" $source; done >"$seen" || :
	on_host a sysctl -qw net.ipv4.ip_local_port_range="$range" net.ipv4.ip_local_reserved_ports=
	[[ $(cut -d ' ' -f 1 "$seen" | uniq -c | xargs) == '100 192.168.77.9 100 192.0.0.8' ]]
	not grep -E ' 200(29|30)$' "$seen"
	[[ -z $(head -n 100 "$seen" | sort | uniq -d | awk '$2 < 20016') ]]
}

# on_lan_bridge GATEWAY: the network lanbr, on a bridge with the machine lan, which also has 198.51.100.7
on_lan_bridge() {
	on_host a sh -ec 'ip address flush dev lan0; ip link add br-lan up type bridge; ip link set lan0 master br-lan
		ip address add 192.168.77.1/24 dev br-lan; ip route replace default via 192.168.77.9
		ip -netns lan address add 198.51.100.7/32 dev lo'
	heddle a network create -o com.docker.network.bridge.name=br-lan -o com.docker.network.bridge.inhibit_ipv4=true \
		--subnet 192.168.77.0/24 --gateway "$1" --ip-range 192.168.77.128/26 lanbr
	allow 'alice lanbr'
	proxied one 8080 lanbr
}

# bats test_tags=br_netfilter
@test "on a LAN bridge the relay serves a port while br_netfilter is on, and otherwise the proxy" {
	local filter answer
	on_lan_bridge 192.168.77.9
	on_host a test -d /proc/sys/net/bridge || skip "kernel: no br_netfilter"
	for filter in 1 0 1; do
		on_host a sysctl -qw net.bridge.bridge-nf-call-iptables=$filter
		answer='198.51.100.7 to 192.168.77.1'
		((filter == 0)) || answer+='??'
		wait_for lan_sees "$answer" 198.51.100.7 8080 tcp 1
	done
	[[ $(heddle a ps) == *8080* ]]
}

# bats test_tags=slow
@test "on a LAN bridge whose gateway is the host, the relay needs no br_netfilter" {
	on_host a sysctl -qew net.bridge.bridge-nf-call-iptables=0
	on_lan_bridge 192.168.77.1
	wait_for lan_sees '198.51.100.7 to 192.168.77.1??' 198.51.100.7 8080
}

@test "while the relay is dead the user's proxy serves nobody else, and heddle-users starts it again" {
	local pid
	publish
	on_host a mount --bind /dev/null "$DIR/cni/heddle-ports"
	for pid in $(processes_of a); do
		[[ $(cat "/proc/$pid/comm") != @(heddle-ports|ports-keeper) ]] || kill_and_wait "$pid"
	done
	lan_sees refused 192.168.77.9 8080
	lan_sees refused fd00:77::9 8080 udp
	wait_for grep -q 'published ports are unreachable' "$DIR/helper.log"
	fails_with 'heddle-ports, which relays this client to it, does not run' heddle a why 192.168.77.9 192.168.77.1:8080
	on_host a umount "$DIR/cni/heddle-ports"
	proxied two 8081 dual
	wait_for is_seen 192.168.77.9
}

@test "the user's own proxy carries both directions at once, while the server reads nothing" {
	local pid
	bare pid alice
	as alice heddle attach --network web --name one -p 8090:90 "$pid"
	served on_host a nsenter --target "$pid" --net -- TCP4-LISTEN:90,reuseaddr SYSTEM:'head -c 30M /dev/zero; cat | wc -c'
	[[ $(on_host a sh -c 'head -c 30M /dev/zero | timeout 60 socat -t 60 - TCP:127.0.0.1:8090' | tr -d '\0') == $((30 << 20)) ]]
}

# Last, since the killed firewalld leaves its rules.
@test "firewalld decides about a user's port in both families" {
	type -P firewalld dbus-daemon >/dev/null || skip "firewalld is not installed"
	local bus=DBUS_SYSTEM_BUS_ADDRESS=unix:path=/run/test-bus
	publish
	on_host a mkdir /run/test-firewalld
	host_background a dbus-daemon --session --nofork "--address=${bus#*=}"
	PIDS+=" $!"
	wait_for on_host a test -S /run/test-bus
	host_background a env "$bus" firewalld --nofork --nopid --system-config /run/test-firewalld --log-target file --log-file /run/test-firewalld/log
	PIDS+=" $!"
	wait_for 120 on_host a env "$bus" firewall-cmd --state
	lan_sees '@(refused|silence)' fd00:77::9 8080
	lan_sees '@(refused|silence)' 192.168.77.9 8080
	on_host a env "$bus" firewall-cmd --add-port 8080/tcp --add-port 8080/udp
	is_seen 192.168.77.9
	is_seen fd00:77::9
}
