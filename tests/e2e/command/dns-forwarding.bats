#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Which queries leave the host, and for which servers: --dns-servers, --internal and an empty egress list
#
# Server N of dns.py answers 192.0.2.N.  The host's is number 1.
#
# covers: lib/names/dns-policy.* lib/base/dns-servers.* libexec/names/{forwarder,upstream}.* host/attachments/external-dns.*

# shellcheck disable=SC2030,SC2031,SC2034,SC2154 # bats runs each test in a subshell; capture sets out

load ../../lib/command
load ../../lib/names

setup() {
	lab_setup
	heddle_setup
	netns_add web db other
	names_setup
	names_upstream_start 127.0.0.1=1 127.0.0.2=2 127.0.0.3=3
}
teardown() {
	names_teardown
	lab_teardown
}

@test "a network's servers replace the host's, and running containers follow every change" {
	local conf=$CNI_CONF_DIR/zz-heddle-office.conflist
	heddle_refused 'not an IP address' network create --dns-servers dns.example office
	heddle_refused "heddle's own" network create --dns-servers 169.254.53.53 office
	heddle_refused 'without --disable-dns' network create --disable-dns --dns-servers 127.0.0.2 office
	heddle_refused 8 network create --dns-servers "$(echo 127.0.0.{1..9} | tr ' ' ,)" office
	heddle_ok network create --subnet 10.81.0.0/24 --dns-servers 127.0.0.2 --dns-servers 127.0.0.3 office
	heddle_ok network create --subnet 10.82.0.0/24 plain
	heddle_ok attach --network office --name web "$(netns_path web)"
	heddle_ok attach --network office --name db "$(netns_path db)"
	heddle_ok attach --network plain --name other "$(netns_path other)"
	assert_dns_answers <<-END
		web db A: NOERROR 10.81.0.3
		web www.example.com A: NOERROR 192.0.2.2
		web www.example.com A tcp: NOERROR 192.0.2.2
		web 2-2.example.com A: NOERROR 192.0.2.3
		other www.example.com A: NOERROR 192.0.2.1
	END
	[[ -z $(names_pids names-sets) ]] || fail "no list has names, so no process needs CAP_NET_ADMIN"

	heddle_ok network update --dns-servers-rm 127.0.0.3 office
	assert_dns_answers <<<'web 2-2.example.com A: SERVFAIL'
	heddle_ok network update --dns-servers 127.0.0.9 office
	assert_dns_answers <<<'web unreachable.example.com A: SERVFAIL'
	[[ $(names_upstream_queries | grep '^1 ') == '1 udp www.example.com' ]] || fail "only the other network may use the host's server"
	run_heddle why web www.example.com:80
	[[ $out == *'the network office has its own name servers'*127.0.0.9* ]] || fail "why should name the network's server"

	heddle_ok network update --internal office
	assert_dns_answers <<<'web secret.example.com A: NXDOMAIN'
	heddle_ok network update --internal=false --dns-servers-rm 127.0.0.9 office
	assert_dns_answers <<<'web www.example.com A: NOERROR 192.0.2.1'

	# A list in the conflist stops forwarding only if it is empty.
	jq '.plugins[0].firewall.egress = []' "$conf" >"$conf.new"
	mv "$conf.new" "$conf"
	heddle_ok repair
	assert_dns_answers <<-END
		web secret.example.com A: NXDOMAIN
		web secret.example.com TXT tcp: NXDOMAIN
		web host.docker.internal A: NOERROR 10.81.0.1
		web db A: NOERROR 10.81.0.3
	END
	jq '.plugins[0].firewall.egress = [{cidr: "169.254.53.53/32"}]' "$conf" >"$conf.new"
	mv "$conf.new" "$conf"
	heddle_ok repair
	assert_dns_answers <<<'web www.example.com A: NOERROR 192.0.2.1'
	! names_upstream_queries | grep -E 'secret|docker' || fail "a query has left"
}

@test "a container on several networks uses the servers of all that have some" {
	heddle_ok network create --subnet 10.81.0.0/24 plain
	heddle_ok network create --subnet 10.82.0.0/24 --dns-servers 127.0.0.2 office
	heddle_ok network create --subnet 10.83.0.0/24 --dns-servers 127.0.0.3 lab
	heddle_ok attach --network plain --network office --network lab --name web "$(netns_path web)"
	assert_dns_answers <<-END
		web 2-2.example.com A: NOERROR 192.0.2.3
		web 3-2.example.com A tcp: NOERROR 192.0.2.2
	END
	! names_upstream_queries | grep '^1 ' || fail "the host's server was asked"
}

@test "a network without DNS but with a way out lets a container on an internal one resolve outside names" {
	in_ns host ip link add lan0 up type veth peer name lan1
	in_ns host ip link set lan1 up
	in_ns host ip link add probe0 link lan0 type macvlan 2>/dev/null || skip "kernel: no macvlan"
	heddle_ok network create --subnet 10.81.0.0/24 --internal back
	heddle_ok network create --subnet 10.82.0.0/24 --disable-dns plain
	heddle_ok network create --driver macvlan -o parent=lan0 --subnet 198.51.100.0/24 lan
	heddle_ok attach --network lan --network back --name web "$(netns_path web)"
	heddle_ok attach --network back --network plain --name db "$(netns_path db)"
	assert_dns_answers <<-END
		web www.example.com A: NOERROR 192.0.2.1
		web db A: NOERROR 10.81.0.3
		db www.example.com A: NOERROR 192.0.2.1
	END

	heddle_ok detach --network lan web
	heddle_ok network update --internal plain
	assert_dns_answers <<-END
		web secret.example.com A: NXDOMAIN
		db secret.example.com A: NXDOMAIN
	END
	heddle_ok network update --internal=false plain
	assert_dns_answers <<<'db www.example.com A: NOERROR 192.0.2.1'
	! names_upstream_queries | grep secret || fail "a query has left"
}
