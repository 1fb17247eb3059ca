#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs and scripts for the host's shell; bats sets some variables
#
# other-firewalls - other programs' rules in heddle's chains, rules that compare the whole mark, and a drop policy on a LAN's bridge
#
# covers: {lib/firewall/coexist,cli/doctor}/foreign-rules.* lib/firewall/forward/forward-policy-config.c lib/firewall/lists/allow-{bridge,rules,shared}.*

load ../../lib/cluster
load ../../lib/allow

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# passes NAMESPACE ADDRESS:PORT; is_silent likewise
passes() { [[ $(in_container a "$1" socat -t 20 - "TCP:$2,connect-timeout=20" <<<hello 2>/dev/null) == hello ]]; }
is_silent() { fails_with 'timed out' in_container a "$1" socat /dev/null "TCP:$2,connect-timeout=0.5"; }

# published_world [OPTION…]: the port 8080 leads to c1; far reaches it by up0, and by vpn0 as 10.77.0.2 and fd77::2
published_world() {
	host_start a
	allow_outside
	heddle a network create "${WEB_SUBNETS[@]}" "$@" web
	container_attach a c1 --network web -p 8080:80
	container_serve a c1 PIPE 6
	wait_for passes far 192.0.2.10:8080
}

# The kernel deletes the tables of doctor's probes a moment after the command has ended.
has_no_probe_table() { [[ $(on_host a nft list tables) != *heddle_why_* ]]; }

# findings SEVERITY: those about foreign rules, one a line
findings() { heddle a doctor --json | jq -r --arg is "$1" '.[] | select(.check == "foreign-rules" and .severity == $is).finding'; }

@test "an ingress list holds in spite of NetBird's rules; doctor names what they lift, and repair keeps them" {
	local before
	published_world --allow-ingress 192.0.2.0/24
	on_host a ip link add lan0 up type veth peer name lan1
	on_host a ip link set lan1 up
	heddle a network create -d macvlan -o parent=lan0 --subnet 10.9.0.0/24 -o host-access=10.9.0.250 lan
	container_attach a c2 --network lan
	on_host a nft add rule inet heddle admin ip saddr 203.0.113.9 drop
	[[ -z $(findings warning)$(findings note) ]]

	accept_in_all_chains a vpn0
	passes far 192.0.2.10:8080
	is_silent far 10.77.0.1:8080
	is_silent far '[fd77::1]:8080'
	fails_with 'heddle network update --allow-ingress-add 10.77.0.2' heddle a why far 10.77.0.1:8080
	heddle a network update --allow-ingress-add 10.77.0.0/30 web
	passes far 10.77.0.1:8080
	is_silent far '[fd77::1]:8080'

	run findings warning
	[[ ${#lines[@]} -eq 2 && $output == *'admin'*'unpublished ports: `iifname "vpn0" accept` in inet heddle forward'* ]] || fail "$output"
	[[ $output == *'filter of host-access'* && $(findings note) == *'"vpn0" accept` in '*allow_forward* ]]
	wait_for has_no_probe_table
	before=$(on_host a nft -as list chains; on_host a nft -as list ruleset | grep vpn0)
	heddle a repair
	[[ $(on_host a nft -as list chains; on_host a nft -as list ruleset | grep vpn0) == "$before" ]]
}

@test "ingress lists share one hook for their second test, which repair restores and a saved ruleset keeps" {
	local chain=allow_${WEB_BRIDGE#hb-}_second_in before damage
	# A NAT chain sees only a connection's first packet.
	hooks() { on_host a nft list chains | grep -c 'type filter hook '; }
	published_world --allow-ingress 192.0.2.0/24
	before=$(hooks)
	heddle a network create --subnet 10.61.0.0/24 --allow-ingress 10.77.0.2 other
	container_attach a c2 --network other -p 8081:80
	container_serve a c2 PIPE 6
	[[ $(hooks) == "$before" ]]

	accept_in_all_chains a vpn0
	wait_for passes far 10.77.0.1:8081
	is_silent far 10.77.0.1:8080
	heddle a network update --allow-ingress all other
	is_silent far 10.77.0.1:8080
	for damage in 'flush map inet heddle allow_second_in' 'flush chain inet heddle allow_postrouting' "flush chain inet heddle $chain"; do
		on_host a nft "$damage"
		passes far 10.77.0.1:8080
		[[ $(heddle a doctor) == *'missing or outdated'* ]]
		heddle a repair
		is_silent far 10.77.0.1:8080
	done

	on_host a nft "add rule inet heddle $chain tcp dport 1 accept; insert rule inet heddle $chain tcp dport 2 accept"
	on_host a nft insert rule inet heddle allow_postrouting tcp dport 3 accept
	[[ $(findings warning | grep -oP 'second test of an allow-list: `tcp dport \K.' | sort | xargs) == '2 3' ]]

	# nft 1.0.6 may not load a set of CIDRs (docs/internals/kernel.md).
	heddle a network update --allow-ingress 192.0.2.1:8080 web
	on_host a sh -ec 'nft list ruleset >/run/saved; nft flush ruleset; nft -f /run/saved'
	passes far 192.0.2.10:8080
	is_silent far 10.77.0.1:8080
}

@test "NetBird's own rule is a note, until it lifts --internal" {
	published_world
	accept_in_all_chains a wt0
	[[ -z $(findings warning) && $(findings note) == *"NetBird's rule lets its peers bypass the block on unpublished ports"* ]]
	heddle a network update --internal web
	[[ $(findings warning) == *'internal networks: `iifname "wt0" accept`'* ]]
}

@test "a jump lifts a protection only if its chain can accept" {
	published_world
	on_host a nft -f - <<-END
		add chain inet heddle blocklist
		add chain inet heddle inner
		add rule inet heddle blocklist ip saddr 192.0.2.0/24 return
		add rule inet heddle blocklist jump inner
		add rule inet heddle inner ip saddr 198.51.100.0/24 drop
		insert rule inet heddle forward jump blocklist
	END
	[[ -z $(findings warning) && $(findings note) == *'jump blocklist'* ]]
	on_host a nft add rule inet heddle inner tcp dport 22 accept
	[[ $(findings warning) == *'jump blocklist'* ]]
	on_host a nft 'flush chain inet heddle inner; insert rule inet heddle forward goto blocklist'
	[[ $(findings warning) == *'goto blocklist'* ]]
}

@test "a foreign rule is a note unless it lifts a protection, and is found with a comment too" {
	published_world --allow-egress none
	on_host a nft -f - <<-'END'
		insert rule inet heddle forward ip saddr 203.0.113.9 drop comment "mine"
		insert rule inet heddle forward ct state established accept
		add rule inet heddle forward ip saddr 203.0.113.1 accept
		insert rule inet heddle allow_forward iifname vpn0 accept
		insert rule inet heddle unpublished counter comment "mine"
		add rule inet heddle admin ip saddr 203.0.113.9 jump segments
	END
	[[ -z $(findings warning) && $(findings note | wc -l) -eq 5 ]]
	on_host a nft insert rule inet heddle "allow_${WEB_BRIDGE#hb-}_recheck_out" tcp dport 25 accept comment '"mail"'
	[[ $(findings warning) == *'second test of an allow-list: `tcp dport 25 accept comment "mail"` in '*_recheck_out ]]
}

@test "an egress list holds in spite of an accept in every filter chain; repair keeps a rule in the list's own chains" {
	local chain=allow_${WEB_BRIDGE#hb-} to before
	published_world --allow-egress 'internet,except=203.0.113.9,host:81'
	container_serve a far PIPE 6
	for to in 81 82; do daemon_start a "server-$to" socat "TCP6-LISTEN:$to,fork,reuseaddr" PIPE; done
	wait_for passes far 192.0.2.10:82

	accept_in_all_chains a "$WEB_BRIDGE"
	for to in out host; do on_host a nft insert rule inet heddle "${chain}_$to" accept comment '"mine"'; done
	for to in 203.0.113.1:80 '[2001:db8:f::1]:80' 10.60.0.1:81; do wait_for passes c1 "$to"; done
	for to in 203.0.113.9:80 192.0.2.1:80 '[2001:db8::1]:80' 10.60.0.1:82 '[fd60::1]:82'; do is_silent c1 "$to"; done
	fails_with 'heddle network update --allow-egress-add' heddle a why c1 192.0.2.1:80
	[[ $(findings warning) != *'egress list'* && $(findings note) == *'"mine"` in '*"${chain}_host"* ]]

	on_host a nft add rule inet heddle "${chain}_lan" tcp dport 80 accept
	passes c1 192.0.2.1:80
	[[ $(findings warning) == *'bypass an egress list: `tcp dport 80 accept` in '*_lan* ]]
	before=$(on_host a nft -as list ruleset | grep -E 'mine|dport 80 accept')
	heddle a repair
	[[ $(on_host a nft -as list ruleset | grep -E 'mine|dport 80 accept') == "$before" ]]
}

# Like IPVS, the rule `virtual` changes the destination after the first test, without DNAT.
@test "the second test of an egress list accepts a listed virtual server, whose real server is not on the list" {
	published_world --allow-egress '203.0.113.1:80,host'
	on_host a nft -f - <<-END
		table ip ipvs {
			chain virtual { type filter hook postrouting priority -250; ip daddr 203.0.113.1 ip daddr set 203.0.113.2; }
			chain reply { type filter hook prerouting priority -400; ip saddr 203.0.113.2 ip saddr set 203.0.113.1; }
		}
	END
	container_serve a far PIPE 6
	wait_for passes c1 203.0.113.1:80
	accept_in_all_chains a "$WEB_BRIDGE"
	is_silent c1 203.0.113.9:80
}

# bats test_tags=kernel
@test "host in an egress list covers the host's virtual servers of IPVS, and a foreign accept opens no other" {
	local port
	env modprobe ip_vs_rr 2>/dev/null || [[ -e /proc/net/ip_vs ]] || skip "kernel: no IPVS"
	published_world --allow-egress host:8000
	on_host a sysctl -qw net.ipv4.vs.conntrack=1
	for port in 8000 8001; do
		on_host a ipvsadm -A -t 192.0.2.10:$port -s rr
		on_host a ipvsadm -a -t 192.0.2.10:$port -r 203.0.113.2:80 -m
	done
	container_serve a far PIPE 6
	in_container a far ip route replace 10.60.0.0/24 via 10.77.0.1
	wait_for passes c1 192.0.2.10:8000
	accept_in_all_chains a "$WEB_BRIDGE"
	is_silent c1 192.0.2.10:8001
	is_silent c1 203.0.113.2:80
}

@test "an ingress list does not apply to a tunnel from this host to a container" {
	published_world --allow-ingress 192.0.2.0/24
	container_attach a c2 --network web --ip 10.60.0.7
	on_host a sh -ec 'ip link add vx up type vxlan id 7 remote 10.60.0.7 dstport 4790; ip address add 10.8.0.1/24 dev vx'
	in_container a c2 sh -ec 'ip link add vx up type vxlan id 7 remote 10.60.0.1 dstport 4790; ip address add 10.8.0.2/24 dev vx'
	on_host a ping -c 1 -w 10 10.8.0.2
}

@test "why names a rule that compares the whole mark, and its mask lets the packet pass" {
	local match
	published_world
	on_host a nft 'table ip vpn {
		chain early { type filter hook prerouting priority mangle; iifname vpn0 meta mark set 0x1bd20; }
		chain through { type filter hook forward priority filter; meta mark 0x1bd21 accept; iifname vpn0 drop; }; }'
	fails_with "an administrator's rule drops" heddle a why far 10.77.0.1:8080
	on_host a nft insert rule ip vpn through meta mark 0x1bd20 accept
	run heddle a why far 10.77.0.1:8080
	[[ $output == *'compares the whole packet mark with 0x1bd20'* ]] || fail "$output"
	match=$(grep -o 'meta mark & [^`]*' <<<"$output")
	on_host a nft "insert rule ip vpn through $match accept"
	passes far 10.77.0.1:8080
}

# bats test_tags=br_netfilter
@test "behind a drop policy, the LAN reaches containers on its bridge; what its router forwards does not, nor anything with icc=false" {
	local create=(network create --ipv6 --subnet 192.0.2.0/24 --gateway 192.0.2.10 --subnet 2001:db8::/64 --gateway 2001:db8::10
		-o com.docker.network.bridge.name=br0 -o com.docker.network.bridge.enable_ip_masquerade=false)
	local attach=(--network lan --ip 192.0.2.130 --ip6 2001:db8::130)
	[[ -d /proc/sys/net/bridge ]] || skip "the kernel has no br_netfilter"
	host_start a
	allow_outside
	on_host a sh -ec '
		ip address flush dev up0
		ip link add br0 up type bridge
		ip link set up0 master br0
		ip address add 192.0.2.10/24 dev br0
		ip address add 2001:db8::10/64 dev br0 nodad
		ip route replace default via 192.0.2.1
		ip route replace ::/0 via 2001:db8::1
		sysctl -qw net.bridge.bridge-nf-call-iptables=1 net.bridge.bridge-nf-call-ip6tables=1
		nft "table inet site { chain through { type filter hook forward priority 0; policy drop; meta mark & 0x2000000 != 0 accept; }; }"'
	heddle a "${create[@]}" lan
	container_attach a c1 "${attach[@]}"
	container_serve a c1 PIPE 6
	wait_for passes far 192.0.2.130:80
	wait_for passes far '[2001:db8::130]:80'
	is_silent far 192.0.2.130:80,bind=203.0.113.1
	is_silent far '[2001:db8::130]:80,bind=[2001:db8:f::1]'
	# A source of the subnet that arrives by another interface.
	on_host a sysctl -qw net.ipv4.conf.{all,vpn0}.rp_filter=0
	in_container a far ip route add 192.0.2.130 via 10.77.0.1
	is_silent far 192.0.2.130:80,bind=192.0.2.1
	in_container a far ip route delete 192.0.2.130

	on_host a sh -c '{ echo flush ruleset; nft list ruleset; } | nft -f -'
	passes far 192.0.2.130:80
	heddle a network update -o icc=false lan
	is_silent far 192.0.2.130:80
	heddle a network update -o icc=true lan
	passes far 192.0.2.130:80
	heddle a detach c1
	[[ $(on_host a nft list table inet heddle) != *192.0.2.130* ]]
}
