# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# podman-cni - the machine's Podman 4 and Buildah, with CNI, on one host for all tests of a file
#
# The hosts are a and outside; see lib/outside.bash.  The engines and heddle find only ENGINE_PLUGINS of build/plugins.
# PLUGINS=/usr/lib/cni runs the same tests with the upstream plugins.

load ../../lib/host
load ../../lib/podman
load ../../lib/outside

# shellcheck disable=SC2034 # for the tests
DEBIAN_PLUGINS=/usr/lib/cni
SERVERS=

# ---- engines -----------------------------------------------------------------

buildah() { on_host "$1" env CONTAINERS_CONF=/run/containers.conf buildah "${PODMAN_STORAGE[@]}" "${@:2}"; }

ENGINE_PLUGINS=(bridge macvlan portmap firewall bandwidth tuning host-local)

# Use a copy, so that a concurrent build does not replace the binaries under test.
copy_plugins() {
	mkdir "$ENGINE_DIR/ours"
	cp "${ENGINE_PLUGINS[@]/#/$PLUGINS/}" "$ENGINE_DIR/ours/" || {
		echo "$PLUGINS is not complete: run make first" >&2
		return 1
	}
}

# use_plugins DIR: engines find only the plugins in DIR.
use_plugins() {
	mkdir -p "$ENGINE_DIR/cni"
	ln -sf "${ENGINE_PLUGINS[@]/#/$1/}" "$ENGINE_DIR/cni/"
}

# The documented example with this test's plugins, plus settings for a machine without systemd or CAP_SYS_RESOURCE.
write_containers_conf() {
	sed "s|^cni_plugin_dirs = .*|cni_plugin_dirs = [\"$ENGINE_DIR/cni\"]|" \
		"$TOP_DIR/conf-examples/podman/containers.conf" | on_host a tee /run/containers.conf >/dev/null
	on_host a tee -a /run/containers.conf >/dev/null <<-END
		[containers]
		default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
		[engine]
		runtime = "runc"
		cgroup_manager = "cgroupfs"
		events_logger = "file"
	END
}

# need_cni: Podman 5 and its Buildah are built without CNI; tests/system/debian-13/podman5.bats covers those
need_cni() {
	local said
	said=$(podman a info 2>&1 >/dev/null) || [[ $said != *'cni support is not enabled'* ]] || skip "this Podman has no CNI"
}

# engine_up: the hosts, and Podman with the image bb
engine_up() {
	export ENGINE_DIR=$BATS_FILE_TMPDIR
	copy_plugins
	use_plugins "$ENGINE_DIR/ours"
	export HEDDLE PLUGINS=$ENGINE_DIR/cni
	hosts_setup
	host_make a
	outside_start a
	hosts_share
	on_host a sh -ec 'mount -t tmpfs tmpfs /dev/shm; mkdir /run/lock /run/netns /var/lib/cni /etc/cni/net.d'
	write_containers_conf
	need_cni
	busybox_import podman a import --quiet
	export ROOTFS
	engine_state_remember
}

# engine_reboot: simulate a power failure: processes, links, rules and /run are lost, and the boot ID changes.
engine_reboot() {
	local containers boot_id=/proc/sys/kernel/random/boot_id

	mapfile -t containers < <(podman a ps --quiet)
	# shellcheck disable=SC2046 # a list
	kill -KILL $(podman a inspect --format '{{.State.ConmonPid}} {{.State.Pid}}' "${containers[@]}")
	on_host a nft flush ruleset
	on_host a ip -json link show type bridge | jq -r '.[].ifname' |
		while read -r bridge; do on_host a ip link delete "$bridge"; done
	on_host a sh -ec "
		for dir in /run /dev/shm; do umount --recursive --lazy \$dir; mount -t tmpfs tmpfs \$dir; done
		mkdir /run/lock /run/netns
		tr 0-9 1-90 <$boot_id >/run/boot_id
		mount --bind /run/boot_id $boot_id"
	write_containers_conf
	wait_for no_veth_left
}

# The kernel tears down namespaces, and the host ends of their veths, asynchronously.
no_veth_left() { [[ $(on_host a ip -json link show type veth | jq -r '.[].ifname') == uplink ]]; }

# ---- what attachments leave behind -------------------------------------------

# The first attachment creates permanent state, such as heddle's nftables tables.
engine_state_remember() {
	podman a network create first >/dev/null
	podman a run --rm --network first bb true
	podman a network rm first >/dev/null
	attachment_state a >"$ENGINE_DIR/state"
}

# engine_clean: stop the test's servers, remove containers and networks through the engine, and fail if more is left than before
# the first test.
engine_clean() {
	[[ -e $ENGINE_DIR/state ]] || return 0 # skipped
	# shellcheck disable=SC2086 # a list
	[[ -z $SERVERS ]] || kill $SERVERS
	podman a rm --all --force --time 0 >/dev/null
	podman a network prune --force >/dev/null
	diff -u "$ENGINE_DIR/state" <(attachment_state a) && return
	attachment_state a >"$ENGINE_DIR/state"	# let the next test show its own leavings
	return 1
}

# ---- inspecting containers ---------------------------------------------------

container_pid() {
	podman a inspect --format '{{.State.Pid}}' "$1"
}

# container_get NAME FIELD [NETWORK]: what the engine took from the plugins' result, such as IPAddress.
container_get() {
	podman a inspect --format "{{(index .NetworkSettings.Networks \"${3:-lows-network}\").$2}}" "$1"
}

# container_addresses NAME [IFNAME]: print its global addresses from the kernel, one per line.
container_addresses() {
	in_podman a "$1" ip -json address show dev "${2:-eth0}" scope global |
		jq -r '.[].addr_info[] | select(.local) | "\(.local)/\(.prefixlen)"'
}

# container_port NAME [IFNAME]: the host's end of the container's veth.
container_port() {
	local index
	index=$(in_podman a "$1" ip -json link show dev "${2:-eth0}" | jq '.[].link_index')
	on_host a ip -json link | jq -r ".[] | select(.ifindex == $index).ifname"
}

# serve_caller_in NAME: the IPv4 server of lib/outside.bash in the container's network, until engine_clean
serve_caller_in() {
	serve_caller a 4 nsenter --target "$(container_pid "$1")" --net --
	SERVERS+=" $!"
}
