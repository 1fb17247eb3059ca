#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# netavark.bats - Podman 5's driver, called as netavark calls it
#
# The host is a network and a mount namespace with its own networks, leases and /run.  podman_create and podman_start
# handle the driver's responses as Podman does; tests/system/debian-13/podman5.bats uses the real Podman.
#
# covers: drivers/podman/* host/networks/netavark.* lib/names/{aardvark-file,per-network-server-address}.* libexec/names/aardvark.*
# covers: host/engines/podman-network-dir.* host/networks/router-conflict.*
# covers: lib/interface/default-route-order.* lib/firewall/ports/udp-reply-source.* tests/stored/podman-*
# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell; variables of tests/lib

bats_require_minimum_version 1.5.0
load ../../lib/cni
load ../../lib/cluster

NETWORKS=/etc/containers/networks

setup() {
	lab_setup
	hosts_setup
	host_make a
	lab_use_host a
	host_mount_etc a
	on_host a mkdir -p /run/netns /run/lock /var/lib/cni "$NETWORKS"
	HOST_ENTER[a]="-- env CNI_PATH=$PLUGINS"
	DRIVER=${HEDDLE%/*}/netavark/heddle
}
teardown() {
	hosts_teardown
	lab_teardown
}

# ---- what Podman does -------------------------------------------------------

driver() { capture feed "$1" on_host a "$DRIVER" "${@:2}"; }

# podman_json NAME [FILTER]: what `podman network create --driver heddle NAME` gives to the driver
podman_json() {
	jq -nc --arg name "$1" --arg id "$(printf 'id of %s' "$1" | sha256sum | cut -d' ' -f1)" \
		'{name: $name, id: $id, driver: "heddle", created: "0001-01-01T00:00:00Z", ipv6_enabled: false,
		  internal: false, dns_enabled: false} | '"${2:-.}"
}

# podman_create NAME [FILTER]: Podman saves the response unchanged
podman_create() {
	driver "$(podman_json "$@")" create
	((status != 0)) || on_host a sh -c 'cat >"$0"' "$NETWORKS/$1.json" <<<"$out"
}

# call_json CONTAINER NETWORK [FILTER]: the request for setup and teardown
call_json() {
	on_host a cat "$NETWORKS/$2.json" | jq -c --arg name "$1" --arg id "$(printf %s "$1" | sha256sum | cut -d' ' -f1)" \
		'{container_id: $id, container_name: $name, port_mappings: null, network: .,
		  network_options: {aliases: [$id[:12]], interface_name: "eth0", static_ips: null, static_mac: null,
		                    options: null}} | '"${3:-.}"
}

# podman_start CONTAINER NETWORK [FILTER]: in a namespace of that name
podman_start() {
	on_host a test -e "/run/netns/$1" || on_host a ip netns add "$1"
	driver "$(call_json "$@")" setup "/run/netns/$1"
}
podman_stop() { driver "$(call_json "$@")" teardown "/run/netns/$1"; }

# ---- assertions -------------------------------------------------------------

ip_of() { jq -r '.interfaces.eth0.subnets[0].ipnet | sub("/.*"; "")' <<<"$out"; }
# The kernel removes a namespace in the background.
no_ports() { [[ -z $(on_host a ip -oneline link show type veth) ]]; }
bridges() { on_host a ip -json link show type bridge | jq -r '.[].ifname'; }
cached() { on_host a find /var/lib/cni -type f ! -name '.*' ! -name lock ! -name 'last_reserved_ip.*'; }

# refused TEXT...: the output is one object with only an error, which contains every TEXT
refused() {
	local text
	((status == 1)) || fail "it should be refused"
	jq_true 'keys == ["error"] and (.error | type == "string")' <<<"$out" >/dev/null || fail "Podman accepts only {\"error\":\"text\"}"
	for text; do
		[[ $(jq -r .error <<<"$out") == *"$text"* ]] || fail "it should have: $text"
	done
}

nothing_left() {
	[[ -z $(bridges) ]] || fail "a bridge is left: $(bridges)"
	[[ -z $(cached) ]] || fail "files are left: $(cached)"
	[[ -z $(nft_elements) ]] || fail "elements are left: $(nft_elements)"
}

# ---- networks ---------------------------------------------------------------

@test "info: prints the version, and is the default command" {
	driver '' info
	assert_json '.api_version == "1.0.0" and .version'
	driver ''
	assert_json '.api_version == "1.0.0"'
}

@test "create: host_binding_ipv4 is stored by Docker's name" {
	podman_create bound '.options = {host_binding_ipv4: "127.0.0.1"}'
	assert_json '.options == {"com.docker.network.bridge.host_binding_ipv4": "127.0.0.1"}'
}

@test "create: a network without a subnet gets a free one" {
	podman_create first
	assert_ok
	assert_json '.subnets == [{subnet: "10.48.0.0/20", gateway: "10.48.0.1"}]
		and .ipam_options.driver == "none" and (.network_interface | startswith("hb-"))'
	podman_create second '.ipv6_enabled = true'
	assert_json '.subnets[0].subnet == "10.48.16.0/20" and (.subnets[1].subnet | startswith("fd")) and .ipv6_enabled'
}

@test "create: a subnet, bridge or name of another network is refused" {
	capture heddle a network create --subnet 10.44.0.0/24 web
	podman_create looms '.subnets = [{subnet: "10.44.0.0/25"}]'
	refused 'Pool overlaps' 'the network web has 10.44.0.0/24'
	podman_create web
	refused 'network with name web already exists' '-o network='
	podman_create looms '.subnets = [{subnet: "10.45.0.0/24"}] | .network_interface = "br7"'
	assert_ok
	podman_create more '.subnets = [{subnet: "10.45.0.128/25"}]'
	refused 'the network looms has 10.45.0.0/24'
	podman_create more '.network_interface = "br7"'
	refused 'same bridge name'
	capture heddle a network create --subnet 10.45.0.0/16 more
	((status == 1)) && [[ $errout == *"looms has 10.45.0.0/24"* ]] || fail "the command looks there, too"
}

@test "create: the LAN's subnet is refused; after --force, the warning and doctor say that the host takes its router's address" {
	local taken="the host takes the router's address"
	on_host a ip link add lan0 up type veth peer name lan1
	on_host a ip link set lan1 up
	on_host a ip address add 192.168.7.10/24 dev lan0
	on_host a ip route replace default via 192.168.7.1
	podman_create app '.subnets = [{subnet: "192.168.7.0/25"}]'
	[[ $status != 0 && $out == *'overlaps the LAN'*'heddle network create --force'* ]] || fail "it is not refused"

	capture heddle a network create --force --subnet 192.168.7.128/25 beside
	[[ $status == 0 && $errout == *overlaps* && $errout != *"$taken"* ]] || fail "its gateway is not the router"
	capture heddle a network create --force --subnet 192.168.7.0/25 app
	[[ $status == 0 && $errout == *"gateway 192.168.7.1 of network app is this host's router on lan0: $taken"* ]] || fail "no warning"
	podman_create app '.options = {network: "app"} | .dns_enabled = true'
	assert_ok
	podman_start one app
	assert_ok
	capture heddle a doctor --json
	assert_json '[.[] | select(.finding | contains($taken))] | length == 1 and (.[0].finding | contains("192.168.7.1 of app"))' \
		--arg taken "$taken"
}

# move_networks SETTING…: containers.conf has these lines in its table [network], and names another directory
move_networks() {
	NETWORKS=/var/lib/moved
	on_host a mkdir -p "$NETWORKS"
	printf '%s\n' '[network]' "network_config_dir = '$NETWORKS'" "$@" | on_host a tee /etc/containers/containers.conf >/dev/null
}

@test "the driver follows network_config_dir, and the command does so if Podman uses netavark" {
	move_networks
	podman_create shop '.subnets = [{subnet: "10.44.0.0/24"}]'
	on_host a rm -rf /run/heddle # with the reservation of that subnet
	podman_create blog '.subnets = [{subnet: "10.44.0.0/24"}]'
	refused 'the network shop has 10.44.0.0/24'

	not heddle a network inspect shop
	on_host a sh -ec 'mkdir -p /var/lib/containers/storage; printf netavark >/var/lib/containers/storage/defaultNetworkBackend'
	heddle a network inspect shop
	not heddle a --podman-conf-dir /etc/containers/networks network inspect shop
	not heddle a --cni-conf-dir "$NETWORKS/" network inspect --format '{{.IPAM.Config}}' shop
	on_host a ip netns add box
	heddle a attach --network shop box
	heddle a detach box
	move_networks 'network_backend = "cni"'
	not heddle a network inspect shop
}

@test "a user's networks follow the graph root of storage.conf" {
	as_user() {
		on_host a setpriv --reuid 65534 --regid 65534 --clear-groups env -i "$KEEP_SANITIZER_LOG" HOME=/run/home /proc/self/fd/9 "$@" 9<"$HEDDLE"
	}
	local root
	on_host a mkdir -p /run/home/.config/containers
	for root in 65534 own; do
		NETWORKS=/run/home/$root/networks
		on_host a mkdir -p "$NETWORKS"
		podman_create "in-$root"
	done
	on_host a chown -R 65534 /run/home
	on_host a tee /etc/containers/storage.conf <<<$'[storage]\ngraphroot = "/run/home/own"\nrootless_storage_path = "$HOME/$UID"'
	[[ $(as_user network ls --filter name=^in- --format '{{.Name}}') == in-65534 ]]
	on_host a tee /run/home/.config/containers/storage.conf <<<$'[storage]\ngraphroot = "${HOME}/own"'
	[[ $(as_user network ls --filter name=^in- --format '{{.Name}}') == in-own ]]
}

@test "create: an invalid setting is rejected by name" {
	podman_create looms '.options = {mtux: "1400"}'
	refused 'unknown option mtux'
	podman_create looms '.ipam_options = {driver: "dhcp"}'
	refused 'IPAM driver dhcp'
	podman_create looms '.network_dns_servers = ["169.254.53.53"]'
	refused "DNS server 169.254.53.53 is heddle's own"
	podman_create looms '.routes = [{destination: "10.9.0.0/16", gateway: "here"}]'
	refused 'routes[0].gateway'
	podman_create looms '.options = {"com.docker.network.bridge.name": "br1"} | .network_interface = "br2"'
	refused 'contradicts --interface-name br2'
	podman_create looms '.options = {network: "nope"}'
	refused 'network nope not found'
	driver '{"name":' create
	refused 'JSON'
	driver '{}' destroy
	refused 'unknown command destroy'
	driver '{}' setup
	refused 'path of a network namespace'
}

@test "create: an option of another driver and a second subnet are refused with advice, and a bare isolate is accepted" {
	podman_create lan '.options = {parent: "eth0"}'
	refused 'option parent is for macvlan networks' 'heddle network create --driver macvlan'
	podman_create wide '.options = {vni: "7"}'
	refused 'heddle network create --driver overlay'
	podman_create two '.subnets = [{subnet: "10.45.0.0/24"}, {subnet: "10.46.0.0/24"}]'
	refused 'the driver heddle supports one subnet per address family'
	podman_create apart '.options = {isolate: ""}'
	assert_json '.options == {isolate: "true"}'
}

@test "create: a label heddle.opt.OPTION is validated and stored like the option, and must not contradict it" {
	podman_create jobs '.labels = {"heddle.opt.allow-egress": "none", "heddle.opt.metric": "50", "heddle.opt.dns": "true", team: "a"}'
	assert_json '.options == {"allow-egress": "none", metric: "50", dns: "true"} and (.labels | length) == 4'
	podman_create same '.labels = {"heddle.opt.icc": "0", "heddle.opt.mtu": "1400"} | .options = {icc: "false", "com.docker.network.driver.mtu": "1400"}'
	assert_ok
	podman_create bad '.labels = {"heddle.opt.alow-egress": "none"}'
	refused 'unknown option alow-egress' 'did you mean allow-egress'
	podman_create bad '.labels = {"heddle.opt.mtu": "9"}'
	refused 'invalid MTU'
	podman_create bad '.labels = {"heddle.opt.allow-egress": "none"} | .options = {"allow-egress": "all"}'
	refused 'label heddle.opt.allow-egress=none contradicts option allow-egress=all'
	podman_create bad '.labels = {"heddle.opt.mtu": "1300"} | .options = {"com.docker.network.driver.mtu": "1400"}'
	refused 'under another name, with a different value'
}

# ---- containers -------------------------------------------------------------

@test "containers reach each other, and the bridge is removed with the last one" {
	local one two
	podman_create lows-network '.subnets = [{subnet: "192.168.1.0/24",
		lease_range: {start_ip: "192.168.1.129", end_ip: "192.168.1.255"}}]'
	podman_start one lows-network
	assert_ok
	assert_json '.interfaces.eth0.subnets[0].gateway == "192.168.1.1" and (.interfaces.eth0.mac_address | length == 17)'
	one=$(ip_of)
	podman_start two lows-network
	two=$(ip_of)
	[[ $one == 192.168.1.129 && $two == 192.168.1.130 ]] || fail "addresses are of the range: $one $two"
	in_container a one ping -n -c1 -W10 "$two"
	in_container a two ping -n -c1 -W10 192.168.1.1

	podman_stop one lows-network
	assert_silent
	in_container a two ping -n -c1 -W10 192.168.1.1
	podman_stop two lows-network
	assert_silent
	nothing_left
	podman_stop two lows-network # a second time
	assert_silent
}

# results_read CONTAINER: how many cached results its teardown opens
results_read() {
	call_json "$1" lows | on_host a env ASAN_OPTIONS=detect_leaks=0 strace -qq -e trace=openat -o "$BATS_TEST_TMPDIR/strace" "$DRIVER" teardown "/run/netns/$1"
	grep -c '"lows-.* = [0-9]' "$BATS_TEST_TMPDIR/strace"
}

@test "a teardown does not read the results of all other containers" {
	local i few
	podman_create lows
	for i in 1 2 3; do podman_start "c$i" lows; done
	few=$(results_read c1)
	for i in 4 5 6 7 8; do podman_start "c$i" lows; done
	((few > 0 && $(results_read c2) <= few)) || fail "$(<"$BATS_TEST_TMPDIR/strace")"
}

@test "requested addresses, MAC and interface name are applied, in both families" {
	podman_create six '.subnets = [{subnet: "10.81.0.0/24"}, {subnet: "fd00:81::/64"}] | .options = {mtu: "1400"}
		| .routes = [{destination: "10.99.0.0/16", gateway: "10.81.0.5", metric: 100}]'
	podman_start s1 six '.network_options += {interface_name: "net7", static_mac: "02:00:00:00:00:77",
		static_ips: ["10.81.0.77", "fd00:81::77"]}'
	assert_ok
	assert_json '.interfaces.net7 == {mac_address: "02:00:00:00:00:77", subnets: [
		{ipnet: "10.81.0.77/24", gateway: "10.81.0.1"}, {ipnet: "fd00:81::77/64", gateway: "fd00:81::1"}]}'
	[[ $(in_container a s1 cat /sys/class/net/net7/mtu) == 1400 ]]
	[[ $(in_container a s1 ip route show 10.99.0.0/16) == '10.99.0.0/16 via 10.81.0.5 dev net7 metric 100'* ]]
	in_container a s1 ping -n -c1 -W10 fd00:81::1
	podman_start s2 six '.network_options.static_ips = ["10.82.0.5"]'
	refused 'no configured subnet contains IP address 10.82.0.5'
	podman_start s2 six '.network_options.options = {vrf: "blue"}'
	refused 'option vrf'
}

@test "a fixed address does not steer the automatic ones, except on a hand-written conflist" {
	local net subnet next
	podman_create own '.subnets = [{subnet: "10.44.0.0/24"}]'
	heddle a network create --subnet 10.45.0.0/24 --disable-dns made
	jq -n '{cniVersion: "1.0.0", name: "written", plugins: [{type: "bridge", bridge: "written0", isGateway: true,
		ipam: {type: "host-local", subnet: "10.46.0.0/24"}}]}' | on_host a tee /etc/cni/net.d/written.conflist
	for net in made written; do podman_create "to-$net" ".options = {network: \"$net\"}"; done
	while read -r net subnet next; do
		podman_start "fixed-$net" "$net" ".network_options.static_ips = [\"$subnet.200\"]"
		assert_ok
		podman_start "any-$net" "$net"
		[[ $(ip_of) == "$subnet.$next" ]] || fail "the address after a fixed one on $net"
	done <<-END
		own 10.44.0 2
		to-made 10.45.0 2
		to-written 10.46.0 201
	END
}

@test "Podman and heddle attach share one network without duplicate addresses" {
	podman_create looms '.subnets = [{subnet: "10.44.0.0/29"}]'
	podman_start one looms
	[[ $(ip_of) == 10.44.0.2 ]] || fail "the first address"
	on_host a ip netns add two
	capture heddle a attach --network looms --format '{{.IPAddress}}' two
	[[ $out == 10.44.0.3/29 ]] || fail "the next one"
	podman_start three looms '.network_options.static_ips = ["10.44.0.3"]'
	refused '10.44.0.3'
	podman_stop one looms
	in_container a two ping -n -c1 -W10 10.44.0.1
	capture heddle a detach two
	assert_ok
}

@test "a setup that fails leaves nothing" {
	podman_create looms '.subnets = [{subnet: "10.44.0.0/24"}]'
	local port='.port_mappings = [{host_ip: "", host_port: 8080, container_port: 80, protocol: "tcp", range: 1}]'
	podman_start one looms "$port"
	podman_start two looms "$port"
	refused 8080
	podman_stop one looms
	nothing_left
}

@test "published ports: ranges, several protocols, and networks that publish none" {
	local ports='.port_mappings = [
		{host_ip: "", host_port: 8081, container_port: 80, protocol: "tcp", range: 1},
		{host_ip: "", host_port: 9000, container_port: 9000, protocol: "tcp,udp", range: 3},
		{host_ip: "127.0.0.1", host_port: 8082, container_port: 81, protocol: "udp", range: 1}]'
	outside_add
	podman_create looms '.subnets = [{subnet: "10.44.0.0/24"}]'
	podman_create inner '.subnets = [{subnet: "10.45.0.0/24"}] | .internal = true'
	podman_start one inner "$ports"' | .network_options.interface_name = "eth1"'
	assert_ok
	podman_start one looms "$ports"
	assert_ok
	capture heddle a ps --format '{{.Network}} {{.Ports}}'
	[[ $out == *'looms 8081->80/tcp'*'9000-9002->9000-9002/tcp'*'127.0.0.1:8082->81/udp'* ]] || fail "all of them"
	on_host a ip netns exec one socat TCP4-LISTEN:9002,reuseaddr SYSTEM:'echo here' 3>&- &
	lab_kill_later $!
	wait_for_server tcp 9002 in_container a one
	[[ $(read_from outside TCP4:203.0.113.1:9002) == here ]]
	podman_stop one looms "$ports"
	podman_stop one inner "$ports"' | .network_options.interface_name = "eth1"'
	[[ -z $(nft_elements) ]] || fail "elements are left"
}

@test "rootless: published ports are open at the container's address only for the forwarder pasta" {
	local dir=$BATS_TEST_TMPDIR/networks ip port ports='.port_mappings = [
		{host_ip: "", host_port: 8080, container_port: 80, protocol: "tcp", range: 1},
		{host_ip: "127.0.0.1", host_port: 8081, container_port: 81, protocol: "tcp", range: 1}]'
	# The shell stands in for netavark, and outside for pasta.
	rootless() {
		capture feed "$(call_json one looms "$ports")" on_host a env _CONTAINERS_ROOTLESS_UID=1000 \
			sh -c '"$0" "$1" /run/netns/one; exit' "$DRIVER" "$1" --config "$dir"
		assert_ok
	}
	answers_at() { [[ $(in_ns outside socat -u "TCP4:$ip:$1,connect-timeout=${2:-30}" - 2>/dev/null) == here ]]; }
	outside_add
	in_ns outside ip route replace 10.44.0.0/24 via 203.0.113.1
	podman_create looms '.subnets = [{subnet: "10.44.0.0/24"}]'
	on_host a ip netns add one
	for port in 80 81 82; do
		host_background a nsenter --net=/run/netns/one socat "TCP4-LISTEN:$port,reuseaddr,fork" SYSTEM:'echo here'
		lab_kill_later $!
		wait_for_server tcp "$port" in_container a one
	done
	rootless setup
	ip=$(ip_of)
	not answers_at 80 0.3
	rootless teardown

	mkdir -p "$dir/rootless-netns"
	touch "$dir/rootless-netns/pasta.sock"
	rootless setup
	ip=$(ip_of)
	answers_at 80
	answers_at 81
	not answers_at 82 0.3
	# A container on one of Podman's own networks.
	on_host a sh -ec '
		ip netns add own
		ip link add podman1 up type bridge
		ip address add 10.89.0.1/24 dev podman1
		ip link add own0 up master podman1 type veth peer name eth0 netns own
		ip -n own address add 10.89.0.2/24 dev eth0
		ip -n own link set eth0 up
		ip -n own route add default via 10.89.0.1'
	wait_for in_container a own socat -u TCP4:10.89.0.1:8080,connect-timeout=5 -
	fails_with 'timed out' in_container a own socat -u "TCP4:$ip:81,connect-timeout=0.5" -
	rootless teardown
	[[ -z $(nft_elements) ]] || fail "elements are left"
}

@test "reload: teardown and setup work on a running container" {
	local ip mac wish
	podman_create looms
	podman_start one looms
	ip=$(ip_of) mac=$(jq -r .interfaces.eth0.mac_address <<<"$out")
	on_host a nft flush ruleset
	wish=".network_options += {static_ips: [\"$ip\"], static_mac: \"$mac\"}"
	podman_stop one looms
	podman_start one looms "$wish"
	assert_ok
	[[ $(ip_of) == "$ip" && $(jq -r .interfaces.eth0.mac_address <<<"$out") == "$mac" ]]
	in_container a one ping -n -c1 -W10 "$(jq -r '.interfaces.eth0.subnets[0].gateway' <<<"$out")"
}

@test "a container whose namespace is gone can be torn down, and start again" {
	podman_create looms '.subnets = [{subnet: "10.44.0.0/29"}]'
	podman_start one looms
	on_host a ip netns del one
	podman_start one looms
	assert_ok
	on_host a ip netns del one
	podman_stop one looms
	assert_silent
	nothing_left
}

@test "a container starts again after Podman was killed between its setup and Podman's own record" {
	podman_create looms '.subnets = [{subnet: "10.44.0.0/29"}]'
	podman_create inner '.subnets = [{subnet: "10.45.0.0/29"}] | .internal = true'
	podman_start one looms '.port_mappings = [{host_ip: "", host_port: 8080, container_port: 80, protocol: "tcp", range: 1}]'
	podman_start one inner '.network_options.interface_name = "eth1"'
	# Podman creates another namespace, and the first one stays mounted.
	on_host a ip netns add again
	driver "$(call_json one looms '.port_mappings = [{host_ip: "", host_port: 8080, container_port: 80, protocol: "tcp", range: 1}]')" \
		setup /run/netns/again
	assert_ok
	driver "$(call_json one inner '.network_options.interface_name = "eth1"')" setup /run/netns/again
	assert_ok
	in_container a again ping -n -c1 -W10 10.44.0.1
	[[ $(in_container a one ip -brief link show type veth) == '' ]] || fail "the earlier namespace has interfaces"
	capture heddle a ps --format '{{.Name}} {{.Network}}'
	[[ $out == 'one inner'$'\n''one looms' ]] || fail "the container is on each network once"
	driver "$(call_json one looms)" teardown /run/netns/again
	assert_silent
	driver "$(call_json one inner '.network_options.interface_name = "eth1"')" teardown /run/netns/again
	assert_silent
	nothing_left
}

@test "a network created by an earlier release still works" {
	on_host a sh -c "cat >$NETWORKS/lows-network.json" <"$TOP_DIR/tests/stored/podman-1.json"
	podman_start one lows-network
	assert_ok
	assert_json '.interfaces.eth0.subnets[0] == {ipnet: "192.168.1.129/24", gateway: "192.168.1.1"} and
		(.interfaces.eth0.subnets | length) == 2 and .dns_server_ips[0] == "169.254.53.53"'
	[[ $(in_container a one ip route show) == *'default via 192.168.1.1 dev eth0 metric 50'*'10.99.0.0/16 via 192.168.1.5 dev eth0 metric 100'* ]]
	capture heddle a network inspect --format '{{.Labels.team}} {{.Internal}}' lows-network
	[[ $out == 'a false' ]] || fail "its label is there"
	podman_stop one lows-network
	assert_silent
}

@test "a stored network whose DNS queries are bound to a tunnel keeps that" {
	on_host a sh -c "cat >$NETWORKS/tunnelled.json" <"$TOP_DIR/tests/stored/podman-2.json"
	podman_start one tunnelled
	assert_ok
	on_host a sh -c 'grep " servers=127.0.0.8 via=wg0" /run/heddle/names/*/tunnelled'
}

@test "a stored list with comments applies, and create keeps them" {
	on_host a sh -c "cat >$NETWORKS/builds.json" <"$TOP_DIR/tests/stored/podman-3.json"
	podman_start one builds
	assert_ok
	on_host a sh -c 'grep " listed=pypi.example" /run/heddle/names/*/builds'
	podman_create looms ".dns_enabled = true | .options = $(jq -c .options "$TOP_DIR/tests/stored/podman-3.json")"
	assert_json '.options["allow-egress"] == $stored[0].options["allow-egress"]' --slurpfile stored "$TOP_DIR/tests/stored/podman-3.json"
}

@test "create: host bits, a lease range with one bound, and mode=managed are accepted" {
	podman_create looms '.subnets = [{subnet: "10.81.0.1/24", lease_range: {start_ip: "10.81.0.50"}},
		{subnet: "fd00:1:2:3:4::/64", lease_range: {end_ip: "fd00:1:2:3::9"}}] | .options = {mode: "managed"}'
	assert_ok
	assert_json '[.subnets[].subnet] == ["10.81.0.0/24", "fd00:1:2:3::/64"]'
	podman_start one looms
	assert_json '[.interfaces.eth0.subnets[].ipnet] == ["10.81.0.50/24", "fd00:1:2:3::2/64"]'
}

@test "a port at ::1 does not keep a container from starting" {
	podman_create looms
	podman_start one looms '.port_mappings = [{host_ip: ("127.0.0.1", "::1"), host_port: 8080, container_port: 80, protocol: "tcp", range: 1}]'
	assert_ok
	capture heddle a ps --format '{{.Ports}}'
	[[ $out == '127.0.0.1:8080->80/tcp' ]] || fail "the other port is published"
}

@test "-o metric competes with 100 in both families, also on a network of heddle's" {
	capture heddle a network create --ipv6 --subnet 10.80.0.0/24 --subnet fd00:80::/64 --disable-dns web
	podman_create joined '.options = {network: "web"}'
	podman_create slow '.subnets = [{subnet: "10.81.0.0/24"}, {subnet: "fd00:81::/64"}] | .options = {metric: "200"}'
	podman_create fast '.subnets = [{subnet: "10.82.0.0/24"}, {subnet: "fd00:82::/64"}] | .options = {metric: "50"}'
	# Route lookups only: nothing is sent.
	exits() { for to in 192.0.2.1 2001:db8::1; do in_container a one ip -json route get $to; done | jq -r '.[].dev' | xargs; }
	podman_start one joined
	podman_start one slow '.network_options.interface_name = "eth1"'
	[[ $(exits) == 'eth0 eth0' ]] || fail "$(exits)"
	podman_start one fast '.network_options.interface_name = "eth2"'
	[[ $(exits) == 'eth2 eth2' ]] || fail "$(exits)"
	capture heddle a doctor
	assert_ok
}

@test "published ports of a container on several networks reply by TCP and UDP, whatever the metrics, with rp_filter=1" {
	local ports='.port_mappings = [{host_ip: "", host_port: 8080, container_port: 80, protocol: ("tcp", "udp"), range: 1}]'
	outside_add
	podman_create front '.subnets = [{subnet: "10.81.0.0/24"}, {subnet: "fd00:81::/64"}]'
	podman_create back '.subnets = [{subnet: "10.82.0.0/24"}, {subnet: "fd00:82::/64"}]'
	podman_create slow '.subnets = [{subnet: "10.83.0.0/24"}, {subnet: "fd00:83::/64"}] | .options = {metric: "200"}'
	metrics() { in_container a app ip -json "-$1" route show default | jq -r '.[] | "\(.dev):\(.metric)"' | xargs; }
	join() { podman_start app "$1" "$ports | .network_options.interface_name = \"$2\"" && assert_ok; }
	assert_replies() {
		local to protocol
		for to in 203.0.113.1 2001:db8::1; do
			for protocol in tcp udp; do
				[[ $(in_ns outside python3 "$PY_DIR/ports.py" ask $protocol $to 8080) == 'app 80 '* ]] ||
					fail "no reply by $protocol at $to"
			done
		done
		[[ $(metrics 4) == "$1" && $(metrics 6) == "$1" ]] || fail "default routes: $(metrics 4); $(metrics 6)"
		capture heddle a check app
		assert_ok
	}
	join front eth0
	in_container a app sysctl -qw net.ipv4.conf.{all,default,eth0}.rp_filter=1
	host_background a nsenter --net=/run/netns/app python3 "$PY_DIR/ports.py" serve app 80
	lab_kill_later $!
	wait_for_server udp 80 in_container a app
	# Among equal metrics the newest route is preferred.
	join back eth1
	assert_replies 'eth1:100 eth0:101'
	# An interface that repair recreates is the newest.
	in_container a app ip link delete eth0
	capture heddle a repair app
	assert_replies 'eth0:100 eth1:101'
	# The new network's own route may be the less preferred one.
	podman_stop app back '.network_options.interface_name = "eth1"'
	podman_stop app front "$ports"
	podman_start app back '.network_options.interface_name = "eth1"'
	join slow eth2
	assert_replies 'eth1:100 eth2:200'
}

@test "isolate=strict separates a network from those with isolate=false, in both directions and families" {
	podman_create vault '.subnets = [{subnet: "10.81.0.0/24"}, {subnet: "fd00:81::/64"}] | .options = {isolate: "strict"}'
	podman_create open '.subnets = [{subnet: "10.82.0.0/24"}, {subnet: "fd00:82::/64"}] | .options = {isolate: "false"}'
	podman_create shut '.subnets = [{subnet: "10.83.0.0/24"}, {subnet: "fd00:83::/64"}]'
	podman_start db vault
	podman_start replica vault
	podman_start other open
	podman_start usual shut
	local to
	for to in 10.83.0.2 fd00:83::2; do wait_for in_container a other "${PING_ONCE[@]}" $to; done
	for to in 10.81.0.2 fd00:81::2; do wait_for in_container a replica "${PING_ONCE[@]}" $to; done
	for to in 10.81.0.2 fd00:81::2; do unanswered in_container a other ping -n -c1 -W0.5 $to; done
	for to in 10.82.0.2 fd00:82::2; do unanswered in_container a db ping -n -c1 -W0.5 $to; done
	capture heddle a doctor
	assert_ok
	podman_stop db vault
	podman_stop replica vault
	podman_stop other open
	podman_stop usual shut
	nothing_left
}

# ---- names ------------------------------------------------------------------

NAMED='.dns_enabled = true'

# upstream: the host's name server, which answers 192.0.2.11
upstream() {
	on_host a sh -ec 'echo nameserver 127.0.0.1 >/run/resolv.conf; umount /etc/resolv.conf 2>/dev/null || :
		rm -f /etc/resolv.conf; cp /run/resolv.conf /etc/resolv.conf'
	background host "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/asked" 127.0.0.1=11
	wait_for 30 grep -qs ready "$BATS_TEST_TMPDIR/asked"
}

# answers <<<"CONTAINER NAME TYPE [OPTION…]: ANSWER": see dns.py
answers() {
	local wrong
	wrong=$(on_host a "$PY_DIR/dns.py" ask /run/netns/) || fail "$wrong"
}

own_server() { jq -r '.dns_server_ips[1]' <<<"$out"; }

@test "each network has its own stable DNS address, which still answers after the container leaves another" {
	local front back eth1='.network_options.interface_name = "eth1"'
	upstream
	podman_create front "$NAMED"' | .subnets = [{subnet: "10.81.0.0/24"}] | .internal = true'
	podman_create back "$NAMED"
	podman_start db front
	front=$(own_server)
	podman_start app front
	assert_json ".dns_server_ips == [\"169.254.53.53\", \"$front\", \"$front\", \"$front\"]"
	podman_start app back "$eth1"
	back=$(own_server)
	[[ $front != "$back" && $front$back =~ ^(169\.254\.53\.[12][0-9][0-9]){2}$ ]] || fail "$front and $back"
	answers <<<"app www.example.com A at=$back: NOERROR 192.0.2.11"
	podman_stop app back "$eth1"
	answers <<-END
		app db A at=$front: NOERROR 10.81.0.2
		app db A at=$front tcp: NOERROR 10.81.0.2
		app db A: NOERROR 10.81.0.2
	END
	on_host a nft flush ruleset
	capture heddle a repair
	answers <<<"app db A at=$front: NOERROR 10.81.0.2"

	# If two networks of one container hash to the same address, the second takes the next.
	in_container a app ip route add "$back" via 10.81.0.1
	podman_start app back "$eth1"
	[[ $(own_server) == 169.254.53.* && $(own_server) != "$back" && $(own_server) != "$front" ]] || fail "a third address"
}

# Podman removes whatever a departing network has returned.
@test "a container that has only the common server address is not given that by a second network" {
	podman_create front "$NAMED"
	podman_create back "$NAMED"
	podman_start app front
	in_container a app ip route del "$(own_server)"
	podman_start app back '.network_options.interface_name = "eth1"'
	assert_json '.dns_server_ips | length == 3 and all(test("^169.254.53.[12]..$"))'
}

@test "repair restores the route to a network's own server address" {
	local server
	podman_create inner "$NAMED"' | .subnets = [{subnet: "10.81.0.0/24"}] | .internal = true'
	# Podman names its namespaces so.
	podman_start netns-1 inner
	server=$(own_server)
	in_container a netns-1 ip link set eth0 down
	capture heddle a repair
	assert_ok
	answers <<<"netns-1 netns-1 A at=$server: NOERROR 10.81.0.2"
}

@test "an IPv6-only network has names, and NAME.dns.podman resolves" {
	upstream
	podman_create six "$NAMED"' | .subnets = [{subnet: "fd00:81::/64"}]'
	podman_start db six
	podman_start app six
	assert_json '.dns_server_ips[0] == "fd53:6865:6464:6c65::53"'
	answers <<-END
		app db AAAA: NOERROR fd00:81::2
		app db.dns.podman AAAA at=$(own_server): NOERROR fd00:81::2
		app db.dns.podman AAAA at=$(own_server) tcp: NOERROR fd00:81::2
		app nosuch.dns.podman AAAA: NXDOMAIN
	END

	# A container of another network gets nothing forwarded by using app's address.
	local server
	server=$(own_server)
	podman_create inner "$NAMED"' | .subnets = [{subnet: "fd00:82::/64"}] | .internal = true'
	podman_start guest inner
	wait_for in_container a guest "${PING_ONCE[@]}" fd00:82::1
	in_container a guest ip address add fd00:81::3/128 dev eth0 nodad
	in_container a guest ip route replace "$server" via fd00:82::1 src fd00:81::3
	answers <<<"guest www.example.com A at=$server wait=0.5: silence"
	[[ $(<"$BATS_TEST_TMPDIR/asked") == ready ]] || fail "nothing should be forwarded"
}

@test "a hostname with a trailing dot resolves, and one that is invalid in DNS only gives a warning" {
	podman_create web "$NAMED"' | .subnets = [{subnet: "10.81.0.0/24"}]'
	podman_start mail web '.network_options.aliases += ["mail.example.com.", "x" * 64, "bücher", "smtp", "two\nlines"]'
	((status == 0)) && [[ $errout == *'"bücher" will not resolve'*'xxx" will not resolve'* ]] || fail "two warnings"
	[[ $errout == *'"two\nlines" will not resolve'* && $(wc -l <<<"$errout") == 3 ]] || fail "one line for each warning"
	answers <<-END
		mail mail.example.com A: NOERROR 10.81.0.2
		mail smtp A: NOERROR 10.81.0.2
	END
}

@test "the setting --internal decides whether queries are forwarded, not the routes" {
	upstream
	podman_create routed "$NAMED"' | .internal = true | .subnets = [{subnet: "10.81.0.0/24"}]
		| .routes = [{destination: "10.82.0.0/24", gateway: "10.81.0.250"}]'
	podman_create routeless "$NAMED"' | .options = {no_default_route: "true"}'
	podman_start a routed
	podman_start b routeless
	answers <<-END
		a secret.example.com A: NXDOMAIN
		a secret.example.com TXT tcp: NXDOMAIN
		b www.example.com A: NOERROR 192.0.2.11
	END
	! grep secret "$BATS_TEST_TMPDIR/asked" || fail "a query left the internal network"
	capture heddle a doctor
	assert_ok
}

@test "a container on an internal network resolves external names while it also has an external network without DNS" {
	local eth1='.network_options.interface_name = "eth1"'
	upstream
	podman_create inner "$NAMED | .internal = true"
	podman_create closed '.internal = true'
	podman_create outer
	podman_start a outer "$eth1"
	podman_start a inner
	podman_start b inner
	podman_start b outer "$eth1"
	podman_start c inner
	podman_start c closed "$eth1"
	answers <<-END
		a www.example.com A: NOERROR 192.0.2.11
		b www.example.com A: NOERROR 192.0.2.11
		c www.example.com A: NXDOMAIN
	END
	capture heddle a names --format '{{.Network}}'
	[[ $out == $'inner\ninner\ninner' ]] || fail "outer has no names"
	capture heddle a gc
	capture heddle a doctor
	assert_ok
	podman_stop a outer "$eth1"
	answers <<-END
		a www.example.com A: NXDOMAIN
		b www.example.com A: NOERROR 192.0.2.11
	END
	podman_stop a inner
	podman_stop b inner
	podman_stop c inner
	podman_stop b outer "$eth1"
	[[ -z $(on_host a find /run/heddle/names -type f; on_host a ip address show to 169.254.53.53) ]] || fail "names are left"
}

# podman_names DIRECTORY: with these aardvark-dns files, a container also resolves the names of Podman's own networks
podman_names() {
	local dir=$1/containers/networks/aardvark-dns id
	id=$(call_json app new | jq -r .container_id)
	answers <<<'app db.dns.podman A: NXDOMAIN'
	on_host a mkdir -p "$dir"
	printf '%s\n' 10.89.0.1 "$id 10.89.0.2  app" '0a 10.89.0.3 fd00:89::3 db,SQL 192.0.2.53' 'torn' | on_host a tee "$dir/old%int" >/dev/null
	printf '%s\n' 10.89.1.1 '0b 10.89.1.2  stranger' | on_host a tee "$dir/other" >/dev/null
	answers <<-END
		app db.dns.podman A: NOERROR 10.89.0.3
		app sql AAAA: NOERROR fd00:89::3
		app 3.0.89.10.in-addr.arpa PTR: NOERROR db.dns.podman
		app stranger A: NXDOMAIN
		app www.example.com A: NXDOMAIN
	END
	on_host a mv "$dir/old%int" "$dir/old"
	answers <<<'app www.example.com A: NOERROR 192.0.2.11'
	on_host a rm -r "$dir"
	answers <<<'app db.dns.podman A: NXDOMAIN'
}

@test "a container that is on a network of Podman's own driver too keeps that network's names" {
	upstream
	podman_create new "$NAMED | .internal = true"
	podman_start app new
	podman_names /run
}

@test "an unreadable aardvark-dns file is retried" {
	local dir=/run/containers/networks/aardvark-dns
	podman_create new "$NAMED"
	podman_start app new
	on_host a mkdir -p $dir
	printf '%s\n' 10.89.0.1 "$(call_json app new | jq -r .container_id) 10.89.0.2  app" '0a 10.89.0.3  db' |
		on_host a install -m 0 /dev/stdin $dir/old
	answers <<<'app db.dns.podman A: NXDOMAIN'
	on_host a chmod 0644 $dir/old
	has_db() { on_host a "$PY_DIR/dns.py" ask /run/netns/ <<<'app db.dns.podman A: NOERROR 10.89.0.3'; }
	wait_for has_db
}

@test "rootless Podman has the names of its own networks in the user's runtime directory" {
	upstream
	podman_create new "$NAMED | .internal = true"
	on_host a env _CONTAINERS_ROOTLESS_UID=1000 XDG_RUNTIME_DIR=/run/user/1000 "$PLUGINS/heddle-names" --daemon 3>&-
	podman_start app new
	podman_names /run/user/1000
}

# ---- aliases of heddle networks ---------------------------------------------

@test "-o network=NAME joins an existing heddle network" {
	local setting
	capture heddle a network create --subnet 10.44.0.0/24 --internal web
	podman_create pw '.dns_enabled = true | .options = {network: "web"} | .subnets = [{subnet: "10.45.0.0/24"}]'
	refused 'all settings come from network web'
	for setting in '.ipam_options = {driver: "dhcp"}' '.network_dns_servers = ["203.0.113.2"]' '.routes = [{destination: "10.9.0.0/16"}]'; do
		podman_create pw ".dns_enabled = true | .options = {network: \"web\"} | $setting"
		refused 'all settings come from network web'
	done
	podman_create pw '.dns_enabled = false | .options = {network: "web"}'
	refused 'network web has DNS' 'leave out --disable-dns'
	podman_create pw '.dns_enabled = true | .options = {network: "web"} | .labels = {a: "b"}'
	assert_ok
	assert_json '.subnets[0].subnet == "10.44.0.0/24" and .internal and .options == {network: "web"}'
	podman_start one pw
	assert_ok
	[[ $(ip_of) == 10.44.0.2 ]] || fail "an address of web"
	capture heddle a ps --format '{{.Name}} {{.Network}}'
	[[ $out == 'one web' ]] || fail "it is on web"
	capture heddle a network ls --format '{{.Name}}'
	[[ $out != *pw* ]] || fail "pw is a second name"
	podman_stop one pw
	assert_silent
	[[ -n $(bridges) ]] || fail "the bridge is web's"
}

@test "doctor and Podman report an alias whose network was removed" {
	capture heddle a network create --subnet 10.44.0.0/24 web
	podman_create pw '.dns_enabled = true | .options = {network: "web"}'
	capture heddle a doctor
	assert_ok
	capture heddle a network rm web
	assert_ok
	podman_start one pw
	refused '-o network=web' 'network web not found'
	capture heddle a doctor --json
	assert_json 'length == 1 and .[0].check == "second-names" and .[0].fix == "podman network rm pw"'
	# Its network may come back.
	capture heddle a network create --subnet 10.45.0.0/24 web
	podman_start one pw
	assert_ok
	[[ $(ip_of) == 10.45.0.2 ]] || fail "an address of the new network"
	podman_stop one pw
	assert_silent
}

@test "doctor's fix removes a second name whose network is gone, and no other" {
	capture heddle a network create --subnet 10.44.0.0/24 web
	podman_create pw '.dns_enabled = true | .options = {network: "web"}'
	capture heddle a network rm web
	capture heddle a network create --subnet 10.45.0.0/24 lan
	podman_create other '.dns_enabled = true | .options = {network: "lan"}'
	podman_start one other
	assert_ok
	capture heddle a doctor --json
	install -D /dev/stdin "$BATS_TEST_TMPDIR/bin/podman" <<-END
		#!/bin/sh
		[ "\$1 \$2" = "network rm" ] && rm "$NETWORKS/\$3.json"
	END
	PATH=$BATS_TEST_TMPDIR/bin:$PATH on_host a sh -ec "$(jq -r '.[].fix' <<<"$out")"
	capture heddle a doctor
	assert_ok
	in_container a one ping -q -c 1 -W 10 10.45.0.1
	podman_stop one other
}

@test "a container stops although the file of the network that it joined is gone" {
	local ports='.port_mappings = [{host_ip: "", host_port: 8080, container_port: 80, protocol: "tcp", range: 1}]'
	capture heddle a network create --subnet 10.44.0.0/24 web
	podman_create pw '.dns_enabled = true | .options = {network: "web"}'
	podman_start one pw "$ports"
	assert_ok
	on_host a sh -c 'rm /etc/cni/net.d/*web*'
	podman_stop one pw "$ports"
	assert_silent
	[[ -z $(cached) && -z $(nft_elements) ]] || fail "port or lease stay: $(cached; nft_elements)"
	podman_stop one pw "$ports" # a second time
	assert_silent
	# The port is free for the next container.
	podman_create looms
	podman_start two looms "$ports"
	assert_ok
}

# ---- the command ------------------------------------------------------------

@test "ls, ps, gc, doctor and rm know Podman's networks" {
	podman_create looms '.subnets = [{subnet: "10.44.0.0/24"}]'
	podman_start one looms
	capture heddle a network ls --format '{{.ID}} {{.Name}}' --no-trunc
	[[ $out == *"$(podman_json looms | jq -r .id) looms"* ]] || fail "with Podman's ID"
	capture heddle a ps --format '{{.Name}} {{.Network}} {{.Addresses}}'
	[[ $out == 'one looms 10.44.0.2/24' ]] || fail "the container is on it"
	capture heddle a gc
	assert_ok
	in_container a one ping -n -c1 -W10 10.44.0.1
	capture heddle a doctor
	assert_ok
	capture heddle a network rm looms
	((status == 1)) && [[ $errout == *'active endpoints (name:"one"'* ]] || fail "it is in use"

	# After a power failure Podman calls no teardown, and later only removes the file.
	on_host a ip netns del one
	wait_for 30 no_ports
	capture heddle a gc
	assert_ok
	[[ -n $(bridges) && -z $(cached) ]] || fail "the bridge is no left-over, the lease is"
	capture heddle a network rm looms
	assert_ok
	nothing_left
	! on_host a test -e "$NETWORKS/looms.json" || fail "Podman has it still"
}
