#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The published ports of services on encrypted networks: what crosses the wire between the client's host and the task's.
#
# covers: netd/networks/port-encryption.c netd/plane/services/routing-mesh.c netd/model/mesh-devices.h netd/plane/port-hop-echo.*

# shellcheck disable=SC2016,SC2154 # jq programs; bats and tests/lib set variables
load ../../lib/cluster
load answered-by

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# wireguard_blocked HOST: it drops WireGuard's packets, until wireguard_passes
wireguard_blocked() {
	on_host "$1" nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }
		add rule inet wall in udp dport 51840-51841 drop'
}
wireguard_passes() { on_host "$1" nft delete table inet wall; }

hops_work() { netd_ask "$1" tunnel.list | jq_true '.encryption and .portFaults == []'; }
status_says() { [[ $(heddle a cluster status) == *"$1"* ]]; }

# echoes TEXT SOCAT-ADDRESS COMMAND…: the task returns the client's address, which is left in $seen, and TEXT
echoes() {
	local reply
	reply=$("${@:3}" socat -t 30 - "$2,connect-timeout=2" <<<"$1") && [[ $reply == *$'\n'"$1" ]] && seen=${reply%$'\n'*}
}

# echoes_datagram ADDRESS: one that fits the plain mesh, but needs fragments in WireGuard, returns to the host outside
echoes_datagram() { [[ $(printf 'secret%.0s' {1..230} | on_host outside socat -t 1 - "UDP:$1:8080" | wc -c) == 1380 ]]; }

capture_start() {
	host_background b tcpdump -Z root -i eth0 -U --immediate-mode -w "$BATS_TEST_TMPDIR/wire" 2>"$BATS_TEST_TMPDIR/capture.log"
	wait_for grep -q 'listening on' "$BATS_TEST_TMPDIR/capture.log"
}
captured() { grep -aq "$1" "$BATS_TEST_TMPDIR/wire"; }

# wire_is_clean MARKER: the capture has reached a marker that is sent now, and has no secret
wire_is_clean() {
	on_host a socat -u - "UDP:$(host_ip b):9" <<<"$1"
	wait_for captured "$1"
	not captured secret
}

# has_sent_or_failed sport|dport PORT COMMAND…: no such TCP connection is established with an empty send queue
has_sent_or_failed() { [[ $("${@:3}" ss -Htn state established "$1" = "$2" | awk '{ print $2 }') != 0 ]]; }

# task NETWORK SERVICE: a container on host b
task() {
	container_attach b "$2-task" --network "$1" --alias "$2"
	container_serve b "$2-task" 'SYSTEM:echo $SOCAT_PEERADDR; exec cat' 6
}

# A script that writes secrets until its connection ends, and copies what it reads to the file $1.
SECRETS='cat <&0 >"$1" & exec 9<> <(:); while echo secret; do read -rt 0.01 -u 9; done'

# stream_start: a new connection from outside through a to the task on b, on which both ends write
stream_start() {
	local file
	file=$(mktemp -p "$BATS_TEST_TMPDIR")
	host_background outside socat "TCP:$(host_ip a):8081,nodelay" "EXEC:bash $BATS_TEST_TMPDIR/secrets $file" 2>/dev/null
	stream=$!
	wait_for test -s "$file"
}

# has_stalled COMMAND…: each stream there has ended, or is retransmitting
has_stalled() { ! "$@" ss -HtniO state established '( sport = 81 or dport = 8081 )' | grep -qv backoff:; }

# bats test_tags=kernel
@test "no plain text is on the wire through a join without WireGuard, a flush, a stopped netd and a key rotation" {
	local host stream dropped='dropped between this host and node b: WireGuard has no session'
	host_start a b outside
	cluster_found b
	on_host a ip route replace default via "$(host_ip b)" # through the capture
	gateway_answers b
	heddle b network create --scope swarm -o encrypted vault
	network_everywhere vault b
	container_attach b task --network vault --alias shop
	container_serve b task 'SYSTEM:echo secret-b'
	echo "$SECRETS" >"$BATS_TEST_TMPDIR/secrets"
	daemon_start b stream ip netns exec task socat TCP-LISTEN:81,fork,nodelay "EXEC:bash $BATS_TEST_TMPDIR/secrets /dev/null"
	wait_for_server tcp 81 in_container b task
	heddle b service create --network vault -p 8080:80 -p 8081:81 shop
	capture_start

	# The new host says what is wrong, and serves only its own tasks.
	wireguard_blocked a
	netd_start a
	run heddle a cluster join "$(token_create b)" "$(host_ip b)"
	[[ $status -eq 0 ]]
	heddle a service ps shop
	wait_for on_host a ip link show hb-6d6573680000
	on_host a socat -u TCP:127.0.0.1:8080,connect-timeout=2 - || :
	wire_is_clean joined
	[[ $output == *"warning: "*"dropped between this host and node b"* ]]
	wait_for hop_finding a error "$dropped"
	container_attach a task --network vault --alias shop
	container_serve a task 'SYSTEM:echo secret-a'
	wait_for answered_by secret-a 127.0.0.1/8080
	heddle a detach task
	wireguard_passes a
	wait_for answered_by secret-b 127.0.0.1/8080
	wire_is_clean connected

	repair_watch a b
	for host in b a; do
		stream_start
		on_host "$host" nft flush ruleset
		wait_for answered_by secret-b 127.0.0.1/8080
		wire_is_clean "flushed-$host"
		kill "$stream" || :

		stream_start
		netd_stop "$host"
		# Only one connection: after a few seconds, a takes b for dead and refuses new ones.
		[[ $(on_host a socat -u TCP:127.0.0.1:8080,connect-timeout=5 -) == secret-b ]]
		on_host "$host" nft flush ruleset
		heddle "$host" repair || : # it reports the stopped netd
		wait_for has_stalled in_container b task
		wait_for has_stalled on_host outside
		wire_is_clean "stopped-$host"
		kill "$stream" || :
		netd_start "$host"
		wait_for answered_by secret-b 127.0.0.1/8080
	done

	stream_start
	netd_ask b key.rotate '{"step": "add"}'
	wait_for netd_ask b key.rotate '{"step": "use"}'
	for host in a b; do wait_for 60 not on_host "$host" ip link show heddle-wg0; done
	wait_for answered_by secret-b 127.0.0.1/8080
	wire_is_clean rotated
}

@test "plain VXLAN of the mesh reaches only the target ports of a plain network's tasks" {
	local name mesh_mac uplink_mac
	local -A address
	# forge TO: a datagram to port 9, as from a machine that has a's address
	forge() {
		"$PY_DIR/vxlan.py" "/proc/$UNDERLAY_PID/ns/net" u0 "$uplink_mac" "$(host_ip a)" "$(host_ip b)" 16777104 "$mesh_mac" 203.0.113.9 "$1" forged
	}
	has_got() { grep -q "$2" "$BATS_TEST_TMPDIR/got-$1-b.log"; }
	forged_arrives() { forge "${address[served]}" && has_got served forged; }
	cluster_start a b
	gateway_answers b
	heddle b network create --scope swarm -o encrypted vault
	heddle b network create --scope swarm open
	heddle b network create --internal inner
	heddle b service create --network open -p 8080:9/udp served
	heddle b service create --network open -p 8081:80/udp other
	heddle b service create --network vault -p 8082:9/udp encrypted
	for name in served:open other:open encrypted:vault bridged:inner; do
		container_attach b "${name%:*}" --network "${name#*:}"
		name=${name%:*}
		address[$name]=$(container_address b "$name" 4)
		daemon_start b "got-$name" ip netns exec "$name" socat -u UDP-RECV:9 -
		wait_for_server udp 9 in_container b "$name"
	done
	address[host]=$(host_ip b)
	daemon_start b got-host socat -u UDP-RECV:9 -
	wait_for_server udp 9 on_host b
	uplink_mac=$(on_host b ip -j link show eth0 | jq -r '.[0].address')
	mesh_mac=$(on_host b ip -j link show hb-6d6573680000 | jq -r '.[0].address')

	wait_for forged_arrives
	for name in other encrypted bridged host; do
		forge "${address[$name]}"
		on_host b socat -u - "UDP:${address[$name]}:9" <<<last
		wait_for has_got "$name" last
		not has_got "$name" forged
	done

	# As after a flush, when the chains are back and the elements are not.
	netd_stop b
	on_host b nft 'flush set inet heddle_services encrypted_bridges; flush map inet heddle_services zone'
	forge "${address[bridged]}"
	on_host b socat -u - "UDP:${address[bridged]}:9" <<<emptied
	wait_for has_got bridged emptied
	not has_got bridged forged
}

# Definitions arrive in the order of their IDs, and this network's is larger than that of most services.
@test "a host that joins serves a port whose service it learns before the network" {
	host_start a b
	cluster_found b
	heddle b network create --scope swarm -o encrypted vault
	task vault shop
	heddle b service create --network vault -p 8080:80 shop
	cluster_join a b
	wait_for echoes secret TCP:127.0.0.1:8080 on_host a
}

# Each datagram is a new flow, and none is sent again.
# bats test_tags=slow
@test "a rolling upgrade loses no request, and new tasks are served after a downgrade" {
	local BEFORE host client now=$NETD
	# start_task NAME
	start_task() {
		container_attach b "$1" --network vault --alias shop
		daemon_start b "$1" ip netns exec "$1" "$PY_DIR/tell.py" serve "$1"
		wait_for_server udp 80 in_container b "$1"
	}
	is_served_by() { on_host outside "$PY_DIR/tell.py" ask 1 udp "$(host_ip a)" 8080 | grep -q "^$1 "; }
	has_more_replies() { (($(wc -l <"$BATS_TEST_TMPDIR/replies") > $1)); }
	build_before ''
	NETD=$BEFORE
	cluster_start a b
	host_start outside
	heddle b network create --scope swarm -o encrypted vault
	start_task first
	heddle b service create --network vault -p 8080:80/udp shop
	wait_for hops_work a
	wait_for hops_work b
	wait_for is_served_by first
	host_background outside bash -c 'while "$0" ask 200 udp "$1" 8080; do :; done' "$PY_DIR/tell.py" "$(host_ip a)" >"$BATS_TEST_TMPDIR/replies"
	client=$!
	for NETD in "$now" "$BEFORE"; do
		for host in b a; do
			netd_stop "$host"
			netd_start "$host"
			settle a b
			wait_for hops_work "$host"
			wait_for has_more_replies $(($(wc -l <"$BATS_TEST_TMPDIR/replies") + 400))
		done
	done
	kill "$client"
	not grep -v '^first ' "$BATS_TEST_TMPDIR/replies"
	start_task second
	wait_for is_served_by second
}

# bats test_tags=kernel
@test "an encrypted port carries all clients and sizes, and fails closed" {
	local port
	cluster_start a b
	host_start outside
	port=TCP:$(host_ip a):8080
	heddle a network create --scope swarm --ipv6 -o encrypted vault
	heddle a network create --scope swarm open
	network_everywhere vault a b
	network_everywhere open a b
	task vault shop
	task open blog
	heddle a service create --network open -p 8081:80 blog
	on_host a sh -ec 'ip6tables-nft -A INPUT -i eth0 -j ACCEPT; ip6tables-nft -P INPUT DROP' # no rule for heddle-wg0
	capture_start
	heddle a service create --network vault -p 8080:80 -p 8080:80/udp shop

	# Host a has no container in the network at first.
	wait_for echoes secret "$port" on_host outside
	echoes "$(printf 'secret%.0s' {1..2000})" "$port" on_host outside
	[[ $seen == '[0000:0000:0000:0000:0000:ffff:0a63:0003]' ]] # the address of outside
	echoes secret "TCP:[$(host_ip6 a)]:8080" on_host outside
	daemon_start b udp ip netns exec shop-task socat UDP6-RECVFROM:80,fork PIPE
	wait_for_server udp 80 in_container b shop-task
	wait_for echoes_datagram "$(host_ip a)"
	wait_for echoes_datagram "[$(host_ip6 a)]"
	echoes secret TCP:127.0.0.1:8080 on_host a
	container_attach a client --network vault
	echoes secret "$port" in_container a client

	# The session stays, but nothing enters it.
	on_host a ip6tables-nft -P OUTPUT DROP
	not echoes secret "$port" on_host outside
	run heddle a doctor
	[[ $status -ne 0 && $output == *"dropped between this host and node b"*"accept UDP port 4789 on heddle-wg0 and heddle-wg1"* ]]
	on_host a ip6tables-nft -A OUTPUT -o heddle-wg+ -p udp --dport 4789 -j ACCEPT
	wait_for hops_work a # if probes were lost meanwhile, the fault lasts until the next one
	wait_for echoes secret "$port" on_host outside
	on_host a ip6tables-nft -P OUTPUT ACCEPT

	wireguard_blocked b
	host_reboot a
	wait_for status_says "dropped between this host and node b"
	wait_for echoes public TCP:127.0.0.1:8081 on_host a
	not echoes secret "$port" on_host outside
	wireguard_passes b
	wait_for echoes secret "$port" on_host outside

	# The plain network's port stays as it was, which also proves the capture.
	echoes last TCP:127.0.0.1:8081 on_host a
	wait_for captured last
	not captured secret
}

# hop_blocked HOST: an ordinary input chain, which opens VXLAN's port on the LAN only
hop_blocked() {
	on_host "$1" nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }
		flush chain inet wall in; add rule inet wall in iifname != eth0 udp dport 4789 drop'
}

# hop_opened HOST: as the messages say
hop_opened() { on_host "$1" nft 'insert rule inet wall in iifname { heddle-wg0, heddle-wg1 } udp dport 4789 accept'; }

# hop_finding HOST SEVERITY TEXT
hop_finding() {
	heddle "$1" doctor --json | jq_true --arg severity "$2" --arg text "$3" 'any(.severity == $severity and (.finding | contains($text)))'
}
HOP_LOST='probes do not cross WireGuard of published ports (UDP port 51840, route "10.99.0.0/24 dev eth0") after its handshake: accept UDP port 4789 on heddle-wg0 and heddle-wg1'

# publish_vault [NETWORK-OPTION…]: port 8080 leads to a task on b, and a has no container in its network
publish_vault() {
	heddle a network create --scope swarm -o encrypted "$@" vault
	network_everywhere vault a b
	task vault shop
	heddle a service create --network vault -p 8080:80 -p 8080:80/udp shop
}

@test "the unreachable route to the network stops neither replies at rp_filter nor ICMP errors to the task" {
	# learns_mtu FAMILY ADDRESS
	learns_mtu() {
		printf 'secret%.0s' {1..215} | on_host outside socat -u - "UDP:$2:8080"
		[[ $(in_container b shop-task ip "-$1" route show cache) == *'mtu 1280'* ]]
	}
	cluster_start a b
	host_start outside
	gateway_answers a
	on_host a sysctl -qw net.ipv4.conf.all.rp_filter=1
	publish_vault --ipv6
	capture_start
	wait_for echoes secret "TCP:$(host_ip a):8080" on_host outside
	echoes secret "TCP:$(host_ip a):8080" on_host a
	echoes secret TCP:127.0.0.1:8080 on_host a
	heddle a network create local
	container_attach a client --network local
	echoes secret "TCP:$(host_ip a):8080" in_container a client

	on_host a ip route add "$(host_ip outside)" dev eth0 mtu lock 1280
	on_host a ip route add "$(host_ip6 outside)" dev eth0 mtu lock 1280
	daemon_start b udp ip netns exec shop-task socat UDP6-RECVFROM:80,fork PIPE
	wait_for learns_mtu 4 "$(host_ip a)"
	wait_for learns_mtu 6 "[$(host_ip6 a)]"
	wire_is_clean last
	[[ $(on_host a ip route get "$(container_address b shop-task 4)" 2>&1) == *'No route to host'* ]]
}

# bats test_tags=kernel
@test "service create, doctor and why name a firewall inside WireGuard" {
	local port=TCP:127.0.0.1:8080
	cluster_start a b
	hop_blocked b
	capture_start
	run publish_vault
	[[ $status -eq 0 && $output == *"warning: "*"dropped between this host and node b"* ]]
	wait_for hop_finding a error "dropped between this host and node b: $HOP_LOST"
	status_says 'none arrive there'
	not echoes secret "$port" on_host a
	why_names_hop() { [[ $(heddle a why "$(host_ip a):8080") == *'lost in WireGuard of published ports (UDP port 51840'*'On b: heddle doctor'* ]]; }
	wait_for why_names_hop
	wait_for hop_finding b error "dropped between this host and node a: $HOP_LOST"
	hop_opened b
	wait_for echoes secret "$port" on_host a
	wait_for hops_work a
	wire_is_clean last
}

# bats test_tags=slow
@test "a hop stays healthy although a bridge firewall drops the probes" {
	# drops_probes COUNT: b sends one every five seconds, and a hop is dead after 17.5
	drops_probes() { (($(on_host a nft -j list counter bridge wall probes | jq '.nftables[1].counter.packets') >= $1)); }
	cluster_start a b
	on_host a nft 'add table bridge wall; add chain bridge wall in { type filter hook input priority 0; policy drop; }
		add counter bridge wall probes; add rule bridge wall in ether type { ip, ip6, arp } accept'
	publish_vault
	wait_for hops_work a
	wait_for hops_work b
	on_host a nft add rule bridge wall in ether type 0x88b5 counter name probes
	wait_for drops_probes 5
	hops_work a
	hops_work b
	capture_start
	echoes secret TCP:127.0.0.1:8080 on_host a
	wire_is_clean last
}

# bats test_tags=slow
@test "a VIP and a published port each avoid a task only if their own way is dead" {
	local host vip port=127.0.0.1/8080
	is_dead_way() { netd_ask a tunnel.list | jq_true --arg way "$1" '[.tunnels[].ways[] | select(.unreachable).way] == [$way]'; }
	cluster_start a b
	heddle a network create --scope swarm -o encrypted vault
	network_everywhere vault a b
	for host in a b; do
		container_attach "$host" task --network vault --alias shop
		container_serve "$host" task "SYSTEM:echo $host"
	done
	heddle a service create --network vault -p 8080:80 shop
	vip=$(netd_ask a service.inspect '{"name": "shop"}' | jq -r '.vips[0] | sub("/.*"; "")')/80

	on_host a nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }
		add rule inet wall in udp dport 4789 @th,96,24 != 16777105 drop' # all but the hop's VNI
	wait_for is_dead_way encrypted
	wait_for answered_by a "$vip"
	wait_for answered_by 'a b' "$port"

	on_host a nft 'flush chain inet wall in; add rule inet wall in udp dport 4789 @th,96,24 16777105 drop'
	wait_for is_dead_way ports
	wait_for answered_by a "$port"
	wait_for answered_by 'a b' "$vip"
}

# bats test_tags=kernel
@test "an open connection sends no plain text after its service is removed" {
	local client task
	cluster_start a b
	gateway_answers a b
	heddle a network create --scope swarm -o encrypted vault
	network_everywhere vault a b
	container_attach b task --network vault --alias shop
	container_attach a other --network vault # so that NAT stays in use
	netd_ask a tunnel.list | jq_true 'has("portFaults") | not' # service create waits for this list
	heddle a service create --network vault -p 8080:80 shop
	wait_for hops_work a
	wait_for hops_work b
	cd "$BATS_TEST_TMPDIR"
	mkfifo client task
	exec {client}<>client {task}<>task
	host_background b ip netns exec task socat "PIPE:$PWD/task,rdonly!!CREATE:$PWD/requests" TCP-LISTEN:80,nodelay
	wait_for_server tcp 80 in_container b task
	host_background a socat "PIPE:$PWD/client,rdonly!!CREATE:$PWD/replies" "TCP:$(host_ip a):8080,nodelay,retry=30"
	echo hello >&"$client"
	wait_for test -s requests

	on_host a ip route replace default via "$(host_ip b)" # through the capture
	capture_start
	heddle a service rm shop
	wait_for not on_host a ip link show hb-6d6573680000
	wait_for not on_host b ip link show hb-6d6573680000
	echo secret >&"$client"
	echo secret >&"$task"
	wait_for has_sent_or_failed dport 8080 on_host a
	wait_for has_sent_or_failed sport 80 in_container b task
	wire_is_clean last
}

# open_connections: one of each family from outside, through a, to the task on b.  Each end sends what is written to
# its FIFO, which is the descriptor ${clients[FAMILY]} or ${tasks[FAMILY]}.
open_connections() {
	local family fd to
	cluster_start a b
	host_start outside
	publish_vault --ipv6
	heddle a service create --network vault -p 8084:84 -p 8086:86 talk
	container_attach b talker --network vault --alias talk
	wait_for echoes hello "TCP:$(host_ip a):8080" on_host outside
	cd "$BATS_TEST_TMPDIR" || return
	for family in 4 6; do
		mkfifo "client$family" "task$family"
		exec {fd}<>"client$family"
		clients[family]=$fd
		exec {fd}<>"task$family"
		tasks[family]=$fd
		((family == 4)) && to=$(host_ip a) || to=[$(host_ip6 a)]
		host_background b ip netns exec talker socat "PIPE:$PWD/task$family,rdonly!!CREATE:$PWD/requests$family" "TCP$family-LISTEN:8$family,nodelay"
		wait_for_server tcp "8$family" in_container b talker
		host_background outside socat "PIPE:$PWD/client$family,rdonly!!CREATE:$PWD/replies$family" "TCP:$to:808$family,nodelay,retry=30"
		echo hello >&"${clients[family]}"
		wait_for test -s "requests$family"
	done
	capture_start
}

@test "a task sends no plain text after its host has lost the connection's conntrack entry" {
	local family clients tasks
	is_resending() { [[ $(in_container b talker ss -Htni sport = "$1") == *backoff:* ]]; }
	open_connections
	on_host b conntrack -F
	for family in 4 6; do
		echo secret >&"${tasks[family]}"
		wait_for is_resending "8$family"
	done
	wire_is_clean last
}

# sends_from_its_port TEXT: the task on b sends a datagram of each family from port 5060 to the host outside
sends_from_its_port() {
	in_container b phone socat -u - "UDP4:$(host_ip outside):9,sourceport=5060" <<<"$1"
	in_container b phone socat -u - "UDP6:[$(host_ip6 outside)]:9,sourceport=5060" <<<"$1"
}
# sends_to_internet TEXT: likewise to a public address of each family
sends_to_internet() {
	in_container b phone socat -u - UDP4:203.0.113.7:9,sourceport=5060 <<<"$1"
	in_container b phone socat -u - 'UDP6:[2001:db8:7::7]:9,sourceport=5060' <<<secret
}
has_left() { sends_from_its_port "$1" && captured "$1"; }
doctor_names_phone() { [[ $(heddle b doctor) == *'datagrams that phone sent'*'UDP port 5060'*mode=host* ]]; }

# publish_phone NETWORK-OPTION…
publish_phone() {
	gateway_answers a b
	heddle a network create --scope swarm --ipv6 "$@" vault
	network_everywhere vault a b
	heddle a service create --network vault -p 5060:5060/udp sip
	container_attach b phone --network vault --alias sip
	wait_for eval 'on_host b nft list set inet heddle_services served6 | grep -q 5060'
	on_host b ip route add 203.0.113.7 via "$(host_ip outside)"
	on_host b ip route add 2001:db8:7::7 via "$(host_ip6 outside)"
	capture_start
}

# Without a conntrack entry, a late answer is the same as such a datagram.
@test "from its published UDP port a task sends only to public IPv4 addresses, until the port has mode=host" {
	cluster_start a b
	host_start outside
	publish_phone -o encrypted
	host_background outside socat -u UDP-RECV:9 /dev/null
	wait_for_server udp 9 on_host outside
	not doctor_names_phone
	on_host b nft list set inet heddle_services confined | grep -q elements
	sends_from_its_port secret
	sends_to_internet ringing
	wait_for captured ringing
	in_container b phone socat -u - "UDP:$(host_ip outside):9" <<<other-port
	wait_for captured other-port
	wire_is_clean last
	doctor_names_phone
	[[ $(heddle b why phone "$(host_ip outside):9/udp") == *'datagrams that phone sent'*mode=host* ]]

	heddle a service update --publish-rm 5060/udp --publish-add published=5060,target=5060,protocol=udp,mode=host sip
	wait_for has_left invitation
	not doctor_names_phone
}

# bats test_tags=slow
@test "the upgrade lets a running task send from its published port, and the previous release keeps the drop of the rest" {
	has_rung() { sends_to_internet ringing && captured ringing; }
	need_release '' netd
	NETD=$OLD_BUILD/netd cluster_start a b
	host_start outside
	publish_phone -o encrypted
	sends_to_internet secret
	netd_stop b
	netd_start b
	wait_for has_rung
	sends_from_its_port secret
	netd_stop b
	NETD=$OLD_BUILD/netd netd_start b
	settle a b
	sends_from_its_port secret
	wire_is_clean last
}

@test "a task only replies from its published UDP port in a cluster with a tunnel" {
	host_start a b outside
	netd_run a init --tunnel
	netd_start a
	cluster_join b a
	publish_phone
	sends_from_its_port secret
	sends_to_internet secret
	wire_is_clean last
	doctor_names_phone
}

@test "a routed client reaches a task's target port although the task's host sees only the replies" {
	local task
	cluster_start a b
	host_start outside
	on_host b sysctl -qew net.bridge.bridge-nf-call-iptables=0
	publish_vault -o ip-masq=false --allow-ingress "$(host_ip outside)"
	container_attach a other --network vault
	task=$(container_address b shop-task 4)
	on_host outside ip route add "$task" via "$(host_ip a)"
	wait_for echoes hello "TCP:$(host_ip a):8080" on_host outside
	wait_for echoes hello "TCP:$task:80" on_host outside
}

@test "the host of an unreachable task quotes no request in an ICMP error" {
	local family clients tasks counter
	local -A before
	count() { on_host b nstat -asz "$1" | awk 'NR == 2 { print $2 }'; }
	has_grown() { (($(count "$1") > ${before[$1]})); }
	open_connections
	for counter in Icmp{,6}OutDestUnreachs; do before[$counter]=$(count "$counter"); done
	in_container b talker ip address flush dev eth0 scope global
	on_host b ip neighbour flush nud all
	for family in 4 6; do echo secret >&"${clients[family]}"; done
	for counter in "${!before[@]}"; do wait_for has_grown "$counter"; done
	wire_is_clean last
}

# The task's host does not know the smaller MTU of a host that has no container in the network.
# bats test_tags=kernel
@test "a program's first large request and reply pass at a host with a smaller MTU" {
	local at large
	large=$(printf 'large%.0s' {1..4000})
	host_start a b
	on_host a ip link set eth0 mtu 1440
	cluster_found a
	cluster_join b a
	settle a b
	heddle a network create --scope swarm -o encrypted vault
	network_everywhere vault a b
	task vault shop
	heddle a service create --network vault -p 8080:80 shop
	wait_for hops_work a
	wait_for hops_work b
	wait_for echoes small TCP:127.0.0.1:8080 on_host a
	for at in "$(host_ip a)" 127.0.0.1; do echoes "$large" "TCP:$at:8080" on_host a; done
}
