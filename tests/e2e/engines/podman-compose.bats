#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Docker Compose on Podman's Docker-compatible API, as `podman compose` runs it.  Host a runs the stacks; host b is a machine outside.
#
# covers: drivers/podman/compat-api.* host/networks/option-labels.h host/networks/compose-hash.* cli/doctor/option-labels.*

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
	compose a shop up --detach
}

@test "a stack has names, a fixed address, a port and a shared network, and needs no label" {
	stack_up
	check_stack
	wait_for with_podman why app db:80
	wait_for is_healthy || fail "$output"
	[[ $output != *driver_opts* ]] || fail "$output"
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
	[[ $status != 0 && $output == *'Podman drops driver_opts'*heddle.opt.allow-egress*heddle.ignore-driver-opts* ]] || fail "$output"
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
	with_podman doctor --json | jq_true 'length == 0'

	with_podman network update --label-add heddle.opt.icc=false shop_default
	[[ -z $(podman_option shop_default icc) ]]
	with_podman doctor --json | jq_true 'any(.finding | startswith("the label heddle.opt.icc=false of the network shop_default is not in effect"))'
	with_podman network update -o icc=false shop_default
	with_podman doctor --json | jq_true 'all(.finding | contains("heddle.opt.icc") | not)'

	podman5 a network create --label heddle.opt.allow-egress=none theirs
	not is_healthy
	[[ $output == *'network theirs is not in effect: its driver bridge ignores it'* ]] || fail "$output"
}

# write_networks PROJECT SETTINGS…: a file with one network of heddle's for each argument, named n1, n2 …
write_networks() {
	local i
	{
		echo "services: {app: {image: bb, networks: [$(seq -s, -f n%g $(($# - 1)))]}}"
		echo networks:
		for ((i = 2; i <= $#; i++)); do echo "  n$((i - 1)): {driver: heddle, ${!i}}"; done
	} >"$BATS_TEST_TMPDIR/$1.yaml"
}

NINE='icc: "true", isolate: "true", ip-masq: "true", relay: force, fastpath: "false", link_local: "true", dns-servers: 192.0.2.53, metric: "50", allow-egress: internet'
NINE_LABELS=heddle.opt.${NINE//, /, heddle.opt.}

@test "files that have lost nothing are accepted, and doctor agrees" {
	heddle a network create --subnet 10.7.1.0/24 shared
	write_networks honest '' 'internal: true' 'internal: false, attachable: true' 'enable_ipv6: true' 'enable_ipv6: false, enable_ipv4: true' \
		'name: own-name, x-note: text' 'labels: {team: "R&D <é>", a: "\"\\\n"}' 'labels: [team=b, empty]' \
		'driver_opts: {com.docker.network.driver.mtu: 1400}' 'driver_opts: {mtu: 1400}' 'ipam: {driver: default}' \
		'ipam: {driver: heddle, config: [{subnet: 10.77.1.0/24}]}' \
		'ipam: {config: [{subnet: 10.77.2.0/24, gateway: 10.77.2.254, ip_range: 10.77.2.64/26}]}' \
		'enable_ipv6: true, ipam: {config: [{subnet: "fd00:77:3::/64"}]}' \
		'enable_ipv6: true, ipam: {config: [{subnet: "fd00:77:4::/64", ip_range: "fd00:77:4::/80"}, {subnet: 10.77.4.0/24}]}' \
		'labels: {heddle.opt.dns: "true"}' 'labels: {heddle.opt.allow-egress: internet}' 'labels: {heddle.opt.mtu: 1400}' \
		'driver_opts: {network: shared}, labels: {heddle.opt.network: shared}' \
		'driver_opts: {icc: "false", mtu: 1400}, labels: {heddle.opt.dns: "true", heddle.opt.icc: "false"}' \
		"labels: {$NINE_LABELS}" "driver_opts: {$NINE}, labels: {$NINE_LABELS}"
	compose a honest create
	[[ $(podman5 a network ls --quiet --filter label=com.docker.compose.project=honest | wc -l) == 22 ]]
	with_podman doctor --json | jq_true 'all(.finding | contains("driver_opts") | not)'
}

assert_is_refused() {
	write_networks lost "$1"
	fails_with 'Podman drops driver_opts' compose a lost create
}

@test "a label hides no lost option; doctor announces the refusal, and both ways of NEWS.md end it" {
	local list='driver_opts: {allow-egress: internet}' hash
	assert_is_refused "$list, labels: {heddle.opt.dns: 'true'}"

	# The network as 3.1.0 has created it.  The test does not apply to Podman's command line.
	hash=$(compose a lost config --format json | jq -cj .networks.n1 | sha256sum)
	podman5 a network create --driver heddle --label heddle.opt.dns=true --label=com.docker.compose.{project=lost,network=n1} \
		--label com.docker.compose.config-hash="${hash%% *}" lost_n1
	is_healthy || fail "$output"
	[[ $output == *'the network lost_n1 lacks a setting'*'will fail'* ]] || fail "$output"

	write_networks lost "$list, labels: {heddle.opt.allow-egress: internet}" "$list, labels: {heddle.ignore-driver-opts: 'true'}"
	compose a lost down
	compose a lost create
	[[ $(podman_option lost_n1 allow-egress) == internet && -z $(podman_option lost_n2 allow-egress) ]]
	with_podman doctor --json | jq_true 'length == 0'
}

@test "without a hash, a network needs an option label or the override, and doctor announces the refusal" {
	# create NAME LABELS: as Compose 2.26 does
	create() {
		on_host a curl -sS --fail-with-body --unix-socket "$COMPOSE_SOCKET" http://podman/networks/create \
			--json "$(jq -nc "{Name: \"$1\", Driver: \"heddle\", Labels: {\"com.docker.compose.network\": \"default\", $2}}")"
	}
	fails_with 'if it has no options' create bare 'team: "a"'
	fails_with 'if it has no options' create bare '"heddle.ignore-driver-opts": "false"'
	create labelled '"heddle.opt.dns": "true"'
	create overridden '"heddle.ignore-driver-opts": "true"'
	podman5 a network create --driver heddle --label com.docker.compose.network=default old
	# Podman has only a mirror of this network, as of those that Compose creates through Docker.
	heddle a network create --label com.docker.compose.network=default mirrored
	podman5 a network exists mirrored
	with_podman doctor --json | jq_true 'length == 1 and (.[0].finding | test("driver_opts for the network old,.*will fail"))'
}

# bats test_tags=slow
@test "each file that has lost a setting is refused, and starts with the override" {
	local dns='heddle.opt.dns: "true"' row files=()
	local rows=(
		'driver_opts: {allow-egress: internet}, labels: {team: a'
		'driver_opts: {allow-egress: internet}, ipam: {config: [{subnet: 10.77.1.0/24}]}, labels: {'"$dns"
		'driver_opts: {allow-egress: internet, mtu: 1400}, labels: {heddle.opt.mtu: 1400'
		'driver_opts: {allow-egress: none}, labels: {heddle.opt.allow-egress: internet'
		'driver_opts: {ports: heddle}, labels: {'"$dns"
		'driver_opts: {com.docker.network.bridge.enable_icc: "false"}, labels: {heddle.opt.icc: "false"'
		'ipam: {config: [{subnet: 10.77.2.0/24, aux_addresses: {nas: 10.77.2.9}}]}, labels: {'"$dns"
		'ipam: {options: {a: b}}, labels: {'"$dns"
		'ipam: {config: [{subnet: 10.77.3.0/24, ip_range: 10.77.3.130/25}]}, labels: {'"$dns"
		'enable_ipv6: true, ipam: {config: [{subnet: "fd00:0077::/64"}]}, labels: {'"$dns"
		"driver_opts: {allow-egress: internet}, labels: {$NINE_LABELS"
	)
	for row in "${rows[@]}"; do
		assert_is_refused "$row}"
		files+=("$row, heddle.ignore-driver-opts: 'true'}")
	done
	write_networks lost "${files[@]}"
	compose a lost create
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
