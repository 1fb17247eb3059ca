#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# users.bats - rootless Podman 5 on the host's networks, through heddle-users
#
#	make test-engines SUITE=trixie		Podman 5.4
#	make test-engines SUITE=forky		Podman 5.8
#
# tests/e2e/engines/heddle-users.bats tests what users may not do.

bats_require_minimum_version 1.5.0
load ../../lib/alice
load containers
load versions

export ENGINE=alice_podman

setup_file() {
	debian_setup a
	alice_up a
	engine_under_test 'Podman, rootless' "$(alice_podman a --version)"
}
teardown_file() { debian_teardown; }
teardown() {
	alice_podman a pod rm --all --force --time 0
	alice_podman a rm --all --force --time 0
	wait_for no_attachment_is_left
}
# Except for the bridge, which belongs to the administrator.
no_attachment_is_left() { ! on_host a sh -c 'nft list ruleset | grep -v reopened_flag | grep "comment \"h1:"; find /var/lib/cni -type f -name "[0-9a-f]*[.:]*"' | grep -q .; }

start() { alice_podman a run --detach --name "$1" --network "${@:2}" bb; }

@test "the commands in docs/rootless.md work" {
	shows reach names publish ipv6
	start one web -p 8080:80
	start two web
	serve "$(pid_of one)" 80 one
	[[ $(get one IPAddress web) == 10.90.0.* ]]
	[[ $(ask two "$(get one IPAddress web)" 80) == one ]]
	[[ $(ask two "$(get one GlobalIPv6Address web)" 80) == one ]]
	[[ $(ask two one 80) == one ]]
	[[ $(ask outside 203.0.113.1 8080) == one ]]
}

@test "published ports: the server sees the client's own address, from the LAN and from the host" {
	local own
	start one web -p 8080:80 -p 127.0.0.1:8081:80
	serve "$(pid_of one)" 80 "\$SOCAT_PEERADDR"
	# Podman proxies connections until heddle-users has seen it listen.
	wait_for server_sees '*cb00:7102*' on_host a ip netns exec outside busybox nc -w 5 203.0.113.1 8080 # 203.0.113.2
	server_sees '*cb00:7101*' on_host a busybox nc -w 5 203.0.113.1 8080
	server_sees '*2001:*db8*:*2]*' on_host a ip netns exec outside busybox nc -w 5 2001:db8::1 8080
	# Podman proxies a client at 127.0.0.1, connecting from the container's own address.
	own=$(get one IPAddress web)
	server_sees "*0a5a:$(printf %04x "${own##*.}")*" on_host a busybox nc -w 5 127.0.0.1 8081
	alice_podman a restart --time 0 one
	serve "$(pid_of one)" 80 "\$SOCAT_PEERADDR"
	wait_for server_sees '*cb00:7102*' on_host a ip netns exec outside busybox nc -w 5 203.0.113.1 8080
}
# server_sees PATTERN COMMAND…: the server reports a source address that matches PATTERN
# shellcheck disable=SC2053 # a pattern
server_sees() { [[ $("${@:2}" </dev/null 2>/dev/null) == $1 ]]; }

@test "addresses: --ip where the administrator allows it, and reload keeps the address" {
	shows static restart
	local ip mac
	run ! start one web --ip 10.90.0.77
	[[ $output == *'addresses=10.90.0.77/32'*'/etc/heddle/users'* ]]
	alice_podman a rm --all --force --time 0
	start one web
	ip=$(get one IPAddress web)
	mac=$(get one MacAddress web)
	on_host a nft flush ruleset
	alice_podman a network reload one
	[[ $(get one IPAddress web) == "$ip" && $(get one MacAddress web) == "$mac" ]]
	echo 'alice web addresses=10.90.0.64/26' | on_host a tee /etc/heddle/users
	start two web --ip 10.90.0.77 --network-alias sql
	[[ $(get two IPAddress web) == 10.90.0.77 ]]
	serve "$(pid_of two)" 80 two
	[[ $(ask one sql 80) == two ]]
	alice_podman a restart --time 0 two
	serve "$(pid_of two)" 80 two
	[[ $(get two IPAddress web) == 10.90.0.77 && $(ask one two 80) == two ]]
	echo 'alice web' | on_host a tee /etc/heddle/users
}

# Podman listens as the user, so the kernel keeps a port for the process that bound it first.
@test "ports: a container takes no port from another user's process, whether that binds it earlier or later" {
	host_background a socat TCP4-LISTEN:8082,fork,reuseaddr SYSTEM:'echo root' >/dev/null 2>&1
	disown
	[[ $(ask outside 203.0.113.1 8082) == root ]]
	run ! start one web -p 8082:80
	[[ $output == *8082* ]]
	[[ $(ask outside 203.0.113.1 8082) == root ]]
	alice_podman a rm --all --force --time 0
	start one web -p 8083:80
	run ! on_host a socat TCP4-LISTEN:8083 SYSTEM:'echo root'
	[[ $output == *'Address already in use'* ]]
}

@test "several networks, connect and disconnect, pods and --userns=keep-id" {
	shows networks
	on_host a heddle network create --subnet 10.91.0.0/24 back
	printf 'alice web\nalice back\n' | on_host a tee /etc/heddle/users
	alice_podman a network create --driver heddle -o network=back back
	start one web --network back
	start two back
	serve "$(pid_of one)" 80 one
	[[ $(ask two one 80) == one ]]
	alice_podman a network connect web two
	[[ $(ask two "$(get one IPAddress web)" 80) == one ]]
	alice_podman a network disconnect web two
	[[ $(ask two "$(get one IPAddress back)" 80) == one ]]
	alice_podman a pod create --name pod --network web -p 8081:80
	alice_podman a run --detach --pod pod --name inside bb
	serve "$(pid_of inside)" 80 inside
	[[ $(ask outside 203.0.113.1 8081) == inside ]]
	start kept web --userns keep-id
	serve "$(pid_of kept)" 80 kept
	[[ $(ask one kept 80) == kept ]]
	alice_podman a pod rm --all --force --time 0
	alice_podman a rm --all --force --time 0
	alice_podman a network rm back
	on_host a heddle network rm back
	echo 'alice web' | on_host a tee /etc/heddle/users
}

@test "the LAN: a macvlan, which stays on the host" {
	on_host a sh -ec 'heddle network create -d macvlan -o parent=uplink --subnet 203.0.113.0/24 --gateway 203.0.113.2 \
			--ip-range 203.0.113.64/26 --ipv6 --subnet 2001:db8::/64 lan
		echo "alice lan" >>/etc/heddle/users'
	alice_podman a network create --driver heddle -o network=lan lan
	start one lan
	start two lan
	serve "$(pid_of one)" 80 "\$SOCAT_PEERADDR"
	[[ $(ask outside "$(get one IPAddress lan)" 80) == *cb00:7102* ]] # 203.0.113.2
	[[ $(ask outside "$(get one GlobalIPv6Address lan)" 80) == *2001:*db8*:*2]* ]]
	[[ -n $(ask two "$(get one IPAddress lan)" 80) ]]
	on_host a nsenter --target "$(pid_of one)" --net ip address add 203.0.113.99/24 dev eth0
	unanswered on_host a nsenter --target "$(pid_of one)" --net ping -c 2 -W 1 -I 203.0.113.99 203.0.113.2
	alice_podman a rm --all --force --time 0
	alice_podman a network rm lan
	on_host a heddle network rm lan
	echo 'alice web' | on_host a tee /etc/heddle/users
}

# Last of the two: the interface stays a port of the bridge, and can have no macvlan then.
@test "the LAN: a bridge on the host's uplink preserves addresses in both directions" {
	on_host a sh -ec 'ip link add lan0 up type bridge
		ip address delete 203.0.113.1/24 dev uplink
		ip link set uplink master lan0
		ip address add 203.0.113.1/24 dev lan0
		ip route replace default via 203.0.113.2
		heddle network create -o com.docker.network.bridge.name=lan0 -o com.docker.network.bridge.inhibit_ipv4=true \
			--subnet 203.0.113.0/24 --gateway 203.0.113.2 --ip-range 203.0.113.64/26 lan
		echo "alice lan" >>/etc/heddle/users'
	alice_podman a network create --driver heddle -o network=lan lan
	start one lan
	serve "$(pid_of one)" 80 "\$SOCAT_PEERADDR"
	[[ $(ask outside "$(get one IPAddress lan)" 80) == *cb00:7102* ]] # 203.0.113.2
	[[ $(on_host a ip -netns outside neigh show "$(get one IPAddress lan)") == *"$(get one MacAddress lan)"* ]]
	on_host a nsenter --target "$(pid_of one)" --net ip address add 203.0.113.99/24 dev eth0
	unanswered on_host a nsenter --target "$(pid_of one)" --net ping -c 2 -W 1 -I 203.0.113.99 203.0.113.2
	alice_podman a rm --all --force --time 0
	alice_podman a network rm lan
	on_host a heddle network rm lan
	echo 'alice web' | on_host a tee /etc/heddle/users
}

@test "a network of the cluster" {
	on_host a sh -c 'mkdir -p /etc/heddle && echo "advertise = 203.0.113.1" >/etc/heddle/netd.conf && netd init'
	daemon_start a netd netd
	wait_for knows_nodes
	on_host a heddle network create --driver overlay -o encrypted=false --attachable --subnet 10.93.0.0/24 span
	echo 'alice span' | on_host a tee -a /etc/heddle/users
	alice_podman a network create --driver heddle -o network=span span
	on_host a ip netns add root
	on_host a heddle attach --network span root
	start one span
	start two span
	serve "$(pid_of one)" 80 one
	[[ $(ask two one 80) == one ]]
	[[ $(on_host a ip netns exec root socat -u -T30 "TCP4:$(get one IPAddress span):80" STDOUT) == one ]]
	on_host a nsenter --target "$(pid_of two)" --net ip address add 10.93.0.99/24 dev eth0
	unanswered on_host a nsenter --target "$(pid_of two)" --net ping -c 2 -W 1 -I 10.93.0.99 "$(get one IPAddress span)"
	alice_podman a rm --all --force --time 0
	on_host a heddle detach root
	on_host a ip netns del root
	alice_podman a network rm span
	on_host a heddle network rm span
	echo 'alice web' | on_host a tee /etc/heddle/users
}

knows_nodes() { on_host a heddle node ls >/dev/null 2>&1; }

@test "rootless networking works without a default route if pasta is given an interface" {
	start one web
	alice_podman a rm --all --force --time 0
	on_host a ip route delete default
	wait_for on_host a sh -c 'ip route show 10.90.0.0/24 | grep linkdown'
	# Debian 13's version fails; later ones do not.
	run start one web
	[[ $status -eq 0 || $output == *"Couldn't set IPv4 route"* ]]
	alice_podman a rm --all --force --time 0
	on_host a sh -c 'cat >/etc/containers/containers.conf.d/pasta.conf' <<-'END'
		[network]
		pasta_options = ["-i", "uplink"]
	END
	start one web
	start two web
	serve "$(pid_of one)" 80 one
	[[ $(ask two one 80) == one ]]
	on_host a sh -ec 'rm /etc/containers/containers.conf.d/pasta.conf
		ip route add default via 203.0.113.2'
}

@test "a killed container and a logout leave nothing, and the container starts again" {
	shows kill clean-up
	start one web
	start two web
	on_host a kill -KILL "$(pid_of one)"
	wait_for has_left one
	on_host a ping -c 1 -w 30 "$(get two IPAddress web)"
	# As systemd does when a user's last session ends.
	on_host a pkill -KILL --uid alice
	on_host a sh -c 'rm -rf /run/user/alice/*'
	wait_for no_attachment_is_left
	alice_podman a start one two
	serve "$(pid_of two)" 80 two
	[[ $(ask one two 80) == two ]]
}
has_left() { [[ $(on_host a heddle ps --format '{{.Name}}') != *"$1"* ]]; }
