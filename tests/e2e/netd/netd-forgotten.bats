#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A host that was forgotten, or the old disk of one that has left, stays out, says so, and returns by a new join.
# The recipes for a lost and a stolen host are typed from docs/cluster.md.
#
# covers: netd/cluster/{forgotten-member,join,key-methods,key-rotation,node-forget,split-brain}.* overlay/blocks/forget-record.* docs/cluster.md

# shellcheck disable=SC2016,SC2030,SC2031 # jq programs; bats runs each test in a subshell

bats_require_minimum_version 1.5.0
load ../../lib/cluster
setup() { hosts_setup; }
teardown() { hosts_teardown; }

is_locked_out() { netd_ask "$1" status | jq_true '.cluster.locked_out' >/dev/null; }

# has_keys_of HOST OTHER: it has the same keyring, with all keys
has_keys_of() { [[ $(netd_ask "$1" status | jq .cluster.keys) == "$(netd_ask "$2" status | jq .cluster.keys)" ]]; }

# rotate BY HOST…: all steps, each of which reaches these hosts
rotate() {
	local step host
	for step in add use remove; do
		heddle "$1" key rotate "$step"
		for host in "${@:2}"; do wait_for has_keys_of "$host" "$1"; done
	done
}

# forget_while_off BY HOST
forget_while_off() {
	host_off "$2"
	wait_for sees "$1" "$2" dead
	heddle "$1" node forget --force --without-key "$2"
}

# type_recipe HEADING: type that section of docs/cluster.md on the hosts first and second, and compare the output
type_recipe() {
	sed '/^<!-- test: not typed, netd-forgotten/d' "$TOP_DIR/docs/cluster.md" >"$BATS_TEST_TMPDIR/cluster.md"
	TYPIST_PATH=${PLUGINS%/*}:$PATH /usr/bin/python3 "$TOP_DIR/tests/system/docs/typist.py" -s "$1" \
		"$BATS_TEST_TMPDIR/cluster.md" "first=${HOST_PIDS[first]}" "second=${HOST_PIDS[second]}"
}

@test "the recipe for a lost host in docs/cluster.md removes it, and passes its ranges on" {
	local range
	cluster_start first second third
	# That leaves third a range of VNIs, but no container addresses, for which forget would wait three minutes.
	heddle third network create --scope swarm old
	heddle third network rm old
	settle first second third
	range=$(heddle first node inspect third | jq -ce '[.owns[] | select(.first | type == "number")][0]')
	host_off third
	wait_for sees first third dead
	type_recipe 'A host is lost'
	[[ $(nodes first) != *third* && $(nodes second) != *third* ]]
	has_inherited() {
		heddle second node inspect first |
			jq_true --argjson r "$range" 'any(.owns[]; .space == $r.space and .first <= $r.first and .last >= $r.last)'
	}
	wait_for has_inherited
}

@test "the recipe for a stolen host in docs/cluster.md locks it out, and the other hosts go on" {
	cluster_start first second third
	heddle first network create --scope swarm web
	network_everywhere web second third
	container_attach first one --network web
	container_attach third loot --network web
	will_reach third loot "$(container_address first one 4)"
	host_off third
	type_recipe 'A host is stolen'
	has_keys_of second first
	host_on third
	wait_for is_locked_out third
	run ! has_keys_of third first
	[[ $(nodes first) != *third* && $(nodes second) != *third* ]]
	container_attach second two --network web
	will_reach second two "$(container_address first one 4)"
}

@test "a forgotten host stays out and says so, can hand over the only cluster key, and returns by a join" {
	local one
	cluster_start a b
	gateway_answers a b
	heddle a network create --scope swarm web
	heddle a network create --scope swarm spare
	network_everywhere web b
	container_attach b one --network web
	container_attach a two --network web
	one=$(container_address b one 4)
	will_reach a two "$one"
	netd_kill a
	wait_for sees b a dead
	fails_with "heddle key seal b there" heddle b node forget --force a
	heddle b node forget --force --without-key a
	netd_start a
	wait_for log_has a 'this node is locked out'
	heddle a network rm spare
	netd_kill a
	netd_start a
	container_new a three
	fails_with "this node is locked out" heddle a attach --network web three
	heddle a node ls | grep -E ' a +forgotten .* locked out'
	wait_for sees a b dead
	container_misses a two "$one"
	[[ $(heddle a why two "$one:80") == 'this node is locked out'* ]]
	nodes_are b "b alive"
	heddle b network inspect spare
	not log_has b "split brain"

	heddle b key open "$(heddle a key seal b)"
	apply_fix a 'this node is locked out'
	heddle b token create | heddle a cluster join - "$(host_ip b)"
	settle a b
	network_everywhere web a
	heddle a attach --network web three
	will_reach a three "$one"
}

# bats test_tags=slow
@test "two forgotten hosts that reach each other stay out, and so does the old disk of a host that has left" {
	local host
	cluster_start a b c d
	netd_stop d
	disk_save d "$BATS_TEST_TMPDIR/old"
	netd_start d
	settle a b c d
	heddle d cluster leave
	wait_for sees a d left
	for host in b c d; do netd_stop "$host"; done
	wait_for sees a b dead
	wait_for sees a c dead
	heddle a node forget --force b &
	heddle a node forget --force c
	wait $!
	netd_start b c
	wait_for is_locked_out b
	wait_for is_locked_out c
	disk_restore d "$BATS_TEST_TMPDIR/old"
	netd_start d
	wait_for is_locked_out d
	nodes_are a "a alive d left"
	not log_has a "split brain"
}

# bats test_tags=slow
@test "a member that has missed a rotation and a join does not lock the new host out" {
	cluster_start a b
	netd_stop b
	rotate a
	host_start c
	cluster_join c a
	wait_for sees c b dead
	netd_stop a
	netd_start b
	wait_for sees c a dead
	wait_for netd_counted b 'heddle_netd_handshakes_total{outcome="no-admitter"}' 2
	not is_locked_out c
	netd_start a
	settle a b c
}

# bats test_tags=slow
@test "a rotation locks a host out although its removal waits for a node that is off" {
	cluster_start a b c
	host_off b
	host_off c
	wait_for sees a b dead
	wait_for sees a c dead
	run heddle a node forget --force --wait 1 c
	[[ $status -eq 1 && $output == *"continues in the background"* ]]
	rotate a
	host_on c
	wait_for is_locked_out c
	run ! has_keys_of c a
	heddle c cluster leave --force
	host_on b
	wait_for has_keys_of b a
	settle a b
	heddle a token create | heddle c cluster join - "$(host_ip a)"
	settle a b c
}

# bats test_tags=slow
@test "a replacement gets the name while the forget waits for a node that is off, and the old host may return" {
	local old new
	cluster_start a b c
	heddle a network create --scope swarm web
	network_everywhere web b c
	container_attach a one --network web
	container_attach c two --network web
	settle a b c
	old=$(node_id c)
	host_off b
	host_off c
	wait_for nodes_are a "a alive b dead c dead"
	host_start new
	netd_configure new
	on_host new sed -i 's/^name = new$/name = c/' /run/netd.conf
	# Started by fails_with, netd would be killed with that subshell, perhaps before it has discarded the refused join.
	netd_start new
	fails_with "another member has this node's name" cluster_join new a
	fails_with "continues in the background" heddle a node forget --force --wait 1 c
	cluster_join new a
	new=$(node_id new)
	network_everywhere web new
	container_attach new three --network web
	will_reach new three "$(container_address a one 4)"
	nodes_are a "a alive b dead c alive c dead"
	heddle a node inspect "$old" | jq_true 'any(.owns[]; .network == "web")'

	# Its return cancels the forget.
	host_on c
	host_on b
	wait_for nodes_are b "a alive b alive c alive c alive"
	wait_for nodes_are a "a alive b alive c alive c alive"
	container_attach c four --network web
	will_reach c four "$(container_address new three 4)"
	[[ $(container_address c four 4) != "$(container_address new three 4)" ]]
	fails_with "give the full ID" heddle a node forget --force c
	forget_while_off a c
	has_only_replacement() { nodes_are "$1" "a alive b alive c alive" && heddle "$1" node inspect c | jq_true ".id == \"$new\""; }
	wait_for has_only_replacement b
	will_reach new three "$(container_address a one 4)"
}

# bats test_tags=slow
@test "in a cluster with a tunnel, a forgotten founder says that it is locked out, and is no split brain" {
	host_start a
	host_start b
	netd_run a init --tunnel
	netd_start a
	cluster_join b a
	settle a b
	forget_while_off b a
	host_on a
	wait_for is_locked_out a
	wait_for sees a b dead
	not log_has b "split brain"
}
