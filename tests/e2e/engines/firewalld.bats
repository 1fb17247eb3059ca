#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# firewalld - the firewall plugin with a real firewalld, on a private D-Bus, in the host's namespace (see lib/firewall.bash for the
# topology)
#
# covers: lib/firewall/coexist/firewalld{,-zones}.* libexec/heddle-firewalld.c cli/doctor/firewalld.c init/firewalld/*

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/command
load ../../lib/injection
load ../../lib/firewall

setup() {
	local program
	for program in firewalld firewall-cmd dbus-daemon; do
		command -v "$program" >/dev/null || skip "no $program"
	done
	firewall_setup
	bus_start
}
teardown() { lab_teardown; }

# The bus and firewalld's files are private to this test.
bus_start() {
	export DBUS_SYSTEM_BUS_ADDRESS=unix:path=$BATS_TEST_TMPDIR/bus
	cat >"$BATS_TEST_TMPDIR/bus.conf" <<-END
		<!DOCTYPE busconfig PUBLIC "-//freedesktop//DTD D-BUS Bus Configuration 1.0//EN"
			"http://www.freedesktop.org/standards/dbus/1.0/busconfig.dtd">
		<busconfig>
			<type>system</type>
			<listen>$DBUS_SYSTEM_BUS_ADDRESS</listen>
			<policy context="default">
				<allow user="*"/><allow own="*"/>
				<allow send_destination="*"/><allow receive_sender="*"/>
			</policy>
		</busconfig>
	END
	dbus-daemon --config-file="$BATS_TEST_TMPDIR/bus.conf" --nofork 2>"$BATS_TEST_TMPDIR/bus.log" 3>&- &
	bus_pid=$!
	lab_kill_later "$bus_pid"
	wait_for 30 test -S "$BATS_TEST_TMPDIR/bus"
}

firewalld_runs() { firewall-cmd --state >/dev/null 2>&1; }

# firewalld_start [ROOT]: the machine's firewalld, or the one that is unpacked in ROOT
# A private mount namespace, since it writes to /run.  Not through in_ns, so that the PID is firewalld's.
firewalld_start() {
	local dir=$BATS_TEST_TMPDIR/firewalld
	mkdir -p "$dir"
	nsenter --net="$(netns_path host)" -- unshare -m bash -ec 'mount -t tmpfs none /run
		[[ -z $1 ]] || mount -t overlay usr -o "lowerdir=$1/usr:/usr" /usr
		exec firewalld --nofork --nopid --system-config "$0" --log-target file --log-file "$0/log"' "$dir" "${1:-}" >"$dir/out" 2>&1 3>&- &
	firewalld_pid=$!
	lab_kill_later "$firewalld_pid"
	wait_for 120 firewalld_runs
}

# Simulate a crash: its rules stay.
firewalld_kill() {
	kill -KILL "$firewalld_pid"
	wait "$firewalld_pid" 2>/dev/null || :
}

# sources [ZONE]: print the zone's sources, one per line
sources() { firewall-cmd --zone="${1:-trusted}" --list-sources | tr ' ' '\n' | grep . | sort || :; }

@test "default backend: with firewalld running, ADD adds addresses as zone sources and DEL removes them" {
	firewalld_start
	keys[a]='.backend = ""'
	firewall_join c1 a
	cannot_reach c1 203.0.113.2
	firewall_admit c1 a
	assert_ok
	assert_sees_outside c1
	[[ $(sources) == "$(joined_ip4 c1)/32"$'\n'"$(joined_ip6 c1)/128" ]] || fail "sources: $(sources)"
	firewall_check c1 a
	assert_silent
	firewall_admit c1 a
	assert_ok
	firewall-cmd --zone=trusted --remove-source="$(joined_ip4 c1)/32"
	firewall_check c1 a
	assert_error 100 "$(joined_ip4 c1)/32"
	firewall_admit c1 a
	assert_ok
	firewall_attach c2 a
	cni DEL firewall "$(firewall_conf a)" c1 "" eth0
	assert_silent
	[[ $(sources) == "$(joined_ip4 c2)/32"$'\n'"$(joined_ip6 c2)/128" ]] || fail "sources: $(sources)"
	firewall_leave c2 a
	firewall_leave c2 a
	[[ -z $(sources) ]] || fail "sources: $(sources)"
	assert_no_firewall_state
}

# bats test_tags=slow
@test "backend firewalld: the configured zone, GC, and firewalld's errors" {
	firewalld_start
	keys=([a]='.backend = "firewalld" | .firewalldZone = "work"' [b]='.backend = "firewalld" | .firewalldZone = "nowhere"')
	firewall_attach c1 a
	firewall_attach c2 a
	[[ $(sources work | wc -l) == 4 && -z $(sources) ]] || fail "sources: $(sources work)"
	container_exit c1
	cni_gc "$(firewall_conf a)" c2/eth0
	assert_silent
	[[ $(sources work) == "$(joined_ip4 c2)/32"$'\n'"$(joined_ip6 c2)/128" ]] || fail "sources: $(sources work)"
	firewall_join c3 b
	firewall_admit c3 b
	assert_error 5 INVALID_ZONE nowhere
	# The config names another zone by now.
	keys[a]='.backend = "firewalld" | .firewalldZone = "home"'
	container_exit c2
	cni_gc "$(firewall_conf a)"
	assert_silent
	[[ -z $(sources work) ]] || fail "sources: $(sources work)"
	assert_no_firewall_state
	cni STATUS firewall "$(firewall_conf a)"
	assert_silent
}

@test "a source that another container added stays with that container" {
	firewalld_start
	keys[a]='.backend = "firewalld"'
	policies[a]=open
	firewall_attach c1 a
	firewall_join c3 b
	keys[b]=${keys[a]}
	results[c3]=$(jq -c --argjson ips "$(jq .ips <<<"${results[c1]}")" '.ips = $ips' <<<"${results[c3]}")
	firewall_admit c3 b
	assert_error 999 "$(joined_ip4 c1)" "c1 eth0"
	firewall_leave c3 b
	[[ $(sources | wc -l) == 2 ]] || fail "sources: $(sources)"
	assert_sees_outside c1
}

@test "without firewalld the default backend is nftables and backend firewalld fails, except for DEL" {
	keys[a]='.backend = ""'
	firewall_attach c1 a
	assert_sees_outside c1
	[[ -z $(firewall_elements zoned4) ]]
	firewall_leave c1 a
	keys[a]='.backend = "firewalld"'
	firewall_admit c1 a
	assert_error 50 firewalld bus
	cni STATUS firewall "$(firewall_conf a)"
	assert_error 50 firewalld
	firewalld_start
	firewall_admit c1 a
	assert_ok
	firewalld_kill
	firewall_check c1 a
	assert_error 50 firewalld
	firewall_leave c1 a
	assert_no_firewall_state
	# Its rules are present, but the daemon is not running.
	keys[a]='.backend = ""'
	firewall_admit c1 a
	assert_ok
	[[ -z $(firewall_elements zoned4) ]]
}

@test "an unresponsive bus or firewalld is named in the error, until it responds" {
	local pid
	firewalld_start
	keys[a]='.backend = ""'
	firewall_join c1 a
	for pid in "$bus_pid" "$firewalld_pid"; do
		kill -STOP "$pid"
		# The second call knows of the first.
		for _ in 1 2; do
			firewall_admit c1 a
			assert_error 11 "systemctl status $(ps -o comm= "$pid" | cut -d- -f1)"
		done
		capture env --block-signal "$PLUGINS/heddle-firewalld" query trusted 192.0.2.1/32
		[[ $status == 4 ]] || fail "it should end by itself with signals blocked, too"
		kill -CONT "$pid"
		wait_for 60 is_admitted c1 a
		firewall_leave c1 a
	done
	! grep -qs "$DBUS_SYSTEM_BUS_ADDRESS" /run/heddle/silent-* || fail "they have answered"
}

# bats test_tags=slow
@test "an address saved in firewalld's permanent settings is removed with its container" {
	firewalld_start
	keys[a]='.backend = ""'
	firewall_attach c1 a
	firewall_attach c2 a
	firewall-cmd --permanent --zone=trusted --add-source=198.51.100.0/24
	firewall-cmd --zone=trusted --add-source=198.51.100.0/24
	firewall-cmd --runtime-to-permanent
	firewall_leave c1 a
	firewall-cmd --reload
	[[ $(sources) == "$(joined_ip4 c2)/32"$'\n'"198.51.100.0/24"$'\n'"$(joined_ip6 c2)/128" ]] || fail "sources: $(sources)"
	assert_sees_outside c2
}

# bats test_tags=slow
@test "heddle gc finds stale sources after a power-off, and keeps the administrator's" {
	heddle_setup
	firewalld_start
	in_ns host "${HEDDLE_CMD[@]}" network create --subnet 10.55.0.0/24 lan
	in_ns host "${HEDDLE_CMD[@]}" attach --network lan "$(netns_name c1)"
	firewall-cmd --permanent --zone=trusted --add-source=10.55.0.77/32 --add-source=198.51.100.7/32
	firewall-cmd --reload
	in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" repair
	capture in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" gc
	[[ $out == "removed firewalld source 10.55.0.77/32 of lan: no container uses it" ]] || fail "it should remove one source"
	firewall-cmd --reload
	in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" repair
	[[ $(sources) == 10.55.0.2/32$'\n'198.51.100.7/32 ]] || fail "sources: $(sources)"

	host_heddle network create --subnet 10.56.0.0/24 office
	edit_network office '.plugins[0].firewall.firewalldZone = "work"'
	firewall-cmd --zone=work --add-source=10.56.0.77/32
	host_heddle gc
	[[ -z $(sources work) ]] || fail "sources: $(sources work)"
}

@test "heddle repair --watch restores sources when firewalld starts and when it reloads" {
	heddle_setup
	in_ns host "${HEDDLE_CMD[@]}" network create --subnet 10.55.0.0/24 lan
	in_ns host "${HEDDLE_CMD[@]}" attach --network lan "$(netns_name c1)"
	background host "${HEDDLE_CMD[@]}" repair --watch
	firewalld_start
	wait_for 30 has_source
	firewall-cmd --reload
	wait_for 30 has_source
}
is_admitted() { firewall_admit "$@" && ((status == 0)); }
has_source() { [[ $(sources) == 10.55.0.*/32 ]]; }

# bats test_tags=slow
@test "doctor's fix adds the bridges of multi-host networks to a zone" {
	heddle_setup
	firewalld_start
	spanning_network n
	zone_fix
	in_ns host sh -ec "$(zone_fix)"
	! zone_fix || fail "it should be fixed"
	[[ $(firewall-cmd --get-zone-of-interface=hb-+) == trusted ]]
}

# bats test_tags=slow
@test "the zone that was installed while firewalld ran: doctor's fix loads it, and cuts nothing off" {
	local zones=$BATS_TEST_TMPDIR/zones
	heddle_setup
	mkdir "$zones"
	firewalld_start
	spanning_network n
	in_ns host "${HEDDLE_CMD[@]}" network create --subnet 10.55.0.0/24 lan
	in_ns host "${HEDDLE_CMD[@]}" attach --network lan "$(netns_path c1)"
	reaches c1 203.0.113.2
	mkdir -p "$BATS_TEST_TMPDIR/firewalld/zones"
	cp "$TOP_DIR/init/firewalld/zone.xml" "$BATS_TEST_TMPDIR/firewalld/zones/heddle.xml"
	cp "$TOP_DIR/init/firewalld/zone.xml" "$zones/heddle.xml"
	HEDDLE_IN+=(unshare --mount --propagation private sh -c 'mount --bind "$0" /usr/lib/firewalld/zones && exec "$@"' "$zones")
	[[ $(zone_fix) == 'firewall-cmd --reload' ]]
	background host "${HEDDLE_CMD[@]}" repair --watch
	in_ns host sh -ec "$(zone_fix)"
	! zone_fix || fail "it should be fixed"
	[[ $(firewall-cmd --get-zone-of-interface=hb-+) == heddle ]]
	wait_for reaches c1 203.0.113.2
}
zone_fix() { in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" doctor --json | jq -er '.[] | select(.check == "firewalld").fix'; }

@test "heddle why names firewalld, and its fix opens the path" {
	heddle_setup
	firewalld_start
	in_ns host "${HEDDLE_CMD[@]}" network create --subnet 10.55.0.0/24 lan
	in_ns host "${HEDDLE_CMD[@]}" attach --network lan "$(netns_name c1)"
	background outside socat TCP-LISTEN:80,fork,reuseaddr EXEC:cat
	wait_for_server tcp 80 in_ns outside
	why_says 0 "It connects: "
	firewall-cmd --zone=trusted --remove-source="$(sources)"
	why_says 1 "firewalld rejects the packet: $(netns_name c1) is in no zone that accepts it"
	capture in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" doctor --json
	assert_json 'map(select(.severity != "note") | [.check, .fix]) == [["firewalld", "heddle repair"]]'
	in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" repair
	why_says 0 "It connects: "

	background host socat TCP-LISTEN:81,fork,reuseaddr EXEC:cat
	wait_for_server tcp 81 in_ns host
	capture in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" why 203.0.113.2 203.0.113.1:81
	[[ $status == 1 && $out == *'Allow the connection in a zone'* ]] || fail "no repair opens a port of the host"
	firewall-cmd --add-port=81/tcp
	in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" why 203.0.113.2 203.0.113.1:81
}
why_says() {
	capture in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" why "$(netns_name c1)" 203.0.113.2:80
	[[ $status == "$1" && $out == "$2"* ]] || fail "it should say: $2"
}

install_zone() { install -D -m 644 "$TOP_DIR/init/firewalld/zone.xml" "$BATS_TEST_TMPDIR/firewalld/zones/heddle.xml"; }

# write_config FILE XML: a file of the permanent configuration, such as zones/work
write_config() { install -D -m 644 /dev/stdin "$BATS_TEST_TMPDIR/firewalld/$1.xml" <<<"$2"; }

# write_policy TARGET FROM TO [PRIORITY]
write_policy() {
	write_config policies/mine "<policy target='$1' priority='${4:--1}'><ingress-zone name='$2'/><egress-zone name='$3'/></policy>"
}

host_heddle() { in_ns host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" "$@"; }
firewalld_findings() { host_heddle doctor --json | jq -r '.[] | select(.check | startswith("firewalld")) | "\(.severity): \(.finding)"'; }

# follows_reloads [ROOT]
follows_reloads() {
	local rules
	heddle_setup
	install_zone
	firewalld_start "$@"
	rules=$(in_ns host nft list table inet firewalld)
	host_heddle network create --subnet 10.55.0.0/24 lan
	host_heddle attach --network lan "$(netns_path c1)"
	reaches c1 203.0.113.2
	[[ $(in_ns host nft list table inet firewalld) == "$rules" && -z $(firewalld_findings) ]]

	write_policy REJECT trusted ANY
	firewall-cmd --reload
	[[ $(firewalld_findings) == error:*'is not a source of zone "trusted"'* ]] || fail "$(firewalld_findings)"
	background host "${HEDDLE_CMD[@]}" repair --watch
	wait_for has_source
	cannot_reach c1 203.0.113.2
	[[ $(firewalld_findings) == 'note: network lan '*'the policy mine names the zone trusted'* ]] || fail "$(firewalld_findings)"

	rm "$BATS_TEST_TMPDIR/firewalld/policies/mine.xml"
	firewall-cmd --reload
	host_heddle repair
	reaches c1 203.0.113.2
	[[ -z $(sources) && -z $(firewalld_findings) ]]

	write_policy REJECT trusted ANY
	firewall-cmd --reload
	wait_for has_source
	cannot_reach c1 203.0.113.2
	capture host_heddle doctor --json
	assert_json 'map(select(.check == "firewalld")) | length == 1 and (.[0] | (.finding | contains("policy_mine")) and (.fix | contains("repair") | not))'
}

@test "a container in the zone heddle is a source only while a policy needs that, which doctor notes" { follows_reloads; }

# bats test_tags=slow
@test "firewalldZone adds sources in the zone heddle too; DEL and GC remove them when none is needed any more" {
	install_zone
	firewalld_start
	numbers[hb-a]=3
	keys[hb-a]='.backend = "" | .firewalldZone = "trusted"'
	firewall_attach c1 hb-a
	firewall_attach c2 hb-a
	keys[hb-a]='.backend = ""'
	firewall_attach c3 hb-a
	[[ $(sources | wc -l) == 4 ]]
	firewall_leave c1 hb-a
	[[ $(sources | wc -l) == 2 ]]
	container_exit c2
	cni_gc "$(firewall_conf hb-a)" c3/eth0
	[[ -z $(sources)$(firewall_elements zoned4) ]]
	assert_sees_outside c3
}

# Print 0 or 1 for a ping from c1 to the outside, from there to c1, and from c1 to the host: IPv4, then IPv6.
verdicts() {
	set -- c1 203.0.113.2 outside "$(joined_ip4 c1)" c1 203.0.113.1 c1 2001:db8::2 outside "$(joined_ip6 c1)" c1 2001:db8::1
	while (($#)); do
		if in_ns "$1" ping -c 1 -W 5 "$2" &>/dev/null; then printf 1; else printf 0; fi
		shift 2
	done
}

# assert_verdicts VERDICTS SOURCES: load the written files.  c1 gets so many sources by default, and these verdicts both by default and as
# a source of trusted.  Then remove the files.
assert_verdicts() {
	firewall-cmd --reload
	keys[hb-a]='.backend = ""'
	firewall_admit c1 hb-a
	assert_ok
	[[ $(verdicts) == "$1" && $(sources | wc -l) == "$2" ]] || fail "by default: $(verdicts), sources: $(sources)"
	keys[hb-a]+=' | .firewalldZone = "trusted"'
	firewall_admit c1 hb-a
	assert_ok
	[[ $(verdicts) == "$1" ]] || fail "as a source: $(verdicts)"
	firewall_leave c1 hb-a
	rm "$BATS_TEST_TMPDIR"/firewalld/*/*.xml
	install_zone
}

# keeps_verdicts [ROOT]
keeps_verdicts() {
	local trusts_uplink='<zone target="ACCEPT"><interface name="wan0"/><forward/></zone>'
	local rejects='<rule family="ipv4"><source address="10.74.0.0/16"/><reject/></rule>'
	install_zone
	firewalld_start "$@"
	route_from_outside
	numbers[hb-a]=3
	policies[hb-a]=open
	firewall_join c1 hb-a
	assert_verdicts 101101 0
	write_config zones/trusted "$trusts_uplink"
	assert_verdicts 111111 0
	write_policy REJECT ANY ANY
	assert_verdicts 001001 0
	write_policy REJECT trusted ANY
	assert_verdicts 001001 2
	write_policy ACCEPT ANY trusted
	assert_verdicts 111111 2
	write_config zones/trusted "$trusts_uplink"
	write_policy REJECT ANY ANY 100
	assert_verdicts 111111 2
	write_config zones/trusted "<zone target='ACCEPT'>$rejects<forward/></zone>"
	assert_verdicts 100101 2
	write_config zones/heddle "<zone target='ACCEPT'><interface name='hb-+'/>$rejects<forward/></zone>"
	assert_verdicts 101101 2
	write_config zones/dmz '<zone><interface name="hb-a0"/></zone>'
	assert_verdicts 101101 2
	write_config zones/work '<zone><source address="fd00::/8"/></zone>'
	assert_verdicts 101101 2
	write_config ipsets/office '<ipset type="hash:net"><entry>10.0.0.0/8</entry></ipset>'
	write_config zones/work '<zone><source ipset="office"/></zone>'
	assert_verdicts 101101 2
	write_config ipsets/office '<ipset type="hash:net"><entry>172.16.0.0/12</entry></ipset>'
	write_config zones/work '<zone><source ipset="office"/><source address="192.168.0.0/16"/></zone>'
	assert_verdicts 101101 0
}

need_firewalld_2() { [[ -e $ENGINES_DIR/firewalld-2/complete ]] || skip "run tests/lib/bin/fetch firewalld-2"; }

# bats test_tags=slow
@test "packets get the verdicts of a source of trusted, whatever the zones and policies" { keeps_verdicts; }

# bats test_tags=slow
@test "firewalld 2: packets get the verdicts of a source of trusted" {
	need_firewalld_2
	keeps_verdicts "$ENGINES_DIR/firewalld-2"
}

# bats test_tags=slow
@test "firewalld 2: a container is a source only while a policy needs that" {
	need_firewalld_2
	follows_reloads "$ENGINES_DIR/firewalld-2"
}

@test "the installed zone accepts traffic within heddle's bridges" {
	br_netfilter 1
	install_zone
	numbers[hb-a]=3
	netns_add c4
	firewall_join c1 a
	firewall_join c2 a
	firewall_join c3 hb-a
	firewall_join c4 hb-a
	firewalld_start
	assert_sees_not c1 c2
	assert_sees c3 c4
}

@test "a caller that is not root of the initial user namespace does not use the bus" {
	firewalld_start
	pair_add c1 eth0 10.1.0.5/24
	capture feed "$(chained firewall firewall '.backend = "firewalld"')" \
		env CNI_COMMAND=STATUS CNI_PATH="$PLUGINS" nsenter --net="$(netns_path host)" -- \
		unshare --user --map-root-user --net "$PLUGINS/firewall"
	assert_error 50 "only root"
	[[ $out != *"not on the system bus"* ]]
}

# bats test_tags=slow
@test "DEL cleans up after an ADD that was killed at any request" {
	firewalld_start
	pair_add c1 eth0 10.1.0.5/24
	# shellcheck disable=SC2317 # each_fault calls it
	left() { firewall_state; }
	each_fault firewall "$(chained firewall firewall '.backend = "firewalld"')" KILL sendto
	[[ -z $(sources) ]] || fail "sources: $(sources)"
}

@test "a missing helper is named in the error" {
	mkdir "$BATS_TEST_TMPDIR/plugins"
	cp "$PLUGINS/firewall" "$BATS_TEST_TMPDIR/plugins/"
	PLUGINS=$BATS_TEST_TMPDIR/plugins cni STATUS firewall "$(chained firewall firewall '.backend = "firewalld"')"
	assert_error 999 heddle-firewalld beside
}

# bats test_tags=slow
@test "without the helper, the default backend warns, and fails only for a zone that may restrict" {
	local alone=$BATS_TEST_TMPDIR/plugins
	install -D -t "$alone" "$PLUGINS/firewall"
	firewalld_start
	firewall_join c1 a
	keys[a]='.backend = "" | .firewalldZone = "work"'
	PLUGINS=$alone firewall_admit c1 a
	assert_fails heddle-firewalld
	keys[a]='.backend = ""'
	PLUGINS=$alone firewall_admit c1 a
	assert_ok
	[[ $errout == *'heddle-firewalld is missing: install it in the CNI plugin directory' && -z $(sources) ]] || fail "it should warn"
	PLUGINS=$alone firewall_leave c1 a

	cp "$PLUGINS/heddle-firewalld" "$alone"
	PLUGINS=$alone firewall_admit c1 a
	assert_ok
	assert_sees_outside c1
}
