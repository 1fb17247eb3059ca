#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # Markdown's fences; bats sets output
#
# vpn-recipe - "One network through a VPN" of docs/allow-lists.md, with wg-quick, Docker and Compose
#
# Host b is a's router and its VPN server.  It also has the addresses of a site and of a visitor on the internet.
#
# covers: docs/allow-lists.md host/networks/tunnel-dns.* host/why/dns-query.* lib/firewall/ports/reply-routing.*

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/engine
load compose

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

SITE=203.0.113.1 SITE6=2001:db8:f::1 VISITOR=203.0.113.9 VISITOR6=2001:db8:f::9 VPN_DNS=10.2.0.1
NETWORKD=/lib/systemd/systemd-networkd

print_section() { sed -n '/^### One network through a VPN/,/^## /p' "$TOP_DIR/docs/allow-lists.md"; }
print_config_lines() { print_section | sed -n '/^```ini/,/^```$/{/```/!p}'; }

# type_on HOST COMMANDS: their output goes to a file, because wireguard-go would keep a pipe open
type_on() {
	on_host "$1" env PATH="${HEDDLE%/*}:$PATH" CNI_PATH="$PLUGINS" sh -ec "$2" >"$BATS_TEST_TMPDIR/typed" 2>&1 3>&- 4>&- ||
		fail "$(<"$BATS_TEST_TMPDIR/typed")"
}

write_config() { on_host "$1" install -D -m 600 /dev/stdin /etc/wireguard/wg0.conf; }

configure_tunnel() {
	local client_key server_key
	client_key=$(wg genkey) server_key=$(wg genkey)
	write_config b <<-END
		[Interface]
		PrivateKey = $server_key
		Address = $VPN_DNS/24, fd00:2::1/64
		ListenPort = 51820
		[Peer]
		PublicKey = $(wg pubkey <<<"$client_key")
		AllowedIPs = 10.2.0.2/32, fd00:2::2/128
	END
	write_config a <<-END
		[Interface]
		PrivateKey = $client_key
		Address = 10.2.0.2/32, fd00:2::2/128
		$(print_config_lines)
		[Peer]
		PublicKey = $(wg pubkey <<<"$server_key")
		Endpoint = $(host_ip b):51820
		AllowedIPs = 0.0.0.0/0, ::/0
	END
}

# Host b counts what reaches the site or the DNS server outside the tunnel.  Like a real provider, it lets no reply to the visitor through.
start_internet() {
	local address
	for address in $SITE $SITE6 $VISITOR $VISITOR6; do on_host b ip address add "$address" dev lo; done
	type_on b 'wg-quick up wg0'
	name_server b $VPN_DNS 8
	listen b 80
	on_host b nft "table inet internet { counter leaks {}; chain input { type filter hook input priority 0
		iifname != wg0 ip daddr { $SITE, $VPN_DNS } counter name leaks; iifname != wg0 ip6 daddr $SITE6 counter name leaks
		iifname wg0 ip daddr $VISITOR drop; iifname wg0 ip6 daddr $VISITOR6 drop; }; }"
}
nothing_has_leaked() { on_host b nft list counter inet internet leaks | grep 'packets 0 '; }

takes_tunnel() {
	[[ $(connect app $SITE 80) == *10.2.0.2* && $(connect app $SITE6 80) == *fd00:2::2* ]] && resolves app www.example.com 192.0.2.8
}

# visit ADDRESS SOURCE: prints the addresses that the container sees
visit() { on_host b socat -u -T 5 "TCP:$1:8080,bind=$2,connect-timeout=2" -; }
port_answers() { [[ $(visit "$(host_ip a)" $VISITOR) == *$VISITOR* && $(visit "[$(host_ip6 a)]" "[$VISITOR6]") == *$VISITOR6* ]]; }

assert_nothing_leaves() {
	not connects app $SITE 80
	not connects app $SITE6 80
	[[ $(lookup app secret.example.com) == SERVFAIL ]]
	not grep secret "$BATS_TEST_TMPDIR/dns-a"
	nothing_has_leaked
}

# networkd_start: start systemd-networkd on host a, and wait until it has deleted the routing rules that it takes for foreign
networkd_start() {
	local family
	for family in -4 -6; do on_host a ip $family rule add priority 30000 fwmark 7 lookup 7; done
	on_host a install -d -o systemd-network -g systemd-network /run/systemd/netif
	printf '[Match]\nName=managed0\n' | on_host a install -D -m 644 /dev/stdin /run/systemd/network/10-managed.network
	# It waits for udev unless /sys is read-only. The kernel refuses a sysfs directly on the same one.
	daemon_start a networkd unshare --mount sh -c 'mount -t tmpfs tmpfs /sys && mount -t sysfs -o ro sysfs /sys && exec "$0"' $NETWORKD
	# Without udev, version 252 deletes rules only when an interface appears after it has read them.
	wait_for on_host a test -e /run/systemd/netif/state
	on_host a ip link add managed0 type veth peer name managed1
	for family in -4 -6; do wait_for has_no_rule $family priority 30000; done
}
networkd_stop() {
	daemon_stop a networkd
	on_host a sh -ec 'ip link delete managed0; rm -r /run/systemd/netif'
}
has_no_rule() { [[ -z $(on_host a ip "$1" rule show "${@:2}") ]]; }

@test "Compose: traffic and DNS take wg-quick's tunnel, also after networkd restarts; ports answer, and nothing leaves while it is down" {
	local address
	need_dockerd
	need_compose
	type -P wg-quick >/dev/null || skip "wireguard-tools is not installed"
	[[ -x $NETWORKD ]] || skip "no systemd-networkd"
	host_start a b
	host_mount_etc a
	host_mount_etc b
	behind_router a b
	on_host a sysctl -qw net.ipv4.conf.all.rp_filter=2
	stub_resolver a
	configure_tunnel
	start_internet
	networkd_start
	docker_host a
	daemon_start a repair "$HEDDLE" --cni-plugin-path "$PLUGINS" repair --watch

	type_on a "$(print_section | sed -n 's/^\t//p')"
	not grep 'DNS server' "$BATS_TEST_TMPDIR/typed"
	wait_for docker_has a vpn
	cat >"$BATS_TEST_TMPDIR/stack.yaml" <<-END
		services: {app: {image: bb, container_name: app, networks: [vpn], ports: ["8080:80"]}}
		networks: {vpn: {external: true}}
	END
	compose a stack up --detach
	track app
	listen app 80
	wait_for takes_tunnel
	wait_for port_answers
	run -0 heddle a doctor
	[[ $output != *wg0* && $output != *$VPN_DNS* ]]
	heddle a why app $SITE:80
	run -1 heddle a why app 8-3.example.com:80
	[[ $output == *"$VPN_DNS"*'does not know that name'* ]]

	networkd_stop
	networkd_start
	wait_for takes_tunnel
	wait_for port_answers

	# These flows are open when the tunnel ends.
	for address in $SITE $SITE6; do
		daemon_start a "ping-$address" nsenter --target "${PLACE_PIDS[app]}" --net ping -n -i 0.05 "$address"
		wait_for grep -q 'bytes from' "$BATS_TEST_TMPDIR/ping-$address-a.log"
	done
	type_on a 'wg-quick down wg0'
	has_no_rule -4 table 200
	has_no_rule -6 table 200
	doctor_matches a 'wg0, but that interface does not exist'
	assert_nothing_leaves
	wait_for port_answers
	daemon_stop a "ping-$SITE" "ping-$SITE6"

	# As at a boot, the container runs before the tunnel, without heddle's routing rules.
	on_host a sh -ec 'ip -4 rule flush protocol 104; ip -6 rule flush protocol 104; nft delete table inet heddle_answers'
	type_on a 'wg-quick up wg0'
	wait_for takes_tunnel
	wait_for port_answers
	nothing_has_leaked

	heddle a network create --subnet 10.62.0.0/24 plain
	container_attach a other --network plain
	track_namespace other a other
	[[ $(connect other $SITE 80) == *"$(host_ip a)"* ]]
	not nothing_has_leaked

	# Bound queries reach neither an IPv6 server without a route, nor a server on the LAN.
	for address in fd00:2::1 "$(host_ip b)"; do
		run -0 heddle a network update --dns-servers "$address" vpn
		[[ $output == *"routes its DNS server $address"* ]]
	done
}
