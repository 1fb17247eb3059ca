#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# users-saved-rulesets - the tables of heddle-users outlive it: in a saved ruleset, after a kill, and for another release
#
# covers: libexec/users/port-forward.* lib/firewall/ports/rootless-rules.*
# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # text for other shells; what bats sets

bats_require_minimum_version 1.5.0
load users-host
load ../../lib/release

# The lists have no CIDR, whose sets nft 1.0.6 may not load (docs/internals/kernel.md).
setup_file() {
	users_up
	heddle a network create --subnet 10.93.0.0/24 --allow-ingress dev=lan0 listed
	heddle a network create --subnet 10.95.0.0/24 --allow-ingress none closed
}
teardown_file() { users_down; }
setup() {
	lan_up
	lan_add_ipv6
	on_host a ip route add default via 192.168.77.9
	allow 'alice web' 'alice listed' 'alice closed' 'bob web addresses=10.90.0.0/24'
}
teardown() {
	on_host a nft 'table inet site; delete table inet site'
	helper_listens || helper_resume
	users_clean
}

helper_resume() {
	helper_start
	as alice heddle ps >/dev/null
}

helper_kill() {
	# shellcheck disable=SC2046 # a list
	kill -STOP $(helper_processes)
	# shellcheck disable=SC2046
	kill -KILL $(helper_processes)
	wait_for helper_is_gone
}
helper_processes() { pgrep --full "$DIR/cni/heddle-users"; }

save() { { echo flush ruleset; on_host a nft list ruleset; } >"$BATS_TEST_TMPDIR/saved"; }
reload() { on_host a nft -f - <"$BATS_TEST_TMPDIR/saved"; }
has_table() { on_host a nft list table "$@" >/dev/null 2>&1; }
forwards() { [[ $(on_host a nft list map inet heddle_proxies port4 2>&1) == *"tcp . $1 "* ]]; }

# lists_hold: for port 8080 on a network that admits lan0, and 8081 on one that admits nobody.  The containers lack IPv6, so
# those clients could reach only the proxy, which is closed to them.
lists_hold() { lan_sees refused fd00:77::8 8080 && lan_sees refused fd00:77::8 8081 && lan_sees refused 192.168.77.8 8081; }

start_two() {
	proxied one 8080 listed
	proxied two 8081 closed
}

@test "a saved ruleset loads beside a user's container, which keeps its port and its list" {
	start_two
	wait_for forwards 8080
	served on_host a -- TCP4-LISTEN:5432,fork,reuseaddr SYSTEM:'printf secret'
	on_host a nft 'table inet site { chain input { type filter hook input priority 0; tcp dport 5432 drop; }; }'
	wait_for lan_sees '* to 10.93.0.*' 192.168.77.9 8080
	save
	run ! grep -E 'flags owner|hook ingress' "$BATS_TEST_TMPDIR/saved"
	# As at boot, where no interface exists.
	unshare --net nft -f "$BATS_TEST_TMPDIR/saved"
	reload
	lan_sees silence 192.168.77.9 5432
	lists_hold
	wait_for lan_sees '192.168.77.9 to 10.93.0.*' 192.168.77.9 8080

	on_host a nft flush ruleset
	wait_for lan_sees refused fd00:77::8 8081
	wait_for has_table bridge heddle_proxies
	heddle a repair
	wait_for lan_sees '192.168.77.9 to 10.93.0.*' 192.168.77.9 8080
	lists_hold
}

@test "a stale ruleset opens no port to another user's later container, and closes none of the host" {
	local pid
	proxied one 8080 web
	wait_for lan_sees '* to 10.90.0.2' 192.168.77.8 8080
	pid=$SERVER
	proxied two 8081 closed
	wait_for forwards 8080
	wait_for forwards 8081
	save
	server_end "$pid" 8080
	server_end "$SERVER" 8081
	as alice users.py "$(request detach id one)"
	as alice users.py "$(request detach id two)"
	answers on_host a -- 8081

	# heddle-users has no container.
	wait_for not has_table inet heddle_proxies
	reload
	wait_for 5 not has_table inet heddle_proxies
	lan_sees '* to 192.168.77.1' 192.168.77.8 8081

	bare pid bob
	as bob heddle attach --network web --name later --ip 10.90.0.2 "$pid"
	answers on_host a nsenter --target "$pid" --net -- 80
	reload
	wait_for 5 not has_table inet heddle_proxies
	heddle a repair
	lan_sees refused 192.168.77.8 8080

	# Without the service, the forwarding expires, and the closure stays.
	helper_kill
	reload
	heddle a repair
	wait_for not forwards 8080
	lan_sees refused 192.168.77.8 8080
	lan_sees refused 192.168.77.8 8081
	fails_with 'as from a saved ruleset: systemctl start heddle-users' heddle a why 192.168.77.8 192.168.77.1:8081
	helper_resume
	wait_for lan_sees '* to 192.168.77.1' 192.168.77.8 8081
	# The other tables still have the elements of alice's containers.
	heddle a gc
}

@test "forwarding lasts while heddle-users renews it, and ends after a kill; restrictions stay" {
	local before
	# seconds_left: of the element of port 8080
	seconds_left() { on_host a nft -j list map inet heddle_proxies port4 | jq '[.. | objects | select(.val.concat? == ["tcp", 8080]).expires][0]'; }
	table_handle() { on_host a nft -j list tables | jq '.nftables[].table | select(.family == "inet" and .name == "heddle_proxies").handle'; }
	start_two
	proxied three 8082 web
	wait_for lan_sees '* to 10.90.0.*' 192.168.77.8 8082
	before=$(table_handle)
	wait_for eval '(($(seconds_left) <= 6))'
	wait_for eval '(($(seconds_left) > 6))'
	[[ $(table_handle) == "$before" ]]

	helper_kill
	server_end "$SERVER" 8082
	wait_for lan_sees refused 192.168.77.8 8082
	wait_for lan_sees '* to 192.168.77.1' 192.168.77.8 8080
	lists_hold
}

# install_release BUILD: replace the programs, and restart the service
install_release() {
	cp -r --remove-destination "$1/plugins/." "$DIR/cni/"
	cp --remove-destination "$1/heddle" "$DIR/bin/"
	helper_stop
	lists_hold
	helper_resume
}

# bats test_tags=slow
@test "a container of the last release keeps its port and its list through the upgrade and the downgrade" {
	is_served() { wait_for lan_sees '192.168.77.9 to 10.93.0.*' 192.168.77.9 8080 && lists_hold; }
	need_release
	install_release "$OLD_BUILD"
	start_two
	is_served
	save

	install_release "$PLUGINS/.."
	is_served
	# The file of that release loads, and one that is saved again also loads at boot.
	reload
	is_served
	on_host a sh -c '{ echo flush ruleset; nft list ruleset; } >/etc/nftables.conf'
	on_host a unshare --net nft -f /etc/nftables.conf

	install_release "$OLD_BUILD"
	is_served
	install_release "$PLUGINS/.."
}

# bats test_tags=slow
@test "a ruleset with the tables heddle_users, which 3.0.0 has saved, loads" {
	need_release 3.0.0
	install_release "$OLD_BUILD"
	start_two
	has_table inet heddle_users
	save

	install_release "$PLUGINS/.."
	reload
	wait_for not has_table netdev heddle_proxies
	wait_for lan_sees '192.168.77.9 to 10.93.0.*' 192.168.77.9 8080
	lists_hold
}
