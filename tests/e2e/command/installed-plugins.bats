#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The programs of an installation run its plugins without CNI_PATH, although the engines' directory has others of the same names.
#
# covers: host/base/paths.* init/install.mk

# shellcheck disable=SC2016,SC2154 # scripts for a host's shell; set by the library
load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	host_start a
	ROOT=$BATS_TEST_TMPDIR/root
	unset CNI_PATH
	on_host a sh -ec '
		mount -t tmpfs tmpfs /usr/local
		mkdir -p /usr/local/lib/cni /etc/containers/networks
		printf "%s\n" "#!/bin/sh" "cat >/dev/null" "touch /run/foreign-plugin-ran" "exit 1" >/usr/local/lib/cni/bridge
		chmod +x /usr/local/lib/cni/bridge'
}
teardown() { docker_teardown; hosts_teardown; }

# install_with PLUGIN-DIRECTORY [VARIABLE=VALUE…]: below $ROOT, with the network web
install_with() {
	CNI_DIR=$ROOT$1
	make -s -C "$TOP_DIR" install PREFIX="$ROOT/usr" CNIBINDIR="$CNI_DIR" "${@:2}" >/dev/null
	on_host a "$ROOT/usr/bin/heddle" network create --subnet 10.61.0.0/24 web
}

# docker_attaches: the installed driver, started by hand, joins an endpoint to web
docker_attaches() {
	PLUGINS=$CNI_DIR driver_start a
	driver_call a NetworkDriver.CreateNetwork '{"NetworkID": "n1", "Options": {"com.docker.network.generic": {"network": "web"}}}'
	driver_call a NetworkDriver.CreateEndpoint '{"NetworkID": "n1", "EndpointID": "e1", "Interface": {"Address": "10.61.0.200/24"}}'
	driver_call a NetworkDriver.Join '{"NetworkID": "n1", "EndpointID": "e1", "SandboxKey": "/run/netns/dock"}' | jq_true .InterfaceName
}

# podman_attaches DRIVER: to web, as Podman asks for it
podman_attaches() {
	local network
	network=$(jq -nc '{name: "pods", id: ("a" * 64), driver: "heddle", ipv6_enabled: false, internal: false, dns_enabled: true,
		options: {network: "web"}}' | on_host a "$1" create) || fail "$network"
	on_host a tee /etc/containers/networks/pods.json <<<"$network"
	container_new a pod
	jq -c '{container_id: ("b" * 64), container_name: "pod", network: ., network_options: {interface_name: "eth0"}}' <<<"$network" |
		on_host a "$1" setup /run/netns/pod
}

# all_attach NETAVARK-DIRECTORY: the command and both drivers do, and the plugins start the installation's DNS server
all_attach() {
	docker_attaches
	podman_attaches "$ROOT$1/heddle"
	container_new a plain
	on_host a "$ROOT/usr/bin/heddle" attach --network web plain
	container_reaches a plain "$(container_address a pod 4)"
	[[ /proc/$(pgrep -xn heddle-names)/exe -ef $CNI_DIR/heddle-names ]]
	on_host a test ! -e /run/foreign-plugin-ran
}

@test "in the layout of the Debian package" {
	install_with /usr/lib/heddle/cni
	all_attach /usr/lib/netavark
}

@test "in the layout of the RPM and the archive" {
	install_with /usr/libexec/heddle/cni
	all_attach /usr/lib/netavark
}

@test "with the plugins outside the prefix, and Podman's driver in libexec" {
	install_with /opt/cni/bin NETAVARKDIR="$ROOT/usr/libexec/netavark"
	all_attach /usr/libexec/netavark
}

@test "a CNI_PATH that is set comes before the driver's own directory" {
	heddle a network create --subnet 10.61.0.0/24 web
	CNI_DIR=$PLUGINS CNI_PATH=/usr/local/lib/cni not docker_attaches
	on_host a test -e /run/foreign-plugin-ran
}
