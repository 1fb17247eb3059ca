#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# update, disconnect, doctor and why look at all networks of a container.  engines/back-network-closed.bats has the engines.
# covers: host/inventory/container-view.* host/update/cut-off.* cli/disconnect-effects.* cli/doctor/several-networks.c
#
#	outside 203.0.113.2 ---- wan0 host ---- app, on the networks front and back

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell; capture sets out

load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	outside_add_as_router
	netns_add app
	heddle_ok network create --subnet 10.61.0.0/24 front
	heddle_ok network create --subnet 10.62.0.0/24 back
}
teardown() { lab_teardown; }

# cuts_off NETWORK TEXT OPTION…: what a dry run says of app; "" if it does not list it
cuts_off() {
	heddle_ok network update --dry-run "${@:3}" "$1"
	[[ $(sed -n "s/^would cut off app eth. of $1: //p" <<<"$out") == "$2" ]] || fail "update ${*:3} $1 should say: $2"
}

@test "an update lists the containers that lose their way out or a port, and moves neither" {
	local stays='(a restart does not restore that)' moves='(a restart restores that, through network front)'
	heddle_attach app front --network back -p 8080:80
	cuts_off front '' --internal
	cuts_off front '' -o ip-masq=false
	cuts_off back '' --allow-egress internet
	cuts_off back '' --allow-egress none -o allow-mode=audit
	cuts_off back "it loses its outbound connectivity $stays" --allow-egress none
	cuts_off back "only this host can reach its published port 8080->80/tcp (to undo that, set --allow-ingress to a list of clients, or to all)" \
		--allow-ingress none
	cuts_off back "it loses its outbound connectivity, unless the LAN routes its subnet to this host $stays" -o ip-masq=false
	cuts_off back "it loses its outbound connectivity $moves, and its published port 8080->80/tcp $moves" --internal
	reaches app 203.0.113.2

	heddle_ok network update --internal back
	[[ $out == *$'\ncut off app eth1 of back: it loses its outbound connectivity'* ]]
	cannot_reach app 203.0.113.2
	cuts_off back '' --allow-egress none
	heddle_ok detach app
	heddle_attach app front --network back -p 8080:80
	reaches app 203.0.113.2
	cuts_off front "it loses its outbound connectivity $stays, and its published port 8080->80/tcp $stays" --internal
}

@test "doctor fails for a network that has become internal only if the container has lost something by that" {
	heddle_ok network update --allow-egress none back
	heddle_attach app front --network back -p 127.0.0.1:8080:80
	background app socat TCP4-LISTEN:80,fork,reuseaddr SYSTEM:'echo hello'
	wait_for_server tcp 80 in_ns app
	cuts_off back '' --internal
	heddle_ok network update --internal back
	[[ $(read_from host TCP4:127.0.0.1:8080) == hello ]]
	heddle_ok doctor

	heddle_ok detach app
	heddle_ok network update --internal=false back
	heddle_attach app front --network back -p 127.0.0.1:8080:80 -p 203.0.113.1:8081:80
	heddle_ok network update --internal back
	run_heddle doctor --json
	((status == 1))
	jq_true 'length == 1 and (.[0].finding | contains("published port 203.0.113.1:8081->80/tcp:"))' <<<"$out"
	heddle_ok network update --allow-ingress none back
	heddle_ok doctor
}

@test "an update tells the families apart, and sees through a container's tunnel" {
	heddle_ok network create --ipv4=false --ipv6 --subnet fd00:63::/64 six
	heddle_attach app front --network six
	cuts_off six 'it loses its IPv6 outbound connectivity (a restart does not restore that)' --internal
	heddle_ok network disconnect six app
	in_ns app ip tuntap add tun0 mode tun
	in_ns app ip link set tun0 up
	in_ns app ip route add 128.0.0.0/1 dev tun0
	cuts_off front 'it loses its outbound connectivity (a restart does not restore that)' --internal
}

@test "disconnect and detach name the ports that they close" {
	heddle_attach app front --network back -p 8080:80 -p 5353:53/udp
	heddle_ok network disconnect front app
	[[ -z $errout ]]
	has_published_port
	heddle_attach app front -p 9090:90
	heddle_ok network disconnect back app
	[[ $errout == *'closed ports 8080->80/tcp, 5353->53/udp of container app, which only network back published' ]]
	not has_published_port
	heddle_attach app back
	heddle_ok detach --network front app
	[[ $errout == *'closed port 9090->90/tcp of container app'* ]]
}

@test "doctor does not probe a bridge network through a macvlan that has the default route" {
	heddle_ok network create -d macvlan -o parent=wan0 --subnet 203.0.113.0/24 --gateway 203.0.113.2 --ip-range 203.0.113.128/25 lan
	heddle_attach app back --network lan
	in_ns outside nft 'table ip count { counter seen {}; chain in { type filter hook prerouting priority 0;
		ip daddr 198.51.100.0/24 counter name seen; }; }'
	heddle_ok doctor
	[[ $(in_ns outside nft list counter ip count seen) == *'packets 0 '* ]]
}

@test "doctor and why name the network through which a container can bypass an egress list" {
	heddle_ok network update --allow-egress 192.0.2.1 back
	heddle_attach app front --network back
	heddle_ok doctor --json
	assert_json 'map(.finding) == ["container app can bypass the egress list of network back through network front, which enforces none"]'
	run_heddle why app 203.0.113.2:80
	[[ $out == *'app can bypass the list through network front'* ]]
	heddle_ok network update --allow-egress 203.0.113.2:80 front
	run_heddle why app 203.0.113.2:80
	[[ $out == *'the list of network front would allow it, but app routes it through back'* ]]
	run_heddle why app 203.0.113.2:81
	[[ $status == 1 && $out != *'would allow'* ]]
	heddle_ok network update --internal front
	heddle_ok doctor --json
	assert_json 'length == 0'
}
