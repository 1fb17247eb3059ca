#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# users-guards.bats - what a user's container cannot take from others: the table under "Rootless containers" in docs/internals/processes.md
#
# The containers are plain namespaces owned by the users.
#
# covers: libexec/heddle-users.c libexec/users/* host/users/{users-acl,recent-addresses}.* lib/firewall/ports/rootless-rules.*
# covers: lib/network/rootless-antispoof.* host/base/service-port.h tests/lib/py/users.py tests/stored/user-2.json debian/heddle.prerm
# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # text for other shells; what bats sets

bats_require_minimum_version 1.5.0
load users-host

setup_file() { users_up; }
teardown_file() { users_down; }
setup() { lan_up; }
teardown() { users_clean; }

# publishes USER ID PORT [PROTOCOL]: the user's container asks for this port of the host, and serves it at its port 80
publishes() {
	local pid proto=${4:-tcp} listen=TCP4-LISTEN
	[[ $proto == tcp ]] || listen=UDP4-RECVFROM
	bare pid "$1"
	as "$1" users.py "$(jq -nc --arg id "$2" --argjson port "$3" --arg proto "$proto" '{method: "attach", params: {network: "web",
		id: $id, ports: [{hostPort: $port, containerPort: 80, protocol: $proto}]}}')" "/proc/$pid/ns/net" >/dev/null
	served on_host a nsenter --target "$pid" --net -- "$listen:80,fork,reuseaddr" SYSTEM:"echo container of $1"
}

# lan_hears PORT WORDS: a LAN host gets WORDS from that port of the host
lan_hears() { [[ $(on_host a ip netns exec lan busybox nc -w 5 192.168.77.1 "$1" </dev/null) == "$2"* ]]; }

# lock_all [BYTE]: hold the lock on all containers, or on one, as a command would; $LOCKER is the holder's PID
lock_all() {
	read -r LOCKER < <(on_host a python3 -c '
import fcntl, os, sys, time
lock = open("/var/lib/cni/results/.heddle.lock", "r+")
fcntl.lockf(lock, fcntl.LOCK_EX, *[1, int(sys.argv[1])] if sys.argv[1:] else [])
print(os.getpid(), flush=True)
os.close(1)
time.sleep(300)' "$@" 3>&- 4>&-)
	PIDS+=" $LOCKER"
}

@test "ports: what the host, root's containers and other users have is never a user's" {
	local program
	# Like a NodePort or a VM's forwarded port: no process listens on the host.
	on_host a nft 'table ip nat { chain prerouting { type nat hook prerouting priority dstnat; tcp dport 8081 dnat to 192.168.77.9:81; }; }'
	on_host a sysctl -qw net.ipv4.ip_forward=1
	on_host a nft 'table ip back { chain postrouting { type nat hook postrouting priority srcnat; ip daddr 192.168.77.9 masquerade; }; }'
	served on_host a ip netns exec lan -- TCP4-LISTEN:81,fork,reuseaddr SYSTEM:'echo service of the host'
	served as alice -- TCP4-LISTEN:8081,fork,reuseaddr SYSTEM:'echo program of alice'
	served as alice -- TCP4-LISTEN:8080,fork,reuseaddr SYSTEM:'echo program of alice'
	program=$SERVER
	publishes alice one 8080
	publishes alice two 8081
	wait_for lan_hears 8080 'container of alice'
	lan_hears 8081 'service of the host'
	on_host a nft 'delete table ip nat; delete table ip back'
	wait_for lan_hears 8081 'container of alice'

	# It is added later, and needs no permission.
	on_host a ip netns add r1
	heddle a attach --force --network web --publish 8080:80 r1
	served on_host a ip netns exec r1 -- TCP4-LISTEN:80,fork,reuseaddr SYSTEM:'echo container of root'
	wait_for lan_hears 8080 'container of root'
	heddle a detach r1
	lan_hears 8080 'container of alice'

	# Another user's program, while alice's container cannot be changed.
	lock_all
	server_end "$program" 8080
	served as bob -- TCP4-LISTEN:8080,fork,reuseaddr SYSTEM:'echo program of bob'
	wait_for lan_hears 8080 'program of bob'
	kill "$LOCKER"
}

@test "ports: one on which anyone else listens is refused" {
	local pid port
	served on_host a -- TCP4-LISTEN:2222,fork,reuseaddr SYSTEM:'echo sshd'
	served as bob -- TCP4-LISTEN:8080,bind=192.168.77.1,fork,reuseaddr SYSTEM:'echo program of bob'
	bare pid alice
	for port in 2222 8080; do
		refused alice "cannot publish port $port/tcp: another user of this host listens on it" '{"method": "attach", "params":
			{"network": "web", "id": "one", "ports": [{"hostPort": '"$port"', "containerPort": 80, "protocol": "tcp"}]}}' "/proc/$pid/ns/net"
	done
	publishes alice one 2223
}

@test "ports: one that a service publishes is refused" {
	local pid
	on_host a sh -c 'printf "%s\n" "name = solo" "advertise = 192.168.77.1" >/run/netd.conf'
	host_background a "$NETD" --config /run/netd.conf >/dev/null 2>&1
	PIDS+=" $!"
	wait_for heddle a netd status >/dev/null
	heddle a cluster init
	heddle a network create --scope swarm --subnet 10.92.0.0/24 grid
	heddle a service create --network grid --publish 8080:80 --publish 127.0.0.1:8081:80 hello
	bare pid alice
	run as alice users.py '{"method": "attach", "params": {"network": "web", "id": "one",
		"ports": [{"hostPort": 8080, "containerPort": 80, "protocol": "tcp"}]}}' "/proc/$pid/ns/net"
	[[ $output == *"cannot publish port 8080/tcp: a service of the cluster has it"* ]]
	publishes alice two 8080 udp
	local request='{"method": "attach", "params": {"network": "web", "id": "one",
		"ports": [{"hostIP": "AT", "hostPort": 8081, "containerPort": 80, "protocol": "tcp"}]}}' at
	for at in 0.0.0.0 127.0.0.1; do
		run as alice users.py "${request/AT/$at}" "/proc/$pid/ns/net"
		[[ $output == *"cannot publish port 8081/tcp: a service of the cluster has it"* ]]
	done
	run as alice users.py "${request/AT/192.168.77.1}" "/proc/$pid/ns/net"
	[[ $output == *'"result"'* ]] || { echo "$output"; return 1; }
	heddle a cluster leave
	# The teardown kills netd, whose rules would then refuse the port in later tests.
	wait_for eval '[[ $(on_host a nft list ruleset) != *"tcp . 8080"* ]]'
}

# A client such as syslog sends continuously from one source port.
@test "ports: who gives one up gets no more of its datagrams" {
	local heard="$BATS_TEST_TMPDIR/heard"
	publishes alice one 5514 udp
	served as alice -- UDP4-RECVFROM:5514,fork SYSTEM:'echo program of alice'
	# An earlier flow would stay with the process.
	wait_for eval '[[ $(on_host a nft list table inet heddle_proxies) == *5514* ]]'
	on_host a ip netns exec lan python3 -c '
import os, socket, time
print(os.getpid(), flush=True)
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(("", 5000)); s.settimeout(0.1)
while True:
    try:
        s.sendto(b"x\n", ("192.168.77.1", 5514))
        print(s.recv(100).decode().strip(), flush=True)
    except OSError: time.sleep(0.01)' >"$heard" 3>&- 4>&- &
	wait_for test -s "$heard"
	PIDS+=" $(head -n 1 "$heard")"
	wait_for grep -q 'container of alice' "$heard"
	server_end "$SERVER" 5514
	served as bob -- UDP4-RECVFROM:5514,fork SYSTEM:'echo program of bob'
	wait_for grep -q 'program of bob' "$heard"
}

# ---- ports on restricted networks --------------------------------------------

# What a refused client sees if the kernel's reset or ICMP error may not arrive.
NO_ANSWER='@(refused|silence)'

# networks 'NAME N [OPTION…]'…: alice's networks, with the subnets 10.N.0.0/24
networks() {
	local line words
	lan_add_ipv6
	on_host a ip route add default via 192.168.77.9
	for line; do
		read -ra words <<<"$line"
		heddle a network create --subnet "10.${words[1]}.0.0/24" "${words[@]:2}" "${words[0]}" >/dev/null
		echo "alice ${words[0]}" | on_host a tee -a /etc/heddle/users >/dev/null
	done
}

host_connects() { [[ $(on_host a "$PY_DIR/addresses.py" tcp "$1" "$2" 5) != nothing ]]; }
ports_of() { heddle a ps "${@:2}" --format '{{.Name}} {{.Network}} {{.Ports}}' | sed -n "s/^$1.alice.users \(.* [0-9].*\)/\1/p"; }

@test "restrictions: an ingress list holds in both families, and for this host nothing changes" {
	local port source address
	networks 'listed 93 --allow-ingress 192.168.77.9,fd00:77::9' 'dual 94 --ipv6 --subnet fd00:94::/64 --allow-ingress 192.168.77.9,fd00:77::9'
	proxied any 8080 listed
	proxied four 0.0.0.0:8081 dual
	proxied one fd00:77::1:8082 listed
	proxied six :::8083 dual
	proxied both 8084 dual
	wait_for lan_sees '* to fd00:94::*' fd00:77::9 8084
	for port in 8080 8081 8082 8083 8084; do
		lan_sees refused fd00:77::8 "$port"
		lan_sees "$NO_ANSWER" fd00:77::8 "$port" udp
	done
	for port in 8080 8081 8083 8084; do
		lan_sees refused 192.168.77.8 "$port"
		lan_sees "$NO_ANSWER" fe80::9%eth0 "$port"
	done
	# The kernel may send the reset by another interface.  A SYN that is repeated after that has failed must not pass.
	lan_sees "$NO_ANSWER" fe80::9%eth0 8080 tcp 6
	lan_sees "$NO_ANSWER" fe80::9%eth0 8080 udp
	lan_sees '* to 10.93.0.*' 192.168.77.9 8080
	lan_sees 192.168.77.9 192.168.77.9 8080 udp
	lan_sees '* to 10.94.0.*' 192.168.77.9 8081
	# Only the published address is closed.
	lan_sees '* to 192.168.77.1' 192.168.77.8 8082
	for address in 127.0.0.1 ::1 192.168.77.1 fd00:77::1; do host_connects "$address" 8080; done
	[[ $(ports_of any) == 'listed 8080->80/tcp, 8080->80/udp' ]]
	fails_with "would bypass its network's ingress list" heddle a why fd00:77::9 '[fd00:77::1]:8080'
	fails_with "would bypass its network's ingress list" as alice heddle why outside '[fd00:77::1]:8080'

	helper_stop
	lan_sees refused fd00:77::8 8080
	helper_start
	as alice heddle ps >/dev/null
	wait_for lan_sees refused fd00:77::8 8080
}

@test "restrictions: an update adds and removes the list, also for heddle attach -p, broadcasts and ongoing UDP flows" {
	local pid
	# flow: one datagram, always from the same port, to this address
	flow() { [[ -n $(in_container a lan socat -T0.5 - "$1" <<<'?' 2>/dev/null) ]]; }
	local ongoing='UDP6:[fd00:77::1]:8080,bind=[fd00:77::8]:5000' broadcast='UDP4-DATAGRAM:192.168.77.255:8080,broadcast'
	networks 'later 95'
	proxied one 8080 later
	bare pid alice
	as alice heddle attach --network later --name two -p 8081:80 "$pid"
	answers on_host a nsenter --target "$pid" --net -- 80
	wait_for lan_sees '192.168.77.8 to 10.95.0.*' 192.168.77.8 8081
	lan_sees '192.0.0.8 to *' fd00:77::8 8081
	wait_for flow "$ongoing"
	wait_for flow "$broadcast"
	heddle a network update --allow-ingress 192.168.77.7 later
	wait_for lan_sees refused fd00:77::8 8081
	lan_sees refused fd00:77::8 8080
	wait_for not flow "$ongoing"
	not flow "$broadcast"
	host_connects ::1 8081
	heddle a network update -o allow-mode=audit later
	wait_for lan_sees '192.0.0.8 to *' fd00:77::8 8081
	heddle a network update --opt-rm allow-mode later
	wait_for lan_sees refused fd00:77::8 8081
	heddle a network update --allow-ingress all later
	wait_for lan_sees '192.0.0.8 to *' fd00:77::8 8081
}

@test "firewall: a client must pass the input rules and the list, also if the rules come later" {
	local iptables port
	networks 'guarded 107 --allow-ingress 192.168.77.0/24:8081,except=192.168.77.8'
	proxied one 8080 web
	proxied two 8081 guarded
	for iptables in iptables-nft iptables-legacy; do
		wait_for lan_sees '192.168.77.9 to 10.90.0.*' 192.168.77.9 8080
		wait_for lan_sees '192.168.77.9 to 10.107.0.*' 192.168.77.9 8081
		on_host a "$iptables" -A INPUT -i lo -j ACCEPT
		# heddle cannot add its rule for the mark there.
		[[ $iptables != *legacy ]] || on_host a "$iptables" -A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT
		on_host a "$iptables" -P INPUT DROP
		heddle a repair
		for port in 8080 8081; do
			wait_for lan_sees silence 192.168.77.9 "$port"
			lan_sees silence 192.168.77.9 "$port" udp
			fails_with INPUT heddle a why 192.168.77.9 "192.168.77.1:$port"
			on_host a "$iptables" -I INPUT -p tcp --dport "$port" -j ACCEPT
			lan_sees '192.168.77.9 to 10.*' 192.168.77.9 "$port"
			heddle a why 192.168.77.9 "192.168.77.1:$port"
		done
		lan_sees refused 192.168.77.8 8081
		fails_with "ingress list" heddle a why 192.168.77.8 192.168.77.1:8081
		[[ $(ports_of two) == 'guarded 8081->80/tcp, 8081->80/udp' ]]
		on_host a "$iptables" -P INPUT ACCEPT
		on_host a "$iptables" -F INPUT
	done
	wait_for lan_sees '192.168.77.9 to 10.90.0.*' 192.168.77.9 8080
}

@test "firewall: heddle attach -p serves the UDP clients that an input rule allows" {
	local pid
	networks 'datagrams 109'
	on_host a nft 'table inet site { chain input { type filter hook input priority 0; udp dport 8091 drop; }; }'
	bare pid alice
	as alice heddle attach --network datagrams --name one -p 8090:80/udp -p 8091:80/udp "$pid"
	answers on_host a nsenter --target "$pid" --net -- 80
	wait_for lan_sees 192.168.77.9 192.168.77.9 8090 udp
	lan_sees 192.0.0.8 fd00:77::9 8090 udp
	lan_sees silence 192.168.77.9 8091 udp
	on_host a nft delete table inet site
}

@test "restrictions: a port is closed from the attach on, also without heddle-users, until its container ends" {
	local pid port
	has_keeper() { pgrep -x users-keeper >/dev/null; }
	networks 'kept 108 --allow-ingress 192.168.77.9'
	bare pid alice
	as alice users.py '{"method": "attach", "params": {"network": "kept", "id": "one", "ports": [
		{"hostPort": 8080, "containerPort": 80, "protocol": "tcp"}, {"hostPort": 22, "containerPort": 80, "protocol": "tcp"}]}}' "/proc/$pid/ns/net"
	# Nothing runs that could see the proxy listen.
	# shellcheck disable=SC2046 # a list
	kill -KILL $(pgrep --full "$DIR/cni/heddle-users")
	answers as alice -- 8080
	lan_sees refused 192.168.77.8 8080
	lan_sees refused fd00:77::8 8080
	served on_host a -- TCP4-LISTEN:22,fork,reuseaddr SYSTEM:'printf sshd'
	lan_sees sshd 192.168.77.8 22

	helper_start
	as alice heddle ps >/dev/null
	wait_for eval 'on_host a nft list set inet heddle_proxies led4 | grep -q 10.108'
	helper_stop
	lan_sees refused 192.168.77.8 8080
	lan_sees '* to 192.168.77.1' 192.168.77.9 8080
	on_host a nft delete table inet heddle_proxies
	wait_for lan_sees refused 192.168.77.8 8080
	kill -KILL "$pid"
	wait_for lan_sees '* to 192.168.77.1' 192.168.77.8 8080
	wait_for not has_keeper
	helper_start
	as alice heddle ps >/dev/null
}

@test "restrictions: while the frame filter cannot be written, a closure holds and the retries pause" {
	local owner
	pauses() { timeout 2 strace -e trace=/poll -p "$(pgrep --newest --parent "$(<"$DIR/helper.pid")")" 2>&1 | grep -q 'POLLIN.*POLLIN.*Timeout'; }
	networks 'taken 114 --allow-ingress none'
	proxied one 8080 taken
	helper_stop
	# nft owns the table until its input ends.
	read -r owner < <(on_host a bash -c 'echo $$; exec > >(nft --interactive >/dev/null)
		echo "add table netdev heddle_proxies { flags owner; }"; exec sleep 600' 3>&- 4>&-)
	PIDS+=" $owner"
	wait_for on_host a nft list table netdev heddle_proxies
	helper_start
	as alice heddle ps >/dev/null
	wait_for 10 pauses
	on_host a nft delete table inet heddle_proxies
	wait_for lan_sees refused 192.168.77.8 8080
	kill "$owner"
	wait_for eval 'on_host a nft list set inet heddle_proxies led4 | grep -q 10.114'
}

@test "restrictions: a list holds in spite of NetBird's rules, and they are left in place" {
	networks 'meshed 115 --allow-ingress 192.168.77.9'
	proxied one 8080 meshed
	wait_for lan_sees '* to 10.115.0.*' 192.168.77.9 8080
	on_host a nft insert rule inet heddle_proxies input iifname lan0 accept
	lan_sees refused 192.168.77.8 8080
	lan_sees "$NO_ANSWER" 192.168.77.8 8080 udp
	lan_sees '* to 10.115.0.*' 192.168.77.9 8080
	[[ $(on_host a nft list chain inet heddle_proxies input) == *'"lan0" accept'* ]]
}

@test "restrictions: a list that comes while heddle-users is stopped holds" {
	local pid
	networks 'unwatched 113'
	bare pid alice
	as alice heddle attach --network unwatched --name one -p 8093:80 "$pid"
	answers on_host a nsenter --target "$pid" --net -- 80
	helper_stop
	lan_sees '10.113.0.1 to *' 192.168.77.8 8093
	heddle a network update --allow-ingress 192.168.77.9 unwatched
	wait_for lan_sees refused 192.168.77.8 8093
	lan_sees '10.113.0.1 to *' 192.168.77.9 8093
	heddle a network update --allow-ingress all unwatched
	wait_for lan_sees '10.113.0.1 to *' 192.168.77.8 8093
	heddle a network update --allow-ingress 192.168.77.9 unwatched
	wait_for lan_sees refused 192.168.77.8 8093
	kill -KILL "$pid" "$SERVER"
	wait_for not pgrep -x users-keeper
	helper_start
	as alice heddle ps >/dev/null
}

@test "restrictions: a new list ends the connections that the relay carries" {
	local heard="$BATS_TEST_TMPDIR/heard" pid
	networks 'narrowed 106'
	bare pid alice
	as alice heddle attach --network narrowed --name one -p 8092:80 "$pid"
	served on_host a nsenter --target "$pid" --net -- TCP4-LISTEN:80,reuseaddr PIPE
	in_container a lan python3 -c '
import socket, time
s = socket.create_connection(("fd00:77::1", 8092))
try:
    for _ in range(3000):
        s.send(b"echoed")
        print(s.recv(100).decode(), flush=True)
        time.sleep(0.05)
except ConnectionError: print("reset")' >"$heard" 3>&- 4>&- &
	wait_for grep -q echoed "$heard"
	heddle a network update --allow-ingress 192.168.77.7 narrowed
	wait_for grep -q reset "$heard"
}

@test "restrictions: a user's list closes no port of another user, of the host or of root's containers" {
	local program
	networks 'closed 96 --allow-ingress none'
	proxied one 8080 closed
	program=$SERVER
	wait_for lan_sees refused fd00:77::8 8080
	# heddle-ports relays these clients without a socket at that port.
	heddle a network update -o relay=auto web
	on_host a ip netns add r1
	heddle a attach --force --network web --publish 8080:80 r1
	answers on_host a ip netns exec r1 -- 80
	wait_for lan_sees '* to 10.90.0.*' fd00:77::8 8080
	lan_sees '* to 10.90.0.*' 192.168.77.8 8080
	heddle a detach r1
	heddle a network update --opt-rm relay web
	wait_for lan_sees refused fd00:77::8 8080
	server_end "$program" 8080
	answers as bob -- 8080
	wait_for lan_sees '* to fd00:77::1' fd00:77::8 8080
	server_end "$SERVER" 8080
	answers on_host a -- 8080
	wait_for lan_sees '* to fd00:77::1' fd00:77::8 8080
	lan_sees '* to 192.168.77.1' 192.168.77.8 8080
}

@test "restrictions: a user's list closes no SCTP port of the host" {
	local heard="$BATS_TEST_TMPDIR/heard" pid
	sctp_arrives() {
		printf '\x1f\x90\x1f\x90 to the host' | in_container a lan socat -u - IP4-SENDTO:192.168.77.1:132
		grep -aq 'to the host' "$heard"
	}
	networks 'signals 111 --allow-ingress none'
	bare pid alice
	as alice users.py '{"method": "attach", "params": {"network": "signals", "id": "one", "ports": [
		{"hostPort": 8080, "containerPort": 80, "protocol": "sctp"}]}}' "/proc/$pid/ns/net"
	# A raw socket, since the kernel may lack SCTP.
	read -r pid < <(on_host a sh -c 'echo $$; exec socat -u IP4-RECV:132 - >"$0"' "$heard" 3>&- 4>&-)
	PIDS+=" $pid"
	wait_for sctp_arrives
}

@test "restrictions: the package's removal leaves no port closed" {
	networks 'removed 112 --allow-ingress none'
	proxied one 8080 removed
	helper_stop
	lan_sees refused 192.168.77.8 8080
	run on_host a sh -ec 'prerm=$1 own=$2; set -- nothing; . "$prerm"; plugins=$own; end_processes; open_users_ports' \
		sh "$TOP_DIR/debian/heddle.prerm" "$DIR/cni"
	server_end "$SERVER" 8080
	answers on_host a -- 8080
	lan_sees '* to 192.168.77.1' 192.168.77.8 8080
	[[ $status == 0 && $output == *'now open to every client'* ]]
	helper_start
	as alice heddle ps >/dev/null
}

@test "restrictions: a container that starts on an internal network keeps its port, unless that has a list" {
	local source record=/var/lib/cni/results/inner-u2001_one-eth0
	networks 'inner 97 --internal'
	proxied one 8080 inner
	# The record is that of tests/stored.
	[[ $(on_host a jq -c '.heddle | [.ports, .proxyPorts]' "$record") == "$(jq -c '.heddle | [null, .proxyPorts]' "$TOP_DIR/tests/stored/user-2.json")" ]]
	heddle a network update --allow-ingress 192.168.77.9,fd00:77::9 inner
	wait_for lan_sees refused 192.168.77.9 8080
	lan_sees refused fd00:77::9 8080
	lan_sees "$NO_ANSWER" 192.168.77.9 8080 udp
	host_connects 192.168.77.1 8080
	fails_with "would bypass its network's ingress list" as alice heddle why :8080
	heddle a network update --allow-ingress all inner
	for source in 192.168.77.8 fd00:77::8; do
		wait_for lan_sees "$source to *" "$source" 8080
	done
	[[ $(ports_of one) == 'inner 8080->80/tcp, 8080->80/udp' ]]
	[[ $(heddle a why outside one.alice.users:80) == 'It connects'* ]]
}

@test "restrictions: update --internal closes a port until the container restarts" {
	networks 'shut 98'
	proxied one 8080 shut
	wait_for lan_sees '* to 10.98.0.*' 192.168.77.8 8080
	lan_sees '* to 10.98.0.*' fd00:77::8 8080
	run -0 heddle a network update --internal shut
	[[ $output == *'its published ports 8080->80/tcp, 8080->80/udp (a restart restores that, through network shut)'* ]]
	wait_for lan_sees refused fd00:77::8 8080
	lan_sees refused 192.168.77.8 8080
	host_connects 192.168.77.1 8080
	server_end "$SERVER" 8080
	as alice users.py "$(request detach id one)"
	proxied one 8080 shut
	wait_for lan_sees '* to fd00:77::1' fd00:77::8 8080
	wait_for lan_sees '* to 192.168.77.1' 192.168.77.8 8080
}

@test "restrictions: a container that is also on an open network keeps its port" {
	local pid port
	networks 'back 99 --internal --allow-ingress none' 'first 100' 'second 101' 'hidden 102 --internal'
	proxied one 8080 back first
	bare pid alice
	as alice heddle attach --network hidden --network first --name two -p 8081:80 "$pid"
	answers on_host a nsenter --target "$pid" --net -- 80
	bare pid alice
	as alice heddle attach --network first --network second --name three -p 8082:80 "$pid"
	answers on_host a nsenter --target "$pid" --net -- 80
	proxied four 8083 second first
	for port in 8080 8081 8082 8083; do
		wait_for lan_sees '192.168.77.8 to 10.100.0.*' 192.168.77.8 "$port"
		lan_sees '* to *' fd00:77::8 "$port"
	done
	[[ $(ports_of two) == 'first 8081->80/tcp' && $(ports_of two --network first) == 'first 8081->80/tcp' ]]
	run -0 heddle a network update --dry-run --internal first
	[[ $output == *8081-\>80* && $output != *808[23]-\>80* ]]
	heddle a network update --internal first
	for port in 8082 8083; do
		wait_for lan_sees '192.168.77.8 to 10.101.0.*' 192.168.77.8 "$port"
		lan_sees '* to *' fd00:77::8 "$port"
	done
	lan_sees refused fd00:77::8 8080
	lan_sees refused fd00:77::8 8081
}

@test "restrictions: a listed port does not move to an open network when its conflist breaks, or its network becomes internal" {
	local conflist=/etc/cni/net.d/zz-heddle-limited.conflist
	# has_reloaded PORT: a new container's port is forwarded, so heddle-users has read the files again
	has_reloaded() {
		proxied "marker$1" "$1" open
		wait_for lan_sees '* to 10.104.0.*' 192.168.77.8 "$1"
	}
	networks 'limited 103 --allow-ingress 192.168.77.9' 'open 104'
	proxied one 8080 limited open
	wait_for lan_sees '* to 10.103.0.*' 192.168.77.9 8080

	on_host a sh -ec 'cp "$0" /run/saved; echo , >>"$0"' "$conflist"
	has_reloaded 8081
	lan_sees refused 192.168.77.8 8080
	lan_sees refused fd00:77::8 8080
	on_host a cp /run/saved "$conflist"

	run -0 heddle a network update --internal limited
	[[ $output == *'its published ports 8080->80/tcp, 8080->80/udp (a restart restores that, through network open)'* ]]
	has_reloaded 8082
	lan_sees "$NO_ANSWER" 192.168.77.8 8080
	lan_sees refused fd00:77::8 8080
}

@test "restrictions: a list that came after the start holds when the conflist breaks" {
	local conflist=/etc/cni/net.d/zz-heddle-broken.conflist
	networks 'broken 110'
	proxied one 8080 broken
	heddle a network update --allow-ingress 192.168.77.9 broken
	on_host a sh -ec 'cp "$0" /run/saved; echo , >>"$0"' "$conflist"
	proxied marker 8081 web
	wait_for lan_sees '* to 10.90.0.*' 192.168.77.8 8081
	lan_sees refused fd00:77::8 8080
	on_host a cp /run/saved "$conflist"
}

@test "restrictions: a closed proxy does not close the same port of a transparent proxy's destinations" {
	networks 'sealed 105 --allow-ingress none'
	proxied one 8080 sealed
	wait_for lan_sees refused fd00:77::8 8080
	host_background a socat TCP-LISTEN:3129,fork,reuseaddr,ip-transparent 'SYSTEM:echo transparent'
	PIDS+=" $!"
	on_host a sh -ec 'ip route add local 203.0.113.5 dev lo table 77; ip rule add to 203.0.113.5 iif lan0 lookup 77
		nft "table ip squid { chain prerouting { type filter hook prerouting priority mangle; ip daddr 203.0.113.5 tcp dport 8080 tproxy to :3129; }; }"'
	on_host a ip -netns lan route replace 203.0.113.5 via 192.168.77.1
	wait_for eval '[[ $(in_container a lan "$PY_DIR/addresses.py" tcp 203.0.113.5 8080 1) == transparent ]]'
	on_host a sh -ec 'nft delete table ip squid; ip rule delete lookup 77; ip route flush table 77'
}

# inside USER PID COMMAND…: as root of that namespace
inside() { as "$1" nsenter --target "$2" --user --preserve-credentials --net "${@:3}"; }

# on NETWORK VARIABLE USER ID: that user's container on a network, with the host's rules for it
on() {
	bare "$2" "$3"
	as "$3" users.py "$(request attach network "$1" id "$4")" "/proc/${!2}/ns/net" >/dev/null
	wait_for has_frame_filters
}
has_frame_filters() { [[ $(on_host a nft list chains | sed -n "/ heddle_proxies /,/^}/p" | grep -c "chain hv") == $(heddle a ps --quiet | grep -c "^u2") ]]; }

# sends USER PID PORT COUNT: broadcast datagrams from PORT, as a fully privileged process in the container
sends() {
	inside "$1" "$2" python3 -c '
import socket, sys
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
s.bind(("", int(sys.argv[1])))
for _ in range(int(sys.argv[2])): s.sendto(sys.argv[1].encode(), ("255.255.255.255", 68))' "$3" "$4"
}

# hears FILE COMMAND…: record datagrams to port 68 there; the first line is the PID
hears() {
	"${@:2}" python3 -c '
import os, socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(("", 68))
print(os.getpid(), flush=True)
while True: print("from", s.recv(100).decode(), flush=True)' >"$1" 3>&- 4>&- &
	wait_for grep -q . "$1"
	PIDS+=" $(head -n 1 "$1")"
}

@test "sending: no DHCP server's word, on the host's network and on the LAN" {
	local one two net
	heddle a network create -d macvlan -o parent=lan0 --subnet 192.168.77.0/24 --ip-range 192.168.77.128/26 lan
	allow 'alice web' 'bob web' 'alice lan'
	on web two bob two
	hears "$BATS_TEST_TMPDIR/web" on_host a nsenter --target "$two" --net
	hears "$BATS_TEST_TMPDIR/lan" on_host a ip netns exec lan
	for net in web lan; do
		on "$net" one alice "$net"
		sends alice "$one" 67 1
		on_host a nft delete table "$([[ $net == web ]] && echo bridge || echo netdev)" heddle_proxies
		wait_for has_frame_filters
		sends alice "$one" 67 1
		helper_stop
		sends alice "$one" 67 1
		sends alice "$one" 5000 1
		wait_for grep -q 'from 5000' "$BATS_TEST_TMPDIR/$net"
		helper_start
		as alice heddle ps >/dev/null
		run ! grep 'from 67' "$BATS_TEST_TMPDIR/$net"
	done
	kill -KILL "$one"
	wait_for eval '[[ $(heddle a ps --quiet --network lan) == "" ]]'
	heddle a network rm lan
}

@test "sending: no flood of broadcasts, and no second interface by which one goes round" {
	local one two got
	on web one alice one
	on web two bob two
	sends alice "$one" 5000 20000
	got=$(on_host a nsenter --target "$two" --net cat /proc/net/dev | awk '$1 == "eth0:" { print $3 }')
	((got < 15000)) || { echo "$got of 20000"; false; }
	inside bob "$two" ping -c 1 -W 10 10.90.0.1
	refused alice 'is already on network web' "$(request attach network web id one interface eth1)" "/proc/$one/ns/net"
	refused alice 'is already on network web' "$(request attach network web id other interface eth1)" "/proc/$one/ns/net"
}

@test "sending: as itself alone, also on a network to which root has connected it" {
	local one
	on web one alice one
	heddle a network connect other one.alice.users
	inside alice "$one" ping -c 1 -W 10 10.91.0.1
	inside alice "$one" ip address add 10.91.0.99/24 dev eth1
	unanswered inside alice "$one" ping -c 2 -W 1 -I 10.91.0.99 10.91.0.1
	heddle a network create -d macvlan -o parent=lan0 -o macvlan_mode=passthru --subnet 192.168.77.0/24 lan
	run heddle a network connect lan one.alice.users
	[[ $status -ne 0 && $output == *passthru* ]]
	heddle a network rm lan
}

# Addresses are assigned round robin.
@test "addresses: an attach in a loop gets the same address again" {
	local pid first i
	bare pid alice
	address() { on_host a nsenter --target "$pid" --net ip -json -4 address show dev eth0 | jq -r '.[0].addr_info[0].local'; }
	as alice heddle attach --network web --name one "$pid"
	first=$(address)
	for i in 1 2 3; do
		as alice heddle detach "$(as alice heddle ps --quiet)"
		as alice heddle attach --network web --name "n$i" "$pid"
		[[ $(address) == "$first" ]]
	done
	kill -KILL "$pid"
	wait_for nobody_is_attached
	bare pid alice
	as alice heddle attach --network web --name again "$pid"
	[[ $(address) == "$first" ]]
}

@test "heddle repair does not rebuild a user's deleted result as root's" {
	local pid results=/var/lib/cni/results
	bare pid alice
	as alice heddle attach --network web --name one "$pid"
	on_host a sh -ec "mv $results/web-u* /var/lib/cni/; touch -d '11 seconds ago' /var/lib/cni/networks/web/10.*"
	heddle a repair
	run on_host a ls $results
	on_host a sh -c "mv /var/lib/cni/web-u* $results/"
	[[ $output != *web-u* ]]
}

@test "names: files and interfaces tell a user none of others' containers" {
	local own
	bare own bob
	as bob heddle attach --network web --name payroll "$own"
	on_host a grep -rq payroll /run/heddle
	run as carl sh -c 'grep -rs payroll /run /var/lib /etc/cni /sys/class/net; find /run /var/lib /etc/cni | grep payroll; ip -details link | grep payroll
		busybox nslookup 10.90.0.2 169.254.53.53; busybox nslookup payroll.bob.users 10.90.0.1' 2>/dev/null
	echo "$output"
	[[ $output != *payroll.bob* && $output != *_payroll* ]]
	# The container's user does, and so do containers on the same network.
	[[ $(as bob heddle ps) == *payroll* ]]
	inside bob "$own" busybox nslookup payroll.bob.users 169.254.53.53
}

@test "slowness: requests that never end leave other users their places" {
	local user silent main known n=2 # its own two children
	main=$(cat "$DIR/helper.pid")
	children_are() { [[ $(pgrep -P "$main" | wc -l) == "$1" ]]; }
	run as alice users.py "$(request networks)" # starts it
	wait_for children_are "$n" # a request has its place a little longer than until its answer
	for user in alice carl dave erin; do
		known=$(pgrep -P "$main" | sort)
		read -r silent < <(as "$user" users.py --silent 16)
		PIDS+=" $silent"
		wait_for children_are $((n += 16))
		# They would be closed after 5 s; on some file systems close() can block indefinitely.
		for silent in $(comm -13 <(echo "$known") <(pgrep -P "$main" | sort)); do
			kill -STOP "$silent"
			PIDS+=" $silent"
		done
	done
	as bob users.py "$(request networks)"
	run ! as carl users.py "$(request networks)"
	[[ $output == *'too many concurrent requests'* ]]
}

@test "slowness: a restart waits for the requests that are at work" {
	local pid main
	main=$(cat "$DIR/helper.pid")
	bare pid alice
	as alice users.py "$(request networks)"
	on_host a test -e /var/lib/cni/results/.heddle.lock || on_host a sh -c 'mkdir -p /var/lib/cni/results; : >/var/lib/cni/results/.heddle.lock'
	lock_all
	as alice users.py "$(request attach network web id x)" "/proc/$pid/ns/net" >"$BATS_TEST_TMPDIR/answer" &
	# /proc/locks has the locks of other tests, too.
	waits() { grep -q -- "-> OFDLCK.* $(on_host a stat --printf '%Hd %Ld %i' /var/lib/cni/results/.heddle.lock | xargs printf %02x:%02x:%s) " /proc/locks; }
	wait_for waits
	kill "$main"
	kill "$LOCKER"
	wait "$!"
	grep '"IPAddress":"10.90.0.' "$BATS_TEST_TMPDIR/answer"
	wait_for eval '! kill -0 "$main" 2>/dev/null'
	helper_start
	as alice users.py "$(request detach id x)"
}

@test "slowness: heddle repair fixes root's containers while a user's is being changed" {
	local one of_alice of_zz
	byte_of() {
		on_host a strace -e trace=fcntl env CNI_PATH="$DIR/cni" "$DIR/bin/heddle" check "$1" 2>&1 |
			sed -n 's/.*F_OFD_SETLK.*l_start=\([0-9]*\), l_len=1}.*/\1/p'
	}
	on web one alice one
	root_has zz # the records of both are behind alice's
	root_has zzz
	lock_all "$(byte_of one.alice.users)"
	of_alice=$LOCKER
	lock_all "$(byte_of zz)"
	of_zz=$LOCKER
	on_host a nft flush ruleset
	run ! heddle a check zzz
	heddle a repair 3>&- 4>&- &
	PIDS+=" $!"
	wait_for heddle a check zzz
	# zz was busy, too, when its turn came.
	kill "$of_zz"
	wait_for heddle a check zz
	kill "$of_alice"
	wait "$!"
	heddle a check one.alice.users
}

@test "slowness: heddle why reads no pipe that a container has as its /etc/hosts" {
	local pid
	root_has db
	read -r pid < <(as alice unshare --user --map-root-user --net --mount sh -c '
		mount -t tmpfs tmpfs /etc && mkfifo /etc/hosts /etc/resolv.conf && echo $$ && exec sleep 600 >/dev/null 2>&1')
	PIDS+=" $pid"
	as alice heddle attach --network web --name one "$pid"
	run on_host a timeout 60 env CNI_PATH="$DIR/cni" "$DIR/bin/heddle" why one.alice.users db:80
	[[ $output == 'resolv.conf of one.alice.users lists no name server.'* ]]
}

@test "directory service UIDs work in the policy file and as ID prefixes" {
	local one two id
	on_host a groupadd --gid 1234567891 frida
	on_host a useradd --uid 1234567890 --gid frida frida 2>/dev/null
	allow '1234567890 other' '@1234567891 web interfaces=3'
	bare one frida
	bare two frida
	for id in 111111111111aaaa 222222222222aaaa; do
		as frida users.py "$(request attach network web id "$id")" "/proc/$([[ $id == 1* ]] && echo "$one" || echo "$two")/ns/net"
	done
	[[ $(heddle a ps --quiet | sort) == $'u1234567890_111111111111\nu1234567890_222222222222' ]]
	heddle a detach u1234567890_111111111111
}

@test "heddle why suggests only commands that the user can run, and tells the host to use addresses" {
	local one two
	on web one alice one
	run -1 heddle a why host one.alice.users:80
	[[ $output == *'only containers can resolve the name one.alice.users, so this host cannot.'*'Use the container'\''s address, 10.90.0.'* ]]
	on web two alice two
	served inside alice "$two" -- TCP4-LISTEN:80,fork,reuseaddr EXEC:true
	inside alice "$two" nft 'table inet f { chain i { type filter hook input priority 0; tcp dport 80 drop; }; }'
	run -1 as alice heddle why one two:80
	[[ $output == *'nsenter --target '* ]]
	as alice sh -c "$(sed -n '2s/^ *//p' <<<"$output")"
	as alice heddle why one two:80
	inside alice "$two" nft delete table inet f
	on_host a nft 'table bridge g { chain f { type filter hook forward priority 0; tcp dport 80 drop; }; }'
	run -1 as alice heddle why one two:80
	[[ $output == *'The administrator can fix it: nft '* ]]
	on_host a nft delete table bridge g

	# A rule for root's container does not admit the users of its network.
	container_new a own
	heddle a attach --network web own
	served on_host a -- TCP4-LISTEN:5432,fork,reuseaddr EXEC:true
	on_host a nft 'table inet g { chain i { type filter hook input priority 0; tcp dport 5432 reject; }; }'
	run -1 heddle a why own 10.90.0.1:5432
	on_host a nft delete table inet g
	[[ $output == *'nft insert '*'gets another address'* && $output != *10.90.0.0/24* ]]
}

@test "heddle doctor finds what is wrong in /etc/heddle/users, and fixes it" {
	local found
	users_finding() { heddle a doctor --json | jq -r '.[] | select(.check == "users") | '"$1"; }
	[[ -z $(users_finding .finding) ]]
	allow 'alice web' 'nobodyatall web' '@nogroupatall web' 'alice typo' 'alice web adresses=10.90.0.0/26' \
		'bob web addresses=10.77.0.0/24' 'carl'
	on_host a chmod 664 /etc/heddle/users
	[[ $(users_finding .finding) == *"refuses all requests: "*"only root can write"* ]]
	users_finding .fix | on_host a sh
	found=$(users_finding .finding)
	[[ $(wc -l <<<"$found") == 6 && $found == *'line 2: this host has no user nobodyatall'*'line 3: this host has no group nogroupatall'* ]]
	[[ $found == *'line 4: this host has no network typo'*'line 5: "adresses='*'line 6: addresses=10.77.0.0/24 is outside the subnets of network web'*'line 7: expected a network name'* ]]
	users_finding .fix | on_host a env PATH="$DIR/bin:$PATH" CNI_PATH="$DIR/cni" sh
	[[ -z $(users_finding .finding) ]]
	heddle a network rm typo
}
