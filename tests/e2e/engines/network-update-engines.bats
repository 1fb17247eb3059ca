#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle network update under containers of Docker and Podman.  Host b is a machine outside.
#
# covers: host/update/{host-checks,local-network,restarts}.* lib/network/update.* host/networks/netavark.*

# shellcheck disable=SC2016,SC2154 # jq programs; variables of the libraries

load ../../lib/cluster
load ../../lib/engine
load compose

HOST=10.99.0.1 OUTSIDE=10.99.0.2

setup() {
	need_dockerd
	need_podman5
	hosts_setup
	PATH=$PODMAN5_PATH:$PATH
	host_start a b
	podman5_host a
	podman5_install_driver a
	docker_host a
}

teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

update() { heddle a network update "$@" >"$BATS_TEST_TMPDIR/printed" 2>&1 || { cat "$BATS_TEST_TMPDIR/printed"; false; }; }
printed() { grep -qF -e "$1" "$BATS_TEST_TMPDIR/printed" || fail "should print '$1': $(<"$BATS_TEST_TMPDIR/printed")"; }

# refused TEXT ARGUMENT…
refused() {
	run heddle a network update "${@:2}"
	[[ $status == 1 && $output == *"$1"* ]] || fail "should be refused with '$1': $output"
}

# podman_on NAME NETWORK [OPTION…]: start a container, which `at` can enter
podman_on() {
	podman5 a run --detach --name "$1" --network "$2" --stop-signal KILL "${@:3}" bb >/dev/null
	PLACE_PIDS[$1]=$(podman5 a inspect -f '{{.State.Pid}}' "$1")
}

mtus() { local name; for name; do at "$name" ip -j link show eth0 | jq '.[0].mtu'; done | sort -u | xargs; }

# limits: "COUNT RATE" for the rates of the host's tbf qdiscs
limits() { on_host a tc qdisc show | sed -n 's/^qdisc tbf .* rate \([^ ]*\) .*/\1/p' | sort | uniq -c | xargs; }

# stream_begin FROM TO ADDRESS: a TCP connection to a server that echoes
stream_begin() {
	nsenter --target "${PLACE_PIDS[$2]}" --net -- socat TCP4-LISTEN:7001 PIPE >/dev/null 2>&1 3>&- 4>&- &
	echo $! >>"$BATS_TEST_TMPDIR/listeners"
	disown
	wait_for_server tcp 7001 at "$2"
	coproc STREAM { exec nsenter --target "${PLACE_PIDS[$1]}" --net -- socat - "TCP4:$3:7001" 3>&- 4>&-; }
	echo "$STREAM_PID" >>"$BATS_TEST_TMPDIR/listeners"
	stream_flows
}

# The line fills several packets of any MTU that the test sets.
stream_flows() {
	local line echoed
	printf -v line '%030000d' $((++LINES_SENT))
	echo "$line" >&"${STREAM[1]}"
	read -r -t 60 echoed <&"${STREAM[0]}" && [[ $echoed == "$line" ]]
}

leaves_as() { [[ $(connect d1 "$OUTSIDE" 7000) == "$1 to "* && $(connect p1 "$OUTSIDE" 7000) == "$1 to "* ]]; }

# bats test_tags=slow
@test "a TCP stream from a Docker to a Podman container survives every live change that does not forbid it" {
	change() {
		update "$@" web
		stream_flows || fail "the stream has ended after: $*"
	}
	heddle a network create --subnet 10.60.0.0/24 web >/dev/null
	on_host a ip address add 10.99.0.11/32 dev lo
	on_host b ip route add 10.60.0.0/24 via "$HOST"
	on_host b ip route add 10.99.0.11/32 via "$HOST"
	run_on a d1 web --ip 10.60.0.2 -p 8080:7000
	track d1
	podman_on p1 web --ip 10.60.0.3
	listen b 7000
	listen d1 7000
	stream_begin d1 p1 10.60.0.3

	for mtu in 1300 9000 576; do
		change -o mtu=$mtu
		[[ $(mtus d1 p1) == "$mtu" ]]
	done
	change --opt-rm mtu
	[[ $(mtus d1 p1) == 1500 ]]
	change -o outbound_addr4=10.99.0.11
	leaves_as 10.99.0.11
	change --opt-rm outbound_addr4 -o ip-masq=false
	[[ $(connect d1 "$OUTSIDE" 7000) == '10.60.0.2 to '* ]]
	change -o ip-masq=true
	leaves_as "$HOST"
	change -o ingress_rate=10mbit -o egress_rate=20mbit
	[[ $(limits) == '2 10Mbit 2 20Mbit' ]]
	change -o fastpath=force
	change -o mtu=1400 -o egress_rate=30mbit
	[[ $(limits) == '2 10Mbit 2 30Mbit' ]]
	change --opt-rm ingress_rate --opt-rm egress_rate
	[[ -z $(limits) ]]
	change --opt-rm fastpath
	change -o relay=off
	change -o relay=force --label team=a
	[[ $(podman5 a network inspect -f '{{.Labels.team}} {{.Options.mtu}}' web) == 'a 1400' ]]

	change --internal
	[[ $(connect_briefly d1 "$OUTSIDE" 7000) == nothing && $(connect_briefly p1 "$OUTSIDE" 7000) == nothing ]]
	[[ $(podman5 a network inspect -f '{{.Internal}}' web) == true ]]
	change --internal=false
	leaves_as "$HOST"
	connects b "$HOST" 8080
	change --ipv6 --ip-range 10.60.0.128/25
	printed 'restart d1 eth0 of web'
	printed 'restart p1 eth0 of web'

	# Docker's entry is outdated now, and its new containers follow the conflist.
	run_on a d2 web
	track d2
	podman_on p2 web
	[[ $(mtus d2 p2) == 1400 && $(docker_ip a d2 web) == 10.60.0.1[2-9][0-9] && -n $(at p2 ip -6 address show eth0 scope global) ]]
	update -o icc=false web
	[[ $(connect_briefly p2 10.60.0.2 7000) == nothing ]]
	update -o icc=true web
	connects p2 10.60.0.2 7000
	[[ $(heddle a repair --dry-run) == 'nothing to repair'* ]]
}

@test "--internal is refused where Docker would not follow it" {
	heddle a network create web >/dev/null
	run_on a published web -p '[::1]:8090:80' -p 8080:80
	update --internal web
	docker a rm --force published >/dev/null

	heddle a network create --internal closed >/dev/null
	docker a create --name stopped --network closed bb >/dev/null
	refused 'container stopped of Docker refers to it' --internal=false closed
	docker a rm stopped >/dev/null
	update --internal=false --subnet fd60::/64 closed
	[[ $(docker a network inspect -f '{{.Internal}} {{.EnableIPv6}}' closed) == 'false true' ]]
	listen b 7000
	run_on a open closed
	track open
	connects open "$OUTSIDE" 7000

	network_new a own --internal
	wait_for heddle a network inspect own >/dev/null
	refused "Docker's network own was created as internal" --internal=false own
}

@test "a Compose file's options limit bandwidth, can be updated, and return with compose down and up" {
	local host app
	need_compose
	cat >"$BATS_TEST_TMPDIR/shop.yaml" <<-'END'
		services:
		  app: {image: bb, stop_signal: SIGKILL}
		networks:
		  default:
		    driver: heddle
		    driver_opts: {ingress_rate: 10mbit, egress_rate: 5mbit, mtu: 1400}
	END
	compose a shop up --detach
	[[ $(limits) == '1 10Mbit 1 5Mbit' ]]
	track shop-app-1
	host=/proc/${HOST_PIDS[a]}/ns/net app=/proc/${PLACE_PIDS[shop-app-1]}/ns/net
	"$PY_DIR/rate_limit.py" "$host" "$app" "$(docker_ip a shop-app-1 shop_default)" 10000000
	"$PY_DIR/rate_limit.py" "$app" "$host" "$HOST" 5000000

	update -o ingress_rate=20mbit -o mtu=1300 shop_default
	printed 'put the new ones into the Compose file'
	[[ $(limits) == '1 20Mbit 1 5Mbit' && $(heddle a doctor) != *ignores* ]]
	compose a shop up --detach --force-recreate
	track shop-app-1
	[[ $(mtus shop-app-1) == 1300 ]]

	compose a shop down
	compose a shop up --detach
	track shop-app-1
	[[ $(limits) == '1 10Mbit 1 5Mbit' && $(mtus shop-app-1) == 1400 ]]
}

@test "a network that Podman created from a Quadlet file limits bandwidth, and is updated in Podman's file" {
	local command
	mkdir "$BATS_TEST_TMPDIR/units"
	printf '%s\n' '[Network]' NetworkName=own Driver=heddle Subnet=10.61.0.0/24 IPRange=10.61.0.64/26 Options=egress_rate=5mbit \
		>"$BATS_TEST_TMPDIR/units/own.network"
	command=$(QUADLET_UNIT_DIRS=$BATS_TEST_TMPDIR/units "$PODMAN5_DIR/libexec/podman/quadlet" -dryrun -no-kmsg-log |
		sed -n 's/^ExecStart=[^ ]* //p')
	# shellcheck disable=SC2086 # the words of a command
	podman5 a $command >/dev/null
	podman_on p1 own
	[[ $(limits) == '1 5Mbit' ]]

	update -o mtu=1300 -o egress_rate=7mbit --label team=a --ip-range 10.61.0.128/25 own
	[[ $(podman5 a network inspect -f '{{.Labels.team}} {{.Options.mtu}}' own) == 'a 1300' ]]
	podman_on p2 own
	[[ $(limits) == '2 7Mbit' && $(mtus p1 p2) == 1300 && $(at p2 ip -br address show eth0) == *' 10.61.0.1'[23][0-9]/24* ]]
	refused 'has no auxiliary addresses' --aux-address a=10.61.0.9 own

	podman5 a network create --driver heddle --subnet 10.62.0.0/24 --ip-range 10.62.0.100-10.62.0.150 bounded
	update --label team=a bounded
	[[ $(podman5 a network inspect bounded) == *10.62.0.100*10.62.0.150* ]]
	update --ip-range 10.62.0.0/24 bounded
	podman_on p3 bounded
	[[ $(at p3 ip -br address show eth0) == *' 10.62.0.2/24'* ]]
}
