#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154 # bats sets some variables
#
# icc-except - a network on which the apps, one (.21) and two (.22), reach only the proxy (.10)
#
# covers: lib/base/plain-ifname.h lib/firewall/lists/icc-chain.* lib/network/icc-except.* host/why/icc-steps.* tests/stored/icc-except-*

load ../../lib/cluster

setup() { hosts_setup; host_start a; }
teardown() { hosts_teardown; }

SUBNETS=(--subnet 10.60.0.0/24 --gateway 10.60.0.1 --ip-range 10.60.0.128/25 --ipv6 --subnet fd60::/64)
EXCEPT=(-o icc=false -o icc-except=10.60.0.10)

# attach NAME NUMBER [OPTION…]
attach() { container_attach a "$1" --network web --ip "10.60.0.$2" --ip6 "fd60::$2" "${@:3}"; }
attach_all() { attach proxy 10; attach one 21; attach two 22 -p 8080:80; }
reaches_both() { will_reach a "$1" "10.60.0.$2"; will_reach a "$1" "fd60::$2"; }
count_pings() { in_container a "$1" nstat -asz IcmpInEchos Icmp6InEchos | awk '{ n += $2 } END { print n }'; }

# misses CLIENT SERVER NUMBER: not even a request arrives
misses() {
	local before address
	before=$(count_pings "$2")
	for address in "10.60.0.$3" "fd60::$3"; do unanswered in_container a "$1" ping -q -c 1 -W 0.3 "$address"; done
	[[ $(count_pings "$2") == "$before" ]]
}

# route_by_host add|delete [SOURCE-NUMBER]: from one to two
route_by_host() {
	in_container a one ip route "$1" 10.60.0.22 via 10.60.0.1 src "10.60.0.${2:-21}"
	in_container a one ip route "$1" fd60::22 via fd60::1 src "fd60::${2:-21}"
}

reach_only_proxy() {
	reaches_both one 10
	reaches_both proxy 22
	reaches_both one 1
	reaches_both two 1
	misses one two 22
	route_by_host add
	misses one two 22
	route_by_host delete
}

has_chain() { on_host a nft list chains inet | grep icc_; }
mac_of() { in_container a "$1" ip -j link show eth0 | jq -r '.[0].address'; }
need_br_netfilter() { [[ -d /proc/sys/net/bridge ]] || skip 'br_netfilter is not loaded'; }
set_br_netfilter() { on_host a sysctl -eqw net.bridge.bridge-nf-call-ip{,6}tables="$1"; }

check_proxy_network() {
	heddle a network create "${SUBNETS[@]}" "${EXCEPT[@]}" -o fastpath=force web
	attach_all
	reach_only_proxy
	container_serve a two 'SYSTEM:echo hello'
	[[ $(in_container a one socat -u "TCP:$(host_ip a):8080,connect-timeout=20" -) == hello ]]
	heddle a why proxy 10.60.0.22:80
	fails_with 'neither of these has the address of icc-except' heddle a why one 10.60.0.22:80

	heddle a detach proxy
	on_host a ip netns delete proxy
	attach proxy 10
	on_host a sh -ec 'nft list ruleset >/run/saved; nft flush ruleset; nft --check --file /run/saved'
	heddle a repair
	reach_only_proxy

	# A proxy that forwards is no way around the isolation.
	in_container a proxy sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
	in_container a one sh -ec 'ip route add 10.60.0.22 via 10.60.0.10; ip route add fd60::22 via fd60::10'
	misses one two 22
	in_container a one sh -ec 'ip route delete 10.60.0.22; ip route delete fd60::22'

	# An app takes the proxy's addresses, and then its MAC.
	in_container a one sh -ec 'ip address add 10.60.0.10/32 dev eth0; ip address add fd60::10/128 dev eth0 nodad'
	route_by_host add 10
	misses one two 22
	route_by_host delete 10
	in_container a one ip link set eth0 address "$(mac_of proxy)"
	misses one two 22
	host_reaches a 10.60.0.10
	host_reaches a fd60::10
	reaches_both two 10
	[[ $(count_pings one) == 0 ]]

	for name in proxy one two; do heddle a detach $name; done
	heddle a network rm web
	not has_chain
}

@test "without br_netfilter, apps reach only the proxy: also a new one, after a flush, and with its address or MAC" {
	set_br_netfilter 0
	check_proxy_network
}

# bats test_tags=br_netfilter
@test "with br_netfilter, apps reach only the proxy: also a new one, after a flush, and with its address or MAC" {
	need_br_netfilter
	set_br_netfilter 1
	check_proxy_network
}

is_established() { on_host a conntrack -L -f ipv6 -p tcp --state ESTABLISHED -s "$1" 2>/dev/null | grep -q dport=80; }

# bats test_tags=br_netfilter
@test "an update adds, moves and removes the exemption, and keeps only the proxy's connections" {
	need_br_netfilter
	set_br_netfilter 1
	heddle a network create "${SUBNETS[@]}" web
	attach_all
	container_serve a two PIPE 6
	for name in proxy one; do host_background a ip netns exec $name socat -u 'TCP:[fd60::22]:80' /dev/null; done
	for address in fd60::10 fd60::21; do wait_for is_established $address; done
	heddle a network update --json "${EXCEPT[@]}" web | jq_true '.endedConnections == 1'
	is_established fd60::10
	on_host a nft flush chain inet heddle icc_hb-4b5e57f6eb2f
	heddle a repair
	reach_only_proxy

	heddle a network update -o icc-except=10.60.0.21 web
	reaches_both one 22
	misses proxy two 22
	heddle a network update --opt-rm icc-except web
	misses one two 22
	route_by_host add
	misses one two 22
	not has_chain
}

@test "create and update refuse an address that any container could get, and change nothing" {
	local file
	file=$(conflist_path web)
	fails_with 'knows no --ip-range' heddle a network create --subnet 10.60.0.0/24 "${EXCEPT[@]}" web
	fails_with 'set icc=false' heddle a network create "${SUBNETS[@]}" -o icc-except=10.60.0.10 web
	on_host a ip link add br0 type bridge
	fails_with 'did not create its bridge' heddle a network create "${SUBNETS[@]}" "${EXCEPT[@]}" -o com.docker.network.bridge.name=br0 web
	fails_with 'only letters' heddle a network create "${SUBNETS[@]}" "${EXCEPT[@]}" -o com.docker.network.bridge.name=br+1 web
	has_no_conflist a web

	on_host a install -D -m 644 "$TOP_DIR/tests/stored/icc-except-1.conflist" "$file"
	fails_with "in the network's --ip-range" heddle a network update -o icc-except=10.60.0.200 web
	fails_with "in the network's --ip-range" heddle a network update --ip-range 10.60.0.0/25 web
	fails_with 'knows no --ip-range' heddle a network update -o icc-except=10.60.0.10,fd60::10 web
	fails_with 'is reserved' heddle a network update -o icc-except=10.60.0.1 web
	fails_with "none of the network's subnets" heddle a network update -o icc-except=10.61.0.10 web
	on_host a cmp "$TOP_DIR/tests/stored/icc-except-1.conflist" "$file"

	# The stored file takes effect, and a network without containers loses the chain with the option.
	attach proxy 10
	has_chain
	on_host a nft list ruleset | grep -F 'iifname "vpn0"'
	heddle a detach proxy
	heddle a network update --opt-rm icc-except web
	not has_chain
}

# bats test_tags=br_netfilter
@test "doctor accepts the isolation of the apps, and finds a foreign rule between an app and the proxy" {
	need_br_netfilter
	set_br_netfilter 1
	heddle a network create "${SUBNETS[@]}" "${EXCEPT[@]}" web
	attach one 21
	attach two 22
	# As after an update: the app still knows its neighbour's MAC, so a probe gets as far as the bridge.
	in_container a one ip neighbour replace 10.60.0.22 lladdr "$(mac_of two)" dev eth0
	in_container a two ip neighbour replace 10.60.0.21 lladdr "$(mac_of one)" dev eth0
	heddle a doctor
	attach web-proxy 10
	heddle a doctor

	on_host a nft 'add table ip mine; add chain ip mine forward { type filter hook forward priority 0; };
		add rule ip mine forward ip saddr 10.60.0.0/24 ip daddr 10.60.0.0/24 drop'
	fails_with 'web-proxy does not reach' heddle a doctor
}
