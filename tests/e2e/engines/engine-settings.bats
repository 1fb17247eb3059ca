#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What doctor and why say about settings that an engine does not pass to heddle, or copies from the host only once
#
# Host a runs the engine.  Host b is its router, and has the name servers.
#
# covers: drivers/podman/container-dns.* tests/e2e/engines/engine-settings.tsv
# covers: host/why/engine-resolver-files.* host/networks/{containers-conf,dockerd-pools,podman-isolation}.* cli/doctor/{option-labels,podman-dns,quadlet}.*

# shellcheck disable=SC2030,SC2031,SC2034,SC2154 # bats runs each test in a subshell; PLACE_PIDS is an array of traffic.bash; the libraries set them

load ../../lib/cluster
load ../../lib/engine

OUTSIDE=10.99.0.2

setup() { hosts_setup; }
teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

start_hosts() {
	host_start a b
	behind_router a b
	name_server b $OUTSIDE 7
}

with_engines() { on_host a env "PATH=$PODMAN5_PATH:$PATH" "CNI_PATH=$PLUGINS" "$HEDDLE" "$@"; }

# says TEXT ARGUMENT…: sets $output
says() {
	output=$(with_engines "${@:2}" 2>&1) || :
	[[ $output == *"$1"* ]] || { echo "no '$1' in: $output"; return 1; }
}

# podman_container NAME NETWORK [OPTION…]
podman_container() {
	podman5 a run --detach --name "$1" --network "$2" "${@:3}" bb
	PLACE_PIDS[$1]=$(podman5 a inspect --format '{{.State.Pid}}' "$1")
}

@test "each key in the table of the engines' settings has its test, or a reason" {
	local keys outcome evidence
	while IFS=$'\t' read -r _ keys outcome evidence; do
		case $outcome in
		both | applied | doctor | refused) grep -h '^@test' "$TOP_DIR"/tests/e2e/*/"${evidence%%:*}.bats" | grep -qF "${evidence#*: }" ;;
		irrelevant | unknown) [[ $evidence ]] ;;
		*) false ;;
		esac || fail "$keys: $outcome: $evidence"
	done < <(grep -v '^#' "$BATS_TEST_DIRNAME/engine-settings.tsv")
}

# bats test_tags=slow
@test "Podman: dns_servers of containers.conf replaces the host's servers, and why names one that fails" {
	local dir=/etc/containers/containers.conf.d
	need_podman5
	start_hosts
	podman5_host a
	# With CONTAINERS_CONF, no other file counts.
	on_host a sed -i 's/CONTAINERS_CONF=/CONTAINERS_CONF_OVERRIDE=/' "$PODMAN5_PATH/podman"
	on_host a mkdir $dir
	on_host a tee $dir/10-old.conf <<<$'[containers]\ndns_servers = ["10.99.0.9"]'
	on_host a tee $dir/20-office.conf <<-END
		[containers]
		dns_servers = [
		  # "10.99.0.8",
		  "$OUTSIDE",
		]
	END
	podman5 a network create --driver heddle office
	podman5 a network create --driver heddle -o allow-egress=internet listed
	podman5 a network create --driver heddle -o allow-egress=dev=wg0,dns -o dns-servers=10.99.0.9 tunnelled
	heddle a network update --opt-rm dns-servers --allow-egress dev=wg0 tunnelled
	podman_container app office
	podman_container limited listed
	podman_container vpn tunnelled
	answers app 7
	answers limited 7
	not answers vpn 7

	# Podman 6 has more directories, and sorts their files together.
	on_host a mkdir ${dir/conf.d/rootful.conf.d}
	on_host a tee ${dir/conf.d/rootful.conf.d}/30-root.conf <<<$'[containers]\ndns_servers = ["10.99.0.7"]'
	podman_container stale office
	wait_for says "10.99.0.7 from dns_servers of ${dir/conf.d/rootful.conf.d}/30-root.conf" why stale wiki.example.org:80
	on_host a mv ${dir/conf.d/rootful.conf.d}/{30,15}-root.conf
	podman5 a restart -t 0 stale
	PLACE_PIDS[stale]=$(podman5 a inspect --format '{{.State.Pid}}' stale)
	answers stale 7

	name_server a 127.0.0.9 9
	heddle a network update --dns-servers 127.0.0.9 office
	answers app 9
}

first_subnet() { heddle a network inspect --format '{{(index .IPAM.Config 0).Subnet}}' "$1"; }

@test "Docker: a new network gets a subnet of default-address-pools" {
	need_dockerd
	host_start a
	on_host a tee /run/daemon.json <<<'{"default-address-pools": [{"base": "172.30.1.0/16", "size": 24}]}'
	docker_host a --config-file /run/daemon.json
	docker a network create theirs
	network_new a ours
	[[ $(first_subnet ours) == 172.30.*.0/24 ]]
	docker a run --rm --network ours --network theirs bb true
	# As at a boot, before dockerd has made its bridges.
	on_host a ip link del "br-$(docker a network inspect -f '{{.Id}}' theirs | cut -c -12)"
	heddle a network create early
	[[ $(heddle a network inspect -f '{{(index .IPAM.Config 0).Subnet}}' early) != "$(first_subnet theirs)" ]]
	heddle a network create --subnet 10.48.0.0/20 fixed
}

# assert_ipv6_port_leads_to PORT CONTAINER: for host b
assert_ipv6_port_leads_to() {
	local name
	name=$(on_host b curl -sS --noproxy '*' --max-time 30 "http://[$(host_ip6 a)]:$1/hostname")
	[[ $name == "$2" ]] || fail "the port of $2 leads to $name"
}

# web_server NAME [OPTION…]: on the network NAME; it serves its name
web_server() {
	docker a run --detach --name "$1" --hostname "$1" --network "$1" "${@:2}" bb httpd -f -p 80 -h /etc
	track "$1"
	wait_for_server tcp 80 at "$1"
}

subnets() { heddle a network inspect "$1" | jq -r '[.[0].IPAM.Config[].Subnet] | join(" ")'; }

# dockerd_has_pools IPV4-BASE IPV6-BASE: for subnets of /24 and /64
dockerd_has_pools() {
	need_dockerd
	host_start a b
	on_host a tee /run/daemon.json <<<"{\"default-address-pools\": [{\"base\": \"$1\", \"size\": 24}, {\"base\": \"$2\", \"size\": 64}]}"
	docker_host a --config-file /run/daemon.json
}

@test "Docker: with an IPv6 pool, its next networks work beside one that the command has created" {
	dockerd_has_pools 172.28.0.0/16 fd28::/48
	(($(docker_major a) >= 27)) || skip "this Docker forwards no published port to a container's IPv6 address"
	heddle a network create --ipv6 proxy
	wait_for docker_has a proxy
	web_server proxy -p 8080:80
	assert_ipv6_port_leads_to 8080 proxy

	network_new a blog --ipv6
	docker a network create --ipv6 shop
	web_server shop -p 8081:80
	assert_ipv6_port_leads_to 8081 shop
	assert_ipv6_port_leads_to 8080 proxy
	[[ $(subnets proxy) == '172.28.'*' fd28:0:0:ffff::/64' ]]
}

@test "Docker: a network without a route, or with a small IPv6 pool, gets no subnet that dockerd could give out again" {
	local isolated=(--internal -o gateway_mode=isolated) routed=(--ipv6 -o com.docker.network.bridge.gateway_mode_ipv6=routed)
	dockerd_has_pools 10.48.0.0/16 2001:db8:0:80::/57
	heddle a network create "${isolated[@]}" vault
	[[ $(subnets vault) == 10.49.0.0/20 ]]
	heddle a network create --internal back
	[[ $(subnets back) == 10.48.*.0/24 ]]
	fails_with 'dockerd could give it out again; choose one outside those pools with --subnet' \
		docker a network create -d heddle --ipam-driver heddle "${isolated[@]}" safe
	network_new a safe --ipam-driver heddle "${isolated[@]}" --subnet 10.60.0.0/24
	network_new a known "${isolated[@]}"

	heddle a network create --ipv6 masqueraded
	[[ $(subnets masqueraded) == 10.48.*' fd'*/64 ]]
	fails_with "2001:db8:0:80::/57 of dockerd's default-address-pools has fewer than 256 subnets" \
		heddle a network create "${routed[@]}" site
	fails_with 'fewer than 256 subnets' heddle a network create --ipv6 -o com.docker.network.bridge.enable_ip_masquerade=false site
	fails_with 'fewer than 256 subnets' docker a network create -d heddle --ipam-driver heddle "${routed[@]}" site
	heddle a network create "${routed[@]}" --subnet 2001:db8:0:1::/64 site
	[[ $(subnets site) == *2001:db8:0:1::/64* ]]
	capture heddle a doctor
	[[ $out != *dockerd* ]]
}

# bats test_tags=slow
@test "Docker: routed IPv6 keeps the site's prefix, and is answered" {
	local routed=(--ipv6 -o com.docker.network.bridge.gateway_mode_ipv6=routed)
	dockerd_has_pools 172.28.0.0/16 2001:db8:0:100::/56
	on_host b ip route add 2001:db8:0:100::/56 via "$(host_ip6 a)"
	heddle a network create "${routed[@]}" site
	wait_for docker_has a site
	network_new a second --ipam-driver heddle "${routed[@]}"
	wait_for heddle a network inspect second
	[[ $(subnets site) == *' 2001:db8:0:1ff::/64' && $(subnets second) == *' 2001:db8:0:1fe::/64' ]]
	web_server site
	listen b 90
	wait_for connects site "$(host_ip6 b)" 90
	[[ $(connect site "$(host_ip6 b)" 90) == *2001:db8:0:1ff::2* ]]
}

@test "Docker: doctor names a subnet that dockerd may give out, or has, and its advice cures that" {
	local said
	dockerd_has_pools 172.28.0.0/16 fd28::/48
	# The subnets that 3.1.0 chose.  The step of NEWS.md follows.
	heddle a network create --ipv6 --subnet fd28::/64 proxy
	heddle a network create --internal -o gateway_mode=isolated --subnet 172.28.200.0/24 vault
	said=$(heddle a doctor)
	[[ $said == *'dockerd may give fd28::/64 of proxy to another network'* && $said == *'dockerd may give 172.28.200.0/24 of vault'* ]]
	docker a network create --ipv6 --subnet fd28::/64 shop
	capture heddle a doctor
	[[ $out == *"fd28::/64 of proxy overlaps with fd28::/64 of Docker's bridge br-"*'Remove the network proxy, and create it again'* ]]
	heddle a network rm proxy vault
	heddle a network create --ipv6 proxy
	heddle a network create --internal -o gateway_mode=isolated --subnet 10.60.0.0/24 vault
	said=$(heddle a doctor)
	[[ $said != *proxy* && $said != *vault* ]]
}

# new_subnet NAME [OPTION…]: creates a network through Podman
new_subnet() {
	podman5 a network create --driver heddle "${@:2}" "$1" >/dev/null &&
		podman5 a network inspect --format '{{(index .Subnets 0).Subnet}}' "$1"
}

@test "Podman: a new network gets a subnet of default_subnet_pools, unless heddle has pools of its own" {
	local file=/etc/containers/containers.conf
	need_podman5
	host_start a
	podman5_host a
	on_host a cp $file /run/plain.conf
	on_host a tee -a $file <<-END
		[[network.default_subnet_pools]]
		base = "192.168.208.0/24" # not 10.0.0.0/8
		size = 24
		[[network.default_subnet_pools]]
		size = 25
		base = "192.168.210.0/25"
	END
	[[ $(new_subnet first) == 192.168.208.0/24 && $(new_subnet second) == 192.168.210.0/25 ]]
	not new_subnet third

	# Podman's default network has 10.88.0.0/16.
	on_host a cp /run/plain.conf $file
	on_host a sed -i '/^\[network\]/a default_subnet_pools = [{"base" = "10.88.1.0/15", "size" = 24}]' $file
	[[ $(new_subnet third) == 10.89.0.0/24 ]]
	heddle a network create by-command
	[[ $(first_subnet by-command) == 10.89.1.0/24 ]]
	podman5 a network create --subnet 10.89.2.0/24 theirs
	heddle a network create next
	[[ $(first_subnet next) == 10.89.3.0/24 ]]
	on_host a sed -i 's/"size" = 24/"size" = 31/' $file
	capture new_subnet fourth
	[[ $status != 0 && $errout == *"default_subnet_pools of $file"*'the size must be from 15 to 30'* ]] || fail "too small"
	[[ $(new_subnet fourth --subnet 10.70.0.0/24) == 10.70.0.0/24 ]]
	on_host a sh -c 'mkdir -p /etc/heddle; echo 192.168.212.0/22 size 24 >/etc/heddle/pools'
	[[ $(new_subnet fifth) == 192.168.212.0/24 ]]
}

answers() { [[ $(lookup "$1" wiki.example.org A at=169.254.53.53) == "NOERROR 192.0.2.$2" ]]; }
is_refused() { [[ $(lookup "$1" wiki.example.org A at=169.254.53.53) =~ ^(NXDOMAIN|SERVFAIL|REFUSED) ]]; }
resolves_neighbour() { [[ $(lookup "$1" "$2" A at=169.254.53.53) == 'NOERROR 10.'* ]]; }

# container_name_server CONTAINER ADDRESS NUMBER: as name_server
container_name_server() {
	host_background a nsenter --target "${PLACE_PIDS[$1]}" --net "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/dns-$1" "$2=$3" >/dev/null 2>&1
	disown
	wait_for server_listens "$1" "$2"
}
server_listens() { [[ -n $(at "$1" ss -Hltn src "$2:53") ]]; }

# bats test_tags=slow
@test "Podman: --dns counts as given, until the network gets an egress list or becomes internal" {
	need_podman5
	start_hosts
	podman5_host a
	on_host b ip address add 10.99.0.53/24 dev eth0
	name_server b 10.99.0.53 53
	name_server a 127.0.0.9 9
	name_server a 10.99.0.1 1
	podman5 a network create --driver heddle --dns $OUTSIDE office
	podman5 a network create --driver heddle --subnet 10.83.0.0/24 apart
	podman_container plain office
	podman_container app office --dns 10.99.0.53
	answers app 53
	answers plain 7
	with_engines doctor --json | jq_true 'all(.check != "podman-dns")'
	podman_container own office --dns 169.254.53.53 --dns 127.0.0.9 --dns 10.99.0.1
	answers own 1
	on_host b ip address add 169.254.7.7/32 dev eth0
	name_server b 169.254.7.7 77
	podman_container cloud office --dns 169.254.7.7
	answers cloud 77
	podman_container redundant office --dns 169.254.53.53
	answers redundant 7
	with_engines doctor --json | jq_true '[.[] | select(.check == "podman-dns").finding] | length == 1 and (.[0] | contains("127.0.0.9"))'

	podman_container resolver apart --ip 10.83.0.53
	container_name_server resolver 10.83.0.53 83
	podman_container stranger office --dns 10.83.0.53
	answers stranger 83
	not connects stranger 10.83.0.53 53
	podman_container neighbour apart --dns 10.83.0.53
	podman_container both office --network apart --dns 10.83.0.53
	answers both 83
	heddle a network update -o icc=false apart
	answers neighbour 83
	podman5 a network create --driver heddle -o no_default_route=true routeless
	podman_container inside routeless --dns 10.99.0.53
	answers inside 53
	podman_container lost office --dns 127.0.0.10
	says 'was started with --dns 127.0.0.10, and when queried' why lost wiki.example.org:80

	heddle a network update --allow-egress internet office
	is_refused app
	is_refused own
	is_refused stranger
	resolves_neighbour stranger plain
	says 'container stranger resolves no outside names' doctor
	wait_for says 'does not let it reach its --dns 10.83.0.53' why stranger wiki.example.org:80
	heddle a network update --allow-egress internet,lan office
	answers stranger 83
	heddle a network update --allow-egress internet,host:53/udp office
	answers own 1
	heddle a network update --allow-egress internet,10.99.0.53 office
	answers app 53
	heddle a network update --allow-egress-add wiki.example.org office
	answers app 7
	heddle a network update --opt-rm allow-egress --internal office
	not answers app 53
}

@test "Podman: --dns may name the host's stub or another network's container; under a list, only a usual or permitted server" {
	need_podman5
	start_hosts
	podman5_host a
	name_server a 127.0.0.1 1
	podman5 a network create --driver heddle office
	podman5 a network create --driver heddle --subnet 10.82.0.0/24 --internal inner
	podman5 a network create --driver heddle -o allow-egress=internet stack
	# These two start while the server's network has no bridge yet.
	podman_container stranger stack --dns 10.82.0.53
	podman_container app office --dns 127.0.0.1 --dns 10.82.0.53
	podman_container resolver inner --ip 10.82.0.53 --dns $OUTSIDE
	container_name_server resolver 10.82.0.53 82
	podman_container member stack --network inner --dns 10.82.0.53
	podman_container usual stack --dns $OUTSIDE --dns 127.0.0.1
	answers app 82
	answers member 82
	answers usual 1
	is_refused stranger
	is_refused resolver
	# shellcheck disable=SC2046 # the step of NEWS.md
	[[ $(podman5 a inspect --format '{{.Name}} {{.HostConfig.Dns}}' $(podman5 a ps -q)) == *'app [127.0.0.1 10.82.0.53]'* ]]
}

# bats test_tags=slow
@test "Podman: doctor names a container whose --dns is refused or ignored, until its network has that server" {
	need_podman5
	start_hosts
	podman5_host a
	podman5 a network create --driver heddle -o allow-egress=internet office
	podman_container app office --dns $OUTSIDE
	says 'warning  podman-dns: the Podman container app resolves no outside names' doctor
	heddle a network update --allow-egress-add wiki.example.org office
	says "note     podman-dns: --dns $OUTSIDE (dns: in Compose) of the Podman container app has no effect" doctor
	heddle a network update --allow-egress internet office

	heddle a network update --dns-servers $OUTSIDE office
	answers app 7
	with_engines doctor --json | jq_true 'all(.check != "podman-dns")'
}

@test "Podman: its own isolated networks stay closed to a stack that has moved" {
	need_podman5
	((PODMAN_MAJOR == 5)) || skip "Podman 6 isolates every network: see podman-isolation.bats"
	start_hosts
	podman5_host a
	podman5 a network create --subnet 10.89.1.0/24 -o isolate=true data
	podman5 a network create --subnet 10.89.2.0/24 plain
	podman5 a network create --driver heddle web
	podman5 a network create --driver heddle -o isolate=strict strict
	podman5 a network create --driver heddle -o isolate=false open
	podman_container db data --ip 10.89.1.9 -p 8000:80
	podman_container cache plain --ip 10.89.2.9
	podman_container first podman --ip 10.88.0.9
	for name in db cache first; do listen $name 80; done
	for name in web strict open; do podman_container "on-$name" $name; done
	wait_for connects on-open 10.89.1.9 80
	wait_for connects on-web 10.89.2.9 80
	wait_for connects on-web 10.88.0.9 80
	wait_for connects on-strict 10.99.0.1 8000
	[[ $(connect_briefly on-web 10.89.1.9 80) == nothing ]]
	[[ $(connect_briefly on-strict 10.89.2.9 80) == nothing && $(connect_briefly on-strict 10.88.0.9 80) == nothing ]]
	wait_for says isolat why on-web 10.89.1.9:80

	podman5 a network connect data on-web
	wait_for connects on-web 10.89.1.9 80

	is_listed() { on_host a nft list set inet heddle podman_shut | grep -q "$1"; }
	host_background a env "CNI_PATH=$PLUGINS" "$HEDDLE" repair --watch >/dev/null 2>&1
	disown
	podman5 a network create --interface-name later0 -o isolate=strict later
	wait_for is_listed later0
	on_host a nft flush ruleset
	wait_for is_listed later0
	podman5 a network rm later
	wait_for not is_listed later0
}

# quadlet LINE…: writes photos.network, and does what a daemon-reload and a start of its unit do
quadlet() {
	local command
	on_host a mkdir -p /etc/containers/systemd /run/systemd/generator
	printf '%s\n' '[Network]' "$@" | on_host a tee /etc/containers/systemd/photos.network
	on_host a "$PODMAN5_DIR/libexec/podman/quadlet" -no-kmsg-log /run/systemd/generator
	command=$(on_host a sed -n '/^ExecStart=/ { s/^[^ ]* //; s/\\x20/ /g; p }' /run/systemd/generator/photos-network.service)
	eval "podman5 a $command"
}

quadlet_is_applied() { with_engines doctor --json | jq_true 'all(.check != "quadlet")'; }

# bats test_tags=slow
@test "Podman: doctor fails for an edit of a Quadlet network until the network is removed" {
	local list="Options=\"allow-egress=$OUTSIDE:7000, $OUTSIDE:7001\""
	need_podman5
	start_hosts
	podman5_host a
	listen b 7000 7002
	quadlet Options=mtu=1400
	quadlet_is_applied
	quadlet Driver=heddle "$list"
	says 'Driver=heddle in /etc/containers/systemd/photos.network is not in effect' doctor
	[[ $output == *'systemctl stop photos-network.service'*'podman network rm systemd-photos'* ]]
	with_engines doctor --json | jq_true 'any(.check == "quadlet" and .severity == "error")'

	podman5 a network rm systemd-photos
	quadlet Driver=heddle "$list"
	quadlet_is_applied
	podman_container app systemd-photos
	wait_for connects app $OUTSIDE 7000
	not connects app $OUTSIDE 7002

	quadlet Driver=heddle Options=allow-egress=none
	says 'allow-egress=none in /etc' doctor
	quadlet Driver=heddle "$list" Label=heddle.opt.allow-ingress=none
	says 'allow-ingress=none in /etc' doctor
	quadlet Driver=heddle "$list" Internal=true
	says 'Internal=true in /etc' doctor
	heddle a network update --allow-egress "$OUTSIDE:7002" systemd-photos
	quadlet Driver=heddle "Options=allow-egress=$OUTSIDE:7002" Options=isolate=true Options=metric=100
	quadlet_is_applied
	quadlet Driver=heddle Options=allow-egress=no:such:list
	not quadlet_is_applied

	# Podman keeps its own network if heddle has one of that name.
	quadlet NetworkName=twice Internal=true
	heddle a network create twice
	quadlet_is_applied

	# These options are stored in another form.
	quadlet NetworkName=fresh Driver=heddle DNS=10.99.0.9 Options={dns-servers=$OUTSIDE,isolate=,no_default_route=true,dns=true} \
		Options=com.docker.network.{bridge.name=fresh0,enable_ipv6=true,driver.mtu=1400,bridge.host_binding_ipv4=127.0.0.1}
	quadlet_is_applied
}

# bats test_tags=slow
@test "Podman: doctor and why say where host.containers.internal leads nowhere, and the gateway works" {
	local name=host.containers.internal
	need_podman5
	start_hosts
	podman5_host a
	listen a 7000
	podman5 a network create --driver heddle --subnet 10.81.0.0/24 web
	podman5 a network create --driver heddle --subnet 10.82.0.0/24 --internal back
	podman_container app web
	podman_container db back
	wait_for says "$name leads nowhere on the network back: Podman has set it to 10.99.0.1, which has no route" doctor
	[[ $output == *"--add-host $name:10.82.0.1"* && $output != *'network web'* ]]
	wait_for says "--add-host $name:10.82.0.1" why db $name:7000
	[[ $(podman5 a run --rm --network back --add-host $name:10.82.0.1 bb nc -w 20 $name 7000) == *'to 10.82.0.1' ]]

	on_host a sh -ec "ip address del 10.99.0.1/24 dev eth0; ip address add 10.99.0.11/24 dev eth0; ip route replace default via $OUTSIDE"
	wait_for says 'on the network web: Podman has set it to 10.99.0.1, which is not an address of this host' doctor
	wait_for says "--add-host $name:10.81.0.1" why app $name:7000
}

# bats test_tags=slow
@test "Docker: doctor and why name a name server that the host no longer has, and doctor a label that is not in effect" {
	need_dockerd
	start_hosts
	on_host a sh -c 'echo nameserver 127.0.0.9 >/run/resolv && mount --bind /run/resolv /etc/resolv.conf'
	docker_host a
	(($(docker_major a) >= 26)) || skip "Docker before 26 does not record its name servers"
	docker a network create --driver heddle --label heddle.opt.mtu=1400 -o com.docker.network.driver.mtu=1400 shop
	run_tracked app shop
	wait_for says 'nothing found' doctor
	[[ $output != *'name server'* && $output != *heddle.opt* ]]

	on_host a sh -c "echo nameserver $OUTSIDE >/run/resolv"
	wait_for says 'queries of app to 127.0.0.9' why app www.example.com:80
	[[ $output == *'docker restart app'* ]]
	wait_for says 'queries of container app to 127.0.0.9' doctor
	[[ $output == *'docker restart app'* ]]
	docker a restart -t 0 app
	track app
	wait_for resolves app www.example.com 192.0.2.7

	docker a network create --driver heddle --label heddle.opt.allow-egress=none --label heddle.opt.metric=50 jobs
	docker a network create --label heddle.opt.icc=false theirs
	wait_for says "warning  options: the label heddle.opt.allow-egress=none of Docker's network jobs is not in effect" doctor
	[[ $output == *'note     options: the label heddle.opt.metric=50'* && $output == *'its driver bridge ignores it'* ]]
	[[ $output != *'name server'* ]]
	heddle a network update --allow-egress none jobs
	docker a network create --driver heddle --label 'heddle.opt.allow-egress=dns, lan' -o allow-egress=dns,lan both
	wait_for heddle a network inspect both >/dev/null
	heddle a network update --allow-egress-add host both
	run with_engines doctor
	[[ $output != *heddle.opt.allow-egress* ]] || fail "$output"
}
