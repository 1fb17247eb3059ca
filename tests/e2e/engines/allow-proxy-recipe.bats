#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016 # scripts for another shell
#
# allow-proxy-recipe - the commands of "Sites behind a CDN" in docs/allow-lists.md
#
# Both of its images are busybox here.  This machine's programs stand in for Squid and curl, in those containers' network namespaces.
#
# covers: docs/allow-lists.md tests/lib/py/connect_proxy.py

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

# recipe PREFIX: the section's commands that begin with it
recipe() { sed -n '/^## Sites behind a CDN/,/^## [^S]/s/^\t//p' "$TOP_DIR/docs/allow-lists.md" | grep "^$1"; }

# inside CONTAINER: sets INSIDE to a command that enters its network namespace, with its resolv.conf
inside() {
	INSIDE=(nsenter --target "${PLACE_PIDS[$1]}" --net unshare --mount sh -ec 'mount --bind "$1" /etc/resolv.conf; shift; exec "$@"' sh "$BATS_TEST_TMPDIR/resolv-$1")
	docker a exec "$1" /bin/busybox cat /etc/resolv.conf >"$BATS_TEST_TMPDIR/resolv-$1"
}

@test "Docker: a job on an internal network reaches the listed sites through the proxy, and nothing else" {
	local command proxy INSIDE
	need_dockerd
	host_start a b
	behind_router a b
	# All names have the first address, as on a CDN.
	on_host b sh -c 'ip address add 192.0.2.7 dev lo; ip address add 192.0.2.8 dev lo'
	stub_resolver a
	host_background b socat TCP-LISTEN:443,fork,reuseaddr 'SYSTEM:read -r _; echo HTTP/1.0 200; echo; echo site; cat >/dev/null' 2>/dev/null
	disown
	wait_for_server tcp 443 on_host b
	docker_host a
	docker a tag bb ubuntu/squid
	docker a tag bb curlimages/curl

	cd "$BATS_TEST_TMPDIR"
	eval "$(recipe heddle | sed 's/^heddle/& a/')"
	wait_for docker_has a jobs
	wait_for docker_has a proxy
	eval "$(recipe printf)"
	eval "$(recipe 'docker \(run --detach\|network connect\)' | sed 's/^docker/& a/')"
	command=$(recipe 'docker run --rm' | sed 's/^docker run/docker a run --detach --name job/')
	eval "${command% https://*}"
	track squid job
	proxy=$(docker a exec job sh -c 'echo $https_proxy')

	inside squid
	docker a exec squid /bin/busybox cat /etc/squid/squid.conf >mounted.conf
	"${INSIDE[@]}" "$PY_DIR/connect_proxy.py" mounted.conf 3>&- 4>&- &
	echo $! >>listeners
	disown
	wait_for_server tcp 3128 at squid

	inside job
	tunnel() { "${INSIDE[@]}" curl --silent --max-time 20 --proxy "$proxy" --noproxy '' --proxytunnel --head --write-out '%{http_connect} %{http_code}' --output /dev/null "http://$1:443/"; }
	answers() { [[ $(tunnel "$1") == "$2" ]]; }
	wait_for answers pypi.example '200 200'
	answers other.example '403 000'
	(($(docker_major a) < 26)) || [[ $(lookup job pypi.example) != *192.0.2.7* ]]
	[[ $(lookup squid other.example) == NXDOMAIN ]]
	not at job socat /dev/null TCP:192.0.2.7:443,connect-timeout=1
	not at squid socat /dev/null TCP:192.0.2.8:443,connect-timeout=1
}
