#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs and scripts for the host's shell; bats sets some variables
#
# allow-lists - the options allow-egress, allow-ingress and allow-mode, and the firewall's own key egress, with namespaces as containers
#
# covers: lib/firewall/lists/* lib/{base/allow-list,network/allow-options,kernel/tc-mark-filter}.* plugins/common/bridge-lists.*
# covers: host/*/{allow-*,forbidden-connections.*} cli/doctor/allow-lists.c lib/cni/firewall-conf.* tests/lib/py/allow_table.py

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/allow

setup() { hosts_setup; }
teardown() { hosts_teardown; }

WEB_FILE=/etc/cni/net.d/zz-heddle-web.conflist

update() { heddle a network update "$@" web >/dev/null; }
attach_c1() { container_attach a c1 --network web --ip 10.60.0.2 --ip6 fd60::2 -p 8080:443 -p 8080:443/udp -p 8081:80; }
edit_web() { on_host a cat "$WEB_FILE" | jq "$1" >"$BATS_TEST_TMPDIR/edited" && on_host a cp "$BATS_TEST_TMPDIR/edited" "$WEB_FILE"; }

# start_in NAMESPACE COMMAND…: until the test ends; $! is the command
start_in() {
	host_background a ip netns exec "$@"
	disown
}
echo_server() {
	start_in "$1" socat "TCP6-LISTEN:$2,fork,reuseaddr" PIPE 2>/dev/null
	wait_for_server tcp "$2" in_container a "$1"
}
answers() { [[ $(in_container a "$1" socat -t 20 - "TCP:$2,connect-timeout=20" <<<hello 2>/dev/null) == hello ]]; }
is_refused() { [[ $(in_container a "$1" socat /dev/null "TCP:$2,connect-timeout=20" 2>&1) == *"Connection refused"* ]]; }

# is_rejected TEXT ARGUMENT…: heddle fails with TEXT
is_rejected() {
	run heddle a "${@:2}"
	[[ $status -ne 0 && $output == *"$1"* ]] || fail "${*:2}: $output"
}

# count_at NAMESPACE: counts the datagrams for port 7777; datagrams_counted NAMESPACE prints their number
count_at() {
	on_host a ${1:+ip netns exec "$1"} nft 'table inet count { counter seen {}; chain c { type filter hook input priority 100; udp dport 7777 counter name seen; }; }'
}
datagrams_counted() { on_host a ${1:+ip netns exec "$1"} nft -j list counter inet count seen | jq '.nftables[1].counter.packets'; }
has_counted() { (($(datagrams_counted "$1") > 0)); }

@test "egress: what arrives agrees with the model, for each destination, family and list" {
	allow_world
	attach_c1
	allow_table egress --container c1 -- all none internet lan host dev=vpn0 dns internet,lan,host \
		internet:443,lan/udp,host:9090-9091 internet/icmp,lan:1-100,host:80 \
		internet,lan,except=203.0.113.2,except=2001:db8:f::2/128:443,except=192.168.0.0/16/udp \
		'203.0.113.0/24:443,[2001:db8:f::1]:443/udp,192.0.2.0/24,2001:db8::/64:9091,169.254.7.7:80' \
		host,0.0.0.0/0:80,::/0/icmp,except=192.0.2.10:9090,dev=vpn0:443 all
	has_no_trace_of_lists
}

@test "ingress: what arrives agrees with the model; unpublished ports stay shut, and the relay passes no client" {
	allow_world
	attach_c1
	allow_table ingress --container c1 --address 10.60.0.2 --address fd60::2 -- all none any 192.0.2.0/24,2001:db8::/64 any:8081 \
		'203.0.113.0/24:8080,[2001:db8:f::1]:8080/udp' any:443,any:80 any,except=203.0.113.2,except=2001:db8:f::/48:8080-8081 all

	echo_server other 91
	answers far '[2001:db8::10]:9091'
	heddle a network update --allow-ingress 2001:db8:f::1 other
	run ! answers far '[2001:db8::10]:9091'
	heddle a network update -o allow-mode=audit other
	answers far '[2001:db8::10]:9091'
}

@test "a container that changes its address, MAC and routes stays within the list, and nothing is reflected to a forged source" {
	allow_world --allow-egress internet:443
	attach_c1
	in_container a c1 ip -batch - <<-END
		link set eth0 address 02:00:00:00:00:77
		address add 10.60.0.77/24 dev eth0
		address add fd60::77/64 dev eth0 nodad
		address add 203.0.113.9/32 dev eth0
		address add 2001:db8:f::9/128 dev eth0 nodad
		route add 192.168.0.0/16 via 10.60.0.1 src 10.60.0.77
	END
	on_host a ip neighbour flush dev "$WEB_BRIDGE"
	pin_gateway in_container a c1
	allow_table egress --container c1 --source 10.60.0.77 --source fd60::77 -- internet:443 none lan,host:80
	allow_table egress --container c1 --source 203.0.113.9 --source 2001:db8:f::9 --closed -- none internet,lan,host

	# A bridge hands frames for this MAC address to the IP stack of the port.
	update --allow-egress none
	count_at ''
	for gateway in 10.60.0.1 fd60::1; do in_container a c1 ip neighbour replace $gateway lladdr 01:80:c2:00:00:0e dev eth0; done
	send_to_host() { for to in 192.0.2.10 '[2001:db8::10]'; do in_container a c1 socat -u - "UDP:$to:7777" <<<x; done; }
	send_to_host
	[[ $(datagrams_counted '') == 0 ]]
	port=$(on_host a ip -j link show master "$WEB_BRIDGE" | jq -r '.[] | select(.ifalias | contains("c1")).ifname')
	on_host a sysctl -qw "net.ipv4.conf.$port.rp_filter=0"
	send_to_host
	wait_for has_counted ''
	heddle a repair
	[[ $(on_host a sysctl -n "net.ipv4.conf.$port.rp_filter") == 1 ]]
}

@test "a hook exists only while some network's list needs it" {
	hooks_are() { [[ $(on_host a nft -j list chains inet | jq -r '.nftables[].chain | select(.hook).name | select(startswith("allow_"))[6:] | select(test("_recheck_|_relayed_") | not)' | sort | xargs) == "$1" ]]; }
	rechecks_are() { [[ $(on_host a nft list chains inet | grep -oP '_recheck_\K\w+' | sort | xargs) == "$1" ]]; }
	allow_world --allow-ingress none
	hooks_are 'forward input postrouting'
	update --allow-egress internet
	heddle a network update --allow-egress none other
	hooks_are 'forward input postrouting prerouting'
	rechecks_are 'host host out out'
	update -o allow-mode=audit
	hooks_are 'forward input prerouting'
	rechecks_are 'host out'
	heddle a network update --allow-egress all other
	hooks_are 'forward input'

	update --allow-egress all --allow-ingress all --opt-rm allow-mode
	edit_web '.plugins[0].firewall.egress = [{cidr: "203.0.113.1/32"}]'
	heddle a repair
	heddle a network update --allow-egress none other
	hooks_are 'before_forward forward input prerouting'
	on_host a nft delete chain inet heddle allow_before_forward
	heddle a repair
	hooks_are 'before_forward forward input prerouting'
	edit_web 'del(.plugins[0].firewall.egress)'
	heddle a repair
	hooks_are 'forward input prerouting'
}

@test "it fails closed after a flush; doctor and why name the filter" {
	allow_world --allow-egress internet:443
	attach_c1
	pin_gateway in_container a c1
	# A saved ruleset can be loaded again.  It has no CIDR, whose sets nft 1.0.6 may not load (docs/internals/kernel.md).
	update --allow-egress 'internet:443,host:9090-9091,a.example:1,except=192.0.2.1/icmp,dev=vpn0' --allow-ingress any:8080,::/0:1
	on_host a sh -ec 'nft list ruleset >/run/saved; nft flush ruleset; nft -f /run/saved'
	allow_table egress --container c1 --unchanged -- 'internet:443,host:9090-9091,dev=vpn0'
	update --allow-egress internet:443 --allow-ingress all

	# After an upgrade the chain has an earlier layout, and still works.
	on_host a sh -ec 'nft list chain bridge heddle allow_input | grep -v "^\s*comment" >/run/saved
		nft "flush chain bridge heddle allow_input; delete chain bridge heddle allow_input"; nft -f /run/saved'
	[[ $(heddle a doctor) != *'tc filter on its bridge'* ]]
	on_host a nft flush chain bridge heddle allow_input
	[[ $(heddle a doctor) == *'tc filter on its bridge'* ]]

	on_host a nft flush ruleset
	allow_table egress --container c1 --unchanged --closed -- internet:443
	run heddle a why c1 203.0.113.1:443
	[[ $output == *"tc filter on its bridge $WEB_BRIDGE"* ]]
	apply_fix a "tc filter on its bridge $WEB_BRIDGE"
	allow_table egress --container c1 --unchanged -- internet:443
}

@test "removing the package removes the filter, and leaves the list to running containers" {
	allow_world --allow-egress internet:443
	attach_c1
	has_filter
	with_heddle sh -ec 'prerm=$1; set -- nothing; . "$prerm"; remove_unused' sh "$TOP_DIR/debian/heddle.prerm"
	run ! has_filter
	allow_table egress --container c1 --unchanged -- internet:443
}

@test "an overlay has the same table, also after a flush, and its lists go with it" {
	host_start a
	allow_outside
	cluster_found a
	is_rejected "keep DNS on" network create -d overlay --disable-dns --allow-egress none quiet
	heddle a network create -d overlay "${WEB_SUBNETS[@]}" --allow-egress internet:443 web
	WEB_BRIDGE=$(heddle a network inspect -f '{{.Interface}}' web)
	allow_neighbours
	container_attach a c1 --network web
	allow_table egress --container c1 --unchanged -- internet:443
	allow_table egress --container c1 -- none lan,host
	pin_gateway in_container a c1
	on_host a nft flush ruleset
	allow_table egress --container c1 --unchanged --closed -- lan,host
	heddle a repair
	allow_table egress --container c1 --unchanged -- lan,host
	heddle a detach c1
	heddle a detach neighbour
	heddle a network rm web
	wait_for has_no_trace_of_lists
}

@test "the firewall's own key egress holds from the first packet, for any source, and after a flush" {
	host_start a
	allow_outside
	heddle a network create "${WEB_SUBNETS[@]}" web
	edit_web '.plugins[0].firewall.egress = [{cidr: "203.0.113.2/32"}]'
	count_at far
	container_new a c1
	start_in c1 python3 -c '
import socket, time
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
open("/run/sends", "w")
for _ in range(500000):
    try: s.sendto(b"x", ("192.0.2.1", 7777))
    except OSError: pass
    time.sleep(0.0002)'
	local sender=$!
	wait_for on_host a test -e /run/sends
	for _ in 1 2 3 4 5; do
		heddle a attach --network web c1
		heddle a detach c1
	done
	heddle a attach --network web c1
	[[ $(datagrams_counted far) == 0 ]]
	# Packets can pass while the flush itself is running.
	kill_and_wait "$sender"
	pin_gateway in_container a c1
	in_container a c1 sh -ec 'ip address add 10.99.9.9/32 dev eth0; ip address add fd99::9/128 dev eth0 nodad'
	send() { in_container a c1 socat -u - "UDP:$1:7777${2:+,bind=$2}" <<<x; }
	send 192.0.2.1 10.99.9.9
	send '[2001:db8::1]' '[fd99::9]'
	# Such a list leaves the host open.
	in_container a c1 ping -c 1 -W 20 192.0.2.10
	run heddle a why c1 203.0.113.1:443
	[[ $output == *"egress list of network web has no rule for 203.0.113.1"* && $output != *"heddle repair"* ]]
	heddle a doctor --json | jq_true 'all(.check != "ways" and .check != "bridge-netfilter")'

	on_host a nft flush ruleset
	send 203.0.113.2
	heddle a repair
	[[ $(datagrams_counted far) == 0 ]]
	send 203.0.113.2
	wait_for has_counted far
}

@test "a bridge that is shared, or not heddle's, gets no bridge-wide rule; the options refuse it" {
	allow_world
	edit_web '.plugins[0].firewall.egress = []'
	attach_c1
	has_filter
	# Another conflist on the same bridge, without a list.
	on_host a cat "$WEB_FILE" | jq '.name = "twin" | del(.heddle, .plugins[0].firewall.egress, .plugins[0].names)' |
		on_host a tee /etc/cni/net.d/twin.conflist >/dev/null
	container_attach a c2 --network twin --ip 10.60.0.50 --ip6 fd60::50
	has_no_trace_of_lists
	echo_server far 7000
	answers c2 203.0.113.1:7000
	heddle a detach c2

	update --allow-egress none
	is_rejected "the allow-list of network web covers all of it" attach --network twin --ip 10.60.0.50 --ip6 fd60::50 c2
	heddle a detach c1
	heddle a detach neighbour
	has_filter
	heddle a network rm web
	has_no_trace_of_lists

	on_host a ip link add br0 type bridge
	is_rejected "heddle did not create its bridge" network create -o com.docker.network.bridge.name=br0 --allow-egress none web
	heddle a network create -o com.docker.network.bridge.name=br0 web
	is_rejected "heddle did not create its bridge" network update --allow-ingress none web
	edit_web '.plugins[0].firewall.egress = []'
	heddle a attach --network web c1
	on_host a nft list map inet heddle egress4 | grep -q br0
	has_no_trace_of_lists

	heddle a network create -o com.docker.network.bridge.name=br1 --allow-egress none named
	heddle a attach --network named c2
	has_filter br1
	heddle a detach c2
	heddle a network update --allow-egress all named
	has_no_trace_of_lists
}

@test "lists are validated, stored canonically and edited by entry; they pass neither isolation nor internal" {
	allow_world --allow-egress 'LAN.example.:443, 10.0.0.1/32' --allow-egress lan
	list() { heddle a network inspect -f '{{index .Options "allow-egress"}}' web; }
	[[ $(list) == lan.example:443,10.0.0.1,lan ]]
	update --allow-egress-rm 10.0.0.1/32,lan.example:443/tcp --allow-egress-add host
	[[ $(list) == lan,host ]]
	is_rejected "has no entry internet" network update --allow-egress-rm internet web
	is_rejected "has no allow-ingress list" network update --allow-ingress-add any web
	is_rejected 'invalid entry "interent"' network update --allow-egress interent web
	is_rejected "more than 256 entries" network update --allow-egress "$(seq -s, -f lan:%g 10000)" web
	is_rejected "dev= needs masquerading" network update --allow-egress dev=vpn0 -o ip-masq=false web
	is_rejected "does not pass this host's firewall" network create -d macvlan -o parent=up0 --allow-egress none lan
	is_rejected "keep DNS on" network create --disable-dns --allow-egress none quiet
	is_rejected "omit the option vlan" network create -o vlan=5 --allow-ingress none tagged
	[[ $(list) == lan,host ]]

	attach_c1
	echo_server other 90
	run heddle a why c1 10.61.0.2:90
	[[ $output == *"which heddle isolates from each other"* ]]
	echo_server far 7000
	answers c1 192.168.50.1:7000
	update --internal
	run heddle a why c1 192.168.50.1:7000
	[[ $status -ne 0 && $output == *internal* ]]

	# CIDRs that overlap too much for the interval set become rules.
	update --internal=false --allow-egress "$(for i in {1..40}; do echo -n "203.0.113.$((2 * i + 10)):$((2 * i + 1000)),0.0.0.0/0:$((2 * i + 1000))-$((2 * i + 1001))/udp,0.0.0.0/0:$((2 * i + 2000)),"; done)203.0.113.0/24"
	allow_table egress --container c1 --unchanged -- 203.0.113.0/24
}

# hold NAME NAMESPACE ADDRESS:PORT: an open connection to an echo server; `carries NAME` sends a line through it
hold() {
	mkfifo "$BATS_TEST_TMPDIR/$1.in"
	start_in "$2" sh -c 'exec socat - "$0" <>"$1"' "TCP:$3" "$BATS_TEST_TMPDIR/$1.in" >"$BATS_TEST_TMPDIR/$1.out" 2>/dev/null
	echo $! >"$BATS_TEST_TMPDIR/$1.pid"
	carries "$1"
}
say() {
	LINES_SENT=$((LINES_SENT + 1))
	timeout 20 tee "$BATS_TEST_TMPDIR/$1.in" <<<"line $LINES_SENT" >/dev/null
}
carries() {
	say "$1"
	wait_for grep -qs "^line $LINES_SENT$" "$BATS_TEST_TMPDIR/$1.out"
}
is_cut() {
	say "$1"
	wait_for is_dead "$(<"$BATS_TEST_TMPDIR/$1.pid")"
	! grep -q "^line $LINES_SENT$" "$BATS_TEST_TMPDIR/$1.out"
}
was_refused() { heddle a network inspect web | jq_true --arg entry "$1" 'any(.[0].AllowLists.Refused[]; .Entry == $entry)'; }
has_refused_port() { heddle a network inspect web | jq_true --argjson port "$1" 'any(.[0].AllowLists.Refused[]; .Port == $port)'; }
tracked() { on_host a conntrack -L -o id -d "$1" 2>/dev/null | grep -o ' id=[0-9]*'; }

@test "narrowing a list cuts exactly the connections that it now forbids, with the fast path forced" {
	allow_world -o fastpath=force
	attach_c1
	echo_server far 7000
	echo_server other 90
	echo_server c1 80
	hold net c1 203.0.113.1:7000
	hold net6 c1 '[2001:db8:f::1]:7000'
	hold lan c1 192.168.50.1:7000
	hold lan6 c1 '[2001:db8::1]:7000'
	hold port c1 192.0.2.10:9090
	hold listed far 192.0.2.10:8081,bind=192.0.2.1
	hold unlisted far 192.0.2.10:8081,bind=203.0.113.2
	entry=$(tracked 203.0.113.1)

	update --allow-egress none -o allow-mode=audit
	carries lan
	update --allow-egress internet,host --allow-ingress 192.0.2.1:8081 --opt-rm allow-mode
	[[ $(tracked 203.0.113.1) == "$entry" ]]
	for name in lan lan6 unlisted; do is_cut $name; done
	for name in net net6 port listed; do carries $name; done
	update --allow-egress-rm host --allow-egress-add except=2001:db8:f::1
	is_cut net6
	# With br_netfilter, the reset of a translated connection does not reach the container.
	say port
	wait_for was_refused host:9090
	run ! grep -q "^line $LINES_SENT$" "$BATS_TEST_TMPDIR/port.out"
	for name in net listed; do carries $name; done
	[[ $(tracked 203.0.113.1) == "$entry" ]]
}

@test "a new except= cuts a connection to a published port if it covers the container behind that port" {
	allow_world --allow-egress host
	attach_c1
	for port in 90 91; do
		echo_server other $port
		hold "port$port" c1 "192.0.2.10:90$port"
	done
	update --allow-egress-add except=10.61.0.0/24:90
	say port90
	carries port91
	wait_for has_refused_port 9090
	[[ $(wc -l <"$BATS_TEST_TMPDIR/port90.out") == 1 ]]
}

# follow_why ARGUMENT…: run the command that why suggests
follow_why() { with_heddle sh -c "$(heddle a why --json "$@" | jq -r .fix)"; }

@test "audit mode blocks nothing; inspect shows refusals and the list that allows them; why's command allows one" {
	allow_world --allow-egress 203.0.113.2 --allow-ingress none -o allow-mode=audit
	attach_c1
	echo_server far 7000
	echo_server other 90
	echo_server c1 80
	use_network() {
		answers c1 203.0.113.1:7000
		answers c1 203.0.113.2:7000
		answers c1 '[fd00:50::1]:7000'
		answers c1 192.0.2.10:9090
		in_container a c1 ping -c 1 -W 20 192.0.2.1
		answers far 192.0.2.10:8081
	}
	lists() { heddle a network inspect web | jq -c ".[0].AllowLists | $1"; }
	use_network
	run ! has_filter
	heddle a doctor
	[[ $(lists '.Refused[] | select(.Port == 9090) == {Container: "c1", Direction: "egress", Name: "", Address: "192.0.2.10", Port: 9090,
		Protocol: "tcp", Entry: "host:9090"}') == true ]]
	egress='203.0.113.2,192.0.2.1/icmp,host:9090,203.0.113.1:7000,[fd00:50::1]:7000'
	[[ $(lists '[.Mode, .SuggestedEgress, .SuggestedIngress]') == "[\"audit\",\"$egress\",\"192.0.2.1:8081\"]" ]]
	update --allow-egress "$egress" --allow-ingress 192.0.2.1:8081
	apply_fix a "they are in audit mode"
	use_network
	[[ $(lists '[.Mode, .Refused]') == '["enforce",[]]' ]]
	heddle a doctor

	is_refused c1 192.168.50.1:7000
	[[ $(lists '[.Refused[].Entry]') == '["192.168.50.1:7000"]' ]]
	follow_why c1 192.168.50.1:7000
	answers c1 192.168.50.1:7000
	update --allow-egress-add except=192.168.0.0/16
	is_refused c1 192.168.50.1:7000
	follow_why c1 192.168.50.1:7000
	answers c1 192.168.50.1:7000
	# An exception also matches the container's address and port behind a published port.
	update --allow-egress-add except=10.61.0.0/24:9090,except=10.0.0.0/8:90
	is_refused c1 192.0.2.10:9090
	[[ $(lists '[.Refused[] | [.Port, .Entry, .Exception]] | unique') == '[[9090,"","except=10.0.0.0/8:90"]]' ]]
	follow_why c1 192.0.2.10:9090
	answers c1 192.0.2.10:9090
	[[ $(lists .Refused) == '[]' ]]
	is_refused far 192.0.2.10:8081,bind=203.0.113.2
	follow_why 203.0.113.2 192.0.2.10:8081
	answers far 192.0.2.10:8081,bind=203.0.113.2

	on_host a sh -c 'mkdir /etc/netns/c1; echo nameserver 169.254.53.53 >/etc/netns/c1/resolv.conf'
	follow_why c1 pypi.example:443
	[[ $(lists .Egress) == *,pypi.example:443\" ]]
}
