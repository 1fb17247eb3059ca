# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2030,SC2031,SC2154 # text for other shells; what bats sets
#
# users-host - a host with the users alice, bob, carl and others, for the tests of heddle-users
#
#	                    host                    lan
#	              web 10.90.0.0/24 ------ 192.168.77.9, with lan_up
#	alice's containers   bob's namespace    root's ip netns
#
# The host has private /etc, /run and /var/lib.  See lib.bash for the rest.

# ---- the host ----------------------------------------------------------------

# crun requires pure cgroup v2, and Podman a world-accessible /dev/net/tun.
host_up() {
	ENGINE_HOST=$(namespace_hold "
		mount --bind '$DIR/etc' /etc
		for dir in /run /dev/shm /var/lib; do mount -t tmpfs -o mode=755 tmpfs \$dir; done
		chmod 1777 /dev/shm
		mkdir -p /run/lock /run/netns /run/user /run/home /run/cgroup /var/lib/cni
		mount -t cgroup2 cgroup2 /run/cgroup
		mount -t sysfs sysfs /sys
		mount --move /run/cgroup /sys/fs/cgroup
		mount --make-rshared /")
	[[ $(readlink "/proc/$ENGINE_HOST/ns/net") != "$(readlink /proc/self/ns/net)" ]]
	mkdir -p "$DIR/etc/containers/containers.conf.d"
	cp "$BATS_TEST_DIRNAME/../../lib/containers.conf" "$DIR/etc/containers/containers.conf.d/60-machine.conf"
}

# Sets ENGINE_HOST and DIR, with the programs that its users run.
users_up() {
	local user n=0
	export ENGINE_HOST DIR # which users may enter
	DIR=$(mktemp -d /tmp/heddle-engines.XXXXXX)
	chmod 755 "$DIR"
	mkdir -p "$DIR"/{etc,bin,rootfs/bin}
	cp -r /etc/. "$DIR/etc"
	rm -rf "$DIR"/etc/{heddle,cni,containers/containers.conf.d}
	cp -r "$PLUGINS" "$DIR/cni"
	cp -r "$PLUGINS/../netavark" "$DIR/"
	cp "${HEDDLE:-$PLUGINS/../heddle}" "$PY_DIR/users.py" "$DIR/bin/"
	host_up
	for user in alice bob carl dave erin; do
		on_host useradd --create-home --home-dir "/run/home/$user" --uid $((2001 + n++)) "$user"
		on_host install -d -o "$user" -g "$user" -m 0700 "/run/user/$user"
	done
	on_host groupadd --users alice,bob weavers
	host_heddle network create --subnet 10.90.0.0/24 web
	host_heddle network create --subnet 10.91.0.0/24 other
	on_host mkdir /etc/heddle
	allow 'alice web interfaces=4' '@weavers web interfaces=1'
	helper_start
}

users_down() {
	host_heddle gc
	# This includes heddle-users, and the process that holds the namespaces of alice's Podman.
	# shellcheck disable=SC2046 # a list
	kill -KILL $(pgrep --ns "$ENGINE_HOST" --nslist net)
	rm -rf --one-file-system "$DIR"
}

# Stop what the test started, and restore the policy.
users_clean() {
	# shellcheck disable=SC2086 # a list
	[[ -z ${PIDS:-} ]] || kill -KILL $PIDS
	allow 'alice web interfaces=4' '@weavers web interfaces=1'
	for name in $(on_host ip netns list | cut -d' ' -f1); do
		host_heddle detach "$name" 2>/dev/null || :
		on_host ip netns del "$name"
	done
	on_host ip link delete lan0 2>/dev/null || :
	wait_for 60 nobody_is_attached || { tail "$DIR/helper.log"; return 1; }
}

host_heddle() { on_host env CNI_PATH="$DIR/cni" "$DIR/bin/heddle" "$@"; }

# as USER COMMAND…: a new session of that user
as() {
	nsenter --target "$ENGINE_HOST" --mount --net --wd=/ -- \
		setpriv --reuid "$1" --regid "$1" --init-groups env -i PATH="$DIR/bin:/usr/sbin:/usr/bin:/sbin:/bin" HOME="/run/home/$1" \
		XDG_RUNTIME_DIR="/run/user/$1" STORAGE_DRIVER=vfs "${@:2}" 3>&- 4>&-
}

allow() { printf '%s\n' "$@" | on_host tee /etc/heddle/users >/dev/null; }

# Socket activation, as with the systemd unit: the first request starts it.
helper_start() {
	on_host mkdir -p /var/lib/heddle
	on_host rm -f /var/lib/heddle/users.sock
	on_host sh -c 'echo $$ >"$0/helper.pid"
		exec systemd-socket-activate --seqpacket --listen=/var/lib/heddle/users.sock \
			--setenv=CNI_PATH="$0/cni" "$0/cni/heddle-users"' "$DIR" >>"$DIR/helper.log" 2>&1 3>&- 4>&- &
	wait_for helper_listens
	on_host chmod 666 /var/lib/heddle/users.sock
}

# The socket file appears shortly before it accepts connections.
helper_listens() { [[ -n $(on_host ss -Hx state listening src /var/lib/heddle/users.sock) ]]; }

# With its children, one of which may be detaching containers.
helper_stop() {
	kill "$(cat "$DIR/helper.pid")"
	wait_for helper_is_gone
}

helper_is_gone() { ! helper_listens && ! pgrep --full "$DIR/cni/heddle-users" >/dev/null; }

# bare VARIABLE USER: start a process in a namespace owned by USER, without an engine
bare() {
	read -r "$1" < <(as "$2" unshare --user --map-root-user --net sh -c 'echo $$; exec sleep 600 >/dev/null 2>&1')
	[[ -n ${!1} ]] && PIDS+=" ${!1}"
}

# lan_up: create the machine lan, connected to the host's lan0.  `ip netns del lan` removes both
lan_up() {
	on_host ip -batch - <<-'END'
		netns add lan
		link add lan0 type veth peer name eth0 netns lan
		address add 192.168.77.1/24 dev lan0
		link set lan0 up
	END
	on_host ip -netns lan -batch - <<-'END'
		address add 192.168.77.9/24 dev eth0
		address add fd00:77::9/64 dev eth0 nodad
		link set eth0 up
		link set lo up
	END
	wait_for link_is_up lan0 on_host
	wait_for link_is_up eth0 on_host ip netns exec lan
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
	wait_for port_is_free "$ENGINE_HOST" "$2"
}

# root_has NAME: attach an `ip netns` container to the network
root_has() {
	on_host ip netns add "$1"
	host_heddle attach --network web "$1" >/dev/null
}

nobody_is_attached() { [[ -z $(host_heddle ps --quiet) ]]; }
has_left() { [[ $(host_heddle ps --format '{{.Name}}') != *"$1"* ]]; }

# request METHOD [KEY VALUE…]: with these parameters
request() {
	local method=$1
	shift
	jq -nc --arg method "$method" '$ARGS.positional as $p | {method: $method, params:
		[range(0; $p | length; 2) | {key: $p[.], value: $p[. + 1]}] | from_entries}' --args -- "$@"
}

# attached_here: attachments on this host's networks.  A tap in another test's container has no peer that identifies its host.
attached_here() { host_heddle ps --network web && host_heddle ps --network other; }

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
