#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The option host-access: host a and the containers of a macvlan network reach each other, and the machine `witness` sees no change.
#
# covers: lib/host-access/* host/networks/host-access-option.* host/why/macvlan-host-access.* debian/heddle.prerm

# shellcheck disable=SC2016,SC2154 # scripts for other shells; variables of the libraries

load ../../lib/cluster
load ../../lib/engine

ACCESS4=10.99.0.200 ACCESS6=fd00:99::200
LAN=(--subnet 10.99.0.0/24 --gateway 10.99.0.2 --ip-range 10.99.0.200/29 --ipv6 --subnet fd00:99::/64 --gateway fd00:99::2
	--ip-range fd00:99::200/125)

setup() {
	hosts_setup
	host_start a witness
}

teardown() {
	docker_teardown
	hosts_teardown
}

create_lan() { heddle a network create -d macvlan -o parent=eth0 "${LAN[@]}" "$@" lan; }
device() { on_host a ip -j link show type macvlan | jq -r '.[].ifname | values'; }
routes() { on_host a sh -c 'ip -4 route show proto 104; ip -6 route show proto 104' | cut -d' ' -f1 | paste -sd' '; }
is_removed() { [[ -z $(device) && -z $(routes) && $(on_host a nft list ruleset) != *'host access'* ]]; }
is_intact() { [[ $(heddle a repair --dry-run 2>&1) == *'nothing to repair'* ]]; }

# join NAME NUMBER: a container that listens on port 80, at the addresses that end in NUMBER
join() {
	container_attach a "$1" --network lan --ip "10.99.0.$2" --ip6 "fd00:99::$2"
	track_namespace "$1" a "$1"
	listen "$1" 80
}

# both_ways CONTAINER ITS_ADDRESS HOSTS_ADDRESS: by TCP and UDP, and each server sees the other's address
both_ways() {
	local protocol
	for protocol in tcp udp; do
		wait_for arrives_from a "$2" $protocol "$3"
		wait_for arrives_from "$1" "$3" $protocol "$2"
	done
}
# arrives_from PLACE ADDRESS PROTOCOL CLIENT: the server there sees that client address
arrives_from() { [[ "$(at "$1" "$PY_DIR/addresses.py" "$3" "$2" 80 2) " == "$4 "* ]]; }

# macs_of_host: all MAC addresses that the witness has ever noted for the parent's addresses
macs_of_host() { grep -E '^(10.99.0.1|fd00:99::1) ' "$BATS_TEST_TMPDIR/neighbours-witness.log" | grep -oE '(..:){5}..' | sort -u; }
monitors() { on_host witness ip neighbour replace 10.99.0.99 dev eth0 lladdr "02:00:00:00:00:$((RANDOM % 90 + 10))" &&
	grep -q 10.99.0.99 "$BATS_TEST_TMPDIR/neighbours-witness.log"; }

# check_pihole: it and the host reach each other, and the witness knows the host only by its parent
check_pihole() {
	local address
	# A reboot gives the parent another MAC address, and the monitor would show the old entries as they age.
	on_host witness ip neighbour flush dev eth0
	daemon_start witness neighbours ip monitor neigh
	wait_for monitors
	track pihole
	listen pihole 80
	listen a 80
	both_ways pihole "$(docker_ip a pihole lan)" $ACCESS4
	both_ways pihole "$(docker_ip a pihole lan GlobalIPv6Address)" $ACCESS6
	for address in 10.99.0.1 fd00:99::1; do
		on_host witness ip neighbour flush dev eth0
		wait_for connects witness "$address" 80
	done
	wait_for arrives_from a 10.99.0.2 tcp '10.99.0.1'
	wait_for arrives_from a fd00:99::2 tcp 'fd00:99::1'
	wait_for connects witness "$(docker_ip a pihole lan)" 80
	wait_for macs_of_host
	[[ $(macs_of_host) == "$(on_host a ip -j link show eth0 | jq -r '.[0].address')" ]]
	daemon_stop witness neighbours
	rm "$BATS_TEST_TMPDIR/neighbours-witness.log"
}

parent_state() { on_host a sh -c 'sysctl net.ipv4.conf.eth0 net.ipv6.conf.eth0; ip -4 address show eth0; ip route show dev eth0'; }
strict_rp_filter() { on_host a sysctl -qw net.ipv4.conf.{all,default,eth0}.rp_filter=1; }

@test "the host and a Docker container reach each other with rp_filter=1, also after a reboot, and the LAN sees no change" {
	local before
	need_dockerd
	strict_rp_filter
	docker_host a
	listen witness 80
	before=$(parent_state)
	docker a network create -d heddle --ipam-driver heddle -o parent=eth0 -o host-access=$ACCESS4,$ACCESS6 "${LAN[@]}" lan
	run_on a pihole lan --restart always --stop-timeout 0
	# IPAM has skipped the first address of each range.
	[[ $(routes) == '10.99.0.201 fd00:99::201' ]]
	check_pihole
	[[ $(parent_state) == "$before" ]]

	dockerd_stop a
	driver_end a
	host_reboot a
	strict_rp_filter
	docker_prepare a
	dockerd_start a
	wait_for docker a exec pihole true
	check_pihole

	docker a rm -f pihole
	wait_for has_routes ''
	docker a network rm lan
	wait_for is_removed
}

withdraws() { heddle a repair && is_removed; }
doctor_says() { heddle a doctor --json | jq_true --arg text "$1" 'any(.check == "host-access" and (.finding | contains($text)))'; }

# bats test_tags=slow
@test "host access is withdrawn while Docker's own IPAM has given its address to a container" {
	need_dockerd
	docker_host a
	docker a network create -d heddle -o parent=eth0 --subnet 10.99.0.0/24 --gateway 10.99.0.2 --ip-range 10.99.0.248/29 lan
	run_on a one lan --stop-timeout 0
	[[ $(docker_ip a one lan) == 10.99.0.248 ]]
	fails_with 'host-access=10.99.0.247 lan' heddle a why host 10.99.0.248:80
	[[ $(heddle a network update -o host-access=10.99.0.249 lan 2>&1) == *"warning: Docker's own IPAM may give"* ]]
	doctor_says 'may give 10.99.0.249'

	run_on a two lan --stop-timeout 0
	run_on a three lan --stop-timeout 0
	[[ $(docker_ip a two lan) == 10.99.0.249 ]]
	heddle a repair
	is_removed
	doctor_says '10.99.0.249 is leased to a container'

	docker a rm -f two
	heddle a repair
	has_routes '10.99.0.248 10.99.0.250'
	[[ $(heddle a network update -o host-access=10.99.0.247 lan 2>&1) != *IPAM* ]]
	not doctor_says ''
}

@test "host access is withdrawn while another machine has its address, and containers start" {
	create_lan -o host-access=$ACCESS4
	join c 201
	listen a 80
	on_host witness ip address add $ACCESS4/24 dev eth0
	wait_for withdraws
	doctor_says "$ACCESS4 is in use by "
	fails_with 'host-access of network lan is withdrawn' heddle a why host 10.99.0.201:80

	# As after a reboot, this ADD finds no device.
	join d 202
	wait_for connects witness 10.99.0.202 80
	wait_for withdraws

	on_host witness ip address delete $ACCESS4/24 dev eth0
	not is_intact
	heddle a repair
	has_routes '10.99.0.201 10.99.0.202'
	is_intact
	not doctor_says ''

	on_host witness ip address add $ACCESS4/24 dev eth0
	wait_for withdraws
	heddle a network update -o host-access=10.99.0.207 lan
	both_ways c 10.99.0.201 10.99.0.207
}

@test "the answer of the host's second interface on the LAN neither withdraws host access nor hides another machine's" {
	create_lan -o host-access=$ACCESS4,$ACCESS6
	join c 201
	host_plug a eth1
	wait_for has_carrier a eth1
	heddle a repair
	has_routes '10.99.0.201 fd00:99::201'

	# IPv4 is probed first, so eth1 answers before the witness.
	on_host witness ip address add $ACCESS6/64 dev eth0 nodad
	wait_for withdraws
	doctor_says "$ACCESS6 is in use by "
}

@test "a router's proxy ARP does not withdraw host access, although the LAN's machines answer before it" {
	create_lan -o host-access=$ACCESS4
	join c 201
	# Most of the addresses with which a proxy is recognised are then taken.
	on_host witness sh -ec 'for net in 10.99.0.0/25 10.99.0.128/26; do ip route add local $net dev lo; done'
	host_start router
	daemon_start router proxy "$PY_DIR/proxy_arp.py" /proc/self/ns/net eth0 proxy
	wait_for grep -qs ready "$BATS_TEST_TMPDIR/proxy-router.log"
	for _ in 1 2 3; do
		heddle a repair
		has_routes 10.99.0.201
	done
}

@test "only the network's containers get in at the host access addresses, and nothing is forwarded" {
	local mac address
	create_lan -o host-access=$ACCESS4,$ACCESS6
	join c 201
	listen a 80
	both_ways c 10.99.0.201 $ACCESS4
	both_ways c fd00:99::201 $ACCESS6
	[[ $(on_host a sysctl -n "net.ipv4.conf.$(device).arp_"{ignore,announce} "net.ipv6.conf.$(device).accept_ra" | paste -sd' ') == '1 2 0' ]]
	# As `sysctl --system` may, so that only the filter is left.
	on_host a sysctl -qw net.ipv4.conf.{all,"$(device)"}.rp_filter=0 net.ipv4.conf.{all,"$(device)"}.forwarding=1 net.ipv6.conf.all.forwarding=1

	# The witness sends to the device's MAC address, and then to the parent's.
	for mac in "$(device)" eth0; do
		mac=$(on_host a ip -j link show "$mac" | jq -r '.[0].address')
		for address in $ACCESS4 $ACCESS6; do
			on_host witness ip neighbour replace "$address" dev eth0 lladdr "$mac"
			not connects witness "$address" 80
		done
	done

	# A machine behind the host, with routes in both directions.
	host_link a back witness back
	on_host a ip address add 192.0.2.1/24 dev back
	on_host witness sh -ec 'ip address add 192.0.2.2/24 dev back; ip route add 10.99.0.201 via 192.0.2.1'
	at c ip route add 192.0.2.0/24 via $ACCESS4
	listen witness 80
	wait_for connects a 192.0.2.2 80
	not connects c 192.0.2.2 80
	not connects witness 10.99.0.201 80
	# The filter is what stops them.
	on_host a sh -ec 'nft flush chain inet heddle $0-in; nft flush chain inet heddle $0-forward' "$(device)"
	wait_for connects c 192.0.2.2 80
	wait_for connects witness $ACCESS4 80
}

@test "published ports and bridge containers are forwarded only with host-access-forward, and the LAN gains nothing" {
	local address mac name
	need_dockerd
	docker_host a
	create_lan -o host-access=$ACCESS4,$ACCESS6
	heddle a network create --ipv6 web
	heddle a network create --allow-egress none --allow-ingress 192.0.2.0/24 listed
	join c 201
	container_attach a app --network web -p 8080:80 -p 127.0.0.1:8081:80
	container_attach a shut --network listed -p 8082:80
	track_namespace app a app
	track_namespace shut a shut
	run_on a plain bridge --stop-timeout 0 -p 8083:80
	track plain
	for name in app shut plain; do listen $name 80; done
	not connects c $ACCESS4 8080
	not connects app 10.99.0.201 80
	run_why_fix 'app 10.99.0.201:80' 'only for this host itself, not for app'
	wait_for connects app 10.99.0.201 80
	heddle a network update --opt-rm host-access-forward lan
	[[ $(on_host a nft list chains) != *"$(device)-nat"* ]]
	run_why_fix "c $ACCESS4:8080" 'forwards nothing, so it does not lead to the published port of app'

	for address in $ACCESS4 $ACCESS6; do wait_for connects c "$address" 8080; done
	wait_for connects c $ACCESS4 8083
	wait_for arrives_from app 10.99.0.201 udp $ACCESS4
	wait_for arrives_from app fd00:99::201 tcp $ACCESS6
	wait_for arrives_from plain 10.99.0.201 tcp $ACCESS4
	wait_for heddle a why c $ACCESS4:8080
	wait_for heddle a why app 10.99.0.201:80
	is_intact
	not connects c $ACCESS4 8081
	not connects c $ACCESS4 8082
	not connects shut 10.99.0.201 80
	at c ip route add "$(docker_ip a plain bridge)" via $ACCESS4
	not connects c "$(docker_ip a plain bridge)" 80

	docker a network create own
	run_on a late own --stop-timeout 0
	track late
	heddle a repair
	wait_for connects late 10.99.0.201 80

	# The LAN gets no port at these addresses, by either MAC address.
	for mac in "$(device)" eth0; do
		mac=$(on_host a ip -j link show "$mac" | jq -r '.[0].address')
		for address in $ACCESS4 $ACCESS6; do
			on_host witness ip neighbour replace "$address" dev eth0 lladdr "$mac"
			not connects witness "$address" 8080
		done
	done
	# Nor does it get to the containers through the host, also from a bridge with a name like Docker's.
	host_link a back witness back
	on_host a sh -ec 'ip link add br-ace up type bridge; ip link set back master br-ace; ip address add 192.0.2.1/24 dev br-ace
		iptables -P FORWARD ACCEPT'
	on_host witness ip address add 192.0.2.2/24 dev back
	heddle a repair
	for address in 10.99.0.1 192.0.2.1; do
		on_host witness ip route replace 10.99.0.201 via $address
		not connects witness 10.99.0.201 80
	done
	# The filter is what stops it.
	on_host a nft flush chain inet heddle "$(device)-forward"
	wait_for connects witness 10.99.0.201 80

	fails_with 'host-access-forward needs host-access' heddle a network update --opt-rm host-access lan
	heddle a network update --opt-rm host-access --opt-rm host-access-forward lan
	is_removed
}

@test "repair restores the host access device, its addresses, routes, sysctls and filter" {
	local dev damage
	create_lan -o host-access=$ACCESS4,$ACCESS6
	join c 201
	listen a 80
	dev=$(device)
	for damage in "ip link delete $dev" "ip link set $dev down" "ip address flush dev $dev" "ip -6 route flush proto 104" \
		"sysctl -qw net.ipv4.conf.$dev.arp_ignore=0" "ip link set $dev mtu 1400" "nft flush ruleset"; do
		on_host a sh -c "$damage"
		not is_intact
		heddle a repair
		is_intact
		wait_for connects a 10.99.0.201 80
		wait_for connects c $ACCESS6 80
	done

	on_host a ip route flush proto 104
	run_why_fix 'host 10.99.0.201:80' "this host's route to c is missing"
	wait_for connects a 10.99.0.201 80

	repair_watch a
	for damage in "ip route flush proto 104" "ip link delete $dev" "ip -6 route flush proto 104"; do
		on_host a sh -c "$damage"
		wait_for has_routes '10.99.0.201 fd00:99::201'
	done
}
has_routes() { [[ $(routes) == "$1" ]]; }

@test "repair restores the filter of a device whose network has no container, and the package's removal deletes both" {
	create_lan -o host-access=$ACCESS4,$ACCESS6
	container_attach a c --network lan
	heddle a detach c
	heddle a network update -o host-access-forward=true lan
	[[ $(on_host a sysctl -n "net.ipv4.conf.$(device).forwarding") == 1 ]]
	heddle a network update --opt-rm host-access-forward lan
	[[ $(on_host a sysctl -n "net.ipv4.conf.$(device).forwarding") == 0 ]]
	listen a 80
	on_host a nft flush ruleset
	wait_for connects witness $ACCESS4 80
	not is_intact
	not has_chains
	heddle a repair
	is_intact
	not connects witness $ACCESS4 80

	# As a saved firewall configuration does.
	on_host a sh -ec 'rules=$(nft list ruleset); nft flush ruleset; echo "$rules" | nft -f -'
	has_chains
	prerm() { on_host a sh -ec 'prerm=$1; set -- nothing; . "$prerm"; remove_host_access' sh "$TOP_DIR/debian/heddle.prerm"; }
	heddle a attach --network lan c
	prerm
	has_chains
	[[ -n $(device) ]]
	heddle a detach c
	prerm
	is_removed

	heddle a attach --network lan c
	heddle a detach c
	repair_watch a
	# The watcher's first pass may restore it the first time.
	for _ in 1 2; do
		on_host a nft flush ruleset
		wait_for has_chains
	done
}
has_chains() { [[ $(on_host a nft list ruleset) == *"$(device)-in"* ]]; }

# run_why_fix QUERY TEXT: why's answer has TEXT; runs the command of heddle that it suggests
run_why_fix() {
	local answer fix
	# shellcheck disable=SC2086 # two words
	answer=$(heddle a why $1) || :
	[[ $answer == *"$2"* ]] || fail "why says: $answer"
	read -ra fix < <(sed -n 's/^ *heddle //p' <<<"$answer")
	heddle a "${fix[@]}"
}

@test "why suggests host-access, update changes and removes it, and it goes with the network and with restore-host" {
	create_lan
	join c 201
	listen a 80
	run_why_fix 'host 10.99.0.201:80' 'this host reaches it only with the option host-access'
	both_ways c 10.99.0.201 10.99.0.207
	run_why_fix 'c [fd00:99::1]:80' 'at an unused address of the LAN, such as fd00:99::207'
	both_ways c fd00:99::201 fd00:99::207
	wait_for heddle a why host 10.99.0.201:80
	wait_for heddle a why c 10.99.0.207:80
	fails_with 'reach this host only at 10.99.0.207' heddle a why c 10.99.0.1:80
	heddle a network create web
	container_attach a other --network web
	fails_with 'only for this host itself, not for other' heddle a why other 10.99.0.201:80
	heddle a network connect lan other
	wait_for heddle a why other 10.99.0.201:80
	heddle a detach other

	heddle a network update -o host-access=$ACCESS4 -o mtu=1400 lan
	both_ways c 10.99.0.201 $ACCESS4
	[[ $(routes) == 10.99.0.201 && $(on_host a ip address show "$(device)") == *'mtu 1400'* && $(on_host a ip address) != *[.:]207/* ]]
	is_intact
	heddle a network update --opt-rm host-access lan
	is_removed
	is_intact

	# The container's ADD knew nothing of the option.
	heddle a network update -o host-access=$ACCESS4 lan
	heddle a detach c
	[[ -z $(routes) && -n $(device) ]]
	heddle a network update --opt-rm host-access lan
	is_removed

	heddle a network update -o host-access=$ACCESS4 lan
	heddle a attach --network lan c
	heddle a detach c
	heddle a restore-host
	is_removed

	container_attach a dead --network lan
	on_host a ip netns delete dead
	gc_removes_routes() { heddle a gc && has_routes ''; }
	wait_for gc_removes_routes
	[[ -n $(device) ]]
	heddle a network rm lan
	is_removed

	create_lan -o host-access=$ACCESS4
	heddle a attach --network lan c
	heddle a detach c
	on_host a sh -c 'rm /etc/cni/net.d/*lan.conflist'
	heddle a gc
	is_removed
}

@test "a pinned container, as a rootless one is, has host access too" {
	create_lan -o host-access=$ACCESS4,$ACCESS6
	on_host a sh -c 'sed -i '"'"'s/"hostAccess"/"pinned": true, &/'"'"' /etc/cni/net.d/*lan.conflist'
	join c 201
	listen a 80
	[[ $(at c ip -d link show eth0) == *veth* ]]
	both_ways c 10.99.0.201 $ACCESS4
	both_ways c fd00:99::201 $ACCESS6
	is_intact
}

@test "host-access is refused for a taken address, an unsuitable mode or parent, and beside the user's own macvlan" {
	on_host witness sh -ec 'ip address add 10.99.0.77/24 dev eth0; ip address add fd00:99::77/64 dev eth0 nodad'
	fails_with 'must be an unused IPv4 address' create_lan -o host-access=true
	fails_with 'not in a subnet of the network' create_lan -o host-access=192.0.2.1
	fails_with 'it is the gateway' create_lan -o host-access=10.99.0.2
	fails_with 'already an address of this host' create_lan -o host-access=10.99.0.1
	fails_with 'needs macvlan_mode=bridge' create_lan -o host-access=$ACCESS4 -o macvlan_mode=private
	fails_with 'by DHCP' heddle a network create -d macvlan -o parent=eth0 -o host-access=$ACCESS4 lan
	fails_with 'lo is not an Ethernet interface' create_lan -o host-access=$ACCESS4 -o parent=lo
	on_host a sh -ec 'ip link add br0 type bridge; ip link add port master br0 type veth peer name far'
	fails_with 'port is a port of br0' create_lan -o host-access=$ACCESS4 -o parent=port
	on_host a sh -ec 'ip link add shim link eth0 up type macvlan mode bridge; ip route add 10.99.0.200/29 dev shim'
	fails_with 'ip link delete shim' create_lan -o host-access=$ACCESS4
	on_host a ip link delete shim

	create_lan
	join c 201
	fails_with 'leased to a container of network lan' heddle a network update -o host-access=10.99.0.201 lan
	wait_for is_refused 10.99.0.77
	wait_for is_refused fd00:99::77
	is_removed

	heddle a network update -o host-access=$ACCESS4 lan
	container_new a d
	fails_with $ACCESS4 heddle a attach --network lan --ip $ACCESS4 d
}
# A probe waits only briefly for an answer, which a loaded machine may miss.
is_refused() { [[ $(heddle a network update --dry-run -o "host-access=$1" lan 2>&1) == *"$1 is in use by "* ]]; }
