# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # for inner shells; the libraries set and read what is not here
#
# hosts - Debian 13 hosts with the last release's packages, on which its guides are typed
#
# The hosts are at LAN.1, LAN.2 … and fd00:99::1 ….  The outside is their router and name server at LAN.254, and is also the
# internet, at 192.0.2.1.  That is its answer for every name.

# shellcheck source=tests/system/docs/hosts.bash
. "${BASH_SOURCE[0]%/*}/../docs/hosts.bash"

LAN=10.0.0

# old_hosts_select: in setup_file.  The directory BEFORE has the old packages, and DEBS the new ones.
old_hosts_select() {
	[[ -n ${BEFORE:-} && -n ${DEBS:-} ]] || fail "it needs packages: make test-guides-upgrade" || return
	SUITE=${SUITE:-trixie}
	hosts_root
}

start_outside() {
	on_underlay sh -ec "
		ip address add $LAN.254/24 dev u0
		ip address add fd00:99::254/64 dev u0 nodad
		ip address add 192.0.2.1/32 dev lo
		ip address add 2001:db8::1/128 dev lo"
	nsenter --target "$UNDERLAY_PID" --net "$PY_DIR/dns.py" serve /dev/null "$LAN.254=1" 3>&- 4>&- &>/dev/null &
}

# create_old_disk HOST ENGINES PACKAGES: the root has more engines than a guide's host, and the others do not start
create_old_disk() {
	local disk=$BATS_TEST_TMPDIR/$1 package
	local units=$disk/kept/etc/systemd/system
	NETD=/bin/sh hosts_disk "$1" # no build of this tree is installed, so none of its libraries is needed
	rm -r "$disk/image/etc/heddle"
	machine_mask_units "$disk"
	ln -sf /dev/null "$units/getty.target"
	find "$units" -path '*.wants/*' \( -name 'incus*' -o -name 'lxc*' -o -name 'podman*' -o -name 'netavark*' \) -delete
	[[ $2 == *docker* ]] || rm "$units"/*.wants/{docker,containerd}.*
	mkdir -p "$disk/kept/var/lib/apt/lists/partial"
	echo "$1" >"$disk/image/etc/hostname"
	echo "nameserver $LAN.254" >"$disk/image/etc/resolv.conf"
	for package in $3; do
		install -D -t "$disk/image/debs/old" "$BEFORE/$package"_*.deb
		install -D -t "$disk/image/debs/new" "$DEBS/$package"_*.deb
	done
	install -D -t "$disk/image/usr/bin" "$(command -v wireguard-go)"
}

# old_hosts_up ENGINES PACKAGES HOST…: the first two are lists of words
old_hosts_up() {
	local host engine
	HOSTS=("${@:3}")
	hosts_setup
	start_outside
	for host in "${HOSTS[@]}"; do
		host_start "$host"
		on_host "$host" sh -ec "
			ip -4 address flush dev eth0
			ip address add $LAN.$HOSTS_MADE/24 dev eth0
			ip route add default via $LAN.254
			ip route add default via fd00:99::254"
		create_old_disk "$host" "$1" "$2"
		MACHINE_TARGET=multi-user.target machine_boot "$host" "$BATS_TEST_TMPDIR/$host"
		for engine in docker podman; do [[ $1 == *$engine* ]] || on_machine "$host" rm "/usr/bin/$engine"; done
		on_machine "$host" sh -c 'mkdir -p /run/netns && DEBIAN_FRONTEND=noninteractive apt-get -qq install /debs/old/*.deb' >/dev/null 3>&-
	done
}

# old_hosts_discard: so that the test can start again
old_hosts_discard() {
	local host
	for host in "${HOSTS[@]}"; do machine_off "$host"; done
	hosts_down
	for host in "${HOSTS[@]}"; do rm -rf --one-file-system "${BATS_TEST_TMPDIR:?}/$host"; done
}

# import_image NAME PORT COMMAND…: a web server made of busybox.  COMMAND runs an engine.  traffic.py needs the FIFO.
import_image() {
	local files=$BATS_TEST_TMPDIR/files
	if [[ ! -d $files ]]; then
		busybox_root "$files"
		mkdir "$files/www"
		echo hello | tee "$files/www/health" >"$files/www/index.html"
		mkfifo "$files/www/feed"
	fi
	tar --create --directory "$files" . |
		"${@:3}" import --change 'STOPSIGNAL 9' --change "CMD [\"/bin/httpd\",\"-f\",\"-p\",\"$2\",\"-h\",\"/www\"]" - "$1" 3>&-
}

# import_library_images HOST ENGINE
import_library_images() {
	local name
	for name in busybox:latest nginx:latest nginx:alpine; do import_image "docker.io/library/$name" 80 on_machine "$1" "$2"; done
}

# print_old_page PAGE: as the last release has it, or RELEASE
print_old_page() { git -C "$TOP_DIR" show "$(release_commit "${RELEASE:-}"):$1"; }

# type_old_page PAGE EDIT [OPTION…]: EDIT is a script for sed, which takes out the page's clean-up.  The OPTIONs are typist.py's.
type_old_page() {
	local page=$BATS_TEST_TMPDIR/${1//\//-} hosts
	print_old_page "$1" | sed -E "s/10\.0\.0\./$LAN./g; $2" >"$page"
	mapfile -t hosts < <(list_hosts)
	TYPIST_HAS="$SUITE engines" /usr/bin/python3 "$TOP_DIR/tests/system/docs/typist.py" "${@:3}" "$page" "${hosts[@]}" 3>&- 4>&-
}

list_hosts() {
	local host
	for host in "${HOSTS[@]}"; do echo "$host=${HOST_PIDS[$host]}"; done
}
