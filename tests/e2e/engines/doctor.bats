#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle doctor checks what programs in containers of Docker and Podman see.  Host b is the router and the name server of host a.
#
# covers: cli/doctor/{container-sample,resolv-conf}.* host/why/confined-file-read.*

# shellcheck disable=SC2154,SC2016 # the libraries set them; jq programs

load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	host_start a b
	behind_router a b
	on_host b nft 'table inet count { counter seen {}; chain in { type filter hook prerouting priority 0;
		meta l4proto { tcp, udp } counter name seen; }; }'
}
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

says() {
	local findings
	findings=$(heddle a doctor --json) || :
	[[ $(jq -r 'map("\(.check): \(.finding)") | join("\n")' <<<"$findings") == "$1" ]] || { echo "$findings" >&2; return 1; }
	FIX=$(jq -r '.[0].fix' <<<"$findings")
}
assert_fixed() { on_host a env PATH="$PODMAN5_PATH:${PLUGINS%/*}:$PATH" CNI_PATH="$PLUGINS" sh -ec "$FIX" >/dev/null 3>&- 4>&- && wait_for says ''; }
nothing_left_the_host() { [[ $(on_host b nft -j list counter inet count seen | jq '.nftables[].counter.packets // empty') == 0 ]]; }
# inside CONTAINER SCRIPT: run SCRIPT as the host's root in a tracked container's file system
inside() { nsenter --target "${PLACE_PIDS[$1]}" --mount --root --wd /bin/busybox sh -ec "$2"; }

# bats test_tags=slow
@test "Docker: a name server that does not answer, a lost default route, and files that are none" {
	need_dockerd
	on_host a sh -c 'echo nameserver 10.99.0.2 >/run/resolv && mount --bind /run/resolv /etc/resolv.conf'
	docker_host a
	docker a network create -d heddle front >/dev/null
	docker a network create -d heddle --internal back >/dev/null
	run_on a proxy front -p 8080:80 --stop-signal KILL
	run_on a web front --stop-signal KILL
	run_on a db back
	docker a network connect back web
	track proxy web db
	wait_for says ''

	at web nft 'table ip own { chain out { type filter hook output priority -300; udp dport 53 ip daddr 127.0.0.11 drop; }; }'
	says "resolv-conf: container web cannot resolve names: its name server 127.0.0.11 does not answer a query for the container's own name
resolv-conf: container web may resolve no outside name: its own firewall rejects the queries that heddle's resolver forwards to 127.0.0.11 as the user nobody"
	[[ $FIX == 'docker restart web' ]]
	assert_fixed
	track web
	at web ip route delete default
	says 'default-route: container web has no default route, although its network front has a gateway'
	assert_fixed
	track web
	[[ $(default_route web) == via* ]]

	inside web 'echo nameserver 127.0.0.53 >/etc/resolv.conf'
	says 'resolv-conf: container web cannot resolve names: its /etc/resolv.conf lists 127.0.0.53, which is the container itself, and no name server runs there'
	# Other servers are not queried.
	inside web 'echo nameserver 10.99.0.2 >>/etc/resolv.conf'
	says ''
	# A symlink does not escape to the host's files, a FIFO is not opened, and a huge file is not read.
	on_host a sh -c 'echo nameserver 127.0.0.53 >/run/bad.conf'
	inside web 'busybox umount /etc/resolv.conf; busybox ln -sf /run/bad.conf /etc/resolv.conf'
	says ''
	inside web 'busybox rm /etc/resolv.conf; busybox mkfifo /etc/resolv.conf'
	says ''
	inside web 'busybox rm /etc/resolv.conf; busybox truncate -s 100G /etc/resolv.conf'
	says ''
	inside web ': >/etc/resolv.conf'
	says 'resolv-conf: container web cannot resolve names: its /etc/resolv.conf lists no name server'
	nothing_left_the_host
}

@test "Podman: a resolv.conf without a name server, and a lost default route" {
	local pid server
	need_podman5
	podman5_host a
	podman5 a network create --driver heddle --subnet 10.48.0.0/24 front >/dev/null
	podman5 a network create --driver heddle second >/dev/null
	podman5 a run --detach --name first --network front -p 8080:80 --stop-signal KILL bb >/dev/null
	podman5 a run --detach --name web --network front:interface_name=eth0 --network second:interface_name=eth1 \
		--stop-signal KILL bb >/dev/null
	says ''
	podman5 a network disconnect second web
	says ''

	# A VPN's kill switch.
	pid=$(podman5 a inspect -f '{{.State.Pid}}' web)
	nsenter --target "$pid" --net nft 'table inet vpn { chain out { type filter hook output priority 0; policy drop; ip daddr 10.48.0.0/24 accept; }; }'
	server=$(podman5 a exec web cat /etc/resolv.conf | awk '$1 == "nameserver" && !n++ { print $2 }')
	says "resolv-conf: container web cannot resolve names: its name server $server does not answer a query for the container's own name"
	[[ $FIX == *"allow UDP and TCP port 53 to $server in it"*'run heddle why web NAME'* ]]
	fails_with 'the firewall inside web' heddle a why web first:80
	nsenter --target "$pid" --net nft "add rule inet vpn out ip daddr $server meta l4proto { udp, tcp } th dport 53 accept"
	says ''

	podman5 a exec web sh -c 'echo search heddle.internal >/etc/resolv.conf'
	says 'resolv-conf: container web cannot resolve names: its /etc/resolv.conf lists no name server'
	[[ $FIX == 'podman restart '* ]]
	assert_fixed
	pid=$(podman5 a inspect -f '{{.State.Pid}}' web)
	nsenter --target "$pid" --net ip route delete default
	says 'attachments: the network front of web is incomplete: the container has no route to 0.0.0.0/0 via 10.48.0.1 on eth0; the repair would reopen its route to the outside'
	assert_fixed
	nothing_left_the_host
}

# bats test_tags=slow
@test "Docker: why suggests a restart for a lost default route, also if the container has disabled IPv6" {
	need_dockerd
	docker_host a
	docker a network create -d heddle --ipv6 --subnet fd00:8::/64 front >/dev/null
	run_on a web front --stop-signal KILL
	track web
	wait_for says ''
	at web sh -ec 'sysctl -qw net.ipv6.conf.all.disable_ipv6=1; ip route delete default'
	run heddle a why web 10.99.0.2:80
	[[ $output == *'web has no default route'*'docker restart web'*'interrupts its traffic.' ]] || fail "$output"
	FIX=${lines[-2]}
	assert_fixed
	track web
	[[ $(default_route web) == via* ]]
}
