#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# 2.8.0 lets a forgotten host return.  After the upgrade it is a member only if it was readmitted, as NEWS.md advises.

# shellcheck disable=SC2034 # installation.bash prints $stage

load installation

setup() { upgrade_setup; }
teardown() { upgrade_teardown; }

# upgrade NODE
upgrade() {
	install_release "$1" "$NEW_INSTALL"
	netd_stop "$1"
	netd_start "$1"
}

pings() { in_container "$1" "c-$1" ping -q -c 1 -W 1 "$2" >/dev/null; }

@test "a readmitted host stays a member, and one that is still forgotten is locked out" {
	local n
	stage='at the old release'
	for n in 1 2 3; do host_with_release n$n "$OLD_INSTALL" $n; done
	cluster_found n1
	for n in n2 n3; do cluster_join $n n1; done
	settle n1 n2 n3
	for n in n2 n3; do
		netd_stop $n
		wait_for sees n1 $n dead
		heddle n1 node forget --force $n
		netd_start $n
		settle n1 n2 n3
	done
	heddle n1 node readmit n2
	heddle n1 network create --scope swarm --subnet 10.20.0.0/24 grid
	for n in 1 2 3; do
		container_new n$n c-n$n
		wait_for heddle n$n attach --network grid --ip 10.20.0.1$n c-n$n
	done
	for n in n2 n3; do wait_for pings $n 10.20.0.11; done

	stage='the forgotten host is upgraded first'
	upgrade n3
	wait_for log_has n3 'this node is locked out'
	wait_for sees n1 n3 dead
	wait_for not pings n3 10.20.0.11

	stage='the other hosts are upgraded'
	for n in n1 n2; do
		upgrade $n
		wait_for nodes_are n1 'n1 alive n2 alive n3 dead'
		wait_for pings n2 10.20.0.11
	done
	apply_fix n1 'node n3 was forgotten'
	wait_for nodes_are n2 'n1 alive n2 alive'

	stage='the readmitted host admits it again'
	key_share n2 n1
	netd_stop n1
	heddle n3 detach c-n3
	heddle n3 cluster leave --force
	cluster_join n3 n2
	wait_for heddle n3 attach --network grid c-n3
	wait_for pings n3 10.20.0.12
}
