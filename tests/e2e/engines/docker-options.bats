#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A network's options are applied or refused, never dropped, and work as on Docker's bridge.  Host b is a machine outside.
#
# covers: drivers/docker/network.c host/networks/docker-options.* lib/network/driver-options.* host/attachments/address-holder.*
# covers: cli/doctor/network-options.c init/heddle-docker-sync.service

# shellcheck disable=SC2016,SC2154 # jq programs; variables of the libraries

load ../../lib/cluster
load ../../lib/engine
load ../../lib/release
load compose

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

HOST=10.99.0.1 HOST6=fd00:99::1 OUTSIDE=10.99.0.2
BRIDGE=com.docker.network.bridge

# link_request OPTIONS [FILTER]: dockerd's CreateNetwork for an entry with these driver options, changed by jq's FILTER
link_request() { jq -nc "{NetworkID: \"n1\", Options: {\"com.docker.network.generic\": $1}} | ${2:-.}"; }
links() { [[ $(driver_call a NetworkDriver.CreateNetwork "$(link_request "$@")") == '{}' ]]; }
# link_refused TEXT OPTIONS [FILTER]
link_refused() { driver_refused a NetworkDriver.CreateNetwork "$(link_request "${@:2}")" "$1"; }

options_of() { heddle a network inspect "$1" | jq_sorted -c '.[0].Options'; }
# note TEXT: doctor has such a note, and nothing worse
note() {
	heddle a doctor --json >"$BATS_TEST_TMPDIR/doctor" || { cat "$BATS_TEST_TMPDIR/doctor"; false; }
	jq_true --arg text "$1" 'any(.severity == "note" and (.finding | contains($text)))' <"$BATS_TEST_TMPDIR/doctor"
}
br_netfilter_states() { if [[ -e /proc/sys/net/bridge ]]; then echo 0 1; else echo 0; fi; }
with_br_netfilter() { on_host a sysctl -eqw "net.bridge.bridge-nf-call-iptables=$1" "net.bridge.bridge-nf-call-ip6tables=$1"; }

# attach_place NAME OPTION…: a container of heddle attach, which `at` and `listen` can enter
attach_place() {
	container_new a "$1"
	heddle a attach "${@:2}" "$1" >/dev/null
	track_namespace "$1" a "$1"
}

@test "an entry that links a network is refused unless the network has its settings" {
	cluster_start a
	driver_start a
	heddle a network create --subnet 10.82.0.0/24 --ip-range 10.82.0.128/25 --gateway 10.82.0.254 -o mtu=1400 -o ports=heddle base

	links '{network: "base", "com.docker.network.driver.mtu": "1400", icc: "true", scope: "local", encrypted: "false",
		"com.docker.network.enable_ipv6": "false", "com.docker.network.bridge.host_binding_ipv4": "0.0.0.0"}' \
		'.IPv4Data = [{Pool: "10.82.0.0/24", Gateway: "10.82.0.254/24"}]'
	link_refused 'network base does not have mtu=1300, and cannot be changed' '{network: "base", mtu: "1300"}'
	link_refused 'try heddle network update' '{network: "base", icc: "false"}'
	heddle a network update -o icc=false base
	links '{network: "base", icc: "false"}'
	heddle a network update --opt-rm icc base
	link_refused 'does not have gateway_mode=routed' '{network: "base", gateway_mode: "routed"}'
	link_refused 'does not have isolate=strict' '{network: "base", isolate: "strict"}'
	link_refused 'unknown option nonsense' '{network: "base", nonsense: "1"}'
	link_refused 'did you mean egress_rate?' '{network: "base", "egress-rate": "1mbit"}'
	link_refused $'unknown option x\e[8m\nforged' '{network: "base", "x\u001b[8m\nforged": "1"}'
	grep -F 'unknown option x\e[8m\nforged' "$BATS_TEST_TMPDIR/driver-a.log"
	link_refused 'network base is not internal' '{network: "base"}' '.Options["com.docker.network.internal"] = true'
	link_refused 'network base is not encrypted' '{network: "base", encrypted: ""}'
	link_refused 'network base does not span hosts' '{network: "base", scope: "swarm"}'
	link_refused 'must be local or swarm' '{network: "base", scope: "global"}'
	link_refused 'network base has ports=heddle' '{network: "base", ports: "docker"}'
	link_refused 'does not have the subnet 172.18.0.0/16' '{network: "base"}' '.IPv4Data = [{Pool: "172.18.0.0/16"}]'
	link_refused 'use --gateway 10.82.0.254' '{network: "base"}' '.IPv4Data = [{Pool: "10.82.0.0/24", Gateway: "10.82.0.1/24"}]'
	driver_refused a IpamDriver.RequestPool \
		'{"AddressSpace": "heddle", "Pool": "10.82.0.0/24", "SubPool": "10.82.0.0/25", "Options": {"network": "base"}}' 'leave out --ip-range'

	# Another tool's conflist does not have heddle's defaults.
	on_host a tee /etc/cni/net.d/10-theirs.conflist <<<'{"cniVersion": "1.0.0", "name": "theirs", "plugins": [{"type": "bridge", "mtu": 1400,
		"bridge": "cni7", "isGateway": true, "ipam": {"type": "host-local", "subnet": "10.71.0.0/24"}}]}'
	links '{network: "theirs", mtu: "1400", ports: "heddle"}'
	link_refused 'may not have isolate=true' '{network: "theirs", isolate: "true"}'

	# A new cluster network gets the options, apart from those that an older netd would refuse.
	local subnet='.IPv4Data = [{AddressSpace: "heddle", Pool: "10.81.0.0/24", Gateway: "10.81.0.1/24"}]'
	link_refused 'unknown option nonsense' '{scope: "swarm", network: "shop", nonsense: "1"}' "$subnet"
	link_refused 'must be docker or heddle' '{scope: "swarm", network: "shop", ports: "x"}' "$subnet"
	links '{scope: "swarm", network: "shop", mtu: "1300", icc: "true", "com.docker.network.bridge.host_binding_ipv4": "127.0.0.1"}' "$subnet"
	[[ $(options_of shop) == '{"com.docker.network.bridge.host_binding_ipv4":"127.0.0.1","mtu":"1300"}' ]]
	links '{scope: "swarm", network: "shop", mtu: "1300"}' "$subnet"
	link_refused 'does not have mtu=1200' '{scope: "swarm", network: "shop", mtu: "1200"}' "$subnet"

	# The command applies the families' options, as dockerd does.
	heddle a network create -o com.docker.network.enable_ipv6=true -o encryption=false six
	heddle a network inspect six | jq_true '.[0] | .EnableIPv6 and .Options == {}'
	run heddle a network create --ipv6 -o com.docker.network.enable_ipv6=false bad
	[[ $status == 1 && $output == *contradicts* ]]
	run heddle a network create -o mtu=1300 -o com.docker.network.driver.mtu=1400 bad
	[[ $status == 1 && $output == *'mtu=1300 is given again under another name'* ]]
}

# bats test_tags=br_netfilter
@test "with enable_icc=false, containers reach each other's published ports and nothing else" {
	local state file
	host_start a
	heddle a network create --subnet 10.7.1.0/24 --ipv6 --subnet fd00:7::/64 -o icc=false apart
	attach_place web --network apart -p 8080:80
	attach_place app --network apart
	listen web 80
	for state in $(br_netfilter_states); do
		with_br_netfilter "$state"
		[[ $(connect app $HOST 8080) == '10.7.1.1 to 10.7.1.2' && $(connect web $HOST 8080) == '10.7.1.1 to 10.7.1.2' ]]
		[[ $(connect app $HOST6 8080) == 'fd00:7::1 to fd00:7::2' ]]
		[[ $(connect_briefly app 10.7.1.2 80) == nothing ]]
		# Nor by way of the gateway.
		at app ip route add 10.7.1.2 via 10.7.1.1
		[[ $(connect_briefly app 10.7.1.2 80) == nothing ]]
		at app ip route delete 10.7.1.2
	done
	heddle a why app $HOST:8080
	heddle a detach web
	heddle a detach app
	[[ $(on_host a nft list ruleset | grep -A 4 -E 'set (isolated_hairpin|hairpin_ports)') != *elements* ]]

	# The policy "isolated" alone, as in a hand-written conflist and in one of an earlier release, keeps these ports closed.
	file=$(conflist_path apart)
	on_host a sh -c "jq 'del(.plugins[0].firewall.hairpin)' $file >/run/new && cat /run/new >$file"
	heddle a attach --network apart -p 8080:80 web
	heddle a attach --network apart app
	for state in $(br_netfilter_states); do
		with_br_netfilter "$state"
		[[ $(connect_briefly app $HOST 8080) == nothing ]]
		run heddle a why app $HOST:8080
		[[ $status == 1 && $output == *'created with enable_icc=false'* ]]
	done
	note "do not reach each other's published ports"
}

heddle_processes() {
	local pid
	for pid in $(pgrep --parent "$(processes_of a | paste -sd ,)" -x heddle-docker); do ps -o stat=,sid=,pid= -p "$pid"; done
}
# Helpers of async-close.h lead sessions of their own; the driver's connections do not.
driver_has_no_helpers() { heddle_processes | awk '$2 == $3 { exit 1 }'; }

@test "dockerd: harmless options, macvlan, a foreign conflist's name, a taken address, and removal" {
	need_dockerd
	local id
	host_start a b
	behind_router a b
	docker_host a

	# Pterodactyl's and Zabbix's options.
	docker a network create -d heddle --subnet 10.7.1.0/24 -o encryption=false -o $BRIDGE.default_bridge=false -o $BRIDGE.enable_icc=true \
		-o $BRIDGE.host_binding_ipv4=0.0.0.0 -o com.docker.network.enable_ipv6=false -o com.docker.network.advertise_addr_nmsgs=1 game
	docker_refused a 'not supported' network create -d heddle -o $BRIDGE.default_bridge=true bad
	run_on a wings game -p 8081:80 --stop-signal KILL
	track wings
	listen wings 80
	wait_for connects b $HOST6 8081
	connects a ::1 8081
	connects b $HOST 8081

	docker a network create -d heddle -o parent=eth0 -o macvlan_mode=bridge --subnet 10.99.0.0/24 --gateway $OUTSIDE --ip-range 10.99.0.64/28 lan
	run_on a hole lan --stop-signal KILL
	track hole
	listen hole 53
	[[ $(connect b 10.99.0.64 53) == "$OUTSIDE to 10.99.0.64" && $(default_route hole) == "via $OUTSIDE dev eth0" ]]
	[[ $(heddle a network inspect --format '{{.Driver}}' lan) == macvlan ]]

	on_host a tee /etc/cni/net.d/10-shop.conflist <<<'{"cniVersion": "1.0.0", "name": "shop", "plugins": [{"type": "bridge", "bridge": "cni7",
		"ipam": {"type": "host-local", "subnet": "10.71.0.0/24"}}]}'
	id=$(docker a network create -d heddle --ipam-driver heddle --subnet 10.64.0.0/24 shop)
	run_on a wiki shop --stop-signal KILL
	docker_pings a wiki $OUTSIDE
	heddle a network inspect "docker-${id:0:12}" | jq_true '.[0].Containers | length == 1'
	on_host a rm /etc/cni/net.d/10-shop.conflist

	# heddle's IPAM names the holder.  Docker's own does not, so why does.
	wait_for eval 'heddle a ps | grep -qw wiki'
	docker_refused a '10.64.0.2 is leased to the container wiki' run --name late --network shop --ip 10.64.0.2 bb true
	docker_refused a 'Address already in use' run --name later --network game --ip 10.7.1.2 bb true
	run heddle a why later $OUTSIDE:80
	[[ $output == 'later could not start: the container wings has its fixed address, 10.7.1.2'* ]]
	docker a rm late later
	docker a run --detach --stop-signal KILL --name fixed --network game --ip 10.7.1.77 bb
	note 'may give these fixed addresses to other containers that start first, as after a reboot: 10.7.1.77 of fixed'
	docker a rm --force fixed
	docker a run --detach --stop-signal KILL --name fixed --network lan --ip 10.99.0.99 bb
	heddle a doctor --json | jq_true 'all(.check != "fixed-addresses")'

	docker a rm --force wings hole wiki fixed
	docker a network rm game lan shop
	[[ -z $(heddle a network ls --quiet --filter type=custom) ]] || fail "$(heddle a network ls; cat "$BATS_TEST_TMPDIR/driver-a.log")"
	wait_for driver_has_no_helpers || { heddle_processes; false; }
}

watcher_end() {
	local pid
	for pid in $(processes_of a); do
		! grep -qaxz -- --watch "/proc/$pid/cmdline" 2>/dev/null || kill_and_wait "$pid"
	done
}

@test "dockerd: an unknown IPAM option is accepted as by Docker's own IPAM, and doctor notes it" {
	need_dockerd
	host_start a
	docker_host a
	docker a network create --ipam-opt foo=bar theirs
	docker a network create -d heddle --ipam-driver heddle --ipam-opt foo=bar ours
	note 'network ours ignores the IPAM option foo'
	not grep -q theirs "$BATS_TEST_TMPDIR/doctor"
}

# bats test_tags=slow
@test "dockerd: a subnet, relay and routedSources are not overridden, and doctor advises in Compose's terms" {
	need_dockerd
	need_compose
	local id fix
	host_start a b
	behind_router a b
	docker_host a
	watcher_end

	# A network that Docker does not list has the name.
	on_host a sh -c 'mkdir -p /etc/heddle; echo "docker-socket = off" >/etc/heddle/netd.conf'
	heddle a network create --subnet 10.82.0.0/24 shop
	on_host a rm /etc/heddle/netd.conf
	id=$(docker a network create -d heddle --subnet 10.64.0.0/24 --gateway 10.64.0.1 shop)
	cat >"$BATS_TEST_TMPDIR/blog.yaml" <<-END
		services: {wiki: {image: bb, container_name: wiki, stop_signal: SIGKILL}}
		networks: {default: {name: shop, external: true}}
	END
	compose a blog up --detach
	[[ $(docker_ip a wiki shop) == 10.64.0.2 && $(routers) == 1 ]]

	# Without the option, the relay of a network that Docker has created serves more clients than with relay=auto.
	link_refused 'does not have relay=auto' "{network: \"docker-${id:0:12}\", relay: \"auto\"}"
	links '{network: "shop", relay: "auto"}'

	docker a exec wiki sh -c 'echo nameserver 127.0.0.53 >/etc/resolv.conf'
	on_host a "$PLUGINS/heddle-docker" --sync
	fix=$(heddle a doctor --json | jq -r '.[] | select(.check == "resolv-conf").fix') || :
	[[ $fix == 'Name another server in dns of the service wiki in compose.yaml. Then run `docker compose up -d`.' ]] || fail "$fix"
	docker a rm --force wiki

	id=$(conflist_path "docker-${id:0:12}")
	on_host a sh -c "jq '.plugins[0].firewall.routedSources = false' $id >/run/new && cat /run/new >$id"
	run_on a wiki shop --stop-signal KILL -p 8080:80
	[[ $(routers) == 0 ]]

	# Docker's rules for an internal network of its own drop by source address, but are no blocklist.
	docker a network create --internal own
	on_host a iptables -S | grep -E '^-A DOCKER.* ! -s .* -j DROP'
	track wiki
	listen wiki 80
	run heddle a why :8080
	[[ $status == 0 && $output != *'depends on the client'* ]] || fail "$output"
}

# behind CONTAINER NAME NUMBER: a machine NAME with 10.NUMBER.0.2 and fd00:NUMBER::2, to which CONTAINER routes
behind() {
	container_new a "$2"
	track_namespace "$2" a "$2"
	at "$1" ip link add wg0 up type veth peer eth0 netns "${PLACE_PIDS[$2]}"
	at "$1" sh -ec "sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1; ip address add 10.$3.0.1/24 dev wg0
		ip address add fd00:$3::1/64 dev wg0 nodad"
	at "$2" sh -ec "ip link set eth0 up; ip address add 10.$3.0.2/24 dev eth0; ip route add default via 10.$3.0.1
		ip address add fd00:$3::2/64 dev eth0 nodad; ip -6 route add default via fd00:$3::1"
	on_host b ip route add "10.$3.0.0/24" via $HOST
	on_host b ip route add "fd00:$3::/64" via $HOST6
}
routers() { on_host a nft -j list set inet heddle routers | jq '.nftables[1].set.elem | length'; }

# bats test_tags=br_netfilter,soak
@test "dockerd: a subnet behind a container gets out, and nothing gets in" {
	need_dockerd
	local state key refusal
	host_start a b
	behind_router a b
	docker_host a
	network_new a vpn --subnet 10.7.1.0/24 --ipv6 --subnet fd00:7::/64 -o $BRIDGE.name=br-vpn -o block-routed-except=none
	run_on a server vpn --stop-signal KILL
	run_on a web vpn --stop-signal KILL
	track server web
	behind server phone 200
	listen b 7000
	listen web 80
	listen phone 22

	# Not while the host has no route back.
	on_host b nft 'table inet seen { counter syn {}; chain in { type filter hook input priority 0; ip saddr 10.200.0.2 counter name syn; }; }'
	[[ $(connect_briefly phone $OUTSIDE 7000) == nothing && $(on_host b nft list counter inet seen syn) == *'packets 0 '* ]]
	on_host a ip route add 10.200.0.0/24 via 10.7.1.2
	on_host a ip route add fd00:200::/64 via fd00:7::2
	for state in $(br_netfilter_states); do
		with_br_netfilter "$state"
		[[ $(connect phone $OUTSIDE 7000) == "10.200.0.2 to $OUTSIDE" && $(connect phone fd00:99::2 7000) == 'fd00:200::2 to fd00:99::2' ]]
		[[ $(connect phone 10.7.1.3 80) == '10.200.0.2 to 10.7.1.3' ]]
		[[ $(connect_briefly b 10.200.0.2 22) == nothing && $(connect_briefly b fd00:200::2 22) == nothing ]]
	done
	on_host a iptables -I DOCKER-USER -d 10.200.0.0/24 -j ACCEPT
	[[ $(connect_briefly b 10.200.0.2 22) == nothing ]]
	heddle a network update -o block-routed-except=10.200.0.0/24 vpn
	[[ $(connect b 10.200.0.2 22) == "$OUTSIDE to 10.200.0.2" ]]
	heddle a network update -o block-routed-except=none vpn
	on_host a iptables -D DOCKER-USER 1

	# Other networks stay closed to it.
	network_new a other --subnet 10.7.2.0/24
	network_new a open --subnet 10.7.3.0/24 -o isolate=false
	run_on a db other --stop-signal KILL
	run_on a cache open --stop-signal KILL
	track db cache
	listen db 80
	listen cache 80
	[[ $(connect_briefly phone 10.7.2.2 80) == nothing && $(connect_briefly phone 10.7.3.2 80) == nothing ]]
	docker a rm --force db cache

	on_host a nft delete table inet heddle
	heddle a repair
	[[ $(connect phone $OUTSIDE 7000) == "10.200.0.2 to $OUTSIDE" && $(routers) == 2 ]]

	# Not for other engines' containers, on internal networks, or with spoofchk or a list.
	attach_place guest --network name=vpn,ip=10.7.1.9
	behind guest laptop 201
	on_host a ip route add 10.201.0.0/24 via 10.7.1.9
	[[ $(connect_briefly laptop $OUTSIDE 7000) == nothing ]]
	network_new a closed --internal
	run_on a inner closed --stop-signal KILL
	for key in 'spoofchk = true' 'egress = []' 'ingress = []'; do
		[[ $key == spoofchk* || -e /proc/sys/net/bridge ]] || continue
		on_host a sh -c "jq '.plugins[0].firewall |= (del(.spoofchk, .egress) | .$key)' $(conflist_path other) >/run/new && cat /run/new >$(conflist_path other)"
		run_on a limited other --stop-signal KILL
		[[ $(routers) == 2 ]]
		docker a rm --force limited
	done

	# The rule that heddle suggests for trusted_host_interfaces.
	refusal=$(docker a network create -d heddle -o $BRIDGE.trusted_host_interfaces=eth0 bad 2>&1) && fail "the option was accepted"
	[[ $(connect_briefly b 10.200.0.2 22) == nothing ]]
	on_host b ip route add 10.7.1.0/24 via $HOST
	[[ $(connect_briefly b 10.7.1.3 80) == nothing ]]
	refusal=${refusal/INTERFACE/eth0}
	on_host a sh -c "nft$(sed 's/.*: nft//; s/BRIDGE/br-vpn/' <<<"$refusal")"
	[[ $(connect b 10.7.1.3 80) == "$OUTSIDE to 10.7.1.3" ]]

	docker a rm --force server web inner
	[[ $(routers) == 0 ]]
}

# bats test_tags=slow
@test "dockerd: networks of release 2.0.0 keep working, and doctor notes what they ignore" {
	need_dockerd
	need_release 2.0.0-5
	host_start a b
	PLUGINS=$OLD_BUILD/plugins CNI_PATH=$OLD_BUILD/plugins docker_host a
	docker a network create -d heddle --subnet 10.82.0.0/24 -o $BRIDGE.host_binding_ipv4=0.0.0.0 base
	wait_for has_conflist a base
	docker a network create -d heddle --ipam-driver heddle --ipam-opt network=base --subnet 10.82.0.0/24 -o network=base -o mtu=1300 \
		--internal second
	driver_end a
	driver_start a

	run_on a web base -p 8080:80 --stop-signal KILL
	run_on a inner second --stop-signal KILL
	docker_pings a inner 10.82.0.1
	track web
	listen web 80
	wait_for connects b $HOST 8080
	[[ $(connect_briefly b $HOST6 8080) == nothing ]]
	note "Docker's network second ignores --internal, mtu=1300"
	note 'the published ports of the network base are closed to IPv6 clients'
}

# The machine's own dockerd does not count.
sync_service_starts() {
	grep '^Condition' "$TOP_DIR/init/heddle-docker-sync.service" | grep -vE '[|]/usr/s?bin/' | on_host a xargs systemd-analyze condition
}

@test "the sync service starts for a dockerd in /usr/local/bin, and for Docker's snap" {
	command -v systemd-analyze >/dev/null || skip "no systemd-analyze"
	local path
	host_start a
	on_host a sh -ec 'mount -t tmpfs tmpfs /usr/local; mount -t tmpfs tmpfs /var; mkdir /usr/local/bin /var/snap'
	for path in /usr/local/bin/dockerd /var/snap/docker /run/docker.sock; do
		run sync_service_starts
		[[ $output == *'Conditions failed'* ]]
		on_host a touch $path
		sync_service_starts
		on_host a rm $path
	done
	grep -qE '^WantedBy=.*snap.docker.dockerd.service' "$TOP_DIR/init/heddle-docker-sync.service"
}
