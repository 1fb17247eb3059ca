# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# docker - the host h, with a dockerd and the services of one release.  HEDDLE_DOCKER=20|26|28 chooses a Docker of tests/lib/bin/fetch.

# shellcheck source=tests/system/upgrade/hosts.bash
. "${BASH_SOURCE[0]%/*}/hosts.bash"

DOCKER_DIR=${HEDDLE_ENGINES:-${XDG_CACHE_HOME:-$HOME/.cache}/heddle/engines}/docker-${HEDDLE_DOCKER:-28}
[[ ! -e $DOCKER_DIR/complete ]] || PATH=$DOCKER_DIR/usr/sbin:$DOCKER_DIR/usr/bin:$PATH
command -v dockerd >/dev/null || abort 'no dockerd: run tests/lib/bin/fetch docker-28'

docker() { on h timeout -s KILL 120 docker "$@"; }
heddle() { on h heddle "$@"; }

# netd_is_driver INSTALLATION: up to f64306c9
netd_is_driver() { [[ ! -e $1/cni/heddle-docker ]]; }

# services_start: what the units of the installed release start
services_start() {
	if ! netd_is_driver "$WORK/h"; then
		service_start h driver "$WORK/h/cni/heddle-docker"
		wait_for on h test -S /run/docker/plugins/heddle.sock || abort 'the driver does not start'
	fi
	netd_start h
	service_start h repair heddle repair --watch
	if netd_is_driver "$WORK/h"; then
		service_start h watch "$WORK/h/cni/heddle-docker-names"
	else
		service_start h watch "$WORK/h/cni/heddle-docker" --watch
	fi
}

services_stop() {
	service_stop h watch repair netd driver
	on h rm -f /run/docker/plugins/heddle.sock /run/heddle/docker.sock
}

dockerd_start() {
	service_start h dockerd dockerd --storage-driver vfs --cgroup-parent "/heddle-upgrade-${WORK##*.}" --default-ulimit nofile=1024:1024
	wait_for docker info || abort 'dockerd does not start'
}

# A web server, which answers "hello".
import_image() {
	local applet root=$WORK/image
	mkdir -p "$root"/{bin,etc,www}
	cp /bin/busybox "$root/bin/"
	for applet in sh ip ping httpd; do ln -s busybox "$root/bin/$applet"; done
	echo hello >"$root/www/index.html"
	tar -C "$root" -c . | docker import -c 'CMD ["httpd", "-f", "-h", "/www"]' - web >/dev/null || abort 'no image'
}

# begin: the host runs the old release
begin() {
	host_add h "$OLD" 1
	need on h netd init
	services_start
	dockerd_start
	import_image
}

# upgrade: in the order of the packages' scripts.  Returns when Docker's networks have been gone through once.
upgrade() {
	stage='after the upgrade'
	install_release h "$NEW"
	heddle gc
	heddle repair
	services_stop
	services_start
	need on h "$WORK/h/cni/heddle-docker" --sync
}

# reboot_into INSTALLATION: the kernel and /run lose what heddle and Docker had there
reboot_into() {
	service_stop h dockerd
	services_stop
	# This PID namespace has no other host.
	pkill -KILL '^(heddle-|names-keeper)'
	# shellcheck disable=SC2016 # for that shell
	on h sh -c 'nft flush ruleset; for link in $(ls /sys/class/net | grep "^h[bv]"); do ip link delete "$link"; done
		rm -rf /run/heddle /run/docker /run/cni' 2>/dev/null
	install_release h "$1"
	services_start
	dockerd_start
	stage='after the reboot'
}

create() { docker network create --driver heddle --ipam-driver heddle "$@"; }

# run_on NAME NETWORK [OPTION…]
run_on() { docker run --detach --pull never --stop-signal KILL --name "$1" --network "${@:2}" web; }

address_of() { docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$1"; }
docker_networks() { docker network ls --filter driver=heddle --format '{{.Name}}' | sort | xargs; }
heddle_networks() { heddle network ls --filter type=custom --format '{{.Name}}' | sort | xargs; }

end() {
	docker ps --all --quiet | xargs -r nsenter --target "${HOST_PID[h]}" --mount --net docker rm --force >/dev/null
	service_stop h dockerd
	tail -n 20 "$WORK"/h/{watch,driver,repair}.log
	grep level=error "$WORK/h/dockerd.log" | tail -n 5
	finish ''
}
