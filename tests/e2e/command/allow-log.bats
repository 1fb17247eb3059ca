#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle network log, and the list that is suggested from it
#
#	web, next ---- host 198.51.100.10 ---- 198.51.100.1 far, which also has all of 203.0.113.0/24
#
# covers: cli/{network-log,metrics}.* libexec/heddle-log.c libexec/log/* lib/firewall/lists/allow-{log,logger}.* lib/firewall/nft/nflog.* lib/kernel/link-counters.*
# covers: host/inventory/{allow-history,allow-refusals,search-twins}.* cli/map/connections.c tests/stored/log-* docs/allow-lists.md

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # scripts for other shells; bats runs each test in a subshell; capture sets out

load ../../lib/command
load ../../lib/names

JOB=$PY_DIR/audited_job.py

setup() {
	lab_setup
	heddle_setup
	netns_add web next far
	names_setup
	LOGS=/run/cni/heddle.logs/${NAMES##*/}
	background host "$JOB" dns 127.0.0.1
	in_ns host ip link add wan0 up type veth peer name eth0 netns "$(netns_name far)"
	in_ns host ip address add 198.51.100.10/24 dev wan0
	in_ns far ip -batch - <<-END
		link set lo up
		link set eth0 up
		address add 198.51.100.1/24 dev eth0
		route add local 203.0.113.0/24 dev lo
	END
	in_ns host ip route add 203.0.113.0/24 via 198.51.100.1
	background far "$PY_DIR/addresses.py" serve 80 443 >/dev/null
	wait_for_server udp 53 in_ns host
	wait_for_server tcp 443 in_ns far
	printf 'nameserver 169.254.53.53\nsearch corp.example\noptions ndots:5 timeout:30\n' >"$BATS_TEST_TMPDIR/job.conf"
}
teardown() {
	names_kill KILL heddle-log
	names_teardown
	rm -rf "$LOGS"
	lab_teardown
}

attach() { heddle_ok attach --network agents --ip 10.81.0.2 --name "$1" "${@:2}" "$(netns_path "$1")"; }
attach_with() {
	heddle_ok network create --subnet 10.81.0.0/24 "$@" agents
	attach web
}
# in_web COMMAND…: with the job's resolv.conf
in_web() { in_ns web unshare --mount sh -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' "$BATS_TEST_TMPDIR/job.conf" "$@"; }
can_connect() { [[ $(in_ns "$1" "$PY_DIR/addresses.py" tcp "$2" "$3" 60) != nothing ]]; }
# lines_have FILTER [OPTION…]: it is true of the array of lines
lines_have() {
	heddle_ok network log --json "${@:2}" agents
	assert_json "$1" --slurp
}
lists_have() {
	heddle_ok network inspect agents
	assert_json ".[0].AllowLists | $1"
}
suggested() { heddle_ok network inspect -f '{{.AllowLists.SuggestedEgress}}' agents && tr , '\n' <<<"$out" | LC_ALL=C sort | xargs; }
# type_audit_step TEXT [LIST]: runs the one command of the manual's "Audit an allow-list" that contains TEXT
type_audit_step() {
	local command
	command=$(sed -n '/^## Audit an allow-list/,/^## /s/^\theddle //p' "$TOP_DIR/docs/allow-lists.md" | grep -F -e "$1")
	[[ $command != *$'\n'* ]] || fail "several commands contain $1"
	eval "heddle_ok ${command/LIST/"${2-}"}"
}
# Until the parser has named itself, two processes are called heddle-log.
has_parser() { [[ $(names_pids log-parser) =~ ^[0-9]+$ && $(names_pids heddle-log) =~ ^[0-9]+$ ]]; }
logger_pid() { wait_for has_parser && names_pids heddle-log; }
log_group() { in_ns host nft list ruleset | sed -n 's/.* log prefix .* group \([0-9]*\).*/\1/p' | sort -u; }

@test "round trip: with the list that audit mode suggests, the job runs again, its download continues, and nothing else is open" {
	local line
	attach_with --allow-egress none
	not can_connect web 203.0.113.66 80
	not in_web getent hosts before.example
	type_audit_step allow-mode=audit
	background far socat TCP-LISTEN:7000,reuseaddr PIPE
	wait_for_server tcp 7000 in_ns far
	coproc HELD { in_web socat - TCP4:bucket.example:7000 3>&-; }
	echo before >&"${HELD[1]}"
	read -rt 60 line <&"${HELD[0]}"
	in_web "$JOB" run
	on_host a sh -c 'mkdir -p "/etc/netns/$1" && cp "$2" "/etc/netns/$1/resolv.conf"' sh "$(netns_name web)" "$BATS_TEST_TMPDIR/job.conf"
	run_heddle why --connect web other.example:443
	lines_have 'map(select(.Probe).Type) | unique == ["connection", "lookup"]'

	line=$(suggested)
	[[ $line == '_http._tcp.deb.example bucket.example:443 bucket.example:7000 files.example:443 git.corp.example:80 index.example:443 mirror.cdn.example:80' ]] ||
		fail "$line"
	type_audit_step SuggestedEgress
	type_audit_step LIST "$out"
	in_web "$JOB" run
	echo after >&"${HELD[1]}"
	read -rt 60 line <&"${HELD[0]}"
	[[ $line == after ]] || fail "the download should continue"
	lists_have '.Refused == [] and .SuggestedEgress == .Egress and .Incomplete == []'
	lines_have 'map(select(.Type == "connection" and .Verdict == "refused").Address) == ["203.0.113.66"]'

	not in_web getent hosts other.example
	not can_connect web 203.0.113.10 443
	lists_have '[.Refused[].Entry] == ["203.0.113.10:443", "other.example"]'
}

@test "a name gets the ports that were seen: of the listed name that shares its address, and beside the keyword dns" {
	attach_with --allow-egress files.example:443 -o allow-mode=audit
	in_web getent ahostsv4 files.example
	in_web socat -u TCP4:index.example:443 -
	[[ $(suggested) == 'files.example:443 index.example:443' ]] || fail "$(suggested)"
	heddle_ok network update --allow-egress all agents
	heddle_ok network update --allow-egress dns agents
	in_web socat -u TCP4:deb.example:80 -
	[[ $(suggested) == 'deb.example:80 dns' ]] || fail "$(suggested)"
}

@test "the log has the container of that moment, counts repeats, escapes names, and outlives the network" {
	local since
	attach_with --allow-egress files.example:443 --allow-ingress none
	in_web getent ahostsv4 files.example.
	for _ in 1 2 3; do not can_connect web 203.0.113.2 80; done
	assert_dns_answers <<-'END'
		web a;b`c`é.example A: NXDOMAIN
		web *.example A: NXDOMAIN
		web internet A: NXDOMAIN
	END
	heddle_ok detach web
	since=$(date +%s.%N)
	attach next -p 8080:80
	in_ns host "${HEDDLE_IN[@]}" setpriv --pdeathsig KILL "${HEDDLE_CMD[@]}" network log -f --container next agents >"$BATS_TEST_TMPDIR/followed" 3>&- &
	not can_connect next 203.0.113.2 80
	not can_connect far 198.51.100.10 8080
	wait_for grep -q ' refused next from 198.51.100.1 at port 8080/tcp$' "$BATS_TEST_TMPDIR/followed"
	not grep web "$BATS_TEST_TMPDIR/followed"
	kill "$!"
	lists_have '[.Refused[] | [.Container, .Entry]] == [["next", "203.0.113.2:80"], ["web", "files.example:80"], ["next", "198.51.100.1:8080"]]'
	lines_have 'map(.Container) == ["next", "next"]' --since "$since"

	heddle_ok detach next
	heddle_ok network rm agents
	heddle_ok network log --container web agents
	[[ $(sed -E 's/[0-9-]{10}T[0-9:]{8}/TIME/g' <<<"$out") == 'TIME allowed web lookup files.example is 203.0.113.2
TIME refused web to 203.0.113.2:80/tcp files.example (3 times since TIME)
TIME refused web lookup a\x3bb\x60c\x60\xc3\xa9.example
TIME refused web lookup \x2a.example
TIME refused web lookup internet' ]] || fail "$out"
	[[ $(stat -c %a:%u "$LOGS" "$LOGS/agents.log" | xargs) == '700:0 600:0' ]]
	heddle_refused 'not found' network log ../agents
	heddle_refused 'neither a duration' network log --since yesterday agents
}

@test "the map shows a connection that a list refuses, and the entry that allows it" {
	local url
	attach_with --allow-egress none
	background host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" map >"$BATS_TEST_TMPDIR/url" 2>&1
	wait_for grep -q 'http://' "$BATS_TEST_TMPDIR/url"
	url=$(grep -o 'http://[^ ]*' "$BATS_TEST_TMPDIR/url" | head -n 1)
	background host curl -sN -H "X-Heddle-Key: ${url##*#}" "${url%/#*}/refused" >"$BATS_TEST_TMPDIR/refused"
	wait_for map_shows_refusal
	map_get "$url" /networks | jq_true 'map(.AllowLists // empty) == [{ Mode: "enforce", Egress: "none" }]'
	# shellcheck disable=SC2046 # the words of the fix
	heddle_ok $(jq -rs 'map(.refused[].fix // empty)[0] | ltrimstr("heddle ")' "$BATS_TEST_TMPDIR/refused")
	can_connect web 203.0.113.1 80
}
map_get() { in_ns host curl -s -H "X-Heddle-Key: ${1##*#}" "${1%/#*}$2"; }
map_shows_refusal() {
	not can_connect web 203.0.113.1 80 &&
		jq_true -s 'map(.refused) | add | map_values(.List) == { "10.81.0.2 203.0.113.1 80/tcp": "allow-egress" }' <"$BATS_TEST_TMPDIR/refused"
}

@test "a network without a list has no log, and audit mode there prints the command that starts one" {
	heddle_ok network create --subnet 10.81.0.0/24 -o allow-mode=audit agents
	[[ $errout == *"records nothing"*": heddle network update --allow-egress none agents" ]] || fail "$errout"
	attach web
	heddle_refused '--allow-egress none -o allow-mode=audit agents' network log agents
	[[ ! -e $LOGS && -z $(names_pids heddle-log) ]]
	heddle_ok network update --allow-egress none -o allow-mode=audit agents
	[[ -z $errout ]]
	can_connect web 203.0.113.1 80
	lines_have 'map([.Verdict, .Container, .Address, .Port]) == [["audit", "web", "203.0.113.1", 80]]'
}

@test "a flood and a dead logger change no verdict, and the log says what it lacks; the parser is confined" {
	local parser logger
	attach_with --allow-egress 203.0.113.1:80
	logger=$(logger_pid) parser=$(names_pids log-parser)
	not can_connect web 203.0.113.2 80
	lines_have 'length == 1'
	[[ $(awk '/^(Uid|CapEff|Seccomp):/ { print $2 }' "/proc/$parser/status" | xargs) == '65534 0000000000000000 2' ]]
	kill_and_wait "$parser"
	not can_connect web 203.0.113.2 80
	lines_have 'map(.Count) == [2]'

	kill_and_wait "$logger"
	can_connect web 203.0.113.1 80
	not can_connect web 203.0.113.3 80
	heddle_ok network log agents
	[[ $errout == *"heddle-log is not running; heddle repair starts it" ]] || fail "$errout"
	heddle_ok repair
	lines_have 'any(.Type == "dropped" and (.Reason | test("heddle-log was dead")))'
	lists_have '[.Refused[].Address] == ["203.0.113.2", "203.0.113.3"]'

	logger=$(logger_pid)
	kill -STOP "$logger"
	in_ns web "$JOB" flood 203.0.113.4 10000 10000
	can_connect web 203.0.113.1 80
	kill -CONT "$logger"
	wait_for flood_is_counted
	lists_have '.Incomplete | any(test("in a flood")) and any(test("more entries are needed"))'
	[[ $errout == *"the suggested list of network agents is cut short"* ]]
	(($(stat -c %s "$LOGS/agents.log") < 1800000))
}
# Each datagram has a line, or is in a count.  A busy kernel may drop some before the rules.
flood_is_counted() {
	heddle_ok network log --json agents
	jq_true --slurp 'map(select(.Protocol == "udp" or (.Reason // "" | test("flood|full"))).Count) | add > 5000 and add <= 10001' <<<"$out"
}

@test "the watcher restarts a dead logger when it next reads the networks" {
	local logger
	attach_with --allow-egress none
	logger=$(logger_pid)
	in_ns host nft flush ruleset
	background host "${HEDDLE_IN[@]}" "${HEDDLE_CMD[@]}" repair --watch >"$BATS_TEST_TMPDIR/repairs"
	wait_for grep -q repaired "$BATS_TEST_TMPDIR/repairs"
	kill_and_wait "$logger"
	# It also does so every five minutes.
	heddle_ok network create --subnet 10.82.0.0/24 other
	wait_for has_parser
	wait_for not log_warns 'not running; heddle repair starts it'
	not can_connect web 203.0.113.2 80
	lines_have 'any(.Address == "203.0.113.2")'
}

@test "only one caller waits for a hung logger; a network that starts meanwhile holds, and a repair gives it its log" {
	local logger trace=$BATS_TEST_TMPDIR/polls
	heddle_ok network create --subnet 10.82.0.0/24 --allow-egress none early
	heddle_ok attach --network early "$(netns_path next)"
	logger=$(logger_pid)
	kill -STOP "$logger"
	attach_with --allow-egress 203.0.113.1:80
	heddle_ok network log early
	[[ $errout == *"heddle-log does not respond; kill it, and run heddle repair" ]] || fail "$errout"

	# Traffic is cut until this repair.
	in_ns host nft flush ruleset
	in_ns host "${HEDDLE_IN[@]}" env ASAN_OPTIONS=detect_leaks=0 strace -ff -qq -o "$trace" -e 'trace=?poll,?ppoll' "${HEDDLE_CMD[@]}" repair
	grep -qE '1, (0|.tv_sec=0, tv_nsec=0.*)\) += 0 .Timeout' "$trace".*
	not grep -E '1, (2000|10000|.tv_sec=(2|10),.*)\) += 0 .Timeout' "$trace".*
	can_connect web 203.0.113.1 80

	kill -CONT "$logger"
	wait_for log_warns 'did not respond when the rules were loaded; run heddle repair'
	wait_for test ! -e "$LOGS/stuck"
	not can_connect web 203.0.113.2 80
	lists_have '[.Refused[].Entry] == ["203.0.113.2:80"]'
	heddle_ok repair
	not can_connect web 203.0.113.3 80
	lines_have 'map(.Address) == ["203.0.113.3"]'
	[[ -z $errout ]]
	lists_have '[.Refused[].Entry] == ["203.0.113.2:80", "203.0.113.3:80"]'
}
log_warns() { heddle_ok network log agents && [[ $errout == *"$1" ]]; }

@test "a full /run changes no verdict, and is reported" {
	mkdir -p "$LOGS"
	on_host a mount -t tmpfs -o size=64k,mode=700 none "$LOGS"
	attach_with --allow-egress files.example:443
	not on_host a dd if=/dev/zero of="$LOGS/filler" bs=4k status=none
	in_web socat -u TCP4:files.example.:443 -
	not can_connect web 203.0.113.1 80
	lines_have 'any(.Type == "dropped" and (.Reason | test("/run was full")))'
	on_host a umount --lazy "$LOGS"
}

@test "another program keeps its NFLOG groups; without any, the list holds and inspect reads the kernel's sets" {
	local first
	attach_with --allow-egress 203.0.113.1:80
	first=$(log_group)
	kill_and_wait "$(logger_pid)"
	background host "$JOB" hold-groups "$first" >"$BATS_TEST_TMPDIR/held"
	wait_for grep -q bound "$BATS_TEST_TMPDIR/held"
	heddle_ok repair
	[[ $(log_group) == $((first + 1)) ]]
	not can_connect web 203.0.113.2 80
	lines_have 'any(.Address == "203.0.113.2")'

	kill_and_wait "$(logger_pid)"
	# shellcheck disable=SC2046 # a list
	background host "$JOB" hold-groups $(seq $((first + 1)) $((first + 15))) >"$BATS_TEST_TMPDIR/more"
	wait_for grep -q bound "$BATS_TEST_TMPDIR/more"
	heddle_ok repair
	[[ -z $(log_group) ]]
	can_connect web 203.0.113.1 80
	not can_connect web 203.0.113.3 80
	lists_have '[.Refused[] | [.Container, .Address]] == [["web", "203.0.113.2"], ["web", "203.0.113.3"]]'
	heddle_ok network log agents
	[[ $errout == *"other programs have its groups"* ]] || fail "$errout"
	heddle_ok check web
}

@test "the stored sample of a log opens; old lines and old logs go, and so does the oldest of too many" {
	local i
	mkdir -p "$LOGS"
	zcat "$TOP_DIR/tests/stored/log-1.gz" >"$LOGS/agents.log"
	lines_have 'map([.Container, .Verdict, .Name, .Port, .Count]) == [["job", "allowed", "pypi.example", 0, 1], ["job", "refused", "pypi.example", 22, 2]]'
	grep -q ancient.example "$LOGS/agents.log"
	cp "$LOGS/agents.log" "$LOGS/old.log"
	touch -d '8 days ago' "$LOGS/old.log"
	heddle_ok gc
	[[ $(ls "$LOGS") == agents.log ]]
	not grep -q ancient.example "$LOGS/agents.log"

	for i in {2..64}; do head -c 4096 "$LOGS/agents.log" >"$LOGS/net$i.log"; done
	mv "$LOGS/agents.log" "$LOGS/oldest.log"
	touch -d '1 day ago' "$LOGS/oldest.log"
	attach_with --allow-egress none
	[[ -e $LOGS/agents.log && -e $LOGS/net2.log && ! -e $LOGS/oldest.log ]]
}

# metric NAME{LABELS}: its value
metric() { heddle_ok metrics && awk -v name="$1" '$1 == name { print $2 }' <<<"$out"; }
has_counted() { (($(metric "$1") >= $2)); }

@test "metrics count addresses, traffic and each verdict; the log of all networks names each" {
	local egress='{network="agents",kind="egress"}' file=$BATS_TEST_TMPDIR/heddle.prom refused
	attach_with --allow-egress 203.0.113.1:80
	[[ $(metric "heddle_network_refused_total$egress") == 0 && $(metric 'heddle_network_containers{network="agents"}') == 1 ]]
	[[ $(metric 'heddle_network_addresses_free{network="agents",subnet="10.81.0.0/24"}') == 252 ]]
	can_connect web 203.0.113.1 80
	not can_connect web 203.0.113.66 80
	wait_for has_counted "heddle_network_refused_total$egress" 1
	heddle_ok network update -o allow-mode=audit agents
	refused=$(metric "heddle_network_refused_total$egress")
	can_connect web 203.0.113.66 80
	wait_for has_counted "heddle_network_audited_total$egress" 1
	[[ $(metric "heddle_network_refused_total$egress") == "$refused" ]]

	heddle_ok metrics --output "$file"
	grep '^heddle_container_packets_total{network="agents",name="web",id=".*",interface="eth0",direction="transmit"} [1-9]' "$file"
	heddle_ok metrics --no-containers --output "$file"
	not grep heddle_container "$file"

	zcat "$TOP_DIR/tests/stored/log-1.gz" >"$LOGS/gone.log"
	heddle_ok network log --json
	assert_json 'map(.Network) | unique == ["agents", "gone"]' --slurp
	heddle_ok network log
	[[ $out == *' agents refused web to 203.0.113.66:80/tcp'* ]] || fail "$out"

	heddle_ok network create stored
	zcat "$TOP_DIR/tests/stored/log-2.gz" >"$LOGS/stored.log"
	[[ $(metric 'heddle_network_audited_total{network="stored",kind="egress"}') == 1 ]]
}

@test "the logs of removed networks make room before the older log of a network without containers" {
	local i
	attach_with --allow-egress none
	not can_connect web 203.0.113.1 80
	heddle_ok detach web
	heddle_ok network create --allow-egress none job
	heddle_attach next job
	not can_connect next 203.0.113.1 80
	heddle_ok detach next
	heddle_ok network rm job
	wait_for not pgrep -x heddle-log
	touch -d '1 day ago' "$LOGS/agents.log"
	for i in {3..64}; do cp "$LOGS/job.log" "$LOGS/job$i.log"; done

	heddle_ok network create --allow-egress none last
	heddle_attach next last
	[[ -e $LOGS/last.log && ! -e $LOGS/job.log ]]
	lines_have 'map(.Port) == [80]'
}
