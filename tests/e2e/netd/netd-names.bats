#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# DNS on multi-host networks: each host answers for the containers of all hosts.
#
# covers: netd/names/* netd/networks/{dns-zones.c,task-names.*} lib/names/zone-file* overlay/rows/endpoint-row.* man/heddle-cluster.8.scd

# shellcheck disable=SC2154 # bats sets output

load ../../lib/cluster
load ../../lib/podman

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# names_start HOST…: a cluster with the network warp, with DNS.  The hosts' resolv.conf lists no server, so that no query leaves
# the test.
names_start() {
	local host
	[[ -n ${HOST_PIDS[$1]-} ]] || host_start "$@"
	cluster_found "$1"
	for host in "${@:2}"; do
		cluster_join "$host" "$1"
	done
	settle "$@"
	for host; do
		on_host "$host" sh -c ': >/run/none && mount --bind /run/none /etc/resolv.conf'
		on_host "$host" sh -c 'echo nameserver 169.254.53.53 >/run/resolv.conf'
	done
	heddle "$1" network create --driver overlay --ipv6 --dns warp
	network_everywhere warp "$@"
}

# join HOST CONTAINER [OPTION…]: its addresses are then in IP4_CONTAINER and IP6_CONTAINER
join() {
	container_new "$1" "$2"
	heddle "$1" attach --network warp "${@:3}" "$2"
	printf -v "IP4_$2" %s "$(container_address "$1" "$2" 4)"
	printf -v "IP6_$2" %s "$(container_address "$1" "$2" 6)"
}

# answers HOST <<<"CONTAINER NAME TYPE [OPTION…]: ANSWER": see dns.py
answers() { on_host "$1" "$PY_DIR/dns.py" ask /run/netns/; }

# in_turn ADDRESS ADDRESS: dns.py's output for a name that two containers share
in_turn() { printf 'NOERROR %s %s\n' "$1" "$2" "$2" "$1" | LC_ALL=C sort | paste -sd / | sed 's,/, / ,'; }

# pings HOST CONTAINER FAMILY NAME: ping by name, using resolv.conf
pings() {
	in_container "$1" "$2" sh -c 'mount --bind /run/resolv.conf /etc/resolv.conf && exec ping "$@"' \
		sh "-$3" -q -c 1 -w 60 "$4" >/dev/null
}

@test "containers on three hosts resolve each other from ADD to DEL, excluding those of a dead host" {
	names_start a b c
	join a web
	join b db --alias store --alias '*.db.test'
	answers a <<-END
		web db A soon: NOERROR $IP4_db
		web db AAAA: NOERROR $IP6_db
		web a.db.test A: NOERROR $IP4_db
		web a.b.db.test AAAA: NOERROR $IP6_db
		web db.heddle.internal A: NOERROR $IP4_db
	END
	join c cache --alias store
	answers a <<<"web cache A soon: NOERROR $IP4_cache"
	answers a <<<"web store A times=2: $(in_turn "$IP4_db" "$IP4_cache")"
	answers b <<<"db web A soon: NOERROR $IP4_web"
	answers c <<<"cache web AAAA soon: NOERROR $IP6_web"
	for family in 4 6; do
		pings a web "$family" db
		pings c cache "$family" web
	done
	for host in a b c; do
		[[ $(heddle "$host" names --format '{{.Addresses}} {{.Names}}' warp | sort) == "$(sort <<-END
			$IP4_web, $IP6_web web
			$IP4_db, $IP6_db db, store, *.db.test
			$IP4_cache, $IP6_cache cache, store
		END
		)" ]]
	done

	[[ $(heddle a names warp | awk '{ print $2, $NF }' | sort) == "$(printf '%s\n' 'CONTAINER NODE' 'cache c' 'db b' "web $IP6_web" | sort)" ]]

	# A container without its interface is withdrawn, but keeps its address for a repair.
	in_container b db ip link delete eth0
	answers a <<<'web db A soon: NXDOMAIN'
	heddle b repair db
	answers a <<<"web db A soon: NOERROR $IP4_db"

	heddle b detach db
	answers a <<-END
		web db A soon: NXDOMAIN
		web store A soon: NOERROR $IP4_cache
	END
	host_stop c
	answers a <<<'web store A soon: NXDOMAIN'

	# The last container is gone, so no state remains.
	heddle a detach web
	no_names() { [[ -z $(on_host a sh -c 'ls /run/heddle/names/*') ]]; }
	wait_for no_names
	[[ -z $(on_host a ip -4 address show to 169.254.53.53) ]]
}

@test "a user's container keeps its name from a user of that name on another host" {
	names_start a b
	join a db --name db.alice.users
	container_new b other
	name_is_refused() {
		run heddle b attach --network warp "$@" other
		echo "$output"
		[[ $status -ne 0 && $output == *"a container of host a is called "[dD][bB]".alice.users, or was"* ]]
	}
	knows_db() { network_inspect b warp | jq_true 'any(.endpoints[].names[]; . == "db.alice.users")'; }
	wait_for knows_db
	name_is_refused --name DB.alice.users
	heddle a detach db
	# The container's removal and that of its name may arrive separately.
	keeps_name() { ! knows_db && ! reserved b '{name: "db.alice.users"}'; }
	wait_for keeps_name
	name_is_refused --name x.alice.users --alias db.alice.users
	heddle b attach --network warp --name db.carl.users other
	heddle a attach --network warp --name db.alice.users db
}

@test "DNS keeps working without netd, which finds new and removed containers when it restarts" {
	host_start a b
	netd_configure a "user = nobody"
	# root writes the file before netd does.
	heddle a network create --dns --subnet 10.81.0.0/24 back
	container_new a local
	heddle a attach --network back local
	on_host a chown nobody /etc/cni/net.d
	names_start a b
	join a web
	# Left by a plugin that was killed.
	on_host a sh -c 'cd /run/heddle/names/* && : >.new'
	join b db
	join b old
	answers a <<<"web old A soon: NOERROR $IP4_old"
	netd_kill a
	[[ $(<"$BATS_TEST_TMPDIR/a.log") != *"names: write"* ]]
	answers a <<<"web db A: NOERROR $IP4_db"
	# netd stores other nodes' containers once a second, so a killed one may have to learn the last of them again.
	heddle b detach old
	join b new
	netd_start a
	answers a <<-END
		web new A soon: NOERROR $IP4_new
		web old A soon: NXDOMAIN
		web db A soon: NOERROR $IP4_db
	END

	# A plugin, as root, may have written the file, which netd replaces then.
	netd_stop a
	on_host a sh -c 'cd /run/heddle/names/* && cp warp .copy && mv .copy warp && chown root warp'
	netd_start a
	join b more
	answers a <<-END
		web more A soon: NOERROR $IP4_more
		web db A: NOERROR $IP4_db
	END
	[[ $(<"$BATS_TEST_TMPDIR/a.log") != *"names: write"* ]]

	# A removed file is written again with the next change.
	on_host a sh -c 'rm -r /run/heddle/names/*/warp'
	join b next
	answers a <<-END
		web next A soon: NOERROR $IP4_next
		web db A: NOERROR $IP4_db
	END
}

@test "netd restores a modified names file although no container has changed" {
	names_start a b
	join a web
	join b db
	answers a <<<"web db A soon: NOERROR $IP4_db"
	heddle a network create --driver overlay spare
	settle a b
	on_host a sh -c "sed -i '/ ${IP4_db}[ ,]/d' /run/heddle/names/*/warp"
	# Removing a network rewrites all files, which otherwise happens twice a minute.
	heddle a network rm spare
	wait_for on_host a sh -c "grep -q ' ${IP4_db}[ ,]' /run/heddle/names/*/warp"
	answers a <<<"web db A soon: NOERROR $IP4_db"
}

file_of() { on_host "$1" sh -c "stat -c %i /run/heddle/names/*/$2"; }

@test "adding, renaming or removing a container changes one line of the shared names file" {
	local before
	names_start a b
	join a web
	join b db
	answers a <<<"web db A soon: NOERROR $IP4_db"
	# Like Docker, which reports names after the start.  The plugin's line has the key that CHECK looks up.
	netd_ask a endpoint.name '{"owner": "warp", "container": "web", "ifname": "eth0", "engineID": "0123456789abcdef", "name": "site"}'
	before=$(file_of a warp)
	for name in c1 c2 c3; do
		join b "$name"
	done
	heddle b detach c2
	join a app --alias both
	answers a <<-END
		web c1 A soon: NOERROR $IP4_c1
		app c3 AAAA soon: NOERROR $IP6_c3
		web c2 A soon: NXDOMAIN
		web both A: NOERROR $IP4_app
	END
	heddle a detach app
	answers a <<<"web app A: NXDOMAIN"
	[[ $(file_of a warp) == "$before" ]]
	on_host a sh -c "grep -q '^h1:[^ ]* [^ ]* [^ ]* web ' /run/heddle/names/*/warp"
}

# reserved HOST PARAMS: send ADD's first request to netd, and roll it back
reserved() { netd_ask "$1" endpoint.reserve "$(jq -nc '{network: "warp", container: "0123456789abcdef", ifname: "eth0"} + ('"$2"')')"; }

@test "aliases beyond the limits are rejected with the limit in the error, and an overlong name is omitted" {
	local long=x123456789x123456789x123456789x123456789x123456789x123456789x123
	cluster_start a
	network_create a warp '{"dns": true}'
	refuses() {
		run reserved a "$1"
		[[ $status -ne 0 && $output == *"$2"* ]] || { echo "$1: $output" >&2; return 1; }
	}
	refuses "{names: [\"ok\", \"$long\"]}" "names[1]: \"$long\" has 64 characters: an alias has 1 to 63"
	refuses '{names: [""]}' 'has 0 characters'
	refuses '{names: [range(16) | "n\(.)"]}' 'names[15]: a container has at most 15 aliases in a network'
	refuses '{names: [range(15) | "\(.)-0123456789012345678901234567890123456789"]}' 'too long together: use fewer or shorter ones'
	refuses '{names: [7]}' 'names[0]'
	# A pod's name may have 253 characters.  Its short ID and duplicates count once.
	reserved a "{name: \"$long\", names: [range(15) | \"n\\(.)\"]}"
	reserved a '{name: "web", names: (["web", "WEB", "0123456789ab"] + [range(14) | "n\(.)"])}'
	netd_log a | grep -F "its name \"$long\" has more than 63 characters"
}

# podman_asks HOST CONTAINER <<<"NAME TYPE [OPTION…]: ANSWER": see dns.py
podman_asks() {
	local line pid
	pid=$(podman "$1" inspect --format '{{.State.Pid}}' "$2")
	while read -r line; do
		echo "$pid/ns/net $line"
	done | on_host "$1" "$PY_DIR/dns.py" ask /proc/
}

@test "Podman containers on two hosts resolve each other by name, alias and short ID" {
	names_start a b
	for host in a b; do
		podman_prepare "$host"
		podman_joins "$host" warp
		podman_run "$host" warp "p$host" --network-alias both >/dev/null
	done
	[[ $(podman a exec pa busybox grep -m1 nameserver /etc/resolv.conf) == 'nameserver 169.254.53.53' ]]
	local at_a at_b id
	at_a=$(podman a inspect pa | jq -r '.[0].NetworkSettings.Networks.warp.IPAddress')
	at_b=$(podman b inspect pb | jq -r '.[0].NetworkSettings.Networks.warp.IPAddress')
	id=$(podman b inspect --format '{{.Id}}' pb)
	podman_asks a pa <<-END
		pb A soon: NOERROR $at_b
		${id:0:12} A: NOERROR $at_b
		both A times=2: $(in_turn "$at_a" "$at_b")
	END
	[[ $(network_inspect a warp | jq -c '[.endpoints[].names] | sort') == '[["pa","both"],["pb","both"]]' ]]
	podman b rm -f -t 0 pb >/dev/null
	podman_asks a pa <<<"pb A soon: NXDOMAIN"
	podman a rm -f -t 0 pa >/dev/null
}

@test "a service's name resolves to its VIP, and tasks.NAME to the tasks that are not draining" {
	names_start a b
	heddle a service create --network warp hello
	heddle a service create --network warp --endpoint-mode dnsrr each
	join a one --alias hello --alias each
	join b two --alias hello --alias each
	local vips
	vips=$(heddle a service inspect -f '{{range .Endpoint.VirtualIPs}}{{.Addr}} {{end}}' hello)
	answers a <<-END
		one hello A soon: NOERROR $(grep -o '10[0-9.]*/' <<<"$vips" | tr -d /)
		one hello.heddle.internal AAAA: NOERROR $(grep -o 'fd[0-9a-f:]*/' <<<"$vips" | tr -d /)
		one two A soon: NOERROR $IP4_two
		one tasks.hello A times=2: $(in_turn "$IP4_one" "$IP4_two")
		one each A times=2: $(in_turn "$IP4_one" "$IP4_two")
	END
	heddle b service drain two
	answers a <<-END
		one tasks.hello A soon: NOERROR $IP4_one
		one each A: NOERROR $IP4_one
		one two A: NOERROR $IP4_two
	END
	answers b <<<"two tasks.hello A soon: NOERROR $IP4_one"
	heddle b service rm hello
	answers a <<<"one tasks.each A: NOERROR $IP4_one"
	answers a <<<"one hello A soon: NOERROR $IP4_one"
}

# page_lines: the commands under EXAMPLE in heddle-cluster(8), each after its host: "node1 heddle …"
page_lines() { sed -n '/^# EXAMPLE$/,/^# /s/^\(node[12]\)# /\1 /p' "$TOP_DIR/man/heddle-cluster.8.scd"; }

# page_names: the commands after the network's creation
page_names() { page_lines | sed '1,/heddle network create/d'; }

@test "a derived name resolves on other hosts, yields to an explicit one, and selects no service's tasks" {
	local id
	id=$(printf '0123456789abcdef%.0s' 1 2 3 4)
	names_start a b
	join a client
	container_new b derived
	on_host b env CNI_PATH="$PLUGINS" CNI_ARGS='IgnoreUnknown=1;NERDCTL_CNI_DHCP_HOSTNAME=web' \
		"$PY_DIR/run_conflist.py" ADD "$(conflist_path warp)" /var/lib/cni "default-$id" /run/netns/derived
	answers a <<-END
		client web A soon: NOERROR $(container_address b derived 4)
		client ${id:0:12} A: NOERROR $(container_address b derived 4)
		client tasks.web.heddle.internal A: NXDOMAIN
	END
	[[ $(heddle a network inspect warp) == *'"web"'* ]]

	join b task --alias web
	answers a <<<"client web A soon: NOERROR $IP4_task"
	heddle a service create --network warp web
	settle a b
	[[ $(netd_ask a service.inspect '{"name": "web"}' | jq -c '[.tasks[].name]') == '["task"]' ]]
}

@test "the documented commands for multi-host DNS work and clean up" {
	local host line
	declare -A where=([node1]=a [node2]=b)
	host_start a b
	cluster_found a
	cluster_join b a
	settle a b
	typed() { on_host "$1" env PATH="${PLUGINS%/*}:$PATH" CNI_PATH="$PLUGINS" sh -exc "$2"; }
	typed b "$(page_lines | sed -n 's/^node2 \(heddle network create\)/\1/p')"
	network_everywhere web a b
	[[ $(page_names | grep -c ping) -eq 2 ]]
	while read -r host line <&3; do
		# A name reaches the other host shortly after its container.
		if [[ $line == *ping* ]]; then
			wait_for typed "${where[$host]}" "$line"
		else
			typed "${where[$host]}" "$line"
		fi
	done 3< <(page_names)
	[[ -z $(typed a 'heddle ps --format "{{.Name}}"')$(typed b 'heddle ps --format "{{.Name}}"') ]]
}

@test "an overlay's DNS servers apply on another host, and running containers follow a change" {
	names_start a b
	host_background b "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/asked" 127.0.0.1=1 127.0.0.2=2 >/dev/null 2>&1
	disown
	wait_for grep -qs ready "$BATS_TEST_TMPDIR/asked"
	heddle a network update --dns-servers 127.0.0.2 warp
	join b db
	answers b <<<'db www.example.com A: NOERROR 192.0.2.2'

	join a web
	answers b <<-END
		db web A soon: NOERROR $IP4_web
		db www.example.com A: NOERROR 192.0.2.2
	END
	update_unwatched b --dns-servers-rm 127.0.0.2 warp
	answers b <<<'db www.example.com A soon: NOERROR 192.0.2.1'
}

@test "a new container on an overlay with egress_rate resolves names" {
	names_start a
	heddle a network update -o egress_rate=10mbit warp
	wait_for on_host a grep -q egressRate "$(conflist_path warp)"
	join a web
	answers a <<<"web web A soon: NOERROR $IP4_web"
}

both_are_healthy() { netd_ask a service.inspect '{"name": "shop"}' | jq_true '[.tasks[].health] == ["healthy", "healthy"]'; }

# Podman's --network-alias applies to all of a container's networks.
# bats test_tags=slow
@test "on another overlay, a service's name omits an unhealthy task that has it as an alias there too" {
	names_start a b
	heddle a network create --driver overlay --dns back
	network_everywhere back a b
	join a proxy
	join a one --alias shop
	join b two --alias shop
	heddle a attach --network back --alias shop one
	heddle b attach --network back --alias shop two
	container_serve a one "SYSTEM:echo one"
	container_serve b two "SYSTEM:echo two"
	heddle a service create --network back --health-tcp 80 --health-interval 100ms --health-retries 1 shop
	wait_for both_are_healthy
	in_container b two nft 'table inet sick { chain input { type filter hook input priority 0; tcp dport 80 reject with tcp reset; }; }'
	answers a <<<"proxy shop A soon: NOERROR $IP4_one"
	answers a <<<"proxy tasks.shop A soon: NOERROR $IP4_one"
}

@test "on another overlay of its tasks, a service's name gives those that may serve, unless a container has it" {
	names_start a b
	heddle a network create --driver overlay --dns back
	network_everywhere back a b
	join a proxy
	join b gateway
	join a one
	join b two
	heddle a attach --network back --alias shop one
	heddle b attach --network back --alias shop two
	heddle a service create --network back shop
	answers a <<<"proxy shop A soon times=2: $(in_turn "$IP4_one" "$IP4_two")"
	answers b <<<"gateway shop.warp AAAA soon times=2: $(in_turn "$IP6_one" "$IP6_two")"
	answers a <<<"proxy tasks.shop A soon times=2: $(in_turn "$IP4_one" "$IP4_two")"

	heddle a service drain one
	answers a <<<"proxy shop A soon: NOERROR $IP4_two"
	answers b <<<"gateway shop A soon: NOERROR $IP4_two"
	heddle a service drain --off one

	container_serve a one "SYSTEM:echo one"
	heddle a service update --health-tcp 80 --health-interval 100ms --health-retries 1 shop
	answers a <<<"proxy shop A soon: NOERROR $IP4_one"
	answers b <<<"gateway shop A soon: NOERROR $IP4_one"
	answers b <<<"gateway tasks.shop A soon: NOERROR $IP4_one"

	join b namesake --alias shop
	answers a <<<"proxy shop A soon: NOERROR $IP4_namesake"
	heddle b detach namesake
	heddle a service rm shop
	answers a <<<"proxy shop.heddle.internal A soon: NXDOMAIN"
	answers b <<<"gateway shop.heddle.internal A soon: NXDOMAIN"
}
