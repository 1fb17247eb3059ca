#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154 # bats sets output
#
# allow-entries - lists from a file, and the messages about entries that do not do what they seem to
#
# covers: conf-examples/allow-egress.txt cli/network-option-flags.* lib/base/allow-list.* drivers/podman/create.c host/why/allow-list-steps.*

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() { hosts_teardown; }

egress() { heddle a network inspect web | jq -r '.[0].Options["allow-egress"]'; }

@test "a file with comments is a list; a final comment does not hide the next flag, and a file's name gets a warning" {
	local example=$TOP_DIR/conf-examples/allow-egress.txt
	host_start a
	heddle a network create --allow-egress "$(cat "$example")" --allow-egress except=203.0.113.1 web
	[[ $(egress) == 'pypi.org:443,files.pythonhosted.org:443,github.com:443,*.githubusercontent.com:443,host:5432,except=203.0.113.1' ]]
	heddle a network update --allow-egress-rm "$(cat "$example")" web
	[[ $(egress) == except=203.0.113.1 ]]

	run on_host a env -C "${example%/*}" CNI_PATH="$PLUGINS" "$HEDDLE" network update --allow-egress allow-egress.txt web
	[[ $status == 0 && $output == *'does not read the file allow-egress.txt'* && $(egress) == allow-egress.txt ]]
}

@test "rootless Podman's driver accepts host and internet, and says what they mean there" {
	create() {
		jq -n --arg list "$1" '{name: "jobs", id: ("1" * 64), driver: "heddle", dns_enabled: true, options: {"allow-egress": $list}}' |
			on_host a env HOME=/run/home XDG_CONFIG_HOME=/run/home "${@:2}" "${HEDDLE%/*}/netavark/heddle" create
	}
	host_start a
	run -0 create internet,host:5432 _CONTAINERS_ROOTLESS_UID=1000 _CONTAINERS_USERNS_CONFIGURED=1
	[[ $output == *'host in its egress list opens no port'* && $output == *'internet in its egress list includes'* ]]
	run -0 create a.example:443 _CONTAINERS_ROOTLESS_UID=1000 _CONTAINERS_USERNS_CONFIGURED=1
	[[ $output != *warning* ]]
	run -0 create internet,host:5432
	[[ $output != *warning* ]]
}

@test "why and doctor name an entry that is full" {
	local set
	host_start a
	stub_resolver a
	heddle a network create --allow-egress '*.b.example:443' web
	container_attach a c1 --network web
	on_host a sh -c 'mkdir -p /etc/netns/c1; echo nameserver 169.254.53.53 >/etc/netns/c1/resolv.conf'
	set=$(on_host a nft -j list sets | jq -r '.nftables[].set.name // empty | select(test("_name_.*4$"))')
	[[ $(heddle a doctor) != *'its limit'* ]]
	on_host a nft -f - <<<"add element inet heddle $set { $(printf '%s,' 198.18.{0..15}.{0..255}) }"
	run heddle a why c1 a.b.example:443
	[[ $output == *'the entry *.b.example:443 in the egress list of network web holds 4096 addresses'* ]]
	[[ $(heddle a doctor) == *'holds 4096 addresses, its limit'* ]]
}
