#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# One command is held at a system call while another one runs.  Afterwards the network is isolated as its settings say.
# The seed chooses the commands and the calls: SEEDS='7 8' runs others, and ROUNDS=100 more of them.
#
# covers: lib/firewall/elements/owned-nft-elements.c host/gc/network-remove.* host/repair/network-reconcile.* host/attachments/reconcile.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command

NEW=10.60.0.9

setup() {
	lab_setup
	heddle_setup
	netns_add old new stranger
	outside_add
	in_ns outside ip route add 10.60.0.0/24 via 203.0.113.1
	heddle_ok network create --subnet 10.61.0.0/24 other
	heddle_attach stranger other
	heddle_ok network create --subnet 10.60.0.0/24 web
	declare -gA ARGUMENTS=(
		[start]="attach --name new --network web --ip $NEW $(netns_path new)" [stop]='detach old' [repair]=repair [gc]=gc
		[update]='network update --internal web' [rm]='network rm web'
		[to-internal]='network update --internal --opt-rm allow-egress web' [repair-old]='repair old'
		[to-list]='network update --internal=false --allow-egress 203.0.113.77 web')
}
teardown() { lab_teardown; }

# begin NAME [WRAPPER…]: run that command in the background.  Its exit status appears in the file NAME.
begin() {
	local words
	read -ra words <<<"${ARGUMENTS[$1]}"
	rm -f "$BATS_TEST_TMPDIR/$1"
	background host env ASAN_OPTIONS=detect_leaks=0 "${HEDDLE_IN[@]}" sh -c '"$@" >"$0.log" 2>&1; echo $? >"$0"' \
		"$BATS_TEST_TMPDIR/$1" "${@:2}" "${HEDDLE_CMD[@]}" "${words[@]}"
}
has_ended() { [[ -s $BATS_TEST_TMPDIR/$1 ]]; }
has_succeeded() { [[ $(<"$BATS_TEST_TMPDIR/$1") == 0 ]]; }

is_held() { grep -qs 'stopped by SIGSTOP' "$BATS_TEST_TMPDIR/held"; }
is_held_or_ended() { is_held || has_ended "$1"; }
# It waits for a lock, or sleeps between two attempts.
is_blocked_or_ended() { has_ended "$1" || grep -qsE 'nanosleep|poll\(NULL|SETLKW.*\}$|flock\(.*(EAGAIN|LOCK_EX *$)' "$BATS_TEST_TMPDIR/locks"; }
resume() {
	local pid
	while read -r pid _; do kill -CONT "$pid" 2>/dev/null || :; done < <(grep 'stopped by SIGSTOP' "$BATS_TEST_TMPDIR/held")
	has_ended "$1"
}

# overlap FIRST CALL K SECOND: hold FIRST, or its plugin, after its K-th CALL until SECOND has ended or waits for a lock
overlap() {
	rm -f "$BATS_TEST_TMPDIR"/{held,locks}
	begin "$1" strace -f -q -o "$BATS_TEST_TMPDIR/held" -e trace="$2" -e inject="$2:signal=STOP:when=$3"
	wait_for is_held_or_ended "$1"
	begin "$4" strace -f -qq -o "$BATS_TEST_TMPDIR/locks" -e trace=fcntl,flock,clock_nanosleep,poll
	wait_for is_blocked_or_ended "$4"
	wait_for resume "$1"
	wait_for has_ended "$4"
}

echoes() { in_ns new nstat -asz IcmpInEchos | awk '/IcmpInEchos/ { print $2 }'; }

assert_isolated() {
	local before from
	reaches host $NEW
	before=$(echoes)
	for from in stranger outside; do in_ns $from ping -n -c1 -W0.05 $NEW >/dev/null || :; done
	[[ $(echoes) == "$before" ]] || fail "$1: a stranger reaches the container"
}

# netlink_requests NAME: its netlink requests, and those of its plugin, as strace prints them
netlink_requests() {
	begin "$1" strace -f -qq -o "$BATS_TEST_TMPDIR/calls" -e trace=sendto
	wait_for has_ended "$1"
	has_succeeded "$1"
	cat "$BATS_TEST_TMPDIR/calls"
}

@test "the last stop between a start's lookup and its transaction leaves the network isolated" {
	local k
	heddle_attach old web
	# Only an address's first holder is not announced, which takes other requests.
	heddle_attach new web --ip $NEW
	heddle_ok detach new
	k=$(netlink_requests start | awk '/sendto/ { n[$1]++ } /NFT_MSG_NEWSETELEM/ && !k { k = n[$1] - 1 } END { print k }')
	heddle_ok detach new
	overlap start sendto "$k" stop
	has_succeeded start
	has_succeeded stop
	[[ $(grep -A20 'stopped by SIGSTOP' "$BATS_TEST_TMPDIR/held" | grep -m1 sendto) == *NFT_MSG_NEWSETELEM* ]] ||
		fail "not held before its transaction: $(grep -B2 -A3 'stopped by' "$BATS_TEST_TMPDIR/held" | cut -c1-200)"
	assert_isolated "after request $k"
}

@test "a start that changes no isolation flushes nothing" {
	heddle_ok network update -o fastpath=true web
	heddle_attach old web
	netlink_requests start >"$BATS_TEST_TMPDIR/start.calls"
	grep -q NFT_MSG_NEWSETELEM "$BATS_TEST_TMPDIR/start.calls"
	not grep -E 'NFT_MSG_DEL(SETELEM|FLOWTABLE)' "$BATS_TEST_TMPDIR/start.calls"
}

run_now() { begin "$@" && wait_for has_ended "$1" && has_succeeded "$1"; }

@test "of two updates at once, one to --internal and one to a list, neither removes what the other has applied" {
	local k calls
	heddle_attach old web
	reaches old 203.0.113.2
	run_now to-list
	run_now to-internal strace -o "$BATS_TEST_TMPDIR/calls" -e trace=fcntl
	calls=$(grep '^fcntl' "$BATS_TEST_TMPDIR/calls" | grep -n F_OFD_SETLK | cut -d : -f 1 | head -n 4)
	[[ -n $calls ]]
	for k in $calls; do
		run_now to-list
		rm -f "$BATS_TEST_TMPDIR"/{held,locks}
		# It is held before one of its first locks, which it then tries again.
		begin to-internal strace -q -f -b execve -o "$BATS_TEST_TMPDIR/held" -e trace=fcntl -e inject="fcntl:error=EAGAIN:signal=STOP:when=$k"
		wait_for is_held
		begin to-list strace -qq -o "$BATS_TEST_TMPDIR/locks" -e trace=fcntl,flock,clock_nanosleep,poll
		wait_for is_blocked_or_ended to-list
		wait_for resume to-internal
		wait_for has_ended to-list
		cannot_reach old 203.0.113.2 || fail "the network is open after call $k"
	done
}

@test "an update says when it leaves a list: beside a start, or for a container that heddle cannot repair" {
	has_list() { [[ $(in_ns host nft list ruleset) == *203.0.113.77* ]]; }
	heddle_attach old web
	run_now to-list
	rm "$CACHE_DIR"/results/web-*
	heddle_ok network update --opt-rm allow-egress web
	[[ $out == *'keeps its allow-list'* ]] || fail "it should say so"
	has_list
	container_exit old
	ARGUMENTS[start]="attach --name new --network other $(netns_path new)"
	begin start strace -f -q -o "$BATS_TEST_TMPDIR/held" -e trace=sendto -e inject=sendto:signal=STOP:when=8
	wait_for is_held
	run_heddle network update --opt-rm allow-egress web
	[[ $status -eq 1 && $errout == *'repeat the update'* ]] || fail "it should fail"
	wait_for resume start
	heddle_ok network update --opt-rm allow-egress web
	not has_list
}

@test "an update changes no bridge while a repair with the former config runs" {
	heddle_attach new web
	heddle_attach old web
	run_now to-internal
	begin repair-old strace -q -f -b execve -o "$BATS_TEST_TMPDIR/held" -e trace=wait4 -e inject=wait4:signal=STOP:when=1
	wait_for is_held
	begin to-list strace -qq -o "$BATS_TEST_TMPDIR/locks" -e trace=fcntl,flock,clock_nanosleep,poll
	wait_for is_blocked_or_ended to-list
	[[ $(in_ns host nft list ruleset) != *203.0.113.77* ]]
	wait_for resume repair-old
	wait_for has_ended to-list
	[[ $(in_ns host nft list ruleset) == *203.0.113.77* ]]
}

@test "a start and the removal of its network never both succeed" {
	local pair
	# Each has read the networks, and has changed nothing yet.
	for pair in 'rm unlinkat 1 start' 'rm sendto 3 start' 'start sendto 1 rm' 'start fcntl 1 rm'; do
		# shellcheck disable=SC2086 # four words
		overlap $pair
		if has_succeeded start; then
			not has_succeeded rm
			heddle_ok detach new
		else
			has_succeeded rm
			heddle_ok network create --subnet 10.60.0.0/24 web
		fi
	done
}

# judge FIRST SECOND WHERE: what must hold after an overlap; then the network is empty again
judge() {
	local name
	for name in "$1" "$2"; do
		[[ $name == rm || " $1 $2 " == *' rm '* ]] || has_succeeded "$name" || fail "$3: $(<"$BATS_TEST_TMPDIR/$name.log")"
	done
	if link_exists new eth0; then
		heddle_ok network inspect web
		assert_isolated "$3"
		if [[ " $1 $2 " == *' update '* ]]; then
			in_ns new ip route replace default via 10.60.0.1
			cannot_reach new 203.0.113.2 || fail "$3: the internal container gets out"
		else
			reaches new 203.0.113.2 || fail "$3: the container is offline"
		fi
		heddle_ok detach new
	fi
	run_heddle detach old
	run_heddle network rm web
	heddle_ok network create --subnet 10.60.0.0/24 web
}

@test "overlapping starts, stops, repairs, gc, updates and removals" {
	local seed round pair others=(stop stop stop repair gc update rm) k
	for seed in ${SEEDS:-1}; do
		RANDOM=$seed
		for ((round = 0; round < ${ROUNDS:-14}; round++)); do
			# One side is a start or a stop.
			pair=(start "${others[round % ${#others[@]}]}")
			[[ ${pair[1]} == stop ]] || ((RANDOM % 3)) || pair[0]=stop
			[[ ${pair[*]} == 'start rm' ]] || heddle_attach old web
			[[ ${pair[0]} == start || ${pair[1]} == rm ]] || heddle_attach new web --ip $NEW
			((RANDOM % 2)) || pair=("${pair[1]}" "${pair[0]}")
			k=$((1 + RANDOM % 32))
			overlap "${pair[0]}" sendto $k "${pair[1]}"
			judge "${pair[@]}" "seed $seed, round $round: ${pair[0]} held at request $k during ${pair[1]}"
		done
	done
}
