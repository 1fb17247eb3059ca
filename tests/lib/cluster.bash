# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # jq programs; variables for the tests; bats sets some
#
# cluster - netd on the hosts of host.bash, and containers in its networks
#
#	setup()    { hosts_setup; }
#	teardown() { hosts_teardown; }
#
#	@test "two nodes see each other" {
#		cluster_start a b
#		wait_for sees a b alive
#	}
#
# If HEDDLE_PLUGINS is set, netd comes from that build; HEDDLE_NETD overrides it.  HEDDLE_FASTPATH=true or force runs every netd
# with that value of fastpath.

# shellcheck source=tests/lib/host.bash
. "${BASH_SOURCE[0]%/*}/host.bash"
# shellcheck source=tests/lib/release.bash
. "${BASH_SOURCE[0]%/*}/release.bash"
NETD=${HEDDLE_NETD:-${PLUGINS%/*}/netd}
NETD_ASK=${PLUGINS%/*}/ask
NETD_PORT=4794

# ---- netd -----------------------------------------------------------------------

netd_log() { cat "$BATS_TEST_TMPDIR/$1.log"; }
log_has() { netd_log "$1" | grep -qF -- "$2"; }

# netd_configure HOST [LINE…]: write its config file; the name and the data directory are preset
netd_configure() {
	local name=$1
	shift
	printf '%s\n' "name = $name" "log-level = debug" ${HEDDLE_FASTPATH:+"fastpath = $HEDDLE_FASTPATH"} "$@" |
		on_host "$name" tee /run/netd.conf >/dev/null
}

netd_run() {
	local name=$1
	shift
	host_has "$name" -e /run/netd.conf || netd_configure "$name"
	on_host "$name" "$NETD" --config /run/netd.conf "$@"
}

# netd_ask HOST METHOD [PARAMS]: prints the result; fails with the error on stderr
netd_ask() { on_host "$1" "$NETD_ASK" "${@:2}"; }

netd_answers() { netd_ask "$1" status >/dev/null 2>&1; }

# netd_is_up HOST: it is a member of its cluster
netd_is_up() { [[ $(netd_ask "$1" status | jq -r .cluster.phase) == up ]]; }

netd_is_running() { kill -0 "${NETD_PIDS[$1]}" 2>/dev/null; }

netd_has_started() {
	netd_answers "$1" && return
	netd_is_running "$1" || { netd_log "$1" >&2; exit 1; }
	return 1
}

# netd_start HOST…: and wait until it answers
netd_start() {
	local name
	for name; do
		host_has "$name" -e /run/netd.conf || netd_configure "$name"
		netd_reap_if_dead "$name"
		host_background "$name" "$NETD" --config /run/netd.conf >>"$BATS_TEST_TMPDIR/$name.log" 2>&1
		NETD_PIDS[$name]=$!
	done
	for name; do
		wait_for netd_has_started "$name"
	done
}

netd_signal() { kill "-$2" "${NETD_PIDS[$1]}"; }

netd_gone() {
	netd_signal "$1" "$2"
	netd_reap "$1"
}

# netd_stop HOST: stop it as systemd does; fails unless it exits cleanly
netd_stop() { netd_gone "$1" TERM; }

netd_kill() { netd_gone "$1" KILL || :; }

# netd_metric HOST NAME[{LABELS}]: its value
netd_metric() {
	on_host "$1" curl -sS --unix-socket /run/heddle/metrics.sock http://netd/metrics |
		awk -v name="$2" '$1 == name { print $2 }'
}

# netd_counted HOST NAME[{LABELS}] LEAST: whether the metric is at least LEAST
netd_counted() { (($(netd_metric "$1" "$2") >= $3)); }

# metrics_are_known PREFIX <PAGE: the page has exactly the metrics of golden/metrics.txt with this prefix, including all that
# docs/metrics.md lists
metrics_are_known() {
	diff <(grep -E "^$1" "$GOLDEN/metrics.txt" | LC_ALL=C sort) <(
		awk '/^# HELP/ { name = $3; sub(/^# HELP [^ ]+ /, ""); sub(/\.$/, ""); help = $0 }
			/^# TYPE/ { print name, $4, help }' | LC_ALL=C sort
	)
	comm -13 <(cut -d ' ' -f 1 "$GOLDEN/metrics.txt" | LC_ALL=C sort) \
		<(grep -oE '^\| .heddle_[a-z_]+' "$TOP_DIR/docs/metrics.md" | cut -c 4- | LC_ALL=C sort -u) | diff /dev/null -
}

# netd_without_wireguard: print the path of a netd that cannot find wireguard-go
netd_without_wireguard() {
	printf '#!/bin/sh\nPATH=/usr/sbin:/sbin exec %s "$@"\n' "$NETD" >"$BATS_TEST_TMPDIR/netd"
	chmod +x "$BATS_TEST_TMPDIR/netd"
	echo "$BATS_TEST_TMPDIR/netd"
}

# build_before NAME [TARGET…]: need_release for netd ($BEFORE) and other targets
build_before() {
	need_release "$1" netd "${@:2}"
	BEFORE=$OLD_BUILD/netd
}

# ---- reboots ------------------------------------------------------------------------

# disk_save HOST FILE, disk_restore HOST FILE: save or restore the persistent state, with the leases' boot stamps
disk_save() {
	local pid=${NETD_PIDS[$1]:-}
	# tar fails if netd writes a file that it reads.
	[[ -z $pid ]] || kill -STOP "$pid"
	on_host "$1" tar --xattrs -C /var/lib -cf "$2" .
	[[ -z $pid ]] || kill -CONT "$pid"
}
disk_restore() { on_host "$1" sh -c "rm -rf /var/lib/heddle && tar --xattrs -C /var/lib -xf $2"; }

# host_renew_boot_id HOST: for a reboot that keeps the host's namespaces, too
host_renew_boot_id() {
	on_host "$1" sh -ec 'cd /proc/sys/kernel/random; cat uuid >/run/boot_id; mount --bind /run/boot_id boot_id'
}

# host_off HOST: cut the power; host_on HOST [DISK]: boot with a new boot ID, and with DISK or its own disk.
# host_boot is host_on without netd.
host_off() {
	netd_is_running "$1" && netd_kill "$1"
	disk_save "$1" "$BATS_TEST_TMPDIR/$1.disk"
	on_host "$1" tar -C /etc/cni -cf "$BATS_TEST_TMPDIR/$1.cni" .
	host_ip "$1" >"$BATS_TEST_TMPDIR/$1.ip"
	host_stop "$1" 2>/dev/null
	wait_for no_port "$1"
}

host_boot() {
	local made=$HOSTS_MADE address
	address=$(<"$BATS_TEST_TMPDIR/$1.ip")
	HOSTS_MADE=$((${address##*.} - 1))
	host_start "$1"
	HOSTS_MADE=$made
	host_renew_boot_id "$1"
	disk_restore "$1" "${2:-$BATS_TEST_TMPDIR/$1.disk}"
	on_host "$1" tar -C /etc/cni -xf "$BATS_TEST_TMPDIR/$1.cni"
}

host_on() {
	host_boot "$@"
	netd_start "$1"
}

host_reboot() {
	host_off "$1"
	host_on "$@"
}

# gateway_answers HOST…: a default gateway exists, and these hosts use it
gateway_answers() {
	local host
	on_underlay ip address replace "$HOSTS_PREFIX.254/24" dev u0
	for host; do on_host "$host" ip route replace default via "$HOSTS_PREFIX.254"; done
}

no_port() { ! on_underlay ip link show dev "$1-eth0" >/dev/null 2>&1; }

# ---- clusters -------------------------------------------------------------------

token_create() { netd_ask "$1" token.create "${2:-{\}}" | jq -r .token; }

# cluster_found HOST: create a cluster with HOST as its first node
cluster_found() {
	netd_run "$1" init
	netd_start "$1"
}

# cluster_join HOST BY: join with a token issued by BY
cluster_join() {
	netd_answers "$1" || netd_start "$1"
	netd_run "$1" join "$(token_create "$2")" "$(host_ip "$2")"
}

# key_share HOST BY: give the cluster key to a second node, as doctor recommends
key_share() { netd_ask "$1" admitter.open "$(netd_ask "$2" admitter.seal "{\"node\": \"$1\"}")"; }

# nodes HOST: print its member list, one "name state" per line
nodes() { netd_ask "$1" node.list | jq -r '.nodes[] | "\(.name) \(.state)"' | sort; }

# nodes_are HOST "NAME STATE…": its whole member list
nodes_are() { [[ $(nodes "$1" | xargs) == "$2" ]]; }

# sees HOST NODE STATE
sees() { nodes "$1" | grep -qx "$2 $3"; }

node_id() { netd_ask "$1" status | jq -r .cluster.id; }

generation() { netd_ask "$1" node.list | jq ".nodes[] | select(.name == \"$2\").generation"; }
# started_after GENERATION HOST NODE: as HOST sees it
started_after() { (($(generation "$2" "$3") > $1)); }
phase_is() { [[ $(netd_ask "$1" status | jq -r .cluster.phase) == "$2" ]]; }

# all_see_all HOST…: each sees all of them alive, and nobody else
all_see_all() {
	local name want
	want=$(printf '%s alive\n' "$@" | sort)
	for name; do
		[[ $(nodes "$name") == "$want" ]] || return 1
	done
}

# is_settled HOST…: each sees exactly these hosts alive, they have the same definitions and the same rows in each shared network,
# none holds back a change, and their kernels are up to date.
is_settled() {
	local name
	all_see_all "$@" || return
	for name; do netd_ask "$name" status; done | jq_true -s --argjson hosts $# 'length == $hosts
		and all(.networks | .programming or .publishing or .confirming | not)
		and ([.[].networks.digests // {} | to_entries[]] | group_by(.key) | all(unique | length == 1))' >/dev/null
}

# settle HOST…: wait for convergence after a change on one node.  HOST… must be all nodes of the cluster.
settle() { wait_for is_settled "$@"; }

# has_given_shares HOST: it gives the shares that are due without the usual delay, and a peer has their grants
has_given_shares() { netd_ask "$1" node.share | jq_true '.replicated and (.waiting | not)' >/dev/null; }

# cluster_start HOST…: start hosts with netd, and wait until they form a converged cluster
cluster_start() {
	local first=$1 name
	host_start "$@"
	cluster_found "$first"
	shift
	for name; do
		cluster_join "$name" "$first"
	done
	settle "$first" "$@"
}

# ---- containers in networks of a cluster -----------------------------------------
#
# A container is a named network namespace of its host.  The plugin's config comes from the conflist that netd wrote on that host.

# network_create HOST NAME [MORE]: MORE is JSON that is added to the request
network_create() {
	netd_ask "$1" network.create "$(jq -nc --arg name "$2" --argjson more "${3:-{\}}" \
		'{name: $name, driver: "overlay", scope: "swarm", ipv4: true} + $more')"
}

conflist_path() { echo "/etc/cni/net.d/zz-heddle-$1.conflist"; }

has_conflist() { host_has "$1" -e "$(conflist_path "$2")"; }
has_no_conflist() { ! has_conflist "$@"; }

# network_everywhere NAME HOST…: waits until it has its conflist on all of them
network_everywhere() {
	local name=$1 host
	shift
	for host; do
		wait_for has_conflist "$host" "$name"
	done
}

# plugin_conf HOST NETWORK TYPE [FILTER]
plugin_conf() {
	on_host "$1" jq -c --arg type "$3" '{cniVersion: "1.1.0", name} + (.plugins[] | select(.type == $type))
		| '"${4:-.}" "$(conflist_path "$2")"
}

container_new() { on_host "$1" sh -c "ip netns add $2 && ip -n $2 link set lo up" && reset_sysctls in_container "$1" "$2"; }
in_container() {
	local host=$1 name=$2
	shift 2
	on_host "$host" ip netns exec "$name" "$@"
}

# cni_run VERB HOST NETWORK CONTAINER [FILTER]: CHECK is strict, unless HEDDLE_STRICT_CHECK is set and empty
cni_run() {
	local verb=$1 host=$2 network=$3 container=$4
	on_host "$host" env CNI_COMMAND="$verb" CNI_CONTAINERID="$container-$host" CNI_IFNAME=eth0 \
		CNI_NETNS="/run/netns/$container" CNI_PATH="$PLUGINS" ${CNI_ARGS:+CNI_ARGS="$CNI_ARGS"} \
		HEDDLE_STRICT_CHECK="${HEDDLE_STRICT_CHECK-1}" "$PLUGINS/overlay" < <(plugin_conf "$host" "$network" overlay "${5:-.}")
}

# run_overlay …: like cni_run, but sets $status and $output
run_overlay() { run cni_run "$@"; }

# overlay_attach HOST NETWORK CONTAINER [FILTER]: a new container in a network; its result is in $output
overlay_attach() {
	container_new "$1" "$3"
	run_overlay ADD "$@"
	[[ $status -eq 0 ]] || { echo "ADD on $1: $output" >&2; netd_log "$1" >&2; return 1; }
}

overlay_detach() {
	run_overlay DEL "$@"
	[[ $status -eq 0 && -z $output ]] || { echo "DEL on $1: $output" >&2; return 1; }
}

# container_attach HOST NAME OPTION…: create a container and attach it with `heddle attach`
container_attach() {
	container_new "$1" "$2"
	heddle "$1" attach "${@:3}" "$2" >/dev/null
}

# container_serve HOST NAME SOCAT-ADDRESS [6]: a server on TCP port 80 until the test ends, such as "SYSTEM:echo hello" or PIPE
container_serve() {
	daemon_start "$1" "server-$2" ip netns exec "$2" socat "TCP${4:-}-LISTEN:80,fork,reuseaddr" "$3"
	wait_for_server tcp 80 in_container "$1" "$2"
}

# repair_watch HOST…: run what the heddle-repair unit runs
repair_watch() {
	local host
	for host; do
		host_background "$host" "$HEDDLE" --cni-plugin-path "$PLUGINS" repair --watch >>"$BATS_TEST_TMPDIR/repair-$host" 2>&1
		NETD_PIDS["repair $host"]=$!
	done
}

# update_unwatched HOST ARGUMENT…: heddle network update, which may fail because another host has containers and no watcher
update_unwatched() {
	local said
	said=$(heddle "$1" network update "${@:2}" 2>&1) || [[ $said == *'has not applied them to its running containers'* ]] || fail "$said"
}

status_is_good() {
	run_overlay STATUS "$@"
	[[ $status -eq 0 && -z $output ]] || { echo "STATUS on $1: $output" >&2; return 1; }
}

# container_address HOST CONTAINER FAMILY [IFNAME]: the address of eth0 or IFNAME, without prefix length
container_address() {
	in_container "$1" "$2" ip -j "-$3" address show dev "${4:-eth0}" scope global | jq -r '.[0].addr_info[0].local'
}

# The opposite of container_reaches HOST CONTAINER ADDRESS.  A drop is immediate.
container_misses() { unanswered in_container "$1" "$2" ping -q -c 1 -W 2 "$3"; }
container_reaches() { in_container "$1" "$2" ping -q -c 1 -W 10 "$3" >/dev/null; }
host_reaches() { on_host "$1" ping -q -c 1 -W 10 "$2" >/dev/null; }
# will_reach HOST CONTAINER ADDRESS, will_host_reach HOST ADDRESS: retry until it succeeds
will_reach() { wait_for in_container "$1" "$2" "${PING_ONCE[@]}" "$3" >/dev/null; }
will_host_reach() { wait_for on_host "$1" "${PING_ONCE[@]}" "$2" >/dev/null; }

# error_is CODE TEXT…: check the error of the plugin that run_overlay ran
error_is() {
	local code=$1 text
	shift
	[[ $status -ne 0 ]] || { echo "no error: $output" >&2; return 1; }
	[[ $(jq .code <<<"$output") == "$code" ]] || { echo "$output" >&2; return 1; }
	for text; do
		[[ $(jq -r .msg <<<"$output") == *"$text"* ]] || { echo "$output" >&2; return 1; }
	done
}

network_inspect() { netd_ask "$1" network.inspect "$(jq -nc --arg n "$2" '{name: $n}')"; }

# endpoints HOST NETWORK: print the endpoints that this node knows, one "container node" per line
endpoints() { network_inspect "$1" "$2" | jq -r '.endpoints[] | "\(.container) \(.node)"' | sort; }
endpoints_are() {
	local host=$1 network=$2
	shift 2
	[[ $(endpoints "$host" "$network") == "$(printf '%s\n' "$@" | sort)" ]]
}

# netd_refused HOST METHOD PARAMS TEXT: the control request fails with TEXT
netd_refused() {
	run netd_ask "$1" "$2" "$3"
	[[ $status -ne 0 && $output == *"$4"* ]] || { echo "$2: $output" >&2; return 1; }
}

# accept_in_all_chains HOST INTERFACE: what NetBird does to other programs' filter chains of the hooks forward and input
accept_in_all_chains() {
	on_host "$1" nft -j list chains | jq -r --arg link "$2" '.nftables[].chain // empty |
		select((.family | IN("ip", "inet")) and .type == "filter" and (.hook | IN("forward", "input"))) |
		"insert rule \(.family) \(.table) \(.name) " + ("iifname \($link)", "oifname \($link) ct state established,related") + " counter accept"' |
		on_host "$1" nft -f -
}
