#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle-names - the DNS server in isolation, with zone files written by the test
#
#	c1 eth0      c2 eth0        c3 eth0
#	   |            |              |
#	hv…----lows0----hv…  host  hv…-+--other0	name servers: 127.0.0.1 and others of lo
#
# Containers query the server directly on port 5300; dnsname.bats covers the rest.
#
# covers: libexec/heddle-names.c libexec/names/* lib/names/{dns-wire,responder,zone-file}.* lib/base/hash-table.* lib/kernel/bpf.*
# covers: tests/lib/py/{dns,dns_tcp_load,dns_udp_load,netns}.py

# shellcheck disable=SC2030,SC2031,SC2154 # bats runs each test in a subshell; capture sets out

load ../../lib/cni
load ../../lib/injection
load ../../lib/names

setup() {
	lab_setup
	netns_add c1 c2 c3
	names_setup
	mkdir -p "$NAMES"
	in_ns host ip addr add 169.254.53.53/32 dev lo
	container c1 blue web,www,0a1b2c3d4e5f
	container c2 blue db,www
	container c3 red other '.bridge = "other0" | .ipam.ranges[0][0] = {subnet: "10.9.0.0/24"}'
	capture on_host a "$PLUGINS/heddle-names" --daemon
	assert_silent
	wait_for 30 names_started
}
teardown() {
	names_teardown
	lab_teardown
}

# container NAMESPACE NETWORK NAMES [FILTER]: attach it, and write its names
container() {
	cni ADD bridge "$(conf bridge ".name = \"$2\" | ${4:-.}")" "id$1" "$1" eth0
	assert_ok
	[[ -e $NAMES/$2 ]] || echo 'heddle-names 1 heddle.internal' >"$NAMES/$2"
	{
		cat "$NAMES/$2"
		jq -r --arg names "$3" --arg id "id$1" \
			'"\("h1:" + "0" * 49) \(.interfaces[1].name) \(.interfaces[0].name) \($id) \(.ips[0].address | sub("/.*"; "")) \($names)"' <<<"$out"
	} >"$NAMES/.new"
	mv "$NAMES/.new" "$NAMES/$2"
	printf -v "IP_$1" %s "$(result_ip)"
}

# In queries, IP1 to IP3 stand for the containers' addresses.
ask() { sed "s/: / port=5300: /; s/IP1/$IP_c1/g; s/IP2/$IP_c2/g; s/IP3/$IP_c3/g" | assert_dns_answers; }

@test "containers resolve all names of their own network over UDP and TCP, and no others" {
	ask <<-END
		c1 db A: NOERROR IP2
		c1 0a1b2c3d4e5f A: NOERROR IP1
		c2 web.heddle.internal A: NOERROR IP1
		c2 web A tcp: NOERROR IP1
		c1 db AAAA: NOERROR
		c1 other A: NXDOMAIN
		c3 web A: NXDOMAIN
		c3 web A tcp: NXDOMAIN
		c3 other A: NOERROR IP3
		c1 www A times=4: NOERROR IP1 IP2 / NOERROR IP2 IP1
		c1 www A tcp times=4: NOERROR IP1 IP2 / NOERROR IP2 IP1
	END

	# Names that change, and containers that die.
	sed 's/web/new/' "$NAMES/blue" >"$NAMES/.new"
	mv "$NAMES/.new" "$NAMES/blue"
	netns_del c2
	ask <<-END
		c1 new A: NOERROR IP1
		c1 web A: NXDOMAIN
		c1 db A soon: NXDOMAIN
		c1 www A: NOERROR IP1
	END

	# A client without a name gets no answers.
	in_ns c1 ip addr flush dev eth0
	in_ns c1 ip addr add 192.168.1.77/24 dev eth0
	in_ns c1 ip route add default via 192.168.1.1
	ask <<-END
		c1 new A wait=0.5: silence
		c1 new A tcp: silence
	END
}

@test "other queries are forwarded unchanged to the host's servers" {
	names_upstream_start 127.0.0.1=11 127.0.0.2=12:-1 127.0.0.3=13 127.0.0.4=14:2
	ask <<-END
		c1 a.example.com A: NOERROR 192.0.2.11
		c1 b.example.com A tcp times=2: NOERROR 192.0.2.11
		c1 c.example.com TXT size=4096: NOERROR 3012 bytes
		c1 d.example.com TXT tcp: NOERROR 3012 bytes
		c1 nas A: NOERROR 192.0.2.11
		c1 nosuch.heddle.internal A: NXDOMAIN
		c1 e.example.com A times=20: NOERROR 192.0.2.11
	END
	[[ $(names_upstream_queries | uniq) == "11 udp a.example.com
11 tcp b.example.com
11 udp c.example.com
11 tcp d.example.com
11 udp nas
11 udp e.example.com" ]] || fail "the server was asked: $(names_upstream_queries)"
	# Each from another port, with another ID.
	(($(awk '/ e\./ {print $4}' "$BATS_TEST_TMPDIR/asked" | sort -u | wc -l) > 15))
	(($(awk '/ e\./ {print $5}' "$BATS_TEST_TMPDIR/asked" | sort -u | wc -l) > 15))

	# Upstream servers in turn: absent, silent, refusing.  resolv.conf is reloaded.
	names_set_resolv_conf 127.0.0.9 127.0.0.3
	ask <<-END
		c1 a.example.com A: NOERROR 192.0.2.13
		c1 a.example.com A tcp: NOERROR 192.0.2.13
	END
	names_set_resolv_conf 127.0.0.2 127.0.0.4 127.0.0.3
	ask <<<'c1 a.example.com A: NOERROR 192.0.2.13'
	names_set_resolv_conf 127.0.0.4
	ask <<-END
		c1 a.example.com A: SERVFAIL
		c1 nas A: NXDOMAIN
	END
	names_set_resolv_conf 127.0.0.2
	ask <<<'c1 nas A: NXDOMAIN'
	names_set_resolv_conf 127.0.0.9
	ask <<-END
		c1 a.example.com A: SERVFAIL
		c1 a.example.com A tcp: SERVFAIL
	END
}

@test "every query starts with the first upstream server, also after its SERVFAIL or silence" {
	names_upstream_start 127.0.0.1=11 127.0.0.2=12 127.0.0.3=13
	names_set_resolv_conf 127.0.0.1 127.0.0.2
	local by
	for by in udp tcp; do
		: >"$BATS_TEST_TMPDIR/asked"
		ask <<-END
			c1 11-2.example.com A $by: NOERROR 192.0.2.12
			c3 wiki.example.com A $by: NOERROR 192.0.2.11
			c1 11--1.example.com A $by: NOERROR 192.0.2.12
			c3 later.example.com A $by soon: NOERROR 192.0.2.11
		END
		[[ $(names_upstream_queries | grep -m 1 later) == "11 $by later.example.com" ]] || fail "the servers got: $(names_upstream_queries)"
	done

	# A VPN puts its server first.
	ask <<<'c1 11-2.example.com A: NOERROR 192.0.2.12'
	names_set_resolv_conf 127.0.0.3 127.0.0.1 127.0.0.2
	ask <<<'c1 vpn.example.com A: NOERROR 192.0.2.13'
}

@test "one unanswered name does not make a server silent, and a late response ends its silence" {
	names_upstream_start 127.0.0.1=11 127.0.0.2=12
	names_set_resolv_conf 127.0.0.1 127.0.0.2
	local by
	for by in udp tcp; do
		ask <<-END
			c1 11--1.example.com A $by: NOERROR 192.0.2.12
			c1 11--1.example.com AAAA $by: NOERROR
			c3 far-11.example.com A $by: NOERROR 192.0.2.11
			c1 11--1.example.com A $by: NOERROR 192.0.2.12
			c1 11--1.example.org A $by: NOERROR 192.0.2.12
			c3 far-11.example.org A $by soon: NOERROR 192.0.2.11
		END
		# Five seconds of silence would take more than 20 queries.
		(($(names_upstream_queries | grep -c "^11 $by far-11.example.org") < 10)) || fail "the servers got: $(names_upstream_queries)"
	done
}

# new_name_fails_over_quickly TRANSPORT: the answer comes before the full wait for the first server has ended
new_name_fails_over_quickly() { ask <<<"c1 n$SRANDOM.example.com A $1 wait=0.9: NOERROR 192.0.2.13"; }

@test "UDP and TCP follow one policy for upstream servers that refuse, fail or are silent" {
	names_upstream_start 127.0.0.1=11:5 127.0.0.2=12:-1 127.0.0.3=13 127.0.0.4=14:2
	local by
	for by in udp tcp; do
		names_set_resolv_conf 127.0.0.1 127.0.0.4 127.0.0.3
		ask <<-END
			c1 a.example.com A $by: NOERROR 192.0.2.13
			c1 13-3.example.com A $by: NXDOMAIN
			c1 13-5.example.com A $by: REFUSED
			c1 13-5 A $by: NXDOMAIN
		END
		names_set_resolv_conf 127.0.0.2 127.0.0.3
		# The full wait for a server is a second; once it counts as silent, the next one is added sooner.
		ask <<-END
			c1 a.example.com A $by: NOERROR 192.0.2.13
			c1 a.example.com A $by wait=0.9 soon: NOERROR 192.0.2.13
		END
		wait_for new_name_fails_over_quickly "$by"
		names_set_resolv_conf 127.0.0.2
		ask <<<"c1 nas A $by: NXDOMAIN"
	done
	# TCP, too, waits for a slow server.
	names_set_resolv_conf 127.0.0.3
	ask <<<'c1 slow.example.com A tcp: NOERROR 192.0.2.13'
}

# udp_burst CONTAINER QUERIES [PADDING]: none of them gets a response
udp_burst() { [[ $(in_ns "$1" "$PY_DIR/dns_udp_load.py" 169.254.53.53 5300 "$2" nosuch.heddle.internal "${@:3}") == 0 ]]; }
# queries_wait_at ADDRESS NUMBER: the server has so many sockets to that upstream server
queries_wait_at() { (($(in_ns host ss -Hun dst "$1:53" | wc -l) == $2)); }

# restart_with_descriptors NUMBER
restart_with_descriptors() {
	names_teardown
	capture on_host a prlimit --nofile="$1:$1" "$PLUGINS/heddle-names" --daemon
	assert_silent
}

@test "a container may have 1,024 queries outstanding; further ones are dropped, and other containers are served" {
	(($(ulimit -Hn) >= 6000)) || skip "the hard limit on open files is below 6000"
	names_upstream_start 127.0.0.2=12:-1 127.0.0.3=13
	names_set_resolv_conf 127.0.0.2
	udp_burst c1 1100
	queries_wait_at 127.0.0.2 1024
	# These count twice.
	udp_burst c2 600 8192
	queries_wait_at 127.0.0.2 $((1024 + 512))
	names_set_resolv_conf 127.0.0.3
	ask <<<'c3 a.example.com A: NOERROR 192.0.2.13'
}

@test "with few descriptors a container gets a quarter of the sockets, and has them again after its queries" {
	# 288 descriptors: 32 for files, 192 for UDP, and 48 of those for one address.
	restart_with_descriptors 288
	names_upstream_start 127.0.0.1=11:-1 127.0.0.2=12:-1 127.0.0.3=13
	names_set_resolv_conf 127.0.0.1 127.0.0.2
	udp_burst c1 300
	queries_wait_at 127.0.0.1 24
	wait_for queries_wait_at 127.0.0.2 24
	names_set_resolv_conf 127.0.0.3
	ask <<-END
		c2 a.example.com A times=200: NOERROR 192.0.2.13
		c1 a.example.com A tcp: NOERROR 192.0.2.13
		c1 a.example.com A wait=0.5 soon: NOERROR 192.0.2.13
	END
}

tcp_load() { in_ns "$1" "$PY_DIR/dns_tcp_load.py" "${@:2}"; }

@test "over TCP a slow query delays no local name, and any number of pipelined queries is answered" {
	names_upstream_start 127.0.0.1=11
	run tcp_load c1 1 'slow.example.com*2' db
	[[ $output == $'sent\n1 db=0*1 slow.example.com=0*2' ]]
	run tcp_load c1 1 'a.example.com*300'
	[[ $output == $'sent\n1 a.example.com=0*300' ]]
}

@test "a burst of TCP connections waits and is answered up to the limit, and delays no other container" {
	local said=$BATS_TEST_TMPDIR/said load
	names_upstream_start 127.0.0.1=11
	tcp_load c1 260 slow.example.com >"$said" 3>&- &
	load=$!
	wait_for grep -q sent "$said"
	ask <<<'c2 a.example.com A tcp: NOERROR 192.0.2.11'
	wait "$load"
	[[ $(<"$said") == $'sent\n4 closed\n256 slow.example.com=0*1' ]] || fail "$(<"$said")"
	(($(names_upstream_queries | grep -n a.example.com | cut -d: -f1) <= 129)) || fail "c2 has waited for c1"
}

server_has_no_connection() { ! in_ns host ss -Htnp | grep -q heddle-names; }

@test "a TCP client that exits with queries pending and waiting gives their room back" {
	local said=$BATS_TEST_TMPDIR/said server
	server=$(names_pids)
	names_upstream_start 127.0.0.1=11
	background c1 "$PY_DIR/dns_tcp_load.py" 50 'slow.example.com*4' >"$said"
	wait_for grep -q sent "$said"
	kill_and_wait $!
	wait_for server_has_no_connection
	run tcp_load c1 1 'slow.example.com*127' db
	[[ $output == $'sent\n1 db=0*1 slow.example.com=0*127' && $(names_pids) == "$server" ]]
}

@test "a name that exists gets no NXDOMAIN for another type, and upstream's failure is passed on" {
	names_upstream_start 127.0.0.1=11
	rename db 11-3.example.com,11-2.example.com,11-3
	ask <<-END
		c1 11-3.example.com MX: NOERROR
		c1 11-3.example.com HTTPS tcp: NOERROR
		c1 11-2.example.com MX: SERVFAIL
		c1 11-3 SOA: NOERROR
		c3 11-3.example.com MX: NXDOMAIN
	END
	rename 0a1b2c3d4e5f '& - internal'
	ask <<<'c1 web SOA: NOERROR'
	[[ $(names_upstream_queries) != *@(web|heddle.internal)* ]] || fail "the server got: $(names_upstream_queries)"
}

@test "the name of the client's network in the search domain gets NXDOMAIN, so that musl searches on" {
	ask <<-END
		c1 blue.heddle.internal A: NXDOMAIN
		c1 blue.heddle.internal AAAA: NXDOMAIN
	END
}

@test "each replica comes first for a resolver that sends copies of its queries" {
	ask <<-END
		c1 www A copies=2 times=2: NOERROR IP1 IP2 / NOERROR IP2 IP1
		c2 www.heddle.internal A copies=2 times=2: NOERROR IP1 IP2 / NOERROR IP2 IP1
	END
}

@test "an alias overrides only the addresses of a public name, and an internal network forwards no type" {
	names_upstream_start 127.0.0.1=11
	rename db shop.example.com
	ask <<-END
		c1 shop.example.com A: NOERROR IP2
		c1 shop.example.com AAAA: NOERROR
		c1 shop.example.com TXT tcp: NOERROR 3012 bytes
		c1 shop.example.com MX: NOERROR
		c1 shop.example.com SOA: NOERROR
		c1 shop.example.com.heddle.internal TXT: NOERROR
		c1 web TXT: NOERROR
		c1 web.blue TXT: NOERROR
	END
	rename 0a1b2c3d4e5f '& - internal'
	ask <<-END
		c1 shop.example.com TXT tcp: NOERROR
		c1 shop.example.com SOA: NOERROR
		c1 example.com MX: NXDOMAIN
	END
	[[ $(names_upstream_queries | paste -sd ,) == '11 tcp shop.example.com,11 udp shop.example.com,11 udp shop.example.com' ]] ||
		fail "the server got: $(names_upstream_queries)"
}

# rename OLD NEW [MODE]: in the names of the network blue, whose file is replaced
rename() {
	sed "s/$1/$2/" "$NAMES/blue" >"$NAMES/.new"
	chmod "${3:-644}" "$NAMES/.new"
	mv "$NAMES/.new" "$NAMES/blue"
}

@test "a new name resolves despite temporary file, connection or descriptor failures" {
	names_teardown
	# A host may lack this capability, as in a Docker container, while netd's user owns the files.
	chown -R nobody "$BATS_TEST_TMPDIR/run"
	chmod 700 "${NAMES%/*}" "$NAMES"
	capture on_host a setpriv --bounding-set=-dac_read_search prlimit --nofile=64:64 "$PLUGINS/heddle-names" --daemon
	assert_silent
	ask <<<'c2 web A: NOERROR IP1' # it has read the file

	# An unreadable file is retried, and its last content stays in effect.
	rename web new 0
	ask <<<'c2 web A: NOERROR IP1'
	chmod 644 "$NAMES/blue"
	ask <<<'c2 new A soon: NOERROR IP1'

	# Connections that cannot be accepted wait.
	local server
	server=$(names_pids)
	served_late "$server" ask <<<'c3 other A tcp: NOERROR IP3'

	# A container's queries that wait for a silent server must leave descriptors for files.
	names_upstream_start 127.0.0.2=12:-1
	names_set_resolv_conf 127.0.0.2
	background c2 "$PY_DIR/dns_tcp_load.py" 1 'ahead.example.com*100' >/dev/null
	holds_many_descriptors() { (($(find "/proc/$server/fd" -type l | wc -l) > 40)); }
	wait_for holds_many_descriptors
	rename new later
	ask <<<'c2 later A: NOERROR IP1'
}

one_server_runs() { [[ $(names_pids | wc -w) == 1 ]]; }

@test "one server runs per host, exits with the last name, and needs its port free without BPF" {
	capture on_host a "$PLUGINS/heddle-names" --daemon
	assert_silent
	# The process just started may not have exited or renamed itself yet.
	wait_for 30 one_server_runs
	rm "$NAMES/blue"
	ask <<<'c3 other A: NOERROR IP3'
	rm "$NAMES/red"
	wait_for 30 no_names_server

	# Neither does one whose directory was deleted, and which is started again after a crash.
	capture on_host a "$PLUGINS/heddle-names" --daemon
	assert_silent
	rm -r "$NAMES"
	names_kill KILL
	wait_for 30 no_names_process

	background host socat -u UDP-RECV:5300,bind=169.254.53.53 OPEN:/dev/null
	wait_for 30 port_is_taken
	# Without BPF.
	capture on_host a setpriv --bounding-set -bpf,-sys_admin "$PLUGINS/heddle-names" --daemon
	((status == 1)) && [[ $errout == *'169.254.53.53 port 5300: Address already in use'* ]] || fail "it should say so"
}
no_names_process() { [[ -z $(names_pids)$(names_pids names-keeper) ]]; }
port_is_taken() { in_ns host ss -Hlun | grep -q 169.254.53.53:5300; }

@test "an idle server whose lock file is removed exits, and creates no file" {
	rm "$NAMES"/*
	wait_for 30 no_names_process
	on_host a sh -c 'mkdir -p /run/cni && mount -t tmpfs tmpfs /run/cni'
	capture on_host a "$PLUGINS/heddle-names" --daemon
	assert_silent
	on_host a test -e /run/cni/heddle.lock
	rm -r "$NAMES"
	on_host a rm /run/cni/heddle.lock
	wait_for 30 no_names_process
	on_host a sh -c '[ ! -e /run/cni/heddle.lock ]'
}

@test "a server whose /run was removed under its mount exits, and is not restarted" {
	ask <<<'c2 web A: NOERROR IP1' # it has started, and creates no more directories

	# As rootless Podman does with its last container.
	rm -r "$BATS_TEST_TMPDIR/run"
	names_kill KILL
	wait_for 30 no_names_process
}

@test "an upgrade replaces a server on a separate mount, whose caller's mount namespace has ended" {
	local bin=$BATS_TEST_TMPDIR/plugins
	cp "$NAMES/blue" "$BATS_TEST_TMPDIR/blue"
	rm "$NAMES"/*
	wait_for 30 no_names_process
	cp "$BATS_TEST_TMPDIR/blue" "$NAMES/blue"

	# Without the mount, the server's path leads nowhere.
	mkdir "$bin" "$bin.mount"
	cp "$PLUGINS/heddle-names" "$bin"
	# shellcheck disable=SC2016 # for that shell
	capture on_host a unshare --mount --propagation private sh -c 'mount --bind "$0" "$0.mount" && exec "$0.mount/heddle-names" --daemon' "$bin"
	assert_silent
	wait_for 30 names_started
	cp "$bin/heddle-names" "$bin/new"
	mv "$bin/new" "$bin/heddle-names"
	is_upgraded() { [[ /proc/$(names_pids)/exe -ef $bin/heddle-names ]]; }
	wait_for 30 is_upgraded
	ask <<<'c2 web A: NOERROR IP1'
}
