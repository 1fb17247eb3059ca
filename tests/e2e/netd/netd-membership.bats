#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Membership over time: failure detection, forgotten nodes, address changes, and restored or copied disks.
#
# covers: overlay/members/* netd/cluster/{advertise*,clo*,event*,gossip*,vmgenid.c} netd/node/node-state.*

# shellcheck disable=SC2016 # jq programs
bats_require_minimum_version 1.5.0
load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# clock_has_passed GENERATION, which counts seconds since 2026
clock_has_passed() { ((EPOCHSECONDS - 1767225600 > $1)); }

@test "an unreachable node is declared dead, and returns with its identity" {
	local was
	cluster_start a b c
	was=$(generation c b)
	netd_kill b
	wait_for sees a b dead
	wait_for sees c b dead
	all_see_one_dead() { [[ $(nodes "$1") == $'a alive\nb dead\nc alive' ]]; }
	all_see_one_dead a
	netd_start b
	wait_for all_see_all a b c
	wait_for started_after "$was" c b
}

@test "a forgotten node is removed permanently" {
	cluster_start a b c
	run netd_ask a node.forget '{"node": "b"}'
	[[ $status -ne 0 && $output == *"is alive"* ]]
	run netd_ask a node.forget '{"node": "a", "force": true}'
	[[ $status -ne 0 && $output == *"is this one"* ]]
	run netd_ask a node.forget '{"node": "nobody"}'
	[[ $status -ne 0 && $output == *"no such node"* ]]

	netd_stop b
	wait_for sees a b dead
	netd_ask a node.forget '{"node": "b", "dry_run": true}' | jq_true '.name == "b" and all(.owns[]; .share)'
	sees a b dead
	netd_ask a node.forget '{"node": "b"}'
	gone() { [[ $(nodes "$1") == $'a alive\nc alive' ]]; }
	wait_for gone a
	wait_for gone c

	netd_start b
	wait_for log_has b "this node is locked out"
	gone a
}

@test "a node that is forgotten while suspended must join again" {
	cluster_start a b c
	local id
	id=$(node_id b)
	netd_signal b STOP
	wait_for sees a b dead
	netd_ask a node.forget '{"node": "b"}'
	netd_signal b CONT
	wait_for phase_is b none
	netd_log b | grep "was forgotten by its cluster"
	cluster_join b a
	wait_for all_see_all a b c
	[[ $(node_id b) != "$id" ]]
}

@test "a suspended netd is alive again after it resumes" {
	local was
	cluster_start a b
	was=$(generation a b)
	netd_signal b STOP
	wait_for sees a b dead
	netd_signal b CONT
	wait_for all_see_all a b
	[[ $(generation a b) -eq $was ]]
}

@test "members follow a node's address change" {
	cluster_start a b c
	on_host b ip address delete "$(host_ip b)/24" dev eth0
	on_host b ip address add 10.99.0.77/24 dev eth0
	at_new_address() {
		netd_ask "$1" node.list |
			jq_true '.nodes[] | select(.name == "b") | .ip == "10.99.0.77" and .state == "alive"' \
				>/dev/null
	}
	wait_for 90 at_new_address a
	wait_for 30 at_new_address c
}

@test "with two underlays, replies come from the address that the request was sent to" {
	host_start a b
	host_plug a eth1
	on_host a ip address add 10.98.0.1/24 dev eth1
	netd_configure a "listen = 10.99.0.1:$NETD_PORT, 10.98.0.1:$NETD_PORT" "advertise = 10.99.0.1"
	cluster_found a
	host_plug b eth1
	on_host b ip address add 10.98.0.2/24 dev eth1
	netd_configure b "listen = 10.99.0.2:$NETD_PORT, 10.98.0.2:$NETD_PORT" "advertise = 10.99.0.2"
	netd_start b
	netd_run b join "$(token_create a)" 10.98.0.1
	wait_for all_see_all a b
	netd_ask a node.list | jq_true '.nodes[] | select(.name == "b").ip == "10.99.0.2"'
	[[ $(netd_log b) != *"sends from"* ]]
}

@test "NAT between nodes is detected and reported" {
	host_start a b
	cluster_found a
	netd_start b
	on_host b nft -f - <<-END
		table ip nat {
			chain out {
				type nat hook postrouting priority 100;
				ip daddr 10.99.0.1 snat to 10.99.0.55;
			}
		}
	END
	on_host b ip address add 10.99.0.55/32 dev lo
	on_host a ip route add 10.99.0.55 via "$(host_ip b)"
	run netd_run b join "$(token_create a)" "$(host_ip a)"
	[[ $status -ne 0 && $output == *"address translation (NAT)"*advertise* ]]
	phase_is b none
}

@test "a node restored from a backup keeps its identity, and its generation keeps increasing" {
	local was
	cluster_start a b
	netd_stop b
	disk_save b "$BATS_TEST_TMPDIR/disk"
	for _ in 1 2 3; do
		netd_start b
		wait_for all_see_all a b
		was=$(generation a b)
		netd_stop b
	done
	# Several starts in one second put the generation ahead of the clock.
	wait_for clock_has_passed "$was"
	disk_restore b "$BATS_TEST_TMPDIR/disk"
	netd_start b
	wait_for started_after "$was" a b
	wait_for all_see_all a b
}

doctor() { on_host "$1" "${PLUGINS%/*}/heddle" doctor; }
doctor_names_both() { doctor "$1" | grep -E 'copy of (its|the) disk' | grep -F 10.99.0.2 | grep -qF 10.99.0.3; }

@test "a copied disk: the host that was there first stays, and all others know of both" {
	local was host listener
	cluster_start a b
	was=$(generation a b)
	host_start c
	disk_save b "$BATS_TEST_TMPDIR/disk"
	disk_restore c "$BATS_TEST_TMPDIR/disk"
	nsenter --target "${HOST_PIDS[c]}" --mount --net -- timeout 1000 \
		socat -u UNIX-RECV:/run/notify OPEN:/run/told,creat,append 3>&- &
	listener=$!
	wait_for on_host c test -S /run/notify
	NOTIFY_SOCKET=/run/notify netd_start c
	for host in a b c; do
		wait_for doctor_names_both "$host"
	done
	# Other containers of the copy do not wait for its network.
	wait_for on_host c grep -q READY=1 /run/told
	kill "$listener"
	phase_is c none
	[[ $(generation a b) == "$was" && $(generation b b) == "$was" ]]
	wait_for all_see_all a b

	# Run doctor's suggested fix, without systemd.
	doctor c | grep 'rm -r /var/lib/heddle/netd'
	netd_stop c
	on_host c rm -r /var/lib/heddle/netd
	cluster_join c a
	wait_for all_see_all a b c
	for host in a b c; do
		run ! doctor_names_both "$host"
	done
}

# bats test_tags=slow
@test "a disk clone that starts while the original is suspended yields when the original resumes" {
	local was host
	cluster_start a b
	host_start c
	disk_save b "$BATS_TEST_TMPDIR/disk"
	disk_restore c "$BATS_TEST_TMPDIR/disk"
	was=$(generation a b)
	netd_signal b STOP
	wait_for sees a b dead
	netd_start c
	wait_for started_after "$was" a b
	wait_for phase_is c up
	netd_signal b CONT
	at_home() { netd_ask a node.list | jq_true '.nodes[] | select(.name == "b") | .ip == "10.99.0.2" and .state == "alive"' >/dev/null; }
	for host in a b c; do
		wait_for doctor_names_both "$host"
	done
	wait_for phase_is c none
	wait_for at_home
	wait_for all_see_all a b
}

@test "a host rejoins after its address has changed across a reboot" {
	cluster_start a b
	netd_stop b
	on_host b rm /run/heddle/netd-ready
	on_host b ip address delete "$(host_ip b)/24" dev eth0
	on_host b ip address add 10.99.0.77/24 dev eth0
	netd_start b
	is_back() { netd_ask a node.list | jq_true '.nodes[] | select(.name == "b") | .ip == "10.99.0.77" and .state == "alive"' >/dev/null; }
	wait_for is_back
	# Even if no other node responds.
	netd_stop a
	netd_stop b
	on_host b rm -f /run/heddle/netd-ready
	netd_start b
	wait_for phase_is b up
}
