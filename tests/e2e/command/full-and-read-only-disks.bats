#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Removal, repair, gc and doctor on a host whose /run, /var/lib or config directory is full or read-only, and waiting for locks.
#
# covers: lib/names/zone-file-edit.c lib/base/lock-wait.* host/base/{disk-lock,lock-holder}.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell; capture sets out
load ../../lib/cluster

CONF_DIR=/etc/cni/net.d
RESULTS_LOCK=/var/lib/cni/results/.heddle.lock

setup() {
	hosts_setup
	host_start a
	heddle a network create --subnet 10.50.0.0/24 web
}
teardown() { hosts_teardown; }

# fill DIRECTORY: take all free blocks of that tmpfs
fill() {
	on_host a sh -ec '[ -e "$1/filler" ] || mount -o "remount,size=$(($(df -k --output=used "$1" | tail -n1) + 64))k" "$1"
		dd if=/dev/zero of="$1/filler" bs=4k count=10000 oflag=append conv=notrunc 2>/dev/null || :' sh "$1"
}
fill_inodes() { on_host a sh -ec 'mount -o "remount,nr_inodes=$(df --output=iused "$1" | tail -n1 | tr -d " ")" "$1"' sh "$1"; }
make_room() { on_host a mount -o remount,size=64m,nr_inodes=10k "$1"; }
# mount_as ro|rw DIRECTORY
mount_as() { wait_for 10 on_host a mount -o "remount,bind,$1" "$2"; }

answers() { on_host a "$PY_DIR/dns.py" ask /run/netns/ <<<"$1 $2 A: $3"; }
has_link() { in_container a "$1" ip link show eth0 >/dev/null 2>&1; }
has_lease() { on_host a test -e "/var/lib/cni/networks/web/$1"; }
has_port() { [[ $(on_host a nft list map inet heddle port4 2>/dev/null) == *"$1"* ]]; }
has_bridge() { [[ $(on_host a ip -brief address show type bridge) == *" $1/"* ]]; }
zone_file() { on_host a sh -c 'echo /run/heddle/names/*/web'; }
# pad_zone BYTES: append newlines, which are what removed lines leave, until the file has that size
pad_zone() { on_host a sh -c 'yes "" | head -c $(($2 - $(stat -c %s "$1"))) >>"$1"' sh "$(zone_file)" "$1"; }
# drop_add_records: or DEL would free a block and an inode by removing its own
drop_add_records() { on_host a find /run/cni/heddle.attached -type f -delete; }
# storage_finding: sets $out to doctor's only finding about storage
storage_finding() {
	capture heddle a doctor --json
	assert_json 'map(select(.check == "storage")) | length == 1'
	out=$(jq -r '.[] | select(.check == "storage") | "\(.severity): \(.finding)"' <<<"$out")
}

# ---- /run -------------------------------------------------------------------

@test "DEL needs no space in /run, and the old name does not return with the container" {
	local size page
	page=$(getconf PAGESIZE)
	container_attach a client --network web
	container_new a old
	# At the end of a block the tombstone does not fit, and a larger file is also due for compaction.
	for size in "$page" $((3 * page)); do
		heddle a attach --network name=web,alias=former --ip 10.50.0.9 -p 8080:80 old
		answers client former 'NOERROR 10.50.0.9'
		pad_zone "$size"
		drop_add_records
		fill /run
		heddle a detach old
		on_host a test -k "$(zone_file)"
		not has_link old
		not has_port 8080
		not has_lease 10.50.0.9
		not on_host a grep -q former "$(zone_file)"

		# The server ignores an entry without its link.  Bring that back while the name cannot be written.
		fill /run
		heddle a attach --network web --ip 10.50.0.10 old
		not answers client former 'NOERROR 10.50.0.9'
		answers client client 'NOERROR 10.50.0.2'
		make_room /run
		heddle a repair
		answers client old 'NOERROR 10.50.0.10'
		on_host a test ! -k "$(zone_file)"
		heddle a detach old
		on_host a rm /run/filler
	done
}

@test "DEL needs no inode in /run" {
	container_attach a client --network web
	container_attach a old --network web --ip 10.50.0.9 -p 8080:80
	pad_zone 12288
	drop_add_records
	fill_inodes /run
	not on_host a touch /run/one-more
	heddle a detach old
	not has_lease 10.50.0.9
	not on_host a grep -q 10.50.0.9 "$(zone_file)"
	heddle a detach client
}

@test "a DEL that cannot remove the name removes the rest, and keeps the address and the result for the next DEL or gc" {
	local dir name
	container_attach a client --network web
	container_attach a one --network web --ip 10.50.0.8 -p 8081:80
	container_attach a two --network web --ip 10.50.0.9 -p 8082:80
	dir=$(dirname "$(zone_file)")
	on_host a mount --bind -o ro "$dir" "$dir"
	for name in one two; do
		fails_with "write $dir/web: Read-only" heddle a detach $name
		not has_link $name
	done
	not has_port 808
	has_lease 10.50.0.8
	has_lease 10.50.0.9
	on_host a umount "$dir"

	heddle a detach one
	# An hour later, no repair attaches the other container again.
	on_host a unshare --time --monotonic 3600 --boottime 3600 "$HEDDLE" --cni-plugin-path "$PLUGINS" repair
	not has_link two
	apply_fix a 'failed halfway'
	not has_lease 10.50.0.8
	not has_lease 10.50.0.9
	not on_host a grep -q '10.50.0.[89]' "$(zone_file)"
	[[ $(heddle a ps --format '{{.Name}}') == client ]]
}

@test "a failed DEL on a cluster network keeps the address in netd" {
	local dir
	cluster_found a
	heddle a network create -d overlay --subnet 10.60.0.0/24 ov
	container_attach a one --network ov --ip 10.60.0.9
	container_new a two
	dir=$(on_host a sh -c 'echo /run/heddle/names/*')
	fails_with "write $dir/ov: Read-only" on_host a unshare --mount sh -ec 'mount --bind -o ro "$0" "$0"; exec "$@"' "$dir" \
		"$HEDDLE" --cni-plugin-path "$PLUGINS" detach one
	not has_link one
	fails_with 10.60.0.9 heddle a attach --network ov --ip 10.60.0.9 two
	heddle a detach one
	heddle a attach --network ov --ip 10.60.0.9 two
}

@test "doctor names a full /run and blames no upgrade, repair restores ports, and DNS comes with the space" {
	container_new a one
	heddle a network create --subnet 10.51.0.0/24 other
	container_attach a first --network other
	fill /run
	heddle a attach --network web -p 8080:80 one
	storage_finding
	[[ $out == "error: nothing can be written to /run/cni: No space left on device"* ]]
	on_host a nft flush ruleset
	fails_with 'No space left' heddle a repair
	has_port 8080

	make_room /run
	heddle a repair
	answers one one 'NOERROR 10.50.0.2'
	not doctor_matches a 'nothing can be written'
}

# ---- read-only disks --------------------------------------------------------

# The kernel deletes the interfaces of a namespace some time after the namespace.
is_garbage() { [[ $(heddle a gc --dry-run) == *"would remove lease $1 "* ]]; }

@test "with /var/lib read-only, the watcher, repair, update, detach and gc change the kernel's state" {
	container_attach a one --network web -p 8081:80
	container_attach a two --network web --ip 10.50.0.9 -p 8082:80
	container_attach a three --network web --ip 10.50.0.3 -p 8083:80
	container_attach a uncached --network web
	on_host a sh -c 'rm /var/lib/cni/results/web-*uncached*; touch -d "1 hour ago" /var/lib/cni/networks/web/10.*'
	mount_as ro /var/lib
	on_host a nft flush ruleset
	fails_with 'uncached-eth0: Read-only file system' heddle a repair
	has_port 8081
	heddle a network update -o mtu=1400 web
	[[ $(in_container a one ip link show eth0) == *'mtu 1400'* ]]

	fails_with 'Read-only file system' heddle a detach two
	not has_link two
	not has_port 8082
	has_lease 10.50.0.9
	on_host a ip netns delete three
	wait_for is_garbage 10.50.0.3
	fails_with 'Read-only file system' heddle a gc
	not has_port 8083

	# An hour later, no repair attaches the container again.
	fails_with 'heddle gc finishes it' on_host a unshare --time --monotonic 3600 --boottime 3600 \
		"$HEDDLE" --cni-plugin-path "$PLUGINS" repair two
	not has_link two
	repair_watch a
	on_host a nft flush ruleset
	wait_for 10 has_port 8081

	mount_as rw /var/lib
	heddle a detach two
	not has_lease 10.50.0.9
}

@test "repair and gc work with a read-only config directory, with or without lock files, and rm changes nothing" {
	local bridge
	bridge=$(on_host a jq -r '.plugins[0].bridge' "$(conflist_path web)")
	for _ in with without; do
		container_attach a one --network web --ip 10.50.0.9
		on_host a ip netns delete one
		wait_for is_garbage 10.50.0.9
		mount_as ro /etc/cni
		heddle a gc
		not has_lease 10.50.0.9
		on_host a ip link delete "$bridge"
		heddle a repair
		fails_with 'Read-only file system' heddle a network rm web
		has_bridge 10.50.0.1
		mount_as rw /etc/cni
		on_host a rm -f $CONF_DIR/.heddle.lock
	done
	on_host a rm -r /var/lib/cni
	mount_as ro /etc/cni
	mount_as ro /var/lib
	on_host a ip link add hb-0123456789ab type bridge
	[[ $(heddle a gc) == 'removed bridge hb-0123456789ab' ]]
}

@test "doctor notes a config directory that is full or read-only, and a read-only /run" {
	fill /etc/cni
	storage_finding
	[[ $out == "note: nothing can be written to $CONF_DIR: No space left on device"* ]]
	make_room /etc/cni
	mount_as ro /etc/cni
	storage_finding
	[[ $out == "note: nothing can be written to $CONF_DIR: Read-only file system"* ]]
	heddle a doctor
	mount_as rw /etc/cni
	mount_as ro /run
	storage_finding
	[[ $out == "note: nothing can be written to /run/cni: Read-only file system"* ]]
}

@test "gc keeps the bridge of a network whose file cannot be read" {
	on_host a truncate -s 10 "$(conflist_path web)"
	heddle a gc
	has_bridge 10.50.0.1
	on_host a rm "$(conflist_path web)"
	heddle a gc
	not has_bridge 10.50.0.1
}

# ---- locks ------------------------------------------------------------------

is_stopped() { grep -qs 'stopped by SIGSTOP' "$BATS_TEST_TMPDIR/held"; }

# hold COMMAND…: run heddle, and stop it when it first starts a plugin or syncs a file, which is under its lock.  Sets $HOLDER.
hold() {
	rm -f "$BATS_TEST_TMPDIR/held"
	daemon_start a holder env ASAN_OPTIONS=detect_leaks=0 "${HOLD_IN[@]}" strace -qq -o "$BATS_TEST_TMPDIR/held" \
		-e trace=pipe2,fsync -e inject=pipe2,fsync:signal=STOP:when=1 "$HEDDLE" --cni-plugin-path "$PLUGINS" "$@"
	wait_for 10 is_stopped
	HOLDER=$(pgrep -P "${DAEMON_PIDS[a/holder]}")
}

# assert_waits LOCK COMMAND…: the command names $HOLDER once, and succeeds when that has ended
assert_waits() {
	local log=$BATS_TEST_TMPDIR/waiter-a.log
	rm -f "$log"
	daemon_start a waiter "$HEDDLE" --cni-plugin-path "$PLUGINS" "${@:2}"
	wait_for 10 grep -qs 'waiting for a lock' "$log"
	kill -CONT "$HOLDER"
	wait "${DAEMON_PIDS[a/holder]}"
	wait "${DAEMON_PIDS[a/waiter]}"
	[[ $(grep 'waiting for' "$log") == "heddle: waiting for a lock on $1: process $HOLDER (heddle) holds it"* ]] || fail "$(<"$log")"
}

@test "a command that waits for a lock says who holds it" {
	container_attach a one --network web
	hold check one
	assert_waits $RESULTS_LOCK repair
	hold network create other
	assert_waits $CONF_DIR/.heddle.lock gc
}

@test "on a read-only disk, commands exclude each other, and those that can write to it" {
	local writable=(unshare --mount sh -ec 'mount -o remount,bind,rw /var/lib; exec "$@"' sh)
	container_attach a one --network web
	container_attach a two --network web
	mount_as ro /var/lib
	hold check one
	heddle a check two
	# As a process that has opened the file before the remount.
	on_host a "${writable[@]}" python3 -c '
import fcntl, sys
try: fcntl.lockf(open(sys.argv[1], "r+"), fcntl.LOCK_EX | fcntl.LOCK_NB)
except BlockingIOError: sys.exit(0)
sys.exit("a writer has got the lock")' $RESULTS_LOCK
	assert_waits $RESULTS_LOCK check one
	HOLD_IN=("${writable[@]}")
	hold check one
	assert_waits $RESULTS_LOCK check one
}
