#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# dockerd's default-network-opts hold on heddle's networks.  Host a runs dockerd; host b is a machine outside.
#
# covers: drivers/docker/host-binding.* lib/base/dockerd-process.*

# shellcheck disable=SC2154 # set by the library
load ../../lib/cluster
load ../../lib/engine

setup() { need_dockerd; hosts_setup; host_start a b; }
teardown() { docker_teardown; hosts_teardown; }

HOST=10.99.0.1
BINDING=com.docker.network.bridge.host_binding_ipv4

serve() { run_tracked "$@" --stop-signal KILL && listen "$1" 80; }
is_only_local() { wait_for connects a 127.0.0.1 "$1" && [[ $(connect_briefly b $HOST "$1") == nothing ]]; }

@test "a default address that is set after docker_gwbridge exists keeps ports local, unless they have their own" {
	docker_host a
	network_new a plain
	network_new a direct -o ports=heddle
	docker a network create -d heddle -o $BINDING=$HOST open
	docker a run --rm --network plain -p 80 bb true
	dockerd_stop a
	on_host a tee /run/daemon.json <<<"{\"default-network-opts\": {\"bridge\": {\"$BINDING\": \"127.0.0.1\"}}}"
	dockerd_start a --config-file /run/daemon.json

	serve plain plain -p 8001:80
	is_only_local 8001
	[[ $(docker a port plain 80) == *:8001* ]]
	serve direct direct -p 8002:80
	is_only_local 8002
	serve mixed plain -p 8003:80 -p 0.0.0.0:8004:80
	is_only_local 8003
	wait_for connects b $HOST 8004
	serve open open -p 8005:80
	wait_for connects b $HOST 8005

	serve six plain -p '[::1]:8006:80' -p 8007:80
	is_only_local 8007
}

# bats test_tags=slow
@test "the flag counts too, and a docker_gwbridge with an earlier default does not" {
	docker_host a --default-network-opt "bridge=$BINDING=$HOST"
	network_new a plain
	serve six plain -p '[::1]:8001:80' -p 8002:80
	wait_for connects b $HOST 8002
	docker a rm --force six
	dockerd_stop a
	dockerd_start a --default-network-opt "bridge=$BINDING=127.0.0.1" --default-network-opt bridge=com.docker.network.driver.mtu=1400

	serve plain plain -p 8003:80
	is_only_local 8003
}

@test "a new network inherits the MTU and enable_icc, and doctor names the other defaults" {
	on_host a tee /run/daemon.json <<-END
		{"default-network-opts": {"bridge": {"com.docker.network.driver.mtu": "1450", "com.docker.network.bridge.enable_icc": "false",
			"com.docker.network.bridge.enable_ip_masquerade": "true"}}}
	END
	docker_host a --config-file /run/daemon.json
	for driver in bridge heddle; do
		docker a network create -d $driver --subnet 10.70.0.0/24 stack
		serve db stack --ip 10.70.0.9
		run_tracked app stack --stop-signal KILL
		wait_for connects a 10.70.0.9 80
		[[ $(at app ip -o link show eth0) == *' mtu 1450 '* && $(connect_briefly app 10.70.0.9 80) == nothing ]]
		[[ $driver == bridge || $(heddle a why app 10.70.0.9:80) == *icc* ]]
		docker a rm --force db app
		docker a network rm stack
	done
	run heddle a doctor
	[[ $output == *'enable_ip_masquerade=true in default-network-opts'* && $output != *mtu=* ]] || fail "$output"

	docker a network create -d heddle --subnet 10.71.0.0/24 -o icc=true -o mtu=1400 open
	serve db open --ip 10.71.0.9
	run_tracked app open --stop-signal KILL
	wait_for connects app 10.71.0.9 80
	[[ $(at app ip -o link show eth0) == *' mtu 1400 '* ]]
}

# bats test_tags=slow
@test "a default address of :: is for IPv6 only, and one in an unreadable file counts as 127.0.0.1" {
	local config="{\"default-network-opts\": {\"bridge\": {\"$BINDING\": \"::\"}}}"
	on_host a tee /run/daemon.json <<<"$config"
	docker_host a
	network_new a dual --ipv6
	docker a run --rm --network dual -p 80 bb true
	dockerd_stop a
	dockerd_start a --config-file /run/daemon.json
	serve old dual -p 8000:80
	wait_for 10 connects a ::1 8000
	[[ $(connect_briefly b $HOST 8000) == nothing ]]

	# A new docker_gwbridge has that address too.
	docker a rm --force old
	docker a network rm docker_gwbridge
	serve six dual -p 8001:80
	serve both dual -p 0.0.0.0:8002:80
	wait_for connects b $HOST 8002
	wait_for 10 connects a ::1 8001
	[[ $(connect_briefly b $HOST 8001) == nothing ]]

	network_new a direct --ipv6 -o ports=heddle
	serve direct direct -p 8004:80
	wait_for 10 connects a ::1 8004
	[[ $(connect_briefly b $HOST 8004) == nothing ]]

	iconv -t UTF-16 <<<"$config" | on_host a tee /run/daemon.json >/dev/null
	serve unknown dual -p 8003:80
	is_only_local 8003
}

@test "a daemon.json that is broken while dockerd runs stops new networks only if it names default-network-opts" {
	local config='{"default-network-opts": {"bridge": {"com.docker.network.bridge.enable_icc": "false"}}}'
	on_host a tee /run/daemon.json <<<"$config"
	docker_host a --config-file /run/daemon.json
	network_new a old
	on_host a tee /run/daemon.json <<<"$config,"
	docker_refused a "cannot read dockerd's default-network-opts: /run/daemon.json is not valid JSON: line 1" network create -d heddle new
	docker_refused a 'give the network both of the options mtu and icc' network create -d heddle -o mtu=1400 new
	network_new a own -o mtu=1400 -o icc=false
	docker a run --rm --network old bb true
	# The step of NEWS.md
	[[ $(heddle a doctor) == *"heddle does not know dockerd's settings"* ]]

	on_host a tee /run/daemon.json <<<'{"debug": true,'
	network_new a plain
	on_host a tee /run/daemon.json <<<"$config"
	network_new a new
	wait_for heddle a network inspect new
	heddle a network inspect new | jq_true '.[0].Options["com.docker.network.bridge.enable_icc"] == "false"'
}

@test "a network whose gateway is the host's router is refused" {
	on_host a ip route replace default via 10.99.0.2
	docker_host a
	docker_refused a 'add -o parent=eth0' network create -d heddle --subnet 10.99.0.0/24 --gateway 10.99.0.2 lan
	docker a network create -d heddle --subnet 10.99.0.0/24 --gateway 10.99.0.2 -o parent=eth0 lan
}

@test "doctor names the settings of daemon.json that do not apply" {
	on_host a tee /run/daemon.json <<<'{}'
	docker_host a --config-file /run/daemon.json
	# Not every dockerd accepts both keys.
	on_host a tee /run/daemon.json <<<'{"ip-forward": false, "allow-direct-routing": true}'
	on_host a sh -c 'echo 2 >/proc/sys/net/ipv4/ip_forward'
	run heddle a doctor
	[[ $output == *'ip-forward in daemon.json does not apply'*'allow-direct-routing in daemon.json'* ]] || fail "$output"
}
