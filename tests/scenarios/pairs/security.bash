# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2154 # scripts for a host's shell; variables of the libraries
#
# security - what security.py adds to the hosts of bed.bash: guests, a user, and ways to stop the daemons and the rules

# ---- guests ---------------------------------------------------------------------

# masquerade_behind DEVICE GUEST GUESTS-DEVICE NUMBER: host a routes for GUEST, with the rules of libvirt's default network
masquerade_behind() {
	local tool subnet
	on_host a ip -batch - <<-END || return
		link set $1 up
		address add 10.128.$4.1/24 dev $1
		address add fd01:$4::1/64 dev $1 nodad
	END
	on_host "$2" ip -batch - <<-END || return
		link set $3 up
		address add 10.128.$4.2/24 dev $3
		address add fd01:$4::2/64 dev $3 nodad
		route add default via 10.128.$4.1
		route add default via fd01:$4::1
	END
	for tool in iptables ip6tables; do
		subnet=10.128.$4.0/24
		[[ $tool == iptables ]] || subnet=fd01:$4::/64
		on_host a "$tool-restore" --wait --noflush <<-END || return
			*nat
			-A POSTROUTING -s $subnet ! -d $subnet -j MASQUERADE
			COMMIT
			*filter
			-I FORWARD -s $subnet -i $1 -j ACCEPT
			-I FORWARD -d $subnet -o $1 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
			COMMIT
		END
	done
}

# nat_guest_add NUMBER: the host vm, behind the bridge virbr0 of host a
nat_guest_add() {
	on_host a ip link add virbr0 type bridge &&
		host_link a vnet0 vm eth0 &&
		on_host a ip link set vnet0 master virbr0 &&
		masquerade_behind virbr0 vm eth0 "$1"
}

# upstream_attach HOST NAME OPTION…: as container_attach, with upstream's plugins
upstream_attach() {
	on_host "$1" ip netns add "$2" && on_host "$1" env CNI_PATH=/usr/lib/cni "${PLUGINS%/*}/heddle" attach "${@:3}" "$2"
}

# ---- the user alice -------------------------------------------------------------

# She may be unable to enter the directories of Podman and of the build, so she gets them here.  Rootless Podman hides /run from netavark.
ALICES_PROGRAMS=/var/lib/programs
ALICES_HOME=/run/home/alice

# alice_start HOST NETWORK…: heddle-users, and alice with a rootless Podman 5 that may join these networks
alice_start() {
	local network
	host_mount_sys "$1" || return
	on_host "$1" sh -ec 'chmod 755 /run /var/lib /etc/cni
		mkdir -p /etc/heddle /var/lib/heddle /run/user /run/home "$0/podman" "$0/build"
		mount --bind -o ro "$1" "$0/podman"
		mount --bind -o ro "$2" "$0/build"
		mount -t tmpfs tmpfs /dev/shm
		mknod -m 0666 /run/tun c 10 200 # for everybody, as machines with udev have it
		mount --bind /run/tun /dev/net/tun
		mount --make-rshared /
		useradd --no-log-init --create-home --home-dir "$3" --uid 2001 alice
		install -d -o alice -g alice -m 700 /run/user/alice "$3/hooks"' "$ALICES_PROGRAMS" "$PODMAN5_DIR" "${PLUGINS%/*}" "$ALICES_HOME" || return
	podman5_rootless_settings "$ALICES_PROGRAMS"/{podman,build/netavark} "$ALICES_HOME" | on_host "$1" tee "$ALICES_HOME/containers.conf" >/dev/null
	for network in "${@:2}"; do echo "alice $network"; done | on_host "$1" tee /etc/heddle/users >/dev/null
	daemon_start "$1" users systemd-socket-activate --seqpacket --listen=/var/lib/heddle/users.sock "$PLUGINS/heddle-users"
	wait_for socket_listens "$1" /var/lib/heddle/users.sock &&
		on_host "$1" chmod 666 /var/lib/heddle/users.sock &&
		busybox_import alices_podman "$1" import --quiet
}

# alices_podman HOST ARGUMENT…
alices_podman() {
	on_host "$1" setpriv --reuid alice --regid alice --init-groups env -i "$KEEP_SANITIZER_LOG" PATH=/usr/sbin:/usr/bin:/sbin:/bin \
		HOME="$ALICES_HOME" XDG_RUNTIME_DIR=/run/user/alice CONTAINERS_CONF="$ALICES_HOME/containers.conf" STORAGE_DRIVER=vfs \
		CNI_PATH="$ALICES_PROGRAMS/build/plugins" PODMAN_IGNORE_CGROUPSV1_WARNING=1 "$ALICES_PROGRAMS/podman/bin/podman" "${@:2}"
}

# users_port_has_rules HOST PORT
users_port_has_rules() {
	local rules
	rules=$(on_host "$1" nft list table inet heddle_proxies) && [[ $rules == *"tcp . $2 "* && $rules == *"udp . $2 "* ]]
}

# ---- daemons and rules ----------------------------------------------------------

# processes_named HOST NAME
processes_named() { pgrep -x "$2" | grep -xF "$(processes_of "$1")"; }
has_no_process() { ! processes_named "$@" >/dev/null; }

# stop_everywhere DAEMON: by SIGTERM, as systemd does
stop_everywhere() {
	local host
	for host in a b; do
		case $1 in
		netd) netd_stop $host ;;
		heddle-repair) kill "${NETD_PIDS[repair $host]}" && wait_for is_dead "${NETD_PIDS[repair $host]}" ;;
		heddle-docker) driver_end $host && wait_for has_no_process $host heddle-docker ;;
		heddle-users) daemon_stop $host users && wait_for has_no_process $host heddle-users ;;
		esac || return
	done
}

# start_again DAEMON: not heddle-users, which is stopped last
start_again() {
	case $1 in
	netd) netd_start a b && settle a b ;;
	heddle-repair) repair_watch a b ;;
	heddle-docker) driver_start a ;;
	esac
}

# remove_protection: make plain routers of a and b, for good.  Allow-lists also have a tc filter on their bridge, and icc=false isolates
# the bridge's ports.
remove_protection() {
	local host
	stop_everywhere heddle-repair && stop_everywhere heddle-users || return
	for host in a b; do
		netd_kill $host
		processes_named $host users-keeper | xargs --no-run-if-empty kill
		wait_for has_no_process $host users-keeper || return
		on_host $host sh -ec '
			nft flush ruleset
			sysctl -qw net.ipv4.conf.all.route_localnet=1
			for link in $({ ip -brief link show type bridge; ip -brief link show type vxlan; } | cut -d " " -f 1); do tc qdisc delete dev $link clsact || :; done
			ip -brief link show type bridge_slave | sed "s/[@ ].*//; s/.*/link set dev & isolated off/" | bridge -batch -' || return
	done
	on_host b ip route replace default via "$(host_ip a)" && on_host b ip route replace default via "$(host_ip6 a)"
}
