#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Containers of LXC, runc and crun on an overlay, attached by the hooks of conf-examples
#
#	host a: box, of LXC     host b: one, of runc; two, of crun
#
# covers: cli/lxc* cli/oci-hook.*

# shellcheck disable=SC2016,SC2154 # jq programs; bats sets them
load ../../lib/cluster
load runtimes

setup() {
	hosts_setup
	# The names of control groups are the machine's.
	ID=heddle-e2e-$SRANDOM
	LXC=$BATS_TEST_TMPDIR/lxc
	make_rootfs
}

teardown() {
	{
		on_host a lxc-stop -P "$LXC" -n "$ID-box" -k || :
		oci runc delete --force "$ID-one" || :
		oci crun delete --force "$ID-two" || :
	} 2>/dev/null
	hosts_teardown
}

# Each container's server answers with that container's name.
SERVER=(/bin/nc -ll -p 80 -e /bin/echo)

# lxc_start NAME: on host a
lxc_start() {
	mkdir -p "$LXC/$ID-$1"
	{
		printf '%s\n' "lxc.uts.name = $1" "lxc.rootfs.path = dir:$ROOTFS" "lxc.apparmor.profile = unconfined" \
			"lxc.autodev = 0" "lxc.pty.max = 0" "lxc.tty.max = 0"
		sed "s|/usr/bin/heddle|$HEDDLE --cni-plugin-path $PLUGINS|; s| -p 8080:80||" "$TOP_DIR/conf-examples/lxc/hooks.conf"
	} >"$LXC/$ID-$1/config"
	on_host a lxc-start -P "$LXC" -n "$ID-$1" -l INFO -o "$LXC/log" -d -- "${SERVER[@]}" "$1" </dev/null >/dev/null 2>&1 3>&- 4>&- ||
		{ tail "$LXC/log"; return 1; }
}

# oci RUNTIME ARGUMENT…: on host b
oci() {
	case $1 in
	runc) on_host b runc "${@:2}" ;;
	crun) on_host b "${WITH_CGROUP2[@]}" crun --cgroup-manager=disabled "${@:2}" ;;
	esac 3>&- 4>&-
}

# oci_start RUNTIME NAME: the output goes to a file, because the container keeps it open
oci_start() {
	local bundle=$BATS_TEST_TMPDIR/$2
	mkdir "$bundle"
	runc spec --bundle "$bundle"
	jq -s --arg rootfs "$ROOTFS" --arg heddle "$HEDDLE" --arg plugins "$PLUGINS" '.[0] * .[1]
		| .root = {path: $rootfs, readonly: true} | .process.terminal = false | .process.args = $ARGS.positional
		| del(.process.rlimits, .annotations["io.heddle.ports"])
		| .hooks[] |= map(.path = $heddle | .args = ["heddle", "--cni-plugin-path", $plugins, "oci-hook"])' \
		"$bundle/config.json" "$TOP_DIR/conf-examples/oci/hooks.json" --args -- "${SERVER[@]}" "$2" >"$bundle/merged.json"
	mv "$bundle/merged.json" "$bundle/config.json"
	oci "$1" run --detach --bundle "$bundle" "$ID-$2" </dev/null >"$bundle/log" 2>&1 || { cat "$bundle/log"; return 1; }
}

# reaches_by_name PID NAME: with the resolv.conf of that process's container
reaches_by_name() { [[ $(nsenter --target "$1" --net --mount -- /bin/nc -w 5 "$ID-$2" 80 </dev/null) == "$2" ]]; }

@test "containers of LXC, runc and crun reach each other by name across hosts, and leave the overlay when they stop" {
	local box
	cluster_start a b
	host_mount_sys a
	host_mount_sys b
	heddle a network create --driver overlay --scope swarm lows-network
	network_everywhere lows-network a b
	lxc_start box
	oci_start runc one
	oci_start crun two
	box=$(on_host a lxc-info -P "$LXC" -n "$ID-box" -pH)
	wait_for reaches_by_name "$box" one
	wait_for reaches_by_name "$box" two
	wait_for reaches_by_name "$(oci runc state "$ID-one" | jq .pid)" box
	wait_for reaches_by_name "$(oci crun state "$ID-two" | jq .pid)" box

	oci runc delete --force "$ID-one"
	oci crun delete --force "$ID-two"
	wait_for endpoints_are a lows-network "$ID-box a"
	on_host a lxc-stop -P "$LXC" -n "$ID-box" -k
	wait_for endpoints_are b lows-network
}
