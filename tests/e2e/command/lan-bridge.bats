#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A network on a bridge that has other machines restricts its own containers, and nobody else
#
#	outside 203.0.113.2, and 198.51.100.7 behind it ---- wan0 ┐
#	                                         vm 203.0.113.50 ---- lan0 host 203.0.113.1 ---- app 10.60.0.2
#	                        tv 203.0.113.128, pc 203.0.113.129 ┘
#
# covers: lib/firewall/forward/lan-isolation.* lib/firewall/ruleset/ruleset-lan.c lib/kernel/lan-bridge.*
# covers: host/networks/foreign-bridge.* lib/kernel/bridge-origin.* cli/doctor/floating-next-hops.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command

HOST=203.0.113.1 ROUTER=203.0.113.2 FAR=198.51.100.7 VM=203.0.113.50 TV=203.0.113.128 PC=203.0.113.129 APP=10.60.0.2

setup() {
	lab_setup
	heddle_setup
	netns_add app tv pc vm
	outside_add
	in_ns outside ip address add $FAR/32 dev lo
	in_ns outside ip link set lo up
	in_ns host ip link add lan0 up type bridge
	in_ns host sysctl -qw net.ipv4.conf.{all,lan0}.send_redirects=0
	heddle_ok network create --subnet 10.60.0.0/24 app
	heddle_attach app app --ip $APP -p 8080:80
}
teardown() { lab_teardown; }

# vm_add GATEWAY
vm_add() {
	in_ns host ip link add vnet0 master lan0 up type veth peer name eth0 netns "$(netns_name vm)"
	in_ns vm ip -batch - <<-END
		address add $VM/24 dev eth0
		link set eth0 up
		route add default via $1
	END
}

# The bridge is the host's uplink, and the router is the gateway.
as_uplink() {
	in_ns host ip -batch - <<-END
		address flush dev wan0
		link set wan0 master lan0
		address add $HOST/24 dev lan0
		route add default via $ROUTER
	END
	vm_add $ROUTER
	ON_LAN=(-o com.docker.network.bridge.inhibit_ipv4=true --gateway "$ROUTER")
}

# The host is the gateway of the bridge's machines, and has its uplink elsewhere.
as_gateway() {
	# Otherwise the watcher stops the host from routing for the machines, a second after its start.
	in_ns host sysctl -qw net.ipv4.ip_forward=1
	in_ns host ip -batch - <<-END
		address flush dev wan0
		address add 192.0.2.1/24 dev wan0
		address add $HOST/24 dev lan0
		route add default via 192.0.2.2
	END
	in_ns outside ip -batch - <<-END
		address flush dev eth0
		address add 192.0.2.2/24 dev eth0
		route add default via 192.0.2.1
	END
	ON_LAN=(--gateway "$HOST")
}

create_lan() { heddle_ok network create -o com.docker.network.bridge.name=lan0 "${ON_LAN[@]}" --subnet 203.0.113.0/24 "$@" lan; }
# before_router COMMAND…: on the uplink, while the host sees no sign of the router
before_router() {
	in_ns host ip route delete default
	in_ns outside sysctl -qw net.ipv4.conf.eth0.arp_ignore=8
	"$@"
	in_ns outside sysctl -qw net.ipv4.conf.eth0.arp_ignore=0
	in_ns host ip route add default via $ROUTER
}
start_both() { heddle_attach tv lan --ip $TV && heddle_attach pc lan --ip $PC; }

echoes() { in_ns "$1" nstat -asz IcmpInEchos Icmp6InEchos | awk '/InEchos/ { sum += $2 } END { print sum }'; }

# never_arrives FROM ADDRESS TO: not even the request, which a dropped reply would hide
never_arrives() {
	local before
	before=$(echoes "$3")
	in_ns "$1" ping -n -c2 -i0.05 -W0.1 "$2" >/dev/null || :
	[[ $(echoes "$3") == "$before" ]] || fail "$1 reaches $3 at $2"
}

others_work() {
	reaches app $FAR
	reaches app $VM
	reaches vm $FAR
	reaches host $VM
	background app socat TCP-LISTEN:80,reuseaddr 'SYSTEM:echo app'
	wait_for_server tcp 80 in_ns app
	[[ $(read_from vm TCP:$HOST:8080) == app ]]
}

nothing_to_repair() {
	heddle_ok repair --dry-run
	[[ $out == "nothing to repair"* ]] || fail "a repair would change something"
}

lan_elements() { in_ns host nft -j list ruleset | jq -r '.nftables[] | .set // .map // empty | select(.elem and (.name | test("^lan_"))).name'; }

# isolates_only_containers BR_NETFILTER
isolates_only_containers() {
	br_netfilter "$1"
	as_uplink
	create_lan
	start_both
	others_work
	reaches tv $FAR
	reaches tv $PC
	reaches vm $TV
	# A floating address, and a subnet behind a container.
	in_ns tv ip address add 203.0.113.200/24 dev eth0
	in_ns tv ip address add 10.200.0.1/32 dev eth0
	in_ns host ip route add 10.200.0.0/24 via $TV
	in_ns tv ip route add 10.60.0.0/24 via $HOST src 203.0.113.200
	for address in $TV 203.0.113.200 10.200.0.1; do reaches host "$address"; done
	never_arrives app $TV tv
	never_arrives app 10.200.0.1 tv
	cannot_reach app 203.0.113.200
	never_arrives tv $APP app
	nothing_to_repair
	heddle_ok detach tv
	heddle_ok detach pc
	[[ -z $(lan_elements) ]]
}

@test "on the uplink, other networks stay online, and apart from the containers" { isolates_only_containers 0; }

# bats test_tags=br_netfilter
@test "on the uplink, other networks stay online with br_netfilter too" { isolates_only_containers 1; }

@test "containers are kept from a network whose unpublished ports are open to the LAN" {
	as_uplink
	heddle_ok network create --subnet 10.61.0.0/24 -o com.docker.network.bridge.gateway_mode_ipv4=nat-unprotected open
	heddle_attach pc open --ip 10.61.0.2
	create_lan
	heddle_attach tv lan --ip $TV
	for name in tv vm; do in_ns $name ip route add 10.61.0.0/24 via $HOST; done
	reaches vm 10.61.0.2
	never_arrives tv 10.61.0.2 pc
	in_ns tv ip link set eth0 address 02:00:00:00:00:77
	never_arrives tv 10.61.0.2 pc
}

@test "doctor fails for an internal network on a shared bridge only if its gateway answers" {
	in_ns host ip address flush dev wan0
	vm_add $ROUTER
	ON_LAN=(-o com.docker.network.bridge.inhibit_ipv4=true --gateway "$ROUTER")
	create_lan --internal
	[[ $errout == *'only while its bridge lan0 has no router'* ]]
	heddle_ok doctor
	[[ $out == *'a router on the bridge lan0 would defeat --internal'* ]]
	in_ns vm ip address add $ROUTER/24 dev eth0
	run_heddle doctor
	[[ $status == 1 && $out == *'--internal does not hold on the network lan'* ]]
}

# bats test_tags=br_netfilter
@test "behind a router, a new --internal is refused, icc=false gets a warning, and neither harms anybody else" {
	br_netfilter 1
	as_uplink
	create_lan
	start_both
	reaches app $VM
	run_heddle network update --internal lan
	[[ $status == 1 && $errout == *'network lan cannot be internal'* ]] || fail 'the update should be refused'
	heddle_ok network inspect -f '{{.Internal}}' lan
	[[ $out == false ]]
	before_router heddle_ok network update --internal lan
	[[ $out != *'cut off'* ]] || fail 'no claim'
	[[ $errout$out != *connection* ]]
	run_heddle doctor
	[[ $status == 1 && $out == *'--internal does not hold on the network lan'* ]] || fail 'doctor should fail'
	heddle_ok network update --label team=blue lan
	heddle_ok detach pc
	heddle_attach pc lan --ip $PC
	others_work
	heddle_ok network update --internal=false -o icc=false lan
	[[ $errout == *'icc=false does not hold on network lan'* ]]
	others_work
	reaches tv $FAR
	never_arrives tv $PC pc
	heddle_ok detach tv
	heddle_ok detach pc
	heddle_ok network rm lan
	run_heddle network create -o com.docker.network.bridge.name=lan0 "${ON_LAN[@]}" --subnet 203.0.113.0/24 --internal lan
	[[ $status == 1 && $errout == *'network lan cannot be internal'* ]] || fail 'the network should be refused'
	heddle_ok network create --internal lan
	heddle_attach tv lan
	cannot_reach tv $FAR
}

# disguise CONTAINER ADDRESS [MAC]: it takes another address, and a default route
disguise() {
	[[ -z ${3:-} ]] || in_ns "$1" ip link set eth0 address "$3"
	in_ns "$1" ip -batch - <<-END
		address flush dev eth0
		address add $2/24 dev eth0
		route replace default via $HOST
		neighbour replace $HOST lladdr $(link_json host lan0 .address) dev eth0
	END
}

@test "with the host as gateway, --internal holds against a changed address and MAC, and VMs are routed" {
	as_gateway
	vm_add $HOST
	create_lan --internal
	[[ -z $errout ]]
	start_both
	others_work
	reaches tv $PC
	reaches tv $HOST
	reaches outside $VM
	never_arrives outside $TV tv
	disguise tv 203.0.113.60
	never_arrives tv $FAR outside
	never_arrives outside 203.0.113.60 tv
	disguise tv 203.0.113.61 02:00:00:00:00:77
	never_arrives tv $FAR outside
	heddle_ok detach tv
	heddle_ok network update --internal=false lan
	in_ns pc ip route replace default via $HOST
	reaches pc $FAR
	nothing_to_repair
}

@test "with the host as gateway, icc=false holds against a detour through the host" {
	as_gateway
	vm_add $HOST
	create_lan -o icc=false
	[[ -z $errout ]]
	start_both
	others_work
	reaches tv $FAR
	never_arrives tv $PC pc
	disguise pc 203.0.113.62
	reaches host 203.0.113.62
	for mac in '' 02:00:00:00:00:77; do
		disguise tv 203.0.113.60 $mac
		in_ns tv ip route add 203.0.113.62 via $HOST
		never_arrives tv 203.0.113.62 pc
	done
}

# add_ipv6: after as_gateway.  The bridge has fd09::/64.
add_ipv6() {
	in_ns host sysctl -qw net.ipv6.conf.all.forwarding=1 net.ipv6.conf.lan0.accept_dad=0
	in_ns host ip -batch - <<<$'address add fd09::1/64 dev lan0 nodad\naddress add 2001:db8::1/64 dev wan0 nodad\naddress add fe80::1/64 dev wan0 nodad'
	in_ns outside ip -batch - <<<$'address add 2001:db8::2/64 dev eth0 nodad\nroute add default via 2001:db8::1'
	ON_LAN+=(--ipv6 --subnet fd09::/64 --gateway fd09::1)
}

@test "a shaper's classes stay, and its rules open no assigned address" {
	local address
	as_gateway
	add_ipv6
	vm_add $HOST
	create_lan
	heddle_attach tv lan --ip $TV --ip6 fd09::128
	heddle_attach pc lan --ip $PC --ip6 fd09::129
	in_ns tv ip address add 10.200.0.1/32 dev eth0
	in_ns host ip route add 10.200.0.1 via $TV
	# Packets reach the VM only with the class that they got first.  Then all get another one.
	in_ns host nft -f - <<-END
		add table inet shaper
		add chain inet shaper early { type filter hook forward priority mangle; }
		add rule inet shaper early meta priority set 100:10
		add chain inet shaper late { type filter hook postrouting priority mangle; }
		add rule inet shaper late ip daddr $VM meta priority != 100:10 drop
		add rule inet shaper late meta priority set 1:10
	END
	reaches outside $VM
	reaches app $VM

	edit_network lan '.plugins[0].firewall += {ingressPolicy: "isolated", unpublished: "open"}'
	heddle_ok repair
	in_ns tv ip route add $PC via $HOST
	in_ns tv ip route add fd09::129 via fd09::1
	for address in $TV fd09::128 10.200.0.1 $PC fd09::129 $VM; do reaches outside "$address"; done
	for address in $PC fd09::129; do never_arrives tv "$address" pc; done

	edit_network lan '.plugins[0].firewall.internal = true'
	heddle_ok repair
	for address in $TV fd09::128 10.200.0.1; do never_arrives outside "$address" tv; done

	# Only an internal network costs other machines' packets their class.
	edit_network lan '.plugins[0].firewall.internal = false'
	heddle_ok repair
	reaches outside $VM
}

@test "--internal and icc=false keep other networks from a floating address that replies through a router" {
	br_netfilter 0 # which would intercept the reply on its way to the router
	as_uplink
	in_ns outside sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.{all,eth0}.send_redirects=0
	create_lan
	heddle_attach tv lan --ip $TV
	in_ns tv ip address add 203.0.113.200/24 dev eth0
	in_ns tv ip route add $HOST via $ROUTER
	for setting in --internal --opt=icc=false; do
		before_router heddle_ok network update "$setting" lan
		reaches host 203.0.113.200
		reaches app $VM
		cannot_reach app 203.0.113.200
		heddle_ok network update --internal=false -o icc=true lan
	done
	reaches app 203.0.113.200 # the limit that lan.md states
}

@test "doctor names the limits of --internal, and the gap with DHCP or a separate firewall plugin" {
	local gap='can send out of the internal network lan'
	as_gateway
	vm_add $HOST
	create_lan --internal
	run_heddle doctor
	[[ $out == *'network lan overwrites the priority'* && $out != *"$gap"* ]]
	for edit in '.plugins[0].ipam.type = "dhcp"' \
		'.plugins[0].ipam.type = "host-local" | .plugins += [.plugins[0].firewall + {type: "firewall"}] | del(.plugins[0].firewall)'; do
		edit_network lan "$edit"
		run_heddle doctor
		[[ $out == *"$gap"* ]]
	done
}

@test "icc=false holds between floating addresses on two bridges with other machines" {
	as_gateway
	vm_add $HOST
	in_ns host ip -batch - <<<$'link add lan1 up type bridge\nlink add vnet1 master lan1 type veth\naddress add 10.61.0.1/24 dev lan1'
	heddle_ok network create -o com.docker.network.bridge.name=lan1 --subnet 10.61.0.0/24 --gateway 10.61.0.1 second
	heddle_attach pc second
	in_ns pc ip address add 10.61.0.200/24 dev eth0
	create_lan -o icc=false
	heddle_attach tv lan --ip $TV
	disguise tv 203.0.113.60
	reaches vm 10.61.0.200
	never_arrives tv 10.61.0.200 pc
	run_heddle doctor
	[[ $out == *'icc=false has limits on the network lan'* ]] || fail 'doctor should name the limits'
}

# bats test_tags=br_netfilter
@test "icc=false ends the open connections from the bridge's machines, and not those to them" {
	has_connection_from() { in_ns host conntrack -L -p tcp -s "$1" --state ESTABLISHED 2>/dev/null | grep -q .; }
	br_netfilter 1
	as_gateway
	vm_add $HOST
	create_lan
	heddle_attach tv lan --ip $TV
	for name in tv vm; do
		background $name socat TCP-LISTEN:80 PIPE
		wait_for_server tcp 80 in_ns $name
	done
	background vm socat TCP:$TV:80 PIPE
	background tv socat TCP:$VM:80 PIPE
	wait_for has_connection_from $VM
	wait_for has_connection_from $TV
	heddle_ok network update -o icc=false lan
	[[ $errout$out == *'ended 1 open connection'* ]]
	not has_connection_from $VM
	has_connection_from $TV
	never_arrives vm $TV tv
	reaches tv $VM

	# The remedy of lan.md.
	edit_network lan '.plugins[0].firewall.egress = [{cidr: "198.51.100.0/24"}]'
	heddle_ok repair
	never_arrives tv $VM vm
	reaches tv $FAR
}

@test "conflists that share the bridge keep their own restrictions through a repair" {
	# write_conflist NAME ADDRESS FIREWALL
	write_conflist() {
		jq -n "{cniVersion: \"1.0.0\", name: \"$1\", plugins: [{type: \"bridge\", bridge: \"lan0\", firewall: $3, ipam: {type: \"static\",
			addresses: [{address: \"$2/24\", gateway: \"$HOST\"}], routes: [{dst: \"0.0.0.0/0\"}]}}]}" >"$CNI_CONF_DIR/$1.conflist"
	}
	as_gateway
	vm_add $HOST
	write_conflist cameras $TV '{ingressPolicy: "isolated", internal: true, strict: true}'
	heddle_attach tv cameras
	for policy in open same-bridge; do
		write_conflist apps $PC "{ingressPolicy: \"$policy\"}"
		heddle_attach pc apps
		nothing_to_repair
		in_ns host nft flush ruleset
		heddle_ok repair
		nothing_to_repair
		reaches pc $FAR
		never_arrives tv $FAR outside
		heddle_ok detach pc
	done
}

# flood NAMESPACE ADDRESS: send a datagram to a closed port every half millisecond, whenever there is a route
flood() {
	background "$1" python3 -c 'import contextlib, socket, sys, time
sock = socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET, socket.SOCK_DGRAM)
for _ in range(1_000_000):
    with contextlib.suppress(OSError):
        sock.sendto(b"x", (sys.argv[1], 9))
    time.sleep(0.0005)' "$2"
}
has_counted() { in_ns "$1" nstat -asz "${@:2}" | grep -qE '^[A-Z]\S+ +[1-9]'; }
has_sent() { has_counted "$1" UdpOutDatagrams Udp6OutDatagrams; }
has_received() { has_counted "$1" UdpNoPorts Udp6NoPorts; }

@test "a running container sends nothing out of an internal network during ADD and DEL" {
	as_gateway
	vm_add $HOST
	create_lan
	edit_network lan '.plugins[0].firewall.internal = true' # so that containers get a default route
	flood tv $FAR
	for _ in 1 2 3 4 5; do
		heddle_attach tv lan
		wait_for has_sent tv
		heddle_ok detach tv
	done
	not has_received outside

	# Neither another MAC from tuning nor a failed ADD leaves an element.
	edit_network lan '.plugins[0] |= (.tuning.mac = "02:00:00:00:00:77" | .firewall.ingressPolicy = "isolated")'
	heddle_attach pc lan
	reaches pc $HOST
	heddle_ok detach pc
	edit_network lan '.plugins[0].ipam.routes = [{dst: "10.200.0.0/24", gw: "10.201.0.1"}]'
	heddle_refused 10.200.0.0 attach --network lan "$(netns_path pc)"
	[[ -z $(lan_elements) ]]
}

@test "block-routed-except closes the subnets behind containers, and not the uplink" {
	as_uplink
	create_lan -o isolate=false -o block-routed-except=10.201.0.0/24
	heddle_attach tv lan --ip $TV
	for address in 10.200.0.1 10.201.0.1; do
		in_ns tv ip address add $address/32 dev eth0
		in_ns host ip route add $address via $TV
	done
	others_work
	reaches app 10.201.0.1
	never_arrives app 10.200.0.1 tv
	nothing_to_repair
}

@test "block-routed-except closes a subnet behind a link-local next hop, and doctor names a floating one" {
	local link_local subnet
	as_gateway
	in_ns host sysctl -qw net.ipv6.conf.lan0.accept_dad=0
	vm_add $HOST
	in_ns host ip address add fd09::1/64 dev lan0
	in_ns host ip address add fd08::1/64 dev wan0 nodad
	in_ns outside ip address add fd08::2/64 dev eth0 nodad
	in_ns outside ip route add fd00::/16 via fd08::1
	create_lan --ipv6 --subnet fd09::/64 --gateway fd09::1 -o block-routed-except=fd00:201::/64,10.199.0.0/24
	heddle_attach tv lan --ip $TV
	reaches tv fd09::1
	link_local=$(link_json tv eth0 '.addr_info[] | select(.scope == "link").local')
	for subnet in fd00:200:: fd00:201::; do
		in_ns tv ip address add ${subnet}1/128 dev eth0 nodad
		in_ns host ip route add $subnet/64 via "$link_local" dev lan0
	done
	reaches outside fd00:201::1
	reaches host fd00:200::1
	cannot_reach outside fd00:200::1

	in_ns tv ip address add 203.0.113.200/32 dev eth0
	in_ns tv ip address add 10.200.0.1/32 dev eth0
	for subnet in 10.199.0.0 10.200.0.0; do in_ns host ip route add $subnet/24 via 203.0.113.200; done
	reaches outside 10.200.0.1
	run_heddle doctor
	[[ $out == *'does not close 10.200.0.0/24'* && $out != *'does not close fd00'* ]] || fail "doctor should name the open subnet"
	in_ns host ip route replace 10.200.0.0/24 via $TV
	never_arrives outside 10.200.0.1 tv
	nothing_to_repair
	heddle_ok detach tv
	[[ $(lan_elements) != *next_hops* ]]
}

is_whole_bridge_internal() { [[ $(in_ns host nft list set inet heddle internal) == *lan0* ]]; }

@test "a bridge with only containers is restricted as a whole, until the watcher sees its first VM" {
	as_gateway
	# The ports of Docker's and of Podman's containers.
	in_ns host ip link add veth12ab34c master lan0 type veth peer name peer0
	in_ns host ip link add veth0 master lan0 type veth peer name peer1
	create_lan --internal
	heddle_attach tv lan --ip $TV
	is_whole_bridge_internal
	[[ -z $(lan_elements) ]]
	vm_add $HOST
	# The first container has no elements of its own yet.
	heddle_attach pc lan --ip $PC
	disguise tv 203.0.113.60
	never_arrives tv $FAR outside
	heddle_ok detach pc
	heddle_ok detach tv
	in_ns host ip link delete vnet0
	heddle_attach pc lan --ip $PC
	is_whole_bridge_internal
	in_ns host nft flush map inet heddle port4
	background host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" repair --watch >/dev/null
	wait_for has_published_port
	vm_add $HOST
	wait_for not is_whole_bridge_internal
	others_work
	in_ns pc ip route add default via $HOST
	never_arrives pc $FAR outside
	in_ns host ip link delete vnet0
	nothing_to_repair
}

@test "a bridge that heddle has created is restricted as a whole, whatever its name and ports" {
	in_ns host ip link delete lan0
	in_ns host ip address flush dev wan0
	heddle_ok network create -o com.docker.network.bridge.name=lan0 --subnet 203.0.113.0/24 --internal lan
	vm_add $HOST
	heddle_attach tv lan
	is_whole_bridge_internal
	[[ -z $(lan_elements) ]]
}

@test "anti-spoofing does not make an uplink without DAD count as heddle's bridge" {
	as_uplink
	in_ns host sysctl -qw net.ipv6.conf.lan0.accept_dad=0
	jq -n '{ cniVersion: "1.0.0", name: "lan", plugins: [{ type: "bridge", bridge: "lan0", capabilities: { ips: true },
		ipam: { type: "host-local", subnet: "203.0.113.0/24", dataDir: $leases },
		firewall: { ingressPolicy: "same-bridge", spoofchk: true } }] }' --arg leases "$BATS_TEST_TMPDIR/leases" >"$CNI_CONF_DIR/lan.conflist"
	# With this option and no record, the bridge looks like one that heddle has created.
	in_ns host ip link set lan0 type bridge no_linklocal_learn 1
	heddle_attach tv lan --ip $TV
	never_arrives app $FAR outside
	in_ns host ip link set lan0 type bridge no_linklocal_learn 0
	heddle_ok repair
	[[ -e $(sed "s/IFINDEX/$(link_json host lan0 .ifindex)/; s/MAC/$(link_json host lan0 .address)/" "$TOP_DIR/tests/stored/foreign-bridge-1.txt") ]]
	heddle_attach pc lan --ip $PC
	others_work
	never_arrives app $PC pc
	nothing_to_repair
}

@test "automatic addresses skip those of the host and its routers, and requested ones do not" {
	as_uplink
	in_ns host ip address add 203.0.113.3/24 dev lan0
	in_ns host ip route add 10.200.0.0/24 via 203.0.113.4
	create_lan
	heddle_attach tv lan
	[[ $(link_json tv eth0 '.addr_info[0].local') == 203.0.113.5 ]]
	heddle_attach pc lan --ip 203.0.113.4
	nothing_to_repair
}

@test "a route's next hop is assigned last, and a default route's never" {
	as_uplink
	in_ns host ip -batch - <<-END
		route add default via 203.0.113.76 metric 9
		route add 10.201.0.0/24 via 203.0.113.76
		route add 10.200.0.0/24 via 203.0.113.77
		route add 128.0.0.0/1 via 203.0.113.79 table 9
	END
	create_lan --ip-range 203.0.113.76/30
	heddle_attach tv lan
	[[ $(link_json tv eth0 '.addr_info[0].local') == 203.0.113.78 ]]
	heddle_attach pc lan
	in_ns pc ip address add 10.200.0.1/32 dev eth0
	reaches host 10.200.0.1
	netns_add late
	heddle_refused 'no free address' attach --network lan "$(netns_path late)"
}

@test "create warns of an MTU that lowers the bridge's, or is too small for IPv6, and its fixes work" {
	local fix
	as_uplink
	create_lan -o mtu=1400
	[[ $errout == *'bridge lan0 from 1500 to 1400'* ]]
	read -ra fix < <(cut -d'`' -f2 <<<"$errout")
	heddle_ok "${fix[@]:1}"
	heddle_attach tv lan
	[[ $(link_json host lan0 .mtu) == 1500 ]]
	heddle_ok network create --ipv6 -o mtu=1200 small
	[[ $errout == *'needs an MTU of at least 1280'* ]]
	read -ra fix < <(cut -d'`' -f2 <<<"$errout")
	heddle_ok "${fix[@]:1}"
	heddle_attach pc small
}

@test "a listing of the rules can be loaded, and still isolates" {
	as_uplink
	create_lan -o icc=false -o block-routed-except=none
	heddle_attach tv lan --ip $TV
	in_ns tv ip address add 203.0.113.200/24 dev eth0
	in_ns host nft list ruleset >"$BATS_TEST_TMPDIR/saved"
	in_ns host nft "flush ruleset; include \"$BATS_TEST_TMPDIR/saved\""
	others_work
	never_arrives app $TV tv
	never_arrives app 203.0.113.200 tv
}
