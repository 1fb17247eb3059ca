#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A cluster network is created or changed on host a, and host b cannot follow
#
# covers: lib/network/obstacle.* netd/networks/obstacle-reports.c host/networks/{cluster-obstacles,docker-mirror}.*

# shellcheck disable=SC2154,SC2016 # bats sets output; programs for jq

load ../../lib/cluster
load ../../lib/engine

setup() { hosts_setup; }
teardown() { podman5_teardown; docker_teardown; hosts_teardown; }

# warns TEXT ARGUMENT…: heddle network succeeds on a, and says TEXT about b
warns() {
	run heddle a network "${@:2}"
	[[ $status -eq 0 && $output == *"on node b: $1"* ]] || fail "$output"
}

# is_quiet ARGUMENT…: it succeeds, and does not mention b
is_quiet() {
	run heddle a network "$@"
	[[ $status -eq 0 && $output != *'node b'* ]] || fail "$output"
}

# doctor_has HOST SEVERITY TEXT: leaves all findings in $output
doctor_has() {
	output=$(heddle "$1" doctor --json) || :
	jq_true --arg severity "$2" --arg text "$3" '[.[] | select(.finding | contains($text)).severity] == [$severity]' <<<"$output" ||
		fail "$output"
}

# obstacles_are "NETWORK REASON,…": as a knows them
obstacles_are() { [[ $(netd_ask a network.list | jq -r '[.networks[] | "\(.name) \(.obstacles[].reason)"] | sort | join(",")') == "$1" ]]; }
entry_is() { [[ $(docker b network inspect -f "$2" "$1") == "$3" ]]; }
has_driver() { [[ $(heddle b network inspect -f '{{.Driver}}' "$1") == "$2" ]]; }

@test "a local network of the same name is reported on both hosts until it is removed" {
	local i
	cluster_start a
	host_start b
	heddle b network create web
	heddle b network create --scope global each
	on_host b tee /etc/cni/net.d/10-mine.conflist <<<'{"cniVersion": "1.0.0", "name": "mine", "plugins": [{"type": "bridge"}]}'
	cluster_join b a
	settle a b
	for i in web each mine; do
		warns 'a local network has the same name' create -d overlay $i
	done
	[[ $(heddle a network update --json --label team=a web | jq -c .pendingNodes) == '[{"node":"b","reason":"local-name"}]' ]]
	# More networks than a node confirms at a time.
	for i in {1..17}; do is_quiet create -d overlay "other$i"; done
	obstacles_are 'each local-name,mine local-name,web local-name'
	doctor_has a note 'network web on node b: a local network'
	doctor_has b note 'cluster network web on this host: a local network'
	[[ $output == *'`heddle network rm web`'* ]]

	heddle b network rm web each mine
	wait_for obstacles_are ''
	for i in web each mine; do has_driver $i overlay; done
	container_attach a c1 --network web
	container_attach b c2 --network web
	will_reach b c2 "$(container_address a c1 4)"

	netd_refused a network.checked '{"engine": "lxc", "results": {}}' 'must be docker or podman'
	netd_refused a network.checked '{"engine": "docker"}' 'results is missing'
}

# bats test_tags=slow
@test "Docker: an entry that containers keep outdated is reported, and replaced when it is safe" {
	local id
	need_dockerd
	cluster_start a b
	docker_host b
	is_quiet create -d overlay --internal --subnet 10.81.0.0/24 web
	wait_for docker_has b web
	run_on b app web -p 8080:80 --stop-signal KILL
	repair_watch b

	warns "Docker's entry is still internal" update --internal=false web
	doctor_has a note 'is still internal'
	doctor_has b warning 'is still internal'
	[[ $output == *'docker network disconnect web CONTAINER'* && $output != *'ignores --internal'* ]]
	netd_kill b
	netd_start b
	settle a b
	obstacles_are 'web docker-internal'
	[[ $(docker b ps -a --filter network=web --format '{{.Names}}') == app ]]
	docker b network disconnect web app
	wait_for obstacles_are ''
	docker b network connect web app
	track_on b app
	listen app 80
	wait_for connects a "$(host_ip b)" 8080

	# A stopped container keeps the entry while it can still start on it.
	id=$(docker b network inspect -f '{{.Id}}' web)
	docker b stop app
	wait_for heddle a network rm web
	warns "Docker's entry lacks one of the subnets" create -d overlay --subnet 10.81.0.0/24 --ipv6 web
	entry_is web '{{.Id}}' "$id"

	heddle a network rm web
	is_quiet create -d overlay --subnet 10.82.0.0/24 web
	wait_for entry_is web '{{(index .IPAM.Config 0).Subnet}}' 10.82.0.0/24
	docker b network connect web app
	docker b start app
	[[ $(docker_ip b app web) == 10.82.0.* ]]

	docker b network create db
	warns 'Docker has another network of that name' create -d overlay db
	doctor_has b note 'Docker has another network'
	[[ $output == *'`docker network rm db`'* ]]
	docker b network rm db
	wait_for obstacles_are ''
	entry_is db '{{.Driver}}' heddle
}

# bats test_tags=slow
@test "Docker: an entry with a former subnet stays if a container runs on it, or if a user has created it" {
	need_dockerd
	cluster_start a b
	docker_host b
	is_quiet create -d overlay --subnet 10.81.0.0/24 web
	wait_for docker_has b web
	run_on b app web --stop-signal KILL
	netd_kill b
	heddle a network rm --force web
	netd_start b
	settle a b
	warns "Docker's entry still has a former subnet" create -d overlay --subnet 10.82.0.0/24 web
	doctor_has b warning 'has a former subnet'
	docker b stop app
	wait_for obstacles_are ''

	docker b network create -d heddle --ipam-driver heddle --ipam-opt network=web --subnet 10.82.0.0/24 -o network=web second
	heddle a network rm web
	warns "Docker's entry still has a former subnet" create -d overlay --subnet 10.83.0.0/24 web
	[[ $(finding b 'has a former subnet') == "Remove Docker's network second "* ]]
	docker b network rm second
	docker b network create -d heddle --ipam-driver heddle --ipam-opt network=web --subnet 10.83.0.0/24 -o network=web second
	wait_for obstacles_are ''
	run_on b new second --stop-signal KILL
}

@test "Podman: its own network of the same name is reported until it is removed" {
	need_podman5
	PATH=$PODMAN5_PATH:$PATH
	cluster_start a b
	podman5_host b
	podman5_install_driver b
	podman5 b network create web
	repair_watch b
	is_quiet create -d overlay other
	wait_for podman5 b network exists other
	warns 'Podman has another network of that name' create -d overlay web
	[[ $(finding b 'Podman has another network') == *'`podman network rm web`'* ]]
	podman5 b network rm web
	wait_for obstacles_are ''
	wait_for podman5 b network exists web
	[[ $(podman5 b network inspect -f '{{.Driver}}' web) == heddle ]]
}
