#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Which of Podman's own networks a container on heddle's reaches, with Podman 5 and with HEDDLE_PODMAN=6
#
# covers: host/networks/podman-isolation.*

# shellcheck disable=SC2034,SC2154 # PLACE_PIDS is an array of traffic.bash; the libraries set them

load ../../lib/cluster
load ../../lib/engine

MARKER=/etc/containers/networks/.heddle.podman-6

setup() {
	need_podman5
	hosts_setup
	host_start a
	podman5_host a
}

teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

with_podman() { on_host a env "PATH=$PODMAN5_PATH:$PATH" "CNI_PATH=$PLUGINS" "$HEDDLE" "$@"; }
note_pid() { PLACE_PIDS[$1]=$(podman5 a inspect --format '{{.State.Pid}}' "$1"); }

# container NAME NETWORK [OPTION…]
container() {
	podman5 a run --detach --name "$1" --network "$2" "${@:3}" bb >/dev/null
	note_pid "$1"
}

# server NAME NETWORK ADDRESS [OPTION…]
server() {
	container "$1" "$2" --ip "$3" "${@:4}"
	listen "$1" 80
	wait_for connects a "$3" 80
}

is_cut_off() { [[ $(connect_briefly "$1" "$2" 80) == nothing ]]; }

@test "a container's start uses the stored default, and heddle repair asks Podman" {
	((PODMAN_MAJOR == 5)) || skip "it begins after a downgrade to Podman 5"
	podman5 a network create --driver heddle -o isolate=false open
	not on_host a test -e $MARKER
	server db podman 10.88.0.9
	on_host a cp "$TOP_DIR/tests/stored/podman-6-1.txt" $MARKER
	container app open
	is_cut_off app 10.88.0.9
	with_podman repair
	wait_for connects app 10.88.0.9 80
}

# bats test_tags=slow
@test "each value of isolate reaches the same networks of Podman's as with Podman's driver" {
	local -A address=([podman]=10.88.0.9)
	local from to n=0
	server to-podman podman 10.88.0.9
	for to in unset false true strict; do
		local option=(-o "isolate=$to")
		[[ $to != unset ]] || option=()
		address[$to]=10.89.$((++n)).9
		podman5 a network create --subnet "10.89.$n.0/24" "${option[@]}" "to-$to"
		server "to-$to" "to-$to" "${address[$to]}"
	done
	for from in false true strict; do
		podman5 a network create -o "isolate=$from" "theirs-$from"
		podman5 a network create --driver heddle -o "isolate=$from" "ours-$from"
		container "theirs-$from" "theirs-$from"
		container "ours-$from" "ours-$from"
	done
	wait_for connects theirs-false "${address[false]}" 80
	for from in false true strict; do
		for to in "${!address[@]}"; do
			# With Podman 5, heddle takes strict for true.
			if [[ $PODMAN_MAJOR/$from/$to == 5/false/strict ]] || connects "theirs-$from" "${address[$to]}" 80; then
				wait_for connects "ours-$from" "${address[$to]}" 80
			else
				is_cut_off "ours-$from" "${address[$to]}" || fail "isolate=$from reaches $to"
			fi
		done
	done
}

# install_podman MAJOR: replaces the program as a package manager does
install_podman() {
	on_host a sed -i "s|$ENGINES_DIR/podman-[56]|$ENGINES_DIR/podman-$1|g" /etc/containers/containers.conf "$PODMAN5_PATH/podman"
}

need_both_podmans() {
	((PODMAN_MAJOR == 6)) || skip "it needs HEDDLE_PODMAN=6"
	[[ -e $ENGINES_DIR/podman-5/complete ]] || skip "no Podman 5: run tests/lib/bin/fetch podman-5"
}

# bats test_tags=slow
@test "the isolation follows an upgrade and a downgrade of Podman, and outlasts a flush and a broken Podman" {
	local log=$BATS_TEST_TMPDIR/watcher
	need_both_podmans
	install_podman 5
	podman5 a network create --driver heddle web
	podman5 a network create --driver heddle -o isolate=false open
	server db podman 10.88.0.9
	container web web
	container open open
	host_background a env "PATH=$PODMAN5_PATH:$PATH" "CNI_PATH=$PLUGINS" "$HEDDLE" repair --watch >"$log" 2>&1
	disown
	wait_for connects web 10.88.0.9 80
	not on_host a nft list chain inet heddle to_podman_strict

	install_podman 6
	wait_for is_cut_off web 10.88.0.9
	wait_for is_cut_off open 10.88.0.9
	on_host a nft flush ruleset
	wait_for on_host a nft list chain inet heddle to_podman_strict
	is_cut_off web 10.88.0.9
	is_cut_off open 10.88.0.9

	# As between the unpacking of Podman and that of its libraries.
	on_host a sed -i '2i test -e /run/unpacked || exit 127' "$PODMAN5_PATH/podman"
	wait_for grep -q 'cannot learn whether Podman isolates.*status 127.*heddle repair' "$log"
	install_podman 5
	is_cut_off web 10.88.0.9
	on_host a touch /run/unpacked
	wait_for connects web 10.88.0.9 80
	wait_for connects open 10.88.0.9 80
}

# bats test_tags=slow
@test "Podman 6: why names the isolation, it holds after a boot without heddle-repair, and the upgrade step reconnects a proxy" {
	local output fix
	need_both_podmans
	podman5 a network create --subnet 10.89.1.0/24 data
	podman5 a network create --driver heddle web
	server db data 10.89.1.9 -p 8000:80
	container proxy web
	podman5 a stop --time 0 --all
	on_host a nft flush ruleset
	podman5 a start proxy db
	note_pid proxy
	note_pid db
	listen db 80
	wait_for connects proxy "$(host_ip a)" 8000
	is_cut_off proxy 10.89.1.9

	output=$(with_podman why proxy 10.89.1.9:80) || :
	[[ $output == *'Podman 6 isolates its networks by default'* ]] || fail "$output"
	fix=$(grep -o 'podman network connect [a-z ]*' <<<"$output")
	[[ $fix == 'podman network connect data proxy' ]] || fail "$output"

	[[ $(podman5 a --version) == 'podman version 6.'* ]]
	[[ $(podman5 a network ls --format '{{.Name}} {{.Driver}} {{.Options}}') == *'data bridge map[]'* ]]
	podman5 a network connect data proxy
	wait_for connects proxy 10.89.1.9 80

	server cache podman 10.88.0.9
	is_cut_off proxy 10.88.0.9
	podman5 a network connect podman proxy
	wait_for connects proxy 10.88.0.9 80
}
