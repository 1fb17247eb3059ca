#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# dropping-forward - a conflist for upstream's plugins, on a host whose FORWARD chain drops by default
#
# covers: plugins/chained/firewall.c lib/firewall/{coexist/firewall-coexist.*,forward/forward-policy-config.c} host/why/dropping-rule.*
# covers: lib/network/conflist-migration.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/command
load ../../lib/firewall
load ../../lib/ports

setup_file() { ports_setup_file; }
teardown_file() { ports_teardown_file; }
setup() {
	firewall_setup
	heddle_setup
	mkdir -p "$CNI_CONF_DIR"
	in_ns host sh -ec 'ip route replace default via 203.0.113.2; ip route replace default via 2001:db8::2'
}
teardown() {
	ports_request forget
	lab_teardown
}

# write_network NAME NUMBER KEYS: a jq object that is added to the firewall's entry
write_network() {
	jq -n --arg name "$1" --arg n "$2" --arg leases "$CACHE_DIR/networks" '{cniVersion: "1.0.0", name: $name, plugins: [
		{type: "bridge", bridge: "\($name)0", isDefaultGateway: true, ipMasq: true,
			ipam: {type: "host-local", dataDir: $leases, ranges: [[{subnet: "10.74.\($n).0/24"}], [{subnet: "fd00:74:\($n)::/64"}]]}},
		{type: "portmap", capabilities: {portMappings: true}},
		{type: "firewall"} + '"$3]}" >"$CNI_CONF_DIR/$1.conflist"
}

both_iptables() {
	in_ns host iptables -w "$@"
	in_ns host ip6tables -w "$@"
}

# publish CONTAINER NETWORK PORT
publish() {
	heddle_attach "$1" "$2" -p "$3:80" -p "$3:80/udp"
	ports_serve "$1" 80
}

# count_open_paths PORT [briefly]: of four, by TCP and UDP in both families
count_open_paths() {
	ports_ask outside ${2:+"$2"} tcp 203.0.113.1 "$1" , udp 203.0.113.1 "$1" , tcp 2001:db8::1 "$1" , udp 2001:db8::1 "$1" | grep -c '^c[0-9] 80 ' || :
}
is_open() { [[ $(count_open_paths "$1") == 4 ]]; }
is_closed() { [[ $(count_open_paths "$1" briefly) == 0 ]]; }

@test "published ports are as closed as with upstream's plugins, and open to the clients that FORWARD accepts" {
	[[ -x /usr/lib/cni/bridge ]] || skip "containernetworking-plugins is not installed"
	both_iptables -P FORWARD DROP
	write_network ours 1 '{}'
	write_network theirs 2 '{}'
	publish c1 ours 8081
	HEDDLE_CMD[-1]=/usr/lib/cni
	publish c2 theirs 8082
	[[ $(in_ns host iptables -w -S CNI-FORWARD) == *10.74.2.* ]] || fail "upstream's plugins should have attached c2"
	both_iptables -I FORWARD -i wan0 -j ACCEPT
	wait_for is_open 8082
	wait_for is_open 8081
	both_iptables -D FORWARD -i wan0 -j ACCEPT
	is_closed 8082
	is_closed 8081
	assert_sees_outside c1
}

@test "ADD, why and doctor name the key unpublished, and it opens only the published ports" {
	local key='"unpublished": "closed"'
	both_iptables -P FORWARD DROP
	write_network web 1 '{ingressPolicy: "same-bridge"}'
	heddle_attach c1 web -p 8081:80 -p 8081:80/udp
	[[ $errout == *FORWARD*"$key"* ]] || fail "ADD should warn"
	ports_serve c1 80
	is_closed 8081
	run_heddle why --json outside 203.0.113.1:8081
	assert_json '.causeId == "PORT_UNMARKED" and (.cause | contains("\"unpublished\": \"closed\""))'
	heddle_ok doctor
	[[ $out == *"$key"* ]] || fail "doctor should name the key"

	# The step of NEWS.md
	write_network web 1 "{ingressPolicy: \"same-bridge\", $key}"
	heddle_ok repair
	is_open 8081
	route_from_outside
	reaches_none outside 10.74.1.2 fd00:74:1::2

	write_network web 1 '{ingressPolicy: "same-bridge"}'
	heddle_ok repair
	is_closed 8081
	heddle_ok detach c1
	[[ -z $(firewall_elements unmarked4)$(firewall_elements unmarked6) ]]
}

@test "a repair after a flush keeps published ports closed, and why names the value that opens them" {
	write_network web 1 '{}'
	publish c2 web 8082
	in_ns host nft flush ruleset
	both_iptables -P FORWARD DROP
	heddle_ok repair
	is_closed 8082
	run_heddle why outside 203.0.113.1:8082
	[[ $out == *'"unpublished": "open"'* ]] || fail "why should name the value for a network without a policy"
}

@test "a network that an old release has stored as a chain keeps its published ports" {
	both_iptables -P FORWARD DROP
	heddle_ok network create --disable-dns --ipv6 --subnet 10.74.1.0/24 --subnet fd00:74:1::/64 web
	as_chain web
	publish c1 web 8081
	is_open 8081
	heddle_ok repair
	jq_true '.plugins[] | select(.type == "firewall").unpublished == "closed"' <"$CNI_CONF_DIR/zz-heddle-web.conflist"
	heddle_ok doctor
}

@test "iptables-legacy gets one rule, before a final drop, and restore-host removes it" {
	local PATH=$BATS_TEST_TMPDIR:$PATH name before
	in_ns host iptables-legacy -w -S >/dev/null || skip "kernel: no iptables-legacy"
	for name in ip{,6}tables{,-restore}; do ln -s "$(command -v xtables-legacy-multi)" "$BATS_TEST_TMPDIR/$name"; done
	in_ns host sh -ec 'iptables -w -P FORWARD DROP; iptables -w -A FORWARD -s 10.74.2.0/24 -p icmp -j DROP; ip6tables -w -A FORWARD -j REJECT'
	before=$(both_iptables -S)
	write_network web 1 '{}'
	write_network open 2 '{unpublished: "open"}'
	publish c1 web 8081
	publish c2 open 8082
	assert_sees_outside c1
	cannot_reach c2 203.0.113.2
	is_closed 8081
	is_open 8082
	[[ $(both_iptables -S | grep -c -e --mark) == 2 ]]
	run_heddle why outside 203.0.113.1:8081
	[[ $out == *iptables-legacy*'"unpublished": "open"'* ]] || fail "why should name the key"

	heddle_ok detach c1
	heddle_ok detach c2
	heddle_ok restore-host
	diff <(echo "$before") <(both_iptables -S)
}
