#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# examples - every conflist in conf-examples, docs and man works as copied, under a real containerd
#
#	first, second ─── host a ─── lan
#	 (ctr run --cni)  10.99.0.1  10.99.0.2
#
# Each example gets new hosts.  They share one containerd, because ctr calls the plugins itself.  A new example needs a function in
# example-effects.bash.  EXAMPLES=REGEX in front of tests/run selects examples by their files.
#
# covers: conf-examples/*.conflist conf-examples/podman/*.conflist man/*.scd docs/start/plugins.md tests/lib/py/examples.py

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell; tests/lib sets variables
load ../../lib/cluster
load ../../lib/traffic
load example-effects

setup_file() {
	local links=$BATS_FILE_TMPDIR/links
	assert_apart
	"$PY_DIR/examples.py" "$TOP_DIR" "$BATS_FILE_TMPDIR/examples"
	busybox_root "$BATS_FILE_TMPDIR/rootfs"
	# Debian 13's ctr looks for plugins in /opt/cni/bin, and Debian 12's in /usr/lib/cni.
	mkdir -p "$links/cni"
	ln -s "$PLUGINS" "$links/cni/bin"
	mount -t overlay -o "lowerdir=$links:/opt" overlay /opt
	[[ ! -d /usr/lib/cni ]] || mount --bind "$PLUGINS" /usr/lib/cni
}

setup() { trace_test_body_only; }
teardown() { [[ -z ${CONTAINERD_PID:-} ]] || kill_and_wait "$CONTAINERD_PID"; }

# ---- containerd ---------------------------------------------------------------

# start_containerd DIRECTORY: the one whose programs are there
start_containerd() {
	local dir=$BATS_TEST_TMPDIR
	[[ -n $(ls /sys/fs/cgroup) ]] || skip "machine: no cgroups in /sys/fs/cgroup"
	CTR=("$1/ctr" --address "$dir/socket")
	printf '%s\n' 'version = 2' 'disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]' >"$dir/config.toml"
	PATH=$1:$PATH containerd --config "$dir/config.toml" --address "$dir/socket" >"$dir/containerd.log" 2>&1 3>&- 4>&- &
	CONTAINERD_PID=$!
	disown
	wait_for test -S "$dir/socket"
	"${CTR[@]}" version | grep Version
}

# start NAME [OPTION…]: a container on the example's network, which is then a PLACE.  ctr calls DEL only if it stays in the foreground.
start() {
	local pid_file=$BATS_TEST_TMPDIR/$1.pid
	daemon_start a "$1" "${CTR[@]}" run --rm --cni --null-io --cgroup '' --pid-file "$pid_file" "${@:2}" \
		--rootfs "$BATS_FILE_TMPDIR/rootfs" "$1-$TEST_ID" /bin/sleep "$HOLD_SECONDS"
	wait_for has_started_or_failed "$1" "$pid_file"
	if is_dead "${DAEMON_PIDS[a/$1]}"; then
		cat "$BATS_TEST_TMPDIR/$1-a.log"
		"${CTR[@]}" task rm --force "$1-$TEST_ID" 2>/dev/null || :
		"${CTR[@]}" container rm "$1-$TEST_ID" 2>/dev/null || :
		return 1
	fi
	PLACE_PIDS[$1]=$(<"$pid_file")
	CONTAINERS+=("$1")
}

# The container's process executes its command only after ADD.
has_started_or_failed() { is_dead "${DAEMON_PIDS[a/$1]}" || { [[ -s $2 ]] && grep -qsx sleep "/proc/$(<"$2")/comm"; }; }

stop_containers() {
	local name
	stop_listeners
	for name in "${CONTAINERS[@]}"; do
		kill -KILL "${PLACE_PIDS[$name]}"
		wait_for is_dead "${DAEMON_PIDS[a/$name]}"
	done
	CONTAINERS=()
}

# ---- what holds for every example -----------------------------------------------

# example FILTER: a value from the conflist under test
example() { jq -r "$1" "$CONFLIST"; }

# call_plugin COMMAND INDEX [NETNS [PREVIOUS-RESULT]]: as a runtime that picks the newest version that the conflist offers; see capture
call_plugin() {
	local type config
	{ read -r type; read -r config; } < <(jq -r --argjson index "$2" --argjson previous "${4:-null}" '
		.plugins[$index] + {name, cniVersion: ([.cniVersion] + .cniVersions | max), "cni.dev/valid-attachments": []}
		| if $previous then .prevResult = $previous else . end
		| .type, tojson' "$CONFLIST")
	capture feed "$config" on_host a env CNI_COMMAND="$1" CNI_PATH="$PLUGINS" \
		${3:+CNI_CONTAINERID=direct CNI_IFNAME=eth0 CNI_NETNS="$3"} "$PLUGINS/$type"
}

assert_versions() {
	[[ $(example '.cniVersion <= "1.0.0" and any(.cniVersions[]?; . == "1.1.0")') == true ]] ||
		fail 'cniVersion should be at most 1.0.0, and cniVersions should have 1.1.0'
}

# Plugins ignore unknown keys, so a misspelt one would go unnoticed.
assert_keys_are_documented() {
	local type keys key manual
	while read -r type keys; do
		manual=$(sed '1,/^# DESCRIPTION/d' "$TOP_DIR/man/heddle-$type.8.scd")
		for key in $keys; do
			[[ $manual == *[*_]"$key"[*_]* ]] || fail "heddle-$type(8) has no key $key"
		done
	done < <(example '.plugins[] | ., .ipam // empty | [.type] + keys - ["type", "capabilities"] | join(" ")')
}

assert_gc_and_status() {
	local index=0 type
	for type in $(example '.plugins[].type'); do
		call_plugin GC $index
		assert_silent
		call_plugin STATUS $index
		# No NetworkPolicy agent runs here.
		if [[ $type == policy ]]; then assert_json '.code == 50'; else assert_silent; fi
		((++index))
	done
}

# check_example FILE/NUMBER: in a subshell
check_example() {
	local name=${1%/*} effect leases
	CONFLIST=$BATS_FILE_TMPDIR/examples/$1 CONTAINERS=()
	name=${name##*/} name=${name%%.*} name=${name#heddle-}
	effect=shows_${name//-/_}
	[[ $1 == */1 ]] || effect+=_${1##*/}
	declare -F "$effect" >/dev/null || fail "example-effects.bash has no function $effect"

	BATS_TEST_TMPDIR=$(mktemp -d -p "$BATS_TEST_TMPDIR")
	hosts_setup
	trap 'stop_containers; hosts_teardown' EXIT
	trap 'echo "failed: $BASH_COMMAND (${FUNCNAME[*]:0:3})"' ERR
	host_start a
	on_host a install -D -m 644 "$CONFLIST" /etc/cni/net.d/10-example.conflist

	[[ $(example 'any(.plugins[]; .ipMasq)') == false ]] || assert_masquerading_network
	"$effect"
	stop_containers
	leases=$(on_host a find /var/lib -path '*/cni/networks/*' '(' -name '*.*.*.*' -o -name '*:*' ')')
	[[ -z $leases ]] || fail "DEL has left leases: $leases"
	assert_versions
	assert_keys_are_documented
	assert_gc_and_status
}

check_examples() {
	local examples path failed=()
	examples=$(find "$BATS_FILE_TMPDIR/examples" -type f -printf '%P\n' | sort | grep -E "${EXAMPLES:-.}")
	for path in $examples; do
		echo "== $path"
		# In front of ||, bash would ignore the failures inside the function.
		check_example "$path" 3>&- &
		wait $! || failed+=("$path")
	done
	((${#failed[@]} == 0)) || fail "${#failed[@]} examples fail: ${failed[*]}"
}

# bats test_tags=slow
@test "every example works under the installed containerd" {
	[[ -x /usr/bin/containerd ]] || skip "containerd is not installed"
	start_containerd /usr/bin
	check_examples
}

# bats test_tags=slow
@test "every example works under Debian 13's containerd" {
	[[ -e $ENGINES_DIR/docker-26/complete ]] || skip "no such containerd: run tests/lib/bin/fetch docker-26"
	start_containerd "$ENGINES_DIR/docker-26/usr/bin"
	check_examples
}
