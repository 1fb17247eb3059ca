#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Only the tool that created a network deletes it, and every engine has every network that it can use.
#
# The first six tests are a matrix.  Each makes the nine networks CREATOR-CONTAINER: created by heddle, docker or podman, with no
# container, a stopped one or a running one.  It then lets one tool remove or prune them all, and names those that must go.
#
# covers: host/networks/{container-references,ownership,docker-id-map,docker-mirror,engine-sync,podman-mirror}.*
# covers: host/gc/network-remove.* drivers/docker/{network.c,compat/adopt-network-config.c,fallback-names.*,watch-events.c}
# covers: cli/{doctor/docker,lxc-environment}.c lib/base/netd-conf.*

# shellcheck disable=SC2154 # the libraries set them

load ../../lib/cluster
load ../../lib/engine
load compose

CREATORS=(heddle docker podman)
ALL=({heddle,docker,podman}-{none,stopped,running})

setup() {
	need_dockerd
	need_podman5
	hosts_setup
	PATH=$PODMAN5_PATH:$PATH
	host_start a
	podman5_host a
	podman5_install_driver a
}

teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

# tool heddle|docker|podman ARGUMENT…: on host a
tool() { "${1/podman/podman5}" a "${@:2}"; }

# listed TOOL: the networks with the label team=a that it has
listed() { tool "$1" network ls --filter label=team=a --format '{{.Name}}' | sort | xargs; }

# all_list NETWORK…: all three tools list exactly these networks
all_list() {
	local tool wanted
	wanted=$(printf '%s\n' "$@" | sort | xargs)
	for tool in "${CREATORS[@]}"; do
		[[ $(listed "$tool") == "$wanted" ]] || { echo "$tool has: $(listed "$tool")" >&2; return 1; }
	done
}

create_all() {
	local name tool
	docker_host a
	for name in "${ALL[@]}"; do
		tool=${name%-*}
		tool "$tool" network create --driver "$([[ $tool == heddle ]] && echo bridge || echo heddle)" --label team=a "$name" >/dev/null
	done
	wait_for all_list "${ALL[@]}"
}

# add_container ENGINE STATE: it has the name STATE, and is on the three networks *-STATE
add_container() {
	tool "$1" create --name "$2" --network "heddle-$2" --stop-signal KILL bb >/dev/null
	tool "$1" network connect "docker-$2" "$2"
	tool "$1" network connect "podman-$2" "$2"
	tool "$1" start "$2" >/dev/null
	[[ $2 == running ]] || tool "$1" stop "$2" >/dev/null
}

# only_gone NETWORK…: all others are in all three tools, with their labels
only_gone() {
	local name kept=()
	for name in "${ALL[@]}"; do
		[[ " $* " == *" $name "* ]] || kept+=("$name")
	done
	wait_for all_list "${kept[@]}"
	# A further pass changes nothing.
	on_host a "$PLUGINS/heddle-docker" --sync
	all_list "${kept[@]}"
}

# still_work ENGINE: the stopped container starts, and reaches the running one on each of its networks
still_work() {
	local creator
	tool "$1" start stopped >/dev/null
	for creator in "${CREATORS[@]}"; do
		heddle a ps --format '{{.Network}} {{.Status}}' | grep -qx "$creator-stopped alive"
		on_host a ping -q -c 1 -W 10 "$(heddle a ps --network "$creator-running" --format '{{.Addresses}}' | cut -d/ -f1)" >/dev/null
	done
}

# removed_by ENGINE OTHER-ENGINE ARGUMENT…
removed_by() {
	create_all
	add_container "$2" stopped
	add_container "$2" running
	tool "$1" network "${@:3}" >/dev/null
	only_gone "$1-none"
	still_work "$2"
}

# bats test_tags=slow
@test "docker network prune deletes only a network that Docker created, and that no other engine needs" {
	removed_by docker podman prune --force
}

@test "docker network rm deletes only a network that Docker created, and that no other engine needs" {
	removed_by docker podman rm "${ALL[@]}"
	# The restored entry owns the network as the first one did.
	podman5 a rm --force --time 0 stopped running >/dev/null
	docker a network rm docker-stopped docker-running heddle-none
	only_gone docker-{none,stopped,running}
}

# bats test_tags=slow
@test "podman network prune deletes only a network that Podman created, and that no other engine needs" {
	removed_by podman docker prune --force
}

@test "podman network rm deletes only a network that Podman created, and that no other engine needs" {
	removed_by podman docker rm "${ALL[@]}"
}

# bats test_tags=slow
@test "heddle network prune deletes only a network that it created, and that no engine needs" {
	create_all
	add_container docker stopped
	add_container podman running
	[[ $(heddle a network prune --force --json | jq -c .NetworksDeleted) == '["heddle-none"]' ]]
	only_gone heddle-none
	still_work docker

	docker a rm --force stopped >/dev/null
	add_container podman stopped
	[[ $(heddle a network prune --force --json | jq -c .NetworksDeleted) == '[]' ]]
	podman5 a rm stopped >/dev/null
	# An engine that does not answer may have containers.
	dockerd_stop a
	[[ $(heddle a network prune --force 2>&1) == *'network heddle-stopped is kept: Docker does not answer'* ]]
	heddle a network rm heddle-stopped
}

@test "heddle network rm deletes any network without a running container, in all engines" {
	create_all
	add_container podman stopped
	add_container docker running
	run heddle a network rm "${ALL[@]}"
	[[ $status -eq 1 && $(grep -c 'has active endpoints' <<<"$output") -eq 3 ]]
	only_gone {heddle,docker,podman}-{none,stopped}
}

write_compose_file() {
	cat >"$BATS_TEST_TMPDIR/shop.yaml" <<-'END'
		services:
		  web: { image: bb, stop_signal: SIGKILL }
		networks:
		  default: { driver: heddle, ipam: { config: [{ subnet: 192.168.78.0/24 }] } }
	END
}

# bats test_tags=slow
@test "compose up works after a compose down that had to leave the network" {
	docker_host a
	write_compose_file
	compose a shop up --detach
	podman5 a run --detach --name guest --network shop_default bb >/dev/null
	compose a shop down
	compose a shop up --detach
	docker_pings a shop-web-1 "$(heddle a ps --format '{{.Name}} {{.Addresses}}' | sed -n 's|^guest \(.*\)/.*|\1|p')"
	podman5 a rm --force --time 0 guest >/dev/null
	compose a shop down
	run heddle a network inspect shop_default
	[[ $status -eq 1 ]]
}

# dockerd waits 15 s for each call to a driver that is missing.
# bats test_tags=slow
@test "compose up works after a compose down without the driver, and the late deletion removes nothing in use" {
	docker_host a
	write_compose_file
	compose a shop up --detach
	driver_end a
	run compose a shop down
	driver_start a
	wait_for docker_has a shop_default
	compose a shop up --detach
	[[ $(heddle a ps --quiet | wc -l) == 1 ]]
	dockerd_stop a
	dockerd_start a
	compose a shop up --detach
	docker_pings a shop-web-1 192.168.78.1
	compose a shop down
	[[ -z $(docker a network ls --quiet --filter driver=heddle) ]]
	nothing_is_left a
}

docker_id() { docker a network inspect --format '{{.Id}}' "$1"; }

# bats test_tags=slow
@test "Docker's entries have all labels and options, keep their IDs, and are distinguished from Docker's own" {
	local six own
	docker_host a
	heddle a network create --ipv6 --subnet fd00:9::/64 --internal --label keep=1 -o mtu=1400 six
	docker a network inspect six | jq_true '.[0] | .Internal and .Labels.keep == "1" and .Options.mtu == "1400"'
	podman5 a network inspect six | jq_true '.[0] | .internal and .labels.keep == "1" and .options.mtu == "1400"'
	six=$(docker_id six)
	on_host a "$PLUGINS/heddle-docker" --sync
	docker a network prune --force --filter 'label!=keep'
	[[ $(docker_id six) == "$six" ]]

	# An entry that has become wrong stays while a container refers to it.
	docker a create --name idle --network six bb >/dev/null
	on_host a sed -i 's/"internal": true/"internal": false/' "$(conflist_path six)"
	[[ $(on_host a "$PLUGINS/heddle-docker" --sync 2>&1) == *'container idle of Docker refers to it'* ]]
	[[ $(docker_id six) == "$six" ]]
	docker a rm idle >/dev/null
	on_host a "$PLUGINS/heddle-docker" --sync
	docker a network inspect six | jq_true '.[0].Internal == false'

	# Neither creating nor removing a network touches an engine's own one of that name.
	own=$(docker a network create --subnet 10.77.0.0/24 own)
	podman5 a network create --subnet 10.78.0.0/24 own >/dev/null
	[[ $(heddle a network create own 2>&1) == *'cannot register network own with Docker'* ]]
	heddle a network create podman >/dev/null
	on_host a test ! -e /etc/containers/networks/podman.json
	heddle a network rm own
	[[ $(docker_id own) == "$own" && $(podman5 a network inspect --format '{{.Driver}}' own) == bridge ]]
}

# bats test_tags=slow
@test "docker network create accepts the options and names that it accepted when netd was the driver" {
	local id
	docker_host a
	network_new a options -o scope=local -o encrypted=false -o com.docker.network.internal=true
	wait_for heddle a network inspect options
	heddle a network inspect options | jq_true '.[0] | .Internal and .Scope == "local"'
	docker_refused a 'add -o scope=swarm' network create -d heddle -o encrypted secret

	id=$(docker a network create -d heddle 'my net')
	run_on a odd 'my net' --stop-signal KILL
	heddle a network inspect "docker-${id:0:12}" | jq_true '.[0].Containers | length == 1'
	on_host a "$PLUGINS/heddle-docker" --sync
	[[ $(docker a network ls --filter driver=heddle --format '{{.Name}}' | sort | paste -sd ,) == 'my net,options' ]]
	docker a rm --force odd >/dev/null
	docker a network rm 'my net' options
	nothing_is_left a
}

@test "a Docker network without a recorded creator gets one, and its conflist keeps the administrator's changes" {
	local file before
	docker_host a
	network_new a old --subnet 10.76.0.0/24 --aux-address printer=10.76.0.9
	wait_for heddle a network inspect old
	file=$(conflist_path old)
	before=$(on_host a jq 'del(.heddle.creator, .heddle.creatorID, .plugins[0].ipMasqSubnet) | .plugins[0].ipam.routes += [{dst: "10.9.0.0/16"}] |
		.plugins += [{type: "tuning", txQLen: 500}]' "$file")
	# A drop-in plugin must not be copied into the file.
	on_host a sh -c "mkdir /etc/cni/net.d/old && echo '{\"type\": \"tuning\"}' >/etc/cni/net.d/old/10.conf"
	# The reserved address is lost, too.
	jq '.heddle.subnets[0] |= {subnet, gateway} | del(.plugins[0].ipam.ranges[0][0].exclude)' <<<"$before" |
		on_host a sh -c "cat >$file.next && mv $file.next $file"
	on_host a "$PLUGINS/heddle-docker" --sync
	[[ $(on_host a jq -r .heddle.creatorID "$file") == "$(docker_id old)" ]]
	# shellcheck disable=SC2016 # jq's
	on_host a jq -e --argjson before "$before" '.plugins == $before.plugins' "$file"
	docker a network rm old
	nothing_is_left a
}

# bats test_tags=slow
@test "docker network rm keeps a network for a stopped container on a second entry" {
	docker_host a
	network_new a first --subnet 10.75.0.0/24
	wait_for heddle a network inspect first
	docker a network create -d heddle -o network=first --ipam-driver heddle --ipam-opt network=first --subnet 10.75.0.0/24 second
	docker a create --name idle --network second --stop-signal KILL bb
	docker a network rm first
	wait_for docker_has a first
	docker a start idle
	docker a rm --force idle
	docker a network rm first
	run heddle a network inspect first
	[[ $status -eq 1 ]]
}

# bats test_tags=slow
@test "renaming a docker-ID network waits for reserved addresses, and keeps the administrator's changes" {
	local id fallback file before
	docker_host a
	network_new a shop --subnet 10.74.0.0/24
	wait_for heddle a network inspect shop
	id=$(docker_id shop)
	fallback=docker-${id:0:12}
	file=$(conflist_path shop)
	heddle a lxc-config --name till shop
	driver_end a
	# shellcheck disable=SC2016 # jq's
	before=$(on_host a jq --arg name "$fallback" '.name = $name | .heddle.alias = "shop" | .plugins += [{type: "tuning", txQLen: 500}]' "$file")
	on_host a sh -ec "cat >$(conflist_path "$fallback"); rm $file; ln -sfn $fallback /var/lib/heddle/docker/$id
		mv /var/lib/cni/networks/shop /var/lib/cni/networks/$fallback" <<<"$before"
	driver_start a
	on_host a "$PLUGINS/heddle-docker" --sync
	[[ $(heddle a ps --format '{{.Network}} {{.Status}}') == "$fallback reserved" ]]

	heddle a lxc-config --release --name till shop
	on_host a "$PLUGINS/heddle-docker" --sync
	wait_for on_host a test ! -e "$(conflist_path "$fallback")"
	# shellcheck disable=SC2016 # jq's
	on_host a jq -e --argjson before "$before" '.name == "shop" and . == ($before | .heddle.alias = .name | .name = "shop")' "$file"
	docker a run --rm --network shop bb ping -c 1 -W 10 10.74.0.1
	docker a network rm shop
	nothing_is_left a
}

podman_has() { on_host a test -e "/etc/containers/networks/$1.json"; }
podman_lacks() { ! podman_has "$1"; }

@test "Podman gets the cluster's networks without Docker, and prune keeps them" {
	on_host a "$NETD" init >/dev/null
	netd_start a
	host_background a env CNI_PATH="$PLUGINS" "$HEDDLE" repair --watch >/dev/null 2>&1
	disown
	# As if another host had created it: no command of this host tells Podman.
	wait_for netd_ask a network.create '{"name": "far", "driver": "overlay", "scope": "swarm", "ipv4": true, "labels": {"team": "a"}}'
	wait_for podman_has far
	[[ $(listed podman) == far ]]
	podman5 a run --rm --network far bb ip address | grep -q 'inet 10\.64\.'
	podman5 a network prune --force >/dev/null
	wait_for podman_has far
	[[ $(heddle a network prune --force 2>&1) == *'network far is kept: other hosts may have stopped containers'* ]]
	wait_for netd_ask a network.remove '{"name": "far"}'
	wait_for podman_lacks far
}

@test "prune asks nerdctl in each of its namespaces, and a rootless Podman gets no mirror" {
	on_host a mkdir -p /var/lib/nerdctl
	on_host a tee "$PODMAN5_PATH/nerdctl" >/dev/null <<-'END'
		#!/bin/sh
		[ ! -e /run/containerd-is-off ] || exit 1
		case "$1 $2" in
		'namespace ls') printf 'default\nshop\n' ;;
		'--namespace shop') echo 'till from-image=nerdctl/networks=[],nerdctl/name=till,nerdctl/networks=["other","needed"],nerdctl/platform=linux/amd64' ;;
		esac
	END
	on_host a chmod +x "$PODMAN5_PATH/nerdctl"
	heddle a network create needed >/dev/null
	heddle a network create spare >/dev/null
	on_host a touch /run/containerd-is-off
	[[ $(heddle a network prune --force 2>&1) == *'network spare is kept: nerdctl does not answer'* ]]
	on_host a rm /run/containerd-is-off
	[[ $(heddle a network prune --force --json | jq -c .NetworksDeleted) == '["spare"]' ]]

	_CONTAINERS_ROOTLESS_UID=1000 XDG_DATA_HOME=/run/alice heddle a network create private-one >/dev/null
	on_host a test ! -e /run/alice/containers/storage/networks/private-one.json
}

@test "prune reads LXC's configs and asks Incus, for containers that have never started" {
	local name
	on_host a mkdir -p /var/lib/incus/containers/till /var/lib/lxc/db
	on_host a tee /var/lib/lxc/db/config >/dev/null <<-'END'
		lxc.hook.start-host = /usr/bin/heddle lxc-hook --network=by-hook:ip=10.0.0.2
		lxc.environment = HEDDLE_NETWORK=by-variable
		# lxc.environment = HEDDLE_NETWORK=spare
	END
	on_host a tee "$PODMAN5_PATH/incus" >/dev/null <<-'END'
		#!/bin/sh
		[ ! -e /run/incus-is-off ] || exit 1
		echo '[{"name": "till", "expanded_config": {"environment.HEDDLE_NETWORK": "other; by-incus"}}]'
	END
	on_host a chmod +x "$PODMAN5_PATH/incus"
	for name in by-hook by-variable by-incus spare; do heddle a network create "$name" >/dev/null; done
	on_host a touch /run/incus-is-off
	[[ $(heddle a network prune --force 2>&1) == *'network spare is kept: Incus does not answer'* ]]
	on_host a rm /run/incus-is-off
	[[ $(heddle a network prune --force --json | jq -c .NetworksDeleted) == '["spare"]' ]]
}

# fix_finding TEXT: run the fix of doctor's finding that contains TEXT, and check that the finding is gone
fix_finding() {
	local command
	command=$(heddle a doctor --json | jq -r --arg text "$1" '.[] | select(.check == "docker" and (.finding | contains($text))).fix')
	[[ -n $command ]]
	on_host a env PATH="${PLUGINS%/*}:$PATH" CNI_PATH="$PLUGINS" DOCKER_HOST=unix:///run/docker.sock sh -c "$command" >/dev/null 2>&1 3>&- 4>&-
	wait_for lacks_finding "$1"
}
lacks_finding() { [[ $(heddle a doctor --json) != *"$1"* ]]; }

# bats test_tags=slow
@test "doctor finds a driver that does not run, and networks that Docker or heddle has lost" {
	docker_host a
	network_new a lost
	network_new a dangling
	wait_for heddle a network inspect lost dangling
	on_host a rm "$(conflist_path dangling)"
	fix_finding 'dangling refers to a heddle network that does not exist'

	driver_end a
	on_host a sed -i 's/"creatorID": "/&0/' "$(conflist_path lost)"
	[[ $(heddle a doctor) == *'the driver does not run'* ]]
	heddle a doctor --json | jq_true 'any(.finding | contains("lost, but no longer lists it"))'
	fix_finding 'the driver does not run'
	fix_finding 'no longer lists it'

	on_host a sh -c 'mkdir -p /etc/heddle && echo "docker-socket = off" >/etc/heddle/netd.conf'
	docker_refused a 'docker-socket = off' network create -d heddle refused
	heddle a network create unseen >/dev/null
	run docker_has a unseen
	[[ $status -ne 0 ]]
	[[ $(on_host a "$PLUGINS/heddle-docker" 2>&1) == *'not started'* ]]
}

@test "a file of Podman's with a byte-order mark and CRLF is backed up like the clean file" {
	podman5 a network create --driver heddle --label team=a shop
	on_host a sed -i '1s/^/\xef\xbb\xbf/; s/$/\r/; s/"team": "a"/"team": "b"/' /etc/containers/networks/shop.json
	heddle a repair
	on_host a jq -e '.labels.team == "b"' /var/lib/heddle/podman/shop.json
}

# bats test_tags=slow
@test "the driver reads netd.conf as netd does; while that is UTF-16 it names the cause, and still removes" {
	local form
	docker_host a
	network_new a home
	run_on a web home --stop-signal KILL
	on_host a mkdir -p /etc/heddle
	for form in '\xef\xbb\xbfdocker-socket = off\r\n' '# B\xfcro\rdocker-socket\xc2\xa0= off' 'docker-socket = off # not here'; do
		printf %b "$form" | on_host a tee /etc/heddle/netd.conf >/dev/null
		docker_refused a 'docker-socket = off' network create -d heddle refused
	done

	iconv -t UTF-16 <<<'log-level = info' | on_host a tee /etc/heddle/netd.conf >/dev/null
	[[ $(heddle a doctor) == *'netd.conf: the text is UTF-16'* ]]
	[[ $(heddle a network create shop 2>&1) == *'cannot register network shop with Docker: '*'the text is UTF-16'* ]]
	docker a rm -f web
	docker a network rm home
	heddle a network rm shop
	docker_refused a 'netd.conf: the text is UTF-16' network create -d heddle later
	on_host a sh -c "$(cut -s -d '`' -f 2 <<<"$output")"
	docker a network create -d heddle later
}

@test "Docker's driver asks Podman for a removed network's containers without the store's lock, and a slow answer keeps no network" {
	local bin=$BATS_TEST_TMPDIR/bin
	install -D /dev/stdin "$bin/podman" <<-END
		#!/bin/sh
		flock --nonblock /etc/cni/net.d/.heddle.lock true && echo free >>/run/lock-was || echo held >>/run/lock-was
		# A slow answer, while a change of the store wakes the watcher.
		touch /etc/cni/net.d/wake.conflist; rm /etc/cni/net.d/wake.conflist; sleep 5
		echo []
	END
	on_host a mkdir -p /run/libpod
	PATH=$bin:$PATH driver_start a
	dockerd_host a
	network_new a brief
	wait_for heddle a network inspect brief >/dev/null
	docker a network rm brief
	not heddle a network inspect brief
	[[ $(on_host a sort -u /run/lock-was) == free ]]
}
