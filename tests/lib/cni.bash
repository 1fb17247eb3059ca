# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034 # jq programs; variables for the tests
#
# cni - plugin calls and their assertions, on a host that is one network namespace
#
#	setup()    { lab_setup; }	# a namespace that plays the host
#	teardown() { lab_teardown; }
#
#	@test "two containers reach each other" {
#		netns_add c1 c2
#		cni ADD bridge "$(conf bridge)" id1 c1 eth0; assert_ok
#		...
#		in_ns c1 ping -c1 -W10 "$(result_ip)"
#	}
#
# Every namespace is named heddle-e2e-PID-NAME, PID being the test's own
# process, and goes away with the test; tests therefore may run side by side.
# Plugins run inside the namespace "host", so that bridges, nftables and
# sysctls of a test are its own.  Leases are in the test's temporary directory.
# tests/lib/bin/apart keeps the machine's network, /run, /etc and /var/lib out of reach.
#
# HEDDLE_PLUGINS names another directory of plugins to run the tests on.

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
	rm -rf "${stale[@]}"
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
	trace_test_body_only
	# The host has the /run and /var/lib of this process.
	[[ -n ${HEDDLE_APART:-} || -z ${BATS_ROOT:-} ]] || fail "this test would write to the machine: run it by tests/lib/bin/apart bats" || return
	# bats-exec-test is one process per test, whose PID names the namespaces.
	unset "${!CNI_@}"
	export HEDDLE_STRICT_CHECK=1 # `HEDDLE_STRICT_CHECK= cni CHECK …` is an engine's CHECK
	netns_sweep
	LEASES=$BATS_TEST_TMPDIR/leases
	LAB_PROCESSES=()
	netns_add host
	in_ns host ip link set lo up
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

# ---- configs ----------------------------------------------------------------

# conf NAME [FILTER [JQ-ARGUMENT…]]: a config from conf-examples as a runtime passes it to the first plugin of the list,
# with leases in the test's directory; FILTER edits it.
conf() {
	local name=$1 filter=${2:-.}
	shift $(($# > 1 ? 2 : 1))
	jq -c --arg leases "$LEASES" \
		'{cniVersion, name} + .plugins[0]
		 | if .ipam.type == "host-local" then .ipam.dataDir = $leases else . end
		 | '"$filter" "$TOP_DIR/conf-examples/$name.conflist" "$@"
}

# with_prev CONF: the config with the last result as its prevResult, for CHECK and DEL
with_prev() { jq -c --argjson prev "$out" '.prevResult = $prev' <<<"$1"; }

# ---- plugins ----------------------------------------------------------------

# capture COMMAND…: run it; sets $status, $out and $errout
capture() {
	status=0
	out=$("$@" 2>"$BATS_TEST_TMPDIR/stderr") || status=$?
	IFS= read -r -d '' errout <"$BATS_TEST_TMPDIR/stderr" || errout=${errout%$'\n'}
}

# feed TEXT COMMAND…: run a command with a pipe as its stdin, as a runtime does
feed() {
	local text=$1
	shift
	printf '%s' "$text" | "$@"
}

# run_plugin PLUGIN STDIN [VARIABLE=VALUE…]: run a plugin on the host and capture it
run_plugin() {
	local plugin=$1 input=$2
	shift 2
	capture feed "$input" run_plugin_with "$plugin" "$@"
}

# Runs in the process that feed() has forked for it.
run_plugin_with() {
	(($# == 1)) || export "${@:2}"
	exec nsenter --net="/run/netns/$NETNS_PREFIX-$$-host" -- "$PLUGINS/$1"
}

# cni VERB PLUGIN CONF [CONTAINER-ID NETNS IFNAME]
# CNI_ARGS, CNI_NETNS_OVERRIDE and CNI_PATH may be set in front of it.
cni() {
	local verb=$1 plugin=$2 config=$3
	local variables=(CNI_COMMAND="$verb" CNI_PATH="${CNI_PATH-$PLUGINS}")
	if (($# > 3)); then
		variables+=(CNI_CONTAINERID="$4" CNI_NETNS="$(netns_path "$5")" CNI_IFNAME="$6")
	fi
	run_plugin "$plugin" "$config" "${variables[@]}"
}

# cni_gc CONF [ID/IFNAME…]: GC of the config's plugin, with these attachments valid
cni_gc() {
	local config=$1
	shift
	config=$(jq -c '.["cni.dev/valid-attachments"] =
		[$ARGS.positional[] | split("/") | {containerID: .[0], ifname: .[1]}]' \
		--args -- "$@" <<<"$config")
	cni GC "$(jq -r .type <<<"$config")" "$config"
}

# ---- plugin output ----------------------------------------------------------

assert_ok() {
	((status == 0)) || fail "the plugin failed"
}

# assert_silent: success with empty stdout, as for DEL, CHECK, GC and STATUS
assert_silent() {
	assert_ok
	[[ -z $out ]] || fail "stdout should be empty"
}

# assert_error CODE WORD…: an error object with this code whose message contains every WORD
assert_error() {
	local want=$1
	shift
	((status != 0)) || fail "the plugin should have failed with code $want"
	assert_error_like "$want" "$@"
}

# assert_fails WORD…: an error object with any code whose message contains every WORD
assert_fails() {
	((status != 0)) || fail "the plugin should have failed"
	assert_error_like '[1-9]*' "$@"
}

# assert_error_like PATTERN WORD…: checks both in one jq call, since jq is slow to start
assert_error_like() {
	local pattern=$1 word code msg
	shift
	msg=$(jq -r '.code, .msg' <<<"$out") || fail "there should be an error object"
	code=${msg%%$'\n'*}
	msg=${msg#*$'\n'}
	# shellcheck disable=SC2053 # a pattern
	[[ $code == $pattern ]] || fail "the code should be $pattern"
	for word; do
		[[ $msg == *"$word"* ]] || fail "the message should have: $word"
	done
}

# assert_details WORD…: the error object's details contain every WORD
assert_details() {
	local word details
	details=$(jq -r '.details // ""' <<<"$out")
	for word; do
		[[ $details == *"$word"* ]] || fail "the details should have: $word"
	done
}

# assert_json FILTER [JQ-ARGUMENT…]: FILTER is true of stdout
assert_json() {
	local filter=$1
	shift
	jq_true "$filter" "$@" <<<"$out" >/dev/null || fail "not true of stdout: $filter"
}

# result_ip [INDEX]: an address of the result without its prefix length
result_ip() { jq -r --argjson i "${1:-0}" '.ips[$i].address | sub("/.*"; "")' <<<"$out"; }

# result_host_ifname: the name of the attachment's host interface
result_host_ifname() { jq -r '.interfaces[1].name' <<<"$out"; }

# ---- the kernel -------------------------------------------------------------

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

# Elements of all sets and maps on the host, one JSON value per line.
nft_elements() {
	if in_ns host nft list ruleset | grep -q elements; then
		in_ns host nft -j list ruleset | jq -c '.nftables[] | (.set // .map // empty) | .elem // [] | .[]
			| select((try .elem.expires catch null) == null)'
	fi
}

# Leases, one address per line.
leases() {
	[[ -d $LEASES ]] || return 0
	find "$LEASES" -type f ! -name lock ! -name 'last_reserved_ip.*' ! -name '.heddle-index' -printf '%f\n' | sort
}

# assert_nothing_left: no link, no element and no lease of any attachment
assert_nothing_left() {
	local left
	left=$(host_links)
	[[ -z $left ]] || fail "links left on the host: $left"
	left=$(nft_elements)
	[[ -z $left ]] || fail "elements left in nftables: $left"
	left=$(leases)
	[[ -z $left ]] || fail "leases left: $left"
}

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

# ---- waiting and skipping ---------------------------------------------------

# served_late PID COMMAND…: the process cannot accept connections for a while, as when it is out of descriptors, and
# must not spin; then COMMAND succeeds
served_late() {
	local calls=$BATS_TEST_TMPDIR/accepts tracer client
	strace -qq -o "$calls" -e trace=accept4 -e inject=accept4:error=ENFILE -p "$1" 3>&- &
	tracer=$!
	lab_kill_later "$tracer"
	wait_for 30 is_traced "$1"
	"${@:2}" <&0 3>&- &
	client=$!
	wait_for 30 has_tried_again "$calls"
	(($(grep -c ENFILE "$calls") < 5)) || fail "it has called accept4() $(grep -c ENFILE "$calls") times"
	kill "$tracer"
	wait "$client"
}
has_tried_again() { (($(grep -c ENFILE "$1") > 1)); }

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

# ---- chained plugins ----------------------------------------------------------
#
# Most tests run a single plugin, on a veth pair and a prevResult as the preceding plugin would leave them:
#
#	pair_add c1 eth0 10.1.0.5/24		# sets $prev
#	cni ADD tuning "$(chained tuning tuning)" id c1 eth0
#
# chain_add and chain_del run a whole list, as libcni does.

# pair_add NETNS IFNAME [ADDRESS…]: create a veth pair whose host end is hNETNS-IFNAME; sets $prev to a matching plugin
# result
pair_add() {
	local ns=$1 ifname=$2 port="h$1-$2" address
	shift 2
	in_ns host ip link add "$port" type veth peer name "$ifname" netns "$(netns_name "$ns")"
	in_ns host ip link set "$port" up
	in_ns "$ns" ip link set "$ifname" up
	wait_for 30 is_up host "$port"
	wait_for 30 is_up "$ns" "$ifname"
	for address; do
		[[ $address != *:* ]] || in_ns "$ns" sysctl -qw "net.ipv6.conf.$ifname.accept_dad=0"
		in_ns "$ns" ip addr add "$address" dev "$ifname"
	done
	prev=$(jq -nc --arg port "$port" --arg port_mac "$(link_json host "$port" .address)" \
		--arg ifname "$ifname" --arg mac "$(link_json "$ns" "$ifname" .address)" \
		--arg sandbox "$(netns_path "$ns")" '{
			cniVersion: "1.1.0",
			interfaces: [{name: $port, mac: $port_mac}, {name: $ifname, mac: $mac, sandbox: $sandbox}],
			ips: [$ARGS.positional[] | {address: ., interface: 1}]
		} | if .ips == [] then del(.ips) else . end' --args -- "$@")
}

# chained EXAMPLE TYPE [FILTER [JQ-ARGUMENT…]]: the config of this plugin type in a list of conf-examples, as a runtime
# passes it, with $prev as its prevResult
chained() {
	local example=$1 type=$2 filter=${3:-.}
	shift $(($# > 2 ? 3 : 2))
	jq -c --arg type "$type" --argjson prev "${prev:-null}" --arg saved "$BATS_TEST_TMPDIR/saved" \
		'{cniVersion, name} + (.plugins[] | select(.type == $type))
		 | if $type == "tuning" then .dataDir = $saved else . end
		 | if $prev then .prevResult = $prev else . end
		 | '"$filter" "$@" "$TOP_DIR/conf-examples/$example.conflist"
}

# with_version VERSION: convert the config on stdin, including its prevResult, to that CNI version
with_version() {
	jq -c --arg v "$1" '.cniVersion = $v | .prevResult.cniVersion = $v
		| if $v < "0.3.0" then .prevResult |= {cniVersion, ip4: {ip: .ips[0].address}}
		  elif $v < "1.0.0" then .prevResult.ips[]?.version = "4"
		  else . end'
}

# chain_add EXAMPLE ID NETNS IFNAME: ADD of every plugin of a list; sets $prev to the last result
chain_add() {
	local example=$1 type
	shift
	prev=
	for type in $(jq -r '.plugins[].type' "$TOP_DIR/conf-examples/$example.conflist"); do
		cni ADD "$type" "$(chain_conf "$example" "$type")" "$@"
		assert_ok
		prev=$out
	done
}

# chain_run VERB EXAMPLE ID NETNS IFNAME: CHECK, or DEL in reverse order, with $prev
chain_run() {
	local verb=$1 example=$2 order=. type
	shift 2
	[[ $verb != DEL ]] || order=reverse
	for type in $(jq -r "[.plugins[].type] | $order | .[]" "$TOP_DIR/conf-examples/$example.conflist"); do
		cni "$verb" "$type" "$(chain_conf "$example" "$type")" "$@"
		assert_silent
	done
}

# chain_conf EXAMPLE TYPE: chained, with leases in the test's own directory
chain_conf() {
	chained "$1" "$2" 'if .ipam.type == "host-local" then .ipam.dataDir = $leases else . end' \
		--arg leases "$LEASES"
}

# need_upstream PLUGIN: skip unless the distribution's upstream plugin is installed
need_upstream() { [[ -x /usr/lib/cni/$1 ]] || skip "no /usr/lib/cni/$1"; }

# cni_reference VERB PLUGIN CONF ID NETNS IFNAME: like cni, with the upstream plugin
cni_reference() { PLUGINS=/usr/lib/cni cni "$@"; }

# ---- faults -------------------------------------------------------------------

# add_faulted PLUGIN CONF CALL K FAULT: ADD id/eth0 in c1, failing its K-th CALL with the error FAULT, or killing it
# there (KILL).  Return: whether that call was reached.
add_faulted() {
	local plugin=$1 config=$2 call=$3 k=$4 fault="error=$5" log=$BATS_TEST_TMPDIR/strace
	[[ $5 != KILL ]] || fault=signal=KILL
	capture feed "$config" env CNI_COMMAND=ADD CNI_PATH="$PLUGINS" CNI_CONTAINERID=id CNI_IFNAME=eth0 \
		CNI_NETNS="$(netns_path c1)" ASAN_OPTIONS=detect_leaks=0 nsenter --net="$(netns_path host)" -- \
		timeout 60 strace -f -qq -o "$log" -e trace="$call" -e inject="$call:$fault:when=$k" "$PLUGINS/$plugin"
	grep -qE '\(INJECTED\)|killed by SIGKILL' "$log"
}

# after_fault PLUGIN CONF BEFORE WHERE: a failed ADD has rolled back, unless it was killed; a successful one passes
# CHECK; after DEL the test's function `left` prints BEFORE again
after_fault() {
	local plugin=$1 config=$2 before=$3 where=$4
	if ((status == 0)); then
		cni CHECK "$plugin" "$(with_prev "$config")" id c1 eth0
		((status == 0)) || fail "CHECK after $where"
	elif ((status < 128)) && [[ $(left) != "$before" ]]; then
		fail "not undone after $where: $(diff <(printf '%s' "$before") <(left))"
	fi
	cni DEL "$plugin" "$config" id c1 eth0
	((status == 0)) || fail "DEL after $where"
	[[ $(left) == "$before" ]] || fail "left by DEL after $where: $(diff <(printf '%s' "$before") <(left))"
}

# each_fault PLUGIN CONF FAULT CALL…: inject FAULT into each of these calls in turn
each_fault() {
	local plugin=$1 config=$2 fault=$3 before call k
	shift 3
	before=$(left)
	for call; do
		k=0
		while add_faulted "$plugin" "$config" "$call" $((++k)) "$fault"; do
			after_fault "$plugin" "$config" "$before" "$call $k: $fault"
		done
		after_fault "$plugin" "$config" "$before" "a run with less than $k $call"
		((k > 1)) || fail "$plugin makes no $call"
	done
}

# calls_of PLUGIN CONF [IFNAME]: the system calls of an ADD that can fail and matter
calls_of() {
	# The first plugin after a boot creates the lock file and the records' directory, with calls that later runs do not repeat.
	mkdir -p /run/cni/heddle.attached
	cni DEL "$1" "$2" id c1 "${3:-eth0}"
	assert_silent
	capture feed "$2" env CNI_COMMAND=ADD CNI_PATH="$PLUGINS" CNI_CONTAINERID=id CNI_IFNAME="${3:-eth0}" \
		CNI_NETNS="$(netns_path c1)" ASAN_OPTIONS=detect_leaks=0 nsenter --net="$(netns_path host)" -- \
		strace -f -qq -o "$BATS_TEST_TMPDIR/trace" "$PLUGINS/$1"
	assert_ok
	sed -nE 's/^[0-9]+ +([a-z0-9_]+)\(.*/\1/p' "$BATS_TEST_TMPDIR/trace" | sort -u |
		grep -vE '^(execve|mmap|munmap|mprotect|brk|close|exit.*|rt_.*|arch_prctl|set_.*|rseq|prlimit64|access|pread64|newfstatat|fstat|getpid|getrandom)$'
}
