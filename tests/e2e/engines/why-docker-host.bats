#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# why-docker-host - heddle why and doctor on dockerd's own rules and bridges
# covers: host/why/{docker-host-state,blame-rule}.* cli/doctor/docker.c lib/firewall/nft/table-names.*

# shellcheck disable=SC2016,SC2154 # backquotes in messages; bats sets output

bats_require_minimum_version 1.5.0

load ../../lib/cluster
load ../../lib/engine
load compose

setup() {
	need_dockerd
	hosts_setup
	host_start a lan
	behind_router a lan
	LAN=$(host_ip lan)
}
teardown() { docker_teardown; hosts_teardown; }

# says FROM TARGET TEXT
says() {
	run -1 heddle a why "$1" "$2"
	[[ $output == *"$3"* ]] || fail "$output"
}
# findings CHECK; run_quoted: the command between backquotes in $output
findings() { heddle a doctor --json | jq -r --arg check "$1" '.[] | select(.check == $check) | .[]'; }
run_quoted() { on_host a sh -c "$(sed -n 's/.*[Rr]un `\([^`]*\)`.*/\1/p' <<<"$output")"; }

# The test writes the table, with the names that Docker 29 gives it and its chains.
# bats test_tags=slow
@test "Docker's nftables backend: its rules, and what the iptables backend has left" {
	docker_host a
	docker a network create --subnet 172.30.1.0/24 front
	docker a network create --subnet 172.30.2.0/24 back
	run_on a web front --stop-signal KILL
	run_on a db back --stop-signal KILL
	track web db
	listen db 80
	listen lan 80
	on_host a nft 'flush ruleset; table ip docker-bridges {
		chain nat-POSTROUTING { type nat hook postrouting priority srcnat; ip saddr 172.30.0.0/16 oifname eth0 masquerade; }
		chain raw-PREROUTING { type filter hook prerouting priority raw; ip saddr != 172.30.2.0/24 ip daddr 172.30.2.2 drop; }
	}'
	says web 172.30.2.2:80 'a rule of Docker drops the packet (chain raw-PREROUTING): web and db are on different networks'
	says "$LAN" 172.30.2.2:80 'a rule of Docker drops the packet in chain raw-PREROUTING'
	[[ $output != *'nft insert'* && -z $(findings docker-rules) ]] || fail "$output"
	heddle a why --json "$LAN" 172.30.2.2:80 | jq_true '.causeId == "RULE_OF_DOCKER_TABLE"'

	on_host a sh -ec 'iptables -P FORWARD DROP; iptables -N DOCKER-USER; iptables -A DOCKER-USER -d 192.0.2.9 -j DROP'
	output=$(findings docker-rules)
	[[ $output == *"cuts off Docker's own bridges"*'DOCKER-USER have no effect'* ]] || fail "$output"
	says web "$LAN:80" 'The iptables backend leaves that policy behind'
	run_quoted
	wait_for connects web "$LAN" 80
	output=$(findings docker-rules)
	run_quoted
	[[ -z $(findings docker-rules) ]]
}

@test "no advice opens the isolation of Docker's iptables backend" {
	local bridge
	docker_host a
	docker a network create --subnet 172.30.1.0/24 -o com.docker.network.bridge.enable_icc=false front
	docker a network create --subnet 172.30.2.0/24 back
	run_on a web front --stop-signal KILL
	run_on a admin front --stop-signal KILL
	run_on a db back --stop-signal KILL
	track web admin db
	listen admin 80
	listen db 80
	# No engine lists a floating address.
	at db ip address add 172.30.2.77/24 dev eth0
	says web 172.30.2.77:80 'a rule of Docker drops the packet in chain DOCKER'
	[[ $output == *"Put the client on the server's network"* && $output != *iptables* ]] || fail "$output"
	# The rule for enable_icc needs br_netfilter.
	if [[ -e /proc/sys/net/bridge ]]; then
		says web admin:80 'it was created with enable_icc=false'
		# Docker 27 and earlier put it into FORWARD itself.  A narrower rule there is not Docker's.
		bridge=br-$(docker a network inspect --format '{{printf "%.12s" .Id}}' front)
		on_host a iptables -I FORWARD -i "$bridge" -o "$bridge" -j DROP
		says web admin:80 'it was created with enable_icc=false'
		on_host a iptables -I FORWARD -i "$bridge" -o "$bridge" -p tcp -j DROP
		says web admin:80 "an administrator's rule"
	fi
	# The two share a network, but this address is on another one.  Docker 28 would drop the packet in the raw table.
	docker a network connect bridge web
	docker a network connect bridge db
	on_host a iptables -t raw -F
	says web 172.30.2.2:80 'a rule of Docker drops the packet in chain DOCKER'
	docker a network connect back web
	wait_for connects web 172.30.2.77 80
}

# bats test_tags=slow
@test "Docker's bridge is taken apart, and its rules are flushed" {
	local port pid
	docker_host a
	docker a network create --subnet 172.30.1.0/24 -o com.docker.network.bridge.name=own own
	run_on a web own --stop-signal KILL
	listen lan 80
	on_host a ip address flush dev own
	says web "$LAN:80" "Docker's bridge own of web does not have the gateway's address"
	on_host a ip link set own down
	says web "$LAN:80" "Docker's bridge own of web is down"
	port=$(on_host a ip -j link show master own | jq -r '.[0].ifname')
	on_host a ip link set "$port" nomaster
	says web "$LAN:80" "$port, this host's end of the interface of web, is on no bridge"

	network_new a shop
	run_on a wiki shop --stop-signal KILL -p 8080:80
	for pid in $(processes_of a); do
		! grep -qaxz -- --watch "/proc/$pid/cmdline" 2>/dev/null || kill_and_wait "$pid"
	done
	on_host a nft flush ruleset
	not run_on a blog shop --stop-signal KILL -p 8081:80
	says outside :8081 "Docker's rules were flushed"
}

# bats test_tags=slow
@test "a network of Docker hides a server, and Docker's default bridge loses its way out" {
	local bridge
	on_host a sh -c "echo nameserver $LAN >/etc/resolv.conf"
	on_host lan ip address add 172.30.5.5/32 dev lo
	daemon_start lan dns dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/#/ --host-record=erp.example,172.30.5.5
	listen lan 80
	docker_host a
	run_on a app bridge --stop-signal KILL
	track app
	wait_for heddle a why app erp.example:80

	docker a network create --subnet 172.30.0.0/16 old
	says app erp.example:80 "Docker's network old has the subnet 172.30.0.0/16"
	run_on a inside old --stop-signal KILL
	says inside 172.30.5.5:80 "Docker's network old has the subnet 172.30.0.0/16"
	says app 172.17.5.5:80 'with bip in daemon.json'
	# A machine on the bridge is not hidden.
	bridge=br-$(docker a network inspect --format '{{printf "%.12s" .Id}}' old)
	on_host a ip link add to-lan master "$bridge" up type veth peer name from-a netns "${HOST_PIDS[lan]}"
	on_host lan sh -ec 'ip link set from-a up; ip route add 172.30.0.0/24 dev from-a'
	wait_for heddle a why inside 172.30.5.5:80
	on_host a ip link del to-lan
	docker a rm --force inside
	docker a network rm old
	docker a network create --subnet 172.31.0.0/16 old
	wait_for connects app 172.30.5.5 80

	on_host a nft flush ruleset
	says app erp.example:80 'no rule of Docker masquerades them'
}

# bats test_tags=slow
@test "Compose has created a network of its own, because external: true is missing" {
	need_compose
	docker_host a
	heddle a network create shop
	wait_for docker_has a shop
	run_on a web shop --stop-signal KILL
	track web
	listen web 80
	printf '%s\n' 'services: {app: {image: bb, command: sleep 600, stop_signal: SIGKILL, networks: [shop]}}' 'networks: {shop: {}}' >"$BATS_TEST_TMPDIR/store.yaml"
	compose a store up --detach
	says store-app-1 web:80 'Compose has created store_shop in place of the network shop. In compose.yaml, declare shop with only external: true'
	sed -i 's/shop: {}/shop: {external: true}/' "$BATS_TEST_TMPDIR/store.yaml"
	compose a store up --detach
	wait_for heddle a why store-app-1 web:80
}

# bats test_tags=slow
@test "why and doctor name a subnet inside one of Docker's own" {
	local overlap="(172.20.0.0/24) overlaps a container engine's bridge br-"
	docker_host a
	docker a network create --subnet 172.20.0.0/16 shop
	run_on a web shop --stop-signal KILL -p 8080:80
	track web
	listen web 80
	listen lan 90
	network_new a inner --ipam-driver heddle --subnet 172.20.0.0/24 --gateway 172.20.0.254
	# dockerd does not tell the driver the name, so the network reaches heddle's files only after the command has returned.
	wait_for heddle a network inspect inner >/dev/null
	says web "$LAN:90" "$overlap"
	says "$LAN" :8080 "$overlap"
	output=$(findings routes) || :
	[[ $output == *"$overlap"* && $output == *note* ]] || fail "$output"

	docker a network rm inner
	network_new a inner --ipam-driver heddle --subnet 172.21.0.0/24
	wait_for connects web "$LAN" 90
	wait_for connects lan "$(host_ip a)" 8080
	[[ -z $(findings routes) ]]
}

@test "a subnet of another program's conflist is refused with the file's name, by either IPAM" {
	local ipam file=/etc/cni/net.d/87-other.conflist
	docker_host a
	jq -n '{cniVersion: "1.0.0", name: "other", plugins: [{type: "bridge", bridge: "other0", ipam: {type: "host-local", subnet: "10.88.0.0/16"}}]}' |
		on_host a install -D -m 644 /dev/stdin $file
	for ipam in default heddle; do
		fails_with "it is defined in $file" docker a network create -d heddle --ipam-driver $ipam --subnet 10.88.88.0/24 inner
	done
}
