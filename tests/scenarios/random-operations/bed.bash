# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2034 # a variable of the library
#
# bed - the host of the random operations, and its router.  run.py loads this file into a shell, and layout.py has the same addresses.
#
#	a ─────── outside		10.99.0.1 and .2, fd00:99::1 and ::2
#
# outside has two addresses on the internet in each family.  It routes the containers' subnets through a, so only a's rules can stop a packet.

# shellcheck source=tests/lib/host.bash
. "${BASH_SOURCE[0]%/*}/../../lib/host.bash"
# shellcheck source=tests/lib/traffic.bash
. "${BASH_SOURCE[0]%/*}/../../lib/traffic.bash"
HOLD_SECONDS=86400

bed_start() {
	hosts_setup
	trap hosts_teardown EXIT
	host_start a outside
	behind_router a outside
	on_host a mkdir /run/lock /run/netns
	on_host outside ip -batch - <<-END
		address add 203.0.113.1 dev lo
		address add 203.0.113.2 dev lo
		address add 2001:db8:f::1 dev lo
		address add 2001:db8:f::2 dev lo
		route add 10.70.0.0/16 via $(host_ip a)
		route add fd00:70::/32 via $(host_ip6 a)
	END
}

# bed_describe: one value a line, for run.py
bed_describe() { printf '%s\n' "${HOST_PIDS[a]}" "${HOST_PIDS[outside]}" "$HEDDLE" "$PLUGINS"; }
