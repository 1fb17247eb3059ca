# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # jq programs; variables for the tests; base.bash sets some
#
# lab - named network namespaces, of which one plays the host; cni.bash includes this file
#
# Every namespace is named heddle-e2e-PID-NAME, PID being the test's own process, and goes away with the test.  Bridges, nftables
# and sysctls of the namespace "host" are the test's own.  Its files are those of the test's process, for which tests/lib/bin/apart
# keeps the machine's /run, /etc and /var/lib out of reach.  A test that needs a host with its own files calls lab_use_host.

# shellcheck source=tests/lib/base.bash
. "${BASH_SOURCE[0]%/*}/base.bash"
NETNS_PREFIX=heddle-e2e

# A test spends most of its time forking, so frequently called functions avoid subshells where bash allows.

# ---- namespaces -------------------------------------------------------------

netns_name() { printf '%s-%s-%s' "$NETNS_PREFIX" "$$" "$1"; }

# A path is used as it is; a short name is one of this test's namespaces.
netns_path() {
	case $1 in
	'' | */*) printf '%s' "$1" ;;
	*) printf '/run/netns/%s' "$(netns_name "$1")" ;;
	esac
}

netns_add() {
	local name inode batch='' stale=()
	for name; do batch+="netns add $NETNS_PREFIX-$$-$name"$'\n'; done
	ip -batch - <<<"$batch" || return
	for name; do reset_sysctls in_ns "$name"; done
	# Any of them may act as a host.  The kernel reuses inode numbers, under which an earlier test may have left state.
	for inode in $(stat -Lc %i "${@/#//run/netns/$NETNS_PREFIX-$$-}"); do
		stale+=("/run/heddle/names/$inode" "/run/cni/heddle.attached/$inode"-*)
	done
	remove_existing "${stale[@]}"
}

# remove_existing PATH…: rm -rf, which is started only if there is something to remove
remove_existing() {
	local path
	for path; do
		[[ -e $path ]] || continue
		rm -rf "$@"
		break
	done
}

netns_del() {
	local name
	for name; do
		ip netns del "$(netns_name "$name")"
	done
}

# in_ns NAME COMMAND…: run a command in a namespace of this test
in_ns() {
	local netns=$1
	shift
	[[ $netns == */* ]] || netns=/run/netns/$NETNS_PREFIX-$$-$netns
	nsenter --net="$netns" -- "$@"
}

# Clean up after killed tests whose process is gone.
netns_sweep() {
	local name pid
	for name in /run/netns/"$NETNS_PREFIX"-*; do
		name=${name##*/}
		pid=${name#"$NETNS_PREFIX"-}
		pid=${pid%%-*}
		[[ $pid =~ ^[0-9]+$ ]] || continue
		[[ -d /proc/$pid ]] || ip netns del "$name" 2>/dev/null || :
	done
}

lab_setup() {
	local inode
	trace_test_body_only
	# The host has the /run and /var/lib of this process.
	assert_apart || return
	# bats-exec-test is one process per test, whose PID names the namespaces.
	unset "${!CNI_@}"
	export HEDDLE_STRICT_CHECK=1 # `HEDDLE_STRICT_CHECK= cni CHECK …` is an engine's CHECK
	netns_sweep
	LEASES=$BATS_TEST_TMPDIR/leases
	LAB_PROCESSES=()
	netns_add host
	in_ns host ip link set lo up
	# heddle files a host's runtime state by the inode of its namespace, which an earlier test's host may have had.
	inode=$(stat -Lc %i "$(netns_path host)")
	remove_existing /run/cni/*/"$inode"{,-*}
}

# lab_use_host HOST: right after lab_setup, make the network of this host of host.bash the namespace "host"
lab_use_host() {
	netns_del host
	ip netns attach "$NETNS_PREFIX-$$-host" "${HOST_PIDS[$1]}"
}

# lab_kill_later PID…: kill these processes when the test ends
lab_kill_later() {
	local pid process
	for pid; do ! process_of "$pid" || LAB_PROCESSES+=("$process"); done
}

# background NAME COMMAND…: run it in that namespace until the test ends or is killed.  $! is the command's PID; with
# in_ns() it would be a subshell's.
background() {
	nsenter --net="$(netns_path "$1")" -- setpriv --pdeathsig KILL "${@:2}" 3>&- &
	lab_kill_later $!
}

lab_teardown() {
	blame_line
	local paths=(/run/netns/"$NETNS_PREFIX-$$"-*)
	process_kill "${LAB_PROCESSES[@]}"
	umount -l "${paths[@]}" 2>/dev/null || :
	rm -f "${paths[@]}"
}

# ---- links -------------------------------------------------------------------

# link_json NAMESPACE IFNAME FILTER: FILTER of `ip -j -d address show`, empty if there is no such link
link_json() { in_ns "$1" ip -j -d addr show dev "$2" 2>/dev/null | jq -r ".[0] | $3"; }

link_exists() { in_ns "$1" ip link show dev "$2" >/dev/null 2>&1; }

# The attachments' host links: all except bridges and lo.
host_links() {
	local names bridges
	names=$(in_ns host ip -br link show | sed 's/[@ ].*//')
	bridges=$(in_ns host ip -br link show type bridge | sed 's/[@ ].*//')
	grep -vxF "$bridges"$'\n'lo <<<"$names" || :
}

# The host links of a destroyed namespace disappear a moment later.
no_host_links() { [[ -z $(host_links) ]]; }

# is_up NAMESPACE IFNAME: the link passes packets, which it drops until the kernel's work queue has seen the peer come
# up.  Wait for both ends of a veth pair: IPv6 starts on each with its own event, which can be seconds late if the two
# have the same ifindex.
is_up() { [[ $(in_ns "$1" ip -brief link show dev "$2") =~ [[:space:]]UP[[:space:]] ]]; }

# outside_add: create a network behind the host, without a route to the containers:
#
#	host wan0 203.0.113.1/24, 2001:db8::1/64 ---- eth0 .2, ::2 outside
outside_add() {
	netns_add outside
	in_ns host ip link add wan0 type veth peer name eth0 netns "$(netns_name outside)"
	# Their link-local addresses would be tentative for two seconds, change state meanwhile, and delay neighbour
	# solicitations for forwarded packets.
	in_ns host sysctl -qw net.ipv6.conf.wan0.accept_dad=0
	in_ns outside sysctl -qw net.ipv6.conf.eth0.accept_dad=0
	in_ns host ip addr add 203.0.113.1/24 dev wan0
	in_ns host ip addr add 2001:db8::1/64 dev wan0 nodad
	in_ns outside ip addr add 203.0.113.2/24 dev eth0
	in_ns outside ip addr add 2001:db8::2/64 dev eth0 nodad
	in_ns host ip link set wan0 up
	in_ns outside ip link set eth0 up
	wait_for 30 is_up host wan0
	wait_for 30 is_up outside eth0
}

# outside_add_as_router: the same, with the host's IPv4 default route through it
outside_add_as_router() {
	outside_add
	in_ns host ip route add default via 203.0.113.2
}

# ---- traffic -----------------------------------------------------------------

# reaches NAMESPACE ADDRESS: one echo request is answered
reaches() { in_ns "$1" ping -n -c1 -W10 "$2" >/dev/null; }

# cannot_reach NAMESPACE ADDRESS: an echo request is not answered; the timeout is short, since these links lose nothing
cannot_reach() { unanswered in_ns "$1" ping -n -c1 -W0.3 "$2"; }

# has_neighbour NAMESPACE ADDRESS MAC: its neighbour table has this entry
has_neighbour() { [[ $(in_ns "$1" ip neigh show "$2") == *"lladdr $3"* ]]; }

# frame_arrives FROM IFNAME TO IFNAME SOURCE-MAC DESTINATION-MAC
frame_arrives() {
	"$PY_DIR/frames.py" "$(netns_path "$1")" "$2" "$(netns_path "$3")" "$4" "$5" "$6"
}

# read_from FROM TCP:ADDRESS:PORT: what a server sends.  The client sends nothing, not even EOF, after which the server's
# socat would allow only half a second for the response.
read_from() { in_ns "$1" socat -u -T30 "$2,connect-timeout=30" STDOUT; }

# tcp_source FROM TO ADDRESS: the source address that TO sees when FROM connects to ADDRESS
tcp_source() {
	local family=4 address=$3 listening
	[[ $address != *:* ]] || { family=6; address="[$address]"; }
	listening=$(mktemp -p "$BATS_TEST_TMPDIR" listening.XXXXXX)
	# shellcheck disable=SC2016 # socat sets the variable for the shell it starts
	background "$2" socat -d -d "TCP$family-LISTEN:7777,bind=$address,reuseaddr" \
		SYSTEM:'printf %s "$SOCAT_PEERADDR"' 2>"$listening"
	wait_for 30 grep -q 'listening on' "$listening"
	read_from "$1" "TCP$family:$address:7777"
}

# nat_rules NAMESPACE: those of iptables and ip6tables
nat_rules() { in_ns "$1" iptables -t nat -S && in_ns "$1" ip6tables -t nat -S; }

# ---- kernel features ---------------------------------------------------------

# need_link_type KIND [IP-LINK-ARGUMENT…]: skip if the kernel cannot create such a link
need_link_type() {
	local why
	why=$(in_ns host ip link add name probe0 type "$@" 2>&1) || skip "kernel: no link of type $*: $why"
	in_ns host ip link del probe0
}

# br_netfilter 0|1: set whether iptables and nftables see bridged traffic.  Without the module they do not.
br_netfilter() {
	local key
	[[ -d /proc/sys/net/bridge ]] || (($1)) || return 0
	for key in iptables ip6tables; do
		in_ns host sysctl -qw "net.bridge.bridge-nf-call-$key=$1" || skip "kernel: no br_netfilter"
	done
}

# The values that br_netfilter() accepts on this kernel.
br_netfilter_values() {
	echo 0
	[[ ! -d /proc/sys/net/bridge ]] || echo 1
}

kernel_has_vlan_filtering() {
	local r=0
	in_ns host ip link add name probe0 type bridge
	in_ns host ip link set probe0 type bridge vlan_filtering 1 2>/dev/null || r=1
	in_ns host ip link del probe0
	return "$r"
}
