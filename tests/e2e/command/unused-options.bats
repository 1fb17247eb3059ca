#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154 # bats and the library set some variables
#
# unused-options - icc-except and dev= in an ingress list cost nothing on a host that uses neither
#
# covers: lib/firewall/lists/icc-chain.*

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# trace_plugin HOST NETWORK VERB [FILTER]: print how often the plugin makes each system call on sockets and files
trace_plugin() {
	plugin_conf "$1" "$2" bridge "${4:-.}" |
		on_host "$1" env CNI_COMMAND="$3" CNI_CONTAINERID=traced CNI_IFNAME=eth0 CNI_NETNS=/run/netns/traced CNI_PATH="$PLUGINS" \
			HEDDLE_STRICT_CHECK=1 strace -c -S name -U name,calls -e trace=%network,%file -o "$BATS_TEST_TMPDIR/calls" "$PLUGINS/bridge" \
			>"$BATS_TEST_TMPDIR/$3"
	awk -v call="$2 $3:" '$2 ~ /^[0-9]/ && $1 != "total" { print call, $1, $2 }' "$BATS_TEST_TMPDIR/calls"
}

# Leaves out the sets and rules that differ from 2.4.0 for the sake of LAN bridges.  golden/rules.txt has them.
omit_lan_changes() {
	sed -E -e '/heddle layout/d' -e '/set lan_(next_hops|internal|isolated)[46] /,/^$/d' -e '/set lan_with_(internal|isolated) /,/^$/d' \
		-e '/@direct[46] return|oifname @reached meta mark/d' -e 's/@closed oifname != @reached/@closed/'
}

# print_work HOST: the system calls, rules and routes for three networks
print_work() {
	local network verb number=0
	local -A options=([plain]=icc=true [isolated]=icc=false [listed]='allow-ingress=192.0.2.0/24,any:443')
	on_host "$1" ip link delete eth0
	container_new "$1" traced
	for network in plain isolated listed; do
		number=$((number + 1))
		heddle "$1" network create --disable-dns --subnet "10.60.$number.0/24" -o "${options[$network]}" $network
		container_attach "$1" $network --network $network --mac-address "02:00:00:00:00:0$number" >/dev/null
		trace_plugin "$1" $network ADD
		for verb in CHECK DEL; do trace_plugin "$1" $network $verb ".prevResult = $(<"$BATS_TEST_TMPDIR/ADD")"; done
	done
	on_host "$1" sh -ec 'nft --stateless --terse list ruleset; ip -4 rule; ip -6 rule; ip -4 route show table all' |
		omit_lan_changes
}

# bats test_tags=slow
@test "networks without these options have the rules, routes and system calls of 2.4.0" {
	need_release 2.4.0
	host_start old new
	HEDDLE=$OLD_BUILD/heddle PLUGINS=$OLD_BUILD/plugins print_work old >"$BATS_TEST_TMPDIR/old"
	print_work new >"$BATS_TEST_TMPDIR/new"
	grep 'isolated DEL: socket' "$BATS_TEST_TMPDIR/new"
	# With any list, ADD and CHECK have one query that 2.4.0 lacks: for the rule of the chain allow_flag.
	# DEL has one more batch of lookups, for the sets of LAN bridges.
	# ADD looks for obsolete elements of its bridge in two more sets, lan_with_internal and lan_with_isolated, because the bridge may have
	# been a LAN bridge.  These lookups join an existing batch, but recvmmsg() reads only three replies, so two networks need another call.
	awk '/DEL: sendto/ { $4 += 1 } /DEL: recvmmsg/ { $4 += 2 } /^(plain|listed) ADD: recvmmsg/ { $4 += 1 }
		/^listed (ADD|CHECK): sendto/ { $4 += 1 } /^listed (ADD|CHECK): recvmsg/ { $4 += 2 } { print }' "$BATS_TEST_TMPDIR/old" |
		diff - "$BATS_TEST_TMPDIR/new"
}
