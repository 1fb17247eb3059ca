#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154 # bats and tests/lib set variables
#
# Day-two operation of services: healed partitions, a reboot, an upgrade.
#
# covers: netd/services/definitions.c netd/model/{change-history,service-def}.* overlay/definitions/*

load ../../lib/cluster
load service-clients

setup() { hosts_setup; crowd_start; }
teardown() { crowd_stop; hosts_teardown; }

vip_is() { [[ $(vip "$1" hello) == "$2" ]]; }

# conflicts HOST SERVICE: print what conflicts with another service
conflicts() { heddle "$1" service inspect "$2" | jq -r '.[0].Conflicts[]' | sort; }
conflicts_are() { [[ $(conflicts "$1" "$2") == "$3" ]]; }

# bats test_tags=slow
@test "if two partitions create the same service or port, the older wins, and the other takes over on its removal" {
	services_start a b
	local older younger at lost began host
	task a t1 hello
	task b t2 hello
	cut a
	wait_for sees a b dead
	wait_for sees b a dead
	older=$(heddle a service create --network web -p 8080:80 hello)
	began=$SECONDS
	after_a_second() { ((SECONDS > began + 1)); }
	wait_for after_a_second
	# With equal settings, netd would remove it.
	younger=$(heddle b service create --network web -p 8080:80 --label by=b hello)
	at=$(vip a hello) lost=$(vip b hello)
	asks_all a/t1 <<<"a - $at 80"
	asks_all b/t2 <<<"b - $lost 80"

	joined
	wait_for vip_is b "$at"
	wait_for conflicts_are a "$younger" $'an older service has the name hello\nthe older service hello has port 8080'
	[[ -z $(conflicts b "$older") ]]
	heddle b doctor | grep "service hello .*an older service has the name"
	settle a b
	both() { [[ $(asked "$1" - "$2" "$3" tcp 20) == "a/t1 b/t2" ]]; }
	for host in a b; do
		wait_for both $host "$at" 80
		wait_for both $host "$(host_ip $host)" 8080
	done

	heddle b service rm hello
	wait_for vip_is a "$lost"
	wait_for conflicts_are a "$younger" ""
	for host in a b; do
		wait_for both $host "$lost" 80
		wait_for both $host "$(host_ip $host)" 8080
	done
	heddle a service rm "$younger"
	container_new b c1
	gets() { heddle b attach --network "web:ip=$1" c1 && heddle b detach c1; }
	wait_for gets "$at"
	wait_for gets "$lost"
}

# settings HOST SERVICE: its ports and labels
settings() {
	heddle "$1" service inspect "$2" | jq -c '.[0] | [([.Spec.EndpointSpec.Ports[] | "\(.PublishedPort):\(.TargetPort)"] | sort), .Spec.Labels]'
}
settings_are() { [[ $(settings "$1" hello) == "$2" ]]; }

# port_of_service HOST SERVICE: the published port that netd chose
port_of_service() { heddle "$1" service inspect "$2" | jq '.[0].Spec.EndpointSpec.Ports[0].PublishedPort'; }
ports_differ() {
	local one two
	one=$(port_of_service "$1" s15) two=$(port_of_service "$1" s83) || return
	((one != two && one >= 30000 && two >= 30000))
}

# changes_merge [COMMAND…]: two hosts update one service concurrently, and both updates survive
changes_merge() {
	local host
	heddle a service create --network web -p 8080:80 --label old=1 hello
	wait_for settings_are b '[["8080:80"],{"old":"1"}]'
	cut a
	heddle a service update --publish-add 8081:81 --label-add a=1 hello
	heddle a service update --publish-add 8083:83 hello
	heddle b service update --publish-add 8082:82 --label-rm old hello
	"$@"
	joined
	for host in a b; do
		wait_for settings_are $host '[["8080:80","8081:81","8082:82","8083:83"],{"a":"1"}]'
	done
}

create_two() {
	# On its own, each of these names gets the same port.
	heddle a service create --network web -p 80 s15
	heddle b service create --network web -p 80 s83
	[[ $(port_of_service a s15) == "$(port_of_service b s83)" ]] || { echo "choose two names that begin at one port" >&2; false; }
}

@test "concurrent updates of one service and creations of two on different hosts all survive" {
	services_start a b
	container b c1 # so b has addresses of its own
	changes_merge create_two
	wait_for ports_differ a
	wait_for ports_differ b

	# A netd that has restarted since can only report it.
	cut a
	heddle a service update --label-add lost=1 hello
	netd_kill a
	netd_start a
	heddle b service update --label-add b=1 hello
	heddle b service update --label-add b=2 hello
	joined
	says_so() { netd_log a | grep -q 'service hello was changed on two nodes .* is lost'; }
	wait_for says_so
}

# bats test_tags=slow,soak
@test "concurrent updates of one service also survive with a host of the previous release" {
	local BEFORE
	build_before ''
	host_start a b
	cluster_found a
	NETD=$BEFORE cluster_join b a
	settle a b
	services_network a b
	changes_merge
	heddle a service rm hello
	wait_for is_listed_nowhere
	netd_stop a
	netd_stop b
	NETD=$BEFORE netd_start a
	netd_start b
	settle a b
	changes_merge
}
is_listed_nowhere() { [[ -z $(heddle a service ls -q)$(heddle b service ls -q) ]]; }

# bats test_tags=slow
@test "a service removed while a host is displaced by its clone is removed on that host, too" {
	services_start a b d e
	heddle a service create --network web -p 8080:80 hello
	task b t1 hello
	asks_all b/t1 <<<"b - $(vip a hello) 80"
	host_start c
	disk_save b "$BATS_TEST_TMPDIR/disk"
	disk_restore c "$BATS_TEST_TMPDIR/disk"
	# A memory clone does not check whether the original is running, and displaces it.
	on_host c mkdir -p /run/heddle
	on_host b cat /run/heddle/netd-ready | on_host c tee /run/heddle/netd-ready >/dev/null
	netd_start c
	is_out() { netd_log b | grep -q "another host runs with this node's key"; }
	wait_for 200 is_out
	heddle a service rm hello
	netd_kill c
	settle a b d e
	is_gone() { ! on_host b nft list ruleset | grep -q hello && [[ $(asked b - "$(host_ip b)" 8080) == refused ]]; }
	wait_for is_gone
}

@test "a task that ends while netd loses its notifications leaves its service" {
	local i
	services_start a b
	heddle a service create --network web hello
	task a t1 hello
	task b t2 hello
	asks_all a/t1 b/t2 <<<"a - $(vip a hello) 80"
	netd_signal b STOP
	on_host b ip link add name busy type bridge
	for ((i = 0; i < 10000; i++)); do
		echo "neigh add 10.77.$((i / 250)).$((i % 250)) lladdr 02:00:00:00:00:77 dev busy extern_learn"
	done | on_host b ip -batch -
	in_container b t2 ip link delete eth0
	netd_signal b CONT
	wait_for netd_counted b heddle_netd_plane_overruns_total 1
	wait_for 20 endpoints_are a web 't1 a'
	[[ $(asked a - "$(vip a hello)" 80 tcp 20) == a/t1 ]]
}

# admits_vxlan HOST NODE: for any network, or the routing mesh
admits_vxlan() { on_host "$1" nft list set inet heddle_overlay members4 | grep -qF "$(host_ip "$2") ."; }

@test "a host that has left a cluster admits none of its members afterwards" {
	services_start b a c
	heddle b service create --network web -p 8080:80 hello
	container_attach c c1 --network web
	container_attach a c1 --network web
	settle a b c
	admits_vxlan a c
	heddle a detach c1
	netd_ask a leave
	wait_for sees b a left
	netd_ask c leave '{"force": true}'
	wait_for sees b c left

	# The same network and mesh, of which a has missed that c left.
	cluster_join a b
	network_everywhere web a
	container_attach a c2 --network web
	wait_for admits_vxlan a b
	not admits_vxlan a c
}

@test "when a host reboots, its tasks get no connections until they are back, and its clients reach the service" {
	services_start a b
	heddle a service create --network web -p 8080:80 hello
	local at host
	at=$(vip a hello)
	task a t1 hello
	task b t2 hello
	crowd end b/
	host_reboot b
	settle a b
	only_a() { [[ $(asked "$1" - "$2" "$3" tcp 10) == a/t1 ]]; }
	for host in a b; do wait_for only_a $host "$(host_ip $host)" 8080; done
	wait_for only_a a "$at" 80
	on_host b sh -c ': >/run/none && mount --bind /run/none /etc/resolv.conf'
	task b t3 hello
	vip_is b "$at"
	for host in a b; do
		asks_all a/t1 b/t3 <<-END
			$host - $at 80
			$host - $(host_ip $host) 8080
		END
	done
}

# bats test_tags=slow
@test "a rolling upgrade of netd from the previous release loses no request" {
	local BEFORE after=$NETD from at host
	build_before ''
	NETD=$BEFORE
	services_start a b
	host_start outside
	heddle a service create --network web -p 8080:80 hello
	at=$(vip a hello)
	task a t1 hello
	task b t2 hello
	for host in a b; do container "$host" c1; done
	from=$(crowd now)
	for host in a b; do
		crowd clients "$host/c1" "$(place "$host" c1)" 10 "$at" 80
		crowd clients "outside/$host" "$(place outside)" 10 "$(host_ip "$host")" 8080
	done
	NETD=$after
	for host in a b; do
		netd_stop "$host"
		netd_start "$host"
		settle a b
		asks_all a/t1 b/t2 <<-END
			$host c1 $at 80
			outside - $(host_ip "$host") 8080
		END
	done
	task b t3 hello
	asks_all a/t1 b/t2 b/t3 <<<"a c1 $at 80"
	none_failed "$from"
}
