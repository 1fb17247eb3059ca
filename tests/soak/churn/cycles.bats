#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# make soak-churn: the daemons use no more after all cycles of a run than after a tenth of them, and the watcher repairs nothing.
#
# Each cycle has new names and ports.  The container `resident` keeps the relay, the DNS server and the logger running.
# SCALE is the percentage of the cycles.  The log has both measurements.

# shellcheck disable=SC2154,SC2317 # tests/lib sets variables; callbacks
load ../../lib/cluster
load ../../lib/engine

setup() {
	[[ ${SCALE:=100} =~ ^[1-9][0-9]*$ ]] || fail "SCALE=$SCALE is not a percentage: use a whole number such as 5"
	# shellcheck disable=SC2034 # for host.bash
	HOLD_SECONDS=86400
	hosts_setup
}

teardown() {
	docker_teardown
	hosts_teardown
}

start_resident() {
	stub_resolver a
	heddle a network create --allow-egress '*.example.org' base >/dev/null
	container_attach a resident --network base -p 8080:80 -p 8080:80/udp
	track_namespace resident a resident
	listen resident 80
	repair_watch "${!HOST_PIDS[@]}"
}

measure() {
	local host hosts=()
	for host in "${!HOST_PIDS[@]}"; do hosts+=("$host=${HOST_PIDS[$host]}"); done
	"$BATS_TEST_DIRNAME/usage.py" measure "${PLUGINS%/*}" "${hosts[@]}"
}

# is_steady FILE: nothing in it has changed during a period of the daemons' housekeeping, which is 5 s
is_steady() {
	measure >"$1" && sleep 6 && cmp -s <(grep -v kB "$1") <(measure | grep -v kB)
}

# has_not_grown BEFORE AFTER NETD_KB
has_not_grown() { is_steady "$2" && "$BATS_TEST_DIRNAME/usage.py" compare "$@" 2>"$BATS_TEST_TMPDIR/grown"; }

# churn CYCLES FUNCTION [CLEANUP [NETD_BYTES]]: calls FUNCTION with each number from 0, and CLEANUP before both measurements.
# netd may keep NETD_BYTES for each cycle.
churn() {
	local daemon cycle cycles=$(($1 * SCALE / 100)) before=$BATS_TEST_TMPDIR/before after=$BATS_TEST_TMPDIR/after
	((cycles >= 3)) || cycles=3
	for ((cycle = 0; cycle * 10 < cycles; cycle++)); do "$2" "$cycle"; done
	"${3:-:}"
	wait_for is_steady "$before"
	for daemon in heddle heddle-{log,names,ports} ports-keeper; do grep -q "^a $daemon " "$before" || fail "$daemon is not measured"; done
	for (( ; cycle < cycles; cycle++)); do "$2" "$cycle"; done
	"${3:-:}"
	wait_for has_not_grown "$before" "$after" $((cycles * ${4:-0} / 1024)) || fail "after $cycles cycles: $(<"$BATS_TEST_TMPDIR/grown")"
	awk '{ key = $1 " " $2 " " $3 } NR == FNR { was[key] = $4; next } { print "#", key, was[key] + 0, "->", $4 }' "$before" "$after" >&3
	not grep -v '^updated ' "$BATS_TEST_TMPDIR"/repair-?
}

port_of() { echo $((10000 + $1 % 20000)); }
remove_container() { heddle "$1" detach "$2" >/dev/null && on_host "$1" ip netns delete "$2"; }
# can_resolve CONTAINER NAME [OPTION…]
can_resolve() { [[ $(in_container a "$1" "$PY_DIR/dns.py" lookup "$2" A "${@:3}") == 'NOERROR '* ]]; }

@test "containers with names and ports, of which every tenth ends without a DEL" {
	one_container() {
		container_attach a "job$1" --network base --alias "alias$1" -p "$(port_of "$1"):80" -p "$(port_of "$1"):80/udp"
		can_resolve resident "alias$1"
		can_resolve "job$1" "host$1.example.org"
		[[ $(in_container a "job$1" "$PY_DIR/addresses.py" tcp "$resident" 80 20) != nothing ]]
		# The list refuses this connection, and the logger records it.
		[[ $(in_container a "job$1" "$PY_DIR/addresses.py" tcp "$(host_ip a)" "$(port_of $(($1 + 1)))" 0.1) == nothing ]]
		if (($1 % 10 == 0)); then on_host a ip netns delete "job$1"; else remove_container a "job$1"; fi
	}
	is_collected() { heddle a gc --own >/dev/null && [[ $(heddle a ps) != *job* ]]; }
	collect() { wait_for is_collected; }
	host_start a
	start_resident
	resident=$(container_address a resident 4)
	churn 2000 one_container collect
}

@test "networks with a list and a published port, of which every second is updated" {
	one_network() {
		heddle a network create --allow-egress "host$1.example.org" -o "com.docker.network.bridge.name=project$1" "project$1" >/dev/null
		container_attach a "job$1" --network "project$1" -p "$(port_of "$1"):80"
		can_resolve "job$1" "host$1.example.org"
		(($1 % 2)) || heddle a network update --allow-egress-add "more$1.example.org" "project$1" >/dev/null
		# Most networks are gone before the relay's timer finds them.
		(($1 % 10 != 2)) || wait_for is_watched "/proc/sys/net/ipv4/conf/project$1/route_localnet" on_host a
		remove_container a "job$1"
		heddle a network rm "project$1" >/dev/null
	}
	host_start a
	start_resident
	churn 670 one_network
}

@test "overlay containers on two nodes, with services and key rotations" {
	one_task() {
		local step host
		(($1 % 5)) || heddle a service create --network blue -p "$(port_of "$1"):80" "service$1" >/dev/null
		for host in a b; do container_attach $host "job$1$host" --network blue; done
		will_reach a "job$1a" "$(container_address b "job$1b" 4)"
		for host in a b; do remove_container $host "job$1$host"; done
		(($1 % 5)) || heddle a service rm "service$1" >/dev/null
		(($1 % 25)) || for step in add use remove; do wait_for heddle a key rotate $step >/dev/null; done
	}
	cluster_start a b
	start_resident
	heddle a network create --scope swarm blue
	network_everywhere blue a b
	for host in a b; do container_attach $host "resident-$host" --network blue; done
	# A removed service leaves a tombstone and grants ("Growth" in docs/internals/gossip.md), and containers fill the gossip ring.
	churn 1000 one_task : 1024
}

@test "Docker projects of a network and two containers" {
	one_project() {
		network_new a "project$1" -o allow-egress=internet
		run_on a "web$1" "project$1" -p "$(port_of "$1"):80"
		run_tracked "client$1" "project$1"
		wait_for resolves "client$1" "web$1" "$(docker_ip a "web$1" "project$1")"
		docker a network connect open "client$1"
		docker a network disconnect open "client$1"
		docker a rm --force "web$1" "client$1" >/dev/null
		docker a network rm "project$1" >/dev/null
	}
	need_dockerd
	host_start a
	docker_host a
	network_new a open
	run_on a proxy open
	start_resident
	churn 100 one_project
}

@test "DHCP leases" {
	one_lease() { container_attach a "job$1" --network lan && remove_container a "job$1"; }
	host_start a router
	printf '%s\n' 'interface eth0' 'start 10.99.0.20' 'end 10.99.0.250' 'max_leases 231' 'lease_file /run/leases' 'option subnet 255.255.255.0' |
		on_host router tee /run/udhcpd.conf >/dev/null
	daemon_start router udhcpd busybox udhcpd -f -a 10 /run/udhcpd.conf
	wait_for_server udp 67 on_host router
	daemon_start a dhcp "$PLUGINS/dhcp" daemon
	wait_for socket_listens a /run/cni/dhcp.sock
	start_resident
	heddle a network create --driver macvlan -o parent=eth0 lan
	churn 400 one_lease
}

@test "relayed connections and DNS queries" {
	one_burst() {
		on_host a "$BATS_TEST_DIRNAME/traffic.py" 8080
		printf 'resident host%s.example.org A: NOERROR 192.0.2.7\n' "$1-"{1..107} | on_host a "$PY_DIR/dns.py" ask /run/netns/
	}
	has_no_flows() { [[ -z $(on_host a ss -Hun state established 'dport = :80') ]]; }
	wait_for_idle_flows() { wait_for 120 has_no_flows; }
	host_start a
	start_resident
	churn 150 one_burst wait_for_idle_flows
}
