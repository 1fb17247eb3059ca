#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Rootless Podman 5 with heddle's driver: on a network of the host, through heddle-users, and on a network of the user's own
#
#	lan 192.168.77.9 --- host 192.168.77.1 --- web 10.90.0.0/24: alice's containers, root's ip netns
#	                      └── slirp4netns --- mine 10.71.0.0/24: alice's containers
#
# covers: drivers/podman/rootless.c lib/firewall/ports/rootless-* host/networks/private-networks.*

# shellcheck disable=SC2016,SC2154 # text for other shells; what bats sets
load users-host

# alice may be unable to enter the directory that Podman was unpacked in, so she gets it at another path.  That is not in /run,
# which rootless Podman hides from netavark.
podman5_for_alice() {
	local podman=$DIR/podman5
	on_host a mkdir "$podman"
	on_host a mount --bind -o ro "$PODMAN5_DIR" "$podman"
	on_host a sh -ec 'mknod -m 0666 /run/tun c 10 200; mount --bind /run/tun /dev/net/tun' # for everybody, as machines with udev have it
	as alice mkdir -p /run/home/alice/.config/containers /run/home/alice/hooks
	podman5_rootless_settings "$podman" "$DIR/netavark" /run/home/alice | as alice tee /run/home/alice/.config/containers/containers.conf >/dev/null
}

alice_podman5() { as alice CNI_PATH="$DIR/cni" PODMAN_IGNORE_CGROUPSV1_WARNING=1 "$DIR/podman5/bin/podman" "$@"; }

setup_file() {
	local missing
	need_podman5
	for missing in runc newuidmap slirp4netns systemd-socket-activate; do
		type -P "$missing" >/dev/null || skip "$missing is not installed"
	done
	users_up
	podman5_for_alice
	busybox_import alice_podman5 import --quiet
}

teardown_file() { users_down; }

setup() { lan_up; }

teardown() {
	stop_listeners
	alice_podman5 rm --all --force --time 0
	users_clean
}

# start NAME NETWORK [OPTION…]: a container of alice's, with a server on port 80
start() {
	alice_podman5 run --detach --name "$1" --network "${@:2}" bb >/dev/null
	# shellcheck disable=SC2034 # for traffic.bash
	PLACE_PIDS[$1]=$(alice_podman5 inspect --format '{{.State.Pid}}' "$1")
	listen "$1" 80
}

# lan_gets GLOB: the response from the host's port 8080
# shellcheck disable=SC2053 # a glob
lan_gets() { [[ $(in_container a lan "$PY_DIR/addresses.py" tcp 192.168.77.1 8080 5) == $1 ]]; }

@test "-o network= joins a network of the host: names, root's containers, and a published port that shows the client's address" {
	local ip
	root_has client
	alice_podman5 network create --driver heddle -o network=web web
	start db web -p 8080:80 -p 8081:81
	start near web -p 127.0.0.1:8082:80 -p 127.0.0.1:8083:83
	ip=$(alice_podman5 inspect --format '{{.NetworkSettings.Networks.web.IPAddress}}' db)
	[[ $(in_container a client "$PY_DIR/addresses.py" tcp "$ip" 80 20) == "$(container_address a client 4) to $ip" ]]
	[[ $(alice_podman5 run --rm --network web bb nc -w 20 db 80) == 10.90.0.*" to $ip" ]]
	# Podman proxies connections until heddle-users has seen it listen.
	wait_for lan_gets "192.168.77.9 to $ip"
	on_host a iptables -t nat -A PREROUTING -i lan0 -p tcp --dport 80 -j REDIRECT --to-port 8080
	lan_sees "192.168.77.9 to $ip" 192.168.77.9 80
	on_host a iptables -t nat -F PREROUTING
	# The user can ask about their own ports, and about no others.
	on_host a ip route add default via 192.168.77.9
	[[ $(as alice heddle why :8080) == 'It connects'*db.alice.users* ]]
	[[ $(as alice heddle why outside db:80) == 'It connects'* ]]
	fails_with 'port 81 of db.alice.users, where no program listens' as alice heddle why :8081
	[[ $(as alice heddle why localhost:8082) == 'It connects'* ]]
	fails_with 'with -p 127.0.0.1:8083:80' as alice heddle why localhost:8083
	# Root has the same numbers for another protocol and another address.
	on_host a ip netns add roots
	heddle a attach --network web -p 8080:99/udp -p 192.168.77.1:8082:99 roots
	fails_with 'published for tcp, not for udp' as alice heddle why :8080/udp
	fails_with 'published on 127.0.0.1 only' as alice heddle why :8082
	refused bob 'not a port that one of your containers publishes' "$(request why target :8080)"
	refused alice 'not a port that one of your containers publishes' "$(request why id outside target 192.168.77.9:8080)"
	on_host a nft 'table inet guard { chain look { type filter hook input priority 0; ip saddr 192.0.2.77 drop; }; }'
	[[ $(heddle a why :8080) == *192.0.2.77* && $(as alice heddle why :8080) != *192.0.2.77* ]]
	on_host a nft delete table inet guard
	alice_podman5 rm --force --time 0 db near
	wait_for has_left db.alice.users
	lan_gets nothing
}

@test "an ingress list holds although Podman's proxy listens in both families, and an internal network keeps its ports" {
	local network port
	lan_add_ipv6
	heddle a network create --subnet 10.93.0.0/24 --allow-ingress 192.168.77.9 listed
	heddle a network create --subnet 10.94.0.0/24 --internal inner
	allow 'alice listed' 'alice inner'
	for network in listed inner; do alice_podman5 network create --driver heddle -o "network=$network" "$network"; done
	start front inner --network listed -p 8080:80 -p 0.0.0.0:8081:80
	start back inner -p 8082:80
	for port in 8080 8081; do
		wait_for lan_sees '192.168.77.9 to 10.93.0.*' 192.168.77.9 "$port"
		lan_sees refused 192.168.77.8 "$port"
		lan_sees refused fd00:77::8 "$port"
	done
	lan_sees '* to 10.94.0.*' fd00:77::8 8082
	lan_sees '* to 10.94.0.*' 192.168.77.8 8082
}

@test "a network of the user's own has names and published ports, also if root has used its name" {
	on_host a sh -ec 'mkdir -p /var/lib/cni/networks/mine; touch /var/lib/cni/networks/mine/lock'
	alice_podman5 network create --driver heddle --subnet 10.71.0.0/24 mine
	start db mine -p 8080:80
	[[ $(alice_podman5 run --rm --network mine bb nc -w 20 db 80) == '10.71.0.3 to 10.71.0.2' ]]
	wait_for lan_gets '* to 10.71.0.2'
	alice_podman5 restart --time 0 db
	[[ $(alice_podman5 inspect --format '{{.State.Status}}' db) == running ]]
}

@test "--dns counts on a network of the user's own, and not on one of the host" {
	# The driver cannot see a database in alice's home, which is in /run here.
	local podman=(alice_podman5 --root "$DIR/storage/root" --runroot /run/user/alice/other) zone hosts_zone
	on_host a install -d -o alice "$DIR/storage"
	busybox_import "${podman[@]}" import --quiet
	"${podman[@]}" network create --driver heddle --subnet 10.73.0.0/24 asks
	"${podman[@]}" run --detach --name db --network asks --dns 10.73.0.53 bb
	zone=$("${podman[@]}" unshare --rootless-netns grep -r 10.73.0.2 /run/heddle/names)
	"${podman[@]}" network create --driver heddle -o network=web shared
	"${podman[@]}" run --detach --name guest --network shared --dns 127.0.0.9 bb
	hosts_zone=$(on_host a grep -r guest /run/heddle/names)
	"${podman[@]}" rm --force --time 0 db guest
	[[ $zone == *servers=10.73.0.53* && $hosts_zone != *servers=* ]]
}

@test "heddle's commands refer to Podman's namespaces for a network of the user's own" {
	local inside='podman unshare --rootless-netns heddle'
	alice_podman5 network create --driver heddle --subnet 10.72.0.0/24 own
	[[ $(as alice heddle network ls --format '{{.Name}} {{.Allowed}}') == *'own true'* ]]
	[[ $(as alice heddle ps 2>&1) == *"$inside ps"* ]]
	fails_with "$inside doctor" as alice heddle doctor
	fails_with "$inside ps --network own" as alice heddle ps --network own
	fails_with "$inside network inspect own" as alice heddle network inspect own
	# There, doctor finds no fault with root's files.
	run alice_podman5 unshare sh -c 'mount -t tmpfs tmpfs /run && exec heddle doctor'
	[[ $output != *'Permission denied: run'* && $output != *'storage:'* && $output != *'users:'* ]]
	[[ $(as bob heddle ps 2>&1) != *podman* ]]
}
