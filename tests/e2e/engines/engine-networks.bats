#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# ps, links and graph with --all, and the map's data, on a host that has engines and nothing of heddle.
#
#	Docker: client --shop-- web :8080, plain --bridge		Podman: cache --shop
#
# covers: host/why/{engine-networks,container-inventory}.* cli/{ps,graph,list-connections,map-server}.c cli/map/*.c
# covers: cli/docker-network-hint.*

# shellcheck disable=SC2154,SC2016 # the libraries set them; jq programs

load ../../lib/cluster
load ../../lib/engine
load compose

setup() {
	need_dockerd
	need_podman5
	need_compose
	hosts_setup
	host_start a
	# The command without its plugins.
	install -D "$HEDDLE" "$BATS_TEST_TMPDIR/bin/heddle"
	ALONE=(env -u CNI_PATH -u NETCONFPATH "PATH=$PODMAN5_PATH:$PATH" "$BATS_TEST_TMPDIR/bin/heddle")
}
teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

look() { on_host a "${ALONE[@]}" "$@"; }
get() { on_host a curl -sSf -m 60 -H "X-Heddle-Key: ${URL#*#}" "${URL%/#*}$1" | sed -n '/^[[{]/,$p'; }
gives() { get "$1" | jq_true "$2"; }

# start_map NAME [COMMAND…]: sets URL.  COMMAND runs heddle.
start_map() {
	host_background a "${@:2}" "${ALONE[@]}" map >"$BATS_TEST_TMPDIR/$1.url" 2>/dev/null
	# shellcheck disable=SC2034 # hosts_teardown ends it
	NETD_PIDS["$1"]=$!
	wait_for test -s "$BATS_TEST_TMPDIR/$1.url"
	URL=$(<"$BATS_TEST_TMPDIR/$1.url")
}

# Rules without their counters, links, addresses, routes, sysctls, the engines' networks, and heddle's files.
# Links are without their operational state, which the kernel sets some time after a change of the carrier.
host_state() {
	on_host a sh -c 'nft --stateless list ruleset; iptables-save | grep -v "^#" | sed "s/\[[0-9:]*\]//"
		ip -o link | sed "s/ state [A-Z]*//"; ip -brief address | sed -E "s/ +[A-Z]+ +/ /"
		ip rule; ip -4 route show table all
		grep -r . /proc/sys/net/ipv[46]/conf /proc/sys/net/bridge /proc/sys/net/ipv4/ip_*
		find /run/heddle /run/cni /var/lib/cni /var/lib/heddle /etc/cni -ls' 2>/dev/null || :
	docker_get a /networks | jq 'sort_by(.Name)'
	podman5 a network inspect shop
}

@test "the containers on Docker's and Podman's own networks are listed, and looking changes nothing" {
	local before
	podman5_host a
	dockerd_start a
	busybox_import docker a import
	docker a network create --subnet 10.71.0.0/24 shop
	# Compose would refuse this project's name, but any container can have the label.
	docker a run -d --name web --network shop --network-alias www -p 8080:80 -l com.docker.compose.project='<b>' \
		-l com.docker.compose.service=www bb httpd -f -p 80
	docker a run -d --name client --network shop bb sh -c 'until sleep 600 | nc web 80; do sleep 1; done'
	docker a run -d --name plain bb sleep 600
	podman5 a network create --disable-dns --subnet 10.72.0.0/24 shop
	podman5 a run -d --name cache --network shop -p 127.0.0.1:6379:6379 bb sleep 600
	before=$(host_state)

	look ps --json | jq_true '. == []'
	look ps -a --json | jq_true 'map([.Name, .Network, .Engine, .Project, .Service] + .Addresses + .Ports) == [
		["plain", "docker:bridge", "docker", "", "", "172.17.0.2/16"],
		["cache", "podman:shop", "podman", "", "", "10.72.0.2/24", "127.0.0.1:6379->6379/tcp"],
		["client", "shop", "docker", "", "", "10.71.0.3/24"],
		["web", "shop", "docker", "<b>", "www", "10.71.0.2/24", "8080->80/tcp"]]'
	[[ $(look ps --all --network podman:shop --format '{{.Name}}') == cache ]]
	[[ $(look links --all --format '{{.Client}} {{.Server}} {{.Port}} {{.Status}}') == 'client web 80/tcp open' ]]
	[[ $(look graph --all) == *'10.72.0.0/24 &#183; of podman'*cache*'10.71.0.0/24 &#183; of docker'* ]]
	look graph --all --json | jq_true '.[] | select(.Name == "shop") | .Engine == "docker" and
		.IPAM.Config[0].Subnet == "10.71.0.0/24" and ([.Containers[].DNSNames[0:2]] | index([["web", "www"]]))'

	start_map map
	wait_for gives /now '(.containers | length) == 4 and .unseen == [] and .links["10.71.0.3 10.71.0.2 80/tcp"][0] == 1'
	gives /networks 'map(.Engine // empty) == ["docker", "podman", "docker"]'
	gives '/why?client&10.71.0.2%3A80' '.result == "connects"'
	gives '/why?plain&10.71.0.2%3A80' '.result == "fault"'
	gives '/why?outside&%3A8080' '.result == "connects"'
	gives /doctor 'map(select(.severity != "note")) == []'
	# The kernel deletes a probe's namespace and tables after its process has ended.
	unchanged() { diff <(echo "$before") <(host_state); }
	wait_for unchanged

	# The map follows the engines, and says what it cannot see.
	docker a rm -f plain
	docker a run -d --network host bb sleep 600
	wait_for gives /now '(.containers | length) == 3 and (.unseen | join(" ") | test("^1 container uses the host.s network"))'
	# While dockerd hangs, the map has its last answer.  A new interface makes the map ask again.
	kill -STOP "${DAEMON_PIDS[a/dockerd]}"
	on_host a ip link add type veth
	get /now >"$BATS_TEST_TMPDIR/now" || :
	kill -CONT "${DAEMON_PIDS[a/dockerd]}"
	jq_true '(.containers | length) == 3 and (.unseen[-1] | test("slow to answer"))' <"$BATS_TEST_TMPDIR/now"
	on_host a sh -c 'mv /run/docker.sock /run/moved.sock; touch /run/docker.pid; mkdir -p /run/user/1000; touch /run/user/1000/docker.pid'
	wait_for gives /now '(.containers | map(.Name)) == ["cache"] and (.unseen | join(" ") | test("^Docker does not answer.*rootless Docker"))'
	on_host a mv /run/moved.sock /run/docker.sock
}

# bats test_tags=slow
@test "root's map has the crashed services of running projects; a user's map has none, and listings ask for no stopped container" {
	local trace=$BATS_TEST_TMPDIR/trace command
	# project NAME SERVICE:SCRIPT…: starts it, with containers that have the services' names
	project() {
		local service
		for service in "${@:2}"; do
			echo "  ${service%:*}: {image: bb, container_name: ${service%:*}, network_mode: bridge, command: [sh, -c, ${service#*:}]}"
		done | sed '1i services:' >"$BATS_TEST_TMPDIR/$1.yaml"
		compose a "$1" up --detach
	}
	podman5_host a
	dockerd_start a
	busybox_import docker a import
	project shop 'web:sleep 600' 'db:exit 3' 'job:exit 0' 'stopped:exit 143'
	run -1 compose a shop run --no-TTY --name one-off job false
	project blog 'of-stopped-project:exit 1'
	run -1 docker a run --name plain --network none bb false
	docker a wait db job stopped of-stopped-project
	compose_serve_podman a
	COMPOSE_SOCKET=$PODMAN_SOCKET project wiki 'wiki:sleep 600' 'search:exit 4'
	podman5 a wait search

	for command in ps links graph; do
		on_host a env ASAN_OPTIONS=detect_leaks=0 strace -qq -s 200 -o "$trace" "${ALONE[@]}" $command --all
		[[ $(grep -o 'GET [^ ]*/containers/[^ ]*' "$trace" | sed 's|.*/containers/||' | xargs) == "json $(docker a inspect -f '{{.Id}}' web)/json" ]]
	done

	start_map root
	wait_for gives /now '.isRoot and (.crashes | map([.Name, .Engine, .ExitStatus])) == [["db", "docker", 3], ["search", "podman", 4]]'
	# Podman's loop also passes through the state "exited".  This one stays in it.
	podman5 a run -d --name loop --network none --restart on-failure:2 bb sh -c 'exit 5'
	on_host a ip link add type veth # which makes the map ask again
	wait_for gives /now 'any(.crashes[]; [.Name, .Status, .Restarts] == ["loop", "exited", 2])'

	# Even a user who may ask Docker.
	chmod a+x "$BATS_RUN_TMPDIR"
	on_host a chmod a+rw /run/docker.sock
	start_map user setpriv --reuid 65534 --regid 65534 --clear-groups --pdeathsig KILL
	wait_for gives /now '(.containers | map(.Name)) == ["web"] and .crashes == [] and .isRoot == false'
}

@test "ps, inspect and rm point to Docker's own networks, and a script gets the same first line" {
	local verb
	at_terminal() { on_host a env SHELL=/bin/bash script --quiet --return --command "$(printf '%q ' "${ALONE[@]}" "$@")" /dev/null </dev/null; }
	dockerd_start a
	busybox_import docker a import
	docker a network create shop
	[[ $(at_terminal ps) != *--all* ]]
	docker a run -d --name web --network shop bb sleep 600
	[[ $(at_terminal ps) == 'CONTAINER ID'*'run heddle ps --all'* && $(at_terminal ps --all) == *web* ]]
	[[ -z $(at_terminal ps --quiet) && $(look ps 2>&1) != *--all* ]]
	docker a rm -f web

	for verb in inspect rm; do
		capture look network $verb nosuch
		[[ $errout == 'heddle: network nosuch not found' ]]
		capture look network $verb shop
		[[ $status == 1 && $errout == $'heddle: network shop not found\nheddle: Docker has it with the driver bridge'* ]]
		# shellcheck disable=SC2086 # the suggested words
		docker a ${errout##*run docker }
	done
	not docker a network inspect shop
}

@test "why runs Podman only if that has a database, as it would create one" {
	host_mount_etc a
	on_host a sh -ec 'mkdir -p /etc/containers /var/lib/containers/storage /var/lib/moved "$1"
		mount -t tmpfs tmpfs /etc/containers
		printf "[storage]\ngraphroot = \"/var/lib/moved\"\n" >/etc/containers/storage.conf
		printf "#!/bin/sh\ntouch /run/podman-ran\n" >"$1/podman"; chmod +x "$1/podman"' - "$PODMAN5_PATH"
	fails_with 'No such container' look why web db:80
	on_host a test ! -e /run/podman-ran
	on_host a touch /var/lib/moved/db.sql
	fails_with 'No such container' look why web db:80
	on_host a test -e /run/podman-ran
}
