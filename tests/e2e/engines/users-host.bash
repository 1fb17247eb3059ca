# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2030,SC2031,SC2154 # text for other shells; what bats sets
#
# users-host - a host with the users alice, bob, carl and others, for the tests of heddle-users
#
#	                    host                    lan
#	              web 10.90.0.0/24 ------ 192.168.77.9, with lan_up
#	alice's containers   bob's namespace    root's ip netns
#
# The host is a, for all tests of a file.  Users run copies of the programs, since they may not be able to read the build directory.

load ../../lib/cluster
load ../../lib/engine

# ---- the host ----------------------------------------------------------------

# /run and /var/lib have their usual modes, and crun requires pure cgroup v2.
users_host_make() {
	hosts_setup
	host_make a
	hosts_share
	host_mount_etc a
	on_host a sh -ec '
		chmod 755 /run /var/lib /etc/cni /etc/netns
		mount -t tmpfs tmpfs /dev/shm
		mkdir -p /run/lock /run/netns /run/user /run/home /run/cgroup /var/lib/cni
		mount -t cgroup2 cgroup2 /run/cgroup
		mount -t sysfs sysfs /sys
		mount --move /run/cgroup /sys/fs/cgroup
		mount --make-rshared /
		rm -rf /etc/heddle /etc/containers/containers.conf.d
		install -D -m 644 "$0" /etc/containers/containers.conf.d/60-machine.conf' "$TOP_DIR/tests/lib/containers.conf"
}

# Sets DIR, with the programs that its users run.
users_up() {
	local user n=0
	export DIR # which users may enter
	DIR=$(mktemp -d /tmp/heddle-engines.XXXXXX)
	chmod 755 "$DIR"
	mkdir "$DIR/bin"
	cp -r "$PLUGINS" "$DIR/cni"
	cp -r "$PLUGINS/../netavark" "$DIR/"
	cp "$HEDDLE" "$PY_DIR"/{users,addresses}.py "$DIR/bin/"
	users_host_make
	for user in alice bob carl dave erin; do
		on_host a useradd --create-home --home-dir "/run/home/$user" --uid $((2001 + n++)) "$user"
		on_host a install -d -o "$user" -g "$user" -m 0700 "/run/user/$user"
	done
	on_host a groupadd --users alice,bob weavers
	heddle a network create --subnet 10.90.0.0/24 web
	heddle a network create --subnet 10.91.0.0/24 other
	on_host a mkdir /etc/heddle
	allow 'alice web interfaces=4' '@weavers web interfaces=1'
	helper_start
}

users_down() {
	[[ -n ${HOST_PIDS[a]:-} ]] || return 0
	heddle a gc
	# This includes heddle-users, and the process that holds the namespaces of alice's Podman.
	# shellcheck disable=SC2046 # a list
	kill -KILL $(processes_of a)
	hosts_teardown
	rm -rf --one-file-system "$DIR"
}

# Stop what the test started, and restore the policy.
users_clean() {
	# shellcheck disable=SC2086 # a list
	[[ -z ${PIDS:-} ]] || kill -KILL $PIDS
	allow 'alice web interfaces=4' '@weavers web interfaces=1'
	for name in $(on_host a ip netns list | cut -d' ' -f1); do
		heddle a detach "$name" 2>/dev/null || :
		on_host a ip netns del "$name"
	done
	on_host a ip link delete lan0 2>/dev/null || :
	wait_for 60 nobody_is_attached || { tail "$DIR/helper.log"; return 1; }
}

# session_of USER: set the array SESSION to the words that run a command in a new session of that user
session_of() {
	SESSION=(setpriv --reuid "$1" --regid "$1" --init-groups env -i "$KEEP_SANITIZER_LOG" PATH="$DIR/bin:/usr/sbin:/usr/bin:/sbin:/bin" HOME="/run/home/$1"
		XDG_RUNTIME_DIR="/run/user/$1" STORAGE_DRIVER=vfs)
}

# as USER COMMAND…
as() {
	local SESSION
	session_of "$1"
	on_host a "${SESSION[@]}" "${@:2}" 3>&- 4>&-
}

allow() { printf '%s\n' "$@" | on_host a tee /etc/heddle/users >/dev/null; }

# Socket activation, as with the systemd unit: the first request starts it.
helper_start() {
	on_host a mkdir -p /var/lib/heddle
	on_host a rm -f /var/lib/heddle/users.sock
	on_host a sh -c 'echo $$ >"$0/helper.pid"
		exec systemd-socket-activate --seqpacket --listen=/var/lib/heddle/users.sock \
			"$0/cni/heddle-users"' "$DIR" >>"$DIR/helper.log" 2>&1 3>&- 4>&- &
	wait_for helper_listens
	on_host a chmod 666 /var/lib/heddle/users.sock
}

helper_listens() { socket_listens a /var/lib/heddle/users.sock; }

# With its children, one of which may be detaching containers.
helper_stop() {
	kill "$(cat "$DIR/helper.pid")"
	wait_for helper_is_gone
}

helper_is_gone() { ! helper_listens && ! pgrep --list-name --full "$DIR/cni/heddle-users" | grep -qv users-keeper; }

# bare VARIABLE USER: start a process in a namespace owned by USER, without an engine
bare() {
	read -r "$1" < <(as "$2" unshare --user --map-root-user --net sh -c 'echo $$; exec sleep 600 >/dev/null 2>&1')
	[[ -n ${!1} ]] && PIDS+=" ${!1}"
}

# lan_up: create the machine lan, connected to the host's lan0.  `ip netns del lan` removes both
lan_up() {
	on_host a ip -batch - <<-'END'
		netns add lan
		link add lan0 type veth peer name eth0 netns lan
		address add 192.168.77.1/24 dev lan0
		link set lan0 up
	END
	on_host a ip -netns lan -batch - <<-'END'
		address add 192.168.77.9/24 dev eth0
		address add fd00:77::9/64 dev eth0 nodad
		link set eth0 up
		link set lo up
	END
	wait_for has_carrier a lan0
	wait_for lan_has_carrier
}
lan_has_carrier() { [[ $(in_container a lan ip link show dev eth0) == *' state UP '* ]]; }

# lan_add_ipv6: give the host fd00:77::1 and fe80::1, and the machine lan fe80::9 and second addresses, which end in 8
lan_add_ipv6() {
	printf 'address add %s dev lan0 nodad\n' fd00:77::1/64 fe80::1/64 | on_host a ip -batch -
	printf 'address add %s dev eth0\n' 192.168.77.8/24 'fd00:77::8/64 nodad' 'fe80::9/64 nodad' | on_host a ip -netns lan -batch -
}

# lan_sees GLOB SOURCE PORT [tcp|udp [SECONDS]]: what lan gets from the host: a response, "refused" or "silence"
lan_sees() {
	local target=192.168.77.1 seconds=20 got
	[[ $1 != *silence* ]] || seconds=0.5
	[[ $2 != fd00:* ]] || target=fd00:77::1
	[[ $2 != fe80:* ]] || target=fe80::1%eth0
	got=$(in_container a lan python3 -IS -c '
import socket, sys
source, target, port, protocol, seconds = sys.argv[1:]
family, kind, _, _, to = socket.getaddrinfo(target, port, type=socket.SOCK_DGRAM if protocol == "udp" else socket.SOCK_STREAM)[0]
s = socket.socket(family, kind)
s.settimeout(float(seconds))
s.bind(socket.getaddrinfo(source, 0)[0][4])
try:
    s.connect(to)
    if protocol == "udp": s.send(b"?")
    print(s.recv(100).decode() or "closed")
except ConnectionRefusedError: print("refused")
except OSError: print("silence")' "$2" "$target" "$3" "${4:-tcp}" "${5:-$seconds}")
	# shellcheck disable=SC2053 # a glob
	[[ $got == $1 ]] || { echo "from $2 to port $3/${4:-tcp}: $got, and not $1"; return 1; }
}

# served COMMAND… -- TYPE:PORT,… ANSWER: run socat through COMMAND and wait until it listens; $SERVER is its PID.  Without -t it
# allows a response only half a second after the client's EOF.
served() {
	local by=() port
	while [[ $1 != -- ]]; do by+=("$1"); shift; done
	read -r SERVER < <("${by[@]}" sh -c 'echo $$; exec socat -t30 "$@" >/dev/null 2>&1' "$@")
	[[ -n $SERVER ]] && PIDS+=" $SERVER"
	port=${2#*:}
	wait_for port_is_taken "$SERVER" "${port%%,*}"
}

# port_is_taken PID PORT: in that process's network namespace
port_is_taken() { [[ -n $(nsenter --target "$1" --net -- ss -Hlntu "sport = :$2") ]]; }
port_is_free() { ! port_is_taken "$@"; }

# server_end PID PORT: stop a server on the host.  It holds its port until it has been scheduled to exit.
server_end() {
	kill -KILL "$1"
	wait_for port_is_free "${HOST_PIDS[a]}" "$2"
}

# answers COMMAND… -- PORT: run addresses.py there, for TCP and UDP in both families; $SERVER is its PID
answers() {
	{ read -r SERVER; read -r _; } < <("${@:1:$#-2}" sh -c 'echo $$; exec "$0" serve "$1"' "$DIR/bin/addresses.py" "${!#}")
	PIDS+=" $SERVER"
}

# proxied ID [ADDRESS:]PORT NETWORK…: alice's container with that TCP and UDP port, which she requests on each network as Podman does.
# Her program on the host stands for Podman's proxy.  By TCP it answers with the host's address, and the container with its own.
proxied() {
	local pid network address=''
	[[ $2 != *:* ]] || address=${2%:*}
	bare pid alice
	for network in "${@:3}"; do
		as alice users.py "$(jq -nc --arg id "$1" --arg network "$network" --arg at "$address" --argjson port "${2##*:}" '{method: "attach",
			params: {network: $network, id: $id, ports: [{hostIP: $at, hostPort: $port, containerPort: 80, protocol: ("tcp", "udp")}]}}')" \
			"/proc/$pid/ns/net" >/dev/null
	done
	answers on_host a nsenter --target "$pid" --net -- 80
	answers as alice -- "${2##*:}"
}

# root_has NAME: attach an `ip netns` container to the network
root_has() {
	on_host a ip netns add "$1"
	heddle a attach --network web "$1" >/dev/null
}

nobody_is_attached() { [[ -z $(heddle a ps --quiet) ]]; }
has_left() { [[ $(heddle a ps --format '{{.Name}}') != *"$1"* ]]; }

# request METHOD [KEY VALUE…]: with these parameters
request() {
	local method=$1
	shift
	jq -nc --arg method "$method" '$ARGS.positional as $p | {method: $method, params:
		[range(0; $p | length; 2) | {key: $p[.], value: $p[. + 1]}] | from_entries}' --args -- "$@"
}

# attached_here: attachments on this host's networks.  A tap in another test's container has no peer that identifies its host.
attached_here() { heddle a ps --network web && heddle a ps --network other; }

# refused USER WORDS TEXT [PATH…]: heddle-users rejects the request with the reason, and creates nothing
refused() {
	local user=$1 words=$2 before after
	shift 2
	before=$(attached_here)
	run as "$user" users.py "$@"
	[[ $status -ne 0 && $output == *"$words"* ]] || { echo "wanted: $words; got: $output"; return 1; }
	after=$(attached_here)
	[[ $after == "$before" ]] || { echo "before: $before"; echo "after: $after"; return 1; }
}
