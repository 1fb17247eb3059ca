#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# `docker network create` returns before the driver has written the network's file, and commands wait for that.  The tests do
# the driver's steps themselves.
#
# covers: host/networks/docker-id-map.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # backquotes in a comment; bats runs each test in a subshell

load ../../lib/command

setup() {
	strace -o /dev/null true || skip "machine: strace does not work"
	lab_setup
	heddle_setup
	ID=$BATS_TEST_TMPDIR/state/docker/n1
	TRACE=$BATS_TEST_TMPDIR/trace
	TRACED=(env ASAN_OPTIONS=detect_leaks=0 strace -qq -o "$TRACE" -e 'trace=?poll,?ppoll' "${HEDDLE_CMD[@]}")
	mkdir -p "${ID%/*}"
	heddle_ok network create --subnet 10.60.0.0/24 web
}
teardown() { lab_teardown; }

has_slept() { grep -qs 'poll(NULL' "$TRACE"; }
# The placeholder expires after ten seconds, which a busy machine may need.
is_waiting() { touch -h "$ID" && has_slept; }

# during_creation ARGUMENT…: start the command while the network web lacks its file and its name, and then give it both
during_creation() {
	local pid file=$CNI_CONF_DIR/zz-heddle-web.conflist
	rm -f "$TRACE"
	mv "$file" "$BATS_TEST_TMPDIR/held"
	ln -sfn '?' "$ID"
	in_ns host "${HEDDLE_IN[@]}" "${TRACED[@]}" "$@" >"$BATS_TEST_TMPDIR/said" 2>&1 3>&- &
	pid=$!
	wait_for is_waiting
	flock --nonblock "$CNI_CONF_DIR/.heddle.lock" mv "$BATS_TEST_TMPDIR/held" "$file"
	ln -sfn web "$ID"
	status=0
	wait $pid || status=$?
	out=$(<"$BATS_TEST_TMPDIR/said")
	echo "$*: $out"
}

@test "a command waits for a network that Docker has just created, without the store's lock" {
	local command
	netns_add c1
	netns_add c2
	for command in 'network update --allow-egress none web' 'network inspect web' 'network log web' 'names web' \
		'ps --network web' "attach --name c1 --network web $(netns_path c1)" "network connect web $(netns_name c2)" \
		'lxc-config --name c3 web'; do
		# shellcheck disable=SC2086 # words
		during_creation $command
		((status == 0))
	done
	during_creation network create web
	[[ $out == *'already exists'* ]]
}

@test "rm waits too" {
	during_creation network rm web
	[[ $status == 0 && $out == web ]]
}

@test "only an unknown name waits, and only while a network is being created" {
	ln -s '?' "$ID"
	in_ns host "${HEDDLE_IN[@]}" "${TRACED[@]}" network inspect web
	not has_slept
	# As a killed driver leaves it.
	touch -h -d '1 minute ago' "$ID"
	ln -s web "${ID}2"
	fails_with 'network wbe not found' in_ns host "${HEDDLE_IN[@]}" "${TRACED[@]}" network inspect wbe
	not has_slept
}
