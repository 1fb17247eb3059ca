# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# command - the heddle command on the host of cni.bash

# shellcheck source=tests/lib/cni.bash
. "${BASH_SOURCE[0]%/*}/cni.bash"

# run_heddle ARGUMENT…: run it on the host; sets $status, $out and $errout.  HEDDLE_IN is a wrapper command that isolates
# it, or it would mistake the tap of another test's container for its own host's.
run_heddle() { capture in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" "$@"; }

heddle_ok() {
	run_heddle "$@"
	assert_ok
}

# heddle_refused TEXT ARGUMENT…: it fails, and the error contains TEXT
heddle_refused() {
	run_heddle "${@:2}"
	((status != 0)) || fail "it should be refused"
	[[ $errout == *"$1"* ]] || fail "stderr should have: $1"
}

# heddle_attach CONTAINER NETWORK [OPTION…]: attach the test's namespace of that name
heddle_attach() { heddle_ok attach --name "$1" --network "$2" "${@:3}" "$(netns_path "$1")"; }

# has_published_port [PORT]: an IPv4 port of the host, by default 8080
has_published_port() { [[ $(in_ns host nft list map inet heddle port4 2>/dev/null) == *"${1:-8080}"* ]]; }

# assert_golden FILE: stdout equals the golden FILE.  HEDDLE_GOLDEN=write updates the file instead; review it before you
# commit.
assert_golden() {
	assert_ok
	if [[ ${HEDDLE_GOLDEN:-} == write ]]; then
		printf '%s\n' "$out" >"$GOLDEN/$1"
	fi
	diff -u "$GOLDEN/$1" <(printf '%s\n' "$out")
}

# heddle_setup: set HEDDLE_CMD to the command with the test's own directories
heddle_setup() {
	HEDDLE_IN=("$BIN_DIR/alone" "$(netns_name '')")
	HEDDLE=${HEDDLE:-$(dirname "$PLUGINS")/heddle}
	CNI_CONF_DIR=$BATS_TEST_TMPDIR/net.d
	export NETCONFPATH=$CNI_CONF_DIR	# or it would be a directory of drafts
	CACHE_DIR=$BATS_TEST_TMPDIR/cache
	HEDDLE_CMD=("$HEDDLE" --cni-conf-dir "$CNI_CONF_DIR" --state-dir "$BATS_TEST_TMPDIR/state"
		--cache-dir "$CACHE_DIR" --cni-plugin-path "$PLUGINS")
	# On PATH, for the commands that findings suggest.
	mkdir -p "$BATS_TEST_TMPDIR/bin"
	printf '#!/bin/sh\nexec %s "$@"\n' "${HEDDLE_CMD[*]}" >"$BATS_TEST_TMPDIR/bin/heddle"
	chmod +x "$BATS_TEST_TMPDIR/bin/heddle"
}

# edit_network NAME FILTER: edit a network's file directly
edit_network() {
	local file=$CNI_CONF_DIR/zz-heddle-$1.conflist
	jq "$2" "$file" >"$BATS_TEST_TMPDIR/edited"
	cp "$BATS_TEST_TMPDIR/edited" "$file"
}

# spanning_network NAME: write a multi-host network's file, as netd does on every node
spanning_network() {
	mkdir -p "$CNI_CONF_DIR"
	jq -n --arg name "$1" '{cniVersion: "1.0.0", name: $name,
		plugins: [{type: "overlay", network: $name, bridge: "hb-span"}],
		heddle: {version: 1, netd: ("0" * 32), driver: "overlay", scope: "swarm", ipv4: true,
			created: "2026-01-01T00:00:00Z",
			subnets: [{subnet: "10.61.0.0/24", gateway: "10.61.0.1"}]}}' \
		>"$CNI_CONF_DIR/zz-heddle-$1.conflist"
}

# as_chain NETWORK: rewrite its file as a chain of separate plugins, as releases before host-2 of tests/stored did
as_chain() {
	# shellcheck disable=SC2016 # jq's
	edit_network "$1" '.plugins |= [.[0] as $p
		| ($p | del(.ipMasqBackend, .portmap, .firewall, .bandwidth, .capabilities.portMappings, .capabilities.bandwidth)),
		({type: "portmap", capabilities: {portMappings: true}} + $p.portmap),
		({type: "firewall"} + $p.firewall),
		{type: "bandwidth", capabilities: {bandwidth: true}}]'
}

# age_leases [AGE]: backdate the leases, by an hour by default
age_leases() {
	find "$CACHE_DIR/networks" -type f -exec touch -d "${1:-1 hour} ago" {} +
}

# with_containerd_socket COMMAND…: capture it on the host, with a fake containerd socket
with_containerd_socket() {
	# shellcheck disable=SC2016 # for that shell
	capture in_ns host "${HEDDLE_IN[@]}" unshare --mount --propagation private sh -c '
		mount -t tmpfs tmpfs /run
		mkdir /run/containerd
		socat UNIX-LISTEN:/run/containerd/containerd.sock /dev/null 2>/dev/null & socat=$!
		for _ in $(seq 6000); do [ -S /run/containerd/containerd.sock ] && break; sleep 0.02; done
		"$@"
		status=$?
		kill $socat
		exit $status' sh "$@"
}

# netns_hold VARIABLE: start a process in an unnamed network namespace.  It reports its PID once inside; before that,
# the PID would refer to the machine's namespace.
netns_hold() {
	read -r "$1" < <(exec unshare --net sh -c 'echo $$; exec sleep 1800 >/dev/null 2>&1' 3>&-)
	[[ -n ${!1} ]] || fail "there should be a process"
	lab_kill_later "${!1}"
}

# bridge_of NETWORK: the default name of its bridge
bridge_of() { printf 'hb-%.12s' "$(printf %s "$1" | sha256sum)"; }

# kill_container NAME: delete its namespace without DEL; the host veth disappears a moment later
kill_container() {
	local peers
	peers=$(in_ns "$1" ip -j link show type veth | jq -c '[.[].link_index | numbers]')
	netns_del "$1"
	wait_for 30 host_lacks_links "$peers"
}

# host_lacks_links INDEXES: a JSON array
host_lacks_links() {
	# shellcheck disable=SC2016 # jq's
	in_ns host ip -j link show | jq -e --argjson gone "$1" '$gone - [.[].ifindex] == $gone'
}
