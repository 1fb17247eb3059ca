#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs and scripts for the host's shell; bats sets some variables
#
# allow-lan-names - lan=NAME in an egress list.  The names are those of dns.py, whose first label has the address.
#
# covers: lib/firewall/lists/allow-{match,rules}.* lib/base/allow-list.* libexec/names/set-writer.* host/why/allow-list-steps.*

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/engine
load ../../lib/allow

setup() { hosts_setup; }
teardown() { hosts_teardown; }

REGISTRY=ip-192-168-50-1.example

# world OPTION…: with the container c1 on web
world() {
	host_start a
	stub_resolver a
	allow_outside
	heddle a network create "${WEB_SUBNETS[@]}" "$@" web >/dev/null
	allow_neighbours
	container_attach a c1 --network web --ip 10.60.0.2 --ip6 fd60::2
	on_host a sh -c 'mkdir -p /etc/netns/c1; echo nameserver 169.254.53.53 >/etc/netns/c1/resolv.conf'
}
# entries PREFIX SUFFIX ADDRESS…: a list with a name for each address
entries() {
	local address list=
	for address in "${@:3}"; do
		[[ $address == *:* ]] && list+=$1ip6-${address//:/-}.example$2, || list+=$1ip-${address//./-}.example$2,
	done
	echo "${list%,}"
}
ask() { in_container a c1 "$PY_DIR/dns.py" lookup "$1" A; }
echo_server() {
	host_background a ip netns exec "$1" socat "TCP-LISTEN:$2,fork,reuseaddr" PIPE 2>/dev/null
	disown
	wait_for_server tcp "$2" in_container a "$1"
}
answers() { [[ $(in_container a c1 socat -t 20 - "TCP:$1,connect-timeout=20" <<<hello 2>/dev/null) == hello ]]; }
is_refused() { [[ $(in_container a c1 socat /dev/null "TCP:$1,connect-timeout=20" 2>&1) == *"Connection refused"* ]]; }

@test "lan= and plain names agree with the model, and so does dev= once its device is gone" {
	local addresses=(192.168.50.1 fd00:50::1 192.0.2.1 2001:db8::1 203.0.113.1 169.254.7.7 192.0.2.10 10.60.0.1 fd60::1)
	world
	allow_table egress --container c1 -- "$(entries lan= '' "${addresses[@]}")" "$(entries '' '' "${addresses[@]}")" \
		"$(entries lan= :443 192.168.50.1 fd00:50::1),$(entries '' :80 192.168.50.1),$(entries lan= '' 100.64.0.1 192.0.2.1),except=100.64.0.1,except=192.0.2.0/24/udp" \
		"dev=vpn0,lan=$REGISTRY/udp"

	# The default route now leads to the tunnel's destinations.
	on_host a ip link delete vpn0
	allow_table egress --container c1 --unchanged -- "dev=vpn0,lan=$REGISTRY/udp"
	allow_table egress --container c1 -- dev=vpn0 internet:443
}

@test "lan= opens no other container network, although lan does; why does not offer it there" {
	local n
	world -o isolate=false --allow-egress lan
	heddle a network create --subnet 10.62.0.0/24 -o isolate=false -o gateway_mode=nat-unprotected open62
	heddle a network create --subnet 10.63.0.0/24 -o isolate=false -o gateway_mode=nat-unprotected -o com.docker.network.bridge.name=br63 open63
	for n in 62 63; do
		container_attach a c$n --network open$n --ip 10.$n.0.2
		echo_server c$n 80
		answers 10.$n.0.2:80
	done
	heddle a network update --allow-egress "$(entries lan= :80 10.6{2,3}.0.2),dns" web
	for n in 62 63; do
		[[ $(ask ip-10-$n-0-2.example) == "NOERROR 10.$n.0.2" ]]
		is_refused 10.$n.0.2:80
		run -1 heddle a why c1 ip-10-$n-0-2.example:80
		[[ $output == *"--allow-egress-add 10.$n.0.2:80 web"* ]] || fail "$output"
	done
}

@test "lan= opens a LAN bridge whose name begins with br-, but not Docker's or nerdctl's, also if they are newer than the rules" {
	world --allow-egress lan=ip-10-64-0-2.example:80
	container_new a server
	on_host a sh -ec 'ip link add br-lan up type veth peer name eth0 netns server; ip address add 10.64.0.1/24 dev br-lan
		printf "%s\n" "link set eth0 up" "address add 10.64.0.2/24 dev eth0" "route add default via 10.64.0.1" | ip -n server -batch -'
	echo_server server 80
	heddle a repair
	[[ $(ask ip-10-64-0-2.example) == 'NOERROR 10.64.0.2' ]]
	answers 10.64.0.2:80

	on_host a ip link set br-lan down name br-0123456789ab
	on_host a ip link set br-0123456789ab up
	is_refused 10.64.0.2:80
	heddle a repair
	is_refused 10.64.0.2:80
	run -1 heddle a why c1 ip-10-64-0-2.example:80
	[[ $output == *"--allow-egress-add 10.64.0.2:80 web"* ]] || fail "$output"
	on_host a ip link set br-0123456789ab down name nerdctl0
	on_host a ip link set nerdctl0 up
	is_refused 10.64.0.2:80
}

@test "why offers lan= and the suggestion does not; its addresses and connections last as those of other names" {
	local fix="heddle network update --allow-egress-add lan=$REGISTRY:443 web"
	world --allow-egress "$REGISTRY:443"
	echo_server far 443
	[[ $(ask $REGISTRY) == 'NOERROR 192.168.50.1' && $(ask lan=other.example) == NXDOMAIN ]]
	is_refused 192.168.50.1:443
	[[ $(heddle a network inspect -f '{{.AllowLists.SuggestedEgress}}' web) != *lan=* ]]
	run -1 heddle a why c1 $REGISTRY:443
	[[ $output == *'192.168.50.1 on the LAN'*"$fix"* ]] || fail "$output"
	with_heddle sh -c "$fix"
	answers 192.168.50.1:443

	on_host a nft flush ruleset
	heddle a repair
	answers 192.168.50.1:443

	coproc HELD { in_container a c1 socat - TCP:192.168.50.1:443 3>&-; }
	echo before >&"${HELD[1]}"
	read -rt 60 <&"${HELD[0]}"
	heddle a network update --json --allow-egress-add dns web | jq_true '.endedConnections == 0'
	echo after >&"${HELD[1]}"
	read -rt 60 <&"${HELD[0]}"
	heddle a network update --json --allow-egress-rm "lan=$REGISTRY:443" web | jq_true '.endedConnections > 0'
	is_refused 192.168.50.1:443
}
