#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# All that heddle changes on a host, step by step: sysctls, rules, routes, links, listening sockets, processes and files.
#
# golden/footprint-DRIVER.txt is the reviewed list.  For each new line, ask who owns the setting or port, who can newly reach
# what, and who restores it.  To regenerate the lists for review:
#
#	HEDDLE_GOLDEN=write bats tests/e2e/netd/footprint.bats && git diff tests/e2e/golden
#
# Each variant has a host of its own, and all take each step together, so that they wait for helpers to exit only once.
#
# covers: tests/e2e/golden/footprint-* tests/lib/py/footprint.py lib/kernel/host-settings.* lib/base/well-known-paths.h
# covers: debian/heddle.prerm

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # for inner shells; bats runs each test in a subshell
load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

SETTLE_SECONDS=15 # longer than an idle helper stays

# hardened_host NAME: it forwards nothing, and its chains drop by default
hardened_host() {
	host_start "$1"
	on_host "$1" sh -ec '
		ip address flush dev eth0 scope global
		ip address add 10.99.0.$0/24 dev eth0
		ip route add default via 10.99.0.254
		sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0
		for tool in iptables ip6tables; do
			$tool -P FORWARD DROP
			$tool -P INPUT DROP
			$tool -A INPUT -i lo -j ACCEPT
		done
		ip netns add c' "$HOSTS_MADE"
	case $DRIVER in
	docker)
		docker_host "$1"
		# heddle-docker --watch finds dockerd up to a second later, and its first pass creates these.
		wait_for on_host "$1" test -e /var/lib/heddle/docker.lock -a -e /etc/cni/net.d/.heddle.lock
		;;
	podman) podman5_host "$1" ;;
	*) on_host "$1" mount -t sysfs sysfs /sys ;;
	esac
	[[ $DRIVER != overlay ]] || netd_configure "$1"
	on_host "$1" "$PY_DIR/footprint.py" >"$BATS_TEST_TMPDIR/$1.sysctls"
	snapshot "$1"
	cp "$BATS_TEST_TMPDIR/$1".{now,first}
	cp "$BATS_TEST_TMPDIR/$1".{now,last}
}

snapshot() {
	on_host "$1" "$PY_DIR/footprint.py" "$BATS_TEST_TMPDIR/$1.sysctls" |
		sed -E 's/10\.99\.0\.[0-9]+/HOST/g' >"$BATS_TEST_TMPDIR/$1.now"
	((PIPESTATUS[0] == 0))
}

# changes HOST SINCE: what is gone (-) and what is new (+), compared with its first or last snapshot
changes() {
	snapshot "$1" || return
	diff --unchanged-line-format= --old-line-format='- %L' --new-line-format='+ %L' "$BATS_TEST_TMPDIR/$1".{"$2",now} || (($? == 1))
}

reviewed() { awk -v title="$1" '/^== / { on = $0 == title; next } on && NF' "$GOLDEN_FILE"; }

# is_as_reviewed HOST SINCE TITLE
is_as_reviewed() {
	changes "$1" "$2" >"$BATS_TEST_TMPDIR/changes" &&
		diff -u --label reviewed --label found <(reviewed "$3") "$BATS_TEST_TMPDIR/changes" >"$BATS_TEST_TMPDIR/difference" && return
	sleep 1	# a snapshot is costly
	return 1
}

# step NAME SINCE: run do_NAME for every variant, then wait for the reviewed state
step() {
	local host title
	for host in "${VARIANT_HOSTS[@]}"; do "do_$1" "$host" "${VARIANTS[${host#?}]}"; done
	[[ ${HEDDLE_GOLDEN:-} != write ]] || sleep "$SETTLE_SECONDS"
	for host in "${VARIANT_HOSTS[@]}"; do
		title="== ${VARIANTS[${host#?}]}: $1"
		[[ $2 == last ]] || title+=", compared with a fresh host"
		if [[ ${HEDDLE_GOLDEN:-} == write ]]; then
			{ echo "$title"; changes "$host" "$2"; echo; } >>"$BATS_TEST_TMPDIR/written.${host#?}"
		else
			grep -qxF "$title" "$GOLDEN_FILE"
			wait_for 20 is_as_reviewed "$host" "$2" "$title" || fail "$title" "$(cat "$BATS_TEST_TMPDIR/difference")"
		fi
		cp "$BATS_TEST_TMPDIR/$host".{now,last}
	done
}

is_engine() { [[ $DRIVER == docker || $DRIVER == podman ]]; }

# engine HOST ARGUMENT…: the command that manages this driver's networks
engine() {
	case $DRIVER in
	docker) docker "$@" ;;
	podman) podman5 "$@" ;;
	*) heddle "$@" ;;
	esac
}

do_found() { cluster_found "$1" >/dev/null; }

do_create() {
	local options=(--subnet 10.7.0.0/24)
	[[ $DRIVER != macvlan ]] || options+=(-o parent=eth0)
	[[ $2 != *ipv6* ]] || options+=(--ipv6 --subnet fd00:7::/64)
	[[ $2 != *internal* ]] || options+=(--internal)
	case $DRIVER in
	docker) network_new "$1" web "${options[@]}" ;;
	podman) podman5 "$1" network create --driver heddle "${options[@]}" web ;;
	*) heddle "$1" network create --driver "$DRIVER" "${options[@]}" web ;;
	esac >/dev/null
}

do_attach() {
	local options=()
	[[ $2 != *ports* ]] || options=(-p 8080:80 -p 5353:53/udp)
	if is_engine; then
		engine "$1" run --detach --name box --network web "${options[@]}" bb >/dev/null
	else
		wait_for on_host "$1" test -e /etc/cni/net.d/zz-heddle-web.conflist
		heddle "$1" attach --network web "${options[@]}" c >/dev/null
	fi
}

do_detach() {
	case $DRIVER in
	docker) docker "$1" rm --force box ;;
	podman) podman5 "$1" rm --force --time 0 box ;;
	*) heddle "$1" detach c ;;
	esac >/dev/null
}

# Simulate a power failure: copy a host's disk, with its container's records, to the new host bNUMBER, and start the units'
# programs there.  The old host continues with the next step.
do_boot() {
	on_host "a${1#b}" tar -C / -c var/lib etc/cni | on_host "$1" tar -C / -x
	on_host "$1" ip netns delete c
	if [[ $DRIVER == overlay ]]; then
		on_host "a${1#b}" cat /run/netd.conf | on_host "$1" tee /run/netd.conf >/dev/null
		netd_start "$1"
	fi
	heddle "$1" repair >/dev/null
}

do_rm() { engine "$1" network rm web >/dev/null; }

do_removal() {
	[[ $DRIVER != overlay ]] || netd_stop "$1"
	[[ $DRIVER != docker ]] || driver_end "$1"
	names_stop "$(networks_of "${HOST_PIDS[$1]}")"
	on_host "$1" env PATH="${HEDDLE%/*}:$PATH" CNI_PATH="$PLUGINS" sh -ec \
		'prerm=$1; set -- nothing; . "$prerm"; remove_unused' sh "$TOP_DIR/debian/heddle.prerm"
}

# footprint DRIVER VARIANT…
footprint() {
	local i booted=()
	DRIVER=$1 VARIANTS=("${@:2}") VARIANT_HOSTS=() GOLDEN_FILE=$GOLDEN/footprint-$1.txt
	for i in "${!VARIANTS[@]}"; do
		hardened_host "a$i"
		VARIANT_HOSTS+=("a$i")
		# An engine's boot needs systemd: docker-boot-systemd.bats.
		is_engine || { hardened_host "b$i"; booted+=("b$i"); }
	done
	[[ $DRIVER != overlay ]] || step found last
	step create last
	step attach last
	local running=("${VARIANT_HOSTS[@]}")
	VARIANT_HOSTS=("${booted[@]}")
	is_engine || step boot first
	VARIANT_HOSTS=("${running[@]}")
	step detach last
	step rm last
	step removal first
	[[ ${HEDDLE_GOLDEN:-} != write ]] || cat "$BATS_TEST_TMPDIR"/written.* | sed '$d' >"$GOLDEN_FILE"
}

@test "host footprint of the bridge driver" {
	footprint bridge plain ports ipv6 'ipv6 ports' internal 'ipv6 internal'
}

# A macvlan network publishes no ports, and cannot be internal.
# bats test_tags=slow
@test "host footprint of the macvlan driver" {
	footprint macvlan plain ipv6
}

@test "host footprint of the overlay driver" {
	footprint overlay plain ports 'ipv6 ports' 'ipv6 internal'
}

# bats test_tags=slow
@test "host footprint of the Docker driver" {
	need_dockerd
	[[ $(dockerd --version) == 'Docker version 28.'* ]] || skip "the list has the rules and processes of Docker 28"
	footprint docker 'ipv6 ports' internal
}

# bats test_tags=slow
@test "host footprint of the Podman driver" {
	need_podman5
	footprint podman 'ipv6 ports' internal
}
