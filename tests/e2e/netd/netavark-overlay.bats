#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Podman 5's driver on a network of a cluster, called as netavark calls it
#
# covers: drivers/podman/{attach,create}.c
# shellcheck disable=SC2154 # bats sets output

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

driver() { on_host "$1" env CNI_PATH="$PLUGINS" "${PLUGINS%/*}/netavark/heddle" "${@:2}"; }

@test "-o network=NAME joins a multi-host network" {
	local call ip
	host_start a b
	cluster_found a
	cluster_join b a
	settle a b
	heddle a network create --driver overlay --subnet 10.20.0.0/16 --dns warp
	network_everywhere warp a b

	call=$(driver a create <<<'{"name":"web","id":"0a","driver":"heddle","dns_enabled":true,"options":{"network":"warp"}}')
	jq_true '.subnets[0].subnet == "10.20.0.0/16" and .ipam_options.driver == "none"' <<<"$call"
	call=$(jq -c '{container_id: "0123456789abcdef", container_name: "shuttle", network: .,
		network_options: {interface_name: "eth0", aliases: ["weft", "0123456789ab"], static_ips: null}}' <<<"$call")
	container_new a shuttle
	ip=$(driver a setup /run/netns/shuttle <<<"$call" | jq -r '.interfaces.eth0.subnets[0].ipnet')
	[[ $ip == 10.20.*/16 ]]

	container_new b loom
	heddle b attach --network warp loom
	will_reach b loom "${ip%/*}"
	[[ $(heddle b names --format '{{.Names}}' warp) == *weft* ]]

	driver a teardown /run/netns/shuttle <<<"$call"
	wait_for endpoints_are b warp 'loom b'
	# The error names a network that no longer exists.
	run driver a setup /run/netns/shuttle <<<"${call/warp/weave}"
	[[ $output == '{"error":"-o network=weave: network weave not found"}' ]]
}
