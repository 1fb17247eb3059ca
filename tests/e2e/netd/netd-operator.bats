#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Operator commands, valid and invalid, and their output.
#
# covers: overlay/blocks/* overlay/rows/endpoint-count-query.* cli/node-rows.c
# covers: netd/cluster/{method-params,node-*,owned-ranges-json,split-brain,vni-subnet-alloc}.*
# covers: netd/networks/{dead-endpoint-reclaim,ipam,network-methods}.c cli/{,doctor/}cluster.*

# shellcheck disable=SC2030,SC2031,SC2154 # bats runs each test in a subshell; tests/lib sets variables
bats_require_minimum_version 1.5.0
load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

is_alone() { [[ $(netd_ask "$1" status | jq .cluster.alive) == 1 ]]; }

@test "containers with the same name on several hosts are listed with their nodes" {
	cluster_start a b
	heddle a network create --scope swarm --subnet 10.77.0.0/24 blau
	network_everywhere blau a b
	local host
	for host in a b; do
		on_host "$host" mkdir -p /run/netns
		container_new "$host" c1
		heddle "$host" attach --network blau c1
	done
	both_are_listed() {
		local host
		for host in a b; do
			[[ $(heddle b network inspect -f '{{json .Containers}}' blau |
				jq -r --arg ip "$(container_address "$host" c1 4)/24" '.[] | select(.IPv4Address == $ip) | .Node') == "$host" ]] ||
				return 1
		done
	}
	wait_for both_are_listed
}

@test "a host with running containers refuses to leave, and lists them" {
	cluster_start a b
	heddle a network create --scope swarm --subnet 10.77.0.0/24 blau
	network_everywhere blau a b
	overlay_attach a blau c1
	overlay_attach b blau c2
	heddle b network create --scope swarm rot
	container_attach b c3 --name database --network blau --network rot
	fails_with "containers on cluster networks (2): database on rot and blau, c2-b on blau. Stop them first, or leave with --force" heddle b netd leave
	will_reach b c2 "$(container_address a c1 4)"

	# A container that was killed without a DEL does not block it.
	heddle b detach --all database
	on_host b ip netns delete c2
	leaves() { heddle b netd leave; }
	wait_for leaves
	overlay_attach a blau c4
	container_reaches a c4 "$(container_address a c1 4)"

	# --force disconnects them.
	fails_with "leave with --force" heddle a netd leave
	heddle a netd leave --force
	[[ $(netd_ask a status | jq -r .cluster.phase) == none ]]
}

@test "a network can be removed right after its last container on another host" {
	cluster_start a b
	for _ in 1 2 3; do
		heddle a network create --scope swarm --subnet 10.77.0.0/24 blau
		network_everywhere blau a b
		overlay_attach a blau c1
		overlay_attach b blau c1
		overlay_detach a blau c1
		wait_for endpoints_are a blau "c1-b b"
		fails_with 'has active endpoints (name:"c1-b"' heddle a network rm blau
		overlay_detach b blau c1
		heddle a network rm blau
		wait_for has_no_conflist b blau
		on_host a ip netns delete c1
		on_host b ip netns delete c1
	done
}

@test "a network is not removed until every node that used it confirms that it is unused" {
	cluster_start a b c
	heddle a network create --scope swarm --subnet 10.77.0.0/24 blau
	network_everywhere blau a b c
	overlay_attach b blau c1
	overlay_attach b blau c2
	# c never joined it, and asks immediately.
	fails_with 'has active endpoints (name:"c' heddle c network rm blau
	[[ $output == *'1 more on node "b"'* ]]
	run at_terminal '' nsenter --target "${HOST_PIDS[c]}" --mount --net -- "$HEDDLE" network rm blau
	[[ $output == *'network blau still has containers: c'[12]'-b on b'* ]] || fail "a terminal should get plain names: $output"
	overlay_detach b blau c1
	overlay_detach b blau c2
	netd_signal b STOP
	fails_with "blau may have containers on nodes that do not answer: b. Start netd there" heddle c network rm blau
	netd_signal b CONT
	wait_for heddle c network rm blau
	wait_for has_no_conflist a blau

	heddle a network create --scope swarm --subnet 10.77.0.0/24 weiss
	network_everywhere weiss a b c
	overlay_attach b weiss c3
	netd_signal b STOP
	heddle c network rm -f weiss
	netd_signal b CONT
	# Containers that run there keep working until they exit.
	wait_for has_no_conflist b weiss
	in_container b c3 ip address show dev eth0 | grep 10.77.0
}

@test "a network can be removed after every netd has restarted" {
	cluster_start a b c
	heddle a network create --scope swarm --subnet 10.77.0.0/24 blau
	network_everywhere blau a b c
	overlay_attach a blau c1
	for host in b c; do wait_for endpoints_are "$host" blau "c1-a a"; done
	for host in a b c; do netd_stop "$host"; done
	netd_start a b c
	overlay_detach a blau c1
	settle a b c
	wait_for 10 heddle a network rm blau
}

@test "a subnet that contains node addresses is rejected" {
	host_start a
	netd_configure a "default-pools = 10.99.0.0/23 size 24"
	cluster_found a
	wait_for phase_is_up a
	fails_with "subnet 10.96.0.0/13: the nodes reach each other in it (node a is at 10.99.0.1): choose another subnet" \
		heddle a network create --scope swarm --subnet 10.96.0.0/13 blau
	fails_with "into /24 subnets, and /20 is larger: specify a subnet" \
		heddle a network create --scope swarm --subnet 0.0.0.0/20 blau
	heddle a network create --scope swarm weiss
	netd_ask a network.list | jq_true '.networks[0].subnets[0].subnet == "10.99.1.0/24"'
	fails_with "all subnets of the cluster's pools are in use" heddle a network create --scope swarm rot
}

@test "a global macvlan on the nodes' LAN is refused, and the advised local one works" {
	local lan=(-d macvlan -o parent=eth0 --subnet 10.99.0.0/24 --gateway 10.99.0.254)
	cluster_start a
	host_start neighbour
	fails_with 'create the macvlan on each host without --scope' heddle a network create --scope global "${lan[@]}" lan
	heddle a network create "${lan[@]}" --ip-range 10.99.0.192/28 lan
	on_host a ip netns add c1
	heddle a attach --network lan c1
	wait_for on_host a ip netns exec c1 ping -c 1 -W 1 "$(host_ip neighbour)"
}

@test "a failed create returns its subnet to the pool" {
	host_start a
	netd_configure a "default-pools = 10.88.0.0/24 size 24"
	cluster_found a
	wait_for phase_is_up a
	# The IPv4 subnet is allocated before the IPv6 one is refused.
	fails_with "/40 is larger: specify a subnet" heddle a network create --scope swarm --ipv6 --subnet 0.0.0.0/24 --subnet ::/40 first
	# A released subnet is quarantined for a minute.
	wait_for 90 heddle a network create --scope swarm second 2>/dev/null
	netd_ask a network.list | jq_true '.networks[0].subnets[0].subnet == "10.88.0.0/24"'
}

phase_is_up() { [[ $(netd_ask "$1" status | jq -r .cluster.phase) == up ]]; }

@test "a node that is cut off before it owns VNIs names the nodes that it waits for" {
	cluster_start a c
	wait_for has_given_shares a
	host_start b
	cluster_join b a
	settle a b c
	on_host b ip link set eth0 down
	fails_with "other nodes assign the VNIs, and none has answered yet" \
		heddle b network create --scope swarm --subnet 10.77.0.0/24 blau
	wait_for is_alone b
	on_host b ip link set eth0 up
	settle a b c
	heddle b network create --scope swarm --subnet 10.77.0.0/24 blau
}

# notes HOST NODE: the notes beside NODE's state in HOST's node list
notes() { heddle "$1" node ls --format '{{.Name}}: {{.Notes}}' | sed -n "s/^$2: //p"; }
notes_are() { [[ $(notes "$1" "$2") == "$3" ]]; }
is_said_alone() { [[ $(notes "$1" "$1") == "alone for "* ]]; }

@test "node ls shows drained nodes, cluster key holders, and a node that is alone" {
	cluster_start a b
	wait_for notes_are b a "cluster's key"
	notes_are b b ""
	[[ $(heddle b node ls --format 'netd {{.Version}}' | uniq) == "$("$NETD" --version)" ]]
	heddle b node drain
	wait_for notes_are a b drained
	netd_stop b
	netd_start b
	wait_for notes_are a b drained
	heddle b node drain --off
	wait_for notes_are a b ""
	key_share b a
	wait_for notes_are a b "cluster's key"
	on_host b ip link set eth0 down
	wait_for is_said_alone b
	on_host b ip link set eth0 up
	wait_for notes_are b b "cluster's key"
	wait_for sees b a alive
	netd_ask b leave
	wait_for sees a b left
	notes_are a b ""
}

@test "a node can be forgotten by name although an earlier node with that name has left" {
	cluster_start a b c
	netd_ask b leave
	wait_for sees a b left
	cluster_join b a
	wait_for nodes_are a "a alive b alive b left c alive"
	netd_kill b
	netd_kill c
	wait_for nodes_are a "a alive b dead b left c dead"
	fails_with "these do not answer: c" heddle a node forget --wait 1 b
	netd_start c
	wait_for nodes_are a "a alive b left c alive"
}

finds() { finding "$@" >/dev/null; }
finds_no() { ! finds "$@"; }

# start_alone HOST: netd --alone, which trusts its disk
start_alone() {
	printf '#!/bin/sh\nexec "%s" --alone "$@"\n' "$NETD" >"$BATS_TEST_TMPDIR/alone"
	chmod +x "$BATS_TEST_TMPDIR/alone"
	NETD=$BATS_TEST_TMPDIR/alone netd_start "$1"
}

# attach_by_name HOST NETWORK CONTAINER
attach_by_name() {
	container_new "$1" "$3"
	heddle "$1" attach --network "$2" "$3"
}

frozen() { heddle "$1" node settle --dry-run --json | jq -r '.frozen[].node'; }
has_frozen() { [[ -n $(frozen "$1") ]]; }
has_none_frozen() { ! has_frozen "$1"; }
# is_cut_off HOST: the bridge cannot reach its container c1
is_cut_off() {
	local mac
	mac=$(in_container "$1" c1 ip -j link show eth0 | jq -r '.[0].address')
	[[ -n $mac && $(on_host "$1" bridge fdb show) != *"$mac"* ]]
}

# bats test_tags=slow
@test "addresses that two nodes claim stay frozen until their owner settles them" {
	local host owner loser free
	cluster_start a b c
	# The old disk must record the pools' shares, or a would give those twice, too.
	wait_for has_given_shares a
	# This subnet is too small for a share, so a grants only on request.
	heddle a network create --scope swarm --subnet 10.77.0.0/27 blau
	network_everywhere blau a b c
	for host in a b c; do on_host "$host" mkdir -p /run/netns; done
	attach_by_name a blau c1
	netd_stop c
	netd_stop a
	disk_save a "$BATS_TEST_TMPDIR/old"
	netd_start a
	wait_for sees b a alive
	attach_by_name b blau c1
	# a's old disk does not record that b got these addresses, so a grants them to c.
	netd_stop a
	netd_stop b
	disk_restore a "$BATS_TEST_TMPDIR/old"
	start_alone a
	netd_start c
	wait_for sees a c alive
	attach_by_name c blau c1
	netd_start b
	settle a b c
	for host in a b c; do wait_for has_frozen "$host"; done

	owner=$(frozen a)
	[[ $owner == b ]] && loser=c || loser=b
	netd_log a | grep "two nodes claim the same addresses.* heddle node settle is run on node $owner"
	# The container that has lost its address gets another one.
	will_reach a c1 "$(container_address "$owner" c1 4)"
	container_misses "$loser" c1 "$(container_address a c1 4)"
	# netd leaves it cut off when it starts again.
	is_cut_off "$loser"
	netd_stop "$loser"
	netd_start "$loser"
	settle a b c
	is_cut_off "$loser"
	apply_fix "$loser" "address of container c1"
	will_reach "$loser" c1 "$(container_address a c1 4)"
	will_reach "$loser" c1 "$(container_address "$owner" c1 4)"

	free=10.77.0.20
	cni_ip() { heddle "$1" attach --network "blau:ip=$free" c2; }
	container_new "$owner" c2
	fails_with "heddle node settle is run on node $owner" cni_ip "$owner"
	fails_with "run heddle node settle on node $owner" heddle a node settle
	run ! finding "$loser" "another node also claims"
	apply_fix "$owner" "another node also claims this node's addresses in network blau"
	for host in a b c; do wait_for has_none_frozen "$host"; done
	cni_ip "$owner"
	will_reach "$loser" c1 "$free"
}

# at_terminal ANSWER COMMAND…: run COMMAND on a terminal, and give ANSWER at the prompt
at_terminal() {
	local answer=$1
	shift
	script --quiet --return --command "$(printf '%q ' "$@")" /dev/null <<<"$answer"
}

@test "join and doctor name the commands that give the cluster's key a second holder" {
	local sealed
	host_start a b c
	cluster_found a
	netd_start b c
	run netd_run b join "$(token_create a)" "$(host_ip a)"
	[[ $status -eq 0 && $output == *"only node a holds the cluster's key"*"heddle key seal b"*"heddle key open"* ]]
	settle a b
	run ! finding b "only this node holds"
	sealed=$(apply_fix a "only this node holds the cluster's key")
	heddle b key open "$sealed"
	wait_for notes_are a b "cluster's key"
	run ! finding a "only this node holds"
	run netd_run c join "$(token_create b)" "$(host_ip b)"
	[[ $status -eq 0 && $output != *"cluster's key"* ]]
}

@test "forget is refused while the node or its containers are seen, for minutes afterwards, or if it has the only key" {
	local forget host
	cluster_start a b c d
	heddle b network create --scope swarm --subnet 10.77.0.0/24 blau
	network_everywhere blau b c d
	for host in b c d; do overlay_attach "$host" blau c1; done
	# Those that would tell it are gone in a moment.
	for host in b c; do wait_for endpoints_are "$host" blau "c1-b b" "c1-c c" "c1-d d"; done
	knows_range_of_d() { [[ $(netd_ask c node.inspect '{"node": "d"}' | jq 'any(.owns[]; .network == "blau")') == true ]]; }
	wait_for knows_range_of_d
	fails_with "only node a holds the cluster's key" heddle c node forget --force a
	netd_stop a
	netd_kill b
	host_stop d
	wait_for nodes_are c "a dead b dead c alive d dead"
	fails_with "systemctl start heddle-netd" heddle c node forget b
	[[ $output == *"netd on node b does not answer, but its "* ]]
	# A user who states that the host was reinstalled is warned only about containers.
	netd_refused c node.forget '{"node": "b", "lost": true}' "its container c1-b at $(container_address b c1 4)"
	will_reach b c1 "$(container_address c c1 4)"
	fails_with "use --force if that host is off" heddle c node forget d

	fails_with "only node a holds the cluster's key" heddle c node forget a
	forget=(nsenter --target "${HOST_PIDS[c]}" --mount --net -- "${PLUGINS%/*}/heddle" node forget a)
	at_terminal '' "${forget[@]:0:${#forget[@]}-1}" --dry-run b | grep 'would be refused: netd on node b does not answer'
	fails_with "node a is not forgotten" at_terminal n "${forget[@]}"
	netd_start b
	wait_for nodes_are c "a dead b alive c alive d dead"
	heddle c node forget --force d &
	at_terminal y "${forget[@]}"
	wait $!
	wait_for nodes_are c "b alive c alive"
}

# vanish HOST CONTAINER: the container exits without a DEL from its engine
vanish() { on_host "$1" ip netns delete "$2"; }

vanished_are() { netd_counted "$1" heddle_netd_endpoints_vanished_total "$2"; }

@test "vanished containers do not exhaust a network, and live ones keep their addresses" {
	local n kept port taken=()
	cluster_start a b
	heddle a network create --scope swarm --subnet 10.77.0.0/28 blau
	network_everywhere blau a b
	on_host a mkdir -p /run/netns
	attach_by_name a blau lives
	attach_by_name a blau portless
	kept=$(container_address a portless 4)
	# The container is alive but its port is gone: heddle repair restores the port, even after a netd restart.
	port=$(on_host a ip -j link show type veth | jq -r '.[] | select(.ifalias // "" | contains("portless")).ifname')
	on_host a ip link delete "$port"
	netd_stop a
	netd_start a
	settle a b
	for n in {1..20}; do
		container_new a "v$n"
		adds() { heddle a attach --network blau "v$n"; }
		wait_for adds
		taken+=("$(container_address a "v$n" 4)")
		vanish a "v$n"
	done
	vanished_are a 6
	[[ " ${taken[*]} " != *" $kept "* ]]
	heddle a repair
	[[ $(container_address a portless 4) == "$kept" ]]
	will_reach a portless "$(container_address a lives 4)"
}

@test "a live container that is detached while netd is down, or just before a kill, holds no address" {
	cluster_start a
	heddle a network create --scope swarm --subnet 10.77.0.0/24 blau
	container_attach a one --network blau
	container_attach a two --network blau
	heddle a detach one
	netd_kill a
	heddle a detach two
	netd_start a
	wait_for heddle a network rm blau
}

# bats test_tags=slow
@test "the addresses of a vanished container are free after a minute" {
	cluster_start a b
	heddle a network create --scope swarm --subnet 10.77.0.0/24 blau
	network_everywhere blau a b
	overlay_attach a blau c1
	overlay_attach a blau c2
	vanish a c1
	wait_for 90 vanished_are a 1
	netd_log a | grep "container c1-a ended without being detached"
	container_reaches a c2 "$(container_address a c2 4)"
	[[ $(netd_metric a heddle_netd_endpoints) == 1 ]]
}

# cut_halves: partition a and b from c and d
cut_halves() {
	on_underlay nft -f - <<-END
		table bridge cut {
			chain between {
				type filter hook forward priority 0; policy accept;
				iifname {"a-eth0", "b-eth0"} oifname {"c-eth0", "d-eth0"} drop
				iifname {"c-eth0", "d-eth0"} oifname {"a-eth0", "b-eth0"} drop
			}
		}
	END
}

# forget_both HOST NODE NODE: each forget waits until the other node consents or is forgotten
forget_both() {
	heddle "$1" node forget --force --without-key "$2" &
	heddle "$1" node forget --force --without-key "$3"
	wait $!
}

# bats test_tags=slow
@test "two halves that forgot each other are named on both sides, and the commands join them" {
	local host
	cluster_start a b c d
	heddle a network create --scope swarm --subnet 10.77.0.0/24 blau
	network_everywhere blau a b c d
	for host in a b c d; do
		on_host "$host" mkdir -p /run/netns
		attach_by_name "$host" blau c1
	done
	cut_halves
	wait_for nodes_are a "a alive b alive c dead d dead"
	wait_for nodes_are c "a dead b dead c alive d alive"
	forget_both a c d
	forget_both c a b
	on_underlay nft delete table bridge cut
	for host in a b c d; do
		wait_for finds "$host" "the cluster has a split brain"
	done
	container_misses a c1 "$(container_address c c1 4)"

	# The one without the cluster's key yields.
	[[ $(finding a "This half stays") == "heddle token create" ]]
	for host in c d; do
		apply_fix "$host" "This half must yield"
		netd_run "$host" join "$(token_create a)" "$(host_ip a)"
		on_host "$host" ip netns delete c1
		wait_for has_conflist "$host" blau
		attach_by_name "$host" blau c1
	done
	settle a b c d
	will_reach a c1 "$(container_address c c1 4)"
	will_reach b c1 "$(container_address d c1 4)"
	for host in a b c d; do
		wait_for finds_no "$host" "split brain"
	done
}

@test "invalid and missing arguments are rejected" {
	host_start a
	fails_with "netd does not answer at /run/heddle/netd.sock: No such file or directory; start it: systemctl start heddle-netd" \
		heddle a node ls
	fails_with 'unknown command "ini": use init, join or check, or give no command to run the daemon' netd_run a ini
	fails_with 'join token: it has to begin with "heddle-join-1-": copy it again from where it was issued' \
		netd_run a join some-token 10.99.0.2
	[[ $output == *issued ]]
	cluster_found a
	wait_for phase_is_up a
	fails_with "missing argument add|use|remove" heddle a key rotate
	fails_with 'node "b": no such node: heddle node ls lists them' heddle a node inspect b
}
