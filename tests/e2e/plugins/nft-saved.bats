#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# nft-saved - a host saves its rules with `nft list ruleset` and loads them at boot: every rule and every
# element must come back.  `make test-engines SUITE=trixie` saves and loads with the nft of that Debian.
#
# covers: lib/firewall/nft/{nft,nft-rule,nft-value}.* lib/firewall/ruleset/ruleset* netd/plane/{vxlan-filter,services/ruleset}.c
# covers: lib/firewall/ruleset/damaged-rules.* tests/lib/bin/compare-saved-rules tests/lib/py/rule_meanings.py

# shellcheck disable=SC2016,SC2034,SC2154 # jq programs; variables of the files that are loaded

load ../../lib/command
load ../../lib/firewall

setup() { firewall_setup; }
teardown() { lab_teardown; }

reply='' # as plane() sets it
NFT=(nft)
[[ -z ${SUITE:-} ]] || NFT=(chroot "$("$TOP_DIR/tests/lib/bin/debian-root" "$SUITE")" /usr/sbin/nft)

# publish CONTAINER NETWORK FILTER [INTERFACE]: its port 80 at 7777 of both families, and at 7778 of one address each
publish() {
	local config
	config=$(prev=${results[$1]} chained firewall portmap '.name = $name | .runtimeConfig.portMappings = [
		{hostPort: 7777, containerPort: 80, protocol: "tcp"},
		{hostPort: 7779, containerPort: 80, protocol: "udp", direct: true},
		{hostPort: 7778, containerPort: 80, protocol: "udp", hostIP: "203.0.113.1"},
		{hostPort: 7778, containerPort: 80, protocol: "udp", hostIP: "2001:db8::1"}] | '"$3" --arg name "$2")
	cni ADD portmap "$config" "$1" "$1" "${4:-eth0}"
	assert_ok
}

# everything: create attachments that together use every set, map and rule of both tables
everything() {
	local filter set
	policies=([a]=isolated [b]=same-bridge [c]=open [d]=open [e]=isolated) numbers=([a]=1 [b]=2 [c]=3 [d]=4 [e]=5)
	keys[a]='.spoofchk = true | .egress = [{cidr: "203.0.113.0/24", protocol: "tcp", port: "1-9"}]
		| .ingress = [{cidr: "2001:db8::/64", protocol: "udp", port: 53}]'
	nft_loads_lists || keys[a]='.spoofchk = true'
	keys[a]+=' | .hairpin = true'
	keys[b]='.unpublished = "open" | .strict = true | .routedSources = true'
	keys[b]+=' | .blockRoutedExcept = [{cidr: ("10.200.0.7/32", "10.200.0.0/24", "fd00:200:1:2:3:4:5:0/112", "::/0")}]'
	keys[c]='.unpublished = "closed"'
	keys[d]='.internal = true'
	keys[e]='.internal = true | .blockRoutedExcept = []'
	netns_add c4 c5 c6
	# A bridge of the host's, with a VM.
	in_ns host ip link add e0 type bridge
	in_ns host ip link add vnet0 master e0 type veth peer name vm0
	# Docker's bridges are recognised by its rules.
	for filter in iptables ip6tables; do
		in_ns host "$filter" -N DOCKER
		in_ns host "$filter" -A FORWARD -o docker0 -j DOCKER
		in_ns host "$filter" -P FORWARD DROP
	done
	firewall_attach c1 a
	firewall_attach c2 b
	firewall_attach c4 c
	firewall_attach c5 d
	firewall_attach c6 e
	cni ADD bridge "$(conf bridge-macspoofchk '.bridge = "m0"')" c3 c3 eth0
	assert_ok
	cni ADD bridge "$(conf bridge-macspoofchk '.name = "snat" | .bridge = "s0" | .ipam = {type: "static", addresses: [{address: "10.77.0.2/24"}, {address: "fd00:77::2/64"}]}
		| .ipMasq = true | .ipMasqSubnet = true | .ipMasqSourceV4 = "203.0.113.1" | .ipMasqSourceV6 = "2001:db8::1"')" c3 c3 eth7
	assert_ok
	# Elements name their owners in comments, which a quotation mark would terminate.
	cni ADD ptp "$(conf ptp)" c3 c3 'e"1'
	assert_ok
	CNI_ARGS='IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=web' publish c2 b '.snat = false | .conditionsV4 = ["ip", "saddr", "203.0.113.0/24"]
		| .conditionsV6 = ["ip6", "saddr", "2001:db8::/64"]'
	publish c4 c '.relay = "force" | .masqAll = true | .routedV4 = true | .routedV6 = true | .runtimeConfig.portMappings[].hostPort += 10
		| .runtimeConfig.portMappings += [{hostPort: 7790}, {hostPort: 7791, hostIP: ("203.0.113.1", "2001:db8::1")}
			| . + {containerPort: 80, protocol: "tcp", reserved: true}]'
	# Its second network has the same ports on standby.
	cni ADD bridge "$(firewall_bridge_conf b)" c4 c4 eth1
	results[c4]=$out
	publish c4 b '.runtimeConfig.portMappings[].hostPort += 10' eth1
	in_ns host nft add element inet heddle relay6 '{ tcp . 7777 }' # as of a container without IPv6
	for set in host{relay,outside,forced,own}6; do in_ns host nft add element inet heddle "$set" '{ 2001:db8::1 . tcp . 7792 }'; done
	for set in host{forced,own}4; do in_ns host nft add element inet heddle "$set" '{ 203.0.113.1 . tcp . 7792 }'; done
	in_ns host nft 'add element inet heddle strays4 { 10.9.0.2 . 02:00:00:00:00:09 . "e0" }
		add element inet heddle strays6 { fd00:9::2 . 02:00:00:00:00:09 . "e0" }' # as of Docker's driver
	in_ns host nft 'add element inet heddle port64 { 2001:db8::1 . tcp . 7792 : 10.9.0.2 . 80 }
		add element inet heddle spare64 { 2001:db8::1 . tcp . 7792 . 10.9.1.2 : 80 }'
}

# compared FILE: omit dynamic elements, whose timeouts are running, and those of netd's map `back`.  nft 1.1.7 loads the
# latter with byte-swapped keys, as in every map keyed only by `ct zone`.
compared() { sed '/ expires /d; /map back {/,/}$/d' "$1"; }

# load_back HOST: the rules mean the same, and the ruleset lists the same, after a save, flush and load
load_back() {
	in_ns "$1" "$TOP_DIR/tests/lib/bin/compare-saved-rules" "${NFT[@]}" || fail "what was loaded has other expressions"
	in_ns "$1" "${NFT[@]}" list ruleset >"$BATS_TEST_TMPDIR/saved"
	in_ns "$1" nft flush ruleset
	in_ns "$1" "${NFT[@]}" -f - <"$BATS_TEST_TMPDIR/saved" || fail "what nft saved does not load"
	in_ns "$1" "${NFT[@]}" list ruleset >"$BATS_TEST_TMPDIR/loaded"
	diff <(compared "$BATS_TEST_TMPDIR/saved") <(compared "$BATS_TEST_TMPDIR/loaded") || fail "what was loaded is listed otherwise"
}

# unused: empty sets and maps, except those filled by netd, for firewalld's zones, for Podman's bridges, from the packet path or by
# heddle-ports
unused() {
	in_ns host nft -j list ruleset | jq -r '.nftables[] | .set // .map // empty
		| select(.table == "heddle" and .elem == null and (.name | test("^(podman|spanning|ways|detour|filtered|redirects|zoned|[ie][0-9a-f]{14}_)") | not)).name'
}

@test "a ruleset with every feature in use is unchanged by an nft save and load" {
	local rest
	everything
	load_back host
	rest=$(unused)
	nft_loads_lists || rest=$(sed -E '/^((ingress|egress|listed)[46]|floating_egress|listed_bridges)$/d' <<<"$rest")
	[[ -z $rest ]] || fail "not in use: $rest"
	firewall_check c1 a
	assert_silent
	firewall_check c2 b
	assert_silent
}

@test "a saved ruleset loads before the interfaces in its dynamic sets exist, as at boot" {
	policies=([a]=same-bridge) numbers=([a]=1)
	firewall_attach c1 a
	save_learned() {
		reaches c1 203.0.113.2 && in_ns host "${NFT[@]}" list ruleset >"$BATS_TEST_TMPDIR/saved" &&
			sed -n '/set ways_by_index {/,/^\t}/p' "$BATS_TEST_TMPDIR/saved" | grep -q ' expires '
	}
	wait_for save_learned
	unshare --net "${NFT[@]}" -f - <"$BATS_TEST_TMPDIR/saved"
}

@test "netd's rules are unchanged by an nft save and load" {
	load ../../lib/plane
	load ../../lib/plane-services
	netns_del c1 c2
	lab_of_two
	# shellcheck disable=SC2034 # task_args_of() reads it
	TASKS=([c1]=a [c2]=b)
	for task in c1 c2; do
		background $task "$PY_DIR/tell.py" serve $task
		wait_for listens_at $task
	done
	nodes_up
	plane_service affinity tcp/8080:80 udp/53:5353
	# It would restore what is flushed.
	plane_stop a
	load_back a
	in_ns a "${PING_ONCE[@]}" 10.99.0.254
	in_ns a "${PING_ONCE[@]}" fd99::254
	reach_each_other c1 c2
	# The client has one task, which one of the hosts reaches through the mesh.
	for at in 10.99.0.1,10.99.0.2 fd99::1,fd99::2; do [[ $(tasks_reached wire $at 1 tcp 8080) == c[12] ]]; done
	plane_start a
	announce_nodes a
	plane_service_on a affinity tcp/8080:80 udp/53:5353
	wait_for knows_return_path
}

@test "repair and netd mend the chain that a ruleset of 2.3.0 has damaged, and keep other rules" {
	load ../../lib/plane
	load ../../lib/plane-services
	netns_del c1 c2
	lab_of_two
	nodes_up
	plane_service tcp/8080:80
	plane_stop a
	in_ns a nft 'add table inet heddle; add chain inet heddle admin; add rule inet heddle admin tcp dport 23 drop
		add table inet mine; add chain inet mine kept; add rule inet mine kept tcp dport 23 drop'
	# 2.3.0's chains had no early exits, which would hide the damage.
	in_ns a nft list ruleset | sed -E 's/heddle layout [0-9]+/heddle layout 27/
		/of no published port/d
		/the answer to it/s/meta mark set ct original zone map @back //' >"$BATS_TEST_TMPDIR/saved"
	load_damaged() {
		in_ns a nft -f - < <(echo flush ruleset && cat "$BATS_TEST_TMPDIR/saved")
		not in_ns a "${PING_ONCE[@]}" 10.99.0.254
	}
	is_repaired() { in_ns a "${PING_ONCE[@]}" 10.99.0.254 && (($(in_ns a nft list ruleset | grep -c 'tcp dport 23 drop') == 2)); }

	load_damaged
	[[ $(in_ns a "${PLUGINS%/*}/heddle" repair --dry-run) == *'would repair'*mesh-way* ]]
	not is_repaired
	in_ns a "${PLUGINS%/*}/heddle" repair
	is_repaired

	load_damaged
	plane_start a
	is_repaired
	announce_nodes a
	plane_service_on a tcp/8080:80
	[[ $(in_ns a nft list chain inet heddle_services mesh-way) == *'map @back'*'the answer to it'* ]]
	[[ $(in_ns a "${PLUGINS%/*}/heddle" repair --dry-run) != *mesh-way* ]]
}

knows_return_path() {
	[[ $(in_ns a nft list map inet heddle_services back) =~ [{,]\ ([0-9]+)\ :\ (0x04000[0-9a-f]{3}) ]] &&
		((BASH_REMATCH[1] == (BASH_REMATCH[2] & 0xfff)))
}
