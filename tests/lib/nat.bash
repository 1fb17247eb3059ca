# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154 # tests/lib sets variables
#
# nat - hosts behind home NAT routers; load it after cluster.bash
#
#	host a (10.99.0.1)     router r (10.99.0.2)
#	       └───── u0 ─────────────┘     └ lan ─ host b (192.168.1.10)
#
#	host_start a
#	router_start r 192.168.1
#	home_start b r 192.168.1.10
#
# A host behind NAT can connect out but gets no unsolicited packets.  Home addresses are not routable outside.

# router_start NAME NETWORK [HOW [CARRIER ADDRESS]]: HOW is the masquerade option ("fully-random": symmetric NAT); CARRIER is an
# upstream NAT router (CGNAT)
router_start() {
	if (($# > 3)); then home_start "$1" "$4" "$5"; else host_start "$1"; fi
	on_host "$1" sh -ec "
		ip link add lan type bridge
		ip address add $2.1/24 dev lan
		ip link set lan up
		ip -6 address flush dev eth0
		echo 1 >/proc/sys/net/ipv4/ip_forward"
	on_host "$1" nft -f - <<-END
		table ip router {
			chain forward {
				type filter hook forward priority filter; policy drop;
				iifname "lan" accept
				ct state established,related accept
			}
			chain input {
				type filter hook input priority filter; policy accept;
				iifname "eth0" ct state new drop
			}
			chain leave {
				type nat hook postrouting priority srcnat;
				oifname "eth0" masquerade ${3:-}
			}
		}
	END
}

# udp_block ROUTER, udp_open ROUTER: block or allow UDP between its hosts and the outside
udp_block() {
	on_host "$1" nft 'add chain ip router blocked { type filter hook forward priority -10; }
		add rule ip router blocked meta l4proto udp drop'
}
udp_open() { on_host "$1" nft 'flush chain ip router blocked'; }

# home_start NAME ROUTER ADDRESS
home_start() {
	host_make "$1" "$3"
	on_host "$1" ip link add eth0 type veth peer name "p-$1" netns "${HOST_PIDS[$2]}"
	on_host "$2" ip link set "p-$1" master lan up
	on_host "$1" sh -ec "
		ip address add $3/24 dev eth0
		ip link set eth0 up
		ip route add default via ${3%.*}.1"
}

# homes_start [HOW]: a cluster with a tunnel: a is public, b and c are behind two NATs; HOW applies to the second router
homes_start() {
	host_start a
	router_start r1 192.168.1
	router_start r2 192.168.2 "$@"
	home_start b r1 192.168.1.10
	home_start c r2 192.168.2.10
	netd_run a init --tunnel
	netd_start a
	cluster_join b a
	cluster_join c a
	settle a b c
}

# send_file FROM TO: transfer the file "much" between two containers over one connection
send_file() {
	nsenter --target "${HOST_PIDS[$2]}" --mount --net -- setpriv --pdeathsig KILL ip netns exec "c$2" \
		socat -u TCP-LISTEN:9000,reuseaddr "CREATE:$BATS_TEST_TMPDIR/$1$2" 3>&- &
	in_container "$1" "c$1" socat -u "OPEN:$BATS_TEST_TMPDIR/much" "TCP:$(container_address "$2" "c$2" 4):9000,retry=100,interval=0.1"
	wait $!
	cmp "$BATS_TEST_TMPDIR/much" "$BATS_TEST_TMPDIR/$1$2"
}

# assert_connected HOST…: after netd join has succeeded on these hosts, their containers cHOST (created if needed) must reach each other
# with full-size packets.  Until one does, heddle doctor on its host must report a finding.
assert_connected() {
	local from to
	network_inspect "$1" web >/dev/null 2>&1 || network_create "$1" web
	network_everywhere web "$@"
	for from; do on_host "$from" test -e "/run/netns/c$from" || container_attach "$from" "c$from" --network web; done
	for from; do
		for to; do
			[[ $from == "$to" ]] || fits "$from" "$to" || {
				! heddle "$from" doctor && fits "$from" "$to"
			} || { echo "c$from does not reach c$to" >&2; return 1; }
		done
	done
}

# fits FROM TO: the largest packet that both containers accept.  If a smaller path MTU is discovered after their creation,
# heddle-repair lowers their MTU.
fits() { wait_for fits_now "$@"; }
fits_now() {
	local mtu
	mtu=$({ in_container "$1" "c$1" cat /sys/class/net/eth0/mtu; in_container "$2" "c$2" cat /sys/class/net/eth0/mtu; } | sort -n | head -n 1)
	in_container "$1" "c$1" "${PING_ONCE[@]}" -M want -s $((mtu - 28)) "$(container_address "$2" "c$2" 4)" >/dev/null
}

# needs_mixed_endpoints: skip the test if WireGuard cannot have IPv4 and IPv6 endpoints at once.  A relayed path has an IPv6 endpoint.
# After a packet to an IPv4 endpoint, wireguard-go 0.0.20231211 sets only the first 4 bytes of the next IPv6 destination.
needs_mixed_endpoints() {
	local verdict
	verdict=$(unshare --net --mount --pid --fork --kill-child bash -ec \
		"$(declare -f wait_for probe_mixed_endpoints); WAIT_FACTOR=$WAIT_FACTOR; probe_mixed_endpoints" 3>&-)
	[[ $verdict != misaddressed ]] || skip "this wireguard-go sends IPv6 packets to wrong addresses if it also has IPv4 endpoints"
}

# probe_mixed_endpoints: in new namespaces, start a handshake with a local IPv4 endpoint, then with a local IPv6 one.  Prints
# "misaddressed" if the second has no route.
probe_mixed_endpoints() {
	! ip link add probe type wireguard 2>/dev/null || return 0
	mount -t tmpfs tmpfs /run
	ip link set lo up
	ip address add fd00::1/128 dev lo nodad
	# The faulty address buffer is per thread.
	GOMAXPROCS=1 wireguard-go probe >/dev/null 2>&1
	ip link set probe up
	configure() { printf '%s\n' set=1 "$@" '' | socat -t 30 - UNIX-CONNECT:/run/wireguard/probe.sock | grep -qx errno=0; }
	counted() { nstat -as "$@" | grep -q '^[IU]'; }
	wait_for configure "private_key=$(printf '1%.0s' {1..64})"
	configure "public_key=$(printf '2%.0s' {1..64})" endpoint=127.0.0.1:9 persistent_keepalive_interval=60
	wait_for counted UdpOutDatagrams
	configure "public_key=$(printf '3%.0s' {1..64})" 'endpoint=[fd00::1]:9' persistent_keepalive_interval=60
	wait_for counted Udp6OutDatagrams Ip6OutNoRoutes
	counted Udp6OutDatagrams || echo misaddressed
}
