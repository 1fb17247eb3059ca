#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2030,SC2031 # shells of hosts; each test has its own variables
#
# Cluster faults: no avoidable packet loss, no duplicate address, no lost network, and automatic recovery.
#
# covers: overlay/{blocks,rows}/* netd/cluster/{boot-ready,clock-jump-detect,gossip-lifecycle,start-mode}.c
# covers: netd/networks/{endpoint-methods,endpoint-restore,endpoints,ipam,vip}.c netd/node/{link-liveness,lmdb-store}.*

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# ---- uninterrupted traffic -----------------------------------------------------------

# flood_start HOST CONTAINER ADDRESS: until flood_lost_nothing
flood_start() {
	FLOOD=$BATS_TEST_TMPDIR/flood-$1-$2
	host_background "$1" \
		nsenter --net="/run/netns/$2" ping -n -i 0.005 "$3" >"$FLOOD" 2>&1
	FLOOD_PID=$!
	wait_for flood_reached 20
}

flood_at() { sed -n 's/.*icmp_seq=\([0-9]*\).*/\1/p' "$FLOOD" | tail -n 1; }
flood_reached() { (($(flood_at) >= $1)); }

# flood_lost_nothing: every request up to the last answered one got a reply, and the fault is over
flood_lost_nothing() {
	wait_for flood_reached $(($(flood_at) + 100))
	kill "$FLOOD_PID"
	wait "$FLOOD_PID" || :
	sed -n 's/.*icmp_seq=\([0-9]*\) .*/\1/p' "$FLOOD" | awk '
		!seen[$1]++ { n++ }
		$1 > last { last = $1 }
		END { if (n != last) { print last - n " of " last " were lost"; exit 1 } }' >&2
}

@test "a flood ping across hosts loses nothing when netd is stopped, killed and restarted" {
	cluster_start a b c
	network_create a warp
	network_everywhere warp a b c
	overlay_attach a warp c1
	overlay_attach b warp c1
	flood_start a c1 "$(container_address b c1 4)"

	netd_stop a
	netd_start a
	netd_kill b
	netd_start b
	settle a b c
	netd_kill a
	netd_stop b
	netd_start a b
	settle a b c
	netd_signal a HUP
	netd_stop c
	flood_lost_nothing
}

# bats test_tags=slow
@test "a flood ping loses nothing while both ends consider each other dead" {
	cluster_start a b c
	network_create a warp
	network_everywhere warp a b c
	overlay_attach a warp c1
	overlay_attach b warp c1
	flood_start a c1 "$(container_address b c1 4)"

	netd_kill b
	wait_for sees a b dead
	wait_for sees c b dead
	netd_kill a
	wait_for sees c a dead
	netd_start a b
	settle a b c
	for host in a b c; do
		wait_for endpoints_are "$host" warp "c1-a a" "c1-b b"
	done
	flood_lost_nothing
}

# ---- external changes to kernel state ---------------------------------------------------

repaired() { netd_metric "$1" "heddle_netd_plane_repaired_total{what=\"$2\"}"; }
repaired_more() { (($(repaired "$1" "$2") > $3)); }

# breaks HOST WHAT COMMAND…: the damage is repaired and counted as WHAT, and containers reach each other
breaks() {
	local host=$1 what=$2 before
	shift 2
	before=$(repaired "$host" "$what")
	on_host "$host" "$@"
	wait_for repaired_more "$host" "$what" "$before"
	will_reach a c1 "$(container_address b c1 4)"
	will_reach b c1 "$(container_address a c1 4)"
}

device() { on_host "$1" ip -j link show type "$2" | jq -r '.[0].ifname'; }

@test "deleted devices and flushed rules are restored and counted" {
	cluster_start a b
	network_create a warp
	network_everywhere warp a b
	overlay_attach a warp c1
	overlay_attach b warp c1
	local bridge tunnel mac
	bridge=$(device a bridge) tunnel=$(device a vxlan)
	mac=$(in_container b c1 cat /sys/class/net/eth0/address)
	will_reach a c1 "$(container_address b c1 4)"

	breaks a filter nft flush ruleset
	breaks a fdb bridge fdb del "$mac" dev "$tunnel" self
	breaks a neighbours ip neighbour flush dev "$bridge" nud permanent
	breaks a links ip link set "$bridge" down
	breaks a links ip link delete "$tunnel"
	breaks a links ip link delete "$bridge"
}

# ---- address uniqueness under faults ------------------------------------------------------

# addresses HOST…: print the addresses of all their containers, one per line
addresses() {
	local host
	for host; do
		on_host "$host" sh -c 'for c in $(ls /run/netns 2>/dev/null); do
			ip -n "$c" -j -4 address show dev eth0 2>/dev/null; done' |
			jq -r '.[].addr_info[] | select(.scope == "global").local'
	done
}

# none_twice HOST…: no address is duplicated, and there is at least one
none_twice() {
	local all
	all=$(addresses "$@")
	[[ -n $all && -z $(sort <<<"$all" | uniq -d) ]] || { sort <<<"$all" | uniq -c >&2; return 1; }
}

# all_listed NETWORK HOST…: each node lists every container, and no other
all_listed() {
	local network=$1 host
	shift
	for host; do
		[[ $(endpoints "$host" "$network") == "$(attached "$@")" ]] || return 1
	done
}

# attached HOST…: print one "container node" per line, like endpoints
attached() {
	local host
	for host; do
		on_host "$host" sh -c "for c in \$(ls /run/netns 2>/dev/null); do
			ip -n \$c link show dev eth0 >/dev/null 2>&1 && echo \$c-$host $host; done; :"
	done | sort
}

# show_unlisted NETWORK HOST…: print the differences when all_listed times out
show_unlisted() {
	local network=$1 host
	shift
	for host; do
		diff <(attached "$@") <(endpoints "$host" "$network") | sed "s/^/$host: /" >&2
	done
	return 1
}

# all_is_well NETWORK HOST…: check members, listings, addresses and connectivity between the first containers
all_is_well() {
	local network=$1 from to
	shift
	wait_for 90 is_settled "$@"
	wait_for 60 all_listed "$network" "$@" || show_unlisted "$network" "$@"
	none_twice "$@"
	for from; do
		for to; do
			will_reach "$from" c1 "$(container_address "$to" c1 4)"
		done
	done
}

# try_attach HOST NETWORK CONTAINER: attach, or get a try-again error
try_attach() {
	container_new "$1" "$3"
	run_overlay ADD "$@"
	[[ $status -eq 0 || $(jq .code <<<"$output") == 11 ]] || { echo "$output" >&2; return 1; }
}

# warp_with_one_each HOST…: a cluster, a network, a container on every host
warp_with_one_each() {
	local host
	cluster_start "$@"
	network_create "$1" warp '{"subnets": [{"subnet": "10.77.0.0/24"}]}'
	network_everywhere warp "$@"
	for host; do
		overlay_attach "$host" warp c1
	done
	wait_for all_listed warp "$@"
}

# wire_bad RULES, wire_good: set or clear drop rules on the underlay's bridge
wire_bad() {
	on_underlay nft -f - <<-END
		table bridge wire {
			chain between {
				type filter hook forward priority 0;
				$1
			}
		}
	END
}
wire_good() { on_underlay nft delete table bridge wire; }

# try_on_all: on every host, attach another container and detach some
try_on_all() {
	local name=$1 host
	shift
	for host; do
		try_attach "$host" warp "$name-1"
		try_attach "$host" warp "$name-2"
		overlay_detach "$host" warp "$name-1"
	done
}

@test "both sides of a partition keep working, and no address is assigned twice" {
	warp_with_one_each a b c
	# From here on, c owns VNIs.
	network_create c wool
	wire_bad 'iifname "c-eth0" drop; oifname "c-eth0" drop'
	wait_for sees a c dead
	wait_for sees c a dead
	wait_for sees c b dead
	try_on_all cut a b c
	network_create a weft
	network_create c woof
	wire_good
	all_is_well warp a b c
	network_everywhere weft a b c
	network_everywhere woof a b c
	try_on_all healed a b c
	all_is_well warp a b c
}

# bats test_tags=slow
@test "the cluster recovers from a one-way partition" {
	warp_with_one_each a b c
	wire_bad 'iifname "c-eth0" drop'
	wait_for sees a c dead
	try_on_all cut a b c
	# It cannot rule out that it is a snapshot that the others ignore.
	reports_one_way_loss() { netd_log c | grep -q 'they do not receive its own'; }
	wait_for 120 reports_one_way_loss
	wire_good
	all_is_well warp a b c
	# Only between two nodes: the third one relays.
	wire_bad 'iifname "a-eth0" oifname "b-eth0" drop'
	try_on_all helped a b c
	wire_good
	all_is_well warp a b c
}

@test "the cluster works while every third packet is lost" {
	warp_with_one_each a b c
	wire_bad 'numgen random mod 100 < 30 drop'
	try_on_all lossy a b c
	network_create b weft
	network_everywhere weft a b c
	wire_good
	all_is_well warp a b c
}

# bats test_tags=slow
@test "a host's address changes while its containers are running" {
	warp_with_one_each a b c
	on_host b ip address delete "$(host_ip b)/24" dev eth0
	on_host b ip address add 10.99.0.77/24 dev eth0
	at_new_address() {
		netd_ask "$1" node.list |
			jq_true '.nodes[] | select(.name == "b") | .ip == "10.99.0.77" and .state == "alive"' >/dev/null
	}
	wait_for 120 at_new_address a
	wait_for 120 at_new_address c
	all_is_well warp a b c
	try_on_all moved a b c
	all_is_well warp a b c
}

# clock_set HOST OFFSET: offset the wall clock of its netd
clock_set() { echo "$2" | on_host "$1" tee /run/clock >/dev/null; }

# netd_start_clocked HOST…: start netd with a clock that clock_set controls; with REAL_TIMERS=0, its timers follow that clock too
netd_start_clocked() {
	local -x LD_PRELOAD FAKETIME_TIMESTAMP_FILE=/run/clock FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=${REAL_TIMERS:-1}
	LD_PRELOAD=$(ls /usr/lib/*/faketime/libfaketime.so.1)
	netd_start "$@"
}

# start_without_address HOST [LINE…]: start netd with these settings, skip its wait of 70 s, and attach c1
start_without_address() {
	on_host "$1" ip address flush dev eth0
	netd_configure "$@"
	clock_set "$1" +0
	REAL_TIMERS=0 netd_start_clocked "$1"
	clock_set "$1" +71
	container_new "$1" c1
	network_everywhere warp "$1"
	wait_for cni_adds "$1" warp c1
}

# bats test_tags=slow
@test "a host starts containers before its address comes, and a late clone displaces nobody" {
	local was
	ls /usr/lib/*/faketime/libfaketime.so.1 || skip "no libfaketime"
	warp_with_one_each a b
	# comes_late ADDRESS [SETTING]
	comes_late() {
		host_off b
		host_boot b
		start_without_address b "${@:2}"
		on_host b ip address add "$1/24" dev eth0
		all_is_well warp a b
	}
	comes_late "$(host_ip b)"
	comes_late "$(host_ip b)" "advertise = $(host_ip b)"
	comes_late 10.99.0.77

	# A clone runs containers too, and is detected before it gossips.
	was=$(generation a b)
	host_start c
	disk_restore c "$BATS_TEST_TMPDIR/b.disk"
	start_without_address c
	on_host c ip address add "$(host_ip c)/24" dev eth0
	wait_for log_has c "another host runs with this node's key: the one at"
	container_misses c c1 "$(container_address a c1 4)"
	[[ $(generation a b) == "$was" ]]
	all_is_well warp a b
}

# bats test_tags=slow
@test "the cluster tolerates clock jumps of years in both directions" {
	ls /usr/lib/*/faketime/libfaketime.so.1 || skip "no libfaketime"
	warp_with_one_each a b c
	for host in b c; do
		netd_stop "$host"
		clock_set "$host" +0
		netd_start_clocked "$host"
	done
	all_is_well warp a b c
	clock_set b +1000d
	clock_set c -1000d
	try_on_all stepped a b c
	network_create b weft
	network_everywhere weft a b c
	clock_set b -2000d
	try_on_all again a b c
	all_is_well warp a b c
	netd_kill c
	netd_start_clocked c
	all_is_well warp a b c
}

# bats test_tags=slow
@test "a full disk fails ADD, running containers keep working, and freeing space is enough to recover" {
	warp_with_one_each a b
	on_host b mount -o remount,size=8m /var/lib
	on_host b sh -c 'dd if=/dev/zero of=/var/lib/full bs=4k 2>/dev/null || :'
	container_new b late
	# Free pages in the file may be enough for a hundred of them.
	disk_refuses() {
		container_new b "late-$((++LATE))"
		run_overlay ADD b warp "late-$LATE"
		[[ $status -ne 0 ]]
	}
	LATE=0
	until disk_refuses; do ((LATE < 500)); done
	echo "$output"
	[[ $output == *"No space left"* ]]
	not in_container b "late-$LATE" ip link show dev eth0
	has_no_endpoint b "late-$LATE"
	will_reach a c1 "$(container_address b c1 4)"
	overlay_attach a warp c2
	will_reach b c1 "$(container_address a c2 4)"

	on_host b rm /var/lib/full
	wait_for cni_adds b warp late
	netd_kill b
	netd_start b
	all_is_well warp a b
}

has_no_endpoint() {
	netd_refused "$1" endpoint.check "{\"owner\": \"warp\", \"container\": \"$2-$1\", \"ifname\": \"eth0\"}" "no such endpoint"
}

cni_adds() {
	run_overlay ADD "$@"
	[[ $status -eq 0 ]]
}

# ---- killed at any point --------------------------------------------------------------------

# with_fault HOST CALL FAULT COMMAND…: while COMMAND runs, strace injects FAULT into netd's system call CALL
with_fault() {
	local host=$1 call=$2 fault=$3 tracer
	shift 3
	strace -qq -f -p "${NETD_PIDS[$host]}" -o /dev/null -e trace="$call" -e inject="$call:$fault" 3>&- &
	tracer=$!
	wait_for is_traced_or_gone "$host"
	"$@"
	kill "$tracer" 2>/dev/null || :
	wait "$tracer" || :
}

# killed_at HOST CALL N COMMAND…: kill netd in its Nth system call CALL on its data, if it makes that many
killed_at() {
	local host=$1
	with_fault "$host" "$2" "signal=SIGKILL:when=$3" "${@:4}"
	netd_answers "$host" && return
	netd_reap "$host" || :
	netd_start "$host"
}

is_traced_or_gone() {
	! netd_is_running "$1" || grep -qs '^TracerPid:[[:space:]]*[1-9]' "/proc/${NETD_PIDS[$1]}/status"
}

# add_or_not, del_or_not HOST CONTAINER: ignore the result
add_or_not() { run_overlay ADD "$1" warp "$2"; }
del_or_not() { run_overlay DEL "$1" warp "$2"; }

# kill_points COUNT: ADD and DEL on b, killing netd in each of COUNT writes
kill_points() {
	local n call name
	for ((n = 1; n <= $1; n++)); do
		for call in pwrite64,pwritev fdatasync,fsync sendto,sendmsg,write; do
			name=k$n-${call%%,*}
			container_new b "$name"
			killed_at b "$call" "$n" add_or_not b "$name"
			none_twice a b
			killed_at b "$call" "$n" del_or_not b "$name"
			# Retry until it succeeds, as an engine does.
			run_overlay DEL b warp "$name"
			[[ $status -eq 0 ]]
		done
	done
}

# bats test_tags=slow
@test "netd recovers from a kill in the middle of ADD and DEL" {
	warp_with_one_each a b
	kill_points 2
	all_is_well warp a b
}

# bats test_tags=slow
@test "netd recovers from a kill in every write of ADD and DEL" {
	warp_with_one_each a b
	kill_points 12
	all_is_well warp a b
	for n in 1 2 3 4; do
		overlay_attach a warp "after-$n"
		overlay_attach b warp "after-$n"
	done
	all_is_well warp a b
}

# queue_adds CONTAINER…: suspend a's netd, and start ADDs that it finds all at once after finish_adds
queue_adds() {
	local name
	ADDS=()
	netd_signal a STOP
	for name; do
		container_new a "$name"
		cni_run ADD a warp "$name" >"$BATS_TEST_TMPDIR/$name.result" 3>&- &
		ADDS+=($!)
	done
	wait_for requests_are_unread $#
}

requests_are_unread() { (($(on_host a ss -Hxp state established | awk '$3 > 0 && /"overlay"/' | wc -l) == $1)); }

# finish_adds: sets FAILED_ADDS to their number
finish_adds() {
	local pid
	FAILED_ADDS=0
	netd_signal a CONT
	for pid in "${ADDS[@]}"; do wait "$pid" || ((++FAILED_ADDS)); done
}

# request ID METHOD CONTAINER: print a line for the control socket
request() {
	printf '{"id": %d, "method": "%s", "params": {"network": "warp", "owner": "warp", "container": "%s-a", "ifname": "eth0"}}\n' "$@"
}

# bats test_tags=slow
@test "parallel ADDs share a flush; if it fails, they all fail and leave nothing behind" {
	local commits name result
	warp_with_one_each a
	commits=$(netd_metric a heddle_netd_store_commits_total)
	queue_adds p{1..6}
	finish_adds
	((FAILED_ADDS == 0))
	# The store's timer may add a transaction before theirs, and one after it.
	(($(netd_metric a heddle_netd_store_commits_total) - commits <= 3))

	# netd saves the new containers' rows a second later.  Its recovery from a failed write takes as long, so nothing is due after that.
	container_new a refused
	with_fault a fdatasync error=ENOSPC not cni_adds a warp refused
	[[ $output == *"No space left"* ]] || fail "$output"
	wait_for not netd_counted a heddle_netd_store_trouble 1
	CNI_ARGS='IgnoreUnknown=1;IP=10.77.0.99' queue_adds full1
	with_fault a fdatasync error=ENOSPC finish_adds
	wait_for not netd_counted a heddle_netd_store_trouble 1
	queue_adds full2 full3
	with_fault a fdatasync error=ENOSPC finish_adds
	((FAILED_ADDS == 2))
	for name in full{1..3}; do
		result=$(<"$BATS_TEST_TMPDIR/$name.result")
		[[ $result == *"reserve addresses for container $name-a: "*"No space left"* ]] || fail "$result"
		not in_container a "$name" ip link show dev eth0
		has_no_endpoint a "$name"
	done
	CNI_ARGS='IgnoreUnknown=1;IP=10.77.0.99' wait_for cni_adds a warp full2
	all_is_well warp a
}

@test "a reservation that waits for the flush can be checked, released and abandoned" {
	local answers=$BATS_TEST_TMPDIR/answers
	warp_with_one_each a
	{
		request 1 endpoint.reserve checked
		request 2 endpoint.check checked
		request 3 endpoint.reserve released
		request 4 endpoint.release released
		request 5 endpoint.reserve abandoned
	} >"$BATS_TEST_TMPDIR/requests"
	# netd finds the requests and the end of the connection together.
	netd_signal a STOP
	on_host a socat -t 60 - UNIX-CONNECT:/run/heddle/netd.sock <"$BATS_TEST_TMPDIR/requests" >"$answers" 3>&- &
	has_sent_all() { on_host a ss -Hxpe | grep '"socat"' | grep -qF -- '<--'; }
	wait_for has_sent_all
	netd_signal a CONT
	wait $!
	[[ $(jq -r '"\(.id):\(.error.code // "ok")"' "$answers" | xargs) == '1:ok 2:ok 3:11 4:ok' ]]
	has_no_endpoint a abandoned
	all_is_well warp a
}

# The host is alone, so no peer can return what its disk lacks.  All containers stay until the check at the end.
# bats test_tags=slow
@test "no address is assigned twice if netd is killed at any step of parallel ADDs" {
	local call n pid
	warp_with_one_each a
	killed_at a fdatasync 1 not netd_ask a endpoint.reserve '{"network": "warp", "container": "early", "ifname": "eth0"}'
	for call in pwrite64,writev fdatasync sendto; do
		for ((n = 1; n <= 50; n++)); do
			pid=${NETD_PIDS[a]}
			queue_adds "${call%%,*}-$n-"{1,2}
			killed_at a "$call" "$n" finish_adds
			[[ ${NETD_PIDS[a]} == "$pid" ]] && break
		done
		((n > 1 && FAILED_ADDS == 0))
	done
	all_is_well warp a
}

# service_or_not HOST NAME: ignore the result
service_or_not() { netd_ask "$1" service.create "{\"name\": \"$2\", \"network\": \"warp\"}" || :; }

@test "a VIP that netd reserved just before it was killed is released after the restart" {
	local n address=
	cluster_start a
	network_create a warp '{"dns": true}'
	network_everywhere warp a
	# The third write is the service's; one more or less may come before it.
	for n in 3 4 2 5; do
		killed_at a fdatasync,fsync,msync "$n" service_or_not a "s$n"
		address=$(netd_log a | sed -n "s/.*network warp: \([0-9.]*\) is free again.*/\1/p" | tail -n 1)
		[[ -z $address ]] || break
	done
	[[ -n $address ]]
	container_new a c1
	CNI_ARGS="IgnoreUnknown=1;IP=$address" run_overlay ADD a warp c1
	echo "$output"
	[[ $status -eq 0 && $output == *"$address/"* ]]
}

# ---- reboots ----------------------------------------------------------------------------------

@test "a rebooted host keeps its identity, drops its old containers and assigns addresses to new ones" {
	warp_with_one_each a b
	local id
	id=$(node_id b)
	host_reboot b
	settle a b
	[[ $(node_id b) == "$id" ]]
	wait_for endpoints_are a warp "c1-a a"
	container_new b c1
	wait_for cni_adds b warp c1
	all_is_well warp a b
}

has_unmet() { [[ $(netd_ask "$1" status | jq .cluster.unmet) -gt 0 ]]; }

# bats test_tags=slow
@test "a host that boots from an old disk while another is off gets addresses from peers, without duplicates" {
	warp_with_one_each a b c
	disk_save b "$BATS_TEST_TMPDIR/backup"
	network_create b weft
	network_everywhere weft a b c
	netd_kill c
	host_reboot b "$BATS_TEST_TMPDIR/backup"
	container_new b c1
	container_new b c2
	wait_for cni_adds b warp c1
	wait_for cni_adds b warp c2
	has_unmet b
	# With its current disk it needs no peer.
	host_reboot b
	overlay_attach b warp c1
	overlay_attach b warp c2
	netd_start c
	settle a b c
	overlay_attach c warp c2
	all_is_well warp a b c
}

# bats test_tags=slow
@test "after a full outage, nodes do not wait for one that had left, and a lost one can be forgotten" {
	local host lost
	warp_with_one_each a b
	host_start c d
	cluster_join c a
	cluster_join d a
	settle a b c d
	lost=$(node_id d)
	netd_ask c leave
	for host in a b d; do
		wait_for sees "$host" c left
	done
	for host in a b d; do netd_stop "$host"; done
	host_reboot a
	host_reboot b
	sees a c left
	wait_for sees a d dead
	netd_ask a node.forget "{\"node\": \"$lost\"}"
	for host in a b; do
		container_new "$host" c1
		wait_for cni_adds "$host" warp c1
	done
	will_reach a c1 "$(container_address b c1 4)"
}

# bats test_tags=slow
@test "the cluster recovers when all hosts reboot at once" {
	warp_with_one_each a b c
	for host in a b c; do netd_kill "$host"; done
	for host in a b c; do host_reboot "$host"; done
	settle a b c
	for host in a b c; do
		wait_for has_conflist "$host" warp
		container_new "$host" c1
		wait_for 60 cni_adds "$host" warp c1
	done
	all_is_well warp a b c
}

# bats test_tags=slow
@test "with one of two hosts off, the other resumes after a reboot as soon as its gateway responds" {
	local n
	warp_with_one_each a b
	network_create a tiny '{"subnets": [{"subnet": "10.79.0.0/28"}]}'
	network_everywhere tiny a b
	overlay_attach a tiny t1
	overlay_attach b tiny t1
	host_off a
	host_reboot b
	gateway_answers b
	container_new b c1
	wait_for cni_adds b warp c1
	# a owns half of a network of 14 addresses.
	for n in {1..14}; do
		container_new b "t$n"
		run_overlay ADD b tiny "t$n"
		((status == 0)) || break
	done
	error_is 50 'heddle node forget a'
	for ((; n > 0; n--)); do on_host b ip netns delete "t$n"; done
	host_on a
	overlay_attach a warp c1
	all_is_well warp a b
}

# own_address HOST: its address in the only cluster network that it has joined
own_address() { on_host "$1" ip -j -4 address | jq -r '.[] | select(.ifname | startswith("hb-")).addr_info[] | select(.prefixlen == 32).local'; }

@test "a host that was off learns of a recreated network" {
	cluster_start a b
	network_create a weft '{"subnets": [{"subnet": "10.78.0.0/24"}]}'
	network_everywhere weft b
	host_off b
	wait_for sees a b dead
	netd_ask a network.remove '{"name": "weft"}'
	network_create a weft '{"subnets": [{"subnet": "10.78.0.0/24"}]}'
	overlay_attach a weft w1

	host_on b
	overlay_attach b weft w1
	will_reach b w1 "$(container_address a w1 4)"
}

@test "if a network is recreated while netd is stopped for minutes, the first container joins the new one" {
	warp_with_one_each a b
	overlay_detach a warp c1
	overlay_detach b warp c1
	netd_stop b
	on_host b touch -d '-3 minutes' /run/heddle/netd-ready
	wait_for sees a b dead
	netd_ask a network.remove '{"name": "warp", "force": true}'
	network_create a warp '{"subnets": [{"subnet": "10.77.0.0/24"}]}'
	run_overlay ADD a warp c1
	netd_start b
	container_new b c2
	wait_for cni_adds b warp c2
	will_reach b c2 "$(container_address a c1 4)"
}

# with_heddle_on_path HOST COMMAND…: run COMMAND with this build's heddle and plugins
with_heddle_on_path() { on_host "$1" env CNI_PATH="$PLUGINS" PATH="${PLUGINS%/*}:$PATH" "${@:2}"; }

@test "doctor's fix moves a partitioned host's container into a network that was recreated meanwhile" {
	local host fix
	cluster_start a b
	network_create a warp '{"subnets": [{"subnet": "10.77.0.0/24"}]}'
	network_everywhere warp a b
	for host in a b; do
		container_new "$host" c1
		with_heddle_on_path "$host" heddle attach --network warp c1
	done
	wire_bad 'iifname "b-eth0" drop; oifname "b-eth0" drop'
	wait_for sees a b dead
	with_heddle_on_path a heddle detach c1
	netd_ask a network.remove '{"name": "warp", "force": true}'
	network_create a warp '{"subnets": [{"subnet": "10.77.0.0/24"}]}'
	with_heddle_on_path a heddle attach --network warp c1
	wire_good
	settle a b
	is_found() {
		fix=$(with_heddle_on_path b heddle doctor --json | jq -r '.[] | select(.finding | contains("removed and recreated")).fix')
		[[ -n $fix ]]
	}
	wait_for is_found
	container_misses b c1 "$(container_address a c1 4)"
	with_heddle_on_path b sh -c "$fix"
	will_reach b c1 "$(container_address a c1 4)"
}

# bats test_tags=slow
@test "a forgotten host boots behind a switch port that is blocked for a minute" {
	local n old opens
	cluster_start a b c
	network_create a warp '{"subnets": [{"subnet": "10.77.0.0/27"}]}'
	network_everywhere warp a b c
	for n in a b c; do overlay_attach "$n" warp c1; done
	old=$(container_address c c1 4)
	host_off c
	wait_for sees a c dead
	netd_ask a node.forget '{"node": "c", "force": true}'
	for n in {2..25}; do
		overlay_attach a warp "c$n"
		[[ $(container_address a "c$n" 4) != "$old" ]] || break
	done
	wire_bad 'iifname "c-eth0" drop; oifname "c-eth0" drop'
	host_on c
	container_new c c1
	opens=$((SECONDS + 60))
	run_overlay ADD c warp c1
	error_is 11 'no machine on its link answers'
	sleep $((opens - SECONDS))
	wire_good
	wait_for log_has c 'this node is locked out'
	run ! cni_adds c warp c1
	all_is_well warp a b
}

# bats test_tags=slow
@test "the cluster recovers from total power failures, with one host lost and with staggered returns" {
	local host
	warp_with_one_each a b c d
	for host in a b c d; do host_off "$host"; done
	for host in a b c; do host_on "$host"; done
	for host in a b c; do
		container_new "$host" c1
		wait_for cni_adds "$host" warp c1
	done
	none_twice a b c
	for host in a b c; do host_off "$host"; done
	host_on a
	gateway_answers a
	container_new a c1
	wait_for cni_adds a warp c1
	sleep 30
	host_on b
	overlay_attach b warp c1
	wait_for sees a b alive
	sleep 120
	for host in c d; do
		host_on "$host"
		overlay_attach "$host" warp c1
	done
	all_is_well warp a b c d
}

unknown_are() { [[ $(netd_metric "$1" heddle_netd_endpoints_unknown) == "$2" ]]; }

@test "an old disk restored under running containers: rows are recovered from peers, and the rest is logged" {
	warp_with_one_each a b
	network_create a weft
	network_everywhere weft a b
	netd_stop b
	disk_save b "$BATS_TEST_TMPDIR/backup"
	netd_start b
	settle a b
	overlay_attach b warp c2
	overlay_attach b warp c3
	# A network that b had not joined.
	overlay_attach b weft w1
	overlay_attach a weft w1
	# A network that the copy does not know.
	network_create a felt
	network_everywhere felt a b
	overlay_attach b felt f1
	overlay_attach a felt f1
	wait_for endpoints_are a felt "f1-a a" "f1-b b"
	wait_for endpoints_are a warp "c1-a a" "c1-b b" "c2-b b" "c3-b b"
	wait_for endpoints_are a weft "w1-a a" "w1-b b"

	# Changes that a misses: a new container, and another that reuses a name that a knows.
	netd_stop a
	wait_for sees b a dead
	overlay_attach b warp c4
	overlay_detach b warp c3
	run_overlay ADD b warp c3
	[[ $status -eq 0 ]]
	netd_kill b
	disk_restore b "$BATS_TEST_TMPDIR/backup"
	netd_start b
	# The only node that has the rows returns late.
	wait_for log_has b "this node continues alone"
	# Rows arrive over UDP, and their address ranges later, over TCP.
	wire_bad 'tcp dport 4794 drop'
	netd_start a
	rows_are_back() { log_has b 'lacks the address ranges' || netd_counted b heddle_netd_endpoints_taken_back_total 3; }
	wait_for rows_are_back
	wire_good
	settle a b

	wait_for netd_counted b heddle_netd_endpoints_taken_back_total 3 || { netd_log b | grep -v '^<7>' | tail -n 30; false; }
	for host in a b; do
		wait_for endpoints_are "$host" warp "c1-a a" "c1-b b" "c2-b b"
		wait_for endpoints_are "$host" weft "w1-a a" "w1-b b"
		wait_for endpoints_are "$host" felt "f1-a a" "f1-b b"
	done
	will_reach a f1 "$(container_address b f1 4)"
	will_reach a c1 "$(container_address b c2 4)"
	will_reach a w1 "$(container_address b w1 4)"
	will_reach b c2 "$(container_address a c1 4)"
	wait_for unknown_are b 2
	for name in c3 c4; do
		[[ $(netd_log b) == *"no node has a record of the container on interface"*"(warp $name-b eth0), so it cannot reach other nodes"* ]]
	done

	# It is a normal local container again, also after the next start.
	netd_kill b
	netd_start b
	wait_for endpoints_are a warp "c1-a a" "c1-b b" "c2-b b"
	overlay_detach b warp c2
	wait_for endpoints_are a warp "c1-a a" "c1-b b"
	# Containers that no node knows are restarted.
	wait_for unknown_are b 2
	for name in c3 c4; do
		overlay_detach b warp "$name"
		wait_for cni_adds b warp "$name"
	done
	wait_for unknown_are b 0
	will_reach a c1 "$(container_address b c4 4)"
	none_twice a b
}

# bats test_tags=slow
@test "a host starts from a disk copy that predates its latest address assignments" {
	warp_with_one_each a b c
	netd_stop b
	disk_save b "$BATS_TEST_TMPDIR/backup"
	netd_start b
	settle a b c
	for n in 2 3 4 5 6 7 8 9; do
		overlay_attach b warp "c$n"
	done
	network_create b weft
	network_everywhere weft a b c
	wait_for all_listed warp a b c

	# With running containers that the peers know and the copy does not.
	netd_kill b
	disk_restore b "$BATS_TEST_TMPDIR/backup"
	netd_start b
	settle a b c
	wait_for has_conflist b weft
	for n in 1 2 3 4; do
		container_new b "late-$n"
		wait_for 60 cni_adds b warp "late-$n"
		overlay_attach a warp "late-$n"
	done
	none_twice a b c
	wait_for all_listed warp a b c
	for n in 1 5 9; do
		will_reach a c1 "$(container_address b "c$n" 4)"
	done

	# And after a reboot.
	host_reboot b "$BATS_TEST_TMPDIR/backup"
	settle a b c
	wait_for has_conflist b weft
	for n in 1 2 3 4; do
		container_new b "c$n"
		wait_for 60 cni_adds b warp "c$n"
	done
	all_is_well warp a b c
}

@test "a restored node whose clock is behind does not stay in a generation that it has used" {
	local used
	ls /usr/lib/*/faketime/libfaketime.so.1 || skip "no libfaketime"
	warp_with_one_each a b
	netd_stop b
	disk_save b "$BATS_TEST_TMPDIR/backup"
	clock_set b -1h
	netd_start_clocked b
	settle a b
	for n in 2 3 4 5; do overlay_attach b warp "c$n"; done
	wait_for all_listed warp a b
	used=$(generation b b)

	netd_kill b
	disk_restore b "$BATS_TEST_TMPDIR/backup"
	netd_start_clocked b
	wait_for started_after "$used" a b
	settle a b
	container_new b late
	wait_for 60 cni_adds b warp late
	none_twice a b
	wait_for all_listed warp a b
}

# ---- upgrade -------------------------------------------------------------------------------------

# bats test_tags=slow
@test "a rolling upgrade from the previous release works under a flood ping" {
	local BEFORE now=$NETD
	build_before ''
	NETD=$BEFORE
	warp_with_one_each a b c
	flood_start a c1 "$(container_address b c1 4)"
	NETD=$now
	for host in a b c; do
		netd_stop "$host"
		netd_start "$host"
		settle a b c
		overlay_attach "$host" warp new
	done
	# Downgrade one host.
	NETD=$BEFORE
	netd_stop b
	netd_start b
	all_is_well warp a b c
	flood_lost_nothing
}

# bats test_tags=slow,soak
@test "netd and the plugins of the previous release are replaced host by host, under flood pings, also of an encrypted network" {
	local BEFORE now=$NETD plugins=$PLUGINS host other plain plain_pid
	build_before '' plugins
	NETD=$BEFORE PLUGINS=${BEFORE%/*}/plugins
	warp_with_one_each a b c
	network_create a secret '{"options": {"encrypted": ""}}'
	network_everywhere secret a b c
	for host in a b c; do overlay_attach "$host" secret s1; done
	will_reach a s1 "$(container_address b s1 4)"
	flood_start a c1 "$(container_address b c1 4)"
	plain=$FLOOD plain_pid=$FLOOD_PID
	flood_start a s1 "$(container_address b s1 4)"
	NETD=$now PLUGINS=$plugins
	for host in a b c; do
		netd_stop "$host"
		netd_start "$host"
		settle a b c
		overlay_attach "$host" warp new
		overlay_attach "$host" secret new-s
		for other in a b c; do
			will_reach "$host" new "$(container_address "$other" c1 4)"
			will_reach "$host" new-s "$(container_address "$other" s1 4)"
		done
	done
	flood_lost_nothing
	FLOOD=$plain FLOOD_PID=$plain_pid flood_lost_nothing
	# Containers attached by the earlier plugins.
	for host in a b c; do
		overlay_detach "$host" secret s1
		overlay_detach "$host" warp c1
	done
	wait_for endpoints_are a secret "new-s-a a" "new-s-b b" "new-s-c c"
	wait_for endpoints_are c warp "new-a a" "new-b b" "new-c c"
}

# bats test_tags=slow,soak
@test "hosts of the previous release and of this one reboot, one by one and all at once, while one is off" {
	local BEFORE now=$NETD host
	build_before ''
	NETD=$BEFORE
	warp_with_one_each a b c d
	host_off d
	NETD=$now host_reboot a
	overlay_attach a warp c1
	host_reboot b
	container_new b c1
	wait_for cni_adds b warp c1
	none_twice a b c
	for host in a b c; do host_off "$host"; done
	for host in a c; do NETD=$now host_on "$host"; done
	host_on b
	for host in a c b; do
		container_new "$host" c1
		wait_for cni_adds "$host" warp c1
	done
	NETD=$now host_on d
	overlay_attach d warp c1
	all_is_well warp a b c d
}
