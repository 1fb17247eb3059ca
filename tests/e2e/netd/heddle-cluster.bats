#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle cluster init, join, status and leave, and what the cluster's commands print at a terminal.
#
# covers: cli/cluster* cli/print/terminal-report.* cli/doctor/cluster-checks.h host/inventory/cut-off-endpoint.* lib/cni/netd-join.*
# covers: netd/cluster/join-methods.c cli/node-rows.c

# shellcheck disable=SC2016,SC2030,SC2031 # jq programs; bats runs each test in a subshell

load ../../lib/cluster
load ../../lib/nat
setup() { hosts_setup; }
teardown() { hosts_teardown; }

# at_terminal HOST ARGUMENT…: run heddle with a terminal
at_terminal() {
	script --quiet --return --command \
		"$(printf '%q ' nsenter --target "${HOST_PIDS[$1]}" --mount --net -- "$HEDDLE" "${@:2}")" /dev/null </dev/null | tr -d '\r'
}

# enter_token TOKEN HOST ARGUMENT…: the same, and enter the token at the prompt
enter_token() {
	timeout 120 python3 -c 'import os, pty, sys
def read(fd):
    if b"Token: " in (said := os.read(fd, 1024)):
        os.write(fd, sys.argv[1].encode() + b"\n")
    return said
pty.spawn(sys.argv[2:], read)' "$1" nsenter --target "${HOST_PIDS[$2]}" --mount --net -- "$HEDDLE" "${@:3}" </dev/null
}

@test "a host joins by the hint of init, status shows the cluster, and doctor names what leaving cuts off" {
	local hint token
	host_start a b
	netd_start a b
	run heddle a cluster status
	[[ $status -eq 1 && $output == *"heddle cluster init"* ]]

	hint=$(at_terminal a cluster init)
	grep -x "    heddle cluster join - $(host_ip a)" <<<"$hint"
	token=$(grep -x 'heddle-join-1-[^ ]*' <<<"$hint")
	heddle a network create --scope swarm web
	run heddle b cluster join - "$(host_ip a)" <<<"${token}x"
	[[ $status -eq 1 ]]
	[[ $(at_terminal b cluster join "$token") == *'a token and the address of a node are both needed'* ]]
	enter_token "$token" b cluster join "$(host_ip a)" | grep 'joined the cluster as node b'
	# No waiting: the network has arrived.
	container_attach b one --network web

	at_terminal b network rm web | grep -x 'heddle: network web still has containers: one.*'
	hint=$(at_terminal a node forget --dry-run b)
	[[ $hint == 'Node b has the state alive.'*'would be refused: node b is alive'* ]] || fail "$hint"
	at_terminal b node forget --dry-run b | grep -x 'It owns 10\..* of network web\.'
	at_terminal a node forget --dry-run --force b | grep '^It would be forgotten'
	heddle a node forget --dry-run b | jq_true '.state == "alive" and .last_key == false'

	at_terminal a token create | grep -x "    heddle cluster join - $(host_ip a)"
	[[ $(heddle a token create) =~ ^heddle-join-1-[^[:space:]]+$ ]]
	heddle a cluster status | grep 'heddle key seal b'
	at_terminal b key open "$(heddle a key seal b)" | grep 'now holds the cluster key'
	at_terminal a key rotate add | grep 'Next: heddle key rotate use'
	heddle a cluster status | grep -x 'Gossip key: .*(next: heddle key rotate use)'
	wait_for netd_counted a 'heddle_netd_handshakes_total{outcome="rekeyed"}' 1
	[[ -z $(heddle a key rotate use 2>&1) ]]
	heddle a cluster status | grep -x 'Gossip key: .*(next: heddle key rotate remove)'
	heddle a key rotate remove
	settle a b
	run heddle b cluster status
	[[ $status -eq 0 && $output == *"2 of 2 alive"*"no rotation in progress"*"No problems found." ]]
	grep -E "^a +alive +$(host_ip a):4794 +[0-9][^ ]+ +direct " <<<"$output"
	heddle b cluster status --json | jq_true '(.nodes | length) == 2 and .findings == [] and .cluster.name == "b"'

	run heddle b cluster leave
	[[ $status -eq 1 && $output == *"still has containers"* ]]
	at_terminal b cluster leave --force | grep 'are cut off'
	finding b 'container one is cut off from network web, because this host has left'
	on_host b sh -c "echo '$(host_ip a) first.test' >/run/hosts && mount --bind /run/hosts /etc/hosts"
	heddle a token create | on_host b tee /run/token >/dev/null
	heddle b cluster join /run/token first.test:4794
	heddle b cluster status | grep 'container one is cut off from network web'
	[[ $(heddle b ps --format '{{.Status}}') == disconnected ]]
	apply_fix b 'container one is cut off from network web'
	[[ $(heddle b ps --format '{{.Status}}') == alive ]]
	container_attach a two --network web
	will_reach b one "$(container_address a two 4)"
	[[ $(heddle b cluster status) != *"cut off"* ]]
}

@test "without a terminal init makes no token, and near misses name the right command" {
	host_start a
	netd_start a
	run heddle a cluster init --name first
	[[ $status -eq 0 && $output == *"as node first"* && $output != *heddle-join* ]]
	[[ -z $(heddle a token ls -q) ]]
	run heddle a cluster init
	[[ $status -eq 1 && $output == *"in a cluster already"* ]]
	[[ -z $(heddle a cluster leave 2>&1) ]]

	names() {
		run heddle a "${@:2}"
		[[ $status -eq 125 && $output == *"$1"* ]]
	}
	names "'heddle cluster init'" init
	names "'heddle cluster'" swarm init
	names "'heddle node forget'" node rm a
	names "'heddle cluster join'" netd join
	names "heddle cluster join - ADDRESS" cluster join --token x "$(host_ip a)"
	run netd_run a leave
	[[ $status -eq 1 && $output == *"heddle cluster leave"* ]]
}

@test "a member of the control group sees the status and creates networks, and network ls shows encryption" {
	host_start a
	netd_configure a "control-group = games"
	netd_start a
	# Through a descriptor: the user may have no access to the binary's directory.
	exec 8<"$NETD" 9<"$HEDDLE"
	as_member() { on_host a setpriv --reuid 65534 --regid games --clear-groups "$@"; }
	run as_member /proc/self/fd/8 --config /run/netd.conf init
	[[ $status -eq 1 && $output == *"run this command as root"*"heddle cluster init"* ]]
	run on_host a setpriv --reuid 65534 --regid 65534 --clear-groups /proc/self/fd/9 cluster status
	[[ $status -eq 1 && $output == *"members of the group heddle"* ]]

	as_member /proc/self/fd/9 cluster init
	run as_member /proc/self/fd/9 network create --scope swarm plain
	[[ $status -eq 0 && $output != *warning* ]]
	heddle a network create --scope swarm -o encrypted vault
	container_attach a one --network plain
	on_host a touch /run/docker.pid # a member needs no answer from Docker
	as_member /proc/self/fd/9 cluster status | tee /dev/stderr | grep -x 'No problems found.'
	on_host a rm /run/docker.pid
	as_member /proc/self/fd/9 service create --network plain hello
	as_member /proc/self/fd/9 service ls | grep hello
	as_member /proc/self/fd/9 service rm hello
	[[ $(as_member /proc/self/fd/9 network ls --filter scope=swarm | awk '{ print $NF }' | xargs) == "ENCRYPTED false true" ]]
	as_member /proc/self/fd/9 network rm vault
}

@test "with a tunnel, the hint has the outer address, status names the relay, and all overlays are encrypted" {
	needs_mixed_endpoints
	# This router is a symmetric NAT, so a relays between b and c.
	homes_start fully-random
	at_terminal a token create | grep -x "    heddle cluster join - $(host_ip a)"
	shows() { heddle b cluster status | grep -E "$1"; }
	wait_for shows '^a +alive .* direct '
	wait_for 60 shows '^c +alive .* relayed by a '
	heddle a network create --scope swarm web
	[[ $(heddle a network ls --filter name=web --format '{{.Encrypted}}') == true ]]
}

# renamed HOST HOST-NAME ARGUMENT…: run heddle under a host name that the running netd does not see
renamed() { on_host "$1" unshare --uts sh -ec 'echo "$0" >/proc/sys/kernel/hostname; exec "$@"' "$2" "$HEDDLE" "${@:3}"; }

@test "a node gets the present host name, unless --name or netd.conf gives one, and a member keeps its name" {
	local host
	host_start a b c d
	for host in a b c; do on_host "$host" touch /run/netd.conf; done
	netd_start a b c d
	renamed a Web_1.example.org cluster init
	renamed b web2 cluster join "$(token_create a)" "$(host_ip a)"
	renamed c web3 cluster join --name chosen "$(token_create a)" "$(host_ip a)"
	renamed d web4 cluster join "$(token_create a)" "$(host_ip a)"
	fails_with 'in a cluster already, as "web2"' renamed b other cluster join "$(token_create a)" "$(host_ip a)"
	netd_stop a
	netd_start a
	has_all_names() { [[ $(nodes a | xargs) == 'chosen alive d alive web-1 alive web2 alive' ]]; }
	wait_for has_all_names
}

@test "a join that a firewall rejects as prohibited names the ports to open" {
	local address
	cluster_start a
	host_start b
	netd_start b
	on_host a nft "table inet wall { chain in { type filter hook input priority 0; tcp dport $NETD_PORT reject with icmpx admin-prohibited; }; }"
	for address in "$(host_ip a)" "$(host_ip6 a)"; do
		fails_with "do firewalls let TCP and UDP $NETD_PORT through?" heddle b cluster join "$(token_create a)" "$address"
	done
	on_host a nft insert rule inet wall in tcp dport "$NETD_PORT" accept
	heddle b cluster join "$(token_create a)" "$(host_ip a)"
}
