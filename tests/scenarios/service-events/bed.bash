# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2034,SC2154 # variables of the libraries, and of run
#
# bed - three systemd hosts with the service hello, which has one task on each
#
#	outside ── port 8080 ──┐
#	                       a           b           c
#	           client ── VIP, task     task        task
#
# The hosts have the units and settings that the guides name, and keep their disks over a reboot.  $SETUP says who runs the tasks:
#
#	attach			systemd, in a namespace that `heddle attach` has connected
#	docker, podman		`heddle service scale`, with that engine
#	podman-run		a plain `podman run`, without a restart policy
#	quadlet			a Quadlet unit
#
# With $DRAIN, the hosts have run `heddle install --drain`.

# shellcheck source=tests/lib/cluster.bash
. "${BASH_SOURCE[0]%/*}/../../lib/cluster.bash"
# shellcheck source=tests/lib/systemd.bash
. "${BASH_SOURCE[0]%/*}/../../lib/systemd.bash"
HOLD_SECONDS=7200
# podman-restart.service is wanted by this name.
MACHINE_TARGET=default.target
TASK_PROGRAM=${PLUGINS%/*}/service-task
IMAGE=localhost/task
# Outside the network's --ip-range.
FIXED_ADDRESS=10.80.0.200
declare -A HOST_NUMBERS=([a]=1 [b]=2 [c]=3)

# The libraries call this function of bats if the machine lacks something.
skip() { echo "$*" >&2; exit 1; }

# ---- hosts ----------------------------------------------------------------------

# install_podman5 DIRECTORY: in place of the machine's Podman, whose package has podman-restart.service
install_podman5() {
	local image=$1/image
	mkdir -p "$image"/{usr/lib/systemd/system-generators,etc/containers/{containers.conf.d,systemd}}
	ln -s "$PODMAN5_DIR/bin/podman" "$image/usr/bin/podman"
	# The path of Podman that is compiled into this Quadlet is padded with null bytes.
	install /dev/stdin "$image/usr/lib/systemd/system-generators/podman-system-generator" <<-END
		#!/bin/sh
		PODMAN=/usr/bin/podman exec '$PODMAN5_DIR/libexec/podman/quadlet' "\$@"
	END
	# This build reads PREFIX/etc/containers in place of /etc/containers.
	cat >"$1/kept/etc/systemd/system/podman-prefix.service" <<-END
		[Unit]
		DefaultDependencies=no
		Before=sysinit.target
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		ExecStart=mount --bind /etc/containers $PODMAN5_DIR/etc/containers
	END
	mkdir "$1/kept/etc/systemd/system/sysinit.target.wants"
	ln -s ../podman-prefix.service "$1/kept/etc/systemd/system/sysinit.target.wants/"
	# Only paths, and what a machine in a namespace lacks: cgroup controllers, and the right to raise limits.
	cat >"$image/etc/containers/containers.conf.d/60-machine.conf" <<-END
		[containers]
		default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
		pids_limit = 0
		[network]
		network_config_dir = "/etc/containers/networks"
		[engine]
		runtime = "runc"
		helper_binaries_dir = ["$PODMAN5_DIR/bin", "$PODMAN5_DIR/lib/podman", "$PODMAN5_DIR/debian/usr/lib/podman"]
		conmon_path = ["$PODMAN5_DIR/bin/conmon"]
	END
}

make_disk() {
	local disk=$DISKS/$1
	mkdir -p "$disk"/kept/{layers,var/{lib,log/journal},etc/cni,etc/systemd/system}
	cp -al "$DISKS/image" "$disk/image"
	echo "$1" >"$disk/image/etc/hostname"
	machine_mask_units "$disk"
	ln -s /dev/null "$disk/kept/etc/systemd/system/getty.target"
	case $ENGINE in
	docker) need_unpacked_docker; machine_install_docker "$disk" ;;
	podman) install_podman5 "$disk" ;;
	esac
}

# power_on HOST: does not wait for the boot
power_on() {
	HOSTS_MADE=$((HOST_NUMBERS[$1] - 1))
	host_start "$1"
	on_host "$1" ip link set eth0 address "02:00:00:00:00:0${HOST_NUMBERS[$1]}"
	on_host "$1" ip route add default via "$HOSTS_PREFIX.254"
	machine_power_on "$1" "$DISKS/$1"
}

boot() {
	power_on "$1"
	machine_wait_for_boot "$1" "$DISKS/$1"
}

# cut_power HOST: the cable goes first, so that no FIN or RST gets out
cut_power() {
	on_underlay ip link set "$1-eth0" down
	machine_off "$1"
	unset "HOST_PIDS[$1]"
}

# shut_down HOST: the first half of a clean reboot
shut_down() {
	# systemd may end the command before it has exited.
	on_machine "$1" systemctl --no-block reboot || :
	# Bash would report the SIGHUP with which a PID namespace ends at a reboot.
	wait_for 60 is_dead "${HOST_PIDS[$1]}" 2>/dev/null
	wait "${MACHINES[$1]}" 2>/dev/null || :
	machine_leave "$1"
	on_underlay ip link delete "$1-eth0" 2>/dev/null || :
	wait_for no_port "$1"
	unset "HOST_PIDS[$1]"
}

configure_host() {
	local units=(heddle-repair heddle-netd)
	machine_wait_for_boot "$1" "$DISKS/$1"
	[[ -z $DRAIN ]] || on_machine "$1" heddle install --engine "$ENGINE" --drain --write
	case $ENGINE in
	docker) units+=(heddle-docker.socket heddle-docker-sync docker.socket docker) ;;
	podman) units+=(podman-restart) ;;
	esac
	on_machine "$1" systemctl enable --quiet --now "${units[@]}"
	[[ -z $ENGINE ]] || tar -C "$DISKS/image/usr/bin" -c task | on_machine "$1" "$ENGINE" import - "$IMAGE"
}

# on_all_hosts FUNCTION: at the same time
on_all_hosts() {
	local host job jobs=()
	for host in a b c; do
		"$1" "$host" &
		jobs+=($!)
	done
	for job in "${jobs[@]}"; do wait "$job"; done
}

bed_start() {
	local host
	case $SETUP in
	attach) ENGINE= ;;
	docker) ENGINE=docker ;;
	*) ENGINE=podman ;;
	esac
	DISKS=$BATS_TEST_TMPDIR/disks
	# Runs in parallel have the same PIDs, each in its own namespace.
	CGROUP=heddle-systemd-${BATS_TEST_TMPDIR##*/}
	hosts_setup
	mkdir "$DISKS"
	mount -t tmpfs tmpfs "$DISKS"
	install_into "$DISKS/image"
	mkdir -p "$DISKS/image/etc"
	cp "$TASK_PROGRAM" "$DISKS/image/usr/bin/task"
	HOSTS_MADE=253
	host_start outside
	for host in a b c; do
		make_disk "$host"
		power_on "$host"
	done
	on_all_hosts configure_host

	on_machine a heddle cluster init
	for host in b c; do on_machine a heddle token create | on_machine "$host" heddle cluster join - "$HOSTS_PREFIX.1"; done
	settle a b c
	on_machine a heddle network create --driver overlay --subnet 10.80.0.0/24 --ip-range 10.80.0.0/25 web
	on_machine a heddle service create --network web --publish 8080:80 --publish 8080:80/udp hello
	settle a b c
	VIP=$(on_machine a heddle service inspect -f '{{range .Endpoint.VirtualIPs}}{{.Addr}}{{end}}' hello)
	VIP=${VIP%/*}
	on_machine a ip netns add client
	on_machine a heddle attach --network web client
	on_all_hosts start_task
}

bed_stop() {
	hosts_teardown
	machine_leave
	umount --lazy "$DISKS"
}

# ---- tasks ----------------------------------------------------------------------

has_network() { [[ -z $ENGINE ]] || on_machine "$1" "$ENGINE" network inspect web >/dev/null 2>&1; }

# attach_task HOST [OPTION…]: its server listens before it joins the network
attach_task() {
	on_machine "$1" ip netns add task
	on_machine "$1" systemd-run --quiet --collect --unit task --property NetworkNamespacePath=/run/netns/task task "$1" 0 0
	wait_for_server tcp 80 on_machine "$1" ip netns exec task
	on_machine "$1" heddle attach --network web --alias hello "${@:2}" task
}

# detach_task HOST: as an engine does, after the server has exited
detach_task() {
	on_machine "$1" systemctl stop task
	on_machine "$1" heddle detach task
	on_machine "$1" ip netns delete task
}

# start_task HOST [START_MS STOP_MS]
start_task() {
	local server=(/task "$1" "${2:-0}" "${3:-0}")
	wait_for has_network "$1"
	case $SETUP in
	attach) attach_task "$1" ;;
	docker | podman) on_machine "$1" heddle service scale hello=1 -- "$ENGINE" run "$IMAGE" "${server[@]}" ;;
	podman-run) on_machine "$1" podman run --detach --network web:alias=hello "$IMAGE" "${server[@]}" ;;
	quadlet)
		on_machine "$1" tee /etc/containers/systemd/task.container >/dev/null <<-END
			[Unit]
			Wants=heddle-netd.service
			After=heddle-netd.service
			[Container]
			Image=$IMAGE
			Exec=${server[*]}
			Network=web
			NetworkAlias=hello
			[Install]
			WantedBy=multi-user.target
		END
		on_machine "$1" systemctl daemon-reload
		on_machine "$1" systemctl start task
		;;
	esac
}

# remove_tasks HOST: whatever an event has left
remove_tasks() {
	case $SETUP in
	attach) ! on_machine "$1" test -e /run/netns/task || detach_task "$1" ;;
	docker | podman) on_machine "$1" heddle service scale --detach hello=0 ;;
	podman-run) on_machine "$1" podman rm --all --force ;;
	quadlet) on_machine "$1" systemctl stop task ;;
	esac
}

# container_of HOST: the ID of its only running container
container_of() { on_machine "$1" "$ENGINE" ps --quiet; }
