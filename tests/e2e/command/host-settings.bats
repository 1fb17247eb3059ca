#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Host settings have an owner: they keep their guard, and are restored by network rm and by the package's removal.
# Drafts change nothing at all.
#
# covers: lib/kernel/{host-settings,sysctl}.* lib/firewall/ports/route-localnet.* cli/{restore-host,doctor/forwarding-exposure}.c
# covers: host/networks/draft-conf-dir.* debian/*.{preinst,postinst,prerm,postrm} tests/stored/settings-* lib/kernel/accept-local.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	outside_add
	in_ns host sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0
	netns_add c1 c2
	DRAFTS=$BATS_TEST_TMPDIR/drafts
}
teardown() { lab_teardown; }

values() { in_ns host sysctl -n "$@" | xargs; }
has_guard() { in_ns host nft list chain inet heddle guard >/dev/null 2>&1; }
has_link() { in_ns host ip link show "$1" >/dev/null 2>&1; }

# publish_once NETWORK: attach and detach a container with a published port
publish_once() {
	heddle_ok attach --network "$1" -p 8080:80 "$(netns_name c1)"
	heddle_ok detach "$(netns_name c1)"
}

# lan_network: create the network lan on the host's own bridge br0, which has a port to outside
lan_network() {
	in_ns host sh -ec 'ip link add br0 up type bridge; ip address flush dev wan0; ip link set wan0 master br0
		ip address add 203.0.113.1/24 dev br0'
	BEFORE=$(bridge_settings)
	heddle_ok network create --subnet 203.0.113.0/24 --gateway 203.0.113.1 --ip-range 203.0.113.128/28 \
		-o com.docker.network.bridge.name=br0 lan
}
bridge_settings() { in_ns host sysctl -a -r '\.conf\.br0\.' 2>/dev/null | grep -v '\.forwarding'; }

# route_loopback NAMESPACE GATEWAY: route its packets for 127.0.0.1 to the host
route_loopback() {
	in_ns "$1" sysctl -qw net.ipv4.conf.all.route_localnet=1
	in_ns "$1" ip address flush dev lo
	in_ns "$1" ip route add 127.0.0.1 via "$2"
}

@test "route_localnet keeps its guard after a flush, though no port is published any more" {
	heddle_ok network create --subnet 10.9.0.0/24 web
	heddle_ok attach --network web "$(netns_name c2)"
	publish_once web
	route_loopback c2 10.9.0.1
	cannot_reach c2 127.0.0.1
	in_ns host nft delete table inet heddle
	reaches c2 127.0.0.1
	heddle_ok repair
	cannot_reach c2 127.0.0.1

	in_ns host nft 'delete chain inet heddle guard; delete chain inet heddle loopback'
	run_heddle doctor --json
	assert_json 'length == 1 and .[0].check == "localnet" and .[0].severity == "error"'
	PATH=$BATS_TEST_TMPDIR/bin:$PATH in_ns host sh -ec "$(jq -r '.[0].fix' <<<"$out")"
	cannot_reach c2 127.0.0.1
	heddle_ok doctor

	# Without a watcher the next container restores it, even one without a port.
	in_ns host nft flush ruleset
	heddle_ok attach --network web "$(netns_name c1)"
	cannot_reach c2 127.0.0.1
}

@test "the watcher restores the guard of a LAN bridge without containers, also without a record of the setting" {
	lan_network
	publish_once lan
	route_loopback outside 203.0.113.1
	# As if /run had been full.
	background host "${HEDDLE_IN[@]}" sh -ec 'mount -t tmpfs none /run/cni; exec "$@"' sh "${HEDDLE_CMD[@]}" repair --watch >/dev/null
	in_ns host nft flush ruleset
	wait_for has_guard
	cannot_reach outside 127.0.0.1
}

@test "network rm restores the settings of the host's own bridge, and removes the guard with the last route_localnet" {
	lan_network
	heddle_ok network create web
	publish_once lan
	publish_once web
	[[ $(values net.ipv4.conf.br0.{route_localnet,arp_notify,forwarding} net.ipv6.conf.br0.accept_ra) == '1 1 1 0' ]]
	heddle_ok network rm lan
	diff <(echo "$BEFORE") <(bridge_settings)
	[[ $(values net.ipv4.conf.br0.forwarding) == 2 ]]
	has_guard
	heddle_ok network rm web
	! has_guard || fail "the guard should go with the last setting"
}

@test "a setting is not restored if it was changed since, recorded in another boot, or is needed by another network's container" {
	lan_network
	in_ns host sysctl -qw net.ipv6.conf.br0.accept_ra=2
	publish_once lan
	heddle_ok attach --network lan "$(netns_name c2)"
	jq '.name = "twin" | .heddle.id = ("1" * 64)' "$CNI_CONF_DIR/zz-heddle-lan.conflist" >"$CNI_CONF_DIR/zz-heddle-twin.conflist"
	heddle_ok network rm twin
	[[ $(values net.ipv4.conf.br0.{route_localnet,arp_notify}) == '1 1' ]]
	heddle_ok detach "$(netns_name c2)"

	in_ns host sysctl -qw net.ipv6.conf.br0.accept_ra=1
	mkdir "$BATS_TEST_TMPDIR/run"
	sed '/ROUTE_LOCALNET/s/^[^ ]*/00000000-0000-0000-0000-000000000000/' /run/cni/heddle.settings >"$BATS_TEST_TMPDIR/run/heddle.settings"
	echo 'a damaged line' >>"$BATS_TEST_TMPDIR/run/heddle.settings"
	HEDDLE_IN+=(sh -c 'mount --bind "$0" /run/cni && exec "$@"' "$BATS_TEST_TMPDIR/run")
	heddle_ok network rm lan
	[[ $(values net.ipv6.conf.br0.accept_ra net.ipv4.conf.br0.{route_localnet,arp_notify}) == '1 1 0' ]]
}

@test "the records of a bridge that a runtime has deleted go with the next record, and others stay" {
	local config
	count_records() { grep -c "^[^ ]* [0-9]* $(link_json host "$1" .ifindex) " /run/cni/heddle.settings; }
	lan_network
	publish_once lan
	config=$(conf parts '.bridge = "job0" | del(.firewall, .portmap, .tuning)')
	cni_add bridge c1 "$config"
	cni DEL bridge "$config" c1 c1 eth0
	cp /run/cni/heddle.settings "$BATS_TEST_TMPDIR/first"
	count_records job0
	in_ns host ip link delete job0

	cni_add bridge c1 "$config"
	[[ $(wc -l </run/cni/heddle.settings) == "$(wc -l <"$BATS_TEST_TMPDIR/first")" ]]
	count_records job0
	heddle_ok network rm lan
	diff <(echo "$BEFORE") <(bridge_settings)
}

@test "records of version 1 are restored" {
	local run=$BATS_TEST_TMPDIR/run id
	lan_network
	publish_once lan
	# Put this boot's ID, the namespace cookie and the bridge's index into the sample.
	id=$(in_ns host python3 -c 'import socket, sys
print(int.from_bytes(socket.socket().getsockopt(socket.SOL_SOCKET, 71, 8), sys.byteorder), socket.if_nametoindex("br0"))') # SO_NETNS_COOKIE
	mkdir "$run"
	sed -E "s/^[^ ]+ [0-9]+ [0-9]+/$(</proc/sys/kernel/random/boot_id) $id/" "$TOP_DIR/tests/stored/settings-1.txt" >"$run/heddle.settings"
	HEDDLE_IN+=(sh -c 'mount --bind "$0" /run/cni && exec "$@"' "$run")
	heddle_ok network rm lan
	diff <(echo "$BEFORE") <(bridge_settings)
	[[ ! -s $run/heddle.settings ]]
}

# remove_package: what the package's prerm does to the host's network
remove_package() {
	capture in_ns host "${HEDDLE_IN[@]}" env PATH="$BATS_TEST_TMPDIR/bin:$PATH" sh -ec \
		'prerm=$1; set -- nothing; . "$prerm"; remove_unused' sh "$TOP_DIR/debian/heddle.prerm"
	assert_ok
}

@test "the package's removal leaves a hardened host as it was" {
	local before
	state() { in_ns host sh -c 'sysctl -a -r "^net\.ipv[46]\.(conf|ip_forward)" 2>/dev/null; iptables -S; ip6tables -S; nft list tables; ip -o link | cut -d: -f2'; }
	in_ns host sh -ec 'sysctl -qw net.ipv4.conf.all.accept_redirects=0
		for t in iptables ip6tables; do $t -P FORWARD DROP; $t -P INPUT DROP; done'
	before=$(state)
	heddle_ok network create --ipv6 -o com.docker.network.bridge.name=web0 web
	heddle_ok attach --network web -p 8080:80 "$(netns_name c1)"
	in_ns host iptables -S FORWARD | grep -q 0x2000000
	run_heddle restore-host
	[[ $status == 1 && $errout == *'is still attached'* && $(values net.ipv4.ip_forward) == 2 ]]
	heddle_ok detach "$(netns_name c1)"
	heddle_ok attach --network none "$(netns_name c1)"
	remove_package
	diff <(echo "$before") <(state)
}

@test "removing the package keeps forwarding that another program needs, and the guard of a setting that stays" {
	lan_network
	publish_once lan
	in_ns host sysctl -qw net.ipv4.ip_forward=1
	# As after an earlier release, which kept no record.
	HEDDLE_IN+=(sh -c 'mount -t tmpfs none /run/cni && exec "$@"' sh)
	remove_package
	[[ $errout == *'route_localnet stays on for br0'* ]]
	[[ $(values net.ipv4.ip_forward net.ipv4.conf.br0.route_localnet) == '1 1' ]]
	has_guard
	in_ns host sh -ec "${errout##*to turn it off: }"
	remove_package
	[[ -z $(in_ns host nft list tables) ]]
}

# purge_packages SETUP CHECK: run both postrm scripts between these commands, with empty /etc, /run and /var/lib
purge_packages() {
	capture unshare --mount sh -ec 'heddle=$(cat "$0/heddle.postrm") netd=$(cat "$0/heddle-netd.postrm")
		for dir in /etc /run /var/lib; do mount -t tmpfs none $dir; done
		printf "root:x:0:\nheddle-netd:x:900:\n" >/etc/group
		eval "$1"
		sh -c "$netd" postrm purge
		sh -c "$heddle" postrm purge
		eval "$2"' "$TOP_DIR/debian" "$@"
	assert_ok
}

@test "a purge deletes heddle's files, and leaves the directories that it shares with engines" {
	purge_packages 'mkdir -p /run/cni/heddle.attached /run/cni/dhcp.sock.leases /run/cni/tuning /var/lib/cni/results /etc/containers/networks
		install -d -g heddle-netd -m 0775 /etc/cni/net.d
		cd /run/cni
		touch heddle.lock heddle.settings heddle.departed heddle.fastpath heddle.attached/1 dhcp.sock.leases/c1:eth0
		touch heddle-dockerd.lock dhcp.sock.answered
		touch /etc/cni/net.d/zz-heddle-web.conflist /etc/cni/net.d/.heddle.lock /var/lib/cni/results/.heddle.lock' \
		'find /etc/cni/* /etc/containers/* /run/cni/* /var/lib/cni/* | xargs; stat -c "%G %a" /etc/cni/net.d'
	[[ $out == '/etc/cni/net.d /etc/containers/networks /run/cni/tuning /var/lib/cni/results'$'\n''root 755' ]] || fail "left: $out"
}

@test "a purge returns WireGuard's socket directory to root" {
	purge_packages 'install -d -o 900 -g heddle-netd /run/wireguard' 'stat -c "%u %g %a" /run/wireguard'
	[[ $out == '0 0 755' ]] || fail "left: $out"
}

@test "a purge keeps the record of sysctls that are not restored yet" {
	purge_packages 'mkdir /run/cni; echo record >/run/cni/heddle.settings' 'cat /run/cni/heddle.settings'
	[[ $out == record ]]
}

# create_package_files ROOT: one of each kind that the maintainer scripts look for
create_package_files() {
	local file
	for file in etc/{cni/net.d/{zz-heddle-web.conflist,.heddle.lock},heddle/netd.conf,containers/networks/web.json} \
		etc/systemd/system/multi-user.target.d/50-heddle-host-names.conf var/lib/{heddle/netd/key,cni/{networks/web/lock,results/.heddle.lock}} \
		run/{heddle/netd-ready,cni/{heddle.lock,heddle.settings,heddle-dockerd.lock,dhcp.sock.answered,dhcp.sock.leases/c1:eth0}}; do
		install -D /dev/null "$1/$file"
	done
	echo '{ "network": "web" }' >"$1/etc/containers/networks/web.json"
}

@test "with DPKG_ROOT, the packages' scripts purge the image, and neither change the host's files nor call its programs" {
	local dir=$BATS_TEST_TMPDIR/chrootless program
	mkdir -p "$dir/bin"
	cp "$TOP_DIR"/debian/*.{preinst,postinst,prerm,postrm} "$dir"
	for program in systemctl deb-systemd-invoke heddle docker ip nft tc; do
		printf '#!/bin/sh\necho "%s $*" >>%s/calls\n' $program "$dir" | install /dev/stdin "$dir/bin/$program"
	done
	create_package_files "$dir/image"
	create_package_files "$dir/host"
	install -D /dev/null "$dir/host/run/systemd/system/unit"
	touch "$dir"/host/run/docker.pid
	printf 'root:x:0:\nheddle-netd:x:900:\n' >"$dir/host/etc/group"
	chgrp 900 "$dir/host/etc/cni/net.d"
	find "$dir/host" -printf '%p %G %m\n' >"$dir/before"

	capture in_ns host unshare --mount --pid --fork --mount-proc env PATH="$dir/bin:$PATH" DPKG_ROOT="$dir/image" sh -ec '
		cd "$0"
		for dir in /etc /var/lib /run; do mount --no-canonicalize --bind "host$dir" $dir; done
		for script in *.preinst; do sh "$script" upgrade 3.0.0; done
		for script in *.postinst; do sh "$script" configure 3.0.0; done
		for script in *.prerm *.postrm; do sh "$script" remove; done
		for script in *.postrm; do sh "$script" purge; done' "$dir"
	assert_ok
	[[ ! -e $dir/calls ]] || fail "$(<"$dir/calls")"
	find "$dir/host" -path "$dir/host/run/mount" -prune -o -printf '%p %G %m\n' | diff "$dir/before" -
	[[ -z $(find "$dir/image" -type f) ]] || fail "left: $(find "$dir/image" -type f)"
}

@test "a draft is only a file, and its first container creates the rest" {
	heddle_ok --cni-conf-dir "$DRAFTS" network create --ipv6 draft
	heddle_ok --cni-conf-dir "$DRAFTS" repair
	[[ -s $DRAFTS/zz-heddle-draft.conflist && ! -e $BATS_TEST_TMPDIR/state/forwarding ]]
	! has_link "$(bridge_of draft)" || fail "a draft should have no bridge"
	[[ $(values net.ipv4.ip_forward net.ipv6.conf.all.forwarding) == '0 0' ]]
	heddle_ok --cni-conf-dir "$DRAFTS" attach --network draft "$(netns_name c1)"
	reaches c1 203.0.113.2
	heddle_ok --cni-conf-dir "$DRAFTS" detach "$(netns_name c1)"
	heddle_ok --cni-conf-dir "$DRAFTS" network rm draft
	! has_link "$(bridge_of draft)" || fail "the bridge should go with the network"
}

@test "the directories of NETCONFPATH and of netd.conf hold no drafts, however they are spelled" {
	mkdir -p "$CNI_CONF_DIR" "$BATS_TEST_TMPDIR"/{etc/heddle,work}
	heddle_ok --cni-conf-dir "$CNI_CONF_DIR/." network create one
	has_link "$(bridge_of one)"
	printf '# netd\ncni-conf-dir = %s \n' "$DRAFTS" >"$BATS_TEST_TMPDIR/etc/heddle/netd.conf"
	HEDDLE_IN+=(sh -c 'mount -t overlay etc -o "lowerdir=$0:/etc" /etc && exec "$@"' "$BATS_TEST_TMPDIR/etc")
	heddle_ok --cni-conf-dir "$DRAFTS" network create two
	has_link "$(bridge_of two)"
}

@test "removing a draft leaves the bridge of the real network of that name" {
	heddle_ok --cni-conf-dir "$DRAFTS" network create web
	heddle_ok network create web
	heddle_ok --cni-conf-dir "$DRAFTS" network rm web
	[[ ! -e $DRAFTS/zz-heddle-web.conflist ]]
	has_link "$(bridge_of web)"
	heddle_ok --cni-conf-dir "$DRAFTS" gc
	has_link "$(bridge_of web)"
}

@test "the network none refuses a namespace with an interface, lists its containers, and leaves lo up" {
	lo_is_up() { [[ $(link_json "$1" lo '.flags | index("UP") != null') == true ]]; }
	in_ns c1 ip link add eth0 type bridge
	run_heddle attach --network none "$(netns_name c1)"
	[[ $status == 1 && $errout == *'allows no interface but lo, and the namespace has eth0'* ]]
	heddle_ok repair
	in_ns c1 ip link delete eth0
	in_ns c1 ip link set lo up
	heddle_ok attach --network none --name one "$(netns_name c1)"
	heddle_ok attach --network none --name two "$(netns_name c2)"
	heddle_ok ps --format '{{.Name}}'
	[[ $(sort <<<"$out" | xargs) == 'one two' ]]
	heddle_ok gc
	heddle_ok detach one
	heddle_ok detach two
	lo_is_up c1
}
