# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154 # lib/cluster.bash and the caller set what is not set here
#
# engines-host - a systemd host with containers of Docker, Podman, containerd and plain namespaces
#
#	lows	a network of the host: plain namespaces lows-1 and lows-2, Podman's lows-3,
#		containerd's lows-4
#	own	a network of the host, by Docker's driver: dock-1 and dock-2.  Its name is behind lows: ctr takes the first
#	web	a network of the cluster: web-1, web-2, Docker's web-3, Podman's web-4, and
#		web-5 and web-6 on two more hosts, b and c, which have no systemd
#	outside	no container: $OUTSIDE, on the network of the hosts
#
# days.target starts them at each boot, and no other service of this machine.

DISK=$BATS_TEST_TMPDIR/a
OUTSIDE=10.99.0.254
OUTSIDE6=fd00:99::fe
WORLD6=2001:db8::1 # behind it
PORTS=(8100 8101 8200 8201 8300 8301)
HERE=(lows-{1,2,3,4} dock-{1,2} web-{1,2,3,4}) # the containers of host a
HTTPD=(busybox httpd -f -p 80 -h /proc/self/fdinfo) # for the outside, and the containers of other hosts

on() { on_machine a "$@"; }

# ---- its disk --------------------------------------------------------------------

days_units() {
	local dir=$DISK/kept/etc/systemd/system
	reach_install_namespaces "$DISK" 8100 lows web
	# containerd remembers a container over a boot, but starts none.  ctr takes the first network,
	# and would set a limit of cgroups that not every kernel has.
	cat >"$dir/days-containerd.service" <<-END
		[Unit]
		Description=a container of containerd
		Wants=heddle-netd.service containerd.service
		After=heddle-netd.service containerd.service
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		ExecStartPre=-ctr task rm --force lows-4
		ExecStartPre=-ctr container rm lows-4
		ExecStart=ctr run --detach --cni --snapshotter native --cpu-shares 0 localhost/bb:latest lows-4 ${REACH_SERVER[*]} lows-4
	END
	cat >"$dir/days.target" <<-'END'
		[Unit]
		Description=all containers of this host
		Wants=heddle-netd.service docker.service podman-restart.service days-containerd.service attach-namespaces.service
	END
}

# days_managers: network managers, for the events that start them.  They wait for udev unless /sys is read-only.
days_managers() {
	local unit
	for unit in systemd-networkd NetworkManager; do
		mkdir -p "$DISK/image/usr/lib/systemd/system/$unit.service.d"
		printf '[Service]\nReadOnlyPaths=/sys\n' >"$DISK/image/usr/lib/systemd/system/$unit.service.d/days.conf"
	done
	mkdir -p "$DISK/image/etc/systemd/network"
	cat >"$DISK/image/etc/systemd/network/eth0.network" <<-'END'
		[Match]
		Name=eth0
		[Network]
		KeepConfiguration=yes
	END
}

# days_image: the installed files, plus /var/lib, /etc/cni and the units, which survive a reboot
days_image() {
	local etc=$DISK/image/etc
	mkdir -p "$DISK"/kept/{var/{lib,log},etc/cni,etc/systemd/system}
	install_into "$DISK/image" || return
	mkdir -p "$etc/containers/containers.conf.d"
	if [[ -e /usr/sbin/dockerd || -e /usr/bin/dockerd ]]; then
		machine_configure_docker "$DISK"
	else
		machine_install_docker "$DISK"
		machine_configure_docker "$DISK"
		rm "$DISK"/image/usr/bin/{ctr,containerd*} # ctr's containers need the machine's containerd
	fi
	cat >"$etc/containers/containers.conf.d/60-days.conf" <<-'END'
		[containers]
		default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
		pids_limit = 0
		[network]
		network_backend = "cni"
		cni_plugin_dirs = ["/usr/lib/cni"]
		[engine]
		runtime = "runc"
		cgroup_manager = "systemd"
		events_logger = "file"
	END
	# ctr and nerdctl look for plugins there.
	mkdir -p "$DISK/image/opt/cni"
	ln -s /usr/lib/cni "$DISK/image/opt/cni/bin"
	mkdir -p "$etc/firewalld/zones"
	sed 's|</zone>|<service name="heddle"/></zone>|' /usr/lib/firewalld/zones/public.xml >"$etc/firewalld/zones/public.xml"
	days_managers
	tar --create --file "$DISK/image/bb.tar" --directory / --dereference bin/busybox
	machine_mask_units "$DISK"
	days_units
}

# ---- power -----------------------------------------------------------------------

days_power_on() {
	# shellcheck disable=SC2034 # of lib/cluster.bash: the same address at each boot
	HOSTS_MADE=0
	host_start a
	on_host a ip route add default via "$OUTSIDE"
	machine_boot a "$DISK"
}

# ---- its containers ----------------------------------------------------------------

# days_containerd_image: containerd's own, out of Podman's
days_containerd_image() {
	on podman save --quiet --format docker-archive --output /run/bb.tar bb:latest
	on ctr image import --snapshotter native /run/bb.tar >/dev/null
	on rm /run/bb.tar
}

# days_neighbour HOST CONTAINER: a node of the cluster with a container on web
days_neighbour() {
	netd_start "$1"
	netd_run "$1" join "$(token_create a)" 10.99.0.1
	network_everywhere web "$1"
	container_attach "$1" "$2" --network web
	host_background "$1" ip netns exec "$2" "${HTTPD[@]}" >/dev/null 2>&1
}

days_set_up() {
	on_underlay ip address add "$OUTSIDE/24" dev u0
	on_underlay ip address add "$OUTSIDE6/64" dev u0 nodad
	on_underlay ip address add "$WORLD6/128" dev lo
	# Not through on_underlay, whose shell would be the parent.
	nsenter --target "$UNDERLAY_PID" --net -- setpriv --pdeathsig KILL "${HTTPD[@]}" >/dev/null 2>&1 3>&- &
	days_power_on
	on netd init
	on systemctl start heddle-netd docker
	# Without relay=force, doctor warns that ports are closed to IPv6 clients whenever an event adds a firewall.
	on heddle network create -o relay=force --subnet 10.70.0.0/24 lows >/dev/null
	wait_for netd_is_up a
	on heddle network create --scope swarm -o relay=force --subnet 10.80.0.0/24 web >/dev/null
	machine_docker a import /bb.tar bb:latest >/dev/null
	on podman import --quiet /bb.tar bb:latest >/dev/null
	days_containerd_image
	machine_docker a network create -d heddle -o ports=heddle -o relay=force --subnet 10.90.0.0/24 own >/dev/null
	# Only heddle's inbound and outbound paths: a flush breaks Docker's own until it restarts.
	machine_docker a network create -d heddle -o network=web -o ports=heddle --ipam-driver heddle --ipam-opt network=web \
		--subnet 10.80.0.0/24 outside >/dev/null
	reach_run a docker dock-1 own 8200
	reach_run a docker dock-2 own
	reach_run a docker web-3 outside 8201
	reach_run a podman lows-3 lows 8300
	reach_run a podman web-4 web 8301
	on systemctl start days.target
	host_start b c
	days_neighbour b web-5
	days_neighbour c web-6
	key_share b a
}

# days_expected: the expected output of reach.py: networks are isolated from each other, and published ports are open
days_expected() {
	local from port
	{
		printf '%s port 80\n' "${HERE[@]}"
		reach_pairs 10.70.0.0/24 lows-{1,2,3,4}
		reach_pairs 10.80.0.0/24 web-{1,2,3,4,5,6}
		reach_pairs 10.90.0.0/24 dock-{1,2}
		for from in outside host; do
			for port in "${PORTS[@]}"; do echo "$from port $port"; done
		done
	} | LC_ALL=C sort
}

# days_place NAME NETNS: a container, which reaches the outside, too
days_place() { printf '%s\n' "$1 $2" "$1 $2 $OUTSIDE 80"; }

# days_places: for reach.py
days_places() {
	local name netns port
	while read -r name netns; do days_place "$name" "$netns"; done < <(reach_places a)
	echo "web-5 /proc/${HOST_PIDS[b]}/root/run/netns/web-5"
	echo "web-6 /proc/${HOST_PIDS[c]}/root/run/netns/web-6"
	for port in "${PORTS[@]}"; do
		echo "outside /proc/$UNDERLAY_PID/ns/net 10.99.0.1 $port"
		echo "host /proc/${HOST_PIDS[a]}/ns/net 10.99.0.1 $port"
	done
}
