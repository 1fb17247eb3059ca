#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs and scripts for the host's shell; bats sets some variables
#
# allow-tunnel - egress lists with dev=: DNS, doctor and why, while the tunnel is up, down and gone
#
# The name server at 198.51.100.1 and 2001:db8:e::1 is behind vpn0, but the default route reaches it too.  203.0.113.1 is beside the tunnel.
#
# covers: host/why/tunnel-only.* host/networks/tunnel-dns.* cli/doctor/allow-lists.c libexec/names/{upstream,forwarder}.* lib/names/dns-policy.*
# covers: lib/cni/config-keys.* tests/stored/{zone-2.txt,tunnel-*}

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/allow

setup() { hosts_setup; }
teardown() { hosts_teardown; }

WEB_FILE=/etc/cni/net.d/zz-heddle-web.conflist

update() { heddle a network update "$@" web >/dev/null; }
start_name_servers() {
	host_background a ip netns exec far "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/asked" 198.51.100.1=1 2001:db8:e::1=2 203.0.113.1=3 >/dev/null
	disown
	wait_for grep -qs ready "$BATS_TEST_TMPDIR/asked"
}
# tunnel_world OPTION…: the network web, and its container c1
tunnel_world() {
	host_start a
	allow_outside
	start_name_servers
	on_host a sh -c 'echo nameserver 203.0.113.1 >/run/resolv.conf && mount --bind /run/resolv.conf /etc/resolv.conf'
	heddle a network create "${WEB_SUBNETS[@]}" "$@" web >/dev/null
	container_attach a c1 --network web
	on_host a sh -c 'mkdir -p /etc/netns/c1; echo nameserver 169.254.53.53 >/etc/netns/c1/resolv.conf'
}
ask() { in_container a c1 "$PY_DIR/dns.py" lookup "$1" A "${@:2}"; }
# answered_by NUMBER
answered_by() { [[ $(ask a.example) == "NOERROR 192.0.2.$1" && $(ask a.example tcp) == "NOERROR 192.0.2.$1" ]]; }
no_query_leaves() {
	[[ $(ask secret.example) == SERVFAIL && $(ask secret.example tcp) == SERVFAIL ]] && ! grep secret "$BATS_TEST_TMPDIR/asked"
}
# why_says TARGET TEXT: and suggests no entry
why_says() {
	run heddle a why c1 "$1"
	[[ $output == *"$2"* && $output != *allow-egress-add* ]] || fail "$output"
}
doctor_says() { [[ $(heddle a doctor 2>&1) == *"$1"* ]]; }

@test "queries leave by the tunnel or fail; why and doctor name the tunnel, and suggest no way around it" {
	tunnel_world --allow-egress dev=vpn0,dns --dns-servers 198.51.100.1,2001:db8:e::1
	answered_by 1
	run ! doctor_says vpn0
	why_says 203.0.113.2:443 'allows what leaves by vpn0, but this host routes 203.0.113.2 by up0'
	daemon_start a server socat TCP-LISTEN:443,fork,reuseaddr PIPE
	wait_for_server tcp 443 on_host a
	why_says 192.0.2.10:443 '192.0.2.10 is this host'
	update --dns-servers 2001:db8:e::1 --allow-egress dev=gone0,dev=up0:1,dev=vpn0,dns
	answered_by 2
	update --dns-servers 198.51.100.1,2001:db8:e::1 --allow-egress dev=up0:1,dev=vpn0,dns
	on_host a nft 'table inet t { chain c { type filter hook output priority 0; oifname up0 th dport 53 drop; }; }'
	answered_by 1
	on_host a nft delete table inet t

	update --allow-egress dev=vpn0:80
	run heddle a why c1 198.51.100.1:443
	[[ $output == *'--allow-egress-add dev=vpn0:443 web'* ]]
	run heddle a why c1 a.example:80
	[[ $output == *'--allow-egress-add dns web'* ]]
	update --allow-egress-add dns,dev=vpn0

	on_host a ip link set vpn0 down
	no_query_leaves
	why_says 198.51.100.1:443 'the tunnel is down: the egress list of network web allows what leaves by vpn0, and that interface is down'
	on_host a ip link delete vpn0
	why_says 198.51.100.1:443 'vpn0, and that interface does not exist'
	why_says secret.example:443 'the tunnel is down'
	no_query_leaves
	doctor_says 'allows what leaves by vpn0, but that interface does not exist'

	# The same server is within reach for a list that blocks nothing.
	update -o allow-mode=audit
	answered_by 1
}

@test "queries are bound only with DNS servers and a list of devices; doctor reports the other cases" {
	tunnel_world --allow-egress dev=vpn0
	update --dns-servers 198.51.100.1 --allow-egress-add dns
	run -0 heddle a network update --dns-servers 203.0.113.1 web
	[[ $output == *'routes its DNS server 203.0.113.1 by up0'* ]]
	doctor_says 'leave only by vpn0, but this host routes its DNS server 203.0.113.1 by up0'
	run -0 heddle a network create --allow-egress dev=vpn0,dns --dns-servers 203.0.113.1 other
	[[ $output == *'routes its DNS server 203.0.113.1 by up0'* ]]
	heddle a network rm other

	update --dns-servers 198.51.100.1
	answered_by 1
	run ! doctor_says vpn0
	on_host a ip link delete vpn0
	no_query_leaves

	update --allow-egress-add host:5432
	answered_by 1
	doctor_says 'can leave beside vpn0: its egress list has other entries'
	update --allow-egress-rm host:5432
	no_query_leaves
}

@test "a list of devices without DNS servers is refused, and a stored one forwards no query until it gets them" {
	tunnel_world
	answered_by 3
	run ! heddle a network create --allow-egress dev=vpn0,dns other
	[[ $output == *'add --dns-servers'* ]]
	run ! update --allow-egress dev=vpn0,dns
	answered_by 3
	update --allow-egress dev=vpn0,dns --dns-servers 198.51.100.1
	run ! update --opt-rm dns-servers

	on_host a cat "$WEB_FILE" | jq 'del(.heddle.options."dns-servers", .plugins[0].dnsServers)' >"$BATS_TEST_TMPDIR/old"
	on_host a cp "$BATS_TEST_TMPDIR/old" "$WEB_FILE"
	heddle a repair --automatic
	container_attach a c2 --network web
	[[ $(ask secret.example) == NXDOMAIN && $(in_container a c2 "$PY_DIR/dns.py" lookup secret.example A) == NXDOMAIN ]]
	run ! grep secret "$BATS_TEST_TMPDIR/asked"
	why_says secret.example:443 'network update --dns-servers'
	doctor_says 'network update --dns-servers'
	update --label a=b
	update --dns-servers 198.51.100.1
	answered_by 1
}

@test "a conflist whose keys are all in capitals binds its queries too, and keeps its spelling" {
	local shown
	tunnel_world --allow-egress dev=vpn0,dns --dns-servers 198.51.100.1 --label Name=x --label MTU=y
	heddle a detach c1
	shown=$(heddle a network inspect web | jq_sorted .)
	on_host a cat "$WEB_FILE" | jq 'def up: if type == "array" then map(up) elif type != "object" then . else
		with_entries(if .key | IN("args", "capabilities", "labels", "options") then . else .value |= up end | .key |= ascii_upcase) end; up' \
		>"$BATS_TEST_TMPDIR/upper"
	on_host a cp "$BATS_TEST_TMPDIR/upper" "$WEB_FILE"
	diff <(echo "$shown") <(heddle a network inspect web | jq_sorted .)
	heddle a attach --network web -p 8080:80 c1
	[[ $(heddle a ps --format '{{.Ports}}') == *8080* ]]
	answered_by 1
	[[ $(heddle a repair --dry-run) != *'would repair'* ]]
	on_host a ip link delete vpn0
	no_query_leaves
	update --allow-egress-add dns
	on_host a cmp "$BATS_TEST_TMPDIR/upper" "$WEB_FILE"
}

@test "with its device gone, dev= allows nothing in the table" {
	allow_world --allow-egress dev=vpn0,dns --dns-servers 198.51.100.1
	container_attach a c1 --network web
	allow_table egress --container c1 --unchanged -- dev=vpn0,dns
	on_host a ip link delete vpn0
	allow_table egress --container c1 --unchanged -- dev=vpn0,dns
	allow_table egress --container c1 -- dev=vpn0:443,lan dev=vpn0,internet:80
}

@test "a cluster network binds its queries from its creation, and from a change of its list" {
	cluster_start a
	allow_outside
	start_name_servers
	heddle a network create --scope swarm --subnet 10.60.0.0/24 --allow-egress dev=vpn0,dns --dns-servers 198.51.100.1 web
	container_attach a c1 --network web
	answered_by 1
	on_host a ip link delete vpn0
	no_query_leaves
	update --allow-egress-add lan
	wait_for answered_by 1
	update --allow-egress-rm lan
	wait_for not answered_by 1
	no_query_leaves
}

@test "the stored samples of a network and a zone with bound queries still open" {
	local zone
	host_start a
	allow_outside
	start_name_servers
	on_host a install -D -m 644 "$TOP_DIR/tests/stored/tunnel-1.conflist" "$WEB_FILE"
	container_attach a c1 --network web --ip 10.60.0.2
	answered_by 1
	heddle a repair
	# An update drops the obsolete keys, which is no edit.
	run -0 heddle a network update --label a=b web
	[[ $output == 'changed label a: unset -> b (live)' && $(on_host a cat "$WEB_FILE") != *@(bindDNS|dnsBound)* ]]
	answered_by 1
	on_host a ip link delete vpn0
	no_query_leaves

	# The key and the interfaces are those of this attachment.  The sample's first server is beside the tunnel.
	zone=$(on_host a sh -c 'echo /run/heddle/names/*/web')
	awk -v own="$(on_host a tail -n 1 "$zone" | cut -d ' ' -f 1-3)" 'NR == 2 { sub(/^[^ ]+ [^ ]+ [^ ]+/, own) } 1' \
		"$TOP_DIR/tests/stored/zone-2.txt" | on_host a sh -c 'cat >/run/heddle/zone && mv /run/heddle/zone "$1"' sh "$zone"
	no_query_leaves
	on_host a sed -i 's/via=vpn0/via=up0/' "$zone"
	wait_for answered_by 3
}

@test "internal in a separate firewall entry stops the forwarding of queries, before or after dnsname" {
	local order
	tunnel_world
	heddle a detach c1
	# write_chain PLUGINS INTERNAL
	write_chain() {
		jq -n --argjson internal "$2" '{type: "firewall", $internal} as $firewall | {type: "dnsname"} as $dnsname | {cniVersion: "1.0.0",
			name: "apart", plugins: [{type: "bridge", bridge: "apart0", isDefaultGateway: true,
			ipam: {type: "host-local", subnet: "10.72.0.0/24"}}, '"$1"']}' | on_host a tee /etc/cni/net.d/apart.conflist >/dev/null
	}
	for order in '$firewall, $dnsname' '$dnsname, $firewall'; do
		write_chain "$order" false
		heddle a attach --network apart c1
		wait_for 10 answered_by 3
		write_chain "$order" true
		heddle a repair
		[[ $(ask secret.example) == NXDOMAIN ]]
		heddle a detach c1
		on_host a nft flush ruleset
		heddle a attach --network apart c1
		[[ $(ask secret.example) == NXDOMAIN && $(heddle a repair) == 'nothing to repair'* ]]
		on_host a nft flush ruleset
		heddle a repair
		[[ $(ask secret.example) == NXDOMAIN ]]
		write_chain "$order" false
		heddle a repair
		[[ $order == '$firewall'* ]] || heddle a repair
		answered_by 3
		heddle a detach c1
	done
	run ! grep secret "$BATS_TEST_TMPDIR/asked"
}
