# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # jq programs; variables for the tests, and of tests/lib
#
# portmap - calls of the portmap plugin for two containers on a bridge
#
#	c1 eth0        c2 eth0
#	   |              |
#	hv…-----pub0-----hv…      host     wan0 203.0.113.1 ---- .2 eth0 outside

# shellcheck source=tests/lib/ports.bash
. "$TOP_DIR/tests/lib/ports.bash"

setup_file() { ports_setup_file; }
teardown_file() { ports_teardown_file; }
setup() {
	lab_setup
	# A tentative link-local address would delay forwarded packets.
	in_ns host sysctl -qw net.ipv6.conf.default.accept_dad=0
	netns_add c1 c2
	outside_add
	PREV=$BATS_TEST_TMPDIR/prev
}
teardown() {
	ports_request forget
	lab_teardown
}

# publishing MAPPINGS [FILTER]: the portmap config with these mappings, JSON objects without spaces, and $prev
publishing() {
	local list
	# shellcheck disable=SC2086 # words
	printf -v list '%s,' $1
	chained portmap portmap ".runtimeConfig = {portMappings: \$ports} | ${2:-.}" \
		--argjson ports "[${list%,}]"
}

# plug CONTAINER [FILTER-OF-THE-BRIDGE]: attach it to the bridge; sets $prev, $ip and $ip6
plug() {
	prev=
	cni ADD bridge "$(conf portmap "${2:-.}")" "$1" "$1" eth0
	assert_ok
	prev=$out
	printf '%s' "$prev" >"$PREV.$1"
	read -r ip ip6 < <(jq -r '[.ips[].address | sub("/.*"; "")] | join(" ")' <<<"$out")
}

# add CONTAINER MAPPINGS [FILTER]: run only portmap's ADD
add() { cni ADD portmap "$(publishing "$2" "${3:-.}")" "$1" "$1" eth0; }

# publish CONTAINER MAPPINGS [FILTER]: attach it and publish
publish() {
	plug "$1"
	add "$@"
	assert_ok
}

# with CONTAINER: set $prev to its result from plug()
with() { prev=$(<"$PREV.$1"); }

# unpublish CONTAINER MAPPINGS [FILTER]
unpublish() {
	with "$1"
	cni DEL portmap "$(publishing "$2" "${3:-.}")" "$1" "$1" eth0
	assert_silent
}

# published: elements of the maps and sets of published ports, excluding the bridge plugin's
published() {
	in_ns host nft -j list ruleset | jq -c '.nftables[] | (.set // .map // empty)
		| select(.name | test("^(port|hostport|gate|hostgate|pod|hostpod|spare|published|keepsource|masqall)[46]$")) | .elem // [] | .[]'
}

# condition_chains: the chains of match conditions, one per line
condition_chains() { in_ns host nft -j list chains inet | jq -r '.nftables[].chain.name // empty | select(test("^g[0-9a-f]{13}$"))'; }

assert_unpublished() {
	[[ -z $(published) ]] || fail "still published: $(published)"
	[[ -z $(condition_chains) ]] || fail "gates left: $(condition_chains)"
}

# flows PROTOCOL PORT: conntrack entries for a host port
flows() { in_ns host conntrack -L -p "$1" --orig-port-dst "$2" 2>/dev/null; }
