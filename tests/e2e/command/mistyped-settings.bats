#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Settings that are valid but probably wrong: they are accepted with a warning, and doctor has a note.
# covers: cli/doctor/{network-options,setting-addresses}.* lib/network/update.* libexec/names/forwarder.*
#
# Server N of dns.py answers 192.0.2.N.  The host's is number 1.

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/command
load ../../lib/names

setup() {
	lab_setup
	heddle_setup
	netns_add a b
	names_setup
}
teardown() {
	names_teardown
	lab_teardown
}

update() { heddle_ok network update "$@" web; }

# fix_note TEXT: doctor's only finding is a note with TEXT, and the command that it quotes clears it
fix_note() {
	heddle_ok doctor --json
	assert_json 'length == 1 and .[0].severity == "note" and (.[0].finding | contains($t))' --arg t "$1"
	in_ns host "${HEDDLE_IN[@]}" env PATH="$BATS_TEST_TMPDIR/bin:$PATH" sh -ec "$(jq -r '.[0].fix | split("`")[1]' <<<"$out")"
	heddle_ok doctor --json
	assert_json 'length == 0'
}

@test "an outbound address that the host does not have" {
	outside_add_as_router
	heddle_ok network create --subnet 10.60.0.0/24 -o outbound_addr4=203.0.113.7 web
	[[ $errout == *'203.0.113.7 of the network web is not an address of this host'* ]]
	heddle_attach a web
	update -o outbound_addr4=203.0.113.1
	[[ -z $errout ]]
	update -o outbound_addr4=203.0.113.8
	[[ $errout == *'203.0.113.8 of the network web is not an address of this host'* ]]
	fix_note 203.0.113.8
	reaches a 203.0.113.2
}

@test "a DNS server that does not answer" {
	names_upstream_start 127.0.0.1=1 127.0.0.2=2:5
	heddle_ok network create --subnet 10.60.0.0/24 web
	heddle_attach a web
	update --dns-servers 127.0.0.2
	[[ -z $errout ]] || fail "a refusal is a response too"
	update --dns-servers 127.0.0.9
	[[ $errout == *'the DNS server 127.0.0.9 of the network web does not answer'* ]]
	fix_note 127.0.0.9
	assert_dns_answers <<<'a www.example.com A: NOERROR 192.0.2.1'
}

@test "a container that is its network's DNS server does not get its own queries back" {
	names_upstream_start 127.0.0.1=1 127.0.0.2=2
	heddle_ok network create --subnet 10.60.0.0/24 --dns-servers 10.60.0.2 web
	heddle_attach a web
	heddle_attach b web
	background a socat UDP4-RECVFROM:53,fork UDP4-SENDTO:169.254.53.53:53
	wait_for_server udp 53 in_ns a
	assert_dns_answers <<<'b www.example.com A: NOERROR 192.0.2.1'
	[[ $(names_upstream_queries) == '1 udp www.example.com' ]]
	update --dns-servers-add 127.0.0.2
	assert_dns_answers <<<'a other.example.com A: NOERROR 192.0.2.2'
	update --dns-servers 127.0.0.2,10.60.0.2
	assert_dns_answers <<<'a third.example.com A: NOERROR 192.0.2.2'
}

@test "lxc-config prints the default gateway that an auxiliary address names" {
	heddle_ok network create --subnet 10.60.0.0/24 --aux-address DefaultGatewayIPv4=10.60.0.254 web
	heddle_ok lxc-config --name one web
	[[ $out == *'ipv4.gateway = 10.60.0.254'* ]]
}

@test "doctor's note on a misspelled key is wrapped at a terminal" {
	mkdir -p "$CNI_CONF_DIR"
	jq -n '{cniVersion: "1.0.0", name: "lab", type: "bridge", bridge: "lab0", ipam: {}, ingress_policy: "isolated"}' >"$CNI_CONF_DIR/lab.conf"
	out=$(in_ns host "${HEDDLE_IN[@]}" script --quiet --command "stty cols 60; $(printf '%q ' "${HEDDLE_CMD[@]}") doctor" /dev/null | tr -d '\r')
	[[ $out == *$'heddle ignores the unknown key\n           '*ingress_policy* ]] || fail "$out"
}

@test "removing what is not there is a warning" {
	heddle_ok network create --subnet 10.60.0.0/24 --dns-servers fd00::53 --label team=a --aux-address nas=10.60.0.9 web
	update
	[[ $out == *'no option was given' ]]
	update --label-rm taem --aux-address-rm 10.60.0.9 --dns-servers-rm fd00::35
	[[ $out == 'network web already has these settings' ]]
	[[ $errout == *'has no label taem'*'has no auxiliary address named 10.60.0.9'*'has no DNS server fd00::35'* ]]
	update --label-rm team --aux-address-rm nas --dns-servers-rm FD00:0::53
	[[ $(wc -l <<<"$out") == 3 && -z $errout ]]
}

@test "host_binding_ipv4 is stored by Docker's name, and --dns with an address points to --dns-servers" {
	heddle_ok network create --subnet 10.60.0.0/24 -o host_binding_ipv4=127.0.0.1 web
	heddle_ok network inspect web
	assert_json '.[0].Options == {"com.docker.network.bridge.host_binding_ipv4": "127.0.0.1"}'
	update --opt-rm host_binding_ipv4
	update -o host_binding_ipv4=127.0.0.2
	[[ $out == 'changed option com.docker.network.bridge.host_binding_ipv4: unset -> 127.0.0.2 (for new containers)' ]]

	heddle_refused 'use --dns-servers' network update --dns 192.0.2.53 web
	heddle_refused 'use --dns-servers' network create --dns=192.0.2.53 other
}
