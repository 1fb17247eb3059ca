# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2154 # a script for sh; bats sets some
#
# census - compare a host before and after a network's life; load it after cluster
#
#	census_take a
#	…create, use and remove networks…
#	census_is_restored a

# census HOST: its links, addresses, routes, routing rules, nftables objects, recorded sysctls, and the names of heddle's files.  Logs,
# the list of departed containers and the reservations of subnets outlive a network on purpose, and are bounded.  A hidden file may be
# a temporary one.
census() {
	on_host "$1" sh -c '
		ip -o link | sed -E "s/^[0-9]+: ([^:@]+).*/link \1/"
		ip -o address show scope global | awk "{ print \"address\", \$2, \$4 }"
		for family in 4 6; do
			ip -$family route show table all | grep -v "fe80::\|^multicast" | sed "s/ linkdown//"
			ip -$family rule
		done
		nft --stateless list ruleset 2>/dev/null | sed "s/ expires [0-9a-z]*//g; s/^[[:space:]]*//"
		cat /run/cni/heddle.settings 2>/dev/null
		find /run/cni /run/heddle /var/lib/cni /var/lib/heddle /etc/cni /etc/containers/networks \
			\( -name ".*" -o -name heddle.logs -o -name "heddle.departed*" -o -name subnets -o -name heddle.settings \) -prune -o -print 2>/dev/null' | sort
}

# census_take HOST…
census_take() {
	local host
	for host; do census "$host" >"$BATS_TEST_TMPDIR/census-$host"; done
}

census_is_unchanged() { census "$1" | diff "$BATS_TEST_TMPDIR/census-$1" - >"$BATS_TEST_TMPDIR/census.diff"; }

# census_is_restored HOST…: waits until each has what it had at census_take, and no more
census_is_restored() {
	local host
	for host; do
		wait_for 15 census_is_unchanged "$host" || fail "host $host differs: $(<"$BATS_TEST_TMPDIR/census.diff")"
	done
}

# watcher_has_record HOST NETWORK: heddle-repair has seen its file
watcher_has_record() { on_host "$1" sh -c "grep -qs '\"conflist\"' /run/cni/heddle.applied/*-$2"; }
# watcher_has_podman_copy HOST NETWORK: the same for a network that Podman has created
watcher_has_podman_copy() { on_host "$1" test -e "/var/lib/heddle/podman/$2.json"; }

# join_and_leave HOST NETWORK…: a container joins each, and leaves
join_and_leave() {
	local network
	container_new "$1" visitor
	for network in "${@:2}"; do
		wait_for watcher_has_record "$1" "$network"
		heddle "$1" attach --network "$network" visitor >/dev/null
		heddle "$1" detach visitor
	done
	on_host "$1" ip netns delete visitor
}
