#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# firewall - which container traffic is forwarded, verified with traffic (topology in lib/firewall.bash)
#
# covers: plugins/{,chained/}firewall.c lib/firewall/forward/forward-policy*
# covers: lib/firewall/{iptables/backend-*,coexist/firewall-*,ruleset/ruleset-inet.c,fastpath/*,nft/nft-probe.*}
# covers: conf-examples/firewall.conflist

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/cni
load ../../lib/firewall

setup() { firewall_setup; }
teardown() { lab_teardown; }

# ---- policies ------------------------------------------------------------------

@test "open: networks reach each other and the outside" {
	firewall_attach c1 a
	firewall_attach c3 b
	assert_json '.ips | length == 2'
	assert_sees c1 c3
	assert_sees_outside c1
	[[ $(firewall_elements admitted4) == *"$(joined_ip4 c1) a0"* ]] || fail "admitted4: $(firewall_elements admitted4)"
	[[ -z $(firewall_elements shut) ]]
	firewall_check c1 a
	assert_silent
}

@test "a container is admitted if the result lists its interface before the host's" {
	in_ns host iptables -P FORWARD DROP
	in_ns host ip6tables -P FORWARD DROP
	firewall_join c1 a
	results[c1]=$(jq -c '.interfaces |= [.[2], .[0], .[1]] | .ips[].interface = 0' <<<"${results[c1]}")
	keys[a]='.spoofchk = true'
	firewall_admit c1 a
	assert_ok
	assert_sees_outside c1
	firewall_check c1 a
	assert_silent
	firewall_leave c1 a
	assert_no_firewall_state
}

@test "ADD takes its rule back if iptables is the legacy variant and the drop is in nftables" {
	local bin=$BATS_TEST_TMPDIR/bin chain variant before
	in_ns host iptables-legacy -S >/dev/null || skip "kernel: no legacy iptables"
	mkdir "$bin"
	ln -s "$(command -v iptables-legacy-restore)" "$bin/iptables-restore"
	firewall_join c1 a
	# The rule goes into the chain that drops.
	for chain in FORWARD site; do
		for variant in nft legacy; do
			in_ns host "iptables-$variant-restore" <<-END
				*filter
				:site -
				-A FORWARD -j site
				-A $chain -i wan0 -j ACCEPT
				-A $chain -j DROP
				COMMIT
			END
		done
		before=$(in_ns host iptables-legacy -S)
		PATH=$bin:$PATH firewall_admit c1 a
		assert_fails 'choose the nft variant'
		diff <(echo "$before") <(in_ns host iptables-legacy -S)
		assert_no_firewall_state
	done
}

@test "the chained plugin refuses an allow-list that only bridge and overlay can apply" {
	firewall_join c1 a
	keys[a]='.egress = [{to: "internet"}]'
	firewall_admit c1 a
	assert_error 7 'move them there'
	assert_no_firewall_state
}

@test "same-bridge: neighbours reach each other, networks do not, all reach the outside" {
	local on
	policies=([a]=same-bridge [b]=same-bridge)
	firewall_attach c1 a
	firewall_attach c2 a
	firewall_attach c3 b
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		assert_sees c1 c2
		assert_sees_not c1 c3
		cannot_reach c3 "$(joined_ip4 c2)"
		assert_sees_outside c1
	done
	firewall_check c1 a
	assert_silent
}

@test "same-bridge: a network without the policy is open to both sides" {
	policies=([a]=same-bridge [b]=open)
	firewall_attach c1 a
	firewall_attach c3 b
	assert_sees c1 c3
	assert_sees c3 c1
}

# foreign_add: create another tool's container, on that tool's bridge
foreign_add() {
	netns_add foreign
	in_ns host ip link add docker0 type bridge
	in_ns host ip addr add 172.17.0.1/16 dev docker0
	in_ns host ip link add vethf type veth peer name eth0 netns "$(netns_name foreign)"
	in_ns host ip link set vethf master docker0 up
	in_ns host ip link set docker0 up
	in_ns foreign ip addr add 172.17.0.2/16 dev eth0
	in_ns foreign ip link set eth0 up
	in_ns foreign ip route add default via 172.17.0.1
	wait_for 30 reaches foreign 172.17.0.1
}

@test "unpublished ports are closed to the LAN and to other tools' containers, where FORWARD accepts" {
	local policy on
	route_from_outside
	foreign_add
	firewall_join c1 a
	reaches outside "$(joined_ip4 c1)"
	reaches outside "$(joined_ip6 c1)"
	reaches foreign "$(joined_ip4 c1)"
	for policy in same-bridge isolated; do
		policies[a]=$policy
		firewall_admit c1 a
		assert_ok
		assert_sees_not outside c1
		cannot_reach foreign "$(joined_ip4 c1)"
		assert_sees_outside c1
		reaches c1 172.17.0.2
		firewall_leave c1 a
	done
	# A container without the plugin still counts as a neighbour.
	policies[a]=same-bridge
	firewall_admit c1 a
	firewall_join c2 a
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		assert_sees c2 c1
		assert_sees c1 c2
	done
	firewall_check c1 a
	assert_silent
	firewall_leave c1 a
	assert_no_firewall_state
}

@test "the key unpublished opens such ports, or closes them without a policy" {
	route_from_outside
	policies[a]=same-bridge
	keys[a]='.unpublished = "open"'
	firewall_attach c1 a
	reaches outside "$(joined_ip4 c1)"
	reaches outside "$(joined_ip6 c1)"
	keys[b]='.unpublished = "closed"'
	firewall_attach c3 b
	firewall_attach c2 b
	assert_sees_not outside c3
	assert_sees c1 c3
	assert_sees c2 c3
	firewall_check c1 a
	assert_silent
	firewall_check c3 b
	assert_silent
	cni ADD firewall "$(firewall_conf a c1 '.unpublished = "x"')" c1 c1 eth0
	assert_error 7 'unpublished: "x" is neither open nor closed'
	firewall_leave c1 a
	firewall_leave c2 b
	firewall_leave c3 b
	assert_no_firewall_state
}

# need_flowtables: skip where the kernel has none
need_flowtables() {
	local why
	in_ns host nft add table inet probe
	why=$(in_ns host nft add flowtable inet probe f '{ hook ingress priority 0; devices = { wan0 }; }' 2>&1) ||
		skip "kernel: no flowtables: $why"
	in_ns host nft delete table inet probe
}

# talk FROM TO: keep one TCP connection busy; the file `said` counts the responses
talk() {
	background "$2" socat TCP-LISTEN:7,reuseaddr EXEC:cat
	wait_for_server tcp 7 in_ns "$2"
	# shellcheck disable=SC2016 # for the inner shell
	background "$1" bash -c 'exec 3<>"/dev/tcp/$1/7"
		while echo "$((++i))" >&3 && read -r -t 30 x <&3; do echo "$x" >"$2"; sleep 0.05; done' \
		bash "$3" "$BATS_TEST_TMPDIR/said"
}
said() { cat "$BATS_TEST_TMPDIR/said" 2>/dev/null || echo 0; }
said_more() { (($(said) > $1)); }
goes_on() { wait_for 30 said_more "$(($(said) + 3))"; }
by_flowtable() { in_ns host conntrack -L 2>/dev/null | grep -q 'dport=7 .*OFFLOAD'; }
by_rules() { ! by_flowtable; }
fastpath_gc() {
	strict_gc "$(firewall_conf a)" c1/eth0
	assert_silent
}

# bats test_tags=kernel
@test "fastpath: established connections are offloaded to a flowtable, unless something filters packets" {
	need_flowtables
	in_ns host sysctl -qw net.netfilter.nf_conntrack_tcp_ignore_invalid_rst=1
	keys[a]='.fastpath = true'
	firewall_attach c1 a
	route_from_outside
	talk c1 outside 203.0.113.2
	wait_for 30 by_flowtable
	goes_on
	# The administrator's rule needs to see packets.
	in_ns host nft add rule inet heddle admin ip saddr "$(joined_ip4 c1)" counter
	fastpath_gc
	wait_for 30 by_rules
	goes_on
	[[ $(in_ns host nft list chain inet heddle admin) =~ packets\ [1-9] ]]
	in_ns host nft flush chain inet heddle admin
	# So does another tool's.
	in_ns host iptables -A FORWARD -s 192.0.2.1 -j DROP
	fastpath_gc
	wait_for 30 by_rules
	in_ns host iptables -F FORWARD
	fastpath_gc
	wait_for 30 by_flowtable
	goes_on
	firewall_check c1 a
	assert_silent
	# The network turns fastpath off.
	firewall_leave c1 a
	keys[a]='.fastpath = false'
	firewall_admit c1 a
	assert_ok
	[[ $(in_ns host nft list tables) != *heddle_fastpath* ]]
}

@test "fastpath: container traffic is forwarded on any kernel" {
	keys[a]='.fastpath = true'
	firewall_attach c1 a
	assert_sees_outside c1
	firewall_check c1 a
	assert_silent
	firewall_leave c1 a
}

stands_still() {
	local n
	n=$(said)
	sleep 0.5
	! said_more "$n"
}

@test "a new policy cuts an existing connection that it forbids" {
	firewall_attach c1 a
	firewall_attach c3 b
	talk c1 c3 "$(joined_ip4 c3)"
	goes_on
	policies=([a]=same-bridge [b]=same-bridge)
	firewall_admit c1 a
	assert_ok
	goes_on
	firewall_admit c3 b
	assert_ok
	wait_for 30 stands_still
}

@test "internal: a connection to the outside ends when its network becomes internal" {
	firewall_attach c1 a
	talk c1 outside 203.0.113.2
	goes_on
	keys[a]='.internal = true'
	firewall_admit c1 a
	assert_ok
	wait_for 30 stands_still
}

# bats test_tags=kernel,br_netfilter
@test "isolated: neighbours cannot reach each other, with and without br_netfilter" {
	local on
	policies[a]=isolated
	firewall_attach c1 a
	firewall_attach c2 a
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		assert_sees_not c1 c2
		cannot_reach c2 "$(joined_ip4 c1)"
		assert_sees_outside c1
		reaches c2 10.74.1.1
	done
	firewall_check c2 a
	assert_silent
}

@test "isolated: cannot be bypassed by routing through the host" {
	policies[a]=isolated
	br_netfilter 0
	firewall_attach c1 a
	firewall_attach c2 a
	in_ns c1 ip route add "$(joined_ip4 c2)/32" via 10.74.1.1
	in_ns c2 ip route add "$(joined_ip4 c1)/32" via 10.74.1.1
	cannot_reach c1 "$(joined_ip4 c2)"
	firewall_leave c2 a
	firewall_leave c1 a
	reaches c1 "$(joined_ip4 c2)"
}

@test "a published port is reached from outside, with any policy of the network, and with the key unpublished also of FORWARD" {
	local policy config
	in_ns host iptables -P FORWARD DROP
	# tcp_source listens on the address that it connects to, which here is another one.
	background c3 socat "TCP4-LISTEN:7777,fork" SYSTEM:'echo $SOCAT_PEERADDR'
	wait_for_server tcp 7777 in_ns c3
	keys[b]='.unpublished = "closed"'
	for policy in open same-bridge isolated; do
		policies[b]=$policy
		firewall_attach c3 b
		config=$(prev=${results[c3]} chained firewall portmap '.name = "b" | .runtimeConfig.portMappings =
			[{hostPort: 7777, containerPort: 7777, protocol: "tcp"}]')
		cni ADD portmap "$config" c3 c3 eth0
		assert_ok
		[[ $(read_from outside TCP4:203.0.113.1:7777) == 203.0.113.2 ]] ||
			fail "not reached with policy $policy"
		cni DEL portmap "$config" c3 c3 eth0
		assert_silent
		firewall_leave c3 b
		cni DEL bridge "$(firewall_bridge_conf b)" c3 c3 eth0
		assert_silent
	done
}

# publish_port CONTAINER NETWORK PORT
publish_port() {
	local config
	config=$(prev=${results[$1]} chained firewall portmap '.name = $name | .runtimeConfig.portMappings =
		[{hostPort: $port, containerPort: $port, protocol: "tcp"}]' --arg name "$2" --argjson port "$3")
	cni ADD portmap "$config" "$1" "$1" eth0
	assert_ok
}

@test "same-bridge: a published port is reached from another network, too, and no other port" {
	local on
	policies=([a]=same-bridge [b]=same-bridge)
	firewall_attach c1 a
	firewall_attach c3 b
	publish_port c3 b 7777
	background c3 socat TCP6-LISTEN:7777,fork,ipv6only=0 SYSTEM:'echo hello'
	background c3 socat TCP6-LISTEN:7778,fork,ipv6only=0 SYSTEM:'echo hello'
	wait_for_server tcp 7777 in_ns c3
	wait_for_server tcp 7778 in_ns c3
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		[[ $(read_from c1 TCP4:203.0.113.1:7777) == hello ]]
		[[ $(read_from c1 "TCP6:[2001:db8::1]:7777") == hello ]]
		! in_ns c1 socat -u "TCP4:203.0.113.1:7778,connect-timeout=1" STDOUT ||
			fail "an unpublished port is reached"
		! in_ns c1 socat -u "TCP4:$(joined_ip4 c3):7778,connect-timeout=1" STDOUT ||
			fail "an unpublished port is reached"
		assert_sees_not c1 c3
	done
}

# strange_segment FROM: send an invalid TCP segment (SYN and FIN) to port 9 outside
strange_segment() {
	in_ns "$1" python3 - "$(joined_ip4 "$1")" 203.0.113.2 <<-'END'
		import socket, struct, sys
		source, destination = sys.argv[1:]
		def checksum(data):
		    total = sum(struct.unpack("!%dH" % (len(data) // 2), data))
		    while total >> 16:
		        total = (total & 0xffff) + (total >> 16)
		    return ~total & 0xffff
		segment = struct.pack("!HHIIBBHHH", 40000, 9, 1, 0, 5 << 4, 0x03, 1024, 0, 0)
		pseudo = socket.inet_aton(source) + socket.inet_aton(destination) + struct.pack("!BBH", 0, 6, len(segment))
		segment = segment[:16] + struct.pack("!H", checksum(pseudo + segment)) + segment[18:]
		s = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_TCP)
		s.sendto(segment, (destination, 0))
	END
}

segments_are() { [[ $(packets_outside) == "$1" ]]; }

@test "a container's packets with conntrack state invalid are dropped" {
	in_ns outside nft 'table ip watch { chain in { type filter hook prerouting priority -400; tcp dport 9 counter; }; }'
	firewall_join c1 a
	reaches c1 203.0.113.2
	strange_segment c1
	wait_for 30 segments_are 1
	firewall_admit c1 a
	assert_ok
	strange_segment c1
	# Sent after it on the same path, so the first would have arrived by now.
	reaches c1 203.0.113.2
	segments_are 1 || fail "$(packets_outside) arrived"
}

@test "the TCP MSS is clamped to a smaller uplink MTU, and follows its changes" {
	in_ns outside nft 'add table inet seen; add chain inet seen in { type filter hook prerouting priority 0; }'
	local size
	for size in 1360 1340 1240; do
		in_ns outside nft "add rule inet seen in tcp flags syn tcp option maxseg size $size counter"
	done
	firewall_attach c1 a
	in_ns host ip link set wan0 mtu 1400
	tcp_source c1 outside 203.0.113.2
	tcp_source c1 outside 2001:db8::2
	in_ns host ip link set wan0 mtu 1280
	tcp_source c1 outside 203.0.113.2
	! in_ns outside nft list chain inet seen in | grep 'counter packets 0 ' || fail "no segments of that size"
}

# ---- beside other tools ------------------------------------------------------------

# mark_rules: how many rules of other tools' FORWARD chains accept our mark, IPv4 and IPv6
mark_rules() {
	local program
	for program in iptables ip6tables; do
		in_ns host "$program" -S FORWARD | grep -c -- '^-A FORWARD -m mark --mark 0x2000000/0x2000000 -j ACCEPT$' || :
	done | paste -sd ' '
}

@test "FORWARD policy drop: heddle's one rule opens it for container connections only" {
	route_from_outside
	in_ns host iptables -P FORWARD DROP
	in_ns host ip6tables -P FORWARD DROP
	firewall_join c1 a
	cannot_reach c1 203.0.113.2
	firewall_admit c1 a
	assert_ok
	firewall_attach c2 a
	firewall_attach c3 b
	assert_sees_outside c1
	assert_sees c1 c3
	br_netfilter 1
	assert_sees c1 c2
	cannot_reach outside "$(joined_ip4 c1)"
	cannot_reach outside "$(joined_ip6 c1)"
	[[ $(mark_rules) == "1 1" ]] || fail "rules: $(mark_rules)"
}

@test "INPUT drops: containers can ping their gateway, but reach no host port" {
	local program
	for program in iptables ip6tables; do
		in_ns host "$program" -P INPUT DROP
		in_ns host "$program" -A INPUT -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT
	done
	background host socat TCP-LISTEN:22,fork,reuseaddr SYSTEM:'echo in'
	wait_for_server tcp 22 in_ns host
	firewall_attach c1 a
	reaches c1 10.74.1.1
	reaches c1 fd00:74:1::1
	cannot_reach outside 203.0.113.1
	[[ $(in_ns c1 socat -u TCP:10.74.1.1:22,connect-timeout=1 - 2>&1) == *'timed out'* ]] || fail "port 22 of the host should be closed"
	in_ns host iptables -S INPUT | tail -n1 | grep -qx -- '-A INPUT -m mark --mark 0x2000000/0x2000000 -j ACCEPT'

	in_ns host nft delete chain inet heddle input
	firewall_check c1 a
	assert_error 100 INPUT 0x2000000
	cni REPAIR firewall "$(firewall_conf a c1)" c1 c1 eth0
	assert_ok
	reaches c1 10.74.1.1
	firewall_check c1 a
	assert_silent
}

@test "FORWARD flushed: CHECK reports it, and the next ADD restores the rule" {
	in_ns host iptables -P FORWARD DROP
	firewall_attach c1 a
	in_ns host iptables -F FORWARD
	cannot_reach c1 203.0.113.2
	firewall_check c1 a
	assert_error 100 FORWARD 0x2000000
	firewall_attach c2 a
	reaches c1 203.0.113.2
	firewall_check c1 a
	assert_silent
}

@test "FORWARD: a chain with rules gets the accept rule too; an empty chain and the other family do not" {
	in_ns host ip6tables -S FORWARD
	firewall_attach c1 a
	[[ $(mark_rules) == "0 0" ]] || fail "rules: $(mark_rules)"
	in_ns host iptables -A FORWARD -j REJECT
	firewall_attach c2 a
	[[ $(mark_rules) == "1 0" ]] || fail "rules: $(mark_rules)"
	reaches c1 203.0.113.2
}

@test "FORWARD: an administrator's equivalent nft rule is accepted, a different one is not" {
	in_ns host iptables -P FORWARD DROP
	in_ns host nft insert rule ip filter FORWARD 'meta mark & 0x2000000 == 0x2000000 tcp dport 80 accept'
	firewall_attach c1 a
	[[ $(mark_rules) == "1 0" ]] || fail "rules: $(mark_rules)"
	in_ns host iptables -F FORWARD
	in_ns host nft insert rule ip filter FORWARD 'meta mark & 0x2000000 == 0x2000000 accept'
	firewall_attach c2 a
	reaches c1 203.0.113.2
	[[ $(in_ns host nft -j list chain ip filter FORWARD | jq '[.nftables[].rule // empty] | length') == 1 ]]
}

# order_of FAMILY-PROGRAM: the targets of FORWARD's rules in their order
order_of() { in_ns host "$1" -S FORWARD | sed -n 's/^-A .*-j //p' | cut -d' ' -f1 | paste -sd ' '; }

# As with Docker: the administrator's chain first, then those that isolate its networks.
docker_forward() {
	in_ns host iptables-restore <<-'END'
		*filter
		:FORWARD DROP
		:DOCKER-USER -
		:DOCKER-FORWARD -
		-A FORWARD -j DOCKER-USER
		-A FORWARD -j DOCKER-FORWARD
		-A DOCKER-USER -d 203.0.113.3 -j DROP
		COMMIT
	END
}

@test "FORWARD: another tool's explicit drops still apply, even behind an older heddle rule" {
	in_ns outside ip addr add 203.0.113.3/24 dev eth0
	docker_forward
	firewall_attach c1 a
	reaches c1 203.0.113.2
	cannot_reach c1 203.0.113.3
	[[ $(order_of iptables) == "DOCKER-USER DOCKER-FORWARD ACCEPT" ]] || fail "order: $(order_of iptables)"
	# Its position in earlier versions; ufw also puts its rules behind heddle's when it reloads.
	in_ns host iptables -F FORWARD
	in_ns host iptables -A FORWARD -m mark --mark 0x2000000/0x2000000 -j ACCEPT
	in_ns host iptables -A FORWARD -j DOCKER-USER
	reaches c1 203.0.113.3
	firewall_attach c2 a
	cannot_reach c1 203.0.113.3
	reaches c1 203.0.113.2
	[[ $(order_of iptables) == "DOCKER-USER ACCEPT" ]] || fail "order: $(order_of iptables)"
	firewall_check c1 a
	assert_silent
}

@test "FORWARD: another tool's drops apply to published ports, too" {
	local config
	in_ns outside ip addr add 203.0.113.3/24 dev eth0
	docker_forward
	in_ns host iptables -A DOCKER-USER -s 203.0.113.3 -j DROP
	background c1 socat "TCP4-LISTEN:80,fork" SYSTEM:'echo $SOCAT_PEERADDR'
	wait_for_server tcp 80 in_ns c1
	keys[a]='.unpublished = "open"'
	firewall_attach c1 a
	config=$(prev=${results[c1]} chained firewall portmap '.name = "a" | .runtimeConfig.portMappings =
		[{hostPort: 7777, containerPort: 80, protocol: "tcp"}]')
	cni ADD portmap "$config" c1 c1 eth0
	assert_ok
	[[ $(read_from outside TCP4:203.0.113.1:7777) == 203.0.113.2 ]]
	! in_ns outside socat -u TCP4:203.0.113.1:7777,bind=203.0.113.3,connect-timeout=0.5 STDOUT 2>/dev/null ||
		fail "DOCKER-USER does not hold for the port"
	[[ $(dropped) -gt 0 ]] || fail "it was not DOCKER-USER that dropped it"
}
dropped() { in_ns host iptables -nvxL DOCKER-USER | awk '$9 == "203.0.113.3" || $8 == "203.0.113.3" { n += $1 } END { print n }'; }

@test "FORWARD: handles a catch-all drop rule, even in its own chain; drops above heddle's rule still apply" {
	in_ns host iptables-restore <<-'END'
		*filter
		:FORWARD ACCEPT
		:ufw-before-forward -
		:ufw-reject-forward -
		-A FORWARD -m comment --comment first -j ufw-before-forward
		-A FORWARD -j ufw-reject-forward
		-A ufw-before-forward -d 203.0.113.9 -j DROP
		-A ufw-reject-forward -j REJECT
		COMMIT
	END
	firewall_attach c1 a
	reaches c1 203.0.113.2
	[[ $(order_of iptables) == "ufw-before-forward ACCEPT ufw-reject-forward" ]] || fail "order: $(order_of iptables)"
	# In a chain with other rules, heddle's goes right before the drop.
	in_ns host iptables -F FORWARD
	in_ns host iptables -A ufw-before-forward -j DROP
	in_ns host iptables -A FORWARD -j ufw-before-forward
	firewall_attach c2 a
	reaches c1 203.0.113.2
	[[ $(in_ns host iptables -S ufw-before-forward 2) == *"--mark 0x2000000/0x2000000 -j ACCEPT" ]] ||
		fail "$(in_ns host iptables -S)"
	in_ns host iptables -I FORWARD -j DROP
	firewall_attach c3 b
	cannot_reach c1 203.0.113.2
}

# As with Docker before version 28: only the policy closes ports.
docker_forward_20() {
	in_ns host iptables-restore <<-'END'
		*filter
		:FORWARD DROP
		:DOCKER -
		-A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
		-A FORWARD -o docker0 -j DOCKER
		-A FORWARD -i docker0 ! -o docker0 -j ACCEPT
		-A DOCKER -d 172.17.0.2/32 ! -i docker0 -o docker0 -p tcp -m tcp --dport 7777 -j ACCEPT
		COMMIT
	END
}

@test "FORWARD: ports that Docker closes by the policy stay closed, and those that it publishes are open" {
	foreign_add
	docker_forward_20
	firewall_attach c1 a
	cannot_reach c1 172.17.0.2
	[[ $(tcp_source c1 foreign 172.17.0.2) == 172.17.0.1 ]]
	assert_sees_outside c1
	[[ $(firewall_elements foreign4) == docker0 ]] || fail "foreign4: $(firewall_elements foreign4)"
	firewall_check c1 a
	assert_silent
	# Docker creates a network, and removes one.
	in_ns host iptables -I FORWARD -o br-1 -j DOCKER
	in_ns host iptables -D FORWARD -o docker0 -j DOCKER
	firewall_check c1 a
	assert_error 100 foreign4
	firewall_attach c2 a
	[[ $(firewall_elements foreign4) == br-1 ]] || fail "foreign4: $(firewall_elements foreign4)"
	firewall_check c1 a
	assert_silent
}

@test "FORWARD that accepts by default needs no rule of ours" {
	in_ns host iptables -A FORWARD -d 203.0.113.9 -j DROP
	firewall_attach c1 a
	reaches c1 203.0.113.2
	[[ $(mark_rules) == "0 0" ]] || fail "rules: $(mark_rules)"
}

# with_stopped_docker: the plugins see a data root with the bridges br-0123456789ab and br-mail, and a network of heddle's driver
with_stopped_docker() {
	local files=$BATS_TEST_TMPDIR/lib/docker/network/files
	mkdir -p "$files"
	printf '{"addrSpace":"","generic":{"com.docker.network.generic":{%s}},"id":"%s","networkType":"%s"}' \
		'' 0123456789abcdef bridge \
		'"com.docker.network.bridge.name":"br-mail"' 1123456789abcdef bridge \
		'"com.docker.network.bridge.name":"br-ours"' 2123456789abcdef heddle >"$files/local-kv.db"
	PLUGIN_IN=(unshare --mount --propagation private sh -ec 'mount --bind "$0" /var/lib; exec "$@"' "$BATS_TEST_TMPDIR/lib")
	in_ns host sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0
}

# rename_foreign_bridge OLD NEW
rename_foreign_bridge() {
	in_ns host sh -ec "ip link set $1 down; ip link set $1 name $2 up"
	wait_for reaches foreign 172.17.0.1
}

@test "FORWARD: a later dockerd cuts no container off, and its own containers' ports stay closed" {
	with_stopped_docker
	in_ns host ip6tables -A FORWARD -d 2001:db8::2 -s fd00:74:2::/64 -j DROP
	firewall_attach c1 a
	firewall_attach c3 b
	[[ $(mark_rules) == "1 1" ]] || fail "rules: $(mark_rules)"
	cannot_reach c3 2001:db8::2
	firewall_check c1 a
	assert_silent

	foreign_add
	in_ns host iptables -P FORWARD DROP
	in_ns host ip6tables -P FORWARD DROP
	in_ns host iptables -I FORWARD -s 172.17.0.2 -j ACCEPT
	assert_sees_outside c1
	cannot_reach c1 172.17.0.2
	rename_foreign_bridge docker0 br-0123456789ab
	cannot_reach c1 172.17.0.2
	rename_foreign_bridge br-0123456789ab br-mail
	cannot_reach c1 172.17.0.2
	rename_foreign_bridge br-mail br-ours
	reaches c1 172.17.0.2
}

@test "FORWARD gets no rule in advance where it would be useless or do harm" {
	with_stopped_docker
	firewall_join c1 a

	# The rule would turn the fast path off.
	keys[a]='.fastpath = true'
	firewall_admit c1 a
	assert_ok
	[[ $(mark_rules) == "0 0" ]] || fail "with the fast path: $(mark_rules)"
	firewall_leave c1 a

	# dockerd leaves the policy of IPv4 alone, and no packet reaches that of IPv6.
	keys[a]=.
	in_ns host sysctl -qw net.ipv4.ip_forward=1
	in_ns host ip6tables -A FORWARD -j ACCEPT
	firewall_admit c1 a
	assert_ok
	[[ $(mark_rules) == "0 0" ]] || fail "rules: $(mark_rules)"
}

@test "the rule in advance leaves iptables-legacy alone, and its failure is only a warning" {
	local bin=$BATS_TEST_TMPDIR/bin
	with_stopped_docker
	mkdir "$bin"
	ln -s "$(command -v iptables-legacy-restore)" "$bin/iptables-restore"
	PATH=$bin:$PATH firewall_attach c1 a
	[[ -z $(in_ns host cat /proc/net/ip_tables_names) && -z $errout ]] || fail "legacy tables, or a warning: $errout"

	rm "$bin/iptables-restore"
	printf '#!/bin/sh\n[ "$1" = --version ] && echo "v1.8.9 (nf_tables)"\n' >"$bin/iptables-restore"
	chmod +x "$bin/iptables-restore"
	PATH=$bin:$PATH firewall_attach c2 a
	[[ $errout == *'a later dockerd may cut containers off'* ]] || fail "no warning: $errout"
	assert_sees_outside c2
}

@test "the admin chain comes first, and survives a reload of heddle's rules" {
	firewall_attach c1 a
	in_ns host nft add rule inet heddle admin ip daddr 203.0.113.2 drop
	cannot_reach c1 203.0.113.2
	reaches c1 2001:db8::2
	in_ns host nft flush chain inet heddle forward
	reaches c1 203.0.113.2
	firewall_check c1 a
	assert_error 100 heddle
	firewall_attach c2 a
	cannot_reach c1 203.0.113.2
	firewall_check c1 a
	assert_silent
}

@test "internal: nothing enters or leaves, not even replies; neighbours and the host reach each other" {
	local on
	keys[a]='.internal = true'
	firewall_attach c1 a
	firewall_attach c2 a
	firewall_attach c3 b
	route_from_outside
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		assert_sees c1 c2
		assert_sees_not c1 c3
		assert_sees_not c3 c1
		reaches_none c1 203.0.113.2 2001:db8::2 || fail "an internal network has a way out"
		assert_sees_not outside c1
		assert_sees_outside c3
	done
	in_ns host ping -n -c1 -W10 "$(joined_ip4 c1)" >/dev/null
	firewall_check c1 a
	assert_silent
	in_ns host nft delete element inet heddle internal '{ a0 }'
	firewall_check c1 a
	assert_error 100 internal
	firewall_leave c1 a
	firewall_leave c2 a
	firewall_leave c3 b
	assert_no_firewall_state
}

@test "internal: isolated neighbours cannot reach each other either" {
	local on
	keys[a]='.internal = true'
	policies[a]=isolated
	firewall_attach c1 a
	firewall_attach c2 a
	for on in $(br_netfilter_values); do
		br_netfilter "$on"
		assert_sees_not c1 c2
		reaches_none c1 203.0.113.2 2001:db8::2 || fail "an internal network has a way out"
	done
	firewall_leave c1 a
	firewall_leave c2 a
	assert_no_firewall_state
}

@test "internal: rejected without a bridge, and with backend iptables" {
	keys[a]='.internal = true'
	firewall_join c1 a
	cni ADD firewall "$(firewall_conf a c1 '.backend = "iptables"')" c1 c1 eth0
	assert_error 2 "internal: not supported with backend iptables"
	results[c1]=$(jq -c '.interfaces |= .[2:] | del(.ips[].interface)' <<<"${results[c1]}")
	firewall_admit c1 a
	assert_error 7 "internal: needs a bridge"
	assert_no_firewall_state
}

# ---- attachment lifecycle -------------------------------------------------------------

@test "a network's shared rules are removed with the last container on its bridge" {
	policies[a]=same-bridge
	firewall_attach c1 a
	firewall_attach c2 a
	firewall_leave c1 a
	[[ $(firewall_elements shut) == a0 && $(firewall_elements shut_own) == "a0 a0" ]]
	firewall_leave c2 a
	assert_no_firewall_state
	firewall_leave c2 a
}

@test "a bridge shared by two networks stays isolated until both are gone" {
	policies=([a]=same-bridge [b]=same-bridge)
	firewall_attach c1 a
	firewall_join c3 b
	results[c3]=$(jq -c '.interfaces[0].name = "a0"' <<<"${results[c3]}")
	firewall_admit c3 b
	assert_ok
	firewall_leave c1 a
	[[ $(firewall_elements shut) == a0 ]] || fail "shut: $(firewall_elements shut)"
	firewall_check c3 b
	assert_silent
	firewall_leave c3 b
	assert_no_firewall_state
}

@test "a relaxed policy takes effect with the next container, unless another network shares the bridge" {
	policies=([a]=isolated [b]=same-bridge)
	firewall_attach c1 a
	firewall_attach c2 a
	firewall_join c3 b
	results[c3]=$(jq -c '.interfaces[0].name = "a0"' <<<"${results[c3]}")
	firewall_admit c3 b
	assert_ok
	policies[a]=open
	firewall_leave c1 a
	firewall_admit c1 a
	assert_ok
	[[ $(firewall_elements shut) == a0 ]] || fail "the other network's bridge should stay shut"
	firewall_leave c3 b
	firewall_leave c1 a
	firewall_admit c1 a
	assert_ok
	[[ -z $(firewall_elements shut)$(firewall_elements shut_own)$(firewall_elements isolated) ]] ||
		fail "still shut: $(firewall_elements shut), $(firewall_elements shut_own), $(firewall_elements isolated)"
	firewall_leave c1 a
	firewall_leave c2 a
	assert_no_firewall_state
}

@test "DEL succeeds without prevResult and netns, before ADD, and with an invalid config" {
	policies[a]=isolated
	cni DEL firewall "$(firewall_conf a)" c1 "" eth0
	assert_silent
	firewall_attach c1 a
	firewall_attach c2 a
	cni DEL firewall "$(firewall_conf a)" c1 "" eth0
	assert_silent
	[[ $(firewall_elements admitted4) == "$(joined_ip4 c2) a0" ]] || fail "admitted4: $(firewall_elements admitted4)"
	[[ $(firewall_elements isolated) == "a0 a0" ]]
	cni DEL firewall "$(firewall_conf a c2 '.ingressPolicy = 7')" c2 "" eth0
	assert_silent
	assert_no_firewall_state
}

@test "the address of a vanished container can be reused" {
	firewall_attach c1 a
	in_ns host ip link del "$(jq -r '.interfaces[1].name' <<<"${results[c1]}")"
	firewall_join c2 a
	results[c2]=$(jq -c --argjson ips "$(jq .ips <<<"${results[c1]}")" '.ips = $ips' <<<"${results[c2]}")
	firewall_admit c2 a
	assert_ok
	firewall_leave c1 a
	firewall_check c2 a
	assert_silent
}

@test "CHECK finds each element that is missing" {
	policies[a]=isolated
	firewall_attach c1 a
	firewall_check c1 a
	assert_silent
	in_ns host nft delete element inet heddle admitted6 "{ $(joined_ip6 c1) . a0 }"
	in_ns host nft delete element inet heddle shut '{ a0 }'
	in_ns host nft flush set bridge heddle isolated_ports
	firewall_check c1 a
	assert_error 100 admitted6
	assert_details isolated_ports shut
	firewall_admit c1 a
	assert_ok
	firewall_check c1 a
	assert_silent
}

@test "GC removes rules of invalid attachments, and the bridge's with the last one" {
	policies=([a]=same-bridge [b]=same-bridge)
	firewall_attach c1 a
	firewall_attach c2 a
	firewall_attach c3 b
	container_exit c1
	cni_gc "$(firewall_conf a)" c2/eth0
	assert_silent
	[[ $(firewall_elements admitted4 | wc -l) == 2 && $(firewall_elements shut | sort | paste -sd ' ') == "a0 b0" ]]
	container_exit c2
	cni_gc "$(firewall_conf a)"
	assert_silent
	[[ $(firewall_elements admitted4) == "$(joined_ip4 c3) b0" && $(firewall_elements shut) == b0 ]]
}

# at_once N VERB [FILTER]: run VERB concurrently for N containers of network a; their ports exist only as names, which
# is all that the plugin reads
at_once() {
	local i n=$1 verb=$2 template config
	results[x]='{"cniVersion": "1.1.0", "ips": [{"address": "10.74.1.1NUMBER/24", "interface": 2}],
		"interfaces": [{"name": "a0"}, {"name": "portNUMBER"}, {"name": "eth0", "sandbox": "/ns"}]}'
	template=$(firewall_conf a x "${3:-.}")
	for ((i = 10; i < 10 + n; i++)); do
		config=${template//NUMBER/$i}
		{
			feed "$config" env CNI_COMMAND="$verb" CNI_PATH="$PLUGINS" CNI_CONTAINERID="x$i" \
				CNI_NETNS="$(netns_path c1)" CNI_IFNAME=eth0 nsenter --net="$(netns_path host)" -- \
				"$PLUGINS/firewall" >"$BATS_TEST_TMPDIR/$verb.$i" || echo "$i" >>"$BATS_TEST_TMPDIR/failures"
		} 3>&- &
	done
	wait
	[[ ! -e $BATS_TEST_TMPDIR/failures ]] || fail "$(cat "$BATS_TEST_TMPDIR/$verb".*)"
}

@test "20 concurrent containers add one FORWARD rule, and leave nothing" {
	policies[a]=isolated
	in_ns host iptables -P FORWARD DROP
	at_once 20 ADD
	[[ $(firewall_elements admitted4 | wc -l) == 20 && $(firewall_elements isolated_ports bridge | wc -l) == 20 ]]
	[[ $(mark_rules) == "1 0" ]] || fail "rules: $(mark_rules)"
	at_once 20 DEL
	assert_no_firewall_state
}

# ---- backend "iptables" -----------------------------------------------------------------

# filter_rules NAMESPACE: of both families, sorted within their chains, without our comments
filter_rules() {
	{ in_ns "$1" iptables -S && in_ns "$1" ip6tables -S; } | sed -E 's/ -m comment --comment "name: [^ ]+ id: [^ ]+"//'
}

container_rules() { filter_rules host | grep -c -- '^-A CNI-FORWARD .* -j ACCEPT$' || :; }

iptables_conf() { firewall_conf "$1" "${2:-}" '.backend = "iptables"'; }

# attach_iptables CONTAINER NETWORK
attach_iptables() {
	firewall_join "$1" "$2"
	cni ADD firewall "$(iptables_conf "$2" "$1")" "$1" "$1" eth0
	assert_ok
}

@test "backend iptables: the rules match the upstream plugin's" {
	local container
	need_upstream firewall
	policies[a]=same-bridge
	netns_add reference
	attach_iptables c1 a
	attach_iptables c2 a
	for container in c1 c2; do
		capture feed "$(iptables_conf a "$container" | jq -c '.cniVersion = "1.0.0" | .prevResult.cniVersion = "1.0.0"')" \
			env CNI_COMMAND=ADD CNI_PATH="$PLUGINS" CNI_CONTAINERID="$container" CNI_IFNAME=eth0 \
			CNI_NETNS="$(netns_path "$container")" nsenter --net="$(netns_path reference)" -- /usr/lib/cni/firewall
		assert_ok
	done
	diff <(filter_rules host) <(filter_rules reference) || fail "the rules differ"
	[[ -z $(firewall_elements admitted4) ]]
}

@test "backend iptables: policies are enforced, with FORWARD policy drop" {
	in_ns host iptables -P FORWARD DROP
	in_ns host ip6tables -P FORWARD DROP
	br_netfilter 1
	policies=([a]=isolated [b]=same-bridge)
	attach_iptables c1 a
	attach_iptables c2 a
	attach_iptables c3 b
	assert_sees_not c1 c2
	assert_sees_not c1 c3
	cannot_reach c3 "$(joined_ip4 c1)"
	assert_sees_outside c1
	cni CHECK firewall "$(iptables_conf a c1)" c1 c1 eth0
	assert_silent
	in_ns host iptables -F CNI-ISOLATION-STAGE-2
	cni CHECK firewall "$(iptables_conf a c1)" c1 c1 eth0
	assert_error 100 CNI-ISOLATION-STAGE-2
	# The policy was relaxed and a container restarts: the other network stays isolated.
	policies[a]=open
	cni ADD firewall "$(iptables_conf a c1)" c1 c1 eth0
	assert_ok
	[[ $(filter_rules host | grep ISOLATION | grep -c a0) == 0 && $(filter_rules host | grep -c "STAGE-1 -i b0") == 2 ]] ||
		fail "$(filter_rules host)"
}

@test "backend iptables: its containers count as another tool's, so closed ports stay closed even without isolation" {
	keys[b]='.unpublished = "closed"'
	firewall_attach c3 b
	attach_iptables c1 a
	firewall_attach c2 a
	assert_sees c2 c3
	assert_sees_not c1 c3
	assert_sees c3 c1
}

@test "backend iptables: DEL without prevResult, GC, and the operator's chain" {
	attach_iptables c1 a
	attach_iptables c2 a
	attach_iptables c3 b
	in_ns host iptables -A CNI-ADMIN -d 203.0.113.2 -j DROP
	cannot_reach c1 203.0.113.2
	[[ $(container_rules) == 12 ]] || fail "$(filter_rules host)"
	cni DEL firewall "$(iptables_conf a)" c1 "" eth0
	assert_silent
	[[ $(container_rules) == 8 ]] || fail "$(filter_rules host)"
	container_exit c1 c2
	cni_gc "$(iptables_conf a)"
	assert_silent
	[[ $(container_rules) == 4 ]] || fail "$(filter_rules host)"
	cni DEL firewall "$(iptables_conf b c3)" c3 c3 eth0
	assert_silent
	[[ $(container_rules) == 0 ]]
	[[ $(filter_rules host) == *"-A CNI-ADMIN -d 203.0.113.2/32 -j DROP"* ]]
}

@test "backend iptables: ADD is idempotent, and DEL cleans up after a change of backend" {
	local before
	policies[a]=isolated
	attach_iptables c1 a
	before=$(filter_rules host)
	cni ADD firewall "$(iptables_conf a c1)" c1 c1 eth0
	assert_ok
	diff <(printf '%s' "$before") <(printf '%s' "$(filter_rules host)") || fail "the rules differ"
	firewall_leave c1 a
	[[ $(container_rules) == 0 ]] || fail "$(filter_rules host)"
}

@test "backend iptables: a dead container's rules are not mistaken for the next one's" {
	attach_iptables c1 a
	cni ADD firewall "$(iptables_conf a c1)" new c1 eth0
	assert_ok
	strict_gc "$(iptables_conf a)" new/eth0
	assert_silent
	[[ $(container_rules) == 4 ]] || fail "$(filter_rules host)"
}

@test "backend iptables: 10 concurrent ADDs lose no rules" {
	at_once 10 ADD '.backend = "iptables"'
	[[ $(container_rules) == 20 ]] || fail "$(filter_rules host)"
	[[ $(filter_rules host | grep -c -- '-A FORWARD') == 1 ]]
	at_once 10 DEL '.backend = "iptables"'
	[[ $(container_rules) == 0 ]] || fail "$(filter_rules host)"
}

@test "backend iptables: an unprivileged user cannot block the plugins" {
	in_ns host setpriv --reuid 65534 --regid 65534 --clear-groups --pdeathsig KILL \
		sh -c 'exec 9</proc/self/ns/net && flock -x 9 && echo held && exec sleep 1800' >"$BATS_TEST_TMPDIR/held" 3>&- &
	lab_kill_later $!
	wait_for 30 test -s "$BATS_TEST_TMPDIR/held"
	attach_iptables c1 a
	[[ $(stat -c '%a %u' /run/cni/heddle.lock) == 6?0\ 0 ]]
}

# ---- protocol ------------------------------------------------------------------------

@test "every version: ADD passes prevResult on, DEL leaves nothing" {
	local version config
	pair_add c1 eth0 10.1.0.5/24
	for version in 0.1.0 0.2.0 0.3.0 0.3.1 0.4.0 1.0.0 1.1.0; do
		config=$(chained firewall firewall 'del(.ingressPolicy) | .backend = ""' | with_version "$version")
		cni ADD firewall "$config" id c1 eth0
		assert_ok
		jq_true --argjson config "$config" 'del(.dns) == $config.prevResult' <<<"$out" >/dev/null ||
			fail "$version: prevResult differs"
		cni DEL firewall "$config" id c1 eth0
		assert_silent
		assert_no_firewall_state "$version"
	done
}

@test "without a host interface no rules are added, and ingressPolicy is rejected" {
	prev='{"cniVersion": "1.1.0", "interfaces": [{"name": "eth0", "sandbox": "/ns"}],
		"ips": [{"address": "10.1.0.5/24", "interface": 0}]}'
	cni ADD firewall "$(chained firewall firewall 'del(.ingressPolicy)')" id c1 eth0
	assert_ok
	[[ -z $(nft_elements) ]]
	cni ADD firewall "$(chained firewall firewall)" id c1 eth0
	assert_error 7 ingressPolicy bridge
}

@test "bad configs are refused by ADD and STATUS, with the key and the value" {
	local config filter code words
	prev=
	cni ADD firewall "$(chained firewall firewall)" id c1 eth0
	assert_error 7 prevResult
	pair_add c1 eth0 10.1.0.5/24
	while read -r code words filter; do
		config=$(chained firewall firewall "$filter")
		cni ADD firewall "$config" id c1 eth0
		assert_error "$code" "${words%%,*}" "${words##*,}"
		cni STATUS firewall "$config"
		assert_error "$code" "${words%%,*}"
	done <<-'END'
		7 ingressPolicy,closed .ingressPolicy = "closed"
		7 ingressPolicy,string .ingressPolicy = 1
		7 backend,ipfw .backend = "ipfw"
		7 iptablesAdminChainName,letters .iptablesAdminChainName = "MY CHAIN"
		50 backend,bus .backend = "firewalld"
		7 ingress,unknown .ingress = [{ports: 80}]
		7 egress[0].protocol,gre .egress = [{protocol: "gre"}]
		7 spoofchk,true .spoofchk = "yes"
		7 markBit,31 .markBit = 32
	END
	cni STATUS firewall "$(chained firewall firewall)"
	assert_silent
	[[ $(in_ns host nft list tables) != *heddle* ]]
}

@test "the version string is where nerdctl looks for it" {
	capture "$PLUGINS/firewall"
	[[ $errout =~ ^'CNI firewall plugin v'[2-9]+\.[0-9]+\.[0-9]+(\+[0-9A-Za-z.-]+)?$'\n' ]] || fail "stderr: $errout"
}
