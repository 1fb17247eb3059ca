#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The guide "Move a Swarm stack", typed on three hosts with Debian 13's Docker.
# Its images are made of busybox: the proxy asks the application, which asks the
# database, which serves a file of its volume.  A script stands in for systemctl.
#
# covers: docs/start/swarm.md

# shellcheck disable=SC2016,SC2034,SC2154 # scripts of other shells; tests/lib reads and sets variables
export HEDDLE_DOCKER=${HEDDLE_DOCKER:-26}
load ../../lib/cluster
load ../../lib/engine
load sshd

setup() { need_dockerd; need_openssh; hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

# image HOST NAME PORT SCRIPT: a web server whose page is what SCRIPT prints
image() {
	mkdir -p "$ROOTFS/www/cgi-bin"
	touch "$ROOTFS/www/health"
	printf '#!/bin/sh\npage=$(%s) || echo Status: 502\nprintf "Content-Type: text/plain\\r\\n\\r\\n%%s\\n" "$page"\n' "$4" >"$ROOTFS/www/cgi-bin/index.cgi"
	printf '#!/bin/sh\ntrap exit TERM; echo started; httpd -p %s -h /www; while :; do sleep 9 & wait; done\n' "$3" >"$ROOTFS/serve"
	chmod +x "$ROOTFS/www/cgi-bin/index.cgi" "$ROOTFS/serve"
	tar -C "$ROOTFS" -c . | docker "$1" import --change 'CMD ["/serve"]' - "$2"
}

# server HOST: as after the installation of Docker and heddle, whose netd runs
server() {
	program_install "$1" systemctl <<-END
		#!/bin/sh
		[ \$1 = start ] || { pid=\$(cat /run/test-netd.pid); kill \$pid; timeout 60 tail -s 0.1 --pid \$pid -f /dev/null; }
		[ \$1 != stop ] || exit 0
		$NETD --config /etc/heddle/netd.conf >>$BATS_TEST_TMPDIR/$1.log 2>&1 &
		echo \$! >/run/test-netd.pid
		timeout 60 sh -c 'until $NETD_ASK status; do sleep 0.1; done' >/dev/null 2>&1
	END
	sshd_host "$1"
	on_host "$1" sh -ec 'echo "$1" >/run/test-netd.pid; cp /run/netd.conf /etc/heddle; mount -t tmpfs tmpfs /srv' sh "${NETD_PIDS[$1]}"
	docker_host "$1"
}

# database HOST ROWS: the image, and the volume
database() {
	image "$1" postgres:17 5432 'cat /var/lib/postgresql/data/rows'
	docker "$1" run --rm --network none -v shop_data:/data bb sh -c "echo $2 >/data/rows"
}

# type_steps FIRST [NEXT]: from the heading that begins with FIRST to the one that begins with NEXT, or else to the end.  No registry has
# the application.
type_steps() {
	sed -n "/^#* $1/,/^#* ${2:-$}/ { s/registry.example.com/localhost/g; s/10\.0\.0\./10.99.0./g; p }" "$TOP_DIR/docs/start/swarm.md" \
		>"$BATS_TEST_TMPDIR/swarm.md"
	TYPIST_DIR=$BATS_TEST_TMPDIR /usr/bin/python3 "$TOP_DIR/tests/system/docs/typist.py" "$BATS_TEST_TMPDIR/swarm.md" \
		"first=${HOST_PIDS[first]}" "second=${HOST_PIDS[second]}" "third=${HOST_PIDS[third]}" 3>&- 4>&-
}

site_says() { [[ $(on_host "$1" curl -s --noproxy '*' --max-time 10 http://127.0.0.1/) == "$2" ]]; }
scraped_has() { on_host second curl -s --noproxy '*' "http://$(host_ip first):9794/metrics" | grep -xF "$1"; }

# bats test_tags=slow
@test "the guide moves a stack, deploys, alerts and restores" {
	local host version
	cluster_start first second third
	for host in first second third; do
		server "$host"
		on_host "$host" sh -ec 'mkdir /srv/shop; cd /srv/shop; touch db.env app.env nginx.conf'
	done
	for host in first second; do
		for version in 1 2; do image "$host" "localhost/app:$version" 8000 "echo app $version; wget -q -O - http://db:5432/"; done
	done
	image first nginx 80 'wget -q -O - http://app:8000/'
	database third rows
	ssh_knows first second admin

	type_steps Move 2.
	for host in first second third; do wait_for docker_has "$host" front; wait_for docker_has "$host" back; done
	type_steps 2. 3.
	wait_for site_says third $'app 1\nrows'
	docker first ps -aq >"$BATS_TEST_TMPDIR/tasks"
	type_steps 2. 3.
	docker first ps -aq | diff "$BATS_TEST_TMPDIR/tasks" -
	type_steps 3. Restore
	wait_for site_says third $'app 2\nrows'

	docker_power_cut third
	host_stop third
	wait_for no_port third
	wait_for scraped_has 'heddle_netd_tasks{service="db",state="running"} 0'
	HOSTS_MADE=2
	host_start third
	host_renew_boot_id third
	netd_start third
	server third
	database third restored
	type_steps Restore
	wait_for site_says third $'app 2\nrestored'
}
