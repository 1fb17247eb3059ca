#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Commands for a service with tasks on several hosts: --all-hosts, --this-host, `service logs` and `service create --update`.
# A script stands in for ssh.
#
# covers: cli/service-*.c cli/services/{service-hosts,prefixed-output,docker-logs}.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # scripts of other shells; bats runs each test in a subshell
load ../../lib/cluster
load ../../lib/engine

setup() { need_dockerd; hosts_setup; }
teardown() { docker_teardown; hosts_teardown; }

service() { HEDDLE_SSH=$BATS_TEST_TMPDIR/ssh heddle "$1" service "${@:2}" 3>&- 4>&-; }

# ssh_leads_to NAME HOST
ssh_leads_to() { echo "${HOST_PIDS[$2]}" >"$BATS_TEST_TMPDIR/pid-of-$1"; }

# docker_cluster HOST…: with the network web, and on each host the images app:1 and app:2, which serve and log their version
docker_cluster() {
	local host version dir=$BATS_TEST_TMPDIR
	mkdir "$dir/bin"
	printf '#!/bin/sh\nexec %s --cni-plugin-path %s "$@"\n' "$HEDDLE" "$PLUGINS" >"$dir/bin/heddle"
	cat >"$dir/ssh" <<-END
		#!/bin/bash
		echo "\$*" >>$dir/ssh-calls
		PATH=$dir/bin:\$PATH exec nsenter --target "\$(<"$dir/pid-of-\${*: -2:1}")" --mount --net sh -c "\${*: -1}"
	END
	chmod +x "$dir/ssh" "$dir/bin/heddle"
	cluster_start "$@"
	heddle a network create --driver overlay web
	for host; do
		ssh_leads_to "$host" "$host"
		docker_host "$host"
		for version in 1 2; do build "$host" "app:$version" "echo $version >/version"; done
		wait_for 60 docker_has "$host" web
	done
}
build() { docker "$1" run --name builder --network none bb sh -c "$3" && docker "$1" commit builder "$2" && docker "$1" rm builder; }
SERVER=(sh -c 'trap "exit 0" TERM; version=$(busybox cat /version) || exit; echo "$version" >/tmp/index.html
	printf "version\t$version\033[2J\n"; echo ready >&2; httpd -h /tmp; while :; do sleep 1 & wait; done')

versions_are() {
	[[ $(on_host a sh -c 'for i in $(seq 30); do timeout 20 busybox wget -q -Y off -O - http://127.0.0.1:8080/; done' | sort -u | xargs) == "$1" ]]
}
has_tasks() { [[ $(service "$1" ps --format '{{.Node}}' shop | sort | xargs) == "$2" ]]; }
has_image() { [[ $(service "$1" ps --format '{{.Image}}' shop) == *"$2"* ]]; }
start_on() {
	local host
	service a create -d --network web -p 8080:80 shop
	for host; do
		wait_for service "$host" inspect shop >/dev/null
		service "$host" scale -d shop=1 -- docker run app:1 "${SERVER[@]}"
	done
	for host; do wait_for has_tasks "$host" "$*"; done
}

@test "an update leaves no old version, logs come from all hosts, and rm leaves no task" {
	docker_cluster a b
	start_on a b
	fails_with 'the old version would stay on b; add --all-hosts' service a update --image app:2 shop
	fails_with 'each host has its own COMMAND' service a update --all-hosts shop -- docker run app:2

	ssh_leads_to b a
	fails_with 'b: heddle: ssh has reached another machine' service a update --all-hosts --label-add new=1 --image app:2 shop
	ssh_leads_to b b
	HEDDLE_SSH=true fails_with 'ssh to b has ended without running heddle' heddle a service update --all-hosts --image app:2 shop
	docker a tag app:2 app:only-a
	service b scale -d shop=1 -- docker run --pull never app:1 "${SERVER[@]}"
	fails_with 'no host has changed' service a update --all-hosts --image app:only-a shop
	[[ $(service a inspect -f '{{.Spec.Labels}}' shop) == 'map[]' ]]
	versions_are 1

	[[ $(service a update --all-hosts -t 1 --label-add new=1 --image app:2 shop) == shop ]]
	versions_are 2
	grep -q -- '^-T -a -x -k -o ClearAllForwardings=yes .* -- b ' "$BATS_TEST_TMPDIR/ssh-calls"

	capture service a logs shop
	[[ $status == 0 && $out == $'shop.2@a | version\t2\\e[2J' && $errout == *'tasks on b are left out'*'shop.2@a | ready' ]] || fail "$out $errout"
	capture service a logs --all-hosts --tail 5 --since 1h shop
	[[ $status == 0 && $(sort <<<"$out" | cut -f 1 | xargs) == 'shop.2@a | version shop.2@b | version' ]] || fail "$out $errout"
	[[ $(service a logs --since 2999-01-01 shop 2>&1) != *' | '* ]]
	docker a run -dt --name terminal --network web --network-alias shop --stop-signal KILL app:2 sh -c 'echo typed; exec sleep 300'
	has_line() { [[ $(service a logs shop 2>/dev/null) == *'terminal@a | typed'* ]]; }
	wait_for has_line
	docker a rm -f terminal
	# The reader's end also ends the programs that follow.
	[[ $(service a logs --all-hosts -ft shop 2>&1 | head -n 4 | grep -c ' | 20.*Z ') == 4 ]]
	fails_with 'use only letters, digits' service a logs --all-hosts --since "'; touch /run/made; '" shop
	on_host b test ! -e /run/made

	# A task that heddle has not started keeps its image.
	docker b run -d --name canary --network web --network-alias shop --stop-signal KILL app:1 "${SERVER[@]}"
	wait_for has_image a app:1
	fails_with 'another image than the new app:2: app:1 (' service a update --all-hosts -t 1 --image app:2 shop
	docker b rm -f canary

	# This ssh interrupts heddle, and then stalls.
	HEDDLE_SSH='sh -c "kill -TERM $PPID; exec sleep 300"' fails_with 'it may still run here and on b; repeat' heddle a service rm --all-hosts shop
	service a rm --all-hosts shop
	[[ -z $(docker a ps -aq && docker b ps -aq) ]]
}

# bats test_tags=slow
@test "a broken image on the second host stops the third, and a dead host is named" {
	docker_cluster a b c
	build b app:2 :
	start_on a b c
	fails_with 'has stopped at b, as it says above; updated: a; unchanged: c' service a update --all-hosts -t 1 --image app:2 shop
	[[ $(for host in a b c; do docker $host ps --format '{{.Image}}'; done | xargs) == 'app:2 app:1 app:1' ]]

	netd_stop b
	b_is_dead() { [[ $(heddle a node ls --format '{{.Name}} {{.State}}') == *'b dead'* ]]; }
	wait_for b_is_dead
	fails_with 'except on hosts that are down: b' service a update --all-hosts -t 1 --image app:2 shop
	[[ $(docker c ps --format '{{.Image}}') == app:2 ]]

	run service a rm shop
	[[ $status == 0 && $output =~ remain\ on\ c\;\ to\ remove\ them,\ run\ heddle\ service\ rm\ ([a-z0-9]+)\ there ]]
	wait_for not service c inspect shop
	service c rm "${BASH_REMATCH[1]}"
	[[ -z $(docker c ps -aq) ]]
}

# bats test_tags=slow
@test "updates with --this-host run in parallel, and do not stop first by themselves" {
	local update vip
	docker_cluster a b
	start_on a b
	# A new container's first lookup gets the VIP, though Docker knows a local task by that name.
	vip=$(service a inspect -f '{{range .Endpoint.VirtualIPs}}{{.Addr}}{{end}}' shop)
	for _ in 1 2; do [[ $(docker a run --rm --network web bb busybox nslookup -type=a shop.) == *"Address: ${vip%/*}"* ]]; done
	fails_with 'one host at a time with --order stop-first' service a update --this-host shop -- docker run -v data:/data app:2
	service a update --this-host -t 1 --image app:2 shop &
	update=$!
	service b update --this-host -t 1 --image app:2 shop
	wait "$update"
	versions_are 2
}

# bats test_tags=slow
@test "create --update makes the service equal to its command line" {
	local ports task version
	docker_cluster a
	heddle a network create --driver overlay --internal back
	wait_for docker_has a back
	deploy() { service a create --update -d --network name=web --network back "${@:2}" shop -- docker run "$1" "${SERVER[@]}"; }
	state() { service a inspect -f '{{.Version.Index}} {{.Spec.Labels}}' shop; }
	deploy app:1 -p 8081:80 -p 81 -l old=1 --health-tcp 81 --replicas 2
	ports=$(service a ls --format '{{.Ports}}')

	deploy app:1 -p 8080:80 -p 81 -l new=1 --health-tcp 80 --health-interval 100ms
	[[ $(service a ls --format '{{.Ports}}') == "${ports/8081/8080}" && $(state) == *' map[new:1]' ]]
	wait_for versions_are 1
	deploy app:2 -p 8080:80 --replicas 1
	versions_are 2
	task=$(docker a ps -aq) version=$(state)
	[[ $(docker a inspect "$task" | jq -r '.[0].NetworkSettings.Networks | keys | join(" ")') == 'back web' ]]

	deploy app:2 -p 8080:80
	[[ $(docker a ps -aq) == "$task" && $(state) == "$version" ]]
	fails_with 'exists with another network' service a create --update --network back shop
	fails_with 'takes only a name' service a create --network name=web,alias=other other
}
