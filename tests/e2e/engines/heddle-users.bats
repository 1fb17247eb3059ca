#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle-users.bats - rootless containers on a host network, and their restrictions
#
#	                    host
#	              web 10.90.0.0/24
#	alice's Podman    bob's namespace    root's ip netns
#
# alice and bob may use the network, carl may not.  The host has private /etc, /run and /var/lib.
#
# covers: libexec/heddle-users.c libexec/users/* host/users/* drivers/podman/rootless.c host/attachments/unmounted-netns-path.*
# covers: lib/network/rootless-* lib/firewall/ports/rootless-* plugins/common/rootless-* tests/lib/py/users.py tests/stored/user-1.json
# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # text for other shells; what bats sets

bats_require_minimum_version 1.5.0
load users-host

setup_file() {
	local missing
	for missing in podman crun newuidmap systemd-socket-activate; do
		type -P "$missing" >/dev/null || skip "$missing is not installed"
	done
	users_up
	busybox_import as alice podman import --quiet
}

teardown_file() {
	[[ -n ${HOST_PIDS[a]:-} ]] || return 0
	as alice podman rm --all --force --time 0
	users_down
}

# Each test begins with no container, and a policy that it may change.
teardown() {
	as alice podman rm --all --force --time 0
	users_clean
}

# ---- containers --------------------------------------------------------------

# start NAME: a container of alice's Podman, without a network
start() { as alice podman run --detach --name "$1" --network none bb >/dev/null; }
pid_of() { as alice podman inspect --format '{{.State.Pid}}' "$1"; }
attach() { as alice heddle attach --network web --name "$1" "$(pid_of "$1")"; }
inside() { nsenter --target "$(pid_of "$1")" --net -- "${@:2}"; }
ip_of() { inside "$1" ip -json -4 address show dev "${2:-eth0}" | jq -r '.[].addr_info[0].local'; }

# ---- what works --------------------------------------------------------------

@test "a rootless Podman container joins and leaves a network of the host" {
	root_has db
	start one
	run as alice heddle attach --network web --name one "$(pid_of one)"
	[[ $status -eq 0 && $output == *10.90.0.* ]]
	inside one ping -c 1 -W 10 10.90.0.1
	on_host a ip netns exec db ping -c 1 -W 10 "$(ip_of one)"
	[[ $(heddle a ps --format '{{.Name}}') == *one.alice.users* ]]
	as alice heddle detach one
	run ! inside one ip link show eth0
	nobody_is_attached || has_left one
}

@test "root's commands see a rootless container although its namespace has no path" {
	start one
	attach one
	heddle a check one.alice.users
	heddle a gc
	inside one ping -c 1 -W 10 10.90.0.1
	on_host a nft flush ruleset
	heddle a repair
	heddle a check one.alice.users
	heddle a network connect other one.alice.users
	inside one ping -c 1 -W 10 10.91.0.1
	inside one ping -c 1 -W 10 10.90.0.1
	heddle a detach one.alice.users
	run ! inside one ip link show eth0
}

@test "a killed container leaves nothing, even if heddle-users was down" {
	start one
	start two
	attach one
	attach two
	kill -KILL "$(pid_of one)"
	wait_for 60 has_left one.alice.users
	inside two ping -c 1 -W 10 10.90.0.1
	helper_stop
	kill -KILL "$(pid_of two)"
	helper_start
	# The first request starts it.
	run as alice users.py "$(request detach id nobody)"
	wait_for 60 nobody_is_attached
	[[ -z $(on_host a ip -json link show type veth | jq -r '.[].ifname') ]]
	run ! on_host a sh -c 'ls /var/lib/cni/networks/web | grep ^10'
	[[ $(on_host a nft list table bridge heddle | grep -v reopened_flag) != *elements* ]]
}

# It opens the containers' namespaces, and an open namespace stays alive.
@test "a killed container leaves nothing while heddle repair --watch runs" {
	local watch
	start one
	attach one
	heddle a repair --watch >"$BATS_TEST_TMPDIR/watch" 3>&- 4>&- &
	watch=$!
	PIDS+=" $watch"
	on_host a nft flush ruleset
	wait_for 60 grep -Eq '(repaired|updated) one.alice.users' "$BATS_TEST_TMPDIR/watch"
	kill -KILL "$(pid_of one)"
	wait_for 60 nobody_is_attached
	kill "$(pgrep --parent "$watch")"
}

@test "any namespace that a user owns can be attached" {
	local own below
	bare own bob
	as bob heddle attach --network web --name own "$own"
	as bob nsenter --target "$own" --user --preserve-credentials --net ping -c 1 -W 10 10.90.0.1
	as bob heddle detach own
	# A nested namespace, which bob also owns.
	read -r below < <(as bob nsenter --target "$own" --user --preserve-credentials \
		unshare --user --map-root-user --net sh -c 'echo $$; exec sleep 600 >/dev/null 2>&1')
	PIDS+=" $below"
	as bob heddle attach --network web --name below "$below"
}

@test "an unprivileged LXC container can be attached" {
	local ids pid lxc=/run/home/alice/lxc
	ids=$(on_host a awk -F: '$1 == "alice" { print $2, $3 }' /etc/subuid)
	# The container's root, a different UID on the host, creates files in /dev.
	as alice sh -ec 'umask 022; mkdir -p "$0/one/rootfs/bin" "$0/one/rootfs/proc" "$0/one/rootfs/sys" "$0/one/rootfs/dev"
		cp /bin/busybox "$0/one/rootfs/bin/"
		chmod 755 ~
		chmod 777 "$0/one/rootfs/dev"' "$lxc"
	printf '%s\n' 'lxc.uts.name = one' "lxc.rootfs.path = dir:$lxc/one/rootfs" 'lxc.apparmor.profile = unconfined' \
		'lxc.autodev = 0' 'lxc.pty.max = 0' 'lxc.tty.max = 0' 'lxc.net.0.type = empty' \
		"lxc.idmap = u 0 $ids" "lxc.idmap = g 0 $ids" | as alice tee "$lxc/one/config"
	as alice lxc-start -P "$lxc" -n one -d -- /bin/busybox sleep 600
	pid=$(as alice lxc-info -P "$lxc" -n one -pH)
	as alice heddle attach --network web --name box "$pid"
	on_host a nsenter --target "$pid" --net ping -c 1 -W 10 10.90.0.1
	as alice lxc-stop -P "$lxc" -n one -k
	wait_for 60 nobody_is_attached
}

@test "a bubblewrap sandbox can be attached" {
	local box
	read -r box < <(as alice bwrap --unshare-user --unshare-net --bind / / --dev /dev --proc /proc \
		sh -c 'read -r pid rest </proc/self/stat; echo $pid; exec sleep 600 >/dev/null 2>&1')
	[[ -z $box ]] || PIDS+=" $box"
	as alice heddle attach --network web --name box "$box"
	on_host a nsenter --target "$box" --net ping -c 1 -W 10 10.90.0.1
	kill -KILL "$box"
	PIDS=
	wait_for 60 nobody_is_attached
}

# dockerd runs in rootlesskit's namespaces, and has no privileges over the host's networks.
@test "a rootless Docker container can be attached" {
	local missing
	for missing in rootlesskit dockerd docker slirp4netns; do
		as alice sh -c "command -v $missing" >/dev/null || skip "$missing is not installed"
	done
	on_host a sh -ec 'mknod -m 0666 /run/tun c 10 200; mount --bind /run/tun /dev/net/tun' # for everybody, as machines with udev have it
	install -d -o 2001 -g 2001 "$DIR/docker"
	session_of alice
	dockerd_run_rootless a "$DIR/docker" "${SESSION[@]}"
	docker_of_alice() { as alice docker --host "unix://$DIR/docker/socket" "$@"; }
	wait_for docker_of_alice info >/dev/null 2>&1 || { tail "$BATS_TEST_TMPDIR/dockerd-rootless-a.log"; return 1; }
	busybox_import docker_of_alice import
	docker_of_alice run --detach --name db --network none bb /bin/sleep 600
	as alice heddle attach --network web --name db "$(docker_of_alice inspect --format '{{.State.Pid}}' db)"
	root_has client
	on_host a ip netns exec client ping -c 1 -W 10 "$(as alice heddle ps --format '{{.Addresses}}' | cut -d/ -f1)"
	docker_of_alice rm --force db
	wait_for 60 has_left db.alice.users
	daemon_stop a dockerd-rootless
	wait_for on_host a sh -c '! pgrep --uid alice dockerd'
	wait_for on_host a umount /dev/net/tun # slirp4netns has it open, and ends after dockerd
}

@test "DNS: Podman 4 containers resolve each other, and heddle attach knows their names" {
	start one
	start two
	as alice heddle attach --network web one
	as alice heddle attach --network web two
	[[ $(as alice podman exec one nslookup two.alice.users) == *"$(ip_of two)"* ]]
	[[ $(as alice podman exec one cat /etc/resolv.conf) == *'search alice.users '* ]]
	as alice heddle detach two
}

@test "names: a user's containers have their own, and root's keep theirs" {
	local db
	start db
	attach db
	root_has db # later: alice had the name first
	start one
	as alice heddle attach --network web --name one --alias db "$(pid_of one)"
	db=$(on_host a ip -netns db -json -4 address show dev eth0 | jq -r '.[0].addr_info[0].local')
	ask() { as alice podman exec one nslookup "$1" 169.254.53.53; }
	[[ $(ask db) == *"$db"* && $(ask db) != *"$(ip_of db)"* && $(ask db) != *"$(ip_of one)"* ]]
	[[ $(ask db.alice.users) == *"$(ip_of db)"* ]]

	# Her wildcards stay in her domain.
	as alice heddle detach one
	as alice heddle attach --network web --name one --alias '*.example.com' --alias '*.bob.users' "$(pid_of one)"
	on_host a sh -c ': >/run/none && mount --bind /run/none /etc/resolv.conf'
	root_asks() { on_host a ip netns exec db "$PY_DIR/dns.py" lookup "$1" A; }
	[[ $(root_asks www.example.com.alice.users) == "NOERROR $(ip_of one)" ]]
	[[ $(root_asks www.example.com) == SERVFAIL && $(root_asks db.bob.users) == SERVFAIL ]]
}

@test "heddle network ls, ps and why show only the user's own objects" {
	local own ip
	root_has db
	bare own bob
	as bob heddle attach --network web --name bobs "$own"
	start one
	start two
	attach one
	attach two
	[[ $(as alice heddle network ls --format '{{.Name}} {{.Allowed}}' | sort | tr '\n' ' ') == \
		'bridge false host false none false other false web true ' ]]
	[[ $(as alice heddle ps --format '{{.ID}} {{.Name}} {{.Network}} {{.Status}}') == $'one one.alice.users web alive\ntwo two.alice.users web alive' ]]
	[[ $(as alice heddle ps --network web --quiet) == $'one\ntwo' ]]
	run -1 as alice heddle why one two:80
	[[ $output == 'no program of two.alice.users listens on port 80.'* ]]
	# Another user's container is treated as an unknown host: its name, processes and rules are not revealed.
	ip=$(on_host a ip -netns db -json -4 address show dev eth0 | jq -r '.[0].addr_info[0].local')
	served on_host a ip netns exec db -- TCP4-LISTEN:81,fork,reuseaddr EXEC:true
	run -1 as alice heddle why one "$ip:80"
	[[ $output == "$ip itself refuses the connection to its port 80."* ]]
	wait_for as alice heddle why one "$ip:81"
	[[ $(as alice heddle why one db:81) == "It connects: one.alice.users → db ($ip)"* ]]
	on_host a nft 'table bridge guard { chain look { type filter hook forward priority 0; tcp dport 81 drop comment "of bob"; }; }'
	run -1 as alice heddle why one "$ip:81"
	[[ $output == *'table bridge guard'* && $output != *bob* ]]
	on_host a nft delete table bridge guard
	run -1 as alice heddle why bobs db:81
	[[ $output == *'alice has no container bobs'* || $output == *'No such container: bobs'* ]]
}

@test "heddle network ls, ps and why name the line that the administrator has to add" {
	root_has db
	run as carl heddle network ls
	[[ $status -eq 0 && $output == *'a line "carl NETWORK" in /etc/heddle/users'*web*false* ]]
	run -1 as carl heddle ps
	[[ $output == *': use sudo. For rootless containers, '*'a line "carl NETWORK" in /etc/heddle/users'* ]]
	run -1 as carl heddle ps --network web
	[[ $output == *': use sudo. For rootless containers, '*'the line "carl web" in /etc/heddle/users'* ]]
	# With slirp4netns Podman searches carl's own networks.
	run -1 as carl heddle why db 10.90.0.1:80
	[[ $output == *'a line "carl NETWORK" in /etc/heddle/users'* || $output == *'No such container: db'* ]]
}

@test "heddle map shows users their own containers" {
	local map own page="$BATS_TEST_TMPDIR/page" url="$BATS_TEST_TMPDIR/url"
	command -v chromium >/dev/null || skip "chromium is not installed"
	bare own alice
	as alice heddle attach --network web --name one "$own"
	root_has db
	on_host a ip link set lo up
	as alice heddle map >"$url" 2>/dev/null 3>&- 4>&- &
	map=$!
	wait_for grep -q '#' "$url"
	shows() {
		on_host a chromium --headless --no-sandbox --disable-gpu --disable-quic --no-first-run --disable-background-networking --disable-component-update \
			--disable-sync --user-data-dir="$BATS_TEST_TMPDIR/chromium" --virtual-time-budget=10000 --dump-dom "$(<"$url")" >"$page" 2>/dev/null
		grep -q '<b class="">one.alice.users</b>' "$page"
	}
	wait_for shows
	run ! grep '<b class="">db</b>' "$page"
	grep 'The connections of 1 container are not shown' "$page"
	# It keeps no namespace open.
	kill -KILL "$own"
	wait_for has_left one
	kill "$(pgrep --parent "$map")"
}

# driver COMMAND [PATH]: call the Podman 5 driver in the namespaces of the user's Podman; JSON on stdin
driver() { as alice podman unshare env _CONTAINERS_ROOTLESS_UID=2001 "$DIR/netavark/heddle" "$@"; }

@test "the Podman 5 driver joins a network of the host" {
	local net call answer mac
	net=$(jq -nc '{name: "pweb", id: "1", driver: "heddle", dns_enabled: true, options: {network: "web"}}' | driver create)
	jq_true '.subnets == [{subnet: "10.90.0.0/24", gateway: "10.90.0.1"}] and .ipam_options.driver == "none"' <<<"$net"
	start one
	call=$(jq -c '{container_id: "4f0c4f0c4f0c4f0c", container_name: "one", port_mappings: null, network: .,
		network_options: {interface_name: "eth0", aliases: ["4f0c4f0c4f0c"], static_ips: null, static_mac: null}}' <<<"$net")
	answer=$(driver setup "/proc/$(pid_of one)/ns/net" <<<"$call")
	jq_true '.dns_server_ips[0] == "169.254.53.53" and .dns_search_domains[0] == "alice.users"
		and (.interfaces.eth0.subnets[0].ipnet | startswith("10.90.0."))' <<<"$answer"
	inside one ping -c 1 -W 10 10.90.0.1
	driver teardown "/proc/$(pid_of one)/ns/net" <<<"$call"
	run ! inside one ip link show eth0
	driver teardown "/proc/$(pid_of one)/ns/net" <<<"$call" # once more is no error
	# `podman network reload` requests the previous addresses.
	mac=$(jq -r .interfaces.eth0.mac_address <<<"$answer")
	call=$(jq -c --argjson a "$answer" '.network_options.static_mac = $a.interfaces.eth0.mac_address
		| .network_options.static_ips = [$a.interfaces.eth0.subnets[].ipnet | sub("/.*"; "")]' <<<"$call")
	[[ $(driver setup "/proc/$(pid_of one)/ns/net" <<<"$call" | jq -r .interfaces.eth0.mac_address) == "$mac" ]]
	run driver create <<<'{"name": "x", "id": "1", "driver": "heddle", "dns_enabled": false, "options": {"network": "web"}}'
	[[ $status -ne 0 && $output == *'leave out --disable-dns'* ]]
	run driver create <<<'{"name": "x", "id": "1", "driver": "heddle", "options": {"network": "other"}}'
	[[ $status -ne 0 && $output == *'alice may not use network other'* ]]
}

@test "DNS: a network without DNS gives the host's servers, or else those behind systemd-resolved" {
	local net call
	heddle a network create --subnet 10.94.0.0/24 --disable-dns plain
	allow 'alice plain'
	net=$(driver create <<<'{"name": "plain", "id": "1", "driver": "heddle", "options": {"network": "plain"}}')
	start one
	call=$(jq -c '{container_id: "4f0c", container_name: "one", network: ., network_options: {interface_name: "eth0"}}' <<<"$net")
	servers_with() {
		printf 'nameserver %s\n' "$@" | on_host a tee /run/servers >/dev/null
		driver setup "/proc/$(pid_of one)/ns/net" <<<"$call" | jq -c .dns_server_ips
		driver teardown "/proc/$(pid_of one)/ns/net" <<<"$call"
	}
	on_host a sh -ec ': >/run/servers; mount --bind /run/servers /etc/resolv.conf; mkdir -p /run/systemd/resolve
		echo nameserver 192.0.2.53 >/run/systemd/resolve/resolv.conf'
	[[ $(servers_with 127.0.0.53) == '["192.0.2.53"]' ]]
	[[ $(servers_with 127.0.0.53 192.0.2.1) == '["192.0.2.1"]' ]]
	on_host a sh -ec 'umount /etc/resolv.conf; rm -r /run/systemd/resolve'
	heddle a network rm plain
}

# asks ADDRESS WORDS [COMMAND…]: the server behind port 8080 of ADDRESS returns WORDS
asks() { [[ $("${@:3}" busybox nc -w 10 "$1" 8080 </dev/null) == *"$2"* ]]; }
is_free() { [[ -z $(on_host a ss -Hltn 'sport = 8080') ]]; }

@test "published ports: the server sees the client's own address, as long as the user listens there" {
	local net call pid program
	# As rootlessport does for `podman run -p`.
	listens_as() { served as "$1" -- TCP4-LISTEN:8080,fork,reuseaddr SYSTEM:'echo passed on' && program=$SERVER; }
	lan_up
	net=$(jq -nc '{name: "pweb", id: "1", driver: "heddle", dns_enabled: true, options: {network: "web"}}' | driver create)
	start one
	pid=$(pid_of one)
	call=$(jq -c '{container_id: "4f0c4f0c4f0c4f0c", container_name: "one", network: ., network_options: {interface_name: "eth0"},
		port_mappings: [{container_port: 80, host_ip: "", host_port: 8080, protocol: "tcp", range: 1}]}' <<<"$net")
	driver setup "/proc/$pid/ns/net" <<<"$call"
	served on_host a nsenter --target "$pid" --net -- TCP4-LISTEN:80,fork,reuseaddr SYSTEM:'echo from $SOCAT_PEERADDR'
	# Another user listens: the port is not the container's.
	listens_as bob
	wait_for asks 192.168.77.1 'passed on' on_host a ip netns exec lan
	server_end "$program" 8080
	listens_as alice
	wait_for asks 192.168.77.1 'from 192.168.77.9' on_host a ip netns exec lan
	asks 192.168.77.1 'from 192.168.77.1' on_host a
	[[ $(as alice heddle ps --format '{{.Ports}}') == '8080->80/tcp' ]]
	heddle a check "$(heddle a ps --quiet)"
	on_host a nft flush ruleset
	heddle a repair
	asks 192.168.77.1 'from 192.168.77.9' on_host a ip netns exec lan
	# It exits, and another process takes the port.
	server_end "$program" 8080
	listens_as bob
	wait_for asks 192.168.77.1 'passed on' on_host a ip netns exec lan
	driver teardown "/proc/$pid/ns/net" <<<"$call"
	on_host a ip netns del lan
}

@test "published ports: heddle attach -p listens as its user, for Podman 4" {
	lan_up
	start one
	as alice heddle attach --network web -p 8080:80 one
	served on_host a nsenter --target "$(pid_of one)" --net -- TCP4-LISTEN:80,fork,reuseaddr SYSTEM:'echo from $SOCAT_PEERADDR'
	wait_for asks 192.168.77.1 'from 192.168.77.9' on_host a ip netns exec lan
	asks 127.0.0.1 'from 10.90.0.1' on_host a # that program passes it on
	run heddle a doctor
	[[ $output != *'also uses it'* ]]
	run as bob heddle attach --network web -p 8080:80 one
	[[ $status -ne 0 ]]
	as alice heddle detach one
	wait_for is_free
	as alice heddle attach --network web -p 8080:80 one
	as alice podman kill one
	wait_for is_free
	on_host a ip netns del lan
}

@test "published ports: the proxy does not keep a lock that the caller of heddle attach has held" {
	local lock=$DIR/caller.lock
	start one
	install -m 0666 /dev/null "$lock"
	as alice flock "$lock" heddle attach --network web -p 8080:80 one
	[[ -n $(on_host a ss -Hltn 'sport = 8080') ]]
	flock --nonblock "$lock" true
	as alice heddle detach one
	wait_for is_free
}

@test "published ports: an idle connection does not keep the port after a detach" {
	local client
	is_proxied() { [[ -n $(inside one ss -Htn state established 'sport = 80') ]]; }
	start one
	as alice heddle attach --network web -p 8080:80 one
	served on_host a nsenter --target "$(pid_of one)" --net -- TCP4-LISTEN:80,fork,reuseaddr EXEC:cat
	host_background a socat -u TCP4:127.0.0.1:8080 /dev/null
	client=$!
	wait_for is_proxied
	as alice heddle detach one
	wait_for is_free
	as alice heddle attach --network web -p 8080:80 one
	kill "$client"
	as alice heddle detach one
	wait_for is_free
}

@test "heddle-users keeps running while its records are unreadable" {
	local results=/var/lib/cni/results first second
	bare first alice
	bare second alice
	as alice heddle attach --network web --name first "$first"
	as alice heddle attach --network web --name second "$second"
	on_host a sh -c 'mv "$0" "$0.kept" && touch "$0"' "$results"
	kill -KILL "$first"
	wait_for grep -q 'heddle-users: cannot forward published ports: ' "$DIR/helper.log"
	on_host a sh -c 'rm "$0" && mv "$0.kept" "$0"' "$results"
	kill -KILL "$second"
	wait_for nobody_is_attached
}

@test "the first release's record of an exited container is handled" {
	local result=/var/lib/cni/results/web-u2001_one-eth0
	# It would remove the record when notified that an earlier test's namespace is gone.
	helper_stop
	helper_start
	jq -c --arg boot "$(</proc/sys/kernel/random/boot_id)" '.heddle.boot = $boot' "$TOP_DIR/tests/stored/user-1.json" >"$DIR/this-boot"
	on_host a install -D -m 600 "$DIR/this-boot" "$result"
	[[ $(heddle a ps --format '{{.Name}} {{.Addresses}} {{.Status}}') == 'one.alice.users 10.90.0.2/24 gone' ]]
	# The stored record belongs to an earlier boot.
	on_host a install -m 600 "$TOP_DIR/tests/stored/user-1.json" "$result"
	[[ -z $(heddle a ps --quiet) ]]
	run -1 as alice users.py "$(request detach id nobody)"	# starts heddle-users
	start one
	attach one
	[[ $(heddle a ps --format '{{.Name}} {{.Status}}') == 'one.alice.users alive' ]]
}

# ---- what is refused ---------------------------------------------------------

@test "who: only users with a line, by their names and groups on this host" {
	local own
	bare own carl
	refused carl 'carl may not use network web, or it does not exist' "$(request attach network web id x)" "/proc/$own/ns/net"
	[[ $output == *'the line \"carl web\" in /etc/heddle/users'* ]]
	allow 'carl web'
	as carl users.py "$(request attach network web id x)" "/proc/$own/ns/net"
	as carl users.py "$(request detach network web id x)"
	on_host a rm /etc/heddle/users
	refused carl 'may not use network' "$(request attach network web id x)" "/proc/$own/ns/net"
	allow 'carl web'
	on_host a chmod 666 /etc/heddle/users
	refused carl "must be a regular file that only root can write" "$(request attach network web id x)" "/proc/$own/ns/net"
	on_host a chmod 644 /etc/heddle/users
	run on_host a setpriv --reuid 2999 --regid 2999 --clear-groups /usr/bin/python3 "$DIR/bin/users.py" "$(request detach id x)"
	[[ $status -ne 0 && $output == *'user 2999 has no name'* ]]
	run on_host a /usr/bin/python3 "$DIR/bin/users.py" "$(request detach id x)"
	[[ $status -ne 0 && $output == *'heddle-users serves only unprivileged users'* ]]
}

@test "networks: a forbidden network is indistinguishable from a missing one" {
	local own name
	bare own alice
	for name in other nowhere host none bridge; do
		refused alice "alice may not use network $name, or it does not exist" "$(request attach network "$name" id x)" "/proc/$own/ns/net"
	done
	refused alice 'network' "$(request attach network ../web id x)" "/proc/$own/ns/net"
	allow 'alice host' 'alice bridge' 'alice lan'
	on_host a ip link add lan0 type veth peer name lan1
	heddle a network create -d macvlan -o parent=lan0 -o macvlan_mode=passthru --subnet 192.168.77.0/24 lan
	for name in host bridge; do
		refused alice "network $name does not support rootless containers" "$(request attach network "$name" id x)" "/proc/$own/ns/net"
	done
	refused alice 'passthru' "$(request attach network lan id x)" "/proc/$own/ns/net"
	heddle a network rm lan
	on_host a ip link delete lan0
}

@test "namespaces: only the user's own" {
	local own other attach
	attach=$(request attach network web id x)
	bare own alice
	bare other bob
	on_host a ip netns add rootown
	on_host a touch /run/netns/bobs
	on_host a mount --bind "/proc/$other/ns/net" /run/netns/bobs
	refused alice 'is not yours' "$attach" /proc/self/ns/net
	refused alice 'is not yours' "$attach" /run/netns/rootown
	refused alice 'is not yours' "$attach" /run/netns/bobs
	refused alice 'not a network namespace' "$attach" "/proc/$own/ns/user"
	refused alice 'not a network namespace' "$attach" /etc/passwd
	refused alice 'not a network namespace' "$attach"
	refused alice 'one descriptor' "$attach" "/proc/$own/ns/net" "/proc/$own/ns/net"
	refused alice 'one descriptor' "$attach" "/proc/$own/ns/net"{,,,,,,,,,,,,,,,,,,,}
}

@test "containers: a request can only name the caller's own" {
	local own free
	root_has db
	root_has u2001_x
	start one
	attach one
	bare own bob
	bare free alice
	refused bob 'has no container one' "$(request detach id one)"
	refused bob 'has no container' "$(request detach id u2001_one)"
	refused alice 'has no container db' "$(request detach id db)"
	refused alice "belongs to another user" "$(request detach id x)"
	refused alice "belongs to another user" "$(request attach network web id x)" "/proc/$free/ns/net"
	as bob heddle attach --network web --name one "$own"
	as bob heddle detach one
	inside one ping -c 1 -W 10 10.90.0.1
}

@test "addresses: only those that the administrator allows; ports and other root-only options are restricted" {
	local own key ip
	bare own alice
	root_has db
	ip=$(on_host a ip -netns db -json -4 address show dev eth0 | jq -r '.[0].addr_info[0].local')
	for key in links user uid netns; do
		refused alice "\"$key\\\" is unknown" "$(request attach network web id x "$key" 1)" "/proc/$own/ns/net"
	done
	for key in '-p 80' '-p 8080:80 --force' '--mac 02:00:00:00:00:07' '--link db:sql' --resolv-conf; do
		# shellcheck disable=SC2086 # words
		run as alice heddle attach --network web --name x $key "$own"
		[[ $status -ne 0 && $output == *'only root'* || $output == *'as in 8080:80'* ]]
	done
	[[ $output == *': run heddle as root, or leave out --resolv-conf and the --dns options' ]]
	refused alice 'cannot choose a MAC' "$(request attach network web id x mac 02:00:00:00:00:07)" "/proc/$own/ns/net"
	for key in 10.90.0.0 10.90.0.1 10.90.0.255 10.90.1.7 10.91.0.7; do
		run as alice heddle attach --network web --name x --ip "$key" "$own"
		[[ $status -ne 0 && $output == *"$key is not available to containers on network web"* ]]
	done
	run as alice heddle attach --network web --name x --ip 10.90.0.77 "$own"
	[[ $status -ne 0 && $output == *'add addresses=10.90.0.77/32 to your line in /etc/heddle/users'* ]]
	allow 'alice web addresses=10.90.0.0/24' 'alice part addresses=10.92.0.0/24'
	run as alice heddle attach --network web --name x --ip "$ip" "$own"
	[[ $status -ne 0 && $output == *"cannot have the address $ip"* && $output != *db* ]]
	# Its lease is lost, but not its record.
	on_host a rm "/var/lib/cni/networks/web/$ip"
	run as alice heddle attach --network web --name x --ip "$ip" "$own"
	[[ $status -ne 0 && $output == *"cannot have the address $ip"* && $output != *db* ]]
	heddle a network create --subnet 10.92.0.0/24 --ip-range 10.92.0.128/25 part
	run as alice heddle attach --network part --name x --ip 10.92.0.7 "$own"
	[[ $status -ne 0 && $output == *"add addresses=10.92.0.7/32 to your line"* ]]
	as alice heddle attach --network part --name x --ip 10.92.0.200 "$own"
	as alice heddle detach x
	# A subnet that is wholly outside the range is granted, and no other container inherits from it.
	allow 'alice web addresses=10.90.0.0/24' 'alice part addresses=10.92.0.0/28'
	as alice heddle attach --network part --name x --ip 10.92.0.7 "$own"
	as alice heddle detach x
	[[ $(as alice heddle attach --network part --name y --format '{{.IPAddress}}' "$own") != 10.92.0.7/24 ]]
	as alice heddle detach y
	heddle a network rm part
	as alice heddle attach --network web --name x --ip 10.90.0.77 --alias sql "$own"
	[[ $(on_host a nsenter --target "$own" --net ip address show dev eth0) == *10.90.0.77/24* ]]
	on_host a ip netns exec db busybox nslookup sql.alice.users 169.254.53.53 | grep -F 10.90.0.77
}

@test "addresses: only the same container can request its recent address again" {
	local one two ip
	bare one alice
	bare two alice
	as alice heddle attach --network web --name earlier "$one"
	ip=$(on_host a nsenter --target "$one" --net ip -json -4 address show dev eth0 | jq -r '.[0].addr_info[0].local')
	as alice heddle detach earlier
	run as alice heddle attach --network web --name later --ip "$ip" "$two"
	[[ $status -ne 0 && $output == *"addresses=$ip/32"* ]]
	as alice heddle attach --network web --name earlier --ip "$ip" "$one"
}

@test "addresses: a fixed address stays free while its container is stopped, and so does the next one" {
	local own
	bare own alice
	heddle a network create --subnet 10.93.0.0/24 fixed
	allow 'alice fixed addresses=10.93.0.192/26'
	as alice heddle attach --network fixed --name db --ip 10.93.0.200 "$own"
	as alice heddle detach db
	[[ $(as alice heddle attach --network fixed --name any --format '{{.IPAddress}}' "$own") == 10.93.0.2/24 ]]
	as alice heddle detach any
	heddle a network rm fixed
}

@test "amount: no more interfaces than allowed, also at once" {
	local own i pids=()
	for i in 1 2 3 4 5 6; do
		bare own alice
		as alice heddle attach --network web --name "n$i" "$own" >"$BATS_TEST_TMPDIR/$i" 2>&1 &
		pids+=($!)
	done
	wait "${pids[@]}" || :
	[[ $(heddle a ps --quiet | wc -l) == 4 ]]
	[[ $(grep -l 'alice has 4 interfaces in network web, and the limit is 4' "$BATS_TEST_TMPDIR"/[1-6] | wc -l) == 2 ]]
	as alice heddle detach "$(heddle a ps --format '{{.Name}}' | sed -n '1s/[.].*//p')"
	bare own alice
	as alice heddle attach --network web --name again "$own"
}

@test "quota: more containers than the open file limit are supported" {
	local pid n
	allow 'alice web interfaces=12'
	for n in {1..12}; do
		bare pid alice
		as alice heddle attach --network web --name "n$n" "$pid" >/dev/null
	done
	[[ $(on_host a prlimit --nofile=12:1024 env CNI_PATH="$DIR/cni" "$DIR/bin/heddle" ps --format '{{.Status}}' | sort | uniq -c) == *'12 alive' ]]
}

@test "quota: an ID and interface whose record name collides with another's are rejected" {
	local one two
	bare one alice
	bare two alice
	as alice users.py "$(request attach network web id x-y interface eth0)" "/proc/$one/ns/net"
	refused alice 'x-y' "$(request attach network web id x interface y-eth0)" "/proc/$two/ns/net"
	kill -KILL "$one" "$two"
	PIDS=
	wait_for 60 nobody_is_attached
	run ! on_host a sh -c 'ls /var/lib/cni/networks/web | grep ^10'
}

# Stop the process that detaches them, to simulate its delay on a busy host.
@test "quota: exited containers hold no more addresses than the user's limit" {
	local own i watcher
	watcher=$(pgrep --parent "$(cat "$DIR/helper.pid")" | head -n 1)
	kill -STOP "$watcher"
	for i in 1 2 3 4 5 6 7; do
		bare own alice
		as alice heddle attach --network web --name "n$i" "$own"
		kill -KILL "$own"
	done
	PIDS=
	i=$(on_host a sh -c 'ls /var/lib/cni/networks/web | grep -c ^10')
	kill -CONT "$watcher"
	[[ $i -le 4 ]]
}

@test "sending: from its own address and MAC alone" {
	start one
	attach one
	as_root_of_one() { as alice podman unshare nsenter --net="/proc/$(pid_of one)/ns/net" "$@"; }
	as_root_of_one ping -c 1 -W 10 10.90.0.1
	as_root_of_one ip address add 10.90.0.99/24 dev eth0
	unanswered as_root_of_one ping -c 2 -W 1 -I 10.90.0.99 10.90.0.1
	as_root_of_one ping -c 1 -W 10 10.90.0.1
	as_root_of_one ip link set eth0 address 02:11:22:33:44:55
	unanswered as_root_of_one ping -c 2 -W 1 10.90.0.1
}

@test "anti-spoofing: still enforced after root's repair" {
	start one
	attach one
	on_host a nft flush ruleset
	heddle a repair
	inside one ping -c 1 -W 10 10.90.0.1
	inside one ip address add 10.90.0.99/24 dev eth0
	unanswered inside one ping -c 2 -W 1 -I 10.90.0.99 10.90.0.1
}

# plugins/macvlan.bats tests the other forbidden frames.
@test "anti-spoofing: enforced on the LAN, with a macvlan that the user cannot change" {
	local own ip
	lan_up
	heddle a network create -d macvlan -o parent=lan0 --ipv6 --subnet 192.168.77.0/24 --gateway 192.168.77.9 \
		--ip-range 192.168.77.128/26 --subnet fd00:77::/64 lan
	allow 'alice lan'
	bare own alice
	as alice heddle attach --network lan --name one "$own"
	as_root_of_one() { as alice nsenter --target "$own" --user --preserve-credentials --net "$@"; }
	ip=$(as alice heddle ps --format '{{.Addresses}}' | grep -o '^192[^/]*')
	as_root_of_one ping -c 1 -W 10 192.168.77.9
	as_root_of_one ping -c 1 -W 10 fd00:77::9
	on_host a ip netns exec lan ping -c 1 -W 10 "$ip"
	[[ $(as_root_of_one ip -details link show eth0) != *macvlan* ]]
	as_root_of_one ip address add 192.168.77.99/24 dev eth0
	as_root_of_one ip address add fd00:77::99/64 dev eth0 nodad
	unanswered as_root_of_one ping -c 2 -W 1 -I 192.168.77.99 192.168.77.9
	unanswered as_root_of_one ping -c 2 -W 1 -I fd00:77::99 fd00:77::9
	as_root_of_one ping -c 1 -W 10 192.168.77.9
	as_root_of_one ip link set eth0 address 02:11:22:33:44:55
	unanswered as_root_of_one ping -c 2 -W 1 192.168.77.9
	run ! heddle a check one.alice.users
	kill -KILL "$own"
	PIDS=
	wait_for 60 nobody_is_attached
	[[ -z $(on_host a ip -brief link show type macvlan) ]]
	heddle a network rm lan
	on_host a ip netns del lan
}

# The bridge learns MACs from link-local control frames before any rule sees them.
@test "anti-spoofing: no frame makes the bridge learn another container's MAC on the sender's port" {
	local mac group before
	root_has db
	start one
	# A bridge created by an earlier release.
	on_host a sh -c 'for f in /sys/class/net/hb-*/bridge/no_linklocal_learn; do echo 0 >$f; done'
	attach one
	mac=$(on_host a ip -netns db -json link show dev eth0 | jq -r '.[0].address')
	on_host a ping -c 1 -W 10 "$(on_host a ip -netns db -json -4 address show dev eth0 | jq -r '.[0].addr_info[0].local')"
	before=$(on_host a bridge -json fdb show | jq -r --arg mac "$mac" '.[] | select(.mac == $mac) | .ifname')
	for group in 00 02 03 0e; do
		as alice podman unshare nsenter --net="/proc/$(pid_of one)/ns/net" python3 -c '
import socket, sys
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
s.bind(("eth0", 0))
s.send(bytes.fromhex("0180c20000" + sys.argv[1] + sys.argv[2].replace(":", "") + "88cc") + bytes(46))' "$group" "$mac"
	done
	inside one ping -c 1 -W 10 10.90.0.1
	[[ -n $before && $(on_host a bridge -json fdb show | jq -r --arg mac "$mac" '.[] | select(.mac == $mac) | .ifname') == "$before" ]]
}

@test "malformed requests and idle connections are handled" {
	local own
	bare own alice
	refused alice '' hello
	refused alice '' '{"method":'
	refused alice 'an object' '[]'
	refused alice 'method is missing' '{}'
	refused alice 'unknown method' '{"method":"steal","params":{"id":"x"}}'
	refused alice '' '[*30000'
	refused alice 'longer than' ' *70000'
	refused alice '' $'b\'{"method":"\\xff"}\''
	refused alice 'id' "$(request attach network web id $'a\nb')" "/proc/$own/ns/net"
	refused alice 'name' "$(request attach network web id x name $'a\e[2J')" "/proc/$own/ns/net"
	refused alice 'interface' "$(request attach network web id x interface a/b)" "/proc/$own/ns/net"
	refused alice 'is unknown' '{"method":"attach","params":{"x\nroot: attached db web":1}}'
	run ! grep '^root:' "$DIR/helper.log"
	# alice may have 16 connections at a time, and they do not delay bob.  They are closed after 5 s.
	wait_for 60 refused alice 'too many concurrent requests' --silent 16 "$(request detach id x)"
	bare own bob
	as alice users.py --silent 40 "$(request detach id x)" &
	as bob heddle attach --network web --name own "$own"
	wait "$!" || :
	wait_for as alice heddle attach --network web --name one "$(start one; pid_of one)"
}
