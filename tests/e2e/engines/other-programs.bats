#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# other-programs - installing, running and purging heddle changes nothing for other programs' containers
#
# The hosts a and control run containers of the upstream plugins, of Docker's bridge and of netavark, and go through the same
# steps.  Only a gets heddle, with one container of its own.  After each step the host c must reach the same ports on both, and
# rules, routes and links must be the same.
#
# covers: host/attachments/attachment-origin.* cli/restore-host.c debian/heddle.{postinst,prerm,postrm}

# shellcheck disable=SC2016,SC2154 # for inner shells; the libraries set them

bats_require_minimum_version 1.5.0

load ../../lib/cluster
load ../../lib/engine

UPSTREAM=/usr/lib/cni
OWN_PORT=9000

setup() {
	need_dockerd
	need_podman5
	[[ -x $UPSTREAM/portmap ]] || skip "no upstream plugins in $UPSTREAM: install containernetworking-plugins"
	hosts_setup
	host_start a control c
}

teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

# ---- the bystanders: each function takes the host first -----------------------------------

on_both() { "$1" a "${@:2}"; "$1" control "${@:2}"; }

engines_start() {
	# Or dockerd sets the policy of FORWARD to DROP, which closes netavark's ports.
	on_host "$1" sysctl -qw net.ipv4.ip_forward=1
	dockerd_host "$1"
	podman5_host "$1"
	on_host "$1" mkdir -p /etc/cni/net.d
	jq -n '{cniVersion: "1.0.0", name: "theirs", plugins: [
		{type: "bridge", bridge: "theirs0", isDefaultGateway: true, ipMasq: true, ipam: {type: "host-local", subnet: "10.56.0.0/24"}},
		{type: "firewall"}, {type: "portmap", capabilities: {portMappings: true}}]}' |
		on_host "$1" tee /etc/cni/net.d/10-theirs.conflist >/dev/null
}

# upstream HOST ADD|DEL NAME PORT
upstream() {
	on_host "$1" env CNI_PATH=$UPSTREAM "$PY_DIR/run_conflist.py" "$2" /etc/cni/net.d/10-theirs.conflist /var/lib/cni "$3" "/run/netns/$3" "$4"
}

# serve HOST NAME: a namespace with a process that answers on port 80
serve() {
	container_new "$1" "$2"
	track_namespace "$1-$2" "$1" "$2"
	listen "$1-$2" 80
}

# containers_start HOST NAME N: one of each kind, with the ports N1 to N3
containers_start() {
	serve "$1" "$2"
	upstream "$1" ADD "$2" "${3}1"
	docker "$1" run --detach --name "$2" -p "${3}2:80" bb >/dev/null
	PLACE_PIDS[$1-$2-docker]=$(docker "$1" inspect -f '{{.State.Pid}}' "$2")
	podman5 "$1" run --detach --name "$2" -p "${3}3:80" bb >/dev/null
	PLACE_PIDS[$1-$2-podman]=$(podman5 "$1" inspect -f '{{.State.Pid}}' "$2")
	listen "$1-$2-docker" 80
	listen "$1-$2-podman" 80
}

# containers_remove HOST NAME N
containers_remove() {
	upstream "$1" DEL "$2" "${3}1"
	on_host "$1" ip netns delete "$2"
	docker "$1" rm --force "$2" >/dev/null
	podman5 "$1" rm --force --time 0 "$2" >/dev/null
	unset "PLACE_PIDS[$1-$2]" "PLACE_PIDS[$1-$2-docker]" "PLACE_PIDS[$1-$2-podman]"
}

firewall_flush() { on_host "$1" sh -ec 'iptables-save >/run/saved4; ip6tables-save >/run/saved6; nft flush ruleset'; }

firewall_restore() {
	on_host "$1" sh -ec 'iptables-restore </run/saved4; ip6tables-restore </run/saved6'
	podman5 "$1" network reload --all >/dev/null
}

# ---- comparing ----------------------------------------------------------------------------

# open_ports HOST: for each port that answers, what the container sees; so it must also be the same container
open_ports() {
	local port answer
	for port in 80{0,1}{1,2,3}; do
		answer=$(at c "$PY_DIR/addresses.py" tcp "$(host_ip "$1")" "$port" 2)
		[[ $answer == nothing ]] || echo "$port $answer"
	done
}

network_state() {
	local place
	on_host "$1" sh -ec 'for tool in iptables ip6tables; do for table in filter nat raw mangle; do $tool -t $table -S; done; done
		nft list tables | sort | while read -r table; do
			case $table in *" ip "* | *" ip6 "*) ;; *heddle*) echo "$table" ;; *) nft --stateless list $table ;; esac
		done
		ip rule; ip route | grep -v "dev eth0"
		ip -j link | jq -r ".[] | [.ifname, .master, .mtu, .operstate] | @tsv" | sed -E "s/^veth[0-9a-f]+/veth/" | sort
		for bridge in theirs0 docker0 podman0; do grep -r "" /proc/sys/net/ipv4/conf/$bridge | sort; done
		cat /proc/sys/net/ipv4/ip_forward; ls /var/lib/cni/networks/theirs /var/lib/cni/results | grep -v "^own-"'
	for place in $(printf '%s\n' "${!PLACE_PIDS[@]}" | grep "^$1-" | grep -v own | sort); do
		at "$place" sh -c 'ip -4 -br address | sed "s/@if[0-9]*//" | tr -s " "; ip route'
	done
}

# describe HOST: without the engines' random IDs, and without the lines that match $HEDDLES_OWN
describe() {
	{ open_ports "$1"; network_state "$1"; } | sed -E 's/[0-9a-f]{64}/ID/g' | grep -vE "${HEDDLES_OWN:-^$}"
}

# hosts_agree [PORT…]: these ports answer
hosts_agree() {
	describe a >"$BATS_TEST_TMPDIR/a"
	describe control >"$BATS_TEST_TMPDIR/control"
	diff -u "$BATS_TEST_TMPDIR"/{control,a} || return
	(($# == 0)) || diff <(printf '%s\n' "$@") <(grep -oE '^80[01][123]' "$BATS_TEST_TMPDIR/a")
}

# ---- heddle on host a -----------------------------------------------------------------------

# maintainer_script NAME ARGUMENT…
maintainer_script() { on_host a env PATH="${HEDDLE%/*}:$PODMAN5_PATH:$PATH" CNI_PATH="$PLUGINS:$UPSTREAM" sh "$TOP_DIR/debian/heddle.$1" "${@:2}"; }

# The watcher has handled earlier events once it has restored the port of heddle's container.
wait_for_watcher() {
	wait_for connects c "$(host_ip a)" $OWN_PORT
	on_host a nft flush map inet heddle port4
	wait_for connects c "$(host_ip a)" $OWN_PORT
}

# bats test_tags=slow
@test "containers of upstream's plugins, Docker's bridge and netavark behave as on a host without heddle" {
	on_both engines_start
	on_both containers_start first 800
	on_both containers_start second 801
	wait_for hosts_agree 800{1,2,3} 801{1,2,3}

	echo "installation"
	maintainer_script postinst configure ''
	driver_start a
	repair_watch a
	HEDDLES_OWN='heddle|0x2000000|^h[bv]|dev hb-|^$'
	heddle a network create --subnet 10.57.0.0/24 own
	serve a own
	heddle a attach --network own -p $OWN_PORT:80 own
	wait_for_watcher
	wait_for hosts_agree 800{1,2,3} 801{1,2,3}

	echo "churn: new containers take the ports of removed ones"
	on_both containers_remove second 801
	wait_for_watcher
	wait_for hosts_agree 800{1,2,3}
	on_both containers_start third 801
	wait_for_watcher
	wait_for hosts_agree 800{1,2,3} 801{1,2,3}

	echo "firewall reload"
	on_both firewall_flush
	wait_for_watcher
	wait_for hosts_agree
	on_both firewall_restore
	wait_for_watcher
	wait_for hosts_agree 800{1,2,3} 801{1,2,3}

	echo "upgrade"
	maintainer_script postinst configure 3.0.0
	wait_for hosts_agree 800{1,2,3} 801{1,2,3}
	[[ $(our_elements a | grep -vc ' own ') == 0 ]]
	run ! grep theirs "$BATS_TEST_TMPDIR/repair-a"

	echo "purge"
	heddle a detach own
	heddle a network rm own
	kill_and_wait "${NETD_PIDS[repair a]}"
	driver_end a
	names_stop "$(networks_of "${HOST_PIDS[a]}")"
	run -0 maintainer_script prerm remove
	[[ -z $output ]] || fail "$output"
	maintainer_script postrm purge
	HEDDLES_OWN=
	wait_for hosts_agree 800{1,2,3} 801{1,2,3}
}
