#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-connect - a container sends from its address on one network through the bridge of another
#
# covers: host/attachments/cross-network-sources.* host/attachments/sandbox-endpoints.*

# shellcheck disable=SC2016,SC2154 # jq programs; set by the library
load ../../lib/cluster
load ../../lib/engine

MAIN=10.61.0.2 MAIN6=fd00:61::2

# `app` gets the default route by its name.
setup() {
	need_dockerd
	hosts_setup
	host_start a b
	docker_host a
	on_host a iptables -P FORWARD DROP
	on_host a ip6tables -P FORWARD DROP
	listen b 80
	heddle a network create --subnet 10.61.0.0/24 --ipv6 --subnet fd00:61::/64 main
	heddle a network create --subnet 10.62.0.0/24 --ipv6 --subnet fd00:62::/64 app
	run_tracked proxy main --ip $MAIN --ip6 $MAIN6
	docker a network connect app proxy
}
teardown() { docker_teardown; hosts_teardown; }

# seen_from SOURCE: the client's address that host b sees, or nothing
seen_from() {
	local to
	if [[ $1 == *:* ]]; then to="TCP6:[$(host_ip6 b)]:80,bind=[$1]"; else to="TCP4:$(host_ip b):80,bind=$1"; fi
	at proxy socat -u "$to,connect-timeout=${2:-20}" - 2>/dev/null | cut -d' ' -f1
}
is_masqueraded() { [[ $(seen_from $MAIN) == "$(host_ip a)" && $(seen_from $MAIN6) == "$(host_ip6 a)" ]]; }
is_dropped() { [[ -z $(seen_from "$1" 0.5) ]]; }

# The elements of floating addresses that have no subnet.
count_elements() {
	on_host a nft -j list table inet heddle | jq '[.nftables[] | (.set // .map) | select(.name // "" | test("^floating(_snat)?[46]$")) |
		.elem[]? | .. | .concat? // empty | select(.[0] | type == "string")] | length'
}

@test "a socket that is bound to the other network's address is masqueraded, until a disconnect" {
	routes_via proxy 10.62.0.1
	is_masqueraded
	# No other address of that subnet, and not from another container.
	at proxy ip address add 10.61.0.99/32 dev lo
	is_dropped 10.61.0.99
	run_tracked other app
	at other ip address add $MAIN/32 dev lo
	not at other socat -u "TCP4:$(host_ip b):80,bind=$MAIN,connect-timeout=0.5" -

	flush_all_but_docker a
	heddle a repair
	is_masqueraded
	heddle a check proxy

	[[ $(count_elements) == 4 ]]
	docker a network disconnect main proxy
	[[ $(count_elements) == 0 ]]
	at proxy ip address add $MAIN/32 dev lo
	is_dropped $MAIN
	docker a network connect main proxy
	docker a rm --force proxy other
	wait_for has_no_owned_floating_element
}
has_no_owned_floating_element() { [[ $(on_host a nft list set inet heddle floating4) != *elements* && $(count_elements) == 0 ]]; }

# bats test_tags=slow
@test "a disconnect withdraws both networks' addresses even while a network's file is invalid" {
	local network
	for network in main app; do
		on_host a sh -c 'cp "$0" /run/valid && echo , >>"$0"' "/etc/cni/net.d/zz-heddle-$network.conflist"
		docker a network disconnect main proxy
		[[ $(count_elements) == 0 ]]
		on_host a cp /run/valid "/etc/cni/net.d/zz-heddle-$network.conflist"
		docker a network connect main proxy
		[[ $(count_elements) == 4 ]]
	done
}

# bats test_tags=slow
@test "a disconnect leaves the elements between the other networks, also if all have one MAC" {
	local mac=mac-address=02:00:00:00:00:01
	heddle a network create --subnet 10.63.0.0/24 third
	docker a rm --force proxy
	run_on a proxy "name=main,$mac" --network "name=app,$mac" --network "name=third,$mac"
	[[ $(count_elements) == 10 ]]
	docker a network disconnect third proxy
	[[ $(count_elements) == 4 ]]
}

@test "a restriction of either network ends that, and its removal brings it back" {
	local network
	for network in main app; do
		heddle a network update --allow-egress 203.0.113.9 $network
		is_dropped $MAIN
		[[ $(count_elements) == 0 ]]
		heddle a network update --opt-rm allow-egress $network
		is_masqueraded
	done
	heddle a network update --allow-ingress 203.0.113.9 main
	[[ $(count_elements) == 0 ]]
	heddle a network update --opt-rm allow-ingress --internal main
	is_dropped $MAIN
	is_dropped $MAIN6
	[[ $(count_elements) == 0 ]]
}

@test "the address of a restricted network does not leave untranslated, unless another tool masquerades it" {
	on_host a sh -ec 'iptables -P FORWARD ACCEPT; ip6tables -P FORWARD ACCEPT; sysctl -qw net.ipv4.conf.all.rp_filter=0'
	on_host b ip route add 10.61.0.0/24 via "$(host_ip a)"
	on_host b ip route add fd00:61::/64 via "$(host_ip6 a)"
	on_host b nft "table inet seen { chain input { type filter hook input priority 0; ip saddr $MAIN counter; ip6 saddr $MAIN6 counter; }; }"
	heddle a network update --allow-egress 203.0.113.9 main
	is_dropped $MAIN
	is_dropped $MAIN6
	[[ $(on_host b nft list table inet seen | grep -c 'packets 0 ') == 2 ]]
	at proxy ip route add "$(host_ip b)" via 10.62.0.1 src $MAIN
	run heddle a why --json proxy "$(host_ip b):80"
	[[ $(jq -r .causeId <<<"$output") == SOURCE_OF_OTHER_NETWORK ]] || fail "$output"

	# Where firewalld masquerades.
	on_host a nft 'table inet mine { chain out { type nat hook postrouting priority 110; oifname eth0 masquerade; }; }'
	is_masqueraded
	docker a network disconnect main proxy
	[[ $(on_host a nft list set inet heddle strays4) != *elements* ]]
}

@test "the address gets the source that its own network gives it" {
	on_host a ip address add 10.99.0.12/24 dev eth0
	heddle a network update -o com.docker.network.host_ipv4=10.99.0.12 main
	[[ $(seen_from $MAIN) == 10.99.0.12 ]]
	heddle a network update --opt-rm com.docker.network.host_ipv4 -o com.docker.network.bridge.enable_ip_masquerade=false main
	on_host b ip route add 10.61.0.0/24 via "$(host_ip a)"
	is_dropped $MAIN
	[[ $(count_elements) == 2 ]] # of app's addresses
}

# bats test_tags=slow
@test "a cluster network's anti-spoofing drops the other network's address, unless it has pin=false" {
	cluster_found a
	heddle a network create --scope swarm --subnet 10.70.0.0/24 pinned
	heddle a network create --scope swarm --subnet 10.71.0.0/24 -o pin=false unpinned
	wait_for docker_has a pinned
	wait_for docker_has a unpinned
	docker a rm --force proxy
	heddle a network create --subnet 10.63.0.0/24 web
	run_tracked proxy web --ip 10.63.0.2
	docker a network connect pinned proxy
	[[ $(default_route proxy) == 'via 10.70.0.'* && $(seen_from 0.0.0.0) == "$(host_ip a)" ]]
	is_dropped 10.63.0.2
	docker a network disconnect pinned proxy
	docker a network connect unpinned proxy
	[[ $(default_route proxy) == 'via 10.71.0.'* && $(seen_from 10.63.0.2) == "$(host_ip a)" ]]
}

# bats test_tags=slow
@test "two networks on one bridge share an element if the container has one MAC on both" {
	local mac=mac-address=02:00:00:00:00:01
	heddle a network create --subnet 10.63.0.0/24 -o com.docker.network.bridge.name=shared one
	# `network create` allows that only with VLANs, which the kernel may lack.
	heddle a network create --subnet 10.64.0.0/24 -o com.docker.network.bridge.name=renamed -o com.docker.network.bridge.inhibit_ipv4=true two
	on_host a sed -i s/renamed/shared/ "$(conflist_path two)"
	docker a rm --force proxy
	run_tracked proxy "name=one,$mac" --network "name=two,$mac"
	docker a network connect main proxy
	[[ $(count_elements) == 4 ]]
}

# bats test_tags=slow
@test "a repair takes back an element that it has added just after an update has restricted the other network" {
	local log=$BATS_TEST_TMPDIR/strace endpoint element call repair
	strace -o /dev/null true || skip "machine: strace does not work"
	wait_for heddle a check proxy
	endpoint=$(docker_ip a proxy main EndpointID)
	element=$(on_host a nft list set inet heddle floating4 | grep -o "$MAIN \. [0-9a-f:]* \. \"[^\"]*\"")
	traced_repair() {
		on_host a nft delete element inet heddle floating4 "{ $element }"
		on_host a env CNI_PATH="$PLUGINS" ASAN_OPTIONS=detect_leaks=0 strace -o "$log" -e trace=sendto "$@" "$HEDDLE" repair "$endpoint"
	}
	traced_repair
	call=$(grep ^sendto "$log" | grep -n -m 1 NFNL_MSG_BATCH_BEGIN | cut -d: -f1)

	# It stops after its last lookup, just before that transaction.
	traced_repair -e "inject=sendto:signal=STOP:when=$((call - 1))" 3>&- 4>&- &
	repair=$!
	wait_for grep -q 'stopped by SIGSTOP' "$log"
	heddle a network update --allow-egress 203.0.113.9 app
	[[ $(count_elements) == 0 ]]
	kill -CONT "$(pgrep -f "^$HEDDLE repair $endpoint")"
	wait "$repair"
	grep -A 1000 'stopped by SIGSTOP' "$log" | grep -q NFT_MSG_NEWSETELEM
	[[ $(count_elements) == 0 ]]
}

# The kernel counts each transaction of nftables in the ruleset's generation.
nft_generation() {
	on_host a python3 -IS - <<-'END'
		import socket, struct

		NETLINK_NETFILTER, NFT_MSG_GETGEN, NLM_F_REQUEST = 12, 0xA10, 1
		with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER) as netlink:
		    netlink.send(struct.pack("=IHH12x", 20, NFT_MSG_GETGEN, NLM_F_REQUEST))
		    print(int.from_bytes(netlink.recv(4096)[24:28], "big"))
	END
}

# takes_transactions LIMIT COMMAND…
takes_transactions() {
	local before used
	before=$(nft_generation)
	"${@:2}" >/dev/null
	used=$(($(nft_generation) - before))
	echo "$used transactions, of at most $1: ${*:2}"
	((used <= $1))
}

# HEDDLE_NETWORKS=40 has the limit of 100 transactions for a start.
# bats test_tags=slow
@test "the transactions of a start and a repair grow with a container's networks, not with their pairs" {
	local n=${HEDDLE_NETWORKS:-8} i networks=()
	for ((i = 3; i <= n; i++)); do
		heddle a network create --subnet "10.80.$i.0/24" --ipv6 --subnet "fd00:80:$i::/64" "stack$i"
		networks+=(--network "stack$i")
	done
	docker a rm --force proxy
	docker a create --name proxy --network "name=main,ip=$MAIN,ip6=$MAIN6" --network app "${networks[@]}" bb
	# Each bridge's first container takes one for its mark (flush-guard.h).
	takes_transactions $((n * 7 / 2)) docker a start proxy
	[[ $(count_elements) == $((2 * n * (n - 1))) ]]
	track proxy
	is_masqueraded
	wait_for heddle a check proxy
	takes_transactions 0 heddle a repair
	on_host a nft delete table inet heddle
	takes_transactions $((n * 4)) heddle a repair
	[[ $(count_elements) == $((2 * n * (n - 1))) ]]
	is_masqueraded
}
