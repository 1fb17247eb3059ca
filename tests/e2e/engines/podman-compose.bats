#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Docker Compose on Podman's Docker-compatible API, as `podman compose` runs it.  Host a runs the stacks; host b is a machine outside.
#
# covers: drivers/podman/compat-api.* host/networks/option-labels.h cli/doctor/option-labels.*

# shellcheck disable=SC2034,SC2154 # for compose.bash and compose-stack.bash; the libraries set them

load ../../lib/cluster
load ../../lib/engine
load compose
load compose-stack

ENGINE=podman5 NAME_SERVER=169.254.53.53 COMPOSE_SOCKET=$PODMAN_SOCKET

setup() {
	need_podman5
	need_compose
	hosts_setup
	host_start a b
	behind_router a b
	podman5_host a
	podman5_install_driver a
	stub_resolver a
	listen b 7000 7001
	compose_serve_podman a
}
teardown() {
	podman5_teardown
	docker_teardown
	hosts_teardown
}

with_podman() { on_host a env "PATH=$PODMAN5_PATH:$PATH" "CNI_PATH=$PLUGINS" "$HEDDLE" "$@"; }
# Sets $output.
is_healthy() { output=$(with_podman doctor 2>&1); }

stack_up() {
	heddle a network create --subnet 10.7.1.0/24 shared >/dev/null
	attach_mon
	write_stack
	# A network without options needs a label too.
	sed -i '/internal: true/a\    labels: {heddle.opt.dns: "true"}' "$BATS_TEST_TMPDIR/shop.yaml"
	compose a shop up --detach
}

@test "a stack has names, a fixed address, a port and a shared network, and doctor notes that driver_opts cannot arrive" {
	stack_up
	check_stack
	wait_for with_podman why app db:80
	wait_for is_healthy || fail "$output"
	[[ $output == *'driver_opts for the network shop_front'* ]] || fail "$output"
	compose a shop down
	[[ $(heddle a ps --format '{{.Name}}') == mon ]]
}

@test "labels give a network its allow-list, or refer to an existing network, and driver_opts alone are refused" {
	heddle a network create --subnet 10.7.1.0/24 --internal shared
	cat >"$BATS_TEST_TMPDIR/job.yaml" <<-END
		services:
		  app: {image: bb, stop_signal: SIGKILL, networks: [default, other]}
		networks:
		  default:
		    driver: heddle
		    driver_opts: {allow-egress: "$OUTSIDE:7000", mtu: 1400}
		    labels: {heddle.opt.allow-egress: "$OUTSIDE:7000"}
		  other: {driver: heddle, labels: {heddle.opt.network: shared}}
	END
	grep -v 'labels: {heddle.opt.allow' "$BATS_TEST_TMPDIR/job.yaml" >"$BATS_TEST_TMPDIR/lost.yaml"
	run compose a lost up --detach
	[[ $status != 0 && $output == *'Podman drops driver_opts'*'if it has no options'* ]] || fail "$output"
	compose a job up --detach
	track_by_engine job-app-1
	wait_for connects job-app-1 "$OUTSIDE" 7000
	not connects job-app-1 "$OUTSIDE" 7001
	[[ $(at job-app-1 ip -o link) == *' mtu 1400 '* && $(at job-app-1 ip -o address) == *' 10.7.1.2/24 '* ]]
	wait_for is_healthy || fail "$output"
	[[ $output != *driver_opts* && $output != *heddle.opt* ]] || fail "$output"
}

podman_option() { podman5 a network inspect --format "{{index .Options \"$2\"}}" "$1"; }

@test "only Compose's networks get DNS unasked, and doctor notes labels that are not in effect" {
	cat >"$BATS_TEST_TMPDIR/shop.yaml" <<-END
		services:
		  app: {image: bb, networks: [default, nameless]}
		networks:
		  default: {driver: heddle}
		  nameless: {driver: heddle, labels: {heddle.opt.dns: "false"}}
	END
	compose a shop create
	on_host a curl -sSf --unix-socket "$COMPOSE_SOCKET" --json '{"Name": "plain", "Driver": "heddle"}' http://podman/networks/create
	[[ $(podman_option shop_default dns) == true && $(podman_option shop_nameless dns) == false && -z $(podman_option plain dns) ]]
	is_healthy || fail "$output"
	[[ $output == *note*'driver_opts for the network shop_default'*heddle.opt.OPTION* ]] || fail "$output"

	with_podman network update --label-add heddle.opt.icc=false shop_default
	[[ -z $(podman_option shop_default icc) ]]
	with_podman doctor --json | jq_true 'length == 1 and
		(.[0].finding | startswith("the label heddle.opt.icc=false of the network shop_default is not in effect"))'
	with_podman network update -o icc=false shop_default
	with_podman doctor --json | jq_true 'length == 0'

	podman5 a network create --label heddle.opt.allow-egress=none theirs
	not is_healthy
	[[ $output == *'network theirs is not in effect: its driver bridge ignores it'* ]] || fail "$output"
}

# bats test_tags=slow
@test "a stack works after a restart, and after down and up" {
	stack_up
	compose a shop restart
	check_stack
	compose a shop down
	compose a shop up --detach
	check_stack
}
