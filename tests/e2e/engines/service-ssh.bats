#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# `service update --all-hosts` through a real ssh, under load.  Host a logs in to b as root, and to c as a user with sudo.  Each host has a
# task of the service "docker" and one of "podman", which that engine runs.  DEPLOYMENTS=20 in front of tests/run sets the number for each.
#
# covers: cli/service-update.c cli/services/service-hosts.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # scripts of other shells; bats runs each test in a subshell
load ../../lib/cluster
load ../../lib/engine
load sshd

setup() { need_dockerd; need_podman5; need_openssh; hosts_setup; }
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

declare -gA PORTS=([docker]=8080 [podman]=8081)
SERVER=(sh -c 'trap "exit 0" TERM; busybox cp /version /tmp/index.html || exit; echo started; httpd -h /tmp; while :; do sleep 9 & wait; done')

typed() { on_host "$1" env -i "$KEEP_SANITIZER_LOG" PATH=/usr/sbin:/usr/bin "${@:2}" 3>&- 4>&-; }

# import_version HOST ENGINE VERSION: the image localhost/app:VERSION, whose server cannot start if /version is missing
import_version() { tar -C "$ROOTFS" -c . | typed "$1" "$2" import - "localhost/app:$3" &>/dev/null; }

engine_host() {
	local engine version
	printf '#!/bin/sh\nexec %s "$@"\n' "$PODMAN5_PATH/podman" | program_install "$1" podman
	sshd_host "$1"
	docker_host "$1"
	podman5_host "$1"
	podman5 "$1" network create --driver heddle -o network=web web
	wait_for 60 docker_has "$1" web
	for version in 0 1 2; do
		echo "$version" >"$ROOTFS/version"
		[[ $1$version != b2 ]] || rm "$ROOTFS/version"
		for engine in docker podman; do import_version "$1" "$engine" "$version"; done
	done
}

# load_start: a client asks all hosts for both services in turn, and writes a line for each request
load_start() {
	daemon_start client load python3 -uc '
import http.client, itertools, sys, time
for host, port in itertools.cycle(itertools.product(sys.argv[1:4], sys.argv[4:])):
    connection = http.client.HTTPConnection(host, int(port), timeout=30)
    try:
        connection.request("GET", "/")
        print(port, "version", int(connection.getresponse().read()))
    except (OSError, ValueError, http.client.HTTPException) as error:
        print(port, "lost at", host, time.ctime(), repr(error))
    connection.close()
    time.sleep(0.02)' "$(host_ip a)" "$(host_ip b)" "$(host_ip c)" "${PORTS[@]}"
}

# serves ENGINE VERSIONS
serves() {
	[[ $(on_host client curl -s --noproxy '*' --max-time 30 "http://$(host_ip a):${PORTS[$1]}/?[1-40]" | sort -u | xargs) == "$2" ]]
}
has_three_tasks() { [[ $(heddle "$1" service ls --format '{{.Replicas}}' | xargs) == '3/3 3/3' ]]; }

deploy_in_turn() {
	local i
	for ((i = 1; i <= ${DEPLOYMENTS:-2}; i++)); do
		typed a heddle service update --all-hosts --image "localhost/app:$((i % 2))" "$1"
		serves "$1" $((i % 2))
		echo "# $1: deployment $i is done" >&3
	done
	fails_with 'has stopped at b, as it says above; updated: a; unchanged: c' \
		typed a heddle service update --all-hosts --image localhost/app:2 "$1"
	serves "$1" "$(((i - 1) % 2)) 2"
}

# bats test_tags=slow
@test "deployments through ssh and sudo lose no request, with Docker and with Podman" {
	local host engine deploying=() requests=$BATS_TEST_TMPDIR/load-client.log
	cluster_start a b c
	host_start client
	heddle a network create --driver overlay web
	network_everywhere web a b c
	for engine in docker podman; do heddle a service create --network web -p "${PORTS[$engine]}:80" "$engine"; done
	for host in a b c; do
		engine_host "$host"
		for engine in docker podman; do typed "$host" heddle service scale -d "$engine=1" -- "$engine" run localhost/app:0 "${SERVER[@]}"; done
	done
	for host in a b c; do wait_for has_three_tasks "$host"; done
	ssh_knows a b root
	ssh_knows a c admin
	# Settings for interactive logins, here to c, and a master that outlives its command
	printf '%s\n' 'RemoteCommand sudo -i' 'RequestTTY force' 'ControlMaster auto' 'ControlPath /run/ssh-%h' 'ControlPersist yes' |
		on_host a tee -a /run/home/root/.ssh/config

	on_host c sed -i s/NOPASSWD/PASSWD/ /etc/sudoers
	fails_with 'cannot update docker on c, so no host has changed' typed a heddle service update --all-hosts --image localhost/app:1 docker
	on_host c sed -i s/PASSWD/NOPASSWD/ /etc/sudoers
	# The reader's end also ends the remote programs that follow.
	[[ $(typed a heddle service logs --all-hosts -f podman | head -n 3 | sort | xargs) == \
		'podman.1@a | started podman.1@b | started podman.1@c | started' ]]
	wait_for not pgrep -f 'logs.* --follow'

	load_start
	for engine in docker podman; do
		deploy_in_turn "$engine" &
		deploying+=($!)
	done
	for engine in 0 1; do wait "${deploying[engine]}"; done
	daemon_stop client load
	sort "$requests" | uniq -c | sed 's/^/# /' >&3
	not grep -v version "$requests"

	typed a heddle service rm --all-hosts docker podman
	for host in a b c; do [[ -z $(typed "$host" docker ps -aq && typed "$host" podman ps -aq) ]]; done
}
