# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2004,SC2034,SC2154 # scenario.bash has the variables, and its arrays are associative
#
# events - the column EVENT of table.txt
#
# When an event ends, the hosts can reach each other, and OWN has their new addresses.

# ---- parts ----------------------------------------------------------------------

# outage: wait until a has declared b dead, which takes several rounds of gossip and of probes
outage() { wait_for sees a b dead; }

# boots HOST SCRIPT: netd starts as after a reboot, on a host that SCRIPT has changed
boots() {
	does "$1" "rm -f /run/heddle/netd-ready; $2"
	node_start "$1"
}

# lease HOST ADDRESS: on the LAN, in place of its other addresses
lease() {
	does "$1" "ip -4 address flush dev eth0; ip address add $2/24 dev eth0; ip route add default via ${2%.*}.254 metric 100"
	OWN[$1]=$2
}

# swap_names HOST DEVICE OTHER: as at a boot, both are down meanwhile, and their routes are lost.  In one request, the kernel would
# rename a device before it sets it down.
swap_names() {
	does "$1" "ip link set $2 down; ip link set $3 down
		ip link set $2 name swapped; ip link set $3 name $2; ip link set swapped name $3
		ip link set $2 up; ip link set $3 up"
}

# tunnels_are_fine HOST: doctor's check of that name has at most notes
tunnels_are_fine() { heddle "$1" doctor --json | jq_true 'all(.check != "tunnels" or .severity == "note")' >/dev/null; }

event_nothing() { :; }

# ---- a private NIC --------------------------------------------------------------

private_lease() { on_host "$1" ip address add "${OWN[$1]}/24" dev priv0; }

# By the time of a's first verdict, b has probed from its public address.
event_private_lease_lost() {
	on_host b ip address flush dev priv0
	wait_for not sees a b alive
	private_lease b
}

event_private_nic_late() {
	netd_stop b
	boots b 'ip address flush dev priv0'
	wait_for phase_is b up
	private_lease b
}

event_private_nics_late() {
	local host
	for host in a b; do netd_stop "$host"; done
	for host in a b; do boots "$host" 'ip address flush dev priv0'; done
	for host in a b; do wait_for phase_is "$host" up; done
	for host in a b; do private_lease "$host"; done
}

event_private_link_down() {
	on_host b ip link set priv0 down
	outage
	on_host b ip link set priv0 up
}

# For good: only a cluster with a tunnel then finds a path.
event_private_link_lost() { on_host b ip link set priv0 down; }

has_public_answers() { (($(on_underlay nft -j list counter bridge wires answers | jq '.nftables[1].counter.packets') > 5)); }

# a answers the probes that b sends from its public address.
event_lease_lost_behind_router() {
	on_underlay nft "add counter bridge wires answers
		add rule bridge wires out oifname b-pub0 ip saddr ${OWN[a]} udp sport $NETD_PORT counter name answers"
	on_host b ip address flush dev priv0
	wait_for has_public_answers
	check_now moved announces b "${OWN[b]}"
	check_now moved log_has b 'set advertise in netd.conf'
	private_lease b
}

advertise_private_addresses() {
	local host
	wait_for admits b a pub0
	for host in a b; do
		netd_stop "$host"
		OWN[$host]=10.0.0.${NUMBER[$host]}
		netd_configure "$host" "advertise = ${OWN[$host]}"
		node_start "$host"
		wait_for all_know_addresses
	done
	wait_for admits a b priv0
	wait_for admits b a priv0
}

# pub0_is_withdrawn: on both hosts, so that nothing leaves by it while b's private link is down
pub0_is_withdrawn() {
	check filter not admits a b pub0
	check filter not admits b a pub0
	count_plain_packets pub0
	link_down_until_dropped
}

event_move_to_private() {
	advertise_private_addresses
	pub0_is_withdrawn
	netd_stop a
	netd_stop b
	boots b 'nft flush ruleset'
	check filter admits b a priv0
	check_now filter not admits b a pub0
	node_start a
}

# As eth0 and eth1 can at a boot.  a's netd is stopped, so no answer helps.
event_names_swapped() {
	wait_for admits b a priv0
	netd_stop a
	netd_stop b
	swap_names b priv0 pub0
	boots b :
	check filter overlay_works
	check_now filter not admits b a priv0

	# After an answer the old name stays closed also without an address.
	node_start a
	settle a b
	on_host b ip address flush dev priv0
	check filter not admits b a priv0
	netd_stop b
	swap_names b priv0 pub0
	node_start b
}

event_into_bridge() {
	local device
	device=$(on_host b ip -brief address show to "${OWN[b]}" | cut -d@ -f1)
	does b "ip link add vmbr0 up type bridge; ip address flush dev $device; ip link set $device master vmbr0"
	wait_for not sees a b alive
	on_host b ip address add "${OWN[b]}/24" dev vmbr0
}

# ---- VPNs -----------------------------------------------------------------------

event_tailscale_restart() {
	on_host b ip address flush dev ts0
	outage
	tailscale_up b
}

# b starts a container before its VPN is up.
event_tailscale_late() {
	netd_stop b
	boots b 'ip address flush dev ts0'
	wait_for log_has b 'continues alone'
	container_attach b c2 --network web
	tailscale_up b
	will_reach a c1 "$(container_address b c2 4)"
}

event_tailscale_recreated() {
	on_host b ip link delete ts0
	outage
	cable b ts0 tailnet '' 1280
	tailscale_up b
}

# As when b's key has expired.
event_peer_hidden() {
	on_host a ip route delete "${OWN[b]}" table 52
	outage
	on_host a ip route add "${OWN[b]}" dev ts0 table 52
}

event_exit_node() {
	on_underlay ip address add 100.64.0.9/24 dev tailnet
	on_host b ip route add default via 100.64.0.9 dev ts0 onlink table 52
}

# Without LAN access.  The exit node is on another LAN.
event_exit_node_for_a_while() {
	switch_drops b-ts0 'ip daddr 10.0.0.0/8'
	event_exit_node
	outage
	on_host b ip route delete default table 52
}

event_exit_node_with_lan() {
	on_host b ip route add throw 10.99.0.0/24 table 52
	event_exit_node
}

# With AllowedIPs = 0.0.0.0/0, to a provider that does not know the cluster's subnets.
event_wg_quick() {
	cable b wg0 provider 10.64.0.2/32 1420
	on_underlay ip address add 10.64.0.1/24 dev provider
	switch_drops b-wg0 'ip daddr 10.99.0.0/16'
	does b 'ip route add default via 10.64.0.1 dev wg0 onlink table 51820
		ip rule add priority 200 lookup main suppress_prefixlength 0; ip rule add priority 201 not fwmark 51820 lookup 51820'
}

event_wg_quick_for_a_while() {
	event_wg_quick
	outage
	on_host b ip link delete wg0
}

why_names_vpn() { [[ $(heddle b why c1 "$(container_address a c1 4):80") == *'node a'*'dev wg0 table 51820"'*'held back'* ]]; }

event_wg_quick_until_named() {
	event_wg_quick
	wait_for sees b a dead
	check filter why_names_vpn
	on_host b ip link delete wg0
}

# The rule that keeps a server reachable beside a full tunnel.
event_wg_quick_with_rule() {
	on_host b ip rule add priority 10 from "${OWN[b]}" lookup main
	event_wg_quick
	check doctor tunnels_are_fine b
}

# ---- laptops, and other hosts with two ways to a member -------------------------

wifi_connects() { does b 'ip address add 10.99.0.22/24 dev wlan0 metric 600; ip route add default via 10.99.0.254 dev wlan0 metric 600'; }

event_undock() {
	wifi_connects
	on_underlay ip link set b-eth0 down
	on_host b ip address flush dev eth0
	OWN[b]=10.99.0.22
}

status_names_cable() {
	[[ $(heddle b cluster status) == *'"2001:db8::/64 dev eth0", but its packets arrive on wlan0'*'held back until that node answers by eth0'* ]]
}

# b sends by the cable, and a's answers still arrive by Wi-Fi.  So gossip works, while the filter holds back b's VXLAN.
event_cable_beside_wifi() {
	wait_for admits b a wlan0
	cable b eth0 lan '2001:db8::22/64 metric 100'
	check filter status_names_cable
	on_host b ip link delete eth0
}

event_undock_and_dock() {
	event_undock
	wait_for overlay_works
	on_underlay ip link set b-eth0 up
	lease b 10.99.0.2
}

# The address is static and stays, and the host ignores the routes of a link without carrier.
event_cable_pulled() {
	wifi_connects
	on_host b sysctl -qw net.ipv4.conf.all.arp_ignore=0 net.ipv4.conf.eth0.ignore_routes_with_linkdown=1
	on_underlay ip link set b-eth0 down
	on_host a ip neighbour flush dev eth0
	unset 'OWN[b]'
}

# Linux answers ARP on both interfaces, and a has learned the MAC address of the second.
event_arp_flux() {
	wifi_connects
	on_host a ip neighbour replace "${OWN[b]}" dev eth0 lladdr "$(on_host b ip -j link show wlan0 | jq -r '.[0].address')"
}

event_second_leg() { cable b eth1 lan-a 10.99.1.9/24; }

event_cafe() {
	on_host b ip address flush dev eth0
	cable b cafe0 cafe 192.168.7.20/24
	switch_drops b-cafe0 'ip daddr 10.0.0.0/8'
	gateway b cafe 192.168.7.1/24 600
	outage
	on_host b ip link set cafe0 down
	lease b "${OWN[b]}"
}

event_suspend() {
	netd_signal b STOP
	on_host b ip address flush dev eth0
	outage
	netd_signal b CONT
	lease b 10.99.0.77
}

# b cannot probe until it has fetched the new key, from the address that it tries.
event_missed_rotation() {
	local step
	on_host b ip address flush dev eth0
	outage
	for step in add use remove; do wait_for heddle a key rotate "$step"; done
	lease b 10.99.0.77
}

# ---- DHCP and renumbering -------------------------------------------------------

event_new_lease() { lease b 10.99.0.77; }

event_lease_lost() {
	on_host b ip address flush dev eth0
	outage
	lease b "${OWN[b]}"
}

# b boots with a new address while a is off.  It starts a container, and announces the address once a is back.
event_new_lease_alone() {
	netd_stop a
	netd_stop b
	lease b 10.99.0.77
	boots b :
	wait_for phase_is b up
	wait_for log_has b 'continues alone'
	container_attach b c2 --network web
	announces b 10.99.0.2
	node_start a
	will_reach a c1 "$(container_address b c2 4)"
}

event_leases_swapped() {
	on_host c ip address flush dev eth0
	lease b 10.99.0.3
	lease c 10.99.0.2
}

# address_goes_to HOST DEVICE: b is off, and that host gets its address, until b boots with another
address_goes_to() {
	netd_stop b
	on_host b ip address flush dev eth0
	does "$1" "ip -4 address flush dev $2; ip address add 10.99.0.2/24 dev $2"
	will_host_reach "$1" 10.99.0.1
	outage
	lease b 10.99.0.77
	node_start b
}

event_lease_to_member() {
	address_goes_to c eth0
	OWN[c]=10.99.0.2
}

# Doctor's probe of b's last address would reach a's own netd.
event_lease_from_dead_member() {
	netd_kill b
	on_host b ip address flush dev eth0
	lease a 10.99.0.2
	wait_for announces a 10.99.0.2
	wait_for sees a b dead
	check_now doctor doctor_matches a 'node b'
	check_now doctor not doctor_matches a 'a firewall on either host'
	lease b 10.99.0.1
	node_start b
}

event_lease_to_stranger() {
	machines x
	cable x guest0 lan
	address_goes_to x guest0
}

# All hosts move to a public subnet at once, and b gets a's new address as a seed.
event_renumbered() {
	on_underlay ip address add 192.0.2.254/24 dev lan
	on_underlay ip link set b-eth0 down
	lease a 192.0.2.1
	lease b 192.0.2.2
	on_underlay ip link set b-eth0 up
	netd_configure b 'seeds = 192.0.2.1'
	netd_signal b HUP
}

# The same across a reboot, for which the manual also asks for advertise on the seed.
event_renumbered_while_off() {
	local host
	on_underlay ip address add 192.0.2.254/24 dev lan
	netd_configure a 'advertise = 192.0.2.1'
	netd_configure b 'seeds = 192.0.2.1'
	for host in a b; do netd_stop "$host"; done
	for host in a b; do
		lease "$host" "192.0.2.${NUMBER[$host]}"
		boots "$host" :
	done
}

event_ipv4_late() {
	netd_stop b
	boots b 'ip -4 address flush dev eth0'
	log_has b 'this host has no IPv4 address to advertise'
	lease b "${OWN[b]}"
}

# The nodes leave the deprecated prefix while it still works.
event_new_prefix() {
	local host
	for host in a b; do
		does "$host" "ip address add fd00:2::${NUMBER[$host]}/64 dev eth0; ip address change ${OWN[$host]}/64 dev eth0 preferred_lft 0"
		OWN[$host]=fd00:2::${NUMBER[$host]}
	done
	check address all_know_addresses
	for host in a b; do on_host "$host" ip address delete "fd00:1::${NUMBER[$host]}/64" dev eth0; done
}

# For a while the route to a leads to a provider.
event_v6_wrong_route() {
	wait_for admits b a eth0
	cable b wan0 provider fd00:9::2/64
	on_underlay ip address add fd00:9::1/64 dev provider nodad
	on_host b ip route add "${OWN[a]}" via fd00:9::1
	check filter filter_dropped b postrouting
	outage
	on_host b ip route delete "${OWN[a]}"
}

# Afterwards all temporary addresses are new.
event_v6_power_cut() {
	local host
	for host in a b; do netd_stop "$host"; done
	for host in a b; do
		on_host "$host" ip -6 address flush dev eth0 scope global
		slaac_address "$host"
		boots "$host" :
	done
}

event_failover() {
	on_host a ip address delete 10.99.0.100/32 dev eth0
	on_host b ip address add 10.99.0.100/32 dev eth0
}

# ---- routes ---------------------------------------------------------------------

# b's packets take another router than a's.
event_two_routers() {
	machines r
	cable r eth0 lan-a 10.99.1.253/24
	cable r eth1 lan-b 10.99.2.253/24
	on_host r sysctl -qw net.ipv4.ip_forward=1
	on_host b ip route add 10.99.1.0/24 via 10.99.2.253
}

event_default_lost() {
	on_host b ip route delete default via 10.99.2.254
	outage
	gateway b lan-b 10.99.2.254/24
}

event_no_default_at_all() {
	on_host a ip route delete default
	on_host b ip route delete default
}

# The VRF's other ports are not admitted with it.
event_second_vrf_port() {
	local host
	wait_for admits b a eth0
	check_now filter overlay_works
	for host in a b; do netd_stop "$host"; done
	cable b eth1 lan
	does b 'sysctl -qw net.ipv4.conf.eth1.arp_ignore=8 net.ipv4.conf.all.rp_filter=0; ip link set eth1 master blue'
	on_host a ip neighbour replace "${OWN[b]}" dev eth0 lladdr "$(on_host b ip -j link show eth1 | jq -r '.[0].address')"
	check filter filter_dropped b received
	check_now filter not overlay_works
	on_host a ip neighbour delete "${OWN[b]}" dev eth0
	for host in a b; do node_start "$host"; done
}

event_other_link() { routes_by a 2; routes_by b 2; }
event_other_link_back() { routes_by b 2; }

# A link that has answered between the same addresses outlasts a restart and answers on the other, and takes over without netd.
event_backup_link_kept() {
	local host
	event_other_link
	wait_for admits a b eth2
	wait_for admits b a eth2
	for host in a b; do
		netd_stop "$host"
		routes_by "$host" 1
	done
	for host in a b; do node_start "$host"; done
	settle a b
	for host in a b; do netd_stop "$host"; done
	event_other_link
	check filter overlay_works
	for host in a b; do node_start "$host"; done
}

# The link on which a has answered keeps working under the other's name, while a's netd is stopped.
event_link_names_swapped() {
	wait_for admits b a eth1
	netd_stop a
	swap_names b eth1 eth2
	on_host b ip route add "${OWN[a]}" via 10.1.0.1 src "${OWN[b]}"
	check filter overlay_works
	check filter not admits b a eth1
	node_start a
}

# The fabric delivers b's packets by a second link, which has no route back.
event_second_leaf() {
	cable b eth2 leaf2-b 10.2.2.2/30 9000
	on_underlay sh -ec "ip address add 10.2.2.1/30 dev leaf2-b; ip route replace ${OWN[b]} via 10.2.2.2"
}

event_ruleset_flushed() {
	local host
	for host in a b; do on_host "$host" nft flush ruleset; done
	for host in a b; do check filter on_host "$host" nft list chain inet heddle_overlay wireguard_source; done
	check doctor tunnels_are_fine a
	check_now saved on_host a "$TOP_DIR/tests/lib/bin/compare-saved-rules"
	check filter others_keep_their_source
}

# WireGuard binds its second port only for a key rotation, so another program may get it as its source port.
others_keep_their_source() {
	local family=ip link=10.1.1.2 to=UDP4:${OWN[b]}
	[[ ${OWN[b]} != *:* ]] || family=ip6 link=fd00:1:1::2 to=UDP6:[${OWN[b]}]
	on_underlay nft "add counter bridge wires other; add rule bridge wires in $family saddr $link udp dport 9 counter name other"
	on_host a socat -u - "$to:9,sourceport=51841" <<<hello
	on_underlay nft list counter bridge wires other | grep -q 'packets [1-9]'
}

# A container on a bridge of heddle takes over b's second link, as a VPN router does, and the routes move there for a while.
event_container_routes() {
	local router bridge
	wait_for admits b a eth1
	heddle b network create --subnet 10.21.0.0/24 vpn >/dev/null
	container_attach b router --network vpn
	router=$(container_address b router 4) bridge=$(on_host b ip -brief address show to 10.21.0.1 | cut -d' ' -f1)
	on_host b ip link set eth2 netns router
	in_container b router sh -ec "sysctl -qw net.ipv4.ip_forward=1; ip link set eth2 up; ip address add 10.2.0.2/24 dev eth2
		ip route add ${OWN[a]} via 10.2.0.1"
	on_host a ip neighbour flush dev eth2
	routes_by a 2
	on_host b ip route replace "${OWN[a]}" via "$router" src "${OWN[b]}"
	check filter overlay_works
	check_now filter admits b a "$bridge"
	routes_by a 1
	routes_by b 1
	check filter not admits b a "$bridge"
}

# Whichever next hop the probes took, each one carries traffic without another answer.
event_each_next_hop() {
	local host n
	for host in a b; do
		wait_for admits "$host" "$(tr ab ba <<<"$host")" eth1
		netd_stop "$host"
	done
	for n in 1 2; do
		for host in a b; do routes_by "$host" "$n"; done
		check filter overlay_works
	done
	for host in a b; do node_start "$host"; done
}

# ---- the VXLAN filter while netd is stopped -------------------------------------

# held_back_is_named: b says everywhere that it holds back the traffic to a, and at which interface and route
held_back_is_named() {
	local said
	netd_ask b node.list | jq_true '.nodes[] | select(.name == "a").held_back == { interface: "pub0", route: "default via 198.18.2.1" }' || return
	for said in "$(netd_log b)" "$(heddle b cluster status)" "$(heddle b doctor)" "$(heddle b why c1 "$(container_address a c1 4):80")"; do
		[[ $said == *'"default via 198.18.2.1 dev pub0"'*'held back until that node answers by pub0'* ]] || return
	done
}

# link_down_until_dropped [COMMAND]: b's private link is down until its filter has held back a packet, and COMMAND succeeds
link_down_until_dropped() {
	on_host b ip link set priv0 down
	check filter filter_dropped b postrouting
	check filter "${1:-:}"
	on_host b ip link set priv0 up
}

event_link_down_without_netd() {
	wait_for admits b a priv0
	netd_stop b
	link_down_until_dropped
	check filter overlay_works
	node_start b
}

# b loses its ruleset and VXLAN device, and learns a's containers from c.  Then its address moves into a bridge.
event_reboot_without_peer() {
	container_attach c c1 --network web
	settle a b c
	wait_for admits b a priv0
	netd_stop a
	netd_stop b
	boots b "nft flush ruleset; ip link delete $(on_host b ip -j link show type vxlan | jq -r '.[0].ifname')"
	check filter overlay_works
	link_down_until_dropped held_back_is_named
	does b "ip link add vmbr0 up type bridge; ip address flush dev priv0; ip link set priv0 master vmbr0
		ip address add ${OWN[b]}/24 dev vmbr0"
	check filter overlay_works
	node_start a
}

# The routes take a link on which nobody has answered.  b trusts it and sends, and a drops that, although the reverse path fits.
# Another program's VXLAN between the same addresses and ports passes.
event_unanswered_link() {
	local host
	for host in a b; do
		wait_for admits "$host" "$(tr ab ba <<<"$host")" eth1
		netd_stop "$host"
		routes_by "$host" 2
		does "$host" "ip link add other up type vxlan id 42 dstport 4789 local ${OWN[$host]} remote 10.9.9.$((3 - NUMBER[$host]))
			ip address add 172.30.0.${NUMBER[$host]}/24 dev other"
	done
	will_host_reach a 172.30.0.2
	check filter filter_dropped a postrouting
	check filter filter_dropped a received
	check_now filter not filter_dropped b postrouting
	check_now filter not overlay_works
	for host in a b; do node_start "$host"; done
}

# While both netds are stopped, the routes move to a link that has the name of nerdctl's bridge on a.
event_nerdctl_link() {
	local host
	wait_for admits a b eth3
	for host in a b; do netd_stop "$host"; done
	does a "ip link set eth2 down; ip link set eth2 name nerdctl0 up
		ip route replace 10.9.9.2 src ${OWN[a]} via 10.2.0.2"
	routes_by b 2
	check filter filter_dropped a postrouting
	check filter filter_dropped a received
	check_now filter not overlay_works
	does a "ip link set nerdctl0 down; ip link set nerdctl0 name eth2 up"
	for host in a b; do
		routes_by "$host" 1
		node_start "$host"
	done
}

# ---- upgrades -------------------------------------------------------------------

# without_loss COMMAND…: a's container sends 100 pings a second meanwhile, which must all be answered
without_loss() {
	local log=$BATS_TEST_TMPDIR/pings pid
	host_background a ip netns exec c1 ping -n -i 0.01 "$AT_B" >"$log"
	pid=$!
	wait_for grep -q icmp_seq "$log"
	"$@"
	wait_for has_more_lines "$log" $(($(wc -l <"$log") + 50))
	kill "$pid"
	# shellcheck disable=SC2016 # an awk program
	check_now loss awk -F '[= ]' '/ bytes from / { n++; if ($6 > last) last = $6 } END { exit n < 50 || n != last }' "$log"
}
has_more_lines() { (($(wc -l <"$1") > $2)); }

upgrade_each_node() {
	local host
	for host in a b; do
		netd_stop "$host"
		netd_start "$host"
		wait_for admits "$host" "$(tr ab ba <<<"$host")" "$(on_host "$host" ip -brief address show to "${OWN[$host]}" | cut -d@ -f1)"
		settle a b
	done
}

downgrade_each_node() {
	local host
	for host in a b; do
		netd_stop "$host"
		node_start "$host"
		settle a b
	done
}

event_upgrade() {
	without_loss upgrade_each_node
	without_loss downgrade_each_node
}

# ---- MTU ------------------------------------------------------------------------

container_mtu() { in_container "$1" c1 cat /sys/class/net/eth0/mtu; }
containers_have_mtu() { [[ $(container_mtu a) == "$1" && $(container_mtu b) == "$1" ]]; }

# link_mtu BYTES: of b's link to the switch
link_mtu() {
	on_host b ip link set eth0 mtu "$1"
	on_underlay ip link set b-eth0 mtu "$1"
}

# With encryption 1170 bytes would fit, but a would pad them to more.
event_mtu_lower() {
	repair_watch a b
	link_mtu 1300
	if has_option encrypted; then check mtu containers_have_mtu 1162; else check mtu containers_have_mtu 1250; fi
}

event_mtu_lower_and_higher() {
	event_mtu_lower
	link_mtu 1500
	check mtu containers_have_mtu 1450
}

# Only the second route leads to a member.
event_mtu_of_routes() {
	repair_watch a b
	does b "ip route add 203.0.113.0/24 via 10.99.0.254 mtu 1200; ip route add ${OWN[a]} dev eth0 mtu 1400"
	check mtu containers_have_mtu 1350
	on_host b ip route delete "${OWN[a]}"
	check mtu containers_have_mtu 1450
}

# c is off, so the routes to it are withdrawn, and the default routes take over.  a's netd restarts meanwhile.
event_host_off() {
	local host
	repair_watch a b
	check mtu containers_have_mtu 8950
	netd_kill c
	unset 'OWN[c]'
	for host in a b; do on_host "$host" ip route delete 10.9.9.3; done
	check warning log_has a 'interface eth1, unless that host is down'
	check_now mtu networks_have_mtu 8950
	netd_stop a
	node_start a
	wait_for phase_is a up
	wait_for sees a c dead
	check_now mtu networks_have_mtu 8950
}

# The same on one interface, whose default route is narrow.  c returns by that route.
event_host_off_one_link() {
	does a "ip route add ${OWN[b]} via 10.99.1.254; ip route add ${OWN[c]} via 10.99.1.254
		ip route replace default via 10.99.1.254 metric 100 mtu 1300"
	netd_kill c
	wait_for sees a c dead
	on_host a ip route delete "${OWN[c]}"
	netd_stop a
	node_start a
	wait_for phase_is a up
	wait_for sees a c dead
	check_now mtu networks_have_mtu 1450
	node_start c
	check mtu networks_have_mtu 1250
}

networks_have_mtu() {
	local host
	for host in a b; do netd_ask "$host" network.list | jq_true ".networks[0].mtu == $1" >/dev/null || return; done
}

# echoes_large ADDRESS:PORT COMMAND…: 20 KB pass in each direction
echoes_large() { [[ $(head -c 20000 /dev/zero | "${@:2}" socat -t 5 -T 5 - "TCP:$1,connect-timeout=2" | wc -c) == 20000 ]]; }

# A service on b is reached by its VIP and its port, and the containers keep their MTU.
event_large_transfers() {
	local vip
	repair_watch a b
	machines x
	cable x eth0 outside 198.18.7.2/24
	gateway x outside 198.18.7.1/24
	container_attach b task --network web --alias shop
	container_serve b task PIPE
	heddle a service create --network web --ip 10.20.0.100 -p 8080:80 shop >/dev/null
	vip=10.20.0.100:80
	check transfer echoes_large "$vip" in_container a c1
	check transfer echoes_large "$vip" on_host a
	check transfer echoes_large "${OWN[a]}:8080" on_host x
	check transfer echoes_large "${OWN[a]}:8080" on_host a
	check_now mtu containers_have_mtu 1450
	check_now saved on_host a "$TOP_DIR/tests/lib/bin/compare-saved-rules"
	check doctor tunnels_are_fine a
	check_now doctor doctor_matches a 'has lowered the path MTU to node b'
}

# limit_path_to NODE BYTES: set the router's MTU towards that node
limit_path_to() {
	local route
	route=$(on_underlay ip route get "${OWN[$1]}" | grep -oE '(via \S+ )?dev \S+')
	# shellcheck disable=SC2086 # words
	on_underlay ip route replace "${OWN[$1]}" $route mtu lock "$2"
}

# learns_mtu HOST NODE BYTES: the router's MTU towards that node is smaller, and a packet with DF teaches the host so
learns_mtu() {
	limit_path_to "$2" "$3"
	not on_host "$1" ping -q -c 1 -W 1 -M 'do' -s "$(($3 + 10))" "${OWN[$2]}"
}

event_narrow_path() {
	learns_mtu a b "${1:-1400}"
	learns_mtu b a "${1:-1400}"
	event_large_transfers
}
event_tiny_path() { event_narrow_path 1000; }

# The client and the task must each get an ICMP error, and then send fragments.
event_narrow_path_with_datagrams() {
	event_narrow_path
	datagram_service b 8443
	on_host x ip route flush cache
	check transfer echoes_datagram x "${OWN[a]}:8443" 1422 mtudiscover=1

	# With IPsec the path stays narrow, so a network that fits it must end the note.
	check_now doctor doctor_matches a "carries services' packets of only"
	update_unwatched a -o mtu=1300 web
	check doctor not doctor_matches a "carries services' packets of only"
}

# The hosts, the service and its clients use IPv6.
event_narrow_path6() {
	local host vip
	machines x
	cable x eth0 outside fd00:7::2/64
	gateway x outside fd00:7::1/64
	on_host a ip route add fd00:7::/64 via fd00:1:1::1
	heddle a network create --scope swarm --ipv6 --subnet fd20::/64 dual >/dev/null
	network_everywhere dual a b
	container_attach a client --network dual
	container_attach b task --network dual --alias shop
	daemon_start b echo ip netns exec task socat TCP6-LISTEN:80,fork,reuseaddr PIPE
	learns_mtu a b 1400
	learns_mtu b a 1400
	heddle a service create --network dual -p 8080:80 shop >/dev/null
	vip=[$(heddle a service inspect shop | grep -om1 'fd20:[0-9a-f:]*')]:80
	check transfer echoes_large "$vip" in_container a client
	check transfer echoes_large "$vip" on_host a
	check transfer echoes_large "[${OWN[a]}]:8080" on_host x
	check transfer echoes_large "[${OWN[a]}]:8080" on_host a
	check_now transfer has_chain a heddle_services vip-segments
	# The kernel does not fragment VXLAN over IPv6, so the last check needs the wide path.
	for host in a b; do on_underlay ip route replace "${OWN[$host]}" via "fd00:1:${NUMBER[$host]}::2"; done
	for host in a b; do on_host "$host" ip -6 route flush cache; done
}

has_chain() { on_host "$1" nft list chain inet "$2" "$3" &>/dev/null; }

# echoes_datagram HOST ADDRESS:PORT BYTES [OPTION]: by default, the request must not be fragmented
echoes_datagram() { [[ $(head -c "$3" /dev/zero | on_host "$1" socat -t 1 - "UDP:$2,${4:-mtudiscover=2}" | wc -c) == "$3" ]]; }

# datagram_service HOST PORT: an echo service with one task, which is on that host
datagram_service() {
	container_attach "$1" "task$2" --network web --alias "echo$2"
	daemon_start "$1" "echo$2" ip netns exec "task$2" socat UDP-RECVFROM:443,fork PIPE
	heddle a service create --network web -p "$2:443/udp" "echo$2" >/dev/null
}

# Anybody can forge such an error.  It must not stop the datagrams for the tasks of other nodes.
event_tiny_path_to_other() {
	local learned held
	machines x
	cable x eth0 outside 198.18.7.2/24
	gateway x outside 198.18.7.1/24
	datagram_service b 8443
	wait_for echoes_datagram x "${OWN[a]}:8443" 1422
	learns_mtu a c 1000
	# Some kernels raise a learned MTU to 1280.
	learned=$(on_host a ip route get "${OWN[c]}" | grep -oP 'mtu (lock )?\K[0-9]+')
	((learned == 1000 || learned == 1280))
	held="the path to node c carries services' packets of only $((learned - 50)) bytes"
	wait_for has_chain a heddle_services vip-segments
	settle a b c
	check transfer echoes_datagram x "${OWN[a]}:8443" 1422

	# The path is repaired.  netd keeps the limit, which lets QUIC's smallest datagram pass, until its restart.
	limit_path_to c 1500
	on_host a ip route flush cache
	check_now doctor doctor_matches a "$held"
	datagram_service c 8444
	check transfer echoes_datagram x "${OWN[a]}:8444" 1200
	check_now transfer not echoes_datagram x "${OWN[a]}:8444" 1422
	netd_stop a
	node_start a
	wait_for phase_is a up
	check transfer echoes_datagram x "${OWN[a]}:8444" 1422 mtudiscover=3
	check_now doctor not doctor_matches a "$held"
}
