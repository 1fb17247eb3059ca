#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# `heddle service create --name NAME IMAGE`, and the hints that name an engine, on a host with Docker, Podman, both or none.
# Also `service update --image`, and the advice for Docker's options that heddle refuses.
#
# covers: cli/services/{docker-form,host-engine,service-options}.* drivers/docker/reply-routes.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # scripts of other shells; bats runs each test in a subshell
load ../../lib/cluster
load ../../lib/engine
load ../../lib/release

setup() {
	hosts_setup
	cluster_start a
	on_host a mkdir /run/programs
	program heddle "$HEDDLE" --cni-plugin-path "$PLUGINS"
}

teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

# program NAME COMMAND…: put it into the PATH of `typed`.  An engine gets the whole PATH back.
program() {
	local path=$PATH
	[[ $1 != heddle ]] || path=/run/programs
	printf '#!/bin/sh\nPATH=%s exec %s "$@"\n' "${path@Q}" "${*:2}" | on_host a tee "/run/programs/$1" >/dev/null
	on_host a chmod +x "/run/programs/$1"
}

# typed LINE: in a shell that has no other programs
typed() { on_host a env PATH=/run/programs "$BASH" -c "$1" 3>&- 4>&-; }
create() { typed "heddle service create ${*@Q}"; }

# The newline, the quotes and the backslash must survive a suggested command.
SERVER=(bb sh -c $'trap \'exit 0\' TERM\nprintf \'%s\\n\' "$*" >/tmp/index.html; httpd -h /tmp; while :; do sleep 1 & wait; done' sh)
answers() { [[ $(on_host a timeout 20 busybox wget -q -Y off -O - "http://127.0.0.1:$1/" 2>&1) == "$2" ]]; }
services_are() { [[ $(heddle a service ls --format '{{.Name}} {{.Ports}}' | paste -sd ,) == "$1" ]]; }
containers_are() { [[ $(typed "$1 ps --all --format '{{.Names}}'" | sort | xargs) == "$2" ]]; }

# image_runs_with ENGINE: the words after the image are the container's, and the hints name ENGINE
image_runs_with() {
	create --name shop --ne web -p 8080:80 --replicas 2 "${SERVER[@]}" -p 6380 -- --name other --help
	services_are 'shop *:8080->80/tcp'
	containers_are "$1" 'shop.1 shop.2'
	wait_for answers 8080 '-p 6380 -- --name other --help'
	typed 'heddle service rm shop'

	create --network web -l --name plain
	fails_with "-- $1 run IMAGE" typed 'heddle service scale plain=1'
	fails_with 'heddle has started none of its tasks' typed 'heddle service update --image bb plain'
	fails_with "-- $1 run IMAGE" create --network web --replicas 2 other
	fails_with "-- $1 run --env" create --network web --env A=B other
	fails_with "as $1 run IMAGE" create --network web other -- bb
	typed 'heddle service rm plain'
}

with_docker() {
	need_dockerd
	heddle a network create --driver overlay web
	docker_host a
	program docker "$DOCKER_BIN"
	wait_for 60 docker_has a web
}

with_podman() {
	need_podman5
	heddle a network create --driver overlay web
	network_everywhere web a
	podman5_host a
	podman5 a network create --driver heddle -o network=web web
	program podman "$PODMAN5_PATH/podman"
}

@test "without an engine nothing is created, and the errors lead on" {
	fails_with 'neither docker nor podman' create --name shop bb
	not heddle a network inspect shop-heddle
	heddle a network create --driver overlay web
	run create --network web --name=shop -p 8080:80 bb 'a b'
	[[ $status == 125 && ${lines[0]} == *'neither docker nor podman'* ]]
	[[ ${lines[1]} == "  heddle service create --network web -p 8080:80 shop -- podman run bb 'a b'" ]]
	program docker "$DOCKER_BIN"
	run create --network web --name shop bb
	[[ $status == 125 && ${lines[0]} == *'dockerd does not run'* && ${lines[1]} == *'shop -- docker run bb' ]]
	services_are ''
}

@test "an --env-file whose variables would not reach every task is refused" {
	heddle a network create --driver overlay web
	on_host a sh -c 'printf "\357\273\277# secrets\r\nA=b\r\n\r\n" >/run/good; printf "A=b\nTOKEN\n" >/run/bare'
	fails_with 'cannot be read again' typed 'heddle service create --network web --name shop --env-file <(echo A=b) bb'
	fails_with 'cannot be read again' typed 'heddle service create --network web --name shop --env-file /dev/stdin bb </run/good'
	fails_with 'line 2 has no value' create --network web --name shop --env-file /run/bare bb
	fails_with 'neither docker nor podman' create --network web --name shop --env-file /run/good bb
	services_are ''
}

@test "Docker runs the image, and a create whose task fails names the way to go on" {
	with_docker
	image_runs_with docker

	run create --network web -p 8080:80 shop -- podman run bb
	[[ $status == 1 && $output =~ service\ shop\ exists\ nevertheless\;\ run\ (heddle\ service\ scale.*)COMMAND ]]
	typed "${BASH_REMATCH[1]} docker run ${SERVER[*]@Q} corrected"
	wait_for answers 8080 corrected

	run create --network web -p 8081:80 --name till --limit-memory much "${SERVER[@]}" repeated
	[[ $status == 1 && $output =~ with\ (heddle\ service\ rm\ till)\ and\ repeat ]]
	typed "${BASH_REMATCH[1]}"
	create --network web -p 8081:80 --name till --limit-memory 64M "${SERVER[@]}" repeated
	wait_for answers 8081 repeated
}

@test "Podman runs the image beside Docker's client or its own docker, and with both engines the suggested command works" {
	need_dockerd
	with_podman
	program docker "$DOCKER_BIN"
	image_runs_with podman

	docker_host a
	wait_for 60 docker_has a web
	run create --network web --name both -p 8080:80 -l 'a=b c' -de 'A=b c' "${SERVER[@]}" "it's" '$HOME' ''
	[[ $status == 125 && ${lines[0]} == *'both Docker and Podman'* && ${#lines[@]} == 2 ]]
	services_are ''
	typed "${lines[1]}"
	containers_are docker both.1
	[[ $(typed 'docker exec both.1 sh -c "echo \$A"') == 'b c' ]]
	wait_for answers 8080 'it'\''s $HOME '
	[[ $(heddle a service inspect -f '{{.Spec.Labels}}' both) == 'map[a:b c]' ]]
	create --network web --name chosen -- podman run "${SERVER[@]}"

	program docker "$PODMAN5_PATH/podman"
	create --network web --name emulated "${SERVER[@]}"
	containers_are podman 'chosen.1 emulated.1'
}

# The task has a strict rp_filter, as it inherits on some distributions.
answers_on_two_networks() {
	create -d --network web -p 8080:80 shop -- "$1" run --network back --sysctl net.ipv4.conf.all.rp_filter=1 "${SERVER[@]}" both
	wait_for answers 8080 both
}

# bats test_tags=slow
@test "a Docker task answers on the published port although another overlay has its default route" {
	with_docker
	heddle a network create --driver overlay --subnet 10.71.0.0/24 back
	wait_for 60 docker_has a back
	answers_on_two_networks docker
	[[ $(typed 'docker exec shop.1 busybox ip route get 192.0.2.1') == *'via 10.71.0.1 '* ]]
}

@test "a Podman task on two overlays answers on the published port" {
	with_podman
	heddle a network create --driver overlay back
	network_everywhere back a
	podman5 a network create --driver heddle -o network=back back
	answers_on_two_networks podman
	create -d --network back -p 8081:80 till -- podman run --network web "${SERVER[@]}" reversed
	wait_for answers 8081 reversed
}

@test "a mount with readonly=1 is read-only with Podman" {
	with_podman
	on_host a mkdir /run/data
	create -d --network web --name shop --mount type=bind,source=/run/data,target=/data,readonly=1 "${SERVER[@]}"
	fails_with 'Read-only file system' typed 'podman exec shop.1 busybox touch /data/file'
}

# ---- the engine's options, and a new image ----

# prepare_project ENGINE: the images app:1 and app:2, a volume with a file, and /run/project/settings
prepare_project() {
	local version
	for version in 1 2; do
		typed "$1 run --name builder --network none -v store:/data bb sh -c 'echo $version >/version; echo orders >/data/file'"
		typed "$1 commit builder app:$version && $1 rm builder"
	done
	on_host a sh -c 'mkdir /run/project; echo FROM_FILE=file >/run/project/settings'
}

# The arguments of a task that serves its version, its volume's file, two variables, its last argument, and who and where it is.
REPORTER=(sh -c 'trap "exit 0" TERM
	echo $(busybox cat /version /data/file) $SETTING $FROM_FILE $0 $(busybox id -u) $PWD $(busybox hostname) >/dev/shm/index.html
	httpd -p 8000 -h /dev/shm; while :; do sleep 1 & wait; done' app:1)
OPTIONS='-e SETTING=secret --env-file settings --mount type=volume,source=store,target=/data -u=1000 -w /data --hostname till'
# The argument app:1 only looks like the image, and must stay.
reports_version() { answers 8080 "$1 orders secret file app:1 1000 /data till"; }

new_image_keeps_the_rest() {
	wait_for reports_version 1
	run typed 'cd / && heddle service update --detach=false -t 1 --image app:2 shop'
	[[ $status == 0 && ${lines[0]} == 'shop: image app:1 -> app:2' && $output == *stopping*starting*'on this host'* && $output != *secret* ]]
	reports_version 2
}

options_reach_every_task() {
	prepare_project "$1"
	typed "cd /run/project && heddle service create --detach=false --name shop --network web -p 8080:8000 $OPTIONS \
		--limit-cpu 0.5 --limit-memory 64M --container-label tier=front -l owner=me app:1 ${REPORTER[*]@Q}"
	new_image_keeps_the_rest
	run typed 'heddle service update --order stop-first --image app:2 shop'
	[[ $status == 0 && $output == *'already run this command'*"run $1 pull app:2,"* ]]
	typed "$1 tag app:2 app:second && $1 tag app:1 app:2"
	typed 'heddle service update --order stop-first -t 1 --image app:2 shop'
	reports_version 1
	typed "$1 tag app:second app:2 && $1 tag app:1 localhost:1/missing"
	# A name with a registry is pulled even if the host has it.
	fails_with 'cannot pull localhost:1/missing' typed 'heddle service update --order start-first --image localhost:1/missing shop'

	typed 'heddle service scale -d shop=0'
	run typed 'heddle service update --image app:1 shop'
	[[ $status == 1 && $output =~ with\ (heddle\ service\ scale.*),\ which\ runs\ the\ unchanged ]]
	typed "${BASH_REMATCH[1]}"
	wait_for reports_version 2
	[[ $(typed "$1 inspect -f '{{.HostConfig.NanoCpus}} {{.HostConfig.Memory}} {{.Config.Labels.tier}}' shop.1") == '500000000 67108864 front' ]]
	[[ $(heddle a service inspect -f '{{.Spec.Labels}}' shop) == 'map[owner:me]' ]]
}

@test "the engine's options reach every task, and survive update --image, with Docker" {
	with_docker
	options_reach_every_task docker
}

@test "the engine's options reach every task, and survive update --image, with Podman" {
	with_podman
	options_reach_every_task podman
}

updates_service_of_earlier_release() {
	need_release
	prepare_project "$1"
	program old-heddle "$OLD_BUILD/heddle" --cni-plugin-path "$PLUGINS"
	typed "cd /run/project && old-heddle service create --network web -p 8080:8000 shop -- \
		/run/programs/$1 run $OPTIONS app:1 ${REPORTER[*]@Q}"
	new_image_keeps_the_rest
	typed 'old-heddle service scale -d shop=0 && old-heddle service scale shop=1'
	wait_for reports_version 2
}

# bats test_tags=slow
@test "update --image keeps the options of a service that the previous release has created, which reads the result, with Docker" {
	with_docker
	updates_service_of_earlier_release docker
}

# bats test_tags=slow
@test "update --image keeps the options of a service that the previous release has created, which reads the result, with Podman" {
	with_podman
	updates_service_of_earlier_release podman
}

# bats test_tags=slow
@test "update --image refuses a command without an image, and changes nothing" {
	with_podman
	create --network web --replicas 0 shop -- podman run --rootfs /srv/root sleep 1
	run typed 'heddle service update --image bb shop'
	[[ $status == 1 && $output == *'has no image'* && $output =~ saves\ it\ in\ (.*) ]]
	[[ $(on_host a jq -r '.command | join(" ")' "${BASH_REMATCH[1]}") == 'podman run --rootfs /srv/root sleep 1' ]]
}

# ---- the advice for refused options ----

# refused_options FIRST-LINE: the names in the table that begins there
refused_options() { sed -n "/$1/,/{ 0 }/p" "$TOP_DIR/cli/services/service-options.c" | grep -oP '\{ "\K[a-z-]+(?="[, ])'; }

# refuse LINE: sets $advice to the message, and fails unless the status is 125
refuse() {
	run typed "$1"
	[[ $status == 125 ]] || fail "$1: status $status: $output"
	advice=${lines[0]}
}

# is_new_advice: several options have the same advice, which is followed once
is_new_advice() {
	[[ $followed != *"<${advice##*: }>"* ]] || return
	followed+="<${advice##*: }>"
}

# fill TEXT: replace the placeholders
fill() { sed "s/SERVICE/shop/; s/REPLICAS/2/; s|FILE|/run/project/settings|; s|PATH|/token|; s/IMAGE/$1/" <<<"$2"; }
task_field() { typed "$1 inspect -f '{{$2}}' \$($1 ps --quiet --latest)"; }

create_advice_works() {
	local option options advice followed='' row value field expected
	options=$(refused_options 'define UNSUPPORTED_CREATE_OPTIONS')
	[[ $options == *secret*mode ]]
	for option in $options; do
		refuse "heddle service create --network web --name shop --$option x app:1"
		is_new_advice || continue
		case ${advice#*as in } in
		'SERVICE -- '*)
			typed "heddle service create --network web $(fill app:1 "${advice#*as in }") ${SERVER[*]:1:2} ${SERVER[3]@Q}"
			[[ $(task_field "$1" .HostConfig.RestartPolicy.Name) == on-failure ]]
			;;
		--mount*)
			typed "heddle service create --network web --name shop $(fill '' "${advice#*as in }") ${SERVER[*]@Q}"
			[[ $(typed "$1 exec shop.1 busybox cat /token") == FROM_FILE=file ]]
			;;
		'heddle service update'*)
			create --network web --name shop app:1 "${SERVER[@]:1}"
			typed "$(fill app:2 "${advice#*as in }")"
			[[ $(task_field "$1" .Config.Image) == *app:2 ]]
			;;
		*': leave it out' | *': start them on the hosts that should have them') continue ;;
		*) fail "the test does not follow this advice: $advice" ;;
		esac
		typed 'heddle service rm shop'
	done

	# Without IMAGE, the options that Docker's form passes on are refused too.
	for row in 'env A=b Config.Env A=b' 'env-file /run/project/settings Config.Env FROM_FILE' 'mount type=tmpfs,target=/m HostConfig /m' \
		'user 1000 Config.User 1000' 'workdir /bin Config.WorkingDir /bin' 'hostname till Config.Hostname till' \
		'limit-cpu 0.5 HostConfig.NanoCpus 500000000' 'limit-memory 64M HostConfig.Memory 67108864' 'container-label a=b Config.Labels.a b'; do
		read -r option value field expected <<<"$row"
		refuse "heddle service create --network web --$option $value shop"
		[[ $advice =~ as\ in\ SERVICE\ (--\ $1\ run\ --[a-z-]+)\ [A-Z=]+\ IMAGE$ ]]
		typed "heddle service create -d --network web shop ${BASH_REMATCH[1]} $value ${SERVER[*]@Q}"
		[[ $(task_field "$1" "json .$field") == *"$expected"* ]]
		typed 'heddle service rm shop'
	done
}

update_advice_works() {
	local option options advice followed='' saved
	options=$(refused_options 'service_unsupported_update_options')
	[[ $options == replicas*mount-rm ]]
	create --network web -p 8080:80 --name shop -e SETTING=secret app:2 "${SERVER[@]:1}" first
	for option in $options endpoint-mode; do
		refuse "heddle service update --$option x shop"
		[[ $output != *secret* ]]
		is_new_advice || continue
		if [[ $advice =~ use\ (heddle\ service\ scale\ [A-Z=]+)$ ]]; then
			typed "$(fill '' "${BASH_REMATCH[1]}")"
			containers_are "$1" 'shop.1 shop.2'
			typed 'heddle service scale -d shop=1'
		elif [[ $advice =~ run\ (heddle\ service\ update\ --image\ IMAGE\ SERVICE) ]]; then
			typed "$(fill app:1 "${BASH_REMATCH[1]}")"
			[[ $(task_field "$1" .Config.Image) == *app:1 ]]
		elif [[ $advice =~ run\ (heddle\ service\ update\ shop\ --)\ COMMAND.*saves\ it\ in\ (.*) ]]; then
			saved=$(on_host a jq -r '.command | @sh' "${BASH_REMATCH[2]}")
			typed "${BASH_REMATCH[1]} $saved second"
			answers 8080 'first second'
			[[ $(task_field "$1" .Config.Env) == *SETTING=secret* ]]
		else
			[[ $advice == *': leave it out' || $advice == *': remove the service, and create it again' || $advice == *': start them on the hosts that should have them' ]]
		fi
	done
}

# bats test_tags=slow
@test "every command that the refusal of an option advises works, with Docker" {
	with_docker
	prepare_project docker
	create_advice_works docker
	update_advice_works docker
}

# bats test_tags=slow
@test "every command that the refusal of an option advises works, with Podman" {
	with_podman
	prepare_project podman
	create_advice_works podman
	update_advice_works podman
}
