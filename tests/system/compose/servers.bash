# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154,SC2016 # lib/cluster.bash sets what it says; programs for other shells
#
# servers - hosts with Podman and systemd-resolved, and images of Debian's nginx and Redis
#
# The host "world" is everything outside: the router, the upstream name server, and a web server at WORLD_WEB, to which
# all names resolve.

load ../../lib/cluster
load ../../lib/engine

SERVERS_DIR=$ENGINES_DIR/servers
WORLD_WEB=192.0.2.7

setup() {
	local dir
	for dir in "$DOCKER_DIR" "$PODMAN5_DIR" "$SERVERS_DIR"; do
		[[ -e $dir/complete ]] || fail "$dir is missing: run tests/system/compose/run, which fetches it"
	done
	hosts_setup
}
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

# serve_name HOST NAME [PREFIX…]: a web server whose /hostname is NAME, started behind PREFIX
serve_name() {
	mkdir -p "$BATS_TEST_TMPDIR/www-$2"
	echo "$2" >"$BATS_TEST_TMPDIR/www-$2/hostname"
	host_background "$1" "${@:3}" busybox httpd -f -p 80 -h "$BATS_TEST_TMPDIR/www-$2" >/dev/null 2>&1
	disown
}

start_world() {
	host_start world
	on_host world ip address add $WORLD_WEB/32 dev lo
	name_server world "$(host_ip world)" "${WORLD_WEB##*.}"
	serve_name world world
}

resolved_listens() { [[ $(on_host "$1" ss -Hlunp src 127.0.0.53:53) == *systemd-resolve* ]]; }

# start_resolved HOST: set up as its package does, in the private /etc of podman5_host
start_resolved() {
	local root=$SERVERS_DIR/resolved libraries
	libraries=$(echo "$root"/usr/lib/*/systemd)
	on_host "$1" sh -ec '
		grep -q ^systemd-resolve: /etc/passwd || echo systemd-resolve:x:64990:64990::/:/usr/sbin/nologin >>/etc/passwd
		mkdir -p /etc/systemd /run/systemd
		printf "[Resolve]\nDNS=%s\nFallbackDNS=\n" "$1" >/etc/systemd/resolved.conf
		for _ in 1 2 3; do ! mountpoint -q /etc/resolv.conf || umount /etc/resolv.conf; done
		ln -sf ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf' sh "$(host_ip world)"
	daemon_start "$1" resolved env LD_LIBRARY_PATH="$libraries" "$root/lib/systemd/systemd-resolved"
	wait_for resolved_listens "$1" || fail "$(<"$BATS_TEST_TMPDIR/resolved-$1.log")"
	wait_for on_host "$1" grep -qsx 'nameserver 127.0.0.53' /etc/resolv.conf
}

# link_podman_driver HOST: heddle gives Podman its networks only if it finds the driver there
link_podman_driver() {
	on_host "$1" sh -ec 'mount -t tmpfs tmpfs /usr/local/lib; ln -s "$1" /usr/local/lib/netavark' sh "${PLUGINS%/*}/netavark"
}

# boot_host HOST: what a boot sets up besides Docker and netd
boot_host() {
	behind_router "$1" world
	podman5_host "$1"
	link_podman_driver "$1"
	start_resolved "$1"
}

# The root file system of both images.  nginx serves /etc, which has the container's hostname.
setup_file() {
	local root=$BATS_FILE_TMPDIR/image applet
	cp -a "$SERVERS_DIR/image" "$root"
	mkdir -p "$root"/{etc/nginx,run,tmp,var/lib/nginx,var/log/nginx}
	for applet in sh wget; do ln -s busybox "$root/bin/$applet"; done
	printf '%s\n' root:x:0:0::/:/bin/sh nobody:x:65534:65534::/:/bin/sh >"$root/etc/passwd"
	printf '%s\n' root:x:0: nogroup:x:65534: >"$root/etc/group"
	echo 'daemon off; error_log stderr; events {} http { access_log off; server { listen 80; root /etc; } }' >"$root/etc/nginx/nginx.conf"
}

print_rootfs() { tar -c -C "$BATS_FILE_TMPDIR/image" .; }

# start_docker HOST: with the images nginx and redis
start_docker() {
	docker_prepare "$1"
	dockerd_start "$1"
	print_rootfs | docker "$1" import -c 'CMD ["/usr/sbin/nginx"]' - nginx >/dev/null
	print_rootfs | docker "$1" import -c 'CMD ["/usr/bin/redis-server", "--protected-mode", "no", "--save", ""]' - redis >/dev/null
}

podman_import_nginx() { print_rootfs | podman5 "$1" import --quiet --change 'CMD ["/usr/sbin/nginx"]' - nginx >/dev/null; }

# inside PID COMMAND…: with that container's network and files, and so with its resolv.conf
inside() { timeout 20 nsenter --target "$1" --net --mount --root --wd -- "${@:2}"; }

# fetches PID SERVER TEXT: the container gets TEXT as the server's /hostname
fetches() { [[ $(inside "$1" /bin/wget -q -O - "http://$2/hostname") == "$3" ]]; }
