# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2034,SC2154 # the libraries set and read what is not here
#
# hosts - Debian hosts with a systemd, heddle and engines, for the pages' commands
#
#	setup_file() { hosts_root; }
#	setup()      { hosts_setup; }
#	teardown()   { hosts_down; }
#
# Each host is a fresh system of SUITE, at 10.0.0.1, 10.0.0.2 … in the order of their names; 10.0.0.254 is outside.

# shellcheck source=tests/lib/debian.bash
. "${BASH_SOURCE[0]%/*}/../../lib/debian.bash"

# hosts_root: the disk that all hosts begin with
hosts_root() {
	export SUITE=${SUITE:-bookworm}
	debian_select
}

# hosts_disk HOST: /var is that of the clean Debian, without lists of packages
hosts_disk() {
	local here=$BATS_TEST_TMPDIR/$1
	mkdir -p "$here/image/etc/heddle" "$here"/kept/{var/lib,var/log,etc/cni}
	cp -a "$MACHINE_ROOT/etc/systemd" "$here/kept/etc/"
	cp -a "$MACHINE_ROOT"/var/lib/{dpkg,systemd} "$here/kept/var/lib/"
	machine_configure_docker "$here"
	machine_configure_podman "$here"
	"$BIN_DIR/copy-libraries" "$NETD" "$MACHINE_ROOT" "$here/image"
	echo "name = $1" >"$here/image/etc/heddle/netd.conf"
	# Quadlet asks for control groups, whose controllers this machine's kernel may lack.
	mkdir -p "$here/image/etc/containers/systemd/container.d"
	printf '[Container]\nPodmanArgs=--cgroups=disabled\n' >"$here/image/etc/containers/systemd/container.d/60-machine.conf"
}

# hosts_system HOST: what has the network of a host starts Debian, with the program WITH_PROGRAM of this machine, too
hosts_system() {
	hosts_disk "$1"
	[[ -z ${WITH_PROGRAM:-} ]] || install -D -t "$BATS_TEST_TMPDIR/$1/image/usr/bin" "$WITH_PROGRAM"
	machine_boot "$1" "$BATS_TEST_TMPDIR/$1"
	on_machine "$1" mkdir -p /run/netns
}

# hosts_boot HOST…: without heddle
hosts_boot() {
	local host
	on_underlay ip address add 10.0.0.254/24 dev u0
	HOSTS=("$@")
	for host; do
		host_start "$host"
		on_host "$host" ip address flush dev eth0 scope global
		on_host "$host" ip address add "10.0.0.$HOSTS_MADE/24" dev eth0
		on_host "$host" ip route add default via 10.0.0.254
		hosts_system "$host"
	done
}

# hosts_homes FIRST HOST…: with heddle; the first at 203.0.113.11, each other one behind a router of its own (lib/nat.bash)
hosts_homes() {
	local host n=0
	HOSTS=("$@")
	host_start "$1"
	on_host "$1" ip address flush dev eth0 scope global
	on_host "$1" ip address add 203.0.113.11/24 dev eth0
	for host in "${@:2}"; do
		router_start "r$((++n))" "192.168.$n"
		on_host "r$n" ip address add "203.0.113.$((20 + n))/24" dev eth0
		home_start "$host" "r$n" "192.168.$n.10"
	done
	for host; do hosts_system "$host"; done
	hosts_install
}

# hosts_up HOST…: with heddle
hosts_up() {
	hosts_boot "$@"
	hosts_install
}

# hosts_install: as `make install` does on the hosts that are up.  They have no git, so make would find another version
# than the one that is built, and need a compiler.
hosts_install() {
	local host version
	version=$(<"$TOP_DIR/build/gen/version")
	for host in "${HOSTS[@]}"; do
		on_machine "$host" make -s -C "$TOP_DIR" install VERSION="$version" >"$BATS_TEST_TMPDIR/$host.install" 2>&1 ||
			{ cat "$BATS_TEST_TMPDIR/$host.install"; return 1; }
	done
}

# hosts_services: start those that the packages start, as install.md says
hosts_services() {
	local host
	for host in "${HOSTS[@]}"; do on_machine "$host" systemctl enable --now heddle-repair heddle-docker.socket heddle-docker-sync; done
}

hosts_down() {
	hosts_teardown
	machine_leave
}

hosts_see_all() { [[ $(on_machine "$1" heddle node ls --format '{{.State}}' | grep -c alive) -eq ${#HOSTS[@]} ]]; }

# hosts_cluster: of all hosts; the first two have its key
hosts_cluster() {
	local first=${HOSTS[0]} host
	on_machine "$first" netd init
	for host in "${HOSTS[@]}"; do on_machine "$host" systemctl enable --now heddle-netd; done
	for host in "${HOSTS[@]:1}"; do on_machine "$host" netd join "$(on_machine "$first" heddle token create)" 10.0.0.1; done
	wait_for hosts_see_all "$first"
	[[ -z ${HOSTS[1]:-} ]] ||
		on_machine "${HOSTS[1]}" heddle key open "$(on_machine "$first" heddle key seal "${HOSTS[1]}")"
}

# hosts_images ENGINE: what a registry would give, made of busybox: the image nginx says hello at port 80
hosts_images() {
	local engine=$1 dir=$BATS_TEST_TMPDIR/files host name
	busybox_root "$dir"
	ln -sf busybox "$dir/bin/hostname"
	mkdir -p "$dir/www"
	echo 'hello from a container' >"$dir/www/index.html"
	tar --create --file "$BATS_TEST_TMPDIR/image.tar" --directory "$dir" .
	for host in "${HOSTS[@]}"; do
		for name in busybox:latest nginx:latest nginx:alpine; do
			on_machine "$host" "$engine" import --change "CMD $(hosts_program "${name%:*}")" - "docker.io/library/$name" <"$BATS_TEST_TMPDIR/image.tar"
		done
	done
}
hosts_program() { [[ $1 == busybox ]] && echo '["/bin/sh"]' || echo '["/bin/httpd","-f","-p","80","-h","/www"]'; }

hosts_podman() {
	local host
	for host in "${HOSTS[@]}"; do on_machine "$host" heddle install --engine podman --write; done
	hosts_images podman
}

hosts_docker() {
	local host
	for host in "${HOSTS[@]}"; do on_machine "$host" systemctl start docker; done
	hosts_images docker
}

# hosts_containerd HOST: with the image busybox, and a /usr/local/bin/ctr that needs no registry, overlayfs, CPU controller or PATH in the image
hosts_containerd() {
	busybox_root "$BATS_TEST_TMPDIR/files"
	"$TOP_DIR/kubernetes/oci" busybox:latest "$BATS_TEST_TMPDIR/files" /bin/sh "$BATS_TEST_TMPDIR/image.tar"
	on_machine "$1" systemctl start containerd
	on_machine "$1" ctr image import --no-unpack - <"$BATS_TEST_TMPDIR/image.tar"
	on_machine "$1" sh -c 'cat >/usr/local/bin/ctr && chmod +x /usr/local/bin/ctr' <<-'END'
		#!/bin/sh
		[ "$1 $2" != "image pull" ] || { /usr/bin/ctr image ls --quiet | grep -x "$3"; exit; }
		[ "$1" != run ] || { shift; set -- run --snapshotter native --cpu-shares 0 --env PATH=/bin "$@"; }
		exec /usr/bin/ctr "$@"
	END
}

# hosts_type_readme: on a host with engines, whose Podman may be one that needs a command first
hosts_type_readme() {
	[[ $(on_machine a podman --version) != *' 4.'* ]] || on_machine a heddle install --engine podman --write
	hosts_type README.md
	TYPIST_HAS=engines hosts_type docs/networks.md -s 'Docker, Podman and a namespace'
}

# hosts_type PAGE [OPTION…]: its commands, on the hosts that are up
hosts_type() {
	local hosts=() host
	for host in "${HOSTS[@]}"; do hosts+=("$host=${HOST_PIDS[$host]}"); done
	TYPIST_DIR=${TYPIST_DIR:-$TOP_DIR} TYPIST_HAS="$SUITE ${TYPIST_HAS:-}" \
		/usr/bin/python3 "$TOP_DIR/tests/system/docs/typist.py" "${@:2}" "$TOP_DIR/$1" "${hosts[@]}"
}
