#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The record of an ADD: a container keeps its network's settings whoever wrote the record, and also without one.
#
# covers: lib/cni/attach-record.* tests/stored/attached-{4,restored-1}.json

# shellcheck disable=SC2016,SC2154 # jq programs; variables of capture
load ../../lib/command
load simulated-engine

B=10.60.0.3 OUTSIDE=203.0.113.2

setup() {
	lab_setup
	heddle_setup
	netns_add a b
	outside_add
	rm -rf /run/cni/heddle.applied # of earlier tests, whose host may have had this inode number
}
teardown() { lab_teardown; }

attach() { heddle_ok attach --name "$1" --network web "$(netns_path "$1")"; }

record_of() { grep -l "\"netns\":\"$(netns_path "$1")\"" "$(records)"*; }

# edit_record CONTAINER JQ-ARGUMENT…
edit_record() {
	local record text
	record=$(record_of "$1")
	text=$(jq -c "${@:2}" "$record")
	echo "$text" >"$record"
}

isolated_web() {
	heddle_ok network create --subnet 10.60.0.0/24 -o icc=false web
	attach a
	attach b
}

restore_after_flush() {
	in_ns host nft flush ruleset
	heddle_ok repair --automatic
	cannot_reach a $B
	reaches a $OUTSIDE
}

@test "a container whose record is lost, torn or restored keeps its restrictions, and follows an update" {
	local record
	isolated_web
	record=$(record_of a)
	rm "$record"
	restore_after_flush
	truncate -s 20 "$record"
	rm /run/cni/heddle.applied/*-web
	restore_after_flush
	jq_true '.restored and (has("adminChain") | not)' <"$record"
	restore_after_flush
	heddle_ok network update -o icc=true web
	in_ns a ip neigh flush dev eth0
	reaches a $B
}

@test "such a container follows a looser file also if no earlier file is recorded as applied" {
	isolated_web
	rm -rf "$(record_of a)" /run/cni/heddle.applied
	edit_network web '.heddle.options = {} | .plugins[0].firewall |= (del(.hairpin) | .ingressPolicy = "same-bridge")'
	heddle_ok repair --automatic
	reaches a $B
}

@test "the record names the release, and a repair keeps what the stored samples say about their ADD" {
	local sample file about='{release, adminChain, relays6to4, restored}'
	isolated_web
	heddle_ok --version
	[[ $out == *"$(jq -er .release "$(record_of a)")"* ]]
	# The last release needs these keys after a downgrade.
	jq_true '.adminChain and .relays6to4 and .unmarkedPorts' <"$(record_of a)"
	for sample in 3 4 5 restored-1; do
		file=$TOP_DIR/tests/stored/attached-$sample.json
		edit_record a --slurpfile sample "$file" '$sample[0] + {container, netns, inode, cookie, hostMac, ips}'
		restore_after_flush
		[[ $(jq -c "$about" "$(record_of a)") == "$(jq -c "$about" "$file")" ]]
	done
}
