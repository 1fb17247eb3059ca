#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell
#
# heddle network create and rm: the files written, the errors and their wording, and that concurrent creates never share
# a resource.
#
# covers: cli/network{.c,-option-flags.*} lib/network/{conflist,conflist-metadata,driver-options,ipam-flags,network,option-parsers,subnets,validate}.*
# covers: host/networks/{bridge,builtin,create,store,validate-new}.* host/gc/network-remove.* ipam/subnet-pools.*
# covers: lib/network/conflist-lookup.c lib/cni/config-file.*

load ../../lib/command

setup() {
	lab_setup
	heddle_setup
	STATE_DIR=$BATS_TEST_TMPDIR/state
	LEASES=$CACHE_DIR/networks
}

teardown() { lab_teardown; }

# heddle ARGUMENT…: run it on the test's host and capture the output

create() { run_heddle network create "$@"; }

# refused TEXT ARGUMENT…: create prints exactly TEXT, exits with 1 and creates nothing
refused() {
	local want="heddle: $1" before after
	shift
	before=$(ls "$CNI_CONF_DIR" 2>/dev/null) || :
	create "$@"
	((status == 1)) || fail "create should have failed with 1: $*"
	[[ -z $out ]] || fail "stdout should be empty"
	[[ $errout == "$want"* ]] || fail "stderr should begin with: $want"
	after=$(ls "$CNI_CONF_DIR" 2>/dev/null) || :
	[[ $before == "$after" ]] || fail "files were made: $after"
}

# bad_usage TEXT ARGUMENT…: create fails with a usage error
bad_usage() {
	local want=$1
	shift
	run_heddle network "$@"
	((status == 125)) || fail "the exit code should be 125: $*"
	[[ $errout == *"$want"* ]] || fail "stderr should have: $want"
}

conflist() { cat "$CNI_CONF_DIR/zz-heddle-$1.conflist"; }

# field NETWORK FILTER: apply a jq filter to its conflist
field() { jq -r "$2" "$CNI_CONF_DIR/zz-heddle-$1.conflist"; }

subnets() { field "$1" '[.heddle.subnets[].subnet] | join(" ")'; }

@test "the manual's example writes a conflist for engines and prints the ID" {
	create --driver bridge --attachable --scope local --subnet 192.168.1.0/24 \
		--ip-range 192.168.1.128/25 --aux-address nas=192.168.1.5 --label team=looms lows-network
	assert_ok
	[[ $out == "$(printf lows-network | sha256sum | cut -d' ' -f1)" && -z $errout ]]

	[[ $(stat -c %a "$CNI_CONF_DIR/zz-heddle-lows-network.conflist") == 644 ]]
	out=$(conflist lows-network)
	assert_json '.cniVersion == "1.0.0" and .cniVersions == ["0.4.0", "1.0.0", "1.1.0"]
		and .args == {podman_labels: {team: "looms"}}
		and .heddle.attachable and .heddle.scope == "local" and .heddle.driver == "bridge"
		and (.heddle.created | test("^20[0-9-]+T[0-9:]+\\.[0-9]{9}Z$"))
		and [.plugins[].type] == ["bridge"]
		and .plugins[0].firewall == {ingressPolicy: "same-bridge"}
		and .plugins[0].bridge == "hb-6033271e116b"
		and .plugins[0].ipam.ranges == [[{subnet: "192.168.1.0/24", ipRange: "192.168.1.128/25",
			gateway: "192.168.1.128", exclude: ["192.168.1.5"]}]]'
}

@test "the plugins accept the new config, and assign the gateway and an address from the range" {
	create --subnet 10.61.0.0/24 --ip-range 10.61.0.128/25 --gateway 10.61.0.1 net
	assert_ok
	netns_add c1
	cni ADD bridge "$(field net '{cniVersion, name} + .plugins[0] | tojson')" c1 c1 eth0
	assert_ok
	[[ $(result_ip) == 10.61.0.128 ]]
	reaches c1 10.61.0.1
}

@test "the default subnet is the first that no route, address or network uses" {
	in_ns host ip link add up0 type veth peer name up1
	in_ns host ip addr add 10.48.0.1/20 dev up0 # down: an address without a route
	in_ns host ip link set up1 up
	in_ns host ip link set up0 up
	in_ns host ip addr add 192.0.2.1/24 dev up1
	in_ns host ip route add 10.48.16.0/21 via 192.0.2.2
	in_ns host ip route add 0.0.0.0/1 via 192.0.2.2 # a VPN's half of the internet
	mkdir -p "$CNI_CONF_DIR"
	printf '{"cniVersion":"0.4.0","name":"theirs","plugins":[{"type":"bridge","bridge":"cni-podman1",
		"ipam":{"type":"host-local","ranges":[[{"subnet":"10.48.37.0/24"}]]}}]}' \
		>"$CNI_CONF_DIR/theirs.conflist"
	create one && assert_ok
	create two && assert_ok
	create --subnet 0.0.0.0/28 three && assert_ok
	[[ "$(subnets one) $(subnets two) $(subnets three)" == "10.48.48.0/20 10.48.64.0/20 10.48.24.0/28" ]]
}

@test "IPv6: networks get consecutive subnets of the host's ULA prefix" {
	create --ipv6 one && assert_ok
	create --ipv6 --ipv4=false two && assert_ok
	[[ $(subnets one) =~ ^10\.48\.0\.0/20\ (fd[0-9a-f]{2}:[0-9a-f:]+)::/64$ ]]
	[[ $(subnets two) == "${BASH_REMATCH[1]}:1::/64" ]]
	[[ $(field two '.plugins[0].ipam.routes[].dst') == ::/0 ]]
}

@test "a VPN that routes all private ranges does not block subnet allocation" {
	in_ns host ip link add tun0 type veth peer name tun1
	in_ns host ip link set tun1 up
	in_ns host ip link set tun0 up
	in_ns host ip addr add 10.48.0.2/32 dev tun0
	for net in 10.0.0.0/8 172.16.0.0/12 192.168.0.0/16; do in_ns host ip route add $net dev tun0; done
	create one && assert_ok
	[[ $(subnets one) == 10.48.16.0/20 ]]
}

@test "exhausted address pools are reported" {
	create --subnet 10.48.0.0/12 a && assert_ok
	create --subnet 172.16.0.0/16 b && assert_ok
	create c && assert_ok
	[[ $(subnets c) == 10.16.0.0/24 ]]
	run_heddle network rm c
	create --force --subnet 10.16.0.0/12 d && assert_ok
	refused 'all predefined address pools have been fully subnetted' c
}

@test "options that need a subnet, or are given twice for one, are refused" {
	refused 'every ip-range or gateway must have a corresponding subnet' --ip-range 10.0.0.0/25 n
	refused 'every ip-range or gateway must have a corresponding subnet' --gateway 10.0.0.1 n
	refused 'multiple overlapping subnet configuration is not supported' \
		--subnet 10.0.0.0/24 --subnet 10.0.0.128/25 n
	refused 'cannot configure multiple ranges (10.0.0.128/25, 10.0.0.0/25) on the same subnet (10.0.0.0/24)' \
		--subnet 10.0.0.0/24,10.1.0.0/24 --ip-range 10.0.0.0/25 --ip-range 10.0.0.128/25 n
	refused 'cannot configure multiple gateways (10.0.0.2, 10.0.0.1) for the same subnet (10.0.0.0/24)' \
		--subnet 10.0.0.0/24,10.1.0.0/24 --gateway 10.0.0.1 --gateway 10.0.0.2 n
	refused 'no matching subnet for range 10.1.0.0/25' --subnet 10.0.0.0/24 --ip-range 10.1.0.0/25 n
	refused 'no matching subnet for gateway 10.1.0.1' --subnet 10.0.0.0/24 --gateway 10.1.0.1 n
	refused 'no matching subnet for aux-address 10.1.0.1' --subnet 10.0.0.0/24 --aux-address x=10.1.0.1 n
}

@test "an invalid address is refused" {
	refused 'invalid subnet 10.0.0.0: invalid CIDR block notation' --subnet 10.0.0.0 n
	refused 'invalid ip-range x: invalid CIDR block notation' --subnet 10.0.0.0/24 --ip-range x n
	refused 'invalid gateway 10.0.0.256: invalid address' --subnet 10.0.0.0/24 --gateway 10.0.0.256 n
	refused 'invalid auxiliary address nas: x is not an address' --subnet 10.0.0.0/24 --aux-address nas=x n
}

@test "errors in several subnets are all reported" {
	refused $'invalid network config:\ninvalid subnet 10.0.0.1/24: it should be 10.0.0.0/24' \
		--subnet 10.0.0.1/24 n
	refused $'invalid network config:\n* invalid subnet 10.0.0.1/24: it should be 10.0.0.0/24
* invalid ip-range 10.0.0.3/20: CIDR block is bigger than its parent subnet 10.0.0.1/24
* invalid ip-range 10.0.0.3/20: it should be 10.0.0.0/20' --subnet 10.0.0.1/24 --ip-range 10.0.0.3/20 n
	refused $'invalid network config:\ninvalid subnet 224.0.0.0/24: it is a multicast range' --subnet 224.0.0.0/24 n
	refused $'invalid network config:\ninvalid subnet 127.0.1.0/24: it is the loopback' --subnet 127.0.1.0/24 n
	refused $'invalid network config:\ninvalid subnet fe80::/60: it clashes with' --ipv6 --subnet fe80::/60 n
	refused $'invalid network config:\ninvalid subnet 10.0.0.0/31: it is too small' --subnet 10.0.0.0/31 n
}

@test "an edited template is validated like flags" {
	create --config-only --subnet 10.0.0.0/24 --ip-range 10.0.0.128/25 t && assert_ok
	edit() { jq ".heddle.subnets[0] += $1" "$STATE_DIR/networks/t.json" >"$BATS_TEST_TMPDIR/t" &&
		cp "$BATS_TEST_TMPDIR/t" "$STATE_DIR/networks/t.json"; }
	edit '{ipRange: "fd00::/120"}'
	refused $'invalid network config:\ninvalid ip-range fd00::/120: parent subnet is an IPv4 block' --config-from t n
	edit '{ipRange: "10.1.0.0/25"}'
	refused $'invalid network config:\ninvalid ip-range 10.1.0.0/25: parent subnet 10.0.0.0/24 doesn\'t contain ip-range' \
		--config-from t n
	edit '{ipRange: null, gateway: "10.1.0.1"}'
	refused $'invalid network config:\ninvalid gateway 10.1.0.1: parent subnet 10.0.0.0/24 doesn\'t contain this address' \
		--config-from t n
	edit '{gateway: "fd00::1"}'
	refused $'invalid network config:\ninvalid gateway fd00::1: parent subnet is an IPv4 block' --config-from t n
	edit '{gateway: null, auxAddresses: {nas: "10.1.0.1"}}'
	refused $'invalid network config:\ninvalid auxiliary address nas: parent subnet 10.0.0.0/24 doesn\'t contain' \
		--config-from t n
}

@test "an address cannot be reserved twice" {
	refused 'failed to allocate gateway (10.0.0.0): Address already in use' --subnet 10.0.0.0/24 --gateway 10.0.0.0 n
	refused 'failed to allocate secondary ip address (x:10.0.0.9): Address already in use' \
		--subnet 10.0.0.0/24 --gateway 10.0.0.9 --aux-address x=10.0.0.9 n
	refused 'failed to allocate secondary ip address (y:10.0.0.9): Address already in use' \
		--subnet 10.0.0.0/24 --aux-address x=10.0.0.9 --aux-address y=10.0.0.9 n
	refused 'no available addresses on this pool' --subnet 10.0.0.0/24 --ip-range 10.0.0.255/32 n
}

@test "default subnets come from the administrator's address pools" {
	printf '# ours\n10.33.0.0/16 size 24\n' >"$BATS_TEST_TMPDIR/pools"
	# shellcheck disable=SC2016 # for that shell
	HEDDLE_IN=(unshare --mount --propagation private sh -ec 'mount --bind "$0" /etc/heddle; exec "$@"' "$BATS_TEST_TMPDIR")
	create a && assert_ok
	create b && assert_ok
	[[ "$(subnets a) $(subnets b)" == "10.33.0.0/24 10.33.1.0/24" ]] || fail "they are elsewhere: $(subnets a) $(subnets b)"
	# A byte-order mark, a no-break space, and lone carriage returns.
	printf '\xef\xbb\xbf# ours\r10.34.0.0/16\xc2\xa0size 24\r' >"$BATS_TEST_TMPDIR/pools"
	create saved && assert_ok
	[[ $(subnets saved) == 10.34.0.0/24 ]]
	echo '10.33.0.0/16' >"$BATS_TEST_TMPDIR/pools"
	refused '/etc/heddle/pools:1: "10.33.0.0/16": expected NET size LEN, such as 10.10.0.0/16 size 24' c
}

# convert_as_told MESSAGE: run its command where heddle runs
convert_as_told() { "${HEDDLE_IN[@]}" sh -c "$(grep -om1 'cp -p [^`]*' <<<"$1")"; }

@test "a pools file that is not UTF-8 is never read in part, and the error's command converts it" {
	local pools=$BATS_TEST_TMPDIR/pools encoding n=0
	HEDDLE_IN=(unshare --mount --propagation private sh -ec 'mount --bind "$0" /etc/heddle; exec "$@"' "$BATS_TEST_TMPDIR")
	for encoding in UTF-16 UTF-16LE UTF-16BE; do
		printf '# Zürich\r\n10.33.0.0/16 size 24\r\n' | iconv -f UTF-8 -t "$encoding" >"$pools"
		chmod 640 "$pools"
		refused '/etc/heddle/pools: ' "n$n"
		convert_as_told "$errout"
		create "n$n" && assert_ok
		[[ $(subnets "n$n") == "10.33.$n.0/24" && $(stat -c %a "$pools") == 640 ]]
		n=$((n + 1))
	done
	printf '10.34.0.0/16\xa0size 24\n' >"$pools"
	refused '/etc/heddle/pools: line 1 is not UTF-8' latin
	convert_as_told "$errout"
	create latin && assert_ok
	printf '10.35.0.0/24 size 24\n\x0010.36.0.0/16 size 24\n' >"$pools"
	refused '/etc/heddle/pools: line 2 has a NUL byte' cut
	printf '# B\xfcro \x00\n10.37.0.0/16 size 24#\xe4\n' >"$pools"
	create commented && assert_ok
	[[ $(subnets commented) == 10.37.0.0/24 ]]
}

@test "a network's file in UTF-16 is named, with a command that converts it" {
	local file=$CNI_CONF_DIR/zz-heddle-web.conflist
	create --label city=Zürich web && assert_ok
	iconv -f UTF-8 -t UTF-16 "$file" >"$BATS_TEST_TMPDIR/saved"
	cp "$BATS_TEST_TMPDIR/saved" "$file"
	run_heddle network ls
	[[ $errout == *'the text is UTF-16'* ]] || fail "the cause"
	convert_as_told "$errout"
	run_heddle network inspect -f '{{.Labels.city}}' web
	[[ $out == Zürich && -z $errout ]] || fail "the whole network"
}

@test "a comment in an allow-list may have any encoding" {
	local list=$'# B\xfcro\n192.0.2.0/24 # \xe4\n'
	create --allow-egress "$list" a && assert_ok
	create -o "allow-egress=$list" b && assert_ok
	grep -q 192.0.2.0/24 "$CNI_CONF_DIR/zz-heddle-b.conflist"
	bad_usage 'line 2 is not UTF-8' create --allow-egress $'# x\nb\xfcro.example' c
}

@test "the file of users is read as an editor may have saved it" {
	# shellcheck disable=SC2016 # for that shell
	HEDDLE_IN=(unshare --mount --propagation private sh -ec 'mount --bind "$0" /etc/heddle; exec "$@"' "$BATS_TEST_TMPDIR")
	create web && assert_ok
	printf '\xef\xbb\xbf# ours\rroot\xc2\xa0web\rroot typo\r' >"$BATS_TEST_TMPDIR/users"
	run_heddle doctor --json
	[[ $(jq -r '.[] | select(.check == "users").finding' <<<"$out" | grep 'line ') == *'line 3: this host has no network typo' ]] || fail "not that line"
	iconv -t UTF-16 <<<'root web' >"$BATS_TEST_TMPDIR/users"
	run_heddle doctor --json
	[[ $(jq -r '.[] | select(.check == "users").finding' <<<"$out") == *'users: the text is UTF-16'* ]] || fail "the cause"
}

@test "predefined, duplicate, reserved and invalid names are rejected" {
	for name in bridge host none; do
		refused "operation is not permitted on predefined $name network" "$name"
	done
	refused 'invalid name: name is empty' ''
	refused 'invalid name: "a/b"' a/b
	refused 'invalid name: it is longer than 128 characters' "$(printf 'a%.0s' {1..129})"
	refused 'invalid name: --network container has a special meaning' container
	create n && assert_ok
	refused 'network with name n already exists' n
	create --config-only t && assert_ok
	refused 'network with name t already exists' t
}

@test "a subnet or bridge of another network is rejected, whichever engine owns it" {
	create --subnet 10.0.0.0/16 n && assert_ok
	refused 'invalid pool request: Pool overlaps with other one on this address space' --subnet 10.0.1.0/24 m
	[[ $errout == *"the network n has 10.0.0.0/16"* ]] || fail "it should name the other network"
	refused 'invalid pool request: Pool overlaps with other one on this address space' --subnet 10.87.3.0/24 m
	[[ $errout == *"the network bridge has 10.87.0.0/16"* ]]
	printf '{"name":"podman1","plugins":[{"type":"bridge","bridge":"cni-podman1","ipam":{"subnet":"10.89.0.0/24"}}]}' \
		>"$CNI_CONF_DIR/podman1.conflist"
	refused 'invalid pool request: Pool overlaps with other one on this address space' --subnet 10.89.0.0/30 m
	[[ $errout == *"it is defined in $CNI_CONF_DIR/podman1.conflist"* ]] || fail "it should name another program's file"
	refused "cannot create network $(printf m | sha256sum | cut -c1-12) (cni-podman1): conflicts with network $(
		printf podman1 | sha256sum | cut -c1-12) (cni-podman1): networks have same bridge name" \
		-o com.docker.network.bridge.name=cni-podman1 m
}

@test "unsupported drivers and scopes are rejected" {
	refused 'only one instance of "host" network is allowed' -d host n
	refused 'only one instance of "null" network is allowed' -d null n
	refused 'cannot create a swarm scoped network when swarm is not active: netd does not answer at' -d overlay n
	refused 'driver ipvlan is not supported' -d ipvlan n
	refused 'plugin "weave" not found' -d weave n
	refused 'cannot create a swarm scoped network when swarm is not active' --scope swarm n
	refused 'invalid scope x: must be local, global or swarm' --scope x n
	refused '--scope local: an overlay spans the hosts of a cluster' -d overlay --scope local n
	refused '--driver bridge: swarm scope needs the overlay driver' -d bridge --scope swarm n
	refused "overlay driver doesn't support multiple subnets" -d overlay --subnet 10.0.0.0/24 --subnet 10.1.0.0/24 n
	refused 'an ingress network belongs to a swarm' --ingress n
	refused 'IPAM plugin "x" not found' --ipam-driver x n
	refused 'IPv4 or IPv6 must be enabled' --ipv4=false n
	refused "bridge driver doesn't support multiple subnets" --subnet 10.0.0.0/24 --subnet 10.1.0.0/24 n
	refused 'a macvlan cannot be internal' -d macvlan --internal n
	refused 'parent nope0: this host has no such interface' -d macvlan -o parent=nope0 n
	create --scope global --ipam-driver host-local n && assert_ok
	[[ $errout == *'warning: network n exists only on this host'* ]] || fail "netd is not running"
	[[ $(field n .heddle.scope) == global ]]
}

@test "options map to config keys, and invalid values are rejected" {
	refused 'unknown option foo for driver bridge' -o foo=1 n
	[[ $errout == *com.docker.network.bridge.name*mtu* ]] || fail "it should list the options there are"
	refused 'unknown option com.docker.network.bridge.nmae' -o com.docker.network.bridge.nmae=br0 n
	[[ $errout == *"did you mean com.docker.network.bridge.name?"* ]] || fail "a slip should be noticed"
	refused 'invalid MTU number: 66000' -o com.docker.network.driver.mtu=66000 n
	refused 'failed to parse icc value: maybe' -o icc=maybe n
	refused 'unknown gateway mode x' -o com.docker.network.bridge.gateway_mode_ipv4=x n
	refused "gateway mode 'isolated' can only be used for an internal network" \
		-o com.docker.network.bridge.gateway_mode_ipv4=isolated n
	refused "gateway mode 'nat-unprotected' for IPv4 and 'nat' for IPv6: only nat and routed" --ipv6 \
		-o com.docker.network.bridge.gateway_mode_ipv4=nat-unprotected n
	refused 'inhibit_ipv4 is not supported on a dual-stack network' --ipv6 -o com.docker.network.bridge.inhibit_ipv4=true n
	refused 'failed to parse link_local value: false (a network with IPv6 needs' --ipv6 -o link_local=false n
	refused 'failed to parse com.docker.network.host_ipv4 value: fd00::1 (it must be an external IPv4' -o com.docker.network.host_ipv4=fd00::1 n
	refused 'failed to parse outbound_addr6 value: ::1 (it must be an external IPv6' -o outbound_addr6=::1 n
	refused 'com.docker.network.bridge.name: "a/b"' -o com.docker.network.bridge.name=a/b n
	refused 'failed to parse com.docker.network.bridge.name value: a"b (it must not contain a quotation mark)' -o com.docker.network.bridge.name='a"b' n

	create --internal -o com.docker.network.bridge.gateway_mode_ipv4=isolated -o mtu=1400 -o icc=false \
		-o com.docker.network.bridge.name=my0 n
	assert_ok
	out=$(conflist n)
	assert_json '.plugins[0] | .bridge == "my0" and .mtu == 1400 and (.isGateway or .ipMasq | not)
		and .ipam.routes == []'
	assert_json '.plugins[0].firewall == {ingressPolicy: "isolated", internal: true}'
	create -o isolate=false m && assert_ok
	[[ $(field m '.plugins[0].firewall | .ingressPolicy + .unpublished') == openclosed ]]
	create --ipv6 -o gateway_mode=routed r && assert_ok
	[[ $(field r '.plugins[0] | .ipMasq, .firewall.unpublished, .routedV4' | paste -sd ' ') == "false null true" ]]
}

# on NETWORK NAME: attach a new namespace NAME; sets $ip to its address
on() {
	netns_add "$2"
	run_heddle attach --json --network "$1" "$(netns_name "$2")"
	assert_ok
	ip=$(in_ns "$2" ip -j -4 address show dev eth0 | jq -r '.[0].addr_info[0].local')
}

@test "a network honours the bandwidth that an engine asks for" {
	local config
	create n && assert_ok
	netns_add c1
	# What Kubernetes' bandwidth annotations translate to.
	config=$(jq -c '{cniVersion, name} + (.plugins[] | select(.capabilities.bandwidth))
		| .runtimeConfig.bandwidth = {ingressRate: 8000000, ingressBurst: 800000}' \
		"$CNI_CONF_DIR/zz-heddle-n.conflist")
	cni ADD bridge "$config" pod c1 eth0
	assert_ok
	in_ns host tc qdisc show dev "$(result_host_ifname)" | grep -q 'tbf .* rate 8Mbit'
}

@test "options take effect in the kernel" {
	local ip a b
	create -d=bridge -o=mtu=1400 kept && assert_ok
	create -o icc=false apart && assert_ok
	create -o isolate=false one && assert_ok
	create -o isolate=false two && assert_ok
	create --internal inside && assert_ok
	create -o link_local=true near && assert_ok

	on near n1
	[[ $(in_ns n1 ip -6 address show dev eth0) == *'inet6 fe80::'* ]]
	on kept k1
	a=$ip
	on kept k2
	[[ -z $(in_ns k1 ip -6 address show dev eth0) ]] || fail "without IPv6 it should have no address of its own making"
	[[ $(link_json k1 eth0 .mtu) == 1400 && $(link_json host "$(bridge_of kept)" .mtu) == 1400 ]]
	reaches k2 "$a"
	on apart a1
	b=$ip
	on apart a2
	cannot_reach a2 "$b" || fail "containers of a network with icc=false reach each other"
	cannot_reach k1 "$b" || fail "containers of two networks reach each other"
	on one o1
	a=$ip
	on two t1
	reaches t1 "$a" || fail "with isolate=false they should"

	on inside i1
	[[ -z $(in_ns i1 ip route show default) ]] || fail "there is a way out"
	outside_add
	in_ns outside ip route add "$ip/32" via 203.0.113.1
	reaches k1 203.0.113.2
	in_ns i1 ip route add default via "$(field inside '.heddle.subnets[0].gateway')"
	cannot_reach i1 203.0.113.2 || fail "a route of its own is a way out"
	cannot_reach outside "$ip" || fail "there is a way in"
	reaches i1 "$(field inside '.heddle.subnets[0].gateway')"
}

@test "a macvlan network is created on a host interface" {
	in_ns host ip link add up0 type veth peer name up1
	refused 'parent up0.5000: this host has no such interface' -d macvlan -o parent=up0.5000 vlan
	refused 'parent up2.50: this host has no such interface' -d macvlan -o parent=up2.50 vlan
	# A VLAN parent is created with the first container.
	create -d macvlan --subnet 10.79.0.0/24 -o parent=up0.50 vlan && assert_ok
	create -d macvlan --subnet 10.72.0.0/24 -o parent=up0 -o macvlan_mode=private n && assert_ok
	out=$(conflist n)
	assert_json '[.plugins[] | [.type, .master, .mode]] == [["macvlan", "up0", "private"]]'
}

@test "a macvlan on the host's own network uses the host's router" {
	in_ns host ip link add up0 type veth peer name up1
	in_ns host ip link set up1 up
	in_ns host ip link set up0 up
	in_ns host ip addr add 10.72.0.7/24 dev up0
	create -d macvlan --subnet 10.72.0.0/24 -o parent=up0 early && assert_ok
	[[ $(field early '.heddle.subnets[0].gateway') == 10.72.0.1 && -z $errout ]]
	in_ns host "${HEDDLE_CMD[@]}" network rm early
	in_ns host ip route add default via 10.72.0.254 metric 50
	in_ns host ip route add default via 10.72.0.253 metric 100
	create -d macvlan --subnet 10.72.0.0/24 -o parent=up0 n && assert_ok
	[[ $(field n '.plugins[0].ipam.ranges[0][0].gateway') == 10.72.0.254 && -z $errout ]]
	in_ns host "${HEDDLE_CMD[@]}" network rm n
	create -d macvlan --subnet 10.72.0.0/24 --gateway 10.72.0.7 m && assert_ok
	[[ $errout == *'warning: gateway 10.72.0.7 is an address of this host, which macvlan containers cannot reach'* ]]
	create -d macvlan --subnet 10.73.0.0/24 other && assert_ok
	[[ $(field other '.heddle.subnets[0].gateway') == 10.73.0.1 ]]
	# A router that sends advertisements is identified by its link-local address.
	in_ns host ip addr add 2001:db8:72::7/64 dev up0 nodad
	in_ns host ip -6 route add default via fe80::99 dev up0 proto ra
	in_ns host "${HEDDLE_CMD[@]}" network rm m
	create -d macvlan --ipv6 --subnet 10.72.0.0/24 --subnet 2001:db8:72::/64 -o parent=up0 six && assert_ok
	[[ $(field six '.plugins[0].ipam.routes[1].gw') == fe80::99 ]]
	# A subnet that heddle chose has no router: containers accept the LAN's router advertisements.
	create -d macvlan --ipv6 --subnet 10.74.0.0/24 seven && assert_ok
	[[ $(field seven '[.plugins[0].ipam.routes[].dst] | join(" ")') == 0.0.0.0/0 ]]
}

@test "a network is created from a template" {
	create --config-only --subnet 10.7.0.0/24 --ip-range 10.7.0.128/25 --gateway 10.7.0.1 \
		-o mtu=1400 --label a=b --ipv6=false t
	assert_ok
	[[ ! -e $CNI_CONF_DIR/zz-heddle-t.conflist ]]
	refused 'a configuration network cannot depend on another configuration network' --config-only --config-from t u
	refused 'configuration network can only contain network specific fields' --config-only --internal u
	refused 'user specified configurations are not supported if the network depends on a configuration network' \
		--config-from t --subnet 10.8.0.0/24 u
	refused 'user specified configurations are not supported if the network depends on a configuration network' \
		--config-from t --label c=d u
	refused 'network driver options are not supported if the network depends on a configuration network' \
		--config-from t -o mtu=1 u
	refused 'configuration network "nope" not found' --config-from nope u
	refused 'network "bridge" is not a configuration network' --config-from bridge u

	create --config-from t --internal u && assert_ok
	out=$(conflist u)
	assert_json '.heddle.configFrom == "t" and .heddle.internal and .plugins[0].mtu == 1400
		and .args.podman_labels.a == "b" and .plugins[0].ipam.ranges[0][0].ipRange == "10.7.0.128/25"'
	run_heddle network rm t
	((status == 1)) && [[ $errout == 'heddle: configuration network "t" is in use'* ]] || fail "t is in use"
	run_heddle network rm u t
	((status == 1)) || fail "t was in use when rm looked"
	run_heddle network rm t
	assert_ok
}

@test "subnets of a disabled address family are ignored with a warning" {
	create --subnet 10.0.0.0/24 --subnet fd00::/64 n && assert_ok
	[[ $errout == *'warning: subnet fd00::/64 is ignored: it needs --ipv6'* && $(subnets n) == 10.0.0.0/24 ]]
}

@test "a bridge subnet may not overlap a LAN, its router or a name server; wider routes give a warning" {
	in_ns host ip link add up0 type veth peer name up1
	in_ns host ip addr add 10.5.0.1/16 dev up0
	in_ns host ip link set up1 up
	in_ns host ip link set up0 up
	in_ns host ip route add 10.0.0.0/8 via 10.5.0.9
	in_ns host ip addr add 10.8.0.2/32 peer 10.7.0.1 dev up1
	in_ns host ip route add default via 10.7.0.1
	refused 'subnet 10.5.1.0/24 overlaps the LAN 10.5.0.0/16 of this host'\''s interface up0: choose another, such as 172.16.0.0/20' \
		--subnet 10.5.1.0/24 n
	refused "subnet 10.7.0.0/30 overlaps the LAN 10.7.0.1 of this host's interface up1" --subnet 10.7.0.0/30 n
	create --subnet 10.6.0.0/24 n && assert_ok
	[[ $errout == *'warning: subnet 10.6.0.0/24 overlaps 10.0.0.0/8, which this host routes through up0'* ]]
	create --subnet 10.5.1.0/24 --force forced && assert_ok
	create --driver macvlan -o parent=up0 --subnet 10.5.2.0/24 lan && assert_ok
}

@test "a bridge on the LAN does not get the address of the LAN's router" {
	in_ns host ip link add br7 type bridge
	in_ns host ip addr add 10.5.0.7/24 dev br7
	refused 'bridge br7 already has 10.5.0.7, and would get the gateway' -o com.docker.network.bridge.name=br7 --subnet 10.5.0.0/24 n
	create -o com.docker.network.bridge.name=br7 --subnet 10.5.0.0/24 --gateway 10.5.0.7 n && assert_ok
	run_heddle network rm n
	create -o com.docker.network.bridge.name=br7 -o com.docker.network.bridge.inhibit_ipv4=true --subnet 10.5.0.0/24 n && assert_ok
}

@test "the default network bridge moves to another subnet if its own is a LAN, and stays there" {
	in_ns host ip link add up0 type veth peer name up1
	in_ns host ip addr add 10.87.3.1/24 dev up0
	[[ $(run_heddle network inspect --format '{{(index .IPAM.Config 0).Subnet}}' bridge && echo "$out") == 10.86.0.0/16 ]]
	in_ns host ip link add hb-bridge type bridge
	in_ns host ip addr add 10.86.0.1/16 dev hb-bridge
	in_ns host ip link del up0
	[[ $(run_heddle network inspect --format '{{(index .IPAM.Config 0).Subnet}}' bridge && echo "$out") == 10.86.0.0/16 ]]
}

@test "truncated and third-party files give a warning and are left unchanged" {
	mkdir -p "$CNI_CONF_DIR"
	printf '{"name": "torn", "plug' >"$CNI_CONF_DIR/10-torn.conflist"
	printf '{"name": "torn", "plug' >"$CNI_CONF_DIR/zz-heddle-n.conflist"
	refused 'warning: '"$CNI_CONF_DIR"'/10-torn.conflist: not used: not valid JSON' n
	[[ $errout == *'zz-heddle-n.conflist already exists but is not a valid network: remove it'* ]]
	run_heddle network inspect torn
	[[ $status == 1 && $errout == *10-torn.conflist*"network torn not found" ]] || fail "inspect: $errout"
	create m && assert_ok
	[[ $(<"$CNI_CONF_DIR/10-torn.conflist") == '{"name": "torn", "plug' &&
		$(<"$CNI_CONF_DIR/zz-heddle-n.conflist") == '{"name": "torn", "plug' ]]
}

@test "create warns if its file sorts first and would become a CRI runtime's pod network" {
	with_containerd_socket "${HEDDLE_CMD[@]}" network create alone
	assert_ok
	[[ $errout == *'zz-heddle-alone.conflist sorts first in '*containerd.sock* ]] || fail "it should warn"
	with_containerd_socket "${HEDDLE_CMD[@]}" network create second
	assert_ok
	[[ -z $errout ]] || fail "the pods have a network already"
}

# beside_docker SCRIPT COMMAND…: run COMMAND with containerd's and Docker's sockets present, after SCRIPT
beside_docker() {
	with_containerd_socket sh -c ": >/run/docker.sock; $1"' && exec "$@"' sh "${@:2}"
}

@test "a containerd that only serves Docker does not count as a CRI runtime" {
	beside_docker true "${HEDDLE_CMD[@]}" network create one
	assert_ok
	[[ -z $errout ]] || fail "$errout"
	run_heddle network rm one
	beside_docker 'mkdir -p /run/containerd/io.containerd.runtime.v2.task/k8s.io' \
		"${HEDDLE_CMD[@]}" network create two
	assert_ok
	[[ $errout == *'zz-heddle-two.conflist sorts first in '* ]] || fail "it has pods: $errout"
}

@test "a usage error exits with 125" {
	bad_usage 'NETWORK' create
	bad_usage 'one argument too many' create a b
	bad_usage '--ipv6' create --ipv6=perhaps a
	bad_usage 'NAME=IP' create --aux-address 10.0.0.1 a
	bad_usage 'host-local has no options' create --ipam-opt a=b a
	bad_usage 'UTF-8' create --label $'a=\xff' a
	bad_usage 'unrecognized option' create --nope a
	bad_usage 'NETWORK' rm
	[[ ! -e $CNI_CONF_DIR ]]
}

@test "--json and --help" {
	create --json n && assert_ok
	assert_json '.Id == "1b16b1df538ba12dc3f97edbb85caa7050d46c148134290feba80f8236c83db9" and .changes == [{setting: "network", from: null, to: "n"}]'
	run_heddle --json network rm n && assert_ok
	assert_json '. == ["n"]'
	create --help && assert_ok
	for flag in driver subnet ip-range gateway aux-address ipv4 ipv6 internal attachable scope opt label \
		config-only config-from ipam-driver ipam-opt ingress; do
		[[ $out == *--$flag* ]] || fail "--help should tell of --$flag"
	done
	for value in bridge macvlan overlay local global swarm; do
		[[ $out == *\ $value* ]] || fail "--help should name the driver or scope $value"
	done
}

@test "rm: removes an unused network completely, and refuses one that is in use or predefined" {
	create --subnet 10.61.0.0/24 one && assert_ok
	create two && assert_ok
	netns_add c1
	run_heddle attach --network one "$(netns_name c1)" && assert_ok
	run_heddle network rm one nope two bridge
	((status == 1)) || fail "rm should fail"
	[[ $out == two ]] || fail "only two should be removed"
	[[ $errout == "heddle: network one has active endpoints (name:\"$(netns_name c1)\" id:\""* &&
		$errout == *'heddle: network nope not found'* &&
		$errout == *'heddle: bridge is a pre-defined network and cannot be removed'* ]] || fail "texts"
	link_exists host "$(bridge_of one)"
	run_heddle network rm -f nope
	assert_silent

	# A container that exited without DEL does not block removal.
	netns_del c1
	wait_for 30 no_host_links
	run_heddle network rm 7692c3ad3540
	assert_ok
	[[ $out == 7692c3ad3540 ]]
	assert_nothing_left
	! link_exists host "$(bridge_of one)" || fail "the bridge is left"
	[[ ! -e $LEASES/one ]] || fail "the directory of leases is left"
	[[ $(ls -A "$CNI_CONF_DIR" "$CACHE_DIR/results") != *one* ]] || fail "a file is left"
}

@test "rm: keeps a bridge that existed before or has third-party ports" {
	in_ns host ip link add mine0 type bridge
	create -o com.docker.network.bridge.name=mine0 one && assert_ok
	[[ $(field one .heddle.adopted) == true ]]
	create -o com.docker.network.bridge.name=two0 two && assert_ok
	in_ns host ip link add up0 type veth peer name up1
	in_ns host ip link set up0 master two0
	run_heddle network rm one two
	assert_ok
	[[ $errout == *"the bridge two0 is kept: it still has 1 port"* ]]
	link_exists host mine0 && link_exists host two0
}

@test "rm: reports a bridge that is kept for a stacked interface, and removes the gateway addresses from it" {
	create -o com.docker.network.bridge.name=two0 --subnet 10.48.0.0/24 --ipv6 --subnet fd00:48::/64 two && assert_ok
	in_ns host ip link add mine0 link two0 type macvlan
	in_ns host ip address add 10.49.0.1/24 dev two0
	heddle_ok network rm two
	link_exists host mine0 || fail "the interface was deleted with the bridge"
	[[ $errout == *"the bridge two0 is kept: the interface mine0 is stacked on it"* ]]
	[[ $(in_ns host ip -j address show two0 | jq -r '[.[0].addr_info[] | select(.scope == "global").local] | join(" ")') == 10.49.0.1 ]]
	create --subnet 10.48.0.0/24 again && assert_ok
}

@test "rm: keeps a gateway address that another network's container uses" {
	create -o com.docker.network.bridge.name=two0 --subnet 10.48.0.0/24 two && assert_ok
	jq -n --arg leases "$LEASES" '{cniVersion: "1.0.0", name: "other", plugins: [{type: "bridge", bridge: "two0",
		isGateway: true, ipam: {type: "host-local", dataDir: $leases, subnet: "10.48.0.0/24"}}]}' >"$CNI_CONF_DIR/other.conflist"
	netns_add c1
	heddle_ok attach --network other "$(netns_path c1)"
	in_ns host ip link add mine0 link two0 type macvlan
	heddle_ok network rm two
	[[ $(in_ns host ip address show two0) == *10.48.0.1/24* ]] || fail "the container has lost its gateway"
}

@test "rm: keeps a secondary address of a bridge that is kept" {
	create -o com.docker.network.bridge.name=two0 --subnet 10.48.0.0/24 two && assert_ok
	in_ns host sysctl -qw net.ipv4.conf.{all,two0}.promote_secondaries=0
	in_ns host ip link add mine0 link two0 type macvlan
	in_ns host ip address add 10.48.0.250/24 dev two0
	heddle_ok network rm two
	[[ $(in_ns host ip address show two0) == *10.48.0.250/24* ]] || fail "it was deleted with the gateway"
}

@test "create: the bridge exists before the first container, after a reboot, and until rm" {
	local bridge listener
	bridge=$(bridge_of one)
	create --subnet 10.48.0.0/24 --ipv6 --subnet fd00:48::/64 one && assert_ok
	in_ns host socat -u TCP-LISTEN:5000,bind=10.48.0.1 /dev/null 3>&- &
	listener=$!
	lab_kill_later "$listener"
	wait_for 30 in_ns host sh -c 'ss -ltn | grep -q 10.48.0.1:5000'
	netns_add c1
	heddle_ok attach --network one "$(netns_name c1)"
	in_ns c1 socat -u OPEN:/dev/null TCP:10.48.0.1:5000
	heddle_ok detach "$(netns_name c1)"

	in_ns host ip link del "$bridge"
	run_heddle repair --dry-run
	[[ $out == *"would repair bridge $bridge of one: it was not there"* ]]
	! link_exists host "$bridge" || fail "a dry run has made it"
	heddle_ok repair
	[[ $(in_ns host ip -j address show "$bridge" | jq -r '[.[0].addr_info[].local] | join(" ")') == "10.48.0.1 fd00:48::1"* ]]
	heddle_ok repair
	[[ $out == 'nothing to repair'* ]]
	heddle_ok network rm one
	! link_exists host "$bridge" || fail "the bridge is left"
}

@test "repair reports what it restores on the bridge of an empty network" {
	repairs() {
		heddle_ok repair --dry-run
		[[ $out == "would repair bridge one0 of one: $1" ]] || fail "it should find: $1"
		heddle_ok repair
		[[ $out == "repaired bridge one0 of one: $1" ]] || fail "it should report: $1"
		heddle_ok repair
		[[ $out == 'nothing to repair'* ]] || fail "one repair should be enough"
	}
	heddle_ok network create --subnet 10.48.0.0/24 --ipv6 --subnet fd00:48::/64 -o com.docker.network.bridge.name=one0 one
	in_ns host ip address del 10.48.0.1/24 dev one0
	repairs 'a gateway address was missing'
	in_ns host ip address del fd00:48::1/64 dev one0
	repairs 'a gateway address was missing'
	in_ns host ip link set one0 down
	repairs 'it was down'
}

# bats test_tags=kernel
@test "rm: a bridge is deleted with its last VLAN network" {
	in_ns host ip link add probe0 type bridge vlan_filtering 1 2>/dev/null || skip "kernel: no bridges with VLANs"
	create -o com.docker.network.bridge.name=two0 -o vlan=5 five && assert_ok
	create -o com.docker.network.bridge.name=two0 -o vlan=6 six && assert_ok
	heddle_ok network rm five
	[[ $errout == *"the bridge two0 is kept: the interface two0.6 is stacked on it"* ]]
	link_exists host two0 || fail "the bridge was deleted under the other network"
	link_exists host two0.6 || fail "the other network has lost its gateway"
	! link_exists host two0.5 || fail "the gateway is left"
	heddle_ok network rm six
	! link_exists host two0 || fail "the bridge is left"
}

@test "rm: handles networks of Podman and other tools" {
	mkdir -p "$CNI_CONF_DIR"
	printf '{"name":"pod","plugins":[{"type":"bridge","bridge":"cni-podman1"}]}' >"$CNI_CONF_DIR/pod.conflist"
	printf '{"name":"cali","type":"calico","bridge":"cali0"}' >"$CNI_CONF_DIR/10-cali.conf"
	in_ns host ip link add cni-podman1 type bridge
	in_ns host ip link add cali0 type bridge
	run_heddle network rm pod cali
	assert_ok
	[[ $out == $'pod\ncali' && $(ls "$CNI_CONF_DIR") == '' ]]
	! link_exists host cni-podman1 || fail "podman network rm deletes the bridge"
	link_exists host cali0
}

@test "of 20 concurrent creates with one name one wins; with different names all get distinct subnets" {
	local i pids=() won=0
	for i in {1..20}; do
		in_ns host "${HEDDLE_CMD[@]}" network create same >"$BATS_TEST_TMPDIR/same.$i" 2>&1 3>&- &
		pids+=($!)
	done
	for i in "${pids[@]}"; do
		if wait "$i"; then won=$((won + 1)); fi
	done
	((won == 1)) || fail "$won have created it"
	[[ $(grep -lc 'network with name same already exists' "$BATS_TEST_TMPDIR"/same.* | wc -l) == 19 ]]

	pids=()
	for i in {1..20}; do
		in_ns host "${HEDDLE_CMD[@]}" network create "net$i" >/dev/null 3>&- &
		pids+=($!)
	done
	for i in "${pids[@]}"; do
		wait "$i"
	done
	[[ $(cat "$CNI_CONF_DIR"/*.conflist | jq -r '.plugins[0].ipam.ranges[0][0].subnet' | sort -u | wc -l) == 21 ]]
	[[ $(find "$CNI_CONF_DIR" -name '*.tmp') == '' ]]
}

@test "200 networks are created and removed" {
	# In memory: each create syncs to disk, which is not under test here.
	capture in_ns host unshare -m bash -ec '
		dir=$1
		shift
		mkdir "$dir"
		mount -t tmpfs none "$dir"
		for i in {1..200}; do
			"$@" network create --subnet "10.$((i / 10 + 200)).$((i % 10)).0/24" "net$i" >/dev/null
		done
		find "$dir" -name "zz-heddle-*.conflist" | wc -l
		"$@" network rm net{1..200} | wc -l
		ls "$dir"' bash "$CNI_CONF_DIR" "${HEDDLE_CMD[@]}"
	assert_ok
	[[ $out == $'200\n200' ]] || fail "200 files and 200 names"
}
