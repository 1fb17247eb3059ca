#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# docker-container-options - options that were given to one Docker container
#
# covers: cli/doctor/container-options.* host/networks/docker-options.*

# shellcheck disable=SC2154 # set by the library
load ../../lib/cluster
load ../../lib/engine

setup() {
	need_dockerd
	hosts_setup
	host_start a b
	behind_router a b
	docker_host a
	network_new a jobs
}
teardown() { docker_teardown; hosts_teardown; }

doctor_passes() { heddle a doctor >/dev/null; }

@test "a list is refused until the network has it, and other options get a note" {
	run_on a slow name=jobs,driver-opt=egress_rate=1mbit,driver-opt=mut=1400,driver-opt=allow-ingress=all,driver-opt=allow-mode=audit
	run_on a tuned name=jobs,driver-opt=com.docker.network.endpoint.sysctls=net.ipv4.conf.IFNAME.log_martians=1
	run_on a theirs name=bridge,driver-opt=allow-egress=none
	wait_for doctor_passes
	run heddle a doctor
	[[ $output == *"egress_rate=1mbit of Docker's container slow has no effect"* && $output == *mut=1400* ]] || fail "$output"
	[[ $output != *tuned* && $output != *theirs* ]] || fail "$output"

	docker_refused a 'allow-egress restricts a whole network' run --rm --network name=jobs,driver-opt=allow-egress=none bb true
	listen b 80
	track slow
	wait_for connects slow "$(host_ip b)" 80

	heddle a network update -o allow-egress=none jobs
	run_tracked job name=jobs,driver-opt=allow-egress=none
	not connects job "$(host_ip b)" 80
	wait_for doctor_passes
}

# bats test_tags=slow
@test "doctor notes an interface name that Docker has not applied" {
	run_tracked router name=jobs,driver-opt=com.docker.network.endpoint.ifname=uplink
	run_on a plain name=jobs,driver-opt=com.docker.network.endpoint.ifname=eth0
	run heddle a doctor
	[[ $output != *"container plain"* ]] || fail "$output"
	at router ip link show uplink || [[ $output == *"router has no interface uplink"* ]] || fail "$output"
}
