#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A cluster whose hosts run the same `create --update` lines again and again.  The engine is a script that keeps its containers as files.
#
# covers: cli/services/{own-overlay,service-changes}.* cli/print/changes.* docs/from-git.md tests/stored/service-command-2.json

# shellcheck disable=SC2016,SC2154 # scripts of other shells; bats sets output
load ../../lib/cluster
load service-clients

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# engine_start HOST…: /run/engine has no image, and its tasks are healthy
engine_start() {
	local host
	for host; do
		on_host "$host" mkdir /run/tasks
		on_host "$host" install /dev/stdin /run/engine <<-'END'
			#!/bin/bash
			cd /run/tasks || exit
			shopt -s nullglob
			case "$1 $2" in
			run*) printf '%s\n' "$@" >"$4" ;;
			ps*) for task in *; do [[ $8 != label=* ]] || grep -qxF -- "${8#label=}" "$task" && echo "$task running"; done ;;
			rm*) rm "${@:3}" ;;
			'image inspect') exit 1 ;;
			pull*) touch /run/pulled ;;
			esac
			exit 0
		END
	done
}

deploy() { heddle "$1" service create --update --detach "${@:2}" shop -- /run/engine run --env-file /run/env image; }
changes() { jq -r '[.changes[] | [.setting, .name // empty, .from, .to] | map(tostring) | join(" ")] | join(", ")'; }
listed_are() { [[ $(netd_ask "$1" "$2.list" | jq -r '(.networks // .services)[] | select(.removed | not).name' | sort | xargs) == "$3" ]]; }
has_port() { [[ $(heddle "$1" service ls) == *:$2* ]]; }
owners_are() { netd_ask "$1" service.list | jq_true "[.services[] | select(.ownsCommands)] | length == $2"; }

@test "a service's dry run changes nothing, and equals the real run" {
	local line dry
	services_start a
	for line in 'create --update --network web -p 8080:80 -l a=b' 'create --update --network web -p 81 --affinity --health-tcp 80' 'update --publish-add 8081:80 --label-add c=d'; do
		read -ra line <<<"$line"
		run heddle a service "${line[@]}" --dry-run --exit-code shop
		[[ $status == 2 && $output == 'would change '* ]] || fail "$output"
		dry=$(heddle a service "${line[@]}" --dry-run --json shop | changes)
		[[ $(heddle a service "${line[@]}" --json shop | changes) == "$dry" ]]
		heddle a service "${line[@]}" --dry-run --exit-code shop
	done
	[[ $dry == 'port 8081/tcp null target=80,mode=ingress, label c null d' ]]
	fails_with 'already in use' heddle a service create --dry-run --network web -p 8081:80 other
}

@test "a changed env file makes tasks outdated, except those from before its first digest" {
	services_start a
	engine_start a
	on_host a sh -c 'echo PASSWORD=first >/run/env'
	deploy a --network web --dry-run --json | jq_true '.wouldPull == "image"'
	on_host a test ! -e /run/pulled
	deploy a --network web
	deploy a --network web --dry-run --exit-code
	on_host a sh -c 'cp "$0" /var/lib/heddle/services/*.json' "$TOP_DIR/tests/stored/service-command-2.json"
	deploy a --network web --dry-run --exit-code

	on_host a sh -c 'echo PASSWORD=second >/run/env'
	[[ $(deploy a --network web --dry-run --json | changes) == 'tasks outdated 1 0' ]]
	heddle a service scale --detach shop=2
	[[ $(deploy a --network web --dry-run --json | changes) == 'tasks outdated 1 0' ]]
	heddle a service scale --detach shop=1
	deploy a --network web --dry-run --exit-code
	on_host a rm /run/env
	fails_with 'its env file /run/env does not exist' deploy a --network web

	heddle a service rm shop
	on_host a sh -c 'echo PASSWORD=first >/run/env'
	deploy a --network web
	on_host a sh -c 'cd /var/lib/heddle/services && file=$(ls) && old=$(jq "del(.env)" "$file") && echo "$old" >"$file"; echo PASSWORD=second >/run/env'
	deploy a --network web --dry-run --exit-code
}

@test "each of Podman's env files with commas between them counts" {
	local line=(service create --update --detach --network web) task=(shop -- /run/engine run --env-file "/run/one,/run/two" image)
	services_start a
	engine_start a
	on_host a touch /run/one /run/two
	heddle a "${line[@]}" "${task[@]}"
	heddle a "${line[@]}" --dry-run --exit-code "${task[@]}"
	on_host a sh -c 'echo PASSWORD=second >/run/two'
	[[ $(heddle a "${line[@]}" --dry-run --json "${task[@]}" | changes) == 'tasks outdated 1 0' ]]
}

@test "a duplicate with saved commands loses its port at once, and goes when its host has run the line" {
	local host
	services_start a b
	engine_start a b
	for host in a b; do heddle $host service create --network web "own-$host"; done
	cut a
	for host in a b; do deploy $host --network web -p 8080:80 --health-tcp 80 --replicas 0; done
	joined
	for host in a b; do wait_for owners_are $host 2; done
	[[ $(heddle a service ls --format '{{.Name}}' | sort | uniq -d) == shop ]]
	heddle a service create --update --network web -p 8081:80 shop
	wait_for not has_port b 8080
	wait_for has_port b 8081
	netd_ask a service.list | jq_true '[.services[] | select(.health.type == "tcp") | .ports | length] == [0]'
	listed_are a service 'own-a own-b shop shop'
	deploy a --network web
	deploy b --network web
	wait_for owners_are a 1
	deploy a --network web --replicas 0
	for host in a b; do wait_for listed_are $host service 'own-a own-b shop'; done
}

@test "two hosts share a service's own overlay, which goes with the last container; no other network is taken" {
	local first
	cluster_start a b
	[[ $(heddle a service create --dry-run --json shop | changes) == 'network null shop-heddle, service null shop' ]]
	listed_are a network ''
	heddle a service create --update -p 8080:80 shop &
	first=$!
	heddle b service create --update -p 8080:80 shop
	wait $first
	wait_for listed_are a service shop
	listed_are a network shop-heddle
	fails_with 'already in use' heddle a service create -p 8080:80 other
	listed_are a network shop-heddle

	container_attach a task --network shop-heddle:alias=shop
	run heddle a service rm shop
	[[ $status == 0 && $output == *'network shop-heddle is kept'* ]] || fail "$output"
	heddle a detach task
	heddle a network create --update --driver overlay --allow-egress 192.0.2.1 shop-heddle
	heddle a service create shop
	heddle a service rm shop
	listed_are a network ''

	wait_for heddle a network create --update --driver overlay db-heddle
	fails_with 'was not created for service db' heddle a service create db
	heddle a service create --network db-heddle db
	heddle a service rm db
	listed_are a network db-heddle
}

@test "an overlay with the former name is found by its label, and goes with its service" {
	cluster_start a
	heddle a network create --driver overlay --label heddle.service=shop shop_default
	heddle a network create --driver overlay --label heddle.service=shop other
	heddle a network create --driver overlay db_default
	heddle a service create shop
	heddle a service create --update --dry-run --exit-code shop
	heddle a service create db
	listed_are a network 'db-heddle db_default other shop_default'
	heddle a service rm shop db
	listed_are a network 'db_default other'
}

network_of() { netd_ask "$1" service.inspect "{\"name\": \"$2\"}" | jq -r .network; }

# script HOST SERVICE: as the upgrade step in NEWS.md leaves it
script() {
	heddle "$1" network create --update --driver overlay --allow-egress 192.0.2.1 "$2_default"
	heddle "$1" service create --update --network "$2_default" "$2"
	[[ $(network_of "$1" "$2") == "$2_default" ]]
	heddle "$1" network inspect "$2_default" | grep -F 192.0.2.1
}

@test "a script that names NAME_default keeps its allow-list on the service's network after the upgrade step" {
	cluster_start a
	heddle a network create --driver overlay --label heddle.service=old old_default
	heddle a service create old
	script a old
	script a new
	listed_are a network 'new_default old_default'
}

# bats test_tags=slow
@test "a new own overlay has the former name while a member runs 3.1.0, and after a downgrade the line needs --network" {
	local name
	build_before 3.1.0 heddle
	old() { HEDDLE=$OLD_BUILD/heddle "$@"; }
	has_bit() { netd_ask a node.list | jq_true '.features / 4096 | floor % 2 == 1'; }
	host_start a b
	cluster_found a
	NETD=$BEFORE cluster_join b a
	settle a b
	heddle a service create --update shop
	old heddle b service create --update till
	# The new command beside a netd that has not been restarted
	heddle b service create --update early
	settle a b
	old heddle b service create --update --dry-run --exit-code shop
	heddle a service create --update --dry-run --exit-code till
	old script b listed
	netd_stop b
	wait_for not sees a b alive
	[[ $(heddle a service create --dry-run --json away | changes) == 'network null away_default, service null away' ]]

	netd_start b
	wait_for has_bit
	heddle a service create --update new
	settle a b
	for name in shop till early new; do heddle b service create --update --dry-run --exit-code $name; done
	script b listed
	listed_are b network 'early_default listed_default new-heddle shop_default till_default'
	heddle b service rm till early

	netd_stop b
	NETD=$BEFORE netd_start b
	wait_for not has_bit
	settle a b
	heddle a service create --update --dry-run --exit-code new
	fails_with 'give --update and that --network' old heddle b service create --update new
	old heddle b service create --update --network new-heddle new
	listed_are b network 'listed_default new-heddle shop_default'
}

@test "two hosts create and change cluster networks at once" {
	local scope mtu first host
	cluster_start a b
	# netd removes only the duplicates of overlays.
	heddle a network create --update --scope global global
	wait_for heddle b network inspect global
	for scope in global swarm; do
		for mtu in '--opt=mtu=1300' '--label=mtu=default'; do
			heddle a network create --update --scope $scope "$mtu" $scope &
			first=$!
			heddle b network create --update --scope $scope "$mtu" $scope
			wait $first
			for host in a b; do
				wait_for listed_are $host network "$(echo global $scope | xargs -n 1 | uniq | xargs)"
				wait_for heddle $host network create --update --dry-run --exit-code --scope $scope "$mtu" $scope
			done
		done
		heddle b network inspect $scope | jq_true '.[0].Options.mtu == null'
	done
	heddle a metrics | grep '^heddle_network_containers{network="swarm"} 0'
	container_attach a task --network swarm
	heddle a metrics | grep '^heddle_network_addresses_free{network="swarm",subnet="[0-9./]*"} [1-9]'
	heddle a network create --allow-egress internet listed
	heddle a metrics | metrics_are_known 'heddle_(network|container)_'
}

# bats test_tags=slow
@test "the guide's script rejoins a rebuilt first host, and doctor names one that has founded another cluster" {
	local dir=$BATS_TEST_TMPDIR
	host_start a b c
	netd_start a b c
	sed -n '/^```sh/,/^```$/ { /^```/!p }' "$TOP_DIR/docs/from-git.md" >"$dir/cluster.sh"
	for host in a b c; do echo "$(host_ip $host) $host"; done >"$dir/hosts"
	for host in a b c; do on_host $host mount --bind "$dir/hosts" /etc/hosts; done
	# shellcheck disable=SC2317 # the script calls it
	ssh() { [[ $2 == systemctl ]] || heddle "$1" "${@:3}"; }
	# shellcheck disable=SC1091
	provision() (. "$dir/cluster.sh" a b c)
	provision
	provision
	settle a b c

	netd_stop a
	on_host a sh -c 'rm -r /var/lib/heddle/netd && find /run/heddle -mindepth 1 -delete'
	netd_start a
	heddle a cluster init
	names_other_cluster() { [[ $(heddle b doctor) == *'node a '*'in another cluster'* ]]; }
	wait_for names_other_cluster
	heddle a cluster leave --force
	provision
	heddle a token create
	wait_for heddle a node inspect c
}

@test "a line may take a duplicate's port, and one that is refused leaves the duplicate alone" {
	local host line=(service create --update --network web -p 8080:80 -p 8081:80)
	services_start a b
	heddle a service create --network web -p 9090:80 own-a
	heddle b service create --network web own-b
	cut a
	heddle a service create --network web -p 8080:80 shop
	heddle b service create --network web -p 8081:80 shop
	joined
	for host in a b; do wait_for 60 listed_are $host service 'own-a own-b shop shop'; done
	run heddle a "${line[@]}" --dry-run --exit-code shop
	[[ $status == 2 && $output == *'would change duplicate'* ]] || fail "$output"
	fails_with "port '9090' is already in use" heddle a "${line[@]}" -p 9090:80 shop
	listed_are a service 'own-a own-b shop shop'
	heddle a "${line[@]}" shop
	listed_are a service 'own-a own-b shop'
	has_port a 8080
	has_port a 8081
}
